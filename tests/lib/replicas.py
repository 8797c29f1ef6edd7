# replicas: publishes at single nodes of a network, and looks at what each node stores.
import hashlib
import re
import shutil

from cryptography import x509
from cryptography.hazmat.primitives import serialization

import logins
import many_devices
import many_envelopes
import testnet
import world


def text_hash(note):
    return hashlib.sha256(note.partition("\n\n")[0].encode() + b"\n").digest()


class Replicas:
    """Acts as the owner of the testnet.Network w, which has one sealed secret. It sends each document to one node only."""

    def __init__(self, w):
        self.w, self.key = w, logins.key_of(w, w.owner_role)
        self.text, (name,) = many_envelopes.split(min(w.served.glob("envelope-*.note")))
        self.sign = testnet.signer(w.owner_key, name)

    def line(self, node):
        line = logins.Line(self.w, node)
        line.log_in(self.key)
        return line

    def envelope(self, number, **values):
        """A signed copy of the sealed secret under another id. Nodes verify and store it, but it does not open."""
        return self.sign(many_envelopes.with_fields(self.text, **{"id": many_envelopes.name_of(number)} | values))

    def publish(self, node, *notes):
        with self.line(node) as line:
            line.wait_s = 120  # A sanitized node needs long for so many signatures.
            for at in range(0, len(notes), 500):
                outcomes = line.publish(*notes[at:at + 500])
                assert set(outcomes) == {"ok"}, f"{node}: {outcomes}"

    def fetch(self, node, kind, *hashes, name=""):
        wants = [{"type": kind, "hash": one} for one in hashes] or [{"type": kind, "name": name}]
        with self.line(node) as line:
            return [one["text"].decode() for one in line.get("GetDocuments", {"wants": wants}, "Documents")["notes"]]

    def has(self, node, note):
        """Does the node hand out exactly this note?"""
        return self.fetch(node, note.split("/")[0].split()[1], text_hash(note)) == [note]

    def secrets(self, node, **request):
        """Returns all pages of SecretsGet, which lists only what is on disk."""
        versions, after = [], b""
        with self.line(node) as line:
            while True:
                page = line.get("SecretsGet", request | {"after": after}, "Secrets")
                versions, after = versions + page["versions"], page["next"]
                if not after:
                    return versions

    def view(self, node):
        with self.line(node) as line:
            return line.get("ViewGet", {}, "View")

    def version(self, node, kind):
        return max((one["version"] for one in self.view(node)["documents"] if one["type"] == kind), default=0)

    def await_everywhere(self, *notes, nodes=None):
        for node in nodes or self.w.entries:
            world.until(lambda: all(self.has(node, note) for note in notes), 5, f"{node} has {len(notes)} documents")

    def await_caught_up(self, *nodes):
        for node in nodes or self.w.entries:
            world.until(lambda: not self.view(node)["is_catching_up"], 5, f"{node} has caught up")

    def back_up(self, node):
        """Copies the state of a stopped node, and returns a function that puts the copy back."""
        copy = self.w.dir / f"backup-{node}"
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(self.w.state(node) / "store", copy)

        def restore():
            shutil.rmtree(self.w.state(node) / "store")
            shutil.copytree(copy, self.w.state(node) / "store")
        return restore

    def operator_config(self, node):
        """Writes the operator.yaml that a node's host has."""
        path, documents = self.w.net / f"nodes/{node}/operator.yaml", "../../config" if node == "c1" else "documents"
        path.write_text(f"enfilade: client/v1\nnetwork: {self.w.domain}\nroot: documents/root.note\nroot_hash: {self.w.root_hash}\n"
                        f"documents: {documents}\nnodes: [{{node: {node}, control: state/control, config: node.yaml}}]\n")
        return path

    # ---- other documents

    def signed(self, text, *roles):
        notes = [testnet.signer(self.w.key_file(role), f"{self.w.domain}/{role.replace('-', '/', 1)}")(text) for role in roles]
        return text + "\n" + "".join(one.partition("\n\n")[2] for one in notes)

    def next_text(self, node, kind, name=""):
        """The text of the node's newest document of this type, under the next version."""
        return many_devices.next_version_text(self.fetch(node, kind, name=name)[-1])


def revoking(status_text, device):
    """Adds the revocation of a device to the text of a status."""
    row = f"revocations:\n  - kind: device\n    id: {device}\n"
    text, count = re.subn(r"(?m)^revocations:( \[\])?\n", row, status_text)
    assert count == 1
    return text


def load_pair(certificate, key):
    return x509.load_pem_x509_certificate(certificate.read_bytes()), serialization.load_pem_private_key(key.read_bytes(), None)
