#!/usr/bin/python3
# replace_test: a node whose ledger is dated far ahead is replaced by a node with a new name.
import contextlib
import unittest

import rosters
import wording
from testnet import DAY, Network
from world import Late, until, within

SETTLED_S = 301  # CLOCK_SETTLE_MS: a clock that has held for so long is believed


class Replace(unittest.TestCase):
    def setUp(self):
        self.w = Network("replace", fake_clock=True)
        self.addCleanup(self.w.close)
        self.clock = self.w.dir / "n1.clock"
        self.clock.write_bytes(bytes(32))
        self.set_clock(0, 0)

    def set_clock(self, wall_s, both_s):
        """n1's: how far its wall clock is ahead, and how much time has passed there."""
        with open(self.clock, "r+b") as file:
            file.write(f"{wall_s} {both_s}".encode().ljust(32))

    def says(self, words):
        until(lambda: words in self.w.log("n1"), 10, words)

    def pass_time_until_trusted(self):
        """Time that passes before or during n1's look at its clock does not count as stable. Returns the seconds that have passed."""
        for passed_s in range(SETTLED_S, 10 * SETTLED_S, SETTLED_S):
            self.set_clock(DAY, passed_s)
            with contextlib.suppress(Late):
                within(lambda: wording.CLOCK_TRUSTED in self.w.log("n1"), 5, wording.CLOCK_TRUSTED)
                return passed_s
        self.fail("n1 does not trust its clock again")

    def test_another_takes_its_place(self):
        w = self.w
        own = {"ENFILADE_SHIFT_FILE": str(self.clock)}
        w.starts_waiting("n1", env=own)
        w.localnet("start")
        self.set_clock(DAY, 0)
        self.says(wording.CLOCK_SET_FORWARD)
        passed_s = self.pass_time_until_trusted()
        w.enfilade("open", "unlock")  # n1 writes an entry of that day
        self.set_clock(-passed_s, passed_s)
        self.says(wording.CLOCK_BEHIND_LEDGER)
        w.localnet("stop", "n1")  # or five minutes
        w.localnet("start", "n1", env=own)
        done = w.enfilade("open", "unlock")  # by n2, whose entries n1 still confirms
        self.assertEqual((done.code, done.out), (0, "open sesame"), done.err)
        self.assertIn(f"n1: refused: {wording.NODE_CLOCK_WRONG}", done.err)

        rosters.admit(w, rosters.join(w, "n4"))
        w.localnet("start", "n4")
        w.localnet("stop", "n1")
        rosters.publish(w, rosters.without(rosters.text(w), "n1"))
        w.seal(generation=2, to=("gate:1:n4", "final:1:n3"))
        w.run("document", "status", "--network", w.net)
        until(lambda: w.enfilade("open", "unlock").out == "open sesame", 20, "n4 grants")


if __name__ == "__main__":
    unittest.main(verbosity=2)
