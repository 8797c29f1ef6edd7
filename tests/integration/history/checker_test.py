#!/usr/bin/python3
# checker_test: the checker accepts short histories that the manual allows, and names the fault in others.
import unittest

from checker import ABSENT, NOT_DONE, OK, UNKNOWN, Operation, check


def verdict(*steps):
    """The steps follow one another. Those in a list run at the same time."""
    history = []
    for time, step in enumerate(steps):
        for fields in step if isinstance(step, list) else [step]:
            history.append(Operation(name="name", start=time, end=time + 0.5, **{"outcome": OK, **fields}))
    return [violation.kind for violation in check(history)]


def put(value, version=0, **more):
    return {"kind": "put", "value": value, "version": version, **more}


def get(value, version=0, **more):
    return {"kind": "get-version" if version else "get", "value": value, "version": version, **more}


RM, RESTORE, RESEAL = {"kind": "rm"}, {"kind": "restore"}, {"kind": "reseal"}
A, B, FAILED = put("a", 1), put("b", 2), put("c", outcome=UNKNOWN)
PLAN, BY_CI = {"kind": "plan", "signer": "ci"}, put("b", 2, signer="ci")
STAGED, CHOSEN = put("a", 1, signer="ci", policy="staging"), put("b", 2, signer="heidi", policy="prod")


class Checker(unittest.TestCase):
    def test_allowed(self):
        for steps in ((get(ABSENT), A, [B, get("a"), get("b")], get("b"), get("a", 1)),
                      (A, FAILED, get("a"), get("c")),
                      (A, B, RM, get(ABSENT), get(ABSENT, 1), RM, RESTORE, get("b"), get("a", 1)),
                      (A, B, {"kind": "rollback", "value": "a"}, RESEAL, get("a")),
                      (A, RM | {"outcome": UNKNOWN}, get("a"), get(ABSENT)),
                      (put("a", 1, expects=ABSENT), put("b", 2, expects="a")),
                      (A, [BY_CI, PLAN], get("b"), get("a")),
                      (STAGED, BY_CI, get("b", policy="staging")),
                      (STAGED, CHOSEN, put("c", 3, signer="heidi"), get("c", policy="prod"))):
            self.assertEqual(verdict(*steps), [], steps)

    def test_faults(self):
        for kind, *steps in (("lost", A, get(ABSENT)),
                             ("lost", A, RM, RESTORE, get(ABSENT)),
                             ("lost", A, B, get(ABSENT, 1)),
                             ("older", A, [B, RESEAL], get("a")),
                             ("older", [A, B], get("a")),
                             ("older", A, B, RM, RESTORE, get("a")),
                             ("resurrected", A, FAILED, RM, get("c")),
                             ("resurrected", A, RM, RESEAL, get("a")),
                             ("resurrected", A, RM, B, get("a", 1)),
                             ("invented", put("a", outcome=NOT_DONE), get("a")),
                             ("invented", A, B, get("b", 1)),
                             ("older", A, BY_CI, PLAN, get("a")),
                             ("older", A, PLAN, BY_CI, get("a")),
                             ("older", A, [put("b", 2, signer="heidi"), PLAN], get("a")),
                             ("lost", PLAN, BY_CI, get(ABSENT)),
                             ("exposed", STAGED, put("b", 2, signer="heidi"), get("b", policy="staging")),
                             ("exposed", STAGED, CHOSEN, get("b", policy="staging")),
                             ("exposed", STAGED, CHOSEN, put("c", 3, signer="ci"), get("c", policy="prod")),
                             ("exposed", STAGED, put("b", 2, signer="ci", policy="prod"), put("c", 3, signer="ci"), get("c", policy="staging")),
                             ("condition", A, B, put("c", 3, expects="a")),
                             ("condition", A, [put("b", 2, expects="a"), put("c", 3, expects="a")])):
            self.assertEqual(verdict(*steps), [kind], steps)


if __name__ == "__main__":
    unittest.main(verbosity=2)
