# repairs: what operators do to replace the nodes of a test network, and a workload that keeps opening meanwhile.
import json
import shlex
import threading

import world

ALLOWED = "repair: allowed\n"


def report(done):
    return json.loads(done.out)


def consent_words(command):
    """The arguments of a command that `enfilade repair` or `enfilade plan` has printed."""
    words = shlex.split(command)
    assert words[:3] == ["enfilade", "node", "consent"], command
    return words[1:]


def consent(w, *rows):
    """Each row of the report's `consents` is run on its own node of a network from `network init`."""
    for row in rows:
        w.run(*consent_words(row["command"]), "--dir", w.net / "nodes" / row["node"])


def entries(w, node):
    """The sizes of the batches in the node's log, as `audit show` lists them."""
    shown = json.loads(w.run("audit", "show", node, "--from", 0, "--count", 1000, "--json", config="client").out)
    return [entry["count"] for entry in shown if entry["type"] == "repair"]


class Opener:
    """Calls each function in turn, again and again, while the block runs. An exception in any call fails the block."""

    def __init__(self, *opens):
        self.opens, self.count, self.failures, self.has_ended = opens, 0, [], threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def run(self):
        while not self.has_ended.wait(0.2):
            try:
                self.opens[self.count % len(self.opens)]()
            except Exception as error:  # reported by __exit__
                self.failures.append(error)
            self.count += 1

    def await_round(self):
        """Waits until every function has been called once more from its beginning."""
        goal = self.count + len(self.opens) + 1
        world.until(lambda: self.count >= goal, 30, "the workload opens each secret")
        assert not self.failures, self.failures

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, kind, *_):
        self.has_ended.set()
        self.thread.join()
        assert kind or (self.count and not self.failures), self.failures
