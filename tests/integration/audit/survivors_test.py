#!/usr/bin/python3
# survivors_test: setup.md's feed says who added an auditor, and the history is saved before three lost hosts are restored.
"""The test has no systemd, so it runs the units' commands itself."""
import json
import os
import re
import signal
import subprocess
import unittest

import backups
import cases
import following
import hardware_keys
import machines
import renewing
import setup_page
import tpm_checks
from setup_page import NAME, VALUE, blocks_of
from story import story
from world import TOP, until

LOST, SURVIVORS = ("c1", "n1", "n2"), ("n3", "n4")
OPENINGS = 3


def command_of(unit):
    return re.search(r"(?m)^ExecStart=(.*)", (TOP / f"deploy/systemd/{unit}.service").read_text())[1]


@story
class Survivors(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run("mount -t tmpfs tmpfs /mnt && mkdir /mnt/enfilade", shell=True, check=True)  # all machines inherit it
        cls.net = hardware_keys.Fido2Network()
        cls.addClassCleanup(cls.net.close)

    def add_auditor(self, name, connected):
        for person in ("alice", "bob"):
            self.net.do(person, f"add --auditors {name}", stdin=(connected.err + connected.out).encode(), seconds=90)
        self.net.await_agreement("alice")

    def step_1_the_feed_of_the_setup_page_says_who_added_an_auditor(self):
        net, [block] = self.net, blocks_of("8. Start the feed", "setup")
        _, connect, signers, add, _, enable = block.splitlines()
        self.assertEqual((signers, add), ("# on alice, bob", "enfilade add --auditors audit-feed"))
        self.add_auditor("audit-feed", net["c1"].run(connect))
        feed = net["c1"].start(command_of(enable.removeprefix("systemctl enable --now ")))
        until(lambda: net["c1"].run("test -e /var/lib/enfilade-audit/cursor", code=None).code == 0, 30, "the feed has started")

        self.add_auditor("eve", net["carol"].run('enfilade connect "$(enfilade invite)" --config eve/client.yaml --name eve --no-passphrase'))
        change, = until(lambda: following.select(map(json.loads, feed.read(1).split("\n")[:-1]), event="change", type="root"), 30, "the event")
        self.assertIn("eve", " ".join(change["changes"]))
        self.assertEqual(sorted(name.rpartition("/")[2] for name in change["signers"]), ["alice", "bob"])

        again = net["c1"].run(connect.replace("/var/lib/enfilade-audit/", "/root/restored/"))
        for person in ("alice", "bob"):
            net.do(person, "add --replace audit-feed=audit-feed", stdin=(again.err + again.out).encode(), seconds=90)
        net.await_agreement("alice")
        net.do("c1", "audit status --config /root/restored/client.yaml")
        os.killpg(feed.process.pid, signal.SIGTERM)
        feed.wait(code=None)

    def lose_hosts(self):
        net = self.net
        for _ in range(OPENINGS - 1):
            self.assertEqual(net.opens().out, VALUE)
        net["c1"].run(command_of("enfilade-backup"), seconds=90)
        until(lambda: not renewing.copy_warnings(net), 60, "the names are copied")

        for name in setup_page.ADDRESSES:
            backups.follow_recipe(net[name])
        for name in LOST:
            packed = net[name].run("tar -cP keys.age /dev/shm/backup.key | base64").out
            net[name].power_off()
            renewing.new_host(net, name, net[name].number).run("base64 -d | tar -xP", stdin=packed.encode())
        net.pass_time(4 * 86400)  # the status expires

    def assert_saved(self, page):
        self.assertIn(f'<td>{NAME}</td><td>web-1</td><td class="n">{OPENINGS}</td>', self.net["n3"].run(f"cat {page}; rm {page}").out)

    def step_2_the_page_and_the_restore_say_to_save_the_history(self):
        net = self.net
        self.lose_hosts()
        with cases.whole(net, "emergencies/all-hosts", ADDRESS=lambda name: net[name].address) as case:
            case.follow(1, 2)
            self.assert_saved("history.html")
            self.assertEqual([row["secret"] for row in json.loads(net["n3"].run("cat history.json").out)], [NAME] * OPENINGS)

            # The survivors' operators have not read step 1.
            for name in SURVIVORS:
                case.running[name] = job = net[name].start("enfilade network restore /mnt/enfilade")
                until(lambda job=job: "fingerprint" in job.output() or job.has_ended(), 90, f"{name} waits")
            warning = re.search(r"warning: n3 still knows who opened what.*", case.running["n3"].output())
            self.assertTrue(warning, case.running["n3"].output())
            start, save = re.findall(r"`([^`]+)`", warning[0])
            for name in SURVIVORS:
                case.interrupt(name)
            case.running["n3"] = net["n3"].start(start)  # it would wait three minutes for the mirrors
            until(lambda: net["n3"].run(save, code=None, seconds=120).code == 0, 60, "the node answers on its own host")
            case.interrupt("n3")
            self.assert_saved("history.html")

            for name in SURVIVORS:
                case.running[name] = net[name].start("enfilade network restore /mnt/enfilade")
            case.follow(3, options={"c1, n1, n2, n3, n4": ", ".join(LOST)})
            case.follow(4, 5)
            for job in case.running.values():
                net.notice(job.wait(seconds=90))
            case.follow(6)
            case.follow(7, options={"c1, n1, n2, n3, n4": ", ".join(LOST)})

    def step_3_a_report_says_that_the_logs_begin_later(self):
        net = self.net
        net.await_agreement("alice")
        cases.Case(net, "emergencies/workload").follow(2, code=4)
        page = net["alice"].run("cat web-1.html").out
        self.assertNotIn("&check;", page)
        start = re.search(r"before (\S+) may be missing", page)[1]
        self.assertIn(f"The period is <b>from {start} ", page)

        self.assertRegex(net.do("alice", "audit report --workload web-1").out, rf"\ANote: Walks, puts and removals before {start} may be missing")
        net.do("alice", "audit report --since 90d --json")
        net.do("alice", f"audit report --workload web-1 --since {start} --out later.html")
        self.assertIn("&check;", net["alice"].run("cat later.html").out)

    def step_4_the_survivors_and_the_restored_hosts_enforce_the_tpm_check(self):
        net = self.net
        net.do("alice", "invite")
        policy, = tpm_checks.admitted(net, "n3")
        self.assertEqual({tpm_checks.state(net, node)["root"]["hash"] for node in tpm_checks.NODES}, {net.invitation.rpartition("/")[2]})

        members = net.stages()[0]["members"]
        self.assertTrue(set(members) & set(LOST) and set(members) & set(SURVIVORS), members)

        def all_have_served():
            self.assertEqual(net.opens().out, VALUE)
            return all(json.loads(net.do(node, "network status --local --json", code=None).out)[0]["counters"]["releases"] for node in members)
        until(all_have_served, 10, "each member has served a walk")
        tpm_checks.assert_checked(net, policy)


if __name__ == "__main__":
    machines.isolate()
    unittest.main(verbosity=2)
