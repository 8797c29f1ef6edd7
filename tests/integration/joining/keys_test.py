#!/usr/bin/python3
# keys_test: a network with device CAs learns what their removal would do, and then admits enrolled keys without them.
import concurrent.futures
import datetime
import hashlib
import json
import ssl
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

import founded
import guest_visits
import logins
import wording
import world
from story import story

VALUE = "open sesame"


@story
class Keys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = founded.Certified("keys")
        cls.addClassCleanup(w.close)
        cls.cas = dict(zip(founded.ADMINS, w.described["device_cas"]))
        cls.fingerprint = w.described["workloads"][0]["fingerprint"]
        cls.draft = w.home("c1") / "policies/frank.yaml"
        w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())

    def get(self, host, name="shop/db", code=0):
        return self.w.on(host, "secret", "get", name, code=code)

    def ca_of(self, who):
        return (self.w.home(who) / ".config/enfilade/device-ca.pem").read_text()

    def identity(self, host):
        return (x509.load_pem_x509_certificate((self.w.etc(host) / "device.pem").read_bytes()),
                serialization.load_pem_private_key((self.w.etc(host) / "device.key").read_bytes(), None))

    def issuer_of(self, host):
        def key_id(certificate):
            return certificate.extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value.digest
        wanted = self.identity(host)[0].extensions.get_extension_for_class(x509.AuthorityKeyIdentifier).value.key_identifier
        return next(who for who in founded.ADMINS if key_id(x509.load_pem_x509_certificate(self.ca_of(who).encode())) == wanted)

    def keep_cas(self, *holders):
        self.w.described["device_cas"] = [self.cas[who] for who in holders]

    def describe(self, section):
        return "\n".join(json.loads(self.w.plan("c1", "--dry-run").out)[section])

    def ask_for_policy(self, certificate):
        with logins.Line(self.w, "n1", certificate=certificate) as line:
            return line.ask("GetDocuments", {"wants": [{"type": "policy", "name": founded.OWNER}]})[0]

    def step_1_a_removal_names_the_workloads_that_it_locks_out(self):
        issuer = self.issuer_of("web-1")
        self.keep_cas("alice", "bob")
        self.assertRegex(self.describe("secrets"), r"No node knows .*: web-1\.")
        self.get("web-1")
        self.assertEqual(self.describe("secrets"), "")
        self.assertIn(self.cas["carol"]["fingerprint"], self.describe("changes"))

        self.keep_cas(*(who for who in founded.ADMINS if who != issuer))
        self.assertRegex(self.describe("secrets"), r"can open nothing: web-1\.")
        self.assertIn("--allow-outage", self.w.plan("c1", code=2).err)

    def step_1b_an_owner_cannot_list_the_grants(self):
        for who, answer in (("frank", "refused"), ("alice", "Health")):
            with logins.Line(self.w, "n1") as line:
                line.log_in(serialization.load_pem_private_key((self.w.home(who) / ".config/enfilade/key.pem").read_bytes(), None))
                self.assertEqual(line.ask("HealthGet", {"only_issuers": 1})[0], answer)

    def step_1c_only_one_group_may_read_a_workloads_key(self):
        key = self.w.etc("web-1") / "device.key"
        for mode in (0o644, 0o660):
            key.chmod(mode)
            self.assertIn("gives other users access", self.get("web-1", code=2).err)
        key.chmod(0o600)

    def step_2_a_certificate_is_replaced_before_its_ca_is_removed(self):
        """`enroll` gets no --tcti, so the fingerprint is the same only if it uses the attester of client.yaml."""
        w = self.w
        self.assertEqual(w.begin("web-1", "enroll", "--new-certificate")["fingerprint"], self.fingerprint)
        self.assertIn(wording.TPM_CONFIRMED, w.on("carol", "device", "certify", "web-1").err)
        w.finish("web-1")
        self.assertEqual(self.issuer_of("web-1"), "carol")

        self.get("web-1")
        self.keep_cas("bob", "carol")
        w.change("alice", "bob")
        self.get("web-1")

    def step_3_the_switch_names_unproved_rows_and_the_policies_that_need_a_ca(self):
        w = self.w
        w.enroll("absent")
        w.interrupt("absent")
        digest = hashlib.sha256(ssl.PEM_cert_to_DER_cert(self.ca_of("carol"))).hexdigest()
        text = self.draft.read_text()
        self.assertIn("device_name: {patterns: [web-1]}", text)
        self.draft.write_text(text.replace("[web-1]", '["web-*"]'))
        self.draft.with_name("by-ca.yaml").write_text(
            text.replace("name: frank\n", "name: by-ca\n").replace("device_name: {patterns: [web-1]}", f"device_ca: {{sha256: [{digest}]}}"))
        w.plan("c1")
        for who in ("alice", "bob", "frank"):
            w.on(who, "change", "sign", w.planned, "--skip-tpm-proof", "--wait", "0")
        w.settle()
        w.on("frank", "secret", "put", "shop/by-ca", "--policy", "by-ca", stdin=VALUE.encode())

        w.described["admit_enrolled_keys"] = "TRUE"  # Ansible's templates write capitals
        self.assertRegex(self.describe("weaker"), r"never have answered .*: absent\.")
        self.assertRegex(self.describe("warnings"), r"^Policy by-ca still needs a device CA[^\n]*$")
        w.describe("workloads", "absent")
        w.described["removed"] = ["workload/absent"]
        self.assertNotIn("never have answered", self.describe("weaker"))
        w.change("alice", "bob")
        self.assertEqual([self.get("web-1", name).out for name in ("shop/db", "shop/by-ca")], [VALUE, VALUE])

    def step_4_a_forged_or_expired_certificate_admits_only_the_key(self):
        file, (old, key) = self.w.etc("web-1") / "device.pem", self.identity("web-1")
        self.addCleanup(file.write_bytes, file.read_bytes())
        ca_key = serialization.load_pem_private_key((self.w.home("carol") / ".config/enfilade/device-ca.key").read_bytes(), None)
        for signer, end in ((key, old.not_valid_after), (ca_key, old.not_valid_before + datetime.timedelta(seconds=1))):
            builder = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), 1, old.not_valid_before, end, list(old.extensions))
            file.write_bytes(builder.sign(signer, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))
            self.assertEqual(self.get("web-1").out, VALUE)
            self.get("web-1", "shop/by-ca", code=3)

    def step_5_workloads_outlive_their_ca(self):
        w = self.w
        self.keep_cas()
        described = json.loads(w.plan("alice", "--dry-run").out)["secrets"]
        self.assertEqual(described, ["Policy by-ca asks for certificates that a removed CA issues."])

        w.on("frank", "secret", "rm", "shop/by-ca", "--yes")
        self.draft.with_name("by-ca.yaml").unlink()
        w.described["removed"] = ["policy/by-ca"]
        w.plan("c1")
        w.sign("alice", "bob")
        w.settle()
        self.assertEqual(w.on("web-1", "secret", "get", "shop/db").out, VALUE)
        report = json.loads(w.on("alice", "network", "status", "--json", code=None).out)
        self.assertNotRegex(json.dumps(report["findings"]), "CA|certificate")

    def step_6_no_workload_is_signed_for_until_its_tpm_answers(self):
        w = self.w
        w.enroll("web-2")
        w.enroll("web-3")
        w.interrupt("web-3")
        w.plan("c1")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            signed = list(pool.map(lambda who, *options: w.on(who, "change", "sign", w.planned, *options, code=4, seconds=120),
                                   ("alice", "bob"), ("--yes", "--allow-absent")))
        for done in signed:
            self.assertRegex(done.err, r"(?s)the TPM of web-3 gave.*absent workloads: 1\)")
        self.assertFalse((w.etc("web-2") / "device.pem").exists())

        w.enroll("web-3")
        w.sign("alice", "bob")
        w.settle()
        certificate = self.identity("web-2")[0]
        self.assertEqual(certificate.issuer, certificate.subject)
        self.assertEqual([self.get(host).out for host in ("web-2", "web-3")], [VALUE, VALUE])
        self.assertIs(json.loads(w.on("web-2", "enroll", "--dir", w.etc("web-2"), "--json").out)["changed"], False)

    def step_7_only_enrolled_keys_are_admitted_and_a_revoked_one_is_no_guest(self):
        w = self.w
        certificate, key = self.identity("web-3")
        stranger, other_key = guest_visits.self_signed()
        with_name = x509.CertificateBuilder(certificate.issuer, certificate.subject, other_key.public_key(), 1, stranger.not_valid_before,
                                            stranger.not_valid_after, list(certificate.extensions)).sign(other_key, hashes.SHA256())
        as_guest = x509.CertificateBuilder(stranger.issuer, stranger.subject, key.public_key(), 1, stranger.not_valid_before,
                                           stranger.not_valid_after).sign(key, hashes.SHA256())
        callers = ((stranger, other_key), (with_name, other_key), (certificate, key), (as_guest, key))
        self.assertEqual(list(map(self.ask_for_policy, callers)), ["tls", "device", "Documents", "Documents"])

        w.on("c1", "revoke", "web-3")
        self.assertEqual(list(map(self.ask_for_policy, callers)), ["tls", "device", "revoked", "revoked"])
        self.assertIn("revoked", self.get("web-3", code=3).err)

    def step_8_switching_back_names_the_workloads_without_a_certificate(self):
        w = self.w
        del w.described["admit_enrolled_keys"]
        self.assertEqual(json.loads(w.plan("c1", "--dry-run").out)["state"], "unchanged")
        w.described["admit_enrolled_keys"] = "false"
        self.assertRegex(self.describe("secrets"), r"can open nothing: web-1, web-2\.")
        w.described["device_cas"] = []
        w.plan("c1", "--allow-outage")
        w.sign("alice")
        w.on("bob", "change", "sign", w.planned, "--wait", 0, code=None)
        world.until(lambda: "no workload could connect" in w.on("bob", "change", "show", w.planned).out, 10, "the signer holds the change back")
        w.described["admit_enrolled_keys"] = "maybe"
        self.assertIn("admit_enrolled_keys", w.plan("c1", code=2).err)


if __name__ == "__main__":
    unittest.main(verbosity=2)
