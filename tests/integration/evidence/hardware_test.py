# hardware_test: hardware that is newer than this release, NVIDIA's revocations, and the GPU attester.
import base64
import hashlib
import json
import socket
import subprocess
import unittest

import wording
from evidence_cases import BIN, BIND, M, NOW, TEST_BIN, VECTORS, file, folder, made, run, verify
from fake_evidence import every, gpu, intel, pki
from vendor_services import Vendors

TESTERS = pki.Ca(every.ORGANISATION)  # the programs in test-bin trust it as they trust a vendor
STRANGER = pki.Ca("Stranger")
NAMED = {"snp": f"measurement: [{M}]", "tdx": f"mrtd: [{M}]", "nvidia": f"measurements: [{{index: 2, values: [{M}]}}]"}
FOUR_H100 = VECTORS.parent / "samples/nvidia/multi_gpu_hopper.json"


def factor(name, keys=""):
    return f"{{evidence: {{format: {name}, {NAMED[name]}, {keys}}}}}"


def policy(factors):
    return file("enfilade: policy/v1\nnetwork: net\nversion: 1\nname: p\nissued: 2026-01-01T00:00:00Z\nexpires: 2040-01-01T00:00:00Z\n"
                "operations: [open]\nchain_lifetime_s: 60\nowners: [owner+d0f42841+AddamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea]\n"
                f"stages:\n  - {{name: s, need: 1, audit: local, factors: {factors}}}\n")


def ark(ca, product):
    return hashlib.sha256(ca.above(f"rsa ARK-{product}")[0]).hexdigest()


class Case(unittest.TestCase):
    def gives(self, reason, name, parts, keys="", *options, words="", factors=None):
        wanted = policy(factors) if factors else file(factor(name, keys)[1:-1])
        said = verify(name, folder(parts), "--policy", wanted, *options, program=TEST_BIN / "enfilade")
        self.assertEqual(said["reason"], reason, said["text"])
        self.assertIn(words, said["text"])
        return said["claims"]

    def vendors(self, ca):
        self.mock, self.out = Vendors(ca), folder({}) / "collateral"
        self.addCleanup(self.mock.close)
        return self.mock

    def fetch(self, *words, code=0):
        done = run("--out", self.out, *self.mock.options, *words, program=TEST_BIN / "enfilade-collateral", env={})
        self.assertEqual(done.returncode, code, done.stderr)
        return done


class Tdx(Case):
    @staticmethod
    def quote(size, **changes):
        return made("tdx", ca=TESTERS, version=5, size=size, **changes)

    def test_body_type_4(self):
        claims = self.gives("ok", "tdx", self.quote(885, fields={649: b"\x1d" * 32}))
        self.assertEqual((claims["body_type"], claims["body"]["td_id"]), (4, "1d" * 32))
        parts = self.quote(885)
        self.gives("signature", "tdx", parts | {"quote.bin": parts["quote.bin"][:54 + 884] + b"\1" + parts["quote.bin"][54 + 885:]})

    def test_an_updated_module_is_noticed_in_type_4(self):
        self.gives("tcb", "tdx", self.quote(885, fields={0: b"\3\1" + bytes([intel.SVN] * 14)}), words="TDRelaunchAdvised")

    def test_what_is_unknown_is_named_and_needs_the_policy(self):
        for name, parts in (("body-type-5", self.quote(900)), ("vm-index-1", self.quote(885, fields={648: b"\1"}))):
            self.gives("format", "tdx", parts, words=name)
            self.gives("ok", "tdx", parts, f"accept_unknown: [{name}]")

    def test_what_no_policy_admits(self):
        parts = self.quote(648)
        for body_type in (4, 5):
            quote = parts["quote.bin"][:48] + bytes([body_type]) + parts["quote.bin"][49:]
            self.gives("format", "tdx", parts | {"quote.bin": quote}, "accept_unknown: [body-type-5]", words="cannot have 648 bytes")
        self.gives("format", "tdx", parts | intel.tdx(TESTERS, BIND, every.MEASUREMENT, 6), words="unsupported version 6")


