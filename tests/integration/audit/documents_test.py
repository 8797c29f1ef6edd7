#!/usr/bin/python3
# documents_test: an auditor who has only the first documents follows a new root, and names a device of a long inventory.
import json
import os
import re
import shutil
import signal
import unittest

import attacker
import many_devices
import testnet
import wording
import world


class Documents(unittest.TestCase):
    def setUp(self):
        w = self.w = testnet.Network("audit-documents")
        self.addCleanup(w.close)
        shutil.copytree(w.net / "nodes/n3/documents", w.dir / "first-day")
        pin = re.search(r"root_hash: \w+", w.config().read_text())[0]
        w.config("auditor").write_text(f"enfilade: client/v1\nnetwork: {testnet.DOMAIN}\nroot: {w.dir}/first-day/root.note\n{pin}\n"
                                       f"documents: {w.dir}/first-day\nnodes: [{{node: n3, control: {w.state('n3')}/control}}]\n")

    def audit(self, *words):
        return self.w.run("audit", *words, "--config", self.w.config("auditor")).out

    def test_a_device_in_a_part(self):
        w = self.w
        device = many_devices.enrol(w, 600, walking=1)[0]
        self.assertNotIn(device, (w.net / "config/inventory.note").read_text())
        w.localnet("start")
        done = world.patiently(lambda: w.enfilade("open", "unlock", config=device), lambda done: wording.TOO_FEW_COSIGNATURES in done.err)
        self.assertEqual(done.code, 0, done.err)
        self.assertEqual(json.loads(self.audit("report", "--json"))[0].get("device"), device)

    def test_a_new_root_with_another_roster_key(self):
        """The new roster drops n2, whose key is then only in a roster that the old root verifies."""
        w, people = self.w, attacker.People(self.w)
        people.network = testnet.DOMAIN
        w.localnet("start")
        world.until(lambda: "n2 at n3: ok" in w.enfilade("audit", "verify", config="auditor").out, 10, "n3 holds the log of n2")
        root = w.document("root").text
        keys = {role: re.search(rb"  - role: %s\n.*\n    keys: (.*)\n" % role, root)[1] for role in (b"roster", b"inventory")}
        root = attacker.versioned(root, 2).replace(keys[b"roster"], keys[b"inventory"])
        roster = re.sub(rb"  - name: n2\n(    .*\n)+", b"", attacker.versioned(w.document("roster").text, 2))
        (w.net / "nodes/n3/documents/root-2.note").write_bytes(people.sign(root, "root-a", "root-b"))
        (w.net / "nodes/n3/documents/roster.note").write_bytes(people.sign(roster, "inventory"))
        os.kill(w.pid("n3"), signal.SIGHUP)
        world.until(lambda: {("root", 2), ("roster", 2)} <= {(d["type"], d["version"]) for d in w.status()["n3"]["documents"]},
                    10, "n3 has both")
        self.assertEqual(set(re.findall(r"/(n\d)/mirror", self.audit("policy", "n3"))), {"n1"})
        (w.dir / "first-day/roster.note").unlink()  # now only the node has it
        self.assertEqual(re.findall(r"(?m)^(n\d) at n3: ok", self.audit("verify")), ["n1", "n3", "n2"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
