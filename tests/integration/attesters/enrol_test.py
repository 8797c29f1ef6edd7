# enrol_test: which TPMs are enrolled, by their endorsement keys' certificates.
import base64
import hashlib
import os
import re
import shutil
import struct
import unittest

from case import TOP, Case, files
from provisioned_tpm import Authority, Chip, der, pem

P256, RSA, CHAIN = 0x01c0000a, 0x01c00002, 0x01c00100
EK = "fixedtpm|fixedparent|sensitivedataorigin|adminwithpolicy|restricted|decrypt"
POLICY_B = bytes.fromhex("CA3D0A99A2B93906F7A3342414EFCFB3A385D44CD1FD459089D19B5071C0B7A0")
FOR_EK = "2.23.133.8.1"
GENUINE, UNKNOWN = "certified under /CN=vendor", "nothing proves that this TPM is genuine"
BY_FACTORY = "certified under /CN=factory"
BUNDLE = TOP.parent / "shared/samples/ek-bundle"
INVENTORY = """enfilade: inventory/v1
network: example.test
version: 1
issued: 2026-01-01T00:00:00Z
expires: 2026-01-20T00:00:00Z
devices: []

\N{EM DASH} nobody """ + base64.b64encode(bytes(68)).decode() + "\n"


class Enrol(Case):
    def setUp(self):
        super().setUp()
        self.chip, self.root = Chip(self), Authority("vendor")
        self.ca = Authority("factory", self.root)
        self.chain = pem(self.root.certificate) + pem(self.ca.certificate)
        self.roots = ("--ek-roots", self.file(self.chain))
        self.call("openssl", "req", "-x509", "-newkey", "ec", "-nodes", "-subj", "/CN=devices",
                  "-pkeyopt", "ec_paramgen_curve:P-256", "-keyout", "ca.key", "-out", "ca.pem")
        self.office = ("--ca-cert=ca.pem", "--ca-key=ca.key", "--inventory", self.file(INVENTORY))

    def certify(self, algorithm, *template):
        """tpm2_createek 5.4 lacks H-1 and H-2, and garbles a nonce: those are spelled out."""
        if template:
            key = self.chip.public("createprimary", "-C", "e", "-G", f"{algorithm}:aes128cfb",
                                   *template)
        else:
            key = self.chip.public("createek", "-G", algorithm)
        return self.ca.issue(key, "encipher" if "rsa" in algorithm else "agree", FOR_EK)

    def step(self, *words, **expected):
        return self.enfilade("device", "enroll", *words, **expected)

    def local(self, *options, tcti=None, code=0, says=""):
        """-> the next inventory"""
        out = self.path()
        self.step("local", "--id=web", "--out", out, *self.office, "--tcti", tcti or self.chip.tcti,
                  *options, code=code, says=says)
        self.assertEqual(out.exists(), code == 0)
        return (out / "inventory.yaml").read_text() if code == 0 else None

    def ek(self, *options, **expected):
        """Returns the hash of the endorsement key that `local` enrols."""
        return re.search(r"\bek: (\w+)", self.local(*options, **expected))[1]

    def test_every_template(self):
        high = ("-a", EK + "|userwithauth", "-L", self.file(POLICY_B))
        kinds = [("rsa", RSA), ("ecc", P256), ("ecc256", 0x01c00014, *high), ("ecc384", 0x01c00016)]
        if os.environ.get("ENFILADE_LONG") in ("1", "ON"):  # primes take seconds
            kinds += [("rsa2048", 0x01c00012, *high), ("rsa3072", 0x01c0001c)]
        for algorithm, index, *template in kinds:
            with self.subTest(algorithm):
                self.chip.store(index, der(self.certify(algorithm, *template)).ljust(1600, b"\0"))
                self.local(*self.roots, says=GENUINE)
                self.chip.erase(index)

    def test_an_uncertified_key_is_the_one_of_a_tpm_without_certificates(self):
        plain = self.ek()
        self.chip.store(0x01c00016, der(self.certify("ecc384")))
        self.assertNotEqual(self.ek(*self.roots), plain)
        self.assertEqual(self.ek("--ek=uncertified"), plain)
        self.local("--ek=uncertified", *self.roots, code=3, says="--ek-cert")

    def test_template_nonce_and_issuers_from_nv(self):
        usual_hash = self.ek()
        self.chip.tool("createek", "-G", "ecc", "-c", self.path(), "-u", self.dir / "usual")
        usual = (self.dir / "usual").read_bytes()[2:]
        self.chip.store(P256 + 1, b"nonce")
        self.chip.store(P256 + 2, usual[:-68] + bytes(4))
        unique = self.file(struct.pack("H128sH128s", 32, b"nonce", 32, b""))
        leaf = self.certify("ecc256", "-a", EK, "-L", self.file(usual[10:42]), "-u", unique)
        self.chip.store(P256, der(leaf))
        root = ("--ek-roots", self.file(der(self.root.certificate)))
        self.local(*root, code=3, says="issuer: /CN=factory")
        issuers = der(self.ca.certificate) + der(self.root.certificate)
        self.chip.store(CHAIN, issuers[:100])
        self.chip.store(CHAIN + 1, issuers[100:])
        self.chip.tool("changeauth", "-c", "o", "test")
        self.assertNotEqual(self.ek(*root, says=GENUINE), usual_hash)
        namesake = self.file(pem(Authority("vendor").certificate))
        self.local("--ek-roots", namesake, code=3, says="no valid chain")

    def test_certificates_that_are_refused(self):
        good = self.certify("ecc")
        key = good.public_key()
        others = self.ca.issue(self.ca.key.public_key(), "agree")
        for data, code, says in (
                (der(self.ca.issue(key, "agree")), 0, GENUINE),
                (der(others) + der(good), 3, "certifies no endorsement key"),
                (der(self.ca.issue(key, "sign")), 3, "another purpose"),
                (der(self.ca.issue(key, "agree", "1.3.6.1.5.5.7.3.1")), 3, "another purpose"),
                (der(self.ca.issue(key, "agree", days=-1)), 3, "expired"),
                (der(Authority("factory").issue(key, "agree")), 3, "no valid chain"),
                (der(good)[:-1], 2, "holds no certificate")):
            self.local("--ek-cert", self.file(data), *self.roots, code=code, says=says)
        for crl in (der(self.ca.revoke(good)), pem(self.root.revoke(self.ca.certificate))):
            self.local("--ek-cert", self.file(pem(good)), *self.roots, "--ek-roots", self.file(crl), code=3, says="has revoked")
        self.chip.store(P256, der(others))
        self.local(*self.roots, code=3, says="0x01c0000a is for a key that this TPM does not have")

    def test_certificates_as_vendors_store_them(self):
        good = self.certify("ecc")
        plain, padded = der(good), self.ca.pad_serial(good)
        length = len(plain).to_bytes(2, "big")
        for data in (padded, self.ca.pad_serial(good, 3), b"\x04\x82" + length + plain, b"\x10\x01\x00" + length + plain):
            self.chip.store(P256, data.ljust(1000, b"\xff"))
            self.local(*self.roots, says=GENUINE)
            self.chip.erase(P256)
            self.local("--ek-cert", self.file(data), *self.roots, says=GENUINE)

        for forged in (Authority("factory").pad_serial(good), padded.replace(b"id:4946", b"id:4947")):
            self.local("--ek-cert", self.file(forged), *self.roots, code=3, says="signature failure")
        self.local("--ek-cert", self.file(padded), *self.roots, "--ek-roots", self.file(der(self.ca.revoke(good))), code=3, says="has revoked")

    def test_roots_as_people_keep_them(self):
        self.chip.store(P256, der(self.certify("ecc")))
        folder, text = self.dir / "vendors", self.chain.decode()
        (folder / "one/Root CA").mkdir(parents=True)
        (folder / "readme.txt").write_text("0 errors")
        self.local("--ek-roots", folder, code=2, says="holds no certificate, in PEM or DER")
        (folder / "one/factory.crt").write_bytes(pem(self.ca.certificate))
        self.local("--ek-roots", folder, says=BY_FACTORY)
        (folder / "one/Root CA/root.cer").write_bytes(der(self.root.certificate))
        for roots in (folder, self.file(("title\n" + text).replace("\n", "\r\n")),
                      self.file(text.replace("-\n-", "--").strip().encode("utf-8-sig"))):
            self.local("--ek-roots", roots, says=GENUINE)
        self.local("--ek-roots", self.file(text[:-60]), code=2, says="damaged or truncated")
        self.local("--ek-roots", "absent", code=2, says="absent")
        self.step("local", "--id=web", "--out=x", *self.office, *self.roots, code=2, says="--tcti")

    def test_an_issuing_ca_is_trusted_without_its_root(self):
        good = self.certify("ecc")
        given = "--ek-cert", self.file(pem(good) + self.chain)
        self.local(*given, "--ek-roots", self.file(der(self.ca.certificate)), says=BY_FACTORY)

        expired = self.root.issue(self.ca.key.public_key(), "certify", name=self.ca.name, days=-1)
        no_ca = self.root.issue(self.ca.key.public_key(), "sign", name=self.ca.name)
        for trusted in (Authority("factory", self.root).certificate, Authority("sibling", self.root).certificate, expired, no_ca, good):
            self.local(*given, "--ek-roots", self.file(der(trusted)), code=3, says="no valid chain")
        self.local(*given, "--ek-roots", self.file(pem(self.ca.certificate) + pem(self.ca.revoke(good))), code=3, says="has revoked")

    def test_the_cas_above_an_issuing_ca_still_count(self):
        policy = Authority("policy", self.root)
        self.ca = Authority("factory", policy)
        given = "--ek-cert", self.file(pem(self.certify("ecc")))
        lower = pem(self.ca.certificate) + pem(policy.certificate)
        for root in (b"", pem(self.root.certificate)):
            self.local(*given, "--ek-roots", self.file(lower + root + pem(self.root.revoke(policy.certificate))), code=3, says="has revoked")
        expired = self.root.issue(self.root.key.public_key(), "certify", name=self.root.name, days=-1)
        self.local(*given, "--ek-roots", self.file(lower + pem(expired)), code=3, says="expired")

    def test_the_manual_turns_microsofts_bundle_into_roots(self):
        """The bundle has our factory without its root among AMD's CAs, and the real files of two vendors if this machine has them."""
        source = self.dir / "source"
        if BUNDLE.exists():
            shutil.copytree(BUNDLE, source)
        for path, ca in (("AMD/IntermediateCA/our factory.crt", self.ca), ("Nuvoton/RootCA/other.cer", Authority("other")),
                         ("Unwanted/RootCA/vendor.cer", self.root)):
            (source / path).parent.mkdir(parents=True, exist_ok=True)
            (source / path).write_bytes(der(ca.certificate))
        self.call("sh", "-c", "cd source && gcab --create ../published.cab */*/*")

        section = (TOP / "deploy/manual/platforms/tpm-server.md").read_text().partition("## The TPM vendors' certificates")[2]
        download = 'curl() { [ "$2" = -o ] && cp published.cab "$3"; }\n'
        self.call("bash", "-ec", download + re.search(r"(?s)```sh host\n(.*?)```", section)[1])
        self.chip.store(P256, der(self.certify("ecc")))
        self.local("--ek-roots", "ek-roots", says=BY_FACTORY)

    def test_a_persistent_ek_is_not_derived_again(self):
        self.chip.store(RSA, der(self.ca.issue(self.chip.public("createek", "-G", "rsa", persist="0x81010001"), "encipher", FOR_EK)))
        tcti = self.chip.relayed("hardware", "no-rsa")
        persistent = self.ek(*self.roots, tcti=tcti, says=GENUINE)

        self.chip.tool("evictcontrol", "-c", "0x81010001")
        self.chip.public("createprimary", "-C", "o", "-G", "rsa2048:aes128cfb", persist="0x81010001")
        self.assertEqual(self.ek(*self.roots), persistent, "another key at that handle is ignored")

    def test_a_software_tpm_only_by_name(self):
        hidden = self.chip.relayed()
        self.local(tcti=hidden, code=3, says="add --software-tpm")
        self.enfilade("network", "init", "net", "--tcti", hidden, code=3, says="add --software-tpm")
        self.local("--software-tpm", tcti=hidden)

    def test_a_chip_without_ecc(self):
        tcti = self.chip.relayed("hardware", "rsa")
        [made] = self.evidence({"kind": "tpm2", "device": tcti})
        self.assertIn(hashlib.sha256(files(made)["ak_tpmt_public.bin"]).hexdigest(),
                      self.local(tcti=tcti, says=UNKNOWN))


if __name__ == "__main__":
    unittest.main()
