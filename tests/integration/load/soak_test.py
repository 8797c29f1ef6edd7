#!/usr/bin/python3
# soak: a mesh under steady load for an hour, nodes killed and frozen all the while: does anything grow that must not?
"""ENFILADE_SOAK_SECONDS (3600), ENFILADE_SOAK_NODES (5), ENFILADE_SOAK_RATE (refusals a second and node, 50), ENFILADE_SOAK_EVERY (30:
seconds between two faults). The last two nodes are the victims: killed with SIGKILL and started again, in turn with a node of all that is
stopped for three seconds. The others live through it, and theirs are the figures: memory of their own (Anonymous of smaps_rollup) and
descriptors, of node and tokend. The time has twelve parts, and the median of each counts: what is under way for a moment depends on the
machine. At the end, all copies must be whole and clean, and from the first two parts to the last two, memory must have grown by less
than 1.5 MB and descriptors by less than 5 %. (glibc's per-thread caches alone grow by up to 0.7 MB.) The first part that counts is
the one that begins when the tables that have a bound are full: when a node has written as many entries as the largest of them follows. A
time that is too short for that is a failure.

To see it fail, leak 256 bytes for each record received, which is about 0.5 MB in 90 seconds."""
import os
import random
import statistics
import time
import unittest

import crowd

SECONDS = int(os.environ.get("ENFILADE_SOAK_SECONDS", "3600"))
NODES = int(os.environ.get("ENFILADE_SOAK_NODES", "5"))
RATE = float(os.environ.get("ENFILADE_SOAK_RATE", "50"))
EVERY = float(os.environ.get("ENFILADE_SOAK_EVERY", "30"))
SEED = os.environ.get("ENFILADE_SEED", str(random.randrange(1 << 32)))
STOPPED_S = 3
PARTS = 12
LOOK_S = 5
MEMORY_GROWTH_MB = 1.5
DESCRIPTOR_GROWTH = 0.05
JUDGED = ("memory", "descriptors", "tokend's memory", "tokend's descriptors")  # tokend: the one that starts workers anew
FULL = 8192  # FIGURES_MARKS (node/ledger/figures.h): 128 KiB, which the kernel gives with the entries


def first_and_last(rows, field):
    """-> (the mean of the first two parts after the warm-up, the mean of the last two)"""
    full = [r for r in rows if r["entries"] >= FULL]
    assert len(full) >= 4, f"{rows[-1]['entries']} entries: too few for a judgement, {FULL} are to be written before the last four parts"
    return tuple(statistics.mean(r[field] for r in part) for part in (full[:2], full[-2:]))


class Faults:
    """Every EVERY seconds one: a victim is killed and comes back, or one of all stands still for three seconds."""

    def __init__(self, mesh, victims):
        self.mesh, self.victims, self.random, self.at = mesh, victims, random.Random(SEED), time.monotonic() + EVERY
        self.killed = self.stopped = 0

    def step(self):
        if time.monotonic() < self.at:
            return
        self.at = time.monotonic() + EVERY
        if self.killed <= self.stopped:
            node = self.random.choice(self.victims)
            self.killed += 1
            self.mesh.localnet("kill", node)
            self.mesh.localnet("start", node)
        else:
            self.stopped += 1
            pid = self.mesh.pid(self.random.choice(self.mesh.nodes))
            self.mesh.freeze([pid])
            time.sleep(STOPPED_S)  # what is done to it, not waiting for something
            self.mesh.thaw([pid])


def refusals(load):
    """{node: entries that its callers know of}"""
    return {node: answers.get("Deny", 0) for node, answers in load.counts().items()}


def look(mesh, node, pid):
    tokend = crowd.cost(mesh.pid(node, "tokend"))
    return {**crowd.cost(pid), "tokend's memory": tokend["memory"], "tokend's descriptors": tokend["descriptors"]}


class Soak(unittest.TestCase):
    def test_nothing_grows(self):
        mesh = crowd.Mesh("soak", NODES)
        self.addCleanup(mesh.close)
        mesh.localnet("start")
        mesh.settle()
        survivors = mesh.nodes[:-2]
        pids = {n: mesh.pid(n) for n in survivors}
        rows, faults = {n: [] for n in survivors}, Faults(mesh, mesh.nodes[-2:])
        print(f"{NODES} nodes, {RATE:g} refusals a second and node, {SECONDS} s, seed {SEED}", flush=True)
        with crowd.Crowd(mesh, RATE) as load:
            for number in range(1, PARTS + 1):
                self.part(mesh, load, pids, faults, rows)
                self.say(f"part {number} of {PARTS}, {faults.killed} killed, {faults.stopped} stopped", {n: rows[n][-1] for n in survivors})
        mesh.settle(120)
        self.assertEqual({n: mesh.pid(n) for n in survivors if mesh.running(n)}, pids, "the survivors lived through it")
        verified = mesh.enfilade("audit", "verify", seconds=600)
        print(verified.out[-2000:], flush=True)
        self.assertEqual(verified.code, 0, verified.out + verified.err)
        self.judge(rows, refusals(load))

    def part(self, mesh, load, pids, faults, rows):
        looks, before, look_at = {n: [] for n in pids}, refusals(load), 0
        end = time.monotonic() + SECONDS / PARTS
        while time.monotonic() < end:
            faults.step()
            if time.monotonic() >= look_at:
                look_at = time.monotonic() + LOOK_S
                for node, pid in pids.items():
                    looks[node].append(look(mesh, node, pid))
            time.sleep(0.2)
        for node, seen in looks.items():
            rows[node].append({**{field: statistics.median_low(one[field] for one in seen) for field in seen[0]}, "entries": before[node]})

    def say(self, words, figures):
        print(f"[{words}] " + "; ".join(f"{node}: {c['memory'] // 1024} KiB own, {c['rss'] // 1024} RSS, {c['descriptors']} fd, tokend "
                                        f"{c[JUDGED[2]] // 1024} KiB" for node, c in figures.items()), flush=True)

    def judge(self, rows, counts):
        for node, row in rows.items():
            print(f"{node}: " + ", ".join("{} {:.0f} to {:.0f}".format(field, *first_and_last(row, field)) for field in JUDGED), flush=True)
        for node, row in rows.items():
            for field in JUDGED:
                first, last = first_and_last(row, field)
                allowed = MEMORY_GROWTH_MB * 1e6 if field.endswith("memory") else DESCRIPTOR_GROWTH * first
                self.assertLess(last - first, allowed, f"{node}: {field}")
        for node in rows:
            self.assertGreater(counts[node], RATE * SECONDS * 0.2, f"{node} had a load")


if __name__ == "__main__":
    unittest.main(verbosity=2)
