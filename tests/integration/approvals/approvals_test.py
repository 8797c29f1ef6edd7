#!/usr/bin/python3
# approvals_test: runs the cases of attack_cases.py and user_cases.py on one network.
"""Usage: approvals_test.py [--mutants] [--key-files-only] [PATTERN…]

With --mutants, ENFILADE_BIN must be the mutants' build. Each case that names a defence then runs without that defence and must fail.
--key-files-only omits the approvers with SSH keys and tokens, for the cases that need neither."""
import fnmatch
import signal
import sys
import time
import traceback

import only_case
from approval_fixture import CASES, Missed, guarded
import attack_cases  # noqa: F401  (registers its cases)
import user_cases  # noqa: F401

LIARS = ("node_lies_about_the_device",)  # these show something of the mutants' build with all defences in, too


def verdict(fx, function, mutant):
    """-> (is as it must be, words)"""
    try:
        function(fx)
    except Missed as missed:
        return bool(mutant), f"noticed: {str(missed)[:80]}" if mutant else traceback.format_exc()
    except Exception:  # noqa: BLE001  (whatever a case ends in is its verdict)
        return False, traceback.format_exc()
    finally:
        fx.clear()
    return not mutant, "NOT NOTICED" if mutant else "ok"


def main(arguments):
    with_mutants, patterns = "--mutants" in arguments, [word for word in arguments if not word.startswith("--")] or ["*"]
    cases = [case for case in CASES if any(fnmatch.fnmatch(case[0].__name__, pattern) for pattern in patterns)]
    if with_mutants:
        cases = [(function, mutants) for function, mutants in cases if mutants or function.__name__ in LIARS]
    cases = only_case.select(cases, lambda case: case[0].__name__)

    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended from outside"))  # the network goes with it
    fx, failed = guarded("--key-files-only" in arguments), 0
    try:
        for function, mutants in cases:
            name = function.__name__
            runs = [*[""] * (name in LIARS), *mutants] if with_mutants else [None]
            for mutant in runs:
                started, fx.mutants = time.monotonic(), mutant
                fx.leave_out(mutant)
                is_good, words = verdict(fx, function, mutant)
                failed += not is_good
                print(f"{name:42} {mutant or '':20} {time.monotonic() - started:5.2f} s  {words}", flush=True)
    finally:
        fx.w.close()
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
