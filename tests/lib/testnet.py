# testnet: builds a network of real nodes to order. Every test that cannot use the example network (world.World) gets its network here.
"""    with Network("demo") as w:                  # three HSM nodes, a configuration server and one sealed secret
        w.localnet("start")
        assert w.enfilade("open", "unlock").out == SECRET

    Network("demo", nodes=1, mirrors=False, tpm=True, rules=stages(stage("gate", pcr(14, "00" * 32))), sealed_to=["gate:1:n1"])

A new network is not running, apart from its software TPM. Do not subclass Network. Write what only one feature needs as functions that take
the network, or as a small object that holds it."""
import atexit
import base64
import collections
import hashlib
import os
import re
import shutil
import time

import yaml
from cryptography.hazmat.primitives import serialization

import world
from world import execute, until

DAY = 86400
DOMAIN = "year.example"
NODES = ("n1", "n2", "n3")  # the HSM nodes of the default network
SECRET = "open sesame"
ENROLLED = "{device: enrolled}"
REGIONS = ("west", "east", "north", "south")
PATIENT = "hedge_ms: 10000\ndeadline_s: 120\n"  # for client.yaml: even on a busy machine, a walk starts no alternate member
Secret = collections.namedtuple("Secret", "id operation more")  # an entry under `operations` in client.yaml


# ---- the text of policies

def pcr(index, *values):
    """The factor that demands a TPM quote with one of these values (in hex) in this PCR."""
    listed = ", ".join(f'"{value}"' for value in values)
    return f"{{evidence: {{format: tpm2, pcrs: [{{index: {index}, values: [{listed}]}}]}}}}"


def all_of(*factors):
    return f"{{all: [{', '.join(factors)}]}}"


def any_of(*factors):
    return f"{{any: [{', '.join(factors)}]}}"


def stage(name, factors=ENROLLED, need=1, audit="local", **more):
    others = "".join(f"{key}: {value}, " for key, value in more.items())
    return f"{{name: {name}, need: {need}, audit: {audit}, {others}factors: {factors}}}"


def stages(*each):
    return "stages:\n" + "".join(f"  - {one}\n" for one in each)


def templates(**stages_by_name):
    return "templates:\n" + "".join(f"  - {{name: {name}, stages: [{', '.join(each)}]}}\n" for name, each in stages_by_name.items())


def gate_and_final(gate=ENROLLED, final=ENROLLED, audit="local"):
    return stages(stage("gate", gate, audit=audit), stage("final", final, audit=audit))


def signer(key_file, name):
    """Returns a function that turns a text into a signed note. It is for tests that sign too many documents to run a command for each."""
    key = serialization.load_pem_private_key(key_file.read_bytes(), None)
    public = key.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)
    key_id = hashlib.sha256(f"{name}\n\x01".encode() + public).digest()[:4]
    return lambda text: f"{text}\n— {name} {base64.b64encode(key_id + key.sign(text.encode())).decode()}\n"


