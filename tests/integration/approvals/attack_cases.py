# attack_cases: a workload and approvers that forge their own messages and notes, against real nodes.
"""The cases are written from proto/PROTOCOL.md. `must` checks what a defence promises, and `assert` checks that the honest variant is granted."""
import calendar
import contextlib
import hashlib
import os
import re
import time

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from approval_fixture import TEXT, case, moment
from attacker import flip, must
from enfilade_ref import note, walk, wire, wrap
from enfilade_ref.client import Denied
from testnet import DOMAIN, NODES

REASON = "restore of last night's backup"


def quoted(words):
    return "'" + words.replace("'", "''") + "'"


def word(node, name, answer):
    """"Release", "Pending", or the code of a Deny"""
    return Denied(node, answer).code if name == "Deny" else name


class Session:
    """One session under policy `bare`, whose first stage asks people."""
    chains = {}

    def __init__(self, fx, operation="single", device="web-1", source=2):
        self.fx, self.operation, self.device, self.source = fx, operation, device, f"{fx.w.subnet}.{source}"
        self.certificate = x509.load_pem_x509_certificate((fx.w.net / f"devices/{device}/device.pem").read_bytes())
        self.key = load_pem_private_key((fx.w.net / f"devices/{device}/device.key").read_bytes(), None)
        if operation not in self.chains:
            self.chains[operation] = fx.w.run("chain", "generate", "--config", fx.w.config(), "--operation", operation).out.encode()
        self.chain = self.chains[operation]
        self.point, self.nonce = wrap.key_point(ec.generate_private_key(ec.SECP256R1())), os.urandom(32)
        self.sid = walk.sid(DOMAIN, walk.eid(self.point), wire.spki_hash(self.certificate), self.nonce, hashlib.sha256(self.chain).digest())

    def connect(self, node):
        entry = self.fx.roster[node]
        return wire.Connection(entry["addresses"][0], entry["identity"], self.certificate, self.key, self.source)

    def visit(self, node, *notes, wait_ms=0, reason=REASON):
        slot = int(re.search(rb"slot: (\d+), node: %s\b" % node.encode(), self.chain)[1])
        begin = {"network": DOMAIN, "node": node, "chain": self.chain, "stage": 1, "slot": slot, "session_key": self.point,
                 "client_nonce": self.nonce}
        with self.connect(node) as connection:
            connection.send("Begin", begin)
            name, answer = connection.receive()
            if name == "NeedDocuments":
                envelope = self.fx.w.net / f"config/envelope-{self.fx.secrets[self.operation]}.note"
                connection.send("Documents", {"notes": [{"text": envelope.read_bytes()}]})
                connection.send("Begin", begin)
                name, answer = connection.receive()
            assert name == "Challenge", f"{name} {answer}"
            connection.send("Attest", {"approvals": [{"text": text} for text in notes], "reason": reason, "wait_ms": wait_ms})
            return word(node, *connection.receive())

    def announce(self, node):
        with self.connect(node) as connection:
            connection.send("Await", {"sid": self.sid, "stage": 1})
            return word(node, *connection.receive())

    def matter(self):
        return {"network": DOMAIN, "policy": "bare", "operation": self.operation, "secret": self.fx.secrets[self.operation],
                "stage": "vault", "text": quoted(TEXT)}

    def sign(self, who, kind, fields):
        text = f"enfilade: {kind}/v1\n" + "".join(f"{key}:{'' if value[0] == chr(10) else ' '}{value}\n" for key, value in fields.items())
        return note.sign(text.encode(), self.fx.signer(who))

    def yes(self, who, kind="approval", **changes):
        return self.sign(who, kind, {**self.matter(), "device": self.device, "from": quoted(self.source), "reason": quoted(REASON),
                                     "session": self.sid.hex(), "issued": moment(-5), "expires": moment(600), **changes})

    def standing(self, uses, shares, people=("bob", "carol")):
        fields = {**self.matter(), "uses": str(uses), "counted_by": "".join(f"\n  - {{node: {n}, uses: {u}}}" for n, u in shares.items()),
                  "issued": moment(-5), "expires": moment(600), "comment": quoted(os.urandom(8).hex())}
        return {who: self.sign(who, "standing-approval", fields) for who in people}

    def watch(self, connection, who, bearer=None):
        expires = moment(600)
        text = f"enfilade: pass/v1\nnetwork: {DOMAIN}\nbearer: {(bearer or wire.spki_hash(self.certificate)).hex()}\nexpires: {expires}\n"
        private, key = self.fx.signer(who)
        connection.send("Watch", {"key": key.public, "expires_ms": time_ms(expires), "signature": private.sign(text.encode())})
        return word("", *connection.receive())

    def post(self, notes, nodes=NODES):
        """notes: {who: note}"""
        for node in nodes:
            for who, text in notes.items():
                with self.connect(node) as connection:
                    assert self.watch(connection, who) == "Board"
                    connection.send("Post", {"note": text})
                    while (answer := connection.receive())[0] == "Board":
                        pass
                    assert answer[0] == "Posted" and answer[1]["code"] == 0, answer

    def withdraw(self, notes, who="alice"):
        text = note.parse(notes["bob"])[0]
        self.post({who: self.sign(who, "withdrawal", {"network": DOMAIN, "policy": "bare", "standing": hashlib.sha256(text).hexdigest(),
                                                      "issued": moment(-5), "expires": moment(600)})})


