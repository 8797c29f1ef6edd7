#!/usr/bin/python3
# lying_nodes_test: real nodes lie to a workload, which opens its secret through other members.
"""The nodes come from the mutants' build. Each reads its lie from a symbolic link of its own."""
import os
import re
import unittest

import builds
import load
import world


class Liars(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = world.World("liars", start=False, mirrors=False)
        cls.addClassCleanup(w.close)
        load.add_operation(w, ["device: enrolled"], members=("gate:1:n1,n2,n7", "vault:2:n3,n4,n5", "final:1:n6"))
        w.localnet("start", "c1")
        for node in world.HSM:  # the vault's clocks are a little behind
            env = {"LD_PRELOAD": os.environ["ENFILADE_SHIFT"], "ENFILADE_SHIFT_S": "-60"} if node in ("n3", "n4", "n5") else {}
            w.localnet("start", node, env={**env, "ENFILADE_BIN": str(builds.folder()), "ENFILADE_MUTANT": str(w.tmp / f"{node}.lie")})
        cls.chain = w.tmp / "in-order.chain"
        cls.chain.write_text(re.sub(r"\[\{slot.*\}\]", lambda found: f"[{', '.join(sorted(re.findall('{.*?}', found[0])))}]",
                                    (w.net / "config/load.chain").read_text()))

    def walk(self, **lies):
        for node in world.HSM:
            link = self.w.tmp / f"{node}.lie"
            link.unlink(missing_ok=True)
            link.symlink_to(lies.get(node, "NOTHING"))
        return self.w.walk("load", "load", options=["--chain", self.chain])

    def opens(self, **lies):
        """-> what it said"""
        done, report = self.walk(**lies)
        self.assertEqual((done.code, done.out), (0, "the secret of load"), done.err)
        served = [visit["node"] for visit in report["walk"]["visits"] if visit["result"] == "ok"]
        self.assertEqual(len(served), 4)  # the report is of the last session alone
        self.assertFalse(set(served) & set(lies))
        return done.err

    def test_a_grant_that_is_said_to_be_spent(self):
        self.opens(n1="LIE_REISSUE", n3="LIE_REISSUE")

    def test_two_that_refuse_end_no_stage(self):
        self.opens(n1="LIE_REISSUE", n2="LIE_REISSUE")

    def test_wrong_tags(self):
        self.assertRegex(self.opens(n1="LIE_TAGS"), r"stage vault: n[345]: .*suspects: itself, or a wrong chain tag from n1\)")

    def test_wrong_tags_from_as_many_as_each_stage_bears(self):
        self.assertRegex(self.opens(n1="LIE_TAGS", n2="LIE_TAGS", n4="LIE_TAGS"), r"stage final: n6: .*a wrong chain tag from .*n4")

    def test_a_link_that_only_the_workload_accepts(self):
        self.assertIn("a wrongly dated link from n1", self.opens(n1="LIE_DATE"))

    def test_more_liars_than_the_chain_bears_are_named(self):
        done, _ = self.walk(n3="LIE_TAGS", n4="LIE_TAGS")
        self.assertEqual((done.code, done.out), (5, ""), done.err)
        self.assertRegex(done.err.splitlines()[-1], r"a wrong chain tag from n\d or n\d")


if __name__ == "__main__":
    unittest.main(verbosity=2)
