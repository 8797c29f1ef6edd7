#!/usr/bin/python3
# repeats_test: no program drops the value of an option in silence. No node runs.
import json
import os
import pathlib
import re
import tempfile
import unittest

import wording
from world import BIN, TOP, execute

FIRST, SECOND = "planted-first", "planted-second"
LONGEST_LIST = 1024
# These lists of KEY=VALUE lose no value: their commands refuse a repeated key, or use all of its values.
KEEP_EVERY_VALUE = {("run", "--file"), ("run", "--template"), ("run", "--env"), ("reseal", "--replace"), ("build sign", "--value"),
                    ("add", "--nodes"), ("add", "--replace"), ("add", "--team"), ("add", "--writers"), ("add", "--approvers"),
                    ("add", "--wait-for-approval")}


def warning(option, which="last"):
    return f"{option} {wording.GIVEN_TWICE}; only the {which} one counts"


class Programs(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="enf-repeats-")))
        self.env = {**os.environ, "HOME": str(self.dir), "ENFILADE_CONFIG": str(self.dir / "none")}

    def call(self, program, *words):
        return execute([BIN / program, *words], self.env, stdin=b"", cwd=self.dir)

    def enfilade(self, *words):
        return self.call("enfilade", *words)


class Table(Programs):
    """Each call ends with --help, so that the command parses its options and does not run."""

    def parse(self, path, option, *values):
        return self.enfilade(*path.split(), *(f"{option}={value}" for value in values), "--help")

    def options_with_values(self):
        for path in self.enfilade("help", "--list").out.splitlines():
            section = re.search(r"^Options:\n(.*?)\n\n", self.enfilade(*path.split(), "--help").out, re.M | re.S)
            for option, value in re.findall(r"^  (--[a-z0-9-]+)(?: |\[=)(\S+)", section[1] if section else "", re.M):
                yield path, option, value

    def test_each_option_is_a_list_or_warns(self):
        kinds = {"one value": 0, "list": 0, "keys": 0}
        silent = []
        for path, option, value in self.options_with_values():
            done = self.parse(path, option, f"key={FIRST}", f"key={SECOND}", f"key={FIRST}")
            self.assertEqual(done.code, 0, (path, option, done.err))
            self.assertNotIn("planted", done.err)
            lines = done.err.splitlines()
            if lines:
                self.assertEqual(len(lines), 1, (path, done.err))
                self.assertRegex(lines[0], rf"^enfilade: warning: .*{option} .*only the (first|last) one counts$")
                kinds["keys" if f"{option} key " in lines[0] else "one value"] += 1
                continue

            overflow = self.parse(path, option, *range(LONGEST_LIST + 1))
            is_list = overflow.code == 2 and f"{option} may be given at most" in overflow.err
            kinds["list"] += is_list
            if not is_list or ("=" in value and (path, option) not in KEEP_EVERY_VALUE):
                silent.append(f"{path} {option}")
        self.assertEqual(silent, [])
        self.assertNotIn(0, kinds.values(), kinds)


