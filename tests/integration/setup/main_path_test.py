#!/usr/bin/python3
# main_path_test: three people follow setup.md, and then every block of changes.md, nodes.md and the common emergencies.
"""commands.guides runs the main path's blocks for a development network."""
import json
import re
import subprocess
import unittest

import backups
import cases
import hardware_keys
import machines
import setup_page
from follower import BACK_UP_DATA
from setup_page import PAGE, VALUE, blocks_of
from story import story
from wording import FURTHER_TERMS, WORKLOAD_REVOKED
from world import until

UNCHECKED = r"apt-get|--json|--proof|--table|\.html"  # proofs, tables of visits and the audit's page and notes use the further guides' terms
RULES = "\nChanges of the rules. "  # from here on, a report names the documents by their types
FIXED_WORDS = r"^holders:$|^node +role|^  factor "  # scripts read these


@story
class MainPath(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run("mount -t tmpfs tmpfs /mnt && mkdir /mnt/enfilade", shell=True, check=True)  # all machines inherit it
        cls.net, cls.followed = setup_page.Network(), set()

    def blocks(self, heading, page):
        self.followed.update(blocks_of(heading, page))
        return blocks_of(heading, page)

    def change(self, block):
        self.net.do("alice", "invite")
        said = self.net.follow_block(block)
        self.net.await_agreement("alice")
        return said

    def states(self):
        return {row["node"]: row["state"] for row in json.loads(self.net.do("alice", "network status --json", code=None).out)["nodes"]}

    def replace_node(self, block, old, new):
        self.change(block)
        until(lambda: self.states().get(new) == "serving", 30, f"{new} serves")
        cases.repair_shares(self.net)
        until(lambda: old not in self.states(), 60, f"{old} has left")
        self.net.await_agreement("alice")
        self.assertEqual(self.net.opens().out, VALUE)

    def step_01_the_network_is_as_the_page_says(self):
        self.assertEqual(self.net.opened, VALUE)
        self.assertIn(f"in {len(self.net.commands)} commands", PAGE)
        self.assertIn(f"all {len(self.net.rows)} lines", PAGE)
        remarks = json.loads(self.net.do("carol", "policy lint carol --json").out)["remarks"]
        self.assertLessEqual({"no-person", "two-histories"}, {remark["code"] for remark in remarks})

    def step_02_a_workload_is_added_and_removed(self):
        self.blocks("Add a workload", "changes")
        self.net.add_second_workload()
        self.assertEqual(self.net.opens("web-2").out, VALUE)
        self.change(*self.blocks("Remove something", "changes"))
        self.assertEqual(self.net.opens("web-2").code, 3)

    def step_02_an_application_is_added(self):
        net, (add, grant, take) = self.net, self.blocks("Add an application", "changes")
        _, enroll, signing = add.split("\n", 2)
        net.enroll(net.add("mail-1", 201), enroll.replace("INVITATION", net.do("alice", "invite").out.strip()))
        self.change(signing)
        net.finish_enrolling()
        self.assertEqual((net.opens("mail-1", "mail/smtp").out, net.opens("mail-1").code), (VALUE, 3))

        self.change(grant)
        self.assertEqual(net.opens(name="mail/smtp").out, VALUE)
        self.change(take)
        self.assertEqual((net.opens(name="mail/smtp").code, net.opens().out), (3, VALUE))

    def step_03_a_new_kernel_is_admitted(self):
        self.net["web-1"].run(f"unset LD_PRELOAD; tpm measure /var/lib/tpm 4 {'1' * 64}")
        self.assertEqual(self.net.opens().code, 3)
        self.assertIn("new alternative 2: PCR 4 = ", self.change(*self.blocks("Update a kernel", "changes")))
        self.assertEqual(self.net.opens().out, VALUE)
        until(lambda: "policy carol before" not in self.net.do("alice", "network status --json", code=None).out, 5, "the nodes know of the grant")

        for name, lacks_names in (("alice", False), ("c1", True)):  # the nodes show no names to a status key
            done = self.net.do(name, "audit report --json --workload web-1", code=4 * lacks_names)
            self.assertEqual("refused or unfinished" in done.err, lacks_names)

        for command in ("secret list shop/", "secret history shop/db", "secret show shop/db", "audit report --secret shop/db", "audit verify",
                        "network status --without n2", "secret rm shop/db --yes", "secret restore shop/db"):
            self.net.do("carol", command, code=None if "--without" in command else 0)

    def step_04_the_backups_are_made_and_tested(self):
        net = self.net
        net["c1"].run(BACK_UP_DATA, seconds=90)
        until(lambda: "only one host saves the data" in net.do("alice", "network status").out, 20, "the status asks for the second timer")
        self.blocks("Back up", "nodes")
        for host in setup_page.ADDRESSES:
            backups.follow_recipe(net[host])
        net.follow_block(*self.blocks("Test the backups", "nodes"))

    def step_05_a_node_is_restored(self):
        net, (restore, admit) = self.net, self.blocks("Restore or move a node", "nodes")
        net.carry("n2", "keys.age", "bob")
        net["n2"].power_off()
        host = net.machines["n2"] = net.add("n2-new", 22)
        host.run("apt-get install enfilade-node")
        backups.put_key(host)
        net.carry("bob", "keys.age", "n2")

        net.notice(host.run(restore, seconds=90))
        self.change(admit)
        until(lambda: set(self.states().values()) == {"serving"}, 60, "all nodes serve")
        self.assertEqual(net.opens().out, VALUE)
        self.assertRegex(net["web-1"].run(*self.blocks("Rehearse a restore", "nodes")).err, r" n2 +device_name")

    def step_06_a_node_is_replaced(self):
        self.net.add("n5", 15).run("apt-get install enfilade-node")
        self.replace_node("".join(self.blocks("Add a node", "nodes") + self.blocks("Replace a node", "nodes")), "n3", "n5")

    def step_07_an_owner_is_added_and_an_administrator_replaced(self):
        for name, number, heading in (("ivan", 160, "Add an owner"), ("dave", 161, "Replace an administrator")):
            self.net.add(name, number).run("apt-get install enfilade")
            self.change(self.blocks(heading, "changes")[0])
            self.net.do(name, f"secret put shop/{name}", stdin=VALUE.encode())
            self.assertEqual(self.net.opens(name=f"shop/{name}").out, VALUE)

        self.assertIn("the former administrator bob still operates n2", self.net.do("dave", "network status").out)
        self.net.add("n6", 16).run("apt-get install enfilade-node")
        self.replace_node(self.blocks("Replace an administrator", "changes")[1], "n2", "n6")
        self.assertNotIn("former administrator", self.net.do("dave", "network status", code=None).out)

    def step_07_then_alice_moves_to_a_hardware_key(self):
        self.blocks("Move to a hardware key", "changes")
        hardware_keys.move(self.net, "alice", ("dave", "carol"))
        self.assertEqual((hardware_keys.level(self.net), self.net.opens().out), (9, VALUE))

    def step_08_the_common_emergencies(self):
        net = self.net
        with cases.whole(net, "emergencies/halt", bob="dave") as case:
            case.follow(1)
            self.assertEqual(net.opens().code, 3)
            case.follow(3)

        with cases.whole(net, "emergencies/workload", bob="dave") as case:
            case.follow(1)
            self.assertRegex(net.opens().err, f"{WORKLOAD_REVOKED}$")
            case.follow(2)
            self.assertIn("shop/db", net["alice"].run("cat web-1.html").out)
            case.follow(3, 4, stdin=VALUE.encode())

        net.do("dave", "secret put shop/db", stdin=b"the thief's value")
        net["dave"].run("rm -r .config/enfilade")
        with cases.whole(net, "emergencies/administrator-key", bob="dave") as case:
            said = case.follow(1, 2, 3)
            case.assert_names(4, "Undo:")
            net["carol"].run(re.search(r"Undo: `([^`]* shop/db[^`]*)`", said)[1])
        self.assertEqual(net.opens().out, VALUE)

    def step_09_the_output_has_no_further_terms(self):
        said = "".join(done.out.partition(RULES)[0] + done.err for command, done in self.net.transcript
                       if done.code == 0 and not re.search(UNCHECKED, command))
        self.assertIn("Who must sign", said)
        self.assertEqual({line for line in said.splitlines() if re.search(FURTHER_TERMS, re.sub(FIXED_WORDS, "", line))}, set())

    def step_10_no_block_was_left_out(self):
        pages = "".join((cases.MANUAL / page).read_text() for page in ("changes.md", "nodes.md"))
        self.assertEqual(set(re.findall(r"(?ms)^```sh host\n(.*?)^```$", pages)), self.followed)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
