#!/usr/bin/python3
# adopt_test: an existing network exports its network file and is then changed through it, also with an inventory in parts.
import json
import re
import unittest

import yaml

import many_devices
import testnet
import wording
from connected import Connected
from founded import Founded
from story import story

RULES = testnet.gate_and_final(testnet.all_of(testnet.ENROLLED, '{time: {from: "00:00", to: "24:00", zone: Europe/Berlin}}'))


@story
class Adopt(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        network = testnet.Network("adopt", 3, rules=RULES)
        cls.addClassCleanup(network.close)
        cls.ids = many_devices.enrol(network, 600)
        cls.net = Connected(network=network)
        cls.w, cls.planner = network, cls.net.person("roster")
        cls.file = cls.planner.home / "network.yaml"

    def plan(self, *options):
        return json.loads(self.planner.run("plan", "--json", *options).out)

    def complete(self, change, *holders):
        for who in holders:
            self.net.person(who).run("change", "sign", change["id"], "--wait", "0")
        self.net.person("status").run("change", "apply", change["id"])
        self.assertEqual(self.w.enfilade("open", "unlock").code, 0)

    def plan_to_add_one_workload_and_revoke_70(self):
        host = self.net.person("new-host")
        printed = host.run("enroll", self.net.invitation, "--name", "app-1", "--dir", host.home / "etc", "--wait", "1s", "--json", code=4).out
        described = yaml.safe_load(self.file.read_text())
        described["workloads"] = [row for row in described["workloads"] if row["name"] not in self.ids[:70]]
        described["workloads"].append({"name": "app-1", "fingerprint": json.loads(printed.splitlines()[0])["fingerprint"]})
        self.file.write_text(yaml.safe_dump(described))
        refusal = self.planner.run("plan", code=2).err
        self.file.write_text(yaml.safe_dump(described | yaml.safe_load(re.search(r"(?m)^removed: .*", refusal)[0])))
        return self.plan()

    def step_1_the_exported_file_matches_the_network(self):
        self.planner.run("plan", "--export", "network.yaml")
        self.assertEqual(self.plan()["state"], "unchanged")
        self.assertEqual(len(yaml.safe_load(self.file.read_text())["workloads"]), 601)
        draft, = (self.planner.home / "policies").iterdir()
        self.assertEqual({"version", "issued", "expires", "zones"} & set(yaml.safe_load(draft.read_text())), set())
        keys = [holder["key"] for holder in yaml.safe_load(self.file.read_text())["holders"]]
        self.assertLessEqual(set(yaml.safe_load(draft.read_text())["owners"]), set(keys), "a key has one name and one id")
        self.assertIn("exists", self.planner.run("plan", "--export", "network.yaml", code=2).err)

    def step_2_a_configuration_that_is_not_connected_can_export_and_plan(self):
        printed = self.w.run("plan", "--export", config="client").out
        self.assertEqual(printed.splitlines()[:-1], self.file.read_text().splitlines()[:-1])
        self.assertIn(wording.NO_CHANGES, self.w.run("plan", self.file, "--dry-run", config="client").out)
        self.assertIn("is not connected", self.w.run("plan", self.file, config="client", code=2).err)

    def step_3_a_renewal_can_remove_the_short_lifetimes(self):
        self.assertNotIn("does not expire", str(self.plan("--renew", "--dry-run")["changes"]))
        change = self.plan("--renew", "--expires", "never")
        self.assertEqual(len([line for line in change["changes"] if line.startswith("Publish")]), 4)
        self.assertNotIn("owner", [need["role"] for need in self.plan("--renew", "--expires", "never", "--skip-policies", "--dry-run")["signers"]])
        self.complete(change, "root-a", "root-b", "roster", "inventory", "policy", self.w.owner_role)
        self.assertEqual(self.plan()["state"], "unchanged")
        self.assertEqual(len(self.plan("--renew", "--dry-run")["changes"]), 3)

    def step_4_workloads_in_parts_are_added_and_revoked(self):
        change = self.plan_to_add_one_workload_and_revoke_70()
        self.assertEqual([line.split(",")[0] for line in change["changes"] if " workload " in line and "Revoke" not in line], ["Add workload app-1"])
        self.assertEqual(sorted(line.split()[2][:-1] for line in change["changes"] if "Revoke" in line), self.ids[:70])

        self.complete(change, "inventory")
        self.assertEqual(self.plan()["state"], "unchanged")

    def step_5_a_device_ca_is_named_by_its_file(self):
        described = yaml.safe_load(self.file.read_text())
        self.file.write_text(yaml.safe_dump(described | {"device_cas": [{"file": str(self.w.net / "ca/device-ca.pem")}]}))
        self.assertEqual(self.plan()["state"], "unchanged")
        self.file.write_text(yaml.safe_dump(described | {"device_cas": []}))
        self.assertIn("--allow-outage", self.planner.run("plan", code=2).err)

    def step_6_a_revocation_in_a_part_is_lifted(self):
        def revoked():
            exported = yaml.safe_load(self.planner.run("plan", "--export").out)["workloads"]
            return sorted(set(self.ids) - {row["name"] for row in exported})
        lifted, status = [self.ids[0], self.ids[69]], self.net.person("status")
        options = [f"--lift-revocation={name}" for name in lifted]
        change = self.plan(*options)

        self.planner.run("change", "show", change["id"], "--out", "carried")
        carried = (self.planner.home / "carried").read_text()
        self.assertIn("base-part: ", carried)
        for name in lifted:  # the signers would not be told of this one
            (self.planner.home / "carried").write_text(carried.replace(f"lift-device: {name}\n", ""))
            self.assertIn(wording.LIFT_ONLY, self.planner.run("change", "show", "carried", code=5).err)

        status.run("revoke", self.ids[70])  # while the holders sign
        self.complete(change, "root-a", "root-b")
        self.assertIn("lift the revocation of workload", status.run("change", "list", "--all").out)
        for signer in (status, self.planner):  # both have the earlier status in their caches
            signer.run("document", "status", "--key", self.w.key_file("status"))
        self.assertEqual(revoked(), self.ids[1:69] + [self.ids[70]])


class Founding(unittest.TestCase):
    def test_the_founding_key_keeps_no_role(self):
        with Founded("founding", complete=False) as w:
            exported = yaml.safe_load(w.on("c1", "plan", "--export").out)
            self.assertEqual({role: row["holders"] for role, row in exported["roles"].items() if row["holders"]}, {"status": ["c1"]})
            founding_key = re.search(r"role: root\n.*\n +keys: \[\"?([^]\"]+)", next(w.etc("c1").rglob("root*.note")).read_text())[1]
            w.describe("holders", "founder", key=founding_key)
            w.described["roles"] = {role: {"holders": ["founder" if role == "policy" else "c1"]} for role in exported["roles"]}
            self.assertIn("the policy role has the founding key", w.plan("c1", code=2).err)


if __name__ == "__main__":
    unittest.main()
