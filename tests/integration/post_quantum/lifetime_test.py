#!/usr/bin/python3
"""A hybrid secret stays hybrid through a rotation, a move, a rebuilt share and a recovery. The cases follow one another."""
import hashlib
import json
import os
import re
import signal
import sys
import unittest

import connected
import key_rotation
import pkcs11_tokens
import post_quantum
import repairs
import rosters
import testnet
import world
from enfilade_ref import mlkem, repair
from story import story

if not post_quantum.IS_AVAILABLE:
    print("skipped: this OpenSSL lacks ML-KEM; tests/debian13 runs this test")
    sys.exit(77)

STAGES = testnet.stages(testnet.stage("gate"), testnet.stage("vault", need=2))


@story
class Lifetime(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("lifetime", 6, mirrors=False, sealed_to=("gate:1:n1", "vault:2:n2,n3,n4"), init=False)
        cls.addClassCleanup(w.close)
        token = pkcs11_tokens.Token("softhsm", w.dir / "token")
        cls.keys = {"rita": ["--key", w.dir / "rita.pem"],
                    "tom": ["--key", f"pkcs11:object=recovery?module-path={token.module}&pin-source=file:{token.dir}/pin",
                            "--mlkem-key", w.dir / "tom.pem"]}
        cls.holders_env = w.env | {"SOFTHSM2_CONF": str(token.conf)}
        lines = "".join(cls.holder(name, "key", name, "--new", "--no-passphrase").out for name in cls.keys)
        w.init(post_quantum.REQUIRED + repairs.ALLOWED + "recovery:\n  need: 2\n  keys:\n" + lines + STAGES)
        w.make_patient()
        cls.net = connected.Connected(network=w)

    @classmethod
    def holder(cls, name, *words, code=0):
        done = world.execute([world.BIN / "enfilade", "recover", *words, *cls.keys[name]], cls.holders_env, cwd=cls.w.dir)
        assert done.code == code, (done.code, done.err)
        return done

    def repaired(self, *options):
        return repairs.report(self.w.run("repair", "--network", self.w.net, "--json", *options))["repaired"]

    def check_records(self, *successors):
        """Each has a hybrid record, and the secret opens."""
        def records():
            found = repair.read(self.net.document("c1", "envelope", self.w.secrets["unlock"].id).encode())
            return [(r["node"], len(r["mlkem_ciphertext"])) for r in found if r["kind"] == repair.SHARE]
        world.until(lambda: len(records()) == len(successors), 10, "the configuration server has the records")
        self.assertCountEqual(records(), [(node, mlkem.CIPHERTEXT_LENGTH) for node in successors])
        self.assertEqual(self.w.run("open", "unlock", config="client").out, testnet.SECRET)

    def revoke(self, node):
        self.w.localnet("kill", node)
        self.w.new_status("--revoke-node", node, "--allow-outage")
        os.kill(self.w.pid("c1"), signal.SIGHUP)
        world.until(lambda: all(self.w.has_status(row) for name, row in self.w.status().items() if self.w.running(name)), 10, "the status spreads")

    def step_1_a_rotated_key(self):
        w, before = self.w, self.w.document("roster").mlkem_keys()
        rosters.connect_host(w, "n3")
        key_rotation.step(w, "n3", "rotate", "keys")
        self.assertEqual(self.repaired(), 1)
        world.until(lambda: key_rotation.result(w, "n3", "retire-keys")["envelopes"] == [], 10, "n3 has the record")
        key_rotation.step(w, "n3", "retire-keys")
        self.assertEqual(key_rotation.result(w, "n3", "destroy-keys", "--yes")["state"], "destroyed")
        self.assertEqual(w.document("roster").mlkem_keys(), before)
        self.check_records("n3")

    def step_2_a_moved_share(self):
        self.assertEqual(self.repaired("--replace", "n1=n5"), 1)
        self.w.localnet("kill", "n1")
        self.check_records("n3", "n5")

    def step_3_a_rebuilt_share(self):
        self.revoke("n4")
        self.assertEqual(self.repaired("--replace", "n4=n6"), 1)
        self.w.localnet("kill", "n2")
        self.check_records("n3", "n5", "n6")

    def step_4_a_recovery_without_nodes(self):
        w = self.w
        w.localnet("kill")
        w.run("recover", "request", w.served / f"envelope-{w.secrets['unlock'].id}.note", "--reason", "a drill", "--out", "request")
        request, classical = w.dir / "request/request.txt", w.dir / "classical.txt"
        classical.write_text(re.sub(r"(?m)^mlkem: .*\n", "", request.read_text(), count=1))
        self.assertNotEqual(classical.read_text(), request.read_text())

        def contribute(name, file, code=0):
            fingerprint = hashlib.sha256(file.read_bytes()).hexdigest()[:32]
            return self.holder(name, "contribute", file, "--fingerprint", fingerprint, "--out", f"{name}.txt", code=code)
        contribute("rita", classical, code=5)
        self.assertFalse((w.dir / "rita.txt").exists())
        for name in self.keys:
            contribute(name, request)
            self.assertIn("\nmlkem: ", (w.dir / f"{name}.txt").read_text())
        self.assertTrue(json.loads(w.run("recover", "show", request, "--json").out)["post_quantum"])
        self.assertEqual(w.run("recover", "open", "request", "rita.txt", "tom.txt").out, testnet.SECRET)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
