#!/usr/bin/python3
# names_test: the advice of every finding of status is followed by some test, or README.md says why it is not.
"""A test that claims a name with `@cures` checks that claim when it runs."""
import re
import unittest

from finding_names import NAMES
from world import TOP

TESTS = TOP / "tests/integration"
STATUS = TOP / "orchestrator/admin/commands/status"


def followed():
    marks = (mark for path in TESTS.glob("*/*_test.py") for mark in re.findall(r"(?m)^ +@cures\(([^)]*)\)", path.read_text()))
    return {name for mark in marks for name in re.findall(r'"([^"]*)"', mark)}


def excused():
    table = (TESTS / "advice/README.md").read_text().partition("## Findings whose advice is not followed")[2]
    return {name for cell in re.findall(r"(?m)^\| [^|]+\. \|(.*)\|$", table) for name in re.findall(r"`([^`]*)`", cell)}


class Names(unittest.TestCase):
    def test_each_name_is_followed_or_excused(self):
        self.assertEqual(followed() | excused(), set(NAMES))

    def test_no_excuse_is_outdated(self):
        self.assertEqual(followed() & excused(), set())

    def test_status_can_report_each_name(self):
        used = {name for path in STATUS.glob("*.c") for name in re.findall(r"\bFINDING_([A-Z_]+)", path.read_text())}
        self.assertEqual(set(NAMES) - {name.lower().replace("_", "-") for name in used}, set())


if __name__ == "__main__":
    unittest.main()
