#!/usr/bin/python3
# apply_test: `change apply` is killed or paused between its messages, while another host applies a conflicting change.
import itertools
import os
import signal
import unittest

import signers
import testnet
import wording
import world
from signers import text_of

STRIDE = 1 if os.environ.get("ENFILADE_LONG") == "ON" else 5  # not a multiple of the number of nodes


class Apply(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = net = signers.Net("apply", devices=("web-1", "lost", "gone"))
        cls.addClassCleanup(net.w.close)
        cls.a, cls.b = net.first, signers.Host(net, "second")
        net.apply_by_hand(cls.a, [net.root_with(cls.a, cls.b)])
        net.everywhere("root", lambda root: cls.b.name in root)

    def interrupted(self, change, at, number):
        shim = os.environ.get("ENFILADE_INTERRUPT", str(world.SHIMS / "libinterrupt.so"))
        return self.a.spawn("change", "apply", change.id, env={"LD_PRELOAD": shim, "ENFILADE_INTERRUPT_AT": str(at),
                                                               "ENFILADE_INTERRUPT_SIGNAL": str(int(number))})

    def forget(self, *changes):
        """Keeps the list of pending changes short."""
        for node in self.net.w.entries:
            with self.net.line(node, "status") as line:
                for change in changes:
                    for item in line.get("ItemsGet", {"prefix": f"change/{change.id}"}, "Items")["items"]:
                        line.get("ItemDelete", {"topic": item["topic"], "hash": item["hash"]}, "Posted")

    def opens(self):
        self.assertEqual(self.net.w.run("open", "unlock", config="client").out, testnet.SECRET)

    def test_a_killed_run_is_finished_by_another_host(self):
        net, states = self.net, set()
        for at in itertools.count(4, 2 * STRIDE - STRIDE // 2):
            first, second = net.next_text("inventory"), net.next_text("policy")
            change = net.change([first], [second]).post().sign()
            code = self.interrupted(change, at, signal.SIGKILL).wait(world.LONG_S)
            states.add((text_of(net.held("inventory")) == first, text_of(net.held("policy")) == second))
            self.opens()
            self.assertIn(wording.IS_APPLIED, self.b.run("change", "apply", change.id).out)
            change.wait()
            self.forget(change)
            if code != -signal.SIGKILL:
                break
        self.assertEqual(code, 0, self.a.log())
        self.assertEqual(states, {(False, False), (True, False), (True, True)})

    def test_of_two_changes_one_is_applied_wherever_the_first_host_pauses(self):
        net, winners = self.net, set()
        for at in itertools.count(4, STRIDE):
            changes = [net.change([net.next_text("inventory")]).post().sign() for _ in range(2)]
            process = self.interrupted(changes[0], at, signal.SIGSTOP)
            is_paused = os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT).si_code == os.CLD_STOPPED
            second = self.b.run("change", "apply", changes[1].id, "--wait", "1s", code=None)
            process.send_signal(signal.SIGCONT)
            codes = [process.wait(world.LONG_S), second.code]
            self.assertEqual(codes.count(0), 1, f"paused at {at}: {self.a.log()}{second.err}")
            winner = changes[codes.index(0)]
            winner.wait()
            self.assertEqual({text_of(net.held("inventory", node)) for node in net.w.entries}, {winner.documents[0]})
            self.assertNotIn(wording.ACCEPTED_EARLIER, self.a.log() + second.err, "the nodes were sent both changes")
            winners.add((codes.index(0), "must be finished first" in second.err))
            self.forget(*changes)
            if not is_paused:
                break
        self.assertEqual(winners, {(1, False), (0, True), (0, False)})

    def test_what_may_not_be_applied(self):
        net = self.net
        change = net.change([net.next_text("roster"), "revoke-device: lost"]).post().sign("roster")
        self.assertIn("inventory role", self.a.run("change", "apply", change.id, code=2).err)
        self.assertIn("no change is ready", self.a.run("change", "apply", code=2).err)
        change.sign("inventory")
        self.assertIn("status keys", self.a.run("change", "apply", change.id, "--key", net.w.key_file("roster"), code=2).err)
        change.cancel()
        self.assertIn("was cancelled", self.a.run("change", "apply", change.id, code=2).err)
        self.assertNotIn("lost", net.held("status"))
        self.forget(change)

    def test_a_forged_claim_blocks_nothing(self):
        net = self.net
        decoy = net.change([net.next_text("roster")]).post().sign()
        claim = f"enfilade: change-claim/v1\nnetwork: {net.w.domain}\nchange: {decoy.hash}\nstep: 1\nstatus: 999999\ntime: 2026-01-01T00:00:00Z\n"
        net.put(f"change/{decoy.id}/progress", testnet.signer(net.w.key_file("roster"), "status")(claim))
        net.apply_by_hand(self.a, ["revoke-device: gone"])
        net.everywhere("status", lambda status: "gone" in status)
        net.put(f"change/{decoy.id}/progress", testnet.signer(net.w.key_file("status"), "status")(claim))
        other = net.change([net.next_text("inventory")]).post().sign()
        self.assertIn("must be finished first", self.a.run("change", "apply", other.id, "--wait", "1s", code=4).err)
        decoy.cancel()  # the claim is older than ten minutes
        self.a.run("change", "apply", other.id)
        other.wait()
        self.forget(decoy, other)


if __name__ == "__main__":
    unittest.main(verbosity=2)
