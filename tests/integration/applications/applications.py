# applications: setup.md's network, with the steps that the tests of this directory share.
import itertools
import re

import setup_page

ADMINISTRATORS = ("alice", "bob", "carol")
ACCESS = r"(?m)^  (.+?) (?:can (now|no longer)|may) open (.+?) \(policy ([\w.-]+)\)"


def access_in(description):
    """Returns a set of (workload, is_gain, prefix, policy) for the sentences of a description."""
    return {(workload, when != "no longer", prefix, policy)
            for workloads, when, prefixes, policy in re.findall(ACCESS, description)
            for workload in re.split(", | and ", workloads) for prefix in prefixes.split(", ")}


def section(description, heading):
    return description.partition(f"\n{heading}\n")[2].partition("\n\n")[0]


class Applications(setup_page.Network):
    def __init__(self, page=setup_page.PAGE):
        super().__init__(page)
        self.numbers, self.kernels = itertools.count(30), itertools.count(1)

    def new_workload(self, name, has_tpm=True, options=""):
        """Leaves `enroll` running. Returns after its line has been sent."""
        without = "" if has_tpm else "env -u ENFILADE_TCTI "
        self.invitation = self.do("alice", "invite").out.strip()
        self.enroll(self.add(name, next(self.numbers)), f"{without}enfilade enroll {self.invitation} {options}")

    def reuse_name(self, name, has_other_kernel=False):
        """Like new_workload, for another machine with the name of a removed one."""
        self.agree_to_plan(f"--drop-revoked {name}")
        if self[name].process.poll() is None:
            self[name].power_off()
        self[name].disk.rename(self[name].disk.with_name(f"former-{next(self.kernels)}"))

        host = self.add(name, next(self.numbers))
        self.tpm_of(host)
        if has_other_kernel:
            self.update_kernel(name)
        self.enroll(host, f"enfilade enroll {self.do('alice', 'invite').out.strip()}")

    def new_person(self, name):
        self.add(name, next(self.numbers))
        self.do(name, f"connect {self.do('alice', 'invite').out.strip()}")

    def new_node(self, name, operator, options="", region=None):
        host = self.add(name, 10 + int(name[1:]))
        host.run("apt-get install enfilade-node")
        invitation = self.do("alice", "invite").out.strip()
        self.do(name, f"node join {invitation} --address {host.address} --region {region or f'at-{name}'} --operator {operator} {options}")

    def attempt(self, command, who="alice"):
        return self.do(who, command, stdin=self.typed_for(f"enfilade {command}"), code=None, seconds=90)

    def agree(self, command, people=("alice", "carol", "bob")):
        """These people type the command until the change is applied. Returns what each of them has read."""
        lines, read = self.typed_for(f"enfilade {command}"), []
        for name in people:
            read.append(self.do(name, command, stdin=lines, seconds=90).out)
            if re.search(setup_page.APPLIED, read[-1]):
                self.await_agreement("alice")
                self.finish_enrolling()
                return read
        raise AssertionError(f"{command} was not applied:\n{read[-1]}")

    def agree_to_plan(self, arguments, people=("alice", "carol", "bob")):
        self.do(people[0], f"plan {arguments}", seconds=90)
        read = []
        for name in people:
            done = self.do(name, f"change sign {self.change} --yes", code=None, seconds=90)
            assert done.code == 0 or "does not need" in done.err, done.err
            read += [done.out] * (done.code == 0)
            if re.search(setup_page.APPLIED, done.out):
                self.await_agreement("alice")
                return read
        raise AssertionError(f"plan {arguments} was not applied:\n{read[-1]}")

    def copy_policy(self, source, name, edit="", people=("alice", "carol", "bob")):
        """Publishes a copy of an exported policy under another name, after a further script for sed."""
        self.export(people[0])
        self[people[0]].run(f"cd exported/policies; sed -E -e 's/^name: .*/name: {name}/' -e '{edit}' {source}.yaml >{name}.yaml")
        return self.agree_to_plan("exported/network.yaml", people)

    def put(self, name, options="", who="carol", code=0):
        return self.do(who, f"secret put {name} {options}", stdin=f"value of {name}".encode(), code=code, seconds=90)

    def can_open(self, workload, name):
        """Only a refusal by the nodes counts as no."""
        result = self.opens(workload, name)
        assert (result.code, result.out) in ((0, f"value of {name}"), (0, setup_page.VALUE), (3, "")), f"{workload}, {name}: {result}"
        return result.code == 0

    def learn_owners(self, *workloads):
        for name in workloads:
            self.do(name, "enroll")

    def update_kernel(self, workload):
        """Returns a number that identifies the new kernel."""
        kernel = next(self.kernels)
        self[workload].run(f"unset LD_PRELOAD; tpm measure /var/lib/tpm 4 {kernel:064x}")
        return kernel
