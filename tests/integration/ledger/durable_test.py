#!/usr/bin/python3
# durable_test: what a node answers is on the disk before the answer leaves, as seen by strace on the running node.
"""Pages, fdatasync and meta page must have returned before a release or denial is sent.
Negative controls: a reordered, failed, late or missing sync; a node with nosync.c preloaded."""
import os
import pathlib
import re
import signal
import subprocess
import unittest

import world
from story import story

NOSYNC = os.environ.get("ENFILADE_NOSYNC")
CALLS = "fdatasync,fsync,msync,sync_file_range,pwrite64,pwritev,pwritev2,write,writev,sendmsg,sendto,read,readv,recvmsg,recvfrom"
WRITES = {"write", "writev", "pwrite64", "pwritev", "pwritev2", "sendmsg", "sendto"}
READS = {"read", "readv", "recvmsg", "recvfrom"}
SYNCS = {"fdatasync", "fsync", "msync"}
CLOSE_NOTIFY = 24  # bytes of a TLS 1.3 alert record
LINE = re.compile(r"(?P<pid>\d+) +[\d:.]+ (?P<rest>.*)")
CALL = re.compile(r"(?P<call>\w+)\((?P<fd>\d+)<(?P<target>.*?)>(?=[,) ])")


class Event:
    """One system call: when it began and ended (line numbers), on what, with which result."""

    def __init__(self, call, fd, target, begin):
        self.call, self.fd, self.target, self.begin, self.end, self.result = call, fd, target, begin, None, None


def read_trace(lines):
    """strace -f -yy lines, calls of several threads interleaved -> events, in order of their beginning"""
    events, pending = [], {}
    for number, line in enumerate(lines):
        found = LINE.match(line)
        if not found:
            continue
        pid, rest = found["pid"], found["rest"]
        if rest.startswith("<... "):
            event = pending.pop(pid, None)
        else:
            call = CALL.match(rest)
            event = Event(call["call"], int(call["fd"]), call["target"], number) if call else None
            if event:
                events.append(event)
        if event is None:
            continue
        result = re.search(r"\) += (-?\d+)", rest)
        if result:
            event.end, event.result = number, int(result[1])
        else:
            pending[pid] = event
    return events


class Transaction:
    """One of LMDB's: pages, a sync, and the meta page through a descriptor that syncs by itself (None: not written yet)."""

    def __init__(self):
        self.begin, self.pages, self.syncs, self.meta = None, [], [], None


def transactions(events, syncing):
    """LMDB has one writer at a time, so its calls stand one transaction after the other, each ended by its meta page."""
    found, current = [], Transaction()
    for e in events:
        if not e.target.endswith("/data.mdb") or e.call not in (*WRITES, *SYNCS):
            continue
        if current.begin is None:
            current.begin = e.begin
            found.append(current)
        if e.call in SYNCS:
            current.syncs.append(e)
        elif e.fd in syncing:
            current.meta, current = e, Transaction()
        else:
            current.pages.append(e)
    return found


def why_not_synced(transaction, limit):
    """None, or which page of a transaction no sync has brought to the disk before the moment (line number) limit."""
    done = [sync for sync in transaction.syncs if sync.result == 0 and sync.end < limit]
    if not transaction.pages:
        return f"line {transaction.begin + 1}: a transaction without pages"
    for page in transaction.pages:
        if page.end is None or not any(page.end < sync.begin for sync in done):
            return f"line {page.begin + 1}: a write that no sync covers before the answer leaves"
        if any(sync.end < page.begin for sync in done):
            return f"line {page.begin + 1}: pages after a sync, and no meta page between them"
    return None


def source_beside(address):
    """The workload's own address, which tells its connections from those on which other nodes copy documents."""
    return f"{address.rpartition('.')[0]}.200"


