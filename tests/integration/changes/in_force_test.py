#!/usr/bin/python3
# in_force_test: a new signer sees what the founder has put into the network before, on every path by which one can sign.
import json
import re
import unittest

import yaml

import wording
from founded import Founded
from story import story

HEADING = "\nAlready in force\n"
CONFIG = ".config/enfilade"


def in_force(shown):
    return shown.partition(HEADING)[2].partition("\n\n")[0]


class Network(Founded):
    def operator(self, node):
        return "acme" if node == "c1" else "bolt"  # all hosts are Acme's

    def set_roles(self, threshold, *holders):
        for role in ("root", "roster", "inventory", "policy"):
            self.described["roles"][role] = {"threshold": threshold, "holders": list(holders)}

    def value(self, section, name, field):
        return next(row[field] for row in self.described[section] if row["name"] == name)


@story
class InForce(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = Network("in-force", complete=False)
        cls.addClassCleanup(w.close)
        w.join("n1")
        w.connect("acme", "--device-ca")
        for name in ("spy", "clerk", "bolt", "carl"):
            w.connect(name)
        cls.workload = w.enroll("web-1", tpm=False)

        # Bolt and Carl get roles without being asked, so no later change gives them their first.
        w.set_roles(1, "acme", "bolt")
        w.described |= {"auditors": ["spy"], "retention_days": 40,
                        "owners": [{"prefix": "acme/", "holders": ["acme"], "writers": ["clerk"]}, {"prefix": "carl/", "holder": "carl"}]}
        (w.home("c1") / "policies").mkdir()
        cls.write_policy("old", "acme")
        w.plan("c1", "--sign", "--yes")
        w.sign("acme")
        w.settle("acme")

    @classmethod
    def write_policy(cls, name, owner):
        policy = {"enfilade": "policy/v1", "network": cls.w.domain, "name": name, "operations": ["open"], "chain_lifetime_s": 86400,
                  "owners": [cls.w.value("holders", owner, "key")],
                  "stages": [{"name": "gate", "need": 1, "audit": "local", "factors": {"device_name": {"patterns": ["hidden-*"]}}}]}
        (cls.w.home("c1") / f"policies/{name}.yaml").write_text(yaml.safe_dump(policy, sort_keys=False, width=1000))

    def assert_lists_everything(self, listed):
        w = self.w
        for node in ("c1", "n1"):
            self.assertRegex(listed, rf"node {node} \(fingerprint {w.value('nodes', node, 'fingerprint')}\).* operator {w.operator(node)},")
        for name, what in (("acme", "administrators"), ("c1", "of the status"), ("spy", "auditor"), ("clerk", "writer"), ("carl", r"carl/\*")):
            self.assertRegex(listed, rf"{what} .*{re.escape(w.value('holders', name, 'key'))}")
        self.assertRegex(listed, rf"device CA .*{w.described['device_cas'][0]['fingerprint']}")
        for words in ("Workloads: web-1", r"Policies: .*\bold\b", "after 40 days"):
            self.assertRegex(listed, words)

    def step_1_the_status_and_the_export_show_operators(self):
        w = self.w
        self.assertRegex(w.on("bolt", "network", "status", code=None).out, r"(?m)^node .* operator\n(.*\n)*n1 +hsm +r1 +serving .* bolt$")
        report = json.loads(w.on("bolt", "network", "status", "--json", code=None).out)
        self.assertEqual({node["node"]: node["operator"] for node in report["nodes"]}, {"c1": "acme", "n1": "bolt"})

        w.on("bolt", "plan", "--export", "exported.yaml")
        file = w.home("bolt") / "exported.yaml"
        self.assertRegex(file.read_text(), r"\{name: n1, .*\} # operator bolt\n")
        for text in (file.read_text(), re.sub(" # operator .*", "", file.read_text())):
            file.write_text(text)
            self.assertIn(wording.NO_CHANGES, w.on("bolt", "plan", "exported.yaml", "--check").out)

    def step_2_an_owner_sees_it_with_the_first_policy_but_not_with_the_second(self):
        w = self.w
        for name, is_first in (("first", True), ("second", False)):
            self.write_policy(name, "carl")
            w.plan("c1", "--out", w.dir / name)
            from_file = w.on("carl", "change", "sign", w.dir / name).out
            self.assertEqual(HEADING in from_file, is_first)
            if is_first:
                self.assert_lists_everything(in_force(from_file))
                self.assertNotIn(HEADING, w.on("acme", "change", "sign", w.dir / name).out)
                w.on("acme", "change", "send", w.dir / name)
                w.settle("acme")
        (w.home("c1") / "policies/second.yaml").unlink()

    def step_3_every_path_shows_it_when_the_roles_become_joint(self):
        w, file = self.w, self.w.dir / "joint"
        w.set_roles(2, "acme", "bolt")
        w.plan("c1")
        change = w.planned
        w.on("bolt", "change", "show", change, "--out", file)
        pinned = json.loads(w.on("bolt", "invite", "--json").out)["root_hash"]
        key = w.home("bolt") / CONFIG / "key.pem"

        draft = w.dir / "root.note"
        length, documents = re.search(r"(?s)\ndocument: (\d+)\n(.*)", file.read_text()).groups()
        draft.write_text(documents[:int(length)])
        shown = {"show": in_force(w.on("bolt", "change", "show", change).out),
                 "json": "\n".join(json.loads(w.on("bolt", "change", "show", change, "--json").out)["in_force"]),
                 "show a file": in_force(w.on("bare", "change", "show", file, "--root-hash", pinned).out),
                 "sign a file without a configuration": in_force(w.on("bare", "change", "sign", file, "--root-hash", pinned, "--key", key).out),
                 "sign a file": in_force(w.on("bolt", "change", "sign", file).out),
                 "sign the root": w.on("bolt", "document", "sign", draft, "--no-publish").err,
                 "plan": in_force(w.on("bolt", "plan", w.home("c1") / "network.yaml", "--sign", "--yes", "--out", w.dir / "own").out),
                 "sign": in_force(w.on("bolt", "change", "sign", change, "--wait", "0").out)}
        for path, listed in shown.items():
            with self.subTest(path):
                self.assert_lists_everything(listed)

        full = in_force(w.on("bolt", "change", "show", change, "--full").out)
        self.assertRegex(full, rf"workload web-1, .*key {self.workload['key']}")
        self.assertRegex(full, r"Policy old in full(.*\n)+.*hidden-\*")
        self.assertNotIn(HEADING, w.on("acme", "change", "sign", change).out)
        w.settle("acme")

    def step_4_many_owners_are_counted_but_the_nodes_are_listed(self):
        w = self.w
        w.described["owners"] += [{"prefix": f"more-{number}/", "holder": "carl"} for number in range(7)]
        w.change("acme", "bolt")
        w.on("c1", "plan", "--renew", "--out", w.dir / "renewal")
        brief, full = (in_force(w.on("spy", "change", "show", w.dir / "renewal", *options).out) for options in ((), ("--full",)))
        self.assertIn("9 prefixes have owners", brief)
        self.assertIn("node n1 (fingerprint", brief)
        self.assertNotIn("more-6/", brief)
        self.assertIn("more-6/", full)
        self.assertNotIn(HEADING, w.on("bolt", "change", "sign", w.dir / "renewal").out, "Bolt has signed all of it by now")

    def step_5_whoever_has_signed_the_root_and_the_roster_reads_only_the_rest(self):
        w = self.w
        w.described["retention_days"] = 41
        w.described["roles"]["inventory"] = {"threshold": 1, "holders": ["acme"]}
        w.change("acme", "bolt")
        w.enroll("web-2", tpm=False)
        w.change("acme")
        w.on("c1", "revoke", "web-1")
        w.settle("acme")

        w.described["auditors"] = []
        w.plan("c1", "--allow-removals")
        self.assertEqual([line.split(".")[0] for line in in_force(w.on("bolt", "change", "show", w.planned).out).splitlines()],
                         ["  Workloads: web-2", "  Removed or revoked workloads: web-1"])
        listed = "\n".join(json.loads(w.on("bolt", "change", "show", w.planned, "--json").out)["in_force"])
        self.assertRegex(listed, r"(?s)node n1 .*administrators.*Workloads: web-1 and web-2.*Removed or revoked workloads: web-1")

    def step_6_whoever_has_missed_changes_reads_what_they_have_added_and_weakened(self):
        w = self.w
        w.on("acme", "change", "cancel", w.planned)
        w.describe("workloads", "web-1")
        w.set_roles(1, "acme", "bolt")
        w.described["auditors"] = ["spy"]
        w.change("acme", "bolt")

        w.join("n2")
        w.change("acme")
        w.described |= {"auditors": ["spy", "clerk"], "retention_days": 3}
        w.described["owners"][0]["writers"].append("spy")
        w.change("acme")

        w.on("c1", "plan", "--renew", "--out", w.dir / "later")
        listed = in_force(w.on("bolt", "change", "sign", w.dir / "later").out)
        self.assertRegex(listed, r"(?s)node n1 .*node n2 .*after 3 days", "without a connection, no earlier roster is known")

        w.described["retention_days"] = 50
        w.plan("c1")
        with self.subTest("a new roster alone"):
            self.assertRegex(in_force(w.on("bolt", "change", "show", w.planned).out), r"(?s)node n2 .*Weaker: .*after 3 days\.$")
        w.on("acme", "change", "cancel", w.planned)

        w.described["auditors"].append("carl")
        w.plan("c1")
        listed = in_force(w.on("bolt", "change", "show", w.planned).out)
        for news in (rf"node n2 \(fingerprint {w.value('nodes', 'n2', 'fingerprint')}", "Weaker: .*after 3 days", "clerk .*logs", "writer spy"):
            self.assertRegex(listed, news)
        self.assertNotRegex(listed, "node (n1|c1)|administrators|device CA|carl/")
        self.assertRegex(in_force(w.on("bolt", "change", "show", w.planned, "--full").out), "(?s)node n1 .*administrators.*carl/")

    def step_7_an_applied_change_is_not_called_outdated(self):
        """Later changes have replaced the documents that would show it as applied."""
        self.assertRegex(self.w.on("acme", "change", "show", self.w.dir / "first").out, r"(?s)^Change [^\n]*: unknown\n.*may have been applied")


if __name__ == "__main__":
    unittest.main()
