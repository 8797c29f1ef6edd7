#!/usr/bin/python3
# attack_older: a workload, a command or a node negotiates the level of a release that is too old.
import contextlib
import socket
import socketserver
import ssl
import threading
import unittest
from unittest import mock

from cryptography.hazmat.primitives import serialization

import founded
import guest_visits
import logins
import replicas
import signed_directly
import traitor
import world
from attack_sync import leaf_of
from crowd import GOSSIP_PORT
from enfilade_ref import wire

PEER, WORKLOAD = 11, 9  # the oldest levels that a node accepts
WANTS = {"wants": [{"type": "root"}]}
REQUESTS = {"GetDocuments": WANTS, "PayloadGet": {}, "Begin": {"stage": 1}}


def offer(level):
    """Release 0.1 negotiates nothing."""
    return [f"enfilade/{each}" for each in range(level, 0, -1)] if level > 1 else []


class Line(logins.Line):
    def __init__(self, w, node, certificate, level):
        self.w = w
        with mock.patch.object(wire, "ALPN", offer(level)[0].encode() if level > 1 else None):
            wire.Connection.__init__(self, f"{w.address(node)}:{world.PORT}", None, *certificate)
        self.key_hash = wire.spki_hash(self.certificate)


class Older(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = cls.enterClassContext(founded.Administered("attack-older", tpm=False))
        cls.device = replicas.load_pair(w.etc("web-1") / "device.pem", w.etc("web-1") / "device.key")
        cls.member = leaf_of(*replicas.load_pair(w.etc("c1") / "identity.pem", w.etc("c1") / "identity.key"))
        cls.alice = signed_directly.key_of(w, "alice")

    def ask(self, certificate, level, name, values, node="n1"):
        with Line(self.w, node, certificate, level) as line:
            return line.ask(name, values)[0]

    def answers(self, level, node="n1"):
        return {name: self.ask(self.device, level, name, values, node) for name, values in REQUESTS.items()}

    def fetch(self, level):
        return self.ask(self.member, level, "GetDocuments", WANTS)

    def log_in(self, level):
        with Line(self.w, "n1", guest_visits.self_signed(), level) as line:
            return line.ask("Login", line.signed_login(self.alice))[0]

    def refusals(self, node):
        with Line(self.w, node, guest_visits.self_signed(), PEER) as line:
            line.log_in(self.alice)
            return [(one["workload"], one["cause"].partition(",")[0]) for one in line.get("HealthGet", {}, "Health")["refusals"]]

    def context_of_member(self, side, level):
        certificate, key = self.member
        pem, pair = serialization.Encoding.PEM, self.w.home("c1") / "member.pem"
        pair.write_bytes(certificate.public_bytes(pem) + key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))

        context = ssl.SSLContext(side)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(pair)
        context.set_alpn_protocols(offer(level))
        return context

    def is_greeted(self, level):
        """Does the replication port answer a hello?"""
        hello = traitor.pack("GossipHello", {"network": self.w.domain, "node": "n2", "to": "n1"})
        plain = socket.create_connection((self.w.address("n1"), GOSSIP_PORT), world.LONG_S)
        with self.context_of_member(ssl.PROTOCOL_TLS_CLIENT, level).wrap_socket(plain) as line:
            line.sendall(traitor.PREFACE + len(hello).to_bytes(4, "big") + (1).to_bytes(8, "big") + hello)
            with contextlib.suppress(ssl.SSLError, ConnectionError), line.makefile("rb") as stream:
                return len(stream.read(len(traitor.PREFACE) + 1)) > len(traitor.PREFACE)
        return False

    def test_a_workload_that_is_too_old_gets_nothing(self):
        for level in (1, WORKLOAD - 1):
            for node in ("n1", "c1"):
                self.assertEqual(self.answers(level, node), dict.fromkeys(REQUESTS, "version"))

    def test_a_workload_of_the_oldest_level_is_served(self):
        self.assertEqual(self.answers(WORKLOAD), self.answers(PEER))
        self.assertEqual(self.answers(WORKLOAD)["GetDocuments"], "Documents")

    def test_the_report_outlasts_a_grant_to_the_same_key(self):
        """An initramfs is refused, and the system that it boots has a newer client."""
        nodes = ("c1", "n1", "n2", "n3", "n4")
        for node in nodes:
            self.answers(WORKLOAD - 1, node)

        self.w.on("frank", "secret", "put", "shop/db", stdin=b"value")
        self.assertEqual(self.w.on("web-1", "secret", "get", "shop/db").out, "value")
        for node in nodes:
            self.assertEqual(self.refusals(node), [("web-1", "the workload runs release 0.8")])

    def test_a_command_cannot_log_in(self):
        self.assertEqual(self.log_in(PEER - 1), "version")
        self.assertEqual(self.log_in(PEER), "LoggedIn")

    def test_a_node_gets_no_documents(self):
        self.assertEqual(self.fetch(PEER - 1), "version")
        self.assertEqual(self.fetch(PEER), "Documents")

    def test_a_node_gets_no_gossip(self):
        self.assertFalse(self.is_greeted(PEER - 1))
        self.assertTrue(self.is_greeted(PEER))

    def test_with_an_old_node_its_release_is_named(self):
        context = self.context_of_member(ssl.PROTOCOL_TLS_SERVER, PEER - 1)

        class OldNode(socketserver.BaseRequestHandler):
            def handle(self):
                with contextlib.suppress(OSError), context.wrap_socket(self.request, server_side=True) as line:
                    line.recv(1)

        class Server(socketserver.ThreadingTCPServer):
            daemon_threads = allow_reuse_address = True

        self.w.kill("c1")
        server = self.enterContext(Server((self.w.address("c1"), world.PORT), OldNode))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)

        def is_named():
            return any(f"the node runs release 0.{PEER - 1}, which is too old" in self.w.log(f"n{i}") for i in range(1, 5))
        world.until(is_named, 40, "a node names the release of c1")


if __name__ == "__main__":
    unittest.main()
