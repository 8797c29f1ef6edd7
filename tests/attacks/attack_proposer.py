#!/usr/bin/python3
# attack_proposer: one administrator, who also has a status key, proposes what the others type, but with a false date, list or status.
import hashlib
import json
import re
import unittest

import adding
from attack_add import END, altered, block_of, sha256, with_block
from status_keys import StatusKeys, date, text_of, version_of, with_value
from story import story
from world import until


@story
class Proposer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = adding.before_first_change("false-proposal")
        cls.addClassCleanup(cls.w.close)
        adding.first_change(cls.w)
        cls.file = cls.w.dir / "proposed"

    def planned(self, *command, names=""):
        """Returns Alice's honest change without her signature."""
        self.file.unlink(missing_ok=True)
        adding.run(self.w, "alice", " ".join((*command, str(self.file))), names)
        return self.file.read_bytes().partition(END)[0] + END

    def post(self, change):
        self.file.write_bytes(change)
        self.w.on("alice", "change", "sign", self.file, "--skip-tpm-proof")
        self.w.on("alice", "change", "send", self.file)
        return hashlib.sha256(change).hexdigest()[:32]

    def with_status(self, change, **values):
        """The base gets an earlier status with these values, which no node has seen."""
        status = block_of(change, "status", "base")
        text = with_value(text_of(status), "version", version_of(status) - 1)
        for key, value in values.items():
            text = with_value(text, key, value)
        return with_block(change, status, StatusKeys(self.w).sign(text, "c1"), "base")

    def get(self, name, workload="web-1", code=0):
        return self.w.on(workload, "secret", "get", name, code=code).out

    def step_1_a_status_that_halts_the_policy_hides_nothing(self):
        w = self.w
        w.on("heidi", "secret", "put", "shop/db", stdin=b"old")
        w.on("c1", "document", "status")
        w.enroll("web-2")
        command = "add --workloads web-2"
        change = self.post(self.with_status(self.planned(command, "--file", names="web-2"), halts="[{policy: frank}]"))

        self.assertIn("web-2 can now open shop/", w.on("bob", "change", "show", change).out)
        self.assertRegex(w.on("bob", "change", "show", self.file).out, r"Without a connection, .* \(halts: 1\) are taken from the proposer")
        for seen in adding.agree(w, ("bob", "frank"), command, "web-2"):
            self.assertIn("web-2 can now open shop/", seen)
            self.assertNotIn("No policy admits", seen)

    def step_2_a_status_without_a_revocation_is_pointed_out(self):
        w = self.w
        w.on("c1", "revoke", "web-2")
        w.on("c1", "halt", "policy/frank")
        change = json.loads(w.on("alice", "plan", "--lift-halt", "policy/frank", "--json").out)["id"]
        self.assertNotIn("lacks further revocations", w.on("bob", "change", "show", change).out)

        w.on("c1", "halt", "node/n4")  # to the signers, a halt after the plan looks like one that the proposer has left out
        self.assertIn("lacks further revocations, halts or withdrawals", w.on("bob", "change", "show", change).out)
        w.on("alice", "change", "cancel", change)
        w.planned = json.loads(w.on("alice", "plan", "--lift-halt", "policy/frank", "--lift-halt", "node/n4", "--json").out)["id"]
        w.sign("alice", "bob")
        w.settle("alice")

    def step_3_a_backdated_removal_sets_nothing_aside(self):
        w = self.w
        w.connect("dave")
        command = "add --replace heidi=dave"
        earlier = re.search(rb"created: (.*)", self.planned(command, "--file", names="dave"))[1]
        until(lambda: date(0).encode() > earlier, 5, "the next second begins")
        w.on("heidi", "secret", "put", "shop/db", stdin=b"new")
        w.on("heidi", "secret", "put", "shop/key", stdin=b"only")

        honest = self.planned(command, "--file", names="dave")
        kept = block_of(honest, "removal")
        none = re.sub(r"(?ms)^kept:.*", "kept: []\n", kept)
        base, step, steps = altered(with_block(honest, kept, none), "root", sha256(kept), sha256(none)).partition(b"step: 1\n")
        created = re.search(rb"created: (.*)", honest)[1]
        type(self).change = self.post(base.replace(b"created: " + created, b"created: " + earlier) + step + steps.replace(created, earlier))

        for who in ("frank", "bob"):  # an owner who is no administrator, and an administrator who owns nothing
            self.assertIn("enfilade revoke --member heidi", adding.run(w, who, command, "dave", code=5).err)
            self.assertIn("enfilade revoke --member heidi", w.on(who, "change", "sign", self.change, code=5).err)
        self.assertEqual((self.get("shop/db"), self.get("shop/key")), ("new", "only"))

    def step_4_an_owner_adopts_a_version_after_its_policy_has_changed(self):
        w = self.w
        w.on("bob", "change", "sign", self.change, "--force")
        adding.agree(w, ("frank",), "add --replace heidi=dave --force", "dave")
        w.enroll("web-3")
        adding.agree(w, ("alice", "bob", "dave"), "add --workloads web-3", "web-3")
        until(lambda: "set_aside" in json.loads(w.on("dave", "secret", "list", "--json").out), 20, "the nodes have set the versions aside")

        w.on("dave", "secret", "restore", "shop/key", "--adopt", 1)
        self.assertEqual(self.get("shop/key"), "only")
        [version] = json.loads(w.on("dave", "secret", "history", "shop/key", "--json").out)["versions"]
        keys = StatusKeys(w)
        wanted = {"wants": [{"type": "envelope", "name": version["envelope"]}]}
        [envelope] = keys.line("n1").get("GetDocuments", wanted, "Documents")["notes"]
        self.assertIn(f"policy_hash: {sha256(text_of(keys.held('n1', 'policy')))}", envelope["text"].decode())

    def step_5_nobody_adopts_under_a_policy_that_no_owner_has_signed(self):
        w, keys = self.w, StatusKeys(self.w)
        policy = text_of(keys.held("n1", "policy"))
        weaker = with_value(policy, "version", version_of(policy) + 1).replace("audit: confirmed", "audit: local")
        keys.offer_all(keys.sign(weaker, "alice", "bob"))

        status = text_of(keys.status("c1", revoked=["web-2"]))
        status = status.replace(f"version: {version_of(policy)}\n    hash: {sha256(policy)}",
                                f"version: {version_of(weaker)}\n    hash: {sha256(weaker)}")
        keys.offer_all(keys.sign(status, "c1"))
        self.assertIn("that an owner has signed is in force", w.on("dave", "secret", "restore", "shop/db", "--adopt", 2, code=3).err)


if __name__ == "__main__":
    unittest.main()
