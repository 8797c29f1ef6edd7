# logins: connections that log in at a node and send requests, without the product's client.
import time

from cryptography.hazmat.primitives import serialization

import guest_visits
import world
from enfilade_ref import note, wire
from enfilade_ref.refuse import error_table

READ, AUDIT, PUBLISH, OWNER, STATUS, ROLE, INVITED = (1 << bit for bit in range(7))


def key_of(w, role):
    return serialization.load_pem_private_key(w.key_file(role).read_bytes(), None)


def public(key):
    return key.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)


def vkey(key, name):
    return note.vkey_text(note.Key(name, public(key)))


def error_name(code):
    """Returns "ok" for 0."""
    return next((name for name, (number, _) in error_table().items() if number == code), "ok")


def login_text(network, key_hash, expires_ms):
    return f"enfilade: login/v1\nnetwork: {network}\nkey: {key_hash.hex()}\nexpires_ms: {expires_ms}\n".encode()


class Line(wire.Connection):
    """A connection to a node of the network w. By default it has a new self-signed certificate."""
    wait_s = wire.WAIT_S  # for each answer

    def __init__(self, w, node, source=None, certificate=None, level=world.CONNECTION_LEVEL):
        self.w = w
        super().__init__(f"{w.address(node)}:{world.PORT}", None, *(certificate or guest_visits.self_signed()), source,
                         tune=lambda context: context.set_alpn_protos([b"enfilade/%d" % level]))
        self.key_hash = wire.spki_hash(self.certificate)

    def ask(self, name, values=None):
        """Returns the answer's name and fields. The name of a Deny is that of its error, such as "refused"."""
        self.send(name, values or {})
        got, fields = self.receive(self.wait_s)
        return error_name(fields["code"]) if got == "Deny" else got, fields

    def get(self, name, values, wanted):
        got, fields = self.ask(name, values)
        assert got == wanted, f"{name}: {got} instead of {wanted}"
        return fields

    def signed_login(self, key, lifetime_s=600, network=None):
        expires_ms = int((time.time() + self.w.ahead_s + lifetime_s) * 1000)
        text = login_text(network or self.w.domain, self.key_hash, expires_ms)
        return {"key": public(key), "expires_ms": expires_ms, "signature": key.sign(text)}

    def log_in(self, key, **how):
        """Returns the rights."""
        return self.get("Login", self.signed_login(key, **how), "LoggedIn")["rights"]

    def publish(self, *notes):
        """Returns the name of each outcome."""
        texts = [{"text": one.encode() if isinstance(one, str) else one} for one in notes]
        return [error_name(one["code"]) for one in self.get("Publish", {"notes": texts}, "Published")["outcomes"]]

    def versions(self):
        """Returns {(type, name): newest version} from the node's View."""
        listed = sorted(self.get("ViewGet", {}, "View")["documents"], key=lambda one: one["version"])
        return {(one["type"], one["name"]): one["version"] for one in listed}
