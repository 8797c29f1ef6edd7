#!/usr/bin/python3
# conditions_test: a signer reads one line for each changed condition and each added workload, and different changes never read the same.
"""ENFILADE_SEED chooses other random edits."""
import copy
import json
import os
import random
import re
import unittest

import yaml

import policy_edits
import wording
from changes import Case
from founded import Administered
from policy_edits import POLICIES, meaning

A, B = "ab" * 32, "cd" * 32
BATCH = 200  # policies in one change
RANDOM_EDITS = 12  # of each policy


def text_of(policy, name, version):
    head = (f"enfilade: policy/v1\nnetwork: example.net\nname: {name}\nversion: {version}\n"
            "issued: 2027-01-04T00:00:00Z\nexpires: 2028-01-04T00:00:00Z\n")
    return head + "".join(f"{key}: {json.dumps(value)}\n" for key, value in policy.items())


def section(shown, heading):
    return [line[2:] for line in shown.partition(f"\n{heading}\n")[2].partition("\n\n")[0].splitlines()]


def pcrs(stage):
    return stage["factors"]["all"][1]["evidence"]["pcrs"]


class Conditions(Case):
    @classmethod
    def setUpClass(cls):
        cls.w = Administered("conditions")
        cls.addClassCleanup(cls.w.close)
        cls.draft, cls.carried = cls.w.home("c1") / "policies/frank.yaml", cls.w.home("alice") / "carried"
        cls.first = cls.draft.read_text()
        cls.w.on("alice", "plan", "--renew", "--out", cls.carried)
        cls.base = cls.carried.read_text().partition("step: 1\n")[0]

    def setUp(self):
        self.draft.write_text(self.first)
        self.w.described["workloads"] = [{"name": "web-1"}]

    def shown(self, *options):
        self.w.plan("c1", "--dry-run")
        return self.w.on("c1", "plan", "--dry-run", *options).out

    def show_edits(self, pairs):
        """Shows a change whose first step publishes some policies, and whose second edits them. They are named p0, p1 and so on."""
        steps = ""
        for step in (1, 2):
            texts = [text_of(pair[step - 1], f"p{number}", step) for number, pair in enumerate(pairs)]
            steps += f"step: {step}\n" + "".join(f"document: {len(text)}\n{text}" for text in sorted(texts))
        self.carried.write_text(f"{self.base}{steps}end: change\n")
        return self.w.on("alice", "change", "show", self.carried, seconds=300).out

    def read_edits(self, pairs):
        """Returns for each pair of policies the lines that tell how they differ."""
        read = []
        for start in range(0, len(pairs), BATCH):
            batch = pairs[start:start + BATCH]
            shown = self.show_edits(batch)
            lines = section(shown, "What changes") + section(shown, wording.WEAKER_HEADING)
            read += [[line.partition(": ")[2] for line in lines if line.startswith(f"Policy p{number}: ")] for number in range(len(batch))]
        return read

    def is_valid(self, policy):
        (self.w.home("alice") / "edited").write_text(text_of(policy, "p", 1))
        return self.w.on("alice", "document", "show", "edited", code=None).code == 0

    def test_each_changed_condition_is_one_line_with_its_place(self):
        def edit(draft):
            for stage in draft["stages"]:
                pcrs(stage)[0]["values"].append(A)
                pcrs(stage)[1] = {"index": 12, "values": [B]}
            draft["stages"][1]["factors"]["all"].append({"network": {"cidrs": ["10.0.0.0/8"]}})
        self.edit_policy(edit)
        narrower = [f"The policy of shop/: gate, vault: PCR 12 is now {B}", "The policy of shop/: vault: network is added: 10.0.0.0/8"]
        lines = [f"The policy of shop/: gate, vault: PCR 4 also admits {A}", f"The policy of shop/: gate, vault: PCR 7 {wording.NO_LONGER_CHECKED}",
                 f"The policy of shop/: gate, vault: PCR 4 {wording.NEW_PCR_VALUE} the boot loader and the kernel.",
                 f"The policy of shop/: gate, vault: {wording.SAME_AS_STOLEN}"]
        brief, full, as_json = self.shown(), self.shown("--full"), self.planned("--dry-run")
        self.assertEqual(section(brief, wording.WEAKER_HEADING), lines)
        self.assertEqual(section(brief, "What changes")[1:], narrower)
        self.assertEqual(brief.count(A), 1)

        of_text = section(full, wording.WEAKER_HEADING), section(full, "The text of policies")
        for weaker, text in (of_text, (as_json["weaker"], as_json["policies"])):
            self.assertEqual([line for line in weaker if "for example" not in line], lines)
            self.assertEqual(len(weaker), len(lines) + 2)
            self.assertEqual(len([line for line in text if line[0] == "+" and A in line]), 2)

    def test_a_stricter_condition_is_not_listed_as_weaker(self):
        self.edit_policy(lambda draft: pcrs(draft["stages"][0]).append({"index": 12, "values": [A]}))
        shown = self.shown()
        self.assertEqual(section(shown, "What changes")[1:], [f"The policy of shop/: gate: PCR 12 is now {A}"])
        self.assertEqual(section(shown, wording.WEAKER_HEADING), ["Nothing."])

    def test_warnings_that_the_change_does_not_cause_need_full(self):
        self.edit_policy(lambda draft: pcrs(draft["stages"][0])[0]["values"].append(A))
        old = section(self.shown("--full"), "Warnings")
        self.assertEqual(len(old), 2)
        self.assertEqual(section(self.shown(), "Warnings"), [])

        self.edit_policy(lambda draft: [stage.update(operators=[name]) for stage, name in zip(draft["stages"], ("alice", "bob"))])
        new = [line for line in section(self.shown("--full"), "Warnings") if line not in old]
        self.assertEqual(len(new), 7, "two nodes, their regions and operators, and the lack of a spare")
        self.assertEqual(section(self.shown(), "Warnings"), ["Policy frank: no secret opens without node n1 or without node n2."])

    def test_each_added_workload_takes_one_line_with_its_fingerprint(self):
        counts = []
        for name in ("web-2", "web-3", "web-4"):
            printed = self.w.enroll(name)
            self.edit_policy(lambda draft, name=name: [s["factors"]["all"][0]["device_name"]["patterns"].append(name) for s in draft["stages"]])
            shown = self.shown()
            self.assertRegex(shown, rf"\n  Add workload {name}, with a TPM \(fingerprint {printed['fingerprint']}\)\.\n")
            counts.append(len(shown.splitlines()))
        self.assertEqual(counts, [counts[0], counts[0] + 1, counts[0] + 2])

        # A request vouches only for the row that it has, and nothing does without a connection.
        self.w.plan("c1", "--out", self.carried)
        self.assertIn(f"web-4, with a TPM (key {printed['key']}, ", self.w.on("alice", "change", "show", self.carried).out)
        genuine = self.carried.read_text()
        ek = re.search(r"(?s)id: web-3\b.*?ek: \"?([0-9a-f]{64})", genuine)[1]
        for old, new, name in ((ek, A, "web-3"), ("id: web-4", "id: web-5", "web-5")):
            self.carried.write_text(genuine.replace(old, new))
            sent = json.loads(self.w.on("alice", "change", "send", self.carried, "--json").out)["id"]
            shown = self.w.on("alice", "change", "show", sent).out
            self.assertIn("web-2, with a TPM (fingerprint ", shown)
            self.assertIn(f"Add workload {name}, with a TPM (key ", shown)

    def test_a_wider_token_subject_says_who_gains_access(self):
        narrow = next(policy for policy in POLICIES if "subject_claim" in str(policy))
        wide = json.loads(json.dumps(narrow).replace('"repo:shop/db"', '"repo:shop/db", "repo:shop*"'))
        self.assertIn("The callers that policy p0 accepts change: gate: subject also admits repo:shop*",
                      section(self.show_edits([(narrow, wide)]), "Who gains and loses access"))

    def test_no_line_depends_on_a_word_in_the_text(self):
        def with_factors(text):
            return copy.deepcopy(POLICIES[-1]) | yaml.load(policy_edits.STAGES % (text, text), yaml.BaseLoader)
        named = "{device_name: {patterns: [%s]}}"
        checked = f"{{all: [{named % 'a'}, {{evidence: {{format: tpm2, pcrs: [{{index: 7, values: ['{'7' * 64}']}}]}}}}]}}"
        shown = self.show_edits([(with_factors(named % "a"), with_factors(named % "a, claims-api")),
                                 (with_factors(checked), with_factors(f"{{any: [{checked}, {named % 'b'}]}}"))])
        with self.subTest("a workload's name is no claim of a token"):
            self.assertNotIn("The callers that", shown)
        with self.subTest("the key `evidence` may be in quotes"):
            self.assertIn("Policy p1 admits b without checking a TPM", shown)

    def test_alternatives_and_keys_without_a_wording_of_their_own(self):
        def with_factors(text):
            return copy.deepcopy(POLICIES[-1]) | yaml.load(policy_edits.STAGES % (text, text), yaml.BaseLoader)
        one, two, three = (f"{{device_name: {{patterns: [{name}]}}}}" for name in ("a", "b", "c"))
        ear = f"{{evidence: {{format: ear, keys: [{policy_edits.SPKI[0]}], policy_ids: [p], submods: [%s]}}}}"
        cases = ((one, f"{{any: [{one}, {two}]}}", "alternative 2 is added: device_name = b"),
                 (f"{{any: [{one}, {two}, {three}]}}", f"{{any: [{two}, {three}]}}", "alternative 1 is removed (was device_name = a)"),
                 (f"{{any: [{one}, {two}]}}", f"{{any: [{one}, {two.replace('[b', '[b, c')}]}}", "alternative 2 device_name also admits c"),
                 (ear % "cpu, gpu", ear % '"cpu (was gpu)"', 'submods is now "cpu (was gpu)" (was ["cpu", "gpu"])'))
        read = self.read_edits([(with_factors(was), with_factors(now)) for was, now, _ in cases])
        self.assertEqual(read, [[f"gate, vault: {line}"] for _, _, line in cases])

        pinned = "{evidence: {format: tpm2, pcrs: [%s]}}"
        both, only_4 = pinned % f"{{index: 4, values: [{A}]}}, {{index: 7, values: [{A}]}}", pinned % f"{{index: 4, values: [{B}]}}"
        lacking, wider = self.read_edits([(with_factors(both), with_factors(f"{{any: [{both}, {only_4}]}}")),
                                          (with_factors(one), with_factors(one.replace("[a]", "['*']")))])
        self.assertIn("gate, vault: A new alternative does not check PCR 7.", lacking)
        self.assertCountEqual(wider, ["gate, vault: device_name also admits *", "gate, vault: device_name no longer lists a"])

    def test_another_grouping_gives_no_line(self):
        a, b, c = ({"device_name": {"patterns": [name]}} for name in "abc")
        tpm, other = ({"evidence": {"format": "tpm2", "pcrs": [{"index": "7", "values": [value]}]}} for value in (A, B))
        office = {"network": {"cidrs": ["10.0.0.0/8"]}}
        one, two = {"all": [a, tpm]}, {"all": [b, other]}
        listed = {"any": [one, two]}
        cases = ((one, {"all": [{"any": [one]}, office]}, ["network is added: 10.0.0.0/8"]),
                 (listed, {"all": [listed, office]}, ["network is added: 10.0.0.0/8"]),
                 ({"all": [listed, office]}, listed, [f"network {wording.NO_LONGER_CHECKED} (was 10.0.0.0/8)"]),
                 ({"any": [a, {"any": [b, c]}]}, {"any": [{"all": [c]}, b, a]}, []),
                 ({"all": [a, tpm, office]}, {"all": [{"any": [one, c]}, office]}, ["conditions 1+2 alternative 2 is added: device_name = c"]),
                 ({"all": [{"any": [a, b]}, office]}, {"any": [{"all": [{"any": [a, b]}, office]}, c]}, ["alternative 2 is added: device_name = c"]),
                 (listed, two, [f"alternative 1 is removed (was device_name = a and evidence (format = tpm2; PCR 7 = {A}))"]))

        def with_factors(factors):
            return POLICIES[-1] | {"stages": [POLICIES[-1]["stages"][0] | {"factors": factors}]}
        read = self.read_edits([(with_factors(was), with_factors(now)) for was, now, _ in cases])
        self.assertEqual(read, [[f"gate: {line}" for line in lines] for _, _, lines in cases])

    def test_edits_that_admit_different_things_never_read_the_same(self):
        seed = int(os.environ.get("ENFILADE_SEED", "1"))
        dice, pairs, edited_keys = random.Random(seed), [], set()
        for policy in POLICIES:
            self.assertTrue(self.is_valid(policy), policy)
            edits = {meaning(policy): policy}
            for keys, edited in policy_edits.single_edits(policy):
                is_repeated = "factors" not in keys and policy not in POLICIES[:2]
                if not is_repeated and meaning(edited) not in edits and self.is_valid(edited):
                    edits[meaning(edited)] = edited
                    edited_keys |= set(keys)
            for _ in range(RANDOM_EDITS):
                edited = policy_edits.random_edit(dice.choice(list(edits.values())), dice)
                if meaning(edited) not in edits and self.is_valid(edited):
                    edits[meaning(edited)] = edited
            pairs += [(policy, edited) for edited in edits.values() if edited is not policy]

        seen = {}
        for (policy, edited), lines in zip(pairs, self.read_edits(pairs)):
            self.assertNotEqual(lines, [], f"seed {seed}: {policy} became {edited}")
            self.assertIs(seen.setdefault((id(policy), *sorted(lines)), edited), edited, f"seed {seed}: both read {lines}")
        print(f"{len(pairs)} edits of {len(edited_keys)} keys")

        # A key that policies gain needs a place in policy_edits.POLICIES. Signers check `zones` against their own tzdata.
        of_evidence = policy_edits.keys_in("common/evidence/**/*.[ch]")
        others = policy_edits.keys_in("common/documents/policy.c", "common/documents/approvers.c", "common/factors/*.c")
        self.assertEqual((of_evidence | others) - edited_keys, {"version", "zones", "until", "offsets", "since", "utc"})

        # A place omits the word "evidence", so its keys must differ from those that can stand in the same place.
        of_stages = set(POLICIES[0]["templates"][0]["stages"][0]) | {"hsm_keys"}
        factors = {file.stem for file in (policy_edits.TOP / "common/factors").glob("*.c")} | {"all", "any", "at_least"}
        self.assertEqual(of_evidence & (of_stages | factors), {"name"})  # of `builds`, which is a place of its own


if __name__ == "__main__":
    unittest.main()
