#!/usr/bin/python3
# attack_parsers: callers send texts of every kind to a node, while a debugger records which parsers of PROMISES.md the node runs.
import contextlib
import hashlib
import json
import os
import re
import socket
import ssl
import unittest

import yaml
from cryptography import x509
from cryptography.hazmat.primitives import serialization

import executed
import founded
import logins
import signed_directly
import world
from crowd import GOSSIP_PORT
from enfilade_ref import note, proto, wire
from pods import VALUE, Pods

CALLERS = ("stranger", "guest", "workload", "peer")
SIGNED_TYPES = ("root", "roster", "inventory", "status", "policy", "envelope")
FORGER = note.seed_key(bytes(range(32)), "owner")
JWT = {"jwt_verifier", "json_loadb"}  # what the pods' policies ask for
UNEXAMINED = "the evidence was not examined"


def read_table():
    """Returns {entry point: {caller: the first word of its cell}}."""
    section = (world.TOP / "tests/PROMISES.md").read_text().partition("\n## Who can reach which parser")[2].partition("\n## ")[0]
    rows = [[cell.strip() for cell in line.split("|")[2:-1]] for line in section.splitlines() if line.startswith("| ")]
    return {name: dict(zip(CALLERS, cells)) for names, *cells in rows for name in re.findall(r"`(\w+)`", names)}


TABLE = read_table()
READERS = {name for name, row in TABLE.items() if row["peer"] == "signed"}


def reachable(caller):
    return {name for name, row in TABLE.items() if row[caller] == "yes"}


def text_of(signed):
    return note.parse(signed)[0]


def forgeries(signed):
    """The note with one more line in its text: under its own signatures, under the forger's, and with the forger as a member of a team."""
    text = text_of(signed)
    as_member = text + f"# signed-by: holder {note.vkey_text(FORGER[1])}\n".encode()
    return [text + b"# forged\n" + signed[len(text):], note.sign(text + b"# forged\n", FORGER), note.sign(as_member, FORGER)]


def small_document(type_, fields):
    return f"enfilade: {type_}/v1\nnetwork: {founded.DOMAIN}\nissued: 2026-01-01T00:00:00Z\nid: {'11' * 16}\n{fields}".encode()


OWN_RECORD = note.sign(small_document("record", f"owner: {FORGER[1].public.hex()}\nnumber: 1\n"), FORGER)
UNSIGNED_RECORD = note.sign(small_document("record", f"owner: {'22' * 32}\nnumber: 1\n"), FORGER)
REMOVAL = note.sign(small_document("removal", "version: 1\nkept: []\n"), FORGER)


