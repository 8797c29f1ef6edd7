#!/usr/bin/python3
# reference_team_test: the Python reference opens a team's secrets after a repair, a rollback and a departure, as `secret get` does.
"""The negative controls give the reference an outdated or edited answer in place of the configuration server's."""
import base64
import json
import unittest

import repairs
import world
from cryptography.hazmat.primitives.serialization import load_pem_private_key
from enfilade_ref import documents, note, repair, secret, th
from enfilade_ref.refuse import Refused
from story import story
from teams import Teamed
from world import until

PROGRAM = world.TOP / "tests/vectors/python/enfilade-ref"
LARGE = "0123456789abcdef" * 40000


class Misinformed(secret.Reader):
    """If this reader asks c1 for a type that is in `instead`, it gets those notes in place of c1's."""

    def __init__(self, config, name, **instead):
        super().__init__(config, name)
        self.instead = instead

    def ask(self, node, connection, wants):
        notes = super().ask(node, connection, wants)
        for kind in {want["type"] for want in wants} & set(self.instead) if node == "c1" else ():
            notes = [data for data in notes if data not in secret.of_type(notes, kind)] + self.instead[kind]
        return notes

    def session(self):
        """The successor is asked first, so that its share is used."""
        session = super().session()
        for stage in session.chain["stages"]:
            stage["members"].sort(key=lambda member: member["node"] != "n5")
        return session


