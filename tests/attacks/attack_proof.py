#!/usr/bin/python3
# attack_proof: a dishonest maker edits real proofs, and neither `audit verify` nor the reference may call one complete that hides a grant.
"""Both verifiers get every proof, and must agree on the exit code, the gaps, the covered period and the walks. With ENFILADE_BUILDS, each
attack that names a mutant must succeed without that rule. ENFILADE_SEED chooses the random edits."""
import collections
import os
import random
import re
import unittest

import yaml

import builds
import founded
import proofs
import wording
from enfilade_ref import note, proof, proto, strict, th, tree, walk as formulas
from enfilade_ref.refuse import Refused
from proof_history import HOUR_S, NODES, History
from proof_twin import Twin, signed_like
from proofs import Parts
from world import IS_LONG

SEED = int(os.environ.get("ENFILADE_SEED", "1"))
RANDOM_ROUNDS = 3 if IS_LONG else 1
COMPLETE, GAP, ALTERED = 0, 4, 5
START, GRANT, DENY, DOCUMENT, FRONTIER, CLOCK = 1, 2, 4, 5, 7, 11
RESET = {"type": CLOCK, "count": 1, "document_hash": bytes(32)}

Grant = collections.namedtuple("Grant", "policy node time_ms walk secret_id workload")
Result = collections.namedtuple("Result", "code summary gaps walks")
WALK_KEYS = ("walk", "policy_hash", "first_ms", "time_ms", "outcome", "nodes", "approvers", "grants", "owner", "secret_id", "secret", "workload",
             "workload_key", "denied", "lacks_salt")


def setUpModule():
    global w, history
    w = unittest.enterModuleContext(founded.Administered("attack-proof", tpm=False, fake_clock=True))
    history = History(w)


def row_of(walk):
    """A walk of the reference, as `audit verify --json` has it."""
    row = {key: value.hex() if isinstance(value, bytes) else value for key, value in walk._asdict().items()}
    return row | {key: row[key] or None for key in ("secret", "workload")}


def options_of(question):
    written = zip(("--roster", "--policy", "--since", "--until"), (bytes.hex, str, strict.time_text, strict.time_text), question)
    return [word for option, write, value in written if value is not None for word in (option, write(value))]


def pinning(parts):
    """The question of an outsider for whom the operators have confirmed this proof's last roster."""
    return proof.Question(th.sha256(note.parse(parts.documents[-1])[0]))


def reference(data, root, question):
    try:
        verdict = proof.verify(data, bytes.fromhex(root), history.now_ms(), question)
    except Refused as error:
        return Result(GAP if isinstance(error, proof.Stopped) else ALTERED, {}, set(), [])
    return Result(GAP if verdict.gaps else COMPLETE, verdict._asdict(), verdict.gaps, [row_of(walk) for walk in verdict.walks])


def comparable(result):
    summary = [result.summary.get(key) for key in ("network", "policy", "since_ms", "covered_since_ms", "covered_until_ms", "logs", "trusted_root")]
    walks = [[sorted(walk[key], key=str) if isinstance(walk[key], list) else walk[key] for key in WALK_KEYS] for walk in result.walks]
    return result.code, summary, result.gaps, sorted(walks, key=str)


def grants_in(name):
    """The grants that have a salt in this honest proof."""
    parts = Parts(history.proofs[name])
    for node, log in parts.logs.items():
        for (_, before), (kind, values) in zip(log.frames, log.frames[1:]):
            if kind == "Salts":
                entry, details = proto.unpack("Entry", before["entries"][0]["entry"]), proto.unpack("EntryDetails", values["salts"][0]["details"])
                yield Grant(parts.header.split()[1].decode(), node, entry["time_ms"], entry["walk_id"].hex(), details["id"].hex(), details["device"])


def frames_of(data):
    header, _, rest = data.partition(b"\n")
    frames = []
    while rest:
        end = 4 + int.from_bytes(rest[:4], "big")
        frames.append(rest[:end])
        rest = rest[end:]
    return header + b"\n", frames


# ---- edits

def relabel(parts, policy=None, since_ms=None, until_ms=None):
    words = zip(parts.header.split(), (None, policy, since_ms, until_ms))
    parts.header = b" ".join(old if new is None else str(new).encode() for old, new in words)


def drop_salts(parts, is_dropped=lambda entry: True):
    for log in parts.logs.values():
        entries = {entry["index"]: entry for entry in log.entries()}
        log.frames = [(name, values) for name, values in log.frames if name != "Salts" or not is_dropped(entries[values["salts"][0]["index"]])]


def salt_rows(parts):
    return [values["salts"][0] for log in parts.logs.values() for name, values in log.frames if name == "Salts"]


def edit_details(parts, **fields):
    for row in salt_rows(parts):
        row["details"] = proto.pack("EntryDetails", proto.unpack("EntryDetails", row["details"]) | fields)


def keep_cosignatures(log, count, times=1):
    text, signatures = log.subtrees["confirmed"].split(b"\n\n")
    lines = signatures.splitlines(keepends=True)
    cosignatures = [line for line in lines if b"/mirror " in line]
    log.subtrees["confirmed"] = text + b"\n\n" + b"".join([line for line in lines if line not in cosignatures] + cosignatures[:count] * times)


def begin_at(log, start):
    """Replaces the entries before this one by their hashes."""
    hashes = [log.subtrees["hashes"][at:at + 32] for at in range(0, len(log.subtrees["hashes"]), 32)]
    while log.frames[0][0] == "Salts" or log.frames[0][1]["from"] < start:
        name, values = log.frames.pop(0)
        if name == "Entries":
            hashes.append(tree.leaf_hash(values["entries"][0]["entry"]))
        while name == "Entries" and len(hashes) > (values["from"] + 1).bit_count():
            hashes[-2:] = [tree.node_hash(*hashes[-2:])]
    log.head["from"], log.subtrees["hashes"] = start, b"".join(hashes)


def end_at_confirmed(log):
    log.head["checkpoint"] = log.subtrees["confirmed"]
    size = tree.checkpoint_read(note.parse(log.head["checkpoint"])[0]).size
    log.frames = [(name, values) for name, values in log.frames if (values["from"] if name == "Entries" else values["salts"][0]["index"]) < size]


