#!/usr/bin/python3
# large_policies_test: policies never grow until nobody can be removed, and a network that is fuller already has a way out.
import json
import re
import unittest
from unittest import mock

import adding
import many_applications
import world
from full_network import CHANGE_KIB, Full
from story import story

SIGNERS = ("alice", "bob")
APPLICATION_KIB = 10  # at most, beside its policy


class Case(unittest.TestCase):
    def tearDown(self):
        self.assertEqual(self.w.on("web-1", "secret", "get", "app000/s00").out, "app000/s00")

    def error_of(self, command, names=""):
        return adding.run(self.w, "alice", command, names, code=4).err.splitlines()[-1]

    def remove_longest(self, advice):
        self.assertIn("`enfilade remove policy/NAME`", advice)
        adding.agree(self.w, SIGNERS, "remove policy/" + re.search(r"the longest are (\w+) ", advice)[1])


@story
class Growing(Case):
    @classmethod
    def setUpClass(cls):
        cls.w = Full("growing", [8, 700, 700, 700])
        cls.addClassCleanup(cls.w.close)

    def step_1_the_status_warns_at_three_quarters(self):
        self.assertIsNone(self.w.warning())
        self.w.grow(100)
        self.remove_longest(self.w.warning()[0])
        self.assertIsNone(self.w.warning())

    def step_2_add_and_plan_refuse_what_would_leave_no_room(self):
        w = self.w
        w.grow(800)
        needed, most = w.sizes()
        w.grow(most - needed - APPLICATION_KIB)
        self.assertLessEqual(*w.sizes())

        teams = " ".join(f"--team new{i}/=bob,alice" for i in range(3))
        type(self).refusal = self.error_of(f"add {teams}")
        self.assertIn("one that removes an administrator could need", self.refusal)

        w.on("alice", "plan", "--export", "network.yaml")
        policy = w.home("alice") / "policies/app000.yaml"
        policy.with_name("copy.yaml").write_text(policy.read_text().replace("name: app000", "name: copy"))
        self.assertIn("one that removes an administrator could need", w.on("alice", "plan", "network.yaml", code=4).err)

    def step_3_an_administrator_is_replaced_at_the_limit(self):
        self.w.connect("dave")
        adding.agree(self.w, SIGNERS, "add --replace carol=dave", "dave")

    def step_4_the_advice_of_the_refusal_makes_room(self):
        self.remove_longest(self.refusal)
        adding.agree(self.w, SIGNERS, "add " + " ".join(f"--team new{i}/=bob,alice" for i in range(3)))


@story
class OverFull(Case):
    @classmethod
    def setUpClass(cls):
        with mock.patch.object(many_applications, "PUTTERS", ["carol"]):
            cls.w = Full("over-full", [8, 800, 800, 800, 800], secrets=600)
        cls.addClassCleanup(cls.w.close)

    def step_1_members_and_workloads_are_still_removed(self):
        adding.agree(self.w, SIGNERS, "remove ci app001-0")
        self.w.on("c1", "revoke", "app001-1")

    def step_2_the_error_names_the_policies_that_keep_an_administrator(self):
        self.w.connect("dave")
        self.assertIn("the longest are app001 (", self.error_of("add --replace carol=dave", "dave"))
        error = self.error_of("remove carol --force")
        self.assertIn("this change must carry the policies", error)
        self.remove_longest(error)
        adding.run(self.w, "alice", "remove carol --force --dry-run")

    def step_3_the_error_names_the_prefix_whose_list_does_not_fit(self):
        w = self.w
        w.grow(CHANGE_KIB - w.sizes()[0] - APPLICATION_KIB)
        advised = re.search(r"`enfilade (remove member/app000/carol)`", self.error_of("remove carol --force"))[1]
        adding.agree(w, SIGNERS, advised)
        adding.agree(w, SIGNERS, "remove carol --force")


class FinishedChanges(Case):
    def listed(self):
        return {row["id"] for row in json.loads(self.w.on("alice", "change", "list", "--all", "--json").out)["changes"]}

    def cancelled(self, command):
        before = self.listed()
        adding.run(self.w, "alice", command)
        [change] = self.listed() - before
        self.w.on("alice", "change", "cancel", change)
        return change

    def test_large_ones_make_room_and_a_removal_stays(self):
        """A change of the root carries the policies, and so is large here."""
        w = self.w = Full("finished", [8, 8, 8, 520], fake_clock=True)
        self.addCleanup(w.close)
        said = adding.agree(w, SIGNERS, "remove ci")[-1]
        show = re.search(r"`enfilade (change show \w+ --full)`", said)[1]
        first, *others = [self.cancelled(f"add --team new{i}/=bob,alice") for i in range(3)]

        def is_deleted():
            w.jump(120)
            return first not in self.listed()
        world.until(is_deleted, 120, "the signer deletes the oldest large change")
        self.assertLessEqual(set(others), self.listed())

        w.grow(*[8] * 10)
        self.assertRegex(w.on("bob", *show.split()).out, r"(?s): applied\n.*ci has put version 1 of app000/s02.*`enfilade secret rm app000/s02`")


if __name__ == "__main__":
    unittest.main()
