# tpm_checks: reads and changes the TPM check of the hosts of a setup_page.Network. The last functions also take a world.World.
import contextlib
import json
import pathlib

from world import World, until

NODES = ("n1", "n2", "n3", "n4")
DIRECTORY = "/var/lib/enfilade-tokend/tpm-check"
MARKER = "/etc/enfilade/enforce-tpm-check"


def state(net, node):
    return json.loads(net.do(node, "node tpm-check --json").out)


def admitted(net, node):
    """Returns the workloads of each checked policy, and the state of each other one."""
    return {row["name"]: sorted(key["workload"] for key in row["keys"]) if row["state"] == "checked" else row["state"]
            for row in state(net, node)["policies"]}


def await_lists(net, expected, nodes=NODES):
    for node in nodes:
        until(lambda node=node: admitted(net, node) == expected, 20, f"the list of {node} is {expected}")


def switch(net, word, nodes=NODES):
    for node in nodes:
        net.do(node, f"node tpm-check {word}", seconds=60)


def enforce(w):
    """Makes the tokends of a world.World enforce from their next start. The command refuses that, because they share the nodes' user."""
    for config in w.net.glob("nodes/*/tokend.yaml"):
        config.with_name(pathlib.Path(MARKER).name).touch()


def states(net, nodes):
    if isinstance(net, World):
        return [json.loads(net.run("node", "tpm-check", "--json", "--dir", net.net / "nodes" / node).out) for node in nodes]
    return [state(net, node) for node in nodes]


def forget_uses(net, node):
    directory = net.net / f"nodes/{node}/tpm-check" if isinstance(net, World) else net[node].disk / DIRECTORY.lstrip("/")
    for file in directory.glob("used-*"):
        file.unlink()


@contextlib.contextmanager
def passing(net, policy, count, nodes=NODES):
    """Within this context, at least `count` of the nodes must verify a quote for that policy. All must enforce, and none may disagree."""
    for node in nodes:
        forget_uses(net, node)
    yield

    found = states(net, nodes)
    assert all(one["enforces"] and one["disagreements"] == 0 for one in found), found
    rows = [row for one in found for row in one["policies"] if row["name"] == policy]
    assert sum(row["state"] == "checked" and row["used"] for row in rows) >= count, found
