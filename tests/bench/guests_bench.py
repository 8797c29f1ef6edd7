#!/usr/bin/python3
"""guests_bench: what guests that are refused cost a node, and its enrolled devices.

Each visit is a handshake, a Begin, and genuine SNP evidence that was made for another visit.
ENFILADE_BIN names a build's test-bin, ENFILADE_SHIFT its libshift.so."""
import argparse
import collections
import concurrent.futures
import pathlib
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))

import crowd
import hostel
import world
from enfilade_ref import proto, wire

ADDRESSES, AT_ONCE = 100, 40


class Bench:
    def __init__(self, w):
        self.w, self.begin = w, w.begin()
        folder = w.tmp / "evidence"
        folder.mkdir()
        world.execute([hostel.ATTESTER, "make", w.ca, "snp", folder], w.env, stdin=bytes(64))
        parts = [{"name": file.name, "data": file.read_bytes()} for file in folder.iterdir()]
        data = proto.pack("Pieces", {"pieces": [{"format": "snp", "parts": parts}]})
        self.attest = {"evidence": [{"format": "snp", "data": data}]}
        self.device, self.guest = (w.device.certificate, w.device.key), hostel.self_signed()

    def visits(self, who, numbers):
        """All at once. -> how they ended"""
        ends, lines = collections.Counter(), []
        for i in numbers:
            try:
                source = f"{self.w.subnet}.{100 + i % ADDRESSES}"
                line = self.w.connect("n1", *who, source)
                name, _ = hostel.ask(line, "Begin", self.begin)
            except (wire.Closed, OSError):
                name = "closed"
            if name == "Challenge":
                lines.append(line)
            else:
                ends[name] += 1
        for line in lines:
            line.send("Attest", self.attest)
        for line in lines:
            with line:
                ends[line.receive()[0]] += 1
        return ends

    def figures(self):
        pid = self.w.pid("n1")
        threads = pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")
        return {"ns": sum(int(file.read_text().split()[0]) for file in threads),
                "memory": crowd.cost(pid)["memory"], "lines": self.w.log("n1").count("\n"),
                "entries": self.w.status()["n1"]["tree_size"], "s": time.monotonic()}

    def many(self, label, who, numbers):
        """Prints what they cost. -> nanoseconds a visit"""
        before, ends = self.figures(), collections.Counter()
        for at in range(0, len(numbers), AT_ONCE):
            ends += self.visits(who, numbers[at:at + AT_ONCE])
        cost = {key: value - before[key] for key, value in self.figures().items()}
        print(f"{label}: {dict(ends)} in {cost['s']:.0f} s; {cost['entries']} ledger entries, "
              f"{cost['lines']} log lines, {cost['memory'] // 1024:+} KiB", flush=True)
        return cost["ns"] / len(numbers)

    def walks(self, count):
        """Of the enrolled device. -> the median of their seconds"""
        done = [self.w.walk("unlock")[0] for _ in range(count)]
        assert all(one.code == 0 for one in done), [one.err for one in done]
        return statistics.median(one.seconds for one in done)

    def walks_among_guests(self, count):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            walking = pool.submit(self.walks, count)
            while not walking.done():
                self.visits(self.guest, range(1, AT_ONCE))
            return walking.result()


def measure(w, given):
    w.localnet("start")
    w.import_collateral()
    assert w.walk("unlock")[0].code == 0
    bench = Bench(w)
    guest = bench.many("guests", bench.guest, range(given.visits))
    device = bench.many("a device", bench.device, range(given.visits))
    bench.many("guests of one address", bench.guest, [0] * given.visits)
    print(f"processor time of a refused visit, guest / device: {guest / device:.2f}")
    alone, among = bench.walks(given.walks), bench.walks_among_guests(given.walks)
    print(f"a device's {given.walks} walks all opened; among guests / alone: {among / alone:.2f}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--visits", type=int, default=2000)
    parser.add_argument("--walks", type=int, default=15)
    given = parser.parse_args()
    w = hostel.Hostel("guests-bench")
    try:
        measure(w, given)
    finally:
        w.close()


if __name__ == "__main__":
    main()
