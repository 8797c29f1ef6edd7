# changes: the table of the changes that people make.
"""A change is a function that gets the network and its arguments, prepares Alice's files, and returns a Change. It raises Impossible if
it makes no sense now. ARGUMENTS has the values that a seed chooses from, by the name of the parameter."""
import dataclasses
import fnmatch
import json
import typing

import yaml

from callers import ACCOUNT, CALLERS, FLEET_KEY, HOST, TOKEN, of_kind
from network import OWNER, STORED_BUT_CLOSED
from sentences import ENROL_AGAIN, halts_in

PLAN = "plan exported/network.yaml"
POLICIES_MAX, SECRETS_MAX = 4, 7
NAMES = ("db", "web-1/key", "web-2/key", "db-1/key", "api/token")
PATTERNS = ("web-*", "db-*", "*-1", "web-2")
SUBJECTS = (*(CALLERS[name].reader for name in of_kind(TOKEN)), ACCOUNT + "a*")  # With *, accounts without a caller would own some NAMES.

ARGUMENTS = {"host": lambda net: of_kind(HOST),
             "enrolled": lambda net: net.callers.intersection(of_kind(HOST)) - net.revoked.keys(),
             "revoked": lambda net: net.revoked,
             "policy": lambda net: net.prefixes,
             "prefix": lambda net: set(net.prefixes.values()),
             "secret": lambda net: net.secrets,
             "name": lambda net: NAMES,
             "pattern": lambda net: PATTERNS,
             "subject": lambda net: SUBJECTS,
             "reader": lambda net: PATTERNS + SUBJECTS,
             "people": lambda net: ("bob,carol", "alice,bob,carol", "alice", "alice,bob:web-1,carol"),
             "others": lambda net: ("include", "keep"),
             "person": lambda net: ("bob", "carol"),
             "earlier": lambda net: ("keep", "withdraw"),
             "scope": lambda net: {"network", *map(net.target, net.prefixes)},
             "halted": lambda net: net.halted}
WEIGHTS = {}  # by function. Those that are rarely possible have high ones.


class Impossible(Exception):
    """Nothing has been changed. Its argument, if any, is the refusal of a command."""


def require(condition):
    if not condition:
        raise Impossible


@dataclasses.dataclass
class Change:
    command: str
    then: typing.Callable = lambda done: None  # brings the network's records up to date; it gets the first person's result
    removes_reader: bool = False  # It may close secrets, and must not be refused for that.
    revokes: bool = False  # The same, and what it closes is an outage.
    also_removes: frozenset = frozenset()  # the callers that it removes by name, beside another edit
    ends: typing.Callable = lambda caller, secret: False  # says which access the command promises to end
    value: str = ""  # for a put


def weight(number):
    def enter(function):
        WEIGHTS[function] = number
        return function
    return enter


def edited(net, policy, **how):
    require(policy.factors() != net.policies[policy.name].factors())
    net.write_policy(policy)
    return Change(PLAN, **how)


def new_policy(net, prefix, options, file=""):
    done = net.do("alice", f"policy new --owners {prefix} {options} --out exported/policies/{file}", code=None)
    if done.code != 0:
        raise Impossible(f"policy new --owners {prefix} {options}: {done.err.strip()}")


def names_of(policy):
    return [terms["patterns"] for terms in policy.terms_of("device_name")]


# ---- hosts

@weight(12)
def add_host(net, host, policy):
    require(host not in net.revoked and not any(host in names for names in names_of(net.policies[policy])))
    command = f"add --workloads {host} --for {net.target(policy)}" + f" --weaker-evidence {host}" * (not CALLERS[host].has_tpm)
    if host in net.callers:
        if ENROL_AGAIN in net.attempt(f"{command} --dry-run").err:  # No policy has its PCR values any more.
            net.do(host, f"enroll {net.do('alice', 'invite').out.strip()}")
        return Change(command)

    net.ask_to_enrol(host)
    return Change(command, lambda _: net.finish_enrolment(host))


@weight(8)
def take_away(net, host, policy):
    require(any(host in names for names in names_of(net.policies[policy])))
    target = net.target(policy)
    return Change(f"remove {host} --for {target}", removes_reader=True, ends=lambda caller, secret: caller == host and secret.startswith(target))


@weight(2)
def remove_host(net, enrolled):
    return Change(f"remove {enrolled}", lambda _: net.revoked.update({enrolled: enrolled}), revokes=True)


