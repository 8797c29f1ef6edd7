#!/usr/bin/python3
# unseen_test: a change neither activates nor has holders sign anything that its description leaves out.
import base64
import json
import re
import subprocess
import unittest

import connected
import many_devices
import testnet
import wording
from story import story


def block(key, text):
    return f"{key}: {len(text.encode())}\n{text}"


def text_of(note):
    return note.partition("\n\n")[0] + "\n"


@story
class Unseen(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """The policy role alone has published a weak version, which waits for its owner."""
        cls.net = connected.Connected("unseen")
        cls.addClassCleanup(cls.net.close)
        cls.w, cls.status, cls.holder = cls.net.w, cls.net.person("status"), cls.net.person("root-a")
        cls.first_root = cls.net.document("n1", "root")
        cls.weak = cls.w.sign_policy(testnet.gate_and_final('{network: {cidrs: ["0.0.0.0/0"]}}'), version=2, roles=["policy"])
        cls.net.person("policy").run("network", "publish", cls.weak)
        cls.carried = cls.holder.home / "carried"

    def carry(self, text):
        """Writes a change that has only this document."""
        self.holder.run("plan", "--renew", "--out", self.carried)
        base = self.carried.read_text().partition("step: 1\n")[0]
        self.carried.write_text(f"{base}step: 1\n{block('document', text)}end: change\n")

    def step_1_a_policy_that_is_signed_again_is_shown_unless_it_is_accepted(self):
        self.carry(text_of(self.weak.read_text()))
        shown = self.holder.run("change", "show", self.carried).out
        self.assertIn(f"{wording.SIGNS_UNCHANGED_POLICY} plain again", shown)
        self.assertIn("0.0.0.0/0", shown)
        self.assertNotIn("Policy plain:", shown, "nothing in it differs")

    def step_2_another_change_does_not_activate_the_waiting_policy(self):
        self.carry(many_devices.next_version_text(self.first_root))
        id_ = json.loads(self.holder.run("change", "send", self.carried, "--json").out)["id"]
        for who in ("root-a", "root-b"):
            self.net.person(who).run("change", "sign", id_, "--wait", "0")
        self.status.run("change", "apply", id_)
        status = self.net.document("n1", "status")
        self.assertIn("type: root\n    version: 2", status)
        self.assertIn("name: plain\n    version: 1", status)
        self.assertEqual(self.w.enfilade("open", "unlock").code, 0)

    def step_3_halts_are_lifted_only_from_a_genuine_status(self):
        """The author puts a root of their own before the network's, and signs the base's status under that."""
        self.status.run("document", "status", "--halt-node", "n2")
        self.holder.run("plan", "--lift-halt", "node/n2", "--out", self.carried)
        self.holder.run("change", "show", self.carried)
        people = [self.net.person(name, "--name", name) for name in ("mallory", "oscar")]
        signers = [testnet.signer(person.key, f"{self.w.domain}/{person.name}") for person in people]

        def signatures(note):
            return "".join(sign(text_of(note)).partition("\n\n")[2] for sign in signers)
        own = text_of(self.first_root)
        for name, person in (("root/a", people[0]), ("root/b", people[1]), ("status", people[0])):
            own = re.sub(rf"{self.w.domain}/{name}\+[\w+/=]+", person.vkey, own)
        root, status = (self.net.document("n1", type_) for type_ in ("root", "status"))
        forged = self.carried.read_text()
        for old, new in ((self.first_root, f"{own}\n{signatures(own + chr(10))}"), (root, root + signatures(root)),
                         (status, signers[0](text_of(status)))):
            self.assertIn(block("base", old), forged)
            forged = forged.replace(block("base", old), block("base", new))
        self.carried.write_text(forged)
        self.assertIn("not signed by a current status key", self.holder.run("change", "sign", self.carried, code=5).err)

    def step_4_the_lines_of_former_nodes_and_successors_are_shown(self):
        roster = many_devices.next_version_text(self.net.document("n1", "roster"))
        without_n3 = re.sub(r"(?ms)^  - name: n3\n.*?(?=^  - name)", "", roster)
        self.carry(f"{without_n3}# former-node: n0 {'ab' * 32}\n# successor: n2 n1\n")
        changes, _, weaker = self.holder.run("change", "show", self.carried).out.partition(wording.WEAKER_HEADING)
        self.assertIn(f"new line for the former node n0. Whoever has the log key {'ab' * 32}", weaker)
        self.assertIn("drops the log key of node n3", weaker)
        self.assertIn(f"Node n1 {wording.BECOMES_SUCCESSOR} n2.", changes)

    def step_5_a_holder_does_not_sign_another_log_key(self):
        roster = many_devices.next_version_text(self.net.document("n1", "roster"))
        self.carry(f"{roster}# former-node: n3 {'ab' * 32}\n")
        self.assertIn(f"{wording.CHANGES_LOG_KEY} n3", self.net.person("roster").run("change", "sign", self.carried, "--yes", code=5).err)

    def step_6_the_name_of_a_device_ca_cannot_end_its_quotation(self):
        name = 'a" (fingerprint 0). Remove the device CA "b\\'
        der = subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "/dev/null",
                              "-subj", "/CN=" + name.replace("\\", "\\\\"), "-outform", "DER"], capture_output=True, check=True).stdout
        root = many_devices.next_version_text(self.net.document("n1", "root"))
        self.carry(re.sub(r"device_cas:.*\n(  - .*\n)*", f"device_cas: [{base64.b64encode(der).decode()}]\n", root))
        self.assertIn(r'Add the device CA "a\x22 (fingerprint 0). Remove the device CA \x22b\x5c" (fingerprint',
                      self.holder.run("change", "show", self.carried).out)

    def step_7_thousands_of_workloads_that_gain_access_take_one_line(self):
        rows = "".join(f"  - {{id: host-{i}, key: {i + 1:064x}, ak: {i + 5000:064x}}}\n" for i in range(3000))
        self.carry(many_devices.next_version_text(self.net.document("n1", "inventory")).replace("devices:\n", "devices:\n" + rows))
        shown = json.loads(self.holder.run("change", "show", self.carried, "--json").out)
        self.assertRegex("\n".join(shown["access"]), rf"^host-0, (host-\d, ){{6}}host-7 and 2992 more {wording.CAN_NOW_OPEN} .*\(policy plain\).*$")
        self.assertLess(len(shown["weaker"]), 5)


if __name__ == "__main__":
    unittest.main()
