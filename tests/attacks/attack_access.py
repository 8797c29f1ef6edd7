#!/usr/bin/python3
# attack_access: logins, rights, publishing and limits, tried with wrong keys, replayed messages and too many connections.
import contextlib
import datetime
import hashlib
import itertools
import os
import re
import time
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519

import founded
import guest_visits
import logins
import many_devices
import replicas
import testnet
from enfilade_ref import wire
from logins import AUDIT, OWNER, PUBLISH, READ, ROLE, STATUS
from world import until

READS = {"StatusGet": "Status", "HealthGet": "Health", "MarginsGet": "Margins", "ExposuresGet": "Exposures", "EndingsGet": "Endings",
         "EntriesGet": "Entries", "LogGet": "Entries", "HeadsGet": "Heads", "AuditGet": "Audit", "ForksGet": "Forks",
         "HistoryGet": "History", "CollateralListGet": "CollateralList", "ViewGet": "View", "GetDocuments": "Documents",
         "SecretsGet": "Secrets"}
AUDITS = {"SaltsGet": "Salts", "DenialsGet": "Denials", "ExplainGet": "format"}
PLACES = 8  # limits.connections, of which guests get half


def text_of(note):
    return note.partition("\n\n")[0] + "\n"


class Access(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.auditor, cls.approver = ed25519.Ed25519PrivateKey.generate(), ed25519.Ed25519PrivateKey.generate()
        approvers = f'approvers:\n  - {{name: on-call, people: [{{key: "{logins.vkey(cls.approver, "ann")}"}}]}}\n'
        cls.w = w = testnet.Network("access", limits={"connections": PLACES, "connections_per_address": PLACES},
                                    rules=approvers + testnet.gate_and_final(audit="confirmed"))
        cls.addClassCleanup(w.close)
        cls.sources = (f"{w.subnet}.{number}" for number in itertools.cycle(range(30, 250)))
        cls.auditor_line = f"# auditor-key: {logins.vkey(cls.auditor, 'erin')}\n"
        w.localnet("start")
        cls.root = (w.served / "root.note").read_text()
        cls.change_root(lambda text: text + cls.auditor_line)

    @classmethod
    def signed(cls, text, *roles):
        notes = [testnet.signer(cls.w.key_file(role), f"{cls.w.domain}/{role.replace('-', '/', 1)}")(text) for role in roles]
        return text + "\n" + "".join(one.partition("\n\n")[2] for one in notes)

    @classmethod
    def change_root(cls, edit):
        cls.root = cls.signed(edit(many_devices.next_version_text(cls.root)), "root-a", "root-b")
        cls.publish_everywhere(cls.root)

    @classmethod
    def publish_everywhere(cls, *notes):
        for node in cls.w.entries:
            with logins.Line(cls.w, node, next(cls.sources)) as line:
                line.log_in(logins.key_of(cls.w, "root-a"))
                assert set(line.publish(*notes)) == {"ok"}, node

    def line(self, node="n1", **how):
        return self.enterContext(logins.Line(self.w, node, **{"source": next(self.sources), **how}))

    def logged_in(self, key, node="n1", **how):
        line = self.line(node, **how)
        line.log_in(logins.key_of(self.w, key) if isinstance(key, str) else key)
        return line

    def introduced(self, **how):
        line = self.line(**how)
        line.get("Introduce", {"root_hash": bytes.fromhex(self.w.root_hash)}, "Documents")
        return line

    def operator_login(self, node, line):
        with wire.Control(self.w.state(node) / "control") as control:
            return control.ask("LoginGet", {"key_hash": line.key_hash}, "Login")

    def held(self, kind, node="n1"):
        with logins.Line(self.w, node, next(self.sources)) as line:
            line.log_in(logins.key_of(self.w, "status"))
            return line.get("GetDocuments", {"wants": [{"type": kind}]}, "Documents")["notes"][-1]["text"].decode()

    def next_status(self):
        return self.signed(many_devices.next_version_text(self.held("status")), "status")

    def assert_refused_and_closed(self, line, name, values, error):
        self.assertEqual(line.ask(name, values)[0], error)
        self.assertRaises(wire.Closed, line.ask, "ViewGet")

    def assert_answers(self, line, requests, refused=()):
        self.assertEqual({name: line.ask(name)[0] for name in [*requests, *refused]}, requests | dict.fromkeys(refused, "refused"))

    # ---- logging in

    def test_rights_follow_from_the_documents(self):
        role = READ | PUBLISH | ROLE
        wanted = {"root-a": role | AUDIT, "roster": role, "inventory": role, "policy": role, "status": role | STATUS,
                  "owner-dba": READ | PUBLISH | OWNER}
        self.assertEqual({name: self.line().log_in(logins.key_of(self.w, name)) for name in wanted}, wanted)
        self.assertEqual(self.line("c1").log_in(self.auditor), READ | AUDIT)
        self.assertEqual(self.line().log_in(self.approver), READ)

    def test_each_request_needs_its_right(self):
        self.assert_answers(self.logged_in(self.auditor), READS | AUDITS, ["Publish", "Collateral", "LoginGet", "FeedGet"])
        self.assert_answers(self.logged_in(self.approver), READS, [*AUDITS, "Publish", "Collateral", "LoginGet"])
        # An owner's audit has only that owner's secrets, which audit/secret_test.py checks.
        self.assert_answers(self.logged_in("owner-dba"), READS | AUDITS | {"Publish": "Published", "Collateral": "CollateralTaken"}, ["LoginGet"])
        self.assert_answers(self.introduced(), {}, [*READS, *AUDITS, "Publish", "Collateral", "LoginGet", "FeedGet", "PayloadPut", "PayloadGet"])

    def test_requests_without_a_login_close_the_connection(self):
        device = x509.load_pem_x509_certificate((self.w.net / "devices/web-1/device.pem").read_bytes())
        key = serialization.load_pem_private_key((self.w.net / "devices/web-1/device.key").read_bytes(), None)
        self.assertRaises(wire.Closed, self.line().ask, "PayloadGet")
        for name in ("ViewGet", "StatusGet", "SaltsGet", "Publish", "LoginGet", "SecretsGet", "FeedGet", "ItemsGet", "Reserve", "PayloadPut"):
            for certificate in (None, (device, key)):
                with self.subTest(name, is_device=bool(certificate)):
                    self.assertRaises(wire.Closed, self.line(certificate=certificate).ask, name)

    def test_self_signed_certificate_does_not_make_a_workload(self):
        self.assert_refused_and_closed(self.line(), "GetDocuments", {"wants": [{"type": "status"}]}, "tls")
        self.assert_refused_and_closed(self.line(), "Begin", {"network": self.w.domain}, "tls")

    def test_wrong_logins(self):
        key = logins.key_of(self.w, "root-a")
        cases = [("refused", lambda line: line.signed_login(ed25519.Ed25519PrivateKey.generate())),
                 ("signature", lambda line: line.signed_login(self.approver) | {"key": logins.public(key)}),
                 ("signature", lambda line: line.signed_login(key, network="other.example")),
                 ("signature", lambda line: line.signed_login(key, 10) | {"expires_ms": int(time.time() + 900) * 1000}),
                 ("signature", lambda line: line.signed_login(key) | {"signature": b""}),
                 ("expired", lambda line: line.signed_login(key, -1)),
                 ("expired", lambda line: line.signed_login(key, 2 * 3600)),
                 ("format", lambda line: line.signed_login(key) | {"key": logins.public(key)[:31]}),
                 ("format", lambda line: line.signed_login(key) | {"leaf": b"x"}),
                 ("format", lambda line: {"leaf": b"x"})]
        for number, (error, make) in enumerate(cases):
            with self.subTest(number):
                line = self.line()
                self.assert_refused_and_closed(line, "Login", make(line), error)

    def test_login_cannot_be_replayed_by_the_node_that_received_it(self):
        honest = self.line("n1")
        login = honest.signed_login(logins.key_of(self.w, "root-a"))
        honest.get("Login", login, "LoggedIn")
        self.assert_refused_and_closed(self.line("n2"), "Login", login, "signature")
        self.assert_refused_and_closed(self.introduced(), "Login", login, "signature")

    def test_login_expires_on_an_open_connection_and_can_be_renewed(self):
        line, key = self.line(), logins.key_of(self.w, "roster")
        line.log_in(key, lifetime_s=3)
        until(lambda: line.ask("ViewGet")[0] == "expired", 10, "the login expires")
        line.log_in(key)
        line.get("ViewGet", {}, "View")

    def test_removed_key_loses_its_rights_on_an_open_connection(self):
        key = ed25519.Ed25519PrivateKey.generate()
        row = f"# auditor-key: {logins.vkey(key, 'leaver')}\n"
        self.change_root(lambda text: text + row)
        line = self.logged_in(key)
        line.get("SaltsGet", {}, "Salts")
        self.change_root(lambda text: text.replace(row, ""))
        self.assert_answers(line, {}, ["SaltsGet", "ViewGet"])

    def test_removed_key_loses_its_invitations(self):
        thief, guest, copied = (ed25519.Ed25519PrivateKey.generate() for _ in range(3))
        row = f"# owner-key: {logins.vkey(thief, 'thief')} thief/\n"
        self.change_root(lambda text: text + row)
        for sender, readers in ((thief, (thief, guest)), ("status", (copied,))):  # a signer service copies items
            item = {"topic": "change/stay", "body": os.urandom(16), "author": logins.public(thief),
                    "readers": [{"hash": logins.public(one)} for one in readers]}
            self.assertEqual(self.logged_in(sender).get("ItemPut", {"item": item}, "Posted")["code"], 0)
        lines = [self.logged_in(one) for one in (thief, guest, copied)]
        self.assertEqual([line.ask("ViewGet")[0] for line in lines], ["View"] * 3)
        self.change_root(lambda text: text.replace(row, ""))
        self.assertEqual([line.ask("ViewGet")[0] for line in lines], ["refused"] * 3)

    def test_node_operator_reads_no_salts_of_other_nodes(self):
        for host in ("n2", "c1"):
            line = self.line("n1")
            self.assertEqual(line.get("Login", self.operator_login(host, line), "LoggedIn")["rights"], READ)
            self.assert_answers(line, READS, [*AUDITS, "Publish", "LoginGet"])
        self.assert_refused_and_closed(self.line("n3"), "Login", self.operator_login("n2", line), "signature")

    def test_leaf_that_only_has_the_name_of_a_node(self):
        line, key = self.line(), ec.generate_private_key(ec.SECP256R1())
        login = self.operator_login("n2", line)
        real, now = x509.load_der_x509_certificate(login["leaf"]), datetime.datetime.now(datetime.timezone.utc)
        leaf = x509.CertificateBuilder(real.issuer, real.subject, key.public_key(), 1).not_valid_before(now - datetime.timedelta(1))
        leaf = leaf.not_valid_after(now + datetime.timedelta(1)).sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.DER)
        signature = key.sign(logins.login_text(self.w.domain, line.key_hash, login["expires_ms"]), ec.ECDSA(hashes.SHA256()))
        self.assert_refused_and_closed(line, "Login", login | {"leaf": leaf, "signature": signature}, "signature")

    def test_introduce_needs_the_hash_of_a_root(self):
        for root_hash in (bytes.fromhex(self.w.root_hash), hashlib.sha256(text_of(self.root).encode()).digest()):
            notes = self.line().get("Introduce", {"root_hash": root_hash}, "Documents")["notes"]
            self.assertEqual({one["text"].split(b"/")[0] for one in notes}, {b"enfilade: root", b"enfilade: roster"})
            self.assertIn(self.root.encode(), [one["text"] for one in notes])
        for wrong in (os.urandom(32), bytes.fromhex(self.w.root_hash)[:31], b""):
            self.assert_refused_and_closed(self.line(), "Introduce", {"root_hash": wrong}, "not-found")

    # ---- publishing

    def test_publish_reports_each_document(self):
        line, old, good = self.logged_in("owner-dba"), self.held("status"), self.next_status()
        unauthorised = self.signed(many_devices.next_version_text(good), "owner-dba")
        self.assertEqual(line.publish("no document\n", unauthorised, good, self.root), ["format", "threshold", "ok", "ok"])
        twin = self.signed(text_of(good) + "# another text\n", "status")
        first_root = (self.w.served / "root.note").read_text()
        self.assertEqual(line.publish(good, old, twin, first_root), ["ok", "stale", "equivocation", "ok"])
        self.assertEqual(line.versions()["status", ""], int(re.search(r"\nversion: (\d+)", good)[1]))
        self.publish_everywhere(good)

    def test_published_documents_survive_a_kill(self):
        w = self.w
        w.seal(id_=os.urandom(16).hex(), out=w.dir / "new.note")
        envelope, status = (w.dir / "new.note").read_text(), self.next_status()
        wants = [{"type": "envelope", "hash": hashlib.sha256(text_of(envelope).encode()).digest()}, {"type": "status"}]
        self.assertEqual(self.logged_in("status", "c1").publish(envelope, status), ["ok", "ok"])
        w.localnet("kill", "c1")
        w.localnet("start", "c1")
        notes = self.logged_in("status", "c1").get("GetDocuments", {"wants": wants}, "Documents")["notes"]
        self.assertEqual([one["text"].decode() for one in notes], [envelope, status])
        self.publish_everywhere(status)

    def test_publish_carries_parts(self):
        rows = "".join(f"{key} host-{key[:8]}\n" for key in sorted(os.urandom(32).hex() for _ in range(20)))
        part = f"enfilade: part/v1\ndevices: 0/1\n{rows}"
        index = f"enfilade: parts/v1\n{hashlib.sha256(part.encode()).hexdigest()}\n"
        text = many_devices.next_version_text(self.held("inventory")) + f"# more-in-parts: {hashlib.sha256(index.encode()).hexdigest()}\n"
        inventory, line = self.signed(text, "inventory"), self.logged_in("inventory")
        self.assertEqual(line.publish(inventory, index, part.replace("host-", "evil-"))[0], "documents")
        self.assertEqual(line.publish(part, inventory, index), ["ok"] * 3)
        self.assertEqual(self.held("inventory"), inventory)
        self.publish_everywhere(inventory, index, part)

    # ---- limits

    def test_guests_cannot_displace_a_login_and_logins_cannot_displace_workloads(self):
        signer = self.logged_in("status", "n3")
        for _ in range(3 * PLACES):
            with contextlib.suppress(wire.Closed):
                self.line("n3")
        for _ in range(140):
            self.introduced(node="n3")
        owners = [self.logged_in("owner-dba", "n3") for _ in range(40)]
        signer.get("ViewGet", {}, "View")
        self.assertEqual(self.w.run("open", "unlock", config="client").out, testnet.SECRET)
        for line in owners[:8]:  # one key has 32 places
            self.assertRaises(wire.Closed, line.ask, "ViewGet")
        for line in owners[8:]:
            line.get("ViewGet", {}, "View")

    def test_rate_is_limited_for_each_key(self):
        line, answers = self.logged_in("policy", "n2"), []
        while "Busy" not in answers and len(answers) < 20000:
            line.send_raw(wire.frame("GetDocuments", {}) * 10)
            answers += [line.receive()[0] for _ in range(10)]
        self.assertEqual(set(answers[:5900]), {"Documents"})
        self.assertIn("Busy", answers)
        other = self.logged_in("roster", "n2", source=line.raw.getsockname()[0])
        other.send_raw(wire.frame("GetDocuments", {}) * 500)
        self.assertEqual({other.receive()[0] for _ in range(500)}, {"Documents"})

    def test_connection_that_ignores_busy_is_closed(self):
        line, answers = self.introduced(node="n2"), []
        with self.assertRaises(wire.Closed):
            for _ in range(20):
                line.send_raw(wire.frame("ViewGet", {}) * 500)
                for _ in range(500):
                    answers.append(line.receive()[0])
        self.assertIn(answers.count("Busy"), range(1, 100))

    def test_node_stops_cleanly_while_requests_wait_and_connections_close(self):
        requests = [("Publish", {"notes": [{"text": self.root.encode()}] * 20}), ("StatusGet", {}), ("MarginsGet", {}),
                    ("ExposuresGet", {}), ("LogGet", {"count": 100}), ("HistoryGet", {}), ("ForksGet", {}), ("Collateral", {}),
                    ("ItemPut", {"item": {"topic": "request/stop", "body": b"x"}}), ("ItemsGet", {}),
                    ("PayloadPut", {"hash": bytes(32), "length": 100, "data": b"x"})]
        lines = [(self.logged_in("owner-dba", "n3"), wire.frame(*one) * 100) for one in requests * 2]
        for line, frames in lines:
            line.send_raw(frames)
        for line, _ in lines[:len(requests)]:
            line.receive()
            line.raw.close()
        self.w.localnet("stop", "n3")
        self.addCleanup(self.w.localnet, "start", "n3")
        self.assertNotRegex(self.w.log("n3"), "Sanitizer|runtime error|Assertion")

    def test_requests_of_one_key_wait_for_their_turn(self):
        lines = [self.logged_in("inventory", "n2") for _ in range(20)]
        for line in lines:
            line.send("Publish", {"notes": [{"text": self.root.encode()}] * 20})
        for line in lines[::2]:
            line.close()
        self.assertEqual({line.receive()[0] for line in lines[1::2]}, {"Published"})


