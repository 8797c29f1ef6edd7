#!/usr/bin/python3
# question_test: the watch on a terminal goes on while it asks, says how requests end, and gives no answer to the wrong request.
import base64
import itertools
import json
import shutil
import unittest
from unittest import mock

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from approval_fixture import Fixture, Running, guarded_rules, two_policies
from attack_cases import Session
from enfilade_ref import note
from enfilade_ref.th import th
from fake_evidence import jwt
from terminal import Terminal
from testnet import NODES
from world import read_line, until

PROMPT = "to others: "
OUTCOME = "Nothing was signed|stored by|no effect|Why not"
# Each of its tokens names another run.
ATTESTER = """import base64, hashlib, json, os, sys, time
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
def encode(data): return base64.urlsafe_b64encode(data).decode().rstrip("=")
now = int(time.time())
open(__file__ + ".used", "w").close()
audience = "enfilade:" + encode(hashlib.sha256(sys.stdin.buffer.read()).digest())
parts = dict(alg="EdDSA"), dict(iss="{issuer}", sub="build", run_id=os.urandom(4).hex(), repository="example/shop",
                                actor="ci", aud=audience, iat=now, exp=now + 600)
text = ".".join(encode(json.dumps(part).encode()) for part in parts)
open(sys.argv[2] + "/token.jwt", "w").write(text + "." + encode(Ed25519PrivateKey.from_private_bytes({seed}).sign(text.encode())))
"""


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.fx = two_policies()
        cls.addClassCleanup(cls.fx.w.close)

    def tearDown(self):
        """Lets every request and refusal expire."""
        self.fx.clear()
        self.fx.w.jump(1000)
        until(lambda: not self.fx.listed(), 10, "the requests have ended")

    def watch(self):
        watch = self.fx.start(Terminal, "approve", "--watch", *self.fx.keys["dave"], config="approver")
        watch.shows("watching for requests")
        return watch

    def ask(self, operation="pair", *options, config="client"):
        workload = self.fx.waiting(operation, *options, config=config)
        self.fx.shown(workload.id, 3)
        return workload

    def asked(self, watch, *arguments):
        workload = self.ask(*arguments)
        watch.shows(f"(?s)request {workload.id}\n.*?{PROMPT}")
        return workload

    def approvers_after(self, watch, typed, id_):
        watch.types(typed)
        watch.shows(OUTCOME)
        return self.fx.listed()[id_]["approved_by"]

    def grant(self, workload):
        for who in ("alice", "bob"):
            self.fx.approve(who, "yes", workload.id)
        workload.opens()

    def refuse(self, workload, who="bob", comment="wrong commit"):
        self.fx.approve(who, "no", workload.id, "--comment", comment)
        self.assertEqual(workload.ends()[0], 3)


