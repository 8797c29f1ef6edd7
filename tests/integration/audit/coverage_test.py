#!/usr/bin/python3
# coverage_test: an auditor with one control socket and an old documents directory sees every log, or is told which are missing.
"""The network starts as n1 and c1. Then n2 and n3 join, a device is enrolled, n3 is removed, n1 restarts, and n4 joins."""
import itertools
import json
import re
import shutil
import time
import unittest

import control_proxy
import rosters
import testnet
import world
from browser import Browser
from enfilade_ref import proto, wire
from renewing import moment

# The stage's audit is `local`, so that no walk has a deadline for mirrors. `settle` waits for their confirmation.
w = testnet.Network("life", 1, domain="life.example", rules=testnet.stages(testnet.stage("gate")), sealed_to=(), limits={"frontier_s": 1})
SERVING = ["n1"]
GENERATIONS = itertools.count(1)
EARLY = {}  # the log of n3 before its grants, as n1 gave it
TIMES = {}  # `removed`: the second after n3's removal was signed
MARGIN_S = 600  # for which a node may have served after it was last heard of
RELEASES = [["n1"], ["n3"], ["n3"], ["n2"], ["n2"]]


def keep_documents(name):
    shutil.copytree(w.served, w.dir / name)


def write_desk(name="desk", device="web-1"):
    """Writes the configuration of the owner, the auditor and a workload, with the sockets of the nodes that serve."""
    text = w.config().read_text().replace("documents: documents", "documents: ../config").replace("devices/web-1/", f"devices/{device}/")
    nodes = ", ".join(f"{{node: {node}, control: {w.state(node)}/control}}" for node in SERVING)
    w.config(name).write_text(re.sub(r"(?m)^nodes:.*\n(  .*\n)*", f"nodes: [{nodes}]\n", text))
    return name


def ask(*words):
    return json.loads(w.enfilade(*words, "--json", config=write_desk()).out)


def settle():
    world.until(lambda: all(map(w.has_status, ask("network", "status"))), 10, "the status spreads")
    world.until(lambda: all(row["confirmed"] == row["entries"] for row in ask("audit", "status")), 30, "every log is confirmed")


def join(node):
    printed = rosters.join(w, node)
    w.run("node", "stop", "--dir", rosters.host(w, node))  # otherwise the host would start the node, and `localnet` could not
    rosters.admit(w, printed)
    w.localnet("start", node)
    SERVING.append(node)
    settle()


def seal(node):
    w.seal(to=[f"gate:1:{node}"], generation=next(GENERATIONS), config=write_desk())


def open_at(node):
    seal(node)
    w.run("open", "unlock", "--report", w.tmp / f"{node}.json", config="desk")


def open_as_new_device():
    w.run("device", "enroll", "local", "--id", "web-2", "--network", w.net)
    settle()
    w.run("open", "unlock", config=write_desk("web-2", "web-2"))


def holds_all(node):
    rows = {row["node"]: row for row in ask("audit", "status")}
    return all(peer["held"] == rows[peer["node"]]["signed"] for peer in rows[node]["peers"] if peer["node"] in rows)


def page(author):
    with wire.Control(w.state("n1") / "control") as line:
        return line.ask("LogGet", {"author": author, "count": 1000}, "Entries")


def recorded_size(node):
    entries = (proto.unpack("Entry", one["entry"]) for one in page("n1")["entries"])
    return max((item["size"] for entry in entries for item in entry["items"] if item["node"] == node), default=0)


def remove_n3():
    """It still writes entries after its removal was signed, because the roster has not reached it."""
    roster = re.sub(r"issued: \S+", f"issued: {moment(time.time())}", rosters.without(rosters.text(w), "n3"))
    TIMES["removed"] = int(time.time()) + 1
    world.until(lambda: time.time() > TIMES["removed"] + 1, 5, "the next second has passed")

    size = len(page("n3")["entries"])
    w.localnet("stop", "n3")
    w.localnet("start", "n3")
    world.until(lambda: recorded_size("n3") > size, 20, "n1 has logged how much it holds of n3")
    w.localnet("stop", "n3")
    SERVING.remove("n3")
    rosters.publish(w, roster)
    settle()


def setUpModule():
    unittest.addModuleCleanup(w.close)
    keep_documents("first-day")
    w.localnet("start")
    open_at("n1")
    join("n2")
    join("n3")
    keep_documents("with-n3")
    EARLY.update(page("n3"))
    for node in ("n3", "n3", "n2"):
        open_at(node)
    open_as_new_device()
    seal("n1")
    world.until(lambda: holds_all("n1"), 20, "n1 holds every entry of n3")
    remove_n3()
    w.localnet("stop", "n1")
    w.localnet("start", "n1")
    join("n4")
    keep_documents("today")
    world.until(lambda: holds_all("n1") and holds_all("n4"), 20, "the copies are complete")
    world.until(lambda: len(granted(rows("n4", "today", "report", code=None))) == len(RELEASES), 20, "n4 has the log of n3")


