#!/usr/bin/python3
# large_mixed_test: in a network with many applications, this release and release 0.8 sign each other's changes.
import re
import unittest

import adding
import world
from full_network import Full
from many_applications import Applications, programs_of
from story import story


@story
class OldNodes(unittest.TestCase):
    """The nodes, the signer services and Bob have release 0.8."""

    @classmethod
    def setUpClass(cls):
        with programs_of("0.8"):
            w = cls.w = Applications("old-nodes", 10, secrets=3)
        cls.addClassCleanup(w.close)

    def tearDown(self):
        self.assertEqual([self.w.on("web-1", "secret", "get", f"app000/s0{i}").out for i in range(3)], [f"app000/s0{i}" for i in range(3)])

    def agree(self, command, names=""):
        adding.run(self.w, "alice", command, names)
        with programs_of("0.8"):
            adding.agree(self.w, ["bob"], command, names)

    def step_1_an_old_holder_signs_a_file_without_a_connection(self):
        w, file = self.w, self.w.dir / "new.change"
        adding.run(w, "alice", f"add --team new/=bob,alice --file {file}")
        self.assertEqual(len(re.findall(r"(?m)^base: \d+\nenfilade: root/", file.read_text())), 1)

        pinned = re.search(r"root_hash: \"?(\w+)", (w.etc("web-1") / "client.yaml").read_text())[1]
        with programs_of("0.8"):
            w.on("offline", "change", "sign", file, "--root-hash", pinned, "--key", w.home("bob") / ".config/enfilade/key.pem", "--yes")
            self.assertIn(" is applied.", w.on("bob", "change", "send", file, seconds=150).out)
        w.settle()

    def step_2_a_member_of_all_prefixes_is_removed(self):
        self.agree("remove ci")

    def step_3_an_administrator_is_replaced(self):
        self.w.connect("dave")
        self.agree("add --replace carol=dave", "dave")


@unittest.skipUnless(world.CONNECTION_LEVEL > 8, "a signer service of release 0.8 is known by the level of its connection")
class OldSignerService(unittest.TestCase):
    def test_it_gets_all_policies_even_where_its_release_could_make_no_change(self):
        with programs_of("0.8"):
            w = Full("old-signer", [8] * 16 + [700] * 4)
            self.addCleanup(w.close)
            adding.run(w, "alice", "remove ci", code=5)
        adding.agree(w, ("alice", "bob"), "remove ci")


if __name__ == "__main__":
    unittest.main()
