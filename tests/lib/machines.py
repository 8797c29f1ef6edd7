# machines: separate hosts that share a network and the installed programs, but no writable file.
"""A Machine has its own network, mount and process namespaces, and a disk that survives `power_off`. It has no systemd. A test calls
`isolate` first, so that its bridges and mounts disappear when it ends. This needs root."""
import atexit
import itertools
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import shutdown
from world import PATIENCE, SHIMS, TOP, Result, install, is_alive, until

DISK = ("var/lib", "var/log", "var/cache", "root", "home")  # /etc is an overlay
BOOT = rf"""
set -eu
cd "$DISK"
mount -t overlay -o lowerdir=/etc,upperdir=etc,workdir=etc.work overlay /etc
mount --bind -o ro "$PROGRAMS" /usr/local
[ -z "$REPORTS" ] || mount --bind "$REPORTS" /usr/local/reports
for place in {" ".join(DISK)}; do mount --bind "$place" "/$place"; done
cd /
mount -t tmpfs -o mode=0755 tmpfs /run
for place in /tmp /var/tmp /dev/shm; do mount -t tmpfs tmpfs $place; done
mount -o remount,bind,ro /
hostname "$NAME"
ip link set lo up
echo booted
while :; do sleep 3600 & wait; done # reaps orphans
"""
APT_GET = """#!/bin/sh
# The programs are installed already. This does the rest of what the packages' scripts do.
mkdir -p /etc/enfilade
case "$*" in *enfilade-node*) systemd-sysusers enfilade.conf && systemd-tmpfiles --create enfilade.conf ;; esac
"""


def isolate():
    """Runs this program again in namespaces of its own, or exits with 77."""
    if os.environ.get("ENFILADE_ISOLATED"):
        return
    apart = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if os.geteuid() != 0 or subprocess.run([*apart, "true"], check=False).returncode != 0:
        print("skipped: needs root and namespaces")
        sys.exit(77)
    with tempfile.TemporaryDirectory(prefix="enf-machines-", dir="/tmp") as scratch:
        reaper = ["sh", "-c", '"$@"; exit', "sh"]
        code = subprocess.run([*apart, *reaper, sys.executable, "-B", *sys.argv], env={**os.environ, "ENFILADE_ISOLATED": scratch},
                              check=False).returncode
    sys.exit(code)


def ip(*words):
    subprocess.run(["ip", *map(str, words)], check=True)


class Job:
    """A command that runs in a terminal of its own."""

    def __init__(self, machine, line, stdin):
        self.what, self.site = f"{machine.name}: {line}", machine.site
        self.files = [tempfile.TemporaryFile(dir=machine.site.top) for _ in range(3)]
        self.files[0].write(stdin)
        self.files[0].seek(0)
        enter = ["nsenter", "--target", str(machine.init), "--mount", "--net", "--pid", "--uts"]
        environment = machine.site.environment | machine.environment
        self.process = subprocess.Popen([*enter, "bash", "-euo", "pipefail", "-c", "cd; " + line], env=environment,
                                        stdin=self.files[0], stdout=self.files[1], stderr=self.files[2], start_new_session=True)

    def read(self, number):
        return os.pread(self.files[number].fileno(), 1 << 24, 0).decode("utf-8", "replace")

    def output(self):
        return self.read(1) + self.read(2)

    def has_ended(self):
        return self.process.poll() is not None

    def wait(self, code=0, seconds=30):
        """code=None accepts any exit code."""
        try:
            self.process.wait(PATIENCE * seconds)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"{self.what}\ndoes not end:\n{self.output()}") from None
        result = Result(self.process.returncode, self.read(1), self.read(2), 0)
        for file in self.files:
            file.close()
        self.site.transcript.append((self.what, result))
        assert code in (None, result.code), f"{self.what}\nexit code {result.code}, not {code}:\n{result.out}{result.err}"
        return result


