#!/usr/bin/python3
# replaced_test: after keys were replaced, one lying node cannot bring back what the root role has lifted.
import re
import unittest

import connected
import many_devices
from impostor import Impostor
from story import story


@story
class Replaced(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = connected.Connected("replaced", devices=("web-1", "lost"))
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.signer, cls.publisher = cls.net.w, cls.net.person("status"), cls.net.person("root-c")
        cls.signer.run("document", "status", "--revoke-device", "lost")
        cls.liar = Impostor(cls.w)
        cls.addClassCleanup(cls.liar.close)

    def setUp(self):
        self.liar.lies, self.liar.asked = {}, []

    def replace_key(self, name, successor):
        """Publishes the next root, in which a new person has the place of this key."""
        person, path = self.net.person(successor, "--name", successor), self.w.dir / "next-root"
        text, count = re.subn(rf"{self.w.domain}/{name}\+[\w+/=]+", person.vkey, many_devices.next_version_text(self.net.document("n1", "root")))
        self.assertEqual(count, 1)
        path.write_text(text)
        self.w.sign(path, "root-a", "root-c")
        self.publisher.run("network", "publish", path, "--allow-outage")
        return person

    def step_a_a_lifted_halt_stays_lifted_when_its_root_keys_are_gone(self):
        self.signer.run("document", "status", "--halt-policy", "plain", "--out", "halted")
        self.signer.run("document", "status", "--lift-halts", "--root-key", self.w.key_file("root-a"), "--root-key", self.w.key_file("root-b"))
        self.replace_key("root/b", "heidi")
        self.signer.run("document", "status")
        self.liar.show((self.signer.home / "halted").read_text())
        self.signer.run("document", "status")
        self.assertIn("GetDocuments", self.liar.asked)
        self.assertIn("halts: []", self.net.document("n1", "status"))

    def stolen_status(self, version, revoked):
        """The replaced key signs the highest level and a future root too."""
        text = re.sub(r"\nversion: \d+", f"\nversion: {version}", self.draft).replace("id: web-1", f"id: {revoked}")
        text = re.sub(r"(type: root\n    version:) \d+", r"\1 999999", re.sub(r"network-level: \d+", "network-level: 99", text))
        return many_devices.sign(self.w, "status", text)

    def step_b_a_replaced_status_key_adds_only_revocations(self):
        """The signer cannot tell this from a revocation that reached one node before the key was replaced."""
        self.signer.run("document", "status", "--offline", "--revoke-device", "web-1", "--out", "draft")
        type(self).draft = (self.signer.home / "draft").read_text().partition("\n\n")[0] + "\n"
        successor = self.replace_key("status", "karl")
        self.liar.show(self.stolen_status(999999, "web-1"))
        for _ in range(2):
            successor.run("document", "status")

        status = self.net.document("n1", "status")
        for kept in ("/karl ", "lost", "web-1"):
            self.assertIn(kept, status)
        self.assertNotRegex(status, r"999999|1000000|network-level: 99")

    def step_c_after_the_next_lift_it_adds_nothing(self):
        successor = self.net.person("karl")
        successor.run("document", "status", "--lift-revocations", "--revoke-device", "lost",
                      "--root-key", self.w.key_file("root-a"), "--root-key", self.w.key_file("root-c"))
        self.liar.show(self.stolen_status(2 ** 62, "web-1"))
        successor.run("document", "status")
        self.assertIn("GetDocuments", self.liar.asked)

        status = self.net.document("n1", "status")
        self.assertIn("lost", status)
        self.assertNotIn("web-1", status)


if __name__ == "__main__":
    unittest.main()
