#!/usr/bin/python3
# dialects_test: tests that `probe` finds each vendor's dialect and that tokend then starts. The modules are wrappers around SoftHSM.
import json
import pathlib
import re
import subprocess
import tempfile
import unittest

import wording
from pkcs11_tokens import LABEL, PIN, Token
from world import BIN, execute, read_line

TOKEND = BIN / "enfilade-tokend"


class Case(unittest.TestCase):
    def make(self, kind, *quirks):
        folder = tempfile.TemporaryDirectory(prefix="enf-hsm-")
        self.addCleanup(folder.cleanup)
        self.token = Token(kind, pathlib.Path(folder.name))
        self.token.begin(*quirks)
        self.config = self.token.dir / "tokend.yaml"
        return self.token

    def configure(self, lines):
        self.config.write_text(f"enfilade: tokend/v1\nnetwork: hsm.example\nnode: n1\nidentity: identity.pem\nsocket: sock\n{lines}")

    def says(self, code, text, *words):
        done = execute([TOKEND, *words, "--config", self.config], self.token.env)
        self.assertEqual(done.code, code, done.err)
        self.assertIn(text, done.out + done.err)

    def starts(self):
        with subprocess.Popen([TOKEND, "run", "--config", self.config], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
            try:
                self.assertIn("ready", read_line(process, 60))
            finally:
                process.terminate()

    def serves(self, tag_profile=1):
        """Returns what probe has printed."""
        lines = self.token.configuration(tag_profile)
        self.configure(lines)
        self.says(0, wording.MADE_KEYS, "init", "--existing")
        self.starts()
        return lines


class Dialects(Case):
    def test_luna_in_fips_mode(self):
        self.make("like-luna")
        lines = self.serves(2)
        for line in ("profile: 2", "unwrap_value_len: true", "wrap_mechanism: 0x80000170", "eddsa_mechanism: 0x80000c03"):
            self.assertIn(f"\n{line}\n", lines)
        self.assertNotIn("log_module", lines)
        self.configure(lines.replace("unwrap_value_len: true\n", ""))
        self.says(2, "C_UnwrapKey: CKR_ATTRIBUTE_TYPE_INVALID", "run")

    def test_probe_says_whether_a_token_imports_keys(self):
        token = self.make("like-nshield")
        self.assertIn("private key: P-256 works, Ed25519 works.", token.probe().out)
        token.begin("no-private-import")
        done = token.probe("--json")
        found = json.loads(done.out)["import"]
        self.assertEqual((done.code, found["p256"], found["ed25519"]), (0, False, False))
        self.assertIn("C_CreateObject: CKR_TEMPLATE_INCONSISTENT", found["why"])
        self.assertNotIn("enfilade-probe-", token.vendor_tool("--list-objects"))

    def test_a_vendors_kdf_is_found_or_given(self):
        token = self.make("like-cloudhsm")
        self.assertIn("\necdh_kdf: 0x80000006\n", self.serves(2))
        self.assertIn("C_GenerateKeyPair: CKR_MECHANISM_INVALID", token.found["why_no_ed25519"])
        token.begin("unusual-kdf")
        self.assertIn(wording.NO_PROFILE_WORKS, token.probe().err)
        self.assertIn("\necdh_kdf: 0x80004711\n", token.probe("--ecdh-kdf", "0x80004711").out)
        self.assertIn(f"--ecdh-kdf: {wording.NUMBER_LIKE}", token.probe("--ecdh-kdf", "six").err)

    def test_keys_are_rotated_in_each_dialect(self):
        for kind, tag_profile, *quirks in (("like-luna", 2), ("like-cloudhsm", 2), ("like-yubihsm", 1, "late-attributes"), ("nss", 2)):
            with self.subTest(kind):
                folder = self.make(kind, *quirks).dir
                self.serves(tag_profile)
                self.says(0, "", "rotate", "--out", folder / "both")
                seal = re.search(r"next_(seal: (\S+)\n)", (folder / "both/public.yaml").read_text())
                self.says(0, "", "destroy", "--out", folder / "new", "--keep", seal[2])
                self.assertIn("\n" + seal[1], (folder / "new/public.yaml").read_text())
                self.starts()

    def test_a_token_that_makes_unwrapped_keys_extractable_itself(self):
        self.make("like-nshield", "unwrap-extractable")
        self.assertIn("\nprofile: 1\n", self.serves())

    def test_ed25519_from_the_mechanism_for_other_curves(self):
        self.make("like-nshield", "azure-ed25519")
        self.assertNotIn("log_module", self.serves())

    def test_a_module_that_misreports_new_keys_until_it_is_reloaded(self):
        self.make("like-yubihsm", "late-attributes")
        self.serves()
        self.says(0, "another mirror key", "mirror", "--out", self.token.dir / "mirror")

    def test_a_token_that_derives_only_in_read_write_sessions(self):
        self.make("like-nshield", "write-objects")
        self.serves()

    def test_probe_and_init_fail_if_the_session_of_run_would(self):
        token = self.make("like-nshield")
        self.configure(token.configuration())
        token.begin("useless-read-sessions")
        self.assertIn(wording.NO_PROFILE_WORKS, token.probe().err)
        self.says(4, "CKR_FUNCTION_FAILED", "init", "--existing")

    def test_softhsm_keeps_shares_in_the_token_with_every_tag_profile(self):
        for tag_profile in (2, 3):
            self.make("softhsm")
            self.assertIn(f"\nprofile: 1\ntag_profile: {tag_profile}\n", self.serves(tag_profile))

    def test_every_return_code_of_the_header_has_a_name(self):
        header = pathlib.Path("/usr/include/p11-kit-1/p11-kit/pkcs11.h").read_text()
        codes = set(re.findall(r"#define\s+(CKR_\w+)", header)) - {"CKR_VENDOR_DEFINED"}
        self.assertIn("CKR_CURVE_NOT_SUPPORTED", codes)
        program = TOKEND.read_bytes()
        self.assertEqual([code for code in sorted(codes) if code.encode() + b"\0" not in program], [])


class Replacing(Case):
    def public_keys(self):
        return sorted(self.token.vendor_tool("--list-objects", "--type", "pubkey").split("Public Key Object"))

    def test_a_key_is_destroyed_only_after_its_successor_has_signed(self):
        token = self.make("like-nshield")
        self.serves()
        for key, quirk in (("mirror", "no-ed25519"), ("mirror", "useless-new-keys"), ("identity", "useless-new-keys")):
            with self.subTest(key=key, quirk=quirk):
                before, out = self.public_keys(), token.dir / f"{key}-{quirk}"
                token.begin(quirk)
                done = execute([TOKEND, key, "--config", self.config, "--out", out], token.env)
                token.end(quirk)
                self.assertIn(wording.OLD_KEY_KEPT, done.err)
                self.assertEqual(self.public_keys(), before)
                self.starts()
                self.says(0, f"another {key} key", key, "--out", out)
                self.assertEqual([re.search(r"label: +(\w+)", one)[1] for one in set(self.public_keys()) ^ set(before)], [key, key])

    def test_repeating_an_interrupted_replacement_leaves_one_key(self):
        token = self.make("like-nshield")
        self.serves()
        token.vendor_tool("--keypairgen", "--key-type", "EC:edwards25519", "--label", "mirror", "--id", "06f0")
        self.says(2, "more than one private key", "run")
        self.says(0, "another mirror key", "mirror", "--out", token.dir / "mirror")
        self.starts()

    def without(self, lines, *keys):
        return re.sub(rf"(?m)^({'|'.join(keys)}):.*\n", "", lines)

    def test_softhsm_without_softhsm_conf(self):
        for kind, key in (("nss", "mirror"), ("softhsm", "identity")):
            with self.subTest(kind):
                token = self.make(kind)
                self.configure(self.without(self.serves(), "softhsm_conf"))
                self.says(0, f"another {key} key", key, "--out", token.dir / key)
                self.says(0, "n1=", "consent", "--show")

    def test_a_token_that_is_not_where_softhsm_conf_says(self):
        """Only the wrapped SoftHSM has the token. The operator has kept the example's line."""
        token = self.make("like-nshield")
        (token.dir / "empty").mkdir()
        (token.dir / "unused.conf").write_text(f"directories.tokendir = {token.dir}/empty\n")
        token.begin("own-directory")
        self.configure(self.without(self.serves(), "softhsm_conf") + "softhsm_conf: unused.conf\n")
        for key in ("identity", "mirror"):
            self.says(0, f"another {key} key", key, "--out", token.dir / key)
        self.says(0, "", "rotate", "--out", token.dir / "both")
        self.says(0, wording.PIN_CHANGED, "pin")
        self.starts()

    def test_the_old_key_stays_if_the_node_would_not_start_with_the_new_one(self):
        token = self.make("like-nshield")
        self.configure(self.without(self.serves(), "softhsm_conf"))
        before = self.public_keys()
        token.begin("no-derive")
        for key in ("mirror", "identity"):
            done = execute([TOKEND, key, "--config", self.config, "--out", token.dir / key], token.env)
            self.assertEqual((done.code, self.public_keys()), (2, before))
            self.assertIn(wording.OLD_KEY_KEPT, done.err)

    def test_the_old_pin_stays_if_the_new_one_does_not_work(self):
        self.make("like-nshield", "forgets-pin")
        self.serves()
        self.says(4, "keeps the old PIN", "pin")
        self.starts()


class Report(Case):
    def says_everywhere(self, code, cause):
        """In the text and in JSON, with and without --report."""
        for options in ((), ("--json",), ("--report",), ("--report", "--json")):
            with self.subTest(options=options):
                done = self.token.probe(*options)
                self.assertEqual(done.code, code, done.err)
                self.assertRegex(done.out, cause)
                self.assertIn("model SoftHSM", done.out)
                self.assertNotIn("supports every attribute", done.out)
                if "--report" in options:
                    self.assertNotRegex(done.out, f"{LABEL.split()[0]}|/")
        self.assertNotIn("Object", self.token.vendor_tool("--list-objects"), "probe left keys behind")

    def test_the_refused_attribute_is_named(self):
        """The first attempts fail for another reason, which is the encoding of points."""
        token = self.make("like-nshield", "der-points", "unwrap-no-verify")
        self.says_everywhere(0, r"C_UnwrapKey: CKR_ATTRIBUTE_TYPE_INVALID .*\bCKA_VERIFY\b")
        token.begin("unwrap-no-sign")
        self.assertRegex(token.probe().out, "C_UnwrapKey: .*CKA_(SIGN|VERIFY)")

    def test_the_model_is_printed_if_no_key_can_be_generated(self):
        self.make("like-nshield", "no-sensitive")
        self.token.options.append("--stored-keys")
        self.says_everywhere(4, "C_GenerateKeyPair: CKR_TEMPLATE_INCONSISTENT .*CKA_SENSITIVE")

    def test_the_model_is_printed_without_a_login(self):
        token = self.make("like-nshield")
        token.write_pin("pin", "a wrong one")
        self.says_everywhere(2, "CKR_PIN_INCORRECT")
        self.assertIn("model SoftHSM", execute([TOKEND, "probe", token.module], token.env).out)

    def test_a_report_names_the_model_and_nothing_of_this_installation(self):
        self.make("like-nshield")
        token, usual = self.token, json.loads(self.token.probe("--json").out)
        self.assertLessEqual({"tokens", "profiles", "ed25519", "lacks", "not_enforced", "configuration"}, set(usual))
        slot = token.tool("pkcs11-tool", "--module", token.module, "--list-slots")
        maker, model, firmware, serial = (re.search(rf"{key} *: (.*)", slot)[1]
                                          for key in ("token manufacturer", "token model", "firmware version", "serial num"))
        private = (serial, LABEL.split()[0], PIN, token.dir.name)
        self.assertEqual([word for word in private if word not in json.dumps(usual)], [PIN])

        as_text, as_json = token.probe("--report"), token.probe("--report", "--json")
        for done in (as_text, as_json):
            self.assertEqual(done.code, 0, done.err)
            self.assertEqual([word for word in (*private, "/") if word in done.out + done.err], [])
            self.assertIn(f"maker {maker}, model {model}, firmware {firmware}", done.out)
            self.assertIn(execute([TOKEND, "--version"]).out.split()[1], done.out)
            self.assertIn("CKR_", done.out)
        self.assertEqual([one["works"] for one in json.loads(as_json.out)["profiles"]], [one["works"] for one in usual["profiles"]])

        listing = execute([TOKEND, "probe", token.module, "--report"], token.env)
        self.assertEqual((listing.code, listing.out), (2, ""))


if __name__ == "__main__":
    unittest.main()
