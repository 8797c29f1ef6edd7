# auditor_test: the audit commands work on an auditor's own machine.
import json
import re
import unittest

import testnet
from connected import Connected


class Auditor(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(Connected("auditor", 4, devices=("web-1", "lost"), sealed_to=("gate:1:n1,n2", "final:1:n3,n4")))
        cls.w, cls.auditor = cls.net.w, cls.net.person("root-c")
        cls.report = cls.auditor.home / "walk.json"
        assert cls.w.enfilade("open", "unlock", "--report", cls.report).out == testnet.SECRET
        cls.w.config("elsewhere").write_text(cls.w.config().read_text().replace("devices/web-1/", "devices/stranger/"))
        cls.w.run("device", "enroll", "local", "--id", "stranger", "--out", "net/devices/stranger", "--ca-cert", "net/ca/device-ca.pem",
                  "--ca-key", "net/ca/device-ca.key", "--inventory", "net/config/inventory.note")
        cls.denial = re.search(r"denial (\w{32})", cls.w.enfilade("open", "unlock", config="elsewhere").err)[1]

    def audit(self, *arguments, code=0):
        return json.loads(self.auditor.run("audit", *arguments, "--json", code=code).out)

    def test_status_show_and_policy(self):
        self.assertEqual([row["node"] for row in self.audit("status")], self.w.nodes)
        self.assertEqual(self.audit("show", "n1", "--count", 2), json.loads(self.w.enfilade("audit", "show", "n1", "--count", "2", "--json").out))
        self.assertEqual(self.audit("show", "n2", "--author", "n1", "--count", 2), self.audit("show", "n1", "--count", 2))
        self.assertEqual(self.auditor.run("audit", "policy", "n1").out, self.w.enfilade("audit", "policy", "n1").out)
        self.assertIn("has no node 'n9'", self.auditor.run("audit", "show", "n9", code=2).err)
        self.assertEqual(self.audit("evidence"), [])

    def test_the_report_names_devices(self):
        walks = self.audit("report", "--out", "report.html")
        self.assertEqual([(one["device"], one["operation"]) for one in walks if one["outcome"] == "granted"], [("web-1", "unlock")])
        self.assertIn("entries were verified", (self.auditor.home / "report.html").read_text())
        self.assertEqual(self.audit("explain", self.denial)[0]["code"], "device")

    def test_an_export_and_a_receipt_verify_offline(self):
        self.auditor.run("audit", "export", "n1", "export")
        self.assertIn("n1: ok", self.auditor.run("audit", "verify", "export", "--offline").out)
        self.auditor.run("audit", "receipt", self.report, "--offline")

    def test_other_keys_see_the_logs_without_names(self):
        holder = self.net.person("policy")
        done = holder.run("audit", "report", "--json")
        self.assertEqual([one.get("device") for one in json.loads(done.out) if one["outcome"] == "granted"], [None])
        self.assertIn("only to an auditor", done.err)
        self.assertIn("only to an auditor", holder.run("audit", "explain", self.denial, code=3).err)
        self.net.person("stranger").run("audit", "verify", code=3)

    def test_verify_reads_all_copies_and_says_which_node_is_down(self):
        self.assertEqual({row["result"] for row in self.audit("verify")}, {"ok"})
        self.w.localnet("stop", "n4")
        self.addCleanup(self.w.localnet, "start", "n4")
        self.assertRegex(self.auditor.run("audit", "verify", code=4).out, r"(?m)^n4: NOT READ: (?!n4: )")
        self.auditor.run("audit", "verify", "--without", "n4")


if __name__ == "__main__":
    unittest.main()