class Snp(Case):
    def test_version_6_without_new_fields(self):
        self.gives("ok", "snp", made("snp", ca=TESTERS, version=6))

    def test_what_is_unknown_is_named_and_needs_the_policy(self):
        for name, changes in (("version-7", {"version": 7}), ("bytes-0x208", {"version": 6, "fields": {0x220: b"\1"}}),
                              ("policy-bit-26", {"fields": {11: b"\4"}}), ("cpu-19-b0", {"fields": {0x189: b"\xb0"}}),
                              ("cpu-1a-20", {"product": "Turin", "fields": {0x189: b"\x20"}})):
            parts = made("snp", ca=TESTERS, **changes)
            self.gives("format", "snp", parts, "accept_unknown: [version-8]", words=name)
            self.gives("ok", "snp", parts, f"accept_unknown: [{name}]")
            self.assertEqual(verify("snp", folder(parts), program=TEST_BIN / "enfilade")["reason"], "format")

    def test_azure_has_the_same_rule(self):
        said = verify("azure", folder(made("azure", version=7)), "--trust-given")
        self.assertEqual((said["reason"], "version-7" in said["text"]), ("format", True), said["text"])

    def test_an_unknown_model_keeps_its_products_caveats(self):
        self.gives("policy", "snp", made("snp", ca=TESTERS, product="Milan", fields={0x189: b"\xb0"}), "accept_unknown: [cpu-19-b0]", words="Milan")

    def test_venice_is_refused_by_name(self):
        for model in (0x50, 0x5f, 0xc0, 0xcf):
            self.gives("format", "snp", made("snp", ca=TESTERS, product="Turin", fields={0x189: bytes([model])}),
                       f"accept_unknown: [cpu-1a-{model:x}]", words="Venice")

    def test_the_last_model_of_turin_is_known(self):
        self.gives("ok", "snp", made("snp", ca=TESTERS, product="Turin", fields={0x189: b"\x1f"}))

    def test_a_new_generation_needs_its_root_in_the_policy(self):
        parts, root = made("snp", ca=STRANGER, product="Future"), ark(STRANGER, "Future")
        self.gives("trust", "snp", parts, "accept_unknown: [cpu-1b-01]", words=f"product Future; a policy can trust its root with ark: [{root}]")
        self.gives("format", "snp", parts, f"ark: [{root}]", words="cpu-1b-01")
        self.gives("ok", "snp", parts, f"ark: [{root}], accept_unknown: [cpu-1b-01]")
        self.gives("ok", "snp", made("snp", ca=TESTERS), f"ark: [{root}], accept_unknown: [cpu-1b-01]")

    def test_a_root_counts_only_for_the_factor_that_lists_it(self):
        listing = factor("snp", f"ark: [{ark(STRANGER, 'Genoa')}]")
        self.gives("ok", "snp", made("snp", ca=STRANGER), factors=listing)
        self.gives("trust", "snp", made("snp", ca=STRANGER), factors=f"{{all: [{listing}, {factor('snp')}]}}")

    def test_a_new_generation_has_collateral_under_its_root(self):
        parts, root = made("snp", ca=STRANGER, product="Future"), ark(STRANGER, "Future")
        self.vendors(STRANGER).add_amd("Future", parts)
        names = json.loads(self.fetch("--json", folder(parts | {"leaf.der": None})).stdout)
        self.assertEqual([name[:37] for name in names], [f"snp-{root[:32]}-"] * 2)
        for given in (["report.bin"], ["report.bin", "leaf.der"]):
            self.gives("ok", "snp", {part: parts[part] for part in given}, f"ark: [{root}], accept_unknown: [cpu-1b-01]", "--collateral", self.out)

    def test_an_unknown_root_cannot_replace_a_known_products_item(self):
        chain = STRANGER.above("rsa SEV-Future", "rsa ARK-Future")
        genoa = STRANGER.certificate("rsa SEV-Genoa", "rsa ARK-Future", is_ca=True)
        item = {"leaf.der": made("snp", ca=STRANGER)["leaf.der"], "intermediate.pem": pki.pem(*chain, genoa)}
        done = run("evidence", "verify", "--format", "snp", "--at", NOW, "--collateral", file(pki.pack(("snp", item))), folder(made("snp")))
        self.assertIn(f"{wording.ITEM_NOT_USED}: snp: a known product's certificate leads to an unknown root", done.stderr)

    def test_the_vcek_of_a_version_2_report_is_fetched(self):
        parts = made("snp", ca=TESTERS, version=2)
        self.vendors(TESTERS).add_amd("Milan")
        self.mock.add_amd("Genoa", parts)
        self.fetch(file(parts["report.bin"]))
        self.gives("ok", "snp", {"report.bin": parts["report.bin"]}, "allow: [report-v2]", "--collateral", self.out)

    def test_a_hosts_vcek_for_another_chip_or_version_counts_as_absent(self):
        def reason(name, parts, *options):
            return verify(name, folder(parts), *options, program=TEST_BIN / "enfilade")["reason"]
        older = bytes([10, 0, 0, 0, 0, 0, 22, 84])
        self.vendors(TESTERS).add_amd("Genoa", made("snp", ca=TESTERS))
        for name, part in (("snp", "leaf.der"), ("azure", "vcek.der")):
            for other in ({"tcb": older}, {"chip": b"\7" * 64}):
                with self.subTest(name=name, other=other):
                    parts = made(name, ca=TESTERS) | {part: made("snp", ca=TESTERS, **other)["leaf.der"]}
                    self.assertEqual(reason(name, parts), "collateral")
                    self.fetch(folder(parts))
                    self.assertEqual(reason(name, parts, "--collateral", self.out), "ok")

        # Firmware that has only the older key cannot claim the newer version, and a forged or damaged certificate is not ignored.
        genuine, report = made("snp", ca=TESTERS), made("snp", ca=STRANGER)["report.bin"]
        self.fetch(folder(genuine | {"leaf.der": None}))
        for parts, expected in (({"report.bin": report, "leaf.der": made("snp", ca=TESTERS, tcb=older)["leaf.der"]}, "signature"),
                                (made("snp", ca=STRANGER, tcb=older), "trust"), ({"leaf.der": genuine["leaf.der"][:-1]}, "chain")):
            self.assertEqual(reason("snp", genuine | parts, "--collateral", self.out), expected)

    def test_a_forged_report_gets_no_vcek_and_is_not_kept(self):
        parts, kept = made("snp", ca=TESTERS), folder({})
        self.vendors(TESTERS).add_amd("Genoa", parts)
        forged = parts["report.bin"][:0x90] + bytes(48) + parts["report.bin"][0xc0:]
        samples = pki.pack(("snp", {"report.bin": forged}), ("nitro", {"x": b"x"}), ("nvidia", {"chain.pem": b"x"}), ("../x", {"x": b"x"}))
        done = self.fetch("--json", "--missing", file(samples), "--keep", kept)
        self.assertEqual((list(json.loads(done.stdout)), list(kept.iterdir()), done.stderr.count("warning")), (["snp-genoa-vcek"], [], 4))
        self.assertIn("does not verify the report", done.stderr)
        self.assertIn("is not from", self.fetch("--missing", file(samples[:-1]), code=2).stderr)


