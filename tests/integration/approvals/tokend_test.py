#!/usr/bin/python3
# tokend_test: tokend verifies the approvals of honest requests, and refuses none of them, while setup.md's network changes.
"""The networks fail their test if a node logs that its tokend has refused a request which the node had allowed."""
import json
import re
import shutil
import unittest

import machines
import releases
import renewing
import setup_page
import wording
import world
from setup_page import VALUE
from story import story
from tpm_checks import NODES
from world import until

SIGNERS = ("bob", "carol")
ONE = "secret get glass/root"
BOTH = "run --env A=glass/root --env B=glass/wiki -- sh -c 'printf %s \"$A$B\"'"
OLD = "/usr/local/old/"


class Case(unittest.TestCase):
    @classmethod
    def set_up(cls, net):
        cls.net, cls.seen = net, set()
        cls.addClassCleanup(net.close)
        net.each(SIGNERS, "add --team glass/=carol,bob --approvers glass/=alice,bob,carol --workloads web-1 --for glass/")
        net.do("web-1", "enroll")
        for name in ("root", "wiki"):
            net.do("carol", f"secret put glass/{name}", stdin=VALUE.encode())

    def ask(self, command, program=""):
        job = self.net["web-1"].start(f"{program}enfilade {command}")
        return job, self.next_request(job)

    def next_request(self, job):
        def listed():
            self.assertFalse(job.has_ended(), job.output())
            return {row["id"] for row in json.loads(self.net.do("alice", "approve --json").out)} - self.seen
        [request] = until(listed, 60, "a further request waits")
        self.seen.add(request)
        return request

    def approve(self, request, people=("bob", "carol"), program="", options=""):
        for person in people:
            self.net[person].run(f"{program}enfilade approve yes {request} {options}")

    def assert_opens(self, people=("bob", "carol")):
        job, request = self.ask(BOTH)
        self.approve(request, people)
        self.assertEqual(job.wait().out, 2 * VALUE)

    def protection(self, name="glass/root"):
        return json.loads(self.net.do("carol", f"secret show {name} --json").out)["approval_check"]

    def await_protection(self, name="glass/root"):
        until(lambda: self.protection(name) == {"protected": True, "policy_checked": True, "not_enforcing": [], "count": 2}, 60,
              "all members report that they verify approvals")


@story
class Changes(Case):
    @classmethod
    def setUpClass(cls):
        cls.set_up(setup_page.Network())

    def step_1_show_says_what_tokend_demands(self):
        self.await_protection()
        self.assertIn("The hosts still demand the TPM of web-1, and 2 approvals.", self.net.do("carol", "secret show glass/root").out)
        self.assertRegex(self.net.do("n1", "node tpm-check").out, r"(?m)^Under policy \w+, the list demands 2 approvals\.$")
        self.assertIn("The hosts still demand the TPM of web-1.", self.net.do("carol", f"secret show {setup_page.NAME}").out)

    def step_2_one_approval_covers_several_secrets_and_keeps_its_comment(self):
        job, request = self.ask(BOTH)
        self.assertIn("room for 126 ASCII", self.net.do("bob", f"approve yes {request} --comment {'x' * 127}", code=2).err)
        self.approve(request, ["bob"], options=f"--comment {'x' * 126}")
        self.approve(request, ["carol"], options="--comment 'geprüft'")
        self.assertEqual(job.wait().out, 2 * VALUE)

        def comments():
            report = json.loads(self.net.do("alice", "audit report --json").out)
            return set(re.findall(r'"comment": ?"([^"]*)"', json.dumps(report, ensure_ascii=False)))
        until(lambda: comments() == {"x" * 126, "geprüft"}, 20, "the report has the approvers' own words")

    def step_3_a_new_approver_counts_at_once(self):
        self.net.add("dave", 160)
        self.net.do("dave", f"connect {self.net.invitation} --name dave")
        self.net.each(SIGNERS, "add --auditors dave --approvers glass/=dave")
        self.assert_opens(("dave", "bob"))

    def step_4_a_restart_while_a_request_waits(self):
        job, request = self.ask(ONE)
        self.approve(request, ["bob"])
        renewing.restart(self.net, *NODES)
        self.approve(request, ["dave"])
        self.assertEqual(job.wait(seconds=60).out, VALUE)

    def step_5_restored_members(self):
        renewing.back_up(self.net, "n1", "n2")
        renewing.restore(self.net, "n1", "alice")
        renewing.restore(self.net, "n2", "bob")
        self.await_protection()
        self.assert_opens()

    def step_6_a_fit(self):
        host = renewing.new_host(self.net, "n5", 15)
        self.net.notice(host.run(f"enfilade node join {self.net.invitation} --address {host.address} --region south --operator dave", seconds=120))
        self.net.each(SIGNERS, "add --nodes n5=dave")
        renewing.await_node(self.net, "n5")
        self.assertNotIn("no longer verifies", self.net.each(SIGNERS, "add --fit glass/"))

        self.net.do("carol", "secret put glass/new", stdin=VALUE.encode())
        for name in ("glass/new", "glass/root"):
            self.await_protection(name)
            job, request = self.ask(f"secret get {name}")
            self.approve(request)
            self.assertEqual(job.wait().out, VALUE)

    def step_7_the_clocks_jump_ahead(self):
        def jumps():
            return [self.net[node].run("cat /var/log/enfilade*node*").out.count("jumped") for node in NODES]

        before = jumps()
        self.net.set_clocks(3600)
        until(lambda: all(now > then for now, then in zip(jumps(), before)), 20, "each node notices")
        self.net.do("alice", "network status", code=None, seconds=90)  # a node answers only when it has begun to count the minutes
        self.net.pass_time(301)
        until(lambda: self.net.opens().code == 0, 60, "the jump has settled")
        self.assert_opens()

    def step_8_standing_approvals_end_the_check_and_signers_read_that(self):
        policy = json.loads(self.net.do("carol", "secret show glass/new --json").out)["policy"]
        [edit] = re.findall(r"(?m)^sed -i .*standing.*$", (world.TOP / "deploy/manual/guides/approvals.md").read_text())
        self.net.export("carol")
        self.net["carol"].run(re.sub(r"current/\S+", f"exported/policies/{policy}.yaml", edit))
        weaker = self.net.do("carol", "plan exported/network.yaml --sign", seconds=90).out.partition(wording.WEAKER_HEADING)[2].partition("\n\n")[0]
        self.assertIn(f"tokend no longer verifies approvals for any secret of policy {policy}", " ".join(weaker.split()))

        self.net.sign("alice")
        shown = self.net.do("carol", "secret show glass/new --full").out
        self.assertRegex(shown, r"demand the TPM of web-1\.\n  The check of approvals does not protect it, because .* takes standing ones")


