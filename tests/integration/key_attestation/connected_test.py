#!/usr/bin/python3
# connected_test: nodes of a connected network add key attestations, and an owner stores secrets only with attested ones.
"""n1 is a YubiHSM that is attested while it joins. Later, n2 becomes a Luna and n3 a Securosys. n4 shares the device of n1, and n5 has no
attestation. The cases run in the order of their names."""
import json
import re
import shutil
import unittest

import yaml

import wording
from founded import Founded
from hsm_vendors import Luna, Securosys, YubiHSM, node_keys
from story import story

DEVICES = {"n1": YubiHSM(1001), "n2": Luna(1002), "n3": Securosys(1003), "n4": YubiHSM(1001)}
ROOTS = [DEVICES[node].root_hash for node in ("n1", "n2", "n3")]


@story
class Connected(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = Founded("attested", complete=False)
        cls.addClassCleanup(w.close)
        for node in ("n2", "n3", "n4", "n5"):
            w.join(node)
        w.connect_holders()
        w.enroll("web-1")
        w.first_change()
        cls.policy_file, = (w.home("c1") / "policies").iterdir()
        cls.first_policy = yaml.safe_load(cls.policy_file.read_text())

    def attest(self, node):
        files = DEVICES[node].attest(self.w.home(node) / "statements", node_keys(self.w.etc(node)))
        return self.w.describe_node(json.loads(self.w.node(node, "attest", *files, "--vendor", DEVICES[node].vendor, "--json").out))

    def write_policy(self, **keys):
        stages = [stage | {"need": 1} for stage in self.first_policy["stages"][:2]]
        self.policy_file.write_text(yaml.safe_dump(self.first_policy | {"stages": stages} | keys, sort_keys=False))

    def states(self, who, *options, code=0):
        listed = json.loads(self.w.on(who, "attestation", "list", "--json", *options, code=code).out)
        return {row["node"]: row["attestation"] for row in listed["nodes"]}

    def step_1_a_plan_needs_a_trusted_root(self):
        plain = self.w.join("n1", "--vendor", "yubihsm")["fingerprint"]
        attested = self.attest("n1")["fingerprint"]
        self.w.interrupt("n1")
        self.assertEqual((plain != attested, self.w.join("n1", "--vendor", "yubihsm")["fingerprint"]), (True, attested))
        self.assertIn(f"root {ROOTS[0]}, which is {wording.UNKNOWN_VENDOR_ROOT} yubihsm", self.w.plan("c1", code=3).err)

    def step_2_holders_verify_the_attestations_in_a_change(self):
        w = self.w
        pids = {node: w.pid(node) for node in ("n2", "n3", "n4")}
        for node in pids:
            self.attest(node)
        self.write_policy(hsm_keys="attested", hsm_roots=ROOTS)
        w.plan("c1", "--out", "change.txt")
        shutil.copy(w.home("c1") / "change.txt", w.home("dave"))
        shown = " ".join(w.on("dave", "change", "show", "change.txt").out.split())
        for words in ("node n1 were generated in yubihsm 1001", "node n2 were generated in luna 1002", "node n3 were generated in securosys 1003",
                      "n4 uses the same device as n1", f"ends at the root {ROOTS[1]}", f"now allows key attestations under the root {ROOTS[2]}"):
            self.assertIn(words, shown)
        text = (w.home("dave") / "change.txt").read_text()
        for forged, code, why in ((text.replace("attestation: n2 1002", "attestation: n2 1009"), 5, "names device 1009"),
                                  (text[:text.index("\nkey-attestation: ")] + "\nend: change\n", 3, "lacks the key attestation")):
            (w.home("dave") / "forged.txt").write_text(forged[:forged.index("end: change\n")] + "end: change\n")
            self.assertIn(why, w.on("dave", "change", "sign", "forged.txt", "--yes", code=code).err)
        w.change("dave", "grace", "frank")
        self.assertEqual({node: w.pid(node) for node in pids}, pids)
        w.plan("c1")
        self.assertIsNone(w.planned, "the network matches the file")

    def step_3_the_owner_fetches_and_verifies_them(self):
        w = self.w
        self.assertEqual(set(self.states("frank", "--offline", code=3).values()), {"unverified", "none"})
        w.on("frank", "secret", "put", "shop/db", stdin=b"open sesame")
        self.assertEqual(self.states("frank", "--offline"), {"n5": "none"} | dict.fromkeys(DEVICES, "verified"))
        self.assertEqual(w.on("web-1", "secret", "get", "shop/db").out, "open sesame")
        self.assertEqual(list(w.home("web-1").rglob("*.attestation")), [])

    def seal(self, *nodes, code=0):
        (self.w.home("frank") / "sealed.note").unlink(missing_ok=True)
        names = [stage["name"] for stage in self.first_policy["stages"][:2]]
        stages = [word for name, members in zip(names, nodes) for word in ("--stage", f"{name}:1:{members}")]
        return self.w.on("frank", "seal", "--operation", self.first_policy["operations"][0], "--policy", self.first_policy["name"], *stages,
                         "--in", "-", "--new", "--offline", "--out", "sealed.note", stdin=b"x", code=code).err

    def step_4_sealing_refuses_other_members(self):
        self.seal("n1,n2", "n3")
        self.assertIn(f"n5 {wording.NO_KEY_ATTESTATION}", self.seal("n1,n5", "n3", code=3))
        self.assertIn("n1 and n4 use the same device", self.seal("n1,n2", "n4", code=3))

    def step_5_reseal_fetches_them_and_chooses_an_attested_successor(self):
        w = self.w
        self.seal("n1", "n3")
        shutil.copy(w.home("frank") / "sealed.note", w.home("web-1"))
        key = yaml.safe_load(next(w.home("frank").rglob("client.yaml")).read_text())["key"]
        options = ("sealed.note", "--owner-key", next(w.home("frank").rglob(key.split("/")[-1])), "--out", "resealed")
        self.assertIn("n4 uses the same device as n1", str(w.on("web-1", "reseal", *options, "--replace", "n3=n4", code=3)))
        w.on("web-1", "reseal", *options, "--replace", "n3")
        resealed, = (w.home("web-1") / "resealed").glob("*.note")
        self.assertEqual(re.findall(r"node: (n\d)", resealed.read_text()), ["n1", "n2"])

    def step_6_lint_and_plan_know_the_requirement(self):
        signed = next(path for path in self.w.home("frank").rglob("policy*.note") if "hsm_keys" in path.read_text())
        linted = self.w.on("frank", "policy", "lint", signed, "--config", next(self.w.home("frank").rglob("client.yaml")), code=None)
        self.assertIn("cannot serve where the policy requires one: n5", " ".join((linted.out + linted.err).split()))
        self.write_policy(hsm_roots=ROOTS)
        self.assertIn(f"{wording.NO_LONGER_REQUIRES} hsm_keys: attested", str(json.loads(self.w.plan("c1", "--dry-run").out)["weaker"]))

    def step_7_put_fails_closed_without_trusted_attestations(self):
        self.write_policy(hsm_keys="attested")
        self.w.change("grace", "frank")
        said = self.w.on("frank", "secret", "put", "shop/db", stdin=b"other", code=3).err
        self.assertIn("admits only 0 of those in service; see `enfilade attestation list`", said)


if __name__ == "__main__":
    unittest.main(verbosity=2)