class Fleet(Case):
    """A run of the timer for many GPUs."""

    def setUp(self):
        self.vendors(TESTERS).add_amd("Genoa")
        for device in range(24):
            self.mock.add_chain(gpu.device_chain(TESTERS, device))
        gpus = [("nvidia", gpu.nvidia(TESTERS, BIND, every.MEASUREMENT, device)) for device in range(24)]
        self.missing = file(pki.pack(*gpus, ("snp", every.evidence(TESTERS, "snp", BIND))))

    def test_requests_keep_no_descriptors(self):
        for limit in (16, 17):  # libcurl takes them in pairs, and can do without the last pair
            done = run(f"--nofile={limit}", TEST_BIN / "enfilade-collateral", "--out", self.out, *self.mock.options, "--missing", self.missing,
                       program="prlimit", env={"PATH": "/usr/bin"})
            self.assertEqual((done.returncode, done.stderr.count("warning")), (0, 0), done.stderr)

    def test_a_service_that_is_down_is_reported_and_does_not_hold_up_the_others(self):
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            done = self.fetch("--json", f"--url=nvidia=http://127.0.0.1:{closed.getsockname()[1]}", "--missing", self.missing, code=4)
        self.assertEqual((list(json.loads(done.stdout)), done.stderr.count("asking nvidia")), (["snp-genoa-vcek"], 3))


