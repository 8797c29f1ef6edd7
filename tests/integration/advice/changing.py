# changing: what the tests of waiting changes do on setup.md's network before the follower takes over.
import json
import unittest

import setup_page
from follower import Follower, becomes_true

WAITS = "is not applied yet"
HAS_LOST = "was not applied, because"


class Changing(unittest.TestCase):
    def setUp(self):
        self.net = setup_page.Network()
        self.people = Follower(self.net)

    def invitation(self):
        return self.net.do("alice", "invite").out.strip()

    def keep_lines(self):
        self.people.lines |= self.net.messages

    def join(self, name, operator, options=""):
        host = self.net.add(name, 10 + int(name[1:]))
        host.run("apt-get install enfilade-node")
        self.net.do(name, f"node join {self.invitation()} --address {host.address} --region near-{name} --operator {operator} {options}")
        self.keep_lines()

    def enroll(self, name):
        self.net.enroll(self.net.add(name, 100 + len(self.net.machines)), f"enfilade enroll {self.invitation()}")
        self.keep_lines()

    def connect(self, name):
        self.net.add(name, 100 + len(self.net.machines))
        self.net.do(name, f"connect {self.invitation()}")
        self.keep_lines()

    def put(self, name, workload="web-1"):
        self.net.do("carol", f"secret put {name}", stdin=name.encode())
        self.people.secrets[name] = (workload, name)

    def type(self, who, command, code=0):
        """One person runs a command with the lines that it needs. Returns all that they read."""
        done = self.people.run(who, f"enfilade {command}")
        self.assertEqual(done.code, code, f"{who}: {command}\n{done.out}{done.err}")
        return done.out + done.err

    def agree(self, command):
        return self.type("alice", command) + self.type("carol", command)

    def states(self):
        return {row["node"]: row["state"] for row in self.people.report()["nodes"]}

    def changes(self, options=""):
        return json.loads(self.net.do("alice", f"change list --json {options}").out)["changes"]

    def members(self, name="shop/db"):
        return {member for stage in self.net.stages(name=name) for member in stage["members"]}

    def wait_for(self, condition, what):
        if not becomes_true(condition, 60):
            raise self.people.failure(AssertionError, f"not within a minute: {what}")

    def await_serving(self, *names):
        self.wait_for(lambda: self.states().items() >= {(name, "serving") for name in names}, f"{names} serve")

    def assert_settled(self, nodes):
        """These nodes and no others serve, nothing is pending, and each secret opens and has a spare."""
        self.wait_for(lambda: self.states() == dict.fromkeys(nodes.split(), "serving") and not self.changes(), f"exactly {nodes} serve")
        self.wait_for(lambda: set(self.people.tolerances().values()) == {1}, "each secret tolerates a failure")
