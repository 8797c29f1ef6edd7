#!/usr/bin/python3
# filters_test: a report is never empty because of a mistyped name, incomplete with exit code 0, or unclear about a replaced key.
import json
import re
import unittest

import adding
import copies
from story import story
from world import until

ADMINISTRATORS = ("alice", "bob")
FORMATS = ((), ("--json",), ("--out", "page.html"))
HSM_NODES = ["n1", "n2", "n3", "n4"]
FUTURE = ("--since", "2200-01-01")
MISTYPED = (("--workload", "wbe-1"), ("--workload", "web-7.525544ad73df"), ("--signer", "fank"), ("--subject", "nobody"), ("--operation", "opne"),
            ("--secret", "shp/"), ("--secret", "shop/none/"), ("--secret", "shop/d"), ("--secret", "shop/bd", "--outcome", "granted"),
            ("--secret", "shop/db", "--workload", "wbe-1"), ("--node", "n9"))


@story
class Filters(unittest.TestCase):
    """Frank and Heidi own shop/, and Frank has its first key."""

    @classmethod
    def setUpClass(cls):
        cls.w = w = adding.before_first_change("filters", fake_clock=True)
        cls.addClassCleanup(w.close)
        adding.first_change(w)
        w.on("frank", "secret", "put", "shop/db", stdin=b"value")
        w.on("web-1", "secret", "get", "shop/db")
        copies.settle(w, HSM_NODES)

    def report(self, *options, who="alice", code=0):
        return self.w.on(who, "audit", "report", *options, code=code)

    def rows(self, *options):
        return json.loads(self.report("--json", *options).out)

    def key_id(self, line):
        return re.search(r"\+([0-9a-f]{8})\+", line)[1]

    def step_1_a_mistyped_name_gives_no_report(self):
        for given in MISTYPED:
            for more in (*FORMATS, ("--since", "30min")):
                with self.subTest(given=given, more=more):
                    self.assertEqual(self.report(*given, *more, code=2).out, "")
        self.assertFalse((self.w.home("alice") / "page.html").exists())

    def step_2_so_it_is_with_other_commands(self):
        for command in (f"audit lookup --digest {'11' * 32} --secret shop/bd", f"audit lookup --digest {'11' * 32} --workload wbe-1",
                        "audit explain --workload wbe-1", "audit explain --workload web-1 --node n9", "audit show n9", "audit show n1 --author n9",
                        "audit report --follow --workload wbe-1", "audit report --proof proof --policy fank --since 1w",
                        "secret list shp/", "secret list shp/ --json", "secret list shp/ --removed"):
            with self.subTest(command):
                self.assertEqual(self.w.on("alice", *command.split(), code=2).out, "")

    def step_3_a_known_name_or_a_pattern_may_match_nothing(self):
        for given in (("--workload", "web-1"), ("--workload", "db-*"), ("--signer", "carol"), ("--signer", "heidi"), ("--operation", "open"),
                      ("--secret", "shop/"), ("--secret", "shop/db"), ("--secret", "shop/db", "--outcome", "refused")):
            with self.subTest(given):
                self.assertEqual(self.rows(*given, *FUTURE), [])
        self.assertEqual(json.loads(self.w.on("frank", "secret", "list", "shop/new/", "--json").out)["secrets"], [])

    def step_4_ages_have_the_usual_units(self):
        for age in ("30min", "1w", "6mo", "1y"):
            with self.subTest(age):
                self.assertEqual([row["outcome"] for row in self.rows("--since", age)], ["granted"])

    def step_5_the_old_and_the_new_key_of_a_person_differ(self):
        w = self.w
        w.on("heidi", "secret", "put", "shop/old", stdin=b"value")
        w.on("heidi", "secret", "rm", "shop/old", "--yes")
        w.on("frank", "secret", "restore", "shop/old")  # The nodes no longer have Heidi's record then.
        copies.settle(w, HSM_NODES)
        w.jump(600)
        w.on("heidi", "secret", "rm", "shop/old", "--yes")
        line = w.on("new-laptop", "connect", w.invitation, "--name", "heidi", "--no-passphrase").out
        for who in (*ADMINISTRATORS, "frank"):
            adding.run(w, who, "add --replace heidi=heidi", more=line)
        w.settle()
        w.on("new-laptop", "secret", "put", "shop/new", stdin=b"value")
        until(lambda: len(self.rows("--signer", "heidi")) == 4, 20, "the logs have the last put")

        old, new = self.key_id(adding.lines(w, "heidi")), self.key_id(line)
        for given in (("--signer", "heidi"), ("--secret", "shop/")):
            changes = re.findall(r"(?m)Z  (\w+) .* signed by \S*heidi(.*)  secret (\S+)$", self.report(*given).out)
            self.assertEqual(changes, [("put", f" (current key {new})", "shop/new"),
                                       *((action, f" (former key {old})", "shop/old") for action in ("remove", "remove", "put"))])
        self.report("--out", "page.html")
        self.assertEqual(re.findall(r"<td>[^<]*heidi \(\w+ key (\w+)", (w.home("alice") / "page.html").read_text()), [new, old, old, old])

    def step_6_and_so_do_those_of_an_administrator(self):
        w = self.w
        line = w.on("bobs-laptop", "connect", w.invitation, "--name", "bob", "--no-passphrase").out
        for who in ("alice", "carol"):
            adding.run(w, who, "add --replace bob=bob", more=line)
        w.settle()
        adding.agree(w, ("alice", "bobs-laptop"), "remove heidi")

        signers = re.findall(r"(?m)^\S+Z  .*, signed by .*bob \((\w+ key \w+)\)", self.report("--outcome", "changed").out)
        self.assertEqual(set(signers), {f"current key {self.key_id(line)}", f"former key {self.key_id(adding.lines(w, 'bob'))}"})

    def step_7_those_who_have_left_are_still_known(self):
        adding.agree(self.w, ("alice", "carol"), "remove web-1 --force")
        for given in (("--workload", "web-1"), ("--signer", "heidi")):
            self.assertEqual(self.rows(*given, *FUTURE), [])
            self.assertNotEqual(self.rows(*given), [])

    def step_8_an_incomplete_list_of_changes_fails(self):
        """A machine that connects now does not know the earlier roots."""
        self.w.on("carol", "connect", self.w.on("alice", "invite").out.strip())
        for more in FORMATS:
            with self.subTest(more):
                self.report("--outcome", "changed", *more)
                done = self.report("--outcome", "changed", *more, who="carol", code=4)
                self.report("--outcome", "changed", *more, *re.search(r"(--since \S+Z)", done.err)[1].split(), who="carol")

        rows = json.loads(self.report("--outcome", "changed", "--json", who="carol", code=4).out)
        self.assertIn("missing", [row["outcome"] for row in rows])

    def step_9_so_does_a_filter_by_names_that_the_key_may_not_see(self):
        for given in (("--workload", "web-1"), ("--signer", "frank")):
            with self.subTest(given):
                self.report("--json", *given, who="c1", code=4)


if __name__ == "__main__":
    unittest.main()
