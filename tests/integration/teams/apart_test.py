#!/usr/bin/python3
# apart_test: teams keep their own policies, workloads change their owners knowingly, and the root keeps room for removals.
import copy
import json
import os
import re
import unittest

from enfilade_ref import note
from finding_names import findings_named
from teams import Teamed
from terminal import Terminal
from world import BIN, until


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Teamed(cls.__name__.lower(), tpm=False)
        cls.addClassCleanup(cls.w.close)

    def trial(self, edit, *options):
        """The result of planning an edit of the network file, which is then undone."""
        before = copy.deepcopy(self.w.described)
        edit(self.w.described)
        done = self.w.plan("c1", "--dry-run", *options, code=None)
        self.w.described = before
        return done

    def warnings(self, *names):
        report = json.loads(self.w.on("alice", "network", "status", "--json", code=None).out)
        return [row["text"] for row in findings_named(report, *names) if row["state"] == "warning"]

    def enroll_again(self):
        return self.w.on("web-1", "enroll", "--dir", self.w.etc("web-1"))

    def set_owners_of(self, workload, *prefixes):
        next(row for row in self.w.described["workloads"] if row["name"] == workload)["for"] = list(prefixes)


class NewOwners(Case):
    def test_a_second_team_with_the_same_first_holder_gets_its_own_policy(self):
        w = self.w
        w.connect("paula")
        w.enroll("pay-1", tpm=False)
        w.described["owners"].append({"prefix": "pay/", "holders": ["frank", "paula"]})
        self.set_owners_of("web-1", "shop/")
        self.set_owners_of("pay-1", "pay/")
        self.assertNotIn("Add its name", w.plan("c1").err)
        w.sign("alice", "bob", "paula")
        w.settle()

        w.put("frank", "pay/card", "of pay")
        w.put("frank", "shop/card", "of shop")
        self.enroll_again()
        self.assertEqual((w.get("pay/card", "pay-1"), w.get("shop/card")), ("of pay", "of shop"))
        w.on("web-1", "secret", "get", "pay/card", code=3)
        w.on("pay-1", "secret", "get", "shop/card", code=3)
        w.plan("c1", "--check")

    def test_after_a_split_status_names_the_workloads_until_they_switch(self):
        w = self.w
        for name in ("shop/eu/db", "shop/eu/key", "shop/us"):
            w.put("heidi", name, "former")
        w.connect("ivan")
        w.described["owners"].append({"prefix": "shop/eu/", "holder": "ivan"})
        self.set_owners_of("web-1", "shop/", "shop/eu/")
        w.plan("c1", "--allow-outage")
        w.sign("alice", "bob", "ivan")
        w.settle()

        w.put("ivan", "shop/eu/db", "new")
        self.assertEqual((w.get("shop/eu/db"), w.get("shop/us")), ("former", "former"))
        self.assertRegex("".join(self.warnings("workload-opens-former-values")), r"^the names shop/eu/\* .*: web-1\. ")
        self.assertRegex("".join(self.warnings("secret-of-former-owner")), r": shop/eu/key\. ")

        config = w.etc("web-1") / "client.yaml"
        before = config.read_text()
        terminal = Terminal([BIN / "enfilade", "enroll", "--dir", w.etc("web-1")], w.env_of("web-1"))
        self.addCleanup(terminal.close)
        terminal.shows(r"\[y/N\]")
        terminal.types("n\n")
        self.assertEqual((terminal.ends(), config.read_text()), (2, before))

        self.assertRegex(self.enroll_again().err, r"owner of the names shop/eu/\* changes from \S*frank\S* to \S*ivan")
        self.assertNotIn("changes from", self.enroll_again().err)
        w.put("ivan", "shop/eu/key", "new")
        self.assertEqual(w.get("shop/eu/db"), "new")
        self.assertEqual(self.warnings("secret-of-former-owner", "workload-opens-former-values"), [])

    def test_the_root_warns_in_time_and_keeps_room_for_every_removal(self):
        w = self.w
        keys = [f"w{number}" for number in range(127)]
        for name in keys:
            w.describe("holders", name, key=note.vkey_text(note.Key(f"example.net/{name}", os.urandom(32))))
        spare = [row for row in w.described["holders"] if row["name"] in keys[64:]]
        w.described["holders"] = [row for row in w.described["holders"] if row not in spare]
        w.described["owners"] += [{"prefix": f"t{number}/", "holder": "frank", "writers": keys[:64]} for number in range(15)]
        self.assertIn("list of members", w.plan("alice").err)
        w.sign("alice", "bob", "frank")
        w.settle()
        self.assertEqual("".join(self.warnings("network-limit-near")).count("list of members"), 1)

        def swap(described):
            described["holders"] += spare
            described["owners"][-1]["writers"] = keys[63:]

        refused = self.trial(swap, "--allow-removals")
        self.assertEqual((refused.code != 0, "keeps room to remove every member" in refused.err), (True, True), refused.err)


