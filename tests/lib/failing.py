# failing: tells a running node's storage calls to fail (tests/lib/shims/failio.c), and counts that they did.
import contextlib
import mmap
import os
import shutil
import struct

import world as worlds

LIBRARY = os.environ.get("ENFILADE_FAILIO_LIBRARY")
HOW = {"EIO": 1, "ENOSPC": 2, "short write": 3, "failed sync": 4, "meta page": 5}
NO_ROOM = 6  # no call fails, but the disk says that it is full
HANG = 7  # no call returns until another order comes
LITTLE_ROOM = 8  # the disk says that it has 99 MiB left, which is enough for the node's own log only
SLOW = 9  # each sync takes half a second
EVER = 1 << 31


def environment(world, node):
    """What a node must be started with so that its calls can fail; others started with it are left alone."""
    assert LIBRARY, "ENFILADE_FAILIO_LIBRARY names the library that fails storage calls"
    return {"LD_PRELOAD": LIBRARY, "ENFILADE_FAILIO": str(world.tmp / "order"),
            "ENFILADE_FAILIO_STORE": str(world.state(node) / "store/data.mdb")}


@contextlib.contextmanager
def forgetful(world, node):
    """A disk that says that all went well and keeps nothing: gives what, called when the node has ended, takes back all that was written
    since. No program can notice; a test must."""
    store, copy = world.state(node) / "store", world.tmp / "before"
    pid = world.pid(node)
    world.freeze([pid])
    shutil.copytree(store, copy)
    world.thaw([pid])

    def forget():
        shutil.rmtree(store)
        shutil.copytree(copy, store)
    try:
        yield forget
    finally:
        shutil.rmtree(copy)


class Order:
    """The page that failio.c reads: how, skip, count, and what it counted. failures: {how: [calls that failed, for each story]}."""

    def __init__(self, world, name="order"):
        path = world.tmp / name
        path.write_bytes(bytes(4096))
        with open(path, "r+b") as file:
            self.page = mmap.mmap(file.fileno(), 4096)
        self.failures = {how: [] for how in HOW}

    def set(self, how=0, skip=0, count=0):
        self.page[0:4] = struct.pack("<I", 0)
        self.page[4:24] = struct.pack("<5I", skip, count, 0, 0, 0)
        self.page[0:4] = struct.pack("<I", how)

    @property
    def counted(self):
        """writes, syncs, failed"""
        return struct.unpack("<3I", self.page[12:24])

    def note(self, how):
        """Writes down how many calls have failed in this story: the node may make the one that is to fail a little after its answer."""
        try:
            worlds.within(lambda: self.counted[2] > 0, 1, "a call failed")
        except worlds.Late:
            pass
        self.failures[how].append(self.counted[2])

    def judge(self):
        """A story in which nothing failed shows nothing. -> the kinds of failures that most stories were without"""
        return [f"{how}: nothing failed in {counts.count(0)} of {len(counts)} stories" for how, counts in self.failures.items()
                if counts.count(0) * 2 >= len(counts)]
