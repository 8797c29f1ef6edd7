#!/usr/bin/python3
# decades_test: the network of setup.md is left alone for 30 years, with c1 dead and all people's keys deleted, and its secret still opens.
"""Each drill builds its own network, so run one at a time: `decades_test.py Decades.test_running`."""
import json
import os
import re
import shutil
import unittest

import machines
import releases
import setup_page
import world
from finding_names import findings_named
from setup_page import NAME, VALUE
from world import Late, until

DAY_S = 86400
YEAR_S = 366 * DAY_S
HSM_NODES = ("n1", "n2", "n3", "n4")
JUMPS_YEARS = (1,) * 30 if os.environ.get("ENFILADE_LONG") == "ON" else (2, 9, 19)  # each passes a date of release 0.6
OLD = "/usr/local/old"
STEPS = "Remove the dates that nobody chose"


def network_of_release_0_6():
    """That release's programs follow its own setup.md."""
    with setup_page.programs_of("0.6"):
        return setup_page.Network(setup_page.page_of("0.6"))


class Decades(unittest.TestCase):
    def start(self, net):
        """Gives web-1 the program of release 0.6 too, with a state of its own."""
        self.net = net
        (net.programs / "old").mkdir()
        shutil.copy(releases.programs("0.6") / "enfilade", net.programs / "old")
        net["web-1"].run(r"sed -E 's|^state: .*|state: /var/lib/old-state|' /etc/enfilade/client.yaml >/etc/enfilade/old.yaml; "
                         "grep -q old-state /etc/enfilade/old.yaml")
        self.assertIn("0.6", net["web-1"].run(f"{OLD}/enfilade --version").out)
        self.assert_opens()

    def assert_opens(self, lines=(f"enfilade secret get {NAME}", f"{OLD}/enfilade secret get {NAME} --config /etc/enfilade/old.yaml")):
        for line in lines:
            try:
                until(lambda command=line: self.net["web-1"].run(command, code=None, seconds=60).out == VALUE, 60, line)
            except Late:
                self.fail(f"year {self.net.ahead_s // YEAR_S}: {line}: {self.net['web-1'].run(line, code=None, seconds=60).err}")

    def abandon(self):
        self.net["c1"].power_off()
        for person in self.net.machines.keys() - {*setup_page.ADDRESSES, "web-1"}:
            self.net[person].run("rm -r .config/enfilade")
            self.net[person].power_off()

    def run_for_30_years(self):
        for years in JUMPS_YEARS:
            self.net.pass_time(years * YEAR_S)
            self.assert_opens()

    def assert_status_is_true(self):
        """c1 is missing, and only the status has a date."""
        status = json.loads(self.net.do("n3", "network status --json", code=None, seconds=90).out)
        self.assertEqual({node["node"]: node["state"] for node in status["nodes"]}, {"c1": "unreachable"} | dict.fromkeys(HSM_NODES, "serving"))
        self.assertEqual((status["state"], status["signer"]), ("degraded", "example.net/n2"))
        self.assertEqual([row["type"] for row in status["expiries"] if row["expires_ms"] < 253402300799000], ["status"])
        self.assertEqual(findings_named(status, "*-date-unchosen"), [])

    def test_running(self):
        self.start(setup_page.Network())
        self.abandon()
        self.run_for_30_years()
        self.assert_status_is_true()

    def test_switched_off(self):
        net = setup_page.Network()
        self.start(net)
        self.abandon()
        for name in (*HSM_NODES, "web-1"):
            net[name].power_off()
        net.pass_time(sum(JUMPS_YEARS) * YEAR_S)

        for name in (*HSM_NODES, "web-1"):
            net[name].boot()
        net["web-1"].start_tpm()
        for job in [net[name].start("enfilade node start") for name in HSM_NODES]:
            job.wait(seconds=120)
        self.assert_opens()
        self.assert_status_is_true()

    def admit(self, *names):
        """Puts the lines that these hosts have printed last into network.yaml, and has the change signed."""
        net = self.net
        text = net.described
        for name, kind in names:
            text, count = re.subn(rf"(?m)^.*name: {name}, {kind}: .*$", net.rows[name, kind], text)
            text = text if count else text.replace("holders:\n", f"holders:\n{net.rows[name, kind]}\n", 1)
        net.write(text)
        net.do("c1", "plan network.yaml")
        net.sign("alice", "bob")

    def test_made_by_release_0_6(self):
        net = network_of_release_0_6()
        self.start(net)
        setup_page.replace_programs(net.programs, world.BIN)
        for name in ("c1", *HSM_NODES):
            net[name].run("enfilade node stop; enfilade node start", seconds=90)
        net.await_agreement("alice")
        net["web-1"].run("cp -a /var/lib/old-state /var/lib/image-state; "
                         "sed s/old-state/image-state/ /etc/enfilade/old.yaml >/etc/enfilade/image.yaml")

        renewal, rotation = setup_page.blocks_of(STEPS, "reference/earlier-releases")
        net.follow_block(renewal.replace("CHANGE\n", "CHANGE\n# on frank\n").replace("carol", "bob, frank"))  # in 0.6's setup, Frank is the owner
        net.invitation = net.do("alice", "invite").out.strip()
        join, = (line for name, line in setup_page.steps() if name == "n2" and " node join " in line)
        net.notice(net["n2"].run(join.replace("INVITATION", net.invitation), seconds=90))
        self.admit(("n2", "key"))
        for name in (*HSM_NODES, "c1"):
            net.follow_block(rotation, cast={"n1": name})
            self.admit((name, "fingerprint"))
            until(lambda: all(node["state"] == "serving" for node in json.loads(net.do("alice", "network status --json", code=None).out)["nodes"]),
                  60, f"{name} serves again")
        self.assert_opens()

        self.abandon()
        self.run_for_30_years()
        self.assert_status_is_true()
        self.assert_opens([f"enfilade secret get {NAME} --config /etc/enfilade/image.yaml"])  # it knows none of the new identities


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
