#!/usr/bin/python3
# seeded_test: three approvers approve, refuse, sleep and answer late, while builds retry and are cancelled and a node restarts.
"""Each watch and the audit must agree with the test's own record of each request. ENFILADE_SEED selects another history.

A restart loses that node's memory of endings and earlier refusals. The watches and the audit still have them from the other members."""
import dataclasses
import json
import os
import random
import re
import unittest

from approval_fixture import two_policies
from terminal import Terminal
from world import until

SEED = int(os.environ.get("ENFILADE_SEED", "1"))
PEOPLE = ("bob", "carol", "dave")
REQUEST_COUNT = 8  # their time must stay below `within_s`, so that no refusal expires


@dataclasses.dataclass
class Record:
    id: str
    reason: str
    ending: str = ""
    approvers: list = dataclasses.field(default_factory=list)
    refuser: str = ""

    def answers(self):
        return sorted((who, who != self.refuser) for who in (*self.approvers, self.refuser) if who)


class Seeded(unittest.TestCase):
    def setUp(self):
        self.fx = fx = two_policies()
        self.addCleanup(fx.w.close)
        self.addCleanup(fx.clear)
        self.random, self.records = random.Random(SEED), []
        self.watches = {who: fx.start(Terminal, "approve", "--watch", *fx.keys[who], config="approver") for who in PEOPLE}

    def ask(self):
        reason = f"build {len(self.records)}"
        workload = self.fx.waiting(self.random.choice(("pair", "single")), "--reason", reason, "--wait-for-approval", "100s")
        self.fx.shown(workload.id, 3)
        refused = [(record.refuser, record.reason) for record in self.records if record.refuser]
        for watch in self.watches.values():
            screen = watch.shows(f"(?s)request {workload.id}\n(.*?)to others: ")[1]
            self.assertCountEqual(re.findall(r"(\w+) refused .*\n +\| not (.*)", screen), refused)

        self.records.append(Record(workload.id, reason))
        return workload, self.records[-1]

    def answer(self, who, is_yes, record):
        watch = self.watches[who]
        if is_yes:
            watch.types(f"{record.id}\n")
            record.approvers.append(who)
        else:
            watch.types(f"no {record.id}\n")
            watch.shows("Why not.*: ")
            watch.types(f"not {record.reason}\n")
            record.refuser = who
        watch.shows(f"{record.id} {'approved' if is_yes else 'refused'}; stored by")
        record.ending = "refused" if record.refuser else "granted" if len(record.approvers) == 2 else ""

    def end_unanswered(self, workload, record):
        record.ending = self.random.choice(("cancelled", "expired"))
        if record.ending == "cancelled":
            workload.close()
            for who in set(PEOPLE) - set(record.approvers):
                self.watches[who].shows(f"{record.id} is withdrawn")
            self.fx.w.jump(70)
        else:
            self.fx.w.jump(100)

    def check_watch(self, watch, record):
        told = watch.shows(rf"Request {record.id} has ended: (\w+)(.*)\n")
        self.assertEqual(told[1], record.ending, watch.seen)
        self.assertCountEqual(re.findall("|".join(PEOPLE), told[2].partition("approved by")[2]), record.approvers)
        self.assertEqual("".join(re.findall(r"^ by (\w+)", told[2])), record.refuser)

    def audited(self):
        rows = json.loads(self.fx.w.run("audit", "report", "--json", config="client").out)
        return sorted((row.get("reason", ""), row.get("ending", row["outcome"]), sorted((who["name"], who["approved"]) for who in row["approvers"]))
                      for row in rows if row["walk"])

    def check_audit(self):
        expected = [(record.reason, record.ending, record.answers()) for record in self.records]
        self.fx.w.jump(70)  # the members that a walk did not need now end its request too
        until(lambda: not self.fx.listed() and len(self.audited()) >= len(expected), 10, "every request is in the logs")
        self.assertEqual(self.audited(), expected)

    def run_request(self, restarts):
        workload, record = self.ask()
        if restarts:
            self.fx.restart(self.random.choice(("n1", "n2", "n3")))

        late = []
        for who in self.random.sample(PEOPLE, len(PEOPLE)):
            deed = self.random.choice(("approve", "approve", "approve", "refuse", "sleep", "late"))
            if deed == "late" or (deed != "sleep" and record.ending):
                late.append(who)
            elif deed != "sleep":
                self.answer(who, deed == "approve", record)
        if not record.ending:
            self.end_unanswered(workload, record)
        if record.ending != "cancelled":
            self.assertEqual(workload.ends()[0], 0 if record.ending == "granted" else 3)

        for watch in self.watches.values():
            self.check_watch(watch, record)
        for who in late:
            self.watches[who].types("y\n")
            self.watches[who].shows("had no effect")
        print(f"seed {SEED}: {record}, late: {late}", flush=True)

    def test_everybody_agrees_with_the_record(self):
        restart_at = self.random.randrange(1, REQUEST_COUNT - 1)
        for number in range(REQUEST_COUNT):
            self.run_request(number == restart_at)
        self.check_audit()


if __name__ == "__main__":
    unittest.main()
