#!/usr/bin/python3
# advice_test: in setup.md's network, status and failing commands name the cause and a remedy that works.
"""Each test builds its own network, so run one at a time: `advice_test.py Advice.test_reset`."""
import json
import re
import types
import unittest

from cryptography.hazmat.primitives import serialization

import cases
import machines
import setup_page
from finding_names import findings_named
from setup_page import VALUE
from status_keys import DAY_S, StatusKeys
from terminal import Terminal
from world import until

ADMINISTRATORS = ("alice", "carol")
METRICS = "exec 3<>/dev/tcp/127.0.0.1/7800; printf 'GET /metrics HTTP/1.1\\r\\nHost: localhost\\r\\nConnection: close\\r\\n\\r\\n' >&3; cat <&3"


class StolenKey(StatusKeys):
    """The test itself joins the machines' network, and signs with a copy of c1's status key."""

    def __init__(self, net):
        super().__init__(types.SimpleNamespace(address=lambda node: net[node].address, ahead_s=0, domain="example.net"))
        self.stolen = serialization.load_pem_private_key(net["c1"].run("cat /etc/enfilade/keys/status.pem").out.encode(), None)
        machines.ip("address", "add", "10.0.0.250/24", "dev", "main")

    def key(self, who):
        return self.stolen


class Advice(unittest.TestCase):
    def setUp(self):
        self.net = setup_page.Network()

    def report(self):
        """Right after a jump of days, no node may have renewed its daily certificate yet."""
        return json.loads(until(lambda: self.net.do("carol", "network status --json", code=None, seconds=90).out, 20, "a node answers"))

    def findings(self, name, pattern=""):
        return [(row["state"], row["text"]) for row in findings_named(self.report(), name) if re.search(pattern, row["text"])]

    def states(self):
        return {row["node"]: row["state"] for row in self.report()["nodes"]}

    def join(self, name, number, code=0):
        host = self.net.add(f"n{number - 10}", number)
        host.run("apt-get install enfilade-node")
        return self.net.do(host.name, f"node join {name} {self.net.invitation} --address {host.address} --region coast --operator carol", code=code)

    # ---- status

    def test_dead_standby(self):
        net, absent = self.net, "signer-standby-absent"

        def metric():
            return re.findall(r"(?m)^enfilade_signers_absent (\d+)", net["n1"].run(METRICS).out)

        net["n1"].run("echo 'metrics_listen: 127.0.0.1:7800' >>/etc/enfilade/node.yaml; enfilade node stop; enfilade node start", seconds=90)
        until(lambda: len(self.report()["signers"]) == 2, 20, "both signers run")
        self.assertEqual(self.findings(absent), [])

        net["n2"].run("kill $(cat /run/enfilade-signer.pid)")
        [(state, text)] = until(lambda: self.findings(absent), 20, "the status notices the standby")
        self.assertEqual(state, "warning")
        self.assertRegex(text, "on n2.*`enfilade node start`")
        until(lambda: metric() == ["1"], 20, "n1 misses one signer")

        net.do("n2", "node start")
        until(lambda: not self.findings(absent) and metric() == ["0"], 20, "the standby is back")

    def test_certificate(self):
        """The clocks are right, but n3 has no HSM with which it could renew its certificate."""
        net = self.net
        net["n3"].run("kill $(cat /run/enfilade-tokend.pid)")
        until(lambda: self.states()["n3"] == "refusing", 20, "n3 has lost its HSM")
        net.pass_time(2 * DAY_S)
        until(lambda: [name for name, state in self.states().items() if state != "serving"] == ["n3"], 20, "the others have new certificates")
        about_clock = [text for _, text in self.findings("*", "^n3 .*clock")]
        self.assertEqual(len(about_clock), 1, about_clock)
        self.assertRegex(about_clock[0], "HSM.*disk")

        net.do("n3", "node start", seconds=90)
        until(lambda: self.states()["n3"] == "serving", 60, "n3 serves, although nobody has set a clock")

    def test_future_root(self):
        """The holder of c1's key publishes a status that names a root which does not exist."""
        net = self.net
        for host in ("c1", "n2"):
            net[host].run("kill $(cat /run/enfilade-signer.pid)")
        keys = StolenKey(net)
        keys.offer_all(keys.status("c1", root_version=1000))

        case = cases.Case(net, "emergencies/status-key")
        case.follow(1)
        case.follow(2, sends="status.change")
        case.follow(3)
        self.assertNotEqual(net.opens().code, 0)
        [(state, text)] = self.findings("status-version-unknown", "version 1000 of the root")
        self.assertEqual(state, "outage")
        self.assertIn("`enfilade document status --lift-halts --lift-revocations", text)

        case.assert_names(4, "names a version that no node has", "air-gapped.md#replace-the-status-key")
        net.hand_over(*setup_page.blocks_of("Replace the status key", "guides/air-gapped"), "status.note")
        until(lambda: net.opens().out == VALUE, 30, "the secret opens")
        self.assertEqual(self.findings("status-version-unknown"), [])
        case.interrupt("bob")

    # ---- node reset

    def on_terminal(self, host, command):
        enter = ["/usr/bin/nsenter", "--target", self.net[host].init, "--mount", "--net", "--pid", "--uts"]
        terminal = Terminal([*enter, "bash", "-c", f"cd; enfilade {command}"], self.net.environment | self.net[host].environment)
        self.addCleanup(terminal.close)
        return terminal

    def has_node(self, host):
        return self.net[host].run("test -e /etc/enfilade/node.yaml", code=None).code == 0

    def test_reset(self):
        net = self.net
        self.assertRegex(net.do("n3", "node reset", code=2).err, "still have a share on it: shop/db")
        asking = self.on_terminal("n3", "node reset n3")
        asking.shows(r"(?s)shop/db.*\[y/N\]")
        asking.types("n\n")
        self.assertEqual((asking.ends(), self.has_node("n3"), self.states()["n3"]), (3, True, "serving"))

        self.join("n5", 15)
        lines = net.typed_for("enfilade add n5")
        for name in ADMINISTRATORS:
            net.do(name, "add --replace n3=n5 --nodes n5=carol", stdin=lines, seconds=90)
        until(lambda: self.states().get("n5") == "serving", 30, "n5 serves")
        self.assertIn("No secret has a share on it", net.do("n5", "node reset", code=2).err)
        cases.repair_shares(net)
        until(lambda: "n3" not in self.states(), 60, "n3 has left")

        said = net.do("n3", "node reset", code=2).err
        self.assertIn("n3 has left the network", said)
        self.assertNotIn("may close", said)
        self.assertEqual((self.on_terminal("n3", "node reset n3").ends(), self.has_node("n3")), (0, False))

        net.do("n4", "node stop")
        self.assertIn("cannot tell which secrets need it", net.do("n4", "node reset", code=2).err)
        net.do("n4", "node start", seconds=90)
        self.assertIn("shop/db", net.do("n5", "node reset n5").err, "a script is warned, and not asked")
        self.assertFalse(self.has_node("n5"))

    # ---- failing commands

    def test_new_nodes(self):
        net = self.net
        with self.subTest("a name that is taken"):
            self.assertIn("`enfilade add --replace n4=NEW --nodes NEW=OPERATOR`", self.join("n4", 16, code=2).err)

        self.join("n5", 15)
        net.do("n1", "node stop")
        with self.subTest("a node is down"):
            self.assertIn("If a node is down, start it", net.do("alice", "add --nodes n5=carol", stdin=net.typed_for("enfilade add n5"), code=2).err)
        net.do("n1", "node start", seconds=90)
        net.each(ADMINISTRATORS, "add --nodes n5=carol")

    def test_new_identities(self):
        """Bob runs no command while all nodes rotate their identity."""
        net, old_invitation = self.net, self.net.invitation
        for host, operator in (("c1", "alice"), ("n1", "alice"), ("n2", "bob"), ("n3", "carol"), ("n4", "carol")):
            net.do(host, "node rotate identity", seconds=90)
            net.each(ADMINISTRATORS, f"add --nodes {host}={operator}")
            until(lambda: set(self.states().values()) == {"serving"}, 60, "all nodes serve")

        for command in ("secret list", "network status"):
            with self.subTest(command):
                failed = net.do("bob", command, code=None)
                self.assertNotEqual(failed.code, 0)
                self.assertRegex(failed.out + failed.err, "`enfilade invite`.*`enfilade connect INVITATION`")
        net.do("alice", "invite")
        net.do("bob", f"connect {net.invitation}")
        self.assertIn("shop/db", net.do("bob", "secret list").out)

        net["c1"].power_off()
        net.add("ivan", 160).run("apt-get install enfilade")
        self.assertIn("`enfilade invite`", net.do("ivan", f"connect {old_invitation}", code=4, seconds=90).err)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
