#!/usr/bin/python3
# second_test: the three people of setup.md add further applications, and only each one's own workloads open its secrets.
"""Each class builds its own network, so run one at a time: `second_test.py SameOwner`."""
import json
import unittest

import machines
from applications import Applications, access_in, section
from story import story

APPROVAL = (r"s/^( +)all:$/&\n\1  - approvals: {count: 1, of: people, text: Opens the backup, within_s: 60}/; "
            "$aapprovers: [{name: people, people: [{key: KEY}]}]")


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = Applications()
        cls.addClassCleanup(cls.net.close)

    def assert_refused(self, command, *words):
        done = self.net.attempt(command)
        self.assertEqual(done.code, 2, done.out + done.err)
        for word in words:
            self.assertIn(word, done.err)
        self.assertEqual(json.loads(self.net.do("alice", "change list --json").out)["changes"], [])


@story
class SameOwner(Case):
    def step_1_the_shops_workload_does_not_open_the_mail(self):
        net = self.net
        read = net.agree("add --team mail/=carol")
        net.put("mail/smtp")
        net.learn_owners("web-1")
        self.assertFalse(net.can_open("web-1", "mail/smtp"))
        self.assertIn("No workload can open mail/ (policy mail)", read[0])
        self.assertIn("nothing to sign", net.attempt("add --team mail/=carol", "bob").out)

    def step_2_no_enrolment_satisfies_the_empty_policy(self):
        net = self.net
        for name in ("nobody", "nobody-else"):
            net.new_workload(name)
        net.agree("add --workloads nobody,nobody-else --for shop/")
        for name in ("nobody", "nobody-else"):
            self.assertEqual((net.can_open(name, "shop/db"), net.can_open(name, "mail/smtp")), (True, False))

    def step_3_each_prefix_gets_its_own_workloads(self):
        net = self.net
        net.new_workload("mail-1")
        self.assertEqual(access_in(net.agree("add --workloads mail-1 --for mail/")[1]), {("mail-1", True, "mail/", "mail")})
        net.put("shop/key")
        opened = {(workload, name) for workload in ("web-1", "mail-1", "nobody") for name in ("shop/key", "mail/smtp")
                  if net.can_open(workload, name)}
        self.assertEqual(opened, {("web-1", "shop/key"), ("nobody", "shop/key"), ("mail-1", "mail/smtp")})

    def step_4_a_stored_version_makes_a_policy_protect_another_prefix(self):
        net = self.net
        net.put("mail/shared", "--policy carol")
        net.new_workload("web-2")
        for force in ("", " --force"):
            self.assert_refused("add --workloads web-2 --for shop/" + force, "web-2 could also open secrets of mail/* under policy carol")
        self.assertEqual(access_in(net.agree("add --workloads web-2 --for policy/carol")[0]),
                         {("web-2", True, "shop/", "carol"), ("web-2", True, "mail/", "carol")})

    def step_5_a_removal_waits_for_earlier_and_removed_versions(self):
        net = self.net
        net.agree("add --workloads web-2 --for mail/")
        words = ("web-2 could still open mail/shared under policy carol, up to version 1", "enfilade secret withdraw")
        self.assert_refused("remove web-2 --for mail/", *words)
        net.do("carol", "secret rm mail/shared --yes")
        self.assert_refused("remove web-2 --for mail/", *words)
        net.do("carol", "secret restore mail/shared")
        net.put("mail/shared", "--policy mail --earlier keep --allow-outage")
        self.assert_refused("remove web-2 --for mail/", *words)

        net.do("carol", "secret withdraw mail/shared --before 2")
        net.put("mail/smtp")
        self.assertEqual(access_in(net.agree("remove web-2 --for mail/")[1]), {("web-2", False, "mail/", "mail")})
        net.do("carol", "secret restore mail/shared", code=None)
        for name in ("mail/smtp", "mail/smtp --version 1", "mail/shared", "mail/shared --version 1"):
            self.assertNotEqual(net.opens("web-2", name).code, 0, name)
        self.assertEqual((net.can_open("web-2", "shop/db"), net.opens("mail-1", "mail/smtp --version 1").code), (True, 0))

    def step_5_the_shops_team_does_not_need_the_owner_of_the_mail(self):
        self.net.agree("remove nobody --for shop/", ("alice", "bob"))
        self.assertEqual([self.net.can_open(name, "shop/db") for name in ("nobody", "nobody-else")], [False, True])

    def step_6_a_file_without_comments_changes_nothing(self):
        net = self.net
        net.export("alice")
        self.assertIn("{name: mail-1, for: [mail/]}", net["alice"].run("cat exported/network.yaml").out)
        net["alice"].run("grep -q '^# Policy mail serves' exported/policies/mail.yaml; sed -i '/^#/d' exported/policies/*.yaml")
        net.do("alice", "plan --check exported/network.yaml")

        net["alice"].run(r"sed -i 's|mail-1, for: \[mail/|&, shop/|' exported/network.yaml")
        said = net.do("alice", "plan --check exported/network.yaml", code=None).err
        self.assertIn("`enfilade add --workloads mail-1 --for shop/` does both", said)

    def step_7_a_longer_prefix_closes_secrets_only_with_force(self):
        net = self.net
        net.put("shop/eu/db")
        net.new_person("ivan")
        self.assert_refused("add --team shop/eu/=ivan", "stored secrets would close")
        read = net.agree("add --team shop/eu/=ivan --force", ("alice", "bob", "ivan"))
        self.assertIn(("web-1", False, "shop/eu/", "carol"), access_in(read[0]))

    def step_8_a_successor_gets_the_workloads_of_that_prefix_alone(self):
        net = self.net
        net.agree("add --workloads web-2 --for shop/eu/", ("alice", "bob", "ivan"))
        net.agree("add --team pay/=bob --workloads mail-1 --for pay/", ("alice", "bob"))
        net.agree("add --replace ivan=bob", ("alice", "bob"))
        net.put("shop/eu/db", who="bob")
        net.learn_owners("web-2", "mail-1")
        self.assertEqual((net.can_open("web-2", "shop/eu/db"), net.can_open("mail-1", "shop/eu/db")), (True, False))


