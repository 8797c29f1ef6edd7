#!/usr/bin/python3
# attack_operating: attacks on a network in operation: stolen keys, a server that withholds documents, wrong clocks, interrupted reseals.
"""Most of these change a network permanently, so each gets a fresh copy of one small network. Each attack runs against the released programs,
and again against each of its mutants, where it must fail at the check that is listed for that mutant.

    attack_operating.py [PATTERN…]"""
import contextlib
import ctypes
import fnmatch
import json
import re
import shutil
import subprocess
import sys
import time

import builds
import only_case
import resealing
import testnet
import wording
import world as worlds
from attacker import Missed, People, denied, edited, must, versioned
from enfilade_ref import client, documents, note, wire
from testnet import DAY

SECRET = "open sesame"
LAST_VERSION = 2 ** 63 - 1
PR_CAPBSET_DROP = 24
SEES_ALL = (19, 21, 38)  # CAP_SYS_PTRACE, CAP_SYS_ADMIN, CAP_PERFMON
CASES = []


def case(row, **mutants):
    """mutants: NAME = words of the check that fails without it"""
    def register(function):
        CASES.append((function, row, mutants))
        return function
    return register


class Session(client.Session):
    def __init__(self, *arguments, **named):
        super().__init__(*arguments, **named)

    def attest(self, bind):  # the policy asks for a device alone
        return {"evidence": [], "approvals": []}


class Target:
    """The gate is n1 or n2, and the final stage n3. The network was created two days ago, so its certificates suit a clock a day behind."""

    def __init__(self):
        self.w = w = testnet.Network("operating", rules=testnet.gate_and_final(), fake_clock=True, limits={}, init=False)
        w.set_clock(-2 * DAY)
        w.init()
        shutil.copy(next(w.served.glob("envelope-*")), w.net / "client/documents")
        w.set_clock(0)
        w.new_status()
        w.config("python").write_text(re.sub(r"(?m)^attester:.*\n( .*\n)*", "", w.config().read_text()) + "attester: {device: none}\n")
        shutil.copytree(w.net, w.dir / "first")
        self.people = People(w)
        self.people.network = w.domain

    @contextlib.contextmanager
    def fresh(self, programs, mutant):
        shutil.rmtree(self.w.net)
        shutil.copytree(self.w.dir / "first", self.w.net)
        self.w.jump(-self.w.ahead_s)
        self.w.env |= {"ENFILADE_BIN": str(programs), "ENFILADE_MUTANT": mutant}
        self.programs, self.client = programs, client.Client(self.w.config("python"))
        try:
            yield
        finally:
            self.w.localnet("kill")

    def session(self):
        """Of the newest generation that the workload's folder has."""
        self.w.run("chain", "generate", "--offline", "--operation", "unlock", "--lifetime", "47h", "--config", self.w.config(),
                   "--out", self.w.tmp / "chain")
        shelf = client.Client(self.w.config("python")).shelf
        return Session(self.client.config, shelf, "unlock", chain=documents.parse((self.w.tmp / "chain").read_bytes()))

    def held(self, kind):
        return self.client.shelf.get(kind)

    def next_status(self, step, *changes, signers=("status",)):
        status = self.held("status")
        return self.people.sign(versioned(edited(status.text, *changes), status["version"] + step), *signers)

    def offer(self, node, *notes, ask="status"):
        """As any workload may. -> the note of that type that the node has in force afterwards"""
        entry = next(n for n in self.held("roster")["nodes"] if n["name"] == node)
        with wire.Connection(entry["addresses"][0], entry["identity"], self.client.config.certificate, self.client.config.key) as line:
            if notes:
                line.send("Documents", {"notes": [{"text": data} for data in notes]})
            line.send("GetDocuments", {"wants": [{"type": ask}]})
            return next((item["text"] for item in line.receive()[1]["notes"]), None)

    def restart(self, node):
        self.w.localnet("stop", node)
        self.w.localnet("start", node)

    def opens(self):
        done = self.w.enfilade("open", "unlock")
        must((done.code, done.out) == (0, SECRET), f"exit {done.code}: {done.err}")


def guard(words, call, *arguments):
    """Names the check that a mutant has to fail at."""
    try:
        return call(*arguments)
    except Missed as missed:
        raise Missed(f"{words}: {missed}") from missed


def begin(s, node, stage=1, slot=1):
    with s.connect(node) as line:
        return s.ask_begin(line, s.begin(node, stage, slot))


HALT = ("halts: []", "halts: [{network: halted}]")