def audit(node, documents, *words, code=0, socket=None):
    """As on this node's host: one socket, one folder, no state. The command updates that folder from the node, so it gets a copy."""
    config, copy = w.tmp / "operator.yaml", w.tmp / "documents"
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(w.dir / documents, copy)
    config.write_text(f"enfilade: client/v1\nnetwork: life.example\nroot: {w.dir}/first-day/root.note\nroot_hash: {w.root_hash}\n"
                      f"documents: {copy}\nnodes: [{{node: {node}, control: {socket or w.state(node) / 'control'}}}]\n")
    return w.run("audit", *words, "--config", config, code=code)


def rows(*arguments, **options):
    return json.loads(audit(*arguments, "--json", **options).out)


def granted(report):
    return [row for row in reversed(report) if row["outcome"] == "granted"]


def missing(report):
    return [row.get("node") for row in report if "missing" in (row.get("outcome"), row.get("result"))]


def lacking_n3():
    """-> a context with the socket of a node that has the rosters, but not the log of n3"""
    def drop(history):
        history["logs"] = [log for log in history["logs"] if log["node"] != "n3"]
    unlisted = control_proxy.editing(control_proxy.HISTORY, "History", drop)
    return control_proxy.serving(w, "n1", unlisted, ask=lambda question: question.replace(b"\x02n3", b"\x02n9"))


class EveryLog(unittest.TestCase):
    def test_report_has_every_release(self):
        for documents in ("first-day", "with-n3", "today"):
            report = rows("n1", documents, "report")
            self.assertEqual([[e["node"] for e in row["entries"]] for row in granted(report)], RELEASES, documents)
            self.assertEqual(len(report), len(RELEASES))

    def test_verify_reads_removed_and_newer_nodes(self):
        for documents in ("first-day", "today"):
            copies = {row["node"] for row in rows("n1", documents, "verify") if row.get("holder") == "n1" and row["result"] == "ok"}
            self.assertEqual(copies, {"n1", "n2", "n3", "n4"}, documents)

    def test_a_node_that_joined_later_has_the_removed_log(self):
        self.assertEqual([[e["node"] for e in row["entries"]] for row in granted(rows("n4", "with-n3", "report"))], RELEASES)
        self.assertEqual(missing(rows("n4", "today", "verify")), [])

    def test_a_folder_with_only_the_root_is_enough(self):
        (w.dir / "empty").mkdir()
        self.assertEqual(len(granted(rows("n1", "empty", "report"))), len(RELEASES))

    def test_a_device_that_was_enrolled_later_has_its_name(self):
        newest = rows("n2", "first-day", "report")[0]
        self.assertEqual((newest.get("device"), newest.get("operation")), ("web-2", "unlock"))

    def test_a_release_of_an_older_generation_is_granted(self):
        """n2 knows a newer generation, of which it is no member."""
        self.assertEqual([row["outcome"] for row in rows("n2", "today", "report")], ["granted"] * len(RELEASES))

    def test_receipt_of_a_newer_node(self):
        self.assertEqual([row["result"] for row in rows("n1", "first-day", "receipt", w.tmp / "n2.json")], ["ok"])
        self.assertNotEqual(rows("n1", "with-n3", "receipt", w.tmp / "n3.json", code=5)[0]["result"], "ok")

    def test_export_is_confirmed(self):
        world.until(lambda: rows("n1", "first-day", "export", "n1", w.tmp / "export")[0]["confirmed"], 5, "the export is confirmed")
        self.assertEqual((w.tmp / "export/policy").read_text(), audit("n1", "today", "policy", "n1").out)

    def test_policy_of_each_time(self):
        self.assertEqual(audit("n1", "first-day", "policy", "n1").out, audit("n4", "today", "policy", "n1").out)
        self.assertRegex(audit("n1", "today", "policy", "n3").out, r"^log life.example/n3/log\+")
        self.assertIn("life.example/n3/mirror", audit("n1", "today", "policy", "n1", "--roster", 3).out)

    def test_status_and_show_know_the_removed_node(self):
        peer, = (peer for peer in rows("n1", "today", "status")[0]["peers"] if peer["node"] == "n3")
        entries = rows("n1", "today", "show", "n1", "--author", "n3", "--count", 1000)
        self.assertEqual((peer["state"], peer["held"]), ("gone", len(entries)))
        self.assertEqual([entry["type"] for entry in entries].count("grant"), 2)

    def test_evidence_is_checked_with_the_key_of_a_removed_node(self):
        """These bytes are no proof, but the reason must not be that the key is unknown."""
        (w.tmp / "n3.fork").write_bytes(b"\x0a\x02n3")
        self.assertNotIn("has a log of n3", audit("n1", "today", "evidence", w.tmp / "n3.fork", code=5).out)


