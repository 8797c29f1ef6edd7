#!/usr/bin/python3
# processes_test: `enfilade run` stops and restarts every process of its command, and behaves in a terminal as the command would.
import itertools
import json
import os
import pathlib
import pty
import re
import select
import shlex
import signal
import subprocess
import sys
import time
import unittest

import installed
import testnet
import world
from world import BIN, LONG_S, is_alive, read_line, until

NOBODY = 65534
# Each process of the server prints "VALUE ROLE PID". They share a lock, which a new server cannot get while any of them is left.
SERVER = """
import fcntl, os, signal, sys, time
lock = open(sys.argv[1], "w")
fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)

def say(text):
    os.write(1, f"{text}\\n".encode())

def serve(role):
    if role == "stubborn":
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
    signal.signal(signal.SIGUSR1, lambda *_: say(f"{role} reloads"))
    say(f"{os.environ.get('A')} {role} {os.getpid()}")
    time.sleep(600)
    os._exit(0)

signal.signal(signal.SIGINT, signal.SIG_DFL)
for role in sys.argv[2:]:
    if role == "main":
        serve(role)
    elif os.fork() == 0:
        if role != "worker":
            os.setsid()
            if os.fork() != 0:
                os._exit(0)
        serve(role)
"""
NODE_SERVER = """
const server = require("net").createServer().listen("\\0" + process.cwd(), () => console.log(`${process.env.A} main ${process.pid}`));
process.on("SIGTERM", () => setTimeout(() => server.close(), 500));
"""
RESTART = ("--on-change", "restart")
NEW_PIDS = ["unshare", "--pid", "--fork", "--kill-child"]
as_root = unittest.skipUnless(os.geteuid() == 0, "needs root")
versions = itertools.count(1)
w = None


def setUpModule():
    global w
    w = testnet.Network("processes", nodes=2, mirrors=False, sealed_to=("gate:1:n1", "final:1:n2"), limits={"begins_per_minute": 100000})
    unittest.addModuleCleanup(w.close)
    w.add_secret("value", "unlock")
    store()
    w.config().write_text(w.config().read_text() + testnet.PATIENT)
    w.localnet("start")
    (w.tmp / "server.py").write_text(SERVER)


def store():
    """Gives the secret a new value, and returns it."""
    version = next(versions)
    w.seal(name="value", secret=f"v{version}", generation=version, out=w.tmp / "envelope")
    (w.tmp / "envelope").rename(w.client_envelope("value"))
    return f"v{version}"


def run(*options, form=("--env", "A=value")):
    return [str(word) for word in (BIN / "enfilade", "run", "--config", w.config(), *form, *options, "--")]


def state_of(pid):
    return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]


class Case(unittest.TestCase):
    def server(self, *roles):
        return shlex.join([sys.executable, "-SI", str(w.tmp / "server.py"), str(w.tmp / self.id()), *roles])

    def start(self, words, **options):
        process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True, **{"env": w.env, **options})
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def end_later(self, pid):
        """A descriptor cannot come to mean another process."""
        fd = os.pidfd_open(pid)
        self.addCleanup(os.close, fd)
        self.addCleanup(lambda: select.select([fd], [], [], 0)[0] or signal.pidfd_send_signal(fd, signal.SIGKILL))
        return pid

    def serving(self, process, count, value=None):
        """Returns the pids of the server's processes."""
        lines = [read_line(process, 30).split() for _ in range(count)]
        self.assertEqual([len(words) for words in lines], [3] * count, lines)
        pids = [self.end_later(int(words[2])) for words in lines]
        if value is not None:
            self.assertEqual({words[0] for words in lines}, {value})
        return pids

    def assert_gone(self, pids):
        self.assertEqual([pid for pid in pids if is_alive(pid)], [])

    def await_gone(self, pids):
        until(lambda: not any(map(is_alive, pids)), 10, "the processes are gone")

    def restart_and_stop(self, process, count):
        old = self.serving(process, count)
        new = self.serving(process, count, store())
        self.assert_gone(old)
        process.terminate()
        process.wait(LONG_S)
        self.assert_gone(new)


