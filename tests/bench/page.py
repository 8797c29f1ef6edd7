# page: numbers and tables as people read them, on a terminal and in their places on the manual's page.
import pathlib
import re
from collections.abc import Sequence

PAGE = pathlib.Path(__file__).resolve().parents[2] / "deploy/manual/performance.md"


def short(number: float) -> str:
    """Three digits, or all before the point; no exponent."""
    if abs(number) >= 100 or number == 0:
        return f"{number:,.0f}"
    digits = 2 - int(f"{number:.2e}".partition("e")[2])
    return re.sub(r"\.0*$|(\.\d*[1-9])0+$", r"\1", f"{number:.{digits}f}")


def columns(rows: Sequence[Sequence[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(*rows)]
    return "".join("  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip() + "\n" for row in rows)


def markdown(rows: Sequence[Sequence[str]]) -> str:
    lines = ["| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |\n" for row in rows]
    return lines[0] + "|---" * len(rows[0]) + "|\n" + "".join(lines[1:])


def put(name: str, text: str, page: pathlib.Path = PAGE) -> None:
    """Replaces what stands between the page's comments `name: …` and `end`. ValueError: it has none."""
    parts = re.split(rf"(?ms)(^<!-- {name}: [^\n]* -->\n).*?(^<!-- end -->$)", page.read_text())
    if len(parts) != 4:
        raise ValueError(f"{page} needs the lines <!-- {name}: … --> and <!-- end -->, once")
    page.write_text(f"{parts[0]}{parts[1]}\n{text}\n{parts[2]}{parts[3]}")
