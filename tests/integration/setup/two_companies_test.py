#!/usr/bin/python3
# two_companies_test: Acme and Bolt follow two-companies.md, and then each tries alone to get the secret or to weaken its policy.
"""The VM's evidence comes from a stand-in for SEV-SNP, so the programs are those of test-bin, which trust its root."""
import hashlib
import json
import os
import pathlib
import re
import shutil
import socketserver
import threading
import unittest

from fake_evidence import every, pki
import machines
import platform_page
import setup_page
import verdicts
import wording
from setup_page import ROW, VALUE, blocks_of
from story import story
from world import until

HOSTS = {"acme": ("c1", "a1", "a2"), "bolt": ("b1", "b2")}
OTHER = {"acme": "bolt", "bolt": "acme"}
KEY, CACHE, OWN_VM = ".config/enfilade/key.pem", ".config/enfilade/cache", "--config tree/etc/enfilade/client.yaml"
AGREED, ALTERED = (hashlib.sha384(image).digest() for image in (b"agreed", b"altered"))
HOST_DATA_OFFSET = 0xc0
ADMIT_ALTERED = f"s/{AGREED.hex()}/{ALTERED.hex()}/"
ALTERED_REFUSED = "refused: the evidence"


class Attesting(socketserver.StreamRequestHandler):
    def handle(self):
        net = self.server.network
        bind, (name, kind, folder) = self.rfile.read(64), self.rfile.read().decode().split("\n")
        evidence = every.evidence(net.ca, kind, bind, AGREED if name == "vm" else ALTERED, fields={HOST_DATA_OFFSET: b"joint"})
        every.write(pathlib.Path(f"/proc/{net[name].init}/root{folder}"), evidence)
        self.wfile.write(b"ok")


class Network(setup_page.Network):
    def follow_page(self):
        self.start_stand_in()
        for number, name in enumerate((*HOSTS["acme"], *HOSTS["bolt"], *HOSTS, "vm"), 10):
            self.add(name, number).run("apt-get install enfilade" + "-node" * (number < 15))

        join, described, sign = blocks_of("Join", "two-companies")
        self.follow_block(join)
        self.write(re.sub(ROW, lambda row: self.rows[row[1], row[2]], described))
        self["c1"].run("cp /etc/enfilade/founding.pem .")  # nothing forces Acme to delete it
        self.follow_block(sign)
        self.wait_until_it_serves()

        self.do("bolt", "invite")
        self.prepare_image("vm")
        self["vm"].run("cp -r tree/etc/enfilade /etc")
        self.do("acme", "collateral import /usr/local/collateral")
        self.do("vm", "device evidence --config /etc/enfilade/client.yaml --out evidence")
        self.carry("vm", "evidence", "bolt")
        factor = self.do("bolt", "policy reference --from evidence --platform own").out

        policy, publish = blocks_of("Agree on the program", "two-companies")
        self.policy = policy.replace("FACTOR", factor.strip().replace("\n", "\n      ")).replace("BOLT", self.key("bolt"))
        self["bolt"].run("cat >policies/joint.yaml", stdin=self.policy.encode())
        self.published = self.follow_block(publish)

    def key(self, name):
        return re.search(r'key: "?([^"}]+)', self.rows[name, "key"])[1]

    def start_stand_in(self):
        self.ca = pki.Ca(every.ORGANISATION)
        for name in ("enfilade-node", "enfilade-admin"):
            (installed,) = [path for path in self.programs.rglob(name) if path.is_file() and os.access(path, os.X_OK)]
            shutil.copy(platform_page.TEST_BIN / name, installed)
        (self.programs / "collateral").write_bytes(pki.pack(("snp", every.amd.collateral(self.ca))))
        (self.programs / "attest").write_text(platform_page.ATTESTER)
        server = socketserver.UnixStreamServer("/usr/local/attester", Attesting)
        server.network = self
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def prepare_image(self, name):
        """Only the machine `vm` has the agreed measurement."""
        self[name].run("mkdir -p tree/etc")
        self.follow_block(blocks_of("1. Prepare the image", "platforms")[0], cast={"ci": name})
        attester = f"kind: command, formats: [snp], command: [/usr/bin/python3, -IS, /usr/local/attest, /usr/local/attester, {name}]"
        self[name].run(f"sed -i 's|kind: auto|{attester}|' tree/etc/enfilade/client.yaml")

    def json(self, name, command, code=0):
        return json.loads(self.do(name, f"{command} --json", code=code, seconds=60).out)

    def wait_until_it_serves(self):
        until(lambda: self.do("bolt", "network status", code=None).code == 0, 30, "all nodes serve")

    def documents(self):
        """Returns what each node has in force, without the status."""
        return {node["node"]: {each["hash"] for each in node["documents"] if each["type"] != "status"}
                for node in self.json("bolt", "network status", code=None)["nodes"]}


