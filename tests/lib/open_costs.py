# networks: the two networks whose opens are measured, and certificates under their CAs.
import datetime
import os
import re

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

import world

SECRET = b"open sesame"
DEVICE_CA = "ca/device-ca.pem"
SPEC = """enfilade: spec/v1
network: one.example
policy: policy.yaml
owners: [dba]
devices: [web-1]
nodes:
  - {{name: n1, role: hsm, mirror: no, address: "{subnet}.11:7600", region: west, operator: op1}}
  - {{name: c1, role: config, address: "{subnet}.18:7600", region: west, operator: op1}}
"""
POLICY = """enfilade: policy/v1
network: @network@
name: plain
version: 1
issued: @issued@
expires: @expires@
operations: [unlock]
owners: ["@owner:dba@"]
chain_lifetime_s: 172800
stages:
  - name: only
    need: 1
    audit: local
    factors:
      all:
        - device: enrolled
        - evidence: {format: tpm2, pcrs: [{index: 14, values: ["%s"]}]}
""" % ("00" * 32)


def start_without_rates(w):
    """One address asks for all that is measured."""
    for file in w.net.glob("nodes/*/node.yaml"):
        file.write_text(file.read_text() + "limits: {begins_per_minute: 100000}\n")
    w.localnet("start")


def signed_text():
    """-> an Ed25519 key, its signature, and the text"""
    key, text = ed25519.Ed25519PrivateKey.generate(), bytes(128)
    return key.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw) + key.sign(text) + text


class Issuing(world.World):
    def issue_device(self, name):
        ca = self.net / DEVICE_CA
        return Issuer(ca, ca.with_suffix(".key")).issue(self.dir / f"{name}.pem", False)

    def tcti(self):
        return re.search(r'device: "(swtpm:.*)"', self.config().read_text())[1]


class One(Issuing):
    """One HSM node and a configuration server; `unlock` asks for an enrolled device and a TPM's quote.
    `serverless` is a client.yaml that names no configuration server; it serves once an open has filled the state folder."""

    def __init__(self):
        self.prepare("one")
        try:
            self.make()
            start_without_rates(self)
        except BaseException:
            self.close()
            raise

    def run(self, *arguments):
        done = world.execute([world.BIN / "enfilade", *arguments], self.env)
        assert done.code == 0, done.err

    def make(self):
        (self.dir / "spec.yaml").write_text(SPEC.format(subnet=self.subnet))
        (self.dir / "policy.yaml").write_text(POLICY)
        (self.dir / "secret").write_bytes(SECRET)
        tcti = self.tool("deploy/examples/tpm", "start", self.dir / "tpm").strip()
        self.run("network", "init", self.net, "--from", self.dir / "spec.yaml", "--tcti", tcti)
        envelope = re.search(r"envelope: ([0-9a-f]{32})", self.config().read_text())[1]
        self.run("seal", "--config", self.config(), "--operation", "unlock", "--policy", self.net / "config/policy-plain.note",
                 "--id", envelope, "--stage", "only:1:n1", "--owner-key", self.net / "keys/owner-dba.pem", "--in", self.dir / "secret",
                 "--out", self.net / f"config/envelope-{envelope}.note")
        self.serverless = self.config().with_name("serverless.yaml")
        text, found = re.subn(r"^config_servers:\n(?:  .*\n)+", "", self.config().read_text(), flags=re.M)
        assert found == 1
        self.serverless.write_text(text)


class Seven(Issuing):
    """The example network: `unlock-db` takes four visits, each with a quote and confirmed by mirrors."""

    def __init__(self):
        super().__init__("seven", start=False)
        try:
            start_without_rates(self)
        except BaseException:
            self.close()
            raise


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
