# people: type the commands of a step on setup.md's network, and enter the results into the record.
import contextlib
import dataclasses
import itertools
import json
import random
import re
import typing

import grown
import hardware_keys
import setup_page
import words
from allowed import allow
from applications import ADMINISTRATORS, Applications
from follower import Follower
from record import ANY_STATE, Change, Opening, Record, Version
from world import until

PEOPLE = (*ADMINISTRATORS, "ivan")
PAGE = re.sub("--region (north|south)", "--region east", setup_page.PAGE)  # A policy that demands two regions then depends on n1.
NODE_SETTINGS = "metrics_listen: 127.0.0.1:7800\nlimits: {frontier_s: 1}\n"  # The second lets a proof cover the last seconds.
HALF_APPLIED = "The new nodes are added"
STATES = {(state, None): state for state in ANY_STATE} | {  # for each state and ending of the JSON
    ("applied", "applied"): "applied", ("outdated", "lost"): "outdated",
    ("cancelled", "cancelled"): "cancelled", ("outdated", "cancelled"): "cancelled"}


class Impossible(Exception):
    """The step makes no sense in this state. Nothing has been changed."""


def require(condition):
    if not condition:
        raise Impossible


@dataclasses.dataclass
class Request:
    command: str
    effect: typing.Callable = lambda description: None  # enters the applied change into the record
    is_in_force: typing.Callable | None = None  # tries what the change allows, unless the checks after each step do that
    proposer: str | None = None


class Network(hardware_keys.Network, Applications):
    approvers_of, on_opened, replaced_keys = None, None, ()

    def opens(self, workload="web-1", name=setup_page.NAME, options=""):
        done = self.opens_with_approvals(workload, name, options)
        if done.code == 0:
            self.on_opened(workload, name, done.out)
        return done

    def opens_with_approvals(self, workload, name, options):
        """If the record has approvers for the secret, the request must wait for two of them, and for nobody else."""
        if not (approvers := self.approvers_of(name, options)):
            return super().opens(workload, f"{name} {options}")

        job = self[workload].start(f"enfilade secret get {name} {options}")
        answered = set()

        def approve():
            for request in set(re.findall(r"request (\w+) waits", job.output())) - answered:
                answered.add(request)
                for who in set(ADMINISTRATORS) - approvers:
                    assert self.do(who, f"approve yes {request}", code=None).code != 0, f"{who} is no approver of {name}, and has approved"
                for who, config in self.replaced_keys:
                    assert self.do(who, f"approve yes {request} --config {config}", code=None).code != 0, f"the old key of {who} has approved"
                for who in sorted(approvers)[:2]:
                    until(lambda who=who: request in self.do(who, "approve").out or job.has_ended(), 20, f"{who} sees the request")
                    self.do(who, f"approve yes {request}", code=None)
            return job.has_ended()

        until(approve, 20, f"{workload} gets an answer for {name}")
        done = job.wait(code=None)
        assert answered or done.code != 0, f"{name} has opened without its approvers"
        return done