def last_answer(events, address):
    """-> (the last answer that left through the workload's connection to this address, the request before it), either may be None"""
    client = [e for e in events if e.target.startswith(f"TCP:[{address}:{world.PORT}->{source_beside(address)}:") and e.end is not None]
    answer = next((e for e in reversed(client) if e.call in WRITES and e.result > CLOSE_NOTIFY), None)
    asked = [e for e in client if answer and e.call in READS and e.result > 0 and e.end < answer.begin and e.target == answer.target]
    return answer, asked[-1] if asked else None


def why_not_durable(events, address, syncing):
    """None, or what is wrong with the last answer that left through a connection to this address.

    syncing: descriptors that sync by themselves (O_DSYNC). Between the last request that was read and the answer there may be
    several transactions, the grant's and then the checkpoint's own: the first must be on the disk, and none may have written its
    meta page before its pages were synced. One that is not that far when the answer leaves is not the answer's."""
    events = sorted(events, key=lambda e: e.begin)
    answer, asked = last_answer(events, address)
    if answer is None or asked is None:
        return "no answer was traced" if answer is None else "no request was traced"
    since = [t for t in transactions(events, syncing) if asked.end < t.begin < answer.begin]
    if not since:
        return "nothing was written between request and answer"
    for one in since:
        if one is since[0] or one.meta is not None and one.meta.begin < answer.begin:
            wrong = why_not_synced(one, min(answer.begin, one.meta.begin) if one.meta else answer.begin)
            if wrong:
                return wrong
    meta = since[0].meta
    if meta is None or meta.end is None or meta.end >= answer.begin:
        return "the meta page was not written, by itself synced, after the pages and before the answer"
    return None


def syncing_descriptors(pid):
    """Descriptors of data.mdb that were opened with O_DSYNC."""
    found = set()
    for info in pathlib.Path(f"/proc/{pid}/fdinfo").iterdir():
        try:
            flags = int(re.search(r"flags:\s*(\d+)", info.read_text())[1], 8)
            target = os.readlink(f"/proc/{pid}/fd/{info.name}")
        except FileNotFoundError:  # a connection that the node closed meanwhile; the store's stay open
            continue
        if flags & os.O_DSYNC and target.endswith("/data.mdb"):
            found.add(int(info.name))
    return found