class Answers(Case):
    def test_whoever_was_not_needed_sees_the_next_request(self):
        watch = self.watch()
        first = self.asked(watch)
        self.grant(first)
        watch.shows(f"The question about {first.id} is withdrawn")
        watch.shows(rf"Request {first.id} has ended: granted according to n\d n\d\. It was approved by alice, bob\.\n")
        watch.types("y\n")
        watch.shows("Your answer had no effect")

        second = self.asked(watch)
        self.assertEqual(self.approvers_after(watch, second.id[:3] + "\n", second.id), [])
        watch.shows(PROMPT)
        self.assertEqual(self.approvers_after(watch, second.id[:4].upper() + "\n", second.id), ["dave"])

        third = self.asked(watch)
        self.assertEqual(self.approvers_after(watch, "y\n", third.id), ["dave"], "after an answer, y is enough again")
        watch.types("\n")
        self.asked(watch)
        watch.types("\x04")
        self.assertEqual(watch.ends(), 0)

    def test_a_yes_just_after_a_swap(self):
        watch = self.watch()
        first = self.asked(watch)
        first.close()
        watch.shows(f"{first.id} is withdrawn, because its workload is no longer waiting")
        second = self.asked(watch)
        self.assertEqual(self.approvers_after(watch, "y\n", second.id), [])

        for typed in ("n", first.id[:4], f"yes {first.id}", f"{second.id}0", f"{second.id[:4]} no"):
            watch.shows(PROMPT)
            watch.types(typed + "\n")
            self.assertEqual(watch.shows(OUTCOME)[0], "Nothing was signed", typed)
        watch.shows(PROMPT)
        watch.types(f"no {second.id[:4]}\n")
        watch.shows("Why not.*: ")
        watch.types("swapped\n")
        self.assertIn("swapped", second.ends()[2])

    def test_a_request_is_announced_under_the_question(self):
        watch = self.watch()
        first, second = self.asked(watch), self.ask("single", "--reason", "Approve it?")
        watch.shows(f"\n\aRequest {second.id} also waits, for single on workload web-1.\n.*{PROMPT}")
        self.assertEqual(self.approvers_after(watch, "y\n", first.id), [])
        watch.shows(PROMPT)
        self.assertEqual(self.approvers_after(watch, first.id[:4] + "\n", first.id), ["dave"])
        watch.shows(f"(?s)request {second.id}\n.*{PROMPT}")
        self.assertEqual(self.fx.listed()[second.id]["approved_by"], [])

    def test_the_question_names_its_request_below_another_ones_ending(self):
        watch = self.watch()
        first = self.asked(watch)
        self.approvers_after(watch, "y\n", first.id)
        second = self.asked(watch)
        self.fx.approve("alice", "yes", first.id)
        watch.shows(rf"Request {first.id} has ended.*\nApprove {second.id}\? .*{PROMPT}")
        self.assertEqual(self.approvers_after(watch, "y\n", second.id), ["dave"])

    def test_input_that_was_typed_ahead(self):
        first, second = self.ask(), self.ask()
        watch = self.watch()
        watch.shows(f"(?s)Request {second.id} also waits.*request {first.id}\n.*{PROMPT}")
        watch.types("y\ny\n")
        watch.shows(f"(?s){first.id} approved.*request {second.id}\n.*?{PROMPT}")
        self.assertEqual(self.approvers_after(watch, "maybe\n", second.id), [])

    def test_an_id_that_begins_like_the_last_one(self):
        watch, s = self.watch(), Session(self.fx)
        first = self.asked(watch)
        ids = ((str(number), th("request-id", s.sid, "vault", "web-1", str(number)).hex()[:16]) for number in itertools.count())
        reason, id_ = next(pair for pair in ids if pair[1][:4] == first.id[:4] and pair[1][4] != first.id[4])
        first.close()

        self.assertEqual(s.visit("n1", wait_ms=60000, reason=reason), "Pending")
        with s.connect("n1") as connection:
            connection.send("Await", {"sid": s.sid, "stage": 1})
            watch.shows(f"(?s)request {id_}\n.*?shown by +n1 .*?{PROMPT}")
            self.assertEqual(self.approvers_after(watch, first.id[:4] + "\n", id_), [])
            watch.shows(PROMPT)
            self.assertEqual(self.approvers_after(watch, id_[:5] + "\n", id_), ["dave"])

    def test_a_refusal_stays_with_its_request_while_the_comment_is_typed(self):
        watch = self.watch()
        first = self.asked(watch)
        watch.types("n\n")
        watch.shows("Why not.*not sent until.*: ")
        watch.types("wrong ")
        first.close()
        second = self.ask()
        watch.shows(f"(?s){second.id} also waits.*Why not {first.id}.*: ")
        watch.types("commit\n")
        watch.shows(rf"(?s)request {second.id}\n.*dave refused the same secret at \S+\n +\| wrong commit\n.*{PROMPT}")
        self.assertNotIn("ended_by", self.fx.listed()[second.id])

    def test_a_late_answer_says_that_it_had_no_effect(self):
        workload = self.ask("single")
        late = [self.fx.start(Terminal, "approve", answer, workload.id, "--comment", "late", *self.fx.keys[who], config="approver")
                for who, answer in (("carol", "yes"), ("dave", "no"))]
        for command in late:
            command.shows(r"\[y/N\] ")
        self.grant(workload)
        for command in late:
            command.types("y\n")
            self.assertEqual(command.ends(), 0, command.seen)
            self.assertRegex(command.seen, r"(?s)\] y\nYour answer had no effect.*granted according to n\d")
        self.assertEqual(["refusal is logged" in command.seen for command in late], [False, True])

        self.fx.w.jump(70)
        until(lambda: not self.fx.listed(), 10, "no member lists it")
        self.assertRegex(self.fx.approve("carol", "yes", workload.id, code=2).err, r"granted according to n\d\), so an answer has no effect")


