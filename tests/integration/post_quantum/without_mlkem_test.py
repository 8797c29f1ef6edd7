#!/usr/bin/python3
"""With an OpenSSL that lacks ML-KEM, every program refuses post-quantum sealing with the reason, and everything else works.

The reference writes the documents that other hosts of the network would write."""
import base64
import os
import shutil
import sys
import unittest

import post_quantum
import testnet
import world
from enfilade_ref import client, mlkem

if post_quantum.IS_AVAILABLE:
    print("skipped: this OpenSSL has ML-KEM")
    sys.exit(77)

REASON = "OpenSSL 3.5 or later, such as Debian 13"
RULES = post_quantum.REQUIRED + testnet.gate_and_final()
KEYS = {node: mlkem.expand(os.urandom(64))[0] for node in testnet.NODES}
w = testnet.Network("no-mlkem", mirrors=False, tpm=True)


def next_roster(lines):
    text = w.document("roster").text.decode().replace("\nversion: 1\n", "\nversion: 2\n") + lines
    (w.dir / "roster.note").write_text(testnet.signer(w.key_file("roster"), f"{w.domain}/roster")(text))
    return w.dir / "roster.note"


def line(node, key):
    return f"# mlkem: {node} {base64.b64encode(key).decode()}\n"


def setUpModule():
    unittest.addModuleCleanup(w.close)
    for name, role in (("policy", "policy"), ("owner", w.owner_role)):
        signed = testnet.signer(w.key_file(role), f"{w.domain}/{role.replace('-', '/')}")(w.policy_text(RULES, "hybrid"))
        with open(w.served / "policy-hybrid.note", "a", encoding="utf-8") as file:
            file.write(signed if name == "policy" else signed.splitlines()[-1] + "\n")
    w.publish(next_roster("".join(line(node, key) for node, key in KEYS.items())))
    w.new_status()
    shutil.copy(w.served / "policy-hybrid.note", w.net / "client/documents")
    w.add_secret("hybrid", "unlock")
    post_quantum.reference_seals(w, "hybrid", "hybrid", (("gate", "n1"), ("final", "n3")), b"hybrid value", KEYS)
    w.localnet("start")


class WithoutMlkem(unittest.TestCase):
    def test_a_classical_secret_opens_beside_the_hybrid_documents(self):
        self.assertEqual(set(w.document("roster").mlkem_keys()), set(testnet.NODES))
        self.assertEqual(w.run("open", "unlock", config="client").out, testnet.SECRET)

    def test_the_policy_is_not_signed(self):
        path = w.dir / "draft.policy"
        path.write_text(w.policy_text(RULES, "other"))
        self.assertIn(REASON, w.sign(path, "policy", code=2).err)
        self.assertIn(REASON, " ".join(w.run("policy", "lint", path, code=2).out.split()))

    def test_nothing_is_sealed_for_it(self):
        out = w.dir / "refused.note"
        self.assertIn(REASON, w.seal(name="hybrid", policy=w.served / "policy-hybrid.note", out=out, code=2).err)
        self.assertFalse(out.exists())

    def test_a_workload_says_why_it_cannot_open(self):
        self.assertIn(REASON, w.run("open", "hybrid", config="client", code=2).err)

    def test_a_node_refuses_and_records_why(self):
        with self.assertRaises(client.Denied) as caught:
            post_quantum.unchecked_session(w, "hybrid", "hybrid").visit("n1", 1, 1)
        self.assertEqual(caught.exception.code, "tls")
        self.assertIn(REASON, str(w.explain(caught.exception.denial_id.hex())))

    def test_no_key_is_generated(self):
        self.assertIn(REASON, w.run("node", "post-quantum", "--dir", w.net / "nodes/n1", code=2).err)
        self.assertIn(REASON, w.run("network", "init", w.dir / "other", "--post-quantum", code=2).err)
        done = world.execute([world.BIN / "enfilade-tokend", "mlkem", "--config", w.net / "nodes/n1/tokend.yaml"], w.env)
        self.assertEqual((done.code, REASON in done.err), (2, True), done.err)


if __name__ == "__main__":
    unittest.main()
