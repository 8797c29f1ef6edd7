#!/usr/bin/python3
# expiry_test: every expiry is announced 14, 3 and 1 days ahead, in every output, and the command in the warning renews it.
"""All documents and the device's certificate are valid for thirty days. Only the status is renewed meanwhile."""
import datetime
import re
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key

import wording
from testnet import DAY, Network
from world import until

SIGNERS = {"root": ("root-a", "root-b"), "roster": ("roster",), "inventory": ("inventory",), "policy": ("policy", "owner-dba"),
           "envelope": ("owner-dba",)}
ALL = sorted([*SIGNERS, "device"])


def kinds(text):
    """What is said to end, a kind for each line."""
    return sorted(kind or "device" for kind in re.findall(rf"(?:the (\w+) document|{wording.WORKLOAD_CERTIFICATE} web-1)[^\n]* expires at ", text))


class EndingsTest(unittest.TestCase):
    def setUp(self):
        self.w = Network("endings", fake_clock=True)
        self.addCleanup(self.w.close)
        self.config = self.w.net / "config"
        for kind in (*SIGNERS, "envelope", "envelope"):  # several times within one second, too
            self.renew(kind, "--expires", "30d")
        self.certify(30)
        self.w.run("document", "status", "--network", self.w.net)
        self.w.localnet("start")
        self.w.spread()

    def renew(self, kind, *more):
        """By one command. The newest file of a kind is the one to renew."""
        path = max(self.config.glob(f"{kind}*.note"), key=lambda file: file.stat().st_mtime_ns)
        self.w.run("document", "renew", path, *(word for role in SIGNERS[kind] for word in ("--key", self.w.net / f"keys/{role}.pem")), *more)

    def certify(self, days):
        """The device's certificate, of the same key, ends then."""
        ca, path = self.w.net / "ca", self.w.net / "devices/web-1/device.pem"
        old, now = x509.load_pem_x509_certificate(path.read_bytes()), datetime.datetime.now(datetime.timezone.utc)
        new = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), old.serial_number + 1, now - datetime.timedelta(hours=1),
                                      now + datetime.timedelta(days), list(old.extensions))
        path.write_bytes(new.sign(load_pem_private_key((ca / "device-ca.key").read_bytes(), None), hashes.SHA256()).public_bytes(Encoding.PEM))

    def until_left(self, days):
        """So many days before the end, with a status that was renewed."""
        self.w.jump(int((30 - days) * DAY) - self.w.ahead_s)
        self.w.run("document", "status", "--network", self.w.net)
        self.w.spread()

    def endings(self):
        return [(node, ending) for node, row in self.w.status().items() for ending in row["endings"]]

    def nothing_ends(self):
        """No status names an envelope: nodes ask for one that ends now and then."""
        self.w.jump(20)
        return self.endings() == []

    def has_no_ending(self, node):
        self.w.jump(20)
        return not self.w.status()[node]["endings"]

    def opens(self):
        """-> the notices that the workload is given; a jump may cost it an attempt, which is no notice"""
        last = []

        def attempt():
            last[:] = [self.w.enfilade("open", "unlock")]
            return (last[0].code, last[0].out) == (0, "open sesame")
        until(attempt, 5, "the secret opens")
        return "".join(re.findall(r"(?m)^enfilade: (?:note|warning|urgent): .*\n", last[0].err))

    def test_three_steps_and_a_command(self):
        self.until_left(14.5)
        self.assertEqual(self.opens(), "")
        self.assertEqual(self.endings(), [])
        for step, (days, severity) in enumerate(((13.5, "note"), (2.5, "warning"), (0.5, "urgent")), 1):
            with self.subTest(days):
                self.until_left(days)
                told = self.opens()
                self.assertEqual((kinds(told), told.count(f"enfilade: {severity}: ")), (ALL, len(ALL)), told)
                until(lambda: all(kinds(self.w.log(node)).count(kind) == step for node in ("n3", "c1") for kind in SIGNERS), 10, "logs")
                self.assertEqual(kinds(self.w.log("n3")).count("device"), step)
                row = self.w.status()["n3"]
                self.assertEqual(sorted(ending["type"] for ending in row["endings"]), ALL)
        for kind in ("root", "roster", "inventory", "policy"):
            self.renew(kind)
        self.w.run("device", "renew", "--id", "web-1", "--network", self.w.net)
        self.w.run("document", "status", "--network", self.w.net)
        self.w.spread()
        self.assertEqual(kinds(self.opens()), ["envelope"])

        self.renew("envelope")  # No status names it, so the workload's stored documents still allow a walk.
        until(lambda: self.has_no_ending("c1"), 20, "the configuration server has the renewed envelope")
        self.assertEqual(self.opens(), "")
        self.w.jump(DAY)  # nodes that the device did not call know its old certificate until that has ended
        until(self.nothing_ends, 20, "nothing ends any more")


if __name__ == "__main__":
    unittest.main(verbosity=2)
