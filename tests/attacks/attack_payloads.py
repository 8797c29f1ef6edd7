#!/usr/bin/python3
# attack_payloads: large values with wrong uploads, damaged and lost copies, exceeded quotas, and archives that try to leave their directory.
import hashlib
import io
import os
import re
import shutil
import tarfile
import time
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import serialization

import guest_visits
import logins
import many_devices
import testnet
from enfilade_ref import walk
from world import until

CHUNK = 512 * 1024
QUOTA = (1 << 30) // 16


def archive(*members):
    """Each member is (name, type, link target). The archive is too long for an envelope."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.GNU_FORMAT) as tar:
        for name, kind, target in (("filler", tarfile.REGTYPE, ""), *members):
            info = tarfile.TarInfo(name)
            info.type, info.linkname, info.mode = kind, target, 0o6777
            info.size = 300000 if kind == tarfile.REGTYPE else 0
            tar.addfile(info, io.BytesIO(bytes(info.size)))
    return out.getvalue()


class Payloads(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("payloads", 4, mirrors=False, owners=("dba", "other"), limits={"store_gib": 1})
        cls.addClassCleanup(w.close)
        cls.owner = logins.key_of(w, "owner-dba")
        text = re.sub(r"(?m)^(owners|payload):.*\n(?: .*\n)*", "", w.config().read_text())
        w.config().write_text(text + f'owners: [{{prefix: shop/, owner: "{w.owner}"}}]\nspread: no\n')
        guest_visits.ca(w).mkdir()
        evidence = w.tool(guest_visits.ATTESTER, "reference", guest_visits.ca(w), "snp").strip()
        w.publish(w.sign_policy(testnet.gate_and_final(f"{{{evidence}}}", f"{{{evidence}}}"), "guests", ["visit"]))
        w.new_status()
        w.localnet("start")

    def line(self, node, key=None):
        line = self.enterContext(logins.Line(self.w, node))
        line.log_in(key or self.owner)
        return line

    def device_line(self, node):
        folder = self.w.net / "devices/web-1"
        certificate = x509.load_pem_x509_certificate((folder / "device.pem").read_bytes())
        key = serialization.load_pem_private_key((folder / "device.key").read_bytes(), None)
        return self.enterContext(logins.Line(self.w, node, certificate=(certificate, key)))

    def seal(self, name, value, version=1, **how):
        """Returns the signed envelope and its payload."""
        w, id_ = self.w, walk.secret_name_id(self.w.domain, logins.public(self.owner), name).hex()
        (w.dir / "sealed").mkdir(exist_ok=True)
        (w.dir / "sealed/envelope").unlink(missing_ok=True)
        w.seal("--payload", w.dir / "sealed", secret=value, id_=id_, generation=version, out=w.dir / "sealed/envelope", **how)
        text = (w.dir / "sealed/envelope").read_text().split("\n\n")[0].replace("\nissued: ", f"\n# secret-name: {name}\nissued: ") + "\n"
        return testnet.signer(w.owner_key, f"{w.domain}/owner/dba")(text), (w.dir / f"sealed/{id_}-{version}.payload").read_bytes()

    def holders(self, payload):
        digest = hashlib.sha256(payload).digest()
        return ["c1", *sorted(self.w.nodes, key=lambda node: walk.payload_holder_rank(digest, node))[:2]]

    def file(self, node, payload, key=None):
        name = f"{logins.public(key or self.owner).hex()}-{hashlib.sha256(payload).hexdigest()}-{len(payload)}"
        return self.w.state(node) / "payloads" / name

    def having(self, payload):
        return {node for node in self.w.entries if self.file(node, payload).exists()}

    def upload(self, node, payload, key=None, sent=None):
        """Returns the name of the last answer."""
        line, sent = self.line(node, key), sent or payload
        put = {"hash": hashlib.sha256(payload).digest(), "length": len(payload)}
        return [line.ask("PayloadPut", put | {"offset": at, "data": sent[at:at + CHUNK]})[0] for at in range(0, len(sent), CHUNK)][-1]

    def store(self, name, value, version=1, nodes=None, **how):
        envelope, payload = self.seal(name, value, version, **how)
        for node in nodes or self.holders(payload):
            self.assertEqual(self.upload(node, payload), "Payload")
        for node in self.w.entries:
            self.assertEqual(self.line(node).publish(envelope), ["ok"])
        return hashlib.sha256(envelope.split("\n\n")[0].encode() + b"\n").digest(), payload

    def open(self, name, *options, code=0):
        return self.w.run("open", name, *options, config="client", code=code)

    def test_only_owners_upload_and_only_workloads_and_readers_download(self):
        value = os.urandom(400000).hex()
        envelope_hash, payload = self.store("shop/rights", value)
        self.assertEqual(self.open("shop/rights").out, value)
        self.assertEqual(self.upload("c1", b"x", logins.key_of(self.w, "root-a")), "refused")
        get = {"envelope_hash": envelope_hash, "offset": 5, "length": 10}
        self.assertEqual(self.line("c1").ask("PayloadGet", get)[0], "Payload")  # for `recover export`
        guest = self.enterContext(logins.Line(self.w, "c1"))
        public_hash, _ = self.store("shop/public", value, operation="visit", policy=self.w.served / "policy-guests.note")
        self.assertEqual([guest.ask("PayloadGet", get | {"envelope_hash": one})[0] for one in (envelope_hash, public_hash)],
                         ["not-found", "Payload"])
        device = self.device_line("c1")
        self.assertEqual(device.get("PayloadGet", get, "Payload"), {"stored": len(payload), "data": payload[5:15]})
        wrong = [({"offset": len(payload) - 9}, "format"), ({"offset": 2 ** 64 - 5}, "format"), ({"length": CHUNK + 1}, "format"),
                 ({"envelope_hash": b"short"}, "format"), ({"envelope_hash": hashlib.sha256(payload).digest()}, "not-found")]
        self.assertEqual([device.ask("PayloadGet", get | change)[0] for change, _ in wrong], [error for _, error in wrong])
        self.assertEqual(device.ask("PayloadPut", {"hash": envelope_hash, "length": 1, "data": b"x"})[0], "refused")

    def test_wrong_uploads(self):
        payload, line = os.urandom(CHUNK + 100), self.line("n1")
        self.assertEqual(self.upload("n1", payload, sent=payload[:-1] + bytes([payload[-1] ^ 1])), "payload")
        self.assertEqual(list(self.file("n1", payload).parent.glob(self.file("n1", payload).name + "*")), [])
        put = {"hash": hashlib.sha256(payload).digest(), "length": len(payload), "data": payload[:100]}
        for change in ({"hash": b"short"}, {"data": b""}, {"length": 99}, {"offset": 2 ** 64 - 1}, {"offset": len(payload) - 99}):
            self.assertEqual(line.ask("PayloadPut", put | change)[0], "format")
        stored = [line.get("PayloadPut", put | {"offset": offset}, "Payload")["stored"] for offset in (100, 0, 0, 300)]
        self.assertEqual(stored, [0, 100, 100, 100], "a gap or a repetition writes nothing")
        line.get("PayloadPut", put | {"offset": 100, "data": payload[100:]}, "Payload")
        self.assertEqual(line.get("PayloadPut", put | {"data": b"other"}, "Payload")["stored"], len(payload))
        self.assertEqual(self.file("n1", payload).read_bytes(), payload)

    def test_quota_of_one_owner_does_not_affect_another(self):
        other, own = self.line("n4", logins.key_of(self.w, "owner-other")), self.line("n4")

        def announce(line, length):
            return line.ask("PayloadPut", {"hash": os.urandom(32), "length": length, "data": b"x"})[0]
        self.assertEqual([announce(other, length) for length in (2 ** 64 - 1, QUOTA + 1, QUOTA // 2, QUOTA // 2, 2)],
                         ["quota", "quota", "Payload", "Payload", "quota"])
        self.assertEqual(announce(own, 1000), "Payload")

    def test_upload_by_another_owner_is_not_served(self):
        envelope, payload = self.seal("shop/foreign", os.urandom(300000))
        self.assertEqual(self.upload("c1", payload, logins.key_of(self.w, "owner-other")), "Payload")
        for node in self.w.entries:
            self.line(node).publish(envelope)
        self.assertIn("no node delivered the secret's payload (c1: it has no copy", self.open("shop/foreign", code=4).err)

    def test_damaged_copies_are_skipped_and_never_delivered(self):
        value = os.urandom(400000).hex()
        _, payload = self.store("shop/damaged", value)
        *first, last = self.holders(payload)
        for node in first:
            self.file(node, payload).write_bytes(payload[:-1] + bytes([payload[-1] ^ 1]))
        self.assertEqual(self.open("shop/damaged").out, value)
        until(lambda: all(self.file(node, payload).read_bytes() == payload for node in first), 60, "the holders have replaced their copies")
        for node in (*first, last):
            self.file(node, payload).write_bytes(bytes(len(payload)))
        done = self.open("shop/damaged", code=4)
        self.assertEqual(done.out, "")
        self.assertIn("its copy does not have the hash", done.err)
        until(lambda: self.upload(last, payload) and self.file(last, payload).read_bytes() == payload, 60, "an upload replaces a damaged copy")
        self.assertEqual(self.open("shop/damaged").out, value)

    def test_holders_copy_what_they_lack(self):
        _, payload = self.store("shop/copied", os.urandom(3 * CHUNK), nodes=["n4"])
        wanted = {"n4", *self.holders(payload)}
        until(lambda: self.having(payload) == wanted, 15, "the holders have copied it")
        self.w.localnet("kill", "c1")
        shutil.rmtree(self.w.state("c1") / "payloads")
        self.w.localnet("start", "c1")
        until(lambda: self.having(payload) == wanted, 30, "the server has copied it again")
        self.assertEqual(self.file("c1", payload).read_bytes(), payload)

    def test_unreferenced_payloads_are_deleted_and_withdrawn_ones_are_not(self):
        w, value = self.w, os.urandom(200000).hex()
        w.localnet("stop", "c1")
        w.localnet("start", "c1", env=w.shifted)
        old_hash, old = self.store("shop/withdrawn", os.urandom(300000), nodes=["n4"])
        until(lambda: self.having(old) == {"n4", *self.holders(old)}, 15, "the holders have read the envelope")
        os.utime(self.file("n4", old), (time.time() - 2 * testnet.DAY,) * 2)  # n4 may not have read it yet
        _, new = self.store("shop/withdrawn", value, version=2)
        abandoned, recent = os.urandom(1000), os.urandom(1000)
        for payload in (abandoned, recent):
            self.upload("c1", payload)
        for payload in (abandoned, new):
            os.utime(self.file("c1", payload), (time.time() - 2 * testnet.DAY,) * 2)
        id_ = walk.secret_name_id(w.domain, logins.public(self.owner), "shop/withdrawn").hex()
        row = f'withdrawn:\n  - {{owner: {logins.public(self.owner).hex()}, envelope: "{id_}", least_generation: 2}}\n'
        text = re.sub(r"(?m)^withdrawn:.*\n", "", many_devices.next_version_text((w.served / "status.note").read_text())) + row
        self.assertEqual(self.line("c1").publish(many_devices.sign(w, "status", text)), ["ok"])
        self.assertEqual(self.device_line("c1").ask("PayloadGet", {"envelope_hash": old_hash, "length": 1})[0], "not-found")
        os.utime(self.file("c1", recent), (time.time() + testnet.DAY,) * 2)
        self.assertEqual(self.having(abandoned), {"c1"}, "the server has not run for a day")
        w.jump(testnet.DAY + 60)
        until(lambda: not self.having(abandoned), 15, "it is deleted")
        w.localnet("stop", "c1")
        w.jump(-w.ahead_s)
        w.localnet("start", "c1")
        self.assertEqual(self.having(old), {"n4", *self.holders(old)}, "the status key deletes nothing")
        self.assertEqual((self.having(new), self.having(recent)), (set(self.holders(new)), {"c1"}))
        self.assertEqual(self.open("shop/withdrawn").out, value)

    def test_archives_stay_in_their_directory(self):
        home = self.w.dir / "unpacking"
        (home / "outside").mkdir(parents=True)
        (home / "outside/file").write_text("untouched")
        refused = [[("../../outside/file", tarfile.REGTYPE, "")], [("pipe", tarfile.FIFOTYPE, "")],
                   [("link", tarfile.SYMTYPE, str(home / "outside")), ("link/file", tarfile.REGTYPE, "")],
                   [("link", tarfile.SYMTYPE, "../../outside/file")], [("hard", tarfile.LNKTYPE, "../../outside/file")]]
        for version, members in enumerate(refused, 1):
            with self.subTest(members):
                self.store("shop/archive", archive(*members), version)
                self.assertNotEqual(self.w.enfilade("open", "shop/archive", "--to", home / "new").code, 0)
                self.assertEqual(sorted(str(path.relative_to(home)) for path in home.rglob("*")), ["outside", "outside/file"])
        self.store("shop/archive", archive((".", tarfile.DIRTYPE, ""), (str(home / "outside/file"), tarfile.REGTYPE, "")), 9)
        self.open("shop/archive", "--to", home / "new")
        self.assertEqual({path.stat().st_mode & 0o7777 for path in (home / "new", *(home / "new").rglob("*"))}, {0o700})
        self.assertEqual((home / "outside/file").read_text(), "untouched")


if __name__ == "__main__":
    unittest.main(verbosity=2)
