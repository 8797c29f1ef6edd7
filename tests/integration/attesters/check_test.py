# check_test: `enfilade device check` judges a machine and reveals nothing of it, and `enroll` has a remedy for each TPM that it refuses.
import hashlib
import json
import re
import socket
import unittest

from cryptography import x509

from case import BIND, CLIENT, TOP, Case, files
from provisioned_tpm import Authority, Chip, der

from evidence_cases import TEST_BIN
from fake_evidence import boot, every, pki
from fake_kernel import table

CA = pki.Ca(every.ORGANISATION)
EK_CERTIFICATE = 0x01c0000a
SECURE_BOOT = "firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c"
BANKS = ("sha1", "sha256", "sha384", "sha512")
# The bound value, keys, serial numbers and measurements would appear in hex or base64. Every path has a slash.
PRIVATE = r"(?i)[0-9a-f]{14}|[a-z0-9+]{28}|/"


class Check(Case):
    def setUp(self):
        super().setUp()
        self.env = {key: value for key, value in self.env.items() if key != "ENFILADE_CONFIG"}
        for name in ("ENFILADE_SYSFS", "TMPDIR", "HOME"):
            self.env[name] = str(self.dir / name)
            (self.dir / name).mkdir()

    def sysfs(self, name, data):
        path = self.dir / "ENFILADE_SYSFS" / name
        every.write(path.parent, {path.name: data})

    def check(self, attester, code=0, private=()):
        """Runs the command with and without --json, and searches all its output. -> {check: [(verdict, text and remedy)]}"""
        self.env["ENFILADE_CONFIG"] = str(self.file(f"{CLIENT}attester: {json.dumps(attester, default=str)}\n"))
        as_text, as_json = (self.call(TEST_BIN / "enfilade", "device", "check", *more, code=code) for more in ((), ("--json",)))
        for said in (as_text.stdout + as_text.stderr, as_json.stdout + as_json.stderr):
            self.assertNotRegex(said, PRIVATE)
            self.assertEqual([word for word in (self.dir.name, *private) if word in said], [])

        report, found = json.loads(as_json.stdout), {}
        self.assertIn(report["verdict"], {0: ("ok", "warning"), 3: ("failed",), 4: ("unknown",)}[code])
        self.assertEqual([line.split()[:2] for line in as_text.stdout.splitlines()], [[one["verdict"], one["check"]] for one in report["checks"]])
        for one in report["checks"]:
            self.assertTrue(one["remedy"] or one["verdict"] == "ok", one)
            found.setdefault(one["check"], []).append((one["verdict"], f"{one['text']}. {one['remedy']}"))
        return found

    def has(self, found, check, verdict, words=""):
        self.assertTrue(any(verdict == said and words in text for said, text in found.get(check, [])), found)


