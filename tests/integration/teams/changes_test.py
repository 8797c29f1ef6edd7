#!/usr/bin/python3
# changes_test: one change adds or removes a member of a team. Adding needs a holder and the root role, and removing only the root role.
import copy
import json
import re
import unittest
from unittest import mock

import yaml

import backups
import wording
from enfilade_ref import documents
from story import story
from teams import Teamed


@story
class Membership(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Teamed("teams", tpm=False)
        cls.addClassCleanup(cls.w.close)

    def signers(self, planned):
        return {need["role"]: sorted(holder["name"] for holder in need["holders"]) for need in json.loads(planned.out)["signers"]}

    def state(self, change):
        return json.loads(self.w.on("alice", "change", "show", change, "--json").out)["state"]

    def refusal(self, **fields):
        """The error of a plan with these fields in the line for shop/."""
        before = copy.deepcopy(self.w.described)
        self.w.team.update(fields)
        done = self.w.plan("alice", "--dry-run", code=None)
        self.w.described = before
        self.assertNotEqual(done.code, 0)
        return done.out + done.err

    def step_1_every_member_of_the_first_change_can_put(self):
        for who in ("frank", "heidi", "ci"):
            self.w.put(who, f"shop/{who}", f"by {who}")
            self.assertEqual(self.w.get(f"shop/{who}"), f"by {who}")

    def step_2_an_export_has_the_team_and_plans_no_change(self):
        self.w.on("bob", "plan", "--export", "network.yaml")
        exported = yaml.safe_load((self.w.home("bob") / "network.yaml").read_text())
        self.assertEqual(exported["owners"], [self.w.team])
        self.w.on("bob", "plan", "network.yaml", "--check")

    def step_3_a_new_member_needs_a_holder(self):
        w = self.w
        w.connect("ivan")
        w.team["holders"].append("ivan")
        self.assertEqual(self.signers(w.plan("alice")), {"root role": ["alice", "bob", "carol"], "holder": ["frank", "heidi"]})
        w.sign("alice", "bob", "carol")
        for who in ("ci", "ivan"):
            self.assertNotEqual(w.on(who, "change", "sign", w.planned, code=None).code, 0)
        self.assertEqual(self.state(w.planned), "waiting")

        w.sign("heidi")
        w.settle()
        w.put("ivan", "shop/ivan", "by ivan")
        self.assertEqual(w.get("shop/ivan"), "by ivan")

    def step_4_a_renewed_root_keeps_the_grants(self):
        self.w.on("alice", "plan", "--renew", "--sign", "--yes")
        self.w.sign("bob", change=json.loads(self.w.on("bob", "change", "list", "--json").out)["changes"][0]["id"])
        self.w.settle()
        self.w.connect("judy")
        with mock.patch.dict(self.w.described, auditors=["judy"]), mock.patch.object(self.w, "keeps_record", True):
            self.w.plan("alice", "--out", "unused")  # The file's record takes the renewal for no change.
        self.w.describe("holders", "judy")
        self.w.put("ivan", "shop/ivan", "again")
        self.assertEqual(self.w.get("shop/ivan"), "again")

    def step_5_a_removal_needs_no_holder_and_voids_what_the_leaver_has_signed_for(self):
        w = self.w
        w.put("frank", "shop/old", "unwanted")
        w.on("frank", "secret", "rm", "shop/old", "--yes")
        w.connect("mallory")
        w.team["holders"].append("mallory")
        w.plan("alice")
        pending = w.planned
        w.sign("frank", "carol")
        w.team["holders"].remove("mallory")
        w.describe("holders", "mallory")

        self.assertEqual(self.signers(w.plan_removal("frank")), {"root role": ["alice", "bob", "carol"]})
        shown = w.on("bob", "change", "show", w.planned).out
        self.assertRegex(shown, wording.RECENT_ACTIONS.format(30) + r", frank has removed shop/old\.")
        self.assertRegex(shown, wording.RECENT_ACTIONS.format(30) + r", frank has put shop/frank, shop/old\.")
        self.assertRegex(shown, r"except: 2 versions of secrets; the signature on policy frank; the last removal, restore or rollback of shop/old\.")
        self.assertIn("The members whom frank has added to shop/* stay: heidi, ci.", shown)
        w.put("frank", "shop/late", "after the plan", "--allow-outage")
        self.assertIn("does not keep what frank has signed for shop/late.", w.on("bob", "change", "show", w.planned).out)
        self.assertNotEqual(w.on("frank", "change", "cancel", w.planned, code=None).code, 0)

        w.sign("alice", "bob", is_forced=True)
        w.settle()
        self.assertNotEqual(w.on("alice", "change", "sign", pending, code=None).code, 0)
        self.assertNotEqual(w.put("mallory", "shop/frank", "forged", code=None).code, 0)
        self.assertNotEqual(w.put("frank", "shop/frank", "forged", code=None).code, 0)
        self.assertEqual(w.get("shop/frank"), "by frank")

    def step_6_another_holder_signs_the_next_policy(self):
        w = self.w
        draft = w.home("c1") / "policies/frank.yaml"
        draft.write_text(draft.read_text().replace("chain_lifetime_s: 86400", "chain_lifetime_s: 3600"))
        self.assertEqual(self.signers(w.plan("c1")), {"policy role": ["alice", "bob", "carol"], "holder": ["heidi", "ivan"]})
        w.sign("alice", "bob", "ivan")
        w.settle()
        for who in ("frank", "heidi", "ci"):
            self.assertEqual(w.get(f"shop/{who}"), f"by {who}")

    def step_6a_the_present_holders_vouch(self):
        w = self.w
        options = "--defaults --workloads web-* --evidence none --vouchers owners --name vouched"
        text = w.on("heidi", "policy", "new", *options.split()).out
        self.assertEqual(set(re.findall(r"example\.net/(\w+)\+", re.search(r"vouched: .*", text)[0])), {"heidi", "ivan"})
        (w.home("c1") / "policies/vouched.yaml").write_text(text)
        w.change("alice", "bob", "ivan", planner="c1")

    def step_7_members_stay_when_the_holder_who_added_them_leaves(self):
        afterwards = " ".join(json.loads(self.w.plan_removal("heidi").out)["afterwards"])
        self.assertEqual(re.findall(r"Policy (\w+) still lists the revoked key of heidi", afterwards), ["vouched"])
        self.w.sign("alice", "bob")
        self.w.settle()
        self.w.put("ivan", "shop/frank", "by ivan")
        self.assertEqual((self.w.get("shop/frank"), self.w.get("shop/heidi")), ("by ivan", "by heidi"))

    def step_8_an_independent_implementation_follows_the_grants(self):
        self.w.node("c1", "backup", "--data-only", backups.storage(self.w, "backup"))
        notes = [path.read_bytes() for path in backups.storage(self.w, "backup").rglob("*.note")]
        of_type = {kind: [note for note in notes if note.startswith(f"enfilade: {kind}/".encode())] for kind in ("root", "policy", "envelope")}
        roots = [documents.verify_root(note, documents.parse(note[:note.rindex(b"\n\n") + 1]).hash) for note in of_type["root"]]
        root = max(roots, key=lambda d: d["version"])
        policy = max((documents.verify(note, root) for note in of_type["policy"] if b"vouched" not in note), key=lambda d: d["version"])

        envelopes = [documents.verify(note, root, [policy]) for note in of_type["envelope"]]
        self.assertLessEqual({"example.net/heidi", "example.net/ci", "example.net/ivan"}, {d.signed[0].name for d in envelopes})
        self.assertTrue(all(documents.owner_agrees(policy, envelope) for envelope in envelopes))

    def step_9_mistakes_in_the_file_are_refused(self):
        w = self.w
        self.assertIn("either `holder` or a list", self.refusal(holder="ivan"))
        self.assertIn("is a holder already", self.refusal(writers=["ivan"]))
        frank = w.described["removed"].pop(0).removeprefix("key/")
        w.describe("holders", "frank", key=frank)
        self.assertIn("needs a new key", self.refusal(holders=["ivan", "frank"]))
        w.describe("holders", "frank")

        w.described["auditors"] = ["ci"]
        w.team["writers"] = []
        self.assertIn("removed: [member/shop/ci]", w.plan("alice", code=None).err)


if __name__ == "__main__":
    unittest.main()
