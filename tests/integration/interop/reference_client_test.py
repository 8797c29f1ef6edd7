#!/usr/bin/python3
"""The reference against real nodes, in both directions: one side seals and the other opens, with templates, pins, token keys and approvals.

The network `w` is of level 2. The class Level3 has its own."""
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import unittest

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

import world  # the one of tests/lib
from enfilade_ref import approvals, chain, client, envelope, note, proto, vouchers, walk, wire, wrap
from enfilade_ref.th import sha256

NETWORK, DEVICE, SECRET = "reference.example", "web-1", b"open sesame"
STEP = sha256(b"an update")
PCR14 = (bytes(32), sha256(bytes(32) + STEP))  # after a boot, and after one STEP
ALICE = note.seed_key(sha256(b"alice"), "alice")
GATE = ("{name: gate, need: 1, audit: local, factors: {evidence: {format: tpm2, pcrs: [{index: 14, values: "
        f"['{PCR14[0].hex()}', '{PCR14[1].hex()}']}}]}}}}}}")
POLICY = f"""enfilade: policy/v1
network: @network@
name: both
version: 1
issued: @issued@
expires: @expires@
operations: [serve]
owners: ["@owner:dba@"]
chain_lifetime_s: 7200
approvers:
  - {{name: on-call, people: [{{key: "{note.vkey_text(ALICE[1])}"}}]}}
templates:
  - name: routine
    stages:
      - {GATE}
      - {{name: final, need: 1, audit: local, factors: {{device: enrolled}}}}
  - name: guarded
    stages:
      - {GATE}
      - {{name: final, need: 1, audit: local, factors: {{approvals: {{count: 1, of: on-call, text: "Alice's word", within_s: 900,
          standing: {{uses: 5, lifetime_s: 3600}}}}}}}}
"""
MEMBERS = (("gate", "n1"), ("final", "n2"))