class Nvidia(Case):
    def gpu(self, reason, items, keys="", words="", **changes):
        return self.gives(reason, "nvidia", made("nvidia", ca=TESTERS, **changes), keys, "--collateral", file(pki.pack(*items)), words=words)

    def test_the_gpus_own_certificate_is_checked(self):
        upper = gpu.items(TESTERS, devices=[])
        self.gpu("collateral", upper, words="no-revocation")
        self.gpu("ok", gpu.items(TESTERS, devices=[0]))
        self.gpu("revocation", [*upper, ("nvidia", gpu.collateral(TESTERS, chain=gpu.device_chain(TESTERS), revoked=True))])

    def test_the_decoders_measurement_is_skipped_only_while_it_is_off(self):
        def reason(index, **changes):
            wanted = file(f"evidence: {{format: nvidia, allow: [no-revocation], measurements: [{{index: {index}, values: [{M}]}}]}}")
            return verify("nvidia", folder(made("nvidia", **changes)), "--trust-given", "--policy", wanted)["reason"]
        self.assertEqual([reason(36), reason(35), reason(36, decoder=b"\xaa"), reason(36, decoder=None), reason(36, chip="LS10")],
                         ["ok", *["measurement"] * 4])

    def test_a_withdrawn_manifest_fails_only_its_own_factor(self):
        self.vendors(TESTERS).add_chain(gpu.device_chain(TESTERS))
        for name, index, value, signer in (("NV_GPU_DRIVER_GH100_550.1", 1, every.MEASUREMENT, "p384 driver"),
                                           ("NV_GPU_VBIOS_1010_0200_882_96009F0001", 0, bytes(48), "p384 vbios")):
            self.mock.add_manifest(name, index, value, signer)
        parts, manifests = made("nvidia", ca=TESTERS), folder({})
        sample = folder(parts)
        self.fetch("--manifests", manifests, sample)
        driver, vbios = sorted(manifests.iterdir())
        text = run("policy", "reference", "--from", driver, "--from", vbios, program=TEST_BIN / "enfilade").stdout
        signers = [hashlib.sha256(gpu.signer_chain(TESTERS, key)[0]).hexdigest()[:32] for key in ("p384 driver", "p384 vbios")]
        self.assertIn(f"manifest_signers: {json.dumps(signers)}", text)
        both = f"manifest_signers: {json.dumps(signers)}"
        self.gives("ok", "nvidia", parts, both, "--collateral", self.out)
        self.fetch(sample)
        self.gives("collateral", "nvidia", parts, both, "--collateral", self.out, words=f"nvidia-rim-{signers[0]}")
        self.mock.revoke(gpu.signer_chain(TESTERS, "p384 driver")[0])
        self.fetch("--samples", manifests, sample)
        self.gives("revocation", "nvidia", parts, both, "--collateral", self.out, words=wording.WITHDRAWN_BY_NVIDIA)
        either = f"{{any: [{factor('nvidia', both)}, {factor('nvidia', f'manifest_signers: [{signers[1]}]')}]}}"
        self.gives("ok", "nvidia", parts, "", "--collateral", self.out, factors=f"{{all: [{factor('snp')}, {either}]}}")

    @unittest.skipUnless(VECTORS.is_dir(), "the published samples are not here")
    def test_real_reports_name_their_manifests(self):
        for case, ids in (("hopper_535_vbios_rim", ["NV_GPU_DRIVER_GH100_535.86.09", "NV_GPU_VBIOS_1010_0200_882_96005E0001"]),
                          ("blackwell_575", ["NV_GPU_CC_DRIVER_GB100_575.32", "NV_GPU_VBIOS_G525_0220_886_970088000F"])):
            claims = verify("nvidia", VECTORS / "nvidia" / case, at=1760000000)["claims"]
            self.assertEqual((claims["manifests"], list(claims["skipped"])), (ids, ["36"]))

    @unittest.skipUnless(VECTORS.is_dir(), "the published samples are not here")
    def test_a_real_manifests_signer_is_asked_for(self):
        self.vendors(TESTERS)
        self.assertIn("status 404", self.fetch(VECTORS / "nvidia/hopper_535_vbios_rim/rim_0.xml", code=4).stderr)
        self.assertEqual(self.mock.asked, ["/"])


