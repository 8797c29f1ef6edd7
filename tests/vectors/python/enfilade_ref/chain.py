# chain: is this chain admissible under its policy, envelope, roster and status?
"""check() is written from the rules in common/admission/chain.h, each a function of its own."""
import base64
import itertools

from enfilade_ref import documents, key_types, reference_values, strict
from enfilade_ref.refuse import need


class World:
    """The verified documents that judge a chain."""

    def __init__(self, policy, envelope, roster, status, others=()):
        self.policy, self.envelope, self.roster, self.status = policy, envelope, roster, status
        self.others = list(others)  # the envelopes of the chain's other_envelopes
        self.nodes = {node["name"]: node for node in roster["nodes"]}


def check_opens(w, chain):
    policy, envelope = w.policy, w.envelope
    need(chain["network"] == policy["network"] == envelope["network"] == w.roster["network"] == w.status["network"], "chain",
         "documents of different networks")
    need(chain["policy"] == policy.hash, "chain", "chain names another policy")
    need(envelope["policy"] == policy["name"], "policy", "envelope names another policy")
    need(any(key.public == envelope.owner for key in policy["owners"]), "policy", "owner is not one of the policy's")
    need(documents.owner_agrees(policy, envelope), "policy",
         "envelope does not name this version and its owner did not sign it")
    need(chain["operation"] == envelope["operation"] and chain["operation"] in policy["operations"], "chain",
         "operation is not the envelope's or not the policy's")


def check_template(w, chain):
    need(chain["template"] in documents.templates(w.policy), "chain", "the policy has no such template")
    need(documents.sealed_stages(w.envelope, chain["template"]), "policy", "the envelope was not sealed for this template")
    allowed = {item["name"]: item["templates"] for item in w.policy["classes"] or ()}
    need(chain["class"] is None or chain["template"] in allowed.get(chain["class"], ()), "chain", "the class may not use this template")


def stages_of(w, chain):
    """The chain's, the envelope's and the policy's."""
    return chain["stages"], documents.sealed_stages(w.envelope, chain["template"]), documents.templates(w.policy)[chain["template"]]["stages"]


def check_stages(w, chain):
    names = [[stage["name"] for stage in stages] for stages in stages_of(w, chain)]
    need(names[0] == names[1] == names[2], "chain", "stages differ in name or order")
    for listed, sealed, rule in zip(*stages_of(w, chain)):
        where = f"stage {listed['name']}"
        need(listed["need"] == sealed["need"] >= rule["need"], "chain", f"{where}: need")
        need(len(listed["members"]) >= listed["need"], "chain", f"{where}: fewer members than need")
        members = {(m["slot"], m["node"]): m for m in sealed["members"]}
        for member in listed["members"]:
            key = (member["slot"], member["node"])
            need(key in members, "chain", f"{where}: {member['node']} is not a member with slot {member['slot']}")
            check_member(w, members[key], rule, where)


def check_listing(w, chain):
    """Whichever listed members answer, they may serve together. In a judged lineup nodes see to that, except in the last stage."""
    template = documents.templates(w.policy)[chain["template"]]
    stages = list(zip(chain["stages"], template["stages"]))[-1 if chain["lineup"] else 0:]
    for listed, rule in stages:
        check_diversity([w.nodes[m["node"]] for m in listed["members"]], listed["need"], rule, f"stage {listed['name']}")
    seats = [(listed, w.nodes[m["node"]]) for listed, _ in stages for m in listed["members"]]
    for (stage_a, a), (stage_b, b) in itertools.combinations(seats, 2):
        apart = [rule["by"] for rule in template["apart"] or () if set(rule["stages"]) == {stage_a["name"], stage_b["name"]}]
        if stage_a is not stage_b or stage_a["need"] > 1:
            for trait in (template["distinct"] or []) + apart:
                need(a[trait] != b[trait], "chain", f"{a['name']} and {b['name']} have one {trait}")


def check_key_and_pins(w, chain):
    key = w.envelope["key"]
    for use in ("sign", "decrypt"):
        need(chain[use] is None or (key and key["use"] == use), "chain", f"the envelope has no key to {use} with")
    need(chain["sign"] is None or chain["scheme"] in key_types.SCHEMES[key["type"]], "chain", "the scheme does not fit the key")
    for _, sealed, rule in zip(*stages_of(w, chain)):
        if sealed["pin"]:
            need(documents.demands_evidence(rule["factors"], reference_values.MEASURE_THE_WORKLOAD), "policy",
                 f"stage {rule['name']} is pinned and can be passed without a measurement")


def check_member(w, member, rule, where):
    node = w.nodes.get(member["node"])
    need(node is not None and "hsm" in node["roles"], "chain", f"{where}: {member['node']} is not in the roster")
    next_seals = [base64.b64decode(line.split()[4]) for line in w.roster.text.decode().split("\n")
                  if line.startswith(f"# next-keys: {member['node']} ")]
    need(member["seal"] in [node["seal"], *next_seals] and node["profile"] == member["profile"], "chain",
         f"{where}: {member['node']} has another seal key or profile now")
    need(node["profile"] != 4 or not (rule["shares"] or w.policy["shares"]), "chain", f"{where}: shares must stay in the token")
    for filter_, field in (("regions", "region"), ("operators", "operator"), ("vendors", "vendor")):
        need(rule[filter_] is None or node[field] in rule[filter_], "chain", f"{where}: {field} {node[field]} is not allowed")


