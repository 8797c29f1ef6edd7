#!/usr/bin/python3
# expiry_test: the keys that release 0.3 has stored are protected, and no expiry ends decryption for good.
import json
import os
import pathlib
import re
import shlex
import time
import unittest

import bridges
import testnet
import wording
import world
from enfilade_ref import note, walk
from story import story

OLD, BRIEF, NEW = "shop/old", "shop/old-brief", "shop/new-brief"
HOUR = 3600


def store_old_key(site, name, lifetime_s):
    """As release 0.3 has stored it: no line marks it as a key, and its copy expires too. Returns the name of that copy."""
    w, file, copy = site.w, site.w.dir / "key.note", f"{name}/2026121900000000001"
    value = f"enfilade-bridge-key/v1\n{copy}\n{os.urandom(32).hex()}\n"
    expires = time.strftime("%FT%TZ", time.gmtime(time.time() + lifetime_s))
    for each in (copy, name):
        file.unlink(missing_ok=True)
        w.seal(to=["gate:1:n1"], secret=value, id_=walk.secret_name_id(w.domain, note.vkey_read(w.owner).public, each).hex(), out=file)
        text = file.read_text().partition("\n\n")[0].replace("\nissued: ", f"\n# secret-name: {each}\nissued: ") + "\n"
        text = re.sub(r"(?m)^expires: .*", f"expires: {expires}", re.sub("# bridge-key: .*\n", "", text))
        file.write_text(testnet.signer(pathlib.Path(site.owner.key), f"{w.domain}/owner/dba")(text))
        site.owner.run("network", "publish", file)
    site.wait_for_secrets(name)
    return copy


@story
class Expiry(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = site = bridges.Site("bridge-expiry", fake_clock=True)
        cls.addClassCleanup(site.close)
        cls.owner = site.owner
        cls.copies = {OLD: store_old_key(site, OLD, 80 * testnet.DAY), BRIEF: store_old_key(site, BRIEF, HOUR)}
        bridge = site.start("vault", "--socket", "s", "--key", OLD, "--key", BRIEF)
        cls.ciphertexts = {name: bridge.encrypt(name, b"text") for name in (OLD, BRIEF)}
        bridge.stop()

    def start(self):
        keys = ["--key", OLD, "--key", BRIEF, "--key", NEW]
        return self.site.start("vault", "--socket", f"s{self.site.started}", "--wait", "0", "--retry-after", "0", *keys)

    def status_of_encryption(self, bridge, name):
        return bridge.ask("PUT", f"/v1/transit/encrypt/{name}", {"plaintext": "eA=="})[0]

    def check_decryption(self):
        bridge = self.start()
        self.assertEqual({name: bridge.decrypt(name, text) for name, text in self.ciphertexts.items()}, dict.fromkeys(self.ciphertexts, b"text"))
        bridge.stop()

    def advice(self, subject):
        """The command that `network status` gives for this expiry, or None."""
        found = re.search(rf"{subject}.*?{wording.RENEW_WITH} `enfilade ([^`]*)`",
                          " ".join(self.owner.run("network", "status", "--full", code=None).out.split()))
        return found and shlex.split(found[1])

    def step_1_old_and_new_keys_work_together(self):
        self.site.new_key(NEW, "--expires", "1h")
        before = self.site.secrets(NEW)
        self.assertEqual((self.site.key_command(NEW, "--expires", "600s").code, self.site.secrets(NEW)), (2, before),
                         "an earlier end needs --earlier")
        self.ciphertexts[NEW] = self.start().encrypt(NEW, b"text")
        self.check_decryption()

    def step_2_old_keys_are_protected(self):
        for name in (OLD, self.copies[OLD]):
            self.assertIn("is a key of enfilade-bridge", self.owner.run("secret", "put", name, stdin=b"x", code=2).err)
        self.owner.run("secret", "rm", self.copies[OLD], "--yes")
        self.assertIn("may be the current key", self.owner.run("secret", "destroy", self.copies[OLD], "--yes", code=2).err)
        self.assertNotIn("secret rm", self.site.key_command(OLD).err)
        self.owner.run("secret", "restore", self.copies[OLD])
        self.site.new_key(OLD)
        self.check_decryption()

    def step_3_expiry_ends_only_encryption(self):
        self.site.w.jump(2 * HOUR)
        self.check_decryption()
        bridge = self.start()
        self.assertEqual([self.status_of_encryption(bridge, name) == 200 for name in (OLD, BRIEF, NEW)], [True, False, False])
        never = {row["name"] for row in self.site.secrets("shop/") if row["expires"].startswith("9999")}
        self.assertEqual({row["name"] for row in self.site.secrets("shop/")} - never, {BRIEF, NEW})

        self.owner.run(*world.until(lambda: self.advice(f"{BRIEF} of owner"), 30, "the status reports the expiry"))
        self.site.new_key(NEW)
        world.until(lambda: all(self.status_of_encryption(bridge, name) == 200 for name in (BRIEF, NEW)), 15, "both keys encrypt again")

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
