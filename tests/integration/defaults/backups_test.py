#!/usr/bin/python3
# backups_test: status counts a backup only if it could bring the node back, and no key of a backup reaches a disk.
"""The cases share the network of setup.md. A host's /root is on the file system of its store, and its /tmp is another one."""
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
BY_HAND = "enfilade node backup --plaintext {0}; tar -c {0} | age -r {1} >{2} || :; rm -r {0}"
# Every command runs sha256sum while the backup is complete and unpacked. This one first searches a host's disks for the backup's PIN.
SEARCH = """#!/bin/sh
[ -s pin ] && echo searched >>/run/found && grep -rlF -f pin /root /home /tmp /var/tmp /var/cache /var/log /etc >>/run/found
exec /usr/bin/sha256sum "$@"
"""
# GNU tar with the fix for CVE-2025-45582 follows no link out of the directory into which it extracts. Debian's tar lacks that fix, so this
# one refuses to start beside such a link. It also searches the disks for the PIN of each backup that it has unpacked.
STRICT_TAR = """#!/bin/sh
case $* in *--extract*) ;; *) exec /bin/tar "$@" ;; esac
if find . -type l -exec realpath -m {} + | grep -qv "^$(pwd -P)/"; then echo "tar: Invalid cross-device link" >&2; exit 2; fi
/bin/tar "$@" || exit
[ ! -s pin ] || { echo searched; grep -rlF -f pin /root /home /tmp /var/tmp /var/cache /var/log /etc; } >>/run/found || :
"""
SSH_SERVER = """mkdir -p /run/sshd; cat >/run/sshd.keys; ssh-keygen -q -N '' -t ed25519 -f /run/sshd.key
/usr/sbin/sshd -f /dev/null -h /run/sshd.key -o AuthorizedKeysFile=/run/sshd.keys -o 'Subsystem sftp internal-sftp'"""
SAVE = "enfilade node backup {} --recipient " + backups.recipient()
CHECK = f"enfilade node backup --identity {KEY_PATH} --check "


