#!/usr/bin/python3
# status_test: revocations from a connected machine, while nodes are down, slow, restored or in disagreement.
"""The cases share one network, and each leaves all nodes running."""
import concurrent.futures
import re
import shutil
import unittest

import connected
import logins
import wording
import world
from story import story

DEVICES = ("web-1", "down", "minority", "left", "right", "slow", "cached", *(f"race-{i}" for i in range(4)))


def version(note):
    return int(re.search(r"\nversion: (\d+)\n", note)[1])


@story
class Status(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = connected.Connected("revoke", devices=DEVICES)
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.signer = cls.net.w, cls.net.person("status")

    def start(self, *nodes):
        self.w.localnet("start", *nodes)
        self.net.wait_until_caught_up()

    def assert_everywhere(self, *words):
        """Without waiting: exit code 0 has promised it."""
        notes = {self.net.document(node, "status") for node in self.net.nodes}
        self.assertEqual(len(notes), 1)
        for word in words:
            self.assertIn(word, next(iter(notes)))

    def copy_of_signer(self, name):
        """The same key on another machine."""
        return self.net.person(name, "--key", self.signer.key)

    def step_a_missing_node_is_named_and_a_second_run_completes(self):
        self.w.localnet("kill", "n2")
        self.assertIn(f"3 of 4 {wording.NODES_HAVE_IT}", self.signer.run("document", "status").err)
        done = self.signer.run("document", "status", "--revoke-device", "down", code=4)
        self.assertRegex(done.err, f"3 of 4 {wording.NODES_HAVE_IT}, which is a {wording.MAJORITY_MISSING_AT}: n2: ")
        self.assertIn("down", self.net.document("n1", "status"))
        self.start("n2")
        self.signer.run("document", "status", "--revoke-device", "down")
        self.assert_everywhere("down")

    def step_b_nothing_is_signed_with_a_minority(self):
        before = self.net.document("n1", "status")
        self.w.localnet("kill", "n2", "c1")
        done = self.signer.run("document", "status", "--revoke-device", "minority", code=4)
        self.assertIn("2 of 4 nodes confirm the network's current state, and 3 are needed", done.err)
        self.assertEqual((self.net.document("n1", "status"), (self.signer.cache / "status.note").read_text()), (before, before))
        self.start("n2", "c1")

    def step_c_a_hanging_node_costs_little(self):
        self.w.freeze([self.w.pid("n3")])
        try:
            connected.assert_awaits_no_timeout(lambda: self.signer.run("document", "status"))
            self.assertIn("missing at: n3: it did not answer in time", self.signer.run("document", "status", "--revoke-device", "slow", code=4).err)
        finally:
            self.w.thaw([self.w.pid("n3")])

    def step_d_signers_at_once_lose_nothing(self):
        people = [self.copy_of_signer(f"racer-{i}") for i in range(4)]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda i: people[i].run("document", "status", "--revoke-device", f"race-{i}", "--out", "signed"), range(4)))
        self.assertEqual(len({version((person.home / "signed").read_text()) for person in people}), 4)
        for node in self.net.nodes:
            self.assertEqual(self.net.document(node, "status").count("race-"), 4)

    def step_e_diverged_statuses_are_merged(self):
        self.signer.run("document", "status")
        self.signer.run("document", "status", "--offline", "--revoke-device", "left", "--halt-node", "c1", "--out", "left")
        self.signer.run("document", "status", "--offline", "--revoke-device", "right", "--out", "right")
        self.w.localnet("kill", "c1")
        self.signer.run("network", "publish", "right", code=4)
        self.w.freeze([self.w.pid(node) for node in self.w.nodes])
        try:
            self.w.localnet("start", "c1")
            with logins.Line(self.w, "c1") as line:
                line.log_in(logins.key_of(self.w, "status"))
                self.assertEqual(line.publish((self.signer.home / "left").read_bytes()), ["ok"])
        finally:
            self.w.thaw([self.w.pid(node) for node in self.w.nodes])
        self.net.wait_until_caught_up()
        self.assertNotIn("left", self.net.document("n1", "status"))
        self.assertIn("renewed status", self.copy_of_signer("merger").run("renew").err)
        for node in self.net.nodes:
            world.until(lambda node=node: all(word in self.net.document(node, "status") for word in ("left", "right", "node: c1")), 5, "merged")

    def step_e_a_status_that_only_the_cache_has_is_not_taken_for_published(self):
        self.signer.run("document", "status")
        self.signer.run("document", "status", "--offline", "--revoke-device", "cached", "--out", self.signer.cache / "status.note")
        self.assertIn("renewed status", self.signer.run("renew").err)
        world.until(lambda: "cached" in self.net.document("n1", "status"), 5, "n1 has the revocation")

    def step_f_lifting_is_published_with_the_last_signature(self):
        self.signer.run("document", "status", "--halt-node", "c1")
        self.assertIn("needs more signatures", self.signer.run("document", "status", "--lift-halts", code=2).err)
        self.signer.run("document", "status", "--lift-halts", "--out", "lift")
        first, second = self.net.person("root-a"), self.net.person("root-b")
        shutil.copy(self.signer.home / "lift", first.home)
        self.assertIn(wording.NOT_PUBLISHED, first.run("document", "sign", "lift").err)
        self.assertIn("node: c1", self.net.document("n1", "status"))
        shutil.copy(first.home / "lift", second.home)
        self.assertIn("published status", second.run("document", "sign", "lift").err)
        self.signer.run("document", "status", "--revoke-device", "down")  # its cache still has the halt
        self.assertNotIn("node: c1", self.net.document("n1", "status"))

    def step_g_a_restored_server_cannot_split_the_network(self):
        """The operator's machine is restored from the same backup, so neither knows the later statuses."""
        operator, backup = self.copy_of_signer("restored"), self.w.dir / "backup"
        self.w.localnet("stop", "c1")
        shutil.copytree(self.w.state("c1"), backup, ignore=shutil.ignore_patterns("control"))
        self.start("c1")
        old = self.net.document("c1", "status")
        for _ in range(3):
            self.signer.run("document", "status", "--revoke-device", "minority")
        newest = version(self.net.document("n1", "status"))
        self.w.localnet("kill")
        shutil.rmtree(self.w.state("c1"))
        backup.rename(self.w.state("c1"))
        self.w.localnet("start", "c1")
        self.assertIn("c1: it is still catching up", operator.run("document", "status", "--revoke-device", "web-1", code=4).err)
        self.assertNotIn(wording.NOTHING_DUE, operator.run("renew", code=4).err)
        self.assertEqual(self.net.document("c1", "status"), old)
        self.start(*self.w.nodes)
        world.until(lambda: self.w.enfilade("open", "unlock").code == 0, 10, "the device gets its secret")
        operator.run("document", "status", "--revoke-device", "web-1")
        self.assert_everywhere("web-1", "minority")
        self.assertGreater(version(self.net.document("c1", "status")), newest)
        self.assertEqual(self.w.enfilade("open", "unlock").code, 3)

    def step_h_a_dead_node_can_be_revoked(self):
        self.w.localnet("kill", "n2")
        self.assertIn(f"3 of 3 {wording.NODES_HAVE_IT}", self.signer.run("document", "status", "--revoke-node", "n2").err)
        self.assertIn(wording.NOT_A_STATUS_KEY, self.net.person("policy").run("document", "status", code=2).err)


if __name__ == "__main__":
    unittest.main()
