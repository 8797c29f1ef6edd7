#!/usr/bin/python3
# run_test: tests `enfilade run` with files, variables and templates, on a network whose first stage requires a TPM quote.
import json
import os
import pathlib
import re
import resource
import shutil
import signal
import subprocess
import tempfile
import unittest

import testnet
import wording
import world
from world import BIN, LONG_S, read_line, until

NOBODY = 65534
SECRETS = {
    "password": b"p@ss \"word\"",
    "binary": bytes(range(256)) * 32,
    "long": os.urandom(100_000),
    "json": b'\xef\xbb\xbf{"user": "shop", "port": 5432, "ratio": 1.10, "none": null, "db": {"a/b": ["x", "line\\n2"]}}\r\n',
    "dotenv": b'# settings\r\nexport PLAIN = a#b$c # comment\r\nSINGLE=\'a\\n "b"\'\r\nDOUBLE="a\\n\\"b\\"\r\nc" # d\r\nEMPTY=\r\nTWICE=1\nTWICE=2',
    "numbers": b'{"id": 104567890123456789012, "ratio": 0.1, "all": [ 1E+400, -0.0, {"x" : 0.1} ], "face": "\\ud83d\\ude00", "a": 1, "a": 2}',
    "settings": b"USER=shop\nLD_PRELOAD=/nowhere.so\nLATIN=\xe9\nUNSET= # fill this in\n",
    "hash": b"OTHER=1\nP = #abc",
    "keys": b"GOOD=1\nbad.key=1",
    "thousand": "".join(f"K{i}=value-{i:040}\n" for i in range(1000)).encode(),
    "nested": b'{"a": {"x": 1}, "a": {"y": 2}, "b": {"x": 3}, "blank": [' + b" " * 200_000 + b"]}",
    "rotating": b"KEY=one",
    "restarting": b"one",
    "followed": b"KEY=one",
    "followed-alone": b"one",
}
w = memory = None
as_root = unittest.skipUnless(os.geteuid() == 0, "needs root")


def setUpModule():
    global w, memory
    w = testnet.Network("run", nodes=2, mirrors=False, tpm=True, rules=testnet.gate_and_final(testnet.pcr(14, "00" * 32)),
                        sealed_to=("gate:1:n1", "final:1:n2"), limits={"begins_per_minute": 100000})
    unittest.addModuleCleanup(w.close)
    memory = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(dir="/dev/shm")))
    memory.chmod(0o755)
    w.env["XDG_RUNTIME_DIR"] = str(memory)
    for name, value in SECRETS.items():
        w.add_secret(name, "unlock")
        store(name, value)
    w.add_secret("never-sealed", "unlock")
    w.config().write_text(w.config().read_text() + testnet.PATIENT)
    w.localnet("start")


def store(name, value, generation=1):
    """Into the workload's documents, in one step."""
    w.seal(name=name, secret=value, generation=generation, out=w.tmp / "envelope")
    (w.tmp / "envelope").rename(w.client_envelope(name))


def releases():
    return w.status()["n2"]["counters"]["releases"]


def command(options, script):
    return [BIN / "enfilade", "run", "--config", w.config(), *options, "--", "sh", "-c", script]


