#!/usr/bin/python3
# fleet_test: any two administrators add workloads, one that is absent holds back no other, and a refusal says its true cause.
import concurrent.futures
import json
import re
import unittest

import founded
import wording
from story import story

VALUE = "open sesame"


@story
class Fleet(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = founded.Certified("fleet")
        cls.addClassCleanup(w.close)
        w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())

    def step_1_an_absent_workload_holds_back_no_other(self):
        """Bob and Carol sign, so Alice's CA is not needed. They wait for the absent one at the same time."""
        w = self.w
        w.enroll("web-2")
        w.enroll("web-3")
        w.interrupt("web-3")
        w.plan("c1")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            signed = list(pool.map(lambda who: w.on(who, "change", "sign", w.planned, seconds=120), ("bob", "carol")))
        for done in signed:
            self.assertIn("device certify web-3", done.err)
            self.assertNotIn("certificate of web-3", done.err)
        self.assertEqual(w.finish("web-2")["state"], "enrolled")
        for said in (w.plan("c1", "--check", code=3).err, w.on("alice", "network", "status", code=None).out):
            self.assertEqual(re.findall(r"workload (\S+) has no certificate", said), ["web-3"])

        self.assertEqual(w.enroll("web-3")["state"], "pending", "its TPM is not proven, so it has no certificate")
        self.assertIn(f"the TPM of web-3 {wording.TPM_CONFIRMED}", w.on("alice", "device", "certify", "web-3").err)
        self.assertEqual(w.finish("web-3")["state"], "enrolled")
        w.plan("c1", "--check")
        self.assertNotIn("no certificate", w.on("alice", "network", "status", code=None).out)

    def step_2_a_workload_that_the_policy_does_not_name_is_told_so(self):
        refused = self.w.on("web-2", "secret", "get", "shop/db", code=3)
        self.assertIn(f"policy frank {wording.WORKLOAD_NOT_NAMED} web-2", refused.err)
        self.assertNotIn("not enrolled", refused.err)
        self.assertNotIn("web-1", refused.err)

    def step_3_one_administrator_cannot_add_a_node(self):
        w = self.w
        w.join("n5")
        self.addCleanup(w.describe, "nodes", "n5")
        self.assertTrue(json.loads(w.plan("alice", "--sign").out)["changed"])
        self.addCleanup(w.on, "alice", "change", "cancel", w.planned)
        again = json.loads(w.plan("alice", "--sign").out)
        self.assertEqual((again["state"], again["changed"]), ("waiting", False))
        self.assertEqual([(row["role"], row["lacking"]) for row in again["signers"]], [("roster role", 1)])

    def step_4_mistakes_about_administrators_are_refused(self):
        w = self.w
        cases = {"name at least three": ["alice", "bob"], "has no bobby": ["alice", "bobby", "carol"], "listed twice": ["alice", "alice", "bob"],
                 "or list three `administrators`": []}
        self.addCleanup(w.described.update, administrators=list(founded.ADMINS))
        for words, w.described["administrators"] in cases.items():
            self.assertIn(words, w.plan("alice", "--dry-run", code=2).err)

    def step_5_a_listed_role_is_taken_from_the_administrators(self):
        w = self.w
        w.described["roles"] = {"policy": {"threshold": 2, "holders": ["carol", "frank"]}}
        self.addCleanup(w.described.pop, "roles")
        signers = {row["role"]: [holder["name"] for holder in row["holders"]] for row in json.loads(w.plan("alice", "--dry-run").out)["signers"]}
        self.assertEqual((signers["root role"], signers["new policy role"]), (list(founded.ADMINS), ["carol", "frank"]))

    def step_6_connect_says_whether_it_has_written_a_key(self):
        command = ("zoe", "connect", self.w.invitation, "--device-ca", "--json")
        first, second = self.w.on(*command), self.w.on(*command)
        self.assertIn("device-ca.key, not encrypted", first.err)
        self.assertEqual([json.loads(first.out)[key] for key in ("key_encrypted", "changed")], [False, True])
        self.assertEqual((json.loads(second.out)["changed"], second.err), (False, ""))
        (self.w.home("zoe") / ".config/enfilade/key.pem").unlink()
        self.assertNotEqual(json.loads(self.w.on(*command).out)["key"], json.loads(first.out)["key"])

    def step_7_put_if_absent_keeps_the_value(self):
        for name, changed, value in (("shop/db", False, VALUE), ("shop/new", True, "another")):
            stored = json.loads(self.w.on("frank", "secret", "put", name, "--if-absent", "--json", stdin=b"another").out)
            self.assertEqual((stored["version"], stored["changed"]), (1, changed))
            self.assertEqual(self.w.on("web-1", "secret", "get", name).out, value)


if __name__ == "__main__":
    unittest.main()
