# spiffe_test: tests that nodes match `device_name` against the SPIFFE id in a certificate of a device CA.
import re
import subprocess
import unittest

from testnet import SECRET, Network, gate_and_final
import world

NAMES = '{device_name: {patterns: ["spiffe://example.org/web", "spiffe://example.org/batch/*"]}}'


class Spiffe(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Network("spiffe", mirrors=False, rules=gate_and_final(NAMES, NAMES))
        cls.addClassCleanup(cls.w.close)
        cls.w.make_patient()
        cls.w.localnet("start")

    def workload(self, *uris, is_self_signed=False):
        """Writes the configuration `svid`, whose certificate has no subject and is not enrolled."""
        key, certificate, ca = self.w.dir / "svid.key", self.w.dir / "svid.pem", self.w.net / "ca"
        issuer = [] if is_self_signed else ["-CA", ca / "device-ca.pem", "-CAkey", ca / "device-ca.key"]
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/", *issuer,
                        "-addext", "basicConstraints=critical,CA:FALSE", "-addext", "extendedKeyUsage=serverAuth,clientAuth",
                        "-addext", "subjectAltName=critical," + ",".join(f"URI:{uri}" for uri in uris), "-keyout", key, "-out", certificate],
                       check=True, capture_output=True)
        text = re.sub(r"[^\s\"]*/device\.key", str(key), self.w.config().read_text())
        self.w.config("svid").write_text(re.sub(r"[^\s\"]*/device\.pem", str(certificate), text))
        return self.w.enfilade("open", "unlock", config="svid", seconds=150)

    def test_a_listed_id_opens(self):
        for uri in ("spiffe://example.org/web", "spiffe://example.org/batch/a/b"):
            done = self.workload(uri)
            self.assertEqual((done.code, done.out, done.err), (0, SECRET, ""))
        self.assertEqual(self.w.enfilade("list", "unlock", config="svid").code, 0)

    def test_other_ids_are_refused(self):
        invalid = "without a valid SPIFFE id"
        for uris, expected in ((["spiffe://example.org/web2"], "example.org/web2"), (["spiffe://example.org/batch"], "example.org/batch"),
                               (["spiffe://example.org/batch/../admin"], invalid), (["spiffe://example.org/batch/*"], invalid),
                               (["spiffe://example.org/web", "spiffe://example.org/batch/a"], invalid)):
            done = self.workload(*uris)
            self.assertEqual((done.code, done.out), (3, ""), done.err)
            self.assertIn(expected, self.w.run("audit", "explain", world.denial_ids(done.err)[0], config="client").out)

    def test_a_self_signed_id_is_refused(self):
        done = self.workload("spiffe://example.org/web", is_self_signed=True)
        self.assertEqual((done.code != 0, done.out), (True, ""))


unittest.main()
