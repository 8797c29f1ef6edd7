#!/usr/bin/python3
# sentences_test: the audit says who has gained or lost access and what has become stricter, and `add` calls weaker what `change list` does.
import json
import re
import subprocess
import unittest

import yaml

import adding
import following
from following import AUDITOR, select
from story import story
from three_people import OWNER
from wording import NO_LONGER_CHECKED, WEAKER_HEADING
from world import TOP, until

PCRS = [f"{index:02x}" * 32 for index in range(10)]


def section(text, heading):
    return [line.strip() for line in text.partition(f"\n{heading}\n")[2].partition("\n\n")[0].splitlines()]


@story
class Sentences(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(following.Audited("sentences"))
        cls.feed = cls.enterClassContext(following.Feed(cls.w))

    def newest(self, policy=OWNER):
        rows = json.loads(self.w.on(AUDITOR, "audit", "report", "--outcome", "changed", "--json").out)
        return select(rows, type="policy", name=policy)[0]

    def audited(self, policy=OWNER):
        """Returns the sentences about the policy's newest version, which the report and the feed must share."""
        row = self.newest(policy)
        event = self.feed.wait(30, event="change", document_hash=row["document_hash"])
        self.assertEqual([line for line in event["changes"] if not line.startswith("Other keys have signed")], row["changes"])
        said = "\n".join(row["changes"])
        with self.subTest("nothing reads as JSON, or as a check that has gone"):
            self.assertNotIn("{", said)
            self.assertNotIn(NO_LONGER_CHECKED, said)
        return said

    def agree(self, command, names=""):
        """Returns what becomes weaker."""
        w = self.w
        typed = section(adding.run(w, "alice", f"{command} --wait 0", names).out, WEAKER_HEADING)
        listed = until(lambda: re.search("(?s)waiting.*", w.on(OWNER, "change", "list").out), 10, "the change is listed")[0]
        with self.subTest("the command and `change list` agree on what is weaker"):
            self.assertEqual(typed, re.findall(r"(?m)^    weaker: (.*)", listed) or ["Nothing."])
        adding.agree(w, (OWNER,), command, names)
        return "\n".join(typed)

    def step_1_a_workload_is_weaker_and_approvers_are_stricter(self):
        self.w.enroll("web-3")
        self.agree("add --workloads web-3 --skip-tpm-proof", "web-3")
        self.assertEqual(self.agree("add --approvers shop/=bob,carol"), "Nothing.")
        said = self.audited()
        with self.subTest("the approvers are named"):
            self.assertRegex(said, "asks for 2 approvals from these people: bob, carol")
            self.assertRegex(said, r"(?m)^Stricter: The policy of shop/: \w+: approvals is added: count = 2; of = people")
            self.assertNotRegex(said, "Weaker|web-1")

    def step_2_a_workload_gains_access(self):
        self.w.enroll("web-2", "--pcrs", "7")
        weaker = self.agree("add --workloads web-2 --weaker-evidence web-2 --skip-tpm-proof", "web-2")
        said = self.audited()
        with self.subTest("it is named, with what is weaker about it"):
            self.assertIn("web-2", weaker)
            self.assertRegex(said, r"(?m)^web-2 (can now|may) open")
            self.assertRegex(said, r"(?m)^Weaker: .* checks fewer PCRs of web-2")
            self.assertRegex(said, r"PCR 7 = [0-9a-f]{64}")
            self.assertNotIn("web-1", said)

    def step_3_a_workload_loses_access(self):
        self.assertEqual(self.agree("remove web-1 --for shop/"), "Nothing.")
        said = self.audited()
        with self.subTest("it is named"):
            self.assertRegex(said, r"(?m)^web-1 can no longer open")
            self.assertNotRegex(said, "Weaker|web-2")

    def step_4_a_fleet_is_named_by_its_key(self):
        w, home = self.w, self.w.home("alice")
        self.agree(f"add --team web/={OWNER}")
        self.audited("web")  # The feed describes a policy whole if it has missed its first version.
        subprocess.run([TOP / "deploy/enfilade-fleet", "key", "fleet-1"], cwd=home, env=w.env_of("alice"), check=True, capture_output=True)
        pcrs = [{"index": index, "values": [value]} for index, value in enumerate(PCRS)]
        (home / "image.yaml").write_text(f"evidence: {json.dumps({'format': 'tpm2', 'pcrs': pcrs})}\n")
        w.on("alice", "plan", "--export", "network.yaml")
        w.on("alice", "policy", "new", "--fleet", "fleet-1.pem", "--evidence", "image.yaml", "--owners", "web/")
        w.sign(OWNER, change=json.loads(w.on("alice", "plan", "--sign", "--yes", "--json").out)["id"])
        w.settle()

        said = self.audited("web")
        self.assertRegex(said, r"(?m)^The holder of the provisioning key [0-9a-f]{64} .* can now open")
        self.assertNotIn("nobody", said)
        self.assertEqual([value for value in PCRS if value not in said], [])
        self.assertEqual(len([line for line in said.splitlines() if "PCR " in line]), 1)

    def step_5_the_list_says_that_it_lacks_removals_and_lifts(self):
        self.w.on("c1", "revoke", "web-2")
        self.w.on("c1", "halt", "policy/web")
        self.w.settle()
        self.assertRegex(self.w.on(AUDITOR, "audit", "report").out, "Only the feed has .*removal of a workload.*removal of a policy.*lifts")
        self.assertIn("web-2 is now revoked or removed", " ".join(self.newest()["changes"]))
        self.assertIn("the policy is now halted or removed", " ".join(self.newest("web")["changes"]))

    def step_6_a_pattern_that_loses_its_evidence_is_named(self):
        w, path = self.w, self.w.home(OWNER) / f"policies/{OWNER}.yaml"
        w.on(OWNER, "plan", "--export", "network.yaml")
        policy, pattern = yaml.safe_load(path.read_text()), {"device_name": {"patterns": ["web-*"]}}
        claim = "".join(re.findall(r"(?m)^# Policy .*\n", path.read_text()))
        for factors in ([pattern, {"evidence": {"format": "tpm2", "pcrs": [{"index": 7, "values": [PCRS[7]]}]}}], [pattern]):
            policy["stages"][0]["factors"] = {"all": factors}
            path.write_text(claim + yaml.safe_dump(policy, sort_keys=False))
            w.sign(OWNER, "alice", change=json.loads(w.on(OWNER, "plan", "network.yaml", "--allow-outage", "--json").out)["id"])
            w.settle()
        self.assertRegex("\n".join(self.newest()["changes"]), r"(?m)^Weaker: .* admits web-\* without checking a TPM")


if __name__ == "__main__":
    unittest.main()
