#!/usr/bin/python3
# start_test: tests deploy/lib.sh without root, without sudo, with a sudo that refuses, with old tools, and in a checkout that was moved.
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[3]
MISSING = "libuv1-dev"
# The machine is played by programs that stand before all others; "calls" has what they were asked.
PLAYED = {
    "id": '[ "$*" = -u ] && echo 1000 || echo somebody',
    "dpkg-query": f'[ "$4" = {MISSING} ] && [ ! -e "$HERE/{MISSING}" ] || echo installed',
    "apt-cache": ":",
    "apt-get": f'echo "apt-get $*" >>"$HERE/calls"; [ "$1" = update ] || touch "$HERE/{MISSING}"',
}
SUDO = 'echo "sudo $*" >>"$HERE/calls"; shift; exec "$@"'
SUDO_REFUSES = 'echo "sudo: a terminal is required to read the password" >&2; exit 1'


class StartTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="enf-start-")
        self.addCleanup(folder.cleanup)
        self.here = pathlib.Path(folder.name)

    def shell(self, script, top=TOP, programs=None):
        """-> (exit code, what it said); with programs, nothing else than these and /usr/bin without sudo is there"""
        env = {**os.environ, "HERE": str(self.here)}
        if programs is not None:
            place = self.here / "bin"
            place.mkdir()
            for program in pathlib.Path("/usr/bin").iterdir():
                if program.name != "sudo" and program.name not in programs:
                    (place / program.name).symlink_to(program)
            for name, text in programs.items():
                (place / name).write_text(f"#!/bin/sh\n{text}\n")
                (place / name).chmod(0o755)
            env["PATH"] = str(place)
        done = subprocess.run(["/bin/bash", "-c", f'set -euo pipefail; top=$1; . "{TOP}/deploy/lib.sh"; {script}', "sh", top], env=env,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
        return done.returncode, done.stdout

    def calls(self):
        file = self.here / "calls"
        return file.read_text() if file.exists() else ""

    def test_without_root_and_sudo_it_says_what_to_do(self):
        code, said = self.shell("packages_need build; echo went on", programs=PLAYED)
        self.assertEqual((code, self.calls()), (2, ""), said)
        self.assertIn(f"as root: apt-get update && apt-get install --no-install-recommends {MISSING}", said)
        self.assertNotIn("went on", said)

    def test_a_user_with_sudo_is_asked_for_the_packages_alone(self):
        code, said = self.shell("packages_need build; packages_need build; echo went on as $(id -u)", programs={**PLAYED, "sudo": SUDO})
        self.assertEqual(code, 0, said)
        self.assertIn("went on as 1000", said)
        self.assertRegex(self.calls(), rf"\Asudo -- apt-get update .*\napt-get update .*\nsudo -- env .*apt-get install .*\n"
                                       rf"apt-get install .* {MISSING}\n\Z")

    def test_a_sudo_that_cannot_ask_for_the_password(self):
        code, said = self.shell("packages_need build; echo went on", programs={**PLAYED, "sudo": SUDO_REFUSES})
        self.assertEqual(code, 2, said)
        self.assertIn("a terminal is required", said)
        self.assertIn(f"as root: apt-get update && apt-get install --no-install-recommends {MISSING}", said)
        self.assertNotIn("went on", said)

    def toolchain_need(self, **programs):
        """In a clone that has no build/toolchain, and with this machine's tools unless they are played."""
        top = self.here / "clone"
        top.mkdir()
        (top / "deploy").symlink_to(TOP / "deploy")
        own = {name: f'exec "{shutil.which(name)}" "$@"' for name in ("cc", "cmake")}
        return self.shell("toolchain_need; echo went on", top, own | {"micromamba": "exit 1"} | programs)

    def test_tools_that_are_new_enough_are_used(self):
        self.assertEqual(self.toolchain_need(cmake="echo cmake version 4.10.0"), (0, "went on\n"))

    def test_an_old_cmake_stops_it_if_no_other_can_be_installed(self):
        code, said = self.toolchain_need(cmake="echo cmake version 4.3.4")
        self.assertEqual(code, 2, said)
        self.assertRegex(said, r"micromamba could not install.*\n.*needs GCC 16 or Clang 22, and CMake 4\.4: .*\n\Z")

    def test_an_old_compiler_stops_it_too(self):
        code, said = self.toolchain_need(cc=f'exec "{shutil.which("cc")}" -U__GNUC__ -D__GNUC__=15 "$@"')
        self.assertEqual(code, 2, said)
        self.assertIn("needs GCC 16", said)

    def test_a_checkout_that_was_copied_or_moved_is_built_anew(self):
        first, copy, moved = (self.here / name for name in ("first", "a copy", "moved"))
        first.mkdir()
        (first / "CMakeLists.txt").write_text("cmake_minimum_required(VERSION 4.4)\nproject(x NONE)\n"
                                              "add_custom_target(x ALL ${CMAKE_COMMAND} -E copy ${CMAKE_SOURCE_DIR}/text made)\n")
        (first / "text").write_text("one")
        build = 'build_in "$top/build/x"; build_in "$top/build/x"'
        self.assertEqual(self.shell(build, first), (0, ""))
        shutil.copytree(first, copy)
        (copy / "text").write_text("two")
        plain = subprocess.run(["cmake", "-S", copy, "-B", copy / "build/x"], capture_output=True, check=False)
        self.assertNotEqual(plain.returncode, 0, "by itself CMake refuses such a folder")
        code, said = self.shell(build, copy)
        self.assertEqual((code, said.count("is rebuilt")), (0, 1), said)
        copy.rename(moved)
        code, said = self.shell(build, moved)
        self.assertEqual((code, said.count("is rebuilt")), (0, 1), said)
        self.assertEqual([(place / "build/x/made").read_text() for place in (first, moved)], ["one", "two"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
