#!/usr/bin/python3
# attack_sync: FeedGet, Feed and SecretsGet, from callers without the right and from a node of the roster that lies.
import contextlib
import datetime
import os
import socket
import socketserver
import ssl
import threading
import time
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

import logins
import many_envelopes
import replicas
import testnet
import world
from enfilade_ref import wire
from replicas import text_hash
from world import until

PEM = serialization.Encoding.PEM


def leaf_of_c1(w):
    """A TLS certificate and key, as whoever has taken over the configuration server can make them."""
    return leaf_of(*replicas.load_pair(w.net / "nodes/c1/identity.pem", w.net / "nodes/c1/identity.key"))


def leaf_of(identity, identity_key):
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.datetime.now(datetime.timezone.utc)
    usages = x509.ExtendedKeyUsage([x509.ExtendedKeyUsageOID.SERVER_AUTH, x509.ExtendedKeyUsageOID.CLIENT_AUTH])
    leaf = (x509.CertificateBuilder(identity.subject, x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "c1 leaf")]),
                                    key.public_key(), x509.random_serial_number())
            .not_valid_before(now - datetime.timedelta(minutes=5)).not_valid_after(now + datetime.timedelta(hours=1))
            .add_extension(x509.BasicConstraints(False, None), True).add_extension(usages, False).sign(identity_key, hashes.SHA256()))
    return leaf, key


class Follower(wire.Stream, socketserver.BaseRequestHandler):
    """A node's connection to the liar."""

    def __init__(self, *arguments):
        wire.Stream.__init__(self)
        socketserver.BaseRequestHandler.__init__(self, *arguments)

    def send_raw(self, data):
        self.request.sendall(data)

    def receive_some(self, _until):
        data = self.request.recv(65536)
        if not data:
            raise wire.Closed("end of file")
        return data

    def handle(self):
        with contextlib.suppress(OSError, wire.Closed), self.server.tls.wrap_socket(self.request, server_side=True) as self.request:
            while True:
                self.send(*self.server.answer(*self.receive()))


