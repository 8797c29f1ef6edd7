#!/usr/bin/python3
# roster_test: nodes join, leave and change their mirror keys while workloads walk: every answer has a receipt that holds.
"""Negative controls: a receipt with three cosignatures; receipts that only the roster of their
time confirms."""
import base64
import os
import re
import signal
import time
import unittest

import world
import attacker
import copies
import load
from enfilade_ref import cosign, documents, note, proto, tree
from enfilade_ref.refuse import Refused
from story import story

MEMBERS = ("gate:1:n1,n2", "vault:2:n3,n4", "final:1:n6")  # n5 and n7 only mirror: they may go and come
AUTHORS = ("n1", "n2", "n3", "n4", "n6")
WORKERS = 3
ENTRIES = 60  # at least so many new ones in all logs between two changes; a third of them are grants
RECEIPTS = 10


def folder(w):
    return w.tmp / "rosters"


def read_roster(w, version):
    """A roster that was in force once, verified."""
    pin = bytes.fromhex(re.search(r"root_hash: ([0-9a-f]{64})", w.config().read_text())[1])
    root = documents.verify_root((w.net / "config/root.note").read_bytes(), pinned_hash=pin)
    return documents.verify((folder(w) / f"{version}.note").read_bytes(), root)


def newest(w):
    return max(int(file.stem) for file in folder(w).glob("*.note"))


def confirmed_under(roster, author, receipt):
    try:
        cosign.confirmed(tree.receipt_note(receipt), cosign.mirrors_of(roster, author))
    except Refused:
        return False
    return True


class Following(load.LoadSession):
    """Judges a receipt by the rosters in force from the link's making on to its arrival: one of them must confirm it."""

    def check_link(self, node, stage, slot, link, answer):
        made = proto.link_read(link["body"])["roster_version"]
        for version in range(made, newest(self.world) + 1):
            if confirmed_under(read_roster(self.world, version), node, link["receipt"]):
                self.roster, self.judged = read_roster(self.world, version), (made, version)
                return super().check_link(node, stage, slot, link, answer)
        raise Refused("quorum", f"{node}: no roster from version {made} on confirms the receipt")


class Follower(load.Worker):
    """A walk that a new roster overtakes is begun again: what confirmed its first doors may not be enough for the next one."""

    def new_session(self):
        self.client.fetch(self.operation)
        session = super().new_session()
        session.__class__, session.world = Following, self.world
        return session

    def __init__(self, w, *arguments, **named):
        self.world = w
        super().__init__(w, *arguments, **named)

    def door(self, session, node, stage, slot):
        try:
            super().door(session, node, stage, slot)
        except load.Denied as denied:
            if stage == 1 or denied.code not in ("link", "quorum", "proof", "stale"):
                raise
            raise load.GivenUp from denied

    def ask(self, session, node, stage, slot, seen):
        try:
            return super().ask(session, node, stage, slot, seen)
        except load.Denied as denied:
            if stage > 1 and denied.code == "quorum":  # its links', or its own: a new walk tells
                raise load.GivenUp from denied
            raise

    def note(self, session, node, stage, slot, seen, release):
        super().note(session, node, stage, slot, seen, release)
        seen.setdefault("rosters", []).append(session.judged)
        seen.setdefault("entries", []).append(release["link"]["entry"])


