#!/usr/bin/python3
# keep_test: deploy/quickstart from end to end, and every command that --keep prints, run exactly as printed.
"""Runs twice, in a folder with a space in its name. Negative control: altered transcripts."""
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import unittest

import page_output
import wording
import world
from story import story

QUICKSTART = world.TOP / "deploy/quickstart"
CHECK = world.TOP / "tests/check_quickstart"
ROWS = "1|Ada|0-\n2|Grace|A+\n3|Edsger|B+\n"
SECONDS = 400  # with the build


def invoking_user(sources, **env):
    """As whom quickstart goes on after the packages."""
    script = f'top=$1; . "{world.TOP}/deploy/lib.sh"; invoking_user'
    return world.execute(["bash", "-c", script, "sh", sources], {**os.environ, **env}).out


USER = invoking_user(world.TOP)  # who plays with the network, too
AS_USER = ["runuser", "-u", USER, "--"] if os.geteuid() == 0 and USER != "root" else []
ENVIRONMENT = {key: value for key, value in os.environ.items() if not key.startswith("ENFILADE_")}  # as a newcomer's
ENVIRONMENT["ENFILADE_SPREAD"] = "no"  # but n1 is asked first: its log is looked at

# What each printed command must show, by its beginning; all of them end with exit code 0.
SHOWS = (
    ("export PATH=", r"\A\Z"),
    ("enfilade network status", r"(?ms)^n7 +hsm +ok .*^c1 +config +none "),
    ("enfilade run unlock-db", r"vault +2? *.*" + re.escape(ROWS)),
    ("enfilade chain show", r"vault.*n3.*n4.*n5"),
    ("enfilade chain generate", r"\A(?s:.*)enfilade: chain/v1\n(?s:.*)n7"),
    ("enfilade document show", r"db-policy"),
    ("enfilade audit show n1", r"(?m)^ +\d+ +\S+Z +grant "),
    ("enfilade audit explain", r"factor evidence:tpm2: NOT MET; expected .*, got "),
    ("enfilade audit verify", r"n1: ok, \d+ entries\n(?s:.*)n7: ok, \d+ entries\n"),
    ("LOCALNET kill", r"\A\Z"),
    ("LOCALNET start", r"\A\Z"),
    ("QUICKSTART --stop", r"enfilade: stopped; .* can be removed"),
)


