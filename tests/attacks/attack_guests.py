#!/usr/bin/python3
# attack_guests: peers without a credential try to take a node's places, memory, queues and table of requests to join.
import contextlib
import json
import os
import time
import unittest
from unittest import mock

from cryptography import x509
from cryptography.hazmat.primitives import serialization

import builds
import founded
import logins
import world
from enfilade_ref import wire
from finding_names import findings_named
from pods import FLOOD_ADDRESSES, NODES, Pods

PLACES = 64  # the default of limits.connections_per_address
GUESTS_MB, DEVICES_MB = 16, 64
LARGEST_ITEM = 65536
MAJORITY = NODES[:3]
LOCAL = "127.0.0.1"  # from which the fixture's hosts connect


class Strangers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = cls.enterClassContext(founded.Administered("attack-guests", tpm=False))
        cls.pods = Pods(w)
        cls.gate = cls.pods.begin()[0]
        cls.device = (x509.load_pem_x509_certificate((w.etc("web-1") / "device.pem").read_bytes()),
                      serialization.load_pem_private_key((w.etc("web-1") / "device.key").read_bytes(), None))

    def device_line(self, node, source):
        return logins.Line(self.w, node, source, self.device)

    # ---- each attack returns what it has gained

    def displace_device(self):
        """Returns whether an idle workload has lost its connection to the guests at its address."""
        source = f"{self.w.subnet}.201"
        with contextlib.ExitStack() as stack:
            device = stack.enter_context(self.device_line(self.gate, source))
            device.get("GetDocuments", {}, "Documents")
            time.sleep(1.1)  # it would then give way to another workload
            answers = [stack.enter_context(self.pods.line(self.gate, source)).ask("GetDocuments")[0] for _ in range(PLACES + 1)]
            try:
                device.get("GetDocuments", {}, "Documents")
            except wire.Closed:
                return True
            self.assertEqual(set(answers), {"Documents"})
            return False

    def hold_megabytes(self, count, connect=None):
        """Returns how many Begins of 1 MB the node keeps. A Begin of the usual size must get through beside them."""
        with contextlib.ExitStack() as stack:
            answers = self.pods.send_large_begins(count, stack, connect)
            stack.enter_context((connect or self.pods.line)(self.gate, self.pods.address)).get("Begin", self.pods.begin()[1], "Challenge")
            return answers.count("Challenge")

    def have_publish_decoded(self):
        """The message is malformed, so a node that decodes it closes the connection."""
        with self.pods.joiner(self.gate, self.pods.address) as line:
            try:
                line.send_raw(wire.frame_raw(wire.types()["Publish"][0], b"\xff" * 4000000))
                name, fields = line.receive()
            except wire.Closed:
                return True
            self.assertEqual((name, logins.error_name(fields["code"])), ("Deny", "refused"))
            line.get("ItemsGet", {"prefix": "request/00"}, "Items")
            return False

    def fill_owners_queue(self):
        """Returns whether Begins without evidence have used up what a slow node admits for the owner of their secret."""
        self.pods.get("shop")  # the node measures its HSM
        with contextlib.ExitStack() as stack:
            lines = [stack.enter_context(self.pods.line(self.gate)) for _ in range(40)]
            for line in lines:
                line.send("Begin", self.pods.begin()[1])
            return {line.receive()[0] for line in lines} != {"Challenge"}

    def is_stored(self, node, fingerprint):
        with self.pods.joiner(node, self.pods.address) as line:
            return bool(line.get("ItemsGet", {"prefix": f"request/{fingerprint}"}, "Items")["items"])

    def evict(self, node, first):
        """Takes a tenth of the items of every address."""
        self.pods.fill_join_table(node, LARGEST_ITEM, first, 2)

    # ---- the product

    def test_1_guests_displace_only_guests(self):
        self.assertFalse(self.displace_device())

    def test_2_visits_without_evidence_count_against_the_memory(self):
        for most, connect in ((GUESTS_MB, None), (DEVICES_MB, self.device_line)):
            for round_ in ("first", "after the first ones have left"):
                with self.subTest(most=most, round=round_):
                    self.assertIn(self.hold_megabytes(most + 8, connect), range(most - 4, most + most // 10 + 1))

    def test_3_a_joiners_publish_is_refused_unread(self):
        self.assertFalse(self.have_publish_decoded())

    def test_4_a_request_to_join_makes_nobody_read_the_table(self):
        """The digest is computed from the whole table, and the signer reads all items when it changes."""
        with logins.Line(self.w, "c1") as line, self.pods.joiner("c1", self.pods.address) as joiner:
            line.log_in(serialization.load_pem_private_key((self.w.etc("c1") / "keys/status.pem").read_bytes(), None))

            def keeps_digest():
                digest = line.get("ViewGet", {}, "View")["items_digest"]
                self.assertEqual(self.pods.post_requests(joiner, 1), ["ok"])
                return line.get("ViewGet", {}, "View")["items_digest"] == digest
            self.assertTrue(any(keeps_digest() for _ in range(3)))  # the signer may still mark an earlier change

    def test_5_a_full_table_is_reported_and_stops_no_enrolment(self):
        w = self.w
        type(self).named = w.enroll("web-2", tpm=False)["fingerprint"]
        w.plan("c1")
        unnamed = json.loads(w.on("web-3", "enroll", w.invitation, "--name", "web-3", "--dir", w.etc("web-3"), "--wait", "0", "--json").out)
        w.enroll("web-5", tpm=False)
        w.plan("c1", "--out", "carried")
        w.on("c1", "change", "send", "carried")
        carried, fingerprint = w.planned, w.described["workloads"][-1]["fingerprint"]
        self.assertEqual(self.findings(), [])

        for node in MAJORITY:  # the two requests are the oldest items of an address that is as full as the others
            with self.pods.joiner(node, LOCAL) as line:
                self.pods.post_requests(line, 128, LARGEST_ITEM)
            self.pods.fill_join_table(node, LARGEST_ITEM, count=FLOOD_ADDRESSES - 1)
            self.evict(node, 60)
        with self.subTest("reported"):
            self.assertEqual(len(self.findings()), len(MAJORITY))
            self.assertIn("requests to join is filling up", w.log("c1"))
        with self.subTest("evicted"):
            self.assertEqual([self.is_stored("c1", self.named), self.is_stored("c1", unnamed["fingerprint"])], [True, False])
            self.assertIn(fingerprint, w.on("alice", "change", "show", carried).out, "it is computed from the keys that web-5 has posted")
        w.describe("workloads", "web-5")

        with self.pods.joiner("c1", self.pods.address) as line:
            self.assertEqual(self.pods.post_requests(line, 2, LARGEST_ITEM), ["ok", "ok"])
        w.enroll("web-4", tpm=False)
        self.assertIn("web-4", w.plan("c1", "--dry-run").out)

    def findings(self):
        report = json.loads(self.w.on("alice", "network", "status", "--json", code=None).out)
        return findings_named(report, "join-limit-near")

    def test_6_guests_without_evidence_stay_out_of_the_owners_queue(self):
        self.pods.slow_down_hsms(35)
        self.assertFalse(self.fill_owners_queue())

    # ---- the mutants. They need the table of test 5 and the slow HSMs of test 6.

    def run_mutant(self, node, name):
        programs = builds.folder()
        self.w.kill(node)
        env = {"PATH": f"{programs}:{os.environ['PATH']}", "ENFILADE_BIN": str(programs), "ENFILADE_MUTANT": name}
        with mock.patch.dict(self.w.env, env), mock.patch.object(founded, "BIN", programs), mock.patch.object(world, "BIN", programs):
            self.w.node(node, "start")

    def test_7_each_attack_succeeds_without_its_rule(self):
        if not os.environ.get("ENFILADE_BUILDS") or not hasattr(self, "named"):
            self.skipTest("needs the mutants that tests/run builds, and the other cases")

        self.run_mutant(self.gate, "GUEST_PLACES,VISIT_MEMORY,RIGHTS_FIRST")
        world.until(self.is_challenging, 60, "the node serves again")
        self.assertTrue(self.displace_device())
        self.assertEqual(self.hold_megabytes(GUESTS_MB + 8), GUESTS_MB + 8)
        self.assertTrue(self.have_publish_decoded())

        self.run_mutant(self.gate, "GUEST_QUEUE")
        world.until(self.fill_owners_queue_when_serving, 120, "guests fill the owner's queue")

        self.run_mutant("c1", "NAMED_REQUEST")
        self.evict("c1", 70)
        self.assertFalse(self.is_stored("c1", self.named))

    def is_challenging(self):
        with self.pods.line(self.gate) as line:
            return line.ask("Begin", self.pods.begin()[1])[0] == "Challenge"

    def fill_owners_queue_when_serving(self):
        return self.is_challenging() and self.fill_owners_queue()


if __name__ == "__main__":
    unittest.main(verbosity=2)
