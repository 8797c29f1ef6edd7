"""owner: what a thief of the owner key can get past templates, pins, approvals and the binding of a token key.

The attacker owns the network, an enrolled device with a TEE that runs an image of his own, and the owner key. He signs
any envelope, bound or unbound, and gives it to a node that never saw the original. The policy role is honest.
Its policy `pol` has two templates: anybody passes `routine`, and `guarded` needs an approval. The approver approves
every session of the honest workload, and one request of the attacker's: to sign the digest `harmless`.

- A share that was sealed for `guarded` under "share" or "pinned-share" opens under `routine`.
  Under "template-share" it does not, provided that the node hashes the template that it enforced.
- A token key without a weakest template signs and decrypts under `routine`. One that is bound to `guarded` does not,
  provided that the binding comes from the token and that a policy without that template is refused.
- A bound share also keeps its operation, and stays closed when its policy gains templates. A token key is not bound to
  an operation: its approvers must read the envelope's id and the input.
- A pin holds only if it is both in the share's context and compared with evidence for this session.
- An approval must name the session, the stage and an approver other than the requester, and the session the input.

Limits: one node and one stage for each template (walk.py has the order of stages); no time, quotas or standing approvals.
"""
from clauses import Clauses, att, attacker
from formulas import FIXED, th

