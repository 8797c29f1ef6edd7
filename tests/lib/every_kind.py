# every_kind: a network with every kind of secret and version, and a survey of what opens there, and for whom.
"""    w = EveryKind("demo")
    w.put_values()                              # and the other steps, in the order of this file
    before = w.survey()                         # {(workload, name, version): the value's hash, or the name of the error}

    prefix    owners                          workload   policy
    shop/     heidi, the writer ci; frank     web-1      frank, and the further policy `staging`, which admits only stage-1
    pay/      ivan                            web-2      two of the administrators approve
    release/  judy                            web-2      for keys in a token
    lab/      dave, who has replaced erin     web-2      the former owner's, which is halted"""
import concurrent.futures
import contextlib
import hashlib
import json
import os
import re
import subprocess

import adding
import bridges
import shutdown
import staging
import world
from team_nodes import NODES, TeamNodes
from world import until

WORKLOADS = ("web-1", "web-2", "stage-1")
LARGE_LEN = 300_000
ORDERS = 4  # A backup's files have no order, so the histories whose order matters are put several times.
FIRST_POLICY = ("--policy", "frank")
BRIDGE_KEY = "shop/vault"
FILES = {"certificate.pem": b"-----BEGIN CERTIFICATE-----\n", "more/empty": b""}


def digest(value):
    return "sha256:" + hashlib.sha256(value).hexdigest()


