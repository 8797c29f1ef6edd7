# access_steps: the steps that change prefixes, people, workloads and values.
"""A step gets the people and its arguments. It raises Impossible before it has changed anything, and returns a Request if it needs signatures.
It is called again when people go on with its proposal, so it must not repeat its preparations."""
import dataclasses
import re

import words
from allowed import allow
from people import ADMINISTRATORS, Request, require
from record import COPY, NEEDED_NODES, NO_TPM
from world import until

TARGETS_MAX, WORKLOADS_MAX, SECRETS_MAX = 4, 3, 6
STILL_OPEN = r"could still open \S+ under policy ([^\s,]+)"


# ---- prefixes and policies

def introduce(people, *names):
    """Those who have no role ask to join."""
    record = people.record
    for name in set(names) - {*ADMINISTRATORS, *record.auditors}.union(*record.owners.values()):
        if name in people.net.machines:
            people.do(name, f"connect {people.invitation()}")
        else:
            people.net.new_person(name)


def require_own_team(people, command):
    """A team covers the longer prefixes of its first key."""
    require("also decides about" not in people.refusal(command))


def add_prefix(people, new_prefix, owners):
    record, names, command = people.record, owners.split(","), f"add --team {new_prefix}={owners}"
    outer = re.sub(r"[^/]+/$", "", new_prefix)
    require(len(record.targets()) < TARGETS_MAX and new_prefix not in record.owners and outer in ("", *record.owners) and not record.replacement)
    introduce(people, *names)
    require_own_team(people, command)

    def effect(description):
        people.do(names[0], command)  # A sole owner may come after the administrators.
        list(record.changes.values())[-1].signed.append(names[0])
        name, = re.findall(rf"No workload can open {new_prefix} \(policy (\S+)\)", description)
        record.owners[new_prefix], record.policies[name] = names, record.first_policy(new_prefix, {})
        people.store(f"{new_prefix}secret", name)
        people.net.learn_owners(*record.kernels)
    return Request(command, effect)


def end_prefix(people, prefix, own_policy):
    """With `keep`, the prefix's own policy stays behind, with its workloads."""
    record = people.record
    require(len(record.targets()) > 2 and len(record.owners) > 1 and not any(other.startswith(prefix) for other in record.owners.keys() - {prefix}))
    require(not record.replacement)
    own, removed = record.own(prefix), record.of_prefix(prefix, "old", "further", *["own"] * (own_policy != "keep"))
    for secret in [secret for secret in record.current if record.policy_of(secret).prefix == prefix]:
        people.discard(secret)
    record.forget_hidden(own, *removed)

    def effect(_):
        record.policies[own].kind = "ended"
        for name in removed:
            del record.policies[name]
        del record.owners[prefix]
        people.net.learn_owners(*record.kernels)
    return Request(" ".join([f"remove team/{prefix}", *(f"policy/{name}" for name in removed)]), effect)


def copy_policy(people, prefix, new_policy):
    record, source = people.record, people.record.own(prefix)
    require(len(record.targets()) < TARGETS_MAX and not record.replacement and prefix not in record.unfitted())
    people.net.export("alice")
    people.net["alice"].run(f"cd exported/policies; sed 's/^name: .*/name: {new_policy}/' {source}.yaml >{new_policy}.yaml")

    def effect(_):
        record.policies[new_policy] = dataclasses.replace(record.policies[source], kind="further", kernels=dict(record.policies[source].kernels))
        people.store(prefix + new_policy, new_policy)
    return Request("plan exported/network.yaml", effect, proposer="alice")


def demand_regions(people, further):
    """The nodes that answer must now be in two regions. The stored versions keep their members, so they may depend on one of them."""
    record, policy = people.record, people.record.policies[further]
    require(not policy.min_regions and not record.replacement)
    people.net.export("alice")
    people.net["alice"].run(rf"sed -i 's/^    need: .*/&\n    min_regions: 2/' exported/policies/{further}.yaml")
    require(" closes: " not in people.do("alice", "plan exported/network.yaml --dry-run", code=None).out)

    def effect(_):
        policy.min_regions, policy.tolerance = 2, 0  # The next put says if new values tolerate more.
    return Request("plan exported/network.yaml", effect, proposer="alice")


