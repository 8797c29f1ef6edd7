# vendors_test: what `policy reference` and `policy lint` say about AMD's minimum versions, Intel's checks and a firmware's PCRs.
import calendar
import json
import os
import re
import time
import unittest

from evidence_cases import M, TOP, VECTORS, file, folder, made, run, verify
from fake_evidence import boot
from fake_evidence.pki import DAY, le

OWNER = "owner+d0f42841+AddamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea"
PAGE = (TOP / "deploy/manual/reference/policy.md").read_text()
ROWS = [(product, cpu, int(snp), int(ucode)) for product, cpu, snp, ucode in re.findall(r"\| `(\w+)` \| `(..-..-..)` \| (\d+) \| (\d+) \|", PAGE)]
TABLE_TIME = calendar.timegm(time.strptime(re.search(r"table is from ([\d-]+)", PAGE)[1], "%Y-%m-%d"))
BELOW = "but AMD's minimum"


def machine(product, cpu, snp, ucode, name="snp"):
    tcb = bytes([1, 2, 3, snp, 0, 0, 0, ucode] if product == "turin" else [9, 0, 0, 0, 0, 0, snp, ucode])
    return folder(made(name, product=product.title(), tcb=tcb, fields={0x188: bytes.fromhex(cpu.replace("-", ""))}))


def reference(place, *options):
    done = run("policy", "reference", "--trust-given", "--from", place, *options)
    assert done.returncode == 0, done.stderr
    return done


def policy(keys):
    new = run("policy", "new", "--defaults", "--network", "net", "--name", "p", "--operations", "open", "--owners", OWNER, "--workloads", "*",
              "--evidence", file(keys if "evidence:" in keys else f"evidence: {{format: {keys}}}\n"))
    assert new.returncode == 0, new.stderr
    return file(new.stdout)


def codes(keys):
    return {remark["code"] for remark in json.loads(run("policy", "lint", "--json", policy(keys)).stdout)["remarks"]}


class Amd(unittest.TestCase):
    def test_each_row_of_the_manual_is_the_limit_for_machines_and_factors(self):
        self.assertEqual(len(ROWS), 7)
        for product, cpu, snp, ucode in ROWS:
            for versions, is_below in (((snp, ucode), False), ((snp - 1, ucode), True), ((snp, ucode - 1), True)):
                with self.subTest(cpu=cpu, versions=versions):
                    done = reference(machine(product, cpu, *versions))
                    self.assertEqual((BELOW in done.stdout, BELOW in done.stderr), (is_below, is_below))
                    keys = f"snp, measurement: [{M}], cpu: [{cpu}], allow: [milan, old-tcb], min_snp: {versions[0]}, min_ucode: {versions[1]}"
                    self.assertEqual("amd-minimum" in codes(keys), is_below)

    def test_the_built_in_minimum_still_admits_but_is_warned_of(self):
        for name in ("snp", "azure"):
            place = machine("genoa", "19-11-01", 23, 84, name)
            done = reference(place)
            self.assertIn(f"firmware 23 and microcode 84, {BELOW}", done.stderr)
            self.assertEqual(verify(name, place, "--trust-given", "--policy", file(done.stdout))["reason"], "ok")
            self.assertIn("amd-minimum", codes(done.stdout))
        self.assertIn("no minimum is known", reference(machine("genoa", "19-11-07", 30, 86)).stderr)

    def test_the_figures_of_one_product_do_not_admit_another(self):
        factor = reference(machine("turin", "1a-02-01", 8, 81)).stdout
        self.assertNotIn("amd-minimum", codes(factor))
        self.assertEqual(verify("snp", machine("genoa", "19-11-01", 23, 84), "--trust-given", "--policy", file(factor))["reason"], "policy")
        self.assertIn("amd-minimum", codes(f"snp, measurement: [{M}], min_snp: 8, min_ucode: 81"))
        self.assertNotIn("amd-minimum", codes(f"snp, measurement: [{M}], min_snp: 8, product: [turin]"))

    def test_another_stepping_is_admitted_alone(self):
        genoa_x = machine("genoa", "19-11-02", 30, 81)
        done = reference(genoa_x, "--allow", "old-tcb")
        self.assertIn("amd-minimum", codes(done.stdout))
        factor = done.stdout + "  " + re.search(r"add `(cpu: .*)`", done.stderr)[1] + "\n"
        self.assertNotIn("amd-minimum", codes(factor))
        for place, reason in ((genoa_x, "ok"), (machine("genoa", "19-11-01", 30, 81), "policy")):
            self.assertEqual(verify("snp", place, "--trust-given", "--policy", file(factor))["reason"], reason)

    def test_a_machine_is_not_given_the_figures_of_another_cpu(self):
        for product, cpu, snp, ucode in ROWS:
            done = reference(machine(product, cpu, snp, ucode), "--allow", "old-tcb")
            self.assertNotIn("raise `min_snp`", done.stderr)
            if "amd-minimum" in codes(done.stdout):
                self.assertIn(f"for that CPU: add `cpu: [{cpu}]`", done.stderr)

    def test_an_old_table_is_warned_of_and_changes_no_result(self):
        snp, results = policy(f"snp, measurement: [{M}]"), set()
        for days, is_old in ((180, False), (186, True)):
            at = TABLE_TIME + days * DAY
            env = {**os.environ, "LD_PRELOAD": os.environ["ENFILADE_SHIFT"], "ENFILADE_SHIFT_S": str(at - int(time.time()))}
            lint = run("policy", "lint", snp, env=env)
            factor = reference(file(M), "--format", "snp", "--at", at)
            self.assertEqual([done.stderr.count("six months") for done in (lint, factor)], [is_old] * 2)
            self.assertEqual(run("policy", "lint", policy(f"tdx, mrtd: [{M}]"), env=env).stderr, "")
            results.add((lint.returncode, lint.stdout, factor.stdout))
        self.assertEqual(len(results), 1)


