#!/usr/bin/python3
# once_test: deploy/quickstart and tests/run compile each file of the product with the same command, so ninja compiles it once.
"""Both only configure here, in a directory of links to the sources."""
import os
import pathlib
import subprocess
import tempfile
import unittest

from world import TOP

PRODUCT = ("orchestrator/all", "node/all", "test_bin")


class Once(unittest.TestCase):
    def test_the_tests_use_the_quickstarts_objects(self):
        with tempfile.TemporaryDirectory(prefix="enf-once-") as name:
            top = pathlib.Path(name)
            for entry in TOP.iterdir():
                if entry.name != "build":
                    (top / entry.name).symlink_to(entry)

            def run(line):
                environment = {key: value for key, value in os.environ.items() if key != "SUDO_USER"}
                return subprocess.check_output(["bash", "-euc", line], cwd=top, env=environment, text=True)

            def compilations(*targets):
                return {line for line in run(f"ninja -C build/release -t commands {' '.join(targets)}").splitlines() if " -c " in line}

            run("top=$PWD; . deploy/lib.sh; TARGETS=build.ninja build_product")
            product = compilations(*PRODUCT)
            self.assertGreater(len(product), 900)
            self.assertEqual([line for line in compilations("all") if "_test.c" in line], [], "the quickstart builds no test")

            run("tests/run --list")
            self.assertEqual(product - compilations("all"), set())


if __name__ == "__main__":
    unittest.main()
