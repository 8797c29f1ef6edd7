#!/usr/bin/python3
# old_copy_test: an old copy of the network file does not undo other people's work.
"""c1 keeps the directory from the setup, and Frank exports a new one for each of his changes."""
import json
import shutil
import subprocess
import unittest

import yaml

import wording
import world
from changes import VALUE, Case
from founded import Administered
from story import story


@story
class OldCopy(Case):
    @classmethod
    def setUpClass(cls):
        cls.w = w = Administered("old-copy", tpm=False)
        cls.addClassCleanup(w.close)
        w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())
        w.keeps_record = True
        cls.record = w.home("c1") / "network.yaml.record"

    def apply(self, change):
        self.w.sign("frank", "alice", "bob", change=change["id"])
        self.w.settle()

    def set_lifetime(self, seconds, who="c1"):
        path = self.w.home(who) / "policies/frank.yaml"
        path.write_text(yaml.safe_dump(yaml.safe_load(path.read_text()) | {"chain_lifetime_s": seconds}, sort_keys=False))

    def change_as_frank(self, seconds):
        shutil.rmtree(self.w.home("frank") / "policies", ignore_errors=True)
        (self.w.home("frank") / "network.yaml").unlink(missing_ok=True)
        self.w.on("frank", "plan", "--export", "network.yaml")
        self.set_lifetime(seconds, "frank")
        self.apply(json.loads(self.w.on("frank", "plan", "--json").out))

    def assert_refused(self, documents, who="c1", *options):
        self.assertRegex(self.w.on(who, "plan", *options, code=2).err, f"work on: {documents}\\. .*--export.*--allow-undo")

    def assert_accepted(self, *options, who="c1"):
        return self.w.on(who, "plan", "--out", "unposted", *options)

    def step_1_an_old_policy_is_not_put_back(self):
        self.change_as_frank(7000)
        before = self.states()
        self.assert_refused("policy/frank")
        self.assertEqual(self.states(), before)

        record = self.record.read_bytes()
        self.says(self.planned("--dry-run"), "not_applied", "--allow-undo")
        self.w.plan("c1", "--check", "--allow-undo", code=3)
        self.assertEqual(self.record.read_bytes(), record)

    def step_2_neither_an_override_nor_a_plan_without_policies_makes_the_copy_current(self):
        self.assert_accepted("--allow-undo")
        self.assert_refused("policy/frank")

        file = self.w.home("c1") / "network.yaml"
        text = file.read_text()
        file.write_text(text.replace("policies: policies\n", ""))
        self.assertIn(wording.NO_CHANGES, self.assert_accepted().out)
        file.write_text(text)
        self.assert_refused("policy/frank")

    def step_3_a_copy_that_is_updated_by_hand_knows_its_own_changes(self):
        self.set_lifetime(7000)
        self.assert_unchanged()
        self.set_lifetime(7001)
        self.w.on("alice", "change", "cancel", self.planned()["id"])
        self.set_lifetime(7002)
        pending = self.planned()
        self.set_lifetime(7003)
        self.assert_accepted()
        self.apply(pending)
        self.apply(self.planned())
        self.assert_refused("policy/frank", "frank")

    def step_4_a_change_that_others_have_reverted_is_not_repeated(self):
        self.change_as_frank(7002)
        self.assert_refused("policy/frank")
        self.set_lifetime(7002)
        self.assert_unchanged()

    def step_5_renewals_and_a_reset_of_the_clock_do_not_count(self):
        w = self.w
        self.apply(json.loads(w.on("alice", "plan", "--renew", "--expires", "900d", "--json").out))
        w.sign("alice", "bob", change=json.loads(w.on("alice", "plan", "--reset-clock", "--json").out)["id"])
        w.settle()

        w.on("bob", "plan", "--export", "network.yaml")
        self.set_lifetime(7004)
        w.enroll("web-2", tpm=False)
        w.described |= {"auditors": ["carol"], "retention_days": 400}
        self.apply(self.planned())

    def step_6_every_kind_of_document_counts_until_the_file_is_exported_again(self):
        w, file = self.w, self.w.home("bob") / "network.yaml"
        file.write_text(file.read_text().replace("removed: []", "retention_days: 500"))
        self.assert_refused("root, roster, inventory, policy/frank", "bob", "--allow-removals")

        with open(file, "wb") as output:
            subprocess.run([world.BIN / "enfilade", "plan", "--export"], env=w.env_of("bob"), stdout=output, check=True)
        file.write_text(file.read_text().replace("retention_days: 400", "retention_days: 500"))
        self.assert_accepted(who="bob")

    def step_7_a_record_that_is_converted_damaged_unwritable_or_missing(self):
        text = self.record.read_bytes()
        self.set_lifetime(7005)
        for usable in (b"\xef\xbb\xbf" + text.replace(b"\n", b"\r\n"), text + b"\n", b"network other.example\nroot 0 00\n"):
            self.record.write_bytes(usable)
            self.assert_accepted()
        for damaged in (b"", text[:12], bytes(len(text)), text + b"=======\n"):
            self.record.write_bytes(damaged)
            self.assertIn("damaged or unreadable", self.w.on("c1", "plan", code=2).err)

        self.record.unlink()
        self.record.mkdir()  # Even root cannot write this.
        self.assertIn("record was not saved", self.assert_accepted("--allow-undo").err)
        self.record.rmdir()
        self.assert_accepted()
        self.set_lifetime(7004)

    def step_8_mistakes_while_a_node_is_replaced(self):
        w = self.w
        with self.subTest("an owner tries to read"):
            for command in (("secret", "get", "shop/db"), ("run", "--env", "DB=shop/db", "--", "true")):
                self.assertIn("only workloads can read", w.on("frank", *command, code=2).err)

        w.join("n5")
        with self.subTest("the successor is not admitted yet"):
            self.assertIn("repair once it is in the roster", w.on("alice", "repair", "--replace", "n2", code=3).out)

        for node in w.described["nodes"][-2:]:  # The roster has only the first.
            with self.subTest("a fingerprint is no key hash", node=node["name"]):
                done = w.node("n2", "consent", "--replace", "n2", "--successor", f"{node['name']}={node['fingerprint']}", code=2)
                self.assertIn("is the fingerprint", done.err)
        w.node("n2", "consent", "--replace", "n2", "--successor", w.node("n4", "consent", "--show").out.strip())

    def step_9_a_half_applied_change_is_the_files_own(self):
        w = self.w
        w.describe("nodes", "n2")
        w.described["removed"] = ["node/n2"]
        change = self.planned()["id"]
        for who in ("alice", "bob"):
            w.on(who, "change", "sign", change, "--wait", "0")
        w.finish("n5")
        self.assertEqual(self.states()[change], "applying")
        self.assertNotIn("--allow-undo", w.plan("c1", "--dry-run").err)


if __name__ == "__main__":
    unittest.main()