class Machine:
    def __init__(self, site, name, number):
        self.site, self.name, self.number, self.address = site, name, number, f"10.0.0.{number}"
        self.disk = site.top / "disks" / name
        self.environment = {"USER": name}  # Every command runs as root, but a person's machine has that person's login name.
        for place in ("etc", "etc.work", *DISK):
            (self.disk / place).mkdir(parents=True)
        self.boot()

    def boot(self):
        environment = {"PATH": os.environ["PATH"], "DISK": str(self.disk), "PROGRAMS": str(self.site.programs), "NAME": self.name,
                       "REPORTS": os.environ.get("ENFILADE_REPORTS", "")}
        self.process = subprocess.Popen(["unshare", "--mount", "--net", "--pid", "--uts", "--fork", "--kill-child", "--mount-proc",
                                         "bash", "-c", BOOT], env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        with self.process.stdout as said:
            assert said.readline() == b"booted\n", f"{self.name} does not boot"
        self.init = int(subprocess.check_output(["pgrep", "-P", str(self.process.pid)]))
        self.cable = f"v{next(self.site.cables)}"
        ip("link", "add", self.cable, "up", "master", "main", "type", "veth", "peer", "name", "eth0",
           "address", f"02:00:00:00:00:{self.number:02x}", "netns", self.init)
        self.run(f"ip address add {self.address}/24 dev eth0; ip link set eth0 up")

    def power_off(self):
        ip("link", "delete", self.cable)
        self.process.kill()
        self.process.wait()
        until(lambda: not is_alive(self.init), 5, f"{self.name} is off")

    def start(self, line, stdin=b""):
        """There is no terminal on which a person could type a passphrase, so a new key gets none."""
        line = re.sub(r"(enfilade connect)(?= (?![^\n;|&]*--(key|no-passphrase|replace|help)\b))", r"\1 --no-passphrase", line)
        return Job(self, line, stdin)

    def run(self, line, code=0, stdin=b"", seconds=30):
        return self.start(line, stdin).wait(code, seconds)

    def start_tpm(self):
        """Starts a software TPM whose boot PCRs are not zero. Returns its TCTI."""
        return self.run("unset LD_PRELOAD; tpm start /var/lib/tpm; for pcr in 4 7 11; do tpm measure /var/lib/tpm $pcr "
                        "$(echo $pcr | sha256sum | cut -c-64) >&2; done").out.strip()

    def save_disk(self):
        """Copies the disk while all processes are stopped, as a snapshot of a virtual machine does."""
        copy = tempfile.mkdtemp(dir=self.site.top)
        self.run("kill -STOP -1")
        try:
            subprocess.run(["cp", "-a", "--sparse=always", f"{self.disk}/.", copy], check=True)
        finally:
            self.run("kill -CONT -1")
        return copy

    def restore_disk(self, copy):
        """The machine must be off."""
        shutil.rmtree(self.disk)
        os.rename(copy, self.disk)


class Site:
    machine_type = Machine

    def __init__(self):
        self.top = pathlib.Path(os.environ["ENFILADE_ISOLATED"])
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=0755", "tmpfs", self.top], check=True)
        self.programs, self.machines, self.cables, self.ahead_s = self.top / "programs", {}, itertools.count(), 0
        self.wrong_s = 0
        self.transcript = []  # each finished command with its result
        install("/usr/local", self.top)
        (self.top / "usr/local").rename(self.programs)
        (self.programs / "orchestrator").symlink_to("lib")  # A sanitized bridge looks for its library where the build has it.
        shutil.copy(TOP / "deploy/examples/tpm", self.programs / "bin")
        shutil.copy(SHIMS / "libshift.so", self.programs)
        (self.programs / "sbin/apt-get").write_text(APT_GET)
        (self.programs / "sbin/apt-get").chmod(0o755)
        (self.programs / "reports").mkdir()
        (self.programs / "clock").write_text("0 0".ljust(64))
        self.environment = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root",
                            "LD_PRELOAD": "/usr/local/libshift.so", "ENFILADE_SHIFT_FILE": "/usr/local/clock"}
        if "ENFILADE_REPORTS" in os.environ:
            self.environment["ASAN_OPTIONS"] = os.environ["ASAN_OPTIONS"].replace(os.environ["ENFILADE_REPORTS"], "/usr/local/reports")
        atexit.register(self.close)
        subprocess.run(["mount", "--bind", self.programs, "/usr/local"], check=True)  # nsenter loads the library too
        for bridge in ("main", "apart"):
            ip("link", "add", bridge, "up", "type", "bridge")

    def close(self):
        shutdown.stop_daemons("/")  # `isolate` has made a namespace in which all processes are the test's
        shutdown.report_logged_crashes(self.top / "disks")

    def add(self, name, number):
        self.machines[name] = self.machine_type(self, name, number)
        return self.machines[name]

    def __getitem__(self, name):
        return self.machines[name]

    def partition(self, *names):
        """From now on, these machines reach only each other. Without names, the partition ends."""
        for machine in self.machines.values():
            if machine.process.poll() is None:
                ip("link", "set", machine.cable, "master", "apart" if machine.name in names else "main")

    def pass_time(self, seconds):
        """Moves all clocks of all machines."""
        self.ahead_s += seconds
        self.set_clocks(self.wrong_s)

    def set_clocks(self, wrong_s):
        """Makes the time of day of all machines wrong by so much."""
        self.wrong_s = wrong_s
        with open(self.programs / "clock", "r+", encoding="ascii") as clock:
            clock.write(f"{wrong_s} {self.ahead_s}".ljust(64))
