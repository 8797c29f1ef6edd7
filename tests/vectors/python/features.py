# features: documents with every optional key, and edits of them, for the cross-test.
"""An edit is (old text, new text, whether the result must be accepted)."""
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from enfilade_ref import approvals, chain, documents, envelope, mlkem, note, strict, th, wrap
from world import DAY, NET, NOW, SECRET, b64, head

ALICE, BOB = (note.seed_key(th.sha256(name.encode()), name) for name in ("alice", "bob"))
A, B = note.vkey_text(ALICE[1]), note.vkey_text(BOB[1])
H16, H32, H48, H64 = ("ab" * length for length in (16, 32, 48, 64))
POINT = wrap.key_point(wrap.key_from_scalar(bytes(31) + b"\x07"))
KEYS = f'keys: ["{b64(wrap.point_spki(POINT))}"]'
AS_IT_IS = ("", "", True)


def registers(index, value):
    return f"[{{index: {index}, values: [{value}]}}]"


TPM = f"{{evidence: {{format: tpm2, pcrs: {registers(14, H32)}}}}}"
DCAP = (f"tcb_status: [SWHardeningNeeded], advisories: [INTEL-SA-00615], max_tcb_age_days: 30, min_tcb_evaluation: 17, "
        f"fmspc: [{'ab' * 6}], ppid: [{H16}], platform_instance: [{H16}]")
SNP = (f"measurement: [{H48}], id_key_digest: [{H48}], product: [genoa], chip_id: [{H64}], provider: [aws], max_vmpl: 1, min_guest_svn: 1, "
       "min_fmc: 1, min_bl: 1, min_tee: 1, min_snp: 23, min_ucode: 84, mitigations: 3")
PSA = f"{KEYS}, implementation_id: [{H32}], instance_id: [01{H32}], software: [{H32}], software_signers: [{H32}]"
TEES = (f"format: snp, {SNP}, author_key_digest: [{H48}], host_data: [{H32}], family_id: [{H16}], image_id: [{H16}], allow: [debug]",
        f"format: tdx, {DCAP}, xfam: [e7], " + ", ".join(
            f"{key}: [{H48}]" for key in "mrtd rtmr0 rtmr1 rtmr2 rtmr3 mrconfigid mrowner mrownerconfig mrservicetd".split()),
        f"format: sgx, {DCAP}, mrenclave: [{H32}], mrsigner: [{H32}], isv_prod_id: 1, min_isv_svn: 2, config_id: [{H64}]",
        f"format: nitro, pcrs: {registers(0, H48)}, max_age_s: 60",
        f"format: cca, {PSA}, rim: [{H32}], rems: {registers(3, H32)}, rpv: [{H64}], platform_config: [ab]",
        f"format: psa, {PSA}",
        f"format: ear, {KEYS}, policy_ids: [one], submods: [cpu], max_age_s: 60",
        f"format: azure, {SNP}, {DCAP}, pcrs: {registers(4, H32)}, vm_id: [one]",
        f"format: tpm2, pcrs_sha384: {registers(7, H48)}, pcrs_sha512: {registers(7, H64)}, max_boot_age_s: 60, ak_roots: [{H32}], "
        "gce_project: [p], gce_zone: [z], gce_instance: [i]")
GPU = (f"{{evidence: {{format: nvidia, measurements: {registers(255, H48)}, chip: [GH100], driver: ['550'], vbios: [ab], "
       f"device_id: [{H32}], count: 2}}}}")
EVERY_FORMAT = "".join(f"            - evidence: {{{keys}}}\n" for keys in TEES)
POLICY = f"""operations: [unlock-db]
owners: [@owner@]
chain_lifetime_s: 86400
shares: in_token
approvers:
  - name: on-call
    people: [{{key: {A}, devices: [laptop]}}, {{key: {B}}}]
zones:
  - name: Europe/Berlin
    until: 2027-03-28T01:00:00Z
    offsets: [{{since: 2026-03-29T01:00:00Z, utc: "+02:00"}}, {{since: 2026-10-25T01:00:00Z, utc: "+01:00"}}]
classes:
  - {{name: internal, templates: [routine, guarded]}}
  - {{name: secret, templates: [guarded]}}
templates:
  - name: routine
    distinct: [operator]
    stages:
      - {{name: gate, need: 1, audit: local, factors: {TPM}}}
      - {{name: vault, need: 1, audit: local, factors: {{device: enrolled}}}}
  - name: guarded
    apart: [{{stages: [gate, vault], by: region}}]
    stages:
      - name: gate
        need: 1
        audit: local
        order: in_turn
        factors:
          any:
{EVERY_FORMAT}            - all: [{GPU}, {{evidence: {{format: tdx, mrtd: [{H48}]}}}}]
      - name: vault
        need: 1
        audit: local
        factors:
          all:
            - device_name: {{patterns: ["web-*", db-1]}}
            - device_ca: {{sha256: [{H32}]}}
            - vouched: {{count: 2, by: [{A}, {B}]}}
            - time: {{from: "08:00", to: "18:00", zone: Europe/Berlin}}
            - approvals: {{count: 2, of: on-call, text: Opens the database, within_s: 900, standing: {{uses: 5, lifetime_s: 3600}}}}
"""
POLICY_EDITS = [AS_IT_IS, ("shares:", "repair: allowed\nrepair_operators: [a]\nrepair_wait_s: 60\nshares:", True),
                ("shares:", "recovery_window_s: 60\nshares:", True), ("shares:", "recovery_window_s: 0\nshares:", False),
                ("shares:", "post_quantum: required\nshares:", True), ("in_turn", "at_once", True), ("zone: Europe/Berlin", "zone: Asia/Tokyo", True)]
