#!/usr/bin/python3
# attack_approvals: every node and the requester's machine are hostile, and try to get past tokend's check of approvals.
"""The network has the prefixes of break-glass.md and of the three recipes of signing.md. The test signs approvals with the people's keys, as
they would for other requests, and offers them to the tokends for this one."""
import copy
import os
import re
import shlex
import struct
import time
import unittest

import hostile_nodes
import machines
import setup_page
import ssh_forms
import tpm_checks
from enfilade_ref import approvals, note, walk
from enfilade_ref import open as opening
from enfilade_ref.th import sha256
from hostile_nodes import NETWORK, ZEROS, Walk, key_of
from platform_page import commands
from setup_page import VALUE
from story import story

LAPTOP, ROOT = "laptop-alice", "glass/root"
SECRETS, KEYS = (ROOT, "build/cosign.key"), ("release/app", "shop/ci")
HOUR_MS = 3600 * 1000


def change_of(page, heading, number=0):
    """Returns the command of the people who sign a recipe's change."""
    block = re.findall(r"(?s)```sh host\n(.*?)```", (setup_page.TOP / f"deploy/manual/{page}.md").read_text().split(f"# {heading}\n")[1])[number]
    return re.search(r"enfilade (add .*|plan --export (?s:.*) --sign)", block.replace("\\\n", ""))[1]


def setUpModule():
    global net, envelopes
    net = hostile_nodes.Network()
    unittest.addModuleCleanup(net.close)
    net.add("erin", 160)
    net.do("erin", f"connect {net.invitation} --name erin")
    net.add_workloads(LAPTOP)
    net.each(("bob", "carol"), change_of("guides/break-glass", "Set it up", 1))
    net.finish_enrolling()

    net.add_workloads("build-1")
    for heading in ("As an ordinary secret", "In an HSM"):
        net.each(("bob", "carol"), change_of("guides/signing", heading))
    net.finish_enrolling()
    net.do("build-1", "enroll")

    factor = next(commands("platforms/github-actions.md"))[1]
    publishers = (note.vkey_text(note.seed_key(os.urandom(32), name)[1]) for name in ("one", "two"))
    net["carol"].run(re.sub(r"PUBLISHER_\d", lambda _: next(publishers), factor))
    net.do("carol", change_of("guides/signing", "A release from CI").replace("--name release", "--name ci").replace("release.yaml", "ci.yaml"))
    net.sign("alice")

    for name in (*SECRETS, "glass/rehearsal", "glass/wiki"):
        net.do("carol", f"secret put {name}", stdin=VALUE.encode())
    for name, policy in zip(KEYS, ("release", "ci")):
        line = net.do("n3", f"node key {name} --policy {policy}", seconds=90).out
        net.do("carol", f"secret put {name} --token-key {shlex.quote(line.strip())}")
    net.await_current_lists()
    envelopes = {name: net.envelope(name) for name in (*SECRETS, *KEYS, "glass/rehearsal", "glass/wiki")}


