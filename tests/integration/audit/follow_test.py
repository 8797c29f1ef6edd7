#!/usr/bin/python3
# follow_test: `audit report --follow` prints each grant, denial and document with its names, and loses none while it or a node is away.
import collections
import json
import os
import re
import signal
import subprocess
import time
import unittest

import control_proxy
import copies
import following
import installed
import world
from enfilade_ref import proto
from following import AUDITOR, once, select
from story import story
from world import until

installed.require("jq")

HSM_NODES = ("n1", "n2", "n3", "n4")
GRANT = 2
FILLED = 2500


@story
class Follow(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = cls.enterClassContext(following.AuditedTwoStages("follow", tpm=False))
        w.on("frank", "plan", "--export", "network.yaml")
        keys = ",".join(row["key"] for row in w.described["holders"] if row["name"] in ("bob", "carol"))
        w.on("frank", "policy", "new", "--defaults", "--name", "backups", "--approvers", keys, "--approvals", 1, "--out", "policies/backups.yaml")
        w.on("frank", "policy", "new", "--defaults", "--name", "others", "--workloads", "db-*", "--out", "policies/others.yaml")
        cls.feed = cls.enterClassContext(following.Feed(w))
        w.sign("alice", "bob", "frank", change=json.loads(w.on("frank", "plan", "network.yaml", "--json").out)["id"])
        w.settle()

    def put_and_open(self, name):
        self.w.on("frank", "secret", "put", name, "--policy", "frank", stdin=b"value")
        return self.open(name)

    def open(self, name):
        """Returns the stage and the node of each grant, from the workload's own report."""
        self.w.on("web-1", "secret", "get", name, "--report", "walk.json")
        visits = json.loads((self.w.home("web-1") / "walk.json").read_text())["walk"]["visits"]
        return [(visit["stage"], visit["node"]) for visit in visits if visit["result"] == "ok"]

    def await_grants(self, name, visits):
        return [self.feed.wait(event="grant", secret=name, stage=stage, node=node) for stage, node in visits]

    def logged_grants(self):
        entries = [(node, proto.unpack("Entry", one)) for node in HSM_NODES for one in copies.read_log(self.w, node, node).entries]
        return {(node, entry["index"]): entry["walk_id"].hex() for node, entry in entries if entry["type"] == GRANT}

    def step_1_grants_and_documents_have_their_names(self):
        grants = self.await_grants("shop/db", self.put_and_open("shop/db"))
        self.assertEqual({(one["workload"], one["version"], one["walk"]) for one in grants}, {("web-1", 1, grants[0]["walk"])})
        self.assertEqual({one["stage"] for one in grants}, {1, 2})
        self.w.on("frank", "secret", "rm", "shop/db", "--yes")
        self.feed.wait(event="document", action="remove", secret="shop/db")
        self.feed.wait(event="document", type="policy", name="backups", version=1)
        self.feed.wait(event="document", type="status")
        self.feed.wait(event="change", type="policy", name="backups", routine=False, combined=False)
        self.assertEqual(len(self.feed.events(action="put", secret="shop/db", version=1)), 1, "four nodes have logged it")
        self.assertEqual(collections.Counter(one["id"] for one in self.feed.events()).most_common(1)[0][1], 1)
        self.w.on(AUDITOR, "audit", "report", "--json")  # the details of other documents are no false ones

    def ask_for_approval(self, reason):
        w = self.w
        workload = self.enterContext(subprocess.Popen([world.BIN / "enfilade", "secret", "get", "shop/backup", "--reason", reason],
                                                      env=w.env_of("web-1"), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(workload.kill)
        return workload, until(lambda: re.search(rf"(?s).*request (\w+).*?{reason}", w.on("bob", "approve").out), 20, "bob sees the request")[1]

    def step_2_a_walk_is_printed_although_its_last_stage_has_logged_nothing(self):
        w = self.w
        w.on("frank", "secret", "put", "shop/backup", "--policy", "backups", stdin=b"value")
        workload, request = self.ask_for_approval("Rücksicherung")
        first = self.feed.wait(event="grant", secret="shop/backup", stage=1, workload="web-1")
        self.assertEqual(self.feed.events(walk=first["walk"], stage=2), [])

        w.on("bob", "approve", "yes", request)
        self.assertEqual(workload.wait(30), 0)
        approver, = self.feed.wait(event="grant", walk=first["walk"], stage=2)["approvers"]
        self.assertEqual((approver["name"].rsplit("/")[-1], approver["signature"], approver["reason"]), ("bob", "ok", "Rücksicherung"))

    def step_3_a_denial_has_its_names(self):
        workload, request = self.ask_for_approval("curiosity")
        self.w.on("carol", "approve", "no", request, "--comment", "not today")
        self.assertEqual(workload.wait(30), 3)
        denial = self.feed.wait(event="deny", code="refused", secret="shop/backup", workload="web-1", stage=2)
        self.feed.wait(event="grant", walk=denial["walk"], secret="shop/backup")
        self.assertEqual([one["comment"] for one in denial["approvers"]], ["not today"])
        self.assertIn(denial["address"], self.w.on(AUDITOR, "audit", "explain", denial["denial"]).out)

        self.w.on("frank", "secret", "put", "shop/other", "--policy", "others", stdin=b"value")
        self.w.on("web-1", "secret", "get", "shop/other", code=3)
        self.feed.wait(event="deny", secret="shop/other", version=1, workload="web-1", stage=1)

    def step_4_a_node_that_hangs_does_not_delay_the_others(self):
        self.w.on("frank", "secret", "put", "shop/fast", "--policy", "frank", stdin=b"value")
        os.kill(self.w.pid("n4"), signal.SIGSTOP)
        self.addCleanup(os.kill, self.w.pid("n4"), signal.SIGCONT)
        self.feed.wait(event="gap", cause="unreachable", node="n4")

        def delay_s():
            known = len(self.feed.events(secret="shop/fast", stage=2))
            self.open("shop/fast")
            began = time.monotonic()
            until(lambda: len(self.feed.events(secret="shop/fast", stage=2)) > known, 30, "the grant is printed")
            return time.monotonic() - began
        self.assertLess(world.patiently(delay_s, lambda seconds: seconds >= 10), 10)

    def step_5_an_absent_nodes_grant_is_provisional_until_it_returns(self):
        w, feed = self.w, self.feed
        copies.settle(w, HSM_NODES)
        feed.kill()
        visits = self.put_and_open("shop/away")
        stage, node = visits[0]
        copies.settle(w, HSM_NODES)
        w.kill(node)
        with open("/dev/full", "wb") as full:
            failed = subprocess.run([world.BIN / "enfilade", "audit", "report", "--follow", "--cursor", feed.cursor], env=feed.env, stdout=full,
                                    stderr=subprocess.DEVNULL, timeout=60, check=False)
        self.assertEqual(failed.returncode, 1)

        feed.start()
        walk = self.await_grants("shop/away", visits[1:])[0]["walk"]
        provisional = feed.wait(event="grant", node=node, walk=walk, provisional=True)
        self.assertEqual(select(once(w, code=4), event="gap")[0]["node"], node)
        feed.kill()
        w.node(node, "start")
        feed.start()
        self.assertEqual(feed.wait(event="grant", node=node, secret="shop/away", stage=stage)["id"] + "/provisional", provisional["id"])

    def step_6_it_has_exactly_the_logged_grants_and_the_same_ids_in_another_run(self):
        copies.settle(self.w, HSM_NODES)
        named = self.feed.events(event="grant", provisional=None)
        self.assertEqual({(one["node"], one["index"]): one["walk"] for one in named}, self.logged_grants())
        again = once(self.w, "--since", "1h")
        self.assertEqual({one["id"] for one in select(again, event="grant")}, {one["id"] for one in named})
        self.assertLessEqual({one["id"] for one in self.feed.events(event="document", action="put")}, {one["id"] for one in again})
        self.assertEqual(select(once(self.w), event="grant"), [])
        self.feed.kill()

    def step_7_what_it_cannot_do_is_refused_by_name(self):
        w, follow = self.w, ("audit", "report", "--follow")
        self.assertIn("`auditors`", w.on("frank", *follow, code=3).err)
        for option in (("--secret", "shop/db"), ("--node", "n1"), ("--without", "n1"), ("--offline",)):
            self.assertIn(f"combined with {option[0]}", w.on(AUDITOR, *follow, *option, code=2).err)
        self.assertIn("needs --follow", w.on(AUDITOR, "audit", "report", "--cursor", "x", code=2).err)
        self.assertIn("needs --follow", w.on(AUDITOR, "audit", "report", "--heartbeat", code=2).err)
        self.assertIn("--since", w.on(AUDITOR, *follow, "--until", "1h", code=2).err)
        w.on(AUDITOR, *follow, "--cursor", "no/such/cursor", code=2)
        w.on(AUDITOR, "secret", "put", "shop/db", stdin=b"x", code=3)

        saved, damaged = self.feed.cursor.read_bytes(), w.home(AUDITOR) / "damaged"
        for text in (b"", saved[:40], saved[:-1], saved[:100] + bytes([saved[100] ^ 1]) + saved[101:]):
            damaged.write_bytes(text)
            self.assertIn("is damaged", w.on(AUDITOR, *follow, "--cursor", damaged, code=2).err)
            self.assertEqual(damaged.read_bytes(), text)

    def through_proxy(self, node, change):
        usual = self.feed.directory / "client.yaml"
        config = usual.with_name("proxied.yaml")
        with control_proxy.serving(self.w, node, change) as path:
            config.write_text(f"{usual.read_text()}nodes:\n  - {{node: {node}, control: {path}}}\n")
            return once(self.w, "--since", "1h", "--config", config, code=5)

    def step_8_false_details_and_false_entries_are_not_printed(self):
        def rename(answer):
            for row in answer["salts"]:
                if row["salt"]:
                    row["details"] = proto.pack("EntryDetails", proto.unpack("EntryDetails", row["details"]) | {"device": "web-9"})

        def replace_walks(answer):
            for row in answer["entries"]:
                if (entry := proto.unpack("Entry", row["entry"]))["type"] == GRANT:
                    row["entry"] = proto.pack("Entry", entry | {"walk_id": bytes(len(entry["walk_id"]))})

        logged = self.logged_grants()
        node = next(iter(logged))[0]
        for edit in ((control_proxy.SALTS, "Salts", rename), (control_proxy.ENTRIES, "Entries", replace_walks)):
            events = self.through_proxy(node, control_proxy.editing(*edit))
            self.assertEqual({one["holder"] for one in select(events, event="altered")}, {node})
            self.assertEqual(select(events, workload="web-9"), [])
            self.assertIn("tampering", following.alerts(events))
            self.assertEqual({(one["node"], one["index"]): one["walk"] for one in select(events, event="grant")}, logged)

    def step_9_a_backlog_of_several_pages_is_complete_and_missing_names_are_a_gap(self):
        w = self.w
        w.kill("n1")
        following.fill(w, "n1", FILLED)
        w.node("n1", "start")
        copies.settle(w, HSM_NODES)
        events = once(w, "--cursor", self.feed.cursor, code=4)
        self.assertEqual(len({one["id"] for one in select(events, event="grant", policy_hash=following.FILLED_POLICY)}), FILLED)
        self.assertEqual({(one["node"], one["cause"]) for one in select(events, event="gap")}, {("n1", "unnamed")})
        self.assertIn("loss", following.alerts(events))
        self.assertEqual(once(w, "--cursor", self.feed.cursor), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
