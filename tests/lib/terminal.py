# terminal: runs a program on a pseudo-terminal, so that a test can read its prompts and type answers.
import os
import pty
import re
import select
import signal

from world import LONG_S, Late


class Terminal:
    """A program whose controlling terminal is ours."""

    def __init__(self, arguments, env):
        self.seen, self.at = "", 0
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            try:
                os.execve(arguments[0], [str(word) for word in arguments], env)
            finally:
                os._exit(127)

    def read(self):
        """False: the program has closed it."""
        if not select.select([self.fd], [], [], LONG_S)[0]:
            raise Late(f"the terminal is silent after: {self.seen}")
        try:
            piece = os.read(self.fd, 4096)
        except OSError:
            return False
        self.seen += piece.decode().replace("\r", "")
        return bool(piece)

    def shows(self, pattern):
        """Waits for it, behind what was waited for before. -> the match"""
        while not (found := re.compile(pattern).search(self.seen, self.at)):
            assert self.read(), f"the terminal never showed {pattern!r}, but: {self.seen}"
        self.at = found.end()
        return found

    def types(self, text):
        os.write(self.fd, text.encode())

    def ends(self):
        while self.read():
            pass
        os.close(self.fd)
        pid, self.pid = self.pid, None
        return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])

    def close(self):
        if self.pid is not None:
            os.kill(self.pid, signal.SIGKILL)
            self.ends()
