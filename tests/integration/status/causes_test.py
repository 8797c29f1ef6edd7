# causes_test: `network status`, `/readyz`, the metrics, `secret show` and `secret put` name the cause of a failure, also in an idle network.
import contextlib
import json
import unittest

import yaml

from troubled import HSM, SECRETS, VALUE, Troubled
import world


def finding_lines(text):
    return [line.strip() for line in text.partition("\nFindings:\n")[2].splitlines() if line.startswith("  ")]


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
        world.within(lambda: self.t.metric(node, name) == value, world.promised(60), f"{name} of {node} is {value}")

    def assert_closed(self, secret, cause):
        t = self.t
        report = t.await_report(lambda r: r["state"] == "outage", f"{secret} is closed")
        self.assertEqual((report["code"], report["open"]), (4, set(SECRETS) - {secret}))
        self.assertIn(cause, report["findings"][0]["text"])
        self.assertIn(cause, json.dumps(json.loads(t.owner.run("secret", "show", secret, "--json").out)))
        self.assertIn(cause, t.owner.run("secret", "put", secret, stdin=VALUE.encode()).err)
        self.await_metric("n1", "secrets_closed", 1)
        self.assertEqual(t.opened(), report["open"])

    def test_disks_that_are_nearly_full_are_an_outage(self):
        t = self.t
        with self.failure(*map(t.disk_low, HSM)):
            report = t.await_report(lambda r: r["state"] == "outage" and r["text"].count("does not cosign") == 4, "nobody cosigns")
            self.assertRegex(report["findings"][0]["text"], "^n1 does not cosign .* 99 MiB")
            self.assertEqual([report["nodes"]["n1"][key] for key in ("mirrors_connected", "mirrors_cosigning")], [3, 0])
            self.await_metric("n1", "spare_nodes", -2)
            self.assertEqual((t.http("n1", "/readyz")[0], t.metric("n1", "cosigning"), t.opened()), (503, 0, set()))

    def test_a_mirror_without_its_token_does_not_count(self):
        t = self.t
        with self.failure(t.token_lost("n3")):
            t.await_report(lambda r: r["open"] == set(), "n1 cannot be spared", "--without", "n1")
            self.assertEqual(t.opened(), set(SECRETS))
        with self.failure(t.token_lost("n1"), t.token_lost("n3")):
            t.await_report(lambda r: r["state"] == "outage", "two tokens are too many")
            self.assertRegex(self.lines()[0], "^outage +each of n1 and n3 refuses every workload: its token")
            self.assertEqual(t.opened(), set())

    def test_a_mirror_whose_writes_fail_does_not_count(self):
        t = self.t
        with self.failure(t.disk_failing("n4")):
            self.assertEqual(t.opened(), set(SECRETS))
            report = t.await_report(lambda r: r["nodes"]["n1"].get("mirrors_cosigning") == 2, "n4 is behind")
            self.assertEqual({one["bears"] for one in report["secrets"]}, {0})

    def test_expired_issuer_keys_close_their_secrets(self):
        with self.failure(self.t.issuer_keys_expired()):
            self.assert_closed("db/tokens", "enfilade issuer publish")
            self.assertNotIn("1970", self.t.auditor.run("network", "status", code=4).out)

    def test_revoking_the_only_workload_closes_its_secrets(self):
        with self.failure(self.t.workload_revoked()):
            self.assert_closed("db/first", "every workload that it admits is revoked")
            self.t.await_report(lambda r: "1 workload (web-1) is refused under every policy" in r["text"], "its attempt is reported")

    def test_a_refusal_is_reported_until_the_next_grant(self):
        t, told = self.t, "1 workload (web-1) that passed policy first before is refused"
        with self.failure(t.kernel_updated()):
            self.assertEqual(t.opened(), {"db/tokens"})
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
            self.assertEqual(t.opened(), {"db/tokens"})
            t.await_report(lambda r: "policy first before is refused" in r["text"], "another member of the stage reports it")

    def test_earlier_grants_outlast_a_restart_of_all_nodes(self):
        t = self.t
        with self.failure(t.kernel_updated()):
            t.w.localnet("stop")
            t.w.localnet("token-start")
            for node in t.w.entries:
                t.launch(node)
            world.until(lambda: t.opened() == {"db/tokens"}, 30, "the nodes serve")
            t.await_report(lambda r: t.opened() and "policy first before is refused" in r["text"], "the refusal is reported")

    def test_an_unknown_issuer_key_is_one_unverified_hint(self):
        t = self.t
        with self.failure(t.issuer_rotated()):
            for _ in range(3):
                self.assertEqual(t.opened(), {"db/first"})
            report = t.await_report(lambda r: "unverified" in r["text"], "there is a hint")
            self.assertEqual((report["state"], report["text"].count("unverified")), ("warning", 1))
            self.assertEqual((t.metric("n1", "unknown_issuer_hints"), t.metric("n1", "workloads_refused")), (1, 0))

    def test_a_dead_signer_is_the_first_finding(self):
        with self.failure(self.t.status_expired()):
            lines = self.lines()
            self.assertRegex(lines[0], "^outage +no status signer is active")
            self.assertEqual(sum("refuses every workload" in line for line in lines), 1, lines)

    def test_a_single_person_is_a_warning(self):
        report = self.t.report()
        self.assertIn(report["access"]["alone"][0]["text"], report["text"])


class RemovedCa(unittest.TestCase):
    def test_workloads_that_cannot_connect_any_more_are_reported(self):
        with Troubled("removed-ca") as t:
            file = t.auditor.home / "network.yaml"
            t.auditor.run("plan", "--export", file)
            file.write_text(yaml.safe_dump(yaml.safe_load(file.read_text()) | {"device_cas": []}))
            change = json.loads(t.auditor.run("plan", file, "--allow-removals", "--allow-outage", "--json").out)["id"]
            for holder in ("root-a", "root-b"):
                t.net.person(holder).run("change", "sign", change, "--yes", "--wait", "1s", code=None)
            t.status.run("change", "apply", change)

            t.await_report(lambda r: "(web-1) is refused under every policy: the root no longer lists the CA" in r["text"], "it is told")
            self.assertEqual(t.opened(), {"db/tokens"})


if __name__ == "__main__":
    unittest.main()
