#!/usr/bin/python3
# transfer_test: real tokends move and rebuild shares, against a node and a coordinator that send whatever they like.
"""The tokens are SoftHSM, NSS and SoftHSM behind the wrapper that imitates HSMs. The other end of the parcels, and the releases that
open the results, are the Python reference. tests/models/transfer.py has the same rules as Horn clauses."""
import base64
import copy
import functools
import json
import os
import pathlib
import random
import re
import shutil
import tempfile
import unittest

import post_quantum
import search
import testnet
import wording
import world
from enfilade_ref import shamir, transfer
from tokends import ACCEPT, MOVE, RESEAL, SPLIT, SUM, Failed, Party, Repair, Stage, Tokend

OTHER_FIELDS = {"owner": bytes(32), "policy_name": "other", "envelope_id": bytes(16), "generation": 4, "stage": 2, "pin": b"",
                "is_bound": 0, "operation": "other", "template_name": "other"}
SEALED = ("point", "sealed", "encapsulated")


def xor(values):
    return functools.reduce(lambda a, b: bytes(x ^ y for x, y in zip(a, b)), values)


class Tokens(unittest.TestCase):
    TAG_PROFILE, KINDS, IS_HYBRID = 2, (), False

    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="transfer-"))
        cls.addClassCleanup(shutil.rmtree, folder)
        cls.nodes = [Tokend(f"n{i}", folder, cls.TAG_PROFILE, *kind) for i, kind in enumerate(cls.KINDS, 1)]
        for node in cls.nodes:
            cls.addClassCleanup(node.stop)
            if cls.IS_HYBRID:
                node.add_mlkem()
            node.start()

    def tearDown(self):
        for node in self.nodes:
            shutil.rmtree(node.dir / "consent", ignore_errors=True)

    def repair(self, stage, slot, successor, helpers, replaced="lost", consent=True):
        for helper in helpers.values():
            if consent and isinstance(helper, Tokend):
                helper.consent(replaced, successor, helpers.values() if len(helpers) > 1 else ())
        return Repair(stage, replaced, slot, successor, helpers, self.TAG_PROFILE)

    def fails(self, code, text=""):
        return self.assertRaisesRegex(Failed, f"^{code}: .*{text}")

    def check_moves(self):
        """One share passes through all tokens, and comes back."""
        stage = Stage(2)
        sealed = stage.seal(self.nodes[0], 5)
        for donor, successor in zip(self.nodes, self.nodes[1:] + self.nodes[:1]):
            r = self.repair(stage, 5, successor, {5: donor}, donor.name)
            done = r.accept(r.move(**{key: sealed[key] for key in SEALED}), commitment=stage.commitment(5))
            self.assertEqual(successor.release(stage, 5, done), stage.values[5])
            self.assertEqual((done["is_verified"], done["point"]), (successor.profile == 4, transfer.reseal_point(r.hash)))
            sealed = done

    def check_rebuilds(self):
        """Each token is the successor once, and all others help."""
        for successor in self.nodes:
            helpers = dict(zip((1, 2, 7, 15, 16), [node for node in self.nodes if node is not successor]))
            stage = Stage(len(helpers))
            r = self.repair(stage, 3, successor, helpers)
            done = r.accept(r.sums(r.splits()), commitment=stage.commitment(3))
            self.assertEqual((done["is_verified"], done["commitment"]), (1, stage.commitment(3)))
            self.assertEqual(successor.release(stage, 3, done), stage.values[3])


class Profiles(Tokens):
    KINDS = [(1,), (2, "like-luna"), (3, "nss"), (4, "like-yubihsm")]

    def test_a_share_moves_between_all_profiles(self):
        self.check_moves()

    def test_a_share_is_rebuilt_between_all_profiles(self):
        self.check_rebuilds()