def least_distinct(values, count):
    """How many distinct values the least diverse `count` of them have."""
    groups = sorted((values.count(value) for value in set(values)), reverse=True)
    used = 0
    while count > 0:
        count -= groups[used]
        used += 1
    return used


def check_diversity(nodes, count, rule, where):
    for field in ("region", "operator", "vendor"):
        least = rule[f"min_{field}s"] or 0
        need(least_distinct([node[field] for node in nodes], count) >= least, "chain", f"{where}: too few {field}s")


def check_distinct(w, chain):
    listed = [member["node"] for stage in chain["stages"] for member in stage["members"]]
    need(len(set(listed)) == len(listed), "chain", "one node in two slots")
    seals = [w.nodes[node]["seal"] for node in listed]
    need(len(set(seals)) == len(seals), "chain", "one seal key in two slots")


def check_revoked(w, chain):
    listed = {member["node"] for stage in chain["stages"] for member in stage["members"]}
    for item in w.status["revocations"]:
        need(item["kind"] != "node" or item["id"] not in listed, "revoked", f"node {item.get('id')} is revoked")
        need(item["kind"] != "chain" or item["hash"] != chain.hash, "revoked", "chain is revoked")
    for item in w.status["withdrawn"]:
        same = item["owner"] == w.envelope.owner and item["envelope"] == w.envelope["id"]
        need(not same or w.envelope["generation"] >= item["least_generation"], "revoked", "generation is withdrawn")
    for item in w.status["halts"]:
        need(item["network"] is None, "halted", "network is halted")
        need(item["node"] is None or item["node"] not in listed, "halted", f"node {item['node']} is halted")
        need(item["policy"] is None or item["policy"] != w.policy["name"], "halted", "policy is halted")


def check_sealing(w):
    rule = w.policy["post_quantum"]
    if not w.envelope.is_hybrid:
        need(rule is None or (rule == "transition" and w.envelope["policy_hash"] != w.policy.hash), "policy", "the envelope is classical")


def check_together(w, chain):
    envelopes = [w.envelope, *w.others]
    need(len({e["id"] for e in envelopes}) == len(envelopes), "chain", "one secret twice")
    need(len({(e.owner, e.is_hybrid) for e in envelopes}) == 1, "chain", "the envelopes differ in owner or sealing")
    for e in envelopes:
        need(e.is_bound and not e["key"] and not any(stage["pin"] for stage in e["stages"]), "chain", "an envelope must walk alone")
    leaves = [documents.leaf_terms(rule["factors"]) for rule in stages_of(w, chain)[2]]
    need(not any(kind == "approvals" and terms["standing"] for stage in leaves for kind, terms in stage), "chain", "standing approvals")


def check(w, chain, now_ms):
    """Refused with chain, policy, revoked, halted or expired."""
    envelopes = [w.envelope, *w.others]
    need([chain["envelope"], *(chain["other_envelopes"] or ())] == [e.hash for e in envelopes], "chain", "chain names another envelope")
    for envelope in envelopes:
        check_one(World(w.policy, envelope, w.roster, w.status), chain, now_ms)
    if w.others:
        check_together(w, chain)


def check_one(w, chain, now_ms):
    check_opens(w, chain)
    check_template(w, chain)
    check_stages(w, chain)
    check_listing(w, chain)
    check_distinct(w, chain)
    check_revoked(w, chain)
    check_key_and_pins(w, chain)
    check_sealing(w)
    need(chain["not_after"] > now_ms, "expired", "chain's not_after is past")
    need(chain["not_after"] <= now_ms + 1000 * w.policy["chain_lifetime_s"], "chain", "chain lives longer than the policy allows")


def make(policy, envelope, not_after_ms, template=None, sign=None, decrypt=None, scheme=None, message=None, others=()):
    """A chain that lists all of the envelope's members for one template. sign: a digest; decrypt: a point."""
    fields = {"enfilade": "chain/v1", "network": envelope["network"], "operation": envelope["operation"], "policy": policy.hash.hex(),
              "envelope": envelope.hash.hex(), "other_envelopes": others and f"[{', '.join(e.hash.hex() for e in others)}]",
              "not_after": strict.time_text(not_after_ms), "template": template,
              "sign": sign and sign.hex(), "scheme": scheme, "message": message and base64.b64encode(message).decode(),
              "decrypt": decrypt and base64.b64encode(decrypt).decode()}
    text = "".join(f"{key}: {value}\n" for key, value in fields.items() if value) + "stages:\n"
    for stage in documents.sealed_stages(envelope, template):
        members = ", ".join(f"{{slot: {m['slot']}, node: {m['node']}}}" for m in stage["members"])
        text += f"  - {{name: {stage['name']}, need: {stage['need']}, members: [{members}]}}\n"
    return documents.parse(text.encode("ascii"))
