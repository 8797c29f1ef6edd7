#!/usr/bin/python3
# remarks_test: what setup.md says beside its commands is true: SSH keys, a fifth node, and a new address for c1.
import json
import re
import unittest

import machines
import setup_page
from setup_page import PAGE, VALUE
from story import story
from world import until

KEY_OPTION = re.search(r"add `(--key \S+)` to `connect`", PAGE)[1]
# Only the agent keeps the private key, so no command can ask for a passphrase.
KEY_FILE = KEY_OPTION.split()[1]  # an ordinary SSH key; the directory `hardware` tests FIDO2 keys
LOAD_KEY = (f"mkdir -p $(dirname {KEY_FILE}); ssh-keygen -q -t ed25519 -N '' -f {KEY_FILE}; ssh-agent -a $SSH_AUTH_SOCK >/dev/null; "
            f"ssh-add -q {KEY_FILE}; rm {KEY_FILE}")


class WithSshKeys(setup_page.Network):
    def follow(self, machine, line):
        if line.startswith("enfilade connect "):
            machine.environment["SSH_AUTH_SOCK"] = "/run/ssh-agent"
            machine.run(LOAD_KEY)
            line += f" {KEY_OPTION}.pub"
        super().follow(machine, line)


@story
class Remarks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = WithSshKeys()
        cls.addClassCleanup(cls.net.close)

    def await_serving(self, node):
        def states():
            return {row["node"]: row["state"] for row in json.loads(self.net.do("alice", "network status --json", code=None).out)["nodes"]}
        until(lambda: states().get(node) == "serving", 60, f"{node} serves")

    def default_needs(self):
        policy = self.net.do("carol", "policy new --defaults --name other --workloads web-1").out
        return re.findall(r"(?m)^ +need: (\d)", policy)

    def step_1_the_people_sign_with_ssh_agent(self):
        self.assertEqual(self.net.opened, VALUE)
        for person in ("alice", "bob", "carol"):
            self.net[person].run("grep -rl 'PRIVATE KEY' ~/.config/enfilade", code=1)

    def step_2_a_fifth_node_gives_two_stages(self):
        self.assertEqual(self.default_needs(), ["2"])
        self.net.add("n5", 15).run("apt-get install enfilade-node")
        self.net.invitation = self.net.do("alice", "invite").out.strip()
        self.net.do("n5", f"node join {self.net.invitation} --address 10.0.0.15 --region coast --operator bob", seconds=90)
        self.net.each(("alice", "carol"), "add --nodes n5=bob")
        self.await_serving("n5")
        self.assertEqual(self.default_needs(), ["1", "2"])

    def step_3_workloads_follow_c1_to_a_new_address(self):
        net = self.net
        net.do("c1", "node move --plaintext moved", seconds=90)
        net.carry("c1", "moved", "alice")
        net["c1"].power_off()
        net.machines["c1"] = net.add("c1-new", 30)
        net["c1"].run("apt-get install enfilade-node")
        net.carry("alice", "moved", "c1")
        net.do("c1", "node restore moved --address 10.0.0.30:7600", seconds=90)
        net.each(("alice", "carol"), "add --nodes c1=alice")
        self.await_serving("c1")

        net.do("carol", "secret put shop/later", stdin=VALUE.encode())
        self.assertEqual(net.opens(name="shop/later").out, VALUE)
        net.partition("web-1", "c1-new")  # only c1 can now supply the secret's documents
        self.assertIn("# secret-name: shop/later", net.do("web-1", "chain generate --operation shop/later", seconds=90).out)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
