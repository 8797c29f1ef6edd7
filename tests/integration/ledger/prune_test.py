#!/usr/bin/python3
# prune: a network whose roster keeps entries for a day, two days later: old entries leave, everything that is kept still holds.
"""The nodes write some hundred entries, then all start again with their clocks two days ahead (tests/lib/shims/shift.c): each prunes
its own log once the entry that says so is confirmed, and the others' logs no further. A node that lost its disk starts from snapshots,
also of its own log. What is kept is judged by the other implementation (enfilade_ref).

Negative controls: nothing is pruned before a day has passed; the searches find the salts
before their erasure, a planted identity and piece of a quote, and the policy's hash."""
import hashlib
import os
import re
import shutil
import unittest

import wording
import world
import load
from attacker import Attacker, People, edited, versioned
from copies import ask, audit, checkpoint
from enfilade_ref import proto, th, tree
from story import story
from world import until

PRUNE = 9
ENTRIES = 270  # at n1 and n2: a tile and a bit
AUTHORS = ("n1", "n2")
FACTORS = ["device: enrolled", "network: {cidrs: [\"127.0.0.0/8\"]}"]
DAY = 86400


def keep_a_day(w):
    """A roster that lets entries leave after a day, before the start."""
    text = (w.net / "config/roster.note").read_bytes().rpartition(b"\n\n")[0] + b"\n"
    signed = People(w).sign(edited(versioned(text, 2), ("\nnodes:\n", "\nretention_days: 1\nnodes:\n")), "roster")
    for place in [w.net / "config", w.net / "client/documents", *(w.net / f"nodes/{n}/documents" for n in world.HSM)]:
        (place / "roster.note").write_bytes(signed)
    new_status(w, {})


def new_status(w, env):
    """Issued by the clock of that environment: nothing is pruned while the status in force has expired."""
    done = world.execute([world.BIN / "enfilade", "document", "status", "--network", w.net], {**w.env, **env})
    assert done.code == 0, done.err
    for n in world.HSM:
        shutil.copy(w.net / "config/status.note", w.net / f"nodes/{n}/documents")


def read_kept(w, node, author):
    """-> (index of the first entry, hashes of what was before, [entry bytes], newest note)"""
    page = ask(w, node, "LogGet", {"author": author, "from": 0, "count": 1000})
    first, low, entries, note = page["from"], [h["hash"] for h in page["range"]], [], page["checkpoint"]
    while page["entries"]:
        entries += [e["entry"] for e in page["entries"]]
        page = ask(w, node, "LogGet", {"author": author, "from": first + len(entries), "count": 1000})
    return first, low, entries, note


def root_of(first, low, entries):
    """By the peaks of the pruned part, as a second implementation: (size, hash) pairs that merge when they are of one size."""
    peaks = [(1 << bit, h) for bit, h in zip([b for b in range(63, -1, -1) if first >> b & 1], low, strict=True)]
    for entry in entries:
        peaks.append((1, tree.leaf_hash(entry)))
        while len(peaks) > 1 and peaks[-2][0] == peaks[-1][0]:
            (n, left), (_, right) = peaks.pop(-2), peaks.pop()
            peaks.append((2 * n, tree.node_hash(left, right)))
    root = peaks.pop()[1]
    while peaks:
        root = tree.node_hash(peaks.pop()[1], root)
    return root


def pieces(label, data, length=16):
    """{label: bytes}: whoever copies 2 * length - 1 bytes of data copies one of these. Runs of one byte say nothing."""
    cut = [data[at:at + length] for at in range(0, len(data) - length + 1, length)]
    return {f"{label} {i}": piece for i, piece in enumerate(cut) if len(set(piece)) > 1}


