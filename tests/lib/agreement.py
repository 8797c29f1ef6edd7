# agreement: waits until a change has reached the whole network. A command returns as soon as a majority has it.
import json

from world import Late, until


def disagreements(report, has_signer):
    """Takes the output of `network status --json`. Nodes that are off or revoked do not count, and a lease may need the latter."""
    found = [f"{node['node']} is {node['documents_state']}: {node['documents_difference']}" for node in report["nodes"]
             if node["reachable"] and node["state"] != "revoked" and node["documents_state"] in ("behind", "different")]
    needs_lease = has_signer and not any(node["state"] == "revoked" for node in report["nodes"])
    return found + ["no signer has the lease"] * (needs_lease and not report["signer"])


def wait(network_status, has_signer):
    """network_status() runs `enfilade network status --json`. With has_signer, this also waits for the signer's lease."""
    found = []

    def agree():
        done = network_status()
        found[:] = disagreements(json.loads(done.out), has_signer) if done.out.startswith("{") else [done.err]
        return not found

    try:
        until(agree, 20, "the running nodes agree")
    except Late as late:
        raise Late(f"{late}: {'; '.join(found)}") from None
