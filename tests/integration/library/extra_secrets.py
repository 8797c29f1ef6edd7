# extra_secrets: seals more secrets in the example network, under its operation.
import os
import pathlib
import re
import shutil


HOSTS = pathlib.Path(os.environ["ENFILADE_HOSTS"])  # the folder of this folder's programs


class ExtraSecrets:
    def __init__(self, w):
        self.w = w
        self.ids = {}
        self.documents = self.w.net / "client/documents"
        self.owner = re.search(r"owner: (.*)", self.w.config().read_text())[1]
        self.payloads = self.w.net / "client" / re.search(r"payload: (.*)", self.w.config().read_text())[1]
        self.payloads.mkdir(exist_ok=True)

    def seal(self, name, secret, generation=1, more=""):
        """Into the client's documents folder; the first time into client.yaml too."""
        if name not in self.ids:
            self.ids[name] = os.urandom(16).hex()
            entry = f"  - {{name: {name}, operation: unlock-db, envelope: {self.ids[name]}, owner: {self.owner}{more}}}\n"
            self.w.config().write_text(re.sub(r"(?m)^operations:.*\n", lambda line: line[0] + entry, self.w.config().read_text()))
        note = self.w.tmp / f"envelope-{self.ids[name]}.note"
        done = self.w.enfilade("seal", "--operation", "unlock-db", "--policy", self.w.net / "config/policy-db-policy.note", "--id", self.ids[name],
                               "--stage", "gate:1:n1,n2", "--stage", "vault:2:n3,n4,n5", "--stage", "final:1:n6,n7",
                               "--owner-key", self.w.net / "keys/owner-dba.pem", "--generation", generation, "--in", "/dev/stdin", "--out", note,
                               *(["--payload", self.payloads] if len(secret) > 1000 else []), stdin=secret)
        assert done.code == 0, done.err
        shutil.move(note, self.documents / note.name)


def variant(w, name, more="", old="", new=""):
    """client.yaml with changes. -> its path"""
    w.config(name).write_text(w.config().read_text().replace(old, new) + more)
    return w.config(name)
