#!/usr/bin/python3
# two_companies_test: Acme and Bolt follow two-companies.md, once with each as the dishonest company. Run one class at a time.
"""The VM's evidence comes from a stand-in for SEV-SNP, so the programs are those of test-bin, which trust its root. The honest company
does what the page says. It also loses a key and a node, so the two runs together have each company repair its stage."""
import contextlib
import hashlib
import json
import os
import pathlib
import re
import shutil
import socketserver
import threading
import time
import unittest

import backups
from fake_evidence import every, pki
import machines
import platform_page
import proofs
import setup_page
import verdicts
import wording
from setup_page import ROW
from story import story
from world import until

HOSTS = {"acme": ("c1", "a1", "a2"), "bolt": ("c2", "b1", "b2")}
NUMBERS = {"c1": 10, "a1": 11, "a2": 12, "a3": 13, "c2": 20, "b1": 21, "b2": 22, "b3": 23, "extra": 30}
PEOPLE = [company + suffix for company in HOSTS for suffix in ("", "-2", "-feed")]
VALUES = {company: f"only {company} knows this" for company in HOSTS}
CONFIG, OWN_VM = ".config/enfilade", "--config tree/etc/enfilade/client.yaml"
AGREED, ALTERED = (hashlib.sha384(image).digest() for image in (b"agreed", b"altered"))
RENTED, OWNED = (hashlib.sha512(chip).digest() for chip in (b"rented", b"owned"))
HOST_DATA_OFFSET = 0xc0
ADMIT_ALTERED = f"s/{AGREED.hex()}/{ALTERED.hex()}/"
EVIDENCE_REFUSED = "refused: the evidence"
PROGRAM = '#!/bin/sh\ncat "$ACME" "$BOLT"\n'


def blocks_of(heading):
    return setup_page.blocks_of(heading, "guides/two-companies")


class Attesting(socketserver.StreamRequestHandler):
    def handle(self):
        with contextlib.suppress(ValueError, OSError):  # a walk that fails ends its attester at any time
            self.attest(self.server.network)

    def attest(self, net):
        bind, (name, kind, folder) = self.rfile.read(64), self.rfile.read().decode().split("\n")
        image, chip = net.launched[name]
        evidence = every.evidence(net.ca, kind, bind, image, chip=chip, fields={HOST_DATA_OFFSET: b"joint"})
        every.write(pathlib.Path(f"/proc/{net[name].init}/root{folder}"), evidence)
        self.wfile.write(b"ok")


class Network(setup_page.Network):
    def follow_page(self):
        """The steps follow the page. This only prepares the programs."""
        self.ca, self.launched = pki.Ca(every.ORGANISATION), {"vm": (AGREED, RENTED)}
        for name in ("enfilade-node", "enfilade-admin"):
            (installed,) = [path for path in self.programs.rglob(name) if path.is_file() and os.access(path, os.X_OK)]
            shutil.copy(platform_page.TEST_BIN / name, installed)
        (self.programs / "collateral").write_bytes(pki.pack(("snp", every.amd.collateral(self.ca))))
        (self.programs / "attest").write_text(platform_page.ATTESTER)
        (self.programs / "bin/program").write_text(PROGRAM)
        (self.programs / "bin/program").chmod(0o755)

        server = socketserver.UnixStreamServer("/usr/local/attester", Attesting)
        server.network = self
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def install(self, *names):
        """Gives each name an empty machine."""
        for name in names:
            if name in self.machines:
                self[name].power_off()
                shutil.rmtree(self[name].disk)
            number = NUMBERS.get(name) or 100 + [*PEOPLE, "vm"].index(name)
            self.add(name, number).run("apt-get install enfilade" + "-node" * (name in NUMBERS))

    def follow_on(self, block, *names):
        """Follows only the lines for these machines."""
        said = ""
        for listed, lines in re.findall(r"(?m)^# on (.*)\n((?:[^#].*\n)+)", block):
            said += "".join(self.follow_block(f"# on {name}\n{lines}") for name in listed.split(", ") if name in names)
        return said

    def filled(self, described):
        return re.sub(ROW, lambda row: self.rows[row[1], row[2]], described)

    def printed_value(self, name, kind="key"):
        return re.search(rf'{kind}: "?([^"}}]+)', self.rows[name, kind])[1]

    def prepare_image(self, name):
        self[name].run("mkdir -p tree/etc")
        self.follow_block(setup_page.blocks_of("1. Prepare the image", "guides/platforms")[0], cast={"ci": name})
        attester = f"kind: command, formats: [snp], command: [/usr/bin/python3, -IS, /usr/local/attest, /usr/local/attester, {name}]"
        self[name].run(f"sed -i 's|kind: auto|{attester}|' tree/etc/enfilade/client.yaml")

    def json(self, name, command, code=0):
        return json.loads(self.do(name, f"{command} --json", code=code, seconds=60).out)

    def wait_until_it_serves(self, name):
        def serves():
            report = self.json(name, "network status", code=None)
            return report["signer"] and all(node["state"] == "serving" and node["documents_state"] == "current" and
                                            node.get("mirrors_connected") == node.get("mirrors") for node in report["nodes"])
        until(serves, 30, "all nodes serve")

    def on_all(self, names, command):
        for job in [self[name].start(f"enfilade {command}") for name in names]:
            job.wait()


