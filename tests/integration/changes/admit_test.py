#!/usr/bin/python3
# admit_test: hosts boot other software, and are explained and admitted without anybody at their consoles.
import json
import re
import socket
import subprocess
import unittest

import yaml

import logins
import many_devices
import wording
from changes import VALUE, Case
from founded import DOMAIN, Administered, extended
from policy_edits import RSA
from signed_directly import key_of
from story import story
from world import BIN, LONG_S, until

GRUB = {4: "44" * 32, 7: "77" * 32, 8: "88" * 32, 9: "99" * 32}
KERNEL = GRUB | {4: "a4" * 32, 8: "a8" * 32, 9: "a9" * 32}
DBX = {7: "b7" * 32}
SECURE_BOOT = "firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c"


def evidence(boot, **others):
    return {"evidence": {"format": "tpm2", "pcrs": [{"index": str(i), "values": [extended(boot[i])]} for i in sorted(boot)], **others}}


def named(*names):
    return {"device_name": {"patterns": list(names)}}


@story
class Admit(Case):
    """web-1 and web-2 boot GRUB without Secure Boot, and db-1 and db-2 with it. db-2 has asked for exact values."""

    @classmethod
    def setUpClass(cls):
        w = cls.w = Administered("admit", complete=False)
        cls.addClassCleanup(w.close)
        for number in range(1, 5):
            w.join(f"n{number}")
        w.connect_holders()
        for host, is_on, options in (("web-1", 0, ()), ("web-2", 0, ()), ("db-1", 1, ()), ("db-2", 1, ("--pcrs", "4,7"))):
            variable = w.home(host) / "sys" / SECURE_BOOT
            variable.parent.mkdir(parents=True)
            variable.write_bytes(bytes([6, 0, 0, 0, is_on]))
            w.env["ENFILADE_SYSFS"] = str(w.home(host) / "sys")
            w.tcti(host, GRUB)
            w.enroll(host, *options)
        cls.first = json.loads(w.plan("c1", "--dry-run").out)
        w.first_change()
        w.on("frank", "secret", "put", "shop/db", stdin=VALUE.encode())

    def boot(self, host, measurements):
        directory = self.w.home(host) / "tpm"
        self.w.tool("deploy/examples/tpm", "stop", directory)
        self.w.tool("deploy/examples/tpm", "start", directory)
        for index, digest in measurements.items():
            self.w.tool("deploy/examples/tpm", "measure", directory, index, digest)

    def draft(self, name="frank", who="c1"):
        return self.w.home(who) / "policies" / f"{name}.yaml"

    def factors(self, *where):
        """Both stages must have the same."""
        gate, vault = yaml.load(self.draft(*where).read_text(), yaml.BaseLoader)["stages"]
        self.assertEqual(gate["factors"], vault["factors"])
        return gate["factors"]

    def step_1_secure_boot_decides_what_the_first_policy_pins(self):
        self.assertEqual(self.factors(), {"any": [{"all": [named("web-1", "web-2"), evidence(GRUB)]},
                                                  {"all": [named("db-1"), evidence({7: GRUB[7]})]},
                                                  {"all": [named("db-2"), evidence({4: GRUB[4], 7: GRUB[7]})]}]})
        self.says(self.first, "changes", "whoever has the machine gets its secrets until it is revoked. For exact values use `enroll --pcrs")
        self.says(self.first, "changes", "The next kernel or boot loader will close these secrets")
        self.says(self.first, "warnings", "PCR 7 does not identify the system")
        for host in ("web-1", "db-1"):
            self.boot(host, KERNEL)
        self.assertEqual([self.opens("web-1"), self.opens("db-1")], [False, True])

    def explain(self, host, *options, **how):
        return self.w.on("frank", "audit", "explain", "--workload", host, *options, **how)

    def step_2_the_latest_refusal_has_every_value_that_differs(self):
        self.boot("web-1", KERNEL | DBX)
        self.assertFalse(self.opens())
        shown, listed = self.explain("web-1").out, self.w.on("web-1", "list", "shop/db", code=None)
        self.assertRegex(shown, r"^n\d denied at 20\S+Z, entry \d+: evidence\n.*\n  workload web-1, from 127\.")
        for index, digest in (KERNEL | DBX).items():
            self.assertIn(f"expected PCR {index} = {extended(GRUB[index])}, got PCR {index} = {extended(digest)}\n", shown)
            self.assertIn(f"(here: PCR {index} = {extended(digest)})", listed.out + listed.err)

        [told] = json.loads(self.explain("web-1", "--json").out)
        self.assertEqual([factor["name"] for factor in told["factors"]], ["device_name", "evidence:tpm2"] * 3)
        self.assertEqual([row["actual"][:5] for row in told["further_differences"]], ["PCR 8", "PCR 9"])
        self.assertEqual(self.w.on("frank", "audit", "explain", told["denial_id"]).out, shown)
        self.assertIn("has a record of a denial of that workload", self.explain("web-2", code=2).err)
        self.explain("web-1", told["denial_id"], code=2)
        self.w.on("frank", "audit", "explain", code=2)

    def admit(self, host, *options, **how):
        """Frank plans in his own copy of the files."""
        if not self.draft("frank", "frank").exists():
            self.w.on("frank", "plan", "--export", "network.yaml")
        done = self.w.on("frank", "plan", "--admit", host, *options, "--json", **how)
        return json.loads(done.out) if done.code == 0 else done.err

    def sign(self, change):
        self.w.sign("alice", "bob", "frank", change=change["id"])
        self.w.settle()

    def changed_pcrs(self, change):
        return [int(index) for line in change["weaker"] for index in re.findall(rf"gate, vault: PCR (\d+) {wording.NEW_PCR_VALUE} ", line)]

    def wait_for_disk(self, host, wait_s):
        """Asks a new agent for a disk's key as systemd-cryptsetup does, and returns the connection after the first refusal."""
        config, log = self.w.etc(host) / "agent.yaml", self.w.home(host) / "agent.log"
        config.write_text(f"enfilade: agent/v1\nsockets: run{wait_s}\nsecrets: [{{name: shop/db, disks: [root], wait_s: {wait_s}, retry_s: 3}}]\n")
        with log.open("w") as output:
            agent = subprocess.Popen([BIN / "enfilade", "agent", "--config", config], env=self.w.env_of(host), stderr=output, umask=0o022)
        self.addCleanup(agent.wait)
        self.addCleanup(agent.terminate)
        until(lambda: re.search(wording.AGENT_READY, log.read_text()), 30, "the agent listens")

        line = self.enterContext(socket.socket(socket.AF_UNIX))
        line.settimeout(LONG_S)
        line.bind(f"\0{agent.pid}/cryptsetup/root")
        line.connect(str(self.w.etc(host) / f"run{wait_s}/disks/shop/db"))
        until(lambda: "secret 'shop/db' is " in log.read_text(), 30, "the nodes refuse the agent")
        return line

    def step_3_one_change_admits_that_boot_of_that_workload(self):
        self.boot("web-1", KERNEL)
        self.assertFalse(self.opens())
        preview, path = self.admit("web-1", "--dry-run"), self.draft("frank", "frank")
        before = self.factors("frank", "frank")
        self.assertEqual(before, self.factors())

        commented = "# ours\n" + path.read_text()
        path.write_text(commented)
        change = self.admit("web-1")
        self.assertEqual(self.factors("frank", "frank"), {"any": before["any"] + [{"all": [named("web-1"), evidence(KERNEL)]}]})
        self.assertEqual(path.with_suffix(".yaml~").read_text(), commented)
        self.assertEqual((self.changed_pcrs(change), change["weaker"]), ([4, 8, 9], preview["weaker"]))
        self.says(change, "weaker", wording.SAME_AS_STOLEN)
        self.assertNotIn("Secure Boot", str(change["weaker"]))

        self.assertEqual(self.wait_for_disk("web-1", 5).recv(100), b"", "after wait_s, systemd asks for the passphrase")
        waiting = self.wait_for_disk("web-1", 600)
        self.sign(change)
        self.assertEqual(waiting.recv(100), VALUE.encode())
        until(self.opens, 10, "web-1 opens")
        self.says(json.loads(self.w.plan("c1", "--dry-run").out), "changes", "web-1 is refused if it boots with the removed values")
        self.assertEqual(self.admit("web-1")["state"], "unchanged")
        for host, boot, opens in (("web-2", KERNEL, False), ("web-1", GRUB | {4: KERNEL[4]}, False), ("web-1", GRUB, True)):
            self.boot(host, boot)
            self.assertEqual(self.opens(host), opens, (host, boot))

    def step_4_values_that_another_workload_has_are_still_explained(self):
        self.assertEqual(self.changed_pcrs(self.admit("web-2", "--dry-run")), [4, 8, 9])

    def get_with_tpm_of(self, host, other):
        config = self.w.etc(host) / "client.yaml"
        own = config.read_text()
        config.write_text(own.replace(self.w.tcti(host), self.w.tcti(other)))
        self.assertFalse(self.opens(host))
        config.write_text(own)

    def step_5_the_quote_of_another_tpm_adds_nothing_and_hides_nothing(self):
        self.boot("web-2", GRUB | {7: "ee" * 32})
        self.get_with_tpm_of("db-1", "web-2")
        self.assertIn("nothing to admit", self.admit("db-1", code=3))

        self.boot("db-1", KERNEL | DBX)
        self.assertEqual(self.w.on("db-1", "secret", "get", "shop/db", "--json", code=3).error, "evidence", "the first alternative is not its own")
        self.get_with_tpm_of("db-1", "web-2")
        change = self.admit("db-1")
        self.assertEqual(self.factors("frank", "frank")["any"][-1], {"all": [named("db-1"), evidence(DBX)]})
        self.assertEqual(self.changed_pcrs(change), [7])
        self.assertTrue(self.draft("frank", "frank").with_suffix(".yaml~").read_text().startswith("# ours\n"))
        self.says(change, "weaker", wording.SECURE_BOOT_MAY_BE_OFF)
        self.sign(change)
        until(lambda: self.opens("db-1"), 10, "db-1 opens")
        self.assertIn("enrolled with a TPM", self.admit("db-9", code=2))
        self.admit("db-1", "--check", code=2)

    def refused_without(self, node, boot):
        self.boot("db-2", boot)
        self.w.node(node, "stop")
        self.assertIn(self.w.on("db-2", "secret", "get", "shop/db", code=None).code, (3, 4))
        self.w.node(node, "start")
        until(lambda: self.explain("web-1", "--node", node, code=None).code == 0, 10, f"{node} answers again")

    def step_6_two_operators_must_report_the_same_values(self):
        one, other = (node for node in ("n1", "n2", "n3", "n4") if self.explain("web-1", "--node", node, code=None).code == 0)
        self.refused_without(other, KERNEL)
        self.assertIn("only one operator's nodes", self.admit("db-2", code=3))
        self.refused_without(one, GRUB | DBX)
        self.assertIn(f"{other} and {one} report different values", self.admit("db-2", code=3))
        self.assertFalse(self.opens("db-2"))
        self.assertEqual(self.changed_pcrs(self.admit("db-2", "--dry-run")), [7])

    def step_6_with_fewer_pcrs_than_the_policy_pins_no_workload_is_added(self):
        line = f"- {{name: db-3, fingerprint: {self.w.enroll('db-3', '--pcrs', '4')['fingerprint']}}}\n"
        self.w.describe("workloads", "db-3")
        done = self.w.on("alice", "add", "--workloads", "db-3", "--for", "shop/", "--yes", stdin=line.encode(), code=2)
        self.assertIn("it pins pcrs.7, which", done.err)

    def step_7_other_conditions_stay_and_signed_values_are_never_added(self):
        w, first = self.w, yaml.load(self.draft("frank", "frank").read_text(), yaml.BaseLoader)
        key = re.search(r"ci\+\S+", w.on("frank", "document", "key", "--name", "ci", "ci.pem").out)[0]
        builds = {"name": "web", "signers": [key], "threshold": "1", "least_version": "1", "measures": ["pcrs.4", "pcrs.8"]}
        network, quota = {"network": {"cidrs": ["127.0.0.0/8"]}}, {"quota": {"per": "device", "count": "100", "window_s": "60"}}
        old, new = evidence({4: GRUB[4]}), evidence({4: KERNEL[4]})
        policies = {"near": {"all": [named("web-*"), network, old]}, "counted": {"all": [quota, old]},
                    "signed": {"any": [evidence({7: GRUB[7]}, builds=builds), old]},
                    "uki": {"any": [evidence({7: GRUB[7]}, pcr11_keys=RSA[:1]), evidence({11: "11" * 32})]}}
        for name, factors in policies.items():
            stages = [stage | {"factors": factors} for stage in first["stages"]]
            self.draft(name, "frank").write_text(json.dumps(first | {"name": name, "stages": stages}))
        self.sign(json.loads(w.on("frank", "plan", "--json").out))

        self.boot("web-1", KERNEL)
        for name in ("uki", "near", "counted", "signed"):
            w.on("frank", "secret", "put", f"shop/{name}", "--policy", name, stdin=VALUE.encode())
            self.assertFalse(self.opens(name=f"shop/{name}"))
        shown = self.explain("web-1").out
        for index in (4, 8):
            self.assertIn(f"got pcrs.{index} = {extended(KERNEL[index])}\n", shown)

        change = self.admit("web-1")
        for name in ("signed", "uki"):
            self.says(change, "not_applied", f"policy {name} is not edited: it needs no other value of a PCR, except where `builds`")
        self.assertEqual({name: self.factors(name, "frank") for name in policies},
                         {"near": {"any": [policies["near"], {"all": [named("web-1"), network, new]}]},
                          "counted": {"all": [quota, {"any": [old, {"all": [named("web-1"), new]}]}]},
                          "signed": policies["signed"], "uki": policies["uki"]})
        self.says(change, "not_applied", "policy frank is not edited: its refusal is from an earlier boot")
        self.says(change, "weaker", "Policy counted: gate, vault: condition 2 new alternative 2: device_name = web-1")
        self.assertNotIn(wording.NO_LONGER_CHECKED, str(change["weaker"]))
        self.sign(change)
        until(lambda: self.opens(name="shop/near") and self.opens(name="shop/counted"), 10, "both open")

    def step_8_a_signed_image_gets_through_new_firmware(self):
        self.boot("web-1", KERNEL | DBX | {4: "f4" * 32})
        self.assertFalse(self.opens(name="shop/signed"))
        change = self.admit("web-1")
        self.assertEqual(self.changed_pcrs(change), [7])
        self.sign(change)
        self.assertFalse(self.opens(name="shop/signed"), "the new alternative still needs a signed build")

        value = re.search(r"got pcrs\.4 = (\w+)", self.explain("web-1").out)[1]
        self.w.on("frank", "build", "sign", "web", 1, "--format", "tpm2", "--value", f"pcrs.4={value}", "--value", f"pcrs.8={extended(KERNEL[8])}",
                  "--key", "ci.pem", "--invitation", self.w.invitation)
        until(lambda: self.opens(name="shop/signed"), 10, "web-1 opens")

    def step_9_a_large_stage_has_room_for_the_whole_refusal(self):
        first = yaml.load(self.draft("frank", "frank").read_text(), yaml.BaseLoader)
        others = [{"any": [{"all": [named(f"other-{group}-{i}"), evidence(DBX)]} for i in range(14)]} for group in range(2)]
        own = [{"all": [named("web-2"), evidence(GRUB)]}, {"all": [named("db-1"), evidence(DBX)]}]
        stages = [stage | {"factors": {"any": others + own}} for stage in first["stages"]]
        self.draft("large", "frank").write_text(json.dumps(first | {"name": "large", "stages": stages}))
        self.sign(json.loads(self.w.on("frank", "plan", "--json").out))
        self.w.on("frank", "secret", "put", "shop/large", "--policy", "large", stdin=VALUE.encode())

        self.boot("web-2", KERNEL | DBX)
        self.assertFalse(self.opens("web-2", name="shop/large"))
        shown = self.explain("web-2").out
        for index, digest in (KERNEL | DBX).items():
            self.assertIn(f"got PCR {index} = {extended(digest)}\n", shown)

        self.sign(self.admit("web-2"))
        self.assertEqual(self.factors("large", "frank")["any"][2:], [own[1], {"all": [named("web-2"), evidence(KERNEL | DBX)]}], "room is lacking")
        until(lambda: self.opens("web-2", name="shop/large"), 10, "web-2 opens")

    def step_9_an_outdated_file_is_ignored_unless_it_is_named(self):
        self.boot("web-2", KERNEL | {7: "c7" * 32})
        self.assertFalse(self.opens("web-2", name="shop/large"))

        file, draft = self.w.home("frank") / "network.yaml", self.draft("large", "frank")
        text, rules = file.read_text(), draft.read_text()
        file.write_text(re.sub(r".*name: db-2\b.*\n", "", text))
        self.assertIn("workload/db-2", self.admit("web-2", "network.yaml", code=2))
        self.assertNotIn("db-2", str(self.admit("web-2", "--dry-run")["not_applied"]))
        file.write_text("admins: [")
        self.assertIsNotNone(self.admit("web-2", "--dry-run")["id"])
        self.assertEqual(draft.read_text(), rules)

        file.write_text(text)
        draft.unlink()
        self.sign(self.admit("web-2"))
        until(lambda: self.opens("web-2", name="shop/large"), 10, "web-2 opens")

    def step_9_no_new_workload_is_named_like_a_fleets_machine(self):
        w, name = self.w, "web.0123456789ab"
        refused = w.on("web-9", "enroll", w.invitation, "--name", name, "--key-only", "--dir", w.etc("web-9"), "--wait", "0", code=2)
        self.assertIn(wording.FLEET_NAME, refused.err)

        item, fingerprint = many_devices.request_of(DOMAIN, name)  # as an earlier release would post it
        for node in ("c1", "n1", "n2"):
            with logins.Line(w, node) as line:
                line.log_in(key_of(w, "alice"))
                self.assertFalse(line.get("ItemPut", {"item": item}, "Posted").get("code"))

        row = f"workloads:\n  - {{name: {name}, fingerprint: {fingerprint}}}\n"
        refused = w.on("alice", "add", "--workloads", name, "--weaker-evidence", name, "--dry-run", stdin=row.encode(), code=2)
        self.assertIn(wording.FLEET_NAME, refused.err)
        w.describe("workloads", name, fingerprint=fingerprint)
        self.assertIn(wording.FLEET_NAME, w.plan("c1", "--dry-run", code=2).err)


if __name__ == "__main__":
    unittest.main()
