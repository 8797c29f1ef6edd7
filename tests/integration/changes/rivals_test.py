#!/usr/bin/python3
# rivals_test: a forgotten proposal stops only the commands for the same person, workload or new prefix.
import json
import unittest

import adding
from three_people import ThreePeople

RIVAL = 5


class Rivals(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = ThreePeople("rivals", tpm=False)
        cls.addClassCleanup(w.close)
        for person in ("feed", "ci", "dave", "erin"):
            w.connect(person)
        w.enroll("vault", tpm=False)  # It has the name of a stage.
        adding.agree(w, ("alice", "carol"), "add --auditors feed --workloads vault", "feed vault")

    def forget(self, command, names=""):
        """Alice proposes this, and nobody else signs it."""
        change = json.loads(adding.run(self.w, "alice", f"{command} --json", names).out)["id"]
        self.addCleanup(self.w.on, "alice", "change", "cancel", change)

    def bob_types(self, command, names="", code=0):
        return adding.run(self.w, "bob", f"{command} --dry-run", names, code=code).out

    def test_another_person_in_the_same_role_is_no_rival(self):
        self.forget("add --auditors ci --admins dave", "ci dave")
        self.assertIn("Auditors: remove feed", self.bob_types("remove feed"))
        self.assertIn("add erin", self.bob_types("add --admins erin", "erin"))

    def test_another_person_in_the_same_team_is_no_rival(self):
        self.forget("add --writers shop/=ci", "ci")
        self.assertIn("add dave", self.bob_types("add --team shop/=dave", "dave"))

    def test_a_proposal_with_one_more_person_is_a_rival(self):
        self.forget("add --admins dave,erin", "dave erin")
        self.bob_types("add --admins dave", "dave", code=RIVAL)

    def test_the_same_new_prefix_is_a_rival(self):
        self.forget("add --team mail/=alice")
        self.bob_types("add --team mail/=bob", code=RIVAL)

    def test_a_word_in_a_policy_makes_no_rival(self):
        self.forget("remove web-1 --for shop/")
        self.assertIn("There is nothing to sign", self.bob_types("add --workloads vault --for shop/"))

    def test_a_command_that_the_proposal_would_undo_has_a_rival(self):
        self.forget("remove vault --for shop/")
        self.bob_types("add --workloads vault --for shop/", code=RIVAL)


if __name__ == "__main__":
    unittest.main()
