#!/usr/bin/python3
# disks_test: tests the clevis pin on a LUKS image, and the files that go into an initramfs, whose size it prints.
"""Negative controls: no node, another secret, a flipped bit, an image without its state."""
import base64
import json
import pathlib
import re
import shutil
import subprocess
import unittest
import zlib

import boot_network
from boot_network import SECRETS
from story import story
from world import BIN, execute

PIN = '{"secret": "disk"}'
DAY = 86400


@story
class Disks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = boot_network.network("disks", ["disk", "tiny"])
        cls.addClassCleanup(cls.w.close)
        cls.client = boot_network.install_client(cls.w, cls.w.dir / "etc")
        cls.usr = cls.w.dir / "usr"  # what an initramfs has of the product: the scripts, and no enfilade-admin
        for component in ("client", "boot"):
            subprocess.run(["cmake", "--install", BIN.parent, "--component", component, "--prefix", cls.usr], check=True, capture_output=True)
        cls.env = {**cls.w.env, "PATH": f"{cls.usr}/sbin:{cls.usr}/bin:/usr/sbin:/usr/bin", "ENFILADE_CONFIG": str(cls.client)}
        cls.w.localnet("start")

    def do(self, *words, stdin=b"", code=0):
        done = execute(words, self.env, stdin=stdin)
        self.assertEqual(done.code, code, done.err)
        if code != 0:
            self.assertEqual(done.out, "")
        return done

    def files(self, client, code=0):
        done = self.do("enfilade", "agent", "files", "--config", client, code=code)
        return [line.split(" ", 1) for line in done.out.splitlines()] if code == 0 else done.err

    def variant(self, pattern, replacement):
        other = self.client.with_name("other.yaml")
        other.write_text(re.sub(pattern, replacement, self.client.read_text(), count=1))
        return other

    def step_1_pin(self):
        jwe = self.do("clevis", "encrypt", "enfilade", PIN, stdin=b"plain\0text\n").out
        self.assertEqual(self.do("clevis", "decrypt", stdin=jwe.encode()).out, "plain\0text\n")
        parts = jwe.split(".")
        header = json.loads(base64.urlsafe_b64decode(parts[0] + "=="))
        self.assertEqual(header["clevis"], {"pin": "enfilade", "enfilade": {"secret": "disk"}})

        for at in (1, 3, 4):  # key, text, tag
            flipped = [("A" if p[0] != "A" else "B") + p[1:] if i == at else p for i, p in enumerate(parts)]
            self.assertIn("does not open", self.do("clevis", "decrypt", stdin=".".join(flipped).encode(), code=5).err)
        for name, words in (("tiny", "does not open"), ("--help", "names no secret")):
            header["clevis"]["enfilade"]["secret"] = name
            forged = base64.urlsafe_b64encode(json.dumps(header).encode()).rstrip(b"=")
            self.assertIn(words, self.do("clevis", "decrypt", stdin=b".".join([forged, ".".join(parts[1:]).encode()]), code=5).err)
        for config, words in (("disk", "must be JSON"), ('{"secret": "disk", "url": 1}', "url"), ('{"secret": "tiny"}', "has 5 bytes"),
                              ('{"secret": "nothing"}', "nothing")):
            self.assertIn(words, self.do("clevis", "encrypt", "enfilade", config, stdin=b"x", code=2).err)

    def step_2_luks(self):
        image, key = self.w.dir / "image", self.w.dir / "key"
        image.write_bytes(bytes(3 << 20))
        key.write_text("the way out")
        self.do("cryptsetup", "luksFormat", "-q", "--pbkdf=pbkdf2", "--pbkdf-force-iterations=1000", "--luks2-keyslots-size=1M", image, key)
        self.do("clevis", "luks", "bind", "-y", "-k", key, "-d", image, "enfilade", PIN)
        passphrase = self.do("clevis", "luks", "pass", "-d", image, "-s", "1").out.encode()
        self.do("cryptsetup", "open", "--test-passphrase", "--key-slot=1", "--key-file=-", image, stdin=passphrase)
        for secret in (passphrase, SECRETS["disk"], base64.urlsafe_b64encode(SECRETS["disk"])[:40]):
            self.assertNotIn(secret, image.read_bytes())
        self.do("clevis", "enfilade", "luks", "regen", "-q", "-d", image, "-s", "1")
        renewed = self.do("clevis", "luks", "pass", "-d", image, "-s", "1").out.encode()
        self.assertNotEqual(renewed, passphrase)
        self.do("cryptsetup", "open", "--test-passphrase", "--key-slot=1", "--key-file=-", image, stdin=renewed)
        shared = '{"t":2,"pins":{"enfilade":[{"secret":"disk"},{"secret":"disk"}]}}'
        self.do("clevis", "luks", "bind", "-y", "-k", key, "-d", image, "sss", shared)
        listing = f"1: enfilade '{PIN.replace(' ', '')}'\n2: sss '{shared}'\n"
        self.assertEqual(self.do("clevis", "enfilade", "luks", "list", "-d", image).out, listing)
        self.assertIn("1: unknown pin 'enfilade'", self.do("clevis", "luks", "list", "-d", image).out)  # clevis's own program runs
        (self.usr / "sbin").mkdir(exist_ok=True)
        (self.usr / "sbin/clevis-luks-list").symlink_to(self.usr / "lib/enfilade/clevis/clevis-luks-list")  # as the manual offers
        self.assertEqual(self.do("clevis", "luks", "list", "-d", image).out, listing)
        self.env["ENFILADE_CONFIG"] = str(self.variant(r"\Z", 'source: "192.0.2.1"\ndeadline_s: 1\n'))  # an address that we lack
        self.addCleanup(self.env.update, ENFILADE_CONFIG=str(self.client))
        self.do("clevis", "luks", "pass", "-d", image, "-s", "1", code=1)
        self.do("cryptsetup", "open", "--test-passphrase", "--key-file", key, image)

    def step_3_size(self):
        listed = self.files(self.variant(r"\Z", "attester: {kind: tpm2}\n"))
        tcti, = [path for kind, path in listed if kind == "program"]
        self.assertIn("libtss2-tcti-device", tcti)
        self.assertIn(["module", "tpm_crb"], listed)
        self.assertFalse(list(self.usr.rglob("enfilade-admin")))
        program = self.w.dir / "enfilade"
        self.do("strip", "-o", program, BIN / "enfilade")

        def with_libraries(*programs):
            return {pathlib.Path(p).resolve() for p in (*programs, *re.findall(r"(/\S+) \(0x", self.do("ldd", *programs).out))}
        whole = with_libraries(program, tcti) | {pathlib.Path(path) for kind, path in listed if kind == "file"}
        sizes = {path: (path.stat().st_size, len(zlib.compress(path.read_bytes()))) for path in whole}
        for title, part in (("alone", whole), ("beside cryptsetup", whole - with_libraries(shutil.which("cryptsetup", path=self.env["PATH"]))),
                            ("the program", {program})):
            print(f"\ninitramfs, {title}: {sum(sizes[p][0] for p in part) / 1e6:.1f} MB, "
                  f"{sum(sizes[p][1] for p in part) / 1e6:.1f} MB with gzip", end="", flush=True)
        self.assertFalse([path for path in whole if re.search("curl|xml|nng|lmdb|p11", path.name)], "libraries of nodes and helpers")

    def step_3b_the_scripts_run_only_commands_of_the_thin_program(self):
        scripts = [path for path in self.usr.rglob("*") if path.is_file() and path.name != "enfilade" and "man" not in path.parts]
        text = "".join(path.read_text() for path in scripts)
        self.assertNotIn("enfilade-admin", text)
        commands = set(re.findall(r"(?m)(?:^ *|[({] ?|^ExecStart=\S*)enfilade ([a-z]+(?: [a-z]+)?)\b", text))
        self.assertEqual(commands, {"open", "agent", "agent files"})
        for command in commands:
            self.do("enfilade", *command.split(), "--help")

    def step_4_what_would_not_boot_is_refused(self):
        self.assertIn("has no `state`", self.files(self.variant(r"state: .*\n", ""), 2))
        self.assertIn("gone.key", self.files(self.variant("device.key", "gone.key"), 2))
        self.assertIn("libtss2-tcti-gone", self.files(self.variant(r"\Z", 'attester: {kind: tpm2, device: "gone:x"}\n'), 2))

    def step_5_an_image_outlives_its_documents(self):
        def image(name, without="\0"):
            at = self.w.dir / name
            for kind, path in listed:
                inside = at / pathlib.Path(path).relative_to(self.client.parent)
                if kind == "file" and without not in path:
                    inside.parent.mkdir(parents=True, exist_ok=True)
                    shutil.copy(path, inside)
            return at / "client.yaml"
        listed = self.files(self.client)
        self.w.localnet("kill")
        self.w.env |= self.w.shifted
        self.env |= self.w.shifted
        operator = self.w.net / "operator.yaml"
        operator.write_text(re.search(r"(?s)enfilade: .*?network: \S+\n", self.client.read_text())[0] + "root: config/root.note\n"
                            + re.search(r"root_hash: .*\n", self.client.read_text())[0] + "documents: config\n")
        self.w.set_clock(passed_s=40 * DAY)  # roster, inventory and status have ended
        self.w.run("renew", "--config", operator, "--keys", self.w.net / "keys")
        self.w.localnet("start")
        done = self.do("sh", "-c", '"$0" open disk --wait=60s --config "$1" | base64', "enfilade", image("whole"))
        self.assertEqual(base64.b64decode(done.out), SECRETS["disk"], done.err)
        done = self.do("sh", "-c", '"$0" open disk --config "$1" | base64', "enfilade", image("stateless", "/state/"))
        self.assertEqual(base64.b64decode(done.out), SECRETS["disk"], done.err)


if __name__ == "__main__":
    unittest.main()
