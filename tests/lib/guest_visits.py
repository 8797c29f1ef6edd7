# hostel: a small network whose policy admits guests with the test attester's SNP evidence.
"""Client configurations: `client` is the enrolled device, `guest` has none."""
import datetime
import re

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

import small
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


class Hostel(small.Small):
    def make(self):
        self.ca = self.dir / "ca"
        self.ca.mkdir()  # keys are made when they are first used
        evidence = self.tool(ATTESTER, "reference", self.ca, "snp").strip()
        policy = small.POLICY.replace("device: enrolled", evidence, 1)
        policy = policy.replace("device: enrolled", 'network: {cidrs: ["127.0.0.0/8"]}')
        (self.dir / "policy.yaml").write_text(policy)
        super().make()
        text = re.sub(r"(?m)^attester:.*\n(  .*\n)*", "", self.config().read_text())
        self.config("python").write_text(text + "attester: {device: none}\n")
        self.device = client.Config(self.config("python"))
        text += f"attester: {{kind: command, command: [{ATTESTER}, make, {self.ca}]}}\n"
        self.config().write_text(text)
        image = self.net / "client/image"
        image.mkdir()
        for name in ("root.note", "roster.note"):
            (image / name).write_bytes((self.net / "config" / name).read_bytes())
        text = re.sub(r"(?m)^(device|state|documents):.*\n(  .*\n)*", "", text)
        self.config("guest").write_text(text + "documents: image\nstate: guest-state\n")

    def make_collateral(self):
        """Before any walk."""
        self.tool(ATTESTER, "collateral", self.ca, self.dir / "collateral")

    def import_collateral(self):
        self.run("collateral", "import", self.dir / "collateral", "--config", self.config())

    def connect(self, node, certificate, key, source=None):
        return wire.Connection(f"{self.address(node)}:{world.PORT}", None, certificate, key, source)

    def begin(self):
        """A Begin for n1."""
        chain = self.run("chain", "generate", "--operation=unlock", "--config", self.config()).out
        point = client.wrap.key_point(ec.generate_private_key(ec.SECP256R1()))
        return {"network": self.device.network, "node": "n1", "chain": chain.encode(), "stage": 1,
                "slot": 1, "session_key": point, "client_nonce": bytes(range(32))}


def ask(line, name, values):
    line.send(name, values)
    return line.receive()
