#!/usr/bin/python3
# audit_test: for random periods, the report, the feed and a proof each list exactly the walks that this test has made, or name the gap.
"""ENFILADE_SEED chooses the walks, the periods and the node that is stopped. ENFILADE_ROUNDS says how many rounds follow each event.

The test knows a walk from its own clock, from the workload's `--report`, and from the nodes' journals, none of which the audit reads."""
import collections
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import random
import re
import shutil
import subprocess
import unittest

import audit_checker as checker
import backups
import copies
import following
import last_stage
import proofs
import world
from audit_checker import FOREVER, Grant, Period, Span, Violation, Walk
from enfilade_ref import walk as formulas
from world import until

SEED, ROUNDS = int(os.environ.get("ENFILADE_SEED", "1")), int(os.environ.get("ENFILADE_ROUNDS", "1"))
HSM_NODES = ("n1", "n2", "n3", "n4")
NODES = ("c1", *HSM_NODES)
# The last two policies need an approval. tokend verifies none under the last, so only there can a dishonest node release without one.
SECRETS = {"frank": ("shop/app/a", "shop/app/b", "shop/app/c"), "backups": ("shop/backup/a", "shop/backup/b"), "standing": ("shop/drill",)}
WALKS_PER_ROUND, RECENT_PERIODS, OTHER_PERIODS = 3, 5, 2
HOUR_S, FRONTIER_S, TILE = 3600, 60, 256


def on_all(action):
    with concurrent.futures.ThreadPoolExecutor(len(NODES)) as pool:
        list(pool.map(action, NODES))


