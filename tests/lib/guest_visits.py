# guest_visits: a small network whose policy admits guests that have the test attester's SNP evidence.
"""The client configuration `client` has an enrolled device, and `guest` has none."""
import datetime
import re

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

import testnet
import world
from enfilade_ref import client, wire

ATTESTER = world.TOP / "tests/lib/attester"


def self_signed(key=None, days=1):
    """-> (certificate, key)"""
    key = key or ec.generate_private_key(ec.SECP256R1())
    name = x509.Name.from_rfc4514_string("CN=web-1")
    end = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1)
    builder = builder.not_valid_before(datetime.datetime(2020, 1, 1)).not_valid_after(end)
    return builder.sign(key, hashes.SHA256()), key


def network(name):
    """The gate demands SNP evidence of the test attester. The final stage demands only a loopback address."""
    w = testnet.Network(name, fake_clock=True, init=False)
    ca(w).mkdir()  # the attester generates its keys when it first needs them
    evidence = w.tool(ATTESTER, "reference", ca(w), "snp").strip()
    w.init(testnet.gate_and_final(f"{{{evidence}}}", '{network: {cidrs: ["127.0.0.0/8"]}}', "confirmed"))
    text = re.sub(r"(?m)^attester:.*\n(  .*\n)*", "", w.config().read_text())
    w.config("python").write_text(text + "attester: {device: none}\n")
    text += f"attester: {{kind: command, command: [{ATTESTER}, make, --seconds, '0', {ca(w)}]}}\n"
    w.config().write_text(text)
    image = w.net / "client/image"
    image.mkdir()
    for file in ("root.note", "roster.note"):
        (image / file).write_bytes((w.served / file).read_bytes())
    text = re.sub(r"(?m)^(device|state|documents):.*\n(  .*\n)*", "", text)
    w.config("guest").write_text(text + "documents: image\nstate: guest-state\n")
    return w


def ca(w):
    return w.dir / "ca"


def device(w):
    """The enrolled device's configuration, as the reference client reads it."""
    return client.Config(w.config("python"))


def make_collateral(w):
    """Call it before any walk."""
    w.tool(ATTESTER, "collateral", ca(w), w.dir / "collateral")


def import_collateral(w):
    w.run("collateral", "import", w.dir / "collateral", "--config", w.config())


def connect(w, node, certificate, key, source=None):
    return wire.Connection(f"{w.address(node)}:{world.PORT}", None, certificate, key, source)


def begin(w):
    """A Begin for n1."""
    chain = w.run("chain", "generate", "--operation=unlock", "--config", w.config()).out
    point = client.wrap.key_point(ec.generate_private_key(ec.SECP256R1()))
    return {"network": w.domain, "node": "n1", "chain": chain.encode(), "stage": 1,
            "slot": 1, "session_key": point, "client_nonce": bytes(range(32))}


def ask(line, name, values):
    line.send(name, values)
    return line.receive()
