#!/usr/bin/python3
# systemd_test: tests the agent's unit and a service with LoadCredential=, in a container that boots systemd.
"""The service appends the credential that it received to /srv/started. Step 1 is the negative control: a server that merely closes."""
import hashlib
import os
import pathlib
import re
import shutil
import socket
import subprocess
import threading
import unittest

import boot_network
import wording
from boot_network import SECRETS, extended
from story import story
from system import System, sh
from world import until

SUBNET = "10.77.0"
MEASURED = hashlib.sha256(b"the system").digest()
AGENT = """enfilade: agent/v1
secrets:
  - {name: db, units: [db.service], users: [nobody], wait_s: 3600}
  - {name: big, units: [big.service], wait_s: 0}
"""
SERVICE = """[Unit]
Wants=enfilade-agent.service
After=enfilade-agent.service
StartLimitIntervalSec=0
[Service]
Type=oneshot
DynamicUser=yes
PrivateNetwork=yes
LoadCredential=key:{}
ExecStart=sh -c 'sha256sum <$CREDENTIALS_DIRECTORY/key'
StandardOutput=append:/srv/started
"""
CGROUP = pathlib.Path("/sys/fs/cgroup/host")


@story
class Systemd(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        sh("ip", "netns", "add", "host")
        sh("ip", "link", "add", "wire", "up", "type", "veth", "peer", "name", "eth0", "netns", "host")
        for host in (11, 12, 18):
            sh("ip", "address", "add", f"{SUBNET}.{host}/24", "dev", "wire")
        cls.w = w = boot_network.network("systemd", ["db", "big"], extended(MEASURED), SUBNET)
        cls.addClassCleanup(w.close)
        w.tpm("stop")
        w.set_clock(wrong_s=-400 * 86400)
        cls.system = system = System("host")
        boot_network.install_client(w, system.root / "etc/enfilade", "/var/lib/enfilade-agent", "swtpm:path=/srv/tpm/measured")
        shutil.copy(w.shifted["LD_PRELOAD"], system.root / "usr/lib/shift.so")
        system.write("/etc/enfilade/agent.yaml", AGENT)
        system.write("/etc/machine-id", os.urandom(16).hex() + "\n")
        system.write("/etc/systemd/system/enfilade-agent.service.d/clock.conf",  # a container has its host's
                     "[Service]\nEnvironment=LD_PRELOAD=/usr/lib/shift.so ENFILADE_SHIFT_FILE=/srv/clock\n")
        system.write("/srv/started", "")
        for unit, path in (("db", "db"), ("big", "big"), ("other", "db"), ("typo", "bd"), ("closed", "/srv/closes")):
            system.write(f"/etc/systemd/system/{unit}.service", SERVICE.format(pathlib.Path("/run/enfilade-agent/credentials") / path))
        (system.root / "etc/systemd/system/multi-user.target.wants/db.service").symlink_to("../db.service")
        cls.boot()

    @classmethod
    def boot(cls):
        CGROUP.mkdir()
        with open(cls.w.dir / "console", "wb") as console:
            cls.container = subprocess.Popen(
                ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', CGROUP, "env", "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1", "systemd-nspawn",
                 "--boot", "--register=no", "--keep-unit", "--machine=host", f"--directory={cls.system.root}", "--link-journal=no",
                 "--capability=CAP_NET_ADMIN", "--network-namespace-path=/run/netns/host", f"--bind={cls.w.dir}/tpm:/srv/tpm",
                 f"--bind={cls.w.clock}:/srv/clock", "--console=read-only", "--system-call-filter=@memlock"],
                stdin=subprocess.DEVNULL, stdout=console, stderr=console)
        cls.addClassCleanup(cls.container.wait)
        cls.addClassCleanup((CGROUP / "cgroup.kill").write_text, "1")
        first = CGROUP / "payload/init.scope/cgroup.procs"
        until(lambda: first.exists() and first.read_text() or cls.container.poll() is not None, 30, "systemd runs")
        assert cls.container.poll() is None, (cls.w.dir / "console").read_text()
        cls.init = min(first.read_text().split(), key=int)
        until(lambda: cls.on("systemctl is-active enfilade-agent").returncode == 0, 30, "the agent is ready")

    @classmethod
    def on(cls, script):
        return subprocess.run(["nsenter", "--all", "--target", cls.init, "env", "-i", "PATH=/usr/sbin:/usr/bin", "sh", "-ec", script],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600, check=False)

    def journal(self, unit, pattern):
        def text():
            return self.on(f"journalctl -o cat -u {unit}").stdout
        try:
            until(lambda: re.search(pattern, text()), 45, pattern)
        finally:
            self.assertRegex(text(), pattern)

    def started(self):
        """With what services have started since the last look."""
        file = self.system.root / "srv/started"
        lines = file.read_text().splitlines()
        file.write_text("")
        known = {hashlib.sha256(secret).hexdigest(): name for name, secret in {**SECRETS, "nothing": b""}.items()}
        return [known.get(line.split()[0], line) for line in lines]

    def becomes(self, unit, state):
        until(lambda: self.on(f"systemctl show -P ActiveState {unit}").stdout.strip() == state, 45, f"{unit} is {state}")

    def fails(self, unit, why=None):
        self.becomes(unit, "failed")
        self.assertEqual((self.on(f"systemctl show -P ExecMainStatus {unit}").stdout, self.started()), ("243\n", []))
        if why:
            self.journal(unit, why)

    def step_1_systemd_takes_a_closed_socket_for_an_empty_secret(self):
        with socket.socket(socket.AF_UNIX) as server:
            server.bind(str(self.system.root / "srv/closes"))
            server.listen()
            threading.Thread(target=lambda: server.accept()[0].close()).start()
            self.on("systemctl start closed")
        self.assertEqual(self.started(), ["nothing"])

    def step_2_everything_comes_late(self):
        def network():
            sh("ip", "-n", "host", "address", "add", f"{SUBNET}.2/24", "dev", "eth0")
            sh("ip", "-n", "host", "link", "set", "eth0", "up")

        def tpm():  # as a kernel has it: measured before anybody sees it
            self.w.tpm("start")
            self.w.tpm("measure", 7, MEASURED.hex())
            for end in (".ctrl", ""):
                (self.w.dir / f"tpm/measured{end}").symlink_to(f"tpm{end}")
        for lack, comes in ((wording.HOST_CLOCK_BEHIND, self.w.set_clock), ("no network yet", network),
                            ("c1.*refused", lambda: self.w.localnet("start", "c1")), ("is there a TPM", tpm),
                            ("n1.*refused", lambda: self.w.localnet("start", "n1", "n2"))):
            self.journal("enfilade-agent", lack)
            self.assertEqual((self.on("systemctl show -P ActiveState db").stdout, self.started()), ("activating\n", []), lack)
            comes()
        self.becomes("db", "inactive")
        self.assertEqual(self.started(), ["db"])
        self.assertEqual(self.on("systemctl show -P NRestarts enfilade-agent").stdout, "0\n")
        self.assertEqual((self.on("systemctl start big").returncode, self.started()), (0, ["big"]))
        self.assertEqual(self.on("setpriv --reuid nobody enfilade agent get db").stdout.splitlines()[-1], "open sesame")

    def step_3_a_unit_that_is_not_named(self):
        self.on("systemctl start other")
        self.fails("other", f"refused to other.service: {wording.UNIT_NOT_LISTED}")
        self.on("systemctl start typo")
        self.fails("typo")

    def step_4_a_denial(self):
        self.w.tpm("measure", 7, MEASURED.hex())
        self.on("systemctl start big")
        self.fails("big", f"{wording.UNIT_NOT_STARTED}: .*denial [0-9a-f]{{32}}")

    def step_5_the_agent_ends_while_a_unit_waits(self):
        self.w.localnet("kill")
        for command, why in (("kill -s KILL", None), ("stop", "the agent was stopped")):
            self.becomes("enfilade-agent", "active")
            self.on("systemctl start --no-block db")
            until(lambda: "/unit/db.service/key" in self.on("cat /proc/*/net/unix").stdout, 10, "db waits")
            self.on(f"systemctl {command} enfilade-agent")
            self.fails("db", why)


if __name__ == "__main__":
    unittest.main()