def without_rules(file):
    """Returns the list as release 0.10 wrote it. common/walk/tpm_list.h has the format."""
    magic, _, rest = file.partition(b"\n")
    length, root_length = struct.unpack_from(">Q16xI", rest)
    keys, policies = struct.unpack_from(">II", rest, 28 + root_length)
    section = rest[8:36 + root_length + 96 * keys + policies * (65 + (keys + 7) // 8)]
    return magic + b"\n" + struct.pack(">Q", len(section)) + section + sha256(section) + rest[8 + length + 32:]


class Request:
    """A request to the tokends in which the node chooses everything. `workload` quotes it."""

    def __init__(self, name=ROOT, workload=LAPTOP, others=(), chain_lines=""):
        self.workload, self.envelope = workload, envelopes[name]
        self.stage = self.envelope["stages"][-1]["name"]
        self.others = [envelopes[other] for other in others]
        self.walk = Walk(net, self.envelope, chain_lines + f"other_envelopes: ['{ZEROS.hex()}']\n" * len(others), self.others)

    def approval(self, person, kind="approval", sign=lambda key, text: key.sign(text), signer=None, **lines):
        now_ms = int(time.time()) * 1000
        fields = {"network": NETWORK, "policy": self.envelope["policy"], "operation": self.envelope["operation"], "secret": self.envelope["id"],
                  "stage": self.stage, "device": self.workload, "session": self.walk.sid, "issued": now_ms - 2 * HOUR_MS, "expires": now_ms + HOUR_MS,
                  "comment": self.others and walk.other_secrets([other["id"] for other in self.others])}
        text = approvals.text_of(kind, fields | lines)
        return {"key": key_of(net, person)[1].public, "text": text, "signature": sign(key_of(net, signer or person)[0], text)}

    def both(self, **lines):
        return [self.approval(person, **lines) for person in ("bob", "carol")]

    def visits(self, given):
        self.walk.approvals = given
        return self.walk.visits(self.walk.quoted_by(self.workload) if self.workload else lambda _: None)

    def succeeds(self, given):
        visits = self.visits(given)[:2]
        return bool(visits) and opening.open_payload(self.envelope, self.walk.chain, self.walk.key, self.walk.sid, visits).decode() == VALUE


class KeyUse(Request):
    """A key's id names no stage. So the node seals a share of its own, and claims that the key's stage is the first and only one."""

    def __init__(self, name, workload, message=b"text", template=""):
        super().__init__(name, workload)
        e = self.envelope = copy.copy(self.envelope)
        member, = [member for member in e["stages"][-1]["members"] if member["node"] == "n3"]
        context = walk.share_context(1, NETWORK, e["owner"], e["policy"], e["id"], e["generation"], 1, member["slot"],
                                     bound=(e["operation"], template))
        point, sealed = walk.seal_share(1, member["seal"], b"\0" + os.urandom(31), context, bytes(32), bytes(32))
        e.fields = e.fields | {"stages": [{"need": 1, "members": [member | {"point": point, "sealed": sealed}]}]}
        self.walk = Walk(net, e, f"sign: '{sha256(message).hex()}'\n" + f"template: {template}\n" * bool(template))

    def succeeds(self, given):
        return any(opening.result(self.envelope, self.walk.chain, self.walk.key, self.walk.sid, visit, [], {}) for visit in self.visits(given))


@story
class Approvals(unittest.TestCase):
    def assert_needs(self, mutant, request, given, reason):
        self.assertEqual(request.visits(given), [])
        self.assertRegex(" ".join(request.walk.refusals.values()), reason)
        with net.running(mutant):
            self.assertTrue(request.succeeds(given))

    def obtained(self):
        """Runs the ordinary commands. The CI job has no token, so it asks as KeyUse does."""
        names = {name for name, machine in zip(SECRETS, (LAPTOP, "build-1"))
                 if net.do(machine, f"secret get {name}", code=None, seconds=90).out == VALUE}
        signed = net["build-1"].run("echo text | enfilade sign release/app | base64", code=None, seconds=90)
        return names | ({"release/app"} if signed.out else set()) | ({"shop/ci"} if KeyUse("shop/ci", None).succeeds([]) else set())

    def step_01_nodes_that_skip_every_factor_get_nothing_without_approvals(self):
        with net.running("LIE_FACTORS", "EARLY_REFUSAL"):
            self.assertEqual(self.obtained(), set())
            with net.running("TOKEND_COUNT"):
                self.assertEqual(self.obtained(), {*SECRETS, *KEYS})

    def step_02_two_approvals_in_any_form_open_and_sign(self):
        for request in (Request(), Request(others=["glass/wiki"]), KeyUse("release/app", "build-1"), KeyUse("shop/ci", None)):
            for sign in (ssh_forms.card, ssh_forms.fido2):
                self.assertTrue(request.succeeds([request.approval("bob"), request.approval("carol", sign=sign)]))

    def step_03_too_few_and_one_approver_twice(self):
        request = Request()
        self.assert_needs("TOKEND_COUNT", request, [request.approval("bob")], "has 1 of the 2 approvals")
        self.assert_needs("TOKEND_DISTINCT", request, [request.approval("bob"), request.approval("bob", reason="again")], "same approver")

    def step_04_a_signature_of_another_key_or_without_a_touch(self):
        request = Request()
        for forged in (request.approval("carol", signer="alice"),
                       request.approval("carol", sign=lambda key, text: ssh_forms.fido2(key, text, flags=0))):
            self.assert_needs("TOKEND_SIGNATURE", request, [request.approval("bob"), forged], "wrong signature")

    def step_05_the_requester_and_an_approver_of_another_policy(self):
        request = Request()
        self.assert_needs("TOKEND_REQUESTER", request, [request.approval("bob"), request.approval("alice")], "may not approve")
        request = KeyUse("release/app", "build-1")
        self.assert_needs("TOKEND_APPROVER", request, [request.approval("bob"), request.approval("erin")], "may not approve")

    def step_06_approvals_for_something_else(self):
        request = Request()
        for mutant, lines, reason in (("TOKEND_SESSION", {"session": Request().walk.sid}, "another walk"),
                                      ("TOKEND_SECRET", {"secret": envelopes["glass/rehearsal"]["id"]}, "another secret"),
                                      ("TOKEND_WORKLOAD", {"device": "web-1"}, "another workload"),
                                      ("TOKEND_WORKLOAD", {"device": None}, "another workload"),
                                      ("TOKEND_POLICY", {"policy": "build"}, "another policy"),
                                      ("TOKEND_STAGE", {"stage": "earlier"}, "another stage"),
                                      ("TOKEND_EXPIRY", {"expires": int(time.time() - 400) * 1000}, "has expired"),
                                      ("TOKEND_KIND", {"kind": "refusal"}, "another kind")):
            with self.subTest(lines):
                self.assert_needs(mutant, request, [request.approval("bob"), request.approval("carol", **lines)], reason)

    def step_07_approvals_for_another_digest(self):
        for name, workload in zip(KEYS, ("build-1", None)):
            approved, request = KeyUse(name, workload), KeyUse(name, workload, b"a backdoor")
            request.walk.use_key(approved.walk.key)
            self.assert_needs("TOKEND_SESSION", request, approved.both(), "another walk")

    def step_08_without_a_tpm_the_approvals_must_agree_on_the_workload(self):
        request = KeyUse("shop/ci", None)
        self.assert_needs("TOKEND_WORKLOAD", request, [request.approval("bob"), request.approval("alice", device="web-1")], "another workload")

    def step_09_an_approved_batch_with_one_secret_swapped(self):
        request = Request("glass/rehearsal", others=[ROOT])
        for comment in (walk.other_secrets([envelopes["glass/wiki"]["id"]]), None):
            self.assert_needs("TOKEND_OTHERS", request, request.both(comment=comment), "further secrets")

    def step_10_a_use_of_a_key_that_claims_another_stage_or_template(self):
        self.assert_needs("TOKEND_KEY_USE", KeyUse("release/app", "build-1"), [], "has 0 of the 2")
        self.assert_needs("TOKEND_TEMPLATE", KeyUse("release/app", "build-1", template="invented"), [], "no rule for the chain's template")

    def step_10b_the_nodes_keep_a_list_without_rules_in_use(self):
        with net.undone(*tpm_checks.NODES):
            for node in tpm_checks.NODES:
                path = net.path(node, f"{tpm_checks.DIRECTORY}/list")
                path.write_bytes(without_rules(path.read_bytes()))
            self.assert_needs("TOKEND_OLD_LIST", Request(), [], "does not say who must approve")

    def step_11_a_revoked_approver(self):
        net.do("c1", "revoke --approver erin")
        net.await_current_lists()
        request = Request()
        given = [request.approval("bob"), request.approval("erin")]
        self.assertEqual(request.visits(given), [])
        with net.undone(*tpm_checks.NODES), net.running("TPM_LIST_APPROVER"):
            net.hand_over(net.documents())
            self.assertTrue(request.succeeds(given))

    def step_12_a_replaced_approver_whose_policy_the_nodes_offer_again(self):
        net.add("dave", 161)
        net.do("dave", f"connect {net.invitation} --name dave")
        before = net.documents()
        net.each(("alice", "carol"), "add --auditors dave --replace approver/bob=dave --for build/")
        net.await_current_lists()
        net.hand_over(before)
        request = Request("build/cosign.key", "build-1")
        self.assertEqual(request.visits(request.both()), [])
        self.assertTrue(request.succeeds([request.approval("dave"), request.approval("carol")]))

    def step_13_with_the_checks_off_everything_opens(self):
        tpm_checks.switch(net, "off")
        with net.running("LIE_FACTORS", "EARLY_REFUSAL"):
            self.assertEqual(self.obtained(), {*SECRETS, *KEYS})


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