class Network(world.World):
    def __init__(self):
        self.prepare("reference")
        self.ids = {}

    def run(self, *arguments, config="client", stdin=None):
        done = self.enfilade(*arguments, config=config, stdin=stdin)
        assert done.code == 0, f"{arguments[:2]}: exit {done.code}: {done.err}"
        return done.out

    def make(self, policy=POLICY):
        self.tcti = self.tool("deploy/examples/tpm", "start", self.dir / "tpm").strip()
        rows = "".join(f'  - {{name: {name}, {role}, address: "{self.address(name)}:7600", region: west, operator: op}}\n'
                       for name, role in (("n1", "role: hsm, mirror: no"), ("n2", "role: hsm, mirror: no"), ("c1", "role: config")))
        (self.dir / "spec.yaml").write_text(
            f"enfilade: spec/v1\nnetwork: {NETWORK}\npolicy: policy.yaml\nowners: [dba]\ndevices: [{DEVICE}]\nnodes:\n{rows}")
        (self.dir / "policy.yaml").write_text(policy)
        self.run("network", "init", self.net, "--from", self.dir / "spec.yaml", "--tcti", self.tcti, config=None)
        self.plain = re.sub(r"(?m)^(operations:.*\n([ #].*\n)*|deadline_s: .*\n)", "", self.config().read_text())
        self.owner = re.search(r"owner: \"?([^\s\"]+)", self.config().read_text())[1]
        self.owner_key, self.alice_key = self.net / "keys/owner-dba.pem", self.dir / "alice.pem"
        self.alice_key.touch(0o600)
        self.alice_key.write_bytes(ALICE[0].private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8,
                                                          serialization.NoEncryption()))
        self.localnet("start")

    def new_secret(self):
        """-> its name in client.yaml"""
        name = f"secret-{len(self.ids)}"
        self.ids[name] = os.urandom(16)
        self.config().write_text(self.plain + "hedge_ms: 10000\ndeadline_s: 120\noperations:\n" + "".join(
            f'  - {{name: {each}, operation: serve, envelope: "{id_.hex()}", owner: "{self.owner}"}}\n' for each, id_ in self.ids.items()))
        return name

    def envelope(self, name):
        return self.net / f"client/documents/envelope-{self.ids[name].hex()}.note"

    def c_seals(self, name, weakest, *options):
        stages = [word for stage, node in MEMBERS for word in ("--stage", f"{stage}:1:{node}")]
        self.run("seal", "--operation", "serve", "--policy", self.net / "config/policy-both.note", "--id", self.ids[name].hex(), *stages,
                 "--weakest", weakest, "--owner-key", self.owner_key, "--out", self.envelope(name), *options, stdin=SECRET)

    def owner_signer(self):
        return serialization.load_pem_private_key(self.owner_key.read_bytes(), None), note.vkey_read(self.owner)

    def python_seals(self, name, templates, pin=None, plain=SECRET, **options):
        nodes = {node["name"]: node for node in self.document("roster")["nodes"]}
        stages = [{"template": template, "name": stage, "need": 1, "pin": pin if stage == "gate" else None,
                   "members": [{"slot": 1, "node": node, "profile": nodes[node]["profile"], "seal": nodes[node]["seal"]}]}
                  for template in templates for stage, node in MEMBERS]
        now = client.now_ms()
        made, _ = envelope.make(os.urandom, NETWORK, self.owner_signer(), self.document("policy-both"), "serve", self.ids[name], 1, stages,
                                plain, now - 1000, now + 86400000, **options)
        self.envelope(name).write_bytes(made)

    def token_key(self, name, use, *options):
        """-> the file of its public half, and its point"""
        made = world.execute([world.BIN / "enfilade-tokend", "key", "--config", self.net / "nodes/n2/tokend.yaml", "--use", use, "--owner",
                              self.owner, "--policy", "both", "--id", self.ids[name].hex(), *options], self.env)
        assert made.code == 0, made.err
        (self.dir / f"{name}.pem").write_text(made.out)
        public = serialization.load_pem_public_key(made.out.encode())
        return self.dir / f"{name}.pem", public.public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)

    def session(self, name, template, **given):
        """The reference's, past the gate."""
        ours = client.Client(self.config())
        ours.fetch(name)
        text = chain.make(ours.shelf.get("policy", "both"), ours.shelf.get("envelope", self.ids[name]), client.now_ms() + 3600000, template, **given)
        session = ours.session(name, chain=text)
        session.level = session.status.level
        session.check_documents()
        session.share(session.visit("n1", 1, 1))
        return session

    def boot(self):
        self.tool("deploy/examples/tpm", "stop", self.dir / "tpm")
        self.tool("deploy/examples/tpm", "start", self.dir / "tpm")


w = Network()


def setUpModule():
    unittest.addModuleCleanup(w.close)
    w.make()
    assert w.document("status").level == 2


def finished(session):
    session.visit("n2", 2, 1)
    return session


def approved(session, /, **changes):
    """With a yes that the reference signed."""
    now = client.now_ms()
    fields = {**session.asked(2, DEVICE), "issued": now, "expires": now + 600000, **changes}
    session.approvals[2] = [note.sign(approvals.text_of("approval", fields), ALICE)]
    return session


class Case(unittest.TestCase):
    def denied(self, code, function, *arguments):
        with self.assertRaises(client.Denied) as caught:
            function(*arguments)
        self.assertEqual(caught.exception.code, code)


