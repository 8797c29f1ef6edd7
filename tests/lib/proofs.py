# proofs: makes and verifies proofs of `audit report --proof` in a Founded network, and takes them apart as a dishonest maker would.
"""    proofs.hurry(w, "n1", "n2", "n3", "n4")                 # a FRONTIER entry follows each walk within a second
    data = proofs.make(w, "frank", since_ms, covering_ms=now_ms)
    result = proofs.verify(w, data)                         # .code, .summary, .gaps, .walks

    parts = proofs.Parts(data)                              # .header, .documents, .logs
    del parts.logs["n1"]
    assert proofs.verify(w, bytes(parts)).code == 4
"""
import base64
import json
import os
import pathlib
import re
import tempfile
from typing import NamedTuple

import world
from enfilade_ref import proof, proto, strict, tree, wire


class Result(NamedTuple):
    code: int
    summary: dict  # empty after an error
    gaps: set  # of (kind, node)
    walks: list
    errors: str


def result_of(done):
    rows = json.loads(done.out) if done.out.startswith("[") else [{"type": "error"}]
    gaps = {(row["gap"], row["node"]) for row in rows if row["type"] == "gap"}
    walks = [row for row in rows if row["type"] == "walk"]
    return Result(done.code, rows[0] if rows[0]["type"] == "proof" else {}, gaps, walks, done.err)


def hurry(w, *nodes):
    """Restarts these nodes with the shortest time between FRONTIER entries."""
    for node in nodes:
        config = w.etc(node) / "node.yaml"
        w.node(node, "stop")
        config.write_text(config.read_text() + "limits: {frontier_s: 1}\n")
        w.node(node, "start")


def make(w, policy, since_ms, *options, covering_ms=0, who="alice"):
    """Returns a proof whose covered period ends at covering_ms or later. It may have gaps."""
    def covers():
        done = w.on(who, "audit", "report", "--policy", policy, "--since", strict.time_text(since_ms), "--proof", "made.proof", "--json", *options,
                    code=None)
        assert done.code in (0, 4) and result_of(done).summary, done.out + done.err
        return result_of(done).summary["covered_until_ms"] >= covering_ms

    world.until(covers, 30, "the proof covers that time")
    return (w.home(who) / "made.proof").read_bytes()


def has_frontiers_after(data, root, time_ms):
    """Whether every log has a confirmed FRONTIER entry after this time. A busy node shows a confirmation up to a second late."""
    made = proof.Proof(data, bytes.fromhex(root))
    return all(proof.frontier_time(made, log) > time_ms for log in made.logs.values())


def await_resets(w, nodes, since_ms):
    """Waits until these nodes have logged a reset of the clock after this time. A walk shows that only for the nodes that it visits."""
    def have_all_logged():
        return verify(w, make(w, "frank", since_ms)).gaps >= {("clock", node) for node in nodes}

    world.until(have_all_logged, 20, "every log has a CLOCK entry")


def root_of(invitation):
    return invitation.rpartition("/")[2]


def hashes_in(status):
    """Returns the hashes of the root and the roster from the output of `network status --local`."""
    return re.search(r"--root (\w+) --roster (\w+)", status).groups()


def run(w, data, *options, root=None, programs=world.BIN, env=None):
    """Runs `audit verify` on a machine without a configuration, but with the network's clock."""
    with tempfile.TemporaryDirectory(dir=w.dir) as home:
        (pathlib.Path(home) / "given.proof").write_bytes(data)
        arguments = [programs / "enfilade", "audit", "verify", "given.proof", "--root", root or root_of(w.invitation), *options]
        return world.execute(arguments, w.env | {"HOME": home} | (env or {}), 60, b"", home)


def verify(w, data, *options, **how):
    return result_of(run(w, data, "--json", *options, **how))


def save_seed(w, name, data):
    """Saves an input for tests/fuzz/proof_fuzz.c, if PROOF_SEEDS names a directory."""
    if "PROOF_SEEDS" not in os.environ:
        return
    for log in Parts(data).logs.values():
        for note in filter(None, (log.head["checkpoint"], log.subtrees["confirmed"])):
            root = note.split(b"\n")[2]
            data = data.replace(root, base64.b64encode(bytes(32))).replace(base64.b64decode(root), bytes(32))
        for item in (item for entry in log.entries() for item in entry["items"]):
            data = data.replace(item["root"], bytes(32))
    (pathlib.Path(os.environ["PROOF_SEEDS"]) / name).write_bytes(bytes.fromhex(root_of(w.invitation)) + data)


class Log:
    def __init__(self, head, subtrees):
        self.head, self.subtrees = head, subtrees
        self.frames = []  # (name, values) of its entries and salts

    def entries(self):
        return [proto.unpack("Entry", values["entries"][0]["entry"]) for name, values in self.frames if name == "Entries"]

    def begin_at(self, index):
        """Replaces the entries before this one by their hashes. The log must be whole."""
        assert self.head["from"] == 0
        leaves = [tree.leaf_hash(values["entries"][0]["entry"]) for name, values in self.frames if name == "Entries"][:index]
        for level in reversed(range(index.bit_length())):
            if index >> level & 1:
                self.subtrees["hashes"] += tree.root(leaves[:1 << level])
                del leaves[:1 << level]
        self.head["from"] = index
        del self.frames[:[values.get("from") for _, values in self.frames].index(index)]


class Parts:
    """The texts of all policies are moved before the first entry, so that a log can be removed or replaced."""

    def __init__(self, data):
        self.header, _, rest = data.partition(b"\n")
        names = {number: name for name, (number, _) in wire.types().items()}
        frames, at = [], 0
        while at < len(rest):
            end = at + 4 + int.from_bytes(rest[at:at + 4], "big")
            frames.append((names[rest[at + 4]], proto.unpack(names[rest[at + 4]], rest[at + 5:end])))
            at = end

        notes = [values["notes"][0]["text"] for name, values in frames if name == "Documents"]
        self.policies = [text for text in notes if text.startswith(b"enfilade: policy/")]
        self.documents = [text for text in notes if text not in self.policies]
        frames = [frame for frame in frames if frame[0] != "Documents"]

        self.logs = {}
        while len(frames) > 1 and frames[1][0] == "Subtrees":
            head, subtrees = frames.pop(0)[1], frames.pop(0)[1]
            self.logs[head["checkpoint"].split(b"/")[1].decode()] = Log(head, subtrees)
        for log in self.logs.values():
            left = int(log.head["checkpoint"].split(b"\n")[1]) - log.head["from"]
            while frames and (left > 0 or frames[0][0] == "Salts"):
                left -= frames[0][0] == "Entries"
                log.frames.append(frames.pop(0))

    def __bytes__(self):
        def documents(texts):
            return [("Documents", {"notes": [{"text": text}]}) for text in texts]

        heads = [frame for log in self.logs.values() for frame in (("Entries", log.head), ("Subtrees", log.subtrees))]
        frames = documents(self.documents) + heads + documents(self.policies) + [frame for log in self.logs.values() for frame in log.frames]
        return self.header + b"\n" + b"".join(wire.frame(*frame) for frame in frames)
