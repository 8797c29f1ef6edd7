#!/usr/bin/python3
# programs_test: runs the examples of orchestrator/pkcs11/README.md with the real OpenSSH, GnuTLS, GnuPG, jarsigner and sbsign.
import glob
import re
import shutil
import unittest
import zipfile

from cryptography import x509
from cryptography.hazmat.primitives import serialization

import installed
import token_keys
from signing_examples import example, examples
from signing_network import SigningNetwork

for program in ("ssh-keygen", "ssh-agent", "p11tool", "certtool", "jarsigner", "sbsign", "gpg", "gnupg-pkcs11-scd"):
    installed.require(program)
EFI_PROGRAMS = glob.glob("/usr/lib/systemd/boot/efi/systemd-boot*.efi") or installed.missing("systemd-boot-efi")


def setUpModule():
    global w, gnutls_output
    w = SigningNetwork({"ssh-ca": "p384", "code": "rsa2048", "tls": "p256", "edwards": "ed25519"})
    unittest.addModuleCleanup(w.close)
    w.set_certificate("code", "code.crt")
    gnutls_output = w.succeeds(example("Listing and testing keys"))
    w.succeeds(example("A certificate for code signing"))  # which Java and sbsign need


def ssh_public(name):
    return w.public[name].public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH).decode()


class OpenSSH(unittest.TestCase):
    def test_a_certificate_authority(self):
        w.succeeds("echo hello >hello")
        for name in ("ssh-ca", "code", "tls"):
            with self.subTest(name):
                script = "rm -f alice alice.pub\n" + example("An SSH certificate authority").replace("ssh-ca", name)
                self.assertIn('Key ID: "alice"', w.succeeds(script))
                (w.dir / "signers").write_text(f'alice cert-authority {ssh_public(name)}\n')
                self.assertIn("Good", w.succeeds("""ssh-keygen -Y sign -n file -f alice-cert.pub <hello >hello.sig
                    ssh-keygen -Y verify -n file -f signers -I alice -s hello.sig <hello"""))

    def test_nothing_limits_a_certificate_as_the_page_warns(self):
        script = "rm -f alice alice.pub\n" + example("An SSH certificate authority").replace("-n alice -V +8h", "-n root")
        self.assertRegex(w.succeeds(script), r"Valid: forever\s+Principals:\s+root")

    def test_the_agent(self):
        (w.dir / "ssh-ca.pub").write_text(ssh_public("ssh-ca"))
        (w.dir / "signers").write_text(f"ca {ssh_public('ssh-ca')}\n")
        w.succeeds("""echo notes >notes.txt; export SSH_ASKPASS=/bin/echo SSH_ASKPASS_REQUIRE=force; unset SSH_AGENT_PID
            trap 'ssh-agent -k >/dev/null 2>&1 || :' EXIT\n""" + example("ssh-agent"))
        self.assertIn("Good", w.succeeds("ssh-keygen -Y verify -n file -f signers -I ca -s notes.txt.sig <notes.txt"))


class GnuTLS(unittest.TestCase):
    def test_the_example(self):
        self.assertIn("code: listed without its certificate", gnutls_output)
        self.assertIn("Label: ssh-ca", gnutls_output)
        certificate = x509.load_pem_x509_certificate((w.config().parent / "code.crt").read_bytes())
        self.assertEqual(certificate.public_key().public_numbers(), w.public["code"].public_numbers())

    def test_the_other_types(self):
        for name in ("ssh-ca", "tls", "edwards"):
            with self.subTest(name):
                said = w.succeeds(f"GNUTLS_PIN=none p11tool --provider $MODULE --login --hash SHA512 --test-sign 'pkcs11:object={name}'")
                self.assertIn("Verifying against public key in the token... ok", said)


class Java(unittest.TestCase):
    def sign_jar(self, name):
        with zipfile.ZipFile(w.dir / "app.jar", "w") as jar:
            jar.writestr("hello.txt", "hello")
        before = token_keys.releases(w)
        self.assertIn("jar verified", w.succeeds(example("A signed jar").replace("app.jar code", f"app.jar {name}")))
        self.assertGreater(token_keys.releases(w), before)

    def test_rsa(self):
        self.sign_jar("code")

    def test_ecdsa_with_a_chain_whose_issuer_comes_first(self):
        w.succeeds("""openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout issuer.key -subj /CN=Issuer -out chain.crt
            openssl x509 -new -subj /CN=Signer -force_pubkey ssh-ca.pem -CA chain.crt -CAkey issuer.key -out signer.crt
            cat signer.crt >>chain.crt""")
        w.set_certificate("ssh-ca", w.dir / "chain.crt")
        self.sign_jar("ssh-ca")
        with zipfile.ZipFile(w.dir / "app.jar") as jar:
            (w.dir / "block").write_bytes(jar.read("META-INF/SSH-CA.EC"))
        included = w.succeeds("openssl pkcs7 -inform DER -in block -print_certs -noout").replace(" ", "")
        self.assertIn("subject=CN=Signer", included)
        self.assertIn("subject=CN=Issuer", included)


class OpenPGP(unittest.TestCase):
    def test_somebody_with_only_the_exported_key_verifies_the_signature(self):
        self.addCleanup(w.succeeds, "gpgconf --homedir gnupg --kill all")
        (w.dir / "message").write_text("release 1.4\n")
        before = token_keys.releases(w)
        configure, _, create, sign = examples("An OpenPGP signature")
        w.succeeds(configure + create + sign)
        self.assertGreater(token_keys.releases(w), before)

        verify = "gpg --dearmor <releases.asc >releases.gpg; gpgv --keyring ./releases.gpg message.asc message"
        self.assertIn('Good signature from "Example Releases"', w.succeeds(verify))
        modulus = w.public["code"].public_numbers().n.to_bytes(256, "big")
        self.assertIn(modulus, (w.dir / "releases.gpg").read_bytes())
        (w.dir / "message").write_text("release 1.5\n")
        self.assertIn("BAD signature", w.sh(verify).err)


class SecureBoot(unittest.TestCase):
    def test_sbsign(self):
        shutil.copy(EFI_PROGRAMS[0], w.dir / "boot.efi")
        without_ed25519 = re.sub(r".*name: edwards.*\n", "", w.config().read_text())  # as the page says for Debian 12's engine
        (w.config().parent / "engine.yaml").write_text(without_ed25519)
        self.assertIn("Signature verification OK", w.succeeds("export ENFILADE_CONFIG=net/client/engine.yaml\n" + example("Secure Boot")))


if __name__ == "__main__":
    unittest.main()
