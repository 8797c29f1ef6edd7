#!/usr/bin/python3
# first_years_test: a company runs setup.md's network for some years with the manual's blocks, and four checks follow each of its steps.
"""The test keeps its own record of what each workload was given, what it has opened, and which nodes exist. The checks compare the network
with that record. The last step makes each of them fail."""
import collections
import itertools
import json
import re
import subprocess
import unittest

import backups
import cases
import hardware_keys
import machines
import renewing
import setup_page
from finding_names import findings_named
from setup_page import NAME, VALUE, blocks_of
from story import story
from world import TOP, Late, until

DAY_S = 86400
KEY, GLASS, LAPTOP = "shop/release", "glass/", "laptop-alice"
BACK_UP_DATA = re.search(r"(?m)^ExecStart=(.*)", (TOP / "deploy/systemd/enfilade-backup.service").read_text())[1]
ADD_WORKLOAD, = blocks_of("Add a workload", "changes")
ADD_APPLICATION, GIVE_PREFIX, TAKE_PREFIX = blocks_of("Add an application", "changes")
REMOVE_WORKLOAD, = blocks_of("Remove something", "changes")
UPDATE_KERNEL, = blocks_of("Update a kernel", "changes")
UPDATE_MANY_KERNELS, = re.findall(r"(?ms)^```sh host\n(.*?)^```$", (cases.MANUAL / "platforms/updates.md").read_text())
IMPORT_KEY, DELETE_KEY_FILE = (block.replace("release/app", KEY) for block in blocks_of("Import an existing key", "guides/signing")[:2])


def adapted(block, words):
    """Puts the company's names in place of those of the page's example."""
    assert all(word in block for word in words), f"{words} are not all in\n{block}"
    return re.sub("|".join(map(re.escape, words)), lambda found: words[found[0]], block)


def soon(check):
    """Repeats a check while the nodes exchange their news. If it never passes, its own failure is reported."""
    def passes():
        try:
            check()
        except AssertionError:
            return False
        return True

    try:
        until(passes, 5, check.__name__)
    except Late:
        check()