class Partnership:
    """The steps of both runs."""
    honest = dishonest = loses_key = None

    @classmethod
    def setUpClass(cls):
        cls.net, cls.hosts = Network(), dict(HOSTS)
        cls.start, cls.opened, cls.events = time.strftime("%Y-%m-%dT00:00:00Z", time.gmtime()), [], []

    # ---- what the honest company does

    def objections(self, shown):
        """Applies the page's checks to the description of the first change."""
        net, own = self.net, self.hosts[self.honest]
        nodes = set(re.findall(r"node (\S+) \(fingerprint (\w+)\).* operator (\w+),", shown))
        found = [f"{name} is not ours" for name, fingerprint, operator in sorted(nodes)
                 if operator == self.honest and (name not in own or fingerprint != net.printed_value(name, "fingerprint"))]
        found += ["other nodes"] * ({name for name, *_ in nodes} != {*HOSTS["acme"], *HOSTS["bolt"]})
        for name, key in re.findall(rf"({self.honest}[\w-]*) \((example.net/\S+)\)", shown):
            found += [f"the key of {name} is not ours"] * (key != net.printed_value(name))
        in_force = shown.split("\n\n")[1].partition("\n")[2]  # the first section, without its heading
        is_first = "version 2 of the root" in shown and re.fullmatch(r".* node c1 .*", in_force)
        return found + ["not the first change"] * (not is_first)

    def opens(self):
        """Runs the page's program. Returns whether it got both values."""
        done = self.net["vm"].run(blocks_of("Agree on the program")[2].splitlines()[-1], code=None)
        self.assertIn(done.code, (0, 3, 4), done.err)
        self.assertEqual(done.out, "".join(VALUES.values()) * (done.code == 0), done.err)
        if done.code == 0:
            self.opened.extend(["acme/key", "bolt/key"])
            type(self).last_opening_ms = time.time() * 1000
        return done.code == 0

    def read_feed(self):
        """The machines have no systemd, so this runs the unit's command up to the present."""
        machine = self.net[f"{self.honest}-feed"]
        command = machine.run("sed -n s/^ExecStart=//p /usr/local/lib/systemd/system/enfilade-audit.service").out.strip()
        done = machine.run(f"{command} --until $(date -u +%FT%TZ)", code=None, seconds=60)
        self.assertIn(done.code, (0, 4), done.err)
        self.events.extend(map(json.loads, done.out.splitlines()))

    def check_feed(self):
        self.read_feed()
        own = {*HOSTS[self.honest], *self.hosts[self.honest]}
        grants = {event["id"]: event for event in self.events if event["event"] == "grant" and event["node"] in own}
        self.assertEqual(sorted(event["secret"] for event in grants.values()), sorted(self.opened))

    def edit(self, person, edit, file="network.yaml"):
        """Plans and signs an edited export."""
        self.net[person].run(f"rm -rf network.yaml policies; enfilade plan --export network.yaml; sed -i '{edit}' {file}")
        self.net.change = self.net.json(person, "plan network.yaml --sign")["id"]

    def join(self, name, operator):
        self.net.install(name)
        self.net.do(name, f"node join {name} {self.net.invitation} --address {self.net[name].address}:7600 --region far --operator {operator}")
        return self.net.rows[name, "fingerprint"]

    # ---- what the dishonest company tries

    def refused(self, name, command, reason):
        result = self.net.do(name, command, code=None, stdin=b"planted", seconds=60)
        self.assertIn(result.code, (2, 3, 4, 5), command)
        self.assertRegex(result.out + result.err, reason, command)
        self.assertNotIn(VALUES[self.honest], result.out + result.err)

    def sign_alone(self, document, edit):
        """Writes the next version as next.note, with the signatures of all the dishonest company's keys."""
        machine = self.net[self.dishonest]
        text = machine.run(f"sed '/^$/,$d; {edit}' {CONFIG}/cache/{document}.note").out
        text = re.sub(r"\nversion: (\d+)", lambda found: f"\nversion: {int(found[1]) + 1}", text)
        machine.run("cat >next.note", stdin=text.encode())
        keys = {self.dishonest: f"{CONFIG}/key.pem", f"{self.dishonest}-2": "key.pem", self.hosts[self.dishonest][0]: "status.pem"}
        for name, key in (keys | {"founding/root": "founding.pem"} if self.dishonest == "acme" else keys).items():
            machine.run(f"HOME=/tmp enfilade document sign next.note next.note --key {key} --name example.net/{name}")

    def node_refuses(self, host, reason):
        """The command's own check protects nobody, so the honest company's node gets next.note as a file."""
        self.net.carry(self.dishonest, "next.note", host)
        self.net[host].run("install -m 0644 next.note /etc/enfilade/documents; enfilade node start")
        until(lambda: reason in self.net[host].run("cat /var/log/enfilade-node.log").out, 20, f"{host} logs: {reason}")
        self.net[host].run("rm /etc/enfilade/documents/next.note")

    # ---- the steps

    def step_1_the_checks_stop_a_host_under_the_other_name_and_all_pin_the_joint_root(self):
        net, (join, described, show, sign) = self.net, blocks_of("Join")
        self.cheat_before_the_first_change(join, described, show)

        net.write(net.filled(described))
        net.follow_on(show, "c1")
        self.assertEqual(self.objections(net.follow_on(show, self.honest)), [])
        net["c1"].run("cp /etc/enfilade/founding.pem .")  # nothing forces Acme to delete it

        signing, _, checking = sign.partition("CHANGE\n")
        net.follow_block(signing + "CHANGE\n")
        net.wait_until_it_serves(self.honest)
        type(self).root = net.json(self.honest, "invite")["root_hash"]
        pins = re.findall(r"root_hash: \W?(\w+)", net.follow_block(checking.removesuffix("systemctl enable --now enfilade-audit\n")))
        self.assertEqual(pins, [self.root] * 12)
        self.read_feed()

    def step_2_the_program_gets_both_values(self):
        net, (export, policy, publish) = self.net, blocks_of("Agree on the program")
        net.install("vm")
        net.do(self.honest, "invite")
        for name in ("vm", self.dishonest):
            net.prepare_image(name)
        self.assertIn(self.root, net["vm"].run("cp -r tree/etc/enfilade /etc; grep root_hash /etc/enfilade/client.yaml").out)
        net.do("acme", "collateral import /usr/local/collateral")
        net.do("vm", "device evidence --config /etc/enfilade/client.yaml --out evidence")
        net.carry("vm", "evidence", "bolt")
        factor = net.do("bolt", "policy reference --from evidence --platform own").out
        factor = re.sub(r"(?m)^( *)measurement:", rf"\1chip_id: [{RENTED.hex()}]\n\g<0>", factor)

        net.follow_block(export)
        policy = policy.replace("ACME", net.printed_value("acme")).replace("BOLT", net.printed_value("bolt"))
        net["bolt"].run("cat >policies/joint.yaml", stdin=policy.replace("FACTOR", factor.strip().replace("\n", "\n      ")).encode())
        for company, value in VALUES.items():
            net[company].run(f"printf '{value}' >value")
        publish = re.sub(r"(?m)^enfilade secret put .*", r"\g<0> <value", publish.partition("# on vm")[0])
        net.follow_block(publish)
        until(self.opens, 20, "the program gets both values")

    def step_3_the_reports_are_true(self):
        net, [check] = self.net, blocks_of("Check")
        self.back_up()
        said = net.follow_on(check, *HOSTS)
        self.assertEqual(len(re.findall(r"(?m)^ok: 6 of 6 nodes serve", said)), 2, said)
        self.assertNotRegex(said, r"warning|recovery")
        for group in "".join(re.findall(r"read it\n((?:  .*\n)+)", said)).splitlines():
            self.assertTrue("acme" in group and "bolt" in group, group)
        for company in HOSTS:
            self.assertRegex(said, rf"{company} needs 1 of \w+ \({company}, \w+\), \w+ \({company}, \w+\)\n")

    def back_up(self):
        for hosts in self.hosts.values():
            self.net.on_all(hosts, f"node backup /tmp/keys.age --recipient {backups.recipient()}")
            self.net.do(hosts[0], "node backup --data-only /tmp/data")
        verdicts.await_ok(lambda: self.net.do(self.honest, "network status --json", code=None).out)

    def step_4_one_company_changes_no_role_node_or_policy(self):
        net, company, server = self.net, self.dishonest, self.hosts[self.dishonest][0]
        net.carry(f"{company}-2", f"{CONFIG}/key.pem", company)
        net.carry(server, "/etc/enfilade/keys/status.pem", company)
        if company == "acme":
            net.carry("c1", "founding.pem", company)

        self.edit(company, ADMIT_ALTERED, "policies/joint.yaml")
        net.do(f"{company}-2", f"change sign {net.change}")
        self.refused(server, f"change apply {net.change} --wait 1s", wording.SIGNATURES_MISSING)
        net.do(company, f"change cancel {net.change}")

        for role, document, edit in (("root", "root-2", "s/threshold: 3/threshold: 2/"),
                                     ("roster", "roster", f"s/operator: {company}/operator: {self.honest}/"),
                                     ("inventory", "inventory", f"s/^devices:.*/devices: [{{id: own, key: {'ab' * 32}}}]/"),
                                     ("policy", "policy-joint", ADMIT_ALTERED)):
            self.sign_alone(document, edit)
            reason = f"2 of the 3 {wording.SIGNATURES_OF_ROLE} {role} needs"
            self.refused(company, "network publish next.note --allow-outage", reason)
            self.node_refuses(self.hosts[self.honest][-1], reason)

    def step_5_it_gets_neither_the_value_nor_a_share(self):
        net, company, theirs = self.net, self.dishonest, f"{self.honest}/key"
        for net.launched[company] in ((ALTERED, RENTED), (AGREED, OWNED)):
            self.refused(company, f"secret get {theirs} {OWN_VM}", EVIDENCE_REFUSED)

        net.do(company, "recover export copies", code=None)
        self.refused(company, "recover request copies --reason mine --out request", "no envelope with recovery shares")
        self.refused(company, f"secret put {theirs} --policy joint", f"example.net/{self.honest}")
        self.refused(company, f"repair --replace {self.hosts[self.honest][-1]}={self.hosts[company][-1]}", "operator|two stages")
        _, first, second = self.hosts[company]
        self.refused(company, f"seal --operation open --policy {CONFIG}/cache/policy-joint.note --owner-key {CONFIG}/key.pem --stage acme:1:{first} "
                              f"--stage bolt:1:{second} --new --in - --out sealed.note", f"not allow operator {company}")

    def step_6_the_honest_company_survives_a_lost_key_and_repairs_its_stage(self):
        net, company, (server, survivor, lost) = self.net, self.honest, self.hosts[self.honest]
        (colleague,), old = {company, f"{company}-2"} - {self.loses_key}, net.printed_value(self.loses_key)
        net.install(self.loses_key)
        net.do(self.loses_key, f"connect {net.invitation} --name {self.loses_key}")
        self.edit(colleague, f"s|{old}|{net.printed_value(self.loses_key)}|; s|^removed: ..|removed: [key/{old}]|")
        net.sign(self.dishonest, f"{self.dishonest}-2")

        successor = lost[0] + "3"
        self.check_feed()
        net.do(lost, "node stop")
        net.do(company, "invite")
        self.edit(company, f"s|.*name: {lost},.*|{self.join(successor, company)}|; s|^removed: ..|removed: [node/{lost}]|")
        net.sign(f"{company}-2", self.dishonest)
        self.hosts[company] = (server, survivor, successor)
        net.wait_until_it_serves(company)

        consents = re.findall(r"(?s)host of (\w\d)\b.*?(enfilade node consent [^\n]*)", net.do(company, "repair", code=3).out)
        self.assertEqual([host for host, _ in consents], [survivor])
        net[survivor].run(consents[0][1])
        net.do(company, "repair", seconds=60)

        net.do(survivor, "node stop")
        until(self.opens, 20, "the successor releases the share")
        net.do(survivor, "node start")
        net.wait_until_it_serves(company)
        self.back_up()
        for name in HOSTS:
            shown = net.do(company, f"secret show {name}/key", code=None).out
            self.assertRegex(shown, rf"{company} needs 1 of(,? ({survivor}|{successor}) \({company}, \w+\)){{2}}\n")

    def step_7_the_feed_has_every_opening_and_node_stop_needs_nobody(self):
        net, company = self.net, self.honest
        self.assertTrue(self.opens())
        net["vm"].run("echo 'deadline_s: 3' >>/etc/enfilade/client.yaml")
        net.on_all(self.hosts[self.dishonest], "node stop")
        self.assertFalse(self.opens())
        self.check_feed()

        commands = (f"secret rm {company}/key --yes", f"secret put {company}/key --policy joint")
        for command in commands:
            self.assertEqual(net.do(company, f"{command} --json", code=4, stdin=b"other").error, "unavailable")

        net.on_all(self.hosts[self.dishonest], "node start")
        net.wait_until_it_serves(company)
        self.assertTrue(self.opens())
        for command in commands:
            net.do(company, command, stdin=VALUES[company].encode(), seconds=60)
        until(self.opens, 20, "the new version opens")

    def step_8_either_closes_it_and_only_both_undo_that(self):
        net, company, server = self.net, self.honest, self.hosts[self.honest][0]
        net.do(self.hosts[self.dishonest][0], "revoke " + " ".join(self.hosts[company][1:]))
        self.check_feed()  # the last opening is only in logs that it has not read yet
        self.assertFalse(self.opens())
        self.refused(self.dishonest, "repair", "Shares repaired: 0")
        net.do(company, "plan --sign " + " ".join(f"--lift-revocation {host}" for host in self.hosts[company][1:]))
        net.do(f"{company}-2", f"change sign {net.change}")
        self.assertFalse(self.opens())
        net.sign(self.dishonest)
        net.wait_until_it_serves(company)
        self.assertTrue(self.opens())

        # The dishonest company's hosts go on serving the program, but ignore the other's server.
        routes = "; ".join(f"ip route ACTION unreachable {net[host].address}" for host in self.hosts[self.dishonest])
        net[server].run(routes.replace("ACTION", "add"))
        write, publish = re.findall(r"`(enfilade [^`]+)`", net.do(server, "halt policy/joint", code=4, seconds=60).err)
        self.assertTrue(self.opens())
        net[server].run(write)
        self.assertIn("3 of 6 nodes have it", net[server].run(publish, code=4, seconds=60).err)
        net.do(self.hosts[self.dishonest][0], "document status", code=None, seconds=60)
        self.assertFalse(self.opens())
        net[server].run(routes.replace("ACTION", "delete"))

    def step_9_each_keeps_a_proof_and_one_destroys_both_values(self):
        net, (prove, erase) = self.net, blocks_of("End the partnership")
        net.follow_on(prove, "c1", "c2")
        self.check_proofs(prove)

        net.do(self.honest, "plan --sign --lift-halt policy/joint")
        net.do(f"{self.honest}-2", f"change sign {net.change}")
        self.assertFalse(self.opens())
        net.sign(self.dishonest)
        until(self.opens, 20, "both have lifted the halt")

        cast = dict(zip(HOSTS[self.honest], self.hosts[self.honest]))
        net.follow_block(re.sub("# on .*", "# on " + ", ".join(HOSTS[self.honest][1:]), erase), cast=cast)
        for host in self.hosts[self.honest][1:]:
            self.assertIn("no token has the label", net.do(host, "node start", code=2, seconds=90).err)
        self.assertFalse(self.opens())

    def check_proofs(self, block):
        net = self.net
        root, roster = proofs.hashes_in(net.do(self.hosts[self.honest][0], "network status --local", code=None).out)
        make, verify = block.replace("START", self.start).replace("ROOT", root).replace("ROSTER", roster).splitlines()[-2:]

        def covering(company):
            net[company].run(make, code=None, seconds=60)
            rows = json.loads(net[company].run(f"{verify} --json", code=None).out)
            return rows[0]["covered_until_ms"] >= self.last_opening_ms and rows

        net.pass_time(61)  # the logs name each other at most once a minute
        for company in HOSTS:
            rows = until(lambda: covering(company), 20, "the proof covers the last opening")
            self.assertLessEqual({(row["gap"], row["node"]) for row in rows if row["type"] == "gap"}, {("salt", HOSTS[self.honest][-1])})
            self.assertEqual(sorted(row["secret"] for row in rows if row.get("outcome") == "granted"), sorted(self.opened))


