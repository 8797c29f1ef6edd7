# proof_twin: copies a real proof into a network whose keys the test holds, so that it can show what a dishonest node would have signed.
"""    twin = Twin(data)                          # a proofs.Parts
    twin.rewrite("n1", entries)                # what n1 signs in place of its log
    proofs.verify(w, bytes(twin), root=twin.root)

Each key is derived from its name. The entries stay as they are, so the other logs still name the true history."""
import base64
import re

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

import proofs
from enfilade_ref import cosign, documents, note, proto, th, tree

VKEY = re.compile(rb"([^\s\"\[+]+)\+[0-9a-f]{8}\+[A-Za-z0-9+/]{44}")


def key_pair(name):
    return note.seed_key(th.sha256(name.encode()), name)


def with_our_keys(text):
    def our_key(match):
        return note.vkey_text(key_pair(match[1].decode())[1]).encode()

    return b"".join(line if line.startswith(b"#") else VKEY.sub(our_key, line) for line in text.splitlines(keepends=True))


def signed_like(signed, text):
    """Signs the text under the names that have signed that note."""
    lines = note.parse(signed)[1]
    ours = note.sign(text, *(key_pair(name) for name, _, _ in lines if not name.endswith("/mirror") and not name.startswith("enfilade:")))
    for name, _, _ in lines:
        if name.endswith("/mirror"):
            private, key = key_pair(name)
            ours += cosign.line(key, cosign.sign(text, 1, private))
    return ours


def other_identity(match):
    """Makes a certificate like that of n1, for m1."""
    old, key = x509.load_der_x509_certificate(base64.b64decode(match[0])), ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(part.oid, re.sub(r"\bn(\d)\b", r"m\1", part.value)) for part in old.subject])
    new = x509.CertificateBuilder(name, name, key.public_key(), 1, old.not_valid_before, old.not_valid_after, list(old.extensions))
    return base64.b64encode(new.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.DER))


class Twin(proofs.Parts):
    def __init__(self, data):
        super().__init__(data)
        self.documents = [signed_like(signed, with_our_keys(note.parse(signed)[0])) for signed in self.documents]
        self.root = th.sha256(note.parse(self.of_type("root")[-1])[0]).hex()
        for log in self.logs.values():
            for frame, field in ((log.head, "checkpoint"), (log.subtrees, "confirmed")):
                frame[field] = signed_like(frame[field], note.parse(frame[field])[0])

    def of_type(self, kind):
        return [signed for signed in self.documents if signed.startswith(f"enfilade: {kind}/".encode())]

    def rewrite(self, node, entries):
        """The node signs these entries as its log from the index 0 on, and its mirrors confirm all of them. Grants keep their salts."""
        log = self.logs[node]
        salts = {values["salts"][0]["index"]: values for name, values in log.frames if name == "Salts"}
        log.head["from"], log.subtrees["hashes"], log.frames, leaves = 0, b"", [], []
        for index, entry in enumerate(entries):
            raw = proto.pack("Entry", entry | {"index": index})
            leaves.append(tree.leaf_hash(raw))
            log.frames.append(("Entries", {"from": index, "entries": [{"entry": raw}]}))
            if entry.get("secret") and index in salts:
                log.frames.append(("Salts", salts[index]))

        origin = tree.checkpoint_read(note.parse(log.head["checkpoint"])[0]).origin
        text = tree.checkpoint_text(tree.Checkpoint(origin, len(leaves), tree.root(leaves)))
        log.head["checkpoint"] = note.sign(text, key_pair(origin))
        log.subtrees["confirmed"] = signed_like(log.subtrees["confirmed"], text)

    def cosigned(self, checkpoint):
        """Returns the checkpoint with the signatures of its author and of all other nodes."""
        text = note.parse(checkpoint)[0]
        origin = tree.checkpoint_read(text).origin
        network, author, _ = origin.split("/")
        mirrors = [key_pair(f"{network}/{node}/mirror") for node in self.logs if node != author]
        return note.sign(text, key_pair(origin)) + b"".join(cosign.line(key, cosign.sign(text, 1, private)) for private, key in mirrors)

    def roster_with(self, nodes):
        """Returns the last roster with only these nodes."""
        signed = self.of_type("roster")[-1]
        rows = re.split(rb"(?m)^(?=  - |[a-z#])", note.parse(signed)[0])
        names = "|".join(nodes).encode()
        text = b"".join(row for row in rows if not row.startswith((b"  - ", b"#")) or re.search(rb"name: \"?(%s)\b" % names, row))
        assert [row["name"] for row in documents.parse(text)["nodes"]] == nodes
        return signed_like(signed, text)

    def roster_of_others(self, later):
        """Returns a roster that has m1 to m4 in place of n1 to n4, and whose version is this much higher."""
        signed = self.of_type("roster")[-1]
        text = re.sub(rb'(name: "?|example.net/)n(\d)\b', rb"\1m\2", note.parse(signed)[0])
        text = re.sub(rb"(?<=identity: )\S+", other_identity, text)
        text = re.sub(rb"(?m)^version: (\d+)", lambda found: b"version: %d" % (int(found[1]) + later), text)
        return signed_like(signed, with_our_keys(text))

    def keep_only(self, node):
        """As if the network had once had a roster with only this node, and the maker showed nothing else."""
        self.documents = self.of_type("root") + [self.roster_with([node])]
        self.logs = {node: self.logs[node]}
