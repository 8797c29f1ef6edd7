# tpm_test: quotes with every type of key, of every bank.
import hashlib
import unittest

from case import Case, files
from provisioned_tpm import AK, Authority, Chip, der, pem


class Tpm(Case):
    def setUp(self):
        super().setUp()
        self.chip = Chip(self)
        self.tpm = {"kind": "tpm2", "device": self.chip.tcti}

    def test_keys_and_banks(self):
        self.chip.tool("pcrevent", 14, self.file("workload"))
        banks = ("sha256:0,1,2,3,4,5,6,7,8,14", "sha384:14,23", "sha512:14")
        for key, digest in (("p256", "sha256"), ("p384", "sha384"), ("rsa2048", "sha256")):
            [made] = self.evidence(self.tpm | {"key": key}, *(f"--pcrs={bank}" for bank in banks))
            self.chip.check_quote(made, "+".join(banks), digest)
        self.assertEqual(self.chip.tool("getcap", "handles-transient"), "")
        self.evidence(self.tpm | {"key": "rsa"}, code=2, says="one of p256, p384, rsa2048")

    def test_the_default_key_is_the_one_that_inventories_name(self):
        key = self.chip.make_ak("ecc256:ecdsa-sha256:null", "-a", AK + "|noda")
        [made] = self.evidence(self.auto(device=self.chip.tcti))
        self.assertIn(key.public_numbers().x.to_bytes(32, "big"), files(made)["ak_tpmt_public.bin"])

    def test_a_bank_that_is_not_active(self):
        self.chip.tool("pcrallocate", "sha256:none+sha384:all")
        self.chip.power("stop")
        self.chip.power("start")
        [made] = self.evidence(self.tpm, "--pcrs=sha256:7", "--pcrs=sha384:7")
        self.chip.check_quote(made, "sha384:7")
        self.evidence(self.tpm, code=3, says="none of the requested PCR banks")

    def test_a_pcr_that_changes(self):
        [made] = self.evidence(self.tpm | {"device": self.chip.relayed("once")}, "--pcrs=sha256:10")
        self.assertEqual(files(made)["pcrs.bin"], hashlib.sha256(bytes(64)).digest())
        restless = self.tpm | {"device": self.chip.relayed("always")}
        self.evidence(restless)
        self.evidence(restless, "--pcrs=sha256:10", code=3, says="PCRs changed during each")

    def test_a_tpm_that_asks_for_commands_again(self):
        [made] = self.evidence(self.tpm | {"device": self.chip.relayed("busy")}, "--pcrs=sha256:7")
        self.chip.check_quote(made, "sha256:7")
        self.assertEqual(self.chip.tool("getcap", "handles-transient"), "")
        self.evidence(self.tpm | {"device": self.chip.relayed("stuck")}, code=4, says="TPM: quoting")

    def test_a_tpm_that_other_programs_have_filled_is_unavailable(self):
        for _ in range(3):  # as many keys as swtpm holds
            self.chip.tool("createprimary", "-C", "o", "-G", "ecc")
        self.evidence(self.tpm, code=4, says="other programs have filled it")
        self.chip.tool("flushcontext", "-t")
        self.evidence(self.tpm)

    def test_a_persistent_key_with_a_certificate(self):
        own = self.tpm | {"key": "0x81010002"}
        self.evidence(own, code=2, says="nothing at 0x81010002")
        ca = Authority("company")
        leaf = ca.issue(self.chip.make_ak("ecc256:ecdsa-sha256:null", persist=own["key"]), "sign")
        certified = {"certificate": self.file(pem(leaf) + pem(ca.certificate))}
        self.evidence(self.tpm | certified, code=2, says="does not belong to the attestation key")
        self.chip.tool("changeauth", "-c", "e", "test")
        self.evidence(self.tpm, code=2, says="has a password")
        [made] = self.evidence(own | certified, "--pcrs=sha256:7")
        self.chip.check_quote(made, "sha256:7")
        self.assertEqual(files(made)["ak_cert.der"], der(leaf))
        self.assertEqual(files(made)["intermediate.pem"], pem(ca.certificate))


if __name__ == "__main__":
    unittest.main()