@story
class AcmeCheats(Partnership, unittest.TestCase):
    honest, dishonest, loses_key = "bolt", "acme", "bolt-2"

    def cheat_before_the_first_change(self, join, described, show):
        """Acme admits a host of its own under Bolt's name, in a change that Bolt never receives."""
        net = self.net
        net.install("c1", "acme", "bolt", "bolt-2")
        net.follow_on(join, "c1", "acme", "bolt", "bolt-2")
        rest = f"  status: {{holders: [c1]}}\nnodes:\n{net.rows['c1', 'fingerprint']}\n{self.join('extra', 'bolt')}\n"
        for threshold, holders in ((1, ["acme"]), (3, ["acme", "bolt", "bolt-2"])):
            net.write("enfilade: network-file/v1\nnetwork: example.net\nholders:\n" +
                      "".join(net.rows[name, "key"] + "\n" for name in ("c1", *holders)) + "roles:\n" +
                      "".join(f"  {role}: {{threshold: {threshold}, holders: [{', '.join(holders)}]}}\n"
                              for role in ("root", "roster", "inventory", "policy")) + rest)
            net.do("c1", "plan network.yaml" + " --sign" * (threshold == 1))
            net.do("acme", f"change sign {net.change}")
        self.assertEqual(self.objections(net.follow_on(show, "bolt")), ["extra is not ours", "other nodes", "not the first change"])

        net["extra"].power_off()
        net.install(*HOSTS["acme"], *HOSTS["bolt"], *PEOPLE)
        net.follow_block(join)


@story
class BoltCheats(Partnership, unittest.TestCase):
    honest, dishonest, loses_key = "acme", "bolt", "acme"  # the policy names this key

    def cheat_before_the_first_change(self, join, described, show):
        """Bolt lets b2 join under Acme's name."""
        net = self.net
        net.install(*HOSTS["acme"], *HOSTS["bolt"], *PEOPLE)
        net.follow_block(re.sub(r"(join b2 .*--operator) bolt", r"\1 acme", join))
        net.write(net.filled(described))
        net.do("c1", "plan network.yaml")
        self.assertEqual(self.objections(net.follow_on(show, "acme")), ["b2 is not ours"])

        net.do("c1", f"change cancel {net.change}")
        net.install("b2")
        net.follow_on(join, "b2")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
