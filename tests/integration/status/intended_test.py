# intended_test: with setup.md's three people, status lists what a policy or an owner chose on purpose, and warns only of the rest.
import json
import pathlib
import re
import sys
import unittest

import backups
from fake_evidence import jwt, pki
from platform_page import commands
from story import story
import testnet
from three_people import OWNER, ThreePeople
import verdicts
from world import until

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "audit"))
from browser import Browser  # noqa: E402  (the path must be set first)

NODES = ("c1", "n1", "n2", "n3", "n4")


@story
class Intended(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(ThreePeople("intended"))
        cls.w.on(OWNER, "secret", "put", "shop/db", stdin=b"open sesame")
        cls.w.on(OWNER, "plan", "--export", "network.yaml")

    def status(self, *options, code=None):
        return self.w.on("carol", "network", "status", *options, code=code).out

    def await_ok(self):
        return verdicts.await_ok(lambda: self.status("--json"))

    def back_up_keys(self, node):
        backups.save_keys(self.w, node)

    def sign_policies(self):
        self.w.sign("alice", OWNER, change=json.loads(self.w.on(OWNER, "plan", "network.yaml", "--json").out)["id"])
        self.w.settle()

    def add_policy(self, name, *options, stdin=b""):
        self.w.on(OWNER, "policy", "new", "--defaults", "--name", name, *options, "--out", f"policies/{name}.yaml", stdin=stdin)
        self.sign_policies()

    def add_policy_with_templates(self):
        rules = testnet.templates(routine=[testnet.stage("gate")],
                                  guarded=[testnet.stage("gate", testnet.all_of(testnet.ENROLLED, "{network: {cidrs: [10.0.0.0/8]}}"))])
        head = (self.w.home(OWNER) / "policies/backups.yaml").read_text().partition("\napprovers:")[0]
        (self.w.home(OWNER) / "policies/tiers.yaml").write_text(head.replace("name: backups", "name: tiers") + "\n" + rules)
        self.sign_policies()
        self.w.on(OWNER, "secret", "put", "shop/tiers", "--policy", "tiers", stdin=b"two ways")

    def step_1_setup_with_its_backups_is_ok(self):
        self.assertEqual(json.loads(self.status("--json"))["state"], "warning", "there is no backup yet")
        for node in NODES:
            self.back_up_keys(node)
        for node in NODES[:2]:
            self.w.node(node, "backup", "--data-only", backups.storage(self.w, "data"))
        self.await_ok()

    def step_2_the_one_node_of_a_signing_key_is_listed(self):
        self.add_policy("release", "--needs", "1,1", "--operations", "sign")
        self.w.on(OWNER, "secret", "put", "shop/release", "--token-key", self.w.node("n1", "key", "shop/release", "--policy", "release").out.strip())
        self.back_up_keys("n1")
        self.await_ok()
        self.assertRegex(self.status(code=0), r"(?s)\n  note +1 token key is in a single node's HSM.*\nok: .* the weakest tolerates 1 more")
        self.assertNotIn("at risk", self.status(code=0))
        self.assertRegex(self.status("--without", "n1", code=4), "\noutage: .* 1 of 2 secrets")
        self.assertRegex(self.status("--without", "n2"), "warning +2 secrets tolerate no further")

    def step_3_a_cluster_that_can_read_its_secrets_is_listed(self):
        w = self.w
        (command,) = [command for _, command in commands("platforms/kubernetes.md") if "policy new" in command]
        publisher = re.search(r"key: \"?([^\s\"}]+)", w.on("cluster", "connect", w.invitation, "--name", "prod-cluster").out)[1]
        factor = "\n".join(command.splitlines()[1:-1]).replace("PUBLISHER", publisher)
        self.add_policy("pods", "--guests", "--evidence", "/dev/stdin", stdin=factor.encode())
        (w.home("cluster") / "keys.json").write_text(jwt.jwks(pki.Ca("Example"), "p256 Cluster"))
        w.on("cluster", "issuer", "publish", "--name", "prod-cluster", "--issuer", re.search(r'"(https:.*?)"', factor)[1], "--jwks", "keys.json")
        w.on(OWNER, "secret", "put", "shop/web/db", "--policy", "pods", stdin=b"for pods")

        listed = self.await_ok()["access"]["alone"]
        self.assertEqual({(way["way"], way["policy"]) for way in listed},
                         {("token-key", "release"), ("erase", "release"), ("next-shares", "release"),
                          ("issuer", "pods"), ("signers", "pods")})
        self.assertRegex(self.status(), r"as the policies intend: .*the issuer of the signed tokens, prod-cluster")

    def step_4_an_expired_version_is_a_warning_until_it_is_renewed_or_removed(self):
        w = self.w
        for name in ("shop/renewed", "shop/removed"):
            w.on(OWNER, "secret", "put", name, "--policy", OWNER, "--expires", "3s", stdin=b"brief")
        until(lambda: self.status("--full").count("has expired at") == 2, 20, "both have expired")
        said = self.status("--full", code=0)
        self.assertRegex(said, r"\nwarning: .* 2 of 5 secrets have expired\. The rest can be opened\. This holds [^.]*\.\n")
        self.assertEqual(self.status().count("has expired at"), 1, "one cause has one line")
        self.status("--envelopes", code=0)
        self.assertIn("\noutage: ", self.status("--without", "n1", code=4), "they hide no other secret")

        w.on(OWNER, *re.search(r"shop/renewed of owner .*?`enfilade (document renew .*?)`", said)[1].split(), "--expires", "365d")
        w.on(OWNER, *re.search(r"`enfilade (secret rm shop/removed)`", said)[1].split(), "--yes")
        self.await_ok()
        self.assertEqual(w.on("web-1", "secret", "get", "shop/renewed").out, "brief")

    def step_5_the_page_draws_the_factors(self):
        w, page = self.w, self.w.home("carol") / "status.html"
        self.add_policy("backups", "--approvers", "alice,bob,carol", "--approvals", "2")
        w.on(OWNER, "secret", "put", "shop/backup", "--policy", "backups", stdin=b"backup key")
        self.add_policy_with_templates()
        self.await_ok()
        self.status("--html", page, code=0)

        browser = Browser(w.dir / "browser", w.env)
        self.addCleanup(browser.close)
        browser.open(page.as_uri())
        browser.picture("factors", 1280, 2000)
        drawn = dict(browser.run("[...document.querySelectorAll('figure')].map(f => [f.querySelector('b').innerText, "
                                 "[...f.querySelectorAll('.stage')].map(s => [...s.querySelectorAll('.factor')].map(e => e.innerText).join())])"))
        self.assertEqual([bool(re.search(r"2 .*people", stage)) for stage in drawn["backups"]], [True], drawn)
        self.assertNotIn("people", str(drawn[OWNER]))
        self.assertIn("tpm2 evidence", str(drawn[OWNER]))
        self.assertIn("jwt evidence", drawn["pods"][0])
        self.assertEqual(["10.0.0.0/8" in stage for stage in drawn["tiers"]], [False, True], "each template is drawn")

    def step_6_a_workload_that_asks_no_node_does_not_exit_with_0(self):
        for node in NODES[2:]:
            self.w.kill(node)
        self.assertNotIn("standby", self.status(code=4), "without a majority, nobody knows which signer is active")
        for node in NODES[:2]:
            self.w.kill(node)
        self.assertNotIn("backup.timer", self.status(code=4), "no node has said anything about backups")
        for options in ((), ("--json",), ("--watch",), ("--envelopes",), ("--all",)):
            with self.subTest(options):
                self.w.on("web-1", "network", "status", *options, code=4, seconds=10)
        self.assertIn("no node was asked", self.w.on("web-1", "network", "status", code=4).err)


if __name__ == "__main__":
    unittest.main()
