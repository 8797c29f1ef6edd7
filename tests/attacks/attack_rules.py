#!/usr/bin/python3
# attack_rules: one node invents a change of the rules and hides another, and the report is not misled.
"""n1 is the liar. The auditor asks it first, through a proxy that edits its answers, and asks the other nodes directly."""
import json
import re
import unittest

import yaml

import control_proxy
import following
import long_logs
from enfilade_ref import proto
from following import AUDITOR, select
from status_keys import StatusKeys, text_of, with_value
from story import story
from three_people import OWNER
from world import until

HSM_NODES = ("n1", "n2", "n3", "n4")
DOCUMENTS = 5


def editing_details(edit):
    """edit(details) returns what the liar says instead."""
    def edit_all(answer):
        for row in filter(lambda row: row["details"], answer["salts"]):
            row["details"] = proto.pack("EntryDetails", edit(proto.unpack("EntryDetails", row["details"])))
    return control_proxy.editing(control_proxy.SALTS, "Salts", edit_all)


def editing_policy(name, edit):
    def edit_all(answer):
        for note in answer["notes"]:
            if note["text"].startswith(b"enfilade: policy/") and re.search(rf"(?m)^name: {name}$".encode(), note["text"]):
                note["text"] = edit(note["text"])
    return control_proxy.editing(DOCUMENTS, "Documents", edit_all)


@story
class Rules(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = cls.enterClassContext(following.Audited("attack-rules", tpm=False))
        cls.first_policy = text_of(StatusKeys(w).held("n1", "policy"))
        w.on(OWNER, "plan", "--export", "network.yaml")
        w.on(OWNER, "policy", "new", "--defaults", "--name", "wide", "--workloads", "web-1", "--out", "policies/wide.yaml")
        w.sign("bob", OWNER, change=json.loads(w.on(OWNER, "plan", "network.yaml", "--json").out)["id"])
        w.settle()
        long_logs.await_names(w, HSM_NODES, HSM_NODES, 0)
        cls.true_rows = json.loads(w.on(AUDITOR, "audit", "report", "--outcome", "changed", "--json").out)

    def report(self, lie, *options, code):
        path = self.w.home(AUDITOR) / ".config/enfilade/client.yaml"
        honest = path.read_text()
        with control_proxy.serving(self.w, "n1", lie) as socket:
            path.write_text(yaml.safe_dump(yaml.safe_load(honest) | {"nodes": [{"node": "n1", "control": str(socket)}]}, width=1000))
            try:
                return self.w.on(AUDITOR, "audit", "report", *options, code=code).out
            finally:
                path.write_text(honest)

    def rows(self, lie, *options, code=None):
        return json.loads(self.report(lie, "--outcome", "changed", "--json", *options, code=code))

    def assert_has_true_changes(self, rows):
        def facts(found):
            return {row["document_hash"]: (row["type"], row["name"], row["version"], sorted(row["signers"]), row["changes"])
                    for row in select(found, verified=True)}
        self.assertEqual(facts(rows), facts(self.true_rows))

    def step_1_it_calls_a_policy_a_status(self):
        lie = editing_details(lambda said: said | {"type": "status", "name": ""} if said["name"] == "wide" else said)
        hidden = select(self.rows(lie, "--signer", "bob"), name="wide")
        self.assertEqual(len(hidden), 1)
        self.assertIn("device_name = web-1", " ".join(hidden[0]["changes"]))
        self.assertEqual([version["held_by"] for version in select(hidden[0]["versions"], type="status")], ["n1"])
        self.assert_has_true_changes(self.rows(lie, code=5))

    def step_2_it_calls_a_status_a_policy(self):
        lie = editing_details(lambda said: said | {"type": "policy", "name": "invented"} if said["type"] == "status" else said)
        rows = self.rows(lie, code=5)
        self.assert_has_true_changes(rows)
        self.assertTrue(select(rows, name="invented"))
        for row in select(rows, name="invented"):
            self.assertEqual((row["verified"], row["signers"], row["changes"]), (False, [], []))
            self.assertEqual([version["held_by"] for version in select(row["versions"], type="policy")], ["n1"])

        text = self.report(lie, code=5)
        self.assertTrue(text.startswith("ALTERED"), text)
        self.assertRegex(text, r"policy invented, version \d+, signers not known\n(    .*\n)*? +NODES DIFFER; according to n1: policy invented")
        self.report(lie, "--out", "page.html", code=5)
        self.assertNotIn("&check;", (self.w.home(AUDITOR) / "page.html").read_text())

    def step_3_it_alters_the_policy_or_drops_a_signature(self):
        for edit in (lambda note: note.replace(b"web-1", b"web-9"), lambda note: re.sub(rb"(?m)^\xe2\x80\x94 \S*bob .*\n", b"", note)):
            self.assert_has_true_changes(self.rows(editing_policy("wide", edit), "--since", "1h", code=0))

    def step_4_it_logs_a_signed_policy_that_was_never_published(self):
        keys = StatusKeys(self.w)
        note = keys.sign(with_value(self.first_policy, "version", 7), "bob", OWNER)
        for node in ("c1", "n2", "n3", "n4"):
            self.w.kill(node)
        keys.offer("n1", note)

        def logged():
            return select(self.rows(lambda _, answer: answer), type="policy", version=7)
        row, = until(logged, 20, "n1 has logged it")
        self.assertEqual((row["confirmed"], row["logged_by"]), (False, ["n1"]))
        self.assertRegex(self.report(lambda _, answer: answer, code=None), r"version 7, signed by .*\n +NOT CONFIRMED: it is logged only by n1\.")


if __name__ == "__main__":
    unittest.main(verbosity=2)
