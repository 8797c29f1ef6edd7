#!/usr/bin/python3
# members_test: nodes, workloads and workload images are added, replaced and removed by editing the network file.
import hashlib
import unittest

import founded
import wording
from changes import VALUE, Case
from story import story
from world import until


def pcr_4(draft):
    return [pcr for stage in draft["stages"] for pcr in stage["factors"]["all"][1]["evidence"]["pcrs"] if pcr["index"] == 4]


@story
class Members(Case):
    def step_1_the_first_policy_names_the_workload_and_its_measurements(self):
        text = (self.w.home("c1") / "policies/frank.yaml").read_text()
        self.assertIn("[web-1]", text)
        self.assertIn(founded.extended(founded.BOOT[4]), text)
        self.assertNotIn("version", text)
        self.assert_opens()
        self.assert_unchanged()
        self.assertIn(wording.NO_CHANGES, self.w.on("c1", "plan").out)
        self.edit_policy(lambda draft: None)  # another layout
        self.assert_unchanged()

    def step_2_a_new_image_is_one_change(self):
        w, image = self.w, "5a" * 32
        w.tool("deploy/examples/tpm", "measure", w.home("web-1") / "tpm", 4, image)
        self.assertFalse(self.opens())
        value = hashlib.sha256(bytes.fromhex(founded.extended(founded.BOOT[4]) + image)).hexdigest()
        self.edit_policy(lambda draft: [pcr["values"].append(value) for pcr in pcr_4(draft)])
        change = self.planned()
        self.says(change, "weaker", "The policy of shop/: stage gate: now admits")
        self.assertEqual([line.split()[-1].strip('"') for line in change["policies"] if line[0] in "+-"], [value, value])
        self.assert_signers(change, policy_role=(1, ["grace"]), owner=(1, ["frank"]))
        w.sign("grace")
        self.assertFalse(self.opens())
        w.sign("frank")
        until(self.opens, 10, "the new image opens the secret")
        self.assert_unchanged()

    def step_3_a_workload_is_added_and_revoked(self):
        w = self.w
        printed = w.enroll("web-2")
        self.edit_policy(lambda draft: [stage["factors"]["all"][0]["device_name"]["patterns"].append("web-2") for stage in draft["stages"]])
        self.edit_policy(lambda draft: draft.pop("repair"))  # the later cases replace nodes without it
        change = self.planned()
        self.says(change, "changes", f"Add workload web-2, with a TPM (fingerprint {printed['fingerprint']}, key {printed['key']}, attestation key ")
        self.says(change, "changes", ", endorsement key ")
        w.on("erin", "change", "show", change["id"], "--out", "carried")
        self.assertIn("cannot be challenged without a connection", w.on("erin", "change", "sign", "carried", code=2).err)
        self.assertIn(f"the TPM of web-2 {wording.TPM_CONFIRMED}", w.on("erin", "change", "sign", change["id"]).err)
        w.sign("grace", "frank")
        w.settle()
        self.assert_opens("web-2")
        w.describe("workloads", "web-2")
        change = self.planned()
        self.says(change, "changes", "Revoke workload web-2")
        self.assert_signers(change, inventory_role=(1, ["erin"]))
        self.assert_opens("web-2")
        w.sign("erin")
        until(lambda: not self.opens("web-2"), 10, "web-2 is refused")
        self.assert_opens()
        self.assert_unchanged()

    def step_4_a_dead_node_is_removed_before_its_replacement_is_added(self):
        w = self.w
        w.kill("n4")
        w.describe("nodes", "n4")
        fingerprint = w.join("n5")["fingerprint"]
        change = self.planned()
        lines = [line.split(" (")[0] for line in change["changes"] if not line.startswith("Publish")]
        self.assertRegex(lines.pop(2), "n4, destroy")
        self.assertEqual(lines, ["Step 1 of 2:", "Remove node n4.", "Revoke node n4. Its name cannot be used again.", "Step 2 of 2:", "Add node n5"])
        self.says(change, "changes", fingerprint)
        self.says(change, "secrets", f"Secret shop/db of frank tolerates 0 {wording.TOLERATES_FEWER} 1")
        self.assert_signers(change, roster_role=(1, ["dave"]))
        w.sign("dave")
        self.assert_opens()
        w.settle()
        self.assert_unchanged()
        self.assertIn("was removed or revoked", self.preview(lambda file: file["nodes"].append({"name": "n4"}), code=2))

    def step_5_closing_a_secret_needs_an_option(self):
        w, kept = self.w, list(self.w.described["nodes"])
        w.described["nodes"] = [node for node in kept if node["name"] in ("c1", "n1", "n5")]
        self.says(self.planned("--dry-run"), "secrets", "Secret shop/db of frank closes")
        self.assertIn("--allow-outage", w.plan("c1", code=2).err)
        self.assertNotIn("waiting", self.states().values())
        w.on("dave", "change", "cancel", self.planned("--allow-outage")["id"])
        w.described["nodes"] = kept

    def step_6_a_running_node_is_removed(self):
        w = self.w
        w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())
        w.on("frank", "secret", "withdraw", "shop/db", "--before", "2")  # n1 may be all that is left of one of its stages
        w.describe("nodes", "n1")
        w.change("dave")
        self.assert_opens()
        self.assert_unchanged()

    def step_7_removing_a_draft_halts_its_policy(self):
        w = self.w
        (w.home("c1") / "policies/frank.yaml").unlink()
        change = self.planned("--allow-outage")
        self.says(change, "secrets", "Secret shop/db of frank closes: its policy frank is halted")
        w.sign("grace")
        until(lambda: not self.opens(), 10, "the secret is closed")
        self.assert_unchanged()


if __name__ == "__main__":
    unittest.main()
