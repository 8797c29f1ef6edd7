# uefi: emulated servers with OVMF and a software TPM, and a network on which the commands of the page for a TPM server run.
"""The test must have its own network namespace. Guests reach only that namespace's loopback interface, where the nodes listen."""
import base64
import os
import pathlib
import re
import shutil
import socket
import subprocess
import time

import yaml

import wording
from fake_evidence import boot
from platform_page import COMMAND, MANUAL
from three_people import ThreePeople
from system import sh
from world import until

SUBNET = "10.77.0"
OVMF = pathlib.Path("/usr/share/OVMF")
TEST_KEY = "/usr/share/ovmf/PkKek-1-snakeoil"
BOOT_S = 1200  # on a loaded machine
EVENT_LOG = "/sys/kernel/security/tpm0/binary_bios_measurements"
READY = "@@ready"
# A guest runs this on its second serial port.
SHELL = f"stty raw -echo; echo {READY}; while read -r line; do (eval \"$line\") 2>&1 </dev/null; echo \"@@exit $?\"; done"
FASTER = "norandmaps nokaslr mitigations=off cryptomgr.notests no_timer_check tsc=reliable"


def commands(page, heading):
    """Returns (machine, command) for the section of a page in deploy/manual/platforms whose heading starts with these words."""
    (section,) = [text for text in (MANUAL / "platforms" / page).read_text().split("\n## ") if text.startswith(heading)]
    found = []
    for command in re.findall(COMMAND, "".join(re.findall(r"(?ms)^```sh host\n(.*?)^```$", section))):
        if command.startswith("# on "):
            machines = command.removeprefix("# on ").split(", ")
        else:
            found += [(machine, command) for machine in machines]
    assert found, f"{page}: {heading}"
    return found


def second_disk(path):
    """Returns QEMU's options for the guest's /dev/vdb."""
    return "-drive", f"if=none,id=second,format=raw,file={path}", "-device", "virtio-blk-pci,drive=second"


def usb_stick(path):
    """Returns QEMU's options for a stick that is first in the boot order."""
    return ("-drive", f"if=none,id=stick,format=raw,cache=unsafe,file={path}", "-device", "qemu-xhci",
            "-device", "usb-storage,drive=stick,bootindex=0")


def copy_test_key(directory):
    """Writes boot.key and boot.crt. The firmware of a server with Secure Boot has this key in `PK`, `KEK` and `db`."""
    shutil.copy(f"{TEST_KEY}.pem", directory / "boot.crt")
    sh("openssl", "pkey", "-in", f"{TEST_KEY}.key", "-passin", "pass:snakeoil", "-out", directory / "boot.key")


class Fleet(ThreePeople):
    """The network of setup.md with the workloads web-1 and web-2. Carol has a copy of the network file.
    With enrolled=False, the test enrols a host from its emulated machine, and then calls `first_change`."""

    def __init__(self, name, enrolled=True):
        super().__init__(name, complete=False)
        for host in ("web-1", "web-2"):
            self.tpm_state(host).mkdir(parents=True)
            sh("swtpm_setup", "--tpm2", "--tpmstate", self.tpm_state(host), "--pcr-banks", "sha256")  # the firmware hashes once for each bank
            if enrolled:
                self.enroll(host)
        self.event_log = boot.log([boot.CALLING, boot.SEPARATOR, boot.STARTED])  # of web-1, in place of a live system under OVMF
        if enrolled:
            self.first_change()

    def first_change(self):
        super().first_change()
        self.on("carol", "plan", "--export", "network.yaml")
        self.words = {"INVITATION": self.invitation}

    def prepare(self, name):
        super().prepare(name)
        self.subnet = SUBNET
        sh("ip", "link", "set", "lo", "up")
        sh("ip", "address", "add", f"{SUBNET}.1/24", "dev", "lo")

    def tpm_state(self, host):
        return self.home(host) / "tpm/tpm.state"

    def fill(self, command):
        for word, value in self.words.items():
            command = re.sub(rf"\b{word}\b", lambda _, value=value: value, command)
        return command

    def shell(self, machine, command):
        """Runs one of the page's commands in a machine's home directory. It must exit with 0, or with 3 if the page says so."""
        if command.startswith("scp "):  # each machine's files are in a directory with its name
            command = "cp" + re.sub(r"([\w-]+):", rf"{self.dir}/\1/", command.removeprefix("scp"))
        done = subprocess.run(["bash", "-euo", "pipefail", "-c", self.fill(command)], cwd=self.home(machine), env=self.env_of(machine),
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)
        assert done.returncode == (3 if command.endswith("# refused") else 0), f"{machine}: {command}: {done.returncode}\n{done.stdout}{done.stderr}"
        if "document key" in command:
            self.words["CI_KEY"] = done.stdout.strip()
        if command.startswith("enfilade plan"):
            self.words["CHANGE"] = re.search(r"(?m)^Change ([0-9a-f]{8,})", done.stdout)[1]
        if command.startswith("enfilade change sign") and " is applied." in done.stdout:
            self.settle()
        return done.stdout

    def take_event_log(self, server):
        self.event_log = base64.b64decode(server.run(f"base64 {EVENT_LOG}"))

    def by_ssh(self, command):
        """Runs the remote part of a command with which web-1 sends its event log to another machine."""
        _, machine, remote = command.split(" ", 2)
        (self.dir / "event-log").write_bytes(self.event_log)
        return self.shell(machine, remote.replace("'", "").replace(EVENT_LOG, str(self.dir / "event-log")))

    def unexpected_pcrs(self, denial, image):
        """Returns the PCRs whose values in the denial are not those of this image on `ci`. The node lists all that a build measures."""
        explained = self.on("alice", "audit", "explain", denial).out
        seen = re.search(rf"{wording.BUILD_NOT_LISTED} (.*)", explained)
        assert seen, explained
        values = {int(index): start for index, start in re.findall(r"pcrs\.(\d+) = ([0-9a-f]{16})", seen[1])}
        reference = self.on("ci", "policy", "reference", "--format", "tpm2", "--from", image, "--loader", "loader.efi").out
        predicted = yaml.safe_load(reference)["evidence"]["pcrs"]
        return {pcr["index"] for pcr in predicted if not any(value.startswith(values[pcr["index"]]) for value in pcr["values"])}

    def follow(self, heading, **runners):
        """Runs a section of the page. A keyword such as web_1 gives the function that runs the commands of that machine."""
        for machine, command in commands("tpm-server.md", heading):
            runner = self.by_ssh if command.startswith("ssh ") else runners.get(machine.replace("-", "_"))
            out = runner(self.fill(command)) if runner else self.shell(machine, command)
            if "/pcr-sha256/" in command:
                self.words |= zip([f"PCR_{index}" for index in re.findall(r"\d", command.split("sha256/")[1])], out.split())


