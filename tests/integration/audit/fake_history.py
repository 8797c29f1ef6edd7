# fake_history: generates weeks of walks as signed logs, and serves them at fake control sockets. `walks` lists what happened.
"""It gives the network's roster log and mirror keys whose private halves it knows, and adds devices to the inventory and approvers to the policy."""
import bisect
import collections
import hashlib
import random
import re
import socketserver
import threading
import time

import attacker
import books
import liar
from enfilade_ref import cosign, note, proto, strict, th, tree, walk
from testnet import DOMAIN as NETWORK

NODES = ("n1", "n2", "n3")
DEVICES = [f"{kind}-{i}" for kind in ("web", "db", "batch", "ci") for i in range(1, 21)]
OPERATIONS = ["unlock", "tls-key", "backup-restore"]
HOSTILE = "<script>document.title='owned'</script><img src=x onerror=\"document.title='owned'\"> & 'so on'"
DENIALS = [(24, "workload {} is revoked by the status document"), (34, "tpm2: PCR 7 is none of the policy's reference values"),
           (37, "outside the window mon-fri 06:00-20:00 Europe/Berlin"), (39, "the quota of 100 a day is used up")]
START, GRANT, DENY, PRUNE, REFUSED = 1, 2, 4, 9, 52
DAY_MS = 86400000
Walk = collections.namedtuple("Walk", "id time_ms outcome device operation text approver")


def digest(text):
    return hashlib.sha256(text.encode()).digest()


def key_of(name):
    return note.seed_key(digest(name), f"{NETWORK}/{name}")


def cosigned(text, *signers):
    return b"".join(cosign.line(key, cosign.sign(text, int(time.time()), private)) for private, key in signers)


class Log:
    def __init__(self, name):
        self.name, self.entries, self.salts, self.denials = name, [], [], []
        self.mirrors = [key_of(f"{other}/mirror") for other in NODES if other != name]

    def append(self, **fields):
        self.entries.append(proto.pack("Entry", {"index": len(self.entries), **fields}))
        return len(self.entries) - 1

    def close(self):
        self.roots = books.roots([tree.leaf_hash(entry) for entry in self.entries])
        self.heads = {"newest": self.note(len(self.entries)), "confirmed": self.note(len(self.entries), *self.mirrors)}

    def note(self, size, *cosigners, root=None):
        text = tree.checkpoint_text(tree.Checkpoint(f"{NETWORK}/{self.name}/log", size, root or self.roots[size]))
        return note.sign(text, key_of(f"{self.name}/log")) + cosigned(text, *cosigners)

    def page(self, asked):
        return {"from": asked["from"], "checkpoint": self.heads["newest"],
                "entries": [{"entry": entry} for entry in self.entries[asked["from"]:asked["from"] + asked["count"]]]}

    def salts_from(self, index):
        first = bisect.bisect_left(self.salts, index, key=lambda salt: salt["index"])
        return {"salts": self.salts[first:first + 300]}


class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        frame, log, history = liar.read_frame(self.request), self.server.log, self.server.history
        known = {
            0x24: ("EntriesGet", 0x25, "Entries", log.page),
            0x28: ("LogGet", 0x25, "Entries", lambda asked: history.logs[asked["author"]].page(asked)),
            0x26: ("AuditGet", 0x27, "Audit", lambda _: {"peers": [{"node": n, "state": "connected", "held": len(history.logs[n].entries)}
                                                                   for n in NODES if n != log.name]}),
            0x29: ("ForksGet", 0x2a, "Forks", lambda _: {}),
            0x30: ("MarginsGet", 0x31, "Margins", lambda _: {"margins": [{"owner": history.owner, "id": digest(o)[:16], "operation": o}
                                                                         for o in OPERATIONS]}),
            0x3a: ("HeadsGet", 0x3b, "Heads", lambda _: log.heads),
            0x3c: ("SaltsGet", 0x3d, "Salts", lambda asked: log.salts_from(asked["from"])),
            0x3e: ("DenialsGet", 0x3f, "Denials",
                   lambda asked: {"records": [{"text": text} for id_, text in log.denials if id_ > asked["after"]][:25]}),
        }
        if frame[0] not in known:
            return  # as a node does that does not know the question
        question, kind, answer, make = known[frame[0]]
        liar.send_frame(self.request, bytes([kind]) + proto.pack(answer, make(proto.unpack(question, frame[1:]))))


