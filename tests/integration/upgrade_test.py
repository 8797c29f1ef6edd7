#!/usr/bin/python3
# upgrade: a network of the last release gets today's programs node by node, and goes back.
"""The old programs are built from their commit. Clients walk all the while: each refusal must be
one that says "not now", and each answer must have its entry in a quorum of copies. After each node
its log reaches all mirrors, and the commands of both releases open the secret."""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
import books
import copies
import load
import world

RELEASE = "9ff00ff"
BUILD = """set -eo pipefail
git -c safe.directory="$1" -C "$1" archive "$2" | tar -x
cmake -G Ninja -S . -B build -DTESTS=OFF -DCMAKE_BUILD_TYPE=None >/dev/null
ninja --quiet -C build enfilade enfilade-node enfilade-tokend"""


class Upgrade(unittest.TestCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="enf-release-"))
        subprocess.run(["bash", "-c", BUILD, "bash", world.TOP, RELEASE], cwd=folder, check=True)
        self.old, self.new = pathlib.Path(folder) / "build/bin", world.BIN.resolve()
        world.BIN = self.old
        self.w = world.World("upgrade", start=False)
        self.addCleanup(self.w.close)
        load.add_operation(self.w, ["device: enrolled"])
        load.raise_limits(self.w, begins_per_minute=1000000)
        self.w.localnet("start")

    def all_mirrors_hear(self, author):
        size = len(copies.read_log(self.w, author, author).entries)
        for holder in world.HSM:
            world.until(lambda: len(copies.read_log(self.w, holder, author).entries) >= size,
                        20, f"{holder} holds {author}'s log")

    def replace(self, node, programs):
        self.w.localnet("stop", node)
        self.w.localnet("start", node, env={"ENFILADE_BIN": str(programs)})
        self.assertTrue(os.path.samefile(f"/proc/{self.w.pid(node)}/exe", programs / "enfilade-node"))
        if node in world.HSM:
            self.all_mirrors_hear(node)
        for world.BIN in (self.old, self.new):
            done, _ = self.w.walk()
            self.assertEqual(done.code, 0, f"{world.BIN}, after {node}: {done.err}")

    def test_there_and_back(self):
        with load.Load(self.w, 2, "upgrade", rest_s=1) as running:
            for programs in (self.new, self.old):
                for node in ("c1", *world.HSM):
                    self.replace(node, programs)
                    self.assertTrue(running.alive())
        self.assertGreater(running.counts["walks"], 2)
        heads = copies.Heads(self.w.document("roster"))
        heads.add_visits(running.visits)
        logs = books.read(self.w, {node: max(sizes, default=0) for node, sizes in heads.seen.items()})
        self.assertEqual(copies.judge_heads(heads.seen, logs), [])
        self.assertEqual(copies.judge_answers(logs, copies.read(self.w), running.visits), [])
        verified = self.w.enfilade("audit", "verify")
        self.assertEqual(verified.code, 0, verified.out + verified.err)


if __name__ == "__main__":
    unittest.main(verbosity=2)
