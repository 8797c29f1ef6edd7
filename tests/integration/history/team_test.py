#!/usr/bin/python3
# team_test: the members of a team with two policies put values while two of them are removed, and a checker examines what they saw.
"""ENFILADE_SEED chooses the commands, and the node that is down. ENFILADE_ROUNDS says how many rounds come before each removal."""
import concurrent.futures
import contextlib
import json
import os
import random
import re
import unittest

import checker
import staging
import world
from checker import OK
from clients import Client, History
from teams import Teamed

SEED, ROUNDS = int(os.environ.get("ENFILADE_SEED", "1")), int(os.environ.get("ENFILADE_ROUNDS", "1"))
WORKLOADS = {"frank": "web-1", "staging": "stage-1"}  # the only one that each policy admits
NAMES, COMMANDS_PER_MEMBER = ("shop/a", "shop/b"), 5


class Member(Client):
    def __init__(self, w, who, history):
        self.w, self.who, self.history = w, who, history

    def run(self, *arguments, **how):
        return self.w.on(self.who, *arguments, **how)

    def put_under(self, name, policy=None):
        put = self.put(name, *(["--policy", policy, "--earlier", "keep", "--allow-outage"] if policy else []))
        shown = re.search(r"--policy (\w+) \(chosen by", put.said)
        put.signer, put.policy = self.who, policy or (shown[1] if shown else "")

    def read(self, name):
        """Asks the workloads of both policies. Returns whether one has opened the secret, or both have found none."""
        get, answers = self.begin("get", name), []
        for policy, workload in WORKLOADS.items():
            done = self.w.on(workload, "secret", "get", name, "--json", code=None)
            answers.append("ok" if done.code == 0 else json.loads(done.err.splitlines()[-1])["error"])
            if done.code == 0:
                self.history.operations.append(checker.Operation("get", name, get.start, self.history.now(), OK, done.out, policy=policy))

        if set(answers) == {"not-found"}:
            get.end, get.outcome = self.history.now(), OK
            self.history.operations.append(get)
        return "ok" in answers or get.outcome == OK


class Run:
    def __init__(self, cleanups):
        self.random, self.history, self.names = random.Random(SEED), History(), list(NAMES)
        self.w = cleanups.enter_context(Teamed("team-history", tpm=False))
        staging.add_policies(self.w)
        self.members = {who: Member(self.w, who, self.history) for who in ("frank", "heidi", "ci")}

    def commands(self, member):
        """Returns a job. Only Heidi stays, so only she removes secrets: a leaver's removal is meant to be taken back."""
        def work():
            for name, kind, policy in chosen:
                if kind == "rm" and member.who == "heidi":
                    member.rm(name)
                else:
                    member.put_under(name, policy)
                member.read(name)
        chosen = [(self.random.choice(NAMES), self.random.choice(["put"] * 5 + ["rm"]), self.random.choice([None, None, *WORKLOADS]))
                  for _ in range(COMMANDS_PER_MEMBER)]
        return work

    def round(self, *other_jobs):
        with concurrent.futures.ThreadPoolExecutor(4) as threads:
            for job in [threads.submit(job) for job in (*map(self.commands, self.members.values()), *other_jobs)]:
                job.result()
        self.read_all()

    def read_all(self):
        for name in self.names:
            world.until(lambda name=name: self.members["heidi"].read(name), 10, f"{name} can be read or is absent")

    def new_name(self, label):
        self.names.append(f"shop/{label}/{len(self.names)}")
        return self.names[-1]

    def placeholder(self, chooser):
        """Heidi gives no policy for a name that another member has created."""
        name = self.new_name("placeholder")
        self.members[chooser].put_under(name, "staging")
        self.members["heidi"].put_under(name)

    def removal(self, leaver):
        """All members go on working during the plan, and the leaver also while the signatures are collected."""
        def plan():
            planning = checker.Operation("plan", "", self.history.now(), signer=leaver)
            self.w.plan_removal(leaver)
            planning.end, planning.outcome = self.history.now(), OK
            self.history.operations.append(planning)

        name = self.new_name("rotated")
        self.members[leaver].put_under(name, "frank")
        self.round(plan)

        node = self.random.choice(["n1", "n2", "n3", "n4"])
        self.w.kill(node)
        self.members[leaver].put_under(name)
        self.w.node(node, "start")

        for who in ("alice", "bob"):  # A signer must force a removal that sets the late version aside.
            if self.w.on(who, "change", "sign", self.w.planned, code=None).code == 5:
                self.w.sign(who, is_forced=True)
        self.w.settle()
        del self.members[leaver]
        self.read_all()

    def play(self, rounds):
        for leaver in ("ci", "frank"):
            self.placeholder(leaver)
            for _ in range(rounds):
                self.round()
            self.removal(leaver)
        return checker.check(self.history.operations)

    def story(self, violations):
        names = {violation.operation.name for violation in violations} | {""}
        return "\n".join(map(str, [f"seed {SEED}", *(one for one in self.history.operations if one.name in names), "", *violations]))


class Histories(unittest.TestCase):
    def setUp(self):
        self.cleanups = self.enterContext(contextlib.ExitStack())

    def test_rounds(self):
        run = Run(self.cleanups)
        violations = run.play(ROUNDS)
        self.assertFalse(violations, run.story(violations))

        done = [one for one in run.history.operations if one.outcome == OK]
        self.assertEqual({one.signer for one in done if one.kind == "put"}, {"frank", "heidi", "ci"})
        self.assertLessEqual(set(WORKLOADS), {one.policy for one in done if one.kind == "get"})

        # The control: the checker objects if the workload of the other policy has opened a value.
        opened = next(one for one in done if one.kind == "get" and one.policy == "staging" and "/placeholder/" in one.name)
        opened.policy = "frank"
        self.assertEqual([violation.kind for violation in checker.check(run.history.operations)], ["exposed"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
