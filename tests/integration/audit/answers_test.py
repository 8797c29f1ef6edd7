#!/usr/bin/python3
# answers_test: a report counts every opening although its list is cut, and the manual's erasure works after a node was replaced.
import json
import re
import time
import unittest

import cases
import long_logs
import world
from renewing import moment
from story import story
from three_people import ThreePeople
from world import until

LISTED = 20000
ERASE = re.search(r"(?m)enfilade-node (erase-salts .*)", (cases.MANUAL / "reference/logs.md").read_text())[1]


def counts_in(text):
    """Returns {(secret, caller): granted} from the beginning of a report as text."""
    return {(secret, caller): int(granted) for granted, secret, caller in re.findall(r"(?m)^ +(\d+) +\d+ +\d+  (\S+) +(.*)$", text)}


class Network(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = cls.enterClassContext(ThreePeople("answers", tpm=False))
        for name in ("shop/first", "shop/db"):
            w.on("carol", "secret", "put", name, stdin=b"value")
            w.on("web-1", "secret", "get", name)

    def report(self, *options, code=0):
        return self.w.on("alice", "audit", "report", *options, code=code, seconds=120)

    def page(self, *options):
        self.report("--out", "page.html", *options)
        return (self.w.home("alice") / "page.html").read_text()


@story
class Counts(Network):
    def step_1_a_young_network_has_lost_nothing(self):
        self.assertIn("&check;", self.page("--workload", "web-1", "--since", "90d"))

    def step_2_the_page_names_a_secret_that_its_list_omits(self):
        long_logs.repeat_grant(self.w, "shop/db", ("n1", "n2"), LISTED)
        page = self.page("--workload", "web-1", "--since", "90d")
        self.assertTrue('<td>shop/first</td><td>web-1</td><td class="n">1</td>' in page, page[:9000])
        self.assertTrue('<td>shop/db</td><td>web-1</td><td class="n">20,001</td>' in page, page[:9000])
        self.assertFalse("&check;" in page)
        self.assertLess(page.index(f"Only the newest {LISTED} of {LISTED + 2} walks"), page.index("The period is"))

    def step_3_every_selection_prints_text(self):
        for options in ((), ("--since", "7d"), ("--workload", "web-1"), ("--outcome", "granted")):
            text = self.report(*options, "--count", 1).out
            self.assertRegex(text, rf"\ANote: Only the newest 1 of {LISTED + 2} walks.*\nThe period is from ")
            self.assertEqual(counts_in(text), {("shop/db", "web-1"): LISTED + 1, ("shop/first", "web-1"): 1})
            self.assertEqual(len(re.findall(r"(?m)^\S+  granted +1 +workload web-1  secret shop/db$", text)), 1)

    def step_4_a_put_from_before_the_cut_is_listed(self):
        self.assertRegex(self.report("--count", 1).out, r"(?m)^\S+  put +1 +signed by \S*carol  secret shop/first$")

    def step_5_json_that_was_cut_unasked(self):
        cut = self.report("--json", code=4)
        self.assertEqual([row["outcome"] for row in json.loads(cut.out)], ["granted"] * LISTED)
        self.assertIn("use --count", cut.err)
        self.assertEqual(len(json.loads(self.report("--json", "--count", 5).out)), 5)
        self.assertEqual(len(json.loads(self.report("--json", "--secret", "shop/first").out)), 2)

    def step_6_the_help_leads_with_four_commands(self):
        first, rest = self.w.on("alice", "audit", "--help").out.split("Rarely needed")
        self.assertEqual(re.findall(r"(?m)^  audit (\w+)", first), ["report", "verify", "explain", "lookup"])
        self.assertIn("audit export", rest)


@story
class Erasure(Network):
    NODES = ("n1", "n2", "n3", "n5")

    def erase(self, node, *options):
        return world.execute([world.BIN / "enfilade-node", "erase-salts", "--config", self.w.etc(node) / "node.yaml", *options], self.w.env)

    def rows_at(self, node):
        return sum(len(long_logs.rows(self.w, node, author)) for author in (*self.NODES, "n4"))

    def named(self):
        return sorted(row["secret"] for row in json.loads(self.report("--json").out) if "secret" in row)

    def step_1_a_node_joins_after_the_date(self):
        w, date_s = self.w, int(time.time()) + 1
        type(self).date = moment(date_s)
        until(lambda: time.time() > date_s, 5, "the date has passed")
        w.on("carol", "secret", "put", "shop/later", stdin=b"value")
        w.on("web-1", "secret", "get", "shop/later")

        long_logs.await_names(w, ("n1", "n2", "n3", "n4"), ("n1", "n2", "n3", "n4"), 0)
        w.kill("n4")
        w.replace_dead("n4", "n5")
        long_logs.await_names(w, self.NODES, self.NODES, 0)
        until(lambda: len({self.rows_at(node) for node in self.NODES}) == 1, 180, "all nodes have the same names")
        self.assertEqual(self.named(), ["shop/db", "shop/first", "shop/later"])
        self.assertNotIn("may be missing", self.report("--signer", "carol").out)

    def step_2_what_would_erase_nothing_or_too_much_is_refused(self):
        self.w.node("n5", "stop")
        for options in (("--below", 0), ("--before", moment(time.time() + 60)), ("--before", "24.12.2026"), ("--before", "1d", "--below", 1), ()):
            self.assertEqual(self.erase("n5", *options).code, 2, options)
        for span in ("1m", "6m", "36m"):
            self.assertIn("could mean months", self.erase("n5", "--before", span).err)
        self.assertEqual(self.erase("n5", "--before", "37m").out, "erased the names of 0 entries\n")
        self.assertEqual(self.erase("n5", "--before", "90d").out, "erased the names of 0 entries\n")
        self.assertIn("from before 2020-02-29T00:00:00Z\n", self.erase("n5", "--before", "2020-02-29").err)
        self.w.node("n5", "start")

    def step_3_every_operator_follows_the_manual(self):
        self.assertEqual(ERASE, "erase-salts --config /etc/enfilade/node.yaml --before DATE")
        counts = set()
        for node in self.NODES:
            self.w.node(node, "stop")
            done = self.erase(node, "--before", self.date)
            self.assertEqual(done.code, 0, done.err)
            counts.add(int(re.match(rf"enfilade-node: erasing the names of (\d+) entries: .* from before {self.date}\n", done.err)[1]))
            self.assertEqual(self.erase(node, "--before", self.date).out, "erased the names of 0 entries\n")
            self.w.node(node, "start")

        count, = counts  # each had the same names
        self.assertGreaterEqual(count, 12, "two puts in four logs, and two openings in two")
        self.assertEqual(self.named(), ["shop/later"])
        self.assertIn("MISSING: Puts and removals may be missing", self.report("--signer", "carol", code=4).out)


if __name__ == "__main__":
    unittest.main(verbosity=2)
