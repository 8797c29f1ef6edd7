"""devices: what the enrolment role, or a thief of a device's TLS key, can get past vouchers and the comparison of the chip.

The attacker owns the network, software TPMs that show any PCR, and a genuine TEE that runs the expected image in his hands.
He may also hold the inventory key with the device CA, or the TLS key of the honest device, or both. The signers that the
policy names vouch for the honest device, and in another network for the attacker's.

- Without vouchers the enrolment role opens the secret alone.
- With them it does not, even with the device's TLS key, provided that a voucher names network, key, attestation key and chip,
  and that `count` different signers of the policy's list signed it.
- A stolen TLS key passes a TEE's evidence factor unless the chip is compared, and always if the inventory names no chip.
- A stranger who asks to join with a software TPM gets nothing, even if the signers believe his request. With certificates, they may
  sign his row before his TPM has answered. If the root admits enrolled keys, they must not.

Limits: one stage; no expiry or revocation of vouchers; evidence is bound to the session (walk.py has the connection).
"""
from clauses import Clauses, att, attacker
from formulas import FIXED, th

FLAGS = {
    "ENROLMENT": "stolen",  # the inventory key and the device CA
    "DEVICEKEY": "kept",    # the honest device's TLS key
    "EVIDENCE": "tpm",      # what the stage asks for: tpm, tee, none
    "VOUCHERS": "on",       # off: the policy asks for none
    "LACKS": "nothing",     # the field that a voucher does not name: network, key, ak, chip
    "SIGNERS": "listed",    # any: a voucher of any key counts; repeated: one signer counts twice
    "CHIP": "compared",     # ignored: it is not compared; absent: the inventory names none
    "ADMITS": "certified",  # listed: the root admits enrolled keys, so no certificate is needed
    "REQUESTS": "none",     # the signers list the attacker's request: proved (once a genuine TPM has answered), absent (at once)
    "ASK": "secret",        # reach: the honest workload gets it
}
BOTH, THIEF = {"DEVICEKEY": "stolen"}, {"ENROLMENT": "kept", "DEVICEKEY": "stolen", "VOUCHERS": "off"}
STRANGER = {"ENROLMENT": "kept", "VOUCHERS": "off"}
VARIANTS = [  # name, changes, whether the goal is derived
    ("unvouched-enrolment-opens-alone", {"VOUCHERS": "off"}, True),
    ("chip-ignored-stolen-device-key-tee", {**THIEF, "EVIDENCE": "tee", "CHIP": "ignored"}, True),
    ("chip-ignored-stolen-device-key-tpm", {**THIEF, "CHIP": "ignored"}, False),
    ("chip", {**THIEF, "EVIDENCE": "tee"}, False),
    ("chip-reach", {**THIEF, "EVIDENCE": "tee", "ASK": "reach"}, True),
    ("chip-not-in-inventory", {**THIEF, "EVIDENCE": "tee", "CHIP": "absent"}, True),
    ("certified-absent-row", {**STRANGER, "REQUESTS": "absent"}, False),
    ("listed", {**STRANGER, "ADMITS": "listed", "REQUESTS": "proved"}, False),
    ("listed-reach", {**STRANGER, "ADMITS": "listed", "REQUESTS": "proved", "ASK": "reach"}, True),
    ("listed-absent-row", {**STRANGER, "ADMITS": "listed", "REQUESTS": "absent"}, True),
    ("listed-vouched", {**BOTH, "ADMITS": "listed"}, False),
    ("vouched", {"EVIDENCE": "none"}, False),
    ("vouched-tpm", BOTH, False),
    ("vouched-tee", {**BOTH, "EVIDENCE": "tee"}, False),
    ("vouched-tpm-reach", {"ASK": "reach"}, True),
    ("vouched-tee-reach", {"EVIDENCE": "tee", "ASK": "reach"}, True),
    ("vouched-stolen-device-key-no-evidence", {**BOTH, "EVIDENCE": "none"}, True),
    ("vouched-without-network", {"LACKS": "network"}, True),
    ("vouched-without-key", {"LACKS": "key", "EVIDENCE": "none"}, True),
    ("vouched-without-ak", {**BOTH, "LACKS": "ak"}, True),
    ("vouched-without-chip", {**BOTH, "LACKS": "chip", "EVIDENCE": "tee"}, True),
    ("vouched-by-anybody", {"SIGNERS": "any"}, True),
    ("vouched-by-one-signer-twice", {"SIGNERS": "repeated"}, True),
]


