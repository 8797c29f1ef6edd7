# network: two HSM nodes and a configuration server, and a workload's /etc/enfilade for them.
"""Secrets: db, disk (with a zero byte and a final newline, which shells lose), big (the longest that an envelope holds), tiny."""
import hashlib
import os
import re
import shutil

from world import BIN, World, execute

SECRETS = {"db": b"open sesame", "disk": b"\0" + hashlib.sha256(b"disk").digest()[:30] + b"\n",
           "big": hashlib.shake_128(b"big").digest(255 * 1024), "tiny": b"short"}
SPEC = """enfilade: spec/v1
network: boot.example
policy: policy.yaml
owners: [ops]
devices: [web-1]
nodes:
  - {{name: n1, role: hsm, mirror: no, address: "{0}.11:7600", region: west, operator: op1}}
  - {{name: n2, role: hsm, mirror: no, address: "{1}:7600", listen: "{0}.12:7600", gossip: "{0}.12:7700", region: east, operator: op2}}
  - {{name: c1, role: config, address: "{0}.18:7600", region: west, operator: op1}}
"""
POLICY = """enfilade: policy/v1
network: @network@
name: boot
version: 1
issued: @issued@
expires: @expires@
operations: [db, disk, big, tiny]
owners: ["@owner:ops@"]
chain_lifetime_s: 172800
stages:
  - {name: gate, need: 1, audit: local, factors: FACTORS}
  - {name: final, need: 1, audit: local, factors: {device: enrolled}}
"""
MEASURED = "{all: [{device: enrolled}, {evidence: {format: tpm2, pcrs: [{index: 7, values: [%s]}]}}]}"


def extended(digest):
    """A PCR after one measurement."""
    return hashlib.sha256(bytes(32) + digest).hexdigest()


class Network(World):
    """pcr7: what the gate wants of a TPM, in hex; None: no TPM. subnet: one that the caller has made. n2: that node's host name.
    Nothing is started but the TPM."""

    def __init__(self, name, secrets, pcr7=None, subnet=None, n2=None):  # not World's: another network
        self.prepare(name)
        self.subnet = subnet or self.subnet
        self.clock = self.dir / "clock"
        self.clock.write_bytes(b"0 0".ljust(32))
        self.shifted = {"LD_PRELOAD": os.environ.get("ENFILADE_SHIFT", ""), "ENFILADE_SHIFT_FILE": str(self.clock)}
        try:
            (self.dir / "spec.yaml").write_text(SPEC.format(self.subnet, n2 or f"{self.subnet}.12"))
            (self.dir / "policy.yaml").write_text(POLICY.replace("FACTORS", MEASURED % pcr7 if pcr7 else "{device: enrolled}"))
            tpm = ["--tcti", self.tpm("start").strip()] if pcr7 else []
            self.run("network", "init", self.net, "--from", self.dir / "spec.yaml", *tpm)
            for secret in secrets:
                self.seal(secret, SECRETS[secret])
        except BaseException:
            self.close()
            raise

    def run(self, *arguments, stdin=None):
        done = execute([BIN / "enfilade", *arguments], self.env, stdin=stdin)
        assert done.code == 0, f"{' '.join(map(str, arguments))}: exit {done.code}: {done.err}"
        return done

    def tpm(self, command, *more):
        return self.tool("deploy/examples/tpm", command, self.dir / "tpm", *more)

    def seal(self, name, secret, generation=1):
        self.run("seal", "--config", self.config(), "--operation", name, "--policy", self.net / "config/policy-boot.note", "--stage",
                 "gate:1:n1", "--stage", "final:1:n2", "--owner-key", self.net / "keys/owner-ops.pem", "--generation", generation,
                 "--in", "-", "--out", self.net / f"config/envelope-{name}.note", stdin=secret)

    def set_clock(self, wrong_s=0, passed_s=0):
        """Of whoever has `shifted` in his environment."""
        with open(self.clock, "r+b") as file:
            file.write(f"{wrong_s} {passed_s}".encode().ljust(32))

    def furnish(self, etc, state="state", tpm=None):
        """client.yaml and all that it names, in the folder etc. -> its path"""
        shutil.copytree(self.net / "client/documents", etc / "documents")
        for name in ("device.pem", "device.key"):
            shutil.copy(self.net / "devices/web-1" / name, etc)
        text = re.sub(r"[./\w-]*devices/web-1/", "", self.config().read_text())
        text = re.sub(r"(?m)^state: .*", f"state: {state}", text)
        text = re.sub(r"(?m)^(nodes|payload):.*\n( .*\n)*", "", text)
        text = re.sub(r'swtpm:path=[^"\s}]*', tpm or r"\g<0>", text)
        (etc / "client.yaml").write_text(text)
        return etc / "client.yaml"
