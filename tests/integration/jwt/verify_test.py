# verify_test: tests the format `jwt`, and the binding of Trustee's results, with `evidence verify`.
import base64
import hashlib
import hmac
import json
import unittest

from evidence_cases import BIND, CA, NOW, file, folder, made, run, verify
from fake_evidence import jwt, pki

NONCE = ("--nonce", hashlib.sha256(BIND).hexdigest())
OURS = jwt.binding(BIND)


def pinned(*keys):
    return "keys: " + json.dumps([base64.b64encode(CA.spki(key)).decode() for key in keys or [jwt.KEY]])


def factor(trust=None, more="", subject=jwt.SUBJECT):
    return file(f'evidence: {{format: jwt, issuer: ["{jwt.ISSUER}"], subject: ["{subject}"], {more}{trust or pinned()}}}\n')


def token(claims=None, **more):
    return jwt.token(CA, BIND, claims, **{"now": NOW, **more})


def said(parts, policy=None):
    answer = verify("jwt", folder(parts), "--policy", policy or factor(), *NONCE)
    return f"{answer['reason']}: {answer['text']}"


class Tokens(unittest.TestCase):
    def check(self, cases, policy=None):
        for number, (parts, expected) in enumerate(cases):
            with self.subTest(number=number, expected=expected):
                self.assertRegex(said(parts, policy), "^" + expected)

    def test_every_algorithm_verifies_only_with_its_own_kind_of_key(self):
        keys = (jwt.KEY, "p256 Issuer", "p384 Issuer", "ed25519 Issuer")
        self.check([(token(key=key), "ok") for key in keys[1:]] + [(token(header={"alg": alg}), "ok") for alg in ("RS256", "RS512", "PS384")] +
                   [(token(key=keys[1], header={"alg": "ES384"}), "signature"), (token(header={"alg": "ES256"}), "signature")],
                   factor(pinned(*keys)))

    def test_forged_tokens(self):
        header, payload, signature = token()["token.jwt"].decode().split(".")
        other = token({"sub": "someone"})["token.jwt"].decode().split(".")[2]
        hs256 = pki.b64url(b'{"alg":"HS256"}') + "." + payload
        twice = pki.b64url(b'{"sub":"a","sub":"b"}')
        own_key = json.loads(jwt.jwks(CA, "p256 Thief"))["keys"][0]
        texts = [(f"{header}.{payload}.{signature} \r\n", "ok"),
                 (f"{header}.{payload}.{other}", "signature"), (f"{header}.{payload}.", "signature"),
                 (pki.b64url(b'{"alg":"none"}') + f".{payload}.", "algorithm"),
                 (f"{hs256}.{pki.b64url(hmac.digest(CA.public_pem(jwt.KEY), hs256.encode(), 'sha256'))}", "algorithm"),
                 (f"{header}.{twice}.{signature}", "format.*unique keys"),
                 (f"{header}.{payload}", "format.*three parts")]
        self.check([({"token.jwt": text.encode()}, expected) for text, expected in texts])
        self.check([(token(key="p256 Thief", header={"jwk": own_key}), "signature"), (token(key=jwt.LEAF, header=jwt.x5c(CA)), "signature")])

    def test_malformed_oversized_and_expired_tokens(self):
        self.check([(token({"iss": None}), "format.*no issuer"), (token({"iss": [jwt.ISSUER]}), "format.*no issuer"),
                    (token({"exp": None}), "format.*no exp"), (token({"iat": None}), "format.*no iat"),
                    (token({"exp": "never"}), "format.*not a date"), (token(header={"crit": ["b64"]}), "format.*critical"),
                    (token({"filler": "x" * 25000}), "format.*longer than 32768"), (token({"ear.verifier-id": {}}), "format.*format ear"),
                    (token({"exp": NOW}), "time.*expired"), (token({"nbf": NOW + 600}), "time"), (token({"iat": NOW - 301}), "time.*max_age_s"),
                    (token({"iss": jwt.ISSUER + "/"}), "trust.*issuer"), (token({"sub": None}), "policy.*sub = not in the token"),
                    (token({"iss": "a\x1b[2J\u202e\nforged"}), r"trust.*issuer = a\?\[2J\?+forged"),
                    (token({"sub": jwt.SUBJECT + "\x1b[2J"}), r"policy.*web\?\[2J")])

    def test_where_the_binding_counts(self):
        runtime = {"x-ms-runtime": {"enfilade": OURS}}
        accepted = [{"aud": OURS}, {"aud": "enfilade", "eat_nonce": OURS}, {"aud": ["enfilade"], "eat_nonce": [OURS]}, {"aud": None, **runtime}]
        refused = [{"aud": jwt.binding(bytes(64))}, {"aud": [OURS, "https://kubernetes.default.svc"]}, {"aud": OURS.removeprefix("enfilade:")},
                   {"aud": "another verifier", "eat_nonce": OURS}, {"aud": None, "eat_nonce": OURS}, {"aud": None, "nonce": OURS},
                   {"aud": "another verifier", **runtime}, {"aud": []}]
        self.check([(token(claims), "ok") for claims in accepted] + [(token(claims), "nonce") for claims in refused])

    def test_a_chain_must_lead_to_the_pinned_root(self):
        other = pki.Ca("Example")
        self.check([(token(key=jwt.LEAF, header=jwt.x5c(CA)), "ok"), (token(header=jwt.x5c(CA)), "signature"), (token(), "chain.*x5c"),
                    (jwt.token(other, BIND, key=jwt.LEAF, header=jwt.x5c(other)), "trust"),
                    (token(key=jwt.LEAF, header=jwt.x5c(CA, valid=(NOW - 200, NOW - 100))), "time"),
                    (token(key=jwt.LEAF, header=jwt.x5c(CA, is_ca=True)), "key"), (token(header={"x5c": ["*"]}), "chain.*base64"),
                    (token(header={"x5c": ["AAAA"] * 13}), "chain.*1 to 12")], factor(f'roots: ["{jwt.root_hash(CA)}"]'))

    def test_rules_on_claims(self):
        rules = ('claims: [{path: [kubernetes.io, node], values: [a, "rack-1/*"]}, {path: [signatures, key_id], values: [k]}, '
                 '{path: [debug], values: ["false"]}, {path: [level], values: ["0"]}], ')
        good = {"kubernetes.io": {"node": "rack-1/7"}, "signatures": [{"key_id": "x"}, {"key_id": "k"}], "debug": False, "level": 0}
        changes = [({"kubernetes.io": {"node": "rack-10/7"}}, "kubernetes.io/node = rack-10/7"), ({"signatures": []}, "not in the token"),
                   ({"kubernetes.io": None, "kubernetes": {"io": {"node": "a"}}}, "not in the token"), ({"debug": True}, "debug = true"),
                   ({"kubernetes.io": {"node": "ab"}}, "node = ab"),
                   ({"debug": {}}, "not in the token"), ({"level": 1}, "level = 1"), ({"sub": "system:serviceaccount:shops:web"}, "shops")]
        self.check([(token(good), "ok")] + [(token(good | change), f"policy.*{text}") for change, text in changes],
                   factor(more=rules, subject="system:serviceaccount:shop:*"))

    def test_the_suggested_factor_pins_the_image(self):
        def space(digest):
            return {"token.jwt": jwt.sign(CA, jwt.confidential_space("enfilade", [OURS], digest), now=NOW).encode()}
        suggested = run("policy", "reference", "--from", folder(space("sha256:11")) / "token.jwt")
        self.assertEqual(suggested.returncode, 0, suggested.stderr)
        self.check([(space("sha256:11"), "ok"), (space("sha256:22"), "policy.*image_digest")], file(f"{suggested.stdout}  {pinned()}\n"))


class Trustee(unittest.TestCase):
    def reason(self, *runtime_data):
        submods = {f"cpu{i}": {"ear.status": "affirming", "ear.veraison.annotated-evidence": {"runtime_data_claims": data}}
                   for i, data in enumerate(runtime_data)}
        claims = {"eat_profile": "tag:github.com,2024:confidential-containers/Trustee", "eat_nonce": None, "submods": submods}
        return verify("ear", folder(made("ear", claims=claims)), "--trust-given", "--nonce", BIND.hex())["reason"]

    def test_every_submod_must_have_the_binding_in_its_runtime_data(self):
        ours, old = ({"enfilade": base64.b64encode(bind).decode()} for bind in (BIND, bytes(reversed(BIND))))
        self.assertEqual([self.reason(ours), self.reason(ours, ours)], ["ok", "ok"])
        for refused in ([old], [ours, old], [old, ours], [None, ours], [ours, None], [{"nonce": ours["enfilade"]}]):
            self.assertEqual(self.reason(*refused), "nonce", refused)


unittest.main()