def redate_roster(twin, time_ms):
    """Adds a copy of the last roster that was issued in this second, and returns its date."""
    signed = twin.of_type("roster")[-1]
    text = re.sub(rb"(?m)^issued: .*", f"issued: {strict.time_text(time_ms)}".encode(), note.parse(signed)[0])
    twin.documents.append(signed_like(signed, text))
    return time_ms // 1000 * 1000


def without_grants(entries):
    return [{"type": START, "time_ms": entry["time_ms"]} if entry["type"] == GRANT else entry for entry in entries]


def forged_network():
    twin = Twin(history.proofs["first"])
    for node, log in twin.logs.items():
        twin.rewrite(node, [entry | {"items": []} for entry in without_grants(log.entries())])
    return twin


class PlainDumper(yaml.SafeDumper):
    """Writes the strings that BaseLoader has read without aliases, and without quotes around numbers and times."""
    yaml_implicit_resolvers = {}

    def ignore_aliases(self, data):
        return True


class Case(unittest.TestCase):
    maxDiff = None
    question = proof.Question()

    @classmethod
    def setUpClass(cls):
        cls.grants = {grant for name in history.proofs for grant in grants_in(name)}
        cls.target = max(grants_in("first"), key=lambda grant: grant.time_ms)  # it is not in "early"

    def parts(self, name="first"):
        return Parts(history.proofs[name])

    def hidden(self, result):
        """The known grants of the covered period that the result does not list, or lists with another secret or workload."""
        summary = result.summary
        listed = {(node, walk["walk"], walk["secret_id"], walk["workload"]) for walk in result.walks for node in walk["nodes"]}
        return [grant for grant in self.grants if grant.policy == summary["policy"]
                and summary["covered_since_ms"] <= grant.time_ms < summary["covered_until_ms"]
                and (grant.node, grant.walk, grant.secret_id, grant.workload) not in listed]

    def agreed(self, data, root=None):
        root = root or getattr(data, "root", history.root)
        result = proofs.verify(w, bytes(data), *options_of(self.question), root=root)
        self.assertEqual(comparable(result), comparable(reference(bytes(data), root, self.question)), "the product (-) and the reference (+) differ")
        return result

    def verify(self, data, root=None):
        result = self.agreed(data, root)
        if result.code == COMPLETE:
            self.assertEqual(self.hidden(result), [], "a complete proof hides these grants")
        return result

    def without(self, mutant, data, root=None):
        """Verifies without this rule. Returns None unless the build with mutants is there."""
        if "ENFILADE_BUILDS" not in os.environ:
            return None
        return proofs.verify(w, bytes(data), *options_of(self.question), root=root or getattr(data, "root", history.root),
                             programs=builds.folder(), env={"ENFILADE_MUTANT": mutant})

    def first_lines(self, data):
        """What the verifier prints before its list of walks."""
        return proofs.run(w, bytes(data), *options_of(self.question), root=getattr(data, "root", history.root)).out.split("Each walk follows")[0]

    def assert_fails(self, data, code, gap=None, mutant=None, root=None):
        result = self.verify(data, root)
        self.assertEqual(result.code, code, result.gaps)
        if gap:
            self.assertIn(gap, result.gaps)
        if mutant and (fooled := self.without(mutant, data, root)):
            self.assertEqual(fooled.code, COMPLETE, f"without {mutant}, the proof is complete: {fooled.gaps}")
            self.assertTrue(self.hidden(fooled), f"without {mutant}, a grant is hidden")

    def pass_time(self, seconds):
        w.jump(seconds)
        self.addCleanup(w.jump, -seconds)


class Honest(Case):
    def test_each_proof_lists_exactly_the_opens_of_its_period(self):
        for name in ("early", "first", "other", "joined", "settled", "after"):
            with self.subTest(name):
                result = self.verify(history.proofs[name], history.first_root)
                self.assertEqual(result.code, COMPLETE, result.gaps)

                summary = result.summary
                opens = [done for done in history.opens if done.policy == summary["policy"]
                         and summary["covered_since_ms"] <= done.began_ms < summary["covered_until_ms"]]
                granted = [walk for walk in result.walks if walk["outcome"] == "granted"]
                self.assertTrue(opens)
                self.assertEqual(sorted((walk["secret"], walk["workload"]) for walk in granted), sorted((done.secret, "web-1") for done in opens))
                for walk in granted:
                    self.assertTrue(any(done.secret == walk["secret"] and done.began_ms <= walk["time_ms"] <= done.ended_ms for done in opens))

    def test_the_pin_changes_no_honest_result(self):
        for name in ("first", "settled", "left", "after"):
            with self.subTest(name):
                self.question = proof.Question()
                unpinned = comparable(self.verify(history.proofs[name]))
                self.question = pinning(self.parts(name))
                self.assertEqual(comparable(self.verify(history.proofs[name])), unpinned)

    def test_a_walk_that_only_a_former_node_could_name_is_a_gap(self):
        self.assertEqual(self.verify(history.proofs["left"]).gaps, {("salt", "n5")})

    def test_the_tools_of_the_attacks_change_nothing_by_themselves(self):
        honest = comparable(self.verify(history.proofs["first"]))
        self.assertEqual(comparable(self.verify(self.parts())), honest)

        twin = Twin(history.proofs["first"])
        self.assertEqual(comparable(self.verify(twin)), honest)
        twin.rewrite(self.target.node, twin.logs[self.target.node].entries())
        self.assertEqual(comparable(self.verify(twin))[::3], honest[::3])

    def test_a_log_may_begin_a_day_before_the_period(self):
        parts = self.parts("settled")
        self.assertTrue(all(parts.logs[node].head["from"] for node in NODES))
        first_ms = max(parts.logs[node].entries()[0]["time_ms"] for node in NODES)
        for after_ms, code in ((proof.DAY_MS + 1, COMPLETE), (proof.DAY_MS, GAP)):
            relabel(parts, since_ms=first_ms + after_ms)
            self.assertEqual(self.verify(parts).code, code)


