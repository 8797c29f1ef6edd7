#!/usr/bin/python3
# alone_test: one person sets up two hosts on terminals, with the trial of guides/alone.md, and with setup's own commands after the usual mistakes.
import json
import os
import re
import shutil
import termios
import unittest

import internet
import machines
import setup_page
from finding_names import findings_named
from setup_page import NAME, ROW, VALUE
from terminal import Terminal
from world import TOP, Result, until

TRIAL, THROW_AWAY, _, OWN_HSM = (TOP / "deploy/manual/guides/alone.md").read_text().split("\n## ")
ADD = ("enfilade add --admins alice,spare-1,spare-2 --team shop/=alice,spare-1 --nodes c1=alice,n1=alice --signers c1 --workloads app "
       "--weaker-evidence app <lines")
LAST_SIGNATURE = f"{ADD} --config ~/spare-1/client.yaml"
SET_UP = f"""```sh host
# on c1, n1
apt-get install ./enfilade_*.deb ./enfilade-node_*.deb softhsm2
# on c1
enfilade network found example.net --address c1.example.net --listen 0.0.0.0 --region central --operator alice
enfilade connect INVITATION --name alice --no-passphrase
enfilade connect INVITATION --name spare-1 --no-passphrase --config ~/spare-1/client.yaml
enfilade connect INVITATION --name spare-2 --no-passphrase --config ~/spare-2/client.yaml
# on n1
enfilade node join INVITATION --address n1.example.net --listen 0.0.0.0 --region west --operator alice
enfilade enroll INVITATION --name app --key-only
# on c1
cat >lines
{ADD} --config /etc/enfilade/operator.yaml
{ADD}
{LAST_SIGNATURE}
enfilade secret put shop/db
# on n1
enfilade secret get shop/db
```
"""
DELETE_WORKLOAD = re.search("`(rm -rf /etc/enfilade/.*?)`", (TOP / "deploy/manual/guides/maintenance.md").read_text())[1]
START_OVER = f"```sh host\n# on c1\nenfilade node reset c1\n# on n1\nenfilade node reset n1\n{DELETE_WORKLOAD}\n```\n"
STATUS_ON_HOST = "network status --json --config /etc/enfilade/operator.yaml"
NOWHERE = "10.0.0.99"  # no machine on the test's bridge has it
QUESTION = r"\[y/N\] $"
PROMPT = rf"{QUESTION}|(?i:value)[^\n]*: $"


def before_last_signature(address_of_n1="n1.example.net"):
    return SET_UP.split(LAST_SIGNATURE)[0].replace("n1.example.net", address_of_n1) + "```\n"


class Alone(internet.Network):
    """Every command runs on a terminal. `said` has what the terminals have shown."""

    def __init__(self, page, **site):
        self.value, self.said = VALUE, ""
        super().__init__(page, **site)

    def follow_page(self):
        self.follow_text(self.page)

    def follow_text(self, text, only=""):
        for name, line in setup_page.steps(text):
            if re.search(only, line):
                self.follow(self.machines.get(name) or self.add(name, setup_page.ADDRESSES.get(name, 100 + len(self.machines))), line)

    def follow(self, machine, step):
        self.commands.append(step)
        if " secret " in step:
            self.finish_enrolling()
        if " enroll " in step:
            self.enrolling.append(self.open_terminal(machine, step))
            self.enrolling[-1].shows(ROW)
            self.take(self.enrolling[-1])
            return

        self.printed[machine.name, step] = self.type(machine.name, step)
        if " secret get " in step:
            self.opened = self.printed[machine.name, step].splitlines()[-1]

    def open_terminal(self, machine, step):
        print(f"{machine.name}: {step}", flush=True)
        terminal = Terminal([shutil.which("nsenter"), "--target", machine.init, "--mount", "--net", "--pid", "--uts", "bash", "-euc",
                             "cd; " + step.replace("INVITATION", self.invitation)], self.environment | machine.environment)
        settings = termios.tcgetattr(terminal.fd)
        settings[3] &= ~termios.ECHO
        termios.tcsetattr(terminal.fd, termios.TCSANOW, settings)
        return terminal

    def take(self, terminal):
        text, terminal.seen, terminal.at = terminal.seen, "", 0
        print(text, flush=True)
        self.said += re.sub(r"(?m)^Creating (group|user) .*\n", "", text)  # from the packages' scripts
        return self.notice(Result(0, text, "", 0)).out

    def type(self, name, step, code=0, answer="y"):
        terminal = self.open_terminal(self[name], step)
        if step.startswith("cat >"):
            terminal.types("".join(self.messages.values()) + "\x04")
        while terminal.read():
            if prompt := re.compile(PROMPT).search(terminal.seen, terminal.at):
                terminal.at = prompt.end()
                terminal.types((answer if "y/N" in prompt[0] else self.value) + "\n")
        ended, text = terminal.ends(), self.take(terminal)
        assert ended == code, f"{name}: {step}\nexit code {ended}, not {code}:\n{text}"
        return text

    def finish_enrolling(self):
        while self.enrolling:
            terminal = self.enrolling.pop()
            assert terminal.ends() == 0, terminal.seen
            self.take(terminal)

    def interrupt_enrolling(self):
        terminal = self.enrolling.pop()
        terminal.types("\x03")
        terminal.ends()


