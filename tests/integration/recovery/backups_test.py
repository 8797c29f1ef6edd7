#!/usr/bin/python3
# backups_test: backups hold the network's data, and bring it back after the loss of a majority.
"""Each class has one network, and its cases run in the order of their names."""
import ctypes
import json
import os
import re
import shutil
import socket
import subprocess
import unittest

import yaml

import backups
import libenfilade
import world
from founded import Founded
from story import story
from world import until

NODES = ("c1", "n1", "n2", "n3", "n4")
SIGNERS = ("alice", "bob", "dave", "erin")
LARGE = os.urandom(350000).hex()
DAY_S = 86400


class Case(unittest.TestCase):
    @classmethod
    def build(cls):
        cls.w = Founded("backups", tpm=False, fake_clock=True)
        cls.addClassCleanup(cls.w.close)
        cls.shared = backups.storage(cls.w, "shared")
        cls.change = cls.shared / "restore.change"

    def put(self, name, value, *options):
        self.w.on("frank", "secret", "put", name, *options, stdin=value.encode())

    def get(self, name):
        return self.w.on("web-1", "secret", "get", name, code=None).out

    def get_by(self, handle, name):
        request = libenfilade.Request(handle, name, "unseal")
        self.addCleanup(request.free)
        with open(self.w.dir / "output", "wb") as output:
            request.set("output", ctypes.c_int(output.fileno()))
            self.assertEqual(request.perform(), "ok", request.result.text)
        return (self.w.dir / "output").read_text()

    def save_data(self, node):
        return json.loads(self.w.node(node, "backup", "--data-only", self.shared, "--json").out)

    def save_data_with_uptime(self, node, days, to):
        """The command sees the true date, and a monotonic clock that is so many days ahead."""
        clock = self.w.dir / "clock-of-backup"
        clock.write_text(f"{-days * DAY_S} {days * DAY_S}".ljust(32))
        return world.execute([world.BIN / "enfilade", "node", "backup", "--data-only", to, "--dir", self.w.etc(node)],
                             self.w.env_of(node) | {"ENFILADE_SHIFT_FILE": str(clock)})

    def add_large_documents(self):
        """Adds a build statement, which is collateral, and gives the inventory and the status parts."""
        w = self.w
        signer = w.on("grace", "document", "key", "--name", "ci", "ci.pem").out.strip()
        factor = {"evidence": {"format": "snp", "builds": {"name": "web", "signers": [signer], "threshold": 1, "least_version": 1,
                                                           "measures": ["measurement"]}}}
        (w.home("frank") / "factor.yaml").write_text(yaml.safe_dump(factor))
        policy = w.on("frank", "policy", "new", "--defaults", "--guests", "--evidence", "factor.yaml", "--network", w.domain,
                      "--owners", w.described["holders"][-1]["key"], "--name", "web", "--operations", "web")
        (w.home("c1") / "policies/web.yaml").write_text(policy.out)
        w.change("grace", "frank")
        w.on("grace", "build", "sign", "web", "7", "--format", "snp", "--value", "measurement=" + "ab" * 48, "--key", "ci.pem")
        ids = [f"host-{number}" for number in range(4200)]
        (w.dir / "devices").write_text("".join(f"{name} {os.urandom(96).hex(' ', 32)}\n" for name in ids))
        (w.dir / "revoked").write_text("\n".join(ids))
        w.on("erin", "device", "enroll", "many", w.dir / "devices")
        w.on("c1", "document", "status", "--revoke-devices", w.dir / "revoked")

    def lose(self, *nodes):
        for node in nodes:
            self.w.kill(node)
            shutil.rmtree(self.w.etc(node))

    def begin_restore(self, lost=(), survivors=()):
        for node in lost:
            self.w.begin(node, "network", "restore", self.shared, "--keys", self.w.dir / f"keys-{node}")
        for node in survivors:
            self.w.begin(node, "network", "restore", self.shared)

    def finish_restore(self, signers=SIGNERS):
        self.w.sign(*signers, change=self.change)
        return [self.w.finish(node) for node in list(self.w.waiting)]


