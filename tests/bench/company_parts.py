# company_parts: measures what each command costs in one network, for company_bench.py.
"""Each part yields rows of (label, unit, value). "Nodes" is the sum over all five, with their tokend, so a byte between two of them counts twice.
A figure is the lowest of several rounds, because the periodic work of the nodes can only add to it."""
import contextlib
import json
import pathlib
import re
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator

import bridges
import copies
import costs
import figures
import world
from company_network import HSM_NODES, SECRET, WAIT_S, WATCHED, Company
from costs import Cost
from founded import OWNER, PREFIX

WINDOW_S = 30  # for programs that keep running
PAUSE_S = 2  # a watch that is silent for so long has finished its round
COSTLY_S = 5  # a round in which a program takes more CPU time than this is not repeated

Rows = Iterator[tuple[str, str, float]]
Round = dict[str, Cost]


# ---- measuring

def services(c: Company) -> Round:
    nodes = costs.so_far(c.counts, *c.pids("node"))
    return {"signer": costs.so_far(c.counts, *c.pids("signer")),
            "nodes": nodes._replace(cpu_s=nodes.cpu_s + figures.processor_seconds(*c.pids("tokend")))}


def services_since(c: Company, before: Round) -> Round:
    return {who: cost.since(before[who]) for who, cost in services(c).items()}


def until_costly(rounds: Iterable[Round]) -> list[Round]:
    measured = []
    for one in rounds:
        measured.append(one)
        if max(cost.cpu_s for cost in one.values()) > COSTLY_S:
            break
    return measured


def lowest(what: str, rounds: list[Round]) -> Rows:
    for who in rounds[0]:
        cost = Cost(*map(min, zip(*(one[who] for one in rounds))))
        yield f"{what}: {who}", "KiB", cost.bytes / 1024
        yield f"{what}: {who}", "CPU ms", cost.cpu_s * 1000
        if cost.peak_kib:
            yield f"{what}: {who}", "peak MiB", cost.peak_kib / 1024


def memory_of(what: str, pids: list[int]) -> Rows:
    """Of the largest of these processes. The peak includes the mapped pages of a store, which the kernel can reclaim."""
    texts = [pathlib.Path(f"/proc/{pid}/status").read_text() for pid in pids]
    for key, unit in (("RssAnon", "anon MiB"), ("VmHWM", "peak MiB")):
        yield what, unit, max(int(re.search(rf"{key}:\s*(\d+)", text)[1]) for text in texts) / 1024


@contextlib.contextmanager
def signer_paused(c: Company) -> Iterator[None]:
    """For commands in which the signer has no part. Its polls would hide what they cost the nodes."""
    c.w.freeze(c.pids("signer"))
    try:
        yield
    finally:
        c.w.thaw(c.pids("signer"))


def command(c: Company, who: str, *arguments: object, stdin: bytes = b"", after_s: float = 0.3) -> Round:
    """The services are measured for after_s more, while they pass on what the command has stored."""
    before = services(c)
    cost = costs.run(c.w, who, *arguments, stdin=stdin, seconds=WAIT_S)[0]
    time.sleep(after_s)
    return {"command": cost} | services_since(c, before)


def command_without_signer(c: Company, who: str, *arguments: object, stdin: bytes = b"") -> Round:
    with signer_paused(c):
        return {name: cost for name, cost in command(c, who, *arguments, stdin=stdin).items() if name != "signer"}


# ---- secrets and logs

def put(c: Company, rounds: int) -> Rows:
    c.run(OWNER, "secret", "put", SECRET, stdin=b"value")
    yield from lowest("put", [command_without_signer(c, OWNER, "secret", "put", SECRET, stdin=b"value") for _ in range(rounds)])


def open_secret(c: Company) -> Round:
    return command_without_signer(c, "web-1", "secret", "get", SECRET)


def opens(c: Company, rounds: int) -> Rows:
    open_secret(c)
    yield from lowest("open", [open_secret(c) for _ in range(rounds)])


