#!/usr/bin/python3
# links_test: tests how long later stages accept a link that depends on an approval or on a time window.
"""The first stage is n1 or n3, and the last is n2. All programs run on a fake clock."""
import json
import os
import re
import time
import unittest

import testnet
import wording
from approval_fixture import Fixture, moment
from attack_cases import REASON, Session, quoted, word
from enfilade_ref import proto
from testnet import DOMAIN
from world import until

FIRST_S, LAST_S = 300, 3600
TEXT = "Öffnet die Kundendatenbank"
PEOPLE = ("alice", "bob", "carol", "dave", "erin", "frank", "grace")


def signed_form(text):
    return "xn--" + text.encode("punycode").decode()


def asks(seconds):
    return f'{{approvals: {{count: 1, of: on-call, text: "{TEXT}", within_s: {seconds}, standing: {{uses: 9, lifetime_s: 604800}}}}}}'


def two_stages(closes_s):
    """Each policy has one operation of its own name. The time window of `hours` closes at closes_s."""
    fx = Fixture(2 * testnet.DAY, "once", ["once"])
    for name in PEOPLE:
        fx.add_approver(name)
    start, end = (time.strftime("%H:%M", time.gmtime(at)) for at in (closes_s - 3600, closes_s))
    factors = {"once": (asks(FIRST_S), testnet.ENROLLED), "twice": (asks(FIRST_S), asks(LAST_S)),
               "hours": (f'{{time: {{from: "{start}", to: "{end}"}}}}', testnet.ENROLLED)}
    rules = {name: fx.approvers() + testnet.stages(testnet.stage("first", first), testnet.stage("last", last))
             for name, (first, last) in factors.items()}
    fx.start_network(rules["once"], {name: ([name], rules[name]) for name in ("twice", "hours")},
                     {name: (name, ["first:1:n1,n3", "last:1:n2"]) for name in rules})
    return fx


