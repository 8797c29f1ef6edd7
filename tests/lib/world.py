# world: a whole network of real processes for the integration tests: made, started, watched and ended.
"""One World per test file: `make-network` in a temporary folder on a loopback subnet of its own, the nodes run by `deploy/localnet`.

Environment: ENFILADE_BIN (folder of the programs), ENFILADE_KEEP=1 keeps the folder.
Nothing here sleeps and hopes: `until` polls a condition and fails loudly at its deadline. Whoever writes down a number of seconds
thinks of a quiet machine; PATIENCE is how much slower a busy one may be."""
import collections
import contextlib
import json
import os
import pathlib
import re
import select
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time

import shutdown
import token_templates
import wording
from enfilade_ref import documents, proto, wire
from enfilade_ref.refuse import Refused

TOP = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("ENFILADE_BIN", TOP / "build/gcc/bin")).absolute()
FLIP = str(BIN.parent / "flip-entry")
PROGRAMS = BIN.resolve().parent / "tests/lib/programs"
PLAIN_BUILD = pathlib.Path(os.environ.get("ENFILADE_PLAIN_BUILD", BIN.resolve().parent))  # its libraries load into any program
IS_SANITIZED = "ENFILADE_SANITIZE" in os.environ
IS_LONG = os.environ.get("ENFILADE_LONG") in ("1", "ON")  # the test needs ENFILADE_LONG=${LONG} in its environment
SHIMS = BIN.resolve().parent / "tests/lib/shims"
# Tests that stop or watch a member must know that it is asked: equal members go by slot, unless the caller of the tests says otherwise.
os.environ.setdefault("ENFILADE_SPREAD", "no")
CONNECTION_LEVEL = int(re.search(r"#define LEVEL_NEWEST_CONNECTION (\d+)", (TOP / "proto/level.h").read_text())[1])
ALPN = f"enfilade/{CONNECTION_LEVEL}"  # what the tests' own clients and servers offer
HSM = [f"n{i}" for i in range(1, 8)]
PORT = 7600
PATIENCE = 6  # a wait that ends when its condition holds costs nothing, so it may be long: two cores may have ten other things to do
START_S = 20  # until a node serves
LONG_S = 10 * PATIENCE  # for what takes a moment: a process that ends, a line that comes, a socket that answers


class Result(collections.namedtuple("Result", "code out err seconds")):
    @property
    def error(self):
        """The name of the error with which a command with --json failed, such as "not-found". A request for a touch may precede it."""
        return json.loads(re.sub(r"(?m)^enfilade: touch your key .*\n", "", self.err))["error"]


class Late(AssertionError):
    """A condition did not come true in time."""


def within(condition, seconds, what):
    """Polls until condition() is true; returns what it returned. For what must not happen, or must precede a timer of the product."""
    end = time.monotonic() + seconds
    while True:
        began = time.monotonic()
        value = condition()
        if value:
            return value
        if time.monotonic() > end:
            raise Late(f"not within {seconds} s: {what}")
        time.sleep(min(0.02 + time.monotonic() - began, 0.25))  # costly questions more rarely


def until(condition, seconds, what):
    """The same for what only has to come true; seconds are a quiet machine's."""
    return within(condition, PATIENCE * seconds, what)


def patiently(attempt, is_late):
    """Returns the first result of attempt() that is not late, or the fifth. A busy machine can miss a timer of the product, such as the two
    seconds in which a node needs its quorum. A defect misses it every time."""
    result = attempt()
    for _ in range(4):
        if not is_late(result):
            break
        print("an attempt was late, and is repeated", file=sys.stderr, flush=True)
        result = attempt()
    return result


def execute(arguments, env=None, seconds=60, stdin=None, cwd=None):
    """Runs to the end, within a quiet machine's seconds; bytes on both outputs are decoded leniently."""
    begin = time.monotonic()
    done = subprocess.run([str(a) for a in arguments], input=stdin, capture_output=True, env=env, timeout=PATIENCE * seconds, cwd=cwd,
                          check=False)
    return Result(done.returncode, done.stdout.decode("utf-8", "replace"), done.stderr.decode("utf-8", "replace"),
                  time.monotonic() - begin)