def time_ms(text):
    return calendar.timegm(time.strptime(text, "%Y-%m-%dT%H:%M:%SZ")) * 1000


def is_not_enough(s, *notes):
    """Beside carol's honest yes these make no second one; bob's does."""
    for i, text in enumerate(notes):
        got = s.visit("n1", s.yes("carol"), text)
        must(got == "approvals", f"note {i}: {got}")
    got = s.visit("n1", s.yes("carol"), s.yes("bob"))
    assert got == "Release", f"honestly: {got}"


# ---- row 40

@case("APPROVAL_SESSION")
def another_session(fx):
    is_not_enough(Session(fx), Session(fx).yes("bob"))


@case("APPROVAL_EXPIRY")
def expired(fx):
    s = Session(fx)
    is_not_enough(s, s.yes("bob", issued=moment(-600), expires=moment(-1)), s.yes("bob", expires=moment(3600)),
                  s.yes("bob", issued=moment(600), expires=moment(900)))


@case("APPROVAL_DISTINCT")
def one_key_many_times(fx):
    s = Session(fx)
    is_not_enough(s, s.yes("carol", comment="'once more'"), s.yes("carol"))


@case("APPROVAL_REQUESTER")
def requesters_own(fx):
    s = Session(fx, device="laptop")
    is_not_enough(s, s.yes("alice"))
    other = Session(fx)
    assert other.visit("n1", other.yes("alice"), other.yes("bob")) == "Release"


@case("APPROVAL_TEXT")
def another_text(fx):
    s = Session(fx)
    changes = {"reason": "'a routine check'", "text": "'Opens the test database'", "device": "laptop", "operation": "pair", "stage": "gate",
               "policy": "guarded", "secret": fx.secrets["pair"], "network": "other.example"}
    is_not_enough(s, *(s.yes("bob", **{key: value}) for key, value in changes.items()))


@case("APPROVAL_SIGNATURE")
def forged_signature(fx):
    s = Session(fx)
    text, (private, _), (_, key) = note.parse(s.yes("bob"))[0], fx.signer("stranger"), fx.signer("bob")
    is_not_enough(s, note.sign(text, (private, key)), s.yes("stranger"), note.sign(text + b"# and all else\n", fx.signer("bob")),
                  flip(s.yes("bob"), 200), s.standing(5, {"n1": 5})["bob"], b"x")


@case("APPROVAL_REVOKED")
def revoked_approver(fx):
    s = Session(fx)
    if b"revoked-approver" not in (fx.w.net / "config/status.note").read_bytes():
        assert s.visit("n2", s.yes("carol"), s.yes("dave")) == "Release"
        fx.revoke("--revoke-approver", "dave")
    is_not_enough(s, s.yes("dave"))
    assert "your approver key, or the workload in your client.yaml, is revoked" in fx.approve("dave", code=3).err


@case("REFUSAL")
def refusal_stands(fx):
    """Also at a member that the workload had not asked, against two approvals and under another reason."""
    s = Session(fx)
    s.post({"alice": s.yes("alice", "refusal", comment="'not today'")})
    got = s.visit("n3", s.yes("bob"), s.yes("carol")), s.visit("n2", wait_ms=60000, reason="something else")
    must(got == ("refused", "refused"), got)


# ---- row 41

def openings(fx, operation, lineups):
    """A new session at each lineup. -> how many were granted by all its members"""
    return sum(all([s.visit(node) == "Release" for node in lineup]) for s, lineup in ((Session(fx, operation), n) for n in lineups))


