#!/usr/bin/python3
# old_workloads_test: nodes serve a workload of release 0.9, and status names each older one that they have refused.
"""The reference client plays such a workload, because nodes know a workload's release only from the level of its connection."""
import json
import unittest
from unittest import mock

import founded
from enfilade_ref import client, secret, wire
from finding_names import findings_named
from story import story
from world import until


@story
class Refused(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = cls.enterClassContext(founded.Administered("refused-workloads"))
        for workload in ("web-2", "web-3"):
            w.enroll(workload)
        for draft in (w.home("c1") / "policies").glob("*.yaml"):
            draft.write_text(draft.read_text().replace("web-1", "web-*"))
        w.change("alice", "bob", "frank")
        w.on("frank", "secret", "put", "shop/db", stdin=b"db")

    def open_as(self, release, workload):
        with mock.patch.object(wire, "ALPN", b"enfilade/%d" % release):
            return secret.Reader(self.w.etc(workload) / "client.yaml", "shop/db").open()[0]

    def warnings(self):
        report = json.loads(self.w.on("alice", "network", "status", "--json").out)
        return "\n".join(row["text"] for row in findings_named(report, "workload-refused-everywhere"))

    def step_1_workloads_of_0_9_and_0_10_are_neither_refused_nor_named(self):
        self.assertEqual([self.open_as(release, "web-1") for release in (9, 10)], [b"db", b"db"])
        self.assertEqual(self.warnings(), "")

    def step_2_each_refused_workload_is_named_with_its_release(self):
        for release, workload in ((8, "web-2"), (4, "web-3")):
            with self.assertRaisesRegex(client.Denied, "version"):
                self.open_as(release, workload)
            self.assertRegex(self.warnings(), f"{workload}.* release 0.{release}, .*upgrade it")

    def step_3_the_booted_host_does_not_hide_its_initramfs(self):
        self.assertEqual(self.w.on("web-2", "secret", "get", "shop/db").out, "db")
        self.assertIn("web-2", self.warnings())

    def step_4_a_revoked_workload_is_not_named(self):
        self.w.on("c1", "revoke", "web-3")
        until(lambda: "web-3" not in self.warnings(), 10, "all nodes have the revocation")
        self.assertIn("web-2", self.warnings())


if __name__ == "__main__":
    unittest.main()
