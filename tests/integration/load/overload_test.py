#!/usr/bin/python3
# overload_test: tests what nodes do and log with bad files, too many unauthenticated peers, lost nodes and a hanging disk.
import contextlib
import re
import socket
import subprocess
import unittest

import failing
import testnet
import wording
import world
from enfilade_ref import wire

HANDSHAKES, LINES = 600, 10


class Overload(unittest.TestCase):
    def setUp(self):
        self.w = testnet.Network("crowds", fake_clock=True)
        self.addCleanup(self.w.close)
        self.folder = self.w.net / "nodes/n3/documents"  # every walk needs n3
        self.envelope = next(self.w.net.glob("config/envelope-*.note")).read_text().partition("\n\n")[0] + "\n"
        self.sign = testnet.signer(self.w.net / "keys/owner-dba.pem", "year.example/owner/dba")

    def opens(self):
        world.until(lambda: self.w.enfilade("open", "unlock").out == "open sesame", 10, "the secret opens")

    def status_says(self, words, code):
        def says():
            done = self.w.enfilade("network", "status")
            return words in done.out and done.code == code
        world.until(says, 15, f"network status says '{words}' and ends with {code}")

    def logs(self, node, words):
        world.until(lambda: re.search(words, self.w.log(node)), 10, f"{node} logs '{words}'")

    def test_files_that_cannot_be_taken_stop_no_start(self):
        files = {"empty.note": "", "half.note": self.sign(self.envelope)[:400],
                 "early.note": self.sign(self.envelope.replace("policy: plain", "policy: later"))}
        for name, text in files.items():
            (self.folder / name).write_text(text)
        self.w.localnet("start")
        self.opens()
        for name in files:
            self.assertIn(name, self.w.log("n3").partition("ready: ")[0])
            self.status_says(f"skipped: {self.folder / name}", 0)
        checked = world.execute([world.BIN / "enfilade-node", "check", "--config", self.folder.parent / "node.yaml"], self.w.env)
        self.assertEqual(checked.code, 2)
        for name in files:
            (self.folder / name).unlink()
        world.until(lambda: self.w.status()["n3"]["left_out"] == [], 10, "nothing is left out any more")

    def test_a_node_that_refuses_everybody_says_why_and_the_signers_were_warned(self):
        bears_none = "policy plain tolerates no node failure: a confirmed entry needs 2 of its node's mirrors and has 2"
        self.assertIn(bears_none, self.w.init_result.err)
        sign = ["document", "sign", "--key", self.w.net / "keys/status.pem", "--name", "other", self.w.net / "config/policy-plain.note",
                self.w.tmp / "signed"]
        self.assertIn(bears_none, self.w.run(*sign, "--config", self.w.config()).err)
        self.assertIn("tolerates one node failure with 4 or more nodes", self.w.run(*sign).err)

        self.w.localnet("start")
        self.status_says(f"the network tolerates 0 {wording.MORE_FAILURES}", 0)
        self.w.localnet("stop", "n1")
        self.w.localnet("token-start", "n1")
        journal = self.w.tmp / "journal"
        with open(journal, "wb") as file:
            env = {**self.w.env, "JOURNAL_STREAM": f"{journal.stat().st_dev}:{journal.stat().st_ino}"}
            node = subprocess.Popen([world.BIN / "enfilade-node", "run", "--config", self.w.net / "nodes/n1/node.yaml"], stderr=file, env=env)
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)

        def hears(line):
            world.until(lambda: re.search(line, journal.read_text(), re.M), 10, f"the journal has '{line}'")
        hears("^<6>.* ready: ")
        self.w.localnet("stop", "n2")
        hears(f"^<3>.* {wording.REFUSES_ALL}: the policy asks for confirmed entries")
        self.assertIn(f"1 of the 2 {wording.REQUIRED_MIRRORS}", self.w.status()["n1"]["refuses"])
        self.status_says(wording.ONE_FAILURE_TOO_MANY, 4)
        self.w.localnet("start", "n2")
        hears("^<6>.* serves workloads again")
        self.w.run("document", "status", "--network", self.w.net, "--halt-node", "n1")
        hears(f"^<4>.* {wording.REFUSES_ALL}: this node is halted")
        self.assertEqual(journal.read_text().count(f"{wording.REFUSES_ALL}: the policy"), 1)

    def test_a_disk_that_hangs_keeps_nobody_waiting(self):
        order = failing.Order(self.w)
        self.w.localnet("start", env=failing.environment(self.w, "n3"))
        self.opens()
        line = world.Line(self.w, "n3")
        self.addCleanup(line.close)

        def begin():
            line.socket.sendall(wire.frame("Begin", {"network": "another"}))  # its denial waits for the disk
            return line.read(int.from_bytes(line.read(4), "big"))
        storage = wire.frame("Deny", {"code": 43})[4:]
        order.set(failing.HANG)
        self.assertEqual(begin(), storage)  # one that waits
        self.assertEqual(begin(), storage)  # and one that comes later
        self.status_says("the disk has not answered", 4)
        self.logs("n3", f"error .* {wording.REFUSES_ALL}: .* the disk has not answered")
        order.set()
        self.opens()

    def test_strangers_are_limited_by_address(self):
        def is_heard(port, source):
            """A malformed hello gets an alert; who is turned away gets nothing."""
            with socket.create_connection((self.w.address("n3"), port), world.LONG_S, (f"{self.w.subnet}.{source}", 0)) as stranger:
                with contextlib.suppress(ConnectionError):
                    stranger.sendall(bytes.fromhex("16030100050100000100"))
                    return stranger.recv(1) != b""
            return False
        self.w.localnet("start")
        for port in (7600, 7700):
            turned_away = next((i for i in range(4 * HANDSHAKES) if not is_heard(port, 200) and i >= HANDSHAKES), None)
            self.assertIsNotNone(turned_away, port)
            self.assertTrue(is_heard(port, 201), port)
        self.assertLess(self.w.log("n3").count(f"{self.w.subnet}.200"), 3 * LINES)
        self.opens()

    def test_the_copy_of_a_departed_member_goes(self):
        roster = (self.w.net / "config/roster.note").read_text().partition("\n\n")[0] + "\n"

        def publish(version, text, *options):
            note = self.w.tmp / "roster.note"
            note.write_text(text.replace("\nversion: 1\n", f"\nversion: {version}\nretention_days: 1\n"))
            for key in ("roster", "root-a", "root-b"):
                self.w.run("document", "sign", "--key", self.w.net / f"keys/{key}.pem", "--name", f"year.example/{key.replace('-', '/')}", note, note)
            self.w.run("network", "publish", self.w.net, note, *options)
            self.w.run("document", "status", "--network", self.w.net, *options)

        def held():
            with wire.Control(self.w.state("n1") / "control") as control:
                return {peer["node"]: (peer["state"], peer["held"] > 0) for peer in control.ask("AuditGet", {}, "Audit")["peers"]}.get("n2")
        self.w.localnet("start")
        world.until(lambda: held() == ("connected", True), 10, "n1 holds n2's log")
        self.w.localnet("stop", "n2")
        publish(2, re.sub(r"  - name: n2\n(    .*\n)*", "", roster))
        world.until(lambda: held() == ("gone", True), 10, "n2 has left")
        for _ in range(45):  # hours
            self.w.jump(3600)
            with contextlib.suppress(world.Late):
                world.within(lambda: held() is None, 0.1, "its copy is gone")
        self.logs("n1", "n2 left the roster .* deleted the copy")
        self.assertIsNone(held())
        publish(3, roster, "--allow-outage")  # as the third node, n2 raises the quorum before it serves
        self.w.localnet("start", "n2")
        world.until(lambda: held() == ("connected", True), 20, "n1 holds n2's log again")
        world.until(lambda: self.w.enfilade("audit", "verify").code == 0, 10, "all copies agree")


if __name__ == "__main__":
    unittest.main(verbosity=2)
