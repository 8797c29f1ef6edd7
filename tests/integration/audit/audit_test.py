#!/usr/bin/python3
# audit_test: what an auditor does with a network's ledgers: status, tail, receipts and evidence offline, copies, the page.
"""Negative controls: flipped bits in receipts and entries, receipts one cosignature short or of
another entry, an altered log, a log with its end withheld, a mirror that lags."""
import contextlib
import hashlib
import json
import re
import shutil
import subprocess
import unittest

import world
import attacker
import copies
from enfilade_ref import note, proto, tree
from liar import Liar, alter, behind, config, withhold

QUORUM, MIRRORS = 4, 6
BROWSER = shutil.which("chromium")


def flipped(data, at):
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1:]


class AuditTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = world.World("audit")
        cls.addClassCleanup(cls.w.close)
        done, cls.report = cls.w.walk()
        assert done.code == 0, done.err
        refused, _ = cls.w.walk(config="stranger")
        assert refused.code == 3, refused.err
        cls.visits = [v for v in cls.report["walk"]["visits"] if v["result"] == "ok"]
        cls.path = cls.w.tmp / "walk.json"
        cls.path.write_text(json.dumps(cls.report))
        cls.policies = []
        for visit in cls.visits:
            policy = cls.w.enfilade("audit", "policy", visit["node"])
            assert policy.code == 0, policy.err
            file = cls.w.tmp / f"{visit['node']}.policy"
            file.write_text(policy.out)
            cls.policies += ["--policy", file]

    def json(self, *arguments, code=0, config="client", stdin=None):
        done = self.w.enfilade("audit", *arguments, "--json", config=config, stdin=stdin)
        self.assertEqual(done.code, code, done.out + done.err)
        return json.loads(done.out)

    def settled(self):
        """Every node holds all of every other's log."""
        rows = json.loads(self.w.enfilade("audit", "status", "--json").out)
        sizes = {row["node"]: row["signed"] for row in rows if "signed" in row}
        return len(sizes) == len(world.HSM) and all(
            p["held"] >= sizes[p["node"]] and p["state"] == "connected" for row in rows for p in row["peers"])

    def test_status(self):
        world.until(self.settled, 20, "everybody holds everything")
        rows = self.json("status")
        self.assertEqual([row["node"] for row in rows], list(world.HSM))
        for row in rows:
            self.assertEqual((row["state"], row["quorum"], row["mirrors"]), ("ready", QUORUM, MIRRORS))
            self.assertEqual(len(row["peers"]), MIRRORS)
        self.assertRegex(self.w.enfilade("audit", "status").out, r"(?m)^n1: ready, \d+ entries, .* a quorum is 4 of 6 mirrors$")
        self.assertEqual(self.w.enfilade("audit", "status").out.count("\n"), len(world.HSM))
        self.assertEqual(self.w.enfilade("audit", "status", "--pairs").out.count("has of ours"), len(world.HSM) * MIRRORS)

    def test_status_tells_who_is_gone(self):
        self.w.localnet("kill", "n7")
        try:
            def lost():
                rows = json.loads(self.w.enfilade("audit", "status", "--json").out)
                return any(p["node"] == "n7" and p["state"] == "lost" for row in rows[:1] for p in row["peers"])
            world.until(lost, 20, "n1 has lost n7")
            done = self.w.enfilade("audit", "status")
            self.assertEqual(done.code, 4)
            self.assertRegex(done.out, r"(?m)^n7: .*/control: ")
            self.assertRegex(done.out, r"(?m)^n1: .*; lost: n7$")
        finally:
            self.w.localnet("start", "n7")
        world.until(self.settled, 30, "n7 has caught up")

    def test_tail(self):
        """The last entries, and then those that come."""
        with subprocess.Popen([world.BIN / "enfilade", "audit", "tail", "n1", "--count", "2", "--config", self.w.config()],
                              env=self.w.env, stdout=subprocess.PIPE, text=True) as tail:
            try:
                first = [world.read_line(tail).split() for _ in range(2)]
                self.assertEqual(int(first[1][0]), int(first[0][0]) + 1)
                self.assertEqual(self.w.walk()[0].code, 0)
                index, line = int(first[1][0]), ["", "", ""]
                while line[2] != "grant":
                    line = world.read_line(tail, 30).split()
                    index += 1
                    self.assertEqual(int(line[0]), index)
            finally:
                tail.kill()

    def test_receipts_offline(self):
        """With the logs' policies, and no configuration in reach."""
        rows = self.json("receipt", self.path, *self.policies, config=None)
        self.assertEqual([row["log"].split("/")[1] for row in rows], [v["node"] for v in self.visits])
        for row in rows:
            self.assertEqual((row["result"], row["quorum"], row["mirrors"]), ("ok", QUORUM, MIRRORS))
            self.assertGreaterEqual(row["cosignatures"], QUORUM)
        text = self.w.enfilade("audit", "receipt", self.path, *self.policies, config=None).out
        self.assertEqual(text.count(": confirmed"), len(self.visits))
        self.assertEqual(self.json("receipt", self.path), rows, "the roster says the same")
        piped = self.json("receipt", "/dev/stdin", *self.policies, config=None, stdin=self.path.read_bytes())
        self.assertEqual(piped, rows, "what can be read only once")

    def test_a_receipt_shows_only_what_the_log_proves(self):
        def changed(**fields):
            (self.w.tmp / "changed.json").write_text(json.dumps(report | fields))
            return self.w.enfilade("audit", "receipt", self.w.tmp / "changed.json", *self.policies, config=None)

        report = json.loads(self.path.read_text())
        operation = re.search(r"(?m)^operation: (\S+)", report["chain"])[1]
        rows = self.json("receipt", self.path, *self.policies, config=None)
        self.assertEqual([(row["type"], row["stage"], row["operation"]) for row in rows], [("grant", v["stage"], operation) for v in self.visits])

        renamed = changed(operation="harmless").out
        self.assertEqual(renamed.count(f", operation {operation}\n"), len(self.visits))
        self.assertNotIn("harmless", renamed)
        for field, value in (("network", "other.test"), ("chain", report["chain"].replace(operation, "harmless"))):
            done = changed(**{field: value})
            self.assertEqual((done.code, done.out.count(f"the report's `{field}` is not")), (5, len(self.visits)))

    def test_receipt_and_entry_as_files(self):
        visit = self.visits[0]
        receipt, entry = self.w.tmp / "r", self.w.tmp / "e"
        receipt.write_text(visit["receipt"])
        entry.write_bytes(bytes.fromhex(visit["entry"]))
        ask = ["receipt", receipt, "--entry", entry, *self.policies[:2]]
        self.assertEqual(self.json(*ask, config=None)[0]["result"], "ok")
        entry.write_bytes(flipped(entry.read_bytes(), 40))
        self.assertEqual(self.json(*ask, code=5, config=None)[0]["result"], "proof")
        entry.write_bytes(bytes.fromhex(visit["entry"]))
        self.assertEqual(self.w.enfilade("audit", "receipt", receipt, config=None).code, 2)

    def test_a_signature_with_one_bit_changed(self):
        """At each of its places, whatever that makes of the line: the receipt does not hold, and that is said as every verdict."""
        visit, results = self.visits[0], set()
        text, entry = visit["receipt"].encode(), self.w.tmp / "flipped-entry"
        entry.write_bytes(bytes.fromhex(visit["entry"]))
        begin = text.rindex(b"\n\n") + 2  # the log's own line is the first one
        line = range(begin, text.index(b"\n", begin) + 1)
        broken = [flipped(text, at) for at in line]
        for receipt in broken[::7] + broken[:3] + broken[-1:]:
            file = self.w.tmp / "flipped-receipt"
            file.write_bytes(receipt)
            row, = self.json("receipt", file, "--entry", entry, *self.policies[:2], code=5, config=None)
            results.add(row["result"])
        report = self.w.tmp / "flipped.json"
        report.write_text(json.dumps({"walk": {"visits": [dict(visit, receipt=receipt.decode()) for receipt in broken]}}))
        rows = self.json("receipt", report, *self.policies, code=5, config=None)
        self.assertEqual((len(rows), {row["result"] for row in rows}), (len(line), {"signature", "format"}))
        self.assertEqual(results, {"signature", "format"})

    def test_receipt_without_its_quorum(self):
        """The same receipts, with all but three cosignatures taken away."""
        bare = json.loads(self.path.read_text())
        for visit in bare["walk"]["visits"]:
            lines = visit["receipt"].splitlines(keepends=True)
            signed = [i for i, line in enumerate(lines) if "/mirror " in line]
            visit["receipt"] = "".join(line for i, line in enumerate(lines) if i not in signed[QUORUM - 1:])
        file = self.w.tmp / "bare.json"
        file.write_text(json.dumps(bare))
        rows = self.json("receipt", file, *self.policies, code=5, config=None)
        self.assertEqual({row["result"] for row in rows}, {"quorum"})
        self.assertIn("not confirmed", self.w.enfilade("audit", "receipt", file).out)
        none = []
        for policy in self.policies[1::2]:
            none += ["--policy", policy.with_suffix(".none")]
            none[-1].write_text(policy.read_text().splitlines(keepends=True)[0] + "quorum none\n")
        rows = self.json("receipt", self.path, *none, code=5, config=None)
        self.assertEqual({(row["result"], row["text"]) for row in rows}, {("quorum", "the policy requires no cosignatures (quorum none), so it cannot confirm a receipt")})

    def test_receipt_of_another_entry(self):
        swapped = json.loads(self.path.read_text())
        a, b = [v for v in swapped["walk"]["visits"] if v["result"] == "ok"][:2]
        a["link_body"], b["link_body"] = b["link_body"], a["link_body"]
        file = self.w.tmp / "swapped.json"
        file.write_text(json.dumps(swapped))
        self.assertEqual([row["result"] for row in self.json("receipt", file, code=5)][:2], ["link", "link"])

    def later(self):
        """An auditor's client configuration of its own, with documents and state of its own, and no node to ask. -> its path"""
        folder = self.w.net / "later"
        shutil.copytree(self.w.net / "client", folder)
        shutil.rmtree(folder / "state", ignore_errors=True)
        (folder / "client.yaml").write_text(re.sub(r"(?m)^nodes:.*\n(  .*\n)*", "", self.w.config().read_text()))
        return folder / "client.yaml"

    def policy(self, config, *words, code=0):
        done = self.w.enfilade("audit", "policy", "n1", *words, "--config", config, config=None)
        self.assertEqual(done.code, code, done.out + done.err)
        return done.out

    def test_receipts_from_before_a_roster_change(self):
        """All mirrors have other keys: old receipts hold by the policy of their roster, which is kept, and by no other."""
        config = self.later()
        before = self.policy(config)
        roster, people = self.w.document("roster"), attacker.People(self.w)
        first, second = roster["version"], roster["version"] + 1
        turned = re.sub(rb"(?m)^    mirror: \S+/(\w+)/mirror\+\S+$", self.another_key, attacker.versioned(roster.text, second))
        (config.parent / "documents/roster.note").write_bytes(people.sign(turned, "roster"))
        after = self.policy(config)
        self.assertNotEqual(before, after)
        self.assertEqual((self.policy(config, "--roster", str(first)), self.policy(config, "--roster", str(second))), (before, after))
        self.policy(config, "--roster", str(second + 1), code=2)
        out = self.w.tmp / "policies"
        files = [out / f"n1-{version}.policy" for version in (first, second)]
        self.assertEqual(self.policy(config, "--out", out), "".join(f"{file}\n" for file in files))
        for file, policy in zip(files, (before, after)):
            comment, _, text = file.read_text().partition("\n")
            self.assertRegex(comment, f"^# n1 by roster version {first if policy == before else second}, SHA-256 [0-9a-f]{{64}}$")
            self.assertEqual(text, policy)
        visit = next(v for v in self.visits if v["node"] == "n1")
        receipt, entry = self.w.tmp / "old-receipt", self.w.tmp / "old-entry"
        receipt.write_text(visit["receipt"])
        entry.write_bytes(bytes.fromhex(visit["entry"]))
        ask = ["receipt", receipt, "--entry", entry]
        self.assertEqual(self.json(*ask, "--policy", files[0], config=None)[0]["result"], "ok")
        self.assertEqual(self.json(*ask, "--policy", files[1], code=5, config=None)[0]["result"], "quorum")
        both = self.w.enfilade("audit", *ask, "--policy", files[0], "--policy", files[1], config=None)
        self.assertEqual((both.code, both.out), (2, ""), "which of them should judge?")
        kept, = (config.parent / "state/rosters").iterdir()
        note_before = kept.read_bytes()
        kept.write_bytes(note_before.replace(b"region: west", b"region: east", 1))
        self.policy(config, "--roster", str(first), code=5)
        kept.unlink()
        self.policy(config, "--roster", str(first), code=2)
        (config.parent / "documents/before.note").write_bytes(note_before)
        self.assertEqual(self.policy(config, "--roster", str(first)), before, "what lies among the documents is known too")

    @staticmethod
    def another_key(found):
        name = f"quickstart.example/{found[1].decode()}/mirror"
        return b"    mirror: " + note.vkey_text(note.seed_key(hashlib.sha256(found[1]).digest(), name)[1]).encode()

    def test_verify_compares_the_copies(self):
        world.until(self.settled, 20, "everybody holds everything")
        rows = self.verified()
        self.assertEqual(len([row for row in rows if "holder" in row]), len(world.HSM) ** 2)
        self.assertEqual({row["result"] for row in rows}, {"ok"})

    def verified(self, config="client", but=()):
        """verify's rows, once no copy but these is on its way: an entry may come at any time."""
        def whole():
            rows = self.json("verify", config=config)
            return all(row["result"] != "incomplete" or (row["node"], row["holder"]) in but for row in rows) and rows
        return world.until(whole, 60, "all copies are whole")

    def test_verify_tells_an_end_that_is_withheld(self):
        """Of a mirror: it is said, and the others are compared as ever. Of everybody: nothing is known of this log."""
        world.until(self.settled, 20, "everybody holds everything")
        with Liar(self.w, "n3", "n1", withhold(3)) as liar:
            one = config(self.w, [liar])
            rows = {(row["node"], row.get("holder")): row for row in self.verified(one, [("n1", "n3")])}
            row = rows.pop(("n1", "n3"))
            self.assertEqual((row["result"], row["entries"], row["signed"] > 3), ("incomplete", 3, True))
            self.assertEqual({row["result"] for row in rows.values()}, {"ok"})
            self.assertRegex(self.w.enfilade("audit", "verify", config=one).out, r"(?m)^n1 at n3: INCOMPLETE: 3 of \d+ entries$")
        with contextlib.ExitStack() as stack:
            everybody = config(self.w, [stack.enter_context(Liar(self.w, n, "n1", withhold(3))) for n in world.HSM])
            self.assertEqual(self.w.enfilade("audit", "verify", config=everybody).code, 4)

    def test_verify_forgets_no_altered_ledger(self):
        """What cannot be read at all comes before it, or after: 5 stays."""
        altered, missing = self.w.tmp / "altered", self.w.tmp / "missing"
        self.assertEqual(self.w.enfilade("audit", "export", "n1", altered).code, 0)
        bundle = sorted((altered / "tile/entries").rglob("*"))[-1]
        bundle.write_bytes(flipped(bundle.read_bytes(), 20))
        self.assertEqual(self.w.enfilade("audit", "verify", missing).code, 2)
        for folders in ([altered, missing], [missing, altered]):
            self.assertEqual(self.w.enfilade("audit", "verify", *folders).code, 5)

    def test_options_of_other_subverbs(self):
        for words in (["status", "--author", "n1"], ["verify", "--from", "1"], ["tail", "n1", "--json"], ["policy", "n1", *self.policies[:2]],
                      ["report", "--out", self.w.tmp / "never", *self.policies[:2]], ["show", "n1", "--follow"]):
            done = self.w.enfilade("audit", *words)
            self.assertEqual((done.code, done.out), (2, ""), words)
            self.assertIn("--", done.err)

    def made_fork(self):
        """A log key of our own, its policy, and two checkpoints under it that contradict each other."""
        private, key = note.seed_key(bytes(32), "own.example/n1/log")
        texts = [tree.checkpoint_text(tree.Checkpoint(key.name, 7, bytes([i]) * 32)) for i in range(2)]
        a, b = (note.sign(text, (private, key)) for text in sorted(texts))
        policy, fork = self.w.tmp / "own.policy", self.w.tmp / "own.fork"
        policy.write_text(f"log {note.vkey_text(key)}\nquorum none\n")
        fork.write_bytes(proto.pack("Fork", {"author": "n1", "note_a": a, "note_b": b}))
        return fork, policy

    def test_evidence_that_cannot_be_kept(self):
        fork, policy = self.made_fork()
        kept = self.w.tmp / "kept"
        done = self.w.enfilade("audit", "evidence", fork, "--policy", policy, "--out", kept, config=None)
        self.assertEqual(done.code, 0, done.err)
        self.assertEqual([file.read_bytes() for file in kept.iterdir()], [fork.read_bytes()])
        lost = self.w.enfilade("audit", "evidence", fork, "--policy", policy, "--out", fork, config=None)
        self.assertEqual(lost.code, 2, lost.err)
        self.assertNotIn("NO EVIDENCE", lost.out)

    def test_no_evidence(self):
        self.assertEqual(self.json("evidence"), [])
        nothing = self.w.tmp / "nothing.fork"
        nothing.write_bytes(b"\x0a\x02n1")
        done = self.w.enfilade("audit", "evidence", nothing, *self.policies, config=None)
        self.assertEqual(done.code, 5, done.out)
        self.assertIn("NO EVIDENCE", done.out)

    def test_report(self):
        page = self.w.tmp / "audit.html"
        self.assertEqual(self.w.enfilade("audit", "report", "--out", page).code, 0)
        html = page.read_text()
        self.assertNotRegex(html, r"(src|href)=|url\(|@import|<script", "it needs nothing else")
        dom = self.rendered(page)
        walk = self.walk_id()
        self.assertIn(walk, dom)
        for visit in self.visits:
            self.assertRegex(dom, rf"{walk}.*{visit['node']} \d+ <span class=\"good\">grant")
        for anchor in ("walks", "nodes", "denials", "mirrors", "evidence"):
            self.assertIn(f'<h2 id="{anchor}">', dom)
        self.assertRegex(dom, r'class="bad">device<')
        self.assertEqual(dom.count("<svg"), len(world.HSM))

    def test_report_of_an_altered_log(self):
        """Of n1's log as n1 shows it: named, and shown as a mirror has it. Of the end that n2 withholds of its own: a mirror's."""
        world.until(self.settled, 20, "everybody holds everything")
        page = self.w.tmp / "altered.html"
        size = copies.audit(self.w, "n1")[0]["signed_size"]
        with Liar(self.w, "n1", "n1", alter(2)) as one, Liar(self.w, "n2", "n2", withhold(3)) as two, \
                Liar(self.w, "n3", None, behind("n2", 17)) as three:
            done = self.w.enfilade("audit", "report", "--out", page, config=config(self.w, [one, two, three]))
        self.assertEqual(done.code, 5, done.err)
        nodes = page.read_text().partition('id="nodes"')[2].partition("<h2")[0]
        rows = {row.partition("<")[0]: row for row in nodes.split("<tr><td>")}
        self.assertIn('<span class="bad">ALTERED at n1: ', rows["n1"])
        self.assertGreaterEqual(int(re.search(r"</svg>(\d+) entries, read at n[2-7]<", rows["n1"])[1]), size)
        self.assertGreater(int(re.search(r"</svg>(\d+) entries, read at n[13-7]<", rows["n2"])[1]), 3)
        self.assertNotIn("bad", rows["n2"])
        mirrors = page.read_text().partition('<h2 id="mirrors">')[2].partition("<h2")[0]
        row = r"<tr><td>(n\d)</td><td>(n\d)</td><td[^>]*>connected</td><td>\d+</td><td>(\d+)</td>"
        lags = {(mirror, author): lag for mirror, author, lag in re.findall(row, mirrors)}
        self.assertEqual((len(lags), lags.pop(("n3", "n2")), set(lags.values())), (len(world.HSM) * MIRRORS, "17", {"0"}))

    def walk_id(self):
        from enfilade_ref import walk
        return walk.walk_id(bytes.fromhex(self.report["walk"]["sid"])).hex()

    def rendered(self, page):
        """The page as a browser without a network understood it."""
        self.assertIsNotNone(BROWSER, "chromium is not there: deploy/packages' test lines name what is needed")
        done = world.execute([BROWSER, "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
                              f"--user-data-dir={self.w.tmp}/browser", "--host-resolver-rules=MAP * ~NOTFOUND",
                              "--dump-dom", page.as_uri()], self.w.env, 120)
        self.assertEqual(done.code, 0, done.err)
        return re.sub(r"\s+", " ", done.out)


if __name__ == "__main__":
    unittest.main(verbosity=2)
