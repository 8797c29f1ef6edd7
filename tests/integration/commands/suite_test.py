"""suite_test: how tests/suite chooses, repeats and resumes tests, shown with small ctest projects."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

TESTS = pathlib.Path(__file__).resolve().parents[2]
FAILS_ONCE = "test -e $0.failed || { touch $0.failed; exit 1; }"
CRASHES_ONCE = "test -e $0.failed || { touch $0.failed; kill -SEGV $$; }"
SANITIZES_B = 6  # a seed with which --all sanitizes walk.b


class Suite(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for build in ("gcc", "asan", "tsan"):
            (self.top / build).mkdir()
            (self.top / build / "CTestTestfile.cmake").touch()
        self.table = self.top / "times"
        self.table.touch()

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
        done = subprocess.run([TESTS / "suite", self.top / "gcc", "--times", self.table, *map(str, options)],
                              capture_output=True, text=True, check=False)
        return done.returncode, sorted(ran.read_text().split()), done.stdout + done.stderr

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

    def test_a_partial_run_reports_what_is_left(self):
        self.add_three()
        code, ran, output = self.run_suite("long", "--only", "walk")
        self.assertEqual((code, ran), (0, ["walk.a"]))
        self.assertIn("2 of 3 tests are left", output)

    def test_a_record_that_was_interrupted_in_a_line_can_be_resumed(self):
        self.add_three()
        (self.top / "fixed").touch()
        self.run_suite("all", "--only", "walk")
        with (self.top / "gcc/results/all/record.jsonl").open("a") as record:
            record.write('\n{"test": "fuzz.b", "outco')
        self.assertEqual(self.run_suite("all", "--resume")[:2], (0, ["fuzz.b", "sim.c"]))

    def test_selecting_nothing_is_an_error(self):
        self.add_three()
        self.assertEqual(self.run_suite("only", "--only", "no such test")[:2], (2, []))

    def test_wrong_usage_is_refused_before_anything_is_built(self):
        for options, reason in ((["--only"], "needs a value"), (["--only", "--all"], "needs a value"), (["--only", "("], "no regular expression"),
                                (["--resume"], "needs --ci"), (["--list", "--ci"], "only with --long")):
            done = subprocess.run([TESTS / "run", *options], capture_output=True, text=True, check=False, timeout=30)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(reason, done.stderr)

    def test_a_test_that_passes_alone_is_listed_as_flaky(self):
        self.add("walk.a", FAILS_ONCE)
        code, ran, output = self.run_suite("all")
        self.assertEqual((code, ran), (0, ["walk.a", "walk.a"]))
        self.assertRegex(output, r"\nflaky .*: walk\.a\n")

    def test_a_test_that_fails_twice_fails(self):
        self.add("walk.a", "false")
        self.assertEqual(self.run_suite("all")[:2], (1, ["walk.a", "walk.a"]))

    def test_a_test_that_fails_and_is_then_skipped_fails(self):
        self.add("walk.a", f"{FAILS_ONCE}; exit 77")
        self.assertEqual(self.run_suite("all")[:2], (1, ["walk.a", "walk.a"]))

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
        code, ran, _ = self.run_suite("all")
        shutil.rmtree((self.top / "hung").readlink())  # ctest has killed tests/measure
        self.assertEqual((code, ran), (1, ["walk.a"]))

    def add_each_kind(self):
        for name in ("walk.a", "walk.b"):
            for build in ("gcc", "asan", "tsan"):
                self.add(name, build=build, labels="integration;threads" if name == "walk.a" else "integration")
        for build in ("gcc", "asan"):
            self.add("attack.a", build=build, labels="attack;also-optimised")
        self.add("lint.a", "echo $ENFILADE_SEED >seed", labels="lint")
        self.add("walk.a.quick", labels="quick;excerpt")
        self.add("docker.a", labels="release")
        self.add("bench.a", labels="bench")

    def test_each_run_has_a_fixed_content(self):
        self.add_each_kind()
        self.table.write_text("lint.a 1 ci\nasan.walk.a 1 ci\nasan.walk.b 1\n")
        for seed in (1, 2):
            self.assertEqual(self.run_suite("ci", "--seed", seed)[:2], (0, ["asan.walk.a", "lint.a"]))
            self.assertEqual((self.top / "seed").read_text(), f"{seed}\n")
        self.assertEqual(self.run_suite("all", "--seed", SANITIZES_B)[1], ["asan.attack.a", "asan.walk.a", "asan.walk.b", "attack.a", "tsan.walk.a"])
        self.assertEqual(self.run_suite("release")[1], ["bench.a", "docker.a"])
        self.assertEqual(self.run_suite("quick")[1], ["walk.a.quick"])
        self.assertEqual(self.run_suite("only", "--only", "^walk")[1], ["walk.a", "walk.b"])

    def test_the_seed_chooses_which_of_the_tests_outside_ci_are_sanitized(self):
        self.add_each_kind()
        self.table.write_text("asan.walk.a 1 ci\nwalk.b 1\n")
        for seed, variant in ((1, "walk.b"), (SANITIZES_B, "asan.walk.b")):
            ran = self.run_suite("all", "--seed", seed)[1]
            self.assertEqual(set(ran), {"asan.attack.a", "attack.a", "asan.walk.a", "tsan.walk.a", variant})
            rows = (self.top / "gcc/results/all/times").read_text()
            self.assertEqual(("\nwalk.b " in rows, "asan.walk.b" in rows), (True, False))

    def test_a_pattern_chooses_sanitized_tests_too_and_keeps_the_results_of_the_others(self):
        self.add_each_kind()
        self.table.write_text("asan.walk.a 1 ci\n")
        self.run_suite("all", "--seed", SANITIZES_B)
        code, ran, output = self.run_suite("all", "--only", "^walk[.]", "--seed", SANITIZES_B)
        self.assertEqual((code, ran), (0, ["asan.walk.a", "asan.walk.b", "tsan.walk.a"]))
        self.assertIn("All 5 tests are done.", output)
        self.assertIn("only tests/run --release runs them: docker.a\n", self.run_suite("only", "--only", "^(lint|docker)")[2])

    def test_ci_says_what_it_leaves_to_the_other_runs(self):
        self.add_each_kind()
        self.table.write_text("lint.a 1 ci\nasan.walk.a 1 ci\nasan.walk.b 1\nattack.a 1\ntsan.walk.a 1\n")
        output = self.run_suite("ci", "--seed", SANITIZES_B)[2]
        self.assertEqual((self.top / "gcc/results/ci/left-to-all.txt").read_text().split(),
                         ["asan.attack.a", "asan.walk.b", "attack.a", "tsan.walk.a"])
        for words in ("CI leaves 4 tests to tests/run --all", "no row in tests/times yet: asan.attack.a\n", "has 2 further tests"):
            self.assertIn(words, output)

    def test_ci_refuses_a_table_from_which_it_would_lose_a_test(self):
        self.add("walk.a")
        for row, reason in (("walk.gone 1 ci", "do not exist"), ("walk.b 1 CI", "times:2: a row must"), ("walk.a 2", "already has a row")):
            self.table.write_text(f"walk.a 1 ci\n{row}\n")
            code, ran, output = self.run_suite("ci")
            self.assertEqual((code, ran), (2, []))
            self.assertIn(reason, output)

    def test_ci_builds_no_earlier_release(self):
        self.add("walk.a", f"""PYTHONPATH={TESTS}/lib python3 -Bc 'import releases; releases.programs("no-commit")'""")
        self.table.write_text("walk.a 1 ci\n")
        self.assertIn("CI builds no earlier release", self.run_suite("ci")[2])

    def test_a_slow_test_is_named_and_passes(self):
        self.add("walk.a")
        self.table.write_text("walk.a 4 ci\nwalk.b 1\n")
        self.run_suite("ci")
        with (self.top / "gcc/results/ci/record.jsonl").open("a") as record:
            record.write('\n{"test": "walk.a", "outcome": "passed", "cpu_seconds": 19, "commit": "x"}')

        code, _, output = self.run_suite("ci", "--resume")
        self.assertEqual(code, 0)
        self.assertIn("slow: walk.a took 19 s of CPU time, and tests/times says 4 s", output)
        self.assertRegex((self.top / "gcc/results/ci/times").read_text(), r"\nwalk\.a +19\.0 ci\nwalk\.b +1\.0\n$")

    def test_the_cpu_time_of_a_test_is_recorded(self):
        self.add("walk.a", "python3 -c 'while __import__(\"time\").process_time() < 0.5: pass'")
        self.run_suite("all")
        self.assertGreaterEqual(float((self.top / "gcc/results/all/times").read_text().split()[-1]), 0.5)


if __name__ == "__main__":
    unittest.main()
