#!/usr/bin/python3
# host_test: an operator's use of the TPM check on setup.md's network.
import json
import re
import unittest

import machines
import renewing
import setup_page
import shutdown
import tpm_checks
import wording
from follower import Follower, cures
from story import story
from tpm_checks import DIRECTORY, NODES, OFF_MARKER
from world import until


class Case(unittest.TestCase):
    def modes(self, nodes=NODES):
        return {tpm_checks.state(self.net, node)["enforces"] for node in nodes}

    def assert_opens(self, workload="web-1"):
        opened = self.net.opens(workload)
        self.assertEqual((opened.code, opened.out), (0, setup_page.VALUE), opened.err)

    def protection(self):
        """Returns what `secret show` says, in the JSON and in the text."""
        show = f"secret show {setup_page.NAME} --full"
        text = self.net.do("carol", show).out.partition("taken over on every node\n")[2].partition("\n\n")[0]
        return json.loads(self.net.do("carol", f"{show} --json").out)["tpm_check"], text

    def findings(self):
        rows = Follower(self.net).report()["findings"]
        return sorted((row["name"], row["node"], row["state"]) for row in rows if row["name"].startswith("tpm-check-"))

    def policy(self):
        policy, = tpm_checks.admitted(self.net, "n1")
        return policy


@story
class Joined(Case):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network()
        cls.addClassCleanup(cls.net.close)

    def step_1_a_join_enforces_from_the_first_request(self):
        self.assertEqual(self.modes(), {True})
        self.assertIn("n1 enforces tokend's own checks", self.net.do("n1", "node consent --show").err)

        tpm_checks.await_lists(self.net, {self.policy(): ["web-1"]})
        self.assertRegex(self.net.do("n1", "node tpm-check").out, rf"(?m)^{self.policy()} +web-1$")

    def step_2_the_root_is_the_one_of_an_invitation(self):
        self.net.do("alice", "invite")
        self.assertEqual(tpm_checks.state(self.net, "n1")["root"]["hash"], self.net.invitation.rpartition("/")[2])

    def step_3_neither_service_can_switch_it_off(self):
        for user in ("enfilade-node", "enfilade-tokend"):
            for attempt in (f"touch {OFF_MARKER}", "enfilade node tpm-check off"):
                self.assertNotEqual(self.net["n1"].run(f"setpriv --reuid {user} --regid enfilade --clear-groups {attempt}", code=None).code, 0)
        self.assertEqual(self.modes(["n1"]), {True})

    def step_4_a_new_workload_opens_at_once_and_a_revoked_one_leaves_the_list(self):
        self.net.add_second_workload()
        self.assert_opens("web-2")
        tpm_checks.await_lists(self.net, {self.policy(): ["web-1", "web-2"]})

        self.net.do("c1", "revoke web-2")
        tpm_checks.await_lists(self.net, {self.policy(): ["web-1"]})

    def step_4a_a_slow_list_delays_a_new_workload(self):
        net = self.net
        locks = [net[node].start(f"flock {DIRECTORY} sh -c 'echo locked; until [ -e unlock ]; do sleep 0.1; done'") for node in NODES]
        until(lambda: all("locked" in job.output() for job in locks), 10, "no list can be replaced")
        net.enroll(net.add("web-3", 201), f"enfilade enroll {net.invitation} --tcti device:/dev/tpmrm0")
        net.each(["alice", "carol"], "add --workloads web-3")
        net.finish_enrolling()

        def busy_count(node):
            return json.loads(net.do(node, "network status --local --json", code=None).out)[0]["counters"]["busy"]
        opening = net["web-3"].start(f"enfilade secret get {setup_page.NAME}")
        until(lambda: any(map(busy_count, NODES)) or opening.has_ended(), 30, "a node has given up waiting for its tokend")
        for node in NODES:
            net[node].run("touch unlock")
        self.assertEqual(opening.wait().out, setup_page.VALUE)

        net.do("c1", "revoke web-3")

    def step_5_a_repeated_join_keeps_the_mode(self):
        tpm_checks.switch(self.net, "off", ["n1"])
        join = next(what for what, _ in self.net.transcript if what.startswith("n1: enfilade node join"))
        self.net["n1"].run(join.removeprefix("n1: "), seconds=90)
        self.assertEqual(self.modes(["n1"]), {False})
        self.assertIn("n1 does not enforce", self.net.do("n1", "node consent --show").err)

    def step_6_switching_on_needs_a_list(self):
        self.net.do("n1", "node stop")
        self.assertIn("the checks stay off", self.net.do("n1", "node tpm-check on", code=4, seconds=60).err)
        self.assertEqual(self.modes(["n1"]), {False})

        renewing.restart(self.net, "n1")
        self.assertIn("Compare that hash", self.net.do("n1", "node tpm-check on", seconds=60).out)
        self.assertFalse(json.loads(self.net.do("n1", "node tpm-check on --json").out)["changed"])

    def step_6a_a_reset_keeps_the_list_if_no_new_one_could_be_made(self):
        shutdown.expects_disagreements = True
        roster = "/etc/enfilade/documents/roster.note"
        self.net["n1"].run(f"chown 1000 {roster}")
        self.assertRegex(self.net.do("n1", "node tpm-check reset", code=4).err, f"stays as it was.*{roster} must belong to root")
        self.assertEqual(tpm_checks.state(self.net, "n1")["list"], "ok")
        until(lambda: not self.findings(), 10, "the list is updated as before")
        self.net["n1"].run(f"chown root {roster}")

    def step_7_a_damaged_list_is_never_taken_for_no_list(self):
        for node in NODES:
            self.net[node].run(f"truncate --size 100 {DIRECTORY}/list")
        self.assertNotEqual(self.net.opens().code, 0)
        self.assertIn("run `enfilade node tpm-check reset`", self.net.do("n1", "node tpm-check").out)

    def step_8_a_reset_needs_no_network_and_keeps_enforcing(self):
        self.net.partition("n1")
        tpm_checks.switch(self.net, "reset", ["n1"])
        self.net.partition()
        tpm_checks.switch(self.net, "reset", NODES[1:])

        self.assertEqual(self.modes(), {True})
        tpm_checks.await_lists(self.net, {self.policy(): ["web-1"]})
        until(lambda: self.net.opens().code == 0, 60, "the secret opens again")

    def step_9_a_reset_of_the_node_deletes_the_state_and_the_marker(self):
        tpm_checks.switch(self.net, "off", ["n4"])
        self.net.do("n4", "node reset n4", seconds=90)
        self.net["n4"].run(f"test ! -e {OFF_MARKER} && test ! -e {DIRECTORY}")


