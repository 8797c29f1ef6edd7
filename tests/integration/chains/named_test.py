#!/usr/bin/python3
# named_test: `run` shows its chain, and the `chain` commands work, for secrets that `secret put` made in a development network.
"""That network's stage gate has n1 and n4, and its stage vault has n2 and n3. The region of nN is rN."""
import datetime
import os
import pathlib
import re
import tempfile
import time
import unittest

import world

VALUE = "open sesame"


def visited(table):
    return re.findall(r"(?m)^(?:gate|vault) +\d +(n\d) ", table)


class Named(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.home = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="enf-named-")))
        cls.env = {**os.environ, "HOME": str(cls.home), "ENFILADE_CONFIG": str(cls.home / "demo/client.yaml")}
        cls.addClassCleanup(cls.enfilade, "dev", "stop", cls.home / "demo")
        cls.enfilade("dev", "start", cls.home / "demo")
        for name in ("shop/db", "shop/mail"):
            cls.put(name)

    @classmethod
    def enfilade(cls, *arguments, code=0, stdin=b""):
        done = world.execute([world.BIN / "enfilade", *arguments], cls.env, stdin=stdin)
        assert done.code == code, f"{arguments}: exit code {done.code}, not {code}: {done.err}"
        return done

    @classmethod
    def put(cls, name):
        cls.enfilade("secret", "put", name, stdin=VALUE.encode())

    def generate(self, name, *options):
        chain = self.home / "generated.chain"
        self.enfilade("chain", "generate", "--operation", name, "--out", chain, *options)
        return chain

    def test_run_prints_the_visits_and_the_reasons(self):
        secrets = ("--env", "A=shop/db", "--env", "B=shop/mail")
        for need, nodes in (("regions=r1,r2", ["n1", "n2"]), ("regions=r3,r4", ["n4", "n3"])):
            for bindings in (secrets[:2], secrets):
                with self.subTest(need=need, bindings=bindings):
                    done = self.enfilade("run", *bindings, "--need", need, "--table", "--explain", "--", "printenv", "A")
                    self.assertEqual((done.out, visited(done.err)), (VALUE + "\n", nodes))
                    self.assertEqual(done.err.count("the policy's stages: gate by {}, vault by {};".format(*nodes)), 1, done.err)
                    self.assertNotIn(VALUE, done.err)

    def test_run_prints_only_what_was_asked_for(self):
        def said(*options):
            return self.enfilade("run", "--env", "A=shop/db", "--need", "near=r4", *options, "--", "true").err

        self.assertEqual(said(), "")
        table, reasons = said("--table"), said("--explain")
        self.assertEqual((visited(table)[0], "needs:" in table), ("n4", False))
        self.assertEqual((visited(reasons), "needs:" in reasons), ([], True))

    def test_run_explains_needs_that_no_chain_meets(self):
        done = self.enfilade("run", "--env", "A=shop/db", "--need", "regions=r1", "--explain", "--", "echo", "started", code=3)
        self.assertEqual(done.out, "")
        self.assertIn("the policy's stages: no: stage vault", done.err)

    def test_a_chain_avoids_a_node(self):
        self.assertEqual(self.enfilade("chain", "generate", "--operation", "shop/db", "--avoid", "n11", code=2).out, "")
        for avoided, other in (("n1", "n4"), ("n4", "n1")):
            chain = self.generate("shop/db", "--avoid", avoided)
            done = self.enfilade("secret", "get", "shop/db", "--chain", chain, "--table")
            self.assertEqual((done.out, visited(done.err)[0]), (VALUE, other))

    def test_a_chain_has_the_given_lifetime_and_meets_the_needs(self):
        done = self.enfilade("chain", "generate", "--operation", "shop/db", "--lifetime", "5h", "--need", "avoid_regions=r1,r9", "--explain")
        end = datetime.datetime.fromisoformat(re.search(r"not_after: (\S+)", done.out)[1])
        self.assertAlmostEqual(end.timestamp(), time.time() + 5 * 3600, delta=600)
        self.assertNotIn("node: n1", done.out)
        self.assertEqual((done.err.count("region 'r9'"), done.err.count("gate by n4")), (1, 1), done.err)

    def test_a_missing_secret_gets_no_chain(self):
        self.assertIn("there is no secret 'shop/none'", self.enfilade("chain", "generate", "--operation", "shop/none", "--avoid", "n1", code=2).err)
        self.assertIn("no envelope", self.enfilade("chain", "generate", "--operation", "shop/db", "--avoid", "n1", "--offline", code=3).err)

    def test_a_chain_is_checked_against_the_current_version(self):
        self.put("shop/checked")
        chain = self.generate("shop/checked")
        self.assertEqual(self.enfilade("chain", "check", chain).out, "admissible\n")

        altered = self.home / "altered.chain"
        for old, new, words in (("node: n4", "node: n2", "not a member"), ("# secret-name: shop/checked\n", "", "`# secret-name: NAME`"),
                                ("shop/checked", "shop/db", "another envelope"), ("shop/checked", "shop/" + "x" * 300, "cannot find the secret")):
            with self.subTest(new[:20]):
                altered.write_text(chain.read_text().replace(old, new))
                self.assertIn(words, self.enfilade("chain", "check", altered, code=3).err)

        self.put("shop/checked")
        self.assertIn("another envelope", self.enfilade("chain", "check", chain, code=3).err)


if __name__ == "__main__":
    unittest.main()
