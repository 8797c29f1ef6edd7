#!/usr/bin/python3
# releases_test: the workloads of every release pass the enforced TPM check.
import unittest
from unittest import mock

import releases
import tpm_checks
import world


class EarlierReleases(unittest.TestCase):
    """Release 0.1 creates the network, because every later release reads its files."""

    @classmethod
    def setUpClass(cls):
        cls.programs = {release: releases.programs(release) for release in releases.COMMITS}

    def open_with_each_release(self, w):
        value = w.enfilade("open", "unlock-db").out
        self.assertNotEqual(value, "")
        for release, programs in self.programs.items():
            with self.subTest(release), tpm_checks.passing(w, "db-policy", 4, world.HSM):
                with mock.patch.object(world, "BIN", programs):
                    done, _ = w.walk()
                    self.assertEqual((done.code, done.out), (0, value), done.err)

    def test_at_the_oldest_and_the_newest_level(self):
        with mock.patch.object(world, "BIN", self.programs["0.1"]):
            w = self.enterContext(world.World("old-workloads", start=False))
        w.env |= {"PATH": f"{world.BIN}:{w.env['PATH']}", "ENFILADE_BIN": str(world.BIN)}
        tpm_checks.enforce(w)
        w.localnet("start")
        self.open_with_each_release(w)

        w.run("document", "status", "--network", w.net, "--level", world.LEVEL)
        world.until(lambda: {row["network_level"] for row in w.status().values()} == {world.LEVEL}, 20, "all nodes have the level")
        self.open_with_each_release(w)


if __name__ == "__main__":
    unittest.main()
