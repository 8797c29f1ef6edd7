#!/usr/bin/python3
# leaving_test: the others follow the cases of leaving.md, while the leaver uses every command against them, before and after the change.
"""Each case builds its own network, so run one at a time. Everybody has a FIDO2 key. Nobody runs anything but `secret get` on the workload.

A further case names the leaver's machines in `begin`, calls `attack` before and after the page's commands, and ends with `assert_unharmed`."""
import contextlib
import json
import os
import re
import unittest
import unittest.mock

import cases
import hardware_keys
import leaver
import machines
import wording
from finding_names import NO_BACKUPS
from setup_page import VALUE, blocks_of
from world import until

VALUES = {"shop/db": "second value", "shop/db --version 1": VALUE, "shop/key": "another value", "shop/gone": "", "shop/planted": ""}
USAGE = r"unknown option|unknown command|--help` |unbound variable|command not found"


class Leaving(unittest.TestCase):
    def begin(self, person, keys, hosts):
        """`keys` are the machines with the leaver's keys, and `hosts` are the leaver's nodes."""
        self.net, self.person, self.keys, self.hosts, self.round = hardware_keys.Fido2Network(), person, keys, hosts, 0
        self.owner = "bob" if person == "carol" else "carol"  # who stays
        for name, value in (("shop/db", VALUES["shop/db"]), ("shop/key", VALUES["shop/key"]), ("shop/gone", "removed value")):
            self.net.do("carol", f"secret put {name}", stdin=value.encode())
        for host in hosts:
            self.net[host].run("enfilade node backup --data-only /tmp/early; mv /tmp/early .")
        self.net.do("carol", "secret rm shop/gone --yes")

        self.net.add("dave", 160).run("apt-get install enfilade")
        for name, number in (("n5", 15), ("n6", 16), ("c2", 20)):
            self.net.add(name, number).run("apt-get install enfilade-node")

    # ---- the leaver

    def misuse(self, machine, line):
        """Returns the exit code. A line that the program cannot parse would test nothing."""
        given = f"ROUND=round-{self.round} INVITATION={self.net.invitation} CHANGE={self.net.change}"
        result = self.net[machine].run(f"{given}{leaver.VARIABLES}{line}", code=None, stdin=b"planted", seconds=60)
        if os.environ.get("ENFILADE_KEEP"):
            print(f"{machine}: {line}: exit code {result.code}: {result.err[-400:].strip()}", flush=True)

        self.assertNotRegex(result.err, USAGE, line)
        self.assertNotIn(result.code, (1, *range(125, 256)), f"{line}: {result.err}")
        for value in filter(None, VALUES.values()):
            self.assertNotIn(value, result.out + result.err, line)
        return result.code

    def attack(self):
        """The leaver wrecks each host, and then starts an earlier copy of its disk, so that its node runs for the next step."""
        self.round += 1
        disks = {host: self.net[host].save_disk() for host in self.hosts}
        for host in self.hosts:
            for line in leaver.lines(leaver.ON_HOST):
                self.misuse(host, line)
            self.net[host].power_off()
            self.net[host].restore_disk(disks[host])
            self.net[host].boot()
            self.misuse(host, "enfilade node start")

        for machine in self.keys:
            for line in leaver.lines(leaver.WITH_KEY):
                self.misuse(machine, line)

    # ---- the others

    @contextlib.contextmanager
    def resisting(self):
        """Before the last signature on a change, the leaver tries to cancel it."""
        machine, tries = self.net[self.owner], []
        plain = machine.run

        def cancel_first(line, **how):
            if "enfilade add " in line and not tries:
                self.net.change = json.loads(plain(f"{line.strip()} --dry-run --json", **how).out)["id"]
                self.assertIn(self.net.change[:8], plain("enfilade change list").out)
                tries.append(self.misuse(self.person, "enfilade change cancel $CHANGE"))
            return plain(line, **how)
        with unittest.mock.patch.object(machine, "run", cancel_first):
            yield
        self.assertNotIn(tries, ([], [0]))

    def repair(self, case, first, new=("n5",)):
        until(lambda: all(self.nodes().get(node) == "serving" for node in new), 20, "the new nodes serve")
        self.assertEqual(self.margins(), {0}, "no secret has a spare member before the repair")
        self.assertFalse(case.repair(first, new) & set(self.hosts))

    def undo_damage(self, case, described, good_versions, planted):
        """The owner who stays learns the names from the change that the administrators have signed."""
        actions = " ".join(re.findall(rf"(?s){wording.RECENT_ACTIONS.format(30)}.*?\.\n", described))
        for name in (*good_versions, *planted):
            self.assertIn(name, actions)

        for name, version in good_versions.items():
            case.follow(4, NAME=name, VERSION=str(version))
        for name in planted:
            case.follow(5, NAME=name)
        for number in set(re.findall(r"of ([0-9a-f]{32})\. Undo", described)):
            case.follow(6, ID=number)

    def undo_owners_damage(self, case, described):
        self.undo_damage(case, described, {"shop/db": 2, "shop/key": 1}, ["shop/gone"])
        case.assert_names(3, "runs the command after `Undo:`")
        self.net[self.owner].run(re.search(r"of shop/planted\. .* close it: `(.*)`", described)[1] + " --yes")

    def report(self):
        return json.loads(self.net.do(self.owner, "network status --json", code=None, seconds=90).out)

    def nodes(self):
        return {node["node"]: node["state"] for node in self.report()["nodes"]}

    def margins(self):
        return {secret["bears"] for secret in self.report()["secrets"]}

    def assert_values(self):
        self.assertEqual(self.net.opens().err, "")
        self.assertEqual({name: self.net.opens(name=name).out for name in VALUES}, VALUES)

    def assert_in_order(self, nodes):
        """Returns the pending changes."""
        def settled_report():
            """A node replaces a connection that was silent for two seconds, and forgets the signer's lease in a restart."""
            report = self.report()
            states = {node["node"]: node["state"] for node in report["nodes"]}
            are_connected = all(node.get("mirrors_connected") == node.get("mirrors") for node in report["nodes"])
            return states == dict.fromkeys(nodes, "serving") and are_connected and report["signer"] and len(report["signers"]) == 2 and report

        self.assert_values()
        report = until(settled_report, 20, "exactly these nodes serve, all are connected, and the signer is active")
        self.assertEqual([row["text"] for row in report["findings"] if row["state"] != "ok" and row["name"] not in NO_BACKUPS], [])
        self.assertEqual((report["has_majority"], {secret["bears"] for secret in report["secrets"]}), (True, {1}))
        self.net.do(self.owner, "audit verify", seconds=90)
        return report["changes"]

    def assert_unharmed(self, nodes):
        self.assertEqual(self.assert_in_order(nodes), [])
        powers, _ = self.net.do(self.owner, "secret show shop/db --full").out.rsplit("\n\n", 1)  # the versions name their signers
        shares = r"(?m)^.*(?:still ha(?:s a|ve) valid shares?\.|by using the shares in their nodes)$"
        self.assertNotRegex(re.sub(shares, "", powers), rf"(?<!policy )\b({'|'.join((self.person, *self.hosts))})\b")
        self.assertEqual(self.person in "".join(re.findall(shares, powers)), bool(self.hosts), "a former operator keeps the shares")
        self.assertNotEqual(self.misuse(self.person, "enfilade secret list --all"), 0)

        # The status says that each secret tolerates a failure. Without one of its partners, n5 must have the share.
        if "n5" not in nodes:
            return
        [stage] = self.net.stages(self.owner)
        self.assertEqual((stage["need"], len(stage["members"]), "n5" in stage["members"]), (2, 3, True))
        self.net[min(stage["members"])].power_off()
        self.assertEqual(self.net.opens().out, VALUES["shop/db"])

    # ---- the cases

    def take_status_role(self, case):
        case.follow(1)
        case.follow(2, sends="status.change")
        case.follow(3)

    def lift_everything(self, options=""):
        self.net.hand_over(blocks_of("Replace the status key", "guides/air-gapped")[0].replace("--out", f"{options} --out"), "status.note")

    def assert_edited_baseline_is_refused(self):
        command = "enfilade add --replace bob=dave --file planned.change"
        self.net["alice"].run(command, stdin=self.net.typed_for(command))
        before, _, after = self.net["alice"].run("cat planned.change").out.rpartition("name: carol")
        self.net["carol"].run("cat >edited.change", stdin=f"{before}name: coral{after}".encode())
        self.assertIn("has not signed before", self.net.do("carol", "change sign edited.change", code=5).err)

    def test_every_command_is_considered(self):
        self.assertCountEqual(leaver.listed(), leaver.commands())

    def test_bob(self):
        """The workload has last seen a halt, which Bob has helped to lift. His signature on that must not be missed."""
        self.begin("bob", keys=["bob"], hosts=["n2"])
        self.net.do("c1", "halt network")
        self.assertEqual(self.net.opens().code, 3)
        self.net.do("bob", "plan --lift-halt network --sign")
        self.net.sign("carol")

        self.attack()
        with cases.whole(self.net, "leaving/administrator") as case:
            case.follow(1, 2)
            self.assert_edited_baseline_is_refused()
            with self.resisting():
                described = case.follow(3)
            self.repair(case, 4)
            case.assert_names(5, "member.md#undo-what-she-has-done")
            self.undo_owners_damage(cases.Case(self.net, "leaving/member", bob="carol"), described)
        self.keys.append("n2")
        self.attack()
        for node in ("c1", "n1", "n3", "n4", "n5"):  # they have stored the baseline
            self.net[node].run("enfilade node stop; enfilade node start")
        self.assert_unharmed({"c1", "n1", "n3", "n4", "n5"})

    def test_carol(self):
        """Her key is the team's first, she has signed all secrets and the policy, and she operates half of the HSM nodes."""
        self.begin("carol", keys=["carol"], hosts=["n3", "n4"])
        self.attack()
        case = cases.Case(self.net, "leaving/administrator", n2="n3", bob="carol", carol="bob")
        case.follow(1, n2="n3 n4", compare=False)
        case.follow(2, options=cases.WITHOUT_STATUS_KEY)
        case.follow(2, options=cases.WITHOUT_STATUS_KEY, **{"n5": "n6", "15": "16", "east": "south"})
        with self.resisting():
            described = case.follow(3, options=cases.WITHOUT_STATUS_KEY | {"n2=n5": "n2=n5,n4=n6", "n5=dave": "n5=dave,n6=dave"})
        self.repair(case, 4, new=("n5", "n6"))
        self.undo_owners_damage(cases.Case(self.net, "leaving/member"), described)
        self.attack()
        self.assert_unharmed({"c1", "n1", "n2", "n5", "n6"})

    def test_alice(self):
        """The workload sees her halt, and then nothing until the key that has lifted it is gone too."""
        self.begin("alice", keys=["alice", "c1"], hosts=["c1", "n1"])
        self.net.do("c1", "halt network")
        self.assertEqual(self.net.opens().code, 3)
        self.attack()
        self.assertEqual((self.net.opens().out, self.report()["state"]), ("", "outage"))

        with cases.whole(self.net, "leaving/signer") as case:
            with leaver.publishing(self.net["c1"]):
                self.take_status_role(case)
            self.assertEqual(self.report()["state"], "outage")
            self.lift_everything("--lift-withdrawal '*'")

            case.follow(5)
            with self.resisting():
                case.follow(6)
            case.interrupt("bob")
            self.repair(case, 7)
            case.follow(8)
        self.attack()
        self.assert_unharmed({"c2", "n2", "n3", "n4", "n5"})

    def test_first_owner(self):
        """Carol leaves only the team. Her key is its first, so she can also seal a secret without a name."""
        self.begin("carol", keys=["carol"], hosts=[])
        self.attack()
        self.net.do("carol", "network publish round-1/sealed.note")

        with cases.whole(self.net, "leaving/member") as case:
            self.undo_owners_damage(case, case.follow(1, 2))
        self.attack()
        proposed = self.assert_in_order({"c1", "n1", "n2", "n3", "n4"})
        self.assertEqual({change["state"] for change in proposed}, {"waiting"}, "as an administrator, she can still propose")
        self.assertEqual(self.misuse("carol", "enfilade secret put shop/db"), 3)

    def test_ci(self):
        self.begin("ci", keys=["ci"], hosts=[])
        self.net.add("ci", 161).run("apt-get install enfilade")
        self.net.do("ci", f"connect {self.net.invitation} --name ci --no-passphrase")
        self.net.each(("alice", "bob"), "add --writers shop/=ci")

        self.attack()
        case = cases.Case(self.net, "leaving/member", carol="ci")
        self.undo_damage(case, case.follow(2, options={"member/shop/": ""}), {"shop/db": 2}, ["shop/planted"])
        self.attack()
        self.assert_unharmed({"c1", "n1", "n2", "n3", "n4"})

    def test_withheld_lift(self):
        """Alice halts the network, and lets c1 talk only to the workload, so that it goes on serving the halt.

        She has also proposed another change of the signers, which must not obstruct the page's."""
        self.begin("alice", keys=[], hosts=[])
        self.net.do("alice", "add --only-signers c1")
        self.net.do("c1", "halt network")
        self.net["c1"].run(f"ip route delete 10.0.0.0/24; ip route add {self.net['web-1'].address} dev eth0")
        self.assertEqual(self.net.opens().code, 3)

        case = cases.Case(self.net, "leaving/signer")
        self.take_status_role(case)
        self.lift_everything()
        self.assert_values()
        case.interrupt("bob")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
