#!/usr/bin/python3
# fleet_test: follows fleets.md with 20 machines at once, revokes some of them, and rotates and removes the key.
import concurrent.futures
import json
import os
import re
import shutil
import unittest

import yaml

import adding
import fleets
import following
import founded
import quote_hook
import world
from finding_names import findings_named
from story import story
from three_people import ThreePeople

SECRET, VALUE = "web/db", "open sesame"
MACHINE_COUNT = 3 if "ENFILADE_MUTANT" in os.environ else 20
GOOGLE_ROOT = "594759594b9b61524f6c8ef668f7177f7b9066bc0674f2f49fe9e052be78beb2"
HOLDER = "the holder of the fleet's provisioning key"
ANYBODY = "anybody who can connect"


def each(function, items):
    with concurrent.futures.ThreadPoolExecutor(len(items)) as threads:
        return list(threads.map(function, items))


def advice_in(text):
    return re.findall("`([^`]+)`", text)[-1]


class Case(unittest.TestCase):
    @classmethod
    def make_fleet(cls, w):
        cls.w = cls.enterClassContext(w)
        cls.fleet = fleets.Fleet(fleets.OnLoopback(w))
        cls.fleet.sign_once()
        w.on("alice", "secret", "put", SECRET, stdin=VALUE.encode())

    def admit_new(self, machine, *key, **how):
        return self.fleet.admit(self.fleet.hosts.boot(machine), *key, **how)

    def assert_opens(self, machine, *options):
        self.assertEqual(self.w.on(machine, "secret", "get", SECRET, *options).out, VALUE)

    def refusal(self, machine, *options, secret=SECRET):
        return self.w.on(machine, "secret", "get", secret, "--json", *options, code=3).error

    def revoke(self, name, code=0):
        [(host, line)] = fleets.REVOKE
        return self.fleet.run(host, line.replace("web-7.525544ad73df", name), code)

    def status(self, who="alice"):
        return json.loads(self.w.on(who, "network", "status", "--json", code=None).out)


