#!/usr/bin/python3
# undo_test: an owner undoes removals and rolls back, and destroys versions together with two holders of the policy role.
"""Everybody has their own home directory. The policy role is grace, heidi and ivan, with a threshold of two."""
import calendar
import json
import time
import unittest

import wording
from founded import OWNER, Founded
from world import until

DAY = 86400


class Undo(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = Founded("undo", tpm=False, nodes=4)
        cls.addClassCleanup(w.close)
        w.connect("heidi")
        w.connect("ivan")
        w.described["roles"]["policy"] = {"threshold": 2, "holders": ["grace", "heidi", "ivan"]}
        w.change("alice", "bob", "grace", "heidi")

    def setUp(self):
        self.name = f"shop/{self.id().rpartition('.')[2]}"

    def secret(self, verb, *options, **how):
        return self.w.on(OWNER, "secret", verb, self.name, *options, **how)

    def put(self, *values):
        return [json.loads(self.secret("put", "--json", stdin=value.encode()).out)["version"] for value in values]

    def get(self, *options):
        """Returns the value, or the error's name."""
        done = self.w.on("web-1", "secret", "get", self.name, "--json", *options, code=None)
        return done.error if done.code else done.out

    def history(self):
        found = json.loads(self.secret("history", "--json").out)
        return {row["version"]: row["state"] for row in found["versions"] + found["removed"]}

    def ask_to_destroy(self):
        said = json.loads(self.secret("destroy", "--yes", "--json", code=3).err)
        self.assertEqual(said["error"], "approvals")
        self.assertIn(f"2 of grace, heidi, ivan (policy role) to run `enfilade change sign {said['change']}`", said["text"])
        return said["change"]

    def test_rm_and_restore(self):
        self.secret("restore", code=2)
        self.put("one", "two")
        self.assertIn("no removal to undo", self.secret("restore", code=2).err)
        self.assertIn(f"`enfilade secret restore {self.name}` undoes this", self.secret("rm", "--yes").out)
        self.assertEqual([self.get(), self.get("--version", 1), self.history()], ["not-found", "revoked", {2: "removed", 1: "removed"}])
        self.assertEqual(json.loads(self.secret("list", "--json").out), {"secrets": []})

        def deadlines():
            return [row.get("restorable_until") for row in json.loads(self.secret("list", "--removed", "--json").out)["removed"]]
        until(lambda: all(deadlines()), 10, "the nodes count the window")
        self.assertEqual([round((calendar.timegm(time.strptime(text, "%Y-%m-%dT%H:%M:%SZ")) - time.time()) / DAY) for text in deadlines()], [30, 30])
        self.assertRegex(self.secret("history").out, r"KEPT UNTIL.*\n +2  removed +\S+  20")
        self.assertIn(f"Version 2 of {self.name} is removed. It can be restored until 20", self.secret("list", "--removed").out)

        self.assertEqual(self.secret("restore").out, f"Restored {self.name}. Version 2 is current.\n")
        self.assertEqual([self.get(), self.get("--version", 1), self.history()], ["two", "one", {2: "current", 1: "older"}])

    def test_restore_undoes_only_the_last_removal_and_keeps_a_newer_value(self):
        self.put("one")
        self.secret("rm", "--yes")
        second, = self.put("two")
        self.secret("rm", "--yes")
        third, = self.put("three")
        self.secret("restore")
        self.assertEqual((self.get(), self.history()), ("three", {third: "current", second: "older", 1: "removed"}))
        self.assertIn("--from VERSION", self.secret("restore", code=2).err)
        self.secret("restore", "--from", 1)
        self.assertEqual([self.get(), self.get("--version", 1)], ["three", "one"])

    def test_rollback(self):
        self.put("one", "two")
        for words in ([], ["x"], [0], [9], [1, 2]):
            self.secret("rollback", *words, code=2)
        self.assertEqual(json.loads(self.secret("rollback", 1, "--json").out)["version"], 1)
        self.assertEqual([self.get(), self.get("--version", 2), self.history()], ["one", "two", {2: "older", 1: "current"}])
        self.assertEqual([row["version"] for row in json.loads(self.secret("list", "--json").out)["secrets"]], [1])
        self.secret("rm", "--yes")
        self.secret("restore")
        self.assertEqual(self.get(), "one")
        self.secret("put", "--if-version", 1, stdin=b"three")
        self.assertEqual(self.get(), "three")

    def test_the_owner_undoes_what_somebody_else_did_with_the_key(self):
        self.put("good")
        bad, = self.put("bad")
        self.secret("withdraw", "--before", bad)
        self.secret("rm", "--yes")
        self.put("worse")
        self.secret("rm", "--yes")
        change = self.ask_to_destroy()
        self.assertIn("Add --restore", self.secret("rollback", 1, code=3).err)
        self.secret("rollback", 1, "--restore")
        self.assertIn("outdated", self.w.on("grace", "change", "sign", change, code=2).err)
        self.assertEqual(self.get(), "good")

    def test_destroy_needs_the_threshold_of_the_policy_role(self):
        self.put("one", "two")
        self.assertIn("`enfilade secret rm`", self.secret("destroy", "--yes", code=2).err)
        self.secret("withdraw", "--before", 2)
        self.assertIn("add --yes", self.secret("destroy", code=2).err)
        change = self.ask_to_destroy()
        self.assertRegex(self.w.on("ivan", "change", "list").out, rf"{change}  waiting .* destroy versions of the secret {self.name}, for .*frank")
        self.assertRegex(self.w.on("ivan", "change", "show", change).out, r"Version 1 .* is deleted permanently.\n  Afterwards, version 2 is current")
        self.assertIn("needs the policy role", self.w.on("dave", "change", "sign", change, code=2).err)
        for _ in range(2):
            self.assertIn("needs 1 more", self.w.on("grace", "change", "sign", change).out)
        self.assertEqual(self.history(), {2: "current", 1: "withdrawn"})
        self.assertEqual(json.loads(self.w.on("ivan", "change", "sign", change, "--json").out)["state"], "applied")
        self.secret("restore", "--from", 1, code=2)
        until(lambda: self.history() == {2: "current"}, 30, "the nodes delete version 1")
        self.assertEqual((self.get(), self.w.on("ivan", "change", "list").out), ("two", f"{wording.NONE_PENDING}\n"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
