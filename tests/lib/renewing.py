# renewing: loses a host of setup.md's network, and restores or replaces it as nodes.md says.
"""The functions take a setup_page.Network. Operators keep their key backups in its `key_backups`, off the hosts."""
import datetime
import json
import re

import cases
from finding_names import findings_named
from world import until

SIGNERS = ("alice", "carol")


def moment(seconds):
    return datetime.datetime.fromtimestamp(int(seconds), datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


def status(net):
    return json.loads(net.do("alice", "network status --json", code=None, seconds=90).out)


def states(net):
    return {row["node"]: row["state"] for row in status(net)["nodes"]}


def copy_warnings(net):
    return [row["text"] for row in findings_named(status(net), "log-copies-too-few")]


def back_up(net, *hosts):
    backups = vars(net).setdefault("key_backups", {})
    for host in hosts:
        until(lambda host=host: net[host].run("flock -n /etc/enfilade true", code=None).code == 0, 60, f"the last command on {host} has finished")
        backups[host] = net[host].run("enfilade node backup --plaintext keys >&2; tar -c keys | base64; rm -r keys", seconds=90).out


def new_host(net, name, number):
    host = net.machines[name] = net.add(f"{name}-{next(net.cables)}", number)
    host.run(f"hostname {name}; apt-get install enfilade-node")
    return host


def await_node(net, name):
    until(lambda: states(net).get(name) == "serving", 120, f"{name} serves")
    net.await_agreement("alice")


def restart(net, *names):
    for name in names:
        net[name].run("enfilade node stop; enfilade node start", seconds=120)
        await_node(net, name)


def restore(net, name, operator, people=SIGNERS):
    """The new host gets the address of the old one. A configuration server then needs no change, and prints no line."""
    net[name].power_off()
    host = new_host(net, name, net[name].number)
    host.run("base64 -d | tar -x", stdin=net.key_backups[name].encode())
    said = net.notice(host.run(f"enfilade node restore keys --address {host.address}:7600; rm -r keys", seconds=120))
    for person in people if "fingerprint" in said.out else ():
        net[person].run(f"enfilade add --nodes {name}={operator}", stdin=(said.err + said.out).encode(), seconds=120)
    await_node(net, name)
    back_up(net, name)


def replace(net, old, new, number, operator, is_signer=False, force=False, people=SIGNERS):
    """The old host is dead, so it is removed at once. `repair` must follow."""
    region = next(row["region"] for row in status(net)["nodes"] if row["node"] == old)
    net[old].power_off()
    host = new_host(net, new, number)
    invitation = net.do("alice", "invite").out.strip()
    said = net.notice(host.run(f"enfilade node join {invitation} --address {host.address} --region {region} --operator {operator}"
                               + " --status-key" * is_signer, seconds=120))
    for person in people:
        net.do(person, f"add --replace {old}={new} --nodes {new}={operator}" + f" --signers {new}" * is_signer + " --force" * force,
               stdin=(said.err + said.out).encode(), seconds=120)
    await_node(net, new)
    back_up(net, new)


def repair(net):
    done = net.do("carol", "repair", code=None, seconds=120)
    for host, command in re.findall(cases.CONSENT, done.out + done.err):
        net[host].run(command, seconds=90)
    if done.code != 0:
        net.do("carol", "repair", seconds=120)
