# walk: who hashes what: every hash and key of the protocol that has more than one field.
"""The field lists are those of common/walk/context.h. Names are str, integers int, hashes and points bytes."""
import hmac

from enfilade_ref import th as hashing
from enfilade_ref import wrap
from enfilade_ref.refuse import need

STAGE_MAX = 15
SLOT_MAX = 16


def eid(session_point):
    return wrap.point_spki_hash(session_point)


def sid(network, eid_hash, client_key_hash, client_nonce, chain_hash):
    return hashing.th("sid", network, eid_hash, client_key_hash, client_nonce, chain_hash)


def committee(author, mirror):
    """The mirrors of least rank may confirm the author's log."""
    return hashing.th("committee", author, mirror)


def overlay(cycle, node):
    return hashing.th("overlay", cycle, node)


def hello(network, node, to, nonce):
    return hashing.th("hello", network, node, to, nonce)


def frontier(node, size, root):
    return hashing.th("frontier", node, size, root)


def walk_id(sid_hash, position=0):
    """position: of the secret's envelope in the chain."""
    whole = hashing.th("walk", sid_hash)
    return whole[:15] + bytes([whole[15] ^ position])


def bind(sid_hash, node, kem_hash, stage, slot, nonce, exporter, client_leaf_hash, server_key_hash, prev):
    return hashing.th512("bind", sid_hash, node, kem_hash, stage, slot, nonce, exporter, client_leaf_hash,
                         server_key_hash, prev)


def walk_bind(sid_hash, node, kem_hash, stage, slot, nonce, exporter, client_leaf_hash, server_key_hash):
    """Counts only under a policy with `quotes: per_walk`."""
    return hashing.th512("walk-bind", sid_hash, node, kem_hash, stage, slot, nonce, exporter, client_leaf_hash, server_key_hash)


def bindings(binds):
    """The report data of a quote that several members share."""
    return hashing.th512("bindings", *binds)


def other_secrets(ids):
    """How an approval's comment begins if the chain has further envelopes, which have these ids."""
    return "secrets " + hashing.th("other-secrets", *ids).hex()


def prevhash(link_hashes):
    """SHA-256 of each link body, by stage, then slot; none at stage 1."""
    return hashing.th("prev", *link_hashes)


def share_context(profile, network, owner, policy_name, envelope_id, generation, stage, slot, pin=b"", bound=None):
    """pin: the stage's pin hash, if it has one. bound: (operation, template name or ""), if the shares are bound to them."""
    if bound is not None:
        operation, template = bound
        return hashing.th("template-share", profile, network, owner, policy_name, envelope_id, generation, stage, slot,
                          operation, template, pin)
    if pin:
        return hashing.th("pinned-share", profile, network, owner, policy_name, envelope_id, generation, stage, slot, pin)
    return hashing.th("share", profile, network, owner, policy_name, envelope_id, generation, stage, slot)


def pin_hash(pin):
    """pin: a stage's list of {format, claim, value}. Empty for a stage without one."""
    return hashing.th("pin", *[item[key] for item in pin for key in ("format", "claim", "value")]) if pin else b""


def pin_list(items):
    """The value that a pin has for a claim that is a list of texts."""
    return hashing.th("pin-list", *items).hex()


def key_id(network, owner, policy_name, envelope_id, use):
    """The CKA_ID of a token key. use: "sign" or "decrypt"."""
    return hashing.th("key", network, owner, policy_name, envelope_id, use)


def key_weakest(key_id_hash, template):
    """The CKA_ID of the rule that no weaker template may use that key."""
    return hashing.th("key-weakest", key_id_hash, template)


def signature_context(ctx_session):
    return hashing.th("signature", ctx_session)


def signature_cover(profile, key, point, ctx_session, node):
    """The key that a token key's signature is wrapped under. key and point: E and kem, either way round."""
    return lock(wrap.derive(profile, key, point, signature_context(ctx_session)), node, node)


def request_id(sid_hash, stage_name, device, reason):
    """What an approver types to name a request."""
    return hashing.th("request-id", sid_hash, stage_name, device, reason)[:8].hex()


def commit_evidence(salt, evidence):
    """Entry.evidence. evidence: the data of each Evidence in the Attest."""
    return hashing.th("commit-evidence", salt, *evidence)


def commit_subject(salt, device_id, key_hash):
    return hashing.th("commit-subject", salt, device_id, key_hash)


def commit_secret(salt, owner, envelope_id):
    return hashing.th("commit-secret", salt, owner, envelope_id)


def commitment(envelope_id, generation, stage, slot, share, salt):
    return hashing.th("commitment", envelope_id, generation, stage, slot, share, salt)


def tag_context(profile, sid_hash, a, b, link_hash):
    return hashing.th("tag", profile, sid_hash, a, b, link_hash)


def lock_plain(a, node):
    return hashing.th("lock", a, node)


def lock(tag, a, node):
    return wrap.aes_cbc_zero_iv(tag, lock_plain(a, node))


def session_context(profile, node, kem_hash, stage, slot, sid_hash, prev, locks):
    """locks: in slot order of the previous stage."""
    return hashing.th("session", profile, node, kem_hash, stage, slot, sid_hash, prev, *locks)


def dek_salt(envelope_id, generation):
    return hashing.th("dek-salt", envelope_id, generation)


def held_digest(text_hash, signatures):
    """Names a note that a client has. `signatures` is everything after its text."""
    return hashing.th("held", text_hash, signatures)


def secret_name_id(network, owner, name):
    return hashing.th("secret-name", network, owner, name)[:16]


def payload_holder_rank(payload_hash, node):
    return hashing.th("payload-holder", payload_hash, node)


def payload_aad(owner, envelope_id, generation):
    return hashing.th("payload", owner, envelope_id, generation)


def dek(envelope_id, generation, stage_secrets):
    need(1 <= len(stage_secrets) <= STAGE_MAX and all(len(s) == 32 for s in stage_secrets), "shares", "stage secrets")
    prk = wrap.hkdf_extract(dek_salt(envelope_id, generation), b"".join(stage_secrets))
    return wrap.hkdf_expand(prk, b"enfilade/v1/dek", 32)


def dek_commitment(dek_key):
    return wrap.hkdf_expand(dek_key, b"enfilade/v1/commit", 32)


def payload_key(dek_key):
    return wrap.hkdf_expand(dek_key, b"enfilade/v1/payload", 32)


def template_key(made):
    """Wraps the data key. made: what dek() makes of the secrets of one template's stages."""
    return wrap.hkdf_expand(made, b"enfilade/v1/template", 32)


def seal_share(profile, seal_point, scalar, context, share, salt):
    """The sealer's side: (R, sealed) for one member."""
    r = wrap.key_from_scalar(scalar)
    return wrap.key_point(r), wrap.keywrap(wrap.derive(profile, r, seal_point, context), share + salt)


def check_commitment(expected, envelope_id, generation, stage, slot, share_and_salt):
    need(len(share_and_salt) == 64, "format", "share and salt are 64 bytes")
    made = commitment(envelope_id, generation, stage, slot, share_and_salt[:32], share_and_salt[32:])
    need(hmac.compare_digest(made, expected), "commitment", "the share does not match its commitment")
    return share_and_salt[:32]
