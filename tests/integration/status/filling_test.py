# filling_test: status, the metrics and the alerts warn before a store is full, and a disk that is full for an hour prunes nothing.
"""Each store may grow to 1 GiB. The test fills one without writing that much, by marking pages of a sparse file as used."""
import json
import os
import pathlib
import re
import shlex
import struct
import sys
import time
import unittest

from connected import Connected
from copies import ask
import failing
import long_logs
from finding_names import findings_named
from story import story
import testnet
from testnet import DAY
import world

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "monitoring"))
import alert_rules  # noqa: E402  (the path must be set first)
import monitored  # noqa: E402

HOUR = 3600
PAGE, LAST_PAGE_OFFSET = os.sysconf("SC_PAGE_SIZE"), 136  # mm_last_pg in each of LMDB's two meta pages
PERCENT = {"n1": 60, "n2": 81, "n3": 86}
OLD_ENTRIES = 2048


def occupy(w, node, percent):
    last_page = ((1 << 30) * percent // 100 + (1 << 21)) // PAGE
    with open(w.state(node) / "store/data.mdb", "r+b") as store:
        store.truncate((last_page + 1) * PAGE)
        for meta in (0, PAGE):
            store.seek(meta + LAST_PAGE_OFFSET)
            store.write(struct.pack("=Q", last_page))


@story
class Filling(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("filling", 4, fake_clock=True, limits={"leaf_hours": 96, "store_gib": 1},
                                    sealed_to=("gate:1:n1,n2", "final:1:n3,n4"))
        cls.addClassCleanup(w.close)
        w.configure("n1", f"metrics_listen: {w.address('n1')}:{monitored.PORT}\n")
        cls.metrics, cls.disk, cls.replays = monitored.Metrics(w), failing.Order(w), alert_rules.Replays()

        for node, age_days in (("n1", 200), ("n4", 50)):
            time_ms = int((time.time() - age_days * DAY) * 1000)
            long_logs.fill(w, [node], OLD_ENTRIES, time_ms, time_ms)
        long_logs.fill(w, ["n2", "n3"], 1)
        for node, percent in PERCENT.items():
            occupy(w, node, percent)

        env = failing.environment(w, "n1")
        w.starts_waiting("n1", env=env | {"LD_PRELOAD": f"{env['LD_PRELOAD']} {w.env['LD_PRELOAD']}"})
        cls.auditor = Connected(network=w).person("root-a")

    def warnings(self):
        report = json.loads(self.auditor.run("network", "status", "--json", code=None).out)
        return {one["node"]: one["text"] for one in findings_named(report, "node-store-filling") if one["state"] == "warning"}

    def await_warnings(self, **patterns):
        def match():
            self.w.jump(5)
            found = self.warnings()
            return set(found) == set(patterns) and all(re.search(patterns[node], found[node]) for node in found) and found
        try:
            return world.until(match, 20, "status warns of exactly these stores")
        except world.Late:
            return self.fail(self.warnings())

    def first_entry(self):
        return ask(self.w, "n1", "LogGet", {"author": "n1", "from": 0, "count": 1})["from"]

    def run_for(self, days):
        for _ in range(days):
            self.w.jump(DAY)
            self.w.new_status()
            self.w.spread()

    def prunes_within(self, hours):
        """Nodes prune once an hour, and again a few seconds after they have announced it."""
        for _ in range(hours):
            self.w.jump(HOUR)
            try:
                return world.within(lambda: self.w.jump(5) or self.first_entry() > 0, 3, "n1 prunes")
            except world.Late:
                pass
        return False

    def step_1_only_a_store_that_is_fuller_than_pruning_leaves_it_is_a_warning(self):
        self.await_warnings(n3=r"86 % full, which is more than pruning would leave\. Raise `limits.store_gib`")
        self.assertRegex(self.w.enfilade("network", "status").out, r"\nn3 .*\n +has a store that is 86 % full")
        self.assertEqual(self.w.enfilade("open", "unlock").out, testnet.SECRET, "the warning comes while everything works")

    def step_2_a_disk_that_is_full_for_hours_prunes_nothing(self):
        self.run_for(days=4)  # a node prunes only after three days
        self.disk.set(failing.LITTLE_ROOM)
        self.assertFalse(self.prunes_within(hours=2))
        self.await_warnings(n1="Free space on its disk", n3="store_gib")

        self.disk.set()
        self.await_warnings(n3="store_gib")
        self.assertEqual((self.first_entry(), self.metrics.page()["store_cannot_prune"]), (0, 0))

    def step_3_a_disk_that_stays_full_prunes(self):
        self.disk.set(failing.LITTLE_ROOM)
        self.run_for(days=7)
        self.assertTrue(self.prunes_within(hours=5))
        self.disk.set()

    def step_4_half_full_with_nothing_to_prune_is_a_warning_that_leads_to_the_workload(self):
        def warns():
            self.w.jump(5)
            return re.fullmatch(r"n1 has a store that is 60 % full, with nothing old enough to prune\..* `retention_days`.* `enfilade (audit .*)`",
                                self.warnings().get("n1", ""))
        command = shlex.split(world.until(warns, 20, "status warns of n1")[1])
        self.assertEqual(self.w.enfilade("open", "unlock").out, testnet.SECRET)
        self.auditor.run(*command)
        self.assertIn("web-1", (self.auditor.home / command[-1]).read_text())

        self.replays.fires(alert_rules.held(self.metrics.page()), "StoreCannotPrune")
        self.replays.check(self.w.tmp / "replays.yml")

    def step_5_a_store_that_has_almost_reached_its_retention_period_is_steady(self):
        """The entries of n4 are 61 days old by now."""
        for days, expected in ((64, {}), (80, {"n1": "nothing old enough", "n2": "nothing old enough"})):
            text = (self.w.served / "roster.note").read_text().rpartition("\n\n")[0] + "\n"
            text = re.sub(r"\n(retention_days: .*\n)?nodes:\n", f"\nretention_days: {days}\nnodes:\n", text)
            (self.w.tmp / "roster").write_text(re.sub(r"(?<=\nversion: )\d+", lambda version: str(int(version[0]) + 1), text))
            self.w.sign(self.w.tmp / "roster", "roster")
            self.w.publish(self.w.tmp / "roster")
            self.w.new_status()
            self.w.spread()
            self.await_warnings(n3="store_gib", **expected)


if __name__ == "__main__":
    unittest.main()
