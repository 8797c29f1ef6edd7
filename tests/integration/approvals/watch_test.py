# watch_test: an auditor sees the requests that wait and cannot answer them, and approvers are told when a workload has gone.
"""It runs on the network of setup.md. With ENFILADE_MUTANT=AUDITOR_ANSWERS and the mutants' programs, the auditor's answer must be stored."""
import http.server
import json
import os
import queue
import re
import signal
import subprocess
import threading
import time
import unittest
import urllib.request

from cryptography.hazmat.primitives.serialization import load_pem_private_key

import adding
from enfilade_ref import note
import logins
from platform_page import MANUAL, blocks
from story import story
from terminal import Terminal
from three_people import ThreePeople
from world import BIN, LONG_S, until

NODES = ("n1", "n2", "n3", "n4")
SIGNERS = ("alice", "carol")
METRICS_PORT = 7800
MUTANT = os.environ.get("ENFILADE_MUTANT", "NONE")
GONE = "workload is no longer waiting"


class Webhook(http.server.BaseHTTPRequestHandler):
    """Fails the first attempt, so that the recipe must repeat it."""

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.server.has_failed:
            self.server.messages.put((self.path, self.headers["Content-Type"], body))
        self.send_response(204 if self.server.has_failed else 503)
        self.end_headers()
        self.server.has_failed = True

    def log_message(self, *_):
        pass


