# yubihsm_device: simulates a YubiHSM 2 behind its HTTP connector, on loopback, for Yubico's real PKCS#11 module.
"""It has the commands that the module needs to generate, import and use each type of key that tokend knows, and the device's
limit of 16 sessions. Sessions expire only when a test calls `expire_sessions`, so one that a program fails to close stays visible.

Sources: Yubico's YubiHSM 2 command reference, and GlobalPlatform's SCP03 for the secure channel."""
import collections
import dataclasses
import hashlib
import http.server
import os
import struct
import threading
import typing

from cryptography.hazmat.primitives import cmac, hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa, utils
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

PASSWORD = "password"  # the factory default, of authentication key 1
PIN = "0001" + PASSWORD
SESSIONS_MAX = 16
CREATE_SESSION, AUTHENTICATE, SESSION_MESSAGE, DEVICE_INFO, CLOSE_SESSION, ERROR, RESPONSE = 0x03, 0x04, 0x05, 0x06, 0x40, 0x7f, 0x80
INVALID_COMMAND, INVALID_DATA, INVALID_SESSION, AUTHENTICATION_FAILED, SESSIONS_FULL, STORAGE_FAILED = 1, 2, 3, 4, 5, 7
NO_PERMISSION, NOT_FOUND, EXISTS = 0x09, 0x0b, 0x11
OPAQUE, AUTHENTICATION_KEY, ASYMMETRIC_KEY = 1, 2, 3
AES_AUTHENTICATION, ED25519 = 38, 46
CURVES, RSA_BITS, RSA_EXPONENT = {12: ec.SECP256R1(), 13: ec.SECP384R1()}, {9: 2048, 10: 3072, 11: 4096}, 65537
DIGESTS = {32: hashes.SHA256(), 48: hashes.SHA384(), 64: hashes.SHA512()}
MASKS = {33: hashes.SHA256(), 34: hashes.SHA384(), 35: hashes.SHA512()}
DIGEST_INFO_HEAD = 19  # bytes, for each of those digests
GENERATED, IMPORTED = 1, 2
MAY_SIGN_PKCS1, MAY_SIGN_PSS = 1 << 5, 1 << 6
MAY_SIGN_ECDSA, MAY_SIGN_EDDSA, MAY_DERIVE, MAY_ALL = 1 << 7, 1 << 8, 1 << 11, (1 << 56) - 1
NEW_OBJECT = struct.Struct("!H40sHQB")  # id, label, domains, capabilities, algorithm
FILTERS = {1: ("id", "!H"), 2: ("type", "!B"), 3: ("domains", "!H"), 4: ("capabilities", "!Q"), 5: ("algorithm", "!B"), 6: ("label", "40s")}


class Refusal(Exception):
    """Its argument is the device's error code."""


@dataclasses.dataclass
class Object:
    type: int
    id: int
    label: bytes
    domains: int
    capabilities: int
    algorithm: int
    content: typing.Any
    sequence: int = 0
    origin: int = GENERATED


def frame(command, body):
    return struct.pack("!BH", command, len(body)) + body


def answer(handler, message):
    """Passes a frame's command and body to the handler, and returns the frame of its result or refusal."""
    command, length = struct.unpack_from("!BH", message)
    try:
        return frame(command | RESPONSE, handler(command, message[3:3 + length]))
    except Refusal as refusal:
        return frame(ERROR, bytes(refusal.args))


def prehashed(digest):
    return utils.Prehashed(DIGESTS[len(digest)])


