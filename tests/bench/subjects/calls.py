# calls: times a call in turn with that of its peer, for the subjects interfaces and features.
import os
import subprocess
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

import figures
import world

ROUND_S, CALLS_MAX = 0.25, 200  # each side repeats its call for about this long in a round
Call = Callable[[], object]


class Row(NamedTuple):
    name: str
    what: str
    ours: Call
    peer: str
    theirs: Call | None
    only_pids: Sequence[int] = ()  # If given, the CPU time is that of this one process for each side.


def command(env: dict[str, str], *words: object) -> Call:
    def call() -> None:
        done = subprocess.run([str(word) for word in words], env=env, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE, text=True, check=False)
        assert done.returncode == 0, f"{words[:3]}: {done.stderr}"
    return call


def has_option(name: str, option: str) -> bool:
    return option in world.execute([world.BIN / "enfilade", *name.split(), "--help"]).out


def repeated(call: Call, pids: Sequence[int]) -> Callable[[], dict[str, float]]:
    """Makes a first call, which connects and fills the caches. Returns a function that measures one round, in ms for each call."""
    call()

    def one_round() -> dict[str, float]:
        count, end = 0, time.monotonic() + ROUND_S
        with figures.Meter(*pids) as used:
            while count == 0 or (count < CALLS_MAX and time.monotonic() < end):
                call()
                count += 1
        return {"wall": 1000 * used.wall_s / count, "processor": 1000 * used.processor_s / count}
    return one_round


def measure(row: Row, rounds: int, servers: Sequence[int]) -> None:
    pids = [[pid] for pid in row.only_pids] or 2 * [[os.getpid(), *servers]]
    sides = [repeated(call, counted) for call, counted in zip((row.ours, row.theirs), pids) if call]
    results = figures.in_turn(rounds, row.name, *sides)

    for part, what in (("wall", "time"), ("processor", "its own CPU time" if row.only_pids else "CPU time")):
        times = [dict(zip(("value", "peer"), (side[part] for side in one))) for one in results]
        figures.figure(f"{row.name}.{part}", f"{row.what}: {what}", times, "ms", peer=row.peer if row.theirs else None)
