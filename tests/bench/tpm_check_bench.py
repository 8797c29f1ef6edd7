#!/usr/bin/python3
"""tpm_check_bench: what tokend's TPM check costs while it is enforced.

`lists` grows a network, and measures the list's program at each size. It fails unless a new workload opens at its first try after `add`.
`visits` compares the CPU time of a node and its tokend with that of the last release. It fails if a visit needs more messages or HSM calls."""
import argparse
import contextlib
import os
import pathlib
import re
import signal
import statistics
import struct
import subprocess
import time

import yaml

import adding
import figures
import metered_token
import releases
import world
from founded import DOMAIN
from many_applications import WORKLOADS, Applications
from three_people import NODES
from warm_walks import WarmWalks

MAGIC = b"enfilade: tpm-list/v1\n"
HSM_NODES = [node for node in NODES if node.startswith("n")]
SLICE = 20  # visits; the machine's speed drifts within seconds
PATIENCE_S = 300


class Tokend:
    """The list of the tokend with this configuration."""

    def __init__(self, config: pathlib.Path) -> None:
        self.documents = config.parent / "documents"
        self.directory = (config.parent / yaml.safe_load(config.read_text())["identity"]).parent / "tpm-check"

    def sections(self) -> tuple[bytes, bytes]:
        """Returns the list and its documents."""
        rest = (self.directory / "list").read_bytes().removeprefix(MAGIC)
        length, = struct.unpack_from(">Q", rest)
        return rest[8:8 + length], rest[8 + length + 32 + 8:-32]

    def key_count(self) -> int:
        listed, _ = self.sections()
        root_len, = struct.unpack_from(">I", listed, 16)
        return int(struct.unpack_from(">I", listed, 20 + root_len)[0])


# ---- lists

def open_at_first_try(w: Applications, name: str) -> None:
    w.enroll(name)
    for who in ("bob", "carol"):
        done = adding.run(w, who, f"add --workloads {name} --for shop/", name)
    assert " is applied." in done.out, done.out

    w.finish(name)
    assert w.on(name, "secret", "get", "shop/db").out == "open sesame"
    w.settle()


def run_program(w: Applications, tokend: Tokend, directory: pathlib.Path) -> tuple[float, int]:
    """Returns its CPU seconds and its peak memory in KiB."""
    arguments = [DOMAIN, HSM_NODES[0], str(int(time.time() * 1000)), directory, tokend.documents, "separate"]
    done = subprocess.run(["time", "--format", "%U %S %M", world.BIN / "enfilade-tpm-list", *arguments], input=tokend.sections()[1],
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False)
    assert done.returncode == 0, done.stderr
    user_s, system_s, peak_kib = done.stderr.split()[-3:]
    return float(user_s) + float(system_s), int(peak_kib)


def print_costs(w: Applications, tokend: Tokend, rounds: int) -> None:
    cells = []
    for directory in (tokend.directory, w.tmp / "no-list"):
        seconds, peaks = zip(*(run_program(w, tokend, directory) for _ in range(rounds)))
        cells.append(f"{statistics.median(seconds):.2f} s, {max(peaks) / 1024:.0f} MiB")
    print(f"| {len(w.applications)} | {tokend.key_count():,} | {' | '.join(cells)} |", flush=True)


