#!/usr/bin/python3
# drift_test: `enfilade plan` names every difference from its file, and removes only what the file lists under `removed`.
import copy
import json
import re
import shutil
import unittest

import yaml

import wording
from changes import VALUE, Case
from founded import Founded
from story import story
from world import within


@story
class Drift(Case):
    @classmethod
    def setUpClass(cls):
        cls.w = w = Founded("drift", tpm=False)
        cls.addClassCleanup(w.close)
        w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())

    def plan(self, *options, code=0, **keys):
        """Plans the network file with these keys replaced."""
        (self.w.home("c1") / "network.yaml").write_text(yaml.safe_dump(self.w.described | keys, sort_keys=False))
        return self.w.on("c1", "plan", *options, code=code)

    def assert_named(self, text, *options, **keys):
        done = self.plan(*options, "--dry-run", **keys)
        self.assertNotIn(wording.NO_CHANGES, done.out)
        self.assertIn(text, done.err)
        checked = json.loads(self.plan(*options, "--check", "--json", code=3, **keys).out)
        self.assertEqual((checked["id"], checked["matches"]), (None, False))
        self.says(checked, "not_applied", text)

    def apply(self, done, *holders):
        self.w.sign(*holders, change=json.loads(done.out)["id"])
        self.w.settle()

    def step_1_check_posts_nothing_and_fails_on_drift(self):
        checked = json.loads(self.plan("--check", "--json").out)
        self.assertEqual((checked["state"], checked["matches"], checked["not_applied"]), ("unchanged", True, []))
        before = self.states()
        checked = json.loads(self.plan("--check", "--json", code=3, retention_days=400).out)
        self.assertFalse(checked["matches"])
        self.says(checked, "weaker", "400 days")
        self.assertEqual(self.states(), before)
        self.plan("--check", "--sign", code=2)

    def step_2_a_mistyped_fingerprint_is_named_even_without_the_request(self):
        self.assertIn(wording.NO_CHANGES, self.plan("--check", "--offline").out)  # as after the request has expired
        # One wrong fingerprint in 4,096 passes the check bits.
        wrong = [[{"name": "web-1", "fingerprint": digit * 32}] for digit in "ab"]
        passes = wording.NO_CHANGES in self.plan("--dry-run", workloads=wrong[0]).out
        self.assert_named("web-1 is enrolled, but not known by the fingerprint", workloads=wrong[passes])

    def step_3_an_old_checkout_removes_nothing(self):
        w, policies = self.w, self.w.home("c1") / "policies"
        old = copy.deepcopy(w.described)
        w.enroll("pay-1", tpm=False)
        w.described["workloads"] = [row | {"for": ["pay/" if row["name"] == "pay-1" else "shop/"]} for row in w.described["workloads"]]
        w.connect("paula")
        w.described["owners"].append({"holder": "paula", "prefix": "pay/"})
        shutil.copytree(policies, w.home("c1") / "old-policies")
        w.change("alice", "bob", "erin", "grace", "paula")
        before = self.states()

        old |= {"policies": "old-policies", "nodes": [row for row in old["nodes"] if row["name"] != "n4"]}
        self.says(json.loads(self.plan("--dry-run", "--json", **old).out), "weaker", "pay-1")
        self.plan("--sign", "--yes", "--allow-outage", code=2, **old)
        refusal = self.plan("--sign", "--yes", "--allow-outage", code=2, **old, removed=[]).err
        self.assertIn("get the newest file", refusal)
        removed = yaml.safe_load(re.search(r"`(removed: .*?)`", refusal)[1])["removed"]
        self.assertEqual(removed, ["workload/pay-1", "node/n4", "policy/paula", "owner/pay/", "key/" + w.described["holders"][-1]["key"]])
        self.assertIn("removed: [policy/paula]", self.plan(code=2, **old, removed=removed[:2] + removed[3:]).err)
        self.assertEqual(self.states(), before)

        for options, listed in (([], removed), (["--allow-removals"], [])):
            done = self.plan("--dry-run", "--json", *options, **old, removed=listed)
            self.says(json.loads(done.out), "changes", "Revoke workload pay-1")
            self.assertNotIn("lacks something", done.err)
        for item in removed:
            self.assertIn("still describes it", self.plan(code=2, removed=[item]).err)
        self.assertIn("must be workload/NAME", self.plan(code=2, removed=["pay-1"]).err)

    def step_4_a_rebuilt_machine_gets_a_new_name_in_one_change(self):
        w = self.w

        def rebuild(name):
            return {"name": name, "fingerprint": w.begin(f"rebuilt-{name}", "enroll", w.invitation, "--name", name)["fingerprint"], "for": ["pay/"]}
        web = w.described["workloads"][0]
        self.assertRegex(self.plan(code=2, workloads=[web, rebuild("pay-1")]).err, "never reused.* new name.* add workload/pay-1 to `removed`")
        w.interrupt("rebuilt-pay-1")
        w.described |= {"workloads": [web, rebuild("pay-2")], "removed": ["workload/pay-1"]}
        policy = w.home("c1") / "policies/paula.yaml"
        policy.write_text(policy.read_text().replace("pay-1", "pay-2"))
        self.apply(self.plan("--json"), "erin", "grace", "paula")
        w.finish("rebuilt-pay-2")
        w.on("paula", "secret", "put", "pay/db", stdin=VALUE.encode())
        self.assertTrue(self.opens("rebuilt-pay-2", "pay/db"))
        self.plan("--check")

    def step_5_one_revocation_is_lifted_and_the_other_stays(self):
        w = self.w
        self.assert_opens()
        said = w.on("c1", "revoke", "web-1").out
        self.assertNotIn("permanent", said)
        self.assertFalse(self.opens())
        self.assert_named("workload web-1 is revoked")
        done = w.on("alice", *re.search(r"`enfilade (plan .*?)`", said)[1].split(), "--json")
        self.assert_signers(json.loads(done.out), root_role=(2, ["alice", "bob", "carol"]))
        self.says(json.loads(done.out), "changes", "Lift the revocation of workload web-1")
        self.apply(done, "bob")
        self.assert_opens()
        self.plan("--check")
        self.assertIn("revoked", w.on("pay-1", "secret", "get", "pay/db", code=3).err)
        self.assertIn("has no revoked workload", w.on("alice", "plan", "--lift-revocation", "workload/web-1", code=2).err)

    def step_6_halts_and_revoked_nodes_are_named(self):
        self.w.on("c1", "halt", "policy/paula", "node/n3")
        self.w.on("c1", "revoke", "n4")
        for text in ("policy paula is halted", "node n3 is halted", "node n4 is revoked"):
            self.assert_named(text)

    def step_7_a_node_serves_soon_after_its_revocation_is_lifted(self):
        """The signer sends nothing to a revoked node, and that node's own polls are about a minute apart."""
        w = self.w

        def knows_revocation():
            return "revoked" in w.on("n4", "network", "status", "--local", code=None).out
        self.assertTrue(knows_revocation())
        self.apply(w.on("alice", "plan", "--lift-revocation", "n4", "--sign", "--json"), "bob")
        within(lambda: not knows_revocation(), 40, "n4 has the status that lifts its revocation")

    def step_8_a_copied_inventory_keeps_its_lifetime(self):
        w, home = self.w, self.w.home("erin")
        w.on("erin", "device", "list")
        shutil.copy(next(home.rglob("inventory.note")), home / "copy.note")
        (home / "table").write_text(f"extra {'ab' * 32}\n")
        w.on("erin", "device", "enroll", "many", "table", "--inventory", "copy.note", "--out", "next.yaml")
        following = yaml.safe_load((home / "next.yaml").read_text())
        self.assertEqual(following["expires"].year, 9999)


if __name__ == "__main__":
    unittest.main()
