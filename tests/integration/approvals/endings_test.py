#!/usr/bin/python3
# endings_test: the audit says how each request for approval has ended and who had answered, and an ended request frees its place.
"""It runs on the network of setup.md, whose clock it moves."""
import itertools
import json
import re
import subprocess
import time
import unittest

import yaml
from cryptography.hazmat.primitives.serialization import load_pem_private_key

import logins
from enfilade_ref import note, wire
from three_people import ThreePeople
from world import BIN, LONG_S, execute, read_line, until

NODES = ("n1", "n2", "n3", "n4")
GRACE_S = 62  # a node keeps the request of a disconnected workload for a minute


class Network(unittest.TestCase):
    numbers = itertools.count()

    @classmethod
    def setUpClass(cls):
        cls.w = w = cls.enterClassContext(ThreePeople("endings", tpm=False, fake_clock=True))
        w.on("carol", "plan", "--export", "network.yaml")
        # Secrets that allow standing approvals never share a walk. A proof lists a refused walk only if an earlier stage has granted.
        for name, *options in (("asked",), ("standing",), ("staged", "--needs", "1,2")):
            w.on("carol", "policy", "new", "--defaults", "--name", name, "--approvers", "alice,bob,carol", "--approvals", 2,
                 "--out", f"policies/{name}.yaml", *options)
        file = w.home("carol") / "policies/standing.yaml"
        file.write_text(yaml.safe_dump(with_standing(yaml.safe_load(file.read_text())), sort_keys=False))
        w.sign("alice", "carol", change=json.loads(w.on("carol", "plan", "network.yaml", "--json").out)["id"])
        w.settle()

    def secrets(self, count=1, policy="asked"):
        names = [f"shop/s{next(self.numbers)}" for _ in range(count)]
        for name in names:
            self.w.on("carol", "secret", "put", name, "--policy", policy, stdin=b"value")
        return names

    def start(self, names, reason, *options):
        bindings = [f"--env=V{number}={name}" for number, name in enumerate(names)]
        workload = subprocess.Popen([BIN / "enfilade", "run", *bindings, "--reason", reason, *options, "--", "true"], env=self.w.env_of("web-1"),
                                    stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.enterContext(workload)
        self.addCleanup(workload.kill)
        return workload

    def listed(self):
        return {item["reason"]: item for item in json.loads(self.w.on("alice", "approve", "--json").out) if "reason" in item}

    def ask(self, names, reason, *options):
        """Returns the workload, with the `id` of its request, once all members show that."""
        def shown():
            item = self.listed().get(reason)
            return item and all(member["shows"] for member in item["members"]) and item
        workload = self.start(names, reason, *options)
        workload.id = until(shown, 10, "the request is shown")["id"]
        return workload

    def answer(self, workload, **answers):
        for who, answer in answers.items():
            self.w.on(who, "approve", answer, workload.id, "--comment", f"{who} says {answer}")

    def cancel(self, workload, reason):
        workload.kill()
        until(lambda: not self.listed()[reason]["awaited"], 10, "the nodes miss the workload")

    def let_requests_end(self):
        self.w.jump(GRACE_S)
        until(lambda: not self.listed(), 10, "the nodes drop the requests")

    def begin_minute(self):
        """The budgets are counted for each minute of the clock."""
        self.w.jump(61 + 60 - int(time.time() + self.w.ahead_s) % 60)

    def audit(self, *options, code=0):
        done = execute([BIN / "enfilade", "audit", "report", *options], self.w.env_of("alice"), cwd=self.w.home("alice"))
        self.assertIn(code, (None, done.code), done.err)
        return done

    def rows(self, name):
        return [row for row in json.loads(self.audit("--json", "--secret", name).out) if row["walk"]]

    def assert_reported(self, name, *expected):
        """Each expected row is (outcome, ending, reason, {approver: approved}), the newest first."""
        def summary():
            return [(row["outcome"], row.get("ending"), row.get("reason"),
                     {who["name"].rpartition("/")[2]: who["approved"] for who in row["approvers"] if who["signature"] == "ok"})
                    for row in self.rows(name)]
        deadline = time.monotonic() + 10
        while summary() != list(expected) and time.monotonic() < deadline:
            time.sleep(0.2)
        self.assertEqual(summary(), list(expected))

    def page(self, name):
        self.audit("--secret", name, "--out", "page.html")
        return (self.w.home("alice") / "page.html").read_text()

    def feed(self, name):
        until_text = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + self.w.ahead_s + 1))
        events = map(json.loads, self.audit("--follow", "--since", "1h", "--until", until_text).out.splitlines())
        return [event for event in events if event.get("secret") == name and event["event"] in ("grant", "deny")]

    def proven(self, name, policy="asked"):
        """Returns how many walks of the secret a complete proof counts as granted, and as denied."""
        done = self.audit("--policy", policy, "--since", "1h", "--proof", "made.proof", "--json")
        return [(total["granted"], total["denied"]) for total in json.loads(done.out)[0]["totals"] if total["secret"] == name]

    def granted(self, name, reason):
        workload = self.ask([name], reason)
        self.answer(workload, alice="yes", bob="yes")
        self.assertEqual(workload.wait(LONG_S), 0)
        return workload