def add_workloads(w: Applications, tokend: Tokend, total: int) -> None:
    """No policy names them, and each must still be asked about them."""
    present = tokend.key_count()
    w.publish(w.inventory_for([f"more{number}" for number in range(present, present + (total - present) // WORKLOADS)]))
    world.until(lambda: tokend.key_count() > total - WORKLOADS, PATIENCE_S, f"the list has {total} workloads")


def lists(options: argparse.Namespace) -> None:
    print("| applications | workloads | an update | the first list |\n|---|---|---|---|")
    with Applications("tpm-lists", 1, secrets=1) as w:
        tokend = Tokend(w.etc(HSM_NODES[0]) / "tokend.yaml")
        for count in options.applications:
            w.add_applications(count - len(w.applications))
            open_at_first_try(w, f"new-{count}")
            print_costs(w, tokend, options.rounds)
        for total in options.workloads:
            add_workloads(w, tokend, total)
            print_costs(w, tokend, options.rounds)


# ---- visits

class Side:
    """One node without mirrors, whose policy demands an enrolled TPM."""

    def __init__(self, programs: pathlib.Path, cleanups: contextlib.ExitStack, is_metered: bool = False) -> None:
        self.warm = cleanups.enter_context(WarmWalks(1))
        w = self.warm.w
        self.meter = metered_token.attach(w, "n1") if is_metered else None

        w.localnet("start", env={"ENFILADE_BIN": str(programs)})
        self.warm.walk(SLICE)
        assert all(os.path.samefile(pathlib.Path(f"/proc/{pid}/exe").resolve().parent, programs) for pid in self.warm.pids())

    def visit_ms(self) -> float:
        with figures.Meter(*self.warm.pids()) as used:
            self.warm.walk(SLICE)
        return float(1000 * used.processor_s / SLICE)

    def counts(self) -> dict[str, int]:
        """Returns the figures of one visit. Rounding removes what the programs do in the background."""
        assert self.meter is not None
        pids, trace = figures.tree(*self.warm.pids()), self.warm.w.tmp / "trace"
        command = ["strace", "-f", "-yy", "-e", "trace=write,writev,sendto,sendmsg", "-o", str(trace), *(f"-p{pid}" for pid in pids)]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as strace:
            assert strace.stderr is not None and all("attached" in strace.stderr.readline() for _ in pids)
            before = len(self.meter.calls())
            self.warm.walk(SLICE)
            calls = len(self.meter.calls()) - before
            strace.send_signal(signal.SIGINT)
            strace.communicate()

        # The node also has connections to the configuration server. That of the workload is the busiest.
        sockets = re.findall(r"(?m)^\d+ +\w+\(\d+<(TCP:\[.*?\]|UNIX)", trace.read_text())
        totals = {"messages to the workload": max(sockets.count(one) for one in set(sockets) - {"UNIX"}),
                  "messages to and from tokend": sockets.count("UNIX"), "PKCS#11 calls": calls}
        return {what: round(total / SLICE) for what, total in totals.items()}


def visits(options: argparse.Namespace) -> None:
    old = pathlib.Path(options.old).resolve() if "/" in options.old else releases.programs(options.old, "Release")
    with contextlib.ExitStack() as cleanups:
        earlier, now = (Side(programs, cleanups, is_metered=True).counts() for programs in (old, world.BIN))
    print(f"earlier: {earlier}\nnow:     {now}", flush=True)
    assert all(0 < now[what] <= earlier[what] for what in now)

    with contextlib.ExitStack() as cleanups:
        sides = [Side(programs, cleanups) for programs in (old, world.BIN)]
        pairs = [[side.visit_ms() for side in sides] for _ in range(options.slices)]

    low, middle, high = statistics.quantiles(after / before for before, after in pairs)
    before_ms, after_ms = map(statistics.median, zip(*pairs))
    print(f"a visit: {before_ms:.2f} ms earlier, {after_ms:.2f} ms now")
    print(f"the ratio: {middle:.3f}, with the quartiles {low:.3f} and {high:.3f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=("lists", "visits"))
    parser.add_argument("--applications", type=int, nargs="+", default=[20, 200], help="in ascending order")
    parser.add_argument("--workloads", type=int, nargs="*", default=[10_000], help="of the last network; their rows must fit into one request")
    parser.add_argument("--rounds", type=int, default=3, help="of the list's program")
    parser.add_argument("--slices", type=int, default=300, help=f"each side makes so many times {SLICE} visits, in turn")
    parser.add_argument("--old", default=releases.LAST, help="the release to compare with, or the directory of its optimised programs")
    options = parser.parse_args()

    for part in (lists, visits):
        if options.only in (None, part.__name__):
            part(options)


main()