class Network(world.World):
    """A network that `enfilade network init` creates in a temporary directory, on a loopback subnet of its own.

    nodes             the number of HSM nodes, which are named n1, n2, ...
    config_server     whether there is a configuration server, c1
    entries           {node: {key: value}}: additions to the nodes' entries in the spec, such as a region, an address or a token
    spec              {key: value}: additions to the top level of the spec
    mirrors           whether the HSM nodes mirror one another's logs
    limits            `limits` of every node.yaml
    rules             the policy's stages or templates, as text. The default is a gate and a final stage for enrolled devices, with
                      confirmed entries if there are mirrors. With policy=None, `network init` writes its default policy.
    policy, operations, owners, chain_lifetime_s: the head of that policy. The first owner seals.
    sealed_to         the --stage arguments with which SECRET is sealed for the first operation; () seals nothing
    tpm               whether the devices are enrolled with a software TPM
    fake_clock        whether all programs run on a clock that `jump` and `set_clock` move
    init              False leaves the call of `init` to the test, which may first need the subnet or keys for its policy
    """

    def __init__(self, name, nodes=3, *, config_server=True, entries=None, spec=None, mirrors=True, limits=None, rules=None, policy="plain",
                 operations=("unlock",), owners=("dba",), chain_lifetime_s=2 * DAY, sealed_to=("gate:1:n1,n2", "final:1:n3"),
                 devices=("web-1",), domain=DOMAIN, subnet=None, tpm=False, fake_clock=False, init=True):
        self.prepare(name)
        self.creator = os.getpid()
        atexit.register(self.close)  # in case the test fails before it has arranged that
        self.subnet, self.domain, self.mirrors = subnet or self.subnet, domain, mirrors
        self.nodes = [f"n{i}" for i in range(1, nodes + 1)]
        self.entries = {node: self.default_entry(node) | (entries or {}).get(node, {}) for node in self.nodes + ["c1"] * config_server}
        self.spec = {"owners": f"[{', '.join(owners)}]", "devices": f"[{', '.join(devices)}]", **(spec or {})}
        self.rules = rules or gate_and_final(audit="confirmed" if mirrors else "local")
        self.policy_name, self.operations, self.owners, self.chain_lifetime_s = policy, operations, owners, chain_lifetime_s
        self.policy_version, self.sealed_to, self.secrets = 1, sealed_to, {}
        self.served = self.net / "config"  # the configuration server's documents
        self.policy = self.served / f"policy-{policy or 'default'}.note"
        self.moved_keys = {}

        self.clock, self.ahead_s = self.dir / "clock", 0
        self.set_clock()
        self.shifted = {"LD_PRELOAD": os.environ.get("ENFILADE_SHIFT", str(world.SHIMS / "libshift.so")), "ENFILADE_SHIFT_FILE": str(self.clock)}
        if fake_clock:
            self.env |= self.shifted
        # A node renews its TLS certificate twice a day, so a jump of one day would make a certificate of the default lifetime expire.
        self.limits = {"leaf_hours": 96} if fake_clock and limits is None else limits
        self.tcti = self.start_tpm() if tpm else None
        if init:
            self.init()

    def close(self):
        if os.getpid() == self.creator:  # not in a forked child
            self.creator = None
            super().close()

    # ---- creating it

    def address(self, node):
        """n1 to n7 have .11 to .17 and c1 has .18, as in the example network. Further nodes follow from .19."""
        if node != "c1" and int(node[1:]) > 7:
            return f"{self.subnet}.{11 + int(node[1:])}"
        return super().address(node)

    def default_entry(self, node):
        number = 1 if node == "c1" else int(node[1:])
        entry = {"name": node, "role": "config" if node == "c1" else "hsm", "address": f"{self.address(node)}:{world.PORT}",
                 "region": REGIONS[min(number, len(REGIONS)) - 1], "operator": f"op{number}"}
        return entry if self.mirrors or node == "c1" else entry | {"mirror": "no"}

    def spec_text(self):
        def row(entry):
            return ", ".join(f'{key}: "{value}"' if ":" in value else f"{key}: {value}" for key, value in entry.items())
        top = {"enfilade": "spec/v1", "network": self.domain, **({"policy": "policy.yaml"} if self.policy_name else {}), **self.spec}
        rows = "".join(f"  - {{{row(entry)}}}\n" for entry in self.entries.values())
        return "".join(f"{key}: {value}\n" for key, value in top.items()) + f"nodes:\n{rows}"

    def policy_text(self, rules, name=None, operations=None, version=1):
        """Before `init`, the text has the placeholders that `network init` fills in."""
        if hasattr(self, "owner"):
            issued, expires = (time.strftime("%FT%TZ", time.gmtime(time.time() + self.ahead_s + days * DAY)) for days in (0, 90))
            owners = [self.owner]
        else:
            issued, expires, owners = "@issued@", "@expires@", [f"@owner:{owner}@" for owner in self.owners]
        quoted = ", ".join(f'"{owner}"' for owner in owners)
        return (f"enfilade: policy/v1\nnetwork: {self.domain}\nname: {name or self.policy_name}\nversion: {version}\nissued: {issued}\n"
                f"expires: {expires}\noperations: [{', '.join(operations or self.operations)}]\nowners: [{quoted}]\n"
                f"chain_lifetime_s: {self.chain_lifetime_s}\n{rules}")

    def init(self, rules=None):
        (self.dir / "spec.yaml").write_text(self.spec_text())
        if self.policy_name:
            (self.dir / "policy.yaml").write_text(self.policy_text(rules or self.rules))
        tpm = ["--tcti", self.tcti] if self.tcti else []
        mlkem = ["--post-quantum"] if "post_quantum:" in (rules or self.rules) else []
        tokend, variables = self.token_templates()
        self.init_result = self.run("network", "init", self.net, "--from", self.dir / "spec.yaml", *tpm, *mlkem, *tokend, env=variables)
        if self.limits:
            for node in self.entries:
                self.configure(node, f"limits: {{{', '.join(f'{key}: {value}' for key, value in self.limits.items())}}}\n")
        client = yaml.load(self.config().read_text(), yaml.BaseLoader)
        self.root_hash, self.owner = client["root_hash"], client["operations"][0]["owner"]
        self.secrets = {entry["name"]: Secret(entry["envelope"], entry["name"], "") for entry in client["operations"]}
        if self.sealed_to:
            self.seal()

    def node_yaml(self, node):
        return self.net / f"nodes/{node}/node.yaml"

    def configure(self, node, lines):
        """Appends to the node's node.yaml."""
        with open(self.node_yaml(node), "a", encoding="utf-8") as file:
            file.write(lines)

    def make_patient(self):
        self.config().write_text(re.sub(r"(?m)^deadline_s: .*\n", "", self.config().read_text()) + PATIENT)

    # ---- keys and documents. A role is the name of a key file, such as "status", "root-a" or "owner-dba".

    def key_file(self, role):
        return self.moved_keys.get(role, self.net / f"keys/{role}.pem")

    @property
    def owner_role(self):
        return f"owner-{self.owners[0]}"

    @property
    def owner_key(self):
        return self.key_file(self.owner_role)

    def move_key(self, role, directory, keep_copy=False):
        """Hands the key to a person who shares no directory with the others."""
        directory.mkdir(exist_ok=True)
        (shutil.copy if keep_copy else shutil.move)(self.key_file(role), directory)
        self.moved_keys[role] = directory / f"{role}.pem"

    def key_options(self, role):
        return "--key", self.key_file(role), "--name", f"{self.domain}/{role.replace('-', '/', 1)}"

    def sign(self, path, *roles, options=(), code=0):
        """Signs the file in place. Returns the result of the last command."""
        done = None
        for role in roles:
            done = self.run("document", "sign", *self.key_options(role), path, path, *options, code=code)
        return done

    def sign_policy(self, rules, name=None, operations=None, version=1, roles=None):
        """Returns the file of a policy that the policy key and the owner have signed. It is not published."""
        path = self.dir / f"{name or self.policy_name}.policy"
        path.write_text(self.policy_text(rules, name, operations, version))
        self.sign(path, *(roles or ("policy", self.owner_role)))
        return path

    def publish(self, *files):
        return self.run("network", "publish", self.net, *files)

    def publish_next_policy(self, rules):
        """The policy becomes active with the next status."""
        self.policy_version += 1
        self.publish(self.sign_policy(rules, version=self.policy_version))

    def new_status(self, *options, code=0):
        return self.run("document", "status", "--network", self.net, *options, code=code)

    def status_version(self):
        return int(re.search(r"\nversion: (\d+)\n", (self.served / "status.note").read_text())[1])

    def has_status(self, row):
        """Does this row of `network status --json` show the configuration server's status, or a newer one?"""
        return any(one["type"] == "status" and one["version"] >= self.status_version() for one in row.get("documents", []))

    def spread(self):
        """Advances the fake clock until every node has the configuration server's status."""
        def all_have_it():
            self.jump(90)  # nodes poll about once a minute
            rows = self.status().values()
            return len(rows) == len(self.entries) and all(map(self.has_status, rows))
        until(all_have_it, 10, f"day {self.day()}: every node has status {self.status_version()}")

    # ---- secrets

    def add_secret(self, name, operation=None, id_=None):
        """Writes an entry into client.yaml; nothing is sealed yet. After `secrets.clear()` it is the only entry. Returns the envelope's id."""
        self.secrets[name] = Secret(id_ or os.urandom(16).hex(), operation or name, f"operation: {operation}, " if operation else "")
        rows = "".join(f'  - {{name: {each}, {secret.more}envelope: "{secret.id}", owner: "{self.owner}"}}\n'
                       for each, secret in self.secrets.items())
        self.config().write_text(re.sub(r"(?m)^operations:.*\n(?:[ #].*\n)*", lambda _: "operations:\n" + rows, self.config().read_text()))
        return self.secrets[name].id

    def client_envelope(self, name):
        """The file in which the workload finds an envelope that it was given directly."""
        return self.net / f"client/documents/envelope-{self.secrets[name].id}.note"

    def seal(self, *options, name=None, to=None, secret=SECRET, generation=None, id_=None, operation=None, policy=None, out=None, code=0,
             **how):
        """Runs `enfilade seal` as the owner. By default it seals SECRET for the first entry of client.yaml, to the stages `sealed_to`, into
        the configuration server's directory. `secret` is ignored if the options have --in or --use. `how` is passed to `run`."""
        entry = self.secrets[name or next(iter(self.secrets))]
        id_ = id_ or entry.id
        words = ["--operation", operation or entry.operation, "--id", id_, "--policy", policy or self.policy, "--owner-key", self.owner_key,
                 "--out", out or self.served / f"envelope-{id_}.note"]
        for members in to or self.sealed_to:
            words += ["--stage", members]
        if generation:
            words += ["--generation", generation]
        if "--in" not in options and "--use" not in options:
            (self.dir / "secret").write_bytes(secret if isinstance(secret, bytes) else secret.encode())
            words += ["--in", self.dir / "secret"]
        return self.run("seal", *words, *options, code=code, **{"config": "client", **how})

    def token_key(self, node, id_, use, *options):
        """Runs `enfilade-tokend key` at this node. The output is the public key."""
        return execute([world.BIN / "enfilade-tokend", "key", "--config", self.net / f"nodes/{node}/tokend.yaml", "--use", use,
                        "--owner", self.owner, "--policy", self.policy_name, "--id", id_, *options], self.env)

    # ---- devices

    def tpm(self, command, *arguments, directory=None):
        return self.tool("deploy/examples/tpm", command, directory or self.dir / "tpm", *arguments).strip()

    def start_tpm(self, directory=None):
        """Returns its TCTI. Without a directory it is the TPM of the first device."""
        if directory:
            self.cleanups.callback(self.tpm, "stop", directory=directory)
        return self.tpm("start", directory=directory)

    def reset_tpm(self):
        """All PCRs are zero afterwards."""
        self.tpm("stop")
        self.tpm("start")

    def enrol_another(self):
        """Enrols the device `lost`, whose configuration is client/lost.yaml."""
        self.run("device", "enroll", "local", "--id", "lost", "--network", self.net)
        self.config("lost").write_text(self.config().read_text().replace("devices/web-1/", "devices/lost/"))

    # ---- the fake clock (shims/shift.c), for programs that have `shifted` in their environment

    def set_clock(self, wrong_s=0, passed_s=0, file=None):
        """wrong_s offsets the time of day alone, and passed_s all clocks. A node can have a clock file of its own."""
        (file or self.clock).touch()
        with open(file or self.clock, "r+b") as opened:
            opened.write(f"{wrong_s} {passed_s}".encode().ljust(32))

    def jump(self, seconds):
        self.ahead_s += seconds
        self.set_clock(passed_s=self.ahead_s)

    def day(self):
        return self.ahead_s // DAY
