#!/usr/bin/python3
# all_hosts_test: the network of setup.md is backed up, loses every host, and opens its secrets again by the manual alone.
"""The test has no systemd, so it runs the timer's command itself. The backups with keys are older than
the secrets, the data backup is older than the last change, every address changes, and the status has expired.

In the end the old hosts turn up again, so that the restored network was a copy.
Everybody has a FIDO2 key, except in the drill that says otherwise."""
import json
import os
import re
import subprocess
import unittest

import backups
import cases
import hardware_keys
import machines
import setup_page
import wording
from setup_page import ADDRESSES, VALUE, blocks_of
from world import TOP, until

TIMER_COMMAND = re.search(r"(?m)^ExecStart=(.*)", (TOP / "deploy/systemd/enfilade-backup.service").read_text())[1]
DAY_S = 86400


class AllHosts(unittest.TestCase):
    def setUp(self):
        subprocess.run("mount -t tmpfs tmpfs /mnt && mkdir /mnt/enfilade", shell=True, check=True)  # all machines inherit it
        self.net = setup_page.Network() if self.id().endswith("with_key_files") else hardware_keys.Fido2Network()
        self.originals, self.said = {}, ""
        self.operator_keys = {name: subprocess.run(["age-keygen"], capture_output=True, check=True).stdout for name in ADDRESSES}

    def follow(self, block):
        """Follows a block of the pages on backups."""
        for names, lines in re.findall(r"(?m)^# on (.*)\n((?:[^#].*\n)+)", block):
            for name in names.split(", "):
                script = lines.replace("systemctl enable --now enfilade-backup.timer", TIMER_COMMAND)
                self.said += self.net[name].run(script, seconds=90).out

    def save_keys(self):
        for name, key in self.operator_keys.items():
            backups.follow_recipe(self.net[name], key)

    def put_large(self, name):
        return self.net["carol"].run(f"head -c 700000 /dev/urandom >large; enfilade secret put {name} <large >&2; sha256sum <large").out

    def get_large(self, name):
        return self.net["web-1"].run(f"enfilade secret get {name} | sha256sum").out

    def replace_hosts(self):
        for name, number in ADDRESSES.items():
            encrypted = self.net[name].run("base64 keys.age").out
            self.net[name].power_off()
            self.originals[name] = self.net[name]
            os.rename(self.net[name].disk, self.net.top / f"original-{name}")
            host = self.net.add(name, number + 20)
            host.run("apt-get install enfilade-node; base64 -d >keys.age", stdin=encrypted.encode())
            backups.put_key(host, self.operator_keys[name])

    def check_the_audit(self):
        """Carol has verified the logs before the restore. A copy of what she remembers is given a root that the restore does not follow."""
        carol, verified = self.net["carol"], "~/.config/enfilade/verified"
        checkpoints = carol.run(f"cat {verified}/*.checkpoint").out
        carol.run(f"mkdir other; cp -r {verified} other; head -c 32 /dev/zero | dd of=$(echo other/verified/*.run) bs=1 seek=8 conv=notrunc")
        for _ in range(2):
            self.assertIn("its roots do not continue root version", self.net.do("carol", "audit verify --state other", code=5, seconds=90).out)

        self.assertRegex(self.net.do("carol", "audit verify", code=4, seconds=90).out, r"MISSING: The root role has restored .* from 20\S+ until")
        self.net.do("carol", "audit verify", seconds=90)
        self.assertEqual(carol.run(f"cat {verified}/*.checkpoint.before-*").out, checkpoints)

    def restore(self):
        net = self.net
        case = cases.Case(net, "emergencies/all-hosts", ADDRESS=lambda name: net[name].address)  # step 1 needs a surviving node
        planned = case.follow(2, 3, 4)
        for name, job in case.running.items():
            self.assertIn(re.search(r"fingerprint +(\w+)", job.output())[1], planned, "the administrators can compare it")
            self.assertEqual(net[name].run("pgrep -c enfilade-node", code=None).out, "0\n", "no node runs before the root role has signed")
            self.assertEqual(f"signing keys that {name} got after this backup are lost" in job.output(), name != "c1")
        case.follow(5)
        for job in case.running.values():
            net.notice(job.wait(seconds=90))

        newest = net["c1"].run("enfilade invite").out.strip()  # it names the restored root, and the printed one names an older root
        net["alice"].run("cp -r ~/.config/enfilade copy")
        for name in ("alice", "bob"):
            net[name].run(f"enfilade connect {newest} --config copy/client.yaml")
        case.follow(6, 7)

    def return_to_the_original(self):
        net = self.net
        net.do("carol", "secret put shop/db", stdin=b"only in the copy")
        self.assertEqual(net.opens().out, "only in the copy")
        for name, original in self.originals.items():
            net[name].power_off()
            original.restore_disk(net.top / f"original-{name}")
            net.machines[name] = original
            original.boot()
        for job in [original.start("enfilade node start") for original in self.originals.values()]:
            job.wait(code=None, seconds=90)
        until(lambda: net.do("c1", "network status", code=None).code == 0, 30, "the original is in order")
        self.assertNotEqual(net.do("carol", "secret list", code=None, seconds=90).code, 0)

        with cases.whole(net, "emergencies/restored-copy") as case:
            case.follow(3)
        self.assertEqual(net.opens().out, VALUE)
        net.do("carol", "secret put shop/db", stdin=b"in the original")
        self.assertEqual(net.opens().out, "in the original")

    def test_all_hosts_lost(self):
        net = self.net
        [timer] = blocks_of("7. Schedule the backups", "setup")
        net["bob"].run("cp -r ~/.config/enfilade copy")  # it still pins the founding root
        self.save_keys()
        large, old_large = self.put_large("shop/large"), self.put_large("shop/newer")
        net.do("carol", "secret put shop/removed", stdin=b"removed")
        net.do("carol", "secret rm shop/removed --yes", seconds=90)
        self.follow(timer)
        self.assertRegex(net.do("carol", "network status", code=None).out, r"Last backup: \d+ minutes? ago")
        [drill] = blocks_of("Test the backups", "nodes")
        self.follow(drill)
        self.assertRegex(self.said, rf"ok: 3 of 3 {wording.SECRETS_COME_BACK}")

        # The workload and the auditor see versions and log entries that no backup has.
        self.assertEqual(self.put_large("shop/newer"), self.get_large("shop/newer"))
        net.do("c1", "plan --renew")
        net.sign("alice", "bob")
        self.assertEqual(net.opens().out, VALUE)
        net.do("carol", "audit verify", seconds=90)
        self.replace_hosts()
        net.pass_time(4 * DAY_S)

        self.restore()

        self.assertEqual(net["web-1"].run("enfilade secret get shop/db").out, VALUE)
        self.assertEqual(self.get_large("shop/large"), large)
        self.assertEqual(self.get_large("shop/newer"), old_large, "the newest version in the backup")
        self.assertNotEqual(net.opens(name="shop/removed").code, 0)
        self.assertEqual(self.put_large("shop/newer"), self.get_large("shop/newer"))
        versions = {row["name"]: row["version"] for row in json.loads(net.do("carol", "secret list --json").out)["secrets"]}
        self.assertGreater(versions["shop/newer"], 2, "version 2 was used after the backup")
        net.export("c1")
        self.assertIn(wording.NO_CHANGES, net.do("c1", "plan exported/network.yaml").out)
        self.check_the_audit()
        net.do("n1", "audit verify --config /etc/enfilade/operator.yaml", seconds=90)
        for name in ("c1", "n1"):
            net[name].power_off()
            net[name].boot()
            net.do(name, "node start", seconds=90)
        until(lambda: net.do("carol", "network status", code=None).code == 0, 30, "the network is in order")
        self.assertEqual(self.get_large("shop/large"), large)
        self.return_to_the_original()

    def test_with_key_files(self):
        self.test_all_hosts_lost()

    def test_without_signers(self):
        """The keys of c1 and n2 are lost with them, so Bob follows the page's section on that."""
        net = self.net
        self.save_keys()
        self.follow(blocks_of("7. Schedule the backups", "setup")[0])
        self.replace_hosts()

        case = cases.Case(net, "emergencies/all-hosts", ADDRESS=lambda name: net[name].address)
        case.assert_names(4, "#without-the-keys-of-c1-and-n2")
        section = (cases.MANUAL / "emergencies/all-hosts.md").read_text().split("## Without the keys of c1 and n2")[1]
        create, options, signer, join, add = re.findall(r"`((?:enfilade \w+|--status-key) [^`]*)`", section)
        case.follow(2)
        case.follow(3, options={"c1, n1, n2, ": "n1, "})
        plan = "enfilade plan --restore /mnt/enfilade --sign --without c1 --without n2"

        own_key = re.search(r"key: (\S+),", net.rows["bob", "key"])[1]
        self.assertRegex(net["bob"].run(f"{plan} --status-key {own_key}", code=2).err, "cannot sign the status.*enfilade document key")
        net["bob"].run("test ! -e /mnt/enfilade/restore.change")

        unmarked = hardware_keys.fido2(net.add("erin", 161))  # the root knows nothing of this one
        key = net["erin"].run(f"enfilade document vkey --name example.net/erin --key {unmarked}").out.strip()
        net["erin"].run(f"cp {unmarked} erin_sk")
        net.carry("erin", "erin_sk", "bob")
        self.assertIn("your key is a FIDO2 key", net["bob"].run(f"{plan} --status-key {key} --key erin_sk", code=2).err)

        net["bob"].run(f"{plan} {options.replace('KEY', net['bob'].run(create).out.strip())}", seconds=90)
        case.follow(5)
        waiting = case.running["n3"]
        invitation = until(lambda: re.search(r"\benfilade:\S{64,}", waiting.output()), 60, "the hosts print an invitation")[0]
        net.do("bob", f"connect {invitation}", seconds=90)
        hosts, case.running = case.running, {"bob": net["bob"].start(signer)}
        for job in hosts.values():
            net.notice(job.wait(seconds=90))
        case.follow(6)

        net.add("c2", 20).run("apt-get install enfilade-node")
        net.do("bob", "invite")
        net.follow_block(f"# on c2\n{join}\n")
        net.each(("bob", "carol"), add.removeprefix("enfilade "))
        case.interrupt("bob")
        net.await_agreement("carol")
        self.assertEqual(json.loads(net.do("carol", "network status --json", code=None, seconds=90).out)["signer"], "example.net/c2")
        self.assertEqual(net.opens().out, VALUE)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