def with_standing(tree):
    if isinstance(tree, list):
        return [with_standing(item) for item in tree]
    if not isinstance(tree, dict):
        return tree
    return {key: value | {"standing": {"uses": 10, "lifetime_s": 86400}} if key == "approvals" else with_standing(value)
            for key, value in tree.items()}


class Endings(Network):
    def tearDown(self):
        self.doCleanups()
        until(lambda: not any(item["awaited"] for item in self.listed().values()), 10, "the nodes miss the workloads")
        self.let_requests_end()

    def test_an_approval_in_advance_is_told_from_one_of_this_request(self):
        name, = self.secrets(policy="standing")
        self.granted(name, "seen")
        standing = json.loads(self.w.on("alice", "approve", "standing", "--secret", name, "--uses", 1, "--until", "1h", "--comment", "tonight",
                                        "--json").out)["id"]
        self.w.on("bob", "approve", "yes", standing)
        self.assertEqual(self.start([name], "unseen").wait(LONG_S), 0)

        until(lambda: [row["outcome"] for row in self.rows(name)] == ["granted"] * 2, 10, "the logs have both walks")
        self.assertEqual([[who.get("in_advance") for who in row["approvers"]] for row in self.rows(name)], [[True, True], [False, False]])
        for text in (self.audit("--secret", name).out, self.page(name)):
            self.assertEqual((text.count("approved in advance by"), text.count("approved by")), (2, 2))
        self.assertEqual({who["in_advance"] for event in self.feed(name) for who in event["approvers"]}, {True, False})

    def test_the_last_approval_comes_just_after_the_workload_has_gone(self):
        name, = self.secrets()
        workload = self.ask([name], "too late")
        self.answer(workload, alice="yes")
        self.cancel(workload, "too late")
        self.answer(workload, bob="yes")
        self.let_requests_end()
        self.assert_reported(name, ("refused", "cancelled", "too late", {"alice": True, "bob": True}))

    def test_a_request_with_one_approval_expires(self):
        name, = self.secrets()
        self.answer(self.ask([name], "Öffnen", "--wait-for-approval", "30s"), alice="yes")
        self.w.jump(31)
        self.assert_reported(name, ("refused", "expired", "Öffnen", {"alice": True}))
        self.assertRegex(self.audit("--secret", name).out, r"request for approval: expired\n +reason: .*Öffnen.*\n +approved by \S*alice")
        self.assertIn("Request for approval: <b>expired</b>", self.page(name))
        self.assertEqual({(event["ending"], event["reason"], len(event["approvers"]), event["approved_by"][0]["signature"])
                          for event in self.feed(name)}, {("expired", "Öffnen", 0, "ok")})

    def test_an_approval_that_expires_before_its_request_is_reported(self):
        name, other = self.secrets(2)
        workload = self.ask([name], "lapsed", "--wait-for-approval", "100s")
        self.ask([other], "shorter", "--wait-for-approval", "40s")
        expiry = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + self.w.ahead_s + 30))
        text = re.sub(r"(?m)^expires: .*", f"expires: {expiry}", self.w.on("carol", "approve", "show", workload.id).out)
        for member in self.listed()["lapsed"]["members"]:
            self.assertEqual(post(self.w, "carol", member["node"], text), "ok")

        watcher = self.enterContext(subprocess.Popen([BIN / "enfilade", "approve", "--watch", "--json", "--endings"], env=self.w.env_of("bob"),
                                                     stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0))
        self.addCleanup(watcher.kill)
        until(lambda: workload.id in read_line(watcher), 10, "the watch shows the request")

        self.w.jump(41)
        until(lambda: "shorter" not in self.listed(), 10, "the nodes have dropped what has expired")
        self.answer(workload, alice="yes")
        self.w.jump(600)  # more than clocks may differ
        self.let_requests_end()
        self.assert_reported(name, ("refused", "expired", "lapsed", {"alice": True, "carol": True}))

        def ending():
            event = json.loads(read_line(watcher))
            return (event["id"], event.get("ending")) == (workload.id, "expired") and event
        self.assertCountEqual([who.rpartition("/")[2] for who in until(ending, 30, "the watch prints the ending")["approved_by"]], ["alice", "carol"])

        with self.subTest("the report has the id, and when each approver signed"):
            row, = self.rows(name)
            signed_ms = {who["name"].rpartition("/")[2]: who["signed_ms"] for who in row["approvers"] if who["request"] == workload.id}
            self.assertGreaterEqual(signed_ms["alice"] - signed_ms["carol"], 41000)

    def test_a_member_that_was_down_does_not_move_the_end(self):
        name, = self.secrets()
        workload = self.ask([name], "down", "--wait-for-approval", "60s")
        down = self.listed()["down"]["members"][0]["node"]
        self.w.node(down, "stop")
        try:
            self.answer(workload, bob="no")
            self.assertEqual(workload.wait(LONG_S), 3)
            self.w.jump(GRACE_S)
        finally:
            self.w.node(down, "start")

        row, = until(lambda: [row for row in self.rows(name) if down in (entry["node"] for entry in row["entries"])], 20, "it has logged an ending")
        self.assertEqual((row["ending"], row["ended_ms"]), ("refused", row["entries"][0]["time_ms"]))

    def test_a_member_that_was_down_does_not_make_a_cancelled_request_expired(self):
        name, = self.secrets()
        workload = self.ask([name], "left", "--wait-for-approval", "100s")
        down = self.listed()["left"]["members"][0]["node"]
        self.w.node(down, "stop")
        try:
            self.cancel(workload, "left")
            self.let_requests_end()
            self.w.jump(GRACE_S)
        finally:
            self.w.node(down, "start")

        row, = until(lambda: [row for row in self.rows(name) if down in (entry["node"] for entry in row["entries"])], 20, "it has logged an ending")
        self.assertEqual(row["ending"], "cancelled")

    def test_a_late_refusal_leaves_the_ending_and_its_time(self):
        name, = self.secrets()
        workload = self.ask([name], "missed", "--wait-for-approval", "30s")
        members = self.listed()["missed"]["members"]
        self.let_requests_end()
        before, = until(lambda: [row for row in self.rows(name) if len(row["entries"]) >= len(members)], 10, "all members have logged it")

        self.w.on("bob", "approve", "no", workload.id, "--comment", "wrong commit", code=2)
        self.assert_reported(name, ("refused", "expired", "missed", {"bob": False}))
        after, = self.rows(name)
        self.assertEqual({key for key in before if before[key] != after[key]}, {"approvers", "entries"})
        self.assertRegex(self.audit("--secret", name).out, r"refused by \S*bob after the request had ended")

    def test_a_request_without_an_answer_is_cancelled(self):
        name, = self.secrets()
        self.cancel(self.ask([name], "nobody"), "nobody")
        self.let_requests_end()
        self.assert_reported(name, ("refused", "cancelled", "nobody", {}))

    def test_the_hsms_fail_after_the_approvals(self):
        name, = self.secrets()
        workload = self.ask([name], "broken")
        self.answer(workload, alice="yes")
        for node in NODES:
            self.w.kill(node, ["tokend"])
        try:
            self.answer(workload, bob="yes")
            self.assertNotEqual(workload.wait(LONG_S), 0)
        finally:
            for node in NODES:
                self.w.node(node, "start")
        self.let_requests_end()
        self.assert_reported(name, ("refused", "failed", "broken", {"alice": True, "bob": True}))
        self.assertNotIn("(approvals)", self.audit("--secret", name).out)

    def test_a_refusal_is_reported_for_each_secret(self):
        names = self.secrets(2)
        workload = self.ask(names, "both")
        self.answer(workload, alice="yes")
        self.w.on("bob", "approve", "no", workload.id, "--comment", "später")
        for name in names:
            self.assert_reported(name, ("refused", "refused", "both", {"alice": True, "bob": False}))

        with self.subTest("a filter by use finds it"):
            for use, expected in (("open", set(names)), ("sign", set())):
                self.assertEqual({row.get("secret") for row in json.loads(self.audit("--json", "--use", use).out)} & set(names), expected)
        with self.subTest("the feed decodes the comment"):
            self.assertEqual({event["text"].partition(" said no: ")[2] for event in self.feed(names[0])}, {"später"})
        with self.subTest("a proof says that it omits it"):
            self.assertIn("Attempts that every node refused are not listed.",
                          self.audit("--policy", "asked", "--since", "1h", "--proof", "made.proof", code=None).out)

    def test_a_board_keeps_a_refusal(self):
        workload = self.ask(self.secrets(), "kept")
        node = self.listed()["kept"]["members"][0]["node"]
        self.answer(workload, bob="no")
        workload.wait(LONG_S)
        self.let_requests_end()
        self.w.jump(301)  # any other ended request is forgotten by now

        with logins.Line(self.w, node) as line:
            board = watch(self.w, "alice", line)
        self.assertEqual([request["ending"] for request in board["ended"] if request["reason"] == "kept"], [2])
        self.assertEqual(sum(b"'kept'" in one["text"] for one in board["notes"]), 1)

    def test_a_refusal_stays_the_ending_when_it_has_expired(self):
        workload = self.ask(self.secrets(), "stays", "--wait-for-approval", "50s")
        members = [member["node"] for member in self.listed()["stays"]["members"]]
        expiry = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + self.w.ahead_s + 30))
        text = re.sub(r"(?m)^expires: .*", f"expires: {expiry}", self.w.on("carol", "approve", "show", workload.id).out)
        for node in members:
            self.assertEqual(post(self.w, "carol", node, text.replace("approval/v1", "refusal/v1")), "ok")
        self.assertEqual(workload.wait(LONG_S), 3)

        self.let_requests_end()
        self.assertIn("refused", self.w.on("alice", "approve", "yes", workload.id, code=2).err)

    def test_an_objection_just_after_the_grant(self):
        """Carol's command has read the request before, so the test sends what it would have signed."""
        name, = self.secrets()
        workload = self.ask([name], "objected")
        members = [member["node"] for member in self.listed()["objected"]["members"]]
        text = self.w.on("carol", "approve", "show", workload.id, "--comment", "wrong commit").out.replace("approval/v1", "refusal/v1")
        self.answer(workload, alice="yes", bob="yes")
        self.assertEqual(workload.wait(LONG_S), 0)

        granter = until(lambda: self.rows(name), 10, "the grant is logged")[0]["entries"][-1]["node"]
        self.assertIn(granter, members)
        self.assertEqual(post(self.w, "carol", granter, text), "ok")
        self.assert_reported(name, ("granted", None, "objected", {"alice": True, "bob": True, "carol": False}))
        self.assertRegex(self.audit("--secret", name).out, r"refused by \S*carol after the release")
        page = self.page(name)
        self.assertIn("carol</b> after the release", page)
        self.assertNotIn("Other members were used", page)

        walk, = self.rows(name)
        last_grant_ms = max(entry["time_ms"] for entry in walk["entries"] if entry["type"] == "grant")
        self.assertEqual((walk["entries"][-1]["type"], walk["ended_ms"]), ("deny", last_grant_ms))
        without_names = json.loads(self.w.on("c1", "audit", "report", "--json").out)
        self.assertEqual([row["outcome"] for row in without_names if row["walk"] == walk["walk"]], ["granted"])

    def test_an_objection_when_no_member_lists_the_request_any_more(self):
        name, = self.secrets()
        workload = self.granted(name, "unlisted")
        self.let_requests_end()
        said = self.w.on("carol", "approve", "no", workload.id, "--comment", "wrong commit", code=2).err
        self.assertRegex(said, r"granted according to n\d\), so an answer has no effect on it. Your refusal is logged")
        self.assert_reported(name, ("granted", None, "unlisted", {"alice": True, "bob": True, "carol": False}))

        self.ask([name], "again")
        self.assertIn("wrong commit", json.dumps(self.listed()["again"]["earlier_refusals"]))

    def test_members_that_a_walk_did_not_need_log_nothing(self):
        name, = self.secrets()
        self.granted(name, "plain")
        walk, = until(lambda: [row for row in self.rows(name) if row["outcome"] == "granted"], 10, "the walk is logged")
        for entry, holder in itertools.product(walk["entries"], NODES):
            until(lambda: has_row(self.w, holder, entry), 20, f"{holder} has copied the grant")  # noqa: B023
        self.let_requests_end()
        self.assert_reported(name, ("granted", None, "plain", {"alice": True, "bob": True}))
        self.assertEqual({event["event"] for event in self.feed(name)}, {"grant"})

    def test_an_ended_request_frees_its_place_and_a_ninth_never_waits(self):
        names = self.secrets()
        workloads = [self.ask(names, f"file {number}") for number in range(8)]
        ninth = self.start(names, "ninth")
        said = ninth.communicate(timeout=LONG_S)[1].decode()
        self.assertIn("too many pending requests", said)
        with self.subTest("it is refused before it says that it waits"):
            self.assertNotRegex(said, r"request \w+ waits")

        self.cancel(workloads[0], "file 0")
        self.answer(workloads[1], bob="no")
        for reason in ("tenth", "eleventh"):
            self.assertIn("waits", read_line(self.start(names, reason), errors=True))
            until(lambda: reason in self.listed(), 5, "it is shown")  # noqa: B023

    def test_junk_denials_suppress_no_answer(self):
        names = self.secrets()
        self.begin_minute()
        workload = self.ask(names, "among junk")
        for _ in range(61):
            self.assertEqual(self.start(names, "junk", "--wait-for-approval", "0").wait(LONG_S), 3)
        self.answer(workload, bob="no")

        def refusers():
            return [who["name"].rpartition("/")[2] for row in self.rows(names[0]) for who in row["approvers"]]
        self.assertEqual(until(refusers, 2, "the refusal is logged"), ["bob"])
        logged = {entry["node"] for row in self.rows(names[0]) if row["approvers"] for entry in row["entries"]}
        self.assertEqual(logged, {member["node"] for member in self.listed()["among junk"]["members"]})

    def test_a_flood_of_requests_is_limited_and_suppresses_no_answer(self):
        """29 requests for 9 secrets exceed the 256 rows of unanswered requests."""
        names, other = self.secrets(9), self.secrets()
        self.begin_minute()
        workload = self.ask(other, "in a flood")
        for count in (7, 7, 7, 7, 1):
            for flooding in [self.start(names, "flood", "--wait-for-approval", "2s") for _ in range(count)]:
                self.assertIn("the time ran out", flooding.communicate(timeout=LONG_S)[1].decode())
        self.assertIn("too many pending requests", self.start(other, "one more", "--wait-for-approval", "2s").communicate(timeout=LONG_S)[1].decode())

        until(lambda: "flood" not in self.listed(), 5, "the flood has expired")
        self.answer(workload, bob="no")
        self.assert_reported(other[0], ("refused", "refused", "in a flood", {"bob": False}))

        def says_so():
            self.w.jump(30)
            return "rows about requests for approval were left out" in self.audit().out
        until(says_so, 20, "the report says that rows were left out")


