#!/usr/bin/python3
# renewal_test: tests the signers' commands: successive statuses, and the renewal of documents with one command.
"""No node runs here. In the class Desk, the roster has only a configuration server. ENFILADE_SHIFT names the library that shifts the clock."""
import json
import os
import pathlib
import re
import subprocess
import tempfile
import time
import unittest

import wording

TOP = pathlib.Path(__file__).resolve().parents[3]
BIN = pathlib.Path(os.environ.get("ENFILADE_BIN", TOP / "build/gcc/bin")).resolve()
ROLES = ("root-a", "root-b", "root-c", "roster", "inventory", "policy", "status", "owner-dba")
DAY = 86400
HEX = "0123456789abcdef"


def at(seconds):
    """A time that many seconds from now, as documents write it."""
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))


class Desk(unittest.TestCase):
    """A folder as operators have it: keys, `documents`, operator.yaml."""

    @classmethod
    def setUpClass(cls):
        cls.made = tempfile.TemporaryDirectory(prefix="enf-renewal-")
        cls.first = pathlib.Path(cls.made.name) / "first"
        (cls.first / "documents").mkdir(parents=True)
        cls.vkey = {role: cls.run_tool(cls.first, "document", "key", "--name", cls.name(role), f"{role}.pem").stdout.strip() for role in ROLES}
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "3650", "-subj",
                        "/CN=c1", "-addext", "keyUsage=critical,keyCertSign", "-keyout", "c1.key", "-out", "c1.pem"], cwd=cls.first, check=True,
                       capture_output=True)
        identity = "".join(line for line in (cls.first / "c1.pem").read_text().splitlines() if not line.startswith("-"))
        keys = {role: f"{{role: {role}, threshold: 1, keys: [{cls.vkey[role]}]}}" for role in ("roster", "inventory", "policy", "status")}
        cls.texts = {
            "root": f"tag_profile: 1\nroles:\n  - {{role: root, threshold: 2, keys: [{cls.vkey['root-a']}, {cls.vkey['root-b']}, "
                    f"{cls.vkey['root-c']}]}}\n" + "".join(f"  - {keys[role]}\n" for role in keys) + "device_cas: []\n",
            "roster": "nodes:\n  - name: c1\n    roles: [config]\n    addresses: [\"127.0.0.1:7600\"]\n    region: r1\n    operator: op1\n"
                      f"    vendor: none\n    identity: {identity}\n",
            "inventory": "devices:\n" + cls.device("web-1", "1"),
            "policy": f"name: db\noperations: [unlock]\nowners: [{cls.vkey['owner-dba']}]\nchain_lifetime_s: 86400\nstages:\n"
                      "  - {name: gate, need: 1, audit: local, factors: {device: enrolled}}\n"}

    @classmethod
    def tearDownClass(cls):
        cls.made.cleanup()

    @staticmethod
    def name(role):
        return "example.net/" + role.replace("-", "/", 1)

    @staticmethod
    def device(name, digit):
        return f"  - id: {name}\n    key: {digit * 64}\n"

    @staticmethod
    def run_tool(folder, *words, code=0, ahead=0):
        shift = {"LD_PRELOAD": os.environ["ENFILADE_SHIFT"], "ENFILADE_SHIFT_S": str(ahead)} if ahead else {}
        done = subprocess.run([BIN / "enfilade", *map(str, words)], cwd=folder, capture_output=True, text=True, timeout=60, check=False,
                              env={**os.environ, **shift, "ENFILADE_CONFIG": str(folder / "operator.yaml")})
        if done.returncode != code:
            raise AssertionError(f"exit {done.returncode}, not {code}: {words}: {done.stderr}")
        return done

    def setUp(self):
        self.folder = pathlib.Path(self.made.name) / self.id().rpartition(".")[2]
        (self.folder / "documents").mkdir(parents=True)
        for key in self.first.glob("*.pem"):
            (self.folder / key.name).symlink_to(key)
        for kind in self.texts:
            self.issue(kind)
        self.write_config()

    def write_config(self, more=""):
        root_hash = self.run_tool(self.folder, "document", "show", "--hash", "documents/root.note").stdout.strip()
        (self.folder / "operator.yaml").write_text("enfilade: client/v1\nnetwork: example.net\nroot: documents/root.note\n"
                                                   f"root_hash: {root_hash}\ndocuments: documents\n{more}")

    def tool(self, *words, code=0):
        return self.run_tool(self.folder, *words, code=code)

    # ---- documents

    def path(self, kind):
        return self.folder / "documents" / f"{kind}.note"

    def sign(self, text, path, *roles):
        path.write_text(text)
        for role in roles:
            self.tool("document", "sign", "--key", f"{role}.pem", "--name", self.name(role), path, path)

    def issue(self, kind, version=1, begin=0, days=30, path=None, roles=None, text=None):
        roles = roles or (("root-a", "root-b") if kind == "root" else (kind,))
        head = f"enfilade: {kind}/v1\nnetwork: example.net\nversion: {version}\nissued: {at(begin)}\nexpires: {at(begin + days * DAY)}\n"
        self.sign(head + (text or self.texts[kind]), path or self.path(kind), *roles)

    def show(self, path):
        return json.loads(self.tool("document", "show", "--json", path).stdout)

    def status(self, *more, out="documents/status.note", code=0):
        """Signs the next status; the document, or what was said when code is another."""
        done = self.tool("document", "status", "--key", "status.pem", "--name", self.name("status"), "--out", out, *more, code=code)
        return self.show(out) if code == 0 else done.stderr

    def age(self, path, *roles):
        """The same note, as if it had been signed five days ago for three."""
        text = self.show(path)["text"]
        for key, value in (("issued", at(-5 * DAY)), ("expires", at(-2 * DAY))):
            text = re.sub(rf"(?m)^{key}: .*$", f"{key}: {value}", text)
        self.sign(text, path, *(roles or ("status",)))


