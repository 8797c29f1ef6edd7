#!/usr/bin/python3
# page_client: opens one secret by walking its chain, knowing nothing but what PROTOCOL.md says.
"""An example client. Exits 0 with the secret on stdout, 3 if a stage cannot be completed, 1 on other faults.

It leaves out: evidence (Attest is always empty, so it needs no bind); payloads in a file of their own; committees of
logs with more than sixteen mirrors; remembering document versions and fetching newer ones during a walk; revocations,
halts and whether the owner accepts the policy's version (all left to the nodes); reissues and retries after a Deny;
walking again without a suspect; the dates of TLS certificates; and refusing protobuf that is not in the one encoding.
"""
import argparse
import hashlib
import os
import socket
import ssl
import sys
import time
from base64 import b64decode
from collections import namedtuple
from contextlib import suppress
from datetime import datetime
from pathlib import Path

import yaml
from cryptography import x509
from cryptography.exceptions import InvalidSignature, InvalidTag
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.hazmat.primitives.ciphers import Cipher, aead, algorithms, modes
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF, HKDFExpand
from cryptography.hazmat.primitives.keywrap import InvalidUnwrap, aes_key_unwrap
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

BEGIN, CHALLENGE, NEED_DOCUMENTS, BUSY, DOCUMENTS, ATTEST, RELEASE, DENY, GET_DOCUMENTS = range(1, 10)
MOST_BYTES = {CHALLENGE: 16384, NEED_DOCUMENTS: 16384, BUSY: 64, DOCUMENTS: 4194304, RELEASE: 65536, DENY: 256}
CODES = dict(enumerate("""internal nomem io usage config format too-long order deadline closed unavailable busy full tls
    identity signature threshold expired stale equivocation documents status halted revoked clock chain stage
    session-key link proof quorum nonce bind evidence device network time approvals quota rate reissue token storage
    commitment shares payload integrity keys not-found policy version""".split(), 1))
FAILURES = (OSError, ValueError, LookupError, TypeError, yaml.YAMLError, InvalidSignature, InvalidTag, InvalidUnwrap)
GRANT, SKEW_MS, CHUNK = 2, 120000, 65536 + 16
Field = bytes | str | int
Grant = namedtuple("Grant", "node slot link share tags")


def require(condition: object, reason: str) -> None:
    if not condition:
        raise ValueError(reason)


def raw(field: Field) -> bytes:
    return field.to_bytes(8) if isinstance(field, int) else field.encode() if isinstance(field, str) else field


def h(data: bytes) -> bytes:
    return hashlib.sha256(data).digest()


def th(label: str, *fields: Field) -> bytes:
    name = raw("enfilade/v1/" + label)
    return h(bytes([len(name), *name, len(fields)]) + b"".join(len(f).to_bytes(4) + f for f in map(raw, fields)))


def key_hash(key: ec.EllipticCurvePublicKey) -> bytes:
    return h(key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))


def cbc(key: bytes, data: bytes) -> bytes:
    return Cipher(algorithms.AES(key), modes.CBC(bytes(16))).encryptor().update(data)


def derive(profile: int, z: bytes, ctx: bytes) -> bytes:
    return {1: cbc(z, ctx), 2: h(z + b"\0\0\0\1" + ctx), 3: HKDF(SHA256(), 32, None, ctx).derive(z)}[3 if profile == 4 else profile]


def gf_multiply(a: int, b: int) -> int:
    product = 0
    for bit in reversed(range(8)):
        product = (product << 1) ^ (product >> 7) * 0x11b ^ (b >> bit & 1) * a
    return product


def stage_secret(grants: list[Grant]) -> bytes:
    """Lagrange interpolation at 0."""
    secret = bytes(32)
    for grant in grants:
        weight = 1
        for x in (other.slot for other in grants if other is not grant):
            weight = gf_multiply(weight, next(q for q in range(256) if gf_multiply(q, x ^ grant.slot) == x))
        secret = bytes(s ^ gf_multiply(weight, y) for s, y in zip(secret, grant.share))
    return secret


