#!/usr/bin/python3
# attack_revoked_member: the thief of a revoked member's key sends what he signs directly to the nodes and to the signer.
import os
import shutil
import unittest
from unittest import mock

import builds
import founded
import many_envelopes
import testnet
import world
from replicas import text_hash
from story import story
from team_nodes import NODES, TeamNodes, text_of


@story
class Thief(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = TeamNodes("revoked-member", tpm=False)
        cls.addClassCleanup(w.close)
        w.put("frank", "shop/db", "right")
        cls.envelope = w.envelope("shop/db")
        w.await_listed(cls.envelope)
        w.on("c1", "revoke", "frank", "heidi", "ci")
        cls.signed = [w.copy_of(cls.envelope, "frank", generation=2, issued="2001-01-01T00:00:00Z"),
                      w.copy_of(cls.envelope, "heidi", "holder", generation=3), w.copy_of(cls.envelope, "ci", "writer", generation=4),
                      w.removal_of(cls.envelope, "heidi", 5, "holder"), w.removal_of(cls.envelope, "frank", 6, is_named=False)]

    def tearDown(self):
        if "mutant" not in self.id():
            for node in NODES:
                self.assertEqual(self.w.listed(node), {text_hash(self.envelope)})
            self.assertEqual(self.w.get("shop/db"), "right")

    def step_1_he_publishes_under_any_login(self):
        for node, who in (("n1", "frank"), ("c1", "alice")):
            with self.w.line(node, who) as line:
                self.assertEqual(line.publish(*self.signed, self.envelope), ["revoked"] * len(self.signed) + ["ok"])

    def step_2_a_workload_brings_his_envelope(self):
        w = self.w
        planted = w.etc("web-1") / "client-documents/envelope-planted.note"
        planted.write_text(self.signed[0])
        self.assertIn("refuses ours: revoked", w.on("web-1", "secret", "get", "shop/db", code=3).err)
        planted.unlink()
        shutil.rmtree(w.etc("web-1") / "client-state")

    def step_3_the_status_key_alone_drops_the_revocations(self):
        w = self.w
        status = text_of(w.fetch("c1", "status")[0])
        head, rest = status.split("revocations:\n")
        status = many_envelopes.with_fields(head + "revocations: []\n" + rest[rest.index("halts:"):],
                                            version=int(many_envelopes.field(status, "version")) + 1)
        with w.line("n1") as line:
            self.assertEqual(line.publish(testnet.signer(w.etc("c1") / "keys/status.pem", f"{w.domain}/c1")(status)), ["threshold"])

    def step_4_a_mutant_accepts_what_he_signs(self):
        if not os.environ.get("ENFILADE_BUILDS"):
            self.skipTest("needs the mutants that tests/run builds")
        w, programs = self.w, builds.folder()
        w.kill("c1")
        env = {"PATH": f"{programs}:{os.environ['PATH']}", "ENFILADE_BIN": str(programs), "ENFILADE_MUTANT": "REVOKED_MEMBER"}
        with mock.patch.dict(w.env, env), mock.patch.object(founded, "BIN", programs), mock.patch.object(world, "BIN", programs):
            w.node("c1", "start")
        with w.line("c1", "frank") as line:
            self.assertEqual([line.publish(note) for note in self.signed], [["ok"]] * len(self.signed))
        w.await_listed(self.signed[-1])  # the other nodes take replicas


if __name__ == "__main__":
    unittest.main()