@story
class ReferenceTeamTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Teamed("reference-team")
        cls.addClassCleanup(cls.w.close)
        cls.config = cls.w.etc("web-1") / "client.yaml"
        cls.saved = {}

    def fetched(self, name, node="c1"):
        """Returns a node's notes about the secret, by type."""
        reader = secret.Reader(self.config, name)
        reader.fetch_roster(reader.config.servers[0])
        reader.fetch(node)
        return {kind: secret.of_type(reader.notes, kind) for kind in ("envelope", "record", "removal")}

    def agree(self, name):
        """A command returns after a majority has its result, so this waits for the other nodes."""
        def is_agreed():
            first, *others = (self.fetched(name, row["name"]) for row in self.w.described["nodes"])
            return all(other == first for other in others)
        until(is_agreed, 30, f"all nodes have the same version of {name}")

    def put(self, who, name, value, *options):
        self.w.put(who, name, value, *options)
        self.save(name, value)

    def save(self, name, label):
        self.agree(name)
        self.saved[label] = self.fetched(name)

    def assert_opens(self, name, value, **instead):
        """Both implementations return this value."""
        reader = Misinformed(self.config, name, **instead)
        plain, session = reader.open()
        self.assertEqual((plain.decode(), self.w.get(name)), (value, value))
        return reader, session

    def assert_refused(self, name, reason, **instead):
        self.assertRaisesRegex(Refused, reason, Misinformed(self.config, name, **instead).open)

    def signed_by(self, who, text, key_name=None):
        """Returns a note of this text with the signature of a person's real key."""
        key = note.vkey_read(next(row["key"] for row in self.w.described["holders"] if row["name"] == who))
        private = load_pem_private_key(next(self.w.home(who).rglob("key.pem")).read_bytes(), None)
        return note.sign(text, (private, note.Key(key_name or key.name, key.public)))

    def naming(self, who, role, data):
        """Returns the text of a note, with this person in its line `# signed-by`."""
        text = note.parse(data)[0]
        key = next(row["key"] for row in self.w.described["holders"] if row["name"] == who)
        return text.replace(documents.parse(text).comments("signed-by")[0].encode(), f"{role} {key}".encode())

    def step_1_it_opens_what_each_member_has_put(self):
        for who, name, value in (("heidi", "shop/db", "first"), ("heidi", "shop/db", "second"), ("ci", "shop/token", "by ci"),
                                 ("frank", "shop/mail", "by frank"), ("heidi", "shop/large", LARGE)):
            self.put(who, name, value)
            self.assert_opens(name, value)

    def step_2_it_refuses_a_signer_without_a_grant(self):
        envelope, = self.saved["second"]["envelope"]
        self.assert_refused("shop/db", "not in the team", envelope=[self.signed_by("alice", self.naming("alice", "holder", envelope))])
        self.assert_refused("shop/db", "not in the team", envelope=[self.signed_by("ci", self.naming("ci", "holder", envelope))])
        self.assert_refused("shop/db", "of another secret", envelope=self.saved["by ci"]["envelope"])

    def step_3_it_uses_the_successors_share_after_a_repair(self):
        w = self.w
        w.on("c1", "revoke", "n1")
        w.kill("n1")
        w.join("n5")
        w.describe("nodes", "n1")
        w.described["removed"] = ["node/n1"]
        w.plan("alice")
        w.sign("alice", "bob")
        w.settle()
        for row in until(lambda: json.loads(w.on("carol", "repair", "--json", code=None).out)["consents"], 20, "the repair asks for consent"):
            w.node(row["node"], *repairs.consent_words(row["command"])[1:])
        until(lambda: w.on("carol", "repair", code=None).code == 0, 30, "the secrets are repaired")

        for name, value in (("shop/db", "second"), ("shop/token", "by ci")):
            self.save(name, f"repaired {value}")
            _, session = self.assert_opens(name, value)
            self.assertTrue(session.envelope.comments("signed-by") and repair.read(session.envelope.note))
            self.assertIn("n5", [visit.node["name"] for visit in session.visits])

    def step_4_it_fetches_the_repair_records_that_a_challenge_names(self):
        reader, session = self.assert_opens("shop/db", "second", **self.saved["second"])
        self.assertTrue(reader.asked_nodes and repair.read(session.envelope.note))

    def step_5_it_opens_the_earlier_value_after_a_rollback(self):
        self.w.on("heidi", "secret", "rollback", "shop/db", 1)
        self.save("shop/db", "rolled back")
        _, session = self.assert_opens("shop/db", "first")
        self.assertIn("n5", [visit.node["name"] for visit in session.visits])

        later = self.saved["repaired second"]["envelope"]
        self.assertEqual(self.assert_opens("shop/db", "first", envelope=later + self.saved["rolled back"]["envelope"])[0].asked_nodes, [])
        self.assert_refused("shop/db", "no current version", envelope=later)
        self.assertTrue(self.assert_opens("shop/db", "first", envelope=later, record=[])[0].asked_nodes, "a member names the current version")

    def step_6_it_ignores_the_record_of_a_writer_or_a_stranger(self):
        text = self.saved["rolled back"]["record"][0]
        for who, role, reason in (("ci", "writer", "signed by a writer"), ("alice", "holder", "not in the team"),
                                  ("alice", "new-owner", "has not taken the name over")):
            with self.subTest(role):
                reader = Misinformed(self.config, "shop/db", record=[self.signed_by(who, self.naming(who, role, text), "owner")])
                self.assertEqual(reader.open()[0], b"first")
                self.assertRegex(" ".join(reader.ignored), f"record: .*{reason}")

    def step_7_it_opens_what_a_departure_has_kept(self):
        w = self.w
        self.put("heidi", "shop/late", "in time")
        w.plan_removal("heidi")
        self.put("heidi", "shop/late", "too late", "--allow-outage")
        w.on("heidi", "secret", "rm", "shop/token", "--yes")
        self.save("shop/token", "removed too late")
        self.assert_refused("shop/token", "no current version", envelope=self.saved["repaired by ci"]["envelope"])
        w.sign("alice", "bob", is_forced=True)
        w.settle()

        for name, value in (("shop/db", "first"), ("shop/late", "in time"), ("shop/token", "by ci"), ("shop/large", LARGE)):
            self.agree(name)
            self.assertEqual(self.assert_opens(name, value)[0].ignored, [])

        out = w.dir / "value"
        done = world.execute(["/usr/bin/python3", "-B", PROGRAM, "walk", "shop/db", "--config", self.config, "--out", out], w.env)
        self.assertEqual(done.code, 0, done.err)
        self.assertEqual(out.read_text(), w.get("shop/db"))

    def step_8_it_refuses_what_the_departure_has_not_kept(self):
        late = self.saved["too late"]["envelope"]
        self.assert_refused("shop/late", "envelope: not kept", envelope=late)
        self.assertEqual(self.assert_opens("shop/late", "in time", envelope=late + self.saved["in time"]["envelope"])[0].asked_nodes, [])
        reader, _ = self.assert_opens("shop/token", "by ci", record=self.saved["removed too late"]["record"])
        self.assertRegex(" ".join(reader.ignored), "record: not kept")

        # Neither a withheld list nor one that has the late version counts.
        text = note.parse(self.fetched("shop/late")["removal"][0])[0]
        longer = text[:text.index(b"kept:")] + b"kept:\n- " + base64.b64encode(th.sha256(note.parse(late[0])[0])) + b"\n"
        for lists in ([], [self.signed_by("alice", longer)]):
            self.assert_refused("shop/late", "removal is missing", envelope=late, removal=lists)

    def step_9_it_follows_the_record_of_a_new_owner(self):
        w = self.w
        w.on("frank", "secret", "rm", "shop/mail", "--yes")
        self.save("shop/mail", "removed")
        w.connect("ivan")
        w.drop("frank")
        w.drop("ci")
        w.team.update(holders=["ivan"])
        w.plan("alice")
        w.sign("alice", "bob")
        w.settle()
        self.assert_refused("shop/mail", "no current version", envelope=self.saved["by frank"]["envelope"])

        refused = w.on("ivan", "secret", "restore", "shop/mail", "--json", code=3)
        w.sign("alice", "bob", change=json.loads(refused.err.splitlines()[-1])["change"])
        self.agree("shop/mail")
        reader, _ = self.assert_opens("shop/mail", "by frank", record=self.saved["removed"]["record"] + self.fetched("shop/mail")["record"])
        self.assertEqual((reader.ignored, [record.signer[0] for record in reader.verified("record")]), ([], ["owner", "new-owner"]))


if __name__ == "__main__":
    unittest.main(verbosity=2)
