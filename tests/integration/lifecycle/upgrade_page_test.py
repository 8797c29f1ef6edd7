#!/usr/bin/python3
# upgrade_page_test: a network of release 0.8 has that release's faults. Its people follow each instruction of upgrading.md, and then go back.
"""The machines have no systemd. tests/integration/packages runs the page's commands for it, and tests/integration/monitoring loads the alerts."""
import datetime
import json
import re
import sys
import textwrap
import unittest

import machines
import releases
import setup_page
import world
from setup_page import NAME, VALUE, Opening, blocks_of
from story import story

sys.path.append(str(world.TOP / "tests/integration/applications"))
from applications import Applications  # noqa: E402

PAGE = (world.TOP / "deploy/manual/upgrading.md").read_text()
WORKLOADS, APPROVERS, REPORT = map(textwrap.dedent, re.findall(r"(?ms)^ +```sh host\n(.*?)^ +```$", PAGE))
RESTART = "; ".join(re.search(r"without systemd, run `(.*?)` and then `(.*?)`", PAGE).groups())
FEED = re.search(r"(?m)^ExecStart=(.*)", (world.TOP / "deploy/systemd/enfilade-audit.service").read_text())[1]
PAIRS = "add --workloads web-2 --for shop/ --workloads mail-1 --for mail/"
SIGN = "enfilade sign release/app --in /etc/passwd >signature; openssl dgst -sha256 -verify old.pem -signature signature /etc/passwd"


@story
class UpgradePage(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with setup_page.programs_of("0.8"):
            cls.net = Applications(setup_page.page_of("0.8"))
        cls.addClassCleanup(cls.net.close)

    def install(self, programs):
        net = self.net
        with Opening(net):
            setup_page.replace_programs(net.programs, programs)
            for host in setup_page.ADDRESSES:
                net[host].run(RESTART, seconds=90)
                net.await_agreement("alice")
                net[host].run(f"cmp /proc/$(pidof enfilade-node)/exe - <{net[host].run('command -v enfilade-node').out.strip()}")
        net.do("alice", "audit verify", seconds=90)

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
        [check] = blocks_of("Before you begin", "upgrading")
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
