# page_test: a CI job admits and the status key revokes builds as deploy/manual/guides/images.md says, and the policy tools explain who can do so.
import base64
import hashlib
import json
import unittest

from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from enfilade_ref import note
from fake_evidence import every
from platform_page import PageTest, commands
import wording
import world

IMAGES = {version: hashlib.sha384(b"image %d" % version).digest() for version in (41, 42)}
A, B, C = (note.vkey_text(note.seed_key(bytes([i]) * 32, name)[1]) for i, name in enumerate(("alice", "bob", "carol")))
PINNED = f'format: snp, measurement: ["{IMAGES[41].hex()}"]'


def builds(signers=(A, B), threshold=2, least=5, name="web", measures="measurement, host_data", of="snp"):
    return (f"format: {of}, builds: {{name: {name}, signers: [{', '.join(signers)}], threshold: {threshold}, least_version: {least}, "
            f"measures: [{measures}]}}")


def pcr11(*keys, index=7):
    listed = ", ".join(f'"{base64.b64encode(key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)).decode()}"'
                       for key in keys)
    return f'format: tpm2, pcrs: [{{index: {index}, values: ["{"ab" * 32}"]}}], pcr11_keys: [{listed}]'


class Builds(PageTest):
    def on(self, name, command, code=0):
        result = super().on(name, command, code)
        if "document key" in command:
            self.words["CI_KEY"] = result.out.strip()
        return result

    def sign(self, words, code=0, key="ci.pem"):
        return self.on("ci", f"enfilade build sign {words} --key {key} --invitation INVITATION", code)

    def test_the_page(self):
        self.person("c1", self.key_of("c1"))
        for version, image in IMAGES.items():
            self.words[f"MEASUREMENT_{version}"] = image.hex()
            self.vm(f"vm-{version}", {"snp": lambda bind, image=image: every.evidence(self.ca, "snp", bind, image)})
        self.on("carol", "enfilade-collateral --out collateral . && enfilade collateral import collateral")
        self.follow(commands("guides/images.md", "Name the build signers"))
        sign, get = (command for _, command in commands("guides/images.md", "Sign each build"))
        self.follow([("ci", sign), ("vm-41", get), ("vm-42", f"{get} # refused"), ("ci", sign.replace("41", "42")), ("vm-42", get)])
        self.follow([*commands("guides/images.md", "Retire a build"), ("vm-42", get)])
        self.assertEqual(self.opened, ["vm-41", "vm-42", "vm-42"])
        self.assertIn(f"version 41, but {wording.BUILD_REVOKED}", self.said[-2][2].out)
        self.assertEqual(sorted(path.name for path in (self.machines / "ci").iterdir()), ["ci.pem", "etc", "tree"], "the job keeps no state")

        listed = json.loads(self.on("carol", "enfilade build list web --json").out)
        self.assertEqual([(b["version"], b["state"], b["signer"]) for b in listed], [(41, "revoked", "ci"), (42, "valid", "ci")])
        self.on("carol", "enfilade audit report --json >report.json", code=None)
        report = (self.machines / "carol/report.json").read_text()
        for statement in listed:
            self.assertIn(statement["hash"], report)
        [name] = {row["secret"] for row in json.loads(report) if "builds" in row}
        self.assertRegex(self.on("carol", f"enfilade audit report --secret {name}", code=None).out, r"granted +1 .*build web@42")
        self.check_signing(listed[1]["hash"])
        self.person("signer", self.machines / "ci/ci.pem")
        self.on("signer", "enfilade build list")
        self.assertIn("does not have the right", self.on("signer", "enfilade collateral import ../carol/collateral", code=3).err)

        self.on("c1", "enfilade document status --revoke-build wbe@42", code=2)
        self.publish_a_policy_whose_signer_is_also_called_ci()
        self.assertIn("several keys have the name", self.on("c1", "enfilade document status --revoke-build-signer ci", code=2).err)
        self.on("c1", "enfilade document status --revoke-build-signer CI_KEY")
        self.assertIn("ci's key is revoked", self.refusal("vm-42", "shop/web"))
        self.assertIn("or it is revoked", self.sign("web 43 --format snp --value measurement=MEASUREMENT_42", code=3).err)

    def publish_a_policy_whose_signer_is_also_called_ci(self):
        namesake = note.vkey_text(note.seed_key(bytes(32), "ci")[1])
        (self.machines / "carol/factor.yaml").write_text(f"evidence: {{{builds((namesake,), 1, name='db')}}}\n")
        self.on("carol", "enfilade policy new --defaults --guests --evidence factor.yaml --network example.net --owners OWNER --name db "
                         "--operations db >policies/db.yaml && enfilade plan network.yaml --sign")
        self.sign_change()

    def check_signing(self, hash_42):
        again = self.sign(f"web 42 --format snp --value measurement={IMAGES[42].hex().upper()} --json")
        self.assertEqual(json.loads(again.out)["hash"], hash_42)
        self.assertEqual(self.sign("web 42 --format snp --value measurement=MEASUREMENT_41 --json", code=5).error, "equivocation")
        offline = ("enfilade build sign web 42 --format snp --value measurement=MEASUREMENT_{} --key ../ci/ci.pem --network example.net "
                   "--expires 90d --out web.build && enfilade collateral import web.build")
        self.assertIn("this key has already published web 42", self.on("carol", offline.format(41), code=5).err)
        self.on("carol", offline.format(42))
        self.assertIn(wording.SIGNER_NOT_LISTED, self.sign("db 1 --format snp --value measurement=MEASUREMENT_41", code=3).err)
        self.assertIn(f"96 {wording.HEX_DIGITS}", self.sign("web 43 --format snp --value measurement=abcd", code=2).err)
        self.assertIn("which has: measurement", self.sign("web 43 --format snp --value mrtd=MEASUREMENT_41", code=2).err)
        self.on("ci", "openssl genpkey -algorithm ed25519 -out stranger.pem")
        self.assertIn("builds.signers", self.sign("web 43 --format snp --value measurement=MEASUREMENT_41", code=3, key="stranger.pem").err)
        (self.machines / "carol/values.yaml").write_text(f'evidence:\n  format: snp\n  id_key_digest: ["{IMAGES[41].hex()}"]\n  min_snp: 3\n')
        incomplete = self.on("carol", "enfilade build sign web 43 --from values.yaml --key ../ci/ci.pem")
        self.assertIn("also requires a value for measurement", incomplete.err)
        self.assertIn("also requires a value for measurement", self.sign("web 43 --from ../carol/values.yaml").err)


