#!/usr/bin/python3
# setup_test: deploy/manual/setup.md opens a secret as it stands, with at most 25 commands, no written or copied file, and no hash to compare.
"""To see it fail, leave a signer out of the page, add a command to it, or change a word in one of its outputs."""
import json
import re
import subprocess
import unittest

import backups
import machines
import setup_page
from follower import BACK_UP_DATA
from setup_page import PAGE
from world import until

EXAMPLE_VALUE = r"[0-9a-f]{8}(?:\+[\w+/]{8})?…"  # the beginning of a hash, or of a key after its name


def as_pattern(line, values):
    """The page's line as a regular expression, in which an example value stands for the real one that it first stood for."""
    pattern = ""
    for part in re.split(f"({EXAMPLE_VALUE}|…)", line.strip()):
        if part == "…":
            pattern += ".*"
        elif re.fullmatch(EXAMPLE_VALUE, part):
            pattern += f"({re.escape(values[part])})" if part in values else r"([\w+/]{32,})"
        else:
            pattern += " +".join(map(re.escape, re.split(" +", part)))
    return pattern


def missing_line(example, output, values):
    """Returns the first line of the example that the output lacks in that order, or None. `values` gets the real value of each example value."""
    remaining = iter(output.splitlines())
    for line in example.splitlines():
        if line.strip() in ("", "…"):
            continue
        pattern = as_pattern(line, values)
        found = next(filter(None, (re.fullmatch(pattern, real.strip()) for real in remaining)), None)
        if found is None:
            return line
        values.update(zip(re.findall(EXAMPLE_VALUE, line), found.groups()))
    return None