def end_regions(people, further):
    """No node may fail for good while a policy has no spare node, so the random steps need a way back."""
    record = people.record
    require(record.policies[further].min_regions and not record.replacement)
    for secret in [secret for secret, versions in record.versions.items() if any(version.policy == further for version in versions)]:
        people.discard(secret)
    record.forget_hidden(further)
    return Request(f"remove policy/{further}", lambda _: record.policies.pop(further))


def fit(people, prefix):
    record = people.record
    require(prefix in record.unfitted() and not record.replacement)

    def effect(description):
        old, (name,) = record.policies[record.own(prefix)], re.findall(r"uses policy (\S+) for", description)
        old.kind, record.policies[name] = "old", record.first_policy(prefix, old.kernels, old.approvers)
        record.policies[name].is_fleet = old.is_fleet
        words.check_fit(description, old, record.policies[name])
    return Request(f"add --fit {prefix}", effect)


# ---- people

def can_put(people, person, prefix):
    secret = f"{prefix}probe{next(people.numbers)}"
    done = people.net.do(person, f"secret put {secret} --policy {people.record.own(prefix)}", stdin=b"probe", code=None)
    if "removes your key from the team" in done.err:
        allow("owner who is leaving", person not in people.record.staying(prefix), done)
        return True
    return done.code == 0 and people.do(person, f"secret rm {secret}").code == 0


def can_read(people, person):
    return people.do(person, "change list", code=None).code == 0


def add_owner(people, prefix, person):
    record, command = people.record, f"add --team {prefix}={person}"
    require(person not in record.owners[prefix] and (prefix, person) not in record.former_owners)
    introduce(people, person)
    require_own_team(people, command)
    return Request(command, lambda _: record.owners[prefix].append(person), lambda: can_put(people, person, prefix))


def remove_owner(people, prefix, person):
    record = people.record
    require(person in record.owners[prefix] and set(record.staying(prefix)) - {person})

    def effect(_):
        record.owners[prefix].remove(person)
        record.former_owners.add((prefix, person))
    return Request(f"remove member/{prefix}{person}", effect, lambda: not can_put(people, person, prefix))


def add_auditor(people, auditor):
    require(auditor not in people.record.auditors)
    introduce(people, auditor)
    return Request(f"add --auditors {auditor}", lambda _: people.record.auditors.add(auditor), lambda: can_read(people, auditor))


def remove_auditor(people, auditor):
    require(auditor in people.record.auditors)
    return Request(f"remove {auditor}", lambda _: people.record.auditors.remove(auditor), lambda: not can_read(people, auditor))


def change_approvers(people, prefix, command, approvers):
    def effect(description):
        for policy in people.record.covered_by(prefix):
            policy.approvers = approvers
        for name, person in re.findall(r"Policy (\S+) no longer accepts a key of (\S+) ", description):
            people.record.policies[name].approvers -= {person}
    return Request(command, effect)


def keeping_further(people, command):
    """The signers leave each further policy as it is."""
    return command + "".join(f" --approvers {target}=keep" for target in re.findall(r"undecided: (\S+)\. ", people.refusal(command)))


def add_approvers(people, prefix):
    """Approvals are slow, so only one prefix gets them."""
    record, everybody = people.record, frozenset(ADMINISTRATORS)
    require(all(policy.prefix == prefix for policy in record.used().values() if policy.approvers) and len(record.owners) > 1)
    require(missing := everybody - record.policies[record.own(prefix)].approvers)
    return change_approvers(people, prefix, keeping_further(people, f"add --approvers {prefix}={','.join(sorted(missing))}"), everybody)


def remove_approver(people, prefix, person):
    approvers = people.record.policies[people.record.own(prefix)].approvers
    further = [people.record.policies[name].approvers for name in people.record.of_prefix(prefix, "further")]
    require(person in approvers and all(len(others) > 2 for others in (approvers, *further) if person in others))
    return change_approvers(people, prefix, f"remove approver/{person} --for {prefix}", approvers - {person})


def replace_approver(people, prefix):
    """Gina becomes a further approver. She then replaces her key, and a thief keeps the old one."""
    record = people.record
    require(record.policies[record.own(prefix)].approvers and not record.replaced_keys and not record.replacement)
    people.net.new_person("gina")
    people.agree("add_auditor gina", Request("add --auditors gina"))
    people.agree(f"add_approvers {prefix} gina", Request(keeping_further(people, f"add --approvers {prefix}=gina")))
    people.net["gina"].run("mv .config/enfilade stolen")
    people.do("gina", "approve --config stolen/client.yaml")

    people.do("gina", f"connect {people.invitation()}")
    return Request("add --replace gina=gina", lambda _: record.replaced_keys.append(("gina", "stolen/client.yaml")))


