#!/usr/bin/python3
# fit_test: a prefix's policy follows a network that grows, and whatever narrows its access also reaches the old policy.
import json
import re
import unittest

import grown
import machines
from applications import access_in, section
from finding_names import findings_named
from follower import Follower, cures
from setup_page import NAME, VALUE
from story import story
from world import until

WEAKER = "weaker than the one that setup would write"
OLD = "under its old policy"


class Fitting(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = grown.first_day()
        cls.addClassCleanup(cls.net.close)
        cls.people = Follower(cls.net, NAME=NAME)

    def findings(self, name, words=""):
        return [(row["state"], row["text"]) for row in findings_named(self.people.report(), name) if words in row["text"]]

    def shown(self, name=NAME):
        return json.loads(self.net.do("carol", f"secret show {name} --json", code=None, seconds=90).out)

    def edit_policy(self, name, script):
        self.net.export("carol")
        self.net["carol"].run(f"sed -i -E '{script}' exported/policies/{name}.yaml")
        return self.net.agree_to_plan("exported/network.yaml", ("carol", "alice", "bob"))[0]


@story
class Growth(Fitting):
    def step_1_the_first_policy_fits_the_first_day(self):
        net = self.net
        net.new_person("ci")
        net.new_workload("web-2")
        net.agree("add --writers shop/=ci --workloads web-2")
        net.put("shop/token", who="ci")
        self.assertEqual(self.findings("policy-weak"), [])
        self.assertIn("nothing to sign", net.do("alice", "add --fit shop/").out)

    @cures("policy-weak")
    def step_2_the_advice_fits_it_to_three_operators(self):
        grown.grow(self.net, grown.THREE_OPERATORS)
        [(state, text)] = self.findings("policy-weak")
        self.assertEqual(state, "warning", text)

        self.assertEqual(self.people.clear(WEAKER), [("alice", "enfilade add --fit shop/")])
        read = self.people.log[-1]
        self.assertRegex(read, r"stay under policy carol, .*: .*shop/db up to version 1")
        self.assertNotIn("More workloads", read)
        self.assertIn("nothing to sign", self.net.do("alice", "add --fit shop/").out)
        self.assertRegex(self.findings("secret-under-old-policy")[0][1], "has 2 versions under its old policy carol")
        self.assertEqual(self.findings("*", "Fit a policy to the network), rotate") + self.findings("*", "trial values"), [])
        self.assertEqual(self.net.opens("web-2").out, VALUE)

    def step_3_only_an_owners_put_moves_a_name(self):
        net = self.net
        for who, options in (("ci", ""), ("carol", "--policy carol")):
            done = net.put("shop/token", options, who)
            self.assertIn("under policy carol", done.out)
            self.assertIn("stays under the old policy carol", done.err)

        for who, name in (("bob", "shop/token"), ("carol", "shop/new"), ("ci", "shop/other"), ("ci", "shop/token")):
            self.assertIn("under policy shop.", net.put(name, who=who).out)
            self.assertTrue(net.can_open("web-2", name))
        self.assertEqual([stage["need"] for stage in self.shown("shop/new")["stages"]], [2])

    def step_4_a_later_workload_opens_the_older_versions_too(self):
        net = self.net
        net.new_workload("web-3")
        self.assertEqual(net.attempt("add --workloads web-3 --for shop/").code, 0)
        read = net.agree("add --workloads web-3 --for shop/", ["carol"])[0]
        self.assertRegex(read, "Older versions open for web-3 too, under the old policy carol: .*shop/db up to version 1")
        self.assertEqual((net.can_open("web-3", "shop/new"), net.can_open("web-3", NAME)), (True, True))

    def step_5_a_removal_reaches_the_old_policy(self):
        self.net.agree("remove web-2 --for shop/")
        self.assertEqual([self.net.can_open("web-2", name) for name in (NAME, "shop/new")], [False, False])

    def step_6_an_edit_by_hand_names_the_old_policy_and_a_halt_includes_it(self):
        net = self.net
        read = self.edit_policy("shop", "/^ *- web-1$/d")
        self.assertRegex(read, "The old policy carol still admits web-1 .*shop/db up to version 1")
        net.do("web-1", f"enroll {net.invitation}")
        net.agree("add --workloads web-1 --for shop/")

        self.assertIn("The policy carol is halted", net.do("c1", "halt policy/shop").out)
        net.agree_to_plan("--lift-halt policy/carol")
        self.assertEqual(net.put("shop/meanwhile", code=2).out, "", "a halt must not bring the old policy back")
        self.assertIn("is halted", net.attempt("add --fit shop/").err)
        net.agree_to_plan("--lift-halt policy/shop")

    @cures("policy-old-unused")
    def step_7_the_advice_ends_the_old_policy(self):
        self.people.secrets[NAME] = ("web-1", "a new value")
        self.people.follow("carol", self.people.advice("including the current value"))
        for name in (NAME, "shop/token"):
            self.people.placeholders |= {"NAME": name, "VERSION": str(self.shown(name)["version"])}
            self.people.follow("carol", self.people.advice("earlier or removed version"))
        self.assertEqual(self.people.clear(OLD), [("alice", "enfilade remove policy/carol")])
        self.assertEqual(self.findings("*", "alone"), [])

    def step_8_a_fourth_operator_is_a_note(self):
        grown.grow(self.net, grown.FOURTH_OPERATOR)
        self.assertEqual([state for state, _ in self.findings("policy-weak")], ["ok"])
        self.people.clear(WEAKER)
        self.assertIn("under policy shop-2.", self.net.put("shop/new").out)
        self.assertEqual([stage["need"] for stage in self.shown("shop/new")["stages"]], [1, 2])
        self.assertTrue(self.net.can_open("web-3", "shop/new"))

    def step_9_later_approvers_do_not_separate_the_policies(self):
        self.net.agree("add --approvers shop/=alice,bob,carol")
        self.net.new_workload("web-4")
        read = self.net.attempt("add --workloads web-4 --for shop/ --dry-run").out
        self.assertEqual({policy for _, _, _, policy in access_in(read)}, {"shop", "shop-2"})


@story
class Conditions(Fitting):
    def rules(self, name):
        self.net.export("carol")
        return self.net["carol"].run(f"cat exported/policies/{name}.yaml").out

    def approve(self, name, *approvers):
        opening = self.net["web-1"].start(f"enfilade secret get {name}")
        request = until(lambda: re.search(r"request (\w+) waits", opening.output()), 20, "the request waits")[1]
        for who in approvers:
            until(lambda who=who: request in self.net.do(who, "approve").out, 20, f"{who} sees the request")
            self.net.do(who, f"approve yes {request}")
        return opening.wait().out

    def step_1_a_rule_for_nodes_is_not_dropped(self):
        net = self.net
        net.agree("add --approvers shop/=alice,bob,carol")
        self.edit_policy("carol", r"s/^( *)- approvals:$/\1- quota: {count: 99, window_s: 60, per: device}\n&/; "
                                  r"s/^( *)need: 1$/&\n\1regions: [west]/")
        grown.grow(net, grown.THREE_OPERATORS | grown.FOURTH_OPERATOR)

        self.assertIn("has the key `regions`", net.attempt("add --fit shop/").err)
        [(_, text)] = self.findings("policy-weak")
        self.assertNotIn("enfilade add", text)

    def step_2_the_approvers_and_the_quota_are_kept(self):
        net = self.net
        self.edit_policy("carol", "/regions:$|- west$/d")
        self.assertIn("The quota counts twice", section(net.agree("add --fit shop/")[0], "What becomes weaker"))
        rules = self.rules("shop")
        self.assertEqual([rules.count(word) for word in ("- approvals:", "- quota:", "- web-1", "format: tpm2")], [1, 2, 2, 2])

        net.put("shop/new")
        self.assertEqual(self.approve("shop/new", "alice", "bob"), "value of shop/new")
        self.assertEqual(self.approve(NAME, "alice", "bob"), VALUE)

    def step_2b_both_policies_get_the_wait_and_then_a_new_workload(self):
        net = self.net
        net.agree("add --wait-for-approval shop/=90m")
        net.new_workload("web-2")
        net.agree("add --workloads web-2 --for shop/")
        for name in ("shop", "carol"):
            self.assertRegex(self.rules(name), r"(?s)(?=.*- web-2).*within_s: \W?5400")

    def step_3_an_approver_leaves_both_policies(self):
        self.net.agree("remove approver/alice --for shop/")
        self.assertEqual([name for name in ("shop", "carol") if "example.net/alice" in self.rules(name)], [])


@story
class Skipped(Fitting):
    """`add --for` and `plan --admit` leave an old policy alone, and lead to a command that edits it."""

    def add(self, workload):
        self.net.new_workload(workload)
        read = self.net.agree(f"add --workloads {workload} --for shop/")[0]
        self.assertEqual((self.net.can_open(workload, "shop/new"), self.net.can_open(workload, NAME)), (True, False))
        return read

    def follow(self, advice):
        self.net.agree(re.search(r"`enfilade (add --workloads [^`]+)`", advice)[1])

    def step_1_a_version_of_another_prefix_is_under_it(self):
        net = self.net
        grown.grow(net, grown.THREE_OPERATORS)
        net.agree("add --team mail/=carol --workloads web-1 --for mail/")
        net.put("mail/stray", "--policy carol")
        net.agree("add --fit shop/")
        net.put("shop/new")

        self.assertIn("web-2 cannot open what is still under the old policy carol", self.add("web-2"))
        net.put("mail/stray", "--policy mail --earlier keep")
        self.assertIn("under policy carol, which can be weaker than policy mail", net.do("carol", "secret rollback mail/stray 1").err)
        net.put("mail/stray", "--policy mail --earlier keep")
        net.do("carol", f"secret withdraw mail/stray --before {self.shown('mail/stray')['version']}")
        self.follow(net.opens("web-2").err)
        self.assertTrue(net.can_open("web-2", NAME))

    def step_2_it_is_halted(self):
        net = self.net
        self.assertIn("`enfilade halt policy/shop`", net.do("c1", "halt policy/carol", code=2).err)
        net.new_workload("soft", has_tpm=False)
        self.assertRegex(net.agree("add --workloads soft --weaker-evidence soft --for shop/")[0], "soft cannot open .*shop/db.*halt is lifted")
        self.follow(section(net.agree_to_plan("--lift-halt policy/carol")[0], "Warnings"))
        self.assertTrue(net.can_open("soft", NAME))
        net.agree("remove soft --for shop/")

    def step_3_it_asks_less_than_the_current_policy(self):
        self.edit_policy("shop", r"s/^( *)- evidence:$/\1- quota: {count: 99, window_s: 60, per: device}\n&/")
        self.follow(section(self.add("web-3"), "Warnings"))
        self.assertTrue(self.net.can_open("web-3", NAME))

    def step_4_a_new_kernel_is_admitted_only_under_the_current_policy(self):
        net = self.net
        net.update_kernel("web-3")
        self.assertFalse(net.can_open("web-3", "shop/new"))
        read = net.agree_to_plan("--admit web-3")[0]
        self.assertEqual((net.can_open("web-3", "shop/new"), net.can_open("web-3", NAME)), (True, False))
        self.follow(section(read, "Warnings"))
        self.assertTrue(net.can_open("web-3", NAME))

    def step_5_no_fit_lets_one_operator_read_alone(self):
        net = self.net
        self.assertIn("New values of shop/, mail/ cannot be put", net.agree("remove n1 n2 --force")[0])
        self.assertIn("it needs several operators", net.do("alice", "add --fit shop/", code=2).err)
        self.assertEqual(self.findings("*", "--fit"), [])


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
