#!/usr/bin/python3
# attack_prefixes: somebody tries to get a workload more access, or fewer checks, than the signers' arguments name.
import re
import unittest

import adding
from attack_add import sha256
from status_keys import StatusKeys, text_of, version_of, with_value
from story import story

SIGNERS = ("alice", "bob", "frank")


@story
class Prefixes(unittest.TestCase):
    """Frank owns mail/ as well as shop/, and has put a secret of mail/ under the shop's policy."""

    @classmethod
    def setUpClass(cls):
        w = cls.w = adding.before_first_change("prefixes")
        cls.addClassCleanup(w.close)
        adding.first_change(w)
        cls.policy = text_of(StatusKeys(w).held("n1", "policy"))
        w.enroll("laptop-1", tpm=False)
        adding.agree(w, SIGNERS, "add --team mail/=frank --workloads laptop-1 --for shop/ --weaker-evidence laptop-1", "laptop-1")
        w.on("frank", "secret", "put", "mail/smtp", "--policy", "frank", stdin=b"x")

    def attempt(self, command, names="", code=2):
        return adding.run(self.w, "bob", f"{command} --dry-run", names, code=code)

    def step_1_one_machine_without_a_tpm_admits_no_second_one(self):
        self.w.enroll("laptop-2", tpm=False)
        self.assertIn("requires a TPM", self.attempt("add --workloads laptop-2 --for policy/frank", "laptop-2").err)

    def step_2_a_workload_gets_no_prefix_that_is_not_named(self):
        self.w.enroll("web-2")
        self.assertIn("could also open secrets of mail/", self.attempt("add --workloads web-2 --for shop/", "web-2").err)

    def step_3_a_removal_leaves_no_version_open(self):
        self.assertIn("could still open mail/smtp", self.attempt("remove web-1 --for mail/").err)

    def step_4_the_administrators_choose_no_values_for_an_owner(self):
        keys = StatusKeys(self.w)
        planted = with_value(with_value(self.policy, "name", "planted"), "version", 1)
        planted = re.sub(r"\b[0-9a-f]{64}\b", "ab" * 32, planted)
        keys.offer_all(keys.sign(planted, "alice", "carol"))
        entry = f"  - type: policy\n    name: planted\n    version: {version_of(planted)}\n    hash: {sha256(planted)}\n"
        keys.offer_all(keys.sign(text_of(keys.status("c1")).replace("revocations:", entry + "revocations:"), "c1"))

        self.assertIn("no signed policy planted", self.attempt("add --workloads web-1=planted --for mail/").err)
        self.assertIn("values that policy frank has", self.attempt("add --workloads web-1 --for mail/", code=0).out)


if __name__ == "__main__":
    unittest.main()
