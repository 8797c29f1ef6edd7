# node_steps: the steps that add, replace, break and repair nodes. They have the form of access_steps.
import json
import re

import access_steps
from allowed import allow
from follower import becomes_true
from people import Request, require
from record import ANY_STATE, ENDINGS
from world import until

SETUP = ["alice", "bob", "carol", "carol"]
TROUBLES = ("is not applied yet", "is unreachable", r"n\d+ is revoked", "no change is about to remove",
            "lost a member(?!.*lists them)|no further node failure")  # An earlier version that no repair can help is only a note.
READ_BACK = ("replace_node", "give_up", "add_auditor", "remove_auditor")  # The record can learn the results of these steps from the network.


def region_of(people, node):
    return next(row["region"] for row in people.report()["nodes"] if row["node"] == node)


def join(people, node, operator, is_signer=False, region=None):
    if node not in people.record.joined:
        people.record.joined.add(node)
        people.net.new_node(node, operator, "--status-key" * is_signer, region)


def add_node(people, new_node, operator):
    """Both arguments can be lists."""
    record, operators = people.record, dict(zip(new_node.split(","), operator.split(",")))
    require(len(record.nodes) < 5 and not record.replacement and not any(node in record.former_nodes for node in operators))
    for node in operators:
        join(people, node, operators[node])
    return Request("add --nodes " + ",".join(map("=".join, operators.items())), lambda _: record.nodes.update(operators))


def forget_node(people, node):
    people.record.nodes.pop(node, None)
    people.record.signers.discard(node)
    people.record.former_nodes.add(node)
    people.await_nodes()
    if people.is_on(node):
        people.net[node].power_off()


def remove_node(people, node):
    record = people.record
    require(sorted(operator for name, operator in record.nodes.items() if name != node) == SETUP and not record.replacement and not record.fragile())

    def effect(description):
        forget_node(people, node)
        for policy in record.policies.values():
            if policy.kind == "further" and policy.node_count > len(record.nodes):
                allow("further policy", True, description)
                policy.tolerance = 0  # The next put says if new values tolerate more.
    return Request(f"remove {node}", effect)


def move_signer(people, node):
    """The node runs the standby signer from now on."""
    record = people.record
    require(node not in record.signers)
    place = f"--address {people.net[node].address} --region {region_of(people, node)} --operator {record.nodes[node]}"
    people.do(node, f"node join {people.invitation()} {place} --status-key")
    return Request(f"add --only-signers c1,{node}", lambda _: setattr(record, "signers", {"c1", node}))


# ---- replacements

def give_share(people, node):
    """`put` chooses the members, and a replacement waits only for a node that has a share. So an owner puts names until this node has one."""
    record = people.record
    for _ in range(40):
        people.store(secret := f"shop/spread{next(people.numbers)}", record.own("shop/"))
        if any(node in stage["members"] for stage in people.net.stages(record.owners["shop/"][0], secret)):
            return
        people.discard(secret)
    raise AssertionError(f"{node} gets no share")


def hide_share(people, node):
    give_share(people, node)
    people.remove(list(people.record.current)[-1])


def has_ended(people):
    return "applying" not in people.listed().values()


def end_replacement(people, states):
    people.record.replacement = None
    for change in people.record.changes.values():
        if change.states == {"applying"}:
            change.states = set(states)
    people.record.outdate()


def replace_node(people, node, new_node):
    """While a replacement waits, this names another successor."""
    record, operator = people.record, people.record.nodes[node]
    require(new_node not in {*record.nodes, *record.former_nodes} and (not record.replacement or record.replacement[0] == node))
    require(not record.replacement or record.replacement[1] != new_node)
    is_signer = node in record.signers
    join(people, new_node, operator, is_signer, region_of(people, node))

    def effect(_):
        earlier = record.replacement
        record.replacement = (node, new_node, operator)
        record.signers = record.signers - {node} | ({new_node} if is_signer else set())
        if earlier:
            for change in record.changes.values():
                if change.states == {"applying"} and change.step.endswith(f" {earlier[1]}"):
                    change.states = {"cancelled", "outdated"}
            forget_node(people, earlier[1])
        until(lambda: has_ended(people) or "`enfilade repair`" in people.do("c1", "change apply --wait 1s", code=None).err, 20, "the signer decides")
        if has_ended(people):  # The old node had no share of a stored version.
            await_removal(people)
    return Request(f"add --replace {node}={new_node} --nodes {new_node}={operator}" + f" --signers {new_node}" * is_signer, effect)


