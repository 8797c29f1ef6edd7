#!/usr/bin/python3
# owners_test: whatever the owner dba stores, removes or proposes within its quota, the commands of the others work.
"""The cases of each class share a network."""
import contextlib
import hashlib
import itertools
import json
import os
import time
import unittest

from cryptography.hazmat.primitives.asymmetric import ed25519

import logins
import many_devices
import signers
import wording
from enfilade_ref import walk
from fake_evidence import amd, pki
from logins import error_name, public
from world import until

GREEDY, OTHER = "owner-dba", "owner-shop"
PART_ROWS_MAX, PARTS_MAX = 4096, 4096


def part_of(id_, parts=PARTS_MAX):
    """The part that holds the row of this device or envelope, in a status that has so many parts."""
    return int.from_bytes(hashlib.sha256(id_.encode()).digest()[:2], "big") * parts >> 16


def colliding_ids(id_, parts=PARTS_MAX):
    wanted = part_of(id_, parts)
    return (one for one in (f"{number:032x}" for number in itertools.count(1)) if part_of(one, parts) == wanted)


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = signers.Net("owners", devices=("web-1", "left", "right"))
        cls.w, cls.person = cls.net.w, cls.net.connected.person
        cls.addClassCleanup(cls.w.close)
        cls.net.first.start()

    @contextlib.contextmanager
    def signer_stopped(self):
        self.net.first.stop()
        yield
        self.net.first.start()

    def line(self, node, role):
        return self.enterContext(self.net.line(node, role))

    def guest_line(self, node, key):
        line = self.enterContext(logins.Line(self.w, node, next(self.net.sources)))
        line.log_in(key)
        return line

    def put(self, line, topic, body=b"body", readers=(), **more):
        item = {"topic": topic, "body": body, "readers": [{"hash": public(key)} for key in readers], **more}
        return error_name(line.get("ItemPut", {"item": item}, "Posted")["code"])

    def delete(self, line, topic, body=b"body"):
        return error_name(line.get("ItemDelete", {"topic": topic, "hash": hashlib.sha256(body).digest()}, "Posted")["code"])


