#!/usr/bin/python3
# keys_test: `connect` tries a key before it prints a line, and OpenSSH's `ssh-keygen -Y` agrees with our signatures.
import base64
import re
import textwrap
import unittest

import hardware_keys
import machines
import ssh_forms
from enfilade_ref import note, sshsig


class Keys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = machines.Site()
        host = cls.site.add("c1", 10)
        said = host.run("apt-get install enfilade-node; enfilade network found example.net --address 10.0.0.10 --region r --operator alice",
                        seconds=90)
        cls.invitation = re.search(r"\benfilade:\S{64,}", said.out + said.err)[0]

    def person(self):
        return self.site.add(f"person-{len(self.site.machines)}", 100 + len(self.site.machines))

    def connect(self, machine, key, code=0):
        return machine.run(f"enfilade connect {self.invitation} --key {key}", code=code)

    def assert_refused(self, machine, key, words, code=2):
        done = self.connect(machine, key, code)
        self.assertEqual(done.out, "")
        self.assertRegex(done.err, words)
        machine.run("test ! -e ~/.config/enfilade/client.yaml")

    def test_fido2_keys_that_cannot_be_used(self):
        alice = self.person()
        key = hardware_keys.fido2_in_agent(alice)
        self.assert_refused(alice, hardware_keys.add_fido2(alice, "no-touch", "-t ed25519-sk -O no-touch-required"), "signed without a touch", code=5)
        self.assert_refused(alice, hardware_keys.add_fido2(alice, "other", "-t ed25519-sk -O application=ssh:other"), "another application")
        self.assert_refused(alice, hardware_keys.add_fido2(alice, "p256", "-t ecdsa-sk"), "not an Ed25519 key")

        before = hardware_keys.requests(alice)
        hardware_keys.allow_touches(alice, 0)
        self.assert_refused(alice, key, "trial text.*not plugged in.*touched.*PIN")
        self.assertEqual(hardware_keys.requests(alice), before + 1)

    def test_the_mark_follows_the_length_that_a_card_signs(self):
        for limit, mark in ((256, "card-256"), (1023, "card-256"), (1024, "card-1024"), (3072, "card-1024"), (1 << 18, None)):
            machine = self.person()
            line = self.connect(machine, hardware_keys.card_in_agent(machine, limit)).out
            self.assertEqual(re.findall(r"hardware: (.*)}", line), [mark] * bool(mark), limit)

    def test_an_ordinary_key_in_gpg_agent_gets_no_mark(self):
        """This is GnuPG's real agent. The program in place of its pinentry gives the key an empty passphrase."""
        alice = self.person()
        alice.run("cat >pinentry; chmod +x pinentry", stdin=b"#!/bin/sh\necho OK; while read -r line; do echo OK; done\n")
        alice.run("mkdir -m 700 .gnupg; printf 'enable-ssh-support\npinentry-program /root/pinentry\n' >.gnupg/gpg-agent.conf")
        alice.environment["SSH_AUTH_SOCK"] = alice.run("gpgconf --launch gpg-agent; gpgconf --list-dirs agent-ssh-socket").out.strip()
        alice.run("ssh-keygen -q -t ed25519 -N '' -f id; ssh-add -q id")
        done = self.connect(alice, "id.pub")
        self.assertNotRegex(done.out + done.err, "hardware")

    def test_an_ordinary_key_that_the_agent_lacks_gets_no_line(self):
        """It could be in a card, whose line needs a mark."""
        alice = self.person()
        alice.run("ssh-keygen -q -t ed25519 -N '' -f id")
        line = self.connect(alice, "id").out
        for prepare in (lambda: None, lambda: hardware_keys.card_in_agent(alice)):  # no agent, and one with another key
            prepare()
            done = self.connect(alice, "id.pub", code=2)
            self.assertEqual(done.out, "")
            self.assertIn("ssh-add", done.err)
        alice.run("ssh-add -q id")
        self.assertEqual(self.connect(alice, "id.pub").out, line.replace("}", ", hardware: card-256}"))

    def test_a_wrong_pin_is_tried_once(self):
        bob = self.person()
        key = hardware_keys.card_in_module(bob)
        bob.run("echo 654321 >pin")
        self.assert_refused(bob, key, "the PIN is wrong")

    def test_ssh_keygen_agrees(self):
        """Only a root with the line `accept-sshsig` can have the form. It marks both keys, and needs the signatures of both."""
        alice = self.person()
        keys = {"fido2": hardware_keys.fido2_in_agent(alice), "card-256": "card.pub"}
        alice.run("ssh-keygen -q -t ed25519 -N '' -f card; ssh-add -q card; rm card")
        vkeys = {kind: alice.run(f"enfilade document vkey --key {path} --name {kind}").out.strip() for kind, path in keys.items()}
        marks = "".join(f"# hardware-key: {note.vkey_read(vkey).public.hex()} {kind}\n" for kind, vkey in vkeys.items())
        roles = "".join(f"  - {{role: {role}, threshold: 2, keys: [{', '.join(vkeys.values())}]}}\n"
                        for role in ("root", "roster", "inventory", "policy", "status"))
        text = ("enfilade: root/v1\nnetwork: example.org\nversion: 1\nissued: 2026-01-01T00:00:00Z\nexpires: 2126-01-01T00:00:00Z\n"
                f"# accept-sshsig: level 9\n{marks}tag_profile: 1\nroles:\n{roles}device_cas: []\n")
        alice.run("cat >root.yaml", stdin=text.encode())

        theirs = {"enfilade": "", "git": ""}
        for kind, path in keys.items():
            public = alice.run(f"cut -d' ' -f1,2 {path}").out.strip()
            alice.run(f"enfilade document sign --key {path} --name {kind} root.yaml ours.note")
            [(_, _, signature)] = note.parse(alice.run("cat ours.note; rm ours.note").out.encode())[1]
            blob = b"SSHSIG\0\0\0\1" + sshsig.strings(base64.b64decode(public.split()[1]), b"enfilade", b"", b"sha512", signature)
            armored = "\n".join(["-----BEGIN SSH SIGNATURE-----", *textwrap.wrap(base64.b64encode(blob).decode()), "-----END SSH SIGNATURE-----\n"])
            alice.run(f"cat >ours.sig; echo 'alice {public}' >signers; ssh-keygen -Y verify -f signers -I alice -n enfilade -s ours.sig <root.yaml",
                      stdin=armored.encode())

            for namespace in theirs:
                armored = alice.run(f"ssh-keygen -q -Y sign -n {namespace} -f {path} <root.yaml").out
                blob = base64.b64decode("".join(armored.splitlines()[1:-1]))
                theirs[namespace] += ssh_forms.line(kind, note.vkey_read(vkeys[kind]).public, blob[-len(signature):])

        results = [alice.run("cat >root.note; enfilade document verify root.note",
                             stdin=f"{text}\n{lines}".encode(), code=None) for lines in theirs.values()]
        self.assertEqual([done.code == 0 for done in results], [True, False], results)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