@story
class Backups(Case):
    @classmethod
    def setUpClass(cls):
        cls.build()

    def payloads(self, node):
        return list((self.w.state(node) / "payloads").glob("*"))

    def destroy(self, name):
        asked = self.w.on("frank", "secret", "destroy", name, "--yes", code=3)
        self.w.sign("grace", change=re.search(r"change sign ([0-9a-f]+)", asked.out + asked.err)[1])

    def step_1_a_backup_with_keys_holds_the_data(self):
        self.assertIn("No node reports a backup", self.w.on("carol", "network", "status", "--full", code=None).out)
        self.put("shop/db", "one")
        self.put("shop/large", LARGE)
        for node in NODES:  # two of them must fetch the large value
            self.w.node(node, "backup", "--plaintext", self.w.dir / f"keys-{node}")
            data = self.w.dir / f"keys-{node}/data"
            until(lambda node=node: self.save_data(node)["envelopes"] == 2, 10, f"{node} has both envelopes")
            self.assertEqual(len(list(self.shared.glob(f"{node}/payloads/*"))), 1, node)
            self.assertTrue(list(data.glob("envelopes/*.note")), node)
        status = json.loads(self.w.on("carol", "network", "status", "--json", code=None).out)
        self.assertEqual(status["last_backup_node"], "n4")

    def step_2_data_only_has_no_key_and_repairs_itself(self):
        pin = (self.w.etc("n1") / "pin").read_bytes().strip()
        for path in filter(lambda path: path.is_file(), self.shared.rglob("*")):
            self.assertNotIn(b"PRIVATE KEY", path.read_bytes(), path)
            self.assertNotIn(pin, path.read_bytes(), path)
        pid = self.w.pid("n1")
        self.assertEqual(self.save_data("n1")["files_written"], 0)
        envelope, payload = next(self.shared.glob("n1/envelopes/*")), next(self.shared.glob("n1/payloads/*"))
        envelope.write_text("damaged")
        payload.rename(f"{payload}.new")  # as an interrupted run leaves it
        self.assertEqual(self.save_data("n1")["files_written"], 2)
        self.assertEqual(list(self.shared.glob("n1/payloads/*")), [payload])
        self.assertTrue(self.w.running("n1") and self.w.pid("n1") == pid)

        (self.w.dir / "other/n1").mkdir(parents=True)
        (self.w.dir / "other/n1/root-hash").write_text("00" * 32)
        self.assertIn("another network", self.w.node("n1", "backup", "--data-only", self.w.dir / "other", code=2).err)

    def step_3_an_import_brings_back_a_large_value(self):
        for path in (path for node in NODES for path in self.payloads(node)):
            path.unlink()
        self.assertEqual(self.get("shop/large"), "")
        damaged = next(self.shared.glob("n2/payloads/*"))
        damaged.write_bytes(bytes(damaged.stat().st_size))
        self.assertIn("no backup has an intact copy", self.w.node("c1", "import", self.shared / "n2").err)
        self.assertEqual(self.w.node("c1", "import", self.shared).err.count("large value of version 1 of shop/large came back"), 1)
        self.assertEqual(self.get("shop/large"), LARGE)

    def step_4_a_working_network_is_not_restored(self):
        refused = self.w.on("n3", "network", "restore", self.shared, "--dir", self.w.etc("n3"), code=2)
        self.assertIn("a majority of the nodes works", refused.err)
        self.assertTrue(self.w.running("n3"))

    def step_5_a_majority_is_lost(self):
        w = self.w
        self.put("shop/removed", "its first version is destroyed")
        self.put("shop/removed", LARGE[::-1])
        w.on("frank", "secret", "withdraw", "shop/removed", "--before", "2")
        self.destroy("shop/removed")
        self.put("shop/destroyed", "destroyed")
        bridge = world.execute([world.BIN / "enfilade-bridge", "key", "shop/vault"], w.env_of("frank"))
        self.assertEqual(bridge.code, 0, bridge.err)
        self.save_data("c1")  # this backup has what is destroyed next
        for name in ("shop/removed", "shop/destroyed", "shop/vault"):
            w.on("frank", "secret", "rm", name, "--yes")
        self.destroy("shop/destroyed")
        self.put("shop/db", "two")  # only the survivors have this
        self.assertEqual(self.get("shop/db"), "two")
        until(lambda: w.on("carol", "network", "status", code=None).code == 0, 10, "all nodes have it")
        w.on("carol", "audit", "verify")
        self.lose("c1", "n1", "n2")
        self.assertIn("enfilade network restore", w.node("n1", "restore", w.dir / "keys-n1", code=4).err)

        self.begin_restore(lost=("c1", "n1"), survivors=("n3", "n4"))
        self.assertIn("--without n2", w.on("c1", "plan", "--restore", self.shared, code=2).err)
        closing = w.on("c1", "plan", "--restore", self.shared, *(f"--without=n{n}" for n in (1, 2, 3))).out
        self.assertIn("Secret shop/db loses its current version 2", closing)
        self.change.unlink(missing_ok=True)
        self.begin_restore(lost=("n2",))
        for node in ("n1", "n3"):
            w.interrupt(node)
        self.begin_restore(lost=("n1",), survivors=("n3",))
        w.on("c1", "plan", "--restore", self.shared, "--sign", "--yes")
        w.sign("alice", "dave", "erin", change=self.change)
        self.assertEqual([node for node in NODES if w.running(node)], [], "one signature of the root role is missing")
        w.interrupt("c1")  # it comes back only after the others have started
        w.sign("bob", change=self.change)
        self.assertEqual(json.loads(world.read_line(w.waiting["n4"], 60))["state"], "imported")
        w.interrupt("n4")
        self.begin_restore(lost=("c1",), survivors=("n4",))
        self.assertEqual({result["state"] for result in self.finish_restore(())}, {"serving"})

        self.assertEqual((self.get("shop/db"), self.get("shop/large")), ("two", LARGE))
        self.assertEqual(self.get("shop/removed"), "")
        for name in ("shop/removed", "shop/vault"):
            w.on("frank", "secret", "restore", name)
        self.assertEqual(self.get("shop/removed"), LARGE[::-1])
        w.on("web-1", "secret", "get", "shop/vault")
        w.on("frank", "secret", "restore", "shop/destroyed", "--from", "1", code=2)
        self.assertTrue(list(w.state("n3").glob("before-restore-*/store/data.mdb")))
        self.assertIn("has finished the restore", w.on("n3", "network", "restore", self.shared, "--dir", w.etc("n3"), code=2).err)
        self.put("shop/db", "three")
        self.assertEqual(self.get("shop/db"), "three")
        self.assertIn("has restored the network", w.on("carol", "audit", "verify", code=4).out)

    def step_6_a_single_disk_is_lost_afterwards(self):
        w = self.w
        w.kill("n4")
        shutil.rmtree(w.state("n4") / "store")
        w.node("n4", "start")
        until(lambda: w.on("carol", "network", "status", code=None).code == 0, 30, "n4 has its log again")
        w.on("carol", "audit", "verify")

    def step_7_newer_documents_in_caches(self):
        """A policy, a revocation and a large value come after the last backup. A running workload has all of them."""
        w = self.w
        self.change.unlink()
        for node in NODES:
            shutil.rmtree(w.dir / f"keys-{node}")
            w.node(node, "backup", "--plaintext", w.dir / f"keys-{node}")
        self.save_data("c1")

        def change_policy(line):
            shutil.rmtree(w.home("c1") / "policies")
            (w.home("c1") / "exported.yaml").unlink(missing_ok=True)
            w.on("c1", "plan", "--export", "exported.yaml")
            with open(w.home("c1") / "policies/frank.yaml", "a", encoding="utf-8") as policy:
                policy.write(line)
            planned = json.loads(w.on("c1", "plan", "exported.yaml", "--json").out)["id"]
            w.sign("grace", "frank", change=planned)

        change_policy("repair_wait_s: 60\n")
        w.on("c1", "document", "status", "--revoke-standing", "ab" * 32)
        self.put("shop/large", LARGE.upper())
        running = libenfilade.Handle(w.etc("web-1") / "client.yaml")
        self.addCleanup(running.close)
        self.assertEqual(self.get_by(running, "shop/large"), LARGE.upper())
        self.assertEqual(self.get("shop/db"), "three")
        self.lose(*NODES)
        self.begin_restore(lost=NODES)
        w.on("c1", "plan", "--restore", self.shared, "--sign", "--yes")
        self.assertIn("copy its cache", w.on("frank", "change", "sign", self.change, code=2).err)
        self.finish_restore()  # without that cache
        self.assertEqual(self.get_by(running, "shop/large"), LARGE)
        self.assertEqual(self.get("shop/db"), "three")
        for who in ("grace", "frank"):
            w.on(who, "network", "status", code=None)
        change_policy("recovery_window_s: 864000\n")
        self.put("shop/db", "four")
        self.assertEqual(self.get("shop/db"), "four")

    def step_8_deleted_data_leaves_the_backup(self):
        self.save_data("n1")
        gone = self.shared / "n1/envelopes" / ("0" * 64 + ".note")
        foreign = self.shared / "n1/notes.txt"
        for path in (gone, foreign):
            path.write_text("what the node does not have")
        self.save_data("n1")
        mark = self.shared / "n1/deleted" / gone.name
        noticed_s = mark.stat().st_mtime
        os.utime(mark, (noticed_s - 6 * DAY_S,) * 2)
        self.assertEqual(self.save_data_with_uptime("n1", 6, self.shared).code, 0)
        self.assertTrue(gone.exists())

        os.utime(mark, (noticed_s,) * 2)  # only this command's clock is ahead
        ahead = {key: value for key, value in self.w.env_of("n1").items() if key != "ENFILADE_SHIFT_FILE"} | {"ENFILADE_SHIFT_S": str(30 * DAY_S)}
        world.execute([world.BIN / "enfilade", "node", "backup", "--data-only", self.shared, "--dir", self.w.etc("n1")], ahead)
        self.assertTrue(gone.exists())

        os.utime(mark, (noticed_s - 8 * DAY_S,) * 2)  # as if the date were ahead on all hosts
        self.assertEqual(self.save_data_with_uptime("n1", 2, self.shared).code, 0)
        self.assertTrue(gone.exists())

        self.assertEqual(self.save_data_with_uptime("n1", 4, self.shared).code, 0)
        self.assertEqual((gone.exists(), foreign.exists(), list(mark.parent.glob(mark.name + "*"))), (False, True, []))

        self.w.kill("n1")  # a node that has lost its disk must not empty the backup
        shutil.rmtree(self.w.state("n1") / "store")
        before = sorted(self.shared.glob("n1/*/*"))
        self.assertIn("not yet caught up", self.w.node("n1", "backup", "--data-only", self.shared, code=4).err)
        self.assertEqual(sorted(self.shared.glob("n1/*/*")), before)


