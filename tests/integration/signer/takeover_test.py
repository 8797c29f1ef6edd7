#!/usr/bin/python3
# takeover_test: signers on several hosts, which are lost, restored from a backup, or replaced together with their key.
import hashlib
import re
import shutil
import signal
import unittest

import signers
import testnet
import wording
from signers import field
from story import story
from world import until


@story
class Takeover(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = net = signers.Net("takeover", devices=("web-1", "early", "late"))
        cls.addClassCleanup(net.w.close)
        cls.a = net.first
        cls.b, cls.c, cls.d = (signers.Host(net, name) for name in ("second", "third", "fourth"))

    def opens(self):
        self.assertEqual(self.net.w.run("open", "unlock", config="client").out, testnet.SECRET)

    def publish_status(self, host, version, part=None):
        text = re.sub(r"\nversion: \d+", f"\nversion: {version}", signers.text_of(self.net.held("status")), 1)
        parts = [part, f"enfilade: parts/v1\n{hashlib.sha256(part.encode()).hexdigest()}\n"] if part else []
        text += f"# more-in-parts: {hashlib.sha256(parts[1].encode()).hexdigest()}\n" if part else ""
        with self.net.line("n1") as line:
            self.assertEqual(set(line.publish(*parts, testnet.signer(host.dir / "key.pem", host.name)(text))), {"ok"})
        self.net.everywhere("status", lambda status: field(status, "version") == str(version))

    def step_a_a_second_host_stands_by_once_the_root_has_its_key(self):
        net, a, b = self.net, self.a, self.b
        a.start()
        b.start(says="not signing")
        net.change([net.root_with(a, b)]).post(readers=[b]).sign().wait()
        b.logs(f"standby: the lease is with {a.name}", 20)
        shutil.copytree(a.cache, a.dir / "backup")
        net.change(["revoke-device: early"]).post().sign()
        net.everywhere("status", lambda status: "early" in status)
        self.assertNotIn(wording.SIGNER_ACTIVE, b.log())

    def step_b_it_takes_over_when_the_first_is_lost(self):
        net = self.net
        self.a.kill()
        net.change(["revoke-device: late"]).post().sign()
        self.b.logs(wording.SIGNER_ACTIVE, 13)
        net.everywhere("status", lambda status: "late" in status and f"— {self.b.name} " in status)
        self.assertEqual(net.signer(), self.b.name)

    def step_c_a_restored_host_signs_only_after_it_has_caught_up(self):
        net, a = self.net, self.a
        self.b.stop()
        before = field(net.held("status"), "version")
        shutil.rmtree(a.cache)
        shutil.move(a.dir / "backup", a.cache)
        net.w.localnet("stop", "n2", "c1")
        a.start("--status", "1m", says="not signing: 1 of 3 nodes")
        self.assertEqual(field(net.held("status"), "version"), before)
        net.w.localnet("start", "n2", "c1")
        net.everywhere("status", lambda status: f"— {a.name} " in status and "early" in status and "late" in status, 20)
        a.stop()

    def step_d_a_busy_signer_still_counts_when_its_lease_has_expired(self):
        net, b = self.net, self.b
        b.start()
        b.process.send_signal(signal.SIGSTOP)
        until(lambda: net.signer() == net.signer("n2") == net.signer("c1") == "", 20, "the lease expires")
        change = net.change([net.next_text("inventory")]).post()
        sign = ("change", "sign", change.id, "--wait", "1s")
        self.assertIn("the signer service has not finished yet", net.connected.person("inventory").run(*sign, code=4).err)
        b.process.send_signal(signal.SIGCONT)
        change.wait()
        b.stop()

    def step_d_a_signer_with_a_wrong_clock_does_not_take_the_lease(self):
        self.b.start(says="differs from that of most nodes", env={"LD_PRELOAD": self.net.w.shifted["LD_PRELOAD"], "ENFILADE_SHIFT_S": "600"})
        self.assertEqual(self.net.signer(), "")
        self.b.stop()

    def step_e_a_new_key_applies_the_change_that_replaces_the_lost_ones(self):
        net, c = self.net, self.c
        self.publish_status(self.a, 5000000)  # the new key cannot start from 1, and the distance exceeds any ordinary gap
        c.start(says="not signing")
        change = net.change([net.root_with(c)]).post(readers=[c]).sign()

        def is_applied():
            self.opens()
            return "applied step" in c.log()
        until(is_applied, 20, "the new key applies the change")
        change.wait()
        c.logs(f"{wording.SIGNER_ACTIVE} {c.name}")
        self.assertTrue(all(word in net.held("status") for word in ("early", "late", f"— {c.name} ")))
        self.opens()

    def step_f_a_new_key_replaces_one_that_holds_the_lease(self):
        net, d = self.net, self.d
        d.start(says="not signing")
        net.change([net.root_with(d)]).post(readers=[d]).sign().wait(20)
        d.logs(f"{wording.SIGNER_ACTIVE} {d.name}")
        self.c.logs("not signing")
        self.opens()

    def step_g_a_new_root_ends_a_thiefs_use_of_all_version_numbers(self):
        net, w, e = self.net, self.net.w, signers.Host(self.net, "fifth")
        self.d.stop()
        self.publish_status(self.d, 2 ** 63 - 3, "enfilade: part/v1\nrevoked: 0/1\ndevice in-a-part\n")
        change = net.change([net.root_with(e)]).post(readers=[e]).sign()
        self.assertIn("used up the version numbers", e.run("change", "apply", change.id, code=4).err)
        e = signers.Host(net, "sixth")  # it has never seen the last status, whose key the next root removes
        e.start(says="not signing")
        (w.dir / "next-root").write_text(net.root_with(e))
        for holder in ("root-a", "root-b"):
            net.connected.person(holder).run("document", "sign", "--allow-outage", w.dir / "next-root")
        e.logs(wording.RENEWED_STATUS)
        self.assertTrue(all(word in net.held("status") for word in ("early", "late", "more-in-parts", f"— {e.name} ")))
        self.opens()


class SlowNode(unittest.TestCase):
    def test_the_signer_keeps_its_lease(self):
        """Each change would leave the secret to the frozen n2. The signer waits five seconds for that node, once for all changes."""
        net = signers.Net("slow-node")
        self.addCleanup(net.w.close)
        for _ in range(4):
            net.change([re.sub(r"(?m)^  - name: n1\n(    .*\n)+", "", net.next_text("roster"))]).post().sign()
        net.w.freeze([net.w.pid("n2")])
        self.addCleanup(net.w.thaw, [net.w.pid("n2")])
        net.first.start()
        until(lambda: net.signer() == net.first.name, 30, "the signer has the lease")

        holders = set()
        until(lambda: holders.add(net.signer()) or "would close versions" in net.first.log(), 30, "the signer has tried all changes")
        self.assertNotIn("", holders)


if __name__ == "__main__":
    unittest.main(verbosity=2)
