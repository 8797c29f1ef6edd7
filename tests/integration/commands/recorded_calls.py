# recorded_calls: reads the calls that record_calls.sh has recorded, and compares those of two releases.
"""Two networks have different keys, times and counts, and their workloads choose nodes at random. So this compares a JSON document by its *facts*:
each path with the type of its value, and with the value itself if that is a boolean or a single word, such as a state or an error's name."""
import json
import pathlib
import re
from typing import NamedTuple

RECORDER = pathlib.Path(__file__).with_name("record_calls.sh")
# Invitations, keys, IDs and temporary files differ in each run.
GENERATED = r"enfilade:\S+|\S*[+/][0-9a-f]{8}\+\S+|\b[0-9a-f]{8,}\b|[\w+/=:-]{60,}|/\S*/enf-\S+|/dev/fd/\d+"
# The first `put` runs while the nodes start, and these arrays show which of them were ready. Only their presence is compared.
DEPENDS_ON_TIMING = ("out.missing_at[]", "out.critical_regions[]", "out.critical_operators[]")
# The expected differences. Each has the fact that a call may lack today, a pattern for its command line and its old output, and upgrading.md's words
# for it. The fact OTHER_CODE allows another exit code, and then any output.
OTHER_CODE = "the exit code"
CORRECTED: tuple[tuple[str, str, str], ...] = ()


class Call(NamedTuple):
    command: str
    code: int
    facts: list
    output: str


def documents(text):
    """Returns the JSON documents that begin on a line of this text."""
    found, end = [], 0
    for start in re.finditer(r"(?m)^[\[{]", text):
        if start.start() >= end:
            try:
                document, end = json.JSONDecoder().raw_decode(text, start.start())
                found.append(document)
            except ValueError:
                pass
    return found


def leaves(value, path=""):
    """Yields each value with its path. All elements of an array have the same path."""
    yield path, value
    if isinstance(value, dict):
        for key, member in value.items():
            yield from leaves(member, f"{path}.{key}")
    if isinstance(value, list):
        for element in value:
            yield from leaves(element, f"{path}[]")


def fact(path, value):
    if isinstance(value, bool) or (isinstance(value, str) and re.fullmatch(r"[a-z_-]*[g-z][a-z_-]*", value)):
        return f"{path} = {json.dumps(value)}"
    return f"{path} is {'number' if isinstance(value, (int, float)) else type(value).__name__}"


def read_call(directory):
    """A call that was still running at the end has the code -1."""
    def text(name):
        return (directory / name).read_text(errors="replace") if (directory / name).exists() else ""

    facts = {fact(path, value) for stream in ("out", "err") for document in documents(text(stream)) for path, value in leaves(document, stream)}
    if text("command").startswith("secret put"):
        facts = {one for one in facts if not one.startswith(DEPENDS_ON_TIMING)}
    return Call(re.sub(GENERATED, "…", text("command")), int(text("code") or -1), sorted(facts), text("out") + text("err"))


def read(records):
    """Returns the calls in the order of their start. Of a call that a script repeats until it succeeds, only the last counts."""
    calls = []
    for call in map(read_call, sorted(records.iterdir())):
        if call.command.startswith("approve --key"):  # The request runs in the background, so it may start between two such calls.
            calls[-2:] = [earlier for earlier in calls[-2:] if earlier.command != call.command]
        calls.append(call)
    return calls


def differences(old_calls, new_calls):
    """Yields (command, text) for all that a script could notice. Further keys and further elements of arrays are allowed."""
    remaining = list(new_calls)
    for old in old_calls:
        new = next((call for call in remaining if call.command == old.command), None)
        if new is None:
            yield old.command, "was not reached"
            continue

        remaining.remove(new)
        excused = [wrong for wrong, pattern, _ in CORRECTED if re.search(pattern, f"{old.command}\n{old.output}")]
        lost = [one for one in old.facts if one not in (*new.facts, *excused)]
        if new.code != old.code and OTHER_CODE not in excused:
            yield old.command, f"exits with {new.code}, not {old.code}. It has printed:\n{new.output}\nThe old release has printed:\n{old.output}"
        elif new.code == old.code and lost:
            yield old.command, f"lacks {', '.join(lost)}. It has printed:\n{new.output}\nThe old release has printed:\n{old.output}"
