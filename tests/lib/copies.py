# copies: what every node holds of every log, and every checkpoint that was ever signed, as far as stores, mirrors and receipts tell.
"""Pure but for what asks or reads: the judge_* functions take what was read, so that a test can change one thing and see them object."""
import collections
import re
import socket

import world as worlds
from enfilade_ref import cosign, proto, tree
from enfilade_ref.refuse import Refused
from enfilade_ref.th import sha256

CONTROL = {"AuditGet": (0x26, 0x27, "Audit"), "LogGet": (0x28, 0x25, "Entries"), "ForksGet": (0x29, 0x2A, "Forks"),
           "SaltsGet": (0x3C, 0x3D, "Salts")}
BEYOND = 1 << 40  # an index that no log reaches: the page is empty, its checkpoint is not

Copy = collections.namedtuple("Copy", "entries checkpoint")  # bytes in order; the newest note, which may reach beyond them


# ---- control sockets

def ask(world, node, name, fields=None):
    """One question on a node's control socket. -> the answer as a dict"""
    question, kind, answer = CONTROL[name]
    with socket.socket(socket.AF_UNIX) as line:
        line.settimeout(worlds.LONG_S)
        line.connect(str(world.state(node) / "control"))
        body = proto.pack(name, fields or {})
        line.sendall((len(body) + 1).to_bytes(4, "big") + bytes([question]) + body)
        frame = receive(line, int.from_bytes(receive(line, 4), "big"))
    if frame[0] != kind:
        raise AssertionError(f"{node}: {name}: {proto.unpack('Deny', frame[1:])}")
    return proto.unpack(answer, frame[1:])


def receive(line, count):
    data = b""
    while len(data) < count:
        piece = line.recv(count - len(data))
        if not piece:
            raise ConnectionError("closed")
        data += piece
    return data


def audit(world, node):
    """-> (what the node says of itself, {peer: what it says of that one})"""
    said = ask(world, node, "AuditGet")
    return said, {peer["node"]: peer for peer in said["peers"]}


def read_log(world, node, author):
    """author's log as node holds it. -> Copy"""
    entries = []
    while True:
        page = ask(world, node, "LogGet", {"author": author, "from": len(entries), "count": 1000})
        entries += [item["entry"] for item in page["entries"]]
        if not page["entries"]:
            return Copy(entries, page["checkpoint"])


def newest_note(world, node, author):
    return ask(world, node, "LogGet", {"author": author, "from": BEYOND, "count": 1})["checkpoint"]


def forks(world, node):
    return [item["fork"] for item in ask(world, node, "ForksGet")["forks"]]


def read(world, nodes=worlds.HSM):
    """{holder: {author: Copy}}"""
    return {holder: {author: read_log(world, holder, author) for author in nodes if author != holder} for holder in nodes}


def settled(world, nodes=worlds.HSM, holders=None):
    """Each of nodes is ready; each of holders (all of nodes, if all are mirrors) is connected with the others and holds all of what they
    signed. -> what is missing, empty when nothing is"""
    said = {node: audit(world, node) for node in nodes}
    missing = [f"{node}: {said[node][0]['state']}" for node in nodes if said[node][0]["state"] != "ready"]
    return missing + [f"{node} of {author}: {peer['state']}, {peer['held']} of {said[author][0]['signed_size']}"
                      for node in holders or nodes for author in nodes if author != node for peer in [said[node][1][author]]
                      if peer["state"] != "connected" or peer["held"] < said[author][0]["signed_size"]]


def settle(world, nodes=worlds.HSM, holders=None, seconds=30):
    missing = []

    def is_settled():
        missing[:] = settled(world, nodes, holders)
        return not missing
    try:
        worlds.until(is_settled, seconds, f"{', '.join(nodes)} hold one another's logs")
    except worlds.Late as late:
        raise AssertionError(f"{late}: {missing[:5]}") from late


# ---- notes

def checkpoint(text):
    """(origin, size, root) of a note, whatever its signatures."""
    return tree.checkpoint_read(text.partition(b"\n\n")[0] + b"\n")


def head(text):
    """(size, root) of it"""
    return tuple(checkpoint(text)[1:])


