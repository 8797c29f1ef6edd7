#!/usr/bin/python3
# upkeep_test: key holders compact the inventory and import collateral from their own machines.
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


if __name__ == "__main__":
    unittest.main()
