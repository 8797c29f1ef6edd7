#!/usr/bin/python3
# examples_test: the example networks pass their cases, and lint finds what their pages say.
import os
import unittest

from drafts import Commands, vkey, warnings
from world import TOP

EXAMPLES = {
    "one-site": {("alone", "region", "site"), ("alone", "vendor", "softhsm"), ("failure", "region", "site"), ("failure", "vendor", "softhsm"),
                 ("failure", "operator", "platform"), ("failure", "operator", "security")},
    "two-regions": {("alone", "vendor", "softhsm"), ("failure", "vendor", "softhsm"), ("failure", "region", "eu"), ("failure", "region", "us")},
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

    def test_those_without_hardware_can_be_made_and_are_as_lint_said(self):
        people = [word for name in ("alice", "bob", "carol") for word in ("--set", f"approver:{name}={vkey(name)}")]
        for name, policy in [("two-regions", "payments"), ("one-site", "databases")][:2 if os.environ.get("ENFILADE_LONG") == "ON" else 1]:
            with self.subTest(name):
                folder, net = TOP / "deploy/examples" / name, self.dir / name
                self.call("network", "init", net, "--from", folder / "network.yaml", *people)
                signed = net / f"config/policy-{policy}.note"
                self.assertEqual(warnings(self.said("policy", "lint", signed, "--config", net / "client/client.yaml")), EXAMPLES[name])
                self.call("policy", "test", signed, folder / "cases.yaml")


if __name__ == "__main__":
    unittest.main()
