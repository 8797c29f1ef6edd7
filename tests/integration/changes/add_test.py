#!/usr/bin/python3
# add_test: the signers of a network type the same `add` or `remove`, and keep no file.
import json
import os
import random
import shutil
import unittest

import adding
import wording
from adding import EVERYBODY, FIRST
from story import story
from terminal import Terminal
from world import BIN

TWO = ("alice", "bob")
HASH = r"[0-9a-f]{8}"
NOTHING_TO_DO = "There is nothing to sign"


@story
class Add(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = adding.before_first_change("add")
        cls.addClassCleanup(cls.w.close)

    def tearDown(self):
        self.assertTrue(self.w.is_settled("c1"), "a change is left pending")

    def refuses(self, command, names="", more="", code=2, who="alice"):
        return adding.run(self.w, who, command, names, more, code).err

    def exported(self):
        """Returns the network's file, which must plan no change."""
        directory = self.w.dir / "export"
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir()
        self.w.on("alice", "plan", "--export", directory / "network.yaml")
        self.w.on("alice", "plan", "--check", directory / "network.yaml")
        return (directory / "network.yaml").read_text()

    def agree(self, signers, command, names=""):
        seen = adding.agree(self.w, signers, command, names)
        if "--replace" in command:
            self.assertIn("left already", self.refuses(command, names))
        else:
            self.assertIn(NOTHING_TO_DO, adding.run(self.w, signers[0], command, names).out, "the command can be repeated")
        self.file = self.exported()
        return seen[-1]

    def step_1_the_arguments_must_fit_the_lines(self):
        for command, names, words in (
                (FIRST.replace("n2=bob", "n2=carol"), EVERYBODY, "operator bob, not carol"),
                (FIRST.replace("n2=bob", "n2"), EVERYBODY, "NODE=OPERATOR"),
                (FIRST.replace("shop/=", "shop="), EVERYBODY, "PREFIX=NAME"),
                (FIRST.replace("c1,n2", "c1"), EVERYBODY, "key of n2"),
                (FIRST.replace("bob,carol", "bob"), EVERYBODY, "three --admins"),
                (FIRST.replace("bob,carol", "bob,bob"), EVERYBODY.replace("carol", ""), "bob twice"),
                (FIRST, EVERYBODY.replace("n3", ""), "fingerprint of n3"),
                (FIRST + " --for pay/", EVERYBODY, "prefix pay/")):
            with self.subTest(words):
                self.assertIn(words, self.refuses(command, names, who="c1"))
        self.assertIn("damaged", self.refuses(FIRST, more=adding.lines(self.w, EVERYBODY)[:-9], who="c1"))
        self.assertIn("goes first", self.refuses(FIRST, EVERYBODY, code=3))

    def step_2_the_first_change(self):
        w = self.w
        lines = adding.lines(w, EVERYBODY)
        adding.run(w, "c1", FIRST, EVERYBODY)

        terminal = Terminal([BIN / "enfilade", *FIRST.split()], w.env_of("alice"))
        self.addCleanup(terminal.close)
        terminal.shows(r"(?s)own sender.*Ctrl-D")
        terminal.types(lines + "\x04")
        shown = terminal.shows(r"(?s)(A change of .*)\nSign .* alice\?")[1]
        terminal.types("y\n")
        self.assertEqual(terminal.ends(), 0, terminal.seen)
        print(shown)
        self.assertNotRegex(shown, HASH)
        for words in ("add alice, bob and carol", "frank operates: add n4", f"web-1 {wording.CAN_NOW_OPEN}"):
            self.assertIn(words, shown)
        self.assertIn("Still to sign: 1 of bob, carol; and frank.", terminal.seen)

        (w.dir / "lines").write_text(lines)
        redirected = Terminal(["/bin/sh", "-c", f"{BIN}/enfilade {FIRST} <{w.dir}/lines"], w.env_of("carol"))
        self.addCleanup(redirected.close)
        redirected.shows(r"\[y/N\]")
        redirected.types("n\n")
        self.assertEqual(redirected.ends(), 3)

        chat = "".join(f"[10:02] here is mine :)\r\n> \u201c{line[:40]}\r\n> {line[40:]}\u201d\r\n`{line}`\r\n" for line in lines.splitlines())
        adding.run(w, "bob", FIRST.replace("alice,bob,carol", "carol,bob,alice"), more=chat.replace(" ", "\u00a0"))
        w.on("frank", "change", "sign", "--yes")
        w.settle()

        w.on("heidi", "secret", "put", "shop/db", stdin=b"one")
        self.assertEqual(w.on("web-1", "secret", "get", "shop/db").out, "one")
        self.assertIn(NOTHING_TO_DO, adding.run(w, "carol", FIRST, EVERYBODY).out)

    def step_2_then_a_key_in_force_may_be_pasted_with_its_hosts_line(self):
        """A signer's host prints both of its lines whenever it gets a new fingerprint."""
        w, command = self.w, "add --nodes n2=bob"
        self.assertIn(NOTHING_TO_DO, adding.run(w, "alice", command, "n2 bob").out)

        key, fingerprint = adding.lines(w, "n2").splitlines()
        of_c1 = adding.lines(w, "c1").splitlines()[0]
        for line, name in ((of_c1.replace("name: c1", "name: n2"), "n2"), (key.replace("name: n2", "name: n9"), "n9")):
            self.assertIn(f"a line has the key of {name}, which no argument names", self.refuses(command, more=fingerprint + line))

    def step_3_what_would_do_harm_needs_force(self):
        for names, words in (("carol", "no spare key"), ("n2 n3 n4", "would close"), ("frank heidi", "their owner"),
                             ("team/shop/", "their owner"), ("policy/frank", "would close")):
            with self.subTest(names):
                self.assertIn(words, self.refuses(f"remove {names}"))
                adding.run(self.w, "alice", f"remove {names} --force --dry-run")
        self.assertIn("--signers", self.refuses("remove signer/c1 signer/n2 --force"))
        self.assertIn("'carl'", self.refuses("remove carl"))
        self.assertIn("carl", self.refuses("add --replace carl=frank"))

    def step_4_a_team_with_a_workload(self):
        w = self.w
        for who in ("ivan", "ci.bot"):
            w.connect(who)
        w.enroll("pay-1")
        command = "add --team pay/=ivan --writers pay/=ci.bot --workloads pay-1"
        self.assertIn("--for", self.refuses(command, "ivan ci.bot pay-1"))
        self.assertIn("in force\n", self.agree((*TWO, "ivan"), command + " --for pay/", "ivan ci.bot pay-1"))

        w.on("ci.bot", "secret", "put", "pay/key", stdin=b"two")
        self.assertEqual(w.on("pay-1", "secret", "get", "pay/key").out, "two")
        w.on("pay-1", "secret", "get", "shop/db", code=3)

        self.agree(TWO, "remove pay-1 ci.bot")
        w.on("pay-1", "secret", "get", "pay/key", code=3)
        w.on("ci.bot", "secret", "put", "pay/key", stdin=b"three", code=3)
        self.assertIn("--drop-revoked", self.refuses("add --workloads pay-1 --for pay/", "pay-1"))
        self.agree(TWO, "remove policy/ivan --force")

    def step_4_then_an_owner_whose_signature_also_completes_the_root_is_named_once(self):
        command = "add --team build/=carol,bob"
        self.assertIn("Still to sign: carol.", adding.run(self.w, "bob", command).out)
        self.w.on("bob", "change", "cancel", json.loads(adding.run(self.w, "bob", f"{command} --json").out)["id"])
        self.w.settle()

    def step_5_a_lost_key_is_replaced_through_a_file(self):
        w = self.w
        self.assertIn("old line", self.refuses("add --replace carol=carol", "carol"))
        w.home("carol").rename(w.dir / "thief")
        w.connect("carol")
        self.assertIn("--replace carol=carol", self.refuses("add --admins carol", "carol"))

        command = f"add --replace carol=carol --file {w.dir}/carried"
        self.assertIn("the key of carol", adding.run(w, "alice", command, "carol").out)
        self.assertTrue(w.is_settled("alice"), "nothing is posted")
        self.assertEqual(json.loads(adding.run(w, "bob", command + " --json", "carol").out)["state"], "ready")
        w.on("bob", "change", "send", w.dir / "carried")
        w.settle()
        w.on("carol", "change", "list")
        w.on("thief", "change", "list", "--key", w.dir / "thief/.config/enfilade/key.pem", code=3)

    def step_6_after_any_sequence_the_exported_file_plans_no_change(self):
        w, generator = self.w, random.Random(int(os.environ.get("ENFILADE_SEED", "1")))
        kinds = {"--admins ": TWO, "--auditors ": TWO, "--team shop/=": (*TWO, "frank"), "--writers shop/=": (*TWO, "heidi"),
                 "--for shop/ --workloads ": (*TWO, "frank"), "--nodes ": TWO}
        present = {}
        for number in range(2, 40 if os.environ.get("ENFILADE_LONG") == "ON" else 8):
            old = generator.choice([None, None, *present])
            kind = present.pop(old, None) or generator.choice(list(kinds))
            is_person = "--workloads" not in kind and "--nodes" not in kind
            new = None if old and not (is_person and generator.random() < 0.5) else f"c{number}"

            command = f"remove {old}"
            if new:
                present[new] = kind
                (w.connect if is_person else w.join if "--nodes" in kind else w.enroll)(new)
                command = f"add --replace {old}={new}" if old else f"add {kind}{new}" + f"=op{number}" * ("--nodes" in kind)
            elif "--nodes" in kind:
                w.kill(old)
            print(command, flush=True)
            self.agree(kinds[kind] if new else TWO, command, new or "")
            self.assertEqual({f"c{each}" for each in range(2, number + 1) if f"name: c{each}," in self.file}, set(present))
        self.assertEqual(w.on("web-1", "secret", "get", "shop/db").out, "one")

    def step_7_the_steps_that_remain_are_printed(self):
        w = self.w
        self.assertIn("frank still operates n4", self.agree(TWO, "remove frank"))
        self.assertEqual(w.on("web-1", "secret", "get", "shop/db").out, "one")

        w.connect("dave")
        w.join("n5", "--status-key")
        w.on("c1", "revoke", "n2")
        shown = self.agree(("alice", "carol"), "add --replace bob=dave,n2=n5 --nodes n5=op5 --signers n5", "dave n5")
        print(shown)
        for words in ("add dave; remove bob", "`enfilade repair`", "keys of n5", "n2, destroy"):
            self.assertIn(words, shown)
        self.assertIn("holders: [c1, n5]", self.file)


if __name__ == "__main__":
    unittest.main()