class Takeover(Case):
    def test_status_names_the_workloads_until_they_switch(self):
        w = self.w
        for name in ("shop/db", "shop/key"):
            w.put("heidi", name, "former")
        w.connect("ivan")
        for who in ("frank", "heidi", "ci"):
            w.drop(who)
        w.team.update(holders=["ivan"])
        w.plan("c1")
        w.put("heidi", "shop/late", "set aside", "--allow-outage")
        w.sign("alice", "bob", "ivan", is_forced=True)
        w.settle()
        until(lambda: all("set aside 1 " in w.log(node) for node in ("c1", "n1", "n2", "n3", "n4")), 20, "the nodes have set it aside")
        self.assertNotIn("--adopt", w.on("alice", "repair", "--replace", "n1", "--dry-run", code=3).out, "nobody can adopt it")

        w.put("ivan", "shop/db", "new")
        self.assertEqual(w.get("shop/db"), "former")
        self.assertRegex("".join(self.warnings("workload-opens-former-values")), r"^the names shop/\* .*: web-1\. ")
        self.assertRegex("".join(self.warnings("secret-of-former-owner")), r": shop/key\. ")

        self.assertRegex(self.enroll_again().err, r"owner of the names shop/\* changes from \S*frank\S* to \S*ivan")
        w.on("web-1", "secret", "get", "shop/key", code=2)
        self.assertEqual(len(self.warnings("secret-of-former-owner")), 1)

        w.put("ivan", "shop/key", "new")
        self.assertEqual((w.get("shop/db"), w.get("shop/key")), ("new", "new"))
        self.assertEqual(self.warnings("secret-of-former-owner", "workload-opens-former-values"), [])


class SharedKey(Case):
    """Frank also owns lab/, and has no other key for it than that of shop/."""

    def add_lab(self, described):
        described["owners"].append({"prefix": "lab/", "holder": "frank"})

    def edit_policy(self, seconds):
        draft = self.w.home("c1") / "policies/frank.yaml"
        draft.write_text(re.sub(r"chain_lifetime_s: \d+", f"chain_lifetime_s: {seconds}", draft.read_text()))
        self.w.plan("c1")

    def test_1_plan_warns(self):
        self.assertIn("The names lab/* have no policy of their own", self.trial(self.add_lab).out)

    def test_2_plan_does_not_advise_the_other_teams_policy(self):
        w = self.w
        self.add_lab(w.described)
        w.enroll("lab-1", tpm=False)
        self.set_owners_of("web-1", "shop/")
        self.set_owners_of("lab-1", "lab/")
        self.assertIn("`enfilade add --team lab/=frank --workloads lab-1 --for lab/` writes one", w.plan("c1", code=2).err)

        del w.described["workloads"][-1]["for"]
        w.change("alice", "bob")

    def test_3_check_finds_a_policy_that_admits_both_teams(self):
        draft = self.w.home("c1") / "policies/frank.yaml"
        before = draft.read_text()
        self.addCleanup(draft.write_text, before)
        draft.write_text(before.replace("[web-1]", "[web-1, lab-1]"))
        done = self.trial(lambda described: described["workloads"][-1].update({"for": ["lab/"]}))
        self.assertIn("lab-1 stays admitted to the secrets of shop/", done.out + done.err)

    def test_4_a_holder_who_has_left_is_needed_only_for_his_own_secrets(self):
        w = self.w
        if len(w.described["owners"]) == 1:
            self.add_lab(w.described)
        w.put("heidi", "shop/db", "of shop")
        w.team["holders"].remove("frank")
        w.described["removed"] = ["member/shop/frank"]
        w.change("alice", "bob")

        self.edit_policy(3600)
        self.assertNotEqual(w.on("frank", "change", "cancel", w.planned, code=None).code, 0)
        w.sign("alice", "bob", "heidi")
        w.settle()
        self.assertEqual(w.get("shop/db"), "of shop")

        self.edit_policy(3000)
        w.sign("frank", "alice", "bob", "heidi")
        w.settle()
        w.on("frank", "secret", "put", "lab/db", "--policy", "frank", stdin=b"of lab")
        self.edit_policy(2000)
        w.sign("alice", "bob")
        w.on("heidi", "change", "sign", w.planned, "--wait", 0)
        until(lambda: "Have their holder sign" in w.on("alice", "change", "show", w.planned).out, 30, "the change waits")
        w.sign("frank")
        w.settle()
        self.enroll_again()
        self.assertEqual((w.get("shop/db"), w.get("lab/db")), ("of shop", "of lab"))


if __name__ == "__main__":
    unittest.main()
