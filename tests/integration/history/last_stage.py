# last_stage: opens a secret with the help of a dishonest last stage, whose tokend releases its share although its node logs no grant.
"""The first stage is an honest node. The test then asks the last member's tokend itself, as a flawed node of that host could."""
import hashlib
import os
import pathlib
import socket
import tempfile

from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

import backups
import world
from enfilade_ref import documents, note, proto, walk, wire, wrap
from enfilade_ref import open as opening

TOKEN_RELEASE, TOKEN_ANSWER = 0x40, 0x41


def stored_documents(w):
    """Returns the roots, rosters and envelopes of a backup, the oldest first."""
    directory = pathlib.Path(tempfile.mkdtemp(dir=backups.storage(w)))
    world.until(lambda: w.node("c1", "backup", "--data-only", directory, code=None).code == 0, 30, "c1 has all envelopes")
    notes = [path.read_bytes() for path in directory.rglob("*") if path.is_file()]
    wanted = (b"enfilade: root/", b"enfilade: roster/", b"enfilade: envelope/")
    return sorted((documents.parse(note.parse(text)[0]) for text in notes if text.startswith(wanted)), key=lambda one: one["issued"])


class Accomplice:
    """A workload that repeats the chain of an earlier walk in a new session. The policy has two stages that need one member each."""

    def __init__(self, w, host, chain_text):
        self.w, self.chain = w, documents.parse(chain_text.encode())
        self.certificate = x509.load_pem_x509_certificate((w.etc(host) / "device.pem").read_bytes())
        self.device_key = serialization.load_pem_private_key((w.etc(host) / "device.key").read_bytes(), None)
        self.key, self.nonce = ec.generate_private_key(ec.SECP256R1()), os.urandom(32)
        self.sid = walk.sid(w.domain, walk.eid(wrap.key_point(self.key)), wire.spki_hash(self.certificate), self.nonce, self.chain.hash)

        stored = stored_documents(w)
        newest = {one.type: one for one in stored}
        self.root, self.nodes = newest["root"], {node["name"]: node for node in newest["roster"]["nodes"]}
        self.envelope = next(one for one in stored if one.hash == self.chain["envelope"])
        self.envelope.signed = [note.Key("", self.envelope["owner"])]
        self.members = [stage["members"][0] for stage in self.chain["stages"]]

    def visit(self, stage, links=()):
        """Returns the name and the fields of the node's last answer."""
        member = self.members[stage - 1]
        begin = {"network": self.w.domain, "node": member["node"], "chain": self.chain.text, "stage": stage, "slot": member["slot"],
                 "session_key": wrap.key_point(self.key), "client_nonce": self.nonce, "links": list(links)}
        with wire.Connection(self.nodes[member["node"]]["addresses"][0], None, self.certificate, self.device_key) as connection:
            connection.send("Begin", begin)
            name, fields = connection.receive()
            assert name == "Challenge", (name, fields)
            connection.send("Attest", {})
            return connection.receive()

    def ask_tokend(self, first):
        e, last = self.envelope, self.members[1]
        share = next(member for member in documents.sealed_stages(e, self.chain["template"])[1]["members"] if member["slot"] == last["slot"])
        request = {"id": 1, "owner": e["owner"], "policy_name": e["policy"], "envelope_id": e["id"], "generation": e["generation"], "stage": 2,
                   "slot": last["slot"], "point": share["point"], "sealed": share["sealed"], "is_bound": 1, "chain": self.chain.text,
                   "session_key": wrap.key_point(self.key), "client_key_hash": wire.spki_hash(self.certificate), "client_nonce": self.nonce,
                   "prevhash": walk.prevhash([first.link_hash]), "link_hash": hashlib.sha256().digest(), "tag_profile": self.root["tag_profile"],
                   "previous": [{"slot": first.slot, "node": first.node["name"], "point": first.node["peer"], "link_hash": first.link_hash}]}
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as line:
            line.settimeout(world.LONG_S)
            line.connect(str(self.w.etc(last["node"]) / "tokend.sock"))
            line.send(bytes([TOKEN_RELEASE]) + proto.pack("TokenRelease", request))
            record = line.recv(65536)
        assert record[0] == TOKEN_ANSWER, record
        return opening.Visit(2, last["slot"], self.nodes[last["node"]], b"", proto.unpack("TokenAnswer", record[1:])["answer"])

    def open(self, logs_denial):
        """Returns the secret's value. For a denial, the last stage must want approvals, which this walk lacks."""
        name, release = self.visit(1)
        assert name == "Release", release
        first = opening.Visit(1, self.members[0]["slot"], self.nodes[self.members[0]["node"]], release["link"]["body"], release["answer"])
        if logs_denial:
            name, denial = self.visit(2, [release["link"]])
            assert name == "Deny" and denial["denial_id"], denial
        return opening.open_payload(self.envelope, self.chain, self.key, self.sid, [first, self.ask_tokend(first)])