POLICY_EDITS += [(old, new, False) for old, new in (
    ("shares:", "repair: yes\nshares:"), ("shares:", "repair_wait_s: 60\nshares:"), ("shares:", "post_quantum: yes\nshares:"),
    ("name: guarded", "name: routine"), ("templates: [guarded]", "templates: [other]"), ("name: secret", "name: internal"),
    ("templates:\n", "distinct: [region]\ntemplates:\n"), ("[operator]", "[colour]"), ("[gate, vault]", "[gate, gate]"),
    ("templates:\n", "stages: [{name: a, need: 1, audit: local, factors: {device: enrolled}}]\ntemplates:\n"),
    ("[gate, vault]", "[gate, final]"), ("in_turn", "later"), ("count: 2, by", "count: 3, by"), (f"by: [{A}", f"by: [{B}"),
    (B, A), ("of: on-call", "of: others"), ("count: 2, of", "count: 3, of"),
    ("chain_lifetime_s: 86400", "chain_lifetime_s: 899"), ("within_s: 900", "within_s: 0"), ("Opens the database", "x" * 201),
    ("lifetime_s: 3600", "lifetime_s: 7776001"), ("uses: 5", "uses: 0"), ("web-*", "*-*"), (f"sha256: [{H32}]", f"sha256: [{H16}]"),
    ("- device_ca:", "- approvals: {count: 1, of: on-call, text: x, within_s: 9}\n            - device_ca:"),
    ('"+01:00"', '"-00:00"'), ('"+01:00"', '"+24:00"'), ("2026-10-25", "2026-03-28"), ("until: 2027", "until: 2026"),
    ("zone: Europe", "zone: europe"), ("[genoa]", "[naples]"), (f"id_key_digest: [{H48}], ", ""), ("isv_prod_id: 1, ", ""),
    (f"format: ear, {KEYS}", "format: ear"), ("policy_ids: [one], ", ""), ("xfam:", "rim:"), ("index: 3,", "index: 4,"),
    (f"host_data: [{H32}]", f"host_data: [{H48}]"), (f"ak_roots: [{H32}], ", ""), ("count: 2}", "count: 0}"),
    (f"{{evidence: {{format: tdx, mrtd: [{H48}]}}}}", TPM))]
PIN = [{"format": "tpm2", "claim": "pcrs.sha256.14", "value": H32}]
PINNED_EDITS = [AS_IT_IS] + [(old, new, False) for old, new in (
    ("{name: guarded", "{name: routine"), ("{name: guarded", "{name: other"), ("template: routine", "template: guarded"),
    ("    template: routine\n", ""), ("name: vault", "name: gate"), ("claim: pcrs", "claim: PCRS"), ("value: ab", "value: xy"),
    ("stages:", f"key: {{use: sign, public: {b64(POINT)}}}\nstages:"))]
KEY_EDITS = [AS_IT_IS, ("use: sign", "use: decrypt", True), ("use: sign", "use: wrap", False), (b64(POINT), b64(POINT[:-1] + b"\0"), False)]
MLKEM, OTHER_MLKEM = (mlkem.expand(bytes([i]) * 64)[0] for i in (1, 2))
ROSTER_LINES = f"# mlkem: n1 {b64(MLKEM)}\n# mlkem: n2 {b64(OTHER_MLKEM)}\n"
ROSTER_EDITS = [AS_IT_IS] + [(old, new, False) for old, new in (
    ("mlkem: n2", "mlkem: n1"), ("mlkem: n2", "mlkem: nobody"), ("mlkem: n2 ", "mlkem: n2"), (b64(OTHER_MLKEM), b64(MLKEM)),
    (b64(MLKEM), b64(MLKEM[:-1])), (b64(MLKEM), b64(MLKEM + b"\0")), (b64(MLKEM), b64(b"\xff\xff" + MLKEM[2:])))]
