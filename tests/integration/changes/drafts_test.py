#!/usr/bin/python3
# drafts_test: `plan` and the policy commands read the same files, and `plan` honours their test cases and end dates.
"""The cases share one network, and run in the order of their names."""
import json
import time
import unittest

import yaml

import changes
import wording
from founded import Founded
from story import story

HOUR = 3600
SIGNERS = ("grace", "frank")
CASES = """enfilade: cases/v1
cases:
  - {name: a web server, device: web-1, expect: released}
  - {name: a build machine in Zürich, device: build-1, expect: refused}
"""


def from_now(seconds):
    return time.strftime("%FT%TZ", time.gmtime(time.time() + seconds))


@story
class Drafts(changes.Case):
    @classmethod
    def setUpClass(cls):
        cls.w = Founded("drafts", nodes=2, tpm=False, fake_clock=True)
        cls.addClassCleanup(cls.w.close)
        cls.directory = cls.w.home("c1") / "policies"
        cls.first = (cls.directory / "frank.yaml").read_text()
        cls.end = from_now(HOUR)

    def write(self, name, text):
        """Adds a file to the policies for the rest of this case."""
        path = self.directory / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, encoding="utf-8")
        self.addCleanup(path.unlink, missing_ok=True)
        return path

    def draft(self, name, **keys):
        return yaml.safe_load(self.first) | {"name": name} | keys

    def policy(self, *arguments, code=0):
        return self.w.on("c1", "policy", *arguments, code=code)

    def step_1_the_policy_commands_take_what_plan_wrote_and_the_name_of_a_policy(self):
        cases = self.write(".cases.yaml", CASES)
        self.assertIn("policy frank, draft: ", self.policy("lint", "policies/frank.yaml").out)
        linted = self.policy("lint", "frank").out
        self.assertRegex(linted, "(?s)policy frank, version 1: .*repair is allowed")
        for given in ("policies/frank.yaml", "frank"):
            self.assertIn("2 cases, 0 failed", self.policy("test", given, cases).out)
        self.assertIn("version 1 to 2: not weaker", self.policy("diff", "frank", "policies/frank.yaml").out)
        wider = self.write(".wider.yaml", self.first.replace("web-1", '"*"'))
        self.assertIn(": weaker", self.policy("diff", "frank", wider, code=3).out)
        self.assertIn("no policy of that name is in force", self.policy("lint", "fran", code=2).err)

    def step_2_lint_and_plan_report_a_mistake_alike(self):
        for mistake in (self.first + "chain_lifetme_s: 60\n", self.first + "expires: 2099-01-15\n", self.first + "zones: [\n"):
            self.write("second.yaml", mistake.replace("name: frank", "name: second"))
            linted = self.policy("lint", "policies/second.yaml", code=2).err
            planned = self.w.on("c1", "plan", "network.yaml", code=2).err
            self.assertEqual(linted.partition("second.yaml: ")[2], planned.partition("second.yaml: ")[2])
            self.assertRegex(linted, rf"line ({len(mistake.splitlines())}|{len(mistake.splitlines()) + 1})\b|must be a time with its zone")

    def step_3_plan_runs_the_cases_beside_a_policy(self):
        self.write("cases.yaml", CASES)  # the only policy needs no name
        self.assertIn("passes the test cases", self.w.plan("c1", "--check").err)
        second = self.write("b.yml", yaml.safe_dump(self.draft("second"), sort_keys=False))
        self.assertIn("its name matches no policy", self.w.plan("c1", code=2).err)
        (self.directory / "cases.yaml").unlink()
        second.write_text(second.read_text().replace("web-1", '"*"'))
        for name in ("b-cases.yaml", "second-cases.yaml"):
            path = self.write(name, CASES)
            refusal = self.w.plan("c1", code=3).err
            self.assertIn("FAIL a build machine", refusal)
            self.assertIn("b.yml fails 1 of the 2 test cases", refusal)
            path.unlink()
        self.assertTrue(self.w.is_settled("c1"))

    def step_4_no_policy_is_skipped_silently(self):
        self.write("README.md", f"A policy looks like this:\n\n```\n{self.first}```\n")
        self.write("schema.json", "{}")
        self.write("copy/frank.yaml", self.first)
        self.w.plan("c1", "--check")
        other = yaml.safe_dump(self.draft("second"), sort_keys=False)
        for name, text in (("team/second.yaml", other), ("team/broken.yaml", other + "["), ("second.txt", other), ("second", other),
                           ("frank.json", json.dumps(self.draft("frank", chain_lifetime_s=60)))):
            path = self.write(name, text)
            self.assertIn(f"policies/{name} is skipped", self.w.plan("c1", "--check", code=3).err)
            path.unlink()
        self.write("second.json", json.dumps(self.draft("second"), indent="\t"))
        self.says(self.planned("--dry-run"), "changes", "version 1 of policy second")
        self.policy("lint", "policies/second.json")

    def step_5_policy_new_writes_dates_only_for_scripts_that_may_sign_the_text(self):
        new = ("new", "--defaults", "--name", "second", "--devices", "web-1")
        self.write("second.yaml", self.policy(*new).out)
        self.assertNotIn("is ignored", self.w.plan("c1", "--dry-run").err)
        dated = self.write("second.yaml", self.policy(*new, "--network", self.w.domain).out)
        self.w.on("grace", "document", "sign", dated, "second.note", "--no-publish")
        done = self.w.plan("c1", "--dry-run")
        self.assertIn("`expires` is ignored beside `version`", done.err)
        self.says(json.loads(done.out), "changes", "policy second, which does not expire")

    def step_6_an_end_date_is_published_and_exported(self):
        w = self.w
        w.on("frank", "secret", "put", "shop/db", stdin=changes.VALUE.encode())
        (self.directory / "frank.yaml").write_text(f"{self.first}expires: {self.end}\n")
        self.assertIn("secret shop/db", self.policy("lint", "frank").out)
        self.assertIn("shop/db (open)", self.policy("diff", "frank", "policies/frank.yaml").out)
        change = self.planned()
        self.says(change, "changes", f"it now ends at {self.end}")
        w.jump(2)
        self.assertEqual(self.planned()["id"], change["id"])
        w.sign(*SIGNERS)
        w.settle()
        self.assert_opens()
        w.plan("c1", "--check")
        w.on("alice", "plan", "--export", "network.yaml")
        self.assertIn(f"\nexpires: {self.end}", (w.home("alice") / "policies/frank.yaml").read_text())
        w.on("alice", "plan", "network.yaml", "--check")

    def step_7_only_an_edit_postpones_an_end_date_and_that_is_weaker(self):
        w = self.w
        for renewal in (self.planned("--renew", "--dry-run"), json.loads(w.on("alice", "plan", "--renew", "--dry-run", "--json").out)):
            self.says(renewal, "changes", "of the roster")
            self.assertNotIn("policy frank", " ".join(renewal["changes"]))
        self.assertIn("keeps its end date", w.plan("c1", "--renew", "--dry-run").err)
        self.assertIn("has an end date", w.on("grace", "document", "renew", "frank", code=2).err)
        path = self.directory / "frank.yaml"
        self.addCleanup(path.write_text, path.read_text())
        path.write_text(f"{self.first}expires: {from_now(9 * HOUR)}\n")
        self.says(self.planned("--dry-run"), "weaker", f"instead of {self.end}")
        path.write_text(self.first)
        self.says(self.planned("--dry-run"), "weaker", f"it no longer ends at {self.end}")
        path.write_text(f"{self.first}expires: {from_now(-HOUR)}\n")
        self.assertIn("has passed", w.plan("c1", code=2).err)

    def step_8_at_its_end_the_policy_closes_and_the_network_goes_on(self):
        w = self.w
        for jump_s, verb in ((HOUR * 5 // 6, "reaches"), (HOUR, "reached")):
            w.jump(jump_s)
            report = w.on("alice", "network", "status", code=None).out
            self.assertIn(f"policy frank {verb} its end date at {self.end}", report)
            self.assertNotIn("--renew", report)
            self.assertEqual(report.count("its end date"), 1)
            local = w.on("n1", "network", "status", "--local", code=None).out
            self.assertIn(f"policy frank {verb} its end date at {self.end}", local)
            self.assertNotIn("document renew", local)
        refusal = w.on("web-1", "secret", "get", "shop/db", code=3).err
        self.assertRegex(refusal, "policy.*has expired")
        self.assertNotIn("is missing", refusal)
        self.assertIn("No workload can open it now, because its policy frank has expired", w.on("frank", "secret", "show", "shop/db").out)
        self.assertEqual(json.loads(w.on("frank", "secret", "show", "shop/db", "--json").out)["closed"], "its policy frank has expired")
        self.assertIn("policy frank has ended", w.plan("c1", "--check", code=3).err)
        w.on("c1", "document", "status")
        self.assertTrue(w.is_settled("c1"))
        (self.directory / "frank.yaml").write_text(f"{self.first}expires: {from_now(9 * HOUR)}\n")
        w.change(*SIGNERS)
        self.assert_opens()

    def step_9_an_ended_policy_is_removed_and_that_ends_the_warning(self):
        w = self.w
        (self.directory / "frank.yaml").unlink()
        self.assertIn(wording.SECRETS_WOULD_CLOSE, w.plan("c1", code=2).err)
        w.jump(8 * HOUR)
        self.assertIn("its end date", w.on("alice", "network", "status", code=4).out)
        w.change("grace")
        self.assertNotIn("its end date", w.on("alice", "network", "status", code=None).out)
        self.assertNotIn("policy frank", w.on("n1", "network", "status", "--local", code=None).out)
        self.assertIn("because policy frank is halted", w.on("frank", "secret", "show", "shop/db").out)


if __name__ == "__main__":
    unittest.main()
