# warm_walks: a network in which every node has one position in a single chain, with workloads that keep their connections open.
import re
import subprocess

import crowd
import testnet
import world


class Coprocess:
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


class WarmWalks:
    """`with WarmWalks(1, 2, 1) as warm:` has three stages of so many members, n1 to n4, which are all needed. Nothing is started yet."""

    def __init__(self, *sizes, mirrors=False):
        nodes = [f"n{i + 1}" for i in range(sum(sizes))]
        self.stages = [nodes[sum(sizes[:i]):sum(sizes[:i + 1])] for i in range(len(sizes))]
        factors = testnet.all_of(testnet.ENROLLED, testnet.pcr(14, "00" * 32))
        self.w = testnet.Network("visits", len(nodes), mirrors=mirrors, tpm=True,
                                 limits={"begins_per_minute": 1000000, "connections": 4096, "connections_per_address": 4096},
                                 rules=testnet.stages(*(testnet.stage(f"s{i}", factors, size) for i, size in enumerate(sizes))),
                                 sealed_to=[f"s{i}:{len(stage)}:{','.join(stage)}" for i, stage in enumerate(self.stages)])
        self.walkers, self.configs = [], [self.w.config()]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.w.close()

    def add_workload(self):
        """Another device, with a TPM of its own. Before the start."""
        name = f"web-{len(self.configs) + 1}"
        tcti = self.w.start_tpm(self.w.dir / name)
        self.w.run("device", "enroll", "local", "--id", name, "--network", self.w.net, "--tcti", tcti)
        self.configs.append(self.w.config(name))
        text = re.sub(r'swtpm:path=[^"]+', tcti, self.w.config().read_text())
        self.configs[-1].write_text(text.replace("devices/web-1/", f"devices/{name}/").replace("state: state", f"state: {name}"))

    def coprocess(self, program, *arguments):
        child = Coprocess([program, *arguments], self.w.env)
        self.w.cleanups.callback(child.close)
        return child

    def walk(self, count):
        """So many by each workload, all at once, on the connections of the walks before."""
        self.walkers = self.walkers or [self.coprocess(world.PROGRAMS / "warm_walks", config, "unlock") for config in self.configs]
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
        return [self.w.pid(node, program) for node in self.w.nodes for program in ("node", "tokend")]

    def session_bytes(self, node, count):
        """What each of count more connections adds to the node's anonymous memory, once it has been answered and is idle."""
        lines = []

        def connect(more):
            for _ in range(more):
                lines.append(world.Line(self.w, node))
                lines[-1].ask_status_document()
            return crowd.cost(self.w.pid(node))["memory"]
        try:
            before = connect(count // 4)  # these fill the heap's holes
            return (connect(count) - before) / count
        finally:
            for line in lines:
                line.close()
