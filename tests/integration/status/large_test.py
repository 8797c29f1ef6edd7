#!/usr/bin/python3
# large_test: `network status` counts the copies of large values, and calls a secret closed when none is left.
import json
import os
import unittest

import logins
import many_envelopes
import testnet
from connected import Connected
from finding_names import findings_named
from story import story
from world import until

EXAMINED_MAX = 1024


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

    def step_4_it_is_found_among_more_secrets_than_are_examined(self):
        """The others have one member each, so the nodes rank them as worse."""
        copies = many_envelopes.Copies(self.w)
        notes = [copies.sign(many_envelopes.with_fields(copies.text, id=many_envelopes.name_of(number))) for number in range(EXAMINED_MAX)]
        with logins.Line(self.w, "n1") as line:
            line.log_in(logins.key_of(self.w, "owner-dba"))
            self.assertEqual(set(line.publish(*notes)), {"ok"})
        until(lambda: all(self.net.ask(node, "SecretsGet", {}, "Secrets")["next"] for node in self.net.nodes), 60, "the nodes have them")
        report, secret = self.report()
        self.assertGreater(report["secret_count"], EXAMINED_MAX)
        self.assertEqual(report["state"], "outage")
        self.assertEqual(secret["copies"], 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
