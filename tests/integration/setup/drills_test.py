#!/usr/bin/python3
# drills_test: the network of setup.md survives the usual accidents, while its workload keeps opening a secret.
"""Each drill builds its own network, so run one at a time: `drills_test.py Drills.test_dead_node`."""
import json
import os
import re
import unittest

import cases
import machines
import setup_page
import wording
from setup_page import VALUE, Opening, blocks_of
from world import SHIMS, until

DAY_S = 86400
NODES = tuple(setup_page.ADDRESSES)


class Drills(unittest.TestCase):
    def setUp(self):
        has_five_people = self.id().endswith("test_dead_node")
        self.net = setup_page.Network(setup_page.FIVE_PEOPLE if has_five_people else setup_page.PAGE)

    def statuses(self):
        """{node: the version of its status}, for the nodes that Carol reaches."""
        nodes = json.loads(self.net.do("carol", "network status --json", code=None).out)["nodes"]
        return {node["node"]: d["version"] for node in nodes for d in node.get("documents", ()) if d["type"] == "status"}

    def pending(self):
        return json.loads(self.net.do("carol", "change list --json").out)["changes"]

    def join(self, name, number, options=""):
        machine = self.net.add(name, number)
        machine.run("apt-get install enfilade-node")
        self.net.do(name, f"node join {name} {self.net.invitation} --address {machine.address}:7600 --region west --operator op{number} {options}")

    def second_workload(self):
        self.net.add_second_workload()
        self.assertEqual(self.net.opens("web-2").out, VALUE)

    def is_refused(self, workload):
        result = self.net.opens(workload)
        return result.code == 3 and "revoked" in result.err and result.out == ""

    def plan_replacement(self):
        self.net["n4"].power_off()
        self.join("n5", 15)
        described = re.sub(r"(?m)^removed:.*\n", "", self.net["c1"].run("cat network.yaml").out)
        self.net.write(re.sub(r".*name: n4,.*", self.net.rows["n5", "fingerprint"], described), removed=["node/n4"])
        return self.net.do("c1", "plan network.yaml")

    def check_replacement(self):
        until(lambda: sorted(self.statuses()) == ["c1", "n1", "n2", "n3", "n5"], 20, "n5 serves")
        self.assertEqual(self.pending(), [])
        self.assertRegex(self.net.do("c1", "plan network.yaml").out, f"(?i){wording.NO_CHANGES}")

    def test_everyday_changes(self):
        """Follows the blocks of changes.md, and those with which nodes.md replaces a working node."""
        net = self.net
        net.add("ivan", 160).run("apt-get install enfilade")
        net.add("n5", 15).run("apt-get install enfilade-node")
        self.second_workload()

        net.do("alice", "invite")
        net.follow_block(blocks_of("Add an owner", "changes")[0])
        net.await_agreement("alice")
        net.do("ivan", "secret put shop/new", stdin=b"from Ivan")
        self.assertEqual(net.opens(name="shop/new").out, "from Ivan")

        net.each(("alice", "bob"), "add --team pay/=ivan")
        net.do("ivan", "add --team pay/=ivan")  # a sole owner may sign after the change is applied
        net.enroll(net.add("pay-1", 201), f"enfilade enroll {net.invitation}")
        net.each(("alice", "bob", "ivan"), "add --workloads pay-1 --for pay/")
        net.finish_enrolling()
        net.do("ivan", "secret put pay/new", stdin=b"paid")
        self.assertEqual([net.opens(name, "pay/new").out for name in ("pay-1", "web-2")], ["paid", ""])

        net.follow_block(*blocks_of("Remove something", "changes"))
        net.await_agreement("alice")
        self.assertTrue(self.is_refused("web-2"))

        [replace], [(_, repair)] = blocks_of("Replace a node", "nodes"), cases.steps_of("nodes")[3].blocks
        with Opening(net):
            net.follow_block(blocks_of("Add a node", "nodes")[0] + replace)
            until(lambda: re.search(r"(?m)^n5 .* serving ", self.status()), 20, "n5 serves")
            for host, consent in re.findall(cases.CONSENT, net.follow_block(repair, code=3)):
                net[host].run(consent)
            net.follow_block(repair)
            until(lambda: sorted(self.statuses()) == ["c1", "n1", "n2", "n4", "n5"], 60, "n3 has left")

    def test_dead_node(self):
        self.net.do("c1", "plan --export network.yaml")
        with Opening(self.net):
            plan = self.plan_replacement().out
            self.assertIn("enfilade repair", plan, "the plan says how the secret gets its member back")
            self.net.sign("bob", "carol")
            self.check_replacement()
            until(lambda: "tolerates 1" in self.net.do("frank", "secret put shop/db", stdin=VALUE.encode()).out, 10, "the secret has spares again")

    def test_restored_server(self):
        self.second_workload()
        c1, backup = self.net["c1"], self.net["c1"].save_disk()
        with Opening(self.net):
            self.net.do("carol", "secret put shop/new", stdin=b"after the backup")
            for _ in range(3):
                self.net.do("c1", "document status")
            c1.power_off()
            self.assertEqual(self.net.opens(name="shop/new").out, "after the backup")
            c1.restore_disk(backup)
            c1.boot()
            self.net.partition("c1")
            starting = c1.start("enfilade node start")
            until(lambda: c1.run(f"exec 3<>/dev/tcp/{c1.address}/7600", code=None).code == 0, 20, "the restored server listens")
            alone = self.net.do("c1", "document status --revoke-device web-2", code=None)
            self.assertNotEqual(alone.code, 0, "the restored server cannot sign on its own view")
            self.assertRegex(alone.err, "[01] of 5 nodes confirm")
            self.net.partition()
            starting.wait(code=None)
            until(lambda: self.net.do("c1", "document status --revoke-device web-2", code=None).code == 0, 20, "the revocation succeeds")
            self.assertTrue(self.is_refused("web-2"))
            until(lambda: len(set(self.statuses().values())) == 1 and len(self.statuses()) == 5, 10, "all nodes have one status")
            self.assertIn("shop/new", self.net.do("c1", "secret list").out)

    def test_revocation_in_a_partition(self):
        self.second_workload()
        with Opening(self.net):
            self.net.partition("n1")
            partly = self.net.do("c1", "document status --revoke-device web-2", code=4)
            self.assertRegex(partly.err, r"\bn1\b")
            self.assertTrue(self.is_refused("web-2"))
            self.assertNotIn("cannot be opened", self.net.do("carol", "network status", code=None).out)
            self.net.partition("n1", "web-2")
            self.assertEqual(self.net.opens("web-2").out, "", "the node that missed the revocation is not enough")
            self.net.partition()
            until(lambda: len(self.statuses()) == 5 and len(set(self.statuses().values())) == 1, 20, "n1 fetches the status itself")
            self.net.do("c1", "document status --revoke-device web-2")

    def test_two_operators(self):
        plans = {}
        for name, auditor in (("alice", "carol"), ("bob", "bob")):
            self.net.do(name, "plan network.yaml --export")
            self.net[name].run(f"sed -i 's/^auditors:.*/auditors: [{auditor}]/' network.yaml")
        with Opening(self.net):
            for name, job in [(name, self.net[name].start("enfilade plan network.yaml --json")) for name in ("alice", "bob")]:
                plans[name] = json.loads(job.wait().out)["id"]
            self.assertEqual(len(self.pending()), 2)
            self.assertRegex(self.net.do("carol", "change list").out, "conflict")
            for name, change in plans.items():
                self.net.do(name, f"change sign {change}")
            self.net.do("carol", f"change sign {plans['alice']}")
            self.assertNotEqual(self.net.do("carol", f"change sign {plans['bob']}", code=None).code, 0)
            self.assertRegex(self.net.do("alice", "plan network.yaml").out, f"(?i){wording.NO_CHANGES}")
            self.assertRegex(self.net.do("bob", "plan network.yaml --dry-run").out, "(?i)bob.*audit|audit.*bob")

    def test_kill_during_apply(self):
        """The services are stopped, and `change apply` is killed a little later each time, until it gets through."""
        for host in ("n2", "c1"):
            self.net[host].run("cp /run/enfilade-signer.pid . && kill $(cat enfilade-signer.pid)")
        self.net["c1"].run("cat >interrupt.so", stdin=(SHIMS / "libinterrupt.so").read_bytes())
        self.net.do("c1", "plan --export network.yaml")
        with Opening(self.net):
            self.plan_replacement()
            self.net.sign("alice")
            self.net.do("bob", f"change sign {self.net.change} --wait 0")
            rosters = set()
            for at in range(10, 1000, 7):
                killed = self.net["c1"].run(f"LD_PRELOAD=/root/interrupt.so ENFILADE_INTERRUPT_SIGNAL=9 ENFILADE_INTERRUPT_AT={at} "
                                            f"enfilade change apply {self.net.change} || exit", code=None)
                if killed.code != 128 + 9:
                    break
                self.status()
                rosters |= set(re.findall(r"(?m)^version: (\d+)", self.net["carol"].run("cat ~/.config/enfilade/cache/roster.note").out))
            self.assertEqual(killed.code, 0, killed)
            self.assertLessEqual({"2", "3"}, rosters, "it was killed before the first step, and between the two steps")
            self.check_replacement()

    def status(self, options=""):
        return self.net.do("carol", f"network status {options}", code=None, seconds=90).out

    def await_signers(self, pattern):
        until(lambda: re.search(f"(?m)^Status signer: {pattern}", self.status()), 20, f"the signers are {pattern}")

    def test_lost_signer(self):
        self.net["n2"].run("kill $(cat /run/enfilade-signer.pid)")  # it may have got the lease first
        self.await_signers("example.net/c1 .*; no standby")
        self.net.do("n2", "node start")
        self.await_signers("example.net/c1 .*; standby: example.net/n2 ")
        warning = self.net.do("alice", "network status --envelopes --without c1 --without n2", code=None).err
        self.assertRegex(warning, r"c1 runs the only status signer.* all secrets stop opening when the status expires at \d{4}-")
        self.assertNotIn("signer", self.net.do("alice", "network status --envelopes --without n1").err)
        self.assertIn("c1 runs the active status signer", self.status("--without c1"))

        with Opening(self.net):
            self.net["c1"].power_off()
            self.await_signers("example.net/n2 .*; no standby")
            self.net.do("carol", "secret put shop/new", stdin=b"new")
            until(lambda: self.net.opens(name="shop/new").out == "new", 5, "a new secret takes effect")

            self.net.add("c2", 20).run("apt-get install enfilade-node")
            case = cases.Case(self.net, "emergencies/replace-nodes", **{"c1": "n2", "n2": "c1", "n5": "c2", "15": "20", "bob": "alice"})
            self.assertIn("Its status key stays valid", case.follow(1))
            case.follow(2, options={"--status-key": "--status-key --role config"})
            case.follow(3)
            self.await_signers("example.net/.*; standby: ")
        self.assertIn("status: {threshold: 1, holders: [n2, c2]}", self.net.do("carol", "plan --export").out)

    def test_removed_signer(self):
        """An exported file lists the holders of each role. Carol deletes only the node's line."""
        def remove(node):
            self.net["carol"].run(f"sed -i '/name: {node}, fingerprint/d; s|^removed: .*|removed: [node/{node}]|' network.yaml")

        self.net.do("carol", "plan --export network.yaml")
        remove("c1")
        self.net.do("carol", "plan network.yaml --sign")
        self.net.sign("bob")
        self.assertIn("status: {threshold: 1, holders: [n2]}", self.net.do("carol", "plan --export").out)
        self.assertNotEqual(self.net.do("c1", "halt network", code=None).code, 0)
        self.assertEqual(self.net.opens().out, VALUE)
        self.assertRegex(self.net.do("carol", "plan network.yaml").out, f"(?i){wording.NO_CHANGES}", "the file does not bring the key back")

        remove("n2")
        self.assertIn("no other remains", self.net.do("carol", "plan network.yaml --allow-outage", code=2).err)

        # A node that runs already gets a key. Until the root has it, the host's commands log in through the node.
        self.net.do("n3", "node backup --plaintext saved")
        self.net.do("n2", "invite")
        self.net.do("n3", f"node join n3 {self.net.invitation} --address 10.0.0.13:7600 --region north --operator carol --status-key")
        self.assertIn("lacks the status key that n3 has", self.net.do("n3", "node backup --check saved", code=5).err)
        self.assertIn("shop/db", self.net.do("n3", "secret list").out)
        self.assertIn(wording.NOT_A_STATUS_KEY, self.net.do("n3", "halt network", code=2).err)

        self.net["n2"].run("kill $(cat /run/enfilade-signer.pid)")
        self.await_signers("none")
        end = re.search(r"all secrets stop opening when the status expires at (\d{4}-\S+Z); on a host", self.status())[1]
        self.assertIn(f"Without a signer, {wording.SECRETS_CLOSE} {end}.", self.status().splitlines()[-1])

    def pass_days(self, days):
        """The clock jumps, which ends all connections. A jump of more than three days also lets the status expire."""
        step = 2 if os.environ.get("ENFILADE_LONG") == "ON" else 61
        for done in range(0, days, step):
            self.net.pass_time(min(step, days - done) * DAY_S)
            until(lambda: self.net.opens().out == VALUE, 30, f"the secret opens on day {self.net.ahead_s // DAY_S}")

    def test_a_year(self):
        self.net.do("alice", "plan --renew --expires 425d --skip-policies --sign")
        self.net.sign("bob")
        self.pass_days(364)
        self.assertEqual(self.pending(), [], "nobody is asked for anything in the first year")
        self.pass_days(2)
        self.net.change = until(self.pending, 20, "the signer proposes the renewal")[0]["id"]
        with Opening(self.net):
            self.net.sign("alice", "carol")
            self.assertEqual(self.pending(), [])
        self.pass_days(122)  # the first documents have expired by now
        self.assertEqual(self.pending(), [])


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