def varint(n: int) -> bytes:
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def read_varint(data: bytes) -> tuple[int, bytes]:
    for last, byte in enumerate(data[:10]):
        if byte < 128:
            return sum((data[i] & 127) << 7 * i for i in range(last + 1)), data[last + 1:]
    raise ValueError("malformed varint")


def encode(*fields: Field | list[bytes]) -> bytes:
    """A protobuf message with the fields 1, 2, ...; a list is a repeated field."""
    items = [(n, v) for n, field in enumerate(fields, 1) for v in (field if isinstance(field, list) else [field]) if v]
    return b"".join(varint(n << 3) + varint(v) if isinstance(v, int) else varint(n << 3 | 2) + varint(len(v)) + raw(v)
                    for n, v in items)


def repeated(message: bytes, number: int) -> list:
    values = []
    while message:
        tag, message = read_varint(message)
        value, message = read_varint(message)
        if tag & 7:
            require(tag & 7 == 2 and value <= len(message), "malformed message")
            value, message = message[:value], message[value:]
        if tag >> 3 == number:
            values.append(value)
    return values


def get(message: bytes, number: int, default: bytes | int = b"") -> bytes | int:
    return (repeated(message, number) or [default])[-1]


def connect(args: argparse.Namespace, addresses: list[str]) -> ssl.SSLSocket:
    """The server is not yet authenticated: a visit compares its certificate with the roster."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version, context.check_hostname, context.verify_mode = ssl.TLSVersion.TLSv1_3, False, ssl.CERT_NONE
    context.load_cert_chain(args.certificate, args.key)
    context.set_alpn_protocols(["enfilade/10"])
    host, port = addresses[0].rsplit(":", 1)
    try:
        return context.wrap_socket(socket.create_connection((host.strip("[]"), int(port)), timeout=30))
    except OSError:
        if len(addresses) == 1:
            raise
        return connect(args, addresses[1:])


def send(tls: ssl.SSLSocket, kind: int, message: bytes) -> None:
    tls.sendall((1 + len(message)).to_bytes(4) + bytes([kind]) + message)


def read(tls: ssl.SSLSocket, count: int) -> bytes:
    data = b""
    while len(data) < count:
        require(part := tls.recv(count - len(data)), "connection closed")
        data += part
    return data


def ask(tls: ssl.SSLSocket, kind: int, message: bytes, *expected: int) -> tuple[int, bytes]:
    send(tls, kind, message)
    length, kind = int.from_bytes(read(tls, 4)) - 1, read(tls, 1)[0]
    require(kind in (*expected, DENY) and 0 <= length <= MOST_BYTES[kind], f"unexpected frame of type {kind}")
    reply = read(tls, length)
    if kind == DENY:
        raise ValueError("denied: " + CODES.get(get(reply, 1), "internal"))
    return kind, reply


def note_text(note: bytes) -> bytes:
    return note[:note.rindex(b"\n\n") + 1]


def public_key(key: str) -> bytes:
    return b64decode(key.split("+", 2)[2])[1:]


def signed_by(note: bytes, key: str, cosigned: bool) -> bool:
    text, name, public = note_text(note), key.split("+")[0], public_key(key)
    key_id = h(raw(name) + (b"\n\4" if cosigned else b"\n\1") + public)[:4]
    for line in note[len(text) + 1:].decode().splitlines():
        blob = b64decode(line.split()[-1])
        if line.startswith(f"— {name} ") and blob[:4] == key_id:
            prefix = b"cosignature/v1\ntime %d\n" % int.from_bytes(blob[4:12]) if cosigned else b""
            with suppress(InvalidSignature):
                ed25519.Ed25519PublicKey.from_public_bytes(public).verify(blob[12 if cosigned else 4:], prefix + text)
                return True
    return False


def signers(note: bytes, keys: list[str], cosigned: bool = False) -> set[bytes]:
    return {public_key(key) for key in keys if signed_by(note, key, cosigned)}


class Document(dict):
    def __init__(self, note: bytes) -> None:
        super().__init__(yaml.load(note_text(note), yaml.BaseLoader))
        self.note, self.hash = note, h(note_text(note))


def find(items: list[dict], what: str, **wanted: str) -> dict:
    found = [item for item in items if all(item.get(key) == value for key, value in wanted.items())]
    require(found, f"no {what} with {wanted}")
    return found[0]


def fetch(tls: ssl.SSLSocket, kind: str, name: str = "", digest: bytes = b"") -> list[Document]:
    _, reply = ask(tls, GET_DOCUMENTS, encode([encode(kind, name, digest)]), DOCUMENTS)
    documents = [Document(get(note, 1)) for note in repeated(reply, 1)]
    require(documents, f"{kind}: not on the server")
    require(all(d["enfilade"] == f"{kind}/v1" and digest in (b"", d.hash) for d in documents), f"{kind}: not as asked")
    return documents


def check_role(document: Document, root: Document, name: str) -> Document:
    role = find(root["roles"], "role", role=name)
    require(len(signers(document.note, role["keys"])) >= int(role["threshold"]), f"{name}: too few signatures")
    return document


def trusted_roots(roots: list[Document], pinned: bytes) -> list[Document]:
    hashes = [root.hash for root in roots]
    require(pinned in hashes, "root: none has the pinned hash")
    roots = roots[hashes.index(pinned):]
    for old, new in zip(roots, roots[1:]):
        require(int(new["version"]) > int(old["version"]), "root: versions do not grow")
        check_role(check_role(new, old, "root"), new, "root")
    return roots


def load_documents(tls: ssl.SSLSocket, args: argparse.Namespace) -> list[Document]:
    """The roots, then status, roster, inventory, policy and envelope, all verified."""
    def in_force(kind: str, **name: str) -> Document:
        digest = bytes.fromhex(find(status["documents"], "document in force", type=kind, **name)["hash"])
        return check_role(fetch(tls, kind, digest=digest)[0], root, kind)

    *older, root = trusted_roots(fetch(tls, "root"), args.root_hash)
    status = check_role(fetch(tls, "status")[0], root, "status")
    envelope = find(fetch(tls, "envelope", args.envelope.hex()), "envelope",
                    id=args.envelope.hex(), owner=args.owner.hex(), operation=args.operation)
    policy = in_force("policy", name=envelope["policy"])
    require(args.owner in signers(envelope.note, policy["owners"]), "envelope: not signed by its owner")
    require(h(b64decode(envelope.get("payload", ""))).hex() == envelope["payload_hash"], "payload: absent or wrong")
    current = [root, status, in_force("roster"), in_force("inventory"), policy, envelope]
    for d in current:
        require(d["network"] == args.network, f"{d['enfilade']}: of another network")
        require(datetime.fromisoformat(d["expires"]).timestamp() > time.time(), f"{d['enfilade']}: expired")
    return older + current


def write_chain(policy: Document, envelope: Document) -> bytes:
    """It ends after half the lifetime allowed, which leaves room for a node's slower clock."""
    end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + int(policy["chain_lifetime_s"]) / 2))
    text = (f"enfilade: chain/v1\nnetwork: {envelope['network']}\noperation: {envelope['operation']}\n"
            f"policy: {policy.hash.hex()}\nenvelope: {envelope.hash.hex()}\nnot_after: {end}\nstages:\n")
    for stage in envelope["stages"]:
        members = ", ".join("{slot: %(slot)s, node: %(node)s}" % member for member in stage["members"])
        text += f"  - {{name: {stage['name']}, need: {stage['need']}, members: [{members}]}}\n"
    return text.encode()


