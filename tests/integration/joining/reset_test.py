#!/usr/bin/python3
# reset_test: a host joins with the default name and port, and starts over with `node reset`.
import json
import shutil
import subprocess
import unittest

import yaml

from founded import DOMAIN, Administered
from pkcs11_tokens import Token
from story import story
from world import BIN, PORT, execute

UNSHARE = ("unshare", "--map-root-user", "--uts")


class Defaults(unittest.TestCase):
    def setUp(self):
        if subprocess.run([*UNSHARE, "true"], check=False).returncode != 0:
            self.skipTest("setting a host name needs namespaces")
        self.w = self.enterContext(Administered("defaults", complete=False))

    def named(self, host_name, *words, code=0, **variables):
        """Runs a command on a machine with this host name."""
        w, host = self.w, host_name.lower().split(".")[0]
        w.hosts[host] = "operator.yaml"
        command = [*UNSHARE, "sh", "-c", 'hostname "$0" && exec "$@"', host_name, BIN / "enfilade", *words, "--dir", w.etc(host), "--json"]
        done = execute(command, w.env | {"ENFILADE_SYSFS": "/nonexistent"} | variables, 60)
        self.assertEqual(done.code, code, done.err)
        return done

    def fingerprint(self, *words, **variables):
        return json.loads(self.named(*words, "--wait=0", **variables).out)["fingerprint"]

    def test_the_short_forms_mean_the_same_as_the_long_ones(self):
        w, labels = self.w, ("--region", "r1", "--operator", "alice")
        found = self.named("C1.example.org", "network", "found", DOMAIN, "--address", w.address("c1"), *labels)
        self.assertEqual(json.loads(found.out)["fingerprint"], w.described["nodes"][0]["fingerprint"])

        join = ("node", "join", w.invitation, *labels, "--address")
        self.assertEqual(self.fingerprint("n1", *join, w.address("n1")), self.fingerprint("n1", "node", "join", "n1", w.invitation, *w.place("n1")))
        for address, port in (("[::1]", PORT), (f"{w.address('n1')}:7601", 7601)):
            self.fingerprint("n1", *join, address, "--listen", w.address("n1"))
            self.assertEqual(yaml.safe_load((w.etc("n1") / "node.yaml").read_text())["listen"], [f"{w.address('n1')}:{port}"])
        self.named("n2", *join, "::1", code=2)
        self.assertIn("give a NAME", self.named("localhost", *join, w.address("n2"), code=2).err)

        enroll, tcti = ("web-1", "enroll", w.invitation), w.tcti("web-1")
        with_tpm, key_only = self.fingerprint(*enroll, "--name=web-1", "--tcti", tcti), self.fingerprint(*enroll)
        self.assertNotEqual(with_tpm, key_only)
        self.assertEqual(self.fingerprint(*enroll, ENFILADE_TCTI=tcti), with_tpm)
        self.assertEqual(self.fingerprint(*enroll, "--name=web-1", ENFILADE_TCTI=tcti), with_tpm)
        self.assertEqual(self.fingerprint(*enroll, "--key-only", ENFILADE_TCTI=tcti), key_only)
        self.assertIn("give --name", self.named("localhost", "enroll", w.invitation, code=2).err)