class Trial(Alone):
    """The line of `enroll` is pasted into the terminal on which the trial starts."""

    def __init__(self, page, has_tpm):
        self.has_tpm, self.starting = has_tpm, None
        super().__init__(page)

    def follow(self, machine, step):
        if step.startswith("enfilade-trial start"):
            self.commands.append(step)
            self.starting = self.open_terminal(machine, step)
            self.starting.shows("here:\n")
            self.advised = re.search("enfilade enroll .*", self.take(self.starting))[0]
        elif " enroll " in step:
            assert step.replace("INVITATION", self.invitation) == self.advised
            if self.has_tpm:
                self.tpm_of(machine)
            super().follow(machine, step)
            self.starting.types(self.messages[machine.name].splitlines()[-1] + "\n")
            assert self.starting.ends() == 0, self.starting.seen
            self.take(self.starting)
        else:
            super().follow(machine, step)


class Sites(unittest.TestCase):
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
            self.assertEqual(findings_named(report, "*-link-missing"), [])

        net.do("c1", "halt network")
        self.assertNotEqual(net.opens().code, 0)
        for person in ("alice", "carol"):
            net.do(person, "plan --lift-halt network --sign" if person == "alice" else f"change sign {net.change}", seconds=60)
        self.assertEqual(net["web-1"].run(f"enfilade secret get {NAME} --wait=20s").out, VALUE)

    def test_mistyped_name(self):
        net = Alone(before_last_signature("nl.example.net"))
        self.assertEqual(net.said.count("cannot look up nl.example.net, the host name of n1"), 3, "`node join` and each signer warn")
        refusal = net.type("c1", LAST_SIGNATURE, code=4)
        self.assertIn("nothing was signed", refusal)

        cancel, join = re.findall("`enfilade ([^`]+)`", refusal)[-2:]
        net.do("c1", cancel)
        net.follow_text(SET_UP, only=f" ({join}|secret) |lines")
        self.assertEqual(net.opened, VALUE)

    def check_name_that_comes_later(self, sign):
        net = Alone(before_last_signature("later.example.net"))
        self.assertRegex(sign(net), r"warning: this machine gets no answer from n1 \(later\.example\.net:7600\)(?s:.*)is not finished")
        self.lead_name_to_n1(net, "later.example.net")

    def test_later_name_with_yes(self):
        self.check_name_that_comes_later(lambda net: net.type("c1", f"{LAST_SIGNATURE} --yes --wait 1s", code=4))

    def test_later_name_without_terminal(self):
        self.check_name_that_comes_later(lambda net: net["c1"].run(f"{LAST_SIGNATURE} --wait 1s", code=4).err)

    def test_name_of_another_host(self):
        """No machine can notice that in time, because a new node listens only after the change."""
        net = Alone(before_last_signature("other.example.net"))
        net.add("other", 50)
        said = net.type("c1", f"{LAST_SIGNATURE} --wait 10s", code=4)
        self.assertRegex(said.splitlines()[-1], r"waits for n1 \(other\.example\.net:7600\).*/etc/hosts")
        self.lead_name_to_n1(net, "other.example.net")

    def lead_name_to_n1(self, net, name):
        for machine in net.machines.values():
            machine.run(f"echo {net['n1'].address} {name} >>/etc/hosts")
        net.do("n1", "node start --wait 60s", seconds=90)
        net.await_agreement("c1")
        net.follow_text(SET_UP, only=" secret ")
        self.assertEqual(net.opened, VALUE)

    def declined_warning(self, net, command):
        """Returns the line above the question."""
        said = net.type("c1", command, code=3, answer="n")
        return re.search(r"(.*)\n.*\[y/N\]", said)[1]

    def test_mistyped_address(self):
        net = Alone(before_last_signature(NOWHERE))
        self.assertIn("guides/alone.md", net.do("c1", "add --admins alice", code=2).err, "one administrator learns of this page")
        self.assertNotIn("no answer", net.said, "only the last signer tries the address")
        net.do("c1", "change show --out change.txt")
        for command in (LAST_SIGNATURE, *(f"enfilade change sign {file} --config ~/spare-1/client.yaml" for file in ("change.txt", ""))):
            warning = self.declined_warning(net, command)
            self.assertRegex(warning, rf"warning: .* no answer from n1 \({NOWHERE}:7600\).*firewall.*port 7600")

        cancel, join = re.findall("`enfilade ([^`]+)`", warning)
        net.do("c1", cancel)
        net.follow_text(SET_UP, only=f" ({join}|secret) |lines")
        self.assertEqual(net.opened, VALUE)

    def test_closed_ports(self):
        net = Alone(SET_UP.split("# on n1")[0] + "```\n")
        net.nft("n1", "add rule ip site firewall tcp dport 7600 drop")
        said = net.do("n1", f"enroll {net.invitation} --name app", code=4).err
        self.assertRegex(said, "firewalls let TCP port 7600")
        self.assertNotIn("invitation is old", said)

        net.open_up("n1")
        net.nft("c1", f"add rule ip site firewall ip daddr {net['n1'].address} tcp dport 7600 drop")
        net.follow_text(before_last_signature(), only=" (join|enroll) |lines")
        self.assertRegex(self.declined_warning(net, LAST_SIGNATURE), r"no answer from n1 .*firewall.*port 7600")

        net.open_up("c1")
        self.assertNotIn("no answer", net.type("c1", LAST_SIGNATURE), "a refused connection is fine")

    def test_start_over(self):
        """First after an address that was signed despite the warning, and then after a trial that has worked."""
        net = Alone(before_last_signature(NOWHERE))
        self.assertRegex(net.type("c1", f"{LAST_SIGNATURE} --wait 1s", code=4), "(?s)no answer from n1.*Signed as spare-1.*Start over")
        net.interrupt_enrolling()
        for net.value in ("the second trial", "the third trial"):
            net.follow_text(START_OVER)
            net.follow_text(SET_UP.replace(" connect INVITATION", " connect INVITATION --replace"), only="^enfilade|lines")
            self.assertEqual(net.opened, net.value)

        net.follow_text(START_OVER + SET_UP, only=" (reset|found) ")
        self.assertIn("--replace", net.do("c1", f"connect {net.invitation}", code=2).err)
        self.assertIn('see "Start over"', net.do("n1", f"enroll {net.invitation}", code=None).err)

    def test_enroll_before_join(self):
        """Both commands are also repeated, and `enroll` is interrupted."""
        net = Alone(SET_UP.split("# on n1")[0] + "```\n")
        net.follow_text(SET_UP, only=" enroll ")
        self.assertIn("`enfilade enroll` is running", net.do("n1", f"enroll {net.invitation} --name app --wait 0", code=4).err)
        net.follow_text(SET_UP, only=" join ")
        net.interrupt_enrolling()
        lines = net.messages["n1"] + net["n1"].run(f"enfilade enroll {net.invitation} --wait 0").out
        self.assertIn("`enfilade enroll --name`", net.do("c1", "add --workloads n1", stdin=lines.encode(), code=2).err)
        net.follow_text(SET_UP, only=" enroll ")
        net.follow_text(SET_UP, only=" (join|secret) |lines")
        self.assertEqual(net.opened, VALUE)

    def test_nat_and_dead_name_server(self):
        hosts = "```sh host\n# on c1, n1\necho 127.0.0.1 $(hostname).example.net >>/etc/hosts\n```\n"
        net = Alone(hosts + SET_UP, has_nat=True, name_servers=(internet.SILENT, internet.WORKING))
        self.assertEqual(net.opened, VALUE)
        self.assertGreater(net.servers[internet.SILENT].query_count, 0)
        self.assertNotRegex(net.said, "cannot look up|no answer")

    def test_page(self):
        net = Trial(TRIAL, has_tpm=True)
        self.assertEqual((net.opened, len(net.commands), set(net.machines)), (VALUE, 6, {"c1", "web-1"}))
        self.assertIn("with its TPM", net.said)
        self.assertIn("kind: tpm2", net["web-1"].run("cat enfilade-trial/client.yaml").out)
        words = re.sub(r"(?ms)^```.*?^```$", "", TRIAL).split() + net.said.split()
        self.assertLessEqual(len(words), 200, net.said)
        status = net.do("c1", "network status --config enfilade-trial/client.yaml", code=None).out
        self.assertRegex(" ".join(status.split()), "tester alone can read.*manual: setup.md")

        net["c1"].run("enfilade-trial start c1.example.net", code=2)
        net.type("c1", "enfilade network found example.net --address c1.example.net --listen 0.0.0.0 --region central --operator alice")
        net.follow_text(TRIAL, only=" get ")
        self.assertEqual(net.opened, VALUE, "a real node and the trial run side by side")
        net.type("c1", "enfilade node reset c1")

        net["web-1"].run("enfilade-trial stop", code=2)
        net.follow_text(THROW_AWAY)
        self.assert_nothing_is_left(net["c1"], "/root")
        self.assert_nothing_is_left(net["web-1"], "/root /etc/enfilade /var/lib/enfilade*")

    def assert_nothing_is_left(self, machine, places):
        self.assertEqual(machine.run(f"shopt -s nullglob; find {places} ! -type d; pgrep -a enfilade || true").out, "")

    def test_trial_after_failures_with_an_hsm_and_no_tpm(self):
        net = Trial(TRIAL.split("# on c1\nenfilade-trial")[0] + "```\n", has_tpm=False)
        for address, reason in (("no_such..name", "`enfilade network found` has failed"), ("c1.example.net", "without a line")):
            self.assertIn(reason, net["c1"].run(f"enfilade-trial start {address}", code=1, stdin=b"no line\n", seconds=90).err)
            self.assert_nothing_is_left(net["c1"], "/root /etc/enfilade /var/lib/enfilade*")

        net["c1"].environment |= {"MODULE": "/usr/lib/softhsm/libsofthsm2.so", "TOKEN": "spare"}
        net["c1"].run("mkdir -p /var/lib/softhsm/tokens; softhsm2-util --init-token --free --label spare --pin 123456 --so-pin 654321; "
                      "umask 077; printf 123456 >pin")
        net.follow_text(OWN_HSM, only=" probe ")
        self.assertIn("without a line", net["c1"].run("enfilade-trial start c1.example.net luna hsm.yaml", code=1).err)
        net.follow_text(OWN_HSM, only=" start ")
        net.follow_text(TRIAL, only=" (enroll|secret) ")
        self.assertEqual(net.opened, VALUE)
        self.assertIn("without a TPM, so a copy of its key", net.said)
        self.assertIn("label:      kem", net["c1"].run('pkcs11-tool --module "$MODULE" --token-label spare --pin 123456 --list-objects').out)

    def test_join_on_the_wrong_host(self):
        net = Alone(SET_UP)
        net.do("c1", "invite")
        said = net.do("n1", f"node join {net.invitation} --address n2.example.net --listen 0.0.0.0 --region east --operator bob").err
        net["n1"].power_off()
        net["n1"].boot()
        self.assertIn("pending", net.do("n1", "node start").out)
        self.assertEqual(net["n1"].run(f"enfilade secret get {NAME} --wait=60s", seconds=90).out, VALUE)

        back = re.search("take it back with `enfilade ([^`]+)`", said)[1]
        self.assertIn("serving", net.do("n1", back.replace("INVITATION", net.invitation) + " --listen 0.0.0.0", seconds=90).out)
        self.assertEqual(net["n1"].run(f"enfilade secret get {NAME} --wait=60s", seconds=90).out, VALUE)


if __name__ == "__main__":
    machines.isolate()
    unittest.main()
