#!/usr/bin/python3
# old_workloads_test: status names each workload of release 0.8 or earlier, both before the nodes are upgraded and after they have refused it.
"""The reference client plays such a workload, because nodes know a workload's release only from the level of its connection."""
import json
import unittest
from unittest import mock

import yaml

import founded
import releases
import world
from enfilade_ref import client, secret, wire
from finding_names import findings_named
from story import story

CAVEAT = "can miss an initramfs"
CURE = "Upgrade each, restart its running programs, and rebuild any initramfs or image that has its own copy"
WHY = "could take an older value for the current one"


def network(name):
    """Its workloads web-1 to web-3 may open shop/db under the first policy, and shop/disk under the policy `boot`."""
    w = founded.Administered(name)
    for workload in ("web-2", "web-3"):
        w.enroll(workload)
    for draft in (w.home("c1") / "policies").glob("*.yaml"):
        draft.write_text(draft.read_text().replace("web-1", "web-*"))
    boot = w.on("frank", "policy", "new", "--defaults", "--workloads", "web-*", "--evidence", "none", "--name", "boot").out
    (w.home("c1") / "policies/boot.yaml").write_text(yaml.safe_dump(yaml.safe_load(boot), sort_keys=False, width=1000))
    w.change("alice", "bob", "frank")
    w.on("frank", "secret", "put", "shop/db", "--policy", "frank", stdin=b"db")
    w.on("frank", "secret", "put", "shop/disk", "--policy", "boot", stdin=b"disk")
    return w


class Checks(unittest.TestCase):
    def open_as(self, release, workload, name):
        with mock.patch.object(wire, "ALPN", b"enfilade/%d" % release):
            return secret.Reader(self.w.etc(workload) / "client.yaml", name).open()[0]

    def status(self, *options, who="alice"):
        return self.w.on(who, "network", "status", *options).out

    def warnings(self, who="alice"):
        return [row["text"] for row in findings_named(json.loads(self.status("--json", who=who)), "workload-release-old")]

    def assert_nobody_is_listed(self):
        self.assertEqual(self.warnings(), [])
        self.assertNotIn(CAVEAT, self.status())
        self.assertRegex(self.status("--full"), f"release 0.8 or earlier: none .*{CAVEAT}")


@story
class Refused(Checks):
    @classmethod
    def setUpClass(cls):
        cls.w = network("refused-workloads")
        cls.addClassCleanup(cls.w.close)

    def step_1_a_workload_of_0_9_is_neither_refused_nor_listed(self):
        self.assertEqual(self.open_as(9, "web-1", "shop/db"), b"db")
        self.assert_nobody_is_listed()

    def step_2_each_refused_workload_is_named_with_the_cure(self):
        for release, workload in ((8, "web-2"), (4, "web-3")):
            with self.assertRaisesRegex(client.Denied, "version"):
                self.open_as(release, workload, "shop/db")
        [text] = self.warnings()
        self.assertRegex(text, f"have refused .*{WHY}: (web-2, web-3|web-3, web-2). {CURE}")
        self.assertIn(text, self.status())

    def step_3_the_booted_host_does_not_hide_its_initramfs(self):
        self.assertEqual(self.w.on("web-2", "secret", "get", "shop/db").out, "db")
        self.assertIn("web-2", self.warnings()[0])

    def step_4_a_revoked_workload_is_not_named(self):
        self.w.on("c1", "revoke", "web-3")
        [text] = self.warnings()
        self.assertIn(": web-2. ", text)

    def step_5_a_key_that_may_not_ask_is_not_told_that_there_are_none(self):
        self.assertRegex(self.status("--full", who="n1"), "release 0.8 or earlier: unknown .*only to owners, auditors")


@story
class BeforeTheUpgrade(Checks):
    @classmethod
    def setUpClass(cls):
        old = releases.programs("0.10")
        with mock.patch.object(founded, "BIN", old), mock.patch.object(world, "BIN", old):
            cls.w = network("listed-workloads")
        cls.addClassCleanup(cls.w.close)

    def step_1_a_workload_of_0_9_is_not_listed(self):
        self.assertEqual(self.open_as(9, "web-1", "shop/db"), b"db")
        self.assert_nobody_is_listed()

    def step_2_each_older_one_is_named_with_the_cure(self):
        self.assertEqual([self.open_as(8, "web-2", "shop/disk"), self.open_as(7, "web-3", "shop/db")], [b"disk", b"db"])
        [text] = self.warnings()
        for words in ("web-2 (release 0.8, policy boot)", "web-3 (release 0.7, policy frank)", WHY, CURE, CAVEAT):
            self.assertIn(words, text)
        self.assertNotIn("web-1", text)
        self.assertIn(text, self.status())
        self.assertEqual(self.warnings("frank"), [text])

    def step_3_an_opening_under_another_policy_does_not_hide_it(self):
        self.assertEqual(self.w.on("web-2", "secret", "get", "shop/db").out, "db")
        self.assertIn("web-2 (release 0.8, policy boot)", self.warnings()[0])

    def step_4_the_cure_ends_the_warning(self):
        self.assertEqual(self.w.on("web-2", "secret", "get", "shop/disk").out, "disk")
        self.assertNotIn("web-2", self.warnings()[0])

    def step_5_a_revoked_workload_is_not_listed(self):
        self.w.on("c1", "revoke", "web-3")
        self.assert_nobody_is_listed()

    def step_6_nor_is_one_that_the_policy_has_ceased_to_admit(self):
        self.open_as(8, "web-2", "shop/disk")
        self.assertIn("web-2", self.warnings()[0])
        draft = self.w.home("c1") / "policies/boot.yaml"
        draft.write_text(draft.read_text().replace("web-*", "web-1"))
        self.w.change("alice", "bob", "frank")
        self.assert_nobody_is_listed()


if __name__ == "__main__":
    unittest.main()
