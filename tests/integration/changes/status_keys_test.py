#!/usr/bin/python3
# status_keys_test: the signer keeps revocations when a status key is removed, and the root role undoes what a thief of one did.
import json
import shutil
import unittest

import yaml

import agreement
import kinds
from changes import VALUE
from status_keys import HIGHEST_VERSION, NODES, ROOT_ROLE, StatusKeys, version_of
from story import story
from world import until


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = kinds.network("status-keys")
        cls.addClassCleanup(cls.w.close)
        cls.keys = StatusKeys(cls.w)

    def serving(self):
        done = self.w.on("carol", "network", "status", "--json", code=None)
        return [node["node"] for node in json.loads(done.out)["nodes"] if node["state"] == "serving" and node["documents_state"] == "current"]

    def assert_all_serve(self):
        until(lambda: len(self.serving()) == len(NODES), 30, "all nodes serve")
        self.assertEqual(kinds.read_secret(self.w), VALUE)


@story
class CarryingOver(Case):
    """c1 is the signer. It is off while a standby revokes a workload and loses its key."""

    def add_standby_and_workload(self, name):
        w, keys = self.w, self.keys
        w.enroll(name, tpm=False)
        kinds.change(w)
        keys.offer_all(keys.root("c1", "standby"))
        w.on("c1", "document", "status")
        agreement.wait(lambda: w.on("carol", "network", "status", "--json", code=None), has_signer=True)

    def assert_revoked_everywhere(self, name):
        until(lambda: all(name in self.keys.revoked(node) for node in NODES), 30, "all nodes have the revocation")
        self.assert_all_serve()
        self.assertEqual(self.w.on(name, "secret", "get", "shop/db", "--json", code=3).error, "revoked")
        self.w.describe("workloads", name)

    def revoke_at_one_node(self, name):
        """n4 goes down with the revocation, and returns after the signer has named the new root."""
        w, keys, others = self.w, self.keys, NODES[:-1]
        self.add_standby_and_workload(name)
        revoking = keys.status("standby", revoked=[*keys.revoked("n1"), name])
        for node in others:
            w.kill(node)
        keys.offer_all(revoking, ["n4"])
        w.node("n4", "stop")

        keys.start(*others)
        keys.offer_all(keys.root("c1"), others)
        for _ in range(2):
            until(lambda: w.on("c1", "document", "status", code=None).code == 0, 30, "c1 signs")
        self.assertGreater(version_of(keys.held("n1")), version_of(revoking))
        self.assertNotIn(name, keys.revoked("n1"))
        keys.start("n4")
        self.assert_revoked_everywhere(name)

    def step_1_one_node_has_the_revocation(self):
        self.revoke_at_one_node("web-2")

    def step_2_the_root_arrives_alone_in_a_network_that_has_lifted_a_halt(self):
        w, keys, others = self.w, self.keys, NODES[1:]
        w.on("c1", "halt", "network")
        w.sign("bob", change=json.loads(w.on("alice", "plan", "--lift-halt", "network", "--sign", "--json").out)["id"])
        self.add_standby_and_workload("web-3")

        w.kill("c1")
        keys.offer_all(keys.status("standby", revoked=["web-2", "web-3"]), others)
        keys.offer_all(keys.root("c1"), others)
        keys.start("c1")
        self.assert_revoked_everywhere("web-3")

    def step_3_one_node_has_the_revocation_after_a_lift(self):
        self.revoke_at_one_node("web-4")


class Thief(Case):
    """The thief halts the network and revokes web-1, with the highest version and a future root."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.w.kill("c1", ["signer"])

    def steal(self, *holders):
        keys = self.keys
        keys.offer_all(keys.root(*holders))
        keys.offer_all(keys.status(*dict.fromkeys((holders[0], *ROOT_ROLE))))  # an earlier lift
        keys.offer_all(keys.status(holders[-1], version=HIGHEST_VERSION, root_version=2 ** 40, revoked=["web-1"], is_halted=True))
        self.assertEqual(self.w.on("web-1", "secret", "get", "shop/db", code=None).out, "")
        self.w.node("n2", "stop")

    def replace_all_keys(self, successor):
        """These are the first steps of the emergency page."""
        w = self.w
        shutil.rmtree(w.home(successor) / "policies", ignore_errors=True)
        file = w.home(successor) / "network.yaml"
        file.unlink(missing_ok=True)
        w.on(successor, "plan", "--export", file)
        described = yaml.safe_load(file.read_text())
        former = described["roles"]["status"]["holders"]
        described["removed"] = [f"key/{row['key']}" for row in described["holders"] if row["name"] in former]
        described["holders"] = [row for row in described["holders"] if row["name"] not in former]
        described["roles"]["status"]["holders"] = [successor]
        del described["policies"]
        file.write_text(yaml.safe_dump(described, sort_keys=False, width=1000))

        change = w.home(successor) / "status.change"
        change.unlink(missing_ok=True)
        w.on(successor, "plan", file, "--sign", "--yes", "--out", change)
        w.on("alice", "change", "sign", change, "--yes")
        w.on(successor, "change", "apply", change)

    def lift_everything(self, signer):
        w, lift = self.w, self.w.home(signer) / "status.note"
        w.on(signer, "document", "status", "--lift-halts", "--lift-revocations", "--out", lift)
        w.on("alice", "document", "sign", lift)

    def assert_undone(self, signer):
        self.keys.start("n2")
        self.w.on(signer, "document", "status")
        self.assert_all_serve()
        self.keys.restart("n1")
        self.assert_all_serve()

    def test_all_keys_are_replaced(self):
        for holders in (["thief"], ["standby", "thief"]):
            self.steal(*holders)
            self.replace_all_keys("bob")
            self.lift_everything("bob")
            self.assert_undone("bob")

    def test_only_the_stolen_key_is_removed(self):
        self.steal("bob", "thief")
        self.keys.offer_all(self.keys.root("bob"), [node for node in NODES if node != "n2"])
        self.lift_everything("bob")
        self.assert_undone("bob")


if __name__ == "__main__":
    unittest.main()
