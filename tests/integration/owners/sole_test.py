#!/usr/bin/python3
# sole_test: a prefix has one owner, and people do only what status and the descriptions say.
"""Each test builds its own network, so run one at a time: `sole_test.py Sole.test_lost_key`."""
import re
import unittest

import machines
from company import Company, section
from follower import Follower, cures
from setup_page import VALUE

STOPS, AFTERWARDS, WHY = "What will stop working", "What to do afterwards", "Why owners must sign"
SOLE, REMAINING = "only one owner", ("alice", "bob")


class Sole(unittest.TestCase):
    def setUp(self):
        self.net = Company()
        self.people = Follower(self.net)

    def add_mail(self):
        self.net.new_workload("mail-1")
        read = self.net.agree("add --team mail/=carol --workloads mail-1 --for mail/")
        self.net.put("mail/smtp")
        self.people.secrets["mail/smtp"] = ("mail-1", VALUE)
        return read

    def describe(self, command):
        return self.net.do("alice", f"{command} --dry-run", stdin=self.net.typed_for(f"enfilade {command}"), seconds=90).out

    def assert_survives_an_update(self, *signers):
        self.net.update_kernel("mail-1")
        self.assertEqual(self.net.opens("mail-1", "mail/smtp").code, 3)
        self.net.do("alice", "plan --admit mail-1", seconds=90)
        self.net.sign(*signers)
        self.assertEqual(self.net.opens("mail-1", "mail/smtp").out, VALUE)

    @cures("prefix-single-owner")
    def test_second_owner(self):
        net, people = self.net, self.people
        self.assertEqual(net.states_of("prefix-single-owner"), [])
        with self.subTest("the description says which of two owners must sign"):
            read = self.describe("add --team pay/=carol,bob")
            self.assertNotIn("the only owner", read)
            self.assertRegex(section(read, WHY), r"bob must sign, because that key will identify pay/\*")
            self.assertRegex(section(self.describe("add --team shop/=alice"), WHY), r"present owners of shop/\* must agree")

        read = self.add_mail()
        with self.subTest("the description and status name a sole owner"):
            self.assertIn("carol is the only owner of mail/*", read)
            self.assertIn("An owner of mail/* must agree to the rules of policy mail", section(read, WHY))
            self.assertEqual(net.states_of("prefix-single-owner", rf"{SOLE}: mail/\* \(carol\)\."), ["ok"])

        with self.subTest("the replacement begins with the step that avoids the loss"):
            net.new_person("dave")
            read = self.describe("add --replace carol=dave")
            self.assertEqual(read.split("\n\n")[1].splitlines()[0], STOPS)
            self.assertNotIn("shop/", section(read, STOPS))
            people.follow("alice", section(read, STOPS))

            self.assertNotIn(STOPS, net.agree("add --replace carol=dave", REMAINING))
            net["carol"].power_off()
            net.do("mail-1", "enroll")
            self.assert_survives_an_update("alice", "dave")

        with self.subTest("status leads to a second owner"):
            people.administrators, people.placeholders["NAME"] = REMAINING, "bob"
            people.clear(SOLE)
            net.put("mail/smtp", "bob")

    def test_lost_key(self):
        net, people = self.net, self.people
        self.add_mail()
        net["carol"].power_off()
        net.new_person("carol", "new-laptop")
        net.machines["carol"] = net.machines.pop("new-laptop")
        read = net.agree("add --replace carol=carol", (*REMAINING, "carol"))
        with self.subTest("the step that avoids the loss needs another name"):
            self.assertIn("`enfilade add --team mail/=NAME`", section(read, STOPS))

        people.placeholders["NAME"] = "mail/smtp"
        people.places["each existing workload"] = people.places["enrolment of mail-1"] = ["mail-1"]
        for line in section(read, AFTERWARDS).splitlines():
            if "mail/" in line:
                people.follow("alice", line)
                self.assertEqual(net.opens("mail-1", "mail/smtp").out, VALUE, line)
        self.assertEqual(people.steps[0], ("carol", "enfilade secret put mail/smtp"))
        self.assert_survives_an_update("alice", "carol")

    def test_lost_approver(self):
        """Carol's old key still identifies the team of shop/, but nobody can sign the policy of glass/ with it."""
        net, people = self.net, self.people
        net.new_workload("laptop-alice")
        net.agree("add --team glass/=carol --approvers glass/=alice:laptop-alice,bob,carol --workloads laptop-alice --for glass/")
        net.put("glass/root")
        net["carol"].power_off()
        net.new_person("dave")
        net.agree("add --replace carol=dave --in-policies keep", (*REMAINING, "dave"))
        people.administrators, people.owner = (*REMAINING, "dave"), "dave"

        finding = "policy glass has the approver carol"
        with self.subTest("status states the cost of a revocation"):
            self.assertRegex(people.advice(finding), r"revoke --approver .* closes the secrets of policy glass for laptop-alice permanently")

        people.placeholders |= {"SUCCESSOR": "dave", "DIR": "former", "FILE": "$(grep -lx 'policy: glass' former/*.note)"}
        net.put("glass/root", "dave")
        net.do("laptop-alice", "enroll")
        steps = people.clear(finding)
        self.assertEqual([command for _, command in steps if re.search("revoke|--replace", command)], [])
        self.assertEqual(net.approved("laptop-alice", "glass/root", "bob", "dave"), VALUE)
        self.assertEqual(net.states_of("*", "cannot be opened|can approve for"), ["ok"], "the former value is withdrawn")
        self.assertEqual(net.states_of("*", "secret rm"), [], "that would remove the new value")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
