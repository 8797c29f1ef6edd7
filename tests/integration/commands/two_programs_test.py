#!/usr/bin/python3
# two_programs_test: tests how `enfilade` works without `enfilade-admin`, and which file of that name it runs.
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from world import BIN, TOP

NOBODY = 65534
WORKLOAD_COMMANDS = re.findall(r'^WORKLOAD\(\w+, "(.+?)"', (TOP / "orchestrator/cli/command_table.h").read_text(), re.M)


class TwoPrograms(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(tempfile.mkdtemp(prefix="enfilade-two-programs-"))
        self.addCleanup(shutil.rmtree, self.top)
        subprocess.run(["cmake", "--install", BIN.parent, "--component", "client", "--prefix", self.top], check=True, capture_output=True)
        self.program = self.top / "bin/enfilade"

    def enfilade(self, *words, code=0, program=None):
        done = subprocess.run([program or self.program, *words], cwd=self.top, env={**os.environ, "PATH": f"{self.top}/other:.:/usr/bin"},
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def place_admin(self, directory):
        """Writes a script in place of enfilade-admin that prints its arguments."""
        script = self.top / directory / "enfilade-admin"
        script.parent.mkdir(exist_ok=True)
        script.write_text('#!/bin/sh\nprintf "[%s]" "$@"\nexit 7\n')
        script.chmod(0o755)
        return script

    def test_the_thin_program_has_the_commands_of_a_workload(self):
        self.assertEqual([path for path in self.top.rglob("*") if path.is_file()], [self.program])
        self.assertLessEqual({"run", "open", "list", "sign", "decrypt", "enroll", "agent", "agent files", "secret get"}, set(WORKLOAD_COMMANDS))
        for path in WORKLOAD_COMMANDS:
            self.assertIn(f"enfilade {path}", self.enfilade(*path.split(), "--help"))
        self.assertIn("secret put", self.enfilade("--help"))

    def test_another_command_says_what_to_install(self):
        for words in (["secret", "put", "db"], ["network", "status", "--help"], ["secret", "--config", "x", "list"]):
            self.assertIn("Install the package `enfilade`", self.enfilade(*words, code=2))
        error = json.loads(self.enfilade("secret", "list", "--json", code=2))
        self.assertEqual((error["error"], error["exit_code"]), ("config", 2))
        self.assertIn("enfilade-admin", error["text"])

    def test_arguments_and_the_exit_code_pass_unchanged(self):
        self.place_admin("bin")
        self.assertEqual(self.enfilade("secret", "--json", "put", "a b", "", "--", "-h", code=7), "[secret][--json][put][a b][][--][-h]")

    def test_only_the_real_directory_of_the_program_counts(self):
        for directory in ("other", "sbin", "."):
            self.place_admin(directory)
        link = self.top / "other/enfilade"
        link.symlink_to(self.program)
        for program in (self.program, link):
            self.assertIn("Install the package", self.enfilade("plan", code=2, program=program))
        shutil.copy(BIN / "enfilade-admin", self.top / "bin")
        self.assertIn("enfilade plan", self.enfilade("plan", "--help", program=link))

    def test_a_file_that_more_users_can_write_is_refused(self):
        self.place_admin("bin").chmod(0o757)
        self.assertIn("was not run", self.enfilade("plan", code=2))

    @unittest.skipUnless(os.geteuid() == 0, "only root can give a file to another user")
    def test_a_file_or_link_of_another_user_is_refused(self):
        script = self.place_admin("bin")
        os.chown(script, NOBODY, NOBODY)
        self.assertIn("was not run", self.enfilade("plan", code=2))
        script.unlink()
        script.symlink_to(self.place_admin("other"))
        self.assertEqual(self.enfilade("plan", code=7), "[plan]")
        os.lchown(script, NOBODY, NOBODY)
        self.assertIn("was not run", self.enfilade("plan", code=2))


if __name__ == "__main__":
    unittest.main()
