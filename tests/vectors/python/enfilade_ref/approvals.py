# approvals: the texts that approvers sign, each in its one spelling.
"""From deploy/manual/reference/documents.md, "Approvals". A text is a dict of its fields: times in ms, hashes and ids bytes."""
from enfilade_ref import note as notes
from enfilade_ref import strict
from enfilade_ref.refuse import need
from enfilade_ref.strict import hex_of, mapping, name, number, one_of, sequence, time_ms

MATTER = "network policy operation secret stage text"
SESSION = f"{MATTER} input device from reason session issued expires comment"
ORDER = {"approval": SESSION, "refusal": SESSION, "withdrawal": "network policy standing issued expires comment",
         "standing-approval": f"{MATTER} devices uses counted_by issued expires comment"}
OPTIONAL = ("text", "input", "device", "from", "reason", "devices", "comment")
QUOTED = ("text", "input", "from", "reason", "comment")
USES = number(1, 1000000)
FIELDS = {**dict.fromkeys(("network", "policy", "operation", "stage", "device"), name), **dict.fromkeys(QUOTED, strict.words(200)),
          "from": strict.words(63), "secret": hex_of(16), "session": hex_of(32), "standing": hex_of(32), "issued": time_ms, "expires": time_ms,
          "devices": sequence(name, 1, 8), "uses": USES,
          "counted_by": sequence(mapping({"node": name, "uses": USES}), 1, 16, unique=lambda share: share["node"])}


def signed_form(words):
    """Words that are not ASCII travel, and are signed, as "xn--" and their Punycode (RFC 3492)."""
    return words if words.isascii() else "xn--" + words.encode("punycode").decode("ascii")


def line(key, value):
    if key == "counted_by":
        return "counted_by:\n" + "".join(f"  - {{node: {share['node']}, uses: {share['uses']}}}\n" for share in value)
    if key in QUOTED:
        value = "'" + value.replace("'", "''") + "'"
    elif key == "devices":
        value = f"[{', '.join(value)}]"
    elif key in ("issued", "expires"):
        value = strict.time_text(value)
    return f"{key}: {value.hex() if isinstance(value, bytes) else value}\n"


def text_of(kind, fields):
    return (f"enfilade: {kind}/v1\n" + "".join(line(key, fields[key]) for key in ORDER[kind].split() if fields.get(key))).encode("ascii")


def pass_text(network, bearer, expires_ms):
    """What an approver signs for a Watch. bearer: the hash of the key of the approver's TLS certificate."""
    return f"enfilade: pass/v1\nnetwork: {network}\nbearer: {bearer.hex()}\nexpires: {strict.time_text(expires_ms)}\n".encode("ascii")


def input_words(chain):
    if chain["message"]:
        return f"signs the message with the SHA-256 {chain['sign'].hex()}"
    if chain["sign"]:
        return f"signs the digest {chain['sign'].hex()}"
    return f"decrypts for the sender key {chain['decrypt'].hex()}" if chain["decrypt"] else None


def asked(chain, policy, envelope, stage, terms, sid, device, reason):
    """The fields that a yes or a no for this session must have. stage: its name; terms: its `approvals` factor."""
    return {"network": chain["network"], "policy": policy["name"], "operation": chain["operation"], "secret": envelope["id"], "stage": stage,
            "text": terms["text"], "input": input_words(chain), "device": device or None, "reason": reason or None, "session": sid}


def verify(note, keys):
    """A note with one signature, by one of these keys. -> (kind, fields, key)"""
    text, signed = notes.verify(note, keys, accepts_sshsig=True)
    need(len(signed) == 1 and note[len(text):].count(b"\n") == 2, "signature", "an approval has one signature, by an approver")
    kind = text.split(b"\n")[0].decode("ascii").removeprefix("enfilade: ").removesuffix("/v1")
    need(kind in ORDER, "format", "not a text that approvers sign")
    required = {key: FIELDS[key] for key in ORDER[kind].split() if key not in OPTIONAL}
    fields = mapping({"enfilade": one_of(f"{kind}/v1"), **required}, {key: FIELDS[key] for key in OPTIONAL})(strict.load(text), "")
    need(fields["issued"] < fields["expires"], "format", "expires before it is issued")
    need(all(share["uses"] <= fields["uses"] for share in fields.get("counted_by", ())), "format", "a share above the uses")
    need(text_of(kind, fields) == text, "format", "not the one spelling of this text")
    return kind, fields, signed[0]
