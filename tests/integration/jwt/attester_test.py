# attester_test: tests enfilade-jwt without a network. Every case directs it to a stand-in.
import json
import random
import subprocess
import unittest

from evidence_cases import BIN, BIND, CA, folder, parts_of, samples
from fake_evidence import amd, jwt
import guest_api
import token_services


class Attester(unittest.TestCase):
    def setUp(self):
        self.dir = folder({})

    def attest(self, *words, environment=None, bind=BIND, kind="jwt"):
        out = folder({})
        done = subprocess.run([BIN / "enfilade-jwt", *words, kind, out], input=bind, env=environment or {}, capture_output=True, timeout=60,
                              check=False)
        self.assertEqual([path.name for path in out.iterdir()], ["token.jwt"] if (done.returncode, kind) == (0, "jwt") else [])
        self.assertNotIn(b"credential-1", done.stdout + done.stderr)
        return f"{done.returncode} {done.stderr.decode()}"

    def github(self, respond, trusts=None, **more):
        self.server = token_services.serve(self, respond, tls_dir=self.dir)
        return self.attest("github", "--ca", trusts or self.server.ca, environment=token_services.github_environment(self.server, "credential-1"),
                           **more)

    def test_it_asks_only_for_a_whole_binding_and_the_format_jwt(self):
        issuer = token_services.github(CA, {"credential-1": {}})
        self.assertEqual((self.github(issuer), self.server.requests), ("0 ", [f"/idtoken?api-version=2.0&audience={jwt.binding(BIND)}"]))
        self.assertEqual((self.github(issuer, kind="snp"), self.server.requests), ("0 ", []))
        for bind in (BIND[1:], BIND + b"\n"):
            self.assertRegex(self.github(issuer, bind=bind), "^2 .*exactly 64 bytes")

    def test_bad_answers_are_named(self):
        for answer, expected in (((403, json.dumps({"message": "No\x1b[2J"})), r"status 403: No\\x1b\[2J; give the job the permission"),
                                 ((401, "No"), "status 401: No; ACTIONS_ID_TOKEN_REQUEST_TOKEN is not valid"),
                                 ((500, "broken"), "status 500: broken"), ((200, "<html>"), "contains no JWT"),
                                 ((200, '{"value": "a.b.c"}'), "contains no JWT"), ((200, "x" * 200000), "too long")):
            self.assertRegex(self.github(lambda *_, answer=answer: answer), f"^4 .*{expected}")

    def test_a_refusal_is_named_even_if_its_body_is_cut_off(self):
        self.assertRegex(self.github(lambda *_: (401, "No", ("Content-Length", 100))), "^4 .*status 401: No; ACTIONS_ID_TOKEN_REQUEST_TOKEN")
        whole = json.dumps({"value": jwt.sign(CA, jwt.github(jwt.binding(BIND)))})
        self.assertRegex(self.github(lambda *_: (200, whole, ("Content-Length", len(whole) + 1))), "^4 .*(partial|when receiving data)")

    def test_the_credential_goes_only_to_the_verified_issuer(self):
        other = token_services.serve(self, lambda *_: (500, ""), tls_dir=self.dir)
        self.assertRegex(self.github(lambda *_: (302, "", ("Location", other.url))), "^4 .*status 302")
        self.assertRegex(self.github(lambda *_: (500, ""), trusts=other.ca), "^4 .*certificate")
        plain = token_services.serve(self, lambda *_: (500, ""))
        self.assertRegex(self.attest("github", environment=token_services.github_environment(plain, "credential-1")), "^2 .*https://")
        self.assertEqual(other.requests + self.server.requests + plain.requests, [])

    def test_a_missing_setting_is_named(self):
        server = token_services.serve(self, lambda *_: (500, ""), tls_dir=self.dir)
        kubernetes = ("kubernetes", "--server", server.url, "--credentials", self.dir)
        self.assertRegex(self.attest("github"), "^2 .*ACTIONS_ID_TOKEN_REQUEST_URL is not set.*id-token: write")
        self.assertRegex(self.attest("confidential-space", "--socket", self.dir / "absent"), "^4 .*absent")
        self.assertRegex(self.attest(*kubernetes), "^2 .*automountServiceAccountToken")
        (self.dir / "token").write_text(jwt.sign(CA, {"kubernetes.io": {"namespace": "../x", "serviceaccount": {"name": "web"}}}))
        self.assertRegex(self.attest(*kubernetes), "^2 .*not a projected service account token")
        self.assertEqual(server.requests, [])


