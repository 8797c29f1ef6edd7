#!/usr/bin/python3
# order_bench: entries and processor time of the whole network for one walk, and what FRONTIER entries are of that.
"""Real nodes on loopback, and a confirmed chain of two visits. What an idle network uses meanwhile is taken off. The share of FRONTIER
entries is by their number: each is replicated like a grant. ENFILADE_BIN: folder of the programs."""
import argparse
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))

import crowd


def run(mesh: crowd.Mesh, *arguments: object) -> None:
    done = mesh.enfilade(*arguments)
    assert done.code == 0, done.err


def used(mesh: crowd.Mesh) -> tuple[float, float, int, int]:
    """-> seconds, processor seconds, entries, grants"""
    mesh.settle(120)
    rows = [row for row in mesh.status().values() if row["role"] == "hsm"]
    return (time.monotonic(), sum(crowd.cost(pid)["cpu"] for pid in mesh.processes()), sum(row["tree_size"] for row in rows),
            sum(row["counters"]["releases"] for row in rows))


def measure(mesh: crowd.Mesh, walks: int, pause_s: float) -> None:
    for file in mesh.net.glob("nodes/*/node.yaml"):
        file.write_text(file.read_text().replace("  frontier_s: 1\n", ""))
    (mesh.dir / "secret").write_text("open sesame")
    run(mesh, "seal", "--operation", "unlock", "--policy", mesh.net / "config/policy-default.note", "--stage", "gate:1:n1,n2", "--stage",
        "vault:1:n3,n4", "--owner-key", mesh.net / "keys/owner-owner.pem", "--in", mesh.dir / "secret", "--out", mesh.net / "config/e.note")
    mesh.localnet("start")
    mesh.settle(120)
    run(mesh, "open", "unlock")
    time.sleep(65 * bool(pause_s))  # the FRONTIER entries of the start
    first = used(mesh)
    time.sleep(20 * pause_s)  # the idle network
    second = used(mesh)
    for _ in range(walks):
        run(mesh, "open", "unlock")
        time.sleep(pause_s)
    seconds, cpu, entries, grants = (b - a for a, b in zip(second, used(mesh)))
    assert grants >= 2 * walks
    cpu -= seconds * (second[1] - first[1]) / (second[0] - first[0])
    print(f"{len(mesh.nodes)} nodes, a walk: {grants / walks:.2f} grants and {(entries - grants) / walks:.2f} FRONTIER entries; "
          f"{cpu / walks:.3f} s of processor time, {cpu / walks * (entries - grants) / entries:.3f} s of it for these", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, nargs="+", default=[7, 40])
    parser.add_argument("--walks", type=int, default=100)
    parser.add_argument("--pause", type=float, default=1, help="seconds between two walks")
    given = parser.parse_args()
    for count in given.nodes:
        mesh = crowd.Mesh("order", count)
        try:
            measure(mesh, given.walks, given.pause)
        finally:
            mesh.close()


if __name__ == "__main__":
    main()
