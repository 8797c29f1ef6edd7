#!/usr/bin/python3
# many_policies_test: a command does not pay for the policies of other teams, and removed policies leave the status but stay halted.
"""With ENFILADE_FULL_SIZE=1, the network gets 1,000 policies and 10,000 removed ones through `plan`. Otherwise it gets 40, and entries without
documents fill the status."""
import hashlib
import json
import os
import re
import shutil
import statistics
import time
import unittest

import yaml

import backups
import costs
import founded
import logins
import policy_edits
import testnet
from enfilade_ref import strict, wire
from signed_directly import key_of
from story import story
from world import until

IS_FULL = "ENFILADE_FULL_SIZE" in os.environ
COUNT, PATIENCE_S = (1000, 900) if IS_FULL else (40, 120)
NODES = tuple(founded.OPERATORS)


def made_up_entry(name):
    return f"  - type: policy\n    name: {name}\n    version: 1\n    hash: {hashlib.sha256(name.encode()).hexdigest()}\n"


class Network(founded.Administered):
    first_signers = ("alice", "bob")

    def connect_holders(self):
        super().connect_holders()
        self.connect("paula")
        self.described["owners"].append({"holder": "paula", "prefix": "pay/"})

    def env_of(self, who):
        return costs.counting(super().env_of(who), self.home("counts")) if who in NODES else super().env_of(who)

    def on(self, who, *arguments, **how):
        return super().on(who, *arguments, **{"seconds": PATIENCE_S} | how)

    def finish(self, host):
        self.waiting[host].wait(PATIENCE_S)
        return super().finish(host)

    def status_at(self, node):
        with wire.Control(self.state(node) / "control") as line:
            return line.ask("GetDocuments", {"wants": [{"type": "status"}]}, "Documents")["notes"][0]["text"].decode()

    def open_changes(self, node="c1"):
        with wire.Control(self.state(node) / "control") as line:
            return line.ask("ItemsGet", {"prefix": "change/", "without_finished": 1}, "Items")["items"]

    def apply(self, *signers):
        for who in signers:
            self.on(who, "change", "sign", self.planned, "--wait", "0")
        until(lambda: not self.open_changes(), PATIENCE_S, "the change is applied")


