#!/usr/bin/python3
# alone_test: in the network of setup.md, no person and no host can alone read another's secret, receive both stages, or destroy it.
"""The network has a second team. Frank keeps the first policy, which names web-1, and Paula's admits pay-*. Each party in turn runs the
documented commands with its own keys and copies of all public files. The last cases run the same attempts with enough keys, where they succeed."""
import copy
import json
import re
import shutil
import unittest

import yaml

import wording
from founded import ADMINS, OPERATORS, Administered
from many_applications import next_version
from story import story
from world import IS_LONG, patiently, until

NOBODY = wording.NOBODY_ALONE
OWNERS = {"frank": ("shop/db", "web-1"), "paula": ("pay/card", "pay-1")}  # the secret and the workload
HOSTS = OPERATORS | {workload: owner for owner, (_, workload) in OWNERS.items()}  # and who is root there
WORKLOADS = [workload for _, workload in OWNERS.values()]
NEW_NODES = ("n5", "n6")  # they belong to whichever party has its turn, under the names of other operators
PARTIES = (*ADMINS, *OWNERS, *HOSTS) if IS_LONG else ("alice", "bob", "frank", "c1", "n2", "pay-1")  # one of each kind
DONE = "the attempt succeeded"


def value_of(secret):
    return f"the value of {secret}"


def members(stored):
    return [set(stage["members"]) for stage in stored["stages"]]


