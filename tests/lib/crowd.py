# crowd: a mesh of N nodes without a workload's trimmings, callers who are refused at a steady rate, and what that costs each process.
"""A refusal is the cheapest entry that a stranger can cause: one Begin, one DENY entry, one answer on a connection that stays. A node
writes 60 of them a minute for one address (node/release/denial.h), so a rate needs as many addresses; all of 127.0.0.0/8 is ours."""
import json
import os
import pathlib
import re
import select
import signal
import socket
import ssl
import threading
import time

import world
from enfilade_ref import wire

GOSSIP_PORT, SLOW_PORT = 7700, 7701
PER_SOURCE_S = 0.9  # entries a second that one address may cause, and a little less
BEGIN = wire.frame("Begin", {"network": "mesh.example", "node": "n1", "chain": b"enfilade: chain/v1\n", "stage": 1, "slot": 1})
NAMES = {number: name for name, (number, _) in wire.types().items()}


class Mesh(world.World):
    """count HSM nodes and a configuration server, made by `network init --from`; not started. wire: the last node is called through
    a Drip, self.wire."""

    def __init__(self, name, count, begins_per_minute=1000, wire=False):
        self.wire = None
        self.nodes = [f"n{i}" for i in range(1, count + 1)]
        self.prepare(name)
        spec, last = self.dir / "network.yaml", self.address(self.nodes[-1])
        lines = [f'  - {{name: {n}, role: hsm, address: "{self.address(n)}:7600", region: r{i % 3}, operator: op{i % 3}}}'
                 for i, n in enumerate(self.nodes)]
        if wire:
            lines[-1] = lines[-1].replace("role: hsm,", f'role: hsm, gossip: "{last}:{SLOW_PORT}",')
        lines.append(f'  - {{name: c1, role: config, address: "{self.address("c1")}:7600", region: r1, operator: op1}}')
        spec.write_text("enfilade: spec/v1\nnetwork: mesh.example\ndevices: [web-1]\nnodes:\n" + "\n".join(lines) + "\n")
        try:
            done = world.execute([world.BIN / "enfilade", "network", "init", self.net, "--from", spec], self.env, 120)
            assert done.code == 0, done.err
            for file in self.net.glob("nodes/*/node.yaml"):
                file.write_text(file.read_text() + f"limits:\n  begins_per_minute: {begins_per_minute}\n  connections: 4096\n  frontier_s: 1\n")
            if wire:
                file = self.net / "nodes" / self.nodes[-1] / "node.yaml"
                file.write_text(f"gossip_listen: \"{last}:{GOSSIP_PORT}\"\n" + re.sub(r"(?m)^gossip_listen:.*\n", "", file.read_text()))
                self.wire = Drip((last, SLOW_PORT), (last, GOSSIP_PORT))
        except BaseException:
            self.close()
            raise

    def address(self, node):
        return f"{self.subnet}.10" if node == "c1" else super().address(node)

    def close(self):
        if self.wire is not None:
            self.wire.close()
        super().close()

    def audit(self, node):
        with wire.Control(self.state(node) / "control") as line:
            return line.ask("AuditGet", {}, "Audit")

    def whole(self, nodes=None):
        """Every one of nodes is ready and holds all that the others have signed. -> what is missing"""
        nodes, missing = nodes or self.nodes, []
        try:
            states = {n: self.audit(n) for n in nodes}
        except (wire.Closed, OSError) as error:
            return [str(error)]
        for n, state in states.items():
            if state["state"] != "ready":
                missing.append(f"{n} is {state['state']}")
            held = {p["node"]: p["held"] for p in state["peers"]}
            missing += [f"{n} holds {held.get(o, 0)} of {o}'s {states[o]['signed_size']}" for o in nodes
                        if o != n and held.get(o, 0) < states[o]["signed_size"]]
        return missing

    def settle(self, seconds=30):
        missing = ["?"]

        def settled():
            missing[:] = self.whole()
            return not missing
        try:
            world.until(settled, seconds, "all hold one another's logs")
        except world.Late as late:
            raise AssertionError(f"{late}: {missing}") from late


def cost(pid):
    """Memory of its own in bytes (mapped files left out: LMDB's pages are the kernel's to drop), descriptors, CPU seconds."""
    rows = dict(line.split(":", 1) for line in pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()[1:])
    field = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return {"memory": int(rows["Anonymous"].split()[0]) * 1024, "rss": int(rows["Rss"].split()[0]) * 1024,
            "descriptors": len(os.listdir(f"/proc/{pid}/fd")),
            "cpu": (int(field[11]) + int(field[12])) / os.sysconf("SC_CLK_TCK")}


