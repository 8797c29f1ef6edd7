#!/usr/bin/python3
# old_program_test: one program stays on release 0.5 through an upgrade and each kind of change, and secrets keep opening.
"""ENFILADE_PROGRAM names the programs to choose from."""
import os
import unittest
from unittest import mock

import founded
import kinds
import releases
import world
from changes import VALUE
from world import until

NODES = ("n1", "n2", "n3", "n4", "c1")
SERVICES = {"node": "n4", "tokend": "n4", "signer": "c1"}
COMMANDS = {"planner": "c1", "administrator": "alice", "owner": "frank", "workload": "web-1"}


def running(programs):
    return mock.patch.object(founded, "BIN", programs)


class OldProgram(unittest.TestCase):
    def upgrade(self, w, left_out):
        """Restarts one host at a time. `node start` starts only the programs that do not run."""
        for node in NODES:
            w.kill(node, [program for program in SERVICES if (program, node) != (left_out, SERVICES.get(left_out))])
            w.node(node, "start")
            self.assertEqual(kinds.read_secret(w), VALUE)

        if left_out in SERVICES:
            self.assertEqual(os.path.dirname(os.readlink(f"/proc/{w.pid(SERVICES[left_out], left_out)}/exe")), str(self.old))

    def raise_level(self, w, left_out):
        until(lambda: kinds.status(w)["signers"], 30, "the nodes see the signer")
        is_refused = left_out in ("node", "signer")
        w.on("c1", "document", "status", "--level", "6", code=3 if is_refused else 0)
        self.assertEqual(kinds.status(w)["network_level"], 5 if is_refused else 6)

    def keep_old_commands(self, w, person):
        run = w.on

        def on(who, *arguments, **how):
            with running(self.old if who == person else founded.BIN):
                return run(who, *arguments, **how)
        w.on = on

    def leave_out(self, program, names):
        with running(self.old), mock.patch.object(world, "BIN", self.old):
            w = kinds.network("old")
        try:
            self.upgrade(w, program)
            self.raise_level(w, program)
            self.keep_old_commands(w, COMMANDS.get(program))
            for name in names:
                print(f"old {program}: {name}", flush=True)
                kinds.prepare(w, name)()
                self.assertEqual(kinds.read_secret(w), VALUE)
            until(lambda: kinds.status(w)["state"] in ("ok", "warning"), 30, "all nodes serve")
        finally:
            w.close()

    def test_kinds(self):
        self.old = releases.programs("0.5").resolve()
        rng = kinds.generator()
        programs = os.environ.get("ENFILADE_PROGRAM", "").split() or [*SERVICES, *COMMANDS]
        for program in programs if os.environ.get("ENFILADE_LONG") == "ON" else [rng.choice(programs)]:
            with self.subTest(program):
                self.leave_out(program, kinds.chosen(rng))


if __name__ == "__main__":
    unittest.main()
