#!/usr/bin/python3
# restores_test: imports and restores bring back what they can, name what they lose, and take nothing from a restored copy of the network.
import concurrent.futures
import datetime
import json
import re
import shutil
import socket
import time
import unittest

import yaml

import backups
import world
from founded import OPERATORS, Administered
from story import story
from world import until

NODES = tuple(OPERATORS)
DAY_S = 86400


@story
class Restores(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Administered("restores", tpm=False, fake_clock=True)
        cls.addClassCleanup(cls.w.close)

    def setUp(self):
        self.here = backups.storage(self.w, self.id().rsplit(".")[-1][:6])
        self.shared = self.here / "shared"
        self.shared.mkdir(parents=True)

    def put(self, name, value, policy="frank"):
        self.w.on("frank", "secret", "put", name, "--policy", policy, stdin=value.encode())

    def get(self, name, *options):
        return self.w.on("web-1", "secret", "get", name, *options, code=None).out

    def versions(self, name):
        history = json.loads(self.w.on("frank", "secret", "history", name, "--json").out)
        return [row["version"] for row in history["versions"] + history["removed"]]

    def destroy(self, name, *approvers):
        self.w.on("frank", "secret", "rm", name, "--yes")
        asked = self.w.on("frank", "secret", "destroy", name, "--yes", code=3)
        self.w.sign(*approvers, change=re.search(r"change sign ([0-9a-f]+)", asked.out + asked.err)[1])
        until(lambda: not self.versions(name), 20, f"{name} is destroyed")

    def change(self, edit, *signers):
        """Lets `edit` change the exported network file and the directory of policies, and has that signed."""
        w, home = self.w, self.w.home("alice")
        shutil.rmtree(home / "policies", ignore_errors=True)
        (home / "network.yaml").unlink(missing_ok=True)
        w.on("alice", "plan", "--export", "network.yaml")
        described = yaml.safe_load((home / "network.yaml").read_text())
        edit(described, home / "policies")
        (home / "network.yaml").write_text(yaml.safe_dump(described, sort_keys=False, width=1000))
        w.sign(*signers or ("alice", "bob"), change=json.loads(w.on("alice", "plan", "network.yaml", "--allow-outage", "--json").out)["id"])
        until(lambda: w.is_settled("alice"), 30, "the change is applied")

    def admit(self, *printed):
        def edit(described, _):
            for row in described["nodes"]:
                row.update(*[{"fingerprint": entry["fingerprint"]} for entry in printed if entry["node"] == row["name"]])
        self.change(edit)

    def on_all(self, action, nodes=NODES):
        with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
            return list(pool.map(action, nodes))

    def save_keys(self, label="keys", nodes=NODES):
        self.on_all(lambda node: self.w.node(node, "backup", "--plaintext", self.here / f"{label}-{node}"), nodes)

    def save_data(self, node, directory):
        directory.mkdir(exist_ok=True)
        self.w.node(node, "backup", "--data-only", directory)

    def lose(self, *nodes):
        for node in nodes:
            self.w.kill(node)
            shutil.rmtree(self.w.etc(node))

    def restore(self, **addresses):
        """Restores all hosts, and returns what the planner and the first signer were shown."""
        w = self.w
        for node in NODES:
            moved = ("--address", addresses[node]) if node in addresses else ()
            w.begin(node, "network", "restore", self.shared, "--keys", self.here / f"keys-{node}", *moved)
        shown = [w.on("c1", "plan", "--restore", self.shared, "--sign", "--yes").out]
        shown += [w.on(who, "change", "sign", self.shared / "restore.change").out for who in ("alice", "bob")]
        for node in NODES:
            w.finish(node)
        w.invitation = w.on("c1", "invite").out.strip()
        for who in ("alice", "bob", "frank"):
            w.on(who, "connect", w.invitation)
        return shown[:2]

    def step_1_an_administrator_who_knows_only_the_first_node_learns_the_remedy(self):
        w = self.w
        w.kill("c1")
        self.addCleanup(w.node, "c1", "start")
        self.assertIn("enfilade connect INVITATION", w.on("carol", "change", "list", code=4).err)
        w.on("carol", "connect", w.on("alice", "invite").out.strip())
        w.on("carol", "change", "list")

    def step_2_an_import_takes_versions_after_their_window(self):
        w = self.w

        def set_window(seconds):
            def edit(_, policies):
                policy = yaml.safe_load((policies / "frank.yaml").read_text())
                (policies / "frank.yaml").write_text(yaml.safe_dump(policy | {"recovery_window_s": seconds}, sort_keys=False))
            self.change(edit, "alice", "bob", "frank")

        self.put("shop/late", "late")
        self.put("shop/gone", "gone")
        until(lambda: self.save_data("n1", self.shared) or len(list(self.shared.glob("n1/envelopes/*"))) >= 2, 10, "the backup has both")
        self.destroy("shop/gone", "alice", "bob")
        w.on("frank", "secret", "rm", "shop/late", "--yes")
        set_window(1)
        until(lambda: not self.versions("shop/late"), 20, "the nodes have deleted it")
        set_window(30 * DAY_S)

        imported = w.node("n1", "import", self.shared)
        self.assertRegex(imported.err, "skipped .*version 1 of shop/gone was destroyed")
        self.assertIn("versions that came back: 1; skipped files: 1", imported.out)
        self.assertEqual(re.findall(r"(\S+) came back", imported.err), ["shop/late"])
        self.assertEqual(json.loads(w.node("n1", "import", self.shared, "--json").out)["versions_returned"], 0)
        self.assertEqual(self.get("shop/late"), "", "it returns as removed")
        w.on("frank", "secret", "restore", "shop/late")
        until(lambda: self.get("shop/late") == "late", 20, "the other nodes have copied it")
        w.on("frank", "secret", "restore", "shop/gone", code=2)

    def step_3_nothing_of_a_restored_copy_reaches_the_network(self):
        w = self.w
        self.put("shop/db", "real")
        self.assertEqual(self.get("shop/db"), "real")
        self.save_keys()
        self.save_data("n1", self.here / "mixed")
        for node in NODES:
            w.kill(node)
            w.etc(node).rename(w.dir / f"{node}-aside")

        self.restore()
        self.put("shop/db", "drill")
        self.assertEqual(self.get("shop/db"), "drill")
        shutil.copytree(w.etc("web-1"), self.here / "unpinned")
        w.on("web-1", "enroll", "--dir", w.etc("web-1"))  # this one pins the copy's root
        self.save_data("n1", self.here / "mixed")
        self.save_data("n1", self.here / "drill")
        shutil.copytree(w.home("alice") / ".config/enfilade/cache", self.here / "mixed/cache-alice")
        self.lose(*NODES)
        for node in NODES:
            (w.dir / f"{node}-aside").rename(w.etc(node))
        self.on_all(lambda node: w.node(node, "start"))
        w.invitation = w.on("c1", "invite").out.strip()

        with self.subTest("people"):
            for who in ("alice", "bob", "frank"):
                w.on(who, "connect", w.invitation, "--replace")
            self.put("shop/other", "put afterwards")
        for directory in (w.etc("web-1"), self.here / "unpinned"):
            with self.subTest("workloads", directory=directory.name):
                self.assertNotEqual(self.get("shop/db", "--config", directory / "client.yaml"), "real")
                w.on("web-1", "enroll", w.invitation, "--dir", directory, "--wait", "20s")
                self.assertEqual(self.get("shop/db", "--config", directory / "client.yaml"), "real")
        with self.subTest("import"):
            refused = w.node("n2", "import", self.here / "mixed").err
            self.assertRegex(refused, r"skipped \S+/cache-alice/roster.note: it comes from a restore")
            self.assertRegex(refused, r"skipped \S+/n1/envelopes/\S+: it comes from a restore")
            (self.here / "mixed/cache-alice").rename(self.here / "cache")
            shutil.copy(self.here / "cache/roster.note", self.here / "mixed")  # no root shows where this one comes from
            self.assertRegex(w.node("n2", "import", self.here / "mixed").err, "mixed/roster.note: it is newer than the node's")
            self.assertEqual(w.on("n2", "invite").out.strip(), w.invitation)
            self.assertEqual(self.get("shop/db"), "real")
        with self.subTest("a restore's plan"):
            w.jump(600)
            w.on("c1", "document", "status")
            both = shutil.copytree(self.here / "drill/n1", self.here / "both/drill").parent
            self.save_data("c1", both)
            self.assertRegex(w.on("c1", "plan", "--restore", both, code=2).err, r"both/drill/\S+ comes from a copy of the network")
            self.assertIn("comes from a copy", w.on("auditor", "node", "backup", "--check", both, code=5).err)
            options = ("--keys", self.here / "keys-n1", "--dir", w.etc("n6"), "--down", "n1", "--wait", "1s")
            self.assertIn("comes from a copy", w.on("n6", "network", "restore", both, *options, code=2).err)
        with self.subTest("envelopes without their roots"):
            self.save_data("n2", self.here / "rootless")
            shutil.copytree(self.here / "drill/n1/envelopes", self.here / "rootless/n2/envelopes", dirs_exist_ok=True)
            self.assertRegex(w.node("n2", "import", self.here / "rootless").err, r"skipped \S+/envelopes/\S+: it comes from a restore")
            self.assertEqual(self.get("shop/db"), "real")

    def step_4_the_host_of_the_signer_is_restored_at_a_new_address(self):
        w = self.w
        w.on("bob", "change", "list")  # he learns of the other nodes
        self.save_keys(nodes=("c1",))
        self.lose("c1")
        self.admit(w.begin("c1", "node", "restore", self.here / "keys-c1", "--address", f"{w.address('c2')}:{world.PORT}"))
        self.assertEqual(w.finish("c1")["state"], "serving")
        w.on("web-1", "enroll", "--dir", w.etc("web-1"))

    def step_5_a_restore_from_old_keys_names_its_losses(self):
        w, rotated = self.w, ("n1", "n2", "n3")  # one stage has only such members
        self.put("shop/before", "before")
        self.save_keys()
        self.admit(*self.on_all(lambda node: json.loads(w.node(node, "rotate", "keys", "--json").out), rotated))
        self.save_keys("newer", rotated)
        self.put("shop/after", "after")
        self.put("shop/discarded", "discarded")
        w.on("frank", "secret", "rm", "shop/discarded", "--yes")
        self.save_data("n1", self.shared)
        self.put("shop/large", "x" * 700000)
        self.save_data("n1", self.here / "later")
        cached = self.shared / "cache-frank/envelopes"  # a cache has no large values
        cached.mkdir(parents=True)
        for envelope in self.here.glob("later/n1/envelopes/*"):
            shutil.copy(envelope, cached / f"envelope-{envelope.name}")
        caches = {w.home(who) / ".config/enfilade/cache": self.here / f"cache-{who}" for who in ("alice", "bob")}
        for cache, copy in caches.items():
            shutil.copytree(cache, copy)
        self.admit(json.loads(w.node("n1", "retire-keys", "--json").out))
        w.node("n1", "destroy-keys", "--yes", "--lose-secrets")
        self.save_keys("destroyed", ("n1",))
        self.lose(*NODES)
        for cache, copy in caches.items():  # the roster without n1's old keys is lost too
            shutil.rmtree(cache)
            shutil.move(copy, cache)

        for shown in self.restore():
            with self.subTest("named"):
                self.assertEqual(re.findall(r"Secret (\S+) loses", shown).count("shop/after"), 1, shown)
                self.assertRegex(shown, r"shop/large loses its current version \d+: no backup has its large value")
                self.assertIn("shop/discarded loses its removed or withdrawn version", shown)
                self.assertNotIn("shop/before", shown)
                self.assertEqual(re.findall(r"key backup of (\w+) is older", shown), list(rotated))
        self.assertEqual((self.get("shop/before"), self.get("shop/after")), ("before", ""))
        self.destroy("shop/large", "alice", "bob")  # later backups would be incomplete

        self.put("shop/since", "since")
        self.lose("n1")
        entry = w.begin("n1", "node", "restore", self.here / "destroyed-n1")
        self.assertIn("n1 loses its shares of the versions that were put since", (w.home("n1") / "waiting.log").read_text())
        self.admit(entry)
        w.finish("n1")
        self.put("shop/since", "since")
        for node in rotated[1:]:
            self.lose(node)
            self.admit(w.begin(node, "node", "restore", self.here / f"newer-{node}"))
            w.finish(node)

        self.assertEqual((self.get("shop/after"), self.get("shop/since")), ("after", "since"))
        envelope = next(path.read_text() for path in self.shared.glob("n1/envelopes/*") if "shop/after" in path.read_text())
        stages = [{member["node"] for member in stage["members"]} for stage in yaml.safe_load(envelope.split("\n\n")[0])["stages"]]
        partner, = next(stage for stage in stages if "n1" in stage) - {"n1"}
        w.kill(partner)
        self.assertEqual(self.get("shop/after"), "after", "n1 serves with the keys of its newest backup")
        w.node(partner, "start")

        refused = w.node("n5", "restore", self.here / "keys-n1", w.invitation, "--down", "n1", "--wait", "1s", code=2)
        self.assertIn("other keys than this backup", refused.err)

    def step_6_a_restore_after_other_things_have_changed(self):
        w = self.w
        end = datetime.datetime.fromtimestamp(int(time.time()) + w.ahead_s + DAY_S, datetime.timezone.utc)

        def add_policy(_, policies):
            policy = yaml.safe_load((policies / "frank.yaml").read_text())
            (policies / "brief.yaml").write_text(yaml.safe_dump(policy | {"name": "brief", "expires": f"{end:%Y-%m-%dT%H:%M:%SZ}"}, sort_keys=False))

        def replace_carol(described, _):
            w.connect("dave")
            old, = (row for row in described["holders"] if row["name"] == "carol")
            described["removed"] = [f"key/{old['key']}"]
            old["key"] = w.described["holders"][-1]["key"]

        self.change(add_policy, "alice", "bob", "frank")
        self.put("shop/brief", "brief", "brief")
        self.put("shop/db", "kept")
        self.put("shop/destroyed", "destroyed")
        self.save_keys()
        w.invitation = w.on("c1", "invite").out.strip()
        w.on("carol", "connect", w.invitation)
        self.destroy("shop/destroyed", "alice", "carol")
        self.change(replace_carol)
        self.save_data("n1", self.shared)

        w.on("web-1", "enroll", w.invitation, "--dir", w.etc("web-1"))
        self.assertEqual(self.get("shop/db"), "kept")
        config = yaml.safe_load((w.etc("web-1") / "client.yaml").read_text())
        old_address = config.pop("config_servers")[0]["address"].split(":")[0]
        shutil.copytree(w.etc("web-1"), self.here / "serverless")
        (self.here / "serverless/client.yaml").write_text(yaml.safe_dump(config, sort_keys=False))
        self.lose(*NODES)
        w.jump(2 * DAY_S)
        self.restore(c1=f"{w.address('c3')}:{world.PORT}")

        with self.subTest("a destroyed version stays away"):
            self.assertEqual(self.versions("shop/destroyed"), [])
        with self.subTest("a policy that has ended keeps its secrets"):
            self.assertEqual(len(self.versions("shop/brief")), 1)
            self.assertEqual(self.get("shop/brief"), "")
        with self.subTest("a workload without config_servers"):
            self.assertEqual(self.get("shop/db", "--config", self.here / "serverless/client.yaml"), "kept")
        with self.subTest("a workload follows a server that has moved"):
            self.assertEqual(self.get("shop/db"), "kept")
            with socket.create_server((old_address, world.PORT)) as silent:
                self.assertEqual(self.get("shop/db"), "kept")
                silent.setblocking(False)
                self.assertRaises(BlockingIOError, silent.accept)

    def step_7_a_restore_after_eleven_years(self):
        w = self.w
        self.put("shop/old", "old")
        self.save_keys()
        identity = (w.etc("c1") / "identity.pem").read_text()
        was_restored = any(re.search(r"(?m)^version: \d+000000$", path.read_text()) for path in self.here.glob("keys-c1/data/*.note"))
        self.lose(*NODES)
        w.jump(11 * 366 * DAY_S)
        for shown in self.restore():
            self.assertEqual("have been through a restore" in " ".join(shown.split()), was_restored)
        self.assertEqual((w.etc("c1") / "identity.pem").read_text(), identity)
        self.assertEqual(len(self.versions("shop/old")), 1)


if __name__ == "__main__":
    unittest.main()