class Stopping(Case):
    def test_a_server_that_forks_below_a_shell(self):
        bystander = self.start(["sleep", "600"])
        self.restart_and_stop(self.start([*run(*RESTART), "sh", "-c", self.server("worker", "daemon", "main") + "; :"]), 3)
        self.assertIsNone(bystander.poll())

    def test_npm_start(self):
        app = w.tmp / "app"
        app.mkdir()
        (app / "package.json").write_text(json.dumps({"scripts": {"start": "node server.js && true"}}))
        (app / "server.js").write_text(NODE_SERVER)
        env = {**w.env, "PATH": os.environ["PATH"], "HOME": str(app), "npm_config_update_notifier": "false", "npm_config_offline": "true"}
        self.restart_and_stop(self.start([*run(*RESTART), installed.find("npm"), "start", "--silent"], cwd=app, env=env), 1)

    def test_what_ignores_sigterm_is_killed(self):
        self.restart_and_stop(self.start([*run(*RESTART, "--stop-timeout", "1s"), "sh", "-c", self.server("stubborn", "main")]), 2)

    def test_a_shell_that_does_not_pass_sigterm_on(self):
        process = self.start([*run("--stop-timeout", "1s"), "sh", "-c", f"trap : TERM; {self.server('main')}; exit $?"])
        pids = self.serving(process, 1)
        process.terminate()
        self.assertEqual(process.wait(LONG_S), 128 + signal.SIGTERM)
        self.assert_gone(pids)

    def test_a_command_may_stop_its_own_children_first(self):
        script = "sleep 600 & trap 'sleep 0.3; kill -KILL $!; wait $!; exit $?' TERM; echo ready; wait"
        process = self.start([*run(), "sh", "-c", script])
        self.assertEqual(read_line(process), "ready")
        process.terminate()
        self.assertEqual(process.wait(LONG_S), 128 + signal.SIGKILL)

    def test_a_daemon_is_watched(self):
        process = self.start([*run(*RESTART), "sh", "-c", self.server("daemon")])
        old = self.serving(process, 1)
        keeper, = world.children(process.pid)
        until(lambda: world.children(keeper) == old, 10, "only the daemon is left")
        pid, = self.serving(process, 1, store())
        self.assert_gone(old)
        keeper, = world.children(process.pid)
        until(lambda: world.children(keeper) == [pid], 10, "only the daemon is left")
        until(lambda: process.send_signal(signal.SIGUSR1) or select.select([process.stdout], [], [], 0.2)[0], 10, "the daemon answers")
        self.assertEqual(read_line(process), "daemon reloads")
        process.terminate()
        self.assertEqual(process.wait(LONG_S), 0)
        self.assert_gone([pid])

    def test_what_stays_after_the_command_has_ended_by_itself(self):
        for options, ending, code, stays in ((RESTART, "exit 3", 3, False), ((), "kill -KILL $$", 137, False), ((), "exit 0", 0, True)):
            with self.subTest(ending):
                process = self.start([*run(*options), "sh", "-c", f"{self.server('daemon')}; read x; {ending}"])
                pid, = self.serving(process, 1)
                process.stdin.close()
                self.assertEqual((process.wait(LONG_S), is_alive(pid)), (code, stays))

    def test_run_is_suspended_while_its_command_is(self):
        process = self.start([*run(), "sh", "-c", "exec " + self.server("main")])
        pid, = self.serving(process, 1)
        for continued in (pid, process.pid):
            os.kill(pid, signal.SIGSTOP)
            until(lambda: state_of(process.pid) == "T", 10, "run is suspended")
            os.kill(continued, signal.SIGCONT)
            until(lambda: state_of(pid) + state_of(process.pid) == "SS", 10, "both continue")

    def test_nothing_outlives_sigkill(self):
        ways = {"run": lambda pid: os.kill(pid, signal.SIGKILL), "its group": lambda pid: os.killpg(pid, signal.SIGKILL),
                "the keeper": lambda pid: os.kill(world.children(pid)[0], signal.SIGKILL)}
        for form, (way, kill) in itertools.product((["value"], ["--env", "A=value"]), ways.items()):
            with self.subTest(form=form, way=way):
                process = self.start([*run(form=form), "sh", "-c", self.server("worker", "stubborn", "main") + "; :"])
                pids = self.serving(process, 3) + world.children(process.pid)
                kill(process.pid)
                self.assertIn(process.wait(LONG_S), (-signal.SIGKILL, 128 + signal.SIGKILL))
                self.await_gone(pids)
            self.doCleanups()

    @as_root
    def test_the_command_of_another_user_dies_with_run_and_its_keeper(self):
        process = self.start([*run("--user", NOBODY), "sh", "-c", "echo $A main $$; exec sleep 600"])
        pids = self.serving(process, 1)
        process.send_signal(signal.SIGSTOP)
        os.kill(world.children(process.pid)[0], signal.SIGKILL)
        process.kill()
        self.await_gone(pids)

    @as_root
    def test_without_privileges(self):
        """The capability only lets that user read the test's files."""
        become = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "--inh-caps=+dac_override", "--ambient-caps=+dac_override"]
        self.restart_and_stop(self.start([*become, *run(*RESTART, "--allow-swap"), "sh", "-c", self.server("daemon", "main") + "; :"]), 2)

    @as_root
    def test_as_the_first_process_of_a_container(self):
        if subprocess.run([*NEW_PIDS, "--mount-proc", "true"], check=False).returncode != 0:
            self.skipTest("needs namespaces")
        # With the host's /proc, the numbers in it are those of other processes, and only the command itself can be signalled.
        for proc, roles in ((["--mount-proc"], ["daemon", "main"]), ([], ["main"])):
            env = {**w.env, "LSAN_OPTIONS": "detect_leaks=0"} if not proc else w.env  # the leak check reads /proc
            with self.subTest(proc):
                process = self.start([*NEW_PIDS, *proc, *run(*RESTART), "sh", "-c", "exec " + self.server(*roles)], stderr=subprocess.PIPE, env=env)
                self.assertNotIn("", [read_line(process, 30) for _ in roles])
                value = store()
                self.assertEqual([read_line(process, 30).split()[0] for _ in roles], [value] * len(roles))
                os.kill(world.children(process.pid)[0], signal.SIGTERM)
                self.assertEqual(process.wait(LONG_S), 128 + signal.SIGTERM)
                self.assertEqual(b"mount /proc" in process.stderr.read(), not proc)