class WithoutData(Case):
    def test_key_backups_of_release_0_3_restore(self):
        """They have no data and no lists of keys. The host with the status key has no backup, and two nodes survive.
        The backup of n1 has an address that the node has left since."""
        self.build()
        w = self.w
        self.put("shop/db", "one")
        self.put("shop/db", "two")
        for node in ("n1", "n2"):
            keys = w.dir / f"keys-{node}"
            w.node(node, "backup", "--plaintext", keys)
            shutil.rmtree(keys / "data")
            for name in ("public-keys", "key-places"):
                (keys / name).unlink()
            (keys / "SHA256SUMS").write_text(re.sub(r".*(public-keys|key-places)\n", "", (keys / "SHA256SUMS").read_text()))

        self.lose("n1")
        w.describe_node(w.begin("n1", "node", "restore", w.dir / "keys-n1", "--address", f"{w.address('n21')}:{world.PORT}"))
        w.change("dave", planner="dave")

        self.lose("c1", "n1", "n2")
        self.begin_restore(survivors=("n3", "n4"))  # only they have the roster with the new address
        self.begin_restore(lost=("n1", "n2"))
        key = w.on("carol", "document", "key", "--name", "example.net/interim", "status.pem").out.strip()
        w.on("carol", "plan", "--restore", self.shared, "--without", "c1", "--status-key", key, "--key", "status.pem", "--sign", "--yes")
        w.sign(*SIGNERS, change=self.change)
        w.on("carol", "connect", json.loads(world.read_line(w.waiting["n1"], 60))["invitation"])
        with subprocess.Popen([world.BIN / "enfilade", "signer", "--key", "status.pem"], env=w.env_of("carol"), cwd=w.home("carol"),
                              stderr=subprocess.DEVNULL) as signer:
            try:
                self.finish_restore(())
            finally:
                signer.terminate()
        with socket.socket() as probe:
            self.assertEqual(probe.connect_ex((w.address("n21"), world.PORT)), 0, "n1 does not listen on its address in the roster")
        self.assertEqual(self.get("shop/db"), "two")
        self.put("shop/db", "three")
        self.assertEqual(self.get("shop/db"), "three")


if __name__ == "__main__":
    unittest.main()
