#!/usr/bin/python3
# moving_test: the network of setup.md moves its three people to hardware keys while a workload keeps opening.
import json
import re
import unittest

import hardware_keys
import machines
import renewing
import setup_page
from setup_page import VALUE, Opening
from story import story

OLD_KEY = "--key ~/.config/enfilade/key.pem"


@story
class Moving(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network()

    def connect(self, person, key):
        return self.net.do(person, f"connect {self.net.do('bob', 'invite').out.strip()} --key {key}")

    def add(self, person, command, **how):
        return self.net.do(person, f"add {command}", stdin=self.net.typed_for(f"enfilade add {command}"), seconds=120, **how)

    def step_1_the_network_has_a_sole_owner_and_an_approver(self):
        net = self.net
        net.each(("bob", "alice"), "add --team solo/=alice --workloads web-1 --for solo/")
        net.do("web-1", "enroll")
        net.do("alice", "secret put solo/key", stdin=b"alone")
        net.do("carol", "secret put shop/kept", stdin=b"kept")

    def step_2_cards_read_and_approve_without_the_form_of_openssh(self):
        net = self.net
        for number, (person, limit) in enumerate((("small", 256), ("large", 2047)), 121):
            said = self.connect(person, hardware_keys.card_in_agent(net.add(person, number), limit))
            self.assertIn(f"hardware: card-{min(limit, 1024)}}}", said.out)
        net.each(("alice", "bob"), "add --auditors small,large")
        net.each(("alice", "bob"), "add --team glass/=bob --workloads web-1 --for glass/ --approvers glass/=large,carol")
        net.do("web-1", "enroll")
        net.do("bob", "secret put glass/root", stdin=b"approved")
        self.assertEqual((hardware_keys.level(net, "small"), self.approved()), (6, "approved"))

    def approved(self):
        job = self.net["web-1"].start("enfilade secret get glass/root --reason 'a test'")
        request = hardware_keys.await_request(self.net, "large")
        for person in ("large", "carol"):
            self.net.do(person, f"approve yes {request}")
        return job.wait().out

    def step_3_a_sole_owner_moves_with_one_change(self):
        net = self.net
        self.assertEqual(net.opens().out, VALUE)
        self.assertIn("use it with --key", self.connect("alice", hardware_keys.fido2(net["alice"])).err)

        self.assertRegex(net.do("alice", "secret list", code=3).err, r'If you are moving to this key, give --key /\S*/key.pem')

        with Opening(net, ("alone",), name="solo/key"):
            said = self.add("bob", "--replace alice=alice").out
            self.assertRegex(said, "To keep the secrets of solo/.*--key and the old key")
            self.assertRegex(said, r"If you distrust those, `enfilade change show \w+ --full` lists them")
            self.assertNotIn("Undo:", said)
            self.assertIn("alice with the new key", self.add("carol", "--replace alice=alice").out.splitlines()[-1])
            self.assertEqual(self.add("alice", "--replace alice=alice").out.splitlines()[-1], "Still to sign: alice with the old key.")
            self.assertEqual(hardware_keys.level(net, "bob"), 6)
            self.add("alice", f"--replace alice=alice {OLD_KEY}")
            net.await_agreement("alice")

        self.assertEqual(hardware_keys.level(net), 9)
        net.do("alice", f"secret list {OLD_KEY}", code=3)
        net.do("alice", "secret put solo/key", stdin=b"with the new key")
        self.assertEqual(net.opens(name="solo/key").out, "with the new key")

    def step_4_the_others_move(self):
        net = self.net
        with Opening(net):
            net.do("bob", "policy object bob")  # only the nodes and Bob have that note now
            self.connect("carol", hardware_keys.card_in_module(net["carol"]))
            net.each(("alice", "bob", "carol"), "add --replace carol=carol,approver/carol=carol")
            net.do("alice", "invite")
            net.do("bob", f"connect {net.invitation} --key {hardware_keys.fido2(net['bob'])}")
            for person in ("alice", "carol", "bob"):
                self.add(person, "--replace bob=bob")
            self.add("bob", f"--replace bob=bob {OLD_KEY}")
            net.await_agreement("alice")

        self.assertEqual((net.opens(name="shop/kept").out, self.approved()), ("kept", "approved"))
        status = renewing.status(net)
        self.assertEqual([row["text"] for row in status["findings"] if re.search("removed|former|old key|no longer", row["text"])], [])
        net.do("alice", "audit verify", seconds=120)

    def step_5_a_sole_owner_who_has_lost_the_key_follows_the_description(self):
        net = self.net
        net.do("bob", "invite")
        net.do("alice", f"connect {net.invitation} --key {hardware_keys.fido2(net['alice'])}")
        said = self.add("bob", "--replace alice=alice").out
        option = re.search(r"If that key is lost, cancel this change, and add (--team \S+) to the command", said)[1]
        net.do("bob", f"change cancel {json.loads(net.do('bob', 'change list --json').out)['changes'][0]['id']}")

        net.each(("bob", "carol", "alice"), f"add --replace alice=alice {option}")
        net.do("alice", "secret put solo/key", stdin=b"put again")
        net.do("web-1", "enroll")
        self.assertEqual(net.opens(name="solo/key").out, "put again")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
