# documents: the schemas of everything that people sign, and who must have signed it.
"""parse(text) checks a text by its schema; verify(note, …) checks signatures and thresholds first. Schemas:
deploy/manual/reference/documents.md. A Document keeps note, text and hash as received."""
import ipaddress
import re

from cryptography import x509

from enfilade_ref import note as notes
from enfilade_ref import key_types, mlkem, reference_values, strict, team, th, walk, wrap
from enfilade_ref.refuse import Refused, need
from enfilade_ref.strict import base64_of, hex_of, mapping, matching, name, number, one_of, sequence, text, time_ms, vkey

CHAIN_MAX = 64 * 1024
PAYLOAD_INLINE_MAX = 256 * 1024
ROLES = ("root", "roster", "inventory", "policy", "status")
HSM_FIELDS = ("profile", "kem", "seal", "peer", "log", "mirror")
DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
FACTOR_DEPTH_MAX = 4
FACTOR_LEAVES_MAX = 64
RETENTION_MAX_DAYS = 36600
STAGES_ALL_MAX = 32
BOUND_LINE = "# shares-bound: template"
SHARED_SALTS_LINE = "# salts: shared"
COUNT = number(1, 16)
HASH = hex_of(32)
POINT = base64_of(65)


def certificate(value, path):
    """Of a CA: it signs leaves (identities), or device certificates."""
    der = base64_of(most=16384)(value, path)
    try:
        basic = x509.load_der_x509_certificate(der).extensions.get_extension_for_class(x509.BasicConstraints).value
    except (ValueError, x509.ExtensionNotFound, x509.InvalidVersion) as error:
        raise Refused("format", f"{path}: no certificate, or not of a CA") from error
    need(basic.ca, "format", f"{path}: not of a CA")
    return der


def point(value, path):
    raw = POINT(value, path)
    try:
        wrap.point_load(raw)
    except Refused as error:
        raise error.within(path) from error
    return raw


# ---- root

def role_check(role, path):
    need(role["threshold"] <= notes.count(role["keys"]), "format", f"{path}: threshold above the number of keys")


ROLE = mapping({"role": one_of(*ROLES), "threshold": number(1, 100),
                "keys": sequence(vkey, 1, 100, unique=lambda key: key)}, check=role_check)


def root_check(root, path):
    need({role["role"] for role in root["roles"]} == set(ROLES), "format", "roles: not each of the five")


# ---- roster

def address(value, path):
    match = re.fullmatch(r"(\[[0-9a-f:.]+\]|[A-Za-z0-9][A-Za-z0-9.-]*):([1-9][0-9]{0,4})", text(value, path))
    need(match and int(match[2]) <= 65535 and len(value) <= 63, "format", f"{path}: {value!r} is no address")
    return value


def node_check(node, path):
    has_token = "hsm" in node["roles"]
    for field in HSM_FIELDS:
        need((node[field] is not None) == has_token, "format", f"{path}.{field}: with role hsm, and only then")
    if "mirror" in node["roles"]:
        need(has_token, "format", f"{path}.roles: a mirror without the role hsm")
        need(node["gossip"] is not None, "format", f"{path}.gossip: missing in a mirror")


NODE = mapping({"name": name, "roles": sequence(one_of("hsm", "mirror", "config"), 1, 3, unique=lambda role: role),
                "addresses": sequence(address, 1, 8), "region": name, "operator": name, "vendor": name,
                "identity": certificate},
               {"profile": number(1, 4), "kem": point, "seal": point, "peer": point, "log": vkey, "mirror": vkey,
                "gossip": address}, check=node_check)


def roster_check(roster, path):
    keys = []
    for i, node in enumerate(roster["nodes"]):
        for field in ("log", "mirror"):
            wanted = f"{roster['network']}/{node['name']}/{field}"
            need(node[field] is None or node[field].name == wanted, "format", f"nodes[{i}].{field}: not named {wanted}")
        keys += [node["identity"]] + [node[f] for f in ("kem", "seal", "peer") if node[f]]
        keys += [node[f].public for f in ("log", "mirror") if node[f]]
    need(len(set(keys)) == len(keys), "format", "nodes: one key twice")


# ---- inventory

DEVICE = mapping({"id": name, "key": HASH}, {"ak": HASH, "ek": HASH, "chip": hex_of(*range(1, 65))})


