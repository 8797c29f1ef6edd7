#!/usr/bin/python3
# own_pcrs_test: hosts without Secure Boot, each with its own PCRs 8 and 9, get a first policy, a new kernel and further hosts.
import json
import re
import shutil
import unittest

import yaml

import wording
from admit_test import evidence, named
from changes import VALUE, Case
from founded import Administered, extended
from story import story

HOSTS = [f"web-{number}" for number in range(1, 18)]
UPDATED, ODD = ["web-1", "web-2", "web-17"], "web-3"
NO_ROOM = "room for 32 sets of PCR values.* Secure Boot or the signed image"


def grub(host, kernel=1):
    own = f"{int(host.split('-')[1]):062}"
    return {4: f"4{kernel}" * 32, 7: "77" * 32, 8: f"8{kernel}{own}", 9: f"9{kernel}{own}"}


@story
class OwnPcrs(Case):
    @classmethod
    def setUpClass(cls):
        w = cls.w = Administered("own-pcrs", complete=False)
        cls.addClassCleanup(w.close)
        for number in range(1, 5):
            w.join(f"n{number}")
        w.connect_holders()
        w.env["ENFILADE_SYSFS"] = str(w.dir / "sys")
        cls.lines = {}

    def enroll(self, host):
        self.w.tcti(host, grub(host))
        self.lines[host] = f"- {{name: {host}, fingerprint: {self.w.enroll(host)['fingerprint']}}}\n"

    def boot(self, host, measurements):
        self.w.tool("deploy/examples/tpm", "stop", self.w.home(host) / "tpm")
        del self.w.tctis[host]
        self.w.tcti(host, measurements)

    def update(self, hosts, kernel):
        for host in hosts:
            self.boot(host, grub(host, kernel))
            self.assertFalse(self.opens(host), host)

    def apply(self, change):
        self.w.sign("alice", "bob", "frank", change=change["id"])
        self.w.settle()

    def admit(self, code=0):
        done = self.w.on("frank", "plan", "--admit", "web-*", "--json", code=code)
        return json.loads(done.out) if code == 0 else done.err

    def export(self):
        """Frank admits without a file, so c1's files are out of date afterwards."""
        shutil.rmtree(self.w.home("c1") / "policies")
        (self.w.home("c1") / "network.yaml").unlink()
        self.w.on("c1", "plan", "--export", "network.yaml")

    def set_factors(self, factors):
        self.export()
        self.edit_policy(lambda policy: policy.update(stages=[stage | {"factors": factors} for stage in policy["stages"]]))

    def step_1_more_than_16_hosts_get_a_first_policy(self):
        for host in HOSTS:
            self.enroll(host)
        self.assertRegex("\n".join(self.planned("--dry-run")["access"]), rf"(?m) more {wording.CAN_NOW_OPEN} shop/ \(policy frank\)\.$")
        self.w.first_change()
        self.w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())
        self.assert_opens(HOSTS[0])
        self.assert_opens(HOSTS[-1])

    def step_2_one_change_admits_the_hosts_that_differ_only_in_pcrs_8_and_9(self):
        self.update([ODD], 9)
        self.update(UPDATED, 2)
        change = self.admit()
        self.assertEqual([line.split(":")[0] for line in change["not_applied"]], [ODD])
        self.assertIn(extended(grub(ODD, 9)[4]), change["not_applied"][0])

        shown = json.loads(self.w.on("bob", "change", "show", change["id"], "--json").out)["access"]
        self.assertEqual(re.findall(r"PCR values of (\S+) at 127[\d.]+, which n\d refused at 20\S+Z", str(shown)), UPDATED)
        self.apply(change)
        self.assertEqual([self.opens(host) for host in UPDATED + [ODD, "web-4"]], [True, True, True, False, True])

    def step_3_as_many_hosts_are_admitted_as_have_room(self):
        rows = [{"all": [named("web-4", "web-5", "web-6"), evidence(grub("web-4"))]}]
        rows += [{"all": [named(host), evidence(grub(host))]} for host in ["web-7"] + [f"db-{number}" for number in range(100, 129)]]
        self.set_factors({"any": [{"any": rows[:16]}, {"any": rows[16:]}]})
        self.apply(self.planned())

        self.update(["web-4", "web-5"], 2)
        change = self.admit()
        self.assertRegex("\n".join(change["not_applied"]), f"^web-5: .*{NO_ROOM}")
        self.apply(change)
        self.assertEqual([self.opens("web-4"), self.opens("web-5")], [True, False])
        self.assertRegex(self.admit(code=2), NO_ROOM)

    def step_4_a_name_beside_other_pcrs_promises_nothing(self):
        self.enroll("web-18")
        self.w.described["workloads"][-1]["for"] = ["shop/"]
        self.export()
        draft = self.w.home("c1") / "policies/frank.yaml"
        draft.write_text(draft.read_text().replace("web-6", "web-18"))
        self.assertIn("it has not enrolled with the PCR values that policy frank requires", self.w.plan("c1", code=2).err)

        del self.w.described["workloads"][-1]["for"]
        change = self.planned()
        shown = json.loads(self.w.on("bob", "change", "show", change["id"], "--json").out)
        for each in (change, shown):
            self.assertNotIn(wording.CAN_NOW_OPEN, str(each["access"]))
            self.says(each, "access", "web-18 will be refused")

        self.planned("--out", "change")
        offline = json.loads(self.w.on("bob", "change", "show", self.w.home("c1") / "change", "--json").out)
        self.says(offline, "access", "web-18 may open")
        self.w.on("c1", "change", "cancel", change["id"])

    def add(self, host, signers=("alice", "bob", "frank"), code=0):
        for who in signers:
            done = self.w.on(who, "add", "--workloads", host, "--for", "shop/", "--yes", stdin=self.lines[host].encode(), code=code)
        return done.out + done.err

    def step_5_a_revoked_workload_gives_its_room_to_a_new_one(self):
        self.assertRegex(self.add("web-18", ["alice"], code=2), NO_ROOM)
        self.w.on("c1", "revoke", "web-7")
        self.assertIn(f"web-18 {wording.CAN_NOW_OPEN} shop/", self.add("web-18"))
        self.w.settle()
        self.assert_opens("web-18")

        self.boot("web-4", grub("web-18"))
        self.assertFalse(self.opens("web-4"), "the values count only under the new name")

    def step_6_a_second_policy_does_not_take_the_place_of_the_full_one(self):
        self.enroll("web-19")
        self.w.describe("workloads", "web-19")
        self.w.on("frank", "plan", "--export", "network.yaml")
        drafts = self.w.home("frank") / "policies"
        policy = yaml.safe_load((drafts / "frank.yaml").read_text())
        stages = [stage | {"factors": named("web-1")} for stage in policy["stages"]]
        (drafts / "test.json").write_text(json.dumps(policy | {"name": "test", "stages": stages}))
        self.apply(json.loads(self.w.on("frank", "plan", "--json").out))
        self.assertIn("web-19 cannot enter the policy of shop/: it has no room", self.add("web-19", ["alice"], code=2))


if __name__ == "__main__":
    unittest.main()