class Company(setup_page.Network):
    """The network, with the record that the checks compare it with."""

    def __init__(self):
        self.numbers, self.serials = itertools.count(30), itertools.count(1)
        self.values = {}  # the current value of each secret
        super().__init__()
        self.policies = {"shop/": "carol"}  # of the applications
        self.given = {"web-1": {"shop/"}}  # for each workload, prefixes and single names
        self.openings = collections.Counter({("web-1", NAME): 1})
        self.operators = {"c1": "alice", "n1": "alice", "n2": "bob", "n3": "carol", "n4": "carol"}
        self.timers, self.approvers, self.key_lines = {"c1", "n2"}, ("bob", "carol"), {}
        self.warnings = []  # a pattern for each finding that the company has given cause for

    def typed_for(self, command):
        """Each `put` gets a value of its own, so that neither another secret nor an earlier version passes for it."""
        put = re.search(r"secret put (\S+)", command)
        if not put or put[1] == KEY:
            return super().typed_for(command)
        self.values[put[1]] = f"{VALUE} {next(self.serials)}"
        return self.values[put[1]].encode()

    def perform(self, block, words=None):
        self.do("alice", "invite")
        said = self.follow_block(adapted(block, words) if words else block)
        self.await_agreement("alice")
        return said

    def enrol(self, name, block, words):
        """Follows a block whose first command is `enroll`, which keeps running."""
        _, enroll, signing = adapted(block, words).split("\n", 2)
        self.enroll(self.add(name, next(self.numbers)), enroll.replace("INVITATION", self.do("alice", "invite").out.strip()))
        self.perform(signing)
        self.finish_enrolling()

    def learn_owners(self):
        """Every workload knows every prefix's owner, so only the nodes keep it from the others' secrets."""
        for workload in self.given:
            self.do(workload, "enroll")

    def names(self):
        return [*self.values, *[KEY] * bool(self.key_lines)]

    def was_given(self, workload, name):
        return name in self.given[workload] or (name != KEY and name.partition("/")[0] + "/" in self.given[workload])

    def use(self, workload, name):
        """Opens a secret or signs with the key. The approvers agree to whatever they are asked. Returns whether the nodes granted it."""
        sign = f"echo {self.ahead_s} >message; enfilade sign {KEY} --in message >message.sig; " \
               "openssl dgst -sha256 -verify /usr/local/release.pem -signature message.sig message"
        job = self[workload].start(sign if name == KEY else f"enfilade secret get {name} --reason 'a routine test'")
        if name == KEY or name.startswith(GLASS):
            until(lambda: job.has_ended() or self.approve(), 20, f"{workload} gets an answer for {name}")

        done = job.wait(code=None)
        assert (done.code, done.out) in ((0, self.values.get(name, "Verified OK\n")), (3, "")), f"{workload}, {name}: {done}"
        self.openings[workload, name] += done.code == 0
        return done.code == 0

    def approve(self):
        waiting = [row["id"] for row in json.loads(self.do("carol", "approve --json").out) if row["waits_for_you"]]
        for request, person in itertools.product(waiting, self.approvers):
            self.do(person, f"approve yes {request}")
        return waiting

    def let_pass(self, days):
        """The clocks jump, so the signer must first renew the status."""
        self.pass_time(days * DAY_S)
        until(lambda: set(renewing.states(self).values()) == {"serving"}, 60, "the nodes serve again")
        self.await_agreement("alice")

    def run_timers(self):
        for host in self.timers:
            until(lambda host=host: self[host].run(BACK_UP_DATA, code=None, seconds=90).code == 0, 10, f"{host} saves the data")

    def back_up_keys(self, *hosts):
        for host in hosts:
            backups.follow_recipe(self[host])

    def import_key(self, *nodes):
        """The key is then on these two nodes. One that has it already keeps its line."""
        on_nodes, on_carol = IMPORT_KEY.split("# on carol\n")
        new = [node for node in nodes if node not in self.key_lines]
        for node in new:
            self.carry("carol", "safe/project.pem", node)
            self.key_lines[node] = self.follow_block(adapted(on_nodes, {"n3, n4": node})).strip()
        self.perform(f"# on carol\n{on_carol}", {"LINE_N3": self.key_lines[nodes[0]], "LINE_N4": self.key_lines[nodes[1]]})
        self.back_up_keys(*new)
        self.perform(DELETE_KEY_FILE, {"carol, n3, n4": ", ".join(new)})

    def restore(self, name, number, invitation=""):
        restore, admit = blocks_of("Restore or move a node", "nodes")
        self.carry(name, "keys.age", self.operators[name])
        self[name].power_off()
        host = renewing.new_host(self, name, number)
        backups.put_key(host)
        self.carry(self.operators[name], "keys.age", name)

        restore = adapted(restore, {"10.0.0.22": host.address, "restore keys.age": f"restore keys.age {invitation}"})
        self.notice(host.run(restore, seconds=90))
        if name in self.messages:  # a configuration server at its former address needs no change
            self.perform(admit, {"n2=bob": f"{name}={self.operators[name]}"})
        renewing.await_node(self, name)
        self.back_up_keys(name)

    def begin_replacing(self, old, new, number):
        self.operators[new] = self.operators.pop(old)
        renewing.new_host(self, new, number)
        self.perform("".join(blocks_of("Add a node", "nodes") + blocks_of("Replace a node", "nodes")),
                     {"n3": old, "n5": new, "10.0.0.15": f"10.0.0.{number}", "coast": f"region-{new}",
                      "--operator carol": f"--operator {self.operators[new]}", "=carol": f"={self.operators[new]}"})
        until(lambda: renewing.states(self).get(new) == "serving", 30, f"{new} serves")

    def finish_replacing(self, old, new):
        cases.repair_shares(self)
        until(lambda: old not in renewing.states(self), 60, f"{old} has left")
        self.await_agreement("alice")
        self.back_up_keys(new)


