# commands_test: tests `evidence show`, `evidence verify`, `policy reference` and `enfilade-collateral`.
import base64
import http.server
import json
import re
import threading
import unittest
import urllib.parse

import wording
from evidence_cases import BIN, M, NOW, TEST_BIN, TOP, file, folder, made, run, verify
from fake_evidence import amd, every, gpu, intel, pki

POLICY = """enfilade: policy/v1
network: net
version: 1
name: p
issued: 2026-01-01T00:00:00Z
expires: 2040-01-01T00:00:00Z
operations: [open]
chain_lifetime_s: 60
owners: [owner+d0f42841+AddamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea]
stages:
  - {name: s, need: 1, audit: local, factors: %s}
"""
PCCS_CRL, EARLY_INFO = "/sgx/certification/v4/rootcacrl", f"/tdx/certification/v4/tcb?fmspc={intel.FMSPC.hex()}&update=early"
SNP = "{evidence: {format: snp, measurement: [%s]}}"


class Commands(unittest.TestCase):
    def wrong(self, words, *call):
        done = run(*call)
        self.assertEqual((done.returncode, done.stdout, words in done.stderr), (2, "", True), done.stderr)

    def test_a_reference_is_met_by_its_evidence_and_by_no_other(self):
        for name in every.FORMATS:
            place, options = folder(made(name)), ["--trust-given", *["--no-collateral"] * (name == "nvidia")]
            policy = file(run("policy", "reference", "--trust-given", "--from", place).stdout)
            self.assertEqual(verify(name, place, "--policy", policy, *options)["text"], "", name)
            said = verify(name, folder(made(name, measurement=b"\xee" * 48)), "--policy", policy, *options)
            self.assertRegex(said["reason"] + said["text"], f"^measurement.*{M[:64]}.*{'ee' * 32}")

    def test_a_reference_allows_nothing_by_itself(self):
        factor = run("policy", "reference", "--from", file(made("snp", fields={10: b"\x0b", 0x30: b"\1"})["report.bin"]))
        self.assertIn("not verified", factor.stderr)
        self.assertRegex(factor.stdout, r"# refused without allow: \[debug\].*\n  # refused without max_vmpl")

    def test_computed_measurements(self):
        for name, text in (("snp", M + "\n"), ("snp", f"0x{M.upper()}\r\n".encode("utf-8-sig")), ("snp", base64.b64encode(every.MEASUREMENT)),
                           ("tdx", json.dumps({"MRTD": M, "rtmr0": "00" * 48})), ("nitro", json.dumps({"Measurements": {"PCR0": M}}))):
            factor = run("policy", "reference", "--format", name, "--from", file(text)).stdout
            self.assertEqual(verify(name, folder(made(name)), "--trust-given", "--policy", file(factor))["reason"], "ok")
        self.wrong("needs --format", "policy", "reference", "--from", file(M))
        self.wrong("line 2: not JSON", "policy", "reference", "--format", "snp", "--from", file(f'{{"measurement": "{M}",\n}}'))
        for text in (M[:-2], "", json.dumps({"a": {"measurement": M}, "b": {"measurement": M}})):
            self.wrong("expected exactly one measurement", "policy", "reference", "--format", "snp", "--from", file(text))

    def test_show_in_words(self):
        said = run("evidence", "show", file(made("snp", fields={10: b"\x0b"})["report.bin"])).stdout
        self.assertRegex(said, f"(?s)^AMD SEV-SNP report .* not verified\n.*measurement +{M}\n.*caveat debug")
        self.assertNotIn("\x1b", run("evidence", "show", folder(made("ear", claims={"\x1b[2J": "\x1b[2J"}))).stdout)
        self.wrong(wording.UNKNOWN_EVIDENCE, "evidence", "show", file("hello"))

    def test_files_as_editors_save_them(self):
        parts = made("ear")
        saved = {name: (data.decode() + "\n").replace("\n", "\r\n").encode("utf-8-sig") for name, data in parts.items()}
        self.assertEqual(verify("ear", folder(saved), "--trust-given")["reason"], "ok")

    def test_wrong_calls(self):
        call, place = ("evidence", "verify", "--format"), folder(made("snp"))
        self.wrong("not one of tpm2, snp", *call, "sev", "--at", NOW, place)
        self.wrong("--at", *call, "snp", "--at", "today", place)
        self.wrong("--nonce", *call, "snp", "--at", NOW, "--nonce", "abc", place)
        self.wrong("quote.bin", *call, "tdx", "--at", NOW, place)
        self.wrong("asks for no evidence", *call, "snp", "--at", NOW, "--policy", file(POLICY % "{device: enrolled}"), place)

    def test_a_whole_policy(self):
        for kind, reason in (("any", "ok"), ("all", "measurement")):
            policy = file(POLICY % f"{{{kind}: [{{device: enrolled}}, {SNP % ('11' * 48)}, {SNP % M}]}}")
            self.assertEqual(verify("snp", folder(made("snp")), "--trust-given", "--policy", policy)["reason"], reason)

    def test_a_gpu_is_asked_for_only_beside_a_tee(self):
        card = f"{{evidence: {{format: nvidia, measurements: [{{index: 2, values: [{M}]}}]}}}}"
        for factors in (card, f"{{any: [{SNP % M}, {card}]}}", f"{{at_least: {{count: 2, of: [{SNP % M}, {card}, {{device: enrolled}}]}}}}"):
            self.wrong("does not attest the machine", "document", "show", file(POLICY % factors))
        self.assertEqual(run("document", "show", file(POLICY % f"{{all: [{SNP % M}, {card}]}}")).returncode, 0)

    def test_reference_warns_of_pcrs_that_prove_too_little(self):
        def factor(*pcrs):
            place = folder(made("tpm2", banks=((32, sum(1 << pcr for pcr in pcrs)),)))
            return run("policy", "reference", "--trust-given", "--from", place).stdout
        self.assertIn(f"# warning: {wording.NO_BOOT_PCR}", factor(14))
        self.assertIn(f"# PCR 16 {wording.PCR_LEFT_OUT}: software can reset it", factor(4, 7, 16))
        self.assertIn(f"# warning: {wording.PCR_11_WITHOUT_12} 12", factor(4, 7, 11))
        self.assertRegex(factor(4, 7, 11, 12, 13), r"index: 13.*\n$")

    def test_the_manual_has_every_key_caveat_and_reason(self):
        source = "".join(path.read_text() for path in (TOP / "common/evidence").rglob("*.[ch]"))
        names = set(re.findall(r'(?:RULE\(|struct caveat \w+ = \{\s*|X\(\w+, )"([\w-]+)"', source))
        page = (TOP / "deploy/manual/reference/policy.md").read_text()
        self.assertGreater(len(names), 80)
        self.assertEqual([name for name in sorted(names) if f"`{name}`" not in page], [])