# ---- workloads

def enroll(people, workload, has_tpm=True, options=""):
    """Leaves `enroll` running, unless it still runs for an earlier proposal."""
    net = people.net
    if workload not in people.enrolling or people.enrolling[workload].has_ended():
        machine = net.machines.get(workload) or net.add(workload, next(net.numbers))
        net.enroll(machine, "env -u ENFILADE_TCTI " * (not has_tpm) + f"enfilade enroll {people.invitation()} {options}")
        people.enrolling[workload] = net.enrolling.pop()


def addition(people, workload, kernel, targets, source=""):
    record = people.record

    def effect(_):
        record.kernels[workload] = kernel
        for policy in record.covered_by(*targets):
            policy.kernels[workload] = kernel
        if workload in people.enrolling:
            people.enrolling.pop(workload).wait()
        people.lines.pop(workload, None)
    return Request(f"add --workloads {workload}{source} --for {','.join(targets)}" + f" --weaker-evidence {workload}" * (kernel == NO_TPM), effect)


def add_workload(people, new_workload, targets, device="tpm"):
    """The device `file` is only a key, and `pcr7` a TPM of which the policy checks no kernel."""
    record = people.record
    require(len(record.kernels) < WORKLOADS_MAX and new_workload not in {*record.kernels, *record.revoked})
    require(set(targets.split(",")) <= set(record.targets()))
    enroll(people, new_workload, device != "file", "--pcrs 7" * (device == "pcr7"))
    return addition(people, new_workload, 0 if device == "tpm" else NO_TPM, targets.split(","))


def enroll_strictly(people, workload):
    """A workload that passes with any kernel gets its TPM and its kernel checked. A thief has copied its files before."""
    record, machine = people.record, people.net[workload]
    require(record.kernels[workload] == NO_TPM and record.targets(workload))
    machine.run("mkdir -p copy; sed -E '/^attester:/d; s|^state: .*|state: /root/copy/state|' /etc/enfilade/client.yaml >/etc/enfilade/copy.yaml")
    if "attester:" in machine.run("cat /etc/enfilade/client.yaml").out:
        people.do(workload, f"enroll {people.invitation()} --pcrs 4,7,11,12,13")
    else:
        enroll(people, workload, options=f"--tcti {people.net.tpm_of(machine)}")
        for secret in [secret for secret in record.current if workload in record.openers(secret)][:1]:
            assert people.net.opens(workload, secret, COPY).code == 0, f"the copied key is of no use even before: {people.net.transcript[-1]}"

    request = addition(people, workload, 0, record.targets(workload))

    def effect(description):
        request.effect(description)
        record.copied_keys.add(workload)
    return Request(request.command, effect)


def retire(people, workload):
    """Even with its keys, a revoked workload opens nothing."""
    people.record.revoke(workload)
    people.await_nodes()
    for secret in people.record.current:
        assert people.net.opens(workload, secret).code == 3, f"{workload} is revoked: {people.net.transcript[-1]}"
    people.net[workload].power_off()


def remove_workload(people, workload):
    return Request(f"remove {workload}", lambda _: retire(people, workload))


def drop_revoked(people, revoked):
    def effect(_):
        people.record.revoked.remove(revoked)
        people.record.dropped.add(revoked)
    return Request(f"plan --drop-revoked {revoked}", effect)


def reuse_name(people, dropped, target):
    """A new machine gets the name of a removed one, and boots the kernel that this had at first."""
    require(len(people.record.kernels) < WORKLOADS_MAX)
    disk = people.net.machines.pop(dropped).disk
    disk.rename(disk.with_name(f"former-{next(people.numbers)}"))
    people.record.dropped.remove(dropped)
    people.record.reused.add(dropped)
    enroll(people, dropped)

    request = addition(people, dropped, 0, [target])
    while advice := re.search(r"First run `enfilade (remove [^`]+)`", refusal := people.refusal(request.command)):
        allow("name that returns", advice[1].startswith(f"remove {dropped} --for "), refusal)
        people.agree(f"clear_name {dropped} {advice[1].split()[-1]}", Request(advice[1]))
    return request


