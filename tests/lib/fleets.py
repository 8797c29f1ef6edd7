# fleets: makes a fleet and its machines with the commands of fleets.md.
"""    fleet = Fleet(OnLoopback(w))                # a founded.Founded; OnMachines(net) takes a setup_page.Network
    fleet.sign_once()                           # alice and bob own web/, and the key fleet-1 admits to it
    name = fleet.admit(fleet.hosts.boot("vm-1"))
    fleet.run("vm-1", "enfilade secret get web/db")
    fleet.run("c1", f"enfilade revoke {name}")
    fleet.set_keys("fleet-1", "fleet-2")        # makes the keys that are new

The provisioning host is a directory. Its `ssh` runs the command on the machine, without a network."""
import re
import shlex
import shutil

import world
from setup_page import steps

PAGE = (world.TOP / "deploy/manual/guides/fleets.md").read_text()
SIGN_ONCE, ADMIT, REVOKE, CHANGE_KEYS = ([*steps(block)] for block in re.findall(r"(?ms)^```sh host\n.*?^```$", PAGE))
SHELL = ["bash", "-euo", "pipefail", "-c"]
SSH = '#!/bin/sh\nhost=${1#root@}\nshift\nexec sh "$(dirname "$0")/on-$host" "$*"\n'


def with_environment(variables):
    return ["env", "-i", *(f"{name}={value}" for name, value in variables.items())]


class OnLoopback:
    def __init__(self, w):
        self.w, self.directory = w, w.home("provisioner")
        self.bin = w.home("fleet-bin")
        shutil.copy(world.TOP / "deploy/enfilade-fleet", self.bin)

    def boot(self, name, **tpm):
        self.w.hosts[name] = "client.yaml"
        self.w.tcti(name, **tpm)
        return name

    def shell(self, name):
        """Returns the words that run a line on this host."""
        variables = self.w.env_of(name) | {"ENFILADE_TCTI": self.w.tctis.get(name, "none")}
        variables["PATH"] = f"{self.bin}:{variables['PATH']}"
        return ["env", "-C", self.w.home(name), *with_environment(variables), *SHELL]

    def join_options(self, name):
        return f"--dir {self.w.etc(name)}"

    def invitation(self):
        return self.w.invitation

    def settle(self):
        self.w.settle()


class OnMachines:
    def __init__(self, net, first_number=220):
        self.net, self.directory, self.number = net, net.top / "provisioner", first_number
        self.directory.mkdir()

    def boot(self, name):
        self.net.tpm_of(self.net.add(name, self.number))
        self.number += 1
        return name

    def shell(self, name):
        machine = self.net[name]
        enter = ["nsenter", "--target", machine.init, "--mount", "--net", "--pid", "--uts", "env", "-C", "/root"]
        return [*enter, *with_environment(self.net.environment | machine.environment), *SHELL]

    def join_options(self, _):
        return ""

    def invitation(self):
        return self.net["alice"].run("enfilade invite").out.strip()

    def settle(self):
        self.net.await_agreement("alice")


class Fleet:
    def __init__(self, hosts):
        self.hosts, self.change = hosts, ""
        self.fingerprints = {}  # by the key's name
        self.said = {}  # all that each host's commands of the last block have printed
        shutil.copy(world.TOP / "deploy/enfilade-fleet", hosts.directory)
        self.write_program("ssh", SSH)

    def write_program(self, name, text):
        (self.hosts.directory / name).write_text(text)
        (self.hosts.directory / name).chmod(0o755)

    def shell(self, host):
        if host != "provisioner":
            return self.hosts.shell(host)
        return ["env", "-C", self.hosts.directory, *with_environment({"PATH": f"{self.hosts.directory}:/usr/bin:/bin"}), *SHELL]

    def run(self, host, line, code=0, stdin=b""):
        done = world.execute([*self.shell(host), line], None, 150, stdin)
        assert code in (None, done.code), f"{host}: {line}: exit {done.code}: {done.out[-3000:]}{done.err}"
        return done

    def carry(self, source, path, target):
        self.run(target, "base64 -d | tar -x", stdin=self.run(source, f"tar -c {path} | base64").out.encode())

    def follow(self, block):
        """Adds only what a terminal and the kernel's TPM would provide."""
        self.said = {}
        for host, line in block:
            line = line.replace("CHANGE", self.change).replace("--sign", "--sign --yes")
            done = self.run(host, line.replace("--attester tpm2", '--attester tpm2 --set device="$ENFILADE_TCTI"'))
            self.said[host] = self.said.get(host, "") + done.out + done.err
            self.change = (re.findall(r"enfilade change sign ([0-9a-f]{8,})", done.out + done.err) or [self.change])[0]

            if line.startswith("enfilade-fleet key"):
                self.fingerprints[line.split()[-1]] = done.out.strip()
                self.carry(host, line.split()[-1] + ".pem", "alice")
            if line.endswith("--out sample"):
                self.carry(host, "sample", "alice")
            if " is applied." in done.out:
                self.hosts.settle()

    def sign_once(self):
        self.hosts.boot("reference")
        self.follow(SIGN_ONCE)

    def export(self):
        """Brings alice's files up to date, after changes that were made without them."""
        self.run("alice", "rm -rf network.yaml* policies; enfilade plan --export network.yaml")

    def set_keys(self, *keys, options=""):
        """Without keys, it closes the prefix."""
        host, make_key = SIGN_ONCE[0]
        self.follow((host, make_key.replace("fleet-1", key)) for key in keys if key not in self.fingerprints)
        given = " ".join(f"--fleet {key}.pem" for key in keys) or "--fleet none"
        self.follow((host, line.replace("--fleet fleet-1.pem --fleet fleet-2.pem", f"{given} {options}")) for host, line in CHANGE_KEYS)

    def admit(self, machine, key="fleet-1", host_name=None, code=0):
        """Returns the machine's name in the fleet, or the result if `code` is not 0. Several calls may run at once."""
        command = f'{shlex.join(map(str, self.shell(machine)))} "$1 {self.hosts.join_options(machine)}"'
        self.write_program(f"on-{machine}", f"exec {command}\n")

        [(host, line)] = ADMIT
        line = line.replace("fleet-1 web-7 ssh root@web-7", f"{key} {host_name or machine} ssh root@{machine}")
        done = self.run(host, line.replace("INVITATION", self.hosts.invitation()), code)
        return done.out.strip() if code == 0 else done