HYBRID_EDITS = [AS_IT_IS, ("mlkem: ", "mlkem: AAAA", False), ("        mlkem: ", "# ", False)]
STATUS_LINES = f"# network-level: 2\n# revoked-approver: {H32}\n# revoked-standing-approval: {H32}\n"
STATUS_EDITS = [AS_IT_IS, ("level: 2", "level: two", False), ("approver: ab", "approver: ", False), ("approval: ab", "approval: xy", False)]
# Regions and operators: n1 r1 op1, n2 r2 op2, n3 r1 op3, n4 r2 op1, n5 r1 op2.
MEMBERS = {"routine": (("gate", ("n1", "n4")), ("vault", ("n2", "n3"))), "guarded": (("gate", ("n1", "n3")), ("vault", ("n2", "n4")))}
CLASHING = {"routine": (("gate", ("n1", "n2")), ("vault", ("n4",))), "guarded": (("gate", ("n1", "n2")), ("vault", ("n3",)))}


def edited(text, old, new):
    assert old.encode() in text, old
    return text.replace(old.encode(), new.encode(), 1)


def approval_texts():
    """(text, edits) of each kind."""
    fields = {"network": NET, "policy": "db-policy", "operation": "unlock-db", "secret": bytes(16), "stage": "vault", "text": "Bob's database",
              "input": f"signs the digest {H32}", "device": "web-1", "from": "127.0.0.1", "reason": approvals.signed_form("Störung"),
              "session": bytes(32), "standing": bytes(32), "issued": NOW, "expires": NOW + DAY, "comment": "as agreed",
              "devices": ["web-1", "web-2"], "uses": 10, "counted_by": [{"node": "n3", "uses": 10}, {"node": "n4", "uses": 5}]}
    common = [AS_IT_IS, ("comment: 'as agreed'\n", "", True), ("'as agreed'", '"as agreed"', False), ("policy: ", "policy:  ", False),
              (strict.time_text(NOW + DAY), strict.time_text(NOW), False), ("as agreed", "x" * 201, False), ("issued", "uses: 1\nissued", False)]
    session = [("device: web-1\n", "", True), ("stage: vault\n", "", False), ("secret: 00", "secret: ", False)]
    own = {"approval": session, "refusal": session, "withdrawal": [("standing:", "session:", False)],
           "standing-approval": [("devices: [web-1, web-2]\n", "", True), ("n4", "n3", False), ("uses: 5", "uses: 11", False)]}
    return [(approvals.text_of(kind, fields), common + edits) for kind, edits in own.items()]


