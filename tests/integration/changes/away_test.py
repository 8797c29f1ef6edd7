#!/usr/bin/python3
# away_test: a node that was off during a change and the next one serves again by itself.
import json
import re
import shutil
import unittest

import backups
import kinds
from changes import VALUE
from copies import ask
from founded import OWNER, Founded
from world import until

AWAY = "n4"
ONLY_ONCE = {"rotate_keys", "add_node", "add_standby"}  # they are never the next change


class ReturningNode(unittest.TestCase):
    def assert_serves(self, w):
        """The secret opens without the other members of the node's stage."""
        def is_current():
            report = kinds.status(w)
            print([finding["text"] for finding in report["findings"] if finding["state"] != "warning"], flush=True)
            return report["state"] in ("ok", "warning")
        w.node(AWAY, "start", code=None)
        until(is_current, 30, f"{AWAY} has caught up")

        stages = json.loads(w.on(OWNER, "secret", "show", "shop/db", "--json").out)["stages"]
        stage = next(stage for stage in stages if AWAY in stage["members"])
        others = [node for node in stage["members"] if node != AWAY][stage["need"] - 1:]
        for node in others:
            w.node(node, "stop")
        self.assertEqual(kinds.read_secret(w), VALUE)
        for node in others:
            w.node(node, "start")

    def assert_cure_works(self, w, cause):
        w.node(AWAY, "start", code=None)
        cure = f"{AWAY} does not cosign.* {cause}.*move /var/lib/enfilade-node aside"
        until(lambda: re.search(cure, w.on("carol", "network", "status", code=None).out), 15, "the status names the cure")
        w.node(AWAY, "stop")
        w.state(AWAY).rename(w.dir / "aside")
        w.state(AWAY).mkdir(mode=0o700)
        self.assert_serves(w)


class Away(ReturningNode):
    def miss(self, pairs):
        w = kinds.network("away")
        self.addCleanup(w.close)
        for pair in pairs:
            print("missing:", *pair, flush=True)
            changes = [kinds.prepare(w, name) for name in pair]
            w.node(AWAY, "stop")
            for make in changes:
                make()
            self.assert_serves(w)

    def test_a_reused_name_and_two_new_status_keys(self):
        self.miss([("reuse_name", "add_workload"), ("add_standby", "replace_status_key")])

    def test_kinds(self):
        rng = kinds.generator()
        self.miss([(name, rng.choice([other for other in kinds.KINDS if other not in ONLY_ONCE])) for name in kinds.chosen(rng)])

    def test_the_root_role_has_lost_those_who_signed_the_missed_inventory(self):
        """With separate roles, the root role does not sign the later inventories."""
        w = Founded("away", tpm=False)
        self.addCleanup(w.close)
        w.on(OWNER, "secret", "put", "shop/db", stdin=VALUE.encode())
        w.enroll("web-2", tpm=False)
        w.change("erin")
        w.node(AWAY, "stop")

        kinds.stop_something(w, "revoke", "web-2")
        w.sign("alice", "bob", "erin", change=json.loads(w.on("alice", "plan", "--drop-revoked", "web-2", "--json").out)["id"])
        w.settle()
        w.home("web-2").rename(w.dir / "former")
        w.enroll("web-2", tpm=False)
        w.change("erin")
        w.connect("heidi")
        w.describe("holders", "bob")
        w.described["roles"]["root"]["holders"] = ["alice", "carol", "heidi"]
        w.change("alice", "carol")

        for node in ("c1", "n1", "n2", "n3"):  # they must have it on their disks
            w.node(node, "stop")
            w.node(node, "start")
        self.assert_serves(w)

    def test_after_pruning_the_status_names_the_cure(self):
        def has_pruned():
            w.jump(3700)  # nodes prune once an hour, and mirrors learn of it with the next entry
            w.on("c1", "document", "status", code=None)
            return all(ask(w, node, "LogGet", {"author": "n1", "from": 0, "count": 1})["from"] > 0 for node in ("n1", "n2", "n3"))

        w = kinds.network("pruned", fake_clock=True)
        self.addCleanup(w.close)
        w.described["retention_days"] = 1
        kinds.change(w)
        w.node(AWAY, "stop")
        (w.home(OWNER) / "many.env").write_text("".join(f"K{number}=v\n" for number in range(260)))
        w.on(OWNER, "secret", "import", "shop/", "many.env")
        w.jump(86400)
        until(has_pruned, 60, "the others prune the log of n1")
        self.assert_cure_works(w, "pruned")


class AwayDuringRestore(ReturningNode):
    def test_after_a_restore_of_the_network_the_status_names_the_cure(self):
        """The host with the backups survives, so its last run has failed. The restore needs consent for that."""
        w = kinds.network("restored", fake_clock=True)
        self.addCleanup(w.close)
        shared, lost = backups.storage(w, "shared"), ("n1", "n2", "n3")
        for node in lost:
            w.node(node, "backup", "--plaintext", w.dir / f"keys-{node}")
        w.jump(2 * 86400)  # the data in the key backups is no longer recent
        until(lambda: w.node("c1", "backup", "--data-only", shared, code=None).code == 0, 30, "c1 has saved the data")
        for node in lost:
            w.kill(node)
            shutil.rmtree(w.etc(node))
        w.node("c1", "backup", "--data-only", shared, code=4)

        for node in lost:
            w.begin(node, "network", "restore", shared, "--keys", w.dir / f"keys-{node}")
        for node in ("c1", AWAY):
            w.begin(node, "network", "restore", shared)
        w.interrupt(AWAY)

        # Without this copy, the change carries one root. Bob still knows two, and the hosts must be able to read the file that he writes.
        (w.etc("c1") / "cache/root-1.note").unlink(missing_ok=True)
        self.assertIn("--allow-incomplete", w.on("c1", "plan", "--restore", shared, code=5).err)
        w.on("c1", "plan", "--restore", shared, "--allow-incomplete", "--sign", "--yes")
        self.assertIn("The backups are incomplete: the last backup failed", w.on("alice", "change", "sign", shared / "restore.change").out)
        self.assertNotIn("\nversion: 1\n", (shared / "restore.change").read_text().partition("enfilade: roster/")[0])
        w.sign("bob", change=shared / "restore.change")
        for node in ("c1", *lost):
            w.finish(node)
        self.assertEqual(kinds.read_secret(w), VALUE)

        self.assert_cure_works(w, "restore")
        w.on("carol", "audit", "verify")


if __name__ == "__main__":
    unittest.main()
