#!/usr/bin/python3
# keys_test: `enfilade-bridge key`, and what its keys survive. The cases share one network, and run in order.
import base64
import concurrent.futures
import json
import re
import subprocess
import unittest

import bridges
import repairs
import testnet
import wording
import world
from story import story
from testnet import stage

KEY = "shop/k"


@story
class Keys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        tiers = testnet.templates(routine=[stage("gate", bridges.MEASURED)], guarded=[stage("vault", bridges.MEASURED)])
        cls.site = bridges.Site("bridge-keys", 4, repairs.ALLOWED + tiers, operations=("unlock", "restore"))
        cls.addClassCleanup(cls.site.close)
        cls.bridge, cls.ciphertexts = cls.site.start("vault", "--socket", "s", "--key", KEY), {}

    def encrypt_once_more(self):
        self.bridge.forget()
        plain = b"text %d" % len(self.ciphertexts)
        self.ciphertexts[plain] = self.bridge.encrypt(KEY, plain)
        return self.ciphertexts[plain].split(":")[1][1:]

    def check_all(self):
        self.bridge.forget()
        for plain, ciphertext in self.ciphertexts.items():
            self.assertEqual(self.bridge.decrypt(KEY, ciphertext), plain)

    def step_1_a_rotation_keeps_the_choices_and_the_earlier_keys(self):
        first = self.site.new_key(KEY, "--operation", "restore", "--weakest", "guarded")
        self.assertEqual(self.encrypt_once_more(), first)
        self.assertRegex(self.site.key_command(KEY).out, rf"Rotated the key {KEY}. Keep the secret {KEY}/\d{{19}} ")
        self.site.wait_for_secrets(KEY)
        self.assertNotEqual(self.encrypt_once_more(), first)
        self.assertEqual([(row["operation"], row["weakest"]) for row in self.site.secrets(KEY)], [("restore", "guarded")] * 3)
        self.check_all()

    def step_2_rotations_at_once_lose_no_key(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            done = list(pool.map(lambda _: self.site.key_command(KEY, "--json"), range(2)))
        reported = {json.loads(one.out)["secret"] for one in done if one.code == 0}
        self.site.wait_for_secrets(KEY)
        copies = {row["name"] for row in self.site.secrets(KEY + "/")}
        self.assertLessEqual(reported | {f"{KEY}/{self.encrypt_once_more()}"}, copies)
        self.assertEqual(len(reported), sum(one.code == 0 for one in done))

    def step_3_another_secret_is_not_overwritten(self):
        self.site.put("shop/password", b"hunter2")
        done = self.site.key_command("shop/password")
        self.assertEqual((done.code, wording.NOT_A_BRIDGE_KEY in done.err), (2, True), done.err)
        self.assertEqual([row["version"] for row in self.site.secrets("shop/password")], [1])
        done = self.site.key_command("shop/new", "--policy", "absent", "--json")
        self.assertEqual((done.code, done.error, self.site.secrets("shop/new")), (2, "usage", []))

    def step_4_reseal_and_withdrawal(self):
        site, before = self.site, self.site.secrets(KEY)
        site.reseal(KEY)
        site.new_status("--withdraw-older")
        for row in before:
            history = json.loads(site.owner.run("secret", "history", row["name"], "--json").out)
            self.assertGreaterEqual(history["withdrawn_up_to"], row["version"])
        self.check_all()

    def step_5_a_removed_key_decrypts_nothing(self):
        signer = subprocess.Popen([world.BIN / "enfilade", "signer"], env=self.site.net.person("status").env, stderr=subprocess.DEVNULL)
        self.addCleanup(signer.wait)
        self.addCleanup(signer.kill)
        ciphertext = self.ciphertexts.pop(b"text 0")
        self.site.owner.run("secret", "rm", f"{KEY}/{ciphertext.split(':')[1][1:]}", "--yes")

        def is_gone():
            self.bridge.forget()
            return self.bridge.ask("PUT", f"/v1/transit/decrypt/{KEY}", {"ciphertext": ciphertext})[0] == 404
        world.until(is_gone, 15, "the bridge cannot decrypt")
        self.check_all()

    def step_6_a_rotation_is_noticed_while_the_configuration_server_hangs(self):
        w = self.site.w
        before = self.encrypt_once_more()
        w.freeze([w.pid("c1")])
        self.addCleanup(w.thaw, [w.pid("c1")])
        with self.bridge.noticing(KEY):
            self.assertEqual(self.site.key_command(KEY).code, 0)
        self.assertNotIn(before, self.bridge.encrypt(KEY, b"text"))

    def step_7_a_repaired_share_opens_the_key(self):
        w, (plain, ciphertext) = self.site.w, next(iter(self.ciphertexts.items()))
        row = self.site.secrets(f"{KEY}/{ciphertext.split(':')[1][1:]}")[0]
        members = sorted(set(re.findall(r"node: (n\d)", self.site.net.document("c1", "envelope", row["envelope"]))))
        successor, = set(w.nodes) - set(members)
        w.run("repair", "--network", w.net, "--replace", f"{members[0]}={successor}", code=None)  # it is a member of some other keys
        w.localnet("kill", *members)

        def opens():
            bridge = self.site.start("vault", "--socket", f"s{self.site.started}", "--key", KEY, "--wait", "0")
            return bridge.ask("PUT", f"/v1/transit/decrypt/{KEY}", {"ciphertext": ciphertext})[1].get("data")
        self.assertEqual(base64.b64decode(world.until(opens, 15, "the successor alone releases the key")["plaintext"]), plain)


if __name__ == "__main__":
    unittest.main()
