#!/usr/bin/python3
# phases_test: an image with initramfs-tools unlocks its root under OVMF, and that root cannot get the key again.
"""The root file system is the tree of small_image.py, with a shell and the client."""
import shutil
import unittest

import small_image
from system import System
from uefi import Fleet, Server, commands, second_disk
import world

COMMAND_LINE = f"{small_image.ROOT_COMMAND_LINE} root=/dev/mapper/root"


class Phases(unittest.TestCase):
    def make_image(self, w, system):
        shutil.copytree(w.home("ci") / "tree/etc/enfilade", system.root / "etc/enfilade")
        system.write("/etc/fstab", "/dev/vda /efi vfat umask=0077\n")
        system.write("/etc/crypttab", small_image.CRYPTTAB)
        system.keep_initramfs_small()
        system.run("rm /usr/share/initramfs-tools/hooks/clevis /usr/share/initramfs-tools/scripts/*/clevis; "
                   "mkinitramfs -o /initrd $(ls /usr/lib/modules)")
        shutil.copy(small_image.LOADER, w.home("ci") / "loader.efi")
        small_image.make_image(system.root, w.home("ci") / "web_1/web_1.efi", (system.root / "initrd").read_bytes(), COMMAND_LINE)

    def test_the_key_is_refused_after_the_switch_of_root(self):
        w, system = Fleet("phases"), System("phases")
        self.addCleanup(w.close)
        (w.home("ci") / "tree/etc").mkdir(parents=True)
        w.shell(*next(step for step in commands("image.md", "Create") if "--for-image" in step[1]))
        self.make_image(w, system)
        w.follow("2. Admit")
        self.assertNotIn("web@1", w.on("alice", "network", "status", code=None).out)

        listed = w.on("ci", "agent", "files", "--config", "tree/etc/enfilade/client.yaml").out
        small_image.make_root(system.root, w.home("ci") / "tree", listed, w.dir / "root")
        small_image.encrypt(w.dir / "root", w.home("carol") / "disk.key")
        server = Server(w, "web-1", memory_mb=512)
        small_image.make_disk(server.disk, w.home("ci") / "web_1/web_1.efi", w.etc("web-1"))
        self.assertTrue(server.boot(*second_disk(w.dir / "root")), server.said()[-6000:])
        self.assertIn("/dev/mapper/root / ", server.run("cat /proc/mounts"))
        denial = world.denial_ids(server.run("enfilade secret get shop/disk --wait=2m", code=3))[0]
        self.assertEqual(w.unexpected_pcrs(denial, "web_1/web_1.efi"), {11})


if __name__ == "__main__":
    unittest.main()
