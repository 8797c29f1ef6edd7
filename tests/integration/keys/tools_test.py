#!/usr/bin/python3
# tools_test: the keys of GnuPG, cosign and OpenSSH come in as signing.md says, and the plugin for cosign follows sigstore's interface.
"""It runs in a network namespace of its own, so that cosign can reach no public service."""
import base64
import datetime
import hashlib
import itertools
import json
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
import unittest

import archives
import installed
import machines
from signing_examples import PREPARE, at_terminal, printed
import world

COSIGN = installed.require("cosign")
installed.require("gpg")
installed.require("ssh-keygen")
BUSYBOX = installed.require("busybox")
PLUGIN = world.BIN / "sigstore-kms-enfilade"
PASSPHRASE = "correct horse"
GPG = f"gpg --batch --pinentry-mode loopback --passphrase '{PASSPHRASE}'"
OFFLINE = "--signing-config no-services.json --trusted-root no-roots.json"
OPENPGP_SCRIPT, OPENSSH_SCRIPT = printed("Ed25519 for OpenPGP and OpenSSH")


def sh(script, code=0):
    done = world.execute(["bash", "-euo", "pipefail", "-c", script], env, stdin=b"", cwd=home)
    assert done.code == code, f"{script}\nexit {done.code}: {done.out}{done.err}"
    return done


def setUpModule():
    global home, env
    machines.ip("link", "set", "lo", "up")
    home = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="enf-keys-")))
    env = {**os.environ, "PATH": f"{world.BIN}:{home}/bin:/usr/bin:/bin:{os.path.dirname(COSIGN)}", "HOME": str(home),
           "TMPDIR": str(home / "tmp"), "ENFILADE_CONFIG": f"{home}/demo/client.yaml"}
    unittest.addModuleCleanup(sh, "enfilade dev stop demo; gpgconf --kill all")
    sh(f"mkdir bin tmp; cp {PLUGIN} bin; ln -s {world.BIN}/enfilade bin; enfilade dev start demo; echo hello >message")
    sh("\n".join(line for line in PREPARE.splitlines() if line.startswith("cosign ")))


def node_key(name, options):
    return f"enfilade node key {name} --policy default --dir demo/net/nodes/n3 {options}"


def store(name, options="--import project.pem"):
    sh(f"line=$({node_key(name, options)}); enfilade secret put {name} --token-key $line")


def gnupg_key(name, algorithm, gpg=GPG):
    """Returns the fingerprint."""
    return re.search(r"KEY_CREATED \w (\w+)", sh(f"{gpg} --status-fd 1 --quick-generate-key {name} {algorithm} sign").out)[1]


class Conversions(unittest.TestCase):
    def convert(self, heading, passphrase=PASSPHRASE, fingerprint="", code=0):
        script, = printed(heading)
        script = script.replace("FINGERPRINT", fingerprint).replace("gpg ", GPG + " ")  # in place of GnuPG's own dialog
        sh("rm -f project.pem; " + at_terminal(script, passphrase), code)
        if code == 0:
            self.assertEqual((home / "project.pem").stat().st_mode & 0o77, 0)

    def assert_refused(self, file):
        self.assertIn("signing.md, Import an existing key", sh(node_key("refused", f"--import {file}"), code=2).err)

    def test_each_form_of_a_key_of_gnupg_is_refused(self):
        for algorithm in ("ed25519", "rsa2048"):
            fingerprint = gnupg_key(f"refused-{algorithm}", algorithm)
            grip = re.search(r"Keygrip = (\w+)", sh(f"gpg --with-keygrip -K {fingerprint}").out)[1]
            sh(f"{GPG} --export-secret-keys {fingerprint} >secret.gpg; {GPG} --armor --export-secret-keys {fingerprint} >secret.asc")
            for file in ("secret.gpg", "secret.asc", f".gnupg/private-keys-v1.d/{grip}.key"):
                with self.subTest(algorithm=algorithm, file=file):
                    self.assert_refused(file)
        self.assertIn("not a private key", sh(f"gpg --armor --export {fingerprint} | {node_key('refused', '--import -')}", code=2).err)

    def test_an_ed25519_key_of_gnupg_signs_under_its_old_fingerprint(self):
        for name, gpg in (("protected", GPG), ("open", "gpg --batch --pinentry-mode loopback --passphrase ''")):
            with self.subTest(name):
                fingerprint = gnupg_key(name, "ed25519", gpg)
                self.convert("A key of GnuPG", fingerprint=fingerprint)
                store(f"gnupg/{name}")
                sh(OPENPGP_SCRIPT.replace("FINGERPRINT", fingerprint).replace("shop/ed25519", f"gnupg/{name}"))
                self.assertIn(f"VALIDSIG {fingerprint}", sh("gpg --status-fd 1 --verify message.asc message").out)
                self.assertIn("BAD signature", sh("echo other | gpg --verify message.asc -", code=1).err)

    def test_a_key_of_cosign(self):
        for number, passphrase in enumerate((PASSPHRASE, "")):
            with self.subTest(passphrase):
                sh(f"rm -f cosign.*; COSIGN_PASSWORD='{passphrase}' cosign generate-key-pair; sed s/SIGSTORE/COSIGN/ cosign.key >older.key")
                self.assert_refused("cosign.key")
                self.assert_refused("older.key")
                self.convert("A key of cosign", "wrong", code=1)
                self.convert("A key of cosign", passphrase)
                store(f"cosign/{number}")
                self.assertEqual(sh(f"enfilade sign cosign/{number} --public").out, (home / "cosign.pub").read_text())

    def test_each_type_of_openssh(self):
        for kind, passphrase in (("rsa", ""), ("ecdsa", PASSPHRASE), ("ed25519", PASSPHRASE)):
            with self.subTest(kind):
                sh(f"rm -f id id.pub; ssh-keygen -q -t {kind} -N '{passphrase}' -f id")
                self.assert_refused("id")
                self.convert("A key of OpenSSH", passphrase)
                store(f"shop/{kind}")
                if kind != "ed25519":
                    public = sh(f"enfilade sign shop/{kind} --public | ssh-keygen -i -m PKCS8 -f /dev/stdin").out
                    self.assertEqual(public.split(), (home / "id.pub").read_text().split()[:2])

        sh(OPENSSH_SCRIPT + 'echo "releases $(cat id.pub)" >signers')
        verify = "ssh-keygen -Y verify -n file -f signers -I releases -s message.sig"
        self.assertIn("Good", sh(f"{verify} <message").out)
        sh(f"echo other | {verify}", code=255)


