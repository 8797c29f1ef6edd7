#!/usr/bin/python3
# five_people_test: the variation of setup.md with five people works as that page says, and has two stages.
"""It also has the cases that the network of three people cannot show: a signing key under the first policy, and faults in both stages."""
import json
import re
import unittest

import cases
import machines
import setup_page
import wording
from promises_test import ONE_APPROVING_NODE, REPORTED, SIGNING_KEY, quote
from setup_page import FIVE_PEOPLE, NAME, VALUE
from story import story
from world import until


@story
class FivePeople(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network(FIVE_PEOPLE)

    def lint(self, policy="frank"):
        return {remark["code"] for remark in json.loads(self.net.do("frank", f"policy lint {policy} --json").out)["remarks"]}

    def assert_reported(self, example, policy):
        stated = {code for code, where in REPORTED if where == example}
        self.assertTrue(stated)
        self.assertLessEqual(stated, self.lint(policy))

    def members(self):
        return [stage["members"] for stage in self.net.stages("frank")]

    def step_1_the_network_is_as_the_page_says(self):
        self.assertEqual(self.net.opened, VALUE)
        self.assertIn(f"{len(self.net.commands)} commands, in which you paste all {len(self.net.rows)} lines", FIVE_PEOPLE)
        self.assertEqual([(stage["need"], len(stage["members"])) for stage in self.net.stages("frank")], [(1, 2), (1, 2)])
        self.assertIn("no-person", self.lint())
        self.assertNotIn("two-histories", self.lint())

    def step_2_those_who_have_not_signed_can_check_the_network(self):
        (command,) = {line for line in self.net.commands if line.startswith("enfilade add ")}
        lines = "\n".join(self.net.rows.values()).encode()
        for name in ("carol", "heidi"):
            self.assertIs(json.loads(self.net[name].run(f"{command} --json", stdin=lines).out)["changed"], False)

        self.assertIn(" serving ", self.net.do("heidi", "network status").out)
        self.net.do("heidi", "secret put shop/db", stdin=VALUE.encode())

    def step_3_one_node_cannot_block_a_walk_but_one_of_each_stage_can(self):
        (gate, _), (vault, _) = self.members()
        self.net.do(gate, "node stop")
        self.assertEqual(self.net.opens().out, VALUE)
        self.net.do(vault, "node stop")
        refused = self.net["web-1"].run(f"enfilade secret get {NAME}", code=4, seconds=90)
        self.assertIn(wording.TOO_FEW_COSIGNATURES, refused.err)

        for node in (gate, vault):
            self.net.do(node, "node start", seconds=90)
        self.net.await_agreement("alice")

    def step_4_lint_reports_the_conditions_of_a_stage_that_needs_one_node(self):
        self.net["frank"].run("mkdir policies\n" + quote("guides/approvals.md", r"for name in .*?>approvers\n")
                              + quote("guides/approvals.md", r"enfilade policy new .*?backups.yaml"))
        self.assert_reported(ONE_APPROVING_NODE, "policies/backups.yaml")

        self.assertNotIn("person", self.lint())
        line = self.net.do(min(self.members()[-1]), "node key shop/release --policy frank").out.strip()
        self.net.do("frank", f"secret put shop/release --token-key '{line}'")
        self.assert_reported(SIGNING_KEY, "frank")
        self.net.do("frank", "secret rm shop/release --yes", seconds=90)  # it has one node, and would tolerate no failure

    def step_5_a_lost_region_is_replaced_without_the_owners(self):
        """The region has n2, and a member of the other stage."""
        net = self.net
        [of_n2], [other] = [stage for stage in self.members() if "n2" in stage], [stage for stage in self.members() if "n2" not in stage]
        [partner], (survivor, lost) = set(of_n2) - {"n2"}, sorted(other)
        operator = re.search(rf"\b{lost}=(\w+)", "".join(net.commands))[1]
        for name in ("frank", "heidi", "n2", lost):
            net[name].power_off()
        for name, number in (("n5", 15), ("n6", 16)):
            net.add(name, number).run("apt-get install enfilade-node")

        case = cases.Case(net, "emergencies/replace-nodes")
        case.follow(1, n2=f"n2 {lost}", compare=False)
        case.follow(2)
        case.follow(2, options=cases.WITHOUT_STATUS_KEY, **{"n5": "n6", "15": "16", "east": "coast", "bob": operator})
        case.follow(3, options={"n2=n5": f"n2=n5,{lost}=n6", "n5=bob": f"n5=bob,n6={operator}"})
        until(lambda: net.opens().out == VALUE, 20, "the workload opens the secret")
        self.assertEqual(case.repair(4, new=("n5", "n6")), {partner, survivor})

        for node, successor in ((partner, "n5"), (survivor, "n6")):
            net[node].power_off()
            self.assertEqual(net.opens().out, VALUE, f"{successor} has the share")
            net[node].boot()
            net.do(node, "node start", seconds=90)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
