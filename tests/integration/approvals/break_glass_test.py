#!/usr/bin/python3
# break_glass_test: setup.md's three people give a prefix approvers, and then change the approvers and workloads of its policy without a file.
import json
import re
import unittest

import cases
import hardware_keys
import machines
import setup_page
from finding_names import findings_named
from story import story
from world import until

SECRET, VALUE = "glass/root", "root password"
SIGNERS = ("alice", "carol")


def one_line(text):
    return " ".join(text.split())


def section(described, heading):
    return one_line(re.search(rf"(?ms)^{heading}\b.*?\n(?=\S|\Z)", described)[0])


class WithApprovers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = hardware_keys.Fido2Network()
        cls.answered = set()
        cls.addClassCleanup(cls.net.close)

    def refusal(self, command, code=2, who="alice"):
        return self.net.do(who, command, code=code, stdin=self.net.typed_for(f"enfilade {command}"), seconds=90).err

    def connect(self, name, number):
        self.net.add(name, number)
        self.net.do(name, f"connect {self.net.invitation} --name {name}")

    def ask(self, workload, secret=SECRET):
        """Returns the waiting command and its request."""
        job = self.net[workload].start(f"enfilade secret get {secret}")
        return job, self.find_request(job)

    def find_request(self, job):
        def listed():
            self.assertFalse(job.has_ended(), job.output())
            return set(re.findall(r"(?m)^request (\w+)", self.net.do("carol", "approve").out)) - self.answered
        [request] = until(listed, 20, "the request waits")
        self.answered.add(request)
        return request

    def approve(self, request, *people, code=0):
        for name in people:
            self.net.do(name, f"approve yes {request}", code=code)

    def policy(self, name):
        self.net.export("alice")
        return self.net["alice"].run(f"cat exported/policies/{name}.yaml").out

    def approvers(self, policy):
        return re.findall(r"key: \"?example\.net/(\w+)\+", self.policy(policy))


@story
class BreakGlass(WithApprovers):
    def step_1_a_laptop_without_a_tpm_gets_a_secret_that_needs_two_other_people(self):
        laptop = self.net.add("laptop-alice", 201)
        self.net.enroll(laptop, f"env -u ENFILADE_TCTI enfilade enroll {self.net.invitation} --name laptop-alice")
        described = self.net.each(SIGNERS, "add --team glass/=carol --approvers glass/=alice:laptop-alice,bob,carol --workloads laptop-alice "
                                           "--for glass/ --weaker-evidence laptop-alice")
        self.assertIn("laptop-alice", section(described, "What changes").split("without a TPM")[1])
        self.assertNotIn("links no approver", described)
        self.net.finish_enrolling()
        self.net.do("carol", f"secret put {SECRET} --policy glass", stdin=VALUE.encode())

        opening, request = self.ask("laptop-alice")
        self.approve(request, "alice", code=3)
        self.approve(request, "bob", "carol")
        self.assertEqual(opening.wait().out, VALUE)
        self.assertEqual(self.net.opens().out, setup_page.VALUE, "the shop's secret needs no approval")

    def step_2_only_people_of_the_root_and_enrolled_workloads_can_be_named(self):
        self.connect("dave", 160)
        self.assertIn("no person dave", self.refusal("add --approvers glass/=dave"))
        self.assertIn("no person n2", self.refusal("add --approvers glass/=n2"))
        self.assertIn("no workload laptop-bob", self.refusal("add --approvers glass/=bob:laptop-bob"))
        self.assertIn("no policy that is in force", self.refusal("add --approvers none/=bob"))
        for text in ("glass/", "glass=bob", "glass/=bob:", "glass/=bob,,carol"):
            self.assertIn("give PREFIX=NAME[:WORKLOAD]", self.refusal(f"add --approvers {text}"))

    def step_3_every_request_must_be_able_to_get_its_approvals(self):
        for command, requester in (("add --approvers shop/=alice:web-1,bob", "web-1"), ("add --approvers shop/=bob", "any workload"),
                                   ("add --approvers glass/=bob:laptop-alice", "laptop-alice"), ("remove approver/bob", "laptop-alice"),
                                   ("add --replace approver/bob=carol", "laptop-alice")):
            self.assertIn(f"needs 2 approvals, but only 1 of its approvers could approve a request of {requester}", self.refusal(command))

    def step_4_signers_may_type_the_names_in_any_order(self):
        lines = self.net.typed_for("enfilade add dave")
        described = self.net.do("alice", "add --auditors dave --approvers glass/=dave:web-1,dave:laptop-alice,alice", stdin=lines).out
        self.assertIn("now accepts a key of dave for approvals", section(described, "What becomes weaker"))
        said = self.net.do("carol", "add --approvers policy/glass=alice,dave:laptop-alice --approvers glass/=dave:web-1 --auditors dave",
                           stdin=lines, seconds=90).out
        self.assertRegex(said, setup_page.APPLIED)
        self.net.await_agreement("carol")

        self.net.each(SIGNERS, "remove approver/dave")
        self.assertEqual(self.approvers("glass"), ["alice", "bob", "carol"])

    def step_5_the_policy_can_become_empty_and_gain_a_workload_with_its_tpm_check(self):
        self.net.each(SIGNERS, "remove laptop-alice --for glass/")
        self.assertEqual(self.net.opens("laptop-alice", SECRET).code, 3)

        described = one_line(self.net.each(SIGNERS, "add --workloads web-1 --for glass/ --approvers glass/=dave"))
        self.assertIn("links no approver to web-1", described)
        self.assertNotIn("without checking a TPM", described)
        self.net.do("web-1", "enroll")
        opening, request = self.ask("web-1")
        self.approve(request, "alice", "dave")
        self.assertEqual(opening.wait().out, VALUE)

    def step_6_a_policy_with_workloads_keeps_its_tpm_checks_when_it_gets_approvers(self):
        described = one_line(self.net.each(SIGNERS, "add --approvers shop/=carol,bob,alice"))
        self.assertIn("web-1 must now wait for people to approve each request under policy carol, which protects shop/", described)
        self.net["web-1"].run(f"tpm2_pcrextend --tcti $ENFILADE_TCTI 7:sha256={'11' * 32}")
        refused = self.net.opens()
        self.assertEqual(refused.code, 3)
        self.assertIn("the evidence does not meet the policy", refused.err)

    def step_7_new_pcr_values_and_further_workloads_also_need_the_approvals(self):
        self.net.do("carol", "plan --admit web-1", seconds=90)
        self.net.sign(*SIGNERS)
        self.net.add_second_workload()
        for workload in ("web-1", "web-2"):
            opening, request = self.ask(workload, setup_page.NAME)
            self.approve(request, "bob", "carol")
            self.assertEqual(opening.wait().out, setup_page.VALUE)


