#!/usr/bin/python3
# attack_tpm_quotes: every node is hostile, and tries to get shares and signatures from its tokend without the right quote.
import copy
import os
import re
import shlex
import unittest

import hostile_nodes
import machines
import tpm_checks
from enfilade_ref import open as opening
from enfilade_ref import proto, tpm_device, walk
from enfilade_ref.th import sha256
from enfilade_ref.tpm_device import ENDORSEMENT, NULL, PASSWORD, SESSIONS, sized, u16, u32
from hostile_nodes import NETWORK, Walk, members_of, shares
from setup_page import NAME, VALUE
from story import story

GET_TIME = 0x14C


def signed_time(tcti, bind):
    """Returns evidence with the result of TPM2_GetTime, which the attestation key signs with the caller's data, like a quote."""
    with tpm_device.Device(tcti) as device:
        handle, ak = device.create_primary(tpm_device.ak_template())
        sessions = 2 * (u32(PASSWORD) + sized(b"") + b"\0" + sized(b""))
        body = u32(ENDORSEMENT) + u32(handle) + u32(len(sessions)) + sessions + sized(sha256(bind)) + u16(NULL)
        device.socket.sendall(u16(SESSIONS) + u32(10 + len(body)) + u32(GET_TIME) + body)
        header = device.read(10)
        answer = device.read(int.from_bytes(header[2:6], "big") - 10)
        device.flush(handle)

    assert header[6:] == u32(0), header.hex()
    parameters = answer[4:4 + int.from_bytes(answer[:4], "big")]
    end = 2 + int.from_bytes(parameters[:2], "big")
    return tpm_device.evidence_pack(parameters[2:end], parameters[end:], ak, {})


class Quotes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = hostile_nodes.Network()
        cls.addClassCleanup(cls.net.close)
        cls.net.await_current_lists()
        cls.envelope = cls.net.envelope(NAME)

    def setUp(self):
        self.walk = Walk(self.net, self.envelope)

    def assert_needs(self, mutant, quote_for):
        self.assertEqual(self.walk.shares(quote_for), set())
        with self.net.running(mutant):
            self.assertEqual(self.walk.value(quote_for), VALUE)

    def test_the_admitted_tpm_opens_the_secret(self):
        self.assertEqual(self.walk.value(self.walk.quoted_by("web-1")), VALUE)

    def test_a_genuine_quote_for_another_walk(self):
        self.assert_needs("TPM_CHECK_BIND", Walk(self.net, self.envelope).quoted_by("web-1"))

    def test_a_genuine_quote_for_another_node_stage_or_slot(self):
        for change in ({"node": "n5"}, {"stage": 2}, {"slot": 4}):
            with self.subTest(change):
                self.assert_needs("TPM_CHECK_BIND", self.walk.quoted_by("web-1", **change))

    def test_a_shared_quote_of_another_walk(self):
        def shared_by(owner):
            binds = [owner.bind(node) for node in self.walk.members]
            return {"evidence": tpm_device.evidence(self.net.tpm("web-1"), walk.bindings(binds)), "bindings": b"".join(binds)}

        own, other = shared_by(self.walk), shared_by(Walk(self.net, self.envelope))
        self.assertEqual(self.walk.shares(lambda _: own), members_of(self.envelope))
        self.assert_needs("TPM_CHECK_OWN_BINDING", lambda _: other)
        self.assert_needs("TPM_CHECK_BIND", lambda _: other | {"bindings": other["bindings"] + own["bindings"]})

    def test_an_unlisted_key(self):
        self.assert_needs("TPM_CHECK_KEY", self.walk.quoted_by("stranger"))

    def test_a_listed_key_with_the_signature_of_another(self):
        listed = proto.unpack("TpmEvidence", self.walk.quoted_by("web-1")("n1")["evidence"])["ak"]

        def quote_for(node):
            evidence = proto.unpack("TpmEvidence", self.walk.quoted_by("stranger")(node)["evidence"])
            return {"evidence": proto.pack("TpmEvidence", evidence | {"ak": listed})}
        self.assert_needs("QUOTE_SIGNATURE", quote_for)

    def test_a_signed_time_in_place_of_a_quote(self):
        self.assert_needs("TPM_CHECK_STRUCTURE", lambda node: {"evidence": signed_time(self.net.tpm("web-1"), self.walk.bind(node))})

    def test_no_evidence(self):
        for quote in (None, {"nonce": bytes(32)}):
            self.assertEqual(self.walk.shares(lambda _, quote=quote: quote), set())

    def test_a_marker_that_tokend_cannot_see(self):
        self.assertEqual(shares(self.net, self.envelope, "web-1"), members_of(self.envelope))
        for node in self.walk.members:
            self.net.path(node, "/etc/enfilade").chmod(0o700)
            self.addCleanup(self.net.path(node, "/etc/enfilade").chmod, 0o755)
        self.assert_needs("TPM_CHECK_MARKER", self.walk.quoted_by("stranger"))


