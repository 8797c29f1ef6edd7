# company: setup.md's network, with the steps that the tests of this directory share.
import itertools
import json
import re

import setup_page
from finding_names import findings_named
from setup_page import VALUE
from world import until


def section(description, heading):
    return description.partition(f"\n{heading}\n")[2].partition("\n\n")[0]


class Company(setup_page.Network):
    def __init__(self):
        super().__init__()
        self.numbers, self.kernels, self.requests = itertools.count(30), itertools.count(1), set()

    def new_person(self, name, machine=None):
        self.add(machine or name, next(self.numbers))
        self.do(machine or name, f"connect {self.do('alice', 'invite').out.strip()} --name {name}")

    def new_workload(self, name):
        """Leaves `enroll` running."""
        self.enroll(self.add(name, next(self.numbers)), f"enfilade enroll {self.do('alice', 'invite').out.strip()}")

    def agree(self, command, people=("alice", "carol")):
        """Returns what the first of them has read."""
        read = self.each(people, command)
        self.finish_enrolling()
        return read

    def put(self, name, who="carol"):
        self.do(who, f"secret put {name}", stdin=VALUE.encode())

    def update_kernel(self, workload):
        """The machine restarts, so the nodes can tell its earlier refusals from those of this boot."""
        self[workload].run("unset LD_PRELOAD; tpm stop /var/lib/tpm")
        self[workload].start_tpm()
        self[workload].run(f"unset LD_PRELOAD; tpm measure /var/lib/tpm 4 {next(self.kernels):064x}")

    def status(self):
        return json.loads(self.do("alice", "network status --json", code=None, seconds=90).out)

    def states_of(self, name, pattern=""):
        return [row["state"] for row in findings_named(self.status(), name) if re.search(pattern, row["text"])]

    def find_request(self, job, approver):
        def listed():
            assert not job.has_ended(), job.output()
            return set(re.findall(r"(?m)^request (\w+)", self.do(approver, "approve").out)) - self.requests

        [request] = until(listed, 20, "the request waits")
        self.requests.add(request)
        return request

    def approved(self, workload, name, *approvers):
        """Returns the value that the workload gets with these approvals."""
        job = self[workload].start(f"enfilade secret get {name}")
        request = self.find_request(job, approvers[0])
        for approver in approvers:
            self.do(approver, f"approve yes {request}")
        return job.wait().out