def rsa_key(primes):
    p, q = (int.from_bytes(half, "big") for half in (primes[:len(primes) // 2], primes[len(primes) // 2:]))
    d = pow(RSA_EXPONENT, -1, (p - 1) * (q - 1))
    return rsa.RSAPrivateNumbers(p, q, d, d % (p - 1), d % (q - 1), pow(q, -1, p), rsa.RSAPublicNumbers(RSA_EXPONENT, p * q)).private_key()


def aes_cmac(key, data):
    state = cmac.CMAC(algorithms.AES(key))
    state.update(data)
    return state.finalize()


class Channel:
    """The device's side of one SCP03 session."""

    def __init__(self, host_challenge):
        static = hashlib.pbkdf2_hmac("sha256", PASSWORD.encode(), b"Yubico", 10000, 32)
        self.challenge = os.urandom(8)
        self.context = host_challenge + self.challenge
        self.cipher = algorithms.AES(self.derive(static[:16], 4))
        self.command_key, self.response_key = self.derive(static[16:], 6), self.derive(static[16:], 7)
        self.cryptogram = self.derive(self.command_key, 0, 8)
        self.chaining, self.counter = bytes(16), 0

    def derive(self, key, constant, size=16):
        return aes_cmac(key, struct.pack("!11xBxHB", constant, 8 * size, 1) + self.context)[:size]

    def verify(self, command, body):
        chaining = aes_cmac(self.command_key, self.chaining + frame(command, body)[:-8])
        if chaining[:8] != body[-8:]:
            raise Refusal(AUTHENTICATION_FAILED)
        self.chaining = chaining

    def with_mac(self, command, body):
        return body + aes_cmac(self.response_key, self.chaining + frame(command | RESPONSE, body + bytes(8))[:-8])[:8]

    def exchange(self, ciphertext, handler):
        self.counter += 1
        iv = Cipher(self.cipher, modes.ECB()).encryptor().update(self.counter.to_bytes(16, "big"))
        cbc = Cipher(self.cipher, modes.CBC(iv))
        padded = answer(handler, cbc.decryptor().update(ciphertext)) + b"\x80"
        return cbc.encryptor().update(padded + bytes(-len(padded) % 16))


class Device:
    """`url` is the connector's address. `counts` has "logins", and the number of commands by the name of their method."""

    def __init__(self):
        self.lock = threading.Lock()
        self.sessions, self.counts, self.writes, self.is_full = {}, collections.Counter(), collections.Counter(), False
        self.objects = {(AUTHENTICATION_KEY, 1): Object(AUTHENTICATION_KEY, 1, bytes(40), 0xffff, MAY_ALL, AES_AUTHENTICATION, bytes(32))}
        self.commands = {0x01: self.echo, 0x42: self.put_opaque, 0x43: self.get_opaque, 0x46: self.generate, 0x48: self.list_objects,
                         0x4e: self.object_info, 0x54: self.public_key, 0x56: self.sign_ecdsa, 0x57: self.ecdh, 0x58: self.delete,
                         0x6a: self.sign_eddsa, 0x45: self.put_key, 0x47: self.sign_pkcs1, 0x55: self.sign_pss}
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Connector)
        self.server.device = self
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self):
        self.server.shutdown()
        self.server.server_close()

    def expire_sessions(self):
        """The real device does this to a session after 30 idle seconds."""
        with self.lock:
            self.sessions.clear()

    def keys(self):
        """[(label, private key)], sorted by label"""
        with self.lock:
            found = [(one.label.rstrip(b"\0").decode(), one.content) for one in self.objects.values() if one.type == ASYMMETRIC_KEY]
        return sorted(found, key=lambda pair: pair[0])

    # ---- sessions

    def handle(self, command, body):
        if command == DEVICE_INFO:  # page 1 is the part number; page 0 the version, serial number, state of the log, and algorithms
            return b"SIMULATED\0" if body == b"\x01" else struct.pack("!3BI2B", 2, 4, 0, 4711, 62, 0) + bytes(range(1, 56))
        if command == CREATE_SESSION:
            return self.create_session(body[2:10])
        if command not in (AUTHENTICATE, SESSION_MESSAGE):
            raise Refusal(INVALID_COMMAND)
        if body[0] not in self.sessions:
            raise Refusal(INVALID_SESSION)
        channel = self.sessions[body[0]]
        channel.verify(command, body)
        if command == AUTHENTICATE:
            return channel.with_mac(command, b"")
        return channel.with_mac(command, body[:1] + channel.exchange(body[1:-8], lambda *inner: self.handle_in_session(body[0], *inner)))

    def create_session(self, host_challenge):
        number = next((free for free in range(SESSIONS_MAX) if free not in self.sessions), None)
        if number is None:
            raise Refusal(SESSIONS_FULL)
        self.counts["logins"] += 1
        channel = self.sessions[number] = Channel(host_challenge)
        return bytes([number]) + channel.challenge + channel.cryptogram

    def handle_in_session(self, number, command, body):
        if command == CLOSE_SESSION:
            del self.sessions[number]
            return b""
        if command not in self.commands:
            raise Refusal(INVALID_COMMAND)
        self.counts[self.commands[command].__name__] += 1
        return self.commands[command](body)

    # ---- objects

    def find(self, type_, body, capability=0):
        found = self.objects.get((type_, int.from_bytes(body[:2], "big")))
        if found is None:
            raise Refusal(NOT_FOUND)
        if found.capabilities & capability != capability:
            raise Refusal(NO_PERMISSION)
        return found

    def store(self, type_, body, content, origin=GENERATED):
        new = Object(type_, *NEW_OBJECT.unpack_from(body), content, origin=origin)
        new.id = new.id or next(free for free in range(0x4000, 0xffff) if (type_, free) not in self.objects)
        if (type_, new.id) in self.objects or self.is_full:
            raise Refusal(STORAGE_FAILED if self.is_full else EXISTS)
        new.sequence = self.writes[type_, new.id] % 256
        self.writes[type_, new.id] += 1
        self.objects[type_, new.id] = new
        return new.id.to_bytes(2, "big")

    def echo(self, body):
        return body

    def put_opaque(self, body):
        return self.store(OPAQUE, body, body[NEW_OBJECT.size:])

    def get_opaque(self, body):
        return self.find(OPAQUE, body).content

    def generate(self, body):
        algorithm = body[-1]
        if algorithm in CURVES:
            key = ec.generate_private_key(CURVES[algorithm])
        elif algorithm in RSA_BITS:
            key = rsa.generate_private_key(RSA_EXPONENT, RSA_BITS[algorithm])
        elif algorithm == ED25519:
            key = ed25519.Ed25519PrivateKey.generate()
        else:
            raise Refusal(INVALID_DATA)
        return self.store(ASYMMETRIC_KEY, body, key)

    def put_key(self, body):
        algorithm, numbers = body[NEW_OBJECT.size - 1], body[NEW_OBJECT.size:]
        if algorithm in CURVES and 8 * len(numbers) == CURVES[algorithm].key_size:
            key = ec.derive_private_key(int.from_bytes(numbers, "big"), CURVES[algorithm])
        elif 8 * len(numbers) == RSA_BITS.get(algorithm):
            key = rsa_key(numbers)
        elif algorithm == ED25519 and len(numbers) == 32:
            key = ed25519.Ed25519PrivateKey.from_private_bytes(numbers)
        else:
            raise Refusal(INVALID_DATA)
        return self.store(ASYMMETRIC_KEY, body, key, IMPORTED)

    def delete(self, body):
        found = self.find(body[2], body)
        del self.objects[found.type, found.id]
        return b""

    def list_objects(self, body):
        found = list(self.objects.values())
        while body:
            name, layout = FILTERS[body[0]]
            wanted, = struct.unpack_from(layout, body, 1)
            is_mask = name in ("domains", "capabilities")
            found = [one for one in found if (getattr(one, name) & wanted if is_mask else getattr(one, name) == wanted)]
            body = body[1 + struct.calcsize(layout):]
        return b"".join(struct.pack("!HBB", one.id, one.type, one.sequence) for one in found)

    def object_info(self, body):
        one = self.find(body[2], body)
        size = len(one.content) if isinstance(one.content, bytes) else 96
        return struct.pack("!QHHHBBBB40sQ", one.capabilities, one.id, size, one.domains, one.type, one.algorithm, one.sequence, one.origin,
                           one.label, MAY_ALL)

    def public_key(self, body):
        one = self.find(ASYMMETRIC_KEY, body)
        if one.algorithm == ED25519:
            return bytes([ED25519]) + one.content.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)
        numbers, size = one.content.public_key().public_numbers(), one.content.key_size // 8
        parts = [numbers.n] if one.algorithm in RSA_BITS else [numbers.x, numbers.y]
        return bytes([one.algorithm]) + b"".join(part.to_bytes(size, "big") for part in parts)

    def sign_pkcs1(self, body):
        """The device takes a digest, with or without its DigestInfo."""
        digest = body[2:] if len(body[2:]) in DIGESTS else body[2 + DIGEST_INFO_HEAD:]
        return self.find(ASYMMETRIC_KEY, body, MAY_SIGN_PKCS1).content.sign(digest, padding.PKCS1v15(), prehashed(digest))

    def sign_pss(self, body):
        mask, salt_length = struct.unpack_from("!BH", body, 2)
        scheme = padding.PSS(padding.MGF1(MASKS[mask]), salt_length)
        return self.find(ASYMMETRIC_KEY, body, MAY_SIGN_PSS).content.sign(body[5:], scheme, prehashed(body[5:]))

    def sign_ecdsa(self, body):
        key = self.find(ASYMMETRIC_KEY, body, MAY_SIGN_ECDSA).content
        digest = body[2:].rjust(key.key_size // 8, b"\0")
        return key.sign(digest, ec.ECDSA(prehashed(digest)))

    def sign_eddsa(self, body):
        return self.find(ASYMMETRIC_KEY, body, MAY_SIGN_EDDSA).content.sign(body[2:])

    def ecdh(self, body):
        key = self.find(ASYMMETRIC_KEY, body, MAY_DERIVE).content
        try:
            return key.exchange(ec.ECDH(), ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), body[2:]))
        except ValueError:
            raise Refusal(INVALID_DATA) from None


class Connector(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def reply(self, body):
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        self.reply(f"status=OK\nserial=*\nversion=3.0.0\npid={os.getpid()}\naddress=127.0.0.1\nport={self.server.server_port}\n".encode())

    def do_POST(self):
        message, device = self.rfile.read(int(self.headers["Content-Length"])), self.server.device
        with device.lock:
            response = answer(device.handle, message)
        self.reply(response)

    def log_message(self, *_):
        pass
