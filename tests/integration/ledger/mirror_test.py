#!/usr/bin/python3
# mirror: seven nodes that hold one another's logs: confirmed receipts, dead nodes, lost quorums, disks set back, flipped bytes.
"""A walk under `audit: confirmed`; what each node holds is judged by the other implementation (enfilade_ref).

Negative controls: a flipped byte and a second log are named; without a quorum nothing leaves."""
import hashlib
import itertools
import os
import re
import shutil
import signal
import time
import unittest

import wording
import world
import copies
import load
from attacker import People, versioned
from copies import ask, audit, checkpoint, read_log
from enfilade_ref import client, cosign, documents, proto, th, tree
from story import story
from traitor import Traitor
from world import until

QUORUM = 4
START, FRONTIER, EVIDENCE = 1, 7, 8


def cosigners(w, author, text):
    """How many mirrors of author have cosigned this note, judged by the reference."""
    return len(cosign.signers(text.encode(), cosign.mirrors_of(w.document("roster"), author)))


def holds(w, node, author):
    """What node holds of author's log is whole: the entries give the root of their newest note that they reach."""
    entries, text = read_log(w, node, author)
    origin, size, root = checkpoint(text)
    return origin.split("/")[1] == author and size <= len(entries) and tree.root([tree.leaf_hash(e) for e in entries[:size]]) == root


