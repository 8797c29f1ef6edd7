#!/usr/bin/python3
# signing_test: holders review, confirm, carry and cancel changes, and conflicts between changes are visible.
import hashlib
import json
import re
import shutil
import unittest
from concurrent.futures import ThreadPoolExecutor

import wording
from changes import Case
from story import story
from terminal import Terminal
from world import BIN

NODES = ("c1", "n1", "n2", "n3", "n4")


@story
class Signing(Case):
    def plan_retention(self, days, *options):
        self.w.described["retention_days"] = days
        return self.planned(*options)

    def root_hash(self, who):
        return re.search(r"root_hash: \"?(\w+)", (self.w.home(who) / ".config/enfilade/client.yaml").read_text())[1]

    def step_1_a_holder_reads_the_planners_words_and_confirms(self):
        w = self.w
        change = self.plan_retention(400)
        self.says(change, "weaker", "Log entries are pruned after 400 days.")
        self.assertEqual(json.loads(w.on("dave", "change", "show", "--json").out) | {"changed": True, "matches": False, "not_applied": []}, change)
        self.assertEqual(self.planned()["id"], change["id"])  # planning again proposes nothing new
        self.assertIn("to sign: dave (roster role)", w.on("alice", "change", "list").out)
        self.assertIn(wording.KEY_NOT_NEEDED, w.on("alice", "change", "sign", change["id"], code=2).err)
        self.assertIn("nothing was signed", w.on("dave", "change", "sign", code=2).err)
        for answer, result in (("n", "nothing was signed"), ("y", wording.IS_APPLIED)):
            self.assertEqual(self.states()[change["id"]], "waiting")
            terminal = Terminal([BIN / "enfilade", "change", "sign"], w.env_of("dave"))
            terminal.shows("Log entries are pruned after 400 days")
            terminal.shows(r"Sign this change as dave\? \[y/N\] ")
            terminal.types(answer + "\n")
            terminal.shows(result)
            self.assertEqual(terminal.ends(), 3 if answer == "n" else 0)
        self.assertIn("too late", w.on("dave", "change", "cancel", change["id"], code=3).err)
        self.assertEqual(w.on("alice", "change", "list").out, f"{wording.NONE_PENDING}\n")

    def step_1_applied_changes_stay_applied(self):
        applied = []
        for days in (410, 420, 430):
            applied.append(self.plan_retention(days)["id"])
            self.w.sign("dave", change=applied[-1])
        self.assertEqual([self.states()[one] for one in applied], ["applied"] * 3)

    def step_2_nobody_signs_two_conflicting_changes(self):
        w = self.w
        self.edit_policy(lambda draft: draft.update(chain_lifetime_s=3600))
        first, second, third = (self.plan_retention(days)["id"] for days in (500, 600, 700))
        listed = json.loads(w.on("alice", "change", "list", "--json").out)["changes"]
        self.assertEqual({change["id"]: sorted(change["conflicts"]) for change in listed},
                         {one: sorted({first, second, third} - {one}) for one in (first, second, third)})
        self.assertIn("3 changes are waiting", w.on("dave", "change", "sign", "--yes", code=2).err)
        w.sign("dave", change=first)
        self.assertIn(f"has signed change {first}", w.on("dave", "change", "sign", third, code=2).err)
        w.on("dave", "change", "show", third, "--out", "carried")
        w.on("dave", "change", "sign", "carried")
        self.assertIn(f"has signed change {first}", w.on("dave", "change", "send", "carried", code=2).err)
        w.on("alice", "change", "cancel", first)
        self.assertIn("was cancelled", w.on("grace", "change", "sign", first, code=2).err)
        w.sign("dave", "grace", "frank", change=third)
        self.assertEqual([self.states()[one] for one in (first, second, third)], ["outdated", "outdated", "applied"])
        self.assertIn("outdated", w.on("grace", "change", "sign", second, code=2).err)
        self.assert_unchanged()

    def step_3_one_file_is_carried_to_holders_without_a_network(self):
        w = self.w
        self.edit_policy(lambda draft: draft.update(chain_lifetime_s=7200))
        change = self.plan_retention(800, "--out", "carried")
        self.assertNotIn(change["id"], self.states())
        shutil.copy(w.home("dave") / ".config/enfilade/key.pem", w.home("safe"))  # this machine has no configuration
        for node in NODES:
            w.node(node, "stop")

        shutil.move(w.home("c1") / "carried", w.home("safe"))
        sign = ("change", "sign", "carried", "--key", "key.pem", "--json", "--root-hash")
        self.assertIn(wording.OTHER_ROOT, w.on("safe", *sign, "00" * 32, code=5).err)
        shown = json.loads(w.on("safe", *sign, self.root_hash("dave")).out)
        for section in ("id", "changes", "weaker", "policies"):
            self.assertEqual(shown[section], change[section])
        mailed = b"\xef\xbb\xbf" + (w.home("safe") / "carried").read_bytes().replace(b"\n", b"\r\n")
        (w.home("grace") / "carried").write_bytes(mailed)
        w.on("grace", "change", "sign", "carried")
        shutil.move(w.home("grace") / "carried", w.home("frank"))
        w.on("frank", "change", "sign", "carried")

        with ThreadPoolExecutor(len(NODES)) as pool:  # each waits for a majority of the others
            list(pool.map(lambda node: w.node(node, "start"), NODES))
        w.settle()
        self.assertIn(wording.IS_APPLIED, w.on("frank", "change", "send", "carried").out)
        self.assert_opens()
        self.assert_unchanged()

    def step_4_an_edited_file_loses_its_signatures(self):
        w = self.w
        change = self.plan_retention(900, "--out", w.home("dave") / "carried")
        w.on("dave", "change", "sign", "carried")
        path = w.home("dave") / "carried"
        signed = path.read_text()
        text, end, record = signed.partition("end: change\n")
        edited = text + "revoke-node: n1\n" + end
        new_hash = hashlib.sha256(edited.encode()).hexdigest()
        cases = {"belongs to another change": edited + record,
                 "the signature of example.net/dave is wrong": edited + re.sub(r"change: \w+", f"change: {new_hash}", record),
                 "is wrong or incomplete": text + end + re.sub(r"document: \w+\n", "", record),
                 "is not the next one": re.sub(r"(step: 1\n.*?version: )\d", r"\g<1>1", signed, flags=re.S),
                 "truncated": text,
                 "this is not a change": "enfilade: network-file/v1\n"}
        for message, content in cases.items():
            with self.subTest(message):
                path.write_text(content)
                self.assertIn(message, w.on("dave", "change", "send", "carried", code=5).err)
        self.assertNotIn(change["id"], self.states())
        path.write_text(edited)  # whoever signs the edited change sees the edit
        self.assertIn("Revoke node n1", w.on("dave", "change", "show", "carried").out)
        w.described["retention_days"] = 800

    def step_5_mistakes_in_the_file_name_their_line(self):
        def edit(*keys_and_value):
            def apply(file):
                for key in keys_and_value[:-2]:
                    file = file[key]
                file[keys_and_value[-2]] = keys_and_value[-1]
            return apply
        first_key = self.w.described["holders"][0]["key"]
        cases = {r"line \d+: roles.root.holders\[1\]: `holders` has no bobby": edit("roles", "root", "holders", 1, "bobby"),
                 r"line \d+: roles.root.threshold": edit("roles", "root", "threshold", 4),
                 r"line \d+: roles.root.threshold: say how many": edit("roles", "root", {"holders": ["alice", "bob"]}),
                 r"line \d+: holders\[1\].key: this is not a public key": edit("holders", 1, "key", first_key[:-2]),
                 r"line \d+: holders\[1\].key: c1 has the same key": edit("holders", 1, "key", first_key),
                 r"line \d+: owners\[0\].prefix": edit("owners", 0, "prefix", "shop"),
                 r"line \d+: nodes\[2\].name: n1 is listed twice": edit("nodes", 2, "name", "n1"),
                 r"line \d+.*worklaods": edit("worklaods", [{"name": "web-1"}]),
                 rf"{wording.NO_SUCH_REQUEST} node n1 with the fingerprint": edit("nodes", 1, "fingerprint", "ab" * 16),
                 r"the fingerprint of node n9 belongs to n1": edit("nodes", 1, "name", "n9"),
                 r"workload web-9 is new": edit("workloads", [{"name": "web-9"}]),
                 r"describes the network other.net": edit("network", "other.net"),
                 r"polices": edit("policies", "polices")}
        for message, change in cases.items():
            with self.subTest(message):
                self.assertRegex(self.preview(change, code=2), message)
        draft = self.w.home("c1") / "policies/frank.yaml"
        text = draft.read_text()
        draft.write_text(text.replace("need: 1", "need: 0", 1))
        line = text[:text.index("need: 1")].count("\n") + 1
        self.assertIn(f"frank.yaml: line {line}, column", self.w.plan("c1", code=2).err)
        draft.write_text(text)


if __name__ == "__main__":
    unittest.main()
