#!/usr/bin/python3
# upgrade_page_test: networks of releases 0.9 and 0.8 have those releases' faults. Their people follow the manual's upgrade, and then go back.
"""The machines have no systemd. tests/integration/packages runs the page's commands for it, and tests/integration/monitoring loads the alerts."""
import datetime
import json
import re
import sys
import textwrap
import unittest

import hardware_keys
import machines
import releases
import setup_page
import tpm_checks
import world
from finding_names import findings_named
from follower import Follower
from setup_page import NAME, VALUE, Opening, blocks_of
from story import story

sys.path.append(str(world.TOP / "tests/integration/applications"))
from applications import Applications  # noqa: E402

PAGE = (world.TOP / "deploy/manual/upgrading.md").read_text()
SECTION_08 = "If you used release 0.8 or earlier"
STEPS_08 = (world.TOP / "deploy/manual/reference/earlier-releases.md").read_text().split(f"\n## {SECTION_08}\n")[1].split("\n## ")[0]
WORKLOADS, APPROVERS, REPORT = map(textwrap.dedent, re.findall(r"(?ms)^ +```sh host\n(.*?)^ +```$", STEPS_08))
RESTART = "; ".join(re.search(r"without systemd, run `(.*?)` and then `(.*?)`", PAGE).groups())
FEED = re.search(r"(?m)^ExecStart=(.*)", (world.TOP / "deploy/systemd/enfilade-audit.service").read_text())[1]
PAIRS = "add --workloads web-2 --for shop/ --workloads mail-1 --for mail/"
SIGN = "enfilade sign release/app --in /etc/passwd >signature; openssl dgst -sha256 -verify old.pem -signature signature /etc/passwd"
ADD_WORKLOAD = "add --workloads web-2 --for shop/"


def release_under(heading):
    return re.search(r"%s_([\d.]+)\+", blocks_of(heading, "upgrading")[-1])[1]


class Fido2Applications(Applications, hardware_keys.Fido2Network):
    pass


class Upgrade(unittest.TestCase):
    release, network = "0.9", Applications

    @classmethod
    def setUpClass(cls):
        with setup_page.programs_of(cls.release):
            cls.net = cls.network(setup_page.page_of(cls.release))
        cls.addClassCleanup(cls.net.close)

    def install(self, programs, values=(VALUE,)):
        net = self.net
        with Opening(net, values):
            setup_page.replace_programs(net.programs, programs)
            for host in [name for name in net.machines if re.fullmatch(r"[cn]\d", name)]:
                net[host].run(RESTART, seconds=90)
                net.await_agreement("alice")
                net[host].run(f"cmp /proc/$(pidof enfilade-node)/exe - <{net[host].run('command -v enfilade-node').out.strip()}")
        net.do("alice", "audit verify", seconds=90)


class From09(Upgrade):
    level = 6

    def status(self):
        return json.loads(self.net.do("alice", "network status --json", seconds=90).out)

    def assert_runs(self, release):
        """The page's commands name the packages of the release that the nodes and the signers then report."""
        status = self.status()
        self.assertEqual({row["version"] for row in status["nodes"]}, {release})
        self.assertEqual({row["release"] + ".0" for row in status["signers"]}, {release})
        self.assertEqual(status["network_level"], self.level)

    def enforcing(self):
        return {tpm_checks.state(self.net, node)["enforces"] for node in tpm_checks.NODES}

    def step_1_release_0_9_keeps_older_values_from_a_workload_that_is_added_after_a_fit(self):
        net = self.net
        net.new_node("n5", "bob")
        net.agree("add --nodes n5=bob")
        net.agree("add --fit shop/")
        net.new_workload("web-2")
        net.agree(ADD_WORKLOAD)
        self.assertEqual(net.opens("web-2").code, 3)

    def step_2_workloads_open_during_the_upgrade(self):
        self.install(world.BIN)
        self.assert_runs(release_under("Upgrade the nodes"))

    def step_3_the_hosts_only_count_until_their_operators_switch_the_check_on(self):
        self.assertEqual(self.enforcing(), {False})
        self.assertTrue(findings_named(self.status(), "tpm-check-off"))
        with Opening(self.net):
            self.net.follow_block(blocks_of("The TPM check", "guides/maintenance")[0])
        self.assertEqual(self.enforcing(), {True})

    def step_4_the_repeated_add_opens_the_older_values(self):
        self.net.agree(ADD_WORKLOAD)
        self.assertEqual(self.net.opens("web-2").out, VALUE)

    def step_5_the_way_back_keeps_secrets_and_a_pending_change(self):
        net = self.net
        net.put("shop/upgraded")
        net.do("alice", "remove web-2", seconds=90)
        net.follow_block(blocks_of("Go back", "upgrading")[0])
        self.install(releases.programs("0.9"))
        self.assert_runs(release_under("Go back"))

        self.assertTrue(net.can_open("web-1", "shop/upgraded"))
        net.agree("remove web-2", ("carol",))
        self.assertEqual(net.opens("web-2").code, 3)

    def step_6_after_another_upgrade_the_hosts_only_count(self):
        self.install(world.BIN)
        self.assertEqual(self.enforcing(), {False})


@story
class From09AtLevel6(From09):
    pass


@story
class From09AtLevel9(From09):
    network, level = Fido2Applications, 9