@story
class Mirrors(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = world.World("mirror", start=False)
        cls.addClassCleanup(cls.w.close)
        load.raise_limits(cls.w, frontier_s=1)
        cls.w.localnet("start")

    def opens(self):
        done, report = self.w.walk()
        self.assertEqual(done.code, 0, done.err)
        return report

    def said_of(self, node):
        """What it says of its ledger; nothing before it listens."""
        return self.w.status().get(node, {}).get("ledger") or ""

    def visits(self):
        """What a walk that opens got at each door."""
        return [v for v in self.opens()["walk"]["visits"] if v["result"] == "ok"]

    def settle(self, nodes=tuple(world.HSM), holders=None):
        copies.settle(self.w, nodes, holders)

    def step_1_receipts_are_confirmed(self):
        self.settle()
        for visit in self.visits():
            count = cosigners(self.w, visit["node"], visit["receipt"].partition("\n\n")[2])
            self.assertGreaterEqual(count, QUORUM, visit["receipt"])

    def step_2_everybody_holds_everything(self):
        self.settle()
        for node in world.HSM:
            for author in world.HSM:
                self.assertTrue(holds(self.w, node, author), f"{node} of {author}")

    def step_2_frontiers_name_what_is_true(self):
        alive = [n for n in world.HSM if n not in ("n2", "n5")]
        self.settle()
        self.w.localnet("kill", "n2", "n5")  # two logs that stand still: entries that name a part of all
        for _ in range(2):
            self.opens()
            self.settle(alive)
        self.w.localnet("start", "n2", "n5")
        self.settle()
        logs = {n: read_log(self.w, n, n)[0] for n in world.HSM}
        leaves = {n: [tree.leaf_hash(e) for e in read_log(self.w, n, n)[0]] for n in world.HSM}  # read after all that name them
        for author, entries in logs.items():
            named, count = {}, 0
            for entry in map(lambda e: proto.unpack("Entry", e), entries):
                if entry["type"] == START:
                    named = {}
                if entry["type"] != FRONTIER:
                    continue
                self.assertEqual([i["node"] for i in entry["items"]], sorted({i["node"] for i in entry["items"]} - {author}))
                for item in entry["items"]:
                    self.assertEqual(item["root"], tree.root(leaves[item["node"]][:item["size"]]))
                    self.assertGreater(item["size"], named.get(item["node"], (0,))[0])
                    named[item["node"]] = (item["size"], item["root"])
                hashes = [tree.leaf_hash(th.th("frontier", n, *named[n])) for n in sorted(named)]
                self.assertEqual(entry["root"], tree.root(hashes))
                count += 1
            self.assertGreater(count, 0, f"{author} has FRONTIER entries")

    def step_2_nothing_goes_on_by_itself(self):
        seen = [None, time.monotonic()]

        def quiet():
            sizes = [audit(self.w, n)[0]["signed_size"] for n in world.HSM]
            if sizes != seen[0]:
                seen[:] = [sizes, time.monotonic()]
            return time.monotonic() - seen[1] > 3
        until(quiet, 30, "nobody writes for 3 s when nothing happens: FRONTIER entries do not answer one another")

    def step_3_two_dead_nodes(self):
        """Each log is whole at the others, and a walk opens wherever two deaths leave every stage the members that it needs. The stages
        need 1 of n1 n2, 2 of n3 n4 n5, 1 of n6 n7: so not without n1 n2, n6 n7 or two of n3 n4 n5. One pair of each other kind."""
        stages = documents.parse((self.w.net / "config/unlock-db.chain").read_bytes())["stages"]
        cannot = [pair for pair in itertools.combinations(world.HSM, 2)
                  if any(len({m["node"] for m in stage["members"]} - set(pair)) < stage["need"] for stage in stages)]
        self.assertEqual(cannot, [("n1", "n2"), ("n3", "n4"), ("n3", "n5"), ("n4", "n5"), ("n6", "n7")])
        for pair in (("n2", "n5"), ("n1", "n6"), ("n4", "n7")):
            self.settle()
            sizes = {n: audit(self.w, n)[0]["signed_size"] for n in pair}
            self.settle()  # A node may have written a FRONTIER entry since the first one.
            self.w.localnet("kill", *pair)
            self.opens()
            for dead, size in sizes.items():
                for node in set(world.HSM) - set(pair):
                    self.assertTrue(holds(self.w, node, dead))
                    self.assertGreaterEqual(len(read_log(self.w, node, dead)[0]), size)
            self.w.localnet("start", *pair)
        self.settle()

    def step_4_without_a_quorum_nothing_leaves(self):
        self.settle()
        self.w.localnet("stop", "n2", "n4", "n5", "n7")
        until(lambda: sum(p["state"] == "connected" for p in audit(self.w, "n1")[1].values()) == 2, 10, "n1 sees who is gone")
        hasty = re.sub(r"(?m)^deadline_s: .*\n", "", self.w.config().read_text()) + "deadline_s: 12\n"  # enough for n1 to refuse once
        self.w.config("hasty").write_text(hasty)
        done = self.w.enfilade("open", "unlock-db", config="hasty")
        self.assertEqual(done.code, 4, done.err)
        self.assertIn(wording.TOO_FEW_COSIGNATURES, done.err)
        words = self.w.explain(world.denial_ids(done.err)[0])["text"]
        self.assertIn(f"2 of the 4 {wording.REQUIRED_MIRRORS}", words)
        self.w.localnet("start", "n2", "n4", "n5", "n7")
        self.settle()
        self.opens()

    def step_5_a_node_alone_waits(self):
        self.settle()
        self.w.localnet("stop", *world.HSM)
        said = self.w.log("n1").count("waiting for 4 of 4")
        self.w.starts_waiting("n1", seconds=3)
        until(lambda: self.said_of("n1").startswith("starting: waiting for 4 of 4 mirrors: "), 5, "n1 says whom it waits for")
        self.assertIn("n2", self.said_of("n1"))
        until(lambda: self.w.log("n1").count("waiting for 4 of 4") > said, 5, "its log says so")
        self.assertEqual(self.w.log("n1").count("waiting for 4 of 4"), said + 1)
        self.w.localnet("start")
        self.settle()
        self.opens()

    def step_5_who_stops_keeps_nothing_to_itself(self):
        """n7 stands still while n1 gives a grant: n1 ends when n7 has it too."""
        w = self.w
        self.settle()
        honest = client.Client(w.config())
        honest.fetch("unlock-db")
        session = honest.session("unlock-db")
        pid = w.pid("n1")
        with session.connect("n1") as door:
            begin = session.begin("n1", 1, 1)
            attest = session.attest(session.bind(door, begin, session.ask_begin(door, begin)["nonce"]))
            w.freeze([w.pid("n7")])
            session.ask_attest(door, "n1", attest)
        w.signal_all([pid], signal.SIGTERM)
        w.thaw([w.pid("n7")])
        until(lambda: not world.is_alive(pid), 10, "n1 ends")
        held = len(read_log(w, "n7", "n1")[0])
        heads = copies.Heads(w.document("roster"))
        heads.add_store(w.state("n1") / "store/data.mdb")
        self.assertEqual(held, max(heads.seen["n1"]))
        w.localnet("stop", "n1")
        w.localnet("start", "n1")
        self.settle()

    def step_6_a_disk_that_was_set_back(self):
        """The log comes back; a walk whose grant was lost gets no second one."""
        w = self.w
        self.settle()
        w.localnet("stop", "n1")
        shutil.copytree(w.state("n1"), w.dir / "old", ignore=shutil.ignore_patterns("control"))
        w.localnet("start", "n1")
        self.settle()
        honest = client.Client(w.config())
        honest.fetch("unlock-db")
        session = honest.session("unlock-db")
        session.visit("n1", 1, 1)
        self.opens()
        self.settle()
        before, _ = read_log(w, "n1", "n1")
        w.localnet("stop", "n1")
        shutil.rmtree(w.state("n1"))
        shutil.copytree(w.dir / "old", w.state("n1"))
        lost = len(read_log(w, "n2", "n1")[0])
        w.localnet("start", "n1")
        self.settle()
        after, _ = read_log(w, "n1", "n1")
        self.assertEqual(after[:lost], read_log(w, "n2", "n1")[0][:lost])
        self.assertEqual(after[:len(before)], before)
        self.assertIn(wording.RESTORED_ENTRIES, w.log("n1"))
        kinds = [proto.unpack("Entry", e)["type"] for e in after[lost:]]
        self.assertEqual(kinds[0], START, "the first thing after the recovery is the START entry")
        self.assertEqual([audit(w, n)[1]["n1"]["state"] for n in ("n2", "n3")], ["connected"] * 2)
        with self.assertRaises(client.Denied) as denied:
            session.visit("n1", 1, 1)
        self.assertEqual(denied.exception.code, "reissue")
        self.opens()

    def step_7_a_flipped_bit_in_a_copy(self):
        w = self.w
        self.settle()
        w.localnet("stop", "n4")
        flip = [world.FLIP, w.state("n4"), "2", "n6"]
        flipped = world.execute(flip)
        self.assertEqual(flipped.code, 0, flipped.err)
        after = re.search(r"entry 2 after ([0-9a-f]{64})", flipped.out)[1]
        w.localnet("start", "n4")
        until(lambda: audit(w, "n4")[0]["state"] == "ready", 10, "n4 serves")
        self.assertIn("the copy of n6's log on this node is damaged: n6: ", w.log("n4"))
        self.assertEqual(audit(w, "n4")[1]["n6"]["state"], "damaged")
        self.assertEqual(audit(w, "n1")[1]["n6"]["state"], "connected")
        found = w.enfilade("audit", "verify")
        self.assertEqual(found.code, 5, found.out + found.err)
        self.assertRegex(found.out, f"(?m)^n6 at n4: ALTERED: entry 2 {wording.COPY_DIFFERS} n6: leaf hash {after} here")
        self.assertEqual(found.out.count("ALTERED"), 1, found.out)
        self.opens()  # the others hold it
        w.localnet("stop", "n4")
        self.assertEqual(world.execute(flip).code, 0)
        w.localnet("start", "n4")
        self.settle()
        self.assertEqual(w.enfilade("audit", "verify").code, 0)

    def publish(self, text):
        """A roster, with the status that names it, to everybody."""
        w = self.w
        signed = People(w).sign(text, "roster")
        (w.net / "config/roster.note").write_bytes(signed)
        done = world.execute([world.BIN / "enfilade", "document", "status", "--network", w.net], w.env)
        self.assertEqual(done.code, 0, done.err)
        for folder in [w.net / "client/documents", *(w.net / f"nodes/{n}/documents" for n in world.HSM)]:
            for name in ("roster", "status"):
                shutil.copy(w.net / f"config/{name}.note", folder)
        w.signal_all([w.pid(n) for n in [*world.HSM, "c1"]], signal.SIGHUP)

    def step_7_the_mirrors_change(self):
        self.settle()
        old = self.w.document("roster")
        before = {v["node"]: v["receipt"] for v in self.visits()}
        text = (self.w.net / "config/roster.note").read_bytes().rpartition(b"\n\n")[0] + b"\n"
        name = text.index(b"- name: n7\n")
        fewer = text[:name] + text[name:].replace(b"[hsm, mirror]", b"[hsm]", 1)
        self.publish(versioned(fewer, 2))
        until(lambda: [audit(self.w, n)[0]["mirrors"] for n in world.HSM] == [5] * 6 + [6], 20, "one mirror less")
        until(lambda: self.w.walk()[0].code == 0, 20, "the walk opens under the new roster")
        self.settle(holders=world.HSM[:6])
        for visit in self.visits():
            note = visit["receipt"].partition("\n\n")[2].encode()
            cosign.confirmed(note, cosign.mirrors_of(self.w.document("roster"), visit["node"]))
            self.assertNotIn(b"/n7/mirror", note)
        for node, receipt in before.items():  # judged by the roster of their time
            cosign.confirmed(receipt.partition("\n\n")[2].encode(), cosign.mirrors_of(old, node))
        self.publish(versioned(text, 3))
        until(lambda: [audit(self.w, n)[0]["mirrors"] for n in world.HSM] == [6] * 7, 20, "the mirror is back")
        self.settle()
        self.opens()

    def step_8_a_node_that_shows_two_logs(self):
        w, honest = self.w, [n for n in world.HSM if n != "n5"]
        self.settle()
        w.localnet("stop", "n5")
        w.localnet("token-start", "n5")
        traitor = Traitor(w, "n5")
        size = len(read_log(w, "n1", "n5")[0])
        other = traitor.checkpoint(size, os.urandom(32))
        call = traitor.call("n1")
        name, answer = call.ask("Segment", {"session": call.session, "author": "n5", "from": size, "note": other})
        self.assertEqual(name, "SegmentAnswer")
        self.assertNotIn(answer["result"], (1, 2), "neither stored nor known")
        self.assertEqual(answer["cosignature"], b"")
        call.close()
        until(lambda: all(audit(w, n)[1]["n5"]["state"] == "frozen" for n in honest), 10, "all have frozen n5")
        forks = {n: [f["fork"] for f in ask(w, n, "ForksGet")["forks"]] for n in honest}
        self.assertEqual(len({f for n in honest for f in forks[n]}), 1, "everybody has the same proof")
        fork = proto.unpack("Fork", forks["n1"][0])
        log = next(n["log"] for n in w.document("roster")["nodes"] if n["name"] == "n5")
        a, b = (tree.checkpoint_open(fork[side], log) for side in ("note_a", "note_b"))
        self.assertEqual((a.size, b.size, fork["author"]), (size, size, "n5"))
        self.assertNotEqual(a.root, b.root)

        def written():
            """Each has an EVIDENCE entry (8) with the hash of the proof in its own log."""
            hashes = [[e["document_hash"] for e in map(lambda e: proto.unpack("Entry", e), read_log(w, n, n)[0]) if e["type"] == EVIDENCE]
                      for n in honest]
            return all(h == [hashlib.sha256(forks["n1"][0]).digest()] for h in hashes)
        until(written, 10, "everybody has written it down")
        told = w.enfilade("audit", "evidence")
        self.assertIn("n5", told.out)
        done, report = w.walk()
        self.assertEqual(done.code, 0, done.err)
        self.assertNotIn("n5", {v["node"] for v in report["walk"]["visits"]})
        # the node itself hears of it, keeps the proof and appends nothing any more
        begin_ms = time.time_ns() // 1_000_000
        w.starts_waiting("n5", seconds=3)
        until(lambda: self.said_of("n5").startswith("halted: this node's log has forked"), 10, "n5 is halted")
        newest = proto.unpack("Entry", read_log(w, "n5", "n5")[0][-1])  # it may have written one that nobody got before it was stopped
        self.assertLess(newest["time_ms"], begin_ms, newest)
        self.page_names("n5", honest, a, b)

    def page_names(self, author, honest, a, b):
        """The auditor's page has the proof from all who keep it, and the author's log as frozen at each of the others."""
        page = self.w.tmp / "fork.html"
        done = self.w.enfilade("audit", "report", "--out", page)
        self.assertEqual(done.code, 0, done.err)
        mirrors, evidence = page.read_text().partition('<h2 id="mirrors">')[2].split('<h2 id="evidence">')
        self.assertEqual(re.findall(rf'<tr><td>(n\d)</td><td>{author}</td><td class="bad">frozen</td>', mirrors), honest)
        said = " and ".join(f"{head.size} entries with root <code>{head.root.hex()}</code>" for head in (a, b))
        self.assertEqual(re.findall(rf'<tr><td>(n\d)</td><td class="bad">{author}</td><td>signed {said}</td>', evidence), world.HSM)
        self.assertIn("stays frozen", evidence)


if __name__ == "__main__":
    unittest.main(verbosity=2)
