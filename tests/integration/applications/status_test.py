#!/usr/bin/python3
# status_test: status, `secret show`, lint and a workload's errors say who can open a secret, and which step is missing.
"""Each class builds its own network, so run one at a time."""
import json
import re
import unittest

import machines
from applications import Applications, section
from finding_names import findings_named
from setup_page import ROW
from story import story
from world import until

ADVICE = "`enfilade add --workloads NAME --for mail/`"
NEVER = "only ever been refused"


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = Applications()
        cls.addClassCleanup(cls.net.close)

    def findings(self, *names, words=""):
        """Returns the state and text of the findings that have one of these names, and these words."""
        report = json.loads(self.net.do("alice", "network status --json", code=None).out)
        return [(row["state"], row["text"]) for row in findings_named(report, *names) if re.search(words, row["text"])]

    def await_no_refusal(self):
        """A node learns from its peers what they have granted."""
        until(lambda: not self.findings("workload-refused*", "workload-never-granted"), 30, "no refusal is reported")


@story
class Status(Case):
    def step_1_an_empty_policy_causes_no_warning(self):
        net = self.net
        warnings = section(net.agree("add --team mail/=carol --full")[0], "Warnings")
        self.assertIn("Policy mail", warnings)
        self.assertNotRegex(warnings, "without evidence|no workload can meet|nobody")

        remarks = json.loads(net.do("carol", "policy lint mail --json").out)["remarks"]
        self.assertEqual([row["code"] for row in remarks if row["topic"] in ("weakest", "factors")], ["no-workload"])

    def step_2_a_secret_without_a_workload_is_a_note(self):
        net = self.net
        self.assertIn(ADVICE, net.put("mail/smtp", "--policy mail").err)
        self.assertIn(ADVICE, net.do("carol", "secret show mail/smtp").out)
        self.assertEqual(self.findings("*", words="policy mail|mail/smtp"),
                         [("ok", f"the policy of mail/ admits no workload to mail/smtp; {ADVICE} adds one")])

        verdict = net.do("alice", "network status").out.splitlines()[-1]
        self.assertIn("No workload is admitted to 1 of 2 secrets.", verdict)
        self.assertNotIn("can be opened", verdict)

    def step_3_a_workload_that_has_only_been_refused_is_a_warning(self):
        net = self.net
        net.new_workload("mail-1")
        net.agree("add --workloads mail-1 --for mail/")
        self.assertEqual(self.findings("*", words="policy mail|mail/smtp"), [])
        self.assertIn("All 2 secrets can be opened", net.do("alice", "network status").out)

        self.assertFalse(net.can_open("mail-1", "shop/db"))
        [(state, text)] = self.findings("workload-never-granted")
        self.assertEqual(state, "warning")
        self.assertIn(f"(mail-1) has {NEVER} under policy carol", text)

    def step_4_one_that_opens_its_own_secret_may_try_others(self):
        self.assertTrue(self.net.can_open("mail-1", "mail/smtp"))
        self.assertFalse(self.net.can_open("mail-1", "shop/db"))
        self.await_no_refusal()

    def step_5_a_shared_policy_is_reported_until_the_old_version_is_withdrawn(self):
        net = self.net
        for policy, expected, words in (("carol", "warning", "mail/shared is under policy carol, which belongs to shop/*, so it opens for web-1"),
                                        ("mail", "ok", "shop/* and mail/* share policy carol, so web-1 can open")):
            net.put("mail/shared", f"--policy {policy} --earlier keep --allow-outage")
            [(state, text)] = self.findings("policy-shared", "secret-under-other-prefix")
            self.assertEqual(state, expected)
            self.assertIn(words, text)

        net.do("carol", "secret withdraw mail/shared --before 2")
        self.assertEqual(self.findings("policy-shared", "secret-under-other-prefix"), [])

    def step_6_a_workload_that_was_given_a_prefix_but_never_passes_is_a_warning(self):
        net = self.net
        net.agree("add --workloads web-1 --for mail/")
        net.learn_owners("web-1")
        net.update_kernel("web-1")
        self.assertFalse(net.can_open("web-1", "mail/smtp"))
        [(state, text)] = self.findings("workload-never-granted", words="under policy mail")
        self.assertEqual(state, "warning")
        self.assertRegex(text, r"\(web-1\).*evidence:tpm2.*plan --admit")


@story
class Workload(Case):
    def assert_asks_to_enrol(self, name):
        for command in (f"secret get {name}", f"run --env VALUE={name} -- true", f"list {name}"):
            done = self.net.do("web-1", command, code=None)
            self.assertNotEqual(done.code, 0)
            self.assertIn("`enfilade enroll` again", done.out + done.err, command)

    def step_1_its_error_names_the_step_for_a_new_or_longer_prefix(self):
        net = self.net
        net.agree("add --team mail/=carol")
        net.agree("add --team shop/eu/=alice")
        net.agree("add --workloads web-1 --for mail/,shop/eu/")
        net.put("mail/smtp", "--policy mail")
        net.put("shop/eu/db", who="alice")
        for name in ("mail/smtp", "shop/eu/db"):
            self.assert_asks_to_enrol(name)
        self.assertNotIn("enroll", net.opens("web-1", "shop/none").err)

        net.learn_owners("web-1")
        self.assertTrue(net.can_open("web-1", "mail/smtp") and net.can_open("web-1", "shop/eu/db"))

    def step_2_enroll_prints_a_line_with_the_present_measurements(self):
        net = self.net
        net.agree("remove web-1 --for shop/,shop/eu/,mail/")
        net.update_kernel("web-1")
        self.assertNotRegex(net.do("web-1", "enroll").out, ROW)

        invitation = net.do("alice", "invite").out.strip()
        self.assertRegex(net.do("web-1", f"enroll {invitation}").out, ROW)
        result = json.loads(net.do("web-1", f"enroll {invitation} --json").out)
        self.assertEqual((result["state"], result["changed"]), ("enrolled", False))
        self.assertIn(result["fingerprint"], net.messages["web-1"])

        net.agree("add --workloads web-1 --for shop/")
        self.assertTrue(net.can_open("web-1", "shop/db"))

    def step_3_enroll_updates_the_configuration_and_fails_without_its_tpm(self):
        net = self.net
        net["web-1"].run(r"""sed -i -E 's|(device: *)"?swtpm[^,}]*|\1"device:/nonexistent"|' /etc/enfilade/client.yaml; """
                         "grep -q nonexistent /etc/enfilade/client.yaml")
        net["web-1"].run("sed -i '/node: n1,/d' /etc/enfilade/client.yaml")
        done = net.do("web-1", f"enroll {net.do('alice', 'invite').out.strip()}", code=2)
        self.assertIn("cannot be checked", done.err)
        self.assertEqual(done.out, "")
        self.assertIn("node: n1,", net["web-1"].run("cat /etc/enfilade/client.yaml").out)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
