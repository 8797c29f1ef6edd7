#!/usr/bin/python3
# majority: three regions of three nodes. Each log has eight mirrors, of which five are left when a region is lost.
"""The secret `unlock` has `audit: majority`, which needs five cosignatures. The secret `strict` has `audit: confirmed`, which needs six."""
import json
import re
import shutil
import unittest

import copies
import wording
import world
from connected import Connected
from enfilade_ref import chain, client, cosign
from story import story
from testnet import SECRET, Network, gate_and_final

REGIONS = {"west": ("n1", "n2", "n3"), "east": ("n4", "n5", "n6"), "north": ("n7", "n8", "n9")}
LOST, LEFT = REGIONS["north"], REGIONS["west"] + REGIONS["east"]


@story
class ThreeRegions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        entries = {node: {"region": region} for region, nodes in REGIONS.items() for node in nodes}
        w = cls.w = cls.enterClassContext(Network("majority", 9, entries=entries, rules=gate_and_final(audit="majority"), tpm=True,
                                                  sealed_to=("gate:1:n1,n4,n7", "final:1:n2,n5,n8")))
        cls.strict = w.sign_policy(gate_and_final(audit="confirmed"), "strict", ["strict"])
        w.publish(cls.strict)
        w.new_status()
        w.add_secret("strict")
        w.seal(name="strict", policy=cls.strict)
        w.config("hasty").write_text(re.sub(r"(?m)^deadline_s: .*\n", "", w.config().read_text()) + "deadline_s: 4\n")
        cls.watcher = Connected(network=w).person("status")
        copies.settle(w, w.nodes)

    def open(self, name):
        """Returns the visits that succeeded. The walk's report is in walk.json."""
        self.assertEqual(self.w.run("open", name, "--report", "walk.json", config="client").out, SECRET)
        return [visit for visit in json.loads((self.w.dir / "walk.json").read_text())["walk"]["visits"] if visit["result"] == "ok"]

    def cosignatures(self, visit):
        note = visit["receipt"].partition("\n\n")[2].encode()
        return len(cosign.signers(note, cosign.mirrors_of(self.w.document("roster"), visit["node"])))

    def reference_session(self):
        """A session of the Python client for `unlock`."""
        ours = client.Client(self.w.config())
        ours.fetch("unlock")
        documents = ours.shelf.get("policy", "plain"), ours.shelf.get("envelope", bytes.fromhex(self.w.secrets["unlock"].id))
        session = ours.session("unlock", chain=chain.make(*documents, client.now_ms() + 3600000))
        session.check_documents()
        return session

    def step_1_lint_and_diff_name_the_price(self):
        w = self.w
        self.assertIn(wording.MAJORITY_NEEDS.format(5, 8, 1),
                      lint := w.run("policy", "lint", w.policy, code=None, config="client").out)
        self.assertNotIn("too few mirrors", lint)
        self.assertIn("without region north too few mirrors are left to confirm an entry; enough are left for audit: majority",
                      w.run("policy", "lint", self.strict, code=None, config="client").out)
        for audit in ("local", "majority", "confirmed"):
            (w.dir / audit).write_text(w.policy_text(gate_and_final(audit=audit)))
        self.assertIn("tolerates 2q - W - 1 that lie", w.run("policy", "diff", "confirmed", "majority", code=3).out)
        self.assertIn(f"{wording.NO_LONGER_REQUIRES} audit: majority", w.run("policy", "diff", "majority", "local", code=3).out)
        self.assertIn("now requires audit: confirmed", w.run("policy", "diff", "majority", "confirmed").out)

    def step_2_both_open_with_all_regions(self):
        self.assertGreaterEqual(min(map(self.cosignatures, self.open("unlock"))), 5)
        self.assertGreaterEqual(min(map(self.cosignatures, self.open("strict"))), 6)

    def step_3_only_the_majority_opens_without_a_region(self):
        w = self.w
        w.localnet("kill", *LOST)
        self.assertEqual(w.run("open", "strict", "--json", code=4, config="hasty").error, "quorum")
        self.assertEqual([self.cosignatures(visit) for visit in self.open("unlock")], [5, 5])
        session = self.reference_session()
        for stage, node in enumerate(("n1", "n2"), 1):
            session.share(session.visit(node, stage, 1))
        self.assertEqual(session.open(), SECRET.encode())
        self.assertIn("only 5 of the 6 required", w.status()["n1"]["unconfirmed"])
        secrets = json.loads(self.watcher.run("network", "status", "--json", code=None).out)["secrets"]
        self.assertEqual({one["operation"]: (one["bears"], one["lacks"]) for one in secrets}, {"unlock": (0, 0), "strict": (0, 1)})

    def step_4_auditors_check_what_was_released(self):
        w = self.w
        nodes = [visit["node"] for visit in self.open("unlock")]
        self.assertIn("5 of 8 mirrors: a majority, but not confirmed", w.run("audit", "receipt", "walk.json", config="client").out)
        for quorum, code in (("majority", 0), ("confirmed", 5)):
            for node in nodes:
                (w.dir / f"{node}.policy").write_text(w.run("audit", "policy", node, "--quorum", quorum, config="client").out)
            w.run("audit", "receipt", "walk.json", *(f"--policy={node}.policy" for node in nodes), code=code)
        copies.settle(w, LEFT)
        self.watcher.run("audit", "verify", *(f"--without={node}" for node in LOST))

    def step_5_a_node_recovers_from_an_old_disk_without_the_region(self):
        w = self.w
        w.localnet("stop", "n1")
        shutil.copytree(w.state("n1"), w.dir / "old", ignore=shutil.ignore_patterns("control"))
        w.localnet("start", "n1")
        copies.settle(w, LEFT)
        entry = self.reference_session().visit("n1", 1, 1).link["entry"]
        w.localnet("stop", "n1")
        shutil.rmtree(w.state("n1"))
        shutil.copytree(w.dir / "old", w.state("n1"))
        w.localnet("start", "n1")
        self.assertIn(entry, copies.read_log(w, "n1", "n1")[0])
        copies.settle(w, LEFT)
        self.open("unlock")

    def step_6_everything_is_confirmed_when_the_region_returns(self):
        w = self.w
        before = copies.audit(w, "n1")[0]
        self.assertLess(before["confirmed_size"], before["signed_size"])  # so nothing new was pruned or witnessed
        w.localnet("start", *LOST)
        world.until(lambda: copies.audit(w, "n1")[0]["confirmed_size"] >= before["signed_size"], 30, "n1's log is confirmed")
        self.open("strict")


if __name__ == "__main__":
    unittest.main(verbosity=2)