@story
class RosterTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = world.World("roster", start=False)
        cls.addClassCleanup(cls.w.close)
        load.add_operation(cls.w, ["device: enrolled"], members=MEMBERS)
        load.raise_limits(cls.w, begins_per_minute=1000000)
        cls.people, cls.policies = attacker.People(cls.w), {}
        folder(cls.w).mkdir()
        cls.full = cls.w.document("roster").text
        cls.publish(cls.without(cls.full, "n7"), reload=False)
        cls.w.localnet("start", "c1", "n1", "n2", "n3", "n4", "n5", "n6")
        cls.wait(5)

    # ---- rosters

    @staticmethod
    def without(text, node):
        out = re.sub(rb"  - name: %s\n(?:    .*\n)+" % node.encode(), b"", text)
        assert out != text
        return out

    @staticmethod
    def block(text, node):
        return re.search(rb"  - name: %s\n(?:    .*\n)+" % node.encode(), text)[0]

    @classmethod
    def publish(cls, text, reload=True):
        """The next version: signed by the roster's role, put where everybody looks, told to those who run. -> its number"""
        version = (newest(cls.w) if any(folder(cls.w).iterdir()) else 1) + 1
        text = re.sub(rb"\nversion: \d+\n", b"\nversion: %d\n" % version, text)
        path = cls.w.tmp / "roster.note"
        path.write_bytes(cls.people.sign(text, "roster"))
        (folder(cls.w) / f"{version}.draft").write_bytes(path.read_bytes())
        (folder(cls.w) / f"{version}.draft").rename(folder(cls.w) / f"{version}.note")  # clients may be told of it from here on
        for command in (["network", "publish", cls.w.net, path], ["document", "status", "--network", cls.w.net]):
            done = cls.w.enfilade(*command, config=None)
            assert done.code == 0, done.err
        if reload:
            for pid, name in cls.w.processes().items():
                if name.endswith(".node"):
                    os.kill(pid, signal.SIGHUP)
        return version

    @classmethod
    def wait(cls, mirrors, nodes=AUTHORS):
        """Until the roster in force at these nodes has as many mirrors for each, and all of them can confirm."""
        version = newest(cls.w)

        def in_force():
            rows = cls.w.status()
            return all(any(d["type"] == "roster" and d["version"] == version for d in rows[node]["documents"]) and
                       copies.audit(cls.w, node)[0]["mirrors"] == mirrors for node in nodes)
        world.until(in_force, 20, f"roster {version} is in force, with {mirrors} mirrors each")
        for node in nodes:
            done = cls.w.enfilade("audit", "policy", node)
            assert done.code == 0, done.err
            cls.policies[version, node] = cls.w.tmp / f"{node}-{version}.policy"
            cls.policies[version, node].write_text(done.out)

    def written_and_released(self):
        """Entries and releases of the authors that run."""
        rows = self.w.status()
        return (sum(copies.audit(self.w, node)[0]["signed_size"] for node in AUTHORS),
                sum(rows[node]["counters"]["releases"] for node in AUTHORS))

    def walked(self, load_):
        """Until enough answers came since the last change."""
        before = self.written_and_released()

        def enough():
            load_.alive()
            now = self.written_and_released()
            return now[0] - before[0] > ENTRIES and now[1] - before[1] > 2 * RECEIPTS
        world.until(enough, 60, "the walks go on")

    def new_mirror_key(self, node):
        """Stops the node, makes the key, and gives what the roster must say of it. The node is still down."""
        self.w.localnet("stop", node)
        out = self.w.tmp / f"mirror-{node}"
        done = world.execute([world.BIN / "enfilade-tokend", "mirror", "--config", self.w.net / f"nodes/{node}/tokend.yaml", "--out", out],
                             self.w.env)
        self.assertEqual(done.code, 0, done.err)
        raw = base64.b64decode(re.search(r"mirror: (\S+)", (out / "public.yaml").read_text())[1])
        return note.vkey_text(note.Key(f"quickstart.example/{node}/mirror", raw))

    # ---- the story

    def step_1_changes_under_load(self):
        w, started = self.w, time.monotonic()
        with load.Load(w, WORKERS, "roster", Follower, lose=0.02, repeat=0.05, rest_s=0.3) as running:
            self.walked(running)
            grown = self.publish(self.full)
            w.localnet("start", "n7")
            self.wait(6, (*AUTHORS, "n7"))
            self.walked(running)
            shrunk = self.publish(self.without(self.full, "n5"))
            self.wait(5)
            w.localnet("stop", "n5")
            self.walked(running)
            key = self.new_mirror_key("n4").encode()
            text = self.without(self.full, "n5")
            old = self.block(text, "n4")
            new = re.sub(rb"    mirror: \S+\n", b"    mirror: %s\n" % key, old)
            self.assertNotEqual(old, new)
            turned = self.publish(text.replace(old, new))
            w.localnet("start", "n4")
            self.wait(5)
            self.walked(running)
        type(self).visits, type(self).versions = running.visits, (2, grown, shrunk, turned)
        print(f"{load.counts_text(running.counts)} in {time.monotonic() - started:.0f} s", flush=True)

    def receipts(self):
        return [(seen["node"], entry, receipt, rosters) for seen in self.visits
                for entry, receipt, rosters in zip(seen.get("entries", []), seen["receipts"], seen.get("rosters", []))]

    def step_2_every_receipt_holds_under_its_roster(self):
        """By the policy files that were saved while that roster was in force; the newest one does not know n4's old key, nor n5."""
        count = {version: 0 for version in self.versions}
        stale = 0
        for node, entry, receipt, (made, version) in self.receipts():
            log, mirrors, least = cosign.policy_read(self.policies[version, node].read_bytes())
            tree.receipt_verify(receipt, entry, log)
            cosign.confirmed(tree.receipt_note(receipt), mirrors, least)
            self.assertIn(version - made, (0, 1))
            count[version] += 1
            stale += not confirmed_under(read_roster(self.w, self.versions[-1]), node, receipt)
        for version, receipts in count.items():
            self.assertGreater(receipts, RECEIPTS, f"under roster {version}")
        self.assertGreater(stale, 0, "no receipt needs the roster of its time: this test shows nothing")
        print(f"receipts valid under rosters {count}, none invalid; {stale} need the roster of their time", flush=True)

    def step_3_offline_with_the_files_saved_before(self):
        """`enfilade audit receipt` with no configuration in reach: one receipt of each log and roster."""
        checked = {}
        for node, entry, receipt, (_, version) in self.receipts():
            if (version, node) in checked:
                continue
            for name, data in (("receipt", receipt), ("entry", entry)):
                (self.w.tmp / name).write_bytes(data)
            ask = ["audit", "receipt", self.w.tmp / "receipt", "--entry", self.w.tmp / "entry", "--policy", self.policies[version, node]]
            done = self.w.enfilade(*ask, config=None)
            self.assertEqual(done.code, 0, done.out + done.err)
            (self.w.tmp / "receipt").write_bytes(copies.without_cosignatures(receipt, 3))
            self.assertEqual(self.w.enfilade(*ask, config=None).code, 5)
            checked[version, node] = True
        self.assertGreaterEqual(len(checked), len(self.versions) * 4)

    def step_4_nobody_was_left_behind(self):
        nodes = [n for n in world.HSM if n != "n5"]
        copies.settle(self.w, nodes)
        self.assertEqual([copies.forks(self.w, node) for node in nodes], [[]] * len(nodes))
        self.assertEqual({len(copies.read_log(self.w, "n7", author).entries) >= 1 for author in AUTHORS}, {True})

    # ---- the role itself is given to others

    def give(self, node, name, text, *signers):
        """A document for this node alone, which is told to look."""
        (self.w.net / f"nodes/{node}/documents/{name}.note").write_bytes(self.people.sign(text, *signers))
        os.kill(next(pid for pid, what in self.w.processes().items() if what == f"{node}.node"), signal.SIGHUP)

    def holds(self, node, kind):
        """The version in force there; None: it has none. A node that is gone ends the test."""
        return {d["type"]: d["version"] for d in self.w.status()[node]["documents"]}.get(kind)

    def step_5_the_new_root_comes_before_its_roster(self):
        w, version = self.w, newest(self.w) + 1
        root = w.document("root").text
        keys = {role: re.search(rb"  - role: %s\n.*\n    keys: (.*)\n" % role, root)[1] for role in (b"roster", b"inventory")}
        self.give("n1", "root-2", attacker.versioned(root, 2).replace(keys[b"roster"], keys[b"inventory"]), "root-a", "root-b")
        world.until(lambda: self.holds("n1", "root") == 2, 20, "n1 has the new root")
        self.assertIsNone(self.holds("n1", "roster"))
        mirrors = copies.audit(w, "n1")[0]["mirrors"]
        self.assertGreater(mirrors, 0)  # gossip goes on with the roster of before
        self.give("n1", "roster", attacker.versioned(w.document("roster").text, version), "inventory")
        world.until(lambda: self.holds("n1", "roster") == version, 20, "n1 has the first roster of the new holders")
        self.assertEqual(copies.audit(w, "n1")[0]["mirrors"], mirrors)


if __name__ == "__main__":
    unittest.main(verbosity=2, failfast=True)
