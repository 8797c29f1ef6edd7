#!/usr/bin/python3
# crashes_test: a test fails if a node or one of tokend's workers crashes, although the network keeps working and the test notices nothing.
"""Each case runs this file again under tests/measure, as such a test. Sanitized programs get real memory errors, and others a signal."""
import os
import pathlib
import signal
import sys
import unittest

import machines
import testnet
import wording
import world

CRASHED = 70
OPENED = "the secret has opened"
SIGNALS = {"overflow": signal.SIGRTMAX, "use-after-free": signal.SIGRTMAX - 1, "leak": signal.SIGRTMAX - 2}


def is_pending(pid):
    return "\nShdPnd:\t0000000000000000\n" not in pathlib.Path(f"/proc/{pid}/status").read_text()


def open_after_fault(victim, fault):
    """One member of the first stage gets the fault, and the other one is enough."""
    with testnet.Network("crashes", mirrors=False) as w:
        w.localnet("start", env={"LD_PRELOAD": str(world.SHIMS / "libplanted_faults.so")})
        assert w.enfilade("open", "unlock").out == testnet.SECRET
        if fault == "store":
            os.truncate(w.state("n1") / "store/data.mdb", 8192)
            world.until(lambda: w.enfilade("open", "unlock") and not world.is_alive(w.pid("n1")), 30, "the node has read its store")
        elif fault != "none":
            pid = w.pid("n1") if victim == "node" else w.token_pids("n1")[1]
            os.kill(pid, SIGNALS.get(fault) or signal.Signals[fault])
            world.until(lambda: not is_pending(pid) if fault == "leak" else not world.is_alive(pid), 10, "the fault has happened")
        if victim == "worker" and fault != "leak":
            world.until(lambda: f"worker {pid} died" in w.log("n1", "tokend"), 10, "tokend has noticed it")
        assert w.enfilade("open", "unlock").out == testnet.SECRET
        print(OPENED)


def crash_on_a_machine():
    """A machine has its own process ids, and reaps its orphans."""
    machines.isolate()
    host = machines.Site().add("c1", 10)
    host.run("apt-get install ./enfilade-node.deb")
    host.run("enfilade network found example.net --name c1 --address 10.0.0.10:7600 --region west --operator alice")
    host.run("node=$(cat /run/enfilade-node.pid); kill -ABRT $node; tail --pid $node -s 0.05 -f /dev/null")


class Crashes(unittest.TestCase):
    def run_test(self, *words, code=CRASHED, prefix=(), **variables):
        done = world.execute([*prefix, world.TOP / "tests/measure", sys.executable, __file__, "--inner", *words], os.environ | variables)
        self.assertEqual(done.code, code, done.out + done.err)
        self.assertNotIn("Traceback", done.err)
        return done.out

    def test_without_a_fault_it_passes(self):
        self.assertIn(OPENED, self.run_test("node", "none", code=0))

    def test_a_node_dies(self):
        said = self.run_test("node", "SIGABRT")
        self.assertIn(OPENED, said)
        self.assertRegex(said, r"CRASH: enfilade-node \(process \d+\) died of SIGABRT")

    def test_a_node_crashes_inside_lmdb(self):
        self.assertIn(f"CRASH: {wording.STORE_CRASHED}", self.run_test("node", "store"))

    def test_a_worker_dies(self):
        said = self.run_test("worker", "SIGSEGV")
        self.assertIn(OPENED, said)
        self.assertRegex(said, r"CRASH: (enfilade-tokend|worker) .* died ")

    def test_both_are_noticed_without_the_kernels_events(self):
        """A new network namespace gets none, like a container."""
        apart = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
        self.assertIn("CRASH: enfilade-node", self.run_test("node", "SIGABRT", prefix=apart))
        self.assertIn("CRASH: worker", self.run_test("worker", "SIGABRT", prefix=apart))

    def test_a_node_on_a_machine_dies(self):
        self.assertIn("CRASH: ", self.run_test("machine"))

    @unittest.skipIf(world.IS_SANITIZED, "a sanitizer reports the signal")
    def test_only_the_expected_signal_is_allowed(self):
        self.run_test("worker", "SIGABRT", code=0, ENFILADE_EXPECTED_CRASH="SIGABRT")
        self.run_test("worker", "SIGSEGV", ENFILADE_EXPECTED_CRASH="SIGABRT")

    @unittest.skipUnless(world.IS_SANITIZED, "only a sanitizer finds these")
    def test_memory_errors(self):
        for victim, fault, report in (("worker", "overflow", "heap-buffer-overflow"), ("node", "use-after-free", "heap-use-after-free"),
                                      ("node", "leak", "detected memory leaks"), ("worker", "leak", "detected memory leaks")):
            with self.subTest(victim=victim, fault=fault):
                said = self.run_test(victim, fault)
                self.assertIn(OPENED, said)
                self.assertIn(report, said)


if __name__ == "__main__":
    if sys.argv[1:] == ["--inner", "machine"]:
        crash_on_a_machine()
    elif sys.argv[1:2] == ["--inner"]:
        open_after_fault(*sys.argv[2:])
    else:
        unittest.main()