@story
class FurtherPolicy(Case):
    def step_1_a_policy_with_an_approval_does_not_end_add(self):
        net = self.net
        key = net.rows["bob", "key"].split("key: ")[1].rstrip("}")
        net.copy_policy("carol", "backups", APPROVAL.replace("KEY", key))
        net.put("shop/backup", "--policy backups")
        net.new_workload("web-2")
        self.assertEqual(access_in(net.agree("add --workloads web-2 --for shop/")[0]), {("web-2", True, "shop/", "carol")})
        self.assertEqual((net.can_open("web-2", "shop/db"), net.can_open("web-2", "shop/backup")), (True, False))

    def step_2_the_further_policy_is_named_and_keeps_its_approval(self):
        net = self.net
        net.agree("add --workloads web-2 --for policy/backups")
        self.assertIn("approv", net.opens("web-2", "shop/backup --wait-for-approval 0").err)
        self.assert_refused("add --workloads web-2 --for policy/none", "no such policy")
        net.agree("remove web-2 --for shop/")
        self.assertIn("does not name the workload", net.opens("web-2", "shop/backup --wait-for-approval 0").err)
        self.assertFalse(net.can_open("web-2", "shop/db"))

    def step_3_a_pattern_gives_no_prefix_unnoticed(self):
        net = self.net
        net.agree("add --team pay/=bob", ("alice", "bob"))
        net.export("alice")
        net["alice"].run("""sed -i 's/- web-1$/- "web-*"/' exported/policies/carol.yaml""")
        net.agree_to_plan("exported/network.yaml")
        self.assert_refused("remove web-1 --for shop/,policy/backups", "the policy of shop/ would still admit web-1")

        net.new_workload("web-3")
        self.assert_refused("add --workloads web-3 --for pay/", "web-3 could also open secrets of shop/* under policy carol")
        net.agree("add --workloads web-3 --for pay/,shop/")


@story
class Enrolled(Case):
    def step_1_an_updated_workload_gets_a_prefix_without_a_line(self):
        net = self.net
        net.update_kernel("web-1")
        self.assertFalse(net.can_open("web-1", "shop/db"))
        net.agree_to_plan("--admit web-1")

        read = net.agree("add --team pay/=bob --workloads web-1 --for pay/")
        self.assertIn("accepts web-1 with the PCR values that the policy of shop/ has for it.", read[-1])
        self.assertIn("run `enfilade enroll`", section(read[-1], "What to do afterwards"))
        net.put("pay/card", who="bob")
        self.assertIn("enfilade enroll", net.opens("web-1", "pay/card").err)
        net.learn_owners("web-1")
        self.assertTrue(net.can_open("web-1", "pay/card"))

    def step_2_its_old_line_does_not_pin_the_old_kernel(self):
        net = self.net
        net.agree("add --team mail/=carol")
        net.put("mail/smtp")
        net.messages["web-1"] = net.rows["web-1", "fingerprint"] + "\n"
        read = net.agree("add --workloads web-1 --for mail/")
        self.assertIn("run `enfilade enroll`", section(read[-1], "What to do afterwards"))
        net.learn_owners("web-1")
        self.assertTrue(net.can_open("web-1", "mail/smtp"))

    def step_3_the_signers_choose_between_different_sources(self):
        net = self.net
        net.agree("remove web-1 --for mail/")
        net.update_kernel("web-1")
        self.assertFalse(net.can_open("web-1", "shop/db"))
        net.agree_to_plan("--admit web-1")  # it leaves pay/, which would need Bob

        self.assert_refused("add --workloads web-1 --for mail/", "different PCR values for web-1", "--workloads web-1=")
        self.assert_refused("add --workloads web-1=mail --for mail/", "no signed policy mail names web-1")
        net.agree("add --workloads web-1=carol --for mail/")
        self.assertTrue(net.can_open("web-1", "mail/smtp"))
        net.update_kernel("web-1")
        self.assertFalse(net.can_open("web-1", "mail/smtp"))

    def step_4_without_a_source_its_tpm_check_is_not_dropped(self):
        net = self.net
        net.agree("remove web-1 --for mail/,pay/,shop/")
        net.agree("add --team logs/=carol")
        self.assert_refused("add --workloads web-1 --for logs/", "no signed policy names it with PCR values", "enfilade enroll INVITATION")

        net.do("web-1", f"enroll {net.do('alice', 'invite').out.strip()}")
        net.agree("add --workloads web-1 --for shop/")
        self.assertTrue(net.can_open("web-1", "shop/db"))


