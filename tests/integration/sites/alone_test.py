#!/usr/bin/python3
# alone_test: follows guides/alone.md to its end, with host names, NAT without loopback, and a first name server that is off.
import json
import os
import pathlib
import re
import sys
import unittest

import internet
import machines
import setup_page
from setup_page import NAME, VALUE
from world import TOP, until

sys.path.append(str(pathlib.Path(__file__).parents[1] / "applications"))
from each_person_test import Backup, documents, note, read_with  # noqa: E402

FIRST_HALF, SECOND_HALF = (TOP / "deploy/manual/guides/alone.md").read_text().split("\n## Grow it")
STATUS_ON_HOST = "network status --json --config /etc/enfilade/operator.yaml"
NEW_VALUE = "a value for the grown network"
LAST_ADD = re.search(r"(?m)^enfilade add .* --config .*", FIRST_HALF)[0]


def before_last_add(address_of_n1):
    return FIRST_HALF.split(LAST_ADD)[0].replace("n1.example.net", address_of_n1) + "```\n"


class Alone(internet.Network):
    """Every command runs as root, so it leaves out `sudo`."""

    value, said = VALUE, ""

    def follow_page(self):
        self.follow_half(self.page)

    def follow_half(self, text):
        for name, line in setup_page.steps(text):
            machine = self.machines.get(name) or self.add(name, setup_page.ADDRESSES.get(name, 100 + len(self.machines)))
            if " secret " in line:
                self.finish_enrolling()
            if name == "c1" and " add " in line:
                assert "guides/alone.md" in machine.run("enfilade add --admins alice", code=2).err, "one administrator learns of this page"
            print(f"{name}: {line}", flush=True)
            self.follow(machine, line.removeprefix("sudo "))

    def notice(self, result):
        self.said += result.err + result.out
        return super().notice(result)

    def typed_for(self, command):
        if " put " in command:
            return self.value.encode()
        return super().typed_for(re.sub(r"--config \S+|(?<=n\d=)\w+" if "--admins" not in command else "--config .*", "", command))


