"""tpm_check: what the TPM check in tokend keeps from an attacker who controls every node's process.

n1 and n2 hold the shares of stages 1 and 2 of a secret under the policy `shop`, and n2 has its signing key. Their operators have consented
to the successor s. A second secret is under a policy that has no row in the TPM list. The row of `shop` has the key of the TPM `web`.
The attacker writes every request to every tokend, with any chain. He also has:

- every quote of the honest walks of `web`, in all three forms of binding, with nonces and chains of his choice;
- signed times from `web`, and its signatures on data that does not begin with the TPM's magic, both with any content;
- a TPM that only the policy `blog` admits, and the unchecked policy `guests`.

He gets no share and no signature. Each rule has a variant without it. The variants named tpm-limit show what the check cannot prevent:

- One quote for the attacker's own session is enough, at every node and stage that its list of bindings names.
- A successor that is switched off gives away the shares of all nodes that consented to it.
- One node that is switched off gives away its signing keys. The secret stays closed while another stage enforces.
- A row belongs to a policy's name. If that name ever becomes unchecked, the values that were sealed before are exposed too.

Limits: lists of bindings have two elements. Locks are left out, because an unchecked policy gives the attacker every tag. A repair only
moves shares; transfer.py covers rebuilding. tpm_list.pml covers how the list is made.
"""
from clauses import Clauses, att, attacker
from formulas import FIXED, th

FLAGS = {
    "LACKS": "nothing",   # the rule that is left out
    "OFF": "nobody",   # the tokend that does not enforce
    "GIVEN": "nothing",   # use: one quote of `web` for the attacker; unchecked: `shop` becomes unchecked; session: the workload's own key
    "FORM": "all",        # the bindings that the workload quotes: own, listed, walk
    "ASK": "anything",    # see GOALS
}
SIGNATURE, HONEST = {"ASK": "signature"}, {"GIVEN": "session", "ASK": "everything"}
VARIANTS = [  # name, changes, whether the goal is derived
    ("tpm", {}, False),
    ("tpm-reach-own-binding", {**HONEST, "FORM": "own"}, True),
    ("tpm-reach-listed-binding", {**HONEST, "FORM": "listed"}, True),
    ("tpm-reach-walk-binding", {**HONEST, "FORM": "walk"}, True),
    ("tpm-reach-successor", {**HONEST, "ASK": "repaired"}, True),
    ("tpm-reach-unchecked-policy", {"ASK": "guests"}, True),
    ("tpm-reach-other-policy", {"ASK": "blog"}, True),
    ("tpm-any-key", {"LACKS": "key"}, True),
    ("tpm-key-of-any-policy", {"LACKS": "row"}, True),
    ("tpm-signature-not-verified", {"LACKS": "signature"}, True),
    ("tpm-any-magic", {"LACKS": "magic"}, True),
    ("tpm-signed-time", {"LACKS": "type"}, True),
    ("tpm-extra-data-not-compared", {"LACKS": "data"}, True),
    ("tpm-own-binding-not-in-list", {"LACKS": "own"}, True),
    ("tpm-list-not-hashed", {"LACKS": "hash"}, True),
    ("tpm-sid-from-the-node", {"LACKS": "sid"}, True),
    ("tpm-sid-without-session-key", {"LACKS": "eid"}, True),
    ("tpm-request-without-quote", {"LACKS": "quote"}, True),
    ("tpm-no-row-is-unchecked", {"LACKS": "refusal"}, True),
    ("tpm-policy-from-the-chain", {"LACKS": "name"}, True),
    ("tpm-policy-not-in-context", {"LACKS": "context"}, True),
    ("tpm-policy-not-in-key-id", {**SIGNATURE, "LACKS": "id"}, True),
    ("tpm-only-stages-of-the-policy", {**SIGNATURE, "LACKS": "stages"}, True),
    ("tpm-repair-changes-policy", {"LACKS": "subject"}, True),
    ("tpm-one-stage-off", {"OFF": "n2", "ASK": "secret"}, False),
    ("tpm-limit-key-at-off-node", {**SIGNATURE, "OFF": "n2"}, True),
    ("tpm-limit-off-successor", {"OFF": "s", "ASK": "secret"}, True),
    ("tpm-limit-one-use", {"GIVEN": "use", "ASK": "everything"}, True),
    ("tpm-limit-unchecked-later", {"GIVEN": "unchecked", "ASK": "everything"}, True),
]
STAGES = {"n1": "st1", "n2": "st2"}
SHARES, SIGNED = [att("share(shop,st1)"), att("share(shop,st2)")], att("result(C)")
GOALS = {  # any one of the lists, with all of its terms
    "anything": [[SHARES[0]], [SHARES[1]], [att("share(removed,S)")], [SIGNED]],
    "everything": [SHARES + [SIGNED]],
    "secret": [SHARES],
    "signature": [[SIGNED]],
    "repaired": [["answered(s,share(shop,st1),he(N))"]],
    "guests": [[att("share(guests,st1)")]],
    "blog": [[att("share(blog,st1)")]],
}


