# suggest_test: `policy reference` for the clouds and for several machines, and lint's warning about firmware measurements.
import json
import re
import unittest
import unittest.mock

import wording
from evidence_cases import BIND, M, TEST_BIN, VECTORS, file, folder, run, verify
from fake_evidence import boot, every, pki

CA = pki.Ca(every.ORGANISATION)
OWNER = "owner+d0f42841+AddamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea"
PROGRAM = TEST_BIN / "enfilade"
SNP = f"evidence: {{format: snp, measurement: [{M}]}}\n"


def sample(platform, name="vm-1", image="shop 1", without=(), **more):
    """-> a directory as `device evidence` writes it"""
    attesters, sysfs = boot.Vm(CA, name, image, **more).on(platform)
    top = folder({})
    for kind in attesters.keys() - set(without):
        log = None if kind == "snp" else sysfs[boot.TDX_LOG if kind == "tdx" else boot.TPM_LOG]
        every.write(top / kind, attesters[kind](BIND) | {"eventlog.bin": log})
    return top


def machine(name, image="shop 1", **more):
    vm = boot.Vm(CA, name, image, **more)
    return folder(vm.tpm2(BIND) | {"eventlog.bin": vm.sysfs[boot.TPM_LOG]})


def reference(*places, options=()):
    return run("policy", "reference", *(word for place in places for word in ("--from", place)), *options, program=PROGRAM)


def indexes(factor):
    return [int(index) for index in re.findall(r"index: (\d+)", factor)]