class EveryKind(TeamNodes):
    def __init__(self, name, **options):
        super().__init__(name, **options)
        self.values = {}       # {(name, version): bytes}
        self.names = set()
        self.ciphertexts = {}  # {plaintext: what the bridge has made of it}
        staging.add_policies(self)

        self.enroll("web-2", tpm=False)
        for who in ("ivan", "judy", "erin", "dave"):
            self.connect(who)
        self.add("ivan erin", "--team pay/=ivan --team lab/=erin --approvers pay/=alice,bob,carol --workloads web-2 --for pay/,lab/",
                 "ivan erin web-2")
        self.add("judy", "--team release/=judy --signing-keys --workloads web-2 --for release/", "judy")
        for workload in WORKLOADS:  # Each learns all owners, so that only the nodes refuse it.
            self.on(workload, "enroll", "--dir", self.etc(workload))

    def add(self, owners, arguments, names):
        adding.agree(self, ("alice", "bob", *owners.split()), f"add {arguments}", names)

    def store(self, who, name, value, *options):
        """Returns the version."""
        if name.startswith("shop/") and "--policy" not in options:
            options += FIRST_POLICY
        (self.home(who) / "value").write_bytes(value)
        version = json.loads(self.on(who, "secret", "put", name, "--from", "value", *options, "--json").out)["version"]
        self.names.add(name)
        self.values[name, version] = value
        return version

    def versions(self, who, name, count):
        for number in range(count):
            self.store(who, name, f"{name} {number}".encode())

    # ---- the secrets

    def put_values(self):
        self.store("heidi", "shop/expired", b"expired", "--expires", "2s")
        self.store("heidi", "shop/plain", b"open sesame")
        self.store("heidi", "shop/binary", bytes(range(256)))
        self.store("heidi", "shop/blank", b" \n")
        self.store("heidi", "shop/nul", b"\0")
        self.store("heidi", "shop/large", os.urandom(LARGE_LEN))
        self.store("heidi", "shop/ending", b"for a year", "--expires", "365d")
        self.store("heidi", "shop/staged", b"only for stage-1", "--policy", "staging")
        self.store("frank", "shop/kept", b"by a member who will leave")
        self.store("ci", "shop/written", b"by the writer")
        self.store("ivan", "pay/card", b"behind approvers")
        self.store("erin", "lab/former", b"by a former owner")
        for name in ("shop/returned", *(f"shop/moved-{number}" for number in range(ORDERS))):
            self.store("heidi", name, b"under the first policy")
        self.store("heidi", "shop/returned", b"under the second", "--policy", "staging", "--earlier", "keep", "--allow-outage")

        for path, content in FILES.items():
            (self.home("heidi") / "files" / path).parent.mkdir(parents=True, exist_ok=True)
            (self.home("heidi") / "files" / path).write_bytes(content)
        self.on("heidi", "secret", "put", "shop/files", "--from", "files", *FIRST_POLICY)
        self.names.add("shop/files")

    def put_keys(self):
        line = self.node("n2", "key", "release/app", "--policy", "release").out.strip()
        self.on("judy", "secret", "put", "release/app", "--token-key", line)
        self.names.add("release/app")

        for plaintext in (b"under the first key", b"under the second key"):
            done = world.execute([world.BIN / "enfilade-bridge", "key", BRIDGE_KEY, *FIRST_POLICY], self.env_of("heidi"))
            assert done.code == 0, done.err
            self.await_listed(self.envelope(BRIDGE_KEY))
            with bridge(self) as running:
                self.ciphertexts[plaintext] = running.encrypt(BRIDGE_KEY, plaintext)

    def put_histories(self):
        for name in ("several", "withdrawn", "rolled", "destroyed", "blocked"):
            self.versions("heidi", f"shop/{name}", 2)
        self.on("heidi", "secret", "withdraw", "shop/withdrawn", "--before", 2)
        self.on("heidi", "secret", "rollback", "shop/rolled", 1)

        self.on("heidi", "secret", "withdraw", "shop/destroyed", "--before", 2)
        said = self.on("heidi", "secret", "destroy", "shop/destroyed", "--yes", code=3)
        self.sign("alice", "bob", change=re.search(r"enfilade change sign (\w+)", said.out + said.err)[1])

        (self.home("c1") / "blocked.note").write_text(self.envelope("shop/blocked"))
        self.on("c1", "document", "status", "--withdraw", "blocked.note")

        for who, name in (("heidi", "shop/removed"), ("erin", "lab/removed")):
            self.store(who, name, os.urandom(LARGE_LEN))
            self.on(who, "secret", "rm", name, "--yes")

    def set_aside(self):
        """Frank works on while his removal is pending. His withdrawal of shop/held goes, but its weaker version stays closed."""
        for name in ("shop/late", "shop/held"):
            self.store("heidi", name, b"early")
        for who in ("alice", "bob"):
            if who == "bob":
                self.store("frank", "shop/late", os.urandom(LARGE_LEN), "--allow-outage")
                self.store("frank", "shop/planted", b"its only version", "--allow-outage")
                self.store("frank", "shop/held", b"late", "--allow-outage", "--policy", "staging", "--earlier", "withdraw")
            adding.run(self, who, "remove member/shop/frank" + " --force" * (who == "bob"))
        self.settle()
        for node in NODES:
            until(lambda: len(self.listed(node, set_aside=1)) == 4, 20, f"{node} has set three versions and a record aside")

    def take_over_and_halt(self):
        self.add("dave", "--replace erin=dave", "dave")
        self.on("c1", "halt", "policy/erin")
        self.settle()

    def put_changed_rules(self):
        """A node compares a writer's version with those that it has."""
        for number in range(ORDERS):
            name = f"shop/moved-{number}"
            self.store("heidi", name, b"under the second", "--policy", "staging", "--earlier", "keep", "--allow-outage")
            self.store("ci", name, b"by the writer, under the second", "--policy", "staging")

        name = "shop/returned"
        self.on("heidi", "secret", "rollback", name, 1, "--allow-outage")
        good = self.store("ci", name, b"by the writer, under the first", "--earlier", "keep")
        self.store("heidi", name, b"a mistake", "--policy", "staging", "--earlier", "keep", "--allow-outage")
        self.on("heidi", "secret", "rollback", name, good, "--allow-outage")

    # ---- what opens

    def approved(self, *command, **how):
        """Runs a command of web-2 while two administrators approve its request."""
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            running = pool.submit(self.on, "web-2", *command, **how)
            [request] = until(lambda: json.loads(self.on("alice", "approve", "--json").out), 20, "the request waits")
            for who in ("alice", "bob"):
                self.on(who, "approve", "yes", request["id"])
            return running.result()

    def outcome(self, workload, name, version=None):
        return outcome(self, workload, name, version)

    def survey(self):
        """Every workload tries every secret. Those of shop/ also try each version of the secrets that have several."""
        keys = [(workload, name, None) for name in self.names for workload in WORKLOADS]
        keys += [(workload, *key) for key in self.values if (key[0], 2) in self.values for workload in ("web-1", "stage-1")]
        with concurrent.futures.ThreadPoolExecutor(len(WORKLOADS)) as pool:
            return dict(zip(keys, pool.map(lambda key: self.outcome(*key), keys)))


def outcome(w, workload, name, version=None):
    """Returns the hash of the value, or the name of the error. Nobody is asked for an approval."""
    words = ["secret", "get", name, "--wait-for-approval", "0", "--json", *(("--version", str(version)) if version else ())]
    done = subprocess.run([world.BIN / "enfilade", *words], env=w.env_of(workload), cwd=w.home(workload), capture_output=True, timeout=60)
    return digest(done.stdout) if done.returncode == 0 else json.loads(done.stderr.splitlines()[-1])["error"]


@contextlib.contextmanager
def bridge(w, workload="web-1"):
    arguments = [bridges.PROGRAM, "vault", "--socket", w.dir / "bridge.sock", "--key", BRIDGE_KEY]
    running = bridges.Bridge(arguments, w.env_of(workload), w.dir / "bridge.log")
    try:
        yield running
    finally:
        shutdown.end(running.process)
