#!/usr/bin/python3
# receipts_test: a thousand confirmed receipts are accepted by Go, Python and C, and none of them with a bit flipped.
"""Needs no network: tests/vectors/generators/receipts makes a log, its mirrors' cosignatures, the receipts and the policy that trusts them."""
import os
import pathlib
import tempfile
import unittest

import world
from enfilade_ref import cosign, tree
from enfilade_ref.refuse import Refused
from stranger import go_verifier

RECEIPTS = os.environ.get("ENFILADE_RECEIPTS", str(world.BIN.parent / "tests/vectors/generators/receipts"))
COUNT, FLIPS = 1000, 10000


def flipped(data, bit):
    out = bytearray(data)
    out[bit // 8] ^= 1 << bit % 8
    return bytes(out)


def judge(receipt, entry, log, mirrors, least):
    tree.receipt_verify(receipt, entry, log)
    cosign.confirmed(tree.receipt_note(receipt), mirrors, least)


class ReceiptsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        holder = tempfile.TemporaryDirectory(prefix="enfilade-receipts-")
        cls.addClassCleanup(holder.cleanup)
        cls.tmp = pathlib.Path(holder.name)
        cls.folder = cls.tmp / "many"
        cls.folder.mkdir()
        made = world.execute([RECEIPTS, "make", cls.folder, str(COUNT)])
        assert (made.code, made.err) == (0, ""), made

    def accepts(self, *words):
        done = world.execute([*words, self.folder, str(COUNT), str(FLIPS)], seconds=240)
        self.assertEqual((done.code, done.out, done.err), (0, f"{COUNT} receipts accepted, {FLIPS} flips refused\n", ""))

    def test_c(self):
        self.accepts(RECEIPTS, "check")

    def test_go(self):
        self.accepts(go_verifier(self.tmp), "many")

    def test_python(self):
        log, mirrors, least = cosign.policy_read((self.folder / "policy").read_bytes())
        for n in range(COUNT):
            parts = [(self.folder / f"{n}.receipt").read_bytes(), (self.folder / f"{n}.entry").read_bytes()]
            judge(*parts, log, mirrors, least)
            bit = n * 2654435761 % (8 * sum(map(len, parts)))
            part = int(bit >= 8 * len(parts[0]))
            parts[part] = flipped(parts[part], bit - part * 8 * len(parts[0]))
            with self.assertRaises(Refused, msg=f"receipt {n}, bit {bit}"):
                judge(*parts, log, mirrors, least)

    def test_another_policy_refuses(self):
        """The same receipts, where one more mirror is asked for than cosigned."""
        path = self.folder / "policy"
        good = path.read_text()
        self.assertIn("group mirrors 4 ", good)
        try:
            path.write_text(good.replace("group mirrors 4 ", "group mirrors 5 "))
            for words in ([RECEIPTS, "check"], [go_verifier(self.tmp), "many"]):
                self.assertEqual(world.execute([*words, self.folder, "1", "0"]).code, 1)
        finally:
            path.write_text(good)


if __name__ == "__main__":
    unittest.main(verbosity=2)
