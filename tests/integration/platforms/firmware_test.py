# firmware_test: the page for the day on which a cloud replaces its firmware, with mock evidence.
import re
import unittest

from fake_evidence import boot
from platform_page import commands
from vms import VmPageTest

PAGE = "platforms/firmware.md"


class Firmware(VmPageTest):
    def start(self, platform, name, firmware, image="shop 1"):
        vm = boot.Vm(self.ca, name, image, firmware=firmware)
        attesters, sysfs = vm.on(platform)
        if platform == "azure-snp":  # only a new key for the paravisor matters there
            attesters = {"azure": lambda bind: vm.azure(bind, id_key=firmware.encode().ljust(48, b"k"))}
        self.vm(name, attesters, sysfs)

    def check_procedure(self, platform, new_values):
        """`restarted` is a VM in production that comes up on the new firmware. `outsider` has the image, on firmware of its own."""
        for name, firmware in (("vm-1", "1"), ("vm-2", "1"), ("restarted", "2"), ("vm-fresh", "2"), ("outsider", "3")):
            self.start(platform, name, firmware)
        self.start(platform, "stranger", "2", image="another image")
        self.follow_row(platform, platform, "vm-1")
        get = f"enfilade secret get shop/{platform}"
        self.follow([("outsider", get + " # refused"), ("restarted", get + " # refused")])

        self.follow((name, command.replace("shop/app", f"shop/{platform}")) for name, command in commands(PAGE, "1."))
        self.follow([("carol", self.factor_steps[-1][1].replace(" >", " --from sample-2/evidence >")), *commands(PAGE, "2.")])
        added = re.findall(r"(?m)^> +(?:- \{index: )?(\w+)[:,]", self.said[-1][2].out)
        self.assertEqual(set(added), new_values, self.said[-1][2].out)

        self.follow([*self.shared_step(3), ("restarted", get), ("vm-2", get), ("outsider", get + " # refused"), ("stranger", get + " # refused")])
        self.assertEqual(self.opened, ["vm-1", "restarted", "vm-2"])

    def test_aws(self):
        self.check_procedure("aws-snp", {"measurement"})

    def test_google_snp(self):
        self.check_procedure("google-snp", {"measurement", "0"})

    def test_google_tdx(self):
        self.check_procedure("google-tdx", {"mrtd", "0"})

    def test_azure_snp(self):
        self.check_procedure("azure-snp", {"id_key_digest"})

    def test_azure_tdx(self):
        self.check_procedure("azure-tdx", {"measurement"})


unittest.main()
