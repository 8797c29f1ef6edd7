#!/usr/bin/python3
# counts_test: tokend's record of uses keeps every count under floods, a full disk, crashes and a wrong clock.
import concurrent.futures
import copy
import datetime
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import types
import unittest

import builds
import failing
import world
from tokends import MOVE, SPLIT, Failed, Party, Repair, Stage, Tokend, counts_in

DAY_S, BUCKETS, BUCKET_LINES = 86400, 511, 128
SHIFT = os.environ.get("ENFILADE_SHIFT", world.SHIMS / "libshift.so")
FAILIO = failing.LIBRARY or world.SHIMS / "libfailio.so"


def crowded(count):
    """Stages whose ids select the same bucket, so that a few of them do what tens of thousands of random ones would."""
    digits = ([BUCKETS * i // 257 ** place % 257 for place in (2, 1, 0)] for i in range(2 * count))
    return [Stage(1, envelope_id=bytes(13) + bytes(end)) for end in digits if max(end) < 256][:count]


class Counts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="counts-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.node = Tokend("n1", cls.folder, 1, 1)
        cls.settings = cls.node.config.read_text().replace("workers: 1", "workers: 2")

    def setUp(self):
        self.record = self.node.dir / "counts"
        self.record.unlink(missing_ok=True)
        self.node.config.write_text(self.settings)
        self.disk = failing.Order(types.SimpleNamespace(tmp=self.folder))
        self.addCleanup(self.node.stop)

        now = datetime.datetime.now(datetime.timezone.utc)
        self.noon = now.replace(hour=12)  # so that no case passes midnight
        self.shift_s = int((self.noon - now).total_seconds())
        (self.folder / "clock").touch()
        self.set_clock()

    def start(self):
        self.node.start({"LD_PRELOAD": f"{SHIFT} {FAILIO}", "ENFILADE_SHIFT_FILE": str(self.folder / "clock"),
                         "ENFILADE_FAILIO": str(self.folder / "order"), "ENFILADE_FAILIO_STORE": str(self.record)})

    def set_clock(self, passed_days=0, wrong_days=0):
        with open(self.folder / "clock", "r+b") as file:
            file.write(f"{self.shift_s + wrong_days * DAY_S} {passed_days * DAY_S}".encode().ljust(32))

    def day(self, number=0):
        return (self.noon + datetime.timedelta(number)).date().isoformat()

    def release(self, stage, node=None, **changes):
        self.assertEqual((node or self.node).release(stage, 1, stage.seal(self.node, 1), **changes), stage.values[1])

    def lines(self, stage):
        return sorted(row[:2] + row[3:] for row in counts_in(self.record) if row[2] == stage.fields["envelope_id"].hex())

    def fault(self):
        return self.node.call("TokenPublicGet", only_workers=2)["counts_fault"]

    def move_place(self, directory):
        shutil.copy(self.node.dir / "identity.pem", directory)
        self.node.config.write_text(self.settings.replace("identity.pem", str(directory / "identity.pem")))
        self.record = directory / "counts"

    def small_disk(self, mib):
        directory = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        if subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m,mode=0700", "none", directory], check=False).returncode != 0:
            self.skipTest("this user cannot mount a file system")
        self.addCleanup(subprocess.run, ["umount", "--lazy", directory], check=True)
        self.move_place(directory)
        return directory

    def test_only_what_the_token_has_authenticated_is_counted(self):
        self.start()
        stage = Stage(1)
        self.release(stage)
        with self.assertRaises(Failed):
            self.release(stage, envelope_id=os.urandom(16))
        self.assertEqual(counts_in(self.record), [(self.day(), self.day(), stage.fields["envelope_id"].hex(), 1, 0, 0)])
        self.assertEqual(self.record.stat().st_mode & 0o777, 0o600)

    def test_actions_of_repairs_are_counted_and_questions_are_not(self):
        self.start()
        stage, successor, helper = Stage(2), Party("n9"), Party("n8")
        self.node.consent("n1", successor)
        move = Repair(stage, "n1", 1, successor, {1: self.node}, 1)
        move.ask(self.node, MOVE, is_query=1)
        self.assertEqual(self.lines(stage), [])
        move.move()
        self.node.consent("lost", successor, [helper])
        Repair(stage, "lost", 3, successor, {1: self.node, 2: helper}, 1).give(SPLIT, 1)
        self.assertEqual(self.lines(stage), [(self.day(), self.day(), 0, 2, 0)])

    def test_workers_lose_no_count_and_wait_for_the_disk_once_a_day(self):
        self.start()
        stage, second = Stage(1), copy.copy(self.node)
        second.connect(self.node.dir / "sock")
        self.addCleanup(second.socket.close)
        self.disk.set()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: [self.release(stage, node) for _ in range(60)], (self.node, second)))
        self.assertEqual((self.lines(stage), self.disk.counted[1]), ([(self.day(), self.day(), 120, 0, 0)], 1))

    def test_no_answer_leaves_before_its_line_is_on_the_disk(self):
        self.start()
        for how in ("ENOSPC", "failed sync"):
            stage = Stage(1)
            self.disk.set(failing.HOW[how], count=failing.EVER)
            for _ in range(3):  # the later attempts find a line that is written, but not on the disk, as after a worker's crash
                with self.assertRaisesRegex(Failed, "^storage"):
                    self.release(stage)
            self.assertEqual(self.fault(), "the record cannot be written")
            self.disk.set()
            self.release(stage)
            self.assertEqual((self.disk.counted[1], self.fault()), (1, "ok"))

    def test_a_flood_removes_no_count(self):
        self.start()
        real, *forged = crowded(BUCKET_LINES + 10)
        for day in range(3):
            self.set_clock(day)
            self.release(real)
        for stage in forged:
            self.release(stage)
        self.assertEqual(self.lines(real), [(self.day(), self.day(2), 3, 0, 0)])
        self.assertIn((self.day(2), self.day(2), "*", 10, 0, 0), counts_in(self.record))
        self.assertEqual((self.fault(), self.record.stat().st_size), ("full", 8 << 20))

        self.set_clock(10)
        self.release(real)
        self.assertEqual((self.lines(real), self.fault()), ([(self.day(), self.day(10), 4, 0, 0)], "ok"))

        subprocess.run(["fallocate", "-l", "16M", self.record], check=True)
        self.release(forged[-1])
        self.assertEqual((len(self.lines(forged[-1])), sum(row[3] for row in counts_in(self.record))), (1, 4 + len(forged) + 1))

    def test_old_days_are_merged_and_recent_ones_are_kept(self):
        self.start()
        stage, days = Stage(1), BUCKET_LINES + 20
        for day in range(days):
            self.set_clock(day)
            self.release(stage)
        self.assertEqual(self.lines(stage), [(self.day(), self.day(20), 21, 0, 0)] + [(self.day(i), self.day(i), 1, 0, 0) for i in range(21, days)])

    def test_a_jump_of_the_clock_removes_no_count_and_dates_none_too_early(self):
        self.start()
        stage = Stage(1)
        for wrong_days in (0, 4000, -4000, 0):
            self.set_clock(0, wrong_days)
            self.release(stage)
        self.assertEqual(self.lines(stage), [(self.day(), self.day(), 3, 0, 0), (self.day(4000), self.day(4000), 1, 0, 0)])

    def test_a_full_disk_removes_no_count(self):
        directory = self.small_disk(9)
        self.start()
        with self.assertRaisesRegex(OSError, "No space"):
            (directory / "filler").write_bytes(bytes(2 << 20))
        for _ in range(2):
            for _ in range(20):
                self.release(Stage(1))
            self.node.stop()
            self.start()
        self.assertEqual((len(counts_in(self.record)), self.fault()), (40, "ok"))

    def test_without_room_tokend_serves_and_says_so(self):
        self.small_disk(1)
        self.start()
        self.release(Stage(1))
        self.assertEqual(self.fault(), "there is no place for the record")
        self.assertRegex((self.node.dir / "log").read_text(), "No space left.*releases are not counted")

    def test_another_file_is_not_overwritten(self):
        self.record.touch(0o600)
        self.record.write_text("notes\n" * 100)
        self.start()
        self.release(Stage(1))
        self.assertEqual((self.record.read_text(), self.fault()), ("notes\n" * 100, "there is no place for the record"))

    def test_a_directory_that_the_node_can_write_is_no_place(self):
        for mode, is_kept in ((0o770, False), (0o750, True)):
            self.move_place(pathlib.Path(tempfile.mkdtemp(dir=self.folder)))
            self.record.parent.chmod(mode)
            with open(self.node.config, "a", encoding="utf-8") as file:
                file.write(f"uid: {os.geteuid() + 1}\n")
            with subprocess.Popen([world.BIN / "enfilade-tokend", "run", "--config", self.node.config], stdout=subprocess.PIPE) as tokend:
                ready = tokend.stdout.readline()
                tokend.terminate()
            self.assertEqual((ready[:5], self.record.exists()), (b"ready", is_kept))

    @unittest.skipUnless("ENFILADE_BUILDS" in os.environ, "there is no build with mutants")
    def test_the_mutant_counts_nothing(self):
        self.addCleanup(setattr, world, "BIN", world.BIN)
        world.BIN = builds.folder()
        self.node.start({"ENFILADE_MUTANT": "UNCOUNTED"})
        self.release(Stage(1))
        self.assertEqual(counts_in(self.record), [])


if __name__ == "__main__":
    if os.geteuid() == 0 and "ENFILADE_OWN_MOUNTS" not in os.environ and subprocess.run(["unshare", "-m", "true"], check=False).returncode == 0:
        os.execvpe("unshare", ["unshare", "-m", sys.executable, *sys.argv], os.environ | {"ENFILADE_OWN_MOUNTS": "1"})
    unittest.main()
