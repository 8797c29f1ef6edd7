#!/usr/bin/python3
# touches_test: a missed touch costs only that signature, limits.md has the touches of a change, and a spare key is described as weaker.
import json
import re
import select
import time
import unittest

import cases
import hardware_keys
import machines
from setup_page import APPLIED, NAME, VALUE
from story import story
from terminal import Terminal

QUESTION = r"Try this signature again\?.*\[y/N\] "
LIMITS = (cases.MANUAL / "reference/limits.md").read_text()


class People(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = hardware_keys.Fido2Network()

    def on_terminal(self, line):
        carol = self.net["carol"]
        enter = ["/usr/bin/nsenter", "--target", carol.init, "--mount", "--net", "--pid", "--uts"]
        terminal = Terminal([*enter, "bash", "-c", f"cd; {line}"], self.net.environment | carol.environment)
        self.addCleanup(terminal.close)
        return terminal

    def requests(self, person="carol"):
        return hardware_keys.requests(self.net[person])

    def miss_touch(self, line, earlier):
        """Returns the terminal, on which the command has failed after so many touches."""
        hardware_keys.allow_touches(self.net["carol"], earlier)
        self.addCleanup(hardware_keys.allow_touches, self.net["carol"], None)
        terminal = self.on_terminal(line)
        terminal.shows("was not touched in time")
        return terminal


class Silence(People):
    def test_the_command_fails_after_a_minute_without_an_answer(self):
        terminal = self.miss_touch(f"printf other | enfilade secret put {NAME}", 1)
        terminal.shows(QUESTION)
        asked_s = time.monotonic()
        self.assertTrue(select.select([terminal.fd], [], [], 120)[0], "it still waits")
        self.assertGreater(time.monotonic() - asked_s, 50)
        self.assertEqual((terminal.ends(), self.net.opens().out), (2, VALUE))


@story
class Touches(People):
    def step_1_a_missed_touch_is_tried_again_and_the_earlier_ones_are_kept(self):
        before = self.requests()
        terminal = self.miss_touch("echo A=1 B=2 C=3 | tr ' ' '\\n' | enfilade secret import shop/env/", 2)
        terminal.shows(QUESTION)
        self.assertEqual(self.requests(), before + 3, "nothing is tried again by itself")

        terminal.types("y\n")
        terminal.shows(QUESTION)
        hardware_keys.allow_touches(self.net["carol"], None)
        terminal.types("y\n")
        self.assertEqual(terminal.ends(), 0, terminal.seen)
        self.assertEqual(self.requests(), before + 4 + 2, "the login, three values, and two missed touches")
        self.assertEqual(self.net.opens(name="shop/env/b").out, "2")

    def step_2_a_change_continues_too(self):
        before = self.requests()
        hardware_keys.allow_touches(self.net["carol"], 2)
        terminal = self.on_terminal("enfilade add --writers shop/=alice")
        terminal.types("\x04")
        terminal.shows(r"Sign this change as carol\? \[y/N\] ")
        terminal.types("y\n")
        count = int(terminal.shows(r"this change needs (\d+) signatures")[1])
        terminal.shows(QUESTION)

        hardware_keys.allow_touches(self.net["carol"], None)
        terminal.types("y\n")
        self.assertEqual((terminal.ends(), self.requests() - before), (0, 1 + count + 1), terminal.seen)
        self.net.each(("alice",), "add --writers shop/=alice")

    def step_3_otherwise_the_command_fails(self):
        put = f"printf other | enfilade secret put {NAME}"
        for line in (f"{put} --json", f"enfilade secret rm {NAME} --yes", f"{put} 2>&1 | cat; exit ${{PIPESTATUS[1]}}", f"set -m; {put} & wait $!"):
            terminal = self.miss_touch(line, 1)
            self.assertEqual(terminal.ends(), 2, terminal.seen)
            self.assertNotRegex(terminal.seen, QUESTION)

        terminal = self.miss_touch(put, 1)
        terminal.shows(QUESTION)
        before = self.requests()
        terminal.types("\n")
        self.assertEqual((terminal.ends(), self.requests(), self.net.opens().out), (2, before, VALUE))

    def step_4_somebody_who_is_no_approver_learns_that_after_one_touch(self):
        before = self.requests()
        self.assertIn("no active policy lists your key as an approver", self.net.do("carol", "approve", code=None).err)
        self.assertEqual(self.requests(), before + 1)

    def step_5_a_further_administrator_is_weaker(self):
        net = self.net
        net.add("spare", 120)
        net.do("spare", f"connect {net.do('alice', 'invite').out.strip()} --name alice-spare")
        lines = net.messages["alice-spare"].encode()
        weaker = "any 2 of 4 can sign, instead of 2 of 3"
        described = net.do("alice", "add --admins alice-spare --dry-run", stdin=lines).out
        self.assertIn(weaker, " ".join(re.search(r"(?ms)^What becomes weaker.*?(?=^\S)", described)[0].split()))
        self.assertIn(weaker, " ".join(json.loads(net.do("alice", "add --admins alice-spare --dry-run --json", stdin=lines).out)["weaker"]))
        self.assertNotIn("their threshold stays", net.do("alice", "add --replace bob=alice-spare --dry-run", stdin=lines).out)

    def step_6_limits_has_the_touches_for_each_prefix(self):
        """Bob has signed every document, so all of them are signed again."""
        net, people = self.net, ("alice", "carol", "bob")
        net.each(("bob", "carol"), "add --team pay/=carol,bob --team mail/=carol,bob --approvers shop/=alice,carol")
        net.do("bob", "plan --renew --sign")
        net.sign("carol")

        net["bob"].run("rm -r .config")
        net.do("bob", f"connect {net.do('alice', 'invite').out.strip()}")
        before = [self.requests(person) for person in people]
        for person in people:
            said = net.do(person, "add --replace bob=bob", stdin=net.messages["bob"].encode(), seconds=90).out
        self.assertRegex(said, APPLIED)

        stated = re.findall(r"(?m)^\| .* \| (\d+) \| (\d+) \|$", LIMITS.split("## Touches")[1].split("\n## ")[0])
        self.assertEqual([self.requests(person) - count for person, count in zip(people, before)],
                         [int(fixed) + 3 * int(each) for fixed, each in stated])


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
