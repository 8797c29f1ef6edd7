# main: the lab's command line.
"""Measures walks at real distances, with slow HSMs and with slow quotes, and prints one table.

The network has seven nodes in three stages, and each host is a network namespace that the lab creates and removes. The groups are:

  counts     round trips, quotes and PKCS#11 calls in sequence; these are exact on any machine
  distances  the time of a walk at several round trips
  clevis     the same for clevis with seven tangs
  hsms       the time of a walk when each PKCS#11 call is slow
  quotes     the time of a walk when each quote is slow
  crowd      many workloads at once, with all keys in models of a YubiHSM 2
  many       the counts of `enfilade run` with many secrets, in a network of three nodes and two stages
  many-times its time with slow quotes and slow HSMs, and its memory

The times of HSMs and quotes are models. Take times on an idle machine. ENFILADE_BIN names the programs (default: build/gcc/bin), which
must be those of a build with tests. Progress goes to stderr.

Exit codes: 0 measured, 1 a walk of this build failed or --check found a count above its limit, 2 usage, 77 no namespaces or no TUN device."""
import argparse
import os
import pathlib
import re
import sys

import counts
import crowd_of_workloads
import lab as labs
import many_secrets
import netns
import releases
import results
import seven_tangs
import times
import world

GROUPS = {"counts": counts.measure, "distances": times.distances, "hsms": times.hsms, "quotes": times.quotes, "crowd": crowd_of_workloads.measure,
          "many": many_secrets.measure_counts, "many-times": many_secrets.measure_times}
EXACT = {"counts", "many"}
HELPERS = [world.PROGRAMS / "warm_walks", *(world.SHIMS / f"lib{name}.so" for name in ("pkcs11_meter", "pkcs11_quirks", "stop_clock"))]


def parse_options():
    parser = argparse.ArgumentParser("tests/bench/lab/run", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=[*GROUPS, "clevis"], default=[*GROUPS, "clevis"], metavar="GROUP", help="measure these alone")
    parser.add_argument("--earlier", metavar="BIN", help="also measure another release: the directory of its programs, or its number or commit")
    parser.add_argument("--small", action="store_true", help="leave out the 300 secrets of many and many-times")
    parser.add_argument("--rounds", type=int, default=3, metavar="N", help="a time is the median of so many walks (default: 3)")
    parser.add_argument("--workloads", type=int, default=30, metavar="N", help="the size of the crowd (default: 30)")
    parser.add_argument("--profile", type=int, choices=(1, 2, 3, 4), help="the tokens' profile (default: 2, and 4 for the crowd)")
    parser.add_argument("--check", action="store_true", help="fail if a count of this build is above its limit")
    parser.add_argument("--json", action="store_true", help="print JSON instead of the table")
    parser.add_argument("-v", "--verbose", action="store_true", help="show the packets and calls of each step, and each walk of the crowd")
    options = parser.parse_args()
    if options.rounds < 1 or not 1 <= options.workloads <= labs.WORKLOADS_MAX:
        parser.error(f"--rounds must be at least 1, and --workloads from 1 to {labs.WORKLOADS_MAX}")
    if options.check and (not EXACT & set(options.only) or options.profile not in (None, counts.PROFILE)):
        parser.error(f"--check needs the group counts or many, in profile {counts.PROFILE}")
    if options.earlier:
        is_commit = options.earlier in releases.COMMITS or re.fullmatch("[0-9a-f]{7,40}", options.earlier)
        options.earlier = releases.programs(options.earlier) if is_commit else pathlib.Path(options.earlier)
    if options.earlier and not (options.earlier / "enfilade-node").exists():
        parser.error(f"there is no enfilade-node in {options.earlier}: --earlier names the bin directory of a build")
    for path in (world.BIN / "enfilade-node", *HELPERS):
        if not path.exists():
            parser.error(f"there is no {path}: ENFILADE_BIN must name the bin directory of a build with tests")
    return options


def column_of(title, groups, options):
    column = results.Column(title, options.verbose)
    for name, measure in groups.items():
        if name in options.only:
            results.say(f"lab: {title}: setting up {name}")
            try:
                measure(column, options)
            except labs.Failed as error:
                column.fail(error)
    return column


def check(column, groups):
    for name in column.over_limit(groups):
        row = results.ROWS[name]
        results.say(f"{column.traces.get(name, '')}lab: {row.what}: {column.figures.get(name, 'not measured')}, but the limit is {row.limit}")
    return not column.over_limit(groups)


def main():
    options = parse_options()
    if not os.access("/dev/net/tun", os.R_OK | os.W_OK) or not netns.enter():
        results.say("skipped: the lab needs /dev/net/tun, and either root or user namespaces")
        return 77
    columns = [column_of(results.THIS, GROUPS, options)]
    if options.earlier:
        world.BIN = options.earlier.resolve()
        columns.append(column_of(results.EARLIER, GROUPS, options))
    if "clevis" in options.only:
        columns.append(column_of(results.CLEVIS, {"clevis": seven_tangs.measure}, options))
    sys.stdout.write(results.as_json(columns) if options.json else results.table(columns))
    return 0 if (not options.check or check(columns[0], options.only)) and not columns[0].errors else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
