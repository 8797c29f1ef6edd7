#!/usr/bin/python3
# vault_test: the real Vault and SOPS, set up as the manual says. The cases share one network, and run in order.
import json
import subprocess
import unittest
import urllib.request

import bridges
import installed
import world

VAULT, SOPS = installed.require("vault"), installed.require("sops")
DENIAL = "denial [0-9a-f]{32}"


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
        request = urllib.request.Request(f"http://{self.address}/v1/{path}", body and json.dumps(body).encode(), {"X-Vault-Token": token},
                                         method=method)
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

    def decrypt_with_sops(self, *arguments):
        self.bridges["sops"].forget()
        env = self.env | {"VAULT_TOKEN": (self.site.home / "sops.token").read_text().strip()}
        return world.execute([SOPS, *(arguments or ["decrypt"]), "secret.yaml"], env, cwd=self.site.home)

    def test_1_vault_unseals_itself_before_and_after_a_rotation(self):
        self.seal.run("enfilade-bridge key", self.site.owner.env)
        self.bridges["vault"] = bridge = self.seal.start_bridge()
        process, _ = self.start_vault()
        token = self.ask("PUT", "sys/init", {"recovery_shares": 1, "recovery_threshold": 1})["root_token"]
        self.wait_until_unsealed()
        self.ask("PUT", "cubbyhole/test", {"value": "kept"}, token)
        self.assertEqual(bridge.log().count("opened"), 1)
        first = self.site.secrets("shop/vault/")[0]["name"]
        for is_rotating in (False, True):
            self.stop_vault(process)
            if is_rotating:
                self.seal.run("enfilade-bridge key", self.site.owner.env)
            bridge.stop()
            self.bridges["vault"] = bridge = self.seal.start_bridge()
            process, _ = self.start_vault()
            self.wait_until_unsealed()
            self.assertEqual(self.ask("GET", "cubbyhole/test", token=token)["data"], {"value": "kept"})
            self.assertEqual((bridge.walks("shop/vault"), bridge.walks(first)), (1, int(is_rotating)))

    def test_2_kv_get(self):
        self.site.put("shop/db", b'{"user": "shop", "password": "hunter2"}')
        bridge = self.site.start("vault", "--socket", "app.sock", "--secret", "shop/db")
        self.assertEqual(bridges.Recipe(self.site, "The Vault API").run("vault kv get", self.env), "hunter2")
        table = world.execute([VAULT, "kv", "get", "secret/shop/db"], self.env | {"VAULT_ADDR": f"unix://{bridge.address}"})
        self.assertRegex(table.out, r"password +hunter2\nuser +shop", table.err)

    def test_3_sops_decrypts_before_and_after_a_rotation(self):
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
        self.assertEqual(self.decrypt_with_sops("rotate", "-i").code, 0)
        self.assertIn(f"vault:v{second}:", secret.read_text())
        self.assertEqual(self.decrypt_with_sops().out, plain)

    def test_4_a_changed_machine_stays_sealed(self):
        self.addCleanup(self.site.restore_machine)
        self.site.change_machine()
        self.check_vault_is_refused(DENIAL)
        done = self.decrypt_with_sops()
        self.assertEqual((done.code != 0, done.out, "403" in done.err), (True, "", True), done.err)

    def test_5_a_revoked_machine_stays_sealed(self):
        self.assertEqual(self.decrypt_with_sops().code, 0)
        self.site.revoke_machine()
        self.check_vault_is_refused("revoked")
        done = self.decrypt_with_sops()
        self.assertEqual((done.code != 0, done.out, "revoked" in done.err), (True, "", True), done.err)


if __name__ == "__main__":
    unittest.main()
