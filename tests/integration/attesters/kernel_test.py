# kernel_test: tests the attesters tsm and nitro, and how `auto` detects their devices.
import errno
import os
import unittest

from case import BIND, Case, files
from fake_kernel import Guest, need, table

REPORT = bytes(0x50) + BIND


class Kernel(Case):
    def setUp(self):
        super().setUp()
        self.guest = Guest(self)
        self.guest.provider = "sev_guest"
        self.tsm = {"kind": "tsm", "tsm": self.guest.tsm}
        self.nitro = {"kind": "nitro", "nsm": self.guest.nsm}

    def tearDown(self):
        self.assertEqual(os.listdir(self.guest.tsm), [])

    def made(self, attester):
        return {folder.name: files(folder) for folder in self.evidence(attester)}

    def test_the_provider_decides_the_format(self):
        for self.guest.provider, name, part in (("sev_guest", "snp", "report.bin"),
                                                ("tdx_guest", "tdx", "quote.bin"),
                                                ("arm_cca_guest", "cca", "token.cbor")):
            self.assertEqual(self.made(self.tsm), {name: {part: REPORT}})
        self.guest.provider = "other_guest"
        self.evidence(self.tsm, code=2, says="'other_guest' is unknown")

    def test_certificates_of_the_host(self):
        self.guest.auxblob = table(ark=b"r" * 5000, vlek=b"l", ask=b"s", vcek=b"cc")
        self.assertEqual(self.made(self.tsm)["snp"], {
            "report.bin": REPORT, "leaf.der": b"cc", "intermediate.pem": b"s",
            "root_ark.pem": b"r" * 5000})
        self.guest.auxblob = self.guest.auxblob[:-1]
        self.assertNotIn("leaf.der", self.made(self.tsm)["snp"])
        self.guest.firmware = lambda _: bytes(0x48) + b"\4"
        self.assertEqual(self.made(self.tsm)["snp"]["leaf.der"], b"l")

    def test_privlevel(self):
        self.guest.floor = 2
        self.assertEqual(self.made(self.tsm)["snp"]["report.bin"][0], 2)
        self.assertEqual(self.made(self.tsm | {"privlevel": 3})["snp"]["report.bin"][0], 3)
        self.evidence(self.tsm | {"privlevel": 1}, code=2, says="privlevel: must be at least 2")

    def test_a_report_that_is_spoilt_is_taken_again(self):
        def overwritten(entry):
            entry.generation += 1
            return b"another's"
        good = self.guest.firmware
        turns = [overwritten, lambda _: need(False, errno.EBUSY), good]
        self.guest.firmware = lambda entry: turns.pop(0)(entry)
        self.assertEqual(self.made(self.tsm)["snp"]["report.bin"], REPORT)
        for self.guest.firmware, code, says in ((overwritten, 4, "another process writes"),
                                                (lambda _: b"", 4, "the report is empty"),
                                                (lambda _: bytes(70000), 1, "too large")):
            self.evidence(self.tsm, code=code, says=says)

    def test_no_configfs(self):
        self.evidence(self.tsm | {"tsm": self.dir}, code=2, says="must name configfs-tsm")
        self.guest.provider = None
        self.evidence(self.tsm, code=4, says="is this a confidential VM")

    def test_nitro(self):
        self.evidence(self.nitro, code=4, says="is this a Nitro enclave")
        self.evidence(self.nitro | {"nsm": self.file("")}, code=2, says="not a Nitro Secure Module")
        self.guest.nsm.touch()
        self.assertEqual(self.made(self.nitro), {"nitro": {"attestation.cbor": BIND * 70}})
        for self.guest.module, says in ((lambda _: None, "refuses: InvalidArgument"),
                                        (lambda _: bytes(0x3000), "holds no document")):
            self.evidence(self.nitro, code=1, says=says)
        self.guest.is_root = False
        self.evidence(self.nitro, code=2, says="CAP_SYS_ADMIN")

    def test_auto_passes_over_what_is_absent_but_not_what_refuses(self):
        auto = self.auto(tsm=self.guest.tsm, nsm=self.guest.nsm)
        self.assertEqual(set(self.made(auto)), {"snp"})
        self.guest.provider = None
        self.evidence(auto, code=4, says="no evidence was produced")
        self.guest.nsm.touch()
        self.assertEqual(set(self.made(auto)), {"nitro"})
        self.guest.is_root = False
        self.evidence(auto, code=2, says="reports require root")


if __name__ == "__main__":
    unittest.main()
