#!/usr/bin/python3
# disk_test: what a node promises, and whom it still accepts, while its disk does not answer.
import contextlib
import os
import unittest

from cryptography.hazmat.primitives.asymmetric import ed25519

import failing
import logins
import replicas
import testnet
from enfilade_ref.refuse import Refused
from world import until


def answer_within(line, seconds):
    """Returns the name of the next message, or None."""
    with contextlib.suppress(Refused):
        return line.receive(seconds)[0]
    return None


class Disk(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("disk", 1, mirrors=False, rules=testnet.stages(testnet.stage("gate")),
                                    sealed_to=("gate:1:n1",))
        cls.addClassCleanup(w.close)
        cls.r, cls.order = replicas.Replicas(w), failing.Order(w)
        w.localnet("start")
        cls.r.await_caught_up()

    def start_alone(self, node):
        """No other node runs, so this one cannot copy what it has lost."""
        self.w.localnet("stop")
        self.w.localnet("start", node, env=failing.environment(self.w, node))
        self.addCleanup(self.order.set)

    def logged_in(self, key):
        line = self.enterContext(logins.Line(self.w, "n1"))
        line.log_in(key)
        return line

    def test_a_document_survives_a_kill_right_after_published(self):
        for number, node in enumerate(("n1", "c1")):  # only the former writes through its log
            with self.subTest(node):
                self.start_alone(node)
                notes = [self.r.envelope(number), self.r.signed(self.r.next_text(node, "status"), "status")]
                line = self.enterContext(self.r.line(node))
                self.order.set(failing.HANG)
                line.send("Publish", {"notes": [{"text": one.encode()} for one in notes]})
                until(lambda: self.order.counted[0] > 0, 10, "the node tries to write")
                if answer_within(line, 0.5) is None:  # after an earlier answer, the node is killed while its disk hangs
                    self.order.set()
                    self.assertEqual([one["code"] for one in line.receive()[1]["outcomes"]], [0, 0])
                self.w.localnet("kill", node)
                self.w.localnet("start", node)
                self.assertEqual([self.r.has(node, one) for one in notes], [True, True])

    def test_keys_that_an_owner_invites_leave_room_in_the_queue_for_the_status_role(self):
        self.start_alone("n1")
        guests = [ed25519.Ed25519PrivateKey.generate() for _ in range(10)]
        item = {"topic": "change/crowd", "body": b"body", "readers": [{"hash": logins.public(one)} for one in guests]}
        self.assertEqual(self.logged_in(self.r.key).get("ItemPut", {"item": item}, "Posted")["code"], 0)
        lines = [self.logged_in(one) for one in guests for _ in range(4)]
        status = self.logged_in(logins.key_of(self.w, "status"))
        self.order.set(failing.HANG)
        for line in lines:
            line.send("ItemPut", {"item": {"topic": "change/crowd/more", "body": os.urandom(16)}})
        until(lambda: "Busy" in [answer_within(line, 0.01) for line in lines], 10, "the guests have filled the queue")
        status.send("ItemPut", {"item": {"topic": "change/crowd/result", "body": b"body"}})
        self.assertIsNone(answer_within(status, 0.5))
        self.order.set()
        self.assertEqual(status.receive()[0], "Posted")


if __name__ == "__main__":
    unittest.main(verbosity=2)
