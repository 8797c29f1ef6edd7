# costs: measures the bytes, CPU time and memory of any program, without a relay or a change to its configuration.
"""    cost, done = costs.run(w, "alice", "plan", "network.yaml")      # in a Founded network; cost.bytes, cost.cpu_s, done.out

    env = costs.counting(env, directory)                            # for programs that keep running, such as the signer
    before = costs.so_far(directory, pid)
    ...
    cost = costs.so_far(directory, pid).since(before)

The programs load shims/count_bytes.c. Use `traffic` to count round trips."""
import os
import pathlib
import struct
import tempfile
from typing import NamedTuple

import figures
import world


class Cost(NamedTuple):
    bytes: int  # of TCP data in both directions, with TLS
    writes: int  # the calls that sent some of them
    cpu_s: float
    peak_kib: int = 0  # resident memory; known only after the program has exited

    def since(self, before):
        return Cost(self.bytes - before.bytes, self.writes - before.writes, self.cpu_s - before.cpu_s)


def counting(env, directory):
    """Returns an environment in which each program writes its counts into the directory."""
    shim = world.SHIMS / "libcount_bytes.so"
    assert shim.exists(), f"{shim} is missing: build the target count_bytes"
    return env | {"LD_PRELOAD": f"{env.get('LD_PRELOAD', '')} {shim}".strip(), "ENFILADE_BYTES": str(directory)}


def read_counts(files, cpu_s):
    moved, writes, peaks = zip(*(struct.unpack("3Q", file.read_bytes()) for file in files))
    return Cost(sum(moved), sum(writes), cpu_s, max(peaks))


def so_far(directory, *pids):
    """What these running processes have used together. The CPU time includes their descendants."""
    return read_counts([directory / str(pid) for pid in pids], figures.processor_seconds(*pids))


def execute(arguments, env, **how):
    """Like world.execute, but returns (Cost, Result). No other thread may wait for a process meanwhile."""
    with tempfile.TemporaryDirectory() as directory:
        before_s = figures.reaped_seconds(os.getpid())
        done = world.execute(arguments, counting(env, directory), **how)
        return read_counts(pathlib.Path(directory).iterdir(), figures.reaped_seconds(os.getpid()) - before_s), done


def run(w, who, *arguments, code=0, stdin=b"", seconds=60):
    """Like Founded.on, but returns (Cost, Result)."""
    cost, done = execute([world.BIN / "enfilade", *arguments], w.env_of(who), seconds=seconds, stdin=stdin, cwd=w.home(who))
    assert code in (None, done.code), f"{who}: enfilade {' '.join(map(str, arguments))[:400]}: exit {done.code}: {done.out[-2000:]}{done.err[-2000:]}"
    return cost, done
