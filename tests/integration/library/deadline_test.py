#!/usr/bin/python3
# deadline_test: a walk and the close after it return while something still hangs or is missing, and the error names the cause.
import datetime
import json
import os
import resource
import signal
import subprocess
import time
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import serialization

import wording
import world
from embed_test import Workload
from story import story
from tpm_relay import Relay

SHIFT = os.environ["ENFILADE_SHIFT"]
DEADLINE_S = 2
HANG_S = 25  # less than the default deadline. tests/bench/deadlines_bench.py measures the half second that enfilade.h promises
LEFT_MAX = 4  # threads that may hang in a TPM's calls
DAY_S = 86400


def threads():
    return len(os.listdir("/proc/self/task"))


def full_disk():
    """Nothing can be written to files any more."""
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (0, 0))


@story
class DeadlineTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = world.World("deadline")
        cls.addClassCleanup(cls.w.close)
        cls.chain = cls.w.chain_of("n1", "n3", "n4", "n6")
        cls.short = cls.configure("short", f"deadline_s: {DEADLINE_S}\n")
        cls.tpm = int((cls.w.dir / "tpm/tpm.pid").read_text())
        cls.nodes = [cls.w.pid(node) for node in world.HSM]

    @classmethod
    def configure(cls, name, more="", old="", new=""):
        cls.w.config(name).write_text(cls.w.config().read_text().replace(old, new) + more)
        return cls.w.config(name)

    def frozen(self, pids):
        self.w.freeze(pids)
        self.addCleanup(self.w.thaw, pids)

    def gives_up(self, workload, name, *words):
        """One walk that cannot be, and enf_close."""
        begin = time.monotonic()
        self.assertEqual(workload.unseal()[0], name)
        text = workload.lib.enf_error(workload.enf).decode()
        workload.close()
        self.assertLess(time.monotonic() - begin, HANG_S, text)
        for word in words:
            self.assertIn(word, text)

    def opens(self, **how):
        done = self.w.enfilade("open", "unlock-db", **how)
        self.assertEqual(done.code, 0, done.err)
        return done

    # ---- what hangs

    def step_1_a_tpm_that_hangs_at_the_start(self):
        """Its calls stay behind, a few at most; they end when the TPM goes on."""
        before = threads()
        self.frozen([self.tpm])
        for _ in range(LEFT_MAX):
            self.gives_up(Workload(self.short, self.chain), "deadline", "TPM", str(self.w.dir / "tpm"))
        self.gives_up(Workload(self.short, self.chain), "unavailable", "have not returned")
        self.assertLessEqual(threads(), before + LEFT_MAX)
        self.w.thaw([self.tpm])
        world.until(lambda: threads() <= before, 10, "the calls that hung have ended")
        self.opens()

    def step_1_a_tpm_that_hangs_in_the_middle(self):
        workload = Workload(self.short, self.chain)
        self.assertEqual(workload.unseal()[0], "ok")
        self.frozen([self.tpm])
        self.assertEqual(workload.unseal()[0], "deadline")
        self.w.thaw([self.tpm])
        self.assertEqual(workload.unseal()[0], "ok")  # the same handle goes on
        self.w.freeze([self.tpm])
        self.gives_up(workload, "deadline", "TPM")

    def step_1_a_quote_that_arrives_while_the_program_exits(self):
        """The abandoned thread then hashes the PCRs with OpenSSL."""
        relay = Relay(self.w.dir / "relay", self.w.dir / "tpm/tpm")
        self.addCleanup(relay.close)
        relay.slow_down(3000)  # the time in which the test freezes it
        config = self.configure("relayed", f"deadline_s: {2 * DEADLINE_S}\n", f"path={self.w.dir}/tpm/tpm", f"path={relay.dir}/tpm")
        programs = {"command": ([world.BIN / "enfilade", "open", "unlock-db", "--config", config], 4),
                    "library": ([f"{os.environ['ENFILADE_HOSTS']}/host", "once", config, "unlock-db"], 0)}

        for name, (command, exit_code) in programs.items():
            with self.subTest(name):
                quotes = relay.quotes()
                program = subprocess.Popen(command, env={**self.w.env, "LD_PRELOAD": os.environ["ENFILADE_LATE_EXIT"]},
                                           stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
                self.addCleanup(program.kill)
                world.until(lambda: relay.quotes() > quotes, 10, "the TPM is asked for a quote")
                self.w.freeze([relay.process.pid])
                self.assertIn("the exit handlers have run\n", program.stderr)
                self.assertGreater(len(os.listdir(f"/proc/{program.pid}/task")), 1)

                self.w.thaw([relay.process.pid])
                _, errors = program.communicate(timeout=world.LONG_S)
                self.assertEqual(program.returncode, exit_code, errors)

    def step_2_nodes_that_hang(self):
        self.frozen(self.nodes)
        self.gives_up(Workload(self.short, self.chain), "deadline", "stage gate", "n1: no connection yet")

    def step_2_nodes_that_hang_when_they_are_known(self):
        workload = Workload(self.short, self.chain)
        self.assertEqual(workload.unseal()[0], "ok")
        self.frozen(self.nodes)
        self.gives_up(workload, "deadline", "stage gate", "n1: connected, but has not answered")

    def step_2_others_are_asked_in_time(self):
        self.frozen([self.w.pid("n1"), self.w.pid("n3")])
        self.opens(config="short")

    def step_3_a_configuration_server_that_hangs_stops_nobody(self):
        self.frozen([self.w.pid("c1")])
        workload = Workload(self.short, self.chain)
        self.assertEqual(workload.unseal()[0], "ok")
        workload.close()

    def step_3_all_hang_and_documents_are_missing(self):
        few = self.w.dir / "few"
        few.mkdir()
        for name in ("root", "roster"):
            (few / f"{name}.note").write_bytes((self.w.net / f"config/{name}.note").read_bytes())
        config = self.configure("new", f"deadline_s: {DEADLINE_S}\n", "documents: documents\nstate: state\n", f"documents: {few}\n")
        self.frozen([self.w.pid("c1"), *self.nodes])
        self.gives_up(Workload(config, self.chain), "deadline", "documents from c1")

    # ---- what does not exist yet

    def step_4_no_network_yet(self):
        done = world.execute(["unshare", "--net", "--map-root-user", world.BIN / "enfilade", "open", "unlock-db", "--config", self.short],
                             self.w.env)
        self.assertEqual((done.code, done.out), (4, ""), done.err)
        self.assertGreaterEqual(done.seconds, DEADLINE_S)  # it may come
        self.assertLess(done.seconds, HANG_S)
        self.assertIn("unreachable", done.err.splitlines()[-1])
        self.assertEqual(done.err.count("stage gate: n1:"), 1, done.err)  # and again only in the error

    def step_4_a_tpm_that_comes_late(self):
        late = self.w.dir / "late"
        config = self.configure("late", "", f"path={self.w.dir}/tpm/tpm", f"path={late}")
        program = subprocess.Popen([world.BIN / "enfilade", "open", "unlock-db", "--config", config], env=self.w.env,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        try:
            self.assertIn(f"{late} {wording.DEVICE_MISSING}", world.read_line(program, errors=True))
            os.symlink(self.w.dir / "tpm/tpm.ctrl", f"{late}.ctrl")
            os.symlink(self.w.dir / "tpm/tpm", late)
            secret, errors = program.communicate(timeout=world.LONG_S)
            self.assertEqual((program.returncode, len(secret) > 0), (0, True), errors)
        finally:
            program.kill()
            program.communicate()

    # ---- what should be heard

    def shifted(self, seconds, *options):
        return world.execute([world.BIN / "enfilade", "open", "unlock-db", "--config", self.short, *options],
                             {**self.w.env, "LD_PRELOAD": SHIFT, "ENFILADE_SHIFT_S": str(seconds)})

    def step_5_a_clock_that_is_wrong(self):
        for seconds, words in ((-400 * DAY_S, wording.HOST_CLOCK_BEHIND), (400 * DAY_S, "expired by this host's clock")):
            done = self.shifted(seconds)
            self.assertIn(done.code, (3, 4), done.err)
            self.assertIn(words, done.err.splitlines()[-1])
            self.assertIn("set the clock", done.err.splitlines()[-1])

    def step_5_what_ends_soon_is_said_once(self):
        """Nodes have no valid certificate at that time: it is said all the same, before the walk fails."""
        status, report = self.w.document("status"), self.w.tmp / "soon.json"
        done = self.shifted(int(status["expires"] / 1000 - time.time()) - 600, "--report", report)
        self.assertEqual(done.err.count("the status document, version"), 1, done.err)
        notice, = [n for n in json.loads(report.read_text())["notices"] if n["what"] == "status"]
        self.assertEqual((notice["severity"], notice["when_s"]), (3, status["expires"] // 1000))

    def certify_again(self, pem, left):
        """The same certificate, made a year ago, with so much time left."""
        old, ca = x509.load_pem_x509_certificate(pem), self.w.net / "ca"
        key = serialization.load_pem_private_key((ca / "device-ca.key").read_bytes(), None)
        end = datetime.datetime.now(datetime.timezone.utc) + left
        new = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), x509.random_serial_number(),
                                      end - datetime.timedelta(days=365), end, list(old.extensions))
        return new.sign(key, old.signature_hash_algorithm).public_bytes(serialization.Encoding.PEM)

    def step_5_a_device_certificate_that_ends_soon(self):
        short = self.w.dir / "ends-soon.pem"
        short.write_bytes(self.certify_again((self.w.net / "devices/web-1/device.pem").read_bytes(), datetime.timedelta(hours=10)))
        self.configure("ends", "", "../devices/web-1/device.pem", str(short))
        done = self.opens(config="ends")
        self.assertRegex(done.err, f"^enfilade: urgent: {wording.WORKLOAD_CERTIFICATE} web-1 expires at .*`enfilade device renew`\n$")

    def step_6_a_full_disk_prevents_nothing(self):
        state = self.w.dir / "new-state"
        config = self.configure("full", "", "state: state", f"state: {state}")
        done = subprocess.run([world.BIN / "enfilade", "open", "unlock-db", "--json", "--config", config], env=self.w.env,
                              capture_output=True, preexec_fn=full_disk, check=False, timeout=world.LONG_S)
        self.assertEqual((done.returncode, done.stdout != b""), (0, True), done.stderr)
        notice, = json.loads(done.stderr)["notices"]
        self.assertEqual((notice["what"], notice["name"]), ("state", str(state)))
        self.assertEqual([path for path in state.rglob("*") if not path.is_dir()], [])

    # ---- what cannot be

    def step_7_nothing_is_no_secret(self):
        """Refused when it is sealed: whoever opens it would start with nothing. Nothing is left behind."""
        out, payload, keys = self.w.tmp / "empty.note", self.w.tmp / "empty.payload", self.w.net / "keys"
        for given, words in (("/dev/null", "it is empty"), (self.w.tmp, "Is a directory")):
            done = self.w.enfilade("seal", "--operation", "unlock-db", "--policy", self.w.net / "config/policy-db-policy.note",
                                   "--stage", "gate:1:n1,n2", "--stage", "vault:2:n3,n4,n5", "--stage", "final:1:n6,n7",
                                   "--owner-key", keys / "owner-dba.pem", "--in", given, "--out", out, "--payload", payload,
                                   "--new")
            self.assertEqual(done.code, 2, done.err)
            self.assertIn(words, done.err)
            self.assertFalse(out.exists() or payload.exists())

    def step_7_output_that_cannot_be(self):
        with open("/dev/full", "wb") as full:
            done = subprocess.run([world.BIN / "enfilade", "open", "unlock-db", "--config", self.short], env=self.w.env, stdout=full,
                                  stderr=subprocess.PIPE, text=True, check=False, timeout=world.LONG_S)
        self.assertEqual((done.returncode, done.stderr.count("\n")), (1, 1), done.stderr)
        self.assertIn("descriptor 1: No space left on device", done.stderr)
        done = self.w.enfilade("open", "unlock-db", "--report", "/nonexistent/report.json")
        self.assertEqual((done.code, done.out), (2, ""), done.err)  # before anything is asked for


if __name__ == "__main__":
    unittest.main()
