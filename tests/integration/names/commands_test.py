#!/usr/bin/python3
# commands_test: `enfilade secret`, with owners and a workload that share no directory.
"""The owner shop has the prefix shop/ and one policy. The owner dba has all other names, and has signed two of three policies."""
import concurrent.futures
import json
import os
import re
import subprocess
import unittest

import connected
import named_network
import testnet
import wording
from terminal import Terminal
from testnet import stage, templates
from world import BIN, LONG_S, until

INLINE_MAX = 262080


def network():
    w = testnet.Network("secret-commands", 4, owners=("dba", "shop"), sealed_to=())
    tiers = templates(routine=[stage("gate")], guarded=[stage("gate"), stage("vault", need=2)])
    w.publish(w.sign_policy(tiers, "tiers", operations=("unlock", "restore")))
    w.publish(w.sign_policy(testnet.stages(stage("gate")), "planted", roles=("policy",)))
    w.new_status()
    return connected.Connected(network=w)


class Commands(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = network()
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.shop, cls.dba = cls.net.w, cls.net.person("owner-shop"), cls.net.person("owner-dba")
        lines = re.findall(r"(?m)^# owner-key: (\S+) ?(.*)$", (cls.w.served / "root.note").read_text())
        owners = [{"owner": key} | ({"prefix": prefix} if prefix else {}) for key, prefix in lines]
        cls.config = named_network.workload(cls.w, "web", owners=owners)

    def put(self, name, value, *options, who=None):
        return json.loads((who or self.shop).run("secret", "put", name, "--json", *options, stdin=value).out)

    def get(self, name, *options, code=0):
        """Returns the value as bytes, or the error's name."""
        done = subprocess.run([BIN / "enfilade", "secret", "get", name, "--json", "--config", self.config, *map(str, options)], env=self.w.env,
                              capture_output=True, timeout=LONG_S, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return json.loads(done.stderr)["error"] if code else done.stdout

    def listed(self, *options, who=None):
        rows = json.loads((who or self.shop).run("secret", "list", "--json", *options).out)["secrets"]
        return [(row["name"], row["version"]) for row in rows]

    def history(self, name):
        found = json.loads(self.shop.run("secret", "history", name, "--json").out)
        return [(row["version"], row["state"]) for row in found["versions"]], found["withdrawn_up_to"]

    def test_the_life_of_a_secret(self):
        name = "shop/life"
        self.assertEqual(self.get(name, code=2), "not-found")
        self.shop.run("secret", "history", name, code=2)
        said = self.shop.run("secret", "put", name, stdin=b"one").out
        self.assertEqual(said.splitlines()[0], "Stored shop/life, version 1, under policy plain. It tolerates 1 node failure.")
        self.assertEqual([self.put(name, value)["version"] for value in (b"two", b"three")], [2, 3])
        self.assertEqual([self.get(name), self.get(name, "--version", 1)], [b"three", b"one"])
        self.assertEqual(self.listed(name), [(name, 3)])
        self.assertEqual(self.history(name), ([(3, "current"), (2, "older"), (1, "older")], 0))

        self.assertIn("use `enfilade secret rm`", self.shop.run("secret", "withdraw", name, "--before", 4, code=2).err)
        self.assertRegex(self.shop.run("secret", "withdraw", name, "--before", 2).out, rf"\AThe versions of {name} before 2 are withdrawn\. .*\n\Z")
        self.assertEqual([self.get(name, "--version", 1, code=3), self.get(name, "--version", 2)], ["revoked", b"two"])
        self.assertEqual(self.history(name), ([(3, "current"), (2, "older")], 1))

        self.assertIn("add --yes", self.shop.run("secret", "rm", name, code=2, stdin=b"y\n").err)
        self.assertEqual(self.get(name), b"three")
        self.assertRegex(self.shop.run("secret", "rm", name, "--yes").out, rf"\ARemoved {name}\. .*\n\Z")
        self.assertNotIn("up to", self.shop.run("secret", "history", name).out)
        self.assertEqual([self.get(name, code=2), self.get(name, "--version", 3, code=3)], ["not-found", "revoked"])
        self.assertEqual((self.listed(name), self.history(name)), ([], ([], 4)))  # the withdrawal and the removal have taken numbers
        self.assertIn("was removed", self.shop.run("secret", "rm", name, "--yes", code=2).err)
        self.assertEqual((self.put(name, b"four")["version"], self.get(name)), (6, b"four"))

    def test_values_are_kept_byte_for_byte(self):
        for value in (b"\n\0", b" two\r\nlines\r\n", bytes(range(256)), os.urandom(65536), os.urandom(INLINE_MAX)):
            self.put("shop/bytes", value)
            self.assertTrue(self.get("shop/bytes") == value, f"a value of {len(value)} bytes has changed")
        (self.shop.home / "newline").write_bytes(b"\n")
        self.put("shop/bytes", b"", "--from", "newline")
        self.assertEqual(self.get("shop/bytes"), b"\n")
        self.assertIn("stdin is empty", self.shop.run("secret", "put", "shop/bytes", stdin=b"", code=2).err)

    def test_the_prompts(self):
        def answer(words, prompt, text):
            terminal = Terminal([BIN / "enfilade", "secret", *words], self.shop.env)
            self.addCleanup(terminal.close)
            terminal.shows(prompt)
            terminal.types(text)
            return terminal.ends(), terminal.seen
        code, seen = answer(["put", "shop/typed"], "Value for shop/typed: ", " hunter2 \n")
        self.assertEqual((code, "hunter2" in seen, self.get("shop/typed")), (0, False, b" hunter2 "), seen)
        for text in ("\n", "\x03", "x" * 1500 + "\n"):
            self.assertEqual(answer(["put", "shop/typed"], "Value for", text)[0], 2)
        self.assertEqual((answer(["rm", "shop/typed"], r"\[y/N\]", "\n")[0], self.get("shop/typed")), (2, b" hunter2 "))
        self.assertEqual((answer(["rm", "shop/typed"], r"\[y/N\]", "y\n")[0], self.get("shop/typed", code=2)), (0, "not-found"))

    def test_puts_at_once_get_different_versions(self):
        values = [b"value %d" % i for i in range(6)]
        with concurrent.futures.ThreadPoolExecutor(len(values)) as pool:
            versions = [done["version"] for done in pool.map(lambda value: self.put("shop/race", value), values)]
        self.assertEqual(len(set(versions)), len(values), versions)
        self.assertEqual([self.get("shop/race", "--version", version) for version in versions], values)
        self.assertEqual(self.get("shop/race"), max(zip(versions, values))[1])

    def test_a_put_does_not_take_the_number_of_an_unpublished_reseal(self):
        id_ = self.put("shop/resealed", b"old")["envelope"]
        home = self.config.parent
        (home / "old.note").write_text(self.net.document("c1", "envelope", id_))
        done = self.w.run("reseal", home / "old.note", "--all", "--owner-key", self.shop.key, "--out", home / "out", "--json",
                          "--config", self.config)
        self.assertEqual((json.loads(done.out)["generation"], self.put("shop/resealed", b"new")["version"]), (2, 3))

    def test_names_belong_to_their_owners(self):
        self.put("shop/own", b"mine")
        self.put("mail/own", b"theirs", "--policy", "plain", who=self.dba)
        self.assertIn("Your names begin with shop/", self.shop.run("secret", "put", "mail/own", stdin=b"x", code=3).err)
        self.dba.run("secret", "rm", "shop/own", "--yes", code=3)
        self.net.person("policy").run("secret", "put", "shop/own", stdin=b"x", code=3)
        self.assertEqual([self.get("shop/own"), self.get("mail/own")], [b"mine", b"theirs"])
        self.assertEqual([self.listed("mail/"), self.listed("mail/", "--all"), self.listed("mail/", who=self.net.person("policy"))],
                         [[], [("mail/own", 1)], [("mail/own", 1)]])
        self.assertNotEqual(self.net.person("stranger").run("secret", "list", code=None).code, 0)

    def test_wrong_use(self):
        for words in (["Shop/db"], ["shop//db"], ["shop/db/"], ["shop/.."], [], ["shop/db", "hunter2"], ["shop/db", "--expires", "soon"]):
            self.assertNotIn("hunter2", self.shop.run("secret", "put", *words, stdin=b"x", code=2).err)
        self.assertIn("enfilade connect", self.w.run("secret", "list", "--config", self.config, code=2).err)

    def test_a_policy_counts_only_if_the_owner_has_signed_it(self):
        self.assertRegex(self.dba.run("secret", "put", "db/new", stdin=b"x", code=2).err, r"--policy: (plain, tiers|tiers, plain)\n")
        self.assertIn(wording.POLICY_NOT_SIGNED, self.dba.run("secret", "put", "db/new", "--policy", "planted", stdin=b"x", code=3).err)
        self.dba.run("secret", "put", "db/new", "--policy", "none", stdin=b"x", code=2)
        self.shop.run("secret", "put", "shop/new", "--policy", "tiers", stdin=b"x", code=3)
        self.assertEqual(self.get("db/new", code=2), "not-found")

    def test_a_new_version_keeps_the_choices_of_the_previous_one(self):
        def shape(*options):
            done = self.put("db/tiers", b"x", *options, who=self.dba)
            return done["policy"], [(one["template"], one["name"], len(one["members"])) for one in done["stages"]]
        self.assertEqual(shape("--policy", "tiers"), ("tiers", [("routine", "gate", 3), ("guarded", "gate", 2), ("guarded", "vault", 2)]))
        guarded = ("tiers", [("guarded", "gate", 2), ("guarded", "vault", 2)])
        self.assertEqual([shape("--weakest", "guarded", "--operation", "restore", "--earlier", "keep"), shape()], [guarded, guarded])
        self.assertEqual(self.get("db/tiers"), b"x")
        self.assertIn("(operation restore, policy tiers)", self.w.run("list", "db/tiers", "--config", self.config).out)

    def test_a_node_whose_token_is_down_does_not_count(self):
        self.addCleanup(until, lambda: self.w.token_is_well("n1"), 10, "n1 has its token again")
        self.addCleanup(self.w.localnet, "token-start", "n1")
        self.w.localnet("token-stop", "n1")
        until(lambda: not self.w.token_is_well("n1"), 10, "n1 misses its token")
        done = self.put("shop/token", b"value")
        self.assertEqual((done["missing_at"], done["tolerated_failures"], self.get("shop/token")), ([], 0, b"value"))

    def test_with_nodes_down(self):
        self.put("shop/before", b"tolerates one")
        self.addCleanup(self.net.wait_until_caught_up)
        self.addCleanup(self.w.localnet, "start")
        self.w.localnet("stop", "n4")
        done = self.put("shop/outage", b"during")
        self.assertEqual((done["missing_at"], done["tolerated_failures"]), (["n4"], 0))
        self.assertEqual([self.get("shop/before"), self.get("shop/outage")], [b"tolerates one", b"during"])
        self.assertIn("n4 does not have the removal", self.shop.run("secret", "rm", "shop/before", "--yes").err)
        self.w.localnet("stop", "n3")
        self.assertIn("cannot be opened", self.shop.run("secret", "put", "shop/outage", stdin=b"x", code=6).err)
        self.assertIn("may stay readable", self.shop.run("secret", "rm", "shop/outage", "--yes", code=4).err)
        self.w.localnet("stop", "n2")
        self.shop.run("secret", "put", "shop/minority", stdin=b"x", code=4)


if __name__ == "__main__":
    unittest.main(verbosity=2)
