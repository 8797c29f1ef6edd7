# finding_names: selects the findings of `network status --json` by the names of the product's table.
"""    findings_named(report, "node-unreachable", "data-backup-*")"""
import fnmatch
import re

from world import TOP

TABLE = (TOP / "orchestrator/admin/commands/status/finding_names.h").read_text()
NAMES = [name.lower().replace("_", "-") for name in re.findall(r"\bX\(([A-Z_]+),", TABLE)]
NO_BACKUPS = {"data-backup-missing", "key-backup-missing"}  # the warnings of a test network that nobody has backed up


def findings_named(report, *patterns):
    """It fails for a name that does not exist, because a check that a finding is absent would then always pass."""
    unknown = [pattern for pattern in patterns if not fnmatch.filter(NAMES, pattern)]
    assert patterns and not unknown, f"no finding has the name {unknown}"
    return [row for row in report["findings"] if any(fnmatch.fnmatch(row["name"], pattern) for pattern in patterns)]
