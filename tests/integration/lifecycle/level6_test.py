#!/usr/bin/python3
# level6_test: a network with a team that release 0.5 set up with its defaults is upgraded as earlier-releases.md says, and raised to level 6.
import json
import os
import shutil
import time
import unittest
from unittest import mock

import founded
import proofs
import releases
import teams
import wording
import world
from connected_upgrade import LEVEL, NODES, PAUSE_S, VALUES, Scripted, keys_of, store_secrets
from story import story


@story
class Upgrade(Scripted):
    old_level = 5

    @classmethod
    def setUpClass(cls):
        cls.old, cls.new = releases.programs("0.5"), world.BIN.resolve()
        cls.levels = dict.fromkeys(NODES, 5)
        cls.since_ms = int(time.time()) * 1000
        with mock.patch.object(founded, "BIN", cls.old), mock.patch.object(world, "BIN", cls.old):
            cls.w = teams.Teamed("level6")
            cls.addClassCleanup(cls.w.close)
            store_secrets(cls.w)
            cls.w.put("ci", "shop/small", VALUES["shop/small"])

    def with_old_tokend(self):
        """Returns the programs of a host on which the upgrade has restarted only the node."""
        programs = self.w.dir / "mixed"
        shutil.copytree(self.new, programs)
        (programs / "enfilade-tokend").unlink()
        (programs / "enfilade-tokend").symlink_to(self.old / "enfilade-tokend")
        return programs

    def open_large(self):
        """Only this method opens that secret, so the audit must count exactly its calls."""
        for programs in (self.old, self.new):
            self.assertEqual(self.run_with(programs, "web-1", "secret", "get", "shop/large").out, VALUES["shop/large"])
            type(self).large_count += 1

    def step_1_release_0_5_runs_the_script_and_leaves_backups_and_a_pending_change(self):
        w = self.w
        type(self).old_keys, type(self).large_count = self.run_script(self.old, "shop/before"), 0
        self.open_large()
        with self.old_commands():
            for node in NODES:
                w.node(node, "backup", "old-keys")
            self.back_up_data()
            w.enroll("web-2", tpm=False)
            w.plan("c1")
            w.sign("alice")
        self.assert_status(5, [w.planned])

    def step_2_workloads_open_while_the_nodes_are_upgraded_and_two_are_downgraded(self):
        w = self.w
        with self.workloads_opening(PAUSE_S):
            self.install(self.new, "n1", "c1", "n2", "n3")
            self.open_large()
            self.assertIn(f"{wording.OLDER_RELEASE_RUNS} n4", self.raise_level(LEVEL, code=3).err)
            self.install(self.new, "n4")
            w.put("heidi", "shop/before", "upgraded")
            self.install(self.old, "n1", "c1")

        self.assertRegex(self.raise_level(LEVEL, code=3).err, f"{wording.OLDER_RELEASE_RUNS} (c1 n1|n1 c1)")
        with self.old_commands():
            self.assertEqual(w.get("shop/before"), "upgraded")
            w.put("ci", "shop/before", "downgraded")

    def step_3_new_nodes_release_through_an_old_tokend_and_the_status_says_that_it_does_not_count(self):
        mixed = self.with_old_tokend()
        self.install(self.new, "c1")
        for node in ("n1", "n2"):  # the whole first stage
            self.restart(node, mixed)
            self.assertTrue(os.path.samefile(f"/proc/{self.w.pid(node, 'tokend')}/exe", self.old / "enfilade-tokend"))
            self.levels[node] = LEVEL
        self.assert_status(5, [self.w.planned], r"(the tokend of n[12] cannot count .*\n?){2}")
        self.open_large()

    def step_4_the_level_is_raised_and_the_pending_change_gets_its_second_signature(self):
        w = self.w
        with self.workloads_opening(PAUSE_S):
            self.restart("n1", self.new)
            self.install(self.new, "n2")
            self.raise_level(LEVEL)
        self.assertTrue(os.path.samefile(f"/proc/{w.pid('c1', 'signer')}/exe", self.new / "enfilade-admin"))
        self.assert_status(LEVEL, [w.planned])
        self.assert_both_releases_open({"shop/small": VALUES["shop/small"], "shop/before": "downgraded"})
        self.open_large()

        w.sign("bob")
        w.settle()  # the old `enroll` of web-2 has waited all this time

    def step_5_the_old_backups_are_usable(self):
        self.assert_backup_has(3)
        self.w.node("n1", "backup", "--check", "old-keys")

    def step_6_the_script_works_with_both_releases(self):
        self.assertEqual(self.old_keys - self.run_script(self.old, "shop/old"), set())
        self.assertEqual(self.old_keys - self.run_script(self.new, "shop/new"), set())
        with self.old_commands():
            old_keys = keys_of(self.status())
        self.assertEqual(old_keys - keys_of(self.status()), set())

    def step_7_a_revoked_writer_is_refused_with_either_release_and_its_values_still_open(self):
        self.w.on("c1", "revoke", "ci")
        for programs in (self.old, self.new):
            self.assertEqual(self.run_with(programs, "ci", "secret", "put", "shop/small", stdin=b"stolen", code=None).code, 3)
        self.assert_both_releases_open({"shop/small": VALUES["shop/small"]})

    def step_8_the_audit_has_the_openings_of_all_steps(self):
        for programs in (self.old, self.new):
            self.run_with(programs, "alice", "audit", "verify")
            rows = json.loads(self.run_with(programs, "alice", "audit", "report", "--secret", "shop/large", "--json").out)
            self.assertEqual([row["outcome"] for row in rows].count("granted"), self.large_count, programs)

        proofs.hurry(self.w, "n1", "n2", "n3", "n4")
        last_ms = int(time.time() * 1000)
        self.open_large()
        result = proofs.verify(self.w, proofs.make(self.w, "frank", self.since_ms, covering_ms=last_ms))
        self.assertEqual([(row["secret"], row["outcome"]) for row in result.walks].count(("shop/large", "granted")), self.large_count)


if __name__ == "__main__":
    unittest.main()