@story
class Reported(Case):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network()
        cls.addClassCleanup(cls.net.close)
        cls.net["n1"].run("echo 'metrics_listen: 127.0.0.1:7800' >> /etc/enfilade/node.yaml")
        renewing.restart(cls.net, "n1")

    def page(self, name):
        return self.net["n1"].run(f"curl --silent --include --noproxy '*' http://127.0.0.1:7800/{name}").out

    def metrics(self):
        page = self.page("metrics")
        return {name: int(value) for name, value in re.findall(r"(?m)^enfilade_tpm_check_(\w+) (\d+)$", page)}

    def step_1_a_secret_is_protected_until_enough_members_are_off(self):
        protected = {"protected": True, "policy_checked": True, "not_enforcing": [], "workloads": ["web-1"], "workloads_complete": True}
        until(lambda: self.protection()[0] == protected, 30, "all nodes report that they enforce")
        self.assertIn("The nodes report their checks themselves", self.protection()[1])
        self.assertEqual(self.findings(), [])
        self.assertEqual(self.metrics(), {"enforced": 1, "off": 0, "list_stale": 0})

        stages = json.loads(self.net.do("carol", f"secret show {setup_page.NAME} --json").out)["stages"]
        verdicts = []
        for count, node in enumerate(NODES, 1):
            off = list(NODES[:count])
            tpm_checks.switch(self.net, "off", [node])
            until(lambda off=off: self.findings() == [("tpm-check-off", name, "warning") for name in off], 30, f"status warns of {off}")
            verdicts.append(any(len(set(stage["members"]) & set(off)) < stage["need"] for stage in stages))
            self.assertEqual(self.protection()[0]["protected"], verdicts[-1], off)
        self.assertEqual((verdicts[0], verdicts[-1]), (True, False))
        self.assertIn("does not protect it, because n1, n2 and n3 do not report", self.protection()[1])
        self.assertEqual(self.metrics(), {"enforced": 0, "off": 1, "list_stale": 0})

    @cures("tpm-check-off")
    def step_2_status_leads_to_switching_it_on(self):
        Follower(self.net).clear("does not enforce")
        self.assertEqual(self.modes(), {True})

    @cures("tpm-check-list-stale")
    def step_3_status_leads_out_of_a_list_whose_documents_are_damaged(self):
        shutdown.expects_disagreements = True
        self.net["n1"].run(f"truncate --size -1 {DIRECTORY}/list")
        self.net.add_second_workload()
        until(lambda: self.findings() == [("tpm-check-list-stale", "n1", "degraded")], 30, "status reports it")
        self.assertEqual(self.metrics(), {"enforced": 1, "off": 0, "list_stale": 1})
        self.assertIn(" 200 ", self.page("readyz"))
        self.assertNotIn("tpm-check off", Follower(self.net).status("alice"))

        Follower(self.net).clear("cannot update the list")
        self.assertEqual(self.modes(), {True})

    def step_4_an_idle_node_notices_a_damaged_list_and_replaces_a_deleted_one(self):
        self.net["n1"].run(f"truncate --size 100 {DIRECTORY}/list")
        until(lambda: " 503 " in self.page("readyz"), 15, "n1 is not ready")
        self.assertIn('enfilade_refusing{code="unavailable"} 1', self.page("metrics"))

        self.net["n1"].run(f"rm {DIRECTORY}/list")
        until(lambda: " 200 " in self.page("readyz"), 15, "n1 is ready again")

    def step_5_a_workload_without_a_tpm_makes_the_policy_unchecked(self):
        net = self.net
        net.notice(net.add("soft", 210).run(f"enfilade enroll {net.invitation} --name soft --wait 0", code=None))
        said = net.each(["alice", "carol"], "add --workloads soft --weaker-evidence soft")
        weaker = said.partition(wording.WEAKER_HEADING)[2].partition("\n\n")[0]
        self.assertIn(f"The TPM check no longer protects any secret of policy {self.policy()}", weaker)

        tpm_checks.await_lists(net, {self.policy(): "unchecked"})
        shown, text = self.protection()
        self.assertEqual(shown, {"protected": False, "policy_checked": False, "not_enforcing": []})
        self.assertIn("can be passed without an enrolled TPM", text)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