def inventory_check(inventory, path):
    for field in ("key", "ak", "ek"):
        values = [device[field] for device in inventory["devices"] if device[field]]
        need(len(set(values)) == len(values), "format", f"devices: one {field} twice")


# ---- policy

def cidr(value, path):
    try:
        return ipaddress.ip_network(text(value, path), strict=True)
    except ValueError as error:
        raise Refused("format", f"{path}: {value!r} is no network") from error


def clock_time(latest):
    def convert(value, path):
        match = re.fullmatch(r"([0-2][0-9]):([0-5][0-9])", text(value, path))
        need(match, "format", f"{path}: {value!r} is no time of day")
        minutes = int(match[1]) * 60 + int(match[2])
        need(minutes <= latest, "format", f"{path}: {value!r} is no time of day")
        return minutes
    return convert


def window_check(window, path):
    need(window["from"] != window["to"], "format", f"{path}: empty window")


SPIFFE_PATTERN = matching(r"(?=.{0,255}$)spiffe://[a-z0-9._-]+(?=/)(/(?!\.\.?(/|$))[A-Za-z0-9._-]+)*(/\*)?")


def device_patterns(value, path):
    has_spiffe = any(":" in pattern for pattern in sequence(text, 1, 64)(value, path))
    return sequence(SPIFFE_PATTERN if has_spiffe else device_pattern, 1, 64)(value, path)


def device_pattern(value, path):
    name(text(value, path).replace("*", "x", 1), path)
    return value


def vouched_check(vouched, path):
    need(vouched["count"] <= len(vouched["by"]), "format", f"{path}: more than there are")


ZONE_NAME = matching(r"[A-Z][A-Za-z0-9/_+-]{0,47}")
NETWORK = mapping({"cidrs": sequence(cidr, 1, 64)})
TIME = mapping({"from": clock_time(1439), "to": clock_time(1440)},
               {"days": sequence(one_of(*DAYS), 1, 7, unique=lambda day: day), "zone": ZONE_NAME}, check=window_check)
QUOTA = mapping({"count": number(1, 1000000), "window_s": number(1, 366 * 86400), "per": one_of("device", "secret", "policy")})
APPROVALS = mapping({"count": COUNT, "of": name, "text": strict.words(200), "within_s": number(1, 86400)},
                    {"standing": mapping({"uses": number(1, 1000000), "lifetime_s": number(1, 90 * 86400)})})
VOUCHED = mapping({"count": COUNT, "by": sequence(vkey, 1, 16, unique=lambda key: key.public)}, check=vouched_check)
LEAVES = {"evidence": reference_values.evidence, "device": one_of("enrolled"), "network": NETWORK, "time": TIME, "quota": QUOTA,
          "approvals": APPROVALS, "device_name": mapping({"patterns": device_patterns}),
          "device_ca": mapping({"sha256": sequence(HASH, 1, 16)}), "vouched": VOUCHED,
          "own_secrets": mapping({"prefix": matching(r"([a-z0-9][a-z0-9._-]*/)+")}, {"subject": matching(r"[^*]*\*[^*]*")})}


def factor_at(depth):
    """The converter of a factor at that depth: exactly one key."""
    def convert(value, path):
        need(depth <= FACTOR_DEPTH_MAX, "format", f"{path}: nested too deeply")
        need(isinstance(value, dict) and len(value) == 1, "format", f"{path}: not exactly one factor")
        kind, body = next(iter(value.items()))
        path = f"{path}.{kind}"
        if kind in LEAVES:
            return {kind: LEAVES[kind](body, path)}
        children = sequence(factor_at(depth + 1), 1, 16)
        if kind in ("all", "any"):
            return {kind: children(body, path)}
        need(kind == "at_least", "format", f"{path}: unknown factor")
        out = mapping({"count": COUNT, "of": children})(body, path)
        need(out["count"] <= len(out["of"]), "format", f"{path}: more than there are")
        return {kind: out}
    return convert


def branch(factor):
    """(how many of its children must hold, the children); (0, []) for a leaf."""
    kind, body = next(iter(factor.items()))
    if kind in LEAVES:
        return 0, []
    return (body["count"], body["of"]) if kind == "at_least" else (len(body) if kind == "all" else 1, body)


def leaf_terms(factor):
    """(kind, terms) of each leaf, in order."""
    children = branch(factor)[1]
    return [leaf for child in children for leaf in leaf_terms(child)] if children else list(factor.items())


