#!/usr/bin/python3
# many_envelopes_commands_test: runs the operator's commands on thousands of envelopes under 200 policies. No node runs.
import json
import re
import shutil
import time
import unittest

import many_envelopes
import rosters
import testnet
import wording

ENVELOPES, POLICIES, BRIEF = 4100, 200, 14


def in_days(days):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + days * testnet.DAY))


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = testnet.Network("commands", fake_clock=True)
        cls.addClassCleanup(cls.w.close)
        cls.copied = h = many_envelopes.Copies(cls.w)
        h.add_policies(POLICIES, everywhere=False)
        h.add_envelopes(BRIEF, expires=in_days(50))
        h.add_envelopes(ENVELOPES - BRIEF, policy="p0", policy_hash=h.policies[0][1])
        cls.documents = cls.w.net / "config"

    def put(self, name, note):
        self.copied.put(self.copied.folder / name, note)
        self.addCleanup((self.copied.folder / name).unlink)
        return self.copied.folder / name

    def forged(self, number, **values):
        """Another text under a true signature."""
        return self.copied.text_of(number, **values) + "\n" + self.copied.file_of(number).read_text().partition("\n\n")[2]

    def with_templates(self, number, *nodes):
        """One template for each node, which is its only member."""
        head, _, stages = self.copied.text_of(number).partition("stages:\n")
        member = {node: re.search(rf"(?s)        node: {node}\n.*?commitment: \w+\n", stages)[0] for node in nodes}
        templates = "".join(f"  - name: t{i}\n    key: {'A' * 54}==\n" for i in range(len(nodes)))
        stages = "".join(f"  - name: gate\n    template: t{i}\n    need: 1\n    members:\n      - slot: 1\n" + member[node]
                         for i, node in enumerate(nodes))
        return self.copied.sign(f"{head}templates:\n{templates}stages:\n{stages}")


class Commands(Case):
    def test_a_roster_without_a_node_counts_those_that_have_no_template_left(self):
        self.put("either.note", self.with_templates(ENVELOPES, "n1", "n2"))
        self.put("neither.note", self.with_templates(1, "n1", "n1"))
        self.copied.file_of(1).rename(self.w.tmp / "aside")
        self.addCleanup((self.w.tmp / "aside").rename, self.copied.file_of(1))
        self.put("forged.note", self.forged(2, id=many_envelopes.name_of(1), generation=2))  # would hide the one that is closed
        said = rosters.publish(self.w, rosters.without(rosters.text(self.w), "n1"), code=2).err
        self.assertEqual(re.findall(r"envelope (\w{32})", said), [many_envelopes.name_of(1)], said)

    def test_lint_and_diff_judge_all_of_a_policy(self):
        policy, count = self.documents / "policy-p0.note", ENVELOPES - BRIEF + 1
        self.put("frail.note", self.copied.sign(self.copied.text_of(0, id="f" * 32).replace("node: n3", "node: gone")))  # comes last
        lint = json.loads(self.w.run("policy", "lint", policy, "--documents", self.documents, "--json").out)
        self.assertEqual(lint["envelopes"], count + 1)
        self.assertIn(f"too few members for envelope {'f' * 32}", "".join(remark["text"] for remark in lint["remarks"]))
        draft = self.w.tmp / "next.yaml"
        draft.write_text(many_envelopes.with_fields(many_envelopes.split(policy)[0], version=2))
        remarks = json.loads(self.w.run("policy", "diff", policy, draft, "--documents", self.documents, "--json").out)["remarks"]
        unsigned = [remark["text"] for remark in remarks if remark["code"] == "sign"]
        self.assertEqual(len(unsigned) + sum(map(int, re.findall(r"and (\d+) more like it", "".join(unsigned)))), count)
        self.assertEqual([remark["subject"] for remark in remarks if remark["code"] == "reseal"], ["f" * 32])

    def test_reseal_reads_them_all(self):
        done = self.w.enfilade("reseal", "--owner-key", self.w.net / "keys/policy.pem", "--out", self.w.tmp / "out", self.documents)
        self.assertIn(f"none of the {ENVELOPES + 1} envelopes is signed by", done.err)

    def test_one_is_renewed_where_it_lies_unless_it_has_a_successor(self):
        file, key = self.copied.file_of(100), self.w.net / "keys/owner-dba.pem"
        before = file.read_text()
        self.w.run("document", "renew", file, "--key", key, "--expires", "400d")
        self.assertGreater(many_envelopes.field(file.read_text(), "expires"), many_envelopes.field(before, "expires"))
        self.put("next.note", self.copied.sign(self.copied.text_of(100, generation=2)))
        self.assertIn("version 2 exists", self.w.enfilade("document", "renew", file, "--key", key, config=None).err)


class Later(Case):
    """It has a network of its own, because it moves the clock and renews documents."""

    def test_when_time_has_passed_all_that_is_due_is_renewed(self):
        def renewed():
            return [i for i in range(2 * BRIEF) if many_envelopes.field(self.copied.file_of(i).read_text(), "issued") > in_days(40)]
        self.put("forged.note", self.forged(0, generation=2))  # not due, and must not speak for the true one
        self.w.jump(48 * testnet.DAY)
        keys, config = self.w.tmp / "keys", self.w.config("signer")
        shutil.copytree(self.w.net / "keys", keys, ignore=shutil.ignore_patterns("owner-*"))
        config.write_text(re.sub(r"(?m)^documents: .*", f"documents: {self.documents}", self.w.config().read_text()))
        done = self.w.enfilade("renew", "--keys", keys, config="signer")
        self.assertEqual((done.code, done.err.count(f"{wording.CANNOT_BE_RENEWED}: it {wording.NEEDS_SIGNATURE}"), renewed()), (4, 10, []), done.err)
        self.assertIn(f"0 renewed, {BRIEF} {wording.DUE_NOT_RENEWED}", done.err)
        done = self.w.run("renew", "--network", self.w.net)
        self.assertEqual((done.err.count("renewed policy p"), renewed()), (POLICIES + 1, list(range(BRIEF))))
        self.assertEqual(len(re.findall(r"name: p\d+\W+version: 2\b", (self.documents / "status.note").read_text())), POLICIES)
        self.w.jump(26 * testnet.DAY)
        self.assertIn(f"{BRIEF} renewed, 0 due", self.w.run("document", "renew", "--network", self.w.net).err)


if __name__ == "__main__":
    unittest.main()
