#!/usr/bin/python3
# export_test: the bridge's keys survive an export and an import into another network.
import base64
import json
import unittest

import bridges
import testnet
import world
from testnet import stage


class Export(unittest.TestCase):
    """Each case has its own prefix in both networks."""

    @classmethod
    def setUpClass(cls):
        tiers = testnet.templates(routine=[stage("gate", bridges.MEASURED)], guarded=[stage("vault", bridges.MEASURED)])
        cls.old = bridges.Site("export-old", rules=tiers, operations=("unlock", "restore"))
        cls.addClassCleanup(cls.old.close)
        cls.new = bridges.Site("export-new")
        cls.addClassCleanup(cls.new.close)

    def bridge(self, site, key):
        return site.start("vault", "--socket", f"s{site.started}", "--key", f"k={key}")

    def rotate_and_encrypt(self, site, key):
        site.new_key(key)
        return self.bridge(site, key).encrypt("k", b"text")

    def export(self, prefix, *options):
        listed = self.old.owner.run("secret", "list", prefix, "--export", *options).out
        done = world.execute([world.BIN / "enfilade", "run", "--export", prefix, "--", "cat"], self.old.env, stdin=listed.encode())
        self.assertEqual(done.code, 0, done.err)
        return json.loads(done.out)

    def take_in(self, prefix, exported, *options, code=0):
        done = self.new.owner.run("secret", "import", prefix, *options, stdin=json.dumps(exported).encode(), code=code)
        self.new.wait_for_secrets(prefix)
        return done

    def assert_works(self, key, ciphertexts, current):
        """`current` is a ciphertext of the key that must encrypt."""
        bridge = self.bridge(self.new, key)
        fresh = bridge.encrypt("k", b"text")
        self.assertEqual(fresh.split(":")[1], current.split(":")[1])
        self.assertEqual({bridge.decrypt("k", ciphertext) for ciphertext in (*ciphertexts, fresh)}, {b"text"})

    def test_one_import_brings_back_every_key(self):
        ciphertexts = [self.rotate_and_encrypt(self.old, "shop/all/vault") for _ in range(3)]
        exported = self.export("shop/all/")
        self.take_in("shop/all/", exported, "--dry-run")
        self.take_in("shop/all/", exported)
        self.assert_works("shop/all/vault", ciphertexts, ciphertexts[-1])
        self.new.owner.run("secret", "put", "shop/all/vault", stdin=b"hunter2", code=2)

    def test_an_import_can_be_repeated_and_undoes_no_rotation(self):
        first = self.rotate_and_encrypt(self.old, "shop/again/vault")
        self.old.put("shop/again/db", b"first")
        exported = self.export("shop/again/")
        copies = {name: value for name, value in exported["data"].items() if name.startswith("vault/")}
        self.take_in("shop/again/", exported | {"data": copies})  # as after an interruption
        self.take_in("shop/again/", exported, "--if-absent")
        self.assert_works("shop/again/vault", [first], first)

        second = self.rotate_and_encrypt(self.old, "shop/again/vault")
        self.take_in("shop/again/", self.export("shop/again/"), "--replace")
        self.assert_works("shop/again/vault", [first, second], second)

        self.take_in("shop/again/", exported, "--replace")
        self.assert_works("shop/again/vault", [first, second], second)
        self.assertEqual(self.new.secrets("shop/again/db")[0]["version"], 3)

    def test_another_prefix_is_refused(self):
        ciphertext = self.rotate_and_encrypt(self.old, "shop/here/vault")
        exported = self.export("shop/here/")
        for name, value in exported["data"].items():
            self.take_in("shop/there/", exported | {"data": {"db": "eA==", name: value}}, code=2)
        advised = self.take_in("shop/there/", exported, code=2).err.split("'")[-3]
        self.assertEqual(self.new.secrets("shop/there/"), [])

        spare = {"spare": exported["data"]["vault"]}  # an ordinary secret that holds a key's value
        self.take_in(advised, exported | {"data": exported["data"] | spare})
        self.assert_works("shop/here/vault", [ciphertext], ciphertext)

    def test_a_key_that_could_not_decrypt_is_neither_exported_nor_imported(self):
        key_id = self.old.new_key("shop/half/vault")
        self.old.put("shop/half/db", b"first")
        exported = self.export("shop/half/")
        altered = base64.b64encode(base64.b64decode(exported["data"]["vault"])[:-65] + b"0" * 64 + b"\n").decode()
        for data in (exported["data"] | {"vault": altered}, {"db": "eA==", "vault": exported["data"]["vault"]}):
            self.take_in("shop/half/", exported | {"data": data}, code=2)
        self.assertEqual(self.new.secrets("shop/half/"), [])

        self.old.owner.run("secret", "rm", f"shop/half/vault/{key_id}", "--yes")
        self.old.owner.run("secret", "list", "shop/half/", "--export", code=2)
        self.take_in("shop/half/", self.export("shop/half/", "--leave", "closed"))
        self.assertEqual([row["name"] for row in self.new.secrets("shop/half/")], ["shop/half/db"])

    def test_a_key_loses_no_stricter_choice_unasked(self):
        for number, choice in enumerate((("--operation", "restore"), ("--weakest", "guarded"))):
            key_id = self.old.new_key(f"shop/strict{number}/vault", *choice)
            self.assertEqual(self.old.owner.run("secret", "list", f"shop/strict{number}/", "--export", code=2).out, "")
            self.assertEqual(set(self.export(f"shop/strict{number}/", "--leave", "rules")["data"]), {"vault", f"vault/{key_id}"})


if __name__ == "__main__":
    unittest.main()
