#!/usr/bin/python3
# python_walk_test: two Python clients, which share no code with ours, walk a whole chain against running nodes, and get the secret.
"""Negative control: both the reference client and the nodes refuse a link with one flipped bit."""
import re
import sys
import unittest

import load
import world
from enfilade_ref import client
from enfilade_ref.refuse import Refused
from enfilade_ref.th import sha256
from story import story

PROGRAM = world.TOP / "tests/vectors/python/enfilade-ref"
PARTS = ("body", "entry", "receipt")
REFUSED = "link|signature|proof"  # the same words for us and for the nodes


def flipped(data, part):
    """One bit: in the middle; of a receipt in the letters of its last signature that count."""
    at = len(data) // 2 if part != "receipt" else len(data) - 20
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1:]


class Walker(client.Client):
    """Walks as an honest one does, with another kind of session."""

    def __init__(self, path, session):
        super().__init__(path)
        self.kind = session

    def session(self, operation, **arguments):
        return self.kind(self.config, self.shelf, operation, **arguments)


def taken_with_a_flip(part):
    """A session that is answered at the first door with one bit of the link another one."""
    class Session(client.Session):
        def take(self, node, stage, slot, release):
            release["link"][part] = flipped(release["link"][part], part)
            return super().take(node, stage, slot, release)
    return Session


def shown_with_a_flip(part):
    """A session that shows the first door's link to the next ones with one bit another one."""
    class Session(client.Session):
        def take(self, node, stage, slot, release):
            visit = super().take(node, stage, slot, release)
            if stage == 1:
                visit.link = {**visit.link, part: flipped(visit.link[part], part)}
            return visit
    return Session


@story
class PythonWalkTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = world.World("python", start=False)
        cls.addClassCleanup(cls.w.close)
        load.add_operation(cls.w, ["device: enrolled"])
        cls.w.localnet("start")
        cls.secret = (cls.w.dir / "secret.sha256").read_text().strip()

    def releases(self):
        return {node: row["counters"]["releases"] for node, row in self.w.status().items() if node != "c1"}

    def walk(self, session=client.Session):
        """-> SHA-256 of the secret, and what was said of those who failed"""
        said = []
        plain, _ = Walker(self.w.config(), session).walk("unlock-db", said.append)
        return sha256(plain).hex(), said

    def page_walk(self, operation, config):
        w = self.w
        text, device = w.config(config).read_text(), w.net / "devices/web-1"
        envelope = re.search(r"envelope: ([0-9a-f]{32})", text)[1]
        owner = re.search(r"^owner: (\w+)", (w.net / f"config/envelope-{envelope}.note").read_text(), re.M)[1]
        return world.execute([sys.executable, "-I", world.TOP / "tests/vectors/python/page_client.py", "--network", "quickstart.example",
                              "--root-hash", re.search(r"root_hash: (\w+)", text)[1], "--server", f"{w.address('c1')}:{world.PORT}",
                              "--certificate", device / "device.pem", "--key", device / "device.key",
                              "--operation", operation, "--envelope", envelope, "--owner", owner])

    def step_1_the_program_walks(self):
        out, before = self.w.tmp / "secret", self.releases()
        done = world.execute(["/usr/bin/python3", "-B", PROGRAM, "walk", "unlock-db", "--config", self.w.config(), "--out", out],
                             self.w.env)
        self.assertEqual(done.code, 0, done.err)
        self.assertRegex(done.out, "^walk: 4 doors, 3 stages, every link and receipt verified; ")
        self.assertEqual(sha256(out.read_bytes()).hex(), self.secret)
        self.assertIn(self.secret, done.out)
        after = self.releases()
        self.assertEqual(sum(after.values()) - sum(before.values()), 4, "four nodes say that they released")
        out.unlink()

    def step_2_our_program_gets_the_same(self):
        self.assertEqual(self.walk()[0], self.secret)
        self.assertEqual(sha256(self.w.walk()[0].out.encode()).hex(), self.secret)

    def step_3_a_link_with_a_flipped_bit_is_not_taken(self):
        for part in PARTS:
            with self.subTest(part):
                self.assertRaisesRegex(Refused, REFUSED, self.walk, taken_with_a_flip(part))

    def step_4_nodes_refuse_a_link_with_a_flipped_bit(self):
        for part in PARTS:
            with self.subTest(part):
                before = self.releases()
                self.assertRaisesRegex((Refused, client.Denied), f"denies: ({REFUSED})", self.walk, shown_with_a_flip(part))
                after = self.releases()
                self.assertEqual(sum(after.values()) - sum(before.values()), 1, "the first door only")

    def step_5_a_client_written_from_the_protocol_page_opens_a_secret_and_understands_a_refusal(self):
        done = world.patiently(lambda: self.page_walk("load", "load"), lambda done: "quorum" in done.err)
        self.assertEqual((done.code, done.out), (0, "the secret of load"), done.err)
        done = self.page_walk("unlock-db", "client")  # asks for a TPM, which this client lacks
        self.assertEqual((done.code, done.out), (3, ""), done.err)
        self.assertIn("denied: evidence", done.err)


if __name__ == "__main__":
    unittest.main(verbosity=2)
