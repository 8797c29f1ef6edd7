#!/usr/bin/python3
"""company_bench: what commands cost in the network of a large company, compared with a small network and with release 0.4.

The large network has 100 teams, 300 policies, 10,000 workloads, 50,000 secrets and a million log entries. The small one has a hundredth of
that. The measured commands concern the one team that both have. Release 0.4 gets as many policies and workloads as it accepts. The part
`crowd` starts 200 workloads together on slow HSMs, in a network of its own.

ENFILADE_BIN names the programs, which must be those of a build with the tests. The exit code is 1 if a part has failed."""
import argparse
import contextlib
import pathlib
import sys
import traceback
from collections.abc import Iterator
from unittest import mock

import company_crowd
import company_network
import figures
import founded
import releases
import world
from company_network import Size
from company_parts import PARTS, Rows

OLD = "0.4"
OLD_POLICIES_MAX, OLD_WORKLOADS_MAX = 256, 4096
ROUNDS_MAX = 20

Table = dict[tuple[str, str], str]  # the printed columns for each label and unit


def number(value: float | None) -> str:
    return "-" if value is None else f"{value:,.{1 if value < 100 else 0}f}"


def columns(*cells: str) -> str:
    return "".join(f"{cell:>11}" for cell in cells)


def print_row(label: str, unit: str, own: str, old: str) -> None:
    print(f"{label:50}{unit:>9}{own}  {old}".rstrip(), flush=True)


class Benchmark:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options, self.has_failed = options, False

    @contextlib.contextmanager
    def attempt(self, what: str) -> Iterator[None]:
        """A failure does not stop the other parts, because their network took minutes to build."""
        try:
            yield
        except Exception:
            self.has_failed = True
            print(f"FAILED: {what}", flush=True)
            traceback.print_exc()

    def rows(self, size: Size, is_old: bool) -> Rows:
        with self.attempt("building the network"), company_network.built(size, has_teams=not is_old) as company:
            for name, part in PARTS.items():
                if name in self.options.parts:
                    with self.attempt(name):
                        yield from part(company, self.options.rounds)

    def compare_sizes(self, programs: pathlib.Path, is_old: bool, beside: Table) -> Table:
        small, large = company_network.size_of(1), company_network.size_of(round(100 * self.options.scale))
        if is_old:  # each round adds a workload
            large = large._replace(policies=min(large.policies, OLD_POLICIES_MAX),
                                   workloads=min(large.workloads, OLD_WORKLOADS_MAX - self.options.rounds))
        print(f"\n{f'Release {OLD}' if is_old else 'This build'}\nsmall: {small}\nlarge: {large}", flush=True)

        with mock.patch.object(world, "BIN", programs), mock.patch.object(founded, "BIN", programs):
            smaller, table = {}, {}
            for label, unit, value in self.rows(small, is_old):
                smaller[label, unit] = value
                figures.progress(f"  small: {label}: {number(value)} {unit}")

            print_row("", "", columns("small", "large", "ratio"), columns(f"{OLD} small", "large", "ratio") if beside else "")
            for label, unit, value in self.rows(large, is_old):
                base = smaller.get((label, unit))
                table[label, unit] = columns(number(base), number(value), f"{value / base:.2f}" if base else "-")
                print_row(label, unit, table[label, unit], beside.get((label, unit), ""))
        return table

    def crowd(self, builds: dict[str, pathlib.Path]) -> None:
        workloads = round(200 * self.options.scale)
        print(f"\n{workloads} workloads start together, with 30 secrets each and 35 ms for an HSM call")
        print_row("", "", columns("failures", "seconds", "floor", "ratio", "busy"), "")
        for workers in (2, 8):
            for name, programs in builds.items():
                with self.attempt(f"the crowd of {name}"):
                    got = company_crowd.measure(programs, workers, workloads=workloads)
                    cells = str(got.failures), number(got.seconds), number(got.floor_s), f"{got.over_floor:.2f}", number(got.busy_workers)
                    print_row(f"{name}, {workers} workers", "", columns(*cells), "")


def parse_options() -> argparse.Namespace:
    parts = [*PARTS, "crowd"]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--scale", type=float, default=1, help="a factor for the large network and the crowd, from 0.01 to 2 (default: 1)")
    parser.add_argument("--parts", nargs="+", choices=parts, default=parts, metavar="PART", help=f"measure only these of: {', '.join(parts)}")
    parser.add_argument("--rounds", type=figures.positive, default=3, help="how often each command is measured (default: 3)")
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--without-old", action="store_true", help=f"leave out release {OLD}")
    which.add_argument("--only-old", action="store_true", help=f"measure only release {OLD}")

    options = parser.parse_args()
    if not 0.01 <= options.scale <= 2:
        parser.error("--scale must be between 0.01 and 2")
    if options.rounds > ROUNDS_MAX:
        parser.error(f"--rounds must be at most {ROUNDS_MAX}")
    return options


def main() -> int:
    options = parse_options()
    benchmark, build_type = Benchmark(options), releases.build_type_of(world.BIN)
    print(f"Programs: {world.BIN}, build type {build_type}", flush=True)

    builds = {} if options.without_old else {f"release {OLD}": releases.programs(OLD, build_type)}
    if not options.only_old:
        builds["this build"] = world.BIN

    table: Table = {}
    if set(options.parts) & set(PARTS):
        for programs in builds.values():
            table = benchmark.compare_sizes(programs, programs != world.BIN, table)
    if "crowd" in options.parts:
        benchmark.crowd(builds)
    return int(benchmark.has_failed)


if __name__ == "__main__":
    sys.exit(main())