def leaves(factor):
    return [kind for kind, _ in leaf_terms(factor)]


def demands_evidence(factor, formats):
    """It cannot be met without evidence of one of these formats."""
    count, children = branch(factor)
    if not children:
        return "evidence" in factor and factor["evidence"]["format"] in formats
    return sum(not demands_evidence(child, formats) for child in children) < count


def has_lone_gpu(factor):
    if "evidence" in factor:
        return factor["evidence"]["format"] == "nvidia" and "measurements" in factor["evidence"]
    return not demands_evidence(factor, reference_values.TEES) and any(map(has_lone_gpu, branch(factor)[1]))


def factors_check(stage, path):
    """So many. Quotas alone, or directly under the topmost all, each window and kind once."""
    need(len(leaves(stage["factors"])) <= FACTOR_LEAVES_MAX, "format", f"{path}.factors: too many")
    need(leaves(stage["factors"]).count("approvals") <= 1, "format", f"{path}.factors: approvals twice")
    need(not has_lone_gpu(stage["factors"]), "format", f"{path}.factors: a GPU's evidence without a TEE's")
    kind, body = next(iter(stage["factors"].items()))
    if kind == "quota":
        return
    direct = [child["quota"] for child in body if "quota" in child] if kind == "all" else []
    rest = [child for child in body if "quota" not in child] if kind == "all" else [stage["factors"]]
    need(not any("quota" in leaves(factor) for factor in rest), "format", f"{path}.factors: a quota within other factors")
    marks = [(quota["window_s"], quota["per"]) for quota in direct]
    need(len(set(marks)) == len(marks), "format", f"{path}.factors: one quota twice")


ALLOWED = sequence(name, 1, 64, unique=lambda item: item)
POLICY_STAGE = mapping({"name": name, "need": COUNT, "audit": one_of("local", "majority", "confirmed"), "factors": factor_at(1)},
                       {"regions": ALLOWED, "operators": ALLOWED, "vendors": ALLOWED, "min_regions": COUNT,
                        "min_operators": COUNT, "min_vendors": COUNT, "shares": one_of("in_token"),
                        "hsm_keys": one_of("attested"), "order": one_of("at_once", "in_turn")}, check=factors_check)
BY_NAME = {"unique": lambda item: item["name"]}
TRAIT = one_of("region", "operator", "vendor")
POLICY_STAGES = sequence(POLICY_STAGE, 1, 15, **BY_NAME)
TEMPLATE_RULES = {"distinct": sequence(TRAIT, 1, 3),
                  "apart": sequence(mapping({"stages": sequence(name, 2, 2, unique=lambda item: item), "by": TRAIT}), 1, 32)}
PERSON = mapping({"key": vkey}, {"devices": sequence(name, 1, 64, unique=lambda item: item)})


def people_check(approvers, path):
    keys = [person["key"] for person in approvers["people"]]
    need(len({key.name for key in keys}) == len({key.public for key in keys}) == len(keys), "format", f"{path}: one person twice")
    need(all(len(key.name) <= 64 for key in keys), "format", f"{path}: a name is too long")


def zone_check(zone, path):
    times = [offset["since"] for offset in zone["offsets"]] + [zone["until"]]
    need(times == sorted(set(times)), "format", f"{path}: times do not ascend")


OFFSET = mapping({"since": time_ms, "utc": matching(r"(?!-00:00)[+-]([01][0-9]|2[0-3]):[0-5][0-9]")})
POLICY_OPTIONAL = {
    "shares": one_of("in_token"), "quotes": one_of("per_stage", "per_walk"), "stages": POLICY_STAGES, **TEMPLATE_RULES,
    "hsm_keys": one_of("attested"), "hsm_roots": sequence(HASH, 1, 8), "post_quantum": one_of("transition", "required"),
    "repair": one_of("allowed"), "repair_operators": ALLOWED, "repair_wait_s": number(1, 14 * 86400),
    "recovery_window_s": number(1, 3650 * 86400),
    "templates": sequence(mapping({"name": name, "stages": POLICY_STAGES}, TEMPLATE_RULES), 1, 8, **BY_NAME),
    "recovery": mapping({"need": COUNT, "keys": sequence(mapping({"name": name, "key": point}, {"mlkem": base64_of(1184)}), 1, 16, **BY_NAME)},
                        check=lambda recovery, path: need(recovery["need"] <= len(recovery["keys"]), "format", "recovery: too few keys")),
    "classes": sequence(mapping({"name": name, "templates": sequence(name, 1, 8)}), 1, 16, **BY_NAME),
    "approvers": sequence(mapping({"name": name, "people": sequence(PERSON, 1, 64)}, check=people_check), 1, 16, **BY_NAME),
    "zones": sequence(mapping({"name": ZONE_NAME, "until": time_ms, "offsets": sequence(OFFSET, 1, 256)}, check=zone_check), 1, 16, **BY_NAME)}


