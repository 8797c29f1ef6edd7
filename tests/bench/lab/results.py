# results: collects the lab's figures for each column, and prints them as a table or as JSON.
import json
import sys
from typing import NamedTuple

import formatting
import lab as labs

THIS, EARLIER, CLEVIS = "this build", "earlier", "clevis"


class Row(NamedTuple):
    what: str
    unit: str = ""
    limit: int | None = None  # of an exact count, which --check enforces
    group: str = "counts"  # that must measure it, if it has a limit


ROWS = {
    "trips.stored": Row("round trips in sequence: a new process with stored documents", limit=8),
    "trips.empty": Row("round trips in sequence: a new process with nothing stored", limit=12),
    "trips.running": Row("round trips in sequence: a running program", limit=6),
    "quotes.stage": Row("quotes in a walk", limit=3),
    "quotes.walk": Row("quotes in a walk, if the policy allows one for all stages", limit=1),
    "calls": Row("PKCS#11 calls in sequence", limit=52),
    "distance.0": Row("a walk at a round trip of 0 ms", "s"),
    "distance.regions": Row("a walk across three regions (70, 90 and 150 ms)", "s"),
    "distance.100": Row("a walk at a round trip of 100 ms", "s"),
    "distance.400": Row("a walk at a round trip of 400 ms", "s"),
    "distance.running": Row("a walk of a running program at 100 ms", "s"),
    "hsm.2": Row("a walk at 2 ms a PKCS#11 call", "s"),
    "hsm.10": Row("a walk at 10 ms a PKCS#11 call", "s"),
    "hsm.35": Row("a walk at 35 ms a PKCS#11 call", "s"),
    "quote.200": Row("a walk at 0.2 s a quote", "s"),
    "quote.1000": Row("a walk at 1 s a quote", "s"),
    "quote.2000": Row("a walk at 2 s a quote", "s"),
    "mixed": Row("a walk at 30 ms a round trip, 10 ms a call and 0.2 s a quote", "s"),
    "crowd.alone": Row("a walk with all keys in YubiHSM 2 models", "s"),
    "crowd.failures": Row("the crowd on those HSMs: failed walks"),
    "crowd.slowest": Row("the crowd: slowest walk", "s"),
    "crowd.grants": Row(f"the crowd: grants ({labs.VISITS} are needed for each walk)"),
    "crowd.checkpoints": Row("the crowd: signed checkpoints"),
    "crowd.cosignatures": Row("the crowd: cosignatures"),
    "many.quotes": Row("run with 30 secrets: quotes", limit=2, group="many"),
    "many.visits": Row("run with 30 secrets: visits", limit=2, group="many"),
    "many.trips.one": Row("run with 1 secret: round trips in sequence"),
    "many.trips": Row("run with 30 secrets: round trips in sequence"),
    "many.trips.more": Row("run with 30 secrets: round trips beyond those for 1 (the target is 1)", limit=1, group="many"),
    "many.calls": Row("run with 30 secrets: PKCS#11 calls at the busiest member", limit=250, group="many"),
    "many.sequence.1": Row("run with 1 secret: PKCS#11 calls in sequence"),
    "many.sequence.30": Row("run with 30 secrets: PKCS#11 calls in sequence"),
    "many.sequence.300": Row("run with 300 secrets: PKCS#11 calls in sequence"),
    "many.sequence.ratio": Row("those calls for 30 secrets over those for 1", limit=4, group="many"),
    "many.quote.1": Row("run with 1 secret at 1 s a quote", "s"),
    "many.quote.30": Row("run with 30 secrets at 1 s a quote", "s"),
    "many.quote.ratio": Row("the second time over the first (the target is 1.5)"),
    "many.hsm.1": Row("run with 1 secret at 35 ms a PKCS#11 call", "s"),
    "many.hsm.30": Row("run with 30 secrets at 35 ms a PKCS#11 call", "s"),
    "many.hsm.300": Row("run with 300 secrets at 35 ms a PKCS#11 call", "s"),
    "many.hsm.ratio": Row("that time for 30 secrets over that for 1 (the target is 4)"),
    "many.memory.1": Row("run with 1 secret: peak resident memory", "MiB"),
    "many.memory.30": Row("run with 30 secrets: peak resident memory", "MiB"),
    "many.memory.300": Row("run with 300 secrets: peak resident memory", "MiB"),
}


def say(text):
    print(text, file=sys.stderr, flush=True)


def cell(name, value):
    return value if isinstance(value, str) else f"{formatting.short(value)} {ROWS[name].unit}".strip()


class Column:
    """The figures of one set of programs. A figure is a number, or the reason why there is none."""

    def __init__(self, title, verbose):
        self.title, self.verbose, self.figures, self.traces, self.errors = title, verbose, {}, {}, []

    def figure(self, name, value):
        self.figures[name] = value
        say(f"lab: {self.title}: {ROWS[name].what}: {cell(name, value)}")

    def trace(self, name, lines):
        self.traces[name] = f"{name}:\n" + "".join(f"{number:4}  {line}\n" for number, line in enumerate(lines, 1))
        if self.verbose:
            say(self.traces[name])

    def fail(self, error):
        self.errors.append(error.args[0])
        say(f"lab: {self.title}: " + "\n".join(error.args))

    def attempt(self, name, measure):
        try:
            self.figure(name, measure())
        except labs.Failed as error:
            self.fail(error)
            self.figures[name] = error.args[0]

    def ratio(self, name, dividend, divisor):
        if not any(isinstance(self.figures[part], str) for part in (dividend, divisor)):
            self.figure(name, self.figures[dividend] / self.figures[divisor])

    def over_limit(self, groups):
        """A count that could not be measured is among them."""
        numbers = {name: value for name, value in self.figures.items() if not isinstance(value, str)}
        return [name for name, row in ROWS.items() if row.limit is not None and row.group in groups and numbers.get(name, float("inf")) > row.limit]


def measured(columns):
    return {name: row for name, row in ROWS.items() if any(name in column.figures for column in columns)}


def table(columns):
    rows = [[row.what, *(cell(name, column.figures.get(name, "-")) for column in columns), str(row.limit or "")]
            for name, row in measured(columns).items()]
    return formatting.columns([["figure", *(column.title for column in columns), "limit"], *rows])


def as_json(columns):
    keys = {THIS: "value", EARLIER: "earlier", CLEVIS: "clevis"}
    figures = [{"figure": name, "what": row.what, "unit": row.unit, "limit": row.limit,
                **{keys[column.title]: column.figures.get(name) for column in columns}}
               for name, row in measured(columns).items()]
    return json.dumps({"figures": figures, "errors": {keys[column.title]: column.errors for column in columns}}, indent=1) + "\n"