class Templates(Case):
    def test_c_seals_and_python_opens_under_each_template(self):
        w.c_seals(name := w.new_secret(), "routine", "--in", "-")
        self.assertEqual(finished(w.session(name, "routine")).open(), SECRET)
        self.assertEqual(finished(approved(w.session(name, "guarded"))).open(), SECRET)

    def test_python_seals_and_c_opens(self):
        w.python_seals(name := w.new_secret(), ["routine", "guarded"])
        self.assertEqual(w.run("open", name).encode(), SECRET)

    def test_the_salt_opens_the_commitments_of_an_entry(self):
        w.python_seals(name := w.new_secret(), ["routine"])
        session = w.session(name, "routine")
        session.attest = lambda bind: {}  # the last stage asks for no evidence
        entry = proto.entry_read(session.visit("n2", 2, 1).link["entry"])
        with wire.Control(w.state("n2") / "control") as line:
            salt = line.ask("SaltsGet", {"from": entry["index"]}, "Salts")["salts"][0]["salt"]
        self.assertEqual((entry["evidence"], entry["subject"], entry["secret"]),
                         (walk.commit_evidence(salt, []), walk.commit_subject(salt, DEVICE, session.client_key_hash),
                          walk.commit_secret(salt, session.envelope.owner, w.ids[name])))


class Pins(Case):
    def only_the_pinned_measurement_opens(self, name):
        self.assertEqual(finished(w.session(name, "routine")).open(), SECRET)
        self.assertEqual(w.run("open", name).encode(), SECRET)
        self.addCleanup(w.boot)
        w.measure(STEP.hex())
        self.denied("evidence", w.session, name, "routine")

    def test_c_seals(self):
        w.c_seals(name := w.new_secret(), "routine", "--self", "--in", "-")
        self.only_the_pinned_measurement_opens(name)

    def test_python_seals(self):
        w.python_seals(name := w.new_secret(), ["routine"], [{"format": "tpm2", "claim": "pcrs.sha256.14", "value": PCR14[0].hex()}])
        self.only_the_pinned_measurement_opens(name)


class Keys(Case):
    def test_python_has_an_approved_digest_signed(self):
        file, _ = w.token_key(name := w.new_secret(), "sign")
        w.c_seals(name, "guarded", "--use", "sign", "--public-key", file)
        session = w.session(name, "guarded", sign=sha256(b"release 1.4"))
        self.denied("approvals", finished, approved(session, input=f"signs the digest {sha256(b'another').hex()}"))
        self.assertEqual(len(finished(approved(session)).result()), 64)  # result() verifies it

    def test_python_decrypts(self):
        file, point = w.token_key(name := w.new_secret(), "decrypt")
        w.c_seals(name, "routine", "--use", "decrypt", "--public-key", file)
        sender = ec.generate_private_key(ec.SECP256R1())
        self.assertEqual(finished(w.session(name, "routine", decrypt=wrap.key_point(sender))).result(), wrap.ecdh(sender, point))

    def test_python_seals_and_c_signs(self):
        _, point = w.token_key(name := w.new_secret(), "sign")
        w.python_seals(name, ["routine"], plain=wrap.point_spki(point), key=("sign", point))
        signature = subprocess.run([world.BIN / "enfilade", "sign", name, "--config", w.config(), "--digest", sha256(b"release 1.4").hex()],
                                   env=w.env, stdout=subprocess.PIPE, timeout=world.LONG_S, check=True).stdout
        wrap.point_load(point).verify(signature, b"release 1.4", ec.ECDSA(hashes.SHA256()))


