# vms: what the tests of the page for confidential VMs share.
import json
import re

from fake_evidence import amd, boot
from platform_page import MANUAL, PageTest

CARD = "confidential-vms.md"
TECHNOLOGIES, PLACES = {"snp": "SEV-SNP", "tdx": "TDX"}, {"aws": "AWS", "google": "Google Cloud", "azure": "Azure", "own": "your own host"}


class VmPageTest(PageTest):
    @classmethod
    def collateral(cls):
        return [*super().collateral(), *(("snp", amd.collateral(cls.ca, product="Milan", vlek=vlek)) for vlek in (False, True))]

    def follow_row(self, platform, policy, workload):
        """Follows the card with the options that its table has for a platform such as "aws-snp"."""
        place, technology = platform.split("-")
        row = re.search(rf"(?m)^\| {TECHNOLOGIES[technology]} on {PLACES[place]} \|.*", (MANUAL / "platforms" / CARD).read_text())[0]
        self.words["OPTIONS"] = row.split("|")[-2].strip(" `")
        self.follow_card(CARD, policy, workload, takes_samples=True)

    def check(self, platform, policy, third=None):
        """vm-3 is not among the samples. `third` says how else it differs. The stranger has the same firmware and another image."""
        for name, image, more in (("vm-1", "shop 1", {}), ("vm-2", "shop 1", {}), ("vm-3", "shop 1", third or {}), ("vm-new", "shop 2", {}),
                                  ("stranger", "another image", {})):
            self.vm(name, *boot.Vm(self.ca, name, image, **more).on(platform))
        secret = f"shop/{policy}"
        self.follow_row(platform, policy, "vm-3")
        self.follow(self.shared_step(5))
        logs = {"aws-snp": "nitrotpm", "google-snp": "tpm2", "google-tdx": "tdx", "azure-snp": "azure", "azure-tdx": "azure"}.get(platform)
        if logs:
            explained = self.on("carol", f"enfilade audit explain DENIAL --event-log vm-1/{logs} --event-log vm-new/{logs}").out
            self.assertIn(f"\n    changed: EFI application {boot.LOADER}\n", explained)
        self.update("vm-new", [self.factor_steps[-1][1].replace(" >", " --from vm-new >")])
        self.assertEqual(self.opened, ["vm-3", "vm-new"])
        if platform == "own-snp":
            history = self.on("carol", f"enfilade audit report --secret {secret}").out
            images = re.findall(r"granted +\d+ +guest\n +ended \S+, requested from 127\S+\n +evidence: snp measurement=(\w+)", history)
            self.assertEqual(len(set(images)), 2, history)
        self.assertRegex(self.refusal("stranger", secret), r"NOT MET; expected (PCR 4|rtmr1|measurement) = ")
        if platform == "google-tdx":
            self.assertRegex(explained, r"got PCR 4 = \w+\n    no event log leads to that value.*\n    not used: .*no SHA-256 digests")
            [said] = json.loads(self.on("carol", "enfilade audit explain DENIAL --json --event-log ../stranger/sys/" + boot.TPM_LOG).out)
            self.assertEqual(said["factors"][1]["components"], ["measured: separator", f"measured: EFI application {boot.LOADER}"])
        if platform.startswith("google"):
            self.vm("copy", *boot.Vm(self.ca, "copy", "shop 1", project="strangers").on(platform))
            self.assertIn("got gce_project = strangers", self.refusal("copy", secret))
