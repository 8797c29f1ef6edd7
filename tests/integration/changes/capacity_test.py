#!/usr/bin/python3
# capacity_test: `plan` and `network status` warn before a count reaches its limit, and a revocation works at the limit.
import hashlib
import json
import re
import unittest

import logins
import testnet
import wording
from changes import VALUE, Case
from finding_names import findings_named
from founded import DOMAIN, Founded
from signed_directly import key_of, newest
from story import story
from world import until

NODES = ("c1", "n1", "n2", "n3")


def digest(number):
    return hashlib.sha256(str(number).encode()).hexdigest()


def hash_id(standing):
    return "revoked." + hashlib.sha256(b"standing-approval " + bytes.fromhex(standing)).hexdigest()[:56]


@story
class Capacity(Case):
    @classmethod
    def setUpClass(cls):
        cls.w = Founded("capacity", 3, tpm=False)
        cls.addClassCleanup(cls.w.close)
        cls.w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())

    def edit_status(self, edit):
        """Publishes the next status, and then one that the product builds on it."""
        text = newest(self.w, "c1", "status").partition("\n\n")[0] + "\n"
        text = re.sub(r"(?m)^version: (\d+)$", lambda found: f"version: {int(found[1]) + 10}", text)
        name = re.search(r"— (\S+)", newest(self.w, "c1", "status"))[1]
        note = testnet.signer(self.w.etc("c1") / "keys/status.pem", name)(edit(text))
        for node in NODES:
            with logins.Line(self.w, node) as line:
                line.log_in(key_of(self.w, "dave"))
                self.assertIn(line.publish(note), (["ok"], ["stale"]))
        self.status()

    def status(self, *options, code=0):
        return self.w.on("c1", "document", "status", *options, code=code)

    def parts(self):
        """The text of n1's status, and those of its parts."""
        def fetch(hash_):
            want = {"type": "status", "name": "part", "hash": bytes.fromhex(hash_)}
            return line.get("GetDocuments", {"wants": [want]}, "Documents")["notes"][0]["text"].decode()
        with logins.Line(self.w, "n1") as line:
            line.log_in(key_of(self.w, "dave"))
            status = newest(self.w, "n1", "status")
            index = fetch(re.search(r"# more-in-parts: (\S+)", status)[1])
            return status + "".join(map(fetch, re.findall("[0-9a-f]{64}", index)))

    def warnings(self):
        """What `plan` and `network status` both say."""
        planned = re.findall(r"warning: (the network has .*)", self.w.on("alice", "plan", "--renew", "--dry-run").err)
        report = json.loads(self.w.on("alice", "network", "status", "--json", code=None).out)
        shown = [one["text"] for one in findings_named(report, "network-limit-near")]
        self.assertLessEqual(set(planned), set(shown))
        return "\n".join(planned)

    def step_2_revocations_go_on_when_the_text_of_the_status_is_full(self):
        w = self.w
        self.edit_status(lambda text: text + "".join(f"# revoked-standing-approval: {digest(i)}\n" for i in range(4096)))
        self.assertRegex(self.warnings(), "4096 of at most 4096 revocations .*--compact")
        w.join("n4")
        self.assertIn("no room to revoke a new node", w.plan("c1", "--dry-run", code=None).err)
        w.interrupt("n4")
        w.describe("nodes", "n4")

        self.status("--revoke-standing", digest("one more"))
        self.assertIn(hash_id(digest("one more")), self.parts())
        self.assert_opens()
        keys = [option for who in ("alice", "bob") for option in ("--root-key", w.home(who) / ".config/enfilade/key.pem")]
        self.status("--compact", *keys)
        self.status("--compact", *keys)  # it does not take them for devices that have left the inventory
        self.assertNotIn("# revoked-", newest(w, "n1", "status"))
        for kept in (0, 4095, "one more"):
            self.assertTrue(hash_id(digest(kept)) in self.parts(), kept)
        self.assertEqual(self.warnings(), "")
        self.assert_opens()

        self.edit_status(lambda text: text.replace("revocations:\n", "revocations:\n  - kind: node\n    id: gone\n"))
        self.lift("--lift-revocation", "gone", "--lose-log")
        self.assertNotIn("id: gone", newest(w, "n1", "status"))

    def step_3_the_last_halt_is_kept_for_the_network(self):
        rows = "".join(f"  - node: gone-{i}\n" for i in range(1023))
        self.edit_status(lambda text: text.replace("halts: []\n", f"halts:\n{rows}"))
        self.assertRegex(self.warnings(), "1023 of at most 1024 halts.*--lift-halt")
        self.assertIn("--halt-network", self.status("--halt-node", "n1", code=None).err)
        self.status("--halt-network")
        signed = self.lift("--lift-halt", "network", "--lift-halt", "node/gone-0")
        self.assertIn("1024 of at most 1024 halts", signed.err)
        self.assert_opens()

    def lift(self, *options):
        self.w.on("c1", "plan", *options)
        change = json.loads(self.w.on("c1", "change", "list", "--json").out)["changes"][0]["id"]
        signed = self.w.on("alice", "change", "sign", change)
        self.w.sign("bob", change=change)
        self.w.settle()
        return signed

    def step_4_the_name_of_a_halted_policy_is_used_again(self):
        w, draft = self.w, self.w.home("c1") / "policies/frank.yaml"
        self.status("--halt-policy", "frank")
        self.edit_policy(lambda policy: policy.update(chain_lifetime_s=7777))
        w.change("grace", "frank")
        self.lift("--lift-halt", "policy/frank")
        w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())
        self.assert_opens()

        rows = "".join(f"  - type: policy\n    name: old-{i}\n    version: 1\n    hash: {digest(i)}\n" for i in range(1023))
        self.edit_status(lambda text: text.replace("revocations:", rows + "revocations:"))
        self.assertRegex(self.warnings(), "1024 of at most 1024 policies.*remove unused")
        draft.with_name("another.yaml").write_text(draft.read_text().replace("name: frank", "name: another"))
        self.assertIn("at most 1024 policies", w.plan("c1", "--dry-run", code=None).err)

    def step_5_a_policy_too_many_does_not_stop_a_revocation(self):
        w = self.w
        with logins.Line(w, "c1") as line:
            line.log_in(key_of(w, "dave"))
            policy = line.get("GetDocuments", {"wants": [{"type": "policy", "name": "frank"}]}, "Documents")["notes"][0]["text"].decode()
            text = policy.partition("\n\n")[0].replace("name: frank\n", "name: another\n", 1) + "\n"
            self.assertEqual(line.publish(testnet.signer(w.home("grace") / ".config/enfilade/key.pem", f"{DOMAIN}/grace")(text)), ["ok"])
        until(lambda: f"{wording.HELD_BACK}: policy another" in self.status("--revoke-device", "web-1").err, 30, "the command sees the policy")
        self.assertFalse(self.opens())


if __name__ == "__main__":
    unittest.main()
