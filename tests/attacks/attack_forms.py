#!/usr/bin/python3
# attack_forms: somebody presents a signature that a person's key has made for another purpose, without a touch, or twice.
"""The keys are in files, and `ssh_forms` signs with them as a card or a FIDO2 key would. A new auditor's marked line admits that form."""
import functools
import json
import re
import unittest

import logins
import many_envelopes
import ssh_forms
from cryptography.hazmat.primitives import serialization
from enfilade_ref import sshsig
from ssh_forms import card, fido2
from story import story
from team_nodes import TeamNodes, text_of
from world import until


def plain(key, text):
    return key.sign(text)


@story
class Forms(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = TeamNodes("forms", tpm=False)
        cls.addClassCleanup(w.close)
        w.put("frank", "shop/db", "right")
        cls.envelope, cls.generations = w.envelope("shop/db"), iter(range(2, 1000))

    def next_version(self):
        return many_envelopes.with_fields(text_of(self.envelope), generation=next(self.generations))

    def publish(self, *notes):
        with self.w.line("n1", "frank") as line:
            return line.publish(*notes)

    def by_frank(self, text, *signatures):
        return ssh_forms.signed(text, f"{self.w.domain}/frank", self.w.key("frank"), *signatures)

    def store(self, signature):
        return self.publish(self.by_frank(self.next_version(), signature))[0]

    def log_in(self, signature):
        with logins.Line(self.w, "n1") as line:
            login = line.signed_login(self.w.key("alice"))
            text = logins.login_text(self.w.domain, line.key_hash, login["expires_ms"])
            return line.ask("Login", login | {"signature": signature(self.w.key("alice"), text)})[0]

    def assert_refused(self, signature):
        self.assertEqual((self.store(signature), self.log_in(signature)), ("signature", "signature"))

    def mark(self, who):
        next(row for row in self.w.described["holders"] if row["name"] == who)["hardware"] = "fido2"

    def step_1_without_the_roots_line_only_a_login_may_have_the_form(self):
        self.assertEqual([self.store(card), self.store(fido2)], ["signature"] * 2)
        self.assertEqual([self.log_in(card), self.log_in(fido2), self.store(plain)], ["LoggedIn", "LoggedIn", "ok"])

    def step_2_a_marked_line_admits_the_form(self):
        w = self.w
        w.connect("erin")
        self.mark("erin")
        w.described["auditors"] = ["erin"]
        w.change("alice", "bob", planner="alice")
        self.assertEqual(json.loads(w.on("alice", "network", "status", "--json", code=None).out)["network_level"], 9)
        self.assertEqual([self.store(card), self.store(fido2), self.store(plain)], ["ok"] * 3)

    def step_3_a_signature_without_a_touch(self):
        for flags in (0x00, 0x04, 0xfe):
            self.assert_refused(functools.partial(fido2, flags=flags))
        self.assertEqual(self.store(functools.partial(fido2, flags=0x05)), "ok")

    def step_4_a_signature_for_git(self):
        for form in (card, fido2):
            self.assert_refused(functools.partial(form, namespace=b"git"))

    def step_5_a_signature_for_a_web_site(self):
        self.assert_refused(functools.partial(fido2, application=b"example.net"))

    def step_6_a_signature_is_presented_as_another_form(self):
        def for_ssh_login(key, text):  # the server chooses the session's id
            return sshsig.strings(sshsig.CARD, key.sign(sshsig.strings(text) + b"\x32"))

        self.assert_refused(lambda key, text: sshsig.strings(sshsig.CARD, key.sign(text)))
        self.assert_refused(for_ssh_login)
        self.assert_refused(lambda key, text: card(key, text)[-64:])
        self.assert_refused(lambda key, text: sshsig.strings(sshsig.CARD, fido2(key, text)[-69:-5]))
        self.assert_refused(lambda key, text: sshsig.strings(b"ssh-ed25518", card(key, text)[-64:]))

    def step_7_one_administrator_signs_in_every_form(self):
        w = self.w
        policy = text_of(w.fetch("n1", "policy", name="frank")[0])
        text = re.sub(r"(?m)^version: (\d+)", lambda found: f"version: {int(found[1]) + 1}", policy)
        alone = ssh_forms.signed(text, f"{w.domain}/alice", w.key("alice"), plain, card, fido2, functools.partial(fido2, counter=2))
        with w.line("n1") as line:
            self.assertEqual(line.publish(alone), ["threshold"])
            self.assertEqual(line.publish(alone + ssh_forms.line(f"{w.domain}/bob", logins.public(w.key("bob")), fido2(w.key("bob"), text.encode()))),
                             ["ok"])

    def step_8_another_counter_is_no_conflict_and_a_wrong_line_closes_nothing(self):
        text = self.next_version()
        self.assertEqual(self.publish(self.by_frank(text, fido2)), ["ok"])
        self.assertEqual(self.publish(self.by_frank(text, functools.partial(fido2, counter=2))), ["ok"])
        self.assertEqual(self.publish(self.by_frank(self.next_version(), functools.partial(fido2, flags=0), plain)), ["ok"])

    def step_9_a_key_is_removed_before_its_marked_successor_has_signed(self):
        w = self.w
        w.connect("dave")
        self.mark("dave")
        old = next(row["key"] for row in w.described["holders"] if row["name"] == "erin")
        w.describe("holders", "erin")
        w.described |= {"auditors": ["dave"], "removed": [f"key/{old}"]}
        w.plan("alice")
        w.sign("alice")
        self.assertIn("Still to sign: dave", w.on("bob", "change", "sign", w.planned).out)
        w.sign("dave")
        w.settle()

    def step_a_a_status_key_signs_in_the_form(self):
        w = self.w
        key = serialization.load_pem_private_key(next(w.etc("c1").rglob("status*.pem")).read_bytes(), None)
        until(lambda: w.fetch("n1", "status"), 10, "n1 has a status")
        text = re.sub(r"(?m)^version: (\d+)", lambda found: f"version: {int(found[1]) + 5}", text_of(w.fetch("n1", "status")[0]))
        with logins.Line(w, "n1") as line:
            line.log_in(key)
            self.assertEqual(line.publish(ssh_forms.signed(text, f"{w.domain}/c1", key, card)), ["threshold"])
            self.assertEqual(line.publish(ssh_forms.signed(text, f"{w.domain}/c1", key, plain)), ["ok"])


if __name__ == "__main__":
    unittest.main()
