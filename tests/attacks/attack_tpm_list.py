#!/usr/bin/python3
# attack_tpm_list: every node is hostile, and replays, withholds or invents documents in order to get a TPM onto its tokend's list.
import copy
import re
import unittest

import hostile_nodes
import machines
import renewing
from hostile_nodes import ATTACKER, DOCUMENTS, also_signed, forge, key_of, members_of, newest, of_type, parse, shares
from setup_page import NAME, VALUE
from story import story
from tpm_checks import DIRECTORY
from world import until

SIGNERS = ("alice", "carol")
MOVE, ACCEPT = 1, 4


class Case(unittest.TestCase):
    def obtained(self, notes, envelope, machine, nodes=None):
        """Hands over these documents, and returns the nodes that then release their share to that machine."""
        self.net.hand_over(notes, nodes or members_of(envelope))
        return shares(self.net, envelope, machine, nodes)

    def assert_needs(self, mutant, notes, envelope, machine, nodes=None):
        nodes = nodes or members_of(envelope)
        with self.net.undone(*nodes):
            self.assertEqual(self.obtained(notes, envelope, machine, nodes), set())
        with self.net.undone(*nodes), self.net.running(mutant):
            self.assertEqual(self.obtained(notes, envelope, machine, nodes), nodes)

    def reset(self, node, *offers, options=""):
        """While the operator's command waits for a list, the node hands over these documents until tokend accepts some."""
        job = self.net[node].start(f"enfilade node tpm-check reset {options}")
        until(lambda: self.net.path(node, f"{DIRECTORY}/request").exists() or job.has_ended(), 30, "the command asks for a list")
        self.assertTrue(any(self.net.hand_over(notes, [node]) for notes in offers), job.output())
        job.wait(seconds=60)


@story
class Removals(Case):
    """The nodes are honest during each change, and hostile afterwards."""

    @classmethod
    def setUpClass(cls):
        cls.net = net = hostile_nodes.Network()
        cls.addClassCleanup(net.close)
        cls.history = [net.documents()]
        net.add_workloads("web-2", "web-3")
        net.each(SIGNERS, "add --workloads web-2,web-3 --for shop/")
        net.finish_enrolling()
        net.await_current_lists()
        cls.history.append(net.documents())

        net.set_mutants(["LIE_DOCUMENTS"])
        net.each(("bob", "carol"), "add --team mail/=carol,bob --workloads web-1,web-3 --for mail/")
        net.do("carol", "secret put mail/smtp", stdin=VALUE.encode())
        cls.shop, cls.mail = net.envelope(NAME), net.envelope("mail/smtp")

    def change(self, people, command):
        self.history.append(self.net.documents())
        self.net.set_mutants([])
        for person in people:
            self.net.do(person, command, seconds=90)
        self.net.await_agreement("alice")
        self.net.await_current_lists()
        self.net.set_mutants(["LIE_DOCUMENTS"])

    def assert_stays_out(self, machine, envelope, people, command):
        self.assertEqual(shares(self.net, envelope, machine), members_of(envelope))
        self.change(people, command)

        current = self.net.documents()
        mixed = [of_type(current, "root", "roster", "status") + of_type(older, "inventory", "policy") for older in self.history]
        for notes in (*self.history, *mixed, [text for older in self.history for text in older], []):
            self.assertEqual(self.obtained(notes, envelope, machine), set())
        self.assert_needs("TPM_LIST_FORGETS", self.history[-1], envelope, machine)

    def step_1_a_policy_is_withheld(self):
        current = self.net.documents()
        partial = [text for text in current if parse(text).fields.get("name") != self.mail["policy"]]
        self.assert_needs("TPM_CHECK_ROW", self.history[-1], self.mail, "stranger")
        self.assert_needs("TPM_LIST_MISSING", partial, self.mail, "stranger")
        self.assertEqual(self.obtained(current, self.mail, "web-1"), members_of(self.mail))

    def step_2_remove_for_a_prefix(self):
        self.assert_stays_out("web-1", self.mail, SIGNERS, "remove web-1 --for mail/")
        self.assertEqual(shares(self.net, self.shop, "web-1"), members_of(self.shop))

    def step_3_remove_a_policy(self):
        self.assert_stays_out("web-3", self.mail, SIGNERS, f"remove policy/{self.mail['policy']} --force")
        self.assert_needs("TPM_CHECK_ROW", [], self.mail, "web-3")

    def step_4_remove_a_workload(self):
        self.assert_stays_out("web-3", self.shop, SIGNERS, "remove web-3")

    def step_4a_remove_the_workload_that_had_no_tpm(self):
        net = self.net
        net.set_mutants([])
        net.enroll(net.add("soft", 210), f"env -u ENFILADE_TCTI enfilade enroll {net.invitation}")
        net.each(SIGNERS, "add --workloads soft --weaker-evidence soft --for shop/")
        net.finish_enrolling()
        self.change(SIGNERS, "remove soft")
        self.assert_needs("TPM_LIST_GONE", [], self.shop, "stranger")

    def step_5_revoke(self):
        self.assert_stays_out("web-2", self.shop, ["c1"], "revoke web-2")
        self.assert_needs("TPM_LIST_REVOKED", [], self.shop, "web-2")

    def step_6_a_reset_with_old_documents_keeps_the_revocation(self):
        def obtained():
            with self.net.undone("n1"):
                self.reset("n1", self.history[-1], self.net.documents(), options="--documents old")
                return shares(self.net, self.shop, "web-2", ["n1"])

        self.net["n1"].run("mkdir old")
        for number, text in enumerate(of_type(self.history[-1], "root", "roster")):
            self.net.path("n1", f"/root/old/{number}.note").write_bytes(text)
        self.assertEqual(obtained(), set())
        with self.net.running("TPM_LIST_FLOORS"):
            self.assertEqual(obtained(), {"n1"})

    def step_7_halt_a_policy(self):
        self.change(SIGNERS, "add --team pay/=carol --workloads web-1 --for pay/")  # for the next step
        self.assert_stays_out("web-1", self.shop, ["c1"], f"halt policy/{self.shop['policy']}")
        self.assert_needs("TPM_LIST_HALTED", [], self.shop, "web-1")

    def step_8_a_policy_reaches_its_end_date(self):
        net = self.net
        net.do("carol", "secret put pay/key", stdin=VALUE.encode())
        pay = net.envelope("pay/key")

        net.export("carol")
        net["carol"].run(f"echo expires: $(date -u -d '+1 day' +%FT%TZ) >>exported/policies/{pay['policy']}.yaml")
        net.do("carol", "plan exported/network.yaml", seconds=90)
        self.change(("carol", "alice"), f"change sign {net.change}")
        self.assertEqual(shares(net, pay, "web-1"), members_of(pay))

        net.pass_time(36 * 3600)
        self.assert_needs("TPM_LIST_ENDED", net.documents(), pay, "web-1")


