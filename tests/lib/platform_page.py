# platform_page: runs the commands of deploy/manual/guides/platforms.md and its cards against setup.md's network and stand-ins for its VMs.
"""A page has ```sh host blocks, in which a line `# on NAME, NAME` says where the commands below it run. Every command must exit with 0, or
with 3 if it ends with `# refused`. tests/integration/platforms/README.md lists what the runner replaces."""
import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import socketserver
import subprocess
import sys
import tempfile
import threading
import traceback
import unittest
from unittest import mock

import backups
from fake_evidence import every, pki
import founded
import pace
from three_people import NODES, ThreePeople
import verdicts
import world

TEST_BIN = world.BIN.parent / "test-bin"
MANUAL = world.TOP / "deploy/manual"
VALUE = "open sesame"
COMMAND = r"(?m)^(?:.*<<'END'.*\n(?:.*\n)*?END|(?:.*\\\n)*.+)$"
PUBLISHES = r"enfilade (plan|change sign|secret put|network publish|document \w+|build \w+) "
# The stand-ins run in the test's process, because loading their libraries for each piece of evidence would take most of the test's time.
ATTESTER = """import _socket, os, sys
line = _socket.socket(_socket.AF_UNIX)
line.connect(sys.argv[1])
line.sendall(os.read(0, 64) + "\\n".join(sys.argv[2:]).encode())
line.shutdown(1)
sys.exit(line.recv(2) != b"ok")
"""
PROGRAMS = {
    "scp": 'for word; do shift; case $word in *:*) word=$MACHINES/${word%%:*}/${word#*:} ;; esac; set -- "$@" "$word"; done; exec cp "$@"',
    "enfilade-collateral": '[ "$1" = --out ] && out=$2 && shift 2 && ls "$@" >/dev/null && exec cp "$MACHINES/../collateral" "$out"',
}


def blocks(path, language):
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```$", path.read_text())


def commands(page, heading=""):
    """Yields (machine, command) for a page of the manual, or for its section whose heading starts with these words."""
    text = (MANUAL / page).read_text()
    if heading:
        (text,) = [section for section in text.split("\n## ") if section.startswith(heading)]
    names = []
    for block in re.findall(r"(?ms)^```sh host\n(.*?)^```$", text):
        for command in re.findall(COMMAND, block):
            if command.startswith("# on "):
                names = command.removeprefix("# on ").split(", ")
            else:
                assert names, f"{page}: the first command needs a line `# on NAME`"
                yield from ((name, command) for name in names)


class Attesting(socketserver.StreamRequestHandler):
    def handle(self):
        bind, (machine, name, folder) = self.rfile.read(64), self.rfile.read().decode().split("\n")
        try:
            made = self.server.stand_ins[machine][name](bind)
            pace.wait(name)
            for number, parts in enumerate(made if isinstance(made, list) else [made]):
                every.write(pathlib.Path(folder) / str(number), parts)
            self.wfile.write(b"ok")
        except BrokenPipeError:  # the workload has ended its attester before the answer
            pass
        except Exception:  # the attester then fails, and so does the command
            traceback.print_exc()


