# samples_test: published evidence from real hardware gets the expected verdict and claims.
import json
import statistics
import sys
import unittest

from evidence_cases import VECTORS, file, folder, made, parts_of, run, samples, verify

# verdict: the reason without these options; with them it is accepted
CONDITIONS = {"reject-if-vmpl0-required": ("vmpl", "--allow-vmpl", "1"), "accept-signature-only": ("collateral", "--no-collateral"),
              "signature-only": ("collateral", "--no-collateral"), "accept-with-advisories": ("tcb", "--allow-tcb"),
              "reject-unless-outofdate-allowed": ("tcb", "--allow-tcb")}
# Our code for the reason that expected.json gives in words; model-labelled.
REASONS = {
    "debug": "milan_v2_vcek_debug_gosev tdx4_trustee_debug evervault_debug",
    "signature": "neg_genoa_report_data_flip neg_milan_sig_bigendian neg_tdx_rtmr3_flip neg_sgx_mrenclave_flip neg_eternis_badsig "
                 "neg_hopper_bad_signature neg_cmc_bad_signature",
    "chain": "neg_milan_vcek_tampered neg_chain_without_intermediate neg_cmc_wrong_ca",
    "tcb": "tdx4_spr_trailing_nonzero tdx4_tappd_tcb_not_supported",
    "algorithm": "neg_mac0 neg_no_alg_tfm neg_alg_none neg_hs256",
    "format": "neg_empty_claims neg_swtpm_certify_not_quote",
    "binding": "neg_rak_binding_bug33", "trust": "neg_wrong_platform_key", "pcrs": "neg_swtpm_no_pcr", "measurement": "neg_rim_measurement",
}
# Among the fields of expected.json: outcomes, which stand in `checks` here; remarks on the encoding, which has no claim.
CHECKS = {"realm_sig": "signature", "rak_binding": "binding", "tpm_sig_by_HCLAkPub": "signature", "pcr_digest": "pcrs",
          "var_hash_in_report_data": "binding", "var_hash_in_td_quote_report_data": "binding", "var_hash_in_tdreport": "binding",
          "tdreport_mrtd_matches_quote": "binding"}
REMARKS = {"checks", "trailing", "trailing_bytes", "protected_decoded", "unprotected", "timestamp_utc", "map_keys", "cmw", "realm_tags",
           "platform_tags"}
WITHOUT_VENDOR = ("tpm2", "cca", "psa", "ear")


