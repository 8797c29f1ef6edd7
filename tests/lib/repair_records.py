# repair_records: envelopes and repair records that a test writes itself, so that it can choose what is wrong with them.
"""The reference implementation seals the envelope, so the test knows the shares. The nodes' real tokens sign the proofs, for a log of one
entry that the nodes never see. `enfilade repair` is not involved."""
import base64
import os
import socket
import time

from cryptography.hazmat.primitives.serialization import load_pem_private_key
from enfilade_ref import envelope as envelopes
from enfilade_ref import documents, note, proto, repair, tree, walk

import testnet
import traitor
import world


def sign_entry(w, node, statement):
    """-> a proof that the node has logged the statement"""
    entry = proto.pack("Entry", {"type": repair.ENTRY_REPAIR, "time_ms": int(time.time() * 1000), "count": 1, "root": tree.leaf_hash(statement)})
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as line:
        line.settimeout(world.LONG_S)
        line.connect(str(w.net / "nodes" / node / "tokend.sock"))
        line.send(traitor.pack("TokenSign", {"id": 1, "size": 1, "root": tree.leaf_hash(entry)}))
        signature = traitor.unpack(line.recv(4096))[1]["signature"]
    log = next(n["log"] for n in w.document("roster")["nodes"] if n["name"] == node)
    signed = (tree.checkpoint_text(tree.Checkpoint(log.name, 1, tree.leaf_hash(entry))) + b"\n" + note.DASH + log.name.encode() + b" "
              + base64.b64encode(note.key_id(log) + signature) + b"\n")
    return {"log_key": log.public, "index": 0, "path": b"", "entry": entry, "receipt": tree.receipt_make(0, [], signed)}


class Envelope:
    """testnet.SECRET, by default in the format of release 0.2's envelopes, and listed in client.yaml. It is not published.
    stages: {name: (need, nodes)}"""

    def __init__(self, w, name, stages, shares_salts=False):
        self.w, self.name, self.frames = w, name, {}
        self.nodes = {node["name"]: node for node in w.document("roster")["nodes"]}
        self.policy = w.document(f"policy-{w.policy_name}")
        signer = note.seed_key(note.seed_of(load_pem_private_key(w.owner_key.read_bytes(), None)), w.owner.split("+")[0])
        planned = [{"name": stage, "need": need, "members": [self.keys_of(node, slot) for slot, node in enumerate(nodes, 1)]}
                   for stage, (need, nodes) in stages.items()]
        now_ms = int(time.time()) * 1000
        self.note, _ = envelopes.make(os.urandom, w.domain, signer, self.policy, "unlock", bytes.fromhex(w.add_secret(name, "unlock")), 1, planned,
                                      testnet.SECRET.encode(), now_ms - 1000, now_ms + 1000 * testnet.DAY,
                                      shares_salts=shares_salts, frames=self.frames)
        self.document = documents.parse(note.parse(self.note)[0])

    @classmethod
    def of(cls, w, document, signed, frames):
        """An envelope that was sealed elsewhere, for the network's first policy."""
        e = cls.__new__(cls)
        e.w, e.document, e.note, e.frames = w, document, signed, frames
        e.nodes, e.policy = {node["name"]: node for node in w.document("roster")["nodes"]}, w.document(f"policy-{w.policy_name}")
        return e

    def keys_of(self, node, slot):
        return {"slot": slot, "node": node, "profile": self.nodes[node]["profile"], "seal": self.nodes[node]["seal"]}

    def record(self, stage, slot, successor, frame, agreeing, **fields):
        """stage: from 1; frame: share ‖ salt"""
        e, member = self.document, self.keys_of(successor, slot)
        context = walk.share_context(member["profile"], e["network"], e["owner"], e["policy"], e["id"], 1, stage, slot,
                                     bound=(e["operation"], "") if e.is_bound else None)
        point, sealed = walk.seal_share(member["profile"], member["seal"], b"\x01" + os.urandom(31), context, frame[:32], frame[32:])
        r = {"kind": repair.SHARE, "stage": stage - 1, **member, "policy_hash": self.policy.hash, "point": point, "sealed": sealed,
             "replaced": e["stages"][stage - 1]["members"][slot - 1]["node"], "mlkem_ciphertext": b"", "commitment_slot": 0,
             "commitment": walk.commitment(e["id"], 1, stage, fields.get("commitment_slot", slot), frame[:32], frame[32:]), **fields}
        r["proofs"] = {node: sign_entry(self.w, node, repair.statement(e, r, node)) for node in (*agreeing, successor)}
        self.note = repair.attach(self.note, r)
        return r

    def move(self, stage, slot, successor, agreeing):
        return self.record(stage, slot, successor, self.frames[stage, slot], agreeing)

    def rebuild(self, stage, slot, successor, agreeing, is_wrong=False):
        """The salt is lost, so the record has the successor's own commitment."""
        share = os.urandom(32) if is_wrong else self.frames[stage, slot][:32]
        return self.record(stage, slot, successor, share + os.urandom(32), agreeing)
