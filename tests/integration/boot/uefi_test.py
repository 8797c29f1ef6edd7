#!/usr/bin/python3
# uefi_test: a small image boots under OVMF, and the policies and signed builds of the page for a TPM server decide whether it gets the key.
"""small_image.py replaces the recipe and the installation, which fleet_test.py runs. The cases depend on each other's results."""
import hashlib
import os
import shutil
import sys
import unittest

import installed
import small_image
from story import story
from uefi import Fleet, Server, commands
import world

GET = "enfilade secret get shop/disk --wait=2m >/key && sha256sum </key"


@story
class SmallImage(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = Fleet("uefi")
        cls.addClassCleanup(w.close)
        cls.ci = w.home("ci")
        (cls.ci / "tree/etc").mkdir(parents=True)
        w.shell(*next(step for step in commands("image.md", "Create") if "--for-image" in step[1]))
        listed = w.on("ci", "agent", "files", "--config", "tree/etc/enfilade/client.yaml").out
        cls.initramfs = small_image.make_initramfs(PACKAGES, cls.ci / "tree", listed)
        shutil.copy(small_image.LOADER, cls.ci / "loader.efi")
        small_image.make_image(PACKAGES, cls.ci / "web_1/web_1.efi", cls.initramfs)
        w.follow("2. Admit")
        cls.key = hashlib.sha256((w.home("frank") / "disk.key").read_bytes()).hexdigest()

    def boot(self, host, image, options=""):
        server = Server(self.w, host)
        self.addCleanup(server.power_off)
        small_image.make_disk(server.disk, self.ci / image, self.w.etc(host), options)
        self.assertTrue(server.boot(), server.said())
        return server

    def refused_for(self, server):
        return self.w.unexpected_pcrs(world.denial_ids(server.run(GET, code=3))[0], "web_1/web_1.efi")

    def step_1_the_first_boot_opens_with_predicted_values(self):
        server = self.boot("web-1", "web_1/web_1.efi")
        self.assertIn(self.key, server.run(GET))
        self.w.follow("4. Pin", web_1=lambda command: server.run(command.replace("{2,7}", "[27]")))  # busybox expands no braces
        self.w.follow("An ordinary", web_1=server.run)
        server.run("enfilade secret get shop/root >/dev/null")

    def step_2_a_changed_command_line_is_refused(self):
        server = self.boot("web-1", "web_1/web_1.efi", small_image.COMMAND_LINE + " changed")
        self.assertIn("changed", server.run("cat /proc/cmdline"))
        self.assertEqual(self.refused_for(server), {12})
        server.run("enfilade secret get shop/root >/dev/null")  # as the page says, PCR 7 alone does not notice

    def step_3_a_changed_initramfs_is_refused(self):
        (self.ci / "added").mkdir()
        (self.ci / "added/changed").touch()
        small_image.make_image(PACKAGES, self.ci / "changed/web.efi", self.initramfs + small_image.archive(self.ci / "added"))
        server = self.boot("web-1", "changed/web.efi")
        server.run("ls /changed")
        self.assertEqual(self.refused_for(server), {4, 11})

    def step_4_a_second_signed_build_opens_on_another_host(self):
        def on_ci(command):
            if command == "bash build-image 2":
                small_image.make_image(PACKAGES, self.ci / "web_2/web_2.efi", self.initramfs, small_image.COMMAND_LINE + " version=2")
            elif "apt-get" not in command:
                self.w.shell("ci", command)
        self.w.follow("5. Update", ci=on_ci, web_1=lambda command: None)
        self.assertIn(self.key, self.boot("web-2", "web_2/web_2.efi").run(GET))


if __name__ == "__main__":
    if "ENFILADE_ISOLATED" not in os.environ:
        for program in ("qemu-system-x86_64", "swtpm_setup", "mkfs.vfat", "mcopy", "cpio"):
            installed.require(program)
        small_image.unpacked()  # downloads, which it cannot do once it is isolated
        os.execvpe("unshare", ["unshare", "--net", *["--map-root-user"] * (os.geteuid() != 0), sys.executable, *sys.argv],
                   os.environ | {"ENFILADE_ISOLATED": "1"})
    if (PACKAGES := small_image.unpacked()) is None:
        print("skipped: apt does not have Debian's kernel for amd64")
        sys.exit(77)
    unittest.main(failfast=True)