@story
class Fleet(Case):
    """The network has four operators, so each walk has two stages."""

    @classmethod
    def setUpClass(cls):
        cls.make_fleet(following.AuditedTwoStages("fleet"))
        cls.w.on("frank", "secret", "put", "shop/db", stdin=b"shop")
        cls.w.on("web-1", "enroll", "--dir", cls.w.etc("web-1"), "--tcti", cls.w.tcti("web-1"))  # it learns the owner of web/
        cls.names = {}

    def plan_edit(self, edit, code=2):
        """Plans a policy in which `edit` has changed the conditions of each stage."""
        self.fleet.export()
        [file] = [file for file in (self.w.home("alice") / "policies").iterdir() if "ak_roots" in file.read_text()]
        policy = yaml.safe_load(file.read_text())
        for stage in policy["stages"]:
            edit(stage["factors"]["all"])
        file.write_text(yaml.safe_dump(policy, sort_keys=False, width=1000))
        return self.w.on("alice", "plan", "--dry-run", code=code)

    def warnings(self, name, who="alice"):
        return " ".join(row["text"] for row in findings_named(self.status(who), name))

    def step_1_signers_and_owners_read_who_can_open(self):
        key = self.fleet.fingerprints["fleet-1"]
        for who in ("alice", "bob"):
            said = " ".join(self.fleet.said[who].split())
            self.assertIn(f"The holder of the provisioning key {key} and each machine that it has certified can now open web/", said)
            self.assertIn("The TPM check no longer protects any secret of policy", said)
            self.assertNotIn(ANYBODY, said)
            self.assertNotRegex(said, "web-1 (can|may)")

        shown = self.w.on("alice", "secret", "show", SECRET).out
        self.assertIn(key, shown)
        self.assertNotIn("web-1", shown)
        linted = self.fleet.run("alice", "enfilade policy lint policies/alice.yaml 2>&1").out
        for said in (shown, linted, self.w.on("alice", "network", "status").out):
            self.assertIn(HOLDER, said.replace("The holder", "the holder"))
            self.assertNotIn(ANYBODY, said.lower())
        self.assertEqual((self.fleet.hosts.directory / "fleet-1.key").stat().st_mode & 0o77, 0)

    def step_2_machines_join_and_open_at_once_without_a_change(self):
        def first_boot(machine):
            self.names[machine] = self.fleet.admit(machine)
            self.assert_opens(machine)

        before = self.w.on("alice", "plan", "--export").out
        each(first_boot, [self.fleet.hosts.boot(f"vm-{number}") for number in range(1, MACHINE_COUNT + 1)])
        self.assertEqual(self.w.on("alice", "plan", "--export").out, before)

    def step_3_the_audit_and_the_feed_name_each_machine(self):
        report = self.w.on("alice", "audit", "report", "--secret", SECRET).out
        self.assertEqual([name for name in self.names.values() if name not in report], [])
        grants = following.select(following.once(self.w, "--since", "1h"), event="grant", secret=SECRET)
        self.assertEqual({event["subject"] for event in grants}, set(self.names.values()))

        name = self.names["vm-1"]
        for option in ("--subject", "--workload"):
            asked = ("audit", "report", "--json", option)
            self.assertEqual({row["subject"] for row in json.loads(self.w.on("alice", *asked, name).out)}, {name})
            self.assertEqual(json.loads(self.w.on("alice", *asked, name, "--since", "2200-01-01").out), [], "only the logs know it")
            self.w.on("alice", *asked, name[:-1] + ("1" if name[-1] == "0" else "0"), code=2)

    def step_4_a_machine_takes_no_enrolled_name_and_no_other_prefix(self):
        self.admit_new("impostor", host_name="WEB-1.example.net")
        self.assert_opens("impostor")
        grants = following.select(following.once(self.w, "--since", "1h"), event="grant", secret=SECRET)
        self.assertRegex(grants[-1]["subject"], r"^web-1\.[0-9a-f]{12}$")
        self.assertNotEqual(self.w.on("impostor", "secret", "get", "shop/db", code=None).code, 0)
        self.assertEqual(self.refusal("web-1"), "evidence")

    def step_5_a_copied_disk_and_another_key_open_nothing(self):
        w, thief = self.w, self.fleet.hosts.boot("thief")
        shutil.copytree(w.etc("vm-1"), w.etc(thief))
        config = w.etc(thief) / "client.yaml"
        config.write_text(config.read_text().replace(w.tcti("vm-1"), w.tcti(thief)))
        self.assertIn("does not belong to the attestation key", w.on(thief, "secret", "get", SECRET, code=2).err)

        self.fleet.run("provisioner", "enfilade-fleet key other")
        self.fleet.admit(thief, "other")
        self.assertEqual(self.refusal(thief), "evidence")

    def step_6_the_script_refuses_an_enrolled_machine_and_bad_input(self):
        before = (self.w.etc("web-1") / "client.yaml").read_text()
        refused = self.fleet.admit("web-1", code=2)
        self.assertEqual((refused.out, "is enrolled" in refused.err), ("", True))
        self.assertEqual((self.w.etc("web-1") / "client.yaml").read_text(), before)

        self.fleet.hosts.boot("asked")
        self.w.on("asked", "enroll", self.w.invitation, "--name", "asked", "--key-only", "--wait", "0", "--dir", self.w.etc("asked"))
        self.fleet.run("asked", advice_in(self.fleet.admit("asked", code=2).err))
        self.fleet.admit("asked")

        for words in ("key fleet-1", "admit fleet-1 a/CN=b true", "admit fleet-1 vm echo welcome", "admit fleet-1 vm yes", "admit absent vm true"):
            self.assertEqual(self.fleet.run("provisioner", f"enfilade-fleet {words}", code=2).out, "")

    def step_7_a_revoked_machine_is_refused_and_its_host_name_is_free(self):
        self.assertIn("whole name", self.revoke("vm-1", code=2).err)
        self.revoke(self.names["vm-1"])
        self.assertEqual(self.refusal("vm-1"), "revoked")
        self.assertRegex(self.warnings("workload-refused"), rf"\({self.names['vm-1']}\).* revoked")
        self.assertNotIn(self.names["vm-1"], json.dumps(self.status("frank")), "he owns another prefix")

        self.assertNotEqual(self.admit_new("successor", host_name="vm-1"), self.names["vm-1"])
        each(self.assert_opens, ["successor", *list(self.names.keys() - {"vm-1"})])

    def step_8_a_revocation_stops_a_walk_between_its_stages(self):
        w, quotes = self.w, []
        relay = quote_hook.Relay(w, w.tcti("vm-2"))
        self.addCleanup(relay.shutdown)

        def revoke_before_second_quote():
            quotes.append(None)
            if len(quotes) == 2:
                self.revoke(self.names["vm-2"])

        relay.on_quote = revoke_before_second_quote
        config = w.etc("vm-2") / "hooked.yaml"
        config.write_text((w.etc("vm-2") / "client.yaml").read_text().replace(w.tcti("vm-2"), relay.tcti))
        self.assertEqual(self.refusal("vm-2", "--config", config), "revoked")

        self.assertRegex(w.on("alice", "audit", "explain", "--workload", self.names["vm-2"]).out, r"revoked(?s:.*)stage 2 slot")
        self.assertNotIn("workload vm-", w.on("alice", "audit", "report", "--outcome", "refused").out)
        world.until(lambda: following.select(following.once(w, "--since", "1h"), stage=2, code="revoked", subject=self.names["vm-2"]),
                    10, "the feed has the denial")

    def step_9_neither_an_enrolled_key_nor_another_host_name_hides_a_revoked_machine(self):
        config = self.w.etc("web-1") / "borrowed.yaml"
        attester = f"attester: {{kind: tpm2, device: \"{self.w.tcti('vm-1')}\", certificate: {self.w.etc('vm-1')}/fleet.pem}}"
        config.write_text(re.sub(r"(?m)^attester:.*", attester, (self.w.etc("web-1") / "client.yaml").read_text()))
        self.assertEqual(self.refusal("web-1", "--config", config), "revoked")

        self.fleet.admit("vm-1", host_name="vm-1b")
        self.assertEqual(self.refusal("vm-1"), "revoked")

    def step_a_compacting_keeps_a_revocation_and_the_administrators_lift_it(self):
        self.w.on("c1", "document", "status", "--compact", "--out", "compacted")
        self.assertIn(self.names["vm-2"], (self.w.home("c1") / "compacted").read_text())

        self.fleet.follow([("alice", f"enfilade plan --lift-revocation workload/{self.names['vm-2']} --sign"), fleets.CHANGE_KEYS[-1]])
        self.assert_opens("vm-2")

    def step_b_status_names_a_machine_with_another_image_until_it_is_admitted(self):
        w = self.w
        name = self.fleet.admit(self.fleet.hosts.boot("newer", boot=founded.BOOT | {4: "45" * 32}))
        self.assertEqual(self.refusal("newer"), "evidence")
        self.assertRegex(self.warnings("workload-never-granted"), rf"\({name}\).*Fleets")
        self.assertIn("PCR 4", w.on("alice", "audit", "explain", "--workload", name).out)
        self.assertEqual(self.refusal("web-1"), "evidence")
        w.on("alice", "plan", "--admit", name, "--dry-run", code=2)
        self.assertIn("it admits a fleet", w.on("alice", "plan", "--admit", "web-1", "--dry-run", code=3).err)

        self.fleet.run("newer", 'enfilade device evidence --attester tpm2 --set device="$ENFILADE_TCTI" --out newer')
        self.fleet.carry("newer", "newer", "alice")
        self.fleet.run("alice", "enfilade policy reference --from sample --from newer >both.yaml")
        self.fleet.set_keys("fleet-1", options="--evidence both.yaml")
        each(self.assert_opens, ["newer", "vm-2"])

    def step_c_a_change_that_mixes_the_two_kinds_is_refused(self):
        rule = "either a fleet or enrolled workloads"
        self.assertIn(rule, self.plan_edit(lambda conditions: conditions.append({"device_name": {"patterns": ["web-1"]}})).err)
        self.assertIn(rule, adding.run(self.w, "alice", "add --workloads web-1 --for web/", code=2).err)
        mixing = self.fleet.run("alice", "enfilade policy new --fleet fleet-1.pem --evidence image.yaml --owners shop/", code=2)
        self.assertIn("a prefix of its own", mixing.err)

    def step_d_deleting_the_roots_admits_no_enrolled_tpm(self):
        self.assertIn("every enrolled workload", self.plan_edit(lambda conditions: conditions[0]["evidence"].pop("ak_roots")).err)
        only_mark = self.plan_edit(lambda conditions: conditions[0]["evidence"]["ak_roots"].pop(), code=0).out
        self.assertNotIn("can now open", only_mark)
        self.assertIn("become unavailable", only_mark)

    def step_e_a_root_that_may_be_a_clouds_keeps_the_warning(self):
        for edit in (lambda roots: roots.append(GOOGLE_ROOT), lambda roots: roots.pop(0)):
            said = self.plan_edit(lambda conditions, edit=edit: edit(conditions[0]["evidence"]["ak_roots"]), code=0).out
            self.assertTrue(ANYBODY in " ".join(said.lower().split()), said)

    def step_f_the_key_is_rotated_without_an_outage(self):
        self.fleet.set_keys("fleet-1", "fleet-2")
        self.assertIn(self.fleet.fingerprints["fleet-2"], self.fleet.said["bob"])
        self.assertIn("The TPM check does not protect", self.fleet.said["bob"])
        for machine in ("vm-1", "vm-2"):
            self.assertEqual(self.fleet.admit(machine, "fleet-2"), self.names[machine])
        each(self.assert_opens, ["vm-2", "vm-3"])
        self.assertIn(f"root={self.fleet.fingerprints['fleet-2'][:16]}", self.w.on("alice", "audit", "report", "--subject", self.names["vm-2"]).out)

        self.fleet.set_keys("fleet-2")
        self.assertRegex(" ".join(self.fleet.said["bob"].split()), f"{self.fleet.fingerprints['fleet-1']} [a-z ]* can no longer open web/")
        self.assert_opens("vm-2")
        self.assertEqual([self.refusal("vm-1"), self.refusal("vm-3")], ["revoked", "evidence"])

    def step_g_the_last_key_is_removed_during_a_halt(self):
        self.fleet.run("c1", "enfilade halt policy/alice")
        self.fleet.set_keys()
        self.fleet.follow([("alice", "enfilade plan --lift-halt policy/alice --sign"), fleets.CHANGE_KEYS[-1]])
        for machine in ("vm-2", "web-1"):
            self.assertNotEqual(self.w.on(machine, "secret", "get", SECRET, code=None).code, 0)

        self.fleet.set_keys("fleet-3", options="--evidence image.yaml --networks 127.0.0.0/8")
        self.fleet.admit("vm-2", "fleet-3")
        self.assert_opens("vm-2")

    def step_h_a_closed_prefix_can_get_enrolled_workloads(self):
        self.fleet.set_keys()
        adding.agree(self.w, ("alice", "bob"), "add --workloads web-1 --for web/")
        self.assert_opens("web-1")