class Boot(unittest.TestCase):
    def test_constant_events_are_no_measurement(self):
        def linted(pcrs):
            listed = ", ".join(f"{{index: {index}, values: ['{value}']}}" for index, value in pcrs.items())
            return codes(f"tpm2, pcrs: [{listed}]") & {"no-boot-program", "no-loader-pcr", "no-boot-pcr", "only-secure-boot"}
        measured, separated = "ab" * 32, (4, 0, b"os-separator", b"")
        empty = boot.replay([boot.SEPARATOR], 32, 5)[4].hex()
        for events in ([boot.CALLING, boot.SEPARATOR], [boot.SEPARATOR, boot.CALLING], [boot.SEPARATOR], [boot.CALLING, boot.SEPARATOR, separated]):
            constant = boot.replay(events, 32, 5)[4].hex()
            self.assertEqual(linted({4: constant, 7: measured}), {"no-boot-program", "only-secure-boot"})
            self.assertEqual(linted({2: empty, 4: constant, 7: measured, 9: measured}), {"no-boot-program"})
            self.assertEqual(linted({2: measured, 4: constant}), set())
        self.assertEqual([linted({7: empty}), linted({2: measured})], [{"no-boot-pcr"}, {"no-loader-pcr"}])

    def test_a_pcr_2_with_the_boot_program_is_never_left_out(self):
        def sample(image, events, has_log):
            events = [*events, (2, 0x80000003, image, boot.STARTED[3])]
            parts = made("tpm2", banks=((32, 0xff),), values=b"".join(boot.replay(events, 32, 8)))
            return folder(parts | {"eventlog.bin": boot.log(events) if has_log else None})
        for events, has_log, is_kept in ((boot.BEFORE_PCR_2, False, True), ([*boot.BEFORE_PCR_2, boot.OWN_PROGRAM], True, True),
                                         ([*boot.BEFORE_PCR_2, boot.STARTED], True, False)):
            factor = reference(sample(b"1", events, has_log), "--from", sample(b"2", events, has_log)).stdout
            self.assertEqual("index: 2," in factor, is_kept, factor)

    def test_the_agent_may_use_the_same_devices_in_the_initramfs(self):
        early, late = (re.findall(r"(?m)^DeviceAllow=.*", (TOP / "deploy" / unit).read_text())
                       for unit in ("boot/dracut/enfilade-initrd.service", "systemd/enfilade-agent.service"))
        self.assertEqual(early, late)


class Intel(unittest.TestCase):
    def test_new_factors_offer_the_checks_and_lint_warns_of_others(self):
        odd = {"fields": {120: le(1 << 28 | 1 << 40, 8)}}
        for name, more in (("tdx", {}), ("azure", {"is_tdx": True})):
            factor = reference(folder(made(name, **more))).stdout.replace("# checks:", "checks:")
            self.assertIn("intel-checks", codes(factor.replace("checks:", "# checks:")))
            self.assertEqual([verify(name, folder(made(name, **more, **change)), "--trust-given", "--policy", file(factor))["reason"]
                              for change in ({}, odd)], ["ok", "tcb"])
            self.assertEqual(codes(factor) & {"intel-checks", "amd-minimum"}, set())
            self.assertIn("intel-checks", codes(factor.replace("current-tcb, ", "")))
        self.assertIn("refused by checks: td-attributes", reference(folder(made("tdx", **odd))).stdout)
        self.assertIn("# checks:", reference(file(M), "--format", "tdx").stdout)
        self.assertIn("intel-checks", codes(f"tdx, mrtd: [{M}]"))
        for name in ("azure", "sgx"):
            self.assertNotIn("intel-checks", codes(reference(folder(made(name))).stdout))

    @unittest.skipUnless(VECTORS.is_dir(), "the published samples are missing")
    def test_a_real_platform_that_is_up_to_date_has_no_age(self):
        place = VECTORS / "tdx/tdx5_gotdx_uptodate"
        at = json.loads((place / "expected.json").read_text())["eval_time"]
        factor = run("policy", "reference", "--from", place, "--at", at).stdout.replace("# checks:", "checks:") + "  max_tcb_age_days: 30\n"
        self.assertEqual(verify("tdx", place, "--policy", file(factor), at=at)["text"], "")


unittest.main()
