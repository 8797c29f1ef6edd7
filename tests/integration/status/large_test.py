#!/usr/bin/python3
# large_test: `network status` counts the copies of large values, and it examines every one of many secrets.
import json
import os
import re
import unittest

import yaml

import logins
import many_envelopes
import testnet
from connected import Connected
from finding_names import findings_named
from many_applications import Applications
from story import story
from world import until

MANY = 1100


@story
class Large(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(Connected("copies", 3, mirrors=False, rules=testnet.stages(testnet.stage("gate")), sealed_to=["gate:1:n1"]))
        cls.w, cls.owner = cls.net.w, cls.net.person("owner-dba")
        cls.owner.run("secret", "put", "db/large", stdin=os.urandom(300000))

    def status(self, *options):
        return self.owner.run("network", "status", *options, code=None, seconds=180)

    def report(self, *options):
        report = json.loads(self.status("--json", *options).out)
        return report, next((row for row in report["secrets"] if row["name"] == "db/large"), None)

    def copies(self):
        return {node: path for node in self.net.nodes for path in (self.w.state(node) / "payloads").glob("*")}

    def page(self):
        self.status("--html", "page.html")
        return (self.owner.home / "page.html").read_text()

    def step_1_the_copies_are_counted(self):
        report, secret = self.report()
        self.assertEqual((secret["large"], secret["copies"], secret["at_risk"]), (True, len(self.copies()), False))
        self.assertEqual([row["large"] for row in report["secrets"] if row is not secret], [False])
        self.assertIn("Large values: 1; fewest copies: 3\n", self.status("--full").out)
        self.assertIn(">3</b>copies of the scarcest large value", self.page())

    def step_2_the_last_copy_limits_the_margin(self):
        holder = min(set(self.copies()) - {"c1"})
        report, secret = self.report("--without", "c1", "--without", holder)
        self.assertEqual((secret["copies"], secret["bears"], secret["reason"]), (1, 0, "its large value has 1 copy"))
        self.assertRegex(findings_named(report, "large-value-copy-lost")[0]["text"], "^1 large value has")

    def step_2_damaged_copies_do_not_count_and_are_replaced_from_an_intact_one(self):
        copies = self.copies()
        intact = copies["c1"].read_bytes()
        damaged = intact[:-1] + bytes([intact[-1] ^ 1])
        for path in copies.values():
            with open(path, "r+b") as file:
                file.write(damaged)
        until(lambda: self.report()[1]["copies"] == 0, 10, "no copy counts")
        self.assertEqual(self.report()[0]["state"], "outage")
        self.assertEqual([path.read_bytes() == damaged for path in copies.values()], [True] * 3, "nothing is deleted")
        self.assertIn("a copy of a large value is damaged", self.w.log("c1"))

        copies["c1"].write_bytes(intact)
        until(lambda: all(path.read_bytes() == intact for path in copies.values()), 20, "the others have fetched it")
        self.assertEqual(self.report()[1]["copies"], 3)

    def step_3_without_a_copy_the_secret_is_closed(self):
        def delete_all():
            for path in self.copies().values():
                path.unlink(missing_ok=True)
            return not self.copies()
        until(delete_all, 10, "no node has a copy")
        report, secret = self.report()
        self.assertEqual(report["state"], "outage")
        self.assertEqual((secret["copies"], secret["lacks"]), (0, 1))
        self.assertIn("1 of 2 secrets cannot be opened", self.status().out)
        self.assertIn("no reachable node has a copy of its large value", self.page())

    def step_4_it_is_found_among_many_secrets(self):
        copies = many_envelopes.Copies(self.w)
        notes = [copies.sign(many_envelopes.with_fields(copies.text, id=many_envelopes.name_of(number))) for number in range(MANY)]
        with logins.Line(self.w, "n1") as line:
            line.log_in(logins.key_of(self.w, "owner-dba"))
            self.assertEqual(set(line.publish(*notes)), {"ok"})
        until(lambda: all(self.net.ask(node, "SecretsGet", {}, "Secrets")["next"] for node in self.net.nodes), 60, "the nodes have them")
        report, secret = self.report()
        self.assertGreater(report["secret_count"], MANY)
        self.assertEqual(report["state"], "outage")
        self.assertEqual(secret["copies"], 0)


@story
class Many(unittest.TestCase):
    """shop/db is the only secret of the policy carol, and each application has a policy of its own."""

    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(Applications("many-secrets", 10, secrets=MANY // 10))

    def report(self, code):
        return json.loads(self.w.on("alice", "network", "status", "--json", code=code, seconds=180).out)

    def closed(self, report):
        return {row["name"] for row in report["secrets"] if row["lacks"] > 0}

    def lifts(self, report, name):
        return sorted(re.search(r"`enfilade (plan --lift-halt \S+) ", row["text"])[1] for row in findings_named(report, name))

    def step_1_a_consent_that_covers_no_secret_is_no_warning(self):
        """That is the state after a repair."""
        w = self.w
        members = {row["node"] for row in yaml.safe_load(w.sealed)["stages"][0]["members"]}
        [other] = {"n3", "n4"} - members
        w.on("carol", "secret", "rm", "shop/db", "--yes")
        party = re.search(r"n1=\w+", w.node("n1", "consent", "--show").out)[0]
        w.node("n2", "consent", "--replace", other, "--successor", party)
        self.assertEqual(findings_named(self.report(0), "repair-waiting"), [])

        w.node("n2", "consent", "--withdraw", other)
        w.on("carol", "secret", "restore", "shop/db")

    def step_2_the_halt_of_one_secret_is_an_outage(self):
        self.w.on("c1", "halt", "policy/carol")
        report = self.report(4)
        self.assertEqual((report["state"], self.closed(report), len(report["secrets"])), ("outage", {"shop/db"}, MANY + 1))
        self.assertEqual(self.lifts(report, "network-halt"), ["plan --lift-halt policy/carol"])

    def step_3_a_halt_of_older_versions_is_a_note(self):
        self.w.on("carol", "secret", "put", "shop/db", "--policy", "app000", "--earlier", "keep", stdin=b"next")
        self.w.on("web-1", "secret", "get", "shop/db", "--version", 1, code=3)
        [lift] = self.lifts(self.report(0), "secret-older-halted")

        self.w.sign("alice", "bob", change=json.loads(self.w.on("alice", *lift.split(), "--json").out)["id"])
        self.w.settle()
        self.assertEqual(self.w.on("web-1", "secret", "get", "shop/db", "--version", 1).out, "open sesame")
        self.assertEqual(self.lifts(self.report(0), "secret-older-halted"), [])

    def step_4_every_halt_and_every_closed_secret_is_counted(self):
        self.w.on("c1", "halt", *(f"policy/{name}" for name in self.w.applications))
        report = self.report(4)
        self.assertEqual(len(self.closed(report)), MANY + 1)
        self.assertEqual(self.lifts(report, "network-halt"), [f"plan --lift-halt policy/{name}" for name in self.w.applications])
        self.assertIn(f" {MANY + 1} of {MANY + 1} secrets ", self.w.on("alice", "network", "status", code=4).out.splitlines()[-1])


if __name__ == "__main__":
    unittest.main(verbosity=2)
