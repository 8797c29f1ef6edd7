#!/usr/bin/python3
# hosts_test: every host of setup.md's network is lost in turn, twice, and the ledger still says who opened and signed what.
"""Nobody saves a log or a proof. The people only wait for `network status` before they lose the next host."""
import hashlib
import json
import re
import time
import unittest

import machines
import renewing
import setup_page
from renewing import moment
from setup_page import NAME, VALUE
from story import story
from world import until

KEY = "shop/release"
POLICY = ("enfilade plan --export network.yaml && enfilade policy new --defaults --name release --needs 1,1 --operations sign "
          ">policies/release.yaml && enfilade plan network.yaml --sign")


@story
class Years(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        net = setup_page.Network()
        cls.net, cls.began, cls.messages, cls.seen = net, time.time() - 1, [], {"openings": 1, "versions": 0}
        cls.addClassCleanup(net.close)
        net.notice(net["carol"].run(POLICY, seconds=120))
        net.sign("alice")
        cls.private_key = net["carol"].run("openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256").out.encode()

    def put_key(self, *nodes):
        """As signing.md says for a key whose node is replaced."""
        net = self.net
        lines = [net[node].run(f"enfilade node key {KEY} --policy release --import -", stdin=self.private_key, seconds=90).out.strip()
                 for node in nodes if node not in self.seen]
        self.seen.update(zip([node for node in nodes if node not in self.seen], lines))
        condition = ""
        if self.seen["versions"] > 0:
            condition = f"--if-version {json.loads(net.do('carol', f'secret history {KEY} --json', seconds=90).out)['versions'][0]['version']}"
        net.do("carol", f"secret put {KEY} {condition} --policy release --token-key '{' '.join(self.seen[node] for node in nodes)}'", seconds=90)
        self.seen["versions"] += 1
        if self.seen["versions"] > 1:
            net.do("carol", f"secret withdraw {KEY} --before {self.seen['versions']}", seconds=90)
        renewing.back_up(net, *nodes)

    def report(self, options="", code=0):
        done = self.net.do("alice", f"audit report --json --outcome granted {options}", code=code, seconds=120)
        return json.loads(done.out), done.err

    def work(self):
        net = self.net
        for _ in range(3):
            self.assertEqual(net.opens().out, VALUE)
        self.seen["openings"] += 3
        self.messages.append(f"release {len(self.messages)}\n".encode())
        net["web-1"].run(f"enfilade sign {KEY} >/dev/null", stdin=self.messages[-1], seconds=90)

    def is_copied(self, node):
        """Whether every other node has the names of this node's grants, which they fetch about a second later."""
        rows, _ = self.report(f"--without {node} --node {node}", code=None)
        return all(row.get("device") for row in rows) and not renewing.copy_warnings(self.net)

    def lose(self, node, operator, successor=None, key_nodes=(), **how):
        net = self.net
        self.work()
        until(lambda: node == "c1" or self.is_copied(node), 120, f"the names of {node} have enough copies")
        if successor is None:
            renewing.restore(net, node, operator)
        else:
            renewing.replace(net, node, successor, 20 + int(successor[1:]), operator, force=bool(key_nodes), **how)
            if key_nodes:
                self.put_key(*key_nodes)
            renewing.repair(net)

    def step_1_the_first_days(self):
        self.put_key("n3", "n4")
        renewing.back_up(self.net, "c1", "n1", "n2")
        self.work()
        self.seen["first days"] = int(time.time()) + 1
        until(lambda: time.time() > self.seen["first days"], 5, "the period has ended")

    def step_2_every_host_is_lost(self):
        self.lose("n1", "alice")
        self.lose("n2", "bob", "n5", is_signer=True)
        self.lose("n3", "carol")
        self.lose("n4", "carol", "n6", key_nodes=("n3", "n6"))
        self.lose("c1", "alice")

    def step_3_every_host_is_lost_again(self):
        self.lose("n1", "alice", "n7")
        self.lose("n5", "bob")
        self.lose("n3", "carol", "n8", key_nodes=("n6", "n8"))
        self.lose("n6", "carol")
        self.lose("c1", "alice")
        self.work()
        until(lambda: not renewing.copy_warnings(self.net), 120, "all copies have arrived")

    def step_4_the_report_names_every_opening(self):
        rows, notes = self.report()
        named = [(row.get("secret"), row.get("device"), row.get("use")) for row in rows]
        self.assertEqual(named.count((NAME, "web-1", "open")), self.seen["openings"], named)
        self.assertEqual([row.get("input") for row in rows if row.get("secret") == KEY][::-1],
                         [hashlib.sha256(message).hexdigest() for message in self.messages])
        self.assertEqual(len(rows), self.seen["openings"] + len(self.messages))
        self.assertNotIn("lack their names", notes)

        self.assertTrue(rows[-1]["supplied_by"], rows[-1])  # its address is no longer the statement of the nodes that granted
        self.assertNotIn("supplied_by", rows[0])

        self.assertEqual(len(self.report(f"--since {moment(self.began - 600)}")[0]), len(rows), "a period's envelopes are fetched one by one")

        by_owner = json.loads(self.net.do("bob", f"audit report --json --secret {NAME} --outcome granted", seconds=120).out)
        self.assertEqual(len(by_owner), self.seen["openings"])

    def step_5_the_first_signature_is_found(self):
        found = self.net["alice"].run("enfilade audit lookup -", stdin=self.messages[0], seconds=120)
        self.assertRegex(found.out, r"\A\S+  sign  granted  workload web-1, .*\n    secret shop/release, version 1\n(    .*\n)+\Z")
        self.net["alice"].run("enfilade audit lookup -", stdin=b"never signed", code=3, seconds=120)

    def step_6_a_proof_of_the_first_days_passes(self):
        net, period = self.net, f"--policy carol --since {moment(self.began - 600)} --until {moment(self.seen['first days'])}"
        until(lambda: net.do("alice", f"audit report --proof first.proof {period}", code=None, seconds=120).code == 0, 30, "the proof is complete")
        hashes = re.search(r"--root.*", net.do("n7", "network status --local", code=None).out)[0]
        net.carry("alice", "first.proof", "web-1")
        self.assertIn(f"Workload web-1 asked for {NAME}: 4 granted", net.do("web-1", f"audit verify first.proof {period} {hashes}").out)

    def step_7_the_logs_verify(self):
        said = self.net.do("alice", "audit verify", seconds=120).out
        self.assertNotIn("note:", said)
        for former in ("n1", "n2", "n3", "n4"):
            self.assertRegex(said, rf"(?m)^{former}\b")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
