# tpm_test: which statements and signatures over PCR 11 a node accepts, with quotes from swtpm and the real systemd-measure.
import hashlib
import json
import os
import subprocess
import time
import unittest

from enfilade_ref import builds, note
from fake_evidence import boot, pki
import testnet
import wording
from story import story
from world import denial_ids, until

NETWORK = "builds.example"
MEASURE = "/usr/lib/systemd/systemd-measure"
# systemd-measure of Debian 12 needs a TPM for its calculation. The last line is the command of the policy reference.
SIGN_IMAGE = r"""openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:2048 -out pcr.key
openssl pkey -in pcr.key -pubout -out pcr.pub
swtpm socket --tpm2 --tpmstate dir=. --server type=unixio,path=tpm --ctrl type=unixio,path=tpm.ctrl \
    --flags startup-clear --pid file=tpm.pid --daemon
/usr/lib/systemd/systemd-measure sign --linux vmlinuz --initrd initrd.img --cmdline cmdline --bank sha256 \
    --private-key pcr.key --public-key pcr.pub --tpm2-device swtpm:path=tpm >tpm2-pcr-signature.json
kill "$(cat tpm.pid)"
openssl pkey -pubin -in pcr.pub -outform DER | base64 -w0
"""
KEYS = {name: note.seed_key(hashlib.sha256(name.encode()).digest(), name) for name in ("alice", "bob", "carol", "mallory")}
SECURE_BOOT = hashlib.sha256(b"our own keys").digest()
START = int(time.time())
PHASES = ("enter-initrd", "leave-initrd", "sysinit", "ready")
EVENTS = [(7, 0x80000001, b"our own keys", boot.variable("db", b"")), (4, 0x80000003, b"image", boot.application(boot.LOADER)),
          (11, 0xd, b"initramfs", boot.wide(".initrd"))]
IN_INITRD, IN_SYSTEM = ([(11, 0, phase.encode(), b"") for phase in PHASES[:count]] for count in (1, 4))


def extended(digest):
    return hashlib.sha256(bytes(32) + digest).hexdigest()


def image(label):
    return hashlib.sha256(label.encode()).digest()


def stamp(ahead_s):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(START + ahead_s))


def statement(who, version, label, *, signer=None, edit=str, name="web", network=NETWORK, issued_s=-60, expires=None):
    text = builds.text(network, name, version, "tpm2", note.vkey_text(KEYS[signer or who][1]), stamp(issued_s),
                       [("pcrs.14", extended(image(label)))], expires)
    return note.sign(edit(text).encode(), KEYS[who])


def text_of(signed):
    return signed.partition(b"\n\n")[0] + b"\n"


