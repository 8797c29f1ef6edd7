#!/usr/bin/python3
# expiry_test: keys of release 0.3 after an upgrade, bridges of 0.3, and expiry. The cases share one network, and run in order.
import json
import re
import shlex
import unittest
import unittest.mock

import bridges
import releases
import wording
import world
from story import story

OLD, BRIEF, NEW = "shop/old", "shop/old-brief", "shop/new-brief"
HOUR = 3600


@story
class Expiry(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.release = releases.programs("0.3")
        with unittest.mock.patch.object(world, "BIN", cls.release):
            cls.site = site = bridges.Site("bridge-expiry", fake_clock=True)
            cls.addClassCleanup(site.close)
            cls.copies = {OLD: f"{OLD}/{site.new_key(OLD)}", BRIEF: f"{BRIEF}/{site.new_key(BRIEF, '--expires', '1h')}"}
            bridge = site.start("vault", "--socket", "s", "--key", OLD, "--key", BRIEF)
            cls.ciphertexts = {name: bridge.encrypt(name, b"text") for name in (OLD, BRIEF)}
            bridge.stop()
        site.w.localnet("stop")
        site.w.env["ENFILADE_BIN"] = str(world.BIN)
        site.w.localnet("start")
        site.net.wait_until_caught_up()
        site.new_status("--level", world.LEVEL)
        cls.owner = site.owner

    def start(self, programs=None):
        keys = ["--key", OLD, "--key", BRIEF, "--key", NEW]
        return self.site.start("vault", "--socket", f"s{self.site.started}", "--wait", "0", "--retry-after", "0", *keys, programs=programs)

    def status_of_encryption(self, bridge, name):
        return bridge.ask("PUT", f"/v1/transit/encrypt/{name}", {"plaintext": "eA=="})[0]

    def check_decryption(self, programs=None):
        bridge = self.start(programs)
        self.assertEqual({name: bridge.decrypt(name, text) for name, text in self.ciphertexts.items()}, dict.fromkeys(self.ciphertexts, b"text"))
        bridge.stop()

    def advice(self, subject):
        """The command that `network status` gives for this expiry, or None."""
        found = re.search(rf"{subject}.*?{wording.RENEW_WITH} `enfilade ([^`]*)`",
                          " ".join(self.owner.run("network", "status", "--full", code=None).out.split()))
        return found and shlex.split(found[1])

    def step_1_bridges_of_0_3_use_new_keys(self):
        self.site.new_key(NEW, "--expires", "1h")
        self.ciphertexts[NEW] = self.start(self.release).encrypt(NEW, b"text")
        self.check_decryption(self.release)

    def step_2_keys_of_0_3_are_protected(self):
        for name in (OLD, self.copies[OLD]):
            self.assertIn("is a key of enfilade-bridge", self.owner.run("secret", "put", name, stdin=b"x", code=2).err)
        by_old_put = world.execute([self.release / "enfilade", "secret", "put", self.copies[OLD]], self.owner.env, stdin=b"x")
        self.assertNotEqual(by_old_put.code, 0)
        self.owner.run("secret", "rm", self.copies[OLD], "--yes")
        self.assertIn("may be the current key", self.owner.run("secret", "destroy", self.copies[OLD], "--yes", code=2).err)
        self.assertNotIn("secret rm", self.site.key_command(OLD).err)
        self.owner.run("secret", "restore", self.copies[OLD])
        self.site.new_key(OLD)
        self.check_decryption()

    def step_3_expiry_ends_only_encryption(self):
        self.site.w.jump(2 * HOUR)
        self.check_decryption()
        self.assertEqual(self.start(self.release).decrypt(NEW, self.ciphertexts[NEW]), b"text")
        bridge = self.start()
        self.assertEqual([self.status_of_encryption(bridge, name) == 200 for name in (OLD, BRIEF, NEW)], [True, False, False])
        never = {row["name"] for row in self.site.secrets("shop/") if row["expires"].startswith("9999")}
        self.assertEqual({row["name"] for row in self.site.secrets("shop/")} - never, {BRIEF, NEW})

        self.owner.run(*world.until(lambda: self.advice(f"{BRIEF} of owner"), 30, "the status reports the expiry"))
        self.site.new_key(NEW)
        world.until(lambda: all(self.status_of_encryption(bridge, name) == 200 for name in (BRIEF, NEW)), 15, "both keys encrypt again")

        self.owner.run("renew")  # for bridges of 0.3, which believe the expiry in the text
        self.check_decryption(self.release)

    def step_4_an_expired_policy_can_be_renewed(self):
        net, w = self.site.net, self.site.w
        net.person("policy").run("document", "renew", "policy-plain.note", "--expires", "1h", "--key", net.person("policy").key,
                                 "--key", self.owner.key)
        self.site.new_status()
        w.jump(2 * HOUR)
        self.assertNotEqual(self.start().ask("PUT", f"/v1/transit/decrypt/{OLD}", {"ciphertext": self.ciphertexts[OLD]})[0], 200)
        change = json.loads(net.person("roster").run(*self.advice("policy document plain"), "--json").out)["id"]
        for holder in ("root-a", "root-b", "roster", "inventory", "policy", "owner-dba"):
            net.person(holder).run("change", "sign", change, "--yes", "--wait", "0")
        net.person("status").run("change", "apply", change)
        self.check_decryption()


if __name__ == "__main__":
    unittest.main()
