#!/usr/bin/python3
# lmdb_test: the build refuses an LMDB whose file format would make every node lose its store.
"""It only configures, with an lmdb.pc that states another version."""
import os
import pathlib
import subprocess
import tempfile
import unittest

from world import TOP


class Lmdb(unittest.TestCase):
    def configure(self, version, *options):
        with tempfile.TemporaryDirectory(prefix="enf-lmdb-") as name:
            top = pathlib.Path(name)
            (top / "lmdb.pc").write_text(f"Name: lmdb\nDescription: LMDB\nVersion: {version}\nLibs: -llmdb\n")
            done = subprocess.run(["cmake", "-G", "Ninja", "-S", TOP, "-B", top / "build", "-DTESTS=OFF", *options],
                                  env={**os.environ, "PKG_CONFIG_PATH": name}, capture_output=True, text=True, check=False)
            return (top / "build/build.ninja").exists(), " ".join(done.stderr.split())

    def test_only_the_format_of_the_stores_is_built(self):
        self.assertTrue(self.configure("0.9.35")[0])
        is_configured, said = self.configure("1.0.0")
        self.assertFalse(is_configured)
        self.assertIn("another file format", said)

    def test_a_client_needs_no_lmdb(self):
        self.assertTrue(self.configure("1.0.0", "-DCLIENT_ONLY=ON")[0])


if __name__ == "__main__":
    unittest.main()
