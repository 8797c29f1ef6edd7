#!/usr/bin/python3
# connected_test: approvers who have only run `enfilade connect`, each in their own home directory, answer for secrets with names.
import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

import world

POLICY = """enfilade: policy/v1
network: example.test
name: guarded
operations: [restore]
owners: [{owner}]
chain_lifetime_s: 3600
approvers: [{{name: on-call, people: [{{key: {alice}}}, {{key: {bob}}}]}}]
stages:
  - name: gate
    need: 1
    audit: local
    factors:
      all:
        - device: enrolled
        - approvals: {{count: 2, of: on-call, text: Restores a backup, within_s: 900, standing: {{uses: 5, lifetime_s: 86400}}}}
"""


class Connected(unittest.TestCase):
    def enfilade(self, person, *arguments, code=0, stdin=b""):
        """The person `admin` has the development network, and so is its owner and its workload."""
        home = self.top / person
        home.mkdir(exist_ok=True)
        env = {name: value for name, value in os.environ.items() if not name.startswith(("ENFILADE_", "XDG_"))} | {"HOME": str(home)}
        if person == "admin":
            env["ENFILADE_CONFIG"] = str(self.config)
        done = world.execute([world.BIN / "enfilade", *arguments], env, stdin=stdin, cwd=home)
        self.assertEqual(done.code, code, f"{person}: {arguments}: {done.err}")
        return done.out

    def change(self, *signers, options=()):
        self.enfilade("admin", "plan", "network.yaml", *options)
        for signer in signers:
            self.enfilade("admin", "change", "sign", "--yes", "--key", f"dev/net/keys/{signer}.pem")

    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="enf-approvers-")))
        self.config = self.top / "admin/dev/client.yaml"
        self.addCleanup(self.enfilade, "admin", "dev", "stop", "dev")
        self.enfilade("admin", "dev", "start", "dev")
        invitation = self.enfilade("admin", "invite").strip()
        self.keys = {name: re.search(r"key: ([^}]+)", self.enfilade(name, "connect", invitation, "--name", name, "--no-passphrase"))[1]
                     for name in ("alice", "bob")}
        owner = re.search(r"\bowner: (\S+)", self.config.read_text())[1]
        self.enfilade("admin", "plan", "--export", "network.yaml")
        (self.top / "admin/policies/guarded.yaml").write_text(POLICY.format(owner=owner, **self.keys))
        self.change("owner-owner", "policy")
        for name in ("shop/db", "shop/mail"):
            self.enfilade("admin", "secret", "put", name, "--policy", "guarded", stdin=f"value of {name}".encode())

    def pending(self, person, kind):
        def items():
            return [item for item in json.loads(self.enfilade(person, "approve", "--json")) if item["kind"] == kind and item["waits_for_you"]]
        item, = world.until(items, 20, f"{person} sees an item of the kind {kind}")
        return item

    def ask_for(self, name):
        workload = subprocess.Popen([world.BIN / "enfilade", "secret", "get", name, "--config", self.config], stdout=subprocess.PIPE)
        self.enterContext(workload)
        self.addCleanup(workload.kill)
        return workload

    def a_request_shows_the_name(self):
        workload = self.ask_for("shop/db")
        for person in self.keys:
            request = self.pending(person, "request")
            self.assertEqual(request["secret_name"], "shop/db")
            self.assertRegex(self.enfilade(person, "approve"), r"^request \w+\n  what .*\n  name +shop/db\n  who ")
            self.enfilade(person, "approve", "yes", request["id"])
        self.assertEqual(workload.communicate(timeout=world.LONG_S)[0], b"value of shop/db")

    def a_standing_approval_covers_only_the_named_secret(self):
        standing = ("approve", "standing", "--uses", 5, "--until", "1h", "--comment", "migration", "--secret")
        for wrong in ("shop/missing", "Not a name"):
            self.enfilade("alice", *standing, wrong, code=2)
        self.enfilade("alice", *standing, "shop/mail", "--operation", "other", code=2)
        self.enfilade("alice", *standing, "shop/mail")
        self.enfilade("bob", *standing[:-1], "--operation", "restore", code=2)  # Alice's choice does not become the default.
        draft = self.pending("bob", "standing")
        self.assertEqual(draft["secret_name"], "shop/mail")
        self.enfilade("bob", "approve", "yes", draft["id"])
        self.assertEqual(self.enfilade("admin", "open", "shop/mail", "--wait-for-approval", 0), "value of shop/mail")
        self.enfilade("admin", "open", "shop/db", "--wait-for-approval", 0, code=3)

    def a_name_of_another_owner_is_not_shown(self):
        file = self.top / "admin/network.yaml"
        text = file.read_text().replace("\nholders:\n", f"\nholders:\n  - {{name: bob, key: {self.keys['bob']}}}\n")
        file.write_text(re.sub(r"(?m)^policies:.*\n", "", text).replace("\nowners:\n", "\nowners:\n  - {holder: bob, prefix: shop/}\n"))
        self.change("root-a", "root-b", options=["--allow-outage"])
        self.ask_for("shop/db")  # The workload's configuration still names the earlier owner.
        self.assertNotIn("secret_name", self.pending("alice", "request"))

    def test_secrets_with_names(self):
        self.a_standing_approval_covers_only_the_named_secret()
        self.a_request_shows_the_name()
        self.a_name_of_another_owner_is_not_shown()


if __name__ == "__main__":
    unittest.main()
