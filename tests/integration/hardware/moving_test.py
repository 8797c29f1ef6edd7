#!/usr/bin/python3
# moving_test: a network of release 0.8 is upgraded, goes back, and then moves its three people to hardware keys while a workload keeps opening.
import json
import re
import shutil
import unittest

import hardware_keys
import machines
import releases
import renewing
import setup_page
import world
from setup_page import ADDRESSES, NAME, VALUE, Opening
from story import story

OLD, OLD_KEY = "/usr/local/old/enfilade", "--key ~/.config/enfilade/key.pem"


@story
class Moving(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with setup_page.programs_of("0.8"):
            cls.net = net = setup_page.Network(setup_page.page_of("0.8"))
        shutil.copytree(releases.programs("0.8"), net.programs / "old")

    def connect(self, person, key):
        return self.net.do(person, f"connect {self.net.do('bob', 'invite').out.strip()} --key {key}")

    def add(self, person, command, **how):
        return self.net.do(person, f"add {command}", stdin=self.net.typed_for(f"enfilade add {command}"), seconds=120, **how)

    def old_get(self, name, options=""):
        done = self.net["web-1"].run(f"{OLD} secret get {name} {options}", code=None, seconds=90)
        return done.code, done.out

    def step_1_release_0_8_has_a_sole_owner_and_an_approver(self):
        net = self.net
        net.each(("bob", "alice"), "add --team solo/=alice --workloads web-1 --for solo/")
        net.do("web-1", "enroll")
        net.do("alice", "secret put solo/key", stdin=b"alone")
        net.do("carol", "secret put shop/kept", stdin=b"kept")

    def step_2_the_change_names_what_still_runs_0_8(self):
        net = self.net
        setup_page.replace_programs(net.programs, world.BIN)
        renewing.restart(net, "n1", "n3")
        net.add("erin", 120)
        self.connect("erin", hardware_keys.fido2(net["erin"]))
        self.assertIn("before 0.9, which accepts no FIDO2 key", net.do("erin", "secret list", code=None).err)

        refusal = self.add("alice", "--auditors erin", code=None)
        self.assertRegex(refusal.err, r"nothing was signed.*nodes: c1, n2, n4\..*signer services, and restart them: c1, n2\..*workloads.*: web-1\.")
        self.assertEqual((refusal.code != 0, json.loads(net.do("alice", "change list --json").out)["changes"]), (True, []))

        renewing.restart(net, "c1", "n2", "n4")
        self.assertEqual(self.old_get(NAME), (0, VALUE))
        self.assertRegex(self.add("alice", "--auditors erin", code=refusal.code).err, r"cannot run\. Upgrade these workloads.*: web-1\.")

    def step_3_cards_that_work_today_raise_nothing_and_0_8_can_return(self):
        net = self.net
        for number, (person, limit) in enumerate((("small", 256), ("large", 2047)), 121):
            said = self.connect(person, hardware_keys.card_in_agent(net.add(person, number), limit))
            self.assertIn(f"hardware: card-{min(limit, 1024)}}}", said.out)
        net.each(("alice", "bob"), "add --auditors small,large")
        net.each(("alice", "bob"), "add --team glass/=bob --workloads web-1 --for glass/ --approvers glass/=large,carol")
        self.assertIn("level 9", self.add("alice", "--approvers glass/=small", code=None).err)
        net.do("web-1", "enroll")
        net.do("bob", "secret put glass/root", stdin=b"approved")
        self.assertEqual((hardware_keys.level(net, "small"), self.approved(OLD)), (6, "approved"))

        setup_page.replace_programs(net.programs, releases.programs("0.8"))
        renewing.restart(net, *ADDRESSES)
        self.assertEqual((hardware_keys.level(net, "small"), self.approved("enfilade")), (6, "approved"))
        setup_page.replace_programs(net.programs, world.BIN)
        renewing.restart(net, *ADDRESSES)

    def approved(self, program):
        job = self.net["web-1"].start(f"{program} secret get glass/root --reason 'a test'")
        request = hardware_keys.await_request(self.net, "large")
        for person in ("large", "carol"):
            self.net.do(person, f"approve yes {request}")
        return job.wait().out

    def step_4_a_sole_owner_moves_with_one_change(self):
        net = self.net
        self.assertEqual(net.opens().out, VALUE)
        self.assertIn("use it with --key", self.connect("alice", hardware_keys.fido2(net["alice"])).err)

        self.assertRegex(net.do("alice", "secret list", code=3).err, r'If you are moving to this key, give --key "/\S*/key.pem"')

        net["n4"].run("enfilade node stop")
        self.assertIn("start, replace or halt them: n4.", self.add("bob", "--replace alice=alice", code=4).err)
        net["n4"].run("enfilade node start", seconds=120)
        net.await_agreement("bob")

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

    def step_5_the_others_move(self):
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

        self.assertEqual((net.opens(name="shop/kept").out, self.approved("enfilade")), ("kept", "approved"))
        status = renewing.status(net)
        self.assertEqual([row["text"] for row in status["findings"] if re.search("removed|former|old key|no longer", row["text"])], [])
        net.do("alice", "audit verify", seconds=120)

    def step_6_a_sole_owner_who_has_lost_the_key_follows_the_description(self):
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

    def step_7_a_node_that_goes_back_does_not_serve_and_loses_nothing(self):
        net = self.net
        setup_page.replace_programs(net.programs, releases.programs("0.8"))
        net["n4"].run("enfilade node stop; enfilade node start", code=None, seconds=240)
        setup_page.replace_programs(net.programs, world.BIN)
        self.assertNotEqual(renewing.states(net)["n4"], "serving")

        renewing.restart(net, "n4")
        self.assertEqual(net.opens().out, VALUE)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
