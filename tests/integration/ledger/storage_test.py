#!/usr/bin/python3
# storage_test: every write and sync of a real node's store fails in turn: no grant leaves, no invalid tree, clean after a restart.
"""Faults (failio.c): EIO, ENOSPC, short write, failed sync, kill. Negative controls, here and in
storage_mirror_test: runs in which no call failed; a disk that loses what it acknowledged."""
import time
import unittest

import wording
import world
import books
import failing
import load
from enfilade_ref import wire
from enfilade_ref.walk import walk_id
from failing import EVER, HOW, NO_ROOM
from story import story

FACTORS = ["device: enrolled"]
NODE = "n1"
SPARSER = 1 if world.IS_LONG else 3  # Step 1 always fails every call. The later steps repeat some of them with a restart.


@story
class StorageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w, cls.visits = world.World("storage", start=False, mirrors=False), []  # only its own calls count
        cls.addClassCleanup(cls.w.close)
        load.add_operation(cls.w, FACTORS)
        load.raise_limits(cls.w, begins_per_minute=1000000)
        cls.order, cls.failing = failing.Order(cls.w), failing.environment(cls.w, NODE)
        cls.w.localnet("start", "c1", "n2", "n3", "n4", "n5", "n6", "n7")
        cls.w.localnet("token-start", NODE)
        cls.start()
        cls.client = load.Worker(cls.w, 0, "storage", cls.w.tmp / "unused", lose=0, repeat=0)
        cls.attempt(cls.session())

    @classmethod
    def start(cls):
        cls.w.localnet("start", NODE, env=cls.failing)

    @classmethod
    def session(cls):
        """-> (session, what is noted of it)"""
        session = cls.client.new_session()
        seen = {"node": NODE, "walk_id": walk_id(session.sid), "attests": 0, "lost": 0, "answers": [], "receipts": []}
        cls.visits.append(seen)
        return session, seen

    @classmethod
    def attempt(cls, pair):
        """Knocks once. -> "answer", the code of a denial, or "closed" """
        session, seen = pair
        session.visits.clear()
        try:
            release = cls.client.ask(session, NODE, 1, 1, seen)
        except load.Denied as error:
            return error.code
        except (load.Again, wire.Closed, OSError):
            return "closed"
        cls.client.note(session, NODE, 1, 1, seen, release)
        return "answer"

    def calls_of_a_grant(self):
        """(writes, syncs) from the request to the answer and a little on (the checkpoint is written down after the answer)."""
        self.order.set()
        for _ in range(3):
            self.assertEqual(self.attempt(self.session()), "answer")
        world.until(self.settled, 5, "the checkpoint is written")
        writes, syncs, _ = self.order.counted
        return -(-writes // 3), -(-syncs // 3)

    def settled(self):
        """Nothing was written for longer than the node's tick, by which it writes down the last checkpoint."""
        before = self.order.counted
        for _ in range(2):
            time.sleep(0.25)
            self.w.listens(NODE)  # its answer shows that the node has had the CPU, and so has run its timers
        return self.order.counted == before

    def restart(self):
        self.order.set()
        self.w.localnet("kill", NODE)
        self.w.localnet("token-start", NODE)
        self.start()

    def heal(self):
        self.order.set()

    def check_log(self):
        done = self.w.enfilade("audit", "verify")
        self.assertEqual(done.code, 0, done.out + done.err)

    def story(self, how, skip, count, again):
        """One session while calls fail, healed by `again`. -> what the client was told while they failed, and how it ended"""
        world.until(self.settled, 5, "what was written before is over: it must not take the failure upon itself")
        pair, since = self.session(), len(self.w.log(NODE))
        self.order.set(HOW[how], skip, count)
        told = self.attempt(pair)
        if told != "answer":
            self.assertIn(told, ("storage", "closed"))
            self.assertGreater(self.order.counted[2], 0, f"{told} although nothing failed")
            self.assertEqual(pair[1]["answers"], [])
        self.order.note(how)
        again()
        told += self.come_back(pair if told != "answer" else self.session(), since)
        self.assertEqual(self.attempt(self.session()), "answer", "and others are")
        self.check_log()
        return told

    def come_back(self, pair, since):
        """A session that was refused, or another one, is answered, if need be after a restart that the node's log asks for."""
        if self.attempt(pair) == "answer":
            return ""
        if self.attempt(pair) == "answer":
            return ", 2nd"
        world.until(lambda: wording.CHECK_DISK in self.w.log(NODE)[since:], 5, "the log says what is to be done")
        self.restart()
        self.assertEqual(self.attempt(pair), "answer")
        return ", restart"

    def every_call(self, count, again, step=1):
        writes, syncs = self.calls_of_a_grant()
        told = {how: [] for how in HOW}
        for how in HOW:
            calls = syncs if how in ("failed sync", "meta page") else writes
            self.assertGreater(calls, 0)
            for skip in range(0, calls, step):
                with self.subTest(how=how, call=skip):
                    told[how].append(self.story(how, skip, count, again))
        print(f"{writes} writes and {syncs} syncs a grant: {told}", flush=True)
        for how in HOW:
            self.assertIn("storage", told[how][0], f"the first failing call of a grant must refuse it: {how}")
        return told

    def step_1_one_call_fails_and_the_node_goes_on(self):
        told = self.every_call(1, self.heal)
        self.assertEqual(told["meta page"][0], "storage, restart", "LMDB does not know what the disk holds")

    def step_2_one_call_fails_and_the_node_is_killed(self):
        self.every_call(1, self.restart, 2 * SPARSER)

    def step_3_all_calls_fail_from_one_on(self):
        self.every_call(EVER, self.restart, 3 * SPARSER)

    def step_4_a_node_cannot_start_on_a_failing_store(self):
        self.w.localnet("kill", NODE)
        for how in ("EIO", "failed sync"):
            self.order.set(HOW[how], 0, EVER)
            with self.subTest(how):
                pair = self.session()
                self.w.localnet("token-start", NODE)
                try:
                    self.start()
                except AssertionError as error:
                    self.assertIn("did not start", str(error))
                else:  # nothing had to be written at the start
                    self.assertNotEqual(self.attempt(pair), "answer")
                self.restart()
                self.assertEqual(self.attempt(pair), "answer")
                self.w.localnet("kill", NODE)
        self.restart()

    def step_4_a_full_disk_is_told(self):
        self.order.set(NO_ROOM)
        self.assertEqual(self.attempt(self.session()), "storage")
        done = self.w.enfilade("network", "status")
        self.assertEqual(done.code, 4, done.out)
        self.assertRegex(done.out, f"(?m)^n1 .*\n +{wording.REFUSES_ALL}: .*/store: only 0 MiB of disk are free, fewer than 64: free some space$")
        self.heal()
        self.assertEqual(self.attempt(self.session()), "answer")
        self.assertEqual(self.w.enfilade("network", "status").code, 0)

    def step_5_the_books_agree(self):
        self.check_log()
        self.assertEqual(books.judge(books.read(self.w), self.visits), [])
        print(f"calls that failed in each story: {self.order.failures}", flush=True)
        self.assertEqual(self.order.judge(), [])

    def step_6_a_disk_that_keeps_nothing_is_noticed(self):
        """The same judge when writes that were said to be done are not there after a kill."""
        world.until(self.settled, 5, "what was written before is over")
        with failing.forgetful(self.w, NODE) as forget:
            self.assertEqual(self.attempt(self.session()), "answer")
            self.w.localnet("kill", NODE)
            forget()
            self.restart()
        wrong = books.judge(books.read(self.w), self.visits)
        self.assertTrue(wrong)
        print(f"the books say: {wrong}", flush=True)
        self.assertEqual(books.judge(books.read(self.w), self.visits[:-1]), [], "of that grant alone")


if __name__ == "__main__":
    unittest.main(verbosity=2)
