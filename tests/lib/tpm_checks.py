# tpm_checks: reads and changes the TPM check of the hosts of a setup_page.Network. The last functions also take a world.World.
import json

from world import World, until

NODES = ("n1", "n2", "n3", "n4")
DIRECTORY = "/var/lib/enfilade-tokend/tpm-check"
OFF_MARKER = "/etc/enfilade/tpm-check-off"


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


def states(net, nodes):
    if isinstance(net, World):
        return [json.loads(net.run("node", "tpm-check", "--json", "--dir", net.net / "nodes" / node).out) for node in nodes]
    return [state(net, node) for node in nodes]


def assert_checked(net, policy, nodes=NODES):
    """Each release of these nodes under that policy has then needed a quote that tokend has verified."""
    for one in states(net, nodes):
        assert one["enforces"] and {"checked"} == {row["state"] for row in one["policies"] if row["name"] == policy}, one
