#!/usr/bin/python3
# links_test: the failures that the commands promise are those that the network tolerates, also when links between nodes are missing.
"""ENFILADE_SEED chooses the faults of `random`, and ENFILADE_NODES the number of HSM nodes."""
import itertools
import json
import os
import random
import threading
import unittest

import internet
import machines
import setup_page
from finding_names import findings_named
from setup_page import NAME, VALUE
from world import until

SEED, NODE_COUNT = int(os.environ.get("ENFILADE_SEED", "1")), int(os.environ.get("ENFILADE_NODES", "4"))
JOIN_N4 = "--region south --operator carol\n"


def page_with(count):
    more = {f"n{number}": operator for number, operator in zip(range(5, count + 1), ("alice", "bob", "alice"))}
    joins = "".join(f"# on {node}\napt-get install enfilade-node\n"
                    f"enfilade node join INVITATION --address 10.0.0.1{node[1]} --region {node}-region --operator {operator}\n"
                    for node, operator in more.items())
    named = "".join(f",{node}={operator}" for node, operator in more.items())
    return setup_page.PAGE.replace(JOIN_N4, JOIN_N4 + joins, 1).replace("n4=carol", f"n4=carol{named}", 1)


class Links(unittest.TestCase):
    def promises(self, net):
        """Returns the tolerated failures according to status, `secret show` and `secret put`."""
        shown = json.loads(net.do("carol", f"secret show {NAME} --json", code=None).out)
        put = json.loads(net.do("carol", f"secret put {NAME} --json", stdin=VALUE.encode(), code=None).out)
        return net.report()["secrets"][0]["bears"], shown["tolerated_failures"], put["tolerated_failures"]

    def removal(self, net, node):
        done = net.do("alice", f"remove {node} --dry-run --force", code=None)
        return " ".join((done.out + done.err).split())

    def test_missing(self):
        net = internet.Network(blocked=[("n3", "n4")])
        report = net.await_mirrors({"n1": 3, "n2": 3, "n3": 2, "n4": 2})
        with self.subTest("nothing promises a spare node"):
            self.assertEqual(self.promises(net), (0, 0, 0))
        with self.subTest("a link that has never worked is a warning"):
            warnings = [row["text"] for row in findings_named(report, "*-link-missing") if row["state"] == "warning"]
            self.assertEqual([text.split(";")[0] for text in warnings],
                             ["n3 has no connection to n4 (10.0.0.14:7700)", "n4 has no connection to n3 (10.0.0.13:7700)"])
        with self.subTest("a description counts the link too"):
            self.assertIn("tolerates 0 node failures, and lacks a member", self.removal(net, "n1"))

        net.stop("n1")
        self.assertEqual(net["web-1"].run(f"enfilade secret get {NAME} --wait=5s", code=None).code, 4, "one failure does close it")
        for node in ("n3", "n4"):
            net.open_up(node)
        net.do("n1", "node start", seconds=90)
        report = net.await_mirrors(dict.fromkeys(("n1", "n2", "n3", "n4"), 3))
        self.assertEqual(self.promises(net), (1, 1, 1))
        self.assertEqual(findings_named(report, "*-link-missing"), [])

        member, mirror = sorted(("n3", "n4"), key=lambda node: node not in net.stages()[0]["members"])
        with self.subTest("a node that has no share still counts as a mirror"):
            self.assertIn("tolerates 0 node failures instead of 1, until its members have more mirrors", self.removal(net, mirror))

        net.block(mirror, member)
        self.assertIn(f"{mirror} has no connection to {member}", json.dumps(net.await_mirrors({mirror: 2, member: 3})["findings"]))
        self.assertEqual(self.promises(net), (1, 1, 1), "every member still has its mirrors")

    def test_signer_cut_off(self):
        net = internet.Network()

        def await_warnings(expected):
            def has_them():
                texts = [row["text"].split(";")[0] for row in findings_named(net.report(), "*-link-missing") if row["state"] == "warning"]
                return texts == expected or threading.Event().wait(1)
            until(has_them, 90, f"status warns: {expected}")
            return next(line for line in net.do("alice", "network status", code=None).out.splitlines() if line.startswith("Status signer"))

        def cut(*numbers):
            for number in numbers:  # the nodes then close their ends too
                net.nft(f"n{number}", "add rule ip site firewall ip daddr 10.0.0.10 tcp sport 7600 reject with tcp reset")

        lead = "the signer example.net/c1 has no connection to "
        cut(3)
        self.assertIn("standby: ", await_warnings([lead + "n3 (10.0.0.13:7600)"]))
        cut(1, 2, 4)
        await_warnings([lead + ", ".join(f"n{number} (10.0.0.1{number}:7600)" for number in range(1, 5)) + ", so it cannot sign"])
        until(lambda: "signer: example.net/n2" in net.do("alice", "network status", code=None).out, 60, "n2 takes over")
        self.assertRegex(net.do("alice", "network status", code=None).out, "cut off: example.net/c1 .*; no standby")

        for number in range(1, 5):
            net.open_up(f"n{number}")
        self.assertIn("standby: example.net/c1", await_warnings([]))

    def worst(self, report, stages, blocked, running, count):
        """Returns the nodes whose failure leaves a stage with the fewest members that have their mirrors."""
        rows = {row["node"]: row for row in report["nodes"]}

        def spare_members(failed):
            left = set(running) - set(failed)
            usable = {node for node in left if sum((node, other) not in blocked for other in left - {node}) >= rows[node]["mirrors_needed"]}
            return min(len(usable & set(members)) - need for need, members in stages)

        return min(itertools.combinations(running, count), key=spare_members)

    def test_random(self):
        print(f"seed {SEED}")
        chance, net = random.Random(SEED * 10 + NODE_COUNT), internet.Network(page_with(NODE_COUNT))
        nodes, names, stopped_count = [f"n{number}" for number in range(1, NODE_COUNT + 1)], (NAME, "shop/second"), 0
        net.do("bob", f"secret put {names[1]}", stdin=VALUE.encode())
        stages = [(stage["need"], stage["members"]) for name in names for stage in net.stages(name=name)]

        for link_count in (1, 2, chance.randint(1, NODE_COUNT - 2), 0):
            links = chance.sample(list(itertools.permutations(nodes, 2)), link_count)
            blocked = set(links) | {(b, a) for a, b in links if chance.random() < 0.7}
            down = chance.sample(nodes, int(link_count > 0 and chance.random() < 0.3))
            running = chance.sample([node for node in nodes if node not in down], NODE_COUNT - len(down))
            for link in blocked:
                net.block(*link)
            for node in down:
                net.stop(node)

            report = net.await_mirrors({node: sum((node, other) not in blocked for other in running if other != node) for node in running})
            promised = min(row["bears"] - row["lacks"] for row in report["secrets"])
            further = self.worst(report, stages, blocked, running, max(promised, 0))
            story = f"blocked {sorted(blocked)}, down {down}, promised {promised}, stopped {further}"
            print(story, flush=True)
            for node in further:
                net.stop(node)
            stopped_count += len(further)
            for name in names if promised >= 0 else ():
                opened = net.opens(name=name)
                self.assertEqual(opened.out, VALUE, f"{story}: {opened.err}")

            for node in nodes:
                net.open_up(node)
            for job in [net[node].start("enfilade node start") for node in (*down, *further)]:
                job.wait(seconds=90)
            net.await_mirrors(dict.fromkeys(nodes, NODE_COUNT - 1))
        self.assertGreater(stopped_count, 0, "a network without faults promises a spare node")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
