#!/usr/bin/python3
# every_kind_test: every kind of secret and version opens for the same workloads after the loss of all hosts, and after an export and an import.
"""The hosts are lost while a policy is halted and the replacement of n4 waits for its repair. The backups of keys are older than c1's
backup of the data, and have an earlier state."""
import json
import re
import shutil
import unittest

import adding
import backups
import every_kind
import repairs
import world
from every_kind import BRIDGE_KEY, FILES, FIRST_POLICY, ORDERS, EveryKind, digest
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
LEFT_OUT = {"shop/large", "shop/expired", "shop/planted", "release/app"}  # The list must name these.
CLOSED = {"shop/removed", "shop/blocked", "shop/held"}
WITH_RULES = {"shop/ending", "pay/card", *CURRENT["stage-1"]}
OWNERS = {"shop/": "heidi", "pay/": "ivan", "release/": "judy"}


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
        cls.before, cls.listed = {}, {}

    def histories(self):
        return {name: without_deletions(json.loads(self.w.on(OWNERS[name.partition("/")[0] + "/"], "secret", "history", name, "--json").out))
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
        self.assertEqual(opened, {(workload, name): digest(w.values[name, version])
                                  for workload in CURRENT for name, version in CURRENT[workload].items()})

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
            w.begin(node, "network", "restore", self.shared, "--keys", backups.storage(w, "keys") / f"{node}.age", "--identity", identity)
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

    def step_3a_the_export_names_what_it_would_lose(self):
        w, left_out, with_rules = self.w, set(), set()
        for prefix, owner in OWNERS.items():
            refused = w.on(owner, "secret", "list", prefix, "--export", "--leave", "older", code=2)
            self.assertEqual(refused.out, "")
            left_out.update(re.findall(r"\((?:keys|large|closed)\): version 1 of (\S+)", refused.err))
            with_rules.update(re.findall(r"\(rules\): (\S+) would lose", refused.err))
        self.assertEqual((left_out, with_rules), (LEFT_OUT, WITH_RULES))

        for prefix in ("shop/", "pay/"):
            command = (OWNERS[prefix], "secret", "list", prefix, "--export", "--leave")
            self.assertEqual(w.on(*command, "keys,large,older,closed", code=2).out, "")
            self.listed[prefix] = w.on(*command, "keys,large,older,closed,rules").out

    def part(self, prefix, is_wanted):
        """The list without the lines of the other secrets."""
        lines = self.listed[prefix].splitlines(keepends=True)
        return "".join(line for line in lines if not line.startswith(prefix) or is_wanted(line.split()[0])).encode()

    def step_3b_another_network_imports_it(self):
        """As the manual says, the secrets with rules of their own are exported in parts, and get those rules again."""
        w, other = self.w, EveryKind("every-import", nodes=2, tpm=False)
        self.addCleanup(other.close)

        # Only the nodes know of the hold on shop/held. So the list has it, and the export fails until its line is deleted.
        held = w.on("web-1", "run", "--export", "shop/", "--", "cat", stdin=self.part("shop/", lambda name: name == "shop/held"), code=2)
        self.assertEqual(held.out, "")
        for workload, is_wanted, rules in (("web-1", lambda name: name not in WITH_RULES | {"shop/held"}, FIRST_POLICY),
                                           ("web-1", lambda name: name == "shop/ending", (*FIRST_POLICY, "--expires", "365d")),
                                           ("stage-1", lambda name: name in CURRENT["stage-1"], ("--policy", "staging"))):
            exported = w.on(workload, "run", "--export", "shop/", "--", "cat", stdin=self.part("shop/", is_wanted)).out
            other.on("heidi", "secret", "import", "shop/", *rules, stdin=exported.encode())
        exported = w.approved("run", "--export", "pay/", "--", "cat", stdin=self.listed["pay/"].encode()).out
        other.on("ivan", "secret", "import", "pay/", stdin=exported.encode())

        other.names = {name for name in w.names if not name.startswith("lab/")}
        opens = other.survey()
        self.assert_same(opens, {key: "not-found" if key[1] in LEFT_OUT | CLOSED else self.before["opens"][key] for key in opens})
        self.assertEqual(other.approved("secret", "get", "pay/card").out.encode(), w.values["pay/card", 1])
        self.assert_unpacks(other, "imported")
        self.assert_decrypts(other)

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
        w.on("heidi", "secret", "restore", "shop/held", "--adopt", 2, "--earlier", "withdraw", "--allow-outage")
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

        self.assertEqual(w.approved("secret", "get", "pay/card").out.encode(), w.values["pay/card", 1])


if __name__ == "__main__":
    unittest.main()
