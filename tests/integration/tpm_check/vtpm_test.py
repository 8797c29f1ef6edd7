#!/usr/bin/python3
# vtpm_test: a confidential VM comes under the TPM check as attestation.md says, with a software TPM and simulated SEV-SNP reports.
import json
import re
import unittest

import machines
import setup_page
import tpm_checks
from evidence_cases import TEST_BIN
from setup_page import NAME, TOP, VALUE

[ATTESTERS] = re.findall(r"(?m)^attesters: .*", (TOP / "deploy/manual/guides/attestation.md").read_text())
FAKE = TOP / "tests/lib/attester"


class Network(setup_page.Network):
    def follow_page(self):
        setup_page.replace_programs(self.programs, TEST_BIN)  # only these accept the simulated roots
        super().follow_page()


class ConfidentialVm(unittest.TestCase):
    def test_a_stage_that_demands_the_report_and_the_enrolled_tpm_is_checked(self):
        net = Network()
        self.addCleanup(net.close)
        vm = net["web-1"]
        factor = vm.run(f"{FAKE} init /root/ca; {FAKE} collateral /root/ca collateral; {FAKE} reference /root/ca snp").out.strip()
        net.carry("web-1", "collateral", "carol")
        net.do("carol", "collateral import collateral")

        net.export("carol")
        policy = net["carol"].run("cat exported/policies/carol.yaml").out
        edited = re.sub(r"(?m)^( *- )evidence:", lambda line: f"{line[1]}{factor}\n{line[0]}", policy)
        net["carol"].run("cat >exported/policies/carol.yaml", stdin=edited.encode())
        net.do("carol", "plan exported/network.yaml --sign", seconds=90)
        net.sign("alice")
        self.assertEqual(net.opens().code, 3)

        attesters = ATTESTERS.replace("{kind: tsm}", f"{{kind: command, formats: [snp], command: [{FAKE}, make, --seconds, '0', /root/ca]}}")
        config = re.sub(r"(?m)^attester:.*\n(?: .*\n)*", attesters.replace("device:/dev/tpmrm0", net.tpm_of(vm)) + "\n",
                        vm.run("cat /etc/enfilade/client.yaml").out)
        vm.run("cat >/etc/enfilade/client.yaml", stdin=config.encode())
        self.assertEqual(net.do("web-1", f"secret get {NAME}").out, VALUE)

        tpm_checks.await_lists(net, {"carol": ["web-1"]})
        self.assertTrue(json.loads(net.do("carol", f"secret show {NAME} --json").out)["tpm_check"]["protected"])


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
