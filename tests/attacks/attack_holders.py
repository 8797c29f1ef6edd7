#!/usr/bin/python3
# attack_holders: a node with a copy of another's names lies to a reader, an owner asks it for another team's names, and its operator erases them.
"""Only n1 grants. The readers cannot reach it, and ask the liar n2 before n3. The attacks on nodes that copy names are in unit.mesh_names."""
import json
import os
import unittest

import connected
import control_proxy
import liar
import logins
import testnet
import world
import yaml
from enfilade_ref import proto, wire
from story import story
from world import BIN, execute, until

SECRETS = {"shop/db": "owner-shop", "pay/key": "owner-dba"}
OPENINGS = [("pay/key", "web-1"), ("shop/db", "web-1")]


def editing_rows(edit):
    """edit(row) changes each grant's row in place."""
    def edit_all(answer):
        for row in answer["salts"]:
            if row["salt"]:
                edit(row)
    return control_proxy.editing(control_proxy.SALTS, "Salts", edit_all)


def editing_details(**fields):
    return editing_rows(lambda row: row.update(details=proto.pack("EntryDetails", proto.unpack("EntryDetails", row["details"]) | fields)))


@story
class Holders(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        rules = testnet.stages(testnet.stage("gate", operators="[op1]"))
        w = cls.w = testnet.Network("holders", 3, owners=("dba", "shop"), sealed_to=(), rules=rules)
        cls.net = cls.enterClassContext(connected.Connected(network=w))
        for name, owner in SECRETS.items():
            put = json.loads(cls.net.person(owner).run("secret", "put", name, "--json", stdin=b"value").out)
            until(lambda: all(cls.net.document(node, "envelope", put["envelope"]) for node in cls.net.nodes), 15, "all nodes have it")

        with wire.Control(w.state("n1") / "control") as line:
            cls.early_log = line.ask("LogGet", {"author": "n1", "count": 1000}, "Entries")
        for name in SECRETS:
            cls.open(name)
        until(lambda: all(cls.names_at(node) == set(SECRETS) for node in w.nodes), 20, "the mirrors have the names")

    @classmethod
    def open(cls, name):
        w, config = cls.w, yaml.safe_load(cls.w.config().read_text())
        shop_key = logins.vkey(logins.key_of(w, "owner-shop"), f"{w.domain}/owner/shop")
        config |= {"owners": [{"owner": shop_key, "prefix": "shop/"}, {"owner": w.owner}], "state": str(w.dir / f"state-{os.urandom(4).hex()}")}
        w.config("workload").write_text(yaml.safe_dump(config, width=1000))
        w.run("secret", "get", name, config="workload")

    @classmethod
    def ask_for_rows(cls, node, role="root-a"):
        with logins.Line(cls.w, node) as line:
            line.log_in(logins.key_of(cls.w, role))
            return line.ask("SaltsGet", {"author": "n1", "with_inputs": 1, "with_details": 3})

    @classmethod
    def grants_at(cls, node, role="root-a"):
        return [row for row in cls.ask_for_rows(node, role)[1]["salts"] if row["salt"]]

    @classmethod
    def names_at(cls, node, role="root-a"):
        return {proto.unpack("EntryDetails", row["details"])["name"] for row in cls.grants_at(node, role)}

    def report(self, lie):
        """Returns the command's result, and its granted walks."""
        config = yaml.safe_load(self.w.config().read_text())
        with control_proxy.serving(self.w, "n2", lie) as socket:
            config["nodes"] = [{"node": "n2", "control": str(socket)}, {"node": "n3", "control": str(self.w.state("n3") / "control")}]
            self.w.config("lied-to").write_text(yaml.safe_dump(config, width=1000))
            done = self.w.enfilade("audit", "report", "--json", config="lied-to")
        return done, [row for row in json.loads(done.out) if row["outcome"] == "granted"]

    def assert_names_every_opening(self, lie, code=0):
        done, walks = self.report(lie)
        self.assertEqual(sorted((walk.get("secret", "?"), walk.get("device", "?")) for walk in walks), OPENINGS)
        self.assertEqual(done.code, code, done.err)
        return done

    def step_1_a_holder_alters_the_names(self):
        for fields in ({"device": "web-9"}, {"name": "shop/other"}):
            self.assertIn("n2 has stored details", self.assert_names_every_opening(editing_details(**fields), code=5).err)

    def step_2_a_holder_withholds_the_names(self):
        self.assert_names_every_opening(editing_rows(lambda row: row.update(salt=b"", details=b"")))
        self.assert_names_every_opening(editing_rows(lambda row: row.update(salt=bytes(range(32)), details=b"")))
        self.assert_names_every_opening(editing_details(name=""))
        self.assert_names_every_opening(control_proxy.editing(control_proxy.SALTS, "Salts", lambda answer: answer.update(salts=[])))
        self.assert_names_every_opening(lambda question, answer: None if question[0] == control_proxy.SALTS_GET else answer)

    def step_3_a_holder_alters_what_no_entry_commits_to(self):
        _, walks = self.report(editing_details(subject="somebody else"))
        self.assertEqual([(walk["subject"], walk["supplied_by"]) for walk in walks], [("somebody else", ["n2"])] * 2)

    def step_4_a_holder_shows_the_log_from_before_the_openings(self):
        def shorten(question, answer):
            asked = proto.unpack("LogGet", question[1:]) if question[0] == liar.LOG_GET else {}
            if asked.get("author") != "n1":
                return answer
            entries = self.early_log["entries"][asked["from"]:][:asked["count"]]
            return bytes([liar.ENTRIES]) + proto.pack("Entries", self.early_log | {"from": asked["from"], "entries": entries})

        self.assert_names_every_opening(shorten)

    def step_5_an_owner_asks_a_mirror_for_another_teams_names(self):
        for name, owner in SECRETS.items():
            self.assertEqual(sorted(self.names_at("n2", owner)), [name])
            foreign = [row for row in self.ask_for_rows("n2", owner)[1]["salts"] if name.encode() not in row["details"]]
            self.assertEqual({value for row in foreign for key, value in row.items() if key != "index"}, {b"", ""})
        self.assertEqual(self.ask_for_rows("n2", "policy")[0], "refused")

    def salts_on_disk(self, node, rows):
        return len({label for _, label in world.files_find(self.w.state(node), {row["index"]: row["salt"] for row in rows})})

    def step_6_a_configuration_server_has_no_names(self):
        rows = self.grants_at("n1")
        self.assertEqual((self.salts_on_disk("n3", rows), self.salts_on_disk("c1", rows)), (2, 0))
        self.assertEqual(self.ask_for_rows("c1")[0], "not-found")

    def step_7_an_operator_erases_the_copies(self):
        rows = self.grants_at("n1")
        self.w.localnet("stop", "n2")
        erased = execute([BIN / "enfilade-node", "erase-salts", "--config", self.w.node_yaml("n2"), "--below", 1000], self.w.env)
        self.assertEqual((erased.code, self.salts_on_disk("n2", rows)), (0, 0), erased.err)
        self.assertRegex(erased.err, r"\n  n1, whose operator is op1\n  n3, whose operator is op3\n")

        self.w.localnet("start", "n2")
        self.open("shop/db")
        until(lambda: self.grants_at("n2"), 20, "n2 has the new opening's row")
        self.assertEqual([len(self.grants_at(node)) for node in ("n1", "n2")], [3, 1])
        self.assertEqual((self.salts_on_disk("n2", rows), self.salts_on_disk("n3", rows)), (0, 2))


if __name__ == "__main__":
    unittest.main()
