#!/usr/bin/python3
# command_test: `enfilade repair` as its users see it. The cases share one network, and run in order.
import unittest

import connected
import repairs
import rosters
import testnet
import wording
from story import story
from testnet import stage, stages

STAGES = (stage("gate", audit="confirmed"), stage("vault", need=2, audit="confirmed"))
SEALED_TO = ("gate:1:n1", "vault:2:n2,n3,n4")
MANY = 70  # more than one batch


@story
class Repair(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("repair", 6, rules=repairs.ALLOWED + stages(*STAGES), sealed_to=SEALED_TO)
        cls.addClassCleanup(w.close)
        others = {"closed": stages(*STAGES), "token": repairs.ALLOWED + "shares: in_token\n" + stages(*STAGES)}
        for name, rules in others.items():
            w.publish(w.sign_policy(rules, name, [name]))
            w.add_secret(name)
        w.new_status()
        for name in others:
            w.seal(name=name, policy=w.served / f"policy-{name}.note")
        w.seal(generation=2, out=w.served / "second.note")
        for number in range(MANY):
            w.seal(id_=f"{number + 1:032x}", to=("gate:1:n1", "vault:2:n2,n3"))
        rosters.name_successors(w, ("n1", "n5"), ("n4", "n6"))
        cls.net = connected.Connected(network=w)
        cls.person = cls.net.person("roster")
        w.owner_key.unlink()

    def repair(self, *options, code):
        return repairs.report(self.person.run("repair", "--json", *options, code=code))

    def opens(self, name="unlock", code=0):
        self.assertEqual(self.w.run("open", name, config="client", code=code).out, "" if code else testnet.SECRET)

    def step_1_a_healthy_network_needs_nothing(self):
        self.assertEqual(self.person.run("repair").out, f"Versions checked: {MANY + 4}. Shares repaired: 0. Shares left: 0.\n")
        for wrong, why in (("n9", "has no node n9"), ("n1=c1", wording.OTHER_HSM_NODE), ("n1=n1", wording.OTHER_HSM_NODE), ("=n5", "name of a node")):
            self.assertIn(why, self.person.run("repair", "--replace", wrong, code=2).err)

    def step_2_a_living_node_moves_its_shares_after_its_operator_has_consented(self):
        said = self.person.run("repair", "--replace", "n1=n5", code=3).out
        self.assertRegex(said, r"Operator op1 runs on the host of n1:\n    enfilade node consent --replace n1 --successor n5=[0-9a-f]{32}\n")
        self.assertRegex(said, rf"{self.w.secrets['closed'].id} \(version 1, owner year.example/owner/dba\), share of n1: .*repair: allowed")
        asked = self.repair("--replace", "n1=n5", code=3)
        self.assertEqual((asked["repaired"], asked["needs_consent"], asked["impossible"]), (0, MANY + 3, 1))
        shown = self.w.run("node", "consent", "--show", "--dir", self.w.net / "nodes/n5").out
        self.assertIn(asked["consents"][0]["command"].rpartition("=")[2], shown)
        repairs.consent(self.w, *asked["consents"])
        self.assertEqual(self.repair("--replace", "n1", "--dry-run", code=3)["repaired"], MANY + 3)
        self.assertEqual(repairs.entries(self.w, "n1"), [])

        done = self.repair("--replace", "n1", code=3)  # the consent selects n5, although n6 is newer
        self.assertEqual((done["repaired"], done["consents"]), (MANY + 3, []))
        self.assertEqual([(row["id"], row["code"]) for row in done["shares"]], [(self.w.secrets["closed"].id, "policy")])
        for node in ("n1", "n5"):  # the other policy, and two batches
            self.assertEqual(sorted(repairs.entries(self.w, node)), sorted([1, 64, MANY + 2 - 64]))
        self.assertRegex(self.w.run("audit", "show", "n5", "--count", 1000, config="client").out, r"repair .* batch of 64\n")
        self.assertEqual(self.repair("--replace", "n1", code=3)["repaired"], 0)
        self.w.localnet("kill", "n1")
        self.opens()
        self.opens("token")
        self.w.localnet("start", "n1")

    def step_3_a_dead_node_must_be_revoked_and_is_then_rebuilt_by_two_members(self):
        self.w.localnet("kill", "n4")
        failed = self.repair("--replace", "n4=n6", code=4)
        self.assertEqual(failed["repaired"], 0)
        self.assertIn("revoke", next(row for row in failed["shares"] if row["outcome"] == "failed")["reason"])
        self.net.person("status").run("document", "status", "--revoke-node", "n4")
        asked = self.repair(code=3)
        self.assertEqual([(row["node"], row["operator"], row["successor"]) for row in asked["consents"]], [("n2", "op2", "n6"), ("n3", "op3", "n6")])
        reasons = {row["id"]: row["reason"] for row in asked["shares"]}
        self.assertIn("shares: in_token", reasons[self.w.secrets["token"].id])
        repairs.consent(self.w, asked["consents"][0])
        half = self.repair(code=3)
        self.assertEqual((half["repaired"], [row["node"] for row in half["consents"]]), (0, ["n3"]))

        done = repairs.report(self.w.run("repair", "--network", self.w.net, "--json", code=3))  # it gives the other consent
        self.assertEqual((done["repaired"], done["impossible"], done["consents"]), (2, 2, []))
        self.assertEqual(repairs.entries(self.w, "n6"), [2])

    def step_4_a_stage_below_its_need_is_listed(self):
        self.net.person("status").run("document", "status", "--revoke-node", "n3", "--allow-outage")
        rows = [row for row in self.repair("--dry-run", code=3)["shares"] if row["id"] == f"{1:032x}"]
        self.assertEqual([(row["outcome"], row["owner_name"]) for row in rows], [("impossible", "year.example/owner/dba")])
        self.assertIn("needs 2 members and has 1 left", rows[0]["reason"])
        self.opens()  # with the share that was rebuilt for n6


if __name__ == "__main__":
    unittest.main()
