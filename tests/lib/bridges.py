# bridges: a network with an owner and a measured workload, and `enfilade-bridge` running on that workload.
"""    site = Site("demo")
    site.new_key("shop/k")
    bridge = site.start("vault", "--socket", site.home / "s", "--key", "shop/k")
    bridge.decrypt("shop/k", bridge.encrypt("shop/k", b"text"))

The policy admits only the workload's TPM, so the owner cannot open any key."""
import base64
import contextlib
import http.client
import json
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import textwrap

import connected
import shutdown
import testnet
import world
import yaml

PROGRAM = world.BIN / "enfilade-bridge"
MEASURED = testnet.all_of(testnet.ENROLLED, testnet.pcr(14, "00" * 32))
WAIT_S = 180
NOTICE_S = 60  # the manual's promise for a rotation or removal; a bridge asks every 15 s, which leaves room for a busy machine


class Site:
    def __init__(self, name, nodes=1, rules=None, **options):
        rules = rules or testnet.stages(testnet.stage("gate", MEASURED))
        self.w = w = testnet.Network(name, nodes, mirrors=False, tpm=True, rules=rules, sealed_to=(), **options)
        w.make_patient()
        self.net = connected.Connected(network=w)
        self.owner, self.close = self.net.person("owner-dba"), self.net.close
        self.home, self.started = w.dir / "host", 0
        self.home.mkdir()
        config = yaml.safe_load(w.config().read_text())
        for section, key in ((config, "root"), (config["device"], "certificate"), (config["device"], "key")):
            section[key] = shutil.copy(w.config().parent / section[key], self.home)
        (self.home / "documents").mkdir()
        config |= {"documents": "documents", "state": "state", "owners": [{"prefix": "shop/", "owner": w.owner}]}
        self.config = self.home / "client.yaml"
        self.config.write_text(yaml.safe_dump(config, width=1000))
        self.env = w.env | {"HOME": str(self.home), "ENFILADE_CONFIG": str(self.config)}

    def key_command(self, *arguments):
        return world.execute([world.BIN / PROGRAM.name, "key", *arguments], self.owner.env, cwd=self.owner.home)

    def new_key(self, name, *options):
        """Returns the key's id once every node has the key."""
        done = self.key_command(name, "--json", *options)
        assert done.code == 0, done.err
        self.wait_for_secrets(name)
        return json.loads(done.out)["id"]

    def put(self, name, value):
        self.owner.run("secret", "put", name, stdin=value)
        self.wait_for_secrets(name)

    def secrets(self, prefix):
        return json.loads(self.owner.run("secret", "list", prefix, "--json").out)["secrets"]

    def removed(self):
        """The names that have versions which can be restored."""
        return {row["name"] for row in json.loads(self.owner.run("secret", "list", "--removed", "--json").out)["removed"]}

    def wait_for_secrets(self, prefix):
        for row in self.secrets(prefix):
            def has_it(node, row=row):
                return f"\ngeneration: {row['version']}\n" in (self.net.document(node, "envelope", row["envelope"]) or "")
            world.until(lambda: all(map(has_it, self.net.nodes)), 15, f"every node has {row['name']}")

    def reseal(self, prefix):
        """Reseals the secrets with this prefix, which gives each a new version with the same value."""
        directory = pathlib.Path(tempfile.mkdtemp(dir=self.home))
        (directory / "old").mkdir()
        for row in self.secrets(prefix):
            (directory / f"old/{row['envelope']}.note").write_text(self.net.document("c1", "envelope", row["envelope"]))
        self.w.run("reseal", directory / "old", "--all", "--publish", "--owner-key", self.owner.key, "--out", directory / "new",
                   "--config", self.config)
        self.wait_for_secrets(prefix)

    def new_status(self, *options):
        self.net.person("status").run("document", "status", *options)
        world.until(lambda: len({self.net.document(node, "status") for node in self.net.nodes}) == 1, 15, "every node has the status")

    def change_machine(self):
        self.w.measure("11" * 32)

    def restore_machine(self):
        self.w.reset_tpm()

    def revoke_machine(self):
        self.new_status("--revoke-device", "web-1")

    def approve_destruction(self, output):
        """The policy role runs the commands that `secret destroy` has printed."""
        changes = set(re.findall(r"enfilade change sign (\w+)", output))
        assert changes, output
        for change in changes:
            self.net.person("policy").run("change", "sign", change, "--yes")

    def start(self, *arguments, wrapper=()):
        self.started += 1
        argv = [*wrapper, PROGRAM, *map(str, arguments)]
        bridge = Bridge(argv, self.env, self.home / f"bridge-{self.started}.log")
        self.w.cleanups.callback(shutdown.end, bridge.process)
        return bridge


