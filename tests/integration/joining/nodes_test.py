#!/usr/bin/python3
# nodes_test: nodes join a running network, change a key and are restored, and no document is copied.
import json
import re
import shutil
import signal
import unittest

import wording
from found_test import pinned_root
from founded import Founded
from story import story
from world import until

ROOT_HOLDERS = ("alice", "bob")


@story
class Nodes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Founded("nodes", tpm=False)
        cls.addClassCleanup(cls.w.close)
        cls.w.on("frank", "secret", "put", "shop/db", stdin=b"open sesame")

    def opens(self):
        until(lambda: self.w.on("web-1", "secret", "get", "shop/db", code=None).out == "open sesame", 10, "the secret opens")

    def lose(self, host):
        """Returns a backup. The host then loses its disk."""
        w = self.w
        backup = w.home(f"{host}-safe") / "backup"
        w.node(host, "backup", "--plaintext", backup)
        w.kill(host)
        shutil.rmtree(w.etc(host))
        return backup

    def step_0_a_node_that_cannot_catch_up_is_not_called_serving(self):
        w = self.w
        others = [w.pid(f"n{number}") for number in range(1, 5)]
        w.node("c1", "stop")
        w.signal_all(others, signal.SIGSTOP)
        try:
            started = json.loads(w.node("c1", "start", "--json").out)
        finally:
            w.signal_all(others, signal.SIGCONT)
        self.assertEqual(started["state"], "catching-up")
        self.assertIn("needs a majority", started["next"])
        until(lambda: json.loads(w.node("c1", "start", "--json").out)["state"] == "serving", 30, "c1 has caught up")
        self.assertEqual(w.on("frank", "secret", "list").out.count("shop/db"), 1)

    def step_1_a_standby_signer_joins(self):
        w = self.w
        self.assertIn("status_key", w.join("c2", "--status-key"))
        w.change(*ROOT_HOLDERS, "dave")
        self.assertTrue(w.running("c2") and w.running("c2", "signer"))

    def step_2_a_later_node_has_the_older_roots(self):
        """The invitation names root 3, and the workload still pins root 2."""
        w = self.w
        w.join("n5")
        w.change("dave")
        self.assertIn("\nversion: 3\n", pinned_root(w.etc("n5") / "operator.yaml"))
        self.assertEqual(pinned_root(w.etc("n5") / "node.yaml"), pinned_root(w.etc("web-1") / "client.yaml"))

    def step_3_a_key_is_rotated(self):
        w = self.w
        before = (w.etc("n2") / "identity.pem").read_text()
        w.describe_node(w.begin("n2", "node", "rotate", "identity"))
        self.assertFalse(w.running("n2"))
        w.change("dave")
        self.assertTrue(w.running("n2"))
        self.assertNotEqual((w.etc("n2") / "identity.pem").read_text(), before)
        self.opens()

    def step_4_the_founder_is_restored_while_the_standby_signs(self):
        w = self.w
        key = (w.etc("c1") / "keys/status.pem").read_text()
        server, node = self.lose("c1"), self.lose("n3")
        w.describe_node(w.begin("n3", "node", "restore", node))
        w.change("dave", planner="dave")
        self.assertTrue(w.running("n3"))
        self.assertEqual(json.loads(w.node("c1", "restore", server, "--json").out)["state"], "serving")
        self.assertEqual((w.etc("c1") / "keys/status.pem").read_text(), key)
        self.assertTrue(w.running("c1", "signer"))
        self.assertEqual(w.on("c1", "invite").out.strip(), w.invitation)
        self.opens()

        # The HSM node has a new identity key, whereas the backup has all keys of the server.
        unsaved = re.search(f"keys of (.*?) {wording.NOT_BACKED_UP}", " ".join(w.on("dave", "network", "status", code=None).out.split()))[1]
        self.assertEqual({"c1", "n3"} & set(unsaved.split(", ")), {"n3"})

    def step_5_a_node_that_still_runs_is_not_restored(self):
        w = self.w
        w.node("n1", "backup", "--plaintext", w.home("n1-safe") / "backup")
        self.assertIn(wording.STILL_ANSWERS, w.node("twin", "restore", w.home("n1-safe") / "backup", w.invitation, code=4).err)
        self.assertEqual(list(w.etc("twin").iterdir()), [])

    def step_6_without_a_majority_a_node_starts_but_keeps_its_keys(self):
        w = self.w
        for host in ("n1", "n2", "n3", "n4", "n5", "c1", "c2"):
            w.kill(host)
        w.node("c2", "start")
        before = (w.etc("c2") / "identity.pem").read_text()
        self.assertIn("nothing was changed", w.node("c2", "rotate", "identity", code=4).err)
        self.assertTrue(w.running("c2"))
        self.assertEqual((w.etc("c2") / "identity.pem").read_text(), before)


if __name__ == "__main__":
    unittest.main(verbosity=2)
