#!/usr/bin/python3
# embedded_test: tests libenfilade and the commands built on it when something hangs, comes late, changes or is cancelled.
"""README.md lists the negative controls."""
import concurrent.futures
import contextlib
import ctypes
import json
import os
import resource
import shutil
import signal
import socket
import subprocess
import threading
import time
import unittest

import https_host
import libenfilade
import wording
import world
from extra_secrets import HOSTS, ExtraSecrets, variant

SMALL, LARGE, HUGE = b"a second secret", os.urandom(200_000), os.urandom(3_000_000)
HANG_S = 25  # less than the default deadline. tests/bench/deadlines_bench.py measures the half second that enfilade.h promises
DAY_S = 86400
w = secrets = None


def setUpModule():
    global w, secrets
    w = world.World("embedded", mirrors=False)
    secrets = ExtraSecrets(w)
    unittest.addModuleCleanup(w.close)
    for name, secret in (("small", SMALL), ("large", LARGE), ("huge", HUGE), ("changing", b"first"), ("passing", b"first")):
        secrets.seal(name, secret)
    secrets.seal("eastern", SMALL, more=", needs: {avoid_regions: [west]}")


def counted(counter):
    return sum(row["counters"][counter] for node, row in w.status().items() if node != "c1")


class Case(unittest.TestCase):
    def open(self, config=None):
        h = libenfilade.Handle(config or w.config())
        self.addCleanup(h.close)
        return h

    def request(self, h, name="small", kind="unseal", **settings):
        r = libenfilade.Request(h, name, kind)
        self.addCleanup(r.free)
        for what, value in settings.items():
            r.set(what, *(value if isinstance(value, tuple) else [value]))
        return r

    def done(self, h, expected="ok", name="small", **settings):
        r = self.request(h, name, **settings)
        self.assertEqual(r.perform(), expected, r.result.text)
        return r

    def freeze_nodes(self):
        pids = [w.pid(node) for node in world.HSM]
        w.freeze(pids)
        self.addCleanup(w.thaw, pids)

    def returns(self, call):
        """-> what call() returns, which it must without waiting for the default deadline"""
        begin = time.monotonic()
        result = call()
        self.assertLess(time.monotonic() - begin, HANG_S)
        return result

    def spawn(self, arguments, **env):
        process = subprocess.Popen(arguments, env={**w.env, **env}, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def late_tpm(self):
        """-> (a client.yaml whose TPM is not there, what makes it come)"""
        late = w.tmp / f"late-{len(list(w.tmp.glob('late-*')))}"

        def come():
            os.symlink(w.dir / "tpm/tpm.ctrl", f"{late}.ctrl")
            os.symlink(w.dir / "tpm/tpm", late)
        return variant(w, "late", "deadline_s: 1\n", f"path={w.dir}/tpm/tpm", f"path={late}"), come


class Requests(Case):
    def test_several_secrets_of_one_operation_tell_their_generation_and_end(self):
        h = self.open()
        self.assertEqual(set(h.names()), {"unlock-db", *secrets.ids})
        r = self.done(h)
        secret, generation, expires_s = r.take()
        self.assertEqual((secret, generation, r.result.len, len(r.granted()), r.take()), (SMALL, 1, len(SMALL), 4, None))
        self.assertAlmostEqual(expires_s, time.time() + 365 * DAY_S, delta=DAY_S)
        self.assertEqual(self.done(h, name="large").take()[0], LARGE)
        self.assertIn(b"'none'", self.done(h, "not-found", "none").result.text)

    def test_needs_come_from_the_file_and_from_the_request(self):
        h = self.open()
        self.assertEqual(sorted(self.done(h, name="eastern").granted()), ["n2", "n4", "n5", "n7"])
        r = self.done(h, name="eastern", need=("avoid_regions", "east"))
        self.assertEqual(sorted(r.granted()), ["n1", "n3", "n5", "n6"])
        self.assertIn(b"n5", r.result.explanation)
        self.assertFalse(self.done(h, "needs", need=("min_regions", "4")).result.retry)

    def test_a_setter_that_fails_fails_the_request_before_any_walk(self):
        h = self.open()
        r = self.done(h, "usage", need=("colour", "blue"), deadline=0)
        self.assertIn(b"unknown need 'colour'", r.result.text)
        self.assertEqual((r.granted(), r.set("wait", 1), r.start()), ([], "usage", "usage"))
        self.assertIn(wording.NOT_WRITABLE.encode(), self.done(h, "usage", output=ctypes.c_int(999)).result.text)

    def test_a_refusal_says_who_whether_and_when(self):
        result = self.done(self.open(w.config("night")), "time", "unlock-db-night").result
        self.assertEqual((result.stage, result.retry), (b"vault", 1))
        self.assertGreater(result.retry_after_ms, 625)  # the longest first pause of our own: so it is the node's word
        self.assertEqual(w.explain(result.denial_id.decode())["node"], result.node.decode())
        self.doCleanups()
        result = self.done(self.open(w.config("elsewhere")), "network", "unlock-db").result
        self.assertEqual((result.stage, result.retry, result.retry_after_ms), (b"gate", 0, 0))

    def test_deadlines_of_single_calls_count_the_queue(self):
        h = self.open()
        self.done(h)
        self.freeze_nodes()
        result = self.returns(lambda: self.done(h, "deadline", deadline=700).result)
        self.assertTrue(result.retry)
        stuck = [self.request(h, "large") for _ in range(4)]  # as many as one secret may have
        self.assertEqual([self.returns(r.start) for r in stuck], ["pending"] * 4)
        self.assertIn(b"busy with 'large'", self.returns(lambda: self.done(h, "deadline", "large", deadline=300).result.text))
        self.returns(h.close)
        self.assertEqual([self.returns(r.finish) for r in stuck], ["cancelled"] * 4)

    def stuck_request(self, h, name):
        """Starts a request that hangs in reading its chain. Returns the function that ends it."""
        pipe = w.tmp / f"{name}.chain"
        os.mkfifo(pipe)
        r = self.request(h, chain=pipe, deadline=600_000)
        r.start()

        def has_reader():
            with contextlib.suppress(OSError):
                return open(os.open(pipe, os.O_WRONLY | os.O_NONBLOCK), "wb")
        writer = world.until(has_reader, 10, "the request reads its chain")
        self.addCleanup(writer.close)
        return lambda: (writer.close(), r.finish())

    def test_a_request_passes_one_that_hangs_and_both_threads_know_what_it_saw(self):
        own = w.tmp / "stateless"
        subprocess.run(["cp", "-r", secrets.documents, own], check=True)
        h = self.open(variant(w, "stateless", "", "documents: documents\nstate: state\n", f"documents: {own}\n"))
        end = self.stuck_request(h, "first")
        secrets.seal("passing", b"second", 2)
        newer = shutil.copy(secrets.documents / f"envelope-{secrets.ids['passing']}.note", own / "newer.note")
        self.done(h, name="large")  # reads the new file, but shows it to no node
        os.unlink(newer)  # so the first thread can learn of it only from the second
        end()
        self.assertEqual(self.done(h, name="passing").take()[:2], (b"second", 2))

    def test_another_thread_cancels(self):
        def final_releases():
            return sum(row["counters"]["releases"] for node, row in w.status().items() if node in ("n6", "n7"))

        h = self.open(variant(w, "unhurried", "hedge_ms: 10000\n"))
        self.done(h)
        before = final_releases()
        self.freeze_nodes()
        r = self.request(h)
        threading.Timer(0.2, r.cancel).start()
        self.assertEqual((self.returns(r.perform), r.result.retry), ("cancelled", 0))
        w.thaw([w.pid(node) for node in world.HSM])
        self.done(h)
        self.done(h)
        self.assertEqual(final_releases(), before + 2, "the cancelled walk went on")

    def test_a_file_that_hangs(self):
        threads = set(os.listdir("/proc/self/task"))
        h, pipe = self.open(), w.tmp / "hangs.chain"
        os.mkfifo(pipe)
        self.done(h)  # The next request starts from stored documents, and would read the file again after that has failed.
        self.assertIn(b"the chain's file", self.returns(lambda: self.done(h, "deadline", deadline=500, chain=pipe).result.text))
        self.returns(h.close)
        os.close(os.open(pipe, os.O_WRONLY))
        world.until(lambda: set(os.listdir("/proc/self/task")) <= threads, 5, "the thread that hung has ended")

    def test_an_observer_ends_the_walk_before_the_next_stage(self):
        h, before = self.open(), counted("releases")
        r = self.request(h, "unlock-db", chain=w.chain_of("n1", "n3", "n4", "n6"))

        @libenfilade.OBSERVER
        def observer(_, visit):
            time.sleep(0.2)  # in which a walk that did not stand still would go on
            r.cancel()
        r.set("observer", observer, None)
        self.assertEqual((r.perform(), r.granted(), r.take()), ("cancelled", ["n1"], None))
        self.assertEqual(counted("releases"), before + 1)

    def test_the_observers_of_blocking_calls_take_turns(self):
        h, inside, counts = self.open(), [], []

        @libenfilade.OBSERVER
        def observer(*_):
            inside.append(None)
            time.sleep(0.2)  # in which the other walk makes a visit
            counts.append(len(inside))
            inside.pop()
        requests = [self.request(h, name, observer=(observer, None), deadline=1000 * world.LONG_S) for name in ("small", "large")]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            self.assertEqual(list(pool.map(libenfilade.Request.perform, requests)), ["ok", "ok"])
        self.assertEqual(set(counts), {1})

    def test_requests_for_one_descriptor_write_in_their_order(self):
        h, (reading, writing) = self.open(), os.pipe()
        requests = [self.request(h, name, output=ctypes.c_int(writing), deadline=1000 * world.LONG_S) for name in ("huge", "large", "small")]
        os.close(writing)
        self.assertEqual([r.start() for r in requests], ["pending"] * 3)
        with open(reading, "rb") as stream:
            self.assertTrue(stream.read() == HUGE + LARGE + SMALL)

    def test_long_secrets_are_streamed(self):
        h = self.open()
        self.assertIn(b"enf_set_output", self.done(h, "usage", "huge").result.text)
        reading, writing = os.pipe()
        r = self.request(h, "huge", output=ctypes.c_int(writing))
        os.close(writing)
        r.start()
        with open(reading, "rb") as stream:
            self.assertTrue(stream.read() == HUGE)  # its end comes with the request's
        self.assertEqual((r.finish(), r.result.len, r.take()), ("ok", len(HUGE), None))

    def test_an_output_that_is_not_read(self):
        h = self.open()
        reading, writing = os.pipe()
        self.addCleanup(os.close, writing)
        result = self.returns(lambda: self.done(h, "deadline", "huge", output=ctypes.c_int(writing), deadline=6000).result)
        self.assertEqual((b"is the output being read?" in result.text, result.retry), (True, 0))  # another try would write the beginning twice
        os.close(reading)
        self.assertIn(b"Broken pipe", self.done(h, "io", "huge", output=ctypes.c_int(writing)).result.text)

    def test_a_request_waits_for_the_tpm_and_lets_others_pass(self):
        config, come = self.late_tpm()
        h = self.open(config)
        r = self.request(h, wait=libenfilade.FOREVER, deadline=3000)
        r.start()
        world.until(lambda: r.step() and any("trying again" in text for text in r.notices("waiting")), 5, "its first try has failed")
        self.done(h, "needs", need=("min_regions", "4"), deadline=30000)
        come()
        self.assertEqual((r.finish(), r.take()[0]), ("ok", SMALL))


class Changes(Case):
    def watch(self, h, change):
        """-> a watch that has ended by change()"""
        r = self.request(h, "changing", "watch")
        r.start()
        change(r)
        self.assertEqual(r.finish(10 * world.PATIENCE), "ok")
        return r.result

    def test_nothing_changes(self):
        r = self.request(self.open(), "changing", "watch", deadline=1200)
        self.assertEqual((r.perform(), r.result.changed), ("deadline", 0))

    def test_secret_and_certificate_on_disk(self):
        h = self.open()
        self.assertEqual(self.done(h, name="changing").take()[:2], (b"first", 1))
        result = self.watch(h, lambda _: secrets.seal("changing", b"second", 2))
        self.assertEqual((result.changed, result.generation), (libenfilade.CHANGED_SECRET, 2))
        secrets.seal("changing", b"third", 3)
        r = self.done(h, name="changing")
        self.assertEqual((r.take()[:2], r.result.changed), ((b"third", 3), libenfilade.CHANGED_SECRET))

        certificate = w.net / "devices/web-1/device.pem"
        good, connections = certificate.read_bytes(), counted("connections")

        def spoil_then_renew(r):
            certificate.write_text("half written")
            world.until(lambda: r.step() and r.notices("files"), 5, "the damaged file is told of")
            self.assertIn("device.pem", r.notices("files")[0])
            self.done(h, name="changing")
            certificate.write_bytes(good)
            self.assertEqual(w.enfilade("device", "renew", "--id", "web-1", "--network", w.net, config=None).code, 0)
        self.assertEqual(self.watch(h, spoil_then_renew).changed, libenfilade.CHANGED_DEVICE)
        self.done(h, name="changing")
        self.assertGreaterEqual(counted("connections"), connections + 4)  # with the new certificate

    def test_policy_on_disk(self):
        """Of a folder of its own, so that the network does not hear of it."""
        folder = w.tmp / "own"
        subprocess.run(["cp", "-r", secrets.documents, folder], check=True)
        config = variant(w, "own", "", "documents: documents\nstate: state\n", f"documents: {folder}\n")
        h, keys = self.open(config), w.net / "keys"
        self.done(h, name="changing")

        def run(*arguments):
            done = w.enfilade("document", *arguments, config=None)
            self.assertEqual(done.code, 0, done.err)

        def renew(_):
            text, note = w.tmp / "policy.yaml", folder / "policy-db-policy.note"
            text.write_text(note.read_text().partition("\n\n")[0].replace("\nversion: 1\n", "\nversion: 2\n") + "\n")
            run("sign", "--key", keys / "policy.pem", "--name", "quickstart.example/policy", text, text)
            run("sign", "--key", keys / "owner-dba.pem", "--name", "quickstart.example/owner/dba", text, folder / "policy-2.note")
            (folder / "status.note").write_bytes((w.net / "config/status.note").read_bytes())
            run("status", "--config", config, "--key", keys / "status.pem", "--name", "quickstart.example/status", "--out", folder / "status.note")
        self.assertEqual(self.watch(h, renew).changed, libenfilade.CHANGED_POLICY)

    def test_a_watch_keeps_connections_warm(self):
        h, before = self.open(), counted("connections")
        r = self.request(h, kind="watch", warm=(), deadline=6000)
        self.assertEqual((r.perform(), counted("connections")), ("deadline", before + 7))
        self.done(h)
        self.assertEqual(counted("connections"), before + 7)


class Hosts(Case):
    def host(self, case, name="small", config=None, locked=None, **env):
        """locked: the limit of locked memory, which root has to obey too."""
        limits = ["prlimit", f"--memlock={locked}"] if locked else []
        if locked and os.geteuid() == 0:
            limits += ["setpriv", "--bounding-set=-ipc_lock"]
        done = world.execute([*limits, HOSTS / "host", case, config or w.config(), name], {**w.env, **env}, 10)
        self.assertEqual(done.err, "")
        return done.out.splitlines()

    def test_threads_share_a_handle(self):
        self.assertEqual(self.host("threads"), ["0 wrong"])

    def test_pthread_cancel_in_an_observer(self):
        """A cancelled thread leaves ASan's marks on its stack, which ASan takes for an overflow when it removes the thread's signal stack."""
        options = os.environ.get("ASAN_OPTIONS", "") + ":use_sigaltstack=0"
        self.assertEqual(self.host("cancelled", ASAN_OPTIONS=options), ["cancelled ok"])

    def test_longjmp_out_of_an_observer(self):
        self.assertEqual(self.host("jumped"), ["ok"])

    def test_an_exception_through_an_observer(self):
        library, program = os.environ["ENFILADE_LIBRARY"], w.tmp / "throwing"
        subprocess.run(["c++", "-Wall", "-Wextra", "-Wshadow", "-Werror", f"-I{world.TOP}/orchestrator",
                        world.TOP / "tests/integration/library/throwing.cpp",
                        library, f"-Wl,-rpath,{os.path.dirname(library)}", "-o", program], check=True)
        self.assertEqual(world.execute([program, w.config(), "small"], w.env, 10).out, "caught 1, ok\n")

    def test_a_signal_handler_cancels(self):
        self.assertEqual(self.host("signalled"), ["cancelled"])

    def test_a_child_opens_its_own_handle_or_hears_why_not(self):
        during, parent, after = self.host("forked")
        self.assertIn("forked during a walk", during)
        self.assertEqual((parent, after), ("ok", "ok, 4096 kB locked"))

    def test_the_host_decides_over_dumps_and_locked_memory(self):
        core = int(resource.getrlimit(resource.RLIMIT_CORE)[1] != 0)
        untouched = f"failed: dumpable 1, core {core}"
        self.assertEqual(self.host("process"), [untouched, "opened: dumpable 0, core 0", "ok, 4096 kB locked"])
        self.assertEqual(self.host("process", locked=1 << 20, ALLOW="1", LOCKED=str(512 << 10)),
                         [untouched, "opened: dumpable 1, core 0", "ok, 512 kB locked", "again: usage"])
        self.assertEqual(self.host("process", "large", locked=65536, ALLOW="6", LOCKED="0")[1:3],
                         [f"opened: dumpable 1, core {core}", "ok, 0 kB locked"])
        self.assertEqual(self.host("process", locked=65536)[-1], "ok, 32 kB locked")
        self.assertIn("LimitMEMLOCK", self.host("process", locked=16384)[-1])
        self.assertIn("power of two", self.host("process", ALLOW="0", LOCKED="1000000")[0])

    def test_the_environment_allows_swapping(self):
        self.assertIn("(set ENFILADE_ALLOW_SWAP=1)", self.host("process", locked=16384, ENFILADE_ALLOW_SWAP="0")[-1])
        self.assertEqual(self.host("process", locked=16384, ENFILADE_ALLOW_SWAP="1")[-1], "ok, 0 kB locked")

    def test_the_hosts_own_use_of_openssl_has_no_limit(self):
        done = https_host.run(world.TOP / "tests/integration/library/https_program.py", w.config(), "small", w.tmp)
        self.assertEqual(done.out.splitlines(), ["pending errors: 1", "answered: 100", "opened: a second secret and a second secret"], done.err)

    def test_many_long_secrets(self):
        self.assertEqual(self.host("many", "large", locked=8 << 20), [f"20 held, {4096 + 20 * 196} kB locked: ", "ok, 4096 kB locked"])
        held, again = self.host("many", "large", locked=4 << 20)
        self.assertRegex(held, r"^1\d held, 4096 kB locked: no locked memory is left .*LimitMEMLOCK")
        self.assertEqual(again, "ok, 4096 kB locked")

    def test_tss_writes_to_stderr_only_when_asked_to(self):
        with socket.socket(socket.AF_UNIX) as deaf:
            deaf.bind(str(w.tmp / "deaf"))
            config = variant(w, "deaf", "deadline_s: 1\n", f"path={w.dir}/tpm/tpm", f"path={w.tmp}/deaf")
            self.assertEqual(self.host("once", config=config), ["unavailable"])
            self.assertIn("ERROR:tcti", world.execute([HOSTS / "host", "once", config, "small"], {**w.env, "TSS2_LOG": "all+ERROR"}).err)


class Examples(Case):
    def test_poll_goes_on_with_its_own_work(self):
        self.assertEqual(world.execute([HOSTS / "poll", w.config(), "small"], w.env, stdin=b"").out, f"opened {len(SMALL)} bytes\n")
        self.freeze_nodes()
        program = self.spawn([HOSTS / "poll", w.config(), "small"])
        for line in ("hello", "stop"):
            program.stdin.write(f"{line}\n".encode())
            self.assertEqual(world.read_line(program), f"you said: {line}")
        self.assertEqual((program.wait(world.LONG_S), world.read_line(program, errors=True)), (4, "cancelled: the caller cancelled the call"))

    def test_libuv_follows_the_generations(self):
        secrets.seal("followed", b"one")
        program = self.spawn([HOSTS / "libuv", w.config(), "followed"])
        self.assertEqual(world.read_line(program), "holding generation 1")
        secrets.seal("followed", b"two", 2)
        self.assertEqual(world.read_line(program), "holding generation 2")
        program.send_signal(signal.SIGTERM)
        self.assertEqual(program.wait(world.LONG_S), 0)


class Commands(Case):
    def test_needs_and_their_explanation(self):
        done = w.enfilade("open", "small", "--need", "avoid_regions=west", "--need", "min_regions=2", "--explain", "--json")
        self.assertEqual(done.out.encode(), SMALL, done.err)
        self.assertIn("n7", json.loads(done.err)["explanation"])
        self.assertIn("n7", w.enfilade("run", "eastern", "--explain", "--", "true").err)
        self.assertEqual([w.enfilade("open", "small", "--need", need).code for need in ("min_regions=4", "min_regions=x", "x")], [3, 2, 2])
        variant(w, "needy", "needs: {min_regions: 4}\n")
        self.assertEqual([w.enfilade("open", "small", *more, config="needy").code for more in ([], ["--need", "min_regions=1"])], [3, 0])

    def test_wait_for_the_clock(self):
        shift = w.tmp / "shift"
        shift.write_text(f"{-400 * DAY_S} 0".ljust(32))
        config = variant(w, "stateless", "", "state: state\n", "")
        program = self.spawn([world.BIN / "enfilade", "open", "small", "--wait", "--config", config],
                             LD_PRELOAD=os.environ["ENFILADE_SHIFT"], ENFILADE_SHIFT_FILE=str(shift))
        self.assertRegex(world.read_line(program, errors=True), rf"^enfilade: waiting \(clock\): this host's {wording.HOST_CLOCK_BEHIND}")
        with shift.open("r+") as file:
            file.write("0 0".ljust(32))
        self.assertEqual((program.wait(world.LONG_S), program.stdout.read()), (0, SMALL))

    def test_wait_ends_with_its_span_and_at_once_for_a_refusal(self):
        config, _ = self.late_tpm()
        done = self.returns(lambda: w.enfilade("open", "small", "--wait=3s", config=config.stem))
        self.assertEqual(done.code, 4)
        self.assertRegex(done.err, rf"waiting \(unavailable\): .* {wording.DEVICE_MISSING}")
        done = w.enfilade("open", "unlock-db", "--wait", config="elsewhere", seconds=5)
        self.assertEqual((done.code, "waiting" in done.err), (3, False))
        self.assertEqual(w.enfilade("open", "small", "--wait=soon").code, 2)

    def test_exec_leaves_no_process_in_between(self):
        script = 'echo "$$ $(wc -c <&$0) ${TSS2_LOG-unset}"'
        for options, fd, is_same in ((["--exec"], 3, True), (["--exec", "--fd", "7"], 7, True), ([], 3, False)):
            program = self.spawn([world.BIN / "enfilade", "run", "large", "--config", w.config(), *options, "--", "sh", "-c", script, str(fd)])
            pid, length, log = world.read_line(program).split()
            self.assertEqual((int(pid) == program.pid, int(length), log), (is_same, len(LARGE), "unset"))
        self.assertEqual(w.enfilade("run", "small", "--exec", "--", "/nowhere").code, 127)


if __name__ == "__main__":
    unittest.main()