def merkle_root(entry: bytes, index: int, size: int, path: list[bytes]) -> bytes:
    require(index < size < 2 ** 64 and bool(path) == (size > 1), "receipt: malformed proof")
    if size == 1:
        return h(b"\0" + entry)
    left = 1 << (size - 1).bit_length() - 1
    if index < left:
        return h(b"\1" + merkle_root(entry, index, left, path[:-1]) + path[-1])
    return h(b"\1" + path[-1] + merkle_root(entry, index - left, size - left, path[:-1]))


def check_receipt(receipt: bytes, entry: bytes, node: dict, roster: Document, audit: str) -> None:
    proof, note = receipt.split(b"\n\n", 1)
    lines, index = proof.decode().split("\n"), get(entry, 2, 0)
    origin, size, root = note_text(note).decode().splitlines()
    require(lines[:2] == ["c2sp.org/tlog-proof@v1", f"index {index}"], "receipt: wrong head")
    require(merkle_root(entry, index, int(size), [*map(b64decode, lines[2:])]) == b64decode(root), "receipt: no proof")
    require(origin == f"{roster['network']}/{node['name']}/log" and signers(note, [node["log"]]), "receipt: wrong log")
    if audit != "local":
        mirrors = [other["mirror"] for other in roster["nodes"] if other is not node and "mirror" in other["roles"]]
        require(0 < len(mirrors) <= 16, "receipt: only 1 to 16 mirrors are supported")
        liars = 0 if audit == "majority" else (len(mirrors) - 1) // 3
        quorum = (len(mirrors) + liars) // 2 + 1
        require(len(signers(note, mirrors, cosigned=True)) >= quorum, "receipt: too few cosignatures")


