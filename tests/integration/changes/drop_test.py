#!/usr/bin/python3
# drop_test: one change drops a revoked workload and its revocation. Its key stays refused, and the audit still names it.
import json
import re
import shutil
import unittest

import yaml
from cryptography.hazmat.primitives import serialization

import backups
import guest_visits
import logins
import wording
from changes import VALUE, Case
from founded import OPERATORS, Administered
from signed_directly import key_of
from story import story
from world import until

NODES = tuple(OPERATORS)


@story
class Drop(Case):
    @classmethod
    def setUpClass(cls):
        w = cls.w = Administered("drop", complete=False)
        cls.addClassCleanup(w.close)
        for node in NODES[1:]:
            w.join(node)
        w.connect_holders()
        for name in ("web-1", "web-2", "web-3"):
            w.enroll(name, tpm=name == "web-3")
        w.first_change()
        w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())
        path = w.etc("web-2") / yaml.safe_load((w.etc("web-2") / "client.yaml").read_text())["device"]["key"]
        cls.key = serialization.load_pem_private_key(path.read_bytes(), None)

    def documents(self, node):
        """The node's inventory and status, or "" while it does not answer."""
        try:
            with logins.Line(self.w, node) as line:
                line.log_in(key_of(self.w, "alice"))
                answers = [line.get("GetDocuments", {"wants": [{"type": type_}]}, "Documents") for type_ in ("inventory", "status")]
                return "".join(answer["notes"][-1]["text"].decode() for answer in answers)
        except (OSError, AssertionError, IndexError):
            return ""

    def assert_dropped(self, nodes=NODES):
        """The key comes with a guest's certificate."""
        for node in nodes:
            until(lambda: "dropped." in (text := self.documents(node)) and "web-2" not in text, 60, f"{node} has the change")
            with logins.Line(self.w, node, certificate=guest_visits.self_signed(self.key)) as line:
                self.assertEqual(line.ask("GetDocuments", {"wants": [{"type": "policy", "name": "frank"}]})[0], "revoked")
        self.assertFalse(self.opens("web-2"))
        self.assertFalse(self.opens("web-3"))
        self.assert_opens()

    def save_data(self, name):
        self.w.node("n1", "backup", "--data-only", backups.storage(self.w, name))
        return backups.storage(self.w, name)

    def step_1_only_a_revoked_workload_can_be_dropped(self):
        w = self.w
        self.assert_opens("web-1")
        self.assert_opens("web-2")
        self.assertEqual(w.on("alice", "plan", "--drop-revoked", "web-2", "--json", code=None).error, "not-found")
        w.node("n4", "stop")
        for name in ("web-2", "web-3"):
            w.on("c1", "revoke", name, code=4)
        self.save_data("early")

    def step_2_an_edited_change_is_refused(self):
        w, file = self.w, self.w.dir / "drop.change"
        w.on("alice", "plan", "--drop-revoked", "workload/web-2", "--out", file)
        base, step, rest = file.read_text().partition("step: 1\n")
        key = re.search(r"id: dropped\.\w+\n +key: \"?(\w+)", rest)[1]
        named = re.search(r"type: inventory\n +version: \d", rest)[0]
        for old, new, cause in ((key, "1" * 64, "would not stay refused"), ("id: dropped.", "id: drooped.", "would not stay refused"),
                                ("id: web-1", "id: web-9", "is not revoked"), ("drop-devices: 1", "drop-devices: 2", "does not fit"),
                                (named, named[:-1] + "1", "nothing else")):
            file.write_text(base + step + rest.replace(old, new))
            self.assertIn(cause, w.on("bob", "change", "sign", file, "--yes", code=None).err)

    def step_3_the_root_role_drops_the_row_and_the_revocation(self):
        w = self.w
        change = json.loads(w.on("alice", "plan", "--drop-revoked", "web-2", "--json").out)
        self.says(change, "changes", "Drop workload web-2")
        self.assertIn("root role", [need["role"] for need in change["signers"]])
        self.assertIn("concerns: workload web-2 (drop)\n", w.on("alice", "change", "list").out)
        w.sign("alice", "bob", change=change["id"])
        w.settle()
        self.assert_dropped(NODES[:-1])
        self.assertNotIn("web-2", w.on("alice", "device", "list").out)
        self.assertIn("revoked and dropped", w.plan("c1", "--dry-run", code=2).err)

    def step_4_a_node_that_missed_even_the_revocation_refuses_the_key(self):
        w = self.w
        w.describe("workloads", "web-2")
        w.enroll("web-4", tpm=False)
        w.change("alice", "bob")
        w.node("n4", "start")
        self.assert_dropped()

    def step_4_the_status_says_that_the_dropped_key_is_a_former_one(self):
        self.assertRegex(self.w.on("alice", "network", "status", code=None).out, r"\(web-2\) is refused .*: that is its former key")

    def step_4_the_tpm_of_a_revoked_workload_is_free_only_after_a_drop(self):
        w = self.w
        w.enroll("web-5", "--tcti", w.tcti("web-3"), tpm=False)
        self.assertRegex(w.plan("c1", "--dry-run", code=2).err, f"web-5 {wording.TPM_IS_TAKEN} web-3.* a new virtual TPM.* --drop-revoked web-3")
        w.interrupt("web-5")
        w.describe("workloads", "web-5")

    def step_5_the_audit_names_it(self):
        self.w.on("carol", "audit", "report", "--workload", "web-2", "--out", "audit.html")
        self.assertIn('class="grant" d=', (self.w.home("carol") / "audit.html").read_text())

    def step_6_a_restore_keeps_the_key_refused(self):
        w, shared = self.w, self.save_data("shared")
        for node in NODES:
            w.node(node, "backup", "--plaintext", w.dir / f"keys-{node}")

        # Frank's cache is from before the change, and gets only the statuses that lack the revocation.
        cache = next(w.home("frank").rglob("status.note")).parent
        for status in w.home("alice").rglob("status*.note"):
            shutil.copy(status, cache)
        self.assertIn("revoked workloads could return", w.on("frank", "plan", "--restore", backups.storage(w, "early"), code=None).err)

        for node in NODES:
            w.kill(node)
            shutil.rmtree(w.etc(node))
        for node in NODES:
            w.begin(node, "network", "restore", shared, "--keys", w.dir / f"keys-{node}")
        w.on("c1", "plan", "--restore", shared, "--sign", "--yes")
        w.sign("alice", "bob", change=shared / "restore.change")
        for node in NODES:
            w.finish(node)
        self.assert_dropped()


if __name__ == "__main__":
    unittest.main()
