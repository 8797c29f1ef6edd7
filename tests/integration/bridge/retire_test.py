#!/usr/bin/python3
# retire_test: rotating, removing, restoring and destroying the bridge's keys. The cases share one network, and use real timers.
import unittest

import bridges
import testnet
import wording
import world
from testnet import stage

TEXT = {"plaintext": "dGV4dA=="}


class Retire(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        tiers = testnet.templates(routine=[stage("gate", bridges.MEASURED)], guarded=[stage("vault", bridges.MEASURED)])
        cls.site = bridges.Site("bridge-retire", rules="recovery_window_s: 1\n" + tiers)
        cls.addClassCleanup(cls.site.close)
        cls.owner = cls.site.owner

    def start(self, *names):
        keys = [word for name in names for word in ("--key", name)]
        return self.site.start("vault", "--socket", f"s{self.site.started}", "--retry-after", "0", *keys)

    def try_to_encrypt(self, bridge, name):
        status, answer = bridge.ask("PUT", f"/v1/transit/encrypt/{name}", TEXT)
        return status, answer["data"]["ciphertext"].split(":")[1][1:] if status == 200 else answer["errors"][0]

    def within_a_minute(self, condition, what):
        world.within(condition, bridges.NOTICE_S, what)

    def test_running_bridges_notice_without_a_walk(self):
        names = rotated, removed, without_copy, untouched = "shop/rotated", "shop/removed", "shop/without-copy", "shop/untouched"
        ids = {name: self.site.new_key(name) for name in names}
        copy = f"{without_copy}/{ids[without_copy]}"
        bridge, kms = self.start(*names), bridges.Grpc(self.site.start("kms", "--socket", "kms", "--key", without_copy))
        self.addCleanup(kms.close)
        ciphertexts = {name: bridge.encrypt(name, b"text") for name in names}
        self.assertEqual(kms.call("Status")[2], b"ok")

        second = self.site.new_key(rotated)
        self.owner.run("secret", "rm", removed, "--yes")
        self.owner.run("secret", "rm", copy, "--yes")
        advice = f"enfilade secret restore {copy}"
        self.within_a_minute(lambda: bridge.drops(rotated) and bridge.drops(removed) and advice in bridge.log(), "the bridge notices")
        self.assertEqual(bridge.log().count("opened"), len(names))
        self.assertEqual([self.try_to_encrypt(bridge, name)[0] for name in names], [200, 404, 404, 200])
        self.assertEqual(self.try_to_encrypt(bridge, rotated)[1], second)
        self.assertIn(advice, self.try_to_encrypt(self.start(without_copy), without_copy)[1], "a new bridge refuses too")
        self.within_a_minute(lambda: advice.encode() in kms.call("Status")[2], "the KMS plugin is unhealthy")
        self.assertIsNone(kms.call("Encrypt", b"text"))

        self.owner.run("secret", "restore", removed)
        self.owner.run("secret", "restore", copy)
        self.owner.run("secret", "rollback", rotated, "1")
        self.within_a_minute(lambda: all(self.try_to_encrypt(bridge, name) == (200, ids[name]) for name in names), "it encrypts as before")
        self.assertEqual([bridge.decrypt(name, ciphertexts[name]) for name in names], [b"text"] * len(names))
        self.assertEqual(bridge.walks(untouched), 1)

    def test_put_overwrites_no_key(self):
        name = "shop/kept"
        copy = f"{name}/{self.site.new_key(name)}"
        forged = f"enfilade-bridge-key/v1\n{copy}\n{'0' * 64}\n".encode()
        without_copy = forged.replace(copy[-19:].encode(), b"1" * 19)
        for is_removed in (False, True):
            for target, value in ((name, b"x"), (name, forged), (name, without_copy), (copy, b"x"), (copy, forged)):
                self.assertIn("key of enfilade-bridge", self.owner.run("secret", "put", target, stdin=value, code=2).err)
            for target in (name, copy):
                self.owner.run("secret", *(["restore", target] if is_removed else ["rm", target, "--yes"]))
        self.assertEqual([row["version"] for row in self.site.secrets(name)], [1, 1])

    def test_a_rotation_after_a_removal_is_not_weaker(self):
        name = "shop/strong"
        first = self.site.new_key(name, "--weakest", "guarded")
        self.owner.run("secret", "rm", f"{name}/{first}", "--yes")
        second = self.site.new_key(name, "--policy", "", "--weakest", "")  # as from a variable that is not set
        self.assertEqual([row["weakest"] for row in self.site.secrets(name)], ["guarded"] * 2)
        for target in (name, f"{name}/{second}"):
            self.owner.run("secret", "rm", target, "--yes")
        self.site.new_key(name)
        self.assertEqual([row["weakest"] for row in self.site.secrets(name)], ["guarded"] * 2)

    def test_a_key_outlasts_the_recovery_window(self):
        name, ordinary = "shop/lasting", "shop/by-luck"
        copy = f"{name}/{self.site.new_key(name)}"
        ciphertext = self.start(name).encrypt(name, b"text")
        for _ in range(2):  # it has the length of a key, and can still be replaced
            self.site.put(ordinary, b"x" * self.site.secrets(name)[0]["size"])
        self.assertIn(wording.NOT_A_BRIDGE_KEY, self.site.key_command(ordinary).err)
        for target in (name, copy, ordinary):  # so the keys' window ends first
            self.owner.run("secret", "rm", target, "--yes")
        world.until(lambda: ordinary not in self.site.removed(), 60, "the nodes delete the ordinary secret")
        for target in (name, copy):
            self.owner.run("secret", "restore", target)
        self.assertEqual(self.start(name).decrypt(name, ciphertext), b"text")

    def propose_destruction(self, name):
        done = self.owner.run("secret", "destroy", name, "--yes", code=3)
        return done.out + done.err

    def test_the_current_key_is_not_destroyed(self):
        name = "shop/current"
        copy = f"{name}/{self.site.new_key(name)}"
        self.owner.run("secret", "rm", copy, "--yes")
        self.assertIn("is the current key", self.owner.run("secret", "destroy", copy, "--yes", code=2).err)

        self.site.new_key(name)
        proposal = self.propose_destruction(copy)
        self.owner.run("secret", "rollback", name, "1")
        with self.assertRaisesRegex(AssertionError, "is the current key"):
            self.site.approve_destruction(proposal)

        self.owner.run("secret", "rm", name, "--yes")
        self.assertIn("is the current key", self.owner.run("secret", "destroy", copy, "--yes", code=2).err)
        for target in (name, copy):
            self.site.approve_destruction(self.propose_destruction(target))
            world.until(lambda target=target: target not in self.site.removed(), 60, f"the nodes delete {target}")


if __name__ == "__main__":
    unittest.main()
