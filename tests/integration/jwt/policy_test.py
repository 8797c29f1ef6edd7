# policy_test: tests how the policy tools treat signed tokens and SPIFFE ids.
import base64
import hashlib
import json
import time
import unittest

import wording
from evidence_cases import file, run


def vkey(name):
    key = b"\x01" + bytes.fromhex({"ann": "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a",
                                   "bob": "3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c",
                                   "cy": "fc51cd8e6218a1a38da47ed00230f0580816ed13ba3303ac5deb911548908025"}[name])  # from RFC 8032
    return f"{name}+{hashlib.sha256(name.encode() + bytes([10]) + key).hexdigest()[:8]}+{base64.b64encode(key).decode()}"


def token(subject="repo:shop/web:*", threshold=2, signers="ann bob", issuer="https://issuer.example", **more):
    keys = {"name": "ci", "threshold": threshold, "signers": [vkey(name) for name in signers.split()]}
    given = {"format": "jwt", "issuer": [issuer], "subject": [subject], "issuer_keys": keys, **more}
    return {"evidence": {key: value for key, value in given.items() if value is not None}}


def names(*patterns):
    return {"device_name": {"patterns": patterns}}


def own(subject="repo:shop/web:*", prefix="shop/"):
    return {"own_secrets": {"prefix": prefix, "subject": subject}}


def policy(factors, version=1):
    issued, expires = (time.strftime("%FT%TZ", time.gmtime(time.time() + days * 86400)) for days in (0, 30))
    stages = "".join(f"  - {{name: {name}, need: 1, audit: local, factors: {json.dumps(factors)}}}\n" for name in ("gate", "final"))
    return file(f"enfilade: policy/v1\nnetwork: example.net\nname: p\nversion: {version}\nissued: {issued}\nexpires: {expires}\n"
                f'operations: [p]\nowners: ["{vkey("ann")}"]\nchain_lifetime_s: 600\nstages:\n{stages}')


def remarks(*words):
    done = run("policy", *words, "--json")
    assert done.stdout, done.stderr
    return json.loads(done.stdout)["remarks"]


def lint(factors):
    return {remark["code"]: remark["text"] for remark in remarks("lint", policy(factors))}


