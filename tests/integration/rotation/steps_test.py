#!/usr/bin/python3
# steps_test: both members of a secret rotate their keys, while workloads open it. The cases are the steps, in order.
import os
import re
import shutil
import unittest

import key_rotation as rotation
import rosters
import testnet
import wording
import world
from enfilade_ref import documents, proto, walk
from enfilade_ref import open as opening
from enfilade_ref.client import Client, Denied
from story import story

MEMBERS = ("n1", "n2")  # one in each stage, so that no other member can hide a failure


@story
class Steps(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("rotation", 2, mirrors=False, tpm=True, sealed_to=("gate:1:n1", "final:1:n2"))
        cls.addClassCleanup(w.close)
        w.localnet("start")
        for node in MEMBERS:
            rosters.connect_host(w, node)
        rotation.spread(w)
        cls.client = Client(w.config())
        cls.first_pids = [w.pid(node, program) for node in MEMBERS for program in ("node", "tokend")]

    def opens(self):
        self.assertEqual(self.w.run("open", "unlock", config="client").out, testnet.SECRET)

    def session(self):
        self.client.fetch("unlock")
        (self.w.dir / "chain").write_text(self.w.run("chain", "generate", "--operation", "unlock", config="client").out)
        return self.client.session("unlock", chain=documents.parse((self.w.dir / "chain").read_bytes()))

    def steal(self, name):
        return rotation.StolenToken(self.w.net / "nodes/n1", self.w.dir / name)

    def refuses(self, node, *words, why, code=2):
        before = self.steal(f"before-{os.urandom(4).hex()}").keys()
        done = rotation.on_host(self.w, node, *words, code=code)
        self.assertIn(why, done.err)
        self.assertEqual(self.steal(f"after-{os.urandom(4).hex()}").keys(), before)
        return done.out

    def step_1_a_walk_is_recorded_and_the_token_is_copied(self):
        Steps.recorded = self.session()
        self.recorded.visit("n1", 1, 1)
        Steps.early_copy = self.steal("early")
        self.w.run("node", "backup", "--plaintext", "early.backup", "--dir", self.w.net / "nodes/n1")
        self.refuses("n1", "retire-keys", why="has no old keys")

    def step_2_a_malformed_line_or_a_key_that_is_used_twice_is_refused(self):
        entry = rosters.entry(self.w, rotation.result(self.w, "n1", "rotate", "keys"))
        roster, draft = rosters.with_entry(rosters.text(self.w), "n1", entry), self.w.dir / "draft"
        line, kem, seal = re.search(r"# next-keys: n1 (\S+) (\S+) .*\n", roster).group(0, 1, 2)
        current = re.search(r" seal: (\S+)", roster)[1]
        for wrong in (line * 2, line.replace(" n1 ", " n9 "), line.replace(f" {kem}", ""), line[:-1] + f" {kem}\n", line.replace(seal, kem),
                      line.replace(seal, current), line.replace(seal, "B" + "A" * 86 + "=")):
            draft.write_text(roster.replace(line, wrong))
            self.assertIn("draft: line", self.w.sign(draft, "roster", code=2).err)

    def step_2_the_old_key_goes_on_serving(self):
        w = self.w
        self.assertEqual(rotation.result(w, "n1", "rotate", "keys"), rotation.result(w, "n1", "rotate", "keys"))
        self.opens()
        self.refuses("n1", "destroy-keys", "--yes", why="does not list the newest keys")
        for node in MEMBERS:
            rotation.step(w, node, "rotate", "keys")
            self.opens()
        self.assertEqual(len(re.findall(r"(?m)^# next-keys: n[12]( \S{88}){3}$", rosters.text(w))), 2)
        self.assertEqual(rotation.result(w, "n1", "rotate", "keys")["state"], "rotated")
        self.refuses("n1", "destroy-keys", "--yes", why="still lists the old keys")

    def step_3_a_secret_that_would_close_is_listed_and_protected(self):
        w, id_ = self.w, self.w.secrets["unlock"].id
        retiring = rotation.result(w, "n1", "retire-keys")
        listed, = retiring["envelopes"]
        self.assertEqual((listed["id"], listed["generation"], listed["closes"]), (id_, 1, True))
        self.assertIn(id_, rotation.admit(w, retiring, code=2).err)
        rotation.admit(w, retiring, "--allow-outage")
        self.assertIn("n1 has a different seal key", w.run("open", "unlock", config="client", code=4).err)
        said = self.refuses("n1", "destroy-keys", "--yes", why=f"1 {wording.LISTED_ENVELOPES_LOST}")
        self.assertRegex(said, f"envelope {id_} .* would close\n.*never published cannot be known")
        rotation.step(w, "n1", "retire-keys", "--undo")
        self.opens()

    def step_4_a_new_generation_is_sealed_to_the_new_keys(self):
        w = self.w
        rotation.reseal(w)
        self.opens()
        for node in MEMBERS:
            self.assertIn(re.search(rf"# next-keys: {node} \S+ (\S+)", rosters.text(w))[1],
                          "".join(path.read_text() for path in w.served.glob("envelope-*.note")))
            world.until(lambda: rotation.result(w, node, "retire-keys")["envelopes"] == [], 10, f"{node} has the new generation")
            self.assertEqual([row["generation"] for row in rotation.result(w, node, "retire-keys")["removed"]], [1])

    def step_5_a_walk_spans_the_change_of_both_peer_keys(self):
        w, spanning, interrupted = self.w, self.session(), self.session()
        spanning.visit("n1", 1, 1)
        with interrupted.connect("n1") as connection:
            begin = interrupted.begin("n1", 1, 1)
            bind = interrupted.bind(connection, begin, interrupted.ask_begin(connection, begin)["nonce"])
            attest = interrupted.attest(bind)
            rotation.step(w, "n1", "retire-keys")
            with self.assertRaises(Denied) as denied:
                interrupted.ask_attest(connection, "n1", attest)
            self.assertEqual(denied.exception.code, "stale")
        self.opens()
        rotation.step(w, "n2", "retire-keys")
        spanning.nodes = self.session().nodes
        spanning.visit("n2", 2, 1)
        self.assertEqual(spanning.open().decode(), testnet.SECRET)
        self.opens()

    def step_6_the_old_keys_are_destroyed_on_request(self):
        w = self.w
        self.refuses("n1", "rotate", "keys", why="destroy-keys` first")
        self.refuses("n1", "destroy-keys", "--yes", why=f"1 {wording.LISTED_ENVELOPES_LOST}")  # the withdrawn version
        self.refuses("n1", "destroy-keys", "--lose-secrets", why="add --yes")
        self.assertEqual(rotation.result(w, "n1", "destroy-keys", "--dry-run", "--yes")["state"], "retired")
        self.assertEqual(len(self.steal("dry").keys()), 6)
        workers = w.token_pids("n1")[1:]
        for node in MEMBERS + ("n1",):
            self.assertEqual(rotation.result(w, node, "destroy-keys", "--yes", "--lose-secrets")["state"], "destroyed")
            self.opens()
        world.until(lambda: not any(map(world.is_alive, workers)), 10, "the workers that had the old keys have ended")
        self.assertEqual([w.pid(node, program) for node in MEMBERS for program in ("node", "tokend")], self.first_pids)

    def step_7_only_the_earlier_copy_opens_the_answer_and_the_first_generation(self):
        s, late_copy = self.recorded, self.steal("late")
        self.assertEqual(sorted(late_copy.keys()), ["kem-2", "peer-2", "seal-2"])
        profile, visit = s.nodes["n1"]["profile"], s.visits[0]

        def answer(token):
            return token.unwrap(profile, s.point, opening.context(s.sid, visit, s.visits, {}), proto.unpack("Answer", visit.answer)["share"])

        def share(token, envelope):
            member = envelope["stages"][0]["members"][0]
            context = walk.share_context(profile, self.w.domain, envelope.owner, "plain", envelope["id"], envelope["generation"], 1, 1,
                                         bound=("unlock", ""))
            return token.unwrap(profile, member["point"], context, member["sealed"])
        self.assertEqual(answer(self.early_copy)[:32], s.share(visit))
        self.assertEqual(share(self.early_copy, s.envelope)[:32], s.share(visit))
        self.assertIsNone(answer(late_copy))
        self.assertIsNone(share(late_copy, s.envelope))
        current = self.session().envelope
        self.assertIsNotNone(share(late_copy, current))
        self.assertIsNone(share(self.early_copy, current))

    def step_8_the_node_restarts_and_rotates_again(self):
        w = self.w
        rotation.step(w, "n1", "rotate", "keys")
        w.localnet("stop", "n1")
        w.localnet("start", "n1")
        self.opens()
        self.assertEqual(sorted(self.steal("third").keys()), ["kem-2", "kem-3", "peer-2", "peer-3", "seal-2", "seal-3"])

    def step_9_only_a_backup_with_a_listed_set_of_keys_is_restored(self):
        w = self.w
        w.run("node", "backup", "--plaintext", "late.backup", "--dir", w.net / "nodes/n1")
        w.localnet("stop", "n1")
        self.assertIn("with other keys", rotation.on_host(w, "n1b", "restore", "early.backup", "--lose-log", code=2).err)
        shutil.rmtree(w.net / "nodes/n1b")
        printed = rotation.result(w, "n1b", "restore", "late.backup", "--lose-log", rosters.invitation(w), "--wait", 0)
        self.assertIn(re.search(r"# next-keys: n1 .*\n", rosters.text(w))[0], rosters.entry(w, printed))


if __name__ == "__main__":
    unittest.main(verbosity=2)
