#!/usr/bin/python3
# costs_test: the bytes and rounds of `secret put`, `secret list` and `network status` do not grow with the other secrets.
"""The network has two HSM nodes and a configuration server."""
import json
import unittest

import connected
import testnet
import traffic
import world

MANY = 1100  # more than one page
KIB = 1024


class Costs(unittest.TestCase):
    def setUp(self):
        self.w = testnet.Network("secret-costs", 2, sealed_to=(), mirrors=False, rules=testnet.stages(testnet.stage("gate")))
        self.net = connected.Connected(network=self.w)
        self.addCleanup(self.net.close)
        self.owner = self.net.person("owner-dba")

    def fill(self, prefix, count):
        self.owner.run("secret", "import", prefix, stdin="".join(f"K{i}=value\n" for i in range(count)).encode(), seconds=600)

    def measure(self, *arguments, **how):
        return traffic.measure(self.net, self.owner, *arguments, **how)

    def listed(self, *arguments):
        """Returns {name: version} and the bytes."""
        cost = self.measure("secret", "list", "--json", *arguments)
        return {row["name"]: row["version"] for row in json.loads(cost.out)["secrets"]}, cost.bytes

    def put(self, name):
        """Returns the bytes. A node that is late on a busy machine costs a further round, so it tries up to five times."""
        for attempt in range(5):
            cost = self.measure("secret", "put", name.format(attempt), stdin="value")
            if cost.rounds <= 4:
                break
        self.assertLessEqual(cost.rounds, 4)
        return cost.bytes

    def wait_until_nodes_agree(self):
        def pages():
            return {repr(self.net.ask(node, "SecretsGet", {}, "Secrets")) for node in self.net.nodes}
        world.until(lambda: len(pages()) == 1, 60, "the nodes have the same secrets")

    def forget(self):
        for file in (self.owner.cache / "listed").iterdir():
            file.unlink()

    def check_lists(self, few_bytes):
        self.forget()
        few, size = self.listed("few/")
        self.assertEqual(len(few), 10)
        self.assertLess(size, 1.2 * few_bytes)
        self.assertEqual(len(self.listed("many/k10")[0]), 111)
        self.assertEqual(len(self.listed("m")[0]), MANY)

        self.forget()
        everything, first_size = self.listed()
        again, size = self.listed()
        self.assertEqual(again, everything)
        self.assertLess(size, 24 * KIB, f"the first took {first_size}")
        self.owner.run("secret", "put", "many/k5", stdin=b"next")
        self.owner.run("secret", "rm", "many/k6", "--yes")
        del everything["many/k6"]
        changed, size = self.listed()
        self.assertEqual(changed, everything | {"many/k5": 2})
        self.assertLess(size, first_size / 8)
        self.assertEqual(len(list((self.owner.cache / "listed").glob("?" * 96))), len(changed))

    def check_damaged_cache(self):
        """Each envelope gets the content of another, and the list's file is cut."""
        wanted = self.listed("few/")[0]
        files = sorted((self.owner.cache / "listed").glob("?" * 96))
        for file, content in zip(files[1:] + files[:1], [file.read_bytes() for file in files]):
            file.write_bytes(content)
        for file in (self.owner.cache / "listed").glob("list-*"):
            file.write_bytes(file.read_bytes()[:-7])
        self.assertEqual(self.listed("few/")[0], wanted)

    def check_status(self):
        for _ in range(2):
            cost = self.measure("network", "status", "--json", codes=range(5))
        self.assertGreater(json.loads(cost.out)["secret_count"], MANY)
        self.assertLess(cost.bytes, 80 * KIB)

    def test_costs(self):
        self.fill("few/", 10)
        self.put("few/k0")
        self.assertEqual(sorted(self.listed("few/")[0]), [f"few/k{i}" for i in range(10)])
        self.forget()
        few_bytes, new_bytes, next_bytes = self.listed("few/")[1], self.put("new/a{}"), self.put("few/k0")
        self.fill("many/", MANY)
        self.wait_until_nodes_agree()
        self.assertLess(self.put("new/b{}"), 1.2 * new_bytes)
        self.assertLess(self.put("few/k0"), 1.2 * next_bytes)
        self.check_lists(few_bytes)
        self.check_status()
        self.check_damaged_cache()


if __name__ == "__main__":
    unittest.main(verbosity=2)
