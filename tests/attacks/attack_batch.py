#!/usr/bin/python3
# attack_batch: chains that list envelopes which must not share a walk, at real nodes.
"""The reference client writes the chains. With the mutants' programs, each attack is repeated without the defence that stops it."""
import contextlib
import json
import os
import unittest

import builds
import secret_sets
from enfilade_ref import chain as chains
from enfilade_ref import proto
from enfilade_ref.client import Client, Denied, now_ms

ROUTE = (("n1", 1, 1), ("n3", 2, 1))


class Batch(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        sets = cls.sets = secret_sets.SecretSets("attack-batch", tpm=True)
        cls.w = sets.w
        cls.addClassCleanup(cls.w.close)
        cls.first, cls.second, cls.removed, cls.withdrawn = sets.store("shop/first", "shop/second", "shop/removed", "shop/withdrawn")
        cls.newer, = sets.store("shop/first", version=2)
        sets.store("shop/withdrawn", version=2)
        sets.publish(sets.record("shop/removed", removed_below=2), sets.record("shop/withdrawn", withdrawn_below=2))
        cls.owner, cls.policy, cls.operation, cls.unbound = (sets.store(f"shop/{kind}", **how)[0] for kind, how in (
            ("owner", {"owner": "other"}), ("policy", {"policy": "second"}), ("operation", {"operation": "restore"}),
            ("unbound", {"is_bound": False})))
        cls.client = Client(cls.w.config())
        cls.client.fetch("unlock")

    def session(self, first, *others, **more):
        policy = self.sets.policies[first["policy"]]
        s = self.client.session("unlock", chain=chains.make(policy, first, now_ms() // 1000 * 1000 + 600000, others=others), **more)
        s.envelope, s.others, s.policy = first, list(others), policy
        s.attest = lambda bind: {}  # the policies ask only for the device
        return s

    def opened(self, *envelopes):
        s = self.session(*envelopes)
        for place in ROUTE:
            s.visit(*place)
        return [value.decode() for value in s.open_all()]

    def entries(self, node):
        """The types of the entries in the node's log."""
        with self.sets.replicas.line(node) as line:
            return [proto.entry_read(one["entry"])["type"] for one in line.get("EntriesGet", {"count": 4096}, "Entries")["entries"]]

    def assert_denied(self, code, secret, call, *arguments):
        with self.assertRaises(Denied) as caught:
            call(*arguments)
        self.assertEqual((caught.exception.code, caught.exception.secret), (code, secret))

    def test_an_honest_list_opens(self):
        self.assertEqual(self.opened(self.first, self.second), ["shop/first 1", "shop/second 1"])

    def test_an_envelope_that_does_not_belong_is_named(self):
        grants = self.entries("n1").count(2)
        for what, code, envelope in (("owner", "chain", self.owner), ("policy", "policy", self.policy), ("operation", "chain", self.operation),
                                     ("unbound", "chain", self.unbound), ("removed", "revoked", self.removed),
                                     ("withdrawn", "revoked", self.withdrawn), ("repeated", "chain", self.first),
                                     ("another version", "chain", self.newer)):
            with self.subTest(what):
                self.assert_denied(code, 3, self.opened, self.first, self.second, envelope)
        self.assert_denied("revoked", 1, self.opened, self.removed, self.first)
        self.assertEqual(self.entries("n1").count(2), grants)

    def test_a_list_has_at_most_32_envelopes(self):
        s = self.session(self.first, *[self.second] * 31)
        s.chain.text = s.chain.text.replace(b"other_envelopes: [", b"other_envelopes: [" + self.second.hash.hex().encode() + b", ")
        with s.connect("n1") as connection, self.assertRaises(Denied) as caught:
            s.ask_begin(connection, s.begin(*ROUTE[0]))
        self.assertIn(caught.exception.code, ("format", "too-long"))

    def test_the_list_cannot_grow_between_stages(self):
        short = self.session(self.first)
        short.visit(*ROUTE[0])
        long = self.session(self.first, self.second, session_key=short.key, client_nonce=short.client_nonce)
        long.visits = short.visits
        self.assert_denied("link", 0, long.visit, *ROUTE[1])

    def test_a_list_takes_a_unit_for_each_secret_or_none(self):
        some = self.sets.store(*(f"shop/three-{number}" for number in range(4)), policy="three")
        self.assert_denied("quota", 4, self.opened, *some)
        self.assertEqual(len(self.opened(*some[:3])), 3)
        self.assert_denied("quota", 0, self.opened, some[3])

    def test_a_lost_answer_is_logged_again_for_each_secret_and_costs_no_quota(self):
        s = self.session(*self.sets.store("shop/once-0", "shop/once-1", policy="once"))
        s.visit(*ROUTE[0])
        answers = [s.visit(*ROUTE[1]).answer for _ in range(2)]
        self.assertEqual((answers[0], [kind for kind in self.entries("n3") if kind in (2, 3)][-4:]), (answers[1], [2, 2, 3, 3]))

    def test_a_standing_approval_cannot_cover_a_list(self):
        self.assert_denied("chain", 0, self.opened, *self.sets.store("shop/standing-0", "shop/standing-1", policy="standing"))

    def test_a_list_cannot_verify_a_rebuilt_share(self):
        s = self.session(self.first, self.second)
        for place in ROUTE:
            s.visit(*place)
        with s.connect("n1") as connection:
            self.assert_denied("chain", 0, s.ask_begin, connection, s.report(1, self.first["stages"][0]["members"][0]["commitment"])[0])

    @contextlib.contextmanager
    def mutated(self, mutant, *nodes):
        if not os.environ.get("ENFILADE_BUILDS"):
            self.skipTest("needs the mutants that tests/run builds")
        self.w.localnet("kill", *nodes)
        try:
            with builds.running(self.w, mutant, *nodes):
                self.sets.replicas.await_caught_up(*nodes)
                yield
        finally:
            self.w.localnet("start", *nodes)
            self.sets.replicas.await_caught_up(*nodes)

    def test_a_member_cannot_hide_a_release_by_omitting_its_entry(self):
        hidden, = self.sets.store("shop/hidden")
        with self.mutated("LIE_ENTRIES", "n3"):
            self.opened(self.first, hidden)
            rows = json.loads(self.w.enfilade("audit", "report", "--json", "--secret", "shop/hidden").out)
        walks = [(row["outcome"], [entry["node"] for entry in row["entries"]]) for row in rows if row["outcome"] != "changed"]
        self.assertEqual(walks, [("granted", ["n1"])])
        self.assertGreater(rows[0]["ended_ms"], rows[0]["entries"][0]["time_ms"], "it ends with the grant of n3 for the other secret")

    def test_without_the_defences(self):
        for mutant, opens, stays_closed in (("BATCH_EACH", (self.removed, self.withdrawn), (self.owner, self.policy, self.operation)),
                                            ("BATCH_RULES", (self.first, self.newer), (self.owner, self.unbound))):
            with self.subTest(mutant), self.mutated(mutant, "n1", "n3"):
                for envelope in opens:
                    self.assertEqual(len(self.opened(self.first, envelope)), 2)
                for envelope in stays_closed:  # tokend's own defence
                    self.assert_denied("token", 0, self.opened, self.first, envelope)


if __name__ == "__main__":
    unittest.main()
