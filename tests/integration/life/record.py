# record: what people have asked for, from which the test knows what must open.
"""Only the names of policies, the numbers of versions and the ids of changes come from the product. A tolerance begins as the manual's promise,
and changes only when the product announces that."""
import collections
import dataclasses
import typing

from setup_page import NAME, VALUE

NO_TPM = "any kernel"
COPY = "--config /etc/enfilade/copy.yaml"  # uses a workload's key without its TPM
ENDINGS = {"applied", "cancelled", "outdated"}
ANY_STATE = ENDINGS | {"waiting", "ready", "applying"}
NEEDED_NODES = {1: 1, 4: 2, 5: 3}  # by a first policy, for each number of HSM nodes (guides/policies.md, "How many nodes")


def proven_name(workload):
    """The log does not commit to the name of a fleet's machine, so a proof lacks it."""
    return None if workload.startswith("vm-") else workload


@dataclasses.dataclass
class Policy:
    prefix: str
    kind: str  # own, old, further, or ended once its prefix has been removed
    node_count: int  # the HSM nodes for which it was written
    tolerance: int  # of new values
    kernels: dict = dataclasses.field(default_factory=dict)  # the latest that it accepts for each workload
    approvers: frozenset = frozenset()
    min_regions: int = 0
    is_fleet: bool = False


@dataclasses.dataclass
class Version:
    number: int
    policy: str
    value: str
    tolerance: int


@dataclasses.dataclass
class Change:
    step: str
    states: set  # those that the product may report
    signed: list = dataclasses.field(default_factory=list)
    missing: str = ""  # whom the last signer was told to ask


class Opening(typing.NamedTuple):
    workload: str
    secret: str
    version: int
    policy: str