@case("28", FLOOR_RESET="the thief's version stays")
def last_version_by_a_stolen_status_key(t):
    """The thief halts the network with a version that nothing can follow. The root role gives the status role another key."""
    revoked = ("revocations: []", f"revocations: [{{kind: chain, hash: {'ab' * 32}}}]")
    own = t.next_status(1, revoked)
    (t.w.served / "status.note").write_bytes(own)
    t.w.localnet("start")
    stolen = t.next_status(LAST_VERSION - t.held("status")["version"], revoked, HALT)
    beyond = t.people.sign(versioned(t.held("status").text, 2 ** 64 - 1), "status")
    must(t.offer("n1", own, beyond) == own, "a version that cannot be counted on from is taken")
    for node in ("n1", "n2", "n3", "c1"):
        must(t.offer(node, stolen) == stolen, f"{node} does not take the thief's status")
    must(t.w.enfilade("open", "unlock").code == 3, "a workload has not heard of the halt")  # and keeps that status

    keys, desk = t.w.net / "keys", t.w.net / "desk"
    shutil.copytree(t.w.served, desk)  # the signer's own documents: the thief's status is not among them
    t.w.config("desk").write_text(re.sub(r"(?m)^state: .*\n", "", re.sub(r"(?m)^documents: .*", f"documents: {desk}", t.w.config().read_text())))
    vkey = t.w.run("document", "key", "--name", "year.example/status", keys / "status-2.pem").out.strip()
    root = t.people.sign(versioned(edited(t.held("root").text, (note.vkey_text(t.people.signer("status")[1]), vkey)), 2), "root-a", "root-b")
    (desk / "root-2.note").write_bytes(root)
    t.w.run("document", "status", "--config", t.w.config("desk"), "--key", keys / "status-2.pem", "--name", "year.example/status",
            "--root-key", keys / "root-a.pem", "--root-key", keys / "root-b.pem", "--out", desk / "status.note")
    anew = (desk / "status.note").read_bytes()
    must(b"ab" * 32 in anew, "what the signer had revoked is forgotten")
    must(t.offer("n1", root, anew) == anew, "the thief's version stays out of reach under the new root")
    t.restart("n1")
    must(t.offer("n1", stolen) == anew, "the thief's status is back after a restart")

    def all_have_it():
        t.w.jump(90)  # nodes ask about once a minute
        return [d["version"] for row in t.w.status().values() for d in row["documents"] if d["type"] == "status"] == [1] * 4
    for name in ("root-2.note", "status.note"):  # the others hear of it from the server, with no workload's help
        shutil.copy(desk / name, t.w.served)
    worlds.until(all_have_it, 5, "all nodes have the new status")
    t.opens()


@case("29", NEWER_NAMED="named in the Begin", NEWER_LINKED="named in a link")
def server_that_hides_a_revocation(t):
    """The nodes are cut off from each other. A node learns of the next status from a workload that has it, or from the link of a node that has."""
    unplug = t.w.net / "unplug"
    t.w.localnet("start", env={"LD_PRELOAD": f"{t.w.env['LD_PRELOAD']} {worlds.SHIMS / 'libunplug.so'}", "ENFILADE_UNPLUG": str(unplug)})
    t.opens()  # n3 has the envelope from then on
    unplug.write_text("peers")
    s = t.session()
    newer = t.next_status(1)
    t.offer("n1", newer)
    with s.connect("n1") as line:  # this workload hides it too
        first = s.begin("n1", 1, 1)
        s.take("n1", 1, 1, s.ask_attest(line, "n1", s.attest(s.ask_begin(line, first))))
    with s.connect("n3") as line:
        for _ in range(2):  # however often it asks
            line.send("Begin", s.begin("n3", 2, 1))
            name, answer = line.receive()
            must(name == "NeedDocuments" and [want["type"] for want in answer["wants"]] == ["status"], f"a status named in a link: {name}")
        line.send("Documents", {"notes": [{"text": newer}]})
        s.ask_begin(line, s.begin("n3", 2, 1))

    s = t.session()
    begin(s, "n2", slot=2)
    s.shelf.offer_all([t.next_status(2, ("revocations: []", "revocations: [{kind: device, id: web-1}]"))])
    guard("a status named in the Begin", denied, "revoked", begin, s, "n2", 1, 2)
    must(t.offer("c1") == t.held("status").note, "the server was to know nothing")


