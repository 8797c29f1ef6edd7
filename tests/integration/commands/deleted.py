# deleted: the commands and options of release 0.10 that upgrading.md says are gone. The comparisons with that release excuse only these.
DELETED_COMMANDS = ("node admit", "node remove", "device enroll request", "device enroll challenge", "device enroll answer", "device enroll accept")
ROTATIONS = ("rotate", "rotate identity", "rotate keys", "rotate mirror", "rotate pin")
OPTIONS_FOR_ENTRY_FILES = {"--root-hash": ("join",), "--allow-outage": ("join", *ROTATIONS),
                           "--documents": ("join", "retire-keys", "destroy-keys", *ROTATIONS),
                           "--out": ("join", "restore", "attest", "post-quantum", "retire-keys", *ROTATIONS)}
DELETED_OPTIONS = (("network init", "--level"), *((f"node {verb}", option) for option, verbs in OPTIONS_FOR_ENTRY_FILES.items() for verb in verbs))
PAGES_ABOUT_EARLIER_RELEASES = ("upgrading", "reference/earlier-releases")


def is_deleted(words):
    """Takes the arguments of a call of `enfilade`."""
    def calls(path):
        return list(words[:len(path.split())]) == path.split()

    options = {word.partition("=")[0] for word in words}
    return any(map(calls, DELETED_COMMANDS)) or any(calls(path) and option in options for path, option in DELETED_OPTIONS)