class Tools(unittest.TestCase):
    def setUp(self):
        self.w = world.World.__new__(world.World)
        self.w.prepare("build-policies")
        self.addCleanup(self.w.close)

    def policy(self, evidence, version=1):
        path = self.w.dir / f"policy-{version}.yaml"
        path.write_text(f"enfilade: policy/v1\nnetwork: example.net\nname: web\nversion: {version}\nissued: 2026-01-01T00:00:00Z\n"
                        f"expires: 2036-01-01T00:00:00Z\nowners: [{C}]\noperations: [web]\nchain_lifetime_s: 3600\n"
                        f"stages: [{{name: gate, need: 1, audit: local, factors: {{evidence: {{{evidence}}}}}}}]\n")
        return path

    def test_diff_finds_what_is_weaker(self):
        one, two = (rsa.generate_private_key(65537, 2048) for _ in range(2))
        for was, now, words in ((PINNED, builds(), "any 2 of alice, bob can admit any code"), (builds(), PINNED, "without a build statement"),
                                (builds(), builds(threshold=1), "other or fewer signers"), (builds(), builds((A, B, C)), "other or fewer signers"),
                                (builds(), builds(least=4), "lower version"), (builds(), builds(name="db"), "another name"),
                                (builds(), builds(measures="measurement"), "fewer of a build's measurements"),
                                (pcr11(one), pcr11(one, two), "`pcr11_keys` can admit any code")):
            with self.subTest(now):
                self.assertIn(words, self.w.run("policy", "diff", self.policy(was), self.policy(now, 2), code=3).out)
        for was, now in ((builds(), builds(least=6)), (builds(), builds((A, B, C), 3)), (builds((A, B, C)), builds()), (pcr11(one, two), pcr11(two))):
            with self.subTest(now):
                out = self.w.run("policy", "diff", self.policy(was), self.policy(now, 2)).out
                self.assertIn("not weaker", out)
                self.assertNotIn("any code", out)

    def test_lint_names_the_signers(self):
        key = rsa.generate_private_key(65537, 2048)
        for evidence, words in ((builds(), "any 2 of alice, bob can admit any code"), (builds((A,), 1), "! alice can admit any code"),
                                (pcr11(key), "! the holder of a key in `pcr11_keys`"), (builds(of="tpm2", measures="pcrs.11"), wording.NO_BOOT_PCR)):
            self.assertIn(words, self.w.run("policy", "lint", self.policy(evidence), code=None).out)

    def test_unsafe_terms_are_refused(self):
        for evidence, words in ((builds(threshold=3), "threshold"), (builds((A, A)), "signers"), (builds(measures="host_data"), wording.ADD_THIS_KEY),
                                (builds(measures="min_snp"), wording.NOT_A_MEASUREMENT), (builds(of="sev"), "no format sev"),
                                (builds(of="tpm2", measures="pcrs.24"), wording.NOT_A_MEASUREMENT),
                                (pcr11(ec.generate_private_key(ec.SECP256R1())), "not an RSA public key"),
                                (pcr11(rsa.generate_private_key(65537, 2048), index=0), "requires PCR 7 or 4")):
            with self.subTest(evidence):
                done = self.w.run("policy", "lint", self.policy(evidence), code=None)
                self.assertNotEqual(done.code, 0)
                self.assertIn(words, done.err)


unittest.main()