class Recipe:
    """The code blocks of one section of the manual's page, moved to the site's directories and to an address of its subnet."""

    def __init__(self, site, heading, **words):
        """`words` replace the section's placeholders, such as OLD."""
        self.site = site
        text = (world.TOP / "deploy/manual/guides/bridge.md").read_text().partition(f"## {heading}\n")[2].partition("\n##")[0]
        for placeholder, word in words.items():
            text = re.sub(rf"{placeholder}\b", str(word), text)
        self.blocks = [textwrap.dedent(block) for block in re.findall(r"(?ms)^ *```[^\n]*\n(.*?)^ *```$", self.moved(text))]

    def moved(self, text):
        text = re.sub(r"/run/enfilade-bridge/(\w+)/socket", rf"{self.site.home}/\1.sock", text)
        return text.replace("/etc/enfilade/bridge", str(self.site.home)).replace("127.0.0.1:", f"{self.site.w.subnet}.200:")

    def block(self, word):
        return next(block for block in self.blocks if word in block)

    def run(self, word, env):
        """Runs the block with this word in the home directory of env, and returns its output."""
        done = world.execute(["bash", "-euo", "pipefail", "-c", self.block(word)], env, cwd=env["HOME"])
        assert done.code == 0, f"{self.block(word)}{done.err}"
        self.site.wait_for_secrets("shop/")
        return done.out

    def destroy(self, name, old):
        """Follows "Destroy a key". Each `destroy` exits with 3 until the policy role has signed."""
        block = Recipe(self.site, "Destroy a key", OLD=old, N=self.site.secrets(name)[0]["version"]).block("destroy")
        for line in block.replace("shop/vault", name).splitlines():
            done = self.site.owner.run(*shlex.split(line)[1:], code=3 if " destroy " in line else 0)
            if done.code != 0:
                self.site.approve_destruction(done.out + done.err)
        world.until(lambda: not self.site.removed() & {name, f"{name}/{old}"}, 60, "the nodes delete the old key")

    def start_bridge(self, *more):
        arguments = self.block("ARGUMENTS=").removeprefix("ARGUMENTS=").replace("--user vault", "--user nobody")
        return self.site.start(*shlex.split(arguments), *more)


