"""key_types: what a thief of the owner key gets from token keys of the types P-384, RSA and Ed25519.

The attacker owns the network and an enrolled device, and signs envelopes that claim any type for a key. He can make the
token compute a faulty signature. The approver sees the chain's `sign`. She approves the honest workload's sessions, and
those of the attacker's in which `sign` is the hash of the message `harmless`.

- Ed25519 signs the message, while the approver sees its hash. So the node must compare the two.
- Only the token knows a key's type, so tokend must refuse a scheme that does not fit. Otherwise an Ed25519 key signs the
  approved hash as a message.
- A faulty RSA or Ed25519 signature reveals the key, so tokend verifies a signature before it answers.
- The signature of every type leaves the token under the session's cover.

Limits: one node and one stage (owner.py has templates and the key's id). The three sizes of RSA, and the hash functions,
are not told apart. An approval covers the scheme through the session, but the approver is not shown it.
"""
from clauses import Clauses, att, attacker
from formulas import FIXED, th
from owner import HONEST, cover

FLAGS = {
    "MESSAGE": "compared",  # unchecked: `sign` need not be the hash of `message`
    "SCHEME": "token",      # envelope: the scheme only has to fit the type that the envelope claims
    "VERIFY": "on",         # off: tokend answers with whatever the token computed
    "COVER": "on",          # off: a signature leaves the token as it is
    "ASK": "forged",        # a key of GOALS
}
SCHEMES = {"p384key": ["ecdsa"], "rsakey": ["pkcs1", "pss"], "edkey": ["eddsa"]}
ALL_SCHEMES = [scheme for schemes in SCHEMES.values() for scheme in schemes]
LEAK_WHEN_FAULTY = ["rsakey", "edkey"]


def signature(key, scheme, data):
    """Ed25519 signs its input as a message. The other types encode a digest as the scheme says."""
    return "sign(%s,%s)" % (data if key == "edkey" else "encoded(%s,%s)" % (scheme, data), key)


def signatures_of(message):
    return [signature(key, scheme, message if scheme == "eddsa" else "h(%s)" % message) for key in SCHEMES for scheme in SCHEMES[key]]


# Each goal is a list of alternatives, and each of those is a list of facts that must all be derived.
GOALS = {
    "forged": [[att(one)] for one in signatures_of("forged")],
    "hash-as-message": [[att(signature("edkey", "eddsa", "h(harmless)"))]],
    "key": [[att(key)] for key in SCHEMES],
    "overheard": [[att(one)] for one in signatures_of("honestmessage")],
    "reach-workload": [["workload(%s)" % one for one in signatures_of("honestmessage")]],
    "reach-approved": [[att(one) for one in signatures_of("harmless")]],
}
VARIANTS = [  # name, changes, whether the goal is derived
    ("key-types", {}, False),
    ("key-types-reach-workload", {"ASK": "reach-workload"}, True),
    ("key-types-reach-approved", {"ASK": "reach-approved"}, True),
    ("key-types-message-not-compared", {"MESSAGE": "unchecked"}, True),
    ("key-types-scheme", {"ASK": "hash-as-message"}, False),
    ("key-types-scheme-from-envelope", {"SCHEME": "envelope", "ASK": "hash-as-message"}, True),
    ("key-types-fault", {"ASK": "key"}, False),
    ("key-types-fault-not-verified", {"VERIFY": "off", "ASK": "key"}, True),
    ("key-types-cover", {"ASK": "overheard"}, False),
    ("key-types-without-cover", {"COVER": "off", "ASK": "overheard"}, True),
]


def session_id(e, scheme, digest, message):
    chain = "chain(%s,%s,%s)" % (scheme, digest, message)
    return th("sid", network=FIXED, eid="pk(%s)" % e, client_key_hash=FIXED, client_nonce=FIXED, chain_hash=chain)


def use_key(c, f, key, scheme):
    digest, message, data = "Digest", "none", "Digest"
    if scheme == "eddsa":
        digest, message, data = "h(Message)" if f["MESSAGE"] == "compared" else "Digest", "Message", "Message"
    s = session_id("E", scheme, digest, message)
    results = [signature(key, scheme, data)]
    if f["VERIFY"] == "off" and key in LEAK_WHEN_FAULTY:
        results.append("faulty(%s)" % key)
    answers = ["kw(%s,%s)" % (result, cover("E", s)) if f["COVER"] == "on" else result for result in results]
    c.rule("the token signs with %s and %s" % (key, scheme), ["approved(%s)" % s, att("pk(E)"), att(data)], [att(one) for one in answers])


def model(f):
    c = Clauses("key_types " + " ".join("%s=%s" % i for i in f.items()))
    attacker(c)
    c.makes("public functions", ("chain", 3), ("encoded", 2))
    c.knows("names, messages and public keys", "harmless", "forged", "honestmessage", "pk(kem)", "pk(%s)" % HONEST, *ALL_SCHEMES)
    c.rule("a faulty signature reveals the key", [att("faulty(K)")], [att("K")])
    honest = session_id(HONEST, "Scheme", "h(honestmessage)", "Message")
    c.rule("the approver", [], ["approved(%s)" % honest, "approved(%s)" % session_id("E", "Scheme", "h(harmless)", "Message")])
    c.rule("the honest workload unwraps", [att("kw(M,%s)" % cover(HONEST, honest))], ["workload(M)"])
    for key, fitting in SCHEMES.items():
        for scheme in fitting if f["SCHEME"] == "token" else ALL_SCHEMES:
            use_key(c, f, key, scheme)
    for facts in GOALS[f["ASK"]]:
        c.rule("asked", facts, [""])
    return c.text()
