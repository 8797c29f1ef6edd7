#!/usr/bin/python3
# certificate_test: a device's certificate can be renewed for the same key, by any CA that the root document lists.
import subprocess
import unittest

from story import story
from testnet import DAY, Network
from world import BIN, execute

CA = ("-addext", "basicConstraints=critical,CA:TRUE", "-addext", "keyUsage=critical,keyCertSign")


@story
class DeviceTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Network("device", fake_clock=True)
        cls.addClassCleanup(cls.w.close)
        cls.ca, cls.web = cls.w.net / "ca", cls.w.net / "devices/web-1"
        cls.certify("company", *CA, "-x509")  # not in any document
        cls.certify("office", *CA, "-x509", "-CA", cls.ca / "company.pem", "-CAkey", cls.ca / "company.key")
        cls.certify("printer", "-addext", "basicConstraints=critical,CA:FALSE", "-x509")

    @classmethod
    def certify(cls, name, *options):
        subprocess.run(["openssl", "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "3650", "-subj",
                        f"/CN={name}", *options, "-keyout", cls.ca / f"{name}.key", "-out", cls.ca / f"{name}.pem"], check=True, capture_output=True)

    def read(self, path, *what):
        return subprocess.run(["openssl", "x509", "-in", path, "-noout", *what], check=True, capture_output=True, text=True).stdout

    def renew(self, ca, *more):
        return execute([BIN / "enfilade", "device", "renew", self.web / "device.pem", "--ca-cert", self.ca / f"{ca}.pem", "--ca-key",
                        self.ca / f"{ca}.key", *more], self.w.env)

    def opens(self):
        done = self.w.enfilade("open", "unlock")
        self.assertEqual((done.code, done.out), (0, "open sesame"), done.err)

    def next_root(self, ca):
        """The next version, which names this CA too. -> what signing it says"""
        text = (self.w.net / "config/root.note").read_text().partition("\n\n")[0] + "\n"
        der = "".join(line for line in (self.ca / f"{ca}.pem").read_text().splitlines() if not line.startswith("-"))
        path = self.w.dir / "root-2.note"
        self.assertIn("\ndevice_cas:\n  - ", text)  # at its end
        path.write_text(text.replace("version: 1\n", "version: 2\n", 1) + f"  - {der}\n")
        for role in ("a", "b"):
            done = execute([BIN / "enfilade", "document", "sign", "--key", self.w.net / f"keys/root-{role}.pem", "--name",
                            f"year.example/root/{role}", path, path], self.w.env)
            if done.code != 0:
                return done
        return done

    def step_1_the_same_key_for_another_year(self):
        key, serial = self.read(self.web / "device.pem", "-pubkey"), self.read(self.web / "device.pem", "-serial")
        self.w.jump(100 * DAY)
        done = self.renew("device-ca", "--out", self.w.dir / "new.pem")
        self.assertEqual(done.code, 0, done.err)
        self.assertEqual((self.read(self.w.dir / "new.pem", "-pubkey"), self.read(self.web / "device.pem", "-serial")), (key, serial))
        self.assertNotEqual(self.read(self.w.dir / "new.pem", "-serial"), serial)
        left = ["openssl", "x509", "-noout", "-checkend", str(460 * DAY), "-in"]
        self.assertEqual([execute([*left, path]).code for path in (self.web / "device.pem", self.w.dir / "new.pem")], [1, 0])
        self.w.jump(-100 * DAY)

    def step_2_another_ca_asks_for_the_inventory(self):
        """Whoever has a CA's key cannot take the word of a certificate that it did not make."""
        done = self.renew("office")
        self.assertEqual(done.code, 3)
        self.assertIn("--inventory", done.err)

    def step_3_no_root_is_signed_with_a_ca_that_no_node_would_take(self):
        done = self.next_root("printer")
        self.assertEqual(done.code, 2, done.err)
        self.assertIn("device_cas[1]: not the certificate of a CA", done.err)

    def step_4_a_ca_that_another_issued(self):
        self.w.localnet("start")
        done = self.next_root("office")
        self.assertEqual(done.code, 0, done.err)
        self.w.run("network", "publish", self.w.net, self.w.dir / "root-2.note")
        self.w.run("document", "status", "--network", self.w.net)
        self.w.spread()
        done = self.renew("office", "--inventory", self.w.net / "config/inventory.note")
        self.assertEqual(done.code, 0, done.err)
        self.assertIn("CN = office", self.read(self.web / "device.pem", "-issuer"))
        self.opens()


if __name__ == "__main__":
    unittest.main(verbosity=2)