FLAGS = {
    "OWNER": "stolen",       # kept: only the victim's envelopes carry the owner's signature
    "SEALED": "bound",       # unbound: the victim's envelopes are stored data without "template-share"
    "TEMPLATE": "enforced",  # in "template-share": the one that the node enforced; claimed: any that the envelope says; none
    "OPERATION": "on",       # off: not in "template-share"
    "DRILL": "refused",      # approved: the approver says yes to every request for the operation `drill`
    "PIN": "on",             # unhashed: not in the share's context; unchecked: not compared; unbound: any session's evidence
    "WEAKEST": "token",      # where the node reads a key's weakest template: token; envelope; none: the key is not bound
    "UNKNOWN": "refused",    # allowed: a key is used under a policy version that lacks its weakest template
    "KEYID": "whole",        # the field that the key's id lacks: policy_name, use
    "APPROVAL": "whole",     # what an approval does not name: session, stage; requester: the requester's own counts
    "INPUT": "chain",        # loose: the input is not part of the chain, so not of the sid
    "COVER": "on",           # off: a signature leaves the token as it is
    "ASK": "share",          # a key of GOALS
}
PINNED = th("pin", format=FIXED, claim=FIXED, value=["image"])
HONEST = "he(N)"
# What the attacker must not get. With "reach-", what he or the honest workload does get: the model is not vacuous.
GOALS = {
    "share": att("guardedshare"),
    "strongest": att("strictshare"),
    "grown": att("flatshare"),
    "pinned": att("pinnedshare"),
    "signature": att("sign(forged,signkey)"),
    "decryption": att("dh(sender,decryptkey)"),
    "overheard": att("sign(h(honestmessage),signkey)"),
    "misuse": att("dh(sender,signkey)"),
    "reach-routine": att("routineshare"),
    "reach-guarded": "workload(guardedshare)",
    "reach-pinned": "workload(pinnedshare)",
    "reach-signature": "workload(sign(h(honestmessage),signkey))",
    "reach-decryption": "workload(dh(sender,decryptkey))",
    "reach-approved": att("sign(harmless,signkey)"),
    "reach-stronger": "workload(sign(h(honestmessage),routinekey))",
}
OLD = {"SEALED": "unbound", "WEAKEST": "none"}
VARIANTS = [  # name, changes, whether the goal is derived
    ("unbound-share-moved-to-weaker-template", OLD, True),
    ("unbound-key-signs-under-weaker-template", {**OLD, "ASK": "signature"}, True),
    ("unbound-key-decrypts-under-weaker-template", {**OLD, "ASK": "decryption"}, True),
    ("unbound-share-owner-key-kept", {**OLD, "OWNER": "kept"}, False),
    ("unbound-key-owner-key-kept", {**OLD, "OWNER": "kept", "ASK": "signature"}, False),
    ("unbound-pin", {**OLD, "ASK": "pinned"}, False),
    ("unbound-pin-reach", {**OLD, "ASK": "reach-pinned"}, True),
    ("unbound-pin-not-in-context", {**OLD, "PIN": "unhashed", "ASK": "pinned"}, True),
    ("template", {}, False),
    ("template-reach-routine", {"ASK": "reach-routine"}, True),
    ("template-reach-guarded", {"ASK": "reach-guarded"}, True),
    ("template-unbound-envelope", {"SEALED": "unbound"}, True),
    ("template-unbound-envelope-reach", {"SEALED": "unbound", "ASK": "reach-guarded"}, True),
    ("template-not-in-context", {"TEMPLATE": "none"}, True),
    ("template-as-the-envelope-claims", {"TEMPLATE": "claimed"}, True),
    ("unbound-policy-gains-templates", {**OLD, "ASK": "grown"}, True),
    ("template-policy-gains-templates", {"ASK": "grown"}, False),
    ("unbound-share-moved-to-other-operation", {**OLD, "DRILL": "approved", "ASK": "strongest"}, True),
    ("operation", {"DRILL": "approved", "ASK": "strongest"}, False),
    ("operation-not-in-context", {"DRILL": "approved", "OPERATION": "off", "ASK": "strongest"}, True),
    ("key-under-other-operation", {"DRILL": "approved", "ASK": "signature"}, True),
    ("pin", {"ASK": "pinned"}, False),
    ("pin-reach", {"ASK": "reach-pinned"}, True),
    ("pin-not-in-context", {"PIN": "unhashed", "ASK": "pinned"}, True),
    ("pin-not-compared", {"PIN": "unchecked", "ASK": "pinned"}, True),
    ("pin-evidence-of-any-session", {"PIN": "unbound", "ASK": "pinned"}, True),
    ("key-sign", {"ASK": "signature"}, False),
    ("key-decrypt", {"ASK": "decryption"}, False),
    ("key-sign-reach", {"ASK": "reach-signature"}, True),
    ("key-decrypt-reach", {"ASK": "reach-decryption"}, True),
    ("key-reach-under-stronger-template", {"ASK": "reach-stronger"}, True),
    ("key-not-bound", {"WEAKEST": "none", "ASK": "signature"}, True),
    ("key-weakest-from-envelope", {"WEAKEST": "envelope", "ASK": "signature"}, True),
    ("key-unknown-template-allowed", {"UNKNOWN": "allowed", "ASK": "signature"}, True),
    ("key-id-without-policy", {"KEYID": "policy_name", "ASK": "signature"}, True),
    ("key-other-use", {"WEAKEST": "none", "ASK": "misuse"}, False),
    ("key-id-without-use", {"WEAKEST": "none", "KEYID": "use", "ASK": "misuse"}, True),
    ("key-cover", {"ASK": "overheard"}, False),
    ("key-without-cover", {"COVER": "off", "ASK": "overheard"}, True),
    ("approval-reach", {"ASK": "reach-approved"}, True),
    ("approval-without-session", {"APPROVAL": "session"}, True),
    ("approval-without-stage", {"APPROVAL": "stage"}, True),
    ("approval-by-requester", {"APPROVAL": "requester"}, True),
    ("approval-input-outside-chain", {"INPUT": "loose", "ASK": "signature"}, True),
]
# (policy, template, whether it asks for an approval, the templates up to this one, which the node passes to the token).
# `flat` is a version of `pol` without templates. `lax` is another policy of the same owner, with the same template names.
# `grown` had no templates when its secret was sealed. `strict` has no weaker template.
RULES = [("pol", "routine", False, ["routine"]), ("pol", "guarded", True, ["routine", "guarded"]),
         ("pol", "flat", False, []), ("lax", "guarded", False, ["routine", "guarded"]),
         ("grown", "routine", False, ["routine"]), ("strict", "guarded", True, ["guarded"])]
SHARES = [("routineshare", "pol", "routine", "none"), ("guardedshare", "pol", "guarded", "none"), ("pinnedshare", "pol", "routine", PINNED),
          ("flatshare", "grown", "flat", "none"), ("strictshare", "strict", "guarded", "none")]