class Heads:
    """Every checkpoint that was seen signed: {author: {size: {root}}}. One that is not signed by the log does not count."""

    def __init__(self, roster):
        self.keys = {entry["name"]: entry["log"] for entry in roster["nodes"] if entry["log"]}
        network = next(iter(self.keys.values())).name.split("/")[0]
        self.seen = {author: collections.defaultdict(set) for author in self.keys}
        self.pattern = re.compile(rb"%s/([a-z0-9-]+)/log\n\d{1,12}\n[A-Za-z0-9+/]{43}=\n\n(?:\xe2\x80\x94 [!-~]+ [A-Za-z0-9+/=]+\n)+"
                                  % re.escape(network.encode()))

    def add(self, author, text):
        if not text:
            return
        size, root = head(text)
        if root in self.seen[author][size]:
            return
        try:
            tree.checkpoint_open(text, self.keys[author])
        except Refused:
            return
        self.seen[author][size].add(root)

    def add_store(self, path):
        """The file's pages, those in use and those that LMDB has let go of alike: old notes stand there until they are overwritten."""
        for found in self.pattern.finditer(path.read_bytes()):
            author = found[1].decode()
            if author in self.keys:
                self.add(author, found[0])

    def add_stores(self, world):
        for node in worlds.HSM:
            self.add_store(world.state(node) / "store/data.mdb")

    def add_copies(self, copies):
        for held in copies.values():
            for author, copy in held.items():
                self.add(author, copy.checkpoint)

    def add_visits(self, visits):
        for seen in visits:
            for receipt in seen["receipts"]:
                self.add(seen["node"], tree.receipt_note(receipt))

    def count(self):
        return sum(len(roots) for sizes in self.seen.values() for roots in sizes.values())


# ---- judges: each gives a list of what is wrong

def judge_heads(seen, logs):
    """No size was signed twice, and everything that was ever signed is a beginning of the log as it is."""
    wrong = []
    for author, sizes in seen.items():
        for size, roots in sorted(sizes.items()):
            if len(roots) > 1:
                wrong.append(f"{author}: {len(roots)} different checkpoints of size {size} were signed")
            elif author in logs and (size >= len(logs[author].roots) or logs[author].roots[size] not in roots):
                wrong.append(f"{author}: a signed checkpoint of size {size} is no head of the log")
    return wrong


def judge_copies(logs, copies):
    """No copy holds anything that its author does not, and no log has a gap."""
    wrong = [f"{author}: entry {i} says it is {entry['index']}" for author, log in logs.items()
             for i, entry in enumerate(log.entries) if entry["index"] != i]
    for holder, held in copies.items():
        for author, copy in held.items():
            raw = logs[author].raw
            if len(copy.entries) > len(raw):
                wrong.append(f"{author}: {holder} holds {len(copy.entries)} entries, its author {len(raw)}")
            differs = next((i for i, (a, b) in enumerate(zip(copy.entries, raw)) if a != b), None)
            if differs is not None:
                wrong.append(f"{author}: entry {differs} at {holder} is another one")
    return wrong


def judge_answers(logs, copies, visits):
    """Each entry that a client has a receipt for is in its author's log and in the copies of at least a quorum of mirrors."""
    wrong = []
    for seen in visits:
        author = seen["node"]
        held = [copies[holder][author].entries for holder in copies if holder != author]
        for (_, entry_hash, _), receipt in zip(seen["answers"], seen["receipts"]):
            index = receipt_index(receipt)
            if index >= len(logs[author].raw) or sha256(logs[author].raw[index]) != entry_hash:
                wrong.append(f"{author}: entry {index}, for which a client has a receipt, is not in the log")
            holders = sum(index < len(entries) and sha256(entries[index]) == entry_hash for entries in held)
            if holders < cosign.quorum(len(held)):
                wrong.append(f"{author}: entry {index}, for which a client has a receipt, is held by {holders} mirrors")
    return wrong


def judge_confirmed(roster, visits):
    """Each receipt carries a quorum's cosignatures, as the other implementation counts them."""
    wrong, judged = [], {}
    for seen in visits:
        author = seen["node"]
        for receipt in seen["receipts"]:
            text = tree.receipt_note(receipt)
            if text not in judged:
                judged[text] = unconfirmed(roster, author, text)
            if judged[text]:
                wrong.append(f"{author}: the receipt of entry {receipt_index(receipt)}: {judged[text]}")
    return wrong


def unconfirmed(roster, author, text):
    try:
        cosign.confirmed(text, cosign.mirrors_of(roster, author))
    except Refused as error:
        return str(error)
    return ""


def receipt_index(receipt):
    return int(re.match(rb"[^\n]+\nindex (\d+)\n", receipt)[1])


def without_cosignatures(receipt, keep):
    """The receipt with only the first `keep` lines of mirrors."""
    before, gap, lines = receipt.rpartition(b"\n\n")
    kept = [line for line in lines.splitlines(keepends=True) if b"/mirror " not in line]
    kept += [line for line in lines.splitlines(keepends=True) if b"/mirror " in line][:keep]
    return before + gap + b"".join(kept)