class Approvals(Case):
    @classmethod
    def setUpClass(cls):
        cls.name = w.new_secret()
        w.c_seals(cls.name, "guarded", "--in", "-")

    def test_python_approves_and_the_entry_names_the_approver(self):
        session = w.session(self.name, "guarded")
        self.denied("approvals", finished, session)
        self.denied("approvals", finished, approved(session, session=bytes(32)))
        self.assertEqual(finished(approved(session)).open(), SECRET)
        named, = proto.entry_read(session.visits[-1].link["entry"])["approvers"]
        text, _ = note.parse(session.approvals[2][0])
        self.assertEqual((named["name"], named["key"], named["text_hash"]), ("alice", ALICE[1].public, sha256(text)))

    def test_python_waits_and_c_approves(self):
        session = w.session(self.name, "guarded")
        session.reason = approvals.signed_form("Störung 4711")
        request = walk.request_id(session.sid, "final", DEVICE, session.reason)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(session.wait_for_approvals, "n2", 2, 1, DEVICE, 1000 * world.LONG_S)
            world.until(lambda: waiting.done() or request in [item["id"] for item in json.loads(w.run("approve", "--json", "--key", w.alice_key))],
                        5, "the approver sees the request under the id that the reference computes")
            self.assertIn("Störung 4711", w.run("approve", "--key", w.alice_key))
            w.run("approve", "yes", request, "--key", w.alice_key)
            waiting.result()
        self.assertEqual(finished(session).open(), SECRET)

    def watching(self, session):
        """Alice's connection to n2."""
        line = self.enterContext(session.connect("n2"))
        expires_ms = client.now_ms() // 1000 * 1000 + 600000
        signature = ALICE[0].sign(approvals.pass_text(NETWORK, session.client_key_hash, expires_ms))
        line.send("Watch", {"key": ALICE[1].public, "expires_ms": expires_ms, "signature": signature})
        return line

    def post(self, line, kind, fields):
        now = client.now_ms()
        text = approvals.text_of(kind, {"issued": now, "expires": now + 600000, **fields})
        line.send("Post", {"note": note.sign(text, ALICE)})
        while (answer := line.receive())[0] == "Board":
            pass
        self.assertEqual(answer, ("Posted", {"code": 0, "text": ""}))
        return sha256(text)

    def test_c_waits_and_python_answers(self):
        ours = w.session(self.name, "guarded")
        line = self.watching(ours)
        for kind, outcome in (("approval", (0, SECRET)), ("refusal", (3, b""))):
            with self.subTest(kind), concurrent.futures.ThreadPoolExecutor() as pool:
                opening = pool.submit(w.enfilade, "open", self.name, "--reason", kind, "--wait-for-approval", "1m")
                requests = []
                while not requests:
                    requests = [r for r in ours.wanted("n2", *line.receive(world.LONG_S), "Board")["requests"] if r["reason"] == kind]
                request, = requests
                sid = walk.sid(NETWORK, request["eid"], request["device_key"], request["client_nonce"], sha256(request["chain"]))
                self.post(line, kind, {**ours.asked(2, request["device"]), "session": sid, "reason": kind})
                self.assertEqual((opening.result().code, opening.result().out.encode()), outcome, opening.result().err)

    def test_python_gives_and_withdraws_a_standing_approval(self):
        w.c_seals(name := w.new_secret(), "guarded", "--in", "-")
        ours = w.session(name, "guarded")
        self.denied("approvals", finished, ours)
        line = self.watching(ours)
        standing = self.post(line, "standing-approval", {**ours.asked(2, DEVICE), "uses": 5, "counted_by": [{"node": "n2", "uses": 5}]})
        self.assertEqual(w.run("open", name, "--wait-for-approval", "0").encode(), SECRET)
        self.post(line, "withdrawal", {"network": NETWORK, "policy": "both", "standing": standing})
        self.denied("approvals", finished, ours)


