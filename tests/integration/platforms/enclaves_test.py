# enclaves_test: the pages for Nitro Enclaves, NitroTPM and SGX, with the built-in attesters on imitated devices.
import contextlib
import hashlib
import json
import os
import re
import shutil
import signal
import socket
import sys
import unittest

from fake_evidence import every
from fake_kernel import Guest, table
from fake_nitrotpm import NitroTpm
from platform_page import MANUAL, VALUE, PageTest, blocks
import wording
import world

IMAGES = {version: hashlib.sha384(f"shop {version}".encode()).digest() for version in ("1", "2", "stranger")}
# It records the process id, and returns once the server listens.
SYSTEMD_RUN = """shift 2; "$@" >"$1.log" 2>&1 & echo $! >"$1.pid"
case $1 in socat) until test -S "$ENFILADE_VSOCK/vsock-3-3128"; do kill -0 $!; sleep 0.1; done ;; esac"""


def by_version(pattern, texts):
    """Returns a script that prints the text of the version that its arguments name."""
    return "case $* in\n" + "".join(f"*{pattern % version}*) echo '{texts(IMAGES[version])}' ;;\n" for version in "12") + "*) exit 1 ;; esac"


class Enclaves(PageTest):
    @classmethod
    def collateral(cls):
        return [*super().collateral(), ("sgx", every.intel.collateral(cls.ca, is_tdx=False))]

    def guest(self, name, page, places, environment=None):
        """Adds a machine with the page's lines for client.yaml. `places` returns the settings that point the attester at the imitation."""
        guest = Guest(self, self.machines / f".{name}")
        kind, rest = re.fullmatch(r"attester: \{kind: (\w+)\}\n(.*)", blocks(MANUAL / "platforms" / page, "yaml")[0], re.S).groups()
        environment = guest.env | (environment or {}) | {"LD_PRELOAD": f"{guest.env['LD_PRELOAD']} {(environment or {}).get('LD_PRELOAD', '')}"}
        self.vm(name, json.dumps({"kind": kind} | places(guest), default=str), config=rest, environment=environment)
        return guest

    def admit_version_2(self, workload):
        """Repeats the card's commands for the next version, and lists both."""
        *builds, reference = [command for _, command in self.factor_steps if re.search("shop.1", command)]
        self.update(workload, [*(re.sub(r"(shop.)1", r"\g<1>2", command) for command in builds),
                               re.sub(r"--from shop-1(\S+)", r"\g<0> --from shop-2\1", reference)])

    def fake_vsock(self):
        """Returns the environment of the stand-in. The kernel's own vsock may lead to this machine's host, so it must be in effect."""
        environment = {"LD_PRELOAD": str(world.SHIMS / "libfake_vsock.so"), "ENFILADE_VSOCK": str(self.machines)}
        probe = "from socket import *; print(socket(AF_VSOCK).getsockopt(SOL_SOCKET, SO_DOMAIN))"
        self.assertEqual(world.execute([sys.executable, "-c", probe], environment).out, f"{socket.AF_UNIX.value}\n")
        return environment

    def stop(self, name):
        path = self.machines / "parent" / f"{name}.pid"
        if path.exists():
            pid = int(path.read_text())
            path.unlink()
            for one in (*world.children(pid), pid):
                with contextlib.suppress(ProcessLookupError):  # it has ended by itself
                    os.kill(one, signal.SIGKILL)
            world.until(lambda: not world.is_alive(pid), 10, f"{name} has ended")

    def on(self, name, command, code=0):
        subnet = getattr(self, "address", "").rpartition(".")[0]
        result = super().on(name, command.replace(r"10\.0\.0", subnet.replace(".", r"\.")), code)
        if " tinyproxy " in command:
            def listens():
                with socket.socket() as probe:
                    return probe.connect_ex((self.words["127.0.0.1"], 3128)) == 0
            world.until(listens, 10, "tinyproxy listens")
        return result

    def unreachable(self, words, **changes):
        """The enclave fails with these words after its client.yaml was changed."""
        config = self.machines / "enclave/etc/client.yaml"
        text = config.read_text()
        config.write_text(re.sub(r"(?m)^proxy: .*", lambda line: changes.get("proxy", line[0]), text) + "deadline_s: 3\n")
        said = self.on("enclave", changes.get("prefix", "") + "enfilade secret get shop/enclave", code=4)
        config.write_text(text)
        self.assertIn(words, said.err)

    @unittest.skipUnless(shutil.which("socat") and shutil.which("tinyproxy"), "socat or tinyproxy is not installed")
    def test_nitro_enclaves(self):
        vsock = self.fake_vsock()
        self.machine("parent", environment=vsock)
        self.words["127.0.0.1"] = self.address.rpartition(".")[0] + ".200"
        self.program("systemd-run", "set -e; " + SYSTEMD_RUN)
        self.program("nitro-cli", by_version("shop:%s", lambda image: json.dumps({"Measurements": {f"PCR{i}": image.hex() for i in range(3)}})))
        for name in ("socat", "tinyproxy"):
            self.addCleanup(self.stop, name)
        for name, image in zip(("enclave", "enclave-new", "stranger"), IMAGES.values()):
            guest = self.guest(name, "nitro-enclaves.md", lambda guest: {"nsm": guest.nsm}, vsock)
            guest.nsm.touch()
            guest.module = lambda nonce, image=image: every.evidence(self.ca, "nitro", nonce, image)["attestation.cbor"]
        self.follow_card("nitro-enclaves.md", "enclave", "enclave")
        self.admit_version_2("enclave-new")
        self.assertEqual(self.opened, ["enclave", "enclave-new"])
        self.assertIn(IMAGES["stranger"].hex()[:16], self.refusal("stranger", "shop/enclave"))
        self.assertEqual(self.on("enclave", "enfilade secret get shop/enclave").out, VALUE)
        with socket.create_connection((self.words["127.0.0.1"], 3128), world.LONG_S) as line:
            line.sendall(f"CONNECT {self.address.partition(':')[0]}:7700 HTTP/1.1\r\n\r\n".encode())
            self.assertIn(b" 403 ", line.recv(100))
        self.unreachable("no vsock device", prefix="env -u ENFILADE_VSOCK ")
        self.unreachable("remove `source`", proxy="proxy: vsock://3:3128\nsource: 127.0.0.1")
        self.stop("socat")
        self.unreachable(f"{wording.THROUGH_PROXY} vsock://3:3128: the connection was reset: is the relay running")

    def test_nitrotpm(self):
        def computed(image):
            return json.dumps({"Measurements": {"PCR4": image.hex(), "PCR7": hashlib.sha384(b"\7").hexdigest(), "PCR12": "00" * 48}})
        self.program("nitro-tpm-pcr-compute", by_version("shop-%s.efi", computed))
        for name, image in zip(("instance", "instance-new", "stranger"), IMAGES.values()):
            guest = self.guest(name, "nitrotpm.md", lambda guest: {"device": guest.nsm.parent / "tpm0"})
            NitroTpm(self, guest, lambda nonce, image=image: every.evidence(self.ca, "nitrotpm", nonce, image)["attestation.cbor"])
        self.follow_card("nitrotpm.md", "instance", "instance")
        self.admit_version_2("instance-new")
        self.assertEqual(self.opened, ["instance", "instance-new"])
        self.assertIn(IMAGES["stranger"].hex()[:16], self.refusal("stranger", "shop/instance"))

    def test_sgx(self):
        self.program("gramine-sgx-sign", "true")
        self.program("gramine-sgx-sigstruct-view", by_version(
            "shop-%s.sig", lambda image: f"Attributes:\n    mr_signer: {'51' * 32}\n    mr_enclave: {image[:32].hex()}\n    isv_prod_id: 0"))
        for name, image in zip(("enclave", "enclave-new", "stranger"), IMAGES.values()):
            guest = self.guest(name, "sgx.md", lambda guest: {"attestation": guest.attestation})
            guest.attestation.mkdir()
            guest.firmware = lambda entry, image=image: every.evidence(self.ca, "sgx", entry.inblob, image)["quote.bin"]
        self.follow_card("sgx.md", "sgx", "enclave")
        self.admit_version_2("enclave-new")
        self.assertEqual(self.opened, ["enclave", "enclave-new"])
        self.assertIn(IMAGES["stranger"].hex()[:16], self.refusal("stranger", "shop/sgx"))

    def test_sev_guest_on_a_host_that_throttles_reports(self):
        guest, amd = Guest(self, self.machines / ".vm"), every.amd
        guest.sev_guest.touch()
        guest.firmware = lambda entry: every.evidence(self.ca, "snp", entry.inblob)["report.bin"]
        guest.auxblob = table(vcek=every.evidence(self.ca, "snp", bytes(64))["leaf.der"],
                              **dict(zip(("ask", "ark"), self.ca.above(*amd.signers("Genoa", False)))))
        self.vm("vm", json.dumps({"kind": "tsm", "tsm": guest.tsm, "sev_guest": guest.sev_guest}, default=str), environment=guest.env)
        self.on("carol", f"""enfilade-collateral --out collateral . && enfilade collateral import collateral
            echo 'evidence: {{format: snp, measurement: [{every.MEASUREMENT.hex()}]}}' >factor.yaml
            enfilade policy new --defaults --guests --evidence factor.yaml --network example.net --owners OWNER \\
                --name slow --operations slow >policies/slow.yaml
            enfilade plan network.yaml --sign""")
        self.sign_change()
        self.on("carol", "enfilade secret put shop/slow --policy slow")
        self.settle()
        self.assertEqual(self.on("vm", "enfilade secret get shop/slow").out, VALUE)
        for i in range(10):  # together they need longer than the deadline of one
            self.on("carol", f"enfilade secret put shop/slow-{i} --policy slow")
        self.settle()
        options = " ".join(f"--env V{i}=shop/slow-{i}" for i in range(10))
        self.assertEqual(self.on("vm", f"enfilade run {options} -- printenv V0 V9").out, f"{VALUE}\n" * 2)


unittest.main()
