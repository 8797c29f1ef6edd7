#!/usr/bin/python3
# upgrade_test: upgrades a network of release 0.1, 0.2, 0.6 or 0.7 node by node, downgrades it, and raises its level if that is below 6.
"""The old programs are built from their commit. Clients walk throughout. Every refusal must be a temporary one, and every answer must have its entry
in a quorum of copies. After each node's upgrade, its log must reach all mirrors, and the commands of both releases must open the secret."""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import shutil
import tempfile
import threading
import unittest
from unittest import mock

import books
import copies
import founded
import load
import many_devices
import mixed_releases
import releases
import testnet
import tiers
import wording
import world
from connected_upgrade import LEVEL, NODES, PAUSE_S, VALUES, Scripted, store_secrets
from enfilade_ref import proto
from story import story

NEW = world.BIN.resolve()


class Workload:
    """Opens the secret again and again with one release's command. Only the nodes can give it newer documents."""

    def __init__(self, w, programs):
        home = pathlib.Path(tempfile.mkdtemp(prefix="workload-", dir=w.net))
        shutil.copytree(w.config().parent, home, dirs_exist_ok=True)
        self.command = [programs / "enfilade", "open", load.OPERATION, "--config", home / w.config(load.OPERATION).name]
        self.w, self.count = w, 0

    def run(self, stop):
        secret = (self.w.tmp / f"{load.OPERATION}.secret").read_text()
        while not stop.wait(0.05):
            done = world.patiently(lambda: world.execute(self.command, self.w.env), lambda done: done.code == 4 or "cosignatures" in done.err)
            assert (done.code, done.out) == (0, secret), f"{self.command[0]}, after {self.count} walks: exit {done.code}: {done.err}"
            self.count += 1


class Upgrade(unittest.TestCase):
    RELEASE = None  # its number

    @classmethod
    def setUpClass(cls):
        cls.old, cls.new = releases.programs(cls.RELEASE), NEW

    def make_network(self):
        world.BIN = self.old
        self.w = world.World("upgrade", start=False)
        self.addCleanup(self.w.close)
        load.add_operation(self.w, ["device: enrolled"])
        load.raise_limits(self.w, begins_per_minute=1000000)
        self.w.localnet("start")

    def all_mirrors_hear(self, author):
        size = len(copies.read_log(self.w, author, author).entries)
        for holder in world.HSM:
            world.until(lambda: len(copies.read_log(self.w, holder, author).entries) >= size,
                        20, f"{holder} holds {author}'s log")

    def replace(self, node, programs):
        self.w.localnet("stop", node)
        self.w.localnet("start", node, env={"ENFILADE_BIN": str(programs)})
        self.assertTrue(os.path.samefile(f"/proc/{self.w.pid(node)}/exe", programs / "enfilade-node"))
        if node in world.HSM:
            self.all_mirrors_hear(node)
        for world.BIN in (self.old, self.new):
            done, _ = self.w.walk()
            self.assertEqual(done.code, 0, f"{world.BIN}, after {node}: {done.err}")

    def raise_level(self, level=2):
        return self.w.enfilade("document", "status", "--network", self.w.net, "--level", level, config=None)

    @contextlib.contextmanager
    def workloads_of_both_releases(self):
        """Each opens the secret before, during and after the block."""
        workloads, stop = [Workload(self.w, programs) for programs in (self.old, self.new)], threading.Event()

        def wait_for_walks():
            for workload, job in zip(workloads, jobs):
                wanted = workload.count + 2  # the first may have begun earlier
                world.until(lambda: job.done() or workload.count >= wanted, 30, f"{workload.command[0]} opens the secret")
        with concurrent.futures.ThreadPoolExecutor(len(workloads)) as threads:
            jobs = [threads.submit(workload.run, stop) for workload in workloads]
            try:
                wait_for_walks()
                yield
                wait_for_walks()
            finally:
                stop.set()
        for job in jobs:
            job.result()

    def there_and_back(self):
        with load.Load(self.w, 2, "upgrade", rest_s=1) as running:
            for programs in (self.new, self.old):
                for node in ("c1", *world.HSM):
                    self.replace(node, programs)
                    self.assertTrue(running.alive())
        self.assertGreater(running.counts["walks"], 2)
        heads = copies.Heads(self.w.document("roster"))
        heads.add_visits(running.visits)
        logs = books.read(self.w, {node: max(sizes, default=0) for node, sizes in heads.seen.items()})
        self.assertEqual(copies.judge_heads(heads.seen, logs), [])
        self.assertEqual(copies.judge_answers(logs, copies.read(self.w), running.visits), [])
        verified = self.w.enfilade("audit", "verify")
        self.assertEqual(verified.code, 0, verified.out + verified.err)

    def old_workloads_open_at_level(self, level):
        with self.workloads_of_both_releases():
            done = self.raise_level(level)
            self.assertEqual(done.code, 0, done.err)
            world.until(lambda: {row["network_level"] for row in self.w.status().values()} == {level}, 20, f"all nodes are at level {level}")
        for world.BIN in (self.old, self.new):
            done, _ = self.w.walk()
            self.assertEqual(done.code, 0, f"{world.BIN}: {done.err}")
        verified = self.w.enfilade("audit", "verify")
        self.assertEqual(verified.code, 0, verified.out + verified.err)


