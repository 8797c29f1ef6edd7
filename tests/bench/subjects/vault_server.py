# vault_server: runs one Raft node of Vault on loopback, with TLS, certificate login and a file audit device.
import contextlib
import http.client
import json
import ssl
import subprocess

import figures
import installed
import world

PROGRAM = installed.find("vault")


class Vault:
    """It holds one secret, and runs until the ExitStack closes. The server and its clients use the same certificate."""

    def __init__(self, stack, folder, address, secret):
        folder.mkdir()
        pem, self.address = str(folder / "tls.pem"), f"{address}:8200"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=vault",
                        "-addext", f"subjectAltName=IP:{address}", "-keyout", pem, "-out", pem], check=True, capture_output=True)
        self.tls = ssl.create_default_context(cafile=pem)
        self.tls.load_cert_chain(pem)

        self.env = {"HOME": str(folder), "VAULT_ADDR": f"https://{self.address}", "VAULT_CACERT": pem}
        (folder / "config.json").write_text(json.dumps({
            "storage": {"raft": {"path": str(folder)}}, "api_addr": self.env["VAULT_ADDR"], "cluster_addr": f"https://{address}:8201",
            "listener": {"tcp": {"address": self.address, "tls_cert_file": pem, "tls_key_file": pem}}, "disable_mlock": True, "log_level": "error"}))
        self.process = stack.enter_context(subprocess.Popen([PROGRAM, "server", "-config", folder / "config.json"], env=self.env,
                                                            stdout=subprocess.DEVNULL))
        stack.callback(self.process.kill)

        world.until(lambda: self.answers("sys/seal-status"), 120, "Vault listens")
        with self.connect() as connection:
            keys = ask(connection, "sys/init", {"secret_shares": 1, "secret_threshold": 1})
            self.root_token = keys["root_token"]
            ask(connection, "sys/unseal", {"key": keys["keys"][0]})
            world.until(lambda: self.answers("sys/health"), 120, "Vault is active")
            for path, body in {"sys/audit/file": {"type": "file", "options": {"file_path": str(folder / "audit.log")}},
                               "sys/mounts/kv": {"type": "kv"}, "kv/secret": {"value": secret.decode()}, "sys/auth/cert": {"type": "cert"},
                               "sys/policy/reader": {"policy": 'path "kv/*" { capabilities = ["read"] }'},
                               "auth/cert/certs/reader": {"certificate": (folder / "tls.pem").read_text(), "policies": "reader"}}.items():
                ask(connection, path, body, self.root_token)

    def connect(self):
        return contextlib.closing(http.client.HTTPSConnection(self.address, context=self.tls))

    def answers(self, path):
        with contextlib.suppress(OSError), self.connect() as connection:
            return ask(connection, path)

    def log_in_and_read(self):
        with figures.Meter() as used, self.connect() as connection:
            token = self.env["VAULT_TOKEN"] = ask(connection, "auth/cert/login", {})["auth"]["client_token"]
            value = ask(connection, "kv/secret", token=token)["data"]["value"]
        return figures.Used(used.wall_s, 0, value.encode())

    def read_with_command(self):
        """Uses the token of the last login."""
        return figures.command([PROGRAM, "read", "-field=value", "kv/secret"], env=self.env)


def ask(connection, path, body=None, token=""):
    connection.request("GET" if body is None else "POST", f"/v1/{path}", None if body is None else json.dumps(body), {"X-Vault-Token": token})
    answer = connection.getresponse()
    if answer.status >= 300:
        raise OSError(f"{path}: {answer.read().decode()}")
    return json.loads(answer.read() or "null")
