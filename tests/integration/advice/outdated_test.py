#!/usr/bin/python3
# outdated_test: the last signer is never told that a change is outdated if it is being applied, or has been.
import json
import signal
import subprocess
import unittest

import adding
import logins
from status_keys import NODES, StatusKeys
from three_people import ThreePeople
from world import BIN, PATIENCE


class Outdated(unittest.TestCase):
    def setUp(self):
        self.w = ThreePeople("outdated")
        self.addCleanup(self.w.close)
        self.w.connect("dave")

    def stop_signers(self):
        """The test then decides when each document is published."""
        for host in ("c1", "n2"):
            self.w.kill(host, ["signer"])

    def pending(self):
        [change] = json.loads(self.w.on("carol", "change", "list", "--json").out)["changes"]
        return change

    def test_the_root_has_come_before_the_policy(self):
        """The new root no longer accepts Alice's signature on the policy's second version, but still accepts the first version."""
        w, keys, file = self.w, StatusKeys(self.w), self.w.dir / "change"
        w.enroll("web-2")
        adding.agree(w, ("alice", "carol"), "add --workloads web-2", "web-2")
        self.stop_signers()
        for who in ("bob", "carol"):
            adding.run(w, who, "add --replace alice=dave --wait 0", "dave")
        change = self.pending()["id"]

        w.on("carol", "change", "show", "--out", file)
        length, _, rest = file.read_text().partition("\ndocument: ")[2].partition("\n")
        root = keys.sign(rest[:int(length)], "bob", "carol")
        for node in NODES:
            with logins.Line(w, node) as line:
                line.log_in(keys.key("bob"))
                self.assertEqual(line.publish(root), ["ok"])

        self.assertIn("is not finished", w.on("carol", "change", "sign", change, "--wait", "1s", code=4).err)
        self.assertIn("is applied", w.on("c1", "change", "apply", change).out)

    def test_another_change_follows_at_once(self):
        w = self.w
        self.stop_signers()
        adding.run(w, "alice", "add --auditors dave", "dave")
        change = self.pending()["id"]

        with subprocess.Popen([BIN / "enfilade", "change", "sign", change], env=w.env_of("carol"), text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as waiting:
            try:
                self.assertTrue(any("Waiting for the signer service" in line for line in waiting.stdout))
                waiting.send_signal(signal.SIGSTOP)
                w.on("c1", "change", "apply")
                for who in ("alice", "bob"):
                    adding.run(w, who, "remove dave --wait 0")
                w.on("c1", "change", "apply")
                waiting.send_signal(signal.SIGCONT)
                said = waiting.communicate(timeout=PATIENCE * 20)[0]
            finally:
                waiting.kill()
        self.assertEqual(waiting.returncode, 0, said)
        self.assertIn(f"Change {change} is applied", said)

    def test_new_status_keys_begin_with_a_lower_version(self):
        w, file = self.w, self.w.dir / "status.change"
        for _ in range(3):
            w.on("c1", "document", "status")
        adding.run(w, "alice", "add --auditors dave", "dave")
        w.connect("signer")
        for who in ("bob", "carol"):
            adding.run(w, who, f"add --only-signers signer --file {file}", "signer")
        w.on("bob", "change", "apply", file, "--key", w.home("signer") / ".config/enfilade/key.pem")
        self.assertIn("was not applied", w.on("alice", "change", "list").out)

        for who in ("alice", "bob"):
            adding.run(w, who, "add --auditors dave --wait 0", "dave")
        w.on("signer", "change", "apply")
        self.assertEqual(w.on("alice", "change", "list").out, "No change is pending.\n")


if __name__ == "__main__":
    unittest.main()
