# table: from what the subjects said to medians, verdicts and the doubts about them.
import dataclasses
import json
import math
import re
import statistics
from collections.abc import Sequence
from typing import Any

import machine

# The figures that stand first, and whose they are: a subject that leaves one out has failed.
FIRST = {"open.wall": "opens", "open.client": "opens", "open.server": "opens", "walk.clevis": "opens", "visit.raw": "visits",
         "visit.mirrors": "mesh", "walk.nodes": "mesh", "tls.nginx": "opens", "snp.signatures": "visits", "idle.session": "visits",
         "idle.node": "visits"}
SPREAD_MAX = 0.25  # rounds that lie further apart were too noisy
MET, FAILED, USAGE, MISSED, NOISY = range(5)  # exit codes


@dataclasses.dataclass
class Row:
    figure: str
    subject: str
    what: str
    peer: str | None
    unit: str
    measured: float  # the median of the rounds' ratios, or of their values
    value: float
    peer_value: float | None
    must: float | None
    goal: float | None
    at_least: bool
    verdict: str
    spread: float
    noisy: bool
    in_doubt: bool  # the noise may have decided about its must
    rounds: list[dict[str, float]]


@dataclasses.dataclass
class Table:
    rows: list[Row] = dataclasses.field(default_factory=list)
    curves: list[dict[str, Any]] = dataclasses.field(default_factory=list)
    subjects: list[dict[str, Any]] = dataclasses.field(default_factory=list)  # how, where and when each was measured
    failures: list[dict[str, str]] = dataclasses.field(default_factory=list)
    noise: list[str] = dataclasses.field(default_factory=list)

    def fail(self, subject: str, why: str) -> None:
        self.failures.append({"subject": subject, "why": why})

    def exit_code(self) -> int:
        small = {one["subject"] for one in self.subjects if one["form"] == "small"}
        judged = [row for row in self.rows if row.must is not None and row.subject not in small]
        if self.failures:
            return FAILED
        if any(row.verdict == "misses must" and not row.in_doubt for row in judged):
            return MISSED
        return NOISY if any(row.in_doubt for row in judged) else MET


def number(given: Any) -> float:
    if isinstance(given, bool) or not isinstance(given, (int, float)) or not math.isfinite(given):
        raise ValueError(f"{given!r} is no number")
    return given


def spread(values: Sequence[float]) -> float:
    """How far the rounds lie apart, as a share of their median. The highest and lowest fifth cannot move it, and are left out."""
    cut = len(values) // 5
    middle = sorted(values)[cut:len(values) - cut]
    return (middle[-1] - middle[0]) / (abs(statistics.median(values)) or max(-middle[0], middle[-1]) or 1)


def verdict(measured: float, must: float | None, goal: float | None, at_least: bool) -> str:
    def meets(bound: float) -> bool:
        return measured >= bound if at_least else measured <= bound
    if must is not None and not meets(must):
        return "misses must"
    if goal is not None and meets(goal):
        return "meets goal"
    return "meets must" if must is not None else "misses goal" if goal is not None else ""


def row_of(line: dict[str, Any], subject: str, disturbed: bool) -> Row:
    rounds, at_least = line["rounds"], bool(line.get("at_least"))
    values = [number(one["value"]) for one in rounds]
    peers = [number(one["peer"]) for one in rounds] if any("peer" in one for one in rounds) else []
    if any(peer <= 0 for peer in peers):
        raise ValueError("a peer that is not above 0")
    each = [value / peer for value, peer in zip(values, peers)] or values
    must, goal = (None if line.get(key) is None else number(line[key]) for key in ("must", "goal"))
    measured, apart = statistics.median(each), spread(each)
    divided = len({verdict(one, must, None, at_least) for one in each}) > 1
    return Row(figure=str(line["figure"]), subject=subject, what=str(line["what"]), peer=line.get("peer"), unit=str(line["unit"]),
               measured=measured, value=statistics.median(values), peer_value=statistics.median(peers) if peers else None, must=must,
               goal=goal, at_least=at_least, verdict=verdict(measured, must, goal, at_least), spread=apart,
               noisy=disturbed or apart > SPREAD_MAX, in_doubt=disturbed or (apart > SPREAD_MAX and divided), rounds=rounds)


def curve_of(line: dict[str, Any]) -> dict[str, Any]:
    points = sorted([number(x), number(y)] for x, y in line["points"])
    if not points or not re.fullmatch(r"[a-z][a-z0-9-]*", line["curve"]):
        raise ValueError("a curve needs points, and a name that can be a file's")
    return {key: str(line[key]) for key in ("curve", "series", "x", "y")} | {"points": points}


def add(table: Table, result: dict[str, Any]) -> None:
    subject, failures = result["subject"], len(table.failures)
    noise = [f"{subject}: {words}" for words in machine.noise(result)]
    table.noise += noise
    table.subjects.append({key: value for key, value in result.items() if key != "lines"})
    if result["failure"]:
        table.fail(subject, result["failure"])
    for text in result["lines"]:
        try:
            line = json.loads(text)
            if "curve" in line:
                table.curves.append(curve_of(line))
            else:
                table.rows.append(row_of(line, subject, bool(noise)))
        except (ValueError, KeyError, TypeError) as error:
            table.fail(subject, f"{'it lacks ' * isinstance(error, KeyError)}{error}, in the line {text[:60]!r}")
    names = {row.figure for row in table.rows if row.subject == subject}
    lacking = [name for name, whose in FIRST.items() if whose == subject and name not in names]
    if len(table.failures) == failures and (lacking or not names):
        table.fail(subject, f"it did not give {', '.join(lacking) or 'any figure'}")


def judge(results: dict[str, dict[str, Any] | None]) -> Table:
    """results: for each subject what measure.py kept, or None."""
    table = Table()
    for subject, result in results.items():
        if result is None:
            table.fail(subject, f"no result is kept: tests/bench/run --only {subject}")
        else:
            add(table, result)
    table.rows.sort(key=lambda row: list(FIRST).index(row.figure) if row.figure in FIRST else len(FIRST))
    table.noise += [f"{row.figure}: its rounds lie {row.spread:.0%} apart" for row in table.rows if row.spread > SPREAD_MAX]
    return table
