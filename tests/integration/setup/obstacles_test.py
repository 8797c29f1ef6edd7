#!/usr/bin/python3
# obstacles_test: in setup.md's network, the replacement of a working node waits for its repair, whatever delays that.
"""Each test builds its own network, so run one at a time: `obstacles_test.py Obstacles.test_halts`."""
import json
import re
import unittest

import cases
import machines
import setup_page
from finding_names import findings_named
from setup_page import VALUE
from world import until

ADMINISTRATORS = ("alice", "carol")
REPAIR = "waiting for `enfilade repair`"


class Obstacles(unittest.TestCase):
    def setUp(self):
        self.net = setup_page.Network()

    def join(self, name, operator):
        host = self.net.add(name, 10 + int(name[1:]))
        host.run("apt-get install enfilade-node")
        self.net.do(name, f"node join {self.net.invitation} --address {host.address} --region coast-{name} --operator {operator}")

    def report(self):
        return json.loads(self.net.do("carol", "network status --json", code=None, seconds=90).out)

    def states(self):
        return {row["node"]: row["state"] for row in self.report()["nodes"]}

    def add(self, arguments, *new):
        for name in ADMINISTRATORS:
            self.net.do(name, f"add {arguments}", stdin=self.net.typed_for(f"enfilade add {arguments}"), seconds=90)
        until(lambda: all(self.states().get(name) == "serving" for name in new), 30, "the new nodes serve")

    def begin_replacement(self):
        self.join("n5", "carol")
        self.add("--replace n3=n5 --nodes n5=carol", "n5")
        self.assert_waits(REPAIR)

    def assert_waits(self, reason):
        """The signer reports at most every ten seconds, and only after it has decided to wait."""
        def has_reported():
            report = self.report()
            self.assertIn("n3", [row["node"] for row in report["nodes"]], "n3 was removed before its shares had moved")
            return any(reason in row["text"] for row in findings_named(report, "change-not-applied"))

        until(has_reported, 15, f"the signer reports: {reason}")

    def lift(self, option):
        self.net.do("alice", f"plan {option} --sign", seconds=90)
        self.net.sign("bob")

    def finish_replacement(self):
        cases.repair_shares(self.net)
        until(lambda: "n3" not in self.states(), 60, "n3 has left")
        [stage] = self.net.stages()
        self.assertEqual(set(stage["members"]), {"n1", "n2", "n5"})
        self.assertEqual(self.net.opens().out, VALUE)

    def test_halts(self):
        self.begin_replacement()
        for name, reason in (("network", "the network is halted"), ("policy/carol", "policy carol is halted"), ("node/n5", "node n5 is halted")):
            self.net.do("c1", f"halt {name}")
            self.assert_waits(reason)
            self.assertIn(f"`enfilade plan --lift-halt {name} --sign`", self.net.do("carol", "network status", code=4).out)
            if name != "node/n5":  # `repair` then offers n4 instead
                self.assertIn(f"`enfilade plan --lift-halt {name} --sign`", self.net.do("carol", "repair", code=3).out)
            self.lift(f"--lift-halt {name}")
        self.finish_replacement()

        self.lift("--lift-revocation n3")
        self.net.do("c1", "document status")
        self.assertEqual(json.loads(self.net.do("carol", "change list --json").out)["changes"], [], "the replacement is not applied again")

    def test_lagging_mirrors(self):
        """Only n1 gets the last entries of n4, and cannot pass them on at first."""
        net, lift = self.net, "plan --lift-revocation n4 --dry-run"
        for host in ("n1", "n4"):
            net[host].run("for last in 12 13; do ip route add blackhole 10.0.0.$last; done")
        net.do("carol", "secret put shop/other", stdin=b"a value")
        for name in ADMINISTRATORS:
            net.do(name, "remove n4 --force", seconds=90)
        self.assertIn("Try again in a few seconds", net.do("alice", lift, code=2).err)

        net["n1"].run("ip route flush type blackhole")
        until(lambda: net.do("alice", lift, code=None).code == 0, 30, "the mirrors have caught up")

    def test_halted_before(self):
        """A halted node works, so it is not removed at once like a dead one."""
        self.net.do("c1", "halt node/n3")
        self.join("n5", "carol")
        messages = dict(self.net.messages)
        refused = self.net.do("alice", "add --replace n3=n5 --nodes n5=carol", stdin=messages["n5"].encode(), code=2)
        self.assertIn("lift the halt or revoke the node", refused.err)
        self.lift("--lift-halt node/n3")
        self.net.messages = messages
        self.add("--replace n3=n5 --nodes n5=carol", "n5")
        self.finish_replacement()

    def test_returned_node(self):
        """A node that is down gets removed before its successor is added, which is wrong once it is back."""
        net, arguments = self.net, "--replace n3=n5 --nodes n5=carol"
        self.join("n5", "carol")
        lines = net.typed_for(f"enfilade add {arguments}")
        net["n3"].run("enfilade node stop")
        change = json.loads(net.do("alice", f"add {arguments} --json", stdin=lines, seconds=90).out)["id"]
        net.do("carol", f"change show {change} --out early")
        net.do("carol", "change sign early")
        net["n3"].run("enfilade node start", seconds=90)
        self.assertIn("n3 works again", net.do("carol", f"change sign {change}", code=2, seconds=90).err)
        net.do("carol", "change send early --wait 0", seconds=90)
        self.assert_waits("n3 works again")

        net.do("alice", f"change cancel {change}")
        self.add(arguments, "n5")
        self.finish_replacement()

    def test_revocation_and_objection(self):
        self.begin_replacement()
        self.net.do("c1", "revoke n5", code=None)
        self.assert_waits("node n5 is revoked")
        self.lift("--lift-revocation n5")

        # A signer learns of an objection only when it fetches the policy again, as after the loss of its cache.
        self.net.do("carol", "policy object carol")
        self.net["c1"].run("find /var/cache /etc/enfilade -path '*cache*' -type f -name 'policy*' -delete")
        self.assertIn("objects to repairs", self.net.do("c1", "change apply --wait 1s", code=4).err)
        self.net.do("c1", "change apply --skip-repair", seconds=90)
        until(lambda: "n3" not in self.states(), 20, "n3 has left")

    def test_advice_while_it_waits(self):
        net = self.net
        self.begin_replacement()
        with self.subTest("another change"):
            self.assertRegex(net.do("alice", "plan --renew --sign", code=4).err, "`enfilade repair`.*`enfilade remove n5`")

        said = net.do("carol", "repair", code=3).out
        with self.subTest("the consents"):
            self.assertIn("For the shares of n3, it is enough that 2 nodes of each stage consent, of which n3 must be one.", said)
        consents = dict(re.findall(cases.CONSENT, said))
        for host in ("n1", "n3"):
            net[host].run(consents[host])
        net.do("carol", "repair")

    def test_two_new_nodes(self):
        """n6 comes first, so it would be the successor if nobody had named one."""
        self.join("n6", "carol")
        self.join("n7", "carol")
        self.add("--replace n3=n7 --nodes n6=carol,n7=carol", "n6", "n7")
        roster = self.net["carol"].run("cat ~/.config/enfilade/cache/roster.note").out
        self.assertEqual(re.findall(r"(?m)^# successor: (.*)", roster), ["n3 n7"])
        self.assertEqual({row["successor"] for row in json.loads(self.net.do("carol", "repair --json", code=3).out)["consents"]}, {"n7"})

    def test_old_version_of_a_signing_key(self):
        net = self.net
        net.export("carol")
        net["carol"].run("cd exported; enfilade policy new --defaults --needs 1,1 --name release >release.yaml; mv release.yaml policies", seconds=90)
        net.do("carol", "plan exported/network.yaml --sign", seconds=90)
        net.sign("alice")
        for version, host in enumerate(("n3", "n4")):
            line = net.do(host, "node key shop/release --policy release").out.strip()
            net.do("carol", f"secret put shop/release --token-key '{line}' --if-version {version}")

        listed = net.do("carol", "repair --replace n3 --dry-run", code=3).out
        advice = re.search(r"shop/release \(version 1,.*`enfilade (secret withdraw shop/release --before 2)`", listed)
        self.assertTrue(advice, listed)
        self.assertIn("holds a key", listed)
        net.do("carol", advice[1])
        needed, _, given_up = net.do("carol", "repair --replace n3 --dry-run", code=3).out.partition("Removed or withdrawn, and cannot")
        self.assertEqual(("holds a key" in needed, "holds a key" in given_up), (False, True))


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
