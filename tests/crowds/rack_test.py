#!/usr/bin/python3
# rack_test: many workloads on the example network: who gets their visits, and that all of them get their secret.
"""Lots are drawn by the system's randomness here, so shares are only asked to be more than none: that fails by chance less than once in
a million runs. spread_test.c counts them exactly."""
import re
import unittest

import rack
import world

WALKS = 24
FIRST = {"n1", "n3", "n4", "n6"}


class Turns(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = rack.Rack("turns", owners=["plain"], mirrors=False)
        cls.addClassCleanup(cls.w.close)
        cls.chain = cls.w.net / "config/plain.chain"
        cls.w.localnet("start")

    def visited(self, walks=WALKS, more="", served=True):
        """By one handle. -> the nodes that gave a share"""
        config, = rack.hosts(self.w, 1, "plain")
        text = config.read_text() + "hedge_ms: 10000\n" + more  # no alternate, on a busy machine
        config.write_text(text if served else re.sub(r"config_servers:\n.*\n", "", text))
        before = self.w.counted("releases")
        with rack.Walkers(self.w, "warm", "plain", [config], 100, most=walks) as one:
            self.assertEqual([o.result for o in one.go().opens()], ["ok"] * walks)
        return set(self.w.counted("releases") - before)

    def test_a_published_chain_is_spread(self):
        self.assertIn("\n# spread: ", self.chain.read_text())
        self.assertEqual(self.visited(), set(world.HSM))

    def test_a_generated_chain_is_spread(self):
        self.assertEqual(self.visited(served=False), set(world.HSM))

    def test_cold_workloads_are_spread(self):
        before = self.w.counted("releases")
        with rack.Walkers(self.w, "cold", "plain", rack.hosts(self.w, 1, "plain"), 100, most=WALKS) as one:
            self.assertEqual([o.result for o in one.go().opens()], ["ok"] * WALKS)
        self.assertEqual(set(self.w.counted("releases") - before), set(world.HSM))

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
        config, = rack.hosts(self.w, 1, "plain")
        config.write_text(config.read_text() + "spread: maybe\n")
        done = self.w.enfilade("open", "plain", config=config.stem)
        self.assertEqual(done.code, 2)
        self.assertIn("spread: write yes or no, not 'maybe'", done.err)


if __name__ == "__main__":
    unittest.main()
