#!/usr/bin/python3
# leavers_test: what a member has done can be seen and undone, and the reports say what one person can still do.
import json
import re
import unittest

from finding_names import findings_named
from teams import Teamed
from world import until

PLANTED = [f"shop/planted/n{number:02}" for number in range(12)]


class Leavers(unittest.TestCase):
    """Frank damages the team's secrets and is removed. Each case looks at one result of that."""

    @classmethod
    def setUpClass(cls):
        w = cls.w = Teamed("leavers", tpm=False)
        cls.addClassCleanup(w.close)
        for name in ("zone", "backup", "short", "rolled", "withdrawn", "longer"):
            w.put("heidi", f"shop/{name}", "first", *["--expires", "3000d"] * (name == "longer"))
        for name in ("rolled", "withdrawn"):
            w.put("heidi", f"shop/{name}", "second")

        w.on("frank", "secret", "import", "shop/planted/", stdin="".join(f"{name[-3:].upper()}=junk\n" for name in PLANTED).encode())
        w.put("frank", "shop/zone", "junk")
        w.on("frank", "secret", "rm", "shop/backup", "--yes")
        w.on("frank", "secret", "rollback", "shop/rolled", 1)
        w.on("frank", "secret", "withdraw", "shop/withdrawn", "--before", 2)
        cls.original = cls.current("shop/short")
        w.on("frank", "document", "renew", f"envelope-{cls.original['envelope']}", "--expires", "40d")
        w.on("frank", "document", "renew", f"envelope-{cls.current('shop/longer')['envelope']}", "--expires", "5000d")
        cls.history = w.on("heidi", "secret", "history", "shop/short").out
        cls.early_status = cls.status()

        draft = w.home("c1") / "policies/frank.yaml"
        draft.write_text(draft.read_text() + "recovery_window_s: 518400\n")
        w.change("alice", "bob", "heidi")
        cls.late_status = cls.status()

        w.drop("frank")
        cls.planned = json.loads(w.plan("c1").out)["secrets"]
        cls.shown = w.on("bob", "change", "show", w.planned).out
        w.sign("alice", "bob")
        w.settle()

    @classmethod
    def current(cls, name):
        return json.loads(cls.w.on("heidi", "secret", "history", name, "--json").out)["versions"][0]

    @classmethod
    def status(cls):
        return json.loads(cls.w.on("alice", "network", "status", "--json", code=None).out)

    def test_the_logs_list_is_complete(self):
        (names,) = re.findall(r"days, frank has put (.*)\.", self.shown)
        self.assertLessEqual({*PLANTED, "shop/zone"}, set(names.split(", ")))

    def test_the_commands_that_plan_prints_on_the_signers_host_undo_everything(self):
        w = self.w
        commands = [found[1].split() for line in self.planned if (found := re.search(r"(?:Undo|close it): `enfilade (.*)`", line))]
        self.assertEqual(len(commands), len(PLANTED) + 5, self.planned)
        for command in commands:
            w.on("heidi", *command, *["--yes"] * (command[1] == "rm"))

        self.assertEqual([w.get(f"shop/{name}") for name in ("zone", "backup", "rolled")], ["first", "first", "second"])
        self.assertEqual(w.on("web-1", "secret", "get", "shop/withdrawn", "--version", 1).out, "first")
        self.assertRegex(self.current("shop/longer")["signer"], "heidi$")
        self.assertEqual(json.loads(w.on("heidi", "secret", "list", "shop/planted/", "--json").out)["secrets"], [])

    def test_closing_a_secret_is_not_called_an_undo(self):
        lines = [line for line in self.planned if "secret rm" in line]
        self.assertEqual(len(lines), len(PLANTED))
        for line in lines:
            self.assertRegex(line, "put a new one. If no workload needs")

    def test_history_says_whose_version_was_renewed(self):
        self.assertRegex(self.history, r"a renewal of what \S*heidi had signed")

    def test_the_removal_undoes_a_shorter_lifetime(self):
        self.assertIn("frank has shortened the lifetime of version 1 of shop/short. The removal undoes that.", self.planned)
        until(lambda: self.current("shop/short") == self.original, 20, "Heidi's own copy counts again")
        self.assertEqual(self.w.get("shop/short"), "first")
        self.assertNotIn("--adopt", self.w.on("heidi", "secret", "history", "shop/short").out)
        until(lambda: not findings_named(self.status(), "secret-versions-set-aside"), 20, "no holder needs to act")
        self.assertNotIn("--adopt", self.w.on("alice", "repair", "--replace", "n1", "--dry-run", code=3).out)

    def test_status_lists_what_is_deleted_within_a_week(self):
        def deletions(status):
            return sorted((found[1], found[2], row["state"]) for row in findings_named(status, "secret-deletion-near")
                          if (found := re.search(r"will delete (.*), which (\w+) has removed", row["text"])))

        self.assertEqual(deletions(self.early_status), [])
        self.assertEqual(deletions(self.late_status), [("shop/backup", "frank", "ok"), ("versions of shop/withdrawn", "frank", "ok")])
        self.assertEqual(self.late_status["state"], self.early_status["state"])

    def test_the_reports_say_what_one_member_can_do(self):
        shown = json.loads(self.w.on("heidi", "secret", "show", "shop/short", "--json").out)
        for report in (self.early_status["access"]["summary"], shown["within_team"]):
            self.assertRegex(report, "chooses a name's policy can read what a script puts there without --policy")

    def test_with_two_former_operators_show_names_them_as_readers(self):
        w = self.w
        w.put("heidi", "shop/db", "value")
        stages = json.loads(w.on("heidi", "secret", "show", "shop/db", "--json").out)["stages"]
        gone = [max(stage["members"]) for stage in stages]  # One is Frank's n4, so the two are not both administrators.
        w.join("n5")
        w.join("n6")
        w.change("alice", "bob")

        w.on("c1", "revoke", *gone)
        for node in gone:
            w.describe("nodes", node)
            w.described["removed"].append(f"node/{node}")
        w.plan("c1", "--allow-outage")
        w.sign("alice", "bob")
        w.settle()

        groups = json.loads(w.on("heidi", "secret", "show", "shop/db", "--json").out)["groups"]["read"]
        self.assertIn({w.operator(node) for node in gone}, [set(group["people"]) for group in groups if group["way"] == "shares"])


if __name__ == "__main__":
    unittest.main()
