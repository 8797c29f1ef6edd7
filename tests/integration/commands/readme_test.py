#!/usr/bin/python3
# readme_test: the C lines of README.md open a secret, and the commands of ARCHITECTURE.md show what its table says.
"""guides_test.py runs README.md's small network, and keep_test.py compares its output with the quickstart's."""
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import guides_test
import page_output
from world import TOP

PROGRAM = """#include <enfilade.h>
#include <stdio.h>

static void unlock(const void *key, size_t len)
{
    printf("unlocked with %.*s\\n", (int)len, (const char *)key);
}

int main(void)
{
LINES
}
"""
SHOWS = {  # what the command in each idea's row must print
    "The orchestrator": r"(?m)^gate +\d +n[14] +device,network .*\nvault +\d +n[23] +device ",
    "The chain's definition": r"(?s)\nstages:\n  - name: gate\n.*\n  - name: vault\n",
    "Chains generated from an application's needs": r"needs: not in r1, r2\n.*gate by n4, vault by n3",
    "What one stage hands to the next": r'(?s)"link_body": ?"[0-9a-f]+".*"link_body": ?"[0-9a-f]+"',
    "The distributed ledger": r"(?m)^n1: ok, \d+ entries\n(?s:.*)^n4: ok, \d+ entries$",
    "Gossip": r"(?m)^ +0 +\S+Z +start ",
}


def run_block(commands):
    """Runs them in a development network that has shop/db, and returns their output."""
    with tempfile.TemporaryDirectory(prefix="enf-readme-") as name:
        page, prefix = pathlib.Path(name, "page.md"), pathlib.Path(name, "prefix")
        page.write_text(f"# page\n```sh\nprintf 'open sesame' | enfilade secret put shop/db\n{commands}\n```\n")
        guides_test.make_prefix(prefix)
        passed, output = guides_test.run(page, prefix)
    assert passed, output
    return output


class Readme(unittest.TestCase):
    def test_the_c_lines_open_a_secret(self):
        [lines] = page_output.blocks((TOP / "README.md").read_text(), "c")
        output = run_block(f"cat >main.c <<'END'\n{PROGRAM.replace('LINES', lines)}END\n"
                           "cc -Wall -Wextra -Werror main.c $(pkg-config --cflags --libs enfilade) -o main\n(cd demo && ../main)")
        self.assertIn("unlocked with open sesame\n", output)

    def test_each_command_of_the_architecture_shows_its_idea(self):
        commands = dict(re.findall(r"(?m)^\| ([^|]+) \|.*\| `(enfilade [^`]+)` \|$", (TOP / "deploy/ARCHITECTURE.md").read_text()))
        self.assertEqual(list(commands), list(SHOWS))
        outputs = run_block("".join(f"echo ====\n{command}\n" for command in commands.values())).split("====\n")[1:]
        for idea, output in zip(commands, outputs, strict=True):
            with self.subTest(idea):
                self.assertRegex(output.removeprefix("open sesame"), SHOWS[idea])


if __name__ == "__main__":
    if subprocess.run([*guides_test.UNSHARE, "true"], check=False).returncode != 0:
        print("skipped: needs root, or namespaces for users")
        sys.exit(77)
    unittest.main()