class Shell:
    """One bash that runs commands as a person would type them; each with its exit code and output."""

    def __init__(self, folder):
        self.bash = subprocess.Popen([*AS_USER, "bash", "--norc"], cwd=folder, env=ENVIRONMENT, stdin=subprocess.PIPE,
                                     stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def run(self, command):
        """-> (exit code, output)"""
        self.bash.stdin.write(f"{command}\necho \"$?=code\"\n")
        self.bash.stdin.flush()
        output = ""
        for line in self.bash.stdout:
            found = re.fullmatch(r"(.*?)(\d+)=code\n", line)
            if found:
                return int(found[2]), output + found[1]
            output += line
        raise AssertionError(f"the shell ended during: {command}")

    def close(self):
        self.bash.stdin.close()
        self.bash.wait(60)
        self.bash.stdout.close()


class UserTest(unittest.TestCase):
    @unittest.skipIf(os.geteuid() != 0, "only root goes on as another")
    def test_root_goes_on_as_who_called_sudo_if_that_user_can_write_the_sources(self):
        with tempfile.TemporaryDirectory() as folder:
            self.assertEqual(invoking_user(folder, SUDO_USER="nobody"), "root")
            shutil.chown(folder, "nobody")
            self.assertEqual(invoking_user(folder, SUDO_USER="nobody"), "nobody")


class TpmTest(unittest.TestCase):
    def test_stop_returns_once_the_process_is_gone(self):
        """Its files go first: a swtpm that takes a second for the rest still runs then."""
        with tempfile.TemporaryDirectory(prefix="enf-tpm-") as folder:
            slow = pathlib.Path(folder, "swtpm")
            slow.write_text(f"#!/bin/sh\nexec strace -D -f -o {folder}/calls -e trace=exit_group "
                            f"-e inject=exit_group:delay_enter=1000000 {shutil.which('swtpm')} \"$@\"\n")
            slow.chmod(0o755)
            tpm = world.TOP / "deploy/examples/tpm"
            subprocess.run([tpm, "start", f"{folder}/d"], env={**os.environ, "PATH": f"{folder}:{os.environ['PATH']}"}, check=True,
                           timeout=60, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)  # no pipe: strace would keep it open
            process = pathlib.Path("/proc", pathlib.Path(folder, "d/tpm.pid").read_text().strip(), "cmdline")
            self.assertIn(folder.encode(), process.read_bytes())
            self.assertEqual(world.execute([tpm, "stop", f"{folder}/d"]).code, 0)
            self.assertEqual(process.read_bytes() if process.exists() else b"", b"")  # nobody may have reaped it yet


@story
class KeepTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.base = pathlib.Path(tempfile.mkdtemp(prefix="enf-keep-"))
        if AS_USER:
            shutil.chown(cls.base, USER)
        cls.dir, cls.json = cls.base / "quick start", cls.base / "transcript.json"  # a space in the name must not matter
        cls.first = cls.quickstart("--keep", "--json", cls.json, cls.dir)

    @classmethod
    def tearDownClass(cls):
        if (cls.dir / ".enfilade-quickstart").exists():
            cls.quickstart("--stop", cls.dir)
        shutil.rmtree(cls.base, ignore_errors=True)

    @classmethod
    def quickstart(cls, *arguments, **env):
        return world.execute([QUICKSTART, *arguments], {**ENVIRONMENT, **env}, SECONDS)

    def left_running(self):
        """Processes that have something to do with the folder."""
        found = []
        for file in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
            try:
                if str(self.dir).encode() in file.read_bytes() and int(file.parent.name) != os.getpid():
                    found.append(file.parent.name)
            except OSError:
                pass
        return found

    def step_1_it_says_what_it_does_and_ends_well(self):
        self.assertEqual(self.first.code, 0, self.first.err)
        self.assertIn(ROWS, self.first.out)
        self.assertEqual(self.first.err.splitlines()[-1], "enfilade: ok")
        for words in (r"gate +1 +n1 +device,network,evidence:tpm2 +\d", "evidence:tpm2: NOT MET; expected", "the secret opens again",
                      *(code + r" +denial [0-9a-f]{32}" for code in ("evidence", "device", "network", "time")),
                      r"n5: ALTERED: entry 3: stored hash [0-9a-f]{64}, recomputed [0-9a-f]{64}"):
            self.assertRegex(self.first.err, words)
        self.assertIn("stage vault: 1 of 2 members", (self.dir / "quickstart.log").read_text())

        self.assertLessEqual(len((self.first.err + ROWS).splitlines()), 60)  # stdout has the rows, and what --keep adds
        self.assertTrue(self.first.out.startswith(ROWS + "\nThe network is running"), self.first.out)
        self.assertNotRegex(self.first.err, "envelope|generation|seal")

    def step_1_the_readme_shows_its_output(self):
        """Slots, nodes, times, entries and ids differ from run to run."""
        def steady(text):
            return re.sub(r"[0-9a-f]{32}|(?<= )n?[\d.]+(?= +(?:n\d|\d|device)|$)", "N", text, flags=re.M)

        shown = page_output.blocks((world.TOP / "README.md").read_text(), "text")[0]
        self.assertRegex(shown, r"(?s) gate .* denial ")
        self.assertTrue(page_output.is_printed(steady(shown), steady(self.first.err)), self.first.err)
        self.assertFalse(page_output.is_printed(steady(shown.replace("final", "last")), steady(self.first.err)))

    def step_2_the_transcript_holds(self):
        judged = world.execute([CHECK, self.json])
        self.assertEqual(judged.code, 0, judged.err)
        self.assertRegex(judged.out, r"denials: 4 found in the ledgers, 5 exit codes")
        self.assertRegex(judged.out, r"ledgers: 7 logs")
        transcript = json.loads(self.json.read_text())
        for change in (lambda t: t["denials"][0].update(code="quota"), lambda t: t["exit_codes"].update(unseal=3),
                       lambda t: t["walk"]["visits"].pop(), lambda t: t.update(root_hash="00" * 32)):
            altered = json.loads(json.dumps(transcript))
            change(altered)
            file = self.base / "altered.json"
            file.write_text(json.dumps(altered))
            self.assertEqual(world.execute([CHECK, file]).code, 1)

    def step_3_the_printed_commands_work(self):
        commands = re.findall(r"(?m)^    \$ (.*)$", self.first.out)
        self.assertGreaterEqual(len(commands), 12, self.first.out)
        self.assertTrue(self.left_running(), "--keep left the network running")
        shell, shown = Shell("/"), set()
        try:
            for command in commands:
                with self.subTest(command):
                    code, output = shell.run(command)
                    self.assertEqual(code, 0, output)
                    start, pattern = self.expected(command)
                    shown.add(start)
                    self.assertRegex(output, re.compile(pattern, re.DOTALL if "(?s" not in pattern and "(?m" not in pattern else 0))
        finally:
            shell.close()
        self.assertEqual(shown, {start for start, _ in SHOWS})
        self.assertEqual(self.left_running(), [])

    def expected(self, command):
        plain = command.replace(str(world.TOP / "deploy/localnet"), "LOCALNET").replace(str(QUICKSTART), "QUICKSTART")
        rows = [row for row in SHOWS if plain.startswith(row[0])]
        self.assertEqual(len(rows), 1, f"keep_test does not know what this shows: {command}")
        return rows[0]

    def step_4_twice_works_and_leaves_nothing_running(self):
        again = self.quickstart("--evidence", "snp", self.dir)
        self.assertIn("the secret of mixed\nthe secret of guest\n", again.out, again.err)
        self.assertRegex(again.err, r"(?m)^gate .* evidence:snp .*\n(vault .* evidence:tdx .*\n)+final .* evidence:tpm2 ")
        self.assertEqual(again.code, 0, again.err)
        self.assertEqual(again.err.splitlines()[-1], "enfilade: ok")
        self.assertEqual(self.left_running(), [])

    def refused(self, code, words, *arguments, **env):
        done = self.quickstart(*arguments, **env)
        self.assertEqual((done.code, done.out), (code, ""), done.err)
        self.assertEqual(len(done.err.splitlines()), 1, done.err)
        self.assertRegex(done.err, words)

    def step_5_one_clear_error(self):
        target = self.base / "other"
        self.quickstart("--stop", self.dir)  # when this test runs alone
        with socket.create_server(("127.0.0.14", world.PORT)):
            self.refused(2, rf"127\.0\.0\.14:7600 {wording.PORT_IN_USE}; .*--stop DIR", target)
        self.refused(2, r"has only \d+ MiB free: quickstart needs \d+ MiB; choose another directory", target,
                     QUICKSTART_DISK_KIB=str(1 << 50))
        target.mkdir(exist_ok=True)
        (target / "mine").write_text("a file")
        (target / "quickstart").mkdir(exist_ok=True)  # a name that anybody may have there
        self.refused(2, "is not empty and was not created by quickstart: choose another directory", target)
        self.assertEqual((target / "mine").read_text(), "a file")
        self.refused(2, "does not contain a quickstart network", "--stop", target)
        self.assertEqual(self.quickstart("--bogus").code, 2)
        self.assertEqual(self.quickstart("--help").code, 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
