#!/usr/bin/python3
# year_test: a network runs for a simulated year, maintained only by `enfilade renew`.
"""The clocks of three HSM nodes and a configuration server jump ahead six days at a time, and the status lasts for nine. With ENFILADE_LONG=ON it has
its usual lifetime, and they jump two days, as if three of four runs of the timer failed. After every jump the timer's command runs and a workload
opens its secret. The only manual step is to run the command that a warning names. A device that is revoked in the first month stays refused.
ENFILADE_YEAR_DAYS sets another length, and ENFILADE_YEAR_STEP=1 jumps one day at a time."""
import os
import re
import unittest

from testnet import DAY, NODES, Network
from world import IS_LONG, Late, until

DAYS = int(os.environ.get("ENFILADE_YEAR_DAYS", "370"))
STEP = int(os.environ.get("ENFILADE_YEAR_STEP", "2" if IS_LONG else "6"))
STATUS_SPAN = "9d" if STEP > 2 else "3d"
REVOKED_ON = 18


class Year(unittest.TestCase):
    def setUp(self):
        self.w = Network("year", fake_clock=True, limits={"leaf_hours": 160 if STEP > 2 else 96})
        self.addCleanup(self.w.close)
        self.w.enrol_another()
        self.w.new_status("--expires", STATUS_SPAN)
        self.w.localnet("start")

    def opens(self):
        """Within moments of a jump, which cuts every connection."""
        last = []

        def attempt():
            last[:] = [self.w.enfilade("open", "unlock")]
            return last[0].code == 0 and last[0].out == "open sesame"
        try:
            until(attempt, 5, "the secret opens")
        except Late:
            raise AssertionError(f"day {self.w.day()}: exit {last[0].code}: {last[0].err}") from None
        return last[0].err

    def test_a_year(self):
        w, renewed, asked = self.w, {}, set()
        self.opens()
        while w.day() < DAYS:
            w.jump(STEP * DAY)
            kinds = re.findall(r"renewed (\w+)", w.run("renew", "--network", w.net, "--status", STATUS_SPAN).err)
            for kind in kinds:
                renewed[kind] = renewed.get(kind, 0) + 1
            notices = self.opens()  # before anybody has heard of it
            if w.day() == REVOKED_ON:
                w.new_status("--revoke-device", "lost", "--expires", STATUS_SPAN)
            if kinds or w.day() == REVOKED_ON:
                w.spread()
            if w.day() >= REVOKED_ON and w.day() % 30 == REVOKED_ON:
                lost = w.enfilade("open", "unlock", config="lost")
                self.assertEqual(lost.code, 3, lost.err)
                self.assertIn("revoked", lost.err)
            if "device renew" in notices:
                w.run("device", "renew", "--id", "web-1", "--network", w.net)
                asked.add(w.day())
        print(f"{w.day()} days; renewed: {renewed}; device certificates on days {sorted(asked)}")
        self.assertTrue({"status", "roster", "inventory", "policy"} <= renewed.keys(), renewed)
        self.assertGreaterEqual(renewed["status"], DAYS // STEP)
        if DAYS > 365:
            self.assertIn("root", renewed)
            self.assertTrue(asked, "nobody was told that the device's certificate ends")
        for node in NODES:
            self.assertNotIn("stopping", w.log(node))


if __name__ == "__main__":
    unittest.main(verbosity=2)
