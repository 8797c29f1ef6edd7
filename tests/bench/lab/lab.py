# lab: the quickstart's network with each node on a host of its own, metered tokens, and a metered TPM.
import concurrent.futures
import contextlib
import mmap
import re
import struct
import subprocess

import books
import copies
import links
import metered_token
import testnet
import tpm_relay
import world

STAGES = (("gate", 1, ("n1", "n2")), ("vault", 2, ("n3", "n4", "n5")), ("final", 1, ("n6", "n7")))
VISITS = sum(need for _, need, _ in STAGES)
REGION = {"n1": "west", "n2": "east", "n3": "west", "n4": "east", "n5": "north", "n6": "west", "n7": "east", "c1": "west", links.WORKLOAD: "west"}
BETWEEN_REGIONS_MS = {("east", "west"): 70, ("north", "west"): 150, ("east", "north"): 90}
WITHIN_REGION_MS = 2
FIRST_WORKLOAD, WORKLOADS_MAX = 100, 150  # the last byte of their addresses
CLOCKS_RUN = 2**63 - 1
START_S = 60
DEVICES_MAX = 16  # of a spec
ONE_QUOTE = "quotes: per_walk\n"  # for a policy


class Failed(Exception):
    """The programs did not do what was to be measured."""


def regions(source, target):
    """The two coasts of a continent, and a region overseas."""
    return BETWEEN_REGIONS_MS.get(tuple(sorted((REGION[source], REGION[target]))), WITHIN_REGION_MS)


def rules(stages, has_tpm):
    factors = [testnet.ENROLLED] + [testnet.pcr(14, "00" * 32)] * has_tpm
    network = f'{{network: {{cidrs: ["{links.SUBNET}.0/24"]}}}}'
    return testnet.stages(*(testnet.stage(name, testnet.all_of(*factors, *[network] * (name == "gate")), need, "confirmed")
                            for name, need, _ in stages))


class Lab:
    """A network of the programs in world.BIN. Its nodes are not running yet.
    Only one Lab can exist at a time.

    profile     the PKCS#11 profile of the metered tokens
    tpm         whether each stage demands a quote
    workloads   the number of the workloads' addresses. Beyond DEVICES_MAX, they share devices.
    policy      further lines for the policy
    stages      like STAGES. The network has the nodes that they name, from n1 on.
    """

    def __init__(self, profile, tpm=False, workloads=1, policy="", stages=STAGES, limits=None):
        node_count = sum(len(members) for _, _, members in stages)
        with contextlib.ExitStack() as self.cleanups:
            self.w = self.cleanups.enter_context(testnet.Network(
                "lab", node_count, subnet=links.SUBNET,
                entries={node: {"region": region, "operator": region} for node, region in REGION.items()},
                rules=policy + rules(stages, tpm), sealed_to=[f"{name}:{need}:{','.join(members)}" for name, need, members in stages],
                devices=[f"d{i}" for i in range(min(workloads, DEVICES_MAX))], tpm=tpm, limits=limits, init=False))
            self.addresses = [f"{links.SUBNET}.{FIRST_WORKLOAD + i}" for i in range(workloads)]
            hosts = {node: [self.w.address(node)] for node in self.w.entries} | {links.WORKLOAD: self.addresses}
            self.links = self.cleanups.enter_context(contextlib.closing(links.Links(hosts)))
            if tpm:
                self.tpm = self.cleanups.enter_context(contextlib.closing(tpm_relay.Relay(self.w.dir / "relay", self.w.dir / "tpm/tpm")))
                self.w.tcti = self.tpm.tcti
            self.tokens = metered_token.provide(self.w, profile)
            try:
                self.w.init()
            except AssertionError as error:
                raise Failed("the network cannot be created", str(error)) from None
            for config in self.w.net.glob("nodes/*/tokend.yaml"):  # `node join` leaves the number to tokend
                config.write_text(re.sub(r"(?m)^workers:.*\n", "", config.read_text()))
            self.clock = self.w.dir / "stop-clock"
            self.clock.write_bytes(struct.pack("q", CLOCKS_RUN))
            self.env = self.w.env | {"LD_PRELOAD": str(world.SHIMS / "libstop_clock.so"), "ENFILADE_STOP_CLOCK": str(self.clock)}
            self.cleanups = self.cleanups.pop_all()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.cleanups.close()

    def start(self, seconds=START_S * world.PATIENCE):
        def start_one(node):
            command = [*self.links.on(node), world.TOP / "deploy/localnet", "start", self.w.net, node]
            return world.execute(command, self.env | {"LOCALNET_SECONDS": str(seconds)}, seconds)
        with concurrent.futures.ThreadPoolExecutor(len(self.w.entries)) as threads:
            errors = [done.err for done in threads.map(start_one, self.w.entries) if done.code != 0]
        if errors:
            raise Failed(f"{len(errors)} nodes do not start", errors[0])
        world.until(lambda: all(map(self.has_caught_up, self.w.entries)), 30, "all nodes have copied the documents of the others")
        copies.settle(self.w, self.w.nodes)

    def has_caught_up(self, node):
        log = self.w.log(node)
        return "catching up" not in log or "caught up" in log

    def slow_down(self, model):
        for token in self.tokens.values():
            token.slow_down(model)

    def calls(self):
        """{node: the names of its PKCS#11 calls so far}"""
        return {node: token.calls() for node, token in self.tokens.items()}

    def calls_since(self, before):
        return {node: calls[len(before[node]):] for node, calls in self.calls().items()}

    def workload(self, name, number=0):
        return Workload(self, name, number)

    def grants(self):
        """The grants and reissues in all ledgers, including those whose answer nobody waited for."""
        totals = books.totals(books.read(self.w))
        return totals.get("grants", 0) + totals.get("reissues", 0)

    def stop_clocks(self, at_ns):
        """Of all nodes and workloads (shims/stop_clock.c). CLOCKS_RUN starts them again."""
        with open(self.clock, "r+b") as file, mmap.mmap(file.fileno(), 0) as mapped, memoryview(mapped).cast("q") as number:
            number[0] = at_ns


class Workload:
    """A workload with its own address and directory, in which nothing is stored at first."""

    def __init__(self, lab, name, number):
        home = lab.w.dir / f"workload-{name}"
        home.mkdir(mode=0o700)
        text = re.sub(r"(?m)^(state|source):.*\n", "", lab.w.config().read_text()).replace("devices/d0/", f"devices/d{number % DEVICES_MAX}/")
        self.config = lab.w.config(name)
        self.config.write_text(f'{text}state: {home}/state\nsource: "{lab.addresses[number]}"\n')
        self.env = lab.env | {"HOME": str(home)}
        self.command = [world.BIN / "enfilade", "open", "unlock", "--config", self.config]

    def attempt(self, *options):
        done = world.execute([*self.command, *options], self.env, stdin=b"")
        assert done.code != 0 or done.out == testnet.SECRET, "another secret came out"
        return done

    def open(self, *options):
        """Returns the seconds that a new process takes to open the secret."""
        done = self.attempt(*options)
        if done.code != 0:
            raise Failed(f"a walk ends with exit code {done.code}", done.err)
        return done.seconds

    def spawn(self, command):
        return subprocess.Popen(command, env=self.env, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
