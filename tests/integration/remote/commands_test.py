#!/usr/bin/python3
# commands_test: the commands that sign, seal or publish, each run by its key holder from a connected machine.
import re
import shutil
import unittest

import connected
import many_devices
import rosters
import testnet
import wording
import world
from story import story

STAGES = ("--stage", "gate:1:n1,n2", "--stage", "final:1:n3")


@story
class Commands(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = connected.Connected("commands", 4)
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.owner, cls.signer = cls.net.w, cls.net.person("owner-dba"), cls.net.person("status")
        cls.id = cls.w.secrets["unlock"].id

    def arrives(self, type_, words, name=""):
        for node in self.net.nodes:
            world.until(lambda node=node: words in (self.net.document(node, type_, name) or ""), 5, f"{node} has the {type_} with {words!r}")

    def seal(self, value, *options, code=0):
        return self.owner.run("seal", "--operation", "unlock", "--policy", "plain", *STAGES, "--in", "-", *options, stdin=value, code=code)

    def step_a_seal_publishes_the_next_generation(self):
        self.assertIn("give --generation 2", self.seal(b"clash", "--id", self.id, code=2).err)
        done = self.seal(b"second", "--id", self.id, "--generation", 2)
        self.assertEqual(done.out, "")
        self.assertIn(f"{wording.REPLACES_GENERATION} 1", done.err)
        world.until(lambda: self.w.enfilade("open", "unlock").out == "second", 5, "the workload gets the new value")
        self.assertIn(self.id, self.signer.run("document", "status", "--withdraw-older").err)
        self.arrives("status", self.id)

    def step_b_envelopes_sealed_offline_are_published_later(self):
        (self.owner.home / "out").mkdir()
        ids = [f"{i:032x}" for i in range(1, 21)]
        for id_ in ids:
            self.seal(b"later", "--id", id_, "--offline", "--out", f"out/{id_}.note")
        self.assertIsNone(self.net.document("n1", "envelope", ids[0]))
        damaged = self.owner.home / "damaged.note"
        damaged.write_text((self.owner.home / f"out/{ids[0]}.note").read_text().replace("generation: 1", "generation: 2"))
        self.owner.run("network", "publish", "out", damaged, code=5)
        self.assertIsNone(self.net.document("n1", "envelope", ids[0]))
        self.assertIn("published 10 more", self.owner.run("network", "publish", "out").err)
        self.arrives("envelope", ids[-1], ids[-1])
        self.assertIn(wording.NOTHING_DUE, self.owner.run("renew").err)
        self.assertEqual(len(list((self.owner.cache / "envelopes").iterdir())), 21)

    def step_c_a_policy_waits_for_its_owner(self):
        author = self.net.person("policy")
        (author.home / "draft").write_text(self.w.policy_text(testnet.gate_and_final(), version=2))
        (author.home / "rival").write_text(self.w.policy_text(testnet.gate_and_final(audit="confirmed"), version=2))
        self.assertIn("may not sign", self.signer.run("document", "sign", author.home / "draft", "signed", code=2).err)
        self.assertIn("has not signed policy plain yet", author.run("document", "sign", "draft", "signed").err)
        self.assertIn("already has another", author.run("document", "sign", "rival", "rival.note", code=3).err)
        self.assertFalse((author.home / "rival.note").exists())
        self.assertIn(f"{wording.HELD_BACK}: policy plain", self.signer.run("document", "status").err)
        shutil.copy(author.home / "signed", self.owner.home)
        self.owner.run("document", "sign", "signed")
        self.arrives("policy", "/owner/dba ", "plain")
        self.assertNotIn(wording.HELD_BACK, self.signer.run("document", "status").err)  # its cache had the text without that signature
        self.arrives("status", "name: plain\n    version: 2")
        self.assertEqual(self.w.enfilade("open", "unlock").out, "second")

    def step_c_reseal_publishes_from_a_workload(self):
        old = self.w.dir / "old.note"
        old.write_text(self.net.document("n1", "envelope", self.id))
        done = self.w.run("reseal", old, "--replace", "n2=n4", "--owner-key", self.w.owner_key, "--out", "resealed", "--publish", config="client")
        self.assertNotIn("next, publish", done.err)
        self.arrives("envelope", "generation: 3", self.id)
        self.assertEqual(self.w.enfilade("open", "unlock").out, "second")

    def step_d_renewing_by_name(self):
        self.assertIn("published roster, version 2", self.net.person("roster").run("document", "renew", "roster").err)
        self.arrives("roster", "\nversion: 2\n")
        self.assertIn(wording.ALSO_NEEDS_SIGNATURE, self.net.person("policy").run("document", "renew", "plain", code=2).err)
        first, second = self.net.person("root-a"), self.net.person("root-b")
        first.run("document", "renew", "root", "--out", "next")
        shutil.copy(first.home / "next", second.home)
        self.assertIn("published root, version 2", second.run("document", "sign", "next").err)
        self.assertIn("renewed status", self.signer.run("renew").err)
        self.arrives("status", "type: root\n    version: 2")
        self.assertIn(wording.NOTHING_DUE, self.signer.run("renew").err)

    def step_e_many_devices_travel_in_parts(self):
        holder = self.net.person("inventory")
        ids, table = many_devices.table(self.w, 20000)  # more than one message holds
        self.assertIn("may not sign", self.owner.run("device", "enroll", "many", table, code=2).err)
        self.assertIn("published inventory", holder.run("device", "enroll", "many", table).err)
        self.arrives("inventory", "# more-in-parts")
        (self.signer.home / "lost").write_text("\n".join(ids[:3000]))
        self.signer.run("document", "status", "--revoke-devices", "lost")
        self.arrives("status", "# more-in-parts")
        listed = self.net.person("root-c").run("device", "list").out
        self.assertEqual((listed.count("\n"), listed.count("# revoked")), (20001, 3000))

    def step_f_removing_a_node(self):
        holder = self.net.person("roster")

        def sign_without(node, code):
            (holder.home / "next").write_text(rosters.without(many_devices.next_version_text(self.net.document("n1", "roster")), node))
            return holder.run("document", "sign", "next", code=code)
        self.assertIn("would close", sign_without("n3", 2).err)  # its machine had no envelope
        self.signer.run("document", "status", "--revoke-node", "n4")
        sign_without("n4", 0)
        self.signer.run("document", "status")
        self.net.nodes.remove("n4")
        self.arrives("status", "type: roster\n    version: 3")
        self.assertNotIn("name: n4", self.net.document("n1", "roster"))
        self.assertTrue(re.search(r"revocations:.*n4", self.net.document("n1", "status"), re.S))
        self.assertIn("4 of 4 nodes", self.signer.run("document", "status", "--halt-policy", "plain").err)


if __name__ == "__main__":
    unittest.main()
