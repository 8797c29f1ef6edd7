# ssh_forms: signs as a card or a FIDO2 key would, with a key in memory, and also in the ways that must not count.
import base64
import re
import struct

import logins
from enfilade_ref import note, sshsig


def card(key, text, **how):
    return sshsig.strings(sshsig.CARD, key.sign(sshsig.message(text, **how)))


def fido2(key, text, flags=sshsig.USER_PRESENT, counter=1, application=b"ssh:", **how):
    tail = struct.pack(">BI", flags, counter)
    return sshsig.strings(sshsig.FIDO2, key.sign(sshsig.fido2_data(sshsig.message(text, **how), tail, application))) + tail


def line(name, public, signature):
    """The note's line for a signature in any form."""
    kind = note.TYPE_SSHSIG if len(signature) in sshsig.LENGTHS else note.TYPE_ED25519
    return f"— {name} {base64.b64encode(note.key_id(note.Key(name, public), kind) + signature).decode()}\n"


def signed(text, name, key, *signatures):
    """Each of `signatures` is a function of the key and the text's bytes."""
    return text + "\n" + "".join(line(name, logins.public(key), sign(key, text.encode())) for sign in signatures)


def sign_change(w, who):
    """Gives the planned change this person's signatures in the SSHSIG form. `w` is a team_nodes.TeamNodes."""
    file = w.home(who) / "planned.change"
    w.on(who, "change", "show", w.planned, "--out", file)
    unsigned = file.read_text()
    w.on(who, "change", "sign", file, "--yes")

    texts = [unsigned[found.end():][:int(found[1])].encode() for found in re.finditer(r"(?m)^document: (\d+)\n", unsigned)]
    record = file.read_text().removeprefix(unsigned)
    for text in texts:
        record = record.replace(w.key(who).sign(text).hex(), card(w.key(who), text).hex())
    file.write_text(unsigned + record)
    w.on(who, "change", "send", file)
