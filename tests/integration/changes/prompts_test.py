#!/usr/bin/python3
# prompts_test: `add` and `remove` ask whoever sits at a terminal, say everything before the question, and cope with two people who answer at once.
import json
import shlex
import time
import unittest

import adding
from story import story
from terminal import Terminal
from world import BIN, until

QUESTION = r"Sign this change as \w+\? \[y/N\]"


@story
class Prompts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = adding.before_first_change("prompts")
        cls.addClassCleanup(cls.w.close)
        cls.first = adding.first_change(cls.w)

    def start(self, who, command, names=""):
        terminal = Terminal(["/bin/bash", "-o", "pipefail", "-c", f"{shlex.quote(str(BIN / 'enfilade'))} {command}"], self.w.env_of(who))
        self.addCleanup(terminal.close)
        if command.startswith("add"):
            terminal.shows("Ctrl-D")
            terminal.types(adding.lines(self.w, names) + "\x04")
        return terminal

    def pending(self):
        return json.loads(self.w.on("alice", "change", "list", "--json").out)["changes"]

    def step_1_signers_see_the_address_region_and_vendor_of_a_node(self):
        self.assertRegex(self.first[-1], rf"bob operates: add n2 at {self.w.address('n2')}:\d+ \(region \S+, vendor softhsm\)")

    def step_2_a_pipe_does_not_skip_the_question(self):
        terminal = self.start("alice", "remove web-1 | cat")
        terminal.shows(QUESTION)
        terminal.types("n\n")
        self.assertEqual((terminal.ends(), self.pending()), (3, []))

    def step_3_the_warning_about_the_tpm_comes_before_the_question(self):
        self.w.enroll("web-2")
        terminal = self.start("alice", "add --workloads web-2", "web-2")
        terminal.shows(rf"(?s)nothing proves that this TPM is genuine.*{QUESTION}")
        terminal.types("n\n")
        self.assertEqual((terminal.ends(), self.pending()), (3, []))
        adding.agree(self.w, ("alice", "bob", "frank"), "add --workloads web-2", "web-2")

    def answer_at_once(self, command, names=""):
        """Both have planned their change before either is posted. They plan in different seconds, so the changes differ."""
        terminals = []
        for who in ("alice", "bob"):
            terminals.append(self.start(who, command, names))
            terminals[-1].shows(QUESTION)
            second = int(time.time())
            until(lambda second=second: int(time.time()) > second, 5, "the next second begins")
        for terminal in terminals:
            terminal.types("y\n")

        codes = [terminal.ends() for terminal in terminals]
        told = [who for who, code in zip(("alice", "bob"), codes) if code != 0]
        self.assertTrue(told)
        for code, terminal in zip(codes, terminals):
            self.assertEqual(code == 4, "Run this command again" in terminal.seen, terminal.seen)
        self.assertIn(" is applied.", adding.run(self.w, told[0], command, names).out)
        self.w.settle("alice")
        self.assertEqual(self.pending(), [])

    def step_4_two_people_answer_at_the_same_moment(self):
        self.w.connect("dave")
        self.answer_at_once("add --auditors dave", "dave")
        self.answer_at_once("remove web-1")

    def step_5_a_late_signer_is_told_what_was_not_compared(self):
        self.assertIn("The policies were not compared otherwise", adding.run(self.w, "carol", "add --auditors dave", "dave").out)


if __name__ == "__main__":
    unittest.main()
