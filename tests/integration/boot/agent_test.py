#!/usr/bin/python3
# agent_test: tests `enfilade agent` with readers that behave like systemd. systemd_test.py uses the real systemd.
"""A reader that sees the end of the stream starts its service with whatever it has read. So the agent must refuse with a reset, or by sending more
than systemd accepts. Negative control: an agent that accepts the connection before it walks fails step 4."""
import os
import re
import signal
import socket
import subprocess
import threading
import time
import unittest

import boot_network
import wording
from boot_network import SECRETS
from story import story
from world import BIN, execute
from world import LONG_S, until

NOBODY, CREW, CREDENTIALS_MAX = 65534, 61234, 1 << 20
AGENT = f"""enfilade: agent/v1
sockets: run
secrets:
  - {{name: db, units: [db.service, "web@*.service"], users: [{os.getuid()}, no-such-user]}}
  - {{name: big, units: [db.service], users: [{os.getuid()}], groups: [{CREW}]}}
  - {{name: disk, disks: [root], units: [db.service], wait_s: 0}}
"""


def read_all(line):
    """-> what systemd would make of it: the bytes, "reset" or "too large" """
    data = b""
    with line:
        try:
            while piece := line.recv(1 << 16):
                data += piece
                if len(data) > CREDENTIALS_MAX:
                    return "too large"
        except ConnectionResetError:
            return "reset"
    return data