class Server:
    """The enrolled host's TPM in an emulated machine. A restart ends the emulator, so `boot` must be called again."""

    def __init__(self, w, host, secure_boot=False, memory_mb=256):
        self.w, self.home, self.tpm, self.memory_mb = w, w.home(host), w.tpm_state(host), memory_mb
        self.firmware = "4M.snakeoil" if secure_boot else "4M"  # Debian's variables with a test key in `db`
        self.disk, self.console, self.processes, self.line = self.home / "disk", self.home / "console", [], None
        w.tool("deploy/examples/tpm", "stop", self.tpm.parent)
        shutil.copy(OVMF / f"OVMF_VARS_{self.firmware}.fd", self.home / "variables")
        w.cleanups.callback(self.power_off)

    def power_on(self, *options):
        self.power_off()
        control = self.home / "tpm.control"
        control.unlink(missing_ok=True)
        self.processes.append(subprocess.Popen(["swtpm", "socket", "--tpm2", "--tpmstate", f"dir={self.tpm}", "--ctrl",
                                                f"type=unixio,path={control}"], stderr=subprocess.DEVNULL))
        until(control.exists, 10, "the TPM listens")
        ours, theirs = socket.socketpair()
        self.console.write_bytes(b"")
        self.processes.append(subprocess.Popen(
            ["qemu-system-x86_64", "-machine", "q35", "-accel", "tcg", "-cpu", "qemu64,+rdrand", "-m", str(self.memory_mb), "-nodefaults",
             "-display", "none", "-no-reboot", "-drive", f"if=pflash,format=raw,readonly=on,file={OVMF}/OVMF_CODE_{self.firmware}.fd",
             "-drive", f"if=pflash,format=raw,file={self.home}/variables", "-chardev", f"socket,id=tpm,path={control}",
             "-tpmdev", "emulator,id=tpm,chardev=tpm", "-device", "tpm-tis,tpmdev=tpm",
             "-drive", f"if=none,id=disk,format=raw,cache=unsafe,file={self.disk}", "-device", "virtio-blk-pci,drive=disk,bootindex=1",
             "-netdev", "user,id=net,ipv6=off", "-device", "virtio-net-pci,netdev=net,romfile=", "-serial", f"file:{self.console}",
             "-chardev", f"socket,id=shell,fd={theirs.fileno()}", "-serial", "chardev:shell", *options], pass_fds=[theirs.fileno()]))
        theirs.close()
        ours.settimeout(BOOT_S)
        self.line, self.began = ours.makefile("rw", errors="replace"), time.monotonic()
        ours.close()

    def power_off(self):
        if self.line is not None:
            ticks = pathlib.Path(f"/proc/{self.processes[-1].pid}/stat").read_text().rpartition(")")[2].split()[11:13]
            print(f"{self.home.name}: {sum(map(int, ticks)) / os.sysconf('SC_CLK_TCK'):.0f} s of CPU time in "
                  f"{time.monotonic() - self.began:.0f} s", flush=True)
            self.line.close()
        for process in reversed(self.processes):
            process.kill()
            process.wait()
        self.processes, self.line = [], None

    def said(self):
        return self.console.read_text(errors="replace")

    def boot(self, *options):
        self.power_on(*options)
        return self.wait_for_shell()

    def wait_for_shell(self):
        """Returns True when the guest's shell is ready, and False if the guest restarts before that."""
        return any(READY in line for line in self.line)

    def run(self, command, code=0):
        """Returns the output of a command of one line in the guest."""
        self.line.write(command + "\n")
        self.line.flush()
        out = ""
        for line in self.line:
            out += line
            if command != "reboot" and (end := re.search(r"@@exit (\d+)$", out)):
                assert int(end[1]) == code, f"{command}\n{out}"
                return out[:end.start()]
        assert command == "reboot", f"the guest stopped during {command}\n{out}\n{self.said()[-4000:]}"
        return out
