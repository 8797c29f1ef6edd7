# policy_edits: policies that use every key, and edits of them. Not every edit gives a valid policy.
import base64
import copy
import hashlib
import json
import re

import yaml
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from world import TOP


def vkey(name, number=0):
    key = b"\1" + hashlib.sha256(f"{name} {number}".encode()).digest()
    return name + "+" + hashlib.sha256(name.encode() + b"\n" + key).hexdigest()[:8] + "+" + base64.b64encode(key).decode()


def encoded(key, encoding=serialization.Encoding.DER, form=serialization.PublicFormat.SubjectPublicKeyInfo):
    return base64.b64encode(key.public_bytes(encoding, form)).decode()


def hexes(length):
    return f"[{'a1' * length}]"


CURVE = [ec.derive_private_key(number, ec.SECP256R1()).public_key() for number in (101, 102, 103)]
SPKI = [encoded(key) for key in CURVE]
POINTS = [encoded(key, serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint) for key in CURVE]
RSA = [encoded(rsa.RSAPublicNumbers(65537, 2**2047 + number).public_key()) for number in (1, 3)]
H32, H48, H64, TWO = hexes(32), hexes(48), hexes(64), f"[{vkey('vera')}, {vkey('walt')}]"
TPM = f"{{evidence: {{format: tpm2, pcrs: [{{index: 4, values: {H32}}}, {{index: 7, values: {H32}}}]}}}}"
YOUNG = TPM.replace("tpm2", "tpm2, max_boot_age_s: 60")  # the same edit means something else here than in TPM
DCAP = (f"tcb_status: [OutOfDate], advisories: [INTEL-SA-00615], max_tcb_age_days: 30, min_tcb_evaluation: 17, fmspc: {hexes(6)}, "
        f"ppid: {hexes(16)}, platform_instance: {hexes(16)}")
PSA = f"keys: [{SPKI[0]}], implementation_id: {H32}, instance_id: {hexes(33)}, software: {H32}, software_signers: {H32}"
TOKEN = 'issuer: ["https://ci.example"], subject: ["repo:shop/db"]'
EVIDENCE = (
    f"tpm2, pcrs: [{{index: 4, values: {H32}}}], pcrs_sha384: [{{index: 4, values: {H48}}}], pcrs_sha512: [{{index: 4, values: {H64}}}], "
    f"max_boot_age_s: 60, ak_roots: {H32}, gce_project: [shop], gce_zone: [west], gce_instance: [web], pcr11_keys: [{RSA[0]}]",
    f"snp, measurement: {H48}, host_data: {H32}, id_key_digest: {H48}, author_key_digest: {H48}, family_id: {hexes(16)}, image_id: {hexes(16)}, "
    f"product: [genoa], cpu: [19-11-01], ark: {H32}, chip_id: {H64}, provider: [cloud], max_vmpl: 1, min_guest_svn: 1, min_fmc: 1, min_bl: 1, "
    "min_tee: 1, min_snp: 24, min_ucode: 84, mitigations: 2, allow: [debug], accept_unknown: [version-7]",
    f"snp, builds: {{name: web, signers: {TWO}, threshold: 1, least_version: 1, measures: [measurement]}}",
    "tdx, " + "".join(f"{key}: {H48}, " for key in "mrtd rtmr0 rtmr1 rtmr2 rtmr3 mrconfigid mrowner mrownerconfig mrservicetd".split())
    + f'xfam: ["0x00000000000602e7"], checks: [current-tcb], tcb_grace_days: 730, {DCAP}',
    f"sgx, mrenclave: {H32}, mrsigner: {H32}, isv_prod_id: 1, min_isv_svn: 1, config_id: {H64}",
    f"nitro, pcrs: [{{index: 0, values: {H48}}}], max_age_s: 60",
    f"nitrotpm, pcrs: [{{index: 4, values: {H48}}}]",
    f"azure, measurement: {H48}, pcrs: [{{index: 4, values: {H32}}}], vm_id: [web]",
    f"cca, rim: {H32}, rems: [{{index: 0, values: {H32}}}], rpv: {H64}, platform_config: {H32}, keys: [{SPKI[0]}]",
    f"psa, {PSA}",
    f"ear, keys: [{SPKI[0]}], policy_ids: [strict], submods: [cpu, gpu]",
    f"jwt, {TOKEN}, keys: [{SPKI[0]}], subject_claim: [job, repo], claims: [{{path: [job, ref], values: [main]}}]",
    f"jwt, {TOKEN}, roots: {H32}",
    f"jwt, {TOKEN}, issuer_keys: {{name: ci, signers: {TWO}, threshold: 1}}")
