# lockstep: counts how many round trips or PKCS#11 calls of a walk lie one after the other, without measuring any time.
"""The programs' monotonic clocks are stopped, so no hedge, timeout or periodic task starts. Whatever is counted is held until every thread of
every process sleeps. Then all of it is released at once, which is one step. The steps until the walk ends are the length of its longest
chain of causes, however slow the machine is and whatever else happens beside that chain.

It relies on the process namespace of netns.enter(), in which /proc shows the lab's processes and no others."""
import contextlib
import fcntl
import os
import pathlib
import time

import lab as labs
import links
import world

STEPS_MAX = 5000
PAUSE_S = 0.002


def read(path):
    descriptor = os.open(path, os.O_RDONLY)
    try:
        return os.read(descriptor, 4096)
    finally:
        os.close(descriptor)


def sleeping_threads():
    """Returns how often each thread of the other processes has been switched out, or None if one of them is not asleep."""
    found = {}
    try:
        for pid in os.listdir("/proc"):
            for thread in os.listdir(f"/proc/{pid}/task") if pid.isdigit() and int(pid) != os.getpid() else ():
                status = read(f"/proc/{pid}/task/{thread}/status")
                if status.partition(b"\nState:\t")[2][:1] not in (b"S", b"Z"):
                    return None
                found[thread] = status.partition(b"\nvoluntary_ctxt_switches:")[2]
    except (FileNotFoundError, ProcessLookupError):  # it has just exited
        return None
    return found


def wait_until_idle():
    """If no thread has run between two looks at it, there was a moment at which all of them slept."""
    deadline, before = time.monotonic() + world.LONG_S, None
    while (now := sleeping_threads()) is None or now != before:
        if time.monotonic() > deadline:
            raise labs.Failed("the processes of the lab do not become idle")
        if now is None:
            time.sleep(PAUSE_S)
        before = now


class CallGate:
    """Holds the PKCS#11 calls of all tokens, with the file `gate` of shims/pkcs11_meter.c."""

    def __init__(self, lab):
        self.lab, self.file, self.path = lab, None, lab.w.dir / "gate"
        self.lock_new_file()
        for token in lab.tokens.values():
            (token.dir / "gate").symlink_to(self.path)
        self.seen = lab.calls()

    def lock_new_file(self):
        """Calls that wait for the old file continue, and the next call of each waits for the new one."""
        new = pathlib.Path(f"{self.path}.new")
        old, self.file = self.file, open(new, "wb")
        fcntl.flock(self.file, fcntl.LOCK_EX)
        new.rename(self.path)
        if old:
            old.close()

    def release(self):
        """Returns the calls that were held, as (node, name)."""
        held = self.lab.calls_since(self.seen)
        self.seen = {node: calls + held[node] for node, calls in self.seen.items()}
        self.lock_new_file()
        return [(node, name) for node, names in held.items() for name in names]

    def close(self):
        for token in self.lab.tokens.values():
            (token.dir / "gate").unlink()
        self.file.close()


class Lockstep:
    """`with Lockstep(lab) as steps:` keeps the clocks stopped for any number of walks."""

    def __init__(self, lab):
        self.lab = lab

    def __enter__(self):
        self.lab.slow_down(labs.metered_token.INSTANT)
        self.lab.stop_clocks(time.monotonic_ns())
        self.lab.links.set_distance(None)
        return self

    def __exit__(self, *_):
        self.lab.links.set_distance(links.everywhere(0))
        self.lab.stop_clocks(labs.CLOCKS_RUN)

    def settle(self):
        """Lets everything happen that needs no timer and no held call."""
        for _ in range(STEPS_MAX):
            wait_until_idle()
            if not self.lab.links.release():
                return
        raise labs.Failed("the network does not become silent")

    def steps(self, walk, wait, release):
        """`walk` has `begin` and `has_ended`. Returns what was released in each step."""
        walk.begin()
        steps = []
        while len(steps) < STEPS_MAX:
            wait()
            if walk.has_ended():
                return steps
            steps.append(release())
            if not steps[-1]:
                raise labs.Failed("the walk waits for a timer", "\n".join(map(str, steps[-3:])))
        raise labs.Failed("the walk does not end")

    def one_way_trips(self, walk):
        """Returns the packets of each step. Two steps are a round trip."""
        self.settle()
        return self.steps(walk, wait_until_idle, self.lab.links.release)

    def calls(self, walk):
        """Returns the calls of each step."""
        self.settle()
        with contextlib.closing(CallGate(self.lab)) as gate:
            return self.steps(walk, self.settle, gate.release)