class History:
    def __init__(self, w, count, days=75):
        self.w, self.random, self.owner = w, random.Random(14), digest("owner")
        self.sign_documents()
        self.logs, self.walks, self.servers = {name: Log(name) for name in NODES}, [], []
        first_ms = (int(time.time()) * 1000 // DAY_MS - days) * DAY_MS
        for log in self.logs.values():
            log.append(type=START, time_ms=first_ms)
        weights = [(1 + day / days) * (0.3 if time.gmtime(first_ms // 1000 + day * 86400).tm_wday > 4 else 1) for day in range(days)]
        times = sorted({first_ms + day * DAY_MS + self.random.randrange(DAY_MS // 100) * 100
                        for day in self.random.choices(range(days), weights, k=count)})
        self.walks = [self.make_walk(len(times) - number, time_ms) for number, time_ms in enumerate(times)]
        for log in self.logs.values():
            log.append(type=PRUNE, time_ms=times[-1] + 100, minimum=256, size=256, root=digest("any"))
            log.close()
        self.serve()

    # ---- entries

    def grant(self, node, sid, time_ms, device, operation, approval=None, keeps_salt=True):
        salt, log = self.random.randbytes(32), self.logs[node]
        index = log.append(type=GRANT, time_ms=time_ms, walk_id=walk.walk_id(sid), policy_hash=self.policy_hash, evidence=salt[::-1],
                           subject=th.th("commit-subject", salt, device.encode(), digest(device)), link_hash=sid, response_hash=sid,
                           secret=th.th("commit-secret", salt, self.owner, digest(operation)[:16]), approvers=approval[:1] if approval else [])
        if keeps_salt:
            log.salts.append({"index": index, "salt": salt, "approvals": approval[1] if approval else b""})

    def deny(self, node, sid, time_ms, device, code, text, approval=None):
        log = self.logs[node]
        index = log.append(type=DENY, time_ms=time_ms, walk_id=walk.walk_id(sid), code=code, policy_hash=self.policy_hash,
                           approvers=approval[:1] if approval else [])
        id_ = time_ms.to_bytes(6, "big") + sid[:10]
        log.denials.append((id_, proto.pack("Explain", {"denial_id": id_, "code": code, "device": device, "text": text, "entry_index": index,
                                                        "address": f"10.4.0.{DEVICES.index(device) + 10}"})))
        if approval:
            log.salts.append({"index": index, "approvals": approval[1]})

    def approval(self, kind, name, sid, time_ms, operation, comment, seed=None):
        """-> [the approver as an entry names them, the note]"""
        private, key = note.seed_key(digest(seed or name), name)
        text = (f"enfilade: {kind}/v1\nnetwork: {NETWORK}\npolicy: plain\noperation: {operation}\nsecret: {digest(operation)[:16].hex()}\n"
                f"stage: final\ntext: 'Restore a backup'\nfrom: '10.4.0.10'\nreason: 'ticket 4711'\nsession: {sid.hex()}\n"
                f"issued: {strict.time_text(time_ms // 1000 * 1000)}\nexpires: {strict.time_text(time_ms // 1000 * 1000 + 600000)}\n"
                f"comment: '{comment}'\n").encode()
        return [{"name": name, "key": key.public, "text_hash": hashlib.sha256(text).digest(), "signature": private.sign(text)},
                note.sign(text, (private, key))]

    def make_walk(self, from_end, time_ms):
        """Most walks are ordinary; among the last ones is one of each other kind."""
        sid, dice = self.random.randbytes(32), self.random.random()
        device, operation = DEVICES[int(len(DEVICES) * self.random.random() ** 3)], self.random.choices(OPERATIONS, (20, 8, 1))[0]
        truth = Walk(walk.walk_id(sid).hex(), time_ms, "granted", device, operation, None, None)
        kind = {2: "hostile", 3: "approved", 5: "vetoed", 6: "erased", 8: "guest", 9: "unfinished", 11: "stood in", 12: "forged",
                14: "early", 15: "impostor"}.get(from_end, "early" if dice < 0.05 else "unfinished" if dice < 0.06 else "plain")
        if kind in ("early", "hostile"):
            code, text = self.random.choice(DENIALS)
            text = HOSTILE if kind == "hostile" else text.format(device)
            self.deny("n1", sid, time_ms, device, code, text)
            return truth._replace(outcome="refused", operation="unlock", text=text)  # the policy's only one
        if kind == "stood in":
            self.deny("n2", sid, time_ms, device, 42, "tokend does not answer")
            truth = truth._replace(text="tokend does not answer")
        subject = "" if kind == "guest" else device
        false = self.approval("approval", "alice", sid, time_ms, operation, "as agreed", "mallory") if kind == "impostor" else None
        self.grant("n2" if dice > 0.97 and kind == "plain" else "n1", sid, time_ms + (kind == "stood in"), subject, operation, false,
                   keeps_salt=kind != "erased")
        if kind == "unfinished":
            return truth._replace(outcome="unfinished")
        if kind == "vetoed":
            self.deny("n3", sid, time_ms + 30, device, REFUSED, "bob said no",
                      self.approval("refusal", "bob", sid, time_ms, operation, "not <today>"))
            return truth._replace(outcome="refused", text="bob said no", approver=("bob", False, "ok", "not <today>"))
        approval = None
        if kind in ("approved", "forged", "impostor"):
            approval = self.approval("approval", "alice", sid[::-1] if kind == "forged" else sid, time_ms, operation, "as agreed")
            truth = truth._replace(approver=("alice", True, "ok", "as agreed") if kind == "approved" else ("alice", True, "wrong", None))
        self.grant("n3", sid, time_ms + 30, subject, operation, approval, keeps_salt=kind != "erased")
        if kind == "erased":
            return truth._replace(device=None, operation="unlock")
        return truth._replace(device=subject or None)

    # ---- what the auditor has

    def sign_documents(self):
        people, folder = attacker.People(self.w), self.w.net / "client/documents"
        people.network = NETWORK
        roster = re.sub(rb"(?m)^(    (?:log|mirror): )[^/]+/(\w+/\w+)\+\S+$",
                        lambda found: found[1] + note.vkey_text(key_of(found[2].decode())[1]).encode(), self.w.document("roster").text)
        inventory = self.w.document("inventory").text.partition(b"  - id:")[0]
        inventory += "".join(f"  - id: {device}\n    key: {digest(device).hex()}\n" for device in DEVICES).encode()
        keys = ", ".join(f"{{key: {note.vkey_text(note.seed_key(digest(name), name)[1])}}}" for name in ("alice", "bob"))
        policy = self.w.document("policy-plain").text.replace(b"stages:", f"approvers: [{{name: people, people: [{keys}]}}]\nstages:".encode())
        asks = b"{approvals: {count: 1, of: people, text: Restore, within_s: 600}}}\n"
        policy = attacker.versioned(policy.removesuffix(b"{device: enrolled}}\n") + asks, 2)
        self.policy_hash = hashlib.sha256(policy).digest()
        (folder / "policy-plain.note").write_bytes(people.sign(policy, "policy", "owner-dba"))
        for path in (self.w.net / "client/state").glob("*.note"):
            path.unlink()
        for name, text in (("roster", roster), ("inventory", inventory)):
            (folder / f"{name}.note").write_bytes(people.sign(attacker.versioned(text, 2), name))

    def serve(self):
        for log in self.logs.values():
            server = socketserver.ThreadingUnixStreamServer(str(self.w.tmp / f"{log.name}.sock"), Handler)
            server.log, server.history = log, self
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
            self.servers.append(server)
        lines = "".join(f"  - {{node: {name}, control: {self.w.tmp}/{name}.sock}}\n" for name in NODES)
        self.w.config().write_text(re.sub(r"(  - \{node: \w+, control: .*\n)+", lines, self.w.config().read_text()))

    def close(self):
        for server in self.servers:
            server.shutdown()
            server.server_close()
