# builds: build statements, and the hashes by which nodes store and revoke them.
"""From proto/PROTOCOL.md, "Builds"."""
import hashlib

from enfilade_ref import th


def text(network, name, version, evidence_format, signer, issued, values, expires=None):
    """signer: a verification key as text. values: [(key, hex)]."""
    head = {"enfilade": "build/v1", "network": network, "name": name, "version": version, "format": evidence_format, "signer": signer,
            "issued": issued, **({"expires": expires} if expires else {})}
    return "".join([f"{key}: {value}\n" for key, value in head.items()] + sorted({f"{key}: {value}\n" for key, value in values}))


def build_id(name, version):
    return th.th("build-id", name, version)


def item_name(name, evidence_format, signer, version):
    """signer: the 32 bytes of the public key."""
    return f"build-{th.th('build-series', name, evidence_format, signer)[:16].hex()}-{version:019}"


def pcr11_digest(value):
    return hashlib.sha256(bytes(32) + bytes.fromhex("0000017f 00000001 000b 03 000800") + hashlib.sha256(value).digest()).digest()
