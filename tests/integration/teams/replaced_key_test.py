#!/usr/bin/python3
# replaced_key_test: the removal of a member's key takes back no put, and a version that it sets aside is not overlooked.
import hashlib
import json
import time
import unittest

from cryptography.hazmat.primitives.serialization import load_pem_private_key

import adding
import logins
import repairs
from founded import Administered
from teams import Teamed
from world import until

NODES = ("c1", "n1", "n2", "n3", "n4")
LARGE = "large " * 100_000


class Team(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Teamed("replaced", tpm=False)
        cls.addClassCleanup(cls.w.close)

    def error(self, who, name, *options):
        error = json.loads(self.w.put(who, name, "refused", *options, "--json", code=3).err)
        self.assertEqual(error["stored"], "no")
        return error["text"]


class Pending(Team):
    def ask(self, node, who, *question):
        with logins.Line(self.w, node) as line:
            line.log_in(load_pem_private_key(next(self.w.home(who).rglob("key.pem")).read_bytes(), None))
            return line.get(*question)

    def test_only_a_removal_that_a_role_has_posted_stops_its_key(self):
        w = self.w
        w.put("ci", "shop/db", "first")
        w.plan_removal("ci")
        for options in ((), ("--if-version", 1), ("--random", 32, "--if-version", 1)):
            self.assertIn(w.planned, self.error("ci", "shop/db", *options))
        self.assertIn(w.planned, w.on("ci", "secret", "import", "shop/", stdin=b"NEW=1\n", code=3).err)
        w.put("ci", "shop/db", "kept out", "--if-absent")
        self.assertEqual(w.get("shop/db"), "first")
        w.put("heidi", "shop/db", "by heidi")
        self.assertEqual(w.on("ci", "secret", "import", "shop/", "--allow-outage", stdin=b"A=1\nB=2\n").err.count(w.planned), 1)

        # The same change, as an owner without a role has posted it, and as only two nodes have it from an administrator.
        topic = f"change/{w.planned}"
        posted = self.ask("n1", "alice", "ItemsGet", {"prefix": topic, "with_bodies": 1}, "Items")["items"]
        (body,) = [one["body"] for one in posted if one["topic"] == topic]
        item = {"topic": topic, "body": body, "expires_ms": int(time.time() + 3600) * 1000}
        w.kill("c1", ["signer"])  # it would copy the items
        for node in NODES:
            for one in posted:
                self.ask(node, "alice", "ItemDelete", {"topic": one["topic"], "hash": hashlib.sha256(one["body"]).digest()}, "Posted")
            self.assertEqual(self.ask(node, "alice" if node in ("n1", "n2") else "heidi", "ItemPut", {"item": item}, "Posted")["code"], 0)
        self.assertIn(w.planned, w.on("ci", "change", "list").out)
        self.assertEqual(w.put("ci", "shop/db", "second").err, "")

        w.sign("bob", is_forced=True)
        self.assertIn(w.planned, self.error("ci", "shop/db"))
        w.on("alice", "change", "cancel", w.planned)
        self.assertEqual(w.put("ci", "shop/db", "third").err, "")

        w.plan_removal("frank")
        self.assertIn(w.planned, w.on("frank", "secret", "rollback", "shop/db", 1, code=3).err)
        self.assertIn(w.planned, w.on("frank", "secret", "rm", "shop/db", "--yes").err)


class OtherCommands(Team):
    """Frank's removal is pending, and he signs versions without `put`."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.w.put("frank", "shop/db", "first")
        cls.w.plan_removal("frank")
        cls.key = next(cls.w.home("frank").rglob("key.pem"))

    def versions(self, name="shop/db"):
        return json.loads(self.w.on("heidi", "secret", "history", name, "--json").out)["versions"]

    def assert_needs_option(self, who, *command):
        before = self.versions()
        refused = self.w.on(who, *command, code=3)
        self.assertIn(self.w.planned, refused.out + refused.err)
        self.assertEqual(self.versions(), before)
        self.assertIn(self.w.planned, self.w.on(who, *command, "--allow-outage").err)
        self.assertNotEqual(self.versions(), before)

    def test_document_renew(self):
        self.assert_needs_option("frank", "document", "renew", f"envelope-{self.versions()[0]['envelope']}", "--expires", "5000d")

    def test_reseal(self):
        self.assert_needs_option("web-1", "reseal", "--owner-key", self.key, "--out", "published", "--all", "--publish")

    def test_network_publish(self):
        self.w.on("web-1", "reseal", "--owner-key", self.key, "--out", "resealed", "--all")
        self.assert_needs_option("frank", "network", "publish", self.w.home("web-1") / f"resealed/envelope-{self.versions()[0]['envelope']}.note")

    def test_seal(self):
        stages = json.loads(self.w.on("heidi", "secret", "show", "shop/db", "--json").out)["stages"]
        command = ["seal", "--operation", "open", "--policy", "frank", "--new", "--in", "-"]
        command += [f"--stage={stage['name']}:1:{','.join(stage['members'])}" for stage in stages]
        self.assertIn(self.w.planned, self.w.on("frank", *command, stdin=b"value", code=3).err)
        self.assertIn("published", self.w.on("frank", *command, "--allow-outage", stdin=b"value").err)

    def test_the_routine_renewal_warns(self):
        self.w.put("frank", "shop/short", "value", "--expires", "12s", "--allow-outage")
        before = self.versions("shop/short")
        until(lambda: self.w.planned in self.w.on("frank", "renew", code=None).err, 12, "the version is due")
        self.assertGreater(self.versions("shop/short")[0]["expires"], before[0]["expires"])
        self.w.on("heidi", "secret", "rm", "shop/short", "--yes")


class SoleOwner(unittest.TestCase):
    def test_a_pending_takeover_stops_the_key_too(self):
        with Administered("sole", tpm=False) as w:
            for value in (b"first", b"second"):
                w.on("frank", "secret", "put", "shop/db", stdin=value)
            w.connect("ivan")
            w.described["owners"] = [{"prefix": "shop/", "holder": "ivan"}]
            w.described["removed"] = ["key/" + next(row["key"] for row in w.described["holders"] if row["name"] == "frank")]
            w.describe("holders", "frank")
            w.plan("c1")
            for command in (("put", "shop/db"), ("rollback", "shop/db", 1)):
                self.assertIn(w.planned, w.on("frank", "secret", *command, stdin=b"third", code=3).err)


class SetAside(Team):
    """Each name has one version, which CI's old key has put on a client that knew nothing of its removal."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        w = cls.w
        w.connect("ci-2")
        w.team["writers"].append("ci-2")
        w.change("alice", "bob", "heidi", planner="alice")
        w.plan_removal("ci")
        for name in ("shop/key", "shop/replaced", "shop/early", "shop/lost", "shop/hidden"):
            w.put("ci", name, "data key", "--allow-outage")
        for number in range(8):
            w.put("ci", f"shop/large{number}", LARGE, "--allow-outage")
        w.sign("alice", "bob", is_forced=True)
        w.settle()
        until(lambda: cls.set_aside("shop/large7"), 10, "the nodes have set the versions aside")

    @classmethod
    def set_aside(cls, name):
        done = cls.w.on("heidi", "secret", "history", name, "--json", code=None)
        return done.code == 0 and [row["version"] for row in json.loads(done.out).get("set_aside", [])]

    def test_a_name_with_such_a_version_is_not_new(self):
        w = self.w
        for options in (("--random", 32, "--if-absent"), ("--random", 32), ("--if-absent",), ("--if-version", 0)):
            self.assertIn("--adopt 1", self.error("ci-2", "shop/key", *options))
        self.assertIn("--adopt 1", w.on("ci-2", "secret", "import", "shop/", stdin=b"A=1\nKEY=2\n", code=3).err)
        w.on("web-1", "secret", "get", "shop/a", code=2)

        self.assertIn("also adopted this version's policy frank", w.on("heidi", "secret", "restore", "shop/key", "--adopt", 1).err)
        w.put("ci-2", "shop/key", "", "--random", 32, "--if-absent")
        self.assertEqual(w.get("shop/key"), "data key")

    def test_a_condition_that_names_it_replaces_it(self):
        self.w.put("ci-2", "shop/replaced", "", "--random", 32, "--text", "--if-version", 1)
        self.assertEqual(len(self.w.get("shop/replaced")), 32)

    def test_history_lists_it_after_a_later_put(self):
        w = self.w
        w.put("ci-2", "shop/hidden", "later")
        self.assertEqual(self.set_aside("shop/hidden"), [1])
        w.on("heidi", "secret", "restore", "shop/hidden", "--adopt", 1)
        self.assertEqual((w.get("shop/hidden"), w.on("web-1", "secret", "get", "shop/hidden", "--version", 1).out), ("later", "data key"))

    # ---- This case replaces nodes, so its name makes it the last.

    def begin_replacement(self, old, new):
        w = self.w
        w.join(new)
        for who in ("alice", "bob"):
            said = adding.run(w, who, f"add --replace {old}={new} --nodes {new}={w.operator(new)}", new).out
            self.assertRegex(said, r"(?s)are set aside: \d.*`enfilade secret list --all` names them")
        self.assertIn("shop/lost --adopt", "".join(w.on("alice", "secret", "list", "--all")[1:3]))
        w.finish(new)

    def finish_replacement(self, without=None):
        w = self.w
        if without:
            w.kill(without)

        def repair():
            done = w.on("alice", "repair", "--json", code=None)
            for row in repairs.report(done)["consents"]:
                w.node(row["node"], *repairs.consent_words(row["command"])[1:])
            return done.code == 0 and repairs.report(done)

        self.assertEqual(until(repair, 60, "the shares have moved")["set_aside_shares"], [], "people stop at the exit code 0")
        if without:
            w.node(without, "start")
        w.settle()

    def test_repair_moves_its_shares_while_both_nodes_of_a_stage_are_replaced(self):
        w = self.w
        w.put("heidi", "shop/db", "the signer waits for this one")
        first, second = json.loads(w.on("heidi", "secret", "show", "shop/db", "--json").out)["stages"][0]["members"]

        self.begin_replacement(first, "n5")
        self.finish_replacement()
        w.on("heidi", "secret", "restore", "shop/early", "--adopt", 1)

        self.begin_replacement(second, "n6")
        self.finish_replacement(without="c1")  # Its copy then names a member that has left.

        draft = w.home("alice") / "exported/policies/frank.yaml"
        draft.parent.parent.mkdir()
        w.on("alice", "plan", "--export", "exported/network.yaml")
        draft.write_text(draft.read_text() + "recovery_window_s: 518400\n")
        w.on("alice", "plan", "exported/network.yaml")
        w.sign("alice", "bob", "heidi", change=json.loads(w.on("alice", "change", "list", "--json").out)["changes"][0]["id"])
        for node in (first, second):
            w.kill(node)

        self.assertEqual(repairs.report(w.on("alice", "repair", "--json"))["set_aside"], 0)
        w.on("heidi", "secret", "restore", "shop/lost", "--adopt", 1)
        self.assertEqual([w.get(name) for name in ("shop/early", "shop/lost")], ["data key"] * 2)

        until(lambda: len(self.copies_at("n5", "n6")) == 16, 20, "the successors have the large values")
        w.on("heidi", "secret", "restore", "shop/large0", "--adopt", 1)
        self.assertEqual(w.get("shop/large0"), LARGE)

        w.put("heidi", "shop/large0", "small")
        for path in self.copies_at(*NODES, "n5", "n6"):
            path.unlink()
        for words in (("rollback", "shop/large0", 1), ("restore", "shop/large1", "--adopt", 1)):
            self.assertIn("has a copy of its large value", w.on("heidi", "secret", *words, code=3).err)

        w.on("c1", "revoke", "n5", "n6", code=None)
        until(lambda: "is set aside. It cannot be opened" in w.on("heidi", "secret", "history", "shop/large1").out, 20, "the version is lost")
        self.assertIn("too few of the nodes", w.on("heidi", "secret", "restore", "shop/large1", "--adopt", 1, code=3).err)

    def copies_at(self, *nodes):
        return [path for node in nodes for path in (self.w.state(node) / "payloads").glob("*")]


if __name__ == "__main__":
    unittest.main()