@story
class NoFactors(unittest.TestCase):
    """The nodes skip every factor and approval. other-1 is the only workload of three further prefixes."""

    @classmethod
    def setUpClass(cls):
        cls.net = net = hostile_nodes.Network()
        cls.addClassCleanup(net.close)
        net.add_workloads("other-1")

        # The key needs no approvals, because tokend's check of those would hide a fault in its check of the TPM.
        for prefix, options in (("mail/", ""), ("glass/", "--approvers glass/=alice,bob,carol"), ("release/", "--signing-keys")):
            net.each(("bob", "carol"), f"add --team {prefix}=carol,bob {options} --workloads other-1 --for {prefix}")
        net.finish_enrolling()

        for name in ("mail/smtp", "glass/root"):
            net.do("carol", f"secret put {name}", stdin=VALUE.encode())
        line = net.do("n3", "node key release/app --policy release", seconds=90).out
        net.do("carol", f"secret put release/app --token-key {shlex.quote(line.strip())}")

        owners = re.findall(r"(?m)^  - \{prefix: .*\n", net["other-1"].run("enfilade enroll >&2; cat /etc/enfilade/client.yaml").out)
        client = net.path("web-1", "/etc/enfilade/client.yaml")
        further = "".join(row for row in owners if "shop/" not in row)
        client.write_text(client.read_text().replace("\nowners:\n", f"\nowners:\n{further}"))
        net.await_current_lists()
        net.set_mutants(["LIE_FACTORS", "EARLY_REFUSAL"])
        cls.key = net.envelope("release/app")

    def obtained_by_web_1(self):
        """Runs the ordinary commands."""
        names = {name for name in (NAME, "mail/smtp", "glass/root")
                 if self.net.do("web-1", f"secret get {name}" + " --reason attack" * name.startswith("glass/"), code=None, seconds=90).out == VALUE}
        signed = self.net["web-1"].run("echo text | enfilade sign release/app --reason attack | base64", code=None, seconds=90)
        return names | ({"release/app"} if signed.code == 0 and signed.out else set())

    def signs(self, machine, **changes):
        """A key's id names no stage. So the node seals a share of its own, and claims that the key's stage is the first and only one."""
        e = copy.copy(self.key)
        member, = [member for member in e["stages"][-1]["members"] if member["node"] == "n3"]
        context = walk.share_context(1, NETWORK, e["owner"], e["policy"], e["id"], e["generation"], 1, member["slot"], bound=(e["operation"], ""))
        point, sealed = walk.seal_share(1, member["seal"], b"\0" + os.urandom(31), context, bytes(32), bytes(32))
        e.fields = e.fields | {"stages": [{"need": 1, "members": [member | {"point": point, "sealed": sealed}]}]}

        attempt = Walk(self.net, e, f"sign: '{sha256(b'text').hex()}'\n")
        visits = attempt.visits(attempt.quoted_by(machine, **changes))
        return any(opening.result(e, attempt.chain, attempt.key, attempt.sid, visit, [], {}) for visit in visits)

    def step_1_web_1_opens_only_its_own_prefix(self):
        self.assertEqual(self.obtained_by_web_1(), {NAME})
        for name in ("mail/smtp", "glass/root", "release/app"):
            self.assertEqual(shares(self.net, self.net.envelope(name), "web-1"), set())

    def step_2_a_machine_that_is_not_enrolled_opens_nothing(self):
        for name in (NAME, "mail/smtp", "glass/root", "release/app"):
            self.assertEqual(shares(self.net, self.net.envelope(name), "stranger"), set())

    def step_3_a_use_of_the_key_that_claims_another_stage(self):
        self.assertEqual([self.signs("web-1"), self.signs("stranger"), self.signs("other-1", stage=2)], [False] * 3)
        with self.net.running("TPM_CHECK_KEY"):
            self.assertTrue(self.signs("web-1"))
        with self.net.running("TPM_CHECK_BIND"):
            self.assertTrue(self.signs("other-1", stage=2))

    def step_4_a_list_that_ignores_the_names_lets_web_1_open_everything(self):
        mail = self.net.envelope("mail/smtp")
        with self.net.undone(*tpm_checks.NODES), self.net.running("TPM_LIST_NAMES"):
            self.net.hand_over(self.net.documents())
            self.assertEqual(shares(self.net, mail, "web-1"), members_of(mail))
            self.assertTrue(self.signs("web-1"))

    def step_5_with_enforcement_off_everything_opens(self):
        tpm_checks.switch(self.net, "off")
        self.assertEqual(self.obtained_by_web_1(), {NAME, "mail/smtp", "glass/root", "release/app"})
        attempt = Walk(self.net, self.net.envelope(NAME))
        self.assertEqual(attempt.value(attempt.quoted_by("stranger")), VALUE)
        self.assertTrue(self.signs("stranger"))


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
