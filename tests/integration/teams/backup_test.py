#!/usr/bin/python3
# backup_test: the check of a backup follows the removals of every holder, and a version that is set aside comes back from a backup.
import hashlib
import json
import re
import shutil
import subprocess
import unittest

import backups
import wording
import world
from replicas import text_hash
from team_nodes import NODES, TeamNodes
from world import until

LARGE = "late" * 100_000


class Backup(unittest.TestCase):
    def test_removed_and_set_aside_secrets(self):
        w = TeamNodes("backup", tpm=False)
        self.addCleanup(w.close)
        shared = backups.storage(w, "shared")

        for name in ("shop/gone", "shop/late"):
            w.put("heidi", name, "early")
        w.on("heidi", "secret", "rm", "shop/gone", "--yes")
        with self.subTest("a further holder's removal"):
            self.assertEqual(self.save_and_check(w, shared)["secrets"], 1)

        w.plan_removal("frank")
        w.put("frank", "shop/late", LARGE, "--allow-outage")
        late = w.envelope("shop/late")
        earlier = backups.storage(w, "earlier")
        self.save_and_check(w, earlier)
        w.sign("alice", "bob", is_forced=True)
        w.settle()
        until(lambda: all(w.listed(node, set_aside=1) for node in NODES), 20, "the nodes have set the version aside")
        with self.subTest("the backup still has the file from before the removal"):
            self.assertEqual(self.save_and_check(w, earlier)["secrets"], 1)
        with self.subTest("a node with a new store saves the version, and imports it"):
            self.check_new_store(w, shared, late)
        with self.subTest("a backup that lacks the version or its value"):
            self.check_missing_files(w, shared, late)

        lost = "version 1 of shop/old is set aside"
        (shared / "c1/set-aside").write_text("version 1 of shop/old\nversion 2 of shop/late\n")  # as release 0.11 wrote it
        with self.subTest("a backup of an earlier release has only the names"):
            [fault] = self.check(w, shared, code=5)["faults"]
            self.assertIn(lost, fault)

        identity = w.dir / "backup.key"
        identity.touch(0o600)
        identity.write_bytes(backups.identity())
        for node in NODES:
            backups.save_keys(w, node)
        for node in NODES:
            w.kill(node)
            shutil.rmtree(w.etc(node))
        for node in NODES:
            w.begin(node, "network", "restore", shared, "--keys", backups.storage(w, "keys") / f"{node}.age", "--identity", identity)
        with self.subTest("a host says why it waits, also with --json"):
            log = w.home("n1") / "waiting.log"
            until(lambda: re.search(r'"warnings":.*waiting for `enfilade plan --restore`', log.read_text()), 10, "n1 says so")
        planned = w.on("c1", "plan", "--restore", shared, "--sign", "--yes")
        self.assertEqual(planned.err.count(lost), 1)
        self.assertNotIn("enfilade signer", planned.err)
        self.assertIn(lost, " ".join(w.on("alice", "change", "sign", shared / "restore.change").out.split()))
        self.restore_without_c1_and_n3(w, shared)

    def check(self, w, directory, code=0):
        return json.loads(w.on("auditor", "node", "backup", "--check", directory, "--json", code=code).out)

    def save_and_check(self, w, directory):
        until(lambda: w.node("c1", "backup", "--data-only", directory, code=None).code == 0, 20, "c1 has saved the data")
        return self.check(w, directory)

    def check_new_store(self, w, shared, late):
        w.kill("c1")
        shutil.rmtree(w.state("c1"))
        w.node("c1", "start")
        self.save_and_check(w, shared)
        self.assertEqual(w.listed("c1", set_aside=1), set())

        returned = [json.loads(w.node("c1", "import", shared, "--json").out)["versions_returned"] for _ in range(2)]
        self.assertEqual((returned, w.listed("c1", set_aside=1)), ([1, 0], {text_hash(late)}))
        self.assertEqual(w.get("shop/late"), "early")

    def check_missing_files(self, w, shared, late):
        [envelope], [payload] = shared.glob(f"c1/*/{hashlib.sha256(late.encode()).hexdigest()}.note"), shared.glob("c1/payloads/*")
        for path in (envelope, payload):
            path.unlink()
            self.assertEqual(self.check(w, shared, code=5)["state"], "incomplete")
            self.save_and_check(w, shared)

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