def sid(f, key, chain="C"):
    return th("sid", network=FIXED, eid="none" if f["LACKS"] == "eid" else "pk(%s)" % key, client_key_hash=FIXED, client_nonce=FIXED,
              chain_hash=chain)


def bindings(session, node, stage):
    """Returns the binding for a stage and the one for the walk. V stands for all fields that only the node knows."""
    fields = {"sid": session, "node": node, "kem_hash": FIXED, "stage": stage, "slot": FIXED, "nonce": "V", "exporter": FIXED,
              "client_leaf_hash": FIXED, "server_key_hash": FIXED}
    return th("bind", **fields, prevhash=FIXED), th("walk-bind", **fields)


def quote(data):
    return att("sign(attest(magic,quote,%s),ak(web))" % data)


def share_context(f, policy, stage):
    return th("share", profile=FIXED, network=FIXED, owner=FIXED, policy_name="none" if f["LACKS"] == "context" else policy,
              envelope_id=FIXED, generation=FIXED, stage=stage, slot=FIXED)


def sealed(f, value, node, policy="P", stage="S", point="R"):
    return att("kw(%s,kdf(dh(seal(%s),%s),%s))" % (value, node, point, share_context(f, policy, stage)))


def key_id(f, policy):
    return th("key", network=FIXED, owner=FIXED, policy_name="none" if f["LACKS"] == "id" else policy, envelope_id=FIXED, use=FIXED)


def workload(c, f):
    """The workload computes every binding of a list itself, for its own session."""
    session = sid(f, "he(N)")
    own, for_walk = bindings(session, "Node", "S")
    other, other_for_walk = bindings(session, "Other", "T")
    forms = {"own": [own], "listed": [own, other], "walk": [for_walk, other_for_walk]}
    for form, listed in forms.items():
        if f["FORM"] in ("all", form):
            data = own if form == "own" else th("bindings", bind=listed)
            c.rule("an honest quote: " + form, [att("C"), att("V")], [quote(data)] + [att(binding) for binding in listed])


def evidence(f, node):
    """Returns the alternatives that satisfy a checked row, each as a list of premises."""
    lacks = f["LACKS"]
    own, for_walk = bindings("Claimed" if lacks == "sid" else sid(f, "E"), node, "S")
    forms = [("Data" if lacks == "data" else own, [])]
    for binding in ["Any"] if lacks == "own" else [own, for_walk]:
        for listed in ([binding, "Other"], ["Other", binding]):
            forms.append(("Data" if lacks == "hash" else th("bindings", bind=listed), [att(term) for term in listed]))

    is_listed = {"key": [], "row": ["listed(Row,K)"]}.get(lacks, ["listed(P,K)"])
    for data, sent in forms:
        attest = "attest(%s,%s,%s)" % ("Magic" if lacks == "magic" else "magic", "Type" if lacks == "type" else "quote", data)
        yield is_listed + sent + [att(attest if lacks == "signature" else "sign(%s,K)" % attest)]


