# attester_test: tests the errors of enfilade-jwt. Every case directs it to a stand-in.
import json
import subprocess
import unittest

from evidence_cases import BIN, BIND, CA, folder
from fake_evidence import jwt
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
        for answer, expected in (((401, json.dumps({"message": "No\x1b[2J"})), r"status 401: No\\x1b\[2J; give the job the permission"),
                                 ((500, "broken"), "status 500: broken"), ((200, "<html>"), "contains no JWT"),
                                 ((200, '{"value": "a.b.c"}'), "contains no JWT"), ((200, "x" * 200000), "too long")):
            self.assertRegex(self.github(lambda *_, answer=answer: answer), f"^4 .*{expected}")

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


unittest.main()