class Plugin(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        for kind in ("p256", "p384", "rsa2048", "ed25519"):
            store(kind, f"--type {kind}")

    def tearDown(self):
        self.assertFalse((home / ".sigstore").exists(), "cosign has tried to fetch Sigstore's trusted root")
        self.assertEqual(list((home / "tmp").iterdir()), [])

    def ask(self, method, arguments=None, key="p256", version="v1", data=b""):
        """Calls the plugin as sigstore's library does, for what cosign's commands never ask."""
        request = {"initOptions": {"protocolVersion": version, "keyResourceID": key, "hashFunc": 5}, "methodName": method, method: arguments or {}}
        words = [home / "bin" / PLUGIN.name, version, json.dumps(request, separators=",:")]
        return json.loads(subprocess.run(words, env=env, cwd=home, input=data, capture_output=True, check=False).stdout)

    def test_cosign_signs_and_verifies_a_file_in_both_formats(self):
        older = "--use-signing-config=false --tlog-upload=false"  # neither P-384 nor the old format works with a signing configuration
        for kind, options in (("p256", OFFLINE), ("p384", older), ("rsa2048", OFFLINE)):
            formats = ((f"{options} --bundle signed", "--bundle signed"),
                       (f"{older} --new-bundle-format=false --output-signature signed", "--signature signed"))
            sh(f"cosign public-key --key enfilade://{kind} >key.pub")
            for signing, verifying in formats:
                with self.subTest(kind=kind, format=verifying):
                    sh(f"cosign sign-blob --key enfilade://{kind} {signing} message")
                    verify = f"cosign verify-blob --insecure-ignore-tlog {verifying} --key"
                    sh(f"{verify} key.pub message; {verify} enfilade://{kind} message")
                    sh(f"{verify} enfilade://{kind} key.pub", code=1)

    def test_cosign_repeats_our_errors(self):
        self.assertRegex(sh(f"cosign sign-blob --key enfilade://missing {OFFLINE} --bundle none message", code=1).err,
                         "plugin returned error: .*there is no secret 'missing'")
        self.assertIn("enfilade node key", sh("cosign generate-key-pair --kms enfilade://new", code=1).err)
        odd = 'no "such\\ file\tü'
        self.assertIn('no "such', sh(f"ENFILADE_CONFIG={shlex.quote(odd)} cosign public-key --key enfilade://p256", code=1).err.split("plugin")[1])

    def test_the_hash_and_the_digest_are_those_of_the_request(self):
        digest = base64.b64encode(hashlib.sha384(b"data").digest()).decode()
        with_digest, with_data = {"messageOptions": {"digest": digest, "hashFunc": 6}}, {"messageOptions": {"hashFunc": 6}}
        for key, signing, data, verifying in (("p384", with_digest, b"", with_data), ("rsa2048", with_data, b"data", with_digest),
                                              ("ed25519", {}, b"data", {})):
            with self.subTest(key):
                signature = self.ask("signMessage", {"signOptions": signing}, key, data=data)["signMessage"]["signature"]
                self.assertEqual(self.ask("verifySignature", {"signature": signature, "verifyOptions": verifying}, key, data=b"data"),
                                 {"verifySignature": {}})
                self.assertIn("not valid", self.ask("verifySignature", {"signature": signature}, key, data=b"other")["errorMessage"])

    def test_a_version_of_the_key_can_be_chosen(self):
        store("rotated", "")
        first = self.ask("publicKey", key="rotated")
        sh("enfilade secret put rotated --if-version 1 --token-key $(enfilade node key rotated --policy default --dir demo/net/nodes/n4)")
        self.assertNotEqual(self.ask("publicKey", key="rotated"), first)
        self.assertEqual(self.ask("publicKey", {"publicKeyOptions": {"rpcOptions": {"keyVersion": "1"}}}, "rotated"), first)

    def test_the_deadline_is_read_in_any_zone_also_with_busybox(self):
        """A stand-in for `enfilade` returns its arguments as the signature."""
        sh(f"""mkdir stand-in busybox; cp {PLUGIN} stand-in; printf '#!/bin/sh\\necho "$@"' >stand-in/enfilade; chmod +x stand-in/enfilade
            {BUSYBOX} --install -s busybox; ln -sf /usr/bin/base64 busybox""")
        for tools, minutes in itertools.product(("/usr/bin", home / "busybox"), (0, 9 * 60, -(8 * 60 + 30))):
            with self.subTest(tools=tools, minutes=minutes):
                end = datetime.datetime.now(datetime.timezone(datetime.timedelta(minutes=minutes))) + datetime.timedelta(minutes=15)
                request = {"initOptions": {"ctxDeadline": end.isoformat().replace("+00:00", "Z"), "hashFunc": 5}, "methodName": "signMessage"}
                answer = sh(f"PATH={tools} sh stand-in/{PLUGIN.name} v1 {shlex.quote(json.dumps(request, separators=',:'))}").out
                arguments = base64.b64decode(json.loads(answer)["signMessage"]["signature"]).decode()
                self.assertRegex(arguments, r"--wait-for-approval 8\d\ds")

    def start_waiting(self):
        """Starts the plugin from a shell in cosign's place. A stand-in for `enfilade` waits for people, and fails after a line on stdin."""
        sh(f"mkdir -p waiting; cp {PLUGIN} waiting; touch waiting/enfilade; chmod +x waiting/enfilade")
        (home / "waiting/enfilade").write_text("#!/bin/sh\necho 'enfilade: note: it waits' >&2; read -r line\n"
                                               "printf 'enfilade: n1: denial\\nenfilade: carol said no\\n' >&2; exit 3\n")
        reader, writer = os.pipe()
        self.addCleanup(os.close, writer)
        plugin = f"""waiting/{PLUGIN.name} v1 '{{"initOptions":{{"hashFunc":5}},"methodName":"signMessage"}}'"""
        process = self.enterContext(subprocess.Popen(["sh", "-c", f"{plugin}; true"], env=env, cwd=home, stdin=reader,
                                                     stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        os.close(reader)
        self.assertEqual(process.stderr.readline(), b"enfilade: note: it waits\n")
        return process, writer

    def test_the_error_repeats_no_progress(self):
        process, writer = self.start_waiting()
        os.write(writer, b"\n")
        self.assertEqual(json.load(process.stdout), {"errorMessage": "enfilade sign has failed: enfilade: n1: denial enfilade: carol said no"})

    def test_a_cancelled_build_blames_no_timeout(self):
        process, _ = self.start_waiting()
        process.stdout.close()
        process.kill()
        process.wait()
        self.assertEqual(process.stderr.readline(), b"enfilade: the request was stopped, because cosign has ended\n")
        process.stderr.read()  # until the plugin has ended

    def test_other_requests(self):
        self.assertIn(self.ask("defaultAlgorithm")["defaultAlgorithm"]["defaultAlgorithm"],
                      self.ask("supportedAlgorithms")["supportedAlgorithms"]["supportedAlgorithms"])
        for answer in (self.ask("publicKey", version="v2"), self.ask("decrypt"), self.ask("verifySignature", data=b"data"),
                       self.ask("signMessage", {"signOptions": {"messageOptions": {"hashFunc": 3}}}, data=b"data"),
                       *(self.ask("publicKey", key=key) for key in ("", "--help", "$(touch planted)", 'p256","x":"'))):
            self.assertEqual(list(answer), ["errorMessage"])
        self.assertFalse((home / "planted").exists())

    def test_the_archive_has_it(self):
        programs = archives.unpack(archives.pack(home), home / "archive") / "bin"
        sh(f"""enfilade sign p256 --public >key.pub; export PATH={programs}:/usr/bin:/bin
            {COSIGN} sign-blob --key enfilade://p256 {OFFLINE} --bundle signed message
            {COSIGN} verify-blob --key key.pub --insecure-ignore-tlog --bundle signed message""")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
