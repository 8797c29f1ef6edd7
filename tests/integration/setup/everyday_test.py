#!/usr/bin/python3
# everyday_test: the everyday commands on setup.md's network say each thing once, and only if it is news.
import json
import re
import unittest

import machines
import setup_page
from setup_page import NAME, PAGE, VALUE
from story import story
from world import until

TIME = r"20\d\d-\d\d-\d\dT\d\d:\d\d:\d\dZ"
ONE_NODE = re.sub(r"# on n[234]\n.*\n|, n[234]|,n[234]=\w+|(?<=--signers c1),n2", "", PAGE)


def put(net, person="carol", options=""):
    done = net.do(person, f"secret put {NAME} {options}", stdin=VALUE.encode(), seconds=90)
    return done.out.splitlines(), done.err.splitlines()


@story
class Healthy(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = setup_page.Network()
        until(lambda: "tolerates 1 more" in cls.net.do("alice", "network status").out, 20, "all mirrors sign")

    def lines(self, command, person="carol", **how):
        done = self.net.do(person, command, **how)
        return (done.out + done.err).splitlines()

    def step_1_a_put_prints_one_line(self):
        self.assertEqual(put(self.net, "bob"), ([f"Stored {NAME}, version 2, under policy carol. It tolerates 1 node failure."], []))
        [line] = self.lines("secret put shop/key --random 32")
        self.assertIn("needs --text", line)
        self.assertEqual(self.lines("secret import shop/app/", stdin=b"A=1\n"),
                         ["created   shop/app/a, version 1", "Stored 1 of 1 entries. The weakest tolerates 1 node failure."])

    def step_2_the_history_is_a_table(self):
        head, *rows = (line.split() for line in self.lines(f"secret history {NAME}"))
        self.assertEqual(head, ["NAME", "VERSION", "STATE", "BYTES", "ISSUED", "SEALING", "POLICY", "SIGNER"])
        self.assertEqual([(row[1], *row[6:]) for row in rows], [("2", "carol", "example.net/bob"), ("1", "carol", "example.net/carol")])
        self.assertEqual(self.lines("secret list")[0].split(), head[:-1])

    def step_3_withdrawn_versions_have_a_table_of_their_own(self):
        [line] = self.lines(f"secret withdraw {NAME} --before 2")
        self.assertIn(f"`enfilade secret restore {NAME}` undoes this", line)
        until(lambda: "restorable_until" in self.net.do("carol", f"secret history {NAME} --json").out, 10, "the nodes count the window")
        self.assertRegex(self.net.do("carol", f"secret history {NAME}").out,
                         rf"\ANAME.*\n{NAME} +2 .*\nThe versions before 2 are withdrawn\.\n"
                         rf"VERSION +STATE +ISSUED +KEPT UNTIL +POLICY +SIGNER\n +1 +withdrawn +{TIME} +{TIME} +carol +example.net/carol\n\Z")

    def step_4_show_has_the_permanent_properties(self):
        lines = self.lines(f"secret show {NAME} --full")
        self.assertIn("It would not open if all nodes of operator carol were down, because too few mirrors would be left. "
                      "Enough of its shares would survive.", lines)
        self.assertRegex("\n".join(lines), r"could halt it\n(  .*\n)*  .*by using a status key")
        self.assertIn("Within a team", json.loads(self.net.do("carol", f"secret show {NAME} --json").out)["within_team"])

    def step_5_the_report_has_dates_and_no_hashes(self):
        text = self.net.do("alice", "audit report").out
        since, to = re.match(rf"The period is from ({TIME}) \(the start of the logs\) to ({TIME}) \(now\)\.\n", text).groups()
        [opened] = re.findall(rf"({TIME}) +granted", text)
        self.assertTrue(since <= opened <= to, text)
        self.assertNotRegex(text, "[0-9a-f]{16}")
        [walk] = json.loads(self.net.do("alice", "audit report --json").out)
        self.assertIn("pcr4=", walk["evidence"][0])

    def step_6_intact_logs_take_one_line_on_a_terminal(self):
        until(lambda: self.net.do("alice", "audit verify").out.count(": ok, ") == 20, 10, "a file gets a line for each log and copy")
        self.assertEqual(self.net["alice"].run("script -qec 'enfilade audit verify' /dev/null").out.splitlines(),
                         ["ok: all 16 copies of the logs are intact."])

    def step_7_explain_leads_on_after_a_new_kernel(self):
        net = self.net
        net["web-1"].run(f"unset LD_PRELOAD; tpm measure /var/lib/tpm 4 {'1' * 64}")
        self.assertEqual(net.opens().code, 3)
        [command] = re.findall("`enfilade ([^`]+)`", net.do("carol", "audit explain --workload web-1").out)
        net.do("carol", command)
        net.sign("alice", "carol")
        self.assertEqual(net.opens().out, VALUE)

    def step_8_a_put_warns_of_a_node_that_is_down(self):
        self.net["n2"].power_off()
        [stored], warnings = put(self.net)
        self.assertIn("It tolerates 0 node failures.", stored)
        self.assertIn(f"the failure of one node can close {NAME}", warnings[-1])

    def step_9_a_put_says_once_that_nothing_opens_it(self):
        self.net.do("c1", "revoke web-1", code=None, seconds=90)
        out, warnings = put(self.net)
        self.assertEqual("".join(out + warnings).count("every workload that it admits is revoked"), 1, (out, warnings))


class OneNode(unittest.TestCase):
    def test_a_put_names_who_can_read_and_does_not_warn(self):
        net = setup_page.Network(ONE_NODE)
        self.assertEqual(put(net), ([f"Stored {NAME}, version 2, under policy carol. It tolerates 0 node failures.",
                                     "alice alone can read it, by using the shares in their nodes."], []))
        done = net.do("carol", "secret import shop/app/", stdin=b"A=1\nB=2\n")
        self.assertEqual((done.out.count("alice alone can read"), done.err), (1, ""))


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
