#!/usr/bin/python3
# lint_test: the cache of tests/lint saves work, and hides no finding.
"""The real script and the real clang-tidy run in a small repository, whose first commit has the tag that names release 0.1."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import releases

TOP = pathlib.Path(__file__).resolve().parents[1]
PROJECT = "cmake_minimum_required(VERSION 4.4)\nproject(x C)\nadd_library(x OBJECT a.c b.c)\n"
DIVIDES = '#include "divisor.h"\nint a(int n)\n{\n    int divisor = DIVISOR;\n    return n / divisor;\n}\n'
HEADER = "#ifndef DIVISOR\n#define DIVISOR %d\n#endif\n"


class Cache(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="enf-lint-")))
        self.top = self.folder / "first"
        (self.top / "tests/lib").mkdir(parents=True)
        for name in ("tests/lint", "tests/releases", "tests/lib/cache.py", "tests/lib/releases.py", ".clang-tidy", ".gitignore"):
            shutil.copy(TOP / name, self.top / name)
        for words in ("init -q", "add .", "-c user.name=test -c user.email=test@example.net commit -qm first", f"tag {releases.COMMITS['0.1']}"):
            subprocess.run(["git", *words.split()], cwd=self.top, check=True)
        for name, text in {"CMakeLists.txt": PROJECT, "a.c": DIVIDES, "b.c": "int b;\n", "divisor.h": HEADER % 2}.items():
            (self.top / name).write_text(text)
        self.configure()

    def configure(self, flags=""):
        subprocess.run(["cmake", "-G", "Ninja", "-B", "build/gcc", f"-DCMAKE_C_FLAGS={flags}"], cwd=self.top, stdout=subprocess.DEVNULL, check=True)

    def lint(self, code, text, part="1/1", options=()):
        done = subprocess.run([self.top / "tests/lint", "--part", part, *options], env=os.environ | {"ENFILADE_CACHE": str(self.folder / "cache")},
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertIn(text, done.stdout)

    def test_parts_cover_all_files_and_another_clone_reuses_their_results(self):
        self.lint(0, "a.c: nothing\nclang-tidy: 0 of 1 files", part="1/2")
        self.lint(0, "b.c: nothing\nclang-tidy: 0 of 1 files", part="2/2")
        self.top = shutil.copytree(self.top, self.folder / "second", ignore=shutil.ignore_patterns("build"))
        self.configure()
        self.lint(0, "2 of 2 files were unchanged")

    def test_since_checks_only_the_changed_files_and_their_headers(self):
        for words in ("add .", "-c user.name=test -c user.email=test@example.net commit -qm second"):
            subprocess.run(["git", *words.split()], cwd=self.top, check=True)
        (self.top / "b.c").write_text("int c;\n")
        self.lint(0, "b.c: nothing\nclang-tidy: 0 of 1 files", options=["--since", "HEAD"])
        (self.top / "divisor.h").write_text(HEADER % 0)
        self.lint(1, "Division by zero", options=["--since", "HEAD"])

    def test_a_changed_header_option_or_configuration_is_checked_again(self):
        self.lint(0, "0 of 2 files")
        (self.top / "divisor.h").write_text(HEADER % 0)
        for _ in range(2):  # a finding is never cached
            self.lint(1, "Division by zero")
        (self.top / "divisor.h").write_text(HEADER % 2)
        self.lint(0, "2 of 2 files")
        self.configure("-DDIVISOR=0")
        self.lint(1, "Division by zero")
        self.configure()
        (self.top / ".clang-tidy").write_text("Checks: '-*,readability-identifier-length'\nWarningsAsErrors: '*'\n")
        self.lint(1, "is too short")


if __name__ == "__main__":
    unittest.main(verbosity=2)
