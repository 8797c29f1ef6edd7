# figures: what the programs in tests/bench/subjects share: options, interleaved rounds, output lines and CPU time.
"""tests/bench/run calls these programs and prints their figures; tests/bench/README.md has the format. This is a complete program:

    given = figures.parser(__doc__).parse_args()
    count = figures.sized(given, small=2, normal=50, long=500)
    rounds = figures.interleave(given.rounds, "a visit", lambda: visit_ms(count), lambda: floor_ms(count))
    figures.figure("visit.raw", "a warm visit", rounds, "ms", peer="raw cryptography + fdatasync")
"""
import argparse
import json
import os
import pathlib
import resource
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple, TypeVar

FORMS = ("small", "normal", "long")
Round = dict[str, float]
T = TypeVar("T")


# ---- options

def positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text!r} is no whole number of at least 1")
    return int(text)


def parser(description: str | None) -> argparse.ArgumentParser:
    """With --form and --rounds; a program may add options of its own."""
    made = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    made.add_argument("--form", choices=FORMS, default="normal",
                      help="small: seconds, shows that it runs; normal (default): about a minute a subject; long: full sizes and curves")
    made.add_argument("--rounds", type=positive, default=5, metavar="N", help="how often each figure is measured (default: 5)")
    return made


def sized(given: argparse.Namespace, small: T, normal: T, long: T) -> T:
    return {"small": small, "normal": normal, "long": long}[given.form]


# ---- rounds

def progress(words: str) -> None:
    print(words, file=sys.stderr, flush=True)


def in_turn(rounds: int, what: str, *sides: Callable[[], T]) -> list[list[T]]:
    """Calls every side once a round, forwards and backwards in turn, so that a machine which slows down is fair to all.
    -> for each round the results, in the order of sides"""
    results = []
    for number in range(rounds):
        progress(f"{what}: round {number + 1} of {rounds}")
        order = range(len(sides))
        got = {i: sides[i]() for i in (reversed(order) if number % 2 else order)}
        results.append([got[i] for i in order])
    return results


def interleave(rounds: int, what: str, value: Callable[[], float], peer: Callable[[], float] | None = None) -> list[Round]:
    """-> the rounds of one figure. Where one measurement gives several figures, use in_turn."""
    sides = [value] if peer is None else [value, peer]
    return [dict(zip(("value", "peer"), results)) for results in in_turn(rounds, what, *sides)]


# ---- output

def figure(name: str, what: str, rounds: Sequence[Mapping[str, float]], unit: str, *, peer: str | None = None) -> None:
    """rounds: [{"value": 1.9, "peer": 0.41}, …], both in unit, or without "peer" for an absolute figure. peer names the baseline."""
    line = {"figure": name, "what": what, "rounds": [dict(one) for one in rounds], "unit": unit}
    print(json.dumps(line | ({"peer": peer} if peer else {}), allow_nan=False), flush=True)


def absent(name: str, what: str) -> None:
    """In place of a figure whose feature the programs lack, because they are those of an earlier release."""
    print(json.dumps({"absent": name, "what": what}), flush=True)


def curve(name: str, series: str, x: str, y: str, points: Iterable[Sequence[float]]) -> None:
    """One line of the picture `name`. x, y: what the axes count; series with the same y share a panel."""
    line = {"curve": name, "series": series, "x": x, "y": y, "points": [list(point) for point in points]}
    print(json.dumps(line, allow_nan=False), flush=True)


# ---- processor time

def tree(*pids: int) -> list[int]:
    """These processes and their descendants, each once. One whose parent has ended is nobody's descendant: name it."""
    found = list(dict.fromkeys(pids))
    for pid in found:
        try:
            for task in os.listdir(f"/proc/{pid}/task"):
                try:
                    children = pathlib.Path(f"/proc/{pid}/task/{task}/children").read_text().split()
                except (FileNotFoundError, ProcessLookupError):
                    continue  # the thread has ended
                found += [child for child in map(int, children) if child not in found]
        except (FileNotFoundError, ProcessLookupError):
            pass
    return found


def own_seconds(pid: int) -> float:
    """Processor time of all threads that this process has or had, to the nanosecond. OSError: it is gone."""
    return time.clock_gettime(~pid << 3 | 2)  # the clock that clock_getcpuclockid(3) names


def reaped_seconds(pid: int) -> float:
    """Processor time of the children that this process has waited for. Ours is known to the microsecond; another's Linux tells only in
    ticks, up to 20 ms short however many they were. So measure much of a server that forks for each request, or be its parent."""
    if pid == os.getpid():
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


def processor_seconds(*pids: int) -> float:
    """What these processes and their descendants, living or reaped, have used so far. OSError: one of pids is gone."""
    total = 0.0
    for pid in tree(*pids):
        try:
            total += own_seconds(pid) + reaped_seconds(pid)
        except OSError:
            if pid in pids:
                raise
    return total


class Meter:
    """with Meter(*pids) as used: …   Afterwards used.wall_s, and used.processor_s of those processes and their descendants."""

    def __init__(self, *pids: int) -> None:
        self.pids, self.wall_s, self.processor_s = pids, 0.0, 0.0

    def __enter__(self) -> "Meter":
        self.processor_s, self.wall_s = -processor_seconds(*self.pids), -time.monotonic()
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self.wall_s += time.monotonic()
        if failure is None:
            self.processor_s += processor_seconds(*self.pids)


class Used(NamedTuple):
    wall_s: float
    processor_s: float  # with the children that it waited for
    out: bytes


def command(arguments: Sequence[object], **options: Any) -> Used:
    """Runs a program to its end; options are Popen's (env, stdin, stderr). CalledProcessError: it failed."""
    options.setdefault("stdin", subprocess.DEVNULL)
    words, began = [str(word) for word in arguments], time.monotonic()
    with subprocess.Popen(words, stdout=subprocess.PIPE, **options) as child:
        assert child.stdout is not None
        out = child.stdout.read()
        _, status, usage = os.wait4(child.pid, 0)
        wall_s = time.monotonic() - began
        child.returncode = os.waitstatus_to_exitcode(status)
    if child.returncode != 0:
        raise subprocess.CalledProcessError(child.returncode, words, out)
    return Used(wall_s, usage.ru_utime + usage.ru_stime, out)