class FromRelease01(Upgrade, mixed_releases.Cases):
    RELEASE = "0.1"

    def releases_in_log(self, node):
        return [proto.unpack("Entry", entry)["release"] for entry in copies.read_log(self.w, node, node).entries]

    def the_level_waits_for_all(self):
        self.w.localnet("stop")
        self.w.localnet("start", *world.HSM[:-1], env={"ENFILADE_BIN": str(self.new)})
        self.w.localnet("start", "c1", "n7")
        peers = world.until(lambda: {p["node"]: p for p in self.w.status()["n1"]["peers"] if p["level"] == 1}, 10, "n1 has met n7")
        self.assertEqual(peers, {"n7": {"node": "n7", "level": 1, "release": ""}})
        self.assertRegex(self.w.enfilade("network", "status").out, f"{wording.OLDER_RELEASE_RUNS} n7, c1, so the level cannot be raised")
        done = self.raise_level()
        self.assertEqual(done.code, 3)
        self.assertIn(f"{wording.OLDER_RELEASE_RUNS} n7 c1", done.err)
        self.replace("n7", self.new)
        self.w.localnet("stop", "c1")
        self.assertIn("no answer from c1", self.raise_level().err)
        self.w.localnet("start", "c1", env={"ENFILADE_BIN": str(self.new)})
        self.assertFalse(any(self.releases_in_log("n7")))

    def the_level_stays_and_old_workloads_go_on(self):
        self.assertEqual(self.raise_level().code, 0)
        self.assertEqual(self.raise_level(1).code, 2)
        self.assertEqual(self.w.enfilade("document", "status", "--network", self.w.net, config=None).code, 0)
        self.replace("n7", self.new)
        row = self.w.status()["n7"]
        self.assertEqual((row["network_level"], row["peers"][0]["release"]), (2, row["version"]))
        self.assertIn(row["version"], self.releases_in_log("n7"))
        self.assertEqual(self.w.enfilade("audit", "verify").code, 0)
        self.parts_and_the_old_release()
        self.old_workloads_open_at_level(3)
        self.replace("c1", self.old)
        done = self.w.enfilade("network", "status")
        self.assertEqual(done.code, 4)
        self.assertIn("c1, below the network's level", done.out)
        self.w.run("document", "status", "--network", self.w.net, "--halt-node", "c1")
        done = self.w.enfilade("document", "status", "--network", self.w.net, "--lift-halts", config=None)
        self.assertEqual(done.code, 3)
        self.assertIn(f"{wording.OLDER_RELEASE_RUNS} c1", done.err)

    def parts_and_the_old_release(self):
        """Its workloads open from a device in a part; its next status, which names no parts, is refused."""
        w, stray = self.w, self.w.net / "nodes/n7/documents/stray.note"
        ids = many_devices.enrol(w, 100, walking=2)
        many_devices.revoke(w, ids[:0:-1])
        old, name = self.old / "enfilade", w.document("root")["network"] + "/status"

        def opening(device):
            w.config(device).write_text(re.sub(r"devices/[^/]+/", f"devices/{device}/", w.config(load.OPERATION).read_text()))
            return world.execute([old, "open", load.OPERATION, "--config", w.config(device)], w.env)
        world.until(lambda: opening(ids[0]).code == 0, 20, "a workload of the old release opens")
        self.assertIn("revoked", opening(ids[1]).err)
        done = world.execute([old, "document", "status", "--config", w.config(), "--key", w.net / "keys/status.pem", "--name", name,
                              "--out", stray], w.env)
        self.assertEqual(done.code, 0, done.err)
        world.until(lambda: wording.DROPS_REVOCATION in w.log("n7"), 20, "n7 refuses the old command's status")
        stray.unlink()

    def test_there_and_back_and_on(self):
        self.make_network()
        self.there_and_back()
        self.the_level_waits_for_all()
        self.the_level_stays_and_old_workloads_go_on()

    def test_from_level_1_directly_to_level_6_as_the_manual_says(self):
        self.make_network()
        with self.workloads_of_both_releases():
            for node in ("c1", *world.HSM):
                self.replace(node, self.new)
        self.old_workloads_open_at_level(6)


