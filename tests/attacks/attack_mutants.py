#!/usr/bin/python3
# attack_mutants: every defence that an `@attack` names is left out once, and its attacks must then succeed.
"""One network run by the mutants' build, in which one defence after the other is left out while it runs. An attack that is still
answered as it must be, although its defence is gone, proves nothing: that fails here. Also: no released program knows of mutants."""
import pathlib
import subprocess
import sys
import tempfile
import time

import builds
import only_case
import shutdown
import world as worlds
from attacker import ATTACKS, Attacker, Missed
import attack_begin  # noqa: F401  (registers its attacks)
import attack_documents  # noqa: F401
import attack_evidence  # noqa: F401
import attack_input  # noqa: F401
from attack_table import in_sources

# These leave sessions behind that a stopping node waits for, or documents that it should not have: they come last, the worst at the end.
LAST = ("ORDER", "POINT", "SLOT_ZERO", "QUOTA_RACE", "CURRENT", "FRESH", "HALTS", "REVOKED_NODE", "ROLLBACK", "THRESHOLD")
AT_START = ("ANY_CERT", "NO_CERT", "TLS12")  # n1, which these attack, makes its TLS context once
PROGRAMS = ("enfilade", "enfilade-admin", "enfilade-node", "enfilade-tokend", "enfilade-tpm-list")
# Names of mutants that the programs have as words of their own (names of errors, mostly).
WORDS = {"BIND", "CHAIN", "COMMITMENT", "ONCE", "ORDER", "PLACE", "POINT", "QUORUM", "SHARE", "THRESHOLD"}


def without_debug_information(program):
    """It has the names of all constants, and some of those contain the name of a mutant."""
    with tempfile.NamedTemporaryFile() as copy:
        subprocess.run(["objcopy", "--strip-debug", program, copy.name], check=True)
        return pathlib.Path(copy.name).read_bytes()


def programs_are_clean(released):
    """The names of mutants stand in the mutant build, and in no program that is released."""
    marks = {name.encode() for name in in_sources() - WORDS} | {b"ENFILADE_MUTANT"}
    for program in PROGRAMS:
        found = known(marks, without_debug_information(released / program))
        if found:
            raise AssertionError(f"{released / program} knows of {found}")
    missing = marks - set(known(marks, b"".join((builds.folder() / program).read_bytes() for program in PROGRAMS)))
    if missing:
        raise AssertionError(f"the mutant build has no {missing}: so the search proves nothing")


def known(marks, data):
    return sorted(mark for mark in marks if mark in data)


def switch(world, mutant):
    """Nodes and clients look at this link whenever they come to a defence. tokend must not stop an attack in the node's place."""
    (world.tmp / "next").symlink_to(f"{mutant},TOKEND_TRUSTS_NODE")
    (world.tmp / "next").rename(world.env["ENFILADE_MUTANT"])


def restart(world, *nodes):
    world.localnet("kill", *nodes)
    world.localnet("start", *nodes)
    # Who has just come back has too few mirrors for a moment, and refuses for that instead of for what is attacked.
    worlds.until(lambda: world.enfilade("audit", "status").code == 0, 20, "all nodes are connected again")


def seen_failing(attacker, function):
    """-> what the attack met without its defence, or None when it was answered as if nothing were missing."""
    try:
        attacker.run_one(function)
    except Missed as missed:
        return str(missed)
    return None


def run(mutants, attacks):
    """-> how many were not noticed"""
    world, failed = worlds.World("attack-mutants", start=False), 0
    try:
        world.env["ENFILADE_MUTANT"] = str(world.tmp / "mutant")
        world.localnet("start")
        attacker = Attacker(world)
        for mutant in mutants:
            switch(world, mutant)
            if mutant in AT_START:
                restart(world, "n1")
            for name, rows, _, function in [a for a in attacks if a[2] == mutant]:
                started = time.monotonic()
                met = seen_failing(attacker, function)
                failed += met is None
                print(f"{mutant:16} {name:40} rows {rows:8} {time.monotonic() - started:5.2f} s  "
                      f"{'NOT NOTICED' if met is None else 'noticed: ' + met[:90]}", flush=True)
                gone = [node for node in worlds.HSM if not attacker.alive(node)]
                if gone:  # the attack ended them
                    restart(world, *gone)
    finally:
        world.close()
    return failed


def main():
    shutdown.expects_disagreements = True
    programs_are_clean(worlds.BIN)
    worlds.BIN = builds.folder()
    attacks = [a for a in ATTACKS if a[2] and (not sys.argv[1:] or a[2] in sys.argv[1:])]
    attacks = only_case.select(attacks, lambda a: f"{a[2]} {a[0]}")
    mutants = sorted({mutant for _, _, mutant, _ in attacks}, key=lambda m: (LAST.index(m) + 1 if m in LAST else 0, m))
    failed = run(mutants, attacks)
    print(f"{failed} mutants were not noticed" if failed else "every mutant was noticed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
