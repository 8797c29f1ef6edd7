# fleet_steps: the steps that make a fleet, and add and revoke its machines. They have the form of access_steps.
import access_steps
import fleets
from people import Request, require

PREFIX, MACHINES_MAX = "web/", 2
PLAN = Request("plan network.yaml", proposer="alice")


def add_fleet(people):
    """The prefix is then like any other, so it is fitted, halted and restored by the other steps."""
    record = people.record
    require(not people.fleet)
    team = access_steps.add_prefix(people, PREFIX, "alice,bob")
    people.agree(f"add_prefix {PREFIX} alice,bob", team)
    record.policies[record.own(PREFIX)].is_fleet = True

    people.fleet = fleets.Fleet(fleets.OnMachines(people.net))
    people.fleet.hosts.boot("reference")
    people.fleet.follow(step for step in fleets.SIGN_ONCE if step[0] in ("provisioner", "reference") or "policy reference" in step[1])
    list_keys(people, "fleet-1", options="--evidence image.yaml")
    boot_machine(people)


def list_keys(people, *keys, options=""):
    people.fleet.export()
    people.do("alice", f"policy new --owners {PREFIX} {options} " + " ".join(f"--fleet {key}.pem" for key in keys))
    people.agree(f"list_keys {PREFIX} {' '.join(keys)}", PLAN)
    people.net["alice"].run("rm -r network.yaml* policies")  # Other commands would find them when they are outdated.


def newest_key(people):
    return list(people.fleet.fingerprints)[-1]


def boot_machine(people):
    record = people.record
    require(PREFIX in record.owners and len(record.machines) < MACHINES_MAX)
    machine = people.fleet.hosts.boot(f"vm-{next(people.numbers)}")
    record.machines[machine] = people.fleet.admit(machine, newest_key(people))


def revoke_machine(people):
    """It stays on, and tries the secrets after each later step."""
    record = people.record
    require(len(record.machines) == MACHINES_MAX)
    machine = min(record.machines)
    access_steps.on_a_signers_host(people, f"revoke {record.machines.pop(machine)}")
    record.shut_out = {machine}
    people.await_nodes()


def rotate_key(people):
    """If there are two machines, one is forgotten, and keeps only a certificate of the old key."""
    record = people.record
    require(record.machines and PREFIX in record.owners and not record.replacement)
    old, new = newest_key(people), f"fleet-{len(people.fleet.fingerprints) + 1}"
    people.fleet.follow([("provisioner", f"enfilade-fleet key {new}")])
    list_keys(people, old, new)

    kept = max(record.machines)
    assert people.fleet.admit(kept, new) == record.machines[kept], "a machine keeps its name under another key"
    list_keys(people, new)
    record.shut_out = record.machines.keys() - {kept} or record.shut_out
    record.machines = {kept: record.machines[kept]}
