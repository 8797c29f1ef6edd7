"""builds: which code gets a share when a policy leaves the measurements to signers.

The attacker owns the network and genuine machines, which run any image and report it truthfully. He controls what every image but `good`
does. The policy asks for two of three signers of the build `web`, from version 2 on, and the attacker has one of their keys. The honest signers
have also signed bad images: as version 1, as the revoked version 3, as another build, and for another network.

- Only `good` gets the share, provided that a statement names network, name and version, and that two different listed signers agree.
- Two stolen keys admit any code. That is a limit of the design, which `policy lint` reports.
- A signed PCR 11 admits only `good` if PCR 7 is pinned too, and if the status revokes the old image for every phase of its boot.

Limits: one stage; no expiry; versions are four constants; evidence is bound to the session (walk.py has the connection).
"""
from clauses import Clauses, att, attacker
from formulas import FIXED, th

FLAGS = {
    "BY": "statements",     # pcr11: systemd's signature
    "STOLEN": "one",        # two: as many keys as the threshold; for pcr11, its only key
    "LACKS": "nothing",     # the field that a statement does not name: network, name, version
    "SIGNERS": "listed",    # any: a statement of any key counts; repeated: one signer counts twice
    "LEAST": "checked",     # ignored: any version counts
    "REVOKED": "all",       # none; first-phase: only the value in the initrd
    "LOADER": "pinned",     # free: the policy does not read PCR 7
    "ASK": "secret",        # reach: the honest workload gets it
}
PCR11 = {"BY": "pcr11"}
VARIANTS = [  # name, changes, whether the goal is derived
    ("builds", {}, False),
    ("builds-reach", {"ASK": "reach"}, True),
    ("builds-two-stolen-keys", {"STOLEN": "two"}, True),
    ("builds-without-network", {"LACKS": "network"}, True),
    ("builds-without-name", {"LACKS": "name"}, True),
    ("builds-without-version", {"LACKS": "version"}, True),
    ("builds-by-anybody", {"SIGNERS": "any"}, True),
    ("builds-by-one-signer-twice", {"SIGNERS": "repeated"}, True),
    ("builds-without-least-version", {"LEAST": "ignored"}, True),
    ("builds-without-revocation", {"REVOKED": "none"}, True),
    ("pcr11", PCR11, False),
    ("pcr11-reach", {**PCR11, "ASK": "reach"}, True),
    ("pcr11-stolen-key", {**PCR11, "STOLEN": "two"}, True),
    ("pcr11-without-loader", {**PCR11, "LOADER": "free"}, True),
    ("pcr11-without-revocation", {**PCR11, "REVOKED": "none"}, True),
    ("pcr11-one-phase-revoked", {**PCR11, "REVOKED": "first-phase"}, True),
]


def statement(f, signer, **fields):
    values = ["none" if name == f["LACKS"] else fields[name] for name in ("network", "name", "version", "image")]
    return att("sign(build(%s),%s)" % (",".join(values), signer))


def session_id(e):
    return th("sid", network=FIXED, eid="pk(%s)" % e, client_key_hash=FIXED, client_nonce=FIXED, chain_hash=FIXED)


def share(e):
    return att("kw(share,kdf(dh(kem,%s),%s))" % (e, session_id(e)))


def statements(c, f):
    c.knows("stolen keys", "carol", *(["bob"] if f["STOLEN"] == "two" else []))
    for network, name, version, image in (("net", "web", "v2", "good"), ("net", "web", "v1", "old"), ("net", "web", "v3", "broken"),
                                          ("net", "tools", "v2", "shell"), ("testnet", "web", "v2", "debug")):
        c.rule("the honest signers", [], [statement(f, who, network=network, name=name, version=version, image=image) for who in ("alice", "bob")])
    c.rule("the honest workload", [], [att("sign(report(good,%s),vendor)" % session_id("he(N)"))])
    c.rule("the attacker's machines", [att("S")], [att("sign(report(%s,S),vendor)" % image) for image in ("old", "broken", "shell", "debug", "evil")])
    pairs = {"listed": [("alice", "bob"), ("alice", "carol"), ("bob", "carol")], "any": [("S1", "S2")], "repeated": [("carol", "carol")]}
    versions = ["v2", "v4"] + ["v1"] * (f["LEAST"] == "ignored") + ["v3"] * (f["REVOKED"] == "none")
    for signers in pairs[f["SIGNERS"]]:
        for version in versions:
            signed = [statement(f, who, network="net", name="web", version=version, image="M") for who in signers]
            c.rule("the node releases", [att("pk(E)"), att("sign(report(M,%s),vendor)" % session_id("E")), *signed], [share("E")])


def signed_pcr(c, f):
    """quote(PCR 7, PCR 11, session). The stub measures the image before it runs, and that can only extend the PCR further."""
    values = [(image, phase) for image in ("good", "old") for phase in ("initrd", "ready")]
    c.knows("stolen keys", *(["pcrkey"] if f["STOLEN"] == "two" else []))
    c.rule("the image's builder", [], [att("sign(pcr(%s,%s),pcrkey)" % value) for value in values])
    c.rule("the honest workload", [], [att("sign(quote(ownkeys,pcr(good,ready),%s),vendor)" % session_id("he(N)"))])
    c.rule("images that pass Secure Boot", [att("S"), att("P")], [att("sign(quote(ownkeys,pcr(%s,P),S),vendor)" % i) for i in ("old", "evil")])
    c.rule("another loader extends PCR 11 as it likes", [att("S"), att("V")], [att("sign(quote(otherkeys,V,S),vendor)")])
    revoked = {"all": values[2:], "first-phase": values[2:3], "none": []}[f["REVOKED"]]
    for value in ["pcr(%s,%s)" % value for value in values + [("evil", "ready")] if value not in revoked]:
        quote = "sign(quote(%s,%s,%s),vendor)" % ("ownkeys" if f["LOADER"] == "pinned" else "Any", value, session_id("E"))
        c.rule("the node releases", [att("pk(E)"), att(quote), att("sign(%s,pcrkey)" % value)], [share("E")])


def model(f):
    c = Clauses("builds " + " ".join("%s=%s" % i for i in f.items()))
    attacker(c)
    c.makes("public functions", ("build", 4), ("report", 2), ("quote", 3), ("pcr", 2))
    c.knows("names and public keys", *"net testnet web tools v1 v2 v3 v4 good old broken shell debug evil initrd ready pk(kem) pk(he(N))".split())
    (statements if f["BY"] == "statements" else signed_pcr)(c, f)
    c.rule("asked", [att("share") if f["ASK"] == "secret" else share("he(N)")], [""])
    return c.text()
