# machine: what the machine is, and how much of it others took during a measurement.
import os
import pathlib
import re
import resource
import subprocess
import time
from typing import NamedTuple

TOP = pathlib.Path(__file__).resolve().parents[2]


def described() -> str:
    """For the line below a table: date, commit, processors, memory."""
    model = re.search(r"(?m)^model name\s*: (.*)$", pathlib.Path("/proc/cpuinfo").read_text())
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    commit = subprocess.run(["git", "-c", f"safe.directory={TOP}", "-C", TOP, "rev-parse", "--short", "HEAD"], capture_output=True,
                            text=True, check=False).stdout.strip()
    return (f"{time.strftime('%Y-%m-%d', time.gmtime())}, commit {commit or 'unknown'}, "
            f"{os.cpu_count()} processors ({model[1] if model else os.uname().machine}), {memory_gib:.0f} GiB")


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
