#!/usr/bin/python3
# messages_test: the messages after everyday mistakes name the real cause.
import shutil
import unittest

import machines
import setup_page
from setup_page import NAME, VALUE
from story import story
from terminal import Terminal

AS_USER = "setpriv --reuid 65534 --regid 65534 --clear-groups env HOME=/nonexistent"
DAY_S = 86400


@story
class Messages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network()

    def step_1_a_command_lacks_sudo(self):
        self.assertIn("run this command with sudo", self.net["c1"].run(f"cd /; {AS_USER} enfilade network status", code=2).err)

        for daemon in ("enfilade-tokend", "enfilade-node"):
            closed = f"install -m 600 /dev/null /tmp/closed.yaml; cd /; {AS_USER} {daemon} run --config /tmp/closed.yaml"
            self.assertRegex(self.net["c1"].run(closed, code=2).err, "denied; check its mode and owner")

        own = f"install -o 65534 -m 0 /dev/null /tmp/own.yaml; cd /; {AS_USER} enfilade secret get {NAME} --config /tmp/own.yaml"
        self.assertRegex(self.net["web-1"].run(own, code=2).err, "denied; check its mode and owner")

    def step_2_a_refusal_names_every_owner(self):
        for command in (f"secret put {NAME}", "secret rm shop/none --yes"):
            with self.subTest(command):
                self.assertIn("the owners example.net/carol and example.net/bob", self.net.do("alice", command, stdin=b"new", code=3).err)
        self.assertRegex(self.net.opens(name="shop/none").err, "there is no secret 'shop/none'$")

    def step_3_add_asks_for_no_lines_that_it_cannot_use(self):
        net = self.net
        for options in ("--fit shop/", "--approvers shop/=alice,bob,carol"):
            with self.subTest(options):
                terminal = Terminal([shutil.which("nsenter"), "--target", net["alice"].init, "--mount", "--net", "--pid", "--uts",
                                     "enfilade", "add", *options.split(), "--dry-run"], net.environment)
                self.addCleanup(terminal.close)
                self.assertNotEqual(terminal.shows("Paste|nothing to sign|You are proposing")[0], "Paste")

        self.assertIn("which no argument names", net.do("alice", "add --fit shop/", stdin=net.rows["n1", "fingerprint"].encode(), code=2).err)

    def step_4_a_fault_in_a_list_is_named(self):
        for options, fault in (("--approvers glass/=Bob", "lower case"), ("--approvers Glass/=bob", "lower case"),
                               ("--approvers glass/=bob:Laptop", "lower case"), ("--approvers glass=bob", "ends with a slash"),
                               ("--approvers glass/=bob,", "A name is missing"), ("--wait-for-approval Glass/=4h", "lower case"),
                               ("--admins Dave", "lower case"), ("--nodes n5", "A name is missing"), ("--admins dave=n5", "no equals sign"),
                               ("--workloads web+2", "begins with a letter or digit")):
            with self.subTest(options):
                said = self.net.do("alice", f"add {options}", code=2).err
                self.assertIn(fault, said)
                self.assertNotIn("spaces", said)
        self.assertIn("without spaces", self.net.do("alice", "add --approvers 'glass/=bob, carol'", code=2).err)

    def step_5_a_workload_has_been_cut_off_for_days(self):
        net = self.net
        net.partition("web-1")
        net.pass_time(4 * DAY_S)
        said = net["web-1"].run(f"enfilade secret get {NAME}", code=4).err
        self.assertRegex(said, "has expired. Check that the nodes run, and that this machine can reach them$")
        self.assertNotIn("document status", said)

        net.partition()
        self.assertEqual(net["web-1"].run(f"enfilade secret get {NAME} --wait=90s", seconds=120).out, VALUE)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
