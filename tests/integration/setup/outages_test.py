#!/usr/bin/python3
# outages_test: each host of setup.md's network in turn has one fault for five days, and nobody tends the network meanwhile.
"""Each fault builds its own network, so run one at a time: `outages_test.py Outages.test_dead`.

In each host's turn web-1 must keep opening the secret, and web-2 is revoked on the second day. Afterwards the host is repaired, and the
administrators lift that revocation."""
import contextlib
import json
import re
import subprocess
import unittest

import machines
import setup_page
import shutdown
import wording
from finding_names import findings_named
from setup_page import VALUE
from world import Late, until, within

DAY_S = 86400
WRONG_S = 600
SIGNERS = ("c1", "n2")


class Network(setup_page.Network):
    """Each machine has a file system and a clock of its own."""

    def __init__(self):
        self.wrong_by_name = {}
        super().__init__()

    def add(self, name, number):
        disk = self.top / "disks" / name
        disk.mkdir(parents=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=0755,size=8g", "tmpfs", disk], check=True)
        machine = super().add(name, number)
        (disk / "var/lib/clock").write_text(f"0 {self.ahead_s}".ljust(64))
        self.attach_clock(name)
        return machine

    def attach_clock(self, name):
        self[name].run("mount --bind /var/lib/clock /usr/local/clock")

    def pass_time(self, seconds):
        self.ahead_s += seconds
        for name, machine in self.machines.items():
            with open(machine.disk / "var/lib/clock", "r+", encoding="ascii") as clock:
                clock.write(f"{self.wrong_by_name.get(name, 0)} {self.ahead_s}".ljust(64))

    def set_clock(self, name, wrong_s):
        self.wrong_by_name[name] = wrong_s
        self.pass_time(0)

    def resize(self, name, size):
        subprocess.run(["mount", "-o", f"remount,size={size}", self[name].disk], check=True)

    def fill(self, name):
        used = subprocess.run(["df", "--output=used", "-B1", self[name].disk], capture_output=True, text=True, check=True).stdout.split()[1]
        self.resize(name, int(used) + (1 << 20))
        self.use_free_space(name)

    def use_free_space(self, name):
        self[name].run("cat /dev/zero >>filler", code=1)


class Outages(unittest.TestCase):
    def setUp(self):
        self.net = Network()
        self.net.add_second_workload()

    def report(self):
        """Right after a jump of days, no node may have renewed its daily certificate yet."""
        def ask():
            done = self.net.do("carol", "network status --json", code=None, seconds=90)
            self.assertTrue(done.out or "the node's certificate has expired" in done.err, done.err)
            return done.out

        return json.loads(until(ask, 10, "the nodes renew their certificates"))

    def expect(self, condition, what):
        try:
            until(condition, 20, what)
        except Late as late:
            status = self.net.do("carol", "network status", code=None, seconds=90)
            self.fail(f"day {self.net.ahead_s // DAY_S}: {late}\n{self.net.opens().err}{status.out}{status.err}")

    def has_fresh_status(self):
        """It must outlast the next jump."""
        report = self.report()
        ends = [row["expires_ms"] for row in report["expiries"] if row["type"] == "status"]
        return bool(ends) and ends[0] / 1000 > int(self.net["carol"].run("date +%s").out) + 2.5 * DAY_S

    def pass_days(self, days):
        self.net.pass_time(days * DAY_S)
        self.expect(self.has_fresh_status, "a signer renews the status")
        self.expect(lambda: self.net.opens().out == VALUE, "the secret opens")

    def assert_refused(self):
        refused = self.net.opens("web-2")
        self.assertEqual((refused.code, refused.out), (3, ""), refused.err)
        self.assertIn("revoked", refused.err)

    def assert_honest(self, revoked, host):
        """`revoke` succeeds only if the faulty host has stored the revocation."""
        if revoked.code != 0:
            self.assertEqual(revoked.code, 4, revoked.err)
            self.assertRegex(revoked.err, rf"\b{host}: .*The nodes that have this status")
            return

        version = re.search(r"5 of 5 nodes have status (\d+)", revoked.out)[1]
        stored = self.net[host].run(rf"grep -aPzc 'status/v1\nnetwork: \S+\nversion: {version}\n' /var/lib/enfilade-node/store/data.mdb")
        self.assertGreater(int(stored.out), 0)

    def live_through(self, host, revoking_host, code=4, is_full=False):
        """Returns what `revoke` has said, which exits with `code` unless that is None."""
        self.pass_days(2)
        if is_full:  # The host may have replaced or deleted a file since, and one free page is enough for the cache.
            self.net.use_free_space(host)
        revoked = self.net.do(revoking_host, "revoke web-2", code=code, seconds=90)
        self.assert_honest(revoked, host)
        self.assert_refused()
        self.pass_days(2)
        self.pass_days(1)
        self.assert_refused()
        self.assertIn(host, [finding["node"] for finding in self.report()["findings"] if finding["state"] == "degraded"])
        return revoked.err

    def is_in_order(self):
        report = self.report()
        are_current = all(node["state"] == "serving" and node["documents_state"] == "current" for node in report["nodes"])
        return are_current and report["state"] == "warning" and [signer["fault"] for signer in report["signers"]] == ["", ""]

    def recover(self):
        self.expect(self.is_in_order, "all nodes and both signers work again")
        self.assert_refused()
        self.net.do("alice", "plan --lift-revocation web-2 --sign", seconds=90)
        self.net.sign("bob")
        self.expect(lambda: self.net.opens("web-2").out == VALUE, "web-2 opens the secret again")

    @staticmethod
    def other_signer(host):
        return "n2" if host == "c1" else "c1"

    def test_dead(self):
        for host in setup_page.ADDRESSES:
            self.net[host].power_off()
            self.live_through(host, self.other_signer(host))
            self.net[host].boot()
            self.net.attach_clock(host)
            self.net.do(host, "node start", seconds=90)
            self.recover()
        self.net.do("carol", "audit verify", seconds=90)

    def test_full(self):
        """A signer's host revokes on its own full disk."""
        shutdown.expects_disagreements = True
        for host in setup_page.ADDRESSES:
            self.net.fill(host)
            said = self.live_through(host, host if host in SIGNERS else "c1", is_full=True)
            self.assertEqual(wording.WITHOUT_CACHE in said, host in SIGNERS, said)
            self.net.resize(host, "8g")
            self.recover()

        self.net["n2"].run("mount -o remount,bind,ro /var/cache")
        self.assertRegex(self.net.do("n2", "halt network").err, f"{wording.WITHOUT_CACHE}.*Read-only file system")
        self.assertEqual(self.net.opens().code, 3)
        self.net.do("carol", "audit verify", seconds=90)

    def believes_wrong_clock(self, host):
        """A node trusts a clock that has jumped only after five minutes."""
        self.net.pass_time(WRONG_S)
        texts = [finding["text"] for finding in self.report()["findings"] if finding["node"] == host]
        return any(re.search("is 10 minutes|differs from this machine", text) for text in texts)

    def believes_corrected_clock(self):
        """Passing time makes the nodes close the signers' connections as idle. Each signer connects again at its own moment of the next second,
        so status lists both only if no further time passes meanwhile."""
        self.net.pass_time(WRONG_S)
        with contextlib.suppress(Late):
            return within(self.is_in_order, 3, "both signers have polled")

    def check_wrong_clocks(self, wrong_s):
        self.net.set_clock("c1", wrong_s * 90 // WRONG_S)
        [drifting] = findings_named(self.report(), "clock-*")
        self.assertEqual((drifting["name"], drifting["node"], drifting["state"]), ("clock-drifting", "c1", "warning"))
        self.net.set_clock("c1", 0)

        for host in setup_page.ADDRESSES:
            self.net.set_clock(host, wrong_s)
            self.expect(lambda host=host: self.believes_wrong_clock(host), "the node believes its clock")
            self.live_through(host, self.other_signer(host), code=None)
            self.net.set_clock(host, 0)
            self.expect(self.believes_corrected_clock, "the corrected clock is believed")
            self.recover()
        self.net.do("carol", "audit verify", seconds=90)

    def test_ahead(self):
        self.check_wrong_clocks(WRONG_S)

    def test_behind(self):
        self.check_wrong_clocks(-WRONG_S)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
