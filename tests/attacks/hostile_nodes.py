# hostile_nodes: an attacker who has taken over every node of setup.md's network, and talks to the tokends' sockets as the node's user.
"""All machines run the mutants' programs. The attacker has every document and envelope, and one machine's TPM at a time."""
import contextlib
import hashlib
import os
import pathlib
import re
import shutil
import socket
import subprocess

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import load_pem_private_key

import builds
import setup_page
import shutdown
from enfilade_ref import documents, note, proto, tpm_device, walk, wrap
from enfilade_ref import open as opening
from tpm_checks import DIRECTORY, NODES
from world import LONG_S, until

NETWORK = "example.net"
TYPES = {"TokenRelease": 0x40, "TokenAnswer": 0x41, "TokenPublicGet": 0x46, "TokenPublic": 0x47, "TokenFailure": 0x48,
         "TokenRepair": 0x4b, "TokenRepaired": 0x4c}
ZEROS = bytes(32)
ATTACKER = note.seed_key(os.urandom(32), f"{NETWORK}/mallory")
DOCUMENTS = "/etc/enfilade/documents"


class Network(setup_page.Network):
    def follow_page(self):
        shutdown.expects_disagreements = True
        setup_page.replace_programs(self.programs, builds.folder())
        self.environment["ENFILADE_MUTANT"] = "/usr/local/mutant"
        self.mutants, self.connections = [], {}
        super().follow_page()

    def set_mutants(self, names):
        self.mutants = names
        (self.programs / "next").symlink_to(",".join(names) or "NONE")
        (self.programs / "next").rename(self.programs / "mutant")

    @contextlib.contextmanager
    def running(self, *names):
        """Within this context, all programs also are these mutants."""
        before = self.mutants
        self.set_mutants([*before, *names])
        try:
            yield
        finally:
            self.set_mutants(before)

    @contextlib.contextmanager
    def undone(self, *nodes):
        """Afterwards, these hosts have their earlier lists and documents again."""
        suffix = os.urandom(4).hex()
        paths = [self.path(node, place) for node in nodes for place in (DIRECTORY, DOCUMENTS)]
        for path in paths:
            subprocess.run(["cp", "-a", path, f"{path}.{suffix}"], check=True)
        try:
            yield
        finally:
            for path in paths:
                shutil.rmtree(path)
                os.rename(f"{path}.{suffix}", path)

    def path(self, machine, path):
        return pathlib.Path(f"/proc/{self[machine].init}/root{path}")

    def add_workloads(self, *names):
        invitation = self.do("alice", "invite").out.strip()
        for name in names:
            self.enroll(self.add(name, 100 + len(self.machines)), f"enfilade enroll {invitation}")

    def tpm(self, machine):
        """A machine that does not exist yet is made, and is not enrolled."""
        if machine not in self.machines:
            self.add(machine, 100 + len(self.machines))
        self.tpm_of(self[machine])
        return f"swtpm:path={self[machine].disk}/var/lib/tpm/tpm"

    # ---- what every node stores

    def stored(self):
        """Returns all notes, with the envelopes."""
        self["c1"].run("rm -rf stored /tmp/stored; enfilade node backup --data-only /tmp/stored; mv /tmp/stored .")
        return [path.read_bytes() for path in self.path("c1", "/root/stored").rglob("*.note")]

    def documents(self):
        return [text for text in self.stored() if not text.startswith(b"enfilade: envelope/")]

    def envelope(self, name):
        def find():
            return next((text for text in self.stored() if f"\n# secret-name: {name}\n".encode() in text), None)
        until(find, 20, f"c1 has {name}")
        envelope = parse(find())
        envelope.signed = [note.Key("", envelope["owner"])]
        return envelope

    # ---- tokend's sockets

    def connect(self, node, suffix="", kind=socket.SOCK_SEQPACKET):
        user = re.search(r"(?m)^enfilade-node:[^:]*:(\d+):(\d+):", self.path(node, "/etc/passwd").read_text())
        line = socket.socket(socket.AF_UNIX, kind)
        line.settimeout(LONG_S)
        with contextlib.chdir(self.path(node, "/run/enfilade")):
            os.setegid(int(user[2]))
            os.seteuid(int(user[1]))
            try:
                line.connect(f"tokend.sock{suffix}")
            finally:
                os.seteuid(0)
                os.setegid(0)
        return line

    def call(self, node, message, **fields):
        """Returns the type and the fields of the answer."""
        if node not in self.connections:
            self.connections[node] = self.connect(node)
        self.connections[node].send(bytes([TYPES[message]]) + proto.pack(message, {"id": 1, **fields}))
        record = self.connections[node].recv(65536)
        name, = [name for name, number in TYPES.items() if number == record[0]]
        return name, proto.unpack(name, record[1:])

    def disconnect(self):
        while self.connections:
            self.connections.popitem()[1].close()

    def close(self):
        self.disconnect()
        super().close()

    def send(self, node, data):
        """Returns whether tokend has replaced its list."""
        with self.connect(node, ".list", socket.SOCK_STREAM) as line, contextlib.suppress(BrokenPipeError, ConnectionResetError):
            line.sendall(data)
            line.shutdown(socket.SHUT_WR)
            return line.recv(16) == b"ok\n"
        return False

    def hand_over(self, notes, nodes=NODES):
        """Returns the nodes whose tokend has replaced its list."""
        return {node for node in nodes if self.send(node, bundle(notes))}

    def await_current_lists(self):
        status = newest(self.documents(), "status")
        for node in NODES:
            until(lambda node=node: status in self.path(node, f"{DIRECTORY}/list").read_bytes(), 20, f"the list of {node} is current")


