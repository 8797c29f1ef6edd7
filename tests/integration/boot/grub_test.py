#!/usr/bin/python3
# grub_test: Debian's shim, GRUB and kernel unlock a root under the first policy, through an update of the kernel and one of `dbx`.
"""The host enrols in the emulated machine, with Secure Boot on. Its packages are installed outside it, in the system of `make-root grub`,
where update-grub has no disk to probe. The test therefore writes grub.cfg. The root file system is that of small_image.py."""
import base64
import concurrent.futures
import json
import os
import pathlib
import shutil
import unittest

import yaml

import small_image
from story import story
from system import System, sh
from uefi import BOOT_S, Fleet, Server, commands, copy_test_key, second_disk
import wording
import world

PROGRAMS = ("/usr/bin/chattr", next(pathlib.Path("/usr/lib").glob("*/libtss2-tcti-device.so.0")))
DBX = "/sys/firmware/efi/efivars/dbx-d719b2cb-3d3a-4596-a3bc-dad00e67656f"
MOUNT_VARIABLES = "mount -t efivarfs none /sys/firmware/efi/efivars"


@story
class Grub(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = Fleet("grub", enrolled=False)
        cls.addClassCleanup(w.close)
        cls.system, cls.server, cls.root = System("grub"), Server(w, "web-1", secure_boot=True, memory_mb=512), w.dir / "root"
        cls.system.keep_initramfs_small("efivarfs", "tpm_tis")
        cls.system.run("update-initramfs -c -k all")
        (w.dir / "tree/etc").mkdir(parents=True)
        small_image.make_root(cls.system.root, w.dir / "tree", "".join(f"program {path}\n" for path in PROGRAMS), cls.root)

        copy_test_key(w.dir)  # it stands in for Microsoft's keys. shim checks GRUB and the kernel with Debian's.
        cls.key, cls.esp = ("--key", w.dir / "boot.key", "--cert", w.dir / "boot.crt"), w.dir / "esp"
        for directory in ("EFI/BOOT", "EFI/debian"):
            (cls.esp / directory).mkdir(parents=True)
        sh("sbsign", *cls.key, "--output", cls.esp / "EFI/BOOT/BOOTX64.EFI", cls.system.root / "usr/lib/shim/shimx64.efi")
        shutil.copy(cls.system.root / "usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed", cls.esp / "EFI/BOOT/grubx64.efi")

    def power_on(self, root="/dev/mapper/root"):
        """Starts the newest kernel that is installed."""
        self.server.power_off()
        version = self.system.run("linux-version list | linux-version sort").split()[-1]
        for name in ("vmlinuz", "initrd.img"):
            shutil.copy(self.system.root / f"boot/{name}-{version}", self.esp)
        (self.esp / "EFI/debian/grub.cfg").write_text(
            f"linux /vmlinuz-{version} {small_image.ROOT_COMMAND_LINE} root={root}\ninitrd /initrd.img-{version}\nboot\n")
        small_image.make_fat(self.server.disk, self.esp)
        self.server.power_on(*second_disk(self.root))

    def wait_for_root(self, source="/dev/mapper/root"):
        """Returns the kernel's version and the PCRs."""
        self.assertTrue(self.server.wait_for_shell(), self.server.said()[-6000:])
        self.assertIn(f"{source} / ", self.server.run(f"{MOUNT_VARIABLES} && cat /proc/mounts"))
        return {"kernel": self.server.run("uname -r")} | {
            index: self.server.run(f"cat /sys/class/tpm/tpm0/pcr-sha256/{index}").strip().lower() for index in (4, 7, 8, 9)}

    def differences(self, boot):
        return {name for name in boot if boot[name] != self.last_boot[name]}

    def step_1_the_first_policy_pins_only_pcr_7(self):
        w, server = self.w, self.server
        self.power_on("/dev/vdb")
        Grub.last_boot = self.wait_for_root("/dev/vdb")
        enroll = f"enfilade enroll {w.invitation} --name web-1 --tcti device:/dev/tpmrm0 --software-tpm"
        w.describe("workloads", "web-1", fingerprint=json.loads(server.run(f"{enroll} --wait 0 --json 2>/dev/null"))["fingerprint"])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            enrolled = pool.submit(server.run, f"{enroll} --wait 5m")
            w.first_change()
            enrolled.result()

        for stage in yaml.load((w.home("carol") / "policies/carol.yaml").read_text(), yaml.BaseLoader)["stages"]:
            self.assertEqual(stage["factors"]["all"][-1]["evidence"]["pcrs"], [{"index": "7", "values": [self.last_boot[7]]}])
        sh("tar", "-xC", self.system.root, stdin=base64.b64decode(server.run("tar -cC / etc/enfilade | base64")))
        server.run("mount -o remount,ro /")
        server.power_off()

    def step_2_the_root_opens_with_the_first_kernel(self):
        key = self.w.dir / "disk.key"
        key.write_bytes(os.urandom(32))
        self.w.on("carol", "secret", "put", "shop/disk", stdin=key.read_bytes())
        small_image.encrypt(self.root, key)
        self.system.write("/etc/crypttab", small_image.CRYPTTAB)
        self.system.run("update-initramfs -u")

        self.power_on()
        boot = self.wait_for_root()
        self.assertEqual(self.differences(boot), {8, 9})
        Grub.last_boot = boot

    def step_3_it_still_opens_after_a_kernel_update(self):
        self.system.run("dpkg -i /update/*.deb")
        self.power_on()
        boot = self.wait_for_root()
        self.assertEqual(self.differences(boot), {"kernel", 4, 8, 9})
        self.assertEqual(world.denial_ids(self.server.said()), [])
        Grub.last_boot = boot

    def step_4_after_an_update_of_dbx_the_host_is_refused_and_keeps_trying(self):
        digest, entry, update = (self.w.dir / name for name in ("digest", "entry", "update"))
        digest.write_bytes(os.urandom(32))
        sh("sbsiglist", "--owner", small_image.UUID, "--type", "sha256", "--output", entry, digest)
        sh("sbvarsign", *self.key, "--include-attrs", "--output", update, "dbx", entry)
        self.server.run(f"echo {base64.b64encode(update.read_bytes()).decode()} | base64 -d >/update")
        self.server.run(f"/usr/bin/chattr -i {DBX} && dd if=/update of={DBX} bs=64k conv=notrunc")

        self.power_on()
        world.until(lambda: len(set(world.denial_ids(self.server.said()))) > 2, BOOT_S, "a node refuses again")

    def step_5_one_change_lets_the_waiting_host_open(self):
        explained, planned, *_ = [self.w.shell(*step) for step in commands("updates.md", "# Admit")]
        boot = self.wait_for_root()
        self.assertEqual(self.differences(boot), {7})
        self.assertIn(f"expected PCR 7 = {self.last_boot[7]}, got PCR 7 = {boot[7]}\n", explained)
        self.assertIn(wording.SECURE_BOOT_MAY_BE_OFF, planned)


if __name__ == "__main__":
    unittest.main(failfast=True)
