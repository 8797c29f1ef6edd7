#!/usr/bin/python3
# vendors_test: tests tokend with the vendors' own PKCS#11 modules from Debian 13. tests/debian13 installs them and runs this file.
import json
import os
import pathlib
import signal
import tempfile
import unittest

import testnet
import token_keys
import wording
import yubihsm_device
from pkcs11_tokens import LIB
from world import BIN, denial_ids, execute, until

TOKEND = BIN / "enfilade-tokend"
KEYS = ["identity", "kem", "log", "mirror", "peer", "seal"]
WORKERS = 2
KEY_TYPES = {"p256": "ec -pkeyopt group:P-256", "p384": "ec -pkeyopt group:P-384", "ed25519": "ed25519",
             **{f"rsa{bits}": f"rsa -pkeyopt rsa_keygen_bits:{bits}" for bits in (2048, 3072, 4096)}}


def write_pin(path, pin):
    path.write_text(pin)
    path.chmod(0o400)
    return path


class YubiHSM(unittest.TestCase):
    """n2 has Yubico's module and a simulated device. It is the only member of the final stage, and a mirror of n1."""

    @classmethod
    def setUpClass(cls):
        cls.device = yubihsm_device.Device()
        cls.addClassCleanup(cls.device.close)
        cls.w = w = testnet.Network("yubihsm", 2, entries={"n2": {"token": "n2.yaml", "vendor": "yubico"}},
                                    sealed_to=("gate:1:n1", "final:1:n2"), init=False)
        cls.addClassCleanup(w.close)
        done = execute([TOKEND, "probe", LIB / "pkcs11/yubihsm_pkcs11.so", "--parameters", f"connector={cls.device.url}", "--stored-keys",
                        "--pin-file", write_pin(w.dir / "pin", yubihsm_device.PIN), "--json"])
        assert done.code == 0, done.err
        cls.found, cls.left_by_probe = json.loads(done.out), (cls.device.keys(), len(cls.device.sessions))
        (w.dir / "n2.yaml").write_text(cls.found["configuration"])
        w.init()
        w.make_patient()
        w.localnet("start")

    def opens(self):
        self.assertEqual(self.w.run("open", "unlock", config="client").out, testnet.SECRET)

    def settle(self):
        self.opens()
        until(lambda: len(self.device.sessions) == WORKERS, 20, "only the workers have sessions")

    def stop(self):
        self.w.localnet("stop", "n2")
        self.addCleanup(self.w.localnet, "start", "n2")

    def test_probe_finds_profile_4_and_ed25519_and_leaves_nothing(self):
        self.assertEqual([one["profile"] for one in self.found["profiles"] if one["works"]], [4])
        self.assertEqual((self.found["ed25519"], self.found["lacks"]), (True, ["ALLOWED_MECHANISMS"]))
        self.assertEqual(self.left_by_probe, ([], 0))

    def test_probe_says_that_it_imports(self):
        self.assertEqual(self.found["import"], {"p256": True, "ed25519": True})

    def test_a_key_of_each_type_is_imported_and_works(self):
        """The configuration accepts only ALLOWED_MECHANISMS, so every other attribute is read back from Yubico's module."""
        w = self.w
        (w.dir / "message").write_text("hello")
        for type_, options in KEY_TYPES.items():
            with self.subTest(type_):
                id_, public = w.add_secret(type_, "unlock"), w.dir / f"{type_}.pem"
                self.imports(id_, "sign", options, public)
                w.seal("--use", "sign", "--public-key", public, name=type_, out=w.client_envelope(type_))
                verify = f"openssl pkeyutl -verify -pubin -inkey {public} -rawin -in message -sigfile signature"
                schemes = [("", "")]
                if type_ == "rsa2048":
                    schemes.append(("--pss", "-pkeyopt rsa_padding_mode:pss"))
                for ours, theirs in schemes:
                    digest = "" if type_ == "ed25519" else "-digest sha256"
                    done = token_keys.sh(w, f"enfilade sign {type_} --in message {ours} >signature && {verify} {digest} {theirs}")
                    self.assertEqual(done.code, 0, done.out + done.err)
        self.imports("dc" * 16, "decrypt", KEY_TYPES["p256"], w.dir / "decrypt.pem")

    def test_a_key_of_each_type_is_generated(self):
        """The device has no wrap keys, so it refuses if the module asks for one in place of an RSA key."""
        for number, type_ in enumerate(KEY_TYPES):
            done = self.w.token_key("n2", f"{number:032x}", "sign", "--type", type_)
            self.assertEqual(done.code, 0, done.err)

    def imports(self, id_, use, options, public):
        """Writes the public key that users had before."""
        w = self.w
        private = execute(["openssl", "genpkey", "-algorithm", *options.split()]).out.encode()
        public.write_text(execute(["openssl", "pkey", "-pubout"], stdin=private).out)
        done = execute([TOKEND, "key", "--config", w.net / "nodes/n2/tokend.yaml", "--use", use, "--owner", w.owner, "--policy", w.policy_name,
                        "--id", id_, "--import"], w.env, stdin=private)
        self.assertEqual((done.code, done.out), (0, public.read_text() + "imported\n"), done.err)

    def test_a_node_serves_with_all_six_keys_in_the_device(self):
        self.assertEqual([label for label, _ in self.device.keys() if not label.startswith("enf-kept")], KEYS)
        before = self.device.counts.copy()
        self.opens()
        self.assertGreaterEqual(self.device.counts["ecdh"] - before["ecdh"], 2)
        self.assertGreaterEqual(self.device.counts["sign_eddsa"] - before["sign_eddsa"], 2, "a checkpoint and a cosignature")

    def test_a_node_serves_after_its_sessions_have_expired(self):
        self.settle()
        self.device.expire_sessions()
        self.opens()
        self.stop()

    def test_a_stopped_node_has_closed_its_sessions(self):
        self.settle()
        os.kill(self.w.pid("n2", "tokend"), signal.SIGTERM)  # while the node is still connected
        until(lambda: not self.w.running("n2", "tokend"), 20, "tokend has stopped")
        self.stop()
        self.assertEqual(len(self.device.sessions), 0)

    def test_walks_that_name_an_unknown_key_cause_no_login_and_a_new_key_is_found(self):
        w = self.w
        id_, public = w.add_secret("tls", "unlock"), w.dir / "tls.pem"
        (w.dir / "message").write_text("hello")
        sign = "enfilade sign tls --in message | openssl dgst -sha256 -verify tls.pem -signature /dev/stdin message"

        def seal_key_of(node, generation):
            made = w.token_key(node, id_, "sign")
            self.assertEqual(made.code, 0, made.err)
            public.write_text(made.out)
            w.seal("--use", "sign", "--public-key", public, name="tls", generation=generation, out=w.client_envelope("tls"))

        seal_key_of("n1", 1)
        self.settle()
        logins = self.device.counts["logins"]
        for _ in range(yubihsm_device.SESSIONS_MAX + 2):
            refusal = token_keys.sh(w, sign).err
        self.assertIn(wording.NO_KEY_TO.format("sign"), json.dumps(w.explain(denial_ids(refusal)[0])))
        self.assertEqual(self.device.counts["logins"], logins)
        self.opens()
        seal_key_of("n2", 2)
        self.assertEqual(token_keys.sh(w, sign).out, "Verified OK\n")
        self.settle()

    def test_the_mirror_key_survives_a_failed_replacement(self):
        config = self.w.net / "nodes/n2/tokend.yaml"
        self.stop()
        keys, objects = self.device.keys(), dict(self.device.objects)
        self.addCleanup(setattr, self.device, "objects", objects)  # the roster still has the old key
        self.device.is_full = True
        done = execute([TOKEND, "mirror", "--config", config, "--out", self.w.dir / "mirror"])
        self.device.is_full = False
        self.assertIn(wording.OLD_KEY_KEPT, done.err)
        self.assertEqual(self.device.keys(), keys)

        done = execute([TOKEND, "mirror", "--config", config, "--out", self.w.dir / "mirror"])
        self.assertEqual(done.code, 0, done.err)
        self.assertEqual([label for label, key in self.device.keys() if (label, key) not in keys], ["mirror"])
        self.assertEqual((len(self.device.keys()), len(self.device.sessions)), (len(keys), 0))


