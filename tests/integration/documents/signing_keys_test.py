# signing_keys_test: role holders and owners sign with encrypted files, SSH keys, ssh-agent and PKCS#11 tokens.
"""The keys that `network init` generated are converted by OpenSSL, ssh-keygen and softhsm2-util, each into a directory of its holder, and the
plain files are deleted. The agent is OpenSSH's and the token is SoftHSM."""
import os
import re
import shutil
import subprocess
import unittest

from cryptography.hazmat.primitives import serialization

import testnet
import wording
from terminal import Terminal
from world import BIN, execute, until

SOFTHSM = "/usr/lib/softhsm/libsofthsm2.so"
PASSPHRASE, PIN = "correct horse, é", "481516"


def write_private(path, data):
    path.touch(0o600)
    path.write_bytes(data if isinstance(data, bytes) else data.encode())
    return path


class SigningKeys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = testnet.Network("signing-keys")
        cls.addClassCleanup(w.close)
        w.localnet("start")
        cls.plain = {role: w.key_file(role).read_bytes() for role in ("root-a", "root-b", "roster", "inventory", "policy", "status", "owner-dba")}
        (w.dir / "tokens").mkdir()
        (w.dir / "softhsm.conf").write_text(f"directories.tokendir = {w.dir / 'tokens'}\n")
        w.env |= {"SOFTHSM2_CONF": str(w.dir / "softhsm.conf"), "SSH_AUTH_SOCK": str(w.dir / "agent")}
        agent = subprocess.Popen(["ssh-agent", "-D", "-a", w.dir / "agent"], stdout=subprocess.DEVNULL)
        cls.addClassCleanup(agent.wait)
        cls.addClassCleanup(agent.terminate)
        until((w.dir / "agent").exists, 10, "ssh-agent listens")
        cls.pin = write_private(w.dir / "pin", PIN + "\n")
        cls.keys = {"root-a": cls.to_encrypted("root-a"), "root-b": cls.to_token("root-b", "card", "01"), "inventory": cls.to_ssh("inventory"),
                    "policy": cls.to_ssh("policy", PASSPHRASE), "owner-dba": cls.to_agent("owner-dba"),
                    "status": cls.to_token("status", "hsm", "01") + f"&pin-source=file:{cls.pin}",
                    "roster": cls.to_token("roster", "hsm", "02") + f"&pin-source={cls.pin}"}
        shutil.rmtree(w.net / "keys")
        w.moved_keys = cls.keys

    # ---- converting the keys

    @classmethod
    def tool(cls, *arguments):
        done = execute(arguments, cls.w.env)
        assert done.code == 0, f"{arguments[0]}: {done.out}{done.err}"
        return done.out

    @classmethod
    def home(cls, role):
        (cls.w.dir / role).mkdir(exist_ok=True)
        return cls.w.dir / role

    @classmethod
    def to_encrypted(cls, role):
        path, passphrase = cls.home(role) / "key.pem", write_private(cls.home(role) / "passphrase", PASSPHRASE)
        cls.tool("openssl", "pkey", "-in", cls.w.key_file(role), "-aes256", "-passout", f"file:{passphrase}", "-out", path)
        return path

    @classmethod
    def to_ssh(cls, role, passphrase=""):
        key = serialization.load_pem_private_key(cls.plain[role], None)
        text = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.OpenSSH, serialization.NoEncryption())
        path = write_private(cls.home(role) / "id_ed25519", text)
        path.with_suffix(".pub").write_text(cls.tool("ssh-keygen", "-y", "-f", path))
        cls.tool("ssh-keygen", "-q", "-p", "-a", "1", "-P", "", "-N", passphrase, "-f", path)
        return path

    @classmethod
    def to_agent(cls, role):
        path = cls.to_ssh(role)
        cls.tool("ssh-add", "-q", path)
        path.unlink()
        return path.with_suffix(".pub")

    @classmethod
    def to_token(cls, role, token, id_):
        if id_ == "01":
            cls.tool("softhsm2-util", "--init-token", "--free", "--label", token, "--pin", PIN, "--so-pin", PIN)
        cls.tool("softhsm2-util", "--import", cls.w.key_file(role), "--token", token, "--label", role, "--id", id_, "--pin", PIN)
        return f"pkcs11:token={token};object={role}?module-path={SOFTHSM}"

    # ---- running commands

    def at_terminal(self, *arguments, answers=(), code=0):
        """Types each answer after its prompt. Returns what the terminal showed."""
        terminal = Terminal([BIN / "enfilade", *arguments], self.w.env)
        self.addCleanup(terminal.close)
        for prompt, answer in answers:
            terminal.shows(prompt)
            terminal.types(answer + "\n")
        self.assertEqual(terminal.ends(), code, terminal.seen)
        self.assertNotIn(PASSPHRASE, terminal.seen)
        self.assertNotIn(PIN, terminal.seen)
        return terminal.seen

    def refusal(self, key, code=2):
        """Runs `document vkey` without a terminal, and returns its message."""
        done = execute(["setsid", "--wait", BIN / "enfilade", "document", "vkey", "--name", "x", "--key", key], self.w.env, stdin=b"")
        self.assertEqual((done.code, done.out), (code, ""), done.err)
        return done.err

    def vkey(self, key):
        return self.w.run("document", "vkey", "--name", "x", "--key", key).out

    def operator_config(self):
        path = self.w.config("operator")
        text = re.sub(r"(?m)^documents: .*", f"documents: {self.w.served}", self.w.config().read_text())
        path.write_text(re.sub(r"(?m)^state: .*\n", "", text))
        return path

    def status_options(self):
        return "document", "status", "--config", self.operator_config(), *self.w.key_options("status"), "--out", self.w.served / "status.note"

    def prompts(self, role):
        return {"root-a": [(f"Passphrase for {re.escape(str(self.keys['root-a']))}: ", PASSPHRASE)],
                "root-b": [(f"{wording.PIN_PROMPT} card: ", PIN)],
                "policy": [("Enter passphrase.*: ", PASSPHRASE)]}.get(role, [])

    # ---- tests

    def test_every_kind_of_key_makes_the_signature_of_the_plain_key(self):
        """Ed25519 is deterministic, so the notes must be equal."""
        text = self.w.dir / "policy.text"
        text.write_text(self.w.policy_text(self.w.rules, version=2))
        for role, key in self.keys.items():
            with self.subTest(role):
                out, plain = self.home(role) / "signed.note", write_private(self.w.dir / "plain.pem", self.plain[role])
                self.at_terminal("document", "sign", "--key", key, "--name", role, text, out, answers=self.prompts(role))
                self.assertEqual(out.read_text(), testnet.signer(plain, role)(out.read_text().split("\n\n—")[0] + "\n"))
                plain.unlink()

    def test_an_owner_seals_and_reseals_through_the_agent(self):
        value = os.urandom(50_000).hex()  # much longer than an approval, which is the other text that the agent signs
        self.w.seal(secret=value, generation=2)
        until(lambda: self.w.enfilade("open", "unlock").out == value, 30, "the workload gets the new value")
        out = self.home("owner-dba") / "resealed"
        self.w.run("reseal", "--owner-key", self.w.owner_key, "--out", out, "--all", self.w.served, config="client")
        envelope, = out.glob("*.note")
        self.assertIn("generation: 3", self.w.run("document", "show", envelope).out)
        self.w.run("document", "verify", envelope, "--config", self.operator_config())

    def test_a_secret_that_is_too_long_for_the_agent_needs_a_payload_file(self):
        value, out = os.urandom(250 * 1024), self.home("owner-dba") / "large.note"
        self.assertIn("--payload", self.w.seal(secret=value, generation=9, out=out, code=2).err)
        self.assertFalse(out.exists())
        self.w.seal("--payload", self.home("owner-dba"), secret=value, generation=9, out=out)
        self.w.run("document", "verify", out, "--config", self.operator_config())

    def test_a_status_from_a_token_halts_the_network_and_two_root_holders_lift_the_halt(self):
        self.w.run(*self.status_options(), "--halt-network")
        until(lambda: self.w.enfilade("open", "unlock").code == 3, 30, "the halt takes effect")
        self.at_terminal(*self.status_options(), "--lift-halts", "--root-key", self.keys["root-a"], "--root-key", self.keys["root-b"],
                         answers=self.prompts("root-a") + self.prompts("root-b"))
        until(lambda: self.w.enfilade("open", "unlock").code == 0, 30, "the halt is lifted")

    def test_renew_uses_a_directory_with_two_keys_of_one_token_and_two_ssh_keys(self):
        keys, served = self.home("renewal"), self.w.dir / "served-later"
        shutil.copytree(self.w.served, served)
        config = self.w.config("later")
        config.write_text(self.operator_config().read_text().replace(str(self.w.served), str(served)))
        for role in ("status", "roster"):
            write_private(keys / f"{role}.uri", self.keys[role] + "\n")
        for role in ("inventory", "owner-dba"):
            (keys / f"{role}.ssh").symlink_to(self.keys[role])

        def version(name):
            return int(re.search(r"\nversion: (\d+)\n", (served / f"{name}.note").read_text())[1])
        before = {name: version(name) for name in ("status", "roster", "inventory")}
        self.w.set_clock(wrong_s=20 * testnet.DAY)
        done = execute([BIN / "enfilade", "renew", "--config", config, "--keys", keys], self.w.env | self.w.shifted)
        self.assertEqual(done.code, 0, done.out + done.err)
        self.assertEqual({name: version(name) - 1 for name in before}, before, done.out + done.err)

    def test_a_new_encrypted_key_is_standard_pkcs8(self):
        path, passphrase = self.home("new") / "key.pem", write_private(self.home("new") / "passphrase", PASSPHRASE)
        command = "document", "key", "--encrypt", "--name", "x", path
        self.assertIn("differ", self.at_terminal(*command, answers=[(wording.PASSPHRASE_PROMPT, PASSPHRASE), ("Repeat", "another")], code=2))
        self.assertIn("no passphrase", self.at_terminal(*command, answers=[(wording.PASSPHRASE_PROMPT, "")], code=2))
        self.assertFalse(path.exists())
        shown = self.at_terminal(*command, answers=[(wording.PASSPHRASE_PROMPT, PASSPHRASE), ("Repeat", PASSPHRASE)])
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)
        self.assertRegex(self.tool("openssl", "asn1parse", "-in", path), f"(?s)PBKDF2.*:0{600_000:X}.*hmacWithSHA256.*aes-256-cbc")
        plain = self.tool("openssl", "pkey", "-in", path, "-passin", f"file:{passphrase}")
        self.assertIn(self.vkey(write_private(self.home("new") / "plain.pem", plain)), shown)

    def test_an_encrypted_key_in_der_opens_too(self):
        home = self.home("root-a")
        self.tool("openssl", "pkcs8", "-topk8", "-in", self.keys["root-a"], "-passin", f"file:{home / 'passphrase'}", "-passout", f"pass:{PIN}",
                  "-outform", "DER", "-out", home / "key.der")
        shown = self.at_terminal("document", "vkey", "--name", "x", "--key", home / "key.der", answers=[("Passphrase", PIN)])
        self.assertIn(self.vkey(write_private(home / "plain.pem", self.plain["root-a"])), shown)

    def test_a_wrong_or_missing_passphrase_or_pin_is_named(self):
        for role, wrong, missing in (("root-a", "the passphrase is wrong", "type its passphrase on a terminal"),
                                     ("root-b", wording.WRONG_PIN, "name a file with pin-source=FILE")):
            answers = [(self.prompts(role)[0][0], "000000")]
            self.assertIn(wrong, self.at_terminal("document", "vkey", "--name", "x", "--key", self.keys[role], answers=answers, code=2))
            self.assertIn(missing, self.refusal(self.keys[role]))

    def test_a_uri_selects_exactly_one_key(self):
        query, expected = f"?module-path={SOFTHSM}&pin-source=file://{self.pin}", self.vkey(self.keys["roster"])
        serial = re.search(r"Serial number: +(\w+)\n(?:.*\n){2} +Label: +hsm ", self.tool("softhsm2-util", "--show-slots"))[1]
        self.assertEqual(self.vkey(f"pkcs11:model=SoftHSM%20v2;serial={serial};id=%02;type=private{query}"), expected)
        self.assertNotEqual(self.vkey(f"pkcs11:token=hsm;id=%01{query}"), expected)
        for path, message in (("object=roster", "2 tokens match"), ("token=hsm;serial=0", "0 tokens match"), ("token=hsm", "more than one"),
                              ("token=hsm;object=roster;id=%01", "has no private"), ("token=hsm;objetc=roster", "unknown attribute"),
                              ("token=hsm;object=roster;slot-id=1", "unknown attribute"), ("token=hsm;object=%zz", "malformed"),
                              ("token=" + "x" * 33, "too long"), ("token=hsm;object=" + "x" * 300, "too long")):
            with self.subTest(path):
                self.assertIn(message, self.refusal(f"pkcs11:{path}{query}"))
        self.assertIn("add ?module-path=", self.refusal("pkcs11:token=hsm;object=roster"))
        self.assertIn(wording.NO_PKCS11_LIBRARY, self.refusal(f"pkcs11:token=hsm?module-path={self.pin}"))

    def test_a_pin_in_a_uri_is_refused_and_not_repeated(self):
        for uri in (f"pkcs11:token=card?module-path={SOFTHSM}&pin-value={PIN}", f"pkcs11:token=card;pin-value={PIN}?module-path={SOFTHSM}"):
            message = self.refusal(uri)
            self.assertIn("must not contain pin-value", message)
            self.assertNotIn(PIN, message)

    def test_a_uri_file_may_come_from_any_editor_but_must_be_private(self):
        uri, path = self.keys["roster"], self.home("roster") / "key.uri"
        for data in (uri.encode(), f"\n {uri} \r\n\r\n".encode("utf-8-sig")):
            self.assertEqual(self.vkey(write_private(path, data)), self.vkey(uri))
        self.assertIn("on one line", self.refusal(write_private(path, f"{uri}\n{uri}\n")))
        write_private(path, uri).chmod(0o620)
        self.assertIn("chmod", self.refusal(path))
        if os.geteuid() == 0:
            path.chmod(0o600)
            os.chown(path, 1, 1)
            self.assertIn("belongs to uid 1", self.refusal(path))


if __name__ == "__main__":
    unittest.main()
