#!/usr/bin/python3
# node_startup_test: while a host boots, a node waits for each thing that it needs, logs what that is, and then serves.
"""The test runs in its own network namespace, where it adds the addresses late. It needs root, or a user who may create a namespace.

Negative control: it fails for a log that accepts the time of any clock."""
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import time
import unittest

import wording
from story import story
from testnet import DAY, Network
from world import BIN, until

INSIDE = "ENFILADE_BOOT_INSIDE"


def ip(*arguments):
    subprocess.run(["ip", *arguments], check=True)


class Host:
    """n1's: its clock, its address, and a service manager that listens to its node."""

    def __init__(self, w):
        self.w, self.heard, self.node = w, [], None
        self.clock = w.dir / "n1.clock"
        self.set_clock(0)
        self.manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.manager.bind(str(w.dir / "notify"))
        self.manager.setblocking(False)

    def set_clock(self, ahead_s):
        text = f"{ahead_s} {self.w.ahead_s}".encode().ljust(32)
        if self.clock.exists():
            with open(self.clock, "r+b") as file:
                file.write(text)
        else:
            self.clock.write_bytes(text)

    def start(self):
        env = {**self.w.env, "ENFILADE_SHIFT_FILE": str(self.clock), "NOTIFY_SOCKET": str(self.w.dir / "notify"), "WATCHDOG_USEC": "60000000"}
        self.hear().clear()  # also what the last process said at its end
        with open(self.w.dir / "n1.log", "ab") as log:
            self.node = subprocess.Popen([BIN / "enfilade-node", "run", "--config", self.w.net / "nodes/n1/node.yaml"], stderr=log, env=env)

    def hang_up(self, seconds):
        """As often as can be, from the program's first lines on; before, the dynamic loader would end by it."""
        status = pathlib.Path(f"/proc/{self.node.pid}/status")
        until(lambda: int(re.search(r"SigBlk:\s*(\w+)", status.read_text())[1], 16) & 1, 10, "SIGHUP waits")
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.node.send_signal(signal.SIGHUP)

    def hear(self):
        while True:
            try:
                self.heard.append(self.manager.recv(4096).decode())
            except BlockingIOError:
                return self.heard

    def says(self, words):
        """Until the service manager has heard it, from a process that lives."""
        def said():
            assert self.node.poll() is None, f"exit {self.node.returncode}: {self.log()}"
            return any(re.search(words, one) for one in self.hear())
        try:
            until(said, 10, words)
        except AssertionError as error:
            raise AssertionError(f"{error}; heard: {[one for one in self.heard if 'WATCHDOG' not in one]}; log: {self.log()}") from None

    def is_ready(self):
        return any(one.startswith("READY=1") for one in self.hear())

    def log(self):
        return (self.w.dir / "n1.log").read_text()

    def stop(self):
        if self.node is not None and self.node.poll() is None:
            self.node.terminate()
            self.node.wait(30)

    def close(self):
        self.stop()
        self.manager.close()


@story
class Boot(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Network("boot", fake_clock=True)
        cls.addClassCleanup(cls.w.close)
        ip("address", "delete", "127.0.0.1/8", "dev", "lo")
        for address in ("127.0.0.1", *map(cls.w.address, ("n2", "n3", "c1"))):
            ip("address", "add", f"{address}/32", "dev", "lo")
        cls.host = Host(cls.w)
        cls.addClassCleanup(cls.host.close)

    def opens(self):
        done = self.w.enfilade("open", "unlock")
        self.assertEqual((done.code, done.out), (0, "open sesame"), done.err)

    def refuses(self):
        done = self.w.enfilade("open", "unlock")
        self.assertEqual(done.code, 3, done.err)
        self.assertIn(f"n1: refused: {wording.NODE_CLOCK_WRONG}", done.err)

    def step_1_all_is_late(self):
        w, host = self.w, self.host
        w.localnet("start", "c1")
        w.starts_waiting("n2", "n3")  # two of three are no quorum
        host.set_clock(-3650 * DAY)
        host.start()
        host.hang_up(0.1)
        host.says(f"waiting for {wording.SYSTEM_CLOCK}")
        host.set_clock(0)
        host.says(wording.WAITING_FOR_TOKEND)
        w.localnet("token-start", "n1")
        host.says("no interface has this address yet")
        self.assertFalse(host.is_ready(), host.heard)
        ip("address", "add", f"{w.address('n1')}/32", "dev", "lo")
        host.says("^READY=1")
        host.heard.clear()
        host.says("^WATCHDOG=1")
        self.opens()

    def step_2_an_hour_behind(self):
        """No document is newer than that, but the node's own ledger is."""
        w, host = self.w, self.host
        host.stop()
        w.jump(DAY // 2)
        host.set_clock(0)
        host.start()
        host.says("^READY=1")
        host.stop()
        host.set_clock(-3600)
        host.start()
        host.says(wording.CLOCK_BEHIND_LEDGER)
        self.assertFalse(host.is_ready(), host.heard)
        host.set_clock(0)
        host.says("^READY=1")

    def step_3_ahead_for_seconds(self):
        """What it writes meanwhile is not of that time: it would keep the node from granting for an hour."""
        host = self.host
        host.set_clock(3600)
        host.says(f"{wording.CLOCK_SET_FORWARD} by 3600 s: nothing is granted")
        self.refuses()  # and an entry says so
        host.set_clock(0)
        host.stop()
        host.start()
        host.says("^READY=1")
        host.heard.clear()
        host.says("^WATCHDOG=1")
        self.assertNotIn("clock", "".join(host.heard))
        self.opens()

    def step_4_all_were_ahead(self):
        """A day, at a start: until then they say what is wrong; from then on they grant."""
        w, host = self.w, self.host
        for days in (1, -1):
            host.stop()
            w.localnet("stop")
            w.jump(days * DAY)
            host.set_clock(0)
            host.start()
            w.localnet("token-start", "n1")
            w.localnet("start", "n2", "n3", "c1")
            host.says("^READY=1")
        host.says("a clock was ahead earlier")
        self.refuses()
        w.jump(DAY)
        host.set_clock(0)
        until(lambda: w.enfilade("open", "unlock").code == 0, 10, "the day has come")


if __name__ == "__main__":
    if INSIDE not in os.environ:
        own = ["unshare", "--net"] if os.geteuid() == 0 else ["unshare", "--net", "--map-root-user"]
        if subprocess.run([*own, "true"], check=False).returncode != 0:
            print("skipped: no network namespace can be made here")
            sys.exit(77)
        os.environ[INSIDE] = "1"
        os.execvp(own[0], [*own, "sh", "-c", 'ip link set lo up && exec "$0" "$@"', sys.executable, "-B", *sys.argv])
    unittest.main(verbosity=2)