@unittest.skipUnless(post_quantum.IS_AVAILABLE, "this OpenSSL lacks ML-KEM")
class Hybrid(Tokens):
    KINDS, IS_HYBRID = [(1,), (1,), (4,)], True

    def test_shares_move_and_are_rebuilt(self):
        self.check_moves()
        self.check_rebuilds()

    def party(self, name):
        party = Party(name)
        party.add_mlkem()
        return party

    def test_the_reference_opens_and_makes_a_parcel_with_a_share(self):
        stage, node, other = Stage(2), self.nodes[0], self.party("n9")
        r = self.repair(stage, 1, other, {1: node}, "n1")
        self.assertEqual(r.open(other, transfer.SHARE, 1, 1, *r.move()), stage.values[1])
        r = self.repair(stage, 1, node, {1: other}, "n9")
        done = r.accept([r.make(other, transfer.SHARE, 1, 1, bytes(32), stage.values[1])])
        self.assertEqual(node.release(stage, 1, done), stage.values[1])

    def test_the_reference_helps_to_rebuild_a_share_and_receives_it(self):
        stage, helper, successor = Stage(2), self.party("n8"), self.party("n9")
        r = self.repair(stage, 3, successor, {1: self.nodes[0], 2: helper})
        own, given = r.give(SPLIT, 1)
        summand = os.urandom(64)
        sent = r.make(helper, transfer.SUMMAND, 2, 1, os.urandom(32), summand)
        total = r.open(successor, transfer.SUM, 1, 3, r.sum(1, [[own], [sent]]))
        weighted = xor([total, summand, r.open(helper, transfer.SUMMAND, 1, 2, given)])
        self.assertEqual(weighted, bytes(shamir.multiply(byte, shamir.inverse(3)) for byte in stage.values[1]))  # (3 - 2) / (1 - 2) in GF(256)

    def test_a_hybrid_share_cannot_become_classical(self):
        n1, _, n3 = self.nodes
        r = self.repair(Stage(2), 1, n3, {1: n1}, "n1")
        for code, changes in (("keys", {"successor": n3.at(1) | {"mlkem": b""}}), ("token", {"encapsulated": b""}),
                              ("refused", {"successor": n3.at(1) | {"mlkem": b"", "mlkem_hash": b""}}),
                              ("format", {"successor": n3.at(1) | {"mlkem": n1.mlkem}})):
            with self.subTest(code), self.fails(code):
                r.move(**changes)
        parcel, = r.move()
        for ciphertext in (b"", r.move()[0]["encapsulated"]):
            with self.fails("integrity"):
                r.accept([parcel | {"encapsulated": ciphertext}])
        with self.fails("token", "does not open"):
            n3.release(r.stage, 1, r.accept([parcel]) | {"encapsulated": b""})


class Rotation(Tokens):
    KINDS, IS_HYBRID = [(1,)], post_quantum.IS_AVAILABLE

    def test_a_share_moves_to_the_next_seal_key_and_not_back(self):
        node, stage = self.nodes[0], Stage(2)
        old, sealed = copy.copy(node), stage.seal(node, 1)
        node.stop()
        node.must("rotate", "--out", node.dir / "next")
        node.start()
        new = copy.copy(node)
        new.seal = base64.b64decode(re.search(r"next_seal: (\S+)", (node.dir / "next/public.yaml").read_text())[1])
        self.assertEqual(node.must("consent", "--show").split(), [new.named(), old.named()])
        done = Repair(stage, "n1", 1, new, {1: old}, self.TAG_PROFILE).ask(node, RESEAL, **sealed)
        with self.fails("keys", "only from the older"):
            Repair(stage, "n1", 1, old, {1: new}, self.TAG_PROFILE).ask(node, RESEAL, **{key: done[key] for key in SEALED})
        node.stop()
        node.must("destroy", "--out", node.dir / "last", "--keep", base64.b64encode(new.seal).decode())
        node.start()
        self.assertEqual(node.release(stage, 1, done), stage.values[1])
        with self.fails("token", "does not open"):
            node.release(stage, 1, sealed)


class OnAHost(unittest.TestCase):
    def test_the_operator_must_supply_the_fingerprint(self):
        w = testnet.Network("consent", 2, config_server=False, mirrors=False, sealed_to=(),
                            rules=testnet.stages(testnet.stage("gate", audit="local")))
        self.addCleanup(w.close)

        def consent(node, *words, code=0):
            return w.run("node", "consent", "--dir", w.net / "nodes" / node, *words, code=code)
        shown = consent("n2", "--show").out.strip()
        self.assertIn(f"according to the roster: {shown}\n", consent("n1", "--replace", "n7", "--successor", "n2", code=2).err)
        self.assertIn("has not consented", consent("n1").out)
        helpers = [f"h{i}={'0' * 32}" for i in range(25)]
        more = [word for helper in helpers for word in ("--helper", helper)]
        row, = json.loads(consent("n1", "--replace", "n7", "--successor", shown, *more, "--in-memory", "*", "--days", 30, "--json").out)["consents"]
        self.assertEqual((row["successor"], row["helpers"], row["in_memory"]), (shown, helpers, ["*"]))
        self.assertIn("has not consented", consent("n1", "--withdraw", "n7").out)