class Policies(unittest.TestCase):
    def test_incomplete_factors_are_refused(self):
        for factors, expected in ((token(issuer_keys=None), "exactly one of the keys issuer_keys, keys, roots"),
                                  (token(roots=["00" * 32]), "exactly one"), (token(threshold=3), "threshold"), (token("*"), r"begin with \*"),
                                  (token(signers="ann ann"), "signers"), (token("a*b*"), r"at most one \*"),
                                  ({"evidence": {"format": "jwt", "issuer": ["i"], "roots": ["00" * 32]}}, "subject: missing"),
                                  ({"evidence": {"format": "jwt", "subject": ["s"], "roots": ["00" * 32]}}, "issuer: missing"),
                                  ({"evidence": {"format": "snp", "measurement": ["00" * 48], "subject": ["s"]}}, wording.NO_SUCH_FORMAT_KEY),
                                  *((names(*bad), "must be like spiffe://") for bad in (
                                      ["spiffe://example.org/web", "web-1"], ["spiffe://*"], ["spiffe://example.org"], ["spiffe://example.org/a*"],
                                      ["spiffe://example.org/a/../b"], ["spiffe://Example.org/a"], ["spiffe://example.org/*/a"]))):
            done = run("policy", "lint", policy(factors))
            self.assertNotEqual(done.returncode, 0, factors)
            self.assertRegex(done.stdout + done.stderr, expected)

    def test_own_secrets_needs_a_prefix_one_star_and_one_token(self):
        for factors, expected in ((own(), "exactly one evidence"), ({"any": [token(), own()]}, "exactly one evidence"),
                                  ({"all": [token(), token("repo:other"), own()]}, "exactly one evidence"),
                                  *(({"all": [token(), own(bad)]}, "own_secrets.subject") for bad in ("web", "a*b*", "a" * 124 + "*")),
                                  *(({"all": [token(), own(prefix=bad)]}, "own_secrets.prefix") for bad in ("shop", "/", "Shop/", "a//", "a/" * 63))):
            done = run("policy", "lint", policy(factors))
            self.assertNotEqual(done.returncode, 0, factors)
            self.assertIn(expected, done.stdout + done.stderr)

    def test_diff_knows_when_own_secrets_admits_more(self):
        def diff(*factors):
            said = remarks("diff", policy({"all": [token(), own()]}), policy({"all": list(factors)}, 2))
            return {remark["topic"]: remark["text"] for remark in said if remark["code"] == "factors"}
        self.assertEqual(set(diff(token(), own(), {"network": {"cidrs": ["10.0.0.0/8"]}})), {"stricter"})
        for factors, example in (([token()], "another caller's secret"), ([token(), own(prefix="pay/")], "for pay/*/*")):
            self.assertIn(example, diff(*factors)["weaker"])

    def test_a_case_names_its_secret(self):
        cases = [{"name": "own", "secret": "shop/main/db", "expect": "released"},
                 {"name": "foreign", "secret": "shop/test/db", "expect": "refused", "reason": "policy"}]
        given = {"enfilade": "cases/v1", "usual": {"shows": [token("repo:shop/web:main")]}, "cases": cases}
        done = run("policy", "test", policy({"all": [token(), own()]}), file(json.dumps(given)))
        self.assertEqual((done.returncode, done.stdout.count("ok  ")), (0, 2), done.stdout + done.stderr)

    def test_lint_says_what_a_token_does_not_prove_and_who_can_forge_one(self):
        said = lint(token())
        self.assertIn("proves no TEE", said["token-only"])
        self.assertRegex(said["issuer-signers"], "^2 of .*forge any token: ann, bob$")
        self.assertIn("own cluster", lint(token(threshold=1))["issuer-signers"])
        self.assertRegex(said["issuer-role"], "^ann .* owner role")
        self.assertFalse({"token-subject", "token-claims"} & set(said))
        self.assertNotIn("token-only", lint({"all": [token(), {"evidence": {"format": "nitro", "pcrs": [{"index": 0, "values": ["11" * 48]}]}}]}))
        for subject in ("repo:shop*", "repo:*", "system:serviceaccount:*:web"):
            self.assertIn("token-subject", lint(token(subject)), subject)
        for issuer in ("https://confidentialcomputing.googleapis.com", "https://token.actions.githubusercontent.com"):
            self.assertIn("token-claims", lint(token(issuer=issuer)))

    def test_lint_finds_own_secrets_that_no_token_meets(self):
        shop = "system:serviceaccount:shop:"
        for admitted, subject, warns in ((shop + "*", shop + "*", False), (shop + "web", shop + "*", False), (shop + "app-*", shop + "*", False),
                                         (shop + "*", shop + "app-*", False), (shop + "a*-b", shop + "*", False),
                                         ("repo:shop/web:*", "repo:shop/*:main", False), (shop + "*", "system:serviceaccount:*:web", False),
                                         (shop + "*", "system:serviceaccount:shpo:*", True), (shop + "*", "system:serviceaccount:shop*", True),
                                         (shop + "*", "system:serviceaccount:*", True), (shop + "*", "*", True), (shop + "Web", shop + "*", True),
                                         ("repo:shop/*:main", "repo:shop/*:mian", True)):
            self.assertEqual("own-subject" in lint({"all": [token(admitted), own(subject)]}), warns, (admitted, subject))

    def test_lint_finds_own_secrets_without_the_subject_of_its_token(self):
        plain, enrolled = {"own_secrets": {"prefix": "shop/"}}, {"device": "enrolled"}
        for factors in ({"all": [token(), plain]}, {"all": [{"any": [token(), token("repo:shop/api:*")]}, plain]},
                        {"any": [{"all": [token(), own()]}, {"all": [token("repo:shop/api:*"), plain]}]}):
            self.assertIn("has no `subject`", lint(factors).get("own-subject", ""), factors)
        for factors in (plain, {"all": [token(), enrolled, plain]}, {"any": [{"all": [token(), own()]}, {"all": [enrolled, plain]}]}):
            self.assertNotIn("own-subject", lint(factors), factors)

    def test_lint_asks_for_a_confidential_vm_and_distrusts_claims_that_a_pod_chooses(self):
        for models, warns in (([], True), (["GCP_*"], True), (["GCP_AMD_SEV", "GCP_SHIELDED_VM"], True), (["GCP_AMD_SEV*", "GCP_INTEL_TDX"], False)):
            claims = [{"path": ["hwmodel"], "values": models}] if models else None
            self.assertEqual("token-hwmodel" in lint(token(issuer="https://confidentialcomputing.googleapis.com", claims=claims)), warns, models)
        self.assertIn("chooses the pod and node", lint(token(claims=[{"path": ["kubernetes.io", "node", "name"], "values": ["a"]}]))["token-claims"])

    def test_lint_warns_of_measurements_that_miss_a_part_of_the_boot(self):
        def pcrs(*indexes, of="tpm2", size=32, **more):
            listed = [{"index": index, "values": [("00" if index > 11 else "ab") * size]} for index in indexes]
            return {"format": of, "pcrs": listed, **more}

        def builds(*measures):
            return {"name": "web", "signers": [vkey("ann")], "threshold": 1, "least_version": 1, "measures": measures}

        def tdx(*keys):
            return {"format": "tdx", **{key: ["ab" * 48] for key in ("mrtd", *keys)}}

        def phases(*names):
            values = [b"\xab" * 32]
            for name in names:
                values.append(hashlib.sha256(values[-1] + hashlib.sha256(name.encode()).digest()).digest())
            factor = pcrs(4, 12)
            factor["pcrs"].insert(1, {"index": 11, "values": [value.hex() for value in values]})
            return factor
        gap = {"no-command-line"}
        for factor, expected in ((pcrs(4, 11), gap), (pcrs(4, 11, 12), set()), (pcrs(7, builds=builds("pcrs.4", "pcrs.11")), gap),
                                 (pcrs(7, 12, builds=builds("pcrs.11")), set()), (pcrs(7, builds=builds("pcrs.11", "pcrs.12")), set()),
                                 (pcrs(4, 7, of="nitrotpm", size=48), gap), (pcrs(4, 7, 12, of="nitrotpm", size=48), set()),
                                 (tdx("rtmr1"), gap), (tdx("rtmr2"), {"no-loader-rtmr"}), (tdx("rtmr1", "rtmr2"), set()),
                                 (phases("enter-initrd"), {"no-phases"}), (phases("enter-initrd", "leave-initrd"), {"no-verity"})):
            self.assertEqual(set(lint({"evidence": factor})) & {*gap, "no-loader-rtmr", "no-verity", "no-phases"}, expected, factor)

    def test_a_token_does_not_stand_in_for_the_tee_of_a_gpu(self):
        gpu = {"evidence": {"format": "nvidia", "measurements": [{"index": 2, "values": ["11" * 48]}]}}
        self.assertIn("require a TEE's evidence", run("policy", "lint", policy({"all": [token(), gpu]})).stderr)

    def test_lint_asks_for_the_ca_of_a_spiffe_id(self):
        said = lint(names("spiffe://example.org/web"))
        self.assertLessEqual({"spiffe-ca", "not-enrolled"}, set(said))
        self.assertNotIn("spiffe-ca", lint({"all": [names("spiffe://example.org/web"), {"device_ca": {"sha256": ["11" * 32]}}]}))

    def test_diff_finds_the_weaker_policy(self):
        def topics(was, now):
            return {remark["topic"] for remark in remarks("diff", policy(was), policy(now, 2)) if remark["code"] == "factors"}
        rule = [{"path": ["a", "b"], "values": ["c"]}]
        for strict, loose in ((token(), token(threshold=1)), (token(), token(signers="ann bob cy")), (token("repo:shop/web:main"), token()),
                              (token(), token("repo:shop/*")), (token(claims=rule), token()), (token(), token(max_age_s=900)),
                              (names("spiffe://example.org/a/b"), names("spiffe://example.org/a/*"))):
            self.assertEqual((topics(strict, loose), topics(loose, strict)), ({"weaker"}, {"stricter"}), loose)
        self.assertEqual(topics(token(), token(signers="bob ann")), set())
        for was, now in ((token(), token(subject_claim=["actor"])), (token(), token(issuer_keys=None, roots=["11" * 32])),
                         (names("web-1"), names("spiffe://example.org/web-1"))):
            self.assertEqual(topics(was, now), {"weaker", "stricter"}, now)

    def test_cases_can_show_a_token_and_a_spiffe_id(self):
        cases = [("released", "repo:shop/web:main", "a/b"), ("refused", "repo:shop/other:main", "a/b"), ("refused", "repo:shop/web:main", "ab")]
        rows = [{"name": f"case {i}", "expect": expect, "shows": [token(subject)], "spiffe_id": f"spiffe://example.org/{path}"}
                for i, (expect, subject, path) in enumerate(cases)]
        done = run("policy", "test", policy({"all": [token(), names("spiffe://example.org/a/*")]}),
                   file(f"enfilade: cases/v1\ncases: {json.dumps(rows)}\n"))
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


unittest.main()