class ConfidentialContainers(unittest.TestCase):
    BIND = b"\xfb\xff\xfe\0" * 16  # not UTF-8, and different in the two alphabets of base64

    def setUp(self):
        self.server = token_services.serve(self, None)

    def attest(self, respond, kind="snp", code=0):
        """Returns the files that were written, or the message after a failure."""
        self.server.respond, out = respond, folder({})
        done = subprocess.run([BIN / "enfilade-jwt", "confidential-containers", "--server", self.server.url, kind, out], input=self.BIND, env={},
                              capture_output=True, timeout=60, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertFalse(code and parts_of(out))
        return done.stderr.decode() if code else parts_of(out)

    def test_it_writes_only_the_format_of_the_pod(self):
        guest = guest_api.guest(lambda bind: {"quote.bin": bind})
        self.assertEqual((self.attest(guest, "jwt"), self.server.requests), ({}, []))
        self.assertEqual((self.attest(guest, "snp"), self.attest(guest, "tdx")), ({}, {"quote.bin": self.BIND}))

    def test_every_byte_of_a_report_is_restored(self):
        rng = random.Random(1)
        for product, version, vlek in (("Milan", 2, True), ("Genoa", 3, False), ("Turin", 5, False)):
            spans = {4: 0x34, 0x40: 8, 0xc0: 0xc0, 0x18a: version > 2, 0x1e8: 3, 0x1ec: 3, 0x1f8: 16 * (version == 5)}
            fields = {at: bytes(rng.randrange(1, 128) for _ in range(size)) for at, size in spans.items()}
            mask = (1, 1, 1, 1, 0, 0, 0, 1) if product == "Turin" else (1, 1, 0, 0, 0, 0, 1, 1)
            fields |= {at: bytes(used * rng.randrange(1, 256) for used in mask) for at in (0x38, 0x180, 0x1e0, 0x1f0)}
            parts = amd.snp(CA, self.BIND, rng.randbytes(48), product, vlek, version, fields=fields)
            got = self.attest(guest_api.guest(lambda _: parts))
            self.assertEqual((got.keys(), got["report.bin"], got["leaf.der"]), (parts.keys(), parts["report.bin"], parts["leaf.der"]))

    def test_reports_of_real_hardware_are_restored(self):
        reports = {(place / "report.bin").read_bytes() for kind, place, expected in samples() if (kind, expected["verdict"]) == ("snp", "accept")}
        if not reports:
            self.skipTest("the published samples are not here")
        for report in reports:
            self.assertEqual(self.attest(guest_api.guest(lambda _: {"report.bin": report})), {"report.bin": report})

    def test_it_says_what_the_guest_lacks(self):
        self.assertRegex(self.attest(lambda *_: (404, "Attestation Feature Not Enabled"), code=4), "rest_api=all.*status 404")
        self.assertRegex(self.attest(guest_api.guest(None, knows_encoding=False), code=4), "0.21.0.*status 500")
        for text, words in (('{"svn": "1"}', "runtimeClassName"), ("[", "runtimeClassName"), ('{"quote": "?"}', "base64")):
            self.assertIn(words, self.attest(lambda *_: (200, text), code=4))

    def test_a_malformed_report_is_refused(self):
        fields = guest_api.report_fields(amd.snp(CA, self.BIND, bytes(48))["report.bin"])
        for name, value in (("vmpl", 1 << 32), ("policy", -1), ("version", None), ("host_data", [0] * 33), ("host_data", [256] * 32),
                            ("launch_tcb", {}), ("cpuid_step", "1"), ("signature", {"r": [0] * 72})):
            self.assertIn(f"`{name}`", self.attest(lambda *_: (200, json.dumps({"attestation_report": fields | {name: value}})), code=4))


unittest.main()
