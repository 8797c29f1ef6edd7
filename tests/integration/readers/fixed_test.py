#!/usr/bin/python3
# fixed_test: the changes about which release 0.11 said something false. `take` also makes all comparisons of the seeded test.
"""Each case builds its own network, so run one at a time."""
import unittest

import machines
import sentences
from callers import CALLERS
from comparisons import outages_in
from steps import Steps

JOB = CALLERS["job"].reader
SHOP = {"shop/db", "shop/web-1/key"}


class Fixed(unittest.TestCase):
    def setUp(self):
        self.steps = Steps()
        self.net, self.take = self.steps.net, self.steps.take

    def assert_outage(self, secrets):
        """The step has waited until the nodes have counted."""
        report = self.net.status()
        self.assertEqual((report["state"] == "outage", outages_in(report)), (bool(secrets), secrets))
        self.assertEqual(set(self.net.closed_counts().values()), {len(secrets)})

    def test_job_beside_hosts(self):
        """The nodes refuse a guest under a policy that names hosts."""
        printed = self.take(f"add_token carol {JOB}")
        self.assertEqual(self.steps.state.openers["shop/db"], {"web-1"})
        for description in printed.descriptions:
            self.assertEqual([claim for claim in sentences.claims_in(self.net, description) if claim.is_gain], [])
            self.assertIn(sentences.TPM_CHECK_ENDS, description)
            self.assertIn(sentences.TOKEN_ON_ANY_HOST, description)

        self.take("revoke web-1")  # Status must not count on the job either.
        self.assert_outage(SHOP)
        self.assertIn(sentences.TOKEN_ON_ANY_HOST, str(self.net.status()["findings"]))

    def test_own_secrets_for_some(self):
        self.steps.prepare("add_host web-2 carol")
        for _ in range(2):
            self.assertIn("limited to what is below their own name", self.take("toggle_own_secrets_of_first carol").descriptions[0])

    def test_put_takes_from_hosts(self):
        self.steps.prepare(f"add_policy shop/ {JOB} api/token")
        printed = self.take("move shop/db app1 keep")
        self.assertRegex(printed.refusal, "(?s)web-1.*--allow-outage")
        self.assertEqual(self.steps.state.openers["shop/db"], {"job"})

    def test_own_secrets_close(self):
        printed = self.take("toggle_own_secrets carol")
        self.assertIn("--allow-outage", printed.refusal)
        for description in printed.descriptions:
            self.assertEqual(sentences.unavailable_in(self.net, description), ({"shop/db"}, {}))
        self.assert_outage({"shop/db"})

    def test_pattern_without_tpm(self):
        """The pattern matches web-2, which has no TPM and so has never passed."""
        self.steps.prepare("add_host web-2 alice", "add_pattern carol web-*")
        self.take("revoke web-1")
        self.assert_outage(SHOP)

    def test_last_reader(self):
        """The nodes cannot tell a removal from a revocation, so it is an outage until the policy no longer names the host."""
        self.take("remove_host web-1")
        self.assert_outage(SHOP)
        advice = " ".join(row["text"] for row in self.net.status()["findings"] if row["state"] == "outage")
        self.assertIn("`enfilade remove web-1 --for shop/`", advice)

        self.take("take_away web-1 carol")
        self.assert_outage(set())


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
