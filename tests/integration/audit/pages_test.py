#!/usr/bin/python3
# pages_test: the report matches a known history, and an export's page verifies in a real browser.
"""Negative controls: hostile text, approvals for another walk or by another key,
each kind of file of an export altered or missing, a cosignature too few,
a policy of other keys, witnesses that cosigned a different log."""
import collections
import contextlib
import functools
import http.server
import json
import os
import re
import stat
import threading
import time
import unittest
import urllib.parse

import testnet
import world
from browser import Browser
from enfilade_ref import note
from fake_history import DAY_MS, HOSTILE, History, key_of

WALKS = int(os.environ.get("AUDIT_WALKS", 1000))
SHOWN = "[...document.querySelectorAll('.list tr.w')].filter(row => row.checkVisibility()).map(row => row.querySelector('code').textContent)"


def setUpModule():
    global w, history, browser
    w = testnet.Network("pages")
    unittest.addModuleCleanup(w.close)
    history = History(w, WALKS)
    unittest.addModuleCleanup(history.close)
    browser = Browser(w.tmp / "browser", w.env)
    unittest.addModuleCleanup(browser.close)


def audit(*words, code=0, config="client"):
    done = w.enfilade("audit", *words, config=config)
    assert done.code == code, done
    return done


def day(time_ms):
    return time.strftime("%Y-%m-%d", time.gmtime(time_ms // 1000))


class ReportTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.page, cls.truth = w.tmp / "report.html", history.walks[::-1]
        done = audit("report", "--out", cls.page, "--json", "--count", "100000", code=5)  # for the false approvals
        cls.rows = json.loads(done.out)
        print(f"{len(cls.rows)} walks: {done.seconds:.1f} s, {cls.page.stat().st_size / 1e6:.1f} MB")

    def test_every_walk_newest_first(self):
        told = [(r["walk"], r["time_ms"], r["outcome"], r.get("device"), r.get("operation"), r.get("text"),
                 next(((a["name"], a["approved"], a["signature"], a.get("comment")) for a in r["approvers"]), None)) for r in self.rows]
        self.assertEqual(len(told), len(self.truth))
        for one, true in zip(told, self.truth):
            self.assertEqual(one, tuple(true))

    def test_two_keys_with_one_name_are_listed_apart(self):
        (false, true), = [row["approvers"] for row in self.rows if len(row["approvers"]) > 1]
        self.assertEqual([(each["name"], each["signature"]) for each in (false, true)], [("alice", "wrong"), ("alice", "ok")])
        self.assertNotEqual(false["key"], true["key"])

    def test_filters(self):
        one = self.truth[len(self.truth) // 2]
        last = self.truth[0].time_ms
        for words, fits in (
                (["--since", day(one.time_ms), "--until", day(one.time_ms)], lambda t: day(t.time_ms) == day(one.time_ms)),
                (["--device", "db-*", "--operation", "tls-key"], lambda t: (t.device or "").startswith("db-") and t.operation == "tls-key"),
                (["--outcome", "refused", "--node", "n3"], lambda t: t.text == "bob said no"),
                (["--since", "400d", "--count", "1"], lambda t: t.time_ms == last)):
            wanted = [t.id for t in self.truth if fits(t)]
            self.assertTrue(0 < len(wanted) < len(self.truth), words)
            code = 5 if "400d" in words or any(fits(t) and t.approver and t.approver[2] == "wrong" for t in self.truth) else 0
            if "--device" in words:  # one granted walk has lost its names, so the list begins with a row that says so
                wanted, code = ["", *wanted], code or 4
            self.assertEqual([r["walk"] for r in json.loads(audit("report", "--json", *words, code=code).out)], wanted, words)
        for words in (["--since", "24.12.2026"], ["--outcome", "ok"], ["--since", "1d", "--until", "2d"]):
            self.assertIn(words[0], audit("report", "--json", *words, code=2).err)

    def test_in_the_browser(self):
        self.assertEqual(stat.S_IMODE(self.page.stat().st_mode), 0o600)
        browser.open(self.page.as_uri())
        browser.picture("report", height=2000)
        browser.picture("report-narrow", 420, 2600, "dark")
        browser.picture("report-dark", scheme="dark")
        self.assertEqual([request["request"]["url"] for request in browser.seen("Network.requestWillBeSent")], [self.page.as_uri()])
        self.assertEqual(browser.run("document.querySelectorAll('script, img').length"), 0)
        for words in (HOSTILE, "approved by alice", "refused by bob", "not <today>", "INVALID SIGNATURE", "Other members were used instead of n2"):
            self.assertIn(words, browser.text(".list"))
        self.assertIn("INVALID SIGNATURE", browser.text(".alarm"))
        outcomes = collections.Counter(t.outcome for t in self.truth)
        self.assertEqual(browser.text(".totals").split(), [f"{len(self.truth):,}", "walks", *(
            word for outcome in ("granted", "refused", "unfinished") for word in (f"{outcomes[outcome]:,}", outcome))])
        weeks = collections.Counter((time.strftime("%G-W%V", time.gmtime(t.time_ms // 1000)), t.outcome) for t in self.truth)
        rows = browser.run("[...document.querySelectorAll('.weeks tr:has(td)')].map(row => [...row.cells].map(cell => cell.textContent))")
        self.assertEqual({(row[0], outcome): int(n.replace(",", "")) for row in rows
                          for outcome, n in zip(("granted", "refused", "unfinished"), row[2:5]) if n != "0"}, weeks)
        titles = browser.run("[...document.querySelectorAll('.columns div')].map(column => column.title)")
        self.assertEqual({title[:10]: sum(map(int, re.findall(r"(\d+) [gru]", title))) for title in titles if
                          re.search(r"[1-9]\d* [gru]", title)}, collections.Counter(day(t.time_ms) for t in self.truth))
        shown = browser.run(SHOWN)
        self.assertTrue(20 <= len(shown) < 220, "the rest is folded")
        self.assertEqual(shown, [t.id for t in self.truth[:len(shown)]])
        for select, name in (("outcome", "refused"), ("device", "web-1")):
            browser.run(f"[...document.getElementById('{select}').options].find(option => option.text.startsWith('{name} (')).selected = true")
        self.assertEqual(browser.run(SHOWN), [t.id for t in self.truth if (t.outcome, t.device) == ("refused", "web-1")])
        browser.run("document.getElementById('walks').scrollIntoView()")
        browser.picture("report-chosen", height=900)
        browser.run("document.getElementById('nodes').scrollIntoView()")
        browser.picture("report-end", height=700)

    def test_a_time_without_walks(self):
        page = w.tmp / "empty.html"
        audit("report", "--out", page, "--until", day(self.truth[-1].time_ms - 9 * DAY_MS), "--device", "<b>*")
        self.assertIn("<b>0</b> walks", page.read_text())
        self.assertIn("with workload <b>&#60;b&#62;*</b>", page.read_text())


class Quiet(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class ExportTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder, cls.log, cls.witness = w.tmp / "export", history.logs["n3"], key_of("outside/witness")
        cls.log.heads |= {"witnessed": cls.log.note(600, *cls.log.mirrors, cls.witness),
                          "witnesses": f"witness {cls.witness[1].name} {note.vkey_text(cls.witness[1], 4)}\n".encode()}
        before = os.umask(0o077)
        cls.said = audit("export", "n3", cls.folder).out
        os.umask(before)
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Quiet, directory=cls.folder))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        cls.addClassCleanup(server.server_close)
        cls.addClassCleanup(server.shutdown)
        cls.url, cls.visits = f"http://127.0.0.1:{server.server_port}/", 0
        cls.old = next(t for t in history.walks[300:] if t.outcome == "granted")

    def settle(self):
        world.until(lambda: browser.run("document.body.ariaBusy") == "false", 60, "the page has finished")
        self.assertEqual(browser.seen("Runtime.exceptionThrown"), [])

    def open(self, query=""):
        type(self).visits += 1
        browser.call("Network.setCacheDisabled", cacheDisabled=True)
        browser.open(f"{self.url}?{self.visits}#{query}")
        self.settle()

    def give(self, selector, path):
        browser.run("document.body.ariaBusy = null")
        browser.choose_file(selector, path)
        self.settle()

    def click(self, script):
        browser.run(script)
        self.settle()

    @contextlib.contextmanager
    def changed(self, name, change):
        path = self.folder / name
        before = path.read_bytes()
        path.unlink() if change is None else path.write_bytes(change(before))
        try:
            yield
        finally:
            path.write_bytes(before)

    def test_modes_and_words(self):
        self.assertIn(f"{len(self.log.entries)} entries of year.example/n3/log, confirmed by 2 cosignatures; witnesses have cosigned 600", self.said)
        for path in (self.folder, *self.folder.rglob("*")):
            self.assertEqual(stat.S_IMODE(path.stat().st_mode), 0o755 if path.is_dir() else 0o644, path)
        self.assertIn("n3: ok", audit("verify", self.folder, "--policy", self.folder / "policy", config=None).out)

    def test_find_and_take_a_receipt(self):
        self.open()
        self.assertIn("The checkpoint is valid", browser.text("#verdict"))
        self.assertIn("share released (approved by alice)", browser.text("#entries"))
        self.assertIn("refused: an approver said no (bob)", browser.text("#entries"))
        browser.picture("export")
        browser.picture("export-narrow", 420, 1500, "dark")
        self.click(f"query.value = ' {self.old.id.upper()} '; search.requestSubmit()")
        self.assertRegex(" ".join(browser.text("#entries tbody").split()),
                         rf"^\d+ {day(self.old.time_ms)} \S+ share released {self.old.id} ✓ in the log, 3 cosigned receipt$")
        browser.picture("export-found", height=900)
        receipt = w.tmp / "taken.tlog-proof"
        receipt.write_text(urllib.parse.unquote(browser.run("document.querySelector('#entries a').href").partition(",")[2]))
        self.assertIn("cosigned by 3 of 3", audit("receipt", receipt, "--policy", self.folder / "policy", config=None).out)
        self.click(f"query.value = '{len(self.log.entries) - 1}'; search.requestSubmit()")
        receipt.write_text(urllib.parse.unquote(browser.run("document.querySelector('#entries a').href").partition(",")[2]))
        self.assertIn("cosigned by 2 of 3", audit("receipt", receipt, "--policy", self.folder / "policy", config=None).out)
        self.click("query.value = 'ffffffffffff'; search.requestSubmit()")
        self.assertIn("Nothing in this log matches", browser.text("#found"))
        self.click("all.click()")
        self.assertEqual(browser.text("#found"), f"All {len(self.log.entries):,} entries match the signed root.")
        urls = [request["request"]["url"] for request in browser.seen("Network.requestWillBeSent")]
        self.assertEqual([url for url in urls if not url.startswith((self.url, "data:"))], [])

    def test_the_report_of_a_walk(self):
        self.open()
        report = w.tmp / "walk.json"
        for entry, words in ((self.log.entries[-9], "is in this log"), (self.log.entries[-9][:-1] + b"?", "is NOT in this export")):
            report.write_text(json.dumps({"walk": {"visits": [{"node": "n1", "entry": "00"}, {"node": "n3", "entry": entry.hex()}]}}))
            browser.run("report.value = ''")
            self.give("#report", report)
            self.assertIn(words, browser.text("#found"))

    def test_altered_files(self):
        def flip(at):
            return lambda data: data[:at] + bytes([data[at] ^ 1]) + data[at + 1:]

        def other_letter(line):
            def change(data):
                lines = data.split(b"\n")
                lines[line] = lines[line][:-20] + (b"A" if lines[line][-20:-19] != b"A" else b"B") + lines[line][-19:]
                return b"\n".join(lines)
            return change
        size = len(self.log.entries)
        top = max(self.folder.glob("tile/[12]/*.p/*")).relative_to(self.folder)
        for name, change, words in (
                ("tile/entries/001", flip(40), "entry 256 was altered"),
                ("tile/entries/001", lambda data: data + data[:2 + data[1]], "tile/entries/001 was altered"),
                ("tile/entries/001", None, "tile/entries/001 is missing"),
                ("tile/0/000", flip(5), "tile/0/000 was altered"),
                (top, flip(5), "do not match the signed root"),
                ("checkpoint", lambda data: data.replace(b"\n%d\n" % size, b"\n%d\n" % (size - 1)), "n3/log is wrong"),
                ("checkpoint", other_letter(5), "n1/mirror is wrong"),
                ("checkpoint.witnessed", lambda _: self.log.note(600, self.witness, root=bytes(32)), "cosigned a different log")):
            with self.subTest(words), self.changed(name, change):
                self.open()
                if "is valid" in browser.text("#verdict"):
                    self.click("all.click()")
                self.assertRegex(browser.text("#verdict"), f"(?s)This export is invalid.*{words}")
                self.assertFalse(browser.run("document.querySelector('#entries').checkVisibility()"))
        browser.picture("export-altered", height=500)

    def test_a_pruned_beginning(self):
        with self.changed("tile/entries/000", None), self.changed("tile/0/000", None):
            self.open()
            self.click("all.click()")
            self.assertIn("match the signed root. The first 256 entries were pruned.", browser.text("#found"))

    def test_quorums(self):
        junk = b"".join("— pq.example/w%d ".encode() % i + b"QUJD" * 811 + b"\n" for i in range(20))
        with self.changed("checkpoint", lambda data: data + junk):
            self.open()
            self.assertIn("The checkpoint is valid", browser.text("#verdict"))
            audit("verify", self.folder, "--policy", self.folder / "policy", config=None)
        with self.changed("checkpoint", lambda data: re.sub(rb"(?m)^.*n2/mirror.*\n(?s:(.*))", rb"\1", data) + data.splitlines(True)[-2]):
            self.open()
            self.assertIn("Not confirmed", browser.text("#verdict"), "one mirror twice is not two")
            self.assertIn("NOT CONFIRMED", audit("verify", self.folder, "--policy", self.folder / "policy", config=None, code=5).out)
        own, text = w.tmp / "own.policy", (self.folder / "policy").read_text()
        stranger = note.vkey_text(note.seed_key(bytes(32), "year.example/n3/log")[1])
        for policy, words in ((text.replace("quorum mirrors", f"group both all mirrors {self.witness[1].name}\nquorum both"), "Not confirmed"),
                              (text.replace("quorum mirrors", f"group one any mirrors {self.witness[1].name}\nquorum one"), "is valid"),
                              (re.sub(r"log \S+", lambda _: f"log {stranger}", text, count=1), "not signed by any log key in the policy")):
            own.write_text(policy)
            browser.run("policy.value = ''")
            self.give("#policy", own)
            self.assertIn(words, browser.text("#verdict"))

    def test_as_a_file(self):
        browser.open((self.folder / "index.html").as_uri())
        self.assertIn("Not checked yet", browser.text("#verdict"))
        self.give("#folder", self.folder)
        self.assertIn("The checkpoint is valid", browser.text("#verdict"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
