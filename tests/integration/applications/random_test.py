#!/usr/bin/python3
# random_test: after each of many random changes, every workload tries every secret, and opens exactly those that it was given.
"""ENFILADE_SEED chooses the changes, and ENFILADE_STEPS their number. The signers' descriptions must name each difference, and no other."""
import collections
import dataclasses
import itertools
import os
import random
import re
import unittest

import grown
import machines
from applications import ADMINISTRATORS, access_in

SEED = int(os.environ.get("ENFILADE_SEED", "1"))
STEP_COUNT = int(os.environ.get("ENFILADE_STEPS", "20"))
PEOPLE = (*ADMINISTRATORS, "ivan")
SECRETS_MAX, WORKLOADS_MAX = 5, 3
NO_TPM = "any kernel"


@dataclasses.dataclass
class Policy:
    prefix: str
    is_own: bool
    secret: str | None  # None once the prefix has been removed
    kernels: dict = dataclasses.field(default_factory=dict)  # the set that it accepts for each workload
    is_old: bool = False
    is_of_first_day: bool = False  # its stage asks one node, so `plan --admit` can edit it only beside another policy


class Changes:
    """Each method that begins with `do_` makes one change, and returns what its signers have read, or None if it is impossible now."""

    def __init__(self, net):
        self.net, self.random, self.numbers = net, random.Random(SEED), itertools.count(2)
        self.owners = {"shop/": ["carol", "bob"]}
        self.policies = {"carol": Policy("shop/", True, "shop/db", {"web-1": {0}}, is_of_first_day=True)}
        self.kernels = {"web-1": 0}  # what each workload has booted
        self.growth = [grown.THREE_OPERATORS, grown.FOURTH_OPERATOR]  # what is still to come
        self.unfitted, self.former_owners = set(), set()
        self.removed = {}  # for each removed workload with a TPM, what the policies still have for its name

        net.new_person("ivan")
        net.agree("add --team other/=ivan", PEOPLE)

    def used(self):
        return {name: policy for name, policy in self.policies.items() if policy.secret}

    def admitted(self):
        """This is what descriptions name. It includes a workload whose new kernel the policy does not accept yet."""
        return {(workload, policy.secret) for policy in self.used().values() for workload in policy.kernels}

    def expected(self):
        return {(workload, policy.secret) for policy in self.used().values() for workload, accepted in policy.kernels.items()
                if self.kernels[workload] in accepted}

    def observed(self):
        return {(workload, policy.secret) for policy in self.used().values() for workload in self.kernels
                if self.net.can_open(workload, policy.secret)}

    def signers(self):
        return (*self.random.sample(ADMINISTRATORS, 3), "ivan")

    def agree(self, command):
        return self.net.agree(command, self.signers())

    def target(self, name):
        return self.policies[name].prefix if self.policies[name].is_own else f"policy/{name}"

    # ---- prefixes and policies

    def is_nested(self, command):
        """A team covers the longer prefixes of its first key."""
        return "also decides about" in self.net.attempt(f"{command} --dry-run").err

    def add_prefix(self, prefix):
        owners = self.random.sample(PEOPLE, self.random.choice((1, 1, 2)))
        command = f"add --team {prefix}={','.join(owners)}"
        if self.is_nested(command):
            return None

        read = self.agree(command)
        self.net.do(owners[0], command)  # a sole owner may come after the administrators
        name, = re.findall(rf"No workload can open {prefix} \(policy (\S+)\)", read[0])
        self.owners[prefix], self.policies[name] = owners, Policy(prefix, True, f"{prefix}secret", is_of_first_day=len(self.growth) == 2)

        who = self.random.choice(owners)
        if (done := self.net.put(f"{prefix}secret", who=who, code=None)).code != 0:
            assert any(not policy.is_own and not policy.is_old for policy in self.policies.values()), done.err
            self.net.put(f"{prefix}secret", f"--policy {name}", who)
        self.net.learn_owners(*self.kernels)
        return read

    def do_team(self):
        return self.add_prefix(f"app{next(self.numbers)}/") if len(self.used()) < SECRETS_MAX else None

    def do_nested_prefix(self):
        outer = self.random.choice(sorted(self.owners))
        return self.add_prefix(f"{outer}part{next(self.numbers)}/") if len(self.used()) < SECRETS_MAX else None

    def do_further_policy(self):
        if len(self.used()) >= SECRETS_MAX:
            return None

        source, name = self.random.choice(sorted(self.used())), f"further{next(self.numbers)}"
        prefix = self.policies[source].prefix
        read = self.net.copy_policy(source, name, people=self.signers())
        kernels = {workload: set(values) for workload, values in self.policies[source].kernels.items()}
        self.policies[name] = Policy(prefix, False, prefix + name, kernels, is_of_first_day=self.policies[source].is_of_first_day)
        for stale in self.removed.values():
            stale |= {name: stale[source]} if source in stale else {}
        self.net.put(prefix + name, f"--policy {name}", self.random.choice(self.owners[prefix]))
        return read

    def do_end_prefix(self):
        """The prefix's own policy may stay behind, with its workloads."""
        prefix = self.random.choice(sorted(self.owners))
        if len(self.used()) < SECRETS_MAX or any(other.startswith(prefix) for other in self.owners.keys() - {prefix}) or len(self.owners) == 1:
            return None

        removed = ""
        for name, policy in self.used().items():
            if policy.prefix != prefix:
                continue
            self.net.do(self.owners[prefix][0], f"secret rm {policy.secret} --yes")
            policy.secret = None
            if not policy.is_own or self.random.random() < 0.7:
                removed += f" policy/{name}"
                del self.policies[name]

        del self.owners[prefix]
        self.unfitted.discard(prefix)
        read = self.agree(f"remove team/{prefix}{removed}")
        self.net.learn_owners(*self.kernels)
        return read

    def do_owner(self):
        """Somebody takes the place of an owner."""
        prefix = self.random.choice(sorted(self.owners))
        others = [name for name in PEOPLE if name not in self.owners[prefix] and (prefix, name) not in self.former_owners]
        if not others:
            return None

        old, new = self.random.choice(self.owners[prefix]), self.random.choice(others)
        if self.is_nested(f"add --team {prefix}={new}"):
            return None
        read = self.agree(f"add --team {prefix}={new}") + self.agree(f"remove member/{prefix}{old}")
        self.owners[prefix] = [new if name == old else name for name in self.owners[prefix]]
        self.former_owners.add((prefix, old))
        return read

    # ---- the nodes

    def do_growth(self):
        if not self.growth or (len(self.growth) == 1 and self.random.random() < 0.7):
            return None
        self.unfitted = set(self.owners)
        return grown.grow(self.net, self.growth.pop(0))

    def do_fitting(self):
        if not self.unfitted or len(self.used()) > SECRETS_MAX:
            return None

        prefix = self.random.choice(sorted(self.unfitted))
        old, = (policy for policy in self.used().values() if policy.is_own and policy.prefix == prefix)
        old_name, = (name for name, policy in self.policies.items() if policy is old)
        read = self.agree(f"add --fit {prefix}")
        name, = re.findall(r"uses policy (\S+) for", read[0])

        self.unfitted.remove(prefix)
        old.is_own, old.is_old = False, True
        self.policies[name] = Policy(prefix, True, prefix + name, {workload: set(values) for workload, values in old.kernels.items()})
        for stale in self.removed.values():
            stale |= {name: stale[old_name]} if old_name in stale else {}
        self.net.put(prefix + name, f"--policy {name}", self.random.choice(self.owners[prefix]))
        return read

    # ---- workloads

    def do_workload(self):
        if len(self.kernels) >= WORKLOADS_MAX:
            return None

        name, has_tpm = f"host-{next(self.numbers)}", self.random.random() < 0.75
        policies = self.random.sample(sorted(self.used()), min(len(self.used()), self.random.choice((1, 2))))
        self.net.new_workload(name, has_tpm)
        self.kernels[name] = 0 if has_tpm else NO_TPM
        for policy in policies:
            self.policies[policy].kernels[name] = {self.kernels[name]}
        return self.agree(f"add --workloads {name} --for {','.join(map(self.target, policies))}" + f" --weaker-evidence {name}" * (not has_tpm))

    def do_revocation(self):
        if len(self.kernels) < WORKLOADS_MAX:
            return None

        name = self.random.choice(sorted(self.kernels))
        read = self.agree(f"remove {name}")
        assert not any(self.net.can_open(name, policy.secret) for policy in self.used().values()), name
        self.net[name].power_off()
        stale = {other: policy.kernels.pop(name) for other, policy in self.policies.items() if name in policy.kernels}
        if self.kernels.pop(name) != NO_TPM:
            self.removed[name] = stale
        return read

    def do_reuse(self):
        """A new machine gets the name of a removed one, and boots the kernel that this had at first."""
        if not self.removed or len(self.kernels) >= WORKLOADS_MAX:
            return None

        name, target = self.random.choice(sorted(self.removed)), self.random.choice(sorted(self.used()))
        self.net.reuse_name(name)
        command, lines = f"add --workloads {name} --for {self.target(target)}", dict(self.net.messages)
        while advice := re.search(r"First run `enfilade (remove [^`]+)`", self.net.attempt(f"{command} --dry-run").err):
            enrolling, self.net.enrolling = self.net.enrolling, []
            self.agree(advice[1])
            self.net.enrolling, self.net.messages = enrolling, dict(lines)

        self.kernels[name] = 0
        self.policies[target].kernels[name] = self.removed.pop(name).get(target, set()) | {0}
        return self.agree(command)

    def choose_pair(self, is_admitted):
        pairs = [(workload, name) for name, policy in self.used().items() for workload in self.kernels if (workload in policy.kernels) == is_admitted]
        return self.random.choice(pairs) if pairs else (None, None)

    def do_grant(self):
        workload, name = self.choose_pair(is_admitted=False)
        if workload is None:
            return None

        sources = {source: policy for source, policy in self.policies.items() if workload in policy.kernels and not policy.is_old}
        current = [source for source, policy in sources.items() if policy.secret and self.kernels[workload] in policy.kernels[workload]]
        command = f"add --workloads {workload} --for {self.target(name)}"
        if self.kernels[workload] == NO_TPM:
            command, accepted = f"{command} --weaker-evidence {workload}", {NO_TPM}
        elif not sources:
            assert "enfilade enroll INVITATION" in self.net.attempt(command).err
            self.net.do(workload, f"enroll {self.net.do('alice', 'invite').out.strip()}")
            accepted = {self.kernels[workload]}
        elif not current:  # only policies without secrets name it, and those miss its updates
            return None
        else:
            source = self.random.choice(current)
            accepted = set(sources[source].kernels[workload])
            if "Choose one" in self.net.attempt(f"{command} --dry-run").err:
                assert any(policy.kernels[workload] != accepted for policy in sources.values()), sources
                command = command.replace(workload, f"{workload}={source}")

        self.policies[name].kernels[workload] = accepted
        return self.agree(command)

    def left_behind(self, workload, name, command):
        """Returns the policies of ended longer prefixes for which the command refuses, because their secrets can be restored."""
        ended = {other for other, policy in self.policies.items()
                 if not policy.secret and policy.prefix.startswith(self.policies[name].prefix) and workload in policy.kernels}
        if not ended:
            return []

        named = set(re.findall(r"could still open \S+ under policy ([^\s,]+)", self.net.attempt(f"{command} --dry-run").err))
        assert named <= ended, named
        return sorted(named)

    def do_removal(self):
        workload, name = self.choose_pair(is_admitted=True)
        if workload is None:
            return None

        names = [name]
        if self.policies[name].is_own:
            names += [other for other, policy in self.used().items()
                      if other != name and policy.prefix == self.policies[name].prefix and workload in policy.kernels]
        targets = [self.target(other) for other in names if other == name or not self.policies[other].is_old]
        if len(targets) > 1:
            assert "could still open" in self.net.attempt(f"remove {workload} --for {self.target(name)}").err

        for other in self.left_behind(workload, name, f"remove {workload} --for {','.join(targets)}"):
            names.append(other)
            targets.append(f"policy/{other}")

        for other in names:
            del self.policies[other].kernels[workload]
        return self.agree(f"remove {workload} --for {','.join(targets)}")

    def do_kernel_update(self):
        workload, _ = self.choose_pair(is_admitted=True)
        refusing = {name: policy for name, policy in self.used().items() if workload in policy.kernels}
        if all(policy.is_of_first_day for policy in refusing.values()) or self.kernels[workload] == NO_TPM:
            return None  # two operators must report the values

        self.kernels[workload] = self.net.update_kernel(workload)
        assert not any(self.net.can_open(workload, policy.secret) for policy in refusing.values()), workload

        read = self.net.agree_to_plan(f"--admit {workload}", self.signers())
        for name, policy in self.policies.items():
            if name in refusing and not policy.is_of_first_day:
                assert f"Policy {name} admits the PCR values of {workload} " in read[0], read[0]
            if re.search(rf"Publish version \d+ of policy {name},", read[0]):
                policy.kernels[workload].add(self.kernels[workload])
            elif name in refusing:
                assert re.search(rf"Policy {name} of .* does not get the new PCR values of {workload},", read[0]), read[0]
        return read