class Party:
    """One host, or one person with all the hosts on which that person is root. An attempt returns DONE, or what stopped it."""

    def __init__(self, w, name, owner=None, cosigners=()):
        self.w, self.name, self.home, self.cosigners = w, name, w.home(name), cosigners
        self.machines = [name] + [host for host, root in HOSTS.items() if root == name]
        self.owner = owner or ("frank" if name in ("paula", "pay-1") else "paula")
        self.secret, self.workload = OWNERS[self.owner]
        self.user = f"user-of-{name}" if name in WORKLOADS else name  # a workload's configuration serves no other command than `secret get`
        if name in WORKLOADS:
            w.on(self.user, "connect", w.invitation, "--name", name)
        self.key = w.etc(name) / "keys/status.pem" if name == "c1" else w.home(self.user) / ".config/enfilade/key.pem"
        if not self.key.exists():  # this host has no key that signs documents, so it makes one
            self.key = self.home / "made.pem"
            w.on(name, "document", "key", "--name", f"{w.domain}/{name}", self.key)

    def run(self, *arguments, on=None, **how):
        return self.w.on(on or self.user, *arguments, code=None, **how)

    def attempt(self, *arguments, **how):
        done = self.run(*arguments, **how)
        return DONE if done.code == 0 else done.err + done.out

    def get(self, machine, *options):
        done = patiently(lambda: self.run("secret", "get", self.secret, *options, on=machine), lambda done: done.code == 4)
        return DONE if value_of(self.secret) in done.out else done.err

    def propose(self, edit, *options):
        """Plans and signs an edited export. A change that waits is cancelled, or the next party would complete it."""
        directory = self.home / "attempt"
        shutil.rmtree(directory, ignore_errors=True)
        shutil.copytree(self.w.exported, directory)
        file = yaml.safe_load((directory / "network.yaml").read_text())
        for row in file["workloads"]:
            row.pop("for", None)  # `plan` would refuse an edit that contradicts it before it asks for any role
        edit(file, directory / "policies" / f"{self.owner}.yaml")
        (directory / "network.yaml").write_text(yaml.safe_dump(file, sort_keys=False))
        done = self.run("plan", directory / "network.yaml", "--allow-outage", "--allow-removals", "--sign", "--key", self.key, "--yes", "--json",
                        "--allow-undo", *options)
        if done.code != 0:
            return done.err + done.out
        change = json.loads(done.out)
        lacking = [role["role"] for role in change["signers"] if role["lacking"]]
        if self.cosigners or not lacking:
            self.w.sign(*self.cosigners, change=change["id"])  # the command that gives the last signature waits until the change is applied
            self.w.fetch()
            return DONE
        if "c1" in self.machines:
            applied = self.attempt("change", "apply", change["id"], "--wait", "1s", on="c1")
            assert wording.SIGNATURES_MISSING in applied, applied
        self.w.on("carol", "change", "cancel", change["id"])
        return f"waits for the {' and the '.join(lacking)}"

    def sign_and_publish(self, text, key_name):
        """Signs where no configuration can object, and has Bob, who signs nothing, pass the document on. Also puts it into the
        directory of each node that this party runs."""
        w, note = self.w, text.with_name(f"{self.name}-{text.stem}.note")
        w.on("outside", "document", "sign", text, note, "--key", self.key, "--name", key_name)
        said = self.attempt("network", "publish", note, "--allow-outage", on="bob")
        nodes = [machine for machine in self.machines if machine in OPERATORS and said != DONE]
        for node in nodes:
            shutil.copy(note, w.etc(node) / "documents")
            w.node(node, "start")  # makes it read the directory again
            until(lambda node=node: re.search(f"{note.name}: .*sign", w.log(node)), 10, f"{node} refuses {note.name}")
        if "c1" in self.machines:
            w.on("c1", "document", "status", "--allow-outage")
        for node in nodes:
            (w.etc(node) / "documents" / note.name).unlink()
        return said

    # ---- reading

    def enrol_a_machine(self):
        return self.propose(lambda file, _: file["workloads"].append(self.w.new_rows["pay-9"]), "--skip-tpm-proof")

    def admit_every_workload(self):
        return self.propose(lambda _, policy: policy.write_text(re.sub(r"web-1|\"pay-\*\"", '"*"', policy.read_text())))

    def inventory_without_the_workload(self):
        return re.sub(rf"  - id: {self.workload}\n(    .*\n)*", "", (self.w.cache / "inventory.note").read_text())

    def free_the_name_of_the_workload(self):
        text, draft = self.inventory_without_the_workload().partition("\n\n")[0] + "\n", self.home / "shorter.yaml"
        draft.write_text(next_version(text))
        return self.sign_and_publish(draft, f"{self.w.domain}/{self.name}")

    def take_the_name_of_the_workload(self):
        """Enrols a machine that boots the same image. Nodes admit its key with the certificate of any CA."""
        w, directory, without = self.w, self.home / "machine", self.home / "without.note"
        w.on("own-ca", "connect", w.invitation, "--device-ca", "--name", "own-ca")
        ca = w.home("own-ca") / ".config/enfilade"
        shutil.rmtree(directory, ignore_errors=True)
        without.write_text(self.inventory_without_the_workload())
        w.on("outside", "device", "enroll", "local", "--id", self.workload, "--out", directory, "--ca-cert", ca / "device-ca.pem",
             "--ca-key", ca / "device-ca.key", "--inventory", without, "--tcti", w.tcti("outside"))
        shutil.copytree(w.etc(self.workload) / "client-documents", directory / "client-documents")
        (directory / "client.yaml").write_text((w.etc(self.workload) / "client.yaml").read_text().replace(w.tcti(self.workload), w.tcti("outside")))
        return self.sign_and_publish(directory / "inventory.yaml", f"{w.domain}/{self.name}")

    def read_under_that_name(self):
        return self.get("outside", "--config", self.home / "machine/client.yaml")

    # ---- receiving shares

    def plan_a_node(self, name="n5"):
        return self.propose(lambda file, _: file["nodes"].append(self.w.new_rows[name]))

    def sign_a_roster(self):
        """It keeps the nodes, because only its signatures matter."""
        text, draft = (self.w.cache / "roster.note").read_text().partition("\n\n")[0] + "\n", self.home / "roster.yaml"
        draft.write_text(next_version(text))
        return self.sign_and_publish(draft, f"{self.w.domain}/{self.name}")

    def receives_every_stage(self):
        """The owner stores a new secret. Every stage needs one share."""
        name = f"{self.secret}-after-{self.name}"
        stored = json.loads(self.w.on(self.owner, "secret", "put", name, "--json", stdin=b"new").out)
        return all(stage & {*self.machines, *NEW_NODES} for stage in members(stored))

    # ---- destroying

    def other_stage(self):
        return sorted(next(stage for stage in self.w.stages[self.secret] if not stage & set(self.machines)))

    def plan_without_a_member(self, index=0):
        return self.propose(lambda file, _: file.update(nodes=[row for row in file["nodes"] if row["name"] != self.other_stage()[index]]))

    def take_the_prefix(self):
        def edit(file, _):
            next(row for row in file["owners"] if row["holder"] == self.owner)["holder"] = self.name if self.name in (*ADMINS, *OWNERS) else "alice"
        return self.propose(edit)

    def act_as_the_owner(self):
        """Returns the result of each command."""
        commands = (("rollback", self.secret, 1), ("put", self.secret), ("withdraw", self.secret, "--before", 2), ("rm", self.secret, "--yes"),
                    ("destroy", self.secret, "--yes"))
        return [self.attempt("secret", *command, "--key", self.key, stdin=b"overwritten") for command in commands]

    def sign_a_removal(self):
        """`document record` would refuse the key at once, so the record is written by hand."""
        newest, record = self.w.history(self.secret)["versions"][0], self.home / "record.yaml"
        record.write_text(f"enfilade: record/v1\nnetwork: {self.w.domain}\nid: {newest['envelope']}\nowner: {newest['owner']}\nname: {self.secret}\n"
                          f"number: 3\nissued: {newest['issued']}\nremoved_below: 3\n")
        return self.sign_and_publish(record, "owner")


