#!/usr/bin/python3
# rules_test: repairs keep the stages apart, owners see them coming, and a node keeps its log key. The cases share one network, and run in order.
import base64
import hashlib
import os
import re
import unittest

import connected
import logins
import repairs
import rosters
import testnet
import wording
import world
from story import story
from testnet import stage, stages

CHECK = 1
RULES = repairs.ALLOWED + "apart: [{stages: [gate, vault], by: operator}]\n" + stages(stage("gate"), stage("vault", need=2))
SEALED_TO = ("gate:1:n1", "vault:2:n2,n3")
OPERATORS = {"n5": "op1", "n6": "op4"}  # like n1 and n4
GATE = {"replaced": "n1", "members": ("n1",), "stage": 1}
VAULT = {"replaced": "n2", "members": ("n2", "n3"), "stage": 2}


def text_of(note):
    return note.partition("\n\n")[0] + "\n"


def log_key(node, public):
    name = f"{testnet.DOMAIN}/{node}/log"
    key_id = hashlib.sha256(name.encode() + b"\n\x01" + public).hexdigest()[:8]
    return f"{name}+{key_id}+{base64.b64encode(bytes([1]) + public).decode()}"


def with_other_log_key(text, node):
    return re.sub(rf"\S+/{node}/log\+\S+", lambda _: log_key(node, os.urandom(32)), text)


