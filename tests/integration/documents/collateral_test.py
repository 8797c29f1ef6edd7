#!/usr/bin/python3
# collateral_test: collateral that is imported at a configuration server reaches the nodes, is stored, and is reported before it expires.
"""All nodes but n3 are built with fake_endorse.c. n3 is the released program, and must accept none of the made-up collateral."""
import contextlib
import json
import os
import re
import struct
import time
import unittest

import guest_visits
import world
from enfilade_ref import proto, wire
from story import story

NOW_MS, DAY_MS = int(time.time() * 1000), 86400000
CHIPS = 2100  # more than two pages of labels
VENDOR = {"ENFILADE_BIN": os.environ["ENFILADE_VENDOR"]}


def item(name, serial=1, days=100, size=600):
    times = struct.pack(">3Q", serial, NOW_MS - 100 * DAY_MS, NOW_MS + int(days * DAY_MS))
    parts = [{"name": "label", "data": times + name.encode()}, {"name": "x", "data": bytes(size)}]
    return proto.pack("Pieces", {"pieces": [{"format": name[:3], "parts": parts}]})


@story
class Collateral(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = guest_visits.network("collateral")
        cls.addClassCleanup(cls.w.close)
        cls.w.localnet("token-start", "n1", "n2", "n3")
        cls.w.localnet("start", env=VENDOR)
        cls.w.localnet("stop", "n3")
        cls.w.localnet("start", "n3")

    def at(self, node, *words):
        control = self.w.state(node) / "control"
        return self.w.enfilade("collateral", *words, "--control", control, config=None)

    def give(self, node, items, *options):
        (self.w.tmp / "items").write_bytes(b"".join(items))
        return self.at(node, "import", self.w.tmp / "items", *options)

    def held(self, node):
        items = json.loads(self.at(node, "list", "--json").out)[0]["items"]
        return {one["name"]: one["serial"] for one in items}

    def after_minutes(self, condition, what):
        """Time passes in rare jumps: each one may end a transfer."""
        for seconds in (2, 2, 4, 8, 16, 32):
            self.w.jump(80)
            with contextlib.suppress(world.Late):
                return world.within(condition, seconds, what)
        self.fail(f"{what}; the log of n2 ends with:\n{self.w.log('n2')[-2000:]}")

    def fetched(self, node):
        return sum(map(int, re.findall(r"(\d+) new items of collateral from c1", self.w.log(node))))

    def endings(self, node):
        return [e for e in self.w.status()[node]["endings"] if e["type"].startswith("collateral")]

    def step_1_what_is_missing_is_told(self):
        for node in ("n2", "n1", "c1"):
            self.give(node, [item("tdx-unused", days=1)])
        words = "a policy asks for snp evidence, but there is no valid collateral"
        self.assertEqual(self.w.enfilade("network", "status").out.count(words), 4)
        self.after_minutes(lambda: words in self.w.log("n1"), "a warning")

    def step_2_thousands_reach_the_nodes_that_believe_them(self):
        self.w.localnet("stop", "c1")  # It started without items, so it would fetch those of n2.
        self.after_minutes(lambda: re.search("cannot fetch collateral from c1: (?!an item)", self.w.log("n3")), "n3 logs the outage")
        self.w.localnet("start", "c1", env=VENDOR)

        items = [item(f"snp-{i:04}", size=120000 if i < 20 else 600) for i in range(CHIPS)]
        self.give("n2", [item("snp-0030", serial=7)])
        done = self.give("c1", items)
        self.assertIn(f"{CHIPS} new, 0 known", done.out, done.err)
        self.after_minutes(lambda: self.fetched("n2") == CHIPS - 1, "n2 fetches all but its own")
        self.after_minutes(lambda: "an item was not accepted" in self.w.log("n3"), "n3 refuses")
        self.give("c1", [item("snp-2000", serial=2)])
        self.after_minutes(lambda: self.fetched("n2") == CHIPS, "n2 fetches the renewed one")
        self.assertEqual(self.held("n2"), {**self.held("c1"), "snp-0030": 7})
        self.assertEqual((len(self.held("n2")), self.held("n3")), (CHIPS + 1, {}))
        self.assertEqual(self.endings("n2"), [])

    def step_3_a_crash_brings_nothing_older_back(self):
        before = self.held("c1")
        self.w.localnet("kill", "c1")
        self.assertEqual(self.at("c1", "list").code, 4)
        self.w.localnet("start", "c1", env=VENDOR)
        done = self.give("c1", [item("snp-2000", days=900), item("snp-1000")])
        self.assertIn("0 new, 1 known, 1 older, 0 refused", done.out)
        self.assertEqual((done.code, self.held("c1")), (0, before))

    def step_4_wrong_files_and_items_are_named(self):
        good = item("snp-good")
        for data in (b"", b"-----BEGIN", good + good[:-1], good.replace(b"\n", b"\r\n"),
                     good + b"\n", b"\n" + b"\xff" * 20):
            done = self.give("n1", [data])
            self.assertEqual(done.code, 2)
            self.assertIn("items: not a collateral file", done.err)
        done = self.give("n1", [item("snp-old", days=-1), good], "--json")
        row = json.loads(done.out)[0]
        self.assertEqual((done.code, row["new"], row["refusals"][0]["error"]), (3, 1, "expired"))

    def step_5_workloads_neither_give_nor_get_any(self):
        for who in (guest_visits.self_signed(), (guest_visits.device(self.w).certificate, guest_visits.device(self.w).key)):
            for name in ("Collateral", "CollateralGet", "CollateralListGet"):
                with guest_visits.connect(self.w, "c1", *who) as line:
                    guest_visits.ask(line, "GetDocuments", {})
                    self.assertRaises(wire.Closed, guest_visits.ask, line, name, {})

    def step_6_the_end_is_told_at_each_step(self):
        self.give("n1", [item(f"snp-end{i:02}", days=15) for i in range(20)])
        self.assertEqual(self.endings("n1"), [])
        for count, days in enumerate((1, 11, 2, 1), 1):
            self.w.jump(days * 86400)
            world.until(lambda: self.w.log("n1").count("12 more items") == count, 5, "a warning")
            self.assertEqual(self.w.log("n1").count("the collateral snp-end00 "), count)
            self.assertEqual(len(self.endings("n1")), 9)
        self.assertRegex(self.at("n1", "list").out, "EXPIRED.*snp-end00")
        self.w.jump(200 * 86400)
        self.assertEqual([e["type"] for e in self.endings("n1")], ["collateral-missing"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
