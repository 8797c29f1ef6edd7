#!/usr/bin/python3
# parts_test: idle workers take parts of a release of many shares, and each share is still released and counted once.
import concurrent.futures
import os
import pathlib
import shutil
import signal
import tempfile
import unittest

import metered_token
import world
from tokends import Failed, Stage, Tokend, counts_in

SHARES = 30
SPREAD = [10, 10, 10]


class Parts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="parts-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        cls.node = Tokend("n1", folder, 2, 2, "metered")
        cls.node.config.write_text(cls.node.config.read_text().replace("workers: 1\n", ""))
        cls.meter = cls.node.meter

    def start(self):
        """A worker that is still in its self-test takes no part, so this waits for the first release that is spread."""
        self.addCleanup(self.node.stop)
        self.node.start()
        self.stages = [first := Stage(1), *(Stage(1, owner=first.fields["owner"]) for _ in range(SHARES - 1))]
        for stage in self.stages:
            stage.fields["pin"] = b""
        self.sealed = [stage.seal(self.node, 1) for stage in self.stages]

        self.addCleanup(self.meter.slow_down, metered_token.INSTANT)
        self.meter.slow_down(metered_token.Model({"UnwrapKey": 20}, False))
        world.until(lambda: self.release() == SPREAD and self.are_all_destroyed(), 30, "three workers share a release")

    def are_all_destroyed(self):
        def are_destroyed():
            left = self.meter.count("DeriveKey", "UnwrapKey") - self.meter.count("DestroyObject")
            return not left.keys() & world.children(self.node.process.pid)
        return world.until(are_destroyed, 20, "the workers have destroyed their objects")

    def counted(self):
        rows = counts_in(self.node.dir / "counts")
        return [sum(row[3] for row in rows if row[2] == stage.fields["envelope_id"].hex()) for stage in self.stages]

    def release(self):
        """Returns how many shares each worker has wrapped."""
        wrapped, counted = self.meter.count("WrapKey"), self.counted()
        others = [{"envelope_id": stage.fields["envelope_id"], "generation": stage.fields["generation"], "point": sealed["point"],
                   "sealed": sealed["sealed"]} for stage, sealed in zip(self.stages, self.sealed)][1:]
        values = self.node.release(self.stages[0], 1, self.sealed[0], others=others)

        self.assertEqual(values, b"".join(stage.values[1] for stage in self.stages))
        self.assertEqual(self.counted(), [count + 1 for count in counted])
        return list((self.meter.count("WrapKey") - wrapped).values())

    def limit(self, name, count):
        file = self.meter.dir / name
        file.write_bytes(bytes(count))
        self.addCleanup(file.unlink)
        return file

    def test_a_bad_share_in_any_part_fails_the_release_and_leaves_nothing(self):
        self.start()
        counted, room = self.counted(), self.limit("room", 1000)
        for share in self.sealed[::14]:
            good, share["sealed"] = share["sealed"], bytes(len(share["sealed"]))
            with self.assertRaisesRegex(Failed, "^token: the sealed share does not open"):
                self.release()
            share["sealed"] = good
        self.assertEqual(self.counted(), counted)
        world.until(lambda: room.stat().st_size == 1000, 20, "all objects are destroyed")

    def test_the_workers_share_little_room(self):
        self.start()
        workers, room = world.children(self.node.process.pid), self.limit("room", 3)  # for one share at a time
        self.meter.slow_down(metered_token.networked(5))
        for _ in range(4):
            self.release()
            world.until(lambda: room.stat().st_size == 3, 20, "all objects are destroyed")
        self.assertEqual(world.children(self.node.process.pid), workers)

    def test_the_first_worker_makes_the_part_of_one_that_has_died(self):
        self.start()
        self.addCleanup(delattr, self.node, "outlasts_deaths")
        self.node.outlasts_deaths = True
        self.meter.slow_down(metered_token.Model({"UnwrapKey": 100}, False))
        before = self.meter.count("UnwrapKey")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            releasing = pool.submit(self.release)
            world.until(lambda: len(self.meter.count("UnwrapKey") - before) == len(SPREAD), 20, "each has begun its part")
            os.kill(min(self.meter.count("UnwrapKey") - before, key=count_sockets), signal.SIGKILL)
            self.assertGreaterEqual(max(releasing.result()), 2 * SPREAD[0])

    def test_a_token_with_few_sessions_keeps_two_workers(self):
        self.limit("sessions", 4)
        self.addCleanup(self.node.stop)
        self.node.start()
        self.assertEqual(self.node.call("TokenPublicGet", only_workers=1)["workers"], 2)


def count_sockets(pid):
    """The first worker has one for each other part."""
    return sum(fd.is_socket() for fd in pathlib.Path(f"/proc/{pid}/fd").iterdir())


if __name__ == "__main__":
    unittest.main()
