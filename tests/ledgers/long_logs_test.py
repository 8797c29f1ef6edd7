#!/usr/bin/python3
# long_logs: logs that are longer than what a start recomputes: the scrub, and audits that resume.
"""Each test leaves the network whole and running. Negative controls: old entries are flipped."""
import unittest

import shelves
import copies
from world import until

WALKS = 10000  # at n1 and n3: more than a tail and a slice of the scrub


def setUpModule():
    global w
    w = shelves.Shelves("long-logs")
    unittest.addModuleCleanup(w.close)
    w.fill(("n1", "n3"), WALKS)
    w.start()


class Scrub(unittest.TestCase):
    def starts_and_ends(self, node):
        """-> what it has said"""
        said = len(w.log(node))
        try:
            w.localnet("start", node)
        except AssertionError:
            pass  # it may end before or after it serves
        until(lambda: not w.running(node), 20, f"{node} ends")
        return w.log(node)[said:]

    def test_an_old_entry_of_the_own_log_ends_the_node_and_its_next_start(self):
        w.localnet("stop", "n1")
        w.flip("n1", 300)
        said = self.starts_and_ends("n1")
        self.assertRegex(said, r"(?s)verifying \d+ stored entries in the background.*stopping: entry 300 was altered")
        said = self.starts_and_ends("n1")
        self.assertIn("entry 300 was altered", said)
        self.assertNotIn("in the background", said)
        w.flip("n1", 300)
        before = len(w.log("n1"))
        w.start("n1")
        until(lambda: "verified the stored entries" in w.log("n1")[before:], 20, "the scrub ends")
        self.assertEqual(w.status()["n1"]["counters"]["unverified"], 0)
        self.assertEqual(w.enfilade("open", "unlock").out, "open sesame")

    def test_an_old_entry_of_a_copy_is_damage(self):
        w.localnet("stop", "n2")
        w.flip("n2", 8500, "n3")
        w.localnet("start", "n2")
        until(lambda: copies.audit(w, "n2")[1]["n3"]["state"] == "damaged", 20, "the scrub finds it")
        self.assertIn("one of entries 8448 to 8703 was altered", copies.audit(w, "n2")[1]["n3"]["text"])
        self.assertEqual(w.enfilade("audit", "status").code, 5)
        w.localnet("stop", "n2")
        w.flip("n2", 8500, "n3")
        w.start("n2")


if __name__ == "__main__":
    unittest.main()
