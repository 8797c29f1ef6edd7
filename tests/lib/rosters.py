# rosters: changes the nodes of a network from `network init`, with rosters that the test writes and signs itself.
"""    rosters.admit(w, rosters.join(w, "n4"))     # creates the host, and signs a roster with the entry that it has posted
    w.localnet("start", "n4")
    rosters.remove(w, "n1")

This needs no signer and no change, so it suits tests of what nodes do with a roster. Tests of `add`, `remove` and `plan` use `founded`."""
import base64
import json
import re

import logins
import many_devices
import world


def text(w):
    return (w.net / "config/roster.note").read_text().partition("\n\n")[0] + "\n"


def publish(w, edited, *options, code=0):
    """Signs this text as the next roster, and a status that names it. Returns the result of `network publish`."""
    draft = w.tmp / "next-roster.note"
    draft.write_text(many_devices.sign(w, "roster", many_devices.next_version_text(edited + "\n")))
    done = w.run("network", "publish", w.net, draft, *options, code=code)
    if done.code == 0:
        w.run("document", "status", "--network", w.net, *options)
    return done


# ---- texts

def block(roster, node):
    """Returns the node's lines under `nodes`, or ""."""
    return "".join(re.findall(rf"(?m)^  - name: {node}\n(?:    .*\n)+", roster))


def lines_about_keys(roster, node):
    return re.findall(rf"(?m)^ *# (?:next-keys|mlkem|key-attestation): {node} .*\n", roster)


def with_entry(roster, node, entry):
    for line in lines_about_keys(roster, node):
        roster = roster.replace(line, "")
    last = block(roster, re.findall(r"(?m)^  - name: (\S+)", roster)[-1])
    listed = block(roster, node)
    roster = roster.replace(listed, block(entry, node)) if listed else roster.replace(last, last + block(entry, node))
    return roster + "".join(line.lstrip() for line in lines_about_keys(entry, node))


def without(roster, node):
    """The roster keeps the log key of a node that has left."""
    log_keys = re.findall(r"log: [^+]+\+\w+\+([\w+/=]+)", block(roster, node))
    former = "".join(f"# former-node: {node} {base64.b64decode(key)[1:].hex()}\n" for key in log_keys)
    return with_entry(roster, node, "") + former


# ---- hosts

def host(w, node):
    return w.net / "nodes" / node


def invitation(w):
    return w.run("invite", config="client").out.strip()


def entry(w, printed):
    """Returns the entry that a host's command has posted. `printed` is the JSON of that command."""
    root_hash, topic = bytes.fromhex(invitation(w)[-64:]), f"request/{printed['fingerprint']}"

    def posted():
        with logins.Line(w, "c1") as line:
            line.get("Introduce", {"root_hash": root_hash}, "Documents")
            return line.get("ItemsGet", {"prefix": topic, "with_bodies": 1}, "Items")["items"]
    return world.until(posted, 5, "c1 has the entry")[0]["body"].decode()


def join(w, node, *options, region="east", operator=None):
    """The network must be running. Returns the JSON of `node join`."""
    place = "--address", w.address(node), "--region", region, "--operator", operator or f"op{node[1:]}"
    try:
        return json.loads(w.run("node", "join", node, invitation(w), *place, "--dir", host(w, node), "--wait", 0, "--json", *options).out)
    finally:
        w.run("node", "stop", "--dir", host(w, node), code=None)  # or a process would start the node once it is admitted, beside `localnet`


def connect_host(w, node):
    """Afterwards, the commands of this running node's host can post an entry. `localnet` still starts and stops the node."""
    w.localnet("stop", node)
    join(w, node, region=w.entries[node]["region"], operator=w.entries[node]["operator"])
    (host(w, node) / "pending.entry").unlink(missing_ok=True)  # `join` asks to make a mirror of a node that is none
    w.localnet("start", node)


# ---- changes

def admit(w, printed, *options, code=0):
    return publish(w, with_entry(text(w), printed["node"], entry(w, printed)), *options, code=code)


def remove(w, node, *options):
    w.run("document", "status", "--network", w.net, "--revoke-node", node, *options)
    publish(w, without(text(w), node), *options)


def name_successors(w, *pairs):
    """Each pair is (the replaced node, the node that may get its shares)."""
    publish(w, text(w) + "".join(f"# successor: {replaced} {successor}\n" for replaced, successor in pairs))
