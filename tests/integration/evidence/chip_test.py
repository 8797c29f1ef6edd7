# chip_test: a device's key passes only with evidence from the chip that the inventory lists, in every format that names a chip.
import base64
import hashlib
import json
import re
import sys
import unittest

import testnet
import world
from evidence_cases import M, TEST_BIN, TOP, file, folder
from fake_evidence import amd, every, pki, tokens, tpm
from story import story

world.BIN = TEST_BIN
ATTESTER = """import pathlib, sys
sys.path.insert(0, sys.argv[1])
from fake_evidence import every, pki
ca, name, bind = pki.Ca(every.ORGANISATION, pathlib.Path(sys.argv[2])), sys.argv[4], sys.stdin.buffer.read(64)
more = {"vlek": True} if sys.argv[3] == "vlek" else {"measurement": bytes(48)} if sys.argv[3] == f"other-{name}" else {}
every.write(pathlib.Path(sys.argv[5]), every.evidence(ca, name, bind, **more))
"""
FORMATS = ("snp", "tdx", "sgx", "nitro", "cca", "psa", "azure", "tpm2")
OTHER = "5a" * 64


def factors(ca):
    def keys(name):
        return f"keys: [{base64.b64encode(ca.spki(name)).decode()}]"
    pcr = f"pcrs: [{{index: 7, values: [{M[:64]}]}}]"
    return {"snp": f"measurement: [{M}], allow: [no-revocation]", "tdx": f"mrtd: [{M}]", "sgx": f"mrenclave: [{M[:64]}]",
            "nitro": f"pcrs: [{{index: 0, values: [{M}]}}]", "cca": f"{keys(tokens.CPAK)}, rim: [{M}]", "psa": f"{keys(tokens.IAK)}, software: [{M}]",
            "azure": f"measurement: [{M}], {pcr}", "tpm2": f"ak_roots: [{hashlib.sha256(ca.above(tpm.ROOT)[0]).hexdigest()}], {pcr}"}


def enrol_row(w, name, chip):
    """Enrols through a table, which takes any chip. The key comes from an enrolment that is never signed."""
    out = w.net / "devices" / name
    w.run("device", "enroll", "local", "--id", name, "--out", out, "--ca-cert", w.net / "ca/device-ca.pem",
          "--ca-key", w.net / "ca/device-ca.key", "--inventory", w.net / "config/inventory.note")
    key = re.search(rf"id: {name}\n +key: (\w+)", (out / "inventory.yaml").read_text())[1]
    w.run("device", "enroll", "many", file(f"{name} {key} - - {chip}\n"), "--network", w.net)


def try_open(w, device, formats, variant="usual"):
    command = ", ".join(map(str, (sys.executable, "-B", file(ATTESTER), TOP / "tests/lib", w.dir / "ca", variant)))
    text = re.sub(r"(?m)^attester:.*\n( .*\n)*", "", w.config().read_text()).replace("devices/web-1", f"devices/{device}")
    w.config("own").write_text(text + f"attester: {{kind: command, formats: [{formats}], command: [{command}]}}\n")
    return w.enfilade("open", "unlock", config="own")


@story
class Chip(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("chip", 1, domain="chip.example", mirrors=False, policy=None, owners=["owner"], sealed_to=())
        cls.addClassCleanup(w.close)
        (w.dir / "ca").mkdir()
        cls.ca = pki.Ca(every.ORGANISATION, w.dir / "ca")
        cls.evidence = {name: folder(every.evidence(cls.ca, name, bytes(64))) for name in FORMATS}
        enrol_row(w, "other", OTHER)
        enrol_row(w, "label", "0708")
        some = testnet.any_of(*(f"{{evidence: {{format: {name}, {keys}}}}}" for name, keys in factors(cls.ca).items()))
        cls.policy = w.sign_policy(testnet.stages(testnet.stage("gate", testnet.all_of(testnet.ENROLLED, some))), "tees")
        w.publish(cls.policy)
        w.localnet("start")
        w.new_status()
        w.seal(to=["gate:1:n1"], policy=cls.policy, out=w.dir / "envelope.note")
        w.publish(w.dir / "envelope.note")
        collateral = [item for item in every.collateral(cls.ca) if item[0] != "nvidia"]
        w.run("collateral", "import", file(pki.pack(*collateral)), config="client")

    def opens(self, *how):
        """New documents take a moment to reach the node."""
        world.until(lambda: try_open(self.w, *how).out == "open sesame", 3, f"{how} opens")

    def refused(self, *how, words="the chip that the inventory lists"):
        done = try_open(self.w, *how)
        self.assertEqual((done.code, done.out), (3, ""), done.err)
        self.assertIn(words, self.w.enfilade("audit", "explain", world.denial_ids(done.err)[0]).out)

    def step_0_a_value_that_no_evidence_can_name_is_compared_too(self):
        self.opens("web-1", "snp")
        self.assertIn("is not valid in any evidence format: 1 (label)", self.w.enfilade("policy", "lint", self.policy).out)
        self.refused("label", "snp")

    def step_1_a_stolen_key_fails_on_another_machine(self):
        self.opens("web-1", "snp")  # it has no chip
        for name in FORMATS:
            with self.subTest(name):
                self.refused("other", name)
        self.refused("other", "snp", "vlek", words="evidence that names no chip")

    def step_2_a_chip_is_enrolled_from_its_evidence(self):
        shared = {"sgx": "tdx", "psa": "cca"}  # the makers give them one id, and an inventory lists it once
        for name in FORMATS:
            with self.subTest(name):
                if name not in shared:
                    self.w.run("device", "enroll", "local", "--id", name, "--network", self.w.net, "--chip", self.evidence[name])
                self.opens(shared.get(name, name), name)
        self.opens("snp", "azure")  # by its processor, not its VM
        self.refused("snp", "tpm2")
        self.opens("snp", "snp, tpm2")

    def step_2_evidence_that_the_policy_refuses_does_not_name_the_chip(self):
        """Any guest can write the VM's id into Azure's claims; only the measurement makes it true."""
        self.opens("azure", "azure, tpm2")
        self.refused("azure", "azure, tpm2", "other-azure")

    def step_3_lint_warns_of_devices_without_a_chip_where_vouchers_are_asked(self):
        text = self.policy.read_text().partition("\n\n")[0] + "\n"
        owner = re.search(r'"chip.example/owner/[^"]+"', text)[0]
        for factor, is_warning in (("device: enrolled", False), (f"vouched: {{count: 1, by: [{owner}]}}", True)):
            report = json.loads(self.w.enfilade("policy", "lint", file(text.replace("device: enrolled", factor)), "--json").out)
            self.assertEqual([remark["warning"] for remark in report["remarks"] if remark["code"] == "no-chip"], [is_warning])

    def step_3_describe_prints_the_id(self):
        def described(chip, code=0):
            done = self.w.run("device", "describe", "--id", "a", "--key", self.w.net / "devices/web-1/device.key", "--chip", chip, code=code)
            return done.out.split()[-1] if code == 0 else done.err
        self.assertEqual(described(self.evidence["snp"]), amd.CHIP.hex())
        self.assertEqual(described(self.evidence["nitro"]), hashlib.sha256(b"i-test").hexdigest())
        self.assertEqual(described(OTHER.upper()), OTHER)
        self.assertIn("no evidence format has a chip id of 4 hex digits", described("0708", code=2))
        self.assertIn("names no chip", described(folder(every.evidence(self.ca, "snp", bytes(64), vlek=True)), code=2))


unittest.main()