class Suggest(unittest.TestCase):
    def factor(self, *places, options=()):
        done = reference(*places, options=options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def refused(self, words, *places, options=()):
        done = reference(*places, options=options)
        self.assertEqual((done.returncode, done.stdout), (2, ""), done.stderr)
        self.assertIn(words, done.stderr)

    def reason(self, kind, place, factor):
        return verify(kind, place, "--no-collateral", "--policy", file(factor), program=PROGRAM)["reason"]

    def test_a_clouds_snp_report_alone_is_refused(self):
        self.refused("on AWS the SEV-SNP measurement covers only the firmware", sample("aws-snp", without=["nitrotpm"]))
        self.refused("on AWS", sample("aws-snp") / "snp/report.bin")
        self.refused("on AWS", file(M), options=["--format", "snp", "--platform", "aws"])
        self.refused("is from aws", sample("aws-snp", without=["nitrotpm"]), options=["--platform", "own"])
        google = sample("google-snp", without=["tpm2"])
        self.refused("on Google Cloud", google, options=["--platform", "google"])
        self.refused("--platform: must be", google, options=["--platform", "gcp"])

    def test_device_evidence_records_the_cloud_and_the_log(self):
        sysfs = folder({})
        every.write((sysfs / boot.VENDOR).parent, {"sys_vendor": b"Google\n"})
        every.write((sysfs / boot.TDX_LOG).parent, {"CCEL": b"the log"})
        made, out = sample("google-snp", without=["tpm2"]), folder({}) / "here"
        every.write(made / "tdx", boot.Vm(CA, "vm-1", "shop 1").tdx(BIND))
        command = [word for part in ("sh", "-c", f'cp {made}/$0/* "$1"') for word in ("--set", f"command={part}")]
        done = run("device", "evidence", "--attester", "command", *command, "--format", "snp", "--format", "tdx", "--out", out,
                   env={"ENFILADE_SYSFS": str(sysfs), "PATH": "/usr/bin:/bin"})
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((out / "tdx/eventlog.bin").read_bytes(), b"the log")
        self.refused("on Google Cloud", out / "snp")
        self.refused("choose one with --format", out)

    def test_an_unknown_host_gets_a_warning(self):
        place = sample("google-snp", without=["tpm2"])
        done = reference(place)
        self.assertIn("# warning: on AWS and Google Cloud", done.stdout)
        self.assertIn("warning: on AWS and Google Cloud", done.stderr)
        self.assertNotIn("on AWS and Google Cloud", self.factor(place, options=["--platform", "own"]))

    def test_a_gpu_is_not_left_out_silently(self):
        place = sample("own-tdx")
        (place / "nvidia").mkdir()
        self.assertIn("nvidia is not part of this factor", reference(place).stderr)

    def test_the_vtpm_is_added_even_if_only_the_report_is_named(self):
        factor = self.factor(sample("google-snp") / "snp", options=["--allow", "milan"])
        self.assertRegex(factor, r'(?s)^all:\n  - evidence:\n +format: snp\n.*  - evidence:\n +format: tpm2\n.*gce_project: \["shop"\]')
        for more, reason in (({"name": "vm-2"}, "ok"), ({"image": "other"}, "measurement"), ({"project": "other"}, "measurement")):
            place = sample("google-snp", **more)
            self.assertEqual([self.reason(kind, place / kind, factor) for kind in ("snp", "tpm2")], ["ok", reason], more)

    def test_a_vtpm_that_measured_no_boot_is_refused(self):
        place = sample("aws-snp", without=["nitrotpm"])
        every.write(place / "tpm2", every.evidence(CA, "tpm2", BIND, banks=((32, 1 << 14),)))
        self.refused("no measurement of the boot", place)

    def test_azure_fits_other_vms_and_paravisors_but_no_other_signer(self):
        factor = self.factor(sample("azure-snp"))
        self.assertEqual(indexes(factor), [2, 3, 4, 7, 8, 9, 11, 12, 13, 14])
        self.assertIn(f"# PCR 6 {wording.PCR_LEFT_OUT}", factor)
        self.assertIn("add the new value when Azure replaces it", factor)
        self.assertEqual(self.reason("azure", sample("azure-snp", "vm-2", firmware="2") / "azure", factor), "ok")
        self.assertEqual(self.reason("azure", sample("azure-snp", image="other") / "azure", factor), "measurement")
        self.assertEqual(self.reason("azure", folder(boot.Vm(CA, "vm-1", "shop 1").azure(BIND, id_key=bytes(48))), factor), "policy")
        self.assertRegex(self.factor(sample("azure-tdx")), r"(?s)\n  measurement: .*# measurement is that of Microsoft's paravisor")

    def test_several_machines(self):
        factor = self.factor(machine("a"), machine("b", firmware="2"))
        self.assertEqual(indexes(factor), [2, 3, 4, 7, 8, 9, 11, 12, 13, 14])
        self.assertRegex(factor, r"# PCR 0 differs between .* left out\n  #   added: .* firmware 2\n  #   removed: .* firmware 1")
        self.assertEqual(self.reason("tpm2", machine("c", firmware="3"), factor), "ok")

    def test_software_that_differs_is_listed_and_never_dropped(self):
        factor = self.factor(machine("a"), machine("b", "shop 2"))
        self.assertRegex(factor, rf"# PCR 11 differs between .*: each value is listed\n  #   changed: {wording.BOOT_LOADER_EVENT} .initrd\n")
        self.assertEqual([self.reason("tpm2", machine("c", image), factor) for image in ("shop 1", "shop 2", "other")], ["ok", "ok", "measurement"])

    def test_one_sample_does_not_pin_what_changes_with_the_memory(self):
        factor = self.factor(machine("a"))
        self.assertEqual(indexes(factor), [2, 3, 4, 7, 8, 9, 11, 12, 13, 14])
        self.assertEqual(self.reason("tpm2", machine("a", firmware="more memory"), factor), "ok")
        self.assertIn(0, indexes(self.factor(machine("a"), machine("b"))))
        self.assertIn(0, indexes(self.factor(sample("google-snp"))))

    def test_a_sample_gives_the_choice_of_phases(self):
        def listed(*options):
            return set(json.loads(re.search(r"index: 11, values: (.*)}", self.factor(machine("a"), options=options))[1]))

        def values(*paths):
            events = boot.events("a", "shop 1")
            return {boot.replay(events + [(11, 0, phase, b"") for phase in path], 32, 12)[11].hex() for path in paths}
        self.assertEqual(listed(), values(boot.PHASES[:1], boot.PHASES))
        self.assertEqual(listed("--needed-in", "initramfs"), values(boot.PHASES[:1]))
        with unittest.mock.patch.object(boot, "PHASES", ()):
            self.assertIn("measures no boot phases", self.factor(machine("a"), options=["--needed-in", "initramfs"]))
        self.assertEqual(listed("--needed-in", "system"),
                         values((), boot.PHASES[:2], boot.PHASES[:3], boot.PHASES, boot.PHASES[2:3], boot.PHASES[2:]))
        self.refused("has no event log", folder(boot.Vm(CA, "a", "shop 1").tpm2(BIND)), options=["--needed-in", "initramfs"])
        self.refused("only to the PCRs of a TPM", sample("own-tdx"), options=["--needed-in", "system"])

    def test_the_lowest_firmware_level_counts(self):
        newer = {at: bytes([10, 0, 0, 0, 0, 0, 25, 84]) for at in (0x180, 0x1e0, 0x1f0)}
        places = [folder(every.evidence(CA, "snp", BIND, fields=fields)) for fields in (newer, {})]
        self.assertEqual([re.findall(r"min_snp: (\d+)", self.factor(*some)) for some in (places[:1], places, places[::-1])], [["25"], ["23"], ["23"]])

    def test_samples_that_do_not_belong_together(self):
        one = machine("a")
        self.refused("differ in platform or formats", one, sample("azure-snp"))
        self.refused(f"{wording.SAMPLES_DIFFER} PCR 0", one, folder(every.evidence(CA, "tpm2", BIND)))
        self.refused("at most 16", *[one] * 17)
        self.refused(wording.UNKNOWN_EVIDENCE, one, file("hello"))
        self.refused(wording.UNKNOWN_EVIDENCE, folder({}))
        self.refused("--allow milan", one, options=["--allow", "milan"])

    def test_lint_warns_where_a_guest_passes_on_firmware_alone(self):
        def warns(factor, *options):
            new = run("policy", "new", "--defaults", "--network", "net", "--name", "p", "--operations", "open", "--owners", OWNER, "--evidence",
                      file(factor), *(options or ("--workloads", "*")))
            self.assertEqual(new.returncode, 0, new.stderr)
            lint = run("policy", "lint", "--json", file(new.stdout))
            self.assertEqual(lint.returncode, 0, lint.stderr)
            return '"firmware-only"' in lint.stdout
        self.assertTrue(warns(SNP, "--guests"))
        self.assertTrue(warns(SNP.replace("}", f", host_data: ['{'00' * 32}']}}"), "--guests"))
        self.assertTrue(warns(f"evidence: {{format: tdx, mrtd: [{M}]}}\n", "--guests"))
        self.assertFalse(warns(SNP))
        for platform in ("aws-snp", "google-snp", "own-snp", "own-tdx"):
            self.assertFalse(warns(self.factor(sample(platform)), "--guests"), platform)
        both = self.factor(sample("google-snp"))
        self.assertTrue(warns(both.replace("all:", "any:"), "--guests"))

    def test_guests_need_evidence_that_needs_no_enrolment(self):
        words = ["policy", "new", "--defaults", "--network", "net", "--name", "p", "--operations", "open", "--owners", OWNER, "--guests"]
        enrolled = file(f"evidence: {{format: tpm2, pcrs: [{{index: 4, values: [{M[:64]}]}}]}}\n")
        for more, says in (([], "needs --evidence"), (["--evidence", file(SNP), "--devices", "web-*"], "--workloads"),
                           (["--evidence", enrolled], "only an enrolled workload"),
                           (["--evidence", file(SNP), "--vouchers", "owners"], "only an enrolled workload")):
            done = run(*words, *more)
            self.assertEqual((done.returncode, says in done.stderr), (2, True), done.stderr)

    @unittest.skipUnless(VECTORS.is_dir(), "needs the published samples")
    def test_published_samples(self):
        self.refused("on AWS", VECTORS / "snp/milan_v3_vlek_vmpl1_aws", options=["--at", 1740000000])
        for name, caveat, key in (("snp_milan_v0", "milan", "id_key_digest"), ("tdx_v1", "sept-ve", "measurement")):
            factor = self.factor(VECTORS / "azure" / name, options=["--allow", caveat])
            self.assertEqual(indexes(factor), [2, 3, 4, 7, 8, 9, 11, 12, 13, 14])
            self.assertEqual(re.findall(r"(?m)^  (measurement|id_key_digest):", factor), [key])
            self.assertEqual(self.reason("azure", VECTORS / "azure" / name, factor), "ok")


unittest.main(verbosity=2)
