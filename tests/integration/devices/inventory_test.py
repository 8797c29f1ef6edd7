#!/usr/bin/python3
# inventory_test: a workload opens without a long inventory in one piece, as release 0.1 wrote it, and fetches it only for a node that lacks it.
import os
import pathlib
import re
import unittest

import testnet
import wording
import world

DEVICES = 4000


class Inventory(unittest.TestCase):
    def network(self, name):
        w = testnet.Network(name, fake_clock=True)
        self.addCleanup(w.close)
        self.state = pathlib.Path(w.config().parent, re.search(r"(?m)^state: (\S+)", w.config().read_text())[1])
        return w

    def enrol(self, w, count):
        """So many more devices, at the configuration server alone."""
        file = w.net / "config/inventory.note"
        text, _, signatures = file.read_text().partition("\n\n")
        sign = testnet.signer(w.net / "keys/inventory.pem", signatures.split()[1])
        text = re.sub(r"\nversion: (\d+)\n", lambda found: f"\nversion: {int(found[1]) + 1}\n", text, 1) + "\n"
        file.write_text(sign(text + "".join(f"  - id: d{os.urandom(8).hex()}\n    key: {os.urandom(32).hex()}\n" for _ in range(count))))
        w.run("document", "status", "--network", w.net)

    def versions(self, w, node):
        return {d["type"]: d["version"] for d in w.status()[node]["documents"]}

    def opens(self, w):
        world.until(lambda: w.enfilade("open", "unlock").out == "open sesame", 10, "the secret opens")

    def long_ones(self):
        return [file for file in self.state.glob("inventory*.note") if file.stat().st_size > 8192]

    def test_fetched_only_for_a_node_that_lacks_it(self):
        w = self.network("inventory")
        self.enrol(w, DEVICES)
        for node in testnet.NODES:
            for name in ("inventory.note", "status.note"):
                (w.net / "nodes" / node / "documents" / name).write_bytes((w.net / "config" / name).read_bytes())
        w.localnet("start")
        self.opens(w)
        self.assertTrue((self.state / "status.note").exists())
        self.assertEqual(self.long_ones(), [])

        self.enrol(w, 1)  # nodes ask once a minute: the workload is faster
        world.until(lambda: self.versions(w, "c1").items() >= {("status", 3), ("inventory", 3)}, 10, "c1 has both")
        is_behind = self.versions(w, "n3")["inventory"] == 2
        done = world.patiently(lambda: w.enfilade("open", "unlock"), lambda done: wording.TOO_FEW_COSIGNATURES in done.err)
        self.assertEqual((done.code, done.out), (0, "open sesame"), done.err)
        self.assertEqual(self.versions(w, "n3")["inventory"], 3)
        if not is_behind:
            print("n3 had asked by itself")

        for file in self.long_ones():  # not even looked into
            file.write_text(file.read_text().replace("devices:", "devices: ["))
        self.opens(w)


if __name__ == "__main__":
    unittest.main()
