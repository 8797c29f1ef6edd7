#!/usr/bin/python3
# keys_test: lost keys are replaced, halts are lifted and documents are renewed, by holders who are apart.
import json
import unittest

import wording
from changes import VALUE, Case
from story import story


@story
class Keys(Case):
    def replace(self, role, old, new):
        self.w.connect(new)
        self.w.describe("holders", old)
        holders = self.w.described["roles"][role]["holders"]
        holders[holders.index(old)] = new

    def step_1_a_root_key_is_replaced(self):
        w = self.w
        self.replace("root", "carol", "heidi")
        change = self.planned()
        self.says(change, "changes", "The root role loses carol")
        self.says(change, "weaker", "The administrators have 1 new key.")
        self.assert_signers(change, root_role=(2, ["alice", "bob", "carol"]), new_root_role=(2, ["alice", "bob", "heidi"]))
        self.assertIn("may not cancel", w.on("carol", "change", "cancel", change["id"], code=2).err)
        w.sign("alice", "heidi")
        self.assertEqual(self.states()[change["id"]], "waiting")  # heidi does not count for the old root
        w.sign("bob")
        self.assert_opens()
        self.assert_unchanged()

    def step_2_new_holders_sign_the_documents_of_their_roles_again(self):
        self.replace("roster", "dave", "ivan")
        self.replace("policy", "grace", "judy")
        change = self.planned()
        self.says(change, "changes", f"{wording.SIGNS_UNCHANGED_POLICY} frank again.")
        self.assert_signers(change, root_role=(2, ["alice", "bob", "heidi"]), new_roster_role=(1, ["ivan"]), new_policy_role=(1, ["judy"]))
        self.w.sign("ivan", "judy", "alice", "heidi")
        self.assert_opens()
        self.w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())  # it needs the owner's signature on the policy
        self.assert_opens()
        self.assert_unchanged()

    def step_3_root_holders_lift_one_halt_and_later_revocations_stay(self):
        w = self.w
        w.enroll("web-2", tpm=False)
        w.change("erin")
        w.on("c1", "document", "status", "--halt-network", "--halt-node", "n4")
        self.assertFalse(self.opens())
        self.assertIn("has no halt 'node/n3'", w.on("alice", "plan", "--lift-halt", "node/n3", code=2).err)
        change = json.loads(w.on("alice", "plan", "--lift-halt", "network", "--sign", "--json").out)
        self.assert_signers(change, root_role=(2, ["alice", "bob", "heidi"]))
        w.on("c1", "document", "status", "--revoke-device", "web-2")
        self.assertIn(f"{wording.DROPS_REVOCATION} workload web-2", w.on("bob", "change", "sign", change["id"]).out)
        self.assert_opens()
        w.on("c1", "document", "status")  # the next status must not merge the halt back in
        self.assert_opens()
        self.assertIn("workload web-2 is revoked", w.plan("c1").err)
        w.describe("workloads", "web-2")

        w.on("c1", "document", "status", "--halt-network")
        self.assertEqual(self.states()[change["id"]], "applied")
        self.assertIn("has changed again since", w.on("c1", "change", "apply", change["id"], code=2).err)  # it cannot lift the next halt too
        change = json.loads(w.on("bob", "plan", "--lift-halt", "network", "--lift-halt", "node/n4", "--sign", "--json").out)
        w.sign("heidi", change=change["id"])
        self.assert_opens()

    def step_4_an_owner_key_is_replaced_and_its_secrets_keep_opening(self):
        w = self.w
        old = (w.home("c1") / "policies/frank.yaml").read_text()
        w.connect("frank2")
        w.describe("holders", "frank")
        w.described["owners"][0]["holder"] = "frank2"
        change = self.planned()
        self.assertEqual((w.home("c1") / "policies/frank.yaml").read_text(), old)
        self.says(change, "changes", "Publish version 1 of policy frank-2")
        self.says(change, "weaker", f"The names shop/* {wording.NAMES_TAKEN} frank")
        self.assertEqual(change["outages"], 0)
        w.sign("alice", "bob", "judy", "frank2")
        self.assert_opens()
        w.on("frank2", "secret", "put", "shop/db", stdin=b"new value")
        self.assert_opens()  # web-1 still pins the old key
        self.assert_unchanged()

    def step_5_a_lost_status_key_is_replaced(self):
        w = self.w
        w.kill("c1", ["signer"])
        self.replace("status", "c1", "karl")
        change = self.planned()
        self.assertIn("`enfilade change apply carried --key KEY`", w.on("c1", "plan", "--allow-removals", "--out", "carried").out)
        self.assert_signers(change, root_role=(2, ["alice", "bob", "heidi"]))
        w.sign("alice")
        self.assertIn("is not finished", w.on("bob", "change", "sign", change["id"], "--wait", "1s", code=4).err)
        self.assert_opens()
        w.on("karl", "change", "apply")
        self.assert_opens()
        self.assertEqual(self.planned(who="alice")["state"], "unchanged")

    def step_6_a_renewal_changes_only_dates(self):
        w = self.w
        self.assertRegex(w.on("judy", "plan", "--renew", "--sign", code=2).err, f"nothing was proposed.* leave out --sign.* {wording.KEY_NOT_NEEDED}")
        change = json.loads(w.on("alice", "plan", "--renew", "--sign", "--json").out)
        self.assertEqual([line.split(" of ")[1].split(",")[0] for line in change["changes"]], ["the root", "the roster", "the inventory"])
        self.assertEqual(change["weaker"], [])
        for who in ("bob", "ivan", "erin"):
            w.on(who, "change", "sign", "--yes", "--wait", "0")
        w.on("karl", "change", "apply", change["id"])
        self.assert_opens()
        self.assertEqual(self.planned(who="alice")["state"], "unchanged")


if __name__ == "__main__":
    unittest.main()
