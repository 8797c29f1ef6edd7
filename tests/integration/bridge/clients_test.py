#!/usr/bin/python3
# clients_test: the bridge answers like a real Vault, and Vault's clients work with it.
import base64
import http.client
import json
import pathlib
import shutil
import subprocess
import unittest

import bridges
import installed
import world

try:
    import hvac
except ImportError:
    installed.missing("python3-hvac")

VAULT, TOFU, NODE = installed.require("vault"), installed.require("tofu"), installed.require("node")
CURL, JAVA = installed.require("curl"), installed.require("java")
PROVIDERS, NODE_MODULES = installed.CONDA / "plugins", installed.CONDA / "lib/node_modules"
if not (PROVIDERS / "registry.terraform.io/hashicorp/vault").is_dir():
    installed.missing("terraform-provider-vault")
if not (NODE_MODULES / "node-vault").is_dir():
    installed.missing("node-vault")
TOKEN = "0123456789abcdef0123"
DB = '{"password": "correct horse", "client_id": 104567890123456789012, "ratio": 0.1, "limit": 1.50e3}'
ENCRYPT, DECRYPT, REWRAP = "transit/encrypt/k", "transit/decrypt/k", "transit/rewrap/k"
# These members name the server, its keys or the time, so only their types must agree.
OWN_VALUES = {"request_id", "version", "server_time_utc", "accessor", "display_name", "description", "created_time", "updated_time",
              "ciphertext", "error"}


def ask(address, method, path, body=None, token=TOKEN):
    """Returns the status and the JSON, in which a fraction is a tuple with its digits."""
    connection = http.client.HTTPConnection(address, timeout=bridges.WAIT_S)
    try:
        connection.request(method, f"/v1/{path}", json.dumps(body) if isinstance(body, dict) else body, {"X-Vault-Token": token} if token else {})
        response = connection.getresponse()
        return response.status, json.loads(response.read() or "null", parse_float=lambda digits: (digits,))
    finally:
        connection.close()


def differences(ours, theirs, path=""):
    """The members of our answer that Vault's lacks, or has with another value."""
    if isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        return {found for pair in zip(ours, theirs) for found in differences(*pair, path)}
    if not isinstance(ours, dict) or not isinstance(theirs, dict):
        is_own = path.rpartition(".")[2] in OWN_VALUES | {"errors"}
        return set() if type(ours) is type(theirs) and (is_own or ours == theirs) else {path}
    return {found for key in ours for found in differences(ours[key], theirs.get(key, ...), f"{path}.{key}".lstrip("."))}


