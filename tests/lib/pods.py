# pods: two teams' pods behind one address, on the network of setup.md with its default limits.
"""    with Administered("demo", tpm=False) as w:
        pods = Pods(w)                              # Frank owns shop/, and Paula pay/. Each has the secret TEAM/db.
        assert pods.get("pay") == VALUE
        sidecar = pods.start_sidecar("shop")

A pod is the program that the Kubernetes page runs. Its tokens come from a stand-in for the cluster, which answers at once."""
import base64
import concurrent.futures
import contextlib
import fcntl
import functools
import hashlib
import json
import os
import pathlib
import re
import socketserver
import subprocess
import tempfile
import threading

import yaml
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding

import agreement
import guest_visits
import logins
import metered_token
import pkcs11_tokens
import world
from enfilade_ref import client, documents, note, walk, wire
from fake_evidence import jwt, pki

VALUE = "open sesame"
TEAMS = {"shop": "frank", "pay": "paula"}
HSM_NODES = ("n1", "n2", "n3", "n4")
NODES = ("c1", *HSM_NODES)
KEY = "p256 Cluster"
ADDRESS_ITEMS, FLOOD_ADDRESSES = 1024, 16


class Issuing(socketserver.StreamRequestHandler):
    """Speaks as much HTTP as `enfilade-jwt confidential-space` needs, which is the cheapest attester to start."""

    def handle(self):
        head = b"".join(iter(self.rfile.readline, b"\r\n")) if self.rfile.peek(1) else b""
        length = re.search(rb"(?i)content-length: *(\d+)", head)
        if length:
            asked = json.loads(self.rfile.read(int(length[1])))
            claims = {"iss": jwt.ISSUER, "sub": f"system:serviceaccount:{self.server.team}:web", "aud": asked["nonces"]}
            token = jwt.sign(self.server.ca, claims, KEY)
            with contextlib.suppress(OSError):  # the pod has ended
                self.wfile.write(f"HTTP/1.0 200 OK\r\nContent-Length: {len(token)}\r\n\r\n{token}".encode())


class Issuer(socketserver.UnixStreamServer):
    request_queue_size = 1024


class Sidecar:
    def __init__(self, command, env, folder):
        self.file, self.log = folder / "secrets/db", folder / "log"
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen([*command, f"--write-to={folder}/secrets"], env=env, stdout=log, stderr=log)

    def is_ready(self):
        return (self.file.parent / "..ready").exists()

    def stop(self):
        self.process.terminate()
        self.process.wait()


