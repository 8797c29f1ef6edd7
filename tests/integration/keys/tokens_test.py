#!/usr/bin/python3
# tokens_test: tests `enfilade-tokend key` with tokens of each profile. The command tries a whole release before it prints a key.
import pathlib
import re
import tempfile
import unittest

import pkcs11_tokens
from world import BIN, execute
from enfilade_ref import note
from enfilade_ref.th import th

OWNER = note.seed_key(bytes(32), "keys.example/owner/dba")[1]
ID = bytes(range(16))


class Ceremony(unittest.TestCase):
    def node(self, kind, profile):
        folder = tempfile.TemporaryDirectory(prefix="enf-ceremony-")
        self.addCleanup(folder.cleanup)
        self.token = pkcs11_tokens.Token(kind, pathlib.Path(folder.name))
        self.config = self.token.dir / "tokend.yaml"
        lines = re.sub(r"(?m)^profile: \d", f"profile: {profile}", self.token.configuration(2 if kind == "like-luna" else 1))
        self.config.write_text(f"enfilade: tokend/v1\nnetwork: keys.example\nnode: n1\nidentity: identity.pem\nsocket: token.sock\n{lines}")
        done = execute([BIN / "enfilade-tokend", "init", "--existing", "--config", self.config], self.token.env)
        self.assertEqual(done.code, 0, done.err)

    def key(self, use, *more, owner=note.vkey_text(OWNER), policy="keys", envelope=ID.hex(), stdin=b""):
        return execute([BIN / "enfilade-tokend", "key", "--config", self.config, "--use", use, "--owner", owner, "--policy", policy,
                        "--id", envelope, *more], self.token.env, stdin=stdin)

    def makes(self, use):
        done = self.key(use)
        self.assertEqual(done.code, 0, done.err)
        self.assertIn("has made", done.err)
        return done.out

    def kept(self):
        """{CKA_ID: what another program says of that private key}"""
        listed = self.token.vendor_tool("--list-objects", "--type", "privkey").split("Private Key Object")
        return {re.search(r"ID: +(\w+)", text)[1]: text for text in listed if "enf-kept-" in text}

    def test_a_key_has_one_use_never_leaves_and_is_made_once(self):
        self.node("softhsm", 1)
        public = {use: self.makes(use) for use in ("sign", "decrypt")}
        again = self.key("sign")
        self.assertEqual(again.out, public["sign"])
        self.assertIn("already has", again.err)
        kept = self.kept()
        for use, usage in (("sign", "sign"), ("decrypt", "derive")):
            text = kept.pop(th("key", "keys.example", OWNER.public, "keys", ID, use).hex())
            self.assertRegex(text, rf"Usage: +{usage}\n")
            self.assertIn("never extractable", text)
        self.assertEqual(kept, {})
        self.assertIn("has removed", self.key("sign", "--remove").err)
        self.assertIn("does not have", self.key("sign", "--remove").err)
        self.assertEqual(self.key("decrypt").out, public["decrypt"])
        self.assertNotEqual(self.makes("sign"), public["sign"])

        for done, words in ((self.key("encrypt"), "--use"), (self.key("sign", owner="dba"), "--owner"),
                            (self.key("sign", policy="config/policy.note"), "not its file"), (self.key("sign", envelope="00"), "--id")):
            self.assertEqual((done.code, done.out), (2, ""))
            self.assertIn(words, done.err)

        self.token.vendor_tool("--keypairgen", "--key-type", "EC:prime256v1", "--label", "enf-kept-mine", "--id", "77")
        self.assertIn("did not create", self.key("sign").err)

    def imports(self, use, options="-algorithm ec -pkeyopt group:P-256"):
        return self.key(use, "--import", stdin=execute(["openssl", "genpkey", *options.split()], self.token.env).out.encode())

    def test_an_imported_key_cannot_leave_and_no_other_key_gets_its_waiver(self):
        for kind, profile in (("nss", 2), ("softhsm", 1)):
            self.node(kind, profile)
            for use in ("decrypt", "sign"):
                self.assertIn("has imported", self.imports(use).err)
        self.assertEqual({re.search(r"Access: +(.*)", text)[1] for text in self.kept().values()}, {"sensitive"})
        self.assertIn("has another key", self.imports("sign").err)
        self.assertIn("has removed", self.key("sign", "--remove").err)
        self.assertEqual(len(self.kept()), 1)

        for options, words in (("-algorithm ed448", "type must be"), ("-algorithm ed25519 -aes256 -pass pass:word", "encrypted"), ("", "empty")):
            self.assertIn(words, self.imports("sign", options).err)

        file = self.token.dir / "planted.pem"
        execute(["openssl", "genpkey", "-algorithm", "ec", "-pkeyopt", "group:P-256", "-out", file], self.token.env)
        self.assertIn("several private keys", self.key("sign", "--import", stdin=2 * file.read_bytes()).err)
        execute(["openssl", "pkey", "-in", file, "-pubout", "-out", file.with_suffix(".pub")], self.token.env)
        for path, half in ((file, "privkey"), (file.with_suffix(".pub"), "pubkey")):
            self.token.vendor_tool("--write-object", path, "--type", half, "--label", "enf-kept-sign-" + "77" * 8, "--id", "77" * 32)
        self.assertIn("NEVER_EXTRACTABLE", self.key("decrypt").err)

    def test_a_refused_import_is_named_and_leaves_nothing(self):
        self.node("like-nshield", 1)
        self.token.begin("no-private-import")
        refusal = self.imports("sign").err
        self.assertIn("refuses to import", refusal)
        self.assertNotRegex(refusal, "FIPS|policy")
        self.assertNotIn("enf-kept-", self.token.vendor_tool("--list-objects"))

    def test_attributes_that_an_import_had_to_omit_are_still_checked(self):
        """SoftHSM's default is a key that may also decrypt and unwrap."""
        self.node("like-nshield", 1)
        self.token.begin("import-no-unwrap")
        refusal = self.imports("sign").err
        self.assertIn("is TRUE and must be FALSE", refusal)
        self.assertNotIn("accept", refusal)
        self.assertNotIn("enf-kept-", self.token.vendor_tool("--list-objects"))

    def rules(self):
        """The templates that the token's rules name for the key to sign with."""
        key_id, kept = th("key", "keys.example", OWNER.public, "keys", ID, "sign"), self.kept()
        return {name for name in ("routine", "guarded") if th("key-weakest", key_id, name).hex() in kept}

    def test_a_weakest_template_changes_only_on_request(self):
        for kind, profile in (("softhsm", 1), ("like-luna", 2), ("like-yubihsm", 4)):
            with self.subTest(kind):
                self.node(kind, profile)
                self.assertIn("does not have this key", self.key("sign", "--weakest", "guarded", "--change").err)
                public = self.makes("sign")
                for options, code, rules in (("--weakest guarded", 0, {"guarded"}), ("--weakest guarded", 0, {"guarded"}),
                                             ("", 0, {"guarded"}), ("--weakest routine", 2, {"guarded"}), ("--change", 2, {"guarded"}),
                                             ("--weakest routine --change", 0, {"routine"}), ("--unprotect", 0, set()),
                                             ("--weakest guarded", 0, {"guarded"})):
                    done = self.key("sign", *options.split())
                    self.assertEqual((done.code, done.out, self.rules()), (code, "" if code else public, rules), done.err)
                self.assertIn("has removed", self.key("sign", "--remove").err)
                self.assertEqual(self.kept(), {})

    def test_the_other_profiles(self):
        for kind, profile in (("nss", 2), ("nss", 3), ("like-yubihsm", 4)):
            with self.subTest(profile=profile):
                self.node(kind, profile)
                self.assertNotEqual(self.makes("sign"), self.makes("decrypt"))

    def test_other_types_where_the_token_has_them(self):
        for kind, profile, types in (("softhsm", 1, ("ed25519",)), ("nss", 2, ("p384", "rsa2048")), ("like-luna", 2, ("ed25519",))):
            self.node(kind, profile)
            for key_type in types:
                with self.subTest(kind=kind, type=key_type):
                    done = self.key("sign", "--type", key_type)
                    self.assertIn("has made", done.err)
                    self.assertEqual(self.key("sign").out, done.out)
                    self.assertIn("has removed", self.key("sign", "--remove").err)
                    self.assertIn("does not have", self.key("sign", "--remove").err)

    def test_a_missing_type_is_named_and_a_faulty_signature_is_discarded(self):
        self.node("like-nshield", 1)
        self.token.begin("faulty-signatures")
        for key_type in ("rsa2048", "ed25519"):
            self.assertIn("was discarded", self.key("sign", "--type", key_type).err)
        self.token.begin("no-ed25519")
        done = self.key("sign", "--type", "ed25519")
        self.assertEqual((done.code, done.out, self.kept()), (2, "", {}), done.err)
        self.assertIn("cannot generate a key of type ed25519", done.err)

    def test_a_token_without_plain_ecdh_signs_and_cannot_decrypt(self):
        self.node("like-luna", 2)
        self.makes("sign")
        done = self.key("decrypt")
        self.assertEqual((done.code, done.out), (2, ""), done.err)
        self.assertIn("this token cannot decrypt", done.err)
        self.assertEqual(len(self.kept()), 1)


if __name__ == "__main__":
    unittest.main()
