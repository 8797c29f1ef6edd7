# transfer: the hashes and keys with which tokens pass a share to a successor.
"""The field lists are those of common/walk/repair_context.h."""
import collections
import itertools

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from enfilade_ref import th as hashing
from enfilade_ref import mlkem, walk, wrap

SHARE, SUMMAND, SUM = 1, 2, 3  # the kinds of parcels
End = collections.namedtuple("End", "slot node seal mlkem")  # with its public keys
Route = collections.namedtuple("Route", "tag_profile repair_hash is_hybrid kind sender receiver")


def fingerprint(network, node, seal, mlkem_hash=b""):
    return hashing.th("party", network, node, seal, mlkem_hash)[:16]


def repair(subject, replaced, is_hybrid, successor, helpers):
    """subject: the context of the repaired slot in the tag profile. helpers: (slot, fingerprint) of each."""
    return hashing.th("repair", subject, replaced, int(is_hybrid), successor, *itertools.chain(*helpers))


def attempt(nonces):
    return hashing.th("attempt", *nonces)


def parcel_key(route, key, point, context):
    """key and point: the two seal keys, either way round."""
    derived = wrap.derive(route.tag_profile, key, point, context)
    return derived if route.kind == SHARE else walk.lock(derived, route.sender.node, route.receiver.node)


def parcel_context(route, nonce):
    return hashing.th("parcel", route.repair_hash, route.kind, route.sender.slot, route.receiver.slot, nonce)


def parcel_make(route, key, nonce, value, coins=None):
    """key: the sender's seal key. A hybrid parcel needs coins, which are 32 random bytes."""
    context, ciphertext, receiver = parcel_context(route, nonce), b"", route.receiver
    if route.is_hybrid:
        ciphertext, shared = mlkem.encapsulate(receiver.mlkem, coins)
        context = mlkem.hybrid_context(context, shared, ciphertext, receiver.mlkem, route.sender.seal, receiver.seal)
    return {"nonce": nonce, "wrapped": wrap.keywrap(parcel_key(route, key, receiver.seal, context), value), "encapsulated": ciphertext}


def parcel_open(route, key, parcel, seed=None):
    """key: the receiver's seal key. A hybrid parcel needs the seed of the receiver's ML-KEM key."""
    context = parcel_context(route, parcel["nonce"])
    if route.is_hybrid:
        context = mlkem.context_of_recipient(context, seed, parcel["encapsulated"], route.sender.seal, route.receiver.seal)
    return wrap.keyunwrap(parcel_key(route, key, route.sender.seal, context), parcel["wrapped"])


def reseal_point(repair_hash):
    """The point R of a share that was moved."""
    for counter in itertools.count():
        try:
            key = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), b"\x02" + hashing.th("reseal", repair_hash, counter))
        except ValueError:
            continue
        return key.public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
