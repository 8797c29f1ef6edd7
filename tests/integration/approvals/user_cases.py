# user_cases: workloads and approvers use `enfilade open` and `enfilade approve` together.
import hashlib
import json
import os
import re
import signal

import many_devices
import wording
from approval_fixture import PASSPHRASE, PIN, SOFTHSM, TEXT, Running, case, guarded_rules, moment
from attacker import DENY, GRANT, must
from enfilade_ref import note, walk, wire
from terminal import Terminal
from testnet import NODES, SECRET
from world import BIN, execute, read_line, until

REFUSED, APPROVALS = 52, 38  # wire codes


def walk_id(matter):
    return walk.walk_id(bytes.fromhex(matter["session"]))


def proven(fx, node, entry):
    """-> {name: text} of the entry's approvers, each verified under the policy's key from what the node keeps beside the salt"""
    with wire.Control(fx.w.state(node) / "control") as control:
        kept = control.ask("SaltsGet", {"from": entry["index"]}, "Salts")["salts"][0]
    assert kept["index"] == entry["index"]
    texts = {}
    for named, signed in zip(entry["approvers"], re.findall(rb"(?s)enfilade: .*?\n\n[^\n]*\n", kept["approvals"]), strict=True):
        key, text = note.vkey_read(fx.vkeys[named["name"]]), note.parse(signed)[0]
        assert named["key"] == key.public and named["text_hash"] == hashlib.sha256(text).digest()
        note.check_signature(key.public, named["signature"], text)
        texts[named["name"]] = text.decode()
    return texts


@case()
def two_people_approve(fx):
    workload = fx.waiting("unlock", "--reason", "it's ticket 7")
    matter = fx.shown(workload.id, 2)
    assert [matter[key] for key in ("text", "operation", "device", "reason", "need")] == [TEXT, "unlock", "web-1", "it's ticket 7", 2]
    assert matter["from"].startswith("127.") and matter["awaited"] and matter["waits_for_you"]
    shown = fx.approve("alice", "show", workload.id[:6]).out
    assert "the full id" in fx.approve("alice", "yes", workload.id[:6], code=2).err
    for _ in range(2):
        assert "stored by n2 n3" in fx.approve("alice", "yes", workload.id).out
    workload.says(r"1 of 2 \(alice\)")
    assert fx.listed()[workload.id]["approved_by"] == ["alice"] and fx.entries("n2", walk_id(matter)) == []
    fx.approve("bob", "yes", workload.id, "--comment", "checked the ticket")
    workload.opens()
    assert workload.id not in fx.listed()
    assert [entry["approvers"] for entry in fx.entries("n1", walk_id(matter))] == [[]]  # the gate was passed once
    for node in ("n2", "n3"):
        entry, = fx.entries(node, walk_id(matter))
        texts = proven(fx, node, entry)
        assert entry["type"] == GRANT and set(texts) == {"alice", "bob"} and "comment: 'checked the ticket'" in texts["bob"]
        assert texts["alice"].partition("issued:")[0] == shown.partition("issued:")[0] and matter["session"] in shown


@case()
def one_says_no(fx):
    workload = fx.waiting("pair", config="laptop")
    matter = fx.shown(workload.id, 3)
    assert "one of your own workloads" in fx.approve("alice", "yes", workload.id, code=3).err
    fx.approve("carol", "yes", workload.id)
    fx.approve("bob", "no", workload.id, "--comment", "not during the freeze")
    code, out, err = workload.ends()
    assert (code, out) == (3, "") and f"bob {wording.APPROVER_SAID_NO} {workload.id}: not during the freeze" in err, err
    entry, = until(lambda: fx.entries("n1", walk_id(matter)), 5, "the refusal is in the ledger")
    assert (entry["type"], entry["code"]) == (DENY, REFUSED) and "not during the freeze" in proven(fx, "n1", entry)["bob"]
    assert "it has been refused" in fx.approve("carol", "yes", workload.id, code=3).err


@case()
def nobody_answers(fx):
    done = fx.w.enfilade("open", "single", "--wait-for-approval", "0", "--json")
    assert (done.code, done.error) == (3, "approvals"), done.err
    assert fx.w.enfilade("open", "single", "--reason", "\x1b[2Jall is well").code == 2
    chain = fx.w.dir / "short.chain"
    text = fx.w.run("chain", "generate", "--config", fx.w.config(), "--operation", "unlock").out
    chain.write_text(re.sub(r"not_after: \S+", f"not_after: {moment(15)}", text))  # the request must be made before
    cut, impatient = fx.waiting("unlock", "--chain", chain), fx.waiting("single", "--wait-for-approval", "1s")
    assert "when its chain expires" in cut.said
    for workload, words in ((impatient, "0 of 2 when the time ran out"), (cut, "the links of the earlier stages")):
        code, _, err = workload.ends()
        assert code == 3 and words in err, err
    until(lambda: not {cut.id, impatient.id} & set(fx.listed()), 5, "the requests are gone")


