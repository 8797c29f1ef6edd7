#!/usr/bin/python3
# found_test: a network is founded, nodes and a workload join it, and the first change ends the founding key.
import json
import re
import shutil
import unittest

import yaml

import founded
import testnet
import wording
from founded import Founded
from world import PORT, until


def pinned_root(config):
    """The text of the root that a configuration file pins."""
    return (config.parent / yaml.safe_load(config.read_text())["root"]).read_text()


class FromNothing(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = Founded("found", complete=False)
        cls.addClassCleanup(w.close)
        cls.founding_key = (w.etc("c1") / "founding.pem").read_bytes()
        cls.founding_root = pinned_root(w.etc("c1") / "node.yaml")
        cls.requests = [w.join(f"n{number}") for number in range(1, 5)]
        w.interrupt("n4")
        cls.repeated = w.join("n4")
        cls.ran_early = [node for node in w.waiting if w.running(node) or w.running(node, "tokend")]
        w.node("c1", "backup", "--plaintext", w.home("c1") / "early")  # the command that waits for the first change holds no lock
        w.connect_holders()
        w.enroll("web-1")
        w.first_change()

    def test_the_workload_opens_a_secret(self):
        self.w.on("frank", "secret", "put", "shop/db", stdin=b"open sesame")
        self.assertEqual(self.w.on("web-1", "secret", "get", "shop/db").out, "open sesame")

    def test_the_default_tag_profile_suits_hsms_in_fips_mode(self):
        self.assertIn("\ntag_profile: 2\n", pinned_root(self.w.etc("n1") / "node.yaml"))

    def test_nodes_start_only_when_they_are_admitted(self):
        self.assertEqual(self.ran_early, [])
        self.assertEqual({request["state"] for request in self.requests}, {"pending"})
        for node in ("n1", "n2", "n3", "n4"):
            self.assertTrue(self.w.running(node) and not (self.w.etc(node) / "pending.entry").exists(), node)

    def test_an_interrupted_join_prints_the_same_fingerprint(self):
        self.assertEqual(self.repeated["fingerprint"], self.requests[3]["fingerprint"])
        self.assertEqual(len({request["fingerprint"] for request in self.requests}), 4)

    def test_no_copy_of_the_founding_key_remains(self):
        files = [path for path in self.w.dir.rglob("*") if path.is_file() and path.stat().st_size < 1 << 16]
        self.assertEqual([path for path in files if self.founding_key in path.read_bytes()], [])

    def test_nobody_pins_the_founding_root(self):
        self.assertIn("# founding-root: yes", self.founding_root)
        for host in self.w.hosts:
            for name in ("client.yaml",) if host == "web-1" else ("node.yaml", "operator.yaml"):
                root = pinned_root(self.w.etc(host) / name)
                self.assertTrue("\nversion: 2\n" in root and "founding-root" not in root, (host, name))

    def test_commands_on_each_host_reach_the_network(self):
        for host in ("c1", "n1"):
            self.assertEqual(self.w.on(host, "invite").out.strip(), self.w.invitation)

    def test_the_founder_restarts_with_the_new_root(self):
        w = self.w
        w.node("c1", "stop")
        self.assertFalse(w.running("c1") or w.running("c1", "signer"))
        logged = len(w.log("c1"))
        self.assertIn("serving", w.node("c1", "start").out)
        until(lambda: w.running("c1", "signer"), 5, "the signer runs again")
        self.assertNotRegex(w.log("c1")[logged:], "left out|skipped|refused")

    def test_found_run_again_prints_the_current_invitation(self):
        w = self.w
        words = ("network", "found", founded.DOMAIN, "--name", "c1", *w.place("c1"), "--dir", w.etc("c1"))
        printed = w.on("c1", *words).out
        self.assertIn(w.invitation, printed)
        lines = yaml.load(printed.partition("\n\n")[2], yaml.BaseLoader)
        self.assertEqual(lines["nodes"], w.described["nodes"][:1])
        self.assertEqual(lines["holders"], w.described["holders"][:1])
        self.assertFalse((w.etc("c1") / "founding.pem").exists())
        self.assertIn("with other settings", w.on("c1", *("elsewhere" if word == "r1" else word for word in words), code=2).err)

    def test_found_refuses_a_host_that_has_a_node(self):
        w = self.w
        before = (w.etc("n1") / "node.yaml").read_text()
        done = w.on("n1", "network", "found", "other.net", "--name", "c9", *w.place("c9"), "--dir", w.etc("n1"), code=2)
        self.assertIn(wording.ONE_NODE_PER_HOST, done.err)
        self.assertEqual((w.etc("n1") / "node.yaml").read_text(), before)
        self.assertFalse((w.etc("n1") / "founding.pem").exists())

    def test_an_address_that_is_in_use_is_refused_before_any_key_exists(self):
        w = self.w
        taken = ("--address", f"{w.address('n1')}:{PORT}", "--region", "r", "--operator", "o")
        self.assertIn("cannot listen on", w.node("n7", "join", "n7", w.invitation, *taken, code=2).err)
        self.assertIn("cannot listen on", w.on("n7", "network", "found", "other.net", "--name", "c9", *taken, "--dir", w.etc("n7"), code=2).err)
        self.assertEqual(list(w.etc("n7").iterdir()), [])
        del w.hosts["n7"]

    def test_wrong_invitations_and_names_are_refused(self):
        w = self.w
        self.addCleanup(w.hosts.pop, "n8", None)
        other_root = re.sub("[0-9a-f]{64}$", "0" * 64, w.invitation)
        self.assertIn("invitation", w.node("n8", "join", "n8", other_root, *w.place("n8"), code=None).err)
        self.assertIn("invitation", w.node("n8", "join", "n8", "nonsense", *w.place("n8"), code=2).err)
        self.assertIn("with other keys", w.node("n8", "join", "n1", w.invitation, *w.place("n8"), code=2).err)
        self.assertEqual(list(w.etc("n8").iterdir()), [])

    def test_a_join_that_is_not_admitted_in_time_exits_with_4(self):
        w = self.w
        self.addCleanup(w.hosts.pop, "c9", None)
        done = w.node("c9", "join", "c9", w.invitation, *w.place("c9"), "--role", "config", "--wait", "1s", "--json", code=4)
        self.assertEqual(json.loads(done.out)["state"], "pending")
        self.assertFalse(w.running("c9"))


class OtherBeginnings(unittest.TestCase):
    def test_found_continues_after_an_interruption_before_node_yaml(self):
        with Founded("again", complete=False) as w:
            w.node("c1", "stop")
            shutil.rmtree(w.state("c1") / "store")
            (w.etc("c1") / "node.yaml").unlink()
            holders = list(w.described["holders"])
            w.found()
            self.assertEqual(w.described["holders"], holders)
            self.assertEqual(w.on("c1", "invite").out.strip(), w.invitation)

    def test_a_node_that_was_set_up_with_files_becomes_connected(self):
        with testnet.Network("convert") as w:
            w.localnet("start")
            w.localnet("stop", "n1")
            invitation, etc, entry = f"enfilade:{w.domain}@{w.address('c1')}:{PORT}/{w.root_hash}", w.net / "nodes/n1", w.entries["n1"]
            w.cleanups.callback(w.run, "node", "stop", "--dir", etc)
            done = w.run("node", "join", "n1", invitation, *(f"--{key}={entry[key]}" for key in ("address", "region", "operator")), "--dir", etc,
                         "--wait", "10s", "--json")
            self.assertEqual(json.loads(done.out)["state"], "serving")
            self.assertTrue(w.run("invite", "--config", etc / "operator.yaml").out.strip().endswith(w.root_hash))


if __name__ == "__main__":
    unittest.main(verbosity=2)
