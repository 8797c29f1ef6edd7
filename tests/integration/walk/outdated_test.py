#!/usr/bin/python3
# outdated_test: a change reaches the nodes after the workload has fetched its documents, and the secret still opens.
"""The workload has the valid documents from before the change and no configuration server, so only a member's refusal can tell it."""
import re
import shutil
import signal
import unittest

import quote_hook
import testnet
import world
import yaml


def roster_text(w):
    return (w.served / "roster.note").read_text().split("\n\n")[0] + "\n"


def publish_roster(w, first_text, version):
    path = w.dir / "roster.next"
    path.write_text(first_text.replace("\nversion: 1\n", f"\nversion: {version}\n"))
    w.sign(path, "roster")
    w.publish(path)
    w.new_status()


def remove_from_roster(w, node="n2"):
    publish_roster(w, re.sub(rf"(?m)^  - name: {node}\n(?:    .*\n)*", "", roster_text(w)), 2)


def revoke(w):
    w.new_status("--revoke-node", "n2")


def change_policy(w):
    w.publish_next_policy(testnet.gate_and_final(final=testnet.all_of(testnet.ENROLLED)))
    w.new_status()


class Outdated(unittest.TestCase):
    def open_after(self, change):
        with testnet.Network("outdated", mirrors=False) as w:
            shutil.copytree(w.served, w.dir / "before", ignore=shutil.ignore_patterns("*.chain"))
            config = yaml.safe_load(w.config().read_text())
            config |= {"documents": str(w.dir / "before"), "state": str(w.dir / "state"), "config_servers": [], "spread": "no"}
            w.config("behind").write_text(yaml.safe_dump(config, width=1000))
            change(w)
            w.localnet("start", "c1", "n1", "n3")
            return w.enfilade("open", "unlock", config="behind")

    def assert_opens_after_a_refusal(self, change):
        done = self.open_after(change)
        self.assertEqual((done.code, done.out), (0, testnet.SECRET), done.err)
        self.assertIn("stage gate: n1: ", done.err)

    def test_a_member_has_left_the_roster(self):
        self.assert_opens_after_a_refusal(remove_from_roster)

    def test_a_member_is_revoked(self):
        self.assert_opens_after_a_refusal(revoke)

    def test_the_policy_has_a_new_version(self):
        self.assert_opens_after_a_refusal(change_policy)

    def test_a_new_mirror_raises_the_quorum_between_two_stages(self):
        """The gate's receipt has two cosignatures. With a fifth node, the final stage demands three."""
        rules = testnet.gate_and_final(final=testnet.all_of(testnet.ENROLLED, testnet.pcr(14, "00" * 32)), audit="confirmed")
        with testnet.Network("overtaken", 5, tpm=True, rules=rules) as w, quote_hook.Relay(w) as tpm:
            running, all_five = ("c1", "n1", "n2", "n3", "n4"), roster_text(w)
            remove_from_roster(w, "n5")
            w.make_patient()
            w.config("hooked").write_text(w.config().read_text().replace(w.tcti, tpm.tcti))
            w.localnet("start", *running)

            def add_mirror():
                tpm.on_quote = lambda: None
                publish_roster(w, all_five, 3)
                w.signal_all([w.pid(node) for node in running], signal.SIGHUP)
                world.until(lambda: w.has_status(w.status()["n3"]), 60, "n3 has the new roster")
            tpm.on_quote = add_mirror
            done = w.enfilade("open", "unlock", config="hooked")
            self.assertEqual((done.code, done.out), (0, testnet.SECRET), done.err)
            self.assertIn("stage final: n3: refused: older than the current version", done.err)

    def test_a_refusal_that_the_change_does_not_explain_is_final(self):
        done = self.open_after(lambda w: w.new_status("--revoke-device", "web-1"))
        self.assertEqual((done.code, done.err.count("enfilade: stage gate: n1: refused")), (3, 1), done.err)


if __name__ == "__main__":
    unittest.main(verbosity=2)
