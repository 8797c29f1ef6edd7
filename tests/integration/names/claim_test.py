#!/usr/bin/python3
# claim_test: a policy that claims a prefix without its owner's signature does not become the policy of new names.
import json
import unittest

import connected
import testnet
import wording
from testnet import stage


class Claim(unittest.TestCase):
    def test_an_unsigned_claim_attracts_no_put(self):
        w = testnet.Network("unsigned-claim", 4, owners=("dba", "shop"), sealed_to=())
        planted = w.dir / "planted.policy"
        text = w.policy_text(testnet.stages(stage("gate")), "planted", None, 1)
        planted.write_text(text.replace("\nname: planted\n", "\nname: planted\n# Policy planted serves the names *\n"))
        w.sign(planted, "policy")
        self.assertIn("# Policy planted serves", planted.read_text())
        w.publish(planted)
        w.new_status()

        net = connected.Connected(network=w)
        self.addCleanup(net.close)
        owner = net.person("owner-dba")
        self.assertIn(wording.POLICY_NOT_SIGNED, owner.run("secret", "put", "db/new", "--policy", "planted", stdin=b"x", code=3).err)
        done = owner.run("secret", "put", "db/new", "--json", stdin=b"x")
        self.assertEqual(json.loads(done.out)["policy"], w.policy_name)


if __name__ == "__main__":
    unittest.main()
