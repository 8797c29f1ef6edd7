#!/usr/bin/python3
# attack_add: a proposer, the founder or somebody in the chat tries to get more signed than the signers have typed.
import hashlib
import re
import shutil
import unittest

from cryptography.hazmat.primitives import serialization

import adding
import logins
from adding import EVERYBODY, FIRST
from enfilade_ref import note
from founded import DOMAIN, Administered
from status_keys import StatusKeys, date, text_of, with_value
from story import story

END = b"end: change\n"
OTHER_DOCUMENTS = "its documents or revocations differ"


def sha256(text):
    return hashlib.sha256(text.encode()).hexdigest()


def key_text(w, name):
    return next(row["key"] for row in w.described["holders"] if row["name"] == name)


def block_of(change, kind, field="document"):
    """Returns the last document of this type in a change, or in its base."""
    *_, found = re.finditer(rf"(?m)^{field}: (\d+)\n(?=enfilade: {kind}/)".encode(), change)
    return change[found.end():][:int(found[1])].decode()


def with_block(change, old, new, field="document"):
    assert old != new, old
    return change.replace(*(f"{field}: {len(text.encode())}\n{text}".encode() for text in (old, new)))


def altered(change, kind, pattern, replacement):
    old = block_of(change, kind)
    return with_block(change, old, re.sub(pattern, replacement, old, count=1))


