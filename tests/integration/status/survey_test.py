# survey_test: `network status` on a key holder's own machine agrees with what workloads experience.
import json
import socket
import subprocess
import unittest

import connected
import many_envelopes
import replicas
import testnet
import wording
import world
from finding_names import findings_named
from story import story
from surveyed import Surveyed


def findings(report, name):
    return "\n".join(one["text"] for one in findings_named(report, name))


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.s = cls.enterClassContext(Surveyed("survey"))
        cls.w, cls.watcher = cls.s.w, cls.s.watcher


class Healthy(Case):
    def test_a_healthy_network(self):
        report = self.s.await_health()
        self.assertEqual({name: (row["state"], row["documents_state"]) for name, row in report["nodes"].items()},
                         {name: ("serving", "current") for name in self.w.entries})
        self.assertEqual([(one["name"], one["owner_name"], one["bears"], one["at_risk"]) for one in report["secrets"]],
                         [("db/password", "year.example/owner/dba", 1, False), ("", "year.example/owner/dba", 1, False),
                          ("shop/cards", "year.example/owner/shop", 1, False)])
        self.assertEqual([one["type"] for one in report["expiries"]], ["status", "inventory", "roster", "policy", "root"])
        self.assertIn("All 3 secrets can be opened, and the weakest tolerates 1 more node failure", self.watcher.run("network", "status").out)

    def test_the_signer_is_named_while_it_runs(self):
        self.assertEqual((self.s.report()["state"], self.s.report()["signer"]), ("warning", ""))
        holder = self.s.net.person("status")
        with subprocess.Popen([world.BIN / "enfilade", "signer"], env=holder.env, stderr=subprocess.DEVNULL) as signer:
            try:
                report = self.s.await_report(lambda r: r["signer"] != "", "the signer has the lease")
            finally:
                signer.terminate()
        self.assertNotIn("signer", findings(report, "*"))
        self.s.await_report(lambda r: r["signer"] == "", "the signer has given up the lease")

    def test_without_asks_what_if(self):
        secrets = json.loads(self.watcher.run("network", "status", "--envelopes", "--json", "--without", "n1", "--without", "n2", code=4).out)
        self.assertTrue(all(one["lacks"] > 0 for one in secrets), secrets)
        self.assertIn("no node 'n9'", self.watcher.run("network", "status", "--without", "n9", code=2).err)

    def test_a_key_without_a_role_is_told_so(self):
        done = self.s.net.person("stranger").run("network", "status", code=3)
        self.assertEqual(done.out, "")

    def test_a_local_configuration_keeps_its_report_and_can_ask_for_the_whole(self):
        self.assertEqual(sorted(self.w.status()), sorted(self.w.entries))
        before = sorted((self.w.net / "client").rglob("*")), sorted(self.w.tmp.iterdir())
        report = json.loads(self.w.run("network", "status", "--all", "--json", config="client").out)
        self.assertEqual(report["secret_count"], 3)
        self.assertEqual((sorted((self.w.net / "client").rglob("*")), sorted(self.w.tmp.iterdir())), before)
        self.assertIn("needs a client.yaml with `nodes`", self.watcher.run("network", "status", "--local", code=2).err)

    def test_watch_repeats_the_report(self):
        with subprocess.Popen([world.BIN / "enfilade", "network", "status", "--watch"], env=self.watcher.env, stdout=subprocess.PIPE) as watch:
            try:
                for _ in range(2):
                    while wording.ALL_FIVE_SERVE not in world.read_line(watch):
                        self.assertIsNone(watch.poll())
            finally:
                watch.kill()


