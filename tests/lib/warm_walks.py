# rig: a network whose every node has one place in the one chain, a software TPM, and a workload that stays warm.
import re
import subprocess

import crowd
import world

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
"""
FACTORS = f'{{all: [{{device: enrolled}}, {{evidence: {{format: tpm2, pcrs: [{{index: 14, values: ["{"0" * 64}"]}}]}}}}]}}'
LIMITS = "limits: {begins_per_minute: 1000000, connections: 4096, connections_per_address: 4096}\n"


class Servant:
    """A program that answers each line with a line."""

    def __init__(self, arguments, env):
        self.process = subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=env)

    def tell(self, *words):
        self.process.stdin.write(" ".join(map(str, words)).encode() + b"\n")
        self.process.stdin.flush()

    def ask(self, *words):
        self.tell(*words)
        return self.answer()

    def answer(self):
        answer = world.read_line(self.process, 60)
        assert answer, f"{self.process.args[0]} has ended"
        return answer

    def close(self):
        self.process.kill()
        self.process.communicate()


class Rig(world.World):
    """with Rig(1, 2, 1) as rig: … has three stages of so many members, n1 to n4, who are all needed. Not started yet."""

    def __init__(self, *sizes, mirrors=False):  # not World's: another network
        self.prepare("visits")
        self.servants, self.walkers, self.tpms, self.configs = [], [], [], [self.config()]
        self.nodes = [f"n{i + 1}" for i in range(sum(sizes))]
        self.stages = [self.nodes[sum(sizes[:i]):sum(sizes[:i + 1])] for i in range(len(sizes))]
        try:
            self.make(mirrors)
        except BaseException:
            self.close()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for servant in self.servants:
            servant.close()
        for tpm in self.tpms:
            self.tool("deploy/examples/tpm", "stop", tpm)
        self.close()

    def run(self, *arguments):
        done = world.execute([world.BIN / "enfilade", *arguments], self.env)
        assert done.code == 0, f"{arguments}: exit {done.code}: {done.err}"

    def make(self, mirrors):
        roles = {node: "hsm" if mirrors else "hsm, mirror: no" for node in self.nodes} | {"c1": "config"}
        (self.dir / "spec.yaml").write_text(
            "enfilade: spec/v1\nnetwork: visits.example\npolicy: policy.yaml\nowners: [dba]\ndevices: [web-1]\nnodes:\n" + "".join(
                f'  - {{name: {node}, role: {role}, address: "{self.address(node)}:7600", region: r{node}, operator: op{node}}}\n'
                for node, role in roles.items()))
        (self.dir / "policy.yaml").write_text(POLICY + "".join(
            f"  - {{name: s{i}, need: {len(stage)}, audit: local, factors: {FACTORS}}}\n" for i, stage in enumerate(self.stages)))
        tcti = self.tool("deploy/examples/tpm", "start", self.dir / "tpm").strip()
        self.run("network", "init", self.net, "--from", self.dir / "spec.yaml", "--tcti", tcti)
        for file in self.net.glob("nodes/*/node.yaml"):
            file.write_text(file.read_text() + LIMITS)
        (self.dir / "secret").write_text("open sesame")
        envelope = re.search(r"envelope: ([0-9a-f]{32})", self.config().read_text())[1]
        stages = [word for i, stage in enumerate(self.stages) for word in ("--stage", f"s{i}:{len(stage)}:{','.join(stage)}")]
        self.run("seal", "--config", self.config(), "--operation", "unlock", "--policy", self.net / "config/policy-plain.note",
                 "--id", envelope, *stages, "--owner-key", self.net / "keys/owner-dba.pem", "--in", self.dir / "secret",
                 "--out", self.net / f"config/envelope-{envelope}.note")

    def add_workload(self):
        """Another device, with a TPM of its own. Before the start."""
        name = f"web-{len(self.configs) + 1}"
        self.tpms.append(self.dir / name)
        tcti = self.tool("deploy/examples/tpm", "start", self.tpms[-1]).strip()
        self.run("device", "enroll", "local", "--id", name, "--network", self.net, "--tcti", tcti)
        self.configs.append(self.config(name))
        text = re.sub(r'swtpm:path=[^"]+', tcti, self.config().read_text())
        self.configs[-1].write_text(text.replace("devices/web-1/", f"devices/{name}/").replace("state: state", f"state: {name}"))

    def servant(self, program, *arguments):
        self.servants.append(Servant([program, *arguments], self.env))
        return self.servants[-1]

    def walks(self, count):
        """So many by each workload, all at once, on the connections of the walks before."""
        self.walkers = self.walkers or [self.servant(world.PROGRAMS / "warm_walks", config, "unlock") for config in self.configs]
        for walker in self.walkers:
            walker.tell(count)
        for walker in self.walkers:
            walker.answer()

    def shapes(self):
        """{node: (receipts that it is shown, those of them of the stage before, members of the stage after)}"""
        sizes = [0, *map(len, self.stages), 0]
        return {node: (sum(sizes[:i + 1]), sizes[i], sizes[i + 2]) for i, stage in enumerate(self.stages) for node in stage}

    def pids(self):
        """Of the HSM nodes and their tokends' masters."""
        return [self.pid(node, program) for node in self.nodes for program in ("node", "tokend")]

    def session_bytes(self, node, count):
        """What each of count more connections adds to the node's anonymous memory, once it has been answered and is idle."""
        lines = []

        def connect(more):
            for _ in range(more):
                lines.append(world.Line(self, node))
                lines[-1].ask_status_document()
            return crowd.cost(self.pid(node))["memory"]
        try:
            before = connect(count // 4)  # these fill the heap's holes
            return (connect(count) - before) / count
        finally:
            for line in lines:
                line.close()
