# known_faults: lets a test meet a fault that tested.md lists, as an expected failure.
"""    known_faults.expect("can be listed with the ending `lost`", change["ending"], faulty="lost")

The test goes on afterwards. It fails once the fault is corrected, so that the test and the page are then corrected too."""
from world import TOP

PAGE = "deploy/manual/reference/tested.md"


def expect(words, result, faulty):
    """`words` are part of the fault's sentence, and `faulty` is the result that the fault causes."""
    listed = (TOP / PAGE).read_text().partition("\n## Known faults\n")[2]
    assert words in listed, f"{PAGE} lists no fault with these words: {words}"
    assert result == faulty, (f"the known fault '{words}' gives {faulty!r}, but the result is {result!r}. "
                              f"If the fault is corrected, assert the right result here, and remove the fault from {PAGE}")
    print(f"expected failure: {words}", flush=True)
