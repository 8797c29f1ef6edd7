#!/usr/bin/python3
# named_test: the roster must name a successor that could join two stages. The cases share one network, and run in order.
import hashlib
import re
import shutil
import unittest

import connected
import repairs
import rosters
import testnet
import wording
import world
from story import story
from testnet import stage, stages

CHECK = 1
RULES = repairs.ALLOWED + "apart: [{stages: [gate, vault], by: operator}]\n" + stages(stage("gate"), stage("vault"))
OPERATORS = {"n4": "op3", "n5": "op1"}  # like n3 and n1
STAGES = {"n1": 1, "n2": 2}
NO_CONSENT = wording.NO_CONSENT


@story
class Named(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        entries = {node: {"operator": operator} for node, operator in OPERATORS.items()}
        cls.w = w = testnet.Network("repair-named", 6, mirrors=False, entries=entries, rules=RULES, sealed_to=("gate:1:n1", "vault:1:n2"))
        cls.addClassCleanup(w.close)
        (sealed,) = (file for file in w.served.rglob("*.note") if "envelope/v1" in file.read_text())
        cls.envelope_hash = hashlib.sha256((sealed.read_text().partition("\n\n")[0] + "\n").encode()).digest()
        cls.net = connected.Connected(network=w)
        cls.person = cls.net.person("roster")

    def verdict(self, replaced, successor):
        """What the replaced node says to a coordinator that skips the command's own checks."""
        slot = {"envelope_hash": self.envelope_hash, "stage": STAGES[replaced], "slot": 1}
        request = {"step": CHECK, "replaced": replaced, "successor": successor, "members": [{"name": replaced}], "slots": [slot]}
        return self.net.ask(replaced, "RepairAsk", request, "RepairAnswer")["results"][0]["text"]

    def planned(self, edit, code=0):
        file = self.person.home / "network.yaml"
        file.unlink(missing_ok=True)
        shutil.rmtree(self.person.home / "policies", ignore_errors=True)
        self.person.run("plan", "--export", file)
        file.write_text(edit(file.read_text()))
        done = self.person.run("plan", "--dry-run", code=code)
        return " ".join((done.out + done.err).split())

    def step_1_neither_stage_gives_its_share_to_a_spare_node(self):
        for replaced in STAGES:
            self.assertIn(f"the roster must name n3 as a successor of {replaced}", self.verdict(replaced, "n3"))

    def step_2_an_operator_replaces_its_own_node_without_a_line(self):
        self.assertIn(NO_CONSENT, self.verdict("n1", "n5"))
        self.assertIn("same operator, op1", self.verdict("n2", "n5"))

    def step_3_the_command_says_what_to_add(self):
        report = repairs.report(self.person.run("repair", "--replace", "n2=n3", "--json", code=3))
        self.assertEqual((report["impossible"], report["consents"], report["needs_level"]), (1, [], False))
        self.assertRegex(report["shares"][0]["reason"], r"add `succeeds: \[n2\]` to node n3")

    def step_4_the_network_file_names_a_spare_node(self):
        def succeeding(name):
            return lambda text: text.replace("{name: n3,", f"{{name: n3, succeeds: [{name}],")
        self.assertIn(f"Node n3 {wording.BECOMES_SUCCESSOR} n2.", self.planned(succeeding("n2")))
        self.assertIn("has no HSM node n9", self.planned(succeeding("n9"), code=2))
        self.assertIn(f"must be {wording.OTHER_HSM_NODE}", self.planned(succeeding("n3"), code=2))

    def step_5_a_named_successor_and_its_operator_get_no_other_stage(self):
        rosters.name_successors(self.w, ("n2", "n3"), ("n1", "n3"), ("n1", "n4"))
        self.w.run("repair", "--network", self.w.net, "--dry-run")  # it sends the documents to the nodes
        world.until(lambda: NO_CONSENT in self.verdict("n2", "n3"), 10, "n2 has the roster")
        world.until(lambda: "same operator, op3" in self.verdict("n1", "n4"), 10, "n1 has the roster")
        self.assertIn(f"n3 {wording.RESERVED_FOR_SHARE} n2", self.verdict("n1", "n3"))

    def step_6_a_plan_keeps_the_lines_or_warns(self):
        self.assertIn(wording.NO_CHANGES, self.planned(lambda text: text))
        weaker = self.planned(lambda text: re.sub(r", succeeds: \[.*?\]", "", text)).partition(wording.WEAKER_HEADING)[2]
        self.assertIn("Node n3 is no longer reserved for the shares of n2.", weaker)

    def step_7_a_test_network_names_its_successors_itself(self):
        for replacement in ("n2=n3", "n3=n6"):
            report = repairs.report(self.w.run("repair", "--network", self.w.net, "--replace", replacement, "--json"))
            self.assertEqual(report["repaired"], 1)
        self.assertIn("# successor: n3 n6\n", self.net.document("n1", "roster"))
        self.w.localnet("kill", "n2", "n3")
        self.assertEqual(self.w.run("open", "unlock", config="client").out, testnet.SECRET)


if __name__ == "__main__":
    unittest.main()
