#!/usr/bin/python3
# proof_test: a proof lists every walk of one policy for an outsider, or names what it lacks.
import concurrent.futures
import json
import os
import re
import shutil
import subprocess
import time
import unittest

import yaml

import backups
import builds
import control_proxy
import founded
import proofs
import world
from enfilade_ref import proto, strict
from story import story

HOUR = 3600
DAY = 24 * HOUR
CLOCK = 11


@story
class Proof(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(founded.Administered("proof", fake_clock=True))
        cls.nodes = ["n1", "n2", "n3", "n4"]
        cls.kept = {}

    def now_ms(self):
        return int((time.time() - self.w.behind_s + self.w.ahead_s) * 1000)

    def next_second_ms(self):
        """--since has whole seconds."""
        second_ms = self.now_ms() // 1000 * 1000 + 1000
        world.until(lambda: self.now_ms() > second_ms, 5, "the next second begins")
        return second_ms

    def restart(self, later_s, while_stopped=lambda: None):
        for node in ("c1", *self.nodes):
            self.w.kill(node)
        while_stopped()
        self.w.behind_s -= later_s
        self.w.jump(0)
        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            list(pool.map(lambda node: self.w.node(node, "start"), ("c1", *self.nodes)))

    def open(self, name="shop/db"):
        world.until(lambda: self.w.on("web-1", "secret", "get", name, code=None).code == 0, 30, f"{name} opens")

    def make(self, since_ms, *options, policy="frank"):
        """Returns a proof that covers the present. A put makes the logs advance."""
        now_ms = self.now_ms()
        self.w.on("frank", "secret", "put", "shop/unused", "--policy", "frank", stdin=b"x")
        return proofs.make(self.w, policy, since_ms, *options, covering_ms=now_ms)

    def verify(self, data, gaps=(), **how):
        result = proofs.verify(self.w, data, **how)
        self.assertEqual((result.code, result.gaps), (4 if gaps else 0, set(gaps)), result.errors)
        return result

    def granted(self, result):
        return [(walk["secret"], walk["workload"]) for walk in result.walks if walk["outcome"] == "granted"]

    def without(self, mutants, data, **how):
        """Verifies without these rules. Returns None unless the build with mutants is there."""
        if not os.environ.get("ENFILADE_BUILDS"):
            return None
        result = proofs.verify(self.w, bytes(data), programs=builds.folder(), env={"ENFILADE_MUTANT": mutants}, **how)
        self.assertEqual(result.code, 0, f"without {mutants}, the attack succeeds")
        return result

    def assert_noticed(self, mutants, data, gap=None, **how):
        result = proofs.verify(self.w, bytes(data), **how)
        self.assertEqual(result.code, 4 if gap else 5)
        self.assertTrue(gap is None or gap in result.gaps, result.gaps)
        if mutants:
            self.without(mutants, data, **how)

    def step_1_it_lists_the_walks_of_one_policy(self):
        w = self.w
        self.kept["since"] = since_ms = self.now_ms() - HOUR * 1000
        self.kept["first root"] = proofs.root_of(w.invitation)
        proofs.hurry(w, *self.nodes)
        keys = ",".join(row["key"] for row in w.described["holders"] if row["name"] in ("bob", "carol"))
        asked = yaml.safe_load(w.on("frank", "policy", "new", "--defaults", "--name", "asked", "--workloads", "*", "--evidence", "none",
                                    "--approvers", keys).out)
        for stage in asked["stages"]:
            stage["audit"] = "majority"
        (w.home("c1") / "policies/asked.yaml").write_text(yaml.safe_dump(asked, sort_keys=False, width=1000))
        w.change("alice", "bob", "frank")
        for name, policy in (("shop/db", "frank"), ("shop/app/a", "frank"), ("shop/app/b", "frank"), ("shop/asked", "asked")):
            w.on("frank", "secret", "put", name, "--policy", policy, stdin=b"x")

        self.open()
        self.kept["earlier"] = self.make(since_ms)
        w.on("web-1", "run", "--env", "A=shop/app/a", "--env", "B=shop/app/b", "--", "true")
        opened_ms = self.now_ms()
        world.until(lambda: proofs.has_frontiers_after(self.make(since_ms), self.kept["first root"], opened_ms), 20, "any three logs cover the walk")
        self.kept["proof"] = data = self.make(since_ms)

        result = self.verify(data)
        self.assertEqual(sorted(self.granted(result)), [(name, "web-1") for name in ("shop/app/a", "shop/app/b", "shop/db")])
        reported = json.loads(w.on("alice", "audit", "report", "--json", "--outcome", "granted").out)
        self.assertEqual({walk["walk"] for walk in result.walks if walk["outcome"] == "granted"}, {walk["walk"] for walk in reported})
        self.assertEqual(len({walk["walk"][:30] for walk in result.walks if walk["secret"] != "shop/db"}), 1, "two secrets share a walk")
        self.assertEqual((result.summary["covered_since_ms"], result.summary["logs"]), (since_ms // 1000 * 1000, self.nodes))
        self.assertRegex(proofs.run(w, data).out, r"granted +shop/db for workload web-1\n +unproven: version 1")
        self.assertEqual((w.home("alice") / "made.proof").stat().st_mode & 0o777, 0o600)

    def ask(self):
        """Starts an open that waits for approval. Returns the process and its request."""
        w = self.w
        waiting = subprocess.Popen([world.BIN / "enfilade", "secret", "get", "shop/asked", "--reason", "a private reason"], env=w.env_of("web-1"),
                                   stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(waiting.wait)
        self.addCleanup(waiting.kill)
        seen = self.kept.setdefault("requests", [])

        def is_listed():
            new = [found for found in re.findall(r"(?m)^request (\w+)", w.on("bob", "approve").out) if found not in seen]
            seen.extend(new)
            return new

        world.until(is_listed, 20, "the request is listed")
        return waiting, seen[-1]

    def step_2_approvers_and_a_last_stage_that_logs_no_grant(self):
        w, since_ms = self.w, self.kept["since"]
        for answer, code in (("yes", 0), ("no", 3)):
            waiting, request = self.ask()
            w.on("bob", "approve", answer, request, "--comment", "a private comment")
            self.assertEqual(waiting.wait(30), code)
        self.ask()

        data = self.make(since_ms, policy="asked")
        walks = [(walk["secret"], walk["outcome"], walk["denied"], [name.split("/")[-1] for name in walk["approvers"]])
                 for walk in self.verify(data).walks]
        self.assertEqual(walks, [("shop/asked", "granted", False, ["bob"]), ("shop/asked", "all-but-last", True, []),
                                 ("shop/asked", "all-but-last", False, [])])
        proofs.save_seed(w, "approvals", data)
        for private in (b"shop/db", b"shop/app", b"a private"):
            self.assertNotIn(private, data)
        self.assertNotIn(b"shop/asked", self.make(since_ms))

    def step_3_omissions_are_noticed(self):
        data = self.kept["proof"]
        honest = self.verify(bytes(proofs.Parts(data)))
        node = honest.walks[-1]["nodes"][0]

        def changed(change):
            parts = proofs.Parts(data)
            change(parts, parts.logs[node])
            return parts

        def last_salt(log):
            return max(i for i, (name, _) in enumerate(log.frames) if name == "Salts")

        def rename_workload(_, log):
            row = log.frames[last_salt(log)][1]["salts"][0]
            row["details"] = row["details"].replace(b"web-1", b"web-2")

        def alter_grant(_, log):
            row = log.frames[last_salt(log) - 1][1]["entries"][0]
            entry = proto.unpack("Entry", row["entry"])
            row["entry"] = proto.pack("Entry", entry | {"link_hash": bytes(32)})

        def start_late(_, log):
            """A start after the confirmed checkpoint would make the proof malformed."""
            confirmed_size = int(log.subtrees["confirmed"].split(b"\n")[1])
            log.begin_at(min(len(log.entries()) - 2, confirmed_size - 1))

        def drop_cosignatures(parts, count):
            for log in list(parts.logs.values())[:count]:
                text, signatures = log.subtrees["confirmed"].split(b"\n\n")
                log.subtrees["confirmed"] = text + b"\n\n" + signatures.splitlines(keepends=True)[0]

        def drop_policy(parts, _):
            parts.policies = []
            for log in parts.logs.values():
                log.frames = [frame for frame in log.frames if frame[0] != "Salts"]

        shorter = changed(lambda parts, _: parts.logs.update({node: proofs.Parts(self.kept["earlier"]).logs[node]}))
        attacks = {"no log": ("PROOF_NAMED", changed(lambda parts, _: parts.logs.pop(node)), ("log", node)),
                   "an earlier checkpoint": ("PROOF_NAMED", shorter, ("log", node)),
                   "a late start": ("PROOF_START,PROOF_CLOCK", changed(start_late), ("start", node)),
                   "no salt": ("", changed(lambda _, log: log.frames.pop(last_salt(log))), ("salt", node)),
                   "no policy": ("PROOF_POLICY", changed(drop_policy), ("policy", None)),
                   "no cosignatures": ("PROOF_QUORUM", changed(lambda parts, _: drop_cosignatures(parts, 4)), ("end", None)),
                   "two confirmed logs": ("PROOF_FRONTIER,PROOF_DISPUTED", changed(lambda parts, _: drop_cosignatures(parts, 2)), ("end", None)),
                   "another workload": ("PROOF_SALT", changed(rename_workload)),
                   "an altered entry": ("PROOF_TREE,PROOF_OTHER_LOG", changed(alter_grant)),
                   "no entry": ("", changed(lambda _, log: log.frames.pop(1))),
                   "an altered roster": ("", data.replace(b"operator: frank", b"operator: alice").replace(b"r4", b"r5")),
                   "a cut file": ("", data[:-1]), "a longer file": ("", data + data[data.index(b"\n") + 1:]), "an empty file": ("", b"")}
        for name, attack in attacks.items():
            with self.subTest(name):
                self.assert_noticed(*attack)
        self.assertEqual(proofs.verify(self.w, data, root="11" * 32)[:2], (4, {}))
        self.without("PROOF_ROOT", data, root="11" * 32)

        hidden_ms = honest.walks[-1]["first_ms"]
        self.assertLess(proofs.verify(self.w, bytes(shorter)).summary["covered_until_ms"], hidden_ms)
        fooled = self.without("PROOF_NAMED,PROOF_DISPUTED", shorter)
        self.assertTrue(fooled is None or fooled.summary["covered_until_ms"] > hidden_ms)

    def check_false_size(self, *options):
        """The maker reads a log's head twice, and n1 answers the second time with a size that it has not signed."""
        w, asked = self.w, []

        def change(question, answer):
            if answer[0] != control_proxy.ENTRIES:
                return answer
            asked.append(proto.unpack("LogGet", question[1:]))
            page = proto.unpack("Entries", answer[1:])
            if asked.count({"author": "n1", "from": 0, "count": 1}) > 1:
                page["checkpoint"] = re.sub(rb"\n\d+\n", b"\n40000000\n", page["checkpoint"], count=1)
            return answer[:1] + proto.pack("Entries", page)

        usual = w.home("alice") / ".config/enfilade/client.yaml"
        config = usual.with_name("proxied.yaml")
        with control_proxy.serving(w, "n1", change) as path:
            config.write_text(f"{usual.read_text()}nodes:\n  - {{node: n1, control: {path}}}\n")
            done = w.on("alice", "audit", "report", "--policy", "frank", *options, "--config", config, code=5)
        self.assertEqual({question["count"] for question in asked}, {1}, "no log was downloaded")
        self.assertIn("n1/log is wrong", done.err)
        self.assertEqual(list(w.home("alice").glob("wrong.proof*")), [])

    def step_4_wrong_use(self):
        w = self.w
        usual = "--since", "1h", "--proof", "wrong.proof"
        for options in (("--policy", "frnak", *usual), usual, ("--policy", "frank", *usual[:2]), ("--policy", "frank", *usual[2:]),
                        ("--policy", "frank", "--secret", "shop/db", *usual), ("--policy", "frank", *usual[:3], "nowhere/file")):
            with self.subTest(options):
                w.on("alice", "audit", "report", *options, code=2)
        self.assertEqual(list(w.home("alice").glob("wrong.proof*")), [])
        self.assertEqual(proofs.run(w, self.kept["proof"], root="12").code, 2)
        self.assertIn("--root", w.on("alice", "audit", "verify", "made.proof", code=2).err)
        w.on("alice", "audit", "verify", ".", "--root", "11" * 32, code=2)
        w.on("alice", "audit", "verify", "--since", "1h", code=2)
        root = proofs.root_of(w.invitation)
        for pasted in (w.invitation, w.invitation + "\r", f" {root.upper()}\r\n"):
            self.verify(self.kept["proof"], root=pasted)
        for options in (("--roster", ""), ("--roster", root + "0"), ("--since", "March"), ("--policy", "frank", "--policy", "asked")):
            self.assertEqual(proofs.run(w, self.kept["proof"], *options).code, 2, options)
        self.check_false_size(*usual)

        later = strict.time_text(self.now_ms() + HOUR * 1000)
        self.verify(proofs.make(w, "frank", self.kept["since"], "--until", later), [("end", None)])

        printed = w.on("frank", "audit", "report", "--policy", "frank", *usual).out  # an owner has the salts of their own secrets
        self.assertIn("shop/db", w.on("frank", *printed.splitlines()[-1].split()[1:]).out)

    def step_5_a_stopped_node(self):
        w = self.w
        stopped = self.verify(self.kept["proof"]).walks[0]["nodes"][0]
        self.make(self.kept["since"])
        w.kill(stopped)
        since_ms = self.next_second_ms()
        self.open()

        result = self.verify(self.make(since_ms))
        self.assertEqual((self.granted(result), result.summary["logs"]), ([("shop/db", "web-1")], self.nodes))
        self.assertEqual(len(self.granted(self.verify(self.make(self.kept["since"])))), 4, "the mirrors have its salts")
        w.node(stopped, "start")

    def step_6_a_node_joins_and_leaves_while_another_is_down(self):
        w, since_ms = self.w, self.next_second_ms()
        w.join("n5")
        w.change("alice", "bob")
        proofs.hurry(w, "n5")
        self.open()
        joined = self.make(since_ms)
        self.assertIn("n5", self.verify(joined).summary["logs"])

        parts = proofs.Parts(joined)
        del parts.logs["n5"]
        parts.documents = proofs.Parts(self.kept["proof"]).documents
        self.assert_noticed("", parts, ("log", "n5"), root=self.kept["first root"])

        # The stopped node has not named the end of n5's log, and the other mirrors have no confirmed checkpoint of that end.
        down = next(node for node in self.nodes if node not in self.verify(joined).walks[0]["nodes"])
        w.kill(down)
        self.make(since_ms)
        w.kill("n5")
        w.describe("nodes", "n5")
        w.described["removed"] = ["node/n5"]
        w.plan("c1", "--allow-outage")
        w.sign("alice", "bob")
        del w.described["removed"]
        left = self.make(since_ms)
        w.node(down, "start")
        w.settle()
        self.assertIn("n5", self.verify(left).summary["logs"])
        proofs.save_seed(w, "departed", left)
        self.verify(left, root=proofs.root_of(w.founding_invitation))

        parts = proofs.Parts(left)
        del parts.logs["n5"]
        self.assert_noticed("PROOF_NAMED", parts, ("log", "n5"))

    def step_7_older_entries_are_skipped(self):
        w = self.w

        def fill():
            about = "11" * 32, "old", "22" * 32, "33" * 32, "44" * 16
            done = world.execute([world.PROGRAMS / "fill_ledger", w.state("n1"), 1500, self.now_ms(), self.now_ms(), *about])
            self.assertEqual(done.code, 0, done.err)

        self.restart(0, fill)
        unknown = self.verify(self.make(self.now_ms() - 60_000), [("policy", None), ("salt", "n1")])
        self.assertEqual(sum(walk["outcome"] == "unknown" and walk["secret"] is None for walk in unknown.walks), 1500)

        self.restart(DAY + HOUR)
        since_ms = self.next_second_ms()
        self.open()
        data = self.make(since_ms)
        result = self.verify(data)
        self.assertEqual((self.granted(result), result.summary["logs"]), ([("shop/db", "web-1")], self.nodes))
        self.assertLess(len(data), len(self.kept["proof"]) + 20_000)
        self.assertEqual(self.verify(proofs.make(w, "frank", self.now_ms() + 60_000), [("end", None)]).walks, [])

    def step_8_a_reset_of_the_clock(self):
        w, since_ms = self.w, self.next_second_ms()
        self.restart(10 * HOUR)
        self.open()
        ahead = self.make(since_ms)
        self.restart(-10 * HOUR)
        self.assert_noticed("PROOF_CLOCK", ahead, ("clock", None))

        w.planned = json.loads(w.on("alice", "plan", "--reset-clock", "--sign", "--yes", "--json").out)["id"]
        w.sign("bob")
        self.open()
        proofs.await_resets(w, self.nodes, since_ms)
        across = self.make(since_ms)
        self.assertEqual(len(self.granted(self.verify(across, [("clock", node) for node in self.nodes]))), 2)
        proofs.save_seed(w, "reset", across)

        since_ms = self.next_second_ms()
        self.open()
        after = self.verify(self.make(since_ms))
        self.assertEqual(len([walk for walk in after.walks if walk["outcome"] == "granted" and walk["time_ms"] < self.now_ms()]), 1)

        # A later root keeps the count, and a proof that begins after the CLOCK entries is complete.
        w.connect("erin", "--no-passphrase")
        w.described["auditors"] = ["erin"]
        w.change("alice", "bob")
        self.restart(DAY + 11 * HOUR)
        since_ms = self.next_second_ms()
        self.open()
        data = self.make(since_ms)
        self.assertEqual(self.granted(self.verify(data)), [("shop/db", "web-1")])
        self.assertEqual(self.counting_roots(data), 2)
        self.assertNotIn(CLOCK, [entry["type"] for log in proofs.Parts(data).logs.values() for entry in log.entries()])

    def counting_roots(self, data):
        return sum(b"\n# clock-resets: 1\n" in signed for signed in proofs.Parts(data).documents)

    def step_9_a_restore(self):
        w, hosts, before_ms = self.w, ("c1", *self.nodes), self.now_ms() - 60_000
        shared = backups.storage(w, "shared")
        for host in hosts:
            w.node(host, "backup", "--plaintext", w.dir / f"keys-{host}")
        w.node("n1", "backup", "--data-only", shared)
        for host in hosts:
            w.kill(host)
            shutil.rmtree(w.etc(host))
        for host in hosts:
            w.begin(host, "network", "restore", shared, "--keys", w.dir / f"keys-{host}")
        w.on("c1", "plan", "--restore", shared, "--sign", "--yes")
        w.sign("alice", "bob", change=shared / "restore.change")
        for host in hosts:
            w.finish(host)

        since_ms = self.next_second_ms()
        self.open()
        data = self.make(since_ms)
        self.assertEqual((self.granted(self.verify(data)), self.counting_roots(data)), ([("shop/db", "web-1")], 3))
        lost = self.verify(self.make(before_ms), [("start", node) for node in self.nodes])
        self.assertGreater(lost.summary["covered_since_ms"], before_ms + 50_000)


if __name__ == "__main__":
    unittest.main(verbosity=2)
