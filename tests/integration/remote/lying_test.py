#!/usr/bin/python3
# lying_test: one of four nodes lies to a connected command, which must neither be blocked nor misled.
import hashlib
import itertools
import json
import os
import re
import unittest

import connected
import many_devices
import testnet
import wording
import world
from enfilade_ref.refuse import error_table
from impostor import Impostor, entry


def code(name):
    return error_table()[name][0]


class Lying(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = connected.Connected("lying", devices=("web-1", "lost"))
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.signer, cls.owner = cls.net.w, cls.net.person("status"), cls.net.person("owner-dba")
        cls.signer.run("document", "status", "--revoke-device", "lost")
        cls.liar = Impostor(cls.w)
        cls.addClassCleanup(cls.liar.close)

    def setUp(self):
        self.liar.lies, self.liar.asked = {}, []

    def until_asked(self, name, run):
        """A command does not wait for a late liar. Returns the result of the first run that has reached it."""
        def attempt():
            self.liar.asked = []
            done = run()
            return name in self.liar.asked and [done]
        return world.until(attempt, 10, f"the liar gets {name}")[0]

    def renews(self, lied_to):
        """Signs a status, which must simply be the next one. Returns it."""
        before = None

        def sign():
            nonlocal before
            before = entry(self.net.document("n1", "status"))["version"]
            return self.signer.run("document", "status")
        self.until_asked(lied_to, lambda: connected.assert_awaits_no_timeout(sign))
        after = self.net.document("n1", "status")
        self.assertIn(entry(after)["version"] - before, range(1, 4))
        self.assertIn("lost", after)
        return after

    def test_a_forged_status_is_ignored(self):
        text = re.sub(r"\nversion: \d+", "\nversion: 999999", self.net.document("n1", "status").partition("\n\n")[0]).replace("lost", "web-1")
        self.liar.show(testnet.signer(self.w.key_file("policy"), f"{self.w.domain}/status")(text + "\n"))
        self.assertNotIn("web-1", self.renews("GetDocuments"))

    def test_a_listed_document_that_never_comes_costs_little(self):
        self.liar.show("enfilade: roster/v1\nversion: 77\n\n")
        self.liar.lies["GetDocuments"] = lambda *_: None
        self.renews("GetDocuments")

    def test_a_lifted_halt_does_not_come_back(self):
        self.signer.run("document", "status", "--halt-policy", "plain", "--out", "halted")
        self.signer.run("document", "status", "--lift-halts", "--root-key", self.w.key_file("root-a"), "--root-key", self.w.key_file("root-b"))
        self.signer.run("document", "status")
        self.liar.show((self.signer.home / "halted").read_text())
        self.signer = self.net.person("fresh", "--key", self.signer.key)
        self.assertNotIn("policy: plain", self.renews("GetDocuments"))

    def test_a_root_that_only_the_liar_has_does_not_block(self):
        path = self.w.dir / "unpublished-root"
        path.write_text(many_devices.next_version_text(self.net.document("n1", "root")))
        self.w.sign(path, "root-a", "root-b")
        self.liar.show(path.read_text())
        self.assertIn("type: root\n    version: 1", self.renews("ViewGet"))

    def test_the_numbers_are_not_used_up(self):
        self.liar.lies["Reserve"] = lambda *_: ("Reserved", {"code": code("stale"), "highest": 2**62})
        self.renews("Reserve")
        self.w.freeze([self.w.pid("n3")])  # now the liar is needed for a majority
        try:
            before = self.net.document("n1", "status")
            taken = {"code": code("stale"), "highest": 2**62}
            self.liar.lies["Reserve"] = lambda request, _: ("Reserved", taken if request["version"] < 2**62 else {})
            self.signer.run("document", "status", code=4)
            self.assertEqual(self.net.document("n1", "status"), before)
        finally:
            self.w.thaw([self.w.pid("n3")])

    def test_refusals_and_wrong_answers_do_not_block(self):
        for name, answer in (("Login", ("Deny", {"code": code("refused")})), ("ViewGet", ("Busy", {"retry_after_ms": 2**40})),
                             ("ViewGet", ("Posted", {})), ("ViewGet", ("View", {"is_catching_up": 1})), ("Reserve", None),
                             ("Publish", ("Published", {})), ("Publish", ("Published", {"outcomes": [{"code": code("stale")}]}))):
            with self.subTest(name=name, answer=answer):
                self.liar.lies, self.liar.asked = {name: lambda *_, answer=answer: answer}, []
                self.renews(name)

    def test_a_refused_revocation_names_the_liar_and_ends(self):
        self.liar.lies["Publish"] = lambda *_: ("Published", {"outcomes": [{"code": code("stale"), "text": "no"}]})
        self.assertIn(f"which is a {wording.MAJORITY_MISSING_AT}: c1: no",
                      self.signer.run("document", "status", "--revoke-device", "lost", code=4).err)
        self.assertLessEqual(self.liar.asked.count("Publish"), 2)

    def test_invented_envelopes_do_not_block_sealing(self):
        def endless(request, _):
            one = {"owner": request["owner"], "id": request["id"]}
            return "Secrets", {"versions": [one | {"generation": 2**40 + i, "hash": os.urandom(32)} for i in range(1024)], "next": os.urandom(8)}

        def count_envelopes(request, honest):  # the nodes ask for other documents meanwhile
            fetches.append(any(want["type"] == "envelope" for want in request["wants"]))
            return honest()

        def seal():
            self.liar.asked, generation = [], next(generations)
            done = self.owner.run("seal", "--operation", "unlock", "--policy", "plain", "--stage", "gate:1:n1", "--stage", "final:1:n3", "--in", "-",
                                  "--id", self.w.secrets["unlock"].id, "--generation", generation, stdin=b"true")
            self.assertIn(f"generation {generation} ({wording.REPLACES_GENERATION} {generation - 1})", done.err)
            return any(fetches) and "SecretsGet" in self.liar.asked
        fetches, generations = [], itertools.count(2)
        self.liar.lies = {"SecretsGet": endless, "GetDocuments": count_envelopes}
        world.until(seal, 10, "the command asks for the invented envelopes")
        self.assertIn(self.liar.asked.count("SecretsGet"), range(1, 5))
        self.assertIn(sum(fetches), range(1, 5))

    def test_invented_items_do_not_block_the_list_of_changes(self):
        def page(hash_of):
            body = os.urandom(100)
            return "Items", {"items": [{"topic": f"change/{body[:8].hex()}", "body": body, "hash": hash_of(body)}], "next": os.urandom(8)}
        for hash_of in (lambda body: hashlib.sha256(body).digest(), lambda _: bytes(32), lambda _: b"short"):
            self.liar.lies, self.liar.asked = {"ItemsGet": lambda *_, hash_of=hash_of: page(hash_of)}, []
            self.until_asked("ItemsGet", lambda: self.assertEqual(json.loads(self.signer.run("change", "list", "--json").out)["changes"], []))
            self.assertIn(self.liar.asked.count("ItemsGet"), range(1, 9))

    def test_whole_texts_follow_a_delta_that_cannot_be_decoded(self):
        """It leaves a long status, so its name sorts last."""
        head, sent = b"enfilade: delta/v1\n", []

        def list_items(request, _):
            sent.append(request["with_bodies"])
            return "Items", {"items": [{"topic": "change/x", "body": head + bytes(32), "hash": bytes(32)}]}

        def publish(request, _):
            sent.append("delta" if request["notes"][0]["text"].startswith(head) else "whole")
            return "Deny", {"code": code("stale")}

        def sends(expected, *command):
            sent.clear()
            self.signer.run(*command)
            return sent[:2] == expected

        text = many_devices.next_version_text(self.net.document("n1", "status"))
        rows = "".join(f"  - policy: p{i:060}\n" for i in range(100))
        text = text.replace("halts: []\n", "halts:\n" + rows)
        (self.signer.home / "long").write_text(many_devices.sign(self.w, "status", text))
        self.signer.run("network", "publish", "long")
        self.liar.lies = {"ItemsGet": list_items}
        world.until(lambda: sends([2, 1], "change", "list"), 10, "the command asks for whole items")
        self.liar.lies = {"Publish": publish}
        world.until(lambda: sends(["delta", "whole"], "document", "status"), 10, "the command sends the whole status")

    def test_a_false_introduction_does_not_mislead(self):
        forged = self.net.document("n1", "roster").replace(self.w.address("n1"), self.w.address("c1"))
        notes = [{"text": note.encode()} for note in (self.net.document("n1", "root"), forged)]
        self.liar.lies["Introduce"] = lambda *_: ("Documents", {"notes": notes})
        self.assertEqual((self.net.person("newcomer").cache / "roster.note").read_text(), self.net.document("n1", "roster"))
        only_liar = re.sub("@.*/", f"@{self.w.address('c1')}:{world.PORT}/", self.net.invitation)
        self.assertIn("do not match", self.signer.run("connect", only_liar, code=5).err)

    def test_an_introduction_cannot_bring_a_status(self):
        """Such a status could revoke the honest nodes, which never send one to a stranger."""
        notes = [{"text": self.net.document("n1", type_).encode()} for type_ in ("root", "roster", "status")]
        self.liar.lies["Introduce"] = lambda *_: ("Documents", {"notes": notes})
        self.liar.lies["Login"] = lambda *_: ("Deny", {"code": code("refused")})
        strangers = (self.net.person(f"stranger{number}") for number in itertools.count())
        self.until_asked("Introduce", lambda: self.assertFalse((next(strangers).cache / "status.note").exists()))

    def test_a_status_that_drops_a_revocation_does_not_replace_the_cached_one(self):
        status = self.net.document("n1", "status")
        text = many_devices.next_version_text(status).replace("lost", "nobody")
        self.liar.show(many_devices.sign(self.w, "status", text))
        reader = self.net.person("root-b")
        self.w.freeze([self.w.pid("n3")])  # so the command cannot finish before the liar has answered
        self.addCleanup(self.w.thaw, [self.w.pid("n3")])
        for _ in range(2):  # the first run keeps the liar's status for the next merge
            self.assertRegex(reader.run("device", "list").out, "lost .*# revoked")
        self.assertIn("GetDocuments", self.liar.asked)
        self.assertEqual((reader.cache / "status.note").read_text(), status)


if __name__ == "__main__":
    unittest.main()
