#!/usr/bin/python3
# revoked_test: `enfilade revoke` stops a team's member at once, what it has stored stays valid, and the administrators can undo that.
import json
import shutil
import unittest

import many_devices
import testnet
from finding_names import findings_named
from story import story
from team_nodes import TeamNodes
from world import until


@story
class Revoked(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = TeamNodes("revoked", tpm=False)
        cls.addClassCleanup(w.close)
        w.put("frank", "shop/mail", "by frank")
        w.put("frank", "shop/db", "by frank")
        w.put("ci", "shop/db", "by ci")
        w.put("frank", "shop/key", "by frank")
        w.put("ci", "shop/key", "by ci")

    def findings(self):
        """Those about revoked members."""
        report = json.loads(self.w.on("alice", "network", "status", "--json", code=None).out)
        return "\n".join(one["text"] for one in findings_named(report, "member-revoked", "node-operator-revoked"))

    def assert_refused(self, who, *command):
        done = self.w.on(who, *command, "--json", stdin=b"stolen=1\n", code=3)
        self.assertEqual(done.error, "revoked", command)
        self.assertIn("your key has been revoked", done.err)

    def current(self, name):
        rows = json.loads(self.w.on("heidi", "secret", "history", name, "--json").out)["versions"]
        return next(row for row in rows if row["state"] == "current")

    def step_01_a_revoked_writer_stores_nothing(self):
        w = self.w
        self.assertEqual(self.findings(), "")
        revoked, = json.loads(w.on("c1", "revoke", "ci", "--json").out)["revoked"]
        self.assertEqual((revoked["kind"], revoked["name"]), ("member", "ci"))
        self.assertIn("--lift-revocation member/ci", revoked["undo"])

        self.assert_refused("ci", "secret", "put", "shop/db")
        self.assertIn("your key has been revoked", w.on("ci", "secret", "import", "shop/app/", stdin=b"USER=me\n", code=3).err)
        self.assertEqual(w.get("shop/db"), "by ci")
        self.assertIn("shop/db", w.on("ci", "secret", "list").out)
        self.assertRegex(self.findings(), r"^the member example.net/ci is revoked [^\n]*$")

    def step_02_only_a_member_can_be_revoked(self):
        for command in (("revoke", "--member", "alice"), ("revoke", "alice"), ("revoke", "--member", "web-1")):
            self.assertEqual(self.w.on("c1", *command, "--json", code=2).error, "not-found")
        self.assertIn("'heidi' is not revoked", self.w.on("alice", "plan", "--lift-revocation", "member/heidi", code=2).err)

    def step_03_a_revoked_first_key_changes_nothing(self):
        w = self.w
        w.on("c1", "revoke", "--member", next(row["key"] for row in w.described["holders"] if row["name"] == "frank"))
        for command in (("put", "shop/db"), ("rm", "shop/db", "--yes"), ("rollback", "shop/db", 1), ("withdraw", "shop/db", "--before", 2)):
            self.assert_refused("frank", "secret", *command)
        renewal = w.on("frank", "document", "renew", f"envelope-{self.current('shop/mail')['envelope']}", code=3)
        self.assertIn("revoked as a member", renewal.err)
        self.assertIn("example.net/frank operates n4", self.findings())

    def step_04_another_holder_works_with_their_values(self):
        w = self.w
        w.on("heidi", "secret", "rm", "shop/db", "--yes")
        w.on("heidi", "secret", "restore", "shop/db")
        self.assertEqual(w.get("shop/db"), "by ci")
        w.on("heidi", "secret", "rollback", "shop/db", 1)
        w.on("heidi", "document", "renew", f"envelope-{self.current('shop/db')['envelope']}")
        w.on("heidi", "recover", "export", "copies", code=None)
        note = next((w.home("heidi") / "copies").glob(f"{self.current('shop/key')['envelope']}-2-*.note"))
        w.on("web-1", "reseal", "--owner-key", next(w.home("heidi").rglob("key.pem")), "--out", "resealed", "--all", "--publish", note)
        self.assertEqual((w.get("shop/key"), self.current("shop/key")["signer"]), ("by ci", "example.net/heidi"))
        self.assertEqual((w.get("shop/db"), self.current("shop/db")["signer"]), ("by frank", "example.net/heidi"))

    def step_05_a_new_node_gets_their_values_and_a_share(self):
        w = self.w
        w.on("c1", "revoke", "n4")
        self.assertNotIn("operates", self.findings())
        w.join("n5")
        w.describe("nodes", "n4")
        w.described["removed"] = ["node/n4"]
        w.plan("alice")
        w.sign("alice", "bob")
        w.settle()

        for host, command in until(self.consents, 20, "the repair asks for consent"):
            w.node(host, *command)
        until(lambda: w.on("carol", "repair", code=None).code == 0, 30, "the secrets are repaired")
        self.assertIn("n5", w.on("heidi", "secret", "show", "shop/mail").out)
        self.assertEqual(w.get("shop/mail"), "by frank")

    def consents(self):
        done = self.w.on("carol", "repair", "--json", code=None)
        return [(row["node"], row["command"].split()[2:]) for row in json.loads(done.out)["consents"]]

    def step_06_the_administrators_lift_one_revocation(self):
        w = self.w
        planned = w.on("alice", "plan", "--lift-revocation", "ci")
        self.assertIn("Lift the revocation of member example.net/ci.", planned.out)
        self.assertIn("lift the revocation of member example.net/ci", w.on("bob", "change", "list").out)
        change, = json.loads(w.on("bob", "change", "list", "--json").out)["changes"]
        w.sign("alice", change=change["id"])
        self.assert_refused("ci", "secret", "put", "shop/db")

        w.sign("bob", change=change["id"])
        w.settle()
        w.put("ci", "shop/new", "by ci again")
        self.assertEqual(w.get("shop/new"), "by ci again")
        self.assert_refused("frank", "secret", "put", "shop/db")
        self.assertNotIn("example.net/ci", self.findings())

    def step_07_a_name_with_another_meaning_needs_an_option(self):
        w = self.w
        w.hosts["runner"] = "client.yaml"
        w.describe("workloads", "ci", fingerprint=w.begin("runner", "enroll", w.invitation, "--name", "ci")["fingerprint"])
        w.change("alice", "bob", planner="alice")
        w.finish("runner")

        self.assertIn("add --workload or --member", w.on("c1", "revoke", "ci", code=2).err)
        self.assertIn("The workload ci is revoked", w.on("c1", "revoke", "--workload", "ci").out)
        self.assertNotIn("example.net/ci", self.findings())
        w.on("c1", "document", "status", "--revoke-member", "ci")
        self.assert_refused("ci", "secret", "put", "shop/db")
        w.describe("workloads", "ci")
        w.described["removed"].append("workload/ci")

    def step_08_the_removal_keeps_their_values(self):
        w = self.w
        w.drop("frank")
        w.remove("ci")
        self.assertEqual((w.get("shop/mail"), w.get("shop/new"), self.findings()), ("by frank", "by ci again", ""))

    def step_09_a_new_key_may_have_the_same_name(self):
        w = self.w
        shutil.rmtree(w.home("ci"))
        w.connect("ci")
        w.team["writers"] = ["ci"]
        w.change("heidi", "alice", "bob", planner="alice")
        w.put("ci", "shop/new", "by the new key")
        self.assertEqual((w.get("shop/new"), self.findings()), ("by the new key", ""))

    def step_10_the_revocation_may_be_in_a_part(self):
        w = self.w
        rows = "".join(f"  - kind: device\n    id: gone-{number}\n" for number in range(24))
        status = many_devices.next_version_text(w.fetch("c1", "status")[0]).replace("revocations:\n", "revocations:\n" + rows)
        (w.home("c1") / "full.note").write_text(testnet.signer(w.etc("c1") / "keys/status.pem", f"{w.domain}/c1")(status))
        w.on("c1", "network", "publish", "full.note")
        w.on("c1", "revoke", "--member", "ci")
        self.assertEqual(w.fetch("c1", "status")[0].count("revoked.key."), status.count("revoked.key."))

        self.assert_refused("ci", "secret", "put", "shop/new")
        with w.line("n1", "ci") as line:
            self.assertEqual(line.publish(w.copy_of(w.envelope("shop/new"), "ci", "writer", generation=9)), ["revoked"])
        self.assertIn("example.net/ci is revoked", self.findings())
        lifted = w.on("c1", "document", "status", "--lift-revocations", "--out", "status.note").err
        self.assertEqual(lifted.count("lifts the revocation of member example.net/ci\n"), 2, "the former key has this name too")

        w.sign("bob", change=json.loads(w.on("alice", "plan", "--lift-revocation", "member/ci", "--sign", "--yes", "--json").out)["id"])
        w.settle()
        w.put("ci", "shop/new", "after the lift")
        self.assertEqual(w.get("shop/new"), "after the lift")


if __name__ == "__main__":
    unittest.main()
