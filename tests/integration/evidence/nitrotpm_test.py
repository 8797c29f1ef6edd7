# nitrotpm_test: the documents of an instance's TPM verify, and never pass as those of an enclave.
import hashlib
import json
import unittest

from evidence_cases import M, VECTORS, file, folder, made, run, verify
from fake_evidence import every
import wording

SAMPLE = VECTORS.parent / "samples/nitrotpm"
ENCLAVE_PCRS = {i: every.MEASUREMENT for i in range(16)}


class NitroTpm(unittest.TestCase):
    def refused(self, name, parts, words):
        said = verify(name, folder(parts), "--trust-given")
        self.assertEqual((said["reason"], words in said["text"]), ("format", True), said["text"])

    @unittest.skipUnless(SAMPLE.is_dir(), f"{SAMPLE} is missing")
    def test_a_genuine_document(self):
        document, at = SAMPLE / "attestation.cbor", 1770113523
        place = folder({document.name: document.read_bytes()})
        factor = file(run("policy", "reference", "--at", at, "--from", place).stdout)
        said = verify("nitrotpm", place, "--policy", factor, at=at)
        self.assertEqual(said["reason"], "ok", said["text"])
        quoted = json.loads((SAMPLE / "fixture.json").read_text())["pcrs"]["sha384"]
        self.assertEqual(said["claims"]["pcrs"]["sha384"], quoted)
        self.assertEqual(said["claims"]["machine_id"], hashlib.sha256(b"i-01cfb383223e42522").hexdigest())
        self.assertEqual(json.loads(run("evidence", "show", "--json", file(document.read_bytes())).stdout)["format"], "nitrotpm")
        self.assertIn("its format is nitrotpm", verify("nitro", place, at=at)["text"])
        self.assertEqual(verify("nitrotpm", place, at=at + 86400)["reason"], "time")

    def test_an_instance_with_the_pcrs_of_an_enclave_is_no_enclave(self):
        for claims in ({"nitrotpm_pcrs": ENCLAVE_PCRS}, {"pcrs": ENCLAVE_PCRS, "module_id": "i-test"}, {"pcrs": ENCLAVE_PCRS, "nitrotpm_pcrs": ...}):
            self.refused("nitro", made("nitrotpm", claims=claims), "its format is nitrotpm")

    def test_an_enclave_is_no_instance(self):
        for claims in ({}, {"nitrotpm_pcrs": ENCLAVE_PCRS, "module_id": "i-test"}, {"nitrotpm_pcrs": ENCLAVE_PCRS, "pcrs": ...}):
            self.refused("nitrotpm", made("nitro", claims=claims), "its format is nitro")

    def test_malformed_pcrs(self):
        for pcrs in (..., {}, {0: bytes(48), 24: bytes(48)}, {0: bytes(47)}):
            self.refused("nitrotpm", made("nitrotpm", claims={"nitrotpm_pcrs": pcrs}), "PCRs are missing or malformed")

    def test_pcrs_that_any_system_can_reproduce_get_a_warning(self):
        computed = file(json.dumps({"Measurements": {"HashAlgorithm": "SHA384", "PCR12": M}}))
        done = run("policy", "reference", "--format", "nitrotpm", "--from", computed)
        self.assertIn(wording.NO_BOOT_PCR, done.stdout + done.stderr)

    def test_the_computed_pcrs_of_two_images(self):
        def computed(**pcrs):
            return "--from", file(json.dumps({"Measurements": pcrs}))
        call = ("policy", "reference", "--format", "nitrotpm", *computed(PCR4=M, PCR12="00" * 48))
        factor = file(run(*call, *computed(PCR4="ee" * 48, PCR12="00" * 48)).stdout)
        for measurement, reason in ((every.MEASUREMENT, "ok"), (b"\xee" * 48, "ok"), (b"\xdd" * 48, "measurement")):
            said = verify("nitrotpm", folder(made("nitrotpm", measurement=measurement)), "--trust-given", "--policy", factor)
            self.assertEqual(said["reason"], reason)
        for other in (computed(PCR4=M), computed(PCR4=M, PCR7=M), computed()):
            done = run(*call, *other)
            self.assertEqual((done.returncode, done.stdout, wording.SAMPLES_DIFFER in done.stderr), (2, "", True), done.stderr)


unittest.main(verbosity=2)
