#!/usr/bin/python3
# exchange_test: an outsider who has only the guide and the operators' hashes verifies a year's proofs, and misses no opening.
"""The year begins when the test does, and its months have 30 days."""
import collections
import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import time
import unittest

import adding
import copies
import proofs
import wording
import world
from enfilade_ref import proof, strict
from story import story
from three_people import OWNER, ThreePeople

GUIDE = pathlib.Path(__file__).resolve().parents[3] / "deploy/manual/guides/audit.md"
MONTH_S = 30 * 86400

Saved = collections.namedtuple("Saved", "data since_ms until_ms hashes")


def from_guide(pattern):
    return re.search(pattern, GUIDE.read_text())[0]


@story
class Exchange(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(ThreePeople("exchange", tpm=False, fake_clock=True))
        cls.nodes = ["n1", "n2", "n3", "n4"]  # those that run
        cls.opened, cls.saved, cls.replaced = [], {}, []

    def now_ms(self):
        return int((time.time() - self.w.behind_s) * 1000)

    def shell(self, who, command, **variables):
        env = self.w.env_of(who) | {"PATH": f"{world.BIN}:{os.environ['PATH']}"} | variables
        return world.execute(["/bin/sh", "-c", command], env, 60, b"", self.w.home(who))

    def ask(self, who, command, since_ms, until_ms, hashes=""):
        return self.shell(who, command, policy=OWNER, since=strict.time_text(since_ms), until=strict.time_text(until_ms), hashes=hashes)

    # ---- the company

    def put(self, name):
        world.until(lambda: self.w.on(OWNER, "secret", "put", name, stdin=b"x", code=None).code == 0, 30, f"{name} is stored")

    def pass_months(self, count):
        w, hosts = self.w, ("c1", *self.nodes)
        copies.settle(w, self.nodes)
        for host in hosts:
            w.kill(host)
            config = w.etc(host) / "node.yaml"
            config.write_text(re.sub(r"(?m)^limits: .*\n", "", config.read_text()) + "limits: {frontier_s: 1}\n")
        w.behind_s -= count * MONTH_S
        w.jump(0)
        with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
            list(pool.map(lambda host: w.node(host, "start"), hosts))

    def open(self, name, times):
        self.put(name)
        for _ in range(times):
            world.until(lambda: self.w.on("web-1", "secret", "get", name, code=None).code == 0, 30, f"{name} opens")
            self.opened.append((self.now_ms(), name))

    def replace(self, old, new):
        self.w.kill(old)
        self.w.replace_dead(old, new)
        self.w.repair()
        self.nodes[:] = [node for node in self.nodes if node != old] + [new]

    def prove(self, since_ms, until_ms):
        """The company makes a proof, and each operator sends their hashes."""
        self.put("shop/unused")
        proofs.make(self.w, OWNER, since_ms, covering_ms=self.now_ms() - 60_000)
        made = self.ask("alice", from_guide(r"enfilade audit report .*week\.proof"), since_ms, until_ms)
        self.assertEqual(made.code, 0, made.err)

        hashes, = {self.shell(node, from_guide(r"hashes=.*\n.*")).out.strip() for node in self.nodes}
        self.assertIn(f"--policy {OWNER} --since {strict.time_text(since_ms)} --until {strict.time_text(until_ms)} {hashes}\n", made.out)
        return Saved((self.w.home("alice") / "week.proof").read_bytes(), since_ms, until_ms, hashes)

    def month(self, name, secret, times):
        """Opens a secret, and saves the month's proof after its end."""
        since_ms = self.now_ms() // 1000 * 1000
        self.open(secret, times)
        self.pass_months(1)
        self.saved[name] = self.prove(since_ms, since_ms + (MONTH_S - 3600) * 1000)

    def prove_again(self, name):
        return self.prove(self.saved[name].since_ms, self.saved[name].until_ms)

    # ---- the outsider

    def verify(self, saved, options=""):
        (self.w.home("outsider") / "week.proof").write_bytes(saved.data)
        return self.ask("outsider", from_guide(r"enfilade audit verify week\.proof.*") + options, *saved[1:])

    def check(self, saved):
        """Returns the text, after comparing its totals with what the workload did."""
        done = self.verify(saved)
        self.assertEqual(done.code, 0, done.err)
        self.assertRegex(done.out, f"^Complete: .* from {strict.time_text(saved.since_ms)} to {strict.time_text(saved.until_ms)}\n")
        self.assertNotIn("WARNING", done.out)

        totals = re.findall(r"Workload web-1 asked for ([\w/]+).*: (\d+) granted", done.out)
        self.assertCountEqual([name for name, count in totals for _ in range(int(count))],
                              [name for time_ms, name in self.opened if saved.since_ms <= time_ms < saved.until_ms])
        root, roster = map(bytes.fromhex, proofs.hashes_in(saved.hashes))
        self.assertEqual(proof.verify(saved.data, root, self.now_ms(), proof.Question(roster)).gaps, set())
        return done.out

    # ---- the year

    def step_1_march(self):
        self.pass_months(2)
        self.month("March", "shop/db", 3)
        text = self.check(self.saved["March"])
        self.assertIn("  operator alice: n1\n  operator bob: n2\n  operator carol: n3 n4\n", text)
        self.assertNotIn(wording.NAMES_IN_DOUBT, text)

        # Two members of the stage will be replaced, and the first of them has granted.
        walks = proofs.result_of(self.verify(self.saved["March"], " --json")).walks
        stage = json.loads(self.w.on(OWNER, "secret", "put", "shop/db", "--json", stdin=b"x").out)["stages"][0]["members"]
        self.replaced += sorted(stage, key=lambda node: node not in walks[0]["nodes"])[:2]
        granting = self.replaced[0]

        parts = proofs.Parts(self.saved["March"].data)
        parts.logs[granting].frames = [frame for frame in parts.logs[granting].frames if frame[0] != "Salts"]
        self.assertEqual(proofs.verify(self.w, bytes(parts)).gaps, {("salt", granting)}, "a restart alone excuses no salt")

    def step_2_a_node_loses_its_store(self):
        w, node = self.w, self.replaced[0]
        w.kill(node)
        shutil.rmtree(w.state(node) / "store")
        w.node(node, "start")
        copies.settle(w, self.nodes)
        self.assertNotIn(wording.NAMES_IN_DOUBT, self.check(self.prove_again("March")))

    def step_3_it_dies(self):
        dead, other = self.replaced
        since_ms = self.now_ms() // 1000 * 1000
        (self.w.etc(dead) / "keep-names-local").touch()
        self.w.kill(other)  # so that the dying node grants
        self.open("shop/db", 1)
        self.w.node(other, "start")
        copies.settle(self.w, self.nodes)
        self.w.kill(dead)
        self.nodes.remove(dead)

        self.pass_months(1)
        self.saved["April"] = self.prove(since_ms, since_ms + 3_600_000)
        self.assertIn(wording.NAMES_IN_DOUBT, self.check(self.saved["April"]))

    def step_4_two_nodes_and_an_administrator_are_replaced(self):
        w = self.w
        self.replace(self.replaced[0], "n5")
        self.month("May", "shop/mail", 2)
        self.replace(self.replaced[1], "n6")

        w.connect("dave")
        adding.agree(w, ("alice", "carol"), "add --replace bob=dave", "dave")

    def step_5_december(self):
        self.pass_months(6)
        late = self.prove_again("March")
        first, second = sorted(self.replaced)
        self.assertRegex(self.check(late), rf"(?s)operator {self.w.operator('n5')}: [^\n]*n5\*.*earlier rosters also list {first} [^\n]*, {second} ")

        for name, saved in self.saved.items():
            with self.subTest(name):
                self.check(saved)
                self.assertEqual(self.verify(saved._replace(hashes=late.hashes)).code, 4)
        self.assertEqual(self.verify(late._replace(hashes=self.saved["March"].hashes)).code, 4)
        self.assertEqual(self.verify(self.saved["May"]._replace(data=late.data, hashes=late.hashes)).code, 4)


if __name__ == "__main__":
    unittest.main(verbosity=2)
