#!/usr/bin/python3
# fork_test: disks set back and logs that fork, with real nodes: caught before the first append, or proven to everybody.
"""A fork needs a program that does not ask before it appends: the mutants' build with ENFILADE_MUTANT=BOOT_QUORUM, run on two
copies of one state folder. The token signs both, as it would for whoever restores a machine from its backup and runs it twice."""
import json
import os
import random
import shutil
import time
import unittest

import wording
import world
import books
import builds
import copies
import load
from enfilade_ref import note, proto, tree
from story import story
from stranger import go_verifier

FACTORS = ["device: enrolled"]
AGES = 8
QUORUM = 4
START, FRONTIER = 1, 7
SEED = int(os.environ.get("ENFILADE_SEED", random.randrange(10000)))  # of the order in which old states come back
EVIDENCE_S = 5  # from the moment that the halves meet; a second is usual


@story
class ForkTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.mutant = {"ENFILADE_BIN": str(builds.folder()), "ENFILADE_MUTANT": "BOOT_QUORUM"}
        cls.w = world.World("fork", start=False)
        cls.addClassCleanup(cls.w.close)
        load.add_operation(cls.w, FACTORS)
        load.add_operation(cls.w, FACTORS, "private", audit="local")
        load.raise_limits(cls.w, begins_per_minute=1000000)
        cls.w.localnet("start")
        cls.roster = cls.w.document("roster")
        cls.clients = {name: cls.client(name) for name in (load.OPERATION, "private")}

    @classmethod
    def client(cls, operation):
        kind = type("Named", (load.Worker,), {"operation": operation})
        return kind(cls.w, len(operation), "fork", cls.w.tmp / "unused", lose=0, repeat=0)

    # ---- states

    def keep(self, node, name):
        """The state folder as it is at this moment, as a snapshot of a running machine's disk has it."""
        pids = [self.w.pid(node)] if self.w.running(node) else []
        self.w.freeze(pids)
        shutil.copytree(self.w.state(node), self.w.tmp / name, ignore=shutil.ignore_patterns("control"))
        self.w.thaw(pids)

    def put_back(self, node, name):
        self.w.localnet("kill", node)
        shutil.rmtree(self.w.state(node))
        shutil.copytree(self.w.tmp / name, self.w.state(node))

    def grant(self, node, operation=load.OPERATION):
        """One grant at a first door. -> (session, its visit)"""
        def attempt():
            session = self.clients[operation].new_session()
            slot = next(m["slot"] for m in session.chain["stages"][0]["members"] if m["node"] == node)
            try:
                return session, session.visit(node, 1, slot)
            except load.Denied as denied:
                if denied.code != "quorum":
                    raise
                return denied
        given = world.patiently(attempt, lambda result: isinstance(result, load.Denied))
        if isinstance(given, load.Denied):
            raise given
        return given

    def answers(self, node):
        try:
            return copies.audit(self.w, node)[0]["state"]
        except OSError:
            return None

    def size(self, node, author=None):
        return len(copies.read_log(self.w, node, author or node).entries)

    # ---- a disk set back

    def step_1_old_states_are_caught(self):
        """Every age of n1's disk is put back once: the lost entries return before anything is appended, and nothing is signed twice."""
        w, heads = self.w, copies.Heads(self.roster)
        for age in range(AGES):
            self.keep("n1", f"age-{age}")
            for _ in range(1 + age % 3):
                self.grant("n1")
        copies.settle(w)
        for age in random.Random(SEED).sample(range(AGES), AGES):
            before = copies.read_log(w, "n2", "n1").entries
            since = len(w.log("n1"))
            self.put_back("n1", f"age-{age}")
            w.localnet("start", "n1")
            after = copies.read_log(w, "n1", "n1").entries
            self.assertEqual(after[:len(before)], before, f"age {age}")
            new = (proto.entry_read(entry)["type"] for entry in after[len(before):])
            self.assertEqual(next(kind for kind in new if kind != FRONTIER), START)  # n1 may have written one more, just before it was killed
            self.assertIn(wording.RESTORED_ENTRIES, w.log("n1")[since:])
            copies.settle(w)
            heads.add_stores(w)
        self.grant("n1")
        copies.settle(w)
        self.assertEqual([copies.forks(w, node) for node in world.HSM], [[]] * len(world.HSM))
        heads.add_stores(w)
        logs = books.read(w, {author: max(sizes) for author, sizes in heads.seen.items()})
        self.assertEqual(copies.judge_heads(heads.seen, logs), [])
        self.assertEqual(w.enfilade("audit", "verify").code, 0)
        print(f"seed {SEED}: {AGES} old states caught before the first append; {heads.count()} checkpoints signed, none twice", flush=True)

    # ---- two copies of one node

    def refused_without_the_mutant(self, author, size):
        """The released program on either copy, with too few to ask: it waits, and appends nothing."""
        self.w.starts_waiting(author, seconds=2)
        self.assertEqual(self.answers(author), "starting")
        self.assertEqual(self.size(author), size)
        self.w.localnet("kill", author)

    def show_first(self, author, first, second):
        """The first half sees the log go on. -> the entries that it holds then"""
        w = self.w
        w.localnet("kill", author, *second)
        size = self.size(first[0], author)
        if len(first) < QUORUM:
            self.refused_without_the_mutant(author, size)
        w.localnet("start", author, env=self.mutant)
        world.until(lambda: all(self.size(node, author) > size for node in first), 20, "the first half holds the next entry")
        held = self.until_confirmed(author, first)
        w.localnet("kill", author, *first)
        self.confirmed |= self.confirmed_heads(author)
        return held

    def until_confirmed(self, author, half):
        """As far as this half can confirm anything. -> what it holds"""
        size = self.size(author)
        if len(half) >= QUORUM:
            world.until(lambda: copies.audit(self.w, author)[0]["confirmed_size"] >= size, 20, f"{author}'s entries are confirmed")
        return copies.read_log(self.w, half[0], author).entries

    def show_second(self, author, second, base):
        """The second half sees it go on in another way. -> what it holds, whether an entry of it was confirmed"""
        w = self.w
        self.put_back(author, base)
        w.localnet("start", author, env=self.mutant)
        if len(second) >= QUORUM:
            w.localnet("start", *second)
        else:  # they wait for others, and listen
            w.starts_waiting(*second, seconds=2)
        size = len(copies.read_log(w, author, author).entries)
        world.until(lambda: all(self.size(node, author) >= size for node in second), 20, "the second half holds another entry")
        held = self.until_confirmed(author, second)
        w.localnet("kill", author)
        return held

    def heal(self, author, first, second):
        """The halves meet, the author is away: they find out by themselves. -> seconds until everybody has the proof"""
        honest = [*first, *second]
        self.w.localnet("start", *first, *second)
        since = time.monotonic()
        world.until(lambda: all(copies.forks(self.w, node) for node in honest), EVIDENCE_S, "everybody holds the proof")
        took = time.monotonic() - since
        for node in honest:
            world.until(lambda n=node: copies.audit(self.w, n)[1][author]["state"] == "frozen", 5, f"{node} froze {author}")
        return took

    def confirmed_heads(self, author):
        """{(size, root)} of every note in any store that a quorum cosigned."""
        found, heads = set(), copies.Heads(self.roster)
        for node in world.HSM:
            for match in heads.pattern.finditer((self.w.state(node) / "store/data.mdb").read_bytes()):
                if match[1].decode() == author and not copies.unconfirmed(self.roster, author, match[0]):
                    found.add(copies.head(match[0]))
        return found

    def check_evidence(self, author, policy):
        """What the CLI keeps is verified offline, by ours with a policy file and by Go's sumdb packages."""
        folder = self.w.tmp / f"evidence-{author}"
        shown = self.w.enfilade("audit", "evidence", "--out", folder)
        self.assertEqual(shown.code, 0, shown.out + shown.err)
        self.assertIn(f"{author} showed two logs", shown.out)
        files = sorted(folder.glob("*.fork"))
        self.assertTrue(files)
        key = note.vkey_text(next(n["log"] for n in self.roster["nodes"] if n["name"] == author))
        checked = 0
        for file in files:
            done = self.w.enfilade("audit", "evidence", file, "--policy", policy, "--json", config=None)
            if f"{author}" not in done.out or done.code != 0:
                continue
            row = json.loads(done.out)[0]
            self.assertEqual((row["result"], row["node"]), ("ok", author))
            for name in ("note_a", "note_b"):
                path = self.w.tmp / name
                path.write_text(row[name])
                judged = world.execute([go_verifier(self.w.tmp, self.w.env), "note", path, key], self.w.env)
                self.assertEqual((judged.code, judged.err), (0, ""))
            damaged = bytearray(file.read_bytes())
            damaged[len(damaged) // 2] ^= 1
            file.write_bytes(damaged)
            self.assertEqual(self.w.enfilade("audit", "evidence", file, "--policy", policy, config=None).code, 5)
            checked += 1
        self.assertGreater(checked, 0)

    def saved_policy(self, author):
        done = self.w.enfilade("audit", "policy", author)
        self.assertEqual(done.code, 0, done.err)
        path = self.w.tmp / f"{author}.policy"
        path.write_text(done.out)
        return path

    def story(self, author, first, second):
        w = self.w
        copies.settle(w, [author, *first, *second])
        policy, base = self.saved_policy(author), f"base-{author}"
        w.localnet("stop", author)
        for other in set(world.HSM) - {author, *first, *second}:
            w.localnet("kill", other)  # who sees both would tell at once
        self.keep(author, base)
        size, self.confirmed = self.size(first[0], author), set()
        one = self.show_first(author, first, second)
        other = self.show_second(author, second, base)
        self.assertEqual(one[:size], other[:size])
        self.assertNotEqual(one[size], other[size], "two entries at one index")
        took = self.heal(author, first, second)
        confirmed = self.confirmed | self.confirmed_heads(author)
        roots = [books.roots([tree.leaf_hash(entry) for entry in entries]) for entries in (one, other)]
        beyond = {(n, root) for n, root in confirmed if n > size}
        sides = {side for side in (0, 1) for n, root in beyond if n < len(roots[side]) and roots[side][n] == root}
        self.assertEqual(len(sides), 1, f"confirmed heads beyond the fork: {len(beyond)}, of {len(sides)} of the two logs")
        heads = copies.Heads(self.roster)
        heads.add_stores(w)
        twice = [n for n, values in heads.seen[author].items() if len(values) > 1]
        self.assertTrue(twice, "nothing was signed twice: there was no fork")
        self.check_evidence(author, policy)
        self.ends(author, base)
        print(f"{author} showed {len(first)} mirrors one log and {len(second)} another from entry {size} on: {len(beyond)} heads "
              f"confirmed, all of one log; the proof was everywhere {took:.2f} s after they met", flush=True)

    def ends(self, author, base):
        """The released program on any copy: halted, nothing appended, others do its work."""
        w = self.w
        for put in (None, base):
            if put:
                self.put_back(author, put)
            w.starts_waiting(author)
            size = self.size(author)
            world.until(lambda: self.answers(author) == "halted", 10, f"{author} halts")
            self.assertEqual(self.size(author), size)
        done, _ = w.walk()
        self.assertEqual(done.code, 0, done.err)

    def step_2_two_halves(self):
        """The larger half sees the second log, so that it can be confirmed; the smaller one saw the first."""
        self.story("n1", ["n2", "n3"], ["n4", "n5", "n6", "n7"])

    def step_3_after_a_quorum_has_cosigned(self):
        """n7's first log is confirmed; whoever is left sees another."""
        self.story("n7", ["n2", "n3", "n4", "n5"], ["n6"])

    # ---- a fork for one workload alone

    def step_4_a_private_fork_shows_at_the_next_door(self):
        """n2 gives a grant in a log that no mirror saw, under `audit: local`. The link's checkpoint is compared at the next door."""
        w, others = self.w, ["n3", "n4", "n5", "n6"]
        copies.settle(w, ["n2", *others])
        self.keep("n2", "base-n2")
        for _ in range(3):
            self.grant("n2", "private")
        copies.settle(w, ["n2", *others])
        w.localnet("kill", "n2")
        size = copies.head(copies.newest_note(w, "n3", "n2"))[0]
        w.localnet("kill", *world.HSM)
        for _ in range(3):  # a periodic entry can make the log skip that size
            self.put_back("n2", "base-n2")
            w.localnet("start", "n2", env=self.mutant)
            reached = 0
            while reached < size:
                session, visit = self.grant("n2", "private")
                reached = copies.head(tree.receipt_note(visit.link["receipt"]))[0]
            w.localnet("kill", "n2")
            if reached == size:
                break
        self.assertEqual(reached, size, "as large as what the mirrors hold")
        w.localnet("token-start", "n1", "n7")
        for node in ("n1", "n7"):  # their logs are at an end, they are mirrors still
            w.starts_waiting(node)
        w.localnet("start", "n4", "n5", "n6")
        w.localnet("start", "n3", env={**self.mutant, "ENFILADE_MUTANT": "SHOWN"})
        known = {node: len(copies.forks(w, node)) for node in others}
        for _ in range(2):  # the second time a reissue: by then the first one's checkpoint would have been judged
            session.visit("n3", 2, 1)
            session.visits.pop()
        self.assertEqual({node: len(copies.forks(w, node)) for node in others}, known, "without the defence nobody notices")
        try:
            session.visit("n4", 2, 2)
        except load.Denied as denied:
            print(f"n4 says {denied}", flush=True)
        since = time.monotonic()
        world.until(lambda: all(len(copies.forks(w, node)) > known[node] for node in others), EVIDENCE_S, "everybody holds the proof")
        print(f"a private fork was known everywhere {time.monotonic() - since:.2f} s after the next door", flush=True)
        for node in others:
            self.assertEqual(copies.audit(w, node)[1]["n2"]["state"], "frozen")


if __name__ == "__main__":
    unittest.main(verbosity=2)
