# report: prints the table of the stored results and draws their curves.
"""report.py [--json] RESULTS SUBJECT…   tests/bench/run calls it, and exits with its exit code."""
import argparse
import dataclasses
import json
import pathlib
import subprocess
import sys
from typing import Any

import curves
import formatting
import table

HEAD = ["figure", "measured", "baseline", "its value", "ratio", "note"]


def kept(file: pathlib.Path) -> dict[str, Any] | None:
    try:
        return dict(json.loads(file.read_text()))
    except (FileNotFoundError, ValueError):
        return None


def cells(row: table.Row) -> list[str]:
    def amount(value: float) -> str:
        return f"{formatting.short(value)} {row.unit}".strip()
    baseline = ["", "", ""] if row.peer_value is None else [row.peer or "", amount(row.peer_value), formatting.short(row.measured)]
    return [row.what, amount(row.value), *baseline, "noisy" if row.noisy else ""]


def grid(results: table.Table) -> list[list[str]]:
    failed = dict.fromkeys(one["subject"] for one in results.failures)
    absent = [[what, "", "", "", "", "these programs cannot do it"] for what in results.absent]
    return [HEAD, *map(cells, results.rows), *absent, *([f"subject {subject}", "", "", "", "", "FAILED"] for subject in failed)]


def notes(results: table.Table) -> list[str]:
    """The lines below the table."""
    ways: dict[str, list[str]] = {}
    for one in results.subjects:
        ways.setdefault(f"{one['machine']}; {one['form']} form, rounds: {one['rounds']}", []).append(one["subject"])
    lines = [f"Measured {way}{' (' + ', '.join(names) + ')' if len(ways) > 1 else ''}." for way, names in ways.items()]
    if any(one["form"] == "small" for one in results.subjects):
        lines.append("The small form only shows that the benchmarks run. Its figures mean little.")
    if results.noise:
        lines.append(f"Too noisy: {'; '.join(results.noise)}.")
    return lines + [f"FAILED: {one['subject']}: {one['why']}" for one in results.failures]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json", action="store_true")
    parser.add_argument("results", type=pathlib.Path)
    parser.add_argument("subjects", nargs="+")
    given = parser.parse_args()
    results = table.build({subject: kept(given.results / f"{subject}.json") for subject in given.subjects})
    pictures = []
    try:
        pictures = curves.draw(results.curves, given.results)
    except subprocess.CalledProcessError as error:
        results.fail("curves", f"gnuplot: {' '.join(error.stderr.split())}")
    except OSError as error:
        results.fail("curves", f"{error.filename}: {error.strerror}" + "; apt-get install gnuplot-nox" * (error.filename == "gnuplot"))
    if given.json:
        print(json.dumps(dataclasses.asdict(results) | {"pictures": list(map(str, pictures)), "exit_code": results.exit_code()}, indent=1))
    else:
        print(formatting.columns(grid(results)), *notes(results), *(f"Curve: {one}" for one in pictures), sep="\n")
    return results.exit_code()


if __name__ == "__main__":
    sys.exit(main())
