"""approval_check: what tokend's check of approvals keeps from an attacker who controls every node's process and the requester's machine.

The policy `glass` needs two approvals in its last stage, st2, whose member is n2. It has the secrets root, wiki and rehearsal, and the
signing key app. Its approvers are alice, bob and carol, and the status has revoked eve. The attacker is alice, whose machine is `laptop`.
He writes every request, has the keys of alice and eve, and gets any quote from `laptop`. For sessions of his own, he also has:

- the approvals of bob and carol for rehearsal, for rehearsal together with wiki, and for one digest of app;
- for root, the approval of bob alone, also one that names another workload, and the refusal of carol;
- the approvals of both for root that have expired, that are for the first stage, and that are for another policy.

He has their approvals for root in the session of an honest workload too. He gets neither the last share of root nor a signature on
another digest. Each rule has a variant without it. The variants named approvals-limit show what the check cannot prevent:

- Without a TPM, tokend believes the workload's name in the approvals. So alice counts if bob has approved a request under another name.
- A value that was sealed when the policy had only one stage has no share in the last stage.

Limits: a batch has two secrets, and the policy has one template. tpm_check.py covers quotes and repairs, and tpm_list.pml the list.
"""
from clauses import Clauses, att, attacker
from formulas import FIXED, th

FLAGS = {
    "LACKS": "nothing",   # the rule that is left out
    "TPM": "checked",     # whether the policy needs the quote of an enrolled TPM
    "ASK": "anything",    # see GOALS
}
VARIANTS = [  # name, changes, whether the goal is derived
    ("approvals", {}, False),
    ("approvals-reach-secret", {"ASK": "rehearsal"}, True),
    ("approvals-reach-batch", {"ASK": "wiki"}, True),
    ("approvals-reach-signature", {"ASK": "approved digest"}, True),
    *((f"approvals-without-{rule}", {"LACKS": rule}, True)
      for rule in ("count", "distinct", "signer", "signature", "requester", "kind", "policy", "secret", "others", "stage", "device", "session",
                   "expiry", "key-use")),
    ("approvals-no-tpm-signature", {"TPM": "unchecked", "ASK": "other digest"}, False),
    ("approvals-limit-no-tpm", {"TPM": "unchecked"}, True),
    ("approvals-limit-fewer-stages", {"ASK": "older value"}, True),
]
GOALS = {
    "anything": ["share(root,st2)", "signed(app,d2)"],
    "rehearsal": ["share(rehearsal,st2)"],
    "wiki": ["share(wiki,st2)"],
    "approved digest": ["signed(app,d1)"],
    "other digest": ["signed(app,d2)"],
    "older value": ["share(root,st1)"],
}
APPROVERS = ("alice", "bob", "carol")
LINES = ("kind", "policy", "secret", "others", "stage", "device", "session", "expiry")


def sid(key, chain):
    return th("sid", network=FIXED, eid=f"pk({key})", client_key_hash=FIXED, client_nonce=FIXED, chain_hash=chain)


def others(secret):
    return th("other-secrets", id=[secret])


def text(**lines):
    usual = {"kind": "yes", "policy": "glass", "secret": "root", "others": "none", "stage": "st2", "device": "laptop",
             "session": sid("own(X)", "open"), "expiry": "today"}
    return "text(%s)" % ",".join((usual | lines)[line] for line in LINES)


def signed_by(people, **lines):
    return [att(f"sign({text(**lines)},key({person}))") for person in people]


def approvers(c):
    both = ("bob", "carol")
    c.rule("a rehearsal", [], signed_by(both, secret="rehearsal"))
    c.rule("a batch", [], signed_by(both, secret="rehearsal", others=others("wiki"), session=sid("own(X)", "batch")))
    c.rule("one digest", [], signed_by(both, secret="app", session=sid("own(X)", "digest(d1)")))
    c.rule("one approval", [], signed_by(["bob"]) + signed_by(["bob"], device="server"))
    c.rule("a refusal", [], signed_by(["carol"], kind="no"))
    c.rule("other approvals", [], signed_by(both, expiry="past") + signed_by(both, stage="st1") + signed_by(both, policy="other"))
    c.rule("an honest workload", [], signed_by(both, session=sid("he", "open")))


def demanded(f, secret, further, chain):
    """Returns the alternatives that satisfy tokend, each as a list of premises. A line that it ignores is a variable."""
    lacks = f["LACKS"]
    device = "laptop" if f["TPM"] == "checked" and lacks != "device" else "Device"
    lines = {"secret": secret, "others": further, "device": device, "session": sid("E", chain)}

    def approval(person):
        ignored = {lacks: f"Any{person}"} if lacks in LINES and lacks != "device" else {}
        may = [] if lacks == "requester" else [f"may_approve({person},{device})"]
        return may + ([att(text(**lines))] if lacks == "signature" else signed_by([person], **lines | ignored))

    people = APPROVERS + ("eve",) * (lacks == "signer")
    for i, first in enumerate(people):
        for second in people[i + (lacks not in ("distinct", "count")):]:
            yield approval(first) + ([] if lacks == "count" else approval(second))


def tokend(c, f):
    """Each answer is encrypted to E, so the attacker needs its private key."""
    c.rule("an earlier stage", [att("E")], [att("share(S,st1)")])
    for premises in demanded(f, "S", "none", "open"):
        c.rule("a share", [att("E"), *premises], [att("share(S,st2)")])
    for premises in demanded(f, "S", others("T"), "batch"):
        c.rule("two shares", [att("E"), *premises], [att("share(S,st2)"), att("share(T,st2)")])
    for premises in [[]] if f["LACKS"] == "key-use" else demanded(f, "app", "none", "digest(D)"):
        c.rule("a signature, for which the chain may claim any stage", [att("E"), *premises], [att("signed(app,D)")])


def model(f):
    c = Clauses("approval_check " + " ".join("%s=%s" % i for i in f.items()))
    attacker(c)
    c.makes("public structures", ("text", len(LINES)), ("digest", 1))
    c.knows("public values", "yes", "glass", "root", "app", "laptop", "server", "today", "open", "batch", "d1", "d2", "pk(he)")
    c.knows("the attacker's keys", "key(alice)", "key(eve)")
    c.rule("the list", [], ["may_approve(alice,server)", *(f"may_approve({person},D)" for person in ("bob", "carol", "eve"))])

    approvers(c)
    tokend(c, f)
    for goal in GOALS[f["ASK"]]:
        c.rule("asked", [att(goal)], [""])
    return c.text()
