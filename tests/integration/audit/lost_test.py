#!/usr/bin/python3
# lost_test: what release 0.7 has lost stays visible after the upgrade, and spoils nothing else.
"""Under 0.7, setup.md's network loses n1's log and most names. The commands of 0.7 are the negative control of each check."""
import json
import re
import shutil
import time
import unittest

import machines
import releases
import renewing
import setup_page
import world
from renewing import moment
from story import story
from world import until

OLD, NEW = "/usr/local/old/enfilade", "/usr/local/new/enfilade"
HSM_NODES = ("n2", "n3", "n4", "n5")


@story
class Lost(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with setup_page.programs_of("0.7"):
            cls.net = setup_page.Network(setup_page.page_of("0.7"))
        cls.addClassCleanup(cls.net.close)
        for name, programs in (("old", releases.programs("0.7")), ("new", world.BIN)):
            (cls.net.programs / name).mkdir()
            for program in ("enfilade", "enfilade-admin"):
                shutil.copy(programs / program, cls.net.programs / name)
        renewing.back_up(cls.net, "n2", "n3", "n4")

    def audit(self, program, words, code=0):
        return self.net["alice"].run(f"{program} audit {words}", code=code, seconds=120)

    def now(self):
        return time.time() + self.net.ahead_s

    def granted(self, options=""):
        rows = json.loads(self.audit(NEW, f"report --json --outcome granted {options}", code=None).out)
        return [row for row in rows if row["outcome"] == "granted"]

    def open_through(self, node, since):
        until(lambda: self.net.opens().code == 0 and self.granted(f"--node {node} --since {since}"), 120, f"{node} has granted")

    def step_1_a_proof_passes_after_a_restore(self):
        self.open_through("n2", "1d")
        period = f"--policy carol --since 1d --until {moment(self.now() + 1)}"
        renewing.restore(self.net, "n2", "bob", program=NEW)  # 0.7 refuses the lines of a signer's host

        try:
            until(lambda: self.audit(NEW, f"report --proof week.proof {period}", code=None).code == 0, 30, "the proof is complete")
        except world.Late as late:
            self.fail(f"{late}\n{self.audit(NEW, f'report --proof week.proof {period}', code=None).err}{self.audit(NEW, 'show n2').out}")
        self.assertIn("grants of n2 lack their salts", self.audit(OLD, f"report --proof week.proof {period}", code=4).err)

    def step_2_a_log_is_lost_and_the_network_is_upgraded(self):
        net = self.net
        renewing.replace(net, "n1", "n5", 15, "alice")
        renewing.repair(net)
        self.audit(NEW, "verify")
        for node, operator in (("n2", "bob"), ("n3", "carol"), ("n4", "carol")):
            renewing.restore(net, node, operator, program=NEW)

        setup_page.replace_programs(net.programs, world.BIN)
        renewing.restart(net, "c1", *HSM_NODES)
        type(self).lost_count = len(self.granted())
        net.pass_time(1800)
        type(self).later = moment(self.now())
        self.assertEqual(net.opens().code, 0)

    def step_3_the_report_counts_the_openings_without_names(self):
        self.assertGreater(self.lost_count, 0)
        self.assertIn(f"note: {self.lost_count} of the openings lack their names", self.audit(NEW, "report --json --without n1").err)
        self.assertNotIn("names", self.audit(OLD, "report --json --without n1").err)

    def step_4_the_lost_log_spoils_only_its_own_period(self):
        self.assertIn("MISSING: The log of n1", self.audit(NEW, "report --json", code=4).err)
        self.assertIn("note: The log of n1", self.audit(NEW, f"report --json --since {self.later}").err)
        self.audit(OLD, f"report --json --since {self.later}", code=4)

    def step_5_verify_reports_the_loss_once(self):
        self.assertIn("MISSING: The log of n1", self.audit(NEW, "verify", code=4).out)
        self.assertIn("note: The log of n1", self.audit(NEW, "verify").out)
        self.audit(OLD, "verify", code=4)

    def step_6_status_warns_only_of_what_can_be_fetched(self):
        net, others = self.net, [self.net[node].address for node in HSM_NODES[:-1]]
        net["n5"].run("enfilade node stop")
        net["n5"].run("runuser -u enfilade-node -- enfilade-node erase-salts --config /etc/enfilade/node.yaml --below 3")
        net["n5"].run("touch /etc/enfilade/keep-names-local; enfilade node start")
        self.open_through("n5", moment(self.now() + 1))
        until(lambda: "serving" == renewing.states(net)["n5"] and not renewing.copy_warnings(net), 60, "nothing can be fetched")

        net["n5"].run("".join(f"ip route add blackhole {address}; " for address in others) + "rm /etc/enfilade/keep-names-local")
        until(lambda: any(re.search("names in the log of n5 are complete on only 1 of the 3 .* not on n2, n3, n4", text)
                          for text in renewing.copy_warnings(net)), 60, "status warns")

        net["n5"].run("".join(f"ip route delete blackhole {address}; " for address in others))
        until(lambda: not renewing.copy_warnings(net), 120, "the names have arrived")

    def step_7_a_restore_keeps_the_choice_of_local_names(self):
        self.net["n5"].run("touch /etc/enfilade/keep-names-local")
        renewing.back_up(self.net, "n5")
        renewing.restore(self.net, "n5", "alice")
        self.net["n5"].run("test -e /etc/enfilade/keep-names-local")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
