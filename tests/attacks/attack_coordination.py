#!/usr/bin/python3
# attack_coordination: reservations, the lease and pending items, tried with the wrong keys and beyond their quotas.
import hashlib
import itertools
import os
import time
import unittest

from cryptography.hazmat.primitives.asymmetric import ed25519

import logins
import many_devices
import testnet
from logins import error_name, public
from world import until

NEWEST = 2 ** 63 - 1


def key():
    return ed25519.Ed25519PrivateKey.generate()


class Coordination(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("coordination", 1, config_server=False, mirrors=False, owners=("dba", "shop"),
                                    rules=testnet.stages(testnet.stage("gate")), sealed_to=())
        cls.addClassCleanup(w.close)
        cls.sources = (f"{w.subnet}.{number}" for number in itertools.cycle(range(30, 250)))
        cls.keys = {role: logins.key_of(w, role) for role in ("status", "roster", "owner-dba", "owner-shop")}
        cls.root = (w.served / "root.note").read_text()
        w.localnet("start")

    def line(self, who=None, source=None):
        line = self.enterContext(logins.Line(self.w, "n1", source or next(self.sources)))
        if who is None:
            line.get("Introduce", {"root_hash": bytes.fromhex(self.w.root_hash)}, "Documents")
        else:
            line.log_in(self.keys.get(who, who))
        return line

    def restart(self):
        self.w.localnet("stop", "n1")
        self.w.localnet("start", "n1")

    def set_status_keys(self, *keys):
        """Publishes the next root."""
        names = ", ".join(logins.vkey(one, f"{self.w.domain}/status") for one in keys)
        text = many_devices.next_version_text(self.root)
        head, mark, rest = text.partition("role: status")
        text = head + mark + rest[:rest.index("[") + 1] + names + rest[rest.index("]"):]
        signatures = [testnet.signer(self.w.key_file(f"root-{name}"), f"{self.w.domain}/root/{name}")(text) for name in "ab"]
        type(self).root = text + "\n" + "".join(one.partition("\n\n")[2] for one in signatures)
        self.assertEqual(self.line("roster").publish(self.root), ["ok"])

    # ---- reservations

    def reserve(self, line, version, attempt=None, **more):
        """Returns the outcome and the highest number."""
        root = int(self.root.partition("\nversion: ")[2].split()[0])
        got, fields = line.ask("Reserve", {"version": version, "attempt": attempt or os.urandom(16), "root_version": root,
                                           "roster_version": 1, **more})
        return (error_name(fields["code"]), fields["highest"]) if got == "Reserved" else (got, 0)

    def secret(self, owner="owner-dba"):
        return {"owner": public(self.keys[owner]), "id": os.urandom(16)}

    def test_a_number_is_granted_once_and_survives_a_restart(self):
        secret, attempt, line = self.secret(), os.urandom(16), self.line("owner-dba")
        self.assertEqual(self.reserve(line, 0, **secret), ("stale", 0))
        self.assertEqual(self.reserve(line, 5, attempt, **secret), ("ok", 5))
        self.restart()
        line = self.line("owner-dba")
        self.assertEqual([self.reserve(line, number, **secret) for number in (4, 5)], [("stale", 5)] * 2)
        self.assertEqual(self.reserve(line, 5, attempt, **secret), ("ok", 5))
        self.assertEqual(self.reserve(line, 6, **secret), ("ok", 6))
        self.assertEqual(self.reserve(line, 5, attempt, **secret), ("stale", 6))
        self.assertEqual(self.reserve(line, 1, **self.secret()), ("ok", 1))

    def test_of_simultaneous_requests_one_is_granted(self):
        secret, lines = self.secret(), [self.line("owner-dba") for _ in range(6)]
        for line in lines:
            line.send("Reserve", {"version": 1, "attempt": os.urandom(16), "root_version": 99, "roster_version": 1, **secret})
        self.assertEqual(sorted(error_name(line.receive()[1]["code"]) for line in lines), ["ok"] + ["stale"] * 5)

    def test_a_stored_version_counts_without_a_reservation(self):
        secret, out = self.secret(), self.w.dir / "sealed.note"
        self.w.seal(to=["gate:1:n1"], generation=7, id_=secret["id"].hex(), out=out)
        self.assertEqual(self.line("owner-dba").publish(out.read_bytes()), ["ok"])
        self.restart()
        self.assertEqual(self.reserve(self.line("owner-dba"), 7, **secret), ("stale", 7))
        self.assertEqual(self.reserve(self.line("status"), 1)[0], "stale")

    def test_nobody_reserves_for_others(self):
        for who, target in (("owner-shop", self.secret()), ("status", self.secret()), ("owner-dba", {}), ("roster", {}),
                            ("roster", self.secret("roster")), ("owner-dba", {"root_version": 99})):
            with self.subTest(who):
                self.assertIn(self.reserve(self.line(who), 1000, **target)[0], ("identity", "refused"))

    def test_a_writer_with_old_documents_or_bad_values_gets_nothing(self):
        line, secret = self.line("owner-dba"), self.secret()
        self.assertEqual(self.reserve(line, 1, root_version=0, **secret)[0], "documents")
        self.assertEqual(self.reserve(line, 1, roster_version=0, **secret)[0], "documents")
        self.assertEqual(self.reserve(line, 1, b"short", **secret)[0], "format")
        self.assertEqual(self.reserve(line, NEWEST + 1, **secret)[0], "format")
        self.assertEqual(self.reserve(line, 1, owner=secret["owner"], id=b"x")[0], "format")
        self.assertEqual(self.reserve(line, 1, **secret), ("ok", 1))

    def test_an_invited_key_cannot_use_up_the_status_numbers(self):
        guest, status = key(), self.line("status")
        self.assertEqual(self.put(self.line("owner-shop"), "change/next-root", readers=[guest]), "ok")
        line, number = self.line(guest), self.reserve(status, 0)[1] + 1
        self.assertEqual(self.reserve(line, number)[0], "identity")
        self.assertEqual(self.reserve(line, NEWEST, root_version=99)[0], "full")
        self.assertEqual(self.reserve(line, number, root_version=99), ("ok", number))
        self.assertEqual(self.reserve(status, number), ("stale", number))
        self.assertEqual(self.reserve(status, number + 1), ("ok", number + 1))

    def test_removing_a_stolen_status_key_frees_its_numbers_and_its_lease(self):
        stolen, status = key(), self.line("status")
        before = self.reserve(status, 0)[1] + 1
        self.assertEqual(self.reserve(status, before), ("ok", before))
        self.set_status_keys(self.keys["status"], stolen)
        thief = self.line(stolen)
        self.assertEqual(self.reserve(thief, before), ("stale", before))
        self.assertEqual(self.reserve(thief, NEWEST), ("ok", NEWEST))
        self.assertEqual(self.lease(thief, b"t" * 16, "thief"), ("ok", "thief"))
        self.assertEqual(self.reserve(status, before + 1), ("stale", NEWEST))
        self.set_status_keys(self.keys["status"])
        self.assertEqual(self.reserve(status, before + 1), ("ok", before + 1))
        self.assertEqual(status.get("ViewGet", {}, "View")["signer"], "")

    # ---- the lease

    def lease(self, line, holder, name, duration_ms=60000):
        got, fields = line.ask("Lease", {"holder": holder, "name": name, "duration_ms": duration_ms})
        self.left_ms = fields.get("left_ms")
        return (error_name(fields["code"]), fields["name"]) if got == "Leased" else (got, "")

    def test_one_process_has_the_lease_until_it_ends(self):
        line, a, b = self.line("status"), b"a" * 16, b"b" * 16
        self.assertIn(self.lease(self.line("roster"), a, "roster")[0], ("identity", "refused"))
        self.assertEqual(self.lease(line, a, "with space")[0], "format")
        self.assertEqual(self.lease(line, a, "one", 2 ** 64 - 1), ("ok", "one"))
        self.assertLessEqual(self.left_ms, 60000)
        self.assertEqual([self.lease(line, b, "two", duration) for duration in (1000, 0)], [("busy", "one")] * 2)
        self.assertEqual(line.get("ViewGet", {}, "View")["signer"], "one")
        self.assertEqual(self.lease(line, a, "one", 300)[0], "ok")
        until(lambda: self.lease(line, b, "two") == ("ok", "two"), 10, "the lease expires")
        self.assertEqual(self.lease(line, b, "two", 0), ("ok", ""))

    # ---- items

    def put(self, line, topic, body=b"body", readers=(), **more):
        item = {"topic": topic, "body": body, "readers": [{"hash": public(one)} for one in readers], **more}
        return error_name(line.get("ItemPut", {"item": item}, "Posted")["code"])

    def delete(self, line, topic, body=b"body"):
        got, fields = line.ask("ItemDelete", {"topic": topic, "hash": hashlib.sha256(body).digest()})
        return error_name(fields["code"]) if got == "Posted" else got

    def items(self, line, prefix):
        found, after = [], b""
        while True:
            page = line.get("ItemsGet", {"prefix": prefix, "after": after, "with_bodies": 1}, "Items")
            found, after = found + page["items"], page["next"]
            if not after:
                return found

    def topics(self, line, prefix):
        return [one["topic"] for one in self.items(line, prefix)]

    def fill(self, line, prefix, size=1):
        """Returns how many items were accepted, and the outcome of the next."""
        for count in itertools.count():
            outcome = self.put(line, f"{prefix}/{count}", bytes(size))
            if outcome != "ok":
                return count, outcome

    def test_topics_need_their_rights(self):
        lines = {who: self.line(who) for who in (None, "owner-dba", "roster")}
        for who, topic, wanted in ((None, "request/rights", "ok"), (None, "change/rights", "identity"), ("owner-dba", "change/rights", "ok"),
                                   *(("roster", bad, "format") for bad in ("", "other/x", "change/", "change//x", "change/a b"))):
            with self.subTest(who=who, topic=topic):
                self.assertEqual(self.put(lines[who], topic), wanted)

    def test_without_a_key_only_a_full_fingerprint_can_be_read(self):
        line = self.line()
        for topic in ("request/abcd", "request/abcd/keys", "request/abcde", "request/abcde/keys"):
            self.assertEqual(self.put(line, topic), "ok")
        self.assertEqual(self.topics(line, "request/abcd"), ["request/abcd", "request/abcd/keys"])
        self.assertEqual(self.topics(line, "request/abcd/"), ["request/abcd/keys"])
        self.assertEqual(self.topics(line, "request/abc"), [])
        self.assertEqual(len(self.topics(self.line("roster"), "request/abc")), 4)
        for prefix in ("", "request", "request/", "change/"):
            self.assertEqual(line.ask("ItemsGet", {"prefix": prefix})[0], "identity")

    def test_an_item_belongs_to_its_author(self):
        author, other, status = self.line("owner-dba"), self.line("owner-shop"), self.line("status")
        for topic in ("request/mine", "request/theirs"):
            self.assertEqual(self.put(author, topic, author=public(self.keys["status"])), "ok")
        for line in (other, self.line()):
            self.assertEqual(self.put(line, "request/mine", expires_ms=int(time.time() * 1000) + 60000), "ok")
            self.assertIn(self.delete(line, "request/mine"), ("identity", "refused"))
        item, = self.items(other, "request/mine")
        self.assertEqual(item["author"], public(self.keys["owner-dba"]))
        self.assertGreater(item["expires_ms"], (time.time() + 80 * testnet.DAY) * 1000)
        self.assertEqual([self.delete(author, "request/mine"), self.delete(status, "request/theirs")], ["ok", "ok"])
        self.assertEqual(self.topics(other, "request/mine") + self.topics(other, "request/theirs"), [])

    def test_only_a_status_key_marks_a_change_as_finished(self):
        guest, status, topic = key(), self.line("status"), "change/" + "f" * 32
        self.assertEqual(self.put(status, topic, readers=[guest]), "ok")
        for who, count in (("owner-dba", 2), ("roster", 2), (guest, 2), ("status", 0)):
            self.assertEqual(self.put(self.line(who), f"{topic}/finished", b""), "ok")
            self.assertEqual(len(status.get("ItemsGet", {"prefix": topic, "without_finished": 1}, "Items")["items"]), count, who)
            self.assertEqual(self.delete(status, f"{topic}/finished", b""), "ok")
        self.assertEqual(self.delete(status, topic), "ok")

    def test_an_invitation_ends_with_its_item_and_cannot_be_passed_on(self):
        guest, friend, host = key(), key(), self.line("roster")
        self.assertEqual(self.put(host, "change/invites", readers=[guest]), "ok")
        self.restart()
        line, host = self.line(guest), self.line("roster")
        self.assertEqual(self.put(line, "change/invites/signatures", readers=[friend]), "ok")
        self.assertEqual(self.put(self.line(), "request/invites", readers=[friend]), "ok")
        stranger = self.line()
        self.assertNotEqual(stranger.ask("Login", stranger.signed_login(friend))[0], "LoggedIn")
        self.assertEqual(self.put(host, "change/invites", readers=[guest], expires_ms=int(time.time() * 1000) + 1500), "ok")
        until(lambda: line.ask("ViewGet")[0] != "View", 10, "the invitation ends")
        self.assertEqual(self.topics(host, "change/invites"), ["change/invites/signatures"])
        self.assertEqual(self.put(host, "change/late", expires_ms=1), "expired")

    def test_one_address_fills_only_its_own_quota(self):
        source = next(self.sources)
        self.assertEqual(self.put(self.line(source=source), "request/flood", bytes(65537)), "too-long")
        self.assertEqual(self.fill(self.line(source=source), "request/flood", 65536), (16, "quota"))
        self.assertEqual(self.fill(self.line(source=source), "request/flood", 2), (0, "quota"))
        for number in range(7):
            self.assertEqual(self.fill(self.line(source=source), f"request/flood-{number}", 65536), (16, "quota"))
        self.assertEqual(self.fill(self.line(source=source), "request/flood-again"), (0, "quota"))
        self.assertEqual(self.fill(self.line(), "request/small"), (128, "quota"))
        self.assertEqual(self.put(self.line("roster", source), "request/flood/answer"), "ok")

    def test_guests_share_the_quota_of_their_host(self):
        guests, host, status = (key(), key()), self.line("owner-shop"), self.line("status")
        self.assertEqual(self.put(host, "change/shared", readers=guests), "ok")
        self.assertEqual(self.fill(self.line(guests[0]), "change/shared/0", 2 << 20), (3, "quota"))
        self.assertEqual(self.fill(self.line(guests[1]), "change/shared/1", 2 << 20), (0, "quota"))
        self.assertEqual(self.put(self.line("owner-dba"), "change/shared/2", bytes(2 << 20)), "ok")
        found = self.items(status, "change/shared/")  # each takes a page of its own
        self.assertEqual([one["topic"][14:] for one in found], ["0/0", "0/1", "0/2", "2"])
        digest = status.get("ViewGet", {}, "View")["items_digest"]
        self.assertEqual({self.delete(status, one["topic"], one["body"]) for one in found}, {"ok"})
        self.assertNotEqual(status.get("ViewGet", {}, "View")["items_digest"], digest)

    def test_an_owner_with_a_full_quota_does_not_block_the_guest_of_another(self):
        status = self.line("status")
        for full, other in (("owner-shop", "owner-dba"), ("owner-dba", "owner-shop")):
            guest = key()
            self.assertEqual(self.put(self.line(full), "change/two-hosts/a", readers=[guest]), "ok")
            self.assertEqual(self.fill(self.line(full), "change/two-hosts/fill")[1], "quota")
            self.assertEqual(self.put(self.line(other), "change/two-hosts/b", readers=[guest]), "ok")
            signed = self.put(self.line(guest), "change/two-hosts/b/signatures")
            self.assertEqual({self.delete(status, one["topic"], one["body"]) for one in self.items(status, "change/two-hosts/")}, {"ok"})
            self.assertEqual(signed, "ok")


if __name__ == "__main__":
    unittest.main(verbosity=2)