@story
class Watch(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = cls.enterClassContext(ThreePeople("watch"))
        w.env["ENFILADE_MUTANT"] = MUTANT
        for node in NODES:
            with open(w.etc(node) / "node.yaml", "a", encoding="utf-8") as config:
                config.write(f"metrics_listen: {w.address(node)}:{METRICS_PORT}\n")
            w.node(node, "stop")
            w.node(node, "start")

        w.connect("pager", "--no-passphrase")
        w.connect("ivan")
        adding.agree(w, SIGNERS, "add --auditors pager --team shop/=ivan", "pager ivan")

        w.on("carol", "plan", "--export", "network.yaml")
        w.on("carol", "policy", "new", "--defaults", "--name", "backups", "--approvers", "bob,carol", "--approvals", 2,
             "--out", "policies/backups.yaml")
        w.sign(*SIGNERS, change=json.loads(w.on("carol", "plan", "network.yaml", "--json").out)["id"])
        w.settle()
        w.on("carol", "secret", "put", "shop/backup", "--policy", "backups", stdin=b"backup key")

    def start(self, who, *arguments):
        env = self.w.env_of(who) | {"PATH": f"{BIN}:{os.environ['PATH']}", "no_proxy": "127.0.0.1"}
        process = subprocess.Popen(arguments, env=env, cwd=self.w.home(who), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=subprocess.DEVNULL, start_new_session=True)
        self.enterContext(process)
        self.addCleanup(lambda: process.poll() is None and os.killpg(process.pid, signal.SIGKILL))
        return process

    def start_webhook(self, who):
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Webhook))
        server.messages, server.has_failed = queue.Queue(), False
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        (self.w.home(who) / "webhook.curl").write_text(f'url = "http://127.0.0.1:{server.server_port}/hook"\n')
        self.start(who, "bash", "-c", *blocks(MANUAL / "guides/approvals.md", "sh host"))
        return server

    def listed(self, who):
        return {item["id"]: item for item in json.loads(self.w.on(who, "approve", "--json").out)}

    def ask(self, reason):
        """Returns the workload and its request, once all members show that."""
        workload = self.start("web-1", "enfilade", "secret", "get", "shop/backup", "--reason", reason)

        def shown():
            return [item for item in self.listed("bob").values() if item["reason"] == reason and all(member["shows"] for member in item["members"])]
        return workload, until(shown, 20, "the request is shown")[0]

    def metric(self, name):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        pages = [opener.open(f"http://{self.w.address(node)}:{METRICS_PORT}/metrics").read().decode() for node in NODES]
        return max(float(re.search(rf"(?m)^enfilade_{name} (\S+)$", page)[1]) for page in pages)

    def waiting_count(self):
        return self.metric("approvals_waiting")

    def watch(self, who, *options):
        """Returns a function that waits for the next line."""
        process, lines = self.start(who, "enfilade", "approve", "--watch", *options), queue.Queue()
        threading.Thread(target=lambda: [lines.put(line.decode()) for line in process.stdout], daemon=True).start()
        return lambda: lines.get(timeout=LONG_S)

    def propose(self, who, command):
        return json.loads(adding.run(self.w, who, f"{command} --json").out)["id"]

    def post(self, who, node, kind, request, edit=str):
        """Answers without the product's client, which would refuse to. Returns the name of the outcome."""
        key = load_pem_private_key((self.w.home(who) / ".config/enfilade/key.pem").read_bytes(), None)
        name = next(row["key"] for row in self.w.described["holders"] if row["name"] == who).partition("+")[0]
        text = edit(self.w.on(who, "approve", "show", request["id"], "--comment", "by hand").out.replace("approval/v1", f"{kind}/v1"))

        with logins.Line(self.w, node) as line:
            ends_s = int(time.time()) + 600
            ends = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(ends_s))
            signature = key.sign(f"enfilade: pass/v1\nnetwork: {self.w.domain}\nbearer: {line.key_hash.hex()}\nexpires: {ends}\n".encode())
            line.get("Watch", {"key": logins.public(key), "expires_ms": ends_s * 1000, "signature": signature}, "Board")
            line.send("Post", {"note": note.sign(text.encode(), note.seed_key(note.seed_of(key), name))})
            while (answer := line.receive())[0] == "Board":
                pass
        return logins.error_name(answer[1]["code"])

    def step_1_an_auditor_sees_a_request_and_cannot_answer(self):
        workload, request = self.ask("first")
        node = request["members"][0]["node"]
        self.assertEqual(self.listed("pager"), {request["id"]: request | {"waits_for_you": False}})
        for who in ("alice", "ivan"):  # an administrator and an owner
            self.w.on(who, "approve", code=3)

        for answer in ("yes", "no"):
            self.assertEqual(self.w.on("pager", "approve", answer, request["id"], "--comment", "x", "--json", code=3).error, "approvals")
        expected = "ok" if MUTANT == "AUDITOR_ANSWERS" else "approvals"
        self.assertEqual([self.post("pager", node, kind, request) for kind in ("approval", "refusal")], [expected] * 2)

        self.assertEqual(self.post("bob", node, "approval", request), "ok")
        self.assertEqual([name.rpartition("/")[2] for name in self.listed("pager")[request["id"]]["approved_by"]], ["bob"])
        self.assertNotIn(GONE, self.w.on("carol", "approve", "yes", request["id"]).out)
        self.assertEqual(workload.communicate(timeout=LONG_S)[0], b"backup key")

    def step_2_the_manuals_webhook_the_metric_and_the_status(self):
        server = self.start_webhook("pager")

        until(lambda: self.waiting_count() == 0, 10, "no request waits")
        for count, reason in enumerate(("second", "third"), 1):
            request = self.ask(reason)[1]
            text = f"Request {request['id']} for shop/backup needs approval by "
            path, content_type, body = server.messages.get(timeout=LONG_S)
            self.assertEqual((path, content_type, body["text"][:len(text)]), ("/hook", "application/json", text))
            until(lambda: self.waiting_count() == count, 10, "the metric counts it")  # noqa: B023
        self.assertIn("Requests that wait for approval: at least 2", self.w.on("alice", "network", "status", code=None).out)

        self.w.on("bob", "approve", "no", request["id"], "--comment", "not now")
        until(lambda: self.waiting_count() == 1, 10, "a refused request does not count")

    def step_3_approvers_are_told_that_the_workload_has_gone(self):
        workload, request = self.ask("fourth")
        slow = Terminal([BIN / "enfilade", "approve", "yes", request["id"]], self.w.env_of("bob"))
        self.addCleanup(slow.close)
        slow.shows("Approve it")
        self.assertNotIn(GONE, slow.seen)

        workload.send_signal(signal.SIGINT)
        until(lambda: not self.listed("carol")[request["id"]]["awaited"], 10, "the nodes miss the workload")
        slow.types("y\n")
        self.assertEqual((slow.ends(), GONE in slow.seen), (0, True), slow.seen)

        self.assertFalse(self.listed("carol")[request["id"]]["waits_for_you"])
        self.assertRegex(self.w.on("carol", "approve").out, rf"(?s)\| fourth\n[^|]* gone +its {GONE}.*No request is waiting for you")
        until(lambda: self.waiting_count() == 0, 10, "the metric does not count it")
        self.assertIs(json.loads(self.w.on("carol", "approve", "yes", request["id"], "--json").out)["awaited"], False)

    def step_4_changes_are_reported_once_to_those_who_ask(self):
        w = self.w
        self.assertIn("--watch", w.on("bob", "approve", "--changes", code=2).err)
        until(lambda: self.metric("change_waiting_seconds") == 0, 20, "the applied changes do not count")

        # Alice is an administrator and Ivan an owner, but only Bob is an approver.
        first = self.propose("alice", "add --auditors carol")
        webhook, script = self.start_webhook("pager").messages, self.watch("bob", "--json")
        alice, bob = (self.watch(who, "--changes", "--json") for who in ("alice", "bob"))
        ivan = self.watch("ivan", "--changes")
        self.assertLessEqual({"kind": "change", "id": first, "waits_for_you": True}.items(), json.loads(bob()).items())
        self.assertRegex(webhook.get(timeout=LONG_S)[2]["text"], f"^Change {first} waits for signatures")
        until(lambda: 0 < self.metric("change_waiting_seconds") < 600, 10, "the metric has its age")

        # Each watcher's next line shows that it has reported nothing else meanwhile. The prefix gets two owners, because a change
        # does not wait for a sole one.
        second = self.propose("carol", "add --team pay/=ivan,bob")
        self.assertEqual([json.loads(line())["id"] for line in (alice, bob)], [second, second])
        self.assertIn(second, webhook.get(timeout=LONG_S)[2]["text"])
        shown = "".join(ivan() for _ in range(3))
        self.assertRegex(shown, f"(?s)Change {second} waits for your signature.*senders")
        self.assertNotRegex(shown, "enfilade (add|remove|change sign)")

        workload, request = self.ask("meanwhile")
        self.assertEqual([json.loads(line())["id"] for line in (script, bob)], [request["id"]] * 2)
        w.on("bob", "approve", "no", request["id"], "--comment", "not now")
        workload.wait(timeout=LONG_S)

        for change in (first, second):
            w.on("alice", "change", "cancel", change)
        until(lambda: self.metric("change_waiting_seconds") == 0, 20, "the cancelled changes do not count")

    def step_5_a_former_auditor_stops_watching(self):
        watchers = [self.start("pager", "enfilade", "approve", "--watch", "--json", *more) for more in ([], ["--changes"])]
        self.ask("fifth")
        self.assertEqual([json.loads(watcher.stdout.readline())["reason"] for watcher in watchers], ["fifth"] * 2)

        adding.agree(self.w, SIGNERS, "remove pager")
        self.assertEqual([watcher.wait(timeout=LONG_S) for watcher in watchers], [3, 3])

    def step_6_an_approval_that_omits_the_further_secrets_leads_to_one_request_for_each(self):
        def next_request():
            def further():
                self.assertIsNone(workload.poll(), "the workload has ended")
                return [row for row in self.listed("bob").values() if row["id"] not in seen]

            row = until(further, 20, "a further request waits")[0]
            seen.add(row["id"])
            return row

        seen = set(self.listed("bob"))
        self.w.on("carol", "secret", "put", "shop/tapes", "--policy", "backups", stdin=b", tape key")
        workload = self.start("web-1", "enfilade", "run", "--env", "A=shop/backup", "--env", "B=shop/tapes", "--", "sh", "-c", 'printf %s "$A$B"')
        request = next_request()
        until(lambda: all(member["shows"] for member in self.listed("bob")[request["id"]]["members"]), 20, "all members show it")
        for member in request["members"]:
            outcome = self.post("bob", member["node"], "approval", request, lambda text: re.sub(r"secrets [0-9a-f]+; |# the session .*\n", "", text))
            self.assertEqual(outcome, "ok")
        self.w.on("carol", "approve", "yes", request["id"])

        for _ in range(2):
            request = next_request()
            self.assertFalse(request.get("other_secrets"))
            for who in ("bob", "carol"):
                self.w.on(who, "approve", "yes", request["id"])
        self.assertEqual(workload.communicate(timeout=LONG_S)[0], b"backup key, tape key")


if __name__ == "__main__":
    unittest.main()
