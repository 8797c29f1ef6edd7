#!/usr/bin/python3
# restart_test: what a node does until it has caught up, with an intact, a restored or an empty store.
import shutil
import unittest

import logins
import many_devices
import replicas
import testnet
import wording
from replicas import revoking
from world import until

HSM = ("n1", "n2", "n3")


class Restart(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("restart", mirrors=False, devices=("web-1", "a", "b", "c", "d", "e"),
                                    sealed_to=("gate:1:n1", "final:1:n2"))
        cls.addClassCleanup(w.close)
        cls.r = replicas.Replicas(w)
        cls.operator = cls.r.operator_config("c1")

    def setUp(self):
        self.w.localnet("start")
        self.r.await_caught_up()

    def answer_to_workload(self, node):
        device = self.w.net / "devices/web-1"
        with logins.Line(self.w, node, certificate=replicas.load_pair(device / "device.pem", device / "device.key")) as line:
            return line.ask("GetDocuments", {"wants": [{"type": "status"}]})[0]

    def revoke_at(self, node, device):
        note = self.r.signed(revoking(self.r.next_text(node, "status"), device), "status")
        self.r.publish(node, note)
        return note

    def sign_status_on_c1(self, *options, code=0):
        return self.w.run("document", "status", "--config", self.operator, *self.w.key_options("status"),
                          "--out", self.w.served / "status.note", *options, code=code)

    def test_an_intact_node_serves_in_a_minority_but_is_still_catching_up(self):
        self.assertEqual(self.w.enfilade("open", "unlock").out, testnet.SECRET)
        self.w.localnet("stop")
        self.w.localnet("start", "n1", "n2")
        self.assertEqual(self.w.enfilade("open", "unlock").out, testnet.SECRET)
        self.assertTrue(self.r.view("n1")["is_catching_up"], "two of four nodes are no majority")
        self.w.localnet("start", "n3")
        self.r.await_caught_up(*HSM)

    def test_an_intact_server_that_reaches_nobody_waits(self):
        self.w.localnet("stop")
        self.w.localnet("start", "c1")
        self.assertNotEqual(self.answer_to_workload("c1"), "Documents")
        self.w.localnet("start", "n1")
        until(lambda: self.answer_to_workload("c1") == "Documents", 2, "c1 serves when it has compared with one node")

    def test_a_restored_server_serves_only_after_it_has_caught_up(self):
        self.w.localnet("stop", "c1")
        restore = self.r.back_up("c1")
        self.w.localnet("start", "c1")
        missed = [self.revoke_at("c1", "a"), self.r.envelope(1)]
        self.r.publish("c1", missed[1])
        self.r.await_everywhere(*missed)
        self.w.localnet("stop")
        restore()

        self.w.localnet("start", "c1", "n1")
        self.r.await_everywhere(*missed, nodes=["c1"])
        self.assertTrue(self.r.view("c1")["is_catching_up"])
        self.assertNotEqual(self.answer_to_workload("c1"), "Documents", "n1 alone may have missed something too")
        self.assertIn("catching up with a restored store", self.w.log("c1"))
        self.w.localnet("start", "n2")
        self.r.await_caught_up("c1")
        self.assertEqual(self.answer_to_workload("c1"), "Documents")

    def test_the_others_notice_that_a_feed_was_rolled_back(self):
        """The restored server uses the row numbers of the lost envelopes again."""
        self.w.localnet("stop", "c1")
        restore = self.r.back_up("c1")
        self.w.localnet("start", "c1")
        lost, new = [self.r.envelope(number) for number in (10, 11)], [self.r.envelope(number) for number in (12, 13)]
        self.r.publish("c1", *lost)
        self.r.await_everywhere(*lost)
        self.w.localnet("stop", *HSM)
        self.w.localnet("stop", "c1")
        restore()
        self.w.localnet("start", "c1")
        self.r.publish("c1", *new)
        self.w.localnet("start", *HSM)
        self.r.await_everywhere(*lost, *new)

    def test_a_server_that_has_lost_its_disk_loses_nothing(self):
        self.r.publish("c1", self.r.envelope(20))
        self.r.await_everywhere(self.r.envelope(20))
        until(lambda: self.r.secrets("c1") == self.r.secrets("n1"), 2, "the envelope is on disk")
        self.w.localnet("kill", "c1")
        shutil.rmtree(self.w.state("c1"))
        kept = self.w.dir / "lost-files"
        shutil.move(self.w.served, kept)
        self.w.served.mkdir()
        for name in ("root.note", "roster.note"):
            shutil.copy(kept / name, self.w.served)
        self.w.localnet("start", "c1")
        self.assertEqual(self.r.secrets("c1"), self.r.secrets("n1"))
        self.assertEqual(self.r.view("c1")["documents"], self.r.view("n1")["documents"])
        shutil.rmtree(self.w.net / "client/state", ignore_errors=True)
        self.assertEqual(self.w.enfilade("open", "unlock").out, testnet.SECRET)

    def test_a_refused_status_does_not_block_the_next(self):
        """c1 has a revocation that the others lack, and their status has a higher version."""
        self.w.localnet("stop", *HSM)
        base = self.r.next_text("c1", "status")
        self.revoke_at("c1", "b")
        self.w.localnet("stop", "c1")
        self.w.localnet("start", *HSM)
        theirs = self.r.signed(many_devices.next_version_text(base + "\n"), "status")
        self.r.publish("n1", theirs)
        self.r.await_everywhere(theirs, nodes=HSM)
        self.w.localnet("start", "c1")
        self.r.await_caught_up("c1")
        until(lambda: f"{wording.DROPS_REVOCATION} workload b" in str(self.w.status()["c1"]), 2, "c1 reports the conflict")
        self.r.publish("n1", self.r.envelope(30))
        self.r.await_everywhere(self.r.envelope(30))

        merged = self.revoke_at("n2", "b")
        self.r.await_everywhere(merged)
        self.assertNotIn(wording.DROPS_REVOCATION, str(self.w.status()["c1"]))

    def test_a_host_signs_no_status_that_its_node_would_ignore(self):
        file = self.w.served / "status.note"
        before, newer = file.read_text(), self.revoke_at("n1", "c")
        self.r.await_everywhere(newer)
        self.assertIn("c1 has a newer status", self.sign_status_on_c1("--halt-network", code=2).err)
        self.assertEqual(file.read_text(), before)

        file.write_text(newer)
        self.sign_status_on_c1()
        self.r.await_everywhere(file.read_text())


if __name__ == "__main__":
    unittest.main()
