# founded: builds a network from nothing with `network found`, `node join`, `connect`, `enroll` and one change, as its users do.
"""    with Founded("demo") as w:                  # c1, n1 to n4, the workload web-1 with a software TPM, and seven holders
        w.on("frank", "secret", "put", "shop/db", stdin=b"open sesame")
        assert w.on("web-1", "secret", "get", "shop/db").out == "open sesame"
        w.join("n5")                            # adds it to w.described, which is the network file as a dict
        w.change("dave")                        # plans, has these holders sign, and waits until the change is in force

Every person and host has its own HOME, and no file passes between them. Only lines of output do. Hosts run their programs in the
background with `--dir`, and ENFILADE_CONFIG stands in for /etc/enfilade. With complete=False, only c1 exists at first.

Founded has a holder for each role, and a device CA. Administered is like the five people of setup.md, and any two of ADMINS sign."""
import atexit
import contextlib
import hashlib
import json
import os
import re
import signal
import subprocess

import yaml

import agreement
import shutdown
import world
from world import BIN, execute, until

DOMAIN = "example.net"
ROLES = {"root": ("alice", "bob", "carol"), "roster": ("dave",), "inventory": ("erin",), "policy": ("grace",)}
OWNER, PREFIX = "frank", "shop/"
FIRST_SIGNERS = ("alice", "bob", "dave", "erin", "grace", OWNER)
ADMINS = ("alice", "bob", "carol")
OPERATORS = {"c1": "alice", "n1": "alice", "n2": "bob", "n3": "carol", "n4": OWNER}
RENEWAL = "update the root, update the roster, update the inventory"
WITHOUT_TPM = r"a copy of \w+ key would open .* add --weaker-evidence ([\w.,-]+)"
PROGRAMS = ("join", "signer", "node", "tokend")
BOOT = {4: "44" * 32, 7: "77" * 32}  # what a workload's software TPM has measured


def extended(digest):
    """The value of a PCR after one measurement."""
    return hashlib.sha256(bytes(32) + bytes.fromhex(digest)).hexdigest()


