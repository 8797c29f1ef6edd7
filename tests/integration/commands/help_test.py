#!/usr/bin/python3
# help_test: every command has its own help with a valid example, and the commands and options of the last release still exist.
import functools
import os
import pathlib
import re
import subprocess
import unittest

import releases
from deleted import DELETED_COMMANDS, DELETED_OPTIONS

TOP = pathlib.Path(__file__).resolve().parents[3]
ENFILADE = pathlib.Path(os.environ.get("ENFILADE_BIN", TOP / "build/gcc/bin")) / "enfilade"
WIDTH_MAX = 120


def enfilade(*words):
    return subprocess.run([ENFILADE, *words], capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=60, check=False)


@functools.cache
def help_of(path):
    done = enfilade(*path.split(), "--help")
    assert (done.returncode, done.stderr) == (0, ""), f"{path} --help: {done}"
    return done.stdout


def listed(text):
    return re.findall(r"^  ([a-z][a-z -]*?) +[A-Z]", text, re.M)


def options_of(path):
    section = re.search(r"^Options:\n(.*?)\n\n", help_of(path), re.M | re.S)
    return set(re.findall(r"^  (--[a-z0-9-]+)", section[1], re.M)) if section else set()


class HelpTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.paths = enfilade("help", "--list").stdout.splitlines()
        cls.commands = listed(enfilade("help", "--all").stdout)

    def test_the_short_help_has_the_usual_commands(self):
        shown = listed(enfilade("--help").stdout)
        self.assertLess({"run", "secret put", "add", "revoke", "halt", "sign", "approve"}, set(shown))
        self.assertLessEqual(len(shown), 22)
        self.assertLess(set(shown), set(self.commands))

    def test_the_topics_hold_every_command_once(self):
        topics = re.search(r"one topic:\n((?:  .*\n)+)", enfilade("--help").stdout)[1].split()
        self.assertEqual([path for topic in topics for path in listed(enfilade("help", topic).stdout)], self.commands)
        self.assertEqual(set(topics) & set(self.paths), set(), "`help WORD` must have one meaning")

    def test_a_group_lists_its_commands(self):
        for group in set(self.paths) - set(self.commands):
            with self.subTest(group):
                self.assertEqual(listed(help_of(group)), [path for path in self.commands if path.startswith(group + " ")])
                alone = enfilade(*group.split())
                self.assertEqual((alone.returncode, alone.stdout, alone.stderr), (2, "", help_of(group)))
                unknown = enfilade(*group.split(), "frobnicate")
                self.assertEqual(unknown.returncode, 2)
                self.assertIn("unknown command 'frobnicate'", unknown.stderr)

    def test_each_command_has_its_own_text(self):
        for path in self.commands:
            with self.subTest(path):
                text = help_of(path)
                self.assertRegex(text, rf"\Aenfilade {path}[ :]")
                self.assertLessEqual(max(len(line) for line in text.splitlines()[1:]), WIDTH_MAX)
        self.assertEqual(enfilade("help", "secret", "put").stdout, help_of("secret put"))

    def test_examples_use_the_command_and_its_options(self):
        for path in self.commands:
            with self.subTest(path):
                example = re.search(r"^Example:\n(.*?)\n\nExit codes", help_of(path), re.M | re.S)[1].replace("\\\n", " ")
                uses = re.findall(rf"\benfilade {path}(?: ([^|;\n]*)|$)", example, re.M)
                self.assertTrue(uses, example)
                for use in uses:
                    words = use.partition(" -- ")[0].split()
                    if not words or f"{path} {words[0]}" not in self.commands:
                        self.assertLessEqual({word.partition("=")[0] for word in words if word.startswith("--")}, options_of(path))

    def test_common_options_have_one_description(self):
        texts = "".join(map(help_of, self.commands))
        self.assertEqual(len(set(re.findall(r"^  --json +(.*)", texts, re.M))), 1)
        self.assertEqual(len(set(re.findall(r"^  --config FILE +(.*client\.yaml.*)", texts, re.M))), 1)

    def test_options_may_precede_the_last_word(self):
        self.assertEqual(enfilade("approve", "--key", "no", "yes", "--help").stdout, help_of("approve yes"))
        self.assertEqual(enfilade("approve", "--key", "yes", "--help").stdout, help_of("approve"))
        self.assertEqual(enfilade("audit", "--config", "show", "--json", "status", "--help").stdout, help_of("audit status"))

    def test_only_the_listed_commands_and_options_of_the_last_release_are_gone(self):
        """The completion of that release lists each of its commands with the options that its help gave."""
        completion = (releases.programs(releases.LAST).parent / "completion/enfilade").read_text()
        rows = dict(re.findall(r"\['enfilade (.*)'\]='(.*)'", completion))
        self.assertEqual(set(rows) - set(self.paths), set(DELETED_COMMANDS))

        lost = {(path, option) for path in self.commands for option in rows.get(path, "").split()
                if option.startswith("--") and option not in options_of(path) and enfilade(*path.split(), option, "1", "--help").returncode != 0}
        self.assertEqual(lost, set(DELETED_OPTIONS))


if __name__ == "__main__":
    unittest.main()
