#!/usr/bin/python3
# consent_test: an owner's commands never accept a policy that came from the nodes without that owner's signature.
import datetime
import re
import shutil
import unittest

import connected
import many_devices
import wording


class Consent(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """The policy role alone publishes a version that is already due for renewal, and a status names it."""
        cls.net = connected.Connected("consent")
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.owner, author = cls.net.w, cls.net.person("owner-dba"), cls.net.person("policy")
        issued = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(days=200)
        text = re.sub(r"\nissued: \S+", f"\nissued: {issued:%Y-%m-%dT%H:%M:%SZ}",
                      many_devices.next_version_text(cls.net.document("n1", "policy", "plain")))
        (author.home / "weaker").write_text(many_devices.sign(cls.w, "policy", text))
        author.run("network", "publish", "weaker")
        cls.net.person("status").run("document", "status", "--allow-outage")

    def test_renewing_by_name(self):
        self.assertIn("has not signed version 2", self.owner.run("document", "renew", "plain", "--out", "next", code=3).err)
        self.assertFalse((self.owner.home / "next").exists())
        self.net.person("policy").run("document", "renew", "plain", "--out", "next")

    def test_renewing_whatever_is_due(self):
        keys = self.owner.home / "keys"
        keys.mkdir()
        for role in ("policy", "owner-dba"):
            shutil.copy(self.w.key_file(role), keys)
        self.assertIn("has not signed version 2", self.owner.run("renew", "--keys", keys, code=None).err)
        self.assertIn("\nversion: 2\n", self.net.document("n1", "policy", "plain"))

    def test_sealing_under_the_name_of_a_policy(self):
        done = self.owner.run("seal", "--operation", "unlock", "--policy", "plain", "--stage", "gate:1:n1", "--stage", "final:1:n3", "--in", "-",
                              "--new", stdin=b"value", code=3)
        self.assertIn(f"{wording.POLICY_NOT_SIGNED} version 2", done.err)


if __name__ == "__main__":
    unittest.main()
