#!/usr/bin/python3
# level5_test: a network that release 0.4 set up with its defaults is upgraded as earlier-releases.md says, and raised to the newest level.
import json
import os
import unittest
from unittest import mock

import backups
import founded
import releases
import wording
import world
from connected_upgrade import LEVEL, NODES, PAUSE_S, VALUES, Scripted, keys_of, store_secrets
from story import story


@story
class Upgrade(Scripted):
    old_level = 4

    @classmethod
    def setUpClass(cls):
        cls.old, cls.new = releases.programs("0.4"), world.BIN.resolve()
        cls.levels = dict.fromkeys(NODES, 4)
        with mock.patch.object(founded, "BIN", cls.old), mock.patch.object(world, "BIN", cls.old):
            cls.w = founded.Certified("level5")
            cls.addClassCleanup(cls.w.close)
            store_secrets(cls.w)

    def step_1_release_0_4_runs_the_script_and_leaves_backups_and_a_pending_change(self):
        w = self.w
        type(self).old_keys = self.run_script(self.old, "shop/before")
        with self.old_commands():
            self.back_up_data()
            w.node("n1", "backup", "old-keys")
            w.enroll("web-2", tpm=False)
            w.plan("c1")
            w.sign("alice")
        self.assert_status(4, [w.planned])

    def step_2_workloads_open_while_the_nodes_are_upgraded_and_two_are_downgraded(self):
        w = self.w
        with self.workloads_opening(PAUSE_S):
            self.install(self.new, "n1", "c1", "n2", "n3")
            self.assertIn(f"{wording.OLDER_RELEASE_RUNS} n4", self.raise_level(LEVEL, code=3).err)
            self.install(self.new, "n4")
            w.on("frank", "secret", "put", "shop/before", stdin=b"upgraded")
            self.back_up_data()
            self.install(self.old, "n1", "c1")

        self.assertRegex(self.raise_level(LEVEL, code=3).err, f"{wording.OLDER_RELEASE_RUNS} (c1 n1|n1 c1)")
        with self.old_commands():
            self.assertEqual(w.on("web-1", "secret", "get", "shop/before").out, "upgraded")
            w.on("frank", "secret", "put", "shop/before", stdin=b"downgraded")
            self.back_up_data()

    def step_3_the_level_is_raised_and_the_pending_change_gets_its_second_signature(self):
        w = self.w
        with self.workloads_opening(PAUSE_S):
            self.install(self.new, "n1", "c1")
            self.raise_level(LEVEL)
        self.assertTrue(os.path.samefile(f"/proc/{w.pid('c1', 'signer')}/exe", self.new / "enfilade-admin"))
        self.assert_status(LEVEL, [w.planned], ".*c1, n1, n2, n3, n4 .*node backup.*")
        self.assert_both_releases_open(VALUES | {"shop/before": "downgraded"})

        w.sign("bob")
        w.settle()  # the old `enroll` of web-2 has waited all this time

    def step_4_the_old_backups_are_usable_and_new_ones_end_the_warning(self):
        self.assert_backup_has(3)
        self.w.node("n1", "backup", "--check", "old-keys")
        for node in NODES:
            backups.save_keys(self.w, node)
        self.back_up_data()
        self.assert_backup_has(3)
        self.assert_status(LEVEL, [])

    def step_5_old_commands_sign_what_new_ones_plan_and_the_reverse(self):
        w, file = self.w, self.w.dir / "lift.change"
        self.run_with(self.old, "c1", "halt", "network")
        w.on("alice", "plan", "--lift-halt", "network", "--out", file)
        with self.old_commands():
            self.assertEqual(w.on("web-1", "secret", "get", "shop/small", "--json", code=None).error, "halted")
            w.on("alice", "change", "sign", file, "--yes")
            w.sign("bob", change=json.loads(w.on("alice", "change", "send", file, "--json").out)["id"])
            w.settle()

            draft = w.home("c1") / "policies/frank.yaml"
            draft.write_text(draft.read_text().replace("86400", "3600"))
            w.plan("c1")
            w.sign("frank")
        w.sign("alice", "bob")
        w.settle()

    def step_6_the_script_works_with_both_releases(self):
        self.assertEqual(self.old_keys - self.run_script(self.old, "shop/old"), set())
        self.assertEqual(self.old_keys - self.run_script(self.new, "shop/new"), set())
        with self.old_commands():
            old_keys = keys_of(self.status()["nodes"])
        self.assertEqual(old_keys - keys_of(self.status()["nodes"]), set())

    def step_7_the_network_does_without_device_cas(self):
        w = self.w
        w.described |= {"admit_enrolled_keys": True, "device_cas": []}
        w.change("alice", "bob")
        self.assert_both_releases_open(VALUES)
        for programs in (self.old, self.new):
            self.run_with(programs, "alice", "audit", "verify")


if __name__ == "__main__":
    unittest.main()
