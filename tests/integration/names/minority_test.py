#!/usr/bin/python3
# minority_test: under `audit: local`, nodes that are cut off serve a replaced value until the last status that they received expires.
import datetime
import re
import time
import unittest

import connected
import named_network
import testnet

MARGIN_S = 600


class Minority(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(connected.Connected("minority", 2, mirrors=False, rules=testnet.stages(testnet.stage("gate")),
                                                            sealed_to=(), fake_clock=True))
        cls.w, cls.owner = cls.net.w, cls.net.person("owner-dba")

    def workload(self, label, *files):
        return named_network.workload(self.w, label, files, config_servers=[{"node": "n1", "address": self.w.entries["n1"]["address"]}])

    def get(self, config, code=0):
        return self.w.run("secret", "get", "shop/db", "--config", config, code=code)

    def jump_to(self, status, offset_s):
        expires = datetime.datetime.fromisoformat(re.search(r"(?m)^expires: (.*)$", status)[1]).timestamp()
        self.w.jump(int(expires + offset_s - time.time() - self.w.ahead_s))

    def test_the_old_value_is_served_until_the_status_expires(self):
        net, w = self.net, self.w
        self.owner.run("secret", "put", "shop/db", stdin=b"old")
        self.net.person("status").run("document", "status", "--expires", "3d")
        config = self.workload("web")
        self.assertEqual(self.get(config).out, "old")
        first = net.document("n1", "status")

        w.localnet("stop", "n1")
        self.owner.run("secret", "put", "shop/db", stdin=b"new")
        w.jump(testnet.DAY // 2)
        self.net.person("status").run("document", "status", "--expires", "3d")
        second = net.document("c1", "status")
        w.localnet("stop", "n2", "c1")
        w.localnet("start", "n1")

        self.jump_to(first, -MARGIN_S)
        self.assertEqual(self.get(config).out, "old")
        self.jump_to(first, 5)
        refused = self.get(config, code=None)
        self.assertEqual((refused.code != 0, refused.out), (True, ""))
        self.assertRegex(refused.err, "status.*expired")

        # A status names no versions, so one that another workload brings along extends the time.
        self.assertEqual(self.get(self.workload("traveller", second)).out, "old")
        self.assertEqual(self.get(config).out, "old")


if __name__ == "__main__":
    unittest.main(verbosity=2)
