#!/usr/bin/python3
# attack_teams: a writer exceeds his role, and a removed holder backdates envelopes, records and his signature on a policy.
"""Frank is the first key of shop/ and hr/. He is removed from shop/ only, so he can still log in and publish."""
import hashlib
import os
import re
import unittest

import attack_sync
import backups
import logins
import many_envelopes
import replicas
import testnet
from replicas import text_hash
from story import story
from team_nodes import NODES, TeamNodes, text_of
from world import until

HSM_NODES = ("n1", "n2", "n3", "n4")
AGREE, KEEP = 2, 8


class TwoPrefixes(TeamNodes):
    """Frank begins as the sole owner of both, because a new team would get Heidi's key as its first key."""

    def connect_holders(self):
        super().connect_holders()
        self.later_team = self.team
        self.described["owners"] = [{"prefix": prefix, "holder": "frank"} for prefix in ("shop/", "hr/")]

    def first_change(self):
        super().first_change()
        self.described["owners"][0] = self.later_team
        self.change("frank", "alice", "bob", planner="alice")


def row(note, number_key):
    return {key: bytes.fromhex(many_envelopes.field(note, key)) for key in ("owner", "id")} | {
        "generation": int(many_envelopes.field(note, number_key)), "hash": text_hash(note)}


@story
class Members(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = TwoPrefixes("leaver", tpm=False)
        cls.addClassCleanup(w.close)
        w.put("heidi", "shop/db", "right")
        w.put("frank", "hr/pay", "private")
        cls.envelope = w.envelope("shop/db")
        cls.backdated = [w.copy_of(cls.envelope, "frank", generation=7, issued="2001-01-01T00:00:00Z"), w.removal_of(cls.envelope, "frank", 8),
                         w.removal_of(cls.envelope, "frank", 9, is_named=False)]

    def assert_unharmed(self):
        for node in HSM_NODES:
            self.assertEqual(self.w.listed(node) & set(map(text_hash, self.backdated)), set())
        self.assertEqual(self.w.get("shop/db"), "right")

    def audited(self, who):
        with self.w.line("n1", who) as line:
            details = b"".join(one["details"] for one in line.get("SaltsGet", {"with_details": 1}, "Salts")["salts"])
        return [name for name in ("hr/pay", "shop/db") if name.encode() in details]

    def step_1_a_writer_gets_only_what_a_put_needs(self):
        w = self.w
        refused = [w.copy_of(self.envelope, "ci", "writer", generation=2, operation="other"),
                   w.signed("ci", text_of(w.copy_of(self.envelope, "ci", generation=3)) + "# value-of: 1\n", "writer"),
                   w.copy_of(w.envelope("hr/pay"), "ci", "writer", generation=2), w.removal_of(self.envelope, "ci", 4, "writer")]
        with w.line("n1", "ci") as line:
            self.assertEqual(line.rights, logins.READ | logins.OWNER)
            self.assertEqual(line.publish(*refused), ["policy", "policy", "documents", "signature"])
            upload = {"hash": hashlib.sha256(b"x").digest(), "length": 1, "data": b"x"}
            self.assertEqual(line.ask("PayloadPut", upload | {"owner": os.urandom(32)})[0], "refused")

    def step_2_a_holder_audits_only_her_prefix(self):
        until(lambda: self.audited("frank") == ["hr/pay", "shop/db"], 10, "n1 has logged both")
        self.assertEqual((self.audited("heidi"), self.audited("ci")), (["shop/db"], []))

    def step_3_a_removed_holder_publishes_backdated_documents(self):
        w = self.w
        w.team["holders"].remove("frank")
        w.described["removed"] = ["member/shop/frank"]
        w.change("alice", "bob", planner="alice")
        until(lambda: self.audited("frank") == ["hr/pay"], 10, "n1 has the removal")
        with w.line("n1", "frank") as line:
            self.assertEqual(line.publish(*self.backdated), ["revoked"] * 3)
        self.assert_unharmed()

    def step_3a_he_offers_them_as_set_aside_in_a_repair(self):
        forged = self.backdated[0]
        member, slot = re.search(r"slot: (\d+)\n +node: (n\d)", forged).group(2, 1)
        request = {"replaced": member, "successor": "c1", "members": [{"name": member}],
                   "slots": [{"envelope_hash": text_hash(forged), "stage": 1, "slot": int(slot), "set_aside": forged.encode()}]}
        with self.w.line(member, "frank") as line:
            agreed, kept = (line.get("RepairAsk", request | {"step": step}, "RepairAnswer")["results"][0]["text"] for step in (AGREE, KEEP))
        self.assertEqual(agreed, "this node has not set that envelope aside")
        self.assertEqual(kept, "this node has not set that envelope aside")

    def step_3b_he_publishes_them_as_set_aside(self):
        with self.w.line("n1", "frank") as line:
            self.assertEqual(line.publish("enfilade: set-aside/v1\n", self.backdated[0])[1], "revoked")

    def step_4_he_has_them_imported(self):
        backup = backups.storage(self.w, "backup")
        self.w.node("n4", "backup", "--data-only", backup)
        for note, directory in zip(self.backdated, ("envelopes", "records", "records")):
            (backup / "n4" / directory).mkdir(exist_ok=True)
            (backup / "n4" / directory / f"{hashlib.sha256(note.encode()).hexdigest()}.note").write_text(note)
        self.assertIn("skipped files: 2", self.w.node("n4", "import", backup).out)
        self.assertEqual([len(self.w.listed(node, set_aside=1)) for node in ("n4", "n1")], [1, 0], "only his own node has set the envelope aside")
        self.assert_unharmed()

    def step_5_his_signature_on_a_policy_opens_nothing(self):
        """The policy role and the status key help him."""
        w = self.w
        w.kill("c1", ["signer"])
        held, status = text_of(w.fetch("c1", "policy", name="frank")[0]), text_of(w.fetch("c1", "status")[0])
        old_hash = hashlib.sha256(held.encode()).hexdigest()
        text = many_envelopes.with_fields(held, version=50)
        new_hash = hashlib.sha256(text.encode()).hexdigest()
        status, count = re.subn(rf"version: \d+(\s+hash: ){old_hash}", rf"version: 50\g<1>{new_hash}", status)
        self.assertEqual(count, 1)
        status = many_envelopes.with_fields(status, version=int(many_envelopes.field(status, "version")) + 1)

        def publish(*people):
            policy = text + "\n" + "".join(w.signed(who, text).partition("\n\n")[2] for who in people)
            with w.line("n1") as line:
                self.assertEqual(line.publish(policy, testnet.signer(w.etc("c1") / "keys/status.pem", f"{w.domain}/c1")(status)), ["ok", "ok"])
            for node in NODES:
                until(lambda: people[-1] in w.fetch(node, "policy", name="frank")[0].splitlines()[-1], 10, f"{node} has the signature")
                until(lambda: text_of(w.fetch(node, "status")[0]) == status, 10, f"{node} has the status")

        publish("alice", "bob", "frank")
        w.on("web-1", "secret", "get", "shop/db", code=3)
        self.assertEqual(w.get("hr/pay"), "private")
        publish("alice", "bob", "frank", "heidi")
        self.assert_unharmed()

    def step_6_a_node_lists_them_in_its_feed(self):
        w = self.w
        w.kill("c1")
        liar = attack_sync.Liar(w, *attack_sync.leaf_of(*replicas.load_pair(w.etc("c1") / "identity.pem", w.etc("c1") / "identity.key")))
        self.addCleanup(liar.server_close)
        self.addCleanup(liar.shutdown)

        honest = w.copy_of(w.envelope("hr/pay"), "frank", generation=2)
        liar.notes = [*self.backdated, honest]
        liar.offer({"envelopes": [row(self.backdated[0], "generation"), row(honest, "generation")],
                    "records": [row(note, "number") for note in self.backdated[1:]]}, b"lies")
        w.await_listed(honest, nodes=HSM_NODES)
        self.assertLessEqual(set(map(text_hash, self.backdated)), set(liar.asked))
        self.assert_unharmed()
        self.assertEqual(w.ask("n1", "HealthGet", {}, "Health")["left_out"], [])


if __name__ == "__main__":
    unittest.main()
