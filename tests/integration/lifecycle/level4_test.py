#!/usr/bin/python3
# level4_test: a network that release 0.3 set up is upgraded node by node, downgraded, upgraded again and raised to level 4.
import concurrent.futures
import contextlib
import json
import os
import threading
import unittest
from unittest import mock

import founded
import releases
import wording
import world
from story import story
from world import until

NODES = ("n1", "n2", "n3", "n4", "c1")
VALUES = {"shop/small": "open sesame", "shop/large": "0123456789abcdef" * 8192}


@story
class Upgrade(unittest.TestCase):
    """The cases run in the order of their names."""

    @classmethod
    def setUpClass(cls):
        cls.old, cls.new = releases.programs("0.3"), world.BIN.resolve()
        with mock.patch.object(founded, "BIN", cls.old), mock.patch.object(world, "BIN", cls.old):
            w = cls.w = founded.Founded("level4", tpm=False)
            cls.addClassCleanup(w.close)
            for name, value in (VALUES | {"shop/removed": "gone"}).items():
                w.on("frank", "secret", "put", name, stdin=value.encode())
            w.on("frank", "secret", "rm", "shop/removed", "--yes")

    def run_with(self, programs, who, *arguments, **how):
        with mock.patch.object(founded, "BIN", programs):
            return self.w.on(who, *arguments, **how)

    def replace(self, node, programs):
        w = self.w
        w.env |= {"PATH": f"{programs}:{os.environ['PATH']}", "ENFILADE_BIN": str(programs)}
        with mock.patch.object(founded, "BIN", programs):
            w.node(node, "stop")
            w.node(node, "start")
        self.assertTrue(os.path.samefile(f"/proc/{w.pid(node)}/exe", programs / "enfilade-node"))
        until(lambda: w.on("alice", "network", "status", code=None).code == 0, 60, f"the network is healthy with {node}")

    def assert_both_releases_open(self, values):
        for programs in (self.old, self.new):
            for name, value in values.items():
                done = world.patiently(lambda: self.run_with(programs, "web-1", "secret", "get", name, code=None), lambda done: done.code == 4)
                self.assertEqual((done.code, done.out), (0, value), f"{programs}, {name}: {done.err}")
            done = self.run_with(programs, "web-1", "secret", "get", "shop/removed", code=None)
            self.assertEqual((done.code != 0, done.out), (True, ""))

    @contextlib.contextmanager
    def workloads_opening(self):
        """Workloads of both releases open a secret again and again, also after the block. Every attempt must succeed."""
        stop = threading.Event()

        def keep_opening():
            is_last = False
            while not is_last:
                is_last = stop.wait(0.3)
                for programs in (self.old, self.new):
                    done = world.execute([programs / "enfilade", "secret", "get", "shop/small"], self.w.env_of("web-1"), 60)
                    self.assertEqual((done.code, done.out), (0, VALUES["shop/small"]), f"{programs}: {done.err}")
        with concurrent.futures.ThreadPoolExecutor(1) as threads:
            job = threads.submit(keep_opening)
            try:
                yield
            finally:
                stop.set()
        job.result()

    def reseal_all(self):
        """The workload has no envelope files, so the command must fetch them."""
        w, home = self.w, self.w.home("frank")
        w.on("web-1", "reseal", "--owner-key", home / ".config/enfilade/key.pem", "--out", home / "next", "--all", "--publish")
        self.assertEqual(len(list((home / "next").glob("*.note"))), 3, "every secret but the removed one")

    def raise_level(self, **how):
        return self.w.on("c1", "document", "status", "--level", 4, **how)

    def step_1_what_new_programs_store_at_level_3_survives_a_downgrade(self):
        for node in NODES:
            self.replace(node, self.new)
        self.w.on("frank", "secret", "put", "shop/later", stdin=b"later")
        self.reseal_all()
        self.assertIn("level 4", self.w.on("frank", "secret", "restore", "shop/removed", code=3).err)
        for node in NODES:
            self.replace(node, self.old)
        self.assert_both_releases_open(VALUES | {"shop/later": "later"})

    def step_2_workloads_open_throughout_and_the_level_waits_for_the_last_node(self):
        with self.workloads_opening():
            for node in NODES[1:]:
                self.replace(node, self.new)
            self.assert_both_releases_open(VALUES)
            self.assertIn(f"{wording.OLDER_RELEASE_RUNS} n1", self.raise_level(code=3).err)
            self.replace("n1", self.new)
            self.raise_level()
        self.assert_both_releases_open(VALUES)

    def step_3_a_secret_of_the_old_release_is_removed_and_restored(self):
        w = self.w
        w.on("frank", "secret", "rm", "shop/large", "--yes")
        self.assertIn("enfilade secret restore shop/large", w.on("web-1", "secret", "get", "shop/large", code=None).err)
        done = self.run_with(self.old, "web-1", "secret", "get", "shop/large", code=None)
        self.assertEqual((done.code != 0, done.out), (True, ""))
        w.on("frank", "secret", "restore", "shop/large")
        self.assert_both_releases_open(VALUES)

    def step_4_the_old_command_stores_and_the_new_one_rolls_back(self):
        first = json.loads(self.w.on("frank", "secret", "put", "shop/both", "--json", stdin=b"first").out)["version"]
        self.run_with(self.old, "frank", "secret", "put", "shop/both", stdin=b"second")
        self.assert_both_releases_open({"shop/both": "second"})
        self.w.on("frank", "secret", "rollback", "shop/both", first)
        self.assertEqual(self.w.on("web-1", "secret", "get", "shop/both").out, "first")
        done = self.run_with(self.old, "web-1", "secret", "get", "shop/both", code=None)
        self.assertIn((done.code == 0, done.out), ((True, "first"), (False, "")))
        self.run_with(self.old, "frank", "secret", "put", "shop/both", stdin=b"third")
        self.assert_both_releases_open({"shop/both": "third"})


if __name__ == "__main__":
    unittest.main()