@story
class Agent(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = boot_network.network("agent", ["db", "big", "disk"])
        cls.addClassCleanup(cls.w.close)
        cls.w.dir.chmod(0o755)
        cls.etc = boot_network.install_client(cls.w, cls.w.dir / "etc").parent
        cls.config, cls.sockets = cls.etc / "agent.yaml", cls.etc / "run"
        cls.w.env |= cls.w.shifted
        cls.w.localnet("start")

    def start(self, text=AGENT):
        self.config.write_text(text)
        with open(self.w.dir / "agent.log", "wb") as log:
            self.agent = subprocess.Popen([BIN / "enfilade", "agent", "--config", self.config], env=self.w.env, stderr=log, umask=0o022)
        self.addCleanup(self.agent.wait)
        self.addCleanup(self.agent.kill)
        self.logs(wording.AGENT_READY)

    def log(self):
        return (self.w.dir / "agent.log").read_text()

    def logs(self, pattern):
        try:
            until(lambda: re.search(pattern, self.log()) or self.agent.poll() is not None, 10, pattern)
        finally:
            self.assertRegex(self.log(), pattern)

    def knock(self, door, who=None, says=None):
        line = socket.socket(socket.AF_UNIX)
        line.settimeout(LONG_S)
        if who:
            line.bind(f"\0{os.urandom(8).hex()}/{who}")
        line.connect(str(self.sockets / door))
        if says:
            line.sendall(says)
        else:
            line.shutdown(socket.SHUT_WR)
        return line

    def load(self, name, unit="db.service"):
        return self.knock(f"credentials/{name}", f"unit/{unit}/key")

    def get(self, name, **who):
        program = os.open(BIN / "enfilade", os.O_RDONLY)  # its folder may be closed to that user
        self.addCleanup(os.close, program)
        return subprocess.run([f"/proc/self/fd/{program}", "agent", "get", name, "--sockets", self.sockets], pass_fds=[program],
                              capture_output=True, timeout=LONG_S, check=False, **who)

    def connections(self):
        """To the HSM nodes: {the agent's end: bytes that it has sent}"""
        said = execute(["ss", "-HOtinp", "state", "established", "dst", self.w.address("n1"), "or", "dst", self.w.address("n2")]).out
        return {end: int(count) for end, count in re.findall(rf"(\S+) +\S+:7600 .*pid={self.agent.pid},.* bytes_sent:(\d+)", said)}

    def step_1_units_and_disks(self):
        self.start()
        self.logs("has no user 'no-such-user'")
        gone = self.load("db")
        lines = [self.load("db"), self.load("db", "web@1.service"), self.load("big"), self.knock("disks/disk", "cryptsetup/root")]
        gone.close()
        self.assertEqual([read_all(line) for line in lines], [SECRETS[name] for name in ("db", "db", "big", "disk")])
        self.assertEqual(read_all(self.load("db", "other.service")), "too large")
        self.logs(f"refused to other.service: {wording.UNIT_NOT_LISTED}")
        for who in (None, "cryptsetup/db.service", "unit/db.service"):
            self.assertEqual(read_all(self.knock("credentials/db", who)), "too large")
        self.assertEqual(read_all(self.knock("disks/disk", "cryptsetup/other")), b"")
        self.assertEqual({(str(p.relative_to(self.sockets)), p.stat().st_mode & 0o777) for p in self.sockets.glob("*")},
                         {("socket", 0o666), ("credentials", 0o700), ("disks", 0o700)})
        self.assertEqual(os.listdir(self.sockets / "disks"), ["disk"])
        self.assertNotIn("sesame", self.log())

    def step_2_programs(self):
        self.start()
        self.assertEqual([self.get(name).stdout for name in ("db", "big")], [SECRETS["db"], SECRETS["big"]])
        for name in ("disk", "nothing"):  # not even to root
            done = self.get(name)
            self.assertEqual((done.returncode, done.stdout), (3, b""), done.stderr)
        for question in (b"\n", b"../db\n", b"db\0\n", b"x" * 130):
            self.assertRegex(read_all(self.knock("socket", says=question)), rb"^error 4 send the name")
        silent = [self.knock("socket", says=b"d") for _ in range(32)]
        self.assertEqual(self.get("db").returncode, 4)
        silent[0].sendall(b"b\n")
        self.assertEqual(read_all(silent[0]), b"ok 11\nopen sesame")
        for line in silent:
            line.close()
        if os.getuid() != 0:
            return
        for name, group, more, code in (("db", NOBODY, [], 3), ("db", CREW, [], 3), ("big", CREW, [], 0), ("big", NOBODY, [7, CREW], 0)):
            done = self.get(name, user=NOBODY, group=group, extra_groups=more)
            self.assertEqual((done.returncode, done.stdout), (code, b"" if code else SECRETS[name]), done.stderr)

    def step_3_get_prints_all_or_nothing(self):
        def answer(server, text):
            with server.accept()[0] as line:
                line.recv(100)
                line.sendall(text)
        self.sockets = self.w.dir
        with socket.socket(socket.AF_UNIX) as server:
            self.assertEqual(self.get("db").returncode, 4)
            server.bind(str(self.sockets / "socket"))
            server.listen()
            for text, code in ((b"", 4), (b"ok 11\nopen", 4), (b"ok 0\n", 5), (b"ok 999999999\n", 5), (b"error 0 fine\n", 5), (b"x" * 9999, 5)):
                threading.Thread(target=answer, args=(server, text)).start()
                done = self.get("db")
                self.assertEqual((done.returncode, done.stdout), (code, b""), text[:20])

    def step_4_a_node_is_away(self):
        self.w.localnet("kill", "n2")
        for ending in (signal.SIGKILL, signal.SIGTERM, None):
            self.start()
            waiting, program = self.load("db"), self.knock("socket", says=b"db\n")
            self.assertEqual(read_all(self.load("disk")), "reset")  # which waits for nothing
            self.assertEqual(read_all(self.knock("disks/disk", "cryptsetup/root")), b"")
            self.logs(rf"secret 'disk' is not delivered, so the unit .* {wording.UNIT_NOT_STARTED}: .*n2")
            if ending:
                self.agent.send_signal(ending)
                self.assertEqual(read_all(waiting), "reset")
                self.assertNotRegex(read_all(program), b"^ok")
                self.assertEqual(self.agent.wait(), 0 if ending == signal.SIGTERM else -ending)
        self.w.localnet("start", "n2")
        self.assertEqual((read_all(waiting), read_all(program)), (SECRETS["db"], b"ok 11\nopen sesame"))
        self.assertEqual(read_all(self.load("disk")), SECRETS["disk"])

    def step_5_mistakes(self):
        self.start()
        wrong = self.etc / "wrong.yaml"
        for old, new, words in (("", "", "another agent"), ("name: big", "name: db", r"line 5.*twice"),
                                ("name: big", "name: gone", rf"secrets\[1\].name: .* {wording.NO_SECRET_OR_OWNER}"),
                                ("units: [db.service], users", "unit: [db.service], users", "line 5.*unit"),
                                ("[db.service, ", "[db, ", r"line 4.*'db.service'"),
                                ("disks: [root], units: [db.service], ", "", "no one has access"),
                                ("wait_s: 0", "wait_s: 1m", "line 6.*wait_s"), ("sockets: run", "sockets: /tmp", "not writable by others")):
            wrong.write_text(AGENT.replace(old, new))
            done = execute([BIN / "enfilade", "agent", "--config", wrong], self.w.env)
            self.assertEqual(done.code, 2, done.err)
            self.assertRegex(done.err, words)
        self.assertEqual(read_all(self.load("db")), SECRETS["db"])

    def step_6_between_readers(self):
        self.start("enfilade: agent/v1\nsockets: run\nsecrets: [{name: db, units: [db.service]}]\n")
        until(lambda: len(self.connections()) == 2, 10, "a connection to each node before anybody asks")
        warm = self.connections().keys()
        self.assertEqual(read_all(self.load("db")), SECRETS["db"])
        self.w.localnet("kill", "c1")
        boot_network.seal(self.w, "db", b"a new one", 2)
        before, began = self.connections(), time.monotonic()

        def is_asked():  # a node closes what has been silent for 60 s. A jump in mid-round only puts the next round off
            self.w.set_clock(passed_s=41 if time.monotonic() > began + 5 else 0)
            return all(count > before.get(end, 0) for end, count in self.connections().items())
        until(is_asked, 10, "each node is asked")
        self.assertEqual(self.connections().keys(), warm)
        self.assertNotIn("has changed", self.log())  # so a later round must find it
        self.w.localnet("start", "c1")
        until(lambda: self.w.set_clock(passed_s=41 * int(1 + (time.monotonic() - began) / 2)) or "has changed: envelope" in self.log(), 20,
              "the agent hears of the new envelope")
        self.assertEqual(read_all(self.load("db")), b"a new one")


if __name__ == "__main__":
    unittest.main()
