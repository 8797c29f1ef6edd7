#!/usr/bin/python3
# one_flight_test: a visit needs no Challenge, members share quotes, and a walk falls back where that would not be safe.
"""Each stage asks for another PCR of a software TPM. The nodes run on a fake clock.

A workload waits half a second for a slow member, and then makes another quote or connection, which rightly changes the counts.
So the workloads' timers stand still, and the counts are the same on a busy machine."""
import concurrent.futures
import json
import re
import shutil
import struct
import threading
import time
import unittest

import quote_hook
import testnet
import tpm_checks
import world
from enfilade_ref import documents
from enfilade_ref.client import Client
from warm_walks import Coprocess

STAGES = testnet.stages(*(testnet.stage(name, testnet.all_of(testnet.ENROLLED, testnet.pcr(index, "00" * 32)), need)
                          for name, index, need in (("gate", 13, 1), ("vault", 14, 2), ("final", 15, 1))))
PER_WALK = "quotes: per_walk\n" + STAGES
SEALED_TO = ["gate:1:n1", "vault:2:n2,n3,n4", "final:1:n5"]
ASKED = ("n1", "n2", "n3", "n5")
QUOTE_WAIT_NS = 510_000_000  # just over SHARED_QUOTES_WAIT_MS


class OneFlight(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = testnet.Network("flight", 5, mirrors=False, tpm=True, fake_clock=True, rules=STAGES, sealed_to=SEALED_TO)
        cls.addClassCleanup(w.close)
        w.publish(w.sign_policy(PER_WALK, name="once", operations=["once"]))
        w.new_status()
        w.add_secret("once")
        w.seal(name="once", policy=w.served / "policy-once.note")
        w.make_patient()
        w.localnet("start")
        cls.reference = Client(w.config())
        cls.reference.fetch("unlock")
        cls.clock = w.dir / "stop-clock"
        cls.clock.touch()
        cls.env = w.env | {"LD_PRELOAD": str(world.SHIMS / "libstop_clock.so"), "ENFILADE_STOP_CLOCK": str(cls.clock)}
        cls.start_counting_tpm()

    @classmethod
    def start_counting_tpm(cls):
        w = cls.w
        cls.tpm = cls.enterClassContext(quote_hook.Relay(w))
        text, found = re.subn(r"(?m)^state: .*", f"state: {w.dir}/counted-state", w.config().read_text())
        assert found == 1, text
        w.config("counted").write_text(text.replace(w.tcti, cls.tpm.tcti))

    def setUp(self):
        shutil.rmtree(self.w.dir / "counted-state", ignore_errors=True)  # it remembers which members were slow
        self.stop_clock(time.monotonic_ns())

    def stop_clock(self, at_ns):
        self.stopped_ns = at_ns
        with open(self.clock, "r+b") as file:
            file.write(struct.pack("q", at_ns))

    def counters(self, nodes):
        rows = self.w.status()
        return {name: sum(rows[node]["counters"][name] for node in nodes) for name in ("challenges", "releases")}

    def count(self, walk, during=None):
        """Returns how many quotes, Challenges and releases the walk took. `during` maps a quote's number to a function."""
        quotes = []

        def on_quote():
            quotes.append(1)
            if during and len(quotes) in during:
                during[len(quotes)]()
        self.tpm.on_quote = on_quote
        before = self.counters(self.w.nodes)
        walk()
        after = self.counters(self.w.nodes)
        return {"quotes": len(quotes), **{name: after[name] - before[name] for name in after}}

    def running_program(self, name):
        """Returns a function that opens the secret on the connections that the program has kept from its first walk."""
        program = Coprocess([world.PROGRAMS / "warm_walks", self.w.config("counted"), name], self.env)
        self.addCleanup(program.close)
        self.count(lambda: program.ask(1))
        return lambda: program.ask(1)

    def new_process(self, name):
        done = world.execute([world.BIN / "enfilade", "open", name, "--config", self.w.config("counted")], self.env)
        self.assertEqual((done.code, done.out), (0, testnet.SECRET), done.err)

    def connection_with_nonce(self, session, node):
        connection = session.connect(node)
        self.addCleanup(connection.close)
        session.ask_for_nonce(connection, session.begin(node, 1, 1))
        return connection

    def let_nonces_expire(self, witnesses):
        self.w.status()  # every node has then finished its answer to the witness, and set that connection's deadline
        self.w.jump(35)
        for connection in witnesses:  # a node renews the nonces of all its connections at once
            self.assertEqual(connection.receive_any()[0], "Nonce")

    def reference_session(self):
        chain = self.w.run("chain", "generate", "--operation=unlock", config="client").out
        return self.reference.session("unlock", chain=documents.parse(chain.encode()))

    def test_a_new_process_gets_its_nonces_with_the_handshakes(self):
        self.assertEqual(self.count(lambda: self.new_process("unlock")), {"quotes": 3, "challenges": 0, "releases": 4})

    def test_one_quote_for_each_stage(self):
        walk = self.running_program("unlock")
        self.assertEqual(self.count(walk), {"quotes": 3, "challenges": 0, "releases": 4})
        tpm_checks.assert_checked(self.w, "plain", ASKED)

    def test_one_quote_for_the_walk_has_the_registers_of_every_stage(self):
        walk = self.running_program("once")
        self.assertEqual(self.count(walk), {"quotes": 1, "challenges": 0, "releases": 4})
        tpm_checks.assert_checked(self.w, "once", ASKED)

    def test_the_quote_does_not_wait_long_for_a_member_that_does_not_connect(self):
        silent, has_second_quote = [self.w.pid("n3")], threading.Event()

        def walk():
            self.w.freeze(silent)
            with concurrent.futures.ThreadPoolExecutor() as pool:
                opened = pool.submit(self.new_process, "unlock")
                # Time may pass before the wait has begun, so it passes up to four times. That is too little to give n3 up.
                for patience_s in (1, 3, 9, 27):
                    if not has_second_quote.wait(patience_s):
                        self.stop_clock(self.stopped_ns + QUOTE_WAIT_NS)
                has_second_quote.wait(30)
                self.w.thaw(silent)
                opened.result()
        self.assertEqual(self.count(walk, during={2: has_second_quote.set}), {"quotes": 4, "challenges": 0, "releases": 4})

    def test_a_program_that_was_idle_has_fresh_nonces(self):
        walk, session = self.running_program("unlock"), self.reference_session()
        self.let_nonces_expire([self.connection_with_nonce(session, node) for node in ASKED])
        self.assertEqual(self.count(walk), {"quotes": 3, "challenges": 0, "releases": 4})

    def test_an_expired_nonce_is_answered_with_a_challenge(self):
        session = self.reference_session()
        connection = self.connection_with_nonce(session, "n1")
        old = connection.nonce
        self.let_nonces_expire([connection])
        begin = session.begin("n1", 1, 1)
        attest = session.attest(session.bind(connection, begin, old))
        self.assertEqual(session.ask_at_once(connection, begin, old, attest)[0], "Challenge")

    def test_nonces_that_expire_during_the_quote_cost_further_quotes(self):
        counted = self.count(self.running_program("once"), during={1: lambda: self.w.jump(31)})
        self.assertEqual(counted, {"quotes": 5, "challenges": 4, "releases": 4})

    def remarks(self, *arguments):
        report = json.loads(self.w.run("policy", *arguments, "--json", code=None).out)
        return [remark["topic"] for remark in report["remarks"] if remark["code"] == "quotes"]

    def test_lint_and_diff_say_what_one_quote_gives_up(self):
        strict, loose = self.w.dir / "strict.yaml", self.w.dir / "loose.yaml"
        strict.write_text(self.w.policy_text(STAGES))
        loose.write_text(self.w.policy_text(PER_WALK, version=2))
        self.assertEqual(self.remarks("lint", strict), [])
        self.assertEqual(self.remarks("lint", loose), ["factors"])
        self.assertEqual(self.remarks("diff", strict, loose), ["weaker"])
        self.assertEqual(self.remarks("diff", loose, strict), ["stricter"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