def templates(policy):
    """{name: template}, the weakest first. A policy without templates is its own, under the name None."""
    return {template["name"]: template for template in policy["templates"]} if policy["templates"] else {None: policy}


def people(policy, set_name):
    return next((approvers["people"] for approvers in policy["approvers"] or () if approvers["name"] == set_name), [])


def policy_check(policy, path):
    need(bool(policy["stages"]) != bool(policy["templates"]), "format", "either stages or templates")
    need(policy["stages"] or not (policy["distinct"] or policy["apart"]), "format", "distinct and apart belong into the templates")
    need(policy["repair"] or not (policy["repair_operators"] or policy["repair_wait_s"]), "format", "repair_operators, repair_wait_s: without repair")
    named = templates(policy)
    need(all(item in named for class_ in policy["classes"] or () for item in class_["templates"]), "format", "classes: no such template")
    for template in named.values():
        known = {stage["name"] for stage in template["stages"]}
        need(all(set(rule["stages"]) <= known for rule in template["apart"] or ()), "format", "apart: no such stage")
    stages = [stage for template in named.values() for stage in template["stages"]]
    need(len(stages) <= STAGES_ALL_MAX, "format", "templates: too many stages")
    for terms in (terms for stage in stages for kind, terms in leaf_terms(stage["factors"]) if kind == "approvals"):
        need(terms["count"] <= len(people(policy, terms["of"])), "format", "approvals: no such set, or too few people in it")
        need(terms["within_s"] <= policy["chain_lifetime_s"], "format", "approvals: within_s is longer than a chain")


# ---- envelope

MEMBER = mapping({"slot": COUNT, "node": name, "profile": number(1, 4), "seal": point, "point": point,
                  "sealed": base64_of(72), "commitment": HASH}, {"mlkem": base64_of(mlkem.CIPHERTEXT_LENGTH)})


def stage_check(stage, path):
    members = stage["members"]
    need(stage["need"] <= len(members), "format", f"{path}: need above the number of members")
    for field in ("slot", "node"):
        need(len({m[field] for m in members}) == len(members), "format", f"{path}: one {field} twice")


PIN = mapping({"format": matching(r"[a-z0-9_.-]{1,31}"), "claim": matching(r"[a-z0-9_.-]{1,63}"), "value": matching(r"[0-9a-f]{1,128}")})
ENVELOPE_STAGE = mapping({"name": name, "need": COUNT, "members": sequence(MEMBER, 1, 16)},
                         {"template": name, "pin": sequence(PIN, 1, 80)}, check=stage_check)


def key_check(key, path):
    need(key["type"] is None or key["use"] == "sign", "format", f"{path}: only a P-256 key can decrypt")
    key_types.load(key["type"], key["public"])


KEY = mapping({"use": one_of("sign", "decrypt"), "public": base64_of(most=512)}, {"type": one_of(*filter(None, key_types.SCHEMES))}, check=key_check)
ENVELOPE_OPTIONAL = {"payload": base64_of(most=PAYLOAD_INLINE_MAX), "key": KEY,
                     "templates": sequence(mapping({"name": name, "key": base64_of(40)}), 1, 8, **BY_NAME)}
CHAIN_STAGE = mapping({"name": name, "need": COUNT, "members": sequence(mapping({"slot": COUNT, "node": name}), 1, 16)},
                      check=stage_check)


def sealed_stages(envelope, template):
    """An envelope's stages for one template; None: for a policy without templates."""
    return [stage for stage in envelope["stages"] if stage["template"] == template]


