#!/usr/bin/python3
# break_in_test: on the network of setup.md, the steps of emergencies/break-in.md list a release that no log has.
import datetime
import json
import os
import re
import shutil
import types
import unittest

import yaml

import adding
import backups
import cases
import world
from enfilade_ref import documents, note, walk
from finding_names import findings_named
from founded import DOMAIN
from story import story
from three_people import OWNER, ThreePeople
from tokends import Party, Tokend, counts_in
from world import until

NODES = ("n1", "n2", "n3", "n4")
NAMES = ("shop/a", "shop/db", "shop/stolen", "shop/gone", "shop/unused")
USED = ["shop/a", "shop/db", "shop/gone", "shop/stolen"]


def now():
    return datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


class SilentNode(Tokend):
    """Asks the tokend of one of the test's nodes for shares as that node does, but logs nothing."""
    network = DOMAIN

    def __init__(self, w, name):
        Party.__init__(self, name)
        self.tag_profile, self.traffic = yaml.safe_load((w.etc(name) / "tokend.yaml").read_text()).get("tag_profile", 1), []
        self.connect(w.etc(name) / "tokend.sock")


class Homes:
    """Lets `cases` run commands in the directories that stand for machines here."""
    invitation = change = ""

    def __init__(self, w, name=None):
        self.w, self.name = w, name

    def __getitem__(self, name):
        return Homes(self.w, name)

    def notice(self, result):
        return result

    def run(self, script, code, stdin, seconds):
        w = self.w
        env = w.env_of(self.name) | {"PATH": f"{world.BIN}:{os.environ['PATH']}"}
        script = re.sub("/var/lib/enfilade-tokend|/etc/enfilade|/var/log", str(w.etc(self.name)), script)
        done = world.execute(["bash", "-eo", "pipefail", "-c", script], env, seconds, stdin, w.home(self.name))
        assert done.code == code, done.out + done.err
        return done._replace(err="")


