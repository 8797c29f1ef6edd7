#!/usr/bin/python3
# decades_test: the network of setup.md is left alone for 30 years, with c1 dead and all people's keys deleted, and its secret still opens.
"""Each drill builds its own network, so run one at a time: `decades_test.py Decades.test_running`."""
import json
import os
import unittest

import machines
import setup_page
from finding_names import findings_named
from setup_page import NAME, VALUE
from world import Late, until

DAY_S = 86400
YEAR_S = 366 * DAY_S
HSM_NODES = ("n1", "n2", "n3", "n4")
JUMPS_YEARS = (1,) * 30 if os.environ.get("ENFILADE_LONG") == "ON" else (2, 9, 19)


class Decades(unittest.TestCase):
    def setUp(self):
        self.net = setup_page.Network()

    def assert_opens(self):
        def get():
            return self.net["web-1"].run(f"enfilade secret get {NAME}", code=None, seconds=60)

        try:
            until(lambda: get().out == VALUE, 60, "the secret opens")
        except Late:
            self.fail(f"year {self.net.ahead_s // YEAR_S}: {get().err}")

    def abandon(self):
        self.net["c1"].power_off()
        for person in self.net.machines.keys() - {*setup_page.ADDRESSES, "web-1"}:
            self.net[person].run("rm -r .config/enfilade")
            self.net[person].power_off()

    def run_for_30_years(self):
        for years in JUMPS_YEARS:
            self.net.pass_time(years * YEAR_S)
            self.assert_opens()

    def assert_status_is_true(self):
        """c1 is missing, and only the status has a date."""
        status = json.loads(self.net.do("n3", "network status --json", code=None, seconds=90).out)
        self.assertEqual({node["node"]: node["state"] for node in status["nodes"]}, {"c1": "unreachable"} | dict.fromkeys(HSM_NODES, "serving"))
        self.assertEqual((status["state"], status["signer"]), ("degraded", "example.net/n2"))
        self.assertEqual([row["type"] for row in status["expiries"] if row["expires_ms"] < 253402300799000], ["status"])
        self.assertEqual(findings_named(status, "*-date-unchosen"), [])

    def test_running(self):
        self.abandon()
        self.run_for_30_years()
        self.assert_status_is_true()

    def test_switched_off(self):
        net = self.net
        self.abandon()
        for name in (*HSM_NODES, "web-1"):
            net[name].power_off()
        net.pass_time(sum(JUMPS_YEARS) * YEAR_S)

        for name in (*HSM_NODES, "web-1"):
            net[name].boot()
        net["web-1"].start_tpm()
        for job in [net[name].start("enfilade node start") for name in HSM_NODES]:
            job.wait(seconds=120)
        self.assert_opens()
        self.assert_status_is_true()


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