@story
class Reset(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Administered("reset", complete=False)
        cls.addClassCleanup(cls.w.close)

    def left(self, host):
        return {path.name for path in self.w.etc(host).iterdir() if path.suffix not in (".log", ".pid")}

    def join(self, host, name, *options, code=0):
        return self.w.node(host, "join", name, self.w.invitation, *self.w.place(host), "--wait=0", *options, code=code)

    def refused(self, host, reason, *words):
        before = self.left(host) - {"fetched"}  # the temporary directory of a killed command
        self.assertIn(reason, self.w.node(host, "reset", *words, code=2).err)
        self.assertEqual(self.left(host), before)

    def step_1_a_mistyped_join_is_undone_without_a_question(self):
        w = self.w
        self.join("n1", "m1", "--role=config", "--status-key")
        self.assertIn("`enfilade node reset`", self.join("n1", "n1", code=2).err)
        self.refused("n1", "is m1", "n1")
        (w.etc("n1") / "device.key").write_text("of a workload on the same host")
        self.assertEqual([json.loads(w.node("n1", "reset", "--json").out)["changed"] for _ in range(2)], [True, False])
        self.assertEqual(self.left("n1"), {"device.key"})
        self.assertFalse(w.running("n1", "signer") or w.running("n1", "join"))

    def step_2_a_founder_starts_over_and_its_nodes_cannot_tell(self):
        w = self.w
        self.join("n2", "n2")
        self.assertIn("`enfilade node reset`", w.on("c1", "network", "found", "x", "--name=c1", *w.place("c1"), "--dir", w.etc("c1"), code=2).err)
        self.refused("c1", "founding key")
        w.node("c1", "reset", "c1")
        self.assertEqual(self.left("c1"), set())
        w.found()
        self.refused("n2", "cannot tell")
        w.node("n2", "reset", "n2")

    def step_3_an_interrupted_join_is_undone_but_other_directories_are_left_alone(self):
        w = self.w
        self.join("n3", "m3")
        (w.etc("n3") / "node.yaml").unlink()
        self.assertIn("`enfilade node reset`", self.join("n3", "n3", code=2).err)
        self.refused("n3", "cannot tell")
        w.node("n3", "reset", "m3")
        self.assertEqual(self.left("n3"), set())

        (w.etc("n9") / "documents").mkdir(parents=True)
        w.node("n9", "reset", "n9")
        self.assertEqual(self.left("n9"), {"documents"})

    def step_4_keys_stay_in_an_hsm_and_are_not_adopted(self):
        w, options = self.w, ("--vendor=nss", "--existing")
        token = Token("nss", w.dir / "hsm")
        token.begin()
        settings = json.loads(token.probe("--json", "--tag-profile", 2).out)["configuration"]
        empty = shutil.copytree(token.dir, w.dir / "empty-hsm")
        w.etc("n6").mkdir()
        shutil.copy(token.dir / "pin", w.etc("n6"))
        (w.etc("n6") / "tokend.yaml").write_text(f"enfilade: tokend/v1\nnetwork: {DOMAIN}\nnode: n6\nidentity: own.pem\nsocket: tokend.sock\n"
                                                 + settings.replace(str(token.dir / "pin"), "pin"))
        self.join("n6", "n6", *options)
        self.assertRegex(w.node("n6", "reset").out, "remain in the HSM:.* seal")
        self.assertEqual(self.left("n6"), {"tokend.yaml", "pin", "was-reset"})
        for words in (options, options[:1]):
            self.assertRegex(self.join("n6", "n6", *words, code=2).err, "node that was reset.* seal")

        shutil.rmtree(token.dir)
        empty.rename(token.dir)
        self.join("n6", "n6", *options)

    def step_5_a_node_of_the_roster_demands_its_name_and_keeps_the_record(self):
        w = self.w
        for node in ("n1", "n2", "n3", "n4", "n5"):
            w.join(node)
        w.interrupt("n5")  # it never learns that it was admitted
        w.kill("n6")
        w.connect_holders()
        w.enroll("web-1", tpm=False)
        w.first_change()
        self.refused("n5", "The roster has")
        self.refused("n6", "cannot tell")
        self.refused("n4", "No secret has a share on it")
        self.assertTrue(w.running("n4"))

        w.node("n4", "backup", "--plaintext", w.etc("n8"))
        self.refused("n8", "is a backup", "n4")
        record = (w.etc("n4") / "counts").read_bytes()
        w.node("n4", "reset", "n4")
        self.assertEqual(self.left("n4"), {"counts"})
        self.assertTrue((w.etc("n4") / "counts").read_bytes() == record)
        self.assertFalse(w.running("n4") or w.running("n4", "tokend"))
        self.join("n4", "n7")

    def step_6_the_host_of_a_moved_node_is_reused(self):
        w = self.w
        w.node("n3", "move", "--plaintext", w.dir / "moved")
        self.assertIn("`enfilade node reset`", self.join("n3", "n8", code=2).err)
        w.node("n3", "reset", "n3")
        self.assertEqual(self.left("n3"), {"counts"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
