#!/usr/bin/python3
# guard_upgrade_test: today's commands check and apply a change of release 0.3, on nodes of that release.
import json
import time
import unittest
from unittest import mock

import founded
import releases
import world
from changes import Case, add_narrow_policy
from story import story
from world import until


def with_release_0_3():
    return mock.patch.object(founded, "BIN", releases.programs("0.3"))


@story
class Upgrade(Case):
    @classmethod
    def setUpClass(cls):
        with with_release_0_3(), mock.patch.object(world, "BIN", founded.BIN):
            cls.w = w = founded.Founded("guard-upgrade", tpm=False)
            cls.addClassCleanup(w.close)
            add_narrow_policy(w)
            w.change("grace", "frank")
        w.kill("c1", ["signer"])
        w.describe("nodes", "n1")

    def put(self, name, policy):
        with with_release_0_3():
            self.w.on("frank", "secret", "put", name, "--policy", policy, stdin=b"open sesame")

    def signed_change_of_0_3(self):
        stored = int(time.time())
        until(lambda: int(time.time()) > stored, 5, "the next second begins")
        with with_release_0_3():
            change = self.planned("--allow-outage", who="dave")
        self.w.on("dave", "change", "sign", change["id"], "--wait", "0", code=None)
        self.assertEqual(self.states()[change["id"]], "ready")
        return change["id"]

    def step_1_older_versions_are_found_on_older_nodes(self):
        self.put("shop/db", "narrow")
        self.put("shop/db", "frank")
        self.assertRegex("\n".join(self.planned("--dry-run", who="dave")["secrets"]), r"Secret shop/db of frank closes: .* \(version 1\)")

    def step_2_a_change_without_a_list_closes_only_what_was_stored_before_it(self):
        w = self.w
        change = self.signed_change_of_0_3()
        self.put("shop/late", "narrow")
        self.assertIn("does not list: 1, such as version 1 of secret shop/late", w.on("c1", "change", "apply", "--wait", "1s", code=4).err)
        w.on("dave", "change", "cancel", change)
        self.assertEqual(json.loads(w.on("c1", "change", "apply", self.signed_change_of_0_3(), "--json").out)["state"], "applied")

    def step_3_the_holder_of_a_status_key_can_accept_the_loss(self):
        w = self.w
        w.describe("nodes", "n2")
        change = self.signed_change_of_0_3()
        with with_release_0_3():
            w.on("frank", "secret", "put", "shop/latest", "--policy", "frank", stdin=b"open sesame")
        self.assertIn("shop/latest", w.on("c1", "change", "apply", change, "--wait", "1s", code=4).err)
        w.on("c1", "change", "apply", change, "--allow-outage")
        self.assertEqual(self.states()[change], "applied")


if __name__ == "__main__":
    unittest.main()
