#!/usr/bin/python3
# commands_test: `enfilade recover`, with an owner, a requester and three holders who share no directory.
"""Rita's key is in a plain file, Sam's has a passphrase, and Tom's is in SoftHSM. The network is stopped before anything is recovered."""
import base64
import json
import os
import re
import shutil
import unittest

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import load_pem_private_key

import pkcs11_tokens
import wording
from enfilade_ref import documents, note as notes, recovery, walk, wrap
from founded import OWNER, Founded
from terminal import Terminal
from world import BIN

PASSPHRASE = "correct horse"
VALUES = {"shop/db": b"open sesame", "shop/db/replica": b"\0\xff\n", "shop/old": b"from before", "shop/large": os.urandom(1200000)}


class Recovery(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = Founded("recovery", nodes=2, tpm=False)
        cls.addClassCleanup(w.close)
        token = pkcs11_tokens.Token("softhsm", w.home("tom") / "token")
        cls.softhsm = str(token.conf)
        cls.keys = {"rita": "key.pem", "sam": str(w.home("sam") / "key.pem"),
                    "tom": f"pkcs11:object=recovery?module-path={token.module}&pin-source=file:{token.dir}/pin"}
        cls.lines = [cls.holder("rita", "key", "rita", "--new", "--no-passphrase").out, cls.new_encrypted_key(),
                     cls.holder("tom", "key", "tom", "--new").out]
        for name in ("shop/old", "shop/never"):
            w.on(OWNER, "secret", "put", name, stdin=VALUES["shop/old"])
        cls.states = [cls.listed()]
        cls.draft = w.home("c1") / "policies/frank.yaml"
        cls.plain = cls.draft.read_text()
        cls.draft.write_text(cls.plain + "recovery:\n  need: 2\n  keys:\n" + "".join(cls.lines))
        cls.plan = w.plan("c1").out
        w.sign("grace", OWNER)
        w.settle()
        cls.states.append(cls.listed())
        cls.table = w.on(OWNER, "secret", "list").out
        w.on(OWNER, "recover", "export", "before")
        cls.lint = json.loads(w.on(OWNER, "policy", "lint", cls.signed_policy(), "--documents", "before", "--json").out)["remarks"]
        cls.resealed = cls.reseal("shop/old")
        for name in ("shop/db", "shop/db/replica", "shop/large"):
            w.on(OWNER, "secret", "put", name, stdin=VALUES[name])
        cls.states.append(cls.listed())
        cls.unsigned = cls.seal_without_consent()
        cls.opened = w.on("web-1", "secret", "get", "shop/db").out
        cls.exported = w.on("carol", "recover", "export", "copies").out
        cls.copies = w.home("carol") / "copies"
        payload = next(cls.copies.glob("*.payload"))
        payload.write_bytes(payload.read_bytes()[:-1])  # as after an interruption
        w.on("carol", "recover", "export", "copies")
        for host in w.hosts:
            w.kill(host)

    @classmethod
    def holder(cls, who, *arguments, **how):
        usual, cls.w.env = cls.w.env, cls.w.env | {"SOFTHSM2_CONF": cls.softhsm}
        try:
            return cls.w.on(who, "recover", *arguments, "--key", cls.keys[who], **how)
        finally:
            cls.w.env = usual

    @classmethod
    def terminal(cls, *arguments):
        terminal = Terminal([BIN / "enfilade", "recover", *arguments, "--key", cls.keys["sam"]], cls.w.env_of("sam"))
        cls.addClassCleanup(terminal.close)
        return terminal

    @classmethod
    def new_encrypted_key(cls):
        terminal = cls.terminal("key", "sam", "--new")
        for prompt in (f"{wording.PASSPHRASE_PROMPT}.*: ", "Repeat the passphrase.*: "):
            terminal.shows(prompt)
            terminal.types(PASSPHRASE + "\n")
        line = terminal.shows(r"    - \{name: sam, .*\}\n")[0]
        assert terminal.ends() == 0
        return line

    @classmethod
    def listed(cls):
        return {row["name"]: row["recovery"] for row in json.loads(cls.w.on(OWNER, "secret", "list", "--json").out)["secrets"]}

    @classmethod
    def signed_policy(cls):
        return next(path for path in cls.w.home(OWNER).rglob("*.note") if "\nrecovery:" in path.read_text())

    @classmethod
    def owner_key(cls):
        return next(cls.w.home(OWNER).rglob("*.pem"))

    @classmethod
    def note_of(cls, directory, name):
        return next(path for path in directory.glob("*.note") if f"# secret-name: {name}\n" in path.read_text())

    @classmethod
    def reseal(cls, name):
        """Resealing needs the owner's key on a workload."""
        for path in (cls.owner_key(), cls.note_of(cls.w.home(OWNER) / "before", name)):
            shutil.copy(path, cls.w.home("web-1") / f"owner{path.suffix}")
        return cls.w.on("web-1", "reseal", "--owner-key", "owner.pem", "--out", "resealed", "--publish", "owner.note").out

    @classmethod
    def seal_without_consent(cls):
        """The policy role alone signs a version with its own choice of `need`, and the owner is given that file."""
        text = cls.signed_policy().read_text().split("\n\n—")[0] + "\n"
        path = cls.w.home("grace") / "weaker.note"
        path.write_text(re.sub(r"(?m)^version: \d+$", "version: 9", text.replace("recovery:\n  need: 2", "recovery:\n  need: 1")))
        cls.w.on("grace", "document", "sign", path, cls.w.home(OWNER) / "weaker.txt", "--no-publish")
        return cls.w.on(OWNER, "seal", "--policy", "weaker.txt", "--operation", "open", "--stage", "gate:1:n1", "--stage", "vault:1:n2",
                        "--new", "--in", "-", stdin=b"value", code=None)

    # ---- one recovery

    def request(self, *options, source="copies", code=0):
        """Makes a request in a new directory, and returns its description."""
        self.dir = self.w.home("carol") / f"request-{os.urandom(4).hex()}"
        done = self.w.on("carol", "recover", "request", source, "--reason", "A drill", "--out", self.dir, "--json", *options, code=code)
        made = json.loads(done.out)
        self.text, self.fingerprint = (self.dir / "request.txt").read_bytes(), made["fingerprint"]
        return made

    def contribute(self, who, text=None, fingerprint=None, code=0):
        """Returns the file as the requester has received it, or the result if the command fails."""
        (self.w.home(who) / "request.txt").write_bytes(text or self.text)
        out = self.w.home(who) / "contribution.txt"
        out.unlink(missing_ok=True)
        done = self.holder(who, "contribute", "request.txt", "--fingerprint", fingerprint or self.fingerprint, "--out", out, code=code)
        self.assertEqual(out.exists(), code == 0)
        return done if code else self.receive(who, out.read_bytes())

    def receive(self, who, contribution):
        (self.dir / f"{who}.txt").write_bytes(contribution)
        return self.dir / f"{who}.txt"

    def open(self, *files, **how):
        return self.w.on("carol", "recover", "open", self.dir, *files, **how)

    def private(self, who, name="key.pem", passphrase=None):
        return load_pem_private_key((self.w.home(who) / name).read_bytes(), passphrase)

    # ---- before the disaster

    def test_secrets_show_whether_they_can_be_recovered(self):
        self.assertEqual([states["shop/old"] for states in self.states], ["none", "missing", "current"])
        self.assertEqual(self.states[2], dict.fromkeys(VALUES, "current") | {"shop/never": "missing"})
        self.assertRegex(self.table, r"none of their policy's recovery keys, so put or reseal them: shop/never, shop/old\.\n\Z")
        self.assertIn("resealed, version 2", self.resealed)
        self.assertEqual(self.opened.encode(), VALUES["shop/db"])
        self.assertRegex(self.exported, r"^shop/never: .*put or reseal it\n.*: 5\. Recovery keys can open 4 ")

    def test_plan_and_lint_say_what_recovery_bypasses(self):
        self.assertRegex(self.plan, f"any 2 {wording.RECOVERY_KEYS} rita, sam, tom .* no log records it")
        remarks = [(remark["topic"], remark["code"]) for remark in self.lint]
        self.assertIn(("alone", "recovery"), remarks)
        self.assertEqual(remarks.count(("envelopes", "recovery-missing")), 2)

    def test_diff_reports_a_lower_need_and_an_exchanged_key(self):
        old, other = self.signed_policy(), recovery.text(wrap.key_point(ec.generate_private_key(ec.SECP256R1())))
        new = self.w.home(OWNER) / "new.yaml"
        text = old.read_text().split("\n\n—")[0].replace("recovery:\n  need: 2", "recovery:\n  need: 1") + "\n"
        new.write_text(text.replace(re.search(r"key: ([^,}]+)", self.lines[0])[1], other))
        remarks = json.loads(self.w.on("nobody", "policy", "diff", old, new, "--json", code=None).out)["remarks"]
        self.assertEqual(sorted(remark["code"] for remark in remarks if remark["topic"] == "weaker"), ["recovery-key", "recovery-need"])

    def test_a_policy_with_unusable_recovery_keys_is_refused(self):
        text = self.signed_policy().read_text().split("\n\n—")[0] + "\n"
        rita, sam = (re.search(r"key: ([^,}]+)", line)[1] for line in self.lines[:2])
        for old, new, said in (("recovery:\n  need: 2", "recovery:\n  need: 4", "recovery.need"), (sam, rita, "the same as"),
                               ("name: sam", "name: rita", "the same as"), (sam, recovery.text(b"\4" + bytes(64)), "keys[1].key")):
            with self.subTest(new=new):
                (self.w.home("nobody") / "bad.yaml").write_text(text.replace(old, new))
                done = self.w.on("nobody", "policy", "lint", "bad.yaml", code=None)
                self.assertTrue(done.code != 0 and said in done.err, done)

    def test_nothing_is_sealed_to_keys_that_the_owner_has_not_signed(self):
        self.assertEqual(self.unsigned.code, 3, self.unsigned)
        self.assertIn(f"names recovery keys, and {wording.POLICY_NOT_SIGNED} it", self.unsigned.err)

    def test_a_key_is_never_overwritten(self):
        for who, line in (("rita", self.lines[0]), ("tom", self.lines[2])):
            self.holder(who, "key", who, "--new", "--no-passphrase", code=2)
            self.assertEqual(self.holder(who, "key", who).out, line)

    # ---- after it

    def test_all_secrets_at_once(self):
        self.assertEqual([secret["name"] for secret in self.request(code=2)["secrets"]], sorted(VALUES))  # it lacks shop/never
        first, out = self.contribute("rita"), self.dir / "values"
        self.assertIn("ask sam or tom", self.open(first, first, "--out", out, code=4).err)
        self.assertFalse(out.exists())
        second = self.contribute("tom", self.text.replace(b"\n", b"\r\n"))  # as mail may deliver it
        self.assertIn("--payloads", self.open(first, second, "--out", out, code=2).err)
        self.open(first, second, "--out", out, "--payloads", "copies")
        files = [path for path in out.rglob("*") if path.is_file()]
        self.assertEqual({str(path.relative_to(out)).split("@")[0]: path.read_bytes() for path in files}, VALUES)
        self.assertEqual({path.stat().st_mode & 0o777 for path in files}, {0o600})

    def test_a_damaged_large_value_leaves_no_file(self):
        self.request("--secret", "shop/large")
        payload = next(self.copies.glob("*.payload"))
        (self.dir / payload.name).write_bytes(payload.read_bytes()[::-1])
        self.open(self.contribute("rita"), self.contribute("tom"), "--out", self.dir / "values", "--payloads", self.dir, code=5)
        self.assertEqual([path for path in (self.dir / "values").rglob("*") if path.is_file()], [])

    def test_a_holder_reads_the_request_and_types_fingerprint_and_passphrase(self):
        self.request("--secret", "shop/db")
        home = self.w.home("sam")
        (home / "request.txt").write_bytes(self.text)
        terminal = self.terminal("contribute", home / "request.txt", "--out", home / "contribution.txt")
        terminal.shows(r"(?s)A drill.*policy frank.*shop/db, version 1.*type the fingerprint.*: ")
        self.assertNotIn(self.fingerprint, terminal.seen)
        terminal.types(" ".join(re.findall("....", self.fingerprint.upper())) + "\n")
        terminal.shows("Passphrase.*: ")
        terminal.types(PASSPHRASE + "\n")
        self.assertEqual(terminal.ends(), 0, terminal.seen)
        self.assertEqual(self.open(self.receive("sam", (home / "contribution.txt").read_bytes()), self.contribute("tom")).out, "open sesame")

    def test_a_request_with_another_key_gets_nothing(self):
        self.request("--secret", "shop/db")
        thief = recovery.text(wrap.key_point(ec.generate_private_key(ec.SECP256R1()))).encode()
        self.assertIn("not the request's fingerprint", self.contribute("rita", re.sub(rb"(?m)^key: .*", b"key: " + thief, self.text), code=5).err)
        for fingerprint in (self.fingerprint[:-1], self.fingerprint + "0", " "):
            self.contribute("rita", fingerprint=fingerprint, code=5)
        self.holder("rita", "contribute", "request.txt", "--out", "unconfirmed.txt", code=2)

    def signed_again(self, text):
        """As a thief of the owner key can."""
        name = notes.parse(self.note_of(self.copies, "shop/db").read_bytes())[1][0][0]
        return notes.sign(text, notes.seed_key(notes.seed_of(load_pem_private_key(self.owner_key().read_bytes(), None)), name))

    def test_shares_do_not_open_under_another_description(self):
        self.request("--secret", "shop/db")
        text, harmless = (notes.parse(self.note_of(self.copies, name).read_bytes())[0] for name in ("shop/db", "shop/db/replica"))
        lines = re.compile(rb"(?m)(^# recovery-.*\n)+")
        for forged in (lines.sub(lambda _: lines.search(text)[0], harmless), re.sub(rb"# secret-name: .*\n", b"", text),
                       text.replace(b"generation: 1", b"generation: 7"), text.replace(b"policy: frank", b"policy: tests"),
                       text.replace(b"operation: open", b"operation: test"), text.replace(b"recovery-need: 2", b"recovery-need: 3")):
            request = recovery.make_request(ec.generate_private_key(ec.SECP256R1()), [self.signed_again(forged)], "A test", 1800000000000)
            self.assertIn("none of your shares opens", self.contribute("rita", request, recovery.fingerprint(request), code=5).err)

    def test_a_forged_envelope_in_the_copies_is_not_used(self):
        real, directory = self.note_of(self.copies, "shop/db"), self.w.home("carol") / "tampered"
        directory.mkdir()
        shutil.copy(real, directory)
        (directory / "newer.note").write_bytes(real.read_bytes().replace(b"generation: 1", b"generation: 2"))
        request = ("carol", "recover", "request", directory, "--reason", "A test", "--out", "refused")
        self.assertRegex(self.w.on(*request, code=5).err, "newer.note: .*signature")
        (directory / "newer.note").unlink()
        (secret,) = self.request(source=directory)["secrets"]
        envelope, stranger = documents.parse(notes.parse(real.read_bytes())[0]), notes.seed_key(os.urandom(32), "frank")
        text = envelope.text.replace(envelope["owner"].hex().encode(), stranger[1].public.hex().encode())
        text = text.replace(envelope["id"].hex().encode(), walk.secret_name_id(envelope["network"], stranger[1].public, "shop/db").hex().encode())
        (directory / "stranger.note").write_bytes(notes.sign(text, stranger))
        self.assertIn("two envelopes have the name shop/db", self.w.on(*request, code=2).err)
        self.assertEqual(self.request("--owner", secret["owner"], source=directory)["secrets"], [secret])

    def test_wrong_contributions_are_named(self):
        self.request("--secret", "shop/db")
        stale = self.contribute("tom")
        self.request("--secret", "shop/db")
        sam = base64.b64decode(re.search(r"key: ([^,}]+)", self.lines[1])[1])
        lie = self.receive("sam", recovery.make_contribution(self.text, sam, [os.urandom(32)], ec.generate_private_key(ec.SECP256R1())))
        rita, tom = self.contribute("rita"), self.contribute("tom")
        cut = self.receive("cut", tom.read_bytes()[:-30])
        failed = self.open(rita, lie, code=5)
        self.assertEqual(failed.out, "")
        self.assertRegex(failed.err, "sam.txt in the name of sam is wrong: its share for shop/db")
        result = json.loads(self.open(lie, stale, cut, rita, tom, "--out", self.dir / "values", "--json").out)
        self.assertEqual([(wrong["file"], wrong["holder"]) for wrong in result["wrong"]], [(str(lie), "sam"), (str(stale), ""), (str(cut), "")])
        self.assertEqual((self.dir / "values/shop/db@1").read_bytes(), VALUES["shop/db"])

    def test_the_reference_takes_either_part(self):
        self.request("--secret", "shop/db")
        (envelope,) = recovery.read_request(self.text)[1]
        sam = self.private("sam", passphrase=PASSPHRASE.encode())
        share = recovery.open_share(envelope, sam)
        theirs = recovery.make_contribution(self.text, wrap.key_point(sam), [share], ec.generate_private_key(ec.SECP256R1()))
        tom = self.contribute("tom")
        self.assertEqual(self.open(self.receive("sam", theirs), tom).out, "open sesame")
        contributions = [tom.read_bytes(), self.contribute("rita").read_bytes()]
        (key,) = recovery.payload_keys(self.text, self.private("carol", self.dir / "request.key"), contributions)
        self.assertEqual(wrap.payload_open(key, walk.payload_aad(envelope["owner"], envelope["id"], 1), envelope["payload"]), VALUES["shop/db"])


if __name__ == "__main__":
    unittest.main()