class Liar(socketserver.ThreadingTCPServer):
    """Takes c1's place. It answers every FeedGet with feed(request), and every GetDocuments with those of `notes` that are asked for."""
    daemon_threads = allow_reuse_address = True

    def __init__(self, w, certificate, key):
        pair = w.dir / "liar.pem"
        pair.write_bytes(certificate.public_bytes(PEM) +
                         key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(pair)
        self.tls.set_alpn_protocols([world.ALPN])
        self.reset()
        super().__init__((w.address("c1"), world.PORT), Follower)
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def reset(self):
        self.feed, self.notes, self.extra, self.cursors, self.asked = lambda _: {"cursor": b"start"}, [], [], [], []

    def answer(self, name, fields):
        if name == "FeedGet":
            self.cursors.append(fields["cursor"])
            return "Feed", self.feed(fields)
        wanted = [one["hash"] for one in fields["wants"]]
        self.asked += filter(None, wanted)  # a node's routine poll of its configuration server names no hash
        return "Documents", {"notes": [{"text": one.encode()} for one in [n for n in self.notes if text_hash(n) in wanted] + self.extra]}

    def get_request(self):
        connection, address = super().get_request()
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connection, address

    def offer(self, page, cursor):
        """Behaves like a real feed with one page."""
        self.feed = lambda request: {"cursor": cursor} | ({} if request["cursor"] == cursor else page)


def row(hash_):
    return {"owner": bytes(32), "id": bytes(16), "generation": 1, "hash": hash_}


def entry(note, name=""):
    return {"type": note.split("/")[0].split()[1], "name": name, "version": int(many_envelopes.field(note, "version")), "hash": text_hash(note)}


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("lying", nodes=2, mirrors=False, sealed_to=("gate:1:n1", "final:1:n2"))
        cls.addClassCleanup(w.close)
        cls.r, cls.member = replicas.Replicas(w), leaf_of_c1(w)
        cls.liar = Liar(w, *cls.member)
        cls.addClassCleanup(cls.liar.server_close)
        cls.addClassCleanup(cls.liar.shutdown)
        w.localnet("start", "n1", "n2")
        cls.r.await_caught_up("n1", "n2")

    def tearDown(self):
        self.liar.reset()
        note = self.r.envelope(int.from_bytes(os.urandom(4), "big"))
        self.r.publish("n2", note)
        self.r.await_everywhere(note, nodes=["n1"])

    def await_requests(self, count):
        """Nodes ask for the next page only when they have finished the last one."""
        seen = len(self.liar.cursors)
        until(lambda: len(self.liar.cursors) >= seen + count, 30, "the nodes go on asking")

    def outcome(self, line, name, values):
        with line:
            try:
                return line.ask(name, values)[0]
            except wire.Closed:
                return "closed"

    # ---- callers


class Sync(Case):
    def test_only_members_read_the_feed_and_only_readers_list_secrets(self):
        device = replicas.load_pair(self.w.net / "devices/web-1/device.pem", self.w.net / "devices/web-1/device.key")
        for name in ("FeedGet", "SecretsGet"):
            for certificate in (None, device):
                self.assertIn(self.outcome(logins.Line(self.w, "n1", certificate=certificate), name, {}), ("closed", "refused"), name)
        self.assertIn(self.outcome(self.r.line("n1"), "FeedGet", {}), ("closed", "refused"))
        self.assertEqual(self.outcome(logins.Line(self.w, "n1", certificate=self.member), "FeedGet", {}), "Feed")

    def test_malformed_requests_for_secrets(self):
        for values in ({"owner": b"x"}, {"owner": bytes(33)}, {"id": bytes(16)}, {"owner": bytes(32), "id": b"x"}, {"after": b"x"},
                       {"after": bytes(256)}):
            self.assertEqual(self.outcome(self.r.line("n1"), "SecretsGet", values), "format", values)
        self.r.publish("n1", self.r.envelope(1))
        self.assertEqual(self.r.secrets("n1", owner=bytes(32)), [])
        with self.r.line("n1") as line:
            self.assertEqual(line.get("SecretsGet", {"after": b"\xff" * 64}, "Secrets")["versions"], [])

    def test_a_made_up_cursor_skips_nothing(self):
        self.r.publish("n1", self.r.envelope(2))
        with logins.Line(self.w, "n1", certificate=self.member) as line:
            whole = line.get("FeedGet", {}, "Feed")
            self.assertIn(text_hash(self.r.envelope(2)), [one["hash"] for one in whole["envelopes"]])
            real = whole["cursor"]
            self.assertEqual(line.get("FeedGet", {"cursor": real}, "Feed")["envelopes"], [])
            for cursor in (b"x", b"\xff" * len(real), real[:8] + bytes(64), real + b"x", real[:7] + b"\x01" + real[8:]):
                self.assertEqual(line.get("FeedGet", {"cursor": cursor, "wait_ms": 2 ** 64 - 1}, "Feed")["envelopes"], whole["envelopes"])

    # ---- a lying node

    def test_forged_documents_are_not_stored(self):
        past = self.r.fetch("n1", "roster")[0]
        self.r.publish("n1", self.r.signed(self.r.next_text("n1", "roster"), "roster"))
        policy = self.r.fetch("n1", "policy", name="plain")[0].partition("\n\n")[0] + "\n"
        forged = [self.r.signed(self.r.next_text("n1", kind), "policy") for kind in ("root", "roster", "inventory", "status")]
        stored = [self.r.signed(past.partition("\n\n")[0] + "\n# forged\n", "status"), self.r.signed(policy + "# forged\n", "status")]
        envelope = self.r.signed(self.r.envelope(3).partition("\n\n")[0] + "\n", "status")
        self.liar.notes = [*forged, *stored, envelope]
        self.liar.offer({"current": [*map(entry, forged), *(entry(one, "stored") for one in stored)],
                         "envelopes": [row(text_hash(envelope))]}, b"forged")
        until(lambda: self.liar.cursors.count(b"forged") > 4, 30, "the nodes have finished the page")
        self.assertLessEqual(set(map(text_hash, self.liar.notes)), set(self.liar.asked))
        self.assertEqual([note for note in self.liar.notes if self.r.has("n1", note)], [])
        self.assertIn("cannot accept a document from c1", self.w.log("n1"))

    def test_documents_that_were_not_requested_are_dropped(self):
        self.liar.extra = [self.r.envelope(4), "junk"]
        self.liar.offer({"envelopes": [row(b"u" * 32)]}, b"unrequested")
        until(lambda: self.liar.cursors.count(b"unrequested") > 4, 30, "the nodes have finished the page")
        self.assertIn(b"u" * 32, self.liar.asked)
        self.assertFalse(self.r.has("n1", self.r.envelope(4)))

    def test_a_withheld_envelope_blocks_no_other_and_is_requested_again(self):
        withheld, given = self.r.envelope(5), self.r.envelope(6)
        self.liar.notes = [given]
        self.liar.offer({"envelopes": [row(text_hash(withheld)), row(text_hash(given))]}, b"withheld")
        self.r.await_everywhere(given, nodes=["n1"])
        until(lambda: self.liar.cursors.count(b"withheld") > 4, 30, "the nodes have finished the page")
        self.liar.notes = [withheld]
        until(lambda: self.r.has("n1", withheld), 30, "n1 has asked again")

    def test_an_envelope_that_comes_before_its_policy(self):
        policy = many_envelopes.with_fields(self.r.next_text("n1", "policy", "plain"), name="later")
        envelope = self.r.envelope(7, policy="later")
        self.liar.notes = [envelope]
        self.liar.offer({"envelopes": [row(text_hash(envelope))]}, b"early")
        until(lambda: self.liar.cursors.count(b"early") > 4, 30, "the nodes have finished the page")
        self.assertFalse(self.r.has("n1", envelope))
        self.r.publish("n2", self.r.signed(policy, "policy"))
        until(lambda: self.r.has("n1", envelope), 30, "n1 has the envelope")

    def test_a_malformed_feed_ends_the_connection_and_is_tried_less_often(self):
        for page in ({"cursor": b""}, {"cursor": b"bad", "envelopes": [row(b"short")]},
                     {"cursor": b"bad", "current": [{"type": "status", "version": 99, "hash": b"short"}]}):
            self.liar.feed = lambda _, page=page: page
            self.await_requests(2)
        self.assertNotIn(b"bad", self.liar.cursors)
        self.assertEqual(self.liar.asked, [])
        self.liar.reset()
        until(lambda: self.liar.cursors.count(b"start") > 10, 30, "the nodes follow it again")

    def test_an_endless_feed_neither_stops_a_start_nor_is_read_at_full_speed(self):
        self.liar.feed = lambda _: {"cursor": os.urandom(8), "has_more": 1}
        self.w.localnet("stop", "n1")
        self.w.localnet("start", "n1")
        self.r.await_caught_up("n1")
        began, seen = time.monotonic(), len(self.liar.cursors)
        self.await_requests(100)
        self.assertLess((len(self.liar.cursors) - seen) / (time.monotonic() - began), 2 * 60, "pages a second, for two nodes")

    def test_the_cursor_survives_a_restart(self):
        self.w.localnet("stop", "n2")
        self.w.localnet("stop", "n1")
        self.liar.offer({}, b"kept")
        self.w.localnet("start", "n1")
        until(lambda: b"kept" in self.liar.cursors, 30, "n1 has finished the page")
        self.w.localnet("stop", "n1")
        self.liar.cursors.clear()
        self.w.localnet("start", "n1")
        until(lambda: self.liar.cursors, 30, "n1 asks")
        self.assertEqual(self.liar.cursors[0], b"kept")
        self.w.localnet("start", "n2")


class Revoked(Case):
    """It has a network of its own, in which the liar stays revoked."""

    def test_a_revoked_node_is_neither_followed_nor_answered(self):
        text = replicas.revoking(self.r.next_text("n1", "status"), "c1").replace("kind: device", "kind: node")
        self.r.publish("n1", self.r.signed(text, "status"))
        self.r.await_everywhere(self.r.signed(text, "status"), nodes=["n2"])
        self.assertIn(self.outcome(logins.Line(self.w, "n1", certificate=self.member), "FeedGet", {}), ("closed", "refused"))

        def is_quiet():
            seen = len(self.liar.cursors)
            time.sleep(1)  # ten ticks, in each of which a follower would ask
            return len(self.liar.cursors) == seen
        until(is_quiet, 2, "the nodes stop asking")


if __name__ == "__main__":
    unittest.main()