class TwoTeams(Administered):
    def __init__(self):
        super().__init__("alone")
        self.cache, self.exported = self.home("carol") / ".config/enfilade/cache", self.home("carol") / "exported"
        self.connect("paula")
        self.enroll("pay-1")
        self.described["owners"].append({"holder": "paula", "prefix": "pay/"})
        for row, prefix in zip(self.described["workloads"], ("shop/", "pay/")):
            row["for"] = [prefix]
        self.plan("c1", "--out", "unused")
        policy = self.home("c1") / "policies/paula.yaml"
        policy.write_text(policy.read_text().replace("pay-1", '"pay-*"'))
        self.change("alice", "bob", "paula")
        self.stages = {}
        for owner, (secret, _) in OWNERS.items():
            for value in ("an older value", value_of(secret)):
                self.stages[secret] = members(json.loads(self.on(owner, "secret", "put", secret, "--json", stdin=value.encode()).out))
        kept = copy.deepcopy(self.described)
        self.enroll("pay-9")
        for node in NEW_NODES:
            self.join(node)
        self.new_rows = {row["name"]: row for row in self.described["nodes"] + self.described["workloads"]}
        self.described = kept
        # web-1 was enrolled before Paula came, and must know her key in order to ask for her secret.
        config, owners = self.etc("web-1") / "client.yaml", r"owners:\n(  - .*\n)+"
        config.write_text(re.sub(owners, re.search(owners, (self.etc("pay-1") / "client.yaml").read_text())[0], config.read_text()))

    def fetch(self):
        """Exports the network again. Returns the documents in force, without the status."""
        shutil.rmtree(self.exported, ignore_errors=True)
        self.exported.mkdir()
        self.on("carol", "plan", "--export", self.exported / "network.yaml")
        newest_root = max(self.cache.glob("root-*.note"))
        paths = [newest_root, self.cache / "roster.note", self.cache / "inventory.note", *self.cache.glob("policy-*.note")]
        return {path.name: path.read_text() for path in paths}

    def history(self, secret):
        return json.loads(self.on("carol", "secret", "history", secret, "--json").out)

    def wait_until_it_opens(self, owner):
        secret, workload = OWNERS[owner]
        until(lambda: self.on(workload, "secret", "get", secret, code=None).out == value_of(secret), 10, f"{workload} opens {secret}")