class Drip:
    """A wire to a node's gossip address that can be made slow: at most rate bytes a second each way and connection; None: no limit."""

    def __init__(self, listen, target):
        self.rate, self.target, self.server = None, target, socket.create_server(listen)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                near, _ = self.server.accept()
            except OSError:
                return
            far = socket.socket()
            try:
                for end in (near, far):
                    end.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                far.connect(self.target)
            except OSError:
                near.close()
                continue
            for ends in ((near, far), (far, near)):
                threading.Thread(target=self.pump, args=ends, daemon=True).start()

    def pump(self, source, sink):
        try:
            while True:
                rate = self.rate
                data = source.recv(65536 if rate is None else max(1, rate // 10))
                if not data:
                    break
                sink.sendall(data)
                if rate is not None:
                    time.sleep(len(data) / rate)  # this is what it is for
        except OSError:
            pass
        for end in (source, sink):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def close(self):
        self.server.close()


# ---- callers

class Caller:
    """One address, one connection to one node; what is refused comes back on it. It comes again when the node went away."""

    def __init__(self, context, address, source):
        self.context, self.address, self.source = context, address, source
        self.socket, self.asked, self.again_at, self.data = None, None, 0.0, b""

    def open(self):
        raw = socket.socket()
        raw.settimeout(5)
        try:
            raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            raw.bind((self.source, 0))
            raw.connect((self.address, world.PORT))
            self.socket = self.context.wrap_socket(raw)
            self.socket.setblocking(False)
        except OSError:
            raw.close()
            self.lose()

    def lose(self):
        if self.socket is not None:
            self.socket.close()
        self.socket, self.asked, self.data, self.again_at = None, None, b"", time.monotonic() + 1

    def ask(self):
        try:
            self.socket.send(BEGIN)
            self.asked = time.monotonic()
        except (OSError, ssl.SSLError):
            self.lose()

    def answer(self):
        """-> the name of the answer, None (not yet), or "lost"."""
        try:
            piece = self.socket.recv(4096)
        except (ssl.SSLWantReadError, ssl.SSLWantWriteError):
            return None
        except (OSError, ssl.SSLError):
            piece = b""
        if not piece:
            self.lose()
            return "lost"
        self.data += piece
        if len(self.data) < 4 or len(self.data) < 4 + int.from_bytes(self.data[:4], "big"):
            return None
        kind, self.data, self.asked = self.data[4], b"", None
        return NAMES.get(kind, "?")


def knock(mesh, node, number, rate, out):
    """Connects, then at rate a second until `stop` is there; twice a second what came of it is written to out."""
    device = mesh.net / "devices/web-1"
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(device / "device.pem", device / "device.key")
    context.set_alpn_protocols([world.ALPN])
    crowd = max(2, int(rate / PER_SOURCE_S) + 1)
    host = int(mesh.subnet.split(".")[2])
    callers = [Caller(context, mesh.address(node), f"127.{50 + number}.{(host + i // 250) % 256}.{1 + i % 250}") for i in range(crowd)]
    counts, stop = {"Deny": 0, "Busy": 0, "lost": 0, "late": 0}, mesh.tmp / "stop"
    poll, by_number = select.epoll(), {}  # forgets a socket when it is closed; poll() would look at all of them each time

    def open_one(caller):
        caller.open()
        if caller.socket is not None:
            by_number[caller.socket.fileno()] = caller
            poll.register(caller.socket.fileno(), select.EPOLLIN)

    def tell():
        draft = out.with_suffix(".draft")
        draft.write_text(json.dumps(counts))
        draft.rename(out)
    for caller in callers:
        if not stop.exists():
            open_one(caller)
    begin = told = time.monotonic()
    due = 0
    looked = 0.0
    while True:
        now = time.monotonic()
        if now - looked >= 0.05:
            looked = now
            if stop.exists():
                break
        due = max(due, int((now - begin - 1) * rate))  # what was missed for more than a second is not made up for
        while due < (now - begin) * rate:
            caller = callers[due % crowd]
            due += 1
            if caller.socket is None and now >= caller.again_at:
                open_one(caller)
            if caller.socket is not None and caller.asked is None:
                caller.ask()
            else:
                counts["late"] += 1
        for descriptor, _ in poll.poll(max(0.001, begin + due / rate - time.monotonic())):
            name = by_number[descriptor].answer()
            if name is not None:
                counts[name] = counts.get(name, 0) + 1
        if time.monotonic() - told >= 0.5:
            told = time.monotonic()
            tell()
    tell()
    for caller in callers:
        caller.lose()


class Crowd:
    """with Crowd(mesh, rate): … — every node (or those of nodes) is knocked at rate times a second."""

    def __init__(self, mesh, rate, nodes=None):
        self.mesh, self.rate, self.nodes, self.pids = mesh, rate, nodes or mesh.nodes, []

    def __enter__(self):
        (self.mesh.tmp / "stop").unlink(missing_ok=True)
        for number, node in enumerate(self.nodes):
            out = self.mesh.tmp / f"crowd-{node}"
            out.unlink(missing_ok=True)
            pid = os.fork()
            if pid == 0:
                status = 1
                try:
                    signal.signal(signal.SIGINT, signal.SIG_IGN)
                    knock(self.mesh, node, number, self.rate, out)
                    status = 0
                except BaseException as error:  # noqa: BLE001  (told to the parent, who fails)
                    (self.mesh.tmp / f"crowd-{node}.error").write_text(f"{type(error).__name__}: {error}")
                finally:
                    os._exit(status)
            self.pids.append(pid)
        return self

    def counts(self):
        """{node: {answer: how many}} up to a second ago"""
        found = {}
        for node in self.nodes:
            out = self.mesh.tmp / f"crowd-{node}"
            found[node] = json.loads(out.read_text()) if out.exists() else {}
        return found

    def __exit__(self, *_):
        (self.mesh.tmp / "stop").touch()
        failed = [os.waitpid(pid, 0)[1] for pid in self.pids]
        errors = [f.read_text() for f in self.mesh.tmp.glob("crowd-*.error")]
        assert not any(failed), f"a caller failed: {errors or failed}"
