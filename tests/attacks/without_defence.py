#!/usr/bin/python3
# without_defence: runs other tests' cases without one defence each, and requires that their attacks then succeed.
"""Usage: without_defence.py GROUP, where GROUP is a key of mutant_cases.GROUPS. ENFILADE_BIN must be the mutants' build.

A case must fail at the check that its row names, and with the outcome that it names. A timeout, a crash or any other failure does not count."""
import importlib
import itertools
import os
import pathlib
import re
import sys
import tempfile
import traceback
import unittest
from unittest import mock

import only_case
import platform_page
import shutdown
import world
from mutant_cases import GROUPS


class Result(unittest.TestResult):
    def __init__(self):
        super().__init__()
        self.failed_checks = []

    def addFailure(self, test, err):
        super().addFailure(test, err)
        self.failed_checks.append(err[1])

    def addSubTest(self, test, subtest, err):
        super().addSubTest(test, subtest, err)
        if err and isinstance(err[1], AssertionError):
            self.failed_checks.append(err[1])


def switch(mutant):
    """The programs read this link whenever they come to a defence. tokend must not stop an attack in the node's place."""
    link = pathlib.Path(os.environ["ENFILADE_MUTANT"])
    link.with_name("next").symlink_to(f"{mutant or 'NONE'},TOKEND_TRUSTS_NODE")
    link.with_name("next").rename(link)


def load(file):
    path = world.TOP / "tests" / file
    sys.path.insert(0, str(path.parent))
    with mock.patch("unittest.main"):  # some files call it without a guard
        return importlib.import_module(path.stem)


def shows_success(row, failure):
    lines = [frame.line or "" for frame in traceback.extract_tb(failure.__traceback__)]
    return not isinstance(failure, world.Late) and any(row.check in line for line in lines) and re.search(row.outcome, str(failure))


def run_row(cls, row):
    """Returns whether the case has ended as the row says."""
    [name] = [name for name in dir(cls) if name.startswith(row.case.partition(".")[2])]
    result = Result()
    switch(row.mutant)
    unittest.TestCase.run(cls(name), result)  # a story's own `run` would run all of its steps

    if row.mutant:
        is_as_expected = any(shows_success(row, failure) for failure in result.failed_checks)
        verdict = "the attack succeeds" if is_as_expected else f"NO FAILURE AT {row.check} THAT MATCHES {row.outcome}"
    else:
        is_as_expected = result.wasSuccessful() and not result.skipped
        verdict = "passed" if is_as_expected else "FAILED"

    print(f"{row.mutant:22} {name}: {verdict}", flush=True)
    if not is_as_expected:
        print(*(text for _, text in result.failures + result.errors + result.skipped), sep="\n", flush=True)
    return is_as_expected


def run_class(cls, rows):
    """The first row's defence is also missing while the network is set up, because some defences act only then."""
    switch(rows[0].mutant)
    try:
        cls.setUpClass()
        return [run_row(cls, row) for row in rows]
    finally:
        cls.doClassCleanups()


def main(group):
    shutdown.expects_disagreements = True
    file, rows = GROUPS[group]
    rows = only_case.select_steps(rows, lambda row: f"{row.mutant} {row.case}")
    platform_page.TEST_BIN = world.BIN  # the mutants' build has no test-bin, and these cases need no vendor's root

    outcomes = []
    with tempfile.TemporaryDirectory(prefix="enf-mutant-") as directory:
        os.environ["ENFILADE_MUTANT"] = f"{directory}/mutant"
        try:
            module = load(file)
            getattr(module, "setUpModule", lambda: None)()
            for class_name, of_class in itertools.groupby(rows, lambda row: row.case.partition(".")[0]):
                outcomes += run_class(getattr(module, class_name), list(of_class))
        finally:
            unittest.doModuleCleanups()
    return 0 if all(outcomes) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
