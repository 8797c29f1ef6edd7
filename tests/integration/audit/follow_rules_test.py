#!/usr/bin/python3
# follow_rules_test: the feed says who has changed the rules, and audit.md's alerts select what they should.
import json
import re
import shutil
import unittest

import following
import installed
import world
from following import AUDITOR, once, select
from founded import DOMAIN
from root_chain import hash_of
from status_keys import StatusKeys, text_of, version_of, with_value
from story import story
from three_people import OWNER
from world import until

installed.require("jq")


def names(*people):
    return [f"{DOMAIN}/{who}" for who in people]


def is_signed_by_signer(event, *people):
    """These people and one signer have signed. Either c1's or n2's may have got the lease."""
    return sorted(event["signers"]) in [sorted(names(*people, host)) for host in ("c1", "n2")]


@story
class Rules(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(following.Audited("follow-rules", tpm=False, fake_clock=True))
        cls.feed = cls.enterClassContext(following.Feed(cls.w))

    def setUp(self):
        self.known = len(self.feed.events())

    def events(self, **wanted):
        return select(self.feed.events()[self.known:], **wanted)

    def wait(self, **wanted):
        return until(lambda: self.events(**wanted), 30, f"the feed prints {wanted}")[0]

    def change(self, type_, pattern):
        def found():
            return [one for one in self.events(event="change", type=type_, routine=False) if re.search(pattern, " ".join(one["changes"]))]
        try:
            return until(found, 20, f"a change of the {type_} says {pattern}")[0]
        except world.Late as late:
            raise AssertionError(f"{late}: {self.events(event='change')}") from late

    def plan_and_sign(self, *options):
        self.w.sign("bob", change=json.loads(self.w.on("alice", "plan", *options, "--sign", "--yes", "--json").out)["id"])
        self.w.settle()

    def step_1_a_halt_and_its_lift_name_their_signers(self):
        self.w.on("c1", "halt", "network")
        halt = self.change("status", "^The status now has a halt of network.$")
        self.assertEqual((halt["signers"], halt["combined"]), (names("c1"), False))
        self.plan_and_sign("--lift-halt", "network")
        lift = self.change("status", "no longer has a halt of network")
        self.assertTrue(is_signed_by_signer(lift, "alice", "bob"), lift)
        self.assertEqual(following.alerts(self.events()), {"rules"})

    def step_2_what_it_has_missed_is_never_routine(self):
        self.feed.kill()
        self.w.on("c1", "halt", f"policy/{OWNER}")
        self.plan_and_sign("--lift-halt", f"policy/{OWNER}")
        self.w.on(AUDITOR, "audit", "report", "--json")  # updates the cache
        self.feed.start()
        until(lambda: self.events(event="heartbeat"), 20, "a round has ended")
        self.assertTrue(self.events(event="change")[-1]["combined"])
        self.change("status", "^This is the combined difference")

    def step_3_routine_work_and_a_restart_trigger_no_alert(self):
        w = self.w
        w.on(OWNER, "secret", "put", "shop/db", stdin=b"value")
        w.node("n1", "stop")
        self.wait(event="gap", cause="unreachable", node="n1")
        w.on("web-1", "secret", "get", "shop/db")
        w.node("n1", "start")
        self.wait(event="start", node="n1")
        self.assertEqual((self.wait(event="grant").get("policy"), [self.wait(action="put").get("signer")]), (OWNER, names(OWNER)))

        keys = StatusKeys(w)
        keys.offer_all(keys.status("c1", "stranger").replace("/stranger ", "/alice "))
        self.assertEqual(self.wait(event="change", type="status", routine=True, changes=[])["signers"], names("c1"))
        self.plan_and_sign("--renew")
        for type_ in ("root", "roster", "inventory"):
            self.wait(event="change", type=type_, routine=True)
        self.assertEqual(following.alerts(self.events()), set())

    def step_4_a_change_names_its_people_workloads_and_conditions(self):
        w = self.w
        w.describe_all()
        w.connect("dave")
        for role in ("root", "roster", "inventory", "policy"):
            w.described["roles"][role]["holders"].append("dave")
        w.described["owners"] = [{"prefix": "shop/", "holders": [OWNER, "bob"], "writers": ["alice"]}]
        w.described["retention_days"] = 100
        w.enroll("web-2", tpm=False)
        w.enroll("web-3", tpm=False)
        w.plan("alice")
        w.sign(OWNER, "dave", "alice")
        w.settle()
        self.assertLessEqual(set(names("alice", OWNER)), set(self.change("root", "root role gains dave")["signers"]))
        self.change("root", rf"now lists alice \S+ as writer, with the signature of \S+/{OWNER}")
        self.change("inventory", "workload web-2")
        self.change("roster", "100 days")

        w.on(OWNER, "plan", "--export", "network.yaml")
        (w.home(OWNER) / f"policies/{OWNER}.yaml").unlink()
        w.on(OWNER, "policy", "new", "--defaults", "--name", OWNER, "--workloads", "web-1,db-*", "--out", f"policies/{OWNER}.yaml")
        w.sign(OWNER, "alice", change=json.loads(w.on(OWNER, "plan", "network.yaml", "--json").out)["id"])
        w.settle()
        self.assertCountEqual(self.change("policy", r"db-\*")["signers"], names("alice", OWNER))

        reported = json.loads(w.on(AUDITOR, "audit", "report", "--outcome", "changed", "--json").out)
        for event in filter(lambda one: one["type"] in ("root", "roster", "policy"), self.events(event="change")):
            row, = select(reported, document_hash=event["document_hash"])
            sentences = [one for one in event["changes"] if not one.startswith("Other keys have signed")]
            self.assertEqual((row["changes"], sorted(row["signers"])), (sentences, sorted(event["signers"])))

        past = once(w, "--since", "1h")
        self.assertEqual({one["policy"] for one in select(past, event="grant")}, {OWNER})
        self.assertEqual([(one["type"], one["routine"]) for one in select(past, event="change")], [("status", False)])

    def step_5_it_is_not_routine_if_a_policy_loses_or_gains_its_owners_signature(self):
        keys = StatusKeys(self.w)
        held = keys.held("n1", "policy")
        text = with_value(text_of(held), "version", version_of(held) + 1)
        keys.offer_all(keys.sign(text, "alice", "dave"))
        status = keys.status("c1")
        entry = rf"version: \d+(\s+hash: ){hash_of(held)}"
        keys.offer_all(keys.sign(re.sub(entry, rf"version: {version_of(text)}\g<1>{hash_of(keys.sign(text, 'alice'))}", status), "c1"))
        self.wait(event="change", type="policy", routine=False, signers=names("alice", "dave"))
        keys.offer_all(keys.sign(text, "alice", OWNER, "dave"))
        until(lambda: len(self.events(event="change", type="policy", routine=False)) == 2, 10, "the added signature is a change")
        gained = self.events(event="change", type="policy")[-1]
        self.assertEqual((gained["combined"], sorted(gained["signers"])), (False, names("alice", OWNER, "dave")))

    def step_6_revocations_have_names_however_many_there_are(self):
        w, keys = self.w, StatusKeys(self.w)
        ids = [f"host-{number}" for number in range(2500)]
        keys.offer_all(keys.status("c1", revoked=ids))
        until(lambda: set(re.findall(r"now revokes workload (host-\d+)", self.feed.out.read_text())) == set(ids), 30, "all are named")
        self.assertLess(max(map(len, self.feed.out.read_text().splitlines())), 48 * 1024)

        w.on("c1", "revoke", "--member", "alice")
        self.change("status", r"now revokes member \S*alice")
        until(lambda: "more-in-parts" in (self.feed.directory / "cursor.seen/status.note").read_text(), 10, "the status is saved")

        self.feed.kill()
        w.on("c1", "revoke", "web-2")
        cached, = set(w.home(AUDITOR).rglob("parts")) - {self.feed.directory / "cursor.seen/parts"}
        shutil.rmtree(cached)
        self.feed.start()
        self.change("status", "^The status now revokes workload web-2.$")

    def step_7_a_cursor_without_documents_still_works_and_says_so(self):
        self.feed.kill()
        (self.feed.directory / "cursor.seen/status.note").write_text("damaged")
        stopped = json.loads(self.w.on(AUDITOR, "audit", "report", "--follow", "--cursor", self.feed.cursor, code=2).out)
        self.assertRegex(stopped["text"], r"^delete \S+/cursor.seen,")

        shutil.rmtree(self.feed.directory / "cursor.seen")
        self.feed.start()
        self.change("status", "no earlier version")
        self.wait(event="heartbeat", incomplete_s=0)
        self.assertEqual((len(self.events(event="change")), self.events(event="grant")), (1, []))

    def step_7_b_a_removal_and_a_destruction_name_the_administrators_and_a_withdrawal_names_its_secret(self):
        w = self.w
        for who in ("dave", "bob"):
            w.on(who, "remove", "web-3")
        w.describe("workloads", "web-3")
        removal = self.change("status", "now revokes workload web-3")
        self.assertTrue(is_signed_by_signer(removal, "dave", "bob"), removal)

        w.on(OWNER, "secret", "put", "shop/old", stdin=b"value")
        w.on(OWNER, "secret", "rm", "shop/old", "--yes")
        asked = w.on(OWNER, "secret", "destroy", "shop/old", "--yes", code=3)
        w.sign("alice", change=re.search(r"change sign (\w+)", asked.out + asked.err)[1])
        self.assertCountEqual(self.wait(action="destroy")["signers"], names("alice", OWNER))

        w.on(OWNER, "recover", "export", "copies")
        w.on("c1", "document", "status", "--withdraw", next(note for note in w.home(OWNER).glob("copies/*.note") if "shop/db" in note.read_text()))
        self.change("status", "below 2 of shop/db ")
        w.on(OWNER, "secret", "put", "shop/db", stdin=b"value")

    def step_8_a_removal_and_a_long_absence_trigger_alerts_but_the_signers_renewal_does_not(self):
        w = self.w
        w.on(OWNER, "secret", "rm", "shop/db", "--yes")
        self.assertEqual(following.alerts([self.wait(action="remove", signer=names(OWNER)[0])]), {"removal"})

        w.kill("n1")
        self.wait(event="gap", node="n1")
        for _ in range(3):
            count = len(self.events(event="heartbeat"))
            w.jump(1000)
            until(lambda: len(self.events(event="heartbeat")) > count, 30, "there is another heartbeat")
        self.assertEqual(following.alerts(self.events(event="heartbeat")), {"feed"})
        w.node("n1", "start")
        w.jump(13 * 3600)
        until(lambda: any(map(is_signed_by_signer, self.events(event="change", type="status", routine=True))), 30, "the signer renews the status")

    def step_9_it_says_why_it_ends(self):
        w = self.w
        w.described["auditors"] = []
        w.describe("holders", AUDITOR)
        w.describe("workloads", "web-2")
        w.plan("alice", "--allow-removals")
        w.sign("alice", "bob")
        self.assertEqual(self.feed.process.wait(30), 3)
        last = self.events()[-1]
        self.assertEqual((last["event"], last.get("exit_code"), following.alerts([last])), ("stopped", 3, {"feed"}))
        self.assertRegex(following.UNIT.read_text(), r"(?m)^RestartPreventExitStatus=.*\b3\b")
        self.assertTrue(all({"id", "event", "time_ms", "node", "index"} <= one.keys() for one in self.feed.events()))


if __name__ == "__main__":
    unittest.main(verbosity=2)
