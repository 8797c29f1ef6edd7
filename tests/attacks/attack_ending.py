#!/usr/bin/python3
# attack_ending: a dishonest node claims that a lost removal was applied, and that an applied addition was lost.
"""The test stores what the node invents under an administrator's name, because a node can name any author."""
import hashlib
import json
import re
import time
import unittest

import adding
import logins
from enfilade_ref import note
from status_keys import NODES, StatusKeys
from story import story
from three_people import ThreePeople


@story
class Endings(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = ThreePeople("ending")
        cls.addClassCleanup(w.close)
        cls.keys = StatusKeys(w)
        w.connect("dave")
        for host in ("c1", "n2"):
            w.kill(host, ["signer"])

        cls.removal, cls.addition = (cls.complete(command) for command in ("remove web-1", "add --auditors dave"))
        w.on("c1", "change", "apply", cls.addition)

    @classmethod
    def complete(cls, command):
        for who in ("alice", "bob"):
            said = adding.run(cls.w, who, f"{command} --wait 0 --json", "dave").out
        return json.loads(said)["id"]

    def ask(self, node, who, name, values, answer="Posted"):
        with logins.Line(self.w, node) as line:
            line.log_in(self.keys.key(who))
            return line.get(name, values, answer)

    def items(self, prefix):
        return self.ask("n1", "c1", "ItemsGet", {"prefix": f"change/{prefix}"}, "Items")["items"]

    def store(self, nodes, who, topic, body):
        item = {"topic": f"change/{topic}", "body": body, "hash": hashlib.sha256(body).digest(), "expires_ms": int(time.time() + 3600) * 1000}
        for node in nodes:
            self.assertEqual(self.ask(node, who, "ItemPut", {"item": item})["code"], 0)

    def delete(self, prefix):
        for item in self.items(prefix):
            for node in NODES:
                self.ask(node, "c1", "ItemDelete", {"topic": item["topic"], "hash": item["hash"]})

    def claim(self, nodes, who, change, ending):
        """Replaces the true record of the change's ending."""
        self.delete(f"{change}/ending")
        text = f"enfilade: change-ending/v1\nnetwork: {self.w.domain}\nchange: {self.items(change)[0]['hash'].hex()}\nending: {ending}\n"
        key = self.keys.key(who)
        self.store(nodes, who, f"{change}/ending", note.sign(text.encode(), (key, note.Key("status", logins.public(key)))))
        if ending == "lost":
            self.store(nodes, who, f"lost/{change}", b"auditor dave\nalice, bob\n")

    def state(self, change):
        return json.loads(self.w.on("carol", "change", "show", change, "--json").out)["state"]

    def called_lost(self):
        said = self.w.on("carol", "change", "list").out + self.w.on("carol", "network", "status", code=None).out
        return set(re.findall(r"change (\w+) was not applied", said))

    def step_1_the_signer_has_recorded_both_endings(self):
        self.assertEqual([len(self.items(f"{change}/ending")) for change in (self.removal, self.addition)], [1, 1])
        self.assertEqual((self.state(self.removal), self.state(self.addition), self.called_lost()), ("outdated", "applied", {self.removal}))

    def step_2_the_documents_overrule_a_host_with_a_status_key(self):
        self.claim(NODES, "c1", self.addition, "lost")
        self.claim(NODES, "c1", self.removal, "applied")
        self.assertEqual((self.state(self.removal), self.state(self.addition), self.called_lost()), ("outdated", "applied", {self.removal}))

    def step_3_a_record_hides_no_change_that_can_be_applied(self):
        self.w.on("c1", "halt", "node/n4")
        lift = json.loads(self.w.on("alice", "plan", "--lift-halt", "node/n4", "--json").out)["id"]
        for who in ("alice", "bob"):
            self.w.on(who, "change", "sign", lift, "--wait", "0")
        self.claim(NODES, "c1", lift, "applied")
        self.assertEqual(self.state(lift), "ready")
        self.w.on("c1", "change", "apply")

    def step_4_a_node_invents_a_record_that_no_document_contradicts(self):
        """The lift might have ended the workload's revocation."""
        self.claim(["n3"], "alice", self.removal, "applied")
        self.assertEqual(self.state(self.removal), "outdated")
        refused = self.w.on("carol", "change", "sign", self.removal, code=2).err
        self.assertIn("may have been applied earlier", refused)
        self.assertNotIn("again", refused)

        self.claim(NODES, "c1", self.removal, "applied")
        self.assertEqual(self.state(self.removal), "applied")
        self.assertIn("has recorded change", self.w.on("carol", "change", "sign", self.removal, code=2).err)

    def step_5_a_node_invents_the_loss_of_a_change_that_was_deleted(self):
        self.delete("lost/")
        self.claim(["n3"], "alice", self.addition, "lost")
        self.delete(self.addition)
        self.assertEqual(self.called_lost(), set())


if __name__ == "__main__":
    unittest.main()
