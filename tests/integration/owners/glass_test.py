#!/usr/bin/python3
# glass_test: Alice follows break-glass.md as an ordinary user, and the product says when the secret can no longer be opened.
import json
import re
import shlex
import unittest

import cases
import machines
from company import Company
from follower import Follower, cures
from setup_page import VALUE
from story import story
from world import until

SECRET, LAPTOP, SHORTAGE = "glass/root", "laptop-alice", "of its approvers can approve for"
SIGNERS = ("alice", "carol")


def as_user(command):
    return f"cd /home/alice; setpriv --reuid alice --regid alice --init-groups --reset-env sh -c {shlex.quote(command)}"


@story
class Glass(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = Company()
        cls.addClassCleanup(cls.net.close)
        cls.page = cases.Case(cls.net, "guides/break-glass")
        cls.people = Follower(cls.net)

    def command_of(self, step, machine=LAPTOP):
        return re.search(rf"# on {machine}\n(.*)", self.page.fill_in(self.page.steps[step].blocks[0][1], {}))[1]

    def open_as_page_says(self, step):
        job = self.net[LAPTOP].start(as_user(self.command_of(step)))
        self.page.follow(5, ID=self.net.find_request(job, "bob"))
        return job.wait().out

    def shown(self):
        return self.net.do("carol", f"secret show {SECRET}", code=None, seconds=90).out

    def step_1_an_ordinary_user_sets_it_up_and_rehearses(self):
        net = self.net
        laptop = net.add(LAPTOP, 201)
        laptop.run("useradd --create-home alice; echo 'alice ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/alice; "
                   f"echo 127.0.0.1 {LAPTOP} >>/etc/hosts")
        net.notice(net.add("erin", 160).run(self.command_of(1, "erin")))
        net.enroll(laptop, as_user(self.command_of(1)))
        self.page.follow(2)
        net.finish_enrolling()
        self.page.follow(3, stdin=VALUE.encode())

        self.assertEqual(self.open_as_page_says(4), VALUE)
        self.assertRegex(self.open_as_page_says(6), r"^\w{16,}$")
        self.assertEqual(len(self.page.steps), 6)
        self.assertIn("Run this as root", laptop.run(as_user(self.command_of(4).removeprefix("sudo ")), code=2).err)

    def step_2_a_rehearsal_finds_that_the_tpm_check_refuses_the_laptop(self):
        self.net.update_kernel(LAPTOP)
        self.assertIn("the evidence does not meet the policy", self.net[LAPTOP].run(as_user(self.command_of(6)), code=3).err)
        self.net.do("carol", f"plan --admit {LAPTOP}", seconds=90)
        self.net.sign(*SIGNERS)

    def step_3_a_laptop_with_a_name_enrols_its_tpm(self):
        laptop = self.net.add("laptop-erin", 202)
        self.net.enroll(laptop, f"enfilade enroll {self.net.do('alice', 'invite').out.strip()} --name laptop-erin")
        self.assertIn("with a TPM", self.net.agree("add --workloads laptop-erin --for glass/ --approvers glass/=erin:laptop-erin"))

    def step_4_one_approver_is_spare(self):
        self.assertNotIn("closed", self.net.do("c1", "revoke --approver erin").err)
        self.net.await_agreement("alice")
        self.assertEqual(self.net.states_of("*", SHORTAGE), [])
        self.assertEqual(self.net.approved(LAPTOP, SECRET, "bob", "carol"), VALUE)

    def step_5_too_few_approvers_are_an_outage(self):
        net = self.net
        said = net.do("c1", "revoke --approver bob").err
        net.await_agreement("alice")
        self.assertEqual(net.opens(LAPTOP, SECRET).code, 3)
        with self.subTest("revoke names the secrets"):
            self.assertCountEqual(re.findall(r"(\S+) is now closed for (.*)", said), [(SECRET, LAPTOP), ("glass/rehearsal", LAPTOP)])
        with self.subTest("another laptop still has enough approvers"):
            self.assertEqual(net.states_of("approvers-too-few", f"needs 2 approvals, but only 1 {SHORTAGE} {LAPTOP}\\."), ["outage"])
            self.assertRegex(self.shown(), f"But policy .* {SHORTAGE} {LAPTOP}\\.")
            self.assertNotIn("No workload can open it", self.shown())
            self.assertEqual(net.approved("laptop-erin", SECRET, "alice", "carol"), VALUE)

    @cures("workload-person-left")
    def step_6_the_laptop_of_a_leaver_is_a_warning(self):
        net, finding = self.net, "laptop-erin can still ask"
        net.agree("remove erin")
        with self.subTest("the person has left"):
            self.assertEqual(net.states_of("workload-person-left", finding), ["warning"])

        read = net.agree("remove approver/erin")
        with self.subTest("the policy has forgotten the person"):
            self.assertIn("laptop-erin, which is linked to erin, can still ask", read)
            self.people.clear(finding)
            self.assertIn("revoked", net.opens("laptop-erin", SECRET).err)

    @cures("approvers-too-few")
    def step_7_without_any_requester_the_secrets_are_closed_until_the_advice_is_followed(self):
        net = self.net
        with self.subTest("status"):
            self.assertEqual({row["name"] for row in net.status()["secrets"] if row["lacks"]}, {SECRET, "glass/rehearsal"})
            self.assertIn("2 of 3 secrets cannot be opened", net.do("alice", "network status", code=4).out)
        with self.subTest("secret show"):
            self.assertIn("No workload can open it now", self.shown())
            self.assertIn(LAPTOP, json.loads(net.do("carol", f"secret show {SECRET} --json", code=None).out)["too_few_approvers"])

        net.new_person("dave")
        net.agree("add --auditors dave")
        self.people.placeholders["NAME"] = "dave"
        self.people.clear(SHORTAGE)
        self.assertEqual(net.approved(LAPTOP, SECRET, "carol", "dave"), VALUE)
        self.assertNotEqual(net.status()["state"], "outage")

    def step_8_a_request_that_expires_counts_the_approval_that_it_had(self):
        job = self.net[LAPTOP].start(f"enfilade secret get {SECRET}")
        self.net.do("carol", f"approve yes {self.net.find_request(job, 'carol')}")
        until(lambda: "1 of 2" in job.output(), 20, "the workload has the approval")
        self.net.pass_time(16 * 60)
        self.assertRegex(job.wait(code=3, seconds=60).err, r"had 1 of 2 \(\S*carol\) when the time ran out")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
