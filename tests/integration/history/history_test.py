#!/usr/bin/python3
# history_test: several clients change and read secrets while nodes fail, and a checker examines what they saw.
"""ENFILADE_SEED chooses the rounds, their commands and the nodes that fail; the timing still differs from run to run. ENFILADE_ROUNDS says
how often each kind of round runs. One node fails at a time, and has caught up before the next one fails."""
import collections
import concurrent.futures
import contextlib
import json
import os
import random
import shutil
import subprocess
import unittest

import checker
import connected
import testnet
import wording
import world
from clients import Client, History
from faulty_links import LONG_UPLOAD, FaultyLinks
from testnet import stage, stages

SEED, ROUNDS = int(os.environ.get("ENFILADE_SEED", "1")), int(os.environ.get("ENFILADE_ROUNDS", "1"))
CLIENTS, COMMANDS_PER_CLIENT = 3, 10
FAULTS = ("killed", "paused", "cut_off", "emptied", "restored", "clock_jumped")
JUMPS_S = (5 * 3600, -5 * 3600, 31 * testnet.DAY, 3650 * testnet.DAY, -3650 * testnet.DAY)
SETTLED_S = 310
LIMITS = {"begins_per_minute": 1000000, "connections_per_address": 512}  # all connections come from one address


class Run:
    """A network of four HSM nodes and a configuration server, with a signer service."""

    def __init__(self, cleanups):
        self.random, self.history = random.Random(SEED), History()
        self.w = w = cleanups.enter_context(testnet.Network("history", 4, mirrors=False, sealed_to=(),
                                                            rules=stages(stage("gate"), stage("final")),
                                                            limits=LIMITS, fake_clock=True))
        self.links = FaultyLinks(w)
        self.net = connected.Connected(network=w)
        self.signer_log = w.dir / "signer.log"
        signer = cleanups.enter_context(subprocess.Popen([world.BIN / "enfilade", "signer"], env=self.net.person("status").env,
                                                         stderr=cleanups.enter_context(open(self.signer_log, "wb"))))
        cleanups.callback(signer.kill)
        self.clients = [Client(self.net, number, self.history) for number in range(CLIENTS)]
        self.kinds = ["put"] * 3 + ["get"] * 5 + ["rm", "reseal", "get_version", "restore", "restore", "rollback", "put_if"]
        self.names = ["shared/a", "shared/b"]

    def together(self, *jobs):
        with concurrent.futures.ThreadPoolExecutor(len(jobs)) as threads:
            for job in [threads.submit(job) for job in jobs]:
                job.result()

    # ---- faults. Each lasts as long as its block, after which the node has caught up.

    def start(self, node):
        self.w.localnet("start", node)
        self.net.wait_until_caught_up(node)

    @contextlib.contextmanager
    def killed(self, node):
        self.w.localnet("kill", node)
        yield
        self.start(node)

    @contextlib.contextmanager
    def paused(self, node):
        self.w.freeze([self.w.pid(node)])
        try:
            yield
        finally:
            self.w.thaw([self.w.pid(node)])

    @contextlib.contextmanager
    def cut_off(self, node):
        self.links.cut(node, from_clients=self.random.random() < 0.5)
        yield
        self.links.heal()

    @contextlib.contextmanager
    def emptied(self, node):
        with self.killed(node):
            shutil.rmtree(self.w.state(node) / "store")
            yield

    @contextlib.contextmanager
    def restored(self, node):
        """The node works during the block, and then gets the store that it had before."""
        store, copy = self.w.state(node) / "store", self.w.dir / "copy"
        with self.killed(node):
            shutil.copytree(store, copy)
        yield
        with self.killed(node):
            shutil.rmtree(store)
            copy.rename(store)

    @contextlib.contextmanager
    def clock_jumped(self, node):
        """The node's clock is wrong for less time than it takes to settle."""
        clock = self.w.dir / "own-clock"
        self.w.set_clock(passed_s=self.w.ahead_s, file=clock)
        self.w.localnet("kill", node)
        self.w.localnet("start", node, env={"ENFILADE_SHIFT_FILE": str(clock)})
        self.net.wait_until_caught_up(node)
        self.w.set_clock(self.random.choice(JUMPS_S), self.w.ahead_s, file=clock)
        yield
        self.w.set_clock(passed_s=self.w.ahead_s, file=clock)
        with self.killed(node):  # it returns to the common clock
            pass

    def has_converged(self):
        def secrets(node):
            versions = self.net.ask(node, "SecretsGet", {}, "Secrets")["versions"]
            return sorted((one["id"], one["generation"]) for one in versions)
        first, *others = map(secrets, self.w.entries)
        return all(other == first for other in others)

    # ---- rounds

    def command(self, client, choices):
        kind, name, pick = choices
        stored = self.history.stored(name)[-3:]
        earlier = stored[pick % len(stored)] if stored else None
        if kind == "reseal":
            client.reseal(name, client.export(name), publish=True)
        elif kind == "put_if":
            client.put_if(name, stored[-1] if stored else None)
        elif kind == "rollback" and earlier:
            client.rollback(name, earlier)
        elif kind == "get_version" and earlier:
            client.get(name, earlier.version)
        elif kind in ("put", "get", "rm", "restore"):
            getattr(client, kind)(name)

    def work(self, client, commands):
        return lambda: [self.command(client, choices) for choices in commands]

    def mixed_commands(self, fault):
        """The fault begins while the clients are working."""
        plans = [[(self.random.choice(self.kinds), self.random.choice(self.names[:2]), self.random.randrange(6))
                  for _ in range(COMMANDS_PER_CLIENT)] for _ in self.clients]
        node, begun_count = self.random.choice(list(self.w.entries)), len(self.history.operations) + CLIENTS
        with contextlib.ExitStack() as faults:
            def fail():
                world.until(lambda: len(self.history.operations) > begun_count, 30, "the clients are working")
                faults.enter_context(getattr(self, fault)(node))
            self.together(fail, *map(self.work, self.clients, plans))

    def new_name(self, label):
        self.names.append(f"{label}/{len(self.names)}")
        self.clients[0].put(self.names[-1])
        return self.names[-1]

    def racing_reseal(self):
        """One client reseals a secret while another replaces its value."""
        first, second, _ = self.clients
        for _ in range(3):
            name = self.new_name("replaced")
            envelopes = first.export(name)
            self.together(lambda: first.reseal(name, envelopes, publish=True), lambda: second.put(name))

    def late_reseal(self):
        """A reseal is published only after another client has removed the secret."""
        first, second, _ = self.clients
        name = self.new_name("removed")
        resealed = first.reseal(name, first.export(name), publish=False)
        second.rm(name)
        first.publish(name, resealed)

    def interrupted_put(self):
        """A put reaches only one node, which is down while the owner removes the secret."""
        name, node = self.new_name("interrupted"), self.random.choice(list(self.w.entries))
        self.links.cut(node, from_clients=False)
        self.links.break_long_uploads(set(self.w.entries) - {node})
        assert self.clients[0].put(name, padding=2 * LONG_UPLOAD).outcome != checker.OK
        with self.killed(node):
            self.links.heal()
            self.clients[1].rm(name)

    def rival_puts(self):
        """All clients try to replace the same version."""
        name = self.new_name("rivals")
        earlier = self.history.stored(name)[-1]
        self.together(*(lambda client=client: client.put_if(name, earlier) for client in self.clients))

    def settle_clocks(self, wrong_s):
        """Sets the clocks of all programs, and lets the time pass after which they believe them."""
        def all_have(words):
            return all(words in self.w.log(node)[seen[node]:] for node in self.w.entries)

        def signer_believes():
            self.w.ahead_s += SETTLED_S
            self.w.set_clock(wrong_s, self.w.ahead_s)
            with contextlib.suppress(world.Late):
                return world.within(lambda: wording.SIGNER_ACTIVE in self.signer_log.read_text()[said:], 3, "")
        seen, said = {node: len(self.w.log(node)) for node in self.w.entries}, len(self.signer_log.read_text())
        self.w.set_clock(wrong_s, self.w.ahead_s)
        world.until(lambda: all_have("clock jumped"), 10, "all nodes see the jump")
        world.until(signer_believes, 10, "the signer believes its clock")

    def plan_clock_reset(self):
        """Returns the change's id. If a node has settled later than the signer, it waits as the error says, and returns None."""
        planned = self.net.person("root-a").run("plan", "--reset-clock", "--sign", "--yes", "--json", code=None)
        if planned.code == 0:
            return json.loads(planned.out)["id"]

        assert "wait five minutes" in planned.err, planned.err
        self.w.ahead_s += SETTLED_S
        self.w.set_clock(0, self.w.ahead_s)
        return None

    def clocks_ahead(self):
        """All clocks are weeks ahead for so long that the clients work again. The root role then resets them."""
        self.settle_clocks(20 * testnet.DAY)
        self.read(self.clients[0], self.names[0])
        self.mixed_commands("paused")
        self.settle_clocks(0)
        self.net.person("root-b").run("change", "sign", world.until(self.plan_clock_reset, 10, "all nodes believe their clocks"))
        world.until(lambda: wording.ALL_FIVE_SERVE in self.net.person("root-a").run("network", "status", code=None).out, 10, "all serve again")

    def read(self, client, name, version=0):
        world.until(lambda: client.get(name, version).outcome == checker.OK, 10, f"{name} can be read or is absent")

    def play(self, rounds):
        """After each round, all is healed and every secret must be readable again."""
        self.random.shuffle(rounds)
        for round_ in rounds:
            if round_ in FAULTS:
                self.mixed_commands(round_)
            else:
                getattr(self, round_)()
            world.until(self.has_converged, 30, f"all nodes have the same secrets after the round {round_}")
            for name in self.names:
                self.read(self.random.choice(self.clients), name)
        for name in self.names:
            for put in self.history.stored(name):
                self.read(self.random.choice(self.clients), name, put.version)
        return checker.check(self.history.operations)

    def story(self, violations):
        names = {violation.operation.name for violation in violations}
        lines = [f"seed {SEED}", *(one for one in self.history.operations if one.name in names), "", *violations]
        return "\n".join(map(str, lines))


class Histories(unittest.TestCase):
    def setUp(self):
        self.cleanups = self.enterContext(contextlib.ExitStack())

    def test_rounds(self):
        run = Run(self.cleanups)
        violations = run.play([*FAULTS, "racing_reseal", "late_reseal", "interrupted_put", "rival_puts", "clocks_ahead"] * ROUNDS)
        self.assertFalse(violations, run.story(violations))
        done = collections.Counter(one.kind for one in run.history.operations if one.outcome == checker.OK)
        print(f"seed {SEED}: {len(run.history.operations)} commands, of which these succeeded: {dict(done)}")
        self.assertEqual(set(done), {*checker.WRITES, "get", "get-version", "reseal", "publish"}, "a command that never works shows nothing")

        # The control: the checker objects if the last read of a value has found none.
        operations = run.history.operations
        reads = [one for one in operations if one.kind == "get" and one.outcome == checker.OK and one.name.startswith("rivals/")]
        reads[-1].value = checker.ABSENT
        self.assertEqual([violation.kind for violation in checker.check(operations)], ["lost"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