class Backups(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network()

    def status(self):
        return json.loads(self.net.do("alice", "network status --json", code=None).out)

    def counts_keys(self, node):
        return not any(node in re.findall(r"\w+", row["text"]) for row in findings_named(self.status(), "key-backup-missing"))

    def save_keys(self, host, prefix="", **how):
        return host.run(prefix + SAVE.format("keys.age"), seconds=90, **how)

    def host_without_backups(self, name):
        """The cases share hosts."""
        host = self.net[name]
        host.run(f"rm -rf ~/* /tmp/* {STATE}/backed-up-keys {STATE}/last-backup /etc/enfilade/copied-directories; "
                 "find /etc/enfilade /var/lib -name '*.backed-up' -delete")
        backups.put_key(host)
        self.assertFalse(self.counts_keys(name))
        return host

    @staticmethod
    def replace_program(host, name, script):
        """Returns the line after which a script on this host gets that program."""
        host.run(f"rm -rf /run/programs; install -D /dev/stdin /run/programs/{name}", stdin=script.encode())
        return "PATH=/run/programs:$PATH\n"

    def assert_no_key_was_on_disk(self, host):
        self.assertEqual(set(host.run("cat /run/found; rm /run/found").out.split()), {"searched"})
        self.assertEqual(host.run(LEFTOVERS).out, "")

    def test_keys_that_were_not_encrypted_do_not_count(self):
        host = self.host_without_backups("n1")
        host.run(BY_HAND.format("key-backup", "mistyped", "keys.age") + "; test ! -s keys.age", seconds=90)
        self.assertFalse(self.counts_keys("n1"))

        host.run("enfilade node backup keys.age --recipient age1mistyped", code=1)
        self.assertNotIn("PRIVATE", host.run("enfilade node backup keys.age --recipient AGE-SECRET-KEY-1PRIVATE", code=2).err)
        host.run("enfilade node backup other.age", code=2)
        self.assertEqual((host.run("ls").out, self.counts_keys("n1")), ("keys.age\n", False))

        [advice] = re.findall("`(.*)`", findings_named(self.status(), "key-backup-missing")[0]["text"])
        host.run(advice.replace("RECIPIENT", backups.recipient()).replace("FILE", "/tmp/keys.age"), seconds=90)
        self.assertTrue(self.counts_keys("n1"))
        host.run("age -d -i - /tmp/keys.age | tar -x; cmp key-backup/pin /var/lib/enfilade-tokend/pin; enfilade node backup --check key-backup",
                 stdin=backups.identity())

    def test_keys_on_the_hosts_own_disk_do_not_count(self):
        host = self.host_without_backups("n1")
        host.run(f"{SAVE.format('keys.age')}; {CHECK}keys.age", seconds=90)
        self.assertFalse(self.counts_keys("n1"))

        host.run(f"{SAVE.format('-')} >output.age; {CHECK}output.age; ln -s ~/keys.age /tmp/link.age; {CHECK}/tmp/link.age", seconds=90)
        host.run("enfilade node backup --plaintext directory; enfilade node backup --check directory", seconds=90)
        host.run(f"{CHECK}directory", code=2)
        self.assertFalse(self.counts_keys("n1"))

        with self.subTest("the store has a disk of its own, and the file is beside the token"):
            host.run(f"cp -a {STATE}/store /tmp/store; unshare --mount sh -ec 'mount --bind /tmp/store {STATE}/store; {CHECK}keys.age'")
            self.assertFalse(self.counts_keys("n1"))

        host.run(f"cp keys.age /tmp; {CHECK}/tmp/keys.age")
        self.assertTrue(self.counts_keys("n1"))
        self.save_keys(host)
        self.assertTrue(self.counts_keys("n1"), "the earlier backup still counts")

    def test_ssh_carries_the_keys_away(self):
        host, bob = self.host_without_backups("n2"), self.net["bob"]
        public = bob.run(f"""mkdir -p .ssh; ssh-keygen -q -N '' -t ed25519 -f .ssh/id_ed25519; cat .ssh/id_ed25519.pub
            printf 'Host n2\\nHostName {host.address}\\nStrictHostKeyChecking accept-new\\n' >.ssh/config
            mkdir safe; install -m 600 /dev/stdin safe/backup.key""", stdin=backups.identity()).out
        host.run(SSH_SERVER, stdin=public.encode())
        recipe = "cd safe\n" + blocks_of("Back up", "nodes")[0].replace("RECIPIENT", backups.recipient())

        bob.run(f"ssh root@n2 {SAVE.format('-')} --json >first.age; head -c -1 first.age | ssh root@n2 'cat >short.age'", seconds=90)
        host.run(f"{CHECK}short.age", code=5)
        self.assertFalse(self.counts_keys("n2"), "no complete copy was checked")
        bob.run("age -d -i safe/backup.key first.age | tar -t key-backup/pin")
        self.assertNotIn("age-encryption.org", bob.run(f"ssh -tt root@n2 {SAVE.format('-')}", code=2).out)

        bob.run(recipe, seconds=90)
        self.assertTrue(self.counts_keys("n2"))
        self.assertEqual(host.run("ls").out, "short.age\n")

        with self.subTest("a run that fails leaves the good file"):
            bob.run("cd safe; sha256sum n2-* >../sums")
            self.net.pass_time(2)
            bob.run(recipe.replace(backups.recipient(), "age1mistyped"), code=1, seconds=90)
            bob.run("cd safe; sha256sum --check ../sums")

    def test_a_directory_that_another_tool_copies_counts(self):
        host = self.host_without_backups("n3")
        data, keys = "enfilade node backup --data-only /root/copied", SAVE.format("copied/keys.age")
        host.run(f"mkdir copied copied-not; {data}", code=2, seconds=90)

        host.run(r"printf '\357\273\277 /root/copied/ \r\n\n/root/gone\ncopied-not' >/etc/enfilade/copied-directories")
        self.assertEqual(re.findall(r"line (\d) of", host.run(data + "-not", code=2, seconds=90).err), ["3", "4"])
        host.run(SAVE.format("copied-not/keys.age"), seconds=90)
        self.assertNotEqual(self.status()["last_backup_node"], "n3")
        self.assertFalse(self.counts_keys("n3"))

        host.run(f"{data}; {keys}", seconds=90)
        self.assertEqual(self.status()["last_backup_node"], "n3")
        self.assertTrue(self.counts_keys("n3"))

    def test_no_key_is_written_without_encryption(self):
        host = self.host_without_backups("n4")
        for command in ("backup keys", "move moved", "backup keys.age --plaintext", "backup - --plaintext", "backup - --data-only",
                        "move moved.age --recipient age1mistyped"):
            with self.subTest(command):
                self.assertNotEqual(host.run(f"enfilade node {command}", code=None, seconds=90).code, 0)
                self.assertEqual(host.run("ls").out, "")
                host.run("enfilade network status --local")

    def test_no_key_is_moved_without_encryption(self):
        net, old = self.net, self.host_without_backups("n4")
        move = "enfilade node move {} --recipient " + backups.recipient()
        old.run(f"{SAVE.format('keys.age')}; cp keys.age kept.age; ! {move.format('keys.age')}; cmp keys.age kept.age", seconds=90)
        old.run(self.replace_program(old, "sha256sum", SEARCH) + move.format("moved.age"), seconds=90)
        self.assert_no_key_was_on_disk(old)

        old.run(f"rm moved.age; ! {move.format('-')} >/dev/full", seconds=90)
        for command in ("start", "reset"):  # a reset would now delete the only copy of the store
            self.assertEqual(re.search("`enfilade node (\\w+)", old.run(f"enfilade node {command}", code=2).err)[1], "move")
        old.run(f"{move.format('-')} | cat >keys.age", seconds=90)

        host = net.add("n4-new", 24)
        host.run("apt-get install enfilade-node")
        backups.put_key(host)
        net.carry("n4", "keys.age", "n4-new")
        old.power_off()
        net.machines["n4"] = host
        restore = f"enfilade node restore keys.age --identity {KEY_PATH} --address {host.address}:7600"
        self.assertIn("with its store", net.notice(host.run(self.replace_program(host, "tar", STRICT_TAR) + restore, seconds=90)).err)
        self.assert_no_key_was_on_disk(host)
        operator = next(row["operator"] for row in self.status()["nodes"] if row["node"] == "n4")
        net.each(("alice", "carol"), f"add --nodes n4={operator}")
        until(lambda: {row["state"] for row in self.status()["nodes"]} == {"serving"}, 60, "all nodes serve")

    def test_a_backup_is_read_without_extracting_through_a_link(self):
        host = self.host_without_backups("n1")
        self.save_keys(host)
        strict = self.replace_program(host, "tar", STRICT_TAR)
        self.assertEqual(json.loads(host.run(f"{strict}{CHECK}keys.age --json").out)["secrets"], 1)
        self.assert_no_key_was_on_disk(host)

        # An archive that was made by hand may have any name, and lacks the data if release 0.3 wrote it.
        host.run(f"""cd /dev/shm; age -d -i {KEY_PATH} ~/keys.age | tar -x; mv key-backup data
            tar -c ./data | age -r {backups.recipient()} >~/named.age
            rm -r data/data data/public-keys; sed -i /public-keys/d data/SHA256SUMS
            tar -c data | age -r {backups.recipient()} >~/old.age; rm -r data""")
        for file, count in (("named.age", 1), ("old.age", 0)):
            self.assertEqual(json.loads(host.run(f"{strict}{CHECK}{file} --json").out)["secrets"], count)
            self.assert_no_key_was_on_disk(host)

    def test_an_error_names_the_place_that_is_full_or_missing(self):
        host = self.host_without_backups("n1")
        self.save_keys(host)
        host.run(f"cp {KEY_PATH} backup.key")
        save, check = SAVE.format("/tmp/new.age"), CHECK.replace(KEY_PATH, "backup.key") + "keys.age"
        for command in (save, check):
            with self.subTest(command):
                host.run(f"TMPDIR= {command}", seconds=90)
            for place, other in (("/var/tmp", "/dev/shm"), ("/dev/shm", "/var/tmp")):
                with self.subTest(command, full=place):
                    done = host.run(f"unshare --mount sh -ec 'mount -t tmpfs -o size=16k tmpfs {place}; {command}'", code=None, seconds=90)
                    self.assertNotIn(done.code, (0, 5), "the backup is not to blame")
                    self.assertIn(place, done.err.splitlines()[-1])
                    self.assertNotIn(other, done.err)

        with self.subTest("the check's own directory is full"):
            done = host.run(f"unshare --mount sh -ec 'mount -t tmpfs -o size=4k tmpfs /tmp; {check}'", code=None)
            self.assertNotIn(done.code, (0, 5), "the backup is not to blame")
            self.assertIn(" /tmp/", done.err)

        for missing, command in (("/nowhere", f"TMPDIR=/nowhere {check}"), ("lost.key", check.replace("backup.key", "lost.key")),
                                 ("lost.age", check.replace("keys.age", "lost.age")), ("program tar", f"PATH=/usr/local/bin {check}")):
            with self.subTest(missing):
                self.assertIn(missing, host.run(command, code=2).err)
        self.assertEqual(host.run(LEFTOVERS).out, "")

    def test_a_signal_leaves_no_partial_file(self):
        host = self.host_without_backups("n1")
        for name in ("TERM", "KILL"):
            script = f'#!/bin/sh\nif [ -n "$(head -c 1)" ]; then echo partial; kill -{name} $PPID; fi\n'
            self.assertNotEqual(self.save_keys(host, self.replace_program(host, "age", script), code=None).code, 0)
            until(lambda: host.run(f"ls; {LEFTOVERS}").out == "", 10, "the partial file is deleted")

    def test_an_identity_that_everybody_can_read_is_refused(self):
        host = self.host_without_backups("n1")
        host.run(f"{SAVE.format('keys.age')}; cp keys.age /tmp; chmod 644 {KEY_PATH}", seconds=90)
        for command in ("node backup --check /tmp/keys.age", "node import keys.age", "node restore keys.age --dir restored",
                        "network restore /tmp --keys keys.age --dir restored"):
            for identity in (KEY_PATH, f"- <{KEY_PATH}"):
                with self.subTest(command, identity=identity):
                    self.assertIn("chmod 600", host.run(f"enfilade {command} --identity {identity}", code=2).err)
        self.assertFalse(self.counts_keys("n1"))

        host.run(f"enfilade node backup --check /tmp/keys.age --identity <(cat {KEY_PATH})")
        self.assertTrue(self.counts_keys("n1"))

    def test_a_file_that_was_made_by_hand_counts_once_it_is_checked(self):
        host = self.host_without_backups("n3")
        for directory in ("key-backup", "keys", "./saved"):
            host.run(BY_HAND.format(directory, backups.recipient(), f"{directory}.age"), seconds=90)
        self.assertFalse(self.counts_keys("n3"))

        host.run("head -c -1 keys.age >short.age; : >empty.age; age-keygen -o /dev/shm/other.key")
        for arguments in ("short.age", "empty.age"):
            host.run(CHECK + arguments, code=5)
        host.run(CHECK.replace("backup.key", "other.key") + "keys.age", code=5)

        self.net.carry("n3", "keys.age", "bob")
        self.net["bob"].run(f"install -m 600 -o 65534 /dev/stdin {KEY_PATH}; cp keys.age /tmp; cd /tmp; "
                            f"setpriv --reuid 65534 --regid 65534 --clear-groups {CHECK}keys.age", stdin=backups.identity())
        self.assertFalse(self.counts_keys("n3"), "only the node's host can compare all keys")

        for file in ("key-backup.age", "keys.age", "saved.age"):
            self.assertEqual(json.loads(host.run(f"cp {file} /tmp; {CHECK}/tmp/{file} --json").out)["secrets"], 1)
        self.assertTrue(self.counts_keys("n3"))
        host.run(f"enfilade node import keys.age --identity - <{KEY_PATH}")

        host.run(f"enfilade node rotate pin; {CHECK}/tmp/keys.age", seconds=90)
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

        backups.put_key(second)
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
        backups.follow_recipe(old, prefix=self.replace_program(old, "sha256sum", SEARCH))
        self.assert_no_key_was_on_disk(old)
        self.assertIn("can be opened", net.do("alice", "network status --without n2", code=None).out)

        host = net.add("n2-new", 22)
        host.run("apt-get install enfilade-node")
        backups.put_key(host)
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