@story
class Prune(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = world.World("prune", start=False)
        cls.addClassCleanup(cls.w.close)
        keep_a_day(cls.w)
        cls.clock, cls.passed_s = cls.w.dir / "clock", 0
        cls.clock.write_bytes(b"0 0".ljust(32))
        cls.later = {"LD_PRELOAD": os.environ["ENFILADE_SHIFT"], "ENFILADE_SHIFT_FILE": str(cls.clock)}
        load.add_operation(cls.w, FACTORS, audit="local")
        load.raise_limits(cls.w, begins_per_minute=1000000)
        cls.w.localnet("start")

    def let_pass(self, seconds):
        """Advances all clocks of the programs that were started with `later`."""
        type(self).passed_s += seconds
        with open(self.clock, "r+b") as opened:
            opened.write(f"0 {self.passed_s}".encode().ljust(32))

    def holds(self, node, author):
        """Does node hold what the author signed, from where it was pruned on? -> the first entry's index"""
        first, low, entries, note = read_kept(self.w, node, author)
        origin, size, root = checkpoint(note)
        self.assertEqual(origin.split("/")[1], author)
        self.assertEqual(root_of(first, low, entries[:size - first]), root, f"{author} at {node}, from {first} on")
        return first

    def minimum(self, node, author):
        return ask(self.w, node, "LogGet", {"author": author, "from": 0, "count": 1})["from"]

    def step_1_entries(self):
        w = self.w
        with load.Load(w, 3, "prune", load.FirstDoors, lose=0, repeat=0):
            until(lambda: all(audit(w, n)[0]["size"] > ENTRIES for n in AUTHORS), 120, f"{ENTRIES} entries each")
        found = w.enfilade("audit", "verify")
        self.assertEqual(found.code, 0, found.out + found.err)
        self.show_a_quote()
        for node in world.HSM:
            self.assertEqual([self.minimum(node, a) for a in AUTHORS], [0, 0], "a day has not passed")

    def show_a_quote(self):
        """One grant of n2 for a TPM's evidence; the load shows none."""
        attacker = Attacker(self.w)
        attacker.move()
        session = attacker.session()
        attest, shown = session.attest, []
        session.attest = lambda bind: shown.append(attest(bind)) or shown[-1]
        attacker.honest(session, "n2")
        type(self).session, type(self).evidence = session, [piece["data"] for piece in shown[-1]["evidence"]]

    def pruned_after_an_entry(self, author):
        """Mirrors hear what is confirmed with the next entry that its author pushes to them. One
        that has fetched this entry from another mirror needs one more."""
        new_status(self.w, self.later)
        self.let_pass(90)  # nodes ask for it about once a minute
        try:
            return world.within(lambda: all(self.minimum(n, author) == 256 for n in world.HSM), 15, "")
        except world.Late:
            return False

    def step_2_two_days_later(self):
        w = self.w
        w.localnet("stop")
        self.let_pass(2 * DAY)
        new_status(w, self.later)
        w.localnet("start", env=self.later)
        self.let_pass(DAY + 60)  # a node prunes only after it has run for the retention period
        for author in AUTHORS:
            until(lambda a=author: self.minimum(a, a) == 256, 60, f"{author} prunes its log")
            self.assertRegex(w.log(author), f"(?m){author}: entries below 256 are older than the roster's retention and were pruned$")
        for author in AUTHORS:
            until(lambda a=author: self.pruned_after_an_entry(a), 20, f"all prune {author}'s log")
            for node in world.HSM:
                self.assertEqual(self.holds(node, author), 256)
        for other in world.HSM[2:]:
            self.assertEqual(self.minimum(other, other), self.minimum("n1", other))

    def step_3_audits(self):
        found = self.w.enfilade("audit", "verify")
        self.assertEqual(found.code, 0, found.out + found.err)
        for author in AUTHORS:
            self.assertRegex(found.out, rf"(?m)^{author}: ok, \d+ entries, from entry 256 on$")
            for node in world.HSM:
                self.assertRegex(found.out, rf"(?m)^{author} at {node}: ok, \d+ entries, from entry 256 on$")

        report = self.w.enfilade("audit", "report", "--json", "--since", "7d")
        self.assertEqual(report.code, 0, report.err)
        self.assertIn("pruned or lost in a restore", report.err)

    def lose_disk(self, node):
        self.w.localnet("stop", node)
        shutil.rmtree(self.w.state(node) / "store")
        self.w.localnet("start", node, env=self.later)

    def step_4_a_mirror_without_a_disk(self):
        self.lose_disk("n7")
        for author in AUTHORS:
            until(lambda a=author: audit(self.w, "n7")[1][a]["held"] > 0, 60, f"n7 hears of {author}'s log")
            until(lambda a=author: self.minimum("n7", a) == 256, 60, f"n7 starts {author}'s log from a snapshot")
            size = audit(self.w, author)[0]["signed_size"]
            until(lambda a=author, s=size: audit(self.w, "n7")[1][a]["held"] >= s, 30, f"n7 holds {author}'s log")
            self.assertEqual(self.holds("n7", author), 256)

    def step_5_an_author_without_a_disk(self):
        before = audit(self.w, "n1")[0]["signed_size"]
        self.lose_disk("n1")
        until(lambda: audit(self.w, "n1")[0]["state"] == "ready", 60, "n1 has its log back")
        self.assertGreaterEqual(audit(self.w, "n1")[0]["signed_size"], before)
        self.assertEqual(self.holds("n1", "n1"), 256)
        self.assertRegex(self.w.log("n1"), rf"{wording.RESTORED_ENTRIES} \d+ to \d+ from n")

    def opens(self, salts):
        """Does its salt open what n2's entry of the quote commits to?"""
        index, session = self.session.records[0]["index"], self.session
        entry = proto.entry_read(read_kept(self.w, "n3", "n2")[2][index - 256])
        salt = bytes.fromhex(salts[str(index)])
        device = re.search(r"(?m)id: (\S+)$", (self.w.net / "config/inventory.note").read_text())[1]
        self.assertEqual(entry["evidence"], th.th("commit-evidence", salt, *self.evidence))
        self.assertEqual(entry["subject"], th.th("commit-subject", salt, device, session.client_key_hash))
        self.assertEqual(entry["secret"], th.th("commit-secret", salt, session.envelope.owner, session.envelope["id"]))

    def salts_in_store(self, salts):
        data = (self.w.state("n2") / "store/data.mdb").read_bytes()
        return sum(bytes.fromhex(salt) in data for salt in salts.values())

    def step_6_salts(self):
        """They open what entries commit to. Erased, nothing else changes: no byte of them is left, the log holds."""
        w = self.w
        told = world.execute([world.BIN / "enfilade-node", "export-salts", "--config", w.net / "nodes/n2/node.yaml"], w.env)
        salts = dict(line.split() for line in told.out.splitlines())
        self.opens(salts)
        erase = [world.BIN / "enfilade-node", "erase-salts", "--config", w.net / "nodes/n2/node.yaml", "--below"]
        self.assertEqual(world.execute([*erase, "-1"], w.env).code, 2)
        self.assertEqual(world.execute([*erase, "1"], w.env).code, 4, "while it runs")
        w.localnet("stop", "n2")
        self.assertEqual(self.salts_in_store(salts), len(salts))
        for below, count in (("256", "0"), ("99999999", r"[1-9]\d*"), ("99999999", "0")):  # those that were pruned went before
            done = world.execute([*erase, below], w.env)
            self.assertEqual(done.code, 0, done.err)
            self.assertRegex(done.out, rf"^erased the salts of {count} entries below {below}\n$")
            self.assertRegex(done.err, r"copies of all names from before 20\d\d-")
        self.assertEqual(self.salts_in_store(salts), 0)
        w.localnet("start", "n2", env=self.later)
        self.assertEqual(self.holds("n2", "n2"), 256)
        self.assertEqual(w.enfilade("audit", "verify").code, 0)

    def step_7_what_is_replicated_tells_nobody(self):
        """All entries, as all nodes hold them: no identity, address, quote, secret or document name; the search finds what is there."""
        w, held = self.w, b""
        for node in world.HSM:
            for author in world.HSM:
                held += b"".join(read_kept(w, node, author)[2])
        inventory = (w.net / "config/inventory.note").read_text()
        device, key, ak, ek = (re.search(rf"(?m){field}: (\S+)$", inventory)[1] for field in ("id", "key", "ak", "ek"))
        config = w.config(load.OPERATION).read_text()
        needles = {"device": device.encode(), "address": w.subnet.encode(), "operation": b"load-policy", "secret": b"the secret of"}
        for name, text in (("key", key), ("ak", ak), ("ek", ek), ("envelope", re.findall(r"envelope: ([0-9a-f]{32})", config)[0])):
            needles |= world.spellings(name, bytes.fromhex(text))
        for data in self.evidence:
            needles |= pieces("quote", data)
        canary = {"canary": hashlib.sha256((w.tmp / f"{load.OPERATION}.yaml").read_bytes()).digest()}  # the policy's hash stands there
        found = {label for label, needle in {**needles, **canary}.items() if needle in held}
        self.assertEqual(found, {"canary"})
        planted = held + needles["device"] + needles["key raw"] + self.evidence[0][5:5 + 31]
        self.assertEqual({label for label, needle in needles.items() if needle in planted}, {"device", "key raw", "quote 1"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