class Entries(Case):
    def setUp(self):
        self.proof = self.parts()
        self.log = self.proof.logs[self.target.node]
        self.entry = next(entry for entry in self.log.entries() if entry["walk_id"].hex() == self.target.walk)
        self.frame = next(frame for frame in self.log.frames if frame[1].get("from") == self.entry["index"])
        del self.log.frames[self.log.frames.index(self.frame) + 1]  # its salt

    def replace(self, entry):
        self.frame[1]["entries"][0]["entry"] = proto.pack("Entry", entry)

    def test_an_entry_is_left_out(self):
        self.log.frames.remove(self.frame)
        self.assert_fails(self.proof, ALTERED)

    def test_an_entry_is_left_out_and_the_later_ones_move_up(self):
        self.log.frames.remove(self.frame)
        for name, values in self.log.frames:
            if name == "Entries" and values["from"] > self.entry["index"]:
                values["from"] -= 1
                values["entries"][0]["entry"] = proto.pack("Entry", proto.unpack("Entry", values["entries"][0]["entry"]) | {"index": values["from"]})
        self.assert_fails(self.proof, ALTERED)

    def test_a_grant_gets_another_policy(self):
        other = next(entry for log in self.parts("other").logs.values() for entry in log.entries()
                     if entry["type"] == GRANT and entry["policy_hash"] != self.entry["policy_hash"])
        self.replace(self.entry | {"policy_hash": other["policy_hash"]})
        self.assert_fails(self.proof, ALTERED, mutant="PROOF_TREE,PROOF_OTHER_LOG")

    def test_a_grant_becomes_a_denial(self):
        self.replace({key: self.entry[key] for key in ("index", "time_ms", "walk_id")} | {"type": DENY, "code": 1})
        self.assert_fails(self.proof, ALTERED, mutant="PROOF_TREE,PROOF_OTHER_LOG")


class Logs(Case):
    def test_a_log_is_left_out(self):
        parts = self.parts()
        del parts.logs[self.target.node]
        self.assert_fails(parts, GAP, ("log", self.target.node), "PROOF_NAMED")

    def test_all_logs_are_left_out(self):
        parts = self.parts()
        parts.logs, parts.policies = {}, []
        self.assert_fails(parts, GAP, ("end", None))

    def test_a_log_is_given_twice(self):
        parts = self.parts()
        parts.logs[self.target.node] = parts.logs[next(node for node in NODES if node != self.target.node)]
        self.assert_fails(parts, ALTERED)

    def test_a_log_is_cut_at_its_start(self):
        parts = self.parts()
        log = parts.logs[self.target.node]
        begin_at(log, 1 + max(entry["index"] for entry in log.entries() if entry["walk_id"].hex() == self.target.walk))
        self.assert_fails(parts, GAP, ("start", self.target.node), "PROOF_START")

    def test_a_log_is_cut_at_its_end(self):
        parts = self.parts()
        del parts.logs[self.target.node].frames[-1]
        self.assert_fails(parts, ALTERED)

    def test_a_log_ends_at_an_earlier_checkpoint(self):
        parts = self.parts()
        parts.logs[self.target.node] = self.parts("early").logs[self.target.node]
        self.assert_fails(parts, GAP, ("log", self.target.node), "PROOF_NAMED,PROOF_DISPUTED")

    def test_all_logs_end_early_and_one_node_dates_a_frontier_late(self):
        twin = Twin(history.proofs["early"])
        liar = next(node for node in NODES if node != self.target.node)
        entries = twin.logs[liar].entries()
        twin.rewrite(liar, entries + [next(entry for entry in reversed(entries) if entry["items"]) | {"time_ms": self.target.time_ms + 1}])
        relabel(twin, until_ms=self.target.time_ms + 1)
        self.assert_fails(twin, GAP, ("end", None), "PROOF_FRONTIER")

    def test_a_log_exceeds_the_limit(self):
        twin = Twin(history.proofs["first"])
        head = twin.logs["n1"].head
        checkpoint = tree.checkpoint_read(note.parse(head["checkpoint"])[0])
        head["checkpoint"] = signed_like(head["checkpoint"], tree.checkpoint_text(checkpoint._replace(size=proof.ENTRIES_MAX)))
        self.assert_fails(twin, GAP)

    def rewritten(self):
        """The target's node was honest when it granted. Its key has been stolen since."""
        twin = Twin(history.proofs["first"])
        twin.rewrite(self.target.node, without_grants(twin.logs[self.target.node].entries()))
        return twin, twin.logs[self.target.node]

    def test_a_rewritten_log_lacks_its_quorum(self):
        for count, times in ((0, 1), (1, 1), (1, 2)):
            with self.subTest(cosignatures=count, times=times):
                twin, log = self.rewritten()
                keep_cosignatures(log, count, times)
                self.assert_fails(twin, GAP, ("end", None), "PROOF_QUORUM,PROOF_OTHER_LOG")

    def test_a_rewritten_log_has_the_cosignatures_of_the_true_one(self):
        twin, log = self.rewritten()
        true = Twin(history.proofs["first"]).logs[self.target.node].subtrees["confirmed"]
        log.subtrees["confirmed"] = log.head["checkpoint"] + b"".join(line for line in true.splitlines(keepends=True) if b"/mirror " in line)
        self.assert_fails(twin, GAP, ("end", None), "PROOF_QUORUM,PROOF_OTHER_LOG")

    def test_a_rewritten_log_has_the_confirmed_checkpoint_of_the_true_one(self):
        twin, log = self.rewritten()
        log.subtrees = Twin(history.proofs["first"]).logs[self.target.node].subtrees
        self.assert_fails(twin, ALTERED, mutant="PROOF_TREE,PROOF_OTHER_LOG")

    def test_a_rewritten_log_has_no_confirmed_checkpoint(self):
        twin, log = self.rewritten()
        log.subtrees["confirmed"] = b""
        self.assert_fails(twin, GAP, ("end", None), "PROOF_DISPUTED")

    def test_a_checkpoint_has_another_key(self):
        parts = self.parts()
        parts.logs[self.target.node] = self.rewritten()[1]
        self.assert_fails(parts, ALTERED)


