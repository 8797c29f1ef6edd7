#!/usr/bin/python3
# lost_test: lost names and a lost log stay visible, and status warns only of names that can still be copied.
import json
import re
import time
import unittest

import machines
import renewing
import setup_page
from renewing import moment
from story import story
from world import until

HSM_NODES = ("n2", "n3", "n4", "n5")
LOCAL_NAMES = "/etc/enfilade/keep-names-local"
ERASE = "runuser -u enfilade-node -- enfilade-node erase-salts --config /etc/enfilade/node.yaml --below"


@story
class Lost(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network()
        cls.addClassCleanup(cls.net.close)

    def audit(self, words, code=0):
        return self.net.do("alice", f"audit {words}", code=code, seconds=120)

    def now(self):
        return time.time() + self.net.ahead_s

    def granted(self, options=""):
        rows = json.loads(self.audit(f"report --json --outcome granted {options}", code=None).out)
        return [row for row in rows if row["outcome"] == "granted"]

    def open_through(self, node, since):
        until(lambda: self.net.opens().code == 0 and self.granted(f"--node {node} --since {since}"), 120, f"{node} has granted")

    def step_1_the_report_counts_the_openings_without_names(self):
        net = self.net
        for node in ("n1", "n2", "n3", "n4"):
            net[node].run(f"enfilade node stop; {ERASE} 1000; enfilade node start", seconds=120)
            renewing.await_node(net, node)
        self.assertIn("note: 1 of the openings lack their names", self.audit("report --json").err)

    def step_2_a_node_is_replaced(self):
        net = self.net
        renewing.replace(net, "n1", "n5", 15, "alice")
        renewing.repair(net)

    def step_3_status_warns_only_of_what_can_be_fetched(self):
        net, others = self.net, [self.net[node].address for node in HSM_NODES[:-1]]
        net["n5"].run("enfilade node stop")
        net["n5"].run(f"{ERASE} 3")
        net["n5"].run(f"touch {LOCAL_NAMES}; enfilade node start")
        self.open_through("n5", moment(self.now() + 1))
        until(lambda: "serving" == renewing.states(net)["n5"] and not renewing.copy_warnings(net), 60, "nothing can be fetched")

        net["n5"].run("".join(f"ip route add blackhole {address}; " for address in others) + f"rm {LOCAL_NAMES}")
        until(lambda: any(re.search("names in the log of n5 are complete on only 1 of the 3 .* not on n2, n3, n4", text)
                          for text in renewing.copy_warnings(net)), 60, "status warns")

        net["n5"].run("".join(f"ip route delete blackhole {address}; " for address in others))
        until(lambda: not renewing.copy_warnings(net), 120, "the names have arrived")

    def step_4_a_restore_keeps_the_choice_of_local_names(self):
        self.net["n5"].run(f"touch {LOCAL_NAMES}")
        renewing.back_up(self.net, "n5")
        renewing.restore(self.net, "n5", "alice")
        self.net["n5"].run(f"test -e {LOCAL_NAMES}")

    def step_5_verify_reports_a_lost_log_once(self):
        """n6 is lost before any node has copied its log."""
        net, host = self.net, renewing.new_host(self.net, "n6", 16)
        net.do("alice", "invite")
        net.do("n6", f"node join {net.invitation} --address {host.address} --region west --operator alice", seconds=120)
        host.power_off()
        net.each(renewing.SIGNERS, "add --nodes n6=alice")
        net.each(renewing.SIGNERS, "remove n6")
        net.pass_time(1800)

        self.assertIn("MISSING: The log of n6", self.audit("verify", code=4).out)
        self.assertIn("note: The log of n6", self.audit("verify").out)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
