#!/usr/bin/python3
# guard_test: no plan, signer or destruction of keys closes a readable version unless somebody has accepted that.
import concurrent.futures
import json
import re
import subprocess
import unittest

import backups
import wording
import world
from changes import Case, add_narrow_policy
from founded import Founded
from story import story
from world import until


@story
class Guard(Case):
    """The first stage has n1 and n2 under the policy `frank`, and only n1 under `narrow`. Each case needs the ones before it."""

    @classmethod
    def setUpClass(cls):
        cls.w = w = Founded("guard", tpm=False)
        cls.addClassCleanup(w.close)
        w.enroll("web-2", tpm=False)
        add_narrow_policy(w)
        w.change("erin", "grace", "frank")
        cls.put("shop/db", "narrow")
        cls.put("shop/db", "frank")

    @classmethod
    def put(cls, name, policy):
        cls.w.on("frank", "secret", "put", name, "--policy", policy, "--earlier", "keep", stdin=b"open sesame")

    def without_n1(self, *options, who="dave", code=0):
        kept = self.w.described["nodes"]
        self.w.describe("nodes", "n1")
        try:
            done = self.w.plan(who, *options, code=code)
        finally:
            self.w.described["nodes"] = kept
        return json.loads(done.out) if code == 0 else done.err

    def shown(self, change):
        return json.loads(self.w.on("alice", "change", "show", change["id"], "--json").out)

    def assert_waits(self, change, words):
        until(lambda: words in self.shown(change)["report"] or self.states()[change["id"]] == "applied", 60, "the signer reacts")
        self.assertIn(words, self.shown(change)["report"])

    def node_states(self):
        return {row["node"]: row["state"] for row in json.loads(self.w.on("alice", "network", "status", "--json", code=None).out)["nodes"]}

    def kill_hsm(self, node):
        self.w.kill(node, ["tokend"])
        until(lambda: self.node_states()[node] == "refusing", 30, "the node notices")

    def restart(self, *nodes):
        for node in nodes:
            self.w.kill(node)
        with concurrent.futures.ThreadPoolExecutor() as pool:  # each waits for the others
            list(pool.map(lambda node: self.w.node(node, "start"), nodes))
        until(lambda: all(self.node_states()[node] == "serving" for node in nodes), 60, "the nodes serve")

    def step_0_a_new_key_and_an_edited_policy_are_separate_steps(self):
        w = self.w
        w.connect("judy")
        w.described["roles"]["policy"]["holders"] = ["judy"]
        w.describe("holders", "grace")
        self.edit_policy(lambda draft: draft["operations"].append("other"))
        first, second = "\n".join(self.planned()["changes"]).split("Step 2 of 2:")
        self.assertIn(f"{wording.SIGNS_UNCHANGED_POLICY} frank again.", first)
        self.assertIn("version 3 of policy frank", second)
        w.sign("alice", "bob", "judy", "frank")
        self.assert_unchanged()

    def step_1_plan_counts_an_older_version(self):
        change = self.without_n1("--dry-run")
        self.assertRegex("\n".join(change["secrets"]), r"Secret shop/db of frank closes: .* \(version 1\)")
        self.assertIn(wording.SECRETS_WOULD_CLOSE, self.without_n1(code=2))

    def step_2_plan_refuses_if_it_cannot_list_the_secrets(self):
        w = self.w
        w.connect("zoe")  # as a future holder she may post a change, but not read secrets
        w.described["roles"]["roster"]["holders"].append("zoe")
        w.described["roles"]["root"]["holders"].append("zoe")
        invitation = self.planned()
        for role in ("roster", "root"):
            w.described["roles"][role]["holders"].remove("zoe")
        w.describe("holders", "zoe")
        try:
            self.assertIn("the secrets could not be checked", self.without_n1(who="zoe", code=4))
            self.says(self.without_n1("--dry-run", who="zoe"), "secrets", "your key cannot list them")
        finally:
            w.on("alice", "change", "cancel", invitation["id"])
        self.says(self.without_n1("--dry-run", "--offline"), "secrets", wording.ONLY_LOCAL_SECRETS)

    def assert_backup_notices(self, names):
        """The network has lost version 1 of these secrets, which is not current. That makes no backup fail."""
        w, directory = self.w, backups.storage(self.w, "shared")
        w.node("c1", "backup", "--data-only", directory)
        found = json.loads(w.node("c1", "backup", "--check", directory, "--json").out)
        noticed = re.findall(r"version (\d+) of (\S+), which is not current, would not open", "\n".join(found["notices"]))
        self.assertEqual((sorted(noticed), found["lost"]), ([("1", name) for name in names], []))

    def step_3_destroy_keys_counts_older_versions_and_only_working_hsms(self):
        w = self.w
        self.put("shop/pair", "frank")
        self.put("shop/gone", "narrow")
        w.on("frank", "secret", "rm", "shop/gone", "--yes")
        w.describe_node(json.loads(w.node("n1", "rotate", "keys", "--json").out))
        w.change("dave")
        self.put("shop/db", "frank")
        w.describe_node(json.loads(w.node("n1", "retire-keys", "--json").out))
        w.plan("c1", "--allow-outage")
        w.sign("dave")
        w.settle()
        until(lambda: w.node("n1", "destroy-keys", "--dry-run", code=None).code == 0, 30, "n1 has the roster")

        def closing():
            listed = json.loads(w.node("n1", "destroy-keys", "--dry-run", "--json").out)["envelopes"]
            return sorted(row["generation"] for row in listed if row["closes"])
        try:
            self.assertEqual(closing(), [1])
            self.assert_backup_notices(["shop/db", "shop/gone"])
            refused = w.node("n1", "destroy-keys", "--yes", code=2).err
            self.assertRegex(refused, f"2 {wording.LISTED_ENVELOPES_LOST}.*`enfilade secret destroy NAME`")

            asked = w.on("frank", "secret", "destroy", "shop/gone", "--yes", code=3)
            w.sign("judy", change=re.search(r"change sign ([0-9a-f]+)", asked.out + asked.err)[1])
            until(lambda: not json.loads(w.node("n1", "destroy-keys", "--dry-run", "--json").out)["removed"], 20, "shop/gone is destroyed")
            self.assertIn(f"1 {wording.LISTED_ENVELOPES_LOST}", w.node("n1", "destroy-keys", "--yes", code=2).err)
            self.kill_hsm("n2")
            self.assertEqual(closing(), [1, 1, 2])
            for node in ("n2", "n3", "n4"):
                w.kill(node)
            self.assertIn("could not be checked", w.node("n1", "destroy-keys", "--yes", code=4).err)
        finally:
            self.restart(*[node for node in ("n2", "n3", "n4") if not w.running(node, "tokend")])
            w.describe_node(json.loads(w.node("n1", "retire-keys", "--undo", "--json").out))
            w.change("dave")
        self.assertEqual(w.on("web-1", "secret", "get", "shop/db", "--version", "1").out, "open sesame")

    def step_4_a_working_node_keeps_the_last_share_of_a_withdrawn_version_or_a_removed_key(self):
        w = self.w
        w.on("frank", "secret", "withdraw", "shop/db", "--before", "2")
        change = self.without_n1("--dry-run")
        self.says(change, "secrets", "can be restored until its owner runs `enfilade secret destroy shop/db`")
        self.assertEqual(change["outages"], 1)
        made = world.execute([world.BIN / "enfilade-bridge", "key", "shop/vault", "--policy", "narrow"], w.env_of("frank"), cwd=w.home("frank"))
        self.assertEqual(made.code, 0, made)
        names = [row["name"] for row in json.loads(w.on("frank", "secret", "list", "shop/vault", "--json").out)["secrets"]]
        for name in sorted(names):
            w.on("frank", "secret", "rm", name, "--yes")
        change = self.without_n1("--dry-run")
        self.says(change, "secrets", f"Secret {max(names)} of frank closes")
        self.assertEqual(change["outages"], 3)

    def step_5_a_node_whose_hsm_is_dead_is_no_spare(self):
        self.kill_hsm("n2")
        self.addCleanup(self.restart, "n2")
        self.says(self.without_n1("--dry-run"), "secrets", "Secret shop/pair of frank closes until more nodes serve")

    def step_6_the_signer_waits_for_a_secret_that_was_stored_after_the_plan(self):
        w = self.w
        self.put("shop/accepted", "narrow")
        w.describe("workloads", "web-2")
        change = self.without_n1("--allow-outage")
        self.put("shop/late", "narrow")
        put = [world.BIN / "enfilade", "secret", "put", "shop/slow", "--policy", "narrow"]
        with subprocess.Popen(put, env=w.env_of("frank"), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as slow:
            slow.stdin.write(bytes(2 << 20))  # returns once put has chosen its members and is sealing
            for who in ("erin", "dave"):
                w.on(who, "change", "sign", change["id"], "--wait", "0", code=None)
            self.assert_waits(change, "does not list: 1, such as version 1 of secret shop/late")
            said = slow.communicate(b"the end", 60)[1].decode()
        self.assertNotEqual(slow.returncode, 0)
        self.assertRegex(said, "change (has begun to remove|removes)")
        self.says(change, "secrets", "Versions that the change allows to close: 4")
        self.assertRegex(w.on("dave", "network", "status", code=None).out, r"(?s)shop/(late|slow).*--allow-outage")
        self.assertTrue(self.opens(name="shop/late"))
        self.assertIn("revoked", w.on("web-2", "secret", "get", "shop/db", code=3).err)  # that part has not waited
        self.assertIn("does not list", w.on("c1", "change", "apply", "--wait", "1s", code=4).err)

    def step_7_put_avoids_the_node_that_leaves(self):
        self.put("shop/new", "frank")
        change = self.without_n1("--dry-run")
        self.says(change, "secrets", f"Secret shop/pair of frank tolerates 0 {wording.TOLERATES_FEWER} 1")
        self.assertNotIn("shop/new", "\n".join(change["secrets"]))

    def step_8_a_key_is_replaced_while_the_change_waits(self):
        w = self.w
        w.connect("ivan")
        w.described["roles"]["roster"]["holders"] = ["ivan"]
        w.describe("holders", "dave")
        w.describe("nodes", "n1")
        self.assertIn(wording.SECRETS_WOULD_CLOSE, w.plan("alice", code=2).err)
        Guard.change = change = self.planned("--allow-outage", who="alice")
        self.kill_hsm("n2")
        for who in ("alice", "bob", "ivan"):
            w.on(who, "change", "sign", change["id"], "--wait", "0", code=None)
        self.assert_waits(change, "Bring back the nodes that are down")
        self.assertNotEqual(w.on("dave", "change", "list", code=None).code, 0)
        self.assertTrue(self.opens(name="shop/pair"))

    def step_9_the_signer_goes_on_once_only_listed_versions_close(self):
        self.restart("n2")
        until(lambda: self.states()[self.change["id"]] == "applied", 60, "the signer goes on")
        self.assertNotIn("n1", self.node_states())
        self.assertTrue(self.opens(name="shop/pair"))

        refused = self.w.on("frank", "secret", "rollback", "shop/db", "1", "--restore", code=3)
        self.assertRegex(refused.err, "nothing was rolled back.*version 1 of 'shop/db' cannot be opened")
        self.assertTrue(self.opens(name="shop/db"))
        self.w.on("frank", "secret", "rm", "shop/accepted", "--yes")
        self.assertIn("cannot be opened", self.w.on("frank", "secret", "restore", "shop/accepted", code=3).err)


if __name__ == "__main__":
    unittest.main()