FACTORS = (
    *(f"{{evidence: {{format: {keys}}}}}" for keys in EVIDENCE),
    f"{{all: [{{evidence: {{format: snp, measurement: {H48}}}}}, {{evidence: {{format: nvidia, measurements: [{{index: 2, values: {H48}}}], "
    f"manifest_signers: {H32}, chip: [gh100], driver: [r550], vbios: {hexes(8)}, device_id: {H32}, count: 2}}}}]}}",
    f'{{all: [{{device_name: {{patterns: [web-1]}}}}, {{device_ca: {{sha256: {H32}}}}}, {{vouched: {{count: 1, by: {TWO}}}}}, '
    '{network: {cidrs: ["10.0.0.0/16"]}}, {time: {days: [mon], from: "08:00", to: "18:00", zone: Europe/Berlin}}, '
    "{quota: {count: 5, window_s: 3600, per: device}}]}",
    f"{{any: [{{all: [{{device_name: {{patterns: [web-1]}}}}, {TPM}]}}, {{all: [{{device_name: {{patterns: [web-2]}}}}, {TPM}]}}]}}",
    f'{{all: [{{evidence: {{format: jwt, {TOKEN}, roots: {H32}}}}}, {{own_secrets: {{prefix: shop/, subject: "repo:shop/*"}}}}]}}',
    f"{{all: [{{any: [{{device: enrolled}}]}}, {TPM}, {YOUNG}]}}",
    f"{{all: [{{all: [{TPM}, {{device: enrolled}}]}}, {YOUNG}]}}",
    f"{{at_least: {{count: 2, of: [{TPM}, {TPM}, {YOUNG}]}}}}")
SETTINGS = f"""
shares: in_token
quotes: per_stage
repair: allowed
repair_operators: [one]
repair_wait_s: 600
recovery_window_s: 7000
hsm_keys: attested
hsm_roots: {H32}
recovery: {{need: 1, keys: [{{name: rita, key: {POINTS[0]}}}, {{name: sam, key: {POINTS[2]}}}]}}
approvers:
  - {{name: people, people: [{{key: {vkey("alice")}, devices: [laptop]}}, {{key: {vkey("bob")}}}]}}
  - {{name: staff, people: [{{key: {vkey("eve")}}}]}}
classes: [{{name: high, templates: [strong]}}]
templates:
  - name: weak
    distinct: [region]
    apart: [{{stages: [gate, vault], by: operator}}]
    stages:
      - {{name: gate, need: 2, regions: [west, east], operators: [one, two], vendors: [v, w], min_regions: 1, min_operators: 1, min_vendors: 1,
         order: in_turn, audit: confirmed, shares: in_token, factors: {{device: enrolled}}}}
      - {{name: vault, need: 1, audit: local,
         factors: {{approvals: {{count: 1, of: people, text: Opens, within_s: 60, standing: {{uses: 5, lifetime_s: 600}}}}}}}}
  - {{name: strong, stages: [{{name: gate, need: 2, audit: local, factors: {{device: enrolled}}}}]}}
"""
STAGES = "stages: [{name: gate, need: 1, audit: local, factors: %s}, {name: vault, need: 1, audit: local, factors: %s}]\n"
POLICIES = [yaml.load(f"operations: [open]\nowners: [{vkey('frank')}]\nchain_lifetime_s: 3600\n{rules}", yaml.BaseLoader) for rules in (
    SETTINGS, "post_quantum: transition\nrepair: allowed\n" + STAGES % (TPM, TPM),
    *(STAGES % (factors, "{device: enrolled}") for factors in FACTORS))]
