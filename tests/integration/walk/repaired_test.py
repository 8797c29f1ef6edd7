#!/usr/bin/python3
# repaired_test: workloads and nodes use the effective envelope, tell each other of records, and verify rebuilt shares.
"""The test writes the records itself (repair_records.py), so it also writes wrong shares and decides who knows of them. n3 is revoked.
Each case has its own envelope, and each workload its own empty state directory."""
import json
import re
import shutil
import unittest

import repair_records
import testnet
import world
import yaml
from enfilade_ref import chain as chains
from enfilade_ref import documents, repair
from enfilade_ref.client import Client, Denied, now_ms

RULES = "repair: allowed\n" + testnet.stages(testnet.stage("vault"), testnet.stage("final"))
WITH_DEAD = {"vault": (2, ["n1", "n2", "n3"]), "final": (1, ["n4"])}
ALL_ALIVE = {"vault": (2, ["n1", "n2"]), "final": (1, ["n4"])}
LIVING = ("n1", "n2", "n4", "n5", "n6", "c1")


class Repaired(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        w = cls.w = testnet.Network("repaired", 6, mirrors=False, rules=RULES, sealed_to=["vault:2:n1,n2,n6", "final:1:n4"], tpm=True)
        cls.addClassCleanup(w.close)
        w.make_patient()
        w.new_status("--revoke-node", "n3")
        w.localnet("start", *LIVING)
        w.starts_waiting("n3", seconds=0)  # only for its token
        cls.reference = Client(w.config())
        cls.reference.fetch("unlock")

    def envelope(self, stages, **more):
        return repair_records.Envelope(self.w, self.id().rpartition(".")[2][5:45].replace("_", "-").strip("-"), stages, **more)

    def held(self, node, e, *offered):
        """Offers the notes, and returns the node's note of the envelope or None."""
        with self.reference.session("unlock", chain=True).connect(node) as connection:
            if offered:
                connection.send("Documents", {"notes": [{"text": one} for one in offered]})
            connection.send("GetDocuments", {"wants": [{"type": "envelope", "hash": e.document.hash}]})
            return next((one["text"] for one in connection.receive()[1]["notes"]), None)

    def publish(self, e):
        for node in LIVING:
            self.assertGreaterEqual(len(repair.read(self.held(node, e, e.note))), len(repair.read(e.note)), node)

    def effective(self, e, node="n1"):
        """The members of the first stage, as the reference implementation computes them from a node's copy."""
        shelf = self.reference.shelf
        verified = documents.verify(self.held(node, e), shelf.root, [e.policy])
        return repair.apply(verified, shelf.get("roster"), shelf.get("status"))["stages"][0]["members"]

    def walk(self, e, knowing=None, options=()):
        """knowing: the only note of the envelope that the workload has; it then has no configuration server. -> (result, nodes that released)"""
        w, home = self.w, self.w.dir / f"workload-{e.name}"
        shutil.rmtree(home, ignore_errors=True)
        shutil.copytree(w.served, home / "documents", ignore=shutil.ignore_patterns("*.chain"))
        config = yaml.safe_load(w.config().read_text()) | {"documents": str(home / "documents"), "state": str(home / "state")}
        if knowing:
            (home / "documents/envelope.note").write_bytes(knowing)
            config["config_servers"] = []
        w.config("own").write_text(yaml.safe_dump(config, width=1000))
        done, report = w.walk_once(e.name, "own", None, options)
        self.assertIn("walk", report or {}, done.err)
        return done, sorted(visit["node"] for visit in report["walk"]["visits"] if visit["result"] == "ok")

    def assert_opens(self, e, *used, **how):
        done, released = self.walk(e, **how)
        self.assertEqual((done.code, done.out), (0, testnet.SECRET), done.err)
        self.assertLessEqual(set(used), set(released), done.err)
        return done, released

    def session(self, e, known):
        """A session of the reference client, which lists all members in service that this note of the envelope names."""
        client = Client(self.w.config())
        client.fetch("unlock")
        client.shelf.offer_all([known])
        envelope = client.session(e.name, chain=True).envelope
        stages = [dict(stage, members=[m for m in stage["members"] if m["node"] != "n3"]) for stage in envelope["stages"]]
        envelope.fields = {**envelope.fields, "stages": stages}
        return client.session(e.name, chain=chains.make(e.policy, envelope, now_ms() // 1000 * 1000 + 600000))

    def assert_denied(self, code, call, *arguments):
        with self.assertRaises(Denied) as caught:
            call(*arguments)
        self.assertEqual(caught.exception.code, code)

    def survey(self, e):
        done = self.w.enfilade("network", "status", "--key", self.w.key_file("root-a"), "--envelopes", "--json")
        row = next(row for row in json.loads(done.out) if row["id"] == e.document["id"].hex())
        return {key: row[key] for key in ("bears", "lost", "unverified")}

    # ---- moved shares, and who learns of a record

    def test_successors_in_both_stages_open(self):
        e = self.envelope(ALL_ALIVE)
        e.move(1, 2, "n5", ["n1", "n2"])
        e.move(2, 1, "n6", ["n4"])
        self.publish(e)
        self.assertEqual(self.assert_opens(e)[1], ["n1", "n5", "n6"])
        session = self.session(e, e.note)
        for visit in (("n1", 1, 1), ("n5", 1, 2), ("n6", 2, 1)):
            session.share(session.visit(*visit))
        self.assertEqual(session.open(), testnet.SECRET.encode())

    def test_a_share_that_was_copied_from_another_slot_opens(self):
        e = self.envelope({"vault": (1, ["n3", "n1"]), "final": (1, ["n4"])})
        e.record(1, 1, "n5", e.frames[1, 2], ["n1"], commitment_slot=2)
        e.move(1, 2, "n6", ["n1"])
        self.publish(e)
        chain = self.w.dir / "copied.chain"
        chain.write_bytes(self.session(e, e.note).chain.text.replace(b", {slot: 2, node: n6}", b""))
        self.assert_opens(e, "n5", options=("--chain", chain))

    def test_a_workload_learns_of_a_record_from_a_member(self):
        e = self.envelope(ALL_ALIVE)
        before = e.note
        e.move(2, 1, "n5", ["n4"])
        self.publish(e)
        self.assertEqual(self.assert_opens(e, knowing=before)[1], ["n1", "n2", "n5"])

    def test_a_workload_whose_members_are_all_gone_asks_the_nodes(self):
        e = self.envelope({"vault": (1, ["n3"]), "final": (1, ["n4"])})
        before = e.note
        e.move(1, 1, "n5", ["n3"])
        self.publish(e)
        self.assert_opens(e, "n5", knowing=before)

    def test_nodes_learn_of_a_record_from_the_workload(self):
        e = self.envelope(ALL_ALIVE)
        self.publish(e)
        e.move(1, 2, "n5", ["n1", "n2"])
        self.assert_opens(e, "n5", knowing=e.note)
        self.assertEqual([m["node"] for m in self.effective(e)], ["n1", "n5"])

    def test_a_record_without_enough_members_changes_nothing(self):
        e = self.envelope(ALL_ALIVE)
        self.publish(e)
        e.move(1, 2, "n5", ["n2"])
        self.assertEqual(self.assert_opens(e, knowing=e.note)[1], ["n1", "n2", "n4"])

    # ---- the replaced member

    def test_the_link_of_a_replaced_member_does_not_count(self):
        e = self.envelope(ALL_ALIVE)
        self.publish(e)
        session = self.session(e, e.note)
        session.visit("n1", 1, 1)
        session.visit("n2", 1, 2)
        e.move(1, 2, "n5", ["n1", "n2"])
        self.publish(e)
        self.assert_denied("chain", session.visit, "n4", 2, 1)

    def test_a_record_that_arrives_during_a_visit_stops_it(self):
        e = self.envelope(ALL_ALIVE)
        self.publish(e)
        session = self.session(e, e.note)
        with session.connect("n2") as connection:
            session.ask_begin(connection, session.begin("n2", 1, 2))
            e.move(1, 2, "n5", ["n1", "n2"])
            self.publish(e)
            self.assert_denied("stage", session.ask_attest, connection, "n2", {})

    # ---- rebuilt shares

    def rebuilt(self, **how):
        e = self.envelope(WITH_DEAD)
        record = e.rebuild(1, 3, "n5", ["n1", "n2"], **how)
        self.publish(e)
        self.assertTrue(self.effective(e)[2]["is_unverified"])
        return e, record

    def retire(self, node, e):
        """Publishes a roster without the node in a copy of the network's directory, which has only this envelope."""
        w, net = self.w, self.w.dir / "planning"
        shutil.rmtree(net, ignore_errors=True)
        shutil.copytree(w.net, net, ignore=shutil.ignore_patterns("run", "state", "*.sock*", "envelope-*", "*.chain"))
        (net / "config/envelope.note").write_bytes(self.held("n1", e))
        text = re.sub(rf"(?m)^  - name: {node}\n(?:    .*\n)*", "", w.document("roster").text.decode()).replace("\nversion: 1\n", "\nversion: 2\n")
        (w.dir / "roster.next").write_text(text + f"# former-node: {node} {e.nodes[node]['log'].public.hex()}\n")
        w.sign(w.dir / "roster.next", "roster")
        return w.run("network", "publish", net, w.dir / "roster.next", code=None)

    def test_no_other_member_is_retired_until_the_share_is_verified(self):
        e, _ = self.rebuilt()
        done = self.retire("n2", e)
        self.assertEqual(done.code, 2, done.err)
        self.assertIn("no walk has verified the share that was rebuilt for n5, so n2 is still needed", done.err)
        self.assertEqual([self.retire(node, e).code for node in ("n3", "n5", "n6")], [0, 0, 0])
        self.assert_opens(e, "n5")
        world.until(lambda: not self.effective(e)[2]["is_unverified"], world.LONG_S, "n1 has the record")
        self.assertEqual(self.retire("n2", e).code, 0)

    def test_the_status_counts_a_rebuilt_share_once_it_is_verified(self):
        e = self.envelope({"vault": (2, ["n1", "n2", "n3"]), "final": (1, ["n4", "n6"])})
        e.rebuild(1, 3, "n5", ["n1", "n2"])
        self.publish(e)
        self.assertEqual(self.survey(e), {"bears": 0, "lost": [], "unverified": ["n5"]})
        self.assert_opens(e, "n5")
        world.until(lambda: self.survey(e) == {"bears": 1, "lost": [], "unverified": []}, world.LONG_S, "the status shows full strength")

    def test_a_walk_verifies_a_rebuilt_share(self):
        e, _ = self.rebuilt()
        self.assert_opens(e, "n5")
        for node in LIVING:
            world.until(lambda: not self.effective(e, node)[2]["is_unverified"], world.LONG_S, f"{node} has the record")
        reported = self.held("n5", e)
        self.assert_opens(e)
        self.assertEqual(self.held("n5", e), reported)

    def test_a_wrong_rebuilt_share_is_blamed_and_avoided(self):
        e, _ = self.rebuilt(is_wrong=True)
        done, _ = self.assert_opens(e, "n1", "n2")
        self.assertIn("the share that was rebuilt for n5 is wrong", done.err)
        self.assertTrue(self.effective(e, "n5")[2]["is_unverified"])

    def test_a_wrong_share_that_cannot_be_avoided_is_named(self):
        e, _ = self.rebuilt(is_wrong=True)
        chain = self.w.dir / "wrong.chain"
        chain.write_bytes(self.session(e, e.note).chain.text.replace(b"{slot: 2, node: n2}, ", b""))
        done, _ = self.walk(e, options=("--chain", chain))
        self.assertEqual((done.code != 0, done.out), (True, ""))
        self.assertIn("the share that was rebuilt for n5 is wrong", done.err)

    def test_shared_salts_need_no_walk(self):
        e = self.envelope(WITH_DEAD, shares_salts=True)
        e.move(1, 3, "n5", ["n1", "n2"])
        self.publish(e)
        self.assertFalse(self.effective(e)[2]["is_unverified"])
        self.assert_opens(e)
        self.assertEqual(len(repair.read(self.held("n5", e))), 1)

    def ask_report(self, session, begin):
        with session.connect(begin["node"]) as connection:
            connection.send("Begin", begin)
            return session.wanted(begin["node"], *connection.receive(), "Release")

    def test_a_report_needs_the_whole_walk_of_this_device(self):
        e, record = self.rebuilt()
        session = self.session(e, e.note)
        session.visit("n1", 1, 1)
        session.visit("n5", 1, 3)
        self.assert_denied("link", self.ask_report, session, session.report(1, record["commitment"])[0])
        session.visit("n4", 2, 1)
        begin = session.report(1, record["commitment"])[0]
        self.assert_denied("link", self.ask_report, session, {**begin, "client_nonce": bytes(32)})
        self.assert_denied("stage", self.ask_report, session, {**begin, "opened_with": bytes(32)})
        link = self.ask_report(session, begin)["link"]
        proof = {"log_key": e.nodes["n1"]["log"].public, "index": 0, "path": b"", "entry": link["entry"], "receipt": link["receipt"]}
        verified = {"kind": repair.VERIFIED, "stage": 0, "slot": 3, "commitment": record["commitment"], "proofs": {"n1": proof}}
        repair.verify_proofs(e.document, verified)
        self.assertEqual(self.held("n2", e, repair.attach(e.note, verified)), self.held("n2", e), "one member's entry is not enough")
        self.assertEqual(len(repair.read(self.held("n2", e))), 1)

    def test_a_report_needs_a_link_of_the_rebuilt_share(self):
        e, record = self.rebuilt()
        session = self.session(e, e.note)
        for visit in (("n1", 1, 1), ("n2", 1, 2), ("n4", 2, 1)):
            session.visit(*visit)
        self.assert_denied("stage", self.ask_report, session, session.report(1, record["commitment"])[0])

    def test_two_unverified_shares_do_not_verify_each_other(self):
        e = self.envelope({"vault": (2, ["n1", "n2", "n3"]), "final": (1, ["n4"])})
        record = e.rebuild(1, 3, "n5", ["n1", "n2"])
        e.rebuild(1, 2, "n6", ["n1", "n2"])
        self.publish(e)
        session = self.session(e, e.note)
        for visit in (("n6", 1, 2), ("n5", 1, 3), ("n4", 2, 1)):
            session.visit(*visit)
        self.assert_denied("stage", self.ask_report, session, session.report(1, record["commitment"])[0])
        for _ in range(2):
            self.assert_opens(e, "n1")
            world.until(lambda: self.held("c1", e) == self.held("n1", e), world.LONG_S, "the configuration server has the record")
        self.assertEqual([m.get("is_unverified") for m in self.effective(e)], [None, False, False])


if __name__ == "__main__":
    unittest.main(verbosity=2)
