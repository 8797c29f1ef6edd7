#!/usr/bin/python3
# connected_test: a node rotates its keys through the network file, and repair moves its shares. The cases are the steps, in order.
import base64
import concurrent.futures
import json
import threading
import unittest

import yaml
from cryptography.hazmat.primitives.asymmetric import ec

import wording
from founded import Founded
from hsm_vendors import YubiHSM, node_keys
from key_rotation import StolenToken
from story import story
from world import until

DEVICE = YubiHSM(1001)


@story
class Connected(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = Founded("rotated", tpm=False)
        cls.addClassCleanup(w.close)
        policy_file, = (w.home("c1") / "policies").iterdir()
        policy = yaml.safe_load(policy_file.read_text())
        stages = [stage | {"need": 2} for stage in policy["stages"][:2]]  # all four nodes are needed
        policy_file.write_text(yaml.safe_dump(policy | {"stages": stages, "repair": "allowed", "hsm_roots": [DEVICE.root_hash]}, sort_keys=False))
        cls.attest(node_keys(w.etc("n1")))
        w.change("dave", "grace", "frank")
        w.on("frank", "secret", "put", "shop/db", stdin=b"open sesame")
        cls.pids = w.pid("n1"), w.pid("n1", "tokend")
        cls.stop = threading.Event()
        cls.opening = cls.enterClassContext(concurrent.futures.ThreadPoolExecutor(1)).submit(cls.open_until_stopped)
        cls.addClassCleanup(cls.stop.set)

    @classmethod
    def open_until_stopped(cls):
        results = []
        while not cls.stop.wait(0.3):
            results.append(cls.w.on("web-1", "secret", "get", "shop/db", code=None))
        return results

    @classmethod
    def attest(cls, keys):
        files = DEVICE.attest(cls.w.home("n1") / "statements", keys)
        cls.w.describe_node(json.loads(cls.w.node("n1", "attest", *files, "--vendor", "yubihsm", "--json").out))

    def step(self, *words):
        return json.loads(self.w.node("n1", *words, "--json").out)

    def change(self, words):
        self.w.plan("c1")
        self.assertIn(words, " ".join(self.w.on("dave", "change", "show", self.w.planned).out.split()))
        self.w.sign("dave")
        self.w.settle("dave")

    def step_1_the_new_keys_are_attested_and_admitted(self):
        w = self.w
        self.assertIn(wording.NO_KEY_ATTESTATION, w.node("n1", "rotate", "keys").err)
        self.assertRaisesRegex(AssertionError, wording.KEY_WITHOUT_STATEMENT, self.attest, node_keys(w.etc("n1")))
        public = yaml.safe_load((w.etc("n1") / "public.yaml").read_text())
        self.attest({name: ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), base64.b64decode(public[f"next_{name}"]))
                     for name in ("seal", "kem", "peer")})
        self.change("will be sealed to a new key of node n1")
        self.assertEqual(self.step("rotate", "keys")["state"], "rotated")

    def step_2_the_plan_refuses_to_retire_a_key_that_is_needed(self):
        w = self.w
        w.on("frank", "secret", "put", "shop/new", stdin=b"sealed during the rotation")
        printed = w.describe_node(self.step("retire-keys"))
        self.assertEqual([(row["generation"], row["closes"]) for row in printed["envelopes"]], [(1, True)])
        self.assertIn(wording.SECRETS_WOULD_CLOSE, w.plan("c1", code=2).err)

    def step_3_repair_moves_the_share_without_the_owner(self):
        self.w.on("dave", "repair")
        until(lambda: self.step("retire-keys")["envelopes"] == [], 10, "n1 has the record")

    def step_4_the_old_keys_are_retired_and_destroyed(self):
        w = self.w
        self.change("no longer opens the shares under one of its seal keys")
        until(lambda: w.node("n1", "destroy-keys", "--dry-run", code=None).code == 0, 10, "n1 has the roster")
        self.assertEqual(self.step("destroy-keys", "--yes")["state"], "destroyed")
        self.assertEqual(sorted(StolenToken(w.etc("n1"), w.dir / "thief").keys()), ["kem-2", "peer-2", "seal-2"])
        listed = json.loads(w.on("frank", "attestation", "list", "--json").out)["nodes"]
        self.assertEqual([row["attestation"] for row in listed if row["node"] == "n1"], ["verified"])

    def step_5_the_workload_has_opened_throughout(self):
        w = self.w
        self.stop.set()
        results = self.opening.result()
        self.assertEqual([done.err for done in results if done.out != "open sesame"], [])
        self.assertGreater(len(results), 3)
        self.assertEqual(w.on("web-1", "secret", "get", "shop/db").out, "open sesame")
        self.assertEqual(w.on("web-1", "secret", "get", "shop/new").out, "sealed during the rotation")
        self.assertEqual((w.pid("n1"), w.pid("n1", "tokend")), self.pids)


if __name__ == "__main__":
    unittest.main(verbosity=2)
