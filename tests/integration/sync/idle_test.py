#!/usr/bin/python3
# idle_test: the messages of idle nodes and of an idle signer do not grow with the policies and secrets.
import concurrent.futures
import os
import re
import unittest

import costs
import founded
import logins
from signed_directly import key_of
from world import until

NODES = ("c1", "n1", "n2", "n3", "n4")
PROGRAMS = (("c1", "signer"), ("c1", "node"), ("n1", "node"))
SIGNER_WRITES = 20  # about three polls


class Idle(unittest.TestCase):
    def sample(self, w, writes=SIGNER_WRITES):
        """Returns the bytes of each program for one of its writes, which does not depend on the machine's speed."""
        def so_far():
            return [costs.so_far(w.home("counts"), w.pid(*program)) for program in PROGRAMS]

        def spent():
            return list(map(costs.Cost.since, so_far(), before))

        before = so_far()
        until(lambda: spent()[0].writes >= writes, 60, "the signer polls")
        until(lambda: all(cost.writes for cost in spent()), 10, "the nodes answer")  # the signer does not wait for a slow node
        return [cost.bytes // cost.writes for cost in spent()]

    def measure(self, w):
        return list(map(min, self.sample(w), self.sample(w), self.sample(w)))  # the first may include the end of other work

    def test_a_hundred_times_as_many_policies_and_secrets(self):
        w = self.enterContext(founded.Administered("idle"))
        for node in NODES:
            w.kill(node)
        w.env = costs.counting(w.env, w.home("counts"))
        with concurrent.futures.ThreadPoolExecutor(len(NODES)) as pool:
            list(pool.map(lambda node: w.node(node, "start"), NODES))
        until(lambda: w.on("frank", "secret", "put", "shop/db", stdin=b"x", code=None).code == 0, 20, "a secret is stored")
        small = self.measure(w)

        w.on("frank", "secret", "import", "shop/app/", stdin="".join(f"KEY_{i}=x\n" for i in range(99)).encode())
        first = w.home("c1") / "policies/frank.yaml"
        for number in range(99):
            first.with_name(f"p{number}.yaml").write_text(re.sub(r"(?m)^name: .*", f"name: p{number}", first.read_text()))
        w.change("frank", "alice", "bob")
        large = self.measure(w)

        print(f"bytes for each write of {PROGRAMS}: {small} and {large}")
        for program, before, after in zip(PROGRAMS, small, large):
            self.assertLess(after, 2 * before, program)

        with logins.Line(w, "n1") as line:
            line.log_in(key_of(w, "alice"))
            readers = [{"hash": os.urandom(32)} for _ in range(250)]
            for number in range(8):
                self.assertEqual(line.get("ItemPut", {"item": {"topic": f"change/lone-{number}", "readers": readers}}, "Posted")["code"], 0)
        # A node that misses a poll makes the signer list again, so a busy machine may need several samples.
        usual = max(small[0], large[0])
        until(lambda: self.sample(w, 3 * SIGNER_WRITES)[0] < 1.5 * usual, 25, "the signer stops listing the items that only n1 has")


if __name__ == "__main__":
    unittest.main()
