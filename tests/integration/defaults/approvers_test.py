#!/usr/bin/python3
# approvers_test: by default, a key that has left approves nothing, and `revoke` and `halt` leave nothing open unnoticed.
import base64
import hashlib
import json
import re
import shlex
import subprocess
import unittest

import yaml

import adding
from world import BIN, TOP, until

ADMINISTRATORS, VALUE = ("alice", "bob"), "open sesame"
WITH_OWNER = (*ADMINISTRATORS, "frank")


def renamed(key, name):
    public = key.split("+", 2)[2]
    key_id = hashlib.sha256(f"{name}\n".encode() + base64.b64decode(public)).hexdigest()[:8]
    return f"{name}+{key_id}+{public}"


class Defaults(unittest.TestCase):
    """Frank owns every prefix, and signs no removal. Each case has its own people and prefixes."""

    @classmethod
    def setUpClass(cls):
        cls.w = adding.before_first_change("approvers")
        cls.addClassCleanup(cls.w.close)
        adding.first_change(cls.w)
        cls.exports, cls.requests = 0, set()

    # ---- steps

    def add_auditors(self, *people):
        for name in people:
            self.w.connect(name)
        adding.agree(self.w, ADMINISTRATORS, f"add --auditors {','.join(people)}", " ".join(people))

    def add_prefix(self, name, options=""):
        adding.agree(self.w, WITH_OWNER, f"add --team {name}/=frank --workloads web-1 --for {name}/ {options}")
        self.w.on("web-1", "enroll", "--dir", self.w.etc("web-1"))
        self.put(f"{name}/key")

    def put(self, secret):
        self.w.on("frank", "secret", "put", secret, stdin=VALUE.encode())

    def key_of(self, person):
        return next(row["key"] for row in self.w.described["holders"] if row["name"] == person)

    def export(self):
        """Returns the network's file, in a new directory."""
        Defaults.exports += 1
        path = self.w.home("alice") / f"export-{self.exports}" / "network.yaml"
        path.parent.mkdir()
        self.w.on("alice", "plan", "--export", path)
        return path

    def plan(self, path, signers, *options):
        self.w.sign(*signers, change=json.loads(self.w.on("alice", "plan", path, "--json", *options).out)["id"])
        self.w.settle()

    def copy_policy(self, path, policy, name, edit=lambda rules: None, head=""):
        rules = yaml.load((path.parent / f"policies/{policy}.yaml").read_text(), yaml.BaseLoader) | {"name": name}
        edit(rules)
        (path.parent / f"policies/{name}.yaml").write_text(head + json.dumps(rules))

    def fit(self, name, edit_old=lambda rules: None):
        """Writes the lines of `add --fit`, which would need more nodes."""
        path = self.export()
        self.copy_policy(path, name, f"{name}-2", head=f"# Policy {name}-2 serves the names {name}/*\n")
        self.copy_policy(path, name, name, edit_old, head=f"# Policy {name} used to serve the names {name}/*\n")
        self.plan(path, WITH_OWNER)

    def opens(self, secret, *approvers):
        """Does web-1 get the value if these people try to approve its request?"""
        w = self.w
        with subprocess.Popen([BIN / "enfilade", "secret", "get", secret], env=w.env_of("web-1"), stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as job:
            def waiting():
                return set(re.findall(r"(?m)^request (\w+)", w.on("carol", "approve", code=None).out)) - self.requests

            if approvers:
                until(lambda: job.poll() is not None or waiting(), 20, "the request waits or ends")
            for request in waiting() if approvers else ():
                self.requests.add(request)
                if any(w.on(who, "approve", "yes", request, code=None).code for who in approvers):
                    job.terminate()
            return job.communicate(timeout=60)[0].decode() == VALUE

    def shell(self, who, command):
        return subprocess.run(["sh", "-c", command], env=self.w.env_of(who) | {"PATH": f"{BIN}:/usr/bin:/bin"}, cwd=self.w.home(who),
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)

    # ---- cases

    def test_a_key_without_a_role_no_longer_approves(self):
        w = self.w
        self.add_auditors("removed", "replaced", "unlisted", "demoted")
        adding.agree(w, WITH_OWNER, "add --writers shop/=demoted")
        self.add_prefix("glass", "--approvers glass/=carol,removed,replaced,unlisted,demoted")

        with self.subTest("remove"):
            seen = adding.agree(w, ADMINISTRATORS, "remove removed")
            self.assertFalse(self.opens("glass/key", "removed", "carol"))
            for description in seen:
                self.assertIn("The present key of removed is revoked in all policies", description)

        with self.subTest("add --replace"):
            line = w.on("new-laptop", "connect", w.invitation, "--name", "replaced", "--no-passphrase").out
            for who in ADMINISTRATORS:
                adding.run(w, who, "add --replace replaced=replaced", more=line)
            w.settle()
            self.assertFalse(self.opens("glass/key", "replaced", "carol"))

        with self.subTest("a network file"):
            path = self.export()
            network = yaml.safe_load(path.read_text())
            network["auditors"].remove("unlisted")
            network["holders"] = [row for row in network["holders"] if row["name"] != "unlisted"]
            path.write_text(yaml.safe_dump(network))
            self.plan(path, ADMINISTRATORS, "--allow-removals")
            self.assertFalse(self.opens("glass/key", "unlisted", "carol"))

        with self.subTest("a key that keeps a role"):
            adding.agree(w, ADMINISTRATORS, "remove member/shop/demoted")
            self.assertTrue(self.opens("glass/key", "demoted", "carol"))

    def test_the_first_step_after_a_theft_ends_puts_and_approvals(self):
        w = self.w
        self.add_auditors("robbed", "writer")
        self.add_prefix("theft", "--approvers theft/=carol,alice,robbed --writers theft/=robbed,writer")
        self.assertTrue(self.opens("theft/key", "robbed", "carol"))

        page = (TOP / "deploy/manual/emergencies/administrator-key.md").read_text()
        step = re.search(r"enfilade (revoke .*) bob\n", page)[1].split()
        w.on("c1", *step, "nobody", code=2)
        for name in ("robbed", "writer"):  # The second is no approver.
            w.on(name, "secret", "put", f"theft/{name}", stdin=b"value")
            w.on("c1", *step, name)
            w.on(name, "secret", "put", f"theft/{name}", stdin=b"value", code=3)
        self.assertFalse(self.opens("theft/key", "robbed", "carol"))
        self.assertTrue(self.opens("theft/key", "alice", "carol"))

    def test_the_signers_choose_if_a_secret_would_close(self):
        w = self.w
        self.add_auditors("kept", "stolen")
        self.add_prefix("safe", "--approvers safe/=carol,kept")
        self.add_prefix("vault", "--approvers vault/=carol,stolen")

        for command in ("remove kept", "remove kept --force"):
            refusal = adding.run(w, "alice", command, code=2).err
            self.assertEqual(re.findall(r"\w+/key", refusal), ["safe/key"])
        self.assertEqual(json.loads(w.on("alice", "change", "list", "--json").out)["changes"], [])
        revoke, keep = re.findall(r"`(--[^`]+)`", refusal)

        adding.run(w, "alice", f"remove kept {keep}")
        adding.run(w, "bob", f"remove kept {revoke}", code=5)
        adding.agree(w, ("bob",), f"remove kept {keep}")
        self.assertTrue(self.opens("safe/key", "kept", "carol"))

        # Neither a further secret nor the lift of a halt holds the change back.
        w.on("c1", "halt", "node/n4")
        self.assertIn("secret vault/key is closed for web-1", adding.run(w, "alice", f"remove stolen {revoke}").out)
        w.sign(*ADMINISTRATORS, change=json.loads(w.on("alice", "plan", "--lift-halt", "node/n4", "--json").out)["id"])
        self.put("vault/later")
        adding.run(w, "bob", "remove stolen", code=2)
        [description] = adding.agree(w, ("bob",), f"remove stolen {revoke}")
        self.assertFalse(self.opens("vault/key", "stolen", "carol"))

        cure = re.search(r"`enfilade (add --replace [^`]+)`", description)[1]
        adding.agree(w, WITH_OWNER, cure.replace("SUCCESSOR", "alice"))
        self.assertTrue(self.opens("vault/key", "alice", "carol"))

    def test_a_new_key_that_approves_at_once_needs_no_choice(self):
        """An administrator's key also signs the roster. She moves to a key beside her old one, as changes.md says."""
        w = self.w
        w.connect("mover")
        adding.agree(w, ADMINISTRATORS, "add --admins mover", "mover")
        self.add_prefix("moved", "--approvers moved/=carol,mover")

        w.on("mover", "document", "key", "--name", "mover", "new.pem")
        line = w.on("mover", "connect", w.invitation, "--name", "mover", "--key", "new.pem").out
        old_key = shlex.split(re.search(r"give (--key .*) until", w.on("mover", "change", "list", code=3).err)[1])
        w.on("mover", "change", "list", *old_key)

        for who in WITH_OWNER:
            adding.run(w, who, "add --replace mover=mover,approver/mover=mover", more=line)
        w.settle()
        self.assertTrue(self.opens("moved/key", "mover", "carol"))
        adding.agree(w, ADMINISTRATORS, "remove mover --in-policies revoke")

    def test_vouchers_and_older_versions_need_the_choice_too(self):
        def need_voucher(rules):
            stage = rules["stages"][-1]
            stage["factors"] = {"all": [stage["factors"], {"vouched": {"count": 1, "by": [self.key_of("witness")]}}]}

        self.add_auditors("witness")
        self.add_prefix("fleet")
        self.fit("fleet", need_voucher)
        self.put("fleet/key")
        self.put("fleet/new")

        self.assertEqual(re.findall(r"fleet/\w+", adding.run(self.w, "alice", "remove witness", code=2).err), ["fleet/key"])

    def test_a_name_of_two_kinds_is_not_revoked_in_part(self):
        w = self.w
        w.connect("runner")
        request = w.begin("host", "enroll", w.invitation, "--name", "runner", "--tcti", w.tcti("host"))
        w.describe("workloads", "runner", fingerprint=request["fingerprint"])
        for who in WITH_OWNER:
            w.on(who, "add", "--writers", "shop/=runner", "--workloads", "runner", "--for", "shop/", stdin=adding.lines(w, "runner").encode())
        w.settle()
        w.finish("host")

        def rights():
            return (w.on("runner", "secret", "put", "shop/token", stdin=b"token", code=None).code == 0,
                    w.on("host", "secret", "get", "shop/token", code=None).code == 0)

        self.assertEqual(rights(), (True, True))
        done = w.on("c1", "revoke", "runner", code=None)
        self.assertEqual(rights(), (done.code != 0,) * 2)
        for option in re.findall(r"--\w+", done.err):
            w.on("c1", "revoke", option, "runner")
        self.assertEqual(rights(), (False, False))

    def test_a_keys_name_stays_text_in_printed_commands(self):
        w, name = self.w, "dave$(>ran)'s"
        self.add_auditors("dave")
        adding.agree(w, ADMINISTRATORS, "remove dave")
        self.add_prefix("odd", "--approvers odd/=alice,carol")
        path = self.export()
        self.copy_policy(path, "odd", "odd", lambda rules: rules["approvers"][0]["people"].append({"key": renamed(self.key_of("dave"), name * 2)}))
        self.plan(path, WITH_OWNER)
        self.assertTrue(self.opens("odd/key", "dave", "carol"))

        [advice] = [line for line in w.on("alice", "network", "status", code=None).out.splitlines() if "policy odd has the approver" in line]
        commands = {command.split()[1]: command for command in re.findall(r"`(enfilade [^`]+)`", advice)}
        results = [self.shell("c1", commands["revoke"]), self.shell("alice", commands["add"].replace("SUCCESSOR", "bob") + " --dry-run")]
        self.assertEqual(list(w.dir.glob("*/ran")), [])
        self.assertFalse(self.opens("odd/key", "dave", "carol"))

        results += [self.shell(who, commands["remove"]) for who in WITH_OWNER]
        self.assertEqual([done.stderr for done in results if done.returncode != 0], [])
        w.settle()
        self.assertNotIn("dave", (self.export().parent / "policies/odd.yaml").read_text())

    def test_a_halt_covers_a_fitted_prefix(self):
        def lift(said):
            self.w.sign("bob", change=json.loads(self.w.on("alice", *re.findall(r"`enfilade (plan [^`]+)`", said)[-1].split(), "--json").out)["id"])
            self.w.settle()

        w = self.w
        self.add_prefix("mail")
        self.fit("mail")
        self.put("mail/new")

        with self.subTest("its own policy"):
            said = w.on("c1", "halt", "policy/mail-2").out
            state = self.opens("mail/key"), self.opens("mail/new")
            lift(said)
            self.assertEqual(state, (False, False))
            self.assertEqual((self.opens("mail/key"), self.opens("mail/new")), (True, True))

        with self.subTest("its old policy"):
            done = w.on("c1", "halt", "policy/mail", code=None)
            self.assertEqual((self.opens("mail/key"), self.opens("mail/new")), (False, done.code != 0))
            w.on("c1", *re.search(r"`enfilade (halt [^`]+)`", done.err)[1].split())
            self.assertFalse(self.opens("mail/new"))

    def test_new_approvers_also_guard_an_old_policy_that_is_halted(self):
        w = self.w
        self.add_prefix("post")
        self.fit("post")
        w.on("c1", "halt", "policy/post", code=2)
        for who in WITH_OWNER:
            adding.run(w, who, "add --approvers post/=bob,carol")
        w.sign(*ADMINISTRATORS, change=json.loads(w.on("alice", "plan", "--lift-halt", "policy/post", "--json").out)["id"])
        w.settle()
        self.assertEqual(w.on("web-1", "secret", "get", "post/key", "--wait-for-approval", "0", code=3).out, "")
        self.assertTrue(self.opens("post/key", "bob", "carol"))

    def test_a_network_file_takes_no_secret_from_its_owner(self):
        self.put("shop/eu/db")
        path = self.export()
        network = yaml.safe_load(path.read_text())
        network["owners"].append({"prefix": "shop/eu/", "holders": ["carol"]})
        path.write_text(yaml.safe_dump(network))

        self.w.on("alice", "plan", path, code=None)
        self.assertEqual(json.loads(self.w.on("alice", "change", "list", "--json").out)["changes"], [])
        self.w.on("alice", "plan", path, "--allow-outage", "--out", path.with_suffix(".change"))


if __name__ == "__main__":
    unittest.main()
