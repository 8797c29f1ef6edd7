#!/usr/bin/python3
# attack_auditor: a node without mirrors goes back to an old copy of its disk, so only what the auditor remembers can show that.
import json
import shutil
import time
import unittest

import connected
import testnet
from enfilade_ref import strict


class RolledBack(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = testnet.Network("rolled-back", 1, mirrors=False, rules=testnet.stages(testnet.stage("gate")), sealed_to=["gate:1:n1"])
        cls.net = cls.enterClassContext(connected.Connected(network=cls.w))
        cls.auditor = cls.net.person("root-a")

    def setUp(self):
        """Each case begins with an auditor who remembers nothing, and with four grants that the saved disk lacks."""
        self.memory = self.auditor.home / self.id()
        self.memory.mkdir()
        self.restart(lambda state: shutil.copytree(state / "store", self.memory / "disk"))
        self.open(4)

    def restart(self, meanwhile):
        self.w.localnet("stop", "n1")
        meanwhile(self.w.state("n1"))
        self.w.localnet("start", "n1")
        self.net.wait_until_caught_up("n1")

    def roll_back(self):
        self.restart(lambda state: shutil.copytree(self.memory / "disk", state / "store", dirs_exist_ok=True))

    def open(self, count):
        for _ in range(count):
            self.assertEqual(self.w.enfilade("open", "unlock").out, testnet.SECRET)

    def verify(self, code):
        rows = json.loads(self.auditor.run("audit", "verify", "--state", self.memory, "--json", code=code).out)
        return {row["node"] for row in rows if row["result"] == "integrity"}

    def follow(self, code):
        until = strict.time_text(int(time.time() + 1) * 1000)
        printed = self.auditor.run("audit", "report", "--follow", "--cursor", self.memory / "cursor", "--since", "1h", "--until", until, code=code)
        return {json.loads(line)["event"] for line in printed.out.splitlines()}

    def test_verify_notices_a_shorter_log(self):
        self.verify(0)
        self.roll_back()
        self.assertEqual(self.verify(5), {"n1"})

    def test_verify_notices_a_rewritten_log(self):
        self.verify(0)
        self.roll_back()
        self.open(8)
        self.assertEqual(self.verify(5), {"n1"})

    def test_the_feed_notices_a_log_that_does_not_continue_its_cursor(self):
        self.assertIn("grant", self.follow(0))
        self.roll_back()
        self.open(8)
        self.assertIn("altered", self.follow(5))


if __name__ == "__main__":
    unittest.main(verbosity=2)
