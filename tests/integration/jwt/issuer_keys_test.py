# issuer_keys_test: tests `enfilade issuer publish`, and how nodes use and refuse issuer keys.
import base64
import json
import time
import unittest

from fake_evidence import jwt, pki
from testnet import signer
from token_page import TokenPageTest
import wording
import world

OLD, NEW = jwt.KEY, "p256 Next"


class IssuerKeys(TokenPageTest):
    """Carol, Alice and Henry are the signers, and two are needed. Henry has no other role."""

    def publish(self, who, *keys, options="", code=0, issuer=jwt.ISSUER, name="ci"):
        (self.machines / who / "jwks.json").write_text(jwt.jwks(self.issuer, *keys))
        return self.on(who, f"enfilade issuer publish --name {name} --issuer {issuer} --jwks jwks.json {options}", code=code)

    def imported(self, note):
        """Gives Carol's nodes a note that the command would not have signed."""
        (self.machines / "carol/item").write_bytes(pki.pack(("jwt", {"issuer-keys.note": note.encode()})))
        done = self.on("carol", "enfilade collateral import item", code=None)
        self.assertNotEqual(done.code, 0)
        return done.err

    def note(self, who, signed_by=None, **changes):
        now = time.time()
        lines = {"enfilade": "issuer-keys/v1", "network": self.network, "name": "ci", "issuer": jwt.ISSUER, "signer": self.vkeys[who],
                 "issued_ms": int(now * 1000), "expires": time.strftime("%FT%TZ", time.gmtime(now + 3600)),
                 "key": base64.b64encode(self.issuer.spki("p256 Thief")).decode(), **changes}
        return signer(self.machines / (signed_by or who) / "etc/key.pem", who)("".join(f"{key}: {value}\n" for key, value in lines.items()))

    def opens(self, name):
        self.assertEqual(self.on(name, "enfilade secret get shop/ci").out, "open sesame")

    def set_up_policy(self):
        for name in ("henry", "mallory"):
            self.on("carol", f"openssl genpkey -algorithm ed25519 -out {name}.pem")
            self.person(name, self.machines / f"carol/{name}.pem")
        self.vkeys = {name: self.on(name, f"enfilade document vkey --key etc/key.pem --name {name}").out.strip()
                      for name in ("carol", "alice", "henry", "mallory")}
        keys = {"name": "ci", "threshold": 2, "signers": [self.vkeys[name] for name in ("carol", "alice", "henry")]}
        (self.machines / "carol/factor.yaml").write_text(
            f'evidence:\n  format: jwt\n  issuer: ["{jwt.ISSUER}"]\n  subject: ["{jwt.SUBJECT}"]\n  issuer_keys: {json.dumps(keys)}\n')
        self.on("carol", "enfilade policy new --defaults --guests --evidence factor.yaml --network example.net --owners OWNER --name ci "
                         "--operations ci >policies/ci.yaml && enfilade plan network.yaml --sign")
        self.sign_change()
        self.on("carol", "enfilade secret put shop/ci --policy ci")
        self.settle()
        for name, key in (("old", OLD), ("new", NEW), ("thief", "p256 Thief")):
            self.vm(name, {"jwt": lambda bind, key=key: jwt.token(self.issuer, bind, key=key)})

    def two_signers_are_needed(self):
        self.assertIn("has not published the issuer keys ci", self.refusal("old", "shop/ci"))
        self.assertRegex(self.on("carol", "enfilade network status --json", code=None).out, "(?s)collateral-missing.*enfilade issuer publish")
        self.publish("henry", OLD, "p256 Thief", options="--out first")
        self.assertIn("published as ci by only henry", self.refusal("old", "shop/ci"))
        other = self.note("alice", issuer="https://other.example", key=base64.b64encode(self.issuer.spki(OLD)).decode())
        (self.machines / "carol/item").write_bytes(pki.pack(("jwt", {"issuer-keys.note": other.encode()})))
        self.on("carol", "enfilade collateral import item")
        self.assertIn("by only henry", self.refusal("old", "shop/ci"))
        self.assertEqual(json.loads(self.publish("alice", OLD, options="--json").out)["keys"][0]["id"], jwt.key_id(OLD))
        self.opens("old")
        self.assertIn("by only henry", self.refusal("thief", "shop/ci"))
        self.assertIn("shop/ci", self.on("old", "enfilade list shop/ci").out)

    def a_mistyped_issuer_replaces_nothing(self):
        self.assertIn(f"as the policy has it ({jwt.ISSUER})", self.publish("alice", OLD, issuer=jwt.ISSUER + "/", code=3).err)
        self.opens("old")

    def keys_are_read_as_issuers_publish_them(self):
        def publish(*keys):
            (self.machines / "alice/jwks.json").write_text(json.dumps({"keys": keys}))
            return self.on("alice", f"enfilade issuer publish --name ci --issuer {jwt.ISSUER} --jwks jwks.json --json")
        good = json.loads(jwt.jwks(self.issuer, OLD))["keys"][0]
        certified = {"kty": "RSA", "x5c": [base64.b64encode(self.issuer.certificate(OLD, jwt.ROOT)).decode()]}
        padded = good | {"n": base64.urlsafe_b64encode(b"\0" + self.issuer.modulus(OLD)).decode(), "key_ops": ["verify"]}
        done = publish({"kty": "AKP", "alg": "ML-DSA-65", "pub": "AAAA"}, good | {"key_ops": ["encrypt"]}, good | {"alg": "RSA-OAEP"},
                       certified, padded)
        self.assertRegex(done.err, "(?s)key 1 is skipped: it is not RSA.*key 2 is skipped.*key_ops.*key 3 is skipped: its `alg`")
        self.assertEqual([one["number"] for one in json.loads(done.out)["skipped"]], [1, 2, 3])
        self.assertEqual([key["key"] for key in json.loads(done.out)["keys"]], [base64.b64encode(self.issuer.spki(OLD)).decode()] * 2)
        publish(good | {"alg": "PS256"})
        self.assertIn("by only henry", self.refusal("old", "shop/ci"))
        publish(good | {"alg": "RS256"})
        self.opens("old")

    def status_names_a_policy_without_pcr_12(self):
        before = self.on("carol", "enfilade network status", code=None)
        self.assertNotIn("PCR 12", before.out)
        pcrs = [{"index": index, "values": ["ab" * 32]} for index in (4, 11)]
        (self.machines / "carol/boot.yaml").write_text(f"evidence:\n  format: tpm2\n  pcrs: {json.dumps(pcrs)}\n")
        self.on("carol", "enfilade policy new --defaults --evidence boot.yaml --network example.net --owners OWNER --name boot "
                         "--workloads '*' --operations boot >policies/boot.yaml && enfilade plan network.yaml --sign")
        self.sign_change()
        self.assertRegex(self.on("carol", "enfilade network status", code=before.code).out, rf"policy boot: {wording.PCR_11_WITHOUT_12}\s+12")

    def a_rotation_needs_no_policy_and_cannot_be_undone(self):
        self.assertIn("if the issuer has a new key", self.refusal("new", "shop/ci"))
        self.publish("henry", NEW)
        self.publish("carol", NEW)
        self.opens("new")
        self.assertIn("1 older", self.on("henry", "enfilade collateral import first").out)
        self.assertIn("by only alice", self.refusal("old", "shop/ci"))

    def nodes_refuse_foreign_notes(self):
        self.assertIn("no policy in force lists your key", self.publish("henry", NEW, name="other", code=3).err)
        far = time.strftime("%FT%TZ", time.gmtime(time.time() + 400 * pki.DAY))
        for note, expected in ((self.note("mallory"), wording.SIGNER_NOT_LISTED), (self.note("alice", name="other"), wording.NO_CURRENT_POLICY),
                               (self.note("alice", signed_by="mallory"), "alice has not signed"),
                               (self.note("alice", network="other.example"), "for the network other.example"),
                               (self.note("alice", issued_ms=int(time.time() + 1800) * 1000), "not valid yet"),
                               (self.note("alice", expires=far), "within 366 days"), (self.note("alice", key="!"), "base64"),
                               (self.note("alice", key="AAAA" + "\nkey: AAAA" * 32), "more than 32 keys"),
                               (self.note("alice", issuer="x" * 50000), "more than 49152 bytes")):
            self.assertIn(expected, self.imported(note))
        self.refusal("thief", "shop/ci")

    def a_set_expires(self):
        self.publish("carol", NEW, options="--out a --valid 1h")
        self.publish("henry", NEW, options="--out ../carol/b --valid 2h")
        for later_s, code, expected in ((1, 0, "accept"), (3700, 3, "by only henry"), (7300, 3, "have expired")):
            parts = jwt.token(self.issuer, bytes(64), key=NEW, now=int(time.time()) + later_s)
            (self.machines / "carol/token.jwt").write_bytes(parts["token.jwt"])
            self.assertIn(expected, self.on("carol", "cat a b >both && enfilade evidence verify --format jwt --policy factor.yaml --collateral both "
                                                     f"--at {int(time.time()) + later_s} token.jwt", code=code).out)

    def a_node_that_missed_a_set_fetches_it(self):
        def issued(node):
            listed = json.loads(self.on("carol", "enfilade collateral list --json").out)
            return next(str(one["items"]) for one in listed if one["node"] == node)
        self.w.node("n1", "stop")
        self.assertIn("some nodes lack the issuer keys", self.publish("henry", NEW, options="--valid 3h", code=4).err)
        self.w.node("n1", "start")
        world.until(lambda: issued("n1") == issued("c1"), 150, "n1 has the newest sets")

    def a_revoked_signer_does_not_count(self):
        self.opens("new")
        self.person("status", self.key_of("c1"))
        self.on("status", "enfilade document status --revoke-issuer-signer henry")
        self.settle()
        self.assertRegex(self.refusal("new", "shop/ci"), r"(?s)henry \(revoked\).*by only carol")
        self.assertIn("henry is revoked", self.on("carol", "enfilade policy lint policies/ci.yaml", code=None).out)
        self.assertIn("or the key is revoked", self.imported(self.note("henry")))

    def test_nodes_follow_the_signers(self):
        self.set_up_policy()
        self.two_signers_are_needed()
        self.a_mistyped_issuer_replaces_nothing()
        self.keys_are_read_as_issuers_publish_them()
        self.status_names_a_policy_without_pcr_12()
        self.a_rotation_needs_no_policy_and_cannot_be_undone()
        self.nodes_refuse_foreign_notes()
        self.a_set_expires()
        self.a_node_that_missed_a_set_fetches_it()
        self.a_revoked_signer_does_not_count()

    def test_unusable_key_sets_are_named(self):
        good = json.loads(jwt.jwks(self.issuer, OLD))["keys"][0]
        for text, expected in (("<html>", "line 1.*not valid JSON"), ('{"jwks_uri": "x"}', "download its jwks_uri"), ("[]", "no list `keys`"),
                               ([], "no signing key"), ([good | {"use": "enc"}], "no signing key"), ([good, good | {"d": "AA"}], "key 2.*private"),
                               ([good | {"n": good["n"][:172]}], "2048 to 4096"), ([good | {"kid": "a\nkey: AAAA"}], "its kid"),
                               ([good] * 33, "at most 32")):
            (self.machines / "carol/jwks.json").write_text(text if isinstance(text, str) else json.dumps({"keys": text}))
            self.assertRegex(self.on("carol", "enfilade issuer publish --name ci --issuer x --jwks jwks.json", code=2).err, expected)


unittest.main()
