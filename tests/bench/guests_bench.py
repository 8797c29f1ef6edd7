#!/usr/bin/python3
"""guests_bench: what guests that are refused cost a node, and its enrolled devices.

Each visit is a handshake, a Begin, and genuine SNP evidence that was made for another visit.
ENFILADE_BIN names a build's test-bin, ENFILADE_SHIFT its libshift.so."""
import argparse
import collections
import pathlib
import statistics
import time

import crowd
import guest_visits
import world
from enfilade_ref import proto, wire

ADDRESSES, AT_ONCE = 100, 40


class Bench:
    def __init__(self, w):
        self.w, self.begin = w, guest_visits.begin(w)
        folder = w.tmp / "evidence"
        folder.mkdir()
        world.execute([guest_visits.ATTESTER, "make", "--seconds", "0", guest_visits.ca(w), "snp", folder], w.env, stdin=bytes(64))
        parts = [{"name": file.name, "data": file.read_bytes()} for file in folder.iterdir()]
        data = proto.pack("Pieces", {"pieces": [{"format": "snp", "parts": parts}]})
        self.attest = {"evidence": [{"format": "snp", "data": data}]}
        self.device, self.guest = (guest_visits.device(w).certificate, guest_visits.device(w).key), guest_visits.self_signed()

    def visits(self, who, numbers, meanwhile=lambda: None):
        """All at once. -> how they ended"""
        ends, lines = collections.Counter(), []
        for i in numbers:
            try:
                source = f"{self.w.subnet}.{100 + i % ADDRESSES}"
                line = guest_visits.connect(self.w, "n1", *who, source)
                name, _ = guest_visits.ask(line, "Begin", self.begin)
            except (wire.Closed, OSError):
                name = "closed"
            if name == "Challenge":
                lines.append(line)
            else:
                ends[name] += 1
        for line in lines:
            line.send("Attest", self.attest)
        meanwhile()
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

    def device_waits(self, guests):
        """-> seconds for its Challenge, just after so many guests have sent their evidence"""
        seconds = []
        with guest_visits.connect(self.w, "n1", *self.device) as line:
            def begin():
                began = time.monotonic()
                assert guest_visits.ask(line, "Begin", self.begin)[0] == "Challenge"
                seconds.append(time.monotonic() - began)
            self.visits(self.guest, range(1, 1 + guests), begin)
        return seconds[0]


def measure(w, given):
    w.localnet("start")
    guest_visits.make_collateral(w)
    guest_visits.import_collateral(w)
    done, _ = w.walk("unlock")  # brings the envelope
    assert done.code == 0, done.err
    bench = Bench(w)
    guest = bench.many("guests", bench.guest, range(given.visits))
    device = bench.many("a device", bench.device, range(given.visits))
    bench.many("guests of one address", bench.guest, [0] * given.visits)
    print(f"processor time of a refused visit, guest / device: {guest / device:.2f}")
    pairs = [(bench.device_waits(0), bench.device_waits(AT_ONCE)) for _ in range(given.rounds)]
    alone, behind = map(statistics.median, zip(*pairs))
    print(f"a device's wait behind {AT_ONCE} guests / alone: {behind / alone:.1f}; "
          f"/ their processor time: {behind * 1e9 / (AT_ONCE * guest):.3f}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--visits", type=int, default=2000)
    parser.add_argument("--rounds", type=int, default=15)
    given = parser.parse_args()
    w = guest_visits.network("guests-bench")
    try:
        measure(w, given)
    finally:
        w.close()


if __name__ == "__main__":
    main()
