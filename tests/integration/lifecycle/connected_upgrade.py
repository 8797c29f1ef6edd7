# connected_upgrade: the shared steps of the tests that upgrade a connected network.
import concurrent.futures
import contextlib
import json
import os
import re
import threading
import unittest
from unittest import mock

import backups
import founded
import wording
import world
from world import until

NODES = ("n1", "n2", "n3", "n4", "c1")
VALUES = {"shop/small": "open sesame", "shop/large": "0123456789abcdef" * 8192}
LEVEL = 6
PAUSE_S = 1.5  # between two openings, because quotes of a software TPM cost much CPU time

# Who runs which command in a script that was written for release 0.4 or 0.5. NAME is a new secret.
SCRIPT = (("frank", "secret put NAME --if-absent"), ("frank", "secret put NAME"), ("frank", "secret rollback NAME 1"),
          ("frank", "secret rm NAME --yes"), ("frank", "secret restore NAME"), ("frank", "secret history NAME"), ("frank", "secret show NAME"),
          ("frank", "secret list shop/"), ("frank", "audit report --secret NAME"), ("frank", "repair"), ("c1", "plan network.yaml --check"),
          ("c1", "policy lint policies/frank.yaml"), ("alice", "invite"), ("alice", "change list"), ("alice", "audit verify"))


def keys_of(value, path=""):
    """Returns the path of every key in a JSON value."""
    if isinstance(value, list):
        return set().union(*(keys_of(item, path) for item in value))
    if isinstance(value, dict):
        return set().union(*({f"{path}.{key}"} | keys_of(item, f"{path}.{key}") for key, item in value.items()))
    return set()


def store_secrets(w):
    for name, value in (VALUES | {"shop/removed": "gone"}).items():
        w.on("frank", "secret", "put", name, stdin=value.encode())
    w.on("frank", "secret", "rm", "shop/removed", "--yes")


class Case(unittest.TestCase):
    """A subclass sets `w` to the network, and `old` and `new` to the directories of the two releases' programs."""

    def run_with(self, programs, who, *arguments, **how):
        with mock.patch.object(founded, "BIN", programs):
            return self.w.on(who, *arguments, **how)

    def restart(self, node, programs):
        w = self.w
        w.env |= {"PATH": f"{programs}:{os.environ['PATH']}", "ENFILADE_BIN": str(programs)}
        # The `node stop` of releases before 0.5 sends a SIGCONT last, which can leave a sanitized program hanging in its leak check.
        with mock.patch.object(founded, "BIN", self.new):
            w.node(node, "stop")
        with mock.patch.object(founded, "BIN", programs):
            w.node(node, "start")
        self.assertTrue(os.path.samefile(f"/proc/{w.pid(node)}/exe", programs / "enfilade-node"))

    def replace(self, node, programs):
        self.restart(node, programs)
        until(lambda: self.w.on("alice", "network", "status", code=None).code == 0, 60, f"the network is healthy with {node}")

    def assert_both_releases_open(self, values):
        for programs in (self.old, self.new):
            for name, value in values.items():
                done = world.patiently(lambda: self.run_with(programs, "web-1", "secret", "get", name, code=None), lambda done: done.code == 4)
                self.assertEqual((done.code, done.out), (0, value), f"{programs}, {name}: {done.err}")
            done = self.run_with(programs, "web-1", "secret", "get", "shop/removed", code=None)
            self.assertEqual((done.code != 0, done.out), (True, ""))

    @contextlib.contextmanager
    def workloads_opening(self, pause_s=0.3):
        """Workloads of both releases open a secret again and again, also after the block. Every attempt must succeed."""
        stop = threading.Event()

        def keep_opening():
            is_last = False
            while not is_last:
                is_last = stop.wait(pause_s)
                for programs in (self.old, self.new):
                    done = world.execute([programs / "enfilade", "secret", "get", "shop/small"], self.w.env_of("web-1"), 60)
                    self.assertEqual((done.code, done.out), (0, VALUES["shop/small"]), f"{programs}: {done.err}")
        with concurrent.futures.ThreadPoolExecutor(1) as threads:
            job = threads.submit(keep_opening)
            try:
                yield
            finally:
                stop.set()
        job.result()

    def raise_level(self, level, **how):
        return self.w.on("c1", "document", "status", "--level", level, **how)


class Scripted(Case):
    """Also runs a script of the old release, and checks what the status says. A subclass sets `old_level`, and `levels` for each node."""

    def old_commands(self):
        return mock.patch.object(founded, "BIN", self.old)

    def run_script(self, programs, name):
        """Every command must exit with 0. Returns the keys of their results."""
        keys = set()
        for who, line in SCRIPT:
            done = self.run_with(programs, who, *line.replace("NAME", name).split(), "--json", stdin=line.encode())
            keys |= keys_of([json.loads(result) for result in done.out.splitlines()], f"{line}: ")
        self.assertEqual(self.run_with(programs, "web-1", "secret", "get", name).out, SCRIPT[0][1])
        return keys

    def status(self):
        return json.loads(self.w.on("alice", "network", "status", "--json", code=None).out)

    def assert_status(self, level, changes, findings=""):
        """Waits until the status shows each node's level, the network's level and these changes, and its findings match the pattern."""
        wanted = {node: ("serving", self.levels[node], level) for node in NODES}, changes, "example.net/c1", len(VALUES) + 1

        def is_true():
            status = self.status()
            nodes = {row["node"]: (row["state"], row.get("level"), row.get("network_level")) for row in status["nodes"]}
            shown = nodes, [change["id"] for change in self.w.without_proposals(status["changes"])], status["signer"], status["secret_count"]
            about_dates = "|".join([wording.UNCHOSEN_DATE, *(change["id"] for change in status["changes"] if change["id"] not in shown[1])])
            texts = "\n".join(finding["text"] for finding in status["findings"]
                              if finding["state"] != "ok" and not re.search(about_dates, finding["text"]))
            print("status:", shown, texts, flush=True)
            return shown == wanted and re.fullmatch(findings, texts)
        until(is_true, 60, f"the status shows {wanted}")

    def install(self, programs, *nodes):
        for node in nodes:
            self.restart(node, programs)
            self.levels[node] = LEVEL if programs == self.new else self.old_level
            self.assert_status(self.old_level, [self.w.planned])

    def back_up_data(self):
        self.w.node("c1", "backup", "--data-only", backups.storage(self.w, "data"))

    def assert_backup_has(self, count):
        self.assertIn(f"ok: {count} of {count} secrets", self.w.on("c1", "node", "backup", "--check", backups.storage(self.w, "data")).out)
