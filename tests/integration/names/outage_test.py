#!/usr/bin/python3
# outage_test: no put, rollback or restore replaces a version that opens by one that does not, and each says what is true.
"""The cases share the network of setup.md, and run in the order of their names. web-1 may open shop/, and nobody may open mail/."""
import json
import re
import unittest

import machines
import setup_page
from world import until


class Outage(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network()
        for who in ("alice", "carol"):
            cls.net.do(who, "add --team mail/=carol --yes", seconds=90)
        cls.mail = json.loads(cls.net.do("carol", "secret put mail/smtp --dry-run").out)["policy"]

    def carol(self, command, code=0, value=None):
        return self.net.do("carol", command, code=code, stdin=(value or "").encode(), seconds=90)

    def carol_json(self, command):
        return json.loads(self.carol(f"{command} --json").out)

    def value(self, name):
        done = self.net.opens(name=name)
        return done.out if done.code == 0 else None

    def test_1_show_begins_with_who_can_open_and_is_short(self):
        shown = self.carol("secret show shop/db").out
        self.assertRegex(shown, r"\AWorkloads that can open it.*\n  web-1\nWithout a workload, it takes at least 2 people")
        self.assertLessEqual(len(shown.split()), 120, shown)
        self.assertIn("\n  alice and bob, by ", self.carol("secret show shop/db --full").out)

    def test_2_json_ends_with_a_newline(self):
        for command in ("put shop/json", "put shop/json --dry-run", "list", "history shop/json", "rollback shop/json 1"):
            self.assertRegex(self.carol(f"secret {command} --json", value="x").out, r"\}\n\Z", command)

    def test_3_a_version_that_opens_stays_current(self):
        self.carol("secret put shop/a", value="one")
        moving = f"secret put shop/a --policy {self.mail} --earlier keep"
        self.assertIn("--allow-outage", self.carol(moving, code=3, value="two").err)
        closed = json.loads(self.carol(f"{moving} --allow-outage --json", value="two").out)["version"]
        self.assertIsNone(self.value("shop/a"))

        self.carol("secret rollback shop/a 1")
        self.assertIn("admits no enrolled workload", self.carol(f"secret rollback shop/a {closed}", code=3).err)
        self.assertEqual(self.value("shop/a"), "one")

        forced = self.carol(f"secret rollback shop/a {closed} --allow-outage").err
        self.assertIn("no workload can open shop/a now", forced)

    def test_4_a_stricter_policy_is_not_called_weaker(self):
        self.carol(f"secret put shop/b --policy {self.mail}", value="one")
        self.carol("secret put shop/b --policy carol --earlier keep", value="two")
        self.assertNotIn("weaker", self.carol("secret rollback shop/b 1 --allow-outage", code=None).err)

    def test_5_an_expired_secret_is_not_present(self):
        self.carol("secret put shop/brief --expires 2s", value="one")
        until(lambda: '"expired"' in self.carol("secret history shop/brief --json").out, 20, "the version has expired")
        self.assertIn("expired", self.carol("secret import shop/ --if-absent", code=3, value="brief=two\n").err)
        refused = self.carol("secret put shop/brief --if-absent", code=3, value="two").err
        self.carol("secret put shop/brief " + re.search(r"--if-version \d+", refused)[0], value="two")
        self.assertEqual(self.value("shop/brief"), "two")

    def test_6_status_names_all_owners(self):
        self.assertRegex(self.carol("network status --envelopes", code=None).out, r"shop/db, owned by \S*carol and \S*bob, ")

    def test_7_publish_asks_about_the_earlier_versions(self):
        self.carol("secret put shop/offline", value="one")
        stored = json.loads(self.carol("secret put shop/offline --json", value="two").out)
        stages = " ".join(f"--stage {row['name']}:{row['need']}:{','.join(row['members'])}" for row in stored["stages"])
        self.carol("secret list")  # It caches the envelope.
        self.net["carol"].run(f"cp $(grep -rl '^name: {self.mail}$' ~ | xargs grep -l '^enfilade: policy' | head -1) policy.note")
        self.net["carol"].run("printf three > value; cp $(grep -rl 'secret-name: shop/offline' ~ | grep /listed/) two.note")
        self.carol(f"seal --offline --replaces two.note --operation {self.carol_json('secret put shop/offline --dry-run')['operation']} "
                   f"--policy policy.note {stages} --in value --out three.note")

        self.assertIn("--earlier keep", self.carol("network publish three.note", code=2).err)
        self.assertEqual(self.value("shop/offline"), "two")
        self.assertIn("web-1 could no longer open", self.carol("network publish three.note --earlier keep", code=3).err)
        self.carol("network publish three.note --earlier keep --allow-outage")
        self.assertEqual(self.carol_json("secret show shop/offline")["policy"], self.mail)

    def test_7a_a_restore_and_a_rollback_say_that_members_are_down(self):
        for value in ("one", "two"):
            self.carol("secret put shop/down", value=value)
        stage = self.net.stages(name="shop/down")[0]
        for node in stage["members"]:
            self.net[node].run("kill $(cat /run/enfilade-tokend.pid)")
        until(lambda: "closed" in self.carol_json("secret show shop/down"), 30, "the members have noticed")

        self.assertIn("no workload can open shop/down now", self.carol("secret rollback shop/down 1").err)
        self.carol("secret rm shop/down --yes")
        self.assertRegex(self.carol("secret restore shop/down", code=3).err, f"the nodes keep 'shop/down' now.*{stage['name']}")

        for node in stage["members"]:
            self.net.do(node, "node start")
        until(lambda: self.value("shop/down") == "one", 30, "the restored version opens")

    def test_8_a_halt_stops_no_rollback_or_restore_and_they_name_it(self):
        for value in ("one", "two"):
            self.carol("secret put shop/c", value=value)
        self.assertIn("`enfilade halt policy/mail`", self.net.do("c1", "halt policy/carol", code=2).err)  # It has secrets of shop/ too.
        self.net.await_agreement("carol")
        self.assertIn("is halted", self.carol("secret rollback shop/c 1").err)

        self.carol("secret rm shop/c --yes")
        restored = self.carol("secret restore shop/c", code=3)
        self.assertRegex(restored.err, "the nodes keep 'shop/c' now.*is halted")
        self.assertNotIn("Restored", restored.out)
        self.assertEqual(self.carol_json("secret show shop/c")["version"], 1)

    def test_9_versions_that_have_lost_their_members_are_marked(self):
        self.carol("secret rm shop/a --yes")
        self.assertEqual({row["lost"] for row in self.carol_json("secret history shop/json")["versions"]}, {False})
        self.assertNotIn("too few", self.carol("secret list --removed").out)

        stage = self.net.stages(name="shop/json")[0]
        self.net.do("c1", "revoke " + " ".join(stage["members"][stage["need"] - 1:]), code=None)
        until(lambda: all(row["lost"] for row in self.carol_json("secret history shop/json")["versions"]), 30, "all versions are lost")
        for command in ("show", "history"):
            self.assertRegex(self.carol(f"secret {command} shop/down").out, "These cannot be opened.*: version 2, version 1[.]")
        self.assertRegex(self.carol("secret list --removed").out, "Version 1 of shop/a is removed. It would not open.* too few of the nodes")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
