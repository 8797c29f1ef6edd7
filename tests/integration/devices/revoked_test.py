#!/usr/bin/python3
# revoked_test: a revoked device gets nothing more from any node, but still learns that it is revoked.
import datetime
import json
import re
import shutil
import signal
import time
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.serialization import load_pem_private_key

import wording
from enfilade_ref import wire
from enfilade_ref.client import Denied
from testnet import NODES, Network
from world import until  # noqa: E402  (it sets the path of the others)


class Revoked(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        world = cls.world = Network("revoked", fake_clock=True)
        cls.addClassCleanup(world.close)
        world.enrol_another()
        world.localnet("start")
        cls.roster = {node["name"]: node for node in world.document("roster")["nodes"]}
        cls.envelope = {"type": "envelope", "name": re.search(r"envelope: ([0-9a-f]{32})", world.config().read_text())[1]}
        cls.image("kept")
        assert world.enfilade("open", "unlock", config="kept").out == "open sesame"
        cls.open_before = {node: cls.connect(node) for node in ("n3", "c1")}
        for connection in cls.open_before.values():
            assert cls.ask(connection, "GetDocuments", {"wants": [cls.envelope]}) == 1
        world.run("document", "status", "--network", world.net, "--revoke-device", "lost")
        wanted = int(re.search(rb"\nversion: (\d+)\n", (world.net / "config/status.note").read_bytes())[1])
        world.signal_all([world.pid(node) for node in (*NODES, "c1")], signal.SIGHUP)
        until(lambda: all(any(d["type"] == "status" and d["version"] == wanted for d in row["documents"]) for row in world.status().values()),
              5, "every node has the status")

    @classmethod
    def image(cls, name):
        """A configuration of the device `lost` with root and roster alone, and an empty state folder of its own."""
        folder = cls.world.net / "client" / f"{name}-documents"
        folder.mkdir()
        shutil.copy(cls.world.net / "config/roster.note", folder)
        text = re.sub(r"(?m)^(documents|state):.*\n", "", cls.world.config("lost").read_text())
        cls.world.config(name).write_text(text + f"documents: {folder}\nstate: {name}-state\n")

    @classmethod
    def connect(cls, node, device="lost", change=lambda certificate: certificate):
        folder, entry = cls.world.net / "devices" / device, cls.roster[node]
        certificate = change(x509.load_pem_x509_certificate((folder / "device.pem").read_bytes()))
        connection = wire.Connection(entry["addresses"][0], entry["identity"], certificate,
                                     load_pem_private_key((folder / "device.key").read_bytes(), None))
        cls.addClassCleanup(connection.close)
        return connection

    @staticmethod
    def ask(connection, name, fields):
        """-> the code of a Deny, or how many documents came"""
        connection.send(name, fields)
        name, answer = connection.receive()
        return Denied("", answer).code if name == "Deny" else len(answer["notes"])

    def is_told(self, config):
        done = self.world.enfilade("open", "unlock", "--json", config=config)
        self.assertEqual((done.code, done.out), (3, ""), done.err)
        self.assertEqual(json.loads(done.err.splitlines()[-1])["error"], "revoked")
        return done.err

    def test_connections_that_were_open(self):
        for node, connection in self.open_before.items():
            self.assertEqual(self.ask(connection, "GetDocuments", {"wants": [self.envelope]}), "revoked", node)

    def test_end_of_a_certificate_closes_its_connection(self):
        end_s = int(time.time()) + 8  # the first request must be answered before

        def shorten(old):
            new = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), old.serial_number, old.not_valid_before,
                                          datetime.datetime.fromtimestamp(end_s, datetime.timezone.utc).replace(tzinfo=None),
                                          list(old.extensions))
            return new.sign(load_pem_private_key((self.world.net / "ca/device-ca.key").read_bytes(), None), hashes.SHA256())
        connection = self.connect("c1", "web-1", shorten)
        self.assertEqual(self.ask(connection, "GetDocuments", {"wants": [self.envelope]}), 1)
        until(lambda: time.time() > end_s + 1, 5, "the certificate has expired")
        self.assertRaises(wire.Closed, self.ask, connection, "GetDocuments", {"wants": [self.envelope]})

    def test_every_request(self):
        policy = {"text": (self.world.net / "config/policy-plain.note").read_bytes()}
        wants = (self.envelope, {"type": "policy", "name": "plain"}, {"type": "chain", "name": "unlock"})
        requests = [*(("GetDocuments", {"wants": [want]}) for want in wants), ("Documents", {"notes": [policy]}),
                    ("Await", {"sid": bytes(32), "stage": 1}), ("Watch", {"key": bytes(32)})]
        for node in ("n3", "c1"):
            for name, fields in requests:
                self.assertEqual(self.ask(self.connect(node), name, fields), "revoked", f"{node}: {name}")
            self.assertEqual(self.ask(self.connect(node, "web-1"), "GetDocuments", {"wants": wants[:2]}), 2)
            self.assertIn("is refused: workload lost is revoked", self.world.log(node))

    def test_it_can_read_the_status_but_not_the_inventory(self):
        connection = self.connect("c1")
        for kind, count in (("root", 1), ("roster", 1), ("status", 1), ("inventory", 0)):
            self.assertEqual(self.ask(connection, "GetDocuments", {"wants": [{"type": kind}]}), count, kind)

    def test_list_says_so(self):
        done = self.world.enfilade("list", "unlock", config="kept")
        self.assertEqual((done.code, wording.WORKLOAD_REVOKED in done.out), (3, True), done.out)

    def test_open_with_state_fetches_no_new_envelope(self):
        def stored():
            return {path.read_bytes() for path in (self.world.net / "client/kept-state").rglob("*envelope*") if path.is_file()}
        before = stored()
        self.assertEqual(len(before), 1)
        self.world.seal(generation=2)
        self.world.signal_all([self.world.pid("c1")], signal.SIGHUP)
        honest = self.connect("c1", "web-1")

        def is_served():
            honest.send("GetDocuments", {"wants": [self.envelope]})
            return b"\ngeneration: 2\n" in honest.receive()[1]["notes"][0]["text"]
        until(is_served, 5, "the server has the new generation")
        self.is_told("kept")
        self.assertEqual(stored(), before)

    def test_open_without_state(self):
        self.image("fresh")
        self.assertIn(wording.WORKLOAD_REVOKED, self.is_told("fresh"))

    def test_open_with_the_root_alone(self):
        self.image("bare")
        (self.world.net / "client/bare-documents/roster.note").unlink()
        self.is_told("bare")

    def test_without_the_configuration_server(self):
        self.image("alone")
        self.world.localnet("stop", "c1")
        self.is_told("alone")


if __name__ == "__main__":
    unittest.main()