class Status(Desk):
    def test_a_new_network_needs_no_word_for_its_first(self):
        self.issue("inventory", 2)  # a device was enrolled before
        made = self.status()
        self.assertEqual(made["version"], 1)
        ends, begins = (time.mktime(time.strptime(made[key], "%Y-%m-%dT%H:%M:%SZ")) for key in ("expires", "issued"))
        self.assertEqual(ends - begins, 3 * DAY)

    def test_it_follows_one_that_has_expired(self):
        """Wherever that one is: among the documents, at --out, in the state folder."""
        for where in ("documents", "out", "state"):
            with self.subTest(where):
                for old in self.folder.glob("*/status.note"):
                    old.unlink()
                first, out = self.status("--revoke-device", "web-1"), self.folder / "other.note"
                self.age(self.path("status"))
                if where == "out":
                    self.path("status").rename(out)
                if where == "state":
                    self.write_config("state: state\n")
                    (self.folder / "state").mkdir()
                    self.path("status").rename(self.folder / "state/status.note")
                out.touch()  # an empty file says nothing
                made = self.status(out=out)
                self.assertEqual(made["version"], first["version"] + 1)
                self.assertIn("\nrevocations:\n  - kind: device\n    id: web-1\n", made["text"])
                out.unlink()

    def test_it_begins_anew_only_when_told_to(self):
        self.issue("roster", 2)
        self.assertRegex(self.status(code=2), "no status was found.*its roster is version 2.*--first starts over")
        self.assertFalse(self.path("status").exists())
        self.assertEqual(self.status("--first")["version"], 1)
        self.status("--revoke-device", "web-1")
        self.assertIn("\nrevocations: []\n", self.status("--first")["text"])

    def test_a_damaged_one_is_no_reason_to_forget_it(self):
        out = self.folder / "other.note"
        self.status("--revoke-device", "web-1", out=out)
        out.write_text(out.read_text()[:-20])
        self.assertRegex(self.status(out=out, code=2), "the last status cannot be used .*other.note.*--first")
        self.assertEqual(self.status("--first", out=out)["version"], 1)

    def test_one_version_has_one_text(self):
        """Two devices, each enrolled from the first inventory: every node would stop at the second."""
        self.issue("inventory", 2, text="devices:\n" + self.device("web-1", "1") + self.device("web-2", "2"))
        named = self.show(self.path("inventory"))["hash"]
        self.status()
        self.issue("inventory", 2, text="devices:\n" + self.device("web-1", "1") + self.device("web-3", "3"))
        other = self.show(self.path("inventory"))["hash"]
        said = self.status(code=2)
        for words in ("inventory", named, other, "Base version 3 on the named one"):
            self.assertIn(words, said)
        self.issue("inventory", 3)
        self.status()

    def test_two_statuses_of_one_version(self):
        self.status()
        self.status("--revoke-device", "web-1", out="a.note")
        self.status("--halt-network", out="b.note")
        (self.folder / "a.note").rename(self.path("status"))
        self.assertRegex(self.status(out="b.note", code=2), "b.note: another status of version 2 .*remove the one")

    def test_lifting_asks_for_the_root_role(self):
        self.status("--halt-network")
        halted = self.path("status").read_bytes()
        a, b = ("--root-key", "root-a.pem"), ("--root-key", "root-b.pem")
        self.assertRegex(self.status("--lift-halts", *a, code=2), "drops the halt of the network: only with .* root role's threshold")
        self.assertEqual(self.path("status").read_bytes(), halted)
        self.assertIn("not allowed to sign", self.status("--lift-halts", *a, "--root-key", "roster.pem", code=2))
        self.assertIn("2 keys and 1 names", self.status("--lift-halts", *a, *b, "--root-name", self.name("root-a"), code=2))
        said = self.tool("document", "status", "--key", "status.pem", "--name", self.name("status"), "--out", "later.note", "--lift-halts").stderr
        self.assertRegex(said, "this status is not valid yet: .*drops the halt")  # others may sign it later
        self.assertEqual(self.status("--lift-halts", *a, *b)["signers"], [self.name(role) for role in ("status", "root-a", "root-b")])
        lifted = self.path("status").read_bytes()
        self.assertIn("\nhalts: []\n", self.status()["text"])
        self.assertEqual(self.path("status-step").read_bytes(), lifted)  # for who missed it, though it is written over
        self.assertEqual(self.status()["version"], 4)