class Documents(Case):
    def test_a_node_that_joined_is_left_out(self):
        for name, documents in (("with its roster", "settled"), ("without its roster", "first")):
            with self.subTest(name):
                parts = self.parts("settled")
                parts.documents = self.parts(documents).documents
                del parts.logs["n5"]
                self.assert_fails(parts, GAP, ("log", "n5"), "PROOF_NAMED")

    def test_a_node_that_joined_is_named_only_after_the_covered_period(self):
        parts = self.parts("joined")
        del parts.logs["n5"]
        naming = [entry["time_ms"] for log in parts.logs.values() for entry in log.entries() for item in entry["items"] if item["node"] == "n5"]
        self.assertGreater(min(naming), self.agreed(parts).summary["covered_until_ms"], "n4's clock does not end the period, as the test needs")
        self.assert_fails(parts, GAP, ("log", "n5"), "PROOF_NAMED")

    def test_a_node_that_left_is_left_out(self):
        parts = self.parts("left")
        del parts.logs["n5"]
        self.assert_fails(parts, GAP, ("log", "n5"), "PROOF_NAMED")

        parts.documents = [signed for signed in parts.documents if not signed.startswith(b"enfilade: roster/") or b"/n5/mirror" not in signed]
        self.assert_fails(parts, GAP, ("log", "n5"), "PROOF_NAMED")

    def test_a_log_is_shown_without_its_roster(self):
        """The newest roster still has the former node's key, so the result is that of the whole proof."""
        parts = self.parts("left")
        parts.documents = [signed for signed in parts.documents if b"/n5/mirror" not in signed]
        self.assertEqual(self.verify(parts).gaps, {("salt", "n5")})

    def test_all_rosters_are_left_out(self):
        parts = self.parts()
        parts.documents = [signed for signed in parts.documents if signed.startswith(b"enfilade: root/")]
        self.assert_fails(parts, GAP)

    def test_the_only_node_of_an_early_roster_writes_a_history_of_its_own(self):
        twin = Twin(history.proofs["first"])
        liar = next(node for node in NODES if node != self.target.node)
        twin.keep_only(liar)
        twin.rewrite(liar, [{"type": START, "time_ms": 1}, {"type": FRONTIER, "time_ms": history.now_ms(), "root": bytes(32)}])
        keep_cosignatures(twin.logs[liar], 0)
        self.assert_fails(twin, GAP, ("end", None))

    def test_a_root_is_left_out(self):
        for left_out, kept in ((history.first_root, history.root), (history.root, history.first_root)):
            with self.subTest(left_out):
                parts = self.parts("settled")
                parts.documents = [signed for signed in parts.documents if th.sha256(note.parse(signed)[0]).hex() != left_out]
                self.assert_fails(parts, GAP, root=left_out)
                self.assertEqual(self.verify(parts, kept).code, COMPLETE, "the same administrators have signed under both")
                del parts.logs["n5"]
                self.assert_fails(parts, GAP, ("log", "n5"), root=kept)

    def test_a_roster_is_changed(self):
        self.assert_fails(history.proofs["first"].replace(b"region: r4", b"region: r5"), ALTERED)

    def test_the_maker_has_a_root_of_its_own(self):
        self.assert_fails(forged_network(), GAP, mutant="PROOF_ROOT", root=history.root)

    def test_the_makers_root_comes_before_or_after_the_true_ones(self):
        twin, true = forged_network(), [signed for signed in self.parts().documents if signed.startswith(b"enfilade: root/")]
        roots, rosters = twin.of_type("root"), twin.of_type("roster")
        cases = (roots + true, GAP), (true + roots, ALTERED), (true[:-1] + roots[-1:], ALTERED), (true, ALTERED)
        for number, (documents, code) in enumerate(cases):
            with self.subTest(number):
                twin.documents = documents + rosters
                self.assert_fails(twin, code, root=history.first_root)

    def with_another_log_of_n5(self, first_ms):
        """Nodes refuse a new roster that reuses a name. A stored one may do so, and `plan --lose-log` may let a log start over."""
        twin = Twin(history.proofs["left"])
        twin.rewrite("n5", [{"type": START, "time_ms": first_ms}] * (len(twin.logs["n5"].entries()) + 1))
        return twin

    def test_a_name_is_reused_and_the_later_log_is_shown(self):
        last_ms = self.parts("left").logs["n5"].entries()[-1]["time_ms"]
        self.assert_fails(self.with_another_log_of_n5(last_ms + proof.SKEW_MS + 1000), GAP, ("log", "n5"), "PROOF_REUSED,PROOF_OTHER_LOG")

    def test_a_name_is_reused_and_the_earlier_log_is_shown(self):
        twin = self.with_another_log_of_n5(self.target.time_ms)
        self.assert_fails(twin, GAP, ("log", "n5"), "PROOF_OTHER_LOG")
        twin.logs = {"n5": twin.logs["n5"]} | twin.logs  # it is now read before the logs that name it
        self.assert_fails(twin, GAP, ("log", "n5"), "PROOF_OTHER_LOG")


class PinnedRoster(Case):
    """The maker has the administrators' keys, and those of all former nodes. The twin's root is the true one here."""

    def assert_needs_the_pin(self, twin):
        self.question = proof.Question()
        fooled = self.agreed(twin)
        self.assertTrue(fooled.code == COMPLETE and self.hidden(fooled), fooled.gaps)
        self.assertIn("the administrators and all former nodes", self.first_lines(twin))

    def test_the_administrators_sign_a_roster_with_made_up_nodes(self):
        for later in (-1, 0):
            twin = forged_network()
            self.assert_needs_the_pin(twin)
            true = twin.roster_of_others(later)
            self.question = proof.Question(th.sha256(note.parse(true)[0]))
            self.assert_fails(twin, GAP, mutant="PROOF_ROSTER")
            twin.documents.insert(-1, true)
            self.assert_fails(twin, GAP, mutant="PROOF_ROSTER")

    def test_nodes_that_were_replaced_sign_empty_logs(self):
        twin = forged_network()
        self.assert_needs_the_pin(twin)
        twin.documents.append(twin.roster_of_others(1))
        self.question = pinning(twin)
        self.assert_fails(twin, GAP, ("end", None))
        twin.documents.pop()
        self.assert_fails(twin, GAP, mutant="PROOF_ROSTER")

    def test_the_mirrors_of_another_roster_confirm_a_late_date(self):
        """A disputed log ends the period with its last confirmed entry, which this maker dates after the period."""
        twin = Twin(history.proofs["left"])
        log = twin.logs["n5"]
        entries = [{"type": START, "time_ms": 1}] + [{"type": START, "time_ms": history.now_ms()}] * len(log.entries())
        twin.rewrite("n5", entries[:2])
        confirmed = log.subtrees["confirmed"]
        twin.rewrite("n5", entries)
        log.subtrees["confirmed"] = confirmed

        self.assert_needs_the_pin(twin)
        self.question = pinning(twin)
        self.assert_fails(twin, GAP, ("end", None), "PROOF_MIRRORS")


