# init_test: a network from `network init` has a status that the last release reads, and its root names the owners.
import re
import unittest

from testnet import Network


class Init(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(Network("init", nodes=1, mirrors=False, policy=None, owners=("dba", "shop"), init=False))

    def init(self, name):
        spec = self.w.dir / f"{name}.yaml"
        spec.write_text(self.w.spec_text().replace(", mirror: no", ""))
        self.w.run("network", "init", name, "--from", spec)

    def level(self, name):
        return int(re.search(r"(?m)^# network-level: (\d+)$", (self.w.dir / name / "config/status.note").read_text())[1])

    def test_each_status_states_level_6(self):
        self.init("new")
        self.assertEqual(self.level("new"), 6)
        self.w.run("document", "status", "--network", "new")
        self.assertEqual(self.level("new"), 6)

    def test_the_root_names_each_owner_with_a_prefix(self):
        self.init("owners")
        lines = re.findall(r"(?m)^# owner-key: year.example/owner/(\w+)\+\S+(.*)$", (self.w.dir / "owners/config/root.note").read_text())
        self.assertEqual(lines, [("dba", ""), ("shop", " shop/")])


if __name__ == "__main__":
    unittest.main()
