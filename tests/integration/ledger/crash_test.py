#!/usr/bin/python3
# crash_test: kill -9 of random nodes and tokends under load: each answer confirmed and kept by a quorum, one grant, one log.
"""100 kills, 10,000 with ENFILADE_LONG=1; ENFILADE_KILLS and ENFILADE_SEED choose another run; both are printed. What takes time is
that the node comes back, and that a client comes by: so two killers are at it, and each aims at all of its nodes. Of three killers most
of the work would be that there is no quorum: a third of the walks.

Also checked: identical answers, one unit of quota, no gap, and no size signed twice, by every
note in receipts, copies and the pages of all stores.
Negative controls: altered logs, copies, notes and receipts; a log cut short."""
import contextlib
import copy
import os
import random
import signal
import threading
import time
import unittest

import world
import books
import copies
import load
from story import story

KILLS = int(os.environ.get("ENFILADE_KILLS", "10000" if world.IS_LONG else "100"))
KILLERS = 2
SEED = int(os.environ.get("ENFILADE_SEED") or int.from_bytes(os.urandom(4), "big"))
WORKERS = 4
PAUSE_S = 0.15
REST_S = 0 if world.IS_LONG else 1  # of a client between two walks; without, they take every processor
ROUND = 500  # kills between two looks at the books
KINDS = ("node", "tokend", "worker", "both", "aimed node", "aimed node", "aimed tokend", "aimed worker")
AIMED_MAX_S = 0.006  # an answer takes about half of that
COUNT = 100 if world.IS_LONG else 40  # units of the quota at each first door
FACTORS = ["device: enrolled", "network: {cidrs: [\"127.0.0.0/8\"]}"]


class Killer(threading.Thread):
    """Kills one of its nodes after another and brings it back, so many times."""

    def __init__(self, w, nodes, kills, seed):
        super().__init__()
        self.w, self.nodes, self.kills, self.random = w, nodes, kills, random.Random(seed)
        self.done, self.error, self.notes = {kind: 0 for kind in KINDS}, None, []

    def run(self):
        try:
            while sum(self.done.values()) < self.kills:
                self.one(self.random.choice(KINDS))
        except Exception as error:  # noqa: BLE001  (told to the test, which fails)
            self.error = error

    def victims(self, node, kind):
        if kind == "worker":
            workers = world.children(self.w.pid(node, "tokend"))
            return [self.random.choice(workers)] if workers else []
        return [self.w.pid(node, program) for program in {"both": ("tokend", "node")}.get(kind, (kind,))]

    def at_random(self, program):
        """-> {node: [pid]}"""
        node = self.random.choice(self.nodes)
        return {node: world.until(lambda: self.victims(node, program), 10, f"{node} has a {program}")}

    def aimed(self, program):
        """Whichever of the nodes a client comes to first; it may be two at once. -> {node: [pid]}; empty when none came by (all may wait
        for other nodes now)"""
        pids = {node: self.victims(node, program) for node in self.nodes}
        pids = {node: found for node, found in pids.items() if found}
        for node, (pid,) in pids.items():
            load.aim(self.w, node, pid, self.random.uniform(0, AIMED_MAX_S))
        try:
            world.within(lambda: not all(world.is_alive(pid) for (pid,) in pids.values()), 3, "a client comes by")
        except world.Late:
            pass
        return {node: found for node, found in pids.items() if not load.aim_at_nobody(self.w, node)}

    def one(self, kind):
        program = kind.rpartition(" ")[2]
        time.sleep(self.random.uniform(0, PAUSE_S))
        killed = (self.aimed(program) if kind != program else None) or self.at_random(program)
        pids = [pid for found in killed.values() for pid in found]
        for pid in filter(world.is_alive, pids):
            with contextlib.suppress(ProcessLookupError):  # a client that aimed at it may have killed it just now
                os.kill(pid, signal.SIGKILL)
        world.until(lambda: not any(map(world.is_alive, pids)), 10, f"{program} of {' and '.join(killed)} ended")
        for node in killed:
            self.listen(node)
        if program != "worker":
            self.w.localnet("start", *killed)
        self.done[kind] += len(killed)

    def listen(self, node):
        """What somebody else heard of this node's log last, while it is down: it may not sign that size with another root later."""
        other = self.random.choice([n for n in world.HSM if n != node])
        try:
            self.notes.append((node, copies.newest_note(self.w, other, node)))
        except (OSError, AssertionError):
            pass  # the other killer was there


def grants_of(log):
    return sum(entry["type"] == books.GRANT for entry in log.entries)


QUOTA = f"quota: {{count: {COUNT}, window_s: {366 * 86400}, per: policy}}"