def chain_check(chain, path):
    need(not (chain["sign"] and chain["decrypt"]), "format", "both sign and decrypt")
    need(chain["sign"] or not chain["scheme"], "format", "scheme: without sign")
    need((chain["scheme"] == "ed25519") == (chain["message"] is not None), "format", "message: only and always with the scheme ed25519")
    need(not chain["sign"] or chain["scheme"] or len(chain["sign"]) == 32, "format", "sign: not 32 bytes")
    need(not chain["message"] or th.sha256(chain["message"]) == chain["sign"], "format", "sign: not the hash of the message")


def envelope_check(envelope, path):
    groups = [sealed_stages(envelope, template["name"]) for template in envelope["templates"] or [{"name": None}]]
    need(all(1 <= len(group) <= 15 for group in groups) and sum(groups, []) == envelope["stages"], "format",
         "stages: not those of each template in turn")
    if envelope["key"]:
        need(all(group[-1]["need"] == 1 for group in groups), "format", "key: the last stage's need is not 1")
        need(not any(stage["pin"] for stage in envelope["stages"]), "format", "key: beside a pin")
    need(len({m["mlkem"] is None for stage in envelope["stages"] for m in stage["members"]}) == 1, "format", "mlkem: for only some members")
    payload = envelope["payload"]
    if payload is not None:
        need(len(payload) == envelope["payload_length"], "format", "payload: length")
        need(th.sha256(payload) == envelope["payload_hash"], "format", "payload: hash")


# ---- status

def by_kind(field, kinds):
    """A mapping whose other fields depend on the value of one."""
    def convert(value, path):
        need(isinstance(value, dict), "format", f"{path}: not a mapping")
        kind = one_of(*kinds)(value.get(field, ""), f"{path}.{field}")
        return mapping({field: text, **kinds[kind]})(value, path)
    return convert


IN_FORCE = {"version": number(1), "hash": HASH}
STATUS_DOCUMENT = by_kind("type", {**{kind: IN_FORCE for kind in ("root", "roster", "inventory")},
                                   "policy": {"name": name, **IN_FORCE}})
REVOCATION = by_kind("kind", {"node": {"id": name}, "device": {"id": name}, "chain": {"hash": HASH}})


def halt(value, path):
    fields = {"network": one_of("halted"), "node": name, "policy": name}
    need(isinstance(value, dict) and len(value) == 1, "format", f"{path}: exactly one of network, node, policy")
    return mapping({}, fields)(value, path)


WITHDRAWAL = mapping({"owner": HASH, "envelope": hex_of(16), "least_generation": number(1)})


def status_check(status, path):
    marks = [(entry["type"], entry.get("name")) for entry in status["documents"]]
    need(len(set(marks)) == len(marks), "format", "documents: one of them twice")
    need({kind for kind, _ in marks} >= {"root", "roster", "inventory"}, "format", "documents: one is missing")


# ---- record, removal

SECRET_NAME = matching(r"(?=.{1,128}$)[a-z0-9][a-z0-9._-]*(/[a-z0-9][a-z0-9._-]*)*")


def record_check(record, path):
    need(all((record[key] or 0) <= record["number"] for key in NUMBERS), "format", "a number is above the record's own")
    current, as_of = record["current"] or 0, record["as_of"] or 0
    need(bool(current) == bool(as_of) and current <= as_of, "format", "current: without as_of, or above it")
    if record["name"]:
        need(walk.secret_name_id(record["network"], record["owner"], record["name"]) == record["id"], "format", "name: of another id")


def removal_check(removal, path):
    need(removal["kept"] == sorted(set(removal["kept"])), "format", "kept: not ascending")