def share_context(f, form, policy, envelope, operation, template, pin):
    fields = dict(profile=FIXED, network=FIXED, owner="owner(ownerkey)", policy_name=policy, envelope_id=envelope,
                  generation=FIXED, stage=FIXED, slot=FIXED)
    pin = "none" if f["PIN"] == "unhashed" else pin
    if form == "bound":
        return th("template-share", **fields, operation=operation if f["OPERATION"] == "on" else "none",
                  template="none" if f["TEMPLATE"] == "none" else template, pin=pin)
    return th("share", **fields) if pin == "none" else th("pinned-share", **fields, pin=pin)


def key_id(f, policy, envelope, use):
    fields = dict(network=FIXED, owner="owner(ownerkey)", policy_name=policy, envelope_id=envelope, use=use)
    return th("key", **{name: "none" if name == f["KEYID"] else value for name, value in fields.items()})


def session_id(f, e, device, envelope, operation, given):
    """The chain names envelope, operation and input. Which policy and template it names is left to the attacker."""
    chain = "chain(%s,%s,%s)" % (envelope, operation, given if f["INPUT"] == "chain" else "none")
    return th("sid", network=FIXED, eid="pk(%s)" % e, client_key_hash=device, client_nonce=FIXED, chain_hash=chain)


def session_context(s):
    return th("session", profile=FIXED, node="n1", kem_hash=FIXED, stage=FIXED, slot=FIXED, sid=s, prevhash=FIXED, lock=[])


def cover(e, s):
    return "cbc(kdf(dh(kem,%s),%s),%s)" % (e, th("signature", ctx_session=session_context(s)), th("lock", a="n1", node="n1"))


def kek(e, s):
    return "kdf(dh(kem,%s),%s)" % (e, session_context(s))


def approval(f, s, stage, key):
    return att("sign(approval(%s,%s),%s)" % ("none" if f["APPROVAL"] == "session" else s, "none" if f["APPROVAL"] == "stage" else stage, key))


def victim(c, f):
    """envelope(policy, id, form, operation, template, pin): the owner key signed it. kept(id, rule, key): a key in the token."""
    for name, policy, template, pin in SHARES:
        context = share_context(f, f["SEALED"], policy, "id(%s)" % name, "unlock", template, pin)
        c.knows("the victim's sealed share", "id(%s)" % name, "kw(%s,kdf(dh(r,seal),%s))" % (name, context))
        c.rule("the victim's envelope", [], ["envelope(%s,id(%s),%s,unlock,%s,%s)" % (policy, name, f["SEALED"], template, pin)])
    for key, use, weakest in (("signkey", "tosign", "guarded"), ("decryptkey", "todecrypt", "guarded"), ("routinekey", "tosign", "routine")):
        c.knows("the victim's token key", "id(%s)" % key, "pk(%s)" % key)
        name = key_id(f, "pol", "id(%s)" % key, use)
        rule = "none" if f["WEAKEST"] == "none" else th("key-weakest", key_id=name, template=weakest)
        c.rule("the victim's token key", [], ["kept(%s,%s,%s)" % (name, rule, key),
                                              "envelope(pol,id(%s),%s,unlock,guarded,none)" % (key, f["SEALED"])])
    c.rule("the holder of the owner key signs anything", [att("ownerkey")], ["envelope(P,I,L,O,T,Pin)"])


def people(c, f):
    """The approver, the TEEs, and what the honest workload does with its answers."""
    for given in ("none", "h(honestmessage)", "pk(sender)"):
        s = session_id(f, HONEST, "hdev", "I", "unlock", given)
        c.rule("the honest workload is approved and attests", [],
               [approval(f, s, "vault", "approver"), att("sign(quote(image,%s),tee)" % s)])
        for key in (kek(HONEST, s), cover(HONEST, s)):
            c.rule("the honest workload unwraps", [att("kw(M,%s)" % key)], ["workload(M)"])
    requests = [session_id(f, "E", "dev", "id(signkey)", "unlock", "harmless")]
    if f["DRILL"] == "approved":
        requests.append(session_id(f, "E", "dev", "I", "drill", "Input"))
    c.rule("the attacker's harmless requests are approved", [], [approval(f, s, "vault", "approver") for s in requests])
    c.rule("the same person approves anything for a stage that matters less", [att("S")], [approval(f, "S", "lobby", "approver")])
    c.rule("the attacker's TEE attests his own image", [att("S")], [att("sign(quote(otherimage,S),tee)")])


