#!/usr/bin/python3
"""The reference against real nodes, in both directions: one side seals and the other opens, with templates, pins, token keys and approvals.

The class Vouched has a network of its own, and the others share `w`."""
import base64
import concurrent.futures
import hashlib
import json
import os
import pathlib
import re
import subprocess
import unittest

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

import testnet
import wording
import world
from enfilade_ref import approvals, chain, client, envelope, key_types, note, proto, vouchers, walk, wire, wrap
from enfilade_ref.refuse import Refused
from enfilade_ref.th import sha256

NETWORK, DEVICE, SECRET = "reference.example", "web-1", b"open sesame"
STEP = sha256(b"an update")
PCR14 = (bytes(32), sha256(bytes(32) + STEP))  # after a boot, and after one STEP
ALICE = note.seed_key(sha256(b"alice"), "alice")
GATE = testnet.stage("gate", testnet.pcr(14, PCR14[0].hex(), PCR14[1].hex()))
RULES = f"""approvers:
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


def network(rules=RULES):
    w = testnet.Network("reference", 2, domain=NETWORK, mirrors=False, tpm=True, policy="both", operations=["serve"], chain_lifetime_s=7200,
                        rules=rules, sealed_to=())
    w.secrets.clear()
    w.make_patient()
    alice_key(w).touch(0o600)
    alice_key(w).write_bytes(ALICE[0].private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    w.localnet("start")
    return w


def alice_key(w):
    return w.dir / "alice.pem"


def new_secret(w):
    """Returns its name in client.yaml."""
    name = f"secret-{len(w.secrets)}"
    w.add_secret(name, "serve")
    return name


def id_of(w, name):
    return bytes.fromhex(w.secrets[name].id)


def c_seals(w, name, weakest, *options):
    w.seal("--weakest", weakest, *options, name=name, to=[f"{stage}:1:{node}" for stage, node in MEMBERS], out=w.client_envelope(name),
           stdin=SECRET)


def token_key(w, name, use, *options):
    """Returns the file of the public key, and its point."""
    made = w.token_key("n2", w.secrets[name].id, use, *options)
    assert made.code == 0, made.err
    (w.dir / f"{name}.pem").write_text(made.out)
    public = serialization.load_pem_public_key(made.out.encode())
    return w.dir / f"{name}.pem", public.public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)


def owner_signer(w):
    return serialization.load_pem_private_key(w.owner_key.read_bytes(), None), note.vkey_read(w.owner)


def python_seals(w, name, templates, pin=None, plain=SECRET, **options):
    nodes = {node["name"]: node for node in w.document("roster")["nodes"]}
    stages = [{"template": template, "name": stage, "need": 1, "pin": pin if stage == "gate" else None,
               "members": [{"slot": 1, "node": node, "profile": nodes[node]["profile"], "seal": nodes[node]["seal"]}]}
              for template in templates for stage, node in MEMBERS]
    now = client.now_ms()
    made, _ = envelope.make(os.urandom, NETWORK, owner_signer(w), w.document("policy-both"), "serve", id_of(w, name), 1, stages,
                            plain, now - 1000, now + 86400000, **options)
    w.client_envelope(name).write_bytes(made)


def past_gate(w, name, template, **given):
    """Returns a session of the reference client that has passed the gate."""
    ours = client.Client(w.config())
    ours.fetch(name)
    text = chain.make(ours.shelf.get("policy", "both"), ours.shelf.get("envelope", id_of(w, name)), client.now_ms() + 3600000, template, **given)
    session = ours.session(name, chain=text)
    session.check_documents()
    session.share(session.visit("n1", 1, 1))
    return session


w = network()


def setUpModule():
    unittest.addModuleCleanup(w.close)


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
        c_seals(w, name := new_secret(w), "routine", "--in", "-")
        self.assertEqual(finished(past_gate(w, name, "routine")).open(), SECRET)
        self.assertEqual(finished(approved(past_gate(w, name, "guarded"))).open(), SECRET)

    def test_python_seals_and_c_opens(self):
        python_seals(w, name := new_secret(w), ["routine", "guarded"])
        self.assertEqual(w.run("open", name, config="client").out.encode(), SECRET)

    def test_the_salt_opens_the_commitments_of_an_entry(self):
        python_seals(w, name := new_secret(w), ["routine"])
        session = past_gate(w, name, "routine")
        session.attest = lambda bind: {}  # the last stage asks for no evidence
        entry = proto.entry_read(session.visit("n2", 2, 1).link["entry"])
        with wire.Control(w.state("n2") / "control") as line:
            salt = line.ask("SaltsGet", {"from": entry["index"]}, "Salts")["salts"][0]["salt"]
        self.assertEqual((entry["evidence"], entry["subject"], entry["secret"]),
                         (walk.commit_evidence(salt, []), walk.commit_subject(salt, DEVICE, session.client_key_hash),
                          walk.commit_secret(salt, session.envelope.owner, id_of(w, name))))


class Pins(Case):
    def only_the_pinned_measurement_opens(self, name):
        self.assertEqual(finished(past_gate(w, name, "routine")).open(), SECRET)
        self.assertEqual(w.run("open", name, config="client").out.encode(), SECRET)
        self.addCleanup(w.reset_tpm)
        w.measure(STEP.hex())
        self.denied("evidence", past_gate, w, name, "routine")

    def test_c_seals(self):
        c_seals(w, name := new_secret(w), "routine", "--self", "--in", "-")
        self.only_the_pinned_measurement_opens(name)

    def test_python_seals(self):
        python_seals(w, name := new_secret(w), ["routine"], [{"format": "tpm2", "claim": "pcrs.sha256.14", "value": PCR14[0].hex()}])
        self.only_the_pinned_measurement_opens(name)


class Keys(Case):
    def test_python_has_an_approved_digest_signed(self):
        file, _ = token_key(w, name := new_secret(w), "sign")
        c_seals(w, name, "guarded", "--use", "sign", "--public-key", file)
        session = past_gate(w, name, "guarded", sign=sha256(b"release 1.4"))
        self.denied("approvals", finished, approved(session, input=f"{wording.SIGNS_DIGEST} {sha256(b'another').hex()}"))
        self.assertEqual(len(finished(approved(session)).result()), 64)  # result() verifies it

    def test_python_decrypts(self):
        file, point = token_key(w, name := new_secret(w), "decrypt")
        c_seals(w, name, "routine", "--use", "decrypt", "--public-key", file)
        sender = ec.generate_private_key(ec.SECP256R1())
        self.assertEqual(finished(past_gate(w, name, "routine", decrypt=wrap.key_point(sender))).result(), wrap.ecdh(sender, point))

    def test_python_seals_and_c_signs(self):
        _, point = token_key(w, name := new_secret(w), "sign")
        python_seals(w, name, ["routine"], plain=wrap.point_spki(point), key=("sign", point))
        signature = subprocess.run([world.BIN / "enfilade", "sign", name, "--config", w.config(), "--digest", sha256(b"release 1.4").hex()],
                                   env=w.env, stdout=subprocess.PIPE, timeout=world.LONG_S, check=True).stdout
        wrap.point_load(point).verify(signature, b"release 1.4", ec.ECDSA(hashes.SHA256()))


class Approvals(Case):
    @classmethod
    def setUpClass(cls):
        cls.name = new_secret(w)
        c_seals(w, cls.name, "guarded", "--in", "-")

    def test_python_approves_and_the_entry_names_the_approver(self):
        session = past_gate(w, self.name, "guarded")
        self.denied("approvals", finished, session)
        self.denied("approvals", finished, approved(session, session=bytes(32)))
        self.assertEqual(finished(approved(session)).open(), SECRET)
        named, = proto.entry_read(session.visits[-1].link["entry"])["approvers"]
        text, _ = note.parse(session.approvals[2][0])
        self.assertEqual((named["name"], named["key"], named["text_hash"]), ("alice", ALICE[1].public, sha256(text)))

    def test_python_waits_and_c_approves(self):
        session = past_gate(w, self.name, "guarded")
        session.reason = approvals.signed_form("Störung 4711")
        request = walk.request_id(session.sid, "final", DEVICE, session.reason)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(session.wait_for_approvals, "n2", 2, 1, DEVICE, 1000 * world.LONG_S)
            world.until(lambda: waiting.done() or request in [item["id"] for item in json.loads(w.run("approve", "--json", "--key", alice_key(w),
                                                                                                      config="client").out)],
                        5, "the approver sees the request under the id that the reference computes")
            self.assertIn("Störung 4711", w.run("approve", "--key", alice_key(w), config="client").out)
            w.run("approve", "yes", request, "--key", alice_key(w), config="client")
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
        ours = past_gate(w, self.name, "guarded")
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
        c_seals(w, name := new_secret(w), "guarded", "--in", "-")
        ours = past_gate(w, name, "guarded")
        self.denied("approvals", finished, ours)
        line = self.watching(ours)
        standing = self.post(line, "standing-approval", {**ours.asked(2, DEVICE), "uses": 5, "counted_by": [{"node": "n2", "uses": 5}]})
        self.assertEqual(w.run("open", name, "--wait-for-approval", "0", config="client").out.encode(), SECRET)
        self.post(line, "withdrawal", {"network": NETWORK, "policy": "both", "standing": standing})
        self.denied("approvals", finished, ours)


class Vouched(Case):
    """The last stage of `routine` asks for Alice's voucher."""

    @classmethod
    def setUpClass(cls):
        cls.w = n = network(RULES.replace("{device: enrolled}", f'{{vouched: {{count: 1, by: ["{note.vkey_text(ALICE[1])}"]}}}}'))
        cls.addClassCleanup(n.close)
        cls.row, = n.document("inventory")["devices"]
        cls.voucher = vouchers.make(ALICE, NETWORK, cls.row)
        (n.dir / "vouchers").write_bytes(cls.voucher)
        folder = n.net / "devices" / DEVICE
        device = f"device: {{certificate: {folder}/device.pem, key: {folder}/device.key, vouchers: {n.dir}/vouchers}}\n"
        n.config().write_text(re.sub(r"(?m)^device:.*\n( .*\n)*", device, n.config().read_text()))

    def vouched(self, name, voucher=None, **given):
        session = past_gate(self.w, name, "routine", **given)
        session.vouchers = voucher or self.voucher
        return session

    def test_c_binds_the_shares_and_python_opens(self):
        c_seals(self.w, name := new_secret(self.w), "routine", "--self", "--in", "-")
        session = finished(self.vouched(name))
        self.assertEqual((session.envelope.is_bound, session.open()), (True, SECRET))

    def test_python_binds_the_shares_and_c_opens_with_its_voucher(self):
        for pin in (None, [{"format": "tpm2", "claim": "pcrs.sha256.14", "value": PCR14[0].hex()}]):
            python_seals(self.w, name := new_secret(self.w), ["routine", "guarded"], pin, is_bound=True)
            self.assertEqual(self.w.run("open", name, config="client").out.encode(), SECRET)

    def moved_to_routine(self, is_bound):
        """The attack that the model finds: the owner signs the shares of `guarded` again as those of `routine`."""
        python_seals(self.w, name := new_secret(self.w), ["guarded"], is_bound=is_bound)
        text, _ = note.parse(self.w.client_envelope(name).read_bytes())
        self.w.client_envelope(name).write_bytes(note.sign(text.replace(b"guarded", b"routine"), owner_signer(self.w)))
        return finished(self.vouched(name)).open()

    def test_nodes_do_what_the_model_says_of_a_moved_share(self):
        self.assertEqual(self.moved_to_routine(is_bound=False), SECRET)
        self.denied("token", self.moved_to_routine, True)  # the share does not unwrap

    def test_a_key_is_used_only_from_its_weakest_template_on(self):
        _, point = token_key(self.w, name := new_secret(self.w), "sign", "--weakest", "guarded")
        python_seals(self.w, name, ["routine", "guarded"], plain=wrap.point_spki(point), key=("sign", point), is_bound=True)
        self.denied("policy", finished, self.vouched(name, sign=sha256(b"release 1.4")))
        self.assertEqual(len(finished(approved(past_gate(self.w, name, "guarded", sign=sha256(b"release 1.4")))).result()), 64)

    def test_python_seals_keys_of_other_types_and_verifies_their_signatures(self):
        message = b"release 1.4"
        inputs = {"p384": [{"scheme": "ecdsa-p384", "sign": hashlib.sha384(message).digest()}],
                  "ed25519": [{"scheme": "ed25519", "sign": sha256(message), "message": message}],
                  "rsa2048": [{"scheme": "rsa-pkcs1", "sign": sha256(message)}, {"scheme": "rsa-pss", "sign": hashlib.sha512(message).digest()}]}
        for kind, chains in inputs.items():
            made = self.w.token_key("n2", self.w.secrets[name := new_secret(self.w)].id, "sign", "--type", kind)
            spki = base64.b64decode("".join(made.out.splitlines()[1:-1]))
            public = spki.removesuffix(b"\x02\x03\x01\x00\x01")[-key_types.PUBLIC_LENGTHS[kind]:]  # an RSA key ends with its exponent
            python_seals(self.w, name, ["routine"], plain=spki, key=("sign", public), key_type=kind, is_bound=True)
            for given in chains:
                session = finished(self.vouched(name, **given))
                signature = session.result()
                with self.assertRaisesRegex(Refused, "no signature"):
                    key_types.verify(session.envelope["key"], session.chain, signature[:-1] + bytes([signature[-1] ^ 1]))

    def test_only_a_voucher_for_this_row_counts(self):
        python_seals(self.w, name := new_secret(self.w), ["routine"], is_bound=True)
        now = client.now_ms()
        for wrong in (vouchers.make(ALICE, NETWORK, {**self.row, "ak": bytes(31) + b"\1"}), vouchers.make(ALICE, "other.example", self.row),
                      vouchers.make(ALICE, NETWORK, self.row, now - 600000), vouchers.make(owner_signer(self.w), NETWORK, self.row)):
            self.denied("device", finished, self.vouched(name, wrong))
        self.assertEqual(finished(self.vouched(name, vouchers.make(ALICE, NETWORK, self.row, now + 600000))).open(), SECRET)

    def test_c_writes_the_same_voucher(self):
        n = self.w
        (n.dir / "row").write_text(n.run("device", "describe", "--id", DEVICE, "--key", n.net / "devices" / DEVICE / "device.key", "--tcti",
                                         n.tcti).out)
        path = n.run("device", "vouch", n.dir / "row", "--network", NETWORK, "--key", alice_key(n), "--name", "alice", "--out", n.dir / "out").out
        self.assertEqual(pathlib.Path(path.strip()).read_bytes(), self.voucher)

    def test_a_link_ends_with_its_approval(self):
        python_seals(self.w, name := new_secret(self.w), ["guarded"], is_bound=True)
        expires_ms = client.now_ms() // 1000 * 1000 + 300000
        session = finished(approved(past_gate(self.w, name, "guarded"), expires=expires_ms))
        self.assertEqual([proto.link_read(visit.body)["not_after_ms"] for visit in session.visits], [session.chain["not_after"], expires_ms])


if __name__ == "__main__":
    unittest.main()