SCHEMAS = {
    "root": ({"version": number(1), "tag_profile": number(1, 3), "roles": sequence(ROLE, 5, 5),
              "device_cas": sequence(certificate, 0, 16)}, {}, root_check),
    "roster": ({"version": number(1), "nodes": sequence(NODE, 0, 1000, unique=lambda node: node["name"])},
               {"retention_days": number(1, RETENTION_MAX_DAYS)}, roster_check),
    "inventory": ({"version": number(1), "devices": sequence(DEVICE, 0, 4096, unique=lambda device: device["id"])}, {},
                  inventory_check),
    "policy": ({"name": name, "version": number(1), "operations": sequence(name, 1, 64, unique=lambda item: item),
                "owners": sequence(vkey, 1, 64, unique=lambda key: key.public), "chain_lifetime_s": number(1, 31 * 86400)},
               POLICY_OPTIONAL, policy_check),
    "envelope": ({"id": hex_of(16), "owner": HASH, "generation": number(1), "operation": name, "policy": name, "policy_hash": HASH,
                  "commitment": HASH, "payload_hash": HASH, "payload_length": number(16),
                  "stages": sequence(ENVELOPE_STAGE, 1, STAGES_ALL_MAX, unique=lambda stage: (stage["template"], stage["name"]))},
                 ENVELOPE_OPTIONAL, envelope_check),
    "status": ({"version": number(1), "documents": sequence(STATUS_DOCUMENT), "revocations": sequence(REVOCATION, most=65536),
                "halts": sequence(halt), "withdrawn": sequence(WITHDRAWAL, most=65536)}, {}, status_check),
    "chain": ({"operation": name, "policy": HASH, "envelope": HASH, "not_after": time_ms,
               "stages": sequence(CHAIN_STAGE, 1, 15, **BY_NAME)},
              {"other_envelopes": sequence(HASH, 1, 31),
               "template": name, "class": name, "lineup": one_of("judged"), "sign": hex_of(*key_types.HASHES), "decrypt": point,
               "scheme": one_of("ecdsa-p384", "ed25519", *key_types.RSA_SCHEMES), "message": base64_of(most=key_types.MESSAGE_MAX)}, chain_check),
}
NUMBERS = ("withdrawn_below", "removed_below", "locked_below", "current", "as_of", "undo_withdrawn_below", "undo_removed_below")
# These have no `expires`.
LASTING_SCHEMAS = {
    "record": ({"id": hex_of(16), "owner": HASH, "number": number(1)},
               {"name": SECRET_NAME, "destroy": one_of("now"), **{key: number(1) for key in NUMBERS}}, record_check),
    "removal": ({"version": number(1, 1), "id": name, "kept": sequence(base64_of(32), 0, 22000)}, {}, removal_check),
}


class Document:
    """type, text, hash, note (None for a chain), the fields by name, and `signed`: the keys whose signatures verified."""

    def __init__(self, kind, text_bytes, fields):
        self.type, self.text, self.hash, self.fields = kind, text_bytes, th.sha256(text_bytes), fields
        self.note, self.signed = None, []
        self.team_consents = set()  # of a policy: (first key, prefix) of each team for which a holder has signed it

    def __getitem__(self, field):
        return self.fields[field]

    @property
    def owner(self):
        """Of a verified envelope: the raw public key that signed it, or whose team did."""
        return self["owner"] if self.comments("signed-by") else self.signed[0].public

    @property
    def secret_name(self):
        return (self["name"] or "") if self.type == "record" else "".join(self.comments("secret-name"))

    @property
    def signer(self):
        """Of an envelope or a record: the role and the raw public key of whoever claims to have signed it."""
        lines = self.comments("signed-by")
        if not lines:
            return "owner", self["owner"]
        role, _, key = lines[0].partition(" ")
        need(len(lines) == 1 and role in ("holder", "writer", "new-owner"), "format", "signed-by: not one member")
        return role, notes.vkey_read(key).public

    @property
    def is_by_writer(self):
        return any(line.startswith("writer ") for line in self.comments("signed-by"))

    def comments(self, key):
        """The values of its lines `# KEY: VALUE`, which are signed like the rest and which older programs pass over."""
        return re.findall(rf"(?m)^# {key}: (.*)$", self.text.decode("ascii"))

    @property
    def level(self):
        """Of a status: the network's."""
        return number(1, 9999)((self.comments("network-level") or ["1"])[0], "network-level")

    def revoked(self, kind):
        """Of a status. kind: "approver" (public keys) or "standing-approval" (hashes)."""
        return {HASH(value, f"revoked-{kind}") for value in self.comments(f"revoked-{kind}")}

    @property
    def is_bound(self):
        """Of an envelope: its shares open only under their own operation and template."""
        return BOUND_LINE in self.text.decode("ascii").split("\n")

    @property
    def is_hybrid(self):
        """Of an envelope: its shares are sealed to ML-KEM keys as well."""
        return self["stages"][0]["members"][0]["mlkem"] is not None

    def mlkem_keys(self):
        """Of a roster: {node: its ML-KEM public key}."""
        keys, with_token = {}, {node["name"] for node in self["nodes"] if "hsm" in node["roles"]}
        for node, _, value in (line.partition(" ") for line in self.comments("mlkem")):
            key = base64_of(mlkem.PUBLIC_LENGTH)(value, "mlkem")
            mlkem.public_check(key)
            need(node in with_token and node not in keys and key not in keys.values(), "format", "mlkem: no such HSM node, or a repeat")
            keys[node] = key
        return keys

    def valid_at(self, now_ms):
        need(self["issued"] <= now_ms < self["expires"], "expired", f"{self.type}: not valid at {strict.time_text(now_ms)}")


