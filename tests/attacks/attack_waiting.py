#!/usr/bin/python3
# attack_waiting: somebody misuses a change that waits for its signatures or its repair, or one that was given up or undone.
import base64
import json
import re
import unittest

import adding
import root_chain
from attack_add import END, block_of
from status_keys import NODES, StatusKeys
from story import story
from three_people import ThreePeople
from world import until

SIGNERS = ("alice", "carol")
FORMER = ("mallory", "oscar")


@story
class Waiting(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = ThreePeople("waiting")
        cls.addClassCleanup(cls.w.close)
        cls.w.on("carol", "secret", "put", "shop/db", stdin=b"one")
        cls.file, cls.root = cls.w.dir / "replacement", cls.w.dir / "root"

    def changes(self):
        return json.loads(self.w.on("alice", "change", "list", "--json").out)["changes"]

    def cancel_all(self):
        for change in self.changes():
            self.w.on("alice", "change", "cancel", change["id"])

    def step_1_a_proposal_has_one_name_more(self):
        w = self.w
        self.addCleanup(self.cancel_all)
        for name in ("web-2", "intruder"):
            w.enroll(name)
            self.addCleanup(w.interrupt, name)

        adding.run(w, "bob", "add --workloads web-2,intruder", "web-2 intruder")
        refused = adding.run(w, "alice", "add --workloads web-2", "web-2", code=5)
        self.assertRegex(refused.err, r"Only in the proposed change:\n.*intruder")
        self.assertEqual([change["state"] for change in self.changes()], ["waiting"])

    def step_2_both_proposals_of_one_person_are_completed(self):
        w = self.w
        for host in ("c1", "n2"):
            w.kill(host, ["signer"])
            self.addCleanup(w.node, host, "start")
        self.addCleanup(self.cancel_all)

        first, second = "add --team mail/=carol --wait 0", "add --team glass/=carol --wait 0"
        for who, command in (("carol", first), ("carol", second), ("alice", first)):
            adding.run(w, who, command)
        self.assertIn("carol has signed change", adding.run(w, "bob", second, code=2).err)
        self.assertEqual(sorted(change["state"] for change in self.changes()), ["ready", "waiting"])

    def step_3_a_replacement_waits_with_two_signed_rosters(self):
        w = self.w
        for name in FORMER:
            w.connect(name)
        adding.agree(w, SIGNERS, "add --admins mallory,oscar", "mallory oscar")
        self.root.write_text(StatusKeys(w).held("n1", "root"))

        for name in ("n5", "n6"):
            w.places[name] = ["--region", name, "--operator", "carol"]
            w.join(name)
            w.kill(name)
            w.interrupt(name)
        for who in SIGNERS:
            adding.run(w, who, "add --replace n3=n5 --nodes n5=carol,n6=carol --wait 0", "n5 n6")
        until(lambda: "n5 to start" in self.changes()[0]["report"], 30, "the signer waits for n5")
        self.assertEqual(self.changes()[0]["steps"], 3)
        w.on("bob", "change", "show", "--out", self.file)

    def step_4_former_administrators_add_a_revocation(self):
        w, forged = self.w, self.w.dir / "forged"
        for who in SIGNERS:
            adding.run(w, who, "remove mallory oscar")
        self.assertEqual([change["state"] for change in self.changes()], ["applying"], "the honest change continues")

        forged.write_bytes(self.file.read_bytes().partition(END)[0] + b"revoke-node: n1\n" + END)
        for who in FORMER:
            w.on(who, "change", "sign", forged, "--root-hash", root_chain.hash_of(self.root.read_text()),
                 "--key", w.home(who) / ".config/enfilade/key.pem")
        self.assertEqual(json.loads(w.on("alice", "change", "show", forged, "--json").out)["state"], "outdated")
        self.assertIn("outdated", w.on("c1", "change", "apply", forged, code=2).err)

    def step_5_the_abandoned_removal_is_published(self):
        w, keys = self.w, StatusKeys(self.w)
        removal = keys.sign(block_of(self.file.read_bytes(), "roster"), *SIGNERS)
        self.assertNotIn("- name: n3", removal)
        for line in removal.splitlines()[-2:]:
            self.assertIn(base64.b64decode(line.split()[-1])[4:].hex(), self.file.read_text(), "any reader of the change has this signature")

        adding.agree(w, SIGNERS, "remove n5")
        for node in NODES:
            self.assertEqual(keys.offer(node, removal), "stale")
            self.assertIn("- name: n3", keys.held(node, "roster"))
        self.assertEqual(w.on("web-1", "secret", "get", "shop/db").out, "one")

    def step_6_an_earlier_line_brings_a_removed_status_key_back(self):
        w = self.w
        self.addCleanup(self.cancel_all)
        line = re.search(r"\{name: n2, key: \S+\}", w.on("alice", "plan", "--export").out)[0].encode() + b"\n"
        adding.agree(w, SIGNERS, "add --only-signers c1")
        self.assertIn("was removed earlier, and may not return", w.on("alice", "add", "--signers", "n2", stdin=line, code=2).err)


if __name__ == "__main__":
    unittest.main()
