# spare: a small network with nodes to spare, and as many envelopes as a test wants.
import json
import re

import small
import world


class Spare(small.Small):
    """Its stages do not wait for mirrors, so any node may be lost."""

    def __init__(self, name, count=4):
        more = "".join(f'  - {{{{name: n{i}, role: hsm, address: "{{subnet}}.{20 + i}:7600", region: south, operator: op{i}}}}}\n'
                       for i in range(4, count + 1))
        super().__init__(name, small.SPEC + more)

    def make(self):
        (self.dir / "policy.yaml").write_text(small.POLICY.replace("confirmed", "local"))
        self.run("network", "init", self.net, "--from", self.dir / "spec.yaml")
        self.served, self.key = self.net / "config", self.net / "keys/owner-dba.pem"

    def envelope(self, number, folder, secret, *more, gate="n1,n2", final="n3"):
        path = folder / f"envelope-{number:032x}.note"
        (self.tmp / "secret").write_text(secret)
        self.run("seal", "--config", self.config(), "--operation", "unlock", "--policy", self.served / "policy-plain.note",
                 "--id", f"{number:032x}", "--stage", f"gate:1:{gate}", "--stage", f"final:1:{final}", "--owner-key", self.key,
                 "--in", self.tmp / "secret", "--out", path, *more)
        return path

    def secret(self, number):
        """As a workload that remembers nothing opens it."""
        text = re.sub(r"envelope: \w+", f"envelope: {number:032x}", self.config().read_text())
        self.config("one").write_text(re.sub(r"(?m)^state: .*\n", "", text))
        done = self.enfilade("open", "unlock", config="one")
        return done.out or done.err

    def resealing(self, out, *words):
        return [world.BIN / "enfilade", "reseal", "--json", "--config", self.config(), "--owner-key", self.key, "--out", out, *words]

    def reseal(self, out, *words):
        """-> exit code, {number: line}"""
        done = world.execute(self.resealing(out, *words), self.env, 3000)
        return done.code, {int(line["id"], 16): line for line in map(json.loads, done.out.splitlines())}
