#!/usr/bin/python3
# walks_test: keys and pins with real nodes, against openssl, jose and nginx.
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import subprocess
import unittest

import token_keys
import wording
from signing_examples import example
from world import LONG_S, denial_ids, until

MODULE = os.environ["ENFILADE_MODULE"]
WITH_FILES = r"""
enfilade-tokend key --config net/nodes/n3/tokend.yaml --use sign --owner "$OWNER" --policy keys --id "$TLS_ID" >tls.pem
enfilade-tokend key --config net/nodes/n3/tokend.yaml --use decrypt --owner "$OWNER" --policy keys --id "$MAIL_ID" >mail.pem
seal() {
    enfilade seal --operation serve --policy net/config/policy-keys.note --owner-key net/keys/owner-dba.pem \
        --stage gate:1:n1,n2 --stage final:1:n3 --out envelope.note "$@"
    enfilade network publish net envelope.note
    rm envelope.note
}
seal --id "$TLS_ID" --use sign --public-key tls.pem
seal --id "$MAIL_ID" --use decrypt --public-key mail.pem
echo 'release 1.4' >message
enfilade sign tls --in message >message.sig
enfilade sign tls --public >tls.pem
openssl dgst -sha256 -verify tls.pem -signature message.sig message
enfilade decrypt mail --jwk >mail.jwk
jose jwe enc --compact --key mail.jwk --input '{"protected": {"enc": "A256GCM"}}' --detached message >message.jwe
enfilade decrypt mail --in message.jwe | cmp - message
echo 'what only this image may read' | seal --id "$STATE_ID" --self --in /dev/stdin
enfilade open state
"""
STATE = "what only this image may read\n"
w = token_keys.network()


def succeeds(script):
    done = token_keys.sh(w, script)
    assert done.code == 0, f"{script[-200:]}\nexit {done.code}: {done.out}{done.err}"
    return done.out


def setUpModule():
    unittest.addModuleCleanup(w.close)
    given = {f"{name.upper()}_ID": token_keys.add_secret(w, name) for name in ("tls", "mail", "state")} | {"OWNER": w.owner, "MODULE": MODULE}
    said = succeeds("".join(f"{key}='{value}'\n" for key, value in given.items()) + WITH_FILES + example("A TLS server"))
    assert "Verified OK" in said and said.endswith(STATE), said


class Case(unittest.TestCase):
    def fails(self, done, code, words):
        self.assertEqual((done.code, done.out), (code, ""), done.err)
        self.assertIn(words, done.err)
        return done.err

    def reason(self, done):
        return json.dumps(w.explain(denial_ids(done.err)[0]))


