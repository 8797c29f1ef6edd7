#!/usr/bin/python3
# every_kind_test: every kind of secret and version goes through a backup and the loss of all hosts, and then opens for the same workloads.
"""The hosts are lost while a policy is halted and the replacement of n4 waits for its repair. The backups of keys are older than c1's
backup of the data, and have an earlier state."""
import concurrent.futures
import json
import re
import shutil
import unittest

import adding
import backups
import every_kind
import repairs
import world
from every_kind import BRIDGE_KEY, FILES, ORDERS, EveryKind, digest
from story import story
from team_nodes import NODES
from world import until

HOSTS = (*NODES, "n5")
# The version that each workload gets by the name alone. It gets no other secret that way.
CURRENT = {
    "web-1": {f"shop/{name}": 1 for name in ("plain", "binary", "blank", "nul", "large", "ending", "kept", "written", "rolled", "late")} |
             {f"shop/{name}": 2 for name in ("several", "withdrawn", "destroyed")} | {"shop/returned": 4},
    "stage-1": {"shop/staged": 1} | {f"shop/moved-{number}": 3 for number in range(ORDERS)},
    "web-2": {},
}


def without_deletions(history):
    """The time for which a removed version can be restored begins again."""
    return history | {"removed": [row | {"restorable_until": None} for row in history.get("removed", [])]}


@story
class Everything(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = EveryKind("every-kind")
        cls.addClassCleanup(cls.w.close)
        cls.shared = backups.storage(cls.w, "shared")
        cls.before = {}

    def histories(self):
        owners = {"shop": "heidi", "pay": "ivan", "release": "judy"}
        return {name: without_deletions(json.loads(self.w.on(owners[name.partition("/")[0]], "secret", "history", name, "--json").out))
                for name in self.w.names if not name.startswith("lab/")}

    def assert_opens(self, workload, name, version, *, by_number=False):
        self.assertEqual(self.w.outcome(workload, name, version if by_number else None), digest(self.w.values[name, version]), name)

    def assert_same(self, after, before):
        changed = [f"{key}: {before[key]} has become {after[key]}" for key in before if after[key] != before[key]]
        self.assertFalse(changed, "\n".join(changed))

    def assert_unpacks(self, w, directory):
        w.on("web-1", "secret", "get", "shop/files", "--to", directory)
        self.assertEqual({path: (w.home("web-1") / directory / path).read_bytes() for path in FILES}, FILES)

    def assert_decrypts(self, w):
        with every_kind.bridge(w) as bridge:
            self.assertEqual([bridge.decrypt(BRIDGE_KEY, text) for text in self.w.ciphertexts.values()], list(self.w.ciphertexts))

    def step_1_everything_is_put(self):
        w = self.w
        w.put_values()
        w.put_keys()
        for node in NODES:
            backups.save_keys(w, node)
        w.put_histories()
        w.set_aside()
        w.take_over_and_halt()

        w.join("n5")
        for who in ("alice", "bob"):
            adding.run(w, who, "add --replace n4=n5 --nodes n5=op5", "n5")
        w.finish("n5")
        backups.save_keys(w, "n5")
        w.put_changed_rules()
        until(lambda: w.outcome("web-1", "shop/expired") == "expired", 10, "shop/expired has expired")

        self.before.update(opens=w.survey(), histories=self.histories(), key=w.on("web-2", "sign", "release/app", "--public").out)
        opened = {(workload, name): result for (workload, name, version), result in self.before["opens"].items()
                  if version is None and result.startswith("sha256:") and name not in ("shop/files", "release/app")}
        self.assertEqual(opened, {(workload, name): digest(w.values[name, version]) for workload in CURRENT for name, version in CURRENT[workload].items()})

    def step_2_all_hosts_are_lost_and_restored(self):
        w = self.w
        identity = w.dir / "backup.key"
        identity.touch(0o600)
        identity.write_bytes(backups.identity())
        until(lambda: w.node("c1", "backup", "--data-only", self.shared, code=None).code == 0, 20, "c1 has saved the data")
        w.on("alice", "node", "backup", "--check", self.shared)

        for node in HOSTS:
            w.kill(node)
            shutil.rmtree(w.etc(node))
        for node in HOSTS:
            w.begin(node, "network", "restore", self.shared, "--keys", "keys.age", "--identity", identity)
        w.on("c1", "plan", "--restore", self.shared, "--sign", "--yes")
        w.sign("alice", "bob", change=self.shared / "restore.change")
        for node in HOSTS:
            w.finish(node)
        w.settle()

    def step_3_the_same_versions_open_for_the_same_workloads(self):
        w = self.w
        with self.subTest("what opens"):
            self.assert_same(w.survey(), self.before["opens"])
        with self.subTest("the states"):
            self.assert_same(self.histories(), self.before["histories"])
        self.assert_unpacks(w, "restored")
        self.assert_decrypts(w)

        (w.home("web-2") / "public.pem").write_text(self.before["key"])
        sign = f"{world.BIN}/enfilade sign release/app --in public.pem >signature"
        done = world.execute(["sh", "-c", f"{sign} && openssl dgst -sha256 -verify public.pem -signature signature public.pem"], w.env_of("web-2"),
                             cwd=w.home("web-2"))
        self.assertEqual(done.code, 0, done.err)

    def step_4_a_plain_repair_finishes_the_replacement(self):
        w = self.w
        change = json.loads(w.on("alice", "plan", "--lift-halt", "policy/erin", "--sign", "--yes", "--json").out)["id"]
        w.sign("bob", change=change)
        w.settle()

        def repair():
            done = w.on("alice", "repair", "--json", code=None)
            for row in repairs.report(done)["consents"]:
                w.node(row["node"], *repairs.consent_words(row["command"])[1:])
            return done.code == 0

        until(repair, 60, "no share is left")
        left = repairs.report(w.on("alice", "repair", "--replace", "n4", "--dry-run", "--json"))
        self.assertEqual((left["repaired"], left["set_aside"]), (0, 0))
        adding.agree(w, ("alice", "bob"), "remove n4")
        w.kill("n4")

    def step_5_what_was_closed_opens_again(self):
        w = self.w
        for name, version in (("shop/late", 2), ("shop/planted", 1)):
            w.on("heidi", "secret", "restore", name, "--adopt", version)
            self.assert_opens("web-1", name, version)
        w.on("heidi", "secret", "restore", "shop/held", "--adopt", 2, "--earlier", "withdraw")
        self.assert_opens("stage-1", "shop/held", 2)

        for name in ("shop/removed", "shop/withdrawn"):
            w.on("heidi", "secret", "restore", name)
            self.assert_opens("web-1", name, 1, by_number=True)
        w.on("heidi", "secret", "rollback", "shop/rolled", 2)
        self.assert_opens("web-1", "shop/rolled", 2)
        self.assertNotEqual(w.on("heidi", "secret", "restore", "shop/destroyed", code=None).code, 0)

        said = w.on("dave", "secret", "restore", "lab/removed", code=3)
        w.sign("alice", "bob", change=re.search(r"enfilade change sign (\w+)", said.out + said.err)[1])
        w.settle()
        for name in ("lab/former", "lab/removed"):
            self.assert_opens("web-2", name, 1)

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            opening = pool.submit(w.on, "web-2", "secret", "get", "pay/card")
            [request] = until(lambda: json.loads(w.on("alice", "approve", "--json").out), 20, "the request waits")
            for who in ("alice", "bob"):
                w.on(who, "approve", "yes", request["id"])
            self.assertEqual(opening.result().out.encode(), w.values["pay/card", 1])


if __name__ == "__main__":
    unittest.main()