class LostSalts(Case):
    """One node of the target's walk logs another secret and workload, and the maker omits the salt of the honest one."""

    def setUp(self):
        self.twin = twin = Twin(history.proofs["first"])
        self.honest = self.target.node
        self.liar, = {grant.node for grant in self.grants if grant.walk == self.target.walk} - {self.honest}
        details = {"owner": bytes(32), "id": bytes(16), "device": "web-2", "device_key": bytes(32)}
        lie = {"secret": formulas.commit_secret(bytes(32), bytes(32), bytes(16)), "subject": formulas.commit_subject(bytes(32), "web-2", bytes(32))}
        for node, log in twin.logs.items():
            entries = [entry | {"items": []} for entry in log.entries()]
            for entry in (entry for entry in entries if entry["walk_id"].hex() == self.target.walk):
                frame = next(frame for frame in log.frames if frame[0] == "Salts" and frame[1]["salts"][0]["index"] == entry["index"])
                if node == self.liar:
                    entry.update(lie)
                    frame[1]["salts"][0].update(salt=bytes(32), details=proto.pack("EntryDetails", details))
                else:
                    log.frames.remove(frame)
            twin.rewrite(node, entries)
        self.question = pinning(twin)

    def remove(self, *nodes):
        self.twin.documents.append(self.twin.roster_with([node for node in NODES if node not in nodes]))
        for log in self.twin.logs.values():
            log.subtrees["confirmed"] = self.twin.cosigned(log.head["checkpoint"])
        self.question = pinning(self.twin)

    def entries(self):
        """Returns the honest node's entries, its grant, and a DOCUMENT entry. A node with an empty store logs that document again."""
        entries = self.twin.logs[self.honest].entries()
        grant = next(entry for entry in entries if entry["walk_id"].hex() == self.target.walk)
        return entries, grant, next(entry for entry in entries if entry["type"] == DOCUMENT)

    def insert(self, at, *added):
        """Inserts these pairs of an entry and its time into the honest node's log."""
        log = self.twin.logs[self.honest]
        for row in (values["salts"][0] for name, values in log.frames if name == "Salts"):
            row["index"] += len(added) * (row["index"] >= at)
        self.twin.rewrite(self.honest, log.entries()[:at] + [entry | {"time_ms": time_ms} for entry, time_ms in added] + log.entries()[at:])

    def assert_is_excused(self):
        result = self.agreed(self.twin)
        self.assertEqual(result.code, COMPLETE, result.gaps)
        self.assertEqual([walk["workload"] for walk in result.walks if walk["lacks_salt"]], ["web-2"])

    def test_the_store_is_emptied_in_the_millisecond_of_the_grant_and_after_it(self):
        _, grant, document = self.entries()
        self.insert(grant["index"] + 1, ({"type": START}, grant["time_ms"]), (document, grant["time_ms"]))
        self.assert_is_excused()

    def test_the_store_is_emptied_in_the_millisecond_of_the_grant_and_before_it(self):
        _, grant, document = self.entries()
        self.insert(grant["index"], ({"type": START}, grant["time_ms"]), (document, grant["time_ms"]))
        self.assert_fails(self.twin, GAP, ("salt", self.honest), "PROOF_EMPTIED")

    def test_the_store_is_emptied_before_the_grant_while_the_clocks_are_ahead(self):
        """Their reset is before the period, so it is no gap."""
        entries, _, document = self.entries()
        first_ms, ahead_ms = entries[0]["time_ms"], entries[-1]["time_ms"] + 1000
        self.insert(0, (document, first_ms), ({"type": START}, ahead_ms), (document, ahead_ms), (RESET, first_ms))
        self.assert_fails(self.twin, GAP, ("salt", self.honest), "PROOF_EMPTIED")

    def test_the_start_has_the_time_of_the_last_entry_and_the_document_follows_an_hour_later(self):
        entries, _, document = self.entries()
        last_ms = entries[-1]["time_ms"]
        self.insert(len(entries), ({"type": START}, last_ms), (document, last_ms + 1000 * HOUR_S))
        self.assert_is_excused()

    def test_the_start_has_the_date_of_a_roster_and_the_document_follows_an_hour_later(self):
        entries, _, document = self.entries()
        issued_ms = redate_roster(self.twin, entries[-1]["time_ms"] + 1000)
        self.question = pinning(self.twin)
        self.insert(len(entries), ({"type": START}, issued_ms), (document, issued_ms + 1000 * HOUR_S))
        self.assert_is_excused()

    def test_a_document_follows_an_ordinary_start_an_hour_later(self):
        entries, _, document = self.entries()
        start_ms = entries[-1]["time_ms"] + 1
        self.insert(len(entries), ({"type": START}, start_ms), (document, start_ms + 1000 * HOUR_S))
        self.assert_fails(self.twin, GAP, ("salt", self.honest), "PROOF_BORROWED")

    def test_the_honest_node_still_runs(self):
        self.assert_fails(self.twin, GAP, ("salt", self.honest), "PROOF_LOST")

    def test_the_liar_is_not_in_the_pinned_roster(self):
        self.remove(self.honest, self.liar)
        self.assert_fails(self.twin, GAP, ("salt", self.honest), "PROOF_MEMBER")
        self.assertEqual(len(self.agreed(self.twin).gaps), 1)

    def test_only_a_roster_that_is_not_pinned_says_that_it_has_left(self):
        self.remove(self.honest)
        self.question = proof.Question()
        self.assert_fails(self.twin, GAP, ("salt", self.honest), "PROOF_LOST")

    def test_the_lie_is_totalled_apart_once_the_honest_node_has_left(self):
        self.remove(self.honest)
        result = self.agreed(self.twin)
        self.assertEqual(result.code, COMPLETE, result.gaps)
        self.assertEqual(sorted((total["workload"], total["lacks_salt"], total["granted"]) for total in result.summary["totals"]),
                         [("web-1", False, 1), ("web-1", False, 1), ("web-2", True, 1)])
        self.assertRegex(self.first_lines(self.twin), f"web-2 .*{wording.NAMES_IN_DOUBT}.*: 1 granted")


