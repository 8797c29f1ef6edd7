#!/usr/bin/python3
# commands_test: `connect` writes no unprotected key, `plan` revokes nobody, and status confirms no node, unless the user has asked for that.
import json
import re
import subprocess
import unittest

import adding
import world
from founded import Founded
from terminal import Terminal

VALUE = "open sesame"


class Commands(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(Founded("defaults-commands"))
        cls.w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())

    def key_of(self, who):
        return self.w.home(who) / ".config/enfilade/key.pem"

    def test_connect_asks_for_a_passphrase_although_its_output_is_piped(self):
        line = self.w.home("piped") / "line"
        script = f"{world.BIN}/enfilade connect {self.w.invitation} --name piped | tee {line}"
        terminal = Terminal(["/bin/bash", "-o", "pipefail", "-c", script], self.w.env_of("piped"))
        self.addCleanup(terminal.close)
        for _ in range(2):
            terminal.shows("(?i)passphrase for [^\n]*: ")
            terminal.types("correct horse\n")
        self.assertEqual(terminal.ends(), 0)

        self.assertIn("{name: piped, key: ", line.read_text())
        for passphrase, opens in (("", False), ("correct horse", True)):
            done = world.execute(["openssl", "pkey", "-noout", "-in", self.key_of("piped"), "-passin", f"pass:{passphrase}"])
            self.assertEqual(done.code == 0, opens)

    def test_connect_creates_no_key_without_a_terminal_unless_it_is_told_to(self):
        def connect(*options):
            return subprocess.run([world.BIN / "enfilade", "connect", self.w.invitation, "--name", "job", *options], env=self.w.env_of("job"),
                                  stdin=subprocess.DEVNULL, capture_output=True, text=True, start_new_session=True, check=False)

        refused = connect()
        self.assertEqual((refused.returncode, list(self.w.home("job").iterdir())), (2, []))

        created = connect(re.search(r"--no-\w+", refused.stderr)[0])
        self.assertEqual(created.returncode, 0, created.stderr)
        self.assertEqual(connect().stdout, created.stdout, "a key that exists needs no option")

    def test_a_file_that_lacks_a_workload_revokes_it_only_if_it_says_so(self):
        w = self.w
        w.enroll("web-2")
        w.change("erin")
        file = w.home("c1") / "network.yaml"
        file.write_text(re.sub(r"- name: web-2\n.*\n", "", file.read_text()))
        w.described["workloads"].pop()

        refused = w.on("c1", "plan", code=2)
        self.assertEqual(json.loads(w.on("erin", "change", "list", "--json").out)["changes"], [])

        file.write_text(file.read_text() + re.search(r"`(removed: .*?)`", refused.err)[1])
        self.assertIn("Revoke workload web-2", w.on("c1", "plan", "--dry-run").out)

    def test_status_does_not_call_an_unknown_node_ok(self):
        for arguments in (["no-such-node"], ["--without", "no-such-node"], ["--envelopes", "--without", "no-such-node"]):
            with self.subTest(arguments):
                self.assertEqual(self.w.on("alice", "network", "status", *arguments, code=2).out, "")

    def test_a_signer_whose_plan_differs_can_sign_with_change_sign(self):
        """The two lines have different keys, which has the same effect as two releases that plan differently."""
        w = self.w
        other_line = w.on("other-olga", "connect", w.invitation, "--name", "olga").out
        w.connect("olga")
        adding.run(w, "alice", "add --auditors olga", "olga")

        refused = adding.run(w, "bob", "add --auditors olga", more=other_line, code=5)
        self.assertIn("same release", refused.err)
        self.assertIn(" is applied", w.on("bob", *re.search(r"`enfilade (change sign \w+)`", refused.err)[1].split()).out)
        w.settle()
        w.described["auditors"] = ["olga"]
        w.on("olga", "change", "list")


if __name__ == "__main__":
    unittest.main()