class Pods:
    def __init__(self, w, gate=None):
        """With `gate`, that node is the whole first stage of both teams."""
        self.w, self.address, self.ca = w, f"{w.subnet}.200", pki.Ca("Cluster")
        self.volumes = pathlib.Path(w.cleanups.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm")))
        self.identity = guest_visits.self_signed()
        w.connect("paula")
        w.described["owners"].append({"holder": "paula", "prefix": "pay/"})
        w.plan("c1")
        w.sign("alice", "bob")
        w.settle()

        for team, owner in TEAMS.items():
            self.write_policy(team, owner, gate)
        w.plan("c1")
        w.sign(*TEAMS.values(), "alice", "bob")
        w.settle()
        for team, owner in TEAMS.items():
            w.on(owner, "secret", "put", f"{team}/db", "--policy", f"{team}-pods", stdin=VALUE.encode())
            self.configure(team)

    def write_policy(self, team, owner, gate=None):
        file = self.w.home("c1") / f"policies/{team}-pods.yaml"
        factor = {"evidence": {"format": "jwt", "issuer": [jwt.ISSUER], "keys": [base64.b64encode(self.ca.spki(KEY)).decode()],
                               "subject": [f"system:serviceaccount:{team}:*"]}}
        (self.w.tmp / "factor.yaml").write_text(yaml.safe_dump(factor, sort_keys=False, width=1000))
        self.w.on(owner, "policy", "new", "--defaults", "--guests", "--name", f"{team}-pods", "--evidence", self.w.tmp / "factor.yaml",
                  "--out", file)
        if gate:
            policy = yaml.safe_load(file.read_text())
            policy["stages"][0]["operators"] = [self.w.operator(gate)]
            file.write_text(yaml.safe_dump(policy, sort_keys=False, width=1000))

    def configure(self, team):
        w, home = self.w, self.w.home(f"{team}-pod")
        issuer = Issuer(str(home / "socket"), Issuing)
        issuer.ca, issuer.team = self.ca, team
        threading.Thread(target=issuer.serve_forever, args=(0.05,), daemon=True).start()
        w.cleanups.callback(issuer.server_close)
        w.cleanups.callback(issuer.shutdown)

        configmap = yaml.safe_load(w.on("frank", "enroll", w.invitation, "--configmap").out)
        text = configmap["data"]["client.yaml"].replace("enfilade-jwt, kubernetes", f"enfilade-jwt, confidential-space, --socket, {home}/socket")
        (home / "client.yaml").write_text(text + f'source: "{self.address}"\n')
        (home / "root.note").write_bytes(base64.b64decode(configmap["binaryData"]["root.note"]))

    # ---- pods

    def command(self, team, *words):
        return [world.BIN / "enfilade", *words, "--config", self.w.home(f"{team}-pod") / "client.yaml"]

    def get(self, team, *more):
        """What a pod does at its start, with TEAM/db and these further secrets. It returns the value of the first."""
        secrets = [f"--env={name.upper()}={team}/{name}" for name in ("db", *more)]
        done = world.execute([*self.command(team, "run"), *secrets, "--", "printenv", "DB"], self.w.env, 600)
        assert done.code == 0, done.err
        return done.out.strip()

    def start_sidecar(self, team):
        sidecar = Sidecar(self.command(team, "run", "--follow", f"--file=db={team}/db"), self.w.env, pathlib.Path(tempfile.mkdtemp(dir=self.volumes)))
        self.w.cleanups.callback(sidecar.stop)
        return sidecar

    @contextlib.contextmanager
    def restarting(self, team, count, secret_count):
        """So many pods start again and again while the block lasts, which begins when half of them have started once."""
        starts, is_over, more = [], threading.Event(), [f"key{i}" for i in range(1, secret_count)]
        text = "".join(f"{name}=value\n" for name in more)
        self.w.on(TEAMS[team], "secret", "import", f"{team}/", "--policy", f"{team}-pods", stdin=text.encode())

        def restart():
            while not is_over.is_set():
                starts.append(self.get(team, *more))

        with concurrent.futures.ThreadPoolExecutor(count) as threads:
            loops = [threads.submit(restart) for _ in range(count)]
            try:
                world.until(lambda: len(starts) >= count // 2 or any(loop.done() for loop in loops), 300, "the pods have started")
                yield
            finally:
                is_over.set()
        for loop in loops:
            loop.result()

    # ---- people and nodes

    def move_here(self, config):
        """The commands that use this client.yaml then come from the pods' address."""
        config.write_text(config.read_text() + f'source: "{self.address}"\n')

    def counters(self):
        """Returns {node: its counters}."""
        def of(node):
            with wire.Control(self.w.state(node) / "control") as control:
                return {one["name"]: one["value"] for one in control.ask("StatusGet", {}, "Status")["counters"]}
        return {node: of(node) for node in NODES}

    def restart(self, node):
        self.w.node(node, "stop")
        self.w.node(node, "start")

    def slow_down_hsms(self, ms):
        """From now on, each call of each HSM takes so long."""
        meters = []
        for node in HSM_NODES:
            meters.append(metered_token.Meter(self.w.dir / f"meter-{node}", pkcs11_tokens.SOFTHSM))
            file = self.w.etc(node) / "tokend.yaml"
            file.write_text(re.sub(r"(?m)^module:.*", f"module: {meters[-1].module}", file.read_text()))
            self.restart(node)
        agreement.wait(lambda: self.w.on("alice", "network", "status", "--json", code=None), False)
        for meter in meters:
            meter.slow_down(metered_token.networked(ms))

    @contextlib.contextmanager
    def hsm_held(self, node):
        """This node's HSM begins no call while the block lasts. It needs slow_down_hsms."""
        with open(self.w.dir / f"meter-{node}/gate", "wb") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)
            yield

    # ---- peers that do not use the product's client

    def line(self, node, source=None):
        """A guest's connection. Without a source, it comes from the pods' address."""
        return logins.Line(self.w, node, source or self.address, self.identity)

    @functools.cache
    def begin(self, team="shop"):
        """Returns the first member of the first stage, and a Begin that it answers with a Challenge."""
        done = world.execute(self.command(team, "chain", "generate", "--operation", f"{team}/db"), self.w.env)
        assert done.code == 0, done.err
        member = yaml.safe_load(done.out)["stages"][0]["members"][0]
        point = client.wrap.key_point(ec.generate_private_key(ec.SECP256R1()))
        return member["node"], {"network": self.w.domain, "node": member["node"], "chain": done.out.encode(), "stage": 1, "slot": member["slot"],
                                "session_key": point, "client_nonce": bytes(32)}

    def prepare_attest(self, team, line):
        """Begins a visit on this connection to the node of begin(team), and returns the Attest that completes it."""
        node, begin = self.begin(team)
        begin = begin | {"client_nonce": os.urandom(32)}
        roster = documents.parse(note.parse((self.w.home("alice") / ".config/enfilade/cache/roster.note").read_bytes())[0])
        [kem] = [entry["kem"] for entry in roster["nodes"] if entry["name"] == node]
        nonce = line.get("Begin", begin, "Challenge")["nonce"]

        sid = walk.sid(self.w.domain, walk.eid(begin["session_key"]), line.key_hash, begin["client_nonce"], hashlib.sha256(begin["chain"]).digest())
        bind = walk.bind(sid, node, client.wrap.point_spki_hash(kem), 1, begin["slot"], nonce, line.exporter(nonce),
                         hashlib.sha256(line.certificate.public_bytes(Encoding.DER)).digest(), line.server_key_hash, walk.prevhash([]))
        token = jwt.token(self.ca, bind, {"sub": f"system:serviceaccount:{team}:web"}, key=KEY)
        return {"evidence": [{"format": "jwt", "data": pki.pack(("jwt", token))}]}

    def send_large_begins(self, count, stack, connect=None):
        """Sends a Begin of 1 MB on each of so many connections, which stay open in the ExitStack. Returns the names of the answers.
        connect(node, source) makes a connection; by default it is a guest's."""
        node, begin = self.begin()
        frame = wire.frame("Begin", begin | {"attest": {"approvals": [{"text": bytes(1000000)}]}})
        answers = []
        for number in range(count):
            line = stack.enter_context((connect or self.line)(node, f"{self.w.subnet}.{150 + number // 50}"))
            try:
                line.send_raw(frame)
                answers.append(line.receive()[0])
            except wire.Closed:
                answers.append("closed")
        return answers

    def joiner(self, node, source):
        """A connection that has shown the invitation."""
        pin = yaml.safe_load((self.w.home("shop-pod") / "client.yaml").read_text())["root_hash"]
        line = self.line(node, source)
        line.get("Introduce", {"root_hash": bytes.fromhex(pin)}, "Documents")
        return line

    @staticmethod
    def post_requests(line, count, size=8):
        """Returns the names of the outcomes."""
        items = ({"topic": f"request/{os.urandom(16).hex()}", "body": bytes(size)} for _ in range(count))
        line.send_raw(b"".join(wire.frame("ItemPut", {"item": item}) for item in items))
        answers = [line.receive(60) for _ in range(count)]
        return [logins.error_name(fields["code"]) if name == "Posted" else name for name, fields in answers]

    def fill_join_table(self, node, size=8, first=30, count=FLOOD_ADDRESSES):
        """So many addresses each use up their quota, with items of this size."""
        for number in range(first, first + count):
            with self.joiner(node, f"{self.w.subnet}.{number}") as line:
                for _ in range(min(ADDRESS_ITEMS, (8 << 20) // size) // 64):
                    self.post_requests(line, 64, size)
