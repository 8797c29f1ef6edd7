#!/usr/bin/python3
# offline_test: a node's key attestation is sealed to with copied files, and the owner does not rely on the roster's signers.
import hashlib
import json
import re
import shutil
import unittest

import rosters
import testnet
import wording
from enfilade_ref import documents
from hsm_vendors import Luna, YubiHSM, new_key, node_keys

DEVICE = YubiHSM(2001)
STAGES = {"plain": testnet.stage("gate"), "attested": testnet.stage("gate", hsm_keys="attested")}


class Offline(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = cls.enterClassContext(testnet.Network("attested", 1, mirrors=False, rules=testnet.stages(STAGES["plain"]), sealed_to=()))
        w.localnet("start")
        rosters.join(w, "n2")
        cls.keys = node_keys(rosters.host(w, "n2"))
        cls.files = DEVICE.attest(w.dir / "statements", cls.keys)
        printed = json.loads(w.run("node", "attest", "--dir", rosters.host(w, "n2"), *cls.files, "--vendor", "yubihsm", "--json").out)
        attestation, = rosters.host(w, "n2").rglob("*.attestation")
        shutil.copy(attestation, w.dir / "carried")
        shutil.copytree(attestation.parent, w.served / attestation.parent.name)

        cls.policies = {}
        for name, stage in STAGES.items():
            signed = w.sign_policy(f"hsm_roots: [{DEVICE.root_hash}]\n" + testnet.stages(stage), name=f"{name}-keys")
            cls.policies[name] = shutil.copy(signed, w.served / f"policy-{name}-keys.note")
        rosters.admit(w, printed)
        cls.roster = rosters.text(w)

    def seal(self, policy, node, roster=None, attestation="carried", code=0):
        """As an owner who has only the root, a roster that the roster's role has signed, and the files that somebody brought."""
        draft = self.w.dir / "given-roster.note"
        draft.write_text(roster or self.roster)
        self.w.sign(draft, "roster")
        return self.w.run("seal", "--operation", "unlock", "--policy", self.policies[policy], "--stage", f"gate:1:{node}", "--new", "--in", draft,
                          "--owner-key", self.w.owner_key, "--documents", self.w.served / "root.note", "--documents", draft,
                          *(("--attestation", attestation) if attestation else ()), code=code).err

    def test_the_roster_grows_by_one_comment(self):
        line, = re.findall(r"(?m)^.*attestation.*\n", self.roster)
        self.assertEqual(line, f"# key-attestation: n2 2001 {hashlib.sha256((self.w.dir / 'carried').read_bytes()).hexdigest()}\n")
        documents.parse(self.roster.encode())  # it refuses unknown keys

    def test_a_renewal_keeps_the_line_and_a_malformed_one_is_refused(self):
        line, draft = re.search(r"# key-attestation: .*\n", self.roster)[0], self.w.dir / "other-roster.note"
        self.w.run("document", "renew", self.w.served / "roster.note", "--key", self.w.key_file("roster"), "--out", draft)
        self.assertIn(line, draft.read_text())
        for wrong in (line * 2, line.replace("n2", "n9"), line.replace(" 2001", ""), line[:-2] + "\n", line.replace("2001", "A/b")):
            draft.write_text(self.roster.replace(line, wrong))
            self.assertIn("key-attestation", self.w.sign(draft, "roster", code=2).err)

    def test_the_owner_needs_the_file_only_if_the_policy_requires_it(self):
        self.assertNotIn("warning", self.seal("attested", "n2"))
        self.assertIn("attestation of n2 is not here", self.seal("attested", "n2", attestation=None, code=3))
        self.assertIn("warning: a member's HSM was not verified", self.seal("plain", "n2", attestation=None))
        self.assertIn(f"n1 {wording.NO_KEY_ATTESTATION}", self.seal("attested", "n1,n2", code=3))
        self.seal("plain", "n1")

    def test_the_signers_cannot_lend_an_attestation_to_other_keys(self):
        moved = self.roster.replace("attestation: n2", "attestation: n1").replace("vendor: softhsm", "vendor: yubihsm")
        for policy in STAGES:
            self.assertIn(f"{wording.KEY_WITHOUT_STATEMENT} `seal`", self.seal(policy, "n1", moved, code=5))
        for key in ("kem", "peer"):
            ours, theirs = re.findall(rf"(?m)^    {key}: .*$", self.roster)
            swapped = self.roster.replace(ours, "?").replace(theirs, ours).replace("?", theirs)
            self.assertIn(f"{wording.KEY_WITHOUT_STATEMENT} `{key}`", self.seal("attested", "n2", swapped, code=5))

    def test_the_signers_cannot_change_the_vendor_or_the_device(self):
        self.assertIn("vendor is luna", self.seal("attested", "n2", self.roster.replace("vendor: yubihsm", "vendor: luna"), code=5))
        self.assertIn("names device 2002", self.seal("attested", "n2", self.roster.replace("n2 2001", "n2 2002"), code=5))

    def test_the_operator_is_told_what_is_wrong(self):
        def attest(files, code):
            return self.w.run("node", "attest", "--dir", rosters.host(self.w, "n2"), *files, code=code).err
        others = self.w.dir / "others"
        self.assertIn("key `peer`", attest(DEVICE.attest(others, self.keys | {"peer": new_key().public_key()}), 5))
        self.assertIn("add --vendor luna", attest(Luna(1).attest(others, self.keys), 2))
        two = [path for path in self.files if path.stem != "kem"] + YubiHSM(2002).attest(others, {"kem": self.keys["kem"]})
        self.assertIn("different devices", attest(two, 5))

    def test_the_signers_directory_has_the_file(self):
        self.w.config("desk").write_text(self.w.config().read_text().replace("documents: documents", "documents: ../config"))
        self.w.run("attestation", "list", "--out", "exported", config="desk")
        self.assertEqual((self.w.dir / "exported/n2.attestation").read_bytes(), (self.w.dir / "carried").read_bytes())


if __name__ == "__main__":
    unittest.main(verbosity=2)
