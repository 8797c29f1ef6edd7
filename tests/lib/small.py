# small: a network of three HSM nodes that asks for no TPM, and whose clocks are its own.
"""Its processes, and all that `run` and `enfilade` start, live at a time that `jump` sets ahead (tests/lib/shims/shift.c, whose library
ENFILADE_SHIFT names). Nothing is started yet."""
import base64
import hashlib
import os
import re

from cryptography.hazmat.primitives import serialization

import world
from world import BIN, execute, until

DAY = 86400
NODES = ("n1", "n2", "n3")
SPEC = """enfilade: spec/v1
network: year.example
policy: policy.yaml
owners: [dba]
devices: [web-1]
nodes:
  - {{name: n1, role: hsm, address: "{subnet}.11:7600", region: west, operator: op1}}
  - {{name: n2, role: hsm, address: "{subnet}.12:7600", region: east, operator: op2}}
  - {{name: n3, role: hsm, address: "{subnet}.13:7600", region: north, operator: op3}}
  - {{name: c1, role: config, address: "{subnet}.18:7600", region: west, operator: op1}}
"""
POLICY = """enfilade: policy/v1
network: @network@
name: plain
version: 1
issued: @issued@
expires: @expires@
operations: [unlock]
owners: ["@owner:dba@"]
chain_lifetime_s: 172800
stages:
  - {name: gate, need: 1, audit: confirmed, factors: {device: enrolled}}
  - {name: final, need: 1, audit: confirmed, factors: {device: enrolled}}
"""


def signer(key_file, name):
    """-> what makes a note of a text; a thousand calls of `enfilade document sign` would take too long"""
    key = serialization.load_pem_private_key(key_file.read_bytes(), None)
    public = key.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)
    key_id = hashlib.sha256(f"{name}\n\x01".encode() + public).digest()[:4]
    return lambda text: f"{text}\n— {name} {base64.b64encode(key_id + key.sign(text.encode())).decode()}\n"


class Small(world.World):
    """A network without a TPM, whose clocks are its own."""

    def __init__(self, name, spec=SPEC):  # not World's: another network
        self.prepare(name)
        self.clock = self.dir / "clock"
        self.ahead_s = 0
        self.clock.write_bytes(b"0 0".ljust(32))
        self.env |= {"LD_PRELOAD": os.environ["ENFILADE_SHIFT"], "ENFILADE_SHIFT_FILE": str(self.clock)}
        (self.dir / "spec.yaml").write_text(spec.format(subnet=self.subnet))
        (self.dir / "policy.yaml").write_text(POLICY)
        try:
            self.make()
        except BaseException:
            self.close()
            raise

    def run(self, *arguments):
        done = execute([BIN / "enfilade", *arguments], self.env)
        assert done.code == 0, f"{' '.join(map(str, arguments))}: exit {done.code}: {done.err}"
        return done

    def make(self):
        self.made = self.run("network", "init", self.net, "--from", self.dir / "spec.yaml")
        for node in (*NODES, "c1"):  # a jump of a day must not end what is renewed twice a day
            with open(self.net / f"nodes/{node}/node.yaml", "a", encoding="utf-8") as file:
                file.write("limits: {leaf_hours: 96}\n")
        self.seal(1, "gate:1:n1,n2", "final:1:n3")

    def seal(self, generation, *stages):
        """What `open unlock` gives."""
        secret = self.dir / "secret"
        secret.write_text("open sesame")
        envelope = re.search(r"envelope: ([0-9a-f]{32})", self.config().read_text())[1]
        self.run("seal", "--config", self.config(), "--operation", "unlock", "--policy", self.net / "config/policy-plain.note", "--id",
                 envelope, "--generation", generation, *(word for stage in stages for word in ("--stage", stage)), "--owner-key",
                 self.net / "keys/owner-dba.pem", "--in", secret, "--out", self.net / f"config/envelope-{envelope}.note")

    def enrol_another(self):
        """client/lost.yaml is another device's."""
        self.run("device", "enroll", "local", "--id", "lost", "--network", self.net)
        (self.net / "client/lost.yaml").write_text(self.config().read_text().replace("devices/web-1/", "devices/lost/"))

    def jump(self, seconds):
        self.ahead_s += seconds
        with open(self.clock, "r+b") as file:
            file.write(f"0 {self.ahead_s}".encode().ljust(32))

    def spread(self):
        """Lets time pass until every node has the status that lies in the configuration server's folder."""
        wanted = int(re.search(rb"\nversion: (\d+)\n", (self.net / "config/status.note").read_bytes())[1])

        def all_have_it():
            self.jump(90)  # nodes ask about once a minute
            rows = self.status().values()
            return len(rows) == len(NODES) + 1 and all(
                any(d["type"] == "status" and d["version"] >= wanted for d in row.get("documents", [])) for row in rows)
        until(all_have_it, 10, f"day {self.day()}: every node has status {wanted}")

    def day(self):
        return self.ahead_s // DAY