class Sign(Case):
    def test_the_walk_is_bound_to_its_digest(self):
        digest = hashlib.sha256((w.dir / "message").read_bytes()).hexdigest()
        succeeds(f"""enfilade sign tls --digest {digest} --raw --report report.json >raw.sig
            enfilade sign tls --jwk >tls.jwk
            signed=$(printf '{{"alg":"ES256"}}' | jose b64 enc -I-).$(jose b64 enc -I message)
            printf %s "$signed.$(printf %s "$signed" | enfilade sign tls --raw | jose b64 enc -I-)" | jose jws ver -i- -k tls.jwk""")
        report = (w.dir / "report.json").read_text()
        self.assertEqual([v["node"] for v in json.loads(report)["walk"]["visits"] if v["result"] == "ok"][1:], ["n3"])
        self.assertIn(f"sign: {digest}", report)
        self.assertEqual(len((w.dir / "raw.sig").read_bytes()), 64)

    def test_the_policy_decides(self):
        self.addCleanup(w.reset_tpm)
        token_keys.boot(w, steps=2)
        self.fails(token_keys.sh(w, "enfilade sign tls --in message"), 3, "stage gate")
        self.fails(token_keys.sh(w, "enfilade decrypt mail --in message.jwe"), 3, "stage gate")
        self.assertEqual(succeeds("enfilade sign tls --public --table --report public.json"), (w.dir / "tls.pem").read_text())

    def test_no_other_envelope_reaches_a_key(self):
        token_keys.add_secret(w, "thief")
        self.assertEqual(token_keys.seal(w, "thief", "--use", "sign", "--public-key", w.dir / "tls.pem").code, 0)
        done = token_keys.sh(w, "enfilade sign thief --in message")
        self.fails(done, 2, "n3")
        self.assertIn(wording.NO_KEY_TO.format("sign"), self.reason(done))
        self.assertEqual(token_keys.ceremony(w, "thief", "sign").code, 0)  # its own, which is not the one that it names
        self.fails(token_keys.sh(w, "enfilade sign thief --in message"), 5, "its signature is not by the key")

    def test_a_member_without_the_key_is_passed_over(self):
        public = token_keys.key(w, "second", "sign")
        self.assertEqual(token_keys.seal(w, "second", "--use", "sign", "--public-key", public, "--generation", 2, final="n4,n3").code, 0)
        done = token_keys.sh(w, "enfilade sign second --in message --table | openssl dgst -sha256 -verify second.pem -signature /dev/stdin message")
        self.assertEqual(done.code, 0, done.err)
        self.assertRegex(done.err, r"n4.*keys")

    def test_only_the_caller_says_what_is_signed(self):
        token_keys.key(w, "own", "sign")
        chain = succeeds("enfilade chain generate --operation own")
        (w.dir / "plain.chain").write_text(chain)
        (w.dir / "filled.chain").write_text(chain.replace("stages:", f"sign: {'00' * 32}\nstages:"))
        succeeds("enfilade sign own --in message --chain plain.chain | openssl dgst -sha256 -verify own.pem -signature /dev/stdin message")
        self.fails(token_keys.sh(w, "enfilade open own --chain filled.chain"), 3, "only the caller may do")

    def test_wrong_use_is_named(self):
        token_keys.add_secret(w, "wrong")
        use = ("--use", "sign", "--public-key")
        for done, code, words in (
                (token_keys.sh(w, "enfilade sign mail --in message"), 2, "may only decrypt"),
                (token_keys.sh(w, "enfilade decrypt tls --public"), 2, "may only sign"),
                (token_keys.sh(w, "enfilade sign state --in message"), 2, "holds a secret to open"),
                (token_keys.sh(w, "enfilade sign tls --digest 00"), 2, "--digest"),
                (token_keys.sh(w, "enfilade sign tls --in nowhere"), 2, "--in nowhere"),
                (token_keys.seal(w, "wrong", *use, w.owner_key), 2, "not a public key"),
                (token_keys.seal(w, "wrong", *use, w.dir / "tls.pem", "--self"), 2, "cannot be combined"),
                (token_keys.ceremony(w, "tls", "sign", "--remove"), 2, "stop it first")):
            with self.subTest(words):
                self.fails(done, code, words)

    def test_reseal_keeps_the_key_where_it_is(self):
        token_keys.key(w, "moved", "sign")
        reseal = f"enfilade reseal --owner-key {w.owner_key} --out resealed {w.client_envelope('moved')} --replace "
        done = token_keys.sh(w, reseal + "n3")
        self.assertEqual(done.code, 3, done.err)
        self.assertIn("the key is in the token of n3", done.out)
        succeeds(f"""{reseal} n1=n4; cp resealed/{w.client_envelope('moved').name} {w.client_envelope('moved')}
            enfilade sign moved --in message | openssl dgst -sha256 -verify moved.pem -signature /dev/stdin message""")
        self.assertIn("generation: 2", w.client_envelope("moved").read_text())


