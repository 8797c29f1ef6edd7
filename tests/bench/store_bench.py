#!/usr/bin/python3
"""store_bench: what `secret put`, `secret list`, `network status` and `secret import` cost, beside release 0.3.

Each release gets a network of five nodes. Bytes are those of all connections, in both directions and with TLS. Times include the disk, so
TMPDIR should be on one. ENFILADE_BIN names the programs of this release."""
import argparse
import json
import os
import subprocess
import sys
import time

import connected
import releases
import traffic
import world

FEW = 10


def fill(owner, importer, prefix, count):
    """Returns the seconds. Release 0.3 has no import, so its network is filled by this release's."""
    text = "".join(f"KEY_{i}={os.urandom(16).hex()}\n" for i in range(count))
    began = time.monotonic()
    subprocess.run([importer, "secret", "import", prefix], input=text, env=owner.env, text=True, check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - began


def time_puts(owner, count):
    began = time.monotonic()
    for i in range(count):
        owner.run("secret", "put", f"timed/key_{i}", stdin=os.urandom(16).hex().encode())
    return time.monotonic() - began


def measure(net, options):
    owner, rows = net.person("owner-dba"), {}

    def add(label, *arguments):
        cost = traffic.measure(net, owner, *arguments, stdin="value", codes=(0, 1) if "status" in arguments else (0,))
        rows[label] = f"{cost.bytes / 1024:,.0f} KiB, {cost.rounds} rounds"

    fill(owner, options.importer, "few/", FEW)
    add(f"put among {FEW}", "secret", "put", "few/key_0")
    seconds = time_puts(owner, options.entries) if options.level == 3 else fill(owner, options.importer, "timed/", options.entries)
    rows[f"{options.entries:,} entries, by import or by put"] = f"{seconds:.1f} s"
    fill(owner, options.importer, "many/", options.secrets - options.entries - FEW)
    add(f"put among {options.secrets:,}", "secret", "put", "few/key_0")
    add(f"list of {FEW} by their prefix", "secret", "list", "few/")
    add("list of all", "secret", "list")
    add("the same again", "secret", "list")
    owner.run("secret", "put", "few/key_1", stdin=b"value")
    add("the same after one put", "secret", "list")
    add("network status", "network", "status")
    add("network status again", "network", "status")
    return rows


def in_child(programs, level):
    command = [sys.executable, *sys.argv, "--level", str(level), "--importer", world.BIN / "enfilade"]
    return json.loads(subprocess.check_output(command, env=os.environ | {"ENFILADE_BIN": str(programs)}))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--secrets", type=int, default=10000)
    parser.add_argument("--entries", type=int, default=1000, help="how many of them are timed")
    parser.add_argument("--old", help="the programs of release 0.3 (default: an unoptimised build, which flatters the time of import)")
    parser.add_argument("--level", type=int, help=argparse.SUPPRESS)
    parser.add_argument("--importer", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.level:
        with connected.Connected("store-bench", 4, level=options.level, sealed_to=()) as net:
            print(json.dumps(measure(net, options)))
        return
    old, new = in_child(options.old or releases.programs("0.3"), 3), in_child(world.BIN, world.LEVEL)
    print(f"{'':36}  {'release 0.3':>24}  {'this build':>24}")
    for label, figure in new.items():
        print(f"{label:36}  {old[label]:>24}  {figure:>24}")


main()
