#!/usr/bin/python3
"""applications_bench: the bytes that workloads and people transfer in a network with many applications, beside the last release.

One network grows through the sizes. At each, its hosts and commands run first the earlier release and then this one, which
ENFILADE_BIN names. The result is a table in Markdown."""
import argparse
import subprocess
import sys
import time
from typing import Iterator, Optional

import adding
import costs
import releases
import world
from many_applications import Applications, programs_of
from three_people import NODES

SIGNERS = ("bob", "alice")
MIB = 1 << 20
Rows = dict[str, str]


class Network(Applications):
    versions_len = 0  # of all envelopes of the applications
    newcomers = 1

    def envelopes_for(self, application: str, signed_policy: str) -> Iterator[str]:
        for one in super().envelopes_for(application, signed_policy):
            self.versions_len += len(one)
            yield one

    def restart(self) -> None:
        for host in NODES:
            self.node(host, "stop")
            self.node(host, "start", seconds=300)
        self.settle()


def size(count: float) -> str:
    return f"{count / MIB:,.1f} MiB" if count >= MIB else f"{count / 1024:,.0f} KiB"


def open_without_state(w: Network) -> Rows:
    w.forget_state()
    cost, _ = w.measure("web-1", "secret", "get", "app000/s00")
    return {"An open without `state`": size(cost.bytes), "The newest root, which is part of that": size(len(w.newest("root")))}


def repeated_status(w: Network) -> Rows:
    w.on("alice", "network", "status", code=None, seconds=300)
    cost, done = w.measure("alice", "network", "status", code=None, seconds=300)
    assert "5 of 5 nodes serve" in done.out, done.out + done.err
    return {"A repeated `network status`": size(cost.bytes)}


def waiting_node(w: Network) -> Rows:
    node = f"c{w.newcomers}"
    w.places[node] = ["--region", "central", "--operator", "alice"]
    rate = w.measure_waiting(node, lambda: w.join(node))
    w.interrupt(node)
    w.describe("nodes", node)
    return {"A second of a waiting `node join`": size(rate)}


def new_application(w: Network) -> Rows:
    name = f"new-{w.newcomers}"
    rate = w.measure_waiting(name, lambda: w.enroll(name))
    rows = {"A second of a waiting `enroll`": size(rate)}
    command = f"add --team {name}/=bob,alice,carol --writers {name}/=ci --workloads {name} --for {name}/".split()

    moved = []
    for who in SIGNERS:
        w.on(who, "change", "list", seconds=300)
        cost, done = w.measure(who, *command, stdin=adding.lines(w, name).encode(), code=None, seconds=300)
        if done.code != 0:
            print(done.err, file=sys.stderr)
            w.interrupt(name)
            w.describe("workloads", name)
            return rows | {"`add` of an application, for the busiest signer": f"fails with {done.code}"}
        moved.append(cost.bytes)
    w.settle()
    return rows | {"`add` of an application, for the busiest signer": size(max(moved))}


def removal(w: Network, limit: int) -> Rows:
    """The command is ended once it has moved `limit` bytes."""
    with w.counting() as directory, open(w.tmp / "description", "w+", encoding="utf-8") as out:
        with subprocess.Popen([world.BIN / "enfilade", "remove", "ci", "--dry-run"], env=w.env_of("alice"), cwd=w.home("alice"),
                              stdin=subprocess.DEVNULL, stdout=out) as process:
            moved = 0
            while process.returncode is None and moved < limit:
                time.sleep(0.2)
                process.poll()
                moved = costs.read_counts([directory / str(process.pid)], 0).bytes
            process.kill()
        out.seek(0)
        words = len(out.read().split())

    traffic, description = f"{size(moved)}; {moved / w.versions_len:.1f}", f"{words:,}"
    if moved >= limit:
        traffic, description = f"stopped at {size(limit)}", "-"
    elif process.returncode != 0:
        traffic, description = f"fails with {process.returncode}", "-"
    return {"Removing the writer of all prefixes; that over the size of all versions": traffic, "Words in its description": description}


def measure(w: Network, release: Optional[str], limit: int) -> Rows:
    w.newcomers += 1
    with programs_of(release):
        w.restart()
        return open_without_state(w) | repeated_status(w) | removal(w, limit) | waiting_node(w) | new_application(w)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--prefixes", type=int, nargs="+", default=[2, 20, 200], help="in ascending order")
    parser.add_argument("--old", default=releases.LAST, help="the release to compare with, or none")
    parser.add_argument("--limit-mib", type=int, default=100, help="a removal is stopped after so much traffic")
    options = parser.parse_args()

    columns = {}
    with Network("applications", options.prefixes[0], first_owners=("carol", "bob", "alice")) as w:
        for count in options.prefixes:
            if count > len(w.applications):
                w.add_applications(count - len(w.applications))
            for release in [options.old] * (options.old != "none") + [None]:
                title = f"{count} prefixes, {release or 'now'}"
                columns[title] = measure(w, release, options.limit_mib * MIB)
                print(title, columns[title], file=sys.stderr, flush=True)

    print("| | " + " | ".join(columns) + " |\n|---|" + "---|" * len(columns))
    for row in next(iter(columns.values())):
        print(f"| {row} | " + " | ".join(column[row] for column in columns.values()) + " |")


main()
