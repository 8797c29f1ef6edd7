# table: turns the subjects' output into rows of medians, and notes noise and failures.
import dataclasses
import json
import math
import re
import statistics
from collections.abc import Sequence
from typing import Any

import machine

# The figures at the top of the table, each with its subject. A subject that omits one of them has failed.
FIRST = {"open.wall": "opens", "open.client": "opens", "open.server": "opens", "walk.clevis": "opens", "visit.raw": "visits",
         "visit.mirrors": "replication", "walk.nodes": "replication", "tls.nginx": "opens", "snp.signatures": "visits",
         "idle.session": "visits", "idle.node": "visits"}
SPREAD_MAX = 0.25  # rounds that lie further apart were too noisy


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
    spread: float
    noisy: bool
    rounds: list[dict[str, float]]


@dataclasses.dataclass
class Table:
    rows: list[Row] = dataclasses.field(default_factory=list)
    curves: list[dict[str, Any]] = dataclasses.field(default_factory=list)
    absent: list[str] = dataclasses.field(default_factory=list)  # what the programs cannot do
    subjects: list[dict[str, Any]] = dataclasses.field(default_factory=list)  # how, where and when each was measured
    failures: list[dict[str, str]] = dataclasses.field(default_factory=list)
    noise: list[str] = dataclasses.field(default_factory=list)

    def fail(self, subject: str, why: str) -> None:
        self.failures.append({"subject": subject, "why": why})

    def exit_code(self) -> int:
        return 1 if self.failures else 0


def number(given: Any) -> float:
    if isinstance(given, bool) or not isinstance(given, (int, float)) or not math.isfinite(given):
        raise ValueError(f"{given!r} is no number")
    return given


def spread(values: Sequence[float]) -> float:
    """How far the rounds lie apart, as a share of their median. The highest and lowest fifth cannot move it, and are left out."""
    cut = len(values) // 5
    middle = sorted(values)[cut:len(values) - cut]
    return (middle[-1] - middle[0]) / (abs(statistics.median(values)) or max(-middle[0], middle[-1]) or 1)


def row_of(line: dict[str, Any], subject: str, disturbed: bool) -> Row:
    rounds = line["rounds"]
    values = [number(one["value"]) for one in rounds]
    peers = [number(one["peer"]) for one in rounds] if any("peer" in one for one in rounds) else []
    if any(peer <= 0 for peer in peers):
        raise ValueError("a peer that is not above 0")
    each = [value / peer for value, peer in zip(values, peers)] or values
    measured, apart = statistics.median(each), spread(each)
    return Row(figure=str(line["figure"]), subject=subject, what=str(line["what"]), peer=line.get("peer"), unit=str(line["unit"]),
               measured=measured, value=statistics.median(values), peer_value=statistics.median(peers) if peers else None,
               spread=apart, noisy=disturbed or apart > SPREAD_MAX, rounds=rounds)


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
            elif "absent" in line:
                table.absent.append(str(line["what"]))
            else:
                table.rows.append(row_of(line, subject, bool(noise)))
        except (ValueError, KeyError, TypeError) as error:
            table.fail(subject, f"{'it lacks ' * isinstance(error, KeyError)}{error}, in the line {text[:60]!r}")
    names = {row.figure for row in table.rows if row.subject == subject}
    lacking = [name for name, whose in FIRST.items() if whose == subject and name not in names]
    if len(table.failures) == failures and (lacking or not names):
        table.fail(subject, f"it did not give {', '.join(lacking) or 'any figure'}")


def build(results: dict[str, dict[str, Any] | None]) -> Table:
    """results: for each subject what measure.py kept, or None."""
    table = Table()
    for subject, result in results.items():
        if result is None:
            table.fail(subject, f"there is no stored result; run tests/bench/run --only {subject}")
        else:
            add(table, result)
    table.rows.sort(key=lambda row: list(FIRST).index(row.figure) if row.figure in FIRST else len(FIRST))
    table.noise += [f"{row.figure}: its rounds differ by {row.spread:.0%}" for row in table.rows if row.spread > SPREAD_MAX]
    return table
