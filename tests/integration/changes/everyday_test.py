#!/usr/bin/python3
# everyday_test: the three people of setup.md add and remove a workload, a prefix and a person, cancel a change, halt the network, and replace a node.
import json
import unittest

import adding
from story import story
from three_people import ThreePeople
from world import until

TWO = ("alice", "carol")


@story
class Everyday(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = ThreePeople("everyday", tpm=False)
        cls.addClassCleanup(cls.w.close)
        cls.w.on("carol", "secret", "put", "shop/db", stdin=b"shop")

    def opens(self, workload, name="shop/db"):
        return self.w.on(workload, "secret", "get", name, code=None).out

    def waiting_changes(self):
        changes = json.loads(self.w.on("carol", "change", "list", "--json").out)["changes"]
        return [change["id"] for change in changes if change["state"] == "waiting"]

    def step_1_a_second_application_opens_only_its_own_prefix(self):
        w = self.w
        w.enroll("pay-1", tpm=False)
        described, _ = adding.agree(w, ("bob", "alice"), "add --team pay/=alice,bob --workloads pay-1 --for pay/", "pay-1")
        self.assertIn("pay-1 can now open pay/", described)

        w.on("alice", "secret", "put", "pay/key", stdin=b"pay")
        self.assertEqual((self.opens("pay-1", "pay/key"), self.opens("pay-1"), self.opens("web-1", "pay/key")), ("pay", "", ""))

    def step_2_a_removed_workload_opens_nothing(self):
        adding.agree(self.w, ("alice", "bob"), "remove pay-1 --force")
        self.assertEqual((self.opens("pay-1", "pay/key"), self.opens("web-1")), ("", "shop"))

    def step_3_a_cancelled_proposal_of_approvers_changes_nothing(self):
        w = self.w
        described = adding.run(w, "alice", "add --approvers shop/=bob,carol").out
        self.assertIn("asks for 2 approvals from these people: bob, carol.", described)
        (change,) = self.waiting_changes()
        self.assertRegex(w.on("carol", "change", "show", change, "--full").out, r"\+ +- approvals:\n +\+ +count: 2\n")

        w.on("alice", "change", "cancel", change)
        until(lambda: not self.waiting_changes(), 20, "Carol no longer sees the proposal")
        self.assertEqual(self.opens("web-1"), "shop")

    def step_4_a_successor_takes_an_owners_place(self):
        w = self.w
        w.on("bob", "secret", "put", "shop/db", stdin=b"by bob")
        w.connect("dave")
        adding.agree(w, TWO, "add --replace bob=dave", "dave")
        w.on("bob", "secret", "put", "shop/db", stdin=b"too late", code=3)
        self.assertEqual(self.opens("web-1"), "by bob")

        w.on("dave", "secret", "put", "shop/db", stdin=b"shop")
        self.assertEqual(self.opens("web-1"), "shop")

    def step_5_two_people_lift_a_halt(self):
        w = self.w
        w.on("c1", "halt", "network")
        self.assertEqual(self.opens("web-1"), "")
        w.sign("carol", change=json.loads(w.on("alice", "plan", "--lift-halt", "network", "--sign", "--json").out)["id"])
        until(lambda: self.opens("web-1") == "shop", 20, "the secret opens again")

    def step_6_a_lost_node_is_replaced_and_its_share_repaired(self):
        w = self.w
        w.kill("n3")
        w.on("c1", "revoke", "n3")
        w.replace_dead("n3", "n5")
        w.repair()

        w.kill("n1")
        self.assertEqual(self.opens("web-1"), "shop")


if __name__ == "__main__":
    unittest.main()