class PageTest(unittest.TestCase):
    """All tests of a class share one network, so each gives its policy and its secret a name of their own."""

    @classmethod
    def setUpClass(cls):
        cls.top = pathlib.Path(tempfile.mkdtemp(prefix="enf-page-"))
        cls.addClassCleanup(shutil.rmtree, cls.top)
        cls.ca = pki.Ca(every.ORGANISATION)
        cls.w = cls.start_network()
        cls.network, cls.keys = cls.w.domain, {row["name"]: row["key"] for row in cls.w.described["holders"]}
        cls.server = socketserver.UnixStreamServer(str(cls.top / "attester"), Attesting)
        threading.Thread(target=cls.server.serve_forever, args=(0.05,), daemon=True).start()
        cls.addClassCleanup(cls.server.server_close)
        cls.addClassCleanup(cls.server.shutdown)
        (cls.top / "attest").write_text(ATTESTER)
        (cls.top / "collateral").write_bytes(pki.pack(*cls.collateral()))

    @classmethod
    def start_network(cls):
        """It runs the programs that accept the stand-ins' roots, and has the backups without which the status would warn."""
        cls.enterClassContext(mock.patch.object(founded, "BIN", TEST_BIN))
        w = cls.enterClassContext(ThreePeople("page"))
        for node in NODES:
            backups.save_keys(w, node)
        for node in ("c1", "n2"):
            world.until(lambda node=node: w.node(node, "backup", "--data-only", backups.storage(w), code=None).code == 0, 10, "the data is saved")
        verdicts.await_ok(lambda: w.on("carol", "network", "status", "--json", code=None).out)
        return w

    @classmethod
    def collateral(cls):
        """What `enfilade-collateral` fetches on a page: [(format, parts)]."""
        return [("snp", every.amd.collateral(cls.ca)), ("tdx", every.intel.collateral(cls.ca))]

    def setUp(self):
        self.machines = pathlib.Path(tempfile.mkdtemp(dir=self.top))
        self.environments, self.server.stand_ins = {}, {}
        self.words = {"OWNER": self.keys["carol"], "BOB": self.keys["bob"]}  # a test may add placeholders of its page
        self.opened, self.said = [], []  # the machines that got the secret; (machine, command, Result)
        for name, text in PROGRAMS.items():
            self.program(name, text)
        for name in founded.ADMINS:
            self.person(name, self.key_of(name))
        self.on("carol", "enfilade plan --export network.yaml")
        self.words["INVITATION"] = self.on("carol", "enfilade invite").out.strip()
        self.image = self.machine("ci") / "tree/etc/enfilade"
        self.image.parent.mkdir(parents=True)
        self.follow(commands("guides/platforms.md", "1."))
        report = json.loads(self.status())
        self.earlier_complaints = verdicts.complaints(report)
        self.address = next(node["address"] for node in report["nodes"] if node["node"] == "c1")

    def program(self, name, text):
        """Puts a shell script in place of a program that the page calls, such as a cloud's client."""
        every.write(self.machines / ".bin", {name: f"#!/bin/sh\n{text}\n".encode()})
        (self.machines / ".bin" / name).chmod(0o755)

    def machine(self, name, config="", environment=None):
        """Adds a machine whose home directory is returned. Its /etc/enfilade is `etc` in there."""
        home = self.machines / name
        every.write(home / "etc", {"client.yaml": config.encode(), "root.note": self.root().read_bytes()})
        kept = {key: value for key, value in os.environ.items() if not key.startswith(("ENFILADE_", "XDG_"))}
        self.environments[name] = {**kept, "HOME": str(home), "MACHINES": str(self.machines), "ENFILADE_CONFIG": str(home / "etc/client.yaml"),
                                   "ENFILADE_SYSFS": str(home / "sys"), "PATH": f"{self.machines}/.bin:{TEST_BIN}:{os.environ['PATH']}",
                                   **(environment or {})}
        return home

    def key_of(self, name):
        """Returns the file with a person's key, or with a host's status key."""
        return self.w.etc(name) / "keys/status.pem" if name in NODES else self.w.home(name) / ".config/enfilade/key.pem"

    def root(self):
        directory = self.key_of("carol").parent
        return directory / re.search(r"(?m)^root: (.*)", (directory / "client.yaml").read_text())[1]

    def person(self, name, key):
        """Adds a machine that is connected like Carol's, with this key."""
        home = self.machine(name)
        shutil.copytree(self.key_of("carol").parent, home / "etc", dirs_exist_ok=True)
        shutil.copy(key, home / "etc/key.pem")
        return home

    def on_all_nodes(self, verb):
        """Runs `node stop` or `node start` on all hosts at once, because `node start` waits until the node has reached its mirrors."""
        with concurrent.futures.ThreadPoolExecutor(len(NODES)) as pool:
            list(pool.map(lambda node: self.w.node(node, verb), NODES))

    def vm(self, name, attester, sysfs=None, config="", environment=None):
        """Adds a guest with the configuration that platforms.md puts into the image, followed by `config`. `sysfs` is {path below /sys: bytes}.

        `attester` is either the value of that key, which must not name a real device or service, or {format: function}. The function gets the
        64 bytes to bind, and returns the parts of one piece of evidence, or a list of pieces."""
        if not isinstance(attester, str):
            self.server.stand_ins[name] = attester
            command = [sys.executable, "-IS", str(self.top / "attest"), self.server.server_address, name]
            attester = json.dumps({"kind": "command", "formats": list(attester), "command": command})
        text = (self.image / "client.yaml").read_text()
        self.assertIn("\nattester: {kind: auto}\n", text)
        home = self.machine(name, text.replace("{kind: auto}", attester) + config, environment)
        shutil.copytree(self.image / "client-documents", home / "etc/client-documents")
        for path, data in (sysfs or {}).items():
            every.write((home / "sys" / path).parent, {pathlib.Path(path).name: data})
        return home

    def on(self, name, command, code=0):
        """Runs one command on a machine, and returns its Result."""
        home = self.machines / name
        line = re.sub(r"(?<!\w)/etc/enfilade", str(home / "etc"), command)
        for word, value in self.words.items():
            line = re.sub(rf"(?<![\w-]){re.escape(word)}(?![\w-])", lambda _, value=value: value, line)
        done = subprocess.run(["bash", "-euo", "pipefail", "-c", line], cwd=home, env=self.environments[name], input=VALUE * (" put " in line),
                              capture_output=True, text=True, timeout=300, check=False)
        result = world.Result(done.returncode, done.stdout, done.stderr, 0)
        self.assertIn(code, (None, result.code), f"{name}: {line}\n{result.out}{result.err}")
        for word, found in (("CHANGE", re.findall(r"enfilade change sign ([0-9a-f]{8,})", result.out)), ("DENIAL", world.denial_ids(result.err))):
            self.words |= {word: found[0]} if found else {}
        return result

    def status(self):
        return self.on("carol", "enfilade network status --json", code=None).out

    def nodes(self):
        return json.loads(self.status())["nodes"]

    def assert_ok(self):
        """Checks that this test has given `network status` nothing to warn of."""
        verdicts.await_ok(self.status, self.earlier_complaints)

    def settle(self):
        def agree():
            held = [[d["hash"] for d in node.get("documents", []) if d["type"] in ("status", "policy")] for node in self.nodes()]
            return all(hashes and sorted(hashes) == sorted(held[0]) for hashes in held)
        world.until(agree, 20, "all nodes have the same status and policies")

    def sign_change(self):
        """Alice completes the change that Carol has planned and signed."""
        self.follow([("alice", "enfilade change sign CHANGE")])

    def follow(self, steps):
        """Runs each (machine, command)."""
        for name, command in steps:
            result = self.on(name, command, code=3 if command.endswith("# refused") else 0)
            self.said.append((name, command, result))
            if re.search(PUBLISHES, command):
                self.settle()
            if " secret get " in command and result.code == 0:
                self.assertEqual(result.out, VALUE)
                self.opened.append(name)

    def shared_step(self, number, workload="workload"):
        """Returns the commands of one step of platforms.md, for this test's policy and secret."""
        return [(workload if name == "workload" else name, re.sub(r"\bapp\b", self.policy, command))
                for name, command in commands("guides/platforms.md", f"{number}.")]

    def follow_card(self, card, policy, workload, takes_samples=False):
        """Runs the shared steps with a card such as "sgx.md". The secret is shop/POLICY, and the machine `workload` opens it."""
        steps = list(commands(f"platforms/{card}"))
        end = 1 + max(index for index, (_, command) in enumerate(steps) if "factor.yaml" in command)
        self.policy, self.factor_steps = policy, steps[:end]
        if takes_samples:
            self.follow(self.shared_step(2))
        self.follow([*self.factor_steps, *self.shared_step(3), *steps[end:], *self.shared_step(4, workload)])
        self.assert_ok()

    def update(self, workload, factor_commands):
        """The machine is refused until Carol has written the factor with these commands and published it."""
        get = f"enfilade secret get shop/{self.policy}"
        self.follow([(workload, get + " # refused"), *(("carol", command) for command in factor_commands), *self.shared_step(3), (workload, get)])

    def refusal(self, name, secret):
        """Checks that the nodes refuse this machine, and returns their explanation."""
        self.words.pop("DENIAL", None)
        self.assertEqual(self.on(name, f"enfilade secret get {secret}", code=3).out, "")
        return self.on("carol", "enfilade audit explain DENIAL").out
