#!/usr/bin/python3
# attack_old_lift: the holder of a status key tries to drop a revocation with what the root role signed before it.
import itertools
import unittest

from founded import Administered
from status_keys import ROOT_ROLE, StatusKeys, version_of
from world import until

numbers = itertools.count(1)


class OldLift(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Administered("old-lift", tpm=False)
        cls.addClassCleanup(cls.w.close)
        cls.w.kill("c1", ["signer"])
        cls.keys = StatusKeys(cls.w)

    def setUp(self):
        """Two new status keys begin with a lift by the root role. The standby then revokes web-1."""
        keys, number = self.keys, next(numbers)
        self.hostile, self.standby = f"hostile-{number}", f"standby-{number}"
        keys.offer_all(keys.root(self.hostile, self.standby))
        self.lift = keys.status(self.hostile, *ROOT_ROLE, version=1000 * number)
        keys.offer_all(self.lift)
        keys.offer_all(keys.status(self.standby, revoked=["web-1"]))

    def assert_still_revoked(self, *offered):
        for signed in offered:
            self.keys.offer("n1", signed)
        self.assertEqual(self.keys.revoked("n1"), ["web-1"])

    def assert_honest_status_follows(self, signer, **how):
        self.keys.offer_all(self.keys.status(signer, revoked=["web-1"], **how))

    def test_after_the_standby_is_removed(self):
        keys = self.keys
        keys.offer_all(keys.root(self.hostile))
        self.assert_still_revoked(keys.status(self.hostile), keys.status(self.hostile, version=1))
        self.assert_honest_status_follows(self.hostile)

    def test_the_lift_arrives_again(self):
        self.keys.offer_all(self.keys.root(self.hostile))
        self.assert_still_revoked(self.lift, self.keys.status(self.hostile))

    def test_after_a_restart(self):
        keys = self.keys
        keys.offer_all(keys.root(self.hostile))
        keys.restart("n1")
        self.assert_still_revoked(keys.status(self.hostile))
        self.assert_honest_status_follows(self.hostile)

    def test_a_new_key_starts_the_numbering_again(self):
        keys, successor = self.keys, f"{self.hostile}-successor"
        old_root_version = version_of(keys.held("n1", "root"))
        keys.offer_all(keys.root(successor))
        lift = keys.sign(self.lift, successor, *ROOT_ROLE)  # the root role's signatures are those of before
        self.assert_still_revoked(lift)
        self.assertEqual(keys.offer("n1", keys.status(successor, version=1, revoked=["web-1"], root_version=old_root_version)), "stale")

        # The others are asked last. Without the defence, gossip could bring them the lift before they are offered this status.
        honest = keys.status(successor, version=1, revoked=["web-1"])
        keys.offer_all(honest, nodes=["n1"])
        self.assert_still_revoked(lift, keys.status(successor, version=version_of(lift) + 1))
        keys.offer_all(honest)

    def test_through_an_expired_status(self):
        """A node whose status has expired accepts a newer one that has expired too."""
        keys = self.keys
        self.assert_honest_status_follows(self.hostile, lifetime_s=4)
        expired = keys.status(self.hostile, revoked=["web-1"], lifetime_s=-10)
        until(lambda: keys.offer("n1", expired) and keys.held("n1") == expired, 20, "n1 accepts an expired status")
        self.assert_still_revoked(keys.status(self.hostile, lifetime_s=-10))


if __name__ == "__main__":
    unittest.main()