def parse(text_bytes):
    """A text, without any verification."""
    notes.text_check(text_bytes)
    first = re.match(rb"enfilade: ([a-z]+)/v1\n", text_bytes)
    kind = first[1].decode("ascii") if first else None
    need(kind in SCHEMAS or kind in LASTING_SCHEMAS, "format", "first line is not `enfilade: <type>/v1`")
    need(kind != "chain" or len(text_bytes) <= CHAIN_MAX, "too-long", "chain")
    required, optional, check = (SCHEMAS | LASTING_SCHEMAS)[kind]
    common = {"enfilade": one_of(f"{kind}/v1"), "network": name}
    if kind != "chain":
        common.update({"issued": time_ms} if kind in LASTING_SCHEMAS else {"issued": time_ms, "expires": time_ms})
    fields = mapping({**common, **required}, optional, check)(strict.load(text_bytes), "")
    need("expires" not in common or fields["issued"] < fields["expires"], "format", "expires before it is issued")
    document = Document(kind, text_bytes, fields)
    if kind == "status":  # each of these refuses a malformed line
        _ = document.level, document.revoked("approver"), document.revoked("standing-approval")
    if kind == "roster":
        document.mlkem_keys()
    if kind == "envelope":
        check_secret_name(document)
    return document


def check_secret_name(envelope):
    names = envelope.comments("secret-name")
    need(len(names) <= 1, "format", "secret-name: more than one")
    for one in names:
        SECRET_NAME(one, "secret-name")
        need(walk.secret_name_id(envelope["network"], envelope["owner"], one) == envelope["id"], "format", "secret-name: of another id")
    origins, keys = envelope.comments("value-of"), envelope.comments("bridge-key")
    need(len(origins) <= 1 and all(re.fullmatch(r"[1-9][0-9]*", one) and int(one) <= envelope["generation"] for one in origins), "format",
         "value-of: not one generation up to the envelope's")
    need(len(keys) <= 1 and all(re.fullmatch(r"[0-9]{19}|none", one) for one in keys), "format", "bridge-key: not one id")


def role_keys(root, role):
    found = next(item for item in root["roles"] if item["role"] == role)
    return found["keys"], found["threshold"]


def signers(note, keys, root):
    return notes.verify(note, keys, team.accepts_sshsig(root))[1]


def threshold(note, root, role, what, next_root=None):
    """Refuse unless enough distinct keys of that role signed; returns those that did."""
    keys, least = role_keys(root, role)
    _, signed = notes.verify(note, keys, role != "status" and team.accepts_sshsig(next_root or root))
    need(notes.count(signed) >= least, "threshold", f"{what}: {notes.count(signed)} of {least} signers of role {role}")
    return signed


def verify_root(note, pinned_hash=None, previous=None):
    """A root pinned by its hash, or following another. Its keys stand in its own text, so it is parsed first."""
    text_bytes, _ = notes.parse(note)
    need(pinned_hash is not None or previous is not None, "internal", "a root needs a pin or a predecessor")
    need(pinned_hash is None or th.sha256(text_bytes) == pinned_hash, "signature", "root: not the pinned one")
    document = parse(text_bytes)
    need(document.type == "root", "format", "not a root")
    document.note, document.signed = note, threshold(note, document, "root", "root")
    if previous is not None:
        threshold(note, previous, "root", "root, by the keys before it", document)
        need(document["version"] > previous["version"] and document["network"] == previous["network"], "stale",
             "root: does not follow the one before it")
    return document