class Rules(Tokens):
    TAG_PROFILE, KINDS = 1, [(1,), (1,), (1,), (4,)]

    def moving(self, **changes):
        return self.repair(Stage(2, **changes), 1, self.nodes[2], {1: self.nodes[0]}, "n1")

    def rebuilding(self, second=None, successor=None, **changes):
        return self.repair(Stage(2, **changes), 3, successor or self.nodes[2], {1: self.nodes[0], 2: second or self.nodes[1]})

    # ---- honest runs

    def test_shares_move_and_are_rebuilt(self):
        self.check_moves()
        self.check_rebuilds()

    def test_another_member_donates_in_a_stage_that_needs_one(self):
        stage = Stage(1, is_bound=0, pin=b"")  # as sealed by release 0.1
        r = self.repair(stage, 2, self.nodes[3], {1: self.nodes[0]})
        done = r.accept(r.move(), commitment=stage.commitment(1), commitment_slot=1)
        self.assertEqual((done["is_verified"], self.nodes[3].release(stage, 2, done)), (1, stage.values[1]))
        with self.fails("commitment"):
            r.accept(r.move(), commitment=stage.commitment(1))

    def test_without_shared_salts_the_share_is_right_but_unverified(self):
        r = self.rebuilding()
        for slot in (1, 2):
            r.stage.values[slot] = r.stage.values[slot][:32] + os.urandom(32)
        done = r.accept(r.sums(r.splits()))
        share, r.stage.values[3] = r.stage.values[3][:32], r.successor.release(r.stage, 3, done)
        self.assertEqual((done["is_verified"], r.stage.values[3][:32], done["commitment"]), (0, share, r.stage.commitment(3)))

    def test_repeated_steps_give_the_same_result_even_after_a_restart(self):
        r, s = self.moving(), self.rebuilding()
        moved, splits = r.move(), s.splits()
        first = (r.accept(moved), s.sums(splits))
        for node in self.nodes[:3]:
            node.stop()
            node.start()
        self.assertEqual((r.move(), (r.accept(moved), s.sums(splits))), (moved, first))

    # ---- consent

    def test_nothing_leaves_without_consent(self):
        r, s = self.moving(), self.rebuilding()
        splits = s.splits()
        self.nodes[0].must("consent", "--withdraw", "n1")
        self.nodes[0].must("consent", "--withdraw", "lost")
        for step in (r.move, s.splits, lambda: s.sum(1, splits), lambda: r.move(is_query=1)):
            with self.fails("refused", f"{wording.NO_CONSENT} --replace"):
                step()

    def test_a_query_gives_the_time_of_the_first_consent_at_any_member(self):
        r, other = self.moving(), self.nodes[1]
        other.consent("n1", r.successor)
        first = r.ask(other, MOVE, is_query=1)
        other.consent("n1", r.successor)
        self.assertEqual((first["parcels"], r.ask(other, MOVE, is_query=1)), ([], first))
        other.consent("n1", self.nodes[3])
        other.consent("n1", r.successor)
        self.assertGreater(r.ask(other, MOVE, is_query=1)["consent_ms"], first["consent_ms"])
        with self.fails("stage", "not one of the helpers"):
            r.ask(other, MOVE, **r.stage.seal(other, 1))

    def test_consent_covers_only_the_named_keys(self):
        r, s = self.moving(), self.rebuilding()
        splits = s.splits()
        for changes in ({"seal": Party("n3").seal}, {"node": "n9"}, {"mlkem_hash": bytes(32), "mlkem": b""}):
            with self.subTest(changes):
                with self.fails("refused", "does not name the successor"):
                    r.move(successor=r.successor.at(1) | changes)
                for request in (lambda **c: s.give(SPLIT, 1, **c), lambda **c: s.sum(1, splits, **c)):
                    with self.fails("refused", "does not name the successor"):
                        request(successor=s.successor.at(3) | changes)
                    with self.fails("refused", "does not name the helper"):
                        request(helpers=[self.nodes[0].at(1), self.nodes[1].at(2) | changes])

    def test_a_share_enters_memory_only_under_a_listed_policy(self):
        r = self.rebuilding(policy_name="strict")
        with self.fails("refused", "lacks --in-memory strict"):
            r.splits()
        with self.fails("token", "does not open"):
            r.give(SPLIT, 1, policy_name="db")
        self.nodes[0].consent("lost", r.successor)
        with self.fails("refused"):
            r.give(SPLIT, 1)
        self.nodes[0].consent("lost", r.successor, self.nodes[:2], ["*"])
        self.assertEqual(len(r.give(SPLIT, 1)), 2)

    def test_consent_that_expired_or_that_others_could_write_does_not_count(self):
        r = self.moving()
        folder = self.nodes[0].dir / "consent"
        file = folder / "n1.yaml"
        text = file.read_text()
        faults = [("has expired", lambda: file.write_text(re.sub(r"expires_ms: \d+", "expires_ms: 1700000000000", text))),
                  ("another network or node", lambda: file.write_text(text.replace("node: 'n1'", "node: 'n2'"))),
                  ("another network or node", lambda: file.write_text(text.replace("replaced: 'n1'", "replaced: 'n2'"))),
                  ("another network or node", lambda: file.write_text(text.replace("example.test", "other.test"))),
                  ("cannot be used", lambda: file.write_text(text[:60])),
                  ("cannot be used", lambda: file.chmod(0o620)),
                  ("only that user may write", lambda: folder.chmod(0o770))]
        if os.geteuid() == 0:
            faults += [("must belong to tokend's user", lambda path=path: os.chown(path, 12345, -1)) for path in (file, folder)]
        for said, fault in faults:
            self.assertEqual(len(r.move()), 1)
            fault()
            with self.subTest(said), self.fails("refused", said):
                r.move()
            for path, mode in ((file, 0o600), (folder, 0o700)):
                os.chown(path, os.geteuid(), -1)
                path.chmod(mode)
            file.write_text(text)

    def test_the_command(self):
        n1, n2, n3 = self.nodes[:3]
        self.assertEqual((n1.must("consent", "--show"), n1.must("consent")), (n1.named() + "\n", "n1 has not consented to any repair\n"))
        give = ["--replace", "lost", "--successor", n3.named()]
        for words, said in ((give[:2], "needs --successor"), (give[2:], "need --replace"), ([*give[:3], "n3"], "NAME=KEY_HASH"),
                            ([*give[:3], n3.named()[:-1]], "NAME=KEY_HASH"), ([*give[:3], n1.named()], "nor this node"),
                            ([*give, "--helper", n2.named()], "--in-memory"), ([*give, "--days", "0"], "--days"),
                            (["--replace", "../pin", *give[2:]], "--replace"), (["--withdraw", "../tokend"], "--withdraw"),
                            ([*give, "--show"], "only one of")):
            done = n1.command("consent", *words)
            self.assertEqual((done.code, said in done.err), (2, True), done.err)
        self.assertFalse((n1.dir / "consent").exists())
        self.assertIn(f"successor  {n3.named()}\n", n1.must("consent", *give, "--helper", n2.named(), "--in-memory", "*"))
        row, = json.loads(n1.must("consent", "--json"))["consents"]
        self.assertEqual([row[key] for key in ("replaced", "successor", "helpers", "in_memory", "state")],
                         ["lost", n3.named(), [n2.named()], ["*"], "valid"])
        for _ in range(2):
            self.assertEqual(json.loads(n1.must("consent", "--withdraw", "lost", "--json")), {"node": "n1", "consents": []})

    # ---- contexts

    def test_a_share_keeps_every_field_of_its_context(self):
        r, s = self.moving(), self.rebuilding()
        moved, sums = r.move(), s.sums(s.splits())
        for field, value in OTHER_FIELDS.items():
            with self.subTest(field):
                with self.fails("token", "does not open"):
                    r.move(**{field: value})
                for repair, parcels in ((r, moved), (s, sums)):
                    with self.fails("integrity", "the parcel from n1"):
                        repair.accept(parcels, **{field: value})
        with self.fails("integrity"):
            s.accept(sums, successor=s.successor.at(4))
        done = r.accept(moved)
        for changes in ({"pin": b""}, {"is_bound": 0}, {"template": "other"}, {"operation": "other"}):
            with self.subTest(changes), self.fails("token", "does not open"):
                r.successor.release(r.stage, 1, done, **changes)

    def test_requests_whose_parties_do_not_fit(self):
        (n1, n2, n3), r, s = self.nodes[:3], self.moving(), self.rebuilding()
        for code, changes in (("format", {"successor": n3.at(0)}), ("format", {"successor": n3.at(17)}), ("format", {"successor": n3.at(256 + 3)}),
                              ("format", {"helpers": []}), ("format", {"replaced": "../lost"}), ("format", {"sealed": b"short"}),
                              ("format", {"successor": n3.at(3) | {"seal": b"\4" + bytes(64)}}),
                              ("format", {"successor": n3.at(3) | {"mlkem": bytes(1184)}}),
                              ("stage", {"successor": n3.at(2)}), ("stage", {"successor": n2.at(3)}), ("stage", {"replaced": "n2"}),
                              ("stage", {"helpers": [n1.at(1)]}), ("stage", {"helpers": [n1.at(1), n1.at(2)]}),
                              ("stage", {"helpers": [n1.at(1), n2.at(1)]}), ("stage", {"helpers": [n2.at(2), n1.at(1)]}),
                              ("keys", {"helpers": [Party("n1").at(1), n2.at(2)]})):
            with self.subTest(changes), self.fails(code):
                s.give(SPLIT, 1, **changes)
        for step in (0, 6):
            with self.fails("format"):
                s.give(step, 1)
        with self.fails("stage", "not the successor"):
            r.ask(n2, ACCEPT, parcels=r.move())

    def test_resealing_needs_no_consent_and_so_takes_only_an_own_key(self):
        r = self.repair(Stage(2), 1, Party("n1"), {1: self.nodes[0]}, "n1", consent=False)
        with self.fails("keys"):
            r.give(RESEAL, 1)
        with self.fails("stage"):
            r.give(RESEAL, 1, successor=self.nodes[2].at(1))

    # ---- a coordinator that replays and mixes

    def test_attempts_cannot_be_mixed(self):
        r = self.rebuilding()
        first, second = r.splits(), r.splits()
        sums = [r.sum(1, first), r.sum(2, [second[0], first[1]])]
        with self.fails("integrity", "different attempts"):
            r.accept(sums)
        with self.fails("integrity", "the parcel from n2"):
            r.accept([sums[0], sums[1] | {"nonce": sums[0]["nonce"]}])
        with self.fails("integrity", "the parcel from n1"):
            r.sum(2, [[None, second[0][1] | {"nonce": first[0][1]["nonce"]}], first[1]])
        done = r.accept(r.sums([second[0], first[1]]))  # each helper's split is independent of the others'
        self.assertEqual(r.successor.release(r.stage, 3, done), r.stage.values[3])

    def test_a_parcel_fits_only_its_own_place(self):
        n1, n2, n3, n4 = self.nodes
        r = self.rebuilding()
        splits = r.splits()
        n1.consent("lost", n3, [n2, n4])
        other_helpers = self.repair(r.stage, 3, n3, {1: n1, 4: n4}, consent=False).give(SPLIT, 1)
        other_slot = self.repair(r.stage, 5, n3, r.helpers, consent=False).give(SPLIT, 1)
        own, theirs = splits[0][0], splits[1][0]
        for parcels in ([own, own], [theirs, own], [own, splits[0][1]], [own, splits[1][1]], [other_helpers[0], theirs], [other_slot[0], theirs]):
            with self.fails("integrity"):
                r.ask(n1, SUM, parcels=parcels)
        for parcels in ([own], [own, theirs, theirs], [own, theirs | {"encapsulated": bytes(1088)}]):
            with self.fails("format"):
                r.ask(n1, SUM, parcels=parcels)
        with self.fails("integrity"):
            r.accept([own, theirs | {"nonce": own["nonce"]}])
        with self.fails("integrity", "the parcel from n2"):
            r.ask(n1, SUM, parcels=[own, r.make(Party("n2"), transfer.SUMMAND, 2, 1, bytes(32), bytes(64))])

    def test_a_changed_bit_in_a_parcel_or_key_is_refused_and_no_worker_dies(self):
        r, s, chance = self.moving(), self.rebuilding(), random.Random(28)
        splits = s.splits()
        requests = [(r, r.successor, ACCEPT, r.move()), (s, self.nodes[0], SUM, [split[0] for split in splits]),
                    (s, s.successor, ACCEPT, s.sums(splits))]
        workers = [world.children(node.process.pid) for node in self.nodes]
        for repair, node, step, parcels in requests * 40:
            fields = copy.deepcopy({**repair.fields, "parcels": parcels})
            places = [(one, key) for one in fields["parcels"] for key in ("nonce", "wrapped")]
            one, key = chance.choice(places + [(one, "seal") for one in (fields["successor"], *fields["helpers"])])
            one[key] = (int.from_bytes(one[key], "big") ^ 1 << chance.randrange(8 * len(one[key]))).to_bytes(len(one[key]), "big")
            with self.fails("(format|integrity)"):
                repair.ask(node, step, **fields)
        self.assertEqual([world.children(node.process.pid) for node in self.nodes], workers)

    # ---- malicious parties, whose keys the test holds

    def test_a_helper_sees_only_fresh_summands_and_its_lie_is_found(self):
        liar = Party("n2")
        r = self.rebuilding(liar)
        splits = [r.give(SPLIT, 1) for _ in range(3)]
        seen = [r.open(liar, transfer.SUMMAND, 1, 2, split[1]) for split in splits]
        self.assertEqual(len(set(seen) - set(r.stage.values.values())), 3)
        lie = r.make(liar, transfer.SUMMAND, 2, 1, bytes(32), os.urandom(64))
        attempt = transfer.attempt([splits[0][0]["nonce"], lie["nonce"]])
        sums = [r.sum(1, [splits[0], [lie]]), r.make(liar, transfer.SUM, 2, 3, attempt, seen[0])]
        self.assertEqual(r.accept(sums)["is_verified"], 0)
        with self.fails("commitment"):
            r.accept(sums, commitment=r.stage.commitment(3))

    def test_a_successor_gets_its_share_from_sums_that_differ_each_time(self):
        successor = Party("n3")
        r, seen = self.rebuilding(successor=successor), set()
        for _ in range(3):
            sums = [r.open(successor, transfer.SUM, slot, 3, parcel) for slot, parcel in zip(r.helpers, r.sums(r.splits()))]
            self.assertEqual(xor(sums), r.stage.values[3])
            seen.update(sums)
        self.assertEqual(len(seen - set(r.stage.values.values())), 6)

    # ---- where the shares are afterwards

    @unittest.skipUnless(os.geteuid() == 0, "only root can read the memory of a tokend")
    @unittest.skipIf(world.IS_SANITIZED, "this checks wiping, and a sanitizer maps terabytes")
    def test_no_share_is_left_in_memory_files_or_traffic(self):
        successor = Party("n9")
        r = self.rebuilding(successor=successor)
        secrets = {f"{part} {slot}": r.stage.values[slot][at:at + 32] for slot in range(4) for part, at in (("share", 0), ("salt", 32))}
        control = {"the request": r.stage.fields["envelope_id"]}

        def scan(*nodes):
            needles = search.Needles(secrets | control)
            for node in nodes:
                processes = [node.process.pid, *world.children(node.process.pid)]
                self.assertEqual(set().union(*(search.memory_labels(pid, needles) for pid in processes)), set(control), node.name)
                self.assertEqual(needles.labels(b"".join(node.traffic)), set(control))
                self.assertEqual(search.files_labels(node.dir, search.Needles(secrets, text=True)), set())
        splits = r.splits()
        scan(self.nodes[0])
        for slot, parcel in zip(r.helpers, r.sums(splits)):
            secrets[f"sum {slot}"] = r.open(successor, transfer.SUM, slot, 3, parcel)[:32]
        scan(self.nodes[0])
        rebuilt = self.repair(r.stage, 3, self.nodes[2], r.helpers)
        rebuilt.accept(rebuilt.sums(rebuilt.splits()), commitment=r.stage.commitment(3))
        scan(self.nodes[2])
        for target in self.nodes[2:]:
            moved = self.repair(r.stage, 1, target, {1: self.nodes[0]}, "n1")
            moved.accept(moved.move())
            scan(self.nodes[0], target)


if __name__ == "__main__":
    unittest.main()
