#!/usr/bin/python3
# attack_repair: a coordinator with a valid login tries to move shares against each rule that the nodes enforce.
import hashlib
import os
import re
import unittest

import connected
import logins
import repairs
import testnet
from enfilade_ref import proto, wire
from testnet import stage, stages

CHECK, AGREE, MOVE, SPLIT, SUM, ACCEPT = range(1, 7)
WAIT_S = 3600
GATE = stage("gate", operators="[op1, op2]")  # n5 can never serve there, so it gets shares of the vault without a line in the roster.
RULES = stages(GATE, stage("vault", need=2))
POLICIES = {"forbidden": RULES,
            "unsigned": repairs.ALLOWED + RULES,
            "eligible": repairs.ALLOWED + "repair_operators: [op1]\n" + RULES,
            "filtered": repairs.ALLOWED + stages(GATE, stage("vault", need=2, operators="[op2, op3, op4]")),
            "token": repairs.ALLOWED + "shares: in_token\n" + RULES,
            "slow": repairs.ALLOWED + f"repair_wait_s: {WAIT_S}\n" + RULES,
            "objected": repairs.ALLOWED + RULES}
# n4 is revoked. Its slot is the third of the second stage, and n5 is to get it.
REBUILD = {"replaced": "n4", "successor": "n5", "members": ("n2", "n3"), "stage": 2, "slot": 3}


