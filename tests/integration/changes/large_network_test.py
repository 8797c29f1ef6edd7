#!/usr/bin/python3
# large_network_test: with many applications, people can still be removed, and their signers transfer and read little.
import re
import unittest

import adding
from many_applications import Applications
from story import story
from world import IS_LONG

COUNT, SECRETS = (200, 3) if IS_LONG else (20, 9)
SIGNERS = ("alice", "bob")


class Counted(Applications):
    versions_len = 0

    def envelopes_for(self, *arguments):
        made = list(super().envelopes_for(*arguments))
        self.versions_len += sum(map(len, made))
        return made


def lines_about(prefix, description):
    """Leaves out the lines that all prefixes share."""
    return [line for line in description.splitlines() if prefix in line and "app002/*" not in line]


@story
class LargeNetwork(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = Counted("large-network", COUNT, SECRETS)
        cls.addClassCleanup(w.close)

    def assert_secrets_open(self):
        for name in ("app000/s00", "app000/s01", "app000/s02"):  # of carol, bob and ci
            self.assertEqual(self.w.on("web-1", "secret", "get", name).out, name)

    def step_1_an_application_costs_each_signer_less_than_6_mib(self):
        for cost, _ in self.w.measure_signers(SIGNERS, "add --team new/=bob,alice,carol --writers new/=ci"):
            print(f"add: {cost.bytes >> 10} KiB")
            self.assertLess(cost.bytes, 6 << 20)

    def step_2_a_removal_fetches_each_version_twice_and_has_a_line_for_each_prefix(self):
        """Any description of a new root costs something. The nodes' lists of versions cost less than a third copy of them."""
        w = self.w
        w.on("alice", "network", "status", code=None)  # so that she is up to date
        other, _ = w.measure("alice", "add", "--team", "other/=bob,alice", "--dry-run", seconds=600)
        cost, shown = w.measure("alice", "remove", "ci", "--dry-run", seconds=600)
        print(f"remove: {cost.bytes >> 10} KiB for {w.versions_len >> 10} KiB of versions, {len(shown.out.split())} words")
        self.assertLess(cost.bytes - other.bytes, 3 * w.versions_len)
        self.assertEqual(lines_about("app001/", shown.out), ["  Writers of app001/*: remove ci."])
        self.assertLess(len(shown.out.splitlines()), COUNT + 50)

    def step_3_the_full_description_has_the_rest(self):
        shown = self.w.on("alice", "remove", "ci", "--dry-run", "--full", seconds=600).out
        self.assertEqual(len(re.findall(r"ci has put version 1 of app\d+/s02\. ", shown)), COUNT)
        self.assertEqual(shown.count("In the last 30 days, ci has put app000/s02"), 1)

    def step_4_a_secret_that_would_go_back_has_its_own_line(self):
        w = self.w
        adding.run(w, "alice", "remove ci")
        w.on("ci", "secret", "put", "app001/s00", "--allow-outage", stdin=b"late")
        refused = adding.run(w, "bob", "remove ci", code=5)
        self.assertEqual(lines_about("app001/s", refused.out),
                         ["  The change does not keep what ci has signed for app001/s00. "
                          "Such a secret goes back to its previous version, or closes if it has none. A holder can adopt the value."])

        applied = re.search(r"Change (\w+) is applied", adding.agree(w, ["bob"], "remove ci --force")[0])[1]
        self.assertIn("ci has put version 1 of app001/s02. ", w.on("bob", "change", "show", applied, "--full", seconds=600).out)
        self.assertNotEqual(w.on("ci", "secret", "put", "app000/s02", stdin=b"too late", code=None).code, 0)
        self.assert_secrets_open()

    def step_5_an_administrator_who_owns_every_prefix_is_replaced(self):
        """Carol has signed every policy, and her key identifies every team."""
        w = self.w
        w.connect("dave")
        for cost, shown in w.measure_signers(SIGNERS, "add --replace carol=dave", "dave"):
            print(f"replace: {cost.bytes >> 10} KiB")
            self.assertEqual(lines_about("app001/", shown.out), ["  Owners of app001/*: add dave; remove carol."])

        self.assert_secrets_open()
        w.on("dave", "secret", "put", "app000/s00", stdin=b"new", seconds=300)
        self.assertEqual(w.on("web-1", "secret", "get", "app000/s00").out, "new")


if __name__ == "__main__":
    unittest.main()