@case("BOARD_KEPT")
def restart(fx):
    """The workload is held still, so that it cannot bring anything back."""
    workload = fx.waiting()
    fx.shown(workload.id, 2)
    fx.approve("alice", "yes", workload.id)
    workload.says("1 of 2")
    fx.w.freeze([workload.process.pid])
    fx.restart("n2", "n3")
    matter = fx.listed().get(workload.id)
    must(matter is not None and matter["approved_by"] == ["alice"] and not matter["awaited"], f"after the restart: {matter}")
    fx.approve("bob", "yes", workload.id)
    fx.w.thaw([workload.process.pid])
    workload.opens()


@case("CARRIED")
def member_misses_the_answers(fx):
    workload = fx.waiting()
    fx.shown(workload.id, 2)
    fx.crash("n3")
    workload.says("n3 does not answer")
    for who in ("alice", "bob"):
        assert "n3 did not store the answer" in fx.approve(who, "yes", workload.id).err
    workload.says(r"2 of 2 \(alice, bob\); n3 does not answer")
    fx.w.localnet("start", "n3")
    while line := read_line(workload.process, errors=True):
        must("still waits" not in line, "n3 asks again")
    workload.opens()


@case()
def keys_of_ssh_and_in_a_token(fx):
    workload = fx.waiting("single")
    fx.shown(workload.id, 3)
    answer = ["approve", "yes", workload.id, "--config", fx.w.config("approver")]
    assert "SSH_AUTH_SOCK is not set" in fx.approve("ssh", code=2).err
    fx.must_run("ssh-agent", "sh", "-c", 'ssh-add -q "$0" && "$@"; code=$?; kill $SSH_AGENT_PID; exit $code', fx.w.dir / "ssh",
                BIN / "enfilade", *answer, *fx.keys["ssh"])
    workload.says(r"1 of 2 \(ssh\)")
    fx.approve("token", "yes", workload.id, "--token", "mine", "--key-label", "approver")
    workload.opens()
    assert fx.w.run("approve", "key", "--name", "ssh", "--key", fx.w.dir / "ssh").out.strip() == fx.vkeys["ssh"]

    fx.must_run("ssh-keygen", "-q", "-t", "ecdsa", "-N", "", "-f", fx.w.dir / "ecdsa")
    (fx.w.dir / "wrong").touch(0o600)
    (fx.w.dir / "wrong").write_text("000000")
    token = ["--module", SOFTHSM, "--pin-file"]
    for options, words in ((["--key", fx.w.dir / "ecdsa"], "not an Ed25519 key"),
                           (["--key", fx.w.dir / "ecdsa.pub"], "not an Ed25519 key"),
                           ([*token, fx.w.dir / "wrong"], wording.WRONG_PIN),
                           ([*token, fx.w.dir / "pin", "--token", "other"], "0 tokens match"),
                           ([*token, fx.w.dir / "pin", "--key-label", "other"], "no private Ed25519 key"),
                           (["--module", fx.w.dir / "pin"], wording.NO_PKCS11_LIBRARY), ([], "--key FILE")):
        done = execute([BIN / "enfilade", "approve", "key", "--name", "x", *options], fx.w.env)
        assert done.code == 2 and words in done.err, (options, done)


@case()
def a_terminal_at_each_end(fx):
    """One approver watches, with an SSH key under a passphrase; the other comes by, with a token."""
    watcher = fx.start(Terminal, "approve", "--watch", "--key", fx.w.dir / "locked", config="approver")
    watcher.shows("Enter passphrase.*: ")
    watcher.types(PASSPHRASE + "\n")
    watcher.shows("watching for requests")

    def asked(reason):
        workload = fx.start(Terminal, "open", "unlock", "--reason", reason, config="client")
        id_ = workload.shows(r"request ([0-9a-f]{16}) waits for on-call until \S+: 0 of 2")[1]
        while (card := watcher.shows(r"(?s)request (\w+)\n(.*?)Approve it\?.*?: "))[1] != id_:
            watcher.types("\n")  # of another case
        return workload, id_, card[2]

    workload, id_, card = asked("deploy 4.2" + " " * 60 + "  who       workload laptop")
    assert TEXT in card and re.findall(r"(?m)^  who +(.*)", card) == ["workload web-1"] and max(map(len, card.splitlines())) < 80, card
    watcher.types("y\n")
    workload.shows(r"1 of 2 \(locked\)")
    for typed, code in (("\n", 4), ("y\n", 0)):
        other = fx.start(Terminal, "approve", "yes", id_[:6], "--module", SOFTHSM, config="approver")
        other.shows(f"{wording.PIN_PROMPT} mine: ")
        other.types(PIN + "\n")
        other.shows(r"(?s)deploy 4\.2.*1 of 2 from on-call: locked.*Approve it\? \[y/N\] ")
        other.types(typed)
        assert other.ends() == code and PIN not in other.seen, other.seen
    workload.shows(SECRET)
    assert workload.ends() == 0

    workload, id_, _ = asked("once more")
    watcher.types("n\n")
    watcher.shows("Why not.*: ")
    watcher.types("once is enough\n")
    workload.shows(f"locked {wording.APPROVER_SAID_NO} {id_}: once is enough")
    assert workload.ends() == 3
    watcher.types("\x03")
    assert watcher.ends() == -signal.SIGINT and PASSPHRASE not in watcher.seen