@case("STANDING_USES", "STANDING_COUNTERS")
def standing_beyond_its_uses(fx):
    """Whatever members the workload picks."""
    for operation, uses, shares, lineups in (("single", 3, {"n1": 2, "n2": 1}, [[node] for node in NODES]),
                                             ("pair", 3, dict.fromkeys(NODES, 2), [("n1", "n2"), ("n2", "n3"), ("n1", "n3")])):
        s = Session(fx, operation)
        notes = s.standing(uses, shares)
        s.post(notes)
        count = openings(fx, operation, lineups * 3)
        s.withdraw(notes)
        must(count == uses, f"{operation}: {count} openings by a standing approval for {uses}")


@case("STANDING_SHARES")
def standing_with_inflated_shares(fx):
    """Nor one for more than the policy allows, nor with too few signatures."""
    s = Session(fx)
    for notes in (s.standing(2, dict.fromkeys(NODES, 2)), s.standing(11, {"n1": 11}), s.standing(2, {"n1": 2}, ["bob"])):
        s.post(notes, ["n1"])
        count = openings(fx, "single", [["n1"]])
        s.withdraw(notes)
        must(count == 0, "it was granted")


@case("STANDING_WITHDRAWN")
def standing_withdrawn(fx):
    """Handing it in again does not bring it back. Its signer's own device never had it."""
    s = Session(fx)
    notes = s.standing(2, {"n1": 2}, ["alice", "bob"])
    s.post(notes, ["n1"])
    assert Session(fx, device="laptop").visit("n1") == "approvals"
    assert openings(fx, "single", [["n1"]]) == 1
    s.withdraw(notes, "carol")
    s.post(notes, ["n1"])
    must(openings(fx, "single", [["n1"]]) == 0, "it was granted")


# ---- who may page people, and who may look

@case("ASK_UNATTESTED")
def paging_without_the_other_factors(fx):
    s = Session(fx, source=200)
    got = s.visit("n1", wait_ms=60000), s.announce("n1")
    must(got == ("network", "not-found"), got)
    s = Session(fx)
    assert s.visit("n1", wait_ms=1) == "Pending"
    thief = Session(fx, device="laptop")
    thief.sid = s.sid
    assert thief.announce("n1") == "not-found"


@case()
def nobody_is_asked_where_the_rest_is_enough(fx):
    s = Session(fx, source=100)
    assert s.visit("n1", wait_ms=60000) == "Release"
    assert [entry["approvers"] for entry in fx.entries("n1", walk.walk_id(s.sid))] == [[]]


@case("REQUESTS_BOUND", "REQUESTS_RATE")
def paging_without_end(fx):
    """Eight may wait at once, and 30 may begin in a minute, however soon they end. Each run takes another node."""
    node = NODES[("REQUESTS_BOUND", "REQUESTS_RATE", None).index(fx.mutants)]
    with contextlib.ExitStack() as connections:
        got = []
        for s in [Session(fx, device="noisy") for _ in range(9)]:
            s.visit(node, wait_ms=900000)
            connection = connections.enter_context(s.connect(node))
            connection.send("Await", {"sid": s.sid, "stage": 1})
            got.append(word(node, *connection.receive()))
    must(got[-1] == "rate" and set(got) <= {"Pending", "rate"}, got)

    got += [(s.visit(node, wait_ms=900000), s.announce(node))[1] for s in (Session(fx, device="noisy") for _ in range(24))]
    must(got[9] == "Pending" and got[-1] == "rate" and got.count("Pending") <= 30, got)

    s = Session(fx)
    assert (s.visit("n1", wait_ms=60000), s.announce("n1")) == ("Pending", "Pending")
    assert s.visit("n1", s.yes("bob"), s.yes("carol")) == "Release"


@case("APPROVER_PASS")
def watching_with_anothers_pass(fx):
    s = Session(fx)
    with s.connect("n1") as connection:
        got = s.watch(connection, "bob", bearer=os.urandom(32))
        must(got == "signature", got)
        assert s.watch(connection, "stranger") == "approvals"
        assert s.watch(connection, "bob") == "Board"
    assert "no active policy lists your key" in fx.approve("stranger", code=3).err


@case("DOCKET")
def node_lies_about_the_device(fx):
    """Only the mutants' nodes can lie: of the others, this shows that the truth is listed."""
    workload = fx.waiting("single")
    assert fx.shown(workload.id, 3)["device"] == "web-1"
    if fx.mutants is not None:
        fx.leave_out(f"LIE_REQUEST,{fx.mutants}")
        must(not any(matter.get("device") == "another" for matter in fx.listed().values()), "the lie is shown")
        assert "the inventory does not list its key as workload 'another'" in fx.approve("carol").err
        fx.leave_out(fx.mutants)
    fx.approve("bob", "no", workload.id, "--comment", "enough")
