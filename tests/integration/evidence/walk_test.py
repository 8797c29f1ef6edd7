# walk_test: tests a network whose stages demand SEV-SNP, TDX, Nitro, GPUs and a TPM, with the test attester.
import hashlib
import re
import sys
import time
import unittest

from evidence_cases import BIN, M, TEST_BIN, file
from fake_evidence import every, intel, pki
import wording
import world
from story import story

world.BIN = TEST_BIN
# An attester whose SNP reports are validly signed, with one field changed: ATTESTER LIB CA OFFSET HEX FORMAT FOLDER
ATTESTER = """import pathlib, sys
sys.path.insert(0, sys.argv[1])
from fake_evidence import every, pki
ca, fields = pki.Ca(every.ORGANISATION, pathlib.Path(sys.argv[2])), {int(sys.argv[3]): bytes.fromhex(sys.argv[4])}
every.write(pathlib.Path(sys.argv[6]), every.evidence(ca, "snp", sys.stdin.buffer.read(64), fields=fields))
"""
GPUS = f"""{{all: [{{evidence: {{format: nitro, pcrs: [{{index: 0, values: [{M}]}}]}}}},
    {{evidence: {{format: nvidia, count: 3, measurements: [{{index: 2, values: [{M}]}}]}}}}]}}""".replace("\n", "")


@story
class Walk(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = world.World("tees", mirrors=False)
        cls.addClassCleanup(cls.w.close)

    def must(self, *words, config=None):
        done = self.w.enfilade(*words, config=config)
        self.assertEqual(done.code, 0, done.err)
        return done.out

    def explained(self, operation, config):
        done = self.w.enfilade("open", operation, config=config)
        self.assertEqual((done.code, done.out), (3, ""), done.err)
        return self.must("audit", "explain", world.denial_ids(done.err)[0], config="client")

    def use_gpus(self, *cards, formats="nitro, nvidia"):
        text = self.w.config("mixed").read_text()
        text = text.replace("name: mixed", "name: gpus").replace(text.split("envelope: ")[1][:32], "ab" * 16)
        text = text.replace("kind: command,", f"kind: command, formats: [{formats}],")
        self.w.config("gpus").write_text(text.replace(", make, ", ", make, " + "".join(f"--gpu={card}, " for card in cards)))

    def step_1_a_secret_for_gpus_needs_the_collateral_of_each(self):
        net, note = self.w.net, self.w.dir / "gpus.note"
        head = (net / "config/policy-db-policy.note").read_text().partition("stages:")[0].replace("db-policy", "gpus").replace("unlock-db", "gpus")
        note.write_text(f"{head}stages:\n  - {{name: gate, need: 1, audit: local, factors: {GPUS}}}\n"
                        "  - {name: final, need: 1, audit: local, factors: {device: enrolled}}\n")
        for key, name in (("policy", "policy"), ("owner-dba", "owner/dba")):
            self.must("document", "sign", "--key", net / f"keys/{key}.pem", "--name", f"quickstart.example/{name}", note, note)
        self.must("network", "publish", net, note)
        self.w.tool("deploy/examples/add-tees", self.w.dir, "snp")
        self.use_gpus(0, 1, 8)
        (self.w.dir / "weights").write_text("weights")
        self.must("seal", "--operation", "gpus", "--policy", self.w.dir / "gpus.note", "--stage", "gate:1:n1", "--stage", "final:1:n2", "--owner-key",
                  self.w.net / "keys/owner-dba.pem", "--in", self.w.dir / "weights", "--out", self.w.dir / "envelope.note", config="gpus")
        self.must("network", "publish", self.w.net, self.w.dir / "envelope.note")
        self.assertEqual(self.w.enfilade("open", "gpus", config="gpus").out, "")
        world.until(lambda: "nvidia-" in self.must("collateral", "missing", config="client"), 60, "the GPU's missing response is noted")

    def step_2_snp_tdx_and_a_tpm_open(self):
        for name in ("mixed", "guest"):
            self.assertEqual(self.must("open", name, config=name), f"the secret of {name}\n")

    def step_3_another_measurement_is_refused_and_both_are_named(self):
        for name in ("mixed", "guest"):
            self.assertRegex(self.explained(name, f"{name}-other"), f"(?s){M}.*{hashlib.sha384(b'another image').hexdigest()}")

    def step_3_a_node_refuses_debug_migration_a_higher_vmpl_and_an_old_tcb(self):
        def configure(offset, value):
            command = ", ".join(f'"{word}"'
                                for word in (sys.executable, "-B", file(ATTESTER), world.TOP / "tests/lib", self.w.dir / "tee/ca", offset, value))
            text = re.sub(r"(?m)^attesters?:.*\n( .*\n)*", "", self.w.config("guest").read_text())
            self.w.config("altered").write_text(text + f"attester: {{kind: command, formats: [snp], command: [{command}]}}\n")
        configure(0x30, "00")  # the control: VMPL 0, as in the unchanged report
        self.assertEqual(self.must("open", "guest", config="altered"), "the secret of guest\n")
        for offset, value, words in ((0x08, "00000b00", "debug"), (0x08, "00000700", "migration"), (0x30, "02", "vmpl"), (0x1e7, "53", "tcb"),
                                     (0x187, "ff", wording.WRONG_TCB)):
            with self.subTest(words):
                configure(offset, value)
                self.assertRegex(self.explained("guest", "altered"), f"(?i){words}")

    def step_4_evidence_of_another_visit_is_refused(self):
        text = self.w.config("mixed").read_text().replace("command: [", """command: [sh, -c, 'yes | "$0" "$@"', """)
        self.w.config("replay").write_text(text)
        self.assertIn(wording.OTHER_SESSION, self.explained("mixed", "replay"))

    def step_5_gpus_count_once_each_and_only_beside_a_tee(self):
        self.use_gpus(0, 1, 2)
        self.assertEqual(self.must("open", "gpus", config="gpus"), "weights")
        self.use_gpus(0, 1, 1)
        self.assertIn("2 of 3 devices", self.explained("gpus", "gpus"))
        self.use_gpus(0, 1, 2, formats="nvidia")
        self.assertIn("no valid TEE evidence came with it", self.explained("gpus", "gpus"))

    def step_6_a_newer_part_brings_no_older_crl_back(self):
        def imports(parts):
            return self.must("collateral", "import", file(pki.pack(("tdx", parts))), config="client")
        ca, now = pki.Ca(every.ORGANISATION, self.w.dir / "tee/ca"), int(time.time())
        imports(intel.collateral(ca, (now, now + 999), revoked=[intel.PCK]))  # the node's memo has this chain
        imports({**intel.collateral(ca, (now + 9, now + 999)), "pck_crl.der": ca.crl(intel.PCK_CA, (now - 9, now + 999))})
        self.assertIn("PCK Certificate is revoked", self.explained("mixed", "mixed"))

    def step_7_the_nodes_of_a_release_refuse_the_test_attester(self):
        self.w.localnet("stop", "n1", "n2")
        self.w.localnet("start", "n1", "n2", env={"ENFILADE_BIN": str(BIN)})
        self.assertIn("the test attester's root, which release builds refuse", self.explained("mixed", "mixed"))


unittest.main(failfast=True)