@story
class TwoCompanies(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.net = net = Network()
        for company in HOSTS:
            net.prepare_image(company)
        for path in ("founding.pem", "/etc/enfilade/keys/status.pem"):
            net.carry("c1", path, "acme")

    def refused(self, name, command, reason):
        result = self.net.do(name, command, code=None, stdin=b"planted", seconds=60)
        self.assertIn(result.code, (2, 3, 4, 5), command)
        self.assertRegex(result.out + result.err, reason, command)
        self.assertNotIn(VALUE, result.out + result.err)

    def propose(self, company, edit, file):
        """Plans and signs an edited export. Returns the change."""
        self.net[company].run(f"rm -rf network.yaml policies; enfilade plan --export network.yaml; sed -i '{edit}' {file}")
        return self.net.json(company, "plan network.yaml --sign --allow-outage")

    def sign_alone(self, company, document, edit):
        """Writes the next version as next.note, with the signatures of all the company's keys."""
        text = self.net[company].run(f"sed '/^$/,$d; {edit}' {CACHE}/{document}.note").out
        text = re.sub(r"\nversion: (\d+)", lambda found: f"\nversion: {int(found[1]) + 1}", text)
        self.net[company].run("cat >next.note", stdin=text.encode())
        keys = {company: KEY} | ({"c1": "status.pem", "founding/root": "founding.pem"} if company == "acme" else {})
        for name, key in keys.items():  # without a configuration, the command cannot object
            self.net[company].run(f"HOME=/tmp enfilade document sign next.note next.note --key {key} --name example.net/{name}")

    def node_refuses(self, company, host, reason):
        """The command's own check protects nobody, so the other company's node gets next.note as a file."""
        self.net.carry(company, "next.note", host)
        self.net[host].run("install -m 0644 next.note /etc/enfilade/documents; enfilade node start")
        until(lambda: reason in self.net[host].run("cat /var/log/enfilade-node.log").out, 20, f"{host} logs: {reason}")
        self.net[host].run("rm /etc/enfilade/documents/next.note")

    def change_together(self, edit, file):
        self.net.do("bolt", f"change sign {self.propose('acme', edit, file)['id']}", seconds=60)

    def step_1_the_program_opens_it_and_the_reports_are_true(self):
        net = self.net
        self.assertTrue(net.published.endswith(VALUE))
        said = net.follow_block(blocks_of("Check", "two-companies")[0])
        self.assertEqual(said.count("\nNo single person can read another's secret, but acme can destroy one.\n"), 2, said)
        self.assertNotRegex(said, r"warning .* alone|recovery")
        self.assertRegex(said, r"read it\n  acme and bolt, .*\n\n")
        self.assertRegex(said, r"destroy it\n  acme alone, .*\n  bolt alone, ")
        for company in HOSTS:
            self.assertRegex(said, rf"{company} needs 1 of \w+ \({company}, \w+\), \w+ \({company}, \w+\)\n")

        for host in (*HOSTS["acme"], *HOSTS["bolt"]):
            net.do(host, "node backup keys")
        for hosts in HOSTS.values():
            net.do(hosts[0], "node backup --data-only data")
        verdicts.await_ok(lambda: net.do("bolt", "network status --json", code=None).out)

    def step_2_no_role_is_one_companys(self):
        net, before = self.net, self.net.documents()
        for company, other in OTHER.items():
            change = self.propose(company, ADMIT_ALTERED, "policies/joint.yaml")
            self.refused("c1", f"change apply {change['id']} --wait 1s", wording.SIGNATURES_MISSING)
            net.do(company, f"change cancel {change['id']}")

            for role, document, edit in (("root", "root-2", "s/threshold: 2/threshold: 1/"),
                                         ("roster", "roster", f"s/operator: {other}/operator: {company}/"),
                                         ("inventory", "inventory", f"s/^devices:.*/devices: [{{id: own, key: {'ab' * 32}}}]/"),
                                         ("policy", "policy-joint", ADMIT_ALTERED)):
                self.sign_alone(company, document, edit)
                reason = f"1 of the 2 {wording.SIGNATURES_OF_ROLE} {role} needs"
                self.refused(company, "network publish next.note --allow-outage", reason)
                self.node_refuses(company, HOSTS[other][-1], reason)

        net.do("c1", "document status")
        self.assertEqual(net.documents(), before)

    def step_3_no_command_gives_one_company_the_value(self):
        for company, other in OTHER.items():
            self.refused(company, f"secret get joint/key {OWN_VM}", ALTERED_REFUSED)
            self.net.do(company, "recover export copies", code=None)
            self.refused(company, "recover request copies --reason mine --out request", "no envelope with recovery shares")
            self.refused(company, f"repair --replace {HOSTS[other][-1]}={HOSTS[company][-1]}", "joint does not say `repair")

        reseal = f"reseal copies --owner-key {KEY} --out resealed --all {OWN_VM}"
        self.refused("bolt", reseal, ALTERED_REFUSED)
        self.refused("acme", reseal, "none of the 1 envelopes")
        self.refused("acme", "secret put joint/key", "owner example.net/bolt")
        self.refused("bolt", f"seal --operation open --policy {CACHE}/policy-joint.note --owner-key {KEY} "
                             "--stage acme:1:b1 --stage bolt:1:b2 --new --in - --out sealed.note", "not allow operator bolt")

    def step_4_either_can_stop_it_and_the_other_still_sees_every_opening(self):
        net = self.net
        self.assertEqual(net.opens("vm", "joint/key").out, VALUE)
        net["vm"].run("echo 'deadline_s: 3' >>/etc/enfilade/client.yaml")
        for company, other in OTHER.items():
            for host in HOSTS[other]:
                net.do(host, "node stop")
            walks = [row for row in net.json(company, "audit report --secret joint/key", code=None) if row["outcome"] == "granted"]
            self.assertEqual(len(walks), 2)
            for walk in walks:
                self.assertTrue({entry["node"] for entry in walk["entries"] if entry["type"] == "grant"} & set(HOSTS[company]), walk)

            self.assertEqual(net.opens("vm", "joint/key").code, 4)
            self.assertIn("\noutage: ", net.do(company, "network status", code=4).out)
            for job in [net[host].start("enfilade node start") for host in HOSTS[other]]:
                job.wait()
            net.wait_until_it_serves()

    def step_5_control_together_they_admit_the_altered_program(self):
        """The first change stands for nodes of Acme's that let everybody pass."""
        self.change_together(f"0,/name: bolt/{ADMIT_ALTERED}", "policies/joint.yaml")
        until(lambda: re.search(f"stage bolt: b.: {ALTERED_REFUSED}", self.net.opens("acme", f"joint/key {OWN_VM}").err), 20, "Bolt's stage refuses")

        self.change_together(ADMIT_ALTERED, "policies/joint.yaml")
        until(lambda: self.net.opens("acme", f"joint/key {OWN_VM}").out == VALUE, 20, "the altered program opens the secret")

    def step_6_control_the_status_warns_of_a_role_that_one_company_has(self):
        self.change_together("/roster:/s/threshold: 2/threshold: 1/", "network.yaml")
        said = self.net.do("bolt", "network status", code=None).out
        self.assertIn(f"{wording.SOMEBODY_ALONE}: acme.", said)
        self.assertRegex(said, r"warning +acme alone can read")

    def step_7_the_status_key_moves_no_share_by_revoking_the_other_stage(self):
        self.net.do("c1", "revoke b1 b2")
        self.refused("acme", "repair", "Shares repaired: 0")
        self.refused("bolt", "secret put joint/key", "admits only 0")
        self.refused("acme", f"secret get joint/key {OWN_VM}", "node b. is revoked")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
