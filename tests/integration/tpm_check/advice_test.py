#!/usr/bin/python3
# advice_test: people who only follow `network status` get out of an outage that the TPM check can cause.
import unittest

import machines
import setup_page
import shutdown
import tpm_checks
from follower import Follower, cures
from setup_page import NAME
from tpm_checks import DIRECTORY, NODES


class Advice(unittest.TestCase):
    def setUp(self):
        shutdown.expects_disagreements = True
        self.net = setup_page.Network()
        self.people = Follower(self.net)

    def assert_gets_out(self, finding):
        self.assertNotEqual(self.net.opens().code, 0)
        self.people.clear(finding)

        self.assertEqual(self.people.tolerances(), {NAME: 1})
        self.assertEqual([command for _, command in self.people.steps if "tpm-check off" in command], [])
        self.assertEqual({tpm_checks.state(self.net, node)["enforces"] for node in NODES}, {True})

    @cures("tpm-check-list-stale")
    def test_damaged_lists(self):
        for node in NODES:
            self.net[node].run(f"truncate --size 100 {DIRECTORY}/list")
        self.assert_gets_out("tpm-check reset")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
