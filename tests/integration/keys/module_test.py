#!/usr/bin/python3
# module_test: signs with a token key through the workload's PKCS#11 module, the library and the command line.
"""It calls the module through ctypes, so it needs no PKCS#11 tools and is among the quick tests. walks_test.py uses pkcs11-tool and nginx."""
import ctypes
import hashlib
import os
import unittest

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

import https_host
import token_keys
import world
from pkcs11_calls import CKA_LABEL, CKO_PRIVATE_KEY, CKO_PUBLIC_KEY, ULONG, Token

CKA_EC_POINT = 0x181
CKM_RSA_PKCS, CKM_ECDSA = 1, 0x1041
CKR_MECHANISM_INVALID = 0x70
MESSAGE = b"a message"


def setUpModule():
    global w, public_key
    w = token_keys.network()
    unittest.addModuleCleanup(w.close)
    public_key = serialization.load_pem_public_key(token_keys.key(w, "tls", "sign").read_bytes())
    token_keys.key(w, "mail", "decrypt")


def verify(signature, message=MESSAGE):
    """signature: r and s, 32 bytes each"""
    der = utils.encode_dss_signature(int.from_bytes(signature[:32], "big"), int.from_bytes(signature[32:], "big"))
    public_key.verify(der, message, ec.ECDSA(hashes.SHA256()))


class Module(unittest.TestCase):
    def setUp(self):
        self.token = Token(os.environ["ENFILADE_MODULE"], w.config())
        self.addCleanup(self.token.close)

    def sign(self, mechanism=CKM_ECDSA):
        return self.token.sign("tls", mechanism, [hashlib.sha256(MESSAGE).digest()])

    def test_it_describes_one_token_with_the_signing_key_alone(self):
        info, mechanisms, count = ctypes.create_string_buffer(512), (ULONG * 16)(), ULONG(16)
        self.token.must("GetInfo", info)
        self.token.must("GetSlotInfo", self.token.slot, info)
        self.token.must("GetSessionInfo", self.token.session, info)
        self.token.must("GetMechanismInfo", self.token.slot, CKM_ECDSA, info)
        self.token.must("GetTokenInfo", self.token.slot, info)
        self.assertEqual(info.raw[:32].rstrip(), b"enfilade")
        self.token.must("GetMechanismList", self.token.slot, mechanisms, ctypes.byref(count))
        self.assertIn(CKM_ECDSA, mechanisms[:count.value])
        self.assertEqual([self.token.attribute(key, CKA_LABEL) for key in self.token.find(CKO_PRIVATE_KEY)], [b"tls"])
        point = public_key.public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
        self.assertEqual([self.token.attribute(key, CKA_EC_POINT) for key in self.token.find(CKO_PUBLIC_KEY)], [b"\x04\x41" + point])

    def test_it_signs_with_ecdsa_only(self):
        result, signature = self.sign()
        self.assertEqual(result, 0)
        verify(signature)
        self.assertRaises(InvalidSignature, verify, signature, b"another message")
        self.assertEqual(self.sign(CKM_RSA_PKCS)[0], CKR_MECHANISM_INVALID)

    def test_it_does_not_sign_under_another_measurement(self):
        self.addCleanup(w.reset_tpm)
        token_keys.boot(w, steps=2)
        self.assertNotEqual(self.sign()[0], 0)


class LittleLockedMemory(unittest.TestCase):
    SERVED = ["result of signing: 0", "pending errors: 1", "answered: 100", "result of signing: 0"]

    def host(self, locked, **settings):
        program = world.TOP / "tests/integration/keys/https_program.py"
        return https_host.run(program, w.config(), w.dir, locked=locked, env=os.environ | settings)

    def test_the_hosts_own_use_of_openssl_has_no_limit(self):
        done = self.host(65536)
        self.assertEqual(done.out.splitlines(), self.SERVED, done.err)

    def test_the_advice_of_its_error_works(self):
        refused = self.host(0)
        self.assertEqual(refused.out, "")
        self.assertRegex(refused.err, r"enfilade-pkcs11: no keys: cannot lock .*ulimit -l.*ENFILADE_ALLOW_SWAP=1")
        self.assertNotIn("--allow-swap", refused.err)

        done = self.host(0, ENFILADE_ALLOW_SWAP="1")
        self.assertEqual(done.out.splitlines(), self.SERVED, done.err)


class OtherCallers(unittest.TestCase):
    def test_the_library_signs(self):
        with token_keys.library(w, os.environ["ENFILADE_LIBRARY"]) as ask:
            code, signature = ask("sign", b"tls", *token_keys.counted(hashlib.sha256(MESSAGE).digest()))
        self.assertEqual(code, 0)
        verify(signature)

    def test_the_command_signs(self):
        (w.dir / "message").write_bytes(MESSAGE)
        done = token_keys.sh(w, "enfilade sign tls --in message --raw >signature")
        self.assertEqual(done.code, 0, done.err)
        verify((w.dir / "signature").read_bytes())


if __name__ == "__main__":
    unittest.main()