OTHER = {"confirmed": "majority", "local": "confirmed", "per_stage": "per_walk", "in_turn": "at_once", "transition": "required",
         "device": "policy", "region": "vendor", "operator": "region", "mon": "tue", "08:00": "08:01", "18:00": "18:01",
         "Europe/Berlin": "Europe/Paris", "10.0.0.0/16": "10.0.0.0/15", "genoa": "turin", "debug": "migration", "OutOfDate": "SWHardeningNeeded",
         "measurement": "host_data", "people": "staff", "strong": "weak", "nitro": "nitrotpm", "version-7": "version-8",
         SPKI[0]: SPKI[1], POINTS[0]: POINTS[1], RSA[0]: RSA[1], "current-tcb": "td-attributes", "shop/": "pay/"}
ORDERED = ("stages", "templates", "path", "subject_claim")


def keys_in(*patterns):
    """The keys that these source files define."""
    text = "".join(file.read_text() for pattern in patterns for file in TOP.glob(pattern))
    return set(re.findall(r'\b(?:FIELD\w*|CYAML_FIELD\w*|\w*RULE)\(\s*"(\w+)"', text))


def other_value(value):
    """A value of the same kind that differs as little as possible. In a hash, that is one digit in the middle."""
    if value in OTHER:
        return OTHER[value]
    if value.isdigit():
        return str(int(value) + 1)
    if re.fullmatch(r"(0x)?[0-9a-f]{12,}", value):
        middle = len(value) // 2
        return f"{value[:middle]}{(int(value[middle], 16) + 1) % 16:x}{value[middle + 1:]}"
    if value.count("+") >= 2:
        return vkey(value.split("+")[0], 1)
    return value + "x"


def places(tree, outer=()):
    """Yields (container, position, keys) for everything in the tree. `keys` lead there from the top."""
    for position, value in tree.items() if isinstance(tree, dict) else enumerate(tree):
        inner = (*outer, position) if isinstance(tree, dict) else outer
        yield tree, position, inner
        if not isinstance(value, str):
            yield from places(value, inner)


def ways(parent, at, keys):
    """Returns the edits of one place, as functions."""
    value, key = parent[at], keys[-1]
    found = [lambda: parent.pop(at)]
    if isinstance(value, str):
        found.append(lambda: parent.__setitem__(at, other_value(value)))
    if isinstance(parent, list):
        found.append(lambda: parent.append(other_value(value) if isinstance(value, str) else copy.deepcopy(value)))
    if isinstance(value, list) and len(value) > 1:
        found.append(value.reverse)
    if isinstance(value, dict) and key in ("factors", "all", "any", "of"):
        found += [lambda word=word: parent.__setitem__(at, {word: [value, yaml.load(TPM, yaml.BaseLoader)]}) for word in ("all", "any")]
    if key in ("all", "any") and isinstance(parent, dict):
        found.append(lambda: parent.__setitem__("all" if key == "any" else "any", parent.pop(key)))
    return found


def single_edits(policy):
    """Yields (keys, edited policy) for each way to edit each place."""
    for number, place in enumerate(places(policy)):
        for way in range(len(ways(*place))):
            edited = copy.deepcopy(policy)
            ways(*list(places(edited))[number])[way]()
            yield place[2], edited


def random_edit(policy, dice):
    edited = copy.deepcopy(policy)
    dice.choice(ways(*dice.choice(list(places(edited)))))()
    return edited


def members(tree, word):
    """The meanings of the factors that `tree` joins with `all` or `any`, however they are grouped."""
    for own in ("all", "any"):
        if own == word and own in tree:
            return set().union(*(members(item, word) for item in tree[own]))
        if own in tree and len({meaning(item) for item in tree[own]}) == 1:
            return members(tree[own][0], word)
    return {meaning(tree)}


def meaning(tree, key=None):
    """A text that is equal for policies that differ only in the order of a set, a repeated value, or the grouping of factors."""
    if isinstance(tree, str):
        return json.dumps(tree)
    if isinstance(tree, list):
        items = [meaning(item) for item in tree]
        return str(items if key in ORDERED else sorted(items if key == "of" else set(items)))
    for word in ("all", "any"):
        if tree.get(word):
            joined = sorted(members(tree, word))
            return meaning(tree[word][0]) if len({meaning(item) for item in tree[word]}) == 1 else str((word, joined))
    return str(sorted((name, meaning(value, name)) for name, value in tree.items() if value != []))
