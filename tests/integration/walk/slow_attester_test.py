#!/usr/bin/python3
# slow_attester_test: a walk waits for the workload's own attester, and blames no node for it. A relay delays the quotes of a software TPM.
import json
import re
import subprocess
import threading
import time
import unittest

import quote_hook
import shared_tpm
import testnet
import world

THROTTLE_S = 10.5  # Google's hosts are reported to block SEV-SNP reports for a little over 10 s
NODES = r"\bn\d\b"
# Fails as often as the file `failures` has lines, and then writes the TPM's evidence.
ATTESTER = """echo >>runs
[ ! -s failures ] || { sed -i 1d failures; echo "the host is busy" >&2; exit 1; }
"$ENFILADE" device evidence --config "$CONFIG" --format "$1" --bind "$(xxd -p -c 64)" --out "$2/made" >/dev/null
mv "$2"/made/* "$2" && rmdir "$2/made"
"""


class SlowAttester(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("slow-attester", tpm=True, mirrors=False, rules=testnet.gate_and_final(gate=testnet.pcr(0, "00" * 32)))
        cls.addClassCleanup(w.close)
        w.localnet("start")
        cls.relay = quote_hook.Relay(w)
        cls.addClassCleanup(cls.relay.server_close)
        cls.addClassCleanup(cls.relay.shutdown)

    def walk(self, deadline_s=60, attester=None):
        """Returns the result, and (stage, result) of each visit."""
        w = self.w
        text = w.config().read_text().replace(w.tcti, self.relay.tcti)
        if attester:
            text = re.sub(r"(?m)^attester:.*\n(?: .*\n)*", f"attester: {json.dumps(attester)}\n", text)
        w.config("slow").write_text(text + f"hedge_ms: 5000\ndeadline_s: {deadline_s}\n")
        done, report = w.walk_once("unlock", "slow", None, ())
        return done, [(visit["stage"], visit["result"]) for visit in report["walk"]["visits"]]

    def delay_first_quote(self, wait):
        waits = [wait]
        self.relay.on_quote = lambda: waits and waits.pop()()

    def hang(self):
        over = threading.Event()
        self.addCleanup(over.set)
        self.relay.on_quote = over.wait

    def assert_opens_without_a_spare(self, done, visits):
        self.assertEqual((done.code, done.out, visits), (0, testnet.SECRET, [(1, "ok"), (2, "ok")]), done.err)

    def test_evidence_may_take_most_of_the_nonces_life(self):
        self.delay_first_quote(lambda: time.sleep(25))
        done, visits = self.walk()
        self.assert_opens_without_a_spare(done, visits)
        self.assertRegex(done.err, r"this workload's attester took 2\d s")
        self.assertNotRegex(done.err, r"after \d{5} ms")

    def test_a_throttle_does_no_harm_while_the_spare_node_is_down(self):
        self.w.localnet("stop", "n2")
        self.addCleanup(self.w.localnet, "start", "n2")
        self.delay_first_quote(lambda: time.sleep(THROTTLE_S))
        done, _ = self.walk()
        self.assertEqual((done.code, done.out), (0, testnet.SECRET), done.err)

    def test_an_attester_that_hangs_is_named(self):
        self.hang()
        done, visits = self.walk(deadline_s=33)
        self.assertEqual((done.code, len(visits)), (4, 1), done.err)
        self.assertRegex(done.err, r"stage gate: own evidence: attester \S+: the TPM gave no answer in 28 s")
        self.assertNotRegex(done.err, NODES)

    def test_the_deadline_says_how_much_of_it_the_attester_took(self):
        self.hang()
        done, visits = self.walk(deadline_s=4)
        self.assertEqual((done.code, len(visits)), (4, 1), done.err)
        self.assertRegex(done.err, r"within 4 s, of which this workload's attester took ([12] s:|[34] s, so raise deadline_s)")

    def test_a_mistake_in_the_attester_ends_the_walk_at_once(self):
        done, visits = self.walk(attester={"kind": "command", "command": [str(self.w.dir / "absent")]})
        self.assertEqual((done.code, len(visits)), (2, 1), done.err)
        self.assertLess(done.seconds, 30)
        self.assertNotRegex(done.err, NODES)

    def start_together(self, count, seconds):
        w = self.w
        with shared_tpm.SharedTpm(w, seconds) as tpm:
            w.config("shared").write_text(re.sub(r"(?m)^deadline_s:.*\n", "", w.config().read_text()).replace(w.tcti, tpm.tcti))
            command = [world.BIN / "enfilade", "run", "--config", w.config("shared"), "--env", "P=unlock", "--", "printenv", "P"]
            programs = [subprocess.Popen(command, env=w.env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) for _ in range(count)]
            for program in programs:
                self.addCleanup(program.kill)
            said = [program.communicate(timeout=600) for program in programs]
        self.assertEqual([err for out, err in said if out != testnet.SECRET + "\n"], [])

    def test_services_that_start_together_all_start(self):
        self.start_together(40, 0.6)

    def test_they_also_start_if_their_quotes_together_outlast_a_nonce(self):
        self.start_together(12, 3)

    def walk_with_failures(self, count, deadline_s):
        home = self.w.dir / f"failures-{count}"
        home.mkdir()
        (home / "failures").write_text("x\n" * count)
        script = f"cd {home}; ENFILADE={world.BIN}/enfilade CONFIG={self.w.config()}\n{ATTESTER}"
        (home / "attester").write_text(script)
        done, visits = self.walk(deadline_s, attester={"kind": "command", "command": ["sh", "-e", str(home / "attester")]})
        return done, visits, (home / "runs").stat().st_size

    def test_a_temporary_failure_is_tried_again_for_the_same_node(self):
        done, visits, runs = self.walk_with_failures(5, 60)
        self.assert_opens_without_a_spare(done, visits)
        self.assertEqual(runs, 6)

    def test_a_lasting_failure_names_no_node(self):
        done, visits, runs = self.walk_with_failures(99, 4)
        self.assertEqual((done.code, len(visits)), (4, 1), done.err)
        self.assertGreater(runs, 1)
        self.assertRegex(done.err, "stage gate: own evidence: .*the host is busy")
        self.assertNotRegex(done.err, NODES)


if __name__ == "__main__":
    unittest.main()
