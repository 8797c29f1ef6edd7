# machine: describes the machine, tracks the processes of a measurement, and measures how much CPU time other processes used.
import contextlib
import ctypes
import os
import pathlib
import re
import resource
import signal
import subprocess
import sys
import time
from typing import NamedTuple

import figures

TOP = pathlib.Path(__file__).resolve().parents[2]
PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
ENDING = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
STEAL_MAX, OTHERS_MAX = 0.05, 0.10  # above these shares it was too noisy


def described() -> str:
    """For the line below a table: date, commit, processors, memory."""
    model = re.search(r"(?m)^model name\s*: (.*)$", pathlib.Path("/proc/cpuinfo").read_text())
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    commit = subprocess.run(["git", "-c", f"safe.directory={TOP}", "-C", TOP, "rev-parse", "--short", "HEAD"], capture_output=True,
                            text=True, check=False).stdout.strip()
    return (f"{time.strftime('%Y-%m-%d', time.gmtime())}, commit {commit or 'unknown'}, "
            f"{os.cpu_count()} CPUs ({model[1] if model else os.uname().machine}), {memory_gib:.0f} GiB")


def prctl(option: int, value: int) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(option, ctypes.c_ulong(value), 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "prctl")


def exit_when_asked() -> None:
    """A signal unwinds the program once; further ones do not cut its cleaning up short."""
    def on_signal(which: int, _: object) -> None:
        for number in ENDING:
            signal.signal(number, lambda *_: None)
        sys.exit(128 + which)
    for number in ENDING:
        if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
            signal.signal(number, on_signal)


def adopt_orphans() -> None:
    """Nodes outlive the script that starts them. As our children their time counts as ours, and none is left behind."""
    prctl(PR_SET_CHILD_SUBREAPER, 1)


def end_descendants() -> None:
    while left := figures.tree(os.getpid())[1:]:
        for pid in left:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        os.wait()


class Reading(NamedTuple):
    """Seconds of all processors together. Interrupts count for nobody: most are those of our own connections and disks."""
    total: float
    busy: float
    stolen: float
    ours: float  # of this process and all that it has reaped


def reading() -> Reading:
    ticks = [int(n) / os.sysconf("SC_CLK_TCK") for n in pathlib.Path("/proc/stat").read_text().split()[1:9]]
    usages = [resource.getrusage(who) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)]
    return Reading(sum(ticks), sum(ticks[:3]), ticks[7], sum(usage.ru_utime + usage.ru_stime for usage in usages))


def disturbance(before: Reading, after: Reading) -> dict[str, float]:
    """-> the shares of the machine that its host withheld ("steal"), and that other processes used ("others")"""
    total, busy, stolen, ours = (b - a for a, b in zip(before, after))
    total = max(total, 1.0)  # a few ticks prove nothing
    return {"steal": round(stolen / total, 3), "others": round(max(0.0, busy - ours) / total, 3)}


def noise(shares: dict[str, float]) -> list[str]:
    """-> in words, what of a disturbance was too much"""
    return [f"{words} {shares[key]:.0%} of the CPU time" for key, most, words in
            (("steal", STEAL_MAX, "the host withheld"), ("others", OTHERS_MAX, "other processes took")) if shares[key] > most]
