#!/usr/bin/python3
# docker_scripts_test: docker/up, docker/down and docker/packets where something is missing or somebody stops them, beside an engine that is played.
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import unittest

TOP = pathlib.Path(__file__).resolve().parents[3]
SECONDS = 20
# The engine: a build takes a minute; one container is there until it is removed. Every call is written down.
DOCKER = """#!/bin/sh
echo "$*" >>"$ENGINE/calls"
case $1 in
compose) echo "docker: 'compose' is not a docker command." >&2; exit 1 ;;
build) exec sleep 60 ;;
inspect) if [ -e "$ENGINE/running-$4" ]; then echo false; else echo true; fi ;;
unpause) [ "$2" = hangs-once ] && [ -e "$ENGINE/has-hung" ] || case $2 in hangs*) : >"$ENGINE/has-hung"; exec sleep 60 ;; esac
    : >"$ENGINE/running-$2" ;;
ps) cat "$ENGINE/containers" ;;
rm) : >"$ENGINE/containers" ;;
network) [ -e "$ENGINE/miscounts" ] || exit 0
    case $2 in
    ls) echo 7d2b ;;
    rm) echo "network 7d2b has active endpoints" >&2; exit 1 ;;
    inspect) echo 0 ;;
    esac ;;
esac
"""


class DockerScriptsTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="enf-docker-")
        self.addCleanup(folder.cleanup)
        self.engine = pathlib.Path(folder.name)
        for program in pathlib.Path("/usr/bin").iterdir():  # all that is there but docker and compose
            if not program.name.startswith("docker"):
                (self.engine / program.name).symlink_to(program)
        (self.engine / "docker").write_text(DOCKER)
        (self.engine / "docker").chmod(0o755)
        (self.engine / "containers").write_text("c0ffee\n")
        (self.engine / "calls").touch()

        self.top = self.engine / "clone"  # its deploy/toolchain installs nothing
        (self.top / "deploy").mkdir(parents=True)
        (self.top / "deploy/toolchain").symlink_to("/bin/true")
        for name in ("CMakeLists.txt", "common", "docker", "node", "orchestrator", "proto"):
            (self.top / name).symlink_to(TOP / name)

    def start(self, script, *arguments):
        """In a process group of its own, as a shell starts it for somebody at a terminal."""
        env = {"PATH": str(self.engine), "ENGINE": str(self.engine), "HOME": str(self.engine)}
        child = subprocess.Popen([self.top / "docker" / script, *arguments], env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                 text=True, start_new_session=True)
        self.addCleanup(child.stdout.close)
        self.addCleanup(self.end, child)
        return child

    @staticmethod
    def end(child):
        if child.poll() is None:
            os.killpg(child.pid, signal.SIGKILL)
            child.wait()

    def called(self, word):
        return [line for line in (self.engine / "calls").read_text().splitlines() if line.startswith(word)]

    def test_up_says_that_compose_is_missing_before_it_builds(self):
        child = self.start("up")
        said, _ = child.communicate(timeout=SECONDS)
        self.assertEqual((child.returncode, self.called("build")), (2, []), said)
        self.assertIn("docker compose is not installed: apt-get install docker-compose", said)

    def test_down_removes_without_compose(self):
        child = self.start("down")
        said, _ = child.communicate(timeout=SECONDS)
        self.assertEqual((child.returncode, self.called("rm")), (0, ["rm -fv c0ffee"]), said)
        self.assertIn("nothing is left", said)

    def test_down_says_what_to_do_if_the_engine_keeps_an_unused_network(self):
        (self.engine / "miscounts").touch()
        (self.engine / "containers").write_text("c0ffee\ndecade\n")
        child = self.start("down")
        said, _ = child.communicate(timeout=SECONDS)
        self.assertEqual((child.returncode, self.called("rm")), (1, ["rm -fv c0ffee", "rm -fv decade"]), said)
        self.assertIn("restart Docker", said)

    def test_packets_resumes_each_node_although_the_engine_hangs(self):
        env = {"PATH": str(self.engine), "ENGINE": str(self.engine), **dict.fromkeys(("COMPOSE_PROJECT_NAME", "ENFILADE_SUBNET", "ENFILADE_BRIDGE"), "")}
        script = "import runpy, sys; runpy.run_path(sys.argv[1])['unpause'](sys.argv[2:], seconds=2)"
        done = subprocess.run([sys.executable, "-c", script, TOP / "docker/packets", "hangs-once", "hangs", "answers"], env=env,
                              capture_output=True, text=True, check=False)
        self.assertEqual({file.name for file in self.engine.glob("running-*")}, {"running-hangs-once", "running-answers"}, done.stderr)
        self.assertRegex(done.stderr, "paused, so restart it: hangs\n")

    def test_ctrl_c_ends_a_build(self):
        child = self.start("up", "--only-build")
        deadline = time.monotonic() + SECONDS
        while not self.called("build"):
            self.assertLess(time.monotonic(), deadline, "it should build")
            time.sleep(0.05)
        os.killpg(child.pid, signal.SIGINT)  # what a terminal does
        child.communicate(timeout=SECONDS)
        self.assertNotEqual(child.returncode, 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
