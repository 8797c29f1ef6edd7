#!/usr/bin/python3
# replaced_test: after keys were replaced, one lying node cannot bring back what the old keys signed.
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

    def step_b_a_replaced_status_key_cannot_add_to_the_next_status(self):
        self.signer.run("document", "status", "--offline", "--revoke-device", "web-1", "--out", "draft")
        text = re.sub(r"\nversion: \d+", "\nversion: 999999", (self.signer.home / "draft").read_text().partition("\n\n")[0]) + "\n"
        successor = self.replace_key("status", "karl")
        self.liar.show(many_devices.sign(self.w, "status", text))
        successor.run("document", "status")
        self.assertIn("GetDocuments", self.liar.asked)
        status = self.net.document("n1", "status")
        self.assertIn("/karl ", status)
        self.assertIn("lost", status)
        self.assertNotIn("web-1", status)


if __name__ == "__main__":
    unittest.main()