class Repair(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("attack-repair", 5, mirrors=False, rules=repairs.ALLOWED + RULES, sealed_to=())
        cls.addClassCleanup(w.close)
        for name, rules in POLICIES.items():
            w.publish(w.sign_policy(rules, name, ["unlock"], roles=["policy"] if name == "unsigned" else None))
        w.new_status()
        cls.hashes = {}
        for name, policy in {**{name: name for name in POLICIES}, "a": "plain", "b": "plain", "twice": "plain"}.items():
            file = w.served / f"sealed-{name}.note"
            w.seal(id_=os.urandom(16).hex(), to=("gate:1:n1", "vault:2:n2,n3,n4"), policy=w.served / f"policy-{policy}.note", out=file)
            cls.hashes[name] = hashlib.sha256(file.read_bytes().partition(b"\n\n")[0] + b"\n").digest()
        w.new_status("--revoke-node", "n4")
        del w.entries["n4"]
        w.localnet("start", *w.entries)
        cls.invitation = w.run("invite", config="client").out.strip()
        cls.key = logins.key_of(w, "roster")
        parties = {node: f"{node}={cls.fingerprint(node)}" for node in ("n1", "n2", "n3", "n5")}
        for node, other in (("n2", "n3"), ("n3", "n2")):
            cls.consent(node, "--replace", "n4", "--successor", parties["n5"], "--helper", parties[other], "--in-memory", "*")
            cls.consent(node, "--replace", "n2", "--successor", parties["n5"])
        cls.consent("n1", "--replace", "n1", "--successor", parties["n2"])

    @classmethod
    def consent(cls, node, *options):
        return cls.w.run("node", "consent", "--dir", cls.w.net / "nodes" / node, *options)

    @classmethod
    def fingerprint(cls, node):
        return re.search(r"\b[0-9a-f]{32}\b", cls.consent(node, "--show").out)[0]

    def request(self, step, names, proofs=(), parcels=(), **route):
        route = REBUILD | route
        slots = [{"envelope_hash": self.hashes.get(name, name), "stage": route["stage"], "slot": route["slot"], "parcels": list(parcels)}
                 for name in names]
        return {"step": step, "replaced": route["replaced"], "successor": route["successor"], "slots": slots, "proofs": list(proofs),
                "members": [{"name": name} for name in route["members"]]}

    def ask(self, node, *request, **more):
        with logins.Line(self.w, node) as line:
            line.log_in(self.key)
            return line.get("RepairAsk", self.request(*request, **more), "RepairAnswer")

    def refused(self, code, why, node, *request, **more):
        answer = self.ask(node, *request, **more)
        first = answer["results"][0]
        self.assertEqual(logins.error_name(first["code"]), code, first["text"])
        self.assertIn(why, first["text"])
        self.assertFalse(answer["proof"] and answer["proof"]["entry"])
        self.assertFalse(any(result["parcels"] or result["sealed"] for result in answer["results"]))

    def granted(self, node, *request, **more):
        answer = self.ask(node, *request, **more)
        self.assertEqual([result["text"] for result in answer["results"] if result["code"]], [])
        return answer

    def agreements(self, names, **route):
        return [self.granted(node, AGREE, names, **route)["proof"] for node in (REBUILD | route)["members"]]

    def test_only_a_key_that_may_publish_goes_beyond_a_check(self):
        with logins.Line(self.w, "n2") as line:
            line.get("Introduce", {"root_hash": bytes.fromhex(self.w.root_hash)}, "Documents")
            self.assertEqual(line.ask("RepairAsk", self.request(CHECK, ["a"]))[0], "refused")
        with logins.Line(self.w, "n2") as line, wire.Control(self.w.state("n3") / "control") as control:
            login = control.ask("LoginGet", {"key_hash": line.key_hash}, "Login")
            self.assertEqual(line.get("Login", login, "LoggedIn")["rights"], logins.READ)
            self.assertEqual(line.get("RepairAsk", self.request(CHECK, ["a"]), "RepairAnswer")["results"][0]["code"], 0)
            for step in range(AGREE, ACCEPT + 1):
                self.assertEqual(line.ask("RepairAsk", self.request(step, ["a"]))[0], "refused")

    def test_malformed_requests(self):
        for node, request, code in (("n2", self.request(0, ["a"]), "format"), ("n2", self.request(7, ["a"]), "format"),
                                    ("n2", self.request(AGREE, []), "format"), ("c1", self.request(AGREE, ["a"]), "stage")):
            with logins.Line(self.w, node) as line:
                line.log_in(self.key)
                self.assertEqual(line.ask("RepairAsk", request)[0], code)
        with logins.Line(self.w, "n2") as line, self.assertRaises(wire.Closed):
            line.log_in(self.key)
            line.ask("RepairAsk", self.request(AGREE, ["a"] * 65))
        self.refused("format", "length", "n2", AGREE, [b"short"])
        self.refused("documents", "does not have", "n2", AGREE, [bytes(31) + b"x"])
        for route in ({"stage": 0}, {"stage": 3}, {"stage": 2**32 + 2}, {"slot": 0}, {"slot": 2**32 + 3}):
            self.refused("chain", "no such", "n2", AGREE, ["a"], **route)

    def test_the_policy_and_its_owner_decide(self):
        self.refused("policy", "repair: allowed", "n2", AGREE, ["forbidden"])
        self.refused("policy", "has not signed", "n2", AGREE, ["unsigned"])
        self.refused("chain", "repair_operators", "n2", AGREE, ["eligible"])
        self.refused("chain", "op5", "n2", AGREE, ["filtered"])
        self.refused("policy", "in_token", "n2", AGREE, ["token"])
        self.refused("time", "time to object", "n2", AGREE, ["slow"])
        self.refused("proof", "missing", "n2", SPLIT, ["slow"])

    def test_an_objection_stops_a_repair_that_was_agreed(self):
        proofs = self.agreements(["objected"])
        person = connected.Person(self, self.w.owner_role)
        person.run("policy", "object", "objected", code=4)  # only a majority has it, because n4 is down
        self.refused("refused", "objects", "n2", SPLIT, ["objected"], proofs)

    def test_one_refused_slot_keeps_the_batch_out_of_the_log(self):
        answer = self.ask("n2", AGREE, ["a", "forbidden"])
        self.assertEqual([logins.error_name(result["code"]) for result in answer["results"]], ["busy", "policy"])
        self.assertFalse(answer["proof"] and answer["proof"]["entry"])

    def test_the_route_must_be_the_envelopes(self):
        self.refused("stale", "belongs to n4", "n2", AGREE, ["a"], replaced="n3")
        self.refused("stale", "not a member", "n2", AGREE, ["a"], members=("n1", "n2"))
        self.refused("chain", "exactly 2", "n2", AGREE, ["a"], members=("n2",))
        self.refused("chain", "exactly 2", "n2", AGREE, ["a"], members=("n2", "n2"))
        self.refused("chain", "in service", "n2", AGREE, ["a"], members=("n2", "n4"))
        self.refused("chain", "not in the roster", "n2", AGREE, ["a"], successor="n9")
        self.refused("chain", "hsm", "n2", AGREE, ["a"], successor="c1")
        self.refused("stage", "no part", "n1", AGREE, ["a"])
        self.refused("chain", "new key", "n2", ACCEPT, ["a"], replaced="n2", successor="n2", members=("n2",), slot=1)

    def test_a_node_in_service_cannot_be_replaced_without_taking_part(self):
        self.refused("chain", "still in service", "n3", AGREE, ["a"], replaced="n2", slot=1, members=("n3",))

    def test_consent_is_needed_and_does_not_override_the_documents(self):
        self.refused("refused", "consent", "n2", AGREE, ["b"], replaced="n3", slot=2)
        self.refused("chain", "another share", "n1", AGREE, ["a"], replaced="n1", successor="n2", members=("n1",), stage=1, slot=1)

    def test_no_share_leaves_without_every_agreement_to_this_batch(self):
        own, other = self.agreements(["a"])
        entry = proto.pack("Entry", proto.unpack("Entry", other["entry"]) | {"time_ms": 1})
        for node, step in (("n2", SPLIT), ("n2", SUM), ("n5", ACCEPT)):
            self.refused("proof", "n3 is missing", node, step, ["a"], [own, own])
            self.refused("signature", "n3", node, step, ["a"], [own, own | {"node": "n3"}])
            self.refused("proof", "n3", node, step, ["a"], [own, other | {"entry": entry}])
            self.refused("proof", "not for this batch", node, step, ["b"], [own, other])
            self.refused("proof", "not for this batch", node, step, ["a", "b"], [own, other])
        self.refused("stage", "no part", "n2", MOVE, ["a"], [own, other])
        self.refused("stage", "no part", "n2", ACCEPT, ["a"], [own, other])
        self.assertEqual(len(self.granted("n2", SPLIT, ["a"], [own, other])["results"][0]["parcels"]), 2)

    def test_parcels_count_only_for_their_own_envelope(self):
        proofs = {name: self.agreements([name]) for name in "ab"}
        split = [self.granted(node, SPLIT, ["a"], proofs["a"])["results"][0]["parcels"] for node in ("n2", "n3")]
        self.refused("integrity", "", "n2", SUM, ["b"], proofs["b"], [split[0][0], split[1][0]])
        sums = [self.granted(node, SUM, ["a"], proofs["a"], [split[0][i], split[1][i]])["results"][0]["parcels"][0]
                for i, node in enumerate(("n2", "n3"))]
        self.refused("integrity", "", "n5", ACCEPT, ["b"], proofs["b"], sums)
        self.assertTrue(self.granted("n5", ACCEPT, ["a"], proofs["a"], sums)["proof"]["receipt"])

    def test_withholding_a_record_does_not_give_a_successor_two_shares(self):
        second = {"replaced": "n2", "slot": 1}
        self.granted("n2", CHECK, ["twice"], **second)
        self.agreements(["twice"])
        self.w.localnet("kill", "n2")
        self.w.localnet("start", "n2")
        for node in ("n2", "n3"):
            self.refused("chain", "agreed earlier", node, AGREE, ["twice"], **second)


if __name__ == "__main__":
    unittest.main()
