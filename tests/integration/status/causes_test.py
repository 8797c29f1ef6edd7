# causes_test: `network status`, `/readyz`, the metrics, `secret show` and `secret put` name the cause of a failure, also in an idle network.
import contextlib
import hashlib
import json
import os
import ssl
import unittest

from cryptography.hazmat.primitives.asymmetric import ec

from connected import Connected
from enfilade_ref import note
from fake_evidence import every
import testnet
from finding_names import findings_named
from troubled import HSM, SECRETS, VALUES, Troubled
import wording
import world

GUESTS = {"db/tokens", "db/snp"}


def finding_lines(text):
    return [line.strip() for line in text.partition("\nFindings:\n")[2].splitlines() if line.startswith("  ")]


def new_key(name):
    return note.vkey_text(note.seed_key(os.urandom(32), name)[1])


class Causes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.t = cls.enterClassContext(Troubled("causes"))

    @contextlib.contextmanager
    def failure(self, *failures):
        """Repairs the network even if the case fails."""
        stack = contextlib.ExitStack()
        for one in failures:
            stack.enter_context(one)
        try:
            yield
        finally:
            stack.close()
            self.t.await_recovery()

    def lines(self):
        return finding_lines(self.t.auditor.run("network", "status", code=None).out)

    def await_metric(self, node, name, value):
        world.until(lambda: self.t.metric(node, name) == value, 60, f"{name} of {node} is {value}")

    def assert_closed(self, secret, cause):
        t = self.t
        report = t.await_report(lambda r: r["state"] == "outage", f"{secret} is closed")
        self.assertEqual((report["code"], report["open"]), (4, set(SECRETS) - {secret}))
        self.assertIn(cause, report["findings"][0]["text"])
        self.assertIn(cause, json.dumps(json.loads(t.owner.run("secret", "show", secret, "--json").out)))
        self.assertIn(cause, t.owner.run("secret", "put", secret, stdin=VALUES[secret].encode()).err)
        self.await_metric("n1", "secrets_closed", 1)
        self.assertEqual(t.opened(), report["open"])

    def assert_owner_is_told(self, bears, stores=True):
        """`bears` is None for a closed secret."""
        t = self.t
        shown = json.loads(t.owner.run("secret", "show", "db/first", "--json").out)
        self.assertEqual((shown["tolerated_failures"], "closed" in shown), (bears or 0, bears is None))
        if stores:
            put = t.owner.run("secret", "put", "db/first", "--json", stdin=VALUES["db/first"].encode())
            self.assertEqual((json.loads(put.out)["tolerated_failures"], "no workload can open" in put.err), (bears or 0, bears is None))

    def test_disks_that_are_nearly_full_are_an_outage(self):
        t = self.t
        with self.failure(*map(t.disk_low, HSM)):
            report = t.await_report(lambda r: r["state"] == "outage" and len(findings_named(r, "node-not-cosigning")) == 4, "nobody cosigns")
            self.assertRegex(report["findings"][0]["text"], "^n1 does not cosign .* 99 MiB")
            self.assertEqual([report["nodes"]["n1"][key] for key in ("mirrors_connected", "mirrors_cosigning")], [3, 0])
            self.await_metric("n1", "spare_nodes", -2)
            self.assertEqual((t.http("n1", "/readyz")[0], t.metric("n1", "cosigning"), t.opened()), (503, 0, set()))
            self.assert_owner_is_told(None, stores=False)

    def test_the_owner_is_told_when_all_nodes_refuse_for_their_clocks(self):
        t = self.t
        self.assert_owner_is_told(1)
        with self.failure(*map(t.clock_wrong, HSM)):
            t.await_report(lambda r: r["open"] == set(), "the nodes refuse")
            self.assert_owner_is_told(None)
            imported = t.owner.run("secret", "import", "db/", "--replace", "--policy", "first", stdin=f"FIRST={VALUES['db/first']}\n".encode())
            self.assertIn("no workload can open these secrets now", imported.err)
            self.assertEqual(t.opened(), set())

    def test_a_mirror_without_its_token_does_not_count(self):
        t = self.t
        with self.failure(t.token_lost("n3")):
            t.await_report(lambda r: r["open"] == set(), "n1 cannot be spared", "--without", "n1")
            self.assertEqual(t.opened(), set(SECRETS))
            self.assert_owner_is_told(0, stores=False)
        with self.failure(t.token_lost("n1"), t.token_lost("n3")):
            t.await_report(lambda r: r["state"] == "outage", "two tokens are too many")
            self.assertRegex(self.lines()[0], f"^outage +each of n1 and n3 {wording.REFUSES_ALL}: its token")
            self.assert_owner_is_told(None, stores=False)
            self.assertEqual(t.opened(), set())

    def test_a_mirror_whose_writes_fail_does_not_count(self):
        t = self.t
        with self.failure(t.disk_failing("n4")):
            self.assertEqual(t.opened(), set(SECRETS))
            report = t.await_report(lambda r: r["nodes"]["n1"].get("mirrors_cosigning") == 2, "n4 is behind")
            self.assertEqual({one["bears"] for one in report["secrets"]}, {0})

    def test_an_idle_mirror_with_a_damaged_store_does_not_count(self):
        t = self.t
        with self.failure(t.store_damaged("n2")):
            t.await_report(lambda r: r["nodes"]["n1"].get("mirrors_cosigning") == 2, "n2 does not count")
            self.assertEqual(t.report("--without", "n1")["open"], set())

    def test_expired_issuer_keys_close_their_secrets(self):
        with self.failure(self.t.issuer_keys_expired()):
            self.assert_closed("db/tokens", "enfilade issuer publish")
            self.assertNotIn("1970", self.t.auditor.run("network", "status", code=4).out)

    def test_expired_vendor_collateral_closes_its_secrets(self):
        with self.failure(self.t.collateral_expired()):
            self.assert_closed("db/snp", "the collateral for snp evidence is missing or expired")

    def test_an_expired_inventory_closes_all_secrets(self):
        t, cause = self.t, r"the inventory document, version \d+, has expired"
        with self.failure(t.inventory_expired()):
            self.assertRegex(self.lines()[0], f"^outage .*{cause}")
            self.assertRegex(t.owner.run("secret", "show", "db/tokens").out, cause)
            self.assertRegex(t.owner.run("secret", "put", "db/tokens", stdin=VALUES["db/tokens"].encode(), code=None).err, cause)

    def test_revoking_the_only_workload_closes_its_secrets(self):
        with self.failure(self.t.workload_revoked()):
            self.assert_closed("db/first", "every workload that it admits is revoked")
            self.t.await_report(lambda r: "1 workload (web-1) is refused under every policy" in r["text"], "its attempt is reported")

    def test_a_refusal_is_reported_until_the_next_grant(self):
        t, told = self.t, "1 workload (web-1) that passed policy first before is refused"
        with self.failure(t.kernel_updated()):
            self.assertEqual(t.opened(), GUESTS)
            report = t.await_report(lambda r: told in r["text"], "the refusal is reported")
            self.assertEqual(report["state"], "warning")
            self.assertIn("evidence:tpm2", report["text"])
            self.assertIn(told, t.report(person=t.owner)["text"])
            self.assertIn(told.replace(" (web-1)", ""), t.report(person=t.status)["text"])
            self.assertEqual(t.metric("n1", "workloads_refused"), 1)
            self.assertNotIn("web-1", t.http("n1", "/metrics")[1])

    def test_a_refusal_and_its_end_may_happen_at_different_nodes(self):
        t = self.t
        with self.failure(t.kernel_updated(), t.cut_from_workloads("n1")):
            self.assertEqual(t.opened(), GUESTS)
            t.await_report(lambda r: "policy first before is refused" in r["text"], "another member of the stage reports it")

    def restart_all(self):
        self.t.w.localnet("stop")
        for node in self.t.w.entries:
            self.t.launch(node)

    def test_grants_and_refusals_outlast_a_restart_of_all_nodes(self):
        t, told = self.t, ("(web-1) that passed policy first before is refused", "under policy tokens, a token was signed")
        with self.failure(t.kernel_updated(), t.issuer_rotated()):
            self.restart_all()
            t.await_report(lambda r: t.opened() == {"db/snp"} and all(text in r["text"] for text in told), "the refusals are reported")

            self.restart_all()
            report = t.await_report(lambda r: r["code"] == 0, "the nodes serve")
            for text in told:
                self.assertIn(text, report["text"])

    def test_an_unknown_issuer_key_is_one_unverified_hint(self):
        t = self.t
        with self.failure(t.issuer_rotated()):
            for _ in range(3):
                self.assertEqual(t.opened(), {"db/first", "db/snp"})
            report = t.await_report(lambda r: findings_named(r, "workload-evidence-unverified"), "there is a hint")
            self.assertEqual((report["state"], report["text"].count("unverified")), ("warning", 1))
            self.assertEqual((t.metric("n1", "unverified_refusals"), t.metric("n1", "workloads_refused")), (1, 0))

    def test_a_guest_whose_cpu_has_no_collateral_is_an_unverified_hint(self):
        t = self.t
        with self.failure(t.collateral_missing()):
            self.assertEqual(t.opened(), {"db/first", "db/tokens"})
            t.await_report(lambda r: "policy snp, a guest's evidence needs collateral" in r["text"], "there is a hint")

    def test_a_certificate_that_the_handshake_refuses_is_one_unverified_hint(self):
        t = self.t
        for failure, cause in ((t.certificate_expired, "has expired"), (t.certificate_ahead, "is not valid yet")):
            told = f"{wording.CERTIFICATE_REFUSED}: it {cause}"
            with self.subTest(cause), self.failure(failure()):
                for _ in range(2):
                    self.assertEqual(t.opened(), GUESTS)
                self.assertRegex(t.errors["db/first"], "refused our certificate")
                report = t.await_report(lambda r, told=told: told in r["text"], "there is a hint")
                self.assertEqual((report["state"], report["text"].count("unverified")), ("warning", 1))
                self.assertIn(told.replace(" (web-1)", ""), t.report(person=t.status)["text"])
                self.assertEqual(t.metric("n1", "workloads_refused"), 0)

    def test_an_expired_certificate_that_no_device_ca_has_signed_is_no_hint(self):
        t = self.t
        with self.failure(t.certificate_valid(-30, -1, ec.generate_private_key(ec.SECP256R1()))):
            self.assertEqual(t.opened(), GUESTS)
            self.assertIn("refused our certificate", t.errors["db/first"])
            self.assertRaises(world.Late, world.within, lambda: "unverified" in t.report()["text"], 3, "there is a hint")

    def test_a_dead_signer_is_the_first_finding(self):
        with self.failure(self.t.status_expired()):
            lines = self.lines()
            self.assertRegex(lines[0], "^outage +no status signer is active")
            self.assertEqual(sum(wording.REFUSES_ALL in line for line in lines), 1, lines)

    def test_a_single_person_is_a_warning(self):
        report = self.t.report()
        self.assertIn(report["access"]["alone"][0]["text"], report["text"])


