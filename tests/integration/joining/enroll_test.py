#!/usr/bin/python3
# enroll_test: workloads enrol in a running network, and update what they pin.
import datetime
import json
import unittest

import yaml
from cryptography import x509
from cryptography.hazmat.primitives import serialization

import founded
import logins
import wording
from founded import Founded
from story import story
from world import until


@story
class Enroll(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        founded.BOOT[11] = "11" * 32  # the workloads boot a unified kernel image
        cls.w = Founded("enroll")
        cls.addClassCleanup(cls.w.close)

    def config(self, host):
        return yaml.load((self.w.etc(host) / "client.yaml").read_text(), yaml.BaseLoader)

    def enroll(self, host, *words, **how):
        return self.w.on(host, "enroll", *words, "--dir", self.w.etc(host), **how)

    def key_of(self, holder):
        return next(row["key"] for row in self.w.described["holders"] if row["name"] == holder).split("+", 2)[2]

    def step_1_the_configuration_has_the_owner_the_servers_and_the_tpm(self):
        config = self.config("web-1")
        self.assertEqual([(row["prefix"], row["owner"].split("+", 2)[2]) for row in config["owners"]], [("shop/", self.key_of("frank"))])
        self.assertEqual([row["node"] for row in config["config_servers"]], ["c1", "n1", "n2", "n3", "n4"])
        self.assertEqual(config["attester"], {"kind": "tpm2", "device": self.w.tcti("web-1")})
        certificate = x509.load_pem_x509_certificate((self.w.etc("web-1") / "device.pem").read_bytes())
        self.assertGreater(certificate.not_valid_after - certificate.not_valid_before, datetime.timedelta(days=3649))

    def step_1_the_first_policy_has_the_measurements(self):
        drafts = "".join(path.read_text() for path in (self.w.home("c1") / "policies").iterdir())
        for index, digest in founded.BOOT.items():
            self.assertIn(founded.extended(digest), drafts, index)
        for index in (12, 13):
            self.assertRegex(drafts, rf"index: {index}\W+values\W+0{{64}}")

    def step_2_an_interrupted_enrolment_continues(self):
        """Without a TPM nothing has to answer, so the change is applied while the command is not running."""
        w = self.w
        fingerprint = w.enroll("web-2", tpm=False)["fingerprint"]
        w.interrupt("web-2")
        done = self.enroll("web-2", w.invitation, "--name", "web-2", "--wait", "1s", code=4)
        self.assertEqual(yaml.load(done.out.partition("\n\n")[2], yaml.BaseLoader), {"workloads": [{"name": "web-2", "fingerprint": fingerprint}]})
        w.change("erin")
        self.assertFalse((w.etc("web-2") / "client.yaml").exists())
        self.assertEqual(json.loads(self.enroll("web-2", w.invitation, "--name", "web-2", "--json").out)["state"], "enrolled")
        self.assertNotIn("attester", self.config("web-2"))

    def step_3_a_certificate_alone_is_not_an_enrolment(self):
        """The change also needs the root holders, who sign after the inventory's holder has issued the certificate."""
        w = self.w
        w.enroll("web-3")
        w.connect("olga", "--device-ca")
        w.described["owners"].append({"holder": "olga", "prefix": "lab/"})
        w.plan("dave")
        w.sign("erin")
        until(lambda: "does not list it yet" in self.waiting_reason("web-3"), 10, "web-3 has its certificate")
        self.assertFalse((w.etc("web-3") / "client.yaml").exists())
        w.sign("alice", "bob")
        w.settle()
        self.assertEqual(len(self.config("web-3")["owners"]), 2)

    def step_3b_a_cancelled_change_leaves_no_usable_certificate(self):
        w = self.w
        w.enroll("web-x", tpm=False)
        w.plan("dave", "--renew")  # so that erin's signature is not the last
        w.sign("erin")
        until((w.etc("web-x") / "device.pem").exists, 10, "web-x has its certificate")
        w.on("dave", "change", "cancel", w.planned)
        w.interrupt("web-x")
        w.describe("workloads", "web-x")

        def ask_for_policy(host):
            certificate = x509.load_pem_x509_certificate((w.etc(host) / "device.pem").read_bytes())
            key = serialization.load_pem_private_key((w.etc(host) / "device.key").read_bytes(), None)
            with logins.Line(w, "c1", certificate=(certificate, key)) as line:
                return line.ask("GetDocuments", {"wants": [{"type": "policy", "name": founded.OWNER}]})[0]
        self.assertEqual([ask_for_policy(host) for host in ("web-1", "web-x")], ["Documents", "device"])

    def waiting_reason(self, host):
        """Interrupts the waiting command, asks for its reason, and starts it again."""
        w = self.w
        w.interrupt(host)
        reason = self.enroll(host, w.invitation, "--name", host, "--tcti", w.tcti(host), "--wait", "1s", code=4).err
        w.enroll(host)
        return reason

    def step_4_running_it_again_updates_the_pins_and_keeps_other_settings(self):
        path = self.w.etc("web-1") / "client.yaml"
        path.write_text(path.read_text() + "deadline_s: 77 # ours\noperations: [{name: lab/key}, {name: shop/db}]\n")  # lab/ has no owner there yet
        before = self.config("web-1")
        self.w.on("frank", "secret", "put", "shop/db", stdin=b"open sesame")
        self.assertEqual(self.w.on("web-1", "secret", "get", "shop/db").out, "open sesame")
        self.assertIn("`enfilade enroll`", self.w.on("web-1", "secret", "get", "lab/key", code=2).err)

        self.enroll("web-1")
        after = self.config("web-1")
        self.assertEqual({key for key in before | after if before.get(key) != after.get(key)}, {"root", "root_hash", "owners"})
        self.assertEqual(after["root_hash"], self.w.invitation[-64:])
        self.assertEqual([row["prefix"] for row in after["owners"]], ["shop/", "lab/"])
        self.assertIn("# ours", path.read_text())
        self.assertEqual([row["name"] for row in json.loads(self.w.on("web-1", "list", "--json").out)["secrets"]], ["lab/key", "shop/db"])
        self.assertEqual(self.w.on("web-1", "secret", "get", "shop/db").out, "open sesame")

    def step_4b_device_check_notices_a_replaced_tpm(self):
        w, path = self.w, self.w.etc("web-3") / "client.yaml"
        w.on("web-3", "device", "check")
        path.write_text(path.read_text().replace(w.tcti("web-3"), w.tcti("new-board")))
        self.assertRegex(w.on("web-3", "device", "check", code=3).out, "failed +enrolled")
        (w.etc("web-3") / "client-documents/enrolled-tpm").unlink()
        self.assertRegex(w.on("web-3", "device", "check").out, "warning +enrolled")
        self.enroll("web-3", code=3)
        w.on("web-3", "device", "check", code=3)

        for name in ("device.key", "device.pem"):
            (w.etc("web-3") / name).unlink()
        w.describe("workloads", "web-3b", fingerprint=w.begin("web-3", "enroll", "--name", "web-3b")["fingerprint"])
        w.change("erin", planner="dave")
        self.assertRegex(w.on("web-3", "device", "check").out, "ok +enrolled")

    def step_4c_tpms_without_a_certificate_do_not_stop_the_other_workloads(self):
        w, uncertified = self.w, ("amd-1", "amd-2")
        for host in (*uncertified, "plain"):
            w.enroll(host, tpm=host in uncertified)
        w.plan("dave")
        sign = ("change", "sign", w.planned, "--ek-roots", w.home("erin") / ".config/enfilade/device-ca.pem")
        said = w.on("erin", *sign, code=3).err
        w.on("erin", *sign, "--allow-absent")
        w.finish("plain")
        for host in uncertified:
            self.assertIn(f"no vendor certifies the TPM of {host}", said)
            w.interrupt(host)
            self.enroll(host, w.invitation, "--name", host, "--wait", "1s", code=4)

    def step_5_the_ca_may_be_with_somebody_else(self):
        w = self.w
        (w.home("erin") / ".config/enfilade/device-ca.pem").unlink()
        w.enroll("web-4", tpm=False)
        self.assertIn("no workload web-4", w.on("olga", "device", "certify", "web-4", code=2).err)
        w.plan("dave")
        self.assertIn("device certify web-4", w.on("erin", "change", "sign", w.planned).err)
        self.assertIn("no device CA", w.on("dave", "device", "certify", "web-4", code=2).err)
        w.on("olga", "device", "certify", "web-4")
        self.assertEqual(w.finish("web-4")["state"], "enrolled")

    def step_6_a_revoked_workload_is_told_so(self):
        self.w.on("c1", "document", "status", "--revoke-device", "web-2")
        self.assertIn("is revoked", self.enroll("web-2", "--wait", "10s", code=3).err)

    def step_7_mistakes_are_refused(self):
        w = self.w
        for host, words, message in [("new", (), "needs an INVITATION"),
                                     ("new", (w.invitation, "--name", "Web 1"), "--name"),
                                     ("new", (w.invitation, "--name", "x", "--pcrs", "4"), "require --tcti"),
                                     ("new", (w.invitation, "--name", "x", "--tcti", w.tcti("web-1"), "--pcrs", "4,24"), "--pcrs"),
                                     ("web-1", (w.invitation, "--name", "other"), "another name"),
                                     ("web-1", (w.invitation.replace(founded.DOMAIN, "other.net"),), wording.OTHER_NETWORK)]:
            with self.subTest(words):
                self.assertIn(message, self.enroll(host, *words, code=2).err)
        self.assertEqual(list(w.etc("new").iterdir()), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