class Revoked(Network):
    def test_an_approval_stays_in_the_audit_when_its_approver_is_revoked(self):
        cancelled, short, complete, opened = self.secrets(4, "staged")
        workloads = {name: self.ask([name], name) for name in (cancelled, short, complete, opened)}
        for workload in workloads.values():
            self.answer(workload, bob="yes")
        self.cancel(workloads[complete], complete)
        self.answer(workloads[complete], alice="yes")

        self.w.on("c1", "revoke", "--approver", "bob")
        until(lambda: not self.listed()[cancelled]["approved_by"], 10, "the approval no longer counts")
        self.w.settle()
        self.answer(workloads[short], alice="yes")
        self.answer(workloads[opened], alice="yes", carol="yes")
        self.assertEqual(workloads[opened].wait(LONG_S), 0)
        for name in (cancelled, short):
            self.cancel(workloads[name], name)
        self.let_requests_end()

        self.assert_reported(cancelled, ("refused", "cancelled", cancelled, {"bob": True}))
        with self.subTest("a request that never had enough approvals at one time"):
            self.assert_reported(short, ("refused", "cancelled", short, {"alice": True, "bob": True}))
            self.assertEqual(self.proven(short, "staged"), [(0, 1)])
        with self.subTest("one that had them, and that no member has granted"):
            self.assertEqual(self.proven(complete, "staged"), [(0, 1)])
        with self.subTest("the page does not say that it lacked any"):
            self.assertNotIn("too few approvals", self.page(complete))
        with self.subTest("the row says whose key is revoked"):
            for text in (self.audit("--secret", short).out, self.page(short)):
                self.assertEqual(re.findall(r"(\w+)(?:</b>)?, whose key is now revoked", text), ["bob"])
        with self.subTest("a grant"):
            self.assert_reported(opened, ("granted", None, opened, {"alice": True, "bob": True, "carol": True}))
            self.assertEqual(self.proven(opened, "staged"), [(1, 0)])
            self.assertNotIn("Other members were used", self.page(opened))
        with self.subTest("the row says whose approval was not counted"):
            for text in (self.audit("--secret", opened).out, self.page(opened)):
                self.assertEqual(re.findall(r"(\w+)(?:</b>)?(?:, whose key is now revoked)? \(not counted\)", text), ["bob"])


