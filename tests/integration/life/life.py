# life: runs steps that are written as text, and checks the network after each.
"""A step is the name of a function in access_steps, node_steps or fleet_steps, with its arguments. Four words can precede it:

    propose STEP        one person signs, and the change waits; it is forgotten unless `sign STEP` or `cancel STEP` follows
    sign STEP           the others sign; if the change was lost meanwhile, they begin again
    cancel STEP
    without NODE STEP   this node is off during the step"""
import contextlib
import inspect
import os
import time

import access_steps
import audit
import checks
import fleet_steps
import node_steps
import setup_page
import tolerance
from people import People, require

AUDIT_PERIOD = 20  # steps
ROSTER = ("add_node", "remove_node", "replace_node", "give_up", "repair", "recover")
CHANGES_REDUNDANCY = (*ROSTER, "fit", "roll_back", "restore", "demand_regions")
# A parameter with one of these names takes one of these values.
EXISTING = {"prefix": lambda record: record.owners, "target": lambda record: record.targets(), "workload": lambda record: record.kernels,
            "revoked": lambda record: record.revoked, "dropped": lambda record: record.dropped, "stored": lambda record: record.current,
            "further": lambda record: [name for name, policy in record.policies.items() if policy.kind == "further"],
            "hidden": lambda record: record.hidden, "node": lambda record: record.nodes}


def function_of(kind):
    return getattr(node_steps, kind, None) or getattr(fleet_steps, kind, None) or getattr(access_steps, kind)


def parameters_of(kind):
    return list(inspect.signature(function_of(kind)).parameters)[1:]


class Life:
    """With `is_thorough`, the check of redundancy stops each node in turn."""

    def __init__(self, seed, is_first_day=False, is_thorough=False):
        release = os.environ.get("ENFILADE_RELEASE")
        with setup_page.programs_of(release) if release else contextlib.nullcontext():
            self.people = People(is_first_day)
        self.record, self.seed, self.is_thorough, self.steps = self.people.record, seed, is_thorough, []
        self.start_s = time.monotonic()
        self.people.configure_nodes()
        self.audit = audit.Audit(self.people)

    def act(self, step):
        """Returns the kind of step that has taken effect, if any."""
        people, (word, _, rest) = self.people, step.partition(" ")
        if word == "without":
            node, _, rest = rest.partition(" ")
            require(self.record.signers != {node})
            with people.stopped(node):
                return self.act(rest)
        if word == "cancel":
            return people.cancel(self.record.waiting()[rest])

        step = rest if word in ("propose", "sign") else step
        kind, *arguments = step.split()
        require(word == "sign" or step not in self.record.waiting())
        require(all(value in EXISTING[name](self.record) for name, value in zip(parameters_of(kind), arguments) if name in EXISTING))
        if request := function_of(kind)(people, *arguments):
            people.agree(step, request, is_left_waiting=word == "propose")
        return None if word == "propose" else kind

    def take(self, step):
        """The choices within a step depend only on the seed and its position, so a list of steps repeats a random run."""
        self.people.random.seed(f"{self.seed} {len(self.steps)}")
        try:
            kind = self.act(step)
            print(f"{len(self.steps) + 1}: {step} ({time.monotonic() - self.start_s:.0f} s)", flush=True)
            checks.check_all(self.people)
            self.audit.note_documents()
            tolerance.compare(self.people, tries_the_limit=kind in CHANGES_REDUNDANCY)
            if kind in CHANGES_REDUNDANCY and not self.record.failed:
                checks.check_redundancy(self.people, self.is_thorough)
            if len(self.steps) % AUDIT_PERIOD == AUDIT_PERIOD - 1:
                self.audit.check()
        except AssertionError as error:
            listed = "".join(f'    "{text}",\n' for text in [*self.steps, step])
            raise AssertionError(f"{error}\n\nENFILADE_SEED={self.seed}, after these steps:\n{listed}") from error
        self.steps.append(step)