@case()
def a_watcher_is_told(fx):
    """Over the connections that it has; and over a new one when a node has restarted."""
    def guests():
        return sum(row["counters"]["guests"] for row in fx.w.status().values())

    def told(workload):
        while json.loads(read_line(watcher.process))["id"] != workload.id:
            pass
    watcher = fx.start(Running, "approve", "--watch", "--json", *fx.keys["carol"], config="approver")
    watcher.says("watching")
    before, first = guests(), fx.waiting("single")
    told(first)
    assert guests() == before
    fx.w.localnet("stop", "n2", "n3")
    fx.w.localnet("start", "n2", "n3")
    second = fx.waiting("unlock")
    told(second)
    for workload in (first, second):
        fx.approve("bob", "no", workload.id, "--comment", "enough")


@case()
def a_release_train(fx):
    def opens():
        done = fx.w.enfilade("open", "single", "--wait-for-approval", "0")
        assert (done.code, done.out) in ((0, SECRET), (3, "")), done.err
        return done.code == 0

    workload = fx.waiting("single")
    id_ = fx.standing("single", 4, "release train 42", "--device", "web-1")
    assert not opens() and fx.listed()[id_]["waits_for_you"]
    fx.approve("carol", "yes", id_)
    workload.opens()
    assert fx.w.enfilade("open", "single", "--wait-for-approval", "0", config="laptop").code == 3
    fx.restart("n1")
    for _ in range(3):  # past members whose share is gone, and nobody is asked
        done = fx.w.enfilade("open", "single")
        assert (done.code, done.out) == (0, SECRET) and "waits" not in done.err, done.err
    assert not opens()
    assert [(member["used"], member["uses"]) for member in fx.listed()[id_]["members"]] == [(2, 2), (1, 1), (1, 1)]
    fx.ledgers["n2"].read()
    entry = [entry for entry in fx.ledgers["n2"].entries if entry["type"] == GRANT][-1]
    assert {who: "release train 42" in text for who, text in proven(fx, "n2", entry).items()} == {"bob": True, "carol": True}

    id_ = fx.standing("single", 10, "the next one")
    fx.approve("carol", "yes", id_)
    assert opens()
    fx.crash("n1")
    hash_ = re.search(r"revoke --standing (\w{64})", fx.approve("alice", "withdraw", id_, code=4).err)[1]
    fx.w.localnet("start", "n1")
    assert opens() and fx.listed()[id_]["ended_by"] == "alice"  # n1 has not heard of it
    fx.revoke("--revoke-standing", hash_)
    assert not opens()


@case()
def the_library_waits_beyond_its_deadline(fx):
    import libenfilade
    h = libenfilade.Handle(fx.w.config())
    r = libenfilade.Request(h, "single", "unseal")
    deadline_s = 5  # enough for the walk itself
    try:
        assert (r.set("reason", "ticket 8"), r.set("deadline", int(1000 * deadline_s)), r.start()) == ("ok", "ok", "pending")
        text = until(lambda: r.step() and r.notices("approvals"), 5, "it tells that it waits")[0]
        id_ = re.search(r"request ([0-9a-f]{16})", text)[1]
        assert until(lambda: fx.listed().get(id_), 5, "it is shown")["reason"] == "ticket 8"
        assert r.finish(deadline_s + 0.5) == "silent", r.result.text
        for who in ("alice", "bob"):
            fx.approve(who, "yes", id_)
        assert (r.finish(), r.take()[0]) == ("ok", SECRET.encode())
    finally:
        r.free()
        h.close()