@story
class Weaker(Case):
    def step_1_a_machine_without_a_tpm_needs_the_signers_choice(self):
        net = self.net
        net.new_workload("laptop-1", has_tpm=False)
        self.assert_refused("add --workloads laptop-1 --for shop/", "--weaker-evidence laptop-1")
        read = net.agree("add --workloads laptop-1 --for shop/ --weaker-evidence laptop-1")
        self.assertIn("admits laptop-1 without checking a TPM", section(read[1], "What becomes weaker"))
        self.assertTrue(net.can_open("laptop-1", "shop/db"))

    def step_2_that_sets_no_example_for_the_next_one(self):
        net = self.net
        net.new_workload("laptop-2", has_tpm=False)
        self.assert_refused("add --workloads laptop-2 --for shop/", "--weaker-evidence laptop-2")
        net.new_workload("web-2", options="--pcrs 7")
        self.assert_refused("add --workloads web-2 --for shop/", "which the workload has not reported")
        self.assert_refused("add --workloads web-2,laptop-2 --for shop/ --weaker-evidence web-2", "--weaker-evidence laptop-2")

        read = net.agree("add --workloads web-2,laptop-2 --for shop/ --weaker-evidence web-2,laptop-2")
        self.assertIn("checks fewer PCRs of web-2", section(read[1], "What becomes weaker"))

    def step_3_the_others_keep_their_checks(self):
        net = self.net
        for name in ("web-1", "web-2"):
            net.update_kernel(name)
        self.assertEqual((net.can_open("web-1", "shop/db"), net.can_open("web-2", "shop/db")), (False, True))


@story
class Incidents(Case):
    def lift(self, policy):
        self.net.agree_to_plan(f"--lift-halt policy/{policy}")

    def step_1_a_workload_leaves_a_halted_policy(self):
        net = self.net
        net.agree("add --team mail/=carol --workloads web-1 --for mail/")
        net.put("mail/smtp")
        net.learn_owners("web-1")
        net.do("c1", "halt policy/mail")
        self.assertRegex(net.agree("remove web-1 --for mail/")[0], "(Policy mail|The policy of mail/): .*web-1")
        self.assert_refused("add --workloads web-1 --for mail/", "the policy of mail/* is halted", "--lift-halt policy/mail")
        self.lift("mail")
        self.assertFalse(net.can_open("web-1", "mail/smtp"))

    def step_2_two_policies_for_one_prefix_are_pointed_out(self):
        net = self.net
        read = net.copy_policy("mail", "second", "s/^# Policy mail /# Policy second /")
        self.assertIn("Several policies serve the names mail/*", read[0])
        self.assert_refused("add --team mail/=carol --workloads web-1 --for mail/", "several policies serve the names mail/*")
        net.agree("remove policy/second")

    def step_3_a_new_prefix_does_not_take_stored_secrets_along(self):
        net = self.net
        net.agree("add --team =alice --workloads web-1 --for=")
        net.put("other/key", who="alice")
        self.assertIn("Secrets of other/* that are under policy alice stay there", net.agree("add --team other/=alice")[0])
        net.export("bob")
        net.do("bob", "plan --check exported/network.yaml")

    def step_4_the_owner_of_a_version_under_the_policy_is_named(self):
        net = self.net
        net.put("mail/shared", "--policy carol")
        self.assertIn("An owner of mail/* must sign too", net.attempt("remove web-1 --for shop/ --dry-run").out)

    def step_5_a_former_owners_versions_keep_a_workload_from_leaving(self):
        net = self.net
        net.agree("add --team pay/=bob --workloads web-1 --for pay/")
        net.put("pay/card", who="bob")
        net.learn_owners("web-1")
        net.new_person("dave")
        self.assertIn("except with the former owner's key", net.agree("add --replace bob=dave", ("alice", "carol", "dave"))[0])
        self.assert_refused("remove web-1 --for pay/", "could still open pay/card under policy bob", "remove policy/bob --force")

        net.agree("remove policy/bob --force", ("alice", "carol"))
        net.agree("remove web-1 --for pay/", ("alice", "dave"))
        self.assertFalse(net.can_open("web-1", "pay/card"))


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