def check(c, f, node):
    """passes(node, P, S, E, C): this tokend serves the policy P at stage S, for the session key E and the chain C."""
    ways = [["unchecked(P)"]] + list(evidence(f, node))
    if f["OFF"] == node or f["LACKS"] == "quote":
        ways.append([])
    if f["LACKS"] == "refusal":
        ways.append(["without_row(P)"])
    if f["LACKS"] == "stages":
        ways.append(["beyond_policy(S)"])
    for premises in ways:
        c.rule("the check at " + node, premises, ["passes(%s,P,S,E,C)" % node])


def release(c, f, node):
    request = [att("pk(E)"), att("C"), "passes(%s,%s,S,E,C)" % (node, "Named" if f["LACKS"] == "name" else "P")]
    session = th("session", profile=FIXED, node=node, kem_hash=FIXED, stage=FIXED, slot=FIXED, sid=sid(f, "E"), prevhash=FIXED, lock=FIXED)
    answer = "kw(%%s,kdf(dh(kem(%s),E),%%s))" % node
    c.rule(node + " releases a share", request + [sealed(f, "M", node)], [att(answer % ("M", session)), "answered(%s,M,E)" % node])
    c.rule(node + " signs", request + ["has_key(%s,%s)" % (node, key_id(f, "P"))],
           [att(answer % ("result(C)", th("signature", ctx_session=session)))])


def repair(c, f):
    """A move needs no quote. The successor accepts a parcel from anybody."""
    subject = share_context(f, "none" if f["LACKS"] == "subject" else "P", "S")
    context = th("repair", subject=subject, replaced=FIXED, is_hybrid=FIXED, successor=FIXED, slot=FIXED, helper=FIXED)
    parcel = "kw(M,kdf(dh(seal(s),%%s),%s))" % th("parcel", **{"repair": context, "kind": FIXED, "from": FIXED, "to": FIXED, "nonce": FIXED})
    for node in STAGES:
        c.rule("MOVE at " + node, [sealed(f, "M", node)], [att(parcel % ("seal(%s)" % node))])
    c.rule("ACCEPT", [att(parcel % "D")], [sealed(f, "M", "s", point="resealed")])


def given(c, f):
    if f["GIVEN"] == "session":
        c.knows("the attacker plays the honest workload", "he(N)")
    if f["GIVEN"] == "unchecked":
        c.rule("a later version of the policy", [], ["unchecked(shop)"])
    if f["GIVEN"] == "use":
        listed = [bindings(sid(f, "own(none)", "none"), node, stage)[1].replace("V", "none") for node, stage in STAGES.items()]
        c.rule("one use of the TPM", [], [quote(th("bindings", bind=listed))])


def model(f):
    c = Clauses("tpm_check " + " ".join("%s=%s" % i for i in f.items()))
    attacker(c)
    c.makes("public structures", ("attest", 3))
    c.knows("public values", "magic", "quote", "time", "s", "shop", "blog", "guests", "removed", "pk(he(N))", "pk(seal(X))", "pk(kem(X))",
            "pk(ak(X))", "pk(r)", "pk(resealed)")
    c.knows("the TPM of another policy", "ak(blog)")
    c.rule("what else the TPM signs", [att("X")], [att("sign(attest(magic,time,X),ak(web))"), att("sign(attest(none,quote,X),ak(web))")])

    c.rule("the TPM list", [], ["listed(shop,ak(web))", "listed(blog,ak(blog))", "unchecked(guests)", "without_row(removed)"])
    c.rule("the policies have two stages", [], ["beyond_policy(st3)"])
    c.rule("the signing key", [], ["has_key(n2,%s)" % key_id(f, "shop")])
    for policy in ("shop", "blog", "guests", "removed"):
        c.rule("the sealed shares", [], [sealed(f, "share(%s,%s)" % (policy, stage), node, policy, stage, "r") for node, stage in STAGES.items()])

    workload(c, f)
    given(c, f)
    repair(c, f)
    for node in ("n1", "n2", "s"):
        check(c, f, node)
        release(c, f, node)
    for goal in GOALS[f["ASK"]]:
        c.rule("asked", goal, [""])
    return c.text()
