#!/usr/bin/python3
# readers_test: no change closes a secret, and no new version takes one from a reader, unless somebody has asked for that.
import base64
import contextlib
import hashlib
import json
import ssl
import unittest

import yaml
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

import wording
from changes import VALUE, Case
from founded import Founded
from story import story
from world import until

SUBJECT = "repo:example/shop:ref:refs/heads/main"
ISSUER_KEY = ec.generate_private_key(ec.SECP256R1()).public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
OWN_SECRETS = {"own_secrets": {"prefix": "shop/"}}
TPM = {"evidence": {"format": "tpm2", "pcrs": [{"index": "7", "values": ["00" * 32]}]}}


def names(*patterns):
    return {"device_name": {"patterns": list(patterns)}}


def token():
    return {"evidence": {"format": "jwt", "issuer": ["https://ci.example"], "subject": [SUBJECT], "keys": [base64.b64encode(ISSUER_KEY).decode()]}}


POLICIES = {"frank": names("web-1", "web-2"), "second": names("web-2"), "pattern": names("web-*"), "job": token(),
            "both": {"all": [names("web-1", "web-2"), token()]}, "late": names("web-1")}


@story
class Readers(Case):
    """web-1 and web-2 have no TPM. Each policy but `late` protects the secret shop/POLICY."""

    @classmethod
    def setUpClass(cls):
        cls.w = w = Founded("readers", tpm=False)
        cls.addClassCleanup(w.close)
        w.enroll("web-2", tpm=False)
        cls.first = yaml.safe_load((w.home("c1") / "policies/frank.yaml").read_text())
        for name, factors in POLICIES.items():
            cls.draft(name, factors)
        w.change("erin", "grace", "frank")
        for name in POLICIES.keys() - {"late"}:
            cls.put(f"shop/{name}", name)

    @classmethod
    def draft(cls, name, factors, **keys):
        stages = [stage | {"factors": json.loads(json.dumps(factors))} for stage in cls.first["stages"]]
        (cls.w.home("c1") / f"policies/{name}.yaml").write_text(yaml.safe_dump(cls.first | {"name": name, "stages": stages} | keys, sort_keys=False))

    @classmethod
    def put(cls, name, policy, *options, code=0):
        return cls.w.on("frank", "secret", "put", name, "--policy", policy, *options, stdin=VALUE.encode(), code=code)

    @contextlib.contextmanager
    def drafted(self, name, factors, **keys):
        path = self.w.home("c1") / f"policies/{name}.yaml"
        kept = path.read_text()
        self.draft(name, factors, **keys)
        try:
            yield
        finally:
            path.write_text(kept)

    def sign(self, change, *people):
        for who in people:
            self.w.on(who, "change", "sign", change["id"], "--wait", "0", code=None)

    def assert_waits_for(self, change, secret):
        def shown():
            return json.loads(self.w.on("alice", "change", "show", change["id"], "--json").out)
        until(lambda: shown()["report"] or shown()["state"] == "applied", 60, "the signer reacts")
        self.assertIn(f"does not list: 1, such as version 1 of secret {secret}", shown()["report"])

    def await_applied(self, change):
        until(lambda: self.states()[change["id"]] == "applied", 60, "the change is applied")
        self.w.settle()

    def step_1_each_factor_that_closes_a_secret_is_refused(self):
        bob = next(row["key"] for row in self.w.described["holders"] if row["name"] == "bob")
        approval = {"approvals": {"count": 1, "of": "people", "text": "Opens it", "within_s": 60}}
        own_request = {"approvers": [{"name": "people", "people": [{"key": bob, "devices": ["web-1", "web-2"]}]}]}
        cases = {"own secrets": ("frank", {"all": [POLICIES["frank"], OWN_SECRETS]}, {}),
                 "own secrets while another reader leaves": ("frank", {"all": [names("web-2"), OWN_SECRETS]}, {}),
                 "a TPM": ("second", {"all": [names("web-2"), TPM]}, {}),
                 "a token": ("second", {"all": [names("web-2"), token()]}, {}),
                 "a pattern": ("pattern", names("wbe-*"), {}),
                 "approvers": ("pattern", {"all": [names("web-*"), approval]}, own_request),
                 "a job beside a host": ("job", {"any": [token(), names("db-1")]}, {})}
        for case, (policy, factors, keys) in cases.items():
            with self.subTest(case), self.drafted(policy, factors, **keys):
                self.says(self.planned("--dry-run"), "secrets", f"Secret shop/{policy} of frank closes")
                refusal = self.w.plan("c1", code=2).err
                self.assertIn(wording.SECRETS_WOULD_CLOSE, refusal)
                self.assertNotIn("other nodes", refusal)

    def step_2_the_removal_of_a_named_reader_is_only_listed(self):
        cases = {"a name": ("second", names("db-1"), "web-2"), "a subject": ("job", names("db-1"), SUBJECT)}
        for case, (policy, factors, reader) in cases.items():
            with self.subTest(case), self.drafted(policy, factors):
                change = self.planned("--dry-run")
                self.assertEqual(change["outages"], 0)
                self.says(change, "access", f"{reader} can no longer open")
                self.says(change, "secrets", f"shop/{policy}")

    def step_3_a_job_beside_hosts_is_not_said_to_open(self):
        with self.drafted("second", {"any": [names("web-2"), token()]}):
            access = "\n".join(self.planned("--dry-run")["access"])
        self.assertNotRegex(access, "can now open|may open")
        self.assertRegex(access, f"{SUBJECT} cannot open .*enrolled")

        with self.drafted("job", {"any": [names("web-2"), token()]}):
            change = self.planned("--dry-run")
        self.assertEqual(change["outages"], 0)
        self.says(change, "access", f"{SUBJECT} can no longer open")
        self.says(change, "access", "web-2 can now open")
        self.assertNotIn("web-1", "\n".join(change["access"]))

        with self.drafted("second", {"all": [names("web-1", "web-2"), token()]}):
            access = "\n".join(self.planned("--dry-run")["access"])
        self.assertRegex(access, "(?s)web-1 can now open [^\n]*only with a token.*web-2 can no longer open [^\n]*without a token")

    def step_4_a_new_version_names_the_readers_that_it_loses(self):
        w, name = self.w, "shop/moved"
        stored = json.loads(self.put(name, "frank", "--json").out)
        stages = [f"--stage={stage['name']}:{stage['need']}:{','.join(stage['members'])}" for stage in stored["stages"]]
        for command in (("secret", "put", name), ("secret", "put", name, "--dry-run"), ("secret", "import", "shop/", "--replace"),
                        ("seal", "--id", stored["envelope"], "--generation", 9, "--operation", self.first["operations"][0], "--in", "-", *stages)):
            with self.subTest(command[:2]):
                done = w.on("frank", *command, "--policy", "second", "--earlier", "keep", stdin=b"moved=other", code=3)
                self.assertRegex(done.err, "web-1 could no longer open.*--allow-outage")
                self.assertTrue(self.opens("web-1", name))

        self.assertIn("web-1 and web-2 could no longer", self.put(name, "job", "--earlier", "keep", code=3).err)
        self.assertIn(f"{SUBJECT} could no longer", self.put("shop/job", "frank", "--earlier", "keep", code=3).err)
        self.assertIn("web-2 without a token could no longer", self.put(name, "both", "--earlier", "keep", code=3).err)
        moved = self.put(name, "second", "--earlier", "keep", "--allow-outage", "--json")
        self.assertEqual(moved.err.count("web-1"), 1, moved.err)
        self.assertEqual((self.opens("web-1", name), self.opens("web-2", name)), (False, True))

        self.assertEqual(self.put(name, "pattern", "--earlier", "keep").err.count("no longer"), 0)
        narrow = json.loads(moved.out)["version"]
        self.assertIn("web-1 could no longer open", w.on("frank", "secret", "rollback", name, narrow, code=3).err)
        self.assertTrue(self.opens("web-1", name))

    def step_5_the_signer_waits_for_a_secret_that_is_put_between_the_signatures(self):
        self.draft("late", {"all": [names("web-1"), OWN_SECRETS]})
        self.put("shop/web-1/key", "late")
        change = self.planned()
        self.sign(change, "grace")
        self.put("shop/late", "late")
        self.sign(change, "frank")
        self.assert_waits_for(change, "shop/late")
        self.assertTrue(self.opens("web-1", "shop/late"))

        self.put("shop/late", "frank", "--earlier", "withdraw")
        self.await_applied(change)
        self.assertTrue(self.opens("web-1", "shop/web-1/key"))

    def step_6_the_signer_does_not_wait_for_a_removal(self):
        self.draft("late", {"all": [names("web-2"), OWN_SECRETS]})
        change = self.planned()
        self.says(change, "secrets", "shop/web-1/key")
        self.sign(change, "grace")
        self.put("shop/web-1/later", "late")
        self.sign(change, "frank")
        self.await_applied(change)
        self.assertFalse(self.opens("web-1", "shop/web-1/later"))

    def step_7_the_option_lists_what_closes(self):
        self.draft("pattern", names("db-*"))
        change = self.planned("--allow-outage")
        self.says(change, "secrets", "Versions that the change allows to close: 2")
        self.sign(change, "grace", "frank")
        self.await_applied(change)
        self.assertFalse(self.opens("web-1", "shop/pattern"))

    def step_8_a_revocation_lists_only_what_has_no_other_reader(self):
        self.w.describe("workloads", "web-2")
        change = self.planned()
        said = "\n".join(change["secrets"])
        self.assertEqual((change["outages"], "shop/second" in said, "shop/frank" in said), (0, True, False), said)
        self.sign(change, "erin")
        self.await_applied(change)

    def step_9_the_signer_waits_if_a_device_ca_goes(self):
        w = self.w
        authority = hashlib.sha256(ssl.PEM_cert_to_DER_cert((w.home("erin") / ".config/enfilade/device-ca.pem").read_text())).hexdigest()
        self.draft("authority", {"device_ca": {"sha256": [authority]}})
        w.connect("judy", "--device-ca")
        w.describe("holders", "judy")
        w.change("alice", "bob", "grace", "frank")
        self.put("shop/authority", "authority")

        w.described["device_cas"].pop(0)
        self.assertIn(wording.SECRETS_WOULD_CLOSE, w.plan("c1", code=2).err)
        change = self.planned("--allow-outage")
        self.says(change, "secrets", "Secret shop/authority of frank closes")
        self.sign(change, "alice")
        self.put("shop/certified", "authority")
        self.sign(change, "bob")
        self.assert_waits_for(change, "shop/certified")

    def step_a_revoke_lists_what_closes(self):
        said = self.w.on("c1", "revoke", "web-1").err
        self.assertEqual(("shop/frank is now closed" in said, "shop/job" in said), (True, False), said)


if __name__ == "__main__":
    unittest.main()
