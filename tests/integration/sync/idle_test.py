#!/usr/bin/python3
# idle_test: the messages of idle nodes and of an idle signer do not grow with the policies and secrets.
import concurrent.futures
import re
import unittest

import costs
import founded
from world import until

NODES = ("c1", "n1", "n2", "n3", "n4")
PROGRAMS = (("c1", "signer"), ("c1", "node"), ("n1", "node"))
SIGNER_WRITES = 20  # about three polls


class Idle(unittest.TestCase):
    def measure(self, w):
        """Returns the bytes of each program for one of its writes, which does not depend on the machine's speed."""
        def so_far():
            return [costs.so_far(w.home("counts"), w.pid(*program)) for program in PROGRAMS]

        def sample():
            before = so_far()
            until(lambda: so_far()[0].writes >= before[0].writes + SIGNER_WRITES, 60, "the signer polls")
            spent = map(costs.Cost.since, so_far(), before)
            return [cost.bytes // cost.writes for cost in spent]

        return list(map(min, sample(), sample(), sample()))  # the first may include the end of other work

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


if __name__ == "__main__":
    unittest.main()
