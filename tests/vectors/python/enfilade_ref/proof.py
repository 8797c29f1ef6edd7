# proof: verifies a proof that a list of walks is complete ("A proof that a list of walks is complete" in PROTOCOL.md).
"""verify(data, root_hash, now_ms) returns a Verdict. It raises Refused if the proof is altered, and its subclass Stopped if the proof
lacks a document that the rest depends on, or does not answer the Question. The whole proof is kept in memory."""
import collections
import dataclasses
import functools
import re

from enfilade_ref import cosign, documents, proto, tree, walk
from enfilade_ref import note as notes
from enfilade_ref.refuse import Refused, need

DAY_MS = 86_400_000
SKEW_MS = 120_000
NEW_LOG_MS = 600_000
NO_UNTIL = (1 << 63) - 1
ENTRIES_MAX = 1 << 25
FRAME_TYPES = {0x05: "Documents", 0x25: "Entries", 0x35: "Subtrees", 0x3D: "Salts"}
GRANTS = ("GRANT", "REISSUE")

Verdict = collections.namedtuple("Verdict", "network policy since_ms until_ms covered_since_ms covered_until_ms logs gaps walks trusted_root")
Walk = collections.namedtuple("Walk", "walk policy_hash first_ms time_ms outcome nodes approvers grants denied lacks_salt "
                                      "owner secret_id secret workload workload_key")
Question = collections.namedtuple("Question", "roster_hash policy since_ms until_ms", defaults=(None,) * 4)

parse = functools.lru_cache(maxsize=256)(documents.parse)  # tests verify many edits of one proof


class Stopped(Refused):
    """The verifier cannot go on, although nothing is known to be altered."""

    def __init__(self, text):
        super().__init__("unavailable", text)


@dataclasses.dataclass
class Log:
    node: str
    start: int  # `from`
    hashes: list
    head: tree.Checkpoint
    confirmed: tree.Checkpoint  # has the size 0 without a quorum
    entries: list = dataclasses.field(default_factory=list)  # as dicts, with the further keys of read_entry


# ---- the format

class Frames:
    def __init__(self, data):
        self.data, self.at = data, 0

    def next_type(self):
        """None at the end."""
        if self.at == len(self.data):
            return None
        need(self.at + 5 <= len(self.data) and self.data[self.at + 4] in FRAME_TYPES, "format", "frame: truncated, or of another type")
        return FRAME_TYPES[self.data[self.at + 4]]

    def peek(self, name):
        """-> (the next frame's values, its end)"""
        need(self.next_type() == name, "format", f"frame: {self.next_type() or 'the end'} in place of {name}")
        end = self.at + 4 + int.from_bytes(self.data[self.at:self.at + 4], "big")
        need(self.at + 5 <= end <= len(self.data), "format", "frame: length")
        return proto.unpack(name, self.data[self.at + 5:end]), end

    def take(self, name):
        values, self.at = self.peek(name)
        return values

    def take_documents(self, kind):
        """Yields the following notes or texts of this type."""
        while self.next_type() == "Documents" and only(self.peek("Documents")[0]["notes"])["text"].startswith(b"enfilade: %s/" % kind):
            yield only(self.take("Documents")["notes"])["text"]

    def is_at_head(self):
        return self.next_type() == "Entries" and not self.peek("Entries")[0]["entries"]


def only(rows):
    need(len(rows) == 1, "format", "frame: not exactly one row")
    return rows[0]


def read_header(line):
    match = re.fullmatch(rb"enfilade-proof/v1 ([!-~]+) (0|[1-9][0-9]{0,18}) ([1-9][0-9]{0,18})", line)
    need(match and proto.name_ok(match[1].decode()) and int(match[2]) < int(match[3]) <= NO_UNTIL, "format", "the first line")
    return match[1].decode(), int(match[2]), int(match[3])


# ---- roots and rosters

