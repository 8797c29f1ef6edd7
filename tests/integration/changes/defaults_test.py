#!/usr/bin/python3
# defaults_test: default policies fit the roster and admit only their owner's workloads, and their secrets share well spread members.
import copy
import json
import re
import unittest

import yaml

import wording
from changes import VALUE, Case
from founded import Founded
from story import story


class ThreeOperators(Founded):
    """One operator runs n1 and n4."""

    def operator(self, node):
        return "op1" if node == "n4" else super().operator(node)


def names_in(draft):
    return set(re.findall(r"[\w-]+", " ".join(re.findall(r"patterns: \[(.*?)\]", draft.read_text()))))


@story
class Defaults(Case):
    @classmethod
    def setUpClass(cls):
        cls.w = ThreeOperators("defaults", tpm=False)
        cls.addClassCleanup(cls.w.close)
        cls.drafts = cls.w.home("c1") / "policies"

    def put(self, who, name, *options):
        return self.w.on(who, "secret", "put", name, *options, stdin=VALUE.encode())

    def set_for(self, workload, *owners):
        next(row for row in self.w.described["workloads"] if row["name"] == workload)["for"] = list(owners)

    def new_policy(self, who, *options):
        return yaml.safe_load(self.w.on(who, "policy", "new", "--defaults", "--name", "p", *options).out)

    def nodes_drawn_with_grants(self):
        self.w.on("alice", "audit", "report", "--out", "audit.html")
        return (self.w.home("alice") / "audit.html").read_text().count('<path class="grant" d="M')

    def step_1_secrets_share_members_of_different_operators(self):
        self.assertEqual(yaml.safe_load((self.drafts / "frank.yaml").read_text())["repair"], "allowed")
        stored = [json.loads(self.put("frank", name, "--json").out) for name in ("shop/db", "shop/a", "shop/b", "shop/c")]
        self.assertEqual([row["stages"] for row in stored], [stored[0]["stages"]] * 4)
        stage, = stored[0]["stages"]
        self.assertEqual((stage["need"], sorted(map(self.w.operator, stage["members"]))), (2, ["op1", "op2", "op3"]))
        self.assertEqual((stored[0]["tolerated_failures"], stored[0]["critical_operators"]), (1, ["op1"]))  # it has two of four mirrors
        done = self.put("frank", "shop/db")
        self.assertRegex(done.out, r"\AStored .* tolerates 1 node failure\.\n")
        self.assertIn("all nodes of operator op1 were down, because too few mirrors", self.w.on("frank", "secret", "show", "shop/db").out)
        self.assertEqual(done.err, "")
        self.assertEqual(self.nodes_drawn_with_grants(), 0)  # a put is no grant
        self.assert_opens()
        self.assertEqual(self.nodes_drawn_with_grants(), 2)

    def step_2_a_second_owner_gets_only_her_workloads(self):
        w = self.w
        w.connect("paula")
        w.enroll("pay-1", tpm=False)
        w.described["owners"].append({"holder": "paula", "prefix": "pay/"})
        self.assertRegex(w.plan("c1", "--out", "unused").err, r"owner paula has no policy yet.*several owners.*`for: \[pay/\]`")
        self.assertFalse((self.drafts / "paula.yaml").exists())

        self.set_for("pay-1", "paid/")
        self.assertRegex(w.plan("c1", code=2).err, r"line \d+.*workloads\[1\]\.for")
        self.set_for("pay-1", "pay/")
        self.set_for("web-1", "shop/", "pay/")
        del w.described["workloads"][0]["fingerprint"]  # like a request that has expired
        self.assertIn("the measurements of web-1 are unknown", w.plan("c1", "--out", "unused", code=2).err)
        self.assertFalse((self.drafts / "paula.yaml").exists())

        self.set_for("web-1", "frank")
        w.change("alice", "bob", "erin", "grace", "paula")
        self.assertEqual((names_in(self.drafts / "paula.yaml"), names_in(self.drafts / "frank.yaml")), ({"pay-1"}, {"web-1"}))
        self.put("paula", "pay/card")
        self.assertTrue(self.opens("pay-1", "pay/card"))
        self.assertFalse(self.opens("pay-1", "shop/db"))
        self.assertIn("run `enfilade enroll` again", w.on("web-1", "secret", "get", "pay/card", code=2).err)
        refusal = w.on("pay-1", "secret", "get", "shop/db", code=3).err
        self.assertEqual(refusal.count("does not name the workload"), 1, refusal)
        denial = re.search(r"denial ([0-9a-f]{32})", refusal)[1]
        self.assertIn("the policy does not name this workload", w.on("frank", "audit", "explain", denial).out)
        self.assert_unchanged()

    def step_3_a_later_edit_of_for_names_the_line_of_the_policy(self):
        self.addCleanup(self.set_for, "web-1", "shop/")
        self.set_for("web-1", "pay/")
        self.w.plan("c1", "--dry-run")  # writes the file
        done = self.w.on("c1", "plan", "--dry-run")
        line = next(number for number, text in enumerate((self.drafts / "paula.yaml").read_text().splitlines(), 1) if "pay-1" in text)
        self.assertRegex(done.err, rf"not applied: web-1 will not be admitted to the secrets of paula.*paula\.yaml, line {line}\.")
        self.assertRegex(done.err, rf"not applied: web-1 stays admitted to the secrets of frank.*frank\.yaml, line {line}\. "
                                   "`enfilade remove web-1 --for ")
        self.assertNotIn(wording.NO_CHANGES, done.out)

    def step_4_an_export_keeps_the_key(self):
        self.w.on("alice", "plan", "--export", "exported.yaml")
        workloads = yaml.safe_load((self.w.home("alice") / "exported.yaml").read_text())["workloads"]
        self.assertEqual({row["name"]: row["for"] for row in workloads}, {"web-1": ["shop/"], "pay-1": ["pay/"]})
        self.assertIn(wording.NO_CHANGES, self.w.on("alice", "plan", "exported.yaml", "--dry-run").out)

    def step_5_policy_new_takes_its_answers_from_the_network(self):
        first = yaml.safe_load((self.drafts / "paula.yaml").read_text())
        for policy in (self.new_policy("paula"), self.new_policy("alice", "--owners", "pay/")):
            for key in ("network", "owners", "operations", "repair"):
                self.assertEqual(policy[key], first[key])
            self.assertEqual([stage | {"factors": None} for stage in policy["stages"]], [stage | {"factors": None} for stage in first["stages"]])
        self.assertIn("--owners: no answer", self.w.on("alice", "policy", "new", "--defaults", "--name", "p", code=2).err)
        new = ("policy", "new", "--defaults", "--name", "p")
        self.assertEqual(set(re.findall(r"patterns.*", self.w.on("paula", *new).out)), {'patterns": ["pay-1"]}'})
        chosen = self.new_policy("paula", "--needs", "1,1", "--repair", "none")
        self.assertEqual(([stage["need"] for stage in chosen["stages"]], "repair" in chosen), ([1, 1], False))
        elsewhere = self.new_policy("paula", "--network", "other.net", "--workloads", "*", "--owners", first["owners"][0], "--operations", "open")
        self.assertEqual(([stage["need"] for stage in elsewhere["stages"]], "repair" in elsewhere), ([1, 2], False))

    def step_6_a_roster_that_is_too_small_is_named(self):
        file = self.w.described
        self.addCleanup(setattr, self.w, "described", copy.deepcopy(file))
        for node in ("n2", "n3"):
            self.w.describe("nodes", node)
        file["owners"].append({"holder": "carol", "prefix": "lab/"})
        self.set_for("pay-1", "pay/", "lab/")
        said = " ".join(json.loads(self.w.plan("c1", "--dry-run", "--allow-outage").out)["warnings"])
        self.assertRegex(said, r"Policy carol: Who could open alone: operator \w+ could hold enough shares")
        self.assertIn("the loss of one node can block it", said)
        self.assertIn("too small for a safe policy", said)

    def step_7_one_node_may_fail_and_put_then_warns(self):
        self.w.kill("n2")
        self.assert_opens()
        done = self.put("frank", "shop/late", "--json")
        self.assertEqual(json.loads(done.out)["tolerated_failures"], 0)
        self.assertIn("warning: the failure of one node can close shop/late", done.err)


if __name__ == "__main__":
    unittest.main()
