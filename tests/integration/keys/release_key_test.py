#!/usr/bin/python3
# release_key_test: signs under a policy whose first stage has the approvers, with a directory and HOME for the build machine and for each approver.
import hashlib
import json
import os
import re
import shutil
import subprocess
import unittest

import installed
import testnet
import wording
from world import LONG_S, execute, until

installed.require("jq")
installed.require("ssh-keygen")
MODULE = os.environ["ENFILADE_MODULE"]
RULES = """\
approvers:
  - name: maintainers
    people: [{key: "ALICE"}, {key: "BOB"}, {key: "CAROL"}]
stages:
  - name: review
    need: 1
    audit: confirmed
    factors:
      all:
        - device: enrolled
        - approvals: {count: 2, of: maintainers, text: Signs a public release, within_s: 3600}
  - name: sign
    need: 1
    audit: confirmed
    factors: {device: enrolled}
"""
ASK = """
sha256sum app-1.4.tar.gz >SHA256SUMS
enfilade sign release --in SHA256SUMS --reason 'release 1.4' --report walk.json >SHA256SUMS.sig
"""
APPROVE = """
digest=$(sha256sum app-1.4.tar.gz | sha256sum | cut -c 1-64)
id=$(enfilade approve --key "$MY_KEY" --json |
    jq -er --arg input "signs the digest $digest" '.[] | select(.input == $input) | .id')
enfilade approve yes "$id" --key "$MY_KEY"
"""
GENERATE = r"""
enfilade-tokend key --config net/nodes/n3/tokend.yaml --use sign --type p384 \
    --owner "$OWNER" --policy release --id "$RELEASE_ID" >release.pem
enfilade seal --operation release --policy net/config/policy-release.note --owner-key net/keys/owner-dba.pem \
    --id "$RELEASE_ID" --use sign --public-key release.pem --stage review:1:n1,n2 --stage sign:1:n3 --out envelope.note
enfilade network publish net envelope.note
"""
VERIFY = r"""
openssl dgst -sha256 -verify release.pem -signature SHA256SUMS.sig SHA256SUMS
"""
AUDIT = r"""
enfilade audit receipt walk.json
enfilade audit lookup SHA256SUMS
enfilade audit report --use sign --json
"""


def shell(place, script):
    """Returns the arguments, the environment and the directory for a script of this person or host."""
    config = w.dir / place / "client.yaml"
    env = {**w.env, "HOME": str(w.dir / place), "ENFILADE_CONFIG": str(config if config.exists() else w.config()), "MY_KEY": "key.pem",
           "OWNER": w.owner, "RELEASE_ID": w.secrets["release"].id}
    return ["bash", "-euo", "pipefail", "-c", script], env, w.dir / place


def run(place, script):
    arguments, env, directory = shell(place, script)
    done = execute(arguments, env, cwd=directory)
    assert done.code == 0, f"{script}\nexit {done.code}: {done.out}{done.err}"
    return done.out


def setUpModule():
    global w
    w = testnet.Network("release-key", policy="release", operations=["release"], sealed_to=(), init=False)
    unittest.addModuleCleanup(w.close)
    rules = RULES
    for place in ("alice", "bob", "carol", "builder"):
        (w.dir / place).mkdir()
        (w.dir / place / "app-1.4.tar.gz").write_text("a reproducible build")
    for person in ("alice", "bob", "carol"):
        rules = rules.replace(person.upper(), w.run("document", "key", "--name", person, w.dir / person / "key.pem").out.strip())
    w.init(rules)
    w.make_patient()
    w.localnet("start")
    run(".", GENERATE)
    shutil.copy(w.dir / "envelope.note", w.client_envelope("release"))
    shutil.copy(w.dir / "release.pem", w.dir / "builder")
    for person in ("alice", "bob", "carol"):
        shutil.copytree(w.net / "client/documents", w.dir / person / "documents")
        root = re.search(r"(?m)^root: *\"?([^\s\"]+)", w.config().read_text())[1]
        shutil.copy(w.config().parent / root, w.dir / person / "root.note")
        (w.dir / person / "client.yaml").write_text(
            f'enfilade: client/v1\nnetwork: {w.domain}\nroot: root.note\nroot_hash: "{w.root_hash}"\ndocuments: documents\nstate: state\n')


class ReleaseKey(unittest.TestCase):
    def start(self, script):
        arguments, env, directory = shell("builder", script)
        process = subprocess.Popen(arguments, env=env, cwd=directory, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
                                   start_new_session=True)
        self.addCleanup(process.wait)
        self.addCleanup(lambda: process.poll() is not None or os.killpg(process.pid, 9))
        return process

    def request(self, person, reason):
        """Waits until this person sees the request."""
        def pending():
            rows = json.loads(run(person, "enfilade approve --key key.pem --json"))
            return next((row for row in rows if row.get("reason") == reason), None)
        return until(pending, LONG_S, f"{person} sees the request")

    def test_two_people_approve_and_the_log_shows_it(self):
        signing = self.start(ASK)
        self.request("alice", "release 1.4")
        run("alice", APPROVE)
        shown = self.request("bob", "release 1.4")
        self.assertEqual(shown["input"], f"{wording.SIGNS_DIGEST} " + hashlib.sha256((w.dir / "builder/SHA256SUMS").read_bytes()).hexdigest())
        self.assertEqual((signing.poll(), (w.dir / "builder/SHA256SUMS.sig").read_bytes()), (None, b""))
        run("bob", APPROVE)
        errors = signing.communicate(timeout=LONG_S)[1]
        self.assertEqual(signing.returncode, 0, errors)
        self.assertIn("Verified OK", run("builder", VERIFY))
        for name in ("walk.json", "SHA256SUMS"):
            shutil.copy(w.dir / "builder" / name, w.dir)
        said = run(".", AUDIT)
        self.assertEqual(said.count("mirrors: confirmed"), 2, said)
        for words in ("sign  granted", "alice", "bob"):
            self.assertIn(words, said)

    def test_one_refusal_stops_a_program_that_uses_the_module(self):
        signing = self.start(f"""ssh-keygen -q -t ed25519 -N '' -f user; ssh-keygen -D {MODULE} >ca.pub
            ENFILADE_REASON='not planned' ssh-keygen -s ca.pub -D {MODULE} -I user user.pub""")
        run("carol", f"enfilade approve no {self.request('carol', 'not planned')['id']} --key key.pem --comment 'no release today'")
        errors = signing.communicate(timeout=LONG_S)[1]
        self.assertNotEqual(signing.returncode, 0)
        self.assertIn("enfilade-pkcs11: approvals: ", errors)
        self.assertIn("no release today", errors)
        self.assertFalse((w.dir / "builder/user-cert.pub").exists())


if __name__ == "__main__":
    unittest.main()
