#!/usr/bin/python3
# places_test: a node holds 256 requests for approval, and a request that has ended frees its place at once.
import unittest

import many_devices
from approval_fixture import Fixture, guarded_rules
from attack_cases import Session, word
from world import until


class Places(unittest.TestCase):
    def setUp(self):
        self.fx = fx = Fixture(7200, "bare", ["single"])
        self.addCleanup(fx.w.close)
        for name in ("alice", "bob", "carol"):
            fx.add_approver(name)
        fx.start_network(guarded_rules(fx), {}, {"single": ("bare", ["vault:1:n1"])})
        self.devices = many_devices.enrol(fx.w, 32, walking=32)  # each may have eight requests
        fx.w.spread()

    def ask(self, device="web-1", source=2):
        """Returns a session that stays connected, with the node's `answer`."""
        session = Session(self.fx, device=device, source=source)
        self.assertEqual(session.visit("n1", wait_ms=900000), "Pending")
        session.line = self.enterContext(session.connect("n1"))
        session.line.send("Await", {"sid": session.sid, "stage": 1})
        session.answer = word("n1", *session.line.receive())
        return session

    def test_a_refused_or_cancelled_request_frees_its_place_at_a_full_node(self):
        waiting = [self.ask(device, 10 + number) for number, device in enumerate(self.devices) for _ in range(8)]
        self.assertEqual({session.answer for session in waiting}, {"Pending"})
        self.assertEqual(self.ask().answer, "full")

        with self.subTest("refused"):
            refused = waiting[100]
            refused.post({"bob": refused.yes("bob", "refusal", comment="'wrong commit'")}, ["n1"])
            self.assertEqual([self.ask().answer for _ in range(2)], ["Pending", "full"])

        with self.subTest("cancelled"):
            waiting[200].line.close()
            until(lambda: self.ask().answer == "Pending", 5, "the node has a free place")
            self.assertEqual(self.ask().answer, "full")


if __name__ == "__main__":
    unittest.main()