class Restarted(Network):
    def test_endings_are_copied_and_erased(self):
        opened, expired = self.secrets(2)

        # A member that restarts no longer knows of the others' grants, and so logs a denial for the granted walk.
        self.granted(opened, "granted")
        self.answer(self.ask([expired], "expired", "--wait-for-approval", "30s"), alice="yes")
        for node in NODES:
            self.w.node(node, "stop")
            self.w.node(node, "start")
        self.let_requests_end()

        self.assert_reported(opened, ("granted", None, "granted", {"alice": True, "bob": True}))
        self.assert_reported(expired, ("refused", "expired", "expired", {"alice": True}))
        self.assertEqual(self.proven(opened), [(1, 0)])
        self.assertIn("deny", [entry["type"] for entry in self.rows(opened)[0]["entries"]])

        # The copies have the ending too.
        authors = {entry["node"] for entry in self.rows(expired)[0]["entries"]}
        row = until(lambda: copied_row(self.w, "n1" if "n1" not in authors else "n2", authors), 20, "another node has copied the ending")
        self.assertIn(b"expired", row["ending"])

        for node in NODES:
            self.w.node(node, "stop")
            until_text = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + self.w.ahead_s + 1))
            time.sleep(1)
            done = execute([BIN / "enfilade-node", "erase-salts", "--config", self.w.etc(node) / "node.yaml", "--before", until_text], self.w.env)
            self.assertEqual(done.code, 0, done.err)
            for file in (self.w.state(node) / "store").glob("*"):
                self.assertFalse(b"\x12\x07expired" in file.read_bytes(), file)