class Terminal(Case):
    def open_terminal(self, words):
        self.leader, self.terminal = pty.fork()
        if self.leader == 0:
            os.execvpe(words[0], words, {**w.env, "PS1": "prompt> ", "TERM": "dumb", "HISTFILE": "", "LC_ALL": "C"})
        self.addCleanup(os.waitpid, self.leader, 0)
        self.addCleanup(os.close, self.terminal)
        self.end_later(self.leader)
        self.unread = ""

    def open_shell(self):
        self.open_terminal(["bash", "--norc", "--noediting", "-ib"])
        self.type("stty -echo; echo $((6 * 7))\n")
        self.expect("42")

    def type(self, text):
        os.write(self.terminal, text.encode())

    def expect(self, pattern):
        end = time.monotonic() + 20 * world.PATIENCE
        while not (found := re.search(pattern, self.unread)):
            self.assertTrue(select.select([self.terminal], [], [], max(0, end - time.monotonic()))[0], f"no {pattern!r} in {self.unread!r}")
            self.unread += os.read(self.terminal, 4096).decode()
        self.unread = self.unread[found.end():]
        return found

    def pid_of(self, role):
        return self.end_later(int(self.expect(rf"{role} (\d+)\r")[1]))

    def command(self, script, **form):
        return shlex.join([*run(**form), "sh", "-c", script])

    def test_reading_suspending_and_continuing(self):
        self.open_shell()
        script = 'echo main $$; while read -r line; do [ "$line" != self ] || kill -TSTP $$; echo "got $line"; done; exit 5'
        for form in (["value"], ["--env", "A=value"]):
            self.type(self.command(script, form=form) + "\n")
            pid = self.pid_of("main")
            self.type("one\n")
            self.expect("got one")
            self.type("\x1a")
            self.expect("Stopped")
            self.assertEqual(state_of(pid), "T")
            self.type("bg\n")
            self.expect("Stopped")  # because it reads from the terminal
            self.type("fg\nself\n")
            self.expect("Stopped")
            self.type("fg\n")
            self.expect("got self")
            self.type("\x04echo code $?\n")
            self.expect("code 5")

    def test_a_command_that_ignores_ctrl_z_and_handles_ctrl_c(self):
        self.open_shell()
        self.type(self.command("trap '' TSTP; trap 'n=$((n + 1)); echo caught' INT; echo main $$; until read -r x; do :; done; exit $n") + "\n")
        self.pid_of("main")
        self.type("\x1a\x03")
        self.expect("caught")
        self.type("\necho code $?\n")
        self.assertEqual(self.expect(r"code (\d+)\r")[1], "1")

    def test_ctrl_c_ends_every_process_and_the_script_around_it(self):
        self.open_shell()
        for wrapper in ("", "exec timeout 600 "):  # timeout makes a process group of its own
            self.type(shlex.join(["bash", "-c", self.command(wrapper + self.server("daemon", "main")) + "; exit 9"]) + "\n")
            pids = [self.pid_of("(?:daemon|main)") for _ in range(2)]
            self.type("\x03")
            self.expect("prompt> ")
            self.assert_gone(pids)
            self.type("echo code $?\n")
            self.assertEqual(self.expect(r"code (\d+)\r")[1], "130")

    def test_a_second_ctrl_c_kills_what_is_left(self):
        self.open_shell()
        self.type(shlex.join([*run("--stop-timeout", "1h"), "sh", "-c", self.server("stubborn", "daemon", "main")]) + "\n")
        pids = dict(self.expect(r"(stubborn|daemon|main) (\d+)\r").groups() for _ in range(3))
        stubborn = self.end_later(int(pids["stubborn"]))
        self.type("\x03")
        self.await_gone([int(pids["daemon"])])
        self.assertTrue(is_alive(stubborn))
        self.type("\x03")
        self.expect("prompt> ")
        self.assert_gone([stubborn])

    def test_ctrl_z_does_nothing_without_a_shell(self):
        self.open_terminal([*run(), "sh", "-c", 'echo main $$; read -r line; echo "got $line"; read -r line'])
        self.pid_of("main")
        self.type("\x1aone\n")
        self.expect("got one")

    def test_the_terminal_returns_from_a_shell_that_is_restarted(self):
        script = 'set -m; echo "$A" main $$; sh -c \'echo reading; read -r line; echo "got $line"; read -r line\'; :'
        self.open_terminal([*run(*RESTART), "sh", "-c", script])
        self.expect("reading")
        self.expect(f"(?s){store()} main.*reading")
        self.type("one\n")
        self.expect("got one")


if __name__ == "__main__":
    installed.require("npm")
    unittest.main(verbosity=2)