class FromRelease02(Upgrade, mixed_releases.Cases):
    RELEASE = "0.2"

    def test_there_and_back_and_on(self):
        self.make_network()
        self.assertEqual(self.raise_level(2).code, 0)
        self.there_and_back()
        with self.workloads_of_both_releases():
            for node in ("c1", *world.HSM[:-1]):
                self.replace(node, self.new)
        done = self.raise_level(3)
        self.assertEqual(done.code, 3)
        self.assertIn(f"{wording.OLDER_RELEASE_RUNS} n7", done.err)
        self.replace("n7", self.new)
        self.old_workloads_open_at_level(3)
        self.old_workloads_open_at_level(6)

    def restart_with(self, w, programs):
        w.localnet("kill")
        world.BIN = programs
        w.env.update(ENFILADE_BIN=str(programs), PATH=f"{programs}:{os.environ['PATH']}")
        w.localnet("start")

    def test_quota_counts_are_kept_and_old_workloads_open_bound_envelopes(self):
        world.BIN = self.old
        quota = "{quota: {count: 3, window_s: 31622400, per: policy}}"
        w = tiers.network(tiers.templates("routine", "guarded", gate=quota))
        self.addCleanup(w.close)
        w.add_secret("counted", "unlock")
        tiers.seal(w, "counted", "--weakest", "guarded")

        def is_refused():
            done = w.enfilade("open", "counted")
            self.assertTrue(done.code == 0 or "quota" in done.err, done.err)
            return done.code != 0
        self.assertFalse(is_refused())
        for programs, refusals in ((self.new, [False]), (self.old, [False, True]), (self.new, [True])):
            self.restart_with(w, programs)
            self.assertEqual([is_refused() for _ in refusals], refusals, programs)
        self.assertRegex(w.enfilade("network", "status").out, f"envelope {w.secrets['counted'].id} .* is exposed")

        tiers.new_status(w, "--level", 3)
        tiers.activate(w, tiers.templates("routine", "guarded", gate=quota, first=["porch"]))
        tiers.seal(w, "counted", "--weakest", "guarded", "--generation", 2, first=["porch:1:n3"])
        self.assertTrue(is_refused(), "an inserted stage has reset the count")

        tiers.activate(w, tiers.TIERS)
        w.add_secret("bound", "unlock")
        tiers.seal(w, "bound", "--weakest", "guarded")
        self.assertIn(tiers.MARK, w.client_envelope("bound").read_text())
        done = world.execute([self.old / "enfilade", "open", "bound", "--config", w.config()], w.env)
        self.assertEqual((done.code, done.out), (0, testnet.SECRET), done.err)


class AtLevel6(Scripted):
    RELEASE = None  # its number

    @classmethod
    def setUpClass(cls):
        cls.old, cls.new = releases.programs(cls.RELEASE), NEW
        cls.levels = dict.fromkeys(NODES, LEVEL)
        with mock.patch.object(founded, "BIN", cls.old), mock.patch.object(world, "BIN", cls.old):
            cls.w = founded.Administered(f"upgrade{cls.RELEASE}")
            cls.addClassCleanup(cls.w.close)
            store_secrets(cls.w)

    def restart_all(self, programs):
        with self.workloads_opening(PAUSE_S):
            for node in NODES:
                self.restart(node, programs)
                self.assert_status(LEVEL, [])

    def step_1_the_old_release_runs_the_script_and_makes_backups(self):
        type(self).old_keys = self.run_script(self.old, "shop/script")
        with self.old_commands():
            for node in NODES:
                self.w.node(node, "backup", "old-keys")
            self.back_up_data()

    def step_2_workloads_open_during_the_upgrade_and_the_status_then_asks_for_no_level(self):
        self.restart_all(self.new)
        status = self.w.on("alice", "network", "status").out
        self.assertIn(f"(release {self.w.on('alice', '--version').out.split()[1].rpartition('.')[0]})", status)
        self.assertNotRegex(status, r"[ -]level \d|the level")
        self.assertEqual(self.old_keys - self.run_script(self.new, "shop/new"), set())
        self.w.on("frank", "secret", "rm", "shop/new", "--yes")

    def step_3_the_old_release_opens_the_stores_that_the_new_release_has_written(self):
        self.w.on("frank", "secret", "put", "shop/script", stdin=b"upgraded")
        self.restart_all(self.old)
        self.assert_both_releases_open(VALUES | {"shop/script": "upgraded"})
        self.run_with(self.old, "alice", "audit", "verify")


@story
class FromRelease06(AtLevel6):
    RELEASE = "0.6"


@story
class FromRelease07(AtLevel6):
    RELEASE = "0.7"


if __name__ == "__main__":
    unittest.main(verbosity=2)
