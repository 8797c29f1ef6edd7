# ctests: reads and writes ctest's lists of tests, and reads the log of a run. tests/catalog and tests/suite use this.
import collections
import json
import pathlib
import re
import subprocess
import tempfile
from typing import Any, NamedTuple

SKIPPED = "The test was skipped."  # tests/measure prints this after exit code 77


class Test(NamedTuple):
    name: str
    launcher: str  # tests/measure
    command: "list[str]"
    properties: "dict[str, Any]"

    @property
    def environment(self) -> "list[str]":
        return list(self.properties.get("ENVIRONMENT", []))

    @property
    def labels(self) -> "list[str]":
        return list(self.properties.get("LABELS", []))

    def with_properties(self, **changed: Any) -> "Test":
        return self._replace(properties=self.properties | changed)


class Output(NamedTuple):
    name: str
    lines: "list[str]"
    has_failed: bool

    @property
    def has_crashed(self) -> bool:
        return any(line.startswith("CRASH:") for line in self.lines)

    def skip_reasons(self) -> "list[str]":
        """Says whether the test or some of its cases were skipped, and why if its output tells."""
        output = "\n".join(self.lines)
        reasons = [f"was {line}" for line in self.lines if line.startswith("skipped: ")]
        if not reasons and not self.has_failed and SKIPPED in self.lines:
            last_words = output.rpartition("CPU time: ")[0].strip().rpartition("\n")[2].strip("-")  # ctest's log has a rule above the output
            reasons.append(f"was skipped: {last_words or 'it gave no reason'}")

        # unittest prints the reasons only if it is verbose, but always their number.
        cases = collections.Counter(re.findall(r"(?m)\.\.\. skipped ['\"](.*)['\"]$", output))
        reasons += [f"skipped {count} of its cases: {reason}" for reason, count in cases.items()]
        if not cases:
            reasons += [f"skipped {count} of its cases" for count in re.findall(r"(?m)^(?:OK|FAILED) \(.*skipped=(\d+)", output)]

        by_cmocka = set(re.findall(r"(?m)^\[  SKIPPED \] (\w+)$", output))
        return reasons + [f"skipped {name}" for name in sorted(by_cmocka)]


def read(build: pathlib.Path) -> "list[Test]":
    """Returns the tests of a configured build."""
    # Even for a listing, ctest replaces the log in its directory. That of the build may belong to a run that is going on.
    with tempfile.TemporaryDirectory() as directory:
        pathlib.Path(directory, "CTestTestfile.cmake").write_text(f"subdirs([==[{build}]==])\n")
        listing = subprocess.check_output(["ctest", "--test-dir", directory, "--show-only=json-v1"])
    return [Test(test["name"], test["command"][0], test["command"][1:], {each["name"]: each["value"] for each in test["properties"]})
            for test in json.loads(listing)["tests"]]


def write(tests: "list[Test]", directory: pathlib.Path) -> None:
    """Makes these the tests that ctest runs in the directory."""
    def quoted(value: Any) -> str:
        return "[==[" + (";".join(value) if isinstance(value, list) else str(value)) + "]==]"

    with open(directory / "CTestTestfile.cmake", "w", encoding="utf-8") as file:
        for test in tests:
            properties = [word for pair in test.properties.items() for word in pair]
            print("add_test(", *map(quoted, [test.name, test.launcher, *test.command]), ")", file=file)
            print("set_tests_properties(", quoted(test.name), "PROPERTIES", *map(quoted, properties), ")", file=file)


def read_outputs(directory: pathlib.Path) -> "list[Output]":
    """Returns what the tests of the last run in the directory have printed."""
    log, outputs = directory / "Testing/Temporary/LastTest.log", []
    parts = re.split(r"(?m)^\d+/\d+ Test: (\S+)$", log.read_text(errors="replace") if log.exists() else "")
    for name, text in zip(parts[1::2], parts[2::2]):
        output, _, ending = text.rpartition("<end of output>")
        outputs.append(Output(name, output.splitlines(), "Test Fail" in ending))
    return outputs
