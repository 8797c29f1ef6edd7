#!/usr/bin/python3
# templates_test: the tests of one run share their nodes' tokens through tests/lib/token_templates.py, and the networks of one test do not.
import concurrent.futures
import json
import os
import pathlib
import sys
import tempfile
import unittest

import world

# Stands for one test. It creates two networks, opens the secret of the first, and prints the public keys of both nodes.
ONE_TEST = """
import json, testnet
def create():
    return testnet.Network("templates", nodes=1, mirrors=False, sealed_to=("gate:1:n1",), rules=testnet.stages(testnet.stage("gate")))
with create() as first, create() as second:
    first.localnet("start")
    assert first.enfilade("open", "unlock").out == testnet.SECRET
    print(json.dumps([(w.net / "nodes/n1/public.yaml").read_text() for w in (first, second)]))
"""


class Templates(unittest.TestCase):
    def keys_of_one_test(self, templates):
        done = world.execute([sys.executable, "-c", ONE_TEST], os.environ | {"ENFILADE_TEMPLATES": templates})
        self.assertEqual(done.code, 0, done.err)
        return json.loads(done.out)

    def test_a_later_test_copies_the_tokens_of_one_of_two_concurrent_tests(self):
        templates = self.enterContext(tempfile.TemporaryDirectory())
        with concurrent.futures.ThreadPoolExecutor() as pool:
            earlier = list(pool.map(self.keys_of_one_test, [templates] * 2))
        first, second = self.keys_of_one_test(templates)

        self.assertIn(first, [keys[0] for keys in earlier])
        self.assertIn(second, [keys[1] for keys in earlier])
        self.assertNotEqual(first, second)
        self.assertEqual(len(list(pathlib.Path(templates).glob("*/*/*"))), 2, "a draft was left behind")


if __name__ == "__main__":
    unittest.main()
