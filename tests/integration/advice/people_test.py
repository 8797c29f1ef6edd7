#!/usr/bin/python3
# people_test: people who do only what status prints end its findings about people, teams, workloads, policies and secrets.
"""Each test builds its own network, so run one at a time: `people_test.py People.test_workloads`."""
import base64
import json
import re
import unittest

from cryptography.hazmat.primitives.asymmetric import ec

import machines
import setup_page
from follower import COST, Follower, SETTLE_S, becomes_true, cures
from setup_page import NAME, VALUE
from status_keys import DAY_S
from world import PATIENCE, until

SIGNERS = ("alice", "carol")
ISSUER = "https://ci.example.net"


def new_key_set():
    point = ec.generate_private_key(ec.SECP256R1()).public_key().public_numbers()
    x, y = (base64.urlsafe_b64encode(number.to_bytes(32, "big")).decode().rstrip("=") for number in (point.x, point.y))
    return json.dumps({"keys": [{"kty": "EC", "crv": "P-256", "kid": "first", "x": x, "y": y}]})


class People(unittest.TestCase):
    def setUp(self):
        self.net = setup_page.Network()
        self.people = Follower(self.net)

    def supply(self, **placeholders):
        self.people.placeholders |= placeholders

    def connect(self, name):
        self.net.do("alice", "invite")
        self.net.add(name, 150 + len(self.net.machines))
        self.net.do(name, f"connect {self.net.invitation}")

    def join(self, name, operator, options=""):
        self.net.do("alice", "invite")
        host = self.net.add(name, 10 + int(name[1:]))
        host.run("apt-get install enfilade-node")
        self.net.do(name, f"node join {self.net.invitation} --address {host.address} --region at-{name} --operator {operator} {options}")

    def put(self, name, workload="web-1"):
        self.net.do("carol", f"secret put {name}", stdin=VALUE.encode())
        self.people.secrets[name] = (workload, VALUE)

    def assert_all_open(self):
        """Each secret must also tolerate a node failure."""
        if not becomes_true(lambda: set(self.people.tolerances().values()) == {1}, PATIENCE * SETTLE_S):
            self.fail(f"the tolerances are {self.people.tolerances()}")

    # ---- workloads and policies

    def update_kernel(self, workload):
        self.net[workload].run(f"unset LD_PRELOAD; tpm measure /var/lib/tpm 4 {'ab' * 32}")

    @cures("workload-refused", "secret-no-workload", "workload-never-granted", "secret-closed")
    def test_workloads(self):
        net, people = self.net, self.people
        with self.subTest("a workload has a new kernel"):
            self.update_kernel("web-1")
            self.assertEqual(net.opens().code, 3)
            self.supply(NAME="web-1", PATTERN="web-1")
            people.clear("that passed policy carol before")
            self.assert_all_open()

        with self.subTest("a policy admits no workload"):
            net.each((*SIGNERS, "bob"), "add --team mail/=carol,bob")
            self.put("mail/smtp")
            people.clear("admits no workload")
            people.follow("alice", re.search(r"What to do afterwards\n(.*)", people.log[-1])[1])
            self.assert_all_open()

        with self.subTest("a workload has a new kernel before its first request"):
            net.do("alice", "invite")
            net.add_second_workload()
            self.update_kernel("web-2")
            self.assertEqual(net.opens("web-2").code, 3)
            people.secrets[NAME] = ("web-2", VALUE)
            self.supply(NAME="web-2", PATTERN="web-2")
            people.clear("only ever been refused")
            self.assert_all_open()

        with self.subTest("nobody has published an issuer's keys"):
            self.add_policy_for_tokens()
            net["alice"].run("cat >keys.json", stdin=new_key_set().encode())
            self.supply(URL=ISSUER, FILE="keys.json")
            people.clear("the issuer keys ci are missing")

    def add_policy_for_tokens(self):
        """Alice signs the issuer's keys."""
        net = self.net
        signer = re.search(r"key: (\S+)\}", net.rows["alice", "key"])[1]
        factor = f"evidence: {{format: jwt, issuer: ['{ISSUER}'], subject: [job], issuer_keys: {{name: ci, threshold: 1, signers: [{signer}]}}}}\n"
        net.export("carol")
        net.do("carol", "policy new --defaults --guests --name jobs --evidence /dev/stdin >exported/policies/jobs.yaml", stdin=factor.encode())
        net.do("carol", "plan exported/network.yaml")
        net.sign(*SIGNERS)
        net.do("carol", "secret put shop/job --policy jobs", stdin=VALUE.encode())

    # ---- secrets

    def withdraw(self, name):
        self.net.await_agreement("alice")
        self.net["c1"].run("rm -rf copies; enfilade recover export copies")
        self.net.do("c1", f"document status --withdraw $(grep -l 'name: {name}$' copies/*.note)")

    @cures("secret-withdrawn", "secret-deletion-near")
    def test_secrets(self):
        net, people = self.net, self.people
        with self.subTest("a status has withdrawn a secret"):
            self.withdraw(NAME)
            people.clear("has withdrawn its current version")
            self.assert_all_open()

        with self.subTest("a status has withdrawn a secret that nobody needs"):
            net.do("carol", "secret put shop/unwanted", stdin=VALUE.encode())
            self.withdraw("shop/unwanted")
            people.choose("has withdrawn its current version", "secret rm")

        with self.subTest("the administrators have removed a policy that a secret still has"):
            net.each(SIGNERS, "add --team mail/=carol --workloads web-1 --for mail/")
            net.do("carol", "secret put mail/unwanted", stdin=VALUE.encode())
            net.each(SIGNERS, "remove policy/mail --force")
            self.assertIn("also undoes a removal", people.advice("reason for the halt"))
            people.choose("reason for the halt", "secret rm")

        with self.subTest("a status has withdrawn an older version"):
            self.put("shop/key")
            self.withdraw("shop/key")
            self.put("shop/key")
            [listing] = people.follow("alice", people.advice("has withdrawn older versions"))
            self.assertIn("shop/key", people.run(*listing).out)

        with self.subTest("the nodes will soon delete a secret"):
            net.do("bob", f"secret rm {NAME} --yes")
            net.pass_time(24 * DAY_S)
            until(lambda: net.opens(name="shop/key").out == VALUE, 60, "the signer has renewed the status")
            people.clear(f"will delete {NAME}")
            self.assert_all_open()

    # ---- members of teams

    @cures("member-revoked", "administrators-no-spare")
    def test_members(self):
        net, people = self.net, self.people
        with self.subTest("a member was revoked by mistake"):
            net.do("c1", "revoke --member carol")
            people.choose("carol is revoked", "--lift-revocation")
            self.put(NAME)

        with self.subTest("a writer is revoked"):
            self.connect("ci")
            net.each(SIGNERS, "add --writers shop/=ci")
            net.do("c1", "revoke --member ci")
            people.clear("ci is revoked")
            self.assertNotEqual(net.do("ci", f"secret put {NAME}", stdin=b"planted", code=None).code, 0)

        with self.subTest("an owner who is also an administrator is revoked"):
            net.do("c1", "revoke --member bob")
            self.connect("dave")
            self.supply(SUCCESSOR="dave")
            people.choose("bob is revoked", "--replace")

        with self.subTest("a former administrator stays as an operator"):
            people.choose("former administrator bob", "--auditors")

        with self.subTest("the root role has no spare key"):
            net.each(SIGNERS, "remove dave --force")
            self.connect("erin")
            self.supply(NAME="erin")
            people.clear("one lost key")
        self.assert_all_open()

    @cures("node-operator-left", "access-former-operators")
    def test_operators(self):
        net, people = self.net, self.people
        with self.subTest("a former administrator operates a node"):
            self.connect("dave")
            net.each(SIGNERS, "add --replace bob=dave")
            self.join("n5", "dave", "--status-key" * ("--status-key" in people.advice("former administrator bob")))
            self.supply(NEW="n5", OPERATOR="dave")
            people.clear("former administrator bob")
            until(lambda: len(people.report()["signers"]) == 2, 30, "a standby signer runs again")
            until(lambda: not people.report()["changes"], 30, "the replacement has ended")
            self.assertNotIn("n2", [row["node"] for row in people.report()["nodes"]])

        with self.subTest("the replacement of a former administrator's nodes has begun"):
            self.connect("erin")
            net.each(("alice", "dave"), "add --replace carol=erin")
            people.administrators, people.owner = ("alice", "dave", "erin"), "dave"
            self.join("n6", "erin")
            self.join("n7", "erin")
            people.finish("alice", "enfilade add --replace n3=n6,n4=n7 --nodes n6=erin,n7=erin")
            steps = people.clear("former administrator carol")
            self.assertEqual([command for _, command in steps if " add " in command], [])

        with self.subTest("two former operators have enough shares"):
            people.secrets[NAME] = ("web-1", "a new value")
            self.supply(NAME=NAME)
            people.clear("former operators alone")
        self.assert_all_open()

    # ---- approvers and new owners

    def assert_approved_by(self, *approvers):
        opening = self.net["web-1"].start("enfilade secret get glass/root")
        for name in approvers:
            request = until(lambda: re.search(r"\b[0-9a-f]{8,}\b", self.net.do(name, "approve").out), 20, f"{name} sees the request")[0]
            self.net.do(name, f"approve yes {request}")
        self.assertEqual(opening.wait().out, VALUE)

    @cures("approver-left")
    def test_approvers(self):
        net, people = self.net, self.people
        for name in ("dave", "erin", "frank"):
            self.connect(name)
        net.each(SIGNERS, "add --auditors dave,erin,frank")
        people.finish("alice", "enfilade add --team glass/=carol,bob --approvers glass/=alice,dave,erin --workloads web-1 --for glass/")
        net.do("carol", "secret put glass/root", stdin=VALUE.encode())
        net.do("web-1", "enroll")

        with self.subTest("an approver leaves without a successor"):
            net.each(SIGNERS, "remove dave")
            people.choose("has the approver dave", "remove")

        with self.subTest("an urgent revocation leaves too few approvers"):
            net.each(SIGNERS, "remove erin --in-policies keep")
            advice = people.advice("can still approve")
            people.choose("can still approve", "revoke")
            self.assertNotEqual(net.opens(name="glass/root").code, 0)
            self.assertRegex(advice, COST)

        with self.subTest("an approver gets a successor"):
            self.supply(SUCCESSOR="frank")
            people.clear("has the approver erin")
            self.assert_approved_by("alice", "frank")
        self.assert_all_open()

    @cures("secret-of-former-owner", "workload-opens-former-values")
    def test_new_owners(self):
        net, people = self.net, self.people
        for name in ("erin", "judy"):
            self.connect(name)
        people.finish("alice", "enfilade add --team pay/=erin,judy --workloads web-1 --for pay/")
        people.finish("alice", "enfilade add --team glass/=erin,judy --approvers glass/=alice,bob,erin --workloads web-1 --for glass/")
        for name in ("pay/card", "glass/root"):
            net.do("erin", f"secret put {name}", stdin=VALUE.encode())
        net.do("web-1", "enroll")
        people.secrets["pay/card"] = ("web-1", VALUE)
        for name in ("ivan", "heidi"):
            self.connect(name)
        people.finish("alice", "enfilade add --replace erin=ivan,judy=heidi")
        people.owner = "ivan"
        self.assert_all_open()

        with self.subTest("only the former owner has a value"):
            self.assertRegex(people.advice("still open the former owner's values"), COST)
            self.supply(NAME="pay/card")
            people.clear(r"pay/\* .* only the former owner has a value")
            self.assert_all_open()

        net.do("ivan", "secret put glass/root", stdin=VALUE.encode())
        with self.subTest("a workload opens the former owner's values"):
            people.clear("still open the former owner's values")

        with self.subTest("the policy of the former owners has one of them as an approver"):
            orphaned = "The policy's owner has left"
            line = re.search(r"'policy: \S+'", people.advice(orphaned))[0]
            self.supply(DIR="former", FILE=f"$(grep -lx {line} former/*.note)")
            people.clear(orphaned)
            self.assert_approved_by("alice", "bob")
            self.assertEqual(people.findings("^ *outage|^ *warning.*--lift-halt|glass/root cannot be opened"), "")
        self.assert_all_open()


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
