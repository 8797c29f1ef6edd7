"""suite_test: how tests/suite chooses, repeats and resumes tests, shown with small ctest projects."""
import pathlib
import re
import shutil
import subprocess
import tempfile
import time
import unittest

TESTS = pathlib.Path(__file__).resolve().parents[2]
FAILS_ONCE = "test -e $0.failed || { touch $0.failed; exit 1; }"
CRASHES_ONCE = "test -e $0.failed || { touch $0.failed; kill -SEGV $$; }"


class Suite(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for build in ("gcc", "asan", "tsan"):
            (self.top / build).mkdir()
            (self.top / build / "CTestTestfile.cmake").touch()

    def add(self, name, script="true", build="gcc", labels="integration"):
        """The test appends its name to the file "ran"."""
        full_name = name if build == "gcc" else f"{build}.{name}"
        with open(self.top / build / "CTestTestfile.cmake", "a", encoding="utf-8") as file:
            file.write(f'add_test({name} {TESTS}/measure sh -c [[echo $0 >>ran; {script}]] {full_name})\n'
                       f'set_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77 LABELS "{labels}" WORKING_DIRECTORY {self.top})\n')

    def run_suite(self, *options):
        """Returns the exit code, the names of the tests that ran, and the output."""
        ran = self.top / "ran"
        ran.write_text("")
        done = subprocess.run([TESTS / "suite", self.top / "gcc", *map(str, options)], capture_output=True, text=True, check=False)
        return done.returncode, sorted(ran.read_text().split()), done.stdout

    def add_three(self):
        self.add("walk.a")
        self.add("fuzz.b", "test -e fixed")
        self.add("sim.c", "exit 77")

    def test_a_resumed_run_repeats_only_what_failed(self):
        self.add_three()
        code, ran, output = self.run_suite("all")
        self.assertEqual((code, ran), (1, ["fuzz.b", "sim.c", "walk.a"]))
        self.assertIn("skipped: sim.c\nfailed: fuzz.b\n", output)
        (self.top / "fixed").touch()
        code, ran, output = self.run_suite("all", "--resume")
        self.assertEqual((code, ran), (0, ["fuzz.b"]))
        self.assertRegex(output, r"\nflaky .*: fuzz\.b\n")
        self.assertIn("All 3 tests are done, but 1 of them could not run on this machine.", output)
        self.assertEqual(self.run_suite("all")[:2], (0, ["fuzz.b", "sim.c", "walk.a"]))

    def test_a_part_reports_what_is_left(self):
        self.add_three()
        code, ran, output = self.run_suite("long", "--part", "main")
        self.assertEqual((code, ran), (0, ["walk.a"]))
        self.assertIn("2 of 3 tests are left", output)

    def test_a_record_that_was_interrupted_in_a_line_can_be_resumed(self):
        self.add_three()
        (self.top / "fixed").touch()
        self.run_suite("all", "--part", "main")
        with (self.top / "gcc/results/all/record.jsonl").open("a") as record:
            record.write('\n{"test": "fuzz.b", "outco')
        self.assertEqual(self.run_suite("all", "--resume")[:2], (0, ["fuzz.b", "sim.c"]))

    def test_selecting_nothing_is_an_error(self):
        self.add_three()
        self.assertEqual(self.run_suite("only", "--only", "no such test")[:2], (2, []))

    def test_wrong_usage_is_refused_before_anything_is_built(self):
        for options, reason in ((["--only"], "needs a value"), (["--only", "--all"], "needs a value"), (["--only", "("], "no regular expression"),
                                (["--all", "--part", "mian"], "invalid choice"), (["--list", "--ci"], "only with --long")):
            done = subprocess.run([TESTS / "run", *options], capture_output=True, text=True, check=False, timeout=30)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(reason, done.stderr)

    def test_a_test_that_passes_alone_is_listed_as_flaky(self):
        self.add("walk.a", FAILS_ONCE)
        code, ran, output = self.run_suite("ci")
        self.assertEqual((code, ran), (0, ["walk.a", "walk.a"]))
        self.assertRegex(output, r"\nflaky .*: walk\.a\n")

    def test_only_the_turn_is_left_out_for_lack_of_time(self):
        self.add("walk.a")
        self.add("load.b", "test -e fails && exit 1; exec sleep 600")
        for seconds, expected in ((-1, ["walk.a"]), (15, ["load.b", "walk.a"])):
            code, ran, output = self.run_suite("ci", "--seed", 0, "--stop-turn-at", int(time.time()) + seconds)
            self.assertEqual((code, ran), (0, expected))
            self.assertRegex(output, r"WARNING: .*: load\.b\n$")

        (self.top / "fails").touch()
        self.assertEqual(self.run_suite("ci", "--seed", 0, "--stop-turn-at", int(time.time()) + 600)[0], 1)

    def test_a_test_that_fails_twice_fails(self):
        self.add("walk.a", "false")
        self.assertEqual(self.run_suite("ci")[:2], (1, ["walk.a", "walk.a"]))

    def test_a_test_that_fails_and_is_then_skipped_fails(self):
        self.add("walk.a", f"{FAILS_ONCE}; exit 77")
        self.assertEqual(self.run_suite("ci")[:2], (1, ["walk.a", "walk.a"]))

    def test_crashes_attacks_and_histories_get_no_second_attempt(self):
        self.add("walk.a", CRASHES_ONCE)
        self.add("attack.b", FAILS_ONCE)
        self.add("history.c", FAILS_ONCE, build="asan")
        code, ran, output = self.run_suite("all")
        self.assertEqual((code, ran), (1, ["asan.history.c", "attack.b", "walk.a"]))
        self.assertIn("\n0 passed, 3 failed", output)

    def test_a_report_is_noticed_although_the_test_then_hangs(self):
        self.add("walk.a", "test -L hung || { ln -s $ENFILADE_REPORTS hung; echo ERROR: AddressSanitizer >hung/report; exec sleep 60; }")
        with open(self.top / "gcc/CTestTestfile.cmake", "a", encoding="utf-8") as file:
            file.write("set_tests_properties(walk.a PROPERTIES TIMEOUT 8)\n")
        code, ran, _ = self.run_suite("ci")
        shutil.rmtree((self.top / "hung").readlink())  # ctest has killed tests/measure
        self.assertEqual((code, ran), (1, ["walk.a"]))

    def test_eight_turns_run_every_test_and_say_what_they_left_out(self):
        always = {"lint.a", "models.a", "asan.unit.a", "unit.optimised_only", "fuzz.corpus", "attack.a", "walk.a", "released"}
        in_turn = {"unit.a", "asan.walk.a", "tsan.walk.a", "fuzz.a", "debian13", "docker.images", "docker.walk", "attack.mutants", "setup.drills.a"}
        for name in always | in_turn:
            build, _, rest = name.partition(".") if re.match("[at]san", name) else ("gcc", "", name)
            self.add(rest, f"echo $ENFILADE_SEED >{name}.seed", build, "threads")
        self.add("walk.a.quick", labels="quick;excerpt")

        added = []
        for seed in range(16, 24):
            code, ran, output = self.run_suite("ci", "--seed", seed)
            self.assertEqual((code, always - set(ran), (self.top / "walk.a.seed").read_text()), (0, set(), f"{seed}\n"))
            self.assertEqual({name for line in re.findall(r"(?m)^left out of .*: (.*)", output) for name in line.split()}, in_turn - set(ran))
            self.assertEqual("docker.images" in ran, "docker.walk" in ran)
            self.assertTrue(output.endswith(f"tests/run --ci --seed {seed}\n"), output)
            added += set(ran) - always
        self.assertEqual(sorted(added), sorted(in_turn))
        self.assertEqual(self.run_suite("ci", "--seed", 23)[1], ran)
        self.assertEqual(self.run_suite("quick")[1], ["walk.a.quick"])


if __name__ == "__main__":
    unittest.main()