class Clients(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = site = bridges.Site("bridge-clients")
        cls.addClassCleanup(site.close)
        cls.id = site.new_key("shop/k")
        site.put("shop/db", DB.encode())
        cls.token_file = site.home / "token"
        cls.token_file.touch(0o600)
        cls.token_file.write_text(TOKEN)
        listen = f"localhost:{site.w.localhost_ports()[0]}"
        cls.bridge = site.start("vault", "--listen", listen, "--token-file", cls.token_file, "--key", "k=shop/k", "--secret", "db=shop/db",
                                "--hold", "1h30m")
        cls.url = f"http://{cls.bridge.address}"
        cls.env = {"HOME": str(site.home), "PATH": site.env["PATH"], "CHECKPOINT_DISABLE": "1", "VAULT_ADDR": cls.url}

    def vault(self, *arguments, code=0, stdin=b"", **env):
        done = world.execute([VAULT, *arguments], self.env | env, cwd=self.site.home, stdin=stdin)
        self.assertEqual(done.code, code, done.out + done.err)
        return done.out

    # ---- beside a real Vault

    def start_real_vault(self):
        self.real, log = f"{self.site.w.subnet}.201:8200", self.site.home / "vault.log"
        with open(log, "wb") as output:
            process = subprocess.Popen([VAULT, "server", "-dev", "-dev-no-store-token", f"-dev-root-token-id={TOKEN}",
                                        f"-dev-listen-address={self.real}"], env=self.env, stdout=output, stderr=output)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        world.until(lambda: "Root Token" in log.read_text(), 60, "Vault has started")
        self.assertEqual(ask(self.real, "POST", "sys/mounts/transit", {"type": "transit"})[0], 204)
        self.assertLess(ask(self.real, "POST", "transit/keys/k", {})[0], 300)
        world.until(lambda: ask(self.real, "POST", "secret/data/db", f'{{"data": {DB}}}')[0] == 200, 30, "Vault stores the secret")

    def compare(self, method, path, body=None, token=TOKEN, differs=(), real_body=None):
        """Sends the request to both, and returns both answers. `differs` lists the members in which the bridge is not a Vault."""
        status, ours = ask(self.bridge.address, method, path, body, token)
        real_status, theirs = ask(self.real, method, path, real_body or body, token)
        with self.subTest(path=path, body=body):
            self.assertEqual((status, differences(ours, theirs)), (real_status, set(differs)), (ours, theirs))
            self.assertLessEqual(set(theirs or ()) & {"errors", "data", "auth", "lease_id", "lease_duration", "renewable", "warnings"},
                                 set(ours or ()))
        return ours, theirs

    def compare_first_questions(self):
        for token in (TOKEN, None, "wrong"):
            self.compare("GET", "sys/health", token=token)
            self.compare("GET", "sys/seal-status", token=token, differs={"type", "t", "n", "storage_type"})
        for method, path in (("HEAD", "sys/health"), ("GET", "sys/health?activecode=299&standbyok=true"), ("GET", "sys/init"),
                             ("GET", "sys/leader"), ("GET", "sys/mounts"), ("GET", "auth/token/lookup-self"),
                             ("PUT", "auth/token/renew-self"), ("GET", "transit/keys/k"), ("GET", "secret/data/db")):
            self.assertEqual(ask(self.bridge.address, method, path, token=None)[0], ask(self.real, method, path, token=None)[0], path)
        self.compare("GET", "sys/init")
        self.compare("GET", "sys/leader")
        self.compare("GET", "auth/token/lookup-self", differs={"data.policies"})

    def compare_renewal(self):
        """Vault renews only a token that expires."""
        expiring = ask(self.real, "POST", "auth/token/create", {"policies": ["default"], "period": "1h", "no_parent": True})[1]["auth"]
        ours = ask(self.bridge.address, "PUT", "auth/token/renew-self", {"increment": 60})
        theirs = ask(self.real, "PUT", "auth/token/renew-self", {"increment": 60}, expiring["client_token"])
        self.assertEqual((ours[0], differences(ours[1], theirs[1])),
                         (theirs[0], {f"auth.{name}" for name in ("client_token", "policies", "token_policies", "renewable", "lease_duration")}))

    def compare_mounts_and_metadata(self):
        self.assertEqual(set(self.compare("GET", "sys/mounts")[0]["data"]), {"secret/", "transit/"})
        repeated = {"description", "local", "seal_wrap", "external_entropy_access", "type", "options"}
        for path in ("secret/db", "transit/keys/k"):
            self.compare("GET", f"sys/internal/ui/mounts/{path}", differs=repeated)
        self.assertEqual(set(self.compare("GET", "sys/internal/ui/mounts")[0]["data"]["secret"]), {"secret/", "transit/"})
        self.compare("GET", "sys/mounts/secret", differs={"data.path"})
        key, real_key = self.compare("GET", "transit/keys/k", differs={"data.supports_derivation", "data.keys.1", "data.key_id"})
        self.assertEqual(set(key["data"]), set(real_key["data"]) | {"key_id"})
        self.assertAlmostEqual(key["data"]["keys"]["1"], real_key["data"]["keys"]["1"], delta=2 * 86400)
        secret = self.compare("GET", "secret/data/db", differs={"data.data.client_id", "data.data.limit"})[0]  # Vault rounds numbers
        self.assertEqual(secret["data"]["data"], json.loads(DB, parse_float=lambda digits: (digits,)))
        self.compare("GET", "secret/metadata/db")
        for path in ("transit/keys/absent", "secret/data/absent", "secret/data/db?version=2", "secret/metadata/absent"):
            self.compare("GET", path)

    def compare_transit(self):
        good, bad = {"plaintext": base64.encodebytes(bytes(range(200))).decode(), "reference": "r"}, {"plaintext": "!"}
        for body in ({"plaintext": "aGVsbG8"}, {"plaintext": "aGVs bG8="}, {"plaintext": "", "type": "aes256-gcm96"}, {"batch_input": []},
                     {"batch_input": [good, bad]}, {"batch_input": [good, bad], "partial_failure_response_code": 207},
                     {"batch_input": [bad], "partial_failure_response_code": 207}, bad | {"batch_input": [good]}):
            self.compare("PUT", ENCRYPT, body)
        answers = self.compare("PUT", ENCRYPT, {"plaintext": "aGVs\r\nbG8=\n"})
        ours, theirs = ({"ciphertext": answer["data"]["ciphertext"] + "\n"} for answer in answers)
        self.assertEqual(self.compare("PUT", DECRYPT, ours, real_body=theirs)[0]["data"], {"plaintext": "aGVsbG8="})
        self.compare("PUT", REWRAP, ours, real_body=theirs)
        ours, theirs = ([{"ciphertext": item["ciphertext"], "reference": item["reference"]} for item in answer["data"]["batch_results"]]
                        for answer in self.compare("PUT", ENCRYPT, {"batch_input": [good, {"plaintext": ""}, {"plaintext": "eA=="}]}))
        for more in ([], [{"ciphertext": "vault:v1:AAAA"}]):
            answers = self.compare("PUT", DECRYPT, {"batch_input": ours + more}, real_body={"batch_input": theirs + more})
            self.assertEqual(*(answer["data"]["batch_results"][:3] for answer in answers))
        self.compare("PUT", REWRAP, {"batch_input": ours}, real_body={"batch_input": theirs})

    def compare_data_keys(self):
        for body in (None, {"bits": 128}, {"bits": "512"}, {"bits": 100}):
            self.compare("PUT", "transit/datakey/wrapped/k", body)
        answers = self.compare("PUT", "transit/datakey/plaintext/k", differs={"data.plaintext"})
        self.assertEqual(*({name: len(str(value)) for name, value in answer["data"].items() if name != "ciphertext"} for answer in answers))

    def compare_refusals(self):
        """The bridge uses Vault's words, but always the status 400."""
        for method, path, words in (("POST", "transit/absent/k", "unsupported path"), ("DELETE", ENCRYPT, "unsupported operation")):
            for address in (self.bridge.address, self.real):
                self.assertIn(words, ask(address, method, path)[1]["errors"][0])

    def import_from_vault(self):
        """Tests `enfilade secret import` here, because a real Vault is running."""
        real = {"VAULT_ADDR": f"http://{self.real}", "VAULT_TOKEN": TOKEN}
        self.assertEqual(ask(self.real, "POST", "sys/mounts/old", {"type": "kv", "options": {"version": "1"}})[0], 204)
        self.assertEqual(ask(self.real, "POST", "old/db", DB)[0], 204)
        for path, form in (("secret/db", "json"), ("old/db", "json"), ("secret/db", "yaml")):
            prefix = f"shop/{form}/{path}/"
            self.site.owner.run("secret", "import", prefix, stdin=self.vault("kv", "get", f"-format={form}", path, **real).encode())
            self.assertEqual([row["name"] for row in self.site.secrets(prefix)], [prefix + key for key in sorted(json.loads(DB))])
        self.site.wait_for_secrets("shop/json/secret/db/")
        printed = json.loads(self.vault("kv", "get", "-format=json", "secret/db", **real), parse_int=str, parse_float=str)
        for key, value in printed["data"]["data"].items():  # Vault itself has rounded the long number
            self.assertEqual(world.execute([world.BIN / "enfilade", "secret", "get", f"shop/json/secret/db/{key}"], self.site.env).out, value)

    def test_answers_agree_with_vault(self):
        self.start_real_vault()
        self.compare_first_questions()
        self.compare_renewal()
        self.compare_mounts_and_metadata()
        self.compare_transit()
        self.compare_data_keys()
        self.compare_refusals()
        self.import_from_vault()

    # ---- clients

    def test_the_vault_command(self):
        self.assertRegex(self.vault("status"), "Sealed +false")
        self.vault("login", "-", stdin=b"a wrong token", code=2)
        self.assertRegex(self.vault("login", "-", stdin=TOKEN.encode()), "token_renewable +false")
        self.addCleanup((self.site.home / ".vault-token").unlink)
        self.assertRegex(self.vault("token", "lookup"), "ttl +0s")
        self.assertIn(TOKEN, self.vault("token", "renew"))
        self.assertRegex(self.vault("secrets", "list"), r"secret/ +kv .*\ntransit/ +transit")
        status, answer = ask(self.bridge.address, "GET", "secret/metadata/?list=true")  # after 404, `vault kv list` would say that there is none
        self.assertEqual((status, "does not list" in answer["errors"][0]), (400, True))
        self.assertRegex(self.vault("read", "transit/keys/k"), rf"key_id +{self.id}\n(.*\n)*latest_version +1\n")
        self.assertRegex(self.vault("kv", "get", "secret/db"), r"client_id +104567890123456789012\n(.*\n)*ratio +0\.1\n")
        ciphertext = self.vault("write", "-field=ciphertext", ENCRYPT, "plaintext=-", stdin=base64.encodebytes(bytes(100)))
        self.assertEqual(base64.b64decode(ask(self.bridge.address, "PUT", DECRYPT, {"ciphertext": ciphertext})[1]["data"]["plaintext"]), bytes(100))

    def test_the_vault_command_gets_no_value_in_place_of_a_protection(self):
        self.assertIn("correct horse", self.vault("kv", "get", "secret/db", VAULT_TOKEN=TOKEN))
        for option in ("-wrap-ttl=60s", "-namespace=staging", "-mfa=totp:123456"):
            self.assertEqual(self.vault("kv", "get", option, "secret/db", code=2, VAULT_TOKEN=TOKEN), "")
        self.assertEqual(self.vault("write", "-f", "transit/datakey/plaintext/k", code=2, VAULT_TOKEN=TOKEN, VAULT_WRAP_TTL="1m"), "")
        self.assertRegex(self.vault("write", "-f", "transit/datakey/plaintext/k", VAULT_TOKEN=TOKEN), r"plaintext +\S{44}\n")

    def test_clients_that_wait_before_they_send_a_body(self):
        """curl would send it after a second, so it gets longer to wait than to finish."""
        url, body = f"{self.url}/v1/{ENCRYPT}", '{"plaintext": "aGk="}'
        curl = [CURL, "-sS", "-H", f"X-Vault-Token: {TOKEN}", "-H", "Expect: 100-continue", "--expect100-timeout", "60", "-m", "30", "-d", body, url]
        for command in (curl, [JAVA, pathlib.Path(__file__).with_name("Expecting.java"), url, body]):
            with self.subTest(command[0]):
                done = world.execute(command, self.env | {"VAULT_TOKEN": TOKEN})
                self.assertEqual(done.code, 0, done.err)
                self.assertEqual(ask(self.bridge.address, "PUT", DECRYPT, json.loads(done.out)["data"])[1]["data"], {"plaintext": "aGk="})

    def test_vault_agent_renders_a_template(self):
        (self.site.home / "agent.hcl").write_text(f"""
            auto_auth {{
              method "token_file" {{ config = {{ token_file_path = "{self.token_file}" }} }}
            }}
            template {{
              contents = "{{{{ with secret \\"secret/db\\" }}}}{{{{ .Data.data.password }}}} {{{{ .Data.data.client_id }}}}{{{{ end }}}}"
              destination = "rendered"
            }}""")
        self.vault("agent", "-config", "agent.hcl", "-exit-after-auth")
        self.assertEqual((self.site.home / "rendered").read_text(), "correct horse 104567890123456789012")

    def hvac_client(self, token):
        client = hvac.Client(self.url, token)
        client.adapter.session.trust_env = False
        self.addCleanup(client.adapter.close)
        return client

    def test_hvac(self):
        client = self.hvac_client(TOKEN)
        self.assertEqual((client.is_authenticated(), self.hvac_client("wrong").is_authenticated()), (True, False))
        self.assertEqual((client.sys.is_initialized(), client.sys.is_sealed(), client.sys.read_health_status().status_code), (True, False, 200))
        self.assertEqual(client.auth.token.renew_self()["auth"]["client_token"], TOKEN)
        self.assertEqual(client.sys.list_mounted_secrets_engines()["secret/"]["options"], {"version": "2"})
        self.assertEqual(client.secrets.kv.read_secret_version("db")["data"]["data"], json.loads(DB))
        self.assertEqual(client.secrets.kv.read_secret_metadata("db")["data"]["current_version"], 1)
        transit = client.secrets.transit
        self.assertEqual(transit.read_key("k")["data"]["type"], "aes256-gcm96")
        data_key = transit.generate_data_key("k", "plaintext")["data"]
        self.assertEqual(transit.decrypt_data("k", data_key["ciphertext"])["data"]["plaintext"], data_key["plaintext"])
        results = transit.encrypt_data("k", "", batch_input=[{"plaintext": "YQ=="}, {"plaintext": "Yg==\n"}])["data"]["batch_results"]
        results = transit.decrypt_data("k", "", batch_input=[{"ciphertext": item["ciphertext"]} for item in results])["data"]["batch_results"]
        self.assertEqual([item["plaintext"] for item in results], ["YQ==", "Yg=="])

    def test_node_vault(self):
        script = pathlib.Path(__file__).with_name("node_vault.js")
        done = world.execute([NODE, script], self.env | {"VAULT_TOKEN": TOKEN, "NODE_PATH": str(NODE_MODULES)})
        self.assertEqual(done.code, 0, done.err)
        results = json.loads(done.out)
        self.assertEqual([(status, "does not list" in message) for status, message in results.pop("lists")], [(400, True)] * 2)
        self.assertEqual(results, {"sealed": False, "password": "correct horse", "plaintext": "aGVsbG8=", "versions": [1, 1], "has_latest": True})

    def tofu(self, *arguments, code=0):
        """Takes the provider from a directory, so that no registry is asked."""
        config = self.site.home / "tofurc"
        config.write_text(f'provider_installation {{\n  filesystem_mirror {{ path = "{PROVIDERS}" }}\n}}\n')
        env = self.env | {"VAULT_TOKEN": TOKEN, "TF_CLI_CONFIG_FILE": str(config)}
        done = world.execute([TOFU, *arguments, "-no-color"], env, cwd=self.site.home)
        self.assertEqual(done.code, code, done.out + done.err)
        return done

    def test_opentofu(self):
        shutil.copy(pathlib.Path(__file__).with_name("opentofu.tf"), self.site.home)
        self.tofu("init")
        self.assertIn("skip_child_token = true", " ".join(self.tofu("plan", "-var", "skips=false", code=1).err.split()))

        self.tofu("apply", "-auto-approve", "-var", "skips=true")
        outputs = {name: output["value"] for name, output in json.loads(self.tofu("output", "-json").out).items()}
        self.assertEqual(outputs, {"passwords": ["correct horse"] * 3, "version": 1, "plaintext": "hello",
                                   "created": self.site.secrets("shop/db")[0]["issued"]})

    def test_opentofu_encrypts_its_state(self):
        site, recipe, project = self.site, bridges.Recipe(self.site, "OpenTofu's state"), self.site.home / "project"
        recipe.run("enfilade-bridge key", site.owner.env | {"PATH": f"{world.BIN}:{site.env['PATH']}"})
        recipe.run("openssl rand", self.env)
        bridge = recipe.start_bridge()
        self.addCleanup(bridge.stop)
        project.mkdir()
        (project / "main.tf").write_text(recipe.block("key_provider") + 'output "greeting" { value = "open sesame" }\n')

        def tofu(*arguments):
            env = self.env | {"BAO_TOKEN": (site.home / "tofu.token").read_text().strip()}
            return world.execute([TOFU, *arguments], env, cwd=project)

        done = tofu("apply", "-auto-approve")
        self.assertEqual(done.code, 0, done.out + done.err)
        self.assertNotIn("sesame", (project / "terraform.tfstate").read_text())

        old = site.secrets("shop/tofu/")[0]["name"]
        site.new_key("shop/tofu")
        bridge.forget()
        self.assertEqual(tofu("apply", "-refresh-only", "-auto-approve").code, 0)
        site.owner.run("secret", "rm", old, "--yes")
        world.until(lambda: world.execute([world.BIN / "enfilade", "secret", "get", old], site.env).code != 0, 15, "the old key is closed")
        bridge.forget()
        self.assertEqual(tofu("output", "-raw", "greeting").out, "open sesame")

    def test_the_status_does_not_wait_for_the_end_of_an_outage(self):
        bridge = self.site.start("vault", "--socket", "patient", "--key", "shop/k", "--wait", "10m")
        self.addCleanup(bridge.stop)
        self.site.w.localnet("stop", "n1")
        try:
            self.assertEqual(bridge.ask("GET", "/v1/sys/health")[0], 503)
            self.assertRegex(self.vault("status", code=2, VAULT_ADDR=f"unix://{self.site.home}/patient"), "Sealed +true")
        finally:
            self.site.w.localnet("start", "n1")
            self.site.net.wait_until_caught_up()
        world.until(lambda: bridge.ask("GET", "/v1/sys/health")[0] == 200, 60, "the bridge has opened its key")

    def test_a_refused_host_is_sealed(self):
        self.addCleanup(self.bridge.forget)
        self.addCleanup(self.site.restore_machine)
        self.site.change_machine()
        self.bridge.forget()
        self.assertRegex(self.vault("status", code=2), "Sealed +true")
        for path, expected in (("sys/health", 503), ("sys/health?sealedcode=299", 299)):
            status, answer = ask(self.bridge.address, "GET", path, token=None)
            self.assertEqual((status, answer["sealed"]), (expected, True))


if __name__ == "__main__":
    unittest.main()
