#!/usr/bin/python3
# keeping_test: the status key deletes nothing, and a lost disk loses no reservation.
import json
import os
import shutil
import subprocess
import unittest

import connected
import logins
import named_network
import replicas
from world import BIN, until


class Keeping(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = connected.Connected("keeping", mirrors=False)
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.owner, cls.r = cls.net.w, cls.net.person("owner-dba"), replicas.Replicas(cls.net.w)
        cls.config = named_network.workload(cls.w, "web")

    def get(self, name, version):
        return self.w.run("secret", "get", name, "--version", version, "--config", self.config, code=None)

    def replace_disk(self, node):
        self.w.localnet("stop", node)
        shutil.rmtree(self.w.state(node) / "store")
        self.w.localnet("start", node)
        self.net.wait_until_caught_up(node)

    def withdraw_by_status(self, name, value):
        """Returns the envelope of version 1, which the status withdraws."""
        for each in (value, b"newer"):
            self.owner.run("secret", "put", name, stdin=each)
        (first,) = until(lambda: self.r.fetch("n1", "envelope", name=named_network.id_of(self.w, name) + "-1"), 20, "n1 has it")
        self.r.await_everywhere(first)
        self.net.person("status").run("document", "status", "--withdraw-older")
        self.assertEqual(self.get(name, 1).code, 3)
        return first

    def test_the_status_key_deletes_nothing_and_the_root_role_lifts_its_withdrawal(self):
        value = os.urandom(150_000).hex()
        first = self.withdraw_by_status("shop/db", value.encode())
        self.w.localnet("stop")
        self.w.localnet("start")
        self.net.wait_until_caught_up()
        self.replace_disk("c1")
        self.assertEqual([self.r.has(node, first) for node in self.net.nodes], [True] * 4)
        self.assertEqual(self.get("shop/db", 1).code, 3)

        status = self.net.person("status")
        status.run("document", "status", "--lift-withdrawal", "shop/db", code=2)
        self.net.person("root-a").run("plan", "--lift-withdrawal", "shop/other", code=2)
        change = json.loads(self.net.person("root-a").run("plan", "--lift-withdrawal", "shop/db", "--sign", "--json").out)
        self.assertIn("Lift the withdrawal of secret shop/db in the status.", change["changes"])
        with subprocess.Popen([BIN / "enfilade", "signer"], env=status.env, stderr=subprocess.DEVNULL) as signer:
            try:
                self.net.person("root-b").run("change", "sign", change["id"], "--yes")
            finally:
                signer.terminate()
        status.run("document", "status")  # it must not merge the withdrawal back in
        self.assertEqual(self.get("shop/db", 1).out, value)

    def test_the_root_keys_lift_one_withdrawal_with_a_status(self):
        self.withdraw_by_status("shop/stays", b"closed")
        self.withdraw_by_status("shop/lifted", b"first")
        keys = [word for role in ("root-a", "root-b") for word in ("--root-key", self.w.key_file(role))]
        self.net.person("status").run("document", "status", "--lift-withdrawal", named_network.id_of(self.w, "shop/lifted"), *keys)
        self.assertEqual((self.get("shop/lifted", 1).out, self.get("shop/stays", 1).code), ("first", 3))

    def reserve(self, node, id_, version):
        request = {"owner": logins.public(self.r.key), "id": id_, "version": version, "attempt": os.urandom(16), "root_version": 99,
                   "roster_version": 99}
        with self.r.line(node) as line:
            return logins.error_name(line.get("Reserve", request, "Reserved")["code"])

    def test_a_reservation_survives_the_loss_of_a_disk(self):
        id_ = os.urandom(16)
        self.assertEqual([self.reserve(node, id_, 2) for node in ("c1", "n1", "n2")], ["ok"] * 3)
        self.replace_disk("c1")
        self.assertEqual([self.reserve("c1", id_, version) for version in (2, 3)], ["stale", "ok"])

    def test_two_values_under_one_version_are_reported(self):
        first, second = (named_network.sealed(self.w, "shop/twice", 1, value) for value in ("first", "second"))
        self.w.localnet("stop", "n1", "n2", "n3")
        self.r.publish("c1", first)
        self.w.localnet("stop", "c1")
        self.w.localnet("start", "n1", "n2", "n3")
        self.r.publish("n1", second)
        self.w.localnet("start", "c1")
        self.net.wait_until_caught_up()

        def is_reported():
            return "two different values as version 1 of shop/twice" in self.owner.run("network", "status", code=None).out
        until(is_reported, 20, "the status reports it")
        self.owner.run("secret", "put", "shop/twice", stdin=b"right")
        self.assertFalse(is_reported())


if __name__ == "__main__":
    unittest.main()
