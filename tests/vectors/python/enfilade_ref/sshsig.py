# sshsig: people's signatures in OpenSSH's form ("People's hardware keys" in PROTOCOL.md).
import hashlib
import struct

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

CARD, FIDO2 = b"ssh-ed25519", b"sk-ssh-ed25519@openssh.com"
LENGTHS = (83, 103)
USER_PRESENT = 0x01


def strings(*values):
    return b"".join(struct.pack(">I", len(value)) + value for value in values)


def message(text, namespace=b"enfilade"):
    return b"SSHSIG" + strings(namespace, b"", b"sha512", hashlib.sha512(text).digest())


def fido2_data(signed, tail, application=b"ssh:"):
    """tail: the flags and the counter"""
    return hashlib.sha256(application).digest() + tail + hashlib.sha256(signed).digest()


def is_valid(public, signature, text):
    if len(signature) == LENGTHS[0]:
        raw, data, expected = signature[-64:], message(text), strings(CARD, signature[-64:])
    else:
        raw, tail = signature[-69:-5], signature[-5:]
        data, expected = fido2_data(message(text), tail), strings(FIDO2, raw) + tail
        if len(signature) != LENGTHS[1] or not tail[0] & USER_PRESENT:
            return False

    try:
        Ed25519PublicKey.from_public_bytes(public).verify(raw, data)
    except InvalidSignature:
        return False
    return signature == expected
