# traitor: a node that was taken over, as the others see it: its own token signs whatever it is asked to, over real gossip.
"""The node itself must be stopped and its tokend run. Everything is made with that tokend: a TLS leaf, the proof of HELLO, and
checkpoints of a log that never was."""
import base64
import os
import socket
import ssl
import time

import world as worlds
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from enfilade_ref import note, proto, th, tree

PREFACE = b"enfgsp1\n"
TYPES = {"TokenSign": 0x42, "TokenSignature": 0x43, "TokenLeaf": 0x44, "TokenCertificate": 0x45, "TokenFailure": 0x48, "GossipHello": 0x50,
         "GossipNonce": 0x51, "GossipProof": 0x52, "GossipSession": 0x53, "Segment": 0x54, "SegmentAnswer": 0x55,
         "SegmentGet": 0x56, "Frontier": 0x57, "FrontierAnswer": 0x58, "ProofGet": 0x59, "Proof": 0x5A, "ForkPush": 0x5B,
         "GossipOk": 0x5C, "Names": 0x5F}
NAMES = {number: name for name, number in TYPES.items()}
HOUR_MS, BACKDATE_MS = 3600000, 300000


def pack(name, fields):
    return bytes([TYPES[name]]) + proto.pack(name, fields)


def unpack(record):
    """-> (name, fields)"""
    name = NAMES[record[0]]
    return name, proto.unpack(name, record[1:])


class Traitor:
    def __init__(self, world, node):
        self.world, self.node = world, node
        self.network = world.document("roster")["network"]
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.leaf = self.make_leaf()

    # ---- its token

    def ask_token(self, name, fields, suffix=""):
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as line:
            line.settimeout(worlds.LONG_S)
            line.connect(str(self.world.net / "nodes" / self.node / f"tokend.sock{suffix}"))
            line.send(pack(name, {"id": 1, **fields}))
            kind, answer = unpack(line.recv(200000))
        assert kind != "TokenFailure", answer
        return answer

    def make_leaf(self):
        public = serialization.PublicFormat.SubjectPublicKeyInfo
        now = int(time.time() * 1000)
        spki = self.key.public_key().public_bytes(serialization.Encoding.DER, public)
        made = self.ask_token("TokenLeaf", {"spki": spki, "not_before_ms": now - BACKDATE_MS, "not_after_ms": now + HOUR_MS,
                                            "address": self.world.address(self.node)}, ".leaf")
        return made["certificate"]

    def checkpoint(self, size, root):
        """A note of that log, signed by the token as if it were true."""
        text = tree.checkpoint_text(tree.Checkpoint(f"{self.network}/{self.node}/log", size, root))
        signature = self.ask_token("TokenSign", {"size": size, "root": root})["signature"]
        log = next(n["log"] for n in self.world.document("roster")["nodes"] if n["name"] == self.node)
        return text + b"\n" + note.DASH + log.name.encode() + b" " + base64.b64encode(note.key_id(log) + signature) + b"\n"

    # ---- its connections

    def context(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        folder = self.world.tmp / f"traitor-{os.getpid()}"
        folder.mkdir(exist_ok=True)
        (folder / "leaf.pem").write_text(ssl.DER_cert_to_PEM_cert(self.leaf))
        (folder / "leaf.key").write_bytes(self.key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        context.load_cert_chain(folder / "leaf.pem", folder / "leaf.key")
        context.set_alpn_protocols([worlds.ALPN])
        return context

    def call(self, to):
        return Call(self, to)


class Call:
    """One connection to a node's gossip address, greeted."""

    def __init__(self, traitor, to):
        line = socket.create_connection((traitor.world.address(to), 7700), worlds.LONG_S)
        self.line, self.number = traitor.context().wrap_socket(line), 0
        self.line.settimeout(worlds.LONG_S)
        self.line.sendall(PREFACE)
        assert self.read(len(PREFACE)) == PREFACE
        nonce = self.ask("GossipHello", {"network": traitor.network, "node": traitor.node, "to": to})[1]["nonce"]
        proof = th.th("hello", traitor.network, traitor.node, to, nonce)
        signature = traitor.key.sign(proof, ec.ECDSA(hashes.SHA256()))
        self.session = self.ask("GossipProof", {"nonce": nonce, "leaf": traitor.leaf, "signature": signature})[1]["session"]

    def read(self, count):
        data = b""
        while len(data) < count:
            piece = self.line.recv(count - len(data))
            if not piece:
                raise ConnectionError("the node closed the connection")
            data += piece
        return data

    def ask(self, name, fields):
        """-> (name, fields) of the answer"""
        record = pack(name, fields)
        self.number += 1
        self.line.sendall(len(record).to_bytes(4, "big") + self.number.to_bytes(8, "big") + record)
        length = int.from_bytes(self.read(4), "big")
        assert int.from_bytes(self.read(8), "big") == self.number
        return unpack(self.read(length))

    def close(self):
        self.line.close()
