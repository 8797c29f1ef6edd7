#!/usr/bin/python3
# apart_test: people who sign hours apart learn of each other's changes, and none of those vanishes.
"""Each test builds its own network, so run one at a time: `apart_test.py Apart.test_lost_change`."""
import re
import unittest

import machines
from changing import HAS_LOST, Changing
from follower import cures
from setup_page import VALUE
from world import until

DAY_S = 86400


class Apart(Changing):
    def both_lists(self):
        return self.type("bob", "change list"), self.people.status("bob")

    def await_mark(self, change):
        """`change apply` marks all finished changes, which the signer service does a moment later."""
        self.net.do("c1", f"change apply {change}")

    @cures("change-lost")
    def test_lost_change(self):
        self.agree("add --team mail/=carol")
        self.enroll("web-2")
        self.enroll("mail-2")
        _, first = self.people.propose("bob", "enfilade add --workloads web-2 --for shop/")
        done, second = self.people.propose("carol", "enfilade add --workloads mail-2 --for mail/")
        signed = self.type("alice", "add --workloads web-2 --for shop/")
        self.await_mark(first)

        for said in self.both_lists():
            self.assertRegex(said, rf"{second} {HAS_LOST}.*mail-2.*Signed by: carol")
        self.assertRegex(done.out, rf"(?s){first} is pending too.*web-2.*Only one of them can be applied.*Signed as carol")
        self.assertRegex(signed, rf"(?s){second} is pending too.*mail-2.*Only one of them can be applied.*Signed as alice")
        self.assertEqual((self.changes(), self.people.report()["changes"]), ([], []))
        self.assertEqual({row["id"]: row["state"] for row in self.changes("--all")}[second], "outdated")

        self.people.clear(HAS_LOST)
        self.await_mark(self.changes("--all")[-1]["id"])
        self.assertNotIn(HAS_LOST, self.type("bob", "change list --all"))
        self.net.finish_enrolling()
        self.put("mail/smtp", "mail-2")
        self.assertEqual((self.net.opens("web-2").out, self.net.opens("mail-2", "mail/smtp").out), (VALUE, "mail/smtp"))

    def test_leaver_signs_last(self):
        self.connect("dave")
        for who in ("alice", "dave"):
            self.assertIn("Still to sign", self.type(who, "add --replace bob=dave"))
        self.assertRegex(self.type("bob", "add --replace bob=dave --wait 20s"), "no longer accept your key|is applied")
        self.wait_for(lambda: self.changes("--all")[-1]["state"] == "applied", "the change is applied")

    def test_lost_node(self):
        self.join("n5", "carol")
        self.net["n3"].power_off()
        said = self.type("alice", "add --replace n3=n5 --nodes n5=carol")
        self.assertRegex(said, "(?s)Node n3 did not answer.*waiting for n3")

    def test_new_server(self):
        self.join("c9", "alice", "--role config --status-key")
        self.assertIn("Node c1 leaves at once", self.type("alice", "add --replace c1=c9 --nodes c9=alice --signers c9 --dry-run"))

    def test_removed_status_key(self):
        def join_again():
            """Returns the status key that n2 prints."""
            said = self.net.do("n2", f"node join {self.invitation()} --address 10.0.0.12 --region east --operator bob --status-key")
            self.keep_lines()
            return re.search(r"key: (\S+)}", said.out)[1]

        alice, old = self.net["alice"], join_again()
        alice.run("mkdir earlier; enfilade plan --export earlier/network.yaml")
        self.agree("add --only-signers c1")
        for command in ("add --signers n2", "plan earlier/network.yaml"):
            self.assertIn("was removed earlier, and may not return", self.type("alice", command, code=2))

        new = join_again()
        self.assertNotEqual(new, old)

        with self.subTest("somebody else's program has drafted the change"):
            self.type("alice", "add --signers n2 --file drafted")
            drafted = alice.run("cat drafted").out.partition("enfilade: change-signature/")[0]
            alice.run("cat >drafted", stdin=drafted.replace(new, old).encode())
            said = self.type("alice", "change sign drafted", code=2)
            self.assertRegex(said, "(?s)was removed earlier, and returns.*nothing was signed: .*may not return")
            self.assertNotIn("have 1 new key", said)

        with self.subTest("the machines of both signers know no earlier root"):
            for who in ("bob", "carol"):
                self.net.do(who, f"connect {self.invitation()}")
                self.net[who].run("enfilade add --signers n2 --wait 0", stdin=f"{{name: n2, key: {old}}}\n".encode())
            self.wait_for(lambda: "may not return" in "".join(row["report"] or "" for row in self.changes()), "the signer refuses")
            self.net.do("alice", f"change cancel {self.changes()[0]['id']}")

        self.agree("add --signers n2")
        self.wait_for(lambda: len(self.people.report()["signers"]) == 2, "n2 runs a signer again")

    def test_same_person(self):
        _, mail = self.people.propose("carol", "enfilade add --team mail/=carol")
        done, glass = self.people.propose("carol", "enfilade add --team glass/=carol")
        self.assertEqual((done.code, len(self.changes())), (0, 2), done.err)
        self.assertRegex(done.out, f"{mail} is pending too, and concerns: prefix mail/")
        self.assertNotRegex(done.out + done.err, "Only in|change cancel")

        for said in self.both_lists():
            self.assertRegex(said, r"(?s)signed by:? carol.*1 of alice, bob.*need the command from its proposer")
            self.assertNotRegex(said, "enfilade (change sign|add --team)")
        self.assertIn("anybody can write another change", self.type("alice", f"change sign {mail[:8]}", code=2))
        self.assertIn("Only in the proposed change", self.type("alice", "add --team mail/=bob", code=5))

        self.people.clear(f"^  {mail}")
        self.people.clear(f"{glass} {HAS_LOST}")
        self.assertRegex(self.type("alice", "plan --export"), "(?s)prefix: .?mail/.*prefix: .?glass/")

    def test_nothing_to_add(self):
        """The network has what the arguments name, but a change that waits may alter that."""
        self.connect("dave")
        self.agree("add --auditors dave")
        for removal, addition in (("remove web-1", "add --workloads web-1"), ("remove dave", "add --auditors dave")):
            _, change = self.people.propose("bob", f"enfilade {removal}")
            self.assertIn(change, self.type("alice", addition, code=5))
            self.type("bob", f"change cancel {change}")
            self.assertIn("There is nothing to sign", self.type("alice", addition))

        _, change = self.people.propose("bob", "enfilade add --writers shop/=dave")
        self.assertRegex(self.type("alice", "add --auditors dave"), f"(?s){change} is pending.*There is nothing to sign")
        self.type("bob", f"change cancel {change}")

        self.join("n5", "carol")
        self.agree("add --replace n3=n5 --nodes n5=carol")
        self.assertIn("half applied", self.type("alice", "add --nodes n5=carol", code=4))

    def test_a_week(self):
        for name in ("dave", "erin"):
            self.connect(name)
        _, cancelled = self.people.propose("bob", "enfilade add --auditors erin")
        self.type("alice", "add --auditors dave,erin", code=5)
        self.type("bob", f"change cancel {cancelled}")
        _, lost = self.people.propose("bob", "enfilade add --auditors dave")
        _, winner = self.people.propose("alice", "enfilade add --writers shop/=dave")
        self.type("carol", "add --writers shop/=dave")
        self.await_mark(winner)

        for day in range(2, 10, 2):
            self.net.pass_time(2 * DAY_S)
            until(lambda: self.net.do("c1", "document status", code=None).code == 0, 30, "the status is renewed")
            listed = until(lambda: self.net.do("bob", "change list", code=None).out, 20, "the nodes answer")
            self.assertEqual((lost in listed, cancelled in listed), (day < 7, False), f"day {day}: {listed}")

    def test_input(self):
        waiting = self.net["alice"].start("mkfifo lines; exec 3<>lines; enfilade add --workloads web-1 <lines")
        until(lambda: "give </dev/null" in waiting.output(), 10, "the command says what it waits for")
        self.assertIn("</dev/null", self.net["alice"].run("echo web-2 | enfilade add --workloads web-1", code=2).err)
        self.assertEqual(self.net["alice"].run("enfilade add --workloads web-1 </dev/null").err, "")
        self.assertIn("</dev/null", self.type("alice", "add --help"))
        self.net["alice"].power_off()
        waiting.wait(code=None)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