class Samples(unittest.TestCase):
    def same(self, wanted, claims, checks):
        for key, value in wanted.items():
            if key in CHECKS and isinstance(value, bool):
                self.assertEqual(checks[CHECKS[key]], value, key)
            elif key in REMARKS and key not in claims:
                continue
            elif isinstance(value, dict):
                self.same(value, claims[key], checks)
            else:
                self.assertEqual(claims[key], value, key)

    def check(self, name, place, expected):
        def judge(*options):
            return verify(name, place, *["--trust-given"] * (name in WITHOUT_VENDOR), *options, at=expected["eval_time"])
        said, status = judge(), expected.get("checks", {}).get("tcb_status", "NO MATCH")
        if expected["verdict"] == "reject":
            self.assertEqual(said["verdict"], "reject")
            for reason in (reason for reason, cases in REASONS.items() if place.name in cases.split()):
                self.assertEqual(said["reason"], reason, said["text"])
        else:
            reason, *options = CONDITIONS.get(expected["verdict"], ("ok",))
            self.assertEqual(said["reason"], reason, said["text"])
            self.assertEqual(judge(*options, *[status] * (reason == "tcb"))["reason"], "ok")
        self.same(expected.get("fields", expected.get("claims", {})), said["claims"], said["checks"])
        if status != "NO MATCH":
            self.assertEqual((said["claims"]["tcb_status"], said["claims"]["advisories"]), (status, expected["checks"]["advisories"] or []))

    def test_verdicts_and_fields(self):
        for name, place, expected in samples():
            with self.subTest(place.name):
                self.check(name, place, expected)
        print(len(samples()), "published samples")

    def test_show_recognises_each(self):
        first = ("hcl_report.bin", "report.bin", "quote.bin", "attestation.cbor", "token.cbor", "token.jwt")
        for name, place, expected in samples():
            if expected["verdict"] != "reject":
                nameless = file(next(place / part for part in first if (place / part).exists()).read_bytes())
                self.assertEqual(json.loads(run("evidence", "show", "--json", nameless).stdout)["format"], name, place)

    def test_only_vendors_are_trusted_unasked(self):
        for name, place, expected in samples():
            if name in WITHOUT_VENDOR and expected["verdict"] != "reject":
                self.assertEqual(verify(name, place, at=expected["eval_time"])["reason"], "ok" if "gce" in place.name else "trust", place)

    def test_published_test_keys_are_refused_in_policies(self):
        for name, place, expected in samples():
            if name in ("cca", "psa", "ear") and expected["verdict"] == "accept":
                factor = run("policy", "reference", "--trust-given", "--from", place).stdout
                self.assertIn("always refused (test-key)", factor, place)
                done = run("evidence", "verify", "--format", name, "--at", 1700000000, "--policy", file(factor), place)
                self.assertEqual((done.returncode, "a test key" in done.stderr), (2, True), done.stderr)

    def test_google_names_the_project_and_has_three_banks(self):
        parts = parts_of(VECTORS / "tpm/gce_cos_85_nonce9009")
        for bank, reason in (("sha1", "pcrs"), ("sha256", "ok"), ("sha384", "ok")):
            said = verify("tpm2", folder({**parts, "quote.bin": parts[f"quote_{bank}.bin"], "sig.bin": parts[f"sig_{bank}.bin"]}), at=1631700000)
            self.assertEqual(said["reason"], reason)
        self.assertEqual((said["claims"]["gce_zone"], said["claims"]["gce_instance"]), ("us-central1-a", "cos-test"))

    def test_which_published_certificates_are_marked_as_an_attestation_keys(self):
        unmarked = {place.name: "unmarked-ak" in str(verify(name, place, "--trust-given", at=expected["eval_time"])["caveats"])
                    for name, place, expected in samples() if name == "tpm2" and expected["verdict"] == "accept" and list(place.glob("ak_cert.*"))}
        self.assertEqual(unmarked, {"gce_cos_85_nonce9009": False, "swtpm_ecdsa_p256": False, "swtpm_rsapss": False, "swtpm_rsassa": False,
                                    "cmc_rsa_akcert": True})

    def test_a_manifest_becomes_a_policy_only_as_it_was_signed(self):
        place, at = VECTORS / "nvidia/hopper_535_vbios_rim", 1706745600
        parts = parts_of(place)
        factor = run("policy", "reference", "--at", at, "--from", place / "rim_0.xml").stdout
        self.assertEqual(factor.count("index"), 12)
        policy = file(factor + "  allow: [no-fwid, no-revocation]\n")
        self.assertEqual(verify("nvidia", place, "--policy", policy, at=at)["reason"], "ok")
        self.assertEqual(verify("nvidia", VECTORS / "nvidia/hopper_550", "--policy", policy, at=at)["reason"], "measurement")
        xml = parts["rim_0.xml"]
        for altered in (xml.replace(b'active="True"', b'active="False"', 1), b"<!DOCTYPE a>" + xml, xml[:-9], xml.replace(b'URI=""', b'URI="#a"')):
            self.assertEqual(verify("nvidia", folder({**parts, "rim_0.xml": altered}), at=at)["reason"], "manifest")
        self.assertEqual(verify("nvidia", place, at=4000000000)["reason"], "manifest")

    def test_generated_evidence_is_as_large_as_the_real_thing(self):
        for name, part in (("snp", "report.bin"), ("snp", "leaf.der"), ("tdx", "quote.bin"), ("sgx", "quote.bin"), ("nitro", "attestation.cbor"),
                           ("azure", "hcl_report.bin"), ("nvidia", "report.bin"), ("nvidia", "chain.pem")):
            real = statistics.median_low((place / part).stat().st_size for kind, place, _ in samples() if kind == name and (place / part).exists())
            self.assertGreater(len(made(name)[part]), 0.95 * real, (name, part))


if not samples():
    print(f"skipped: the published evidence samples are not part of this repository. Set ENFILADE_VECTORS to a copy (looked in {VECTORS}).")
    sys.exit(77)
unittest.main()