def copied_row(w, holder, authors):
    author = min(authors - {holder})
    with wire.Control(w.state(holder) / "control") as line:
        rows = line.ask("SaltsGet", {"author": author, "with_inputs": 2, "with_details": 3}, "Salts")["salts"]
    return next((row for row in rows if b"\x12\x07expired" in row["ending"]), None)


def has_row(w, holder, entry):
    with wire.Control(w.state(holder) / "control") as line:
        rows = line.ask("SaltsGet", {"author": entry["node"], "from": entry["index"]}, "Salts")["salts"]
    return any(row["index"] == entry["index"] for row in rows)


def key_of(w, who):
    return load_pem_private_key((w.home(who) / ".config/enfilade/key.pem").read_bytes(), None)


def watch(w, who, line):
    """Returns the first Board."""
    key, ends_s = key_of(w, who), int(time.time()) + w.ahead_s + 600
    ends = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(ends_s))
    signature = key.sign(f"enfilade: pass/v1\nnetwork: {w.domain}\nbearer: {line.key_hash.hex()}\nexpires: {ends}\n".encode())
    return line.get("Watch", {"key": logins.public(key), "expires_ms": ends_s * 1000, "signature": signature}, "Board")


def post(w, who, node, text):
    """Signs and posts a note without the product's client. Returns the name of the outcome."""
    name = next(row["key"] for row in w.described["holders"] if row["name"] == who).partition("+")[0]
    with logins.Line(w, node) as line:
        watch(w, who, line)
        line.send("Post", {"note": note.sign(text.encode(), note.seed_key(note.seed_of(key_of(w, who)), name))})
        while (answer := line.receive())[0] == "Board":
            pass
    return logins.error_name(answer[1]["code"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
