# boot_network: sets up two HSM nodes and a configuration server, and a workload's /etc/enfilade for them.
"""The secrets are db, disk (with a zero byte and a final newline, which shells lose), big (the longest that an envelope holds) and tiny."""
import hashlib
import re
import shutil

import testnet

SECRETS = {"db": b"open sesame", "disk": b"\0" + hashlib.sha256(b"disk").digest()[:30] + b"\n",
           "big": hashlib.shake_128(b"big").digest(255 * 1024), "tiny": b"short"}


def extended(digest):
    """A PCR after one measurement."""
    return hashlib.sha256(bytes(32) + digest).hexdigest()


def network(name, secrets, pcr7=None, subnet=None, n2=None):
    """pcr7: what the gate demands of a TPM, in hex, or None for no TPM. subnet: one that the caller has set up. n2: that node's host name.
    Nothing is started but the TPM."""
    gate = testnet.all_of(testnet.ENROLLED, testnet.pcr(7, pcr7)) if pcr7 else testnet.ENROLLED
    w = testnet.Network(name, 2, domain="boot.example", mirrors=False, owners=["ops"], policy="boot", operations=list(SECRETS), subnet=subnet,
                        tpm=bool(pcr7), rules=testnet.gate_and_final(gate), sealed_to=(), init=False)
    own = w.address("n2")
    w.entries["n2"] |= {"address": f"{n2 or own}:7600", "listen": f"{own}:7600", "gossip": f"{own}:7700"}
    w.init()
    for secret in secrets:
        seal(w, secret, SECRETS[secret])
    return w


def seal(w, name, secret, generation=1):
    w.seal("--in", "-", name=name, to=("gate:1:n1", "final:1:n2"), generation=generation, out=w.served / f"envelope-{name}.note", stdin=secret)


def install_client(w, etc, state="state", tpm=None):
    """Installs client.yaml and all files that it names in the directory etc. Returns its path."""
    shutil.copytree(w.net / "client/documents", etc / "documents")
    for name in ("device.pem", "device.key"):
        shutil.copy(w.net / "devices/web-1" / name, etc)
    text = re.sub(r"[./\w-]*devices/web-1/", "", w.config().read_text())
    text = re.sub(r"(?m)^state: .*", f"state: {state}", text)
    text = re.sub(r"(?m)^(nodes|payload):.*\n( .*\n)*", "", text)
    text = re.sub(r'swtpm:path=[^"\s}]*', tpm or r"\g<0>", text)
    (etc / "client.yaml").write_text(text)
    return etc / "client.yaml"
