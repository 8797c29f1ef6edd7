# tokends: runs tokends without nodes, and sends them the requests of a repair and of a release as a node would.
import base64
import hashlib
import os
import re
import socket
import subprocess
import types

import world
from enfilade_ref import mlkem, proto, shamir, transfer, walk, wrap
from metered_token import MeteredToken
from pkcs11_tokens import SOFTHSM, Token

NETWORK = "example.test"
SEALED_LEN = 72
MOVE, SPLIT, SUM, ACCEPT, RESEAL = range(1, 6)
TYPES = {"TokenRelease": 0x40, "TokenAnswer": 0x41, "TokenPublicGet": 0x46, "TokenPublic": 0x47, "TokenFailure": 0x48,
         "TokenDied": 0x49, "TokenRepair": 0x4b, "TokenRepaired": 0x4c}
CODES = {6: "format", 27: "stage", 42: "token", 43: "storage", 44: "commitment", 47: "integrity", 48: "keys", 52: "refused"}


class Failed(Exception):
    def __init__(self, failure):
        self.code = CODES.get(failure["code"], failure["code"])
        super().__init__(f"{self.code}: {failure['text']}")


class Party:
    """A name with a seal key. This one has its key in software, as an attacker's node would."""

    def __init__(self, name):
        self.name, self.key, self.profile, self.mlkem = name, wrap.key_from_scalar(os.urandom(31).rjust(32, b"\0")), 1, b""
        self.seal, self.seed = wrap.key_point(self.key), None

    def add_mlkem(self):
        self.seed = os.urandom(64)
        self.mlkem = mlkem.expand(self.seed)[0]

    def mlkem_hash(self):
        return hashlib.sha256(self.mlkem).digest() if self.mlkem else b""

    def fingerprint(self):
        return transfer.fingerprint(NETWORK, self.name, self.seal, self.mlkem_hash())

    def named(self):
        return f"{self.name}={self.fingerprint().hex()}"

    def at(self, slot):
        return {"slot": slot, "node": self.name, "seal": self.seal, "mlkem_hash": self.mlkem_hash(), "mlkem": self.mlkem}


