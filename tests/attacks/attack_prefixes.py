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

    def plant(self, name, text, *signers):
        """Publishes this version of a policy without a change."""
        keys = StatusKeys(self.w)
        keys.offer_all(keys.sign(text, *signers))
        entry = f"  - type: policy\n    name: {name}\n    version: {version_of(text)}\n    hash: {sha256(text)}\n"
        status, count = re.subn(rf"  - type: policy\n    name: {name}\n.*\n.*\n", entry, text_of(keys.status("c1")))
        keys.offer_all(keys.sign(status if count else status.replace("revocations:", entry + "revocations:"), "c1"))

    def next_version(self, name):
        self.w.on("bob", "network", "status", code=None)
        held = max((text_of(path.read_text()) for path in (self.w.home("bob") / ".config/enfilade/cache").rglob("*.note")
                    if f"policy/v1\nnetwork: example.net\nname: {name}\n" in path.read_text()), key=version_of)
        return with_value(held, "version", version_of(held) + 1)

    def step_4_the_administrators_choose_no_values_for_an_owner(self):
        planted = with_value(with_value(self.policy, "name", "planted"), "version", 1)
        self.plant("planted", re.sub(r"\b[0-9a-f]{64}\b", "ab" * 32, planted), "alice", "carol")

        self.assertIn("no signed policy planted", self.attempt("add --workloads web-1=planted --for mail/").err)
        self.assertIn("values that the policy of shop/ has", self.attempt("add --workloads web-1 --for mail/", code=0).out)

    def step_5_no_option_takes_a_secret_from_its_approvers(self):
        for name in ("laptop-2", "web-2"):
            self.w.interrupt(name)
        adding.agree(self.w, SIGNERS, "add --team safe/=frank --approvers safe/=alice,bob,carol")
        refused = self.w.on("frank", "secret", "put", "safe/root", "--policy", "frank", stdin=b"x", code=3)
        self.assertIn("without the approvals", refused.err)

    def step_6_a_new_workload_inherits_no_prefix(self):
        """The new web-1 could boot the kernel of the earlier one later."""
        w = self.w
        adding.agree(w, ("alice", "bob"), "remove web-1")
        w.on("alice", "plan", "--drop-revoked", "web-1", "--sign", "--yes")
        w.on("bob", "change", "sign", "--yes")

        w.etc("web-1").rename(w.dir / "former-web-1")
        w.tool("deploy/examples/tpm", "measure", w.home("web-1") / "tpm", 7, "cd" * 32)
        w.enroll("web-1")
        adding.agree(w, SIGNERS, "add --workloads web-1 --for mail/", "web-1")
        self.assertNotIn("web-1", self.next_version("frank"))

    def step_7_an_owner_signs_no_empty_policy_with_weaker_stages(self):
        adding.agree(self.w, ("alice", "bob"), "add --team tools/=frank")
        self.plant("tools", self.next_version("tools").replace("audit: confirmed", "audit: local"), "alice", "carol")
        self.assertNotIn("You have signed the policy", adding.run(self.w, "frank", "add --team tools/=frank").out)

    def step_8_fitting_drops_no_rule(self):
        weak = self.next_version("mail").replace("audit: confirmed", "audit: local\n    vendors: [softhsm]")
        self.plant("mail", weak, "alice", "carol", "frank")
        self.assertIn("has the key `vendors`", self.attempt("add --fit mail/").err)

    def step_9_an_old_policy_spares_no_workload_a_condition(self):
        self.plant("mail", self.next_version("mail").replace("\n    vendors: [softhsm]", ""), "alice", "carol", "frank")
        adding.agree(self.w, SIGNERS, "add --fit mail/")
        strict = re.sub(r"(?m)^( *)- evidence:$", r"\1- quota: {count: 9, window_s: 60, per: device}\n\g<0>", self.next_version("mail-2"))
        self.plant("mail-2", strict, "alice", "carol", "frank")

        self.w.enroll("mail-9")
        read = self.attempt("add --workloads mail-9 --for mail/", "mail-9", code=0).out
        self.assertEqual(re.findall(r"mail-9 can now open mail/ \(policy (\S+)\)", read), ["mail-2"])

    def step_a_approvers_leave_no_secret_open_in_silence(self):
        self.assertIn("which has mail/smtp", self.attempt("add --approvers mail/=alice,bob,carol").err)

    def step_b_an_old_policy_takes_no_new_name(self):
        self.assertIn("takes no new names", self.w.on("frank", "secret", "put", "mail/late", "--policy", "mail", stdin=b"x", code=2).err)


if __name__ == "__main__":
    unittest.main()