def request_release(tls: ssl.SSLSocket, node: dict, begin: bytes, documents: list[Document]) -> bytes:
    identity, served = map(x509.load_der_x509_certificate, (b64decode(node["identity"]), tls.getpeercert(True)))
    identity.public_key().verify(served.signature, served.tbs_certificate_bytes, ec.ECDSA(SHA256()))
    for _ in range(8):
        kind, reply = ask(tls, BEGIN, begin, CHALLENGE, NEED_DOCUMENTS, BUSY)
        if kind == CHALLENGE:
            kind, reply = ask(tls, ATTEST, b"", RELEASE, BUSY)
        if kind == RELEASE:
            return reply
        if kind == BUSY:
            time.sleep(min(get(reply, 1, 0) / 1000, 30))
        else:
            wanted = [get(want, 1) + b"/v1" for want in repeated(reply, 1)]
            send(tls, DOCUMENTS, encode([encode(d.note) for d in documents if raw(d["enfilade"]) in wanted]))
    raise ValueError("stays busy" if kind == BUSY else "keeps asking for documents")


class Walk:
    def __init__(self, args: argparse.Namespace, documents: list[Document]) -> None:
        self.args, self.documents = args, documents
        self.roster, _, self.policy, self.envelope = documents[-4:]
        self.chain, self.generation = write_chain(self.policy, self.envelope), int(self.envelope["generation"])
        self.key, self.nonce = ec.generate_private_key(ec.SECP256R1()), os.urandom(32)
        device = x509.load_pem_x509_certificate(Path(args.certificate).read_bytes()).public_key()
        self.eid = key_hash(self.key.public_key())
        self.sid = th("sid", args.network, self.eid, key_hash(device), self.nonce, h(self.chain))
        self.passed: list[list[Grant]] = []

    def check_link(self, link: bytes, answer: bytes, node: dict, stage: int, slot: int, prevhash: bytes) -> None:
        body, entry, receipt = get(link, 1), get(link, 2), get(link, 3)
        expected = [raw(self.args.network), self.sid, self.eid, h(self.chain), self.policy.hash, self.envelope.hash,
                    self.generation, stage, slot, raw(node["name"]), prevhash]
        require([get(body, n, 0) for n in range(1, 12)] == expected, "link: not for this visit")
        require(get(body, 15, 0) - SKEW_MS <= time.time() * 1000 <= get(body, 16, 0) + SKEW_MS, "link: wrongly dated")
        expected = [GRANT, th("walk", self.sid)[:16], self.policy.hash, h(body), h(answer)]
        require([get(entry, n) for n in (1, 4, 6, 10, 11)] == expected, "entry: not for this grant")
        check_receipt(receipt, entry, node, self.roster, self.policy["stages"][stage - 1]["audit"])

    def kek(self, node: dict, stage: int, slot: int, prevhash: bytes) -> bytes:
        kem = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), b64decode(node["kem"]))
        locks = [cbc(a.tags[slot], th("lock", a.node, node["name"])) for a in (self.passed[-1] if stage > 1 else [])]
        ctx = th("session", int(node["profile"]), node["name"], key_hash(kem), stage, slot, self.sid, prevhash, *locks)
        return derive(int(node["profile"]), self.key.exchange(ec.ECDH(), kem), ctx)

    def visit(self, stage: int, member: dict) -> Grant:
        node, slot = find(self.roster["nodes"], "node", name=member["node"]), int(member["slot"])
        links = [grant.link for grants in self.passed for grant in grants]
        prevhash = th("prev", *(h(get(link, 1)) for link in links))
        point = self.key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
        begin = encode(self.args.network, node["name"], self.chain, stage, slot, point, self.nonce, links)
        with connect(self.args, node["addresses"]) as tls:
            release = request_release(tls, node, begin, self.documents)
        link, answer, kek = get(release, 1), get(release, 2), self.kek(node, stage, slot, prevhash)
        self.check_link(link, answer, node, stage, slot, prevhash)
        opened = aes_key_unwrap(kek, get(answer, 1))
        commitment = th("commitment", self.args.envelope, self.generation, stage, slot, opened[:32], opened[32:])
        require(commitment.hex() == member["commitment"], "wrong share")
        tags = {get(tag, 1): aes_key_unwrap(kek, get(tag, 2)) for tag in repeated(answer, 2)}
        return Grant(node["name"], slot, link, opened[:32], tags)

    def pass_stage(self, stage: dict) -> None:
        grants, reasons = [], []
        for member in sorted(stage["members"], key=lambda member: int(member["slot"])):
            try:
                grants.append(self.visit(len(self.passed) + 1, member))
            except FAILURES as error:
                reasons.append(f"{member['node']}: {str(error) or type(error).__name__}")
            if len(grants) == int(stage["need"]):
                self.passed.append(grants)
                return
        print(*reasons, sep="\n", file=sys.stderr)
        sys.exit(3)

    def open_payload(self) -> bytes:
        salt = th("dek-salt", self.args.envelope, self.generation)
        dek = HKDF(SHA256(), 32, salt, b"enfilade/v1/dek").derive(b"".join(map(stage_secret, self.passed)))
        commitment, key = (HKDFExpand(SHA256(), 32, b"enfilade/v1/" + s).derive(dek) for s in (b"commit", b"payload"))
        require(commitment.hex() == self.envelope["commitment"], "wrong data key")
        data, cipher = b64decode(self.envelope["payload"]), aead.AESGCM(key)
        aad = th("payload", self.args.owner, self.args.envelope, self.generation)
        return b"".join(cipher.decrypt(raw(n) + (at + CHUNK >= len(data)).to_bytes(4), data[at:at + CHUNK], aad)
                        for n, at in enumerate(range(0, len(data), CHUNK)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name, form in {"network": "NAME", "root-hash": "HEX", "server": "HOST:PORT", "certificate": "PEM", "key": "PEM",
                       "operation": "NAME", "envelope": "HEX_ID", "owner": "HEX_PUBLIC_KEY"}.items():
        parser.add_argument("--" + name, required=True, metavar=form, type=bytes.fromhex if "HEX" in form else str)
    args = parser.parse_args()
    try:
        with connect(args, [args.server]) as tls:
            walk = Walk(args, load_documents(tls, args))
        for stage in walk.envelope["stages"]:
            walk.pass_stage(stage)
        sys.stdout.buffer.write(walk.open_payload())
    except FAILURES as error:
        sys.exit(f"page_client: {str(error) or type(error).__name__}")


if __name__ == "__main__":
    main()