@story
class Tpm(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.w = w = testnet.Network("signed-builds", 1, domain=NETWORK, mirrors=False, tpm=True, policy=None, owners=["owner"], sealed_to=())
        cls.addClassCleanup(w.close)
        pcr_key = cls.build_image("old")
        signers = ", ".join(note.vkey_text(KEYS[name][1]) for name in ("alice", "bob", "carol"))
        head = f'format: tpm2, pcrs: [{{index: 7, values: ["{extended(SECURE_BOOT)}"]}}]'
        factors = {"web": f"builds: {{name: web, signers: [{signers}], threshold: 2, least_version: 5, measures: [pcrs.14]}}",
                   "uki": f'pcr11_keys: ["{pcr_key}"]',
                   "boot": f"builds: {{name: boot, signers: [{signers}], threshold: 1, least_version: 1, measures: [pcrs.4, pcrs.11, pcrs.12]}}"}
        factors = {name: f"{head}, {keys}" for name, keys in factors.items()}
        factors["pinned"] = head[:-1] + f', {{index: 11, values: ["{boot.replay(EVENTS + IN_INITRD, 32, 24)[11].hex()}"]}}]'
        notes = {name: w.sign_policy(testnet.stages(testnet.stage("gate", f"{{evidence: {{{keys}}}}}")), name, [name])
                 for name, keys in factors.items()}
        w.publish(*notes.values())
        w.localnet("start")
        w.new_status()
        w.secrets.clear()
        for name, policy in notes.items():
            w.add_secret(name)
            w.seal(name=name, to=["gate:1:n1"], policy=policy, out=w.dir / f"{name}.note")
        w.publish(*(w.dir / f"{name}.note" for name in notes))
        w.config().write_text(w.config().read_text() + f"pcr_signature: {w.dir / 'booted.json'}\n")
        cls.settle()
        until(lambda: all("evidence" in w.enfilade("open", name).err for name in notes), 90, "the node has the envelopes")

    @classmethod
    def settle(cls):
        def is_current():
            rows = cls.w.status().values()
            return len(rows) == 2 and all(map(cls.w.has_status, rows))
        until(is_current, 90, "both nodes have the status")

    @classmethod
    def build_image(cls, label, key_of=None):
        """Signs the image as ukify would, in a directory of the image's own, and returns the key for the policy."""
        folder = cls.w.dir / label
        folder.mkdir()
        for name in ("vmlinuz", "initrd.img", "cmdline"):
            (folder / name).write_text(f"{name} of {label}")
        script = SIGN_IMAGE
        if key_of:
            script = f"cp ../{key_of}/pcr.key .\n" + script.partition("\n")[2]
        if not os.path.exists(MEASURE):
            script = script.replace(MEASURE, "true")
        return subprocess.run(["bash", "-euo", "pipefail", "-c", script], cwd=folder, capture_output=True, text=True, check=True).stdout

    def extend(self, index, *digests):
        subprocess.run(["tpm2_pcrextend", "-T", self.w.tcti, *(f"{index}:sha256={digest.hex()}" for digest in digests)], check=True)

    def boot(self, label, secure_boot=SECURE_BOOT):
        self.w.reset_tpm()
        self.extend(7, secure_boot)
        self.extend(14, image(label))

    def opens(self, name="web"):
        done = self.w.enfilade("open", name)
        self.assertEqual((done.code, done.out), (0, "open sesame"), done.err)

    def refused(self, words, name="web"):
        done = self.w.enfilade("open", name)
        self.assertEqual((done.code, done.out), (3, ""), done.err)
        self.assertIn(words, self.w.enfilade("audit", "explain", denial_ids(done.err)[0]).out)

    def logged(self):
        """What the newest grant names."""
        entries = self.w.enfilade("audit", "show", "n1", "--count", "1000", "--json").out
        grants = [entry for entry in json.loads(entries) if entry["type"] == "grant"]
        return [(b["type"], b["name"], b["version"], b["hash"]) for b in grants[-1]["builds"]]

    def collateral(self, *words, node="n1", code=0):
        return self.w.run("collateral", *words, "--control", self.w.state(node) / "control", code=code)

    def publish(self, *notes, **how):
        (self.w.dir / "items").write_bytes(pki.pack(*(("build", {"statement": each}) for each in notes)))
        return self.collateral("import", self.w.dir / "items", **how)

    def held(self):
        return [item["name"] for item in json.loads(self.collateral("list", "--json").out)[0]["items"]]

    def revoke(self, *options):
        self.w.new_status(*options)
        self.settle()

    def step_2_two_signers_must_agree_on_version_and_measurements(self):
        self.boot("five")
        self.refused("this node has no statement of that build")
        alice, bob = statement("alice", 5, "five"), statement("bob", 5, "five", issued_s=-30)
        self.publish(statement("alice", 5, "five", issued_s=-90), alice, statement("carol", 5, "other"), statement("carol", 6, "five"))
        self.refused("too few signers")
        self.publish(bob)
        self.opens()
        self.assertEqual(self.logged(), [("build", "web", 5, hashlib.sha256(text_of(each)).hexdigest()) for each in (alice, bob)])
        self.assertEqual(self.w.enfilade("list", "web").code, 0)
        self.assertIn("1 older", self.publish(statement("bob", 5, "five")).out)
        for issued_s in (-60, -30, 0):
            self.assertIn("use a higher version", self.publish(statement("bob", 5, "other", issued_s=issued_s), code=5).err)
        self.opens()
        self.assertIn("1 new", self.publish(statement("bob", 5, "five", issued_s=0, expires=stamp(86400))).out)
        self.boot("unsigned")
        self.refused(f"{wording.BUILD_NOT_LISTED} pcrs.14 = " + extended(image("unsigned")))
        self.boot("five", secure_boot=bytes(32))
        self.refused("PCR 7 = ")

    def step_3_old_expired_and_revoked_builds(self):
        self.publish(*(statement(who, version, str(version)) for who in ("alice", "carol") for version in (4, 7)))
        self.boot("4")
        self.refused("below least_version")
        self.boot("7")
        self.opens()
        self.revoke("--revoke-build", "web@7")
        self.assertIn(f"# revoked-build: {builds.build_id('web', 7).hex()}\n", (self.w.served / "status.note").read_text())
        self.publish(statement("bob", 7, "7"))
        self.refused(wording.BUILD_REVOKED)

        self.boot("8")
        self.publish(statement("alice", 8, "8"))
        for lifetime_s in (2, 8, 32, 128):  # a slow machine may need longer to publish it
            ends_s = int(time.time()) - START + lifetime_s
            if self.publish(statement("bob", 8, "8", expires=stamp(ends_s)), code=None).code == 0:
                break
        until(lambda: time.time() > START + ends_s + 1, 200, "the statement has expired")
        self.refused("bob's statement has expired")

    def step_4_forged_and_malformed_statements_are_refused_by_name(self):
        def edited(old, new):
            return statement("alice", 9, "evil", edit=lambda text: text.replace(old, new))

        good, before, value = statement("alice", 9, "evil"), self.held(), extended(image("evil"))
        cases = [(statement("mallory", 9, "evil"), wording.SIGNER_NOT_LISTED),
                 (statement("alice", 9, "evil", name="db"), wording.NO_CURRENT_POLICY),
                 (statement("mallory", 9, "evil", signer="alice"), "not signed by alice"), (good.replace(b"version: 9", b"version: 8"), "signature"),
                 (note.sign(text_of(good), KEYS["alice"], KEYS["bob"]), "exactly one signature"),
                 (statement("alice", 9, "evil", network="test.example"), "belongs to network test.example"),
                 (statement("alice", 9, "evil", expires=stamp(-30)), "has expired"), (statement("alice", 9, "evil", issued_s=86400), "in the future"),
                 (edited("version: 9", "version: 09"), "version"), (edited("format: tpm2", "format: sev"), "not a format"),
                 (edited("pcrs.14", "ak_roots"), wording.NOT_A_MEASUREMENT), (edited(value, value[2:]), f"64 {wording.HEX_DIGITS}"),
                 (edited(f"pcrs.14: {value}\n", ""), "no measurement"), (edited("pcrs.14", f"pcrs.14: {value}\npcrs.14"), "repeated"),
                 (good + bytes(16384), "may have 16384 bytes"), (good[:60], "build statement"), (b"\xff" * 40, "not a build statement")]
        refusals = self.publish(*(each for each, _ in cases), code=3).err.splitlines()
        for number, (_, words) in enumerate(cases):
            self.assertRegex(refusals[number], f"item {number + 1}: .*{words}")
        self.assertEqual(self.held(), before)

    def step_5_signing_offline_and_a_node_that_missed_it(self):
        self.boot("ten")
        for who in ("alice", "bob"):
            home = self.w.dir / who
            home.mkdir()
            (home / "key.pem").write_bytes(KEYS[who][0].private_bytes(note.Encoding.PEM, note.PrivateFormat.PKCS8, note.NoEncryption()))
            (home / "key.pem").chmod(0o600)
            self.w.run("build", "sign", "web", 10, "--format", "tpm2", "--value", "pcrs.14=" + extended(image("ten")), "--key", home / "key.pem",
                       "--network", NETWORK, "--out", home / "web.build")
            (home / "mailed").write_bytes(b"\xef\xbb\xbf" + (home / "web.build").read_bytes().rstrip().replace(b"\n", b"\r\n"))
            self.collateral("import", home / "mailed", node="c1")
        self.w.run("build", "sign", "web", 10, "--format", "tpm2", "--value", "pcrs.14=" + extended(image("other")), "--key", home / "key.pem",
                   "--network", NETWORK, "--out", home / "other.build")
        self.assertIn("use a higher version", self.collateral("import", home / "other.build", node="c1", code=5).err)
        self.restart()
        wanted = {builds.item_name("web", "tpm2", KEYS[who][1].public, 10) for who in ("alice", "bob")}
        until(lambda: wanted <= set(self.held()), 150, "n1 has fetched the statements from the configuration server")
        self.opens()

    def restart(self):
        self.w.localnet("stop", "n1")
        self.w.localnet("start", "n1")
        self.settle()

    def step_6_a_signer_displaces_only_own_statements(self):
        series = builds.item_name("web", "tpm2", KEYS["carol"][1].public, 1)[:-19]
        others = [name for name in self.held() if not name.startswith(series)]
        self.publish(*(statement("carol", version, "flood") for version in range(100, 360)))
        self.restart()
        self.assertIn("1 older", self.publish(statement("carol", 103, "flood")).out)
        self.assertEqual(self.held(), sorted(others + [f"{series}{version:019}" for version in range(104, 360)]))

    def boot_uki(self, label, phases=1, signatures=None, **how):
        """Measures the sections as systemd-stub does, and then the phases as systemd-pcrphase does."""
        self.boot(label, **how)
        folder = self.w.dir / label
        events = [event for section, name in ((b".linux\0", "vmlinuz"), (b".cmdline\0", "cmdline"), (b".initrd\0", "initrd.img"))
                  for event in (section, (folder / name).read_bytes())]
        self.extend(11, *(hashlib.sha256(event).digest() for event in events + [phase.encode() for phase in PHASES[:phases]]))
        (self.w.dir / "booted.json").write_bytes(self.signatures(signatures or label))

    def signatures(self, label):
        return (self.w.dir / label / "tpm2-pcr-signature.json").read_bytes()

    @unittest.skipUnless(os.path.exists(MEASURE), "systemd-measure is not installed")
    def step_7_a_signed_pcr_11(self):
        self.build_image("new", key_of="old")
        self.build_image("foreign")
        self.boot_uki("old")
        self.opens("uki")
        self.assertEqual(self.logged(), [("pcr11", "", 0, json.loads(self.signatures("old"))["sha256"][0]["pol"])])
        self.boot_uki("new", phases=4)
        self.opens("uki")
        self.boot_uki("new", secure_boot=bytes(32))
        self.refused("PCR 7 = ", "uki")
        self.boot_uki("foreign", signatures="new")
        self.refused("for another image", "uki")
        foreign, new = (json.loads(self.signatures(label))["sha256"][0] for label in ("foreign", "new"))
        for content, words in ((self.signatures("foreign"), "not in pcr11_keys"), (b"{", "not valid JSON"), (b"", "missing or empty"),
                               (json.dumps({"sha256": [new | {"pol": foreign["pol"]}]}).encode(), "signature is wrong"),
                               (json.dumps({"sha256": [foreign] * 65}).encode(), "more than 64 entries")):
            (self.w.dir / "booted.json").write_bytes(content)
            self.refused(words, "uki")

        self.boot_uki("new")
        value = subprocess.run(["tpm2_pcrread", "-T", self.w.tcti, "sha256:11"], capture_output=True, text=True, check=True).stdout.split()[-1]
        self.assertEqual(builds.pcr11_digest(bytes.fromhex(value[2:])).hex(), new["pol"])
        self.revoke("--revoke-pcr11", self.w.dir / "old/tpm2-pcr-signature.json", "--revoke-pcr11", value)
        self.refused("which is revoked", "uki")
        self.boot_uki("old", phases=4)
        self.refused("which is revoked", "uki")
        self.boot_uki("new", phases=4)
        self.opens("uki")

    def start(self, events):
        self.w.reset_tpm()
        for index, _, hashed, _ in events:
            self.extend(index, hashlib.sha256(hashed).digest())

    def explained(self, name, *logs):
        """-> the lines that `audit explain` derives from these event logs"""
        options = []
        for number, events in enumerate(logs):
            (self.w.dir / f"log-{number}").write_bytes(boot.log(events))
            options += ["--event-log", self.w.dir / f"log-{number}"]
        denial = denial_ids(self.w.enfilade("open", name).err)[0]
        [said] = json.loads(self.w.enfilade("audit", "explain", denial, "--json", *options).out)
        return [line for factor in said["factors"] for line in factor.get("components", [])]

    def step_8_a_denial_names_every_component_and_a_wrong_phase(self):
        self.start(EVENTS + IN_INITRD)
        self.opens("pinned")
        self.start(EVENTS + IN_SYSTEM)
        for name, logs in (("pinned", [EVENTS]), ("pinned", [EVENTS, EVENTS]), ("boot", [EVENTS, EVENTS])):
            [line] = self.explained(name, *logs)
            self.assertIn("wrong phase of the boot: PCR 11 was read in the phase ready", line)
        changed = [EVENTS[0], *((index, kind, b"other", data) for index, kind, _, data in EVENTS[1:]), (12, 0xd, b"x", boot.wide("init=/bin/sh"))]
        self.start(changed + IN_INITRD)
        program, added = f"PCR 4: changed: EFI application {boot.LOADER}", f"PCR 12: added: {wording.BOOT_LOADER_EVENT} init=/bin/sh"
        initramfs, phase = f"changed: {wording.BOOT_LOADER_EVENT} .initrd", "PCR 11 was read in the phase enter-initrd"
        self.assertEqual(self.explained("pinned", changed, EVENTS), [initramfs, phase, program, added])
        self.assertEqual(self.explained("boot", EVENTS, changed), [program, "PCR 11: " + initramfs, added, phase])


unittest.main()