def verify(note, root, policies=()):
    """Any signed document but a root. policies: verified ones, for envelopes."""
    text_bytes, _ = notes.parse(note)
    first = re.match(rb"enfilade: ([a-z]+)/v1\n", text_bytes)
    kind = first[1].decode("ascii") if first else None
    if kind in ROLES and kind != "root":
        signed = threshold(note, root, kind, kind)
    else:
        need(kind in ("envelope", "record"), "format", f"{kind}: no document that can be verified here")
        signed = []
    document = parse(text_bytes)
    need(document["network"] == root["network"], "format", f"{kind}: of another network")
    document.note, document.signed = note, signed
    if kind == "policy":
        document.signed = signed + signers(note, document["owners"], root)
        document.team_consents = {(owner.public, prefix) for owner in document["owners"] for prefix, role, key in team.members(root, owner.public)
                                  if role == "holder" and signers(note, [key], root)}
    if kind == "envelope" and document.comments("signed-by"):
        document.signed = [envelope_member(note, document, root)]
    elif kind == "envelope":
        document.signed = [envelope_owner(note, document, policies, root)]
    if kind == "record":
        document.signed = [record_signer(note, document, root)]
    return document


def envelope_owner(note, envelope, policies, root):
    """The one owner, named by the envelope and by its policy, whose signature verifies."""
    named = [policy for policy in policies if policy["name"] == envelope["policy"]]
    need(named, "documents", f"envelope: policy {envelope['policy']} is missing")
    owners = {key for policy in named for key in policy["owners"]}
    signed = signers(note, sorted(owners), root)
    need(notes.count(signed) == 1, "threshold", f"envelope: signed by {notes.count(signed)} owners")
    need(signed[0].public == envelope["owner"], "signature", "envelope: signed by another owner than it names")
    return signed[0]


def granted_keys(document, root):
    """The key in its line `# signed-by`, once for each valid grant that lets it sign this envelope or record."""
    return [key for prefix, role, key in team.members(root, document["owner"])
            if document.secret_name.startswith(prefix) and document.comments("signed-by") == [f"{role} {notes.vkey_text(key)}"]]


def record_signer(note, record, root):
    role, public = record.signer
    need(role != "writer", "signature", "record: signed by a writer")
    need(role != "holder" or granted_keys(record, root), "documents", "record: its signer is not in the team")
    need(role != "new-owner" or team.is_new_owner(root, record), "documents", "record: its signer has not taken the name over")

    key = notes.Key("owner", public)
    need(signers(note, [key], root), "signature", "record: not signed by the key that it names")
    return key


def envelope_member(note, envelope, root):
    granted = granted_keys(envelope, root)
    need(granted, "documents", "envelope: its signer is not in the team")
    need(signers(note, granted, root), "signature", "envelope: not signed by the member that it names")
    return granted[0]


def owner_agrees(policy, envelope):
    is_sealed_for_it = envelope["policy_hash"] == policy.hash and not envelope.is_by_writer
    by_holder = any(first == envelope.owner and envelope.secret_name.startswith(prefix) for first, prefix in policy.team_consents)
    return is_sealed_for_it or by_holder or owner_signed(policy, envelope.owner)


def owner_signed(policy, owner):
    return any(key.public == owner for key in policy.signed) and any(key.public == owner for key in policy["owners"])


def check_status(status, documents):
    """The documents are the very versions that the status names."""
    for document in documents:
        key = (document.type, document["name"] if document.type == "policy" else None)
        found = [item for item in status["documents"] if (item["type"], item.get("name")) == key]
        need(len(found) == 1, "status", f"status does not name the {document.type}")
        need(found[0]["version"] == document["version"] and found[0]["hash"] == document.hash, "stale",
             f"{document.type}: not the version in force")


def check_status_follows(status, previous, root):
    """A newer status that drops a revocation or halt, names an older version, or leaves out a policy without halting it needs
    the root's threshold. For statuses under one root: new holders of a role begin anew."""
    need(status["version"] > previous["version"], "stale", "status: version does not grow")

    def frozen(items):
        return {tuple(sorted((k, v) for k, v in item.items() if v is not None)) for item in items}

    dropped = (frozen(previous["revocations"]) - frozen(status["revocations"])) | (
        frozen(previous["halts"]) - frozen(status["halts"]))
    for kind in ("approver", "standing-approval", "build", "pcr11"):
        dropped |= previous.revoked(kind) - status.revoked(kind)
    named = {(item["type"], item.get("name")): item["version"] for item in status["documents"]}

    def is_taken_back(item):
        if (item["type"], item.get("name")) in named:
            return named[item["type"], item.get("name")] < item["version"]
        return not any(halt["network"] or halt["policy"] == item["name"] for halt in status["halts"])

    if dropped or any(map(is_taken_back, previous["documents"])):
        threshold(status.note, root, "root", "status that takes something back")