class RemovedCa(unittest.TestCase):
    def test_workloads_that_cannot_connect_any_more_are_reported(self):
        with Troubled("removed-ca") as t, t.device_ca_removed():
            t.await_report(lambda r: "(web-1) is refused under every policy: the root no longer lists the CA" in r["text"], "it is told")
            report = t.await_report(lambda r: r["state"] == "outage", "db/first is closed")
            self.assertIn("the root lists no device CA", report["findings"][0]["text"])
            self.assertEqual((report["open"], t.opened()), (GUESTS, GUESTS))


class Closures(unittest.TestCase):
    """Each case has a policy and a secret of its own, which stays closed."""

    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(Connected("closures", sealed_to=()))
        cls.w, cls.owner, cls.status = cls.net.w, cls.net.person("owner-dba"), cls.net.person("status")

    def put(self, name, factor, head=""):
        self.owner.run("network", "publish", self.w.sign_policy(head + testnet.gate_and_final(final=factor), name, ("read",)))
        self.status.run("document", "status")
        self.owner.run("secret", "put", f"db/{name}", "--policy", name, stdin=b"value")

    def revoke(self, option, key):
        self.status.run("document", "status", option, key)

    def report(self, name):
        report = json.loads(self.owner.run("network", "status", "--json", code=None).out)
        return report, next(row["lacks"] == 0 for row in report["secrets"] if row["name"] == f"db/{name}")

    def assert_open(self, name):
        self.assertTrue(self.report(name)[1])

    def assert_closed(self, name, cause):
        world.until(lambda: not self.report(name)[1], 60, f"db/{name} is closed")
        self.assertIn(f"nobody can pass policy {name}: {cause}", "\n".join(
            one["text"] for one in findings_named(self.report(name)[0], "secret-closed") if one["state"] == "outage"))
        self.assertIn(cause, self.owner.run("secret", "show", f"db/{name}", "--json").out)
        self.assertIn(cause, self.owner.run("secret", "put", f"db/{name}", stdin=b"value").err)

    def test_too_many_revoked_approvers(self):
        people = ", ".join(f'{{key: "{new_key(name)}"}}' for name in ("ann", "ben", "cat"))
        self.put("approved", "{approvals: {count: 2, of: on-call, text: Opens it, within_s: 60}}",
                 f"approvers: [{{name: on-call, people: [{people}]}}]\n")
        self.revoke("--revoke-approver", "ann")
        self.assert_open("approved")
        self.revoke("--revoke-approver", "ben")
        self.assert_closed("approved", "too many approvers of the set on-call are revoked")

    def test_too_many_revoked_build_signers(self):
        keys = [new_key(name) for name in ("ci-1", "ci-2", "ci-3")]
        builds = {"name": "web", "signers": keys, "threshold": 2, "least_version": 1, "measures": ["pcrs.4"]}
        self.put("built", json.dumps({"evidence": {"format": "tpm2", "builds": builds}}))
        self.revoke("--revoke-build-signer", keys[0])
        self.assert_open("built")
        self.revoke("--revoke-build-signer", keys[1])
        self.assert_closed("built", "too many signers of the build web are revoked")

    def test_a_device_ca_that_the_root_does_not_list(self):
        listed = hashlib.sha256(ssl.PEM_cert_to_DER_cert((self.w.net / "ca/device-ca.pem").read_text())).hexdigest()
        self.put("listed", f"{{device_ca: {{sha256: [{'ab' * 32}, {listed}]}}}}")
        self.put("unlisted", f"{{device_ca: {{sha256: [{'ab' * 32}]}}}}")
        self.assert_open("listed")
        self.assert_closed("unlisted", "the root lists none of the CAs of its `device_ca`")

    def test_vendor_collateral_that_was_never_imported(self):
        self.put("tdx", f"{{evidence: {{format: tdx, mrtd: [{every.MEASUREMENT.hex()}]}}}}")
        self.assert_closed("tdx", "the collateral for tdx evidence is missing or expired")


if __name__ == "__main__":
    unittest.main()
