# only_case: lets a test that has its own runner obey `tests/run NAME CASE`, which sets ENFILADE_ONLY_CASE.
"""Call one of these functions once, before the test starts anything. Without the variable, they return all cases and print nothing.
With it, they print "Running N of M cases", which tests/run reads, and the test fails if no name contains the text."""
import os
import sys

TEXT = os.environ.get("ENFILADE_ONLY_CASE", "")


def announce(chosen, names):
    if TEXT:
        print(f"Running {len(chosen)} of {len(names)} cases", flush=True)
    if not chosen:
        sys.exit("\n  ".join(["No case was selected. The cases are:", *names]))
    return chosen


def select(cases, name_of):
    """Returns the cases whose name contains the text."""
    return announce([case for case in cases if TEXT in name_of(case)], [name_of(case) for case in cases])


def select_steps(steps, name_of):
    """For steps that depend on each other: returns them from the first to the last one whose name contains the text."""
    names = [name_of(step) for step in steps]
    count = max((number for number, name in enumerate(names, 1) if TEXT in name), default=0)
    return announce(steps[:count], names)
