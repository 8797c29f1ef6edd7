#!/usr/bin/python3
"""status_bench: the CPU time and bytes of `network status` over those of `secret list`, both with a warm cache.

The network is that of setup.md, with many applications. The two commands take turns, and each figure is the least of its rounds.
The result is a table in Markdown. The exit code is 1 if status needs more than --limit times the CPU time of the list."""
import argparse
import json
import sys

from many_applications import FIRST_OWNER, Applications

LIST = ("secret", "list")


def compare(w: Applications, state: str, options: list[str], round_count: int) -> float:
    """Prints one row, and returns the ratio of the CPU times."""
    listing = (*LIST, *(option for option in options if option == "--json"))
    rounds = [[w.measure(FIRST_OWNER, *command, code=None, seconds=600)[0] for command in (listing, ("network", "status", *options))]
              for _ in range(round_count + 1)]
    listed, status = (min(costs, key=lambda cost: cost.cpu_s) for costs in zip(*rounds[1:]))  # The first round fills the cache.

    ratio = status.cpu_s / max(listed.cpu_s, 0.001)
    print(f"| {state} | `{' '.join(['network status', *options])}` | {status.cpu_s:.2f} s | {listed.cpu_s:.2f} s | {ratio:.2f} | "
          f"{status.bytes:,}; {listed.bytes:,} | {status.peak_kib // 1024}; {listed.peak_kib // 1024} |", flush=True)
    return ratio


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--prefixes", type=int, default=10)
    parser.add_argument("--secrets", type=int, default=1000, help="of each prefix")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--limit", type=float, default=2.0)
    options = parser.parse_args()

    with Applications("status", options.prefixes, secrets=options.secrets) as w:
        report = json.loads(w.on(FIRST_OWNER, "network", "status", "--json", code=None, seconds=600).out)
        assert len(report["secrets"]) == options.prefixes * options.secrets + 1, f"status has examined {len(report['secrets'])} secrets"

        print("| Network | Command | CPU | CPU of the list | Ratio | Bytes of both | MiB of both |\n|---|---|---|---|---|---|---|")
        ratios = [compare(w, "In order", more, options.rounds) for more in ([], ["--json"])]
        ratios.append(compare(w, "A node is lost", ["--without", "n1"], options.rounds))
        w.on("c1", "halt", *(f"policy/{name}" for name in w.applications[:2]))
        ratios.append(compare(w, "Two policies are halted", [], options.rounds))
    return int(max(ratios) > options.limit)


sys.exit(main())