class Sites(unittest.TestCase):
    def envelope(self, net, version):
        net.do("bob", "policy lint alice", code=None, seconds=90)  # it fills the cache
        for path in (net["bob"].disk / "root/.config/enfilade/cache/envelopes").glob("*.note"):
            envelope = documents.parse(note.parse(path.read_bytes())[0])
            envelope.note = path.read_bytes()
            if envelope["generation"] == version:
                return envelope
        raise AssertionError(f"no version {version}")

    def await_end_of_founding(self, net):
        link = net["c1"].disk / "etc/enfilade/operator.key"
        until(lambda: os.readlink(link) == "keys/status.pem" and not link.with_name("founding.pem").exists(), 15, "c1 deletes the temporary key")

    def test_setup_behind_nat(self):
        net = internet.Network(internet.with_names(setup_page.PAGE), has_nat=True)
        self.assertEqual(net.opened, VALUE)
        self.await_end_of_founding(net)
        for host in ("c1", "n3"):
            report = json.loads(net.do(host, STATUS_ON_HOST).out)
            self.assertEqual({row["state"] for row in report["nodes"]}, {"serving"}, host)
            self.assertNotIn("no connection", json.dumps(report["findings"]))

        net.do("c1", "halt network")
        self.assertNotEqual(net.opens().code, 0)
        for person in ("alice", "carol"):
            net.do(person, "plan --lift-halt network --sign" if person == "alice" else f"change sign {net.change}", seconds=60)
        self.assertEqual(net["web-1"].run(f"enfilade secret get {NAME} --wait=20s").out, VALUE)

    def test_mistyped_name(self):
        net = Alone(before_last_add("nl.example.net"))
        self.assertEqual(net.said.count("cannot look up nl.example.net, the host name of n1"), 3, "`node join` and each `add` warn")
        refusal = net["laptop"].run(LAST_ADD, stdin=net.typed_for(LAST_ADD), code=4).err
        self.assertIn("nothing was signed", refusal)

        cancel, join = re.findall("`enfilade ([^`]+)`", refusal)
        net.do("laptop", cancel)
        for name, line in setup_page.steps(FIRST_HALF):
            if re.search(f" ({join}|add|secret) ", line):
                net.follow_half(f"```sh host\n# on {name}\n{line}\n```")
        self.assertEqual(net.opened, VALUE)

    def test_name_of_another_host(self):
        """No machine can notice that in time, because a new node listens only after the change."""
        net = Alone(before_last_add("laptop.example.net"))
        said = net["laptop"].run(f"{LAST_ADD} --wait 10s", stdin=net.typed_for(LAST_ADD), code=4).err
        self.assertRegex(said.splitlines()[-1], r"waits for n1 \(laptop\.example\.net:7600\).*/etc/hosts")

        for machine in net.machines.values():
            machine.run(f"echo {net['n1'].address} laptop.example.net >>/etc/hosts")
        net.do("n1", "node start --wait 60s", seconds=90)
        net.await_agreement("laptop")
        net.follow_half(FIRST_HALF.split("You put a secret")[1])
        self.assertEqual(net.opened, VALUE)

    def test_page(self):
        net = Alone(FIRST_HALF, has_nat=True, name_servers=(internet.SILENT, internet.WORKING))
        self.assertEqual(net.opened, VALUE)
        self.assertLessEqual(len(net.commands), 14)
        self.assertGreater(net.servers[internet.SILENT].query_count, 0)
        self.assertIn("alice alone can read a secret", net.do("laptop", "network status", code=None, seconds=90).out)
        with self.subTest("no message contradicts the page"):
            self.assertNotRegex(net.said, "invitation to four nodes|Put no value|does not serve it yet|cannot look up|Start over")
        self.await_end_of_founding(net)
        kept = [Backup(net["n1"], net.top)]

        net.value = NEW_VALUE
        net.notice(net.do("laptop", "invite"))
        growing, replacing = SECOND_HALF.split("The policy still lets")
        net.follow_half(growing)
        old = self.envelope(net, 1)
        net.follow_half(replacing)
        self.assertEqual(net.opened, NEW_VALUE)

        new = self.envelope(net, 2)
        backups = {"alice": [*kept, Backup(net["n1"], net.top)], "bob": [Backup(net["n2"], net.top)],
                   "carol": [Backup(net[node], net.top) for node in ("n3", "n4")]}
        self.assertEqual({person: read_with(own, new) for person, own in backups.items()}, dict.fromkeys(backups))
        self.assertEqual(read_with(backups["alice"] + backups["bob"], new), NEW_VALUE, "two can")
        self.assertEqual(read_with(kept, old), VALUE, "as the page says, the founder still reads the old value")

        self.assertEqual(net.opens("laptop").code, 3)
        for spare in ("spare-1", "spare-2"):
            self.assertEqual(net.do("laptop", f"secret list --config ~/{spare}/client.yaml", code=None).code, 3)
        report = net.report("carol")
        self.assertEqual([row["bears"] for row in report["secrets"]], [1])
        self.assertNotIn("alone can read", json.dumps(report["findings"]))
        self.assertEqual(report["access"]["alone"], [])
        self.assertRegex(net.printed["carol", "cat check/network.yaml"], r"(?s)name: carol.*name: n1.*name: laptop")
        self.assertRegex(net.printed["carol", "enfilade add --fit shop/"], "accepts laptop .* removed or revoked")
        self.check_the_withdrawn_version(net)

    def check_the_withdrawn_version(self, net):
        net.do("bob", "secret withdraw shop/db --before 2")
        audit = net.do("bob", "audit report", seconds=90)
        self.assertIn("withdraw", audit.out)
        self.assertNotRegex(audit.out + audit.err, "rollback|may be missing")
        self.assertRegex(net.do("bob", "secret history shop/db").out, r" alice .*\n.*policy is halted or removed: version 1\.")

        net.do("bob", "secret restore shop/db", code=3)
        [change] = json.loads(net.do("carol", "change list --json").out)["secrets"]
        self.assertIn("no workload can open this version", change["report"])
        status = net.do("carol", "network status", code=None, seconds=90).out
        self.assertIn("1 change waits for the policy role", status)
        self.assertNotIn("Pending changes: none", status)

    def test_join_on_the_wrong_host(self):
        net = Alone(FIRST_HALF)
        net.do("laptop", "invite")
        said = net.do("n1", f"node join {net.invitation} --address n2.example.net --listen 0.0.0.0 --region east --operator bob").err
        net["n1"].power_off()
        net["n1"].boot()
        self.assertIn("pending", net.do("n1", "node start").out)
        self.assertEqual(net["laptop"].run(f"enfilade secret get {NAME} --wait=60s", seconds=90).out, VALUE)

        back = re.search("take it back with `enfilade ([^`]+)`", said)[1]
        self.assertIn("serving", net.do("n1", back.replace("INVITATION", net.invitation) + " --listen 0.0.0.0", seconds=90).out)
        self.assertEqual(net["laptop"].run(f"enfilade secret get {NAME} --wait=60s", seconds=90).out, VALUE)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
