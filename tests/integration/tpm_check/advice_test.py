#!/usr/bin/python3
# advice_test: status tells the truth about a host on which tokend cannot make its list, and following its advice closes no secret.
import pathlib
import shutil
import unittest

import machines
import renewing
import setup_page
import shutdown
import tpm_checks
from follower import Follower
from setup_page import NAME, VALUE
from tpm_checks import DIRECTORY, NODES
from world import until

NO_SECCOMP = "without_call seccomp EINVAL"


class Advice(unittest.TestCase):
    def setUp(self):
        shutdown.expects_disagreements = True
        self.net = setup_page.Network()
        self.addCleanup(self.net.close)
        self.people = Follower(self.net)
        shutil.copy(pathlib.Path(__file__).with_name("without_call"), self.net.programs / "bin")

    def texts(self, name):
        return [row["text"] for row in self.people.report()["findings"] if row["name"] == name]

    def test_damaged_lists(self):
        for node in NODES:
            self.net[node].run(f"truncate --size 100 {DIRECTORY}/list")
        self.assertNotEqual(self.net.opens().code, 0)
        until(lambda: {renewing.states(self.net)[node] for node in NODES} == {"refusing"}, 10, "no node is called serving")
        self.assertEqual(self.people.tolerances(), {NAME: -1})

        self.assertRegex(self.net["n1"].run("enfilade node start", code=4, seconds=120).err, "list is damaged.*`enfilade node tpm-check reset`")
        self.people.clear("tpm-check reset")
        self.assertRegex(self.net.do("n1", "node start").out, "state +serving")
        self.assertEqual((self.people.tolerances(), self.net.opens().out), ({NAME: 1}, VALUE))
        self.assertEqual([command for _, command in self.people.steps if "tpm-check off" in command], [])
        tpm_checks.assert_checked(self.net, *tpm_checks.admitted(self.net, "n1"))

    def test_full_disks(self):
        net = self.net
        for node in NODES:
            net[node].run(f"cp -a {DIRECTORY} saved; mount -t tmpfs -o size=256k tmpfs {DIRECTORY}; cp -aT saved {DIRECTORY}")
            net[node].run(f"cat /dev/zero >{DIRECTORY}/filler", code=1)
        net.add_second_workload()

        with setup_page.Opening(net):
            until(lambda: len(self.texts("tpm-check-list-stale")) == len(NODES), 10, "status names each node")
            for node in NODES:
                self.assertIn("No space left", net.do(node, "node tpm-check reset", code=1).err)
            self.assertIn("disk is full", net.opens("web-2").err)
            for text in self.texts("tpm-check-list-stale"):
                self.assertRegex(text, "disk is full[^`]*$")
            self.assertEqual(self.people.tolerances(), {NAME: 1})
            self.assertIn("No check of the hosts is known to protect it", net.do("carol", f"secret show {NAME}").out)

            for node in NODES:
                net[node].run(f"rm {DIRECTORY}/filler")
            self.assertEqual(net.opens("web-2").out, VALUE)
            until(lambda: not self.texts("tpm-check-list-stale"), 30, "the findings end")

    def test_kernels_without_a_call(self):
        net = self.net
        net["n2"].run("enfilade node stop; without_call close_range ENOSYS enfilade node start | cat", seconds=20)
        renewing.await_node(net, "n2")
        net["n2"].run("without_call close_range ENOSYS enfilade node tpm-check reset")

        renewing.back_up(net, "n1")
        started = net["n1"].run(f"enfilade node stop; rm -r {DIRECTORY}; {NO_SECCOMP} enfilade node start", code=4, seconds=120)
        self.assertRegex(started.out, "state +refusing")
        self.assertRegex(started.err, "tokend has no list.*`enfilade node tpm-check reset`")
        until(lambda: "refuses a seccomp filter" in "".join(self.texts("node-refusing")), 10, "an upgrade would stop at n1")
        self.assertIn("refuses a seccomp filter", net.do("n1", "node tpm-check reset", code=4).err)
        self.assertEqual(net.opens().out, VALUE)

        net["n1"].power_off()
        restored = renewing.new_host(net, "n1", net["n1"].number)
        restored.run("base64 -d | tar -x", stdin=net.key_backups["n1"].encode())
        joining = renewing.new_host(net, "n5", 15)
        for host, command in ((restored, "restore keys"), (joining, f"join {net.invitation} --region north --operator erin")):
            said = host.run(f"{NO_SECCOMP} enfilade node {command} --address {host.address}:7600", code=2, seconds=120).err
            self.assertRegex(said, "(?s)refuses a seccomp filter.*`enfilade node tpm-check off`.*`enfilade node start`")
            self.assertIn("fingerprint", host.run("enfilade node tpm-check off && enfilade node start", seconds=120).out)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
