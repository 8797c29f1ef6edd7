#!/usr/bin/python3
# backup_test: the check of a backup follows the removals of every holder, and a restore names the set-aside versions that it loses.
import json
import re
import shutil
import subprocess
import unittest

import backups
import wording
import world
from team_nodes import NODES, TeamNodes
from world import until


class Backup(unittest.TestCase):
    def test_removed_and_set_aside_secrets(self):
        w = TeamNodes("backup", tpm=False)
        self.addCleanup(w.close)
        shared = backups.storage(w, "shared")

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
        w.sign("alice", "bob", is_forced=True)
        w.settle()
        until(lambda: w.listed("c1", set_aside=1), 20, "c1 has set the version aside")
        lost = "version 2 of shop/late is set aside"
        self.assertIn(lost, "".join(check()["notices"]))

        for node in NODES:
            w.node(node, "backup", "--plaintext", w.dir / f"keys-{node}")
        for node in NODES:
            w.kill(node)
            shutil.rmtree(w.etc(node))
        for node in NODES:
            w.begin(node, "network", "restore", shared, "--keys", w.dir / f"keys-{node}")
        with self.subTest("a host says why it waits, also with --json"):
            log = w.home("n1") / "waiting.log"
            until(lambda: re.search(r'"warnings":.*waiting for `enfilade plan --restore`', log.read_text()), 10, "n1 says so")
        planned = w.on("c1", "plan", "--restore", shared, "--sign", "--yes")
        self.assertEqual(planned.err.count(lost), 1)
        self.assertNotIn("enfilade signer", planned.err)
        self.assertIn(lost, " ".join(w.on("alice", "change", "sign", shared / "restore.change").out.split()))
        self.restore_without_c1_and_n3(w, shared)

    def restore_without_c1_and_n3(self, w, shared):
        for node in ("c1", "n3"):
            w.interrupt(node)
        plan = ("plan", "--restore", shared, "--without", "c1", "--without", "n3", "--sign", "--yes")
        with self.subTest("the plan asks for a new status key"):
            self.assertIn("plan again with --status-key", w.on("alice", *plan).err)

        key = w.on("carol", "document", "key", "--name", "example.net/interim", "status.pem").out.strip()
        planned = w.on("carol", *plan, "--status-key", key, "--key", "status.pem")
        mailed = shutil.copy(shared / "restore.change", shared / "mailed")
        w.sign("alice", "bob", change=mailed)
        (shared / "restore.change").write_bytes(mailed.read_bytes() + b"\n")  # Mail programs add such a line.
        imported = json.loads(world.read_line(w.waiting["n1"], 60))
        with self.subTest("the planner and the hosts are told to start the signer"):
            self.assertIn("enfilade signer --key", planned.err)
            self.assertNotIn("plan again", planned.err)
            self.assertIn("enfilade signer --key", imported["next"])
        w.interrupt("n1")
        with self.subTest("a host that gives up says why"):
            self.assertIn("enfilade signer --key", w.on("n1", "network", "restore", shared, "--dir", w.etc("n1"), "--wait", "2s", code=4).err)

        for who in ("alice", "bob", "carol"):
            w.on(who, "connect", imported["invitation"])
        with subprocess.Popen([world.BIN / "enfilade", "signer", "--key", "status.pem"], env=w.env_of("carol"), cwd=w.home("carol"),
                              stderr=subprocess.DEVNULL) as signer:
            try:
                for node in list(w.waiting):
                    w.finish(node)
                self.check_lost_log(w)
            finally:
                signer.terminate()

    def check_lost_log(self, w):
        with self.subTest("the audit does not suggest waiting"):
            self.assertRegex(w.on("carol", "audit", "verify", code=4).out, "The log of n3 is gone for good.*--without n3")
        until(lambda: w.on("carol", "audit", "verify", "--without", "n3", code=None).code == 0, 20, "the other logs are verified")

        self.assertIn("accept that with --lose-log", w.on("alice", "plan", "--lift-revocation", "n3", code=2).err)
        change = json.loads(w.on("alice", "plan", "--lift-revocation", "n3", "--lose-log", "--sign", "--yes", "--json").out)
        with self.subTest("every signer sees the risk to the log"):
            self.assertIn(f"Node n3 {wording.LOG_AT_RISK}", "".join(change["weaker"]))
            self.assertIn("no node that answers holds the log of n3", " ".join(w.on("bob", "change", "sign", change["id"], "--yes").out.split()))


if __name__ == "__main__":
    unittest.main()
