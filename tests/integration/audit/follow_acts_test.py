#!/usr/bin/python3
# follow_acts_test: the feed names a put's policy and key, a signature's digest and an issuer's keys, and the audit's texts do not mislead.
import base64
import hashlib
import json
import re
import socket
import subprocess
import unittest

import following
import installed
import liar
import proofs
import world
from enfilade_ref import strict
from fake_evidence import jwt, pki
from following import AUDITOR, GUIDE, alerts, select
from testnet import signer
from three_people import OWNER
from world import until

installed.require("jq")

OLD, NEW, THIEF = jwt.KEY, "p256 Next", "ed25519 Thief"
COLLATERAL = b"\x13"


class Acts(unittest.TestCase):
    issuer = pki.Ca("Example")

    @classmethod
    def setUpClass(cls):
        cls.w = w = cls.enterClassContext(following.Audited("follow-acts", tpm=False))
        cls.publisher = re.search(r"key: \"?([^\s\"}]+)", w.on("publisher", "connect", w.invitation, "--name", "publisher").out)[1]
        keys = json.dumps({"name": "ci", "threshold": 1, "signers": [cls.publisher]})
        (w.home(OWNER) / "factor.yaml").write_text(
            f'evidence:\n  format: jwt\n  issuer: ["{jwt.ISSUER}"]\n  subject: ["{jwt.SUBJECT}"]\n  issuer_keys: {keys}\n')

        w.on(OWNER, "plan", "--export", "network.yaml")
        bob = next(row["key"] for row in w.described["holders"] if row["name"] == "bob")
        for name, *options in (("approved", "--approvers", bob), ("staged", "--approvers", bob, "--needs", "1,1"), ("release", "--needs", "1,1"),
                               ("ci", "--guests", "--evidence", "factor.yaml"), ("unused", "--workloads", "db-*")):
            w.on(OWNER, "policy", "new", "--defaults", "--name", name, *options, "--out", f"policies/{name}.yaml")
        w.sign("alice", OWNER, change=json.loads(w.on(OWNER, "plan", "network.yaml", "--json").out)["id"])
        w.settle()
        cls.publish(OLD)
        cls.feed = cls.enterClassContext(following.Feed(w))
        cls.feed.wait(event="heartbeat")

    def setUp(self):
        self.known = len(self.feed.events())

    def events(self, **wanted):
        return select(self.feed.events()[self.known:], **wanted)

    def wait(self, **wanted):
        return self.feed.wait(20, **wanted)

    def change(self, type_, words):
        return until(lambda: [one for one in self.events(event="change", type=type_) if words in " ".join(one["changes"])], 20, words)[0]

    def put(self, name, version, *options):
        self.w.on(OWNER, "secret", "put", name, *options, stdin=b"value")
        return self.wait(action="put", secret=name, version=version)

    def test_a_put_names_its_policy_and_a_move_raises_an_alert(self):
        puts = [self.put("shop/moved", version, "--policy", policy, "--earlier", "keep")
                for version, policy in enumerate(("approved", "approved", OWNER), 1)]
        self.assertEqual([(one.get("policy"), one.get("previous_policy")) for one in puts],
                         [("approved", None), ("approved", "approved"), (OWNER, "approved")])
        self.assertEqual([alerts([one]) for one in puts], [set(), set(), {"moved"}])

    def put_key(self, name, version, node):
        """Returns the event, and the SHA-256 of the key that workloads get."""
        line = self.w.node(node, "key", name, "--policy", "release").out.strip()
        event = self.put(name, version, "--token-key", line, "--if-version", version - 1)
        pem = self.w.on("web-1", "sign", name, "--public").out
        return event, hashlib.sha256(base64.b64decode("".join(pem.splitlines()[1:-1]))).hexdigest()

    def test_another_key_under_a_signing_name_raises_an_alert(self):
        (first, old), (second, new) = self.put_key("shop/swapped", 1, "n3"), self.put_key("shop/swapped", 2, "n4")
        self.assertEqual((first.get("public_key"), second.get("previous_public_key"), second.get("public_key")), (old, old, new))
        self.assertEqual((alerts([first]), alerts([second])), (set(), {"moved"}))

    def test_a_signature_has_its_digest(self):
        self.put_key("shop/release", 1, "n3")
        (self.w.home("web-1") / "message").write_bytes(b"release 1.4")
        subprocess.run([world.BIN / "enfilade", "sign", "shop/release", "--in", self.w.home("web-1") / "message"], env=self.w.env_of("web-1"),
                       stdout=subprocess.DEVNULL, timeout=60, check=True)
        self.wait(event="grant", secret="shop/release", node="n3")
        self.assertEqual({(grant.get("use"), grant.get("input")) for grant in self.events(event="grant", secret="shop/release")},
                         {("sign", hashlib.sha256(b"release 1.4").hexdigest())})

    @classmethod
    def publish(cls, *keys):
        (cls.w.home("publisher") / "jwks.json").write_text(jwt.jwks(cls.issuer, *keys))
        cls.w.on("publisher", "issuer", "publish", "--name", "ci", "--issuer", jwt.ISSUER, "--jwks", "jwks.json")

    def send_to_one_node(self, node, key, issued_ms):
        lines = {"enfilade": "issuer-keys/v1", "network": self.w.domain, "name": "ci", "issuer": jwt.ISSUER, "signer": self.publisher,
                 "issued_ms": issued_ms, "expires": strict.time_text(issued_ms // 1000 * 1000 + 3600_000),
                 "key": f"{base64.b64encode(self.issuer.spki(key)).decode()} {jwt.key_id(NEW)}"}
        sign = signer(next(self.w.home("publisher").rglob("key.pem")), self.publisher.split("+")[0])
        note = sign("".join(f"{name}: {value}\n" for name, value in lines.items()))
        with socket.socket(socket.AF_UNIX) as line:
            line.connect(str(self.w.state(node) / "control"))
            liar.send_frame(line, COLLATERAL + pki.pack(("jwt", {"issuer-keys.note": note.encode()})))
            liar.read_frame(line)

    def is_a_rotation(self, event):
        """Runs audit.md's check against an issuer that serves OLD and NEW."""
        check = re.search(r"\| (jq .*\$value.*)", GUIDE)[1]
        done = subprocess.run(["sh", "-c", f"value=$1; {check}", "-", event["jwk_value"]], input=jwt.jwks(self.issuer, OLD, NEW), text=True,
                              capture_output=True, check=False)
        return json.loads(done.stdout)

    def test_each_change_of_an_issuers_keys_is_an_event(self):
        self.publish(OLD)
        self.publish(OLD, NEW)
        added = self.wait(event="issuer", change="added", key_id=jwt.key_id(NEW), name="ci", issuer=jwt.ISSUER)
        self.assertEqual((alerts([added]), self.is_a_rotation(added)), ({"issuer"}, True))

        self.feed.kill()
        self.publish(NEW)
        self.feed.start()
        removed = self.wait(event="issuer", change="removed", key_id=jwt.key_id(OLD))
        self.assertEqual((alerts([removed]), self.is_a_rotation(removed)), (set(), True))
        self.assertEqual({one["id"] for one in self.feed.events(event="issuer")}, {added["id"], removed["id"]}, "a renewal is no event")

        # Only n2 gets a list with the thief's key, under a known id, and it is no newer than the one that the feed has.
        self.send_to_one_node("n1", "p256 Third", removed["issued_ms"] + 2)
        self.wait(event="issuer", change="added", node="n1", issued_ms=removed["issued_ms"] + 2)
        self.send_to_one_node("n2", THIEF, removed["issued_ms"] + 1)
        stolen = self.wait(event="issuer", change="added", node="n2", key=base64.b64encode(self.issuer.spki(THIEF)).decode())
        self.assertEqual((alerts([stolen]), self.is_a_rotation(stolen)), ({"issuer"}, False))

    def test_the_removal_of_a_member_misses_no_version(self):
        w = self.w
        for who in (OWNER, "alice"):
            w.on(who, "add", "--team", "shop/=alice")
        self.change("root", "now lists alice")
        w.settle()
        self.known = len(self.feed.events())
        for who in (OWNER, "bob"):
            w.on(who, "remove", "member/shop/alice")
        self.assertFalse(self.change("root", "lists alice")["combined"])
        w.settle()

    def test_the_removal_of_a_policy_is_no_halt(self):
        for who in ("alice", "bob"):
            self.w.on(who, "remove", "policy/unused")
        self.assertEqual(self.change("status", "unused")["changes"], ["The policy unused was removed."])
        self.w.on("c1", "halt", "node/n4")
        self.change("status", "The status now has a halt of node/n4.")
        self.w.sign("bob", change=json.loads(self.w.on("alice", "plan", "--lift-halt", "node/n4", "--sign", "--yes", "--json").out)["id"])
        self.w.settle()

    def refuse(self, name, policy):
        def requests():
            return set(re.findall(r"request ([0-9a-f]{16})", w.on("bob", "approve").out))

        w = self.w
        self.put(name, 1, "--policy", policy)
        earlier = requests()
        with subprocess.Popen([world.BIN / "enfilade", "secret", "get", name], env=w.env_of("web-1"), stderr=subprocess.DEVNULL) as workload:
            try:
                request, = until(lambda: requests() - earlier, 20, "bob sees the request")
                w.on("bob", "approve", "no", request, "--comment", "not today")
                self.assertEqual(workload.wait(30), 3)
            finally:
                workload.kill()

    def test_a_proof_calls_a_refused_request_refused_unless_no_node_has_granted(self):
        w = self.w
        proofs.hurry(w, "n1", "n2", "n3", "n4")
        since_ms = following.now_ms(w) - 3600_000
        self.refuse("shop/asked", "staged")
        self.refuse("shop/at-once", "approved")

        now_ms = following.now_ms(w)
        self.put("shop/asked", 2, "--policy", "staged")
        proof = proofs.make(w, "staged", since_ms, covering_ms=now_ms)
        self.assertRegex(proofs.run(w, proof).out, r"asked for shop/asked: 1 refused\nA refused walk opened nothing")
        total, = proofs.verify(w, proof).summary["totals"]
        self.assertEqual([total[key] for key in ("granted", "denied", "possible", "partial")], [0, 1, 0, 0])

        self.assertEqual(proofs.verify(w, proofs.make(w, "approved", since_ms, covering_ms=now_ms)).walks, [])
        self.wait(event="deny", code="refused", secret="shop/at-once")
        self.assertRegex(w.on(AUDITOR, "audit", "report", "--secret", "shop/at-once").out, r"\brefused\b")

    def test_show_has_column_heads(self):
        heads, *rows = self.w.on(AUDITOR, "audit", "show", "n1", "--count", 3).out.splitlines()
        self.assertEqual((heads.split(), len(rows)), (["ENTRY", "TIME", "TYPE", "ERROR", "WALK"], 3))
        self.assertEqual([word.start() for word in re.finditer(r"\S+", heads)][1:], [word.start() for word in re.finditer(r"\S+", rows[0])][1:])


if __name__ == "__main__":
    unittest.main(verbosity=2)
