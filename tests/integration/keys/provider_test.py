#!/usr/bin/python3
# provider_test: OpenSSL signs with each type of key through pkcs11-provider. Debian 12 lacks that package, so tests/debian13 runs this.
import unittest

from signing_examples import example
from signing_network import SigningNetwork

KEY = "'pkcs11:token=enfilade;object={}'"


def setUpModule():
    global w
    w = SigningNetwork({"code": "rsa2048", "tls": "p256", "large": "p384", "edwards": "ed25519"})
    unittest.addModuleCleanup(w.close)
    w.succeeds(example("OpenSSL's provider") + "echo hello >message")


class Provider(unittest.TestCase):
    def test_a_request_for_each_type(self):
        for name in w.public:
            with self.subTest(name):
                self.assertIn("verify OK", w.succeeds(example("OpenSSL's provider").replace("object=code", f"object={name}")))
                self.assertEqual(w.succeeds("openssl req -in code.csr -pubkey -noout"), (w.dir / f"{name}.pem").read_text())

    def test_pss(self):
        pss = "-sha384 -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest"
        self.assertIn("Verified OK", w.succeeds(f"""OPENSSL_CONF=provider.cnf openssl dgst {pss} -sign {KEY.format('code')} -out pss.sig message
            openssl dgst {pss} -verify code.pem -signature pss.sig message"""))


if __name__ == "__main__":
    unittest.main()
