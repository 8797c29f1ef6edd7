# clusters_test: with several clusters in one policy, refusals and the status name the right one.
import re
import unittest

import yaml

from fake_evidence import jwt
from token_page import TokenPageTest
import world

ACCOUNT = "system:serviceaccount:shop:*"
OWN_URL, SHARED_URL = "https://managed.example", "https://kubernetes.example"
CLUSTERS = {"east": (SHARED_URL, "shop/"), "managed": (OWN_URL, "shop/managed/"), "west": (SHARED_URL, "shop/")}
SECRETS = {name: prefix + "web/db" for name, (_, prefix) in CLUSTERS.items()}


def named(text):
    return {name for name in CLUSTERS if re.search(rf"(issuer keys|or) {name}\b", text)}


class Clusters(TokenPageTest):
    def set_up_policy(self):
        signer = self.on("carol", "enfilade document vkey --key etc/key.pem --name carol").out.strip()
        factors = [{"all": [{"evidence": {"format": "jwt", "issuer": [url], "subject": [ACCOUNT],
                                          "issuer_keys": {"name": name, "threshold": 1, "signers": [signer]}}},
                            {"own_secrets": {"prefix": prefix, "subject": ACCOUNT}}]} for name, (url, prefix) in CLUSTERS.items()]
        (self.machines / "carol/factor.yaml").write_text(yaml.safe_dump({"any": factors}))
        self.on("carol", "enfilade policy new --defaults --guests --evidence factor.yaml --name pods >policies/pods.yaml")
        self.on("carol", "enfilade plan network.yaml --sign")
        self.sign_change()
        self.follow(("carol", f"enfilade secret put {secret} --policy pods") for secret in set(SECRETS.values()))
        for name, (url, _) in CLUSTERS.items():
            self.pod(name, f"p256 {name}", url)

    def pod(self, name, key, url):
        self.vm(name, {"jwt": lambda bind: jwt.token(self.issuer, bind, {"iss": url}, key=key)})

    def publish(self, name, key=None, options="", code=0):
        (self.machines / "carol/jwks.json").write_text(jwt.jwks(self.issuer, key or f"p256 {name}"))
        return self.on("carol", f"enfilade issuer publish --name {name} --issuer {CLUSTERS[name][0]} --jwks jwks.json {options}", code=code)

    def opens(self, *names):
        self.follow((name, f"enfilade secret get {SECRETS[name]}") for name in names)

    def hints(self):
        return "\n".join(re.findall(r"signed with a key[^\"]*", self.status()))

    def await_hints(self, *names):
        world.until(lambda: named(self.hints()) == set(names), 30, f"the status names the clusters {names}")

    def a_cluster_that_has_not_published(self):
        self.publish("east")
        explained = self.refusal("managed", SECRETS["managed"])
        self.assertEqual(named(explained), {"managed"})
        self.assertIn("has not published", explained)
        self.assertNotIn("not this caller's", explained)

    def a_new_key_under_an_issuer_of_its_own(self):
        self.publish("west")
        self.publish("managed", "p256 former")
        self.assertEqual(named(self.refusal("managed", SECRETS["managed"])), {"managed"})
        self.await_hints("managed")

    def a_new_key_under_a_shared_issuer(self):
        self.publish("managed")
        self.opens("managed")
        self.publish("east", "p256 former")
        self.assertEqual(named(self.refusal("east", SECRETS["east"])), {"east", "west"})
        self.await_hints("east", "west")

    def the_grants_of_other_clusters_do_not_end_a_hint(self):
        self.opens("west", "managed")
        self.await_hints("east")
        self.publish("east")
        self.opens("east")
        self.await_hints()

    def expired_keys_that_have_signed_the_token(self):
        self.publish("east", options="--valid 2s")
        world.until(lambda: self.on("east", "enfilade secret get shop/web/db", code=None).code == 3, 30, "the keys have expired")
        explained = self.refusal("east", SECRETS["east"])
        self.assertEqual(named(explained), {"east"})
        self.assertIn("have expired", explained)
        self.publish("east")

    def an_issuer_that_has_changed(self):
        self.pod("renamed", "p256 managed", "https://renamed.example")
        explained = self.refusal("renamed", SECRETS["managed"])
        self.assertEqual(named(explained), set())
        self.assertIn("does not list its issuer https://renamed.example", explained)
        world.until(lambda: "by an issuer" in self.hints(), 30, "the status has a hint")

    def advice_on_names_has_each_prefix(self):
        self.assertIn("shop/ITS-NAME/ or shop/managed/ITS-NAME/", self.on("managed", "enfilade secret get shop/web/db", code=3).err)
        self.assertIn("shop/CALLER/db or shop/managed/CALLER/db,", self.on("carol", "enfilade secret put shop/db --policy pods", code=3).err)

    def only_keys_that_verify_the_token_are_published(self):
        def write(key, url):
            token = jwt.sign(self.issuer, {"iss": url}, key)
            (self.machines / "carol/token").write_text(token + "\r\n")
            return token

        token = write("p256 east", SHARED_URL)
        self.publish("east", options="--token token")
        refused = self.publish("east", "p256 former", "--token token --out saved", code=3)
        self.assertRegex(refused.err, "no key in jwks.json has signed the token")
        self.assertNotIn(token.rpartition(".")[2], refused.out + refused.err)
        self.assertFalse((self.machines / "carol/saved").exists())

        write("p256 former", OWN_URL)
        self.assertIn("correct --issuer", self.publish("east", "p256 former", "--token token", code=3).err)
        for path in ("jwks.json", "/dev/null"):
            self.assertIn("does not hold a JWT", self.publish("east", "p256 former", f"--token {path}", code=2).err)
        self.opens("east")

    def test_three_clusters(self):
        self.set_up_policy()
        for step in (self.a_cluster_that_has_not_published, self.a_new_key_under_an_issuer_of_its_own, self.a_new_key_under_a_shared_issuer,
                     self.the_grants_of_other_clusters_do_not_end_a_hint, self.expired_keys_that_have_signed_the_token,
                     self.an_issuer_that_has_changed, self.advice_on_names_has_each_prefix, self.only_keys_that_verify_the_token_are_published):
            with self.subTest(step.__name__):
                step()


unittest.main()