@story
class Fitted(Case):
    """The network of setup.md gains an operator, so the prefix gets a new policy and keeps an old one. It also gets a further policy."""

    @classmethod
    def setUpClass(cls):
        cls.make_fleet(ThreePeople("fitted-fleet"))

    def step_1_a_removed_key_leaves_the_other_policies_too(self):
        w = self.w
        self.admit_new("vm-1")
        w.places["n5"] = ["--region", "r5", "--operator", "dave"]
        w.join("n5")
        adding.agree(w, ("alice", "bob"), "add --nodes n5=dave", "n5")
        adding.agree(w, ("alice", "bob"), "add --fit web/")
        w.on("alice", "secret", "put", "web/new", stdin=b"new")
        self.assertEqual(w.on("vm-1", "secret", "get", "web/new").out, "new")

        self.fleet.export()
        further = "enfilade policy new --defaults --name further --owners web/ --networks 127.0.0.0/8 --out policies/further.yaml"
        self.fleet.follow([("alice", further), *fleets.CHANGE_KEYS[-2:]])
        w.on("alice", "secret", "put", "web/further", "--policy", "further", stdin=b"further")

        self.fleet.set_keys("fleet-2")
        self.assertEqual([self.refusal("vm-1", secret=name) for name in ("web/new", SECRET, "web/further")], ["evidence"] * 3)
        self.fleet.admit("vm-1", "fleet-2")
        self.assert_opens("vm-1")
        self.assertEqual(w.on("vm-1", "secret", "get", "web/further").out, "further")

    def step_2_the_old_policy_cannot_get_enrolled_workloads(self):
        self.fleet.export()
        file = self.w.home("alice") / "policies/alice.yaml"
        policy = yaml.safe_load(file.read_text())
        policy["stages"][0]["factors"] = {"device_name": {"patterns": ["web-1"]}}
        file.write_text(yaml.safe_dump(policy, sort_keys=False, width=1000))
        self.assertIn("only one admits a fleet", self.w.on("alice", "plan", "--dry-run", code=2).err)

    def step_3_files_from_other_tools_give_the_same_policy_and_wrong_ones_none(self):
        def write(arguments, code=0):
            done = self.fleet.run("alice", f"enfilade policy new --owners web/ {arguments} && cat policies/*.yaml", code)
            return done.err if code else done.out

        self.fleet.run("alice", r"""openssl x509 -in fleet-2.pem -outform DER -out fleet.der
            for file in fleet-2.pem image.yaml; do (printf '\xef\xbb\xbf'; sed 's/$/\r/' $file) >windows-$file; done""")
        expected = write("--fleet fleet-2.pem --evidence image.yaml")
        for arguments in ("--fleet fleet.der --fleet fleet-2.pem", "--fleet windows-fleet-2.pem --evidence windows-image.yaml"):
            self.assertEqual(write(arguments), expected)

        self.fleet.run("alice", f"openssl x509 -in {self.w.etc('vm-1')}/fleet.pem -out leaf.pem; cat fleet-?.pem >both.pem")
        for arguments, words in (("--fleet leaf.pem", "self-signed CA"), ("--fleet both.pem", "exactly one"), ("--fleet image.yaml", "image.yaml"),
                                 ("--fleet fleet-2.pem --fleet none", "none"), ("--fleet fleet-2.pem --workloads web-1", "combined"),
                                 ("--fleet fleet-2.pem --networks everywhere", "nothing was written")):
            self.assertIn(words, write(arguments, 2))
        self.fleet.run("alice", r"printf '# The image\n\nevidence:\n\tformat: tpm2\n' >tab.yaml")
        for arguments in ("--fleet fleet-2.pem", "--defaults --name tab --workloads '*'"):
            self.assertRegex(write(f"{arguments} --evidence tab.yaml", 2), r"tab\.yaml: line 4\b.*tab")
        self.assertIn("as web/", self.fleet.run("alice", "enfilade policy new --owners web --fleet none", code=2).err)

    def step_4_files_with_sorted_keys_change_nothing(self):
        w = self.w
        self.fleet.run("alice", advice_in(w.on("alice", "plan", "--export", "network.yaml", code=2).err))
        w.on("alice", "plan", "--export", "network.yaml")
        for file in (w.etc("vm-1") / "client.yaml", *(w.home("alice") / "policies").iterdir()):
            file.write_text(yaml.safe_dump(yaml.load(file.read_text(), yaml.BaseLoader)))
        self.assertEqual(json.loads(w.on("alice", "plan", "--dry-run", "--json").out)["state"], "unchanged")
        self.fleet.admit("vm-1", "fleet-2")
        self.assert_opens("vm-1")
        self.fleet.run("alice", "rm -r network.yaml* policies")

    def step_5_a_machine_passes_its_check_and_learns_owners_with_enroll(self):
        w, etc = self.w, self.w.etc("vm-1")
        self.assertNotRegex(w.on("vm-1", "device", "check").out, "enroll|--admit")

        adding.agree(w, ("alice", "bob"), "add --team api/=alice,bob")
        self.assertIn("group tss", w.on("vm-1", "enroll", "--dir", etc, "--group", "shop", "--wait", "0").err)
        w.on("vm-1", "enroll", "--dir", etc, "--name", "other", "--wait", "0", code=2)
        self.assertIn("api/", (etc / "client.yaml").read_text())
        self.assertEqual(list(etc.glob("device.*")), [])
        self.assert_opens("vm-1")

    def step_6_the_digits_of_a_revoked_machine_count_in_a_long_list(self):
        w = self.w
        self.revoke(" ".join(f"gone.{number:012}" for number in range(31)))  # later ones go into the status's parts
        self.fleet.run("c1", advice_in(w.on("alice", "remove", self.admit_new("vm-2", "fleet-2"), code=2).err))
        self.fleet.admit("vm-2", "fleet-2", host_name="vm-2b")
        self.assertEqual(self.refusal("vm-2"), "revoked")
        self.assert_opens("vm-1")

    def step_7_a_removed_team_keeps_its_fleet_until_its_policies_go(self):
        w = self.w
        said = " ".join(adding.run(w, "alice", "remove team/web/ --force --dry-run").out.split())
        self.assertRegex(said, f"{self.fleet.fingerprints['fleet-2']} [a-z ]* can still open web/")
        self.assertIn("`enfilade remove policy/further`", said)
        self.assertNotIn("can no longer open web/", said)
        adding.agree(w, ("alice", "bob"), "remove team/web/ --force")
        self.assert_opens("vm-1")

        refused = self.fleet.run("alice", "enfilade policy new --fleet none --owners web/ --out .", code=2)
        adding.agree(w, ("alice", "bob"), advice_in(refused.err).removeprefix("enfilade ") + " policy/further --force")
        for secret in (SECRET, "web/new", "web/further"):
            self.assertNotEqual(w.on("vm-1", "secret", "get", secret, code=None).code, 0, secret)


if __name__ == "__main__":
    unittest.main(verbosity=2)
