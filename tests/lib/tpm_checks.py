# tpm_checks: reads and changes the TPM check of the hosts of a setup_page.Network.
import json

from world import until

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
