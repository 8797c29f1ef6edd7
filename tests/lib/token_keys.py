# keyed: a network whose gate takes two measurements of a TPM and two of a simulated SEV-SNP.
import contextlib
import ctypes
import hashlib
import os
import re

import world
from world import BIN, TOP, execute

NODES = ("n1", "n2", "n3", "n4")
ATTESTER = TOP / "tests/lib/attester"
STEP = hashlib.sha256(b"an update").digest()
PCR14 = (bytes(32), hashlib.sha256(bytes(32) + STEP).digest())  # after a boot, and after one STEP
IMAGES = tuple(hashlib.sha384(name).hexdigest() for name in (b"one image", b"another image"))
HEAD = """enfilade: policy/v1
network: @network@
name: keys
version: 1
issued: @issued@
expires: @expires@
operations: [serve]
owners: ["@owner:dba@"]
chain_lifetime_s: 86400
stages:
"""
TPM = f"{{evidence: {{format: tpm2, pcrs: [{{index: 14, values: ['{PCR14[0].hex()}', '{PCR14[1].hex()}']}}]}}}}"
SNP = f"{{evidence: {{format: snp, measurement: [{', '.join(IMAGES)}]}}}}"
GATE = f"{{any: [{TPM}, {SNP}]}}"


def stages(gate):
    return (f"  - {{name: gate, need: 1, audit: local, factors: {gate}}}\n"
            "  - {name: final, need: 1, audit: local, factors: {device: enrolled}}\n")


def counted(data):
    return data, ctypes.c_size_t(len(data))