class Renewal(Desk):
    def renew(self, kind, *roles, more=(), code=0):
        keys = [word for role in roles for word in ("--key", f"{role}.pem")]
        return self.tool("document", "renew", self.path(kind), *keys, *more, code=code).stderr

    def verify(self, *kinds):
        self.tool("document", "verify", *(self.path(kind) for kind in ("root", *kinds)))

    def changed_lines(self, old, new):
        pairs = zip(old["text"].splitlines(), new["text"].splitlines(), strict=True)
        return [b.split(":")[0] for a, b in pairs if a != b]

    def test_the_same_text_lives_on(self):
        """After its end, too, and signed by its role alone."""
        self.issue("roster", 7, begin=-40 * DAY, text=self.texts["roster"] + "retention_days: 365 # a year\n")
        old = self.show(self.path("roster"))
        self.assertIn("not allowed to sign", self.renew("roster", "inventory", code=2))
        self.assertIn("roster: version 8, until ", self.renew("roster", "roster"))
        new = self.show(self.path("roster"))
        self.assertEqual(self.changed_lines(old, new), ["version", "issued", "expires"])
        self.assertEqual((new["version"], new["expires"][:13]), (8, at(30 * DAY)[:13]))
        self.verify("roster")
        self.renew("roster", "roster", more=("--expires", "90d"))
        self.assertEqual(self.show(self.path("roster"))["expires"][:13], at(90 * DAY)[:13])

    def test_a_root_stands_beside_the_first(self):
        """Configurations pin root.note; two of three have to sign, at one desk or at several."""
        pinned = self.path("root").read_bytes()
        said = self.renew("root", "root-a", code=2)
        self.assertRegex(said, f"was not changed.* 1 more of {self.name('root-b')}, {self.name('root-c')}")
        self.renew("root", "root-a", "root-b")
        self.verify("root-2")
        other = self.folder / "other.note"
        self.assertIn("still needs", self.renew("root-2", "root-c", more=("--out", other)))
        self.tool("document", "sign", "--key", "root-a.pem", "--name", self.name("root-a"), other, other)
        other.rename(self.path("root-3"))
        self.verify("root-2", "root-3")
        self.assertEqual(self.path("root").read_bytes(), pinned)
        self.status("--first")
        self.verify("root-2", "root-3", "status")

    def test_a_step_stays(self):
        """A device left the inventory, by the root role; who missed that takes the next ones by it."""
        self.issue("inventory", 2, text="devices: []\n", roles=("inventory", "root-a", "root-b"))
        left = self.path("inventory").read_bytes()
        self.renew("inventory", "inventory")
        self.assertEqual(self.path("inventory-step").read_bytes(), left)
        self.renew("inventory", "inventory")
        self.assertEqual(self.show(self.path("inventory"))["version"], 4)

    def test_nobody_signs_at_first(self):
        out = self.folder / "next.yaml"
        self.assertRegex(self.renew("roster", more=("--out", out)), f"{wording.NEEDS_SIGNATURE} 1 more of {self.name('roster')}")
        self.tool("document", "sign", "--key", "roster.pem", "--name", self.name("roster"), out, self.path("roster"))
        self.verify("roster")

    def test_a_policy_needs_its_owners(self):
        """Without them it would open nothing that was sealed before."""
        self.assertRegex(self.renew("policy", "policy", code=2), f"{wording.ALSO_NEEDS_SIGNATURE} {self.name('owner-dba')}")
        self.renew("policy", "policy", "owner-dba")
        self.assertEqual(self.show(self.path("policy"))["signers"], [self.name("policy"), self.name("owner-dba")])

    def test_what_is_not_to_be_renewed(self):
        old = self.path("inventory").read_text()
        self.issue("inventory", 2)
        self.status()
        self.assertIn("enfilade document status", self.renew("status", "status", code=2))
        self.path("inventory").write_text(old)  # the status names a newer one
        self.assertRegex(self.renew("inventory", "inventory", code=3), "version 1, and status 1 names version 2 .*renew that one")
        self.path("inventory").write_text(old.replace("key: 1", "key: 2"))
        self.assertIn("signature", self.renew("inventory", "inventory", code=5))  # a text that nobody signed gets no true signature

    def test_the_holders_before(self):
        """A root gives a role to others: they sign the next version of what the old ones signed."""
        root = self.texts["root"].replace(self.vkey["roster"], self.vkey["owner-dba"])
        self.issue("root", 2, path=self.path("root-2"), text=root, roles=("root-a", "root-b"))
        self.assertIn("not allowed to sign", self.renew("roster", "roster", code=2))
        self.renew("roster", "owner-dba")
        self.verify("root-2", "roster")