def grant(people, workload, target):
    record, kernel = people.record, people.record.kernels[workload]
    require(target not in record.targets(workload) and record.is_accepted(workload))
    sources = [name for name, policy in record.policies.items() if workload in policy.kernels and policy.kind != "old"]
    current = [name for name in sources if name in record.used()]
    require(current or not sources or kernel == NO_TPM)  # Policies without secrets miss a workload's updates.

    refusal = people.refusal(addition(people, workload, kernel, [target]).command)
    if "enfilade enroll INVITATION" in refusal:
        allow("no values", not sources, refusal)
        people.do(workload, f"enroll {people.invitation()}")
    if "Choose one" in refusal:
        allow("choice of values", len(sources) > 1 and kernel != 0, refusal)
    return addition(people, workload, kernel, [target], f"={current[0]}" if "Choose one" in refusal else "")


def take_away(people, workload, target):
    """For a prefix, the command must reach its further policies. It may insist on those of longer prefixes that have ended."""
    record = people.record
    require(target in record.targets(workload))
    prefix = record.covered_by(target)[0].prefix
    others = {name: policy for name, policy in record.policies.items() if workload in policy.kernels and policy.prefix.startswith(prefix)}
    further = {name for name, policy in others.items() if policy.kind == "further" and policy.prefix == target}

    targets = [target]
    while named := set(re.findall(STILL_OPEN, said := people.refusal(f"remove {workload} --for {','.join(targets)}"))):
        allow("another policy admits", named <= {name for name, policy in others.items() if policy.kind == "ended"}, said)
        targets += [f"policy/{name}" for name in sorted(named)]

    def effect(description):
        for policy in record.covered_by(*targets):
            del policy.kernels[workload]
        for name in further:
            if record.has_versions(name) or f"(policy {name})" in description:
                del record.policies[name].kernels[workload]
    return Request(f"remove {workload} --for {','.join(targets)}", effect)


def boot_new_kernel(people, workload):
    record = people.record
    require(record.kernels[workload] != NO_TPM and record.targets(workload))
    if record.is_accepted(workload):
        record.kernels[workload] = people.net.update_kernel(workload)


def admit(people, workload):
    """The workload boots a new kernel, unless it is being refused already."""
    record = people.record
    boot_new_kernel(people, workload)
    refused = [secret for secret in record.current if workload in record.policy_of(secret).kernels and workload not in record.openers(secret)]
    for secret in refused:
        assert people.net.opens(workload, secret).code != 0, f"{secret} opens with a kernel that nobody has admitted"

    request = addition(people, workload, record.kernels[workload], record.targets(workload))
    prefixes = {policy.prefix for policy in record.covered_by(*record.targets(workload))}
    if refused and prefixes <= {record.policy_of(secret).prefix for secret in refused}:  # `plan --admit` needs a refusal for each owner.
        done = people.do("alice", f"plan --admit {workload} --dry-run", code=None)
        if done.code == 0:
            return Request(f"plan --admit {workload}", request.effect)
        allow("one operator has refused", people.off or any(record.current[secret].tolerance == 0 for secret in refused), done)
        assert "enfilade enroll INVITATION" in done.err, f"the error does not lead to a command that works:\n{done.err}"

    people.do(workload, f"enroll {people.invitation()}")
    return request


def rebuild(people, workload):
    """The machine keeps only its TPM, and boots a new kernel."""
    boot_new_kernel(people, workload)
    people.net[workload].run("rm -r /etc/enfilade/* /var/lib/enfilade*")
    enroll(people, workload)
    return addition(people, workload, people.record.kernels[workload], people.record.targets(workload))


# ---- values

def put(people, secret):
    """An owner's put moves a name from an old policy to the prefix's own."""
    record = people.record
    prefix = re.sub("[^/]+$", "", secret)
    require(secret in record.current or (len(record.current) < SECRETS_MAX and prefix in record.owners))
    require(secret in record.current or all(version.policy == record.own(prefix) for version in record.hidden.get(secret, ())))
    is_further = secret in record.current and record.policy_of(secret).kind == "further"
    people.store(secret, record.current[secret].policy if is_further else record.own(prefix))