class Vendors(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.asked.append(self.path)
        request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = self.server.answers.get(self.path)
        if request:
            body = next(response for serial, response in body.items() if serial in request)
        self.send_response(self.server.statuses.pop() if self.server.statuses else 200 if body else 404)
        for header in (("TCB-Info-Issuer-Chain", urllib.parse.quote(self.server.chain)), ("Retry-After", 1), ("Location", "/elsewhere")):
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(body or b"")

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Fetching(unittest.TestCase):
    ca = pki.Ca(every.ORGANISATION)

    def setUp(self):
        snp, tdx = made("snp", ca=self.ca, product="Turin"), intel.collateral(self.ca)
        self.evidence = {"snp": file(snp["report.bin"]), "tdx": file(made("tdx", ca=self.ca)["quote.bin"]),
                         "nvidia": folder(made("nvidia", ca=self.ca))}
        self.server = http.server.HTTPServer(("127.0.0.1", 0), Vendors)
        self.server.asked, self.server.statuses, self.server.chain = [], [], tdx["tcb_signing_chain.pem"]
        self.server.answers = {
            "/vcek/v1/Turin/cert_chain": snp["intermediate.pem"] + snp["root_ark.pem"], "/vcek/v1/Turin/crl": snp["crl.der"],
            f"/vcek/v1/Turin/{amd.CHIP[:8].hex()}?fmcSPL=1&blSPL=2&teeSPL=3&snpSPL=4&ucodeSPL=81": snp["leaf.der"],
            "/IntelSGXRootCA.der": tdx["root_ca_crl.der"], "/sgx/certification/v4/pckcrl?ca=platform&encoding=der": tdx["pck_crl.der"],
            "/tdx/certification/v4/qe/identity": tdx["qe_identity.json"],
            f"/tdx/certification/v4/tcb?fmspc={intel.FMSPC.hex()}": tdx["tcb_info.json"],
            "/": {self.ca.serial(key): gpu.response(self.ca, gpu.device_chain(self.ca)[i:])
                  for i, key in enumerate(("p384 GH100 A01 GSP BROM#0", gpu.PROVISIONER, gpu.IDENTITY))}}
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)
        self.out = file("before")

    def fetch(self, *names, programs=TEST_BIN):
        urls = [f"--url={service}=http://127.0.0.1:{self.server.server_port}" for service in ("amd", "intel", "intel-root", "nvidia")]
        return run("--json", "--out", self.out, *urls, *map(self.evidence.get, names), program=programs / "enfilade-collateral", env={})

    def test_what_is_fetched_completes_the_evidence(self):
        done = self.fetch(*self.evidence, "snp")
        self.assertEqual((done.returncode, len(json.loads(done.stdout))), (0, 6), done.stderr)
        self.assertEqual(sorted(self.server.asked), sorted([*self.server.answers, "/", "/", PCCS_CRL, EARLY_INFO]))
        for name, place in self.evidence.items():
            said = verify(name, place, "--collateral", self.out, program=TEST_BIN / "enfilade")
            self.assertEqual((said["text"], said["caveats"]), ("", []))

    def test_firmware_that_is_out_of_date_is_named(self):
        self.evidence["azure"] = folder(made("azure", ca=self.ca, is_tdx=True))
        self.assertNotIn("firmware", self.fetch(*self.evidence).stderr)
        for levels, words in (([intel.platform_level(6), intel.platform_level(5, "OutOfDate")], "Intel's verdict on its firmware is OutOfDate"),
                              ([intel.platform_level(6)], "its TCB is below every"), ([intel.platform_level(5, "Revoked")], "its TCB is revoked")):
            info = intel.collateral(self.ca, info={"tcbLevels": levels})["tcb_info.json"]
            self.server.answers[f"/tdx/certification/v4/tcb?fmspc={intel.FMSPC.hex()}"] = info
            done = self.fetch("tdx", "azure")
            self.assertEqual((done.returncode, len(json.loads(done.stdout))), (0, 1), done.stderr)
            for name in ("tdx", "azure"):
                self.assertRegex(done.stderr, f"warning: {self.evidence[name]}: .*{words}.* have its firmware updated")

        self.evidence["snp"] = folder(made("snp", ca=self.ca, product="Turin", tcb=bytes([1, 2, 3, 3, 0, 0, 0, 81])))
        self.assertIn("its firmware or microcode is below", self.fetch("snp").stderr)

    def test_a_host_that_gives_only_the_leaf(self):
        self.fetch("snp")
        parts = made("snp", ca=self.ca, product="Turin")
        place = folder({name: parts[name] for name in ("report.bin", "leaf.der")})
        self.assertEqual(verify("snp", place, "--collateral", self.out, program=TEST_BIN / "enfilade")["text"], "")

    def test_a_pccs_serves_the_roots_crl(self):
        self.server.answers[PCCS_CRL] = self.server.answers.pop("/IntelSGXRootCA.der").hex().encode() + b"\n"
        done = self.fetch("tdx")
        self.assertEqual((done.returncode, "/IntelSGXRootCA.der" in self.server.asked), (0, False), done.stderr)
        self.assertEqual(verify("tdx", self.evidence["tdx"], "--collateral", self.out, program=TEST_BIN / "enfilade")["text"], "")

    def test_early_collateral_is_an_item_of_its_own_and_optional(self):
        def names(ca=self.ca, number=19, **info):
            later = {"tcbEvaluationDataNumber": number}
            early = intel.collateral(ca, info={**later, "tcbLevels": [intel.platform_level(6)], **info}, identity=later)
            self.server.answers |= {EARLY_INFO: early["tcb_info.json"], "/tdx/certification/v4/qe/identity?update=early": early["qe_identity.json"]}
            done = self.fetch("tdx")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(verify("tdx", self.evidence["tdx"], "--collateral", self.out, program=TEST_BIN / "enfilade")["text"], "")
            return list(json.loads(done.stdout))
        name = f"tdx-{intel.FMSPC.hex()}-platform"
        self.assertEqual(names(), [name, f"early-{name}"])
        self.assertEqual([names(number=18), names(pki.Ca("Example")), names(fmspc="11" * 6)], [[name]] * 3)
        self.server.statuses += [503, 200, 200, 200, 200, 503]
        self.assertEqual((names(), self.server.statuses), ([name], []))

    def test_answers_are_verified(self):
        self.assertEqual(self.fetch("snp", programs=BIN).returncode, 3)
        self.server.answers["/vcek/v1/Turin/crl"] = self.ca.crl("rsa ARK-Turin", (NOW - 99, NOW - 9))
        self.assertIn("has expired", self.fetch("snp").stderr)
        self.assertEqual(self.out.read_text(), "before")

    def test_it_waits_when_asked_and_follows_no_redirect(self):
        self.server.statuses += [429, 302, 404]
        done = self.fetch("tdx", "nvidia")
        self.assertEqual((done.returncode, len(json.loads(done.stdout))), (4, 3), done.stderr)
        self.assertEqual(self.server.asked, [PCCS_CRL, "/IntelSGXRootCA.der", "/", "/", "/", "/"])


unittest.main()