class Founded(world.World):
    """fake_clock: all programs run on a clock that starts behind_s in the past, and that `jump` moves. The test needs ${SHIFT} in its environment."""
    first_signers = FIRST_SIGNERS
    keeps_record = False  # Otherwise `plan` deletes the file's record, so that `described` overrides all other changes.

    def __init__(self, name, nodes=4, *, tpm=True, fake_clock=False, behind_s=0, complete=True):
        self.prepare(name)
        self.creator = os.getpid()
        atexit.register(self.close)
        self.domain, self.hosts, self.waiting, self.tctis, self.ahead_s = DOMAIN, {}, {}, {}, 0
        self.planned = None  # the id of the last change
        self.clock = self.dir / "clock"
        self.behind_s = behind_s
        self.clock.write_bytes(f"{-behind_s} 0".encode().ljust(32))
        if fake_clock:
            self.env |= {"LD_PRELOAD": os.environ.get("ENFILADE_SHIFT", str(world.SHIMS / "libshift.so")), "ENFILADE_SHIFT_FILE": str(self.clock)}
        self.described = {"enfilade": "network-file/v1", "network": DOMAIN, "holders": [], "roles": {"status": {"holders": ["c1"]}},
                          "owners": [], "device_cas": [], "nodes": [], "workloads": [], "policies": "policies"}
        self.found()
        if complete:
            for number in range(1, nodes + 1):
                self.join(f"n{number}")
            self.connect_holders()
            self.enroll("web-1", tpm=tpm)
            self.first_change()

    def close(self):
        if os.getpid() != self.creator:
            return
        self.creator = None
        for process in self.waiting.values():
            process.kill()
            process.communicate()
        shutdown.stop_daemons(self.dir)
        for host in self.hosts:
            self.kill(host)
        super().close()

    def jump(self, seconds):
        self.ahead_s += seconds
        with open(self.clock, "r+b") as opened:
            opened.write(f"{-self.behind_s} {self.ahead_s}".encode().ljust(32))

    # ---- people and hosts

    def home(self, who):
        (self.dir / who).mkdir(exist_ok=True)
        return self.dir / who

    def etc(self, host):
        """What is /etc/enfilade on a real host."""
        return self.home(host) / "enfilade"

    def env_of(self, who):
        config = {"ENFILADE_CONFIG": str(self.etc(who) / self.hosts[who])} if who in self.hosts else {}
        return self.env | {"HOME": str(self.home(who))} | config

    def on(self, who, *arguments, code=0, stdin=b"", seconds=60):
        """Runs `enfilade …` in this person's or host's HOME. It must exit with this code, unless that is None."""
        if arguments[0] == "connect" and not {"--key", "--no-passphrase", "--replace"} & set(arguments):
            arguments += ("--no-passphrase",)  # There is no terminal on which a person could type one.
        done = execute([BIN / "enfilade", *arguments], self.env_of(who), seconds, stdin, self.home(who))
        advice = re.search(WITHOUT_TPM, done.out + done.err)  # A `plan` or `add` that must succeed follows it.
        if code == 0 and done.code == 2 and advice and arguments[-2:] != ("--weaker-evidence", advice[1]):
            return self.on(who, *arguments, "--weaker-evidence", advice[1], stdin=stdin, seconds=seconds)
        assert code in (None, done.code), f"{who}: enfilade {' '.join(map(str, arguments))[:400]}: exit {done.code}: {done.out[-2000:]}{done.err}"
        return done

    def node(self, host, *arguments, **how):
        """Runs `enfilade node …` for this host."""
        self.hosts.setdefault(host, "operator.yaml")
        return self.on(host, "node", *arguments, "--dir", self.etc(host), **how)

    def begin(self, host, *arguments):
        """Starts a command that prints a request and then waits for a change. Returns that request. `finish` waits for its end."""
        assert host not in self.waiting, host
        self.hosts.setdefault(host, "client.yaml" if arguments[0] == "enroll" else "operator.yaml")
        with open(self.home(host) / "waiting.log", "w", encoding="utf-8") as log:
            self.waiting[host] = subprocess.Popen([BIN / "enfilade", *map(str, arguments), "--dir", self.etc(host), "--json"], env=self.env_of(host),
                                                  cwd=self.home(host), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)
        line = world.read_line(self.waiting[host], 30)
        assert line, (self.home(host) / "waiting.log").read_text()
        return json.loads(line)

    def finish(self, host):
        """Returns the last result of the command that `begin` started, or None if it printed only one."""
        process = self.waiting[host]
        try:
            until(lambda: process.poll() is not None, 30, f"the command on {host} ends")
        except world.Late as late:
            raise world.Late(f"{late}\n{(self.home(host) / 'waiting.log').read_text()}") from None
        out = self.waiting.pop(host).communicate()[0].decode()
        assert process.returncode == 0, f"{host}: {(self.home(host) / 'waiting.log').read_text()}"
        return json.loads(out.splitlines()[-1]) if out else None

    def interrupt(self, host):
        process = self.waiting.pop(host)
        process.kill()
        process.communicate()

    # ---- programs. `program` is one of PROGRAMS.

    def address(self, node):
        """n1 has .11, n2 .12 and so on. c1 has .101, c2 .102 and so on."""
        return f"{self.subnet}.{(100 if node[0] == 'c' else 10) + int(node[1:])}"

    def state(self, node):
        return self.etc(node) / "state"

    def log(self, node, program="node"):
        return (self.etc(node) / f"enfilade-{program}.log").read_text()

    def pid(self, node, program="node"):
        return int((self.etc(node) / f"enfilade-{program}.pid").read_text())

    def running(self, node, program="node"):
        try:
            with open(f"/proc/{self.pid(node, program)}/cmdline", "rb") as arguments:  # a process id may have been reused
                return str(self.etc(node)).encode() in arguments.read()
        except (OSError, ValueError):
            return False

    def kill(self, host, programs=PROGRAMS):
        """Like a power cut. `node(host, "start")` starts it again, and `node(host, "stop")` stops it in order."""
        masters = [self.pid(host, program) for program in programs if self.running(host, program)]
        pids = masters + [child for master in masters for child in world.children(master)]
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        until(lambda: not any(map(world.is_alive, pids)), 10, f"the programs of {host} end")

    # ---- the steps of setup.md

    def place(self, node):
        return "--address", f"{self.address(node)}:{world.PORT}", "--region", f"r{node[1:]}", "--operator", self.operator(node)

    def operator(self, node):
        return f"op{node[1:]}"

    def describe(self, section, name, **fields):
        """Adds or replaces a row of the network file. Without fields, it removes the row."""
        self.described[section] = [row for row in self.described[section] if row["name"] != name] + ([{"name": name, **fields}] if fields else [])

    def describe_node(self, printed):
        self.describe("nodes", printed["node"], fingerprint=printed["fingerprint"])
        if "status_key" in printed:
            self.describe("holders", printed["node"], key=printed["status_key"])
            holders = self.described["roles"]["status"]["holders"] if "roles" in self.described else []
            holders += [printed["node"]] * (printed["node"] not in holders)
        return printed

    def found(self):
        self.hosts["c1"] = "operator.yaml"
        done = self.on("c1", "network", "found", DOMAIN, "--name", "c1", *self.place("c1"), "--dir", self.etc("c1"), "--json")
        self.invitation = self.founding_invitation = self.describe_node(json.loads(done.out))["invitation"]

    def join(self, name, *options):
        """A name such as c2 makes a configuration server. Add "--status-key" for a standby signer."""
        role = ("--role", "config") if name[0] == "c" else ()
        return self.describe_node(self.begin(name, "node", "join", name, self.invitation, *self.place(name), *role, *options))

    def connect(self, who, *options):
        printed = self.on(who, "connect", self.invitation, "--name", who, *options).out
        self.describe("holders", who, key=re.search(r"key: \"?([^\s\"}]+)", printed)[1])
        if "--device-ca" in options:
            self.described["device_cas"].append({"fingerprint": re.search(r"fingerprint: \"?([0-9a-f]{32})", printed)[1]})

    def connect_holders(self):
        for role, holders in ROLES.items():
            for who in holders:
                self.connect(who, *["--device-ca"] * (role == "inventory"))
            self.described["roles"][role] = {"threshold": min(2, len(holders)), "holders": list(holders)}
        self.connect(OWNER)
        self.described["owners"].append({"holder": OWNER, "prefix": PREFIX})

    def tcti(self, host, boot=BOOT):
        """Starts the host's software TPM, unless it is running."""
        directory = self.home(host) / "tpm"
        if host not in self.tctis:
            self.cleanups.callback(self.tool, "deploy/examples/tpm", "stop", directory)
            self.tctis[host] = self.tool("deploy/examples/tpm", "start", directory).strip()
            for index, digest in boot.items():
                self.tool("deploy/examples/tpm", "measure", directory, index, digest)
        return self.tctis[host]

    def enroll(self, name, *options, tpm=True):
        printed = self.begin(name, "enroll", self.invitation, "--name", name, *(("--tcti", self.tcti(name)) if tpm else ()), *options)
        self.describe("workloads", name, fingerprint=printed["fingerprint"])
        return printed

    def plan(self, who, *options, **how):
        """Writes the network file into this person's HOME. The drafts of the policies are with c1, so others plan without them."""
        described = {key: value for key, value in self.described.items() if value and (key != "policies" or who == "c1")}
        (self.home(who) / "network.yaml").write_text(yaml.safe_dump(described, sort_keys=False, width=1000))
        if not self.keeps_record:
            (self.home(who) / "network.yaml.record").unlink(missing_ok=True)
        if not {"administrators", "removed"} & set(self.described):  # A test of the separate roles removes a row by deleting it.
            options += ("--allow-removals",) * ("--allow-removals" not in options)
        done = self.on(who, "plan", "network.yaml", *options, "--json", **how)
        self.planned = json.loads(done.out)["id"] if done.code == 0 else None
        return done

    def sign(self, *holders, change=None, is_forced=False):
        """Without a terminal, a holder confirms by naming the change."""
        for who in holders:
            self.on(who, "change", "sign", change or self.planned, *["--force"] * is_forced)

    def is_settled(self, who):
        done = self.on(who, "change", "list", "--json", code=None)
        return done.code == 0 and not self.without_proposals(json.loads(done.out)["changes"])

    def without_proposals(self, changes):
        """If the documents have the expiry dates that release 0.6 wrote, the signer keeps proposing a renewal that removes them."""
        return [change for change in changes
                if change["id"] == self.planned or change["state"] != "waiting" or not change["summary"].startswith(RENEWAL)]

    def settle(self, who="alice", agree=True):
        """Waits until no change is pending, and the waiting commands of everything in the network file have ended. With `agree`, it also
        waits until all running nodes have the change, and the signer has its lease."""
        until(lambda: self.is_settled(who), 30, "the change is applied")
        listed = [row["name"] for row in self.described["nodes"] + self.described["workloads"]]
        for host in [host for host in self.waiting if host in listed]:
            self.finish(host)
        if agree:
            has_signer = any(self.running(host, "signer") for host in self.hosts)
            agreement.wait(lambda: self.on(who, "network", "status", "--json", code=None), has_signer)
        self.invitation = self.on(who, "invite").out.strip()

    def change(self, *holders, planner="c1"):
        self.plan(planner)
        self.sign(*holders)
        self.settle(holders[0])

    def first_change(self):
        self.plan("c1", "--sign", "--yes")
        self.sign(*self.first_signers)
        self.settle()
        until(lambda: not self.running("c1", "join"), 10, "c1 has deleted the founding key")


class Administered(Founded):
    """Like the five people of setup.md: three administrators, no device CA, one owner, and four operators. `change("alice", "bob")` signs."""
    first_signers = ("alice", "bob", OWNER)
    administrators_options = ()

    def operator(self, node):
        return OPERATORS.get(node) or super().operator(node)

    def connect_holders(self):
        for who in ADMINS:
            self.connect(who, *self.administrators_options)
        self.connect(OWNER)
        del self.described["roles"]
        self.described["administrators"] = list(ADMINS)
        self.described["owners"].append({"holder": OWNER, "prefix": PREFIX})


class Certified(Administered):
    """The same network, in which each administrator has a device CA, and workloads need a certificate."""
    administrators_options = ("--device-ca",)