@story
class CrashTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        print(f"seed {SEED}, {KILLS} kills: ENFILADE_SEED={SEED} ENFILADE_KILLS={KILLS}", flush=True)
        cls.w = world.World("crash", start=False)
        cls.addClassCleanup(cls.w.close)
        load.add_operation(cls.w, FACTORS)
        load.add_operation(cls.w, [*FACTORS, QUOTA], "counted")
        load.raise_limits(cls.w, begins_per_minute=1000000)
        cls.w.localnet("start")
        cls.visits, cls.counts, cls.killed = [], {}, {}
        cls.roster = cls.w.document("roster")
        cls.heads = copies.Heads(cls.roster)

    def kill_round(self, number, kills, nodes=world.HSM, kind=load.Worker, rest_s=0):
        """Killers with nodes of their own, so that nobody is brought back by the one and killed by the other."""
        count = min(KILLERS, len(nodes))
        killers = [Killer(self.w, nodes[i::count], (kills + i) // count, f"{SEED}/{number}/{i}") for i in range(count)]
        with load.Load(self.w, WORKERS, f"{SEED}/{number}", kind, rest_s=rest_s) as running:
            for killer in killers:
                killer.start()
            while any(killer.is_alive() for killer in killers):
                running.alive()
                for killer in killers:
                    if killer.error:  # nobody brings its last node back: the clients would blame that node
                        raise killer.error
                time.sleep(0.2)
            if kind is load.Exhausting:
                world.until(lambda: not running.alive(), 60, "the clients have used up everything")
        for killer in killers:
            killer.join()
            if killer.error:
                raise killer.error
            for node, note in killer.notes:
                self.heads.add(node, note)
            for kind, count in killer.done.items():
                self.killed[kind] = self.killed.get(kind, 0) + count
        self.visits.extend(running.visits)
        for name, count in running.counts.items():
            if name != "refused":
                self.counts[name] = self.counts.get(name, 0) + count
        return running.counts

    def look(self):
        """Reads every book and every copy, and judges all of them against what clients have."""
        cls = type(self)
        cls.held = copies.read(self.w)
        self.heads.add_stores(self.w)
        self.heads.add_copies(self.held)
        self.heads.add_visits(self.visits)
        cls.logs = books.read(self.w, {author: max(sizes) for author, sizes in self.heads.seen.items()})  # all that was signed so far
        self.assertEqual(self.judge(), [])

    def judge(self, logs=None, visits=None, held=None, heads=None):
        logs, visits, held = logs or self.logs, visits or self.visits, held or self.held
        return (books.judge(logs, visits) + copies.judge_heads(heads or self.heads.seen, logs) + copies.judge_copies(logs, held)
                + copies.judge_answers(logs, held, visits) + copies.judge_confirmed(self.roster, visits))

    def step_1_killed_under_load(self):
        number, begin = 0, time.monotonic()
        while sum(self.killed.values()) < KILLS:
            counts = self.kill_round(number, min(KILLS - sum(self.killed.values()), ROUND), rest_s=REST_S)
            number += 1
            audit = self.w.enfilade("audit", "verify", seconds=300)
            self.assertEqual(audit.code, 0, audit.out + audit.err)
            print(f"round {number}, {time.monotonic() - begin:.0f} s: {load.counts_text(counts)}; killed {self.killed}", flush=True)
            self.look()
        unanswered, receipts = books.unanswered(self.logs, self.visits), sum(len(seen["receipts"]) for seen in self.visits)
        print(f"in the books: {books.totals(self.logs)}; committed but unanswered because of a kill: {unanswered}; {receipts} receipts "
              f"confirmed, {self.heads.count()} checkpoints seen signed, none twice", flush=True)
        self.assertGreater(self.heads.count(), receipts / 4)
        killed = sum(self.killed.values())
        self.assertGreater(self.counts["walks"], killed / 4)
        self.assertGreater(self.counts["repeats"], 0)
        if killed >= 300:
            self.assertGreater(unanswered, 0)
        self.assertGreater(books.totals(self.logs).get("reissues", 0), self.counts["repeats"])

    def step_2_the_judge_objects(self):
        """The same notes and logs with one thing changed."""
        twice = next(i for i, seen in enumerate(self.visits) if len(seen["answers"]) == seen["attests"] == 2)
        node, walk_id = self.visits[twice]["node"], self.visits[twice]["walk_id"]

        def without(kind):
            entries = [e for e in self.logs[node].entries if (e["walk_id"], e["type"]) != (walk_id, kind)]
            return {**self.logs, node: self.logs[node]._replace(entries=entries)}

        def again():
            grant = next(e for e in self.logs[node].entries if (e["walk_id"], e["type"]) == (walk_id, books.GRANT))
            return {**self.logs, node: self.logs[node]._replace(entries=[*self.logs[node].entries, grant])}

        def noted(change):
            visits = copy.deepcopy(self.visits[:twice + 1]) + self.visits[twice + 1:]
            change(visits[twice])
            return visits

        def other_answer(seen):
            link, entry, _ = seen["answers"][1]
            seen["answers"][1] = (link, entry, bytes(32))
        head = self.logs[node]
        forked = {**self.logs, node: head._replace(roots=[bytes(32)] * len(head.roots))}
        shorter = {**self.logs, node: head._replace(roots=head.roots[:2])}
        for words, logs, visits in (
                ("an answer without an entry", without(books.GRANT), self.visits),
                ("2 answers, 1 entries", without(books.REISSUE), self.visits),
                ("2 grants", again(), self.visits),
                ("another answer on retry", self.logs, noted(other_answer)),
                ("entries for 1 requests", self.logs, noted(lambda seen: seen.update(attests=1))),
                ("a walk that nobody made", self.logs, self.visits[:twice] + self.visits[twice + 1:]),
                ("is no head of the log", forked, self.visits), ("is no head of the log", shorter, self.visits)):
            with self.subTest(words):
                wrong = books.judge(logs, visits)
                self.assertTrue(any(words in text for text in wrong), wrong[:5])
        self.assertEqual(self.judge(), [])

    def step_2_the_judge_of_copies_objects(self):
        """Again one thing changed: in a mirror's copy, in what was signed, in a receipt."""
        seen = next(seen for seen in self.visits if seen["receipts"])
        author, index = seen["node"], copies.receipt_index(seen["receipts"][0])
        size = copies.head(copies.tree.receipt_note(seen["receipts"][0]))[0]

        def copy_with(change, holders):
            return {holder: {**held, author: held[author]._replace(entries=change(list(held[author].entries)))}
                    if holder in holders and holder != author else held for holder, held in self.held.items()}

        def altered(entries):
            return entries[:index] + [bytes(40)] + entries[index + 1:]
        others = [n for n in world.HSM if n != author]
        log = self.logs[author]
        lost = {**self.logs, author: books.Log(log.entries[:index], log.roots[:index + 1], log.raw[:index])}
        gap = {**self.logs, author: log._replace(entries=log.entries[:index] + log.entries[index + 1:])}
        twice = {**self.heads.seen, author: {**self.heads.seen[author], size: {log.roots[size], bytes(32)}}}
        bare = [{**seen, "receipts": [copies.without_cosignatures(seen["receipts"][0], 3)]}]
        for words, changed in (
                (f"entry {index} at {others[0]} is another one", {"held": copy_with(altered, others[:1])}),
                ("is held by 3 mirrors", {"held": copy_with(lambda entries: entries[:index], others[:3])}),
                (f"different checkpoints of size {size}", {"heads": twice}), ("is no head of the log", {"logs": lost}),
                ("is not in the log", {"logs": lost}), ("its author", {"logs": lost}), ("says it is", {"logs": gap}),
                ("3 of the 4 cosignatures", {"visits": bare})):
            with self.subTest(words):
                wrong = self.judge(**changed)
                self.assertTrue(any(words in text for text in wrong), wrong[:5])
        with self.subTest("a held entry that a quorum has is enough"):
            self.assertEqual(copies.judge_answers(self.logs, copy_with(lambda entries: entries[:index], others[:2]), [seen]), [])

    def step_3_one_unit_of_quota_a_grant(self):
        """Clients that lose answers and come back, doors that are killed: exactly as many grants as the policy allows."""
        before = {node: grants_of(self.logs[node]) for node in ("n1", "n2")}
        counts = self.kill_round("quota", 20, ["n1", "n2"], load.Exhausting)
        self.look()
        print(f"quota: {load.counts_text(counts)}", flush=True)
        self.assertEqual({node: grants_of(self.logs[node]) - before[node] for node in before}, {"n1": COUNT, "n2": COUNT})
        self.assertEqual(counts["refused"]["quota"], 2 * WORKERS)

    def step_4_a_node_that_forgets(self):
        """A store from before the load is put back: the mirrors give back what is missing, and the books agree with everybody again."""
        store = self.w.state("n3") / "store"
        self.w.localnet("stop", "n3")
        world.shutil.copytree(store, self.w.tmp / "before")
        self.w.localnet("start", "n3")
        size = self.w.status()["n3"]["tree_size"]
        with load.Load(self.w, 1, f"{SEED}/forget") as running:
            world.until(lambda: self.w.status()["n3"]["tree_size"] > size + 3, 20, "n3 grants")
        self.visits.extend(running.visits)
        self.look()
        self.w.localnet("kill", "n3")
        world.shutil.rmtree(store)
        world.shutil.copytree(self.w.tmp / "before", store)
        forgot = {**self.logs, "n3": books.Log(*(part[:size] for part in self.logs["n3"]))}
        self.w.localnet("start", "n3")
        self.assertEqual(self.w.enfilade("audit", "verify", seconds=300).code, 0)
        self.look()
        for words in ("an answer without an entry", "is no head of the log"):
            self.assertTrue(any(words in text for text in books.judge(forgot, self.visits)), words)


if __name__ == "__main__":
    unittest.main(verbosity=2)
