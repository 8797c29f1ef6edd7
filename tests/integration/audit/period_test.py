#!/usr/bin/python3
# period_test: `audit report --since` reads only its period, and leaves out nothing of it, also after a reset of the clock.
import concurrent.futures
import json
import re
import time
import unittest

import control_proxy
import copies
import costs
import founded
import world
from enfilade_ref import proto, strict, tree, wire

HSM_NODES = ("n1", "n2", "n3", "n4")
SUBTREES = 0x35
HOUR = 3600
FILLED = 1500
TILE = 256


class Period(unittest.TestCase):
    def setUp(self):
        self.w = self.enterContext(founded.Administered("period", fake_clock=True))
        self.w.on("frank", "secret", "put", "shop/db", stdin=b"x")

    def now_ms(self):
        return int(time.time() - self.w.behind_s + self.w.ahead_s) * 1000

    def restart(self, later_s, while_stopped=lambda: None):
        for node in ("c1", *HSM_NODES):
            self.w.kill(node)
        while_stopped()
        self.w.behind_s -= later_s
        self.w.jump(0)
        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            list(pool.map(lambda node: self.w.node(node, "start"), ("c1", *HSM_NODES)))

    def fill(self, node, count, from_ms, to_ms, policy="11" * 32):
        about = policy, "old", "22" * 32, "33" * 32, "44" * 16
        done = world.execute([world.PROGRAMS / "fill_ledger", self.w.state(node), count, from_ms, to_ms, *about])
        self.assertEqual(done.code, 0, done.err)

    def fill_n1(self):
        self.fill("n1", FILLED, self.now_ms(), self.now_ms())

    def open(self):
        world.until(lambda: self.w.on("web-1", "secret", "get", "shop/db", code=None).code == 0, 20, "the secret opens")
        copies.settle(self.w, HSM_NODES, seconds=60)

    def report(self, since_ms, edit=lambda _: None, code=0, first_page=None, until_ms=None):
        """Returns the walks, and the number of entries that n1 has sent. `edit` changes its Subtrees, and first_page replaces its first page."""
        counts = []

        def change(question, answer):
            if answer[0] == control_proxy.ENTRIES:
                counts.append(len(proto.unpack("Entries", answer[1:])["entries"]))
                if first_page and proto.unpack("LogGet", question[1:]) == {"author": "n1", "from": 0, "count": 1}:
                    return answer[:1] + proto.pack("Entries", first_page)
            return control_proxy.editing(SUBTREES, "Subtrees", edit)(question, answer)

        usual = self.w.home("alice") / ".config/enfilade/client.yaml"
        config = usual.with_name("proxied.yaml")
        with control_proxy.serving(self.w, "n1", change) as path:
            config.write_text(f"{usual.read_text()}nodes:\n  - {{node: n1, control: {path}}}\n")
            until = ("--until", strict.time_text(until_ms)) if until_ms else ()
            done = self.w.on("alice", "audit", "report", "--json", "--since", strict.time_text(since_ms), *until, "--config", config, code=code)
        return json.loads(done.out), sum(counts)

    def from_whole_logs(self, since_ms, until_ms=2**63):
        walks = json.loads(self.w.on("alice", "audit", "report", "--json").out)
        return [walk for walk in walks if any(since_ms <= entry["time_ms"] < until_ms for entry in walk["entries"])]

    def check_cost(self):
        def measure():
            self.open()
            return [costs.run(self.w, "alice", "audit", "report", "--json", "--since", "600s")[0].bytes for _ in range(2)][1]

        before = measure()
        self.w.on("frank", "secret", "import", "shop/other/", stdin="".join(f"KEY_{i}=x\n" for i in range(100)).encode())
        first = self.w.home("c1") / "policies/frank.yaml"
        for number in range(12):  # with fewer, every command loads them all
            first.with_name(f"p{number}.yaml").write_text(re.sub(r"(?m)^name: .*", f"name: p{number}", first.read_text()))
        self.w.change("frank", "alice", "bob")
        copies.settle(self.w, HSM_NODES, seconds=60)
        self.restart(HOUR, self.fill_n1)
        after = measure()
        print(f"bytes before: {before}, with older entries and other secrets: {after}")
        self.assertLess(after, 2 * before)

        for who in ("alice", "frank"):
            walks = json.loads(self.w.on(who, "audit", "report", "--json", "--since", "600s", "--secret", "shop/db", "--outcome", "granted").out)
            self.assertEqual([(walk["device"], walk["use"]) for walk in walks], [("web-1", "open")])

    def check_walk_that_began_earlier(self):
        """Its grants are 200 s apart, and the period begins just before the second."""
        with wire.Control(self.w.state("c1") / "control") as line:
            policy, = (one["hash"].hex() for one in line.ask("ViewGet", {}, "View")["documents"] if one["name"] == "frank")
        began_ms = self.now_ms() + 10_000

        def write():
            self.fill("n1", 100, began_ms, began_ms, policy)
            self.fill("n3", 2, began_ms, began_ms + 400_000, policy)

        self.restart(220, write)
        self.open()
        self.assertEqual(self.report(began_ms + 199_000)[0], self.from_whole_logs(began_ms + 199_000))

    def check_later_entries(self):
        """Returns a period that is followed by a quiet day, and then by many entries."""
        self.restart(25 * HOUR)
        since_ms = self.now_ms()
        self.open()
        until_ms = self.now_ms() + 1000
        self.restart(25 * HOUR)
        self.restart(0, self.fill_n1)
        self.open()

        walks, count = self.report(since_ms, until_ms=until_ms)
        self.assertIn("granted", [walk["outcome"] for walk in walks])
        self.assertEqual(walks, self.from_whole_logs(since_ms, until_ms))
        self.assertLess(count, FILLED / 10)
        return since_ms, until_ms

    def check_reset(self):
        w = self.w
        self.restart(10 * HOUR)
        self.open()
        self.restart(-10 * HOUR)
        w.planned = json.loads(w.on("alice", "plan", "--reset-clock", "--sign", "--yes", "--json").out)["id"]
        w.sign("bob")
        world.until(lambda: all("the log continues at the present" in w.log(node) for node in HSM_NODES), 20, "all logs have the reset")
        self.restart(HOUR, self.fill_n1)
        since_ms = self.now_ms()
        self.open()

        expected = self.from_whole_logs(since_ms)
        self.assertEqual([walk["time_ms"] > self.now_ms() + HOUR * 1000 for walk in expected if walk["outcome"] == "granted"], [True, False])
        walks, count = self.report(since_ms)
        self.assertEqual(walks, expected)
        self.assertLess(count, FILLED / 10)
        until_now = w.on("alice", "audit", "report", "--json", "--since", "1d", "--until", strict.time_text(self.now_ms()))
        self.assertIn("The clock was reset", until_now.err)
        return since_ms, expected

    def check_false_answers(self, since_ms, expected):
        def without_cosignatures(answer):
            text, signatures = answer["confirmed"].split(b"\n\n")
            answer["confirmed"] = text + b"\n\n" + signatures.splitlines(keepends=True)[0]

        unproven = {"no cosignatures": without_cosignatures, "no reset": lambda answer: answer.update(reset_index=0),
                    "another entry as the reset": lambda answer: answer.update(reset_index=answer["reset_index"] + 1)}
        for name, edit in unproven.items():
            with self.subTest(name):
                walks, count = self.report(since_ms, edit)
                self.assertEqual(walks, expected)
                self.assertGreater(count, 2 * FILLED)

        for name, cut in {"reversed": slice(None, None, -1), "short": slice(1, None)}.items():
            with self.subTest(name):
                walks, _ = self.report(since_ms, lambda answer, cut=cut: answer.update(hashes=answer["hashes"][cut]), code=5)
                self.assertEqual(walks, expected, "a mirror's copy is read instead")

    def check_false_pruning(self, since_ms, until_ms=None):
        """n1 answers as if it had pruned the first tile of its log."""
        tile, page = (copies.ask(self.w, "n1", "LogGet", {"author": "n1", "from": first, "count": TILE}) for first in (0, TILE))
        hashes = [tree.leaf_hash(one["entry"]) for one in tile["entries"]]
        while len(hashes) > 1:
            hashes = list(map(tree.node_hash, hashes[::2], hashes[1::2]))
        walks, _ = self.report(since_ms, first_page=page | {"range": [{"hash": hashes[0]}]}, until_ms=until_ms)
        self.assertTrue(walks == self.from_whole_logs(since_ms, until_ms or 2**63), "a mirror's copy is read instead")

    def test_a_period(self):
        first_ms = self.now_ms() - HOUR * 1000
        self.check_cost()
        self.check_false_pruning(first_ms)
        self.check_walk_that_began_earlier()
        since_ms, until_ms = self.check_later_entries()
        self.check_false_pruning(first_ms, until_ms)
        self.check_false_answers(*self.check_reset())
        self.assertGreater(self.report(since_ms, until_ms=until_ms)[1], FILLED, "after a reset, the later entries are read")


if __name__ == "__main__":
    unittest.main()
