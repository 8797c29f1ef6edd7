#!/usr/bin/python3
# attack_tpm_program: the program that makes tokend's list is taken over, or it or tokend is killed while the list is replaced.
import socket
import unittest

import hostile_nodes
import machines
from hostile_nodes import bundle, shares
from setup_page import NAME
from tpm_checks import DIRECTORY
from world import until

PIN = "/var/lib/enfilade-tokend/pin"
TOKEND = "$(cat /run/enfilade-tokend.pid)"
# The system calls of an update in their order, each with its count in that process. Those after the rename come last.
BEFORE_RENAME = (("flock", 1), ("unlinkat", 1), ("execve", 1), ("write", 1), ("exit_group", 1), ("fsync", 1), ("?renameat,?renameat2", 1))
AFTER_RENAME = (("fsync", 2), ("unlinkat", 2), ("sendto", 1))


class Program(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = hostile_nodes.Network()
        cls.addClassCleanup(cls.net.close)
        cls.net.await_current_lists()
        cls.net.set_mutants(["LIE_DOCUMENTS"])  # The node must not repair anything.
        cls.envelope, cls.documents = cls.net.envelope(NAME), cls.net.documents()

    def list(self):
        return self.net.path("n1", f"{DIRECTORY}/list").read_bytes()

    def assert_usable(self):
        self.assertEqual([shares(self.net, self.envelope, machine, ["n1"]) for machine in ("web-1", "stranger")], [{"n1"}, set()])
        self.assertEqual(self.net.hand_over(self.documents, ["n1"]), {"n1"})

    def test_a_program_that_is_taken_over_cannot_read_the_pin(self):
        pin, before = self.net.path("n1", PIN).read_bytes(), self.list()
        with self.net.undone("n1"), self.net.running("TPM_LIST_TAKEN_OVER"):
            self.assertFalse(self.net.send("n1", PIN.encode() + b"\0"))
            self.assertEqual(self.list(), before)
            with self.net.running("TPM_LIST_CONFINED"):
                self.assertTrue(self.net.send("n1", PIN.encode() + b"\0"))
                self.assertEqual(self.list(), pin)

    def test_an_update_is_killed_at_each_step(self):
        for call, count in (*BEFORE_RENAME, *AFTER_RENAME):
            with self.subTest(call=call, count=count):
                before = self.list()
                only = f"-P {DIRECTORY}/list.new" if call == "write" else ""  # tokend's own write is the line in its log
                tracer = self.net["n1"].start(f"echo $$ >tracer; exec strace -f {only} -p {TOKEND} -e 'trace={call}' "
                                              f"-e 'inject={call}:signal=KILL:when={count}'")
                until(lambda tracer=tracer: "attached" in tracer.output(), 10, "strace has attached")
                accepted = self.net.hand_over(self.documents, ["n1"])
                until(lambda tracer=tracer: "killed by SIGKILL" in tracer.output(), 10, "a process is killed")
                self.net["n1"].run("kill $(cat tracer)")
                tracer.wait(code=None)

                self.assertEqual((accepted, self.list() == before), (set(), (call, count) in BEFORE_RENAME))
                self.assert_usable()

    def test_tokend_is_killed_during_an_update(self):
        before, whole = self.list(), bundle(self.documents)
        self.net.disconnect()
        with self.net.connect("n1", ".list", socket.SOCK_STREAM) as line:
            line.sendall(whole[:len(whole) // 2])
            until(self.net.path("n1", f"{DIRECTORY}/list.new").exists, 10, "the update has begun")
            self.net["n1"].run(f"kill -KILL {TOKEND}")
            self.net["n1"].run("enfilade node stop; enfilade node start", seconds=120)

            self.assertEqual(self.list(), before)
            self.assert_usable()


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
