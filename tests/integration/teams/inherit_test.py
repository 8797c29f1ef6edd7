#!/usr/bin/python3
# inherit_test: no member of a team chooses, unnoticed, the policy, operation or template of another member's value.
import copy
import json
import time
import unittest

import staging
import world
from teams import Teamed
from terminal import Terminal
from world import until

QUESTION = r"Keep these rules\? \[y/N\] "
PLAN_FRESH_S = 2  # after a quicker answer, `put` uses the rules that it has shown


def template(name, *stages):
    return {"name": name, "stages": [{"name": stage, "need": 1, "audit": "confirmed", "factors": {"device": "enrolled"}} for stage in stages]}


class Inheritance(unittest.TestCase):
    """The policy `frank` admits web-1, and `staging` admits stage-1. `tiers` has two operations and two templates."""

    @classmethod
    def setUpClass(cls):
        cls.w = Teamed("inherit", tpm=False)
        cls.addClassCleanup(cls.w.close)

        cls.w.put("ci", "shop/only", "by ci")
        cls.with_one_policy = cls.w.put("heidi", "shop/only", "by heidi")
        staging.add_policies(cls.w, tiers={"operations": ["open", "debug"], "stages": None, "apart": None,
                                           "templates": [template("routine", "gate"), template("guarded", "gate", "vault")]})

    def history(self, name):
        return json.loads(self.w.on("heidi", "secret", "history", name, "--json").out)

    def current(self, name, *keys):
        row = next(row for row in self.history(name)["versions"] if row["state"] == "current")
        return tuple(row[key] for key in keys)

    def assert_refused(self, name, *options, asks_for):
        before = self.history(name)
        error = json.loads(self.w.put("heidi", name, "real", *options, "--json", code=2).err)
        self.assertEqual((error["error"], error["stored"]), ("usage", "no"))
        self.assertEqual([option for option in ("--policy", "--operation", "--weakest") if option in error["text"]], asks_for)
        self.assertEqual(self.history(name), before)

    def on_terminal(self, who, program, *arguments):
        terminal = Terminal([world.BIN / program, *arguments], self.w.env_of(who))
        self.addCleanup(terminal.close)
        return terminal

    def bridge_key(self, who, *arguments):
        return world.execute([world.BIN / "enfilade-bridge", "key", *arguments], self.w.env_of(who))

    def test_without_a_choice_nothing_is_said(self):
        self.assertEqual(self.with_one_policy.err, "")

    def test_a_holder_inherits_no_policy_from_a_writer(self):
        w = self.w
        w.put("ci", "shop/stripe", "placeholder", "--policy", "staging")
        self.assertEqual(w.put("ci", "shop/stripe", "placeholder").err, "")
        self.assert_refused("shop/stripe", asks_for=["--policy"])
        w.put("heidi", "shop/stripe", "real", "--if-absent")
        self.assertEqual(w.get("shop/stripe", "stage-1"), "placeholder")

        w.on("heidi", "secret", "rm", "shop/stripe", "--yes")
        self.assert_refused("shop/stripe", asks_for=["--policy"])
        w.put("heidi", "shop/stripe", "real", "--policy", "frank")
        self.assertEqual(w.put("heidi", "shop/stripe", "real").err, "")
        self.assertEqual(w.get("shop/stripe"), "real")
        self.assertNotEqual(w.on("stage-1", "secret", "get", "shop/stripe", code=None).code, 0)

    def test_the_operation_and_the_template_count_separately(self):
        w = self.w
        w.put("ci", "shop/tiered", "placeholder", "--policy", "tiers", "--operation", "debug")
        self.assert_refused("shop/tiered", asks_for=["--policy", "--operation", "--weakest"])
        self.assert_refused("shop/tiered", "--policy", "tiers", "--weakest", "guarded", asks_for=["--operation"])
        self.assert_refused("shop/tiered", "--policy", "tiers", "--operation", "open", asks_for=["--weakest"])
        w.put("heidi", "shop/tiered", "real", "--policy", "tiers", "--operation", "open", "--weakest", "routine", "--earlier", "keep")

        w.put("ci", "shop/tiered", "rotated", "--weakest", "guarded", "--earlier", "keep")
        self.assert_refused("shop/tiered", asks_for=["--weakest"])
        said = w.put("ci", "shop/tiered", "rotated").err
        self.assertEqual((said, self.current("shop/tiered", "policy", "operation", "weakest")), ("", ("tiers", "open", "guarded")))

    def test_a_renewal_or_a_reseal_chooses_nothing(self):
        w = self.w
        for name, lifetime in (("shop/renewed", "6s"), ("shop/control", "6s"), ("shop/resealed", "1d")):
            w.put("heidi" if name == "shop/control" else "ci", name, "placeholder", "--policy", "staging", "--expires", lifetime)
            if name != "shop/resealed":
                w.on("heidi", "document", "renew", f"envelope-{self.current(name, 'envelope')[0]}", "--expires", "1d")
        self.assert_refused("shop/renewed", asks_for=["--policy"])

        w.on("heidi", "recover", "export", "exported", code=None)
        note = next((w.home("heidi") / "exported").glob(f"{self.current('shop/resealed', 'envelope')[0]}-*.note"))
        w.on("stage-1", "reseal", "--owner-key", next(w.home("heidi").rglob("key.pem")), "--out", "resealed", "--all", "--publish", note)
        self.assertEqual(self.current("shop/resealed", "signer", "value_of"), ("example.net/heidi", 1))
        self.assert_refused("shop/resealed", asks_for=["--policy"])

        def have_swept():  # a new status makes them look
            w.on("c1", "document", "status", code=None)
            return all("renewed envelopes from the store" in w.log(node) for node in ("c1", "n1", "n2", "n3", "n4"))
        until(have_swept, 15, "the nodes have deleted the envelopes that were renewed and have expired")
        self.assert_refused("shop/renewed", asks_for=["--policy"])

    def test_a_removal_names_the_policy_that_the_leaver_has_chosen(self):
        w = self.w
        for name, policy in (("shop/moved", "staging"), ("shop/stayed", "frank")):
            w.put("heidi", name, "first", "--policy", "frank")
            w.put("frank", name, "junk", "--policy", policy, "--earlier", "keep", "--allow-outage")
            w.put("ci", name, "rotated")

        self.addCleanup(setattr, w, "described", copy.deepcopy(w.described))
        w.drop("frank")
        lines = "\n".join(json.loads(w.plan("c1").out)["secrets"])
        w.on("alice", "change", "cancel", w.planned)
        self.assertIn("frank has put version 2 of shop/moved. Later versions have kept the policy staging.", lines)
        self.assertIn("frank has put version 2 of shop/stayed. That is no longer current.", lines)

    def test_another_holders_choice_needs_the_option_once_and_warns_a_writer(self):
        w = self.w
        w.put("ci", "shop/db", "first", "--policy", "frank")
        w.put("frank", "shop/db", "junk", "--policy", "staging", "--earlier", "keep", "--allow-outage")
        (warning,) = json.loads(w.put("ci", "shop/db", "rotated", "--json").err)["warnings"]
        self.assertRegex(warning, r"--policy staging \(chosen by \S*frank\)\. It can be opened by stage-1\.")
        self.assert_refused("shop/db", asks_for=["--policy"])
        w.put("heidi", "shop/db", "rotated", "--policy", "staging")
        for who in ("ci", "heidi"):
            self.assertEqual(w.put(who, "shop/db", f"by {who}").err, "")
            self.assertEqual(w.get("shop/db", "stage-1"), f"by {who}")

    def test_the_chooser_is_unknown_once_the_first_version_is_deleted(self):
        w = self.w
        w.put("frank", "shop/old", "first", "--policy", "frank")
        w.put("ci", "shop/old", "second")
        w.on("frank", "secret", "withdraw", "shop/old", "--before", 2)
        w.sign("alice", "bob", change=json.loads(w.on("frank", "secret", "destroy", "shop/old", "--yes", "--json", code=3).err)["change"])
        until(lambda: not self.history("shop/old")["removed"], 20, "the nodes have deleted it")
        self.assertRegex(w.put("heidi", "shop/old", "third").err, r"--policy frank \(chosen by an unknown key\)\. It can be opened by web-1\.")

    def test_a_writer_follows_a_rollback_to_another_policy(self):
        w = self.w
        w.put("heidi", "shop/back", "first", "--policy", "staging")
        w.put("heidi", "shop/back", "second", "--policy", "frank", "--earlier", "keep", "--allow-outage")
        w.on("frank", "secret", "rollback", "shop/back", 1, "--allow-outage")
        self.assert_refused("shop/back", asks_for=["--policy"])  # Heidi's last choice was another one

        w.put("ci", "shop/back", "third", "--policy", "frank", code=3)
        w.put("ci", "shop/back", "third")
        self.assertEqual(w.get("shop/back", "stage-1"), "third")
        planned = w.on("ci", "secret", "put", "shop/back", "--dry-run")
        self.assertEqual(json.loads(planned.out), {"policy": "staging", "operation": "open", "weakest": ""})

    def test_a_terminal_is_asked_again_if_the_rules_change_meanwhile(self):
        w = self.w
        w.put("frank", "shop/asked", "first", "--policy", "frank")
        terminal = self.on_terminal("heidi", "enfilade", "secret", "put", "shop/asked", "--random", 16, "--if-version", 1)
        terminal.shows(r"web-1.*\n" + QUESTION)
        terminal.types("\n")
        self.assertEqual((terminal.ends(), self.current("shop/asked", "version")), (2, (1,)))

        (w.home("heidi") / "value").write_text("by heidi")
        terminal = self.on_terminal("heidi", "enfilade", "secret", "put", "shop/asked", "--from", w.home("heidi") / "value")
        terminal.shows(r"web-1.*\n" + QUESTION)
        w.put("frank", "shop/asked", "junk", "--policy", "staging", "--earlier", "keep", "--allow-outage")
        time.sleep(PLAN_FRESH_S)
        terminal.types("y\n")
        terminal.shows(r"stage-1.*\n" + QUESTION)
        terminal.types("n\n")
        self.assertEqual((terminal.ends(), w.get("shop/asked", "stage-1")), (2, "junk"))

    def test_import_refuses_before_it_stores_anything_and_asks_once(self):
        w = self.w
        file = w.home("heidi") / "app.env"
        file.write_text("A=1\nB=2\nC=3\n")
        w.put("frank", "shop/app/a", "first", "--policy", "frank")
        w.put("frank", "shop/app/b", "first", "--policy", "frank")
        w.put("ci", "shop/app/c", "placeholder", "--policy", "staging")
        w.on("heidi", "secret", "import", "shop/app/", file, "--if-absent")
        self.assertIn("--policy staging", w.on("heidi", "secret", "import", "shop/app/", file, "--replace", code=2).err)
        self.assertEqual(w.get("shop/app/a"), "first")

        w.put("frank", "shop/app/c", "second", "--policy", "frank", "--earlier", "keep", "--allow-outage")
        terminal = self.on_terminal("heidi", "enfilade", "secret", "import", "shop/app/", file, "--replace")
        terminal.shows(QUESTION)
        terminal.types("y\n")
        self.assertEqual((terminal.ends(), terminal.seen.count("web-1"), w.get("shop/app/c")), (0, 3, "3"))

    def test_a_key_of_the_bridge_follows_the_same_rules(self):
        def policies():
            return sorted(row["policy"] for row in json.loads(self.w.on("heidi", "secret", "list", "shop/vault", "--json").out)["secrets"])

        self.assertEqual(self.bridge_key("ci", "shop/vault", "--policy", "staging").code, 0)
        self.assertEqual((self.bridge_key("heidi", "shop/vault").code, policies()), (2, ["staging"] * 2))
        for options, code in (((), 2), (("--earlier", "withdraw"), 2), (("--earlier", "keep"), 3), (("--earlier", "keep", "--allow-outage"), 0)):
            self.assertEqual(self.bridge_key("frank", "shop/vault", "--policy", "frank", *options).code, code)

        terminal = self.on_terminal("heidi", "enfilade-bridge", "key", "shop/vault")
        terminal.shows(r"web-1.*\n" + QUESTION)
        terminal.types("y\n")
        self.assertEqual((terminal.ends(), policies()), (0, ["frank"] * 3 + ["staging"]))


if __name__ == "__main__":
    unittest.main()