@story
class Proposer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = adding.before_first_change("proposer")
        cls.addClassCleanup(cls.w.close)
        cls.w.connect("mallory")
        cls.file = cls.w.dir / "proposed"

    def planned(self, who, command, names=""):
        """Returns the honest change without its signature."""
        self.file.unlink(missing_ok=True)
        adding.run(self.w, who, f"{command} --file {self.file}", names)
        return self.file.read_bytes().partition(END)[0] + END

    def offer(self, change, command, names="", code=5):
        """Bob gets the change as a file. Returns what he sees."""
        self.file.write_bytes(change)
        done = adding.run(self.w, "bob", f"{command} --file {self.file}", names, code=code)
        self.assertEqual(b"change-signature" in self.file.read_bytes(), code == 0)
        return done.out + done.err

    def post(self, who, change):
        self.file.write_bytes(change)
        self.w.on(who, "change", "send", self.file)
        return hashlib.sha256(change).hexdigest()[:32]

    def step_1_the_founder_proposes_another_key(self):
        w = self.w
        change = altered(self.planned("c1", FIRST, EVERYBODY), "root", re.escape(key_text(w, "carol")), key_text(w, "mallory"))
        id_ = self.post("c1", change)
        self.assertIn(key_text(w, "mallory"), adding.run(w, "bob", FIRST, EVERYBODY, code=5).err)
        self.assertNotIn("(signed)", w.on("bob", "change", "show", id_).out)

    def step_2_each_part_of_the_first_change(self):
        w = self.w
        honest, mallory = self.planned("c1", FIRST, EVERYBODY), key_text(w, "mallory")
        for kind, pattern, replacement in (
                ("root", "threshold: 2", "threshold: 1"),
                ("root", re.escape(key_text(w, "n2")), rf"\g<0>, {mallory}"),
                ("root", re.escape(key_text(w, "heidi")), mallory),
                ("root", "# admit-enrolled-keys\n", ""),
                ("root", "tag_profile: 2", "tag_profile: 1"),
                ("root", "expires: .*", f"expires: {date(86400)}"),
                ("roster", "operator: bob", "operator: alice"),
                ("roster", ":7600", ":7601"),
                ("roster", "issued: .*", f"issued: {date(-86400)}"),
                ("inventory", "[0-9a-f]{64}", "ab" * 32),
                ("inventory", "web-1", "web-2"),
                ("policy", "- web-1", "- web-*"),
                ("policy", "[0-9a-f]{64}", "ab" * 32),
                ("policy", "audit: confirmed", "audit: local")):
            with self.subTest(kind=kind, pattern=pattern):
                self.assertIn(OTHER_DOCUMENTS, self.offer(altered(honest, kind, pattern, replacement), FIRST, EVERYBODY))

        step_count = len(re.findall(rb"(?m)^step: ", honest))
        for more, words in ((b"revoke-node: n1\n", OTHER_DOCUMENTS), (b"key-attestation: 2\nx\n", OTHER_DOCUMENTS),
                            (b"step: %d\nhalt-policy: frank\n" % (step_count + 1), "number of steps"), (b"may-close: 8\nearlier\n", "to close")):
            with self.subTest(more):
                self.assertIn(words, self.offer(honest.replace(END, more + END), FIRST, EVERYBODY))

        created = re.search(rb"created: (.*)", honest)[1]
        base, step, steps = honest.partition(b"step: 1\n")
        for moved in (date(3600).encode(), date(-31 * 86400).encode()):
            self.assertIn("is dated", self.offer(base.replace(created, moved, 1) + step + steps.replace(created, moved), FIRST, EVERYBODY))
        self.offer(honest, FIRST, EVERYBODY, code=0)

    def step_3_somebody_inserts_a_line(self):
        w = self.w
        for name, words in (("mallory", "no argument"), ("n3", "no argument"), ("carol", "two lines")):
            inserted = f"- {{name: {name}, key: {key_text(w, 'mallory')}}}\n"
            self.assertIn(words, adding.run(w, "bob", FIRST, EVERYBODY, inserted, code=2).err)
        for name, words in (("n9", "no argument"), ("web-1", "two lines")):
            self.assertIn(words, adding.run(w, "bob", FIRST, EVERYBODY, f"- {{name: {name}, fingerprint: {'ab' * 16}}}", code=2).err)

    def step_4_the_right_proposal_is_signed_beside_the_wrong_one(self):
        self.post("c1", self.planned("c1", FIRST, EVERYBODY))
        adding.first_change(self.w)
        self.w.on("frank", "secret", "put", "shop/db", stdin=b"one")

    def step_5_the_base_of_a_later_change(self):
        honest = self.planned("alice", "remove web-1")
        status = block_of(honest, "status", "base")
        as_old_data = with_value(status, "version", 1).replace("network-level: 6", "network-level: 3")
        for text, why in ((as_old_data, "allows more secrets to close"), (with_value(status, "version", 999), "from a status")):
            forged = with_block(honest, status, StatusKeys(self.w).sign(text, "c1"), "base")
            self.assertIn(why, self.offer(forged, "remove web-1"))

        self.w.on("c1", "document", "status")
        self.offer(honest, "remove web-1", code=0)

        command = "add --replace alice=mallory"
        honest = self.planned("alice", command, "mallory")
        policy = block_of(honest, "policy", "base")
        forged = with_block(honest, policy, re.sub(rf"(?m)^\u2014 {DOMAIN}/frank .*\n", "", policy), "base")
        self.assertIn("other signatures", self.offer(forged, command, "mallory"))

    def step_6_the_list_of_closing_versions(self):
        honest = self.planned("alice", "remove policy/frank --force")
        self.assertIn("to close", self.offer(honest, "remove policy/frank"))
        self.assertIn("to close", self.offer(honest.replace(b"1\n" + END, b"2\n" + END), "remove policy/frank --force"))
        self.assertIn("shop/db", self.offer(honest, "remove policy/frank --force", code=0))

    def step_7_the_list_of_kept_versions(self):
        honest = self.planned("alice", "remove frank")
        kept = block_of(honest, "removal")
        rows = re.findall(r"(?m)^.*\S{43}=\"?\n", kept)
        self.assertEqual(len(rows), 2, "the policy and the secret")
        for other in (*(kept.replace(row, "") for row in rows), kept + re.sub(r"\S{43}=", "/" * 42 + "8=", rows[0])):
            forged = altered(with_block(honest, kept, other), "root", sha256(kept), sha256(other))
            self.assertIn("keep exactly", self.offer(forged, "remove frank"))

        self.w.on("frank", "secret", "put", "shop/later", stdin=b"two")
        self.assertIn("keep exactly", self.offer(honest, "remove frank"))
        self.assertRegex(self.offer(honest, "remove frank --force", code=0), "does not keep .* shop/later")

    def step_8_the_administrators_weaken_the_policy_first(self):
        w, keys = self.w, StatusKeys(self.w)
        policy = block_of(self.planned("alice", "remove frank"), "policy", "base")
        keys.offer_all(keys.sign(with_value(policy, "version", 2).replace("audit: confirmed", "audit: local"), "alice", "bob"))
        w.enroll("web-2")
        self.assertIn("also accept", adding.run(w, "frank", "add --workloads web-2", "web-2", code=5).err)