@case("30", CLOCK_MOVED="a day ahead: not denied", **{"CLOCK_MOVED,CLOCK_FLOOR": "a day behind: not denied"})
def clock_set_by_a_day(t):
    """n1's alone, while it runs. Behind, it meets two checks: the jump, and what has been signed since. At a start: boot_test.py."""
    clock = t.w.dir / "n1.clock"
    t.w.set_clock(0, file=clock)
    t.w.starts_waiting("n1", seconds=0, env={"ENFILADE_SHIFT_FILE": str(clock)})
    t.w.localnet("start")
    s = t.session()
    for words, ahead_s in (("a day behind", -DAY), ("a day ahead", DAY)):
        since = len(t.w.log("n1"))
        t.w.set_clock(ahead_s, file=clock)
        guard(words, denied, "clock", begin, s, "n1")
        # Two other lines name the clock, and can come before n1 has judged it: that it was set, and that n1 refuses workloads.
        worlds.until(lambda: f"error enfilade-node: {wording.SYSTEM_CLOCK}" in t.w.log("n1")[since:], 10, "n1 says that its clock is wrong")
        t.w.set_clock(0, file=clock)
        worlds.until(lambda: wording.CLOCK_TRUSTED in t.w.log("n1")[since:], 10, "n1 believes its clock again")
    s.visit("n1", 1, 1)  # its denials were not dated tomorrow


@case("58", STICKY_HALTS="lifted by", ROLLBACK="the old halt")
def halt_resume_and_the_old_halt_again(t):
    """One key halts; it takes the root role's threshold to resume; the version tells the old halt from a new one."""
    t.w.localnet("start")
    s, halt = t.session(), t.next_status(1, HALT)
    t.offer("n1", halt)
    denied("halted", begin, s, "n1")
    for signers in (("status",), ("status", "root-a"), ("root-a", "root-b")):
        must(t.offer("n1", t.next_status(2, signers=signers)) == halt, f"the halt is lifted by {signers}")
    resumed = t.next_status(2, signers=("status", "root-a", "root-b"))
    must(t.offer("n1", resumed) == resumed, "the root role cannot resume")
    must(t.offer("n1", halt) == resumed, "the old halt counts again")
    (t.w.net / "nodes/n1/documents/status.note").write_bytes(halt)
    t.restart("n1")
    must(t.offer("n1", halt) == resumed, "the old halt counts again after a restart")
    begin(s, "n1")


@case("62", SAME_DEVICE="takes the id over", GAP_NEEDS_ROOT="without the root role", FORMER_ROOT_ROLE="a former root role")
def device_id_for_another_tpm(t):
    """Not even with the root role's signatures. The node says so, where the alert EnfiladeDocumentsLeftOut looks."""
    t.w.localnet("start")

    def inventory(step, ek, ak, signers=("inventory", "root-a", "root-b")):
        held = t.held("inventory")
        device = f"  - {{id: web-2, key: {'c' * 64}, ak: {ak * 64}, ek: {ek * 64}}}\n".encode()
        return t.people.sign(versioned(held.text, held["version"] + step) + device, *signers)
    enrolled = inventory(1, "a", "b")
    must(t.offer("n1", enrolled, ask="inventory") == enrolled, "the device cannot be enrolled")
    for ek, ak in ("db", "ad", "de"):
        must(t.offer("n1", inventory(2, ek, ak), ask="inventory") == enrolled, f"a TPM with EK {ek}… and AK {ak}… takes the id over")
    after_a_gap = inventory(3, "d", "e", ("inventory", "root-a"))
    must(t.offer("n1", after_a_gap, ask="inventory") == enrolled, "after a missed version, a TPM takes the id over without the root role")
    (t.w.net / "nodes/n1/documents/inventory.note").write_bytes(inventory(2, "d", "e"))
    said = "workload web-2 differs from the one with this id in version"
    worlds.until(lambda: said in json.dumps(t.w.status()["n1"].get("left_out")), 10, "n1 tells the operator")
    must(said in t.w.log("n1"), "the log does not tell")
    again = t.w.enfilade("device", "enroll", "local", "--id", "web-1", "--out", t.w.tmp / "web-1", "--ca-cert", t.w.net / "ca/device-ca.pem",
                         "--ca-key", t.w.net / "ca/device-ca.key", "--inventory", t.w.served / "inventory.note", config=None)
    must(again.code == 3 and "choose another id" in again.err, f"enrolled again: exit {again.code}: {again.err}")

    vkey = t.w.run("document", "key", "--name", f"{t.w.domain}/root/d", t.w.net / "keys/root-d.pem").out.strip()
    replaced = (note.vkey_text(t.people.signer("root-b")[1]), vkey)
    root = t.people.sign(versioned(edited(t.held("root").text, replaced), 2), "root-a", "root-b", "root-d")
    t.offer("n1", root)
    by_former = inventory(3, "d", "e")
    must(t.offer("n1", root, by_former, ask="inventory") == enrolled, "a former root role gives the id to another TPM")
    by_current = inventory(3, "d", "e", ("inventory", "root-a", "root-d"))
    must(t.offer("n1", by_current, ask="inventory") == by_current, "the root role cannot reuse the id after a missed version")


