#!/usr/bin/python3
# walk_test: two real nodes evaluate the factors with a software TPM, and `enfilade list` predicts their answers.
import datetime
import hashlib
import json
import re
import shutil
import ssl
import unittest
import zoneinfo

import testnet
from drafts import A, tpm, vkey, warnings
from world import BIN, execute, until

ZERO = "00" * 32
ZONE = "Pacific/Kiritimati"  # 14 hours from UTC


def window(begin_h, end_h):
    now = datetime.datetime.now(zoneinfo.ZoneInfo(ZONE))
    begin, end = (f"{now + datetime.timedelta(hours=h):%H:%M}" for h in (begin_h, end_h))
    return f'{{time: {{from: "{begin}", to: "{end}", zone: {ZONE}}}}}'


def cases(w):
    """Returns {name: (factors, the error of a walk or None)}. Each gets a policy and a secret of its name."""
    ca = hashlib.sha256(ssl.PEM_cert_to_DER_cert((w.net / "ca/device-ca.pem").read_text())).hexdigest()
    good = [f"{{device_ca: {{sha256: [{ca}]}}}}", '{device_name: {patterns: ["web-*"]}}', window(-1, 1), tpm(ZERO, more="max_boot_age_s: 3600, ")]
    return {"good": (testnet.all_of(*good), None), "ca": (f"{{device_ca: {{sha256: [{A}]}}}}", "device"),
            "name": ('{device_name: {patterns: ["*-2"]}}', "device"), "zone": (window(-15, -13), "time"),
            "boot": (tpm(ZERO, more="max_boot_age_s: 0, "), "evidence"), "pcr": (tpm(A), "evidence"),
            "people": ("{approvals: {count: 1, of: people, text: t, within_s: 60}}", "approvals")}


def policy_text(w, name, factors):
    approvers = f"approvers: [{{name: people, people: [{{key: {vkey('alice')}}}]}}]\n" if "approvals" in factors else ""
    return w.policy_text(approvers + testnet.stages(testnet.stage("gate", factors)), name, [name])


def signed(w, name, text, keys=("policy", "owner-owner")):
    path = w.dir / f"{name}.policy"
    path.write_text(text)
    w.sign(path, *keys)
    return path


class Walks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("policy", 2, entries={"n2": {"operator": "op1"}}, domain="policy.example", mirrors=False, tpm=True,
                                    policy=None, owners=["owner"], sealed_to=())
        cls.addClassCleanup(w.close)
        cls.cases = cases(w)
        notes = {name: signed(w, name, policy_text(w, name, factors)) for name, (factors, _) in cls.cases.items()}
        w.publish(*notes.values())
        w.localnet("start", env={"TZDIR": str(w.tmp), "TZ": "UTC+5"})  # nodes have no tzdata
        w.new_status()
        w.secrets.clear()
        for number, name in enumerate([*cls.cases, "unsealed"], 1):
            w.add_secret(name, id_=f"{number:032x}")
        for name, note in notes.items():
            w.seal(name=name, to=["gate:1:n1,n2"], policy=note)
        w.localnet("stop", "c1")  # it reads its directory when it starts
        w.localnet("start", "c1")

    def listed(self, *names, config="client"):
        done = self.w.enfilade("list", *names, "--json", config=config)
        self.assertIn(done.code, (0, 3), done.err)
        return {row["name"]: row for row in json.loads(done.out)["secrets"]}

    def test_nodes_judge_as_list_says(self):
        until(lambda: self.listed("boot")["boot"]["state"] == "missing", 5, "the TPM has run for a second")
        listed = self.listed()
        self.assertEqual(listed["people"]["state"], "approval")
        for name, (_, error) in list(self.cases.items())[:-1]:  # the last one would wait
            with self.subTest(name):
                done = self.w.enfilade("open", name)
                self.assertEqual((listed[name]["state"], done.code, done.out), ("missing", 3, "") if error else ("ready", 0, "open sesame"), done.err)
                if error:
                    self.assertIn(error, json.dumps(self.w.explain(re.search(r"denial ([0-9a-f]{32})", done.err)[1])))
        self.assertIn(f"PCR 7 = {A} (here: PCR 7 = {ZERO})", listed["pcr"]["remarks"][0]["text"])
        self.assertIn("is missing", listed["unsealed"]["remarks"][0]["text"])
        self.assertEqual([self.w.enfilade("list", *names).code for names in (["good"], ["good", "ca"], ["nothing"])], [0, 3, 2])
        self.w.config("bare").write_text(re.sub(r"attester:.*\n( .*\n)+", "", self.w.config().read_text()))
        self.assertIn("no configured attester produces it", self.listed("good", config="bare")["good"]["remarks"][0]["text"])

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
        for factors, words in ((self.cases["ca"][0], "none of the root's device_cas"), ("{device: enrolled}, regions: [wset]", "region wset")):
            draft = signed(self.w, "dangling", policy_text(self.w, "dangling", factors), keys=[])
            done = self.w.sign(draft, "policy", options=("--config", self.w.config()), code=2)
            self.assertRegex(done.err, rf"line 11, column \d+: .*{words}")

    def test_renewal_writes_the_zones_anew(self):
        old, new = self.w.dir / "zone.policy", self.w.tmp / "renewed.note"
        self.w.run("document", "renew", old, "--config", self.w.config(), "--expires", "200d", "--key", self.w.net / "keys/policy.pem", "--out", new)
        self.assertEqual(*(re.search(f"{key}: (.*)", new.read_text())[1] for key in ("until", "expires")))
        self.assertEqual(warnings(json.loads(self.w.run("policy", "diff", old, new, "--json", code=3).out)), {("weaker", "days-valid", "")})

    def test_diff_and_lint_know_the_envelopes(self):
        old, envelope = self.w.dir / "pcr.policy", f"{6:032x}"
        text = policy_text(self.w, "pcr", tpm(A)).replace("version: 1", "version: 2")
        for change, keys, wanted in ((("", ""), ["policy"], {"sign"}), (("", ""), ["policy", "owner-owner"], {"opens"}),
                                     (("need: 1", "need: 2"), [], {"reseal"}), (("need: 1", "need: 1, regions: [north]"), [], {"reseal"}),
                                     (("need: 1", "need: 1, min_operators: 2"), [], {"reseal"}), (("[pcr]", "[other]"), [], {"shut"})):
            new = signed(self.w, "next", text.replace(*change), keys=keys)
            report = json.loads(execute([BIN / "enfilade", "policy", "diff", old, new, "--documents", self.w.net / "config", "--json"]).out)
            self.assertEqual({r["code"] for r in report["remarks"] if r["subject"] == envelope}, wanted, change)
        report = json.loads(self.w.run("policy", "lint", old, "--documents", self.w.net / "config", "--json").out)
        self.assertEqual({subject for _, _, subject in warnings(report, "alone")}, {"n1", "n2", "west", "east", "op1", "softhsm", "inventory"})
        self.assertEqual({subject for _, _, subject in warnings(report, "failure")}, {"op1", "softhsm"})
        self.assertIn("n1, n2: every secret opens, but a stage has no spare member", [r["text"] for r in report["remarks"]])


if __name__ == "__main__":
    unittest.main()
