# fleet: hosts as plain folders, which get documents only when somebody carries them there.
"""`network init` gives the keys of the roles and the first node; `enfilade node` does the rest.
net/config is the signer's folder, net/nodes/HOST a host."""
import json
import os
import re
import signal

import small
import world
from world import BIN, execute, until

SECRET = "open sesame"
SPEC = """enfilade: spec/v1
network: life.example
policy: policy.yaml
owners: [dba]
devices: [web-1]
nodes:
  - {{name: n1, role: hsm, address: "{subnet}.11:7600", region: west, operator: op1}}
"""
# `local`, so that no walk has a deadline for mirrors; `settle` waits for their confirmation.
POLICY = small.POLICY.partition("  - {name: final")[0].replace("confirmed", "local")


class Fleet(world.World):
    def __init__(self):  # not World's: another network
        self.prepare("life")
        self.documents, self.desk = self.net / "config", self.config("desk")
        self.serving = {}  # node: its host
        self.entries = {}  # node: its log when last seen
        self.generation = 0

    def make(self):
        (self.dir / "spec.yaml").write_text(SPEC.format(subnet=self.subnet))
        (self.dir / "policy.yaml").write_text(POLICY)
        (self.dir / "secret").write_text(SECRET)
        self.run("network", "init", self.net, "--from", "spec.yaml")
        self.root_hash = re.search(r"root_hash: (\w+)", self.config().read_text())[1]
        self.write_desk()

    def write_desk(self):
        """The configuration of signer, auditor and workload."""
        text = self.config().read_text().replace("documents: documents", "documents: ../config")
        nodes = ", ".join(f"{{node: {node}, control: {self.state(host)}/control}}"
                          for node, host in self.serving.items() if node.startswith("n"))
        self.desk.write_text(re.sub(r"(?m)^nodes:.*\n(  .*\n)*", f"nodes: [{nodes}]\n", text))

    def host(self, name):
        return self.net / "nodes" / name

    def at(self, number):
        return "--address", f"{self.subnet}.{number}:7600"

    # ---- commands, as lists of words

    def on(self, host, verb, *more):
        documents = [] if verb in ("backup", "move") else ["--documents", self.documents]
        return ["node", verb, "--dir", self.host(host), *documents, *more]

    def join(self, name, number, *more):
        return self.on(name, "join", name, *self.at(number), "--region", "east",
                       "--operator", f"op{number}", "--root-hash", self.root_hash, *more)

    def signer(self, verb, *more):
        return ["node", verb, "--config", self.desk, "--keys", self.net / "keys", *more]

    def run(self, *words, code=0):
        done = execute([BIN / "enfilade", *words], self.env, cwd=self.dir)
        assert done.code == code, f"{' '.join(map(str, words))}: {done}"
        return done

    def do(self, words, state):
        result = json.loads(self.run(*words, "--json").out)
        assert result["state"] == state, result
        return result

    def refuses(self, words, code, why):
        before = self.signed()
        said = self.run(*words, code=code).err
        assert why in said, said
        assert self.signed() == before, "a refusal changed the documents"

    def signed(self):
        return {file.name: file.read_bytes() for file in self.documents.glob("*.note")}

    # ---- what operators do

    def spread(self):
        for host in self.serving.values():
            self.do(self.on(host, "start"), "ready")
            os.kill(self.pid(host), signal.SIGHUP)

    def start(self, node, host=None):
        self.spread()
        self.do(self.on(host or node, "start"), "ready")
        self.localnet("start", host or node)
        self.serving[node] = host or node
        self.write_desk()

    def stop(self, node, how="stop"):
        self.localnet(how, self.serving.pop(node))
        self.write_desk()

    def admit(self, node, host=None):
        self.do(self.signer("admit", f"{node}.entry"), "admitted")
        self.start(node, host)

    def seal(self, need, *nodes):
        self.generation += 1
        envelope = re.search(r"envelope: (\w{32})", self.config().read_text())[1]
        self.run("seal", "--config", self.desk, "--operation", "unlock", "--id", envelope,
                 "--policy", self.documents / "policy-plain.note", "--generation", self.generation,
                 "--stage", f"gate:{need}:{','.join(nodes)}", "--in", "secret",
                 "--owner-key", self.net / "keys/owner-dba.pem",
                 "--out", self.documents / f"envelope-{envelope}.note")

    # ---- what must hold after each drill

    def audit(self, *words):
        return json.loads(self.run("audit", *words, "--config", self.desk, "--json").out)

    def settle(self):
        """Until every node has the signer's status, and all of each log is confirmed."""
        wanted = int(re.search(rb"\nversion: (\d+)", self.signed()["status.note"])[1])

        def ask(*words):
            return json.loads(self.enfilade(*words, "--json", config="desk").out)

        def has_status(row):
            return any((d["type"], d["version"]) == ("status", wanted)
                       for d in row.get("documents", []))
        until(lambda: all(map(has_status, ask("network", "status"))), 10, "the status spreads")
        if len(self.serving) > 1:
            until(lambda: all(row["confirmed"] == row["entries"] for row in ask("audit", "status")),
                  30, "every log is confirmed")

    def holds(self):
        """The secret opens, the ledgers verify, and each log continues what it was."""
        self.settle()
        assert self.run("open", "unlock", "--config", self.desk).out == SECRET
        for node in (node for node in self.serving if node.startswith("n")):
            was = self.entries.get(node, "")
            self.entries[node] = self.run("audit", "show", node, "--from", 0, "--count", 1000,
                                          "--config", self.desk).out
            assert self.entries[node].startswith(was), f"{node}:\n{was}\n{self.entries[node]}"
        self.settle()
        self.audit("verify")
        self.audit("evidence")  # a fork is exit code 5
