#!/usr/bin/python3
# backups_test: a backup from a store that is stale, damaged or unwritable fails, and the status says what is wrong with stores and backups.
"""The cases share the network of setup.md, and each repairs what it has broken."""
import contextlib
import http.client
import re
import shutil
import struct
import subprocess
import unittest

from troubled import METRICS_PORT
from troubled_hosts import PAGE_LEN, TroubledHosts
import world
from world import until

UNAVAILABLE, INCOMPLETE = 4, 5


class Backups(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.t = t = TroubledHosts("backups")
        cls.w = t.w
        cls.addClassCleanup(t.w.close)
        for node in ("c1", "n4"):
            with open(t.w.etc(node) / "node.yaml", "a", encoding="utf-8") as config:
                config.write(f"metrics_listen: {t.w.address(node)}:{METRICS_PORT}\n")
            t.restart(node)

    def setUp(self):
        self.assert_recovers()

    def assert_recovers(self):
        until(lambda: self.t.save("c1").code == 0, 30, "the backup succeeds")
        self.t.await_report(lambda report: report["state"] == "ok", "all is well")
        self.assertEqual(self.t.check().code, 0)

    def http(self, node, path):
        with contextlib.closing(http.client.HTTPConnection(self.w.address(node), METRICS_PORT)) as connection:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    def assert_backup_fails(self, reason, save=None):
        t, backup = self.t, self.t.shared / "c1"

        def kept():
            return [path.read_bytes() for path in (backup / "contents", self.w.state("c1") / "last-backup")], sorted(backup.glob("deleted/*"))

        before, done = kept(), save() if save else t.save("c1")
        self.assertEqual(done.code, UNAVAILABLE, done.err)
        self.assertIn(reason, done.err)
        self.assertEqual(kept(), before, "the backup keeps its date, and marks no file for deletion")
        self.assertEqual(t.check().code, INCOMPLETE)

    def back_up_while_cut_off(self):
        return world.execute([world.BIN / "enfilade", "node", "backup", "--data-only", self.t.shared, "--dir", self.w.etc("c1")],
                             self.w.env_of("c1") | {"ENFILADE_UNPLUG": "/nonexistent"})

    def back_up_before_catching_up(self):
        """Starts c1 so that it cannot reach its peers, although the command can."""
        self.t.cut_from_peers("c1")
        try:
            self.w.node("c1", "start", code=None)
            return self.back_up_while_cut_off()
        finally:
            (self.w.dir / "unplug-c1").unlink()

    def assert_saved(self, note):
        self.assertIn(note, [path.read_bytes() for path in self.t.shared.glob("c1/*/*.note")])

    def test_a_full_disk_fails_the_backup(self):
        self.addCleanup(self.t.disks["c1"].set)
        self.t.disk_full("c1")
        self.t.change_secrets()
        self.assert_backup_fails("the store of c1 does not work")
        self.assertRegex(self.t.report()["text"], r"c1 .*store: only 0 MiB")
        self.assertRegex(self.w.on("c1", "network", "status", "--local", code=UNAVAILABLE).out, "is not ready: .*only 0 MiB")
        self.assertEqual(self.w.on("c1", "plan", "--restore", self.t.shared, code=None).code, INCOMPLETE)

        self.t.disks["c1"].set()
        self.assert_recovers()
        self.assert_saved(self.t.newest_note("n1", "envelopes", "shop/db"))
        self.t.put("shop/gone")

    def test_a_node_that_is_cut_off_fails_the_backup(self):
        self.addCleanup((self.w.dir / "unplug-c1").unlink)
        self.t.cut_from_peers("c1")
        self.assert_backup_fails("cannot be compared with the other nodes")

    def test_the_status_names_the_port_of_a_node_that_is_cut_off(self):
        self.addCleanup((self.w.dir / "unplug-n4").unlink)
        self.t.cut_from_peers("n4")
        self.t.await_report(lambda report: f"{self.w.address('n4')}:7700" in report["text"], "a finding has port 7700")

    def test_a_node_that_has_missed_a_put_fails_the_backup(self):
        self.w.node("c1", "stop")
        self.t.put("shop/db")
        done = self.back_up_before_catching_up()
        self.assertEqual(done.code, UNAVAILABLE, done.err)
        self.assertRegex(done.err, "the other nodes have (version|status)")

    def test_io_errors_count_on_idle_nodes(self):
        for node in ("c1", "n4"):
            self.addCleanup(self.t.disks[node].set)
            self.t.disk_failing(node)
        for node in ("c1", "n4"):
            until(lambda node=node: self.http(node, "/readyz")[0] == 503, 20, f"{node} is not ready")
            self.assertIn("\nenfilade_ready 0\n", self.http(node, "/metrics")[1])
            self.assertRegex(self.t.report()["text"], rf"{node} .*Input/output error")
        self.assert_backup_fails("Input/output error")

    def test_a_running_node_stores_damaged_documents_again(self):
        t = self.t
        t.put("shop/db")
        note = t.newest_note("c1", "envelopes", "shop/db")
        self.assert_recovers()
        current = [max((path.read_bytes() for path in t.shared.glob("c1/*.note") if path.read_text().startswith(f"enfilade: {kind}/")), key=len)
                   for kind in ("inventory", "roster", "policy")]

        # The node repairs its store while it reads its peers' feeds again, which an earlier failed backup may have asked for.
        t.cut_from_peers("c1")
        try:
            t.frozen("c1")  # so that it does not reuse a free page between the search and the damage
            try:
                for text in (note, *current):
                    t.damage_note("c1", text, 0, bytes(100))
            finally:
                self.w.thaw([self.w.pid("c1")])
            self.assert_backup_fails("damaged document", self.back_up_while_cut_off)
        finally:
            (self.w.dir / "unplug-c1").unlink()
        self.assert_recovers()
        self.assert_saved(note)

    def test_a_starting_node_fetches_damaged_documents_again(self):
        t = self.t
        t.put("shop/db")
        note = t.newest_note("c1", "envelopes", "shop/db")
        self.w.node("c1", "stop")
        t.damage_note("c1", note, PAGE_LEN, bytes(PAGE_LEN))
        self.w.node("c1", "start")
        self.assertIn("damaged", self.w.log("c1"))
        until(lambda: note in t.store("c1").read_bytes(), 20, "c1 has the envelope again, without a backup's help")
        self.assert_recovers()

    def test_an_altered_record_is_fetched_again(self):
        t = self.t
        self.w.on("frank", "secret", "rm", "shop/gone", "--yes")
        self.addCleanup(t.put, "shop/gone")
        note = t.newest_note("c1", "records", "shop/gone")
        self.w.node("c1", "stop")
        t.damage_note("c1", note, note.index(b"shop/gone"), b"shop/gonf")
        self.assert_backup_fails("the other nodes have record", self.back_up_before_catching_up)
        self.assert_recovers()
        self.assert_saved(note)

    def test_no_zero_page_is_left_out_in_silence(self):
        copy = self.w.dir / "copy"
        edited = self.w.etc("c1") / "copy.yaml"
        edited.write_text(re.sub("(?m)^state:.*", f"state: {copy}", (self.w.etc("c1") / "node.yaml").read_text()))
        copy.mkdir(0o700)
        (copy / "store").mkdir(0o700)
        self.w.node("c1", "stop")
        content = self.t.store("c1").read_bytes()
        self.w.node("c1", "start")

        def export(data):
            """-> the rows, or None if the program reports damage"""
            (copy / "store/data.mdb").write_bytes(data)
            done = subprocess.run([world.BIN / "enfilade-node", "export-data", "--config", edited], capture_output=True, check=False)
            self.assertGreaterEqual(done.returncode, 0)
            rows, rest = set(), done.stdout
            while rest and done.returncode == 0:
                end = 9 + struct.unpack(">Q", rest[1:9])[0]
                rows.add(rest[:1] + rest[9:end])
                rest = rest[end:]
            return rows if done.returncode == 0 and b"d" not in rows else None

        whole, reported_count = export(content), 0
        self.assertGreater(len(whole), 5)
        for start in range(2 * PAGE_LEN, len(content), PAGE_LEN):
            rows = export(content[:start] + bytes(PAGE_LEN) + content[start + PAGE_LEN:])
            reported_count += rows is None
            self.assertTrue(rows in (None, whole), f"page {start // PAGE_LEN}")
        self.assertGreater(reported_count, 0)

    def test_a_failed_first_run_does_not_spoil_the_other_backup(self):
        t = self.t
        self.addCleanup(shutil.rmtree, t.shared / "n2")
        self.w.node("n2", "stop")
        content = t.store("n2").read_bytes()
        t.store_damaged("n2")
        done = t.save("n2")
        t.overwrite("n2", 0, content)
        self.w.node("n2", "start")
        self.assertNotEqual(done.code, 0)
        self.assertEqual(t.check().code, 0)
        until(lambda: t.save("n2").code == 0, 30, "the next run succeeds")

    def test_an_emptied_node_remembers_its_key_backup(self):
        self.w.node("c1", "stop")
        self.w.state("c1").rename(self.w.dir / "aside")
        self.w.node("c1", "start")
        self.assertNotIn("keys of c1", self.t.await_report(lambda report: report["state"] in ("ok", "warning"), "c1 has caught up")["text"])

    def test_a_key_backup_without_softhsms_keys_fails(self):
        """hsm.restore has the nodes whose keys are in another module."""
        config = self.w.etc("n2") / "tokend.yaml"
        text = config.read_text()
        self.addCleanup(config.write_text, text)
        config.write_text("".join(line for line in text.splitlines(True) if not line.startswith("softhsm_conf:")))
        self.assertIn("as softhsm_conf", self.w.node("n2", "backup", "--plaintext", "keyless", code=2).err)
        self.assertFalse((self.w.home("n2") / "keyless").exists())

        config.write_text(text)
        self.assertNotIn("holds none", self.w.node("n2", "backup", "--plaintext", "software").err + self.t.report()["notes"])


if __name__ == "__main__":
    unittest.main()