class WholeNetwork(unittest.TestCase):
    """A test network holds all its keys: one command renews what is past half of its time."""

    def test_all_that_is_due(self):
        with tempfile.TemporaryDirectory(prefix="enf-renewal-") as made:
            folder = pathlib.Path(made)
            self.story(folder, lambda *words, **more: Desk.run_tool(folder, *words, **more))

    def story(self, folder, tool):
        def versions():
            """{name: (version, when it ends)}, and the same in every folder of documents"""
            found = {}
            for path in (folder / "net/config").glob("*.note"):
                for place in ("client/documents", "nodes/n1/documents"):
                    self.assertEqual((folder / "net" / place / path.name).read_bytes(), path.read_bytes())
                shown = json.loads(tool("document", "show", "--json", path).stdout)
                found[path.stem.partition("-")[0]] = (shown["version"], shown["expires"][:10])
            return found

        (folder / "spec.yaml").write_text(
            "enfilade: spec/v1\nnetwork: renewal.example\nnodes:\n"
            '  - {name: n1, role: hsm, address: "127.0.0.1:7600", region: r1, operator: op1}\n'
            '  - {name: n2, role: hsm, address: "127.0.0.2:7600", region: r2, operator: op2}\n')
        tool("network", "init", "net", "--from", "spec.yaml")
        (folder / "secret").write_text("a secret")
        tool("seal", "--config", "net/client/client.yaml", "--operation", "unlock", "--policy", "net/config/policy-default.note", "--stage",
             "gate:1:n1", "--stage", "vault:1:n2", "--owner-key", "net/keys/owner-owner.pem", "--in", "secret", "--out", "sealed.note",
             "--expires", "40d")
        tool("network", "publish", "net", "sealed.note")
        self.assertEqual(versions(), {"root": (1, at(365 * DAY)[:10]), "roster": (1, at(30 * DAY)[:10]), "inventory": (1, at(30 * DAY)[:10]),
                                      "policy": (1, at(90 * DAY)[:10]), "envelope": (1, at(40 * DAY)[:10]), "status": (1, at(3 * DAY)[:10])})
        tool("document", "renew", "--network", "net", ahead=10 * DAY)  # the status has expired, nothing else is due
        self.assertEqual({name: version for name, (version, _) in versions().items() if version > 1}, {"status": 2})
        tool("document", "renew", "--network", "net", ahead=21 * DAY)
        self.assertEqual(versions(), {"root": (1, at(365 * DAY)[:10]), "roster": (2, at(51 * DAY)[:10]), "inventory": (2, at(51 * DAY)[:10]),
                                      "policy": (1, at(90 * DAY)[:10]), "envelope": (1, at(61 * DAY)[:10]), "status": (3, at(24 * DAY)[:10])})
        path = next((folder / "net/config").glob("envelope-*.note"))
        tool("document", "renew", path, "--key", "net/keys/owner-owner.pem", "--out", "renewed.note", "--expires", "5000d", ahead=30 * DAY)
        tool("network", "publish", "net", "renewed.note", ahead=30 * DAY)
        self.assertEqual(path.read_bytes(), (folder / "renewed.note").read_bytes())
        tool("network", "publish", "net", "sealed.note", ahead=30 * DAY, code=3)  # an older text of the same secret
        tool("document", "renew", "--network", "net", ahead=200 * DAY)
        renewed = {path.stem: json.loads(tool("document", "show", "--json", path).stdout) for path in (folder / "net/config").glob("*.note")}
        self.assertEqual({name for name, shown in renewed.items() if shown["expires"] < at(200 * DAY)}, set())
        self.assertEqual(renewed["policy-default"]["signers"], ["renewal.example/policy", "renewal.example/owner/owner"])
        self.assertEqual((renewed["root"]["version"], renewed["root-2"]["version"]), (1, 2))


if __name__ == "__main__":
    unittest.main()
