# mixed: a network with one node for each kind of token, and one stage for each node.
import json
import re

from pkcs11_tokens import Token
import world
from world import BIN, execute, until

SECRET = "open sesame"
POLICY = """enfilade: policy/v1
network: @network@
name: plain
version: 1
issued: @issued@
expires: @expires@
operations: [{operations}]
owners: ["@owner:owner@"]
chain_lifetime_s: 172800
stages:
"""


class Mixed(world.World):
    """`unlock` opens only through every node. In `broken-NODE` that node's share is another's."""

    def __init__(self):
        self.prepare("hsm")
        self.tokens, self.profiles = {}, {}

    def run(self, *arguments):
        done = execute([BIN / "enfilade", *arguments], self.env)
        assert done.code == 0, f"{arguments[:2]}: exit {done.code}: {done.err}"
        return done

    def make(self, kinds, tag_profile):
        spec = "enfilade: spec/v1\nnetwork: hsm.example\npolicy: policy.yaml\ndevices: [web-1]\n"
        spec += f"tag_profile: {tag_profile}\nnodes:\n" + self.entry("c1", "role: config")
        stages = ""
        for number, kind in enumerate(kinds, 1):
            node = f"n{number}"
            self.tokens[node] = Token(kind, self.dir / node)
            lines = self.tokens[node].configuration(tag_profile)
            self.profiles[node] = int(re.search(r"(?m)^profile: (\d)", lines)[1])
            (self.dir / f"{node}.yaml").write_text(lines + "timeout_s: 15\n")
            spec += self.entry(node, f"role: hsm, token: {node}.yaml, vendor: {kind}")
            shares = "" if self.profiles[node] == 4 else "shares: in_token, "
            stages += f"  - {{name: {node}, need: 1, audit: local, {shares}factors: {{device: enrolled}}}}\n"
        operations = ", ".join(["unlock", *(f"broken-{node}" for node in self.tokens)])
        (self.dir / "spec.yaml").write_text(spec)
        (self.dir / "policy.yaml").write_text(POLICY.format(operations=operations) + stages)
        (self.dir / "secret").write_text(SECRET)
        self.run("network", "init", self.net, "--from", self.dir / "spec.yaml")
        self.config("hasty").write_text(self.config().read_text() + "deadline_s: 2\n")
        self.seal("unlock", self.tokens)
        for index, node in enumerate(self.tokens):
            self.damage(self.seal(f"broken-{node}", self.tokens), index)

    def entry(self, node, more):
        return f'  - {{name: {node}, address: "{self.address(node)}:7600", region: r, operator: {node}, {more}}}\n'

    def seal(self, operation, members):
        envelope = re.search(rf"(?s)\b{operation}\b.*?envelope: (\w+)", self.config().read_text())[1]
        path = self.net / f"config/envelope-{envelope}.note"
        stages = [word for pair in zip(self.tokens, members) for word in ("--stage", ":1:".join(pair))]
        self.run("seal", "--config", self.config(), "--operation", operation, "--id", envelope, *stages,
                 "--policy", self.net / "config/policy-plain.note", "--in", self.dir / "secret",
                 "--owner-key", self.net / "keys/owner-owner.pem", "--out", path)
        return path

    def damage(self, path, index):
        text, _, signature = path.read_text().rpartition("\n\n")
        shares = re.findall(r"sealed: \S+", text)
        (self.tmp / "text").write_text(text.replace(shares[index], shares[index - 1]) + "\n")
        path.unlink()
        self.run("document", "sign", "--key", self.net / "keys/owner-owner.pem",
                 "--name", signature.split()[1], self.tmp / "text", path)

    def attempt(self, operation="unlock", config="client"):
        return self.walk_once(operation, config, None, ())[0]

    def opens(self, at_once=False):
        """On a busy machine a node may give up on its token, but it never gives a wrong answer."""
        def opened():
            done = self.attempt()
            assert done.code in (0, 4) or "too few cosignatures" in done.err, f"exit {done.code}: {done.err}"
            return done.out == SECRET
        if not opened():
            assert not at_once or world.promised(1) > 1, "a walk failed on a quiet machine"
            until(opened, 30, "the secret opens")

    def refuses(self, operation="unlock"):
        done = self.attempt(operation, "hasty")
        assert done.code != 0 and done.out == "", f"{operation} was opened"
        return done.err

    def in_host(self):
        rows = json.loads(self.enfilade("network", "status", "--json").out)
        return {node for row in rows for node in row.get("shares_in_host", [])}
