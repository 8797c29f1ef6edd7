#!/usr/bin/python3
# access_test: `plan`, `policy lint`, `secret show` and `network status` give the same true answer to who can open what.
"""The cases share the network of setup.md, and run in the order of their names."""
import itertools
import json
import unittest

import yaml

import changes
import wording
from founded import ADMINS, OPERATORS, Administered
from story import story

NOBODY = wording.NOBODY_ALONE


def pairs(people):
    return {frozenset(pair) for pair in itertools.combinations(people, 2)}


@story
class Access(changes.Case):
    @classmethod
    def setUpClass(cls):
        cls.w = Administered("access")
        cls.addClassCleanup(cls.w.close)
        cls.w.on("frank", "secret", "put", "shop/db", stdin=changes.VALUE.encode())
        cls.policy = cls.w.home("c1") / "policies/frank.yaml"

    def said(self, who, *arguments):
        return json.loads(self.w.on(who, *arguments, "--json").out)

    def lint(self, old="", new="", factors=None, **keys):
        """Lint's remarks under "Who could open alone", for the policy with a replacement in its text, other factors or more keys."""
        draft = yaml.safe_load(self.policy.read_text().replace(old, new)) | keys
        draft["stages"] = [stage | {"factors": json.loads(json.dumps(factors or stage["factors"]))} for stage in draft["stages"]]
        path = self.w.home("alice") / "draft.yaml"
        path.write_text(yaml.safe_dump(draft | {"version": 9, "issued": "@issued@", "expires": "@expires@"}, sort_keys=False)
                        .replace("'@issued@'", "@issued@").replace("'@expires@'", "@expires@"))
        return [remark for remark in self.said("alice", "policy", "lint", path)["remarks"] if remark["topic"] == "alone"]

    def alone(self):
        """Who can do what alone. `network status` and lint must agree on it."""
        found = self.said("alice", "network", "status")["access"]["alone"]
        self.assertEqual({f"{row['text']}. {row['fix']}" for row in found}, {remark["text"] for remark in self.lint() if remark["code"] == "person"})
        return {(row["who"], row["way"]) for row in found}

    def groups(self, name, effect):
        return {frozenset(group["people"]): group["way"] for group in self.said("frank", "secret", "show", name)["groups"][effect]}

    def step_1_nobody_can_act_alone_in_the_default_network(self):
        self.assertIn(f"\n{NOBODY}.\n", self.w.on("frank", "network", "status", "--full").out)
        self.assertEqual(self.alone(), set())
        self.assertIn("no-person", [remark["code"] for remark in self.lint()])

    def step_2_secret_show_names_members_workloads_and_the_smallest_groups(self):
        shown = self.said("frank", "secret", "show", "shop/db")
        self.assertEqual(([row["version"] for row in shown["versions"]], shown["workloads"], shown["tolerated_failures"]), ([1], ["web-1"], 1))
        gate, vault = ({OPERATORS[node] for node in stage["members"]} for stage in shown["stages"])
        self.assertEqual(set(self.groups("shop/db", "read")), pairs(ADMINS) | set(map(frozenset, itertools.product(gate, vault))))
        operators = dict.fromkeys(map(frozenset, itertools.product(gate, vault)), "next-shares")
        self.assertEqual(self.groups("shop/db", "read_later"), operators | dict.fromkeys(pairs(ADMINS), "roster"))
        self.assertEqual(self.groups("shop/db", "destroy"), {frozenset(gate): "erase", frozenset(vault): "erase"})
        self.assertEqual(self.groups("shop/db", "halt"), {frozenset({OPERATORS["c1"]}): "status"})
        text = self.w.on("bob", "secret", "show", "shop/db", "--full").out
        for words in ("n1 (alice, r1)", "It tolerates 1 node failure.", "\n  web-1\n", "\n  alice and bob, by "):
            self.assertIn(words, text)
        self.assertIn(wording.NO_SUCH_SECRET, self.w.on("frank", "secret", "show", "shop/none", code=2).err)

    def step_3_the_inventory_role_needs_a_name_that_it_can_take(self):
        def roles(*replacement):
            return {remark["subject"] for remark in self.lint(*replacement) if remark["code"] == "role"} - {"owner", "roster"}
        self.assertEqual(roles(), {"root"})
        self.assertEqual(roles("web-1", '"web-*"'), {"root", "inventory"})
        self.assertEqual(roles("web-1", "web-9"), {"root", "inventory"})
        self.assertIn("no-person", [remark["code"] for remark in self.lint("web-1", "web-9")])  # the role needs two people

    def step_3_the_keys_of_one_person_are_combined(self):
        def people(factors, **keys):
            return {remark["subject"]: remark["text"] for remark in self.lint(factors=factors, **keys) if remark["code"] == "person"}
        key = {row["name"]: row["key"] for row in self.w.described["holders"]}
        spiffe = {"device_name": {"patterns": ["spiffe://example.net/web"]}}
        self.assertEqual(list(people(spiffe)), ["the holder of a device CA's key"])
        approvers = [{"name": "people", "people": [{"key": key[who]} for who in ("bob", "frank")]}]
        for count, wanted in ((1, ["bob"]), (2, [])):  # Frank owns the secrets
            approval = {"approvals": {"count": count, "of": "people", "text": "t", "within_s": 60}}
            self.assertEqual(list(people({"all": [spiffe, approval]}, approvers=approvers)), wanted)
        builds = {"name": "web", "signers": [key["carol"]], "threshold": 1, "least_version": 1, "measures": ["measurement"]}
        self.assertIn("by signing code of their own", people({"evidence": {"format": "snp", "builds": builds}})["carol"])

    def step_4_a_revocation_is_a_loss_that_its_author_cannot_undo(self):
        self.w.enroll("web-2")
        self.w.described["workloads"].pop(0)
        kept = self.policy.read_text()
        self.policy.write_text(kept.replace("web-1", "web-2"))
        change = self.planned("--dry-run")
        self.policy.write_text(kept)
        self.w.described["workloads"].insert(0, {"name": "web-1"})
        self.assertEqual(change["access"], [f"web-2 {wording.CAN_NOW_OPEN} shop/ (policy frank).", "web-1 can no longer open shop/ (policy frank)."])
        self.says(change, "weaker", "More workloads can open shop/")
        self.says(change, "weaker", "Only the administrators can undo the revocation of workload web-1.")
        self.says(change, "warnings", "Policy frank: Who could open alone: vendor softhsm")
        change = self.planned("--dry-run")
        self.assertEqual((change["access"], change["weaker"], change["warnings"]), (["No policy admits web-2 yet."], [], []))
        self.w.describe("workloads", "web-2")

    def step_5_a_prefix_that_takes_names_is_weaker_and_names_the_secrets(self):
        def plan(*owners):
            return self.preview(lambda file: (file.update(owners=list(owners)), file.pop("policies")))
        for value in (b"older", b"x"):  # A secret is named once.
            self.w.on("frank", "secret", "put", "shop/eu/db", stdin=value)
        frank = self.w.described["owners"][0]
        for change, prefix, closed in ((plan(frank, {"holder": "carol", "prefix": "shop/eu/"}), "shop/eu/", ["shop/eu/db"]),
                                       (plan(frank | {"prefix": "shpo/"}), "shop/", ["shop/db", "shop/eu/db"])):
            self.says(change, "weaker", f"The names {prefix}* {wording.NAMES_TAKEN} frank")
            self.assertEqual(sorted(line.split()[1] for line in change["secrets"]), closed)
        change = plan(frank, {"holder": "carol", "prefix": "pay/"}, frank | {"prefix": "shop/eu/"})
        self.assertEqual((change["weaker"], change["secrets"]), ([], []))

    def step_6_a_new_node_is_weaker(self):
        self.w.join("n5")
        self.says(self.planned("--dry-run"), "weaker", "Node n5 of operator op5 can receive shares")
        self.w.describe("nodes", "n5")

    def step_7_one_person_with_several_powers_is_named_with_the_fix(self):
        w = self.w
        w.described["roles"] = {role: {"holders": ["carol"]} for role in ("roster", "inventory")}
        self.policy.write_text(self.policy.read_text().replace("web-1", '"web-*"'))
        change = self.planned()
        self.says(change, "weaker", "carol alone can read a secret under policy frank, by enrolling a machine of their own. Give the inventory role")
        self.says(change, "weaker", "carol alone can read a secret that is stored later under policy frank, by adding nodes of their own")
        w.sign("alice", "bob", "carol", "frank")
        w.settle()
        self.assertEqual(self.alone(), {("carol", "inventory"), ("carol", "roster")})
        self.assertEqual(self.groups("shop/db", "read"), {frozenset({"carol"}): "inventory"})
        self.assertIn(f"\n{wording.SOMEBODY_ALONE}: carol. ", w.on("frank", "network", "status", "--full").out)
        self.says(self.said("alice", "plan", "--renew", "--dry-run"), "warnings", "As before, carol alone can read a secret")

    def step_8_the_page_has_one_picture_for_each_policy(self):
        w = self.w
        w.described["roles"] = {}
        narrow = yaml.safe_load(self.policy.read_text())
        narrow = {key: narrow[key] for key in ("enfilade", "network", "operations", "owners", "chain_lifetime_s")} | {
            "name": "narrow", "stages": [narrow["stages"][0] | {"operators": ["bob"]}]}
        (self.policy.parent / "narrow.yaml").write_text(yaml.safe_dump(narrow, sort_keys=False))
        w.change("alice", "bob", "carol", "frank")
        w.on("frank", "secret", "put", "shop/narrow", "--policy", "narrow", stdin=b"x")
        page = w.home("alice") / "status.html"
        found = self.said("alice", "network", "status", "--html", page)["access"]["alone"]
        self.assertEqual({(row["who"], row["way"], row["policy"]) for row in found},
                         {("bob", way, "narrow") for way in ("shares", "next-shares", "erase")})
        self.assertEqual(page.read_text().count("<figure>"), 2)
        self.assertIn("bob alone can destroy a secret under policy narrow", page.read_text())
        self.says(self.said("alice", "plan", "--renew", "--dry-run"), "warnings", "As before, bob alone can read a secret under policy narrow")


if __name__ == "__main__":
    unittest.main()
