# time_table: reads and writes tests/times, which has the measured CPU time of each test and marks the tests that CI runs.
import pathlib
import re
from typing import NamedTuple

PATH = pathlib.Path(__file__).resolve().parents[1] / "times"
HEADER = """# The CPU seconds of each test. CI runs exactly the tests that are marked `ci`.
# tests/README.md says how the times were measured, how to update them, and how to choose tests for CI.
"""


class Row(NamedTuple):
    cpu_seconds: float
    is_in_ci: bool


Table = dict[str, Row]


def read(path: pathlib.Path = PATH) -> Table:
    """Raises ValueError for a line that is no row, so that a typing error takes no test out of CI."""
    table: Table = {}
    for number, line in enumerate(path.read_text(encoding="utf-8-sig", errors="replace").splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue

        row = re.fullmatch(r"(\S+)\s+(\d+(?:[.]\d+)?)(\s+ci)?", line.strip())
        if row is None:
            raise ValueError(f"{path}:{number}: a row must have a test's name, its seconds, and optionally the word ci")
        if row[1] in table:
            raise ValueError(f"{path}:{number}: {row[1]} already has a row")
        table[row[1]] = Row(float(row[2]), row[3] is not None)
    return table


def write(table: Table, path: pathlib.Path) -> None:
    rows = [f"{name:52} {row.cpu_seconds:6.1f}{' ci' if row.is_in_ci else ''}\n" for name, row in sorted(table.items())]
    path.write_text(HEADER + "".join(rows))
