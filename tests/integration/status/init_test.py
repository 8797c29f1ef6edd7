# init_test: a network from `network init` starts at the newest level, and its root names the owners.
import re
import unittest

from testnet import Network


class Init(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(Network("init", nodes=1, mirrors=False, policy=None, owners=("dba", "shop"), init=False))

    def init(self, name, *options, more="", code=0):
        spec = self.w.dir / f"{name}.yaml"
        spec.write_text(self.w.spec_text().replace(", mirror: no", "") + more)
        return self.w.run("network", "init", name, "--from", spec, *options, code=code)

    def level(self, name):
        found = re.search(r"(?m)^# network-level: (\d+)$", (self.w.dir / name / "config/status.note").read_text())
        return int(found[1]) if found else 1

    def test_a_new_network_has_the_newest_level_and_accepts_scripts_of_earlier_releases(self):
        self.init("new")
        self.assertEqual(self.level("new"), 6)
        for level in (2, 3, 4, 5):
            self.w.run("document", "status", "--network", "new", "--level", level)
            self.assertEqual(self.level("new"), 6)
        self.assertIn("cannot be lowered", self.w.run("document", "status", "--network", "new", "--level", 1, code=2).err)

    def test_the_root_names_each_owner_with_a_prefix(self):
        self.init("owners")
        lines = re.findall(r"(?m)^# owner-key: year.example/owner/(\w+)\+\S+(.*)$", (self.w.dir / "owners/config/root.note").read_text())
        self.assertEqual(lines, [("dba", ""), ("shop", " shop/")])

    def test_the_spec_or_the_option_chooses_a_lower_level(self):
        self.init("spec", more="level: 2\n")
        self.init("option", "--level", 1, more="level: 2\n")
        self.assertEqual((self.level("spec"), self.level("option")), (2, 1))

    def test_an_unknown_level_is_refused(self):
        self.assertIn("--level", self.init("high", "--level", 7, code=2).err)
        self.assertIn("level", self.init("low", more="level: 0\n", code=2).err)


if __name__ == "__main__":
    unittest.main()
