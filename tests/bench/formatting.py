# formatting: formats numbers and tables for a terminal.
import re
from collections.abc import Sequence


def short(number: float) -> str:
    """Three digits, or all before the point; no exponent."""
    if abs(number) >= 100 or number == 0:
        return f"{number:,.0f}"
    digits = 2 - int(f"{number:.2e}".partition("e")[2])
    return re.sub(r"\.0*$|(\.\d*[1-9])0+$", r"\1", f"{number:.{digits}f}")


def columns(rows: Sequence[Sequence[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(*rows)]
    return "".join("  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip() + "\n" for row in rows)