class Setup(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run("mount -t tmpfs tmpfs /mnt && mkdir /mnt/enfilade", shell=True, check=True)  # all machines inherit it
        cls.net = setup_page.Network()
        cls.first_invitation, cls.lines = cls.net.invitation, "\n".join(cls.net.rows.values()).encode()
        cls.first_status = cls.await_status()

    @classmethod
    def await_status(cls):
        """The report of a network that has only its first secret, once all mirrors are connected."""
        def settled():
            shown = cls.net["alice"].run("enfilade network status", code=None)
            return shown.code == 0 and shown.out.count(" 3/3 ") == 4 and shown.out
        return until(settled, 10, "all nodes have their mirrors")

    def printed_by(self, name, command):
        (text,) = [text for (machine, line), text in self.net.printed.items() if machine == name and line.startswith(f"enfilade {command} ")]
        return text

    def test_the_outputs_on_the_page_are_the_real_ones(self):
        joined = self.printed_by("n1", "node join") + self.printed_by("alice", "connect") + self.net.rows["web-1", "fingerprint"]
        outputs = [self.printed_by("c1", "network found"), joined, self.printed_by("bob", "add"), self.printed_by("carol", "add"), self.first_status]
        values = {}
        for example, output in zip(re.findall(r"(?ms)^```text\n(.*?)^```$", PAGE), outputs, strict=True):
            self.assertIsNone(missing_line(example, output, values), output)
        self.assertEqual(len(set(values.values())), 7, "the root, the change, two keys and three fingerprints")

    def test_the_workload_gets_the_secret(self):
        self.assertEqual(self.net.opened, setup_page.VALUE)

    def test_three_operators_get_one_stage(self):
        [stage] = self.net.stages()
        self.assertEqual((stage["need"], sorted(stage["members"])), (2, ["n1", "n2", "n3"]))

    def test_the_check_of_the_workload_has_tested_its_tpm(self):
        self.assertRegex(self.net.printed["web-1", "enfilade device check"], r"(?m)^ok +challenge ")

    def test_the_counts(self):
        commands = self.net.commands
        copies = [line for line in commands if not re.fullmatch(r"(apt-get install|enfilade) [^;&|<>$`]*", line)]
        print(f"{len(commands)} commands on {len(self.net.machines)} machines, {len(copies)} copies, {self.net.files} written files")
        self.assertLessEqual(len(commands), 25)
        self.assertEqual(copies, [], "each line is one command, which is an installation or enfilade")
        self.assertEqual(self.net.files, 0)
        for machine in self.net.machines.values():
            self.assertEqual(machine.run("find . -name network.yaml -o -name policies").out, "")
        self.assertRegex(PAGE, rf"\b{len(commands)}\scommands")

    def test_no_signer_is_shown_a_key_or_a_fingerprint(self):
        pasted = re.findall(r"(?:key|fingerprint): (\S+)\}", self.lines.decode())
        self.assertIn(f"all {len(pasted)} lines", PAGE)
        for name in ("c1", "alice", "bob", "carol"):
            with self.subTest(name):
                text = self.printed_by(name, "add")
                print(f"{name} reads {len(text.split())} words")
                self.assertEqual([value for value in pasted if value in text], [])
                self.assertLessEqual(len(text.splitlines()), 40, text)

    def test_the_same_command_checks_the_network_afterwards(self):
        (command,) = {line for _, line in setup_page.steps() if line.startswith("enfilade add --admins")}
        for name in ("bob", "carol"):
            self.assertIs(json.loads(self.net[name].run(f"{command} --json", stdin=self.lines).out)["changed"], False)

        other = re.sub(rb"(n3, fingerprint: )\w{8}", rb"\g<1>00000000", self.lines)
        refused = self.net["carol"].run(command, stdin=other, code=None)
        self.assertNotEqual(refused.code, 0)
        self.assertIn("n3", refused.err)

    def test_a_further_step_schedules_the_backups(self):
        """The machines have no systemd. packages/cases/setup.sh starts the timer, and recovery/all_hosts_test.py runs its command.
        audit/survivors_test.py follows the step after it."""
        self.assertEqual(self.net.later[:2], [(host, "systemctl enable --now enfilade-backup.timer") for host in ("c1", "n2")])
        self.net["c1"].run("test -e /usr/local/lib/systemd/system/enfilade-backup.timer")

    def test_every_role_that_could_give_a_secret_away_needs_two_administrators(self):
        exported = self.net.do("carol", "plan --export").out
        for role in ("root", "roster", "inventory", "policy"):
            self.assertIn(f"{role}: {{threshold: 2, holders: [alice, bob, carol]}}", exported)
        self.assertIn("status: {threshold: 1, holders: [c1, n2]}", exported)

    def test_each_step_can_be_repeated_without_effect(self):
        for name, line in setup_page.steps():
            if re.match("enfilade (?!secret get|device check)", line) and (name, line) not in self.net.later:
                with self.subTest(line):
                    line = line.replace("INVITATION", self.first_invitation)
                    line = f"ENFILADE_TCTI=swtpm:path=/var/lib/tpm/tpm {line}"
                    self.assertIs(json.loads(self.net[name].run(f"{line} --json", stdin=self.lines * (" add " in line)).out)["changed"], False)

    def test_no_file_is_shared(self):
        places = "/etc /root /home /tmp /var/tmp /var/lib /var/log /var/cache /run /dev/shm /usr/local /srv /opt /"
        self.net["alice"].run(f"for place in {places}; do touch $place/alice-was-here || :; done")
        found = f"for place in {places}; do ls $place/alice-was-here 2>/dev/null || :; done"
        self.assertIn("/root/alice-was-here", self.net["alice"].run(found).out)
        self.assertEqual(self.net["bob"].run(found).out, "")

    def test_no_private_key_is_on_two_machines(self):
        search = "(grep -rlsE -e '^-----BEGIN .*PRIVATE KEY' /etc/enfilade /root /var/cache || :) | xargs -r sha256sum"
        keys = [(name, *line.split()) for name, machine in self.net.machines.items() for line in machine.run(search).out.splitlines()]
        self.assertGreaterEqual(len(keys), 6)
        self.assertEqual(len({digest for _, digest, _ in keys}), len(keys), keys)
        self.assertEqual([path for _, _, path in keys if "founding" in path], [])

    def test_only_root_can_read_the_standby_key(self):
        read = "cat /etc/enfilade/keys/status.pem"
        self.assertIn("PRIVATE KEY", self.net["n2"].run(read).out)
        for program in ("enfilade-node", "enfilade-tokend"):
            self.net["n2"].run(f"pgrep -u {program} -f '{program} run'")
            refused = self.net["n2"].run(f"setpriv --reuid {program} --regid enfilade --init-groups {read}", code=1)
            self.assertIn("Permission denied", refused.err)

    def test_a_new_value_and_a_new_secret_take_one_command_each(self):
        self.net.do("carol", "secret put shop/mail", stdin=b"one")
        self.assertEqual(self.net.opens(name="shop/mail").out, "one")
        self.net.do("bob", "secret put shop/mail", stdin=b"two")
        self.assertEqual(self.net.opens(name="shop/mail").out, "two")

    def test_a_healthy_status_is_short(self):
        net = self.net
        for host in setup_page.ADDRESSES:
            backups.follow_recipe(net[host])
        for host in ("c1", "n2"):
            net[host].run(BACK_UP_DATA, seconds=90)
        until(lambda: "\nok: " in net.do("alice", "network status").out, 10, "the nodes report their backups")

        below_table = net.do("alice", "network status").out.partition("\nn4 ")[2].splitlines()[1:]
        self.assertLessEqual(len(below_table), 4, below_table)
        self.assertRegex(below_table[-1], r"^ok: 5 of 5 nodes serve\. .* can be opened.* from this machine\.$")
        self.assertRegex(net.do("alice", "network status --full").out, "(?s)Expiries:.*No single person.*Within a team")

    def test_the_network_can_be_checked_from_anywhere(self):
        for name in ("carol", "bob", "c1", "n2", "n3"):
            with self.subTest(name):
                shown = self.net.do(name, "network status").out
                for node in setup_page.ADDRESSES:
                    self.assertRegex(shown, rf"(?m)^{node} ")
        self.net.do("carol", "audit verify")


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