@story
class ManyPolicies(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = Network("many-policies", tpm=False)
        cls.addClassCleanup(w.close)
        cls.drafts = w.home("c1") / "policies"
        cls.drafts.mkdir(exist_ok=True)
        stages = [{"name": name, "need": 1, "audit": "confirmed", "factors": {"all": [{"device_name": {"patterns": ["web-1"]}}]}}
                  for name in ("gate", "vault")]
        for owner in w.described["holders"][-2:]:
            cls.draft = {"enfilade": "policy/v1", "network": w.domain, "name": owner["name"], "operations": ["open"], "owners": [owner["key"]],
                         "chain_lifetime_s": 9999, "stages": stages}
            (cls.drafts / f"{owner['name']}.yaml").write_text(yaml.safe_dump(cls.draft, sort_keys=False))
        w.plan("c1")
        w.apply("frank", "paula", "alice", "bob")
        w.on("frank", "secret", "put", "shop/db", stdin=b"db")
        w.on("paula", "secret", "put", "pay/card", stdin=b"card")

    def write(self, names, **keys):
        text = yaml.safe_dump(self.draft | keys | {"name": "NAME"}, sort_keys=False)
        for name in names:
            (self.drafts / f"{name}.yaml").write_text(text.replace("NAME", name))

    def add(self, names, **keys):
        self.write(names, **keys)
        self.w.plan("c1")
        self.w.apply("paula", "alice", "bob")

    def remove(self, names):
        for name in names:
            (self.drafts / f"{name}.yaml").unlink(missing_ok=True)
        self.w.described["removed"] = [f"policy/{name}" for name in names]
        self.w.plan("c1", "--allow-outage")
        self.w.apply("alice", "bob")
        del self.w.described["removed"]

    def plan_and_apply(self, *options):
        self.w.planned = json.loads(self.w.on("c1", "plan", *options, "--json").out)["id"]
        self.w.apply("alice", "bob")

    def named(self):
        return re.findall(r"name: (\S+)", self.w.status_at("c1"))

    def get(self, name):
        return self.w.on("web-1", "secret", "get", name, code=None).out

    def publish_status(self, edit):
        """Signs an edited status with the status key alone. Returns c1's answer."""
        text, _, signatures = self.w.status_at("c1").partition("\n\n")
        text = re.sub(r"(?m)^version: (\d+)$", lambda found: f"version: {int(found[1]) + 10}", text + "\n")
        note = testnet.signer(self.w.etc("c1") / "keys/status.pem", signatures.split()[1])(edit(text))
        with logins.Line(self.w, "c1") as line:
            line.log_in(key_of(self.w, "alice"))
            return line.publish(note)

    def name_in_status(self, rows):
        self.assertEqual(self.publish_status(lambda text: text.replace("revocations:", rows + "revocations:")), ["ok"])
        until(lambda: all(rows in self.w.status_at(node) for node in NODES), PATIENCE_S, "all nodes have the status")

    def measure(self):
        """The first run of a command also fetches the new status."""
        w, found = self.w, {}
        until(lambda: not any(map(w.open_changes, NODES)), PATIENCE_S, "all nodes have the marks of the finished changes")
        commands = {"put": ("frank", "secret", "put", f"shop/{os.urandom(4).hex()}"), "open": ("web-1", "secret", "get", "shop/db"),
                    "revoke": ("c1", "revoke", "spare")}
        services = [w.pid("c1", "signer")], [w.pid(node) for node in NODES]
        for name, command in commands.items():
            w.on(*command, stdin=b"db")
            before = [costs.so_far(w.home("counts"), *pids) for pids in services]
            runs = [costs.run(w, *command, stdin=b"db")[0] for _ in range(10 if IS_FULL else 5)]
            signer, nodes = (costs.so_far(w.home("counts"), *pids).since(then) for pids, then in zip(services, before))
            found[name] = statistics.median_low(run.bytes for run in runs)  # a late node makes a run cheaper
            print(f"{len(self.named())} policies, {name}: {found[name]} bytes; ms of CPU: {sum(run.cpu_s for run in runs) * 1000 / len(runs):.0f}, "
                  f"signer {signer.cpu_s * 1000 / len(runs):.0f}, nodes {nodes.cpu_s * 1000 / len(runs):.0f}", flush=True)
        found["revoke"] -= len(NODES) * len(w.status_at("c1"))  # it may be sent whole; deltas_test.py checks that it need not be
        return found

    def renew_in_two_changes(self, names):
        """These policies get a version that expires in 100 days. One change renews only 64."""
        w, notes = self.w, []
        signers = [testnet.signer(w.home(who) / ".config/enfilade/key.pem", f"{w.domain}/{who}") for who in ("alice", "bob", "paula")]
        for name in names:
            with wire.Control(w.state("c1") / "control") as line:
                held = line.ask("GetDocuments", {"wants": [{"type": "policy", "name": name}]}, "Documents")["notes"][0]["text"].decode()
            text = held.partition("\n\n")[0].replace("version: 1", "version: 2") + "\n"
            text = re.sub("expires: .*", f"expires: {strict.time_text((int(time.time()) + 100 * testnet.DAY) * 1000)}", text)
            notes.append(text + "\n" + "".join(sign(text).partition("\n\n")[2] for sign in signers))
        for node in NODES:
            with logins.Line(w, node) as line:
                line.log_in(key_of(w, "alice"))
                self.assertEqual(set(line.publish(*notes)), {"ok"})
        w.on("c1", "document", "status")

        for left in ([str(len(names) - 64)], []):
            done = w.on("c1", "plan", "--renew", "--expires", "never", "--json")
            self.assertEqual(re.findall(r"(\d+) more policies are due", done.err), left)
            w.planned = json.loads(done.out)["id"]
            w.apply("paula", "alice", "bob")
        self.assertEqual(set(re.findall(r"name: (\S+)\n +version: 3\n", w.status_at("c1"))), set(names))

    def step_1_commands_load_only_the_policies_that_they_need(self):
        w = self.w
        w.enroll("spare", tpm=False)
        self.add(f"p{i}" for i in range(2, 10))
        w.finish("spare")
        before = self.measure()
        self.add(f"p{i}" for i in range(10, COUNT))
        after = self.measure()
        for name, count in after.items():
            self.assertLess(count, 1.1 * before[name], name)
        self.assertFalse(list(w.home("frank").rglob("policy-p1?.note")))
        self.assertEqual(len(self.named()), COUNT)

    def step_1_the_file_of_a_change_has_the_policies_that_its_base_leaves_out(self):
        w, file = self.w, self.w.dir / "one.change"
        self.write(["offline"])
        w.plan("c1", "--out", file)
        (self.drafts / "offline.yaml").unlink()
        self.assertEqual(re.findall(r"(?m)^(\S*base): \d+\nenfilade: policy/", file.read_text()), ["more-base"] * COUNT)
        root = re.search(r"type: root\n.*\n +hash: \"?(\w+)", w.status_at("c1"))[1]
        w.on("offline", "change", "sign", file, "--root-hash", root, "--key", w.home("alice") / ".config/enfilade/key.pem", "--yes")

    def step_2_a_name_in_another_teams_policy_is_found(self):
        w = self.w
        key = policy_edits.vkey("n1")
        self.add(["p2"], approvers=[{"name": "people", "people": [{"key": key}]}])
        self.assertIn("--approver", w.on("c1", "revoke", "n1", code=2).err)
        w.on("c1", "revoke", "--approver", "n1")
        w.on("c1", "halt", "p3")
        w.on("c1", "revoke", "spare")
        self.assertEqual(len(self.named()), COUNT)

    def step_3_the_status_fills(self):
        w = self.w
        if IS_FULL:
            self.write(f"extra{i}" for i in range(25))
            self.assertIn("`removed`", w.plan("c1", "--dry-run", code=2).err)
            for i in range(25):
                (self.drafts / f"extra{i}.yaml").unlink()
            return

        self.name_in_status("".join(made_up_entry(f"gone{i}") for i in range(510 - COUNT)))

    def step_4_a_change_of_administrators_and_a_renewal(self):
        w = self.w
        w.connect("dave")
        w.described["administrators"] = ["alice", "bob", "dave"]
        w.describe("holders", "carol")
        w.described.pop("removed", None)
        w.plan("alice", "--allow-removals")
        w.apply("dave", "alice", "bob")
        if IS_FULL:
            self.renew_in_two_changes([f"p{i}" for i in range(10, 80)])
        else:
            self.plan_and_apply("--renew")
        self.assertEqual(self.get("pay/card"), "card")

    def step_5_removed_policies_leave_the_status_and_stay_halted(self):
        w = self.w
        type(self).entry = re.search(r".*\n.*name: paula\n.*\n.*\n", w.status_at("c1"))[0]
        self.remove([name for name in self.named() if name not in ("frank", "p2")])
        self.assertEqual(self.named(), ["frank", "p2"])
        self.assertIn("halts: []", w.status_at("c1"))
        if IS_FULL:
            for batch in range(9):
                names = [f"old{batch}-{i}" for i in range(1001)]
                self.add(names)
                self.remove(names)
            self.add(f"new{i}" for i in range(COUNT - 2))
            self.measure()

        self.assertEqual((self.get("shop/db"), self.get("pay/card")), ("db", ""))
        self.assertIn("pay/card", w.on("paula", "secret", "list", code=None).out)
        self.assertEqual(self.publish_status(lambda text: re.sub("# more-in-parts.*\n", "", text)), ["threshold"])
        self.assertEqual(self.publish_status(lambda text: re.sub(".*\n.*name: p2\n.*\n.*\n", "", text)), ["threshold"])
        self.write(["paula"])
        self.assertRegex("".join(w.plan("c1", "--dry-run", code=None)[1:3]), "--lift-halt policy/paula")
        (self.drafts / "paula.yaml").unlink()

    def step_6_a_restore_and_a_new_node(self):
        w, shared = self.w, backups.storage(self.w, "shared")
        w.node("n1", "backup", "--data-only", shared)
        w.on("n1", "node", "backup", "--check", shared)  # pay/card has a removed policy, which is no fault of the backup
        for node in NODES:
            w.node(node, "backup", "--plaintext", w.dir / f"keys-{node}")
        self.assertIn("skipped files: 0", w.node("n1", "import", shared).out)
        for node in NODES:
            w.kill(node)
            shutil.rmtree(w.etc(node))
        for node in NODES:
            w.begin(node, "network", "restore", shared, "--keys", w.dir / f"keys-{node}")
        w.on("c1", "plan", "--restore", shared, "--sign", "--yes")
        w.sign("alice", "bob", change=shared / "restore.change")
        for node in NODES:
            w.finish(node)
        w.invitation = w.on("c1", "invite").out.strip()

        for node in w.described["nodes"]:  # the restore has changed them
            del node["fingerprint"]
        w.join("c2")
        w.plan("c1")
        w.apply("alice", "bob")
        w.finish("c2")
        with logins.Line(w, "c2") as line:
            line.log_in(key_of(w, "alice"))
            until(lambda: not line.get("ViewGet", {}, "View")["is_catching_up"], PATIENCE_S, "c2 has caught up")
            copied = line.get("SecretsGet", {}, "Secrets")["versions"]
        with wire.Control(w.state("c1") / "control") as line:
            self.assertEqual(copied, line.ask("SecretsGet", {}, "Secrets")["versions"])
        self.assertGreater(len(copied), 2)
        self.assertEqual("1000 of at most 1024" in w.on("alice", "network", "status", "--json", code=None).out, IS_FULL)
        self.assertEqual((self.get("shop/db"), self.get("pay/card")), ("db", ""))

    def step_7_only_the_root_role_brings_a_policy_back(self):
        self.plan_and_apply("--lift-halt", "policy/p4")
        self.assertIn("p4", self.named())
        self.add(["p4"], chain_lifetime_s=7777)

        self.name_in_status(self.entry)
        self.assertIn("policy paula is halted", self.w.on("alice", "network", "status", "--json", code=None).out)
        self.assertEqual(self.w.on("web-1", "secret", "get", "pay/card", "--json", code=None).error, "halted")
        self.plan_and_apply("--lift-halt", "policy/paula")
        until(lambda: self.get("pay/card") == "card", PATIENCE_S, "the secret opens again")

    def step_8_a_thief_removes_a_policy_and_an_administrator_is_replaced(self):
        w = self.w
        self.add(["paula"], chain_lifetime_s=8888)
        w.on("paula", "secret", "put", "pay/card", stdin=b"card")
        row = f"revocations:\n  - kind: device\n    id: revoked.removed.{hashlib.sha256(b'paula').hexdigest()[:48]}\n"
        self.assertEqual(self.publish_status(lambda text: re.sub(".*\n.*name: paula\n.*\n.*\n", "", text).replace("revocations:\n", row)), ["ok"])
        until(lambda: all(row in w.status_at(node) for node in NODES), PATIENCE_S, "all nodes have the status")
        self.assertRegex(w.on("alice", "network", "status", "--json", code=None).out, "policy paula.{1,50}(halted|not active)")

        w.connect("erin")
        w.described["administrators"] = ["alice", "dave", "erin"]
        w.describe("holders", "bob")
        w.plan("c1", "--allow-removals")
        w.apply("erin", "alice", "dave")
        lift = w.on("c1", "plan", "--lift-halt", "policy/paula", "--json")
        self.assertIn("plan its file again", lift.err)
        w.planned = json.loads(lift.out)["id"]
        w.apply("alice", "dave")
        w.plan("c1")
        w.apply("paula", "alice", "dave")
        until(lambda: self.get("pay/card") == "card", 20, "the secret opens again")


if __name__ == "__main__":
    unittest.main()
