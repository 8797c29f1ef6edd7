# token_keys: a network for tests of token keys and pins. Its gate accepts two TPM measurements and two simulated SEV-SNP images.
import contextlib
import ctypes
import hashlib
import re

import testnet
from world import TOP, execute

ATTESTER = TOP / "tests/lib/attester"
STEP = hashlib.sha256(b"an update").digest()
PCR14 = (bytes(32), hashlib.sha256(bytes(32) + STEP).digest())  # after a boot, and after one STEP
IMAGES = tuple(hashlib.sha384(name).hexdigest() for name in (b"one image", b"another image"))
TPM = testnet.pcr(14, PCR14[0].hex(), PCR14[1].hex())
SNP = f"{{evidence: {{format: snp, measurement: [{', '.join(IMAGES)}]}}}}"
GATE = testnet.any_of(TPM, SNP)


def counted(data):
    return data, ctypes.c_size_t(len(data))


def network():
    """Four running nodes, and no secret yet."""
    w = testnet.Network("keys", 4, domain="keys.example", mirrors=False, tpm=True, policy="keys", operations=["serve"],
                        chain_lifetime_s=testnet.DAY, rules=testnet.gate_and_final(GATE), sealed_to=())
    w.secrets.clear()
    w.make_patient()
    w.localnet("start")
    return w


def add_secret(w, name):
    """Adds the name to client.yaml, and to the TEEs' snp0.yaml and snp1.yaml. Returns its id."""
    id_ = w.add_secret(name, "serve")
    for i, image in enumerate(IMAGES):
        tee = f"attester: {{kind: command, command: ['{ATTESTER}', make, --seconds, '0', --measurement, {image}, '{w.dir}/ca']}}\n"
        w.config(f"snp{i}").write_text(re.sub(r"(?m)^attester:.*\n(  .*\n)*", tee, w.config().read_text()))
    return id_


def seal(w, name, *options, final="n3", **how):
    return w.seal(*options, name=name, to=("gate:1:n1,n2", f"final:1:{final}"), out=w.client_envelope(name), code=None, **how)


def ceremony(w, name, use, *options, node="n3"):
    return w.token_key(node, w.secrets[name].id, use, *options)


def activate(w, gate):
    """Publishes the next policy. Workloads bring it to the nodes."""
    w.publish_next_policy(testnet.gate_and_final(gate))
    w.new_status("--allow-outage")


def boot(w, steps=0):
    w.reset_tpm()
    for _ in range(steps):
        w.measure(STEP.hex())


def add_tee(w):
    w.tool(ATTESTER, "init", w.dir / "ca")
    w.tool(ATTESTER, "collateral", w.dir / "ca", w.dir / "collateral")
    w.run("collateral", "import", w.dir / "collateral", config="client")


def key(w, name, use):
    """Made while n3 serves. -> the file of its public half"""
    add_secret(w, name)
    public = w.dir / f"{name}.pem"
    made = ceremony(w, name, use)
    assert made.code == 0, made.err
    public.write_text(made.out)
    sealed = seal(w, name, "--use", use, "--public-key", public)
    assert sealed.code == 0, sealed.err
    return public


def sh(w, script, stdin=None):
    """In the world's folder, with its client.yaml."""
    env = {**w.env, "ENFILADE_CONFIG": str(w.config())}
    return execute(["bash", "-euo", "pipefail", "-c", script], env, stdin=stdin, cwd=w.dir)


def releases(w):
    """Of all nodes."""
    return sum(row["counters"]["releases"] for name, row in w.status().items() if name in w.nodes)


@contextlib.contextmanager
def library(w, path):
    """-> ask(KIND, arguments of enf_request_KIND), which gives (code, result)"""
    enf, handle = ctypes.CDLL(path), ctypes.c_void_p()
    enf.enf_take_secret.restype = enf.enf_secret_data.restype = ctypes.c_void_p
    enf.enf_setup(2, ctypes.c_size_t(0))  # ENF_ALLOW_CORE_DUMPS: this process stays as it is
    assert enf.enf_open(bytes(w.config()), ctypes.byref(handle)) == 0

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