class Defaults(unittest.TestCase):
    """The network of setup.md, which has no device CA."""

    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(founded.Administered("defaults", nodes=2, tpm=False))

    def ask_for_policy(self, certificate):
        with logins.Line(self.w, "n1", certificate=certificate) as line:
            return line.ask("GetDocuments", {"wants": [{"type": "policy", "name": founded.OWNER}]})[0]

    def test_only_an_enrolled_key_is_admitted(self):
        self.assertEqual(self.ask_for_policy(replicas.load_pair(self.w.etc("web-1") / "device.pem", self.w.etc("web-1") / "device.key")), "Documents")
        self.assertEqual(self.ask_for_policy(guest_visits.self_signed()), "tls")

    def test_the_status_key_alone_cannot_reset_the_clock(self):
        key = self.w.etc("c1") / "keys/status.pem"
        sign = testnet.signer(key, f"{self.w.domain}/c1")
        self.w.kill("c1", ["signer"])
        with logins.Line(self.w, "n1") as line:
            line.log_in(serialization.load_pem_private_key(key.read_bytes(), None))
            held = line.get("GetDocuments", {"wants": [{"type": "status"}]}, "Documents")["notes"][-1]["text"]
            text = many_devices.next_version_text(held.decode())
            self.assertEqual(line.publish(sign(text.replace("\ndocuments:", "\n# clock-resets: 1\ndocuments:"))), ["threshold"])
            self.assertEqual(line.publish(sign(text)), ["ok"])


class OtherNetworks(unittest.TestCase):
    def test_revocations_end_logins(self):
        approver = ed25519.Ed25519PrivateKey.generate()
        approvers = f'approvers:\n  - {{name: on-call, people: [{{key: "{logins.vkey(approver, "ann")}"}}]}}\n'
        with testnet.Network("revoked-access", 1, mirrors=False, sealed_to=(),
                             rules=approvers + testnet.stages(testnet.stage("gate"))) as w:
            w.localnet("start")
            person, operator = (self.enterContext(logins.Line(w, "c1")) for _ in range(2))
            person.log_in(approver)
            with wire.Control(w.state("n1") / "control") as control:
                operator.get("Login", control.ask("LoginGet", {"key_hash": operator.key_hash}, "Login"), "LoggedIn")
            w.new_status("--revoke-node", "n1", "--revoke-approver", "ann")
            until(lambda: [line.ask("ViewGet")[0] for line in (person, operator)] == ["refused"] * 2, 10, "both are refused")


if __name__ == "__main__":
    unittest.main(verbosity=2)