def revoke(c: Company, rounds: int) -> Rows:
    revocations, next_opens = [], []
    open_secret(c)
    for name in c.teams[0].workloads[:rounds]:
        revocations.append(command(c, "c1", "revoke", name, after_s=PAUSE_S))
        c.w.describe("workloads", name)
        next_opens.append(open_secret(c))

    yield from lowest("revoke", revocations)
    yield from lowest("open with a new status (partly exempt)", next_opens)
    yield "one copy of the status (exempt)", "KiB", len(c.document("status")) / 1024


def audit(c: Company, rounds: int) -> Rows:
    since_s = int(time.time()) + 1
    world.until(lambda: time.time() > since_s, 2, "the period begins")
    for name in WATCHED[:3]:
        c.run("web-1", "secret", "get", name)
    copies.settle(c.w, HSM_NODES, seconds=WAIT_S)

    report = ("audit", "report", "--since", time.strftime("%FT%TZ", time.gmtime(since_s)), "--json")
    walks = json.loads(c.run("alice", *report))
    assert len(walks) == 3, f"the report has {len(walks)} walks instead of 3"
    yield from lowest("audit report --since", until_costly(command_without_signer(c, "alice", *report) for _ in range(rounds)))


# ---- watches

def wait_for_silence(c: Company, pid: int) -> Round:
    """Returns the counts of the services just after the last byte of this process."""
    last, counts, silent_since = costs.so_far(c.counts, pid), services(c), time.monotonic()
    deadline = silent_since + world.LONG_S
    while time.monotonic() - silent_since < PAUSE_S:
        assert time.monotonic() < deadline, "the watch makes no pause between its rounds"
        time.sleep(0.05)
        now = costs.so_far(c.counts, pid)
        if now.bytes != last.bytes:
            last, counts, silent_since = now, services(c), time.monotonic()
    return counts


def next_round(c: Company, pid: int) -> Round:
    before = services(c) | {"command": costs.so_far(c.counts, pid)}

    def has_begun() -> bool:
        time.sleep(0.1)
        now = services(c) | {"command": costs.so_far(c.counts, pid)}
        if now["command"].bytes != before["command"].bytes:
            return True
        before.update(now)
        return False

    world.until(has_begun, 60, "the watch asks the servers")
    after = wait_for_silence(c, pid) | {"command": costs.so_far(c.counts, pid)}
    return {who: after[who].since(before[who]) for who in ("command", "nodes")}


def watch_rows(what: str, pid: int, measured: list[Round]) -> Rows:
    yield from lowest(what, measured)
    yield f"{what}: command", "writes", min(one["command"].writes for one in measured)
    yield from memory_of(f"{what}: command", [pid])


