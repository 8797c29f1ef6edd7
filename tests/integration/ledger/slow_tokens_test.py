#!/usr/bin/python3
# slow_tokens: seven nodes whose tokens sign slowly. Only a quorum cosigns each checkpoint, and all mirrors cosign the last one.
import unittest

import copies
import metered_token
import world
from testnet import SECRET, Network

WALKS, MIRRORS, QUORUM = 10, 6, 4
SERIES_MAX = 6  # All mirrors cosign the periodic entries, and a round that is overdue on a busy machine.


def is_all_cosigned(w):
    said = {node: copies.audit(w, node) for node in w.nodes}
    return all(peer["cosigned"] >= said[author][0]["signed_size"] for _, peers in said.values() for author, peer in peers.items())


class SlowTokens(unittest.TestCase):
    def test_spare_mirrors_store_at_once_and_cosign_later(self):
        w = self.enterContext(Network("slow-tokens", 7, init=False, sealed_to=("gate:1:n1", "final:1:n2")))
        tokens = metered_token.provide(w, profile=1)
        w.init()
        for token in tokens.values():
            token.slow_down(metered_token.Model({"Sign": 130}, True))
        w.localnet("start")
        world.until(lambda: is_all_cosigned(w), 60, "all mirrors have cosigned the entries of the start")

        def count(name):
            return sum(token.calls().count(name) for token in tokens.values())

        def cosignatures_per_checkpoint():
            checkpoints, cosignatures = count("Sign.checkpoint"), count("Sign.cosignature")
            for _ in range(WALKS):
                self.assertEqual(w.run("open", "unlock", config="client").out, SECRET)
            checkpoints, cosignatures = count("Sign.checkpoint") - checkpoints, count("Sign.cosignature") - cosignatures
            self.assertGreaterEqual(checkpoints, 2 * WALKS)
            self.assertGreaterEqual(cosignatures, 2 * WALKS * QUORUM)
            return cosignatures / checkpoints
        ratios = [cosignatures_per_checkpoint()]
        while ratios[-1] >= MIRRORS - 0.5 and len(ratios) < SERIES_MAX:
            ratios.append(cosignatures_per_checkpoint())
        self.assertLess(ratios[-1], MIRRORS - 0.5, ratios)

        world.until(lambda: is_all_cosigned(w), 60, "every mirror has cosigned every log")


if __name__ == "__main__":
    unittest.main()
