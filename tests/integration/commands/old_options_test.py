#!/usr/bin/python3
# old_options_test: today's `enfilade` knows every command and option in the manual of the last release, but for those of deleted.py.
"""The pages come from git's history. Each call gets --help as its last option. The program then parses the options before it, and runs nothing."""
import functools
import io
import re
import shlex
import subprocess
import tarfile
import unittest

import releases
import world
from deleted import PAGES_ABOUT_EARLIER_RELEASES, is_deleted

GIT = ["git", "-c", "safe.directory=*", "-C", world.TOP]
SUBSTITUTION = re.compile(r"[$<]\(([^()]*)\)")
BEFORE_CALL = r"^[ $]*|[|;&{] *|bin/|\b(?:sudo|exec|do|then|until|while|if|\w+=\S*|ssh \S+|docker exec \S+) "
CALL = re.compile(rf"""(?m)(?:{BEFORE_CALL})enfilade ((?:'[^']*'|"[^"]*"|(?!2>)[^'"|<>#&;)\n])+)""")


def pages_of(commit):
    releases.require_commit(commit)
    archive = subprocess.check_output([*GIT, "archive", commit, "README.md", "deploy/*.md"])
    with tarfile.open(fileobj=io.BytesIO(archive)) as pages:
        return {page.name: pages.extractfile(page).read().decode() for page in pages if page.isfile()}


def calls_in(page):
    """Yields the arguments of each call in the page's shell blocks, without those that are meant for another program."""
    for block in re.findall(r"(?ms)^ *```(?:sh|console)\b[^\n]*\n(.*?)^ *```$", page):
        scripts = [block.replace("\\\n", " ")]
        while inner := SUBSTITUTION.findall(scripts[0]):
            scripts = [SUBSTITUTION.sub("VALUE", scripts[0]), *scripts[1:], *inner]

        for call in CALL.findall("\n".join(scripts)):
            words = shlex.split(call) + ["--"]
            yield tuple(words[:words.index("--")])


@functools.cache
def refusal_of(words):
    """Returns the error, or None. If the last word is an option that takes a value, the second --help keeps the command from running."""
    done = subprocess.run([world.BIN / "enfilade", *words, "--help", "--help"], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=60, check=False)
    if done.returncode != 0:
        return done.stderr

    # The help does not count operands, so `approve` would take an unknown command below it for one. Its first line names those that it has.
    usage = tuple(done.stdout.partition(":")[0].split()[1:])
    has_stray_word = words[:len(usage)] == usage and len(words) > len(usage) and not words[len(usage)].startswith("-")
    return f"unknown command '{words[len(usage)]}'" if has_stray_word else None


def faults_in(page):
    return [f"enfilade {shlex.join(words)}: {refusal}" for words in calls_in(page)
            if not is_deleted(words) and (refusal := refusal_of(words)) is not None]


class OldOptions(unittest.TestCase):
    maxDiff = None

    def test_each_call_is_accepted(self):
        pages = pages_of(releases.COMMITS[releases.LAST])
        for name in PAGES_ABOUT_EARLIER_RELEASES:
            del pages[f"deploy/manual/{name}.md"]
        self.assertGreater(sum(len(list(calls_in(page))) for page in pages.values()), 150)
        self.assertEqual([f"{name}: {fault}" for name, page in pages.items() for fault in faults_in(page)], [])

    def test_an_unknown_option_or_command_is_noticed(self):
        for line in ("enfilade secret get shop/db --planted", "sudo enfilade add --workloads $(hostname) \\\n    --planted x",
                     'key=$(enfilade secret get "$(cat name)" --planted)', "true | enfilade run --planted -- true",
                     "enfilade planted", "enfilade secret planted", "enfilade approve planted ID"):
            with self.subTest(line):
                self.assertRegex("".join(faults_in(f"```sh host\n{line}\n```\n")), "unknown (option '--|command ')planted'")


if __name__ == "__main__":
    unittest.main(verbosity=2)