class SaltsAndPolicies(Case):
    def test_a_salt_is_left_out(self):
        parts = self.parts()
        drop_salts(parts, lambda entry: entry["walk_id"].hex() == self.target.walk)
        self.assert_fails(parts, GAP, ("salt", self.target.node))

    def test_salts_are_swapped(self):
        parts = self.parts()
        first = dict(salt_rows(parts)[0])
        for row in salt_rows(parts):
            row.update(salt=first["salt"], details=first["details"])
        self.assert_fails(parts, ALTERED, mutant="PROOF_SALT")

    def test_details_are_changed(self):
        for fields in ({"device": "web-2"}, {"device": ""}, {"id": bytes(16), "name": ""}):
            with self.subTest(fields):
                parts = self.parts()
                edit_details(parts, **fields)
                self.assert_fails(parts, ALTERED, mutant="PROOF_SALT")
        for fields in ({"name": "shop/harmless"}, {"owner": bytes(32), "name": ""}, {"device_key": bytes(32)}):
            with self.subTest(fields):
                parts = self.parts()
                edit_details(parts, **fields)
                self.assert_fails(parts, ALTERED)

    def test_without_the_names_the_ids_are_still_listed(self):
        parts = self.parts()
        edit_details(parts, name="")
        self.assertEqual({walk["secret"] for walk in self.verify(parts).walks}, {None})
        self.assertIn(f"{self.target.secret_id} (name not given)", proofs.run(w, bytes(parts), root=history.root).out)

    def test_the_first_lines_count_a_blanked_name(self):
        parts = self.parts()
        self.assertNotIn("has no name", self.first_lines(parts))
        for row in salt_rows(parts):
            details = proto.unpack("EntryDetails", row["details"])
            row["details"] = proto.pack("EntryDetails", details | {"name": details["name"].replace("shop/db", "")})
        self.assertIn("has no name in 1 of the walks", self.first_lines(parts))
        self.assertEqual(self.verify(parts).summary["unnamed"], 1)

    def test_one_salt_with_the_name_is_enough(self):
        names = [walk["secret"] for walk in self.verify(self.parts()).walks]
        for node in NODES:
            parts = self.parts()
            for row in (values["salts"][0] for name, values in parts.logs[node].frames if name == "Salts"):
                row["details"] = proto.pack("EntryDetails", proto.unpack("EntryDetails", row["details"]) | {"name": ""})
            self.assertEqual([walk["secret"] for walk in self.verify(parts).walks], names)

    def test_the_policys_text_is_left_out(self):
        parts = self.parts()
        parts.policies = []
        self.assert_fails(parts, GAP, ("policy", None))
        drop_salts(parts)
        self.assert_fails(parts, GAP, ("policy", None), "PROOF_POLICY")

    def test_the_policy_is_renamed(self):
        parts = self.parts()
        parts.policies = [text.replace(b"\nname: frank\n", b"\nname: harmless\n") for text in parts.policies]
        self.assertNotEqual(parts.policies, self.parts().policies)
        drop_salts(parts)
        self.assert_fails(parts, GAP, ("policy", None), "PROOF_POLICY")


class LyingNode(Case):
    def test_a_grant_of_its_own_does_not_displace_the_true_one(self):
        twin = Twin(history.proofs["first"])
        honest = {grant.node for grant in self.grants if grant.walk == self.target.walk}
        liar = next(node for node in NODES if node not in honest)
        entries = twin.logs[liar].entries()
        true = next(entry for entry in twin.logs[self.target.node].entries() if entry["walk_id"].hex() == self.target.walk)

        salt, details = bytes(32), {"owner": bytes(32), "id": bytes(16), "device": "web-2", "device_key": bytes(32)}
        false = true | {"time_ms": entries[-1]["time_ms"], "secret": formulas.commit_secret(salt, details["owner"], details["id"]),
                        "subject": formulas.commit_subject(salt, details["device"], details["device_key"])}
        false["approvers"] = [{"name": "carol", "key": bytes(32), "text_hash": bytes(32), "signature": bytes(64)}]
        twin.rewrite(liar, entries + [false])
        twin.logs[liar].frames.append(("Salts", {"salts": [{"index": len(entries), "salt": salt, "details": proto.pack("EntryDetails", details)}]}))

        result = self.verify(twin)
        self.assertEqual(result.code, COMPLETE)
        self.assertEqual(sorted(walk["workload"] for walk in result.walks if walk["walk"] == self.target.walk), ["web-1", "web-2"])

        for walk in (walk for walk in result.walks if walk["walk"] == self.target.walk):
            said = {grant["node"]: (grant["opened"], grant["approvers"]) for grant in walk["grants"]}
            is_true = walk["workload"] == "web-1"
            self.assertEqual(said, {node: (is_true, []) for node in honest} | {liar: (not is_true, ["carol"])})
            self.assertTrue(walk["first_ms"] <= self.target.time_ms < walk["time_ms"])

        lines = proofs.run(w, bytes(twin), root=twin.root).out.splitlines()
        self.assertEqual(sorted(line.strip() for line in lines if "carol" in line),
                         [f"according to {liar} (without this secret and workload), approved by carol", f"according to {liar}, approved by carol"])