@story
class ReplacedUnder09(Upgrade):
    def step_1_release_0_9_removes_a_working_node_that_has_a_share_of_an_older_version(self):
        net = self.net
        net.new_node("n5", "carol")
        for who in ("alice", "carol"):
            self.assertEqual(net.attempt("add --replace n3=n5 --nodes n5=carol", who).code, 0)
        world.until(lambda: "enfilade repair" in net.do("c1", "change apply --wait 1s", code=None).err, 60, "the replacement waits for the repair")
        net.put(NAME)
        net.do("c1", "change apply", seconds=90)
        net.machines.pop("n3").power_off()
        net.await_agreement("alice")

    def step_2_after_the_upgrade_a_repair_rebuilds_that_share(self):
        net = self.net
        self.install(world.BIN, values=(f"value of {NAME}",))
        [check] = re.findall(r"`enfilade (repair .*?)`", PAGE)
        self.assertIn("Shares left: 1", net.do("carol", check, code=3).out)
        Follower(net).finish("carol", "enfilade repair")
        net.do("carol", check)

    def step_3_the_older_version_opens_while_another_member_is_down(self):
        self.net["n1"].power_off()
        self.assertEqual(self.net.opens(name=f"{NAME} --version 1").out, VALUE)


@story
class From08(Upgrade):
    release = "0.8"

    def step_1_release_0_8_gives_secrets_to_the_wrong_workloads(self):
        net = self.net
        net.agree("add --team mail/=carol --team glass/=carol --approvers glass/=alice,bob,carol")
        for name in ("web-2", "mail-1"):
            net.new_workload(name)
        net.agree(PAIRS)
        net.put("glass/root", "--policy carol")
        net.learn_owners("web-1")
        self.assertTrue(net.can_open("mail-1", NAME))
        self.assertTrue(net.can_open("web-1", "glass/root"))

    def step_2_it_has_an_imported_signing_key(self):
        net = self.net
        net.new_person("erin")
        net.agree("add --team release/=erin", ("alice", "bob", "erin"))
        net.export("erin")
        net["erin"].run("cd exported; enfilade policy new --defaults --name keys --needs 1,1 --operations sign --workloads web-1 >policies/keys.yaml")
        net.agree_to_plan("exported/network.yaml", ("erin", "alice", "bob"))
        net["n3"].run("openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 -out project.pem")
        line = net.do("n3", "node key release/app --policy keys --import project.pem")
        net.do("erin", f"secret put release/app --token-key {line.out}")
        net["web-1"].run(f"enfilade enroll; enfilade sign release/app --public >old.pem; {SIGN}")

    def step_3_the_check_before_the_upgrade_finds_a_deleted_status_key(self):
        [check] = blocks_of(SECTION_08, "reference/earlier-releases")
        self.net.follow_block(check)
        self.net["n2"].run("mv /etc/enfilade/keys/status.pem .")
        self.net.follow_block(check.replace("c1, ", ""), code=2)
        self.net["n2"].run("mv status.pem /etc/enfilade/keys")

    def step_4_workloads_open_during_the_upgrade(self):
        self.install(world.BIN)
        self.net["web-1"].run(SIGN)

    def step_5_the_wrong_workload_is_found_and_loses_the_prefix(self):
        net = self.net
        show, remove = re.findall(r"(?m)^# on .*\n.*\n", WORKLOADS)
        self.assertIn("mail-1", net.follow_block(show))
        net.follow_block(remove)
        net.await_agreement("alice")
        self.assertNotIn("mail-1", net.follow_block(show))
        self.assertFalse(net.can_open("mail-1", NAME))

    def step_6_the_secret_returns_to_its_approvers(self):
        self.assertRegex(self.net.follow_block(APPROVERS.replace(" N\n", " 2\n")), "warning .*current value of glass/root.*--policy glass")
        self.net.await_agreement("alice")
        self.assertNotIn("current value of", self.net.do("carol", "network status").out)
        for version in ("", " --version 1"):
            self.assertEqual(self.net.opens(name=f"glass/root{version}").code, 3)

    def step_7_a_repeated_report_has_the_openings_from_before_the_upgrade(self):
        self.assertRegex(self.net.follow_block(REPORT), r"(?m)^ +1 .* glass/root")

    def step_8_the_feed_starts(self):
        net = self.net
        net.follow_block(blocks_of("8. Start the feed", "setup")[0].removesuffix("# on c1\nsystemctl enable --now enfilade-audit\n"))
        net.await_agreement("alice")
        feed = net["c1"].start(f"{FEED} & until [ -e stop ]; do sleep 0.2; done; kill $!")
        world.until(lambda: "heartbeat" in feed.output(), 10, "the feed has started")
        net.new_person("dave")
        net.agree("add --auditors dave")
        world.until(lambda: "dave" in feed.output(), 15, "the feed has the change")
        net["c1"].run("touch stop")
        feed.wait()

    def step_9_a_repeated_erasure_erases(self):
        net = self.net
        [erase] = blocks_of("Erasing names", "reference/logs")
        date = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
        for node in ("n1", "n2", "n3", "n4"):
            net.do(node, "node stop")
            net[node].run(erase.replace("--before DATE", "--below 0"), code=2)
            net[node].run(erase.replace("DATE", date))
            net.do(node, "node start", seconds=90)
        self.assertNotRegex(net.follow_block(REPORT, code=None), r"(?m)^ +1 .* glass/root")

    def step_a_scripts_that_relied_on_the_faults_stop(self):
        self.assertEqual(self.net.attempt(PAIRS).code, 2)
        self.net.put("glass/root", "--policy carol", code=3)

    def step_b_the_way_back_keeps_secrets_and_imported_keys(self):
        net = self.net
        self.assertEqual(json.loads(net.do("alice", "change list --json").out)["changes"], [])
        net.put("shop/upgraded")
        self.install(releases.programs("0.8"))

        net["web-1"].run(SIGN)
        self.assertEqual(net.opens().out, VALUE)
        self.assertTrue(net.can_open("web-1", "shop/upgraded"))
        self.assertFalse(net.can_open("mail-1", NAME))
        net.agree("remove web-2")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
