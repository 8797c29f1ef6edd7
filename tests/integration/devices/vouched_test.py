#!/usr/bin/python3
# vouched_test: whoever enrols devices cannot open a secret whose policy asks for vouchers. Every person has a folder of their own.
import base64
import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import unittest

from world import BIN, World, denial_ids, execute, until

NETWORK = "vouched.example"
SPEC = """enfilade: spec/v1
network: vouched.example
owners: [owner]
devices: [web-1]
nodes:
  - {{name: n1, role: hsm, mirror: no, address: "{subnet}.11:7600", region: west, operator: op1}}
  - {{name: c1, role: config, address: "{subnet}.18:7600", region: west, operator: op1}}
"""
WORKLOAD = hashlib.sha256(b"the workload").digest()
QUOTE = "{evidence: {format: tpm2, pcrs: [{index: 14, values: [%s]}]}}" % hashlib.sha256(bytes(32) + WORKLOAD).hexdigest()
OWNER = f"{NETWORK}/owner/owner"
SECRETS = ("plain", "vouched", "two")


class Network(World):
    def __init__(self):  # not World's: another network
        self.prepare("vouched")
        self.owner, self.enroller, self.alice = (self.dir / name for name in ("owner", "enroller", "alice"))
        self.device = self.net / "devices/web-1"

    def run(self, *words, code=0):
        done = execute([BIN / "enfilade", *words], self.env)
        assert done.code == code, f"{words}: exit {done.code}: {done.out}{done.err}"
        return done

    def start_tpm(self, folder):
        tcti = self.tool("deploy/examples/tpm", "start", folder).strip()
        self.tool("deploy/examples/tpm", "measure", folder, 14, WORKLOAD.hex())
        return tcti

    def close(self):
        self.tool("deploy/examples/tpm", "stop", self.enroller / "tpm")
        super().close()

    def make(self):
        (self.dir / "spec.yaml").write_text(SPEC.format(subnet=self.subnet))
        self.tcti = self.start_tpm(self.dir / "tpm")
        self.run("network", "init", self.net, "--from", self.dir / "spec.yaml", "--tcti", self.tcti)
        for folder, files in ((self.owner, ["keys/owner-owner.pem"]), (self.enroller, ["keys/inventory.pem", "ca/device-ca.key"]), (self.alice, [])):
            folder.mkdir()
            for file in files:
                shutil.move(self.net / file, folder)
        owner = re.search(r"owner: (.*)", self.config().read_text())[1]
        alice = self.run("document", "key", "--name", "alice", self.alice / "key").out.strip()
        vouched = ("{device: enrolled}", f"{{vouched: {{count: 1, by: [{owner}]}}}}", f"{{vouched: {{count: 2, by: [{owner}, {alice}]}}}}")
        notes = [self.policy(name, f"{{all: [{factor}, {QUOTE}]}}", alice) for name, factor in zip(SECRETS, vouched)]
        self.run("network", "publish", self.net, *notes)
        self.localnet("start")
        self.too_early = self.run("document", "status", "--network", self.net, "--level", 2, code=3).err
        self.run("document", "status", "--network", self.net, "--level", 3)
        rows = "".join(f"  - {{name: {name}, envelope: {i + 1:032x}, owner: {owner}}}\n" for i, name in enumerate(SECRETS))
        client = re.sub(r"operations:.*\n( .*\n)+", lambda _: "operations:\n" + rows, self.config().read_text())
        self.config().write_text(self.client_of(client, self.device))
        (self.owner / "secret").write_text("open sesame")
        for i, name in enumerate(SECRETS):
            self.run("seal", "--config", self.config(), "--operation", name, "--policy", notes[i], "--id", f"{i + 1:032x}", "--stage", "gate:1:n1",
                     "--owner-key", self.owner / "owner-owner.pem", "--in", self.owner / "secret", "--out", self.owner / f"{name}.note")
        self.run("network", "publish", self.net, *(self.owner / f"{name}.note" for name in SECRETS))
        until(lambda: self.enfilade("open", "plain").code == 0, 20, "the documents have reached the node")

    @staticmethod
    def client_of(text, folder):
        device = f"device: {{certificate: {folder}/device.pem, key: {folder}/device.key, vouchers: {folder}/vouchers}}\n"
        return re.sub(r"(?m)^device:.*\n( .*\n)*", device, text)

    def policy(self, name, factors, approver):
        head = (self.net / "config/policy-default.note").read_text().partition("stages:")[0]
        head = re.sub("operations: .*", f"operations: [{name}]", head.replace("name: default", f"name: {name}"))
        head += f"approvers: [{{name: people, people: [{{key: {approver}}}]}}]\n"
        path = self.dir / f"{name}.policy"
        path.write_text(head + f"stages:\n  - {{name: gate, need: 1, audit: local, factors: {factors}}}\n")
        for key, signer in ((self.net / "keys/policy.pem", f"{NETWORK}/policy"), (self.owner / "owner-owner.pem", OWNER)):
            self.run("document", "sign", "--key", key, "--name", signer, path, path)
        return path

    def describe(self, name, folder, tcti):
        return self.run("device", "describe", "--id", name, "--key", folder / "device.key", "--tcti", tcti).out

    def vouch(self, row, key=None, name=OWNER, network=NETWORK, more=()):
        key = key or self.owner / "owner-owner.pem"
        (key.parent / "row").write_text(row)
        path = self.run("device", "vouch", key.parent / "row", "--network", network, "--key", key, "--name", name, "--out", key.parent / "out", *more)
        return pathlib.Path(path.out.strip()).read_text()

    def sign_inventory(self):
        text = self.enroller / "inventory.yaml"
        self.run("document", "sign", "--key", self.enroller / "inventory.pem", "--name", f"{NETWORK}/inventory", text, self.enroller / "next.note")
        self.run("network", "publish", self.net, self.enroller / "next.note")