def read_line(process, seconds=10, errors=False):
    """The next line of a child's standard output (or of its errors), without its end; "" when it has closed it. Never through the
    pipe's buffer, so that `communicate` can still read the rest."""
    stream = process.stderr if errors else process.stdout
    end, line = time.monotonic() + PATIENCE * seconds, b""
    while not line.endswith(b"\n"):
        if not select.select([stream], [], [], max(0, end - time.monotonic()))[0]:
            raise Late(f"process {process.pid} has not said a line within {PATIENCE * seconds} s, only {line!r}")
        piece = os.read(stream.fileno(), 1)
        if not piece:
            break
        line += piece
    return line.removesuffix(b"\n").decode("utf-8", "replace")


def install(prefix, destination=""):
    """Installs the product below destination. Its libraries are never sanitized, and its programs are those of BIN."""
    subprocess.run(["cmake", "--install", PLAIN_BUILD, "--prefix", prefix], env={**os.environ, "DESTDIR": str(destination)},
                   stdout=subprocess.DEVNULL, check=True)
    for installed in pathlib.Path(f"{destination}{prefix}").glob("*bin/enfilade*") if IS_SANITIZED else ():
        if (BIN / installed.name).exists():
            shutil.copy(BIN / installed.name, installed)


# ---- subnets

def claim_subnet():
    """A loopback subnet that nobody else uses: (A.B.C, the claim). The claim is an abstract socket, gone with this process."""
    for i in range(240):
        number = 10 + (os.getpid() + i) % 240
        claim = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        try:
            claim.bind(f"\0enfilade-test-127.40.{number}")
            with socket.socket() as probe:
                probe.bind((f"127.40.{number}.11", PORT))
            return f"127.40.{number}", claim
        except OSError:
            claim.close()
    raise AssertionError("no loopback subnet is free")


# ---- processes

def is_alive(pid):
    """Runs: a process that has ended and is only not reaped yet does not. Its first thread may be gone before the others, which keep
    files and locks of all until they are gone too."""
    try:
        first = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
        return first != "Z" or len(os.listdir(f"/proc/{pid}/task")) > 1
    except OSError:
        return False


def children(pid):
    """Direct children, alive."""
    found = []
    for task in pathlib.Path(f"/proc/{pid}/task").glob("*"):
        try:
            found += [int(child) for child in (task / "children").read_text().split()]
        except OSError:
            pass
    return found


def maps(pid):
    """[(start, end, permissions, offset, path)]"""
    rows = []
    for line in pathlib.Path(f"/proc/{pid}/maps").read_text().splitlines():
        field = line.split(None, 5)
        start, end = (int(x, 16) for x in field[0].split("-"))
        rows.append((start, end, field[1], int(field[2], 16), field[5] if len(field) > 5 else ""))
    return rows


SHADOW = 1 << 34  # no program of ours has so much memory of its own: only a sanitizer's shadow is that large