def run_on_change(c: Company, rounds: int) -> Rows:
    variables = [word for i, name in enumerate(WATCHED) for word in ("--env", f"KEY_{i}={name}")]
    arguments = [world.BIN / "enfilade", "run", *variables, "--on-change", "restart", "--check-every", "8s", "--", "sh", "-c", "echo up; exec cat"]
    with subprocess.Popen(arguments, env=costs.counting(c.w.env_of("web-1"), c.counts), stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert world.read_line(process, WAIT_S) == "up"
        with signer_paused(c):
            wait_for_silence(c, process.pid)
            measured = [next_round(c, process.pid) for _ in range(rounds)]
        yield from watch_rows(f"a round of run, {len(WATCHED)} secrets", process.pid, measured)


def bridge(c: Company, _rounds: int) -> Rows:
    """It asks about every 15 s. A fixed time is measured, because the bridge of release 0.4 makes no such rounds."""
    home = c.w.home("web-1")
    arguments = [world.BIN / "enfilade-bridge", "vault", "--socket", home / "socket", *(word for name in WATCHED for word in ("--secret", name))]
    running = bridges.Bridge(arguments, costs.counting(c.w.env_of("web-1"), c.counts), home / "bridge.log")
    try:
        for name in WATCHED:
            status, answer = running.ask("GET", f"/v1/secret/data/{name}")
            assert status == 200, answer

        pid = running.process.pid
        with signer_paused(c):
            time.sleep(PAUSE_S)
            before, own = services(c), costs.so_far(c.counts, pid)
            time.sleep(WINDOW_S)
            measured = {"command": costs.so_far(c.counts, pid).since(own), "nodes": services_since(c, before)["nodes"]}
        yield from watch_rows(f"the bridge for {WINDOW_S} s, {len(WATCHED)} secrets", pid, [measured])
    finally:
        running.kill()


# ---- the services alone

def idle(c: Company, _rounds: int) -> Rows:
    time.sleep(PAUSE_S)
    before = services(c)
    time.sleep(WINDOW_S)
    yield from lowest(f"idle for {WINDOW_S} s", [services_since(c, before)])


def memory(c: Company, _rounds: int) -> Rows:
    yield from memory_of("an HSM node", [c.w.pid(node) for node in HSM_NODES])
    yield from memory_of("the configuration server", [c.w.pid("c1")])
    yield from memory_of("a process of tokend", figures.tree(*c.pids("tokend")))
    yield from memory_of("the signer", c.pids("signer"))


# ---- changes

def change(c: Company, *holders: str) -> Round:
    """Returns the costs of `plan`, of each signature, and of the services until the change is applied."""
    file = c.write_file()
    before = services(c)
    planning, done = costs.run(c.w, "c1", "plan", file, "--json", seconds=WAIT_S)
    planned = json.loads(done.out)["id"]
    signing = {f"change sign by {who}": costs.run(c.w, who, "change", "sign", planned, "--wait", "0", seconds=WAIT_S)[0] for who in holders}
    signed = services_since(c, before)

    before_applying = services(c)
    c.wait_until_applied(planned)
    time.sleep(PAUSE_S)
    return {"plan": planning, **signing, "signer": services_since(c, before)["signer"], "nodes until it is signed": signed["nodes"],
            "nodes while it is applied": services_since(c, before_applying)["nodes"]}


def network_file(c: Company, rounds: int) -> Rows:
    """`plan` verifies its cached documents, and then refuses an empty file at once, and that of another network as soon as it has read it.
    The first is a floor for `plan`, which compares every policy with its file, and for a new workload, which any policy may admit."""
    def plan_ms(file: str, code: int) -> float:
        arguments = ("plan", file, "--offline", "--dry-run")
        return 1000 * min(costs.run(c.w, "c1", *arguments, code=code, seconds=WAIT_S)[0].cpu_s for _ in range(rounds + 1))

    c.run("c1", "plan", c.write_file(), "--dry-run")  # fills the cache
    empty_ms = plan_ms(c.write_file("empty.yaml", **dict.fromkeys(c.w.described)), 2)
    file_ms = plan_ms(c.write_file("other.yaml", network="other.example"), 2) - empty_ms
    drafts_ms = plan_ms(c.write_file(), 0) - plan_ms(c.write_file("bare.yaml", policies=None), 0)
    yield "verifying each document once, offline (floor)", "CPU ms", empty_ms
    yield "plan's reading of the network file (exempt)", "CPU ms", max(0, file_ms)
    yield "plan's reading of its policy files (floor)", "CPU ms", max(0, drafts_ms)


def policy(c: Company, rounds: int) -> Rows:
    def edit() -> Round:
        c.edit_policy(OWNER)
        return change(c, OWNER, "alice", "bob")

    yield from lowest("edit a policy", until_costly(edit() for _ in range(rounds)))


def workload(c: Company, rounds: int) -> Rows:
    def add(name: str) -> Round:
        printed = c.w.enroll(name, tpm=False)
        c.w.interrupt(name)  # its polls would count for the nodes
        c.w.describe("workloads", name, **{"fingerprint": printed["fingerprint"], "for": [PREFIX]})
        return change(c, "alice", "bob")

    yield from lowest("add a workload", until_costly(add(f"web-{2 + i}") for i in range(rounds)))


def node(c: Company, _rounds: int) -> Rows:
    """While the change is applied, the new node begins to copy all secrets and logs from the others."""
    c.w.join("n5")
    yield from lowest("add a node", [change(c, "alice", "bob")])


# The changes come last, so that the small network has few recent ones during the other parts.
PARTS: dict[str, Callable[[Company, int], Rows]] = {
    "put": put, "open": opens, "audit": audit, "run": run_on_change, "bridge": bridge, "idle": idle, "revoke": revoke, "file": network_file,
    "policy": policy, "workload": workload, "node": node, "memory": memory}
