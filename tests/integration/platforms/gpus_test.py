# gpus_test: the page for GPUs, and the commands of the collateral timer, with the real programs and a mock of the vendors.
import json
import re
import shlex
import sys
import unittest

from fake_evidence import every, gpu
import pace
from platform_page import MANUAL, TEST_BIN, VALUE, PageTest, blocks
from vendor_services import Vendors
import wording
import world

# nvattest's stand-in gets its output from the test's process, as the other stand-ins do: SOCKET MACHINE NONCE
NVATTEST = """import _socket, os, sys
line = _socket.socket(_socket.AF_UNIX)
line.connect(sys.argv[1])
line.sendall(bytes.fromhex(sys.argv[3]) * 2 + f"{sys.argv[2]}\\nnvattest\\n{os.environ['HOME']}/nvattest".encode())
line.shutdown(1)
sys.exit(line.recv(2) != b"ok")
"""
DRIVERS = {"550.1": every.MEASUREMENT, "570.2": b"\x57" * 48}


class Gpus(PageTest):
    def setUp(self):
        super().setUp()
        self.vendors = Vendors(self.ca)
        self.addCleanup(self.vendors.close)
        self.vendors.add_amd("Genoa")
        self.vendors.add_manifest("NV_GPU_VBIOS_1010_0200_882_96009F0001", 0, bytes(48), "p384 vbios")
        for driver, value in DRIVERS.items():
            self.vendors.add_manifest(f"NV_GPU_DRIVER_GH100_{driver}", 1, value, f"p384 driver {driver}")
        self.program("enfilade-collateral", f'exec {TEST_BIN}/enfilade-collateral {" ".join(self.vendors.options)} "$@"')
        self.program("enfilade-gpu-evidence", f'exec {world.BIN}/enfilade-gpu-evidence "$@"')
        client = shlex.join([sys.executable, "-IS", "-c", NVATTEST, self.server.server_address])
        self.program("nvattest", f'{client} "${{HOME##*/}}" "$5" && cat "$HOME/nvattest/0/output"')

    def gpu_vm(self, name, devices, driver="550.1", chip=None):
        """With `chip`, the VM is on a host that does not supply its VCEK."""
        def snp(bind):
            parts = every.evidence(self.ca, "snp", bind, DRIVERS[driver], fields={0xc0: b"\1" * 32}, **({"chip": chip} if chip else {}))
            return {"report.bin": parts["report.bin"]} if chip else parts

        def nvattest(nonce):
            pace.wait("nvidia", len(devices))
            return {"output": gpu.nvattest_output([gpu.nvidia(self.ca, None, DRIVERS[driver], device, driver=driver, nonce=nonce[:32])
                                                   for device in devices])}
        config = self.vm(name, {"snp": snp}) / "etc/client.yaml"
        self.server.stand_ins[name]["nvattest"] = nvattest
        attesters = blocks(MANUAL / "platforms/gpus.md", "yaml")[0]
        config.write_text(re.sub(r"(?m)^attester: (.*)\n", lambda old: attesters.replace("{kind: auto}", old[1]), config.read_text()))
        for device in devices:
            self.vendors.add_chain(gpu.device_chain(self.ca, device))
        if chip:
            self.vendors.add_amd("Genoa", every.evidence(self.ca, "snp", bytes(64), chip=chip))

    def run_timer(self):
        """Runs the unit's commands on Carol's machine, with its directories in her home."""
        unit = (world.TOP / "deploy/systemd/enfilade-collateral.service").read_text().replace("\\\n", "")
        self.on("carol", "rm -rf run; mkdir -p run state; cp etc/client.yaml etc/operator.yaml")
        for line in re.findall(r"(?m)^Exec\w+=[-!]*(.*)", unit):
            self.on("carol", "OPTIONS=; " + line.replace("/run/enfilade-collateral", "run").replace("/var/lib/enfilade-collateral", "state"))

    def missing(self, machine="carol"):
        return {name for node in json.loads(self.on(machine, "enfilade collateral missing --json").out) for name in node["missing"]}

    def test_the_page_and_the_timer(self):
        for name in ("vm-1", "vm-2"):
            self.gpu_vm(name, range(8))
        self.gpu_vm("vm-new", range(8), "570.2")
        self.follow_card("gpus.md", "weights", "vm-1", takes_samples=True)
        self.follow(self.shared_step(5))
        second = [command.replace("vm-1", "vm-new").replace(" manifests", " manifests-2") for _, command in self.factor_steps]
        both = second[-1].replace("all:", "any:").replace("vm.yaml gpus.yaml", "1.yaml 2.yaml")
        self.update("vm-new", ["mv factor.yaml 1.yaml", *second, "mv factor.yaml 2.yaml", both])
        self.assertEqual(self.opened, ["vm-1", "vm-new"])
        self.on("carol", "mkdir etc/samples; cp manifests/*DRIVER* manifests-2/* etc/samples")

        # Nobody has a sample of this machine. Its GPUs are verified only once its VCEK is there.
        self.gpu_vm("gpu-2", range(8, 16), chip=b"\x22" * 64)
        vcek = f"snp-{'22' * 16}-000a001754"
        self.assertIn(f"fetch and import {vcek}", self.refusal("gpu-2", "shop/weights"))
        world.until(lambda: vcek in self.missing(), 60, "the VCEK is noted")
        self.check_a_host_without_a_key_reads_all_nodes(vcek)
        self.run_timer()
        self.assertIn("no-revocation", self.refusal("gpu-2", "shop/weights"))
        world.until(lambda: len([name for name in self.missing() if re.fullmatch("nvidia-[0-9a-f]+", name)]) >= 8, 60, "eight GPUs are noted")
        self.run_timer()
        self.assertEqual(self.on("gpu-2", "enfilade secret get shop/weights").out, VALUE)
        self.assertNotIn(vcek, self.missing())

        # The timer kept those samples, and brings NVIDIA's revocations to the nodes.
        self.vendors.revoke(gpu.device_chain(self.ca, 15)[0])
        self.run_timer()
        self.assertRegex(self.refusal("gpu-2", "shop/weights"), "a certificate is revoked.*7 of 8 devices")
        self.vendors.revoke(gpu.signer_chain(self.ca, "p384 driver 550.1")[0])
        self.run_timer()
        self.assertIn(wording.WITHDRAWN_BY_NVIDIA, self.refusal("vm-1", "shop/weights"))
        self.assertEqual(self.on("vm-new", "enfilade secret get shop/weights").out, VALUE)

    def check_a_host_without_a_key_reads_all_nodes(self, name):
        config = self.person("host", self.key_of("alice")) / "etc/client.yaml"
        control = self.w.state("c1") / "control"
        config.write_text(config.read_text().replace('key: "key.pem"', f"nodes: [{{node: c1, control: {control}}}]"))
        self.assertIn(name, self.missing("host"))


unittest.main()