def mapped_bytes(start, end, offset, path):
    """How much of a mapping can be read: a file may be far smaller than what is mapped of it (LMDB)."""
    if not path.startswith("/"):
        return end - start if end - start < SHADOW else 0
    try:
        return max(0, min(end - start, -(-(os.stat(path).st_size - offset) // 4096) * 4096))
    except OSError:
        return end - start


def memory_find(pid, needles):
    """needles: {label: bytes}. -> the labels that stand anywhere in the process's readable memory. Needs root or the same uid."""
    found, overlap = set(), max(len(n) for n in needles.values())
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for start, end, permissions, offset, path in maps(pid):
            if permissions[0] != "r" or path in ("[vvar]", "[vsyscall]"):
                continue
            found |= region_find(memory, start, start + mapped_bytes(start, end, offset, path), needles, overlap)
    return found


def region_find(memory, at, end, needles, overlap):
    found, tail = set(), b""
    while at < end:
        try:
            piece = os.pread(memory.fileno(), min(1 << 20, end - at), at)
        except OSError:  # a guard page, or a page beyond the file's end: go on behind it
            piece, at, tail = b"", at + 4096, b""
            continue
        if not piece:
            break
        if piece == bytes(len(piece)):  # never touched
            at, tail = at + len(piece), b""
            continue
        data = tail + piece
        found |= {label for label, needle in needles.items() if needle in data}
        at, tail = at + len(piece), data[-overlap:]
    return found


def files_find(folder, needles):
    """[(path, label)] for every file below folder that holds a needle."""
    found = []
    for base, _, names in os.walk(folder):
        for name in names:
            path = os.path.join(base, name)
            if os.path.isfile(path) and not os.path.islink(path):
                data = pathlib.Path(path).read_bytes()
                found += [(path, label) for label, needle in needles.items() if needle in data]
    return found


def spellings(label, secret):
    """A secret as it could stand somewhere: raw and in hex of both cases."""
    return {f"{label} raw": secret, f"{label} hex": secret.hex().encode(), f"{label} HEX": secret.hex().upper().encode()}


# ---- a connection that stays

class Line:
    """A TLS connection of the enrolled device to a node, kept open; asks for documents to see that it is alive."""

    def __init__(self, world, node):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        device = world.net / "devices/web-1"
        context.load_cert_chain(device / "device.pem", device / "device.key")
        context.set_alpn_protocols([ALPN])
        self.socket = context.wrap_socket(socket.create_connection((world.address(node), PORT), LONG_S))
        self.socket.settimeout(LONG_S)

    def read(self, count):
        data = b""
        while len(data) < count:
            piece = self.socket.recv(count - len(data))
            if not piece:
                raise ConnectionError("the node closed the connection")
            data += piece
        return data

    def ask_status_document(self):
        """-> the text of the status document that the node has in force"""
        body = proto.pack("GetDocuments", {"wants": [{"type": "status"}]})
        self.socket.sendall((len(body) + 1).to_bytes(4, "big") + b"\x09" + body)
        length = int.from_bytes(self.read(4), "big")
        answer = self.read(length)
        assert answer[0] == 0x05, f"an answer of type {answer[0]:#x}"
        return proto.unpack("Documents", answer[1:])["notes"][0]["text"]

    def close(self):
        self.socket.close()


# ---- the network

def chain_with(text, nodes):
    """A chain's text with these members alone."""
    def members(found):
        listed = re.findall(rb"\{[^}]*\}", found[0])
        return b"[" + b", ".join(one for one in listed if re.search(rb"node: ([^,}]+)", one)[1].decode() in nodes) + b"]"
    return re.sub(rb"\[\{slot.*\}\]", members, text)


class World:
    def __init__(self, name, start=True, mirrors=True, env=None):
        self.mirrors = mirrors
        self.prepare(name)
        self.env |= env or {}
        try:
            options = [] if mirrors else ["--no-mirrors"]
            tokend, variables = self.token_templates()
            self.tool("deploy/examples/make-network", "--subnet", self.subnet, *options, *tokend, self.dir, env=variables)
            if start:
                self.localnet("start")
        except BaseException:
            self.close()
            raise

    def prepare(self, name):
        """A subnet, folders and an environment; no network yet."""
        self.cleanups = contextlib.ExitStack()  # what close() does first
        self.subnet, self.claim = claim_subnet()
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix=f"enf-{name}-"))
        self.net, self.tmp = self.dir / "net", self.dir / "tmp"
        self.tmp.mkdir()
        self.env = {"PATH": f"{BIN}:{os.environ['PATH']}", "ENFILADE_BIN": str(BIN), "HOME": str(self.tmp), "LC_ALL": "C.UTF-8",
                    "TMPDIR": str(self.tmp), "LOCALNET_SECONDS": str(START_S * PATIENCE)}
        for variable in ("ASAN_OPTIONS", "UBSAN_OPTIONS", "LSAN_OPTIONS", "TSAN_OPTIONS", "ENFILADE_SPREAD"):
            if variable in os.environ:
                self.env[variable] = os.environ[variable]
        self.usual_env = dict(self.env)
        if "ENFILADE_MUTANT" in os.environ:
            self.env["ENFILADE_MUTANT"] = os.environ["ENFILADE_MUTANT"]

    def token_templates(self):
        """The options and variables for `network init`. A fake clock, a shim or a mutant could change the tokens, so these get none."""
        if self.env != self.usual_env or self.env["ENFILADE_BIN"] != str(BIN):
            return [], {}
        return token_templates.for_next_network(BIN)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.cleanups.close()
        shutdown.stop_daemons(self.dir)
        if (self.net / "nodes").is_dir():
            self.localnet("kill")
        shutdown.report_logged_crashes(self.dir)
        if (self.dir / "tpm").is_dir():
            self.tool("deploy/examples/tpm", "stop", self.dir / "tpm")
        self.claim.close()
        if os.environ.get("ENFILADE_KEEP"):
            print(f"kept: {self.dir}", file=sys.stderr)
        else:
            shutil.rmtree(self.dir, ignore_errors=True)

    # ---- commands

    def tool(self, script, *arguments, env=None):
        """A script of the tree that must succeed. -> its standard output"""
        done = execute([TOP / script, *arguments], {**self.env, **(env or {})}, START_S * 8)
        if done.code != 0:
            raise AssertionError(f"{script} {' '.join(map(str, arguments))}: exit {done.code}\n{done.out}{done.err}")
        return done.out

    def localnet(self, command, *nodes, env=None):
        return self.tool("deploy/localnet", command, self.net, *nodes, env=env)

    def listens(self, node):
        """Does it answer the operator about its ledger? Its socket is there before."""
        try:
            with wire.Control(self.state(node) / "control") as line:
                line.ask("AuditGet", {}, "Audit")
            return True
        except (OSError, wire.Closed, Refused):
            return False

    def starts_waiting(self, *nodes, seconds=1, env=None):
        """Starts nodes that cannot serve (too few mirrors, a halt): they have not said "ready" by then, and run."""
        self.localnet("token-start", *nodes)
        try:
            self.localnet("start", *nodes, env={**(env or {}), "LOCALNET_SECONDS": str(seconds)})
        except AssertionError as error:
            if "did not start" not in str(error):
                raise
        else:
            raise AssertionError(f"{', '.join(nodes)} should wait, and serve")
        until(lambda: all(map(self.listens, nodes)), 10, f"{', '.join(nodes)} answer the operator")

    def config(self, name="client"):
        return self.net / "client" / f"{name}.yaml"

    def enfilade(self, *arguments, config="client", seconds=60, stdin=None):
        """`enfilade …` with --config of one of the client configurations put in; config None: none."""
        given = ["--config", self.config(config)] if config else []
        at = arguments.index("--") if "--" in arguments else len(arguments)
        return execute([BIN / "enfilade", *arguments[:at], *given, *arguments[at:]], self.env, seconds, stdin)

    def run(self, *arguments, code=0, config=None, seconds=60, stdin=None, env=None):
        """Runs `enfilade …` in the world's directory. It must exit with this code, unless that is None."""
        given = ["--config", self.config(config)] if config else []
        done = execute([BIN / "enfilade", *arguments, *given], self.env | (env or {}), seconds, stdin, self.dir)
        assert code in (None, done.code), f"enfilade {' '.join(map(str, arguments))[:400]}: exit {done.code}: {done.out[-600:]}{done.err}"
        return done

    def walk(self, operation="unlock-db", config="client", command=None, options=()):
        """One walk with a report. -> (Result, report as a dict); the command by default writes the secret to stdout."""
        return patiently(lambda: self.walk_once(operation, config, command, options), lambda done: wording.TOO_FEW_COSIGNATURES in done[0].err)

    def walk_once(self, operation, config, command, options):
        report = self.tmp / "report.json"
        report.unlink(missing_ok=True)
        done = self.enfilade("run", operation, "--report", report, *options, "--", *(command or ["sh", "-c", "cat <&3"]),
                             config=config)
        return done, json.loads(report.read_text()) if report.exists() else None

    def chain_of(self, *nodes):
        """The chain of unlock-db with these members alone, where no alternate may come in. -> its path"""
        path = self.tmp / "only.chain"
        path.write_bytes(chain_with((self.net / "config/unlock-db.chain").read_bytes(), nodes))
        return path

    def show_db(self):
        return [TOP / "deploy/examples/unlock-db/show-db", self.dir / "db/patients.db"]

    def status(self):
        """{node: what `network status --json` says}"""
        done = self.enfilade("network", "status", "--json")
        assert done.out, f"network status: exit {done.code}: {done.err}"
        return {row["node"]: row for row in json.loads(done.out)}

    def document(self, name):
        """A document of the configuration server's folder, verified by the other implementation ("roster", "policy-db-policy")."""
        pin = bytes.fromhex(re.search(r"root_hash: ([0-9a-f]{64})", self.config().read_text())[1])
        root = documents.verify_root((self.net / "config/root.note").read_bytes(), pinned_hash=pin)
        return root if name == "root" else documents.verify((self.net / f"config/{name}.note").read_bytes(), root)

    def explain(self, denial_id):
        return json.loads(self.enfilade("audit", "explain", denial_id, "--json").out)[0]

    def measure(self, digest):
        self.tool("deploy/examples/tpm", "measure", self.dir / "tpm", 14, digest)

    def reboot_tpm(self):
        """PCRs are zero again, then the workload is measured as it must be."""
        self.tool("deploy/examples/tpm", "stop", self.dir / "tpm")
        self.tool("deploy/examples/tpm", "start", self.dir / "tpm")
        self.measure(execute(["sha256sum", self.show_db()[0]]).out.split()[0])

    def transcript(self, report, denials=(), codes=("unseal=0",)):
        """Exports every log and writes deploy/examples/transcript's JSON. -> its path"""
        path = self.dir / "transcript.json"
        (self.dir / "report.json").write_text(json.dumps(report))

        def written():
            """A checkpoint reaches the disk a little after its receipt: until it has, the export lacks the newest entries."""
            self.tool("deploy/examples/transcript", self.dir, path, "\n".join(denials), "\n".join(codes))
            return all(exported_size(f"{path}.tiles/{v['node']}") >= receipt_size(v["receipt"])
                       for v in report["walk"]["visits"] if v["result"] == "ok")
        until(written, 10, "the exported logs cover the walk")
        return path

    # ---- nodes

    def address(self, node):
        return f"{self.subnet}.{18 if node == 'c1' else 10 + int(node[1:])}"

    def localhost_ports(self):
        """Ports for programs that must listen on localhost itself. They belong to the subnet's claim, and Linux hands out only higher ones."""
        first = 20000 + 16 * int(self.subnet.split(".")[2])
        return range(first, first + 16)

    def state(self, node):
        return self.net / "nodes" / node / "state"

    def log(self, node, program="node"):
        return (self.net / "run" / f"{node}.{program}.log").read_text()

    def pid(self, node, program="node"):
        return int((self.net / "run" / f"{node}.{program}.pid").read_text())

    def token_pids(self, node):
        """tokend's master and its workers. The child that runs the program of the TPM list is no worker."""
        master = self.pid(node, "tokend")
        return [master, *(child for child in children(master) if not children(child))]

    def running(self, node, program="node"):
        try:
            return is_alive(self.pid(node, program))
        except OSError:
            return False

    def processes(self):
        """{pid: "n1.node", "n1.tokend" (master) or "n1.worker"} of everything that runs"""
        found = {}
        for file in (self.net / "run").glob("*.pid"):
            name, pid = file.stem, int(file.read_text())
            if os.path.exists(f"/proc/{pid}"):
                found[pid] = name
                if name.endswith(".tokend"):
                    found.update({child: name.replace(".tokend", ".worker") for child in children(pid)})
        return found

    def masters(self):
        """Those that stay, for a meter of them and their descendants: workers come and go."""
        return [pid for pid, name in self.processes().items() if not name.endswith(".worker")]

    def token_is_well(self, node):
        row = self.status().get(node, {})
        return row.get("token") == "ok"

    def signal_all(self, pids, number):
        for pid in pids:
            os.kill(pid, number)

    def freeze(self, pids):
        self.signal_all(pids, signal.SIGSTOP)

    def thaw(self, pids):
        self.signal_all(pids, signal.SIGCONT)


def exported_size(folder):
    return int((pathlib.Path(folder) / "checkpoint").read_text().splitlines()[1])


def receipt_size(receipt):
    return int(receipt.partition("\n\n")[2].splitlines()[1])


def denial_ids(text):
    return re.findall(r"denial ([0-9a-f]{32})", text)
