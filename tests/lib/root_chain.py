# root_chain: signs many successors of a root document directly, without a command for each.
"""    chain = RootChain(note, signers)        # the current root, and enough of its root keys as (name, private key)
    chain.renew(500)                        # roots that change no key
    chain.rotate(300)                       # roots that each give the root role to a new key
    chain.notes                             # {version: note}"""
import hashlib
import re

from cryptography.hazmat.primitives.asymmetric import ed25519

import logins
from enfilade_ref import note


def hash_of(root):
    return hashlib.sha256(root.partition("\n\n")[0].encode() + b"\n").hexdigest()


class RootChain:
    def __init__(self, root, signers):
        self.text, self.signers = root.partition("\n\n")[0] + "\n", signers
        self.version = int(re.search(r"(?m)^version: (\d+)$", self.text)[1])
        self.notes = {self.version: root}

    def set_role(self, role, name, key):
        """Takes effect in the next root."""
        self.text, count = re.subn(rf"(?m)^(  - role: {role}\n    threshold: )\d+\n    keys: .*$",
                                   lambda found: f'{found[1]}1\n    keys: ["{logins.vkey(key, name)}"]', self.text)
        assert count == 1, self.text

    def add(self, *earlier_signers):
        self.version += 1
        self.text = re.sub(r"(?m)^version: \d+$", f"version: {self.version}", self.text)
        signers = [(key, note.Key(name, logins.public(key))) for name, key in (*earlier_signers, *self.signers)]
        self.notes[self.version] = note.sign(self.text.encode(), *signers).decode()

    def renew(self, count):
        for _ in range(count):
            self.add()

    def hand_over(self, name, key):
        """Adds one root whose root role is this key alone."""
        earlier, self.signers = self.signers, [(name, key)]
        self.set_role("root", name, key)
        self.add(*earlier)

    def rotate(self, count):
        for _ in range(count):
            self.hand_over(f"rotating/{self.version + 1}", ed25519.Ed25519PrivateKey.generate())

    def after(self, version):
        return [root for number, root in self.notes.items() if number > version]