@weight(4)
def add_pattern(net, policy, pattern):
    """It joins the first list of names, and so gets the evidence beside that list."""
    draft = net.policies[policy].copy()
    if not names_of(draft):
        draft.readers.append([{"device_name": {"patterns": [pattern]}}])
    elif pattern not in names_of(draft)[0]:
        names_of(draft)[0].append(pattern)
    return edited(net, draft)


def without_pattern(policy, pattern):
    draft = policy.copy()
    draft.readers = [reader for reader in draft.readers if {"device_name": {"patterns": [pattern]}} not in reader]
    for names in names_of(draft):
        names[:] = [name for name in names if name != pattern] or names
    return draft


@weight(12)
def drop_pattern(net, policy, pattern):
    return edited(net, without_pattern(net.policies[policy], pattern), removes_reader=True)


@weight(8)
def drop_and_limit(net, policy, pattern):
    """The removal of one reader must not excuse that `own_secrets` shuts the others out."""
    draft = without_pattern(net.policies[policy], pattern)
    require(names_of(draft) and names_of(draft) != names_of(net.policies[policy]) and not draft.terms_of("own_secrets"))
    draft.conditions.append({"own_secrets": {"prefix": net.prefixes[policy]}})
    return edited(net, draft, also_removes=frozenset(fnmatch.filter(of_kind(HOST), pattern)))


def toggle(factors, factor):
    others = [other for other in factors if other.keys() != factor.keys()]
    factors[:] = others + [factor] * (others == factors)


def toggled_for_first_hosts(net, policy, factor):
    """The first alternative for hosts gains the factor, or loses those of its kind."""
    draft = net.policies[policy].copy()
    reader = next((reader for reader in draft.readers if "device_name" in reader[0]), None)
    require(reader)
    toggle(reader, factor)
    return edited(net, draft)


@weight(4)
def toggle_tpm(net, policy):
    return toggled_for_first_hosts(net, policy, {"evidence": net.first_evidence})


@weight(2)
def toggle_own_secrets_of_first(net, policy):
    """The other alternatives keep all secrets, as for a host that makes backups."""
    require(len(net.policies[policy].readers) > 1)
    return toggled_for_first_hosts(net, policy, {"own_secrets": {"prefix": net.prefixes[policy]}})


# ---- tokens and fleets

@weight(2)
def add_token(net, policy, subject):
    draft = net.policies[policy].copy()
    require(not any(subject in terms["subject"] for terms in draft.evidence_of("jwt")))
    draft.readers.append([net.token_factor(subject)])
    return edited(net, draft)


@weight(20)
def drop_token(net, policy, subject):
    draft = net.policies[policy].copy()
    draft.readers = [reader for reader in draft.readers if reader[0].get("evidence", {}).get("subject") != [subject]]
    return edited(net, draft, removes_reader=True)


def has_fleet(net, prefix):
    return any(len(terms.get("ak_roots", ())) > 1 for terms in net.policies[net.own_policy(prefix)].evidence_of("tpm2"))


@weight(16)
def add_fleet(net, prefix):
    require(not has_fleet(net, prefix) and not names_of(net.policies[net.own_policy(prefix)]))
    net.prepare_fleet()
    new_policy(net, prefix, f"--fleet {FLEET_KEY}.pem --evidence image.yaml")
    return Change(PLAN, lambda _: net.admit_machines())


@weight(3)
def drop_fleet(net, prefix):
    require(has_fleet(net, prefix))
    new_policy(net, prefix, "--fleet none")
    return Change(PLAN, removes_reader=True)


# ---- conditions for everybody

def toggled(net, policy, condition):
    draft = net.policies[policy].copy()
    toggle(draft.conditions, condition)
    return edited(net, draft)


@weight(6)
def toggle_own_secrets(net, policy):
    """The names are those of service accounts if the policy has only one alternative, which is for a token."""
    terms, readers = {"prefix": net.prefixes[policy]}, net.policies[policy].readers
    if len(readers) == 1 and net.policies[policy].evidence_of("jwt"):
        terms["subject"] = ACCOUNT + "*"
    return toggled(net, policy, {"own_secrets": terms})


@weight(1)
def toggle_addresses(net, policy):
    """Every caller has such an address."""
    return toggled(net, policy, {"network": {"cidrs": ["10.0.0.0/24"]}})


