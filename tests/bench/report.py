# report: prints the table of the results that are kept, draws their curves, and puts both into the manual.
"""report.py [--json] [--manual] RESULTS SUBJECT…   tests/bench/run calls it, and ends with its exit code."""
import argparse
import dataclasses
import json
import pathlib
import shutil
import subprocess
import sys
from typing import Any

import curves
import page
import table

HEAD = ["figure", "peer or floor", "measured", "must", "goal", "verdict"]


def kept(file: pathlib.Path) -> dict[str, Any] | None:
    try:
        return dict(json.loads(file.read_text()))
    except (FileNotFoundError, ValueError):
        return None


def cells(row: table.Row) -> list[str]:
    def amount(value: float) -> str:
        return f"{page.short(value)} {row.unit}".strip()

    def bound(value: float | None) -> str:
        return "" if value is None else "≥ " * row.at_least + (amount if row.peer_value is None else page.short)(value)
    measured = amount(row.value)
    if row.peer_value is not None:
        measured = f"{page.short(row.measured)} ({page.short(row.value)} / {amount(row.peer_value)})"
    return [row.what, row.peer or "", measured, bound(row.must), bound(row.goal), ", ".join(filter(None, [row.verdict, "noisy" * row.noisy]))]


def grid(judged: table.Table) -> list[list[str]]:
    failed = dict.fromkeys(one["subject"] for one in judged.failures)
    return [HEAD, *map(cells, judged.rows), *([f"subject {subject}", "", "", "", "", "FAILED"] for subject in failed)]


def notes(judged: table.Table) -> list[str]:
    """What stands below the table."""
    ways: dict[str, list[str]] = {}
    for one in judged.subjects:
        ways.setdefault(f"{one['machine']}; {one['form']} form, rounds: {one['rounds']}", []).append(one["subject"])
    lines = [f"Measured {way}{' (' + ', '.join(names) + ')' if len(ways) > 1 else ''}." for way, names in ways.items()]
    if any(one["form"] == "small" for one in judged.subjects):
        lines.append("The small form only shows that all runs: its verdicts do not count.")
    if judged.noise:
        lines.append(f"Too noisy: {'; '.join(judged.noise)}.")
    return lines + [f"FAILED: {one['subject']}: {one['why']}" for one in judged.failures]


def into_manual(judged: table.Table, pictures: list[pathlib.Path], file: pathlib.Path = page.PAGE) -> None:
    """ValueError: these figures are not fit for it."""
    unfit = [one["subject"] for one in judged.failures] + [one["subject"] for one in judged.subjects if one["form"] != "long" or one["rounds"] < 5]
    if unfit:
        raise ValueError(f"the manual stays as it is; first: tests/bench/run --form long --only {','.join(dict.fromkeys(unfit))}")
    page.put("table", page.markdown(grid(judged)) + "".join(f"\n{line}\n" for line in notes(judged)), file)
    page.put("curves", "\n".join(f"![cost by the number of {one.stem}](curves/{one.name})\n" for one in pictures), file)
    folder = file.parent / "curves"
    folder.mkdir(exist_ok=True)
    for old in folder.glob("*.svg"):
        old.unlink()
    for one in pictures:
        shutil.copyfile(one, folder / one.name)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--manual", action="store_true")
    parser.add_argument("results", type=pathlib.Path)
    parser.add_argument("subjects", nargs="+")
    given = parser.parse_args()
    judged = table.judge({subject: kept(given.results / f"{subject}.json") for subject in given.subjects})
    pictures = []
    try:
        pictures = curves.draw(judged.curves, given.results)
    except subprocess.CalledProcessError as error:
        judged.fail("curves", f"gnuplot: {' '.join(error.stderr.split())}")
    except OSError as error:
        judged.fail("curves", f"{error.filename}: {error.strerror}" + "; apt-get install gnuplot-nox" * (error.filename == "gnuplot"))
    if given.json:
        print(json.dumps(dataclasses.asdict(judged) | {"pictures": list(map(str, pictures)), "exit_code": judged.exit_code()}, indent=1))
    else:
        print(page.columns(grid(judged)), *notes(judged), *(f"Curve: {one}" for one in pictures), sep="\n")
    if given.manual:
        try:
            into_manual(judged, pictures)
        except (ValueError, OSError) as error:
            print(f"enfilade: {error}", file=sys.stderr)
            return table.FAILED if judged.failures else table.USAGE
        print(f"written: {page.PAGE}", file=sys.stderr)
    return judged.exit_code()


if __name__ == "__main__":
    sys.exit(main())
