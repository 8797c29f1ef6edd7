#!/usr/bin/python3
# choice_test: a new name gets the policy of its own prefix, whichever command stores it.
import json
import unittest

import machines
from applications import Applications
from story import story


@story
class Choice(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = Applications()
        cls.addClassCleanup(cls.net.close)
        cls.net.agree("add --team mail/=carol")

    def policies(self, prefix):
        return {row["name"]: row["policy"] for row in json.loads(self.net.do("carol", f"secret list {prefix} --json").out)["secrets"]}

    def step_1_put_and_the_bridge_take_the_policy_of_the_prefix(self):
        net = self.net
        net.put("mail/smtp")
        self.assertEqual(net.put("shop/new").err, "")
        net["carol"].run("enfilade-bridge key mail/kek", seconds=90)
        self.assertEqual(set(self.policies("mail/").values()), {"mail"})
        self.assertEqual(set(self.policies("shop/").values()), {"carol"})

    def step_2_one_import_gives_each_prefix_its_policy(self):
        net = self.net
        net.agree("add --team mail/eu/=carol")
        own = json.loads(net.put("mail/eu/first", "--json").out)["policy"]
        self.assertNotIn(own, ("mail", "carol"))

        net.do("carol", "secret import mail", stdin=json.dumps({"a": "1", "eu": {"b": "2", "c": "3"}, "z": "4"}).encode(), seconds=90)
        found = self.policies("mail/")
        self.assertEqual([found[f"mail/{name}"] for name in ("a", "eu/b", "eu/c", "z")], ["mail", own, own, "mail"])

    def step_3_another_prefixs_policy_causes_a_warning(self):
        net, warning = self.net, "policy carol belongs to the names shop/*, so {} can be opened by web-1"
        self.assertIn(warning.format("mail/shared"), net.put("mail/shared", "--policy carol").err)
        self.assertIn(warning.format("mail/shared"), net.put("mail/shared").err)
        self.assertIn(warning.format("mail/x"), net.do("carol", "secret import mail --policy carol", stdin=b"X=1\n", seconds=90).err)
        self.assertNotIn("belongs to", net.put("mail/own", "--policy mail").err)

    def step_4_a_holder_is_told_who_has_chosen_another_prefixs_policy(self):
        net = self.net
        net.put("shop/moved", "--policy mail")
        self.assertIn("--policy mail (chosen by example.net/carol)", net.put("shop/moved", who="bob", code=2).err)
        net.put("shop/usual", "--policy carol")
        self.assertEqual(net.put("shop/usual", who="bob").err, "")

    def step_5_a_stricter_policy_demands_the_option_only_where_it_has_a_secret(self):
        net = self.net
        net.copy_policy("carol", "strict", r"s/^( *)- evidence:$/\1- quota: {count: 9, window_s: 60, per: device}\n&/")
        self.assertIn("under policy carol", net.put("shop/second").out)

        net.put("shop/strict", "--policy strict")
        self.assertRegex(net.put("shop/third", code=2).err, "--policy carol.*policy strict, which has shop/strict\n")
        self.assertIn("under policy mail", net.put("mail/third").out)

    def step_6_a_removed_policy_does_not_count(self):
        self.net.agree("remove policy/strict --force")
        self.assertIn("under policy carol", self.net.put("shop/third").out)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
