# hosts: imitates separate hosts with directories, which get documents only when an operator copies them there.
"""`network init` creates the signing keys and the first node, and `enfilade node` does the rest. net/config is the signer's directory, and
net/nodes/HOST is a host."""
import json
import os
import re
import signal

import testnet
from world import until


def overridden(defaults, words):
    """Returns the options of `defaults`, with their values, that are not among the words, and then the words."""
    return [word for pair in zip(defaults[::2], defaults[1::2]) if pair[0] not in words for word in pair] + list(words)


class Hosts:
    def __init__(self, **options):
        # The stage's audit is `local`, so that no walk has a deadline for mirrors. `settle` waits for their confirmation.
        self.w = testnet.Network("life", 1, config_server=False, domain="life.example", rules=testnet.stages(testnet.stage("gate")), sealed_to=(),
                                 **options)
        self.documents, self.desk = self.w.served, self.w.config("desk")
        self.serving = {}  # node: its host
        self.logs = {}  # node: its log when last seen
        self.generation = 0
        self.write_desk()

    def write_desk(self):
        """The configuration of signer, auditor and workload."""
        text = self.w.config().read_text().replace("documents: documents", "documents: ../config")
        nodes = ", ".join(f"{{node: {node}, control: {self.w.state(host)}/control}}"
                          for node, host in self.serving.items() if node.startswith("n"))
        self.desk.write_text(re.sub(r"(?m)^nodes:.*\n(  .*\n)*", f"nodes: [{nodes}]\n", text))

    def host(self, name):
        return self.w.net / "nodes" / name

    def at(self, number):
        return "--address", f"{self.w.subnet}.{number}:7600"

    # ---- commands, as lists of words

    def on(self, host, verb, *more):
        documents = [] if verb in ("backup", "move") else ["--documents", self.documents]
        return ["node", verb, *overridden(["--dir", self.host(host), *documents], more)]

    def join(self, name, number, *more):
        defaults = [*self.at(number), "--region", "east", "--operator", f"op{number}", "--root-hash", self.w.root_hash]
        return self.on(name, "join", name, *overridden(defaults, more))

    def signer(self, verb, *more):
        return ["node", verb, *overridden(["--config", self.desk, "--keys", self.w.net / "keys"], more)]

    def do(self, words, state):
        result = json.loads(self.w.run(*words, "--json").out)
        assert result["state"] == state, result
        return result

    def refuses(self, words, code, why):
        before = self.signed()
        said = self.w.run(*words, code=code).err
        assert why in said, said
        assert self.signed() == before, "a refusal changed the documents"

    def signed(self):
        return {file.name: file.read_bytes() for file in self.documents.glob("*.note")}

    # ---- what operators do

    def spread(self):
        for host in self.serving.values():
            self.do(self.on(host, "start"), "ready")
            os.kill(self.w.pid(host), signal.SIGHUP)

    def start(self, node, host=None):
        self.spread()
        self.do(self.on(host or node, "start"), "ready")
        self.w.localnet("start", host or node)
        self.serving[node] = host or node
        self.write_desk()

    def stop(self, node, how="stop"):
        self.w.localnet(how, self.serving.pop(node))
        self.write_desk()

    def admit(self, node, host=None):
        self.do(self.signer("admit", f"{node}.entry"), "admitted")
        self.start(node, host)

    def seal(self, need, *nodes):
        self.generation += 1
        self.w.seal(to=[f"gate:{need}:{','.join(nodes)}"], generation=self.generation, config="desk")

    # ---- what must hold after each drill

    def audit(self, *words):
        return json.loads(self.w.run("audit", *words, "--config", self.desk, "--json").out)

    def settle(self):
        """Until every node has the signer's status, and all of each log is confirmed."""
        def ask(*words):
            return json.loads(self.w.enfilade(*words, "--json", config="desk").out)
        until(lambda: all(map(self.w.has_status, ask("network", "status"))), 10, "the status spreads")
        if len(self.serving) > 1:
            until(lambda: all(row["confirmed"] == row["entries"] for row in ask("audit", "status")),
                  30, "every log is confirmed")

    def holds(self):
        """The secret opens, the ledgers verify, and each log continues what it was."""
        self.settle()
        assert self.w.run("open", "unlock", "--config", self.desk).out == testnet.SECRET
        for node in (node for node in self.serving if node.startswith("n")):
            was = self.logs.get(node, "")
            self.logs[node] = self.w.run("audit", "show", node, "--from", 0, "--count", 1000,
                                         "--config", self.desk).out
            assert self.logs[node].startswith(was), f"{node}:\n{was}\n{self.logs[node]}"
        self.settle()
        self.audit("verify")
        self.audit("evidence")  # a fork is exit code 5
