"""batch: a chain that lists several envelopes gives a workload nothing that single walks would not.

The attacker is a workload that is admitted to the envelope `mine`. It lists that one first, and then any other. The node is honest, and
wraps both shares under the session's one key. The target differs from `mine` in one respect, which TARGET names.

- Owner, policy, operation and template each have two defences, and either is enough. The node compares them for each envelope. The token
  computes every share's context with the first envelope's owner and policy, and with the chain's operation and template.
- Only the node knows of withdrawals and quotas, so it must look at each envelope. It must also log each.
- An approval covers the list, because the list is in the chain and the chain is in the session id.
- A standing approval names one secret and no session, so it must not count for a list.

Limits: lists have two elements, and there is one stage. walk.py covers the order of stages, for any chain text. grant.pml covers the one
transaction in which a grant, its entries and its quotas are written.
"""
from clauses import Clauses, att, attacker
from formulas import FIXED, th

FLAGS = {
    "TARGET": "policy",   # owner, policy, operation, template: another one. withdrawn, spent (its quota), unapproved, or same
    "NODE": "each",       # each: it checks and logs every envelope; first: only the first
    "TOKEN": "shared",    # shared: one owner, policy, operation and template for all contexts; own: each envelope's
    "LIST": "hashed",     # whether the session id covers the second envelope
    "APPROVAL": "none",   # what the stage needs and the attacker has: none, session (for a chain of `mine` twice), or standing (for `mine`)
    "STANDING": "alone",  # alone: a standing approval counts only for a chain with one envelope
    "ASK": "share",       # share: the attacker has the target's share; unlogged: it was released without an entry
}
FIELDS = ("owner", "policy", "operation", "template")
VARIANTS = [("batch-reach", {"TARGET": "same"}, True)]  # name, changes, whether the goal is derived
for field in FIELDS:
    VARIANTS += [(f"batch-other-{field}-node-alone", {"TARGET": field, "TOKEN": "own"}, False),
                 (f"batch-other-{field}-token-alone", {"TARGET": field, "NODE": "first"}, False),
                 (f"batch-other-{field}-unchecked", {"TARGET": field, "NODE": "first", "TOKEN": "own"}, True)]
for state in ("withdrawn", "spent"):
    VARIANTS += [(f"batch-{state}", {"TARGET": state}, False), (f"batch-{state}-first-only", {"TARGET": state, "NODE": "first"}, True)]
UNLOGGED = {"TARGET": "same", "ASK": "unlogged"}
APPROVED, STANDING = ({"TARGET": "unapproved", "APPROVAL": kind} for kind in ("session", "standing"))
VARIANTS += [
    ("batch-logged", UNLOGGED, False),
    ("batch-logged-first-only", {**UNLOGGED, "NODE": "first"}, True),
    ("batch-approval", APPROVED, False),
    ("batch-approval-list-outside-chain", {**APPROVED, "LIST": "beside"}, True),
    ("batch-standing", STANDING, False),
    ("batch-standing-for-list", {**STANDING, "STANDING": "any"}, True),
]
MINE = tuple("my_" + field for field in FIELDS)
FIRST, SECOND = ("O1", "P1", "A1", "T1"), ("O2", "P2", "A2", "T2")


def sealed(share, envelope, fields):
    owner, policy, operation, template = fields
    context = th("template-share", profile=FIXED, network=FIXED, owner=owner, policy_name=policy, envelope_id=envelope, generation=FIXED,
                 stage=FIXED, slot=FIXED, operation=operation, template=template, pin=FIXED)
    return "kw(%s,kdf(seal,%s))" % (share, context)


def sid(f, first, second):
    chain = "h(chain(%s,%s))" % (first, second if f["LIST"] == "hashed" else "none")
    return th("sid", network=FIXED, eid=FIXED, client_key_hash=FIXED, client_nonce=FIXED, chain_hash=chain)


def envelopes(c, f):
    target = tuple("other" if field == f["TARGET"] else value for field, value in zip(FIELDS, MINE))
    for name, fields in (("mine", MINE), ("target", target)):
        c.rule("an owner seals", [], ["envelope(%s,%s,%s)" % (name, ",".join(fields), sealed("share(%s)" % name, name, fields))])
    c.rule("not withdrawn, and with quota left", [], ["open(mine)"] + ["open(target)"] * (f["TARGET"] not in ("withdrawn", "spent")))
    c.rule("the attacker's evidence", [], ["admitted(%s)" % ",".join(MINE)])


def approvals(c, f):
    passed = "approved(%s)" % sid(f, "First", "Second")
    if f["APPROVAL"] == "none":
        c.rule("nobody is asked", [], [passed])
    elif f["APPROVAL"] == "session":
        c.rule("the approver saw only that secret", [], ["approved(%s)" % sid(f, "mine", "mine")])
    else:
        c.rule("a standing approval", [], ["approved(%s)" % sid(f, "mine", "mine" if f["STANDING"] == "alone" else "Second")])


def node(c, f):
    checks_each = f["NODE"] == "each"
    second = FIRST if checks_each else SECOND
    session = sid(f, "First", "Second")
    needs = ["envelope(First,%s,Any)" % ",".join(FIRST), "admitted(%s)" % ",".join(FIRST), "open(First)", "approved(%s)" % session,
             "envelope(Second,%s,%s)" % (",".join(second), sealed("Share", "Second", FIRST if f["TOKEN"] == "shared" else second))]
    gives = [att("kw(Share,kek(%s))" % session), "released(Second,%s)" % ("logged" if checks_each else "unlogged")]
    c.rule("node and token release the second share", needs + ["open(Second)"] * checks_each, gives)


def model(f):
    c = Clauses("batch " + " ".join("%s=%s" % i for i in f.items()))
    attacker(c)
    c.knows("the keys of the attacker's own sessions", "kek(S)")
    envelopes(c, f)
    approvals(c, f)
    node(c, f)
    c.rule("asked", [att("share(target)") if f["ASK"] == "share" else "released(target,unlogged)"], [""])
    return c.text()
