#!/usr/bin/python3
# nodes_test: all nodes end with the same secrets after a removal from a team, whether they were running, off, new or restored.
import concurrent.futures
import json
import shutil
import unittest

import backups
from story import story
from team_nodes import NODES, TeamNodes
from world import until

LARGE = "late" * 100_000
HUGE = 2 ** 62
VALUES = {"shop/kept": "by frank", "shop/late": "early", "shop/spared": "second", "shop/huge": "by heidi"}


@story
class Removal(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = TeamNodes("removal", tpm=False)
        cls.addClassCleanup(cls.w.close)

    def assert_settled(self, nodes=NODES):
        w = self.w
        until(lambda: all(w.listed(node) == w.listed("c1") for node in nodes), 20, "the nodes have the same documents")
        self.assertEqual({name: w.get(name) for name in VALUES}, VALUES)
        w.on("web-1", "secret", "get", "shop/gone", code=2)
        self.assertNotEqual(w.on("web-1", "secret", "get", "shop/spared", "--version", 1, code=None).code, 0)
        for node in nodes:
            skipped = [one["text"] for one in w.ask(node, "HealthGet", {}, "Health")["left_out"]]
            self.assertEqual([text for text in skipped if "status.note: has expired" not in text], [], "a restore leaves such a file")

    def step_1_frank_works_on_while_his_removal_is_pending(self):
        w = self.w
        for who, name, value in (("frank", "shop/kept", "by frank"), ("frank", "shop/gone", "gone"), ("heidi", "shop/late", "early"),
                                 ("heidi", "shop/huge", "by heidi"), ("ci", "shop/spared", "first"), ("ci", "shop/spared", "second"),
                                 ("heidi", "shop/held", "held")):
            w.put(who, name, value)
        w.on("frank", "secret", "rm", "shop/gone", "--yes")
        w.on("heidi", "secret", "withdraw", "shop/spared", "--before", 2)
        w.plan_removal("frank")

        w.put("frank", "shop/late", LARGE, "--allow-outage")
        w.on("frank", "secret", "rm", "shop/spared", "--yes")
        envelope = w.envelope("shop/huge")
        huge = [w.copy_of(envelope, "frank", generation=HUGE), w.removal_of(envelope, "frank", HUGE + 1)]
        with w.line("n4", "frank") as line:
            self.assertEqual(line.publish(*huge), ["ok", "ok"])
        w.await_listed(*huge)

        envelope = w.envelope("shop/held")
        for number in range(2, 20):  # more than the nodes remember
            for node in NODES:
                with w.line(node, "frank") as line:
                    self.assertEqual(line.publish(w.removal_of(envelope, "frank", number)), ["ok"])

    def step_2_the_removal_undoes_that_and_ends_his_session(self):
        w = self.w
        w.kill("n3")
        with w.line("n1", "frank") as line:
            w.sign("alice", "bob", is_forced=True)
            w.settle()
            until(lambda: line.ask("ViewGet")[0] == "refused", 10, "the open session has no rights")
        self.assert_settled([node for node in NODES if node != "n3"])

    def step_3_a_node_that_was_off_follows(self):
        w = self.w
        w.node("n3", "start")
        self.assert_settled()
        for node in NODES:
            self.assertEqual(len(w.listed(node, set_aside=1)), 5)
            named = sorted(one["text"] for one in w.ask(node, "HealthGet", {}, "Health")["set_aside"])
            self.assertEqual(named, ["shop/held", "shop/huge", "shop/late"])
            closed = [one for one in w.ask(node, "SecretsGet", {"all_versions": 1}, "Secrets")["versions"] if one["delete_ms"]]
            self.assertEqual([one["generation"] for one in closed], [1, 1], "shop/gone, and the first version of shop/spared")

    def step_3a_a_planted_backup_cannot_choose_what_is_adopted(self):
        w = self.w
        [genuine] = [one for one in w.ask("n1", "SecretsGet", {"set_aside": 1}, "Secrets")["versions"] if one["generation"] == HUGE]
        planted = backups.storage(w, "planted/aside")
        (planted / "other.note").write_text(w.copy_of(w.fetch("n1", "envelope", hash=genuine["hash"])[0], "frank", operation="other"))
        for node in NODES:
            w.node(node, "import", planted.parent)
        self.assertEqual(w.on("heidi", "secret", "restore", "shop/huge", "--adopt", HUGE, "--json", code=None).error, "equivocation")
        self.assert_settled()

    def step_4_a_large_value_can_be_adopted_after_a_restart(self):
        w = self.w
        for node in NODES:
            w.kill(node)
        with concurrent.futures.ThreadPoolExecutor(len(NODES)) as pool:  # each waits for a majority
            list(pool.map(lambda node: w.node(node, "start"), NODES))
        until(lambda: not any(w.ask(node, "ViewGet", {}, "View")["is_catching_up"] for node in NODES), 30, "all have caught up")
        until(lambda: w.ask("c1", "PayloadsGet", {}, "Payloads")["held"], 10, "c1 knows that the payload is still needed")
        self.assert_settled()

        w.on("heidi", "secret", "restore", "shop/late", "--adopt", 2)
        VALUES["shop/late"] = LARGE
        self.assert_settled()

    def step_5_members_go_on_above_his_numbers(self):
        w = self.w
        self.assertGreater(json.loads(w.put("ci", "shop/huge", LARGE + "r", "--json").out)["version"], HUGE + 1)
        w.on("heidi", "secret", "rm", "shop/huge", "--yes")
        w.on("heidi", "secret", "restore", "shop/huge")
        VALUES["shop/huge"] = LARGE + "r"

        self.assertNotEqual(w.on("web-1", "secret", "get", "shop/held", code=None).code, 0)
        w.on("heidi", "secret", "rollback", "shop/held", 1)
        VALUES["shop/held"] = "held"
        self.assert_settled()
        self.assertEqual(w.ask("n1", "HealthGet", {}, "Health")["set_aside_count"], 0)

    def step_6_a_new_node_copies_what_the_list_keeps(self):
        self.w.join("c2")
        self.w.change("alice", "bob", planner="alice")
        self.assert_settled([*NODES, "c2"])

    def step_7_a_restored_network_has_the_removal(self):
        w, nodes, shared = self.w, [*NODES, "c2"], backups.storage(self.w, "shared")
        for node in nodes:
            w.node(node, "backup", "--plaintext", w.dir / f"keys-{node}")
        w.node("c1", "backup", "--data-only", shared)
        late = w.removal_of(w.envelope("shop/kept"), "frank", 9)
        for node in nodes:
            w.kill(node)
            shutil.rmtree(w.etc(node))

        for node in nodes:
            w.begin(node, "network", "restore", shared, "--keys", w.dir / f"keys-{node}")
        w.on("c1", "plan", "--restore", shared, "--sign", "--yes")
        w.sign("alice", "bob", change=shared / "restore.change")
        for node in nodes:
            w.finish(node)
        self.assert_settled(nodes)
        with w.line("n1") as line:
            self.assertEqual(line.publish(late), ["revoked"])


if __name__ == "__main__":
    unittest.main()
