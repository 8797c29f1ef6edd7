# apart: four HSM nodes and a configuration server, whose keys are each in a directory of their own.
"""net/config is the configuration server's folder. The nodes and the workload get documents only from that server."""
import json
import re
import shutil

import small
import world

HSM = ("n1", "n2", "n3", "n4")
SPEC = small.SPEC.replace("[dba]", "[dba, web]") + \
    '  - {{name: n4, role: hsm, address: "{subnet}.14:7600", region: south, operator: op4}}\n'
small.POLICY = small.POLICY.replace('"@owner:dba@"', '"@owner:dba@", "@owner:web@"')


def next_version_text(path, *changes):
    """The text of a note with the next version, and with these (old, new) replacements."""
    text = path.read_text().partition("\n\n— ")[0] + "\n"
    text = re.sub(r"(?m)^version: (\d+)", lambda found: f"version: {int(found[1]) + 1}", text, count=1)
    for old, new in changes:
        assert old in text, text
        text = text.replace(old, new)
    return text


class Apart(small.Small):
    def __init__(self, name, keeps_keys=False):
        super().__init__(name, SPEC)
        self.served = self.net / "config"
        self.root_hash = re.search(r"root_hash: (\w+)", self.config().read_text())[1]
        self.enrol_another()
        for key in (self.net / "keys").glob("*.pem"):
            (self.dir / key.stem).mkdir()
            shutil.copy(key, self.dir / key.stem)
        if not keeps_keys:
            shutil.rmtree(self.net / "keys")
        self.desk = self.desk_for(self.served)

    def seal(self, generation, *_):
        super().seal(generation, "gate:1:n1,n2", "final:1:n3,n4")

    def desk_for(self, documents):
        """A configuration without device and state, for whoever signs. -> its path"""
        path = self.dir / f"{documents.name}.yaml"
        path.write_text(f"enfilade: client/v1\nnetwork: year.example\nroot: {documents}/root.note\n"
                        f"root_hash: {self.root_hash}\ndocuments: {documents}\n")
        return path

    def attempt(self, *words):
        return world.execute([world.BIN / "enfilade", *words], self.env, cwd=self.dir)

    def key(self, holder):
        return "--key", self.dir / holder / f"{holder}.pem", "--name", "year.example/" + holder.replace("-", "/", 1)

    def sign(self, path, *holders):
        for holder in holders:
            self.run("document", "sign", *self.key(holder), path, path)

    def signed(self, name, text, *holders):
        path = self.dir / name
        path.write_text(text)
        self.sign(path, *holders)
        return path

    def sign_status(self, *more, documents=None):
        documents = documents or self.served
        return self.run("document", "status", "--config", self.desk_for(documents), *self.key("status"),
                        "--out", documents / "status.note", *more)

    def renew(self):
        return self.attempt("renew", "--config", self.desk, "--keys", self.dir / "status")

    def named(self, kind, documents=None):
        """The version that the status names."""
        text = ((documents or self.served) / "status.note").read_text()
        return int(re.search(rf"(?s)type: {kind}\b.*?version: (\d+)", text)[1])

    def notes(self):
        return {path.name: path.read_bytes() for path in self.served.glob("*.note")}

    def rows(self):
        return [row for row in json.loads(self.enfilade("network", "status", "--json").out) if "error" not in row]

    def wait_until(self, condition, what):
        """Nodes ask the configuration server about once a minute."""
        def holds():
            self.jump(90)
            rows = self.rows()
            return rows and all(map(condition, rows))
        world.until(holds, 20, what)

    def spread(self):
        wanted = int(re.search(r"\nversion: (\d+)\n", (self.served / "status.note").read_text())[1])
        self.wait_until(lambda row: any((d["type"], d["version"]) == ("status", wanted) for d in row["documents"]),
                        f"every node that runs has status {wanted}")

    def opens(self):
        done = world.patiently(lambda: self.enfilade("open", "unlock"), lambda done: "too few cosignatures" in done.err)
        assert done.out == "open sesame", done
