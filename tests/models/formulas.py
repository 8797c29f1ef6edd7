"""formulas: every label that the product hashes under, and what the models make of it.

Fields have the names that the C code passes to th_add, in its order; a final * marks those that repeat. formulas_test.py compares
these tables with the C code and with the Python reference. The models build their terms with th(), which demands every field.
"""

SHARE = "profile network owner policy_name envelope_id generation stage slot"

# Terms of the Horn clauses.
MODELLED = {
    "sid": "network eid client_key_hash client_nonce chain_hash",
    "bind": "sid node kem_hash stage slot nonce exporter client_leaf_hash server_key_hash prevhash",
    "walk-bind": "sid node kem_hash stage slot nonce exporter client_leaf_hash server_key_hash",
    "bindings": "bind*",
    "other-secrets": "id*",
    "prev": "link_hash*",
    "tag": "profile sid a b link_hash",
    "lock": "a node",
    "session": "profile node kem_hash stage slot sid prevhash lock*",
    "signature": "ctx_session",
    "share": SHARE,
    "pinned-share": SHARE + " pin",
    "template-share": SHARE + " operation template pin",
    "pin": "format* claim* value*",
    "key": "network owner policy_name envelope_id use",
    "key-weakest": "key_id template",
    "hybrid": "ctx shared ciphertext_hash public_hash sender recipient",
    "party": "network node seal mlkem_hash",
    "repair": "subject replaced is_hybrid successor slot* helper*",
    "parcel": "repair kind from to nonce",
    "attempt": "nonces*",
    "recovery-share": "network owner policy_name id generation operation secret_name need slot name key point",
    "recovery-commitment": "ctx share",
    "recovery-contribution": "request_hash key point",
}

# Part of the protocol, so the Python reference has them, but not of the models: (fields, why not).
AFTER_SHARES = "computed from shares that are already open; the models ask whether the attacker gets a share at all"
LOG_ONLY = "a salted commitment in a log entry, on which no release depends"
SIGNED_STATEMENT = "a public statement that its author signs or logs; records.pml takes signatures as unforgeable"
NOT_MODELLED = {
    "walk": ("sid", "a name for a walk in the logs, on which no release depends"),
    "commitment": ("envelope_id generation stage slot share salt", "names the node that gave a wrong share; the salt is sealed with the share"),
    "reseal": ("repair counter", "chooses a point whose discrete logarithm nobody knows, as the models assume of every sealed share"),
    "dek-salt": ("envelope_id generation", AFTER_SHARES),
    "payload": ("owner envelope_id generation", AFTER_SHARES),
    "secret-name": ("network owner name", "an envelope's id; the models take the id and owner that a workload pins as given"),
    "pin-list": ("i*", "turns a list into one value of a pin, and the models take that value as given"),
    "payload-holder": ("hash name", "chooses the nodes that store a payload; the workload verifies its hash whoever sends it"),
    "held": ("hash signatures", "lets a server leave out a note that the client has; a server may withhold documents in every model"),
    "committee": ("author mirror", "chooses mirrors; quorum.pml holds for any choice"),
    "overlay": ("cycle node", "chooses which nodes connect to each other; the attacker owns the network in every model"),
    "hello": ("network node to nonce", "admits a replication connection; checkpoints are signed whoever carries them"),
    "frontier": ("node size root", "records the state of other logs for auditors; no release depends on it"),
    "request-id": ("subject stage device reason", "a short name that an approver types; what is signed is the whole text"),
    "repair-agreed": ("subject stage slot policy_hash replaced node profile seal", SIGNED_STATEMENT),
    "repair-verified": ("subject stage slot commitment", SIGNED_STATEMENT),
    "repair-accepted": ("agreed point sealed mlkem_ciphertext commitment commitment_slot", SIGNED_STATEMENT),
    "repair-objection": ("hash", SIGNED_STATEMENT),
    "build-id": ("name version", "names a revoked version in a status; builds.py takes the set of revoked versions as given"),
    "build-series": ("name format signer", "names a stored statement; a node compares these fields again, as in builds.py"),
    "commit-evidence": ("salt data*", LOG_ONLY),
    "commit-subject": ("salt id key_hash", LOG_ONLY),
    "commit-secret": ("salt owner id", LOG_ONLY),
}

# Labels of HKDF, which have no fields. The Python reference has them too.
KEY_DERIVATIONS = {"dek": AFTER_SHARES, "commit": AFTER_SHARES, "payload": AFTER_SHARES, "template": AFTER_SHARES}

# Only the program that computes one of these ever compares it, so neither the models nor the reference have it.
# The key is a label, or (file, label) where the protocol has the same label.
CACHE = "the key of a cache in memory"
STORE = "the key of a row in the node's own store"
LOCAL = {
    ("common/crypto/ed25519.c", "signature"): CACHE,
    "memo/chain": CACHE,
    "audit-event": "the id of an event in the feed, by which a log system discards repeats",
    "memo/crl": CACHE,
    "memo/dcap": CACHE,
    "memo/ocsp": CACHE,
    "memo/fetch": CACHE,
    "note": STORE,
    "request": STORE,
    "quota": STORE,
    "stage-quota": STORE,
    "quota-place": STORE,
    "quota-copied": STORE,
    "join-state": CACHE,
    "tpm-feed": "tells the node whether tokend has had its current documents",
    "key-fingerprint": "tells operators whether an HSM still has a key; no release depends on it",
    "list-cache": "chooses the file in which a list of secrets is cached",
    "enroll-answer": "answers a TPM credential challenge; enfilade computes it at both ends, and devices.py takes enrolment as given",
    "collateral-record": "a checksum in the node's own store",
    "issuer-keys-item": "the name under which nodes store a signer's issuer keys; the note itself is verified at each use",
    "collateral-label": "a digest that other nodes hand back unread",
}

# A change to the protocol is modelled first. Its labels are listed here until the product has them.
PLANNED = set()

FIXED = None  # as the value of a field: it is the same throughout this model, so the term leaves it out


def symbol(label):
    return "th_" + label.replace("-", "_")


def th(label, **values):
    """The term for a hash. The caller gives every field: a term, a list of terms where it repeats, or FIXED."""
    names = MODELLED[label].replace("*", "").split()
    if set(values) != set(names):
        raise ValueError("the model and the formula %s differ in: %s" % (label, " ".join(sorted(set(values) ^ set(names)))))
    terms = []
    for value in (values[name] for name in names if values[name] is not FIXED):
        terms += value if isinstance(value, list) else [value]
    return "%s_%d(%s)" % (symbol(label), len(terms), ",".join(terms))
