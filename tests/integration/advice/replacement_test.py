#!/usr/bin/python3
# replacement_test: a replacement whose old or new node fails can be finished or given up, and the advice leads there.
"""Each test builds its own network, so run one at a time: `replacement_test.py Replacement.test_new_node_is_lost`."""
import json
import re
import unittest

import machines
from changing import HAS_LOST, WAITS, Changing
from follower import cures
from setup_page import VALUE
from wording import weakened
from world import until

AS_BEFORE = "c1 n1 n2 n3 n4"
FRAGILE = "lost a member|no further node failure"


def without_spare_node(description):
    return [name for name, tolerance, _ in weakened(description) if tolerance == "0"]


class Replacement(Changing):
    def begin(self, old, new, operator, is_signer=False):
        self.join(new, operator, "--status-key" * is_signer)
        self.agree(f"add --replace {old}={new} --nodes {new}={operator}" + f" --signers {new}" * is_signer)
        self.await_serving(new)

    def move_some_shares(self, new):
        """The halt keeps the share of mail/smtp on the old node, so the replacement goes on waiting."""
        self.net.do("c1", "halt policy/mail")
        for row in json.loads(self.net.do("carol", "repair --json", code=3).out)["consents"]:
            self.net[row["node"]].run(row["command"])
        self.net.do("carol", "repair", code=3)
        self.people.finish("alice", "enfilade plan --lift-halt policy/mail --sign")
        self.assertIn(new, self.members())
        self.assertNotIn(new, self.members("mail/smtp"))

    def add_mail(self):
        self.agree("add --team mail/=carol --workloads web-1 --for mail/")
        self.net.do("web-1", "enroll")
        self.put("mail/smtp")

    # ---- the new node fails

    @cures("change-not-applied")
    def test_new_node_is_lost(self):
        self.begin("n2", "n5", "bob", is_signer=True)
        self.put("shop/meanwhile")
        self.net["n5"].power_off()

        [change] = self.changes()
        for command, code in ((f"change cancel {change['id']}", 3), ("remove n4", 4), ("remove n2", 4), ("change list", 0), ("change show", 0)):
            said = self.type("alice", command, code)
            self.assertIn("`enfilade remove n5`, which keeps n2", said)
            self.assertNotIn("--skip-repair", said)

        [standby] = re.findall("No standby signer remains.*", self.type("alice", "remove n5 --dry-run"))
        self.assertEqual(self.people.clear(WAITS)[-1], ("alice", "enfilade remove n5"))
        self.assertIn("n2", self.members())
        self.assertRegex(self.people.status("alice"), r"Secrets at risk:\n.*shop/meanwhile")
        self.people.clear(FRAGILE)
        self.assert_settled(AS_BEFORE)
        self.assertEqual(self.people.findings(HAS_LOST), "")
        self.assertIn("removed or revoked", self.type("alice", "add --nodes n5=bob --signers n5", code=2))
        self.assertIn("node n5 was removed", self.type("alice", "add --signers n5", code=2))
        self.people.follow("alice", standby)
        self.wait_for(lambda: len(self.people.report()["signers"]) == 2, "n2 runs a signer again")
        self.assertIn("shop/meanwhile", self.net.do("alice", "audit report --json", seconds=90).out)

    def test_new_node_is_revoked(self):
        self.begin("n3", "n5", "carol")
        self.net.do("c1", "revoke n5", code=None)
        self.put("shop/meanwhile")
        self.join("n6", "alice")
        self.assertIn(("alice", "enfilade remove n5"), self.people.finish("alice", "enfilade add --nodes n6=alice"))
        self.assert_settled(AS_BEFORE + " n6")

    def test_new_node_is_unreachable(self):
        """Administrators reach n5, but the other nodes do not."""
        self.join("n5", "bob")
        self.net["n5"].run("for last in 11 12 13 14; do ip route add blackhole 10.0.0.$last; done")
        self.agree("add --replace n2=n5 --nodes n5=bob")
        self.assertIn(("alice", "enfilade remove n5"), self.people.clear(WAITS))
        self.assert_settled(AS_BEFORE)

    def test_new_node_never_starts(self):
        """The signers read what that costs, or the follower fails."""
        self.join("n5", "carol")
        self.net["n5"].power_off()
        self.people.finish("alice", "enfilade add --replace n3=n5 --nodes n5=carol")
        self.net.do("c1", "document status")  # n5 counts as new for a minute after a status
        [silent] = self.people.advice(r"n5 is .*does not answer").splitlines()
        self.assertRegex(silent, "n5 is not ready: .* just added starts by itself")
        self.assertNotRegex(silent, "restore|replace")
        self.assertEqual(self.people.tolerances(), {"shop/db": 0})
        [waiting] = self.changes()
        self.people.clear(WAITS)
        self.assert_settled(AS_BEFORE)
        self.assertEqual({row["id"]: row["ending"] for row in self.changes("--all")}[waiting["id"]], "cancelled")

    def test_new_node_is_reset(self):
        self.begin("n2", "n5", "bob")
        self.net.do("n5", "node reset n5")
        refused = self.net.do("n5", f"node join {self.invitation()} --address 10.0.0.15 --region coast --operator bob", code=2)

        self.join("n6", "bob")
        self.people.placeholders |= {"NEW": "n6", "OPERATOR": "bob"}
        self.assertEqual(self.people.follow("n5", refused.err), [("alice", "enfilade add --replace n5=n6 --nodes n6=bob")])
        self.await_serving("n6")
        self.people.clear(WAITS)
        self.assert_settled("c1 n1 n3 n4 n6")

    # ---- some shares have moved

    def test_shares_return(self):
        self.add_mail()
        self.join("n6", "dave")
        self.assertNotIn("dave alone can read", self.type("alice", "add --replace n1=n6 --nodes n6=dave --dry-run"))
        self.begin("n2", "n5", "dave")
        self.move_some_shares("n5")

        self.assertIn("None becomes unavailable or loses redundancy", self.agree("remove n5"))
        self.assert_settled(AS_BEFORE)
        self.assertIn("n2", self.members())

        # Dave keeps n5's share, so with a second one he could read alone.
        self.assertIn("dave alone can read", self.type("alice", "add --replace n1=n6 --nodes n6=dave --dry-run"))

    def test_another_successor(self):
        self.add_mail()
        self.begin("n2", "n5", "dave")
        self.move_some_shares("n5")
        self.put("shop/meanwhile")

        self.join("n6", "erin")
        said = self.type("alice", "add --replace n2=n6 --nodes n6=erin")
        self.assertEqual(without_spare_node(said), ["shop/meanwhile"], said)
        self.assertIn("It matches what you have typed", self.type("carol", "add --replace n5=n6 --nodes n6=erin"))
        self.await_serving("n6")
        self.people.clear(WAITS)
        self.assert_settled("c1 n1 n3 n4 n6")

        self.join("n7", "dave")
        self.assertIn("dave alone can read", self.type("alice", "add --replace n1=n7 --nodes n7=dave --dry-run"))

    def test_old_node_dies(self):
        self.add_mail()
        self.begin("n2", "n5", "bob")
        self.move_some_shares("n5")
        self.net["n2"].power_off()
        self.assertIn("shop/db", without_spare_node(self.type("alice", "remove n5 --dry-run")))
        self.assertIn("waiting for `enfilade repair`", self.net.do("c1", "change apply --wait 1s", code=4).err)

        self.net.do("c1", "revoke n1", code=None)
        self.assertIn("secrets would close", self.type("alice", "remove n5", code=2))
        self.people.finish("alice", "enfilade plan --lift-revocation n1 --sign")
        self.await_serving("n1")

        self.assertIn(("c1", "enfilade revoke n2"), self.people.clear(WAITS))
        self.assert_settled("c1 n1 n3 n4 n5")

    # ---- other changes meanwhile

    def test_other_changes(self):
        self.connect("dave")
        self.join("n5", "dave", "--status-key")
        self.agree("add --replace bob=dave,n2=n5 --nodes n5=dave --signers n5")
        self.await_serving("n5")
        self.assertIn("half applied", self.type("alice", "add --replace n2=n5 --nodes n5=dave --signers n5", code=4))

        self.enroll("web-2")
        self.connect("erin")
        for command in ("add --workloads web-2", "add --auditors erin", "remove web-2", "remove erin"):
            self.assertRegex(self.agree(command), r"Change \w+ is applied")
        self.agree("add --team pay/=dave")
        self.assertIn("dave runs `enfilade add --team pay/=dave`", self.people.status("alice"))
        self.assertIn("You have signed the policy of pay/", self.type("dave", "add --team pay/=dave"))
        self.assertEqual(len(self.changes()), 1)
        self.add_mail()
        self.net["web-1"].run(f"unset LD_PRELOAD; tpm measure /var/lib/tpm 4 {'1' * 64}")
        self.assertEqual(set(self.people.tolerances().values()), {-1})
        self.assertEqual(len(self.people.finish("carol", "enfilade plan --admit web-1 --sign")), 1)

        self.net.export("carol")
        self.net["carol"].run("sed -i '/^repair: /d' exported/policies/carol.yaml")
        self.assertIn("To finish that, run `enfilade repair`", self.type("carol", "plan exported/network.yaml", code=4))

        # Only a key that the replacement does not know is left to apply its last step.
        self.net.do("n1", f"node join {self.invitation()} --address 10.0.0.11 --region west --operator alice --status-key")
        self.agree("add --only-signers n1")
        self.assertNotIn("its step 1 needs another key", self.people.advice(WAITS))  # n2 reports that if it was the active signer at first
        self.people.clear(WAITS)
        self.assert_settled("c1 n1 n3 n4 n5")
        self.assertEqual(self.people.findings(HAS_LOST), "")

    def test_puts_before_the_first_step(self):
        """Three puts choose their nodes while no signer runs. They end before the first step, after the repair, and after n1 has left."""
        net, command = self.net, "add --replace n1=n5 --nodes n5=alice"
        self.join("n5", "alice")
        self.type("alice", command)
        for host in ("c1", "n2"):
            net[host].run("kill $(cat /run/enfilade-signer.pid)")
        self.type("carol", f"{command} --wait 0")
        self.put("shop/early")
        slow = {name: net["carol"].start(f"{{ head -c 2M /dev/zero; touch {name}; until test ! -e {name}; do sleep 0.1; done; }} | "
                                         f"enfilade secret put shop/{name}") for name in ("late", "last")}
        until(lambda: net["carol"].run("test -e late -a -e last", code=None).code == 0, 30, "both puts are sealing")

        def finish(name):
            net["carol"].run(f"rm {name}")
            slow[name].wait()
            self.people.secrets[f"shop/{name}"] = ("web-1", "\0" * (2 << 20))

        net.do("c1", "change apply --wait 1s", code=4)
        self.await_serving("n5")
        self.people.finish("carol", "enfilade repair")
        finish("late")
        self.assertIn("waiting for `enfilade repair`", net.do("c1", "change apply --wait 1s", code=4).err)
        for host in ("c1", "n2"):
            net.do(host, "node start", seconds=90)
        self.people.clear(WAITS)
        self.assert_settled("c1 n2 n3 n4 n5")

        finish("last")
        self.assertEqual(self.people.clear(FRAGILE)[-1], ("alice", "enfilade repair"))
        self.assert_settled("c1 n2 n3 n4 n5")

    def test_older_version(self):
        """The replacement waits although no current version has a share on the old node."""
        first_values = dict(self.people.secrets)
        self.begin("n3", "n5", "carol")
        self.put("shop/db")
        self.assertNotIn("n3", self.members())
        self.assertIn("to move the shares of n3", self.net.do("c1", "change apply --wait 1s", code=4).err)

        self.people.clear(WAITS)
        self.net.do("carol", "secret rollback shop/db 1")
        self.people.secrets = first_values
        self.assertIn("n5", self.members())
        self.assert_settled("c1 n1 n2 n4 n5")

    def test_older_version_in_emergencies(self):
        """The signer keeps the old node while that or another member is down, and while a halt keeps the older version's share there."""
        self.begin("n3", "n5", "carol")
        self.put("shop/db")

        for node in ("n1", "n3"):
            self.net.do(node, "node stop")
            self.assertIn("to move the shares of n3", self.net.do("c1", "change apply --wait 1s", code=4, seconds=90).err)
            self.net.do(node, "node start", seconds=90)
            self.await_serving(node)

        self.net.do("c1", "halt policy/carol")
        self.net.await_agreement("alice")
        self.assertIn("the shares of n3 cannot move yet", self.net.do("c1", "change apply --wait 1s", code=4).err)
        self.assertIn(("alice", "enfilade plan --lift-halt policy/carol --sign"), self.people.clear(WAITS))
        self.assert_settled("c1 n1 n2 n4 n5")
        self.net.do("carol", "repair --dry-run")  # It exits with 3 if a share is left.

    def test_older_version_of_a_removed_policy(self):
        """A withdrawal can be undone, so only destroying that version ends the wait without a lift of the halt."""
        self.join("n6", "dave")
        self.agree("add --nodes n6=dave")
        self.agree("add --fit shop/")
        self.put("shop/db")
        self.agree("remove policy/carol --force")

        self.begin("n3", "n5", "carol")
        for row in json.loads(self.net.do("carol", "repair --json", code=3).out)["consents"]:
            self.net[row["node"]].run(row["command"])
        self.assertRegex(self.net.do("carol", "repair", code=3).out, r"shop/db \(version 1,.*policy carol is halted.*withdraw.*destroy shop/db")
        self.net.do("carol", "secret withdraw shop/db --before 2")
        self.assertRegex(self.net.do("c1", "change apply --wait 1s", code=4).err, "the shares of n3 cannot move yet.*version 1 of shop/db")

        [advice] = re.findall(r"If nobody will restore it.*", self.net.do("carol", "repair", code=3).out)
        asked = self.net.do("carol", re.search("`enfilade (.*)`", advice)[1] + " --yes --json", code=3)
        for who in ("alice", "bob"):
            self.net.do(who, f"change sign {json.loads(asked.err)['change']} --yes")
        self.assert_settled("c1 n1 n2 n4 n5 n6")

    def test_closed_versions(self):
        """No version that is left on the old node can be opened now. Each can again, with its spare node."""
        net = self.net
        for name, options in (("removed", ""), ("blocked", ""), ("blocked", ""), ("expired", "--expires 2s")):
            net.do("carol", f"secret put shop/{name} {options}", stdin=name.encode())
        net.do("carol", "secret rm shop/removed --yes")
        net.do("c1", "document status --withdraw-older")
        until(lambda: '"expired"' in net.do("carol", "secret list --json").out, 20, "a version has expired")
        self.begin("n3", "n5", "carol")
        self.put("shop/db")
        net.do("carol", "secret withdraw shop/db --before 2")
        for name in ("blocked", "expired"):
            net.do("carol", f"secret rm shop/{name} --yes")

        self.assertIn("to move the shares of n3", net.do("c1", "change apply --wait 1s", code=4).err)
        self.assertIn("shop/removed", net.do("n3", "node reset n3", code=None).err)
        self.people.clear(WAITS)
        self.assert_settled("c1 n1 n2 n4 n5")
        net.do("carol", "repair --dry-run")  # It exits with 3 if a share is left.

        for name in ("db", "removed"):
            net.do("carol", f"secret restore shop/{name}")
        [partner] = [set(stage["members"]) - {"n5"} for stage in net.stages(name="shop/removed") if "n5" in stage["members"]]
        net[partner.pop()].power_off()
        self.assertEqual((net.opens(name="shop/db --version 1").out, net.opens(name="shop/removed").out), (VALUE, "removed"))

    def test_consent_while_members_are_down(self):
        """Nodes that do not answer must not make another successor look better."""
        self.join("n6", "alice")
        self.agree("add --nodes n6=alice")
        self.await_serving("n6")
        self.begin("n1", "n5", "alice")
        for node in set(self.members()) - {"n1"}:
            self.net.do(node, "node stop")
        consents = json.loads(self.net.do("carol", "repair --json", code=None).out)["consents"]
        self.assertEqual([(row["node"], row["successor"]) for row in consents], [("n1", "n5")])

    def test_versions_without_a_successor(self):
        """Carol runs n3 and n4, so the one that is no member may not take Alice's share."""
        self.put("shop/db")
        self.put("shop/db")
        self.net.do("carol", "secret rollback shop/db 2")
        self.net.do("c1", "revoke n1", code=None)
        lines = {number: line for line, number in re.findall(r"(shop/db \(version (\d).*)", self.type("carol", "repair", code=3))}
        self.assertIn("`enfilade add --replace`", lines["2"])
        self.assertIn("`enfilade secret withdraw shop/db --before 2`", lines["1"])
        self.assertNotIn("--before", lines["3"])

        self.net.do("c1", "revoke n2")
        self.net.do("c1", "halt network")
        self.assertRegex(self.type("carol", "secret rollback shop/db 3", code=3), "version 3 .* cannot be opened, because (?!.*halted)")

    @cures("secret-older-member-lost")
    def test_skipped_repair(self):
        """The command lists the withdrawn version that it gives up, and status shows it until a repair has rebuilt its share."""
        self.begin("n3", "n5", "carol")
        self.put("shop/db")
        self.net.do("carol", "secret withdraw shop/db --before 2")
        skipped = self.net.do("c1", "change apply --skip-repair", seconds=90).err
        self.assertRegex(skipped, r"shop/db .* tolerates 0 node failures instead of 1, until a repair has rebuilt .*\(version 1\)")
        self.wait_for(lambda: "n3" not in self.states(), "n3 has left")

        self.assertEqual(self.people.clear("version 1 of shop/db lacks n3")[-1], ("alice", "enfilade repair"))
        self.assert_settled("c1 n1 n2 n4 n5")

    def test_version_of_an_owner_who_has_left(self):
        """Nobody can destroy that version, and its policy stays halted."""
        self.connect("dave")
        self.agree("add --team pay/=dave")
        self.type("dave", "add --team pay/=dave")
        self.net.do("dave", "secret put pay/key", stdin=b"key")
        old, operator = ("n3", "carol") if "n3" in self.members("pay/key") else ("n1", "alice")
        self.net.do("dave", "secret rm pay/key --yes")
        self.agree("remove dave --force")
        self.agree("remove policy/dave --force")
        self.begin(old, "n5", operator)
        for row in json.loads(self.net.do("carol", "repair --json", code=3).out)["consents"]:
            self.net[row["node"]].run(row["command"])
        self.assertIn("pay/key (version 1", self.net.do("carol", "repair", code=3).out)

        waiting = self.net.do("c1", "change apply --wait 1s", code=4).err
        skipped = self.net.do("c1", re.search("version 1 of pay/key.*`enfilade (change apply [^`]+)`", waiting)[1], seconds=90)
        self.assertIn("pay/key", skipped.err)
        self.assert_settled("c1 n1 n2 n3 n4 n5".replace(f"{old} ", ""))

    def test_halts(self):
        """The description's consents and the repair's own advice lead to the end."""
        self.join("n5", "bob")
        described = self.type("alice", "add --replace n2=n5 --nodes n5=bob --full")
        self.type("carol", "add --replace n2=n5 --nodes n5=bob")
        self.await_serving("n5")
        consents = self.people.follow("alice", "\n".join(re.findall(r".*consents on the host.*", described)))
        self.assertIn("n2", dict(consents))

        for halted in ("network", "policy/carol", "node/n2"):
            self.net.do("c1", f"halt {halted}")
            self.net.await_agreement("alice")
            [advice] = re.findall(r".*share of n2: .*", self.type("carol", "repair", code=3))
            self.assertEqual(self.people.follow("carol", advice), [("carol", f"enfilade plan --lift-halt {halted} --sign")])
        self.assertEqual(self.people.clear(WAITS), [("alice", "enfilade repair")])
        self.assert_settled("c1 n1 n3 n4 n5")

    @cures("replacement-unfinished")
    def test_urgent_change(self):
        """Carol has signed the waiting roster, so the replacement ends with her key."""
        self.begin("n3", "n5", "carol")
        self.connect("dave")
        for who in ("alice", "bob"):
            self.type(who, "add --replace carol=dave")
        advice = self.people.advice("no change is about to remove n3").partition("To finish")[2]
        self.assertIn(advice, self.people.advice("former administrator carol still operates n3"))
        self.people.clear("no change is about to remove n3")
        self.assertEqual(self.people.findings("former administrator carol still operates n3"), "")
        self.assert_settled("c1 n1 n2 n4 n5")

    # ---- the old node is down while people sign

    def test_old_node_reboots(self):
        command = "add --replace n3=n5 --nodes n5=carol"
        self.join("n5", "carol")
        self.net.do("n3", "node stop")
        done, change = self.people.propose("alice", f"enfilade {command}")
        self.assertIn("shop/db", without_spare_node("\n".join(re.findall(".* instead of 1.*", done.out))))
        [advice] = re.findall(r".*n3 did not answer, so it is removed and revoked at once.*", done.out)

        self.people.follow("alice", advice)
        self.assertEqual([(row["state"], row["id"] == change) for row in self.changes()], [("applying", False)])
        self.await_serving("n3", "n5")
        self.net.do("n3", "node stop")
        self.assertIn("waiting for `enfilade repair`", self.net.do("c1", "change apply --wait 1s", code=4).err)
        self.people.clear(WAITS)
        self.assert_settled("c1 n1 n2 n4 n5")

    def test_old_node_returns(self):
        """The first step takes n2's status key, so the change cannot be cancelled any more."""
        command = "add --replace n2=n5 --nodes n5=bob"
        self.join("n5", "bob")
        self.net.do("n2", "node stop")
        self.net["c1"].run("kill $(cat /run/enfilade-signer.pid)")
        self.people.propose("alice", f"enfilade {command}")
        self.type("carol", f"{command} --wait 0")
        for host in ("n2", "c1"):
            self.net.do(host, "node start", seconds=90)

        self.people.clear("n2 works again")
        self.await_serving("n2", "n5")
        self.people.clear(WAITS)
        self.assert_settled("c1 n1 n3 n4 n5")

    def test_no_share_can_move(self):
        self.join("n5", "carol")
        self.net.partition("n5")
        said = self.agree("add --replace n2=n5 --nodes n5=carol")
        self.assertIn("tolerates 0 node failures instead of 1", said)
        self.assertNotIn("enfilade repair", said)

        self.net.do("c1", "revoke n5", code=None)
        self.assertIn("n5 does not serve", self.net.do("c1", "change apply --wait 1s", code=4).err)
        skipped = self.net.do("c1", "change apply --skip-repair", seconds=90)
        self.assertIn("shop/db", without_spare_node(skipped.err.partition("removes and revokes the old nodes")[2]))
        until(lambda: "n2" not in self.states(), 20, "n2 has left")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