def read_roots(frames, root_hash):
    """-> (the roots before the trusted one, the trusted one and those after it)"""
    earlier, trusted = [], []
    for note in frames.take_documents(b"root"):
        root = parse(notes.parse(note)[0])
        documents.threshold(note, root, "root", "root")
        if trusted:
            documents.threshold(note, trusted[-1], "root", "root, by the keys before it")
            need(root["version"] > trusted[-1]["version"] and root["network"] == trusted[0]["network"], "integrity", "root: does not follow")
        (trusted if trusted or root.hash == root_hash else earlier).append(root)
    if not trusted:
        raise Stopped("no root has the trusted hash")
    return earlier, trusted


def resets_of(root):
    return int(re.match("[0-9]*", (root.comments("clock-resets") or [""])[0])[0] or 0)


def holds(check, *arguments):
    try:
        check(*arguments)
    except Refused:
        return False
    return True


def read_rosters(frames, earlier, trusted):
    """-> (the rosters that are not ignored, all by their hashes)"""
    rosters, by_hash = [], {}
    for note in frames.take_documents(b"roster"):
        roster = parse(notes.parse(note)[0])
        by_hash[roster.hash] = roster
        if any(holds(documents.threshold, note, root, "roster", "roster") for root in trusted):
            need(roster["network"] == trusted[0]["network"], "format", "roster: of another network")
            rosters.append(roster)
        else:
            need(any(holds(documents.threshold, note, root, "roster", "roster") for root in earlier), "threshold", "roster: no root verifies it")
    if not rosters:
        raise Stopped("no roster that the trusted root or a later one verifies")
    return rosters, by_hash


def with_role(roster, role):
    return {node["name"]: node for node in roster["nodes"] if role in node["roles"]}


# ---- heads and entries

def read_head(frames, network, rosters, confirming, newest, logs):
    head = frames.take("Entries")
    match = re.fullmatch(re.escape(network) + "/([^/]+)/log", tree.checkpoint_read(notes.parse(head["checkpoint"])[0]).origin)
    need(match and proto.name_ok(match[1]) and match[1] not in logs, "format", "head: another origin, or a node's second")
    node, start = match[1], head["from"]

    listing = [roster for roster in rosters if node in with_role(roster, "hsm")]
    keys = {with_role(roster, "hsm")[node]["log"] for roster in listing}
    former = dict(line.split() for line in newest.comments("former-node"))
    if not keys and node in former:
        keys = {notes.Key(match[0], bytes.fromhex(former[node]))}
    if len(keys) != 1:
        raise Stopped(f"the rosters have {len(keys)} keys for the log of {node}")
    key = keys.pop()
    checkpoint = tree.checkpoint_open(head["checkpoint"], key)

    subtrees = frames.take("Subtrees")
    confirmed = checkpoint._replace(size=0)
    if subtrees["confirmed"]:
        claimed = tree.checkpoint_open(subtrees["confirmed"], key)
        need(claimed.size <= checkpoint.size, "proof", f"{node}: more is confirmed than there is")
        if any(holds(cosign.confirmed, subtrees["confirmed"], cosign.mirrors_of(roster, node)) for roster in listing if roster.hash in confirming):
            confirmed = claimed

    hashes = subtrees["hashes"]
    need(start < (confirmed.size or checkpoint.size), "proof", f"{node}: begins after its end")
    need(len(hashes) == 32 * start.bit_count(), "proof", f"{node}: number of hashes")
    if checkpoint.size - start + sum(log.head.size - log.start for log in logs.values()) > ENTRIES_MAX:
        raise Stopped("too many entries")
    return Log(node, start, [hashes[at:at + 32] for at in range(0, len(hashes), 32)], checkpoint, confirmed)


