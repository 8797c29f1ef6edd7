#!/usr/bin/python3
# fitted_test: `reseal --fitted` seals a value only under a policy version that its owner has signed.
import json
import unittest

import connected
import named_network
import testnet
from testnet import stage


class Consent(unittest.TestCase):
    def setUp(self):
        self.w = testnet.Network("consent", mirrors=False, rules=testnet.stages(stage("gate")), sealed_to=())
        self.net = connected.Connected(network=self.w)
        self.addCleanup(self.net.close)
        self.owner = self.net.person("owner-dba")
        self.owner.run("secret", "put", "db/value", stdin=b"open sesame")

    def publish(self, name, version, verb, *roles, rules=None):
        path = self.w.dir / f"{name}.policy"
        text = self.w.policy_text(rules or self.w.rules, name, None, version)
        path.write_text(text.replace(f"\nname: {name}\n", f"\nname: {name}\n# Policy {name} {verb} the names *\n"))
        self.w.sign(path, *roles)
        self.net.person("policy").run("network", "publish", path)
        self.net.person("status").run("document", "status", "--allow-outage")
        return path

    def fit(self, old_is_signed=True, fitted_is_signed=True):
        self.publish("plain", 2, "used to serve", "policy", *["owner-dba"] * old_is_signed)
        self.publish("fitted", 1, "serves", "policy", *["owner-dba"] * fitted_is_signed)

    def reseal(self):
        done = self.owner.run("reseal", "--fitted", "--publish", "--json", "--owner-key", self.owner.key, "--out", "resealed",
                              "--config", self.w.config(), code=None)
        self.assertTrue(done.out, done.err)
        return [json.loads(line) for line in done.out.splitlines()]

    def policies(self):
        return {row["name"]: row["policy"] for row in json.loads(self.owner.run("secret", "list", "--json").out)["secrets"]}

    def assert_stays(self):
        [row] = self.reseal()
        self.assertEqual(row["outcome"], "failed", row)
        self.assertEqual((row["error"], self.policies(), list(self.owner.home.glob("resealed/*"))), ("policy", {"db/value": "plain"}, []))

    def test_an_unsigned_fitted_policy_gets_no_value(self):
        self.fit(fitted_is_signed=False)
        self.assert_stays()

        self.publish("fitted", 2, "serves", "policy", "owner-dba")
        self.assertEqual([row["outcome"] for row in self.reseal()], ["resealed"])
        self.assertEqual(self.policies(), {"db/value": "fitted"})

    def test_an_unsigned_line_makes_no_policy_old(self):
        self.fit(old_is_signed=False)
        self.assert_stays()

    def store(self, name, *options, policy=None, stage_lines=""):
        """Publishes a version that `secret put` cannot make here."""
        w, path = self.w, self.w.dir / f"sealed-{named_network.id_of(self.w, name)}.note"
        self.owner.run("secret", "list")  # fetches the documents
        self.owner.run("seal", "--operation", "unlock", "--id", named_network.id_of(w, name), "--policy", policy or w.policy,
                       "--stage", "gate:1:n3", "--owner-key", self.owner.key, "--offline", "--out", path, *options)
        text = path.read_text().split("\n\n")[0].replace("\nissued: ", f"\n# secret-name: {name}\nissued: ") + "\n"
        text = text.replace("    members:\n", f"{stage_lines}    members:\n")
        path.write_text(testnet.signer(w.owner_key, f"{w.domain}/owner/dba")(text))
        self.owner.run("network", "publish", path)

    def test_a_signing_key_and_a_pinned_version_stay(self):
        public = self.w.dir / "public.pem"
        public.write_text(self.w.token_key("n3", named_network.id_of(self.w, "db/key"), "sign").out)
        self.store("db/key", "--use", "sign", "--public-key", public)
        measured = self.publish("measured", 1, "used to serve", "policy", "owner-dba",
                                rules=testnet.stages(stage("gate", testnet.pcr(7, "ab" * 32))))
        self.store("db/pinned", "--in", public, policy=measured,
                   stage_lines=f"    pin:\n      - {{format: tpm2, claim: pcrs.7, value: {'ab' * 32}}}\n")
        self.fit()
        self.assertCountEqual([row["outcome"] for row in self.reseal()], ["resealed", "unchanged", "unchanged"])
        self.assertEqual(self.policies(), {"db/value": "fitted", "db/key": "plain", "db/pinned": "measured"})


if __name__ == "__main__":
    unittest.main()
