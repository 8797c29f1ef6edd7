# deleted: the commands and options of the last release that upgrading.md says are gone. The comparisons with that release excuse only these.
DELETED_COMMANDS: tuple[str, ...] = ()
DELETED_OPTIONS = (("document status", "--level"),)
PAGES_ABOUT_EARLIER_RELEASES = ("upgrading", "reference/earlier-releases")


def is_deleted(words):
    """Takes the arguments of a call of `enfilade`."""
    def calls(path):
        return list(words[:len(path.split())]) == path.split()

    options = {word.partition("=")[0] for word in words}
    return any(map(calls, DELETED_COMMANDS)) or any(calls(path) and option in options for path, option in DELETED_OPTIONS)
