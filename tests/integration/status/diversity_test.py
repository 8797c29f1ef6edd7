#!/usr/bin/python3
# diversity_test: under `min_regions`, the nodes count the same spare nodes as status, and both agree with a real open.
"""One stage needs two regions. n1 to n3 are in the east, and only n4 is in the west."""
import json
import unittest

import connected
import testnet
from world import until


class Diversity(unittest.TestCase):
    def test_the_only_node_of_a_region_is_no_spare(self):
        regions = {node: {"region": "west" if node == "n4" else "east"} for node in ("n1", "n2", "n3", "n4")}
        w = testnet.Network("diversity", 4, entries=regions, sealed_to=("gate:2:n1,n2,n3,n4",),
                            rules=testnet.stages(testnet.stage("gate", need=2, min_regions=2)))
        net = connected.Connected(network=w)
        self.addCleanup(net.close)
        owner = net.person("owner-dba")

        def spares():
            [secret] = json.loads(owner.run("network", "status", "--json", code=None).out)["secrets"]
            health = net.ask("n1", "HealthGet", {}, "Health")
            return [(report.get("bears", 0), report.get("lacks", 0)) for report in (secret, health)]

        until(lambda: spares() == [(0, 0)] * 2, 20, "neither counts a spare node")
        self.assertEqual(w.enfilade("open", "unlock").out, testnet.SECRET)

        w.localnet("kill", "n4")
        until(lambda: spares() == [(0, 1)] * 2, 30, "both say that a node is missing")
        self.assertNotEqual(w.enfilade("open", "unlock").code, 0)


if __name__ == "__main__":
    unittest.main()