@story
class FirstYears(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        subprocess.run("mount -t tmpfs tmpfs /mnt && mkdir /mnt/enfilade", shell=True, check=True)  # all machines inherit it
        cls.net = Company()

    # ---- the four checks

    def check_access(self):
        net = self.net
        pairs = list(itertools.product(net.given, net.names()))
        self.assertEqual({pair for pair in pairs if net.use(*pair)}, {pair for pair in pairs if net.was_given(*pair)}, "who can open what")

    def check_audit(self):
        rows = json.loads(self.net.do("alice", "audit report --json --outcome granted", seconds=120).out)
        self.assertEqual(dict(collections.Counter((row.get("device"), row.get("secret")) for row in rows)), dict(+self.net.openings), "the openings")

    def check_status(self):
        net, warnings = self.net, self.net.warnings
        done = net.do("alice", "network status --json", code=None, seconds=90)
        status = json.loads(done.out)
        self.assertEqual({row["node"]: (row["operator"], row["state"]) for row in status["nodes"]},
                         {node: (operator, "serving") for node, operator in net.operators.items()}, "the nodes")
        self.assertEqual({row["name"]: row["lacks"] for row in status["secrets"]}, dict.fromkeys(net.names(), 0), "the secrets")
        self.assertEqual(status["changes"], [])

        found = [row["text"] for row in status["findings"] if row["state"] != "ok"]
        self.assertEqual([text for text in found if not any(re.search(pattern, text) for pattern in warnings)], [], "findings without a cause")
        self.assertEqual([pattern for pattern in warnings if not any(re.search(pattern, text) for text in found)], [], "findings that are missing")
        self.assertEqual((status["state"], done.code), ("warning" if warnings else "ok", 0))

    def check_changes(self):
        """Each application gets a new value, and one of them a new workload, whose name is returned."""
        net = self.net
        for prefix, policy in net.policies.items():
            net.follow_block(f"# on carol\nenfilade secret put {prefix}token --policy {policy}\n")

        number = next(net.serials)
        name, prefix = f"extra-{number}", list(net.policies)[number % len(net.policies)]
        net.enrol(name, ADD_WORKLOAD, {"web-2": name, "shop/": prefix})
        net.given[name] = {prefix}
        return name

    def check(self, then_days):
        """Runs the four checks, removes their workload again, and lets time pass."""
        net = self.net
        extra = self.check_changes()
        self.check_access()
        soon(self.check_audit)
        net.run_timers()
        soon(self.check_status)

        net.perform(REMOVE_WORKLOAD, {"web-2": extra})
        self.assertFalse(net.use(extra, f"{net.given.pop(extra).pop()}token"))
        net[extra].power_off()
        net.let_pass(then_days)

    # ---- the years

    def add_application(self, name, secret, policy):
        net = self.net
        net.enrol(f"{name}-1", ADD_APPLICATION, {"mail": name, "smtp": secret})
        net.policies[f"{name}/"], net.given[f"{name}-1"] = policy, {f"{name}/"}
        net.learn_owners()

    def update_kernel(self, workload, block):
        net = self.net
        net[workload].run(f"unset LD_PRELOAD; tpm measure /var/lib/tpm 4 {next(net.serials):064x}")
        self.assertEqual([name for name in net.names() if net.was_given(workload, name) and net.use(workload, name)], [])

        # Carol's home still has the outdated file that she has exported for the signing key.
        net.perform(block, {"web-1": workload})

    def step_01_the_network_is_set_up(self):
        self.assertEqual(self.net.opened, self.net.values[NAME])
        self.net.back_up_keys(*self.net.operators)
        self.check(then_days=30)

    def step_02_two_further_applications(self):
        self.add_application("mail", "smtp", "bob")
        self.add_application("billing", "bank", "billing")
        self.check(then_days=60)

    def step_03_a_secret_for_emergencies(self):
        net, case = self.net, cases.Case(self.net, "guides/break-glass")
        net.do("alice", "invite")
        _, connect, _, enroll = case.fill_in(case.steps[1].blocks[0][1], {}).splitlines()
        net.notice(net.add("erin", next(net.numbers)).run(connect))
        net.enroll(net.add(LAPTOP, next(net.numbers)), enroll.removeprefix("sudo "))
        case.follow(2)
        net.finish_enrolling()
        net.perform(case.steps[3].blocks[0][1], {" --random 16 --text": ""})
        net.given[LAPTOP] = {"glass/"}
        net.learn_owners()
        self.check(then_days=60)

    def step_04_a_signing_key(self):
        """The company has no CI service, so web-1 signs in place of the page's job."""
        net = self.net
        net.perform(blocks_of("A release from CI", "guides/signing")[0].replace("\\\n", ""), {"--guests --evidence factor.yaml": "--workloads web-1"})
        public = net["carol"].run("mkdir safe; openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 | tee safe/project.pem "
                                  "| openssl pkey -pubout").out
        (net.programs / "release.pem").write_text(public)
        net.import_key("n3", "n4")
        net.given["web-1"].add(KEY)
        self.check(then_days=90)

    def step_05_a_workload_gets_a_second_prefix_and_kernels_are_updated(self):
        net = self.net
        net.perform(GIVE_PREFIX)
        net.given["web-1"].add("mail/")
        for workload in ("web-1", "billing-1"):
            self.update_kernel(workload, UPDATE_KERNEL)
        self.check(then_days=120)

    def step_06_a_halt(self):
        net = self.net
        with cases.whole(net, "emergencies/halt") as case:
            case.follow(1)
            self.assertEqual([pair for pair in itertools.product(net.given, net.values) if net.opens(*pair).code != 3], [])
            self.assertEqual(renewing.status(net)["state"], "outage")
            case.follow(3)
        self.check(then_days=120)

    def step_07_an_administrator_leaves(self):
        net = self.net
        net.add("dave", next(net.numbers))
        renewing.new_host(net, "n5", 15)
        with cases.whole(net, "leaving/administrator") as case:
            case.follow(1, 2, 3)
            case.repair(4)
        for name in ("bob", "n2"):
            net[name].power_off()
        del net.operators["n2"]
        net.operators["n5"], net.timers = "dave", {"c1", "n5"}
        net.back_up_keys("n5")

        self.assertIn("bob", " ".join(row["text"] for row in findings_named(renewing.status(net), "approver-left")))
        cases.Case(net, "leaving/approver").follow(1, 2, options={" --for glass/": ""})
        net.approvers = ("dave", "carol")
        self.check(then_days=180)

    def step_08_kernels_are_updated_again(self):
        self.update_kernel("web-1", UPDATE_MANY_KERNELS)
        self.update_kernel("mail-1", UPDATE_KERNEL)
        self.check(then_days=180)

    def step_08_then_two_changes_wait_at_once(self):
        """Alice proposes both. The second is applied first, so she must propose the first again."""
        net = self.net
        first, second = "add --writers mail/=alice", "add --workloads billing-1 --for mail/"
        for command in (first, second):
            net.do("alice", command, seconds=90)
        self.assertEqual([row["state"] for row in renewing.status(net)["changes"]], ["waiting"] * 2)

        net.each(("carol",), second)
        net.given["billing-1"].add("mail/")
        self.assertTrue(findings_named(renewing.status(net), "change-lost"))
        net.each(("alice", "carol"), first)
        self.check(then_days=30)

    def step_08_then_an_owner_loses_his_key(self):
        net = self.net
        net["dave"].run("rm -r .config/enfilade")
        net.do("dave", f"connect {net.do('alice', 'invite').out.strip()}")
        net.each(("alice", "carol"), "add --replace dave=dave,approver/dave=dave")
        net.do("dave", f"secret put {NAME}", stdin=net.typed_for(f"secret put {NAME}"))
        self.check(then_days=30)

    def step_09_a_node_is_restored_on_a_new_host(self):
        self.net.restore("n3", 23)
        self.check(then_days=90)

    def step_09_then_a_replacement_fails_and_is_given_up(self):
        net = self.net
        net.begin_replacing("n1", "n8", 18)
        net["n8"].power_off()
        net.each(("alice", "carol"), "remove n8")
        net.operators["n1"] = net.operators.pop("n8")
        self.check(then_days=30)

    def step_10_a_dead_node_is_replaced(self):
        self.net["n1"].power_off()
        self.net.begin_replacing("n1", "n6", 16)
        self.net.finish_replacing("n1", "n6")
        self.check(then_days=90)

    def step_11_a_working_node_with_the_signing_key_is_replaced(self):
        net = self.net
        net.begin_replacing("n4", "n7", 17)
        net.import_key("n3", "n7")
        net.do("carol", f"secret withdraw {KEY} --before 2", seconds=90)
        net.finish_replacing("n4", "n7")
        net["n4"].power_off()
        self.check(then_days=90)

    def step_12_the_configuration_server_is_restored_on_a_new_host(self):
        """Its key backup is from the first day, and none of the other nodes that it knows is still at its address."""
        self.net.restore("c1", 10, self.net.do("alice", "invite").out.strip())
        self.check(then_days=365)

    def step_12_then_a_fifth_node_joins_and_a_policy_is_fitted(self):
        net = self.net
        renewing.new_host(net, "n9", 19)
        net.perform(blocks_of("Add a node", "nodes")[0] + "# on alice, carol\nenfilade add --nodes n9=dave\n",
                    {"n5": "n9", "10.0.0.15": "10.0.0.19", "--operator carol": "--operator dave"})
        net.operators["n9"] = "dave"
        renewing.await_node(net, "n9")
        net.back_up_keys("n9")

        fit, retire = blocks_of("Fit a policy to the network", "guides/policies")[:2]
        net.perform(fit)
        for name in [name for name in net.values if name.startswith("shop/")]:
            version = json.loads(net.do("carol", f"secret put {name} --json", stdin=net.typed_for(f"secret put {name}")).out)["version"]
            net.do("carol", f"secret withdraw {name} --before {version}")
        net.perform("# on alice" + retire.partition("# on alice")[2])
        net.policies["shop/"] = json.loads(net.do("carol", f"secret show {NAME} --json").out)["policy"]
        self.assertEqual(len(net.stages()), 2)
        self.check(then_days=30)

    def step_12_then_two_people_move_to_fido2_keys(self):
        """Both are also approvers."""
        net = self.net
        for mover, other in (("alice", "carol"), ("carol", "alice")):
            net.do(mover, f"connect {net.do('dave', 'invite').out.strip()} --key {hardware_keys.fido2(net[mover])}")
            command = f"add --replace {mover}={mover},approver/{mover}={mover}"
            lines = net.typed_for(f"enfilade {command}")
            for person in (other, "dave", mover):
                net.do(person, command, stdin=lines, seconds=90)
            net.await_agreement("dave")
        self.check(then_days=30)

    def step_13_a_year_later_a_prefix_is_taken_away(self):
        net = self.net
        net.perform(TAKE_PREFIX)
        net.given["web-1"].remove("mail/")
        net.warnings.append(r"\(web-1\) that passed policy bob before is refused")  # because the check tries every secret
        self.check(then_days=0)
        net.do("alice", "audit verify", seconds=120)

    def step_14_each_check_can_fail(self):
        """Each fault is something that the test leaves out of its record."""
        net = self.net
        net.perform(GIVE_PREFIX)
        self.assertRaisesRegex(AssertionError, r"(?s)'web-1', 'mail/smtp'.*who can open what", self.check_access)

        soon(self.check_audit)
        self.assertEqual(net.opens().code, 0)
        self.assertRaisesRegex(AssertionError, "the openings", self.check_audit)

        net["n6"].power_off()
        self.assertRaisesRegex(AssertionError, r"(?s)unreachable.*the nodes", self.check_status)

        net.do("c1", "halt policy/bob", code=None, seconds=90)
        self.assertRaisesRegex(AssertionError, "put mail/token --policy bob\nexit code", self.check_changes)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