class Bridge:
    def __init__(self, arguments, env, log_file):
        self.log_file, self.token = log_file, None
        with open(log_file, "wb") as log:
            self.process = subprocess.Popen(arguments, env=env, cwd=env["HOME"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        world.until(lambda: "ready on" in self.log() or self.process.poll() is not None, 15, "the bridge is ready")
        assert self.process.poll() is None, self.log()
        self.address = re.search(r"ready on (\S+)", self.log())[1]

    def log(self):
        return self.log_file.read_text()

    def walks(self, name):
        return self.log().count(f"opened '{name}'")

    def drops(self, name):
        return self.log().count(f"dropped '{name}' from memory")

    @contextlib.contextmanager
    def noticing(self, name):
        """After the block, waits until the bridge has dropped that key or secret by itself. This stands for the manual's "wait a minute"."""
        before = self.drops(name)
        yield
        world.within(lambda: self.drops(name) > before, NOTICE_S, f"the bridge drops {name}")

    def forget(self):
        before = self.log().count("dropped all")
        self.process.send_signal(signal.SIGHUP)
        world.until(lambda: self.log().count("dropped all") > before, 15, "the bridge has dropped its keys")

    def stop(self):
        self.process.terminate()
        assert self.process.wait(WAIT_S) == 0, self.log()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def connect(self):
        if not self.address.startswith("/"):
            host, _, port = self.address.rpartition(":")
            return socket.create_connection((host, int(port)), WAIT_S)
        line = socket.socket(socket.AF_UNIX)
        line.connect(self.address)
        line.settimeout(WAIT_S)
        return line

    def send(self, method, path, body=None, headers=None):
        """Returns a function that waits for the status and the JSON of the answer."""
        connection = http.client.HTTPConnection("localhost")
        connection.sock, connection.auto_open = self.connect(), False  # "localhost" is only for the header, and must never be dialled
        connection.request(method, path, body if body is None or isinstance(body, bytes) else json.dumps(body).encode(), headers or {})

        def answer():
            with connection.getresponse() as response:
                return response.status, json.loads(response.read())
        return answer

    def ask(self, *request, **more):
        return self.send(*request, **more)()

    def encrypt(self, key, plain):
        status, answer = self.ask("PUT", f"/v1/transit/encrypt/{key}", {"plaintext": base64.b64encode(plain).decode()})
        assert status == 200, answer
        return answer["data"]["ciphertext"]

    def decrypt(self, key, ciphertext):
        status, answer = self.ask("POST", f"/v1/transit/decrypt/{key}", {"ciphertext": ciphertext})
        assert status == 200, answer
        return base64.b64decode(answer["data"]["plaintext"])


# ---- KMS

def message(*fields):
    """A gRPC message whose fields are these bytes, numbered from 1."""
    def varint(number):
        return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)
    body = b"".join(bytes([number << 3 | 2]) + varint(len(value)) + value for number, value in enumerate(fields, 1) if value)
    return b"\0" + len(body).to_bytes(4, "big") + body


def fields_of(data):
    """{number: bytes} of a gRPC message."""
    found, at = {}, 5
    while at < len(data):
        is_long = data[at + 1] > 127
        length = data[at + 1] & 127 | (data[at + 2] << 7 if is_long else 0)
        start = at + 2 + is_long
        found[data[at] >> 3], at = data[start:start + length], start + length
    return found


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


def call_frames(stream, method, body):
    headers = {":method": "POST", ":scheme": "http", ":authority": "localhost", ":path": f"/v2.KeyManagementService/{method}",
               "content-type": "application/grpc"}
    block = b"".join(b"\0" + bytes([len(name)]) + name.encode() + bytes([len(value)]) + value.encode() for name, value in headers.items())
    return frame(1, 4, stream, block) + frame(0, 1, stream, body)


class Grpc:
    """An HTTP/2 connection that stays open. It decodes no headers, so a failed call is one without a message."""
    PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0) + frame(8, 0, 0, (1 << 30).to_bytes(4, "big"))

    def __init__(self, bridge):
        self.line, self.stream = bridge.connect(), -1
        self.input = self.line.makefile("rb")
        with contextlib.suppress(ConnectionError):  # the first call reports it
            self.line.sendall(self.PREFACE)

    def close(self):
        self.input.close()
        self.line.close()

    def send(self, method, *fields):
        self.stream += 2
        self.line.sendall(call_frames(self.stream, method, message(*fields)))
        return self.stream

    def cancel(self, stream):
        self.line.sendall(frame(3, 0, stream, (8).to_bytes(4, "big")))

    def call(self, method, *fields):
        stream, body = self.send(method, *fields), b""
        while True:
            head = self.input.read(9)
            if len(head) < 9:
                raise ConnectionError("the bridge closed the connection")
            payload = self.input.read(int.from_bytes(head[:3], "big"))
            if int.from_bytes(head[5:], "big") == stream:
                body += payload if head[3] == 0 else b""
                if head[4] & 1 or head[3] == 3:
                    return fields_of(body) if body else None