class Tokend(Party):
    """kind is "metered", or one of pkcs11_tokens. Without one, tokend creates its own SoftHSM token."""
    network = NETWORK
    outlasts_deaths = False  # of workers, while it waits for an answer

    def __init__(self, name, folder, tag_profile, profile, kind=None):
        super().__init__(name)
        self.dir, self.key, self.profile, self.tag_profile = folder / name, None, profile, tag_profile
        self.config, self.traffic, self.process, self.socket = self.dir / "tokend.yaml", [], None, None
        if kind is None:
            self.dir.mkdir()
            lines = f"module: {SOFTHSM}\nsofthsm_conf: softhsm2.conf\npin_file: pin\ntoken: enfilade\nlog_token: enfilade-log\n"
        elif kind == "metered":
            self.meter = MeteredToken(profile, self.dir)
            lines = self.meter.configuration
        else:
            lines = Token(kind, self.dir).configuration(tag_profile)
        lines = re.sub(r"(?m)^(tag_)?profile: .*\n", "", lines)
        self.config.write_text(f"enfilade: tokend/v1\nnetwork: {NETWORK}\nnode: {name}\nidentity: identity.pem\nsocket: sock\n"
                               f"workers: 1\nprofile: {profile}\ntag_profile: {tag_profile}\n{lines}")
        (self.dir / "tpm-check-off").touch()  # It has no network, from whose documents it could make a list.
        self.must("init", *["--existing"] * (kind is not None))

    def command(self, verb, *words):
        return world.execute([world.BIN / "enfilade-tokend", verb, "--config", self.config, *words])

    def must(self, verb, *words):
        done = self.command(verb, *words)
        assert done.code == 0, f"{self.name}: {verb}: exit {done.code}: {done.err}"
        return done.out

    def consent(self, replaced, successor, helpers=(), in_memory=("db",)):
        more = [word for helper in helpers for word in ("--helper", helper.named())]
        more += [word for policy in in_memory if helpers for word in ("--in-memory", policy)]
        self.must("consent", "--replace", replaced, "--successor", successor.named(), *more)

    def start(self, env=None):
        with open(self.dir / "log", "wb") as log:
            self.process = subprocess.Popen([world.BIN / "enfilade-tokend", "run", "--config", self.config], stdout=log, stderr=log,
                                            env=os.environ | (env or {}))
        self.connect(self.dir / "sock")

    def connect(self, path):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.socket.settimeout(60)
        world.until(lambda: self.socket.connect_ex(str(path)) == 0, 30, f"{self.name} listens")
        public = self.call("TokenPublicGet")
        self.seal, self.kem = public["seal"], public["kem"]

    def add_mlkem(self):
        self.must("mlkem")
        self.mlkem = base64.b64decode((self.dir / "mlkem.pub").read_text())

    def stop(self):
        if self.process is not None:
            self.socket.close()
            self.process.terminate()
            self.process.wait(60)

    def call(self, message, **fields):
        request = bytes([TYPES[message]]) + proto.pack(message, {"id": 1, **fields})
        self.socket.send(request)
        while (record := self.socket.recv(65536))[0] == TYPES["TokenDied"] and self.outlasts_deaths:
            continue
        self.traffic += [request, record]
        name, = [name for name, number in TYPES.items() if number == record[0]]
        reply = proto.unpack(name, record[1:])
        if name == "TokenFailure":
            raise Failed(reply)
        return reply

    def release(self, stage, slot, sealed, operation="unlock", template="routine", **changes):
        """Opens a sealed share by an ordinary release, and returns share ‖ salt, followed by that of each share in `others`."""
        e, zeros = Party("e"), bytes(32)
        others = ", ".join(hashlib.sha256(other["sealed"]).hexdigest() for other in changes.get("others", ()))
        chain = (f"enfilade: chain/v1\nnetwork: {self.network}\noperation: {operation}\npolicy: '{zeros.hex()}'\nenvelope: '{zeros.hex()}'\n"
                 + (f"other_envelopes: [{others}]\n" if others else "")
                 + (f"template: {template}\n" if template else "") + "not_after: 2100-01-01T00:00:00Z\n"
                 f"stages:\n  - {{name: vault, need: 1, members: [{{slot: {slot}, node: {self.name}}}]}}\n").encode()
        fields = {name: value for name, value in {**stage.fields, **changes}.items() if name not in ("operation", "template_name")}
        fields["mlkem"] = sealed["encapsulated"]
        answer = self.call("TokenRelease", **fields, slot=slot, point=sealed["point"], sealed=sealed["sealed"], session_key=e.seal, chain=chain,
                           client_key_hash=zeros, client_nonce=zeros, prevhash=walk.prevhash([]), tag_profile=self.tag_profile)["answer"]
        sid = walk.sid(self.network, walk.eid(e.seal), zeros, zeros, hashlib.sha256(chain).digest())
        ctx = walk.session_context(self.profile, self.name, wrap.point_spki_hash(self.kem), 1, slot, sid, walk.prevhash([]), [])
        kek, made = wrap.derive(self.profile, e.key, self.kem, ctx), proto.unpack("Answer", answer)
        wrapped = made["share"] + made["other_shares"]
        return b"".join(wrap.keyunwrap(kek, wrapped[at:at + SEALED_LEN]) for at in range(0, len(wrapped), SEALED_LEN))


def counts_in(path):
    """Returns the lines of a tokend's record as (first day, last day, id, releases, repairs, uses of a key)."""
    rows = [line.split() for line in path.read_bytes().replace(b"\0", b"").decode().splitlines()]
    assert rows[0][0] == "began", rows[0]
    return [(*row[:3], *map(int, row[3:])) for row in rows[1:]]