class Tpm(Check):
    def setUp(self):
        super().setUp()
        self.chip = Chip(self)
        self.tpm = {"kind": "tpm2", "device": self.chip.tcti}
        self.no_node = self.enterContext(socket.socket())
        self.no_node.bind(("127.0.0.1", 0))

    def restart(self, banks=None):
        if banks:
            self.chip.tool("pcrallocate", "+".join(f"{bank}:{'all' if bank in banks else 'none'}" for bank in BANKS))
        self.chip.power("stop")
        self.chip.power("start")

    def measure(self, events, bank="sha256"):
        self.chip.tool("pcrextend", *(f"{pcr}:{bank}={hashlib.new(bank, hashed).hexdigest()}" for pcr, _, hashed, _ in events))

    def boot(self, events=None):
        events = events or boot.events("web-1", "image")
        self.measure(events)
        self.sysfs(boot.TPM_LOG, boot.log(events))

    def enroll(self, *options, code, says=""):
        """Exit code 4 means that it has accepted the TPM, and found no node."""
        invitation = f"enfilade:example.test@127.0.0.1:{self.no_node.getsockname()[1]}/{'ab' * 32}"
        return self.enfilade("enroll", invitation, "--name=web-1", "--dir", self.path(), "--tcti", self.chip.tcti, "--wait=0", *options,
                             code=code, says=says)

    def refused(self, check, code, remedy):
        self.enroll(code=code, says=remedy)
        self.has(self.check(self.tpm, code=3), check, "failed", remedy)

    def test_a_healthy_machine_passes_and_nothing_is_left_behind(self):
        certificate = Authority("Factory 7").issue(self.chip.public("createek", "-G", "ecc"), "agree")
        self.chip.store(EK_CERTIFICATE, der(certificate))
        self.boot()
        self.sysfs(SECURE_BOOT, bytes([6, 0, 0, 0, 1]))

        def state():
            handles = [self.chip.tool("getcap", f"handles-{kind}") for kind in ("transient", "persistent", "nv-index", "loaded-session")]
            return handles, self.chip.tool("pcrread"), files(self.dir / "TMPDIR"), files(self.dir / "HOME"), set(self.dir.glob("[!0-9]*"))
        before = state()
        found = self.check(self.auto(device=self.chip.relayed("hardware")), private=("web-1", str(certificate.serial_number)))
        self.assertEqual(state(), before)
        self.assertEqual({check: [verdict for verdict, _ in lines] for check, lines in found.items()}, dict.fromkeys(
            ("release", "tpm", "banks", "challenge", "endorsement", "pcrs", "attester", "evidence", "event-log", "boot-program"), ["ok"]))
        self.has(found, "pcrs", "ok", "PCR 7, which survives")
        self.has(found, "tpm", "ok", "IBM SLB9")
        self.has(found, "endorsement", "ok", "Factory 7")
        self.has(found, "boot-program", "ok", "PCR 4")

    def test_what_a_software_tpm_lacks_is_a_warning(self):
        self.measure(boot.events("web-1", "image"))
        found = self.check(self.tpm)
        for check, remedy in (("tpm", "--software-tpm"), ("endorsement", "--ek-cert"), ("endorsement", "5.6 for AMD"), ("event-log", "as root")):
            self.has(found, check, "warning", remedy)
        self.enfilade("device", "check", "--attester=tpm2", f"--set=device={self.chip.tcti}")

    def test_the_pcrs_of_enroll_must_prove_something(self):
        self.sysfs(SECURE_BOOT, bytes([6, 0, 0, 0, 1]))
        self.has(self.check(self.tpm, code=3), "pcrs", "failed", "PCRs 4, 7, which")
        self.measure([(pcr, 0, bytes(4), b"") for pcr in range(8)])
        self.has(self.check(self.tpm, code=3), "pcrs", "failed", "PCRs 2, 4, 7, which")
        self.measure([(pcr, 0, b"GRUB", b"") for pcr in (4, 8, 9)])
        self.has(self.check(self.tpm), "pcrs", "warning", "PCRs 4, 7, 8, 9. After each kernel update")

    def test_the_tpm_of_a_hypervisor(self):
        self.boot()
        for maker in ("VMW", "MSFT"):
            self.has(self.check(self.tpm | {"device": self.chip.relayed("hardware", f"maker={maker}")}), "tpm", "warning", "hypervisor")

    def test_a_boot_program_in_pcr_2(self):
        self.boot([*boot.BEFORE_PCR_2, boot.STARTED_IN_PCR_2])
        self.has(self.check(self.tpm), "boot-program", "ok", "PCR 2")

    def test_a_log_that_does_not_match(self):
        self.boot()
        self.measure([(pcr, 0, b"later", b"") for pcr in (5, 9, 15)])
        self.has(self.check(self.tpm), "event-log", "warning", "match PCR 5, PCR 9.")
        self.measure([boot.STARTED])
        self.has(self.check(self.tpm, code=3), "boot-program", "failed")
        self.sysfs(boot.TPM_LOG, b"no log")
        self.has(self.check(self.tpm), "event-log", "warning")

    def test_an_endorsement_password(self):
        self.boot()
        certificate = self.file(der(Authority("vendor").issue(self.chip.public("createek", "-G", "ecc"), "agree")))
        self.chip.make_ak("ecc256:ecdsa-sha256:null", persist="0x81010002")
        self.chip.tool("changeauth", "-c", "endorsement", "test")
        self.refused("challenge", 2, "tpm2_changeauth")
        said = self.enroll("--ak=0x81010002", "--ek-cert", certificate, code=2).stderr
        self.chip.tool(*re.search("`tpm2_(.*?)`", said)[1].replace("PASSWORD", "test").split())
        self.check(self.tpm)
        self.enroll(code=4)

    def test_a_disabled_endorsement_hierarchy(self):
        self.chip.tool("hierarchycontrol", "-C", "p", "ehEnable", "clear")
        self.refused("challenge", 2, "is disabled. Enable it")

    def test_sha_256_is_not_active(self):
        for bank in ("sha1", "sha384"):
            self.restart([bank])
            self.refused("banks", 3, "Activate that bank")
        self.restart(["sha256"])
        self.enroll(code=4)

    def test_the_firmware_does_not_use_sha_256(self):
        events = boot.events("web-1", "image")
        for bank, in_sha256 in (("sha1", []), ("sha384", []), ("sha1", [event for event in events if event[1] == boot.SEPARATOR[1]])):
            self.restart(["sha256", bank])
            self.measure(events, bank)
            if in_sha256:
                self.measure(in_sha256)
            self.refused("banks", 3, "Select SHA-256")
        self.enroll("--pcrs=4,7", code=4, says="warning: TPM: the firmware measures")
        self.boot()
        self.enroll(code=4)

    def test_a_certificate_that_cannot_be_read_is_not_called_absent(self):
        self.boot()
        for readers, reason in (("ownerread", "holds 7 bytes that are no certificate"), ("ppread", "is locked or has a password")):
            self.chip.store(EK_CERTIFICATE, b"damaged", readers)
            self.has(self.check(self.tpm), "endorsement", "warning", reason)
            self.chip.erase(EK_CERTIFICATE)

    def test_a_tpm_that_fails(self):
        for code, cure in (("902", "tpmrm0"), ("921", "--clear-lockout"), ("101", "off and on")):
            self.has(self.check(self.tpm | {"device": self.chip.relayed(f"fails={code}")}, code=3), "challenge", "failed", cure)
        self.has(self.check(self.tpm | {"device": self.chip.relayed("stuck")}, code=3), "attester", "failed", "the TPM")
        self.has(self.check(self.tpm | {"device": f"swtpm:path={self.dir}/none"}, code=3), "tpm", "failed", "cannot be opened")


