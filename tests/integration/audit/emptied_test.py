#!/usr/bin/python3
# emptied_test: a proof is complete although a node has lost its store, and with it the only salt of its last entry.
"""A node with an empty store usually has no status yet, so its START entry repeats the time of that last entry."""
import json
import shutil
import time
import unittest
from unittest import mock

import founded
import proofs
from world import until

NODE, OTHERS = "n1", ("n2", "n3", "n4")
START, GRANT = 1, 2
BEHIND_S = 90  # within the difference of clocks that the nodes accept


class Emptied(unittest.TestCase):
    def setUp(self):
        self.w = w = self.enterContext(founded.Administered("emptied", tpm=False, fake_clock=True))
        self.since_ms = self.now_ms() - 60_000
        w.on("frank", "secret", "put", "shop/db", stdin=b"x")
        proofs.hurry(w, *OTHERS)

        # No mirror copies this node's salts, and no FRONTIER entry follows its grant. Both would otherwise depend on timing.
        (w.etc(NODE) / "keep-names-local").touch()
        config = w.etc(NODE) / "node.yaml"
        w.node(NODE, "stop")
        config.write_text(config.read_text() + "limits: {frontier_s: 3600}\n")
        w.node(NODE, "start")

    def now_ms(self):
        return int((time.time() + self.w.ahead_s) * 1000)

    def types(self):
        return [entry["type"] for entry in json.loads(self.w.on("alice", "audit", "show", NODE, "--count", "1000", "--json").out)]

    def ends_with_a_grant(self):
        """Opens the secret. The node has written its one FRONTIER entry of this hour, and then a grant."""
        self.w.on("web-1", "secret", "get", "shop/db", "--wait=30s")
        types = self.types()
        return types[-1] == "grant" and "frontier" in types[-types[::-1].index("start"):]

    def empty_the_store(self):
        w = self.w
        w.jump(5)
        shutil.rmtree(w.state(NODE) / "store")
        w.node(NODE, "start")

    def restore(self):
        """The new roster is no younger than the last grant, as after a restore within the same second. Here the planner's clock causes that."""
        w = self.w
        shutil.rmtree(w.etc(NODE))
        w.describe_node(w.begin(NODE, "node", "restore", w.dir / "keys"))
        with mock.patch.dict(w.env, ENFILADE_SHIFT_S=str(-BEHIND_S)):
            w.plan("alice")
        w.sign("alice", "bob")
        w.settle()

    def proof_after(self, loss):
        """Returns a proof, and the last grant before the loss. It returns None if the node got a status before it wrote its START entry."""
        w = self.w
        w.jump(BEHIND_S)
        until(self.ends_with_a_grant, 60, f"the log of {NODE} ends with a grant")
        w.kill(NODE)
        loss()

        restarted_ms = self.now_ms()
        w.on("frank", "secret", "put", "shop/unused", stdin=b"x")  # it makes the logs advance
        data = proofs.make(w, "frank", self.since_ms, covering_ms=restarted_ms)
        entries = proofs.Parts(data).logs[NODE].entries()
        grant, start = [pair for pair in zip(entries, entries[1:]) if pair[1]["type"] == START][-1]
        return (data, grant) if (grant["type"], grant["time_ms"]) == (GRANT, start["time_ms"]) else None

    def check(self, loss):
        data, grant = until(lambda: self.proof_after(loss), 120, "the node starts without a status")
        result = proofs.verify(self.w, data)
        self.assertEqual((result.code, result.gaps), (0, set()))
        self.assertEqual([(walk["secret"], walk["lacks_salt"]) for walk in result.walks if walk["walk"] == grant["walk_id"].hex()],
                         [("shop/db", True)])

    def test_the_start_has_the_time_of_the_grant(self):
        self.check(self.empty_the_store)

    def test_a_restore_has_the_time_of_the_grant(self):
        self.w.node(NODE, "backup", "--plaintext", self.w.dir / "keys")
        self.check(self.restore)


if __name__ == "__main__":
    unittest.main(verbosity=2)
