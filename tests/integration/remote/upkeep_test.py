#!/usr/bin/python3
# upkeep_test: key holders admit a node, compact the inventory and import collateral from their own machines.
import json
import shutil
import unittest

import connected
import guest_visits
import many_devices
import wording
import world
from story import story


@story
class Upkeep(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = connected.Connected("upkeep", 4)
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.signer = cls.net.w, cls.net.person("status")

    def held(self, type_):
        """The document that all nodes agree on."""
        world.until(lambda: len({self.net.document(node, type_) for node in self.net.nodes}) == 1, 5, f"all nodes have one {type_}")
        return self.net.document("n1", type_)

    def step_a_collateral_reaches_every_node(self):
        self.w.tool(guest_visits.ATTESTER, "init", guest_visits.ca(self.w))
        guest_visits.make_collateral(self.w)
        file = shutil.copy(self.w.dir / "collateral", self.signer.home)
        self.net.person("stranger").run("collateral", "import", file, code=3)
        rows = json.loads(self.signer.run("collateral", "list", "--json").out)
        self.assertEqual(sorted((row["node"], row["items"]) for row in rows), [(node, []) for node in sorted(self.net.nodes)])
        self.signer.run("collateral", "import", file)
        rows = json.loads(self.signer.run("collateral", "list", "--json").out)
        self.assertEqual({row["node"] for row in rows if row["items"]}, set(self.net.nodes))

    def step_b_compacting_needs_the_root_role(self):
        holder, first, second = (self.net.person(name) for name in ("inventory", "root-a", "root-b"))
        ids, table = many_devices.table(self.w, 2, walking=2, days=-1)
        holder.run("device", "enroll", "many", table)
        self.signer.run("document", "status", "--revoke-device", ids[0])
        issued = shutil.copytree(self.w.net / "devices", holder.home / "issued")
        self.assertIn("write it with --out", holder.run("device", "compact", "--issued", issued, code=2).err)
        self.assertIn("removed: 1;", holder.run("device", "compact", "--issued", issued, "--out", "next").err)
        for person, following in ((holder, first), (first, second)):
            self.assertIn(wording.NOT_PUBLISHED, person.run("document", "sign", "next", "next").err)
            shutil.copy(person.home / "next", following.home)
        self.assertIn(ids[0], self.held("inventory"))
        self.assertIn("published inventory", second.run("document", "sign", "next").err)
        self.assertEqual([name in self.held("inventory") for name in ids], [False, True])

        self.signer.run("document", "status", "--compact", "--out", "next")
        for person, following in ((self.signer, first), (first, second)):
            shutil.copy(person.home / "next", following.home)
            following.run("document", "sign", "next")
        self.signer.run("document", "status")
        self.assertNotIn(ids[0], self.held("status"))
        self.assertEqual(self.w.enfilade("open", "unlock").code, 0)

    def step_c_admitting_a_node(self):
        holder = self.net.person("roster")
        self.w.run("node", "join", "n5", "--dir", self.w.net / "nodes/n5", "--documents", self.w.served, "--address", f"{self.w.subnet}.15:7600",
                   "--region", "east", "--operator", "op5", "--root-hash", self.w.root_hash, "--out", holder.home / "n5.entry")
        self.assertIn("enfilade plan", self.net.person("policy").run("node", "admit", holder.home / "n5.entry", code=4).err)
        self.assertNotIn("name: n5", self.held("roster"))
        self.assertIn("enfilade document status", holder.run("node", "admit", "n5.entry", code=4).err)
        self.assertIn("name: n5", self.held("roster"))
        self.signer.run("document", "status")
        self.assertIn("type: roster\n    version: 2", self.held("status"))
        self.assertEqual(json.loads(holder.run("node", "admit", "n5.entry", "--json").out)["state"], "admitted")
        self.assertEqual(self.w.enfilade("open", "unlock").code, 0)


if __name__ == "__main__":
    unittest.main()
