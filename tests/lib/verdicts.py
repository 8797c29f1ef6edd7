# verdicts: checks that somebody who has followed a guide gets `ok` from `network status`.
import json

import world

# These follow from who holds the roles and the nodes. In a development network that is one person, whatever a guide adds.
WAYS_OF_THE_NETWORK = {"inventory", "root", "roster", "root-roster", "rules", "destroy", "shares", "erase"}


def complaints(report):
    """A development network hides its warning about single people, so this adds what a real one would warn of."""
    return ([finding["text"] for finding in report["findings"] if finding["state"] != "ok"] +
            [way["text"] for way in report["access"]["alone"] if not way.get("intended") and way["way"] not in WAYS_OF_THE_NETWORK])


def await_ok(status, earlier=()):
    """`status` returns the output of `network status --json`. `earlier` has the complaints that other tests have left. Returns the report."""
    reports = []

    def is_ok():
        reports.append(json.loads(status()))
        return set(complaints(reports[-1])) <= set(earlier) and (earlier or reports[-1]["state"] == "ok")
    try:
        world.until(is_ok, 10, "the verdict is ok")
    except world.Late as late:
        raise AssertionError(f"the verdict is {reports[-1]['state']}: {complaints(reports[-1])}") from late
    return reports[-1]