class Record:
    def __init__(self, nodes, signers):
        self.nodes, self.signers = nodes, signers  # the operator of each HSM node, and the hosts with a status key
        self.replacement = None  # the old node, the new node and its operator, until the repair
        self.failed = set()  # nodes that stay down until people follow the advice
        self.joined, self.former_nodes = set(nodes), set()
        self.halted, self.has_removed_policy = None, False

        self.owners, self.former_owners, self.auditors = {"shop/": ["carol", "bob"]}, set(), set()
        self.kernels = {"web-1": 0}  # what each workload has booted
        self.revoked, self.dropped = set(), set()  # former workloads
        self.machines = {}  # the fleet's name for each of its hosts
        self.policies = {"carol": self.first_policy("shop/", {"web-1": 0})}
        self.current = {NAME: Version(1, "carol", VALUE, self.policies["carol"].tolerance)}
        self.versions = {NAME: [self.current[NAME]]}
        self.hidden = {}  # each secret's withdrawn and removed versions, which its owner can restore
        self.last_current = {}  # of each removed secret; a restore does not undo a rollback
        self.changes = {}  # by id

        # The audit must show these.
        self.values = {VALUE: self.current[NAME]}  # every version that was ever put
        self.openings = collections.Counter()
        self.interrupted = set()  # each as a workload and a secret that has not opened because nodes were down
        self.documents = set()  # the type and version of each new root, roster and inventory
        self.reused = set()  # the names that a new machine has taken
        self.access_changes = []  # each as a workload, whether it gains, and a policy

        # These must be of no use.
        self.copied_keys = set()  # of the workloads that have enrolled more strictly
        self.shut_out = set()  # the last machine that was revoked, or whose provisioning key was removed
        self.named_in_halt = []  # the policies that the last `halt` has printed
        self.replaced_keys = []  # of approvers, each as a machine and a configuration

    def first_policy(self, prefix, kernels, approvers=frozenset()):
        """setup.md promises that any one node may fail."""
        return Policy(prefix, "own", len(self.nodes), int(len(self.nodes) > 1), dict(kernels), approvers)

    # ---- policies

    def used(self):
        return {name: policy for name, policy in self.policies.items() if policy.kind != "ended"}

    def of_prefix(self, prefix, *kinds):
        return [name for name, policy in self.policies.items() if policy.prefix == prefix and policy.kind in kinds]

    def own(self, prefix):
        return self.of_prefix(prefix, "own")[0]

    def target_of(self, name):
        """Returns what `--for` calls this policy."""
        return f"policy/{name}" if self.policies[name].kind in ("further", "ended") else self.policies[name].prefix

    def targets(self, workload=None):
        return sorted({self.target_of(name) for name, policy in self.used().items() if workload in (None, *policy.kernels) and not policy.is_fleet})

    def covered_by(self, *targets):
        return [policy for name, policy in self.policies.items() if self.target_of(name) in targets]

    def unfitted(self):
        return {prefix for prefix in self.owners if self.policies[self.own(prefix)].node_count != len(self.nodes)}

    # ---- access

    def policy_of(self, secret):
        return self.policies[self.current[secret].policy]

    def has_versions(self, policy):
        return any(version.policy == policy for versions in self.versions.values() for version in versions)

    def halted_policies(self):
        """The halt of a prefix's own policy includes its old and further ones. One without a line or a version may belong to no prefix."""
        name = (self.halted or "").removeprefix("policy/")
        if name not in self.policies or self.policies[name].kind != "own":
            return [name] * (name in self.policies)
        prefix = self.policies[name].prefix
        further = [other for other in self.of_prefix(prefix, "further") if self.has_versions(other) or other in self.named_in_halt]
        return [name, *self.of_prefix(prefix, "old"), *further]

    def admitted(self):
        """Descriptions name these pairs. They include a workload whose new kernel the policy does not accept yet."""
        return {(workload, name) for name, policy in self.used().items() if name not in self.halted_policies() for workload in policy.kernels}

    def is_accepted(self, workload):
        return all(policy.kernels.get(workload, self.kernels[workload]) == self.kernels[workload] for policy in self.used().values())

    def openers(self, secret, version=None):
        policy = (version or self.current[secret]).policy
        if self.halted == "network" or policy in self.halted_policies():
            return set()
        if self.policies[policy].is_fleet:
            return set(self.machines)
        return {workload for workload, kernel in self.policies[policy].kernels.items() if kernel == self.kernels[workload]}

    def outage_option(self, secret, policy):
        """Returns the option that a command needs if it makes a version under this policy current."""
        if secret not in self.current or self.current[secret].policy == policy:
            return ""
        had, has = (self.policies[name].kernels.keys() - self.revoked for name in (self.current[secret].policy, policy))
        loses_fleet = self.policy_of(secret).is_fleet and not self.policies[policy].is_fleet
        return " --allow-outage" if had - has or loses_fleet else ""

    def withdraw(self, secret):
        self.hidden.setdefault(secret, []).extend(version for version in self.versions[secret] if version is not self.current[secret])
        self.versions[secret] = [self.current[secret]]

    def remove(self, secret):
        self.last_current[secret] = self.current.pop(secret)
        self.hidden.setdefault(secret, []).extend(self.versions.pop(secret))

    def forget_hidden(self, *policies):
        """These policies are about to be removed."""
        self.has_removed_policy = True
        self.hidden = {secret: versions for secret, versions in self.hidden.items() if all(one.policy not in policies for one in versions)}

    def stored_versions(self, secret):
        return [*self.hidden.get(secret, ()), *self.versions.get(secret, ())]

    def revoke(self, workload):
        del self.kernels[workload]
        self.revoked.add(workload)
        self.copied_keys.discard(workload)
        for policy in self.policies.values():
            policy.kernels.pop(workload, None)

    def fragile(self):
        """Returns the secrets of which some version has no spare node."""
        return [secret for secret in {*self.versions, *self.hidden} if any(version.tolerance == 0 for version in self.stored_versions(secret))]

    def has_spares(self):
        """Do all current values, and all new ones, tolerate a failure?"""
        return all(item.tolerance for item in [*self.current.values(), *(policy for policy in self.used().values() if policy.kind != "old")])

    # ---- changes

    def waiting(self):
        return {change.step: name for name, change in self.changes.items() if "waiting" in change.states}

    def staying(self, prefix):
        """Returns the owners whose removal does not wait."""
        return [owner for owner in self.owners[prefix] if f"remove_owner {prefix} {owner}" not in self.waiting()]

    def proposed(self):
        """Returns the steps whose latest change waits or was lost."""
        latest = {change.step: change.states for change in self.changes.values()}
        return [step for step, states in latest.items() if states <= {"waiting", "outdated"}]

    def outdate(self):
        """The network has changed, so each change that waits may be lost."""
        for name in self.waiting().values():
            self.changes[name].states.add("outdated")
