# audit_checker: compares what the report, the feed and a proof say about a period with the walks that a test has made.
"""A violation is one of these:

    omitted    an answer lacks a walk of its period, and none of its gaps covers that walk
    invented   it lists an opening that was not made, or not in that period
    wrong      it lists a walk with another outcome or end than it had

The secrets of a shared walk have ids that differ only in the last byte, so a row is identified by the other bytes and its secret."""
import dataclasses
import re
from typing import NamedTuple

from enfilade_ref import strict

FOREVER = 1 << 62


class Span(NamedTuple):
    """The test's own clock before and after something happened."""
    began_ms: int
    ended_ms: int


class Period(NamedTuple):
    """Its edges lie in no Span."""
    since_ms: int
    until_ms: int = FOREVER

    def has(self, span):
        return self.since_ms <= span.began_ms < self.until_ms

    def options(self):
        return ["--since", strict.time_text(self.since_ms), *(["--until", strict.time_text(self.until_ms)] if self.until_ms != FOREVER else [])]


class Grant(NamedTuple):
    node: str
    stage: int
    entry: int
    span: Span


@dataclasses.dataclass
class Walk:
    """`outcome` is what honest logs show. A last stage that hides its release makes it "unfinished" or "refused"."""
    id: str
    secrets: tuple
    policy: str
    outcome: str
    grants: list
    denial: Span | None = None
    is_misdated: bool = False  # it was made while the clocks were ahead
    may_be_cut: bool = False  # it was made before entries were pruned, or lost in a restore

    def has_vanished(self):
        """Its dates are later than the gap that has taken it, but it was really made before that."""
        return self.is_misdated and self.may_be_cut

    def is_named_only_by(self, nodes):
        return all(grant.node in nodes for grant in self.grants)

    def spans(self):
        return [grant.span for grant in self.grants] + [self.denial] * (self.denial is not None)


class Violation(NamedTuple):
    kind: str
    detail: str
    walk: Walk | None = None


class Verdict(NamedTuple):
    violations: list
    gaps: list


def shared_part(walk_id):
    return walk_id[:30]


def each_secret(walks):
    return {(shared_part(walk.id), secret): walk for walk in walks for secret in walk.secrets}


def key_of(row):
    return shared_part(row["walk"]), row.get("secret")


def with_names(rows, walks, absent):
    """If only absent nodes have granted a walk, its rows may lack their secrets. They get those that no other row has."""
    unnamed = each_secret(walk for walk in walks if walk.is_named_only_by(absent)).keys() - set(map(key_of, rows))
    for row in rows:
        key = next((key for key in unnamed if not row.get("secret") and key[0] == shared_part(row["walk"])), key_of(row))
        unnamed.discard(key)
        yield row | {"secret": key[1]}


def repeated(keys):
    return [Violation("invented", f"{key} is listed twice") for key in set(keys) if keys.count(key) > 1]


def judge_report_row(walk, period, row):
    if row["outcome"] != walk.outcome and not (walk.may_be_cut and row.get("lacks_entries")):
        yield Violation("wrong", f"the outcome of {row}", walk)

    # The other member of a stage with approvers logs a denial when its copy of the request expires.
    has_denial = any(entry["type"] == "deny" and period.since_ms <= entry.get("time_ms", 0) < period.until_ms for entry in row["entries"])
    if not any(map(period.has, walk.spans())) and not has_denial:
        yield Violation("invented", f"{row} is outside the period", walk)

    last = walk.grants[-1].span
    if walk.outcome == "granted" and not walk.may_be_cut and not last.began_ms <= row.get("ended_ms", row["time_ms"]) <= last.ended_ms:
        yield Violation("wrong", f"the end of {row}", walk)


def judge_report(walks, period, rows, errors, stopped):
    """Mirrors have the log of a stopped node, but not its salts. So --secret may omit a walk that only this node granted, if it says so."""
    known, listed = each_secret(walks), list(with_names([row for row in rows if row["walk"]], walks, stopped))
    unselected = stopped if "unfinished walks is not known" in errors else []
    lost = re.search(r"before (\S+) may be missing", errors)
    intact = Period(max(period.since_ms, strict.time_ms(lost[1], "") if lost else 0), period.until_ms)

    violations = repeated([key_of(row) for row in listed if row.get("secret")])
    for row in listed:
        if key_of(row) in known:
            violations += judge_report_row(known[key_of(row)], period, row)
        elif row["outcome"] == "granted":
            violations.append(Violation("invented", str(row)))

    for key in known.keys() - set(map(key_of, listed)):
        walk = known[key]
        if any(map(intact.has, walk.spans())) and not walk.has_vanished() and not walk.is_named_only_by(unselected):
            violations.append(Violation("omitted", key[1], walk))
    return Verdict(violations, re.findall(r"(?m)^enfilade: (?:note|MISSING): (.*)", errors))


