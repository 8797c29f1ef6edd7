#!/usr/bin/python3
"""reseal_bench: a batch under the nodes' default limits, beside single walks.

Every 1,000 envelopes get two nodes of their own, since a batch holds 1,024.
ENFILADE_BIN names a build's programs, ENFILADE_SHIFT its libshift.so."""
import argparse
import resource
import shutil
import time

import resealing

WALKS = 20


def measured(work):
    """-> what it gives, seconds, processor seconds of the programs that it ran"""
    def cpu():
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    began, used = time.monotonic(), cpu()
    return work(), time.monotonic() - began, cpu() - used


def run(w, count):
    old, new = w.dir / "old", w.dir / "new"
    old.mkdir()
    for i in range(count):
        resealing.envelope(w, i + 1, old, f"secret {i + 1}", gate=f"n{i // 1000 * 2 + 1}", final=f"n{i // 1000 * 2 + 2}")
    w.localnet("start")
    (code, lines), seconds, cpu = measured(lambda: resealing.reseal(w, new, old, "--all"))
    made = [line for line in lines.values() if line["outcome"] == "resealed"]
    assert (code, len(made)) == (0, count), [line for line in lines.values() if line not in made][:3]
    w.localnet("stop")  # so that its limits begin anew
    shutil.copy(new / f"envelope-{count:032x}.note", w.served)
    w.localnet("start")
    secrets, _, walks_cpu = measured(lambda: {resealing.secret(w, count) for _ in range(WALKS)})
    assert secrets == {f"secret {count}"}, secrets
    print(f"{count} envelopes in {seconds:.0f} s; each takes {cpu / count / (walks_cpu / WALKS):.2f} of the processor time of `enfilade open`")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--envelopes", type=int, default=2000)
    count = parser.parse_args().envelopes
    w = resealing.network("reseal-bench", (count + 999) // 1000 * 2)
    try:
        run(w, count)
    finally:
        w.close()


main()
