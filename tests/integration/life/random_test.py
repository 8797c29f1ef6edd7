#!/usr/bin/python3
# random_test: takes random steps through a network's life. ENFILADE_SEED chooses them, and ENFILADE_STEPS their number.
import collections
import itertools
import os
import random
import sys

import machines
from world import TOP

sys.path.append(str(TOP / "tests/integration/applications"))
from life import EXISTING, ROSTER, Life, parameters_of  # noqa: E402
from people import PEOPLE, Impossible, require  # noqa: E402

SEED = os.environ.get("ENFILADE_SEED", "1")
STEP_COUNT = int(os.environ.get("ENFILADE_STEPS", "12"))

# The weights of the steps. Those that are rarely possible have high ones.
USUAL = {"add_prefix": 4, "end_prefix": 3, "copy_policy": 3, "fit": 16, "add_owner": 3, "remove_owner": 4, "add_auditor": 1, "remove_auditor": 2,
         "add_approvers": 1, "remove_approver": 8, "add_workload": 6, "remove_workload": 2, "drop_revoked": 4, "reuse_name": 8, "grant": 8,
         "take_away": 4, "admit": 4, "rebuild": 2, "put": 5, "roll_back": 5, "renew": 3, "revoke": 1, "halt": 1, "wait": 3, "add_node": 4,
         "remove_node": 8, "move_signer": 1, "replace_node": 3, "stop_node": 0.5, "fail_successor": 4, "sign": 14, "cancel": 3,
         "enroll_strictly": 12, "move": 8, "replace_approver": 12, "remove_secret": 3, "restore": 5, "demand_regions": 8, "end_regions": 10,
         "add_fleet": 10, "boot_machine": 4, "revoke_machine": 4, "rotate_key": 2}
WHILE_REPLACING = USUAL | {"repair": 10, "give_up": 4, "fail_successor": 8, "stop_node": 3, "recover": 2, "move_signer": 0}
AFTER_FAILURE = {"recover": 6, "replace_node": 2, "give_up": 2, "fail_successor": 4, "add_auditor": 1, "remove_auditor": 1, "put": 1, "sign": 4,
                 "cancel": 1}
WHILE_HALTED = {"lift_halt": 4, "wait": 1}

CAN_WAIT = ("add_prefix", "fit", "add_owner", "remove_owner", "add_auditor", "remove_auditor", "add_approvers", "remove_approver", "add_workload",
            "remove_workload", "drop_revoked", "grant", "take_away", "admit", "add_node", "remove_node", "replace_node")
NEED_ALL_NODES = (*ROSTER, "move_signer", "stop_node", "fail_successor", "revoke", "halt", "wait", "add_fleet", "revoke_machine")


class Chooser:
    def __init__(self, record):
        self.record, self.random, self.numbers = record, random.Random(SEED), itertools.count(5)

    def pick(self, values):
        require(values)
        return self.random.choice(sorted(values))

    def several(self, values):
        return ",".join(self.random.sample(sorted(values), min(len(values), self.random.choice((1, 1, 2)))))

    def argument(self, name):
        record, pick = self.record, self.pick
        if name in EXISTING:
            is_replaced = name == "node" and record.replacement and self.random.random() < 0.5
            return record.replacement[0] if is_replaced else pick(EXISTING[name](record))
        return {"new_prefix": lambda: pick(["", "", *record.owners]) + f"app{next(self.numbers)}/",
                "new_policy": lambda: f"further{next(self.numbers)}",
                "new_workload": lambda: f"host-{next(self.numbers)}",
                "new_node": lambda: next(f"n{number}" for number in itertools.count(5) if f"n{number}" not in record.joined),
                "secret": lambda: pick([*record.current, pick(record.owners) + "other"]),
                "owners": lambda: self.several(PEOPLE),
                "targets": lambda: self.several(record.targets()),
                "person": lambda: pick(PEOPLE),
                "auditor": lambda: "erin",
                "operator": lambda: pick(["dave", "dave", "alice", "bob"]),
                "device": lambda: pick(["tpm", "tpm", "tpm", "file"]),
                "earlier": lambda: pick(["keep", "withdraw"]),
                "own_policy": lambda: pick(["remove", "remove", "keep"]),
                "scope": lambda: pick(["network", f"policy/{pick(record.used())}"]),
                "failure": lambda: pick(["lost", "reset", "revoked"]),
                "hours": lambda: str(self.random.randint(1, 9))}[name]()

    def step(self):
        record = self.record
        weights = WHILE_HALTED if record.halted else AFTER_FAILURE if record.failed else WHILE_REPLACING if record.replacement else USUAL
        kind, = self.random.choices(list(weights), list(weights.values()))
        if kind in ("sign", "cancel"):
            waiting = self.pick(record.proposed() if kind == "sign" else record.waiting())
            step, kind = f"{kind} {waiting}", waiting.split()[0]
            require(weights.get(kind))
        else:
            step = "propose " * (kind in CAN_WAIT and self.random.random() < 0.25) + " ".join([kind, *map(self.argument, parameters_of(kind))])

        may_stop = kind not in NEED_ALL_NODES and not (record.failed or record.halted)
        if may_stop and self.random.random() < (0.5 if step.startswith(("sign", "cancel")) else 0.15):
            return f"without {self.pick(['c1', *record.nodes])} {step}"
        return step


def main():
    life = Life(SEED)
    chooser = Chooser(life.record)
    while len(life.steps) < STEP_COUNT:
        try:
            life.take(chooser.step())
        except Impossible:
            continue

    if life.record.halted:
        life.take("lift_halt")
    if life.record.failed:
        life.take("recover")
    life.take("restore_all")
    life.audit.check()
    print(dict(collections.Counter(word for step in life.steps for word in step.split() if word in {*WHILE_REPLACING, "propose", "without"})))


if __name__ == "__main__":
    machines.isolate()
    main()
