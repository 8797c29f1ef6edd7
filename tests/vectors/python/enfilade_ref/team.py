# team: follows a root's grants and removals from a team's first key ("Verifying a secret's signers" in PROTOCOL.md).
import collections
import struct

from cryptography.exceptions import InvalidSignature

from enfilade_ref import note as notes
from enfilade_ref import sshsig
from enfilade_ref.refuse import need

GRANT_LENGTHS = {"enfilade:grant": 96, "enfilade:grant-card": 115, "enfilade:grant-fido2": 135}

Line = collections.namedtuple("Line", "team prefix role key value is_in_note")


def accepts_sshsig(root):
    return root.comments("accept-sshsig") == ["level 9"]


def grants_in_note(note):
    """{index of the line: granter ‖ signature}"""
    blobs = [(GRANT_LENGTHS[name], bytes(identity) + bytes(rest)) for name, identity, rest in notes.parse(note)[1] if name in GRANT_LENGTHS]
    return {index: grant for length, blob in blobs for index, grant in struct.iter_unpack(f">I{length}s", blob)}


def is_signed(line, root):
    text = (f'enfilade: grant/v1\nnetwork: {root["network"]}\nteam: {line.team.hex()}\nprefix: "{line.prefix}"\n'
            f'key: {line.key.public.hex()}\nrole: {line.role}\n')
    if len(line.value[32:]) in sshsig.LENGTHS:
        return accepts_sshsig(root) and sshsig.is_valid(line.value[:32], line.value[32:], text.encode())
    try:
        notes.check_signature(line.value[:32], line.value[32:], text.encode())
    except InvalidSignature:
        return False
    return True


def lines(root):
    """The root's lines about teams, in their order. `value` is a grant, or the hash of a removal."""
    found, in_note = [], grants_in_note(root.note)
    for index, line in enumerate(root.comments("team")):
        first, prefix, role, vkey, *rest = line.split(" ")
        if role == "removed":
            value = bytes.fromhex(rest[0])
        else:
            value = notes.base64_read(rest[0], "grant") if rest else in_note.get(index, b"")
        found.append(Line(bytes.fromhex(first), prefix.removeprefix("/"), role, notes.vkey_read(vkey), value, is_in_note=not rest))
    return found


def members(root, team):
    """The valid grants of all prefixes of this first key, as (prefix, role, key). Whoever has ever been a member is listed."""
    found, may_grant = [], {}
    for line in (line for line in lines(root) if line.team == team):
        holders = may_grant.setdefault(line.prefix, {team})
        is_valid = line.role != "removed" and line.value[:32] in holders and is_signed(line, root)

        holders.discard(line.key.public)
        if is_valid:
            found.append((line.prefix, line.role, line.key))
            holders |= {line.key.public} if line.role == "holder" else set()
    return found


def check_grants_in_note(root):
    for line in (line for line in lines(root) if line.is_in_note):
        need((line.prefix, line.role, line.key) in members(root, line.team), "signature", f"root: no valid grant for {line.key.name}")


def present_role(root, name, key):
    """Returns the first key of the team to which the root gives the name, and the role that this key has there now."""
    owners = [(prefix, notes.vkey_read(vkey).public) for vkey, _, prefix in (line.partition(" ") for line in root.comments("owner-key"))]
    prefix, team = max((owner for owner in owners if name.startswith(owner[0])), default=(None, None))
    roles = [line.role for line in lines(root) if (line.team, line.prefix, line.key.public) == (team, prefix, key)]
    return team, roles[-1] if roles else "holder" if key == team else "removed"


def find_removal(root, team, name, key):
    """Returns the hash of the removal that decides about this key's documents, or None. A `team` of None stands for any team."""
    removals = [line for line in lines(root) if line.role == "removed" and line.key.public == key and team in (None, line.team)]
    if covering := [line for line in removals if name.startswith(line.prefix)]:
        return covering[0].value

    present_team, role = present_role(root, name, key)
    is_member = present_team == team and role != "removed"
    return removals[0].value if removals and team is not None and not is_member else None


def deciding_removal(root, document):
    role, key = document.signer
    return find_removal(root, None if role == "new-owner" else document["owner"], document.secret_name, key)


def is_new_owner(root, record):
    owner, name, key = record["owner"], record.secret_name, record.signer[1]
    present_team, role = present_role(root, name, key)
    if present_team in (None, owner) or not find_removal(root, owner, name, owner):
        return False
    return role == "holder" or bool(find_removal(root, None, name, key) and not find_removal(root, owner, name, key))
