#!/usr/bin/python3
# disasters_test: the network of setup.md gets through each disaster by the steps of the manual.
"""Each drill builds its own network, so run one at a time. The test causes the accident and checks the result. The remedy comes from the page.

Everybody has a FIDO2 key, except in the drill that says otherwise."""
import json
import pathlib
import re
import subprocess
import tempfile
import unittest

import backups
import cases
import hardware_keys
import leaver
import machines
import setup_page
import testnet
import wording
from finding_names import findings_named
from setup_page import VALUE, Opening, blocks_of
from world import Late, until, within

DAY_S = 86400
FIVE_MINUTES_S = 310
START_FEED = "systemctl enable --now enfilade-audit"  # These hosts have no systemd.
AS_FEED = "--config /var/lib/enfilade-audit/client.yaml"


class Disasters(unittest.TestCase):
    def setUp(self):
        subprocess.run("mount -t tmpfs tmpfs /mnt && mkdir /mnt/enfilade", shell=True, check=True)  # all machines inherit it
        self.net = setup_page.Network() if self.id().endswith("with_key_files") else hardware_keys.Fido2Network()

    def add(self, name, number, package="enfilade"):
        self.net.add(name, number).run(f"apt-get install {package}")

    def edit_policies(self, script):
        self.net.export("c1")
        self.net["c1"].run(f"cd exported; {script}")
        self.net.do("c1", "plan exported/network.yaml", seconds=90)
        self.net.sign("alice", "carol")

    def assert_opens(self):
        try:
            until(lambda: self.net.opens().out == VALUE, 20, "the workload opens the secret")
        except Late:
            self.fail(self.net.opens().err + self.net.do("bob", "network status", code=None, seconds=90).out)

    # ---- lost nodes

    def test_lost_region(self):
        """n4 has no share, but the logs lack mirrors without it. setup/five_people_test.py loses a member of each of two stages."""
        for lost, name, number in (("n2", "n5", 15), ("n4", "n6", 16)):
            self.net[lost].power_off()
            self.add(name, number, "enfilade-node")

        case = cases.Case(self.net, "emergencies/replace-nodes")
        case.follow(1, n2="n2 n4", compare=False)
        case.follow(2)
        case.follow(2, options=cases.WITHOUT_STATUS_KEY, **{"n2": "n4", "n5": "n6", "15": "16", "east": "south", "bob": "carol"})
        case.follow(3, options={"n2=n5": "n2=n5,n4=n6", "n5=bob": "n5=bob,n6=carol"})
        self.assert_opens()
        self.assertEqual(case.repair(4, new=("n5", "n6")), {"n1", "n3"})

        self.net["n1"].power_off()
        self.assertEqual(self.net.opens().out, VALUE, "n5 has the share")

    def carry_backup(self, host, successor, number):
        """The successor is an empty host with the encrypted keys."""
        backups.follow_recipe(self.net[host])
        self.add(successor, number, "enfilade-node")
        packed = self.net[host].run("tar -cP keys.age /dev/shm/backup.key | base64").out
        self.net[successor].run("base64 -d | tar -xP", stdin=packed.encode())

    def lose_after_backup(self, host, successor, number):
        self.carry_backup(host, successor, number)
        for _ in range(4):  # entries that the backup lacks
            self.assert_opens()
        self.net[host].power_off()

    def test_lost_stage(self):
        """The stage is lost twice. The second time, its members have been removed before anybody restores one."""
        self.lose_after_backup("n1", "n1-new", 21)
        self.net["n2"].power_off()
        self.assertRegex(self.net.do("alice", "secret show shop/db", code=None, seconds=90).out, r"vault needs 2 of n[123] .*, n[123] .*, n[123] ")
        self.assertIn("stage vault needs 2 of its 3 members", self.net.do("alice", "network status", code=4, seconds=90).out)

        with cases.whole(self.net, "emergencies/lost-stage") as case:
            case.follow(2, 3)
            self.lose_after_backup("n1-new", "n1-newer", 31)
            self.net.each(("alice", "bob"), "remove n2 n1 --force")
            self.assertEqual(self.net.opens().out, "")

            removed = {"options": {"--down n2": "--removed"}, "new": "newer", "21": "31"}
            self.assertIn("--lift-revocation n1", case.follow(2, code=2, compare=False, options={" --down n2": ""}, new="newer"))
            case.follow(1)
            self.assertIn("has no revoked node 'n1'", self.net.do("alice", "plan --lift-revocation n1 --dry-run", code=2).err)
            other = self.net.do("alice", "plan --lift-revocation n2 --dry-run").out
            self.assertIn("node n2", other, "the other revocation stays")
            self.assertNotIn(wording.LOG_AT_RISK, other)
            case.follow(2, **removed)
            case.follow(3, options={"n1=alice": "n1=alice --force"})

        self.assert_opens()
        self.net.do("carol", "audit verify", seconds=90)  # a fork would make it fail
        self.assertRegex(self.net["n1-newer"].run("cat /var/log/enfilade*node*").out, rf"{wording.RESTORED_ENTRIES} 0 to \d+ from n[34]")

        # The restored n1 fetches the log of n2 too, so n4 can be missing.
        self.add("c2", 20, "enfilade-node")  # With it, a majority answers while two nodes are missing.
        self.net.do("c2", f"node join {self.net.invitation} --address 10.0.0.20 --region west --operator alice --role config", seconds=90)
        self.net.each(("alice", "bob"), "add --nodes c2=alice")
        self.net.partition("n4")
        until(lambda: self.net.do("alice", "plan --lift-revocation n2 --dry-run", code=None, seconds=90).code == 0, 30, "n1 has the log of n2")

        # Now only n3 can show that log, and the two other mirrors would be a quorum.
        self.net.partition("n1-newer", "n4")
        self.assertIn("could start without them", self.net.do("alice", "plan --lift-revocation n2 --dry-run", code=2, seconds=90).err)
        self.assertIn(f"Node n2 {wording.LOG_AT_RISK}", self.net.do("alice", "plan --lift-revocation n2 --lose-log --dry-run", seconds=90).out)

    # ---- a break-in at the nodes

    def replace_n2(self):
        self.add("n5", 15, "enfilade-node")
        with cases.whole(self.net, "emergencies/replace-nodes") as case:
            case.follow(1, 2, 3)
            case.repair(4)

    def test_break_in(self):
        """token/break_in_test.py has the release that no log shows, and the other gaps in the records."""
        net, hosts = self.net, ("c1", "n1", "n5", "n3", "n4")
        since = net["alice"].run("TZ=Etc/GMT-14 date +%FT%T%:z").out.strip()
        net.do("carol", "secret put shop/idle", stdin=b"never opened")
        self.replace_n2()

        for host in hosts:
            backups.follow_recipe(net[host])
        net.do("c1", "node backup --data-only /mnt/enfilade", seconds=90)
        identity = "openssl x509 -pubkey -noout </etc/enfilade/identity.pem"
        old_identities = {net[host].run(identity).out for host in hosts}

        with cases.whole(net, "emergencies/break-in", SINCE=since) as case:
            case.assert_names(1, "`enfilade node stop`")
            for host in (*hosts, "n2"):
                net.do(host, "node stop", seconds=90)
            case.follow(2)
            case.follow(2, n2="n5")
            for host in hosts[1:]:
                net.carry(host, f"{host}.counts", "alice")

            case.assert_names(3, "[Restore the network](all-hosts.md) on empty hosts", "`enfilade node rotate identity` on c1")
            self.restore_on_empty_hosts(hosts)
            net.do("c1", "node rotate identity", seconds=90)
            net.each(("alice", "bob"), re.search("`enfilade (add .*?)`", case.steps[3].text)[1])
            self.assert_opens()
            self.assertEqual({net[host].run(identity).out for host in hosts} & old_identities, set())

            self.assertIn("INCOMPLETE: no whole record of n2", case.follow(4, code=1, compare=False))
            net.carry("n2", "n2.counts", "alice")
            listed = [line for line in case.follow(4, code=1).splitlines() if re.match("INCOMPLETE|shop/|id ", line)]
            self.assertRegex("\n".join(sorted(listed)), r"^INCOMPLETE: n5.counts begins only at \S+\nshop/db\nshop/idle \(only repaired\)$")
            case.follow(5, stdin=b"new value")
        self.assertEqual(net.opens().out, "new value")

    def restore_on_empty_hosts(self, hosts):
        net = self.net
        for host in hosts:
            packed = net[host].run("tar -cP keys.age /dev/shm/backup.key | base64").out
            net[host].power_off()
            net[host].disk.rename(net.top / f"broken-into-{host}")
            self.add(host, net[host].number, "enfilade-node")
            net[host].run("base64 -d | tar -xP", stdin=packed.encode())

        restore = cases.Case(net, "emergencies/all-hosts", n2="n5", ADDRESS=lambda name: net[name].address)
        restore.follow(2, 3, 4, 5)
        for job in restore.running.values():
            net.notice(job.wait(seconds=90))
        restore.follow(6, 7)
        net.await_agreement("alice")

    # ---- a stolen status key

    def report(self):
        """Carol's `network status`: the verdict, whether she has a majority, and each node's state."""
        report = json.loads(self.net.do("carol", "network status --json", code=None, seconds=90).out)
        return report["state"], report["has_majority"], {node["node"]: node["state"] for node in report["nodes"]}

    def assert_outage(self, *revoked):
        state, has_majority, nodes = self.report()
        self.assertEqual((state, has_majority), ("outage", not revoked))
        self.assertEqual([name for name in nodes if nodes[name] == "revoked"], list(revoked))
        self.assertEqual(self.net.opens().out, "")

    def assert_recovered(self, lost=()):
        self.assert_opens()
        verdict = "degraded" if lost else "warning"  # there are no backups
        expected = {name: "unreachable" if name in lost else "serving" for name in setup_page.ADDRESSES}
        until(lambda: self.report() == (verdict, True, expected), 20, "the status shows the recovery")
        self.net.do("carol", "secret put shop/new", stdin=b"new", seconds=90)
        self.assertEqual(self.net.opens(name="shop/new").out, "new")

    def test_stolen_status_key(self):
        """The thief revokes the other people's nodes, and switches off Alice's.

        Bob has once helped to lift a halt. That status is valid again when he gets the role, but must not undo what came after it."""
        self.net.follow_block(blocks_of("8. Start the feed", "setup")[0].replace(START_FEED, "true"))
        self.carry_backup("n2", "n2-new", 22)
        self.assertNotIn("n2", self.lacking_backups())
        self.net.do("carol", "secret put shop/db", stdin=VALUE.encode())
        self.net.do("c1", "halt network")
        self.net.do("bob", "plan --lift-halt network --sign", seconds=90)
        self.net.sign("carol")

        self.net.do("c1", "document status --withdraw-older --halt-network --revoke-device web-1")
        self.net.do("c1", "revoke n2 n3 n4")
        self.assertEqual(self.net.opens().out, "")  # the workload and Carol now have her status
        self.assertEqual(self.net.do("carol", "secret rm shop/db --yes --json", code=4).error, "unavailable", "her two nodes are no majority")
        for name in ("c1", "n1", "n2"):
            self.net[name].power_off()
        self.net["n2"].boot()
        self.net.do("n2", "node start", code=None, seconds=90)

        with cases.whole(self.net, "emergencies/status-key") as case:
            case.follow(1)
            self.assert_outage("n2", "n3", "n4")
            case.follow(2, sends="status.change")
            case.follow(3)
            self.assert_outage("n2", "n3", "n4")
            self.assertRegex(case.follow(4), r"(?s)n2 is revoked.*n3 is revoked.*n4 is revoked.*\nweb-1 [^\n]*# revoked")

            case.follow(5, options={"web-1": "n2 --lift-revocation n3"})
            self.assertIn("Revoked nodes still vote", self.net.do("carol", "network status", code=4, seconds=90).out)
            case.follow(5, options={"web-1": "n4 --lift-revocation web-1"})
            self.assert_outage()
            case.follow(6)
            self.assert_recovered(lost=("c1", "n1"))

            self.assertEqual(self.net.opens(name="shop/db --version 1").out, "")
            with self.subTest("the messages name the administrators"):
                self.assertIn("only the administrators can lift", self.net.do("carol", "secret list --all --removed").out)
            case.follow(7)
            until(lambda: self.net.opens(name="shop/db --version 1").out == VALUE, 20, "the withdrawn version opens")

            for name in ("c1", "n1"):
                self.net[name].boot()
            self.net.do("n1", "node start", seconds=90)
            self.assertNotEqual(self.net.do("c1", "halt network", code=None, seconds=90).code, 0, "her key is useless")
            self.add("c2", 20, "enfilade-node")
            said = case.follow(8, 9)
            with self.subTest("nobody is advised to keep the revoked node"):
                self.assertNotIn("If c1 still works", said)
            case.interrupt("bob")
            case.follow(10)

            self.net.do("c1", f"secret list --all {AS_FEED}", seconds=90)
            # The new host lacks the first roots, so its list of changes is incomplete.
            case.follow(11, options={START_FEED: f"(enfilade audit report {AS_FEED} || test $? = 4) | grep shop/db"})
            self.net.do("c1", f"secret list --all {AS_FEED}", code=3, seconds=90)

        with self.subTest("the status asks for a backup of the new status key"):
            self.assertIn("n2", self.lacking_backups())
        case.assert_names(12, "nodes.md#back-up")
        backups.follow_recipe(self.net["n2"])
        self.assertNotIn("n2", self.lacking_backups())
        self.assert_opens()
        self.restore_with_removed_status_key()

    def lacking_backups(self):
        report = json.loads(self.net.do("carol", "network status --json", code=None, seconds=90).out)
        return " ".join(row["text"] for row in findings_named(report, "key-backup-missing"))

    def restore_with_removed_status_key(self):
        """n2 is lost, and Bob has only the backup from before the theft."""
        net, host = self.net, self.net["n2-new"]
        net["n2"].power_off()
        restore, add = blocks_of("Restore or move a node", "nodes")
        host.run("age -d -i /dev/shm/backup.key keys.age | tar -x")
        said = net.notice(host.run(restore, seconds=90))
        self.assertIn("the network has removed the status key in this backup", said.err)
        self.assertNotIn("key: ", said.out)
        net.follow_block(add)
        until(lambda: self.report()[2]["n2"] == "serving", 20, "the restored node serves")

        # The key may also come back by hand, as in deleted-key.md.
        join = f"node join n2 {net.invitation} --status-key --address 10.0.0.22 --region east --operator bob"
        host.run("install -D -m 600 key-backup/status.pem /etc/enfilade/keys/status.pem")
        removed = host.run("sha256sum /etc/enfilade/keys/status.pem").out
        self.assertIn("so it gets a new one", net.do("n2-new", join, seconds=90).err)
        self.assertNotEqual(host.run("sha256sum /etc/enfilade/keys/status.pem").out, removed)

        self.assertIn("give --replace n2=n2", net.do("bob", "add --signers n2", stdin=net.messages["n2"].encode(), code=2).err)
        net.each(("bob", "carol"), "add --signers n2 --replace n2=n2")
        try:
            until(lambda: "; standby: " in net.do("carol", "network status", code=None, seconds=90).out, 10, "both signers run")
        except Late:
            self.fail(net.do("carol", "network status", code=None, seconds=90).out + host.run("cat /var/log/enfilade*signer*").out)

    def test_stolen_status_key_with_key_files(self):
        """The thief keeps publishing. Bob first follows the page, and then takes the role with his own key, which needs no temporary one."""
        net = self.net
        case = cases.Case(net, "emergencies/status-key")
        with leaver.publishing(net["c1"]):
            case.follow(1)
            case.follow(2, sends="status.change")
        case.follow(3, 6)
        self.assert_opens()

        net["bob"].run("rm status.change")
        with leaver.publishing(net["bob"], "--key ~/signer/key.pem"):
            case.interrupt("bob")
            case.follow(2, sends="status.change", options={"temporary-signer": "bob", " --key ~/signer/key.pem": ""})
        case.follow(3, 6, options={" --key ~/signer/key.pem": ""})
        self.assert_opens()
        case.interrupt("bob")

    def test_stolen_standby_key(self):
        """The page's first item. The thief has halted the network."""
        net = self.net
        net.do("n2", "halt network")
        self.add("n5", 20, "enfilade-node")
        case = cases.Case(net, "emergencies/status-key", c1="n2", n2="c1", c2="n5", alice="bob", bob="alice", east="central", central="east",
                          **{"12": "10"})
        case.follow(1)
        self.assertNotIn("not applied", case.follow(2, sends="status.change"))
        case.follow(3, 6)

        [(kind, block)] = case.steps[8].blocks
        moved = block.replace(" --role config", "").replace("INVITATION --status-key", "INVITATION --role config --status-key", 1)
        case.steps[8].blocks[0] = kind, moved
        case.follow(8)
        case.follow(9, compare=False)
        case.interrupt("alice")
        until(lambda: self.report()[2].get("n5") == "serving", 20, "the new node serves")
        cases.repair_shares(net)
        net["n1"].power_off()
        self.assert_opens()

    def test_lost_signers(self):
        """The page's second item, and its third: Bob loses the temporary key, and Carol starts again."""
        net = self.net
        for host in ("c1", "n2"):
            net[host].power_off()
        first = cases.Case(net, "emergencies/status-key")
        first.follow(1, n2="n3")
        first.follow(2, sends="status.change")
        net["bob"].run("rm -r ~/signer")
        self.assertIn("If every status key is lost, follow emergencies/status-key.md", net.do("carol", "network status", code=4, seconds=90).out)

        case = cases.Case(net, "emergencies/status-key", temporary="second", bob="carol", carol="bob")
        case.follow(1, n2="n3")
        self.assertIn("does not make the key of --key a status key", net.do("carol", "change apply status.change --key ~/signer/key.pem", code=3).err)
        for person in ("bob", "carol"):
            net[person].run("rm status.change")
        case.follow(2, sends="status.change")
        case.follow(3)

        self.add("c2", 20, "enfilade-node")
        [(kind, block)] = case.steps[8].blocks
        case.steps[8].blocks[0] = kind, re.sub(r"# on n2\n.*\n.*\n", "", block).replace("revoke c1", "revoke c1 n2")
        case.follow(8)
        case.follow(9, options={",n2": ""}, compare=False)
        case.interrupt("carol")

        self.add("n5", 15, "enfilade-node")
        replacing = cases.Case(net, "emergencies/replace-nodes", c1="c2")
        replacing.follow(1, compare=False)
        replacing.follow(2, 3)
        replacing.repair(4)
        self.assert_opens()

    def publish_edited_status(self, edits, code):
        self.net.do("c1", "document status --out last.note")
        text = self.net["c1"].run("cat last.note").out.partition("\n\n")[0] + "\n"
        for pattern, replacement in edits:
            text, count = re.subn(pattern, replacement, text, count=1)
            self.assertEqual(count, 1, pattern)

        with tempfile.NamedTemporaryFile("w") as key:
            key.write(self.net["c1"].run("cat /etc/enfilade/keys/status.pem").out)
            key.flush()
            note = testnet.signer(pathlib.Path(key.name), "example.net/c1")(text)
        self.net["c1"].run("cat >edited.note", stdin=note.encode())
        return self.net.do("c1", "network publish edited.note --allow-outage", code=code, seconds=90)

    def test_forged_status(self):
        """She writes a status that no command would write, and her hosts keep running."""
        last_version = (r"\nversion: \d+", f"\nversion: {2 ** 63 - 1}")
        self.assertIn("lowers the level", self.publish_edited_status([last_version, (r"level: \d+", "level: 2")], code=None).err)
        nodes = "".join(f"  - {{kind: node, id: {name}}}\n" for name in setup_page.ADDRESSES)
        self.publish_edited_status([last_version, (r"level: \d+", "level: 9999"), (r"(type: root\s+version:) \d+", r"\1 999"),
                                    (r"(type: roster\s+version: \d+\s+hash:) \w+", rf"\1 {'cd' * 32}"),
                                    ("name: carol", "name: none"), (r"halts: \[\]", "halts: [{policy: carol}]"),
                                    (r"revocations: \[\]\n", f"# revoked-approver: {'ab' * 32}\nrevocations:\n{nodes}")], code=0)
        self.assert_outage(*setup_page.ADDRESSES)

        case = cases.Case(self.net, "emergencies/status-key")
        case.follow(1)
        case.follow(2, sends="status.change")
        case.follow(3)
        self.assert_outage(*setup_page.ADDRESSES)

        case.assert_names(4, "air-gapped.md#replace-the-status-key")
        everything = blocks_of("Replace the status key", "guides/air-gapped")[0]
        self.net.hand_over(everything, "status.note")
        self.assert_recovered()
        self.net.do("bob", "change list")  # his signer updates the cache only at its next poll
        self.assertNotRegex(self.net["bob"].run("cat .config/enfilade/cache/status.note").out, "revoked-approver|level: 9999|name: none")
        case.interrupt("bob")

    # ---- administrators' keys

    def test_administrator_key(self):
        """Bob's machine is stolen. Later, Alice and Carol lose their keys."""
        self.add("thief", 160)
        self.net.carry("bob", ".config", "thief")
        self.net["thief"].environment |= self.net["bob"].environment  # The device was plugged in.
        self.net["bob"].run("rm -r .config")
        self.net.do("thief", "secret list --all")

        with Opening(self.net):
            cases.Case(self.net, "emergencies/administrator-key").follow(1, 2, 3)
        self.net.do("thief", "secret list --all", code=3)

        self.net.do("c1", "halt network")
        self.net.do("bob", "plan --lift-halt network --sign", seconds=90)
        self.net.sign("carol")
        self.assert_opens()

        for name in ("alice", "carol"):
            self.net[name].run("rm -r .config")
        self.net["c1"].run("enfilade node stop; enfilade node start", seconds=90)
        self.net.await_agreement("bob")
        self.net.do("bob", "secret put shop/new", stdin=b"new", seconds=90)
        self.assertEqual(self.net.opens(name="shop/new").out, "new")
        self.net.do("bob", "secret rm shop/new --yes", seconds=90)

        self.net.do("c1", "revoke web-1", seconds=90)
        self.net.do("c1", "halt network", seconds=90)
        self.net.do("bob", "plan --lift-halt network --sign", seconds=90)
        self.assertEqual([change["state"] for change in json.loads(self.net.do("bob", "change list --json").out)["changes"]], ["waiting"])
        self.assertEqual(self.net.opens().code, 3)

    # ---- the cases that leave the network as it was share one

    def halt(self):
        with cases.whole(self.net, "emergencies/halt") as case:
            case.follow(1)
            self.assertEqual(self.net.opens().code, 3)
            case.follow(3)
        self.assert_opens()

    def revoke_workload(self):
        with cases.whole(self.net, "emergencies/workload") as case:
            case.follow(1)
            self.assertEqual(self.net.opens().code, 3)
            case.follow(2, 3, stdin=VALUE.encode())
            self.assertIn("shop/db", self.net["alice"].run("cat web-1.html").out)
            case.follow(4)
        self.assert_opens()

    def lose_data(self):
        """The nodes delete a secret that the backup still has."""
        def set_window(seconds):
            self.edit_policies(f"sed -i '/^recovery_window_s:/d' policies/carol.yaml; echo 'recovery_window_s: {seconds}' >>policies/carol.yaml")

        self.net.do("carol", "secret put shop/backup", stdin=b"lost")
        until(lambda: self.net["c1"].run("enfilade node backup --data-only /mnt/enfilade && grep -r shop/backup /mnt/enfilade", code=None).code == 0,
              20, "the backup has it")
        self.net.do("carol", "secret rm shop/backup --yes")
        set_window(1)
        until(lambda: "shop/backup" not in self.net.do("carol", "secret list --removed").out, 20, "the nodes have deleted it")
        set_window(30 * DAY_S)

        # A backup that lacks it too must not send the owner and the operator back to each other.
        self.assertIn("`enfilade secret put`", self.net.do("carol", "secret restore shop/backup", code=2).err)
        self.net.do("c1", "node backup --data-only /tmp/later")
        advice = self.net.do("c1", "node import /tmp/later").out
        self.assertIn("`enfilade secret put`", advice)
        self.assertNotIn("secret restore", advice)

        with cases.whole(self.net, "emergencies/lost-data") as case:
            case.follow(1, 2)
        self.assertEqual(self.net.opens(name="shop/backup").out, "lost")

    def set_clocks(self, wrong_s):
        """Sets all wall clocks, and lets five minutes pass until the signer believes its own."""
        def log(program, host="c1"):
            return self.net[host].run(f"cat /var/log/enfilade*{program}*").out

        def is_believed():
            self.net.pass_time(FIVE_MINUTES_S)
            try:
                return within(lambda: wording.SIGNER_ACTIVE in log("signer")[seen:], 3, "the signer is active")
            except Late:
                return False

        seen, jumps = len(log("signer")), {host: log("node", host).count("jumped") for host in setup_page.ADDRESSES}
        self.net.set_clocks(wrong_s)
        until(lambda: len(log("signer")) > seen, 10, "the signer notices")
        until(lambda: all(log("node", host).count("jumped") > count for host, count in jumps.items()), 10, "each node notices")
        self.net.do("alice", "network status", code=None, seconds=90)  # a node answers only when it has begun to count the minutes
        seen = len(log("signer"))
        until(is_believed, 10, "the signer believes its clock")

    def correct_clock(self):
        self.set_clocks(31 * DAY_S)
        self.assert_opens()
        self.net.do("alice", "plan --renew --sign", seconds=90)
        self.net.sign("bob")

        with cases.whole(self.net, "emergencies/clock") as case:
            self.set_clocks(0)
            case.follow(2)
            self.assertNotEqual(self.net.opens().code, 0)
            self.assertIn("plan --renew", case.follow(3))
            case.follow(4)
        self.assertNotIn("plan --renew", self.net.do("alice", "network status", code=None, seconds=90).out)
        self.assert_opens()

    def replace_approver(self):
        def approve(approver, code):
            requests = until(lambda: re.findall(r"(?m)^request (\w+)", self.net.do("dave", "approve").out), 20, "the request waits")
            self.net.do(approver, f"approve yes {requests[0]}", code=code)

        def key_of(name):
            return re.search(r"key: ([^\s,}]+)", self.net.rows[name, "key"])[1]

        for name, number in (("erin", 161), ("dave", 162)):
            self.add(name, number)
        self.net.do("c1", "invite")
        self.net.do("erin", f"connect {self.net.invitation} --name erin")
        self.edit_policies(f"enfilade policy new --defaults --name backups --approvers {key_of('erin')} --approvals 1 --out policies/backups.yaml")
        self.net.do("carol", "secret put shop/approved --policy backups", stdin=b"approved")

        with cases.whole(self.net, "leaving/policy-keys") as case:
            case.follow(1, 2)
            case.follow(3, 4, DAVE_KEY=key_of("dave"))
        opening = self.net["web-1"].start("enfilade secret get shop/approved")
        approve("erin", 3)
        approve("dave", 0)
        self.assertEqual(opening.wait().out, "approved")

    def test_deleted_status_key(self):
        net, page = self.net, "emergencies/deleted-key.md"

        def status():
            return net.do("alice", "network status", code=None).out

        # The manual's backup and drill leave the host's own keys alone, even in their directory.
        backups.follow_recipe(net["c1"], prefix="cd /etc/enfilade")
        net["c1"].run("test -s /etc/enfilade/operator.key")
        self.assertNotIn(page, status())

        # The directory in an operator's archive may also be called `keys`.
        net["c1"].run(f"enfilade node backup --plaintext keys; tar -c keys | age -r {backups.recipient()} >keys.age; rm -r keys", seconds=90)
        net["c1"].run("cd /etc/enfilade; rm -r keys operator.key")
        for command in ("revoke web-1", "halt network"):
            with self.subTest(command):
                self.assertIn(page, net.do("c1", command, code=2).err)
        until(lambda: page in status(), 20, "the status reports the missing key")

        with cases.whole(net, "emergencies/deleted-key") as case:
            case.follow(1, 2)
        until(lambda: page not in status(), 20, "the warning ends")
        net.do("c1", "revoke web-1")
        self.assertEqual(net.opens().code, 3)

    def test_short_cases(self):
        self.halt()
        self.revoke_workload()
        self.lose_data()
        self.replace_approver()
        self.correct_clock()

    # ---- recovery keys

    def set_up_recovery_keys(self):
        for number, name in enumerate(("rita", "sam", "tom"), 150):
            self.add(name, number)
        with cases.whole(self.net, "emergencies/recovery-keys") as case:
            self.net.rows |= {(row[1], "key"): row[0] for row in re.finditer(r"- \{name: (\w+), key: .*\}", case.follow(1))}
            self.assertIn(f"any 2 {wording.RECOVERY_KEYS} rita, sam, tom", case.follow(2, 3))
            case.follow(4, 5, stdin=VALUE.encode())

    def recover(self, requester):
        with cases.whole(self.net, "emergencies/recover", carol=requester) as case:
            fingerprint = case.follow(1).split()[-1]
            for person in ("rita", "tom"):
                self.net.carry(requester, "request/request.txt", person)
            self.assertIn("shop/db, version 2", case.follow(3, FINGERPRINT=fingerprint))
            for person in ("rita", "tom"):
                self.net.carry(person, f"{person}.txt", requester)
            case.follow(4)

    def test_all_nodes_lost(self):
        self.set_up_recovery_keys()
        large = self.net["carol"].run("head -c 700000 /dev/urandom >large; enfilade secret put shop/large <large >&2; sha256sum <large").out
        self.net.do("carol", "recover export copies")
        for name in (*setup_page.ADDRESSES, "bob", "sam"):
            self.net[name].power_off()
        self.recover("carol")
        self.assertEqual(self.net["carol"].run("cat recovered/shop/db@2").out, VALUE)
        self.assertEqual(self.net["carol"].run("sha256sum <recovered/shop/large@1").out, large)

    def hand_shop_to_erin_and_judy(self):
        self.net.do("alice", "invite")
        for name, number in (("erin", 161), ("judy", 162)):
            self.add(name, number)
            self.net.follow_block(blocks_of("Add an owner", "changes")[0].replace("ivan", name))
            self.net.await_agreement("alice")
        self.net.each(("alice", "carol"), "remove member/shop/carol member/shop/bob")

    def test_departed_owner(self):
        self.set_up_recovery_keys()
        self.hand_shop_to_erin_and_judy()
        self.add("ivan", 160)
        self.add("heidi", 163)
        with cases.whole(self.net, "leaving/new-owner") as case:
            with Opening(self.net):
                case.follow(1, 2, 3)
                self.net.do("ivan", "recover export copies")
                self.recover("ivan")
                case.follow(4, 5, 6, stdin=self.net["ivan"].run("cat recovered/shop/db@2").out.encode())
            self.assertEqual(self.net.do("ivan", "network status", code=None).code, 4)
            case.follow(7)

        self.net.do("erin", "secret put shop/db", stdin=b"from the departed owner", code=3)
        self.assertEqual(self.net.opens().out, VALUE)
        self.net.do("ivan", "secret put shop/db", stdin=b"a new value")
        self.assertEqual(self.net.opens().out, "a new value")
        states = [row["state"] for row in json.loads(self.net.do("ivan", "secret list --json").out)["secrets"]]
        self.assertEqual(states, ["current"])


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
