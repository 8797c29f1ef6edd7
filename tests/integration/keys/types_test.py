#!/usr/bin/python3
# types_test: P-384, Ed25519 and RSA keys, from the token to the command and the PKCS#11 module. Python's cryptography verifies the signatures.
import base64
import ctypes
import hashlib
import json
import os
import unittest

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, utils

import token_keys
from pkcs11_calls import Token
from signing_network import MODULE, SigningNetwork
from world import denial_ids

MESSAGE = b"release 1.4\n"
HASHES = {"sha256": hashes.SHA256(), "sha384": hashes.SHA384(), "sha512": hashes.SHA512()}
# From PKCS#11 2.40. The tuples follow the order of HASHES.
CKM_RSA_PKCS, CKM_RSA_X_509, CKM_RSA_PKCS_PSS, CKM_ECDSA, CKM_EDDSA = 1, 3, 0xd, 0x1041, 0x1057
CKM_ECDSA_WITH, CKM_PKCS_WITH, CKM_PSS_WITH = (0x1044, 0x1045, 0x1046), (0x40, 0x41, 0x42), (0x43, 0x44, 0x45)
CKM_SHA, CKG_MGF1 = (0x250, 0x260, 0x270), (2, 3, 4)
CKR_DATA_INVALID, CKR_DATA_LEN_RANGE, CKR_MECHANISM_INVALID, CKR_MECHANISM_PARAM_INVALID = 0x20, 0x21, 0x70, 0x71
CKO_CERTIFICATE, CKA_VALUE = 1, 0x11
SHA256_INFO = bytes.fromhex("3031300d060960864801650304020105000420")  # RFC 8017 §9.2


def setUpModule():
    global w
    w = SigningNetwork({name: name for name in ("p256", "p384", "ed25519")})
    unittest.addModuleCleanup(w.close)
    w.generate("rsa", "rsa3072")  # while the node serves
    w.seal_key("rsa")
    (w.dir / "message").write_bytes(MESSAGE)


def verify(name, signature, digest="sha256", pss=False, message=MESSAGE):
    """An ECDSA signature is r and s. Raises InvalidSignature."""
    key, algorithm, half = w.public[name], HASHES[digest], len(signature) // 2
    if name == "ed25519":
        key.verify(signature, message)
    elif name == "rsa":
        key.verify(signature, message, padding.PSS(padding.MGF1(algorithm), algorithm.digest_size) if pss else padding.PKCS1v15(), algorithm)
    else:
        der = utils.encode_dss_signature(int.from_bytes(signature[:half], "big"), int.from_bytes(signature[half:], "big"))
        key.verify(der, message, ec.ECDSA(algorithm))


class Command(unittest.TestCase):
    def sign(self, arguments):
        w.succeeds(f"enfilade sign {arguments} >signature")
        return (w.dir / "signature").read_bytes()

    def fails(self, done, code, words):
        self.assertEqual((done.code, done.out), (code, ""), done.err)
        self.assertIn(words, done.err)

    def test_each_scheme(self):
        for digest in HASHES:
            verify("p384", self.sign(f"p384 --in message --hash {digest} --raw"), digest)
            verify("rsa", self.sign(f"rsa --in message --hash {digest}"), digest)
            verify("rsa", self.sign(f"rsa --digest {hashlib.new(digest, MESSAGE).hexdigest()} --pss"), digest, pss=True)
        w.public["p384"].verify(self.sign("p384 --in message"), MESSAGE, ec.ECDSA(hashes.SHA256()))
        longest = os.urandom(4096)
        (w.dir / "longest").write_bytes(longest)
        verify("ed25519", self.sign("ed25519 --in longest"), message=longest)

    def test_public_keys(self):
        def member(name, key):
            text = json.loads(w.succeeds(f"enfilade sign {name} --jwk 2>/dev/null"))[key]
            self.assertRegex(text, r"^[\w-]+$")
            return base64.urlsafe_b64decode(text + "==")
        for name in w.public.keys() & {"p256", "p384", "ed25519", "rsa"}:
            self.assertEqual(self.sign(f"{name} --public"), (w.dir / f"{name}.pem").read_bytes())
        self.assertEqual(int.from_bytes(member("rsa", "n"), "big"), w.public["rsa"].public_numbers().n)
        self.assertEqual(int.from_bytes(member("p384", "y"), "big"), w.public["p384"].public_numbers().y)
        self.assertEqual(member("ed25519", "x"), w.public["ed25519"].public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw))

    def test_the_audit_finds_what_was_signed(self):
        for name, options in (("rsa", "--hash sha512"), ("p384", "--hash sha384"), ("ed25519", "")):
            (w.dir / "audited").write_text(name)
            self.sign(f"{name} --in audited {options}")
            self.assertIn("sign  granted", w.succeeds("enfilade audit lookup audited"))
        self.assertIn("sign  granted", w.succeeds(f"enfilade audit lookup --digest {hashlib.sha512(b'rsa').hexdigest()}"))
        self.assertEqual(w.sh("echo never | enfilade audit lookup -").code, 3)

    def test_wrong_input_costs_no_walk(self):
        before = token_keys.releases(w)
        for script, words in (("head -c 4097 /dev/zero | enfilade sign ed25519", "1 to 4096 bytes"),
                              (f"enfilade sign ed25519 --digest {'00' * 32}", "signs the data itself"),
                              ("enfilade sign p384 --in message --pss", "PSS needs an RSA key"),
                              ("enfilade sign p256 --in message --hash sha384", "must have 32 bytes"),
                              ("enfilade sign rsa --in message --hash sha1", "--hash"),
                              (f"enfilade sign rsa --digest {'00' * 20}", "--digest")):
            with self.subTest(script):
                self.fails(w.sh(script), 2, words)
        self.assertEqual(token_keys.releases(w), before)

    def test_a_key_keeps_its_type(self):
        id_ = w.secrets["p384"].id
        self.assertEqual(w.token_key("n2", id_, "sign").out, (w.dir / "p384.pem").read_text())
        self.fails(w.token_key("n2", id_, "sign", "--type", "rsa2048"), 2, "has the type p384")
        self.fails(w.token_key("n2", id_, "sign", "--type", "rsa1024"), 2, "rsa3072 or rsa4096")
        self.fails(w.token_key("n2", id_, "decrypt", "--type", "p384"), 2, "only a p256 key")
        self.fails(w.seal_key("rsa", use="decrypt", code=None), 2, "only a p256 key")

    def test_an_envelope_cannot_use_a_key_with_the_scheme_of_another_type(self):
        w.generate("disguised", "p256")
        w.seal_key("disguised", public="p384")
        done = w.sh("enfilade sign disguised --in message")
        self.fails(done, 2, "n2")
        self.assertIn("the key in the token has the type p256", json.dumps(w.explain(denial_ids(done.err)[0])))