@story
class BreakIn(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = cls.enterClassContext(ThreePeople("break-in", tpm=False))
        cls.since = now()

    def counts(self, node):
        return counts_in(self.w.etc(node) / "counts")

    def envelope(self, name):
        texts = [path.read_bytes() for path in backups.storage(self.w).glob("data/c1/envelopes/*")]
        return next(documents.parse(note.parse(text)[0]) for text in texts if f"name: {name}\n".encode() in text)

    def release_silently(self, name):
        e = self.envelope(name)
        member = e["stages"][0]["members"][0]
        fields = {"owner": e["owner"], "policy_name": e["policy"], "envelope_id": e["id"], "generation": e["generation"], "stage": 1, "is_bound": 1}
        node = SilentNode(self.w, member["node"])
        with node.socket:
            share = node.release(types.SimpleNamespace(fields=fields), member["slot"], {**member, "encapsulated": b""}, e["operation"], "")
        self.assertEqual(walk.commitment(e["id"], e["generation"], 1, member["slot"], share[:32], share[32:]), member["commitment"])

    def collect(self):
        """The operators type the page's commands as they stand, and send the files under the names that these give them."""
        cases.Case(Homes(self.w), "emergencies/break-in", NODE="NODE").follow(2)
        for node in NODES:
            [file] = self.w.home(node).glob("*.counts")
            shutil.copy(file, self.w.home("alice"))

    def listed(self, since, code=0):
        """Follows the step that lists the secrets. The drill recovery.disasters.break_in follows the whole page."""
        case = cases.Case(Homes(self.w), "emergencies/break-in")
        [number] = [number for number, step in case.steps.items() if "lists the secrets" in step.text]
        return sorted(case.follow(number, code=code, compare=False, SINCE=since).splitlines())

    def follow_page(self, since, code=0):
        self.collect()
        return self.listed(since, code)

    def warnings(self):
        report = json.loads(self.w.on("alice", "network", "status", "--json", code=None).out)
        return [(finding["state"], finding["text"]) for finding in findings_named(report, "tokend-*")]

    def step_1_the_record_has_a_release_that_the_audit_lacks(self):
        w = self.w
        for name in NAMES:
            w.on(OWNER, "secret", "put", name, stdin=b"value")
        w.on("web-1", "run", "--env", "A=shop/a", "--env", "B=shop/db", "--", "true")
        until(lambda: w.node("c1", "backup", "--data-only", backups.storage(w, "data"), code=None).code == 0, 30, "c1 has all envelopes")
        self.release_silently("shop/stolen")
        self.release_silently("shop/gone")
        w.on(OWNER, "secret", "rm", "shop/gone", "--yes")

        def audited():
            return w.on(OWNER, "audit", "report", "--json", code=None).out
        until(lambda: "shop/a" in audited() and "shop/db" in audited(), 20, "the audit has the honest releases")
        self.assertNotIn("shop/stolen", audited())
        self.assertEqual(self.follow_page(self.since), USED)
        self.assertEqual(self.warnings(), [])

    def step_1a_the_time_counts_in_its_zone(self):
        since = datetime.datetime.fromisoformat(self.since)
        for hours in (23, -23):  # one of them is on another day
            self.assertEqual(self.listed(since.astimezone(datetime.timezone(datetime.timedelta(hours=hours))).isoformat()), USED)

        self.assertIn("INCOMPLETE: n1.counts begins only at", "\n".join(self.listed("2020-01-01T00:00:00Z", code=1)))
        for wrong in ("2100-01-01T00:00:00Z", "31.12.2026", "2026-31-12T00:00:00Z", self.since.removesuffix("Z")):
            self.assertIn("INCOMPLETE: give a past time with its zone", self.listed(wrong, code=1))

    def step_1b_a_missing_or_damaged_file_is_named_and_old_uses_are_left_out(self):
        file = self.w.home("alice") / "n3.counts"
        whole = file.read_text()
        for text in ("", whole.rpartition("end")[0], whole.partition("\n")[2], file.with_stem("n4").read_text()):
            file.write_text(text)
            self.assertIn("INCOMPLETE: no whole record of n3", self.listed(self.since, code=1))
        file.unlink()
        self.assertIn("INCOMPLETE: no whole record of n3", self.listed(self.since, code=1))

        file.write_text(f"2020-01-01 2020-01-01 {'a' * 32} 1 0 0\n{whole}".replace("\n", "\r\n"))
        self.assertEqual(self.listed(self.since), USED)

    def step_2_signatures_are_counted(self):
        w = self.w
        w.on(OWNER, "plan", "--export", "network.yaml")
        w.on(OWNER, "policy", "new", "--defaults", "--name", "release", "--needs", "1,1", "--out", "policies/release.yaml")
        w.sign("alice", OWNER, change=json.loads(w.on(OWNER, "plan", "network.yaml", "--json").out)["id"])
        w.settle()
        line = w.node("n3", "key", "shop/signing", "--policy", "release").out.strip()
        w.on(OWNER, "secret", "put", "shop/signing", "--token-key", line)
        for _ in range(2):
            w.on("web-1", "sign", "shop/signing", stdin=b"message")
        self.assertEqual(sum(row[5] for row in self.counts("n3")), 2)
        self.assertIn("shop/signing", self.follow_page(self.since))

    def step_3_a_move_keeps_the_record_and_a_restore_says_that_it_is_new(self):
        w = self.w
        node = next(node for node in NODES if self.counts(node))
        record = w.etc(node) / "counts"
        before = record.read_bytes()
        w.node(node, "backup", "--plaintext", w.dir / "backup")
        w.node(node, "move", "--plaintext", w.dir / "moved")
        self.restore(node, "moved")
        self.assertEqual(record.read_bytes(), before)
        self.assertGreaterEqual(record.stat().st_blocks * 512, len(before))

        w.node(node, "stop")
        self.restore(node, "backup", left_behind=before)
        self.assertEqual((self.counts(node), (w.etc(node) / "counts.old").read_bytes()), ([], before))
        self.assertIn(f"INCOMPLETE: {node}.counts begins only at", "\n".join(self.follow_page(self.since, code=1)))

    def restore(self, node, directory, left_behind=None):
        w = self.w
        shutil.rmtree(w.etc(node))
        if left_behind is not None:
            w.etc(node).mkdir()
            (w.etc(node) / "counts").write_bytes(left_behind)
        w.describe_node(w.begin(node, "node", "restore", w.dir / directory))
        adding.agree(w, ("alice", "bob"), f"add --nodes {node}={w.operator(node)}", node)

    def step_4_the_status_warns_of_a_full_record_and_of_a_missing_place(self):
        w = self.w
        with open(w.etc("n1") / "counts", "r+b") as record:  # counts_test.py causes this line with a flood
            os.pwrite(record.fileno(), f"{now()[:10]} {now()[:10]} {'*':32} {1:015} {0:015} {0:015}".ljust(127).encode() + b"\n", 128)
        self.assertIn("INCOMPLETE: n1.counts had no room for some secrets", self.follow_page(self.since, code=1))

        w.node("n2", "stop")
        (w.etc("n2") / "counts").unlink()
        (w.etc("n2") / "counts").mkdir()
        w.node("n2", "start")
        until(lambda: len(self.warnings()) == 2, 30, "the status has both warnings")
        (state, full), (_, missing) = sorted(self.warnings())
        self.assertEqual(state, "warning")
        self.assertIn("the tokend of n1 has no room", full)
        self.assertIn("the tokend of n2 cannot count its releases", missing)

        (w.etc("n2") / "counts").rmdir()
        (w.etc("n2") / "counts").write_text("began 2020-01-01T00:00:00Z\n")  # as if it were usable again
        self.assertRegex("\n".join(self.follow_page(self.since, code=1)), "INCOMPLETE: n2.counts says: .*counted")


if __name__ == "__main__":
    unittest.main()
