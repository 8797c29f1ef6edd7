#!/usr/bin/python3
# uefi_test: a small image boots under OVMF, and the policies and signed builds of the page for a TPM server decide whether it gets the key.
"""small_image.py replaces the recipe and the installation, which fleet_test.py runs. The cases depend on each other's results."""
import hashlib
import json
import os
import re
import shutil
import sys
import unittest

import yaml

from boot_scripts import Scripts
import installed
import small_image
from fake_evidence import boot as fake
from story import story
from uefi import Fleet, Server, commands
import wording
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
        cls.key = hashlib.sha256((w.home("carol") / "disk.key").read_bytes()).hexdigest()

    def boot(self, host, image, options=""):
        server = Server(self.w, host)
        self.addCleanup(server.power_off)
        small_image.make_disk(server.disk, self.ci / image, self.w.etc(host), options)
        self.assertTrue(server.boot(), server.said())
        return server

    def refused_for(self, server):
        said = server.run(GET, code=3)
        denials = world.denial_ids(said)
        self.assertTrue(denials, said)
        return self.w.unexpected_pcrs(denials[0], "web_1/web_1.efi")

    def build(self, verb, *words, image="web_1/web_1.efi", events=(fake.CALLING, fake.SEPARATOR), code=0):
        (self.ci / "host.log").write_bytes(fake.log([*events, fake.STARTED]))
        return self.w.on("ci", "build", verb, "web", *words, "--format", "tpm2", "--from", image, "--loader", "loader.efi", "--event-log", "host.log",
                         "--key", "ci.pem", "--invitation", self.w.invitation, code=code)

    def step_0a_the_check_knows_the_hosts_firmware(self):
        self.w.follow("3. Install", web_1=lambda command: None)
        other = [fake.SEPARATOR, fake.OWN_PROGRAM]
        self.assertIn("--event-log", self.build("check", events=other, code=3).err)
        self.build("sign", 101, events=other)
        self.assertIn("web@101", self.build("check", events=other).out)

    def step_0b_the_check_compares_the_policys_own_values(self):
        def change():
            self.w.shell("carol", "enfilade plan network.yaml")
            for who in ("alice", "carol"):
                self.w.shell(who, "enfilade change sign CHANGE")

        def pin(pcrs):
            (carol / "pinned.yaml").write_text((carol / "factor.yaml").read_text() + pcrs)
            self.w.shell("carol", "enfilade policy new --defaults --workloads 'web-*' --evidence pinned.yaml --name web >policies/web.yaml")
            change()
        carol, firmware = self.w.home("carol"), [fake.CALLING, fake.SEPARATOR]
        driver, keys, stub = ((index, 13, b"x", b"") for index in (2, 7, 11))
        value = fake.replay([driver], 32, 3)[2].hex()
        pin(f'  pcrs: [{{index: 2, values: ["{value}"]}}, {{index: 7, values: ["{value}"]}}]')
        self.assertIn("PCR 2. Add " + "00" * 32, self.build("check", events=firmware, code=3).err)
        self.assertEqual(self.build("check", events=[driver, *firmware]).err.count("PCR 7, which cannot be checked"), 1)
        self.assertRegex(self.build("check", events=[fake.OWN_PROGRAM, *firmware, stub], code=3).err,
                         f"policy web would refuse .* PCR 2. Add .* PCR 7. Add .* {wording.BUILD_NOT_LISTED}")
        self.assertIn("PCR 7. Add", self.build("check", events=[driver, *firmware, stub], code=3).err)
        self.assertNotIn("PCR 7", self.build("check", events=[driver, keys, *firmware, stub]).err)
        (self.ci / "261.efi").write_bytes(re.sub(rb"systemd-stub \d+", b"systemd-stub 261", (self.ci / "web_1/web_1.efi").read_bytes()))
        separated = fake.replay([driver, (2, 0, b"os-separator", b"")], 32, 3)[2].hex()
        self.assertIn("PCR 2. Add " + separated, self.build("check", image="261.efi", events=[driver, *firmware], code=3).err)

        # An alternative for web-1 alone, as `plan --admit` writes it, has no driver.
        policy = yaml.load((carol / "policies/web.yaml").read_text(), yaml.BaseLoader)
        for stage in policy["stages"]:
            own = json.loads(json.dumps(stage["factors"]).replace(value, "00" * 32).replace("web-*", "web-1"))
            stage["factors"] = {"any": [stage["factors"], own]}
        (carol / "policies/web.yaml").write_text(json.dumps(policy))
        change()
        self.build("check", events=[driver, *firmware])
        self.build("check", "--workload", "web-1", events=firmware)
        self.assertIn("PCR 2. Add", self.build("check", "--workload", "web-2", events=firmware, code=3).err)
        self.assertIn("give --workload", self.build("check", events=firmware, code=3).err)
        pin("")

    def start_tpm(self, image=None):
        """Restarts web-1's TPM, and measures what the firmware and the stub would for this image, as far as the policy reads it."""
        tpm = self.w.tpm_state("web-1").parent
        for verb in ("stop", "start"):
            self.w.tool("deploy/examples/tpm", verb, tpm)
        if image is not None:
            digests = [(4, hashlib.sha256(event[2]).digest()) for event in (fake.CALLING, fake.SEPARATOR)]
            digests += [(4, small_image.authenticode(self.ci / path)) for path in ("loader.efi", image)]
            for name in ("linux", "osrel", "cmdline", "initrd"):
                digests += [(11, hashlib.sha256(data).digest()) for data in (f".{name}\0".encode(), (self.ci / image).with_name(name).read_bytes())]
            for index, digest in digests:
                self.w.tool("deploy/examples/tpm", "measure", tpm, index, digest.hex())
        shutil.rmtree(self.w.dir / "scripts", ignore_errors=True)
        return Scripts(self.w.dir / "scripts", next(PACKAGES.glob("**/bin/busybox")), tpm)

    def step_0c_the_key_is_refused_once_the_scripts_have_left_the_initramfs(self):
        def get(code):
            self.w.on("web-1", "secret", "get", "shop/disk", code=code)

        def value(start, *phases):
            for phase in phases:
                start = hashlib.sha256(bytes.fromhex(start) + hashlib.sha256(phase).digest()).hexdigest()
            return start
        small_image.make_image(PACKAGES, self.ci / "marked/web.efi", b"enfilade-measures-phases\0")
        self.build("sign", 102, image="marked/web.efi")
        scripts = self.start_tpm("marked/web.efi")
        start = scripts.pcr11()
        self.assertEqual([scripts.stage("init-premount"), scripts.pcr11()], ["ended\n", value(start, fake.PHASES[0])])
        get(0)
        scripts.stage("local-premount")
        get(3)
        scripts.stage("init-bottom")
        self.assertEqual(scripts.pcr11(), value(start, *fake.PHASES[:2]))

        scripts = self.start_tpm("marked/web.efi")
        get(3)
        scripts.run(". /usr/lib/dracut/modules.d/91enfilade/enter-initrd.sh")
        get(0)
        scripts.run(". /usr/lib/dracut/modules.d/91enfilade/leave-initrd.sh")
        get(3)
        self.assertNotIn("ended", scripts.stage("init-bottom", has_tpm=False))

        scripts = self.start_tpm()  # as with GRUB
        self.assertEqual([scripts.stage("init-premount"), scripts.stage("init-bottom"), scripts.pcr11()], ["ended\n", "ended\n", "00" * 32])

    def step_0d_the_status_names_the_builds_without_phases(self):
        def named():
            return set(re.findall(r"web@(\d+)", self.w.on("alice", "network", "status", code=None).out))
        self.assertEqual(named(), {"1", "101"})
        self.w.on("c1", "revoke", "web@101")
        world.until(lambda: named() == {"1"}, 30, "the revoked version is no longer named")

    def step_1_the_first_boot_opens_with_predicted_values(self):
        server = self.boot("web-1", "web_1/web_1.efi")
        self.assertIn(self.key, server.run(GET))
        self.w.take_event_log(server)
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