TYPED_KEYS = {"p384": ec.derive_private_key(7, ec.SECP384R1()).public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint),
              "ed25519": note.seed_key(bytes(32), "key")[1].public, **{f"rsa{bits}": b"\xc5" * (bits // 8) for bits in (2048, 3072, 4096)}}


def typed_key_edits(kind):
    public = TYPED_KEYS[kind]
    return [AS_IT_IS, ("use: sign", "use: decrypt", False), (f" type: {kind},", "", False), (f"type: {kind}", "type: p256", False),
            (f"type: {kind}", "type: rsa3072", False), (b64(public), b64(public[:-1] + bytes([public[-1] ^ 1])), kind == "ed25519"),
            (b64(public), b64(b"\x06" + public[1:]), kind == "ed25519")]


class Features:
    """Documents for the people and nodes of a world.World."""

    def __init__(self, w):
        self.w = w
        self.policy_text = head("policy", 90, before="name: db-policy\n") + POLICY.replace("@owner@", note.vkey_text(w.owner[1]))
        self.policy = documents.verify(w.sign("policy", self.policy_text), w.root)

    def status(self):
        text = self.w.found["status"].text.decode().replace(self.w.found["policy"].hash.hex(), self.policy.hash.hex())
        return documents.verify(self.w.sign("status", text + STATUS_LINES), self.w.root)

    def envelope(self, members=MEMBERS, pinned=(), key=None, mlkem_key=None, key_type=None):
        """pinned: (template, stage) pairs."""
        stages = [{"template": template, "name": name, "need": 1, "pin": PIN if (template, name) in pinned else None, "members": [
            {"slot": slot, "node": node, "profile": 1, "seal": wrap.key_point(self.w.nodes[node].seal), "mlkem_key": mlkem_key}
            for slot, node in enumerate(nodes, 1)]}
            for template, listed in members.items() for name, nodes in listed]
        made, _ = envelope.make(self.w.stream.take, NET, self.w.owner, self.policy, "unlock-db", self.w.stream.take(16), 1, stages, SECRET,
                                NOW - DAY, NOW + DAY, key=key, key_type=key_type)
        return documents.verify(made, self.w.root, [self.policy])

    def typed(self, kind):
        return self.envelope(key=("sign", TYPED_KEYS[kind]), key_type=kind)

    def typed_chains(self):
        """Rows for chains(): each scheme with each type, and then the inputs that a scheme takes."""
        sealed = {kind: self.typed(kind) for kind in TYPED_KEYS} | {None: self.envelope(key=("sign", POINT))}
        fitting = {None: [None], "p384": ["ecdsa-p384"], "ed25519": ["ed25519"]}
        sign, message = f"sign: {th.sha256(SECRET).hex()}\n", f"message: {b64(SECRET)}\n"
        for kind, one in sealed.items():
            for scheme in (None, "ecdsa-p384", "ed25519", "rsa-pkcs1", "rsa-pss"):
                lines = sign + (f"scheme: {scheme}\n" if scheme else "") + (message if scheme == "ed25519" else "")
                yield one, "routine", lines, scheme in fitting.get(kind, ["rsa-pkcs1", "rsa-pss"])
        for kind, lines, accepted in (
                ("p384", f"sign: {'ab' * 48}\nscheme: ecdsa-p384\n", True),
                ("rsa2048", f"sign: {'ab' * 64}\nscheme: rsa-pss\n", True), ("rsa2048", f"sign: {'ab' * 20}\nscheme: rsa-pss\n", False),
                (None, f"sign: {'ab' * 48}\n", False), ("rsa2048", "scheme: rsa-pss\n", False),
                ("rsa2048", sign + "scheme: rsa-pss\n" + message, False), ("ed25519", sign + "scheme: ed25519\n", False),
                ("ed25519", f"sign: {H32}\nscheme: ed25519\n" + message, False)):
            yield sealed[kind], "routine", lines, accepted

    def documents(self):
        """(type, text, edits)"""
        return [("policy", self.policy.text, POLICY_EDITS), ("status", self.status().text, STATUS_EDITS),
                ("envelope", self.envelope(pinned=[("routine", "gate")]).text, PINNED_EDITS),
                ("envelope", self.envelope(key=("sign", POINT)).text, KEY_EDITS),
                *(("envelope", self.typed(kind).text, typed_key_edits(kind)) for kind in ("p384", "ed25519", "rsa2048")),
                ("envelope", self.envelope({"guarded": CLASHING["guarded"]}, mlkem_key=MLKEM).text, HYBRID_EDITS),
                ("roster", self.w.found["roster"].text + ROSTER_LINES.encode(), ROSTER_EDITS)]

    def chains(self):
        """(what, the documents by type, the chain's text, whether it is admissible)"""
        plain, clashing, keyed = self.envelope(), self.envelope(CLASHING), self.envelope(key=("sign", POINT))
        pinned = self.envelope(pinned=[("routine", "gate"), ("guarded", "gate")])  # `ear` passes the second without a measurement
        strong, sign, decrypt = self.envelope({"guarded": MEMBERS["guarded"]}), f"sign: {H32}\n", f"decrypt: {b64(POINT)}\n"
        for sealed, template, lines, accepted in (
                (plain, "routine", "", True), (plain, "guarded", "", True), (strong, "guarded", "", True),
                (strong, "routine", "", False), (plain, "other", "", False), (plain, None, "", False),
                (plain, "guarded", "class: secret\n", True), (plain, "routine", "class: secret\n", False),
                (plain, "routine", "class: other\n", False), (clashing, "routine", "", False), (clashing, "guarded", "", False),
                (clashing, "routine", "lineup: judged\n", True), (clashing, "guarded", "lineup: judged\n", True),
                (keyed, "routine", sign, True), (keyed, "routine", "", True),
                (keyed, "routine", decrypt, False), (keyed, "routine", sign + decrypt, False),
                (plain, "routine", sign, False), (pinned, "routine", "", True),
                (pinned, "guarded", "", False), *self.typed_chains()):
            listed = template if documents.sealed_stages(sealed, template) else "guarded"
            text = chain.make(self.policy, sealed, NOW + DAY // 2, listed).text
            text = edited(text, f"template: {listed}\n", (f"template: {template}\n" if template else "") + lines)
            found = {**self.w.found, "policy": self.policy, "envelope": sealed, "status": self.status()}
            yield f"chain for {sealed['id'].hex()}: {template} {lines!r}", found, text, accepted
