# many_devices: fills a test network with many devices and revocations, using the operator's commands.
"""    ids = many_devices.enrol(w, 50000, walking=200)  # the first 200 have keys: w.enfilade("open", …, config=ids[7])
    many_devices.revoke(w, ids[-1000:])

Enrolling 50,000 devices takes about two seconds."""
import base64
import datetime
import hashlib
import os
import re

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

import testnet

PEM, SPKI = serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo


def next_version_text(note):
    """The text of this note under the next version."""
    return re.sub(r"\nversion: (\d+)\n", lambda found: f"\nversion: {int(found[1]) + 1}\n", note.partition("\n\n")[0], 1) + "\n"


def sign(w, role, text):
    network = re.search(r"\nnetwork: (\S+)", text)[1]
    return testnet.signer(w.net / f"keys/{role}.pem", f"{network}/{role}")(text)


def certify(w, ids, days=30):
    """Keys, certificates and a client configuration with its own state for each. -> the hashes of their keys"""
    ca = x509.load_pem_x509_certificate((w.net / "ca/device-ca.pem").read_bytes())
    ca_key = serialization.load_pem_private_key((w.net / "ca/device-ca.key").read_bytes(), None)
    now, config, found = datetime.datetime.now(datetime.timezone.utc), w.config().read_text(), []
    for name in ids:
        key, folder = ec.generate_private_key(ec.SECP256R1()), w.net / "devices" / name
        certificate = (x509.CertificateBuilder(ca.subject, x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)]),
                                               key.public_key(), x509.random_serial_number())
                       .not_valid_before(now - datetime.timedelta(days=2)).not_valid_after(now + datetime.timedelta(days=days))
                       .add_extension(x509.ExtendedKeyUsage([x509.ExtendedKeyUsageOID.CLIENT_AUTH]), False)
                       .sign(ca_key, hashes.SHA256()))
        folder.mkdir(0o700, parents=True)
        (folder / "device.pem").write_bytes(certificate.public_bytes(PEM))
        (folder / "device.key").touch(0o600)
        (folder / "device.key").write_bytes(key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        own = re.sub(r"devices/[^/]+/", f"devices/{name}/", config)
        w.config(name).write_text(re.sub(r"(?m)^state: \S+", f"state: state-{name}", own))
        found.append(hashlib.sha256(key.public_key().public_bytes(serialization.Encoding.DER, SPKI)).hexdigest())
    return found


def table(w, count, walking=0, prefix="host", days=30):
    """-> (ids, a file for `device enroll many`). Those that do not walk have the hashes of a TPM, as a datacenter's would."""
    ids = [f"{prefix}-{number:06}" for number in range(count)]
    rows = certify(w, ids[:walking], days) + [os.urandom(96).hex(" ", 32) for _ in ids[walking:]]
    file = w.dir / f"{prefix}.table"
    file.write_text("".join(f"{name} {row}\n" for name, row in zip(ids, rows)))
    return ids, file


def enrol(w, count, walking=0, prefix="host", days=30):
    """-> their ids"""
    ids, file = table(w, count, walking, prefix, days)
    w.run("device", "enroll", "many", file, "--network", w.net, seconds=600)
    return ids


def revoke(w, ids):
    (w.dir / "revoked.table").write_text("\n".join(ids))
    w.run("document", "status", "--network", w.net, "--revoke-devices", w.dir / "revoked.table", seconds=600)


def request_of(network, name):
    """Returns the pending item that `enfilade enroll` would post, and its fingerprint."""
    spki = ec.generate_private_key(ec.SECP256R1()).public_key().public_bytes(serialization.Encoding.DER, SPKI)
    body = f"enfilade: join-workload/v1\nnetwork: {network}\nname: {name}\nspki: {base64.b64encode(spki).decode()}\n".encode()
    fingerprint = hashlib.sha256(body).hexdigest()[:32]
    return {"topic": f"request/{fingerprint}", "body": body}, fingerprint
