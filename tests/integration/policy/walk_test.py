#!/usr/bin/python3
# walk_test: two real nodes and a software TPM judge the factors; `list` says beforehand what they will say.
import datetime
import hashlib
import json
import re
import shutil
import ssl
import unittest
import zoneinfo

from drafts import A, tpm, vkey, warnings
from world import BIN, World, execute, until

SPEC = """enfilade: spec/v1
network: policy.example
owners: [owner]
devices: [web-1]
nodes:
  - {{name: n1, role: hsm, mirror: no, address: "{subnet}.11:7600", region: west, operator: op1}}
  - {{name: n2, role: hsm, mirror: no, address: "{subnet}.12:7600", region: east, operator: op1}}
  - {{name: c1, role: config, address: "{subnet}.18:7600", region: west, operator: op1}}
"""
ZERO = "00" * 32
ZONE = "Pacific/Kiritimati"  # 14 hours from UTC


def window(begin_h, end_h):
    now = datetime.datetime.now(zoneinfo.ZoneInfo(ZONE))
    begin, end = (f"{now + datetime.timedelta(hours=h):%H:%M}" for h in (begin_h, end_h))
    return f'{{time: {{from: "{begin}", to: "{end}", zone: {ZONE}}}}}'


class Network(World):
    """A policy and a secret for each of `secrets`: {name: (factors, the error of a walk or None)}."""

    def __init__(self):  # not World's: another network
        self.prepare("policy")

    def run(self, *words, code=0):
        done = execute([BIN / "enfilade", *words], self.env)
        assert done.code == code, f"{words}: exit {done.code}: {done.out}{done.err}"
        return done

    def make(self):
        (self.dir / "spec.yaml").write_text(SPEC.format(subnet=self.subnet))
        tcti = self.tool("deploy/examples/tpm", "start", self.dir / "tpm").strip()
        self.run("network", "init", self.net, "--from", self.dir / "spec.yaml", "--tcti", tcti)
        ca = hashlib.sha256(ssl.PEM_cert_to_DER_cert((self.net / "ca/device-ca.pem").read_text())).hexdigest()
        good = [f"{{device_ca: {{sha256: [{ca}]}}}}", '{device_name: {patterns: ["web-*"]}}', window(-1, 1), tpm(ZERO, more="max_boot_age_s: 3600, ")]
        self.secrets = {"good": (f"{{all: [{', '.join(good)}]}}", None), "ca": (f"{{device_ca: {{sha256: [{A}]}}}}", "device"),
                        "name": ('{device_name: {patterns: ["*-2"]}}', "device"), "zone": (window(-15, -13), "time"),
                        "boot": (tpm(ZERO, more="max_boot_age_s: 0, "), "evidence"), "pcr": (tpm(A), "evidence"),
                        "people": ("{approvals: {count: 1, of: people, text: t, within_s: 60}}", "approvals")}
        notes = [self.sign(name, self.text(name, factors)) for name, (factors, _) in self.secrets.items()]
        self.run("network", "publish", self.net, notes[1])
        self.too_early = self.run("document", "status", "--network", self.net, code=3).err
        self.run("network", "publish", self.net, *notes)
        self.localnet("start", env={"TZDIR": str(self.tmp), "TZ": "UTC+5"})  # nodes have no tzdata
        self.run("document", "status", "--network", self.net, "--level", 2)
        client = self.config().read_text()
        owner = re.search(r"owner: (.*)", client)[1]
        rows = "".join(f"  - {{name: {name}, envelope: {i + 1:032x}, owner: {owner}}}\n" for i, name in enumerate([*self.secrets, "unsealed"]))
        self.config().write_text(re.sub(r"operations:.*\n( .*\n)+", lambda _: "operations:\n" + rows, client))
        (self.dir / "secret").write_text("open sesame")
        for i, name in enumerate(self.secrets):
            self.run("seal", "--config", self.config(), "--operation", name, "--policy", notes[i], "--id", f"{i + 1:032x}", "--stage",
                     "gate:1:n1,n2", "--owner-key", self.net / "keys/owner-owner.pem", "--in", self.dir / "secret", "--out",
                     self.net / f"config/envelope-{i + 1:032x}.note")
        self.localnet("stop", "c1")  # it reads its folder at the start
        self.localnet("start", "c1")

    def text(self, name, factors):
        head = (self.net / "config/policy-default.note").read_text().partition("stages:")[0]
        head = re.sub("operations: .*", f"operations: [{name}]", head.replace("name: default", f"name: {name}"))
        if "approvals" in factors:
            head += f"approvers: [{{name: people, people: [{{key: {vkey('alice')}}}]}}]\n"
        return head + f"stages:\n  - {{name: gate, need: 1, audit: local, factors: {factors}}}\n"

    def sign(self, name, text, *more, keys=("policy", "owner-owner"), code=0):
        path = self.dir / f"{name}.policy"
        path.write_text(text)
        for key in keys:
            self.signed = self.run("document", "sign", "--key", self.net / f"keys/{key}.pem", "--name", "policy.example/" + key.replace("-", "/"),
                                   path, path, *more, code=code)
        return path


