# envelope: makes a sealed envelope, and opens its shares with the nodes' seal keys (for tests of the maker).
"""Randomness comes from a `take(length)` function, so that a test can be deterministic."""
import base64

from enfilade_ref import note as notes
from enfilade_ref import documents, mlkem, shamir, strict, th, walk, wrap


def text_of(fields, payload, stages, more=()):
    """The YAML text, in the order of deploy/manual/reference/documents.md. more: whole lines."""
    lines = ["enfilade: envelope/v1"] + [f"{key}: {value}" for key, value in fields]
    if payload is not None:
        lines.append(f"payload: {base64.b64encode(payload).decode()}")
    lines += [*more, "stages:"]
    for stage in stages:
        lines += [f"  - name: {stage['name']}", f"    need: {stage['need']}"]
        if stage.get("template"):
            lines.append(f"    template: {stage['template']}")
        if stage.get("pin"):
            lines += ["    pin:"] + ["      - {{format: {format}, claim: {claim}, value: {value}}}".format(**item) for item in stage["pin"]]
        lines.append("    members:")
        for m in stage["members"]:
            lines += [f"      - slot: {m['slot']}", f"        node: {m['node']}", f"        profile: {m['profile']}"]
            lines += [f"        {key}: {base64.b64encode(m[key]).decode()}" for key in ("seal", "point", "sealed", "mlkem") if m.get(key)]
            lines.append(f"        commitment: {m['commitment'].hex()}")
    return ("\n".join(lines) + "\n").encode("ascii")


def split(take, secret, stage):
    return shamir.split(secret, stage["need"], [m["slot"] for m in stage["members"]], [take(32) for _ in range(stage["need"] - 1)])


def seal_stage(take, stage, number, identity, network, bound=None):
    """identity: (owner, policy name, envelope id, generation); bound: as for walk.share_context. -> (secret, members), each with its frame"""
    owner, policy_name, envelope_id, generation = identity
    secret, members = take(32), stage["members"]
    shares = split(take, secret, stage)
    salts = split(take, take(32), stage) if stage.get("shares_salts") else None
    sealed = []
    for m in members:
        ctx = walk.share_context(m["profile"], network, owner, policy_name, envelope_id, generation, number, m["slot"],
                                 walk.pin_hash(stage.get("pin")), bound)
        salt, share = salts[m["slot"]] if salts else take(32), shares[m["slot"]]
        scalar = (int.from_bytes(take(40), "big") % (wrap.P256_ORDER - 1) + 1).to_bytes(32, "big")
        if m.get("mlkem_key"):
            ciphertext, shared = mlkem.encapsulate(m["mlkem_key"], take(32))
            ctx = mlkem.hybrid_context(ctx, shared, ciphertext, m["mlkem_key"], wrap.key_point(wrap.key_from_scalar(scalar)), m["seal"])
            m = dict(m, mlkem=ciphertext)
        r, blob = walk.seal_share(m["profile"], m["seal"], scalar, ctx, share, salt)
        sealed.append(dict(m, point=r, sealed=blob, frame=share + salt,
                           commitment=walk.commitment(envelope_id, generation, number, m["slot"], share, salt)))
    return secret, sealed


def seal_templates(take, stages, identity, network, bound_operation):
    """-> (data key, the stages with their sealed members, the lines of `templates`)"""
    sealed, made = [], {}
    for template in dict.fromkeys(stage.get("template") for stage in stages):
        own = [stage for stage in stages if stage.get("template") == template]
        bound = (bound_operation, template or "") if bound_operation else None
        results = [seal_stage(take, stage, i + 1, identity, network, bound) for i, stage in enumerate(own)]
        sealed += [dict(stage, members=members) for stage, (_, members) in zip(own, results)]
        made[template] = walk.dek(*identity[2:], [secret for secret, _ in results])
    if None in made:
        return made[None], sealed, []
    dek = take(32)
    wrapped = {template: base64.b64encode(wrap.keywrap(walk.template_key(key), dek)).decode() for template, key in made.items()}
    return dek, sealed, ["templates:"] + [f"  - {{name: {template}, key: {key}}}" for template, key in wrapped.items()]


def make(take, network, signer, policy, operation, envelope_id, generation, stages, plain, issued_ms, expires_ms, inline=True,
         key=None, is_bound=False, shares_salts=False, frames=None, key_type=None):
    """signer: (private, Key) of the owner; policy: a Document; stages: [{name, need, members: [{slot, node, profile, seal}]}], each
    optionally with `template` and `pin`, and each member with `mlkem_key` for a hybrid envelope;
    key: (use, public key) of a token key, and key_type its type; is_bound: as at level 3; shares_salts: as
    from release 0.3 on; frames: a dict that receives {(position in `stages` from 1, slot): share ‖ salt}. -> (note, sealed payload)"""
    stages = [dict(stage, shares_salts=shares_salts) for stage in stages]
    identity = (signer[1].public, policy["name"], envelope_id, generation)
    dek, sealed_stages, more = seal_templates(take, stages, identity, network, operation if is_bound else None)
    if frames is not None:
        frames.update({(number, m["slot"]): m["frame"] for number, stage in enumerate(sealed_stages, 1) for m in stage["members"]})
    if shares_salts:
        more.append(documents.SHARED_SALTS_LINE)
    if key:
        typed = f" type: {key_type}," if key_type else ""
        more.append(f"key: {{use: {key[0]},{typed} public: {base64.b64encode(key[1]).decode()}}}")
    if is_bound:
        more.append(documents.BOUND_LINE)
    payload = wrap.payload_seal(walk.payload_key(dek), walk.payload_aad(signer[1].public, envelope_id, generation), plain)
    fields = (("network", network), ("id", envelope_id.hex()), ("owner", signer[1].public.hex()), ("generation", generation),
              ("operation", operation), ("policy", policy["name"]), ("policy_hash", policy.hash.hex()),
              ("issued", strict.time_text(issued_ms)), ("expires", strict.time_text(expires_ms)), ("commitment", walk.dek_commitment(dek).hex()),
              ("payload_hash", th.sha256(payload).hex()), ("payload_length", len(payload)))
    return notes.sign(text_of(fields, payload if inline else None, sealed_stages, more), signer), payload


def share_at_node(envelope, stage, slot, seal_key, template=None, mlkem_seed=None):
    """What a node's token does first: unwrap share ‖ salt (64 bytes)."""
    sealed = documents.sealed_stages(envelope, template)[stage - 1]
    bound = (envelope["operation"], template or "") if envelope.is_bound else None
    member = next(m for m in sealed["members"] if m["slot"] == slot)
    ctx = walk.share_context(member["profile"], envelope["network"], envelope.owner, envelope["policy"], envelope["id"],
                             envelope["generation"], stage, slot, walk.pin_hash(sealed["pin"]), bound)
    if member["mlkem"]:
        ctx = mlkem.context_of_recipient(ctx, mlkem_seed, member["mlkem"], member["point"], member["seal"])
    return wrap.keyunwrap(wrap.derive(member["profile"], seal_key, member["point"], ctx), member["sealed"])
