#!/usr/bin/python3
# examples_test: the example networks pass their cases, and `policy lint` gives the warnings that their READMEs mention.
import os
import unittest

import wording
from drafts import Commands, vkey, warnings
from enfilade_ref import cosign
from world import TOP

ENROLLERS = {("alone", "role", "inventory"), ("alone", "role", "root")}
EXAMPLES = {
    "one-site": {("alone", "region", "site"), ("alone", "vendor", "softhsm"), ("failure", "region", "site"), ("failure", "vendor", "softhsm"),
                 ("failure", "operator", "platform"), ("failure", "operator", "security"), *ENROLLERS},
    "two-regions": {("alone", "vendor", "softhsm"), ("failure", "vendor", "softhsm"), ("failure", "region", "eu"), ("failure", "region", "us"),
                    *ENROLLERS},
    "many-vendors": set()}


class Examples(Commands):
    def test_cases_pass_and_leave_no_factor_untested(self):
        for name in EXAMPLES:
            with self.subTest(name):
                folder = TOP / "deploy/examples" / name
                report = self.said("policy", "test", folder / "policy.yaml", folder / "cases.yaml")
                self.assertEqual({case["verdict"] for case in report["cases"]}, {"released", "refused"})
                self.assertEqual(report["remarks"], [])

    def test_lint(self):
        for name, wanted in EXAMPLES.items():
            with self.subTest(name):
                folder = TOP / "deploy/examples" / name
                self.assertEqual(warnings(self.said("policy", "lint", folder / "policy.yaml", "--spec", folder / "network.yaml")), wanted)

    def test_it_takes_four_regions_to_survive_the_loss_of_one(self):
        folder = TOP / "deploy/examples/two-regions"
        policy = (folder / "policy.yaml").read_text().replace("regions: [eu]", "regions: [eu, asia]")
        spec = (folder / "network.yaml").read_text()
        lost = {}
        for count, region in ((3, "asia"), (4, "africa")):
            for i, team in enumerate(("platform", "security", "finance", "audit"), 1):
                spec += f'  - {{name: {region}{i}, role: hsm, address: "127.0.0.{count}{i}:7600", region: {region}, operator: {team}}}\n'
            (self.dir / "network.yaml").write_text(spec)
            (self.dir / "policy.yaml").write_text(policy.replace("regions: [us]", f"regions: [us, {region}]"))
            found = warnings(self.said("policy", "lint", self.dir / "policy.yaml", "--spec", self.dir / "network.yaml"))
            lost[count] = {name for topic, kind, name in found if (topic, kind) == ("failure", "region")}
        self.assertEqual(lost, {3: {"eu", "us", "asia"}, 4: set()})  # each stage has members left; the quorum fails
        self.assertIn("takes four regions", (folder / "README.md").read_text())

    def lint_majority(self, size):
        """Lints the two-regions policy with `audit: majority` for three regions of this size. Returns the report and {node: region}."""
        folder = TOP / "deploy/examples/two-regions"
        policy = (folder / "policy.yaml").read_text().replace("audit: confirmed", "audit: majority")
        regions = {f"{region}{i}": region for region in ("eu", "us", "asia") for i in range(size)}
        head = (folder / "network.yaml").read_text().partition("nodes:\n")[0]
        rows = [f'  - {{name: {node}, role: hsm, address: "127.0.0.{i}:7600", region: {region}, operator: {node}}}\n'
                for i, (node, region) in enumerate(regions.items(), 10)]
        (self.dir / "network.yaml").write_text(head + "nodes:\n" + "".join(rows))
        (self.dir / "policy.yaml").write_text(policy.replace("regions: [eu]", "regions: [eu, asia]").replace("regions: [us]", "regions: [us, asia]"))
        return self.said("policy", "lint", self.dir / "policy.yaml", "--spec", self.dir / "network.yaml"), regions

    def test_three_regions_are_enough_for_a_majority(self):
        report, _ = self.lint_majority(4)
        self.assertEqual({name for topic, kind, name in warnings(report) if topic == "failure" and kind in ("region", "committee")}, set())
        self.assertIn(wording.MAJORITY_NEEDS.format(6, 11, 0) + "s", str(report))

    def test_lint_finds_committees_that_depend_on_one_region(self):
        report, regions = self.lint_majority(16)

        def depends_on_a_region(node):
            seats = [regions[mirror] for mirror in cosign.committee(node, [(other, other) for other in regions])]
            return any(len(seats) - seats.count(region) < cosign.quorum(len(seats), "majority") for region in set(seats) - {regions[node]})
        count = sum(map(depends_on_a_region, regions))
        self.assertGreater(count, 0)
        self.assertIn(f"{count} of the nodes have half of their mirrors in one other region", str(report))

    def test_those_without_hardware_can_be_made_and_are_as_lint_said(self):
        people = [word for name in ("alice", "bob", "carol") for word in ("--set", f"approver:{name}={vkey(name)}")]
        for name, policy in [("two-regions", "payments"), ("one-site", "databases")][:2 if os.environ.get("ENFILADE_LONG") == "ON" else 1]:
            with self.subTest(name):
                folder, net = TOP / "deploy/examples" / name, self.dir / name
                self.call("network", "init", net, "--from", folder / "network.yaml", *people)
                signed = net / f"config/policy-{policy}.note"
                report = self.said("policy", "lint", signed, "--config", net / "client/client.yaml")
                self.assertEqual(warnings(report), EXAMPLES[name] - {("alone", "role", "root")})  # this root takes two keys
                self.call("policy", "test", signed, folder / "cases.yaml")


if __name__ == "__main__":
    unittest.main()
