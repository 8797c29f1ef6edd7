#!/usr/bin/python3
# token_test: `enfilade-tokend rotate` and `destroy` lose no key when they are killed, or find what an interrupted run has left in an HSM.
import shutil
import signal
import unittest

import yaml

import testnet
import world
from key_rotation import StolenToken

OLD, NEW = {"kem", "seal", "peer"}, {"kem-2", "seal-2", "peer-2"}


class Token(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = testnet.Network("sets", 1, config_server=False, mirrors=False, rules=testnet.stages(testnet.stage("gate")), sealed_to=())
        cls.addClassCleanup(cls.w.close)
        cls.etc, cls.out = cls.w.net / "nodes/n1", cls.w.dir / "out"
        cls.first = yaml.safe_load((cls.etc / "public.yaml").read_text())
        shutil.copytree(cls.etc / "tokens", cls.w.dir / "one-set")

    def setUp(self):
        self.put_back("one-set")

    def put_back(self, name):
        shutil.rmtree(self.etc / "tokens")
        shutil.copytree(self.w.dir / name, self.etc / "tokens")

    def tokend(self, *words, prefix=()):
        shutil.rmtree(self.out, ignore_errors=True)
        return world.execute([*prefix, world.BIN / "enfilade-tokend", *words, "--config", self.etc / "tokend.yaml", "--out", self.out], self.w.env)

    def succeeds(self, *words):
        done = self.tokend(*words)
        self.assertEqual(done.code, 0, done.err)
        return yaml.safe_load((self.out / "public.yaml").read_text())

    def copy(self):
        shutil.rmtree(self.w.dir / "copy", ignore_errors=True)
        return StolenToken(self.etc, self.w.dir / "copy")

    def delete(self, label, kind="privkey"):
        token = self.copy()
        token.tool("--delete-object", "--type", kind, "--label", label)
        self.put_back("copy/tokens")

    def kill_at_each_step(self, start, words, check):
        """The steps are the exchange of the token's directory, the removal of the old one, and the writing of the result."""
        kills = 0
        for call in ("renameat2", "rmdir", "connect", "rename"):
            for when in (1, 2):
                self.put_back(start)
                strace = ["strace", "-o", "/dev/null", "-e", f"trace={call}", "-e", f"inject={call}:signal=KILL:when={when}"]
                done = self.tokend(*words, prefix=strace)
                if done.code == 0:
                    break
                self.assertEqual(done.code, -signal.SIGKILL, done.err)
                check(set(self.copy().keys()), self.succeeds(*words))
                self.assertEqual([path.name for path in self.etc.glob("tokens*")], ["tokens"])
                kills += 1
        self.assertGreaterEqual(kills, 4)

    def test_rotate_is_killed(self):
        def check(left, public):
            self.assertIn(left, (OLD, OLD | NEW))
            self.assertEqual(public["seal"], self.first["seal"])
            self.assertEqual(set(self.copy().keys()), OLD | NEW)
        self.kill_at_each_step("one-set", ["rotate"], check)

    def test_destroy_is_killed(self):
        kept = self.succeeds("rotate")["next_seal"]
        shutil.copytree(self.etc / "tokens", self.w.dir / "two-sets")

        def check(left, public):
            self.assertIn(left, (OLD | NEW, NEW))
            self.assertEqual(public["seal"], kept)
            self.assertEqual(set(self.copy().keys()), NEW)
        self.kill_at_each_step("two-sets", ["destroy", "--keep", kept], check)

    def test_an_incomplete_new_set_is_completed_and_is_no_successor(self):
        kept = self.succeeds("rotate")["next_seal"]
        self.delete("peer-2")
        self.assertIn("nothing was destroyed", self.tokend("destroy", "--keep", kept).err)
        self.assertEqual(self.succeeds("rotate")["next_seal"], kept)
        self.assertEqual(set(self.copy().keys()), OLD | NEW)

    def test_a_half_destroyed_set_is_finished_first(self):
        kept = self.succeeds("rotate")["next_seal"]
        self.delete("kem")
        self.assertIn("was interrupted", self.tokend("rotate").err)
        self.succeeds("destroy", "--keep", kept)
        self.assertEqual(set(self.copy().keys()), NEW)

    def test_only_the_newest_key_can_be_kept(self):
        self.succeeds("rotate")
        for keep in (self.first["seal"], self.first["kem"], "nonsense"):
            self.assertEqual(self.tokend("destroy", "--keep", keep).code, 2)
        self.assertEqual(set(self.copy().keys()), OLD | NEW)

    def test_nothing_is_destroyed_if_a_new_key_does_not_work(self):
        """The public half of kem-2 is replaced by that of another key."""
        kept = self.succeeds("rotate")["next_seal"]
        self.delete("kem-2", "pubkey")
        token = self.copy()
        token.tool("--read-object", "--type", "pubkey", "--label", "kem", "-o", self.w.dir / "other.der")
        token.tool("--write-object", self.w.dir / "other.der", "--type", "pubkey", "--label", "kem-2")
        self.put_back("copy/tokens")
        self.assertIn("the new ones do not work", self.tokend("destroy", "--keep", kept).err)
        self.assertEqual(set(self.copy().keys()), OLD | NEW)


if __name__ == "__main__":
    unittest.main(verbosity=2)
