#!/usr/bin/python3
# memory_test: a backup in memory does not count for a node whose store is on a disk, as users have it.
import subprocess
import sys
import tempfile
import unittest

import backups
from founded import Founded

DISK = "/var/tmp"


class Memory(unittest.TestCase):
    def test_only_a_backup_on_a_disk_counts(self):
        tempfile.tempdir = DISK
        w = Founded("memory", complete=False)
        self.addCleanup(w.close)

        memory = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        self.assertIn("that file system is in memory", w.node("c1", "backup", "--data-only", memory, code=2).err)
        self.assertEqual(list(w.etc("c1").rglob("last-backup")), [])

        backups.save_keys(w, "c1", f"{memory}/keys.age")
        self.assertEqual(list(w.etc("c1").rglob("backed-up-keys")), [])

        w.node("c1", "backup", "--data-only", backups.storage(w))
        self.assertEqual(len(list(w.etc("c1").rglob("last-backup"))), 1)
        backups.save_keys(w, "c1")
        self.assertEqual(len(list(w.etc("c1").rglob("backed-up-keys"))), 1)


if __name__ == "__main__":
    if subprocess.check_output(["stat", "-f", "-c", "%T", DISK], text=True).strip() == "tmpfs":
        print(f"skipped: {DISK} is not on a disk")
        sys.exit(77)
    unittest.main()