class Commands(Programs):
    NEW = ("policy", "new", "--defaults", "--network", "test.example", "--name", "p", "--operations", "open")

    def new_policy(self, *more):
        if not (self.dir / "owner.pem").exists():
            self.owner = self.enfilade("document", "key", "--name", "owner", "owner.pem").out.strip()
        done = self.enfilade(*self.NEW, "--owners", self.owner, *more)
        self.assertEqual(done.code, 0, done.err)
        return done

    def test_two_values_are_refused_under_either_name(self):
        self.new_policy("--workloads", "web-*")
        done = self.enfilade(*self.NEW, "--owners", self.owner, "--workloads", "web-*", "--devices", "db-*")
        self.assertEqual((done.code, done.out), (2, ""))
        self.assertIn(f"--workloads or --devices {wording.GIVEN_TWICE}, so nothing was done", done.err)

    def test_a_command_for_emergencies_runs_and_then_fails(self):
        done = self.enfilade("recover", "key", "alice", "--new", "--no-passphrase", "--key", "other.key", "--key", "recovery.key")
        self.assertEqual((done.code, (self.dir / "recovery.key").exists()), (2, True), done.err)

    def test_equal_values_and_different_keys_are_no_reason_to_warn(self):
        self.assertEqual(self.new_policy("--workloads", "web-*", "--devices", "web-*", "--defaults").err, "")
        self.assertEqual(self.enfilade("open", "--need", "class=a", "--need", "near=b", "--need", "class=a", "--help").err, "")
        self.assertEqual(self.enfilade("device", "evidence", "--set", "command=a", "--set", "command=b", "--help").err, "")

    def test_two_values_of_a_drafts_name_are_refused(self):
        text = self.new_policy("--workloads", "web-1").out
        (self.dir / "draft.yaml").write_text(text.replace("test.example", "@network@").replace("web-1", "@who@"))
        done = self.enfilade("policy", "lint", "draft.yaml", "--set", f"who={FIRST}", "--set", f"who={SECOND}")
        self.assertEqual((done.code, done.out), (2, ""))
        self.assertIn(f"--set who {wording.GIVEN_TWICE}", done.err)

    def test_options_before_the_last_word_warn_once(self):
        for words in (("approve", "--key", "a", "--key", "b", "yes"), ("secret", "--config", "a", "--config", "b", "list"),
                      ("secret", "--config", "a", "get", "--config", "b")):
            self.assertEqual(self.enfilade(*words, "--help").err.count("warning"), 1, words)

    def test_stderr_stays_one_object_with_json(self):
        for words in (("secret", "get", "shop/db"), ("run", "--env", "A=shop/db")):
            with self.subTest(words):
                done = self.enfilade(*words, "--config", "a", "--config", "b", "--json", *(("--", "true") if "run" in words else ()))
                said = json.loads(done.err)
                self.assertEqual((said["exit_code"], said["warnings"]), (done.code, [warning("--config")]))

        said = json.loads(self.enfilade("secret", "list", "--config", "a", "--config", "b", "--json").err)
        self.assertEqual(said["exit_code"], 2)
        self.assertIn(f"--config {wording.GIVEN_TWICE}", said["text"])

    def test_an_option_that_is_only_accepted_says_so(self):
        self.assertIn("--until has no effect", self.call("enfilade-node", "check", "--config", "a", "--until", "signed").err)


class OtherPrograms(Programs):
    def test_they_warn(self):
        for program, option, more in (("enfilade-node", "--below", ("erase-salts", "--config", "none")), ("enfilade-jwt", "--ca", ("binding",)),
                                      ("enfilade-gpu-evidence", "--nvattest", ("snp", ".")), ("enfilade-collateral", "--out", ())):
            with self.subTest(program):
                once, twice = (self.call(program, *more, *words) for words in ((option, SECOND), (option, FIRST, option, SECOND)))
                self.assertNotIn("several times", once.err)
                self.assertEqual((twice.code, twice.err.count(warning(option))), (once.code, 1), twice.err)
                self.assertNotIn("planted", twice.err)
        self.assertIn(warning("--url amd"), self.call("enfilade-collateral", "--url", "amd=a", "--url", "intel=b", "--url", "amd=c").err)

    def test_the_nodes_log_stays_json(self):
        done = self.call("enfilade-node", "run", "-c", FIRST, "--conf", SECOND, "--json")
        self.assertEqual(json.loads(done.err.splitlines()[0])["text"], warning("--config"))
        self.assertIn(SECOND, done.err.splitlines()[-1])

    def test_those_that_refuse_repeats_still_do(self):
        for words in (("enfilade-tokend", "run"), ("enfilade-bridge", "vault"), ("enfilade-bridge", "kms"), ("enfilade-bridge", "key")):
            done = self.call(*words, "--config", "a", "--config", "a")
            self.assertEqual((done.code, "--config may be given only once" in done.err), (2, True), (words, done.err))

    def test_the_scripts_warn(self):
        """Neither gets as far as doing anything: one prints its help, and the other lacks its directory."""
        for script, option, values, end in (("quickstart", "--evidence", ("snp", "tdx"), ["--help"]), ("quickstart", "--json", "ab", ["--help"]),
                                            ("examples/make-network", "--subnet", "ab", [])):
            for last, count in ((values[0], 0), (values[1], 1)):
                done = execute([TOP / "deploy" / script, option, values[0], option, last, *end], self.env, cwd=self.dir)
                self.assertEqual(done.err.count(warning(option)), count, done.err)


if __name__ == "__main__":
    unittest.main()
