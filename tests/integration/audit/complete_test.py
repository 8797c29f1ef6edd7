#!/usr/bin/python3
# complete_test: `audit report` lists every walk of its period and says who made it, or else says what is missing.
import concurrent.futures
import contextlib
import json
import re
import shutil
import subprocess
import time
import unittest

import backups
import control_proxy
import copies
import world
from enfilade_ref import proto, strict
from founded import OPERATORS, Administered
from story import story
from world import until

HSM_NODES = ("n1", "n2", "n3", "n4")
GUARDED = ("shop/backup", "shop/archive")
REASON = "Rückspielen <b>4711</b>"
EVIDENCE = "jwt pod=<script>alert(1)</script>"
SUBJECT = "system:serviceaccount:shop:web"
WAIT_S = 600
DAY_S = 86400
TILE = 256


def whole_seconds(time_ms):
    return strict.time_text(time_ms // 1000 * 1000)


def grants_of(walk):
    return [entry for entry in walk["entries"] if entry["type"] == "grant"]


def nodes_of(walk):
    return [entry["node"] for entry in grants_of(walk)]


@story
class Complete(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = cls.enterClassContext(Administered("complete", tpm=False, fake_clock=True))
        keys = ",".join(row["key"] for row in w.described["holders"] if row["name"] in ("bob", "carol"))
        w.on("frank", "plan", "--export", "network.yaml")
        w.on("frank", "policy", "new", "--defaults", "--name", "backups", "--approvers", keys, "--approvals", 2, "--out", "policies/backups.yaml")
        with open(w.home("frank") / "network.yaml", "a", encoding="utf-8") as described:
            described.write("retention_days: 1\n")
        w.sign("alice", "bob", "frank", change=json.loads(w.on("frank", "plan", "network.yaml", "--json").out)["id"])
        w.settle()

        w.on("frank", "secret", "import", "shop/other/", "--policy", "frank", stdin="".join(f"KEY_{i}=x\n" for i in range(20)).encode())
        for name in GUARDED:
            w.on("frank", "secret", "put", name, "--policy", "backups", stdin=b"value")
        cls.open_with_approvals(*GUARDED)

    @classmethod
    def open_with_approvals(cls, *names):
        w = cls.w
        variables = [word for number, name in enumerate(names) for word in ("--env", f"V{number}={name}")]
        with subprocess.Popen([world.BIN / "enfilade", "run", *variables, "--reason", REASON, "--", "true"], env=w.env_of("web-1"),
                              stderr=subprocess.PIPE, text=True) as waiting:
            try:
                request = until(lambda: re.search(r"(?s)request (\w+)\n(?!.*shown by)", w.on("bob", "approve").out), 30, "both members show it")[1]
                w.jump(WAIT_S)
                for who in ("bob", "carol"):
                    w.on(who, "approve", "yes", request, "--comment", "agreed")
                assert waiting.wait(60) == 0, waiting.stderr.read()
            finally:
                waiting.kill()
        copies.settle(w, [node for node in HSM_NODES if w.running(node)], seconds=60)

    def now_ms(self):
        return int((time.time() + self.w.ahead_s) * 1000)

    def report(self, *options, who="alice", code=0):
        return self.w.on(who, "audit", "report", *options, code=code)

    def rows(self, *options, **how):
        return json.loads(self.report("--json", *options, **how).out)

    def walks(self, name, *options, **how):
        return [row for row in self.rows("--secret", name, *options, **how) if row["walk"]]

    def release_ms(self, walk):
        last = grants_of(walk)[-1]
        page = copies.ask(self.w, last["node"], "LogGet", {"author": last["node"], "from": last["index"], "count": 1})
        return proto.entry_read(page["entries"][0]["entry"])["time_ms"]

    @contextlib.contextmanager
    def stopped(self, *nodes):
        for node in nodes:
            self.w.kill(node)
        yield
        with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
            list(pool.map(lambda node: self.w.node(node, "start"), nodes))

    def step_01_a_walk_that_waited_is_in_both_periods(self):
        for name in GUARDED:
            walk, = self.walks(name)
            ended_ms = self.release_ms(walk)
            self.assertGreater(ended_ms, walk["time_ms"] + WAIT_S * 1000)
            for period in (("--since", whole_seconds(ended_ms)), ("--until", whole_seconds(walk["time_ms"] + 1000))):
                for options in ((), ("--outcome", "granted"), ("--node", nodes_of(walk)[0])):
                    self.assertEqual(self.walks(name, *period, *options), [walk], (period, options))
            self.assertEqual((walk["outcome"], walk["ended_ms"]), ("granted", ended_ms))
            self.assertEqual(self.walks(name, "--since", whole_seconds(ended_ms + 1000)), [])

    def step_02_the_text_and_the_page_show_the_end_and_the_approvers(self):
        walk, = self.walks(GUARDED[0])
        ended = whole_seconds(self.release_ms(walk))
        text = self.report("--secret", GUARDED[0], who="frank").out
        self.assertRegex(text, rf"granted +1 +workload web-1\n +ended {ended}")
        self.assertIn(f" reason: {REASON}\n", text)
        self.assertEqual(sorted(re.findall(r"approved by \S*?(\w+)\n +comment: agreed\n", text)), ["bob", "carol"])

        self.report("--out", "page.html")
        self.assertIn(f"ended {ended[:10]} {ended[11:19]}", (self.w.home("alice") / "page.html").read_text())

    def step_03_the_period_is_printed(self):
        self.assertRegex(self.report("--json").err, r"from \S+ \(the start of the logs\) to \S+ \(now\)")
        period = ("--since", "2026-01-01", "--until", "2026-01-02")
        for done in (self.report("--json", *period), self.w.on("alice", "audit", "lookup", "--digest", "11" * 32, *period, code=3)):
            self.assertIn("from 2026-01-01T00:00:00Z to 2026-01-03T00:00:00Z", done.err)
        self.assertNotIn("may be missing", self.report("--json").err)

    def step_04_a_filter_that_matches_nothing(self):
        self.assertIn("no roster has had a node 'n9'", self.report("--json", "--node", "n9", code=2).err)
        self.w.on("alice", "audit", "lookup", "--digest", "11" * 32, "--node", "n9", code=2)
        self.assertIn("no secret named 'shop/bakup'", self.report("--secret", "shop/bakup", code=2).err)
        self.assertNotIn("no secret named", self.report("--secret", GUARDED[0], "--until", "2026-01-01").err)
        for option, value in (("--node", "c1"), ("--outcome", "refused"), ("--use", "sign"), ("--workload", "db-*"), ("--subject", "no*")):
            self.assertRegex(self.report("--json", option, value).err, f"warning: no walk .* {option} {re.escape(value)}")
        self.assertNotIn("warning", self.report("--json", "--workload", "web-1").err)

    def step_05_a_key_that_may_not_see_names(self):
        done = self.report("--json", "--workload", "web-1", who="c1", code=4)  # its status key is neither an owner nor an auditor
        self.assertEqual([row["outcome"] for row in json.loads(done.out)], ["missing"])
        self.assertIn("The caller of 2 granted walks", done.err)

    def step_06_signers(self):
        self.w.on("frank", "secret", "rm", "shop/other/key_0", "--yes")
        until(lambda: "remove" in [row["action"] for row in self.rows("--signer", "frank")], 20, "the removal is listed")
        self.assertEqual(len(self.rows("--signer", "*/frank")), 23)
        self.assertRegex(self.report("--secret", GUARDED[0], "--signer", "frank").out, r"\nTIME.*\n\S+ +put +1 +signed by \S*frank\n\n")
        done = self.report("--json", "--signer", "alice")
        self.assertEqual(json.loads(done.out), [])
        self.assertIn("warning: no put or removal", done.err)
        self.report("--json", "--signer", "frank", "--outcome", "granted", code=2)

    @contextlib.contextmanager
    def stating(self, edits):
        """Yields the options of a report for which these nodes pass the details of their grants through a function."""
        def change(edit):
            def edit_grants(answer):
                for row in answer["salts"]:
                    if row["salt"] and row["details"]:
                        row["details"] = edit(row["details"])
            return control_proxy.editing(control_proxy.SALTS, "Salts", edit_grants)

        usual = self.w.home("alice") / ".config/enfilade/client.yaml"
        with contextlib.ExitStack() as stack:
            paths = {node: stack.enter_context(control_proxy.serving(self.w, node, change(edit))) for node, edit in edits.items()}
            rows = "".join(f"  - {{node: {node}, control: {path}}}\n" for node, path in paths.items())
            usual.with_name("proxied.yaml").write_text(f"{usual.read_text()}nodes:\n{rows}")
            yield "--config", usual.with_name("proxied.yaml")

    def step_07_what_nodes_say_about_the_caller_stays_text(self):
        def say(subject, address, *lines):
            said = {"subject": subject, "address": address, "evidence": [{"text": line} for line in lines]}
            return lambda details: proto.pack("EntryDetails", proto.unpack("EntryDetails", details) | said)

        first, last = sorted(nodes_of(self.walks(GUARDED[0])[0]))
        with self.stating({first: say("first", "10.0.0.1", EVIDENCE), last: say(f"second, {SUBJECT}", "10.0.0.2", EVIDENCE, "snp chip=12")}) as told:
            walk, = self.walks(GUARDED[0], *told)
            self.assertEqual([walk[key] for key in ("subject", "other_subjects", "address", "other_addresses", "evidence")],
                             ["first", [f"second, {SUBJECT}"], "10.0.0.1", ["10.0.0.2"], [EVIDENCE, "snp chip=12"]])
            # --subject compares the copies, which the proxies have not changed.
            self.assertEqual(len(self.walks(GUARDED[0], "--subject", "system:serviceaccount:shop:*", *told, code=5)), 1)
            self.assertEqual(self.walks(GUARDED[0], "--subject", "system:serviceaccount:shop", *told, code=5), [])
            text = self.report("--secret", GUARDED[0], *told).out
            self.report("--out", "page.html", *told)

        page = (self.w.home("alice") / "page.html").read_text()
        for words in ("requested from 10.0.0.1", "10.0.0.2", "snp chip=12", "alert(1)"):
            self.assertIn(words, text)
            self.assertIn(words, page)
        self.assertNotIn("<script", page)

        with self.stating({first: lambda details: say("", "", "ESCAPE")(details).replace(b"ESCAPE", b"\x1b[2J\r\n")}) as told:
            self.assertNotIn("\x1b", self.report("--secret", GUARDED[0], *told, code=5).out)

    def prune(self, *nodes):
        """Fills the first tile of these logs, and lets a day pass."""
        def has_pruned():
            self.w.jump(3700)  # nodes prune once an hour
            self.w.on("c1", "document", "status", code=None)
            return all(copies.ask(self.w, node, "LogGet", {"author": node, "from": 0, "count": 1})["from"] > 0 for node in nodes)

        with self.stopped(*nodes):
            for node in nodes:
                about = "11" * 32, "old", "22" * 32, "33" * 32, "44" * 16
                done = world.execute([world.PROGRAMS / "fill_ledger", self.w.state(node), TILE, self.now_ms(), self.now_ms(), *about])
                self.assertEqual(done.code, 0, done.err)
        copies.settle(self.w, HSM_NODES, seconds=60)
        self.w.jump(DAY_S)
        until(has_pruned, 60, "the logs are pruned")

    def step_08_a_walk_stays_granted_after_its_approvals_expire(self):
        self.w.jump(2 * 3600)  # The other member of the last stage has seen the grant, so it logs no denial.
        copies.settle(self.w, HSM_NODES, seconds=60)
        walk, = self.walks(GUARDED[0])
        self.assertEqual(walk["entries"], grants_of(walk))
        self.assertEqual([row["outcome"] for row in self.rows(who="c1")], ["granted"] * 2, "without names")
        self.w.on("frank", "secret", "put", GUARDED[0], stdin=b"new")
        self.assertEqual([(row["outcome"], row["ended_ms"]) for row in self.walks(GUARDED[0])], [("granted", self.release_ms(walk))])

    def step_09_a_stopped_node(self):
        older, = self.walks(GUARDED[0])
        with self.stopped(*nodes_of(older)[:1]):
            self.assertEqual(grants_of(self.walks(GUARDED[0], "--since", whole_seconds(self.release_ms(older)))[0]), grants_of(older))

    def step_10_pruning(self):
        w = self.w
        older, = self.walks(GUARDED[0])
        self.prune(nodes_of(older)[0])
        for name in GUARDED:
            self.assertEqual([(walk["outcome"], nodes_of(walk), walk.get("lacks_entries")) for walk in self.walks(name)],
                             [("granted", nodes_of(older)[1:], True)])
        self.assertNotIn("unfinished", [row["outcome"] for row in self.rows()])
        self.assertIn("Some of its entries may be missing", self.report("--secret", GUARDED[0]).out)

        start = re.search(r"before (\S+) may be missing", self.report("--json").err)[1]
        self.assertGreater(start, whole_seconds(older["time_ms"]))
        self.assertIn(start, self.report("--json", "--since", "7d").err)
        self.assertNotIn("may be missing", self.report("--json", "--since", start).err)

        w.on("web-1", "secret", "get", GUARDED[1], "--reason", "nobody answers", "--wait-for-approval", 0, code=3)
        self.assertNotEqual(self.walks(GUARDED[1])[0]["outcome"], "granted")

        w.on("frank", "secret", "put", "shop/db", "--policy", "frank", stdin=b"value")
        w.on("web-1", "secret", "get", "shop/db")
        first, last = nodes_of(self.walks("shop/db")[0])
        self.prune(last)
        self.assertEqual([(walk["outcome"], nodes_of(walk)) for walk in self.walks("shop/db")], [("granted", [first])])

    def restore(self):
        w, shared = self.w, backups.storage(self.w, "shared")
        for node in OPERATORS:
            w.node(node, "backup", "--plaintext", w.dir / f"keys-{node}")
        w.node("n1", "backup", "--data-only", shared)
        for node in OPERATORS:
            w.kill(node)
            shutil.rmtree(w.etc(node))
        w.jump(3600)

        for node in OPERATORS:
            w.begin(node, "network", "restore", shared, "--keys", w.dir / f"keys-{node}")
        w.on("c1", "plan", "--restore", shared, "--sign", "--yes")
        for who in ("alice", "bob"):
            w.on(who, "change", "sign", shared / "restore.change")
        for node in OPERATORS:
            w.finish(node)
        for who in ("alice", "frank"):
            w.on(who, "connect", w.on("c1", "invite").out.strip())

    def step_11_a_restore(self):
        w = self.w
        put, = (row for row in self.rows("--secret", "shop/db") if row["outcome"] == "changed")
        before_ms = self.now_ms()
        self.restore()

        again, = until(lambda: self.rows("--secret", "shop/db"), 20, "the put is logged again")
        self.assertAlmostEqual(again["time_ms"], put["time_ms"], delta=120_000)
        self.assertGreater(again["logged_ms"], before_ms)
        self.assertEqual({row["time_ms"] for row in self.rows("--signer", "frank") if row["time_ms"] > before_ms}, set())
        done = self.report("--secret", "shop/db")
        self.assertIn(f"logged again at {whole_seconds(again['logged_ms'])}", done.out)
        self.assertGreater(re.search(r"before (\S+) may be missing", done.err)[1], whole_seconds(before_ms))

        w.on("frank", "secret", "put", "shop/db", "--policy", "frank", stdin=b"new")
        newest = until(lambda: self.rows("--secret", "shop/db")[:-1], 20, "the new put is logged")[0]
        self.assertEqual((newest["time_ms"] > before_ms, "logged_ms" in newest), (True, False))
        w.on("web-1", "secret", "get", GUARDED[0], "--reason", "nobody answers", "--wait-for-approval", 0, code=3)
        self.assertEqual([walk["outcome"] == "granted" for walk in self.walks(GUARDED[0])], [False])


if __name__ == "__main__":
    unittest.main(verbosity=2)
