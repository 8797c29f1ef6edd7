# curves: has gnuplot draw one SVG file for each curve; series with the same axes share a panel.
import math
import pathlib
import re
import subprocess
from collections.abc import Iterable
from typing import Any

Series = dict[str, Any]
ORDER = ("secrets", "devices", "entries", "nodes", "clients")
PANEL_WIDTH, PANEL_HEIGHT, PANELS_ACROSS = 420, 300, 2
COLOURS = ("#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#000000")  # told apart by the colour-blind too, as are the points
POINTS = (7, 5, 9, 13, 11, 6)
# Half of what gnuplot writes: groups that hold nothing, and SVG's defaults.
IDLE = r'<g [^>]*>\s*</g>| (color="black"|stroke-width="1.00"|stroke-linecap="butt"|stroke-linejoin="miter"|class="gridline")'
WIDE = 30  # an axis whose values differ by more than this factor is logarithmic


def quoted(text: str) -> str:
    """Between single quotes gnuplot expands nothing."""
    return "'" + " ".join(text.split()).replace("'", "''") + "'"


def axis(name: str, label: str, values: list[float]) -> list[str]:
    low, high = min(values), max(values)
    if low > 0 and high / low > WIDE:
        scale, low, high, labels = "set", low / 1.5, high * 1.5, "%.0s%c" if low >= 1 else "%.10g"
        if name == "y":  # whole decades, so that there are labels to read by
            low, high = 10 ** math.floor(math.log10(min(values))), 10 ** math.ceil(math.log10(max(values)))
    else:  # from 0, so that what is flat looks flat
        scale, low, high, labels = "unset", min(0, low), high * 1.1 if high > 0 else 1, "%.10g"
    return [f"{scale} logscale {name}", f"set {name}range [{low}:{high}]", f"set format {name} '{labels}'", f"set {name}label {quoted(label)}"]


def panel(series: list[Series]) -> list[str]:
    points = [point for one in series for point in one["points"]]
    lines = axis("x", series[0]["x"], [x for x, _ in points]) + axis("y", series[0]["y"], [y for _, y in points])
    lines.append("plot " + ", ".join(f"'-' with linespoints lw 2 ps 0.5 pt {POINTS[i % len(POINTS)]} lc rgb '{COLOURS[i % len(COLOURS)]}' "
                                     f"title {quoted(one['series'])}" for i, one in enumerate(series)))
    for one in series:
        lines += [f"{x} {y}" for x, y in one["points"]] + ["e"]
    return lines


def grouped(series: Iterable[Series], *keys: str) -> list[list[Series]]:
    groups: dict[tuple[str, ...], list[Series]] = {}
    for one in series:
        groups.setdefault(tuple(one[key] for key in keys), []).append(one)
    return list(groups.values())


def picture(series: list[Series]) -> str:
    """OSError, CalledProcessError: gnuplot is missing, or failed."""
    panels = grouped(series, "x", "y")
    across, down = min(len(panels), PANELS_ACROSS), -(-len(panels) // PANELS_ACROSS)
    script = [f"set terminal svg size {across * PANEL_WIDTH},{down * PANEL_HEIGHT} font 'sans-serif,12' noenhanced background 'white'",
              "set encoding utf8", "set border 3", "set tics nomirror out", "unset mxtics", "unset mytics", "set grid lt 1 lc rgb '#e4e4e4'",
              "set key tmargin left vertical Left reverse samplen 2", f"set tmargin {max(map(len, panels)) + 1.5}", "set rmargin 3",
              f"set multiplot layout {down},{across}", *(line for one in panels for line in panel(one)), "unset multiplot"]
    drawn = subprocess.run(["gnuplot"], input="\n".join(script) + "\n", capture_output=True, encoding="utf-8", check=True).stdout
    drawn = drawn.replace("<title>Gnuplot</title>", f"<title>{series[0]['curve']}</title>")
    return re.sub(r"\s*\n\s*", "\n", re.sub(IDLE, "", drawn))


def draw(series: list[Series], folder: pathlib.Path) -> list[pathlib.Path]:
    """-> the files"""
    files = []
    for curve in sorted(grouped(series, "curve"), key=lambda one: (*ORDER, one[0]["curve"]).index(one[0]["curve"])):
        files.append(folder / f"{curve[0]['curve']}.svg")
        files[-1].write_text(picture(curve), encoding="utf-8")
    return files