class Stage:
    """The first stage of an envelope, whose owner has shared the salts too. values[slot] is share ‖ salt; 0 has the secret."""

    def __init__(self, need, **changes):
        self.fields = {"owner": os.urandom(32), "policy_name": "db", "envelope_id": os.urandom(16), "generation": 3, "stage": 1,
                       "pin": os.urandom(32), "is_bound": 1, "operation": "unlock", "template_name": "routine", **changes}
        secret = os.urandom(64)
        halves = [shamir.split(half, need, range(1, 17), [os.urandom(32) for _ in range(need - 1)]) for half in (secret[:32], secret[32:])]
        self.values = {0: secret, **{slot: halves[0][slot] + halves[1][slot] for slot in halves[0]}}

    def context(self, profile, slot):
        f = types.SimpleNamespace(**self.fields)
        return walk.share_context(profile, NETWORK, f.owner, f.policy_name, f.envelope_id, f.generation, f.stage, slot, f.pin,
                                  (f.operation, f.template_name) if f.is_bound else None)

    def seal(self, party, slot):
        r, ctx, ciphertext = Party("r"), self.context(party.profile, slot), b""
        if party.mlkem:
            ciphertext, shared = mlkem.encapsulate(party.mlkem, os.urandom(32))
            ctx = mlkem.hybrid_context(ctx, shared, ciphertext, party.mlkem, r.seal, party.seal)
        key = wrap.derive(party.profile, r.key, party.seal, ctx)
        return {"point": r.seal, "sealed": wrap.keywrap(key, self.values[slot]), "encapsulated": ciphertext}

    def commitment(self, slot):
        return walk.commitment(self.fields["envelope_id"], self.fields["generation"], 1, slot, self.values[slot][:32], self.values[slot][32:])


class Repair:
    """The repair of one slot. helpers: {slot: party}. In each step, `changes` replace fields of the request."""

    def __init__(self, stage, replaced, slot, successor, helpers, tag_profile):
        self.stage, self.slot, self.successor, self.helpers, self.tag_profile = stage, slot, successor, helpers, tag_profile
        self.fields = {**stage.fields, "replaced": replaced, "successor": successor.at(slot),
                       "helpers": [party.at(own) for own, party in helpers.items()]}
        self.hash = transfer.repair(stage.context(tag_profile, slot), replaced, successor.mlkem != b"", successor.fingerprint(),
                                    [(own, party.fingerprint()) for own, party in helpers.items()])

    def ask(self, tokend, step, **changes):
        return tokend.call("TokenRepair", **{**self.fields, "step": step, **changes})

    def give(self, step, slot, **changes):
        return self.ask(self.helpers[slot], step, **{**self.stage.seal(self.helpers[slot], slot), **changes})["parcels"]

    def move(self, **changes):
        return self.give(MOVE, min(self.helpers), **changes)

    def splits(self):
        return [self.give(SPLIT, slot) for slot in self.helpers]

    def sum(self, slot, splits, **changes):
        place = list(self.helpers).index(slot)
        return self.ask(self.helpers[slot], SUM, **{"parcels": [split[place] for split in splits], **changes})["parcels"][0]

    def sums(self, splits):
        return [self.sum(slot, splits) for slot in self.helpers]

    def accept(self, parcels, **changes):
        return self.ask(self.successor, ACCEPT, parcels=parcels, **changes)

    def route(self, kind, sender, receiver):
        """sender and receiver are slots."""
        ends = (sender, self.helpers[sender]), (receiver, self.helpers[receiver] if kind == transfer.SUMMAND else self.successor)
        return transfer.Route(self.tag_profile, self.hash, self.successor.mlkem != b"", kind,
                              *(transfer.End(slot, party.name, party.seal, party.mlkem) for slot, party in ends))

    def make(self, holder, kind, sender, receiver, nonce, value):
        """holder is the party in software that sends the parcel, and in open() the one that receives it."""
        return transfer.parcel_make(self.route(kind, sender, receiver), holder.key, nonce, value, os.urandom(32))

    def open(self, holder, kind, sender, receiver, parcel):
        return transfer.parcel_open(self.route(kind, sender, receiver), holder.key, parcel, holder.seed)