class Keyed(world.World):
    def __init__(self):  # not World's: another network
        self.prepare("keys")
        self.ids, self.version = {}, 1

    def run(self, *arguments, config="client", stdin=None):
        done = self.enfilade(*arguments, config=config, stdin=stdin)
        assert done.code == 0, f"{arguments[:2]}: exit {done.code}: {done.err}"
        return done

    def make(self):
        tcti = self.tool("deploy/examples/tpm", "start", self.dir / "tpm").strip()
        rows = "".join(f'  - {{name: {name}, role: hsm, mirror: no, address: "{self.address(name)}:7600", region: west, operator: op}}\n'
                       for name in NODES)
        rows += f'  - {{name: c1, role: config, address: "{self.address("c1")}:7600", region: west, operator: op}}\n'
        (self.dir / "spec.yaml").write_text(
            f"enfilade: spec/v1\nnetwork: keys.example\npolicy: policy.yaml\nowners: [dba]\ndevices: [web-1]\nnodes:\n{rows}")
        (self.dir / "policy.yaml").write_text(HEAD + stages(GATE))
        self.run("network", "init", self.net, "--from", self.dir / "spec.yaml", "--tcti", tcti, config=None)
        self.policy, self.owner_key = self.net / "config/policy-keys.note", self.net / "keys/owner-dba.pem"
        self.first_policy = self.policy.read_text().partition("\n\n")[0] + "\n"
        self.plain = re.sub(r"(?m)^(operations:.*\n([ #].*\n)*|deadline_s: .*\n)", "", self.config().read_text())
        self.owner = re.search(r"owner: \"?([^\s\"]+)", self.config().read_text())[1]
        self.localnet("start")

    def add_tee(self):
        self.tool(ATTESTER, "init", self.dir / "ca")
        self.tool(ATTESTER, "collateral", self.dir / "ca", self.dir / "collateral")
        self.run("collateral", "import", self.dir / "collateral")

    def name(self, name):
        """A new id under this name in client.yaml, and in the TEEs' snp0.yaml and snp1.yaml."""
        self.ids[name] = os.urandom(16).hex()
        rest = "hedge_ms: 10000\ndeadline_s: 120\noperations:\n" + "".join(
            f'  - {{name: {each}, operation: serve, envelope: "{id_}", owner: "{self.owner}"}}\n' for each, id_ in self.ids.items())
        self.config().write_text(self.plain + rest)
        for i, image in enumerate(IMAGES):
            tee = f"attester: {{kind: command, command: ['{ATTESTER}', make, --measurement, {image}, '{self.dir}/ca']}}\n"
            self.config(f"snp{i}").write_text(re.sub(r"(?m)^attester:.*\n(  .*\n)*", tee, self.plain) + rest)
        return self.ids[name]

    def envelope(self, name):
        return self.net / f"client/documents/envelope-{self.ids[name]}.note"

    def seal(self, name, *options, final="n3", config="client", stdin=None):
        return self.enfilade("seal", "--operation", "serve", "--policy", self.policy, "--id", self.ids[name], "--stage", "gate:1:n1,n2",
                             "--stage", f"final:1:{final}", "--owner-key", self.owner_key, "--out", self.envelope(name), *options,
                             config=config, stdin=stdin)

    def ceremony(self, name, use, *more, node="n3"):
        return execute([BIN / "enfilade-tokend", "key", "--config", self.net / f"nodes/{node}/tokend.yaml", "--use", use,
                        "--owner", self.owner, "--policy", "keys", "--id", self.ids[name], *more], self.env)

    def key(self, name, use):
        """Made while n3 serves. -> the file of its public half"""
        self.name(name)
        public = self.dir / f"{name}.pem"
        made = self.ceremony(name, use)
        assert made.code == 0, made.err
        public.write_text(made.out)
        sealed = self.seal(name, "--use", use, "--public-key", public)
        assert sealed.code == 0, sealed.err
        return public

    def sign_as(self, role, key, path):
        self.run("document", "sign", "--key", key, "--name", f"keys.example/{role}", path, path, config=None)

    def put_in_force(self, gate):
        """Workloads bring it to the nodes."""
        self.version += 1
        text = self.first_policy.replace("version: 1\n", f"version: {self.version}\n").partition("stages:\n")[0]
        draft = self.tmp / "policy.note"
        draft.write_text(f"{text}stages:\n{stages(gate)}")
        self.sign_as("policy", self.net / "keys/policy.pem", draft)
        self.sign_as("owner/dba", self.owner_key, draft)
        self.run("network", "publish", self.net, draft, config=None)
        self.run("document", "status", "--network", self.net, "--allow-outage", config=None)

    def boot(self, steps=0):
        self.tool("deploy/examples/tpm", "stop", self.dir / "tpm")
        self.tool("deploy/examples/tpm", "start", self.dir / "tpm")
        for _ in range(steps):
            self.measure(STEP.hex())

    def sh(self, script, stdin=None):
        """In the world's folder, with its client.yaml."""
        env = {**self.env, "ENFILADE_CONFIG": str(self.config())}
        return execute(["bash", "-euo", "pipefail", "-c", script], env, stdin=stdin, cwd=self.dir)

    def releases(self):
        """Of all nodes."""
        return sum(row["counters"]["releases"] for name, row in self.status().items() if name in NODES)

    @contextlib.contextmanager
    def library(self, path):
        """-> ask(KIND, arguments of enf_request_KIND), which gives (code, result)"""
        enf, handle = ctypes.CDLL(path), ctypes.c_void_p()
        enf.enf_take_secret.restype = enf.enf_secret_data.restype = ctypes.c_void_p
        enf.enf_setup(2, ctypes.c_size_t(0))  # ENF_ALLOW_CORE_DUMPS: this process stays as it is
        assert enf.enf_open(bytes(self.config()), ctypes.byref(handle)) == 0

        def ask(kind, *arguments):
            request = ctypes.c_void_p()
            code = getattr(enf, f"enf_request_{kind}")(handle, *arguments, ctypes.byref(request)) or enf.enf_perform(request)
            secret = ctypes.c_void_p(enf.enf_take_secret(request) if code == 0 else None)
            result = ctypes.string_at(enf.enf_secret_data(secret), enf.enf_secret_len(secret)) if secret else None
            enf.enf_secret_free(secret)
            enf.enf_request_free(request)
            return code, result
        try:
            yield ask
        finally:
            enf.enf_close(handle)
