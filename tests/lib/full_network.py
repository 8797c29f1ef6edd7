# full_network: a network whose policies have any size, because the fixture signs them itself.
"""    with Full("demo", [8, 500]) as w:       # two applications, whose policies have about that many KiB
        w.grow(100, 100)
        needed_kib, most_kib = w.sizes()    # as the status says them, once it warns"""
import re

from many_applications import FIRST_OWNER, Applications, text_of

WARNING = r"(?m)^.*a change that removes an administrator may need (\d+) of at most (\d+) KiB.*$"
CHANGE_KIB = 3072
KIB_OF_COMMENTS = ("# " + "x" * 61 + "\n") * 16


class Full(Applications):
    """Comments make the policies long, because rules would cost the nodes much more time."""

    def __init__(self, name, sizes_kib, secrets=3, **how):
        self.sizes_kib = list(sizes_kib)
        super().__init__(name, len(sizes_kib), secrets, **how)

    def grow(self, *sizes_kib):
        self.sizes_kib += sizes_kib
        self.add_applications(len(sizes_kib))

    def policy_for(self, application, template):
        text = text_of(super().policy_for(application, template))
        lacking_kib = self.sizes_kib[int(application.removeprefix("app"))] - len(text) // 1024
        return self.sign_as(text + KIB_OF_COMMENTS * lacking_kib, "bob", FIRST_OWNER)

    def envelopes_for(self, application, signed_policy):
        return super().envelopes_for(application, signed_policy) if application == "app000" else []

    def warning(self):
        return re.search(WARNING, self.on("alice", "network", "status", code=None).out)

    def sizes(self):
        return tuple(map(int, self.warning().groups()))