class Evidence(Case):
    @classmethod
    def setUpClass(cls):
        cls.fx = fx = Fixture(7200, "attested", ["pair"])
        cls.addClassCleanup(fx.w.close)
        for name in ("alice", "carol", "dave"):
            fx.add_approver(name)

        key = Ed25519PrivateKey.generate()
        spki = base64.b64encode(key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)).decode()
        (fx.w.dir / "attester").write_text(ATTESTER.format(seed=note.seed_of(key), issuer=jwt.ISSUER))
        evidence = f'evidence: {{format: jwt, issuer: ["{jwt.ISSUER}"], subject: [build], keys: ["{spki}"]}}'
        fx.start_network(guarded_rules(fx).replace("device: enrolled", evidence), {}, {"pair": ("attested", ["vault:2:n2,n3"])})
        with open(fx.w.config(), "a", encoding="utf-8") as config:
            config.write(f"attester: {{kind: command, command: [/usr/bin/python3, '{fx.w.dir}/attester']}}\n")

    def test_other_evidence_withdraws_the_question(self):
        self.fx.w.freeze([self.fx.w.pid("n3")])  # so that it misses the token that n2 gets
        workload = self.fx.start(Running, "open", "pair", config="client")
        until((self.fx.w.dir / "attester.used").exists, 10, "the first token is made")
        self.fx.w.thaw([self.fx.w.pid("n3")])
        workload.id = workload.says(r"request (\w{16}) waits")[1]
        self.assertEqual(len(self.fx.shown(workload.id, 2)["reports"]), 2)

        self.fx.w.freeze([workload.process.pid])  # so that it shows n3 no third token
        self.fx.crash("n3")
        watch = self.watch()
        self.assertNotIn("disagree", watch.shows(f"(?s)request {workload.id}\n.*{PROMPT}")[0])
        command = self.fx.start(Terminal, "approve", "yes", workload.id, *self.fx.keys["alice"], config="approver")
        command.shows(r"\[y/N\] ")

        self.fx.w.localnet("start", "n3")
        self.fx.shown(workload.id, 2)
        command.types("y\n")
        self.assertNotEqual(command.ends(), 0, command.seen)
        self.assertIn("other evidence", command.seen)
        watch.shows(f"(?s){workload.id} is withdrawn.*request {workload.id}\n.*the nodes disagree.*{PROMPT}")
        self.assertEqual(self.approvers_after(watch, "y\n", workload.id), [])

        self.fx.crash("n2", "n3")
        watch.shows(f"Request {workload.id} is no longer listed, but may still wait")
        self.fx.w.localnet("start", "n2", "n3")
        watch.shows(f"Request {workload.id} is listed again")


class Endings(Case):
    def test_each_ending_on_a_terminal_and_in_json(self):
        fx, watch = self.fx, self.watch()
        plain, full = (fx.start(Running, "approve", "--watch", "--json", *more, *fx.keys["carol"], config="approver") for more in ([], ["--endings"]))

        def asked(*arguments):
            workload = self.asked(watch, *arguments)
            workload.lines = [json.loads(read_line(script.process)) for script in (plain, full)]
            self.assertEqual([(line["id"], line["kind"]) for line in workload.lines], [(workload.id, "request")] * 2)
            return workload

        def ended(workload, ending, text):
            watch.shows(f"Request {workload.id} has ended: {text}\n")
            line = json.loads(read_line(full.process))
            self.assertEqual((line["id"], line["kind"], line["ending"]), (workload.id, "ending", ending))
            return line

        refused = asked()
        self.refuse(refused)
        line = ended(refused, "refused", r"refused by bob.\n  because +\| wrong commit")
        self.assertEqual((line["ended_by"], line["comment"]), ("bob", "wrong commit"))

        cancelled = asked()
        self.assertEqual(["earlier_refusals" in line for line in cancelled.lines], [False, True])
        fx.approve("alice", "yes", cancelled.id)
        cancelled.close()
        watch.shows("is withdrawn")
        fx.w.jump(70)
        ended(cancelled, "cancelled", "cancelled according to n.* It was approved by alice.")

        expired = asked("pair", "--wait-for-approval", "40s")
        fx.w.jump(40)
        watch.shows(f"{expired.id} is withdrawn, because (?!the nodes no longer list it)\\w")
        ended(expired, "expired", "expired according to n.*")
        until(lambda: expired.id not in fx.listed(), 10, "it has expired at all members")
        self.assertIn("Your refusal is logged", fx.approve("bob", "no", expired.id, "--comment", "late", code=2).err)

        granted = asked("single")
        self.grant(granted)
        ended(granted, "granted", "granted according to n.. It was approved by alice, bob.")
        fx.w.jump(70)  # the other members now report it as cancelled
        until(lambda: not fx.listed(), 10, "no member lists it")
        asked()
        self.assertEqual(watch.seen.count(" has ended"), 4, watch.seen)

    def test_a_new_refusal_withdraws_the_question(self):
        watch = self.watch()
        first, second = self.asked(watch), self.ask("single")
        watch.shows(f"{second.id} also waits")
        self.refuse(second)
        watch.shows(f"(?s){first.id} is withdrawn.*request {first.id}\n.*bob refused this workload.*{PROMPT}")
        self.assertEqual(self.approvers_after(watch, first.id[:4] + "\n", first.id), [], "the old screen needed these characters")