class Outcome(Case):
    """The target's walk has four stages here. The real grants are the last two."""

    def longer_walk(self, earlier_ms=None, audit="confirmed"):
        twin = Twin(history.proofs["first"])
        true = next(entry for entry in twin.logs[self.target.node].entries() if entry["walk_id"].hex() == self.target.walk)
        policy = yaml.load(next(text for text in twin.policies if th.sha256(text) == true["policy_hash"]), yaml.BaseLoader)
        policy["stages"][:0] = [policy["stages"][0] | {"name": name, "audit": audit} for name in ("early", "later")]
        text = yaml.dump(policy | {"chain_lifetime_s": str(72 * HOUR_S)}, Dumper=PlainDumper, sort_keys=False, width=1000).encode()
        twin.policies.append(text)

        self.earlier = [node for node in NODES if all(grant.node != node for grant in self.grants if grant.walk == self.target.walk)]
        for node, log in twin.logs.items():
            entries = log.entries()
            if earlier_ms and node in self.earlier:
                entries[:2] = [true | {"time_ms": earlier_ms}, {"type": START, "time_ms": earlier_ms}]
            for entry in entries:
                entry["items"] = []
                if entry.get("policy_hash") == true["policy_hash"]:
                    entry["policy_hash"] = th.sha256(text)
            twin.rewrite(node, entries)
        return twin

    def outcome(self, result):
        self.assertEqual(result.code, COMPLETE, result.gaps)
        return next(walk["outcome"] for walk in result.walks if walk["walk"] == self.target.walk)

    def assert_unknown(self, twin):
        self.assertEqual(self.outcome(self.verify(twin)), "unknown")
        if "ENFILADE_BUILDS" in os.environ:
            fooled = proofs.verify(w, bytes(twin), root=twin.root, programs=builds.folder(), env={"ENFILADE_MUTANT": "PROOF_PARTIAL"})
            self.assertEqual(self.outcome(fooled), "partial")

    def test_a_walk_with_a_denial_is_not_granted(self):
        """So it looks if two nodes of the first stage grant, and an approver refuses. The denial is logged for one of the two secrets."""
        twin = Twin(history.proofs["first"])
        entries = twin.logs[self.target.node].entries()
        grant = next(entry for entry in entries if entry["walk_id"].hex() == self.target.walk)
        denial = {key: grant[key] for key in ("walk_id", "policy_hash")} | {"type": DENY, "code": 1, "time_ms": entries[-1]["time_ms"]}
        twin.rewrite(self.target.node, entries + [denial])

        result = self.verify(twin)
        self.assertEqual(self.outcome(result), "unknown")
        self.assertEqual({total["secret"]: (total["granted"], total["denied"]) for total in result.summary["totals"]},
                         {"shop/db": (1, 0), "shop/a": (0, 1), "shop/b": (0, 1)})
        if fooled := self.without("PROOF_DENIED", twin):
            self.assertEqual(self.outcome(fooled), "granted")

    def test_a_walk_that_lacks_two_stages_is_partial(self):
        self.assertEqual(self.outcome(self.verify(self.longer_walk())), "partial")

    def test_the_logs_begin_after_the_first_stages(self):
        twin = self.longer_walk(self.target.time_ms - 2 * proof.DAY_MS)
        self.assertEqual(self.outcome(self.verify(twin)), "granted")
        for node in self.earlier:
            begin_at(twin.logs[node], 1)
        self.assert_unknown(twin)

    def test_the_grants_of_local_stages_are_left_out(self):
        self.assert_unknown(self.longer_walk(audit="local"))


class FirstLine(Case):
    def test_the_proof_of_another_policy_is_relabelled(self):
        parts = self.parts("other")
        relabel(parts, policy="frank")
        self.assert_fails(parts, ALTERED)
        drop_salts(parts)
        self.assert_fails(parts, GAP, ("salt", self.target.node))

    def assert_other_question(self, parts, **asked):
        self.question = proof.Question(**asked)
        self.assertEqual(self.agreed(parts)[:2], (GAP, {}))
        if fooled := self.without("PROOF_QUESTION", parts):
            self.assertEqual(fooled.code, COMPLETE)

    def test_the_policy_never_existed(self):
        parts = self.parts()
        self.assertNotIn("occurs in no entry", self.first_lines(parts))
        relabel(parts, policy="franks")
        drop_salts(parts)
        parts.policies += [text.replace(b"\nname: frank\n", b"\nname: franks\n") for text in parts.policies]
        self.assertIn("occurs in no entry", self.first_lines(parts))
        self.assert_other_question(parts, policy="frank")

    def test_the_outsider_means_another_period(self):
        parts = self.parts()
        since_ms = int(parts.header.split()[2])
        self.assert_other_question(parts, since_ms=since_ms - 1000)
        self.question = proof.Question(until_ms=since_ms + proof.DAY_MS)
        self.assert_fails(parts, GAP, ("end", None))

        relabel(parts, until_ms=since_ms + 1)
        drop_salts(parts)
        self.assert_other_question(parts, until_ms=since_ms + proof.DAY_MS)

    def test_complete_counts_only_the_walks_of_the_covered_period(self):
        twin = Twin(history.proofs["first"])
        end_ms = min(grant.time_ms for grant in self.grants if grant.walk[:30] == self.target.walk[:30])
        for node, log in twin.logs.items():
            twin.rewrite(node, [{"type": START, "time_ms": entry["time_ms"]} if entry["type"] == FRONTIER and entry["time_ms"] > end_ms
                                else entry | {"items": []} for entry in log.entries()])
        lines = self.first_lines(twin)
        self.assertRegex(lines, r"^Complete: 1 walk .* from \S+Z to \S+Z\n")
        self.assertIn("2 more from outside that period", lines)
        self.assertEqual([line.count(": 1 granted") for line in lines.splitlines() if "granted" in line], [1], lines)

    def test_line_ends_are_converted(self):
        done = proofs.run(w, history.proofs["first"].replace(b"\n", b"\r\n"), root=history.root)
        self.assertEqual(done.code, ALTERED)
        self.assertIn("CRLF", done.err)

    def test_a_narrowed_period_is_reported_as_such(self):
        for narrowed, key in (({"until_ms": self.target.time_ms}, "covered_until_ms"), ({"since_ms": self.target.time_ms + 1}, "covered_since_ms")):
            with self.subTest(narrowed):
                parts = self.parts()
                relabel(parts, **narrowed)
                self.assert_fails(parts, ALTERED)

                since_ms, until_ms = map(int, parts.header.split()[2:])
                drop_salts(parts, lambda entry: not since_ms <= entry["time_ms"] < until_ms)
                result = self.verify(parts)
                self.assertEqual((result.code, [result.summary[key]]), (COMPLETE, list(narrowed.values())))

    def test_a_period_is_extended(self):
        parts = self.parts("early")
        self.assertLessEqual(self.verify(parts).summary["covered_until_ms"], self.target.time_ms)
        relabel(parts, until_ms=self.target.time_ms + 1)
        self.assert_fails(parts, GAP, ("end", None))

        parts = self.parts("after")
        relabel(parts, since_ms=self.target.time_ms)
        has_grant = any(entry["walk_id"].hex() == self.target.walk for entry in parts.logs[self.target.node].entries())  # its log may begin later
        self.assert_fails(parts, GAP, ("salt" if has_grant else "start", self.target.node))

    def test_malformed_lines(self):
        header, rest = history.proofs["first"].split(b"\n", 1)
        tag, policy, since, until = header.split()
        for words in ((tag, policy, b"0" + since, until), (tag, policy, since, since), (tag, policy, since, b"%d" % 2**63),
                      (tag, b"", policy, since, until), (tag, policy, since, until + b"\r"), (tag, policy, b"+" + since, until),
                      (tag, b"Frank", since, until), (tag, policy, since),
                      (tag, policy + b"\0x", since, until), (tag + b"1", policy, since, until), (tag, policy, since, until, b"")):
            with self.subTest(words):
                self.assert_fails(b" ".join(words) + b"\n" + rest, ALTERED)