def move(people, stored, earlier):
    """An owner puts a value under another policy of its prefix, and must say what becomes of the earlier versions."""
    record, rules = people.record, people.record.policy_of(stored)
    others = [name for name in record.of_prefix(rules.prefix, *(["own"] if rules.kind == "further" else ["further"]))
              if record.policies[name].tolerance and any(map(record.is_accepted, record.policies[name].kernels))]
    require(others and not record.replacement)

    before = record.current[stored]
    people.net.do(record.staying(rules.prefix)[0], f"secret put {stored} --policy {others[0]}", stdin=b"never stored", code=2)
    people.store(stored, others[0], f"--policy {others[0]} --earlier {earlier}")
    if earlier == "withdraw":
        record.withdraw(stored)
    for workload in sorted(record.openers(stored, before))[:earlier == "keep"]:
        assert people.net.opens(workload, stored, f"--version {before.number}").out == before.value, people.net.transcript[-1]


def roll_back(people, stored):
    """The oldest other version becomes current."""
    record = people.record
    require(versions := [version for version in record.versions[stored] if version is not record.current[stored]])
    before, after = record.policy_of(stored), record.policies[versions[0].policy]
    command = f"secret rollback {stored} {versions[0].number}{record.outage_option(stored, versions[0].policy)}"
    done = people.do(people.random.choice(record.staying(before.prefix)), command)
    record.current[stored] = versions[0]
    if NEEDED_NODES[after.node_count] < NEEDED_NODES[before.node_count]:
        assert f"old policy {versions[0].policy}" in done.err, f"the value returns to a weaker policy without a warning:\n{done.out}{done.err}"


def renew(people, stored):
    """The owner puts a new value, and withdraws the earlier ones."""
    record = people.record
    put(people, stored)
    people.do(record.staying(record.policy_of(stored).prefix)[0], f"secret withdraw {stored} --before {record.current[stored].number}")
    record.withdraw(stored)


def remove_secret(people, stored):
    people.remove(stored)


def restore(people, hidden):
    """All withdrawn and removed versions must open again, whichever nodes were replaced meanwhile."""
    record = people.record
    versions = sorted(record.stored_versions(hidden), key=lambda version: version.number)
    owner = record.staying(record.policies[versions[0].policy].prefix)[0]
    done = people.do(owner, f"secret restore {hidden} --from {versions[0].number}", code=None)
    if asked := re.search(r"`enfilade (change sign \w+)`", done.out + done.err):
        allow("weaker version returns", len({version.policy for version in versions}) > 1, done)
        assert any("is applied" in people.do(who, asked[1], code=None).out for who in ADMINISTRATORS), people.net.transcript[-1]
    else:
        assert done.code == 0, f"{hidden} cannot be restored:\n{done.out}{done.err}"

    restored, record.versions[hidden] = record.hidden.pop(hidden), versions
    if hidden not in record.current:
        record.current[hidden] = record.last_current[hidden]
    for version in restored:
        for workload in sorted(record.openers(hidden, version))[:1]:
            assert people.net.opens(workload, hidden, f"--version {version.number}").out == version.value, people.net.transcript[-1]


def restore_all(people):
    for secret in sorted(people.record.hidden):
        restore(people, secret)


# ---- emergencies

def on_a_signers_host(people, command, code=0):
    done = people.do(people.random.choice(sorted(people.record.signers)), command, code)
    people.record.outdate()
    return done


def revoke(people, workload):
    require(len(people.record.kernels) > 1)
    on_a_signers_host(people, f"revoke {workload}")
    retire(people, workload)


def halt(people, scope):
    """The halt of an old policy says that the prefix's new one stays open."""
    policy = people.record.policies.get(scope.removeprefix("policy/"))
    done = on_a_signers_host(people, f"halt {scope}", code=2 if policy and policy.kind == "old" else 0)
    people.record.named_in_halt = re.findall(r"The policy (\S+) is halted", done.out)
    people.record.halted = scope


def lift_halt(people):
    require(people.record.halted)
    scopes = [f"policy/{name}" for name in people.record.halted_policies()] or [people.record.halted]
    return Request("plan " + " ".join(f"--lift-halt {scope}" for scope in scopes), lambda _: setattr(people.record, "halted", None))


def wait(people, hours):
    people.net.pass_time(3600 * int(hours))
    until(lambda: people.report()["signer"] or people.record.failed, 20, "a signer has the lease again")
    people.await_nodes()