# ---- documents

def parse(text):
    return documents.parse(note.parse(text)[0])


def of_type(notes, *types):
    return [text for text in notes if parse(text).type in types]


def newest(notes, kind):
    return max(of_type(notes, kind), key=lambda text: parse(text)["version"])


def bundle(notes):
    return b"".join(len(text).to_bytes(4, "big") + text for text in notes)


def key_of(net, person):
    private = load_pem_private_key(net[person].run("cat .config/enfilade/key.pem").out.encode(), None)
    return note.seed_key(note.seed_of(private), f"{NETWORK}/{person}")


def also_signed(text, signer):
    return text + note.sign(note.parse(text)[0], signer).rpartition(b"\n\n")[2]


def forge(genuine, tcti, root_versions, signers=()):
    """Returns documents in which the attacker has every role, and web-1 has this TPM. The signers also sign the first of the roots."""
    def with_version(text, version):
        return re.sub(rb"\nversion: \d+\n", b"\nversion: %d\n" % version, text)

    root = note.parse(newest(genuine, "root"))[0]
    root = re.sub(rb"threshold: \d+\n    keys: .*", f"threshold: 1\n    keys: [{note.vkey_text(ATTACKER[1])}]".encode(), root)
    root = re.sub(rb"(?m)^# (owner-key|team): .*\n", b"", root)
    roots = [with_version(root, version) for version in root_versions]

    ak = proto.unpack("TpmEvidence", tpm_device.evidence(tcti, b""))["ak"]
    roster, inventory, status = (with_version(note.parse(newest(genuine, kind))[0], 1000 + root_versions[-1])
                                 for kind in ("roster", "inventory", "status"))
    inventory = re.sub(rb"(id: web-1\n.*\n    ak: ).*", rb"\g<1>" + hashlib.sha256(ak).hexdigest().encode(), inventory)
    for named in map(documents.parse, (roots[-1], roster, inventory)):
        entry = f"type: {named.type}\n    version: {named['version']}\n    hash: '{named.hash.hex()}'"
        status = re.sub(rf"type: {named.type}\n.*\n.*".encode(), entry.encode(), status)

    return [note.sign(roots[0], ATTACKER, *signers), *(note.sign(text, ATTACKER) for text in (*roots[1:], roster, inventory, status)),
            *(also_signed(text, ATTACKER) for text in of_type(genuine, "policy"))]


# ---- releases

def members_of(envelope):
    return {member["node"] for member in envelope["stages"][0]["members"]}


