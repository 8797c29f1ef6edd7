#!/usr/bin/python3
# backups_test: status counts a backup only if it could bring the node back, and no key of a backup reaches a disk.
"""The cases share the network of setup.md, and each has hosts of its own."""
import json
import os
import re
import signal
import subprocess
import unittest

import yaml

import backups
import machines
import setup_page
from backups import KEY_PATH
from finding_names import findings_named
from follower import BACK_UP_DATA
from setup_page import VALUE, blocks_of
from world import TOP, until

STATE = "/var/lib/enfilade-node"
LEFTOVERS = "find /dev/shm /var/tmp /tmp -name 'enfilade-backup*'"
BY_HAND = "enfilade node backup {0}; tar -c {0} | age -r {1} >{2} || :; rm -r {0}"
# Every command runs sha256sum while the backup is complete and unpacked. This one first searches a host's disks for the backup's PIN.
SEARCH = """#!/bin/sh
[ -s pin ] && echo searched >>/run/found && grep -rlF -f pin /root /home /tmp /var/tmp /var/cache /var/log /etc >>/run/found
exec /usr/bin/sha256sum "$@"
"""


class Backups(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network()

    def status(self):
        return json.loads(self.net.do("alice", "network status --json", code=None).out)

    def counts_keys(self, node):
        return not any(node in re.findall(r"\w+", row["text"]) for row in findings_named(self.status(), "key-backup-missing"))

    def save_keys(self, host, prefix="", **how):
        [block] = blocks_of("Back up", "nodes")
        return host.run(prefix + block.replace("RECIPIENT", backups.recipient()), seconds=90, **how)

    @staticmethod
    def replace_program(host, name, script):
        """Returns the line after which a script on this host gets that program."""
        host.run(f"rm -rf /run/programs; install -D /dev/stdin /run/programs/{name}", stdin=script.encode())
        return "PATH=/run/programs:$PATH\n"

    def assert_no_key_was_on_disk(self, host):
        self.assertEqual(set(host.run("cat /run/found; rm /run/found").out.split()), {"searched"})
        self.assertEqual(host.run(LEFTOVERS).out, "")

    def test_keys_that_were_not_encrypted_do_not_count(self):
        host = self.net["n1"]
        host.run(BY_HAND.format("key-backup", "mistyped", "keys.age") + "; test ! -s keys.age", seconds=90)
        self.assertFalse(self.counts_keys("n1"))

        host.run("enfilade node backup keys.age --recipient age1mistyped", code=1)
        self.assertNotIn("PRIVATE", host.run("enfilade node backup keys.age --recipient AGE-SECRET-KEY-1PRIVATE", code=2).err)
        host.run("enfilade node backup other.age", code=2)
        self.assertEqual((host.run("ls").out, self.counts_keys("n1")), ("keys.age\n", False))

        [advice] = re.findall("`(.*)`", findings_named(self.status(), "key-backup-missing")[0]["text"])
        host.run(advice.replace("RECIPIENT", backups.recipient()), seconds=90)
        self.assertTrue(self.counts_keys("n1"))
        host.run("age -d -i - keys.age | tar -x; cmp key-backup/pin /var/lib/enfilade-tokend/pin; enfilade node backup --check key-backup",
                 stdin=backups.identity())

    def test_a_file_that_was_made_by_hand_counts_once_it_is_checked(self):
        host = self.net["n3"]
        host.run(f"cat >{KEY_PATH}", stdin=backups.identity())
        for directory in ("key-backup", "keys", "./saved"):
            host.run(BY_HAND.format(directory, backups.recipient(), f"{directory}.age"), seconds=90)
        self.assertFalse(self.counts_keys("n3"))

        check = f"enfilade node backup --identity {KEY_PATH} --check "
        host.run("head -c -1 keys.age >short.age; : >empty.age; age-keygen -o /dev/shm/other.key")
        for arguments in ("short.age", "empty.age"):
            host.run(check + arguments, code=5)
        host.run(check.replace("backup.key", "other.key") + "keys.age", code=5)

        self.net.carry("n3", "keys.age", "bob")
        self.net["bob"].run(f"cat >{KEY_PATH}; cp keys.age /tmp; cd /tmp; setpriv --reuid 65534 --regid 65534 --clear-groups {check}keys.age",
                            stdin=backups.identity())
        self.assertFalse(self.counts_keys("n3"), "only the node's host can compare all keys")

        for file in ("key-backup.age", "keys.age", "saved.age"):
            self.assertEqual(json.loads(host.run(f"{check}{file} --json").out)["secrets"], 1)
        self.assertTrue(self.counts_keys("n3"))
        host.run(f"enfilade node import keys.age --identity - <{KEY_PATH}")

        host.run(f"enfilade node rotate pin; {check}keys.age", seconds=90)
        self.assertFalse(self.counts_keys("n3"), "the backup has the earlier PIN")

    def test_a_failed_backup_leaves_the_earlier_file_and_no_key(self):
        host = self.net["n4"]
        host.run("mkdir /run/stick; mount -t tmpfs tmpfs /run/stick")
        there = "cd /run/stick\n"
        self.save_keys(host, there + self.replace_program(host, "sha256sum", SEARCH))
        self.assert_no_key_was_on_disk(host)
        before = host.run("sha256sum /run/stick/keys.age").out

        for name, script in (("age", "exit 127"), ("age", "head -c 1000; exit 1"), ("sha256sum", "kill -KILL $PPID"),
                             ("tar", 'case $* in *key-backup) echo; exit 2;; esac; /bin/tar "$@"')):
            with self.subTest(script):
                self.assertNotEqual(self.save_keys(host, there + self.replace_program(host, name, f"#!/bin/sh\n{script}\n"), code=None).code, 0)
                until(lambda: host.run(LEFTOVERS).out == "", 10, "the unpacked backup is deleted")
                self.assertEqual(host.run("sha256sum /run/stick/*").out, before)

        with self.subTest("the storage is full"):
            host.run("mount -o remount,size=$(($(stat -c %s /run/stick/keys.age) + 8192)) /run/stick")
            self.assertNotEqual(self.save_keys(host, there, code=None).code, 0)
            self.assertEqual(host.run("sha256sum /run/stick/*").out, before)

        with self.subTest("the name is that of another file"):
            host.run("cat >backup.key", stdin=backups.identity())
            host.run(f"enfilade node backup backup.key --recipient {backups.recipient()}", code=2)
            self.assertEqual(host.run("cat backup.key").out.encode(), backups.identity())

    def test_another_nodes_file_is_kept(self):
        """One USB stick goes from host to host."""
        first, second = self.net["c1"], self.net["n4"]
        self.save_keys(first, "mkdir stick; cd stick\n")
        self.net.carry("c1", "stick", "n4")
        for _ in range(2):
            self.save_keys(second, "cd stick\n")

        second.run(f"cat >{KEY_PATH}", stdin=backups.identity())
        names = second.run(f"for file in stick/*; do age -d -i {KEY_PATH} $file | tar -xO key-backup/node.yaml | grep ^name:; done; rm {KEY_PATH}")
        self.assertEqual(names.out, "name: n4\nname: c1\n")

    def test_data_beside_the_store_does_not_count(self):
        net, host = self.net, self.net["c1"]
        host.run("mkdir /var/lib/unmounted; mount --bind /var/lib/unmounted /mnt/enfilade")
        done = host.run(BACK_UP_DATA, code=None, seconds=90)
        self.assertNotEqual(self.status()["last_backup_node"], "c1")
        self.assertEqual(done.code, 2)
        host.run("enfilade node backup --check /mnt/enfilade")

        host.run(f"printf %s000 $(date +%s) >{STATE}/last-backup; printf 1 >{STATE}/backup-is-local")  # the marks of release 0.10
        self.assertNotEqual(self.status()["last_backup_node"], "c1")

        host.run(f"umount /mnt/enfilade; {BACK_UP_DATA}", seconds=90)
        counted = self.status()
        self.assertEqual(counted["last_backup_node"], "c1")
        net.do("c1", "node backup --data-only copy", code=2)
        self.assertEqual(self.status()["last_backup_ms"], counted["last_backup_ms"], "a further copy leaves the timer's backup as it counts")

    def test_the_container_backs_up_the_data(self):
        """It runs the image's entry point with the capabilities and mounts of the compose file, because there may be no engine."""
        service = yaml.safe_load((TOP / "docker/production.yml").read_text())["services"]["backup"]
        self.assertEqual({volume.rpartition("}")[2].partition(":")[2] for volume in service["volumes"]},
                         {"/etc/enfilade:ro", "/var/cache/enfilade", STATE, "/mnt/enfilade"})
        capabilities = ",".join(["-all", *(f"+{name.lower()}" for name in service["cap_add"])])

        host = self.net["n4"]
        host.run("cat >/run/enter", stdin=(TOP / "docker/enter").read_bytes())
        job = host.start(f"""cp -a /etc/enfilade /run/config; install -D /dev/null /run/config/services/enfilade-node
            exec unshare --mount --pid --fork --kill-child --mount-proc sh -ec 'mount --bind -o ro /run/config /etc/enfilade
                mount -t tmpfs tmpfs /var/lib/enfilade-tokend; mount -t tmpfs tmpfs /run/enfilade; mount -o remount,bind,ro /var/tmp
                exec setpriv --no-new-privs --bounding-set {capabilities} bash /run/enter {service["command"][0]}'""")
        self.addCleanup(job.wait, code=None)
        self.addCleanup(os.killpg, job.process.pid, signal.SIGKILL)
        until(lambda: host.run("bash /run/enter health", code=None).code == 0 or job.has_ended(), 30, "the container is healthy")
        self.assertEqual(self.status()["last_backup_node"], "n4", job.output())
        self.assertEqual(json.loads(self.net.do("bob", "node backup --check /mnt/enfilade/n4 --json").out)["secrets"], 1)

    def test_the_drill_opens_a_secret_through_the_restored_node(self):
        net, (restore, admit) = self.net, blocks_of("Restore or move a node", "nodes")
        [rehearsal] = blocks_of("Rehearse a restore", "nodes")
        old = net["n2"]
        self.save_keys(old)
        old.run(f"cat >{KEY_PATH}", stdin=backups.identity())
        old.run(self.replace_program(old, "sha256sum", SEARCH) + blocks_of("Test the backups", "nodes")[0].partition("/mnt/enfilade\n")[2])
        self.assert_no_key_was_on_disk(old)
        self.assertIn("can be opened", net.do("alice", "network status --without n2", code=None).out)

        host = net.add("n2-new", 22)
        host.run(f"apt-get install enfilade-node; cat >{KEY_PATH}", stdin=backups.identity())
        net.carry("n2", "keys.age", "n2-new")
        old.power_off()
        net.machines["n2"] = host
        net.notice(host.run(self.replace_program(host, "sha256sum", SEARCH) + restore, seconds=90))
        self.assert_no_key_was_on_disk(host)
        net.follow_block(admit)
        until(lambda: {row["state"] for row in self.status()["nodes"]} == {"serving"}, 60, "all nodes serve")

        done = net["web-1"].run(rehearsal.replace(">/dev/null", ""))
        self.assertEqual(done.out, VALUE)
        self.assertRegex(done.err, r"(?m)^vault +\d +n2 +device_name,evidence:tpm2 ")

    def test_no_key_is_made_for_a_policy_that_cannot_use_it(self):
        tokens = "find /var/lib/enfilade-tokend/tokens -name '*.object' | sort"
        before = self.net["n1"].run(tokens).out
        done = self.net.do("n1", "node key shop/release --policy mistyped", code=None)
        self.assertEqual(self.net["n1"].run(tokens).out, before)
        self.assertNotEqual(done.code, 0)


if __name__ == "__main__":
    machines.isolate()
    subprocess.run("mount -t tmpfs tmpfs /mnt && mkdir /mnt/enfilade", shell=True, check=True)  # all machines inherit it
    unittest.main()