def root_at(log, size):
    """The root of the first `size` entries, from the hashes before the log's start and the entries after it."""
    known, at = {}, 0
    for level, subtree in zip((level for level in reversed(range(64)) if log.start >> level & 1), log.hashes):
        known[at, at + (1 << level)] = subtree
        at += 1 << level

    def root(low, high):
        if low >= log.start:
            return tree.root([entry["leaf"] for entry in log.entries[low - log.start:high - log.start]])
        if (low, high) in known:
            return known[low, high]
        middle = low + tree.split_point(high - low)
        return tree.node_hash(root(low, middle), root(middle, high))

    return root(0, size)


def check_log(log):
    resets = 0
    for before, entry in zip([None] + log.entries, log.entries):
        if entry["kind"] == "CLOCK":
            need(entry["count"] > resets, "integrity", f"{log.node}: repeats a reset of the clock")
        else:
            need(before is None or entry["time_ms"] >= before["time_ms"], "integrity", f"{log.node}: time goes back")
        if entry["kind"] in ("CLOCK", "PRUNE"):
            resets = max(resets, entry["count"])

    for checkpoint in (log.head, log.confirmed):
        need(not checkpoint.size or root_at(log, checkpoint.size) == checkpoint.root, "proof", f"{log.node}: the entries do not give the root")


class Proof:
    """A proof that has the format and breaks no rule. It may have gaps."""

    def __init__(self, data, root_hash, question=Question()):
        line, newline, rest = data.partition(b"\n")
        need(newline, "format", "no first line")
        self.policy, self.since_ms, self.until_ms = read_header(line)
        until_ms = question.until_ms or self.until_ms
        has_period = question.since_ms in (None, self.since_ms) and self.until_ms in (until_ms, NO_UNTIL) and self.since_ms < until_ms
        if question.policy not in (None, self.policy) or not has_period:
            raise Stopped("another policy or period")
        self.counts_until_ms = self.until_ms + DAY_MS
        frames = Frames(rest)

        earlier, trusted = read_roots(frames, root_hash)
        self.network, self.trusted_root = trusted[0]["network"], trusted[0]["version"]
        self.resets = max(map(resets_of, trusted))
        rosters, self.all_rosters = read_rosters(frames, earlier, trusted)
        self.dates = {document["issued"] for document in (*earlier, *trusted, *self.all_rosters.values())}
        self.is_pinned = question.roster_hash is not None
        self.newest = rosters[-1] if self.is_pinned else max(reversed(rosters), key=lambda roster: roster["version"])
        if self.is_pinned and self.newest.hash != question.roster_hash:
            raise Stopped("the newest roster is not the pinned one")
        confirming = {self.newest.hash} if self.is_pinned else {roster.hash for roster in rosters}

        self.logs, self.texts = {}, {}
        while frames.is_at_head():
            log = read_head(frames, self.network, rosters, confirming, self.newest, self.logs)
            self.logs[log.node] = log
        for log in self.logs.values():
            for index in range(log.start, log.head.size):
                self.texts.update((policy.hash, policy) for policy in map(parse, frames.take_documents(b"policy")))
                log.entries.append(self.read_entry(frames, log.node, index))
            check_log(log)
        need(frames.next_type() is None, "format", "frames after the last entry")
        self.until_ms = until_ms

    def read_entry(self, frames, node, index):
        """`text` is the entry's policy if that has come before it, and `details` those of its Salts."""
        frame = frames.take("Entries")
        raw = only(frame["entries"])["entry"]
        entry = proto.entry_read(raw)
        need(frame["from"] == entry["index"] == index, "integrity", f"{node}: another entry in place of {index}")
        entry.update(node=node, leaf=tree.leaf_hash(raw), kind=proto.ENTRY_TYPES[entry["type"]])
        entry.update(text=self.texts.get(entry["policy_hash"]), details=None)

        if frames.next_type() == "Salts":
            row = only(frames.take("Salts")["salts"])
            need(self.is_due(entry) and row["index"] == index, "format", f"{node}: a salt that is not for the grant before it")
            entry["details"] = self.open_commitments(entry, row)
        return entry

    def open_commitments(self, entry, row):
        salt, details = row["salt"], proto.unpack("EntryDetails", row["details"])
        need(len(salt) == 32, "format", "salt: length")
        proto.lengths_check("EntryDetails", details, {"owner": (32,), "id": (16,), "device_key": (32,)})
        need(entry["secret"] == walk.commit_secret(salt, details["owner"], details["id"]), "commitment", "another secret")
        need(entry["subject"] == walk.commit_subject(salt, details["device"], details["device_key"]), "commitment", "another workload")
        if details["name"]:
            need(details["id"] == walk.secret_name_id(self.network, details["owner"], details["name"]), "commitment", "another name")
        return details

    def counts(self, entry):
        is_of_a_walk = entry["kind"] in GRANTS or (entry["kind"] == "DENY" and entry["walk_id"] and entry["policy_hash"])
        is_of_another_policy = entry["text"] is not None and entry["text"]["name"] != self.policy
        return is_of_a_walk and not is_of_another_policy and entry["time_ms"] < self.counts_until_ms

    def is_due(self, entry):
        """A grant that counts and is dated in the period."""
        return entry["kind"] in GRANTS and self.counts(entry) and self.since_ms <= entry["time_ms"] < self.until_ms

    def entries(self):
        return [entry for log in self.logs.values() for entry in log.entries]

    def items(self):
        """(FRONTIER entry, item) of all logs"""
        return [(entry, item) for entry in self.entries() for item in entry["items"]]

    def last_items(self, node):
        """(FRONTIER entry, item) of the last item about this node in each log"""
        return {entry["node"]: (entry, item) for entry, item in self.items() if item["node"] == node}.values()


