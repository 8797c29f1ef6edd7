#!/usr/bin/python3
"""pods_bench: what pods behind one address get from a network, and what strangers cost it, beside the last release.

Each release gets the network of setup.md with its default limits. ENFILADE_BIN names the programs of this release."""
import argparse
import contextlib
import json
import os
import pathlib
import statistics
import subprocess
import sys
import time

import crowd
import releases
import world
from founded import Administered
from pods import Pods

STARTING_AT_ONCE = 16
PUTS = 6
HSM_MS = 35
BATCHES, BATCH = 21, 10  # of requests to join


def start_sidecars(pods, options):
    """A further pod starts when an earlier one is ready, so the rate is that at which the nodes let them through."""
    def total(name):
        return sum(counters[name] for counters in pods.counters().values())

    refused, began, sidecars, starting = total("refused"), time.monotonic(), [], []
    while (len(sidecars) < options.pods or starting) and time.monotonic() < began + options.seconds:
        starting = [one for one in starting if not one.is_ready() and one.process.poll() is None]
        while len(starting) < STARTING_AT_ONCE and len(sidecars) < options.pods:
            sidecars.append(pods.start_sidecar("shop"))
            starting.append(sidecars[-1])
        time.sleep(0.02)

    ready, failed = sum(one.is_ready() for one in sidecars), sum(one.process.poll() is not None for one in sidecars)
    rows = {f"of {options.pods} pods behind one address: ready": f"{ready} in {time.monotonic() - began:.0f} s",
            "  failed; connections refused for lack of room": f"{failed}; {total('refused') - refused}"}

    pods.move_here(pods.w.home("frank") / ".config/enfilade/client.yaml")
    puts = [pods.w.on("frank", "secret", "put", f"shop/other-{i}", "--policy", "shop-pods", stdin=b"new", code=None) for i in range(PUTS)]
    rows["`secret put` from that address works"] = f"{sum(done.code == 0 for done in puts)} of {PUTS}"
    for one in sidecars:
        one.stop()
    return rows


def restart_beside(pods, options):
    def open_seconds():
        began = time.monotonic()
        pods.get("pay")
        return time.monotonic() - began

    pods.slow_down_hsms(HSM_MS)
    pods.get("pay")
    alone = statistics.median(open_seconds() for _ in range(options.rounds))
    with pods.restarting("shop", options.restarting, options.secrets):
        beside = statistics.median(open_seconds() for _ in range(options.rounds))
    return {f"an open beside {options.restarting} restarting pods / alone": f"{beside:.1f} s / {alone:.1f} s = {beside / alone:.1f}"}


def hold_memory(pods, options):
    pid = pods.w.pid(pods.begin()[0])
    before = crowd.cost(pid)["memory"]
    with contextlib.ExitStack() as stack:
        pods.send_large_begins(options.guests, stack)
        held = crowd.cost(pid)["memory"] - before
    return {f"memory that {options.guests} guests hold before any evidence": f"{held / 2**20:.0f} MiB"}


def request_to_join(pods, options):
    def cost_ms(source):
        """The node's CPU time for each of the first requests of an address."""
        def used_ns():
            return sum(int(file.read_text().split()[0]) for file in pathlib.Path(f"/proc/{pods.w.pid('c1')}/task").glob("*/schedstat"))

        def batch_ms(line):
            before = used_ns()
            for _ in range(BATCH):
                pods.post_requests(line, 1)
            return (used_ns() - before) / BATCH / 1e6

        with pods.joiner("c1", f"{pods.w.subnet}.{source}") as line:
            return statistics.median(batch_ms(line) for _ in range(BATCHES))

    empty = cost_ms(28)
    pods.fill_join_table("c1", count=options.addresses)
    full = cost_ms(29)
    return {f"a request to join, beside {options.addresses} full addresses / none": f"{full:.2f} ms / {empty:.2f} ms = {full / empty:.1f}"}


# The HSMs stay slow, so that part comes last.
PARTS = {"memory": hold_memory, "sidecars": start_sidecars, "join": request_to_join, "restarting": restart_beside}


def measure(options):
    with Administered("pods-bench", tpm=False) as w:
        w.env.pop("ENFILADE_SPREAD", None)
        pods = Pods(w)
        return {label: figure for name, part in PARTS.items() if name in options.only for label, figure in part(pods, options).items()}


def in_child(programs):
    return json.loads(subprocess.check_output([sys.executable, *sys.argv, "--child"], env=os.environ | {"ENFILADE_BIN": str(programs)}))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--pods", type=int, default=500)
    parser.add_argument("--seconds", type=int, default=300, help="after which no further pod starts")
    parser.add_argument("--restarting", type=int, default=20)
    parser.add_argument("--secrets", type=int, default=9, help="of each restarting pod; at least 2")
    parser.add_argument("--rounds", type=int, default=5, help="opens of which the median counts")
    parser.add_argument("--guests", type=int, default=256)
    parser.add_argument("--addresses", type=int, default=16, help="that fill their quota; 16 fill the table")
    parser.add_argument("--old", help="the programs of the last release (default: built like this release's); none: measure only this build")
    parser.add_argument("--child", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.child:
        print(json.dumps(measure(options)))
        return

    old = {} if options.old == "none" else in_child(options.old or releases.programs(releases.LAST, releases.build_type_of(world.BIN)))
    print(f"{'':56}  {'release ' + releases.LAST:>26}  {'this build':>26}")
    for label, figure in in_child(world.BIN).items():
        print(f"{label:56}  {old.get(label, ''):>26}  {figure:>26}")


main()
