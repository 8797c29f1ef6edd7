#!/usr/bin/python3
# emergency_test: `enfilade revoke` and `enfilade halt` on a network that was founded the connected way.
import json
import re
import unittest

import wording
from changes import Case
from story import story


@story
class Emergency(Case):
    def status(self):
        """The text of the current status, as a holder fetches it from the nodes."""
        self.w.on("alice", "device", "list")
        return next(self.w.home("alice").rglob("status.note")).read_text()

    def step_1_a_mistake_changes_nothing(self):
        w = self.w
        for who, words, advice in (("alice", "revoke web-1", "must run this command: example.net/c1"),
                                   ("frank", "halt network", "must run this command: example.net/c1"),
                                   ("frank", "halt network", "give the status key with --key"),
                                   ("c1", "revoke web-1 wbe-2", "has the name 'wbe-2'"),
                                   ("c1", "revoke --node web-1", "no node 'web-1'"),
                                   ("c1", "revoke --node --member web-1", "no name for --node or --member"),
                                   ("c1", "revoke --standing web-1", "standing approval"),
                                   ("c1", "halt web-1", "`enfilade revoke` stops a workload"),
                                   ("c1", "halt policy/n1", "no policy 'n1'"),
                                   ("c1", "halt", "an argument is missing"),
                                   ("stranger", "halt network", "enfilade connect")):
            with self.subTest(words):
                self.assertIn(advice, w.on(who, *words.split(), code=2).err)
        self.assertEqual(w.on("c1", "revoke", "nobody", "--json", code=2).error, "not-found")
        self.assert_opens()

    def step_2_a_halt_is_undone_by_the_command_that_it_prints(self):
        w = self.w
        for operand in ("network", "frank"):
            with self.subTest(operand):
                w.on("c1", "halt", operand)
                self.assertFalse(self.opens())
                if operand == "network":
                    refused = w.on("frank", "secret", "put", "shop/new", "--json", stdin=b"new", code=3)
                    self.assertEqual(refused.error, "policy")
                    self.assertIn("--lift-halt network", refused.err)
                undo = re.search(r"`enfilade (plan .*?)`", w.on("c1", "halt", operand).out)[1]
                change = json.loads(w.on("alice", *undo.split(), "--json").out)
                w.sign("bob", change=change["id"])
                self.assert_opens()

    def step_3_a_name_with_two_meanings_is_not_guessed(self):
        w = self.w
        w.describe("workloads", "n1", fingerprint=w.begin("twin", "enroll", w.invitation, "--name", "n1")["fingerprint"])
        policies = w.home("c1") / "policies"
        (policies / "n2.yaml").write_text(re.sub(r"^name: .*", "name: n2", (policies / "frank.yaml").read_text(), flags=re.M))
        w.change("erin", "grace", "frank")
        self.assertIn("add --workload or --node", w.on("c1", "revoke", "n1", code=2).err)
        self.assertIn("write node/n2 or policy/n2", w.on("c1", "halt", "n2", code=2).err)
        w.on("c1", "revoke", "--workload", "n1")
        w.on("c1", "halt", "policy/n2")
        self.assertRegex(w.on("alice", "device", "list").out, r"(?m)^n1 .*# revoked$")
        self.assertNotRegex(self.status(), r"node: \"?n[12]")
        self.assert_opens()

    def step_4_a_hash_is_revoked(self):
        self.w.on("c1", "revoke", "--standing", "ab" * 32)
        self.assertIn("ab" * 32, self.status())

    def step_5_success_means_that_every_node_has_it(self):
        w = self.w
        w.kill("n4")
        self.assertRegex(w.on("c1", "revoke", "web-1", code=4).err, r"missing at: n4.*already enforce it.*`enfilade revoke NODE`")
        self.assertIn("revoked", w.on("web-1", "secret", "get", "shop/db", code=3).err)
        self.assertIn("--lift-revocation n4", w.on("c1", "revoke", "n4").out)
        result = json.loads(w.on("c1", "revoke", "web-1", "n4", "--json").out)
        self.assertEqual([(each["kind"], each["name"]) for each in result["revoked"]], [("workload", "web-1"), ("node", "n4")])
        self.assertEqual(result["nodes"], 4)
        self.assertIn(f"version: {result['status']}\n", self.status())
        self.assertIn("revoked", w.on("web-1", "secret", "get", "shop/db", code=3).err)

    def step_6_the_guard_is_not_asked(self):
        """A policy that its owner has not signed is waiting. The guard would read the secrets, and object to it."""
        w = self.w
        w.on("grace", "document", "renew", "frank", "--out", "waiting.note")
        w.on("grace", "network", "publish", "waiting.note")
        self.assertEqual(w.on("c1", "revoke", "n2").err, "")  # n3 is the last member of the other stage
        self.assertIn("The node n3 is halted", w.on("c1", "halt", "node/n3").out)
        self.assertIn("--lift-halt node/n3", w.on("frank", "secret", "put", "shop/new", "--policy", "frank", stdin=b"new", code=3).err)
        self.assertIn("policy frank, version 2; the status still names version 1", w.on("c1", "document", "status").err)

    def step_7_without_a_majority_the_suggested_commands_reach_the_rest(self):
        w = self.w
        w.kill("n1")
        w.kill("n3")
        sign, publish = re.findall(r"`enfilade (.*?)`", w.on("c1", "halt", "network", code=4).err.splitlines()[-1])
        w.on("c1", *sign.split())
        self.assertIn(f"1 of 3 {wording.NODES_HAVE_IT}", w.on("c1", *publish.split(), code=4).err)


if __name__ == "__main__":
    unittest.main()