class Tee(Check):
    def setUp(self):
        super().setUp()
        self.guest = self.fake_guest()
        self.tsm = self.auto(tsm=self.guest.tsm)

    def test_no_hardware(self):
        self.has(self.check(self.auto(), code=4), "attester", "unknown")

    def test_tdx_with_its_event_log(self):
        vm = boot.Vm(CA, "vm-1", "image")
        self.sysfs(boot.TDX_LOG, vm.sysfs[boot.TDX_LOG])
        self.guest.provider, self.guest.firmware = "tdx_guest", lambda entry: vm.tdx(entry.inblob)["quote.bin"]
        found = self.check(self.tsm)
        self.has(found, "evidence", "ok", "fmspc")
        self.has(found, "caveat", "warning", "enfilade-collateral")
        self.has(found, "event-log", "ok")
        self.sysfs(boot.TDX_LOG, boot.Vm(CA, "vm-1", "another image").sysfs[boot.TDX_LOG])
        self.has(self.check(self.tsm), "event-log", "warning", "RTMR 1, RTMR 2")
        self.guest.firmware = lambda entry: every.evidence(pki.Ca("Not Intel"), "tdx", entry.inblob)["quote.bin"]
        self.has(self.check(self.tsm, code=4), "evidence", "unknown")

    def test_snp(self):
        def report(**changes):
            return lambda entry: every.evidence(CA, "snp", changes.get("bind", entry.inblob), fields=changes.get("fields"))["report.bin"]
        self.guest.provider, self.guest.firmware = "sev_guest", report()
        self.has(self.check(self.tsm, code=4), "evidence", "unknown", "--collateral")

        parts = every.evidence(CA, "snp", bytes(64))
        ask, ark = (der(x509.load_pem_x509_certificate(parts[name])) for name in ("intermediate.pem", "root_ark.pem"))
        self.guest.auxblob = table(vcek=parts["leaf.der"], ask=ask, ark=ark)
        self.has(self.check(self.tsm), "evidence", "ok", "product genoa")
        for check, self.guest.firmware in (("nonce", report(bind=BIND)), ("debug", report(fields={8: pki.le(0xb0000, 8)})),
                                           ("signature", lambda entry: b"%sx%s" % (report()(entry)[:0x90], report()(entry)[0x91:]))):
            self.has(self.check(self.tsm, code=3), "evidence", "failed", f"`{check}`")

    def test_a_program_as_the_attester(self):
        attester = TOP / "tests/lib/attester"
        self.call(attester, "init", self.dir / "ca")
        found = self.check({"kind": "command", "formats": ["snp", "tdx", "nitro"], "command": [attester, "make", "--seconds=0", self.dir / "ca"]})
        self.assertEqual([verdict for verdict, _ in found["evidence"]], ["ok"] * 3)
        self.assertEqual(files(self.dir / "TMPDIR"), {})
        self.has(self.check({"kind": "command", "command": ["/bin/ls", self.dir / "none"]}, code=3), "attester", "failed")


if __name__ == "__main__":
    unittest.main()
