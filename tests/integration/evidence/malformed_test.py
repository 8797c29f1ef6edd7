# malformed_test: validly signed evidence that breaks one rule of its format is refused because of that rule.
import struct
import unittest
import unittest.mock

import cbor2

import wording
from evidence_cases import CA, M, NOW, TEST_BIN, file, folder, made, run, verify
from fake_evidence import amd, every, gpu, intel, pki, tokens, tpm

TESTERS = pki.Ca(every.ORGANISATION)


def edited(name, part, at, value):
    parts = made(name)
    return parts | {part: parts[part][:at] + value + parts[part][at + len(value):]}


def collection(tag, entry):
    return made("cca") | {"token.cbor": cbor2.dumps(cbor2.CBORTag(tag, {44234: entry, 44241: entry}))}


def evidence():
    yield "azure", edited("azure", "hcl_report.bin", 0x4c8, b"\3"), "neither an SNP nor a TDX"
    yield "azure", edited("azure", "hcl_report.bin", 0x4cc, b"\4"), "an unknown hash"

    yield "cca", collection(907, [264, b""]), "wrong media type"
    yield "cca", collection(399, 0), "it has no"
    yield "cca", made("cca", platform={2401: ...}), "platform token lacks"
    yield "cca", made("cca", realm={44238: ...}), "realm token lacks"
    yield "cca", made("cca", realm={44237: cbor2.dumps({1: 1})}), "not an EC key"
    yield "cca", made("cca", realm={44240: "sha-1"}), "an unknown algorithm"

    yield "ear", made("ear", header={"crit": ["b64"]}), "critical headers"
    yield "ear", made("ear", claims={"iat": ...}), "no iat"
    yield "ear", made("ear", claims={"ear.verifier-id": {}}), "does not name its verifier"

    enciphers = CA.certificate("p384 enclave", tokens.NITRO_CAS[0], [("2.5.29.15", pki.der(3, b"\5\x20"))])
    yield "nitro", made("nitro", claims={"certificate": enciphers}), "not for signing"
    yield "nitro", made("nitro", claims={"cabundle": [b"x"] * 20}), "cabundle is missing or too long"

    legacy = {10: ..., 265: ..., -75000: "PSA_IOT_PROFILE_1", -75001: 1, -75002: 0x3000, -75003: b"\2" * 32,
              -75006: [{2: bytes(32)}], -75008: b"\1" * 32, -75009: b"\1" * 33}
    yield "psa", made("psa", claims=legacy), "no boot seed"
    yield "psa", made("psa", protected=cbor2.dumps({1: -7, 2: [99]})), "critical headers"
    yield "psa", made("psa", claims={2399: [{5: bytes(32)}]}), "has no measurement"

    yield "snp", made("snp", version=1), "unsupported version 1"
    yield "snp", made("snp", version=33), "unsupported version 33"
    yield "snp", made("snp", vlek=True, extensions=lambda listed: listed[:-1]), "names no provider"

    with unittest.mock.patch.object(intel, "pck_extension", lambda: (intel.OID, pki.seq())):
        yield "tdx", made("tdx"), "does not describe its platform"

    quote, _ = tpm.attest(b"", every.MEASUREMENT, hash_len=48)
    signature = struct.pack(">HH", 0x14, 11) + tpm.two_b(CA.sign("rsa ak", quote, 32))
    yield "tpm2", made("tpm2", key="rsa ak") | {"quote.bin": quote, "sig.bin": signature}, "not use the signature's hash"
    yield "tpm2", edited("tpm2", "ak_tpmt_public.bin", 15, b"\x0c"), "not use the key's scheme and hash"
    yield "tpm2", made("tpm2") | {"pcrs.bin": None, "pcrs_keylime.bin": b"\xff" * 700}, "not a file written by tpm2_quote"


def collateral():
    vlek = made("snp", ca=TESTERS, vlek=True)
    other = pki.pem(TESTERS.above("rsa SEV-Other", "rsa ARK-Genoa")[0])
    yield "snp", {part: vlek[part] for part in ("leaf.der", "intermediate.pem", "root_ark.pem")}, "is not a VCEK"
    yield "snp", amd.collateral(TESTERS) | {"intermediate.pem": other}, "neither an ASK nor an ASVK"
    yield "tdx", intel.collateral(TESTERS, info={"fmspc": "00"}), "does not name a platform"
    sibling = pki.pem(*TESTERS.above("p384 Other ICA", gpu.IDENTITY, gpu.ROOT))
    yield "nvidia", gpu.collateral(TESTERS) | {"chain.pem": sibling}, "about another certificate"


class Malformed(unittest.TestCase):
    def test_evidence(self):
        for name, parts, words in evidence():
            with self.subTest(f"{name}: {words}"):
                said = verify(name, folder(parts), "--trust-given")
                self.assertIn(words, said["text"])
                self.assertEqual(said["verdict"], "reject")

    def test_collateral(self):
        for name, parts, words in collateral():
            with self.subTest(f"{name}: {words}"):
                done = run("evidence", "verify", "--format", name, "--at", NOW, "--collateral", file(pki.pack((name, parts))),
                           folder(made(name, ca=TESTERS)), program=TEST_BIN / "enfilade")
                self.assertRegex(done.stderr, f"{wording.ITEM_NOT_USED}: .*{words}")
                self.assertRegex(done.stdout, '"no-(revocation|collateral)"')

    def test_manifests(self):
        good = {"index": 1, "alternatives": 1, "Hash0": M}
        for xml, words in ((gpu.manifest(TESTERS, good), ""),
                           (gpu.manifest(TESTERS, good, good), "given twice"),
                           (gpu.manifest(TESTERS, good | {"alternatives": 2}), "lacks Hash1"),
                           (gpu.manifest(TESTERS, good | {"active": False}), "no active measurement"),
                           (b"<SoftwareIdentity/>", "no signed SoftwareIdentity")):
            done = run("policy", "reference", "--from", file(xml, "rim.xml"), program=TEST_BIN / "enfilade")
            self.assertIn(words, done.stderr)
            self.assertEqual((done.returncode, M in done.stdout), (3, False) if words else (0, True), done.stderr)


unittest.main()
