#!/usr/bin/python3
# approvals_test: the bridge with a key that needs an approver.
import pathlib
import re
import tempfile
import unittest

import bridges
import testnet
import world

KEY = "shop/k"


class Approvals(unittest.TestCase):
    def test_one_approval_serves_every_caller(self):
        key = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "alice.pem"
        vkey = world.execute([world.BIN / "enfilade", "document", "key", "--name", "alice", key]).out.strip()
        factors = testnet.all_of(testnet.ENROLLED, "{approvals: {count: 1, of: on-call, text: Unseals Vault, within_s: 900}}")
        site = bridges.Site("bridge-approvals", rules=f'approvers: [{{name: on-call, people: [{{key: "{vkey}"}}]}}]\n' +
                            testnet.stages(testnet.stage("gate", factors)))
        self.addCleanup(site.close)
        site.new_key(KEY)
        bridge = site.start("vault", "--socket", "s", "--key", KEY, "--reason", "ticket 4711", "--wait", "0")

        def pending():
            text = site.w.run("approve", "--key", key, config="client").out
            return text if re.search(r"(?m)^request ", text) else None

        def requests():
            return set(re.findall(r"(?m)^request (\w+)", pending() or ""))
        with bridge.connect() as impatient:
            impatient.sendall(f'PUT /v1/transit/encrypt/{KEY} HTTP/1.1\r\nContent-Length: 16\r\n\r\n{{"plaintext":""}}'.encode())
            self.assertIn("ticket 4711", world.until(pending, 15, "the approver sees the request"))
        answer = bridge.send("PUT", f"/v1/transit/encrypt/{KEY}", {"plaintext": "aGVsbG8="})
        self.assertEqual(bridge.ask("GET", "/v1/sys/mounts/secret/tune")[0], 200, "other requests do not wait")
        before_sighup, = requests()

        bridge.forget()  # The walk that is under way must not deliver the key. The waiting caller gets a new walk.
        request, = world.until(lambda: requests() - {before_sighup}, 5, "the bridge has begun another walk")
        self.assertEqual(bridge.walks(KEY), 0)
        site.w.run("approve", "yes", request, "--key", key, config="client")
        self.assertEqual((bridge.decrypt(KEY, answer()[1]["data"]["ciphertext"]), bridge.walks(KEY)), (b"hello", 1))


if __name__ == "__main__":
    unittest.main()
