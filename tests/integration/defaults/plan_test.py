#!/usr/bin/python3
# plan_test: `plan` proposes nothing for a file that states what it cannot apply, and its advice has the intended effect.
import json
import re
import tempfile
import unittest
from pathlib import Path

import yaml

import adding

SIGNERS, VALUE = ("alice", "bob", "frank"), "open sesame"


class Plan(unittest.TestCase):
    """Frank owns shop/ and mail/. Each case leaves web-1 admitted to both."""

    @classmethod
    def setUpClass(cls):
        cls.w = w = adding.before_first_change("plan")
        cls.addClassCleanup(w.close)
        adding.first_change(w)
        adding.agree(w, SIGNERS, "add --team mail/=frank --workloads web-1 --for mail/")
        w.on("web-1", "enroll", "--dir", w.etc("web-1"))
        w.on("frank", "secret", "put", "mail/smtp", stdin=VALUE.encode())

    def export(self, prefixes=None, **keys):
        """Returns the network's file in a new directory, with these prefixes for web-1."""
        path = Path(tempfile.mkdtemp(dir=self.w.home("alice"))) / "network.yaml"
        self.w.on("alice", "plan", "--export", path)
        network = yaml.safe_load(path.read_text()) | keys
        if prefixes:
            network["workloads"][0]["for"] = prefixes
        path.write_text(yaml.safe_dump(network))
        return path

    def pending(self):
        changes = json.loads(self.w.on("alice", "change", "list", "--json").out)["changes"]
        return [change["id"] for change in changes if change["state"] == "waiting"]

    def refusal(self, path):
        refused = self.w.on("alice", "plan", path, code=2)
        self.assertEqual(self.pending(), [])
        self.w.on("alice", "plan", path, "--check", code=3)
        return refused.err

    def assert_proposed(self, path):
        """A change that waits for signatures is no failure."""
        change = json.loads(self.w.on("alice", "plan", path, "--json").out)["id"]
        self.assertEqual(self.pending(), [change])
        self.w.on("alice", "change", "cancel", change)

    def test_an_edit_of_for_is_refused_with_the_command_that_makes_it(self):
        for prefixes, days in ((["shop/"], 400), (["shop/", "mail/"], 500)):
            path = self.export(prefixes, retention_days=days)
            [command] = re.findall(r"`enfilade ((?:add|remove) [^`]+)`", self.refusal(path))
            adding.agree(self.w, SIGNERS, command)
            self.assertEqual(self.w.on("web-1", "secret", "get", "mail/smtp", code=None).out, VALUE * ("mail/" in prefixes))

            self.assertIn("plan --export", self.refusal(path))
            self.w.on("alice", "plan", self.export(prefixes), "--check")
            self.assert_proposed(self.export(prefixes, retention_days=days))

    def test_a_policy_that_would_be_skipped_is_refused(self):
        path = self.export(retention_days=600)
        stray = path.parent / "policies/more/extra.yaml"
        stray.parent.mkdir()
        stray.write_text((path.parent / "policies/mail.yaml").read_text().replace("name: mail", "name: extra", 1))
        self.refusal(path)

        stray.unlink()
        self.assert_proposed(path)

    def test_a_halt_stops_no_plan(self):
        for halt, days in (("node/n4", 700), ("policy/mail", 800)):
            earlier = self.export(retention_days=days)
            self.w.on("c1", "halt", halt)
            self.assert_proposed(earlier)
            self.assert_proposed(self.export(retention_days=days + 1))

            self.w.sign("alice", "bob", change=json.loads(self.w.on("alice", "plan", "--lift-halt", halt, "--json").out)["id"])
            self.w.settle()


if __name__ == "__main__":
    unittest.main()
