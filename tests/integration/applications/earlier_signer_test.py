#!/usr/bin/python3
# earlier_signer_test: a signer with release 0.8 still signs the changes that this release could make, and can work beside a fitted policy.
import re
import shutil
import unittest

import grown
import machines
import releases
from story import story


@story
class EarlierSigner(unittest.TestCase):
    """Bob has release 0.8. His `add` signs only a proposal that has the same bytes as his own plan."""

    @classmethod
    def setUpClass(cls):
        net = cls.net = grown.first_day()
        cls.addClassCleanup(net.close)
        shutil.copytree(releases.programs("0.8"), net["bob"].disk / "root/earlier")
        net["bob"].environment["PATH"] = "/root/earlier:/usr/bin:/bin"

    def step_1_first_policies_and_their_copies(self):
        net = self.net
        self.assertIn("/root/earlier", net["bob"].run("command -v enfilade").out)
        for name, has_tpm in (("mail-1", True), ("mail-2", False)):
            net.new_workload(name, has_tpm)
        net.agree("add --team mail/=carol --workloads mail-1,mail-2 --weaker-evidence mail-2 --approvers mail/=alice,bob,carol --for mail/",
                  ("carol", "bob"))
        net.agree("add --team empty/=bob", ("alice", "bob"))
        net.agree("remove mail-2 mail-1 --for mail/", ("carol", "bob"))

        net.new_person("erin")
        net.agree("add --team pay/=erin --workloads web-1 --for pay/", ("alice", "bob", "erin"))
        net.new_person("frank")
        net.agree("add --replace erin=frank", ("alice", "bob", "frank"))

    def step_2_a_fitted_policy(self):
        net = self.net
        grown.grow(net, grown.THREE_OPERATORS)
        net.agree("add --fit shop/", ("alice", "carol"))
        self.assertIn("choose one with --policy", net.put("shop/new", who="bob", code=2).err)
        net.put("shop/new", "--policy shop", who="bob")
        self.assertIn("could still open shop/db under policy carol", net.attempt("remove web-1 --for shop/", "bob").err)

    def step_3_release_0_9_edits_no_old_policy(self):
        net = self.net
        shutil.copytree(releases.programs("0.9"), net["bob"].disk / "root/earlier", dirs_exist_ok=True)
        net.new_workload("web-2")
        self.assertIn("web-2 cannot open what is still under", net.agree("add --workloads web-2 --for shop/", ("bob", "alice"))[1])

        net.new_workload("web-3")
        advice = net.attempt("add --workloads web-3 --for shop/").err
        self.assertEqual(net.attempt("add --workloads web-3 --for shop/", "bob").code, 5)
        net.agree(re.search("signs with `enfilade (.*?)`", advice)[1], ["bob"])

        self.assertEqual([net.can_open(name, "shop/db") for name in ("web-2", "web-3")], [False, True])
        net.agree("add --workloads web-2 --for shop/")
        self.assertTrue(net.can_open("web-2", "shop/db"))

    def step_4_release_0_9_signs_approvers_with_the_default_wait(self):
        self.net.agree("add --team release/=carol,bob --signing-keys --approvers release/=alice,bob,carol --workloads web-1 --for release/",
                       ("carol", "bob"))


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
