#!/usr/bin/python3
# owned_test: a new name gets the policy of its prefix, and what tightens a prefix leaves none of its policies behind in silence.
"""Each test builds its own network, so run one at a time: `owned_test.py Owned.test_job`."""
import json
import unittest

import grown
import machines
from applications import Applications, section

JOB = """evidence:
  format: jwt
  issuer: ["https://ci.example"]
  issuer_keys: {name: ci, threshold: 1, signers: ["KEY"]}
  subject: ["repo:example/shop:ref:refs/heads/main"]
"""
NETWORKS = "--networks 10.0.0.0/8"
PEOPLE = "alice,bob,carol"


class Owned(unittest.TestCase):
    def start(self, *page):
        self.net = Applications(*page)
        self.addCleanup(self.net.close)
        return self.net

    def new_policy(self, name, options="", edit=""):
        """Publishes the file of `policy new`, after a script for sed. Returns what the command has written."""
        net = self.net
        net.export("carol")
        text = net.do("carol", f"policy new --defaults --name {name} {options}").out
        net["carol"].run(f"sed -E '{edit}' >exported/policies/{name}.yaml", stdin=text.encode())
        net.agree_to_plan("exported/network.yaml", ("carol", "alice", "bob"))
        return text

    def refused(self, command):
        done = self.net.attempt(command)
        self.assertEqual(done.code, 2, done.out + done.err)
        self.assertEqual(json.loads(self.net.do("alice", "change list --json").out)["changes"], [])
        return done.err

    def policy_of(self, name, who="carol"):
        return json.loads(self.net.put(name, "--json", who).out)["policy"]

    def import_to(self, prefix, values, options="", code=0):
        return self.net.do("carol", f"secret import {prefix} {options}", stdin=json.dumps(values).encode(), code=code, seconds=90)

    def opened(self, workload, *names):
        return [name for name in names if self.net.can_open(workload, name)]

    def waits(self, name):
        return "approv" in self.net.opens("web-1", f"{name} --wait-for-approval 0").err

    # ---- new names

    def test_job(self):
        """One team follows platforms.md for a CI job. Carol's key also identifies two other teams."""
        net = self.start()
        net.agree("add --team mail/=carol --team pay/=carol")
        key = net.rows["bob", "key"].split("key: ")[1].rstrip("}")
        net["carol"].run("cat >factor.yaml", stdin=JOB.replace("KEY", key).encode())
        self.new_policy("app", "--guests --evidence factor.yaml")
        self.assertEqual([self.policy_of(name) for name in ("mail/before", "shop/before")], ["mail", "carol"])

        net.put("shop/app", "--policy app")
        self.assertEqual([self.policy_of(name) for name in ("mail/new", "pay/new")], ["mail", "pay"])
        self.import_to("mail", {"a": "1"})
        net["carol"].run("enfilade-bridge key pay/kek", seconds=90)

        for said in (net.put("shop/new", code=2).err, self.import_to("shop", {"a": "1"}, code=2).err):
            self.assertRegex(said, "Its own is --policy carol.*policy app, which has shop/app")
        self.assertIn("under policy carol", net.put("shop/db").out)

        net.put("shop/app", "--policy carol --earlier keep --allow-outage")
        net.put("shop/new", code=2)
        net.do("carol", "secret withdraw shop/app --before 2")
        self.assertEqual(self.policy_of("shop/new"), "carol")

    def test_stricter(self):
        """Only a further policy that demands more makes `put` ask."""
        net = self.start()
        self.new_policy("same")
        self.new_policy("weaker", "--workloads 'web-*' --evidence none")
        net.put("shop/same", "--policy same")
        net.put("shop/weaker", "--policy weaker")
        self.assertEqual(self.policy_of("shop/first"), "carol")

        for name, options, edit in (("quota", "--per-day 20", ""), ("place", NETWORKS, ""),
                                    ("regions", "", r"s/^    need: .*/&\n    min_regions: 2/")):
            self.new_policy(name, options, edit)
            net.put(f"shop/{name}", f"--policy {name}")
            self.assertIn(f"policy {name}, which has shop/{name}", net.put("shop/second", code=2).err)

    def test_directories(self):
        """A policy with own_secrets can serve only some names of one import."""
        net = self.start()
        net.copy_policy("carol", "pods", r"s/^( *)- device_name:$/\1- own_secrets: {prefix: shop\/}\n&/")
        net.put("shop/web-1/db", "--policy pods")
        self.import_to("shop", {"a": "1"})
        self.assertIn("policy pods", self.import_to("shop", {"b": "1", "web-1": {"key": "2"}}, code=2).err)

    def test_old(self):
        net = self.start(grown.FIRST_DAY)
        grown.grow(net, grown.THREE_OPERATORS)
        net.agree("add --fit shop/")
        net.put("shop/new")
        for said in (net.put("shop/late", "--policy carol", code=2).err, net.put("shop/new", "--policy carol --earlier keep", code=2).err,
                     self.import_to("shop", {"late": "1"}, "--policy carol", code=2).err):
            self.assertIn("takes no new names. Leave out --policy, or give --policy shop", said)
        self.assertIn("under policy carol", net.put("shop/db", "--policy carol").out)

    def test_line(self):
        net = self.start()
        self.assertIn("\n# Policy first also serves the names shop/*\n", self.new_policy("first", NETWORKS))
        self.assertNotIn("serves", net.do("carol", "policy new --defaults --name carol").out, "that file would replace the prefix's own")

        net.agree("add --team mail/=carol --workloads web-1 --for mail/")
        self.assertNotIn("serves", net.do("carol", "policy new --defaults --name unclear --workloads web-1").out)
        self.assertIn("also serves the names mail/*", self.new_policy("second", f"--owners mail/ {NETWORKS}"))
        self.assertIn("belongs to the names shop/*", net.put("mail/stray", "--policy first").err)
        net.do("carol", "secret rm mail/stray --yes")

        net.export("bob")
        net["bob"].run("grep -q '^# Policy first also serves' exported/policies/first.yaml; sed -i '/^#/d' exported/policies/*.yaml")
        net.do("bob", "plan --check exported/network.yaml")

        net.agree("remove policy/mail")
        self.assertIn("no policy of their own", net.put("mail/new", code=2).err)

    # ---- tightening

    def test_approvers(self):
        net = self.start()
        self.new_policy("disks", NETWORKS)
        net.agree("add --team mail/=carol --workloads web-1 --for mail/")
        net.copy_policy("carol", "backups")  # it has no line, so only its secret shows its prefix
        for name in ("disks", "backups"):
            net.put(f"shop/{name}", f"--policy {name}")

        command = f"add --approvers shop/={PEOPLE}"
        said = self.refused(command)
        for words in ("policy disks, which has shop/disks", "policy backups, which has shop/backups", "=keep"):
            self.assertIn(words, said)
        self.assertNotIn("policy/disks", self.refused(f"{command} --approvers policy/disks=keep"))
        self.assertIn("no such policy", self.refused(f"{command} --approvers policy/disk=keep"))
        self.assertIn("cannot also keep", self.refused(f"{command} --approvers policy/carol=keep"))
        self.assertIn("needs --approvers PREFIX", self.refused("add --approvers policy/disks=keep"))

        net.do("c1", "halt policy/backups")
        read = net.agree(f"{command} --approvers policy/disks=keep --approvers policy/backups={PEOPLE}")
        self.assertIn("secrets of shop/* under policy disks still open without approvals", section(read[-1], "Warnings"))
        net.agree_to_plan("--lift-halt policy/backups")
        self.assertEqual([self.waits(f"shop/{name}") for name in ("db", "backups", "disks")], [True, True, False])
        self.assertTrue(net.can_open("web-1", "shop/disks"))
        net.agree(f"add --approvers mail/={PEOPLE}")

        net.agree("remove approver/bob --for shop/")
        self.assertEqual(["bob" in net.do("carol", f"secret show {name}").out.partition("pprov")[2].partition("\n\n")[0]
                          for name in ("shop/db", "shop/backups")], [False, False])
        net.do("c1", "halt policy/backups")
        net.do("c1", "revoke --approver alice")
        net.agree_to_plan("--lift-halt policy/backups")
        self.assertIn("shop/backups", net.do("carol", "network status", code=None).out)

    def test_removal(self):
        net = self.start()
        self.new_policy("lined", NETWORKS)
        self.new_policy("empty", NETWORKS)
        net.agree("add --team mail/=carol --workloads web-1 --for mail/")
        net.learn_owners("web-1")
        net.copy_policy("carol", "copied")
        net.copy_policy("mail", "letters")
        for name in ("shop/lined", "shop/copied", "mail/letters"):
            net.put(name, f"--policy {name.partition('/')[2]}")

        net.new_workload("web-2")
        net.agree("add --workloads web-2 --for shop/")
        self.assertEqual(self.opened("web-2", "shop/db", "shop/lined", "shop/copied"), ["shop/db"])

        self.assertIn("web-1 keeps its access under policy copied, which has shop/copied. `enfilade remove web-1 --for policy/copied` ends that",
                      " ".join(net.do("carol", "remove web-1 --for policy/carol --dry-run").out.split()))
        net.put("mail/stray", "--policy copied")
        self.assertRegex(self.refused("remove web-1 --for shop/"), r"under policy copied, which also protects mail/\*.*add policy/copied to --for")
        net.put("mail/stray", "--policy mail --earlier withdraw")

        net.do("c1", "halt policy/lined")
        net.agree("remove web-1 --for shop/", ("bob", "alice", "carol"))
        net.agree_to_plan("--lift-halt policy/lined")
        net.put("shop/empty", "--policy empty --allow-outage")
        self.assertEqual(self.opened("web-1", "shop/db", "shop/lined", "shop/copied", "shop/empty", "mail/letters"), ["mail/letters"])

    def test_pattern(self):
        net = self.start()
        self.new_policy("web", "--workloads 'web-*' --evidence none")
        self.assertRegex(self.refused("remove web-1 --for shop/"), "policy web would still admit web-1.*To leave policy web as it is")
        net.agree("remove policy/web")
        net.agree(f"add --approvers shop/={PEOPLE}")
        net.agree("remove web-1 --for shop/")

    def test_enrolment(self):
        net = self.start()
        net.new_workload("web-2", options="--pcrs 7")
        net.agree("add --workloads web-2 --weaker-evidence web-2")
        self.new_policy("lined", NETWORKS)
        self.new_policy("wide", "--workloads 'web-*' --evidence none")
        net.agree("add --team mail/=carol --workloads web-2 --weaker-evidence web-2 --for mail/")
        net.copy_policy("carol", "copied")
        names = ("shop/lined", "shop/copied", "shop/mail")
        for name in names:
            net.put(name, f"--policy {name.partition('/')[2]}")

        net.do("web-2", f"enroll {net.invitation} --pcrs 4,7,11,12,13")
        command = "add --workloads web-2 --for shop/"
        self.assertIn("web-2 could still open shop/mail under policy mail", self.refused(command))
        net.put("shop/mail", "--policy carol --earlier withdraw")
        self.assertRegex(self.refused(command), r"policy wide cannot be made as strict.*web-\*")
        net.agree("remove policy/wide")

        net.do("c1", "halt policy/lined")
        net.do("web-2", f"enroll {net.invitation} --pcrs 4,7,11,12,13")
        net.new_person("dave")  # he signs too, but cannot see the secrets yet
        net.agree(f"{command} --team lab/=dave,carol", ("alice", "dave", "carol", "bob"))
        net.agree_to_plan("--lift-halt policy/lined")
        self.assertEqual(self.opened("web-2", *names), list(names))
        net.update_kernel("web-2")
        self.assertEqual(self.opened("web-2", "shop/db", *names), [])

    def test_emergency(self):
        net = self.start()
        self.new_policy("lined", NETWORKS)
        net.agree("add --team mail/=carol --workloads web-1 --for mail/")
        net.learn_owners("web-1")
        net.copy_policy("carol", "copied")
        net.put("mail/smtp")
        names = ("shop/lined", "shop/copied", "shop/mail")
        for name in names:
            net.put(name, f"--policy {name.partition('/')[2]}")

        for operand in ("policy/carol", "shop/"):
            done = net.do("c1", f"halt {operand}", code=2)
            self.assertRegex(done.err, r"not halted: the policy of mail/, which has shop/mail.*`enfilade halt policy/mail`")
            self.assertEqual(self.opened("web-1", "shop/db", *names, "mail/smtp"), ["shop/mail", "mail/smtp"])
            net.agree_to_plan(done.out.rpartition("`enfilade plan ")[2].partition(" --sign`")[0])
        self.assertIn("no prefix shops/", net.do("c1", "halt shops/", code=2).err)

        net.do("c1", "halt policy/lined")
        self.assertEqual(self.opened("web-1", "shop/db", *names), ["shop/db", "shop/copied", "shop/mail"])
        net.do("c1", "revoke web-1")
        net.agree_to_plan("--lift-halt policy/lined")
        self.assertEqual(self.opened("web-1", "shop/db", *names), [])


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