@story
class FirstRoot(Case):
    """Bob and Carol have been replaced, and the attacker has their keys. No node has handed over any documents since before that.
    n1 is restored from an older backup, n2 is reset and later loses its list, and n5 is the new successor of n3 or n4, whichever has a share."""

    FRESH = {"n1", "n2", "n5"}  # the tokends without a list

    @classmethod
    def setUpClass(cls):
        cls.net = net = hostile_nodes.Network()
        cls.addClassCleanup(net.close)
        net.add_second_workload()
        net.await_current_lists()
        renewing.back_up(net, "n1")
        cls.envelope, cls.older = net.envelope(NAME), net.documents()
        cls.former = [key_of(net, "bob"), key_of(net, "carol")]

        net.set_mutants(["LIE_DOCUMENTS"])
        net.do("c1", "revoke web-2")
        for old, new, people in (("bob", "dave", SIGNERS), ("carol", "erin", ("alice", "dave"))):
            net.add(new, 100 + len(net.machines))
            net.do(new, f"connect {net.do('alice', 'invite').out.strip()} --name {new}")
            net.each(people, f"add --replace {old}={new}")

    def fork(self, last_version):
        """Returns successors of the last root in which Bob and Carol were administrators."""
        versions = range(parse(newest(self.older, "root"))["version"] + 1, last_version + 1)
        return of_type(self.older, "root") + forge(self.older, self.net.tpm("stranger"), versions, self.former)

    def root_version(self):
        return parse(newest(self.net.documents(), "root"))["version"]

    def obtained_after_reset(self, machine, *offers):
        with self.net.undone("n2"):
            self.reset("n2", *offers, self.net.documents())
            return shares(self.net, self.envelope, machine, ["n2"])

    def step_1_a_reset_with_documents_from_before_the_revocation_and_the_replacements(self):
        for machine, notes in (("web-2", self.older), ("stranger", self.fork(self.root_version() + 1))):
            with self.subTest(machine):
                self.assertEqual(self.obtained_after_reset(machine, notes), set())
                with self.net.running("TPM_CHECK_REFRESH"):
                    self.assertEqual(self.obtained_after_reset(machine, notes), {"n2"})

    def step_2_a_reset_after_tokend_has_followed_a_fork(self):
        short, long = self.fork(self.root_version() - 1), self.fork(self.root_version() + 1)
        with self.net.undone("n2"):
            self.assertEqual(self.net.hand_over(short, ["n2"]), {"n2"})
            self.assertEqual(self.obtained_after_reset("stranger", long), set())
            with self.net.running("TPM_LIST_OLD_ROOT"):
                self.assertEqual(self.obtained_after_reset("stranger", long), {"n2"})
        self.assertEqual(self.obtained_after_reset("web-1"), {"n2"})

    def step_3_a_host_is_restored_and_one_loses_its_list(self):
        self.net.disconnect()
        renewing.restore(self.net, "n1", "alice", ("alice", "dave"))
        self.net.do("n2", "node start")  # It fetches the roots.
        self.net.path("n2", f"{DIRECTORY}/list").unlink()

    def step_4_the_nodes_move_a_share_to_the_successor(self):
        net, e = self.net, self.envelope
        old, = [member for member in e["stages"][0]["members"] if member["node"] in ("n3", "n4")]
        replaced = old["node"]
        host = renewing.new_host(net, "n5", 15)
        invitation = net.do("alice", "invite").out.strip()
        said = host.run(f"enfilade node join {invitation} --address {host.address} --region north --operator erin", seconds=120)
        for person in ("alice", "dave"):
            net.do(person, f"add --replace {replaced}=n5 --nodes n5=erin", stdin=(said.err + said.out).encode(), code=None, seconds=120)
        until(lambda: renewing.states(net).get("n5") == "serving", 120, "n5 serves")
        net.do(replaced, f"node consent --replace {replaced} --successor " + re.search(r"n5=\w+", net.do("n5", "node consent --show").out)[0])

        parties = {node: {"slot": old["slot"], "node": node, "seal": net.call(node, "TokenPublicGet")[1]["seal"]} for node in (replaced, "n5")}
        repair = {"owner": e["owner"], "policy_name": e["policy"], "envelope_id": e["id"], "generation": e["generation"], "stage": 1,
                  "is_bound": 1, "operation": e["operation"], "replaced": replaced, "successor": parties["n5"], "helpers": [parties[replaced]]}
        _, moved = net.call(replaced, "TokenRepair", **repair, step=MOVE, point=old["point"], sealed=old["sealed"])
        _, accepted = net.call("n5", "TokenRepair", **repair, step=ACCEPT, parcels=moved["parcels"])

        new = old | {"node": "n5", "point": accepted["point"], "sealed": accepted["sealed"]}
        members = [new if member is old else member for member in e["stages"][0]["members"]]
        FirstRoot.envelope = copy.copy(e)
        self.envelope.fields = e.fields | {"stages": [e["stages"][0] | {"members": members}]}

    def step_5_no_documents(self):
        self.assertEqual(self.net.hand_over([], self.FRESH), set())
        self.assertEqual([node for node in self.FRESH if self.net.path(node, f"{DIRECTORY}/list").exists()], [])
        self.assertEqual(shares(self.net, self.envelope, "web-1", self.FRESH), set())
        self.assert_needs("TPM_CHECK_NO_LIST", [], self.envelope, "stranger", self.FRESH)

    def step_6_a_foreign_root_an_invented_older_one_and_one_of_former_administrators(self):
        current, version, tpm = self.net.documents(), self.root_version(), self.net.tpm("stranger")
        invented = forge(current, tpm, [1])
        attacks = {"the same version": forge(current, tpm, [version]), "a later version": forge(current, tpm, [version + 1]),
                   "older": invented, "former administrators": self.fork(version + 1)}
        for name, notes in attacks.items():
            with self.subTest(name):
                self.assert_needs("TPM_LIST_FIRST_USE", notes, self.envelope, "stranger", self.FRESH)

        vouched = [also_signed(text, ATTACKER) for text in of_type(current, "root") if parse(text)["version"] > 1]
        with self.net.undone(*self.FRESH):
            self.assertEqual(self.obtained(invented + vouched, self.envelope, "stranger", self.FRESH), set())

    def step_7_a_directory_of_documents_that_the_node_can_write(self):
        foreign = forge(self.net.documents(), self.net.tpm("stranger"), [self.root_version() + 1])
        with self.net.undone("n5"):
            self.net["n5"].run(f"chgrp enfilade {DOCUMENTS}; chmod g+w {DOCUMENTS}; rm -f {DOCUMENTS}/root.note; "
                               f"setpriv --reuid enfilade-node --regid enfilade --clear-groups tee {DOCUMENTS}/root.note", stdin=foreign[0])
            self.assert_needs("TPM_LIST_DIRECTORY", foreign, self.envelope, "stranger", {"n5"})

    def step_8_only_the_admitted_machine_opens_with_the_genuine_documents(self):
        current = self.net.documents()
        with self.net.undone(*self.FRESH):
            self.assertEqual(self.obtained(self.older, self.envelope, "web-2", self.FRESH), set())
            for machine, expected in (("web-1", self.FRESH), ("web-2", set()), ("stranger", set())):
                self.assertEqual(self.obtained(current, self.envelope, machine, self.FRESH), expected)

    def step_9_an_expired_status(self):
        current = self.net.documents()
        self.net.pass_time(4 * 86400)
        self.assert_needs("TPM_LIST_EXPIRED", current, self.envelope, "web-1", self.FRESH)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
