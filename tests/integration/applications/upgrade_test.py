#!/usr/bin/python3
# upgrade_test: a network of release 0.7 has two prefixes under one policy. It is upgraded and separated while its workloads keep opening.
import json
import shutil
import unittest

import machines
import releases
import setup_page
import world
from applications import Applications, access_in
from finding_names import findings_named
from setup_page import Opening, blocks_of
from story import story

OLD = "/usr/local/old/enfilade"


@story
class Upgrade(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with setup_page.programs_of("0.7"):
            cls.net = Applications(setup_page.page_of("0.7"))
        cls.addClassCleanup(cls.net.close)

    def sharing(self):
        report = json.loads(self.net.do("alice", "network status --json", code=None).out)
        return [row["text"] for row in findings_named(report, "policy-shared", "secret-under-other-prefix")]

    def old(self, who, command, **how):
        return self.net[who].run(f"{OLD} {command}", seconds=90, **how)

    def step_1_release_0_7_shares_the_policy(self):
        net = self.net
        net.agree("add --team mail/=carol")
        net.new_workload("mail-1")
        net.agree("add --workloads mail-1 --for mail/,shop/")
        net.do("carol", "secret put mail/smtp", stdin=setup_page.VALUE.encode())
        net.learn_owners("web-1")
        self.assertTrue(net.can_open("web-1", "mail/smtp"))
        net.export("alice")

    def step_2_the_upgraded_commands_keep_it_working(self):
        net = self.net
        (net.programs / "old").mkdir()
        for program in releases.programs("0.7").glob("enfilade*"):
            shutil.copy(program, net.programs / "old")
        setup_page.replace_programs(net.programs, world.BIN)

        net.do("alice", "plan --check exported/network.yaml")
        net.put("shop/new")
        net.do("carol", "secret put mail/smtp", stdin=setup_page.VALUE.encode())
        self.assertIn("enfilade add --team mail/=carol", net.put("mail/new", code=2).err)
        self.assertRegex("".join(self.sharing()), "mail-1 and web-1|web-1 and mail-1")

        net.new_workload("web-2")
        self.assertIn("could also open secrets of mail/*", net.attempt("add --workloads web-2 --for shop/").err)
        net.agree("add --workloads web-2 --for shop/,mail/")
        net.agree("remove web-2")

        done = net.attempt("remove team/shop/ --force")
        self.assertEqual((done.code, "Policy carol passes from shop/* to mail/*" in done.out), (2, True), done.out + done.err)

    def step_3_they_are_separated_while_the_nodes_still_run_release_0_7(self):
        net = self.net
        give, move, take = blocks_of("Separate two prefixes", "reference/earlier-releases")
        with Opening(net), Opening(net, workload="mail-1", name="mail/smtp"):
            net.follow_block(give)
            net.await_agreement("alice")
            self.assertIn("could still open mail/smtp", net.attempt("remove web-1 --for mail/").err)
            net.follow_block(move.replace("--before N", "--before 3"))
            self.assertEqual(access_in(net.follow_block(take)), {("mail-1", False, "shop/", "carol")})
            net.await_agreement("alice")

            for name in setup_page.ADDRESSES:
                net[name].run("enfilade node stop; enfilade node start", seconds=90)
                net.await_agreement("alice")

        for workload, name in (("web-1", "mail/smtp"), ("web-1", "mail/smtp --version 1"), ("mail-1", "shop/db")):
            self.assertNotEqual(net.opens(workload, name).code, 0)
        self.assertEqual(self.sharing(), [])
        self.assertIn("under policy mail", net.put("mail/new").out)
        self.assertNotIn("can now open", net.do("alice", "remove team/shop/ --force --dry-run").out)

    def step_4_release_0_7_still_reads_and_signs_the_policies(self):
        net = self.net
        self.assertIn("--policy", self.old("carol", "secret put mail/other", stdin=b"x", code=2).err)
        self.assertEqual(self.old("mail-1", "secret get mail/smtp").out, setup_page.VALUE)

        change = json.loads(net.attempt("add --team logs/=carol --workloads web-1 --for logs/ --json").out)["id"]
        self.old("carol", f"change sign {change} --yes")
        net.await_agreement("alice")
        self.assertIn("under policy logs", net.put("logs/key").out)
        self.old("bob", "plan --export old.yaml")
        self.old("bob", "plan --check old.yaml")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