@story
class DurableTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = world.World("durable", mirrors=False)  # what the node does for its own answers, and nothing for others
        cls.addClassCleanup(cls.w.close)
        for config in map(cls.w.config, ("client", "stranger")):
            config.write_text(re.sub(r"(?m)^source:.*\n", "", config.read_text()) + f'source: "{source_beside(cls.w.address("n1"))}"\n')
        cls.w.walk()  # documents and the first checkpoint are written: what follows is the walk's own

    def trace(self, node, act):
        """Straces a node while act() runs; the node must be quiet before. -> (lines, its syncing descriptors)"""
        pid, out = self.w.pid(node), self.w.tmp / "trace"
        syncing = syncing_descriptors(pid)
        tracer = subprocess.Popen(["strace", "-f", "-yy", "-tt", "-s", "0", "-p", str(pid), "-o", str(out), "-e", f"trace={CALLS}"],
                                  stderr=subprocess.PIPE, text=True)
        try:
            self.assertRegex(world.read_line(tracer, 30, errors=True), "attached")
            act()
        finally:
            tracer.send_signal(signal.SIGINT)
            tracer.communicate(timeout=world.LONG_S)
        return out.read_text().splitlines(), syncing

    def walk(self, first="n1"):
        """With no alternates: strace makes a node slow."""
        chain = self.w.chain_of(first, "n3", "n4", "n6")
        self.assertEqual(self.w.walk(command=self.w.show_db(), options=["--chain", chain])[0].code, 0)

    def refused(self):
        self.assertEqual(self.w.walk(config="stranger")[0].code, 3)

    def judge(self, lines, node, syncing):
        return why_not_durable(read_trace(lines), self.w.address(node), syncing)

    def step_1_every_stage_syncs_before_it_answers(self):
        for node in ("n1", "n3", "n6"):
            with self.subTest(node):
                lines, syncing = self.trace(node, self.walk)
                self.assertTrue(syncing)
                self.assertIsNone(self.judge(lines, node, syncing))

    def step_2_a_denial_is_on_the_disk_before_it_is_told(self):
        lines, syncing = self.trace("n1", self.refused)
        self.assertIsNone(self.judge(lines, "n1", syncing))

    def step_3_the_judge_notices(self):  # the same trace with one thing changed
        self.w.localnet("stop", "n1")
        lines, syncing = self.trace("n2", lambda: self.walk("n2"))
        self.w.localnet("start", "n1")
        address = self.w.address("n2")
        self.assertIsNone(self.judge(lines, "n2", syncing))

        def changed(change):
            """change(answer, sync, meta, events): of the first transaction between request and answer"""
            events = read_trace(lines)
            answer, asked = last_answer(events, address)
            first = next(t for t in transactions(events, syncing) if t.begin > asked.end)
            change(answer, first.syncs[0], first.meta, events)
            return why_not_durable(events, address, syncing)

        def move(event, at):
            event.begin = event.end = at

        self.assertIsNone(changed(lambda answer, sync, meta, events: None))
        for what, change in (
                ("the answer leaves before the sync", lambda answer, sync, meta, events: move(answer, sync.begin - 0.5)),
                ("the answer leaves before the meta page", lambda answer, sync, meta, events: move(answer, meta.begin - 0.5)),
                ("no sync", lambda answer, sync, meta, events: events.remove(sync)),
                ("a sync that fails", lambda answer, sync, meta, events: setattr(sync, "result", -1)),
                ("a sync that returns after the answer left", lambda answer, sync, meta, events: setattr(sync, "end", answer.end + 0.5)),
                ("a sync that returns after the meta page", lambda answer, sync, meta, events: setattr(sync, "end", meta.end + 0.5)),
                ("no meta page", lambda answer, sync, meta, events: events.remove(meta)),
                ("the meta page before the sync", lambda answer, sync, meta, events: move(meta, sync.begin - 0.5))):
            self.assertIsNotNone(changed(change), what)
        self.assertIsNotNone(self.judge(lines, "n2", set()), "the meta page's descriptor does not sync by itself")

    def step_3b_the_trace_is_read(self):  # a call that strace tells in two lines, another thread's between them, is one
        one, two = (read_trace(text.splitlines()) for text in (
            "7 1:0 fdatasync(5</s/data.mdb>) = 0\n",
            "7 1:0 fdatasync(5</s/data.mdb> <unfinished ...>\n8 1:0 write(6<TCP:[a]>, ..., 9) = 9\n7 1:0 <... fdatasync resumed>) = 0\n"))
        self.assertEqual([(e.call, e.fd, e.target, e.begin, e.end, e.result) for e in one],
                         [("fdatasync", 5, "/s/data.mdb", 0, 0, 0)])
        self.assertEqual([(e.call, e.begin, e.end, e.result) for e in two], [("fdatasync", 0, 2, 0), ("write", 1, 1, 9)])

    def step_4_a_node_that_does_not_sync_is_noticed(self):
        self.assertTrue(NOSYNC, "ENFILADE_NOSYNC names the library that turns syncs off")
        self.w.localnet("stop", "n1")
        self.w.localnet("start", "n1", env={"LD_PRELOAD": NOSYNC})
        lines, syncing = self.trace("n1", self.walk)
        self.assertEqual(syncing, set())
        events, address = read_trace(lines), self.w.address("n1")
        _, asked = last_answer(events, address)
        own = [e for e in events if e.begin >= asked.begin]  # without syncs nothing parts them from the start's checkpoint
        self.assertRegex(why_not_durable(own, address, syncing), "a write that no sync covers")
        self.w.localnet("stop", "n1")
        self.w.localnet("start", "n1")


if __name__ == "__main__":
    unittest.main(verbosity=2)
