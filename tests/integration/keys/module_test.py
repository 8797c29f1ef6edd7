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

import token_keys

# From PKCS#11 2.40: positions in CK_FUNCTION_LIST, and constants.
FUNCTIONS = {"Initialize": 0, "Finalize": 1, "GetInfo": 2, "GetSlotList": 4, "GetSlotInfo": 5, "GetTokenInfo": 6, "GetMechanismList": 7,
             "GetMechanismInfo": 8, "OpenSession": 12, "CloseSession": 13, "GetSessionInfo": 15, "GetAttributeValue": 24, "FindObjectsInit": 26,
             "FindObjects": 27, "FindObjectsFinal": 28, "SignInit": 42, "Sign": 43}
CKA_CLASS, CKA_LABEL, CKA_EC_POINT = 0, 3, 0x181
CKO_PUBLIC_KEY, CKO_PRIVATE_KEY = 2, 3
CKM_RSA_PKCS, CKM_ECDSA = 1, 0x1041
CKF_SERIAL_SESSION = 4
CKR_MECHANISM_INVALID = 0x70
MESSAGE = b"a message"
ULONG = ctypes.c_ulong


class Attribute(ctypes.Structure):  # CK_ATTRIBUTE; CK_MECHANISM has the same layout
    _fields_ = [("type", ULONG), ("value", ctypes.c_void_p), ("length", ULONG)]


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
        os.environ["ENFILADE_CONFIG"] = str(w.config())
        self.functions = ctypes.POINTER(ctypes.c_void_p)()
        self.assertEqual(ctypes.CDLL(os.environ["ENFILADE_MODULE"]).C_GetFunctionList(ctypes.byref(self.functions)), 0)
        self.must("Initialize", None)
        self.addCleanup(self.must, "Finalize", None)
        self.slot, self.session, count = ULONG(), ULONG(), ULONG(1)
        self.must("GetSlotList", 1, ctypes.byref(self.slot), ctypes.byref(count))
        self.must("OpenSession", self.slot, CKF_SERIAL_SESSION, None, None, ctypes.byref(self.session))
        self.addCleanup(self.must, "CloseSession", self.session)

    def call(self, name, *arguments):
        function = ctypes.CFUNCTYPE(ULONG)(self.functions[1 + FUNCTIONS[name]])  # the list begins with a version
        return function(*(ULONG(one) if isinstance(one, int) else one for one in arguments))

    def must(self, name, *arguments):
        self.assertEqual(self.call(name, *arguments), 0, name)

    def find(self, object_class):
        wanted, found, count = ULONG(object_class), (ULONG * 8)(), ULONG()
        self.must("FindObjectsInit", self.session, ctypes.byref(Attribute(CKA_CLASS, ctypes.addressof(wanted), ctypes.sizeof(wanted))), 1)
        self.must("FindObjects", self.session, found, len(found), ctypes.byref(count))
        self.must("FindObjectsFinal", self.session)
        return found[:count.value]

    def attribute(self, handle, kind):
        value = ctypes.create_string_buffer(256)
        attribute = Attribute(kind, ctypes.addressof(value), len(value))
        self.must("GetAttributeValue", self.session, handle, ctypes.byref(attribute), 1)
        return value.raw[:attribute.length]

    def sign(self):
        """Returns the result of C_Sign, and the signature."""
        key, = self.find(CKO_PRIVATE_KEY)
        self.must("SignInit", self.session, ctypes.byref(Attribute(CKM_ECDSA)), key)
        raw, length = ctypes.create_string_buffer(64), ULONG(64)
        result = self.call("Sign", self.session, hashlib.sha256(MESSAGE).digest(), 32, raw, ctypes.byref(length))
        return result, raw.raw

    def test_it_describes_one_token_with_the_signing_key_alone(self):
        info, mechanisms, count = ctypes.create_string_buffer(512), (ULONG * 8)(), ULONG(8)
        self.must("GetInfo", info)
        self.must("GetSlotInfo", self.slot, info)
        self.must("GetSessionInfo", self.session, info)
        self.must("GetMechanismInfo", self.slot, CKM_ECDSA, info)
        self.must("GetTokenInfo", self.slot, info)
        self.assertEqual(info.raw[:32].rstrip(), b"enfilade")
        self.must("GetMechanismList", self.slot, mechanisms, ctypes.byref(count))
        self.assertIn(CKM_ECDSA, mechanisms[:count.value])
        self.assertEqual([self.attribute(key, CKA_LABEL) for key in self.find(CKO_PRIVATE_KEY)], [b"tls"])
        point = public_key.public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
        self.assertEqual([self.attribute(key, CKA_EC_POINT) for key in self.find(CKO_PUBLIC_KEY)], [b"\x04\x41" + point])

    def test_it_signs_with_ecdsa_only(self):
        result, signature = self.sign()
        self.assertEqual(result, 0)
        verify(signature)
        self.assertRaises(InvalidSignature, verify, signature, b"another message")
        self.assertEqual(self.call("SignInit", self.session, ctypes.byref(Attribute(CKM_RSA_PKCS)), *self.find(CKO_PRIVATE_KEY)),
                         CKR_MECHANISM_INVALID)

    def test_it_does_not_sign_under_another_measurement(self):
        self.addCleanup(w.reset_tpm)
        token_keys.boot(w, steps=2)
        self.assertNotEqual(self.sign()[0], 0)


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
