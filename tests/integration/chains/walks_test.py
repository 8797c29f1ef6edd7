#!/usr/bin/python3
# walks_test: templates, needs and re-planning with the real programs. The mutant LINEUP is the negative control of the nodes' part.
import contextlib
import itertools
import json
import os
import re
import unittest

import builds
import testnet
import wording
import world
import yaml
from testnet import SECRET
from world import execute

TRAITS = {"n1": "west op1", "n2": "east op2", "n3": "west op1", "n4": "west op1", "n5": "east op2", "n6": "north op3", "n7": "east op2"}
RULES = """classes:
  - {name: internal, templates: [routine, guarded]}
  - {name: secret, templates: [guarded]}
templates:
  - name: routine
    stages:
      - {name: gate, need: 1, audit: local, factors: {device: enrolled}}
      - {name: final, need: 1, audit: local, factors: {device: enrolled}}
  - name: guarded
    apart: [{stages: [gate, final], by: operator}]
    stages:
      - {name: gate, need: 1, audit: local, factors: {device: enrolled}}
      - {name: vault, need: 2, min_operators: 2, order: in_turn, audit: local, factors: {device: enrolled}}
      - {name: final, need: 1, audit: local, factors: {device: enrolled}}
"""
STAGES = ("gate:1:n1,n2", "vault:1:n3,n4,n5", "routine/final:1:n7", "final:1:n7,n6")


GENERATIONS = itertools.count(1)


def seal(w, *options, stages=STAGES):
    return w.seal(*options, to=stages, generation=next(GENERATIONS), out=w.client_envelope("unlock"), code=None)


@contextlib.contextmanager
def without(w, *nodes):
    w.localnet("kill", *nodes)
    try:
        yield
    finally:
        w.localnet("start", *nodes)


