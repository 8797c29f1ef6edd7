#!/usr/bin/python3
# years_test: status and its advice stay true when people, prefixes and nodes come and go.
"""Each test builds its own network, so run one at a time: `years_test.py Years.test_retired_prefix`."""
import json
import unittest

import grown
import machines
from applications import Applications, section
from follower import Follower


class Years(unittest.TestCase):
    def begin(self, net):
        self.net, self.people = net, Follower(net)
        self.addCleanup(net.close)
        return net

    def test_growth(self):
        net = self.begin(grown.first_day())
        net.new_person("erin")
        lines = dict(net.messages)
        net.agree("add --team pay/=erin", ("alice", "bob"))
        grown.grow(net, grown.THREE_OPERATORS)

        with self.subTest("an owner signs after the network has grown"):
            self.assertIn("two administrators and erin each run", self.people.advice("nothing can be put under pay/"))
            self.assertIn("two administrators must run that command too", net.put("pay/card", who="erin", code=3).err)
            net.messages |= lines
            net.agree("add --team pay/=erin", ("erin", "alice", "bob"))
            net.put("pay/card", who="erin")

        with self.subTest("one person can read the versions under the old policy"):
            net.agree("add --fit shop/")
            self.assertNotIn("the same value", self.people.status("alice"))
            net.put("shop/db")
            self.assertRegex(self.people.advice("under its old policy"), "^ *warning .*lets one person read alone")

    def test_stray_value_and_new_owner(self):
        net = self.begin(Applications())
        net.agree("add --team mail/=carol")
        net.put("shop/stray", "--policy mail")
        net.new_person("dave")
        net.agree("add --replace carol=dave", ("alice", "bob", "dave"))
        self.assertRegex(self.people.advice("current value of shop/stray"), "^ *warning .*under policy mail, which belongs to mail/")

    def test_retired_prefix(self):
        net = self.begin(Applications())
        net.agree("add --team glass/=carol --approvers glass/=alice,bob,carol --team mail/=bob,carol --workloads web-1 --for mail/")
        net.put("mail/smtp", who="bob")
        policy = json.loads(net.do("bob", "secret show mail/smtp --json").out)["policy"]
        net.learn_owners("web-1")
        read = net.agree("remove team/mail/ --force")[0]
        self.assertNotRegex(read, "still trusts|revoked key")
        self.assertTrue(net.can_open("web-1", "mail/smtp"))
        with self.subTest("the description says who keeps access"):
            self.assertIn("go on opening its secrets until `enfilade enroll`", read)
        with self.subTest("the prefix returns with Carol's key"):
            read = net.attempt("add --team mail/=carol,bob --dry-run").out
            self.assertIn("can no longer open mail/smtp once `enfilade enroll`", section(read, "Secrets"))
            self.assertRegex(section(read, "What to do afterwards"), "^ *Before any workload enrols again, carol runs `enfilade secret put")
        net.agree(f"remove policy/{policy} --force")

        self.people.placeholders |= {"DIR": "former", "FILE": f"$(grep -lx 'policy: {policy}' former/*.note)"}
        self.people.choose("reason for the halt", "recover export")
        self.assertNotIn("outage", self.people.status("alice"))

    def test_namesake_of_an_approver(self):
        net = self.begin(Applications())
        net.new_person("erin")
        net.agree("add --auditors erin --team glass/=carol --approvers glass/=alice,bob,erin")
        net.agree("remove erin")
        net.do("web-1", f"connect {net.do('alice', 'invite').out.strip()} --name erin --config /root/erin/client.yaml --no-passphrase")
        net.agree("add --auditors erin")
        self.assertRegex(self.people.advice("has the approver erin"), "belongs to the same person.*If not, they run `enfilade remove approver/erin ")

    def test_lost_removal(self):
        net = self.begin(Applications())
        net.do("carol", "remove web-1 --for shop/")
        net.new_person("erin")
        net.agree("add --auditors erin", ("alice", "bob"))
        net.update_kernel("web-1")
        self.assertFalse(net.can_open("web-1", "shop/db"))
        net.agree_to_plan("--admit web-1", ("bob", "alice"))
        self.assertRegex(net.do("bob", "change list").out, r"was not applied.*workload web-1 \(remove from policy carol\)")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