class EarlierVersions(Case):
    def test_show_judges_a_version_from_before_the_approvals(self):
        net = type(self).net = setup_page.Network()
        name = setup_page.NAME
        self.addCleanup(net.close)
        net.export("carol")
        net.do("carol", "policy new --defaults --name guarded --workloads web-1 --approvers alice,bob,carol --approvals 2 "
                        ">exported/policies/guarded.yaml")
        net.do("carol", "plan exported/network.yaml --sign", seconds=90)
        net.sign("alice")
        until(lambda: net.do("carol", f"secret put {name} --policy guarded --earlier keep", stdin=b"guarded", code=None).code == 0,
              20, "the policy is active")
        self.await_protection(name)
        self.assertEqual(net.do("web-1", f"secret get {name} --version 1").out, VALUE)

        shown = json.loads(net.do("carol", f"secret show {name} --json").out)
        self.assertEqual([(row["versions"], row["differences"], row["approval_check"]["protected"]) for row in shown.get("weaker_versions", [])],
                         [([1], ["policy", "checks"], False)])
        self.assertRegex(net.do("carol", f"secret show {name}").out, r"(?s)^Version 1 still opens.*2 approvals\..*Version 1 .*the TPM of web-1\.")


@story
class Upgrade(Case):
    @classmethod
    def setUpClass(cls):
        with setup_page.programs_of(releases.LAST):
            cls.set_up(setup_page.Network(setup_page.page_of(releases.LAST)))
        shutil.copytree(releases.programs(releases.LAST), cls.net.programs / "old")

    def step_1_the_nodes_are_upgraded_while_a_request_waits(self):
        job, request = self.ask(ONE)
        self.approve(request, ["bob"])
        setup_page.replace_programs(self.net.programs, world.BIN)

        renewing.restart(self.net, "n1", "n3")
        self.await_protection()
        self.assert_opens()
        renewing.restart(self.net, "n2", "n4", "c1")
        self.approve(request, ["carol"], OLD)
        self.assertEqual(job.wait(seconds=60).out, VALUE)
        self.await_protection()

    def step_2_one_request_opens_several_secrets_for_an_old_workload_and_an_old_approver(self):
        job, request = self.ask(BOTH, OLD)
        self.approve(request, ["bob"], OLD)
        self.approve(request, ["carol"])
        self.assertEqual(job.wait().out, 2 * VALUE)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