class Tpm(unittest.TestCase):
    def test_probe_refuses_it_with_the_reason(self):
        self.assert_refused()

    def test_probe_refuses_it_with_stored_keys_too(self):
        self.assert_refused("--stored-keys")

    def assert_refused(self, *more):
        """Each probe gets a new TPM, because the module leaves objects loaded after a failure, and swtpm has no resource manager."""
        w = testnet.Network("tpm", init=False)
        self.addCleanup(w.close)
        store = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        module = LIB / "pkcs11/libtpm2_pkcs11.so"
        env = {**os.environ, "TPM2_PKCS11_TCTI": w.start_tpm(w.dir / "node-tpm"), "TPM2_PKCS11_STORE": str(store),
               "TPM2_PKCS11_BACKEND": "esysdb", "TSS2_FAPICONF": str(store / "no-fapi")}
        for words in ("--init-token --label node", "--init-pin --login --login-type so --new-pin 123456"):
            done = execute(["pkcs11-tool", "--module", module, "--so-pin", "654321", *words.split()], env)
            self.assertEqual(done.code, 0, done.err)
        pin = write_pin(store / "pin", "123456")

        done = execute([TOKEND, "probe", module, "--token", "node", "--pin-file", pin, *more], env)
        settings = [line for line in done.out.splitlines() if not line.startswith("#")]
        self.assertEqual((done.code, settings), (2, []), done.err)
        for text in (done.out, done.err):
            self.assertRegex(text, "tpm2-pkcs11 cannot serve a node: .*CKA_DERIVE.*C_GenerateKeyPair: CKR_")


if __name__ == "__main__":
    unittest.main()
