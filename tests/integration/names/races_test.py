#!/usr/bin/python3
# races_test: commands that overlap, fail halfway or are published late never lose a value, replace it or bring it back.
import concurrent.futures
import contextlib
import json
import os
import subprocess
import unittest

import connected
import logins
import named_network
import testnet
from testnet import stage, templates
from world import BIN, LONG_S, until

LARGE = os.urandom(1 << 20)


def together(job, arguments):
    with concurrent.futures.ThreadPoolExecutor(len(arguments)) as threads:
        return list(threads.map(job, arguments))


class Races(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        tiers = templates(routine=[stage("gate")], guarded=[stage("gate"), stage("vault")])
        cls.w = testnet.Network("races", mirrors=False, rules=tiers, sealed_to=(), limits={"begins_per_minute": 100000})
        cls.net = connected.Connected(network=cls.w)
        cls.addClassCleanup(cls.net.close)
        cls.owner = cls.net.person("owner-dba")
        cls.config = named_network.workload(cls.w, "web")

    def setUp(self):
        self.name = f"shop/{self.id().rpartition('.')[2]}"

    def secret(self, verb, *options, name=None, **how):
        return self.owner.run("secret", verb, name or self.name, *options, **how)

    def put(self, value, *options, name=None):
        return json.loads(self.secret("put", "--json", *options, name=name, stdin=value).out)

    def get(self, *options, name=None):
        """Returns the value as bytes, or the error's name."""
        done = subprocess.run([BIN / "enfilade", "secret", "get", name or self.name, "--json", "--config", self.config, *map(str, options)],
                              env=self.w.env, capture_output=True, timeout=LONG_S, check=False)
        return json.loads(done.stderr)["error"] if done.returncode else done.stdout

    def envelope(self, stored):
        """Returns a file with the current envelope of the secret that `put` has described."""
        path = self.config.parent / f"{stored['envelope']}-{stored['version']}.note"
        path.write_text(self.net.document("c1", "envelope", stored["envelope"]))
        return path

    def reseal(self, envelope, *options, code=0):
        """Returns the command's result and the new files."""
        out = envelope.with_suffix("")
        done = self.owner.run("reseal", envelope, "--all", "--owner-key", self.owner.key, "--out", out, "--config", self.config, *options, code=code)
        return done, sorted(out.glob("*.note"))

    @contextlib.contextmanager
    def slow_put(self, *options):
        """A put of LARGE has its number during the block, because it reads beyond 256 KiB only after that. It publishes afterwards."""
        with subprocess.Popen([BIN / "enfilade", "secret", "put", self.name, "--json", *map(str, options)], env=self.owner.env,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as put:
            put.stdin.write(LARGE)
            put.stdin.flush()
            yield put
            out, err = put.communicate(timeout=LONG_S)
            put.result = json.loads(err.splitlines()[-1] if put.returncode else out)

    def test_a_reseal_that_is_published_after_rm_stays_removed(self):
        _, files = self.reseal(self.envelope(self.put(b"old")))
        self.secret("rm", "--yes")
        self.owner.run("network", "publish", *files, code=None)
        self.assertEqual([self.get(), self.get("--version", 2)], ["not-found", "revoked"])

    def test_a_version_that_turns_up_after_rm_stays_removed(self):
        self.put(b"old")
        with self.slow_put():
            self.secret("rm", "--yes")
        self.assertEqual(str(self.get())[:40], "not-found")

    def test_a_reseal_does_not_replace_a_put_that_runs_with_it(self):
        for number in range(4):
            name = f"{self.name}/{number}"
            envelope = self.envelope(self.put(b"old", name=name))
            (done, _), _ = together(lambda job: job(), [lambda: self.reseal(envelope, "--publish"), lambda: self.put(b"new", name=name)])
            self.assertEqual(self.get(name=name), b"new", done.out)

    def test_a_put_after_rm_keeps_the_weakest_template(self):
        self.put(b"old", "--weakest", "guarded")
        self.secret("rm", "--yes")
        self.assertEqual({one["template"] for one in self.put(b"new")["stages"]}, {"guarded"})

    def test_removals_at_once_all_succeed(self):
        names = [f"{self.name}/{number}" for number in range(12)]
        together(lambda name: self.put(b"value", name=name), names)
        results = together(lambda name: self.secret("rm", "--yes", name=name, code=None), names)
        self.assertEqual([done.err for done in results if done.code != 0], [])
        self.assertEqual(json.loads(self.secret("list", "--json").out)["secrets"], [])

    def history(self):
        found = json.loads(self.secret("history", "--json").out)
        return [(row["version"], row["state"]) for row in found["versions"] + found["removed"]]

    def test_a_reseal_with_a_higher_number_does_not_replace_a_put(self):
        envelope = self.envelope(self.put(b"old"))
        with self.slow_put() as put:
            self.reseal(envelope, "--publish")
        self.assertEqual((put.result["version"], self.history()), (2, [(3, "older"), (2, "current"), (1, "older")]))
        self.assertTrue(self.get() == LARGE)
        self.assertEqual([row["version"] for row in json.loads(self.secret("list", "--json").out)["secrets"]], [2])
        self.assertIn("the current version", self.secret("withdraw", "--before", 3, code=2).err)

    def test_a_reseal_keeps_a_rollback(self):
        self.put(b"one")
        envelope = self.envelope(self.put(b"two"))
        self.secret("rollback", 1)
        self.reseal(envelope, "--publish")
        self.assertEqual((self.history(), self.get()), ([(4, "current"), (2, "older"), (1, "older")], b"one"))
        self.secret("withdraw", "--before", 4)
        self.assertEqual(self.get(), b"one")

    def test_removals_of_one_name_at_once_are_undone_by_one_restore(self):
        self.put(b"value")
        results = together(lambda _: self.secret("rm", "--yes", code=None), range(6))
        self.assertEqual([done.err for done in results if done.code != 0 and "was removed" not in done.err], [])
        self.assertEqual(self.get(), "not-found")
        self.secret("restore")
        self.assertEqual(self.get(), b"value")

    def test_conditions(self):
        def refusal(version):
            said = json.loads(self.secret("put", "--if-version", version, "--json", stdin=b"refused", code=3).err)
            return said["error"], said["stored"]
        self.assertEqual(refusal(1), ("stale", "no"))
        self.assertEqual([self.put(b"one", "--if-version", 0)["version"], self.put(b"two", "--if-version", 1)["version"]], [1, 2])
        self.assertEqual([refusal(0), refusal(1), refusal(3), self.get()], [("stale", "no")] * 3 + [b"two"])
        self.secret("rm", "--yes")
        self.assertEqual([refusal(0), refusal(2), self.get()], [("stale", "no")] * 2 + ["not-found"])

    def test_of_conditional_puts_at_once_one_wins(self):
        self.put(b"first")
        values = [b"rival %d" % number for number in range(5)]
        codes = together(lambda value: self.secret("put", "--if-version", 1, stdin=value, code=None).code, values)
        self.assertEqual([code for code in codes if code not in (3, 7)], [0], codes)
        self.assertEqual(self.get(), values[codes.index(0)])

    def test_a_put_that_a_conditional_put_has_overtaken_is_not_acknowledged(self):
        self.put(b"first")
        with self.slow_put() as put:
            self.put(b"conditional", "--if-version", 1)
        self.assertEqual((put.returncode, put.result.get("stored"), self.get()), (4, "no", b"conditional"))

    def test_high_reservations_at_some_nodes_do_not_block_the_owner(self):
        id_, key = bytes.fromhex(self.put(b"value")["envelope"]), logins.key_of(self.w, "owner-dba")
        for node, verb, expected in (("n1", ["rm", "--yes"], "not-found"), ("n2", ["restore"], b"value")):
            with logins.Line(self.w, node) as line:
                line.log_in(key)
                request = {"owner": logins.public(key), "id": id_, "version": 1 << 50, "attempt": os.urandom(16), "fence": 2,
                           "root_version": 1 << 20, "roster_version": 1 << 20}
                self.assertFalse(line.get("Reserve", request, "Reserved").get("code"))
            self.secret(*verb)
            self.assertEqual(self.get(), expected)

    def test_restoring_weaker_rules_needs_the_policy_role(self):
        self.put(b"weak")
        self.put(b"strong", "--weakest", "guarded", "--earlier", "keep")
        self.secret("withdraw", "--before", 2)
        for words in (["restore"], ["rollback", 1, "--restore"]):
            said = json.loads(self.secret(*words, "--json", code=3).err)
            self.assertEqual((said["error"], self.get("--version", 1)), ("approvals", "revoked"))
        signed = self.net.person("policy").run("change", "sign", said["change"])
        self.assertRegex(signed.out, r"Version 1 \(.*weakest template routine\) becomes readable again")
        self.assertEqual(self.get(), b"weak")
        self.assertIn("--weakest routine, and a later one had 'guarded'", self.secret("put", stdin=b"next", code=2).err)

    def test_a_put_needs_the_template_if_the_rules_of_the_removed_version_are_gone(self):
        self.put(b"old", "--weakest", "guarded")
        self.secret("rm", "--yes")
        self.net.person("policy").run("change", "sign", json.loads(self.secret("destroy", "--yes", "--json", code=3).err)["change"])
        until(lambda: not self.history(), 30, "the nodes delete the version")
        self.assertIn("--weakest", self.secret("put", stdin=b"new", code=2).err)
        self.put(b"new", "--weakest", "guarded")

    def test_exit_codes_tell_unknown_from_not_stored(self):
        self.put(b"first")
        self.addCleanup(self.net.wait_until_caught_up)
        self.addCleanup(self.w.localnet, "start")
        with self.slow_put() as put:
            self.w.localnet("stop", "n2", "n3")
        self.assertEqual((put.returncode, put.result.get("stored")), (7, "unknown"), put.result)
        self.assertEqual(json.loads(self.secret("put", "--json", stdin=b"other", code=4).err)["stored"], "no")


if __name__ == "__main__":
    unittest.main(verbosity=2)