class Decrypt(Case):
    def encrypt(self, header, plain="message", key="mail.jwk"):
        jwk = json.loads((w.dir / key).read_text())
        (w.dir / "any.jwk").write_text(json.dumps({name: jwk[name] for name in ("kty", "crv", "x", "y")}))
        return succeeds(f"jose jwe enc -c -k any.jwk -i '{json.dumps({'protected': header})}' -I {plain}").strip()

    def decrypt(self, text):
        return token_keys.sh(w, "enfilade decrypt mail", stdin=text.encode())

    def test_what_jose_writes(self):
        for header, size in (({"alg": "ECDH-ES", "enc": "A128GCM", "apu": "QWxpY2U", "apv": "Qm9i"}, 0),
                             ({"alg": "ECDH-ES+A256KW", "enc": "A256GCM"}, 256 * 1024), ({"alg": "ECDH-ES+A256KW", "enc": "A128GCM"}, 7)):
            with self.subTest(header):
                plain = os.urandom(size).hex()[:size]
                (w.dir / "plain").write_text(plain)
                done = self.decrypt(f"\ufeff{self.encrypt(header, 'plain')}\r\n")
                self.assertEqual((done.code, done.out), (0, plain), done.err)

    def test_what_was_altered_or_is_for_another_key(self):
        parts = (w.dir / "message.jwe").read_text().split(".")
        parts[3] = ("B" if parts[3][0] == "A" else "A") + parts[3][1:]
        self.fails(self.decrypt(".".join(parts)), 5, "does not decrypt")
        succeeds("enfilade sign tls --jwk >tls.jwk")
        self.fails(self.decrypt(self.encrypt({"alg": "ECDH-ES", "enc": "A256GCM"}, key="tls.jwk")), 5, "does not decrypt")

    def test_what_cannot_be_read_costs_no_walk(self):
        good = (w.dir / "message.jwe").read_text()
        (w.dir / "long").write_bytes(bytes(256 * 1024 + 1))
        succeeds("""jose jwk gen -i '{"kty": "EC", "crv": "P-384"}' >p384.jwk""")
        direct = {"alg": "ECDH-ES", "enc": "A256GCM"}
        before = token_keys.releases(w)
        for text, words in (("", "is empty"), ('{"ciphertext": ""}', "compact form"), (good + ".", "has 6"), (good.strip()[:-2], "a tag of 16"),
                            (self.encrypt({**direct, "enc": "A128CBC-HS256"}), "must be A256GCM"),
                            (self.encrypt({**direct, "alg": "ECDH-ES+A128KW"}), "must be ECDH-ES"),
                            (self.encrypt({**direct, "zip": "DEF"}), "zip"), (self.encrypt(direct, key="p384.jwk"), "not a point on P-256"),
                            (self.encrypt(direct, "long"), "more than 256 KiB")):
            with self.subTest(words):
                self.fails(self.decrypt(text), 2, words)
        self.assertEqual(token_keys.releases(w), before)


class Library(Case):
    def test_its_three_requests(self):
        usage = -4
        succeeds("""openssl pkey -pubin -in mail.pem -outform DER -out mail.der
            jose jwe enc -c -k mail.jwk -i '{"protected": {"enc": "A256GCM"}}' -I /dev/null >empty.jwe""")
        with token_keys.library(w, os.environ["ENFILADE_LIBRARY"]) as ask:
            self.assertEqual(ask("decrypt", b"mail", *token_keys.counted((w.dir / "message.jwe").read_bytes())),
                             (0, (w.dir / "message").read_bytes()))
            self.assertEqual(ask("decrypt", b"mail", *token_keys.counted((w.dir / "empty.jwe").read_bytes())), (0, b""))
            self.assertEqual(ask("public_key", b"mail", 2), (0, (w.dir / "mail.der").read_bytes()))
            self.assertEqual(ask("unseal", b"mail"), (usage, None))
            self.assertEqual(ask("public_key", b"mail", 1), (usage, None))
            self.assertEqual(ask("sign", b"tls", *token_keys.counted(bytes(31))), (usage, None))