class Walk(Session):
    """A workload that takes its time between the stages."""

    def __init__(self, fx, operation, device="web-1"):
        self.chains.clear()
        super().__init__(fx, operation, device)
        self.links = []

    def matter(self):
        return {**super().matter(), "policy": self.operation, "text": quoted(signed_form(TEXT))}

    def approval(self, who, stage="first", lasts_s=FIRST_S):
        return self.yes(who, stage=stage, issued=moment(self.fx.w.ahead_s), expires=moment(self.fx.w.ahead_s + lasts_s - 2))

    def stage(self, number, *notes, wait_ms=0, meanwhile=lambda: None):
        node = ("n1", "n2")[number - 1]
        begin = {"network": DOMAIN, "node": node, "chain": self.chain, "stage": number, "slot": 1, "session_key": self.point,
                 "client_nonce": self.nonce, "links": self.links[:number - 1]}
        envelope = self.fx.w.net / f"config/envelope-{self.fx.secrets[self.operation]}.note"
        with self.connect(node) as connection:
            connection.send("Begin", begin)
            name, self.answer = connection.receive()
            if name == "NeedDocuments":
                connection.send("Documents", {"notes": [{"text": envelope.read_bytes()}]})
                connection.send("Begin", begin)
                name, self.answer = connection.receive()
            if name == "Challenge":
                meanwhile()
                connection.send("Attest", {"approvals": [{"text": text} for text in notes], "reason": REASON, "wait_ms": wait_ms})
                name, self.answer = connection.receive()
        if name == "Release" and number == 1:
            self.links = [self.answer["link"]]
        return word(node, name, self.answer)

    def link_ends_s(self):
        return proto.unpack("LinkBody", self.links[0]["body"])["not_after_ms"] // 1000


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.closes_s = (int(time.time()) // 60 + 30) * 60
        cls.fx = two_stages(cls.closes_s)
        cls.addClassCleanup(cls.fx.w.close)

    def setUp(self):
        self.addCleanup(self.fx.clear)

    def passed(self, operation, who=None, **options):
        session = Walk(self.fx, operation)
        self.assertEqual(session.stage(1, *([session.approval(who, **options)] if who else [])), "Release")
        return session

    def standing(self, who, operation="once", until="4d"):
        self.assertEqual(Walk(self.fx, operation).stage(1), "approvals")  # n1 learns of the secret from a workload
        signed = self.fx.approve(who, "standing", "--operation", operation, "--secret", self.fx.secrets[operation], "--uses", "8",
                                 "--stage", "first", "--until", until, "--comment", os.urandom(4).hex(), "--json")
        return self.fx.listed(who)[json.loads(signed.out)["id"]]

    def second_request(self, workload, who):
        """`who` approves the first stage. -> the id of the request at the last"""
        self.fx.shown(workload.id, 2, who)
        self.fx.approve(who, "yes", workload.id)
        second = workload.says(rf"request (?!{workload.id})([0-9a-f]{{16}}) waits")[1]
        self.fx.shown(second, 1, "alice")
        return second


class Window(Case):
    """It has a network of its own, because the other cases move the clock past the window."""

    def test_link_ends_with_its_window(self):
        early, late = self.passed("hours"), self.passed("hours")
        self.fx.w.jump(self.closes_s - 120 - int(time.time()))
        self.assertEqual(early.stage(2), "Release")
        self.fx.w.jump(130)
        self.assertEqual(late.stage(2), "time")
        self.fx.w.jump(600)
        self.assertEqual(late.stage(2), "time")
        self.assertEqual(late.link_ends_s(), self.closes_s)


class Approvals(Case):
    """A revocation cannot be undone, so each case revokes another person or device."""

    def test_link_ends_with_its_approval(self):
        early, late, short = self.passed("once", "alice"), self.passed("once", "alice"), self.passed("once", "alice", lasts_s=100)
        self.fx.w.jump(150)
        self.assertEqual([early.stage(2), short.stage(2)], ["Release", "approvals"])
        self.fx.w.jump(FIRST_S - 150)
        self.assertEqual([late.stage(2), early.stage(2)], ["approvals", "approvals"])  # the second would be a reissue
        self.fx.w.jump(600)
        self.assertEqual(late.stage(2), "approvals")  # not `link`, which would accuse n1
        self.assertIn("the approval of stage first was valid until", self.fx.w.explain(late.answer["denial_id"].hex())["text"])

    def test_link_of_a_standing_approval_ends_too(self):
        matter = self.standing("alice")
        early, late = self.passed("once"), self.passed("once")
        self.fx.approve("alice", "withdraw", matter["id"])
        self.fx.w.jump(FIRST_S - 60)
        self.assertEqual(early.stage(2), "Release")
        self.fx.w.jump(60 + 121)
        self.assertEqual(late.stage(2), "approvals")

    def test_link_outlasts_a_slow_second_approver(self):
        early, late = self.passed("twice", "alice"), self.passed("twice", "alice")
        self.fx.w.jump(LAST_S)
        self.assertEqual(early.stage(2, early.approval("bob", "last", LAST_S)), "Release")
        self.assertEqual(late.stage(2, wait_ms=LAST_S * 1000), "Pending")
        self.assertEqual(late.answer["until_ms"] // 1000, late.link_ends_s())
        self.fx.w.jump(FIRST_S)
        self.assertEqual(late.stage(2, late.approval("bob", "last", LAST_S)), "approvals")

    def test_open_with_two_approval_stages(self):
        workload = self.fx.waiting("twice")
        second = self.second_request(workload, "alice")
        self.fx.w.jump(3 * FIRST_S)
        self.fx.shown(second, 1, "bob")
        self.fx.approve("bob", "yes", second)
        workload.opens()

    def test_other_languages(self):
        reason, comment = "שחזור אחרי התקלה של אתמול בלילה, קריאה 4711", "変更凍結中です <b>"
        for hidden in ("pay\u200broll", "\u202etxt.exe", "two\nlines"):
            done = self.fx.w.enfilade("open", "once", "--reason", hidden)
            self.assertEqual((done.code, "remove it" in done.err), (2, True), done.err)
            self.assertIn("remove it", self.fx.approve("alice", "no", "0" * 16, "--comment", hidden, code=2).err)
        workload = self.fx.waiting("once", "--reason", reason)
        matter = self.fx.shown(workload.id, 2, "alice")
        self.assertEqual([matter["text"], matter["reason"]], [TEXT, reason])
        card = self.fx.approve("alice").out
        self.assertIn(f"what      {TEXT}\n", card)
        self.assertIn(f"it says   | \u2068{reason}\u2069\n", card)
        signed = self.fx.approve("alice", "show", workload.id).out
        self.assertEqual(re.search(r"(?m)^reason: 'xn--(.*)'$", signed)[1].encode().decode("punycode"), reason)
        self.assertIn(f"# the text reads: {TEXT}\n", signed)
        self.fx.approve("alice", "no", workload.id, "--comment", comment)
        code, _, said = workload.ends()
        self.assertEqual((code, f"alice {wording.APPROVER_SAID_NO} {workload.id}: {comment}" in said), (3, True), said)
        page = self.fx.w.dir / "report.html"

        def reported():
            self.fx.w.enfilade("audit", "report", "--out", page)
            return page.exists() and "<bdi>変更凍結中です &#60;b&#62;</bdi>" in page.read_text()
        until(reported, 5, "the report has the refusal")
        self.assertIn(f"<bdi>{reason}</bdi>", page.read_text())

    def test_other_languages_are_explained(self):
        session, comment = Walk(self.fx, "once"), "Не во время заморозки"
        refusal = session.yes("alice", "refusal", stage="first", issued=moment(self.fx.w.ahead_s), expires=moment(self.fx.w.ahead_s + 60),
                              comment=quoted(signed_form(comment)))
        self.assertEqual(session.stage(1, refusal), "refused")
        denial = session.answer["denial_id"].hex()
        self.assertEqual(self.fx.w.explain(denial)["text"], f"alice said no: {comment}")
        self.assertIn(f"got alice said no: {comment}\n", self.fx.w.enfilade("audit", "explain", denial).out)

    def test_other_languages_are_wrapped_by_columns(self):
        workload = self.fx.waiting("once", "--reason", "復旧" * 30)
        self.fx.shown(workload.id, 2, "alice")
        self.assertEqual(re.findall(r"\| ([復旧]+)\n", self.fx.approve("alice").out), ["復旧" * 14, "復旧" * 14, "復旧" * 2])

    def test_revoked_approver(self):
        waits, again, other = self.passed("once", "carol"), self.passed("once", "carol"), self.passed("once", "alice")
        self.assertEqual(again.stage(2), "Release")
        self.fx.revoke("--revoke-approver", "carol")
        self.assertEqual([waits.stage(2), again.stage(2), other.stage(2)], ["approvals", "approvals", "Release"])

    def test_revoked_approver_after_the_challenge(self):
        session = self.passed("once", "dave")
        self.assertEqual(session.stage(2, meanwhile=lambda: self.fx.revoke("--revoke-approver", "dave")), "approvals")

    def test_revoked_approver_is_named_to_the_workload(self):
        workload = self.fx.waiting("twice")
        second = self.second_request(workload, "erin")
        self.fx.revoke("--revoke-approver", "erin")
        self.fx.approve("alice", "yes", second)
        code, out, said = workload.ends()
        self.assertEqual((code, out), (3, ""), said)
        self.assertIn("erin approved stage first and has since been revoked", said)
        self.assertNotIn("suspects", said)

    def test_revoked_device_stops_waiting(self):
        session = Walk(self.fx, "once", "noisy")
        self.assertEqual(session.stage(1, wait_ms=FIRST_S * 1000), "Pending")
        with session.connect("n1") as connection:
            connection.send("Await", {"sid": session.sid, "stage": 1})
            self.assertEqual(connection.receive()[0], "Pending")
            self.fx.revoke("--revoke-device", "noisy")
            answers = (word("n1", *connection.receive()) for _ in range(3))
            self.assertIn("revoked", answers)
        self.assertEqual(session.announce("n1"), "revoked")

    def test_revoked_short_link_is_walked_again(self):
        """A link that is about to end could be a lie of its issuer, so the workload tries the stage's other member."""
        self.standing("grace", "twice", "100s")
        workload = self.fx.waiting("twice")
        self.assertEqual(self.fx.shown(workload.id, 1, "alice")["stage"], "last")
        self.fx.revoke("--revoke-approver", "grace")
        self.fx.approve("alice", "yes", workload.id)
        again = workload.says(rf"request (?!{workload.id})([0-9a-f]{{16}}) waits")[1]
        self.assertEqual(self.fx.shown(again, 1, "alice")["stage"], "first")

    def test_revoked_standing_approval(self):
        matter = self.standing("frank")
        session = self.passed("once")
        self.fx.revoke("--revoke-standing", matter["hash"])
        self.assertEqual(session.stage(2), "approvals")


if __name__ == "__main__":
    unittest.main()