def offers_tls_1_2(address):
    """Without a certificate, the handshake fails in either case. The alert tells the cases apart."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode, context.maximum_version = False, ssl.CERT_NONE, ssl.TLSVersion.TLSv1_2
    with socket.create_connection((address, GOSSIP_PORT), world.LONG_S) as plain:
        try:
            context.wrap_socket(plain).close()
        except ssl.SSLError as error:
            return {"TLSV1_ALERT_PROTOCOL_VERSION": False, "SSLV3_ALERT_HANDSHAKE_FAILURE": True}[error.reason]
    raise AssertionError("the node accepts a peer without a certificate")


class Parsers(unittest.TestCase):
    """The first two cases need a network in which no policy admits guests."""
    maxDiff = None
    node = "n1"
    pods = None

    @classmethod
    def setUpClass(cls):
        w = cls.w = cls.enterClassContext(founded.Administered("attack-parsers", tpm=False))
        cls.device = (x509.load_pem_x509_certificate((w.etc("web-1") / "device.pem").read_bytes()),
                      serialization.load_pem_private_key((w.etc("web-1") / "device.key").read_bytes(), None))
        cls.sources = (f"{w.subnet}.{number}" for number in range(20, 200))
        cls.symbols = executed.symbols(world.BIN / "enfilade-node")

    def setUp(self):
        self.source = next(self.sources)

    @classmethod
    def admit_guests(cls):
        """Only the pods' own address can pass the policy of pay/."""
        if cls.pods:
            return
        w, cls.pods = cls.w, Pods(cls.w)
        file = w.home("c1") / "policies/pay-pods.yaml"
        policy = yaml.safe_load(file.read_text())
        for stage in policy.get("stages") or [stage for template in policy["templates"] for stage in template["stages"]]:
            stage["factors"] = {"all": [stage["factors"], {"network": {"cidrs": [f"{cls.pods.address}/32"]}}]}
        file.write_text(yaml.safe_dump(policy, sort_keys=False, width=1000))
        w.change("paula", "alice", "bob")
        cls.node = cls.pods.begin()[0]

    def line(self, certificate=None):
        line = logins.Line(self.w, self.node, self.source, certificate)
        line.wait_s = world.LONG_S
        return line

    def administrator(self):
        line = self.line()
        line.log_in(signed_directly.key_of(self.w, "alice"))
        return line

    def genuine(self):
        """Returns a note of each signed type."""
        chain = yaml.load(self.pods.begin()[1]["chain"], yaml.BaseLoader)
        wants = [{"type": type_} | ({"hash": bytes.fromhex(chain[type_])} if type_ in chain else {}) for type_ in SIGNED_TYPES]
        with self.administrator() as line:
            return [line.get("GetDocuments", {"wants": [want]}, "Documents")["notes"][-1]["text"] for want in wants]

    def forged(self):
        return [*(one for signed in self.genuine() for one in forgeries(signed)), UNSIGNED_RECORD, REMOVAL]

    def reached(self, action, expected, among=TABLE):
        """Returns the parsers that the action runs. The node also reads its own store now and then, so a surprise must repeat itself."""
        with executed.Watcher(self.w.pid(self.node), self.symbols.intersection(among), self.w.tmp) as watcher:
            seen = watcher.during(action)
            for _ in range(2):
                if seen - expected:
                    self.source = next(self.sources)
                    seen &= watcher.during(action)
            return seen

    def send_every_message(self, bodies, first=None):
        """Sends each type of frame on a connection of its own, and returns the names of the answers."""
        answers = {}
        for name in wire.types():
            with self.line() as line, contextlib.suppress(wire.Closed, ConnectionError):
                if first:
                    line.get(*first)
                answers[name] = "closed"
                answers[name] = line.ask(name, bodies.get(name))[0]
        return answers

    def introduction(self):
        with self.administrator() as line:
            root = line.get("GetDocuments", {"wants": [{"type": "root"}]}, "Documents")["notes"][-1]["text"]
        return root, ("Introduce", {"root_hash": hashlib.sha256(text_of(root)).digest()}, "Documents")

    def bodies(self, text):
        notes = {"notes": [{"text": text}]}
        return {"Begin": {"network": self.w.domain, "node": self.node, "chain": text_of(text), "stage": 1, "slot": 1},
                "Documents": notes, "Publish": notes, "Post": {"note": text}, "Attest": {"approvals": notes["notes"]},
                "Login": {"leaf": self.device[0].public_bytes(serialization.Encoding.DER), "signature": bytes(64), "expires_ms": 1},
                "ItemPut": {"item": {"topic": f"request/{os.urandom(16).hex()}", "body": text}}}

    def offer(self, notes, certificate=None):
        """Makes the node ask for documents, offers these, and returns the answer to the repeated Begin."""
        begin = self.pods.begin()[1] | {"versions": [{"type": "status", "version": 1 << 40, "hash": bytes(32)}]}
        with self.line(certificate) as line:
            line.get("Begin", begin, "NeedDocuments")
            line.send("Documents", {"notes": [{"text": one} for one in notes]})
            name, fields = line.ask("Begin", begin)
            return logins.error_name(fields["refused"]) if name == "NeedDocuments" else name

    def attest(self, team):
        """Sends a piece of evidence in every format, and returns the name and the fields of the answer."""
        node, begin = self.pods.begin(team)
        formats = sorted(name.removesuffix("_verifier") for name in TABLE if name.endswith("_verifier"))
        parts = [{"name": "token.jwt", "data": b"e30.e30.AAAA"}]
        pieces = [{"format": one, "data": proto.pack("Pieces", {"pieces": [{"format": one, "parts": parts}]})} for one in formats]
        for some in (pieces[:6], pieces[6:]):
            with logins.Line(self.w, node, self.source) as line:
                line.wait_s = world.LONG_S
                line.get("Begin", begin, "Challenge")
                yield line.ask("Attest", {"evidence": some})

    # ---- strangers

    def test_1_a_strangers_begin_is_refused_unread(self):
        """The message is malformed, so a node that decodes it closes the connection without an answer."""
        for request in ("Begin", "GetDocuments"):
            number, most = wire.types()[request]
            with self.subTest(request), self.line() as line:
                try:
                    line.send_raw(wire.frame_raw(number, b"\xff" * most))
                    answer = logins.error_name(line.receive()[1]["code"])
                except wire.Closed:
                    answer = "decoded"
                self.assertEqual(answer, "tls")

    def test_2_a_stranger_reaches_only_its_parsers(self):
        root, introduction = self.introduction()

        def attack():
            self.assertEqual(self.send_every_message(self.bodies(forgeries(root)[0]))["Begin"], "tls")
            self.assertEqual(self.send_every_message(self.bodies(forgeries(root)[0]), introduction)["ItemPut"], "Posted")
        self.assertEqual(self.reached(attack, reachable("stranger")), reachable("stranger"))

    # ---- guests

    def test_3_a_guests_chain_is_parsed_only_as_a_chain(self):
        self.admit_guests()
        texts = [text_of(signed) for signed in (*self.genuine(), OWN_RECORD, REMOVAL)]

        def attack():
            with self.line() as line:
                self.assertEqual({line.ask("Begin", self.pods.begin()[1] | {"chain": text})[0] for text in texts}, {"chain"})
                self.assertEqual(line.ask("Begin", self.pods.begin()[1] | {"chain": b"a: b\n"})[0], "format")
        self.assertEqual(self.reached(attack, set(), READERS), set(), "readers of a Begin")

        def send_stages(count):
            """With 15 stages, this chain has the most values that the reader takes."""
            chain = yaml.load(self.pods.begin()[1]["chain"], yaml.BaseLoader) | {"other_envelopes": ["11" * 32] * 31}
            chain["stages"] = [{"name": "gate", "need": 1, "members": [{"slot": i + 1, "node": "n1"} for i in range(16)]} for _ in range(count)]
            with self.line() as line:
                line.ask("Begin", self.pods.begin()[1] | {"chain": yaml.safe_dump(chain, sort_keys=False).encode()})
        self.assertEqual(self.reached(lambda: send_stages(15), {"chain_schema"}, {"chain_schema"}), {"chain_schema"})
        self.assertEqual(self.reached(lambda: send_stages(20), set(), {"cyaml_load_data"}), set())

    def test_4_a_guest_reaches_only_its_parsers(self):
        self.admit_guests()
        forged, expected = [*self.forged(), OWN_RECORD], reachable("guest") | JWT

        def attack():
            self.assertEqual(self.send_every_message(self.bodies(forged[0]))["Begin"], "chain")
            self.assertNotIn(self.offer(forged), ("ok", "Busy"))
            self.assertEqual({name for name, _ in self.attest("shop")}, {"evidence"})
        self.assertEqual(self.reached(attack, expected), expected & self.symbols, "parsers of a guest")

    def test_5_no_evidence_of_a_caller_who_cannot_pass_is_verified(self):
        self.admit_guests()
        self.node, answers = self.pods.begin("pay")[0], []
        self.assertEqual(self.reached(lambda: answers.extend(self.attest("pay")), set(), JWT), set(), "verifiers")
        self.assertEqual({name for name, _ in answers}, {"network"})

        explained = self.w.on("alice", "audit", "explain", answers[0][1]["denial_id"].hex()).out
        self.assertIn(UNEXAMINED, explained)
        self.assertRegex(explained, f"factor network: NOT MET; .* got {re.escape(self.source)}")
        self.assertNotIn("factor evidence", explained)
        self.assertIn(UNEXAMINED, self.w.on("alice", "network", "status", "--json", code=None).out)
        self.assertEqual(self.pods.get("pay"), VALUE)

    def test_6_a_large_offer_counts_as_many_requests(self):
        """An address may make 600 requests in a minute, and each of these offers counts as about 120."""
        self.admit_guests()
        answers = []
        with contextlib.suppress(wire.Closed, ConnectionError):
            while len(answers) < 12 and "Busy" not in answers:
                answers.append(self.offer([bytes(1000000)] * 4))
        self.assertEqual(answers[:4], ["format"] * 4)
        self.assertLess(answers.count("format"), 12, "large offers")

    # ---- those who have a credential

    def test_7_no_reader_sees_a_forged_document(self):
        self.admit_guests()
        index = b"enfilade: parts/v1\n" + b"00" * 32 + b"\n"
        with_parts = note.sign(text_of(self.genuine()[2]) + f"# more-in-parts: {hashlib.sha256(index).hexdigest()}\n".encode(), FORGER)
        forged = self.forged()

        def attack():
            self.assertNotIn(self.offer(forged, self.device), ("ok", "Busy"))
            with self.administrator() as line:
                self.assertNotIn("ok", line.publish(*forged))
                self.assertNotEqual(line.publish(with_parts, index)[0], "ok")
        self.assertEqual(self.reached(attack, set(), READERS), set(), "readers of forged documents")

    def test_8_the_watcher_sees_a_reader(self):
        """A record names its own signer, so a workload can sign one."""
        self.admit_guests()
        expected = {"record_schema"}
        self.assertEqual(self.reached(lambda: self.offer([OWN_RECORD], self.device), expected, READERS), expected)

    def test_9_a_revoked_workloads_attempt_is_logged(self):
        self.admit_guests()
        self.w.on("c1", "revoke", "web-1")

        def denial():
            with self.line(self.device) as line:
                name, fields = line.ask("Begin", self.pods.begin()[1])
                return name == "revoked" and fields["denial_id"].hex()
        explained = self.w.on("alice", "audit", "explain", world.until(denial, 60, "the node refuses web-1"), "--json").out
        self.assertIn("workload web-1 is revoked", json.dumps(json.loads(explained)))

    def test_the_replication_port_refuses_tls_1_2(self):
        self.assertFalse(offers_tls_1_2(self.w.address("n4")), "TLS 1.2")

    def test_the_table_names_every_reader_and_verifier(self):
        header = (world.TOP / "common/documents/schema.h").read_text()
        declared = re.findall(r"\w+", re.search(r"extern const struct schema ([^;]+);", header)[1])
        self.assertEqual({*declared, *(name for name in self.symbols if name.endswith("_verifier"))} - set(TABLE), set())
        self.assertEqual(set(TABLE) - self.symbols, set())


if __name__ == "__main__":
    unittest.main(verbosity=2)
