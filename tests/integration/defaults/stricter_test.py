#!/usr/bin/python3
# stricter_test: a workload's TPM and PCRs are demanded once it has enrolled them, and a removed workload weakens no policy.
import json
import re
import shutil
import unittest

import adding
from three_people import ThreePeople
from wording import WEAKER_HEADING
from world import until

SIGNERS = ("alice", "carol")
NODES = ("n1", "n2", "n3", "n4", "n5")


def section(description, heading):
    return description.partition(f"\n{heading}\n")[2].partition("\n\n")[0]


class Stricter(unittest.TestCase):
    """Each case has its own prefixes. Those of setUpClass are from before the fifth node, so they can be fitted."""

    @classmethod
    def setUpClass(cls):
        cls.w = w = ThreePeople("stricter")
        cls.addClassCleanup(w.close)
        for name in ("soft", "gone", "halted"):
            w.enroll(name, tpm=False)
            cls.new_prefix(f"{name}/", f"--workloads web-1,{name} --weaker-evidence {name}", name)
        w.places["n5"] = w.places["n2"][:4]
        w.join("n5")
        cls.agree("add --nodes n5=bob", "n5")

    @classmethod
    def agree(cls, command, lines=""):
        """Returns what the proposer has read."""
        return adding.agree(cls.w, SIGNERS, command, lines)[0]

    @classmethod
    def put(cls, name):
        cls.w.on("carol", "secret", "put", name, stdin=f"value of {name}".encode())

    @classmethod
    def new_prefix(cls, prefix, options, lines=""):
        cls.agree(f"add --team {prefix}=carol --for {prefix} {options}", lines)
        cls.put(f"{prefix}db")

    def plan(self, *arguments):
        """Returns what the first signer has read."""
        w = self.w
        change = json.loads(w.on("carol", "plan", *arguments, "--json").out)["id"]
        read = [w.on(who, "change", "sign", change).out for who in SIGNERS]
        w.settle()
        return read[0]

    def learn_owners(self, *workloads):
        for name in workloads:
            self.w.on(name, "enroll", "--dir", self.w.etc(name))

    def copy_key(self, workload):
        """Returns the name of a machine that has the workload's files as they are now."""
        w, thief = self.w, f"copy-of-{workload}"
        shutil.copytree(w.etc(workload), w.etc(thief))
        w.hosts[thief] = "client.yaml"
        config = w.etc(thief) / "client.yaml"
        config.write_text(config.read_text().replace(str(w.etc(workload)), str(w.etc(thief))))
        return thief

    def opens(self, machine, *names):
        """Only a refusal by the nodes counts as no."""
        results = [self.w.on(machine, "secret", "get", name, code=None) for name in names]
        for name, result in zip(names, results):
            self.assertIn((result.code, result.out), ((0, f"value of {name}"), (3, "")), result.err)
        return [result.code == 0 for result in results]

    def shown(self, name):
        return json.loads(self.w.on("carol", "secret", "show", name, "--json", code=None).out)

    def without_evidence(self, workload):
        """Returns the states of the findings that name it."""
        rows = json.loads(self.w.on("alice", "network", "status", "--json", code=None).out)["findings"]
        return [row["state"] for row in rows if row["name"] == "workload-without-evidence" and row["text"].startswith(f"{workload} ")]

    def tokend(self, node):
        return json.loads(self.w.node(node, "tpm-check", "--json").out)

    def assert_listed(self, name, expected):
        """Each tokend's list and `secret show` agree about the policy of this secret."""
        shown = self.shown(name)

        def listed(node):
            row = next((row for row in self.tokend(node)["policies"] if row["name"] == shown["policy"]), {"state": "absent"})
            return sorted(key["workload"] for key in row["keys"]) if row["state"] == "checked" else row["state"]

        self.assertEqual(shown["tpm_check"]["policy_checked"], expected != "unchecked")
        for node in NODES:
            until(lambda node=node: listed(node) == expected, 10, f"{node} lists {expected}")

    def test_a_copied_key_opens_nothing_once_the_tpm_is_enrolled(self):
        names = ("soft/db", "soft/new", "other/db")
        self.new_prefix("other/", "--workloads web-1,soft --weaker-evidence soft")
        self.agree("add --fit soft/")
        self.put("soft/new")
        self.learn_owners("soft", "web-1")
        thief = self.copy_key("soft")
        self.assertEqual(self.opens(thief, *names), [True, True, True])

        self.w.enroll("soft")
        read = self.agree("add --workloads soft --for soft/", "soft")
        self.assertEqual(self.opens(thief, *names), [False, False, True])
        self.assertEqual(self.opens("soft", *names) + self.opens("web-1", *names), [True] * 6)
        self.assertIn("initramfs", section(read, "Warnings"))
        self.assertNotIn("policy", section(read, WEAKER_HEADING).lower())
        self.assert_listed("soft/db", ["soft", "web-1"])
        self.assertEqual(self.without_evidence("soft"), ["warning"])

        advice, = re.findall(r"`enfilade (add --workloads soft\S* --for other/)`", read)
        self.agree(advice)
        self.assertEqual(self.opens(thief, "other/db") + self.opens("soft", "other/db"), [False, True])
        self.assertEqual(self.without_evidence("soft"), [])

    def test_lifting_the_halt_of_an_old_policy_brings_no_copied_key_back(self):
        w, old = self.w, self.shown("halted/db")["policy"]
        thief = self.copy_key("halted")
        self.assertEqual(self.opens(thief, "halted/db"), [True])
        self.agree("add --fit halted/")
        w.on("c1", "halt", f"policy/{old}", code=2)  # It says that the fitted policy stays open.
        w.settle()

        w.enroll("halted")
        self.agree("add --workloads halted --for halted/", "halted")
        self.plan("--lift-halt", f"policy/{old}")
        self.assertEqual(self.opens(thief, "halted/db") + self.opens("halted", "halted/db"), [False, True])

    def test_another_kernel_opens_nothing_once_its_pcr_is_enrolled(self):
        w, command = self.w, "add --workloads boot --for boot/"
        w.enroll("boot", "--pcrs", "7")
        self.new_prefix("boot/", "--workloads boot", "boot")
        w.enroll("boot", "--pcrs", "4,7")
        for who in SIGNERS:
            adding.run(w, who, command, "boot")
        w.settle()
        self.assertIn("nothing to sign", adding.run(w, "bob", command, "boot").out)

        self.assertEqual(self.opens("boot", "boot/db"), [True])
        w.tool("deploy/examples/tpm", "measure", w.home("boot") / "tpm", 4, "cd" * 32)
        self.assertEqual(self.opens("boot", "boot/db"), [False])

    def test_a_pattern_that_would_keep_the_copied_key_working_is_refused(self):
        w, command = self.w, "add --workloads lax-1 --for star/"

        def rename(old, new):
            exported = w.home("carol") / f"from-{old}"
            exported.mkdir()
            w.on("carol", "plan", "--export", exported / "network.yaml")
            policy = exported / f"policies/{self.shown('star/db')['policy']}.yaml"
            policy.write_text(re.sub(rf'"?{re.escape(old)}"?', f'"{new}"', policy.read_text()))
            self.plan(exported / "network.yaml")

        w.enroll("lax-1", tpm=False)
        self.new_prefix("star/", "--workloads lax-1 --weaker-evidence lax-1", "lax-1")
        rename("lax-1", "lax-*")
        thief = self.copy_key("lax-1")
        self.assertEqual(self.opens(thief, "star/db"), [True])

        w.enroll("lax-1")
        self.assertIn("lax-*", adding.run(w, "alice", command, "lax-1", code=2).err)
        w.interrupt("lax-1")

        rename("lax-*", "lax-1")
        w.enroll("lax-1")
        self.agree(command, "lax-1")
        self.assertEqual(self.opens(thief, "star/db") + self.opens("lax-1", "star/db"), [False, True])

    def test_a_removed_workload_leaves_its_policy_checked(self):
        self.assert_listed("gone/db", "unchecked")
        self.agree("remove gone")
        self.assert_listed("gone/db", ["web-1"])
        self.assertEqual(self.without_evidence("gone"), [])

        self.agree("add --fit gone/")
        self.put("gone/new")
        read = self.plan("--lift-revocation", "workload/gone")
        self.assertEqual(self.opens("gone", "gone/db", "gone/new"), [True, False])
        self.assertIn("The TPM check no longer protects", section(read, WEAKER_HEADING))
        self.assert_listed("gone/db", "unchecked")
        self.assert_listed("gone/new", ["web-1"])
        self.assertEqual(self.without_evidence("gone"), ["ok"])

        advice, = re.findall(r"`enfilade (add --workloads gone .*?)`", read)
        self.assertIn("--weaker-evidence gone", adding.run(self.w, "alice", advice, code=2).err)
        self.agree(f"{advice} --weaker-evidence gone")
        self.learn_owners("web-1")
        self.assertEqual(self.opens("gone", "gone/new") + self.opens("web-1", "gone/db", "gone/new"), [True] * 3)

    def test_a_reused_name_inherits_no_exception(self):
        w, command = self.w, "add --workloads again --for again/"
        w.enroll("again", tpm=False)
        self.new_prefix("again/", "--workloads web-1,again --weaker-evidence again", "again")
        self.agree("remove again")
        self.plan("--drop-revoked", "again")
        shutil.rmtree(w.etc("again"))

        w.enroll("again", tpm=False)
        adding.run(w, "alice", command, "again", code=2)
        self.assert_listed("again/db", ["web-1"])

        self.agree(f"{command} --weaker-evidence again", "again")
        self.assertEqual(self.opens("again", "again/db"), [True])
        self.assert_listed("again/db", "unchecked")


if __name__ == "__main__":
    unittest.main()
