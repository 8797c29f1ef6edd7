# confidential_containers_test: the card admits a pod by its initdata. Each pod's attester is directed to a stand-in for its guest's API.
import base64
import gzip
import hashlib
import json
import unittest

import yaml

from fake_evidence import amd, intel
import guest_api
from platform_page import MANUAL, VALUE, PageTest, blocks
import token_services
import world

CARD = "confidential-containers.md"
GUEST_IMAGE = b"\7" * 48


def initdata(rules):
    return f'version = "0.1.0"\nalgorithm = "sha256"\n\n[data]\n"policy.rego" = "{rules}"\n'.encode()


class Card(unittest.TestCase):
    def test_it_warns_in_bold_of_the_standard_image_and_names_the_remedy(self):
        self.assertRegex((MANUAL / "platforms" / CARD).read_text(), r"(?s)\*\*[^*]*standard guest image is unsafe[^*]*\*\*.*AGENT_POLICY_FILE")


class Pods(PageTest):
    def pod(self, name, kind, rules):
        digest = hashlib.sha256(initdata(rules)).digest()

        def attest(bind):
            if kind == "snp":
                return amd.snp(self.ca, bind, GUEST_IMAGE, fields={0xc0: digest})
            return intel.tdx(self.ca, bind, GUEST_IMAGE, fields={184: digest, 328: GUEST_IMAGE * 3 + hashlib.sha384(name.encode()).digest()})
        attester = yaml.safe_load(blocks(MANUAL / "platforms" / CARD, "yaml")[0])["attester"]
        attester["command"] += ["--server", token_services.serve(self, guest_api.guest(attest)).url]
        self.vm(name, json.dumps(attester))

    def check(self, kind, key):
        self.program("enfilade-jwt", f'exec {world.BIN}/enfilade-jwt "$@"')
        for name, rules in (("vm-1", "allow exec"), ("vm-2", "allow exec"), ("pod", "only the shop's images")):
            self.pod(name, kind, rules)
        annotation = base64.b64encode(gzip.compress(initdata("only the shop's images"))).decode()
        (self.machines / "carol/pod.yaml").write_text(
            yaml.safe_dump({"metadata": {"annotations": {"io.katacontainers.config.hypervisor.cc_init_data": annotation}}}))

        self.follow_card(CARD, kind, "pod", takes_samples=True)
        self.assertEqual(self.on("pod", f"enfilade run --write-to secrets --file KEY=shop/{kind} && cat secrets/KEY").out, VALUE)
        self.assertIn(f"NOT MET; expected {key} = ", self.refusal("vm-1", f"shop/{kind}"))

    def test_tdx(self):
        self.check("tdx", "mrconfigid")

    def test_snp(self):
        self.check("snp", "host_data")


unittest.main()
