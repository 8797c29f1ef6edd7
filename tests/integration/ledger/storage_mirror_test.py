#!/usr/bin/python3
# storage_mirror_test: every write and sync of a mirror's store fails in turn: it cosigns nothing that its disk does not hold.
"""n6 and n7 are away, so each receipt of n2's needs the cosignature of n1, whose store fails: an answer says that n1 holds the entry."""
import unittest

import wording
import world
import books
import copies
import failing
import load
from enfilade_ref import cosign, tree, wire
from enfilade_ref.th import sha256
from enfilade_ref.walk import walk_id
from failing import EVER, HOW
from story import story

MIRROR, AUTHOR, AWAY = "n1", "n2", ("n6", "n7")
HERE = [node for node in world.HSM if node not in AWAY]
NOT_NOW = ("quorum", "closed", "busy")


@story
class StorageMirrorTest(unittest.TestCase):
    since = 0  # where n1's log goes on after its last start

    @classmethod
    def setUpClass(cls):
        cls.w, cls.visits, cls.told = world.World("storage-mirror", start=False), [], []
        cls.addClassCleanup(cls.w.close)
        load.add_operation(cls.w, ["device: enrolled"])
        load.raise_limits(cls.w, begins_per_minute=1000000)
        cls.order, cls.failing = failing.Order(cls.w), failing.environment(cls.w, MIRROR)
        cls.w.localnet("token-start", MIRROR)
        cls.start("c1", *HERE)
        cls.roster = cls.w.document("roster")
        cls.key = next(n["mirror"] for n in cls.roster["nodes"] if n["name"] == MIRROR)
        cls.client = load.Worker(cls.w, 0, "storage", cls.w.tmp / "unused", lose=0, repeat=0)
        cls.slot = next(m["slot"] for m in cls.client.new_session().chain["stages"][0]["members"] if m["node"] == AUTHOR)
        copies.settle(cls.w, HERE)

    @classmethod
    def start(cls, *nodes):
        """The library fails the calls of n1 alone: it looks at the file."""
        cls.w.localnet("start", *nodes, env=cls.failing)

    def session(self):
        session = self.client.new_session()
        seen = {"node": AUTHOR, "walk_id": walk_id(session.sid), "attests": 0, "lost": 0, "answers": [], "receipts": []}
        self.visits.append(seen)
        return session, seen

    def attempt(self, pair):
        """Knocks once at n2. -> "answer", the code of a denial, or "closed" """
        session, seen = pair
        session.visits.clear()
        try:
            release = self.client.ask(session, AUTHOR, 1, self.slot, seen)
        except load.Denied as error:
            return error.code
        except (load.Again, wire.Closed, OSError):
            return "closed"
        self.client.note(session, AUTHOR, 1, self.slot, seen, release)
        self.held_where_cosigned(release["link"])
        return "answer"

    def held_where_cosigned(self, link):
        """The receipt has n1's cosignature, so n1 holds the entry, now: its own store says so. When the call that failed was a later one,
        the store may know no more what its disk holds, and say nothing: then a start alone must show it (story)."""
        text = tree.receipt_note(link["receipt"])
        signed = cosign.signers(text, cosign.mirrors_of(self.roster, AUTHOR))
        self.assertIn(self.key, signed)
        try:
            held = self.copy()
        except AssertionError as error:
            if "'code': 43" not in str(error) or self.order.counted[2] == 0:  # STORAGE
                raise
            self.silent = True
            return
        self.assertGreaterEqual(len(held), copies.head(text)[0])
        self.assertEqual(held[copies.receipt_index(link["receipt"])], link["entry"])

    def copy(self):
        return copies.read_log(self.w, MIRROR, AUTHOR).entries

    def restart(self):
        self.order.set()
        self.w.localnet("kill", MIRROR)
        type(self).since = len(self.w.log(MIRROR))
        self.w.localnet("token-start", MIRROR)
        self.start(MIRROR)

    def heal(self):
        self.order.set()

    def survives_alone(self, meanwhile=lambda: None):
        """n1 is killed with its failing disk; nobody is there to help when it starts again. It still holds what it cosigned."""
        self.w.localnet("kill", MIRROR)
        meanwhile()
        self.order.set()
        others = [self.w.pid(node) for node in HERE if node != MIRROR]
        self.w.freeze(others)
        try:
            self.w.starts_waiting(MIRROR, env=self.failing)
            held = self.copy()
        finally:
            self.w.thaw(others)
        for seen in self.visits:
            for (_, entry, _), receipt in zip(seen["answers"], seen["receipts"]):
                index = copies.receipt_index(receipt)
                self.assertTrue(index < len(held) and sha256(held[index]) == entry, f"entry {index} was cosigned and is not here")

    def story(self, how, skip, count, again):
        """One grant while n1's calls fail, healed by `again`. -> what the client was told while they failed"""
        pair, self.silent = self.session(), False
        self.order.set(HOW[how], skip, count)
        told = self.attempt(pair)
        self.assertIn(told, ("answer", *NOT_NOW))
        if count == EVER and skip == 0:
            self.assertGreater(self.order.counted[2], 0)
            self.assertEqual(told, "quorum", f"{how}: confirmed although nothing could be stored")
        self.order.note(how)
        if self.silent:
            self.survives_alone()
        again()
        self.comes_back()
        if told != "answer":  # the grant stands
            world.until(lambda: self.attempt(pair) == "answer", 10, "n1 cosigns again")
        self.told.append((how, told))
        return told

    def comes_back(self):
        """n1 catches up by itself; or its store does not know what its disk holds, and n1's log asks for a restart. It may find that
        out only with its next transaction, when it seems to be well already: so this is asked before each story, too."""
        def said():
            return wording.CHECK_DISK in self.w.log(MIRROR)[self.since:]
        world.until(lambda: said() or not copies.settled(self.w, HERE), 20, "n1 holds everything again, or says why not")
        if said():
            self.restart()
            copies.settle(self.w, HERE)

    def calls(self):
        """(writes, syncs) of n1's store while n2 grants once."""
        def attempt():
            self.comes_back()
            self.order.set()
            return self.attempt(self.session())
        self.assertEqual(world.patiently(attempt, lambda told: told == "quorum"), "answer")
        return self.order.counted[:2]

    def every_call(self, count, again, parts):
        writes, syncs = min(self.calls() for _ in range(4))  # others' entries may come between
        told = {how: [] for how in HOW}
        for how in HOW:
            calls = syncs if how in ("failed sync", "meta page") else writes
            for skip in range(0, calls, -(-calls // parts)):
                with self.subTest(how=how, call=skip):
                    told[how].append(self.story(how, skip, count, again))
        print(f"{writes} writes and {syncs} syncs of the mirror while a grant is confirmed: {told}", flush=True)

    def step_1_one_call_fails(self):
        self.every_call(1, self.heal, 4)

    def step_2_all_calls_fail_from_one_on(self):
        self.every_call(EVER, self.restart, 2)

    def step_3_killed_and_alone(self):
        for how in ("EIO", "failed sync", "meta page"):
            self.comes_back()
            self.order.set(HOW[how], 1, EVER)
            self.attempt(self.session())
            self.survives_alone()
            self.restart()

    def step_4_copies_and_books_agree(self):
        self.comes_back()
        self.w.localnet("start", *AWAY)
        copies.settle(self.w)
        held, heads = copies.read(self.w), copies.Heads(self.roster)
        heads.add_stores(self.w)
        heads.add_copies(held)
        heads.add_visits(self.visits)
        logs = books.read(self.w, {author: max(sizes) for author, sizes in heads.seen.items()})
        self.assertEqual(books.judge(logs, self.visits) + copies.judge_copies(logs, held) + copies.judge_heads(heads.seen, logs)
                         + copies.judge_answers(logs, held, self.visits) + copies.judge_confirmed(self.roster, self.visits), [])
        self.assertEqual(self.w.enfilade("audit", "verify").code, 0)
        print(f"calls that failed in each story: {self.order.failures}", flush=True)
        self.assertEqual(self.order.judge(), [])
        refused = sum(told != "answer" for _, told in self.told)
        self.assertGreaterEqual(refused, len(HOW))
        print(f"{len(self.told)} grants while a mirror's storage failed: {refused} not confirmed until it was well, none confirmed in vain",
              flush=True)

    def step_5_a_disk_that_keeps_nothing_is_noticed(self):
        """The same judge when writes that were said to be done are not there after a kill."""
        self.w.localnet("kill", *AWAY)
        copies.settle(self.w, HERE)
        with failing.forgetful(self.w, MIRROR) as forget:
            self.assertEqual(world.patiently(lambda: self.attempt(self.session()), lambda told: told == "quorum"), "answer")
            self.assertRaisesRegex(AssertionError, "was cosigned and is not here", self.survives_alone, forget)
        self.restart()
        copies.settle(self.w, HERE)


if __name__ == "__main__":
    unittest.main(verbosity=2)
