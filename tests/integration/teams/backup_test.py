#!/usr/bin/python3
# backup_test: the check of a backup follows the removals of every holder, and a restore names the set-aside versions that it loses.
import json
import shutil
import unittest

from team_nodes import NODES, TeamNodes
from world import until


class Backup(unittest.TestCase):
    def test_removed_and_set_aside_secrets(self):
        w = TeamNodes("backup", tpm=False)
        self.addCleanup(w.close)
        shared = w.home("shared")

        def check():
            until(lambda: w.node("c1", "backup", "--data-only", shared, code=None).code == 0, 20, "c1 has saved the data")
            return json.loads(w.on("auditor", "node", "backup", "--check", shared, "--json").out)

        for name in ("shop/gone", "shop/late"):
            w.put("heidi", name, "early")
        w.on("heidi", "secret", "rm", "shop/gone", "--yes")
        with self.subTest("a further holder's removal"):
            self.assertEqual(check()["secrets"], 1)

        w.plan_removal("frank")
        w.put("frank", "shop/late", "late", "--allow-outage")
        w.sign("alice", "bob")
        w.settle()
        until(lambda: w.listed("c1", set_aside=1), 20, "c1 has set the version aside")
        lost = "version 2 of shop/late is set aside"
        self.assertIn(lost, "".join(check()["notices"]))

        for node in NODES:
            w.node(node, "backup", w.dir / f"keys-{node}")
        for node in NODES:
            w.kill(node)
            shutil.rmtree(w.etc(node))
        for node in NODES:
            w.begin(node, "network", "restore", shared, "--keys", w.dir / f"keys-{node}")
        self.assertEqual(w.on("c1", "plan", "--restore", shared, "--sign", "--yes").err.count(lost), 1)
        self.assertIn(lost, " ".join(w.on("alice", "change", "sign", shared / "restore.change").out.split()))


if __name__ == "__main__":
    unittest.main()