# ---- the covered period

def frontier_time(proof, log):
    time_ms = 0
    for entry in log.entries if log else ():
        is_complete = entry["kind"] == "FRONTIER" and len(entry["items"]) < proto.FRONTIER_ITEMS_MAX
        if is_complete and entry["index"] < log.confirmed.size and entry["count"] >= proof.resets:
            time_ms = entry["time_ms"]
        elif entry["kind"] == "CLOCK":
            time_ms = 0
    return time_ms


def quorum_time(proof):
    """T"""
    times = sorted((frontier_time(proof, proof.logs.get(node)) for node in with_role(proof.newest, "mirror")), reverse=True)
    seats = min(len(times), cosign.MIRRORS_MAX)
    return times[len(times) - seats + cosign.quorum(seats) - 1] if times else 0


def is_restored(log):
    return log.entries[0]["kind"] == "PRUNE" and log.entries[0]["minimum"] == log.start


def beginning(log):
    if log.start == 0:
        return 0
    return log.entries[0]["time_ms"] + (0 if is_restored(log) else DAY_MS + 1)


def is_disputed(proof, log):
    items = [item for _, item in proof.last_items(log.node) if item["size"] > max(log.start, log.confirmed.size)]
    return any(item["size"] > log.head.size or item["root"] != root_at(log, item["size"]) for item in items)


def confirmed_time(log):
    return log.entries[log.confirmed.size - 1 - log.start]["time_ms"] if log.confirmed.size else 0


# ---- gaps, each as (kind, node or None)

def gaps_of_logs(proof, quorum_ms):
    for entry, item in proof.items():
        log = proof.logs.get(item["node"])
        is_confirmed = entry["index"] < proof.logs[entry["node"]].confirmed.size
        if (is_confirmed or entry["time_ms"] <= quorum_ms) and item["size"] > (log.head.size if log else 0):
            yield "log", item["node"]
        if log and log.start == 0 and entry["time_ms"] + SKEW_MS < log.entries[0]["time_ms"]:
            yield "log", item["node"]

    for log in proof.logs.values():
        items = [item for _, item in proof.last_items(log.node) if log.start < item["size"] <= log.confirmed.size]
        if any(item["root"] != root_at(log, item["size"]) for item in items):
            yield "log", log.node