WEIGHTS = {"team": 3, "nested_prefix": 2, "further_policy": 2, "end_prefix": 3, "workload": 4, "revocation": 2, "grant": 6, "removal": 4,
           "kernel_update": 2, "owner": 2, "reuse": 6, "growth": 4, "fitting": 4}


class Random(unittest.TestCase):
    def assert_described(self, read, policies, before, after):
        """`policies` are those whose secret existed before and after the change."""
        secrets = {policy.secret: (policy.prefix, name) for name, policy in policies.items()}
        real = {(workload, (workload, secret) in after, *secrets[secret]) for workload, secret in before ^ after if secret in secrets}
        for description in read:
            named = {row for row in access_in(description) if row[2:] in secrets.values()}
            if "could not be listed" in description:  # an owner who is no administrator sees only their own secrets
                self.assertLessEqual(named, real, description)
            else:
                self.assertEqual(named, real, description)

    def test_changes(self):
        net = grown.first_day()
        self.addCleanup(net.close)
        changes, counts = Changes(net), collections.Counter()
        self.assertEqual(changes.observed(), changes.expected())

        while counts.total() < STEP_COUNT:
            kind, = changes.random.choices(list(WEIGHTS), list(WEIGHTS.values()))
            earlier, before = changes.used(), changes.admitted()
            read = getattr(changes, f"do_{kind}")()
            if read is None:
                continue

            counts[kind] += 1
            print(f"ENFILADE_SEED={SEED}, step {counts.total()}: {kind}", flush=True)
            self.assertEqual(changes.observed(), changes.expected())
            self.assert_described(read, {name: policy for name, policy in changes.used().items() if name in earlier}, before, changes.admitted())

        print(dict(counts))
        if STEP_COUNT >= 200:
            self.assertEqual(counts.keys(), WEIGHTS.keys())


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
