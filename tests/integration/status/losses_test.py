#!/usr/bin/python3
# losses_test: on the network of setup.md, status names each way to lose the secrets, and old removals cost it nothing.
"""The cases share one network, and each can run alone."""
import json
import re
import unittest

import backups
import costs
from finding_names import findings_named
from founded import Administered, OWNER
from world import until

NO_SPARE_KEY = "so one lost key would end all changes"
FORMER_OPERATORS = "access-former-operators"
REMOVED_COUNT = 40


class Losses(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(Administered("losses", tpm=False))
        cls.put("shop/db")

    @classmethod
    def put(cls, name):
        cls.w.on(OWNER, "secret", "put", name, stdin=b"value")

    def report(self):
        return json.loads(self.w.on("alice", "network", "status", "--json", code=None).out)

    def findings(self, name):
        return [(finding["state"], finding["text"]) for finding in findings_named(self.report(), name)]

    def change(self, *options, signers=("alice", "bob")):
        self.w.plan("c1", *options)
        self.w.sign(*signers)
        self.w.settle()

    # ---- one lost key

    def plan_export(self, edit, *options):
        """Alice exports the network, which spells the roles out, and plans the edited file. Returns the change."""
        file = self.w.home("alice") / f"export-{len(list(self.w.home('alice').iterdir()))}" / "network.yaml"
        file.parent.mkdir()
        self.w.on("alice", "plan", "--export", file)
        file.write_text(edit(file.read_text()))
        return json.loads(self.w.on("alice", "plan", file, "--json", *options).out)

    def test_a_root_role_without_a_spare_key(self):
        def without_carol(text):
            key = re.search(r"name: carol, key: \"?([^\s\"}]+)", text)[1]
            return re.sub(r".*name: carol,.*\n", "", text).replace(", carol]", "]").replace("removed: []", f"removed: [key/{key}]")

        def weaker(change):
            return [line for line in change["weaker"] if NO_SPARE_KEY in line]

        self.assertEqual(self.findings("administrators-no-spare"), [])
        self.assertFalse(weaker(self.plan_export(lambda text: text.replace("roster: {threshold: 2", "roster: {threshold: 3"), "--dry-run")))
        self.assertTrue(weaker(self.plan_export(lambda text: text.replace("root: {threshold: 2", "root: {threshold: 3"), "--dry-run")))

        change = self.plan_export(without_carol)
        self.assertIn("needs 2 of 2 keys", "".join(weaker(change)))
        self.w.sign("alice", "bob", change=change["id"])
        self.w.settle()
        self.assertEqual([state for state, _ in self.findings("administrators-no-spare")], ["warning"])

        self.change()  # the file on c1 still has Carol
        self.assertEqual(self.findings("administrators-no-spare"), [])

    # ---- withdrawals

    def withdraw_by_status(self, name):
        """The status key withdraws the secret's current version."""
        w, exported = self.w, self.w.home("c1") / f"data-{name.replace('/', '-')}"

        def find_envelope():
            w.node("c1", "backup", "--data-only", exported, code=None)
            return [path for path in exported.glob("c1/envelopes/*") if f"name: {name}\n" in path.read_text()]

        w.on("c1", "document", "status", "--withdraw", until(find_envelope, 20, "c1 has the secret")[0])
        w.settle()

    def test_a_secret_that_a_status_has_withdrawn(self):
        w = self.w
        for name in ("shop/hidden", "shop/unwanted"):
            self.put(name)
            self.withdraw_by_status(name)
        self.assertNotEqual(w.on("web-1", "secret", "get", "shop/hidden", code=None).code, 0)

        self.assertEqual(sorted((state, text.split()[0]) for state, text in self.findings("secret-*withdrawn")),
                         [("warning", "shop/hidden"), ("warning", "shop/unwanted")])
        self.assertRegex(w.on("alice", "network", "status", code=0).out,
                         r"\nwarning: .* A status has withdrawn 2 other secrets\. This holds [^.]*\.\n")
        with self.subTest("the text has one line for both, unless --full is given"):
            [line] = re.findall(".*withdrawn its current version.*", w.on("alice", "network", "status").out)
            self.assertEqual(set(re.findall(r"shop/\w+", line)), {"shop/hidden", "shop/unwanted"})
            self.assertEqual(w.on("alice", "network", "status", "--full").out.count("withdrawn its current version"), 2)
        self.assertIn("leaves out 2 secrets", w.on("alice", "network", "status", "--envelopes").err)
        report = self.report()
        self.assertNotIn("shop/hidden", [secret["name"] for secret in report["secrets"]])
        self.assertEqual((report["withdrawn_count"], report["secret_count"]), (2, len(report["secrets"])))

        self.assertIn("leaves out 2 secrets", w.on(OWNER, "secret", "list").out)
        self.assertEqual(json.loads(w.on(OWNER, "secret", "list", "shop/hid", "--json").out), {"secrets": [], "withdrawn_count": 1})
        self.assertNotIn("withdrawn_count", json.loads(w.on(OWNER, "secret", "list", "shop/db", "--json").out))

        # Each of the printed commands ends a warning.
        said = str(self.findings("secret-*withdrawn"))
        w.on(OWNER, *re.search(r"`enfilade (secret rm shop/unwanted)`", said)[1].split(), "--yes")
        self.put("shop/hidden")
        self.assertEqual([(state, "older versions of 1 secret;" in text) for state, text in self.findings("secret-*withdrawn")], [("ok", True)])

        lift = re.search(r"`enfilade (plan --lift-withdrawal shop/hidden) --sign`", said)[1].split()
        w.sign("alice", "bob", change=json.loads(w.on("alice", *lift, "--json").out)["id"])
        w.settle()
        self.assertEqual(self.findings("secret-*withdrawn"), [])

    # ---- costs

    def repeated_bytes(self):
        """Returns the bytes of a repeated status and of a repeated backup. A late node costs a further round, so the least counts."""
        backup = ("node", "backup", "--data-only", backups.storage(self.w, "hourly"), "--dir", self.w.etc("c1"))
        return [min(costs.run(self.w, *command)[0].bytes for _ in range(3)) for command in (("alice", "network", "status"), ("c1", *backup))]

    def test_old_removals_are_not_fetched_again(self):
        w, before = self.w, self.repeated_bytes()
        w.on(OWNER, "secret", "import", "shop/old/", stdin="".join(f"K{number}=value\n" for number in range(REMOVED_COUNT)).encode())
        for number in range(REMOVED_COUNT):
            w.on(OWNER, "secret", "rm", f"shop/old/k{number}", "--yes")
        w.settle()

        after = self.repeated_bytes()
        records = [path.stat().st_size for path in backups.storage(w, "hourly").glob("c1/records/*")]
        self.assertGreaterEqual(len(records), REMOVED_COUNT, "the backup has the records")
        for command, earlier, later in zip(("status", "backup"), before, after):
            with self.subTest(command):
                self.assertLess(later - earlier, sum(records) / 3)

    # ---- a policy's `issued`

    def test_issued_in_the_future(self):
        draft = self.w.home("c1") / f"policies/{OWNER}.yaml"
        text = draft.read_text()
        self.addCleanup(draft.write_text, text)

        for issued, is_warned in (("2999-01-01T00:00:00Z", True), ("2999-01-01", True), ("2020-01-01T00:00:00Z", False)):
            draft.write_text(f"{text}issued: {issued}\n")
            for done in (self.w.plan("c1", "--dry-run"), self.w.on("c1", "policy", "lint", draft)):
                with self.subTest(issued):
                    self.assertEqual("`issued` is not a start date" in done.err, is_warned, done.err)

    # ---- former operators. This case replaces nodes, so its name makes it the last.

    def replace(self, node, successor):
        """The node's operator leaves, and the shares are rebuilt on a new operator's node."""
        w = self.w
        w.on("c1", "revoke", node)
        w.describe("nodes", node)
        w.described.setdefault("removed", []).append(f"node/{node}")
        w.join(successor)
        self.change()

        def repair():
            done = w.on("alice", "repair", code=None)
            for host, command in re.findall(r"(?s)host of (n\d)\b.*?enfilade node (consent [^\n]*)", done.out + done.err):
                w.node(host, *command.split())
            return done.code == 0

        until(repair, 30, "the shares are rebuilt")

    def test_what_former_operators_could_open(self):
        stages = json.loads(self.w.on(OWNER, "secret", "show", "shop/db", "--json").out)["stages"]
        first, second = (max(stage["members"]) for stage in stages)  # not n1, because Alice would still operate c1
        self.replace(first, "n5")
        self.assertEqual(self.findings(FORMER_OPERATORS), [], "one stage is not enough")

        self.replace(second, "n6")
        [(state, text)] = self.findings(FORMER_OPERATORS)
        self.assertEqual(state, "warning")
        self.assertIn("shop/db", text)

        self.put("shop/db")
        self.assertNotIn("shop/db", str(self.findings(FORMER_OPERATORS)))


if __name__ == "__main__":
    unittest.main(verbosity=2)
