#!/usr/bin/python3
# hosts_test: people who only follow `network status` recover from mishaps of nodes, signers, backups and clocks.
"""Each test builds its own network, so run one at a time: `hosts_test.py Hosts.test_services`."""
import re
import unittest
from unittest import mock

import backups
import machines
import setup_page
import wording
from follower import BACK_UP_DATA, Follower, Harmed, becomes_true, cures
from status_keys import DAY_S
from world import until

FIVE_MINUTES_S = 310
FRAGILE = r"secrets? tolerates? no further node failure(;|$)"


class Hosts(unittest.TestCase):
    def setUp(self):
        self.net = setup_page.Network()
        self.people = Follower(self.net)

    def clear(self, finding):
        steps = self.people.clear(finding)
        self.assertTrue(steps, f"'{finding}' has gone without any advice")
        return steps

    def await_true(self, condition):
        self.assertTrue(becomes_true(condition, 60), self.people.status("alice"))

    def assert_recovered(self):
        self.await_true(lambda: set(self.people.tolerances().values()) == {1} and not self.people.findings("^(degraded|outage):"))

    def put(self, name, value, options=""):
        self.net.do("carol", f"secret put {name} {options}", stdin=value.encode())
        self.people.secrets[name] = ("web-1", value)

    def kill(self, program, *hosts):
        for host in hosts:
            self.net[host].run(f"kill $(cat /run/enfilade-{program}.pid)")

    @cures("node-unreachable", "node-refusing", "signer-standby-absent", "signer-absent", "network-halt")
    def test_services(self):
        net = self.net
        net["n3"].power_off()
        net["n3"].boot()
        self.clear("n3 is unreachable.* does not answer(?! from here)")
        self.assert_recovered()

        self.kill("tokend", "n4")
        self.clear("n4 refuses")
        self.kill("signer", "n2")
        self.clear("no signer runs on n2")
        self.kill("signer", "n2")
        net["n2"].run("rm /etc/enfilade/keys/status.pem")  # as after a restore from a backup without it
        self.assertEqual(self.clear("no signer runs on n2")[-1], ("alice", "enfilade add --replace n2=n2 --signers n2"))
        self.kill("signer", "c1", "n2")
        self.clear("no status signer is active")
        self.assert_recovered()

        with self.assertRaisesRegex(Harmed, "shop/db': 'from 1 to -1"), mock.patch("follower.SETTLE_S", 0):
            self.people.follow("c1", "Run `enfilade halt network`, which closes mail/smtp.")
        self.clear("reason for the halt")

        for halted in ("node/n1", "policy/carol"):
            net.do("c1", f"halt {halted}")
            self.clear("reason for the halt")
            self.assert_recovered()

    @cures("node-revoked", "secret-no-spare")
    def test_revoked_nodes(self):
        """n2 has a share and a status key, and is Bob's only node."""
        net, people = self.net, self.people
        net.do("c1", "revoke n2")
        self.put("shop/meanwhile", "two members")
        people.provide_host("n5", 15)
        self.clear("n2 is revoked")
        self.clear(FRAGILE)
        self.assert_recovered()

        net.do("n5", "revoke c1")
        people.provide_host("c2", 20)
        self.clear("c1 is revoked")
        self.assert_recovered()
        self.await_true(lambda: {row["name"] for row in people.report()["signers"]} == {"example.net/c2", "example.net/n5"})

    @cures("repair-waiting")
    def test_removed_node(self):
        """Carol has no new host, but her other node can take the share."""
        net, people = self.net, self.people
        lost, = set(net.stages()[0]["members"]) & {"n3", "n4"}
        successor = re.search(r"n\d=\w+", net.do("n4" if lost == "n3" else "n3", "node consent --show").out)[0]
        net.do("n1", f"node consent --replace {lost} --successor {successor}")  # Nobody has begun this repair.
        self.clear("has consented")

        net.do("c1", f"revoke {lost}")
        people.places["on a new host"] = [None]
        self.clear(f"{lost} is revoked")

        host, command = re.search(r"on the host of (\w+):\n +(.*)", net.do("carol", "repair", code=3).out).groups()
        net[host].run(command)
        self.clear("has consented")
        self.assertEqual(set(net.stages()[0]["members"]), {"n1", "n2", "n3", "n4"} - {lost})
        self.assertEqual(people.tolerances(), {setup_page.NAME: 0}, "three HSM nodes have no spare mirror")

    def mount_backups(self):
        for host in ("c1", "n2"):
            self.net[host].run("mount -t tmpfs tmpfs /mnt; mkdir /mnt/enfilade")

    @cures("key-backup-missing", "data-backup-missing", "data-backup-single-host", "large-value-unavailable")
    def test_backups(self):
        net, people = self.net, self.people
        people.placeholders |= {"RECIPIENT": backups.recipient(), "FILE": "/tmp/keys.age"}  # /tmp is another file system
        self.clear(wording.NOT_BACKED_UP)

        self.put("shop/large", "large" * 60000)
        self.mount_backups()
        self.clear("has backed up the data")
        net.pass_time(DAY_S + 60)
        self.assert_recovered()
        net["c1"].run(BACK_UP_DATA)
        self.clear("only one host saves the data")

        for host in setup_page.ADDRESSES:
            net[host].run("kill -STOP $(cat /run/enfilade-node.pid)")  # so that no node fetches another's copy meanwhile
        for host in setup_page.ADDRESSES:
            net[host].run("find /var/lib/enfilade-node -type f -path '*payloads*' -delete")
        for host in setup_page.ADDRESSES:
            net[host].run("kill -CONT $(cat /run/enfilade-node.pid)")
        people.placeholders["DIR"] = "/mnt/enfilade"
        self.clear("has no copy on a reachable node")
        self.assert_recovered()

    @cures("document-expiry", "secret-expiry", "secret-expired", "network-documents-invalid", "status-expiry")
    def test_expiry(self):
        net = self.net
        self.put("shop/brief", "for a month", "--expires 30d")
        self.people.finish("alice", "enfilade plan --renew --expires 30d --sign")
        net.pass_time(28 * DAY_S)
        self.assert_recovered()
        self.clear("the (root|roster|inventory|policy) document.* expires")
        self.clear("shop/brief of owner.* expires")

        net.pass_time(31 * DAY_S)
        self.clear("nothing is released: the (root|roster|inventory) document")
        self.clear("shop/brief of owner.* has expired")
        self.assert_recovered()

        self.kill("signer", "c1", "n2")
        net.pass_time(5 * DAY_S // 2)
        self.clear("the status document.* expires")
        net.pass_time(4 * DAY_S)
        self.clear("nothing is released: the status document")
        net.pass_time(4 * DAY_S)
        self.clear("no status signer is active, so the status has expired")
        self.assert_recovered()

    def set_clocks(self, wrong_s):
        """Sets all wall clocks, and lets time pass until the nodes and a signer believe them."""
        def count(host, program, words):
            return self.net[host].run(f"cat /var/log/enfilade*{program}*").out.count(words)

        def is_believed():
            self.net.pass_time(FIVE_MINUTES_S)
            return becomes_true(lambda: count("c1", "signer", wording.SIGNER_ACTIVE) > active_count, 3)

        jumps = {host: count(host, "node", "jumped") for host in setup_page.ADDRESSES}
        line_count = count("c1", "signer", "\n")
        self.net.set_clocks(wrong_s)
        until(lambda: count("c1", "signer", "\n") > line_count, 10, "the signer notices")
        until(lambda: all(count(host, "node", "jumped") > before for host, before in jumps.items()), 10, "each node notices")
        self.people.status("alice")  # A node answers only when it has begun to count the minutes.
        active_count = count("c1", "signer", wording.SIGNER_ACTIVE)
        self.await_true(is_believed)

    @cures("document-dated-ahead", "data-backup-dated-ahead")
    def test_clock(self):
        """All clocks are a month ahead while documents are signed and the data is saved."""
        self.kill("signer", "n2")  # `set_clocks` reads the log of c1's signer
        self.await_true(lambda: self.people.report()["signer"] == "example.net/c1")
        self.set_clocks(31 * DAY_S)
        self.assert_recovered()
        self.people.finish("alice", "enfilade plan --renew --sign")
        self.mount_backups()
        self.net["c1"].run(BACK_UP_DATA)

        self.set_clocks(0)
        self.clear("the system clock is behind")
        self.clear("a clock that was ahead has dated")
        self.clear("because it is dated in the future")
        self.assert_recovered()


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
