#!/usr/bin/python3
# follow_changes_test: `audit report --follow` continues when nodes, clocks and logs change, and names what it can no longer get.
import concurrent.futures
import json
import shutil
import unittest

import control_proxy
import copies
import following
from enfilade_ref import proto
from following import once, select
from story import story
from world import until

HSM_NODES = ("n1", "n2", "n3", "n4")
NODES = ("c1", *HSM_NODES)
HOUR = 3600


def on_all(action):
    with concurrent.futures.ThreadPoolExecutor(len(NODES)) as pool:
        list(pool.map(action, NODES))


@story
class Changes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(following.AuditedTwoStages("follow-changes", tpm=False, fake_clock=True))
        cls.feed = cls.enterClassContext(following.Feed(cls.w))

    def put_and_open(self, name):
        w = self.w
        until(lambda: w.on("frank", "secret", "put", name, stdin=b"value", code=None).code == 0, 30, "the secret is put")
        until(lambda: w.on("web-1", "secret", "get", name, code=None).code == 0, 30, "the secret opens")

    def is_printed(self, name):
        self.put_and_open(name)
        for wanted in ({"action": "put"}, {"event": "grant", "stage": 1}, {"event": "grant", "stage": 2}):
            self.feed.wait(20, secret=name, **wanted)

    def restart(self, later_s=0, while_stopped=lambda: None):
        for node in NODES:
            self.w.kill(node)
        while_stopped()
        self.w.behind_s -= later_s
        self.w.jump(0)
        on_all(lambda node: self.w.node(node, "start"))

    def step_1_a_node_joins_and_leaves(self):
        w = self.w
        w.join("n5")
        w.change("alice", "bob")
        self.feed.wait(20, event="start", node="n5")
        w.on("frank", "secret", "put", "shop/joined", "--policy", "frank", stdin=b"value")
        self.feed.wait(20, event="document", secret="shop/joined")
        self.assertEqual(self.feed.events(event="document", node="n5"), [], "it has logged the older documents again")
        self.feed.wait(event="document", type="roster", version=3)
        w.describe("nodes", "n5")
        w.plan("c1", "--allow-removals")
        w.sign("alice", "bob")
        w.settle()
        w.kill("n5")
        self.is_printed("shop/left")
        self.assertEqual({one["cause"] for one in self.feed.events(event="gap")} - {"unreachable"}, set())
        self.assertTrue(select(once(w, "--since", "1h"), event="start", node="n5"), "a mirror has the log of the node that left")

    def step_2_the_login_expires(self):
        self.w.jump(2 * HOUR)
        self.is_printed("shop/later")

    def step_3_a_node_that_shows_an_old_checkpoint_hides_nothing(self):
        w, config = self.w, self.feed.directory / "proxied.yaml"
        old = {node: copies.newest_note(w, node, node) for node in HSM_NODES}
        self.is_printed("shop/withheld")
        grant = self.feed.wait(event="grant", secret="shop/withheld")
        node = grant["node"]

        def is_recorded():
            w.jump(60)
            entries = [proto.unpack("Entry", one) for other in HSM_NODES for one in copies.read_log(w, other, other).entries]
            return any(item["node"] == node and item["size"] > grant["index"] for entry in entries for item in entry["items"])

        def withhold(answer):
            if f"/{node}/log\n".encode() in answer["checkpoint"]:
                answer["checkpoint"] = old[node]

        until(is_recorded, 20, "another log records the grant")
        with control_proxy.serving(w, node, control_proxy.editing(control_proxy.ENTRIES, "Entries", withhold)) as path:
            config.write_text(f"{config.with_name('client.yaml').read_text()}nodes:\n  - {{node: {node}, control: {path}}}\n")
            events = once(w, "--since", "1h", "--config", config, code=4)
        self.assertTrue(select(events, id=grant["id"] + "/provisional"))
        self.assertEqual({one["node"] for one in select(events, event="gap")}, {node})

    def step_4_the_clock_is_reset_to_before_the_start(self):
        w, cursor = self.w, ("--cursor", "begun-in-the-future")
        self.restart(10 * HOUR)
        self.is_printed("shop/future")
        copies.settle(w, HSM_NODES)
        once(w, *cursor)

        self.restart(-10 * HOUR)
        w.planned = json.loads(w.on("alice", "plan", "--reset-clock", "--sign", "--yes", "--json").out)["id"]
        w.sign("bob")
        self.feed.wait(30, event="clock", node="n1")
        self.is_printed("shop/present")
        copies.settle(w, HSM_NODES)
        self.assertTrue(select(once(w, *cursor), event="grant", secret="shop/present"))

    def step_5_a_rewritten_log_is_an_error_and_the_feed_continues_in_it(self):
        w, cursor = self.w, ("--cursor", "rewritten")
        self.restart(while_stopped=lambda: on_all(lambda node: shutil.copytree(w.state(node) / "store", w.home(node) / "snapshot")))
        self.is_printed("shop/hidden")
        copies.settle(w, HSM_NODES)
        once(w, *cursor)
        self.assertEqual(self.feed.events(event="altered"), [])

        def roll_back(node):
            shutil.copytree(w.home(node) / "snapshot", w.state(node) / "store", dirs_exist_ok=True)

        self.restart(while_stopped=lambda: on_all(roll_back))
        self.is_printed("shop/rewritten")
        for node in HSM_NODES:
            self.feed.wait(event="altered", node=node, holder=node)
        self.assertIn("ALTERED", self.feed.err.read_text())
        self.assertTrue(select(once(w, *cursor, code=5), event="grant", secret="shop/rewritten"))
        once(w, *cursor)

    def step_6_entries_that_were_pruned_meanwhile_are_a_gap(self):
        w = self.w
        w.described["retention_days"] = 1
        w.change("alice", "bob")
        self.feed.kill()

        def first_entry():
            w.jump(20)
            return copies.ask(w, "n1", "LogGet", {"author": "n1", "from": 0, "count": 1})["from"]

        self.restart(while_stopped=lambda: following.fill(w, "n1", 600))
        copies.settle(w, HSM_NODES)
        w.jump(26 * HOUR)
        first = until(first_entry, 60, "n1 has pruned")
        self.feed.start()
        self.assertIn(f"before number {first} ", self.feed.wait(20, event="gap", cause="pruned", node="n1")["text"])
        self.feed.wait(event="grant", node="n1", index=first)
        self.is_printed("shop/pruned")
        self.assertTrue(select(once(w, "--since", "3d", code=4), cause="pruned", node="n1"))

    def step_7_a_restore_is_a_gap(self):
        w, shared = self.w, self.w.dir / "shared"
        shared.mkdir()
        altered = self.feed.events(event="altered")
        on_all(lambda node: w.node(node, "backup", "--plaintext", w.dir / f"keys-{node}"))
        for node in NODES:
            w.kill(node)
            shutil.rmtree(w.etc(node))
        for node in NODES:
            w.begin(node, "network", "restore", shared, "--keys", w.dir / f"keys-{node}")
        w.on("c1", "plan", "--restore", shared, "--sign", "--yes")
        w.sign("alice", "bob", change=shared / "restore.change")
        for node in NODES:
            w.finish(node)

        self.is_printed("shop/restored")
        for node in HSM_NODES:
            self.feed.wait(event="gap", cause="restored", node=node)
        self.assertEqual(self.feed.events(event="altered"), altered)


if __name__ == "__main__":
    unittest.main(verbosity=2)
