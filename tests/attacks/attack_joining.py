#!/usr/bin/python3
# attack_joining: forged requests, answers and certificates from somebody who has only an invitation.
import base64
import concurrent.futures
import datetime
import hashlib
import json
import os
import re
import time
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

import logins
import wording
from founded import DOMAIN, Founded
from world import until


def fingerprint(body):
    return hashlib.sha256(body).hexdigest()[:32]


def spki_of(body):
    return base64.b64decode(re.search(rb"spki: (\S+)", body)[1])


def der_of(key):
    return key.public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)


def with_new_key(body):
    spki = der_of(ec.generate_private_key(ec.SECP256R1()).public_key())
    return re.sub(rb"spki: \S+", b"spki: " + base64.b64encode(spki), body)


def device_topic(body, part):
    return f"request/{fingerprint(spki_of(body))}/{part}"


class Joining(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Founded("joining")
        cls.addClassCleanup(cls.w.close)

    def line(self, node):
        line = logins.Line(self.w, node)
        line.get("Introduce", {"root_hash": bytes.fromhex(self.w.invitation[-64:])}, "Documents")
        return line

    def put(self, topic, body):
        for node in ("c1", "n1", "n2", "n3", "n4"):
            with self.line(node) as line:
                item = {"topic": topic, "body": body, "expires_ms": int(time.time() + 600) * 1000}
                self.assertEqual(line.get("ItemPut", {"item": item}, "Posted")["code"], 0)

    def bodies(self, topic):
        with self.line("c1") as line:
            return [item["body"] for item in line.get("ItemsGet", {"prefix": topic, "with_bodies": 1}, "Items")["items"] if item["topic"] == topic]

    def enroll(self, name, **how):
        """Returns the body of the request."""
        topic = f"request/{self.w.enroll(name, **how)['fingerprint']}"
        return until(lambda: self.bodies(topic), 5, "c1 has the request")[0]

    def refusal(self, section, name, listed):
        self.w.describe(section, name, fingerprint=listed)
        try:
            return self.w.plan("dave", "--dry-run", code=2).err
        finally:
            self.w.describe(section, name)

    def test_only_the_body_with_the_fingerprint_counts(self):
        genuine = self.enroll("web-2", tpm=False)
        unposted = with_new_key(genuine)
        self.put(f"request/{fingerprint(unposted)}", genuine)
        self.assertIn(f"{wording.NO_SUCH_REQUEST} workload web-2", self.refusal("workloads", "web-2", fingerprint(unposted)))
        self.w.interrupt("web-2")

    def test_malformed_requests_are_refused(self):
        genuine = self.enroll("web-3")
        self.w.interrupt("web-3")
        self.w.describe("workloads", "web-3")
        twice = base64.b64encode((b"\x04" + bytes(32)) * 2)
        for body, message in [(genuine.replace(DOMAIN.encode(), b"other.net"), f"{wording.OTHER_NETWORK} other.net"),
                              (re.sub(rb"ek: .*\n", b"", genuine), "needs all of"),
                              (re.sub(rb"pcrs: .*", b"pcrs: " + twice, genuine), "not a sorted list"),
                              (genuine.replace(b"web-3", b"web-3\x1b[2J"), "not a valid request"), (os.urandom(500), "not a valid request")]:
            with self.subTest(message):
                self.put(f"request/{fingerprint(body)}", body)
                refusal = self.refusal("workloads", "web-3", fingerprint(body))
                self.assertIn(message, refusal)
                self.assertNotIn("\\u001b", json.dumps(json.loads(refusal)))
        self.assertIn("not a valid request of a node", self.refusal("nodes", "web-3", fingerprint(genuine)))

    def test_forged_keys_challenges_and_certificates_do_not_disturb_an_enrolment(self):
        w = self.w
        genuine = self.enroll("web-4")
        name, now = x509.Name.from_rfc4514_string("CN=web-4"), datetime.datetime.now(datetime.timezone.utc)
        issuer = x509.load_pem_x509_certificate((w.etc("web-1") / "device.pem").read_bytes()).issuer
        forged = x509.CertificateBuilder(issuer, name, serialization.load_der_public_key(spki_of(genuine)), 1, now - datetime.timedelta(1),
                                         now + datetime.timedelta(1)).sign(ec.generate_private_key(ec.SECP256R1()), hashes.SHA256())
        other = x509.load_pem_x509_certificate((w.etc("web-1") / "device.pem").read_bytes())
        for certificate in (forged, other):
            self.put(device_topic(genuine, "certificate"), certificate.public_bytes(serialization.Encoding.DER))
        for _ in range(4):
            self.put(device_topic(genuine, "keys"), with_new_key(genuine))
        for length in (1, 140, 30000):
            self.put(device_topic(genuine, "challenge"), os.urandom(length))
        w.interrupt("web-4")
        done = w.on("web-4", "enroll", w.invitation, "--name", "web-4", "--tcti", w.tcti("web-4"), "--dir", w.etc("web-4"), "--wait", "1s", code=4)
        self.assertEqual(done.err.count("a challenge was not answered"), 3)
        self.assertFalse((w.etc("web-4") / "device.pem").exists())
        w.enroll("web-4")
        w.change("erin", planner="dave")
        certificate = x509.load_pem_x509_certificate((w.etc("web-4") / "device.pem").read_bytes())
        self.assertEqual(certificate.public_key().public_numbers(), forged.public_key().public_numbers())
        self.assertNotEqual(certificate, forged)

    def test_a_challenge_that_is_passed_on_to_the_real_tpm_proves_nothing(self):
        w = self.w
        genuine = self.enroll("web-5")
        w.describe("workloads", "web-5")
        stolen = with_new_key(genuine).replace(b"web-5", b"web-6")
        self.put(f"request/{fingerprint(stolen)}", stolen)
        self.put(device_topic(stolen, "keys"), stolen)
        w.describe("workloads", "web-6", fingerprint=fingerprint(stolen))
        w.plan("dave")
        w.describe("workloads", "web-6")
        self.addCleanup(w.on, "dave", "change", "cancel", w.planned, code=None)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            signing = pool.submit(w.on, "erin", "change", "sign", w.planned, code=None)
            self.put(device_topic(genuine, "challenge"), until(lambda: self.bodies(device_topic(stolen, "challenge")), 10, "a challenge")[0])
            self.put(device_topic(stolen, "answer"), until(lambda: self.bodies(device_topic(genuine, "answer")), 10, "an answer")[0])
            self.assertIn("gave no correct answer", signing.result().err)
        self.assertEqual((signing.result().code, self.bodies(device_topic(stolen, "certificate"))), (4, []))

    def test_a_tpm_that_no_trusted_vendor_certifies_is_refused(self):
        w = self.w
        genuine = self.enroll("web-7")
        w.plan("dave")
        w.describe("workloads", "web-7")
        self.addCleanup(w.on, "dave", "change", "cancel", w.planned)
        vendors = w.home("erin") / ".config/enfilade/device-ca.pem"
        self.assertIn("--ek-roots", w.on("erin", "change", "sign", w.planned, "--ek-roots", vendors, code=3).err)
        self.assertEqual(self.bodies(device_topic(genuine, "certificate")), [])

    def test_the_certificate_of_another_key_proves_nothing(self):
        w, vendors = self.w, self.w.home("erin") / ".config/enfilade/device-ca.pem"
        certificate = x509.load_pem_x509_certificate(vendors.read_bytes()).public_bytes(serialization.Encoding.DER)
        forged = with_new_key(self.enroll("web-8")).replace(b"\nak: ", b"\nek_certificates: " + base64.b64encode(certificate) + b"\nak: ")
        self.put(f"request/{fingerprint(forged)}", forged)
        self.put(device_topic(forged, "keys"), forged)
        w.describe("workloads", "web-8", fingerprint=fingerprint(forged))
        w.plan("dave")
        w.describe("workloads", "web-8")
        self.addCleanup(w.on, "dave", "change", "cancel", w.planned)
        self.assertIn("for a different key", w.on("erin", "change", "sign", w.planned, "--ek-roots", vendors, code=3).err)

    def test_a_network_with_the_same_name_does_not_replace_the_pins(self):
        w = self.w
        w.hosts["c9"] = "operator.yaml"
        done = w.on("c9", "network", "found", DOMAIN, "--name", "c9", *w.place("c9"), "--dir", w.etc("c9"), "--json")
        other = json.loads(done.out)["invitation"]
        before = {name: (w.etc(host) / name).read_text() for host, name in (("web-1", "client.yaml"), ("n1", "node.yaml"))}
        w.on("web-1", "enroll", other, "--dir", w.etc("web-1"), "--wait", "1s", code=None)
        self.assertIn("another network", w.node("n1", "join", "n1", other, *w.place("n1"), code=2).err)
        self.assertEqual(before, {name: (w.etc(host) / name).read_text() for host, name in (("web-1", "client.yaml"), ("n1", "node.yaml"))})
        with logins.Line(w, "c9") as line:
            line.get("Introduce", {"root_hash": bytes.fromhex(other[-64:])}, "Documents")
            key = serialization.load_pem_private_key((w.etc("web-1") / "device.key").read_bytes(), None).public_key()
            topic = f"request/{fingerprint(der_of(key))}/keys"
            self.assertEqual(line.get("ItemsGet", {"prefix": topic}, "Items")["items"], [], "the workload has followed the other root")


if __name__ == "__main__":
    unittest.main(verbosity=2)