class Walks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        entries = {node: dict(zip(("region", "operator"), traits.split())) for node, traits in TRAITS.items()}
        cls.w = testnet.Network("chains", len(TRAITS), entries=entries, domain="tiers.example", mirrors=False, owners=["owner"], policy="tiers",
                                chain_lifetime_s=testnet.DAY, rules=RULES, sealed_to=())
        cls.addClassCleanup(cls.w.close)
        cls.w.make_patient()
        cls.w.localnet("start")

    def setUp(self):
        done = seal(self.w, "--weakest", "routine")
        self.assertEqual(done.code, 0, done.err)

    def opens(self, *needs, options=()):
        """-> who gave a share, in order; why"""
        done, report = self.w.walk("unlock", options=["--explain", *options, *(word for need in needs for word in ("--need", need))])
        self.assertEqual((done.code, done.out), (0, SECRET), done.err)
        return [visit["node"] for visit in report["walk"]["visits"] if visit["result"] == "ok"], done.err

    def refused(self, *options):
        done = self.w.enfilade("open", "unlock", "--json", *options)
        self.assertEqual((done.code, done.out), (3, ""), done.err)
        return done.err

    def test_the_cheapest_template_that_meets_the_needs(self):
        served, why = self.opens()
        self.assertEqual(served, ["n1", "n7"])
        self.assertIn("chosen: routine, because it takes the fewest visits", why)
        self.assertEqual(self.opens("near=east")[0], ["n2", "n7"])
        self.assertEqual(self.opens("avoid_regions=west")[0], ["n2", "n7"])
        served, why = self.opens("class=secret")
        self.assertEqual(served, ["n1", "n3", "n5", "n7"])
        self.assertIn("template routine: no: class secret may not use it", why)
        self.assertEqual(self.opens("min_operators=3")[0], ["n1", "n3", "n5", "n6"])

    def test_needs_that_nothing_meets(self):
        for need, words in (("min_regions=4", "as diverse"), ("regions=north", "in the regions"), ("class=top", "has no class top"),
                            ("latency_ms=1", "template routine")):
            said = self.refused("--need", need)
            self.assertIn('"needs"', said)
            self.assertIn(words, said)
        self.assertEqual(self.w.enfilade("open", "unlock", "--need", "colour=red").code, 2)

    def test_a_region_without_nodes_gives_a_warning(self):
        for need in ("near=wset", "avoid_regions=wset", "regions=east,wset"):
            warning = f"need {need.partition('=')[0]}: the roster has no HSM node in region 'wset'"
            self.assertEqual(self.opens(need)[1].count(warning), 1)
            for how in ((), ("--offline",)):
                self.assertIn(warning, self.w.enfilade("chain", "generate", "--operation", "unlock", "--need", need, *how).err)
        self.assertNotIn("warning", self.opens("near=east", "avoid_regions=north", "regions=east,west")[1])

        notices = json.loads(self.w.enfilade("open", "unlock", "--json", "--need", "near=wset").err)["notices"]
        self.assertIn(("needs", "wset"), [(notice["what"], notice["name"]) for notice in notices])
        run = ("--need", "near=wset", "--env", "A=unlock", "--", "true")  # `run` calls enf_set_need
        self.assertIn("region 'wset'", self.w.enfilade("run", *run).err)
        self.assertIn("region 'wset'", json.loads(self.w.enfilade("run", "--json", "--exec", *run).err)["warnings"][0])

        self.w.config("typo").write_text(yaml.safe_dump(yaml.safe_load(self.w.config().read_text()) | {"needs": {"near": "wset"}}, width=1000))
        for command in ("open", "list"):
            done = self.w.enfilade(command, "unlock", config="typo")
            self.assertEqual((done.code, done.err.count("region 'wset'")), (0, 1), done.err)

    def test_the_last_value_of_a_need_counts(self):
        served, said = self.opens("near=west", "near=east")
        self.assertEqual(served, ["n2", "n7"])
        self.assertIn(f"--need near {wording.GIVEN_TWICE}", said)

    def test_a_latency_budget_looks_who_answers(self):
        with without(self.w, "n1"):
            done = self.w.enfilade("chain", "generate", "--operation", "unlock", "--need", "latency_ms=60000", "--explain")
        self.assertRegex(done.err, r"template routine: gate by n2, final by n7; 2 visits, about \d+ ms")

    def test_the_owner_names_the_weakest(self):
        chain = self.w.tmp / "routine.chain"
        self.assertEqual(self.w.enfilade("chain", "generate", "--operation", "unlock", "--out", chain).code, 0)
        self.assertIn("--weakest", seal(self.w).err)
        self.assertIn("matches no stage", seal(self.w, "--weakest", "guarded").err)
        self.assertIn("give --stage vault:2:", seal(self.w, "--weakest", "routine", stages=STAGES[:1] + STAGES[2:]).err)
        self.assertIn("no chain would open", seal(self.w, "--weakest", "routine", stages=("gate:1:n2", "vault:2:n3,n5", "final:1:n7")).err)
        self.assertEqual(seal(self.w, "--weakest", "guarded", stages=STAGES[:2] + STAGES[3:]).code, 0)
        served, why = self.opens("class=internal")
        self.assertEqual(len(served), 4)
        self.assertIn("the weakest that its owner allows is guarded", why)
        newest = self.w.enfilade("chain", "generate", "--operation", "unlock").out
        chain.write_text(re.sub(r"envelope: \w+", re.search(r"envelope: \w+", newest)[0], chain.read_text()))
        self.assertIn("not sealed for template routine", self.refused("--chain", chain))

    def test_a_walk_goes_around_a_failure_and_keeps_what_it_has_passed(self):
        with without(self.w, "n3"):  # n3 and n4 have one operator, and both are listed
            served, why = self.opens("class=secret")
        self.assertEqual(served, ["n1", "n5", "n4", "n7"])
        self.assertNotIn("generated again", why)
        with without(self.w, "n1"):  # after n2 the final stage must have another operator than n7's
            served, why = self.opens("class=secret")
        self.assertEqual(served, ["n2", "n3", "n5", "n6"])
        self.assertNotIn("generated again", why)

    def test_another_template_when_one_has_lost_a_stage(self):
        with without(self.w, "n7"):
            served, why = self.opens()
        self.assertEqual(served, ["n1", "n3", "n5", "n6"])
        self.assertIn("too few members answered", why)

    def test_reseal_keeps_the_templates(self):
        out = self.w.tmp / "resealed"
        out.mkdir()
        held = self.w.client_envelope("unlock")
        done = self.w.enfilade("reseal", "--owner-key", self.w.net / "keys/owner-owner.pem", "--out", out, "--drop", "n3", held)
        self.assertEqual(done.code, 0, done.err)
        next(GENERATIONS)  # reseal has used this one
        held.write_bytes((out / held.name).read_bytes())
        self.assertEqual(self.opens()[0], ["n1", "n7"])
        self.assertEqual(self.opens("class=secret")[0], ["n1", "n4", "n5", "n7"])

    @unittest.skipUnless(os.environ.get("ENFILADE_BUILDS"), "needs the mutants of tests/run")
    def test_nodes_judge_the_lineup(self):
        text = self.w.enfilade("chain", "generate", "--operation", "unlock", "--need", "class=secret").out.encode()
        chain = self.w.tmp / "careless.chain"

        def careless(*nodes):
            chain.write_bytes(world.chain_with(text, nodes))
            return execute([builds.folder() / "enfilade", "open", "unlock", "--config", self.w.config(), "--chain", chain, "--json"],
                           {**self.w.env, "ENFILADE_MUTANT": "LINEUP"})
        self.assertEqual(careless("n1", "n3", "n5", "n7").out, SECRET)
        against = (("n1", "n3", "n4", "n7"), ("n2", "n3", "n5", "n7"))  # one operator in the vault; at the gate and at the end
        for nodes in against:
            done = careless(*nodes)
            self.assertEqual((done.code, done.out), (3, ""), done.err)
            self.assertRegex(done.err, r"stage final: 0 of 1 .*n7: .*denial")
        with without(self.w, "n7"), builds.running(self.w, "LINEUP", "n7"):
            self.assertEqual([careless(*nodes).out for nodes in against], [SECRET, SECRET])


if __name__ == "__main__":
    unittest.main()
