#!/usr/bin/python3
# vault_test: the real Vault and SOPS, set up as the manual says. The cases share one network, and run in order.
import json
import subprocess
import unittest
import urllib.request

import bridges
import installed
import world
from story import story

VAULT, SOPS = installed.require("vault"), installed.require("sops")
DENIAL = "denial [0-9a-f]{32}"


@story
class Vault(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = site = bridges.Site("bridge-vault")
        cls.addClassCleanup(site.close)
        cls.address = f"{site.w.subnet}.201:8200"
        cls.env = {"HOME": str(site.home), "PATH": f"{installed.CONDA}/bin:{site.env['PATH']}", "CHECKPOINT_DISABLE": "1",
                   "SOPS_DISABLE_VERSION_CHECK": "1"}
        cls.seal, cls.sops = bridges.Recipe(site, "Unseal Vault"), bridges.Recipe(site, "SOPS")
        cls.bridges = {}

    def ask(self, method, path, body=None, token=""):
        request = urllib.request.Request(f"http://{self.address}/v1/{path}", None if body is None else json.dumps(body).encode(),
                                         {"X-Vault-Token": token}, method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=bridges.WAIT_S) as answer:
            return json.loads(answer.read() or "null")

    def answers(self, path):
        try:
            return self.ask("GET", path)
        except OSError:
            return None

    def start_vault(self):
        """Returns the process and its log, once it answers or has exited."""
        config, log = self.site.home / "vault.hcl", self.site.home / "vault.log"
        config.write_text(f'storage "file" {{ path = "data" }}\ndisable_mlock = true\napi_addr = "http://{self.address}"\n'
                          f'listener "tcp" {{\n address = "{self.address}"\n tls_disable = true\n}}\n' + self.seal.block('seal "transit"'))
        with open(log, "wb") as output:
            process = subprocess.Popen([VAULT, "server", "-config", config], env=self.env, cwd=self.site.home, stdout=output, stderr=output)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        world.until(lambda: process.poll() is not None or self.answers("sys/seal-status"), 30, "Vault has started")
        return process, log

    def stop_vault(self, process):
        process.terminate()
        process.wait(bridges.WAIT_S)

    def wait_until_unsealed(self):
        world.until(lambda: self.answers("sys/health"), 30, "Vault has unsealed itself")

    def check_vault_is_refused(self, why):
        self.bridges["vault"].forget()
        process, log = self.start_vault()
        self.assertEqual(process.wait(bridges.WAIT_S), 1)
        self.assertRegex(log.read_text(), why)

    def decrypt_with_sops(self):
        self.bridges["sops"].forget()
        env = self.env | {"VAULT_TOKEN": (self.site.home / "sops.token").read_text().strip()}
        return world.execute([SOPS, "decrypt", "secret.yaml"], env, cwd=self.site.home)

    def restart_vault(self, process):
        self.stop_vault(process)
        process, log = self.start_vault()
        self.wait_until_unsealed()
        return process, log

    def step_1_vault_unseals_itself_through_a_rotation(self):
        owner = self.site.owner.env
        self.seal.run("enfilade-bridge key", owner)
        self.bridges["vault"] = bridge = self.seal.start_bridge()
        process, _ = self.start_vault()
        initialised = self.ask("PUT", "sys/init", {"recovery_shares": 1, "recovery_threshold": 1})
        token = initialised["root_token"]
        self.wait_until_unsealed()
        self.ask("PUT", "cubbyhole/test", {"value": "kept"}, token)
        process, _ = self.restart_vault(process)
        self.assertEqual(bridge.log().count("opened"), 1)
        old = self.site.secrets("shop/vault/")[0]["name"]
        steps = bridges.Recipe(self.site, "Rotate a key", NAME="shop/vault", OLD=old.rpartition("/")[2])
        with bridge.noticing("shop/vault"):
            steps.run("enfilade-bridge key", owner)

        steps.run("secret rm", owner)  # too early, because Vault has not restarted
        self.stop_vault(process)
        process, log = self.start_vault()
        world.until(lambda: f"'{old}' was removed" in log.read_text(), 30, "Vault reports the missing key")
        self.assertTrue(self.answers("sys/seal-status")["sealed"])
        steps.run("secret restore", owner)
        self.wait_until_unsealed()
        world.until(lambda: "upgrading stored keys" in log.read_text(), 15, "Vault moves to the new key")

        with bridge.noticing(old):
            steps.run("secret rm", owner)
        process, _ = self.restart_vault(process)
        status = world.execute([VAULT, "status"], self.env | {"VAULT_ADDR": f"http://{self.address}"})
        self.assertRegex(status.out, "Sealed +false", status.err)

        steps.destroy(*old.rsplit("/", 1))
        bridge.stop()
        self.bridges["vault"] = self.seal.start_bridge()
        self.restart_vault(process)
        self.assertEqual(self.ask("GET", "cubbyhole/test", token=token)["data"], {"value": "kept"})
        attempt = self.ask("PUT", "sys/generate-root/attempt", {}, token)
        recovered = self.ask("PUT", "sys/generate-root/update", {"nonce": attempt["nonce"], "key": initialised["recovery_keys"][0]}, token)
        self.assertTrue(recovered["complete"], "the recovery key has moved too")

    def step_2_kv_get(self):
        self.site.put("shop/db", b'{"user": "shop", "password": "hunter2"}')
        bridge = self.site.start("vault", "--socket", "app.sock", "--secret", "shop/db")
        self.assertEqual(bridges.Recipe(self.site, "Read secrets with Vault's clients").run("vault kv get", self.env), "hunter2")
        table = world.execute([VAULT, "kv", "get", "secret/shop/db"], self.env | {"VAULT_ADDR": f"unix://{bridge.address}"})
        self.assertRegex(table.out, r"password +hunter2\nuser +shop", table.err)

    def step_3_sops_decrypts_before_and_after_a_rotation(self):
        plain, secret = "password: hunter2\n", self.site.home / "secret.yaml"
        (self.site.home / "plain.yaml").write_text(plain)
        self.sops.run("enfilade-bridge key", self.site.owner.env)
        self.sops.run("openssl rand", self.env)
        bridge = self.sops.start_bridge()
        self.assertEqual(self.sops.run("sops encrypt", self.env), plain)
        self.assertNotIn("hunter2", secret.read_text())
        second = self.site.new_key("shop/sops")
        bridge.stop()
        self.bridges["sops"] = self.sops.start_bridge()
        self.assertEqual(self.decrypt_with_sops().out, plain)
        token = {"VAULT_TOKEN": (self.site.home / "sops.token").read_text().strip()}
        bridges.Recipe(self.site, "Rotate a key").run("sops rotate", self.env | token)
        self.assertIn(f"vault:v{second}:", secret.read_text())
        self.assertEqual(self.decrypt_with_sops().out, plain)

    def step_4_a_changed_machine_stays_sealed(self):
        self.addCleanup(self.site.restore_machine)
        self.site.change_machine()
        self.check_vault_is_refused(DENIAL)
        done = self.decrypt_with_sops()
        self.assertEqual((done.code != 0, done.out, "403" in done.err), (True, "", True), done.err)

    def step_5_a_revoked_machine_stays_sealed(self):
        self.assertEqual(self.decrypt_with_sops().code, 0)
        self.site.revoke_machine()
        self.check_vault_is_refused("revoked")
        done = self.decrypt_with_sops()
        self.assertEqual((done.code != 0, done.out, "revoked" in done.err), (True, "", True), done.err)


if __name__ == "__main__":
    unittest.main()