class Walks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = Network()
        cls.addClassCleanup(cls.w.close)
        cls.w.make()

    def listed(self, *names, config="client"):
        done = self.w.enfilade("list", *names, "--json", config=config)
        self.assertIn(done.code, (0, 3), done.err)
        return {row["name"]: row for row in json.loads(done.out)["secrets"]}

    def test_nodes_judge_as_list_says(self):
        until(lambda: self.listed("boot")["boot"]["state"] == "missing", 5, "the TPM has run for a second")
        listed = self.listed()
        self.assertEqual(listed["people"]["state"], "approval")
        for name, (_, error) in list(self.w.secrets.items())[:-1]:  # the last one would wait
            with self.subTest(name):
                done = self.w.enfilade("open", name)
                self.assertEqual((listed[name]["state"], done.code, done.out), ("missing", 3, "") if error else ("ready", 0, "open sesame"), done.err)
                if error:
                    self.assertIn(error, json.dumps(self.w.explain(re.search(r"denial ([0-9a-f]{32})", done.err)[1])))
        self.assertIn(f"PCR 7 = {A} (here: PCR 7 = {ZERO})", listed["pcr"]["remarks"][0]["text"])
        self.assertIn("is not here", listed["unsealed"]["remarks"][0]["text"])
        self.assertEqual([self.w.enfilade("list", *names).code for names in (["good"], ["good", "ca"], ["nothing"])], [0, 3, 2])
        self.w.config("bare").write_text(re.sub(r"attester:.*\n( .*\n)+", "", self.w.config().read_text()))
        self.assertIn("no configured attester produces it", self.listed("good", config="bare")["good"]["remarks"][0]["text"])

    def test_new_keys_wait_for_the_level(self):
        self.assertIn("policy ca needs level 2", self.w.too_early)

    def test_a_time_counts_only_with_its_own_quote_and_before_any_sleep(self):
        def take(name):
            self.w.run("device", "evidence", "--config", self.w.config(), "--boot-age", "--out", self.w.tmp / name)
            return self.w.tmp / name / "tpm2"

        def verify(folder):
            """Without an inventory, "trust" is the best that can come of it."""
            said = json.loads(self.w.run("evidence", "verify", "--format", "tpm2", "--at", 0, "--json", folder, code=3).out)
            return said["reason"], "boot_age_s" in said["claims"]
        one, other = take("one"), take("other")
        self.assertEqual(verify(one), ("trust", True))
        time = bytearray((one / "time.bin").read_bytes())
        time[-26] ^= 1  # in the milliseconds
        (one / "time.bin").write_bytes(time)
        self.assertEqual(verify(one), ("signature", False))
        for part in ("time.bin", "time_sig.bin"):
            shutil.copy(other / part, one)
        self.assertEqual(verify(one), ("binding", False))
        self.addCleanup(self.w.reboot_tpm)
        tcti = f"swtpm:path={self.w.dir}/tpm/tpm"
        for words in (["tpm2_shutdown", "-T", tcti], ["swtpm_ioctl", "--unix", self.w.dir / "tpm/tpm.ctrl", "-i"], ["tpm2_startup", "-T", tcti]):
            self.assertEqual(execute(words).code, 0, words)
        self.assertEqual(verify(take("woken")), ("trust", False))

    def test_names_that_the_network_lacks_are_refused(self):
        for factors, words in ((self.w.secrets["ca"][0], "none of the root's device_cas"), ("{device: enrolled}, regions: [wset]", "region wset")):
            self.w.sign("dangling", self.w.text("dangling", factors), "--config", self.w.config(), keys=["policy"], code=2)
            self.assertRegex(self.w.signed.err, rf"line 11, column \d+: .*{words}")

    def test_renewal_writes_the_zones_anew(self):
        old, new = self.w.dir / "zone.policy", self.w.tmp / "renewed.note"
        self.w.run("document", "renew", old, "--config", self.w.config(), "--expires", "200d", "--key", self.w.net / "keys/policy.pem", "--out", new)
        self.assertEqual(*(re.search(f"{key}: (.*)", new.read_text())[1] for key in ("until", "expires")))
        self.assertEqual(warnings(json.loads(self.w.run("policy", "diff", old, new, "--json", code=3).out)), {("weaker", "days-valid", "")})

    def test_diff_and_lint_know_the_envelopes(self):
        old, envelope = self.w.dir / "pcr.policy", f"{6:032x}"
        text = self.w.text("pcr", tpm(A)).replace("version: 1", "version: 2")
        for change, keys, wanted in ((("", ""), ["policy"], {"sign"}), (("", ""), ["policy", "owner-owner"], {"opens"}),
                                     (("need: 1", "need: 2"), [], {"reseal"}), (("need: 1", "need: 1, regions: [north]"), [], {"reseal"}),
                                     (("need: 1", "need: 1, min_operators: 2"), [], {"reseal"}), (("[pcr]", "[other]"), [], {"shut"})):
            new = self.w.sign("next", text.replace(*change), keys=keys)
            report = json.loads(execute([BIN / "enfilade", "policy", "diff", old, new, "--documents", self.w.net / "config", "--json"]).out)
            self.assertEqual({r["code"] for r in report["remarks"] if r["subject"] == envelope}, wanted, change)
        report = json.loads(self.w.run("policy", "lint", old, "--documents", self.w.net / "config", "--json").out)
        self.assertEqual({subject for _, _, subject in warnings(report, "alone")}, {"n1", "n2", "west", "east", "op1", "softhsm", "inventory"})
        self.assertEqual({subject for _, _, subject in warnings(report, "failure")}, {"op1", "softhsm"})
        self.assertIn("n1, n2: every secret opens, but a stage has no spare member", [r["text"] for r in report["remarks"]])


if __name__ == "__main__":
    unittest.main()