class Level3(Case):
    """The last stage of `routine` asks for Alice's voucher."""

    @classmethod
    def setUpClass(cls):
        cls.w = n = Network()
        cls.addClassCleanup(n.close)
        n.make(POLICY.replace("{device: enrolled}", f'{{vouched: {{count: 1, by: ["{note.vkey_text(ALICE[1])}"]}}}}'))
        assert n.document("status").level == 3
        cls.row, = n.document("inventory")["devices"]
        cls.voucher = vouchers.make(ALICE, NETWORK, cls.row)
        (n.dir / "vouchers").write_bytes(cls.voucher)
        folder = n.net / "devices" / DEVICE
        device = f"device: {{certificate: {folder}/device.pem, key: {folder}/device.key, vouchers: {n.dir}/vouchers}}\n"
        n.plain = re.sub(r"(?m)^device:.*\n( .*\n)*", device, n.plain)

    def vouched(self, name, voucher=None, **given):
        session = self.w.session(name, "routine", **given)
        session.vouchers = voucher or self.voucher
        return session

    def test_c_binds_the_shares_and_python_opens(self):
        self.w.c_seals(name := self.w.new_secret(), "routine", "--self", "--in", "-")
        session = finished(self.vouched(name))
        self.assertEqual((session.envelope.is_bound, session.open()), (True, SECRET))

    def test_python_binds_the_shares_and_c_opens_with_its_voucher(self):
        for pin in (None, [{"format": "tpm2", "claim": "pcrs.sha256.14", "value": PCR14[0].hex()}]):
            self.w.python_seals(name := self.w.new_secret(), ["routine", "guarded"], pin, is_bound=True)
            self.assertEqual(self.w.run("open", name).encode(), SECRET)

    def moved_to_routine(self, is_bound):
        """The attack that the model finds: the owner signs the shares of `guarded` again as those of `routine`."""
        self.w.python_seals(name := self.w.new_secret(), ["guarded"], is_bound=is_bound)
        text, _ = note.parse(self.w.envelope(name).read_bytes())
        self.w.envelope(name).write_bytes(note.sign(text.replace(b"guarded", b"routine"), self.w.owner_signer()))
        return finished(self.vouched(name)).open()

    def test_nodes_do_what_the_model_says_of_a_moved_share(self):
        self.assertEqual(self.moved_to_routine(is_bound=False), SECRET)
        self.denied("token", self.moved_to_routine, True)  # the share does not unwrap

    def test_a_key_is_used_only_from_its_weakest_template_on(self):
        _, point = self.w.token_key(name := self.w.new_secret(), "sign", "--weakest", "guarded")
        self.w.python_seals(name, ["routine", "guarded"], plain=wrap.point_spki(point), key=("sign", point), is_bound=True)
        self.denied("policy", finished, self.vouched(name, sign=sha256(b"release 1.4")))
        self.assertEqual(len(finished(approved(self.w.session(name, "guarded", sign=sha256(b"release 1.4")))).result()), 64)

    def test_only_a_voucher_for_this_row_counts(self):
        self.w.python_seals(name := self.w.new_secret(), ["routine"], is_bound=True)
        now = client.now_ms()
        for wrong in (vouchers.make(ALICE, NETWORK, {**self.row, "ak": bytes(31) + b"\1"}), vouchers.make(ALICE, "other.example", self.row),
                      vouchers.make(ALICE, NETWORK, self.row, now - 600000), vouchers.make(self.w.owner_signer(), NETWORK, self.row)):
            self.denied("device", finished, self.vouched(name, wrong))
        self.assertEqual(finished(self.vouched(name, vouchers.make(ALICE, NETWORK, self.row, now + 600000))).open(), SECRET)

    def test_c_writes_the_same_voucher(self):
        n = self.w
        (n.dir / "row").write_text(n.run("device", "describe", "--id", DEVICE, "--key", n.net / "devices" / DEVICE / "device.key", "--tcti",
                                         n.tcti, config=None))
        path = n.run("device", "vouch", n.dir / "row", "--network", NETWORK, "--key", n.alice_key, "--name", "alice", "--out", n.dir / "out",
                     config=None)
        self.assertEqual(pathlib.Path(path.strip()).read_bytes(), self.voucher)

    def test_a_link_ends_with_its_approval(self):
        self.w.python_seals(name := self.w.new_secret(), ["guarded"], is_bound=True)
        expires_ms = client.now_ms() // 1000 * 1000 + 300000
        session = finished(approved(self.w.session(name, "guarded"), expires=expires_ms))
        self.assertEqual([proto.link_read(visit.body)["not_after_ms"] for visit in session.visits], [session.chain["not_after"], expires_ms])


if __name__ == "__main__":
    unittest.main()
