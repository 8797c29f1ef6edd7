#!/usr/bin/python3
# slow_members_test: a walk waits for members that are only slow, and asks no alternate while they work. The HSMs' times are models.
import re
import signal
import subprocess
import unittest

import books
import copies
import metered_token
import secret_sets
import testnet
import wording
import world
from enfilade_ref import proto
from story import story
from testnet import SECRET
from world import until

GATES = ("n1", "n2")
SLOW_RELEASE = metered_token.Model({"UnwrapKey": 1800}, False)  # well above the silence after which an alternate is asked


def client(w, name, deadline_s):
    w.config(name).write_text(re.sub(r"(?m)^deadline_s: .*\n", "", w.config().read_text()) + f"deadline_s: {deadline_s}\n")
    return name


def start_open(w, *options):
    config = w.config(client(w, "patient", 120))
    return subprocess.Popen([world.BIN / "enfilade", "open", "unlock", "--config", config, *options], env=w.env, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, text=True)


def counter(w, name, *nodes):
    rows = w.status()
    return sum(rows[node]["counters"][name] for node in nodes)


class NetworkCase(unittest.TestCase):
    def freeze(self, pids):
        """Returns a function that thaws them."""
        self.w.freeze(pids)
        self.addCleanup(self.w.thaw, pids)
        return lambda: self.w.signal_all(pids, signal.SIGCONT)

    def start_open(self, *options):
        walk = self.enterContext(start_open(self.w, *options))
        self.addCleanup(walk.kill)
        return walk

    def assert_opens(self, walk):
        out, err = walk.communicate(timeout=world.LONG_S)
        self.assertEqual((walk.returncode, out), (0, SECRET), err)


@story
class SlowTokens(NetworkCase):
    @classmethod
    def setUpClass(cls):
        rules = testnet.templates(first=[testnet.stage("gate")], second=[testnet.stage("spare")])
        cls.w = cls.enterClassContext(testnet.Network("slow", mirrors=False, rules=rules, sealed_to=(), init=False))
        cls.tokens = metered_token.provide(cls.w, 2)
        cls.w.init()
        cls.w.seal("--weakest", "first", to=("gate:1:n1,n2", "spare:1:n3"))
        cls.w.localnet("start")

    def slow_down(self, node, model):
        self.tokens[node].slow_down(model)
        self.addCleanup(self.tokens[node].slow_down, metered_token.INSTANT)

    def step_1_no_alternate_is_asked_while_a_slow_token_works(self):
        self.slow_down("n1", SLOW_RELEASE)
        self.assertEqual(self.w.enfilade("open", "unlock").out, SECRET)  # n1 measures its token
        begins = counter(self.w, "begins", "n2")
        self.assertEqual(self.w.enfilade("open", "unlock").out, SECRET)
        self.assertEqual(counter(self.w, "begins", "n2"), begins)

    def step_2_members_that_hang_after_their_answer_give_way_to_another_chain(self):
        self.freeze([pid for node in GATES for pid in self.w.token_pids(node)])
        releases = counter(self.w, "releases", "n3")
        self.assert_opens(self.start_open())
        self.assertEqual(counter(self.w, "releases", "n3"), releases + 1)
        until(lambda: self.w.status()["n2"]["token"] == "deadline", 10, "the node has found its hung token")

    def step_3_a_node_starts_although_its_certificate_takes_long(self):
        self.w.localnet("stop", "n3")
        self.slow_down("n3", metered_token.Model({"Sign.ecdsa": 5500}, False))
        self.w.localnet("start", "n3")
        self.assertTrue(self.w.token_is_well("n3"))


class LateMirrors(NetworkCase):
    """n2 is a mirror that n1 and n3 need."""

    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(testnet.Network("late", sealed_to=("gate:1:n1", "final:1:n3")))
        cls.w.localnet("start")

    def setUp(self):
        self.assert_opens(self.start_open())

    def denials(self, node):
        return counter(self.w, "denials", node)

    def reissues(self):
        entries = copies.read_log(self.w, "n1", "n1")[0]
        return sum(proto.unpack("Entry", entry)["type"] == books.REISSUE for entry in entries)

    def test_a_member_whose_token_pauses_is_waited_for(self):
        denials = counter(self.w, "denials", "n1")
        thaw = self.freeze(self.w.token_pids("n1"))
        walk = self.start_open()
        until(lambda: walk.poll() is not None or self.denials("n1") >= denials + 2, 10, "the token has missed two deadlines")
        thaw()
        self.assert_opens(walk)

    def test_retries_for_a_quorum_use_up_no_reissues(self):
        denials, reissues = self.denials("n1"), self.reissues()
        thaw = self.freeze(self.w.token_pids("n2"))
        walk = self.start_open()
        until(lambda: walk.poll() is not None or self.denials("n1") >= denials + 2, 20, "n1 has refused twice")
        thaw()
        self.assert_opens(walk)
        self.assertEqual(self.reissues(), reissues + 1)

    def test_a_missing_quorum_is_unavailable_and_not_denied(self):
        self.w.localnet("stop", "n2")
        self.addCleanup(self.w.localnet, "start", "n2")
        done, report = self.w.walk_once("unlock", client(self.w, "hurried", 12), None, ())
        self.assertEqual((done.code, report["result"]), (4, "quorum"), done.err)
        self.assertRegex(done.err.splitlines()[-1],
                         rf"stage gate: 0 of 1 {wording.GAVE_SHARE} within \d+ s: n1: .*{wording.TOO_FEW_COSIGNATURES}")


class SeveralSecrets(unittest.TestCase):
    """The token of n1 is slow, and n2 is its alternate."""

    NAMES = [f"shop/{number}" for number in range(32)]

    @classmethod
    def setUpClass(cls):
        cls.sets = secret_sets.SecretSets("slow-shares")
        w = cls.w = cls.enterClassContext(cls.sets.w)
        cls.sets.store(*cls.NAMES)
        cls.sets.store("shop/single", members={"gate": (1, ["n1"]), "final": (1, ["n3"])})
        w.localnet("kill", "n1")
        cls.meter = metered_token.attach(w, "n1")
        w.localnet("start", "n1")
        cls.sets.replicas.await_caught_up("n1")
        cls.meter.slow_down(metered_token.Model({"UnwrapKey": 800}, False))  # 26 s for all, which is more than PLAN_CREDIT_MAX_MS

    def start_walk(self):
        command = self.sets.open_command(*self.NAMES, config=client(self.w, "usual", 30))
        walk = self.enterContext(subprocess.Popen(command, env=self.w.env, stdout=subprocess.PIPE, text=True))
        self.addCleanup(walk.kill)
        return walk

    def test_long_releases_are_waited_for_and_hold_up_no_other_workload(self):
        for _ in range(2):  # n1 measures its token
            self.assertEqual(self.w.enfilade("open", "shop/single").code, 0)
        walks = [self.start_walk() for _ in range(2)]  # one for each of tokend's workers
        until(lambda: wording.SPARE_WORKERS in self.w.log("n1"), 20, "n1 uses its spare workers")
        self.assertEqual(self.w.enfilade("open", "shop/single").out, "shop/single 1")
        self.assertEqual([walk.poll() for walk in walks], [None, None])
        for walk in walks:
            lines = walk.communicate(timeout=150)[0].splitlines()
            self.assertEqual([line.split()[2] for line in lines], ["ok"] * (2 + 32), lines)
        self.assertEqual(counter(self.w, "begins", "n2"), 0)


if __name__ == "__main__":
    unittest.main()
