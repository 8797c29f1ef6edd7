#!/usr/bin/python3
# hedge_bench: measures what one dead or slow member costs a walk, optionally compared with another release's `enfilade`.
"""A dead member's process is stopped, so its host neither answers nor refuses. A slow member's token is stopped, so the node answers until it
needs the share. The programs take turns, and each figure is the median of the rounds."""
import argparse
import pathlib
import statistics

import world

INTERVAL_MS = 1500


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--before", type=pathlib.Path, help="the program enfilade of another release")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    programs = {"this": world.BIN / "enfilade", **({"before": options.before} if options.before else {})}
    w = world.World("hedge", mirrors=False)
    try:
        faults = {"healthy": list, "dead": lambda: [w.pid("n3")], "slow": lambda: w.token_pids("n3")}
        times = {(fault, name): [] for fault in faults for name in programs}
        for _ in range(options.rounds):
            for (fault, name), taken in times.items():
                pids = faults[fault]()
                w.freeze(pids)
                done = world.execute([programs[name], "open", "unlock-db", "--config", w.config()], w.env)
                w.thaw(pids)
                assert done.code == 0, done.err
                taken.append(done.seconds * 1000)
                world.until(lambda: w.token_is_well("n3"), 10, "n3 is back")
    finally:
        w.close()
    median = {key: statistics.median(taken) for key, taken in times.items()}
    for (fault, name), ms in median.items():
        print(f"{fault:8} {name:7} {ms:6.0f} ms; beyond a healthy walk {(ms - median['healthy', name]) / INTERVAL_MS:.2f} hedge intervals")


if __name__ == "__main__":
    main()
