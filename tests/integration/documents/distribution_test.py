#!/usr/bin/python3
# distribution_test: a document that is published at the configuration server reaches every node, and expiries are announced.
import datetime
import json
import re
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key

import testnet
import wording
import world
from attacker import People, edited, versioned
from enfilade_ref import note
from story import story

ALL = ["c1", *testnet.NODES]
TURN_S = 80  # by then every node has asked again


@story
class SupplyTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = testnet.Network("supply", fake_clock=True)
        cls.addClassCleanup(cls.w.close)
        cls.people, cls.config = People(cls.w), cls.w.net / "config"
        cls.people.network = "year.example"
        cls.text = note.parse((cls.config / "status.note").read_bytes())[0]
        cls.version = int(re.search(rb"\nversion: (\d+)\n", cls.text)[1])
        for node in testnet.NODES:
            for file in (cls.w.net / f"nodes/{node}/documents").iterdir():
                if file.name not in ("root.note", "roster.note"):
                    file.unlink()
        cls.w.localnet("start")

    # ---- documents

    @classmethod
    def next_status(cls, *changes):
        cls.version += 1
        cls.text = versioned(edited(cls.text, *changes), cls.version)
        return cls.people.sign(cls.text, "status")

    @classmethod
    def publish(cls, *changes):
        """The next status, into the configuration server's folder alone."""
        (cls.config / "status.draft").write_bytes(cls.next_status(*changes))
        (cls.config / "status.draft").rename(cls.config / "status.note")

    def has(self, node, kind="status"):
        return {d["type"]: d["version"] for d in self.w.status()[node]["documents"]}.get(kind)

    def arrives(self, *nodes):
        for node in nodes:
            world.until(lambda: self.has(node) == self.version, 20, f"{node} has version {self.version} of the status")

    def expires_in(self, seconds):
        """The change of a status that lives so long from now on, as its nodes see the time. -> (old, new)"""
        at = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=self.w.ahead_s + seconds)
        return re.search(rb"\nexpires: \S+\n", self.text)[0], at.strftime("\nexpires: %Y-%m-%dT%H:%M:%SZ\n")

    def open(self):
        done = self.w.enfilade("open", "unlock")
        return done.code, done.out, done.err

    # ---- tests

    def step_1_a_node_that_has_only_root_and_roster_gets_the_rest(self):
        self.arrives(*ALL)
        self.assertEqual([self.has(node, "inventory") for node in testnet.NODES], [1, 1, 1])
        self.assertEqual(self.open()[:2], (0, "open sesame"))

    def step_2_a_status_that_only_the_configuration_server_was_given(self):
        self.publish()
        self.arrives("c1")
        self.w.jump(TURN_S)
        self.arrives(*ALL)

    def step_3_a_dead_configuration_server_is_said_once(self):
        words = "cannot fetch newer documents from c1: "
        self.w.localnet("stop", "c1")
        for _ in range(3):
            self.w.jump(TURN_S)
            world.until(lambda: words in self.w.log("n1"), 20, "n1 says it")
        reasons = re.findall(f"{words}(.*)", self.w.log("n1"))  # A poll that the stop has interrupted has a reason of its own.
        self.assertEqual(len(reasons), len(set(reasons)), reasons)
        self.w.localnet("start", "c1")
        self.publish()
        self.arrives("c1")
        self.w.jump(TURN_S)
        self.arrives(*ALL)

    def step_4_a_wrong_file_is_said_once_and_stops_nothing(self):
        """The node's own folder counts too, without a signal."""
        folder = self.w.net / "nodes/n1/documents"
        whole = (self.config / "status.note").read_bytes()
        (folder / "half.note").write_bytes(whole[:len(whole) // 2])
        world.until(lambda: "half.note: " in self.w.log("n1"), 10, "n1 names the file")
        (folder / "status.note").write_bytes(self.next_status())
        self.arrives("n1")
        self.w.jump(TURN_S)  # it is read again now and then
        (folder / "half.note").unlink()
        (folder / "status.note").write_bytes(self.next_status())
        self.arrives("n1")
        self.assertEqual(self.w.log("n1").count("half.note: "), 1)

    def ending_device(self):
        """The device's certificate, of the same key, ends in two days."""
        ca, path = self.w.net / "ca", self.w.net / "devices/web-1/device.pem"
        old = x509.load_pem_x509_certificate(path.read_bytes())
        now = datetime.datetime.now(datetime.timezone.utc)
        new = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), old.serial_number + 1, now - datetime.timedelta(300),
                                      now + datetime.timedelta(2), list(old.extensions))
        key = load_pem_private_key((ca / "device-ca.key").read_bytes(), None)
        path.write_bytes(new.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM))

    def step_5_what_ends_is_said(self):
        self.assertEqual([row["endings"] for row in self.w.status().values()], [[]] * 4)
        soon = self.expires_in(3600)
        self.publish(soon)
        self.arrives("c1")
        self.w.jump(TURN_S)
        self.arrives(*ALL)
        self.w.jump(3000)
        self.ending_device()
        self.assertEqual(self.open()[:2], (0, "open sesame"))
        words = (f"the status document, version {self.version}, expires at {soon[1].split()[1]}: {wording.RENEW_WITH} `enfilade document status`",
                 f"{wording.WORKLOAD_CERTIFICATE} web-1 expires at ")
        world.until(lambda: all(one in self.w.log("n3") for one in words), 10, "n3 says both")
        told = self.w.enfilade("network", "status")
        self.assertEqual((told.code, told.out.count(words[0])), (0, 4), told.out)
        self.assertIn(words[1], told.out)
        row = self.w.status()["n3"]
        self.assertEqual([(e["type"], e["name"], e["renew"]) for e in row["endings"]],
                         [("status", "", "enfilade document status"), ("device", "web-1", "enfilade device renew")], json.dumps(row))


if __name__ == "__main__":
    unittest.main(verbosity=2)
