#!/usr/bin/python3
# stuck_roots_test: a network of release 0.3 that has 64 roots and cannot apply a signed change gets out by upgrading.
import json
import re
import shutil
import subprocess
import unittest
from unittest import mock

import founded
import releases
import world
from changes import VALUE
from root_chain import hash_of
from signed_directly import chain_of, has_root, publish
from story import story
from world import until

NODES = ("c1", "n1", "n2", "n3")


@story
class StuckAt64(unittest.TestCase):
    """The cases run in the order of their names. The workload stays at release 0.3."""

    @classmethod
    def setUpClass(cls):
        cls.old, cls.new = releases.programs("0.3"), world.BIN
        with mock.patch.object(founded, "BIN", cls.old), mock.patch.object(world, "BIN", cls.old):
            w = cls.w = founded.Founded("stuck", 3, tpm=False)
            cls.addClassCleanup(w.close)
            w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())
            cls.chain = chain_of(w)
            first = cls.chain.version
            w.node("c1", "stop")  # after a restart it no longer holds the founding root, nor do holders after a command
            w.node("c1", "start")
            for who in ("bob", "dave", "erin"):
                w.on(who, "change", "list")
            cls.chain.renew(63)
            publish(w, cls.chain, first, NODES)

    def old_workload(self):
        return world.execute([self.old / "enfilade", "secret", "get", "shop/db"], self.w.env_of("web-1"))

    def changes(self):
        return json.loads(self.w.on("alice", "change", "list", "--json").out)["changes"]

    def step_1_the_old_programs_are_stuck(self):
        w = self.w
        self.assertEqual(self.old_workload().out, VALUE)
        with mock.patch.object(founded, "BIN", self.old):
            w.on("c1", "plan", "--renew", "--json")
            change = self.changes()[0]["id"]
            w.sign("alice", "bob", "dave", change=change)
            last = subprocess.Popen([self.old / "enfilade", "change", "sign", change], env=w.env_of("erin"), stdin=subprocess.DEVNULL,
                                    stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)  # it would wait two minutes for the signer
            self.addCleanup(last.wait)
            self.addCleanup(last.kill)
            until(lambda: "which is the limit" in self.changes()[0]["report"], 60, "the signer reports the limit")

    def step_2_the_upgrade_applies_the_change(self):
        w = self.w
        w.env |= {"PATH": f"{self.new}:{w.env['PATH']}", "ENFILADE_BIN": str(self.new)}
        for node in reversed(NODES):
            w.node(node, "stop")
            w.node(node, "start")
        until(lambda: w.is_settled("alice") and all(has_root(w, node, self.chain.version + 1) for node in NODES), 90, "the change is applied")
        w.planned = json.loads(w.on("c1", "plan", "--renew", "--skip-policies", "--json").out)["id"]
        w.sign("alice", "bob", "dave", "erin")
        w.settle()
        self.assertTrue(has_root(w, "n1", self.chain.version + 2))

    def step_3_an_old_workload_is_locked_out_until_it_pins_a_newer_root(self):
        w, config = self.w, self.w.etc("web-1") / "client.yaml"
        self.assertIn("which is the limit", self.old_workload().err)
        pinned = config.read_text()
        with mock.patch.object(founded, "BIN", self.old):
            w.on("web-1", "enroll", w.invitation, "--name", "web-1", "--dir", w.etc("web-1"))
        self.assertEqual(self.old_workload().out, VALUE)

        config.write_text(pinned)
        shutil.rmtree(w.etc("web-1") / "client-state")
        self.assertEqual(self.old_workload().out, VALUE, "without stored roots it gets only the few that it needs")

    def step_4_an_old_command_connects_with_an_old_invitation(self):
        with mock.patch.object(founded, "BIN", self.old):
            self.w.invitation = re.sub("[0-9a-f]{64}", hash_of(self.chain.notes[10]), self.w.invitation)
            self.w.connect("olga")
        self.assertIn(f"root-{self.chain.version + 2}-", (self.w.home("olga") / ".config/enfilade/client.yaml").read_text())


if __name__ == "__main__":
    unittest.main()
