#!/usr/bin/python3
# concurrent_opens_test: many workloads at once all get their secret, and their visits are spread over the members.
"""The choice of members is random here, so the test only requires that each member gets some visits. That fails by chance less than once in a
million runs. tests/unit/chain_spread_test.c counts the shares exactly."""
import collections
import concurrent.futures
import unittest

import concurrent_opens

import load
import wording
import world

WALKS, CROWD = 24, 36
GATES = concurrent_opens.STAGES[0]
FIRST = {"n1", "n3", "n4", "n6"}


class Spreading(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = concurrent_opens.network("turns", owners=["plain"], mirrors=False)
        cls.addClassCleanup(cls.w.close)
        cls.chain = cls.w.net / "config/plain.chain"
        cls.w.localnet("start")

    def visited(self, walks=WALKS, more="", served=True):
        """By one handle. -> the nodes that gave a share"""
        config, = concurrent_opens.hosts(self.w, 1, "plain", served=served)
        config.write_text(config.read_text() + "hedge_ms: 10000\n" + more)  # no alternate, on a busy machine
        before = concurrent_opens.counted(self.w, "releases")
        with concurrent_opens.Walkers(self.w, "warm", "plain", [config], 100, most=walks) as one:
            self.assertEqual([o.result for o in one.go().opens()], ["ok"] * walks)
        return set(concurrent_opens.counted(self.w, "releases") - before)

    def test_a_published_chain_is_spread(self):
        self.assertIn("\n# spread: ", self.chain.read_text())
        self.assertEqual(self.visited(), set(world.HSM))

    def test_a_generated_chain_is_spread(self):
        self.assertEqual(self.visited(served=False), set(world.HSM))

    def test_cold_workloads_are_spread(self):
        before = concurrent_opens.counted(self.w, "releases")
        with concurrent_opens.Walkers(self.w, "cold", "plain", concurrent_opens.hosts(self.w, 1, "plain"), 100, most=WALKS) as one:
            self.assertEqual([o.result for o in one.go().opens()], ["ok"] * WALKS)
        self.assertEqual(set(concurrent_opens.counted(self.w, "releases") - before), set(world.HSM))

    def test_the_order_can_be_fixed(self):
        self.assertEqual(self.visited(6, "spread: No\n"), FIRST)
        self.assertEqual(self.visited(6, "spread: no\n", served=False), FIRST)
        for _ in range(4):
            report = self.w.walk("plain", "plain", options=["--chain", self.chain])[1]
            self.assertEqual({v["node"] for v in report["walk"]["visits"]}, FIRST)
        for options in (["--avoid", "n1"], ["--need", "near=east"], ["--need", "min_operators=3"]):
            made = self.w.enfilade("chain", "generate", "--offline", "--operation", "plain", *options, config="plain")
            self.assertRegex(made.out, r"\}\]\n\Z")

    def test_a_region_wins(self):
        for served in (True, False):
            self.assertEqual(self.visited(6, "needs: {near: east}\n", served) - {"n3", "n5"}, {"n2", "n4", "n7"})

    def test_a_wrong_word_is_named(self):
        config, = concurrent_opens.hosts(self.w, 1, "plain")
        config.write_text(config.read_text() + "spread: maybe\n")
        done = self.w.enfilade("open", "plain", config=config.stem)
        self.assertEqual(done.code, 2)
        self.assertIn("spread: must be yes or no, not 'maybe'", done.err)


class Bursts(unittest.TestCase):
    """Small forms of a rack that boots: the gate's tokens are slow and an address has few connections, so that few are a crowd."""

    @classmethod
    def setUpClass(cls):
        cls.w = concurrent_opens.network("crowd", owners=["plain", "other"], mirrors=False)
        cls.addClassCleanup(cls.w.close)
        concurrent_opens.slow_down(cls.w, 300, *GATES)
        load.raise_limits(cls.w, connections_per_address=2, begins_per_minute=60)
        (cls.w.net / "client/documents/status.note").unlink()  # nobody gets far without a server's
        cls.w.localnet("start")

        def usual_workers():
            """After the start, tokend has a further child for a moment, which replaces its TPM list."""
            pids = [pid for node in GATES for pid in cls.w.token_pids(node)[1:]]
            return len(pids) == 4 and pids
        cls.gates_workers = world.until(usual_workers, 5, "there are no spare workers without a flood")

    def all_open(self, operation, configs, within_s):
        """-> (what each counter of the nodes has grown by, the results)"""
        def counters():
            return sum((collections.Counter(row["counters"]) for row in self.w.status().values()), collections.Counter())
        for config in configs:
            config.write_text(config.read_text() + "deadline_s: 180\n")
        before = counters()
        done = concurrent_opens.open_all(self.w, operation, configs, within_s)
        self.assertEqual(concurrent_opens.failures(done), {})
        return counters() - before, done

    def overload_the_gates(self):
        """-> (the number of releases, how many of the crowd took longer than the other owner)"""
        configs = concurrent_opens.hosts(self.w, CROWD + 1, "plain")
        configs[-1] = concurrent_opens.hosts(self.w, CROWD + 1, "other")[-1]
        for config in configs:
            config.write_text(config.read_text() + "hedge_ms: 10000\n")  # no alternate for a member that is only late
        before = concurrent_opens.counted(self.w, "busy")

        def thaw_when_busy():
            """On a busy machine the workloads start too slowly to fill a gate whose token works."""
            try:
                world.until(lambda: concurrent_opens.counted(self.w, "busy") - before, 5, "a gate is busy")
            finally:
                self.w.thaw(self.gates_workers)
        self.w.freeze(self.gates_workers)
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            thawed = thread.submit(thaw_when_busy)
            grown, done = self.all_open(["plain"] * CROWD + ["other"], configs, 0.3)
        thawed.result()
        self.assertEqual([r.out for r in done], ["the secret of plain"] * CROWD + ["the secret of other"])
        self.assertGreater(grown["busy"], 0)
        return grown["releases"], sum(r.seconds > done[-1].seconds for r in done)

    def test_more_than_the_tokens_bear(self):
        most, least = 4 * CROWD + CROWD // 2, CROWD // 3
        releases, passed = world.patiently(self.overload_the_gates, lambda counts: counts[0] >= most or counts[1] <= least)
        self.assertLess(releases, most, "a busy gate was asked twice")
        self.assertGreater(passed, least, "the other owner waited for the crowd")

    def test_more_than_one_address_may(self):
        grown, _ = self.all_open("plain", concurrent_opens.hosts(self.w, CROWD // 2, "plain", addresses=1), 0.1)
        self.assertGreater(grown["refused"], 0)

    def test_the_other_owner_needs_no_worker_that_the_flood_has(self):
        other = concurrent_opens.hosts(self.w, CROWD + 1, "other")[-1]
        with concurrent_opens.Walkers(self.w, "cold", "plain", concurrent_opens.hosts(self.w, CROWD // 2, "plain"), 300) as flood:
            before = concurrent_opens.counted(self.w, "busy")
            flood.go()
            world.until(lambda: all(wording.SPARE_WORKERS in self.w.log(node) for node in GATES), 20, "the side doors are open")
            self.w.freeze(self.gates_workers)
            self.addCleanup(self.w.thaw, self.gates_workers)
            world.until(lambda: set(concurrent_opens.counted(self.w, "busy") - before) >= set(GATES), 20, "both gates are crowded")
            self.assertEqual(self.w.enfilade("open", "other", config=other.stem).out, "the secret of other")

    def test_a_server_that_is_asked_too_often_says_when_to_come_again(self):
        line = world.Line(self.w, "c1")
        self.addCleanup(line.close)
        with self.assertRaisesRegex(AssertionError, "an answer of type 0x4"):  # Busy
            for _ in range(1000):
                line.ask_status_document()
        self.assertRaises(ConnectionError, line.read, 1)


if __name__ == "__main__":
    unittest.main()
