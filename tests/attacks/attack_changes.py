#!/usr/bin/python3
# attack_changes: somebody who may post items forges changes, signatures and cancellations, or hides what a change does.
import hashlib
import json
import re
import unittest

import logins
import testnet
import wording
from connected import Connected


def split(path):
    """Returns the change in a carried file, and its signature records."""
    text, end, records = path.read_bytes().partition(b"end: change\n")
    return text + end, re.findall(rb"(?s)enfilade: change-signature.*?end: signature\n", records)


def id_of(text):
    return hashlib.sha256(text).hexdigest()[:32]


class Changes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        network = testnet.Network("changes", 3)
        cls.addClassCleanup(network.close)
        cls.net, cls.w = Connected(network=network), network
        cls.planner, cls.status = cls.net.person("roster"), cls.net.person("status")
        cls.planner.run("plan", "--export", "network.yaml")
        cls.described = (cls.planner.home / "network.yaml").read_text()

    def put(self, topic, body):
        for node in self.net.nodes:
            self.assertEqual(self.net.ask(node, "ItemPut", {"item": {"topic": topic, "body": body}}, "Posted")["code"], 0)

    def post(self, text, records=()):
        self.put(f"change/{id_of(text)}", text)
        for record in records:
            self.put(f"change/{id_of(text)}/signatures", record)
        return id_of(text)

    def state(self, id_):
        return json.loads(self.status.run("change", "show", id_, "--json").out)["state"]

    def planned(self, days, *options):
        (self.planner.home / "network.yaml").write_text(f"{self.described}retention_days: {days}\n")
        self.planner.run("plan", "--out", "carried", *options)
        return split(self.planner.home / "carried")

    def test_a_complete_change_under_another_root(self):
        other = testnet.Network("changes", 3)
        self.addCleanup(other.close)
        self.assertEqual(other.domain, self.w.domain)
        file, carried = other.dir / "network.yaml", other.dir / "carried"
        file.write_text(other.run("plan", "--export", config="client").out.partition("workloads:")[0] + "workloads: []\n")
        other.run("plan", file, "--allow-removals", "--out", carried, "--sign", "--key", other.key_file("inventory"), config="client")
        text, records = split(carried)
        self.assertIn(b"revoke-device: ", text)
        id_ = self.post(text, records)
        self.assertEqual(self.state(id_), "outdated")
        self.status.run("change", "apply", id_, code=2)
        self.assertIn(wording.OTHER_ROOT, self.net.person("inventory").run("change", "sign", carried, code=5).err)
        self.assertEqual(self.w.enfilade("open", "unlock").code, 0)

    def test_an_edit_is_added_to_signed_documents(self):
        text, (record,) = self.planned(401, "--sign")
        forged = text.replace(b"end: change\n", b"revoke-node: n1\nend: change\n")
        moved = record.replace(hashlib.sha256(text).hexdigest().encode(), hashlib.sha256(forged).hexdigest().encode())
        id_ = self.post(forged, [record, moved])
        self.assertEqual(self.state(id_), "waiting")
        self.assertIn(wording.SIGNATURES_MISSING, self.status.run("change", "apply", id_, code=2).err)

    def test_a_change_under_the_id_of_another(self):
        text, _ = self.planned(402)
        other, _ = self.planned(1)
        self.put(f"change/{id_of(text)}", other)
        self.status.run("change", "show", id_of(text), code=2)
        self.status.run("change", "show", id_of(other), code=2)

    def test_cancellations_and_reports_of_others(self):
        text, _ = self.planned(403)
        id_ = self.post(text)
        statement = f"enfilade: change-cancellation/v1\nnetwork: {self.w.domain}\nchange: {hashlib.sha256(text).hexdigest()}\n".encode()

        def cancel(role, signed):
            key = logins.key_of(self.w, role)
            self.put(f"change/{id_}/cancelled", f"key: {logins.public(key).hex()}\ncancellation: {key.sign(signed).hex()}\n".encode())
            return self.state(id_)
        self.put(f"change/{id_}/result", b"\x1b[2Japplied\nSigned")
        self.assertIn("reports: \\x1b[2Japplied\\x0aSigned", self.status.run("change", "show", id_).out)
        self.assertEqual(cancel(self.w.owner_role, statement), "waiting")
        self.assertEqual(cancel("root-a", statement.replace(b"cancellation", b"approval")), "waiting")
        self.assertEqual(cancel("root-a", statement), "cancelled")

    def test_a_lifted_halt_hides_another(self):
        self.status.run("document", "status", "--halt-node", "n2", "--halt-node", "n3")
        self.planner.run("plan", "--lift-halt", "node/n2", "--lift-halt", "node/n3", "--out", "carried")
        both = (self.planner.home / "carried").read_bytes()
        holder = self.net.person("root-a")
        (holder.home / "carried").write_bytes(both.replace(b"lift-halt: node/n3\n", b""))
        self.assertIn(wording.LIFT_ONLY, holder.run("change", "sign", "carried", code=5).err)
        id_ = self.post(both)
        for who in ("root-a", "root-b"):
            self.net.person(who).run("change", "sign", id_, "--wait", "0")
        self.status.run("change", "apply", id_)

    def test_the_policy_role_alone_weakens_the_version_before(self):
        draft, = (self.planner.home / "policies").iterdir()
        original = draft.read_text()
        self.addCleanup(draft.write_text, original)
        draft.write_text(re.sub(r"chain_lifetime_s: \d+", "chain_lifetime_s: 60", original))
        self.assertNotIn("in full", self.planner.run("plan", "--dry-run").out)
        rules = testnet.stages(testnet.stage("gate", '{network: {cidrs: ["0.0.0.0/0"]}}'))
        weak = self.w.sign_policy(rules, version=2, roles=["policy"])
        for node in self.net.nodes:
            with logins.Line(self.w, node) as line:
                line.log_in(logins.key_of(self.w, "policy"))
                self.assertEqual(line.publish(weak.read_text()), ["ok"])
        draft.write_text(re.sub(r"chain_lifetime_s: \d+", "chain_lifetime_s: 60", weak.read_text().partition("\n\n")[0] + "\n"))
        shown = self.planner.run("plan", "--dry-run").out
        self.assertIn("in full", shown)
        self.assertIn("0.0.0.0/0", shown)


if __name__ == "__main__":
    unittest.main()
