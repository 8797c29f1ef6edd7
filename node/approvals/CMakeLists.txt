# The sources follow with the board.