class Workload:
    """Makes walks, and lets time pass between them. `edges` are the times at which a period may begin or end."""

    def __init__(self, w, chosen):
        self.w, self.random = w, chosen
        self.walks, self.edges, self.waiting_edges = [], [], []
        self.is_misdated = False

    def now_ms(self):
        return following.now_ms(self.w)

    def pass_time(self):
        seconds = self.random.choice([10, 90, 600])
        self.edges.append((self.now_ms() // 1000 + seconds // 2) * 1000)
        self.w.jump(seconds)
        return self.edges[-1]

    def new_grants(self):
        """Returns {walk id: [(node, stage, entry)]} from the journals."""
        known, found = {walk.id for walk in self.walks}, collections.defaultdict(list)
        for node in HSM_NODES:
            for walk_id, stage, entry in re.findall(r"decision=grant walk=(\w+) stage=(\d+) .* entry=(\d+)", self.w.log(node)):
                if walk_id not in known:
                    found[walk_id].append((node, int(stage), int(entry)))
        return found

    def record(self, secrets, outcome, first, last, walk_id=None):
        """Takes the spans of the two stages. Attempts that the workload gave up are recorded too."""
        def is_it(one, grants):
            return walk_id in (None, one) and max(stage for _, stage, _ in grants) == (2 if outcome == "granted" else 1)

        own, = until(lambda: [one for one, grants in self.new_grants().items() if is_it(one, grants)], 10, "the journals have the walk")
        policy = next(policy for policy, names in SECRETS.items() if secrets[0] in names)
        for one, grants in self.new_grants().items():
            grants = [Grant(node, stage, entry, first if stage == 1 else last) for node, stage, entry in sorted(grants, key=lambda row: row[1])]
            denial = last if one == own and outcome == "refused" else None
            self.walks.append(Walk(one, secrets, policy, outcome if one == own else "abandoned", grants, denial, self.is_misdated))

    def command(self, secrets):
        if len(secrets) == 1:
            return ["secret", "get", *secrets, "--report", "walk.json", "--reason", "a test"]
        return ["run", *(f"--env=V{number}={name}" for number, name in enumerate(secrets)), "--reason", "a test", "--", "true"]

    def last_report(self):
        return json.loads((self.w.home("web-1") / "walk.json").read_text())

    def reported_id(self, secrets):
        """A shared walk writes no report."""
        return formulas.walk_id(bytes.fromhex(self.last_report()["walk"]["sid"])).hex() if len(secrets) == 1 else None

    def open(self, count=1):
        secrets, began_ms = tuple(self.random.sample(SECRETS["frank"], count)), self.now_ms()
        until(lambda: self.w.on("web-1", *self.command(secrets), code=None).code == 0, 30, f"{secrets} open")
        span = Span(began_ms, self.now_ms())
        self.record(secrets, "granted", span, span, self.reported_id(secrets))
        self.pass_time()

    def ask(self, answer="yes", count=1, policy="backups"):
        """The request waits across an edge."""
        def requests():
            return set(re.findall(r"(?m)^request (\w+)", w.on("bob", "approve").out))

        w, secrets = self.w, tuple(self.random.sample(SECRETS[policy], count))
        earlier, began_ms = requests(), self.now_ms()
        with subprocess.Popen([world.BIN / "enfilade", *self.command(secrets)], env=w.env_of("web-1"), cwd=w.home("web-1"),
                              stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as waiting:
            try:
                request, = until(lambda: requests() - earlier, 30, "bob sees the request")
                first = Span(began_ms, self.now_ms())
                self.waiting_edges.append(self.pass_time())

                answered_ms = self.now_ms()
                done = w.on("bob", "approve", answer, request, "--comment", "a test", code=None)
                assert done.code in (0, 4), done.err  # a stopped member cannot store the answer
                assert waiting.wait(world.LONG_S) == (0 if answer == "yes" else 3), waiting.stderr.read()
            finally:
                waiting.kill()
        self.record(secrets, "granted" if answer == "yes" else "refused", first, Span(answered_ms, self.now_ms()), self.reported_id(secrets))
        self.pass_time()

    def open_without_approval(self, logs_denial):
        """It repeats the last walk of a single secret, which must be one that needed an approval."""
        secrets = next(walk.secrets for walk in reversed(self.walks) if len(walk.secrets) == 1)
        accomplice, began_ms = last_stage.Accomplice(self.w, "web-1", self.last_report()["chain"]), self.now_ms()
        assert accomplice.open(logs_denial) == secrets[0].encode()
        span = Span(began_ms, self.now_ms())
        self.record(secrets, "refused" if logs_denial else "unfinished", span, span, formulas.walk_id(accomplice.sid).hex())
        self.pass_time()

    def note_loss(self):
        for walk in self.walks:
            walk.may_be_cut = True

    def walk_at_random(self):
        if self.random.random() < 0.5:
            self.open(self.random.randint(1, 3))
        else:
            self.ask(self.random.choice(["yes", "yes", "no"]), self.random.randint(1, 2))


class Run:
    def __init__(self, cleanups):
        self.random = random.Random(SEED)
        self.w = w = cleanups.enter_context(following.AuditedTwoStages("audit-history", tpm=False, fake_clock=True))
        bob = next(row["key"] for row in w.described["holders"] if row["name"] == "bob")
        w.on("frank", "plan", "--export", "network.yaml")
        for policy in ("backups", "standing"):
            w.on("frank", "policy", "new", "--defaults", "--name", policy, "--approvers", bob, "--out", f"policies/{policy}.yaml")
        standing = w.home("frank") / "policies/standing.yaml"
        standing.write_text(standing.read_text().replace("within_s:", "standing: {uses: 20, lifetime_s: 604800}, within_s:"))
        with open(w.home("frank") / "network.yaml", "a", encoding="utf-8") as described:
            described.write("retention_days: 1\n")
        w.sign("alice", "bob", "frank", change=json.loads(w.on("frank", "plan", "network.yaml", "--json").out)["id"])
        w.settle()
        for policy, names in SECRETS.items():
            for name in names:
                w.on("frank", "secret", "put", name, "--policy", policy, stdin=name.encode())

        self.feed = cleanups.enter_context(following.Feed(w))
        self.workload = Workload(w, self.random)
        self.intact_ms = self.workload.pass_time()  # a period from here on has no reason for a gap, unless a node is stopped
        self.stopped, self.violations, self.is_complete = [], [], collections.defaultdict(list)

    # ---- questions

    def choose_period(self, is_recent):
        """A recent one begins after the last loss or reset. Many have an edge at which a request waited."""
        spans, now_ms = [span for walk in self.workload.walks for span in walk.spans()], self.workload.now_ms()
        edges = sorted({edge for edge in self.workload.edges if edge < now_ms and not any(a <= edge <= b for a, b in spans)})
        if is_recent:
            edges = [edge for edge in edges if edge >= self.intact_ms]

        waiting = [edge for edge in edges if edge in self.workload.waiting_edges]
        one = self.random.choice(waiting if waiting and self.random.random() < 0.5 else edges)
        return Period(*sorted([one, self.random.choice([edge for edge in (*edges, FOREVER) if edge != one])]))

    def judge(self, source, period, rows, verdict_of):
        verdict = verdict_of(rows)
        violations = list(verdict.violations)
        if verdict.gaps and period.since_ms >= self.intact_ms and not self.stopped:
            violations.append(Violation("needless gap", str(verdict.gaps)))
        self.violations += [(source, period, violation) for violation in violations]
        self.is_complete[source].append(not verdict.gaps)

        # The control: without the rows of one opening, a complete answer must be rejected.
        listed = {row.get("walk") for row in rows}
        opened = [walk.id for walk in self.workload.walks
                  if walk.outcome == "granted" and walk.id in listed and not walk.is_misdated and any(map(period.has, walk.spans()))]
        if opened and not verdict.gaps:
            assert "omitted" in [one.kind for one in verdict_of([row for row in rows if row.get("walk") != opened[0]]).violations], (source, rows)

    def ask_report(self, period, secret=None):
        walks, options = self.workload.walks, period.options()
        if secret:
            walks = [dataclasses.replace(walk, secrets=(secret,)) for walk in walks if secret in walk.secrets]
            options += ["--secret", secret]

        done = self.w.on("alice", "audit", "report", "--json", *options, code=None)
        assert done.code == 0 or (done.code == 4 and "MISSING" in done.err), done.err
        self.judge("report", period, json.loads(done.out), lambda rows: checker.judge_report(walks, period, rows, done.err, self.stopped))
        return done.err

    def ask_feed(self, period):
        period = Period(period.since_ms, min(period.until_ms, self.workload.edges[-1] + 1000))
        done = self.w.on(following.AUDITOR, "audit", "report", "--follow", *period.options(), code=None)
        events = [json.loads(line) for line in done.out.splitlines()]
        assert done.code == (4 if following.select(events, event="gap") else 0), (done.code, events, done.err)
        self.judge("feed", period, events, lambda rows: checker.judge_feed(self.workload.walks, period, rows, self.stopped))

    def make_proof(self, period, policy):
        done = self.w.on("alice", "audit", "report", "--policy", policy, "--proof", "made.proof", "--json", *period.options(), code=None)
        assert done.code in (0, 4), done.err
        return proofs.result_of(done)

    def ask_proof(self, period, policy):
        self.make_proof(period, policy)
        result = proofs.verify(self.w, (self.w.home("alice") / "made.proof").read_bytes())
        self.judge("proof", period, result.walks, lambda rows: checker.judge_proof(self.workload.walks, period, policy, result._replace(walks=rows)))

    def await_frontiers(self):
        """A proof ends with the last FRONTIER entries, which follow activity."""
        def covers():
            self.w.jump(FRONTIER_S + 1)
            return self.make_proof(Period(last_ms), "frank").summary.get("covered_until_ms", 0) > last_ms

        last_ms = self.workload.edges[-1]
        self.w.on("frank", "secret", "put", "shop/unused", "--policy", "frank", stdin=b"value")
        until(covers, 30, "a proof covers the last edge")

    def check_running_feed(self):
        def violations():
            return checker.judge_feed(self.workload.walks, Period(0), self.feed.events(), self.stopped).violations

        with contextlib.suppress(world.Late):
            until(lambda: not violations(), 10, "the feed has printed all grants")
        self.violations += [("running feed", Period(0), violation) for violation in violations()]

    def check(self):
        self.await_frontiers()
        for is_recent in [True] * RECENT_PERIODS + [False] * OTHER_PERIODS:
            period = self.choose_period(is_recent)
            self.ask_report(period, self.random.choice([None, self.random.choice(self.random.choice(self.workload.walks).secrets)]))
            self.ask_feed(period)
            self.ask_proof(period, self.random.choice(list(SECRETS)))

    def check_all(self):
        """Asks about the whole history, so that every walk is examined after every event."""
        period = Period(min(self.workload.edges))
        self.ask_report(period)
        if self.stopped:
            self.ask_report(period, SECRETS["backups"][0])
        self.ask_feed(period)
        for policy in SECRETS:
            self.ask_proof(period, policy)
        self.check_running_feed()

    def rounds(self):
        for _ in range(ROUNDS):
            for _ in range(WALKS_PER_ROUND):
                self.workload.walk_at_random()
            self.check()
        self.check_all()

    # ---- events

    def unusual_walks(self):
        self.workload.ask("no", 2)
        self.workload.ask("yes", 2)
        self.workload.ask("yes", policy="standing")
        for logs_denial in (False, True):
            self.workload.open_without_approval(logs_denial)

    def renew(self):
        """A renewal stores no new value, so neither the report nor the feed may show it as a put."""
        def reported(*options):
            rows = json.loads(w.on("alice", "audit", "report", "--json", "--secret", name, *options).out)
            return [(row["action"], row.get("version")) for row in reversed(rows) if row["outcome"] == "changed"]

        w, name, renewals = self.w, SECRETS["frank"][0], [("renew", 1)] * 2
        period = Period(self.workload.pass_time())
        version, = json.loads(w.on("frank", "secret", "history", name, "--json").out)["versions"]
        for _ in renewals:
            w.on("frank", "document", "renew", f"envelope-{version['envelope']}")
            self.workload.pass_time()

        copies.settle(w, HSM_NODES, seconds=60)
        events = following.select(following.once(w, *period.options()), event="document", secret=name)
        found = reported(*period.options()), reported(), [(event["action"], event.get("version")) for event in events]
        if found != (renewals, [("put", 1), *renewals], renewals):
            self.violations.append(("renewal", period, Violation("wrong", str(found))))

    def has_recovered(self):
        self.intact_ms = self.workload.pass_time()
        self.workload.open()

    @contextlib.contextmanager
    def stopped_node(self):
        self.stopped = [self.random.choice(HSM_NODES)]
        copies.settle(self.w, HSM_NODES, seconds=60)
        self.w.kill(*self.stopped)
        yield
        self.w.node(self.stopped.pop(), "start")

    def restart(self, later_s):
        copies.settle(self.w, HSM_NODES, seconds=60)
        for node in NODES:
            self.w.kill(node)
        self.w.behind_s -= later_s
        self.w.jump(0)
        on_all(lambda node: self.w.node(node, "start"))

    def reset_clock(self):
        w = self.w
        self.restart(10 * HOUR_S)
        self.workload.is_misdated = True
        self.workload.open(2)
        self.workload.is_misdated = False

        self.restart(-10 * HOUR_S)
        w.planned = json.loads(w.on("alice", "plan", "--reset-clock", "--sign", "--yes", "--json").out)["id"]
        w.sign("bob")
        for node in HSM_NODES:
            self.feed.wait(30, event="clock", node=node)
        self.has_recovered()

    def prune(self):
        """Nodes prune whole tiles. The logs are filled so that a tile ends among the next walks, and cuts some of them in two."""
        def sizes():
            return [copies.audit(w, node)[0]["signed_size"] for node in HSM_NODES]

        def has_pruned():
            w.jump(HOUR_S + 100)  # nodes prune once an hour
            w.on("c1", "document", "status", code=None)
            return all(copies.ask(w, node, "LogGet", {"author": node, "from": 0, "count": 1})["from"] >= end for node in HSM_NODES)

        w = self.w
        largest = max(sizes())
        end = (largest + 4) // TILE * TILE + TILE
        w.on("frank", "secret", "import", "shop/old/", "--policy", "frank", stdin="".join(f"KEY_{i}=x\n" for i in range(end - largest - 4)).encode())
        while min(sizes()) <= end + 2:
            self.workload.walk_at_random()

        copies.settle(w, HSM_NODES, seconds=60)
        w.jump(24 * HOUR_S)
        until(has_pruned, 60, "the logs are pruned")
        self.workload.note_loss()
        self.has_recovered()

    def restore(self):
        w, shared, before_ms = self.w, backups.storage(self.w, "shared"), self.workload.edges[-1]
        on_all(lambda node: w.node(node, "backup", "--plaintext", w.dir / f"keys-{node}"))
        w.node("n1", "backup", "--data-only", shared)
        for node in NODES:
            w.kill(node)
            shutil.rmtree(w.etc(node))

        for node in NODES:
            w.begin(node, "network", "restore", shared, "--keys", w.dir / f"keys-{node}")
        w.on("c1", "plan", "--restore", shared, "--sign", "--yes")
        w.sign("alice", "bob", change=shared / "restore.change")
        for node in NODES:
            w.finish(node)
        for node in HSM_NODES:
            until(lambda node=node: len(self.feed.events(event="clock", node=node)) == 2, 30, "the new log records the earlier reset")
        self.workload.note_loss()
        self.has_recovered()

        errors = self.ask_report(Period(before_ms, self.intact_ms))
        if "omit --until" in errors:
            self.violations.append(("report", Period(before_ms, self.intact_ms), Violation("needless gap", errors)))

    def play(self):
        self.unusual_walks()
        self.renew()
        self.rounds()
        with self.stopped_node():
            self.rounds()
        for event in (self.reset_clock, self.prune, self.restore):
            event()
            self.rounds()

    def story(self):
        lines = [f"{source} {' '.join(period.options())}: {violation}" for source, period, violation in self.violations]
        return "\n".join(map(str, [f"seed {SEED}", *self.workload.walks, "", *lines]))


class Histories(unittest.TestCase):
    def setUp(self):
        self.cleanups = self.enterContext(contextlib.ExitStack())

    def test_rounds(self):
        run = Run(self.cleanups)
        try:
            run.play()
        except AssertionError as error:
            error.add_note(run.story())
            raise
        self.assertFalse(len(run.violations), run.story())
        for source in ("report", "feed", "proof"):
            answers = run.is_complete[source]
            print(f"{source}: {sum(answers)} of {len(answers)} periods are complete")
            self.assertGreater(2 * sum(answers), len(answers), source)


if __name__ == "__main__":
    unittest.main(verbosity=2)
