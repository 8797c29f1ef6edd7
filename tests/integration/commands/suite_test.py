"""long_test: tests/long records its results and resumes, shown with a small ctest project."""
import pathlib
import subprocess
import tempfile
import unittest

LONG = pathlib.Path(__file__).resolve().parents[2] / "long"
# Each test appends its name to the file "ran". fuzz.b fails until the file "fixed" exists, and sim.c skips itself.
TESTS = """
add_test(unit.a sh -c "echo unit.a >>ran")
add_test(fuzz.b sh -c "echo fuzz.b >>ran; test -e fixed")
add_test(sim.c sh -c "echo sim.c >>ran; exit 77")
set_tests_properties(sim.c PROPERTIES SKIP_RETURN_CODE 77)
"""


class Long(unittest.TestCase):
    def setUp(self):
        self.build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.build / "CTestTestfile.cmake").write_text(TESTS)

    def run_long(self, *options):
        """Returns the exit code, the names of the tests that ran, and the output."""
        ran = self.build / "ran"
        ran.write_text("")
        done = subprocess.run([LONG, self.build, *options], capture_output=True, text=True, check=False)
        return done.returncode, sorted(ran.read_text().split()), done.stdout

    def test_a_resumed_run_repeats_only_what_failed(self):
        code, ran, output = self.run_long()
        self.assertEqual((code, ran), (1, ["fuzz.b", "sim.c", "unit.a"]))
        self.assertIn("skipped: sim.c\nfailed: fuzz.b\n", output)
        (self.build / "fixed").touch()
        code, ran, output = self.run_long("--resume")
        self.assertEqual((code, ran), (0, ["fuzz.b"]))
        self.assertIn("All 3 tests are done.", output)
        self.assertEqual(self.run_long()[:2], (0, ["fuzz.b", "sim.c", "unit.a"]))

    def test_a_part_reports_what_is_left(self):
        code, ran, output = self.run_long("--part", "main")
        self.assertEqual((code, ran), (0, ["unit.a"]))
        self.assertIn("2 of 3 tests are left", output)
        self.assertEqual(self.run_long("--status")[:2], (1, []))

    def test_a_record_that_was_interrupted_in_a_line_can_be_resumed(self):
        (self.build / "fixed").touch()
        self.run_long("--part", "main")
        with (self.build / "long.jsonl").open("a") as record:
            record.write('\n{"test": "fuzz.b", "outco')
        self.assertEqual(self.run_long("--resume")[:2], (0, ["fuzz.b", "sim.c"]))

    def test_selecting_nothing_is_an_error(self):
        self.assertEqual(self.run_long("--only", "no such test")[:2], (2, []))


if __name__ == "__main__":
    unittest.main()