class Reset(Case):
    def test_a_reset_in_the_period_is_a_gap(self):
        self.assert_fails(history.proofs["across"], GAP, ("clock", "n1"))

    def test_the_logs_end_before_the_reset(self):
        self.assert_fails(history.proofs["ahead"], GAP, ("clock", None), "PROOF_CLOCK")

    def test_the_logs_end_before_the_reset_and_their_dates_have_passed(self):
        self.pass_time(11 * HOUR_S)
        parts = self.parts("ahead")
        documents = self.parts("after").documents
        root = th.sha256(note.parse([signed for signed in documents if signed.startswith(b"enfilade: root/")][-1])[0]).hex()
        self.assert_fails(parts, GAP, root=root)

        parts.documents = documents
        for trusted in (root, history.root):
            self.assert_fails(parts, GAP, ("end", None), "PROOF_RESET", root=trusted)

    def test_the_verifier_says_that_its_root_must_be_from_after_the_period(self):
        """A root from before the reset cannot reveal it."""
        self.assertRegex(proofs.run(w, history.proofs["ahead"], root=history.root).out, r"root version \d+ of 20.*in force after the period")

    def test_a_log_begins_after_a_reset_that_the_others_do_not_reach(self):
        twin = Twin(history.proofs["first"])
        log, old_ms = twin.logs[self.target.node], self.target.time_ms - 2 * proof.DAY_MS
        size = len(log.entries())
        twin.rewrite(self.target.node, log.entries() + [{"type": CLOCK, "time_ms": old_ms, "count": 1, "document_hash": bytes(32)}])
        begin_at(log, size)
        self.assert_fails(twin, GAP, ("clock", self.target.node), "PROOF_CLOCK")

    def test_a_new_log_records_an_old_reset_an_hour_after_the_date_of_its_roster(self):
        """The node has started without a status. If its start had a time of its own, the reset would be a new one."""
        for later_ms, is_gap in ((0, False), (1, True)):
            twin = Twin(history.proofs["first"])
            entries = twin.logs["n1"].entries()
            start_ms = redate_roster(twin, entries[-1]["time_ms"] - 1000 * HOUR_S) + later_ms
            document = next(entry for entry in entries if entry["type"] == DOCUMENT)
            twin.rewrite("n1", [{"type": START, "time_ms": start_ms}, document | {"time_ms": start_ms}, RESET | {"time_ms": entries[-1]["time_ms"]}])
            self.assertEqual(("clock", "n1") in self.verify(twin).gaps, is_gap)

    def test_one_log_ends_before_the_reset(self):
        self.pass_time(11 * HOUR_S)
        parts, node = self.parts("after"), next(grants_in("after")).node
        parts.logs[node] = self.parts("ahead").logs[node]
        self.assert_fails(parts, GAP, ("log", node))


class RandomEdits(Case):
    def setUp(self):
        self.random = random.Random(SEED)
        self.codes = collections.Counter()

    def tearDown(self):
        print(f"ENFILADE_SEED={SEED}: exit codes {dict(self.codes)} ", end="", flush=True)

    def test_frames_are_dropped_repeated_or_swapped(self):
        for _ in range(40 * RANDOM_ROUNDS):
            name = self.random.choice(("first", "left", "after"))
            header, frames = frames_of(history.proofs[name])
            weights = [1 if frame[4] == 0x25 else 10 for frame in frames]  # an edit of an entry always ends in the same way
            at, other = self.random.choices(range(len(frames)), weights, k=2)
            edit = self.random.choice(("drop", "repeat", "copy", "move", "swap", "swap with the next"))
            if edit in ("repeat", "copy"):
                frames.insert(at if edit == "repeat" else other, frames[at])
            elif edit == "move":
                frames.insert(other, frames.pop(at))
            elif edit == "drop":
                del frames[at]
            else:
                other = other if edit == "swap" else (at + 1) % len(frames)
                frames[at], frames[other] = frames[other], frames[at]
            with self.subTest(name=name, edit=edit, at=at, other=other):
                self.codes[self.verify(header + b"".join(frames), self.random.choice((history.root, history.first_root))).code] += 1

    def test_logs_of_different_times_are_combined(self):
        """These proofs are well formed, so they reach the rules about the covered period."""
        names = [name for name in history.proofs if name != "ahead"]
        for number in range(27 * RANDOM_ROUNDS):
            parts = self.parts(self.random.choice(("first", "settled", "left", "after")))
            policy, since_ms = parts.header.split()[1].decode(), int(parts.header.split()[2])
            for node in self.random.sample(sorted(parts.logs), self.random.randint(1, 2)):
                log, edit = parts.logs[node], self.random.choice(("replace", "drop", "unconfirm", "start", "end"))
                if edit == "replace":
                    parts.logs[node] = self.parts(self.random.choice(names)).logs.get(node, log)
                elif edit == "drop":
                    del parts.logs[node]
                elif edit == "unconfirm":
                    keep_cosignatures(log, self.random.randint(0, 2))
                elif edit == "start":
                    begin_at(log, self.random.choice(log.entries())["index"])
                else:
                    end_at_confirmed(log)

            walks = {grant.walk for grant in self.grants if grant.policy == policy and grant.time_ms >= since_ms}
            drop_salts(parts, lambda entry: entry["walk_id"].hex() not in walks)
            self.question = pinning(parts) if number % 2 else proof.Question()
            with self.subTest(number):
                self.codes[self.verify(parts, history.first_root).code] += 1


if __name__ == "__main__":
    unittest.main(verbosity=2)
