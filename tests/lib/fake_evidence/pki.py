# pki: keys, certificates and CRLs. It encodes the DER itself, because libraries refuse to build malformed ones.
import base64
import hashlib
import os
import time

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa, utils

DAY = 86400
ALWAYS = (1577836800, 2493072000)  # 2020 to 2049
HASHES = {20: hashes.SHA1(), 32: hashes.SHA256(), 48: hashes.SHA384(), 64: hashes.SHA512()}
DER = serialization.Encoding.DER
# The sizes of genuine certificates in bytes, by the start of their key's name. Ours are filled up with an extension that nobody reads.
REAL_SIZES = {"rsa ARK-": 1639, "rsa SEV-": 1677, "p384 SEV-VCEK": 1360, "p384 SEV-VLEK": 1319,
              "p256 Intel SGX PCK Certificate": 1269, "p256 Intel SGX PCK Platform CA": 666, "p256 Intel SGX Root CA": 659,
              "p384 enclave": 639, "p384 instance": 708, "p384 zone": 792, "p384 region": 707, "p384 aws.nitro-enclaves": 533}
FILLER = "2.999.1"  # under the arc for examples


def der(tag, *parts):
    body = b"".join(parts)
    size = len(body).to_bytes((len(body).bit_length() + 7) // 8 or 1, "big")
    return bytes([tag] if len(body) < 128 else [tag, 0x80 | len(size)]) + size + body


def seq(*parts):
    return der(0x30, *parts)


def integer(n):
    return der(2, n.to_bytes(n.bit_length() // 8 + 1, "big"))


def oid(text):
    first, second, *rest = map(int, text.split("."))
    return der(6, bytes(arc >> shift & 0x7f | (0x80 if shift else 0) for arc in [40 * first + second, *rest]
                        for shift in (21, 14, 7, 0) if arc >> shift or not shift))


def date(seconds):
    return der(0x17, time.strftime("%y%m%d%H%M%SZ", time.gmtime(seconds)).encode())


def pem(*ders, label=b"CERTIFICATE"):
    def lines(text):
        return b"".join(text[i:i + 64] + b"\n" for i in range(0, len(text), 64))
    return b"".join(b"-----BEGIN %s-----\n%s-----END %s-----\n" % (label, lines(base64.b64encode(d)), label) for d in ders)


def b64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def record(size, fields):
    """fields: {offset: bytes}"""
    data = bytearray(size)
    for at, value in fields.items():
        data[at:at + len(value)] = value
    return bytes(data)


def le(n, size):
    return n.to_bytes(size, "little")


def sized(size, data, order="little"):
    return len(data).to_bytes(size, order) + data


class Ca:
    """A key is called "KIND CN", KIND being rsa, p256, p384 or ed25519; "#2" behind it is no part of the CN."""

    def __init__(self, organisation, folder=None):
        self.organisation, self.folder, self.keys, self.kept = organisation, folder, {}, {}

    def once(self, what, make):
        name = hashlib.sha256(repr(what).encode()).hexdigest()[:16]
        if not self.folder:
            return self.kept.get(name) or self.kept.setdefault(name, make())
        if not (self.folder / name).exists():
            data = make()
            with open(os.open(self.folder / name, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
                file.write(data)
        return (self.folder / name).read_bytes()

    def key(self, name):
        def make():
            self.keys[name] = {"rsa": lambda: rsa.generate_private_key(65537, 2048), "ed25519": ed25519.Ed25519PrivateKey.generate,
                               "p256": lambda: ec.generate_private_key(ec.SECP256R1()),
                               "p384": lambda: ec.generate_private_key(ec.SECP384R1())}[name.split()[0]]()
            return self.keys[name].private_bytes(DER, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
        stored = self.once(name, make)
        return self.keys.get(name) or self.keys.setdefault(name, serialization.load_der_private_key(stored, None))

    def spki(self, name):
        return self.key(name).public_key().public_bytes(DER, serialization.PublicFormat.SubjectPublicKeyInfo)

    def public_pem(self, name):
        return pem(self.spki(name), label=b"PUBLIC KEY")

    def xy(self, name):
        numbers, size = self.key(name).public_key().public_numbers(), self.key(name).key_size // 8
        return numbers.x.to_bytes(size, "big"), numbers.y.to_bytes(size, "big")

    def modulus(self, name):
        return self.key(name).public_key().public_numbers().n.to_bytes(256, "big")

    def sign(self, name, data, hash_len=None, salt=None):
        """ECDSA as r ‖ s; RSA with PSS where a salt's length is given."""
        key = self.key(name)
        if name.startswith("ed25519"):
            return key.sign(data)
        if name.startswith("rsa"):
            how = padding.PSS(padding.MGF1(HASHES[hash_len]), salt) if salt else padding.PKCS1v15()
            return key.sign(data, how, HASHES[hash_len])
        size = key.key_size // 8
        return b"".join(n.to_bytes(size, "big") for n in utils.decode_dss_signature(key.sign(data, ec.ECDSA(HASHES[hash_len or size]))))

    def name(self, key):
        common = key.split(" ", 1)[1].split("#")[0]
        return seq(*(der(0x31, seq(oid(kind), der(12, text.encode()))) for kind, text in (("2.5.4.10", self.organisation), ("2.5.4.3", common))))

    def signed(self, issuer, before, after):
        if issuer.startswith("rsa"):  # as AMD does
            sha384 = seq(oid("2.16.840.1.101.3.4.2.2"), der(5))
            how = seq(oid("1.2.840.113549.1.1.10"), seq(der(0xa0, sha384), der(0xa1, seq(oid("1.2.840.113549.1.1.8"), sha384)),
                                                        der(0xa2, integer(48))))
            body = seq(before, how, self.name(issuer), after)
            return seq(body, how, der(3, b"\0", self.sign(issuer, body, 48, salt=48)))
        size = self.key(issuer).key_size // 8
        how = seq(oid(f"1.2.840.10045.4.3.{size // 16}"))
        body = seq(before, how, self.name(issuer), after)
        return seq(body, how, der(3, b"\0", self.key(issuer).sign(body, ec.ECDSA(HASHES[size]))))

    @staticmethod
    def serial(key):
        return integer(int.from_bytes(hashlib.sha256(key.encode()).digest()[:8], "big"))

    def certificate(self, key, issuer, extensions=(), is_ca=False, valid=ALWAYS):
        """extensions: [(OID, value)]"""
        def make(*more):
            usual = [("2.5.29.19", seq(der(1, b"\xff"))), ("2.5.29.15", der(3, b"\1\6"))] if is_ca else [("2.5.29.19", seq())]
            listed = der(0xa3, seq(*(seq(oid(name), der(4, value)) for name, value in [*usual, *extensions, *more])))
            return self.signed(issuer, der(0xa0, integer(2)) + self.serial(key), seq(*map(date, valid)) + self.name(key) + self.spki(key) + listed)

        def make_full_size():
            plain = make()
            missing = next((size for start, size in REAL_SIZES.items() if key.startswith(start)), 0) - len(plain)
            return make((FILLER, bytes(max(missing - 8, 1)))) if missing > 0 else plain
        return self.once((key, issuer, tuple(extensions), is_ca, valid), make_full_size)

    def above(self, *keys):
        """The certificates of CAs, each issued by the next; the last is a root."""
        return [self.certificate(key, issuer, is_ca=True) for key, issuer in zip(keys, keys[1:] + keys[-1:])]

    def crl(self, issuer, valid, revoked=()):
        listed = seq(*(seq(self.serial(key), date(valid[0])) for key in revoked)) if revoked else b""
        return self.signed(issuer, integer(1), date(valid[0]) + date(valid[1]) + listed)


def pack(*pieces):
    """(format, parts)… as a message Pieces."""
    def field(number, data):
        size = [len(data) >> shift & 0x7f for shift in range(0, max(len(data).bit_length(), 1), 7)]
        return bytes([number << 3 | 2, *(b | 0x80 for b in size[:-1]), size[-1]]) + data
    return b"".join(field(1, field(1, name.encode()) + b"".join(field(2, field(1, part.encode()) + field(2, data)) for part, data in parts.items()))
                    for name, parts in pieces)
