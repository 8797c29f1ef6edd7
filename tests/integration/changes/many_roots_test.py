#!/usr/bin/python3
# many_roots_test: a network goes on after hundreds of roots, and `plan` reads as few of them as before.
import re
import resource
import shutil
import sys
import unittest

from cryptography.hazmat.primitives.asymmetric import ed25519

import logins
from changes import VALUE, Case
from founded import DOMAIN, Founded
from root_chain import hash_of
from signed_directly import chain_of, has_root, key_of, publish
from story import story
from world import IS_LONG, until

RECENT = 8
RENEWED, NEWEST = (500, 1000) if IS_LONG else (100, 380)  # the versions before and after the rotations
FORGOTTEN = RENEWED * 3 // 5  # no shelf keeps this root


def cached_roots(w, who):
    return len(list((w.home(who) / ".config/enfilade/cache").glob("root-*.note")))


@story
class ManyRoots(Case):
    """n4 is stopped while the roots are published. Nobody but the root holders and c1 runs a command before their case."""

    @classmethod
    def setUpClass(cls):
        w = cls.w = Founded("many-roots", tpm=False)
        cls.addClassCleanup(w.close)
        w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())
        w.connect("rita")
        cls.chain = chain_of(w)
        cls.first, cls.first_invitation = cls.chain.version, w.invitation
        w.node("n4", "stop")

    def invitation(self, version):
        return self.first_invitation.replace(hash_of(self.chain.notes[self.first]), hash_of(self.chain.notes[version]))

    def knows(self, node, version):
        with logins.Line(self.w, node) as line:
            got, answer = line.ask("Introduce", {"root_hash": bytes.fromhex(hash_of(self.chain.notes[version]))})
            return got == "Documents" and self.chain.notes[version].encode() in [one["text"] for one in answer["notes"]]

    def plan_cost(self, who):
        """Returns the roots that the command keeps, the roots in its change, and its least CPU time in three runs."""
        seconds = []
        for _ in range(3):
            before = resource.getrusage(resource.RUSAGE_CHILDREN)
            self.w.on(who, "plan", "--renew", "--out", "change.txt")
            after = resource.getrusage(resource.RUSAGE_CHILDREN)
            seconds.append(after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime)
        in_change = len(re.findall(r"(?m)^base: \d+\nenfilade: root/", (self.w.home(who) / "change.txt").read_text()))
        return cached_roots(self.w, who), in_change, min(seconds)

    def step_1_plan_reads_a_few_roots(self):
        w, chain, nodes = self.w, self.chain, ("c1", "n1", "n2", "n3")
        first = self.plan_cost("alice")
        chain.renew(RENEWED - chain.version)
        publish(w, chain, self.first, nodes)
        renewed = self.plan_cost("alice")
        self.assertLessEqual(max(renewed[:2]), 2 + RECENT)

        # The roster does not verify under these roots, so whoever stops between two pages cannot ask for the next.
        chain.set_role("roster", f"{DOMAIN}/nobody", ed25519.Ed25519PrivateKey.generate())
        chain.rotate(260)  # more than one page
        chain.set_role("roster", f"{DOMAIN}/dave", key_of(w, "dave"))
        chain.hand_over(f"{DOMAIN}/rita", key_of(w, "rita"))
        chain.renew(NEWEST - chain.version)
        w.described["roles"]["root"] = {"threshold": 1, "holders": ["rita"]}
        publish(w, chain, RENEWED, nodes)
        rotated = self.plan_cost("rita")
        self.assertLessEqual(max(rotated[:2]), 16)
        print(f"plan, CPU seconds: {first[2]:.3f} at the start, {renewed[2]:.3f} at {RENEWED} roots, {rotated[2]:.3f} at {NEWEST}",
              file=sys.stderr)

    def step_2_a_node_that_was_away_catches_up_and_a_restart_keeps_all(self):
        self.w.node("n4", "start")
        until(lambda: has_root(self.w, "n4", NEWEST), 60, "n4 has the newest root")
        for node in ("c1", "n1"):
            self.w.node(node, "stop")
            self.w.node(node, "start")
            self.assertTrue(has_root(self.w, node, NEWEST))
            self.assertNotIn("damaged", self.w.log(node))
        self.assert_opens()

    def step_3_old_invitations_bring_in_a_person_a_workload_and_a_node(self):
        w = self.w
        w.invitation = self.invitation(FORGOTTEN)
        w.connect("olga")
        w.on("frank", "connect", w.invitation)  # he has a configuration already
        w.described["auditors"] = ["olga"]
        w.enroll("web-2", tpm=False)
        w.join("n5")
        w.change("rita", "dave", "erin")
        self.assertTrue(has_root(w, "n5", NEWEST + 1))
        self.assertIn(f"root-{NEWEST + 1}-", (w.etc("web-2") / "client.yaml").read_text())
        w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())
        self.assert_opens()

    def step_4_every_node_recognises_every_old_invitation(self):
        for node in ("c1", "n2", "n4", "n5"):
            versions = (self.first, 3, FORGOTTEN, RENEWED - 1, RENEWED + 200, NEWEST - 50)
            until(lambda node=node: all(self.knows(node, version) for version in versions), 60, f"{node} has the old roots")

    def step_5_an_invitation_gives_pages_of_roots_and_nothing_else(self):
        with logins.Line(self.w, "n1") as line:
            self.assertLessEqual(len(line.get("Introduce", {"root_hash": bytes.fromhex(hash_of(self.chain.notes[3]))}, "Documents")["notes"]), 62)
            page = line.get("GetDocuments", {"wants": [{"type": "root", "name": f"from-{RENEWED + 1}"}]}, "Documents")["notes"]
            self.assertEqual([one["text"].decode() for one in page], self.chain.after(RENEWED)[:256])
            self.assertEqual(line.ask("GetDocuments", {"wants": [{"type": "root", "name": f"from-{RENEWED + 1}"}, {"type": "status"}]})[0], "refused")

    def step_6_a_holder_who_was_away_signs_a_file_offline(self):
        w = self.w
        w.on("rita", "plan", "--renew", "--out", "change.txt")
        shutil.copy(w.home("rita") / "change.txt", w.home("grace"))
        key = w.home("dave") / ".config/enfilade/key.pem"
        sign = ("change", "sign", "change.txt", "--yes", "--key", key, "--root-hash")
        self.assertIn("hash of the current one", w.on("grace", *sign, hash_of(self.chain.notes[FORGOTTEN]), code=None).err)
        w.on("grace", *sign, hash_of(self.chain.notes[NEWEST]))

    def step_7_an_auditor_verifies_rosters_from_before_the_root_that_is_pinned_now(self):
        w = self.w
        w.on("rita", "audit", "verify")
        self.assertIn(f"# first-root-hash: {hash_of(self.chain.notes[self.first])}", (w.home("rita") / ".config/enfilade/client.yaml").read_text())
        w.on("olga", "audit", "verify")

    def step_8_a_node_is_restored(self):
        w = self.w
        backup = w.home("n2-safe") / "backup"
        w.node("n2", "backup", "--plaintext", backup)
        w.kill("n2")
        shutil.rmtree(w.etc("n2"))
        w.describe_node(w.begin("n2", "node", "restore", backup))
        w.change("dave")
        self.assertTrue(has_root(w, "n2", NEWEST + 1))
        until(lambda: self.knows("n2", FORGOTTEN), 60, "n2 has the old roots")
        self.assert_opens()


if __name__ == "__main__":
    unittest.main()