class People(Follower):
    def __init__(self, is_first_day):
        super().__init__(Network(grown.FIRST_DAY if is_first_day else PAGE, carol=hardware_keys.fido2))
        self.record = Record({"n1": "alice"}, {"c1"}) if is_first_day else Record({"n1": "alice"} | grown.THREE_OPERATORS, {"c1", "n2"})
        self.net.approvers_of, self.net.replaced_keys = self.approvers_of, self.record.replaced_keys
        self.net.on_opened = self.note_opening
        self.random, self.numbers = random.Random(), itertools.count(1)
        self.off = set()  # for the present step
        self.configured = set()  # the nodes that have NODE_SETTINGS
        self.closing_nodes = set()  # the last set whose failure has closed a secret
        self.forced = set()  # the steps whose signers all add --force
        self.fleet = None
        self.enrolling = {}  # the running `enroll` of each workload
        self.record.changes = {name: Change("setup", {"applied"}) for name in self.listed("--all")}

    def do(self, who, command, code=0):
        done = self.run(who, f"enfilade {command}")
        assert code in (None, done.code), f"{who}: {command}\nexit code {done.code}, not {code}:\n{done.out}{done.err}"
        return done

    def approvers_of(self, secret, options):
        number = re.findall(r"--version (\d+)", options)
        versions = [version for version in self.record.versions.get(secret, ()) if [str(version.number)] == number]
        version = versions[0] if versions else self.record.current.get(secret)
        return version and self.record.policies[version.policy].approvers

    def note_opening(self, workload, secret, value):
        version = self.record.values[value]
        self.record.openings[Opening(workload, secret, version.number, version.policy)] += 1

    def refusal(self, command):
        return self.do("alice", f"{command} --dry-run", code=None).err

    def invitation(self):
        return self.do("alice", "invite").out.strip()

    def listed(self, options=""):
        rows = json.loads(self.do("alice", f"change list --json {options}").out)["changes"]
        return {row["id"]: STATES.get((row["state"], row.get("ending") or None), f"{row['state']} and {row.get('ending')}") for row in rows}

    # ---- nodes

    def await_nodes(self):
        """Waits until the nodes of the record, and no others, have the same documents and mirror each other."""
        record = self.record
        nodes = {"c1", *record.nodes, *(record.replacement or ())[1:2]}

        def is_ready(row):
            return row["node"] in self.off or (row["documents_state"] == "current" and (row["state"] == "serving" or record.halted)
                                               and (self.off or record.halted or row.get("mirrors_cosigning") == row.get("mirrors")))

        def are_ready():
            rows = self.report()["nodes"]
            return {row["node"] for row in rows} == nodes and all(map(is_ready, rows))

        if not record.failed:
            until(are_ready, 20, f"exactly {sorted(nodes - self.off)} serve")

    def configure_nodes(self):
        for node in sorted(self.record.nodes.keys() - self.configured):
            self.net[node].run("cat >>/etc/enfilade/node.yaml", stdin=NODE_SETTINGS.encode())
            self.configured.add(node)
            with self.stopped(node):
                pass

    @contextlib.contextmanager
    def stopped(self, *nodes):
        for node in nodes:
            self.do(node, "node stop")
        self.off = set(nodes)
        try:
            yield
        finally:
            self.off = set()
            for node in nodes:
                self.do(node, "node start", code=None)
            self.await_nodes()

    # ---- values

    def store(self, secret, policy, options=""):
        """An owner puts a value, which must get this policy."""
        record, value = self.record, f"value {next(self.numbers)}"
        rules = record.policies[policy]
        who = self.random.choice(record.staying(rules.prefix))
        command = f"secret put {secret} {options or f'--policy {policy}' * (rules.kind == 'further')}{record.outage_option(secret, policy)}"
        done = self.net.do(who, command, stdin=value.encode(), code=None)
        if done.code == 2 and "--policy" in done.err:
            has_choice = any(other.kind in ("further", "ended") for other in record.policies.values())
            was_rolled_back = secret in record.current and record.versions[secret][-1].policy != record.current[secret].policy
            allow("choice of a policy", (secret not in record.current and has_choice) or was_rolled_back, done)
            done = self.net.do(who, f"{command} --policy {policy}", stdin=value.encode(), code=None)
        if done.code != 0:
            allow("too many failures", record.failed or (self.off and rules.tolerance == 0), done)
        else:
            self.note_value(secret, policy, value, done)

    def note_value(self, secret, policy, value, done):
        number, tolerance = words.check_put(self.record, policy, done, self.off)
        self.record.values[value] = self.record.current[secret] = Version(number, policy, value, tolerance)
        self.record.versions.setdefault(secret, []).append(self.record.current[secret])

    def remove(self, secret):
        self.do(self.record.staying(self.record.policy_of(secret).prefix)[0], f"secret rm {secret}")
        self.record.remove(secret)

    def discard(self, secret):
        """The nodes keep its versions, but nobody will ask for them again."""
        self.remove(secret)
        del self.record.hidden[secret]

    # ---- changes

    def cancel(self, name):
        done = self.do(self.random.choice(ADMINISTRATORS), f"change cancel {name}", code=None)
        if done.code == 0:
            self.record.changes[name].states = {"cancelled"}
        else:
            allow("too many failures", self.record.failed, done)

    def type_past_rivals(self, who, command, step):
        """People cancel a change that stands in their way."""
        record = self.record
        while (done := self.do(who, command, code=None)).code == 5 or (done.code == 2 and "which conflicts with this one" in done.err):
            name = next((name for name in record.waiting().values() if f"enfilade change cancel {name}" in done.out + done.err), None)
            if done.code == 5:
                allow("rival", name and (record.failed or words.may_be_rivals(record, record.changes[name], step)), done)
            else:
                allow("conflict", name and who in record.changes[name].signed, done)
            self.cancel(name)
            if record.changes[name].states != {"cancelled"}:
                break
        return done

    def choose_signer(self, names):
        """Those who have signed no waiting change come first, so that forgotten changes are lost rather than cancelled."""
        busy = {who for name in self.record.waiting().values() for who in self.record.changes[name].signed}
        return self.random.choice(sorted(set(names) - busy or names))

    def sign_once(self, step, request):
        """The next person signs the change that waits for this step, or proposes one. Returns its id and their result."""
        record = self.record
        name = record.waiting().get(step)
        if name:
            asked = set(re.findall(r"\w+", record.changes[name].missing)) & set(PEOPLE)
            who = self.choose_signer(asked - set(record.changes[name].signed) or ADMINISTRATORS)
        else:
            who = request.proposer or self.choose_signer(ADMINISTRATORS)

        command = request.command
        if command.startswith("plan "):
            command = f"change sign {name}" if name else f"{command} --sign"
        command += " --wait 10s" * bool(record.failed and "plan " not in command) + " --force" * (step in self.forced)
        done = self.type_past_rivals(who, command, step)
        if done.code == 2 and "secrets would close" in done.err and words.closes_only_forgotten(record, done.out):
            self.forced.add(step)
            done = self.type_past_rivals(who, f"{command} --force", step)

        if name not in record.waiting().values() or "You are proposing" in done.out:
            assert name not in record.waiting().values() or record.failed, f"change {name} was listed as waiting, but:\n{done.out}"
            name = next((new for new in self.listed() if new not in record.changes), None)
            if name:
                record.changes[name], self.proposals[name] = Change(step, {"waiting"}), (who, f"enfilade {request.command}")
        if name:
            record.changes[name].signed.append(who)
            record.changes[name].missing = "".join(re.findall(r"(?m)^Still to sign: (.*)", done.out))
        return name, done

    def agree(self, step, request, is_left_waiting=False):
        """People sign until the change is applied."""
        record, read = self.record, []
        for _ in range(2 * len(PEOPLE)):
            name, done = self.sign_once(step, request)
            read.append(done.out)
            if is_left_waiting or done.code != 0 or not name or not record.changes[name].missing:
                break

        if record.failed:  # The record learns the result when the nodes work again.
            allow("change while a node has failed", done.code in (0, 2, 3, 4, 5), done.err)
            record.outdate()
            if name and not (done.code == 0 and record.changes[name].missing):
                record.changes[name].states = {"applied"} if f"{name} is applied" in done.out else set(ANY_STATE)
            return

        assert done.code == 0 and name, f"{request.command}: exit code {done.code}\n{done.out}{done.err}"
        if not is_left_waiting:
            assert f"Change {name} is applied" in done.out or HALF_APPLIED in done.out, done.out + done.err
            record.changes[name].states = {"applying" if HALF_APPLIED in done.out else "applied"}
            record.outdate()
            with words.held_against(record, read):
                request.effect(read[-1])
            self.await_nodes()
        if request.is_in_force:
            assert request.is_in_force() != is_left_waiting, f"`{request.command}` has the wrong effect: {self.net.transcript[-1]}"
