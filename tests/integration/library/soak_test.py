#!/usr/bin/python3
# soak_test: memory stays flat while two threads use one handle, nodes are killed and the secret is resealed.
"""soak_test.py SECONDS [PAUSE_S]: a round is three walks, one of them cancelled; the pause between rounds is only to spare the machine.

Control: without event_list_done in request_destroy the heap grows with every round."""
import statistics
import subprocess
import sys
import time

import world
from extra_secrets import HOSTS, ExtraSecrets

VICTIMS = ["n1", "n3", "n6", "c1", "n2", "n4", "n7", "n5"]
FIGURES = {"heap kB": 256, "resident kB": 1024, "descriptors": 2, "threads": 0}  # how much each may differ


def soak(w, secrets, seconds, pause_s):
    """-> one row of the host's numbers for each round"""
    host = subprocess.Popen([HOSTS / "host", "soak", w.config(), "soak"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
    rows, generation, end = [], 1, time.monotonic() + seconds
    try:
        while time.monotonic() < end:
            turn, step = divmod(len(rows), 20)
            victim = VICTIMS[turn % len(VICTIMS)]
            if step in (5, 10):
                w.localnet("kill" if step == 5 else "start", victim)
            if step == 15:
                generation += 1
                secrets.seal("soak", b"generation %d" % generation, generation)
            host.stdin.write(b"\n")
            rows.append([int(word) for word in world.read_line(host, 60).split()])
            assert len(rows[-1]) == 7, "the host has ended"
            time.sleep(pause_s)
        host.stdin.close()
        assert host.wait(world.LONG_S) == 0
    finally:
        host.kill()
    assert rows[-1][2] == generation, f"generation {generation} was sealed, but the newest that was opened is {rows[-1][2]}"
    return rows


def main(seconds, pause_s="2"):
    w = world.World("soak", mirrors=False)
    secrets = ExtraSecrets(w)
    try:
        secrets.seal("soak", b"generation 1")
        rows = soak(w, secrets, float(seconds), float(pause_s))
    finally:
        w.close()
    opened, failed, generation = rows[-1][:3]
    print(f"{len(rows)} rounds, {opened} secrets opened, {failed} failures, {generation} generations")
    assert len(rows) >= 100, "too few rounds to tell"
    assert failed <= opened // 100
    quarter = len(rows) // 4
    for column, (name, allowed) in enumerate(FIGURES.items(), 3):
        early, late = (statistics.median(row[column] for row in part) for part in (rows[quarter:2 * quarter], rows[-quarter:]))
        print(f"{name}: {early:.0f} in the second quarter, {late:.0f} in the last")
        assert late - early <= allowed, f"{name} grow"


if __name__ == "__main__":
    main(*sys.argv[1:])
