#!/usr/bin/python3
# first_command_test: approvers who connected before the network had any HSM node need no other command before `enfilade approve`.
import json
import re
import unittest

from founded import Administered


class WithApprovers(Administered):
    def connect_holders(self):
        super().connect_holders()
        self.approvers = {row["name"]: row["key"] for row in self.described["holders"]}
        for who in ("uma", "victor", "nobody"):
            self.connect(who)
            self.approvers[who] = self.described["holders"].pop()["key"]


class FirstCommand(unittest.TestCase):
    def test_a_standing_approval_is_given_and_withdrawn(self):
        w = WithApprovers("first-command", tpm=False)
        self.addCleanup(w.close)
        w.on("frank", "plan", "--export", "network.yaml")
        keys = ",".join(w.approvers[who] for who in ("uma", "victor", "frank"))
        w.on("frank", "policy", "new", "--defaults", "--name", "backups", "--approvers", keys, "--approvals", 1, "--out", "policies/backups.yaml")
        draft = w.home("frank") / "policies/backups.yaml"
        draft.write_text(draft.read_text().replace("within_s: 900", "within_s: 900, standing: {uses: 20, lifetime_s: 604800}"))
        w.sign("alice", "bob", "frank", change=json.loads(w.on("frank", "plan", "network.yaml", "--json").out)["id"])
        w.settle()
        w.on("frank", "secret", "put", "shop/backup", "--policy", "backups", stdin=b"value")
        get = ("secret", "get", "shop/backup", "--wait-for-approval", 0)

        given = w.on("uma", "approve", "standing", "--secret", "shop/backup", "--uses", 10, "--until", "1h", "--comment", "drill")
        self.assertEqual(w.on("web-1", *get).out, "value")
        w.on("victor", "approve", "withdraw", re.search(r"\b[0-9a-f]{16}\b", given.out)[0])
        w.on("web-1", *get, code=3)
        self.assertNotIn("roster", w.on("nobody", "approve", code=3).err)

        self.assertIn("The approver uma is revoked", w.on("c1", "revoke", "uma").out)
        self.assertIn("add --approver or --member", w.on("c1", "revoke", "frank", code=2).err)
        self.assertIn("repeat this command with --approver", w.on("c1", "revoke", "--member", "frank").out)
        w.on("frank", "approve", "standing", "--secret", "shop/backup", "--uses", 10, "--until", "1h", "--comment", "he is still an approver")
        self.assertEqual(w.on("web-1", *get).out, "value")
        lifted = w.on("c1", "document", "status", "--lift-revocations", "--out", "status.note").err
        self.assertRegex(lifted, r"lifts the revocation of approver or signer \S*uma\n")


if __name__ == "__main__":
    unittest.main()
