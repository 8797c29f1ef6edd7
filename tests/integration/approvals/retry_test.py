#!/usr/bin/python3
# retry_test: a refusal stays visible, or stays in force, when the real GnuPG and cosign sign again.
"""It runs in a network namespace of its own, so that cosign can reach no public service."""
import datetime
import os
import re
import time
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa

import installed
import machines
import token_keys
from approval_fixture import Fixture, Running, guarded_rules
from platform_page import blocks
from world import TOP, until

COSIGN = installed.require("cosign")
installed.require("gpg")
installed.require("gnupg-pkcs11-scd")
MODULE = os.path.realpath(os.environ["ENFILADE_MODULE"])
CONFIGURE, _, CREATE, SIGN = [block for block in blocks(TOP / "orchestrator/pkcs11/README.md", "sh host") if re.search(r"(?m)^gpg|GNUPGHOME", block)]
SIGN_BLOB = f"{COSIGN} sign-blob --key enfilade://blob --use-signing-config=false --tlog-upload=false --bundle bundle"


def certificate_for(public):
    """GnuPG lists only keys that have one, and does not verify it."""
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "Example Releases")])
    today, day = datetime.datetime.now(datetime.timezone.utc), datetime.timedelta(days=1)
    draft = x509.CertificateBuilder(name, name, serialization.load_pem_public_key(public.encode()), 1, today - day, today + day)
    return draft.sign(rsa.generate_private_key(65537, 2048), hashes.SHA256()).public_bytes(serialization.Encoding.PEM)


class Retries(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.fx = fx = Fixture(7200, "release", ["serve"])
        w = fx.w
        cls.addClassCleanup(w.close)
        for name in ("alice", "bob", "carol"):
            fx.add_approver(name)
        fx.start_network(guarded_rules(fx), {}, {})

        for name, kind in (("blob", "p256"), ("code", "rsa2048")):
            public = w.token_key("n3", w.add_secret(name, "serve"), "sign", "--type", kind).out
            (w.dir / "key.pem").write_text(public)
            w.seal("--use", "sign", "--public-key", w.dir / "key.pem", name=name, to=["vault:1:n3"], out=w.client_envelope(name))
        (w.config().parent / "code.crt").write_bytes(certificate_for(public))
        w.config().write_text(w.config().read_text().replace("{name: code,", "{name: code, certificate: code.crt,"))
        w.env |= {"ENFILADE_CONFIG": str(w.config()), "MODULE": MODULE}
        (w.dir / "message").write_text("release 1.4\n")

    def start(self, script):
        job = Running(["bash", "-euc", f"cd {self.fx.w.dir}; exec >>output 2>&1; export GNUPGHOME=$PWD/gnupg\n{script}"], self.fx.w.env)
        self.addCleanup(job.close)
        return job

    def waiting(self):
        return [request for request in self.fx.listed().values() if request["waits_for_you"]]

    def request(self):
        request, = until(self.waiting, 20, "a request waits")
        return request

    def refuse(self):
        request = self.request()
        self.fx.approve("bob", "no", request["id"], "--comment", "wrong commit")
        return request

    def grant(self, request):
        for who in ("alice", "carol"):
            self.fx.approve(who, "yes", request["id"])

    def test_cosign_in_a_job_that_retries(self):
        job = self.start(f"{SIGN_BLOB} message || {SIGN_BLOB} message || {SIGN_BLOB} key.pem")
        first = self.refuse()
        self.assertEqual(self.request()["input"], first["input"])
        self.assertRegex(self.fx.approve("carol").out, r"bob refused the same digest at \S+\n +\| wrong commit\n")

        self.refuse()
        third = self.request()
        self.assertEqual([refusal["same_input"] for refusal in third["earlier_refusals"] if refusal["same_secret"]], [False] * 2)
        self.assertRegex(self.fx.approve("carol").out, rf"(?s)request {third['id']}\n.*  digest +{third['input'][-64:]}\n.*refused another digest")
        self.grant(third)
        self.assertEqual(job.ends()[0], 0, "a refusal is no veto")

    def test_gnupg_asks_once(self):
        self.addCleanup(token_keys.sh, self.fx.w, "gpgconf --homedir gnupg --kill all")
        job = self.start(CONFIGURE + CREATE)
        while until(lambda: job.process.poll() is not None or self.waiting(), 20, "GnuPG ends or asks") is not True:
            self.grant(self.request())
        self.assertEqual(job.ends()[0], 0)

        # With a fixed date, each signature has the same digest.
        sign = SIGN.splitlines()[-1].replace("gpg ", f"gpg --faked-system-time {int(time.time()) + 60}! ")
        job = self.start(sign)
        first = self.refuse()
        refused_at = time.monotonic()
        until(lambda: job.process.poll() is not None or self.waiting(), 20, "GnuPG ends or asks again")
        self.assertEqual(self.waiting(), [])
        self.assertNotEqual(job.ends()[0], 0)

        job = self.start(f"until {sign}; do sleep 1; done")
        again = self.request()
        self.assertGreater(time.monotonic() - refused_at, 8)
        self.assertEqual((again["input"], again["earlier_refusals"][-1]["same_input"]), (first["input"], True))
        self.grant(again)
        self.assertEqual(job.ends()[0], 0)


if __name__ == "__main__":
    machines.isolate()
    machines.ip("link", "set", "lo", "up")
    unittest.main()