def voucher(f, signer, **fields):
    values = ["none" if name == f["LACKS"] else fields[name] for name in ("network", "device", "key", "ak", "chip")]
    return att("sign(voucher(%s),%s)" % (",".join(values), signer))


def session_id(e, key):
    return th("sid", network=FIXED, eid="pk(%s)" % e, client_key_hash="pk(%s)" % key, client_nonce=FIXED, chain_hash=FIXED)


def node(c, f):
    """row(id, key, ak, chip) is a row of an inventory that the node takes; connects(K, E): the holder of K begins a session with E."""
    s = session_id("E", "K")
    signers = {"listed": ("owner", "officer"), "any": ("S1", "S2"), "repeated": ("officer", "officer")}[f["SIGNERS"]]
    for chip in ("chip(C)", "none"):
        needs = ["connects(K,E)", "row(I,pk(K),pk(A),%s)" % chip]
        if f["ADMITS"] == "certified":
            needs.append("certified(pk(K))")
        if f["VOUCHERS"] == "on":
            needs += [voucher(f, signer, network="net", device="I", key="pk(K)", ak="pk(A)", chip=chip) for signer in signers]
        if f["EVIDENCE"] == "tpm":
            needs.append(att("sign(quote(image,%s),A)" % s))
        if f["EVIDENCE"] == "tee":
            needs.append(att("sign(report(%s,image,%s),vendor)" % ("AnyChip" if f["CHIP"] == "ignored" or chip == "none" else chip, s)))
        c.rule("the node releases", needs, [att("kw(share,kdf(dh(kem,E),%s))" % s)])


def model(f):
    c = Clauses("devices " + " ".join("%s=%s" % i for i in f.items()))
    attacker(c)
    c.makes("public functions", ("voucher", 5), ("quote", 2), ("report", 3), ("chip", 1))
    c.knows("names and public keys", "net", "testnet", "web", "image", "honestchip", "ownchip", "pk(devicekey)", "pk(ak)", "pk(kem)", "pk(he(N))")
    c.knows("the policy asks for two signers, and one of them is the attacker", "officer")
    chip, honest = "none" if f["CHIP"] == "absent" else "chip(honestchip)", session_id("he(N)", "devicekey")
    c.rule("the honest device", [], ["row(web,pk(devicekey),pk(ak),%s)" % chip, "connects(devicekey,he(N))", "certified(pk(devicekey))",
                                     att("sign(quote(image,%s),ak)" % honest), att("sign(report(chip(honestchip),image,%s),vendor)" % honest)])
    c.rule("the owner vouches", [], [voucher(f, "owner", network="net", device="web", key="pk(devicekey)", ak="pk(ak)", chip=chip),
                                     voucher(f, "owner", network="testnet", device="web", key="pk(own(n1))", ak="pk(own(n2))", chip="none")])
    c.rule("the attacker connects with any key that he has", [att("K"), att("pk(E)")], ["connects(K,E)"])
    c.rule("the attacker's TEE", [att("S")], [att("sign(report(chip(ownchip),image,S),vendor)")])
    if f["ENROLMENT"] == "stolen":
        c.rule("the attacker enrols anything", [], ["row(I,K,A,C)", "certified(K)"])
    if f["REQUESTS"] != "none":
        c.rule("the attacker's genuine TPM, which has measured his own software", [att("S")], [att("sign(quote(other,S),ownak)")])
        c.rule("only that TPM answers his challenge", [], ["row(new,pk(proved),pk(ownak),none)", "certified(pk(proved))", att("proved")])
    if f["REQUESTS"] == "absent":
        c.rule("a row that was never proved", [att("A")], ["row(absent,pk(unproved),A,none)", att("unproved")])
    if f["DEVICEKEY"] == "stolen":
        c.knows("the device's TLS key is stolen", "devicekey")
    node(c, f)
    c.rule("asked", [att("share" if f["ASK"] == "secret" else "kw(share,kdf(dh(kem,he(N)),%s))" % honest)], [""])
    return c.text()
