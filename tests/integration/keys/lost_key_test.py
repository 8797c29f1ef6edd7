#!/usr/bin/python3
# lost_key_test: restores a node of setup.md's network from a backup that is older than its signing key, and follows the advice that it gets.
import json
import re
import unittest

import backups
import machines
import renewing
import setup_page
from finding_names import findings_named
from story import story
from world import until

SIGN = "enfilade sign release/app --in message --reason 'release 1.4' >message.sig"


@story
class LostKey(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network()
        cls.addClassCleanup(cls.net.close)
        cls.backups = {}

    def status(self):
        return json.loads(self.net.do("alice", "network status --json", code=None, seconds=90).out)

    def findings(self, name, words=""):
        return [(row["state"], row["node"]) for row in findings_named(self.status(), name) if words in row["text"]]

    def assert_further_backup_is_advised(self):
        status = self.status()
        [unsaved] = [row["text"] for row in findings_named(status, "key-backup-missing") if "n3" in row["text"]]
        self.assertIn("Keep all earlier backups", unsaved)
        self.assertRegex(findings_named(status, "token-key-missing")[0]["text"], "further key backup.* Then .*restore.*Restore or move a node\\)$")

    def shown(self):
        return self.net.do("carol", "secret show release/app", code=None, seconds=90).out

    def back_up(self, name, code=0):
        done = self.net.do("n3", f"node backup --plaintext {name}", code=code, seconds=90)
        self.backups[name] = self.net["n3"].run(f"tar -c {name} | base64").out.encode()
        return done.err

    def restore(self, name, number):
        """The new host gets all backups. Returns what the restore has said, and what the administrators have read."""
        net = self.net
        net["n3"].power_off()
        host = renewing.new_host(net, "n3", number)
        for packed in self.backups.values():
            host.run("base64 -d | tar -x", stdin=packed)

        said = net.notice(host.run(f"enfilade node restore {name} --address {host.address}:7600", seconds=90)).err
        added = [net.do(person, "add --nodes n3=carol", stdin=net.messages["n3"].encode(), seconds=90) for person in ("alice", "carol")]
        until(lambda: [row["state"] for row in self.status()["nodes"]] == ["serving"] * 5, 120, "all nodes serve")
        net.await_agreement("alice")
        return said, "".join(done.out + done.err for done in added)

    def sign(self):
        job = self.net["web-1"].start(SIGN)
        request = until(lambda: re.search(r"request (\w+) waits", job.output()), 20, "the request waits")[1]
        for name in ("alice", "bob"):
            until(lambda name=name: request in self.net.do(name, "approve").out, 20, f"{name} sees the request")
            self.net.do(name, f"approve yes {request}")
        job.wait()
        self.net["web-1"].run("openssl dgst -sha256 -verify release.pem -signature message.sig message")

    def step_1_the_key_is_newer_than_the_first_backup(self):
        net = self.net
        net.follow_block("# on bob, carol\nenfilade add --team release/=carol,bob --signing-keys --approvers release/=alice,bob,carol "
                         "--workloads web-1 --for release/\n")
        net.await_agreement("alice")
        self.back_up("older")
        net.do("carol", "secret put release/app --token-key " + net.do("n3", "node key release/app --policy release").out.strip())
        self.back_up("newer")
        net["web-1"].run("enfilade enroll; enfilade sign release/app --public >release.pem; echo 'release 1.4' >message")

    def step_2_a_backup_that_lists_only_the_names_of_its_keys_is_checked(self):
        """The backups of release 0.9 have no fingerprints of the keys."""
        self.sign()
        self.net["n3"].run("cp -a newer named; cd named; sed -Ei '/^(with-fingerprints|fingerprint )/d' key-places; "
                           "sums=$(sha256sum $(cut -c67- SHA256SUMS)); echo \"$sums\" >SHA256SUMS")
        self.assertIn("only the name of the key of release/app was compared", self.net.do("n3", "node backup --check named").err)

    def step_3_after_the_older_backup_everything_names_the_loss(self):
        said, described = self.restore("older", 23)
        with self.subTest("the restore"):
            self.assertIn("signing keys that n3 got after this backup are lost", said)
        with self.subTest("the change that admits the node"):
            self.assertEqual(described.count("If n3 was restored, any signing key of policy release that is newer than the backup is missing"), 2)
        with self.subTest("status"):
            self.assertEqual(self.findings("token-key-missing", "release/app"), [("degraded", "n3")])
            self.assertEqual(self.status()["state"], "outage")
        with self.subTest("the advice replaces no backup"):
            self.assert_further_backup_is_advised()
        with self.subTest("secret show"):
            self.assertIn("No workload can open it now, because the HSM of n3 lacks the key", self.shown())
        with self.subTest("nobody is asked"):
            refused = self.net["web-1"].run(SIGN + " --wait-for-approval 3s", code=None)
            self.assertNotIn("waits", refused.err)
            self.assertIn("its HSM lacks the key", refused.err)
            self.assertEqual(refused.code, 2)
        with self.subTest("the audit has one row for that attempt"):
            def rows():
                report = json.loads(self.net.do("carol", "audit report --secret release/app --json", code=None, seconds=90).out)
                return [row["outcome"] for row in report if row["outcome"] != "changed"]
            until(lambda: "refused" in rows(), 30, "the refusal is logged")
            self.assertEqual(sorted(rows()), ["granted", "refused"])
        with self.subTest("a new backup"):
            self.assertIn("lacks the key of release/app", self.back_up("latest", code=5))
        with self.subTest("it does not replace a file that may have the key"):
            save = f"enfilade node backup keys.age --recipient {backups.recipient()}"
            self.net["n3"].run(f"tar -c newer | age -r {backups.recipient()} | tee keys.age >kept.age; {save}", code=5, seconds=90)
            self.net["n3"].run("cmp keys.age kept.age; test -s keys.age.*")
            self.assert_further_backup_is_advised()
            self.net["n3"].run(save.replace("keys.age", "/tmp/further.age"), code=5, seconds=90)
            self.assertEqual(self.findings("key-backup-missing", "n3"), [])
        with self.subTest("its check"):
            self.assertIn("incomplete: 1 of 2 secrets would come back", self.net.do("n3", "node backup --check latest", code=5).out)
        with self.subTest("the backup that has the key"):
            self.assertNotRegex(self.net.do("n3", "node backup --check newer", code=None).err, r"(?m)make a new one$")

    def step_3a_another_key_under_the_same_name_does_not_hide_the_loss(self):
        self.net.do("n3", "node key release/app --policy release")
        until(lambda: not self.findings("token-key-unknown"), 20, "n3 lists its keys again")
        with self.subTest("status"):
            self.assertEqual(self.findings("token-key-missing", "release/app"), [("degraded", "n3")])
        with self.subTest("the new key has no backup"):
            self.assert_further_backup_is_advised()
        with self.subTest("nobody is asked"):
            self.assertIn("its HSM lacks the key", self.net["web-1"].run(SIGN + " --wait-for-approval 3s", code=None).err)
        with self.subTest("a new backup"):
            self.assertIn("lacks the key of release/app", self.back_up("other", code=5))
            self.assertIn("incomplete: 1 of 2 secrets would come back", self.net.do("n3", "node backup --check other", code=5).out)

    def step_3b_removing_the_name_ends_the_findings(self):
        self.net.do("carol", "secret rm release/app --yes", seconds=90)
        self.assertEqual(self.findings("token-key-missing"), [])
        self.assertIn("lacks the key", self.net.do("carol", "secret restore release/app", code=3, seconds=90).err)

    def step_4_the_newer_backup_brings_the_key_back(self):
        self.restore("newer", 33)
        self.assertEqual(self.findings("token-key-*", "HSM of n3"), [])
        self.assertEqual(self.findings("key-backup-missing", "n3"), [("warning", "")])
        self.sign()
        self.assertNotIn("lacks", self.back_up("last"))
        check = self.net.do("n3", "node backup --check last")
        self.assertIn("ok: 2 of 2 secrets would come back", check.out)
        self.assertNotIn("only the name", check.err)

    def step_5_a_key_that_is_made_while_the_node_runs_is_never_missing(self):
        net = self.net
        line = net.do("n3", "node key release/next --policy release").out.strip()
        self.assertNotIn("lacks", net.do("carol", f"secret put release/next --token-key {line}").err)
        until(lambda: not self.findings("token-key-unknown"), 20, "n3 lists its keys again")
        self.assertEqual(self.findings("token-key-missing"), [])

    def step_6_a_backup_with_an_earlier_key_of_that_name_is_outdated(self):
        self.back_up("before")
        self.net.do("n3", "node backup --check before")
        self.net["n3"].run("enfilade node stop; enfilade node key release/next --policy release --remove; enfilade node start", seconds=120)
        self.net.do("n3", "node key release/next --policy release")
        self.assertIn("lacks keys that n3 has now", self.net.do("n3", "node backup --check before", code=5).err)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