def repair(people):
    record = people.record
    require(record.replacement)
    for row in json.loads(people.do("alice", "repair --json", code=None).out)["consents"]:
        people.do(row["node"], row["command"].removeprefix("enfilade "))
    done = people.do("alice", "repair", code=None)
    halted = set(re.findall(r"share of [\w-]+: policy ([\w.-]+) is halted.*removed or withdrawn", done.out))
    # A version can lack a removed member, and still have a spare.
    holders = set(re.findall(r"share of ([\w-]+): (?!policy \S+ is halted)", done.out))
    if done.code != 0 and (holders or not halted):
        allow("share without a successor", record.fragile() or (holders and holders <= set(record.former_nodes)), done)
    if halted and not has_ended(people):
        allow("removed policy", not halted & record.policies.keys(), done)
        people.do("c1", "change apply --skip-repair", code=None)
    await_removal(people)


def settle(people):
    """People repair if the replacement waits for that. Whether it does depends on the members that `put` has chosen."""
    if people.record.replacement:
        repair(people)


def await_removal(people):
    record = people.record
    old, new, operator = record.replacement
    record.nodes[new] = operator
    end_replacement(people, {"applied"})
    forget_node(people, old)
    until(lambda: has_ended(people), 20, "the replacement has ended")


def give_up(people):
    require(people.record.replacement)
    new = people.record.replacement[1]

    def effect(_):
        allow("replacement given up", people.record.replacement, "no replacement was running")
        end_replacement(people, {"cancelled", "outdated"})
        forget_node(people, new)
    return Request(f"remove {new}", effect)


# ---- failures that last

def fail_successor(people, failure):
    """The new node of a replacement that has begun, or that waits for a signature, is lost, reset or revoked."""
    record = people.record
    require(record.failed or record.has_spares())
    proposed = [step.split()[-1] for step in record.waiting() if step.startswith("replace_node ") and failure != "revoked"]
    require(nodes := [node for node in [*(record.replacement or ())[1:2], *proposed] if node not in record.failed and people.is_on(node)])
    record.failed.add(nodes[0])
    if failure == "lost":
        people.net[nodes[0]].power_off()
    elif failure == "reset":
        people.do(nodes[0], f"node reset {nodes[0]}")
    else:
        people.do("c1", f"revoke {nodes[0]}", code=None)
    lose_track(record)


def stop_node(people, node):
    """A node stops only while all others serve. A successor may fail besides."""
    require(not people.record.failed and people.record.has_spares())
    people.do(node, "node stop")
    people.record.failed.add(node)
    lose_track(people.record)


def lose_track(record):
    for change in record.changes.values():
        if change.step.startswith(READ_BACK) and not change.states <= ENDINGS:
            change.states = set(ANY_STATE)


def follow_advice(people):
    while trouble := next((pattern for pattern in TROUBLES if people.findings(pattern)), None):
        print(f"    {trouble}: {people.clear_if_present(trouble)}", flush=True)


def read_back(people):
    """The follower has chosen its own way, so the record takes the nodes from the roster, and tries what the auditors can do."""
    record, report = people.record, people.report()
    nodes = {row["node"]: row["operator"] for row in report["nodes"] if row["role"] == "hsm"}
    assert sorted(nodes.values()) == sorted(record.nodes.values()), f"the advice has led to the nodes {nodes}"
    record.nodes, record.replacement, record.failed = nodes, None, set()
    record.signers = {"c1"} | set(re.findall(r"name: (n\d+), key:", people.do("alice", "plan --export").out))
    record.auditors = {name for name in ("erin", "frank") if name in people.net.machines and access_steps.can_read(people, name)}

    for name in people.net.machines.keys() - nodes.keys():
        if re.fullmatch(r"n\d+", name):
            forget_node(people, name)
    for change in record.changes.values():
        if change.step.startswith("replace_node ") and "applying" in change.states:
            old, new = change.step.split()[1:]
            change.states = (ENDINGS | {"waiting"}) - ({"applied"} if new not in nodes or old in nodes else set())


def recover(people):
    """People do only what status and the errors say. That must lead to a network in which
    all nodes serve, nothing is pending, a further change is applied, and every secret has a spare."""
    record = people.record
    require(record.failed or (record.replacement and record.has_spares()))
    for step, name in record.waiting().items():
        if not step.startswith(READ_BACK):
            people.cancel(name)

    lose_track(record)
    people.secrets = {secret: (min(record.openers(secret)), record.current[secret].value) for secret in record.current if record.openers(secret)}
    follow_advice(people)
    access_steps.introduce(people, "frank")
    people.finish("alice", "enfilade remove frank" if "frank" in record.auditors else "enfilade add --auditors frank")
    follow_advice(people)
    record.outdate()

    is_auditor = "frank" not in record.auditors
    read_back(people)
    assert ("frank" in record.auditors) == is_auditor, "the further change has no effect"
    assert becomes_true(lambda: not people.listed(), 60), f"changes are still pending: {people.listed()}"
    for version in record.current.values():
        version.tolerance = 1
