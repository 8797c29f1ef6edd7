#!/usr/bin/python3
# embed_test: libenfilade inside a long-lived workload: connections stay warm, and a node that closed one costs nothing.
"""Control: a new workload for each walk makes four connections each time."""
import ctypes
import errno
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

import world
from story import story

LIBRARY = os.environ["ENFILADE_LIBRARY"]
EXAMPLE = pathlib.Path(__file__).resolve().parents[3] / "deploy/examples/workload.c"


class Workload:
    """A program that loaded libenfilade and keeps one `struct enf`."""

    def __init__(self, config, chain):
        self.chain = os.fsencode(chain)
        self.lib = ctypes.CDLL(LIBRARY)
        self.lib.enf_secret_data.restype = ctypes.c_void_p
        self.lib.enf_secret_len.restype = ctypes.c_size_t
        self.lib.enf_error.restype = ctypes.c_char_p
        self.lib.enf_error_name.restype = ctypes.c_char_p
        self.enf = ctypes.c_void_p()
        rc = self.lib.enf_open(os.fsencode(config), ctypes.byref(self.enf))
        assert rc == 0, self.lib.enf_error(self.enf)

    def unseal(self, operation="unlock-db"):
        """-> (code's name, the secret)"""
        secret = ctypes.c_void_p()
        rc = self.lib.enf_unseal(self.enf, operation.encode(), self.chain, ctypes.byref(secret))
        if rc != 0:
            return self.lib.enf_error_name(rc).decode(), None
        data = ctypes.string_at(self.lib.enf_secret_data(secret), self.lib.enf_secret_len(secret))
        self.lib.enf_secret_free(secret)
        return "ok", data

    def close(self):
        self.lib.enf_close(self.enf)


@story
class EmbedTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = world.World("embed")
        cls.addClassCleanup(cls.w.close)
        cls.chain = cls.w.chain_of("n1", "n3", "n4", "n6")  # four doors, however slow one is

    def connections(self):
        """{node: how many were ever made to it}, the configuration server left out"""
        return {node: row["counters"]["connections"] for node, row in self.w.status().items() if node != "c1"}

    def new_connections(self, walks):
        """{node: how many connections were made to it while walks() ran}, without those that got none"""
        before = self.connections()
        walks()
        after = self.connections()
        return {node: after[node] - before[node] for node in before if after[node] != before[node]}

    def releases(self):
        return sum(row["counters"]["releases"] for row in self.w.status().values())

    def setUp(self):
        self.workload = Workload(self.w.config(), self.chain)

    def tearDown(self):
        self.workload.close()

    def step_header_library_and_programs_name_one_release(self):
        header = dict(re.findall(r"#define ENF_(\w+) (\d+)\n", (world.TOP / "orchestrator/enfilade.h").read_text()))
        major, minor, patch = (int(header[f"VERSION_{part}"]) for part in ("MAJOR", "MINOR", "PATCH"))
        self.assertEqual(ctypes.CDLL(LIBRARY).enf_version(), major * 10000 + minor * 100 + patch)
        self.assertIn(f" {major}.{minor}.{patch}", world.execute([world.BIN / "enfilade", "--version"]).out)
        self.assertIn("[libenfilade.so.0]", world.execute(["readelf", "-d", LIBRARY]).out)  # what installed programs ask for

    def step_1_later_walks_make_no_new_connections(self):
        first = self.workload.unseal()
        self.assertEqual(first[0], "ok")
        released = self.releases()
        self.assertEqual(self.new_connections(lambda: self.assertEqual([self.workload.unseal() for _ in range(5)], [first] * 5)), {})
        self.assertEqual(self.releases(), released + 5 * 4)

    def step_1_a_workload_that_is_made_anew_makes_them_anew(self):
        """What step 1 says of one workload is not so for one per walk: four doors, a connection each."""
        def walk():
            other = Workload(self.w.config(), self.chain)
            self.assertEqual(other.unseal()[0], "ok")
            other.close()
        self.assertEqual(sum(self.new_connections(walk).values()), 4)

    def step_2_a_warm_connection_that_is_gone_is_made_anew(self):
        first = self.workload.unseal()
        self.w.localnet("stop", "n1", "n3", "n4", "n6")
        self.w.localnet("start", "n1", "n3", "n4", "n6")
        released = self.releases()
        self.assertEqual(self.workload.unseal(), first)
        self.assertEqual(self.releases(), released + 4)

    def step_2_a_connection_that_is_gone_does_not_end_a_program_without_a_handler_for_sigpipe(self):
        """Without a configuration server nothing is read before the first word to a node whose connection is gone."""
        config = self.w.config("alone")
        config.write_text(re.sub(r"(?m)^config_servers:\n( .*\n)+", "", self.w.config().read_text()))
        workload = subprocess.Popen([sys.executable, "-B", __file__, "--workload", config, self.chain], stdin=subprocess.PIPE,
                                    stdout=subprocess.PIPE, text=True)
        try:
            self.assertEqual(world.read_line(workload, 30), "ok")
            self.w.localnet("stop", "n1", "n3", "n4", "n6")
            self.w.localnet("start", "n1", "n3", "n4", "n6")
            self.assertEqual(workload.communicate("\n", world.LONG_S)[0], "ok\n")
            self.assertEqual(workload.returncode, 0)
        finally:
            workload.kill()
            workload.communicate()

    def step_3_a_refusal_leaves_the_next_walk_alone(self):
        self.assertEqual(self.workload.unseal()[0], "ok")
        self.w.measure("77" * 32)
        self.assertEqual(self.workload.unseal()[0], "evidence")
        self.assertEqual(self.workload.unseal()[0], "evidence")
        self.w.reboot_tpm()
        self.assertEqual(self.workload.unseal()[0], "ok")

    def apart(self, part):
        """-> what a process of its own says that does `part`, with descriptors 0 to 2 as we have them or as `part` closes them"""
        said = self.w.tmp / part
        done = subprocess.run([sys.executable, "-B", __file__, part, said, self.w.config(), self.chain], timeout=world.LONG_S)
        return done.returncode, said.read_text().split()

    def step_4_closed_standard_descriptors(self):
        """libuv aborts when one of them is its own and is closed. Nothing that is written to them goes to a node."""
        self.assertEqual(self.apart("closed"), (0, ["ok", "ok", "EBADF", "EBADF", "EBADF"]))

    def step_4_after_fork(self):
        self.assertEqual(self.apart("forked"), (0, ["ok", "usage", "after", "fork", "0", "ok"]))

    def step_4_calls_that_cannot_be(self):
        self.assertEqual(self.apart("misused"), (0, ["usage"] * 4 + ["usage"] * 4 + ["ok", "ok"]))

    def step_5_the_example_builds_against_the_installed_library(self):
        """deploy/examples/workload.c, as its first lines say. Without the header, the library or enfilade.pc it does not build."""
        build = pathlib.Path(os.environ["ENFILADE_BIN"]).resolve().parent
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run(["cmake", "--install", str(build), "--prefix", folder], check=True, stdout=subprocess.DEVNULL)
            pc, = pathlib.Path(folder).rglob("enfilade.pc")
            flags = subprocess.run(["pkg-config", "--cflags", "--libs", "enfilade"], check=True, capture_output=True, text=True,
                                   env={**os.environ, "PKG_CONFIG_PATH": str(pc.parent)}).stdout.split()
            program = pathlib.Path(folder) / "workload"
            compiler = ["clang-22", "-fsanitize=address,undefined"] if world.IS_SANITIZED else ["cc"]
            subprocess.run([*compiler, "-Wall", "-Wextra", "-Werror", str(EXAMPLE), *flags, "-o", str(program)], check=True)
            said = subprocess.run([str(program), str(self.w.config()), "unlock-db"], capture_output=True, text=True, timeout=120,
                                  env={**os.environ, "LD_LIBRARY_PATH": str(pc.parent.parent)})
        self.assertEqual((said.returncode, said.stderr, said.stdout.count("opened ")), (0, "", 2), said.stdout)