def admitted(f, s, asks_people, pin):
    """The lists of premises, any of which lets session s pass the stage."""
    needs = []
    if pin != "none" and f["PIN"] != "unchecked":
        needs.append(att("sign(quote(V,%s),tee)" % ("AnySession" if f["PIN"] == "unbound" else s)))
    if not asks_people:
        return [needs]
    keys = ["approver", "requester"] if f["APPROVAL"] == "requester" else ["approver"]
    return [needs + [approval(f, s, "vault", key)] for key in keys]


def release_shares(c, f, policy, template, asks_people):
    s = session_id(f, "E", "D", "I", "O", "none")
    claimed = "T" if f["TEMPLATE"] == "claimed" else template
    for form in ("unbound", "bound"):
        for pin in ("none", th("pin", format=FIXED, claim=FIXED, value=["V"])):
            sealed = att("kw(M,kdf(dh(seal,R),%s))" % share_context(f, form, policy, "I", "O", claimed, pin))
            for needs in admitted(f, s, asks_people, pin):
                c.rule("the node releases a share under %s/%s" % (policy, template),
                       ["envelope(%s,I,%s,O,%s,%s)" % (policy, form, claimed, pin), sealed, att("pk(E)")] + needs,
                       [att("kw(M,%s)" % kek("E", s))])


def use_keys(c, f, policy, template, asks_people, covered):
    """The owner can seal shares of his own for any template, so the shares of a key's envelope protect nothing."""
    is_unchecked = f["WEAKEST"] == "envelope" if covered else f["UNKNOWN"] == "allowed"
    for use, given in (("tosign", "Digest"), ("todecrypt", "pk(Point)")):
        name = key_id(f, policy, "I", use)
        for rule in ["AnyRule"] if is_unchecked else ["none"] + [th("key-weakest", key_id=name, template=t) for t in covered]:
            s = session_id(f, "E", "D", "I", "O", given)
            result = "kw(dh(Point,K),%s)" % kek("E", s)
            if use == "tosign":
                result = "kw(sign(Digest,K),%s)" % cover("E", s) if f["COVER"] == "on" else "sign(Digest,K)"
            needs = ["envelope(%s,I,L,O,%s,none)" % (policy, template), "kept(%s,%s,K)" % (name, rule), att(given), att("pk(E)")]
            for more in admitted(f, s, asks_people, "none"):
                c.rule("the token uses a key under %s/%s" % (policy, template), needs + more, [att(result)])


def model(f):
    c = Clauses("owner " + " ".join("%s=%s" % i for i in f.items()))
    attacker(c)
    c.makes("public functions", ("chain", 3), ("approval", 2), ("quote", 2))
    c.knows("names and public points", "pol", "lax", "grown", "strict", "unlock", "drill",
            "routine", "guarded", "flat", "vault", "lobby", "image", "otherimage", "dev", "hdev",
            "tosign", "todecrypt", "harmless", "forged", "h(honestmessage)", "owner(ownerkey)", "pk(seal)", "pk(kem)", "pk(r)",
            "pk(sender)", "pk(%s)" % HONEST)
    c.knows("the attacker is one of the approvers, and his device is listed as his", "requester")
    if f["OWNER"] == "stolen":
        c.knows("the owner key is stolen", "ownerkey")
    victim(c, f)
    people(c, f)
    for policy, template, asks_people, covered in RULES:
        release_shares(c, f, policy, template, asks_people)
        use_keys(c, f, policy, template, asks_people, covered)
    c.rule("asked", [GOALS[f["ASK"]]], [""])
    return c.text()
