#!/usr/bin/python3
# network_test: all three people of setup.md keep their keys in FIDO2 devices, or in cards that sign only 256 bytes, from the first day.
import json
import os
import re
import signal
import subprocess
import time
import unittest

import backups
import cases
import hardware_keys
import machines
import renewing
from setup_page import NAME, VALUE
from story import story
from world import TOP, until

BACK_UP_DATA = re.search(r"(?m)^ExecStart=(.*)", (TOP / "deploy/systemd/enfilade-backup.service").read_text())[1]


class People:
    """Carol's key is always behind an agent, so that her signatures are counted."""

    @classmethod
    def setUpClass(cls):
        subprocess.run("mount -t tmpfs tmpfs /mnt && mkdir /mnt/enfilade", shell=True, check=True)  # all machines inherit it
        cls.began = time.time() - 60
        cls.net = hardware_keys.Network(**cls.DEVICES)

    def touches(self, command, **how):
        """Returns how often Carol's key signs for this command, which must say each time what it is about to sign."""
        before = hardware_keys.requests(self.net["carol"])
        self.done = self.net.do("carol", command, seconds=120, **how)
        count = hardware_keys.requests(self.net["carol"]) - before
        self.assertEqual(len(re.findall(self.SAYS, self.done.err)), count, self.done.err)
        return count

    def approved(self, name):
        job = self.net["web-1"].start(f"enfilade secret get {name} --reason 'a test'")
        request = hardware_keys.await_request(self.net, "carol")
        self.net.do("bob", f"approve yes {request}")
        self.assertEqual(self.touches(f"approve yes {request}"), 2)
        return job.wait().out

    def step_1_setup_accepts_the_form_of_openssh(self):
        net = self.net
        self.assertEqual((net.opened, hardware_keys.level(net)), (VALUE, 9))
        for person in self.DEVICES:
            self.assertIn(f"hardware: {self.MARK}}}", net.rows[person, "key"])
            net[person].run("grep -rl --exclude=id_sk 'PRIVATE KEY' ~/.config/enfilade", code=1)  # that file is useless without its device
        self.assertRegex(net.printed["alice", next(line for line in net.commands if "add --admins" in line)],
                         r"accept\s+signatures\s+in\s+OpenSSH's\s+form")

        net.export("alice")
        self.assertEqual(net["alice"].run("cat exported/network.yaml").out.count(f"hardware: {self.MARK}"), 3)
        net.do("alice", "plan --check exported/network.yaml")

    def step_2_reading_needs_one_touch_and_put_two(self):
        reading = ("network status", "secret list", f"secret show {NAME}", "change list --all", "audit report", "audit verify", "audit status",
                   "plan --export", "invite", "policy lint", "repair --dry-run")
        counts = {command: self.touches(command, code=None) for command in reading}
        self.assertEqual({command: count for command, count in counts.items() if count > 1}, {})

        self.assertEqual(self.touches("secret put shop/second", stdin=b"x" * 1700), 2)
        self.assertIn("a new version of the secret shop/second", self.done.err)
        self.assertEqual(self.net.opens(name="shop/second").out, "x" * 1700)

    def step_3_a_workload_needs_four(self):
        net = self.net
        net.enroll(net.add("web-2", 200), f"enfilade enroll {net.do('alice', 'invite').out.strip()}")
        lines = net.typed_for("enfilade add --workloads web-2")
        self.assertEqual(self.touches("add --workloads web-2", stdin=lines), 4)
        net.do("alice", "add --workloads web-2", stdin=lines, seconds=90)
        net.await_agreement("alice")
        net.finish_enrolling()
        self.assertEqual(net.opens("web-2").out, VALUE)

    def step_4_records_and_an_import(self):
        net = self.net
        self.assertEqual(self.touches("secret import shop/env/", stdin=b"A=1\nB=2\nC=3\n"), 4)
        self.assertLess(self.done.err.index("the import needs 3 signatures"), self.done.err.index("a new version"))

        net.do("bob", "secret put shop/second", stdin=b"by bob")
        net.do("carol", "secret rollback shop/second 1")
        self.assertEqual(net.opens(name="shop/second").out, "x" * 1700)
        net.do("bob", "secret rm shop/second --yes")
        self.assertEqual(net.opens(name="shop/second").out, "")
        net.do("carol", "secret restore shop/second")
        self.assertEqual(net.opens(name="shop/second").out, "x" * 1700)

    def step_5_a_missed_touch_leaves_nothing_half_done(self):
        net = self.net
        for command, touches in ((f"secret put {NAME}", 0), (f"secret put {NAME}", 1), ("add --writers shop/=alice", 2)):
            hardware_keys.allow_touches(net["carol"], touches)
            self.assertEqual(self.touches(command, stdin=b"other" * ("put" in command), code=2), touches + 1)
            self.assertRegex(self.done.err, "not plugged in.*touched.*PIN")
        hardware_keys.allow_touches(net["carol"], None)

        self.assertEqual((net.opens().out, json.loads(net.do("alice", "change list --json").out)["changes"]), (VALUE, []))
        net.do("carol", f"secret put {NAME}", stdin=VALUE.encode())

    def step_6_approvals(self):
        net = self.net
        net.each(("alice", "bob"), "add --team glass/=bob,carol --workloads web-1 --for glass/ --approvers glass/=bob,carol")
        net.do("web-1", "enroll")
        net.do("carol", "secret put glass/root", stdin=b"approved")
        self.assertEqual(self.touches("approve"), 1)
        self.assertEqual(self.approved("glass/root"), "approved")
        self.assertRegex(net.do("alice", "audit report --secret glass/root", seconds=120).out,
                         "(?s)approved by example.net/bob.*approved by example.net/carol")

    def step_7_services_say_that_they_need_touches_and_end_without_one(self):
        net = self.net
        for command in ("approve --watch --changes", "audit report --follow"):
            job = net["carol"].start(f"enfilade {command}")
            until(lambda job=job: re.search("a touch twice every hour.*--no-passphrase", job.output()) or job.has_ended(), 30, f"{command} warns")
            self.assertFalse(job.has_ended(), job.output())
            os.killpg(job.process.pid, signal.SIGTERM)
            job.wait(code=None)

            hardware_keys.allow_touches(net["carol"], 0)
            self.assertEqual(self.touches(command, code=2), 1)
            hardware_keys.allow_touches(net["carol"], None)

    def step_7_then_approve_follows_a_node_to_another_address(self):
        """Carol's cache keeps the old address, because `approve` spares her the touch for a login."""
        net = self.net
        net.do("alice", "invite")
        net.do("n1", f"node join {net.invitation} --address 10.0.0.11:7601 --gossip 10.0.0.11:7700 --region west --operator alice")
        net.each(("alice", "bob"), "add --nodes n1=alice")
        until(lambda: self.touches("approve") == 1 and "n1" not in self.done.err, 10, "n1 answers")
        net.do("n4", "node stop")
        self.assertIn("Requests may be missing", net.do("carol", "approve").out)
        net.do("n4", "node start", seconds=120)
        renewing.await_node(net, "n4")

    def step_8_a_node_is_replaced(self):
        net = self.net
        renewing.replace(net, "n1", "n5", 15, "alice")
        renewing.repair(net)
        until(lambda: "n1" not in renewing.states(net), 60, "n1 has left")
        net.await_agreement("alice")
        net["n2"].run("enfilade node stop")
        self.assertEqual((net.opens().out, self.approved("glass/root")), (VALUE, "approved"))
        net["n2"].run("enfilade node start", seconds=120)
        renewing.await_node(net, "n2")

    def step_9_a_proof_verifies_offline(self):
        net = self.net
        until_s = time.time() + 1
        net.pass_time(3600)
        period = f"--policy bob --since {renewing.moment(self.began)} --until {renewing.moment(until_s)}"
        self.assertEqual(self.approved("glass/root"), "approved")  # every log passes the end of the period
        net.do("alice", f"audit report {period} --proof week.proof", code=None, seconds=120)
        hashes = net["n3"].run("enfilade network status --local | grep -o -e '--root.*' | sort -u", code=None).out.strip()

        net.add("outsider", 210)
        net.carry("alice", "week.proof", "outsider")
        net.partition("outsider")
        done = net.do("outsider", f"audit verify week.proof {period} {hashes}", code=None)
        net.partition()
        self.assertRegex(done.out + done.err, r"2 walks under the policy bob")

    def step_a_all_hosts_are_restored(self):
        net = self.net
        hosts = ("c1", "n2", "n3", "n4", "n5")
        until(lambda: net["c1"].run(BACK_UP_DATA, code=None, seconds=90).code == 0, 30, "c1 saves the data")
        for name in hosts:
            backups.follow_recipe(net[name])
        for name in hosts:
            packed = net[name].run("tar -cP keys.age /dev/shm/backup.key | base64").out
            net[name].power_off()
            renewing.new_host(net, name, net[name].number).run("base64 -d | tar -xP", stdin=packed.encode())

        case = cases.Case(net, "emergencies/all-hosts", n1="n5", ADDRESS=lambda name: net[name].address)
        case.follow(2, 3, 4, 5)
        for job in case.running.values():
            net.notice(job.wait(seconds=90))
        case.follow(6)
        net.await_agreement("alice")
        self.assertEqual((hardware_keys.level(net), self.approved("glass/root")), (9, "approved"))
        net.do("bob", f"secret put {NAME}", stdin=b"after the restore")
        self.assertEqual(net.opens().out, "after the restore")


@story
class Fido2(People, unittest.TestCase):
    DEVICES = dict.fromkeys(("alice", "bob", "carol"), hardware_keys.fido2)
    MARK, SAYS = "fido2", "touch your key to sign "


@story
class Cards(People, unittest.TestCase):
    DEVICES = {"alice": hardware_keys.card_in_module, "bob": hardware_keys.card_in_module, "carol": hardware_keys.card_in_agent}
    MARK, SAYS = "card-256", "your card signs "


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
