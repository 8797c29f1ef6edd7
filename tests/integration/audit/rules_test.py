#!/usr/bin/python3
# rules_test: a report says who could open a secret or approve its release in a period, and who allowed that.
import json
import shutil
import subprocess
import time
import unittest

import adding
import following
from enfilade_ref import strict
from following import AUDITOR, select
from story import story
from three_people import OWNER
from world import BIN, until


def people(row):
    return sorted(name.rpartition("/")[2] for name in row["signers"])


@story
class Rules(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(following.Audited("rules", tpm=False, fake_clock=True))
        cls.times = {}

    def report(self, *options, who=AUDITOR, code=0):
        return self.w.on(who, "audit", "report", *options, code=code)

    def rules(self, *options, **how):
        return [row for row in json.loads(self.report("--outcome", "changed", "--json", *options, **how).out) if "type" in row]

    def mark(self, name, is_settled=True):
        """Notes a time that lies between two changes."""
        if is_settled:
            self.w.settle()
        moment_ms = following.now_ms(self.w) // 1000 * 1000 + 1000
        time.sleep(max(0, moment_ms - following.now_ms(self.w)) / 1000)
        self.times[name] = strict.time_text(moment_ms)

    def set_approvers(self, approvers, signer, meanwhile=()):
        w = self.w
        (w.home(OWNER) / "network.yaml").unlink(missing_ok=True)
        shutil.rmtree(w.home(OWNER) / "policies", ignore_errors=True)
        w.on(OWNER, "plan", "--export", "network.yaml")
        (w.home(OWNER) / "policies/release.yaml").unlink(missing_ok=True)
        w.on(OWNER, "policy", "new", "--defaults", "--name", "release", "--approvers", approvers, "--approvals", 1, "--out", "policies/release.yaml")
        change = json.loads(w.on(OWNER, "plan", "network.yaml", "--json").out)["id"]
        for name in meanwhile:
            self.mark(name, is_settled=False)
        w.sign(signer, OWNER, change=change)
        w.settle()

    def step_1_the_rules_change(self):
        w = self.w
        self.set_approvers("alice", "alice")
        w.on(OWNER, "secret", "put", "shop/release", "--policy", "release", stdin=b"value")
        w.on(OWNER, "secret", "put", "shop/db", "--policy", OWNER, stdin=b"value")
        w.on("web-1", "secret", "get", "shop/db")
        self.mark("quiet")
        self.mark("widened")
        self.set_approvers("alice,bob", "bob")
        self.mark("later")
        for name in ("web-2", "web-3"):
            w.enroll(name, tpm=False)
            adding.agree(w, ("alice", OWNER), f"add --workloads {name}", name)
            w.settle()

    def step_2_a_period_shows_its_change_and_the_version_before_it(self):
        period = "--secret", "shop/release", "--since", self.times["widened"], "--until", self.times["later"]
        widened, first = self.rules(*period)
        self.assertEqual([(row["name"], row["version"], people(row), row["before_period"]) for row in (widened, first)],
                         [("release", 2, ["bob", OWNER], False), ("release", 1, ["alice", OWNER], True)])
        self.assertEqual((widened["verified"], widened["confirmed"], widened["combined"]), (True, True, False))
        self.assertIn("bob", " ".join(widened["changes"]))
        self.assertRegex(" ".join(first["changes"]), "in full.*alice")

        text = self.report(*period).out
        self.assertIn(f"This list is complete from {self.times['widened']} to {self.times['later']} for roots, rosters", text)
        self.assertIn("Only the feed has revocations", text)
        self.assertRegex(text, r"Z  policy release, version 2, signed by .*bob")
        self.report(*period, "--out", "page.html")
        self.assertRegex((self.w.home(AUDITOR) / "page.html").read_text(), r"<b>policy release, version 2, signed by [^<]*bob")

    def step_3_a_period_without_a_change_still_shows_the_policy(self):
        rows = self.rules("--secret", "shop/release", "--since", self.times["quiet"], "--until", self.times["widened"])
        self.assertEqual([(row["version"], row["before_period"]) for row in rows], [(1, True)])

    def step_4_a_signer_selects_their_changes(self):
        rows = self.rules("--signer", "bob", "--since", self.times["quiet"])
        self.assertEqual([(row["type"], row["name"], row["version"]) for row in rows], [("policy", "release", 2)])
        self.assertIn("policy release, version 2", self.report("--signer", "bob").out)
        self.assertIn(f"Add the auditor {AUDITOR}", " ".join(select(self.rules("--signer", "bob"), type="root")[0]["changes"]))

    def step_4_b_the_root_of_the_first_change_is_listed_although_no_log_has_it(self):
        first, = select(self.rules(), type="root", version=2)
        self.assertEqual(first["logged_by"], [])
        self.assertLessEqual({"alice", "bob", OWNER}, set(people(first)))

    def step_5_a_replaced_inventory_has_the_signers_of_its_change(self):
        self.assertEqual([people(row) for row in select(self.rules("--since", self.times["later"]), type="inventory")], [["alice", OWNER]] * 2)

    def step_6_a_prefix_selects_secrets(self):
        rows = json.loads(self.report("--secret", "shop/", "--json").out)
        self.assertCountEqual([(row["outcome"], row["secret"]) for row in rows],
                              [("granted", "shop/db"), ("changed", "shop/db"), ("changed", "shop/release")])
        self.report("--secret", "shop/d/", "--json", code=2)
        earlier = self.report("--secret", "shop/", "--until", "2026-01-01", "--json")
        self.assertEqual(json.loads(earlier.out), [])
        self.assertIn("no entry was found for a secret named 'shop/*'", earlier.err)

    def step_7_the_json_of_other_filters_has_no_such_rows(self):
        for options in ((), ("--secret", "shop/release"), ("--signer", "*")):
            self.assertFalse([row for row in json.loads(self.report("--json", *options).out) if "type" in row])

    def step_8_a_node_that_may_read_no_details_finds_the_policies_too(self):
        self.assertEqual([row["version"] for row in select(self.rules(who="c1", code=4), name="release")], [2, 1])

    def step_8_b_a_node_that_joins_repeats_no_change(self):
        self.w.jump(2 * 3600)
        self.mark("joining")
        self.w.kill("n4")
        self.w.replace_dead("n4", "n5")
        self.w.settle()
        rows = self.rules("--since", self.times["joining"])
        self.assertIn("roster", {row["type"] for row in rows})
        self.assertEqual([row for row in rows if "logged_ms" in row or not row["confirmed"]], [])

    def step_8_b_b_an_approval_is_given(self):
        w = self.w
        workload = self.enterContext(subprocess.Popen([BIN / "enfilade", "secret", "get", "shop/release", "--reason", "a release"],
                                                      env=w.env_of("web-1"), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(workload.kill)
        w.on("bob", "approve", "yes", until(lambda: json.loads(w.on("bob", "approve", "--json").out), 30, "bob sees the request")[0]["id"])
        self.assertEqual(workload.wait(60), 0)

    def step_8_c_a_change_that_waits_is_not_yet_the_rule(self):
        self.set_approvers("alice,bob,carol", "alice", meanwhile=("proposed", "unsigned"))
        rows = self.rules("--secret", "shop/release", "--since", self.times["proposed"], "--until", self.times["unsigned"])
        self.assertEqual([(row["version"], row["before_period"]) for row in rows], [(2, True)])

    def step_8_c_b_an_approval_under_an_earlier_policy_is_verified(self):
        self.set_approvers("alice,bob", "alice")
        for who in (AUDITOR, "alice"):
            walk, = select(json.loads(self.report("--secret", "shop/release", "--json", who=who).out), outcome="granted")
            self.assertEqual([approver["signature"] for approver in walk["approvers"]], ["ok"])

    def step_8_d_a_machine_that_has_connected_later_says_what_it_lacks(self):
        self.assertNotIn("knows no root", self.report(who="alice").out)
        self.w.on("bob", "connect", self.w.on("alice", "invite").out.strip())
        self.assertRegex(self.report(who="bob", code=4).out, "(?s)knows no root before version .*connected earlier.*is INCOMPLETE")
        self.assertIn("Not all signers of", self.report("--signer", "no*", who="bob", code=4).out)
        for who, expected in (("alice", False), ("bob", True)):
            rows = self.rules(who=who, code=4 * expected)
            self.assertEqual([select(rows, **key)[-1]["may_lack_signers"] for key in ({"type": "roster"}, {"version": 3, "name": "release"})],
                             [expected, False])

    def step_9_revocations_are_explained(self):
        w = self.w
        w.on("c1", "revoke", "--approver", "bob")
        w.on("c1", "revoke", "web-1")
        w.settle()
        self.assertRegex(" ".join(select(self.rules(), name="release", version=2)[0]["changes"]),
                         r"Apart from this change, the key of \S*bob in the group \S+ is now revoked")

        self.assertNotEqual(w.on("web-1", "secret", "get", "shop/db", code=None).code, 0)
        until(lambda: "(revoked)" in self.report().out, 10, "the denial is logged")
        self.assertRegex(self.report().out, r"\(revoked\)\n(    .*\n)*?    cause: .*workload web-1 is revoked")
        self.assertRegex(self.report("--use", "open", who="c1", code=4).err, r"use of \d+ refused or unfinished walks is not known")


if __name__ == "__main__":
    unittest.main(verbosity=2)
