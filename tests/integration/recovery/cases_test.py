#!/usr/bin/python3
# cases_test: a test follows every case of emergencies.md and leaving.md. It runs no command.
"""`cases.whole` fails if its test leaves a step out. So this checks that each page is given to that function by a test that the suite runs, and
that no block stands outside of the steps."""
import ast
import re
import unittest

import cases
from world import TOP

ENTRY_POINTS = ("emergencies", "leaving")
PAGES = sorted(f"{directory}/{page.stem}" for directory in ENTRY_POINTS for page in (cases.MANUAL / directory).glob("*.md"))


def is_registered(file, function):
    """A file runs as a whole, unless its line in CMakeLists.txt chooses cases from a list."""
    listed = (file.parent / "CMakeLists.txt").read_text()
    if re.search(rf"foreach\(.*\n.* {file.name} ARGS ", listed):
        return function.startswith("test_") and function.removeprefix("test_") in re.findall(r"\w+", listed)
    return f" {file.name} " in listed and function.startswith(("test_", "step_"))


def followed_pages(file):
    functions = {node.name: node for node in ast.walk(ast.parse(file.read_text())) if isinstance(node, ast.FunctionDef)}
    waiting = [name for name in functions if is_registered(file, name)]
    while waiting:
        function = functions.pop(waiting.pop(), None)
        for call in (node for node in ast.walk(function) if isinstance(node, ast.Call)) if function else ():
            called = ast.unparse(call.func)
            if called == "cases.whole":
                yield ast.literal_eval(call.args[1])
            elif called.startswith("self."):
                waiting.append(called.removeprefix("self."))


class Cases(unittest.TestCase):
    def test_a_test_follows_each_page(self):
        files = [file for file in TOP.glob("tests/integration/*/*_test.py") if "import cases\n" in file.read_text()]
        self.assertGreater(len(PAGES), 10)
        self.assertEqual(sorted({page for file in files for page in followed_pages(file)}), PAGES)

    def test_every_block_belongs_to_a_step(self):
        for page in ("emergencies", "guides/leaving", *PAGES):
            with self.subTest(page):
                blocks = re.findall(cases.BLOCK, (cases.MANUAL / f"{page}.md").read_text())
                in_steps = [block for step in cases.steps_of(page).values() for block in step.blocks] if page in PAGES else []
                self.assertEqual(len(blocks), len(in_steps))

    def test_each_page_shows_an_output(self):
        for page in PAGES:
            self.assertIn("text", [kind for step in cases.steps_of(page).values() for kind, _ in step.blocks], page)

    def test_another_output_is_noticed(self):
        shown = "The node n2 is revoked. …\n4 of 4 nodes …\n"
        self.assertIsNone(cases.missing_line(shown, "The node n2 is revoked. More.\nOther.\n4 of 4 nodes have it\n"))
        for printed in ("The node n2 is revoked. More.\n3 of 4 nodes have it\n", "The node n2 is revoked. More.\n14 of 4 nodes have it\n",
                        "4 of 4 nodes have it\nThe node n2 is revoked. More.\n"):
            self.assertEqual(cases.missing_line(shown, printed), "4 of 4 nodes …")


if __name__ == "__main__":
    unittest.main()