@story
class Rules(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        entries = {node: {"operator": operator} for node, operator in OPERATORS.items()}
        cls.w = w = testnet.Network("repair-rules", 7, mirrors=False, entries=entries, rules=RULES, sealed_to=SEALED_TO)
        cls.addClassCleanup(w.close)
        (sealed,) = (file for file in w.served.rglob("*.note") if "envelope/v1" in file.read_text())
        cls.envelope = text_of(sealed.read_text())
        rosters.name_successors(w, ("n1", "n7"), ("n2", "n6"))
        cls.net = connected.Connected(network=w)
        cls.person, cls.owner = cls.net.person("roster"), cls.net.person(w.owner_role)
        cls.first_roster = text_of(cls.net.document("n2", "roster"))

    def repair(self, *options, code=3, person=None):
        return repairs.report((person or self.person).run("repair", "--json", *options, code=code))

    def asked(self, *replacements):
        """The pairs of nodes for which `repair` asks for consent, and its reasons for what it cannot repair."""
        report = self.repair("--dry-run", *(word for one in replacements for word in ("--replace", one)))
        reasons = [row["reason"] for row in report["shares"] if row["outcome"] == "impossible"]
        return {(row["replaced"], row["successor"]) for row in report["consents"]}, "\n".join(reasons)

    def verdict(self, successor, replaced, members, stage, envelope=None):
        """What the first member says to a coordinator that skips the command's own checks."""
        slot = {"envelope_hash": hashlib.sha256((envelope or self.envelope).encode()).digest(), "stage": stage, "slot": 1}
        request = {"step": CHECK, "replaced": replaced, "successor": successor, "members": [{"name": name} for name in members], "slots": [slot]}
        return self.net.ask(members[0], "RepairAsk", request, "RepairAnswer")["results"][0]["text"]

    def offer(self, node, note):
        (outcome,) = self.net.ask(node, "Publish", {"notes": [{"text": note.encode()}]}, "Published")["outcomes"]
        return logins.error_name(outcome["code"]) if outcome["code"] else None

    def next_roster(self, edit, step=1):
        text = edit(text_of(self.net.document("n2", "roster")))
        return re.sub(r"(?m)^version: (\d+)$", lambda old: f"version: {int(old[1]) + step}", text)

    def signed(self, text, *roles):
        notes = [testnet.signer(self.w.key_file(role), f"{testnet.DOMAIN}/{role.replace('-', '/', 1)}")(text) for role in roles]
        return text + "\n" + "".join(note.partition("\n\n")[2] for note in notes)

    def publish_roster(self, edit):
        (self.person.home / "roster").write_text(self.next_roster(edit))
        self.person.run("document", "sign", "roster", "--allow-outage")
        self.net.person("status").run("document", "status", "--allow-outage")

    def assert_key_is_kept(self, node, edit, step=1):
        text = self.next_roster(edit, step)
        self.assertEqual(self.offer("n2", self.signed(text, "roster")), "equivocation")
        (self.person.home / "roster").write_text(text)
        self.assertIn(f"{wording.CHANGES_LOG_KEY} {node}", self.person.run("document", "sign", "roster", "--no-publish", code=5).err)
        self.assertEqual((self.person.home / "roster").read_text(), text)

    def step_01_two_stages_are_never_asked_for_one_successor(self):
        self.assertEqual(self.asked("n1", "n2"), ({("n1", "n7"), ("n2", "n6")}, ""))
        pairs, reasons = self.asked("n1=n7", "n2=n7")
        self.assertEqual(pairs, {("n1", "n7")})
        self.assertIn(f"n7 {wording.RESERVED_FOR_SHARE} n1", reasons)

    def step_02_nor_for_two_successors_of_one_operator(self):
        pairs, reasons = self.asked("n1=n4", "n2=n6")
        self.assertEqual(pairs, {("n2", "n6")})
        self.assertIn("same operator, op4", reasons)

    def step_03_an_owner_sees_a_repair_from_its_first_consent(self):
        self.assertEqual(self.repair("--dry-run", code=0, person=self.owner)["waiting"], 0)
        repairs.consent(self.w, *self.repair("--replace", "n1=n7")["consents"])
        (row,) = self.repair("--dry-run", person=self.owner)["shares"]
        self.assertEqual((row["outcome"], row["node"]), ("waiting", "n1"))
        self.assertRegex(row["reason"], r"consented to give it to n7 from 2\d{3}-.*enfilade policy object plain")
        self.assertEqual(self.repair(code=0)["repaired"], 0)  # a consent alone moves nothing

    def step_04_the_status_shows_it_too(self):
        self.assertIn("consented to give shares of n1 to n7", self.owner.run("network", "status", code=None).out)

    def step_05_a_consent_from_an_earlier_run_keeps_its_successor(self):
        """n1 has no share of the other secret, but a consent for that one would cover the first too."""
        other = self.w.dir / "other.note"
        self.w.seal(id_="cd" * 16, to=("gate:1:n5", "vault:2:n2,n3"), out=other)
        self.owner.run("network", "publish", other)
        self.assertEqual(self.asked("n2")[0], {("n2", "n6")})
        self.publish_roster(lambda text: text + "# successor: n2 n7\n")
        pairs, reasons = self.asked("n2=n7")
        self.assertEqual(pairs, set())
        self.assertIn("n7 is to get the shares of n1", reasons)

    def step_06_an_operator_who_has_given_a_stage_away_gets_no_other(self):
        self.assertEqual(self.repair("--replace", "n1=n7", code=0)["repaired"], 1)
        self.assertNotIn("consented", self.owner.run("network", "status", code=None).out)
        world.until(lambda: "n1 has had a share of stage gate" in self.verdict("n5", **VAULT), 10, "n2 refuses")
        self.assertIn("same operator, op1", self.asked("n2=n5")[1])

    def step_07_nor_after_that_node_has_left_the_roster(self):
        self.w.localnet("kill", "n1")
        self.net.person("status").run("document", "status", "--revoke-node", "n1")
        self.publish_roster(lambda text: rosters.without(text, "n1"))
        world.until(lambda: "# former-node: n1 " in self.net.document("n2", "roster"), 10, "n2 has the roster")
        self.w.localnet("kill", "n2")
        self.w.localnet("start", "n2")
        self.net.wait_until_caught_up("n2")
        self.assertIn("same operator, op1", self.verdict("n5", **VAULT))
        self.assertIn("same operator, op1", self.asked("n2=n5")[1])
        self.assertIn(wording.NO_CONSENT, self.verdict("n6", **VAULT))
        self.assertEqual(self.asked("n2=n6"), ({("n2", "n6")}, ""))

    def step_08_the_roster_reserves_a_successor(self):
        gate = GATE | {"replaced": "n7", "members": ("n7",)}
        self.assertIn(f"n6 {wording.RESERVED_FOR_SHARE} n2", self.verdict("n6", **gate))
        self.assertIn("same operator, op4", self.verdict("n4", **gate))
        self.assertIn(wording.NO_CONSENT, self.verdict("n6", **VAULT))

    def step_09_a_withdrawn_version_is_repaired_too(self):
        second = self.w.dir / "second.note"
        self.w.seal(generation=2, to=("gate:1:n7", "vault:2:n3,n4"), out=second)
        self.owner.run("network", "publish", second)
        self.net.person("status").run("document", "status", "--withdraw-older")
        repairs.consent(self.w, *self.repair("--replace", "n2=n6")["consents"])
        self.assertEqual(self.repair("--replace", "n2=n6", code=0)["repaired"], 2)  # with the other secret

    def step_10_an_owner_cannot_lower_need_by_editing_the_envelope(self):
        edited = self.envelope.replace("need: 2", "need: 1").replace(self.w.secrets["unlock"].id, "ab" * 16)
        self.assertIsNone(self.offer("n2", self.signed(edited, self.w.owner_role)))
        self.assertIn(f"the policy {wording.REQUIRES_AT_LEAST} 2", self.verdict("n6", "n2", ("n2",), 2, edited))

    def step_11_a_listed_node_keeps_its_log_key(self):
        for step in (1, 2):  # skipping a version does not help
            self.assert_key_is_kept("n3", lambda text: with_other_log_key(text, "n3"), step)

    def entry_of_n1(self):
        return re.search(r"(?ms)^  - name: n1\n.*?(?=^  - name)", self.first_roster)[0]

    def step_12_a_former_node_keeps_its_log_key(self):
        other_line = f"# former-node: n1 {os.urandom(32).hex()}\n"
        self.assert_key_is_kept("n1", lambda text: text + other_line)
        self.assert_key_is_kept("n1", lambda text: re.sub(r"# former-node: n1 .*\n", other_line, text))
        self.assert_key_is_kept("n1", lambda text: text.replace("nodes:\n", "nodes:\n" + with_other_log_key(self.entry_of_n1(), "n1")))

    def step_13_even_after_a_roster_without_its_line(self):
        line = re.search(r"# former-node: n1 .*\n", self.net.document("n2", "roster"))[0]
        self.publish_roster(lambda text: text.replace(line, ""))
        world.until(lambda: line not in self.net.document("n2", "roster"), 10, "n2 has the roster")
        self.assert_key_is_kept("n1", lambda text: text + f"# former-node: n1 {os.urandom(32).hex()}\n")
        self.assert_key_is_kept("n1", lambda text: text.replace("nodes:\n", "nodes:\n" + with_other_log_key(self.entry_of_n1(), "n1")))
        self.assertIsNone(self.offer("n2", self.signed(self.next_roster(lambda text: text + line), "roster")))

    def step_14_the_root_role_can_correct_a_key(self):
        text = self.next_roster(lambda text: with_other_log_key(text, "n4"))
        self.assertIsNone(self.offer("n2", self.signed(text, "roster", "root-a", "root-b")))


if __name__ == "__main__":
    unittest.main()