def time_of_start(proof, log, start, at):
    """The time of the START entry at the position `start`, as the entries up to the position `at` show it."""
    while start < at and log.entries[start + 1]["kind"] != "START":
        time_ms = log.entries[start]["time_ms"]
        if time_ms not in proof.dates and (start == 0 or time_ms != log.entries[start - 1]["time_ms"]):
            break
        start += 1
    return log.entries[start]["time_ms"]


def records_an_old_reset(proof, log, at):
    if at == 0 or not (log.start == 0 or is_restored(log)):
        return False
    starts = [time_of_start(proof, log, start, at) for start in (0, 1) if log.entries[start]["kind"] == "START"]
    return log.entries[at - 1]["time_ms"] <= log.entries[at]["time_ms"] < max([log.entries[1]["time_ms"], *starts]) + NEW_LOG_MS


def gaps_of_clocks(proof, quorum_ms, now_ms):
    for log in proof.logs.values():
        for at, entry in enumerate(log.entries):
            if entry["kind"] == "CLOCK" and entry["time_ms"] >= proof.since_ms and not records_an_old_reset(proof, log, at):
                yield "clock", log.node
        if any(entry["time_ms"] >= proof.since_ms and item["size"] <= log.start for entry, item in proof.last_items(log.node)):
            yield "clock", log.node
    if quorum_ms > now_ms + SKEW_MS:
        yield "clock", None


def lost_below(proof, log, quorum_ms):
    """The salts of this log's grants with a lower index are lost."""
    has_left = proof.is_pinned and log.node not in with_role(proof.newest, "hsm")
    if has_left or log.entries[-1]["time_ms"] + SKEW_MS < quorum_ms:
        return log.entries[-1]["index"] + 1

    start, emptied, version, mentioned = None, 0, 0, set()
    for at, entry in enumerate(log.entries):
        if entry["kind"] == "START":
            start = at
        elif entry["kind"] == "DOCUMENT":
            is_old = entry["document_hash"] in mentioned
            if roster := proof.all_rosters.get(entry["document_hash"]):
                is_old |= roster["version"] <= version or roster["issued"] < log.entries[0]["time_ms"]
                version = max(version, roster["version"])
            if is_old and start is not None and entry["time_ms"] < time_of_start(proof, log, start, at) + NEW_LOG_MS:
                emptied = log.entries[start]["index"]
        mentioned.add(entry["document_hash"] if entry["kind"] == "DOCUMENT" else entry["policy_hash"])
    return emptied


def gaps_of_grants(proof, quorum_ms):
    members = with_role(proof.newest, "hsm")
    named = {(entry["walk_id"], entry["policy_hash"]) for entry in proof.entries() if entry["details"] and entry["node"] in members}
    lost = {node: lost_below(proof, log, quorum_ms) for node, log in proof.logs.items()}
    for entry in filter(proof.is_due, proof.entries()):
        is_excused = (entry["walk_id"], entry["policy_hash"]) in named and entry["index"] < lost[entry["node"]]
        if entry["details"] is None and not is_excused:
            yield "salt", entry["node"]
        if entry["text"] is None:
            yield "policy", None


# ---- the list of walks

def may_lack_grants(proof, policy, first_ms):
    whole_since_ms = max((log.entries[0]["time_ms"] + 1 for log in proof.logs.values() if log.start), default=0)
    is_local = any(stage.get("audit") == "local" for template in documents.templates(policy).values() for stage in template["stages"])
    return is_local or first_ms < whole_since_ms + 1000 * policy["chain_lifetime_s"] + 2 * SKEW_MS