class Module(Case):
    def test_it_shows_the_keys_that_sign(self):
        listed = succeeds(f"pkcs11-tool --module {MODULE} --list-objects --type privkey")
        self.assertIn("tls", re.findall(r"label: +(\w+)", listed))
        self.assertFalse({"mail", "state"} & set(re.findall(r"label: +(\w+)", listed)))
        succeeds(f"""openssl dgst -sha384 -binary message >digest
            pkcs11-tool --module {MODULE} --sign -m ECDSA --id {b'tls'.hex()} -i digest -o long.sig --signature-format openssl
            openssl dgst -sha384 -verify tls.pem -signature long.sig message""")

    def server_env(self):
        return {**w.env, "ENFILADE_CONFIG": str(w.config()), "OPENSSL_CONF": str(w.dir / "openssl.cnf")}

    def serve(self, *command):
        with open(w.dir / "server.log", "wb") as log:
            server = subprocess.Popen(command, env=self.server_env(), cwd=w.dir, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.addCleanup(server.wait, LONG_S)
        self.addCleanup(server.terminate)

        def listens():
            assert server.poll() is None, (w.dir / "server.log").read_text()
            with socket.socket() as probe:
                return probe.connect_ex((w.address("n9"), 8443)) == 0
        until(listens, 10, f"{command[0]} listens")

    def get(self, version=ssl.TLSVersion.TLSv1_3):
        context = ssl.create_default_context(cafile=w.dir / "tls.crt")
        context.maximum_version = version
        with socket.create_connection((w.address("n9"), 8443), LONG_S) as plain, context.wrap_socket(plain, server_hostname="www.example") as s:
            s.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return s.recv(4096)

    def handshakes(self):
        """Each is a walk; none is made under another measurement, and the server gets over that."""
        before = token_keys.releases(w)
        self.assertIn(b" 200 ", self.get())
        self.assertIn(b" 200 ", self.get(ssl.TLSVersion.TLSv1_2))
        self.assertEqual(token_keys.releases(w), before + 4)
        self.addCleanup(w.reset_tpm)
        token_keys.boot(w, steps=2)
        self.assertRaises(OSError, self.get)
        self.assertIn("enfilade-pkcs11: tls: stage gate", (w.dir / "server.log").read_text())
        token_keys.boot(w)
        self.assertIn(b" 200 ", self.get())

    def test_openssl_s_server(self):
        self.serve("openssl", "s_server", "-www", "-accept", f"{w.address('n9')}:8443", "-cert", "tls.crt",
                   "-key", "org.openssl.engine:pkcs11:pkcs11:token=enfilade;object=tls")
        self.handshakes()

    @unittest.skipUnless(shutil.which("nginx", path="/usr/sbin"), "nginx is not installed")
    def test_nginx_loads_the_key_and_then_forks(self):
        self.serve(*self.nginx("daemon off;"))
        self.handshakes()

    @unittest.skipUnless(shutil.which("nginx", path="/usr/sbin"), "nginx is not installed")
    def test_a_new_nginx_takes_over_from_a_running_one(self):
        """nginx does that only as a daemon, and gives the new program only the variables that its configuration names."""
        def master(name="nginx.pid"):
            try:
                return int((w.dir / name).read_text() or 0)
            except FileNotFoundError:
                return 0

        def stop(pid):
            os.kill(pid, signal.SIGQUIT)
            until(lambda: pid not in (master(), master("nginx.pid.oldbin")), 10, "nginx has ended")

        with open(w.dir / "server.log", "wb") as log:
            subprocess.run(self.nginx("daemon on;"), env=self.server_env(), cwd=w.dir, stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=True)
        old = until(master, 10, "nginx has started")
        try:
            os.kill(old, signal.SIGUSR2)
            self.addCleanup(stop, until(lambda: {master()} - {0, old}, 5, "the new nginx has started").pop())
        finally:
            stop(old)
        self.assertIn(b" 200 ", self.get())

    def nginx(self, daemon):
        """Writes the README's configuration, and returns the command."""
        shown = example("A TLS server", "nginx")
        folders = "".join(f"{kind}_temp_path tmp;\n" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        shown = shown.replace("listen 443 ssl;", f"listen {w.address('n9')}:8443 ssl; ssl_protocols TLSv1.2 TLSv1.3; return 200 $pid;")
        head = f"{daemon} worker_processes 2; pid nginx.pid; error_log stderr; user {pathlib.Path(w.dir).owner()}; events {{}}\n"
        (w.dir / "nginx.conf").write_text(head + shown.replace("http {", f"http {{ access_log off;\n{folders}"))
        return "/usr/sbin/nginx", "-p", w.dir, "-c", "nginx.conf", "-e", "stderr"


class Self(Case):
    def sealed(self, name, *options, config="client"):
        token_keys.add_secret(w, name)
        done = token_keys.seal(w, name, "--in", "-", *options, config=config, stdin=name.encode())
        self.assertEqual(done.code, 0, done.err)
        return w.client_envelope(name).read_text()

    def opens(self, name, config="client"):
        self.assertEqual(w.run("open", name, config=config).out, name)

    def is_shut(self, name, words, config="client"):
        done = w.enfilade("open", name, config=config)
        self.fails(done, 3, "stage gate")
        self.assertIn(words, self.reason(done))

    def test_a_tpm_with_another_measurement_that_the_policy_allows(self):
        self.addCleanup(w.reset_tpm)
        self.sealed("anybody")
        self.sealed("more", "--self", "--pcr", "9")
        self.opens("more")
        w.tool("deploy/examples/tpm", "measure", w.dir / "tpm", 9, token_keys.STEP.hex())
        self.is_shut("more", "pcrs.sha256.9")
        self.assertEqual(w.run("open", "state", config="client").out, STATE)
        token_keys.boot(w, steps=1)
        self.opens("anybody")
        self.is_shut("state", f"pinned to another measurement: pcrs.sha256.14 = {token_keys.PCR14[1].hex()}")

    def test_a_tee_with_another_measurement_that_the_policy_allows(self):
        token_keys.add_tee(w)
        self.sealed("any-tee")
        self.assertIn(token_keys.IMAGES[0], self.sealed("tee", "--self", config="snp0"))
        self.opens("tee", "snp0")
        self.opens("any-tee", "snp1")
        self.is_shut("tee", "pinned to another measurement: measurement", "snp1")
        self.is_shut("tee", "another format")
        self.fails(token_keys.seal(w, "tee", "--in", w.policy, "--self", "--pcr", "9", config="snp0"), 2, "--pcr")

    def test_the_owner_cannot_take_the_pin_off(self):
        self.addCleanup(w.reset_tpm)
        pin = rf"    pin:\n      - .*{token_keys.PCR14[0].hex()}}}\n"
        texts = {"bare": re.sub(pin, "", self.sealed("bare", "--self")),
                 "other": self.sealed("other", "--self").replace(token_keys.PCR14[0].hex() + "}", token_keys.PCR14[1].hex() + "}")}
        token_keys.boot(w, steps=1)
        for name, text in texts.items():
            self.assertNotEqual(text, w.client_envelope(name).read_text())
            w.client_envelope(name).write_text(text.partition("\n\n")[0] + "\n")
            w.sign(w.client_envelope(name), "owner-dba")
        shutil.rmtree(w.net / "client/state")  # it remembers the true ones, which no node has seen
        for name in texts:
            done = w.enfilade("open", name)
            self.fails(done, 4, "stage gate")
            self.assertIn("the sealed share does not open", self.reason(done))

    def test_reseal_keeps_the_pin(self):
        self.addCleanup(w.reset_tpm)
        self.sealed("kept", "--self")
        reseal = f"enfilade reseal --owner-key {w.owner_key} --all --out again {w.client_envelope('kept')}"
        token_keys.boot(w, steps=1)
        self.assertEqual(token_keys.sh(w, reseal).code, 3)
        token_keys.boot(w)
        succeeds(f"{reseal}; cp again/{w.client_envelope('kept').name} {w.client_envelope('kept')}")
        self.assertIn("generation: 2", w.client_envelope("kept").read_text())
        self.opens("kept")
        token_keys.boot(w, steps=1)
        self.is_shut("kept", "pinned to another measurement")

    def test_a_policy_that_can_do_without_a_measurement(self):
        self.addCleanup(token_keys.activate, w, token_keys.GATE)
        token_keys.activate(w, f"{{any: [{token_keys.TPM}, {{device: enrolled}}]}}")
        self.fails(w.enfilade("open", "state"), 3, "lets it be passed without one")
        self.fails(token_keys.seal(w, "state", "--in", w.policy, "--self"), 3, "can be passed without a measurement")


if __name__ == "__main__":
    unittest.main()