class Module(unittest.TestCase):
    def setUp(self):
        self.token = Token(MODULE, w.config())
        self.addCleanup(self.token.close)

    def sign(self, name, mechanism, *parts, parameters=None):
        result, signature = self.token.sign(name, mechanism, parts, parameters)
        self.assertEqual(result, 0)
        return signature

    def test_each_mechanism(self):
        parts = MESSAGE[:5], b"", MESSAGE[5:]
        for i, (digest, algorithm) in enumerate(HASHES.items()):
            pss = (ctypes.c_ulong * 3)(CKM_SHA[i], CKG_MGF1[i], algorithm.digest_size)
            for name in ("p256", "p384"):
                verify(name, self.sign(name, CKM_ECDSA_WITH[i], *parts), digest)
            verify("rsa", self.sign("rsa", CKM_PKCS_WITH[i], *parts), digest)
            verify("rsa", self.sign("rsa", CKM_PSS_WITH[i], MESSAGE, parameters=pss), digest, pss=True)
        verify("rsa", self.sign("rsa", CKM_RSA_PKCS_PSS, hashlib.sha512(MESSAGE).digest(), parameters=pss), "sha512", pss=True)
        verify("rsa", self.sign("rsa", CKM_RSA_PKCS, SHA256_INFO + hashlib.sha256(MESSAGE).digest()))
        verify("p384", self.sign("p384", CKM_ECDSA, hashlib.sha256(MESSAGE).digest()))
        verify("ed25519", self.sign("ed25519", CKM_EDDSA, *parts))

    def test_what_is_refused_costs_no_walk(self):
        before, short_salt = token_keys.releases(w), (ctypes.c_ulong * 3)(CKM_SHA[0], CKG_MGF1[0], 20)
        sha1_info = bytes.fromhex("3021300906052b0e03021a05000414") + bytes(20)
        for name, mechanism, parts, parameters, result in (
                ("rsa", CKM_RSA_X_509, [bytes(384)], None, CKR_MECHANISM_INVALID), ("rsa", CKM_ECDSA, [bytes(32)], None, CKR_MECHANISM_INVALID),
                ("rsa", CKM_RSA_PKCS, [sha1_info], None, CKR_DATA_INVALID), ("rsa", CKM_RSA_PKCS, [bytes(51)], None, CKR_DATA_INVALID),
                ("rsa", CKM_RSA_PKCS_PSS, [bytes(32)], short_salt, CKR_MECHANISM_PARAM_INVALID),
                ("rsa", CKM_RSA_PKCS_PSS, [bytes(32)], None, CKR_MECHANISM_PARAM_INVALID),
                ("ed25519", CKM_EDDSA, [bytes(4096), b"1"], None, CKR_DATA_LEN_RANGE), ("p384", CKM_ECDSA, [bytes(65)], None, CKR_DATA_LEN_RANGE)):
            with self.subTest(name=name, mechanism=mechanism):
                self.assertEqual(self.token.sign(name, mechanism, parts, parameters)[0], result)
        self.assertEqual(token_keys.releases(w), before)

    def test_only_the_certificate_of_the_key_is_listed(self):
        w.succeeds("""openssl req -x509 -newkey ed25519 -nodes -keyout issuer.key -subj /CN=Issuer -out issuer.crt
            openssl x509 -new -subj /CN=Signer -force_pubkey rsa.pem -CA issuer.crt -CAkey issuer.key -outform DER -out rsa.der
            openssl x509 -in rsa.der -inform DER -out rsa.crt""")
        der, pem, issuer = (w.dir / "rsa.der").read_bytes(), (w.dir / "rsa.crt").read_text(), (w.dir / "issuer.crt").read_text()
        w.set_certificate("rsa", w.dir / "given")
        for content, expected in ((der, [der]), (pem.replace("\n", "\r\n").encode("utf-8-sig"), [der]), (f"{issuer}text\n{pem}".encode(), [der]),
                                  (issuer.encode(), []), (der[:-1], []), ((pem + issuer[:-60]).encode(), []), ((pem + 6 * issuer).encode(), [])):
            (w.dir / "given").write_bytes(content)
            self.token.restart()
            self.assertEqual([self.token.attribute(found, CKA_VALUE) for found in self.token.find(CKO_CERTIFICATE, "rsa")], expected)


if __name__ == "__main__":
    unittest.main()
