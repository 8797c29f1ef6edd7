#!/usr/bin/python3
# owner_quota_test: the envelopes that a device may send to a node are limited in bytes for each owner, not by the number of owners.
import base64
import hashlib
import unittest

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ed25519

import many_envelopes
import replicas
import testnet
import world
from enfilade_ref import proto, wire

OWNERS, PER_POLICY = 1040, 16
SHARE = 64 << 20  # of one owner, with store_gib: 1
PAYLOAD = bytes(250_000)


class Owner:
    def __init__(self, number):
        self.name, self.key = f"year.example/owner/o{number}", ed25519.Ed25519PrivateKey.generate()
        self.public = self.key.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)
        self.id = hashlib.sha256(f"{self.name}\n\x01".encode() + self.public).digest()[:4]
        self.vkey = f"{self.name}+{self.id.hex()}+" + base64.b64encode(b"\x01" + self.public).decode()
        self.policy = f"p{number // PER_POLICY}"

    def sign(self, text):
        return f"{text}\n— {self.name} {base64.b64encode(self.id + self.key.sign(text.encode())).decode()}\n"


class Senders(unittest.TestCase):
    def setUp(self):
        self.w = testnet.Network("senders", fake_clock=True)
        self.addCleanup(self.w.close)
        self.copied = h = many_envelopes.Copies(self.w)
        self.owners = [Owner(i) for i in range(OWNERS)]
        sign, head, _, rest = h.signer(h.policy_signers[0]), *h.policy_text.partition("\nowners: ")
        for some in (self.owners[at:at + PER_POLICY] for at in range(0, OWNERS, PER_POLICY)):
            text = f"{head}\nowners: [{', '.join(owner.vkey for owner in some)}]\n" + rest.partition("\n")[2]
            (self.w.net / f"config/policy-{some[0].policy}.note").write_text(sign(many_envelopes.with_fields(text, name=some[0].policy)))
        settings = self.w.net / "nodes/c1/node.yaml"
        settings.write_text(settings.read_text().replace("limits: {", "limits: {store_gib: 1, "))
        self.w.localnet("start")
        replicas.Replicas(self.w).await_caught_up()  # A new configuration server answers no workload before that.
        self.w.localnet("stop", *self.w.nodes)
        self.line = world.Line(self.w, "c1")
        self.addCleanup(self.line.close)

    def envelope(self, owner, number, **values):
        return owner.sign(many_envelopes.with_fields(self.copied.text, id=many_envelopes.name_of(number), owner=owner.public.hex(),
                                                     policy=owner.policy, **values))

    def send(self, notes, number):
        """-> whether the node then hands out the envelope with this number"""
        if notes:
            self.line.socket.sendall(wire.frame("Documents", {"notes": [{"text": note.encode()} for note in notes]}))
        self.line.socket.sendall(wire.frame("GetDocuments", {"wants": [{"type": "envelope", "name": many_envelopes.name_of(number)}]}))
        answer = self.line.read(int.from_bytes(self.line.read(4), "big"))
        assert answer[0] == 0x05, f"the answer is not Documents, but {answer.hex()}"
        return len(proto.unpack("Documents", answer[1:]).get("notes", [])) == 1

    def test_story(self):
        for at in range(0, OWNERS, 52):
            self.assertTrue(self.send([self.envelope(self.owners[i], i) for i in range(at, at + 52)], at + 51), f"owner {at + 51}")
        self.assertTrue(self.send([], 0), "the first owner has made room")

        stranger = Owner(0)
        self.assertFalse(self.send([self.envelope(stranger, OWNERS)], OWNERS), "no policy names its owner")

        large = {"payload": base64.b64encode(PAYLOAD).decode(), "payload_length": len(PAYLOAD),
                 "payload_hash": hashlib.sha256(PAYLOAD).hexdigest()}
        size, taken = len(self.envelope(self.owners[0], 0, **large)), 0
        while taken * size < 2 * SHARE and self.send([self.envelope(self.owners[0], 2000 + taken + i, **large) for i in range(4)], 2003 + taken):
            taken += 4
        self.assertGreater(taken + 5, SHARE // size)
        self.assertLess(taken * size, 1.5 * SHARE, "only what is on its way to the disk may come on top")
        self.assertIn("its owner's envelopes have used their 64 MiB", self.w.enfilade("network", "status").out)
        self.assertTrue(self.send([self.envelope(self.owners[1], 1999, **large)], 1999), "another owner goes on")


if __name__ == "__main__":
    unittest.main()
