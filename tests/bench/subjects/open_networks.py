# open_networks: sets up the two networks whose opens are measured, and issues certificates under their CAs.
import datetime
import os
import re

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

import testnet
import world

SECRET = b"open sesame"
DEVICE_CA = "ca/device-ca.pem"


def start_without_rates(w):
    """One address asks for all that is measured."""
    for file in w.net.glob("nodes/*/node.yaml"):
        file.write_text(file.read_text() + "limits: {begins_per_minute: 100000}\n")
    w.localnet("start")


def issue_device(w, name):
    ca = w.net / DEVICE_CA
    return Issuer(ca, ca.with_suffix(".key")).issue(w.dir / f"{name}.pem", False)


def one_node():
    """One HSM node and a configuration server; `unlock` demands an enrolled device and a TPM quote. The configuration `serverless` names
    no configuration server, and works once an open has filled the state directory."""
    factors = testnet.all_of(testnet.ENROLLED, testnet.pcr(14, "00" * 32))
    w = testnet.Network("one", 1, mirrors=False, tpm=True, rules=testnet.stages(testnet.stage("only", factors)), sealed_to=["only:1:n1"])
    text, found = re.subn(r"^config_servers:\n(?:  .*\n)+", "", w.config().read_text(), flags=re.M)
    assert found == 1
    w.config("serverless").write_text(text)
    start_without_rates(w)
    return w


def seven_nodes():
    """The example network: `unlock-db` takes four visits, each with a quote and confirmed by mirrors."""
    w = world.World("seven", start=False)
    try:
        start_without_rates(w)
    except BaseException:
        w.close()
        raise
    return w


class Issuer:
    """Makes leaves like the network's own, each in one file with its key."""

    def __init__(self, certificate, key):
        self.ca = x509.load_pem_x509_certificate(certificate.read_bytes())
        self.key = serialization.load_pem_private_key(key.read_bytes(), None)

    def issue(self, path, is_server):
        key, now, name = ec.generate_private_key(ec.SECP256R1()), datetime.datetime.now(datetime.timezone.utc), os.urandom(4).hex()
        uses = [ExtendedKeyUsageOID.SERVER_AUTH] * is_server + [ExtendedKeyUsageOID.CLIENT_AUTH]
        leaf = (x509.CertificateBuilder(self.ca.subject, x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)]), key.public_key(),
                                        x509.random_serial_number())
                .not_valid_before(now - datetime.timedelta(hours=1)).not_valid_after(now + datetime.timedelta(days=365))
                .add_extension(x509.BasicConstraints(False, None), True)
                .add_extension(x509.KeyUsage(True, *[False] * 8), True)
                .add_extension(x509.ExtendedKeyUsage(uses), False)
                .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
                .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(self.key.public_key()), False)
                .add_extension(x509.SubjectAlternativeName([x509.DNSName(name)]), False)
                .sign(self.key, hashes.SHA256()))
        pem = serialization.Encoding.PEM
        path.write_bytes(leaf.public_bytes(pem) + key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        return path
