#!/usr/bin/python3
# vouched_test: the enrolment role cannot open a secret whose policy asks for vouchers. Each person has a separate directory.
import base64
import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import unittest

import testnet
from story import story
from world import BIN, denial_ids, until

NETWORK = "vouched.example"
WORKLOAD = hashlib.sha256(b"the workload").digest()
QUOTE = testnet.pcr(14, hashlib.sha256(bytes(32) + WORKLOAD).hexdigest())
OWNER = f"{NETWORK}/owner/owner"
SECRETS = ("plain", "vouched", "two")


class People:
    """The owner, the enroller and Alice each have a directory with their own keys."""

    def __init__(self, w):
        self.w, self.device = w, w.net / "devices/web-1"
        self.owner, self.enroller, self.alice = (w.dir / name for name in ("owner", "enroller", "alice"))
        w.move_key("owner-owner", self.owner)
        w.move_key("inventory", self.enroller)
        shutil.move(w.net / "ca/device-ca.key", self.enroller)
        self.alice.mkdir()
        self.alice_vkey = w.run("document", "key", "--name", "alice", self.alice / "key").out.strip()

    def start_network(self):
        """Publishes a policy and a secret for each of SECRETS."""
        w, owner, alice = self.w, self.w.owner, self.alice_vkey
        factors = (testnet.ENROLLED, f"{{vouched: {{count: 1, by: [{owner}]}}}}", f"{{vouched: {{count: 2, by: [{owner}, {alice}]}}}}")
        approvers = f"approvers: [{{name: people, people: [{{key: {alice}}}]}}]\n"
        notes = [w.sign_policy(approvers + testnet.stages(testnet.stage("gate", testnet.all_of(factor, QUOTE))), name, [name])
                 for name, factor in zip(SECRETS, factors)]
        w.publish(*notes)
        w.localnet("start")
        w.new_status()
        w.config().write_text(self.client_of(w.config().read_text(), self.device))
        w.secrets.clear()
        for name, note in zip(SECRETS, notes):
            w.add_secret(name)
            w.seal(name=name, to=["gate:1:n1"], policy=note, out=self.owner / f"{name}.note")
        w.publish(*(self.owner / f"{name}.note" for name in SECRETS))
        until(lambda: w.enfilade("open", "plain").code == 0, 20, "the documents have reached the node")

    @staticmethod
    def client_of(text, folder):
        device = f"device: {{certificate: {folder}/device.pem, key: {folder}/device.key, vouchers: {folder}/vouchers}}\n"
        return re.sub(r"(?m)^device:.*\n( .*\n)*", device, text)

    def describe(self, name, folder, tcti):
        return self.w.run("device", "describe", "--id", name, "--key", folder / "device.key", "--tcti", tcti).out

    def vouch(self, row, key=None, name=OWNER, network=NETWORK, more=()):
        key = key or self.owner / "owner-owner.pem"
        (key.parent / "row").write_text(row)
        path = self.w.run("device", "vouch", key.parent / "row", "--network", network, "--key", key, "--name", name, "--out", key.parent / "out",
                          *more)
        return pathlib.Path(path.out.strip()).read_text()

    def sign_inventory(self):
        text = self.enroller / "inventory.yaml"
        self.w.run("document", "sign", "--key", self.enroller / "inventory.pem", "--name", f"{NETWORK}/inventory", text, self.enroller / "next.note")
        self.w.run("network", "publish", self.w.net, self.enroller / "next.note")


