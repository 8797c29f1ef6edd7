#!/usr/bin/python3
# renew_test: tests `enfilade renew` as a timer or a container runs it: with some keys, with all, and with none.
"""Negative controls: it fails for a node that does not pass on a root-signed version, and for a run that stops at the first refusal."""
import re
import shutil
import signal
import subprocess
import unittest

import wording
from testnet import DAY, Network
from world import BIN, execute, read_line, until

OPERATOR = """enfilade: client/v1
network: year.example
root: config/root.note
root_hash: {root_hash}
documents: config
"""


class Renew(unittest.TestCase):
    def setUp(self):
        self.w = Network("renew", fake_clock=True)
        self.addCleanup(self.w.close)
        root_hash = re.search(r"root_hash: (\w+)", self.w.config().read_text())[1]
        self.operator = self.w.net / "operator.yaml"
        self.operator.write_text(OPERATOR.format(root_hash=root_hash))
        self.keys = self.w.dir / "keys"
        self.keys.mkdir()

    def hold(self, *roles):
        for role in roles:
            shutil.copy(self.w.net / f"keys/{role}.pem", self.keys)

    def renew(self, *more):
        return execute([BIN / "enfilade", "renew", "--config", self.operator, "--keys", self.keys, *more], self.w.env)

    def version(self, name):
        return int(re.search(rb"\nversion: (\d+)\n", (self.w.net / f"config/{name}.note").read_bytes())[1])

    def test_who_holds_the_status_key_alone(self):
        none = self.renew()
        self.assertEqual(none.code, 2, none.err)
        self.assertIn("put the signing keys there", none.err)
        self.hold("status")
        before = self.version("status")
        early = self.renew()
        self.assertEqual((early.code, self.version("status")), (0, before), early.err)
        self.assertIn(wording.NOTHING_DUE, early.err)
        for _ in range(2):  # so that more than two days are always left
            self.w.jump(DAY // 2 - 3600)
            before += 1
            self.assertEqual((self.renew().code, self.version("status")), (0, before))
        self.w.jump(10 * DAY)  # nobody came for ten days: the status has expired, and is gone on from
        late = self.renew()
        self.assertEqual((late.code, self.version("status")), (0, before + 1), late.err)
        self.w.jump(7 * DAY)  # the roster is past half of its time, and another's to sign
        self.assertEqual(self.version("roster"), 1)
        other = self.renew()
        self.assertEqual((other.code, self.version("status"), self.version("roster")), (4, before + 2, 1), other.err)
        self.assertRegex(other.err, rf"roster, version 1, expires at \S+, and renewing it {wording.NEEDS_SIGNATURE} 1 more of year.example/roster")
        self.hold("roster", "inventory")
        whole = self.renew()
        self.assertEqual((whole.code, self.version("status"), self.version("roster")), (0, before + 3, 2), whole.err)

    def test_one_that_cannot_be_renewed_stops_no_other(self):
        """The policy's next version does not know the envelope's owner; half a year later the envelope is due."""
        self.hold("status", "policy", "owner-dba")
        other = self.w.dir / "other.pem"
        vkey = self.w.run("document", "key", "--name", "year.example/owner/new", other).out.strip()
        path = self.w.net / "config/policy-plain-2.note"
        first = self.w.net / "config/policy-plain.note"
        text = re.sub(r"owners: \[.*\]", f"owners: [{vkey}]", first.read_text().partition("\n\n")[0] + "\n")
        path.write_text(text.replace("version: 1\n", "version: 2\n", 1))
        for key, name in ((self.keys / "policy.pem", "policy"), (other, "owner/new")):
            self.w.run("document", "sign", "--key", key, "--name", f"year.example/{name}", path, path)
        self.w.jump(200 * DAY)
        before = self.version("status")
        done = self.renew()
        self.assertRegex(done.err, f"envelope.* {wording.CANNOT_BE_RENEWED}: policy plain .* does not list the envelope's owner")
        self.assertEqual((done.code, self.version("status")), (4, before + 1), done.err)

    def test_who_was_away_while_a_halt_was_lifted(self):
        """Every status after the lifted one has the status key's signature alone, and was renewed by the timer. n3 needs the lifted one."""
        self.hold("status")
        sign = ("document", "status", "--config", self.operator, "--key", self.keys / "status.pem", "--name", "year.example/status", "--out",
                self.w.net / "config/status.note")
        self.w.localnet("start")
        self.w.run(*sign, "--halt-network")
        self.w.spread()
        self.w.localnet("stop", "n3")
        self.w.run(*sign, "--lift-halts", "--root-key", self.w.net / "keys/root-a.pem", "--root-key", self.w.net / "keys/root-b.pem")
        lifted = (self.w.net / "config/status.note").read_bytes()
        for _ in range(2):
            self.w.jump(2 * DAY)
            done = self.renew()
            self.assertEqual(done.code, 0, done.err)
            self.assertIn("renewed status", done.err)
            self.assertEqual((self.w.net / "config/status-step.note").read_bytes(), lifted)
        self.w.localnet("start", "n3")
        self.w.spread()
        until(lambda: self.w.enfilade("open", "unlock").out == "open sesame", 10, "n3 opens its stage")

    def test_for_ever(self):
        self.hold("status")
        loop = subprocess.Popen([BIN / "enfilade", "renew", "--config", self.operator, "--keys", self.keys, "--every", "12h"],
                                env=self.w.env, stderr=subprocess.PIPE)
        try:
            self.assertIn(wording.NOTHING_DUE, read_line(loop, errors=True))
            self.w.jump(2 * DAY)
            loop.send_signal(signal.SIGHUP)
            self.assertIn("renewed status", read_line(loop, errors=True))
            loop.send_signal(signal.SIGTERM)
            self.assertEqual(loop.wait(60), 0)
        finally:
            loop.kill()
            loop.communicate()


if __name__ == "__main__":
    unittest.main(verbosity=2)