class Case(unittest.TestCase):
    def output(self, *options, script, before=()):
        done = world.execute([*before, *command(options, script)], w.env, stdin=b"")
        self.assertEqual(done.code, 0, done.err)
        return done.out

    def refusal(self, *options, code=2, before=()):
        done = world.execute([*before, *command(options, "echo started")], w.env)
        self.assertEqual((done.code, done.out), (code, ""), done.err)
        return done.err

    def start(self, *options, script):
        """The script should end when its input does."""
        process = subprocess.Popen(command(options, script), env=w.env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def wait_for_error(self, process, words):
        while words not in (line := read_line(process, 20, errors=True)):
            self.assertNotEqual(line, "", f"it never said {words!r}")

    def file(self, name, text):
        (w.tmp / name).write_text(text)
        return w.tmp / name

    def tearDown(self):
        self.doCleanups()
        until(lambda: not list(memory.iterdir()), 10, "no directory is left")


class Values(Case):
    def test_files_variables_fields_and_templates_with_one_walk_for_each_secret(self):
        expected = {"password": 'p@ss "word"', "json#user": "shop", "json#port": "5432", "json#/db/a~1b/1": "line\n2",
                    "json#db": '{"a/b":["x","line\\n2"]}', "dotenv#PLAIN": "a#b$c", "dotenv#SINGLE": 'a\\n "b"', "dotenv#DOUBLE": 'a\n"b"\nc',
                    "dotenv#EMPTY": "", "json#ratio": "1.10"}
        template = self.file("template", '{"p": "{{password|json}}", "u": "{{ json#user }}:{{ password | url }}", "t": "{{{{ x }}"}')
        before = releases()
        out = self.output(*(f"--env=V{i}={name}" for i, name in enumerate(expected)), "--file", "B=binary", "--file", "L=long",
                          "--template", f"T={template}",
                          script=f'cat "$B" "$B" "$L" >{w.tmp}/files; cat "$T"; printf "\\0"; stat --printf "%F %a,\\0" "$B" "${{B%/*}}"; env -0')
        rendered, file, directory, *variables = out.split("\0")[:-1]
        variables = dict(entry.split("=", 1) for entry in variables)
        self.assertEqual({name: variables[f"V{i}"] for i, name in enumerate(expected)}, expected)
        self.assertEqual(json.loads(rendered), {"p": 'p@ss "word"', "u": "shop:p%40ss%20%22word%22", "t": "{{ x }}"})
        self.assertTrue((w.tmp / "files").read_bytes() == SECRETS["binary"] * 2 + SECRETS["long"])
        self.assertEqual((file, directory), ("regular file 400,", "directory 700,"))
        self.assertNotIn("TSS2_LOG", variables)
        self.assertLess(releases() - before, 10)  # 15 references to 5 secrets

    def test_nothing_starts_if_one_value_is_missing(self):
        self.assertIn("secret 'never-sealed'", self.refusal("--file", "A=password", "--env", "B=never-sealed", code=3))
        for reference, words in (("json#host", "no field 'host'"), ("json#none", "is null"),
                                 ("dotenv#TWICE", "line 8 sets 'TWICE' for the second time"), ("password#KEY", f"line 1 {wording.NOT_KEY_VALUE}"),
                                 ("dotenv#PLAI", "none of its lines sets"), ("binary", "zero byte")):
            with self.subTest(reference):
                said = self.refusal("--env", f"A={reference}")
                self.assertIn(words, said)
                self.assertNotRegex(said, "p@ss|shop")

    def test_a_refusal_by_a_node_starts_nothing(self):
        w.config("no-tpm").write_text(re.sub(r"(?m)^attester:.*\n(?:[ #].*\n)*", "", w.config().read_text()))
        said = json.loads(self.refusal("--config", w.config("no-tpm"), "--json", "--file", "A=password", code=3))
        self.assertEqual(said["error"], "evidence")

    def test_mistakes_cost_no_walk(self):
        before, good = releases(), ("--file", "A=password")
        for options, words in ((("--env", "password"), "VARIABLE=SECRET"), (("--env", "A=Not Valid"), "not the name"),
                               ((*good, "--env", "A=json"), "given twice"), ((*good, "--env", "B=unknown"), "'unknown'"),
                               (("--env", "A=password", "--on-change", "HUP"), "cannot get a new value"), ((*good, "--on-change", "KILL"), "restart"),
                               ((*good, "--exec"), "only with --env"), ((*good, "password"), "either"), ((*good, "--version", "1"), "pipe"),
                               (("password", "--user", "0"), "need --file"), ((*good, "--user", "no-such-user"), "no user"),
                               ((*good, "--dir", "/dev/shm"), "writable by others"), ((*good, "--dir", world.TOP / "deploy"), "--dir"),
                               (("--template", f"A={self.file('open', chr(10) + '{{ password')}"), "line 2"),
                               (("--template", f"A={self.file('plain', 'text')}"), "names no secret"), (("--template", "A=/nowhere"), "/nowhere")):
            with self.subTest(options):
                self.assertIn(words, self.refusal(*options))
        self.assertEqual(releases(), before)

    @as_root
    def test_only_the_programs_user_reads_the_files(self):
        def become(uid):
            return f"setpriv --reuid={uid} --regid={uid} --clear-groups"
        self.assertEqual(self.output("--user", f"{NOBODY}:{NOBODY}", "--file", "A=json#user", script='id -u; id -G; cat "$A"; rm -f "$A" || :'),
                         f"{NOBODY}\n{NOBODY}\nshop")
        script = f'{become(NOBODY)} cat "$A"; {become(1)} cat "$A" || echo " refused"; {become(NOBODY)} touch "$A.x" || echo "read-only"'
        self.assertEqual(self.output("--file-owner", str(NOBODY), "--dir", memory / "named", "--file", "A=json#user", script=script),
                         "shop refused\nread-only\n")

    def test_little_locked_memory(self):
        def limit(size):
            return ["prlimit", f"--memlock={size}", *(["setpriv", "--bounding-set=-ipc_lock"] if os.geteuid() == 0 else [])]
        short = [f"--env=V{i}={name}" for i, name in enumerate(("unlock", "password", "json", "dotenv", "rotating", "restarting"))]
        self.assertEqual(self.output(*short, script='echo "$V0"', before=limit(65536)), testnet.SECRET + "\n")
        self.assertEqual(self.output("--file", "A=binary", script='wc -c <"$A"', before=limit(65536)), "8192\n")
        self.assertEqual(self.output("binary", script="wc -c <&3", before=limit(65536)), "8192\n")
        for options, size in ((["long"], 65536), (["--file", "A=long"], 65536), (["password"], 0)):
            self.assertIn("--allow-swap", self.refusal(*options, code=1, before=limit(size)))
        self.assertEqual(self.output("--allow-swap", "--file", "A=long", script='wc -c <"$A"', before=limit(0)), "100000\n")
        self.assertEqual(self.output("long", script="wc -c <&3", before=[*limit(0), "env", "ENFILADE_ALLOW_SWAP=1"]), "100000\n")


class Fields(Case):
    def variables(self, *options):
        return dict(entry.split("=", 1) for entry in self.output(*options, script="env -0").split("\0")[:-1])

    def get(self, *words):
        return world.execute([BIN / "enfilade", "secret", "get", "--config", w.config(), *words], w.env)

    def test_numbers_keep_their_digits(self):
        got = self.variables("--env-from", "numbers#id,ratio,all,face")
        self.assertEqual([got[key] for key in ("id", "ratio", "all", "face")],
                         ["104567890123456789012", "0.1", '[1E+400,-0.0,{"x":0.1}]', "\U0001f600"])
        self.assertIn("sets 'a' for the second time", self.refusal("--env", "A=numbers#a"))

    def test_a_hash_sign_that_may_be_a_password(self):
        said = self.refusal("--env", "A=hash#P")
        self.assertRegex(said, "line 2.*put it in quotes")
        self.assertNotIn("abc", said)
        self.assertEqual(self.output("--env", "A=hash#OTHER", "--env", "B=settings#UNSET", script='echo "$A,$B"'), "1,\n")

    def test_get_and_the_pipe_take_a_field(self):
        done = self.get("json#/db/a~1b/1")
        self.assertEqual((done.code, done.out), (0, "line\n2"), done.err)
        self.assertEqual(self.output("numbers#id", script="cat <&3"), "104567890123456789012")
        for words, text in ((["json#host"], "no field 'host'"), (["json#"], "must follow '#'"), (["json#db", "--to", memory / "x"], "whole secret")):
            done = self.get(*words)
            self.assertEqual((done.code, done.out), (2, ""))
            self.assertIn(text, done.err)

    def test_env_from_sets_only_names_that_the_caller_chose(self):
        got = self.variables("--env-from", "APP_=settings", "--env-from", "DB_=json#user,port")
        self.assertEqual({key: value for key, value in got.items() if key.startswith(("APP_", "DB_", "LD_PRE")) and key not in w.env},
                         {"APP_USER": "shop", "APP_LD_PRELOAD": "/nowhere.so", "APP_LATIN": "\ufffd", "APP_UNSET": "", "DB_user": "shop",
                          "DB_port": "5432"})
        before = releases()
        for text, words in (("settings", "give a prefix"), ("=settings", "give a prefix"), ("L=settings", "end with _"), ("_=settings", "a letter"),
                            ("LD_=settings", "LD_ control"), ("NODE_=settings", "NODE_ control"), ("npm_config_=settings", "NPM_ control"),
                            ("settings#", "commas"), ("settings#USER,USER", "given twice"), ("A_=Settings", "'S'")):
            with self.subTest(text):
                self.assertIn(words, self.refusal("--env-from", text))
        self.assertIn("cannot get a new value", self.refusal("--env-from", "A_=settings", "--on-change", "HUP"))
        self.assertEqual(releases(), before)
        for options, words in ((["A_=json"], "line 1 is null"), (["A_=dotenv"], "A_TWICE is set twice"), (["A_=binary"], "binary"),
                               (["A_=settings", "--file", "A_USER=password"], "A_USER is set twice"), (["A_=keys"], "key on line 2")):
            with self.subTest(options):
                self.assertIn(words, self.refusal("--env-from", *options))

    def test_hundreds_of_variables_from_a_file_and_from_options(self):
        lines = "\ufeff# the database\r\nexport A = 'password | url'\r\n" + "".join(f"F{i}=json#user # a comment\r\n" for i in range(300))
        got = self.variables("--env-file", self.file("names.env", lines), *(f"--env=O{i}=json#port" for i in range(300)))
        self.assertEqual([got["A"], *(got[f"F{i}"] + got[f"O{i}"] for i in range(300))], ["p%40ss%20%22word%22"] + ["shop5432"] * 300)
        for text, words in (("A=password\nB=Hunter2!", "line 2: .*not its value"), ("# nothing", "names no secret"),
                            ("A=json\nA=json", "line 2.*twice"), ("Hunter2", "line 1 is not"),
                            ("".join(f"V{i}=json\n" for i in range(1025)), "more than 1024")):
            said = self.refusal("--env-file", self.file("bad.env", text))
            self.assertRegex(said, words)
            self.assertNotIn("unter2", said)

    def test_a_secret_is_read_once_for_all_its_fields(self):
        def cpu_s(*options):
            before = resource.getrusage(resource.RUSAGE_CHILDREN)
            self.assertEqual(self.output(*options, script="echo $V_K999"), f"value-{999:040}\n")
            return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - sum(before[:2])
        names = self.file("thousand.env", "".join(f"V_K{i}=thousand#K{i}\n" for i in range(1000)))
        template = self.file("thousand.in", "".join(f"{{{{ thousand#K{i} }}}}" for i in range(1000)))
        at_once = cpu_s("--env-from", "V_=thousand")
        self.assertLess(cpu_s("--env-file", names, "--template", f"T={template}"), 10 * at_once)
        self.assertEqual(self.output("--env", "X=nested#/b/x", script="echo $X"), "3\n")
        self.assertIn("sets 'a' for the second time", self.refusal("--env", "X=nested#/a/x"))

    def test_a_signal_ends_a_long_computation(self):
        """Each reference skips 200,000 blanks."""
        def ticks():
            return int(pathlib.Path(f"/proc/{process.pid}/stat").read_text().split()[13])
        process = self.start("--template", f"T={self.file('slow.in', '{{nested#blank}}' * 16000)}", script="echo started")
        until(lambda: ticks() > 50, LONG_S, "it computes")
        process.terminate()
        self.assertEqual((process.communicate(timeout=5), process.returncode), ((b"", b""), 128 + signal.SIGTERM))

    def test_write_to_leaves_the_files(self):
        def write(*options):
            return world.execute([BIN / "enfilade", "run", "--config", w.config(), "--write-to", directory, *options], w.env)

        def files():
            return {path.name: (path.read_bytes(), path.stat().st_mode & 0o777) for path in directory.iterdir()}
        directory = memory / "written"
        self.assertEqual((write("--file", "A=json#host").code, directory.exists()), (2, False))
        self.addCleanup(shutil.rmtree, directory)
        for field, value in (("user", b"shop"), ("port", b"5432")):
            done = write("--file", f"A=json#{field}", "--env-file", self.file("names.env", "B=binary"))
            self.assertEqual((done.code, files()), (0, {"A": (value, 0o400), "B": (SECRETS["binary"], 0o400)}), done.err)
        before = files()
        for options, words in ((["--file", "B=json#host"], "no field"), (["--env", "B=json"], "only files"), (["--", "true"], "no command"),
                               (["--on-change", "HUP"], "runs no command"), (["--write-to", world.TOP / "deploy"], "--write-to: "),
                               (["--group-readable"], "the group cannot enter"), (["--group-readable", "--file-owner", "0"], "either"),
                               *((["--file", f"{name}=json"], "a file's name") for name in ("", ".", "..ready", "a/b", "a\nb", "x" * 129))):
            done = write("--file", "A=password", *options)
            self.assertEqual((done.code, files()), (2, before))
            self.assertIn(words, done.err)


class Process(Case):
    def test_exit_codes_and_exec(self):
        self.assertEqual(world.execute(command(["--env", "A=password"], "exit 42"), w.env).code, 42)
        self.assertEqual(world.execute([*command(["--file", "A=password"], "")[:-3], "no-such-program"], w.env).code, 127)
        process = self.start("--exec", "--env", "A=json#user", script='echo "$$ $A"')
        self.assertEqual(read_line(process), f"{process.pid} shop")

    def test_signals_are_forwarded_and_no_descriptor_is(self):
        process = self.start("--file", "A=password", "--on-change", "USR2", script="trap 'echo got' USR1; echo $$; while :; do sleep 0.1; done")
        self.assertEqual(sorted(os.listdir(f"/proc/{read_line(process)}/fd")), ["0", "1", "2"])
        process.send_signal(signal.SIGUSR1)
        self.assertEqual(read_line(process), "got")
        process.terminate()
        self.assertEqual(process.wait(LONG_S), 128 + signal.SIGTERM)
        self.assertEqual(list(memory.iterdir()), [])

    def test_the_files_do_not_outlive_a_run_that_is_killed(self):
        for kills_cleaner in (False, True):
            process = self.start("--file", "A=password", script='echo "$PPID $A"; read x')
            keeper, path = read_line(process).split()
            if kills_cleaner:
                cleaner, = set(world.children(process.pid)) - {int(keeper)}
                os.kill(cleaner, signal.SIGKILL)
                until(lambda: not world.is_alive(cleaner), 10, "the cleaner is gone")
                self.output("--file", "B=password", script=f"test -e {path}")  # a run that is alive keeps its files
            process.kill()
            process.wait()
            if kills_cleaner:
                self.output("--file", "B=password", script=f"test ! -e {path}")
            until(lambda: not os.path.exists(path), 10, "the file is deleted")


class Changes(Case):
    def test_a_new_value_replaces_the_file_and_a_bad_one_does_not(self):
        process = self.start("--file", "A=rotating#KEY", "--on-change", "SIGHUP",
                             script="""trap 'cat "$A"; echo' HUP; echo "$A"; while [ -e "$A" ]; do sleep 0.1; done""")
        path = pathlib.Path(read_line(process))
        store("rotating", b"OTHER=two", 2)
        self.wait_for_error(process, "keeps the values")
        self.assertEqual(path.read_text(), "one")
        before = releases()
        store("rotating", b"KEY=one # the same value", 3)
        until(lambda: releases() > before, 10, "version 3 is opened")
        w.localnet("stop", "n1")
        store("rotating", b"KEY=four", 4)
        self.wait_for_error(process, "keeps the values")
        w.localnet("start", "n1")
        self.assertEqual(read_line(process, 30), "four")

    def test_restart_with_a_version_that_only_the_server_has(self):
        process = self.start("--env", "A=restarting", "--on-change", "restart", "--check-every", "1s", script='echo "$A"; read x; exit 7')
        self.assertEqual(read_line(process), "one")
        w.seal(name="restarting", secret="two", generation=2)
        w.signal_all([w.pid("c1")], signal.SIGHUP)
        self.assertEqual(read_line(process, 20), "two")
        process.stdin.write(b"\n")
        process.stdin.flush()
        self.assertEqual(process.wait(LONG_S), 7)


class Sidecar(Case):
    def setUp(self):
        self.volume = memory / "volume"
        self.volume.mkdir()
        self.addCleanup(shutil.rmtree, self.volume)
        self.files = self.volume / "secrets"

    def follow(self, *options):
        words = [BIN / "enfilade", "run", "--config", w.config(), "--write-to", self.files, "--follow", *options]
        process = subprocess.Popen(words, env=w.env, stderr=subprocess.PIPE, umask=0o077)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def wait_until_ready(self):
        until((self.files / "..ready").exists, LONG_S, "the files are there")

    def kill(self, process):
        process.kill()
        self.assertEqual(process.wait(), -signal.SIGKILL)

    @as_root
    def test_only_the_group_of_the_volume_reads_the_files_which_can_have_any_name(self):
        os.chown(self.volume, 0, 2000)
        self.volume.chmod(0o3777)  # as a kubelet does for fsGroup
        names = ["tls.key", ".tls.key", "ready", "1 ü", "x" * 128]
        self.follow("--group-readable", *(f"--file={name}=json#user" for name in names), "--env-file", self.file("names.env", "ca.crt=json#port"))
        self.wait_until_ready()
        self.assertCountEqual(os.listdir(self.files), [*names, "ca.crt", "..ready"])
        for groups, expected in (([2000], b"shop" * len(names)), ([], b"")):
            read = subprocess.run(["cat", *(self.files / name for name in names)], user=NOBODY, group=NOBODY, extra_groups=groups,
                                  capture_output=True, check=False)
            self.assertEqual(read.stdout, expected)

    def test_the_files_follow_versions_and_outlive_a_restart_that_cannot_replace_them(self):
        def wait_for(value):
            until(lambda: (self.files / "key").read_text() == value, LONG_S, f"the file has the value {value}")
        process = self.follow("--file", "key=followed#KEY")
        self.wait_until_ready()
        store("followed", b"KEY=two", 2)
        wait_for("two")
        self.kill(process)

        store("followed", b"OTHER=three", 3)
        w.localnet("stop", "n1")
        process = self.follow("--file", "key=followed#KEY")
        try:
            self.wait_for_error(process, "keeps the values")
        finally:
            w.localnet("start", "n1")
        self.wait_for_error(process, "none of its lines sets")
        wait_for("two")
        store("followed", b"KEY=four", 4)
        wait_for("four")
        process.terminate()
        self.assertEqual(process.wait(LONG_S), 0)
        self.assertCountEqual(os.listdir(self.files), ["key", "..ready"])

    def test_after_a_restart_an_unusable_secret_holds_back_no_other_file(self):
        def wait_for(value):
            until(lambda: (self.files / "A").read_text() == value, 20, f"the file has the value {value}")
        process = self.follow("--file", "A=password", "--file", "B=json#user", "--file", "C=json#user", "--file", "D=json#user")
        self.wait_until_ready()
        self.kill(process)

        self.follow("--file", "B=never-sealed", "--file", "A=followed-alone", "--file", "C=json#host", "--file", "D=unknown")
        wait_for("one")
        store("followed-alone", b"two", 2)
        wait_for("two")
        self.assertEqual([(self.files / name).read_text() for name in "BCD"], ["shop"] * 3)

    def test_a_start_fails_only_if_a_file_is_missing_and_no_retry_prints_a_value(self):
        process = self.follow("--file", "A=password")
        self.wait_until_ready()
        self.kill(process)

        process = self.follow("--env-file", self.file("values.env", "A=hunter2"))
        for _ in range(2):
            self.assertRegex(read_line(process, LONG_S, errors=True), r"^(?!.*hunter2).*keeps the values.*line 1")
        self.kill(process)

        self.assertEqual(self.follow("--file", "A=password", "--file", "B=never-sealed").wait(LONG_S), 3)
        self.assertEqual(os.listdir(self.files), ["A"])
        self.assertIn("need --write-to", self.refusal("--file", "A=password", "--follow"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