class Quotas(Case):
    def setUp(self):
        self.delete_all()

    def delete_all(self):
        for node in self.w.entries:
            line = self.line(node, "status")
            while items := line.get("ItemsGet", {}, "Items")["items"]:
                for item in items:
                    line.get("ItemDelete", {"topic": item["topic"], "hash": item["hash"]}, "Posted")

    def variants(self, count):
        """So many changes that differ only in a comment, in the order of their ids."""
        text = self.net.change([self.net.next_text("inventory") + "# variant XXXX\n"]).text
        return sorted((signers.Change(self.net, text.replace("XXXX", f"{number:04}")) for number in range(count)), key=lambda one: one.id)

    def test_proposals_hide_no_other_change(self):
        *flood, wanted = self.variants(129)
        for node in self.w.entries:
            line = self.line(node, GREEDY)
            self.assertEqual({self.put(line, f"change/{one.id}", one.text.encode()) for one in flood}, {"ok"})
            self.assertEqual(self.put(line, "change/one-more"), "quota")
        self.net.put(f"change/{wanted.id}", wanted.text, OTHER)
        holder = self.person("inventory")
        listed = [one["id"] for one in json.loads(holder.run("change", "list", "--json").out)["changes"]]
        self.assertIn(wanted.id, listed)
        self.assertLessEqual({one.id for one in flood}, set(listed))
        self.assertIn(wording.IS_APPLIED, holder.run("change", "sign", wanted.id, seconds=180).out)

    def test_a_proposal_does_not_replace_the_renewal(self):
        with self.signer_stopped():
            self.delete_all()
            self.net.age_roster()
            change = self.net.change([self.net.next_text(kind) for kind in ("root", "roster", "inventory")])
            self.net.put(f"change/{change.id}", change.text, GREEDY)
        self.net.first.logs("must run `enfilade change sign")
        self.assertIn(change.id, self.person("inventory").run("change", "list").out)

    def test_only_a_role_holder_reports_on_a_change(self):
        change, guest = self.variants(1)[0].post(), ed25519.Ed25519PrivateKey.generate()
        topic, owner = f"change/{change.id}/result", self.line("n1", GREEDY)
        self.assertEqual(self.put(owner, "change/invites", readers=[guest]), "ok")
        self.assertEqual([self.put(line, topic) for line in (owner, self.guest_line("n1", guest))], ["identity"] * 2)

        def report():
            return json.loads(self.person("inventory").run("change", "show", change.id, "--json").out)["report"]
        for node in self.w.entries:  # as the stores of release 0.3 may have it
            self.assertEqual(self.put(self.line(node, "status"), topic, b"cancel it", author=public(logins.key_of(self.w, GREEDY))), "ok")
        self.assertEqual(report(), "")
        self.net.put(topic, "it failed", "status")
        self.assertEqual(report(), "it failed")

    def test_copies_of_deleted_items_do_not_pile_up(self):
        """The signer copies what a majority has. The owner then deletes the originals, and has its quota back."""
        signer, body = self.line("n2", "status"), bytes(3 << 20)
        greedy, other = (public(logins.key_of(self.w, role)) for role in (GREEDY, OTHER))
        outcomes = [self.put(signer, f"change/copy-{number}", body, author=greedy) for number in range(3)]
        self.assertEqual(outcomes, ["ok", "ok", "quota"])
        self.assertEqual(self.put(signer, "change/other", body, author=other), "ok")

    def test_the_guests_of_an_owner_get_no_space_for_copies(self):
        guest = ed25519.Ed25519PrivateKey.generate()
        for node in ("n1", "c1"):
            self.assertEqual(self.put(self.line(node, GREEDY), "change/a-invites", readers=[guest]), "ok")
            self.assertEqual(self.put(self.guest_line(node, guest), "change/b-guest"), "ok")
        for node in ("n1", "c1"):
            self.assertEqual(self.put(self.line(node, OTHER), "change/c-other"), "ok")
        until(lambda: {"change/a-invites", "change/c-other"} <= set(self.net.items("change/", "n2")), 30, "n2 has the owners' items")
        self.assertNotIn("change/b-guest", self.net.items("change/", "n2"))
        line = self.guest_line("n2", guest)  # only a copy has invited it here
        self.assertEqual([self.put(line, f"change/big-{number}", bytes(3 << 20)) for number in range(3)], ["ok", "ok", "quota"])

    def test_an_owner_leaves_numbers_for_the_key_that_replaces_a_status_key(self):
        def reserve(role, number):
            guest = ed25519.Ed25519PrivateKey.generate()
            self.assertEqual(self.put(self.line("n2", role), f"change/{role}", os.urandom(8), readers=[guest]), "ok")
            request = {"version": number, "attempt": os.urandom(16), "root_version": 99, "roster_version": 99}
            return error_name(self.guest_line("n2", guest).get("Reserve", request, "Reserved")["code"])
        with self.signer_stopped():
            current = int(signers.field(self.net.held("status", "n2"), "version"))
            self.assertEqual([reserve(GREEDY, current + ahead) for ahead in (32, 64)], ["ok", "full"])
            self.assertEqual(reserve("roster", current + 33), "ok")

    def test_an_owner_cannot_take_over_a_request_to_join(self):
        with logins.Line(self.w, "n1") as stranger:
            stranger.get("Introduce", {"root_hash": bytes.fromhex(self.w.root_hash)}, "Documents")
            self.assertEqual(self.put(stranger, "request/join"), "ok")
        owner = self.line("n1", GREEDY)
        self.assertEqual(self.put(owner, "request/join", expires_ms=int(time.time() * 1000) + 60000), "ok")
        self.assertEqual(self.delete(owner, "request/join"), "identity")
        self.assertIn("request/join", self.net.items("request/"))

    def test_an_owner_leaves_space_for_the_collateral_of_others(self):
        """Anybody can make the certificates of a product that this release does not know, under a root of their own."""
        ca, chips = pki.Ca("nobody"), itertools.count(1)

        def send(line):
            made = amd.snp(ca, bytes(64), bytes(48), product="Future", chip=next(chips).to_bytes(8, "little"))
            parts = {name: data for name, data in made.items() if name != "report.bin"}
            parts |= {f"padding-{number}": bytes(125000) for number in range(4)}
            item = {"format": "snp", "parts": [{"name": name, "data": data} for name, data in parts.items()]}
            outcome, = line.get("Collateral", {"items": [item]}, "CollateralTaken")["outcomes"]
            return error_name(outcome["code"])
        greedy = self.line("n1", GREEDY)
        count, refusal = next((count, outcome) for count in range(1000) if (outcome := send(greedy)) != "ok")
        self.assertEqual([send(self.line("n1", role)) for role in (OTHER, "roster")], ["ok", "ok"])
        self.assertEqual((count, refusal), (33, "quota"))
        self.w.localnet("stop", "n1")
        self.w.localnet("start", "n1")
        self.assertEqual(send(self.line("n1", GREEDY)), "quota")


