#!/usr/bin/python3
# attack_records: forged repair records at real nodes, and how honest records and objections reach a node that missed them.
"""The reference implementation writes the records, and the nodes' own tokens sign their proofs (repair_records.py)."""
import base64
import unittest

import repair_records
import replicas
import testnet
import world
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from enfilade_ref import repair

RULES = "repair: allowed\n" + testnet.stages(testnet.stage("vault"), testnet.stage("final"))
STAGES = {"vault": (2, ["n1", "n2"]), "final": (1, ["n3"])}


class Records(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = testnet.Network("records", 4, mirrors=False, rules=RULES, sealed_to=["vault:2:n1,n2", "final:1:n3"])
        cls.addClassCleanup(w.close)
        w.localnet("start")
        cls.r = replicas.Replicas(w)
        cls.r.await_caught_up()

    def published(self, name):
        e = repair_records.Envelope(self.w, name, STAGES)
        self.r.publish("c1", e.note)
        self.r.await_everywhere(e.note.decode())
        return e

    def test_forged_records_are_refused_and_not_stored(self):
        e, other = self.published("forged"), self.published("other")
        plain = e.note
        honest = e.move(1, 1, "n4", ["n1", "n2"])
        proofs = honest["proofs"]
        forged = {"one member": {**honest, "proofs": {node: proofs[node] for node in ("n1", "n4")}},
                  "no successor": {**honest, "proofs": {node: proofs[node] for node in ("n1", "n2")}},
                  "a member of another stage": e.move(1, 1, "n4", ["n1", "n3"]),
                  "a second slot": e.move(1, 1, "n3", ["n1", "n2"]),
                  "another share": {**honest, "sealed": bytes(72)},
                  "another slot": {**honest, "slot": 2},
                  "another envelope": other.move(1, 1, "n4", ["n1", "n2"])}
        with self.r.line("n2") as line:
            for name, record in forged.items():
                with self.subTest(name):
                    self.assertEqual(line.publish(repair.attach(plain, record)), ["proof"])
            borrowed = {**honest, "proofs": {**proofs, "n2": proofs["n1"]}}
            self.assertEqual(line.publish(repair.attach(plain, borrowed)), ["signature"])
            self.assertEqual(line.publish(plain + "— enfilade:repair AAAAAAEA\n".encode()), ["format"])
            self.assertTrue(self.r.has("n2", plain.decode()))
            self.assertEqual(line.publish(repair.attach(plain, honest), plain), ["ok", "ok"])
        self.r.await_everywhere(repair.attach(plain, honest).decode())

    def test_a_node_that_was_down_gets_records_and_objections(self):
        e = self.published("missed")
        e.move(2, 1, "n4", ["n3"])
        self.w.localnet("kill", "n1")
        policy = self.r.fetch("c1", "policy", e.policy.hash)[0]
        owner = self.r.key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
        objected = policy + "— enfilade:objection " + base64.b64encode(owner + self.r.key.sign(repair.objection(e.policy))).decode() + "\n"
        self.r.publish("n2", e.note, objected)
        self.w.localnet("start", "n1")
        self.r.await_everywhere(e.note.decode())
        for node in self.w.entries:
            world.until(lambda: "enfilade:objection" in self.r.fetch(node, "policy", e.policy.hash)[0], 10, f"{node} has the objection")

    def test_records_are_imported_from_the_documents_directory(self):
        e = self.published("offline")
        e.move(2, 1, "n4", ["n3"])
        directory = self.w.served / "envelopes"
        directory.mkdir(exist_ok=True)
        (directory / "offline.note").write_bytes(e.note)
        world.until(lambda: self.r.has("c1", e.note.decode()), 20, "c1 has imported the record")
        shown = self.w.enfilade("document", "show", directory / "offline.note", config=None).out
        self.assertIn("# repair record: stage final, slot 1, from n3 to n4", shown)
        self.assertEqual(shown.count("# signed by"), 1)


if __name__ == "__main__":
    unittest.main()