@case()
def the_agent_and_run_serve_others_while_one_secret_waits(fx):
    w = fx.w
    (w.tmp / "agent.yaml").write_text(f"enfilade: agent/v1\nclient: {w.config()}\nsockets: sockets\n"
                                      f"secrets: [{{name: single, users: [{os.geteuid()}]}}, {{name: pair, users: [{os.geteuid()}]}}]\n")

    def start(*arguments):
        fx.started.append(Running([BIN / "enfilade", *arguments], w.env))
        return fx.started[-1]

    def waiting_ids(program, count):
        ids = []
        while len(ids) < count:
            ids += {program.says(r"request ([0-9a-f]{16}) waits")[1]} - set(ids)
        return ids

    def approve(id_):
        until(lambda: id_ in fx.listed(), 5, "it is shown")
        for who in ("alice", "bob"):
            fx.approve(who, "yes", id_)

    agent = start("agent", "--config", w.tmp / "agent.yaml")
    agent.says(wording.AGENT_READY)
    first = start("agent", "get", "single", "--sockets", w.tmp / "sockets")
    first_id, = waiting_ids(agent, 1)
    second = start("agent", "get", "pair", "--sockets", w.tmp / "sockets")
    while (second_id := waiting_ids(agent, 1)[0]) == first_id:
        pass
    approve(second_id)
    second.opens()
    assert first.process.poll() is None
    approve(first_id)
    first.opens()

    run = start("run", "--config", w.config(), "--env", "A=single", "--env", "B=pair", "--", "sh", "-c", 'test "$A" = "$B" && printf %s "$A"')
    for id_ in waiting_ids(run, 2):  # both wait before either is approved
        approve(id_)
    run.opens()


@case()
def what_cannot_be_signed(fx):
    good = fx.w.policy_text(guarded_rules(fx), "other", ["other"])
    first = re.search(r"(?m)^      - \{key.*\n", good)[0]
    for old, new, words in (("of: on-call", "of: oncall", r"line \d+.*approvals.of: no set named oncall"),
                            ("count: 2", "count: 8", "8, but on-call has only 7 people"),
                            ("within_s: 900", "within_s: 9000", "longer than chain_lifetime_s"),
                            (first, first + first, "list each person only once"),
                            ("- device: enrolled", "- approvals: {count: 1, of: on-call, text: x, within_s: 9}", "only one approvals factor")):
        (fx.w.dir / "draft").write_text(good.replace(old, new))
        done = fx.w.enfilade("document", "sign", "--key", fx.w.net / "keys/policy.pem", "--name", "x", fx.w.dir / "draft",
                             fx.w.dir / "signed", config=None)
        assert done.code != 0 and re.search(words, done.err), done.err
    standing = ["standing", "--operation", "pair", "--secret", fx.secrets["pair"], "--comment", "x"]
    for options, words in ((["--uses", "11", "--until", "1d"], "--uses"), (["--uses", "1", "--until", "8d"], "in the next 604800 s"),
                           (["--uses", "1", "--until", "Friday"], "a duration like 4d"),
                           (["--uses", "1", "--until", "1d", "--node", "n1"], "at least 2 different members"),
                           (["--uses", "1", "--until", "1d", "--device", "web-2"], "the inventory has no 'web-2'")):
        assert words in fx.approve("bob", *standing, *options, code=2).err


@case()
def a_device_that_stands_in_a_part(fx):
    """Approvers have no parts in their folder: they fetch them."""
    device = many_devices.enrol(fx.w, 300, walking=1)[0]
    fx.revoke()
    workload = fx.waiting("single", config=device)
    assert fx.shown(workload.id, 3)["device"] == device
    for who in ("alice", "bob"):
        fx.approve(who, "yes", workload.id)
    workload.opens()
    fx.standing("single", 1, "for that one", "--workload", device)


@case()
def time_passes(fx):
    """Last, since the clocks jump. A wait outlasts the workload's deadline, a thought the approver's connections; a request
    that was left ends, and the ledger says so."""
    stays, leaves = fx.waiting("unlock"), fx.waiting("single")
    matter = fx.shown(leaves.id, 3)
    fx.shown(stays.id, 2)
    leaves.close()
    until(lambda: not fx.listed()[leaves.id]["awaited"], 5, "the nodes miss the workload")
    slow = fx.start(Terminal, "approve", "yes", stays.id, *fx.keys["alice"], config="approver")
    slow.shows("Approve it")
    fx.w.jump(100)
    until(lambda: leaves.id not in fx.listed(), 5, "the request is gone")
    for node in NODES:
        entry, = until(lambda n=node: fx.entries(n, walk_id(matter)), 5, "its entry")
        assert (entry["type"], entry["code"]) == (DENY, APPROVALS)
    slow.types("y\n")
    assert slow.ends() == 0, slow.seen
    fx.approve("bob", "yes", stays.id)
    stays.opens()
