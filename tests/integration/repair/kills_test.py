#!/usr/bin/python3
# kills_test: the command, a member or the successor is killed at each step of a repair, and no secret is lost.
import subprocess
import unittest

import logins
import metered_token
import repairs
import rosters
import testnet
import world
from story import story

SLOW = metered_token.Model({"DeriveKey.ecdh": 100}, False)  # each step with a share takes long enough to be interrupted
MEMBER, SUCCESSOR = "n2", "n4"
KILLS = 8  # a node and the command, at each of four steps


@story
class Kills(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        rules = repairs.ALLOWED + testnet.stages(testnet.stage("vault", need=2))
        cls.w = w = testnet.Network("repair-kills", 4, mirrors=False, rules=rules, sealed_to=())
        cls.addClassCleanup(w.close)
        cls.meters = {node: metered_token.attach(w, node) for node in (MEMBER, SUCCESSOR)}
        w.localnet("start")

    def seal(self, name, members):
        self.w.add_secret(name, operation="unlock")
        self.w.seal(name=name, to=[f"vault:2:{members}"], out=self.w.dir / f"{name}.note")
        return self.w.dir / f"{name}.note"

    def opens(self, name):
        self.assertEqual(self.w.run("open", name, config="client").out, testnet.SECRET)

    def kill_at(self, progress, victim, words):
        """Without a victim, the command itself is killed."""
        for meter in self.meters.values():
            meter.slow_down(SLOW)
        before = progress()
        with subprocess.Popen([world.BIN / "enfilade", *words], env=self.w.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as command:
            try:
                world.until(lambda: progress() > before, 10, "the repair reaches the step")
                if victim:
                    self.w.localnet("kill", victim)
                    command.wait(world.LONG_S)
            finally:
                command.kill()
        for meter in self.meters.values():
            meter.slow_down(metered_token.INSTANT)
        if victim:
            self.w.localnet("start", victim)

    def interrupt_each_step(self, envelopes, replaced):
        words = "repair", "--network", self.w.net, "--replace", f"{replaced}={SUCCESSOR}", "--json"
        steps = ((MEMBER, lambda: self.w.log(MEMBER).count("repair=agreed")),
                 (MEMBER, lambda: self.meters[MEMBER].calls().count("DeriveKey.ecdh")),
                 (SUCCESSOR, lambda: self.meters[SUCCESSOR].calls().count("DeriveKey.ecdh")),
                 (SUCCESSOR, lambda: self.w.log(SUCCESSOR).count("repair=accepted")))
        kills = [(progress, victim) for node, progress in steps for victim in (node, None)]
        for file, (progress, victim) in zip(envelopes, kills, strict=True):
            for node in ("c1", "n1", MEMBER, SUCCESSOR):
                with logins.Line(self.w, node) as line:
                    line.log_in(logins.key_of(self.w, "status"))
                    self.assertEqual(line.publish(file.read_bytes()), ["ok"])
            self.kill_at(progress, victim, words)
            self.opens(file.stem)
            self.w.run(*words)
        self.assertEqual(repairs.report(self.w.run(*words, "--dry-run"))["repaired"], 0)

    def step_1_while_a_share_moves(self):
        names = [f"moved{i}" for i in range(KILLS)]
        self.interrupt_each_step([self.seal(name, f"n1,{MEMBER}") for name in names], MEMBER)

    def step_2_while_a_share_is_rebuilt(self):
        envelopes = [self.seal(f"rebuilt{i}", f"n1,{MEMBER},n3") for i in range(KILLS)]
        self.w.localnet("kill", "n3")
        rosters.remove(self.w, "n3")
        self.interrupt_each_step(envelopes, "n3")

    def step_3_every_secret_opens_with_the_successors_share(self):
        self.w.localnet("kill", MEMBER)
        for name in self.w.secrets.keys() - {"unlock"}:
            self.opens(name)


if __name__ == "__main__":
    unittest.main()