@story
class Failures(Case):
    """The network recovers from each partition. The damage from step 6 on stays."""

    def step_1_an_isolated_node_does_not_close_secrets(self):
        with self.s.unplugged("peers", "n4"):
            mirrors = {"n1": 2, "n2": 2, "n3": 2, "n4": 0}
            report = self.s.await_report(lambda r: {node: r["nodes"][node].get("mirrors_connected") for node in mirrors} == mirrors,
                                         "every node has noticed that n4 is isolated")
            self.assertIn("cannot be opened", self.w.enfilade("network", "status").out, "the view of this host alone")
            self.assertEqual(self.w.enfilade("open", "unlock").out, testnet.SECRET)
            self.assertEqual((report["code"], report["state"], report["nodes"]["n4"]["state"]), (4, "degraded", "refusing"))
            self.assertEqual({(one["bears"], one["lacks"], *one["lost"]) for one in report["secrets"]}, {(0, 0, "n4")})
            text = self.watcher.run("network", "status", "--full", code=4).out
            self.assertNotIn("cannot be opened", text)
            self.assertIn("shop/cards, owned by year.example/owner/shop, tolerates no further node failure", text)

    def step_2_a_firewalled_first_stage_is_an_outage(self):
        with self.s.unplugged("workloads", "n1", "n2"):
            self.assertEqual(self.w.enfilade("open", "unlock").code, 4)
            self.assertEqual(self.w.enfilade("network", "status").code, 0, "the view of this host alone")
            report = self.s.report()
            self.assertEqual((report["code"], report["state"], report["nodes"]["n1"]["state"]), (4, "outage", "unreachable"))
            self.assertIn("other nodes are connected to it; check the firewall", report["nodes"]["n1"]["reason"])
            self.assertRegex(self.watcher.run("network", "status", "--envelopes", code=4).out,
                             r"unlock \(\w+\), owned by year.example/owner/dba, cannot be opened: stage gate needs 1 of its 2 members and has 0")

    def step_3_a_node_that_missed_a_status_lags(self):
        direct = replicas.Replicas(self.w)
        with self.s.unplugged("peers", "c1"):
            version = direct.version("c1", "status")
            for _ in range(2):  # the first may still travel on an open connection
                note = direct.signed(direct.next_text("n1", "status"), "status")
                direct.publish("n1", note)
                direct.await_everywhere(note, nodes=self.w.nodes)
            report = self.s.report()
            self.assertEqual((report["code"], report["nodes"]["c1"]["documents_state"]), (4, "behind"))
            self.assertIn(f"c1 lags behind: it has status {version} instead of {version + 2}", findings(report, "node-documents-behind"))

    def step_4_without_a_majority_it_still_reports(self):
        with self.s.unplugged("workloads", "n1", "n3", "c1"):
            report = self.s.report()
            self.assertEqual((report["code"], report["has_majority"], len(report["secrets"])), (4, False, 3))
        with self.s.unplugged("workloads", *self.w.entries):
            report = self.s.report()
            self.assertEqual((report["code"], report["state"]), (4, "outage"))
            self.assertIn("The secrets could not be listed", self.watcher.run("network", "status", code=4).out)

    def step_5_a_port_that_drops_everything_delays_the_report_only_once(self):
        self.w.localnet("kill", "c1")
        with socket.create_server((self.w.address("c1"), world.PORT)):
            done = connected.assert_awaits_no_timeout(lambda: self.s.watcher.run("network", "status", code=4))
        self.assertIn("c1 is unreachable", done.out)
        self.w.localnet("start", "c1", env=self.s.environment("c1"))
        self.s.await_health()

    def step_6_the_worst_of_many_secrets_is_found(self):
        direct = replicas.Replicas(self.w)
        notes = [direct.envelope(number) for number in range(1100)]
        fragile = direct.text.replace("need: 1", "need: 2", 1)
        notes.append(direct.sign(many_envelopes.with_fields(fragile, id="f" * 32)))
        for node in self.w.entries:
            direct.publish(node, *notes)
        report = self.s.report()
        self.assertEqual((report["secret_count"], len(report["secrets"])), (1104, 1104))
        self.assertEqual([one["id"] for one in report["secrets"] if one["at_risk"]], ["f" * 32])
        text = self.watcher.run("network", "status", "--without", "n3", code=None).out
        self.assertRegex(text, r"each of .* and \d{3,} more, owned by")
        self.assertLess(text.count("\n"), 60, text)

    def step_7_a_halted_policy_closes_its_secrets(self):
        self.s.net.person("status").run("document", "status", "--halt-policy", "plain")
        report = self.s.report()
        self.assertEqual(report["state"], "outage")
        self.assertIn("halted", report["secrets"][0]["reason"])

    def step_8_two_texts_of_one_status_are_a_disagreement(self):
        direct = replicas.Replicas(self.w)
        (self.w.dir / "unplug-c1").write_text("peers")
        text = direct.next_text("n1", "status")
        note = direct.signed(text, "status")
        direct.publish("n1", note)
        direct.await_everywhere(note, nodes=self.w.nodes)
        direct.publish("c1", direct.signed(replicas.revoking(text, "web-1"), "status"))
        report = self.s.report()
        self.assertIn({name for name, row in report["nodes"].items() if row["documents_state"] == "different"}, ({"c1"}, set(self.w.nodes)))
        self.assertRegex(findings(report, "node-documents-different"), r"disagrees with the other nodes: it has status \d+ with another text")


if __name__ == "__main__":
    unittest.main()
