#!/usr/bin/python3
# status_role_test: no change leaves the status role to keys that cannot sign, and a network that has such a root already opens again.
import json
import re
import unittest

import cases
import hardware_keys
import machines
import renewing
from finding_names import NO_BACKUPS, findings_named
from many_applications import next_version, text_of
from setup_page import VALUE, Opening
from story import story
from world import until

CANNOT_SIGN = "cannot sign the status"
ROOT_IS_PUBLISHED = "the new root is published, and no secret opens until this command succeeds"


def await_opening(net):
    until(lambda: net.opens().out == VALUE, 30, "the secret opens")


def write_change(net, signer, file):
    """Bob and Carol sign a file that makes this key the only signer."""
    command = f"add --only-signers {signer} --file {file}"
    net.do("bob", command, stdin=net.typed_for(f"enfilade {command}"))
    net.carry("bob", file, "carol")
    net.do("carol", command, stdin=net.typed_for(f"enfilade {command}"))
    net.carry("carol", file, "bob")


@story
class Refusals(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = hardware_keys.Fido2Network()

    def step_1_a_hardware_key_cannot_be_the_only_signer(self):
        for options in ("", "--file status.change"):
            refused = self.net.do("bob", f"add --only-signers bob {options}", code=2)
            self.assertRegex(refused.err, f"example.net/bob is a FIDO2 key, which {CANNOT_SIGN}.*emergencies/status-key.md")
        self.net["bob"].run("test ! -e status.change")

    def step_2_the_signer_does_not_start_with_it(self):
        before = hardware_keys.requests(self.net["bob"])
        self.assertIn(CANNOT_SIGN, self.net["bob"].run("timeout 10 enfilade signer", code=2).err)
        self.assertEqual(hardware_keys.requests(self.net["bob"]), before)

    def step_3_beside_other_keys_it_gets_a_warning_and_spoils_no_lift(self):
        """A status with a signature of Bob's would be invalid, because the nodes check it as that of a status key."""
        net = self.net
        described = " ".join(net.each(("bob", "carol"), "add --signers bob").split())
        self.assertIn(f"The status key of bob is a FIDO2 key, which {CANNOT_SIGN}", described)
        [finding] = findings_named(renewing.status(net), "signer-keys-unusable")
        self.assertEqual(finding["state"], "warning")

        net.do("c1", "halt network")
        self.assertIn(CANNOT_SIGN, net.do("bob", "halt network", code=2).err)
        net.do("bob", "plan --lift-halt network --sign")
        self.assertIn("Still to sign: alice", net.do("carol", f"change sign {net.change}").out.replace("root role: ", ""))
        net.sign("alice")
        await_opening(net)
        net.each(("bob", "carol"), re.search("`enfilade (.*)`", finding["text"])[1])
        self.assertEqual(findings_named(renewing.status(net), "signer-keys-unusable"), [])

    def step_4_a_card_without_its_mark_fails_the_trial_before_the_root_is_published(self):
        net = self.net
        key = hardware_keys.card_in_agent(net["carol"], 256)
        net.do("carol", f"connect {net.do('bob', 'invite').out.strip()} --name card --config card/client.yaml --key {key}")
        net.messages["card"] = net.messages["card"].replace(", hardware: card-256", "")
        write_change(net, "card", "card.change")

        with Opening(net):
            refused = net.do("carol", f"change apply card.change --key {key}", code=2).err
        self.assertIn("the new status key has not signed a trial text", refused)
        self.assertNotIn(ROOT_IS_PUBLISHED, refused)

    def step_5_an_error_says_whether_the_root_is_published(self):
        """The new key is in an agent, which stops signing after one more request in each attempt."""
        net, bob = self.net, self.net["bob"]
        key = hardware_keys.card_in_agent(bob, 1 << 18)
        net.do("bob", f"connect {net.invitation} --name agent --config agent/client.yaml --key {key}")
        write_change(net, "agent", "agent.change")

        for count in range(10):
            hardware_keys.allow_touches(bob, count)
            said = net.do("bob", f"change apply agent.change --key {key} --wait 1s", code=None, seconds=90).err
            self.assertNotIn("nothing was published", said)
            if ROOT_IS_PUBLISHED in said:
                break
            self.assertEqual(net.opens().out, VALUE, said)
        self.assertIn(ROOT_IS_PUBLISHED, said)
        until(lambda: net.opens().code != 0, 20, "no secret opens")

        hardware_keys.allow_touches(bob, None)
        self.assertIn("`enfilade change apply FILE --key KEY` again", net.do("bob", "add --only-signers agent --file agent.change", code=4).err)
        net.do("bob", f"change apply agent.change --key {key}", seconds=90)
        await_opening(net)


@story
class Closed(unittest.TestCase):
    """Release 0.9 could store such a root. No command plans it, so Bob and Carol sign its text."""

    @classmethod
    def setUpClass(cls):
        cls.net = hardware_keys.Fido2Network()

    def step_1_the_root_closes_the_network(self):
        net = self.net
        root = net["bob"].run("cat $(ls -v .config/enfilade/cache/root-*.note | tail -n 1)").out
        bobs_key = re.search(r"example\.net/bob\+[\w+/]+", root)[0]
        text = re.sub(r"(role: status\n.*\n +keys: ).*", lambda found: f'{found[1]}["{bobs_key}"]', next_version(text_of(root)))
        grants = "".join(re.findall(r"— enfilade:grant.*\n", root))
        net["bob"].run("cat >root.note", stdin=text.encode())
        net["bob"].run("enfilade document sign root.note root.note")
        net["bob"].run("cat >>root.note", stdin=grants.encode())
        net.carry("bob", "root.note", "carol")
        net["carol"].run("enfilade document sign root.note --allow-outage")
        until(lambda: net.opens().code != 0, 20, "no secret opens")

    def step_2_status_names_the_steps_that_open_it(self):
        net = self.net
        report = json.loads(net.do("carol", "network status --json", code=4, seconds=90).out)
        [finding] = findings_named(report, "signer-keys-unusable")
        self.assertIn(CANNOT_SIGN, finding["text"])
        self.assertEqual(finding["state"], "outage")
        self.assertNotIn("leave `enfilade signer` running", json.dumps(report))
        self.assertNotIn("all secrets stop opening at", net.do("carol", "network status", code=4).out)
        page = re.search(r"steps 1 to 3 of (\S+)\.md", finding["text"])[1]

        case = cases.Case(net, page)
        case.follow(1)
        case.follow(2, sends="status.change")
        case.follow(3)
        await_opening(net)

        # No key was stolen here, so n2 gets the role back.
        net.do("n2", f"node join {net.do('bob', 'invite').out.strip()} --status-key --address 10.0.0.12 --region east --operator bob")
        net.each(("bob", "carol"), "add --only-signers n2")
        case.interrupt("bob")
        net.await_agreement("carol")
        self.assertEqual({row["name"] for row in renewing.status(net)["findings"] if row["state"] != "ok"} - NO_BACKUPS, set())
        self.assertEqual(net.opens().out, VALUE)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
