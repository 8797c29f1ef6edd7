# steps: takes steps that are written as text, such as "add_host db-1 carol", and compares everything after each.
import dataclasses
import re
import textwrap
import time

import changes
import comparisons
import sentences
from changes import Impossible
from comparisons import State
from network import STORED_BUT_CLOSED, Network
from world import until

OUTAGE_OPTIONS = {"add": "--force", "remove": "--force", "plan": "--allow-outage", "secret": "--allow-outage"}
FIRST_SECRETS = {"shop/web-1/key": "carol", "web/db": "alice"}


@dataclasses.dataclass
class Printed:
    refusal: str  # the error that has asked for the option of OUTAGE_OPTIONS, if any
    descriptions: list
    warnings: str  # of the first person's command


class Steps:
    def __init__(self):
        self.net, self.taken, self.start_s = Network(), [], time.monotonic()
        self.interrupted = set()  # the secrets that only a halt keeps closed
        for secret, policy in FIRST_SECRETS.items():
            self.net.store(secret, policy)
        self.prepare()

    def change_of(self, step):
        kind, *arguments = step.split()
        return getattr(changes, kind)(self.net, *arguments)

    def prepare(self, *steps):
        """Takes steps without comparing anything."""
        for step in steps:
            self.make(self.change_of(step))
            self.net.read_policies()
            self.taken.append(step)
        self.state, self.audited = State.of(self.net), self.net.audited_policies()

    def make(self, change):
        """People repeat a command with its option if it refuses an outage. They give up after any other refusal."""
        net, command, refusal = self.net, change.command, ""
        done = net.begin(command, change.value)
        while (target := sentences.further_target_in(done.err)) and target not in command:
            command = command.replace("--for ", f"--for {target},")
            done = net.begin(command)
        if done.code in (2, 3) and re.search(sentences.OUTAGE_REFUSAL, done.err):
            refusal, command = done.err, f"{command} {OUTAGE_OPTIONS[command.split()[0]]}"
            done = net.begin(command, change.value)

        assert done.code in (0, 2, 3) or (change.value and done.code == STORED_BUT_CLOSED), f"{command}: {done}"
        if done.code in (2, 3) or sentences.is_idle(done.out):
            raise Impossible(f"{command}: {(done.err or done.out).strip()}")
        descriptions = net.complete(command, done)
        change.then(done)
        return Printed(refusal, descriptions, done.err)

    def compare_audit(self, before, after):
        edited = {name for name, policy in after.policies.items() if name not in before.policies or policy.tree != before.policies[name].tree}
        known = self.audited

        def lists_all():
            self.audited = self.net.audited_policies()
            return edited <= {name for name, _ in self.audited.keys() - known.keys()}

        if edited:
            until(lists_all, 10, f"the audit lists the new versions of {edited}")
        for name, version in sorted(self.audited.keys() - known.keys()):
            text = self.audited[name, version]
            if found := list(comparisons.compare_audit(self.net, name, text, before, after)):
                yield "\n".join(found) + f"\nin the audit's version {version} of policy {name}:\n{text}"

    def compare_lift(self, change, printed, before, after):
        """What opened before a halt opens after it, unless a change in between was allowed to close secrets."""
        if printed.refusal or change.removes_reader or change.also_removes or change.revokes:
            self.interrupted = set()
        if closed := (self.interrupted & after.closed()) - after.under_halt():
            yield f"a change during the halt has closed {closed} for everybody, and was not refused"
        self.interrupted = (self.interrupted | comparisons.newly_closed(before, after)) & after.under_halt()

    def compare(self, change, printed, before, after):
        net, report = self.net, self.net.status()
        if change.value:
            yield from comparisons.compare_put(net, change.command.split()[2], printed.refusal, before, after)
        else:
            yield from comparisons.compare_refusal(change, printed.refusal, before, after)
        if before.revoked != after.revoked and change.command.startswith("revoke "):
            yield from comparisons.compare_revocation(net, printed.warnings, before, after)
        yield from comparisons.compare_ending(change, after)
        yield from self.compare_lift(change, printed, before, after)

        found = {tuple(comparisons.compare_description(net, text, before, after)): text for text in reversed(printed.descriptions)}
        yield from ("\n".join(lines) + f"\nin what a signer has read:\n{text}" for lines, text in found.items() if lines)
        yield from self.compare_audit(before, after)

        unreported = (comparisons.newly_closed(before, after) & net.secrets.keys()) - comparisons.outages_in(report)
        if change.revokes and unreported:
            yield f"a revocation or a halt has closed {unreported}, and status has no outage for that"
        for compare in (comparisons.compare_status, comparisons.compare_show, comparisons.compare_metric):
            yield from compare(net, after.counting_tokens(), report)

    def fail(self, step, message):
        replay = " ".join(f"'{text}'" for text in [*self.taken, step])
        raise AssertionError(f"{message}\n\nRepeat it with: tests/py tests/integration/readers/seeded_test.py {replay}")

    def take(self, step):
        """Returns what was Printed. It raises Impossible, with the command's refusal if there is one."""
        before = self.state
        try:
            change = self.change_of(step)
            printed = self.make(change)
            self.state = State.of(self.net)
            found = list(self.compare(change, printed, before, self.state))
        except Impossible as impossible:
            if impossible.args:
                self.net.export("alice")
            raise
        except AssertionError as error:
            self.fail(step, error)
            raise

        refused = ", after a refusal" * bool(printed.refusal)
        print(f"{len(self.taken) + 1}: {step}{refused} ({time.monotonic() - self.start_s:.0f} s)", flush=True)
        if found:
            listed = "".join("* " + textwrap.indent(text.strip(), "  ").lstrip() + "\n" for text in found)
            self.fail(step, f"after `enfilade {change.command}`:\n{listed}Before, these have opened:\n{before}And now:\n{self.state}")
        self.taken.append(step)
        return printed