def outcome(proof, policy, granted_count, first_ms, is_denied):
    if policy is None:
        return "unknown"
    needs = [[stage["need"] for stage in template["stages"]] for template in documents.templates(policy).values()]
    if any(granted_count >= sum(stages) for stages in needs):
        return "unknown" if is_denied else "granted"
    if any(granted_count >= sum(stages[:-1]) for stages in needs):
        return "all-but-last"
    return "unknown" if may_lack_grants(proof, policy, first_ms) else "partial"


def variant_of(details):
    return details and (details["owner"], details["id"], details["device"], details["device_key"])


def statement(grant, variant):
    """What this grant's node says about the walk."""
    return {"node": grant["node"], "time_ms": grant["time_ms"], "opened": variant_of(grant["details"]) == variant[:2] + variant[3:],
            "approvers": [approver["name"] for approver in grant["approvers"]]}


def variants(grants):
    """(owner, id, name, device, device_key) for each variant of a group's Salts. The name is proven, so one row with it is enough."""
    names = {}
    for details in filter(None, (grant["details"] for grant in grants)):
        key = variant_of(details)
        names[key] = names.get(key) or details["name"]
    return [(owner, id_, name, device, key) for (owner, id_, device, key), name in names.items()] or [(b"", b"", "", "", b"")]


def walks(proof):
    groups, granting, denied = collections.defaultdict(list), collections.defaultdict(set), set()
    for entry in filter(proof.counts, proof.entries()):
        groups[entry["walk_id"], entry["policy_hash"]].append(entry)
        if entry["kind"] in GRANTS:
            granting[entry["walk_id"][:15]].add(entry["node"])
        else:
            denied.add(entry["walk_id"][:15])

    without_policy = {entry["walk_id"][:15] for entry in proof.entries()
                      if entry["kind"] == "DENY" and not entry["policy_hash"] and entry["time_ms"] < proof.counts_until_ms}

    for (walk_id, policy_hash), group in groups.items():
        grants = [entry for entry in group if entry["kind"] in GRANTS]
        if not any(map(proof.is_due, grants)):
            continue
        text = next(filter(None, (entry["text"] for entry in group)), None)
        nodes = sorted({grant["node"] for grant in grants})
        approvers = sorted({approver["name"] for grant in grants for approver in grant["approvers"]})
        times = [grant["time_ms"] for grant in grants]
        is_denied, lacks_salt = walk_id[:15] in denied, any(proof.is_due(grant) and not grant["details"] for grant in grants)
        found = outcome(proof, text, len(granting[walk_id[:15]]), min(times), is_denied)
        if text and outcome(proof, text, len(granting[walk_id[:15]]), min(times), False) != "granted":
            is_denied |= walk_id[:15] in without_policy
        for variant in variants(grants):
            statements = [statement(grant, variant) for grant in grants]
            yield Walk(walk_id, policy_hash, min(times), max(times), found, nodes, approvers, statements, is_denied, lacks_salt, *variant)


def verify(data, root_hash, now_ms, question=Question()):
    proof = Proof(data, root_hash, question)
    logs, quorum_ms = proof.logs.values(), quorum_time(proof)
    begins_ms = max([proof.since_ms, *map(beginning, logs)])
    ends_ms = min([proof.until_ms, quorum_ms, *(confirmed_time(log) for log in logs if is_disputed(proof, log))])

    gaps = {*gaps_of_logs(proof, quorum_ms), *gaps_of_clocks(proof, quorum_ms, now_ms), *gaps_of_grants(proof, quorum_ms)}
    gaps |= {("start", log.node) for log in logs if beginning(log) > proof.since_ms}
    if ends_ms <= proof.since_ms or ends_ms < proof.until_ms != NO_UNTIL:
        gaps.add(("end", None))

    listed = sorted(walks(proof), key=lambda found: found.time_ms)
    return Verdict(proof.network, proof.policy, proof.since_ms, proof.until_ms, begins_ms, max(begins_ms, ends_ms), list(proof.logs), gaps, listed,
                   proof.trusted_root)