@story
class Vouched(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("vouched", 1, domain=NETWORK, mirrors=False, tpm=True, policy=None, owners=["owner"], sealed_to=())
        cls.addClassCleanup(w.close)
        w.measure(WORKLOAD.hex())
        cls.people = People(w)
        cls.people.start_network()
        cls.row = cls.people.describe("web-1", cls.people.device, w.tcti)
        cls.good = cls.people.vouch(cls.row)

    def opens(self, name, vouchers, config="client", folder=None):
        ((folder or self.people.device) / "vouchers").write_bytes(vouchers.encode())
        done = self.w.enfilade("open", name, config=config)
        self.assertEqual((done.code, done.out), (0, "open sesame"), done.err)

    def refused(self, name, vouchers, words, config="client", folder=None):
        """The node's explanation and the workload's own `list` give the same reason."""
        ((folder or self.people.device) / "vouchers").write_text(vouchers)
        done = self.w.enfilade("open", name, config=config)
        self.assertEqual((done.code, done.out), (3, ""), done.err)
        self.assertIn(words, self.w.enfilade("audit", "explain", denial_ids(done.err)[0]).out)
        listed = self.w.enfilade("list", name, config=config)
        self.assertEqual(listed.code, 3, listed.out)
        self.assertIn(words, listed.out)

    def step_2_a_device_opens_with_its_owners_voucher(self):
        self.assertEqual(self.w.enfilade("open", "vouched").code, 3, "there is no such file yet")
        self.refused("vouched", "", "it has no voucher")
        self.opens("vouched", self.good)
        self.assertEqual(self.w.enfilade("list", "vouched").code, 0)
        self.assertEqual(self.w.walk("vouched")[0].out, "open sesame")
        self.opens("vouched", "\ufeff" + self.good.rstrip().replace("\n", "\r\n"))
        self.assertIn(str(self.people.device / "vouchers"), self.w.enfilade("agent", "files").out)

    def step_3_each_signer_counts_once(self):
        alice = self.people.vouch(self.row, self.people.alice / "key", "alice")
        self.refused("two", self.good + self.people.vouch(self.row, more=("--expires", "1d")), "1 vouched for web-1")
        self.refused("vouched", alice, "that this stage does not list")
        self.opens("two", "something else\n" + self.good + "\n" + alice)

    def step_4_a_voucher_holds_only_for_what_it_says(self):
        name, key, ak, *_ = self.row.split()
        for row, words in ((f"web-2 {key} {ak}", "has 'device: web-2'"), (f"{name} {'11' * 32} {ak}", "has 'key: 1111"),
                           (f"{name} {key} {'22' * 32}", "has 'ak: 2222"), (f"{name} {key}", "has 'nothing' where the inventory has 'ak: "),
                           (f"{name} {key} {ak} - {'33' * 16}", "has 'chip: 3333")):
            with self.subTest(row):
                self.refused("vouched", self.people.vouch(row), words)
        self.refused("vouched", self.people.vouch(self.row, network="other.example"), "has 'network: other.example'")
        brief = self.people.vouch(self.row, more=("--expires", "1s"))
        (self.people.device / "vouchers").write_text(brief)
        until(lambda: self.w.enfilade("list", "vouched").code == 3, 5, "the voucher expires")
        self.refused("vouched", brief, "has expired")
        self.refused("vouched", re.sub("expires: .*\n", "", brief), "has a wrong signature")
        self.opens("vouched", brief + self.people.vouch(self.row, more=("--expires", "1d")))

    def step_5_a_running_agent_reads_a_voucher_that_came_later(self):
        w, socket = self.w, self.w.dir / "sockets/socket"
        (self.people.device / "vouchers").unlink(missing_ok=True)
        (w.dir / "agent.yaml").write_text(f"enfilade: agent/v1\nclient: {w.config()}\nsockets: sockets\n"
                                          f"secrets: [{{name: vouched, users: [{os.getuid()}]}}]\n")
        agent = subprocess.Popen([BIN / "enfilade", "agent", "--config", w.dir / "agent.yaml"], env=w.env, stderr=subprocess.DEVNULL)
        self.addCleanup(agent.wait)
        self.addCleanup(agent.terminate)
        until(socket.exists, 10, "the agent listens")
        w.run("agent", "get", "vouched", "--sockets", socket.parent, code=3)
        (self.people.device / "vouchers").write_text(self.good)
        self.assertEqual(w.run("agent", "get", "vouched", "--sockets", socket.parent).out, "open sesame")

    def step_6_the_enroller_opens_only_where_no_voucher_is_needed(self):
        w, own = self.w, self.people.enroller
        tcti = w.start_tpm(own / "tpm")
        w.tpm("measure", 14, WORKLOAD.hex(), directory=own / "tpm")
        w.run("device", "enroll", "local", "--id", "app-box", "--out", own, "--tcti", tcti, "--ca-cert", w.net / "ca/device-ca.pem",
              "--ca-key", own / "device-ca.key", "--inventory", w.net / "config/inventory.note")
        self.people.sign_inventory()
        w.config("enroller").write_text(self.people.client_of(w.config().read_text(), own).replace(w.tcti, tcti))
        there = {"config": "enroller", "folder": own}
        until(lambda: w.enfilade("open", "plain", config="enroller").out == "open sesame", 20, "without the factor, enrolment is enough")
        self.refused("vouched", "", "0 vouched for app-box", **there)
        self.refused("vouched", self.good, "has 'device: web-1' where the inventory has 'device: app-box'", **there)
        forged = self.people.vouch(self.people.describe("app-box", own, tcti), own / "inventory.pem")
        self.refused("vouched", forged, "that this stage does not list", **there)
        key_id = base64.b64decode(self.good.split()[-1])[:4]
        relabelled = base64.b64encode(key_id + base64.b64decode(forged.split()[-1])[4:]).decode()
        self.refused("vouched", forged.replace(forged.split()[-1], relabelled), "has a wrong signature", **there)

        w.config("thief").write_text(w.config().read_text().replace(w.tcti, tcti))  # with a copy of the device's key and its voucher
        self.refused("vouched", self.good, "another attestation key", config="thief")

    def step_7_a_key_that_is_revoked_as_an_approvers_vouches_for_nothing(self):
        both = self.good + self.people.vouch(self.row, self.people.alice / "key", "alice")
        self.opens("two", both)
        self.w.run("document", "status", "--network", self.w.net, "--revoke-approver", "alice")
        until(lambda: self.w.enfilade("open", "two").code == 3, 20, "the node has the status")
        self.refused("two", both, "the voucher of alice is signed with a revoked key")

    def step_8_revoking_the_device_takes_its_vouchers_back(self):
        self.opens("vouched", self.good)
        self.w.run("document", "status", "--network", self.w.net, "--revoke-device", "web-1")
        until(lambda: "revoked" in self.w.enfilade("open", "vouched").err, 20, "the device is refused")


if __name__ == "__main__":
    unittest.main()