@weight(3)
def add_approvers(net, policy, people, others):
    """Approvals are slow, so only one prefix has them at a time. For a prefix, the signers must decide about each further policy."""
    prefix, target = net.prefixes[policy], net.target(policy)
    require(not any(other.terms_of("approvals") for name, other in net.policies.items() if net.prefixes[name] != prefix))
    further = [name for name, served in net.prefixes.items() if served == target and name != policy]
    decisions = "".join(f" --approvers policy/{name}={people if others == 'include' else 'keep'}" for name in further)
    return Change(f"add --approvers {target}={people}{decisions}")


@weight(8)
def drop_approvals(net, policy):
    draft = net.policies[policy].copy()
    draft.conditions = [factor for factor in draft.conditions if "approvals" not in factor]
    draft.tree.pop("approvers", None)
    return edited(net, draft)


@weight(6)
def remove_approver(net, policy, person):
    require(f"/{person}+" in json.dumps(net.policies[policy].tree.get("approvers")))
    return Change(f"remove approver/{person} --for {net.target(policy)}")


# ---- further policies, and values

@weight(5)
def add_policy(net, prefix, reader, name):
    """It gets a secret at once, which shows whom it admits."""
    policy, secret = f"app{len(net.prefixes) - 1}", prefix + name
    require(len(net.prefixes) < POLICIES_MAX and secret not in net.secrets)
    options = f"--workloads '{reader}'"
    if reader in SUBJECTS:
        net["alice"].run("cat >factor.yaml", stdin=yaml.dump(net.token_factor(reader)).encode())
        options = "--guests --evidence factor.yaml"
    new_policy(net, prefix, f"--defaults --name {policy} {options}", f"{policy}.yaml")

    def then(_):
        net.prefixes[policy] = prefix
        net.store(secret, policy)
    return Change(PLAN, then)


@weight(2)
def remove_policy(net, policy):
    """That halts it, and `lift_halt` brings it back."""
    require(net.target(policy) == f"policy/{policy}" and not net.halted)
    return Change(f"remove policy/{policy}", lambda _: net.halted.add(f"policy/{policy}"))


def stored(net, secret, policy, options, then=lambda done: None):
    value = f"value {next(net.numbers)}"

    def note(done):
        then(done)
        net.secrets[secret], net.values[secret] = policy, value
    return Change(f"secret put {secret} --policy {policy} {options}", note, value=value)


@weight(4)
def put(net, policy, name):
    secret = net.prefixes[policy] + name
    require(secret not in net.secrets and len(net.secrets) < SECRETS_MAX)
    return stored(net, secret, policy, "")


@weight(16)
def move(net, secret, policy, earlier):
    require(secret.startswith(net.prefixes[policy]) and net.secrets[secret] != policy and (earlier == "withdraw" or not net.kept))
    number = json.loads(net.do(OWNER, f"secret show {secret} --json").out)["version"]
    version = f"{secret} --version {number}"

    def note_earlier(done):
        if earlier == "keep":
            net.kept[version], net.values[version] = net.secrets[secret], net.values[secret]
            return

        net.kept = {kept: under for kept, under in net.kept.items() if kept.split()[0] != secret}
        if done.code == STORED_BUT_CLOSED:  # It has then withdrawn nothing.
            net.do(OWNER, f"secret withdraw {secret} --before {number + 1}")
    return stored(net, secret, policy, f"--earlier {earlier}", note_earlier)


# ---- emergencies

@weight(3)
def revoke(net, enrolled):
    return Change(f"revoke {enrolled}", lambda _: net.revoked.update({enrolled: enrolled}), revokes=True)


@weight(2)
def revoke_machine(net):
    require("vm-2" in net.callers - net.revoked.keys())
    return Change(f"revoke {net.fleet_names['vm-2']}", lambda _: net.revoked.update({"vm-2": net.fleet_names["vm-2"]}), revokes=True)


@weight(5)
def revoke_approver(net, person):
    """That is permanent, so it happens once."""
    require(not net.revoked_approvers and any(policy.terms_of("approvals") for policy in net.policies.values()))
    return Change(f"revoke --approver {person}", lambda _: net.revoked_approvers.add(person), revokes=True)


@weight(8)
def lift_revocation(net, revoked):
    return Change(f"plan --lift-revocation workload/{net.revoked[revoked]}", lambda _: net.revoked.pop(revoked))


@weight(2)
def halt(net, scope):
    require(not net.halted)
    return Change(f"halt {scope}", lambda done: net.halted.update(halts_in(done.out + done.err)), revokes=True,
                  ends=lambda _, secret: scope == "network" or secret.startswith(scope))


@weight(40)
def lift_halt(net, halted):
    return Change(f"plan --lift-halt {halted}", lambda _: net.halted.remove(halted))
