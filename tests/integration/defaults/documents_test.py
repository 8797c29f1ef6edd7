#!/usr/bin/python3
# documents_test: a command that works on files signs nothing that loses a rule, or that the nodes would ignore.
import os
import pathlib
import re
import tempfile
import unittest

import world


class Documents(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.home = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="enf-documents-")))
        cls.enfilade("dev", "start", "demo")
        cls.addClassCleanup(cls.enfilade, "dev", "stop", "demo")

    @classmethod
    def enfilade(cls, *words, code=0, stdin=None):
        env = {"PATH": f"{world.BIN}:{os.environ['PATH']}", "HOME": str(cls.home), "ENFILADE_CONFIG": str(cls.home / "demo/client.yaml")}
        done = world.execute(["enfilade", *words], env, cwd=cls.home, stdin=stdin)
        assert done.code == code, done
        return done

    def sign_draft(self, name, key, edit, code):
        """A comment in the first line makes the text a draft."""
        text = (self.home / f"demo/net/config/{name}.note").read_text().partition("\n\n")[0] + "\n"
        (self.home / "draft.yaml").write_text("# My draft\n" + edit(text))
        signed = self.home / "signed.note"
        signed.unlink(missing_ok=True)
        self.enfilade("document", "sign", "--offline", "--key", f"demo/net/keys/{key}.pem", "--name", "signer", "draft.yaml", signed, code=code)
        self.assertEqual(signed.exists(), code == 0)

    def test_a_draft_loses_no_signed_comment(self):
        def plain(text):
            return re.sub(r"(?m)^#.*\n", "", text)

        self.sign_draft("root", "root-a", plain, 0)
        for line in ("# accept-sshsig: level 9", f"# hardware-key: {'ab' * 32} fido2"):
            self.sign_draft("root", "root-a", lambda text, line=line: f"{plain(text)}{line}\n", 2)

        self.sign_draft("policy-default", "policy", plain, 0)
        self.sign_draft("policy-default", "policy", lambda text: re.sub(r"(?m)^expires: \S+", r"\g<0> # end date", plain(text)), 2)
        self.sign_draft("policy-default", "policy", lambda text: plain(text) + "# Policy default serves the names shop/*\n", 2)

    def test_an_older_version_is_withdrawn_or_the_command_fails(self):
        self.enfilade("document", "status", "--network", "demo/net", "--withdraw-older", code=2)

    def test_a_revocation_takes_effect_or_fails(self):
        self.enfilade("secret", "put", "db", stdin=b"open sesame")
        for _ in range(3):
            self.enfilade("document", "status", "--config", "demo/signer/client.yaml")

        refused = self.enfilade("document", "status", "--network", "demo/net", "--revoke-device", "device-1", code=2)
        self.assertEqual(self.enfilade("secret", "get", "db").out, "open sesame")
        self.enfilade(*re.search(r"`enfilade (.*?)`", refused.err)[1].split(), "--revoke-device", "device-1")
        self.enfilade("secret", "get", "db", code=3)

    def test_a_renewal_takes_effect_or_fails(self):
        for _ in range(3):
            self.enfilade("document", "status", "--config", "demo/signer/client.yaml")

        refused = self.enfilade("renew", "--network", "demo/net", code=2)
        self.enfilade(*re.search(r"`enfilade (.*?)`", refused.err)[1].split())


if __name__ == "__main__":
    unittest.main(verbosity=2)