class Founder(unittest.TestCase):
    """The founder alters his own documents before anybody joins, and then proposes just what the administrators will type."""
    COMMAND, NAMES = "add --admins alice,bob,carol --nodes c1=alice --signers c1", "alice bob carol c1"

    def setUp(self):
        self.w = Administered("founder", complete=False)
        self.addCleanup(self.w.close)
        self.w.connect("mallory")
        self.mallory = key_text(self.w, "mallory")

    def found_again(self, kind, edit):
        w, etc = self.w, self.w.etc("c1")
        w.kill("c1")
        for directory in ("state/store", "cache"):
            shutil.rmtree(etc / directory, ignore_errors=True)

        def rewrite(name, change):
            key = serialization.load_pem_private_key((etc / "operator.key").read_bytes(), None)
            signer = note.Key(f"{DOMAIN}/founding/{'root' if name == 'root' else 'key'}", logins.public(key))
            text = text_of((etc / f"documents/{name}.note").read_text())
            for path in [*etc.glob(f"{name}*.note"), etc / f"documents/{name}.note"]:
                path.write_bytes(note.sign(change(text).encode(), (key, signer)))
            return sha256(text), sha256(change(text))

        hashes = rewrite(kind, edit)
        rewrite("status", lambda text: text.replace(*hashes))
        for path in etc.glob("*.yaml"):
            path.write_text(path.read_text().replace(*hashes))
        w.invitation = w.invitation.replace(*hashes)
        w.node("c1", "start")

    def propose(self):
        self.w.connect_holders()
        self.w.described["owners"] = []
        self.w.plan("c1", "--sign", "--yes", "--allow-removals")

    def assert_refused(self, words):
        self.assertIn(words, adding.run(self.w, "bob", self.COMMAND, self.NAMES, code=5).err)

    def test_nothing_is_hidden(self):
        self.found_again("roster", lambda text: text)
        self.propose()
        self.assertIn("Signed as bob", adding.run(self.w, "bob", self.COMMAND, self.NAMES).out)

    def test_a_key(self):
        self.found_again("root", lambda text: re.sub(rf"{DOMAIN}/c1\+[^]]*", rf"\g<0>, {self.mallory}", text))
        self.propose()
        self.assert_refused("founder's root")

    def test_a_former_node(self):
        log_key = logins.public(StatusKeys(self.w).key("mallory")).hex()
        self.found_again("roster", lambda text: re.sub("expires: .*\n", rf"\g<0># former-node: n9 {log_key}\n", text))
        self.propose()
        self.assert_refused("founder's roster")

    def test_a_lifetime(self):
        expires = date(30 * 86400)
        self.found_again("inventory", lambda text: with_value(text, "expires", expires))
        self.propose()
        self.assert_refused("founder's inventory")

    def test_a_higher_level(self):
        """The signer corrects a lower one at once."""
        self.found_again("status", lambda text: text.replace("network-level: 6", "network-level: 7"))
        self.propose()
        self.assert_refused("founder's status")

    def test_a_node_and_a_key_in_an_earlier_change(self):
        w = self.w
        w.join("c2")
        w.described["roles"] |= {role: {"holders": ["mallory"]} for role in ("root", "roster", "inventory", "policy")}
        w.plan("c1", "--sign", "--yes")
        w.sign("mallory")
        w.settle("mallory")

        w.connect_holders()
        self.file = w.dir / "second"
        adding.run(w, "mallory", f"add --admins alice,bob,carol --file {self.file}", "alice bob carol")
        self.file.write_bytes(self.file.read_bytes().partition(END)[0] + END)
        w.on("mallory", "change", "send", self.file)
        self.assert_refused("a whole network")


if __name__ == "__main__":
    unittest.main()
