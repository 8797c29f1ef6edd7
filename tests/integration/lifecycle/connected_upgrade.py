# connected_upgrade: the shared steps of the tests that upgrade a connected network.
import concurrent.futures
import contextlib
import os
import threading
import unittest
from unittest import mock

import founded
import world
from world import until

NODES = ("n1", "n2", "n3", "n4", "c1")
VALUES = {"shop/small": "open sesame", "shop/large": "0123456789abcdef" * 8192}


def store_secrets(w):
    for name, value in (VALUES | {"shop/removed": "gone"}).items():
        w.on("frank", "secret", "put", name, stdin=value.encode())
    w.on("frank", "secret", "rm", "shop/removed", "--yes")


class Case(unittest.TestCase):
    """A subclass sets `w` to the network, and `old` and `new` to the directories of the two releases' programs."""

    def run_with(self, programs, who, *arguments, **how):
        with mock.patch.object(founded, "BIN", programs):
            return self.w.on(who, *arguments, **how)

    def restart(self, node, programs):
        w = self.w
        w.env |= {"PATH": f"{programs}:{os.environ['PATH']}", "ENFILADE_BIN": str(programs)}
        with mock.patch.object(founded, "BIN", programs):
            w.node(node, "stop")
            w.node(node, "start")
        self.assertTrue(os.path.samefile(f"/proc/{w.pid(node)}/exe", programs / "enfilade-node"))

    def replace(self, node, programs):
        self.restart(node, programs)
        until(lambda: self.w.on("alice", "network", "status", code=None).code == 0, 60, f"the network is healthy with {node}")

    def assert_both_releases_open(self, values):
        for programs in (self.old, self.new):
            for name, value in values.items():
                done = world.patiently(lambda: self.run_with(programs, "web-1", "secret", "get", name, code=None), lambda done: done.code == 4)
                self.assertEqual((done.code, done.out), (0, value), f"{programs}, {name}: {done.err}")
            done = self.run_with(programs, "web-1", "secret", "get", "shop/removed", code=None)
            self.assertEqual((done.code != 0, done.out), (True, ""))

    @contextlib.contextmanager
    def workloads_opening(self, pause_s=0.3):
        """Workloads of both releases open a secret again and again, also after the block. Every attempt must succeed."""
        stop = threading.Event()

        def keep_opening():
            is_last = False
            while not is_last:
                is_last = stop.wait(pause_s)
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

    def raise_level(self, level, **how):
        return self.w.on("c1", "document", "status", "--level", level, **how)
