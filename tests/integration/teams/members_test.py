#!/usr/bin/python3
# members_test: what holders and writers can do with a team's secrets, and what workloads open after a member has left.
import json
import os
import re
import shutil
import subprocess
import unittest

import wording
import world
from story import story
from teams import Teamed
from world import until


@story
class Members(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Teamed("members", tpm=False)
        cls.addClassCleanup(cls.w.close)

    def json(self, who, *arguments, **how):
        return json.loads(self.w.on(who, *arguments, "--json", **how).out)

    def error(self, who, *arguments, **how):
        return json.loads(self.w.on(who, *arguments, "--json", **how).err.splitlines()[-1])

    def current(self, name):
        return next(row for row in self.json("heidi", "secret", "history", name)["versions"] if row["state"] == "current")

    def fetched(self, name):
        """The note of the current version, as `recover export` saves it."""
        self.w.on("heidi", "recover", "export", "exported", code=None)
        row = self.current(name)
        return max((self.w.home("heidi") / "exported").glob(f"{row['envelope']}-{row['version']}-*.note"), key=os.path.getmtime)

    def step_01_each_member_replaces_the_value_of_another(self):
        for who in ("frank", "heidi", "ci"):
            self.w.put(who, "shop/db", f"by {who}")
            self.assertEqual(self.w.get("shop/db"), f"by {who}")

        versions = self.json("ci", "secret", "history", "shop/db")["versions"]
        self.assertEqual([row["signer"].rpartition("/")[2] for row in versions], ["ci", "heidi", "frank"])
        self.assertEqual([row["name"] for row in self.json("heidi", "secret", "list")["secrets"]], ["shop/db"])

    def step_02_a_writer_only_puts(self):
        w = self.w
        large = "large " * 60000
        w.put("ci", "shop/large", large, "--if-absent")
        w.put("ci", "shop/large", "kept out", "--if-absent")
        self.assertEqual(w.get("shop/large"), large)
        w.on("ci", "secret", "import", "shop/app/", stdin=b"USER=me\n")
        self.assertEqual(w.get("shop/app/user"), "me")

        for command in (("rm", "shop/db", "--yes"), ("withdraw", "shop/db", "--before", 2), ("rollback", "shop/db", 1), ("restore", "shop/db"),
                        ("destroy", "shop/db", "--yes"), ("restore", "shop/db", "--adopt", 1)):
            self.assertEqual(self.error("ci", "secret", *command, code=3)["error"], "policy", command)
        w.on("ci", "document", "renew", f"envelope-{self.current('shop/db')['envelope']}", code=3)
        self.assertEqual(w.get("shop/db"), "by ci")

    def step_03_a_holder_rolls_back_removes_restores_and_destroys(self):
        w = self.w
        w.on("heidi", "secret", "rollback", "shop/db", 1)
        self.assertEqual(w.get("shop/db"), "by frank")
        w.on("heidi", "secret", "rm", "shop/db", "--yes")
        w.on("web-1", "secret", "get", "shop/db", code=2)
        self.assertRegex(w.on("heidi", "secret", "history", "shop/db").out, r"(?m)^ +3  removed +20\d\d-.* \S*ci$")
        w.on("frank", "secret", "restore", "shop/db")
        self.assertEqual(w.get("shop/db"), "by frank")

        w.on("heidi", "secret", "rm", "shop/app/user", "--yes")
        w.sign("alice", "bob", change=self.error("heidi", "secret", "destroy", "shop/app/user", "--yes", code=3)["change"])
        w.on("frank", "secret", "restore", "shop/app/user", code=2)

    def step_04_a_holder_renews_and_reseals_what_others_have_put(self):
        w = self.w
        w.put("ci", "shop/renewed", "value")
        w.on("heidi", "document", "renew", f"envelope-{self.current('shop/renewed')['envelope']}")
        self.assertRegex(self.current("shop/renewed")["signer"], "heidi$")
        self.assertEqual(w.get("shop/renewed"), "value")

        w.put("ci", "shop/due", "value", "--expires", "8s")
        until(lambda: "1 renewed" in w.on("heidi", "renew", code=None).err, 5, "the envelope is due")
        self.assertRegex(self.json("heidi", "secret", "history", "shop/due")["versions"][0]["signer"], "heidi$")
        w.on("heidi", "secret", "rm", "shop/due", "--yes")

        key = next(w.home("heidi").rglob("key.pem"))
        w.on("web-1", "reseal", "--owner-key", key, "--out", "resealed", "--all", "--publish")
        row = self.current("shop/db")
        self.assertEqual((row["signer"].rpartition("/")[2], row["value_of"]), ("heidi", 1))
        self.assertEqual(w.get("shop/db"), "by frank")

    def step_05_a_holder_uses_the_commands_for_files(self):
        w = self.w
        note, key = self.fetched("shop/renewed"), next(w.home("heidi").rglob("key.pem"))
        w.on("heidi", "document", "verify", note, "--config", key.parent / "client.yaml")

        stages = [f"--stage={s['name']}:{s['need']}:{','.join(s['members'])}" for s in self.json("heidi", "secret", "show", "shop/renewed")["stages"]]
        w.on("heidi", "seal", "--replaces", note, "--operation", self.current("shop/renewed")["operation"], "--policy", "frank", *stages,
             "--in", "-", "--earlier", "keep", "--out", "sealed.note", stdin=b"sealed")
        w.on("heidi", "network", "publish", "sealed.note")
        self.assertEqual(w.get("shop/renewed"), "sealed")

        w.on("heidi", "document", "record", "sealed.note", "--remove", "--key", key, "--config", key.parent / "client.yaml", "--out", "record.note")
        w.on("heidi", "network", "publish", "record.note")
        w.on("web-1", "secret", "get", "shop/renewed", code=2)

        w.on("heidi", "document", "renew", "frank", "--out", "policy.note")
        for who in ("alice", "bob"):
            w.on(who, "document", "sign", w.home("heidi") / "policy.note")
        w.on("c1", "document", "status")
        self.assertEqual(w.get("shop/db"), "by frank")

    def step_06_the_audit_names_the_person(self):
        report = self.w.on("heidi", "audit", "report", "--secret", "shop/db", code=None).out
        for action, who in (("put", "frank"), ("put", "heidi"), ("put", "ci"), ("rollback", "heidi"), ("remove", "heidi"), ("restore", "frank")):
            self.assertRegex(report, rf"(?m) {action} .* signed by \S*{who}$")

        rows = json.loads(self.w.on("heidi", "audit", "report", "--secret", "shop/db", "--json", code=None).out)
        keys = {(row["signer"], row["signer_key"]) for row in rows if "signer_key" in row}
        self.assertGreater(len(keys), 1)
        self.assertEqual(len({key for _, key in keys}), len(keys), "each person has signed with their own key")

    def step_07_workloads_leave_a_put_that_the_removal_omits(self):
        w = self.w
        w.put("frank", "shop/late", "kept")
        w.put("frank", "shop/spared", "spared")
        w.plan_removal("frank")
        w.put("frank", "shop/late", "late", "--allow-outage")
        w.on("frank", "secret", "rm", "shop/spared", "--yes")

        # This copy of the workload has the old root with Frank's late envelope and record, as a server of his would supply them.
        misled = shutil.copytree(w.etc("web-1"), w.home("web-1") / "misled")
        shutil.copy(self.fetched("shop/late"), misled / "client-state")
        for note in (w.home("heidi") / "exported").glob("*.note"):
            if note.read_text().startswith("enfilade: record/") and "shop/spared" in note.read_text():
                shutil.copy(note, misled / "client-state/record.note")
        self.assertTrue((misled / "client-state/record.note").exists())

        seen = w.home("web-1") / "seen"
        watcher = subprocess.Popen([world.BIN / "enfilade", "run", "--env", "VALUE=shop/late", "--on-change", "restart", "--check-every", "1s",
                                    "--", "sh", "-c", f'echo "$VALUE" >> {seen}; exec sleep 600'],
                                   env=w.env_of("web-1"), stderr=subprocess.DEVNULL)
        self.addCleanup(watcher.wait)
        self.addCleanup(watcher.terminate)
        until(lambda: seen.exists() and seen.read_text() == "late\n", 10, "the program has the late value")

        w.sign("alice", "bob", is_forced=True)
        w.settle()
        for name, value in (("spared", "spared"), ("late", "kept")):
            fresh = shutil.copytree(misled, w.home("web-1") / name)
            for _ in range(2):  # the second start finds the new root and the removal's list in the state directory
                self.assertEqual(w.on("web-1", "secret", "get", f"shop/{name}", "--config", fresh / "client.yaml").out, value)
            self.assertEqual(len(list((fresh / "client-state").glob("removal-*.list"))), 1)
        self.assertEqual([row["type"] for row in self.json("heidi", "secret", "history", "shop/spared")["set_aside"]], ["record"])
        until(lambda: seen.read_text() == "late\nkept\n", 5, "the program is restarted with the value that counts")

    def step_08_a_holder_adopts_it(self):
        w = self.w
        for command in (("list",), ("show", "shop/late")):
            (row,) = self.json("heidi", "secret", *command)["set_aside"]
            self.assertEqual((row["name"], row["version"], row["signer"].rpartition("/")[2]), ("shop/late", 2, "frank"))
        self.assertRegex(w.on("alice", "network", "status", code=None).out, r"set aside .*shop/late")

        w.on("heidi", "secret", "restore", "shop/late", "--adopt", 1, code=2)
        w.on("heidi", "secret", "restore", "shop/late", "--adopt", 2)
        self.assertEqual(w.get("shop/late"), "late")
        self.assertNotIn("set_aside", self.json("heidi", "secret", "list"))
        until(lambda: "set aside" not in w.on("alice", "network", "status", code=None).out, 20, "the status no longer names it")

    def step_09_the_leaver_can_do_nothing(self):
        for command in (("put", "shop/db"), ("rm", "shop/db", "--yes")):
            self.w.on("frank", "secret", *command, stdin=b"forged", code=3)
        self.assertEqual(self.w.get("shop/db"), "by frank")

    def step_10_a_new_owner_undoes_the_last_holders_removal(self):
        w = self.w
        w.put("heidi", "shop/taken", "withdrawn")
        w.put("heidi", "shop/taken", "current")
        w.on("heidi", "secret", "withdraw", "shop/taken", "--before", 2)
        w.on("heidi", "secret", "rm", "shop/taken", "--yes")

        w.connect("ivan")
        w.drop("heidi")
        w.drop("ci")
        w.team.update(holders=["ivan"])
        w.plan("alice")
        w.put("heidi", "shop/too-late", "value", "--allow-outage")
        w.sign("alice", "bob", is_forced=True)
        w.settle()
        until(lambda: "set aside" not in w.on("alice", "network", "status", code=None).out, 20, "the status asks no holder to adopt it")
        self.assertRegex(w.on("ivan", "audit", "report", "--secret", "shop/taken", code=None).out, r"(?m) remove .* signed by \S*heidi$")

        self.assertEqual(self.error("ivan", "secret", "rollback", "shop/taken", 1, "--restore", code=3)["error"], "policy")
        self.assertRegex(w.on("ivan", "audit", "report", "--secret", "shop/taken", code=None).out, r"(?m) withdraw .* signed by \S*heidi$")
        change = self.error("ivan", "secret", "restore", "shop/taken", code=3)["change"]
        w.on("web-1", "secret", "get", "shop/taken", code=2)
        w.sign("alice", "bob", change=change)
        self.assertEqual(w.get("shop/taken"), "current")
        w.on("web-1", "secret", "get", "shop/taken", "--version", 1, code=3)
        w.on("ivan", "secret", "rm", "shop/taken", "--yes", code=2)
        self.assertIn("belongs to the former owner", w.on("ivan", "secret", "restore", "shop/taken", code=3).err)

    def step_11_the_workload_keeps_only_its_first_root_and_the_newest(self):
        self.w.on("c1", "document", "status")
        self.w.settle()
        self.assertEqual(self.w.get("shop/taken"), "current")
        self.assertEqual(len(list((self.w.etc("web-1") / "client-state").glob("root-*.note"))), 2)


class Powers(unittest.TestCase):
    def setUp(self):
        self.w = Teamed("powers", tpm=False)
        self.addCleanup(self.w.close)

    def who_could(self, effect, way):
        groups = json.loads(self.w.on("alice", "secret", "show", "shop/db", "--json").out)["groups"][effect]
        return [group["people"] for group in groups if group["way"] == way]

    def test_only_present_holders_could_read_or_destroy_with_the_policy_role(self):
        w = self.w
        w.put("frank", "shop/db", "value")
        w.described["roles"] = {"policy": {"threshold": 1, "holders": ["frank", "heidi", "ci"]}}
        w.change("alice", "bob", planner="alice")
        self.assertEqual((self.who_could("read", "rules"), self.who_could("destroy", "destroy")), ([["frank"], ["heidi"]],) * 2)
        self.assertIn(f"{wording.SOMEBODY_ALONE}: frank, heidi.", w.on("alice", "network", "status", code=None).out, "each reads what the other puts")

        w.team["holders"].remove("frank")
        w.described["removed"] = ["member/shop/frank"]
        w.change("alice", "bob", planner="alice")
        self.assertEqual((self.who_could("read", "rules"), self.who_could("destroy", "destroy")), ([["heidi"]],) * 2)

    def test_recovery_keys_open_a_writers_value_and_not_a_leavers_late_one(self):
        w = self.w
        key = re.search(r"\{.*\}", w.on("rita", "recover", "key", "rita", "--new", "--key", "rita.pem", "--no-passphrase").out)[0]
        draft = w.home("c1") / "policies/frank.yaml"
        draft.write_text(draft.read_text() + f"recovery: {{need: 1, keys: [{key}]}}\n")
        w.change("alice", "bob", "heidi")
        w.put("ci", "shop/db", "by ci")

        w.plan_removal("frank")
        w.put("frank", "shop/db", "late", "--allow-outage")
        w.on("carol", "recover", "export", "copies")
        w.sign("alice", "bob", is_forced=True)
        w.settle()
        w.on("carol", "recover", "export", "copies")

        printed = json.loads(w.on("carol", "recover", "request", "copies", "--reason", "drill", "--out", "request", "--json").out)
        w.on("rita", "recover", "contribute", w.home("carol") / "request/request.txt", "--key", "rita.pem", "--fingerprint", printed["fingerprint"],
             "--out", w.home("carol") / "rita.txt")
        self.assertEqual(w.on("carol", "recover", "open", "request", "rita.txt").out, "by ci")


if __name__ == "__main__":
    unittest.main()
