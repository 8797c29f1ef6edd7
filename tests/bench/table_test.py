#!/usr/bin/python3
# table_test: checks the table's medians, noise and failures with made-up subjects, and the clocks that the subjects use.
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
import xml.etree.ElementTree

import curves
import formatting
import machine
import measure
import report
import table

figures = measure.figures
HERE = pathlib.Path(__file__).resolve().parent
BURN = "import time\nwhile time.process_time() < 0.06: pass\n"


def figure(values, peers=(), name="f", **more):
    rounds = [{"value": v, "peer": p} for v, p in zip(values, peers)] or [{"value": v} for v in values]
    return json.dumps({"figure": name, "what": f"the {name}", "unit": "ms", "rounds": rounds, **more})


def curve(series="cold", y="ms", name="devices"):
    return json.dumps({"curve": name, "series": series, "x": "devices", "y": y, "points": [[50000, 21], [1, 20]]})


def result(*lines, subject="envelopes", **more):
    return {"subject": subject, "form": "long", "rounds": 5, "lines": lines, "failure": None, "steal": 0, "others": 0, "machine": "m", **more}


def table_of(*lines, **more):
    return table.build({"envelopes": result(*lines, **more)})


class Folder(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="enf-table-"))
        self.addCleanup(shutil.rmtree, self.dir)


class Arithmetic(unittest.TestCase):
    def test_each_round_is_divided_by_its_own_peer(self):
        row = table_of(figure([2, 30, 8], [1, 10, 16])).rows[0]
        self.assertEqual((row.measured, row.value, row.peer_value), (2, 8, 10))
        self.assertEqual(report.cells(row)[1:5], ["8 ms", "", "10 ms", "2"])

    def test_noise_is_named_and_is_no_failure(self):
        self.assertEqual(table_of(figure([10, 1, 11, 90, 10]), steal=0.05, others=0.1).noise, [])
        for values, more, words in [([10, 7, 11, 13, 6], {}, "f: its rounds differ by 40%"), ([10] * 5, dict(steal=0.06), "withheld 6%"),
                                    ([10] * 5, dict(others=0.3), "other processes took 30%"), ([0, 0, 0, 3, 3], {}, "by 100%")]:
            got = table_of(figure(values), **more)
            self.assertEqual((got.exit_code(), report.cells(got.rows[0])[-1]), (0, "noisy"))
            self.assertIn(words, report.notes(got)[-1])

    def test_our_own_load_is_no_noise(self):
        self.assertEqual(machine.disturbance(machine.Reading(100, 10, 1, 5), machine.Reading(300, 190, 11, 165)), {"steal": 0.05, "others": 0.1})

    def test_the_first_rows_stand_first_and_none_may_lack(self):
        names = [name for name, whose in table.FIRST.items() if whose == "opens"]
        lines = [figure([1], name=name) for name in names]
        got = table.build({"envelopes": result(figure([1])), "opens": result(*reversed(lines), subject="opens")})
        self.assertEqual(([row.figure for row in got.rows], got.failures), ([*names, "f"], []))
        got = table.build({"opens": result(*lines[1:], subject="opens")})
        self.assertEqual(got.failures, [{"subject": "opens", "why": f"it did not give {names[0]}"}])

    def test_failures_have_a_row(self):
        mixed = json.dumps({**json.loads(figure([1])), "rounds": [{"value": 1, "peer": 1}, {"value": 1}]})
        wrong = ["words", "7", "[]", "{}", figure([]), figure([1], [0]), figure(["1"]), figure([float("nan")]), mixed, curve(name="../x")]
        for got in [table_of(), table.build({"envelopes": None}), table_of(figure([1]), failure="why"),
                    *(table_of(figure([1]), one) for one in wrong)]:
            self.assertEqual((got.exit_code(), report.grid(got)[-1][::5]), (1, ["subject envelopes", "FAILED"]))

    def test_numbers_are_short(self):
        self.assertEqual([formatting.short(n) for n in (0, 0.04561, 0.05, 1.15, 10, 99.97, 123456.7, -2.5)],
                         ["0", "0.0456", "0.05", "1.15", "10", "100", "123,457", "-2.5"])


class Output(Folder):
    def test_kept_results_are_shown_again(self):
        (self.dir / "envelopes.json").write_text(json.dumps(result(figure([6] * 5, [1] * 5))))
        command = [HERE / "run", "--kept", "--results", self.dir, "--only", "envelopes"]
        env = {key: value for key, value in os.environ.items() if key != "SUDO_USER"}  # the folder is ours alone
        done = subprocess.run([*command, "--json"], capture_output=True, check=False, env=env)
        self.assertEqual((done.returncode, json.loads(done.stdout)["rows"][0]["measured"]), (0, 6))
        for words in (["--only", "x"], ["--form", "x"], ["--rounds", "0"], ["--bin"], ["x"]):
            self.assertEqual(subprocess.run([*command, *words], capture_output=True, check=False).returncode, 2, words)

    @unittest.skipUnless(shutil.which("gnuplot"), "gnuplot comes with tests/bench/run")
    def test_labels_are_drawn_as_they_are(self):
        odd = "a node's `echo x` <µs> p_99 @x"
        files = curves.draw(table_of(curve(odd), curve("disk", "MiB")).curves, self.dir)
        self.assertLessEqual({odd, "disk", "ms", "MiB"}, {text.strip() for text in xml.etree.ElementTree.parse(files[0]).getroot().itertext()})


class Measuring(Folder):
    def attend(self, script, seconds=60):
        machine.adopt_orphans()
        return measure.attend("s", ["sh", "-c", script], dict(os.environ), seconds)

    def test_a_subject_that_fails_keeps_its_lines_and_leaves_no_process(self):
        lines, failure = self.attend("setsid sleep 600 & echo $!; echo why >&2; exit 7")
        self.assertEqual(failure, "exit code 7: why")
        self.assertFalse(os.path.exists(f"/proc/{int(lines[0])}"))
        self.assertEqual(self.attend("exec sleep 600", 0.01)[1], "not done after 0 s")
        self.assertIn("No such file", measure.measure(self.dir / "figures", self.dir, "small", 1)["failure"])

    def test_sides_take_turns(self):
        calls = iter(range(6))
        self.assertEqual(figures.in_turn(3, "turns", lambda: next(calls), lambda: next(calls)), [[0, 1], [3, 2], [4, 5]])

    def test_living_and_reaped_descendants_count(self):
        lives = BURN + "print(flush=True); input()"
        with subprocess.Popen(["sh", "-c", '"$0" -Sc "$1"; "$0" -Sc "$2"; :', sys.executable, BURN, lives], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as shell:
            shell.stdout.readline()
            own, reaped, whole = figures.own_seconds(shell.pid), figures.reaped_seconds(shell.pid), figures.processor_seconds(shell.pid)
            shell.communicate(b"\n")
        self.assertGreater(own, 0, "less than a tick is not nothing")
        self.assertGreaterEqual(reaped, 0.04)
        self.assertGreaterEqual(whole - own - reaped, 0.059)
        self.assertGreaterEqual(figures.command([sys.executable, "-Sc", BURN]).processor_s, 0.059)


if __name__ == "__main__":
    unittest.main(buffer=True)
