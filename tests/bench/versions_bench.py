#!/usr/bin/python3
"""versions_bench: the bytes and CPU time of the commands that read stored versions, beside the last release.

The nodes run the build that ENFILADE_BIN names. The commands of both releases take turns, and each figure is the least of its rounds.
The result is a table in Markdown."""
import argparse
from typing import Optional

import releases
import world
from many_applications import Applications, programs_of

BUILD_TYPE = releases.build_type_of(world.BIN)  # The earlier release gets the same.
# Who runs the command, and what they run before each round. The two versions of shop/moved have different policies.
COMMANDS = [("alice", "network status", None),
            ("carol", "secret put shop/db", None),
            ("carol", "secret list", None),
            ("carol", "secret show shop/db", None),
            ("carol", "secret rollback shop/db 2", "secret rollback shop/db 1"),
            ("carol", "secret rollback shop/moved 2", "secret rollback shop/moved 1 --allow-outage"),
            ("carol", "secret restore shop/gone", "secret rm shop/gone --yes"),
            ("alice", "repair --dry-run", None),
            ("alice", "remove n4 --dry-run --force", None),
            ("alice", "remove web-1 --dry-run --force", None),
            ("alice", "remove team/app000/ --dry-run --force", None)]


def measure(w: Applications, release: Optional[str], who: str, command: str, before: Optional[str]) -> tuple[int, float, int]:
    with programs_of(release, BUILD_TYPE):
        if before:
            w.on(who, *before.split(), seconds=300)
        cost, done = w.measure(who, *command.split(), stdin=b"value", code=None, seconds=300)
    return cost.bytes, cost.cpu_s, done.code


def compare(w: Applications, old: Optional[str], round_count: int, row: tuple) -> str:
    rounds = [(measure(w, old, *row), measure(w, None, *row)) for _ in range(round_count)]
    (old_bytes, old_s, old_code), (new_bytes, new_s, new_code) = (map(min, zip(*runs)) for runs in zip(*rounds))
    return (f"| `{row[1]}` | {new_bytes:,} | {new_bytes / max(old_bytes, 1):.2f} | {new_s:.3f} s | {new_s / max(old_s, 0.001):.2f} | "
            f"{old_code}, {new_code} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--prefixes", type=int, default=200)
    parser.add_argument("--secrets", type=int, default=1, help="of each prefix")
    parser.add_argument("--versions", type=int, default=400, help="the old versions of one secret")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--old", default=releases.LAST, help="the release to compare with, or none")
    parser.add_argument("--only", nargs="+", metavar="WORD", help="the commands that have one of these words")
    options = parser.parse_args()
    old = None if options.old == "none" else options.old

    with Applications("versions", options.prefixes, secrets=options.secrets, first_owners=("carol", "bob", "alice")) as w:
        for name in ["shop/gone", "shop/moved"] + ["shop/db"] * options.versions:
            w.on("carol", "secret", "put", name, stdin=b"value")
        w.on("carol", "secret", "put", "shop/moved", "--policy", "app000", "--earlier", "keep", stdin=b"value")

        print("| Command | Bytes | Over the old | CPU | Over the old | Exit codes, old and new |\n|---|---|---|---|---|---|")
        for row in COMMANDS:
            if not options.only or set(options.only) & set(row[1].split()):
                print(compare(w, old, options.rounds, row), flush=True)


main()