class Connections(Case):
    def watch_with_own_clock(self):
        """Returns the watch and its clock file."""
        w, clock = self.fx.w, self.fx.w.dir / "watch.clock"
        w.set_clock(passed_s=w.ahead_s, file=clock)
        with mock.patch.dict(w.env, ENFILADE_SHIFT_FILE=str(clock)):
            return self.watch(), clock

    def test_nodes_that_are_silent_for_a_while(self):
        w, (watch, clock) = self.fx.w, self.watch_with_own_clock()
        workload = self.asked(watch)
        self.approvers_after(watch, "y\n", workload.id)

        pids = [w.pid(node) for node in NODES]
        w.freeze(pids)
        try:
            w.set_clock(passed_s=w.ahead_s + 70, file=clock)
            watch.shows("(?s)n1: no answer.*still trying\n")
        finally:
            w.thaw(pids)
        watch.shows("enfilade: connected again, to 3 of 3 nodes\n")

    def test_a_request_that_has_expired_at_the_approver(self):
        w, (watch, clock) = self.fx.w, self.watch_with_own_clock()
        workload = self.asked(watch)
        w.set_clock(wrong_s=7300, passed_s=w.ahead_s, file=clock)
        self.fx.approve("alice", "yes", workload.id)
        self.assertEqual(watch.shows(r"skipped a request from n\d: (.*)\n")[1], "it has expired")

    def test_the_end_of_a_login(self):
        watch, _ = self.watch_with_own_clock()
        self.asked(watch)
        self.fx.w.jump(12 * 3600)
        self.assertEqual(watch.shows(r"enfilade: n\d: (.*)\n")[1], "your login has expired")


class Refusals(Case):
    def refusers(self, workload):
        return [refusal["by"] for refusal in self.fx.listed()[workload.id].get("earlier_refusals", [])]

    def test_the_same_workload_or_the_same_secret(self):
        self.refuse(self.ask())
        related = [self.ask(), self.ask("single"), self.ask(config="laptop")]
        unrelated = self.ask("single", config="laptop")
        self.assertEqual([self.refusers(workload) for workload in (*related, unrelated)], [["bob"]] * 3 + [[]])

        for workload in (*related, unrelated):
            workload.close()
        self.fx.w.jump(800)
        later = self.ask()
        self.assertEqual(self.refusers(later), ["bob"])
        self.fx.w.jump(110)
        self.fx.shown(later.id, 3)
        self.assertEqual(self.refusers(later), [])

    def test_each_refusal_of_one_request(self):
        workload = self.ask()
        self.refuse(workload)
        self.fx.approve("alice", "no", workload.id, "--comment", "wrong branch")
        self.assertEqual(sorted(self.refusers(self.ask())), ["alice", "bob"])
        self.fx.w.jump(70)
        until(lambda: workload.id not in self.fx.listed(), 10, "no member lists it")
        self.assertEqual(sorted(self.refusers(self.ask())), ["alice", "bob"])

    def test_an_approver_of_another_policy(self):
        self.refuse(self.ask("foreign"), "erin")
        self.assertEqual(self.refusers(self.ask("foreign")), ["erin"])
        self.assertEqual(self.refusers(self.ask()), [])

    def test_revoked_approver_whom_the_nodes_still_accept(self):
        self.refuse(self.ask(), "dave")
        workload, w = self.ask(), self.fx.w
        self.assertEqual(self.refusers(workload), ["dave"])

        # Only the approvers get the new status.
        shutil.copytree(w.net, w.dir / "copy", ignore=shutil.ignore_patterns("state", "*.sock*"), ignore_dangling_symlinks=True)
        w.run("document", "status", "--network", w.dir / "copy", "--revoke-approver", self.fx.vkeys["dave"])
        for document in (w.dir / "copy/config").glob("status*.note"):
            shutil.copy(document, w.net / "client/little")
        self.assertEqual(self.refusers(workload), [])


if __name__ == "__main__":
    unittest.main()