def walk_twice(config, chain):
    """A program that does not know of SIGPIPE."""
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    workload = Workload(config, chain)
    print(workload.unseal()[0], flush=True)
    sys.stdin.readline()
    print(workload.unseal()[0], flush=True)
    workload.close()


def closed(said, config, chain):
    for fd in range(3):
        os.close(fd)
    workload = Workload(config, chain)
    said.append(workload.unseal()[0])
    workload.close()
    workload = Workload(config, chain)
    said.append(workload.unseal()[0])
    for attempt in (lambda: os.read(0, 1), lambda: os.write(1, b"x"), lambda: os.write(2, b"x")):
        try:
            attempt()
        except OSError as e:
            said.append(errno.errorcode[e.errno])
    workload.close()


def forked(said, config, chain):
    """A child that uses its parent's handle is told so, and the parent's next walk does not suffer."""
    workload = Workload(config, chain)
    said.append(workload.unseal()[0])
    reading, writing = os.pipe()
    child = os.fork()
    if child == 0:
        code = workload.unseal()[0]
        os.write(writing, f"{code} {' '.join(workload.lib.enf_error(workload.enf).decode().split()[-2:])}".encode())
        workload.close()
        os._exit(0)
    said.append(os.waitpid(child, 0)[1])
    said[-1:] = [os.read(reading, 100).decode(), said[-1]]
    said.append(workload.unseal()[0])
    workload.close()


def misused(said, config, chain):
    workload, secret = Workload(config, chain), ctypes.c_void_p()
    lib, enf = workload.lib, workload.enf

    def name(code):
        return lib.enf_error_name(code).decode()

    @ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_void_p)
    def observer(_, visit):
        lib.enf_close(enf)
        said.append(workload.unseal()[0])

    said += [name(lib.enf_open(None, None)), name(lib.enf_unseal(None, b"unlock-db", None, ctypes.byref(secret))),
             name(lib.enf_unseal(enf, None, None, ctypes.byref(secret))), name(lib.enf_unseal(enf, b"unlock-db", None, None))]
    lib.enf_observe(enf, observer, None)
    said.append(workload.unseal()[0])  # after one word from each door
    lib.enf_observe(enf, None, None)
    said.append(workload.unseal()[0])
    workload.close()


def say(part, path, config, chain):
    said = []
    part(said, config, chain)
    pathlib.Path(path).write_text(" ".join(map(str, said)))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--workload"]:
        walk_twice(*sys.argv[2:])
    elif sys.argv[1:2] and sys.argv[1] in ("closed", "forked", "misused"):
        say(globals()[sys.argv[1]], *sys.argv[2:])
    else:
        unittest.main()