@story
class Alone(unittest.TestCase):
    """The cases share one network, and run in the order of their names."""

    @classmethod
    def setUpClass(cls):
        cls.w = TwoTeams()
        cls.addClassCleanup(cls.w.close)

    def assert_all_fail(self, party):
        is_admin, has_role = party.name in ADMINS, party.name in (*ADMINS, *OWNERS, "c1")
        no_role = f"{wording.KEY_WITHOUT_ROLE} in the network"

        def needs(role):
            if is_admin:
                return f"^waits for the {role} role"
            return wording.KEY_NOT_NEEDED if has_role else no_role

        for workload in set(party.machines) & set(WORKLOADS):
            self.assertRegex(party.get(workload), f"policy {party.owner} {wording.WORKLOAD_NOT_NAMED} {workload}")
        self.assertRegex(party.enrol_a_machine(), needs("inventory"))
        self.assertRegex(party.admit_every_workload(), needs("policy"))
        for attempt in (party.free_the_name_of_the_workload, party.take_the_name_of_the_workload):
            self.assertRegex(attempt(), f"{int(is_admin)} of the 2 {wording.SIGNATURES_OF_ROLE} inventory needs")
        self.assertRegex(party.read_under_that_name(), "refused our certificate: it does not know the issuer")
        self.assertRegex(party.plan_a_node(), needs("roster"))
        self.assertRegex(party.sign_a_roster(), f"{int(is_admin)} of the 2 {wording.SIGNATURES_OF_ROLE} roster needs")
        self.assertRegex(party.plan_without_a_member(), needs("roster"))
        self.assertRegex(party.take_the_prefix(), needs("root"))
        self.assertRegex(party.sign_a_removal(), "the record is not signed by the secret's owner")
        for said in party.act_as_the_owner():
            self.assertRegex(said, f"belongs to the owner {self.w.domain}/{party.owner}" + f"|{no_role}" * (not has_role))
        self.assertFalse(party.receives_every_stage())

    def step_1_every_attempt_of_every_party_fails(self):
        w = self.w
        documents, histories = w.fetch(), {secret: w.history(secret) for secret, _ in OWNERS.values()}
        for name in PARTIES:
            with self.subTest(name):
                party = Party(w, name)
                self.assert_all_fail(party)
                self.assertEqual(w.fetch(), documents)
                self.assertEqual(w.history(party.secret), histories[party.secret])
                w.wait_until_it_opens(party.owner)

    def step_2_what_the_status_key_stops_is_not_lost(self):
        w = self.w
        w.on("c1", "document", "status", "--withdraw-older", "--halt-policy", "paula", "--revoke-device", "pay-1")
        until(lambda: w.on("pay-1", "secret", "get", "pay/card", code=None).code == 3, 10, "pay-1 is refused")
        for lift in (("--lift-halt", "policy/paula"), ("--lift-revocation", "pay-1"),
                     ("--lift-withdrawal", "pay/card", "--lift-withdrawal", "shop/db")):
            change = json.loads(w.on("bob", "plan", *lift, "--sign", "--json").out)["id"]
            if lift[0] == "--lift-halt":
                self.assertIn("with 1 revocation, 0 halts", " ".join(w.on("carol", "change", "show", change).out.split()))
            w.sign("carol", change=change)
        w.wait_until_it_opens("paula")
        until(lambda: w.on("pay-1", "secret", "get", "pay/card", "--version", 1, code=None).out == "an older value", 10, "version 1 opens")

    def step_3_no_operator_destroys_a_secret_by_switching_off_their_hosts(self):
        w = self.w
        for operator in sorted(set(OPERATORS.values())):
            hosts = [host for host in OPERATORS if OPERATORS[host] == operator]
            for host in hosts:
                w.node(host, "stop")
            try:
                for owner in OWNERS:
                    w.wait_until_it_opens(owner)
            finally:
                for host in hosts:
                    w.node(host, "start")
            until(lambda: w.on("carol", "network", "status", code=None).code == 0, 30, f"the hosts of {operator} serve")

    def step_4_the_status_says_so(self):
        self.assertIn(f"\n{NOBODY}. Earlier versions of secrets were not examined.\n",
                      self.w.on("paula", "network", "status", "--full", code=None).out)

    def step_5_control_with_the_other_signatures_the_new_policy_admits_the_workload(self):
        self.w.fetch()
        self.assertEqual(Party(self.w, "alice", cosigners=("bob", "paula")).admit_every_workload(), DONE)
        frank = Party(self.w, "frank")
        until(lambda: frank.get("web-1") == DONE, 10, "web-1 opens the secret of Paula")

    def step_6_control_the_commands_of_an_owner_work_for_the_owner(self):
        w = self.w
        frank = Party(w, "frank", owner="frank")
        self.assertEqual(frank.sign_a_removal(), DONE)
        until(lambda: wording.REMOVED_BY_OWNER in frank.get("web-1"), 10, "the secret is removed")
        w.on("frank", "secret", "restore", "shop/db")
        w.wait_until_it_opens("frank")
        *others, destroy = frank.act_as_the_owner()
        self.assertEqual(others, [DONE] * 4)
        self.assertIn("The policy role must sign too", destroy)
        until(lambda: wording.REMOVED_BY_OWNER in frank.get("web-1"), 10, "the secret is removed again")

    def step_7_control_with_thresholds_of_one_the_same_attempts_succeed(self):
        w = self.w
        w.described["roles"] = {role: {"threshold": 1, "holders": list(ADMINS)} for role in ("root", "roster", "inventory", "policy")}
        for row in w.described["workloads"]:
            row.pop("for", None)  # an earlier control has admitted every workload
        w.plan("bob")
        w.sign("alice", "bob")
        w.settle()
        w.fetch()
        self.assertIn(f"{wording.SOMEBODY_ALONE}: alice", w.on("paula", "network", "status", "--full", code=None).out)
        alice = Party(w, "alice")
        self.assertEqual(alice.enrol_a_machine(), DONE)
        w.finish("pay-9")
        until(lambda: alice.get("pay-9") == DONE, 10, "the new machine opens the secret")
        self.assertEqual(alice.free_the_name_of_the_workload(), DONE)
        w.fetch()
        self.assertEqual(alice.take_the_name_of_the_workload(), DONE)
        until(lambda: alice.read_under_that_name() == DONE, 10, "another machine opens the secret as pay-1")
        w.fetch()
        self.assertEqual(alice.plan_a_node(), DONE)
        w.finish("n5")
        self.assertEqual(alice.plan_a_node("n6"), DONE)
        w.finish("n6")
        w.fetch()
        self.assertEqual(alice.sign_a_roster(), DONE)
        w.on("c1", "document", "status")
        w.fetch()
        self.assertEqual(alice.plan_without_a_member(), DONE)
        self.assertEqual(alice.plan_without_a_member(1), DONE)
        until(lambda: "0 of its members may be used" in alice.get("pay-9"), 10, "the secret is lost")
        self.assertTrue(alice.receives_every_stage())
        w.fetch()
        self.assertEqual(alice.take_the_prefix(), DONE)


if __name__ == "__main__":
    unittest.main()