class Removals(Case):
    """A stored status of release 0.3 has the withdrawals that owners asked for, under ids that they could choose."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.greedy = public(logins.key_of(cls.w, GREEDY)).hex()

    def id_of(self, role, name):
        return walk.secret_name_id(self.w.domain, public(logins.key_of(self.w, role)), name).hex()

    def stored(self, role, name):
        self.person(role).run("secret", "put", name, stdin=b"value")
        return self.id_of(role, name)

    def remove(self, role, name):
        self.person(role).run("secret", "rm", name, "--yes")
        self.assertNotIn(name, self.person(role).run("secret", "list").out)

    def publish_rows(self, rows, count):
        """Publishes a status with these withdrawals, (id, owner). Its text is full, and it has `count` parts."""
        texts = [f"enfilade: part/v1\nrevoked: {number}/{count}\n" for number in range(count)]
        for id_, owner in sorted(rows):
            texts[part_of(id_, count)] += f"envelope {id_} {owner} 2\n"
        index = "enfilade: parts/v1\n" + "".join(hashlib.sha256(text.encode()).hexdigest() + "\n" for text in texts)
        listed = "".join(f"  - owner: {self.greedy}\n    envelope: {os.urandom(16).hex()}\n    least_generation: 2\n" for _ in range(24))
        with self.signer_stopped():
            text = many_devices.next_version_text(self.net.held("status")).replace("withdrawn: []\n", "withdrawn:\n" + listed)
            text = text.replace("\ndocuments:\n", f"\n# more-in-parts: {hashlib.sha256(index.encode()).hexdigest()}\ndocuments:\n")
            for node in self.w.entries:
                self.assertEqual(self.line(node, "status").publish(many_devices.sign(self.w, "status", text), index, *texts)[0], "ok")

    def test_chosen_names_block_no_removal_and_no_revocation(self):
        """Making 4,096 ids collide that closely takes too long, so the rows of the fullest parts have one id and many owners."""
        taken = {part_of(device, 64) for device in ("left", "right")}
        crowded = next(name for name in (f"shop/{number}" for number in itertools.count()) if part_of(self.id_of(OTHER, name), 64) not in taken)
        owners = [os.urandom(32).hex() for _ in range(PART_ROWS_MAX)]
        rows = [(id_, self.greedy) for id_ in itertools.islice(colliding_ids("right", 64), PART_ROWS_MAX)]
        rows += [(id_, owner) for id_ in (self.stored(OTHER, crowded), next(colliding_ids("left"))) for owner in owners]
        self.publish_rows(rows, 64)

        with self.subTest("revocations"):
            for device in ("left", "right"):
                self.person("status").run("document", "status", "--revoke-device", device)
                self.assertIn("revoked", self.w.run("open", "unlock", config=self.config_of(device), code=3).err)
        with self.subTest("a removal in a full part"):
            self.remove(OTHER, crowded)

    def config_of(self, device):
        self.w.config(device).write_text(self.w.config().read_text().replace("web-1", device).replace("state: state", f"state: {device}"))
        return device


if __name__ == "__main__":
    unittest.main(verbosity=2)