class Vouched(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = Network()
        cls.addClassCleanup(w.close)
        w.make()
        cls.row = w.describe("web-1", w.device, w.tcti)
        cls.good = w.vouch(cls.row)

    def opens(self, name, vouchers, config="client", folder=None):
        ((folder or self.w.device) / "vouchers").write_bytes(vouchers.encode())
        done = self.w.enfilade("open", name, config=config)
        self.assertEqual((done.code, done.out), (0, "open sesame"), done.err)

    def refused(self, name, vouchers, words, config="client", folder=None):
        """The node's explanation and the workload's own `list` give the same reason."""
        ((folder or self.w.device) / "vouchers").write_text(vouchers)
        done = self.w.enfilade("open", name, config=config)
        self.assertEqual((done.code, done.out), (3, ""), done.err)
        self.assertIn(words, self.w.enfilade("audit", "explain", denial_ids(done.err)[0]).out)
        listed = self.w.enfilade("list", name, config=config)
        self.assertEqual(listed.code, 3, listed.out)
        self.assertIn(words, listed.out)

    def test_1_the_factor_waits_for_level_3(self):
        self.assertIn("needs level 3", self.w.too_early)

    def test_2_a_device_opens_with_its_owners_voucher(self):
        self.assertEqual(self.w.enfilade("open", "vouched").code, 3, "there is no such file yet")
        self.refused("vouched", "", "it has no voucher")
        self.opens("vouched", self.good)
        self.assertEqual(self.w.enfilade("list", "vouched").code, 0)
        self.assertEqual(self.w.walk("vouched")[0].out, "open sesame")
        self.opens("vouched", "\ufeff" + self.good.rstrip().replace("\n", "\r\n"))
        self.assertIn(str(self.w.device / "vouchers"), self.w.enfilade("agent", "files").out)

    def test_3_each_signer_counts_once(self):
        alice = self.w.vouch(self.row, self.w.alice / "key", "alice")
        self.refused("two", self.good + self.w.vouch(self.row, more=("--expires", "1d")), "1 vouched for web-1")
        self.refused("vouched", alice, "that this stage does not list")
        self.opens("two", "something else\n" + self.good + "\n" + alice)

    def test_4_a_voucher_holds_only_for_what_it_says(self):
        name, key, ak, *_ = self.row.split()
        for row, words in ((f"web-2 {key} {ak}", "has 'device: web-2'"), (f"{name} {'11' * 32} {ak}", "has 'key: 1111"),
                           (f"{name} {key} {'22' * 32}", "has 'ak: 2222"), (f"{name} {key}", "has 'nothing' where the inventory has 'ak: "),
                           (f"{name} {key} {ak} - {'33' * 16}", "has 'chip: 3333")):
            with self.subTest(row):
                self.refused("vouched", self.w.vouch(row), words)
        self.refused("vouched", self.w.vouch(self.row, network="other.example"), "has 'network: other.example'")
        brief = self.w.vouch(self.row, more=("--expires", "1s"))
        (self.w.device / "vouchers").write_text(brief)
        until(lambda: self.w.enfilade("list", "vouched").code == 3, 5, "the voucher expires")
        self.refused("vouched", brief, "has expired")
        self.refused("vouched", re.sub("expires: .*\n", "", brief), "has a wrong signature")
        self.opens("vouched", brief + self.w.vouch(self.row, more=("--expires", "1d")))

    def test_5_a_running_agent_reads_a_voucher_that_came_later(self):
        w, socket = self.w, self.w.dir / "sockets/socket"
        (w.device / "vouchers").unlink(missing_ok=True)
        (w.dir / "agent.yaml").write_text(f"enfilade: agent/v1\nclient: {w.config()}\nsockets: sockets\n"
                                          f"secrets: [{{name: vouched, users: [{os.getuid()}]}}]\n")
        agent = subprocess.Popen([BIN / "enfilade", "agent", "--config", w.dir / "agent.yaml"], env=w.env, stderr=subprocess.DEVNULL)
        self.addCleanup(agent.wait)
        self.addCleanup(agent.terminate)
        until(socket.exists, 10, "the agent listens")
        w.run("agent", "get", "vouched", "--sockets", socket.parent, code=3)
        (w.device / "vouchers").write_text(self.good)
        self.assertEqual(w.run("agent", "get", "vouched", "--sockets", socket.parent).out, "open sesame")

    def test_6_the_enroller_opens_only_where_no_voucher_is_needed(self):
        w, own = self.w, self.w.enroller
        tcti = w.start_tpm(own / "tpm")
        w.run("device", "enroll", "local", "--id", "app-box", "--out", own, "--tcti", tcti, "--ca-cert", w.net / "ca/device-ca.pem",
              "--ca-key", own / "device-ca.key", "--inventory", w.net / "config/inventory.note")
        w.sign_inventory()
        w.config("enroller").write_text(w.client_of(w.config().read_text(), own).replace(w.tcti, tcti))
        there = {"config": "enroller", "folder": own}
        until(lambda: w.enfilade("open", "plain", config="enroller").out == "open sesame", 20, "without the factor, enrolment is enough")
        self.refused("vouched", "", "0 vouched for app-box", **there)
        self.refused("vouched", self.good, "has 'device: web-1' where the inventory has 'device: app-box'", **there)
        forged = w.vouch(w.describe("app-box", own, tcti), own / "inventory.pem")
        self.refused("vouched", forged, "that this stage does not list", **there)
        key_id = base64.b64decode(self.good.split()[-1])[:4]
        relabelled = base64.b64encode(key_id + base64.b64decode(forged.split()[-1])[4:]).decode()
        self.refused("vouched", forged.replace(forged.split()[-1], relabelled), "has a wrong signature", **there)

        w.config("thief").write_text(w.config().read_text().replace(w.tcti, tcti))  # with a copy of the device's key and its voucher
        self.refused("vouched", self.good, "another attestation key", config="thief")

    def test_7_a_key_that_is_revoked_as_an_approvers_vouches_for_nothing(self):
        both = self.good + self.w.vouch(self.row, self.w.alice / "key", "alice")
        self.opens("two", both)
        self.w.run("document", "status", "--network", self.w.net, "--revoke-approver", "alice")
        until(lambda: self.w.enfilade("open", "two").code == 3, 20, "the node has the status")
        self.refused("two", both, "the voucher of alice is signed with a revoked key")

    def test_8_revoking_the_device_takes_its_vouchers_back(self):
        self.opens("vouched", self.good)
        self.w.run("document", "status", "--network", self.w.net, "--revoke-device", "web-1")
        until(lambda: "revoked" in self.w.enfilade("open", "vouched").err, 20, "the device is refused")


if __name__ == "__main__":
    unittest.main()
