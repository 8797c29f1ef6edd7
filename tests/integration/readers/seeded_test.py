#!/usr/bin/python3
# seeded_test: makes random changes, after each of which the product's words must agree with what really opens.
"""ENFILADE_SEED chooses the changes, and ENFILADE_STEPS their number. With arguments, it takes those steps instead."""
import inspect
import os
import random
import sys

import machines
from changes import ARGUMENTS, WEIGHTS, Impossible, require
from steps import Steps

SEED = os.environ.get("ENFILADE_SEED", "1")
STEP_COUNT = int(os.environ.get("ENFILADE_STEPS", "30"))


def choose(dice, net):
    function, = dice.choices(list(WEIGHTS), list(WEIGHTS.values()))
    choices = [sorted(ARGUMENTS[name](net)) for name in list(inspect.signature(function).parameters)[1:]]
    require(all(choices))
    return " ".join([function.__name__, *map(dice.choice, choices)])


def take_random(steps):
    print(f"ENFILADE_SEED={SEED}", flush=True)
    dice, refused_count = random.Random(SEED), 0
    while len(steps.taken) < STEP_COUNT:
        try:
            steps.take(choose(dice, steps.net))
        except Impossible as impossible:
            for refusal in impossible.args:
                print(f"   not made: {refusal}", flush=True)
                refused_count += 1
        assert refused_count <= 2 * STEP_COUNT + 10, "the commands refuse most changes"


def main():
    steps = Steps()
    for step in sys.argv[1:]:
        steps.take(step)
    if not steps.taken:
        take_random(steps)


if __name__ == "__main__":
    machines.isolate()
    main()
