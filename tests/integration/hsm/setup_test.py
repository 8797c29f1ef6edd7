#!/usr/bin/python3
# setup_test: tests `enfilade-tokend probe` and `init --existing` on tokens that another tool has initialised.
import contextlib
import json
import pathlib
import re
import subprocess
import tempfile
import unittest

import wording
from pkcs11_tokens import LABEL, PIN, Token
from world import BIN, TOP, execute, read_line

TOKEND = BIN / "enfilade-tokend"


class Setup(unittest.TestCase):
    def make(self, kind):
        folder = tempfile.TemporaryDirectory(prefix="enf-hsm-")
        self.addCleanup(folder.cleanup)
        self.token = Token(kind, pathlib.Path(folder.name))
        self.keys = {"enfilade": "tokend/v1", "network": "hsm.example", "node": "n1", "profile": 1,
                     "module": "module.so", "softhsm_conf": "softhsm2.conf", "pin_file": "pin",
                     "identity": "identity.pem", "socket": "sock", "token": LABEL}
        return self.token

    def command(self, words, keys):
        path = self.token.dir / "tokend.yaml"
        path.write_text("".join(f"{key}: {value}\n" for key, value in (self.keys | keys).items()))
        return [TOKEND, *words.split(), "--config", path]

    def says(self, code, text, words="init --existing", **keys):
        done = execute(self.command(words, keys), seconds=10)
        self.assertEqual(done.code, code, done.err)
        self.assertIn(text, done.out + done.err)
        self.assertNotIn(PIN, done.out + done.err)

    @contextlib.contextmanager
    def running(self, **keys):
        with subprocess.Popen(self.command("run", keys), stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            try:
                yield lambda text: self.assertTrue(any(text in line for line in iter(lambda: read_line(process), "")), text)
            finally:
                process.terminate()

    def test_keys_made_as_the_manual_says(self):
        token = self.make("softhsm")
        page = (TOP / "deploy/manual/guides/hsms.md").read_text()
        script = re.search(r"(?s)```sh host\n(key\(\).*?)```", page)[1]
        token.env |= {"MODULE": str(token.inner), "TOKEN": LABEL, "PIN": PIN}
        token.tool("bash", "-ec", script.replace("--login", '--pin "$PIN"'))
        before = token.vendor_tool("--list-objects")
        refusal = execute(self.command("init --existing", {}))
        self.keys["accept"] = re.search(r"add accept: (\[.*\])", refusal.err)[1]
        self.says(0, wording.MADE_KEYS)
        self.assertEqual(sorted(token.vendor_tool("--list-objects").split()), sorted(before.split()))
        with self.running() as hear:
            hear("accepted by the configuration")
            hear("ready")

    def test_a_key_that_can_leave_never_serves(self):
        self.make("softhsm").vendor_tool("--keypairgen", "--key-type", "EC:prime256v1", "--label", "seal",
                                         "--usage-derive", "--extractable")
        self.says(2, "key seal: attribute EXTRACTABLE is TRUE", accept="[NEVER_EXTRACTABLE]")
        self.says(2, "EXTRACTABLE cannot be waived", accept="[EXTRACTABLE]")

    def test_a_key_that_can_be_changed_needs_accepting(self):
        self.make("like-nshield").vendor_tool("--keypairgen", "--key-type", "EC:prime256v1", "--label", "seal", "--usage-derive")
        self.says(2, "MODIFIABLE")

    def test_a_shared_partition_among_two_of_one_label(self):
        token = self.make("like-nshield")
        token.vendor_tool("--keygen", "--key-type", "AES:32", "--label", "payroll")
        found = json.loads(token.probe("--json").out)
        self.assertEqual((found["lacks"], found["not_enforced"]), (["OTHER_KEYS"], []))
        token.add_softhsm(LABEL, "not ours")
        self.says(2, "2 tokens have the label")
        self.keys["token"] = "pkcs11:" + re.search(r"serial=\w+", found["tokens"][0])[0]
        self.says(2, "add accept: [OTHER_KEYS]")
        self.says(0, wording.MADE_KEYS, accept="[other_keys]")

    def test_mistakes_in_the_configuration(self):
        self.make("softhsm")
        for uri in (f"token=a?pin-value={PIN}", f"pin-value={PIN}", "object=kem", "serail=1", "token=%z"):
            self.says(2, "write a URI like", token=f"pkcs11:{uri}")
        self.says(2, f"{wording.NO_SUCH_TOKEN} the URI", token="pkcs11:token=Partition%207;manufacturer=Other")
        self.says(2, "must be raw or der", ecdh_point="pem")
        self.says(2, wording.NUMBER_LIKE, wrap_mechanism="CKM_AES_KW")
        self.says(2, wording.NUMBER_LIKE, ecdh_kdf="CKD_CLOUDHSM_X963_SHA256_KDF")
        self.says(2, "must be yes or no", unwrap_value_len="64")
        self.says(2, "log_token: missing", log_module="module.so")
        self.says(2, "write the token's PIN", pin_file="nothing")
        self.says(2, "run init --existing", "init")
        self.says(2, "probe to see what works", profile=2)

    def test_a_token_that_derives_on_the_host(self):
        token = self.make("like-yubihsm")
        words = token.probe().out
        self.assertIn("Not supported: ALLOWED_MECHANISMS", words)
        self.assertIn("\nprofile: 4\n", words)
        self.assertNotIn("label", token.vendor_tool("--list-objects"), "probe left keys behind")
        self.says(2, "CKR_ATTRIBUTE_TYPE_INVALID", profile=4)
        self.keys["accept"] = "[ALLOWED_MECHANISMS, COPYABLE]"
        self.says(2, "only profile 4 allows")
        self.keys["profile"] = 4
        self.says(0, wording.MADE_KEYS)
        self.says(2, "add accept: [ALLOWED_MECHANISMS]", "run", accept="[]")
        self.says(2, "to 32 characters", "pin")
        token.write_pin("pin.new", "a shorter one")
        self.says(0, wording.PIN_CHANGED, "pin")
        for key in ("mirror", "identity"):
            self.says(0, f"another {key} key", f"{key} --out {token.dir / key}")
        with self.running() as hear:
            hear("ready")

    def test_a_token_without_ecdh_can_keep_the_log_keys(self):
        signer = self.make("like-nethsm")
        done = signer.probe()
        self.assertEqual(done.code, 2)
        self.assertIn(wording.NO_PROFILE_WORKS, done.err)
        self.assertIn("Ed25519 works", done.out)
        signer.add_softhsm("shares", PIN)
        self.keys.update(module=signer.inner, token="shares", log_module="module.so", log_token=LABEL,
                         log_accept="[ALLOWED_MECHANISMS]")
        self.says(0, wording.MADE_KEYS)
        signer.begin("short-pins")
        self.says(2, "set log_pin_file to a copy of pin_file", "pin")
        self.keys["log_pin_file"] = signer.write_pin("log-pin", PIN)
        self.says(0, wording.PIN_CHANGED, "pin")
        with self.running() as hear:
            hear("ready")

    def test_a_vendors_numbers(self):
        self.make("like-nshield").begin("own-numbers")
        self.keys["accept"] = "[ALLOWED_MECHANISMS]"
        self.says(2, "CKR_MECHANISM_INVALID")
        self.says(0, wording.MADE_KEYS, ecdh_mechanism="0x80001050", eddsa_mechanism="0x80001057")

    def test_a_token_that_comes_late(self):
        token = self.make("like-nshield")
        self.says(0, wording.MADE_KEYS)
        token.begin("firewall")
        self.says(4, "hung", "run", timeout_s=1)
        token.end("firewall")
        token.begin("removed")
        self.says(4, wording.NO_SUCH_TOKEN, "run", wait_s=1)
        with self.running(wait_s=600) as hear:
            hear("waiting for the token")
            token.end("removed")
            hear("ready")


if __name__ == "__main__":
    unittest.main()
