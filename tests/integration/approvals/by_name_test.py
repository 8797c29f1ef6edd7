#!/usr/bin/python3
# by_name_test: `add --approvers` in the first change, with people whom it must refuse, and on policies that were written by hand.
import json
import re
import unittest

import yaml

import adding
from story import story

ENROLLED = {"device": "enrolled"}


def stage(name, factors):
    return {"name": name, "need": 1, "audit": "confirmed", "factors": factors}


def approvals(of):
    return {"approvals": {"count": 1, "of": of, "text": "Opens", "within_s": 60}}


@story
class ByName(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = adding.before_first_change("by-name")
        cls.addClassCleanup(cls.w.close)

    def try_adding(self, approvers, code):
        return adding.run(self.w, "alice", f"add --approvers {approvers} --dry-run", code=code)

    def export(self, name):
        directory = self.w.home("frank") / name
        directory.mkdir()
        self.w.on("frank", "plan", "--export", directory / "network.yaml")
        return directory

    def step_1_the_first_change_can_have_approvers(self):
        seen = adding.agree(self.w, ("c1", "alice", "bob", "frank"), f"{adding.FIRST} --approvers shop/=heidi,bob,alice", adding.EVERYBODY)
        self.assertIn("asks for 2 approvals from these people: alice, bob, heidi.", seen[-1])

    def step_2_a_hosts_status_key_is_no_person(self):
        self.assertIn("no person n2", self.try_adding("shop/=n2", code=2).err)

    def step_3_a_workload_that_is_admitted_later_must_also_get_its_approvals(self):
        self.w.enroll("web-2")
        adding.agree(self.w, ("alice", "bob", "frank"), "add --team mail/=frank --workloads web-2 --for mail/", "web-2")
        self.assertIn("could approve a request of web-2", self.try_adding("shop/=alice:web-2,bob:web-2", code=2).err)

    def step_3b_the_wait_is_set_on_an_existing_prefix(self):
        for waits, cause in (("shop/", "PREFIX=SPAN"), ("shop=4h", "PREFIX=SPAN"), ("shop/=4", "PREFIX=SPAN"), ("shop/=0", "between"),
                             ("shop/=25h", "between"), ("none/=4h", "no policy"), ("mail/=4h", "has no approvers"),
                             ("shop/=4h --wait-for-approval policy/frank=2h", "two different times")):
            with self.subTest(waits):
                self.assertIn(cause, adding.run(self.w, "alice", f"add --wait-for-approval {waits}", code=2).err)

        seen = adding.agree(self.w, ("alice", "bob", "frank"), "add --wait-for-approval shop/=4h")
        self.assertRegex(seen[-1], r"becomes weaker\n(.+\n)*.* wait up to 4 hours instead of 15 minutes")
        self.assertRegex((self.export("longer") / "policies/frank.yaml").read_text(), r"within_s: \W?14400")

    def step_4_policies_that_were_written_by_hand(self):
        w, directory = self.w, self.export("before")
        model = yaml.safe_load((directory / "policies/frank.yaml").read_text())
        head = {key: model[key] for key in ("enfilade", "network", "operations", "owners")} | {"chain_lifetime_s": 300}
        people = model["approvers"][0]["people"]
        for name, rules in {
                "ways": {"templates": [{"name": "short", "stages": [stage("gate", ENROLLED)]},
                                       {"name": "long", "stages": [stage("gate", ENROLLED), stage("vault", {"all": [ENROLLED]})]}]},
                "teams": {"approvers": [{"name": "one", "people": people[:2]}, {"name": "two", "people": people[1:]}],
                          "stages": [stage("gate", {"all": [ENROLLED, approvals("one")]}), stage("vault", {"all": [ENROLLED, approvals("two")]})]},
                "guests": {"stages": [stage("gate", {"network": {"cidrs": ["127.0.0.0/8"]}})]}}.items():
            (directory / f"policies/{name}.yaml").write_text(json.dumps(head | {"name": name} | rules))
        path = directory / "network.yaml"
        prefix = re.search(r"add (\S+) to the `for`", w.on("frank", "plan", path, code=2).err)[1]
        path.write_text(re.sub(f"for: \\[(?!{prefix})", f"for: [{prefix}, ", path.read_text()))
        w.sign("alice", "bob", "frank", change=json.loads(w.on("frank", "plan", path, "--json").out)["id"])
        w.settle()

        self.assertIn("several sets", self.try_adding("policy/teams=carol", code=2).err)
        self.assertIn("chain_lifetime_s, which is 300", adding.run(w, "alice", "add --wait-for-approval policy/teams=6m", code=2).err)
        self.assertIn("a workload that is not enrolled", self.try_adding("policy/guests=alice:web-1,bob,carol", code=2).err)
        adding.agree(w, ("alice", "bob", "frank"), "add --approvers policy/ways=alice,bob --replace approver/bob=carol --for policy/teams")

        directory = self.export("after")
        ways, teams, frank = (yaml.load((directory / f"policies/{name}.yaml").read_text(), yaml.BaseLoader) for name in ("ways", "teams", "frank"))
        added = {"all": [ENROLLED, {"approvals": {"count": "2", "of": "people", "text": "Opens a secret of ways", "within_s": "300"}}]}
        self.assertEqual([[s["factors"] for s in template["stages"]] for template in ways["templates"]], [[added], [ENROLLED, added]])
        self.assertEqual([[who["key"].split("+")[0].split("/")[1] for who in group["people"]] for group in teams["approvers"] + frank["approvers"]],
                         [["alice", "carol"], ["carol", "heidi"], ["alice", "bob", "heidi"]])


if __name__ == "__main__":
    unittest.main()
