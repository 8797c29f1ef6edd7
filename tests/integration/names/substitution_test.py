#!/usr/bin/python3
# substitution_test: a host, a server or a member tries to give a workload another secret or version than it asked for.
"""Each attack is tried twice: with the false documents in the workload's own directory, and from a mock configuration server that has a
node's identity."""
import contextlib
import os
import socketserver
import ssl
import threading
import unittest

import named_network
import testnet
import traitor
import world
from enfilade_ref import wire
from named_network import id_of, workload

MOCK_PORT = 7610


class Frames(wire.Stream):
    def __init__(self, line):
        super().__init__()
        self.line = line

    def send_raw(self, data):
        self.line.sendall(data)

    def receive_some(self, until):
        data = self.line.recv(65536)
        if not data:
            raise wire.Closed("end of file")
        return data


class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError, wire.Closed), self.server.tls.wrap_socket(self.request, server_side=True) as line:
            frames = Frames(line)
            while True:
                name, _ = frames.receive()
                self.server.received.append(name)
                frames.send(*self.server.answers[name])


class MockNode(socketserver.ThreadingTCPServer):
    """It has a certificate from the node's own token, and gives one fixed answer to each type of message."""
    daemon_threads = allow_reuse_address = True

    def __init__(self, w, node, port, answers):
        super().__init__((w.address(node), port), Handler)
        self.answers, self.received = answers, []
        traitor.Traitor(w, node).context()  # writes the certificate and its key
        files = w.tmp / f"traitor-{os.getpid()}"
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(files / "leaf.pem", files / "leaf.key")
        self.tls.set_alpn_protocols([world.ALPN])
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *error):
        self.shutdown()
        self.server_close()


def documents_answer(texts):
    return "Documents", {"notes": [{"text": text.encode()} for text in texts]}


class Substitution(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = named_network.network("substitution")
        cls.addClassCleanup(w.close)
        w.localnet("start")
        cls.common = [(w.served / f"{name}.note").read_text() for name in ("root", "roster", "inventory", "policy-plain")]
        cls.mock_servers = [{"node": "mock", "address": f"{w.address('n3')}:{MOCK_PORT}"}]  # any node of the roster may answer there
        cls.status = (w.served / "status.note").read_text()

    def outcomes(self, envelopes, *words, status=None):
        """Returns the exit code and output, which must be the same for the host's attack and for the server's."""
        w, files = self.w, [*self.common, status or self.status, *envelopes]
        host = w.run("open", *words, "--config", workload(w, "host", files, config_servers=[]), code=None)
        with MockNode(w, "n3", MOCK_PORT, {"GetDocuments": documents_answer(files)}) as server:
            config = workload(w, "server", config_servers=self.mock_servers)
            served = w.run("open", *words, "--config", config, code=None)
        self.assertGreater(server.received.count("GetDocuments"), 1, "the workload has accepted the mock's certificate")
        self.assertEqual((host.code, host.out), (served.code, served.out), host.err + served.err)
        return host.code, host.out

    def test_another_secret(self):
        api = self.w.envelopes["shop/api", 1]
        self.assertEqual(self.outcomes([api], "shop/db"), (0, "shop/db 3"))
        self.assertEqual(self.outcomes([api], "shop/nothing"), (2, ""))

    def test_the_same_id_from_another_owner_of_the_policy(self):
        for name, outcome in (("shop/db", (0, "shop/db 3")), ("shop/nothing", (2, ""))):
            self.assertEqual(self.outcomes([named_network.sealed(self.w, name, 9, "planted", role="owner-other")], name), outcome)

    def test_an_older_version_is_replaced_by_the_one_that_the_members_name(self):
        self.assertEqual(self.outcomes([self.w.envelopes["shop/db", 1]], "shop/db"), (0, "shop/db 3"))

    def test_another_version_than_the_one_that_was_asked_for(self):
        others = [self.w.envelopes["shop/db", version] for version in (1, 3)]
        self.assertEqual(self.outcomes(others, "shop/db", "--version", "2"), (0, "shop/db 2"))
        self.assertEqual(self.outcomes(others, "shop/db", "--version", "4"), (2, ""))

    def test_a_withdrawn_version(self):
        rotated, gone = self.w.envelopes["shop/rotated", 1], self.w.envelopes["shop/gone", 1]
        for label, status in (("the current status", self.status), ("a status from before the withdrawal", self.w.old_status)):
            with self.subTest(label):
                self.assertEqual(self.outcomes([rotated], "shop/rotated", status=status), (0, "shop/rotated 2"))
                self.assertEqual(self.outcomes([rotated], "shop/rotated", "--version", "1", status=status), (3, ""))
                self.assertEqual(self.outcomes([gone], "shop/gone", status=status), (2, ""))

    def test_a_newer_version_that_cannot_be_used_is_not_replaced_by_an_older_one(self):
        w = self.w
        text = named_network.sealed(w, "shop/api", 2, "new").split("\n\n")[0].replace("policy: plain", "policy: unknown") + "\n"
        newer = testnet.signer(w.owner_key, f"{w.domain}/owner/dba")(text)
        with MockNode(w, "n3", MOCK_PORT, {"GetDocuments": documents_answer([*self.common, self.status, newer])}):
            config = workload(w, "newer", config_servers=self.mock_servers)
            done = w.run("open", "shop/api", "--config", config, code=3)
        self.assertEqual(done.out, "")
        self.assertIn("version 2 of the secret 'shop/api'", done.err)

    def test_a_member_that_invents_a_newer_version_does_not_block_the_walk(self):
        w = self.w
        invented = {"type": "envelope", "name": id_of(w, "shop/db"), "version": 99, "hash": bytes(32)}
        challenge = {"nonce": os.urandom(32), "ttl_ms": 5000, "factors": [{"name": "device"}], "versions": [invented]}
        answers = {"Begin": ("Challenge", challenge), "GetDocuments": documents_answer([]), "Attest": ("Deny", {"code": 42})}
        config = workload(w, "lied-to", spread="no", hedge_ms=10000)
        w.localnet("stop", "n1")
        self.addCleanup(w.localnet, "start", "n1")
        w.localnet("token-start", "n1")
        with MockNode(w, "n1", world.PORT, answers) as liar:
            self.assertEqual(w.run("open", "shop/db", "--config", config).out, "shop/db 3")
        self.assertEqual([name for name in liar.received if name in answers][-4:], ["Begin", "GetDocuments", "Begin", "Attest"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