class Attester(unittest.TestCase):
    def collect(self, output, *options, script="", code=0):
        """Runs `device evidence` with an nvattest that prints this output."""
        self.place = folder({"output": output, "nvattest": f'#!/bin/sh\ncd "${{0%/*}}"; echo "$@" >>calls; cat output; {script}\n'.encode()})
        (self.place / "nvattest").chmod(0o755)
        words = [BIN / "enfilade-gpu-evidence", "--nvattest", self.place / "nvattest", *options]
        done = run("device", "evidence", "--out", self.place / "out", "--format", "nvidia", "--bind", BIND.hex(), "--attester", "command",
                   *(f"--set=command={word}" for word in words))
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout.split() if code == 0 else done.stderr

    def test_eight_gpus_and_their_switches_fit(self):
        pieces = [every.evidence(TESTERS, "nvidia", BIND, device=device) for device in range(8)]
        self.assertGreater(sum(len(part) for part in pieces[0].values()), 8900)
        self.assertEqual(len(self.collect(gpu.nvattest_output(pieces), "--switches")), 16)
        self.assertEqual((self.place / "out/nvidia-8/report.bin").read_bytes(), pieces[7]["report.bin"])
        self.assertEqual((self.place / "calls").read_text().splitlines(),
                         [f"collect-evidence --device {kind} --nonce {hashlib.sha256(BIND).hexdigest()} --format json"
                          for kind in ("gpu", "nvswitch")])

    @unittest.skipUnless(FOUR_H100.exists(), "the published samples are not here")
    def test_real_h100s(self):
        devices = json.loads(FOUR_H100.read_text()) * 2
        places = self.collect(json.dumps(devices).encode())
        self.assertEqual([verify("nvidia", place, "--nonce", devices[0]["nonce"], at=1760000000)["reason"] for place in places], ["ok"] * 8)

    def test_failures_are_named(self):
        device = dict.fromkeys(("evidence", "certificate"), base64.b64encode(b"x").decode())
        for output, script, words in (({"result_code": 3, "result_message": "NVML Init Failed", "evidences": None}, "exit 3", "NVML Init Failed"),
                                      ("text", "", "not JSON"), ("text", "exit 9", "exit code 9"), ([device], "kill $$", "signal 15"),
                                      ([], "", "no device"), ([device] * 25, "", "more than 24"), ([device | {"evidence": "?"}], "", "not base64"),
                                      ([], "yes", "too long")):
            self.assertIn(words, self.collect(json.dumps(output).encode(), script=script, code=4))
        done = subprocess.run([BIN / "enfilade-gpu-evidence", "--nvattest", self.place / "absent", "nvidia", self.place], input=BIND,
                              capture_output=True, check=False)
        self.assertEqual((done.returncode, b"install NVIDIA's" in done.stderr), (2, True))


unittest.main(verbosity=2)