class Missing(unittest.TestCase):
    def test_a_node_lacks_the_removed_log(self):
        with lacking_n3() as socket:
            for documents in ("today", "with-n3"):
                report = rows("n1", documents, "report", code=4, socket=socket)
                self.assertEqual((missing(report), missing(report[:1])), (["n3"], ["n3"]))
                self.assertIn("mirrored it before it was removed", report[0]["text"])
                self.assertEqual(missing(rows("n1", documents, "verify", code=4, socket=socket)), ["n3"])
            self.assertRegex(audit("n1", "today", "verify", code=4, socket=socket).out, "^MISSING: The log of n3 ")

    def test_the_period_of_a_lost_log_ends_when_it_was_last_named(self):
        with lacking_n3() as socket:
            rows("n1", "today", "report", "--since", moment(TIMES["removed"] + MARGIN_S + 1), code=4, socket=socket)
            later = audit("n1", "today", "report", "--json", "--since", moment(time.time() + MARGIN_S + 1), socket=socket)
        self.assertIn("did not serve in the period", later.out + later.err)

    def test_without_accepts_one_missing_log(self):
        with lacking_n3() as socket:
            self.assertRegex(audit("n1", "today", "verify", "--without", "n3", socket=socket).out, "^note: The log of n3 is not covered")
            audit("n1", "today", "verify", "--without", "n2", code=4, socket=socket)

    def test_a_configuration_server_has_no_log(self):
        self.assertEqual(sorted(missing(rows("c1", "first-day", "report", code=4))), ["n1", "n2", "n3", "n4"])
        self.assertEqual(sorted(missing(rows("c1", "today", "verify", code=4))), ["n1", "n2", "n3", "n4"])
        for verb in ("status", "evidence"):
            self.assertIn("HSM node", audit("c1", "today", verb, code=4).err)

    def test_a_roster_that_no_root_signed_is_ignored(self):
        def forge(history):
            for roster in history["rosters"]:
                roster["text"] = roster["text"].replace(b"region: east", b"region: evil")
        with control_proxy.serving(w, "n1", control_proxy.editing(control_proxy.HISTORY, "History", forge)) as socket:
            self.assertEqual(missing(rows("n1", "today", "verify", code=4, socket=socket)), ["n3"])

    def test_a_node_cannot_hide_a_log(self):
        def hide(history):
            history.update(logs=[], rosters=[])
        with control_proxy.serving(w, "n1", control_proxy.editing(control_proxy.HISTORY, "History", hide)) as socket:
            self.assertEqual(missing(rows("n1", "today", "report", code=4, socket=socket)), ["n3"])

    def test_a_node_cannot_cut_off_the_end_of_a_removed_log(self):
        def early(entries):
            if b"/n3/log" in entries["checkpoint"]:
                entries.update(EARLY)
        with control_proxy.serving(w, "n1", control_proxy.editing(control_proxy.ENTRIES, "Entries", early)) as socket:
            self.assertIn("The end of the log of n3 was not read", rows("n1", "today", "report", code=4, socket=socket)[0]["text"])
            self.assertEqual(missing(rows("n1", "today", "verify", code=4, socket=socket)), ["n3"])


class Page(unittest.TestCase):
    """This case needs a browser, which the quick tests do not install."""

    def test_the_page_says_it_at_the_top(self):
        browser = Browser(w.tmp / "browser", w.env)
        self.addCleanup(browser.close)
        lacking = self.enterContext(lacking_n3())
        for name, node, socket, more, code, top in (
                ("whole", "n1", None, [], 0, "✓ All"), ("incomplete", "n1", lacking, [], 4, "This report is INCOMPLETE."),
                ("without", "n1", lacking, ["--without", "n3"], 0, "The log of n3 is not covered"),
                ("server", "c1", None, [], 4, "This report is INCOMPLETE.")):
            page = w.tmp / f"{name}.html"
            audit(node, "first-day", "report", "--out", page, *more, code=code, socket=socket)
            browser.open(page.as_uri())
            browser.picture(f"coverage-{name}", height=1300)
            self.assertTrue(browser.text("h1 + p + *").startswith(top), browser.text("body"))
            self.assertEqual("✓" in browser.text("body"), name == "whole")


if __name__ == "__main__":
    unittest.main(verbosity=2)