@story
class Successors(WithApprovers):
    def warnings(self):
        report = json.loads(self.net.do("alice", "network status --json", code=None, seconds=90).out)
        found = findings_named(report, "approver-left", "policy-key-removed")
        self.assertLessEqual({finding["state"] for finding in found}, {"warning"})
        return {finding["text"].split()[1]: finding["text"] for finding in found}

    def step_1_policy_new_takes_names_and_keeps_the_tpm_check(self):
        self.connect("erin", 161)
        erin = re.search(r"key: ([^\s,}]+)", self.net.rows["erin", "key"])[1]
        self.net.export("carol")
        new = "policy new --defaults --name backups --approvals 2"
        self.assertIn("no person erin", self.refusal(f"{new} --approvers alice,erin", who="carol"))
        self.assertNotIn("tpm2", self.net.do("carol", f"{new} --approvers alice,bob --workloads web-1 --evidence none").out)
        self.assertRegex(self.net.do("carol", f"{new} --approvers alice,bob --workloads 'web-*'").out,
                         r'\["web-1"\]\}\s+- evidence: .*\s+- approvals')
        self.assertIn("no policy has evidence for db-1", self.refusal(f"{new} --approvers alice,bob --workloads 'web-*,db-1'", who="carol"))

        self.net.do("carol", f"{new} --approvers alice,bob,{erin} --out exported/policies/backups.yaml")
        self.assertNotIn("without evidence", self.net.do("carol", "plan exported/network.yaml --sign", seconds=90).out)
        self.net.sign("alice")
        self.assertEqual(self.approvers("backups"), ["alice", "bob", "erin"])
        self.assertEqual(*(set(re.findall(r"\b[0-9a-f]{64}\b", self.policy(name))) for name in ("backups", "carol")))

    def step_1a_the_guides_edit_for_standing_approvals_fits_an_exported_policy(self):
        [edit] = re.findall(r"(?m)^sed -i .*standing.*$", (cases.MANUAL / "guides/approvals.md").read_text())
        self.net.export("alice")
        self.net["alice"].run(edit.replace("current/", "exported/"))
        self.assertIn("standing", self.net.do("alice", "plan exported/network.yaml --dry-run").out)

    def step_2_a_list_with_a_space_and_owners_in_another_order_are_explained(self):
        self.assertIn("without spaces", self.refusal("add --admins alice, bob"))
        self.connect("ivan", 162)
        lines = self.net.typed_for("enfilade add ivan")
        self.net.do("alice", "add --team pay/=ivan,alice --approvers pay/=bob,carol,ivan", stdin=lines)
        refused = self.net.do("bob", "add --team pay/=alice,ivan --approvers pay/=bob,carol,ivan", stdin=lines, code=5).err
        self.assertIn("The order matters", refused)
        self.assertNotIn("Only in", refused)
        self.net.each(("bob", "ivan"), f"add {re.search(r'give (--team [^.]*)', refused)[1]} --approvers pay/=bob,carol,ivan")
        self.net.each(SIGNERS, "remove member/pay/alice")

        self.net.each(SIGNERS, "add --team glass/=carol --approvers glass/=alice,bob,carol --workloads web-1 --for glass/")
        self.net.do("carol", f"secret put {SECRET} --policy glass", stdin=VALUE.encode())
        self.net.do("web-1", "enroll")
        self.assertEqual(self.warnings(), {}, "an approver who never had a role was not removed")

    def step_3_replacing_a_person_needs_no_other_team_and_warns_once_for_each_policy(self):
        self.connect("dave", 160)
        described = one_line(self.net.each(("alice", "dave", "carol"), "add --replace bob=dave --in-policies keep"))
        self.assertCountEqual(re.findall(r"Policy (\w+) still trusts the key of bob", described), ["backups", "glass", "ivan"])
        self.assertIn("`enfilade add --replace approver/bob=SUCCESSOR --for policy/glass`", described)

        warnings = self.warnings()
        self.assertCountEqual(warnings, ["backups", "glass", "ivan"])
        self.assertIn("enfilade revoke --approver", warnings["glass"])

    def step_4_a_team_replaces_its_approver_without_another_team(self):
        with cases.whole(self.net, "leaving/approver") as case:
            case.follow(1, 2)
        self.assertCountEqual(self.warnings(), ["backups", "ivan"])
        self.assertIn("is revoked", self.warnings()["ivan"])

        opening, request = self.ask("web-1")
        self.assertNotEqual(self.net.do("bob", f"approve yes {request}", code=None).code, 0)
        self.approve(request, "dave", "alice")
        self.assertEqual(opening.wait().out, VALUE)

        cure = re.search(r"`enfilade (add [^`]*)`", self.warnings()["ivan"])[1]
        self.net.each((*SIGNERS, "ivan"), cure.replace("SUCCESSOR", "dave"))

    def step_5_an_approver_is_removed_without_lowering_the_count(self):
        self.net.each(SIGNERS, re.search(r"`enfilade (remove [^`]*)`", self.warnings()["backups"])[1])
        self.assertEqual((self.warnings(), self.approvers("backups")), ({}, ["alice", "erin"]))
        self.assertRegex(self.policy("backups"), r"count: \"?2")
        self.assertIn("needs 2 approvals", self.refusal("remove approver/erin"))
        self.assertIn("no policy in force has an approver bob", self.refusal("remove approver/bob"))

    def step_6_a_new_key_takes_the_old_ones_place_and_only_the_old_one_is_revoked(self):
        self.net.add("dave-2", 163)
        self.net.do("dave-2", f"connect {self.net.invitation} --name dave")
        self.net.each((*SIGNERS, "dave-2"), "add --replace dave=dave --in-policies keep")
        self.assertIn("it lists another key", self.refusal("add --approvers glass/=dave"))
        cure = re.search(r"`enfilade (add [^`]*)`", self.warnings()["glass"])[1]
        self.assertEqual(cure, "add --replace approver/dave=dave --for policy/glass")
        self.net.each(SIGNERS, cure)

        self.net.do("c1", re.search(r"`enfilade (revoke [^`]*)`", self.warnings()["ivan"])[1])
        self.net.await_agreement("alice")
        self.assertIn("is revoked", self.warnings()["ivan"])
        opening, request = self.ask("web-1")
        self.approve(request, "dave-2", "alice")
        self.assertEqual(opening.wait().out, VALUE)

    def step_7_a_sole_owner_can_be_replaced_by_another_approver(self):
        self.net.each(("alice", "carol"), "add --replace ivan=carol")
        warnings = self.warnings()
        self.assertIn("`enfilade remove policy/ivan`", warnings["ivan"])
        self.assertEqual(self.approvers("ivan-2"), ["dave", "carol", "ivan"])


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
