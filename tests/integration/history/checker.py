# checker: decides whether a recorded history of commands on secrets is one that the manual allows.
"""A write is a put, rm, restore or rollback. A reseal is no write, because it must never change what is read.

A read may return the result of a write that began before the read ended, unless an acknowledged write replaced that result before the
read began. A write replaces those that ended before it began, and a put also replaces the puts with lower versions. A write that failed
with an unknown outcome may take effect at any time, but the writes after it replace it like any other. A write that was reported as not
done has no effect. So an acknowledged value is never lost, replaced by an older one, or brought back unless its owner asked for that.

In a team, a put that overlaps the plan of its signer's removal counts as one with an unknown outcome. A value opens only under the policy
that its signer gave or was shown. If there is none, that of the signer's previous put of the name counts."""
import dataclasses
import math

ABSENT = "(absent)"
WRITES = ("put", "rm", "restore", "rollback")
OK, NOT_DONE, UNKNOWN = "ok", "not done", "unknown"


@dataclasses.dataclass(eq=False)
class Operation:
    kind: str  # one of WRITES, "get", "get-version", "reseal", "publish", or the "plan" that removes its `signer`
    name: str
    start: float
    end: float = math.inf
    outcome: str = UNKNOWN
    value: str = ABSENT  # what a put stored, a read returned, or a rollback's version holds
    version: int = 0  # of an acknowledged put, or the one that a command named
    expects: str | None = None  # of a put with --if-version: the value of that version, or ABSENT for 0
    said: str = ""
    signer: str = ""  # in a team
    policy: str = ""  # the one that a put gave or was shown, or under which a read opened the value

    def __str__(self):
        condition = f" if {self.expects}" if self.expects else ""
        return (f"{self.start:7.2f} to {self.end:7.2f}  {self.kind} {self.name} {self.value} v{self.version}{condition}: "
                f"{self.outcome} {self.signer} {self.policy} {self.said}")


@dataclasses.dataclass
class Violation:
    kind: str  # lost, older, resurrected, invented, exposed, or condition
    operation: Operation

    def __str__(self):
        return f"{self.kind}: {self.operation}"


class Register:
    """The history of one name."""

    def __init__(self, operations):
        self.operations = operations
        never_stored = Operation("rm", "", -math.inf, -math.inf, OK)
        self.writes = [never_stored] + [one for one in operations if one.kind in WRITES and one.outcome != NOT_DONE]
        self.puts = [one for one in self.writes if one.kind == "put"]

    @staticmethod
    def replaces(later, earlier):
        if later.outcome != OK or later is earlier:
            return False
        has_higher_version = later.kind == earlier.kind == "put" and 0 < earlier.version < later.version
        return earlier.end < later.start or has_higher_version

    def sources(self, during):
        """Returns the other writes whose result may be current at some time during an operation."""
        finished = [one for one in self.writes if one.end < during.start]
        return [one for one in self.writes
                if one is not during and one.start < during.end and not any(self.replaces(other, one) for other in finished)]

    def possible(self, during):
        """Returns the values that may be current at some time during an operation."""
        return set().union(*(self.results(write) for write in self.sources(during)))

    def results(self, write):
        if write.kind != "restore":
            return {write.value}
        # A restore brings back what was current before the removals that it undoes.
        values, seen, pending = set(), {write}, [write]
        while pending:
            for source in set(self.sources(pending.pop())) - seen:
                seen.add(source)
                if source.kind in ("rm", "restore"):
                    pending.append(source)
                else:
                    values.add(source.value)
        return values

    def judge_get(self, get):
        possible = self.possible(get)
        if get.value in possible:
            return None
        if get.value == ABSENT:
            return "lost"
        if get.value not in {put.value for put in self.puts}:
            return "invented"
        return "resurrected" if possible == {ABSENT} else "older"

    def judge_policy(self, get):
        put = next((one for one in self.puts if one.value == get.value), None)
        if not get.policy or not put:
            return None

        accepted = set()
        own = [one for one in self.puts if one.signer == put.signer and one.policy and one.start <= put.start]
        for one in sorted(own, key=lambda one: -one.start):
            accepted.add(one.policy)
            if one.outcome == OK or one is put:
                break
        return None if get.policy in accepted else "exposed"

    def judge_get_version(self, get):
        """A version keeps its value, and only a removal makes it unreadable."""
        put = next(one for one in self.puts if one.version == get.version)
        removals = [one for one in self.writes if one.kind == "rm" and one.end > put.start and one.start < get.end]
        if get.value == ABSENT:
            return None if removals else "lost"
        if get.value != put.value:
            return "invented"
        undoing = [one for one in self.writes if one.kind == "restore" and one.start < get.end]
        for removal in removals:
            is_certain = removal.outcome == OK and put.end < removal.start and removal.end < get.start
            if is_certain and not any(one.end > removal.start for one in undoing):
                return "resurrected"
        return None

    def judge_condition(self, put):
        """The expected value was current, and no other put has replaced the same value, unless that value could return in between."""
        if put.expects not in self.possible(put):
            return "condition"
        for rival in self.puts:
            if rival.outcome != OK or rival.expects != put.expects or rival.version >= put.version:
                continue
            if not any(one.kind != "put" and one.end > rival.start and one.start < put.end for one in self.writes):
                return "condition"
        return None

    def judge(self, operation):
        if operation.outcome != OK:
            return None
        if operation.kind == "get":
            return self.judge_get(operation) or self.judge_policy(operation)
        if operation.kind == "get-version":
            return self.judge_get_version(operation)
        if operation.kind != "put":
            return None
        if any(one is not operation and one.version == operation.version for one in self.puts):
            return "invented"
        return self.judge_condition(operation) if operation.expects else None


def may_be_taken_back(put, history):
    plans = [one for one in history if one.kind == "plan" and one.signer == put.signer]
    return put.kind == "put" and put.outcome == OK and any(put.start < plan.end and plan.start < put.end for plan in plans)


def check(history):
    """Returns the violations in a list of operations."""
    history = [dataclasses.replace(one, outcome=UNKNOWN) if may_be_taken_back(one, history) else one for one in history]
    violations = []
    for name in sorted({one.name for one in history}):
        register = Register([one for one in history if one.name == name])
        violations += [Violation(kind, one) for one in register.operations if (kind := register.judge(one))]
    return violations