@case("64", LINKS="generations are mixed")
def reseal_cut_off_at_each_member(t):
    """Killed while a member of each stage has it waiting: nothing is left behind, and the old generation opens. No node holds a share,
    so there is nothing to roll back. Then both generations are about, and a walk of one counts for nothing in the other."""
    t.w.localnet("start")
    out, old = t.w.net / "resealed", t.session()
    for members in (("n1", "n2"), ("n3",)):
        def begins():
            rows = t.w.status()
            return sum(rows[node]["counters"]["begins"] for node in members)
        before, tokens = begins(), [pid for node in members for pid in t.w.token_pids(node)]
        t.w.freeze(tokens)
        with subprocess.Popen(resealing.command(t.w, out, "--all", t.w.served), env=t.w.env, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as batch:
            try:
                worlds.until(lambda: begins() > before, 10, f"the batch is at {members}")
            finally:
                batch.kill()
                t.w.thaw(tokens)
        must(not list(out.iterdir()), "a batch that was cut off has left something")
        worlds.until(lambda: all(map(t.w.token_is_well, members)), 10, "the tokens answer again")
        t.opens()
    code, lines = resealing.reseal(t.w, out, "--all", t.w.served)
    must(code == 0 and [line["generation"] for line in lines.values()] == [2], f"it does not go on: {lines}")

    shutil.copy(next(out.iterdir()), t.w.net / "client/documents")  # published to this workload alone
    new = t.session()
    must((old.envelope["generation"], new.envelope["generation"]) == (1, 2), "not two generations")
    new.key, new.point, new.client_nonce = old.key, old.point, old.client_nonce
    gates = [s.visit("n1", 1, 1) for s in (old, new)]
    for s, own, other in ((old, *gates), (new, *reversed(gates))):
        s.visits = [other]
        guard("generations are mixed", denied, "link", begin, s, "n3", 2)
        s.visits = [own]
        s.visit("n3", 2, 1)
        must(s.open() == SECRET.encode(), f"generation {s.envelope['generation']} does not open")


LOOKS = """
import ctypes, sys
for pid in sys.argv[1:]:
    got = [] if ctypes.CDLL(None).ptrace(0x4206, int(pid), 0, 0) else ["ptrace"]  # PTRACE_SEIZE
    for name in ("mem", "environ"):
        try:
            open(f"/proc/{pid}/{name}", "rb").close()
            got.append(name)
        except PermissionError:
            pass
    print(*got)
"""


@case("56", UNDUMPABLE="^all can be read")
def memory_read_by_the_same_user(t):
    """What root finds there, and in cores, logs and packets: leak_test.py."""
    t.w.localnet("start")
    with subprocess.Popen([t.programs / "enfilade", "run", "unlock", "--config", t.w.config(), "--", "sh", "-c", "echo started; read go"],
                          env=t.w.env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as workload:
        must(worlds.read_line(workload) == "started", "the workload does not run")
        processes = {**{pid: name for pid, name in t.w.processes().items() if name.startswith("n1.")}, workload.pid: "workload"}
        looked = worlds.execute([sys.executable, "-c", LOOKS, *processes])
    must(looked.code == 0 and len(set(processes.values())) == 4, f"{processes}: {looked.err}")
    readable = {name: got for name, got in zip(processes.values(), looked.out.splitlines(), strict=True) if got}
    must(not readable, f"{'all' if len(readable) == 4 else 'some'} can be read: {readable}")


def outcome(t, function, programs, mutant):
    """-> the check that failed, or None"""
    with t.fresh(programs, mutant):
        try:
            function(t)
        except Missed as missed:
            return str(missed)
    return None


def main():
    cases = [case for case in CASES if any(fnmatch.fnmatch(case[0].__name__, pattern) for pattern in sys.argv[1:] or ["*"])]
    cases = only_case.select(cases, lambda case: case[0].__name__)

    for capability in SEES_ALL:  # what root starts from here sees no more of a process than a user does
        ctypes.CDLL(None).prctl(PR_CAPBSET_DROP, capability, 0, 0, 0)
    t, failed = Target(), 0
    try:
        for function, row, mutants in cases:
            for mutant, words in {"": None, **mutants}.items():
                started = time.monotonic()
                met = outcome(t, function, builds.folder() if mutant else worlds.BIN, mutant)
                well = bool(met and re.search(words, met)) if mutant else met is None
                failed += not well
                print(f"{function.__name__:40} row {row} {mutant:14} {time.monotonic() - started:5.2f} s  "
                      f"{'ok' if well else 'FAILED'}: {(met or 'every check holds')[:100 if well else None]}", flush=True)
    finally:
        t.w.close()
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
