#!/usr/bin/python3 -B
# reference: rewrites those parts of deploy/manual/reference that the sources determine.
"""Run it after you have changed an error, a limit, a metric or a finding. The test `commands.manual` fails until you have.

Cells that the sources do not determine, such as the remedy for an error, are kept. Write them in the page."""
import pathlib
import re
from collections.abc import Callable

import limits

TOP = pathlib.Path(__file__).resolve().parents[2]
REFERENCE = TOP / "deploy/manual/reference"
Rows = list[list[str]]


def find_table(text: str, heading: str) -> re.Match[str]:
    """Group 1 holds the rows of the first table below the heading that begins with these words."""
    found = re.search(rf"(?m)^## {re.escape(heading)}.*\n(?:(?!#).*\n)*?\|-.*\n((?:\|.*\n)*)", text)
    if found is None:
        raise ValueError(f"no table below the heading '{heading}'")
    return found


def read_table(text: str, heading: str) -> Rows:
    return [[cell.strip() for cell in line.split("|")[1:-1]] for line in find_table(text, heading)[1].splitlines()]


def with_table(text: str, heading: str, rows: Rows) -> str:
    start, end = find_table(text, heading).span(1)
    lines = ["|" + "".join(f" {cell} |" if cell else " |" for cell in row) + "\n" for row in rows]
    return text[:start] + "".join(lines) + text[end:]


def errors_page(text: str) -> str:
    """The name, exit code, retry and meaning of each error come from ERR_TABLE."""
    header = (TOP / "common/base/err.h").read_text()
    exit_codes = re.findall(r"EXIT_(\w+) = ([1-9])", header)
    errors = re.findall(r'X\((\w+), \d+, (\w+), (\w+),[\s\\]*"(.*)"\)', header)
    remedies = {row[0]: row[-1] for _, number in exit_codes for row in read_table(text, f"Exit code {number}")}
    for kind, number in exit_codes:
        rows = []
        for name, advice, _, meaning in sorted(error for error in errors if error[2] == kind):
            cell = f"`{name.lower().replace('_', '-')}`"
            if not remedies.get(cell):
                raise ValueError(f"errors.md needs a row for {cell} whose last cell says what to do")
            retry = "no" if advice == "NEVER" else advice.lower()
            rows.append([cell, retry, f"{meaning[0].upper()}{meaning[1:]}.", remedies[cell]])
        text = with_table(text, f"Exit code {number}", rows)
    return text


def limits_page(text: str) -> str:
    return with_table(text, "All limits", limits.with_current_numbers(read_table(text, "All limits")))


def finding_rows() -> Rows:
    """Returns the name, states and meaning of each row of FINDING_TABLE."""
    header = (TOP / "orchestrator/admin/commands/status/finding_names.h").read_text()
    joined = re.sub(r'"\s*"', "", header.replace("\\\n", ""))
    rows = []
    for name, mildest, worst, meaning in re.findall(r'X\((\w+),\s+(\w+),\s+(\w+),\s+"([^"]*)"\)', joined):
        states = ["note" if state == "OK" else state.lower() for state in dict.fromkeys((mildest, worst))]
        rows.append([f"`{name.lower().replace('_', '-')}`", " to ".join(states), meaning])
    if len(rows) != len(re.findall(r"\bX\([A-Z]", header)):
        raise ValueError("a row of FINDING_TABLE has another form than X(NAME, STATE, STATE, text)")
    return rows


def metrics_page(text: str) -> str:
    """The series come from their HELP lines, and the findings from FINDING_TABLE."""
    source = (TOP / "node/metrics/prometheus.c").read_text()
    labels = {row[0]: row[1] for row in read_table(text, "Series")}
    rows = []
    for name, literals in re.findall(r'(?:gauge|counter|family)\(\s*out,(?: "histogram",)? "(\w+)",((?:\s*"[^"]*")+)\)', source):
        rows.append([f"`{name}`", labels.get(f"`{name}`", ""), "".join(re.findall(r'"([^"]*)"', literals))])
    return with_table(with_table(text, "Findings", finding_rows()), "Series", rows)


PAGES: dict[str, Callable[[str], str]] = {"errors.md": errors_page, "limits.md": limits_page, "metrics.md": metrics_page}

if __name__ == "__main__":
    for page, rewrite in PAGES.items():
        (REFERENCE / page).write_text(rewrite((REFERENCE / page).read_text()))