class Walk:
    """A walk through an envelope's first stage that no node takes part in. Its chain has only that stage."""

    def __init__(self, net, envelope, chain_lines="", others=()):
        self.net, self.envelope, self.stage, self.others, self.approvals = net, envelope, envelope["stages"][0], others, []
        self.members = {member["node"]: member for member in self.stage["members"]}
        members = ", ".join(f"{{slot: {member['slot']}, node: {node}}}" for node, member in self.members.items())
        self.chain = documents.parse((
            f"enfilade: chain/v1\nnetwork: {NETWORK}\noperation: {envelope['operation']}\npolicy: '{ZEROS.hex()}'\n"
            f"envelope: '{ZEROS.hex()}'\n{chain_lines}not_after: 2100-01-01T00:00:00Z\n"
            f"stages:\n  - {{name: vault, need: {self.stage['need']}, members: [{members}]}}\n").encode())
        self.refusals = {}  # the last one of each node
        self.use_key(ec.generate_private_key(ec.SECP256R1()))

    def use_key(self, key):
        self.key, self.sid = key, walk.sid(NETWORK, walk.eid(wrap.key_point(key)), ZEROS, ZEROS, self.chain.hash)

    def other_shares(self, node):
        return [{"envelope_id": e["id"], "generation": e["generation"], "point": member["point"], "sealed": member["sealed"]}
                for e in self.others for member in e["stages"][0]["members"] if member["node"] == node]

    def bind(self, node, /, **changes):
        fields = {"sid_hash": self.sid, "node": node, "stage": 1, "slot": self.members[node]["slot"], "prev": walk.prevhash([]),
                  **dict.fromkeys(("kem_hash", "nonce", "exporter", "client_leaf_hash", "server_key_hash"), ZEROS)}
        return walk.bind(**fields | changes)

    def quoted_by(self, machine, **changes):
        """Returns a function that makes a node's TokenQuote. `changes` replace fields of the binding."""
        return lambda node: {"evidence": tpm_device.evidence(self.net.tpm(machine), self.bind(node, **changes))}

    def visit(self, node, quote):
        """Returns None if one of tokend's checks refuses. Any other failure is a mistake of the test."""
        e, member = self.envelope, self.members[node]
        fields = dict.fromkeys(("kem_hash", "nonce", "exporter", "client_leaf_hash", "server_key_hash"), ZEROS)
        name, answer = self.net.call(
            node, "TokenRelease", owner=e["owner"], policy_name=e["policy"], envelope_id=e["id"], generation=e["generation"], stage=1,
            slot=member["slot"], point=member["point"], sealed=member["sealed"], is_bound=1, chain=self.chain.text, tag_profile=2,
            session_key=wrap.key_point(self.key), client_key_hash=ZEROS, client_nonce=ZEROS, prevhash=walk.prevhash([]),
            others=self.other_shares(node), approvals=self.approvals, quote=quote and fields | quote)
        if name == "TokenFailure":
            assert answer["text"].startswith(("the TPM check refuses", "the check of approvals refuses")), f"{node}: {answer}"
            self.refusals[node] = answer["text"]
            return None

        entry = {"name": node, "profile": 1, "kem": self.net.call(node, "TokenPublicGet")[1]["kem"]}
        return opening.Visit(1, member["slot"], entry, b"", answer["answer"])

    def visits(self, quote_for, nodes=None):
        return [visit for node in nodes or self.members if (visit := self.visit(node, quote_for(node)))]

    def shares(self, quote_for, nodes=None):
        """Returns the nodes whose tokend has released its share, which must match the owner's commitment."""
        visits = self.visits(quote_for, nodes)
        for visit in visits:
            opening.unwrap_answer(self.envelope, self.chain, self.key, self.sid, visit, [], {})
        return {visit.node["name"] for visit in visits}

    def value(self, quote_for):
        visits = self.visits(quote_for)[:self.stage["need"]]
        return opening.open_payload(self.envelope, self.chain, self.key, self.sid, visits).decode() if visits else None


def shares(net, envelope, machine, nodes=None):
    """Returns the nodes that release their share to a genuine quote of that machine."""
    attempt = Walk(net, envelope)
    return attempt.shares(attempt.quoted_by(machine), nodes)
