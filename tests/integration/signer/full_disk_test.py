#!/usr/bin/python3
# full_disk_test: the signer, `revoke` and `halt` do their job on a host that cannot write a single byte.
"""A file size limit of zero stands in for the disk, so the test needs no root. `setup.outages` fills a real file system."""
import hashlib
import json
import re
import resource
import subprocess
import unittest

import signers
import testnet
import wording
import world
from signers import field
from story import story
from world import until

WITHOUT_CACHE = f"{wording.WITHOUT_CACHE}, because .*: cannot be written"
NO_ROOM = ("sh", "-c", 'trap "" XFSZ; ulimit -S -f 0; exec "$@"', "sh", world.BIN / "enfilade")


@story
class FullDisk(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = signers.Net("full-disk", devices=("web-1", "first", "second", "third"))
        cls.addClassCleanup(cls.net.w.close)
        cls.host = cls.net.first
        cls.host.run("document", "status")

    def run_without_room(self, *arguments, code=0):
        done = subprocess.run([*NO_ROOM, *arguments], env=self.host.env, capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def cached_version(self):
        return field((self.host.cache / "status.note").read_text(), "version")

    def held_version(self):
        return field(self.net.held("status"), "version")

    def revoked_workloads(self):
        """Reads the status with its parts on another machine."""
        listed = self.net.connected.person("inventory").run("device", "list").out
        return set(re.findall(r"(?m)^(\S+) .*# revoked", listed))

    def revoke_in_a_part(self, name):
        """Publishes a status that has a part, which the host's cache lacks."""
        part = f"enfilade: part/v1\nrevoked: 0/1\ndevice {name}\n"
        index = f"enfilade: parts/v1\n{hashlib.sha256(part.encode()).hexdigest()}\n"
        version = str(int(self.held_version()) + 1)
        text = re.sub(r"\nversion: \d+", f"\nversion: {version}", signers.text_of(self.net.held("status")), count=1)
        text += f"# more-in-parts: {hashlib.sha256(index.encode()).hexdigest()}\n"
        with self.net.line("n1") as line:
            self.assertEqual(set(line.publish(part, index, testnet.signer(self.host.dir / "key.pem", self.host.name)(text))), {"ok"})
        self.net.everywhere("status", lambda status: field(status, "version") == version)

    def step_a_revoke_keeps_what_only_the_nodes_have(self):
        before = self.cached_version()
        self.revoke_in_a_part("first")
        self.assertRegex(self.run_without_room("revoke", "second").stderr, WITHOUT_CACHE)
        self.assertEqual(self.revoked_workloads(), {"first", "second"})
        self.assertEqual(self.cached_version(), before)

    def step_b_halt_has_the_warning_in_its_json(self):
        done = self.run_without_room("halt", "node/n2", "--json")
        self.assertEqual(json.loads(done.stdout)["nodes"], 3)
        self.assertRegex(json.loads(done.stderr)["warnings"][0], WITHOUT_CACHE)
        self.assertRegex(self.net.held("status"), r"halts:\s+- \{?node: n2")

    def step_c_nothing_is_signed_without_a_majority(self):
        before = self.held_version()
        self.net.w.localnet("stop", "n2", "c1")
        self.assertIn("nothing was revoked, because no majority", self.run_without_room("revoke", "third", code=4).stderr)
        self.assertEqual(self.held_version(), before)
        self.net.w.localnet("start", "n2", "c1")

    def step_d_the_signer_renews_and_applies_changes(self):
        with open(self.host.dir / "log", "w", encoding="utf-8") as log:
            copying = subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=log)  # it ends with the signer
        with copying.stdin:
            self.host.process = subprocess.Popen([*NO_ROOM, "signer", "--status", "30s"], env=self.host.env, stderr=copying.stdin)
        self.net.w.cleanups.callback(lambda: (self.host.kill(), copying.wait()))

        self.host.logs(wording.RENEWED_STATUS, 20)
        self.net.change(["revoke-device: third"]).post().sign()
        until(lambda: self.revoked_workloads() == {"first", "second", "third"}, 20, "the change is applied")
        self.net.change([self.net.next_text("roster")]).post().sign().wait(20)
        self.assertRegex(self.host.log(), WITHOUT_CACHE)
        self.assertRegex(self.status(), f"the signer {self.host.name} {wording.SIGNER_FAULT}: .*{WITHOUT_CACHE}")

    def status(self):
        return self.net.connected.person("roster").run("network", "status", code=None).out

    def step_e_it_writes_the_cache_when_there_is_room_again(self):
        resource.prlimit(self.host.process.pid, resource.RLIMIT_FSIZE, resource.getrlimit(resource.RLIMIT_FSIZE))
        until(lambda: wording.SIGNER_FAULT not in self.status(), 40, "the warning ends")
        self.host.stop()
        self.assertEqual(self.cached_version(), self.held_version())
        self.assertEqual(self.host.run("device", "list", "--offline").out.count("# revoked"), 3)


if __name__ == "__main__":
    unittest.main(verbosity=2)