def judge_feed(walks, period, events, stopped):
    """Each grant has its own event. That of a stopped node may lack its names, if a gap says so."""
    gaps = [event for event in events if event["event"] == "gap"]
    absent = {gap["node"] for gap in gaps if gap["cause"] == "unreachable"} & set(stopped)
    lost = [(gap["node"], range(gap["index"], int(re.search(r"before number (\d+)", gap["text"])[1])))
            for gap in gaps if gap["cause"] in ("pruned", "restored")]
    grants = [event for event in events if event["event"] == "grant"]
    named = {(*key_of(event), event["node"], event.get("stage")) for event in grants if not event.get("provisional")}
    unnamed = {(shared_part(event["walk"]), event["node"]) for event in grants if event.get("provisional")}
    denied = {shared_part(event.get("walk", "")) for event in events if event["event"] == "deny"}

    violations = [Violation("invented", str(event)) for event in events if event["event"] == "altered"]
    expected = {(*key, grant.node, grant.stage): (walk, grant)
                for key, walk in each_secret(walks).items() for grant in walk.grants if period.has(grant.span)}
    for key in expected.keys() - named:
        walk, grant = expected[key]
        is_lost = walk.has_vanished() or any(node == grant.node and grant.entry in entries for node, entries in lost)
        if not is_lost and not (grant.node in absent and (key[0], grant.node) in unnamed):
            violations.append(Violation("omitted", str(key), walk))

    violations += [Violation("invented", str(key)) for key in named - expected.keys()]
    violations += [Violation("invented", str(key)) for key in unnamed - {(key[0], key[2]) for key in expected}]
    violations += [Violation("omitted", "its denial", walk) for walk in walks
                   if walk.denial and period.has(walk.denial) and shared_part(walk.id) not in denied and not (lost and walk.may_be_cut)]
    return Verdict(violations, [gap["text"] for gap in gaps])


def judge_proof(walks, period, policy, result):
    """Takes a proofs.Result. A missing salt or policy excuses no walk, and a reset of the clock only those with wrong dates."""
    if not result.summary or result.code != (4 if result.gaps else 0):
        return Verdict([Violation("wrong", f"exit code {result.code}: {result.errors}")], [])

    known = each_secret(walk for walk in walks if walk.policy == policy)
    kinds = {kind for kind, _ in result.gaps}
    covered = Period(result.summary["covered_since_ms"] if "start" in kinds else period.since_ms,
                     result.summary["covered_until_ms"] if "end" in kinds or period.until_ms == FOREVER else period.until_ms)

    # A proof shows the salts of its period only, so a grant from before that cannot name a walk.
    opened = [dataclasses.replace(walk, grants=[grant for grant in walk.grants if period.has(grant.span)]) for walk in known.values()]
    listed = list(with_names(result.walks, [walk for walk in opened if walk.grants], [node for kind, node in result.gaps if kind == "salt"]))
    violations = repeated([key_of(row) for row in listed])
    for row in listed:
        walk = known.get(key_of(row))
        granted = "unknown" if row["denied"] else "granted"
        if walk is None or not any(period.has(grant.span) for grant in walk.grants):
            violations.append(Violation("invented", str(row), walk))
        elif row["outcome"] != (granted if walk.outcome == "granted" else "all-but-last") and not (walk.may_be_cut and "start" in kinds):
            violations.append(Violation("wrong", f"the outcome of {row}", walk))
        elif row["walk"] == walk.id and walk.denial and not row["denied"] and not walk.may_be_cut:
            violations.append(Violation("omitted", "its denial", walk))

    for key in known.keys() - set(map(key_of, listed)):
        walk = known[key]
        grants = [grant for grant in walk.grants if covered.has(grant.span) and ("log", grant.node) not in result.gaps]
        if grants and not (walk.is_misdated and "clock" in kinds):
            violations.append(Violation("omitted", key[1], walk))
    return Verdict(violations, sorted(map(str, result.gaps)))
